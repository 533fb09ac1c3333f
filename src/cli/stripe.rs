//! `ackdrop stripe trigger`: causes one of Stripe's events, with the objects that it is about.

mod deliveries;

use std::collections::BTreeMap;
use std::time::Duration;

use clap::Subcommand;
use clap::builder::PossibleValuesParser;
use http::Method;
use serde::Deserialize as _;
use serde_json::{Value, json};

use self::deliveries::SentEvent;
use super::table::printable;
use super::target::SuiteTarget;
use super::{CommandError, CommandOutcome, Console};
use crate::config::duration;
use crate::mocks::stripe::trigger::{BILLING_REASONS, MAX_COPIES, event_names};

/// The path of the admin API that triggers an event.
pub(super) const TRIGGER_PATH: &str = "/_stripe/trigger";

/// The number of copies for `--copies` without a number.
const DEFAULT_COPIES: u32 = 2;

/// The arguments of `ackdrop stripe`.
#[derive(Debug, clap::Args)]
pub(super) struct Stripe {
    #[command(subcommand)]
    action: StripeCommand,
    #[command(flatten)]
    target: SuiteTarget,
}

#[derive(Debug, Subcommand)]
enum StripeCommand {
    /// Create the objects behind an event, and deliver its events to your webhook endpoints; the objects count as no effects
    #[command(override_usage = "ackdrop stripe trigger [OPTIONS] <EVENT>")]
    Trigger(Trigger),
}

#[derive(Debug, clap::Args)]
struct Trigger {
    /// The event
    #[arg(value_parser = PossibleValuesParser::new(event_names()), required_unless_present = "copies")]
    event: Option<String>,
    /// Your customer, which is created if it does not exist [default: a new one]
    #[arg(long, value_name = "ID")]
    customer: Option<String>,
    /// The email of a customer that is created
    #[arg(long, value_name = "ADDRESS")]
    email: Option<String>,
    /// The amount, in the currency's smallest unit [default: 1099]
    #[arg(long, value_name = "AMOUNT")]
    amount: Option<u64>,
    /// The currency [default: usd]
    #[arg(long, value_name = "CODE")]
    currency: Option<String>,
    /// Your price for Checkout or a subscription, instead of an amount. With an invoice's event, the invoice is a subscription's
    #[arg(long, value_name = "ID", conflicts_with_all = ["amount", "currency"])]
    price: Option<String>,
    /// Your subscription, which is renewed, changed or ended, instead of a new one
    #[arg(long, value_name = "ID", conflicts_with_all = ["amount", "currency", "price"])]
    subscription: Option<String>,
    /// The moment in a subscription's life: its first invoice, a renewal, or a change of plan
    #[arg(long, value_name = "REASON", value_parser = PossibleValuesParser::new(BILLING_REASONS))]
    billing_reason: Option<String>,
    /// The price that a subscription changes to [default: a new one of twice the amount]
    #[arg(long, value_name = "ID")]
    new_price: Option<String>,
    /// Your own reference for a Checkout Session
    #[arg(long, value_name = "TEXT")]
    client_reference_id: Option<String>,
    /// Metadata of the event's object; repeatable
    #[arg(long, value_name = "KEY=VALUE", value_parser = pair)]
    metadata: Vec<(String, String)>,
    /// Deliver each event so many times, one delivery after the other; 2 without a number
    #[arg(long, value_name = "COUNT", num_args = 0..=1, value_parser = copies_value)]
    copies: Option<Option<CopiesValue>>,
    /// Deliver the events one after the other, in a random order that is not their own
    #[arg(long)]
    shuffle: bool,
    /// How long to wait at most for the results of the deliveries
    #[arg(long, value_name = "TIME", default_value = "5s", value_parser = duration)]
    wait: Duration,
}

