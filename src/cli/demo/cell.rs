//! The cells of the demo's table. A cell is one provider, one mode and one worker.

use serde_json::json;

use super::worker::{Worker, WorkerReport};
use crate::ledger::Class;

/// A cell of the table.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct DemoCell {
    pub(super) provider: DemoProvider,
    pub(super) mode: DemoMode,
    pub(super) worker: Worker,
}

/// The result of a cell.
#[derive(Clone, Debug)]
pub(super) struct DemoRow {
    pub(super) cell: DemoCell,
    pub(super) counted: DemoCounts,
    pub(super) report: WorkerReport,
}

/// The counts of the provider.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(super) struct DemoCounts {
    pub(super) attempts: u64,
    pub(super) effects: u64,
}

/// The provider of a job.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum DemoProvider {
    Stripe,
    Orders,
    Smtp,
    Webhook,
}

/// The fault that the first attempt meets.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum DemoMode {
    Pass,
    FailBeforeCommit,
    DropAfterCommit,
}

impl DemoCell {
    /// Returns the name of the scope that only this cell uses.
    pub(super) fn scope(self) -> String {
        let Self { provider, mode, worker } = self;
        format!("{}.{}.{}", provider.name(), worker.name(), mode.name())
    }

    /// Returns the fault rule for the first attempt of this cell.
    pub(super) fn rule(self) -> String {
        let (scope, provider, mode) = (self.scope(), self.provider.name(), self.mode.name());
        json!({"scope": scope, "provider": provider, "mode": mode, "on": 1}).to_string()
    }
}

impl DemoProvider {
    pub(super) fn name(self) -> &'static str {
        match self {
            Self::Stripe => "stripe",
            Self::Orders => "orders",
            Self::Smtp => "smtp",
            Self::Webhook => "webhook",
        }
    }

    /// Returns the name of the effect that a job at this provider must have exactly once.
    pub(super) fn effect(self) -> &'static str {
        match self {
            Self::Stripe => "charge",
            Self::Orders => "order",
            Self::Smtp => "message",
            Self::Webhook => "delivery",
        }
    }

    /// Returns the provider's class, which a careful worker knows from the documentation.
    pub(super) fn class(self) -> Class {
        match self {
            Self::Stripe | Self::Orders => Class::KeyEnforced,
            Self::Smtp | Self::Webhook => Class::KeyAdvisory,
        }
    }
}

impl DemoMode {
    pub(super) const ALL: [Self; 3] = [Self::Pass, Self::FailBeforeCommit, Self::DropAfterCommit];

    pub(super) fn name(self) -> &'static str {
        match self {
            Self::Pass => "pass",
            Self::FailBeforeCommit => "fail-before-commit",
            Self::DropAfterCommit => "drop-after-commit",
        }
    }

    /// Returns what happens to the first attempt, in words.
    pub(super) fn meaning(self) -> &'static str {
        match self {
            Self::Pass => "committed, and the response arrives",
            Self::FailBeforeCommit => "not committed, and the connection closes",
            Self::DropAfterCommit => "committed, but the response is lost",
        }
    }
}
