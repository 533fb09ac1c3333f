//! What a report says about the application's own data: what was compared, and what was not.

use std::collections::BTreeSet;

use serde_json::{Value, json};

use crate::drill::findings::data::name;
use crate::drill::observed::STATE_TABLE;
use crate::drill::outcome::DrillOutcome;
use crate::drill::verdict::data::{DataBaseline, Difference, Field, Ignored};
use crate::drill::wording::{and, counted};

/// The most names in one remark. The JSON report has all.
const MAX_NAMES: usize = 12;

const REASONS: [(Ignored, &str, &str); 4] = [
    (Ignored::Varies, "varies", "different in each job"),
    (Ignored::Idle, "idle", "also changed while idle"),
    (Ignored::Log, "log", "a log of all events"),
    (Ignored::Assumed, "assumed", "declared repeatable"),
];

/// Returns the line that qualifies a pass, if the data cannot show everything about the job.
pub(super) fn caveat(data: &DataBaseline) -> Option<String> {
    let spots: Vec<_> = data.blind_spots().iter().map(name).collect();
    let shared: Vec<_> = data.shared_by_two_triggers().keys().map(name).collect();
    let shared = (!shared.is_empty()).then(|| {
        format!(
            "Two triggers each add to {}, and only you know whether that is one thing twice. See Warning.",
            and(&shared)
        )
    });
    let unseen = match spots.as_slice() {
        [] if data.compared().is_empty() => {
            Some("The job changed nothing in the database that could be compared.".to_owned())
        }
        [] if data.only_records_event() => {
            Some("In the database, the job only recorded its event. If it should do more, give it a user or an order with --setup.".to_owned())
        }
        [] => None,
        _ => Some(format!(
            "A duplicate in {} would not be seen, because the drill has to ignore that. See Ignored.",
            and(&spots)
        )),
    };
    shared
        .into_iter()
        .chain(unseen)
        .reduce(|one, other| format!("{one} {other}"))
}

pub(super) fn remarks(outcome: &DrillOutcome) -> Vec<(&'static str, String)> {
    let Some(data) = &outcome.baseline.data else {
        return Vec::new();
    };
    let (compared, ignored) = (data.compared(), data.ignored());
    let by_reason = REASONS.iter().map(|(reason, _, words)| {
        let fields = ignored.iter().filter(|(_, own)| *own == reason);
        (listed(fields.map(|(field, _)| name(field))), *words)
    });
    let others = other_tables(outcome);
    let others = listed(others.iter().map(|table| name(&Field::rows(table))));
    let is_changed = |table: &&String| {
        compared
            .iter()
            .copied()
            .chain(ignored.keys())
            .any(|field| field.table == **table)
    };
    let unchanged = data
        .tables
        .iter()
        .filter(|table| !is_changed(table) && *table != STATE_TABLE)
        .count();
    let unchanged = unchanged.saturating_sub(other_tables(outcome).len());
    let parts = by_reason
        .chain([(others, "changed only in scenarios")])
        .filter(|(names, _)| !names.is_empty());
    let parts = parts.map(|(names, why)| format!("{names} ({why})"));
    let parts = parts.chain((unchanged > 0).then(|| format!("{} that no run changed", counted(unchanged, "table"))));
    vec![
        ("Compared", listed(compared.iter().map(|field| name(field)))),
        ("Ignored", parts.collect::<Vec<_>>().join("; ")),
    ]
}

fn other_tables(outcome: &DrillOutcome) -> BTreeSet<&String> {
    let results = outcome.results.iter();
    results.flat_map(|result| &result.judgement.data.other_tables).collect()
}

fn listed(names: impl Iterator<Item = String>) -> String {
    let mut names: Vec<_> = names.collect();
    if names.len() > MAX_NAMES {
        let more = names.drain(MAX_NAMES..).count();
        names.push(format!("and {more} more"));
    }
    names.join(", ")
}

pub(super) fn json(outcome: &DrillOutcome, data: &DataBaseline) -> Value {
    let ignored = data.ignored().into_iter().map(|(field, reason)| {
        let reason = REASONS
            .iter()
            .find(|(known, ..)| *known == reason)
            .map(|(_, name, _)| name);
        json!({"name": name(&field), "reason": reason})
    });
    let others = other_tables(outcome).into_iter();
    let others = others.map(|table| json!({"name": name(&Field::rows(table)), "reason": "not-in-baseline"}));
    json!({
        "compared": data.compared().into_iter().map(name).collect::<Vec<_>>(),
        "ignored": ignored.chain(others).collect::<Vec<_>>(),
    })
}

pub(super) fn difference_json(difference: &Difference) -> Value {
    let (Field { table, column }, [baseline, found]) = (&difference.field, difference.changes());
    json!({
        "name": name(&difference.field),
        "table": (table != STATE_TABLE).then_some(table),
        "column": (!column.is_empty()).then_some(column),
        "verdict": difference.verdict.name(),
        "baseline_change": baseline,
        "run_change": found,
    })
}