/// The word after `--copies`. The number is optional, so the word can also be the event.
#[derive(Clone, Copy, Debug)]
enum CopiesValue {
    Count(u32),
    Event(&'static str),
}

impl Stripe {
    pub(super) async fn run(self, console: &mut Console<'_>) -> Result<CommandOutcome, CommandError> {
        let client = self.target.client(console.env)?;
        let StripeCommand::Trigger(trigger) = self.action;
        let (event, copies) = trigger.event_and_copies().map_err(CommandError::Usage)?;
        let fields = trigger.fields(event, copies);
        let (_, mut result) = client.json(Method::POST, TRIGGER_PATH, Some(&fields)).await?;
        let events = Vec::<SentEvent>::deserialize(&result["events"]);
        let mut events = events.map_err(|error| client.not_a_suite(format!("no `events` in it ({error})")))?;
        let copies = copies as usize;
        let waiting = deliveries::wait_for_results(&client, &mut events, copies, trigger.wait);
        console.waiting(waiting, "for your webhook handler to respond").await?;
        if client.json {
            let all = events.iter().flat_map(|event| event.deliveries(copies));
            result["deliveries"] = json!(all.collect::<Vec<_>>());
            writeln!(console.out, "{result:#}")?;
        } else {
            let object = printable(&result["event"]["data"]["object"]["id"]);
            let table = deliveries::table(&events, copies);
            write!(console.out, "Triggered {event} for {object}.\n\n{table}")?;
        }
        for warning in warnings(&result, event) {
            console.say(&format!("ackdrop: {warning}"));
        }
        if !trigger.wait.is_zero() && events.iter().any(|event| event.is_waiting(copies)) {
            console.say(
                "ackdrop: the waiting deliveries go on; `ackdrop events --provider stripe-webhooks` shows how they end",
            );
        }
        Ok(CommandOutcome::Success)
    }
}

impl Trigger {
    fn event_and_copies(&self) -> Result<(&str, u32), String> {
        match (self.event.as_deref(), self.copies) {
            (Some(event), None) => Ok((event, 1)),
            (Some(event), Some(None)) | (None, Some(Some(CopiesValue::Event(event)))) => Ok((event, DEFAULT_COPIES)),
            (Some(event), Some(Some(CopiesValue::Count(count)))) => Ok((event, count)),
            (Some(one), Some(Some(CopiesValue::Event(other)))) => {
                Err(format!("a trigger takes one event, and got {one} and {other}"))
            }
            (None, _) => Err(format!(
                "the event is missing; name one of {}",
                event_names().join(", ")
            )),
        }
    }

    fn fields(&self, event: &str, copies: u32) -> Value {
        let metadata: BTreeMap<_, _> = self.metadata.iter().cloned().collect();
        let mut fields = json!({
            "event": event,
            "customer": self.customer,
            "email": self.email,
            "amount": self.amount,
            "currency": self.currency,
            "price": self.price,
            "subscription": self.subscription,
            "billing_reason": self.billing_reason,
            "new_price": self.new_price,
            "client_reference_id": self.client_reference_id,
            "metadata": metadata,
            "copies": copies,
            "shuffle": self.shuffle,
        });
        // A server of an earlier release rejects fields that it does not know, even without a value.
        if let Some(fields) = fields.as_object_mut() {
            fields.retain(|_, value| !value.is_null());
        }
        fields
    }
}

fn pair(text: &str) -> Result<(String, String), String> {
    let (key, value) = text.split_once('=').ok_or("write KEY=VALUE, such as order=17")?;
    Ok((key.to_owned(), value.to_owned()))
}

fn copies_value(text: &str) -> Result<CopiesValue, String> {
    let count = text.parse().ok().filter(|count| (1..=MAX_COPIES).contains(count));
    let event = || event_names().into_iter().find(|name| *name == text);
    let value = count
        .map(CopiesValue::Count)
        .or_else(|| event().map(CopiesValue::Event));
    value.ok_or_else(|| {
        let events = event_names().join(", ");
        format!("write a number from 1 to {MAX_COPIES}, or one of the events {events}")
    })
}

/// Returns the server's warnings, and one if no endpoint gets the named event.
fn warnings(result: &Value, event: &str) -> Vec<String> {
    let list = |name: &str| result[name].as_array().into_iter().flatten();
    let is_unwanted = list("events").any(|one| one["id"] == result["event"]["id"] && one["endpoints"] == 0);
    let unwanted =
        is_unwanted.then(|| format!("no webhook endpoint gets {event}; start the server with --stripe-webhook URL"));
    list("warnings").map(printable).chain(unwanted).collect()
}

#[cfg(test)]
mod tests {
    use clap::{Args as _, FromArgMatches as _};

    use super::Trigger;

    fn read(line: &str) -> Result<(String, u32), String> {
        let command = Trigger::augment_args(clap::Command::new("trigger").no_binary_name(true));
        let matches = command
            .try_get_matches_from(line.split(' '))
            .map_err(|error| error.to_string())?;
        let trigger = Trigger::from_arg_matches(&matches).unwrap();
        trigger
            .event_and_copies()
            .map(|(event, copies)| (event.to_owned(), copies))
    }

    #[test]
    fn copies_can_stand_before_or_after_the_event_with_or_without_a_number() {
        for (line, copies) in [
            ("invoice.paid", 1),
            ("invoice.paid --copies", 2),
            ("--copies invoice.paid", 2),
            ("--copies --shuffle invoice.paid", 2),
            ("--copies 3 invoice.paid", 3),
            ("invoice.paid --copies=3", 3),
        ] {
            assert_eq!(read(line), Ok(("invoice.paid".to_owned(), copies)), "{line}");
        }
        for (line, error) in [
            ("--copies 3", "the event is missing"),
            ("--copies 101 invoice.paid", "from 1 to 100"),
            ("--copies invoice.payed", "invoice.paid"),
            ("charge.failed --copies invoice.paid", "takes one event"),
        ] {
            assert!(read(line).unwrap_err().contains(error), "{line}");
        }
    }
}
