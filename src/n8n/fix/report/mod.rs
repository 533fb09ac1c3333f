//! The report of `ackdrop fix`: what to know before you `deploy`, what was changed, its `cost`, and the parts of the proof. `text`, `html` and `json` render it.

mod cost;
mod deploy;
mod html;
mod picture;
mod text;

use serde_json::{Value, json};

use self::cost::Cost;
use super::proof::{Differences, Harm, Rule};
use super::repair::Repair;
use crate::drill::findings::findings;
use crate::drill::report::{limits, set};
use crate::drill::set::DrillSet;
use crate::drill::verdict::Verdict;
use crate::drill::wording::{and, distinct, in_quotes};
use crate::n8n::drill::CREDENTIAL_REMARK;

const BY_HAND: &str =
    "Repair what remains by hand. `ackdrop fix ORIGINAL --compare YOURS` puts your version through this proof.";
/// What introduces the SQL for a table in PostgreSQL.
const CREATE_TABLE: &str = "If the workflow's role may not create tables, run this as one that may:";

/// The result of `ackdrop fix`.
#[derive(Debug)]
pub(crate) struct RepairReport {
    pub(crate) original: Value,
    pub(crate) before: DrillSet,
    /// None if nothing was changed.
    pub(crate) after: Option<(DrillSet, Differences)>,
    pub(crate) repair: Repair,
    /// The scenarios that the user has left out.
    pub(crate) skipped: Vec<String>,
    /// Where the repaired workflow is, if it was written.
    pub(crate) output: Option<String>,
}

/// How far a repair got.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum RepairResult {
    /// There was no duplicate.
    Unchanged,
    Repaired,
    /// It does no harm, and a duplicate or a doubt remains.
    Partial,
    /// It would do harm.
    Rejected,
    NoRepair,
    /// The first drill proved nothing.
    Inconclusive,
}

/// One statement of the proof.
struct ProofPart {
    /// Its name in JSON.
    name: &'static str,
    statement: &'static str,
    against: Vec<String>,
    /// The verdict whose mark it has.
    mark: Verdict,
}

impl RepairReport {
    pub(crate) fn result(&self) -> RepairResult {
        match (&self.after, self.before.verdict()) {
            (None, Verdict::Duplicate) => RepairResult::NoRepair,
            (None, Verdict::Inconclusive) => RepairResult::Inconclusive,
            (None, _) => RepairResult::Unchanged,
            (Some((_, differences)), _) if differences.has_harm() => RepairResult::Rejected,
            // Work that only the repair loses is harm, so the original loses this too.
            (Some((after, differences)), _) if after.verdict() >= Verdict::Lost && differences.unproven.is_empty() => {
                RepairResult::Repaired
            }
            (Some(_), _) => RepairResult::Partial,
        }
    }

    /// Returns the name of the result, the verdict whose mark it has, and its sentence.
    fn summary(&self) -> (&'static str, Verdict, &'static str) {
        let last = self.last().verdict();
        let (name, mark) = match self.result() {
            RepairResult::Unchanged => ("unchanged", last),
            RepairResult::Repaired => ("repaired", Verdict::Safe),
            RepairResult::Partial => ("partial", last.min(Verdict::Inconclusive)),
            RepairResult::Rejected => ("rejected", Verdict::Duplicate),
            RepairResult::NoRepair => ("no-repair", Verdict::Duplicate),
            RepairResult::Inconclusive => ("inconclusive", Verdict::Inconclusive),
        };
        let sentence = match self.result() {
            RepairResult::Unchanged => "Nothing happened twice, so the workflow is left as it is.",
            RepairResult::Repaired if !self.unreached().is_empty() => {
                "Repaired as far as events came: some writes were not reached."
            }
            RepairResult::Repaired if last == Verdict::Lost => {
                "Repaired: nothing happened twice. As before, work can be lost."
            }
            RepairResult::Repaired if !self.reviews().is_empty() => {
                "Repaired: nothing happened twice. An unknown outcome now needs a person."
            }
            RepairResult::Repaired => "Repaired: nothing happened twice, and no scenario ended worse.",
            RepairResult::Partial if last >= Verdict::Lost => {
                "Changed, but not proven: a changed node ran on sample values."
            }
            RepairResult::Partial => "Partly repaired: no scenario ended worse, but something remains.",
            RepairResult::Rejected => "Not repaired: the repair would do harm.",
            RepairResult::NoRepair => "Not repaired: a person must decide.",
            RepairResult::Inconclusive => "Not repaired: the drill is inconclusive.",
        };
        (name, mark, sentence)
    }

