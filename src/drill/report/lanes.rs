//! The timeline of a job with several triggers, for the HTML report: who sent what, and what the application and its database did.

use std::fmt::Write as _;

use super::escaped;
use crate::drill::findings::capitalized;
use crate::drill::findings::story::{Moment, described, is_about, moments};
use crate::drill::observed::{Run, TriggerKind};
use crate::drill::outcome::DrillOutcome;
use crate::drill::verdict::ScenarioResult;
use crate::drill::verdict::data::Edit;
use crate::drill::wording::{counted, distinct};

/// The most changes to the data that one step shows.
const MAX_CHANGES: usize = 4;

/// A line of a lane, and whether a finding is about it.
type Line = (String, bool);

pub(super) fn write_lanes(outcome: &DrillOutcome, result: &ScenarioResult, page: &mut String) {
    let (run, moments) = (&result.run, moments(&result.run));
    let is_checkout = run.stages.iter().any(|stage| !stage.story.is_empty());
    let senders = if is_checkout {
        "<b>Stripe</b><b>Buyer</b>"
    } else {
        "<b>Trigger</b><b></b>"
    };
    let _ = writeln!(
        page,
        "<div class=\"lanes\"><div class=\"heads\">{senders}<b>Application</b><b>Database</b></div>"
    );
    for (index, stage) in run.stages.iter().enumerate() {
        if is_checkout {
            let _ = writeln!(page, "<p class=\"stage\">{}</p>", escaped(&capitalized(&stage.story)));
        }
        let mut idle = 0;
        for moment in moments.iter().filter(|moment| moment.stage() == index) {
            let (work, changes) = (work(outcome, result, moment), changes(outcome, result, moment));
            let is_return = kind(run, moment) == Some(TriggerKind::Return);
            if work.is_empty() && changes.is_empty() && !is_return && is_checkout {
                idle += moment.tries.len();
                continue;
            }
            write_idle(std::mem::take(&mut idle), page);
            let work = if work.is_empty() {
                vec![(response(moment), false)]
            } else {
                work
            };
            let _ = writeln!(
                page,
                "<div class=\"moment\"><div class=\"{}\">{}</div><div>{}</div><div>{}</div></div>",
                if is_return { "sender buyer" } else { "sender" },
                sender(run, moment),
                lines(&work),
                lines(&changes)
            );
        }
        write_idle(idle, page);
    }
    *page += "</div>\n";
}

/// Returns the kind of its trigger, if it has only one.
fn kind(run: &Run, moment: &Moment<'_>) -> Option<TriggerKind> {
    let index = moment.tries[0].trigger.filter(|_| !moment.has_different_triggers())?;
    Some(run.triggers[index].kind)
}

fn sender(run: &Run, moment: &Moment<'_>) -> String {
    let names = distinct(
        moment
            .tries
            .iter()
            .filter_map(|one| Some(run.triggers[one.trigger?].name.clone())),
    );
    let (name, detail) = match &names[..] {
        [] => (capitalized(&moment.cause()), String::new()),
        [name] => (name.clone(), moment.manner().to_owned()),
        names => (capitalized(&moment.cause()), names.join(", ")),
    };
    format!(
        "<span><strong>{}</strong><small>{}</small></span>",
        escaped(&name),
        escaped(&detail)
    )
}

fn response(moment: &Moment<'_>) -> String {
    match moment.tries[0].end.as_ref().and_then(|end| end.status) {
        Some(status) => format!("Responds {status}"),
        None => "Succeeds".to_owned(),
    }
}

/// Returns what the application did and met, besides responding with a success.
fn work(outcome: &DrillOutcome, result: &ScenarioResult, moment: &Moment<'_>) -> Vec<Line> {
    let is_repeat = |id: u64| {
        result
            .judgement
            .duplicates
            .iter()
            .any(|one| one.repeat.request.id == id)
    };
    let calls = moment
        .calls()
        .into_iter()
        .map(|(id, call)| (call.title(), is_repeat(id)));
    let fault = moment.fault(outcome, result.name).map(|fault| capitalized(&fault));
    let failures = fault
        .into_iter()
        .chain(moment.error().map(|error| format!("Fails ({error})")));
    calls.chain(failures.map(|text| (text, false))).collect()
}

fn changes(outcome: &DrillOutcome, result: &ScenarioResult, moment: &Moment<'_>) -> Vec<Line> {
    let compared = outcome
        .baseline
        .data
        .as_ref()
        .map(|data| data.compared())
        .unwrap_or_default();
    let differs = |edit: &Edit| {
        let mut differences = result.judgement.data.differences.iter();
        differences.any(|one| moment.stage() <= one.stage && is_about(edit, one))
    };
    let is_plain = |edit: &Edit| compared.contains(&edit.field) && !edit.is_new;
    let mut all: Vec<Line> = Vec::new();
    for edit in moment.edits.iter().filter(|edit| differs(edit) || is_plain(edit)) {
        all.extend(Some((described(edit), differs(edit))).filter(|line| !all.contains(line)));
    }
    all.sort_by_key(|(_, differs)| !differs);
    if all.len() > MAX_CHANGES {
        let more = all.drain(MAX_CHANGES - 1..).count();
        all.push((format!("and {more} more"), false));
    }
    all
}

fn lines(lines: &[Line]) -> String {
    let line = |(text, is_marked): &Line| {
        let element = if *is_marked { "em" } else { "span" };
        format!("<{element}>{}</{element}>", escaped(text))
    };
    lines.iter().map(line).collect()
}

fn write_idle(count: usize, page: &mut String) {
    if count > 0 {
        let _ = writeln!(page, "<p class=\"idle\">{} without effect</p>", counted(count, "event"));
    }
}
