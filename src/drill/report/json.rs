//! The report for programs.

use serde_json::{Value, json};

use super::data;
use super::limits::{assumptions, omissions, unwatched_database};
use super::remarks::{active_triggers, extras, remarks, warnings};
use super::summary::{entries_to_accept, note, sentence, too_often};
use super::table::{TableCell, table};
use crate::drill::findings::accept::accepted_names;
use crate::drill::findings::{Finding, evidence, findings};
use crate::drill::outcome::{CallName, DrillOutcome};
use crate::drill::scenario::ScenarioName;
use crate::drill::verdict::{Doubt, ScenarioResult, Verdict};

/// Renders a report as JSON. `counts` says how often each call took effect in a scenario, in their order.
pub(crate) fn json(outcome: &DrillOutcome) -> Value {
    let findings = findings(outcome);
    let calls = outcome.baseline.calls.iter().zip(&outcome.names).enumerate().map(|(number, (call, name))| {
        let operation = format!("{} {}", call.request.provider, call.request.operation);
        let endpoint = call.endpoint.wildcard();
        let mut shown = json!({"call": number + 1, "operation": operation, "name": name.title(), "normal": 1, "endpoint": endpoint});
        if let Some(node) = name.node() {
            shown["node"] = node.into();
        }
        shown
    });
    let reads = (0..outcome.baseline.reads.len())
        .map(|read| json!({"read": read + 1, "name": outcome.read_name(read).title()}));
    let reasons = (0..outcome.names.len()).filter_map(|call| {
        let mut duplicates = findings.iter().filter(|finding| finding.verdict.name() == "duplicate");
        let advice = &duplicates.find(|finding| finding.calls.contains(&call))?.advice;
        Some(json!({"call": call + 1, "why": advice.why, "change": advice.fix}))
    });
    let extras = extras(outcome)
        .into_iter()
        .map(|(name, found)| json!({"name": name, "scenarios": names(&found)}));
    let remarks = remarks(outcome)
        .into_iter()
        .map(|(label, text)| json!({"label": label, "text": text}));
    let direct = &outcome.direct;
    let blocked =
        (direct.blocked.iter()).map(|(call, count)| json!({"host": call.host, "port": call.port, "count": count}));
    let accepted = accepted_names(outcome);
    let mut shown = json!({
        "verdict": verdict_name(outcome.verdict(), has_duplicate(&accepted)),
        "verdict_without_accepted": without_accepted(outcome.verdict()),
        "decided_by": outcome.decision().name,
        "accepted": accepted,
        "accepted_not_found": outcome.unmatched,
        "sentence": sentence(outcome),
        "caveat": unwatched_database(outcome),
        "too_often": too_often(outcome, |_| true),
        "findings": findings.iter().map(|one| finding(outcome, one)).collect::<Vec<_>>(),
        "calls": calls.collect::<Vec<_>>(),
        "reads": reads.collect::<Vec<_>>(),
        "cells": outcome.results.iter().map(|result| cell(outcome, result)).collect::<Vec<_>>(),
        "table": shown_table(outcome),
        "reasons": reasons.collect::<Vec<_>>(),
        "extras": extras.collect::<Vec<_>>(),
        "assumed": assumptions(outcome),
        "omitted": omissions(outcome),
        "remarks": remarks.collect::<Vec<_>>(),
        "not_tried": names(&outcome.pending),
        "failed": outcome.results.iter().filter(|result| result.verdict().is_failure()).count(),
        "others": outcome.others,
        "direct_connections": {"blocked_ports": direct.ports, "blocked": blocked.collect::<Vec<_>>(), "note": direct.note},
        "date": outcome.date,
    });
    if let Some(Doubt::Error(text)) = &outcome.doubt {
        shown["error"] = text.as_str().into();
    }
    if let Some(baseline) = &outcome.baseline.data {
        shown["data"] = data::json(outcome, baseline);
    }
    if outcome.baseline.run.has_several_triggers() {
        let (triggers, active) = (
            outcome.baseline.run.triggers.iter().enumerate(),
            active_triggers(outcome),
        );
        let triggers = triggers.map(
            |(index, one)| json!({"stage": one.stage + 1, "name": one.name, "has_effect": active.contains(&index)}),
        );
        shown["triggers"] = triggers.collect();
    }
    let warnings = warnings(outcome);
    if !warnings.is_empty() || outcome.target.runtime.is_some() {
        let shown_warning =
            |(text, found): &(String, Vec<ScenarioName>)| json!({"text": text, "scenarios": names(found)});
        shown["warnings"] = warnings.iter().map(shown_warning).collect();
    }
    if let Some(runtime) = &outcome.target.runtime {
        let changes = runtime.changes.iter();
        let changes = changes.map(|one| json!({"node": one.node, "text": one.text, "may_be_guard": one.may_be_guard}));
        shown[runtime.name] = json!({"version": runtime.version, "changes": changes.collect::<Vec<_>>()});
    }
    shown
}

