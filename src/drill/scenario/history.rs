//! A history: what the drill does in one run, as a list of steps. The executor plays it, and the judge reads it.

use std::fmt;
use std::time::Duration;

use super::Injection;
use crate::duration;

/// The steps of one run. Jobs are numbered from 0, and each has a number of its own in place of `{run}`.
///
/// If a job has stages, as a subscription does, the steps are played for each of them, and a delivery stands for all triggers of the stage.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct History {
    pub(crate) steps: Vec<Step>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Step {
    /// From now on, a fault waits for its request.
    Fault(Fault),
    /// The triggers of the job arrive in this order, and not one after the other.
    Arrange(Order),
    /// The mocks send the webhooks of the run again.
    ResendWebhooks,
    /// Sets off the job while its webhooks are dropped, and then sends them one by one, except the one with this index.
    DeliverBeforeWebhooks { without: Option<usize> },
    /// Delivers the event of a job, and goes on to the next step at once.
    Start { job: usize },
    /// Sets off a job, and waits until all work has ended.
    Deliver { job: usize, trigger: Trigger },
    /// Delivers the event of a job again, if a condition holds.
    Redeliver { job: usize, when: When },
    /// Advances the clock of the mocks, so that providers do their later work.
    Advance(Duration),
    /// Kills the application of `--app` while it is idle, and starts it again.
    Restart,
    /// The sweeper runs, a late commit lands, and the schedule fires again.
    Sweep,
}

/// What sets off a job.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Trigger {
    Event,
    /// A person presses Retry on the failed execution.
    ManualRetry,
    /// The provider sends the same news in a second event, with a new id.
    SecondEvent,
}

/// How the triggers of a job arrive.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Order {
    /// Those of each stage at the same moment.
    Together,
    /// One after the other, until a read is held. Then all that remain arrive at once.
    Overtaking {
        is_reversed: bool,
    },
    /// Those of each stage from the last to the first.
    Reversed,
    /// After the last stage, the events of all earlier ones come again.
    OldEventsAgain,
    /// After the last stage, the triggers that are no events come again, such as the buyer's return.
    ReturnAgain,
    /// The events of the stage with this index come only after the last.
    Late(usize),
    WithoutReturn,
    WithoutWebhooks,
    /// All but the trigger with this index. That shows whether the trigger adds to a number.
    Without(usize),
}

/// When an event comes again.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum When {
    /// If its sender has seen an error, as a webhook sender or a queue does.
    AfterError,
    /// After an error, and with this pause also after a success.
    Always(Duration),
    /// If a fault has met the latest delivery, and that has failed or `even_after_success` is set.
    AfterFault { even_after_success: bool },
    /// From now on, again and again while one of its calls is held.
    WhileHeld,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[cfg_attr(test, derive(Default))]
pub(crate) struct Fault {
    pub(crate) job: usize,
    pub(crate) place: Place,
    /// Which try of the call or read it meets, from 1. A try that an earlier fault has met does not count.
    pub(crate) occurrence: usize,
    pub(crate) point: Point,
    pub(crate) kind: Injection,
}

/// The requests that a fault is for.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[cfg_attr(test, derive(Default))]
pub(crate) enum Place {
    /// The call of the baseline with this number, from 0.
    Call(usize),
    Read(usize),
    #[cfg_attr(test, default)]
    EveryCall,
    /// Any read of the job, whether the baseline has it or not.
    AnyRead,
    /// What the job does to recover from the steps before. A run without this fault shows what that is.
    Recovery,
}

/// The moment at which a fault meets its request.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) enum Point {
    #[default]
    BeforeCommit,
    AfterCommit,
}

impl Step {
    pub(crate) const fn deliver(job: usize) -> Self {
        let trigger = Trigger::Event;
        Self::Deliver { job, trigger }
    }

    fn job(self) -> Option<usize> {
        match self {
            Self::Fault(Fault { job, .. }) | Self::Start { job } => Some(job),
            Self::Deliver { job, .. } | Self::Redeliver { job, .. } => Some(job),
            Self::DeliverBeforeWebhooks { .. } => Some(0),
            Self::Arrange(_) | Self::ResendWebhooks | Self::Advance(_) | Self::Restart | Self::Sweep => None,
        }
    }

    /// Returns whether it is played only in the first stage of a job.
    pub(crate) fn is_played_once(self) -> bool {
        matches!(
            self,
            Self::Fault(_)
                | Self::Arrange(_)
                | Self::Restart
                | Self::Redeliver {
                    when: When::WhileHeld,
                    ..
                }
        )
    }
}

impl Default for History {
    /// One job without a fault.
    fn default() -> Self {
        let steps = vec![Step::deliver(0), Step::Sweep];
        Self { steps }
    }
}

impl History {
    pub(crate) fn is_baseline(&self) -> bool {
        *self == Self::default()
    }

    /// Returns the number of its jobs.
    pub(crate) fn jobs(&self) -> usize {
        let last = self.steps.iter().filter_map(|step| step.job()).max();
        last.unwrap_or_default() + 1
    }

    /// Returns whether it puts a job to the test. Any other job only comes once, in between.
    pub(crate) fn tests(&self, job: usize) -> bool {
        job == 0 || (self.steps.iter()).any(|step| step.job() == Some(job) && *step != Step::deliver(job))
    }

