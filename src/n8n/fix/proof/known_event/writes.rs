//! The writes of one delivery, and whether a value shows in them. Pure functions.

use std::sync::Arc;

use crate::drill::observed::Request;
use crate::drill::outcome::CallName;
use crate::drill::verdict::{Effect, state};
use crate::ledger::summary::Category;

#[derive(Clone, Debug, Default)]
pub(super) struct Write {
    pub(super) name: String,
    pub(super) provider: String,
    /// None for a request with a key that had no effect. Its provider has seen the values, and has replayed or refused it.
    pub(super) category: Option<Category>,
    /// Its target and its values.
    pub(super) text: String,
    /// Whether a repeat makes another.
    pub(super) adds_up: bool,
}

/// A value to look for in a write.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum Trace {
    Text(String),
    /// The digits of a number. A workflow may move its decimal point, as from dollars to cents.
    Number(String),
}

impl Write {
    pub(super) fn all(requests: &[Arc<Request>], run: &str) -> Vec<Self> {
        let effects = state::effects(requests, run, &[]);
        let has_only_key = |request: &&Arc<Request>| request.summary.key.is_some() && !request.wrote();
        let keyed = requests.iter().filter(has_only_key).map(|request| Self {
            provider: request.provider.clone(),
            text: lines(&request.summary.endpoint, request.summary.fields.values()),
            ..Self::default()
        });
        let made = effects.iter().filter_map(|effect| Self::of(effect, run));
        made.chain(keyed).collect()
    }

    /// Returns nothing for an effect that only costs money, such as a call of a model.
    pub(super) fn of(effect: &Effect, run: &str) -> Option<Self> {
        let Effect { request, change, .. } = effect;
        let fields = change.fields.as_ref().unwrap_or(&request.summary.fields);
        effect.matters().then(|| Self {
            name: CallName::of_effect(effect, run).title(),
            provider: request.provider.clone(),
            category: Some(change.category),
            text: lines(&change.target, fields.values()),
            adds_up: effect.adds_up(),
        })
    }

    /// Returns whether it can stand for a write of the original. An upsert has another operation than the insert that it replaces.
    pub(super) fn is_like(&self, original: &Self) -> bool {
        self.provider == original.provider && (self.category.is_none() || self.category == original.category)
    }

    pub(super) fn has(&self, trace: &Trace) -> bool {
        match trace {
            Trace::Text(text) => self.text.to_lowercase().contains(&text.to_lowercase()),
            Trace::Number(digits) => {
                let words = self.text.split(|c: char| !c.is_alphanumeric() && c != '.');
                let mut words = words.chain(self.text.split(|c: char| !c.is_alphanumeric() && !".,".contains(c)));
                words.any(|word| significant(word) == *digits)
            }
        }
    }
}

impl Trace {
    pub(super) fn number(text: &str) -> Self {
        Self::Number(significant(text))
    }
}

/// Returns a number without its separators and its outer zeros.
fn significant(number: &str) -> String {
    number.replace(['.', ',', '-'], "").trim_matches('0').to_owned()
}

fn lines<'t>(first: &'t String, rest: impl Iterator<Item = &'t String>) -> String {
    let all: Vec<_> = [first].into_iter().chain(rest).map(String::as_str).collect();
    all.join("\n")
}
