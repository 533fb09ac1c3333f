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
    /// Adds a line to an error of the workflow.
    pub(crate) fn with_line(self, line: &str) -> Self {
        match self {
            Self::Workflow(why) => Self::Workflow(format!("{why}\n{line}")),
            Self::NotStarted(why) => Self::NotStarted(format!("{why}\n{line}")),
            Self::KnownEvent(why) => Self::KnownEvent(format!("{why}\n{line}")),
            other => other,
        }
    }
}
