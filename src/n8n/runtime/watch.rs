//! Starts the executions of one run and follows them to their end, with those of sub-workflows and error workflows.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use http::Method;
use serde_json::{Value, json};
use tokio::sync::Mutex;
use tokio::time::{Instant, sleep};

use super::deployment::ActiveCopies;
use super::process::N8n;
use crate::client::SuiteClient;
use crate::drill::target::{Job, Syntax};
use crate::n8n::N8nError;
use crate::n8n::model::{Execution, NodeRun, list, text};
use crate::n8n::prepare::{Bundle, trigger_path, with_run};

/// The most calls that one execution may make. Some published workflows never end.
const MAX_CALLS: u64 = 1_000;
/// The most approvals in one run. A workflow may ask in a circle.
const MAX_APPROVALS: usize = 12;
/// How long n8n may take to start an error workflow.
const ERROR_WORKFLOW: Duration = Duration::from_secs(5);
const POLL: Duration = Duration::from_millis(20);

/// One run.
#[derive(Debug)]
pub(crate) struct Watch {
    n8n: Arc<N8n>,
    server: SuiteClient,
    pub(crate) active: ActiveCopies,
    pub(crate) run_id: String,
    /// For each working copy, whether its failure starts an error workflow.
    handled: Vec<bool>,
    seen: Mutex<Seen>,
}

#[derive(Debug, Default)]
struct Seen {
    /// The executions that have ended, by id, each with its mode.
    ended: BTreeMap<u64, (String, Execution)>,
    /// Those that a delivery has taken for its own.
    claimed: BTreeSet<u64>,
    running: Vec<u64>,
    /// The highest id that n8n has.
    last: u64,
    /// Until when an error workflow is expected.
    error_due: Option<Instant>,
    /// The runs of nodes by execution. n8n forgets that of a node which waits when it resumes.
    before_waits: BTreeMap<u64, Vec<NodeRun>>,
    approvals: usize,
    /// Whether the last look found nothing under way, and nothing was started since.
    is_idle: bool,
}

/// How a delivery ended.
#[derive(Debug)]
pub(crate) struct Delivered {
    /// The status of the response, if there was one.
    pub(crate) status: Option<u16>,
    pub(crate) body: String,
    pub(crate) execution: Execution,
    /// From its start to the end of its execution.
    pub(crate) took: Duration,
}

impl Watch {
    pub(crate) fn new(n8n: Arc<N8n>, server: SuiteClient, bundle: &Bundle, active: ActiveCopies, run_id: &str) -> Self {
        let handled = bundle.copies.iter().map(|copy| copy.error_handler.is_some()).collect();
        Self {
            n8n,
            server,
            active,
            run_id: run_id.to_owned(),
            handled,
            seen: Mutex::default(),
        }
    }

    /// Starts one of the bundle's triggers, and waits for the end of its execution.
    pub(crate) async fn deliver(
        &self,
        bundle: &Bundle,
        trigger: usize,
        limit: Duration,
    ) -> Result<Delivered, N8nError> {
        self.deliver_as(&Job::new(&self.run_id), bundle, trigger, limit).await
    }

    /// Does the same with the event of another run.
    pub(crate) async fn deliver_as(
        &self,
        job: &Job,
        bundle: &Bundle,
        trigger: usize,
        limit: Duration,
    ) -> Result<Delivered, N8nError> {
        let event = with_run(&bundle.triggers[trigger].event, &job.id).to_string();
        let event = job.fill(&event, Syntax::Json).map_err(N8nError::File)?;
        self.deliver_event(serde_json::from_str(&event).unwrap_or_default(), trigger, limit)
            .await
    }

    pub(crate) async fn deliver_event(
        &self,
        event: Value,
        trigger: usize,
        limit: Duration,
    ) -> Result<Delivered, N8nError> {
        let items = if event.is_array() { event } else { json!([event]) };
        let path = format!("/webhook/{}", trigger_path(&self.active.key, trigger));
        self.start(&path, &json!({"items": items}), limit).await
    }

    /// Presses Retry on the last execution that failed, if there is one.
    pub(crate) async fn retry(&self, limit: Duration) -> Result<Option<Delivered>, N8nError> {
        let seen = self.seen.lock().await;
        let failed = seen.claimed.iter().rfind(|id| seen.ended[id].1.status == "error");
        let Some(path) = failed.map(|id| format!("/rest/executions/{id}/retry")) else {
            return Ok(None);
        };
        drop(seen);
        self.start(&path, &json!({"loadWorkflow": false}), limit)
            .await
            .map(Some)
    }

