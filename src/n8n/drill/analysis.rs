//! What a drill knows about its workflow: how the working copies were set up, and what their executions did.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Mutex, MutexGuard, PoisonError};

use crate::drill::observed::Note;
use crate::drill::target::{Runtime, TargetKind, TargetSummary, TargetTraits};
use crate::drill::wording::in_quotes;
use crate::n8n::analysis::{keeps_history, uses_server, uses_unmocked_store};
use crate::n8n::model::{
    Change, ChangeKind, Execution, Node, TriggerKind, VARIABLE_HOST, is_claim_node, longest_interval, uses_claims,
};
use crate::n8n::prepare::{Bundle, RETRY_PAUSE, SAMPLE_HOST, SHORT_TIMEOUT, StartedTrigger, Variant, WorkingCopy};

/// The label of a remark about a credential that is used in place of another.
pub(crate) const CREDENTIAL_REMARK: &str = "Credential";
/// The parts of expressions, scripts and queries that read the clock.
const CLOCK_WORDS: [&str; 7] = ["$now", "$today", "Date", "time", "Time", "NOW(", "now("];

#[derive(Debug)]
pub(crate) struct WorkflowAnalysis {
    pub(crate) bundle: Bundle,
    /// Whether the mocks are reset and seeded before each run.
    resets: bool,
    history: Mutex<History>,
}

/// What has run so far.
#[derive(Debug, Default)]
#[cfg_attr(test, derive(serde::Serialize, serde::Deserialize))]
pub(crate) struct History {
    /// The executions of each run.
    pub(crate) executions: BTreeMap<String, Vec<Execution>>,
    pub(crate) variants: Vec<Variant>,
}

impl History {
    pub(crate) fn all(&self) -> impl Iterator<Item = &Execution> {
        self.executions.values().flatten()
    }

    pub(crate) fn of_copy(&self, copy: usize) -> impl Iterator<Item = &Execution> {
        self.all().filter(move |execution| execution.copy == copy)
    }
}

impl WorkflowAnalysis {
    pub(crate) fn new(bundle: Bundle, resets: bool) -> Self {
        Self {
            bundle,
            resets,
            history: Mutex::default(),
        }
    }

