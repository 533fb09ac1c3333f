//! What a target that consists of nodes knows about a call. For any other target, all of it is empty.

use time::OffsetDateTime;

use crate::drill::assumption::Assumed;

/// Where in its workflow a call was made.
#[derive(Clone, Debug, Default)]
pub(crate) struct CallOrigin {
    /// The nodes that may have made it.
    pub(crate) nodes: Vec<NodeRole>,
    /// Whether the target can shorten its timeout.
    pub(crate) has_timeout: bool,
    /// Whether the workflow does the same after every error status.
    pub(crate) ignores_status: bool,
    /// Whether only a model gets its response.
    pub(crate) is_for_model: bool,
    /// What its node says about a call to a service without a mock.
    pub(crate) assumed: Option<Assumed>,
    pub(crate) replaced_guard: Option<ReplacedGuard>,
}

/// A node that made a call.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct NodeRole {
    /// Its name in the workflow.
    pub name: String,
    /// Whether it has Retry On Fail.
    pub retries: bool,
    /// Whether a model decides how often it is called.
    pub is_tool: bool,
}

/// A node before a call that was replaced for the drill, and that may stop a second run in production.
#[derive(Clone, Debug)]
pub(crate) struct ReplacedGuard {
    /// How it was replaced.
    pub(crate) change: String,
    /// Whether it may also stop a repeat within one run.
    pub(crate) is_in_loop: bool,
}

/// A call that was made twice.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Repeat {
    pub(crate) first: OffsetDateTime,
    pub(crate) second: OffsetDateTime,
    pub(crate) kind: RepeatKind,
}

/// What made the second call.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum RepeatKind {
    /// The same run.
    Retry,
    /// A second run at the same time. A later one after a success was stopped.
    OnlyConcurrent,
    /// A second run after a success.
    AfterSuccess,
    /// A second run after a failure, or the next tick.
    AfterFailure,
    /// Something whose fix does not depend on the nodes.
    Other,
}

/// What the nodes of a workflow say about a repeat.
#[derive(Clone, Debug, Default)]
pub(crate) struct NodeAdvice {
    /// The node that made the second call.
    pub(crate) node: Option<String>,
    /// Whether that node can send an idempotency key.
    pub(crate) can_send_key: bool,
    pub(crate) fix: Option<String>,
}
