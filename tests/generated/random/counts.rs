//! Compares `/_stats` and `/_faults` with the model.

use serde_json::Value;

use crate::client::Client;

/// The outcomes, and `in_flight` for attempts without one.
const OUTCOMES: [&str; 8] = [
    "accepted",
    "replayed",
    "refused",
    "read",
    "failed",
    "incomplete",
    "unknown",
    "in_flight",
];
/// The fates, and `open` for attempts without one.
const FATES: [&str; 4] = ["answered", "withheld", "lost", "open"];

/// Compares all counts of a client's scope with its model.
pub(crate) async fn compare(client: &mut Client) -> Result<(), String> {
    let stats = client.of_scope("GET", "/_stats", None).await?;
    let faults = client.of_scope("GET", "/_faults", None).await?;
    let model = client.model();
    for (provider, counts) in stats["providers"].as_object().into_iter().flatten() {
        let count = |word: &str| counts[word].as_u64().unwrap_or_default();
        for sum in [&OUTCOMES[..], &FATES] {
            if count("received") != sum.iter().map(|word| count(word)).sum::<u64>() {
                return Err(format!("{provider}: received is not the sum of {sum:?}: {counts}"));
            }
        }
        for word in OUTCOMES.iter().chain(&FATES).chain(&["received", "duplicates"]) {
            same(
                &format!("{provider}.{word}"),
                model.counts.get(&format!("{provider}.{word}")),
                &counts[*word],
            )?;
        }
    }
    let effects = model.counts.iter().filter(|(name, _)| !name.contains('.'));
    for (kind, count) in effects {
        same(kind, Some(count), &stats["effects"][kind])?;
    }
    let rules = faults["faults"]
        .as_array()
        .ok_or_else(|| format!("no list of faults: {faults}"))?;
    same("rules", Some(&(model.rules.len() as u64)), &rules.len().into())?;
    for (rule, seen) in model.rules.iter().zip(rules) {
        same(
            &format!("rule {} {} matched", rule.id, rule.spec),
            Some(&rule.matched),
            &seen["matched"],
        )?;
        same(
            &format!("rule {} {} fired", rule.id, rule.spec),
            Some(&rule.fired),
            &seen["fired"],
        )?;
    }
    Ok(())
}

fn same(what: &str, expected: Option<&u64>, seen: &Value) -> Result<(), String> {
    let expected = expected.copied().unwrap_or_default();
    if seen.as_u64() == Some(expected) {
        return Ok(());
    }
    Err(format!("{what}: expected {expected}, counted {seen}"))
}