    async fn start(&self, path: &str, body: &Value, limit: Duration) -> Result<Delivered, N8nError> {
        let (_delivery, kills, mut response) = (self.n8n.control.delivery(), self.n8n.kills(), None);
        let begun = Instant::now();
        let run = async {
            response = Some(self.n8n.api.post(path, body).await?);
            self.claim(kills).await
        };
        let ended = tokio::select! {
            biased;
            ended = run => ended,
            why = self.overrun(limit) => self.stop_and_claim(why, kills).await,
        };
        let execution = match ended {
            _ if self.n8n.kills() != kills => Execution {
                status: "n8n was killed".to_owned(),
                ..Execution::default()
            },
            ended => ended?,
        };
        let (status, body) = response.unzip();
        Ok(Delivered {
            status,
            body: body.unwrap_or_default(),
            execution,
            took: begun.elapsed(),
        })
    }

    /// Waits for an execution that the drill has started and that no other delivery has taken.
    async fn claim(&self, kills: usize) -> Result<Execution, N8nError> {
        while self.n8n.kills() == kills {
            let mut seen = self.seen.lock().await;
            self.look(&mut seen).await?;
            let is_free = |(id, (mode, _)): &(&u64, &(String, Execution))| {
                !seen.claimed.contains(id) && matches!(mode.as_str(), "webhook" | "retry")
            };
            if let Some((id, execution)) = seen
                .ended
                .iter()
                .find(is_free)
                .map(|(id, (_, execution))| (*id, execution.clone()))
            {
                seen.claimed.insert(id);
                return Ok(execution);
            }
            if seen.running.is_empty() {
                return Err(N8nError::N8n("n8n took the event, but started no execution".to_owned()));
            }
            drop(seen);
            sleep(POLL).await;
        }
        Ok(Execution::default())
    }

    /// Ends with the reason once an execution takes too long or calls too often.
    async fn overrun(&self, limit: Duration) -> String {
        let calls = async || self.server.json(Method::GET, "/_stats", None).await.ok()?.1["total"]["received"].as_u64();
        let begun = Instant::now();
        sleep(Duration::from_millis(500)).await;
        let before = calls().await.unwrap_or_default();
        while begun.elapsed() < limit {
            if calls().await.is_some_and(|calls| calls > before + MAX_CALLS) {
                return format!("it made more than {MAX_CALLS} calls in one run, perhaps without an end");
            }
            sleep(Duration::from_millis(250)).await;
        }
        format!("it was still busy after {} s", limit.as_secs())
    }

    async fn stop_and_claim(&self, why: String, kills: usize) -> Result<Execution, N8nError> {
        self.stop().await?;
        let stopped = Some(why);
        let execution = self.claim(kills).await?;
        let mut seen = self.seen.lock().await;
        let cancelled = seen
            .ended
            .values_mut()
            .filter(|(_, execution)| execution.status == "canceled");
        cancelled.for_each(|(_, execution)| execution.stopped.clone_from(&stopped));
        Ok(Execution { stopped, ..execution })
    }

    /// Stops what still runs.
    pub(crate) async fn stop(&self) -> Result<(), N8nError> {
        let mut seen = self.seen.lock().await;
        if !seen.is_idle || !seen.running.is_empty() {
            self.look(&mut seen).await?;
        }
        for id in &seen.running {
            self.n8n
                .api
                .status(Method::POST, &format!("/rest/executions/{id}/stop"), None)
                .await?;
        }
        Ok(())
    }

    /// Treats the executions that the kill has interrupted as ended.
    pub(crate) async fn after_restart(&self) -> Result<(), N8nError> {
        let mut seen = self.seen.lock().await;
        self.look(&mut seen).await?;
        seen.claimed = seen.ended.keys().chain(&seen.running).copied().collect();
        Ok(())
    }

    /// Returns whether no execution runs, and none is about to. Call it only while no delivery is under way.
    pub(crate) async fn is_idle(&self) -> Result<bool, N8nError> {
        let mut seen = self.seen.lock().await;
        if !seen.is_idle {
            self.look(&mut seen).await?;
        }
        Ok(seen.is_idle)
    }