    pub(crate) fn faults(&self) -> impl Iterator<Item = Fault> {
        self.steps.iter().filter_map(|step| match step {
            Step::Fault(fault) => Some(*fault),
            _ => None,
        })
    }

    pub(crate) fn fault_in_recovery(&self) -> Option<Fault> {
        self.faults().find(|fault| fault.place == Place::Recovery)
    }

    /// Returns whether two deliveries begin at the same moment.
    pub(crate) fn is_concurrent(&self) -> bool {
        self.starts_twice() || self.overlaps_triggers()
    }

    /// Returns whether different triggers of a job are under way at one time.
    pub(crate) fn overlaps_triggers(&self) -> bool {
        matches!(self.order(), Some(Order::Together | Order::Overtaking { .. }))
    }

    pub(crate) fn has_overtaking(&self) -> bool {
        matches!(self.order(), Some(Order::Overtaking { .. }))
    }

    /// Returns it with the read of this number held, from 1, and with its triggers in this order.
    pub(crate) fn overtaking_at(mut self, read: usize, is_reversed: bool) -> Self {
        for step in &mut self.steps {
            match step {
                Step::Fault(fault) => fault.occurrence = read,
                Step::Arrange(order) => *order = Order::Overtaking { is_reversed },
                _ => {}
            }
        }
        self
    }

    /// Returns whether those are the deliveries of two events, or of one event twice.
    pub(crate) fn starts_twice(&self) -> bool {
        self.steps.iter().any(|step| matches!(step, Step::Start { .. }))
    }

    pub(crate) fn order(&self) -> Option<Order> {
        self.steps.iter().find_map(|step| match step {
            Step::Arrange(order) => Some(*order),
            _ => None,
        })
    }

    /// Returns the stage whose events come only after the last.
    pub(crate) fn delayed_stage(&self) -> Option<usize> {
        match self.order()? {
            Order::Late(stage) => Some(stage),
            _ => None,
        }
    }

    pub(crate) fn has_old_events(&self) -> bool {
        self.repeats_old_triggers() || self.delayed_stage().is_some()
    }

    /// Returns whether every trigger comes in its usual place, and some come again after the last stage.
    pub(crate) fn repeats_old_triggers(&self) -> bool {
        matches!(self.order(), Some(Order::OldEventsAgain | Order::ReturnAgain))
    }

    /// Returns whether a trigger first comes in another place than in the baseline, or never.
    pub(crate) fn changes_order(&self) -> bool {
        self.order().is_some() && !self.repeats_old_triggers()
    }

    /// Returns whether a trigger never arrives.
    pub(crate) fn leaves_out_trigger(&self) -> bool {
        matches!(self.order(), Some(Order::WithoutReturn | Order::WithoutWebhooks))
    }

    pub(crate) fn restarts(&self) -> bool {
        self.steps.contains(&Step::Restart)
    }

    pub(crate) fn redelivers_while_held(&self) -> bool {
        (self.steps.iter()).any(|step| matches!(step, Step::Redeliver { when, .. } if *when == When::WhileHeld))
    }

    /// Returns whether it can take as long as the hold limit.
    pub(crate) fn waits(&self) -> bool {
        self.faults().any(|fault| fault.kind.waits())
    }

    /// Returns it without its fault on the way to recovery, and without the redeliveries that follow that.
    pub(crate) fn without_recovery(mut self) -> Self {
        self.steps.retain(|step| match step {
            Step::Fault(fault) => fault.place != Place::Recovery,
            Step::Redeliver { when, .. } => !matches!(when, When::AfterFault { .. }),
            _ => true,
        });
        self
    }
}

impl fmt::Display for History {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let steps: Vec<_> = self.steps.iter().map(Step::to_string).collect();
        f.write_str(&steps.join("; "))
    }
}

impl fmt::Display for Step {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let job = self.job().unwrap_or_default() + 1;
        match *self {
            Self::Fault(fault) => {
                let place = match fault.place {
                    Place::Call(call) => format!("try {} of call {}", fault.occurrence, call + 1),
                    Place::Read(read) => format!("try {} of read {}", fault.occurrence, read + 1),
                    Place::EveryCall => "every call".to_owned(),
                    Place::AnyRead => format!("read {}", fault.occurrence),
                    Place::Recovery => "the recovery".to_owned(),
                };
                write!(f, "fault {:?} {:?} at {place} of job {job}", fault.kind, fault.point)
            }
            Self::Arrange(order) => write!(f, "order {order:?}"),
            Self::ResendWebhooks => f.write_str("resend webhooks"),
            Self::DeliverBeforeWebhooks { .. } => write!(f, "deliver job {job}, then its webhooks"),
            Self::Start { .. } => write!(f, "start job {job}"),
            Self::Deliver { trigger, .. } => write!(f, "deliver job {job} by {trigger:?}"),
            Self::Redeliver { when, .. } => write!(f, "redeliver job {job} {when:?}"),
            Self::Advance(time) => write!(f, "advance {}", duration::text(time)),
            Self::Restart => f.write_str("restart"),
            Self::Sweep => f.write_str("sweep"),
        }
    }
}