    /// Returns the drills of the workflow that the user ends up with.
    fn last(&self) -> &DrillSet {
        self.after
            .as_ref()
            .filter(|_| self.result() != RepairResult::Rejected)
            .map_or(&self.before, |(after, _)| after)
    }

    /// Returns whether the user ends up with the changed workflow.
    fn is_accepted(&self) -> bool {
        matches!(self.result(), RepairResult::Repaired | RepairResult::Partial)
    }

    fn proof(&self) -> Vec<ProofPart> {
        let Some((after, differences)) = &self.after else {
            return Vec::new();
        };
        let open = after
            .drills()
            .iter()
            .filter(|(_, outcome)| outcome.verdict() < Verdict::Lost);
        let open = open.map(|(subject, outcome)| set::line(subject, outcome)).collect();
        let describe = |harm: &Harm| {
            let names: Vec<_> = harm.scenarios.iter().map(ToString::to_string).collect();
            format!("When {}, {} ({}).", harm.story, harm.text, names.join(", "))
        };
        let harms = |rule: Rule| {
            differences
                .harms
                .iter()
                .filter(|harm| harm.rule == rule)
                .map(describe)
                .collect()
        };
        let part = |name, statement, against: Vec<String>, failed: Verdict| ProofPart {
            name,
            statement,
            mark: if against.is_empty() { Verdict::Safe } else { failed },
            against,
        };
        let rule = |name, statement, against| part(name, statement, against, Verdict::Duplicate);
        let (fault_free, two_events) = (differences.fault_free.clone(), differences.two_events.clone());
        let mut parts = vec![
            part(
                "safe",
                "The drill of the repaired workflow finds no duplicate.",
                open,
                after.verdict(),
            ),
            rule(
                "same_effects",
                "Without faults, it has the same effects and the same response.",
                fault_free,
            ),
            rule("different_events", "Two different events both get through.", two_events),
        ];
        let checks = [
            (
                "same_event",
                "The same event still ends well when it comes again.",
                &differences.same_event,
            ),
            (
                "changed_values",
                "A known id with another value is written, or fails visibly.",
                &differences.changed_values,
            ),
            (
                "changed_list",
                "New items in the list of a known event are written, or fail visibly.",
                &differences.changed_list,
            ),
        ];
        let tried = checks.into_iter().filter(|(.., check)| check.is_tried);
        parts.extend(tried.map(|(name, statement, check)| rule(name, statement, check.against.clone())));
        // Workflows that differ without a fault are not compared any further.
        if differences.scenarios > 0 {
            parts.extend([
                rule(
                    "no_more_often",
                    "Nothing happens more often than before.",
                    harms(Rule::NoMoreOften),
                ),
                rule(
                    "still_finishes",
                    "Work that finished by itself still does, unless its outcome is unknown.",
                    harms(Rule::StillFinishes),
                ),
                rule(
                    "same_failures",
                    "A failure still reaches the sender and the error branch.",
                    harms(Rule::SameFailures),
                ),
            ]);
        }
        let statement = "No changed node was replaced by sample values.";
        parts.push(part(
            "no_samples",
            statement,
            differences.unproven.clone(),
            Verdict::Inconclusive,
        ));
        parts
    }

    /// Says what to do with a job in review, if there can be one.
    fn review_steps(&self) -> Option<String> {
        let claims = self.repair.claims.as_ref().filter(|_| self.is_accepted())?;
        let table = claims
            .logic
            .as_ref()
            .map_or("the table of claims".to_owned(), |(table, _)| table.title());
        Some(format!(
            "Look at the service whether the write took effect. In {table}, set the job's state to done if it did, and to retry if \
             not. Then press Retry in the failed execution, send the event again, or wait for the schedule."
        ))
    }

    /// Returns the SQL that prepares a table in PostgreSQL. The proof fails without it if its role may not create tables.
    fn create_table(&self) -> Option<String> {
        let (table, _) = self.repair.claims.as_ref()?.logic.as_ref()?;
        let (statement, name) = (table.statement()?, &table.name.own);
        Some(format!(
            "{statement} GRANT SELECT, INSERT, UPDATE, DELETE ON {name} TO your_role;"
        ))
    }

    fn cost(&self) -> Option<Cost> {
        self.is_accepted().then(|| Cost::of(&self.original, &self.repair))
    }

