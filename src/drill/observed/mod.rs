//! The plain data that a drill collects: runs, their requests, how each start ended, and which node made a call.

mod data;
mod fault_log;
pub(crate) mod origin;
mod request;
mod run;
pub(crate) mod trigger_end;
mod triggers;

pub(crate) use self::data::{DataChange, STATE_TABLE};
#[cfg(test)]
pub(crate) use self::fault_log::FaultLog;
pub(crate) use self::fault_log::FaultState;
pub(crate) use self::origin::{CallOrigin, NodeAdvice, NodeRole, Repeat, RepeatKind, ReplacedGuard};
pub(crate) use self::request::Request;
pub(crate) use self::run::{Company, Note, Run, RunFailure, Try, TryReason, created_ids, is_id_character};
pub(crate) use self::trigger_end::{EndKind, TriggerEnd};
pub(crate) use self::triggers::{JobTrigger, Stage, TriggerKind, WebhookDelivery};