    pub(crate) fn history(&self) -> MutexGuard<'_, History> {
        self.history.lock().unwrap_or_else(PoisonError::into_inner)
    }

    pub(crate) fn has_run(&self, copy: usize, node: &str) -> bool {
        self.history().of_copy(copy).any(|execution| execution.ran(node))
    }

    /// Describes the workflow to the drill.
    pub(crate) fn traits(&self, event: &str, arguments: String, runtime: Runtime) -> TargetTraits {
        let bundle = &self.bundle;
        let (ticks, has_sweepers) = (
            bundle.trigger_kind == TriggerKind::Schedule,
            !bundle.sweepers().is_empty(),
        );
        let uses_database = bundle.nodes().any(uses_server);
        let reads_clock = |node: &Node| !uses_claims(node) && !is_claim_node(node) && node.mentions_any(&CLOCK_WORDS);
        let interval_of =
            |trigger: &StartedTrigger| longest_interval(bundle.copies[trigger.copy].graph.get(&trigger.node));
        let has_samples_of_run = |copy: &WorkingCopy| {
            !copy.stubs.is_empty() || !copy.completed.is_empty() || copy.samples.counts().any(|(_, rows)| rows > 0)
        };
        TargetTraits {
            reports_errors: bundle.reports_errors(),
            can_come_twice: bundle.trigger_kind == TriggerKind::Sender,
            // If no node reads the time or a database, `redelivered-later` needs no pause.
            may_read_clock: uses_database || bundle.nodes().any(reads_clock),
            ticks,
            tick_interval: interval_of(&bundle.triggers[0]),
            sweep_interval: bundle.own_sweepers().filter_map(interval_of).min(),
            shares_samples: bundle.copies.iter().any(has_samples_of_run),
            resumes_after_kill: ticks || has_sweepers || bundle.reports_errors() || bundle.has_error_handler(),
            resets: self.resets,
            uses_database,
            races_inside_node: bundle.nodes().any(keeps_history),
            has_samples: self.has_samples(),
            has_sweepers,
            user_sweepers: bundle.own_sweepers().map(|sweeper| sweeper.node.clone()).collect(),
            starter: match bundle.trigger_kind {
                TriggerKind::Schedule => "the schedule fires",
                TriggerKind::Poller => "the poller delivers the item",
                TriggerKind::Person => "a person starts it",
                TriggerKind::Caller | TriggerKind::Sender => "it is called",
            },
            sample_hosts: &[SAMPLE_HOST, VARIABLE_HOST],
            runtime: Some(runtime),
            ..TargetTraits::new(TargetKind::Hosted, arguments, &[event])
        }
    }

    /// Returns whether equal calls may be equal only because their samples are.
    fn has_samples(&self) -> bool {
        use ChangeKind::{ContinueOnError, Filled, FixedValues, Forced, GivenFiles, LoadsItems};
        let has_items = |copy: &WorkingCopy| {
            !copy.stubs.is_empty() || !copy.completed.is_empty() || copy.samples.counts().any(|(_, rows)| rows > 1)
        };
        let changes_values = |change: &Change| {
            matches!(
                change.kind,
                Filled(_) | FixedValues(_) | GivenFiles | LoadsItems(_) | Forced | ContinueOnError(_)
            )
        };
        self.bundle.copies.iter().any(has_items)
            || self
                .bundle
                .nodes()
                .any(|node| node.is_ai() || node.service() == "openAi")
            || self.bundle.changes().any(changes_values)
    }

    /// Returns what the executions of one run add to its verdict. A sweeper's Stop and Error tells a person, because
    /// n8n then runs the error workflow. So does the failure of a sub-workflow for which no caller waits.
    pub(crate) fn run_notes(&self, executions: &[Execution]) -> Vec<Note> {
        let is_sweepers_alert = |execution: &Execution| {
            let failed = self.bundle.copies[execution.copy]
                .graph
                .get(execution.failed.as_deref().unwrap_or_default());
            let mut sweepers = self.bundle.sweepers().iter();
            failed.is("stopAndError")
                && sweepers.any(|sweeper| sweeper.copy == execution.copy && execution.ran(&sweeper.node))
        };
        let alert = executions.iter().any(is_sweepers_alert).then_some(Note::SweeperAlerted);
        let has_detached_failure = executions.iter().any(|one| one.is_detached && one.has_failed());
        alert
            .into_iter()
            .chain(has_detached_failure.then_some(Note::DetachedFailure))
            .collect()
    }

    /// Returns the nodes of the drilled workflow that have made one item of several, and are not just a filter.
    pub(crate) fn mergers(&self) -> BTreeSet<String> {
        let (graph, mut mergers) = (&self.bundle.copies[0].graph, BTreeSet::new());
        for node in graph
            .nodes
            .iter()
            .filter(|node| node.row().merges_items || node["executeOnce"] == true)
        {
            // The last run of Loop Over Items gives all items, and its body only a batch.
            let mut inputs = graph.before(node.name());
            inputs.retain(|input| !graph.reaches(node.name(), input));
            for execution in self.history().of_copy(0) {
                let most_items = |node: &str| {
                    execution
                        .items
                        .get(node)
                        .and_then(|counts| counts.iter().copied().max())
                };
                if most_items(node.name()) == Some(1) && inputs.iter().any(|input| most_items(input) > Some(1)) {
                    mergers.insert(node.name().to_owned());
                }
            }
        }
        mergers
    }

    /// Returns the nodes of the drilled workflow that have given more items than they got.
    pub(crate) fn splitters(&self) -> BTreeSet<String> {
        let (graph, history) = (&self.bundle.copies[0].graph, self.history());
        let has_split = |node: &&Node| {
            history.of_copy(0).any(|execution| {
                let most_items = |node: &str| execution.items.get(node).into_iter().flatten().copied().max();
                let got = graph.before(node.name()).into_iter().filter_map(most_items).max();
                most_items(node.name()) > got.max(Some(1))
            })
        };
        // A loop's counts are those of its last round.
        let nodes = graph
            .nodes
            .iter()
            .filter(|node| !node.is("splitInBatches") && !is_claim_node(node));
        nodes.filter(has_split).map(|node| node.name().to_owned()).collect()
    }

    /// Returns the variant for two executions at once.
    pub(crate) fn aligned(&self) -> Variant {
        if self.bundle.nodes().any(uses_unmocked_store) {
            Variant::Aligned
        } else {
            Variant::Plain
        }
    }

    pub(crate) fn summary(&self) -> TargetSummary {
        let substitutions = self.bundle.credentials.substitutions.iter();
        let mut remarks: Vec<_> = substitutions.map(|text| (CREDENTIAL_REMARK, text.clone())).collect();
        remarks.extend([("Copy", self.copy_remark()), ("Seeded", self.seed_remark())]);
        TargetSummary {
            omitted: Vec::new(),
            defect: self.defect(),
            doubt: self.doubt(),
            remarks,
            has_sweeper_claimed: self.has_sweeper_claimed(),
        }
    }

    /// Says how the working copy differs from the file, besides its listed changes.
    fn copy_remark(&self) -> String {
        let variants = self.history().variants.clone();
        let triggers: Vec<_> = self
            .bundle
            .triggers
            .iter()
            .map(|trigger| in_quotes(&trigger.node))
            .collect();
        let mut parts = vec![format!(
            "activated, with the event from ackdrop: {}",
            triggers.join(", ")
        )];
        let mut add = |what: &str, applies: &dyn Fn(&Node) -> bool| {
            let names: Vec<_> = self
                .bundle
                .nodes()
                .filter(|node| applies(node))
                .map(|node| in_quotes(node.name()))
                .collect();
            if !names.is_empty() {
                parts.push(format!("{what}: {}", names.join(", ")));
            }
        };
        add(&format!("{RETRY_PAUSE} ms between tries"), &Node::retries);
        let is_shortened = |node: &Node| variants.contains(&Variant::ShortTimeout(node.name().to_owned()));
        add(
            &format!("a timeout of {SHORT_TIMEOUT} ms while its response is held"),
            &is_shortened,
        );
        if variants.contains(&Variant::Aligned) {
            add("two executions aligned before", &uses_unmocked_store);
        }
        parts.join("; ")
    }

    fn seed_remark(&self) -> String {
        let counts = self.bundle.copies.iter().flat_map(|copy| copy.samples.counts());
        let seeded: Vec<_> = counts
            .map(|(node, rows)| format!("{rows} for {}", in_quotes(node)))
            .collect();
        if seeded.is_empty() {
            String::new()
        } else if self.resets {
            format!("sample items in each scenario: {}", seeded.join(", "))
        } else {
            "nothing on a server that others may use. Without --url and ACKDROP_URL, the mocks get sample items"
                .to_owned()
        }
    }
}