    /// Returns the findings that are left, each with its reason and advice.
    fn remaining(&self) -> Vec<[String; 3]> {
        let all = self.last().drills().iter().flat_map(|(_, outcome)| findings(outcome));
        all.filter(|finding| finding.verdict < Verdict::Review)
            .map(|finding| [finding.advice.title, finding.advice.why, finding.advice.fix])
            .collect()
    }

    /// Returns the writes that no event has reached, in quotes.
    fn unreached(&self) -> Vec<String> {
        distinct(
            self.last()
                .drills()
                .iter()
                .flat_map(|(_, outcome)| outcome.unreached.clone()),
        )
    }

    /// Returns the writes that were not reached, the notes, the substituted credentials, and what the last drills have assumed and left out.
    fn all_notes(&self) -> Vec<String> {
        let assumed = distinct(
            self.last()
                .drills()
                .iter()
                .flat_map(|(_, outcome)| limits::assumptions(outcome)),
        );
        let untried = distinct(
            self.last()
                .drills()
                .iter()
                .flat_map(|(_, outcome)| limits::omissions(outcome)),
        );
        let unreached = Some(self.unreached()).filter(|writes| !writes.is_empty()).map(|writes| {
            format!(
                "Not reached, so neither drilled nor repaired: {}. To repair one, run the command on its result again, with an event that leads there (-d, or pinned data).",
                and(&writes)
            )
        });
        let drills = self.before.drills().iter().chain(self.last().drills());
        let remarks = drills.flat_map(|(_, outcome)| &outcome.target_summary.remarks);
        let substitutions = distinct(
            remarks
                .filter(|(label, _)| *label == CREDENTIAL_REMARK)
                .map(|(_, text)| text.clone()),
        );
        let notes = match self.result() {
            RepairResult::Rejected => vec![BY_HAND.to_owned()],
            _ => self.repair.notes.clone(),
        };
        unreached
            .into_iter()
            .chain(notes)
            .chain(self.not_compared())
            .chain(
                self.after
                    .iter()
                    .flat_map(|(_, differences)| differences.untried.clone()),
            )
            .chain(substitutions.iter().map(|text| format!("{CREDENTIAL_REMARK}: {text}")))
            .chain(assumed.iter().map(|text| format!("Assumed: {text}")))
            .chain((!untried.is_empty()).then(|| format!("Not tried: {}", untried.join("; "))))
            .collect()
    }

    fn not_compared(&self) -> Option<String> {
        let names = distinct(self.after.as_ref()?.1.not_compared.clone());
        (!names.is_empty()).then(|| format!("Not compared, because it ran on only one file: {}", names.join(", ")))
    }

    fn changes(&self) -> Vec<String> {
        let steps = self.repair.steps.iter();
        let steps = steps.map(|step| format!("{} {}.", in_quotes(&step.node), step.text));
        steps.chain(self.repair.other_changes.clone()).collect()
    }

    pub(crate) fn json(&self) -> Value {
        let (result, _, sentence) = self.summary();
        let changes = self.repair.steps.iter().zip(self.changes());
        let changes = changes.map(|(step, text)| json!({"node": step.node, "repair": step.kind, "text": text}));
        let proof = self.proof().into_iter();
        let proof = proof.map(|part| {
            (
                part.name,
                json!({"holds": part.against.is_empty(), "against": part.against}),
            )
        });
        let remaining = self.remaining().into_iter();
        let remaining = remaining.map(|[title, why, fix]| json!({"title": title, "why": why, "fix": fix}));
        let needs_handler = self.is_accepted() && self.repair.needs_error_workflow;
        let handler = Vec::from_iter(needs_handler.then(|| deploy::ERROR_WORKFLOW.to_owned()));
        let times = self
            .after
            .as_ref()
            .and_then(|(_, differences)| differences.response_times);
        let times = times.map(|[before, after]| json!({"before": before.as_secs_f64(), "after": after.as_secs_f64()}));
        json!({
            "result": result, "sentence": sentence, "output": self.output, "changes": changes.collect::<Value>(),
            "before_deploying": self.before_deploying(), "ids": self.used_ids(), "response_seconds": times, "skipped": self.skipped,
            "other_changes": self.repair.other_changes, "declined": self.repair.declined, "reviews": self.reviews(), "cost": self.cost(), "create_table": self.create_table(),
            "proof": proof.collect::<Value>(), "remaining": remaining.collect::<Value>(),
            "notes": ([self.repair.declined.clone(), self.all_notes(), handler].concat()),
            "before": set::json(&self.before), "after": self.after.as_ref().map(|(after, _)| set::json(after)),
        })
    }
}
