//! What a drill knows about its target before the first run.

use std::time::Duration;

/// The words that the report may use for one event.
const EVENT_NAMES: [&str; 14] = [
    "order",
    "invoice",
    "booking",
    "customer",
    "payment",
    "ticket",
    "job",
    "message",
    "lead",
    "user",
    "subscription",
    "signup",
    "event",
    "request",
];

/// Where a target runs.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) enum TargetKind {
    /// Outside the drill.
    #[default]
    Url,
    /// In processes that the drill starts for each event.
    Command,
    /// In a runtime that the drill has started, and whose executions it sees.
    Hosted,
}

/// The facts about a target.
#[derive(Clone, Debug, Default)]
pub(crate) struct TargetTraits {
    pub(crate) kind: TargetKind,
    /// What a report calls it among other triggers: `POST /orders`.
    pub(crate) name: String,
    /// Whether a mock makes its events.
    pub(crate) has_mock_events: bool,
    /// The arguments of `ackdrop drill` that name it. A secret is a variable in them.
    pub(crate) arguments: String,
    /// The flags and values that name it as a sweeper.
    pub(crate) sweeper_flags: Vec<(&'static str, String)>,
    /// The host and the port of its URL.
    pub(crate) address: Option<(String, u16)>,
    /// Whether `{run}` or a value of the setup is somewhere in its event.
    pub(crate) names_run: bool,
    /// What people call one event, such as `order`.
    pub(crate) event_name: String,
    /// The field of the event that probably names the order.
    pub(crate) likely_field: Option<String>,
    /// What to try if it rejects its event.
    pub(crate) hint_if_rejected: Option<&'static str>,
    /// Whether all its events are about one customer.
    pub(crate) shares_customer: bool,
    /// Where it has a live key.
    pub(crate) live_key: Option<String>,
    /// Whether the sender of the event learns of an error, and sends the event again.
    pub(crate) reports_errors: bool,
    /// Whether the same event can come twice at one moment.
    pub(crate) can_come_twice: bool,
    /// Whether what it does may depend on the time between two events.
    pub(crate) may_read_clock: bool,
    /// Whether a schedule starts it again in any case.
    pub(crate) ticks: bool,
    /// The longest time between two ticks of that schedule.
    pub(crate) tick_interval: Option<Duration>,
    /// The same for the schedule of its sweepers.
    pub(crate) sweep_interval: Option<Duration>,
    /// Whether two events at one time would both get the samples that were made for one.
    pub(crate) shares_samples: bool,
    /// Whether anything starts its job again after a kill.
    pub(crate) resumes_after_kill: bool,
    /// Whether it resets the server before each run.
    pub(crate) resets: bool,
    /// Whether it is known to keep state in a database of the user's, where a claim may expire.
    pub(crate) uses_database: bool,
    /// Whether two concurrent starts race inside one node, so that one of them wins now and then.
    pub(crate) races_inside_node: bool,
    /// Whether its calls are made from samples, which can make two of them equal.
    pub(crate) has_samples: bool,
    /// The hosts that it calls only because a sample names them.
    pub(crate) sample_hosts: &'static [&'static str],
    /// Whether it has sweepers of its own, which a start for a sweep runs.
    pub(crate) has_sweepers: bool,
    /// The names of those sweepers that the user has built.
    pub(crate) user_sweepers: Vec<String>,
    /// What starts it, for a warning about a second start: `the schedule fires`.
    pub(crate) starter: &'static str,
    pub(crate) runtime: Option<Runtime>,
}

/// The program that runs a hosted target, and what was changed for it.
#[derive(Clone, Debug)]
pub(crate) struct Runtime {
    pub(crate) name: &'static str,
    pub(crate) version: String,
    pub(crate) changes: Vec<NodeChange>,
}

/// How a node differs from production.
#[derive(Clone, Debug)]
pub(crate) struct NodeChange {
    pub(crate) node: String,
    pub(crate) text: String,
    /// Whether the node may be what keeps the workflow from doing something twice.
    pub(crate) may_be_guard: bool,
}

impl TargetTraits {
    /// Describes a target of which only the texts of its event are known.
    pub(crate) fn new(kind: TargetKind, arguments: String, event: &[&str]) -> Self {
        let place = if kind == TargetKind::Command {
            "the command"
        } else {
            "the request"
        };
        Self {
            kind,
            name: "of the workflow".to_owned(),
            arguments,
            names_run: event.iter().any(|text| super::job::names_job(text)),
            event_name: event_name(event),
            live_key: event.iter().any(|text| has_live_key(text)).then(|| place.to_owned()),
            reports_errors: true,
            can_come_twice: true,
            may_read_clock: true,
            resumes_after_kill: true,
            ..Self::default()
        }
    }

    pub(crate) fn is_command(&self) -> bool {
        self.kind == TargetKind::Command
    }

    pub(crate) fn is_hosted(&self) -> bool {
        self.kind == TargetKind::Hosted
    }
}

pub(crate) fn has_live_key(text: &str) -> bool {
    text.contains("sk_live_") || text.contains("rk_live_")
}

/// Returns `order` if `{run}` is the value of `order` or `order_id`, and `event` if its field has no known name.
fn event_name(event: &[&str]) -> String {
    for text in event {
        for (at, _) in text.match_indices("{run}") {
            let before = text[..at].to_ascii_lowercase();
            let mut words = before.split(|c: char| !c.is_ascii_alphabetic());
            let field = words.rfind(|word| !matches!(*word, "" | "id" | "number" | "no" | "key" | "ref"));
            if let Some(field) = field.filter(|field| EVENT_NAMES.contains(field)) {
                return field.to_owned();
            }
        }
    }
    "event".to_owned()
}
