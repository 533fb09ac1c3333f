//! The released type for what starts a workflow, as an adapter to the drill's targets.

use std::collections::BTreeMap;
use std::sync::Arc;

use crate::deliver::HttpSender;
use crate::drill::observed::{TriggerEnd, TryReason};
use crate::drill::target::{CommandTarget, EventRequest, Job, Started, Target, TargetTraits, UrlTarget};
use crate::n8n::drill::{Workflow, WorkflowTarget};
use crate::n8n::model::Change;

/// What starts the workflow. Each `{run}` in it becomes the digits of the run.
#[derive(Clone, Debug)]
pub enum Trigger {
    /// A request to the workflow.
    Request {
        /// The method.
        method: http::Method,
        /// The URL.
        url: String,
        /// The headers, by name.
        headers: Vec<(String, String)>,
        /// The body.
        body: String,
        /// The client that sends it.
        sender: Box<HttpSender>,
    },
    /// A command that does the job and ends.
    Command {
        /// The program and its arguments.
        words: Vec<String>,
        /// The variables that lead it to the suite.
        env: BTreeMap<String, String>,
    },
    /// A workflow file in a throwaway n8n.
    Workflow {
        /// The workflow.
        workflow: Arc<Workflow>,
        /// The event, as JSON.
        event: String,
        /// The arguments of `ackdrop drill` that name both.
        arguments: String,
    },
}

impl Trigger {
    /// Returns whether `{run}` is somewhere in it.
    #[must_use]
    pub fn names_run(&self) -> bool {
        self.target().traits().names_run
    }

    /// Returns the name of a live key in it, if there is one.
    #[must_use]
    pub fn live_key(&self) -> Option<String> {
        self.target().traits().live_key.clone()
    }

    /// Returns what a person calls one event: `order` if `{run}` is the value of `order` or `order_id`.
    #[must_use]
    pub fn event_name(&self) -> String {
        self.target().traits().event_name.clone()
    }

    /// Returns whether whoever sends the event learns of an error, and sends it again.
    #[must_use]
    pub fn reports_errors(&self) -> bool {
        self.target().traits().reports_errors
    }

    /// Returns whether the same event can come twice at one moment.
    #[must_use]
    pub fn can_come_twice(&self) -> bool {
        self.target().traits().can_come_twice
    }

    /// Returns the field of a JSON body that probably names the order.
    #[must_use]
    pub fn likely_field(&self) -> Option<String> {
        self.target().traits().likely_field.clone()
    }

    /// Returns the arguments of `ackdrop drill` that name this trigger. A secret becomes a variable.
    #[must_use]
    pub fn arguments(&self) -> String {
        self.target().traits().arguments.clone()
    }

    /// Starts the workflow once and waits for its end. Dropping the future ends a command.
    pub async fn fire(&self, run: &str) -> TriggerEnd {
        let target = self.standalone();
        let started = target.start(&Job::new(run), TryReason::First);
        started.end.await
    }

    pub(super) fn target(&self) -> Arc<dyn Target> {
        match self.clone() {
            Self::Request {
                method,
                url,
                headers,
                body,
                sender,
            } => {
                let request = EventRequest {
                    method,
                    url,
                    headers,
                    body,
                    sign: None,
                };
                Arc::new(UrlTarget::new(request, *sender))
            }
            Self::Command { words, env } => Arc::new(CommandTarget::new(words, env, None)),
            Self::Workflow {
                workflow,
                event,
                arguments,
            } => Arc::new(WorkflowTarget::new(workflow, &event, arguments)),
        }
    }

    /// Returns a target that can be started without `begin`, as a sweeper is.
    pub(super) fn standalone(&self) -> Arc<dyn Target> {
        match self {
            Self::Workflow { workflow, .. } => Arc::new(WholeRun(Arc::clone(workflow), TargetTraits::default())),
            _ => self.target(),
        }
    }

    pub(super) fn used_n8n(&self) -> Option<UsedN8n> {
        let Self::Workflow { workflow, .. } = self else {
            return None;
        };
        Some(UsedN8n {
            version: workflow.version().to_owned(),
            changes: workflow.changes.clone(),
        })
    }
}

/// A workflow whose every start is a whole run.
#[derive(Debug)]
struct WholeRun(Arc<Workflow>, TargetTraits);

impl Target for WholeRun {
    fn traits(&self) -> &TargetTraits {
        &self.1
    }

    fn start(&self, job: &Job, _: TryReason) -> Started<'_> {
        let run_id = job.id.clone();
        Started::without_processes(async move { self.0.run(&run_id).await.into_trigger_end(None) })
    }
}

/// A temporary n8n, and what was changed for it.
#[derive(Clone, Debug)]
pub struct UsedN8n {
    /// The version.
    pub version: String,
    /// What was changed in the workflow.
    pub changes: Vec<Change>,
}
