//! What to change in an event or in its stored rows, so that the change shows in a write. Pure functions on `Bundle::inputs`.

use serde_json::{Value, json};

use super::writes::{Trace, Write};
use crate::drill::wording::in_quotes;
use crate::n8n::drill::Delivery;
use crate::n8n::model::list as elements;
use crate::n8n::prepare::{fresh_text, is_id_word, with_fresh_ids, with_run};
use crate::text::name_words;

/// What is added to a number. The sum has too many digits to be part of a date or a time.
const INCREASE: u32 = 7919;
const AMOUNT_WORDS: [&str; 5] = ["amount", "price", "total", "sum", "cost"];

/// A change between two deliveries.
#[derive(Clone, Debug)]
pub(super) struct Edit {
    /// Whether it brings new items, and not a new value.
    pub(super) is_list: bool,
    /// What happens, to follow "when".
    pub(super) story: String,
    /// What only a write with the change has.
    pub(super) trace: Trace,
    /// The new values, each with its JSON pointer.
    pub(super) values: Vec<(String, Value)>,
    /// The number that the stored rows get in place of their run's, which makes them new.
    pub(super) row_number: Option<String>,
}

impl Edit {
    /// Returns the delivery that has this change. Stored rows are due again in it.
    pub(super) fn delivery(&self, inputs: &Value, run: &str) -> Delivery {
        let mut inputs = inputs.clone();
        for (pointer, value) in &self.values {
            if let Some(place) = inputs.pointer_mut(pointer) {
                place.clone_from(value);
            }
        }
        let number = self.row_number.as_deref().unwrap_or(run).to_owned();
        Delivery {
            rows: has_rows(&inputs).then(|| (inputs["rows"].take(), number)),
            event: inputs["event"].take(),
        }
    }
}

/// Returns the edit that puts new rows in place of the stored ones, and a new element in front of each list in the event.
///
/// `usual` has the writes of the run with the number `run`. `fresh` is a number that no run has.
pub(super) fn list(inputs: &Value, usual: &[Write], run: &str, fresh: &str) -> Option<Edit> {
    let mut values = Vec::new();
    for (pointer, list) in parts("/event", &inputs["event"]) {
        let is_inner = values
            .iter()
            .any(|(outer, _)| pointer.starts_with(&format!("{outer}/")));
        let Some(first) = elements(list).next().filter(|_| !is_inner) else {
            continue;
        };
        let new = if varies(first) {
            first.clone()
        } else {
            with_fresh_ids(first)
        };
        let new = renewed(&new, usual, run);
        if varies(&new) {
            let all = [with_run(&new, fresh)].into_iter().chain(elements(list).cloned());
            values.push((pointer, all.collect()));
        }
    }
    let story = match (has_rows(inputs), values.is_empty()) {
        (true, _) => "the same event finds new rows",
        (false, false) => "a known event has a new item in its list",
        (false, true) => return None,
    };
    values.push(("/rows".to_owned(), renewed(&inputs["rows"], usual, run)));
    Some(Edit {
        is_list: true,
        story: story.to_owned(),
        trace: Trace::Text(fresh.to_owned()),
        values,
        row_number: Some(fresh.to_owned()),
    })
}

