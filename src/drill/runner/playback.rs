//! A history that is ready to be played.

use super::rules::rejected_at_envelope;
use crate::drill::observed::{Request, Run};
use crate::drill::options::DrillOptions;
use crate::drill::plan::Recovery;
use crate::drill::scenario::{History, Injection, Order, Place};
use crate::drill::verdict::Baseline;

#[derive(Debug, Default)]
pub(crate) struct Playback {
    pub(crate) history: History,
    /// Where its fault on the way to recovery goes. Without this, a run without that fault finds it out.
    pub(crate) recovery: Option<Recovery>,
    /// The run that it continues, and the number of steps that this has played.
    pub(crate) earlier: Option<(Run, usize)>,
}

impl From<History> for Playback {
    fn from(history: History) -> Self {
        Self {
            history,
            ..Self::default()
        }
    }
}

impl Playback {
    /// Returns whether a fault of it could meet a request of another client, because that request does not show its run.
    pub(super) fn may_hit_others(&self, baseline: &Baseline) -> bool {
        let drops_webhooks = self.history.order() == Some(Order::WithoutWebhooks) && !baseline.run.webhooks.is_empty();
        drops_webhooks
            || self.history.faults().any(|fault| match fault.place {
                Place::Read(read) => !baseline.reads[read].is_marked,
                Place::Recovery => self
                    .recovery
                    .iter()
                    .flat_map(|one| &one.targets)
                    .any(|one| !one.is_marked),
                Place::Call(call) if rejected_at_envelope(baseline, fault).is_some() => {
                    let recipient = baseline.calls[call].request.summary.changes.last();
                    recipient.is_some_and(|last| !last.target.contains(&baseline.run.id))
                }
                Place::Call(_) | Place::EveryCall | Place::AnyRead => false,
            })
    }

    /// Returns whether no other run may be under way beside it.
    pub(super) fn runs_alone(&self, options: &DrillOptions, baseline: &Baseline) -> bool {
        let needs_server = self.history.faults().any(|fault| match fault.place {
            _ if fault.kind == Injection::Kill && options.has_shared_process() => true,
            Place::AnyRead => true,
            Place::Read(read) => is_like_a_call(baseline, &baseline.reads[read].request),
            Place::Recovery => (self.recovery.as_ref())
                .is_none_or(|recovery| recovery.requests().any(|request| is_like_a_call(baseline, request))),
            Place::Call(_) | Place::EveryCall => rejected_at_envelope(baseline, fault).is_some(),
        });
        needs_server || self.may_hit_others(baseline)
    }
}

/// Returns whether a rule for a request would also hold the calls of other runs, which then would not meet their own rules.
fn is_like_a_call(baseline: &Baseline, request: &Request) -> bool {
    baseline.calls.iter().any(|call| call.request.is_like(request))
}
