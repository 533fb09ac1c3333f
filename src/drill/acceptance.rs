//! What the user accepts: a duplicate's name, with optional limits, as in `stripe-charge:retry+no-key,max=2,amount=900usd`.

use std::collections::BTreeMap;
use std::fmt;
use std::str::FromStr;

/// All parts of a cause's name.
const CAUSES: [&str; 19] = [
    "retry",
    "job-retry",
    "repeated-event",
    "concurrent-run",
    "no-key",
    "new-key",
    "expired-key",
    "unchecked-id",
    "fallback",
    "model-retry",
    "other-failure",
    "sweeper",
    "race",
    "failed-read",
    "rejected-recipient",
    "short-memory",
    "later-work",
    "no-fault",
    "diverged",
];

/// The reason that `--write-accept-file` gives a new entry.
pub(crate) const NOT_REVIEWED: &str = "Not reviewed yet";

/// The accepted entries, each with its reason, which may be empty.
pub(crate) type AcceptedEntries = BTreeMap<AcceptEntry, String>;

/// A value of `--accept`, or the first word on a line of an accept file.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct AcceptEntry {
    /// `CALL:CAUSE`.
    pub(crate) name: String,
    /// The amount of the payment that it is about.
    pub(crate) amount: Option<String>,
    /// How often the call may take effect for one event.
    pub(crate) max: Option<usize>,
}

/// A duplicate, as far as an entry can describe it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Occurrence {
    pub(crate) name: String,
    pub(crate) count: usize,
    /// The amount, if it is a payment.
    pub(crate) amount: Option<String>,
    /// Whether that is another amount than the first copy has.
    pub(crate) is_other_payment: bool,
}

impl AcceptEntry {
    pub(crate) fn covers(&self, occurrence: &Occurrence) -> bool {
        let is_same_payment = match &self.amount {
            // A typed entry may leave out the currency.
            Some(wanted) => (occurrence.amount.iter())
                .any(|own| own == wanted || own.trim_end_matches(char::is_alphabetic) == wanted),
            None => !occurrence.is_other_payment,
        };
        self.name == occurrence.name && is_same_payment && self.max.is_none_or(|max| occurrence.count <= max)
    }
}

impl fmt::Display for AcceptEntry {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.name)?;
        if let Some(max) = self.max {
            write!(f, ",max={max}")?;
        }
        match &self.amount {
            Some(amount) => write!(f, ",amount={amount}"),
            None => Ok(()),
        }
    }
}

impl FromStr for AcceptEntry {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        let mut parts = text.split(',');
        let mut entry = Self {
            name: parse_name(parts.next().unwrap_or_default())?,
            amount: None,
            max: None,
        };
        for part in parts {
            match part.split_once('=') {
                Some(("max", count)) if entry.max.is_none() && count.parse().is_ok_and(|count: usize| count >= 2) => {
                    entry.max = count.parse().ok();
                }
                Some(("amount", amount))
                    if entry.amount.is_none() && !amount.is_empty() && amount_text(amount) == amount =>
                {
                    entry.amount = Some(amount.to_owned());
                }
                _ => return Err("after a name, only ,max=COUNT (2 or more) and ,amount=AMOUNT may follow, each once and without spaces".to_owned()),
            }
        }
        Ok(entry)
    }
}

fn parse_name(text: &str) -> Result<String, String> {
    let is_call = |call: &str| !call.is_empty() && call.split('/').all(|part| slug(part) == part);
    match text.split_once(':') {
        Some((call, cause)) if is_call(call) && cause.split('+').all(|part| CAUSES.contains(&part)) => {
            Ok(text.to_owned())
        }
        _ => Err(format!(
            "a finding's name is CALL:CAUSE, as the report prints it after --accept, such as email-receipt:retry. The causes are {}",
            CAUSES.join(", ")
        )),
    }
}

/// Writes an amount as an entry has it, without what a shell or the entry's syntax would misread.
pub(crate) fn amount_text(amount: &str) -> String {
    amount.replace(|c: char| !c.is_ascii_alphanumeric() && c != '-', ".")
}

/// Joins the letters and digits of a text by hyphens, in lower case. No shell needs quotes for the result.
pub(crate) fn slug(text: &str) -> String {
    let lower = text.to_lowercase();
    let words = lower.split(|c: char| !c.is_alphanumeric());
    words.filter(|word| !word.is_empty()).collect::<Vec<_>>().join("-")
}
