//! How much of a message or a record another one keeps. It knows no language.

use std::collections::BTreeSet;

use super::signature::{is_unspaced, masked, words};
use super::state::Effect;
use crate::ledger::summary::Category;

/// The share of an original's content from which another text is a copy of it, in tenths.
const MOST: usize = 7;

/// What an effect says: the terms of its subject, and those of each line of its text.
#[derive(Debug)]
struct Content {
    subject: Terms,
    lines: Vec<Terms>,
}

type Terms = BTreeSet<String>;

/// An effect's content beside that of an original.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Overlap {
    pub(super) keeps_most: bool,
    pub(super) keeps_all: bool,
    /// Whether more of it is new than kept.
    pub(super) is_mostly_new: bool,
}

impl Overlap {
    /// Compares an effect with an original as two runs had it. What differs between those two is no content.
    pub(super) fn of(effect: &Effect, original: [&Effect; 2]) -> Self {
        Self::of_contents(Content::of(effect), original.map(Content::of))
    }

    fn of_contents(mut own: Content, [mut original, twin]: [Content; 2]) -> Self {
        // A signature or a footer stands below every message of its sender.
        while own.lines.len() > 1 && original.lines.len() > 1 && own.lines.last() == original.lines.last() {
            own.lines.pop();
            original.lines.pop();
        }
        let (own, in_twin) = (own.all(), twin.all());
        let (subject, text) = (&original.subject & &in_twin, &original.text() & &in_twin);
        let steady = &subject | &text;
        let kept = |part: &Terms| part.intersection(&own).count();
        let has_content = !steady.is_empty() && steady.len() * 2 >= original.all().len();
        // Emails of one sender share their template, so another subject needs the whole text.
        let is_same_topic = kept(&subject) * 2 >= subject.len() || (!text.is_empty() && kept(&text) == text.len());
        Self {
            keeps_most: has_content && is_same_topic && kept(&steady) * 10 >= steady.len() * MOST,
            keeps_all: has_content && kept(&steady) == steady.len(),
            is_mostly_new: kept(&steady) * 2 < own.len(),
        }
    }
}

impl Content {
    fn of(effect: &Effect) -> Self {
        let fields = effect.change.fields.as_ref().unwrap_or(&effect.request.summary.fields);
        match effect.change.title.as_deref() {
            Some(subject) if effect.class == "email" => {
                Self::new(subject, fields.get("text").map_or("", String::as_str))
            }
            Some(text) => Self::new("", text),
            None => {
                // All rows of a table have the same fields, but those of a webhook say what it is about.
                let names = fields.keys().filter(|_| effect.change.category == Category::Message);
                Self {
                    subject: Terms::new(),
                    lines: vec![fields.values().chain(names).flat_map(|text| terms(text)).collect()],
                }
            }
        }
    }

    fn new(subject: &str, text: &str) -> Self {
        Self {
            subject: terms(subject),
            lines: text.lines().map(terms).filter(|line| !line.is_empty()).collect(),
        }
    }

    fn text(&self) -> Terms {
        self.lines.iter().flatten().cloned().collect()
    }

    fn all(&self) -> Terms {
        &self.subject | &self.text()
    }
}

/// Returns the words of a text, without numbers, ids and links. In a script without spaces, each pair of characters counts as one.
fn terms(text: &str) -> Terms {
    let prose: Vec<_> = text.split_whitespace().filter(|part| !part.contains("://")).collect();
    let mut terms = BTreeSet::new();
    for word in words(&masked(&prose.join(" "))) {
        let characters: Vec<_> = word.chars().collect();
        if characters.len() > 2 && characters.iter().copied().any(is_unspaced) {
            terms.extend(characters.windows(2).map(String::from_iter));
        } else {
            terms.insert(word);
        }
    }
    terms
}

#[cfg(test)]
mod tests {
    use super::{Content, Overlap};

    fn keeps_most(original: (&str, &str), other: (&str, &str)) -> bool {
        let originals = [(); 2].map(|()| Content::new(original.0, original.1));
        Overlap::of_contents(Content::new(other.0, other.1), originals).keeps_most
    }

    #[test]
    fn a_retry_keeps_most_of_its_original_in_any_language() {
        for (original, retry, alert) in [
            ("Order 17 is paid", "Error check: order 17 is paid", "Order 17 is stuck"),
            (
                "Bestellung 17 ist bezahlt",
                "Erneut: Bestellung 17 ist bezahlt",
                "Störung bei 17",
            ),
            (
                "订单17已付款，请尽快发货",
                "重发：订单17已付款，请尽快发货",
                "订单17发送失败，请人工检查",
            ),
            (
                "새 주문 17: 포장해 주세요",
                "(재전송) 새 주문 17: 포장해 주세요",
                "경고: 17 메일 전송 실패",
            ),
            ("คำสั่งซื้อ17ชำระแล้ว", "ส่งซ้ำ คำสั่งซื้อ17ชำระแล้ว", "เกิดข้อผิดพลาด17"),
        ] {
            assert!(keeps_most(("", original), ("", retry)), "{retry}");
            assert!(!keeps_most(("", original), ("", alert)), "{alert}");
        }
    }

    #[test]
    fn a_footer_is_no_content() {
        let [paid, failed] =
            ["New order", "Send failed"].map(|text| format!("{text}\nSent by the robot of our little shop"));
        assert!(!keeps_most(("", &paid), ("", &failed)));
    }

    #[test]
    fn an_email_with_another_subject_must_keep_the_whole_text() {
        let text = "Dear customer, here is what you should know about your purchase: it is paid";
        assert!(keeps_most(("Receipt", text), ("Your payment", text)));
        assert!(!keeps_most(
            ("Receipt", text),
            ("Problem", &text.replace("paid", "open"))
        ));
    }
}
