//! What is known about an attempt's request, as fault rules match it.

use std::sync::{Arc, OnceLock};

use serde_json::Value;

use super::pipeline::CompleteRequest;
use super::{OperationKind, ProviderInfo, RequestFacts};
use crate::faults::{FaultDecision, FaultPoint, FaultStep, MatchFacts, Rules};
use crate::ledger::{FormerName, Hash, Outcome};

/// The request of an attempt and what is known about it.
#[derive(Debug)]
pub struct AttemptFacts<R> {
    /// The provider.
    pub info: &'static ProviderInfo,
    /// The request, its operation and its own fault rules.
    pub whole: CompleteRequest<R>,
    /// Whether the request writes or only looks something up.
    pub kind: OperationKind,
    /// The key that the client sent.
    pub name: Option<Arc<str>>,
    /// A hash of the content. The `on` of a rule in a request counts by it if the client sent no key.
    pub content: Hash,
    /// The scope.
    pub scope: Arc<str>,
    /// The body as JSON, parsed when it is first needed.
    pub parsed_body: OnceLock<Option<Value>>,
}

impl<R: RequestFacts> AttemptFacts<R> {
    /// Returns the outcome of a refusal: `read` for a look-up, `refused` for all else.
    #[must_use]
    pub fn refusal(&self) -> Outcome {
        match self.kind {
            OperationKind::Read => Outcome::Read,
            OperationKind::Write => Outcome::Refused,
        }
    }

    /// Asks the rules: before the commit, or at the commit about its outcome. `true` beside it means the replay of an accepted attempt.
    #[must_use]
    pub fn ask(&self, rules: &Rules, commit: Option<(Outcome, bool)>) -> Option<FaultDecision> {
        self.ask_renamed(rules, commit, None)
    }

    /// Asks the rules about an attempt that may have a former name.
    pub(super) fn ask_renamed(
        &self,
        rules: &Rules,
        commit: Option<(Outcome, bool)>,
        former_name: Option<FormerName>,
    ) -> Option<FaultDecision> {
        if rules.are_unused(&self.whole.request_rules) {
            return None;
        }
        let request = &self.whole.request;
        let json = |pointer: &str| self.body()?.pointer(pointer).map(text);
        let (point, mail_step) = match commit {
            None => (FaultPoint::Before, FaultStep::Dot),
            Some(_) => (FaultPoint::After, FaultStep::Commit),
        };
        let facts = MatchFacts {
            operation: Some(self.whole.operation.name),
            scope: Some(&self.scope),
            method: request.method(),
            path: request.path(),
            key: self.name.as_deref(),
            headers: &|name| request.header(name),
            sender: request.sender(),
            recipients: request.recipients(),
            subject: request.subject(),
            json: &json,
            outcome: commit.map(|(outcome, _)| outcome),
            replays_accepted: commit.is_some_and(|(_, replays_accepted)| replays_accepted),
            step: R::IS_MAIL.then_some(mail_step),
            content: self.counted_by(),
            ..MatchFacts::new(self.info.name)
        };
        rules.ask_renamed(point, &facts, former_name, &self.whole.request_rules)
    }

    /// Parses the body if a rule has a condition on it. A large one takes long, and [`ask`](Self::ask) has the locks of the rules and the world.
    pub fn prepare(&self, rules: &Rules) {
        self.prepare_for(rules, self.info.name);
    }

    /// Does the same for the rules that name this provider.
    pub(super) fn prepare_for(&self, rules: &Rules, provider: &str) {
        if rules.need_bodies(provider) {
            self.body();
        }
    }

    fn body(&self) -> Option<&Value> {
        self.parsed_body.get_or_init(|| self.whole.request.json()).as_ref()
    }

    /// Returns the hash by which the `on` of a rule in a request counts: that of the key, or of the content for mails and without a key.
    fn counted_by(&self) -> [u8; 16] {
        match &self.name {
            Some(name) if !R::IS_MAIL => crate::fingerprint::hash([name.as_bytes()]),
            _ => self.content,
        }
    }
}

/// Returns a JSON value as text, strings without quotes.
pub(super) fn text(value: &Value) -> String {
    match value {
        Value::String(text) => text.clone(),
        other => other.to_string(),
    }
}