/// Returns the name of a verdict. An accepted duplicate is still a duplicate.
pub(super) fn verdict_name(verdict: Verdict, has_duplicate: bool) -> &'static str {
    match verdict {
        _ if has_duplicate => Verdict::Duplicate.name(),
        Verdict::Accepted => Verdict::Diverged.name(),
        _ => verdict.name(),
    }
}

/// Returns whether any of these names of findings is that of a duplicate.
pub(super) fn has_duplicate(names: &[String]) -> bool {
    names.iter().any(|name| !name.ends_with("+diverged"))
}

/// Returns the name of the verdict that decides the exit code.
fn without_accepted(verdict: Verdict) -> &'static str {
    match verdict {
        Verdict::Accepted => Verdict::Safe.name(),
        _ => verdict.name(),
    }
}

fn cell(outcome: &DrillOutcome, result: &ScenarioResult) -> Value {
    let (name, judgement) = (result.name, &result.judgement);
    let own = judgement
        .duplicates
        .iter()
        .find(|duplicate| duplicate.call == name.call);
    let has_duplicate =
        !judgement.duplicates.is_empty() || judgement.data.failures().any(|one| one.verdict == Verdict::Duplicate);
    let extras = judgement
        .extras
        .iter()
        .map(|extra| CallName::of_effect(extra, &result.run.id).title());
    json!({
        "call": name.call.map(|call| call + 1),
        "read": name.read.map(|read| read + 1),
        "fault": name.faults(),
        "steps": result.run.history.to_string(),
        "verdict": verdict_name(result.verdict(), has_duplicate),
        "review": result.verdict() == Verdict::Review,
        "count": name.call.map(|call| judgement.counts[call]),
        "counts": judgement.counts,
        "extras": extras.collect::<Vec<_>>(),
        "differences": judgement.data.differences.iter().map(data::difference_json).collect::<Vec<_>>(),
        "note": note(outcome, result),
        "failed": result.verdict().is_failure(),
        "unsteady": result.is_unsteady,
        "tried": result.run.has_fired() && result.untried().is_none(),
        "again": own.or(judgement.duplicates.first()).map(|duplicate| evidence(outcome, result, duplicate)),
        "repeat": outcome.repeat(name),
    })
}

fn finding(outcome: &DrillOutcome, finding: &Finding) -> Value {
    json!({
        "verdict": finding.differences.first().map_or(finding.verdict, |first| first.verdict).name(),
        "differences": finding.differences.iter().map(data::difference_json).collect::<Vec<_>>(),
        "names": finding.names(),
        "accept": entries_to_accept(outcome, finding),
        "accepted": finding.verdict == Verdict::Accepted,
        "category": finding.category,
        "calls": finding.calls.iter().map(|call| call + 1).collect::<Vec<_>>(),
        "title": finding.advice.title,
        "why": finding.advice.why,
        "history": finding.history,
        "fix": finding.advice.fix,
        "assume": finding.advice.assume,
        "scenarios": names(&finding.scenarios),
        "repeat": outcome.repeat(finding.scenarios[0]),
    })
}

fn shown_table(outcome: &DrillOutcome) -> Value {
    let table = table(outcome);
    let cell = |cell: &Option<TableCell>| {
        let cell = cell.as_ref()?;
        Some(json!({
            "count": cell.count,
            "verdict": cell.verdict.name(),
            "mark": cell.mark(),
            "words": cell.words(),
            "detail": cell.detail(),
            "scenario": cell.scenario.to_string(),
        }))
    };
    let rows = table.rows.iter();
    let rows = rows.map(
        |row| json!({"number": row.number, "name": row.name, "cells": row.cells.iter().map(cell).collect::<Vec<_>>()}),
    );
    json!({"columns": table.columns, "rows": rows.collect::<Vec<_>>()})
}

fn names(scenarios: &[ScenarioName]) -> Vec<String> {
    scenarios.iter().map(ToString::to_string).collect()
}
