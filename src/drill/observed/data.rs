//! What was seen of the application's own data: its database, and the output of `--state`.

use std::time::Duration;

use crate::database::TableChange;

/// The table that stands for the output of `--state`. It has one row, whose only column has no name.
pub(crate) const STATE_TABLE: &str = "--state";

/// How the data differs from the snapshot before.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
#[cfg_attr(test, derive(serde::Serialize, serde::Deserialize))]
pub(crate) struct DataChange {
    /// The index of the latest try.
    pub(crate) try_index: usize,
    /// The time from the run's first snapshot to this one.
    pub(crate) at: Duration,
    pub(crate) tables: Vec<TableChange>,
}

/// The data of one run.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
#[cfg_attr(test, derive(serde::Serialize, serde::Deserialize))]
pub(crate) struct WatchedData {
    pub(crate) changes: Vec<DataChange>,
    /// What changed between the setup and the first delivery. Only the drill's first run waits for that.
    pub(crate) idle: Vec<DataChange>,
    /// The times that the machine's clock and that of the mocks showed, in Unix seconds. The first is the machine's at the start.
    pub(crate) clocks: Vec<i64>,
    /// What the setup printed for the first job.
    pub(crate) setup_values: Vec<String>,
}
