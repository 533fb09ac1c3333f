//! Why a drill could not run.

use crate::client::ClientError;

/// Why a drill says nothing about a workflow.
#[derive(Debug, thiserror::Error)]
pub enum DrillError {
    /// The server cannot be used.
    #[error(transparent)]
    Suite(#[from] ClientError),
    /// The workflow cannot be tested like this. The text says what to change.
    #[error("{0}")]
    Workflow(String),
    /// The request or command does not start the workflow.
    #[error("the workflow did not start: {0}")]
    NotStarted(String),
    /// The event is no new one in each run. The text says what to change.
    #[error("{0}")]
    KnownEvent(String),
    /// The drill was stopped before there was anything to report.
    #[error("stopped before the baseline was complete; nothing was tried")]
    Stopped,
}

impl DrillError {
    /// Rewrites the text of an error of the workflow.
    pub(crate) fn map_text(self, change: impl Fn(&str) -> String) -> Self {
        match self {
            Self::Workflow(why) => Self::Workflow(change(&why)),
            Self::NotStarted(why) => Self::NotStarted(change(&why)),
            Self::KnownEvent(why) => Self::KnownEvent(change(&why)),
            other => other,
        }
    }

    /// Adds a line to an error of the workflow.
    pub(crate) fn with_line(self, line: &str) -> Self {
        self.map_text(|why| format!("{why}\n{line}"))
    }
}