/// Returns an edit for each value that shows in a write and looks like no id: amounts, then other numbers, then texts.
pub(super) fn values(inputs: &Value, usual: &[Write], run: &str, fresh: &str) -> Vec<Edit> {
    let mut all = Vec::new();
    for (pointer, value) in parts("", inputs) {
        let name = pointer.rsplit('/').find(|step| step.parse::<usize>().is_err());
        let name = name.unwrap_or_default().replace("~1", "/").replace("~0", "~");
        let words = name_words(&name);
        if words.last().is_some_and(|word| is_id_word(word)) {
            continue;
        }
        let is_amount = words.iter().any(|word| AMOUNT_WORDS.contains(&word.as_str()));
        let (rank, new, trace) = if let Some(new) = increased(value, is_amount) {
            let trace = Trace::number(&plain(&new));
            if !shows(usual, &Trace::number(&plain(value))) || shows(usual, &trace) {
                continue;
            }
            (u8::from(!is_amount), new, trace)
        } else if let Some(text) = written_text(value, usual, run) {
            // The text keeps its own `{run}`.
            let new = fresh_text(&text.replace("{run}", "{own}")).replace("{run}", fresh);
            (2, json!(new.replace("{own}", "{run}")), Trace::Text(fresh.to_owned()))
        } else {
            continue;
        };
        let holder = if pointer.starts_with("/rows/") {
            "row is due"
        } else {
            "event comes"
        };
        let edit = Edit {
            is_list: false,
            story: format!("a known {holder} again with another {}", in_quotes(&name)),
            trace,
            values: vec![(pointer, new)],
            row_number: None,
        };
        // The same field of the next row would show nothing else.
        if all.iter().all(|(_, known): &(u8, Edit)| known.story != edit.story) {
            all.push((rank, edit));
        }
    }
    all.sort_by_key(|(rank, _)| *rank);
    all.into_iter().map(|(_, edit)| edit).collect()
}

fn has_rows(inputs: &Value) -> bool {
    inputs["rows"].as_object().is_some_and(|lists| !lists.is_empty())
}

fn varies(value: &Value) -> bool {
    with_run(value, "1") != *value
}

fn shows(writes: &[Write], trace: &Trace) -> bool {
    writes.iter().any(|write| write.has(trace))
}

fn plain(value: &Value) -> String {
    value.as_str().map_or_else(|| value.to_string(), str::to_owned)
}

/// Returns a greater number of the same form. A text of digits counts only as an amount.
fn increased(value: &Value, is_amount: bool) -> Option<Value> {
    if varies(value) || !(value.is_number() || (is_amount && value.is_string())) {
        return None;
    }
    let text = plain(value);
    let (whole, fraction) = text.split_at(text.find('.').unwrap_or(text.len()));
    let new = format!("{}{fraction}", whole.parse::<u64>().ok()?.checked_add(INCREASE.into())?);
    match value {
        Value::String(_) => Some(json!(new)),
        _ => new.parse().ok(),
    }
}

/// Returns a name, an address or a sentence that shows in a write. A service would refuse another code, such as `usd` or `tok_visa`.
fn written_text<'v>(value: &'v Value, usual: &[Write], run: &str) -> Option<&'v str> {
    let text = value.as_str()?;
    let is_name = text.starts_with(char::is_uppercase) && text.replace("{run}", "").contains(char::is_lowercase);
    let is_free = (is_name || text.contains([' ', '@'])) && !text.trim().is_empty();
    (is_free && shows(usual, &Trace::Text(plain(&with_run(value, run))))).then_some(text)
}

/// Returns a value in which each text that shows in a write has `{run}`.
fn renewed(value: &Value, usual: &[Write], run: &str) -> Value {
    match value {
        Value::Object(fields) => {
            let field = |(name, field): (&String, _)| (name.clone(), renewed(field, usual, run));
            fields.iter().map(field).collect()
        }
        Value::Array(all) => all.iter().map(|one| renewed(one, usual, run)).collect(),
        _ => match written_text(value, usual, run).filter(|_| !varies(value)) {
            Some(text) => json!(fresh_text(text)),
            None => value.clone(),
        },
    }
}

/// Returns a value and all that is in it, each with its JSON pointer, the outer ones first.
fn parts<'v>(pointer: &str, value: &'v Value) -> Vec<(String, &'v Value)> {
    let fields = value.as_object().into_iter().flatten();
    let fields = fields.map(|(name, field)| (name.replace('~', "~0").replace('/', "~1"), field));
    let inner = fields.chain(elements(value).enumerate().map(|(at, one)| (at.to_string(), one)));
    let inner = inner.flat_map(|(step, part)| parts(&format!("{pointer}/{step}"), part));
    [(pointer.to_owned(), value)].into_iter().chain(inner).collect()
}
