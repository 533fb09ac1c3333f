//! How one start of the workflow ended.

use crate::ledger::secrets;

/// How a trigger ended.
#[derive(Clone, Debug, PartialEq, Eq)]
#[cfg_attr(test, derive(serde::Serialize, serde::Deserialize))]
pub struct TriggerEnd {
    /// Whether it ended well.
    pub kind: EndKind,
    /// The status, the exit code or the error, in words.
    pub text: String,
    /// The status of the response, if there was one.
    pub status: Option<u16>,
}

/// The kinds of ends.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[cfg_attr(test, derive(serde::Serialize, serde::Deserialize))]
pub enum EndKind {
    /// Done, as far as the workflow says.
    Success,
    /// The workflow reports an error. Whoever sent the event sends it again.
    Error,
    /// Nothing was started: there is no such workflow or program, or it rejects the event.
    NotStarted,
}

impl TriggerEnd {
    pub(crate) fn new(kind: EndKind, text: impl Into<String>) -> Self {
        Self {
            kind,
            text: secrets::clean(&text.into()).into_owned(),
            status: None,
        }
    }

    /// Returns the first line of its text. For a command, the further lines are the end of its output.
    pub(crate) fn summary(&self) -> &str {
        self.text.lines().next().unwrap_or_default()
    }

    /// Returns whether nothing took the event at all.
    pub(crate) fn is_unreachable(&self) -> bool {
        self.kind == EndKind::NotStarted && self.status.is_none()
    }
}