    /// Waits until it is idle, and stops what takes longer than the limit.
    pub(crate) async fn settle(&self, limit: Duration) -> Result<(), N8nError> {
        let begun = Instant::now();
        while !self.is_idle().await? {
            if begun.elapsed() > limit {
                return self.stop().await;
            }
            sleep(POLL).await;
        }
        Ok(())
    }

    /// Returns the executions that have ended, in the order of their start.
    pub(crate) async fn executions(&self) -> Vec<Execution> {
        self.seen
            .lock()
            .await
            .ended
            .values()
            .map(|(_, execution)| execution.clone())
            .collect()
    }

    /// Asks n8n for the executions of this run. Their ids count up, and n8n's list can miss one that is just ending.
    async fn look(&self, seen: &mut Seen) -> Result<(), N8nError> {
        let mut running = Vec::new();
        seen.last = seen.last.max(self.n8n.last_execution());
        for id in seen.running.clone().into_iter().chain(seen.last + 1..) {
            let Some(one) = self.n8n.api.find(&format!("/rest/executions/{id}")).await? else {
                break;
            };
            seen.last = seen.last.max(id);
            let Some(copy) = self.active.ids.iter().position(|own| one["workflowId"] == **own) else {
                continue;
            };
            let mut execution = Execution {
                copy,
                ..Execution::read(&one)
            };
            if execution.waiting.is_some() {
                seen.before_waits.entry(id).or_default().extend(execution.runs.clone());
            }
            if matches!(execution.status.as_str(), "new" | "running")
                || (execution.waiting.is_some() && self.approve(id, seen).await?)
            {
                running.push(id);
                continue;
            }
            execution.runs.extend(seen.before_waits.remove(&id).unwrap_or_default());
            let mode = text(&one["mode"]);
            if self.handled[copy] && mode != "error" && execution.has_failed() {
                seen.error_due = Some(Instant::now() + ERROR_WORKFLOW);
            }
            seen.ended.insert(id, (mode, execution));
        }
        let (handlers, others): (Vec<_>, Vec<_>) = seen.ended.values().partition(|(mode, _)| mode == "error");
        let failures = others
            .iter()
            .filter(|(_, one)| self.handled[one.copy] && one.has_failed());
        let is_expected = handlers.len() < failures.count() && seen.error_due.is_some_and(|due| Instant::now() < due);
        seen.is_idle = running.is_empty() && !is_expected;
        seen.running = running;
        Ok(())
    }

    /// Lets later runs leave out the executions so far.
    pub(crate) async fn close(&self) -> Result<(), N8nError> {
        self.stop().await?;
        self.n8n.note_execution(self.seen.lock().await.last);
        Ok(())
    }

    /// Returns the HTML of the newest emails. The journal has only their text, without the links.
    async fn last_emails(&self) -> Result<String, N8nError> {
        let (_, inbox) = self.server.json(Method::GET, "/_mail?limit=10", None).await?;
        let mut html = String::new();
        for id in list(&inbox["mails"]).map(|email| text(&email["id"])) {
            let raw = self
                .server
                .call(Method::GET, &format!("/_mail/{id}/raw"), None)
                .await
                .unwrap_or_default();
            let email = mail_parser::MessageParser::default().parse(&raw[..]);
            html.extend(email.as_ref().and_then(|email| email.body_html(0)));
        }
        Ok(html)
    }

    /// Follows the link in the message for whose response an execution waits. Returns whether there was one.
    async fn approve(&self, id: u64, seen: &mut Seen) -> Result<bool, N8nError> {
        let (journal, _) = self
            .server
            .json(Method::GET, "/_events?order=newest&limit=30&summary=true", None)
            .await?;
        let journal = (self.last_emails().await? + &String::from_utf8_lossy(&journal)).replace("&amp;", "&");
        let start = format!("/webhook-waiting/{id}/");
        let mut links = journal
            .match_indices(&start)
            .filter_map(|(at, _)| journal[at..].split(['"', '\\', ' ', '<', '>', ')', '\'']).next());
        let Some(link) = links
            .find(|link| link.contains("approved=true"))
            .filter(|_| seen.approvals < MAX_APPROVALS)
        else {
            return Ok(false);
        };
        seen.approvals += 1;
        self.n8n.api.follow(link).await
    }
}
