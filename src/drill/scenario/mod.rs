//! The scenarios. Each is a row of `table`, and produces a `history`: the list of steps that the executor plays.

mod history;
mod name;
mod table;

use std::time::Duration;

pub(crate) use self::history::{Fault, History, Order, Place, Point, Step, Trigger, When};
pub(crate) use self::name::ScenarioName;
pub(crate) use self::table::{BASELINE, SCENARIOS};

/// A history with its name.
#[derive(Debug, PartialEq, Eq)]
pub(crate) struct Scenario {
    /// The name that users write.
    pub(crate) name: &'static str,
    /// What happens, to follow "When": `{call}` stands for the call or the read, and `{event}` for what people call one event.
    pub(crate) story: &'static str,
    /// The column of the report's table that shows it.
    pub(crate) column: &'static str,
    pub(crate) subject: Subject,
    /// Its steps for the first call or read.
    steps: &'static [Step],
    /// Whether it runs after the basic scenarios.
    pub(crate) is_extended: bool,
    /// What a job must have for it.
    pub(crate) needs: Option<Needs>,
    /// The basic scenario whose `--skip` leaves this one out too.
    variant_of: Option<&'static str>,
    /// The place of its fault, as its steps have it. The plan and the report read this, and the following fields.
    pub(crate) place: Option<Place>,
    pub(crate) point: Point,
    pub(crate) fault: Injection,
    /// How its event first comes again.
    pub(crate) redelivery: Redelivery,
}

/// The time in which a provider collects an open invoice, or retries a declined one.
pub(crate) const LATER_WORK: Duration = Duration::from_hours(4 * 24);

/// The stages of a subscription between its first payment and its cancellation.
const CHANGE: usize = 1;
pub(crate) const RENEWAL: usize = 2;

/// What a scenario is run for.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Subject {
    /// The event, so it takes no number.
    Event,
    /// Each call of this kind.
    Call(Applies),
    /// Each read.
    Read,
    /// Each other scenario in which the workflow does something to recover. It adds a second fault to that scenario.
    Recovery,
}

/// What only some jobs have.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Needs {
    SeveralTriggers,
    /// A later stage, in which an event of an earlier one is out of date.
    Stages,
    ReturnPage,
    /// A later stage, and a return page or another trigger that is no event.
    StagesAndReturn,
    /// Events that a mock makes and the drill sends.
    MockEvents,
    /// Webhooks that a mock sends by itself.
    MockWebhooks,
    /// Either of these, beside another way in which the job is done.
    AnyWebhooks,
}

/// What is done to the request.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) enum Injection {
    #[default]
    None,
    /// The connection closes.
    Drop,
    /// The connection closes on each try, until the client gives up or uses another key.
    DropEveryTry,
    /// The connection closes, and searches do not find what the call created.
    DropAndLag,
    /// A gateway responds with this status, or with the protocol's usual error.
    Error(Option<u16>),
    /// The provider rejects the call with this status, or with its usual error.
    Refuse(Option<u16>),
    /// The provider declines the payment.
    Decline,
    /// The provider rejects one recipient. A mail server does so with this reply code.
    RejectRecipient(u16),
    /// A read gets a 503, also on each retry.
    FailRead,
    /// The call waits until its client gives up, or up to the hold limit.
    Hold,
    /// As `Hold`, and it commits once the client's retries have ended.
    CommitLate,
    /// The worker, or else the drilled command, is killed.
    Kill,
    /// Each call waits until the other delivery has come as far.
    Align,
}

/// How the event of a scenario comes again. It always does so once after an error, as from a webhook sender or a queue.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Redelivery {
    AfterError,
    /// Also after a success, with this pause.
    Always(Duration),
    Concurrent,
    /// Again and again while the call is held.
    WhileHeld,
    /// Never, but a person presses Retry on the failed execution in n8n.
    ManualRetry,
}

/// The calls for which a scenario can show something new.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Applies {
    Always,
    Http,
    Sql,
    NotSql,
    /// Calls that a client can repeat without a second effect. Any other is a duplicate at its first retry.
    Repeatable,
    /// Calls to a provider whose search lags.
    LaggingSearch,
    /// Calls for which the `killed-after` of the call before is not run. That is the same moment.
    NoCallBefore,
    /// Payments whose decline the provider describes.
    Payment,
    Email,
    /// Emails that a mail server gets for several recipients.
    SeveralRecipients,
}

impl Injection {
    /// Returns whether it can take as long as the hold limit.
    pub(crate) fn waits(self) -> bool {
        matches!(self, Self::Hold | Self::CommitLate)
    }

    /// Returns whether it tells the client for certain that the call did not take effect, and would not on a plain retry.
    pub(crate) fn is_refusal(self) -> bool {
        matches!(self, Self::Decline | Self::RejectRecipient(_))
    }
}

impl Scenario {
    pub(crate) fn has_two_events(&self) -> bool {
        self.has_other_job() && self.redelivery == Redelivery::Concurrent
    }

    /// Returns whether another event is handled before its own comes again.
    pub(crate) fn has_event_between(&self) -> bool {
        self.has_other_job() && !self.has_two_events()
    }

    fn has_other_job(&self) -> bool {
        self.steps.contains(&Step::deliver(1))
    }

    pub(crate) fn has_order(&self, order: Order) -> bool {
        self.steps.contains(&Step::Arrange(order))
    }

    pub(crate) fn has_second_event(&self) -> bool {
        self.needs == Some(Needs::MockEvents)
    }

    /// Returns whether it only repeats what a provider has sent already.
    pub(crate) fn repeats_webhooks(&self) -> bool {
        self.has_order(Order::OldEventsAgain) || self.steps.contains(&Step::ResendWebhooks)
    }

    pub(crate) fn restarts(&self) -> bool {
        self.steps.contains(&Step::Restart)
    }

    pub(crate) fn lets_days_pass(&self) -> bool {
        self.steps.contains(&Step::Advance(LATER_WORK))
    }

    /// Returns whether its fault tells the client for certain that the call did not take effect, also if only for now.
    pub(crate) fn refuses(&self) -> bool {
        self.fault.is_refusal() || matches!(self.fault, Injection::Refuse(_))
    }

    /// Returns whether its fault leaves the client without knowledge of whether the call took effect.
    pub(crate) fn hides_outcome(&self) -> bool {
        !self.refuses() && !matches!(self.fault, Injection::None | Injection::Align | Injection::FailRead)
    }

    /// Returns whether its call has taken effect when the fault comes.
    pub(crate) fn commits(&self) -> bool {
        self.point == Point::AfterCommit || self.place == Some(Place::Call(1))
    }

    /// Returns whether a second fault can follow in this scenario, and make something happen twice there.
    pub(crate) fn can_precede(&self, second: &Self) -> bool {
        use Injection::{CommitLate, DropAndLag, DropEveryTry};
        let is_simple = matches!(self.redelivery, Redelivery::AfterError | Redelivery::Always(_))
            && !matches!(self.fault, DropEveryTry | DropAndLag | CommitLate)
            && self.needs.is_none()
            && !(self.subject == Subject::Recovery || self.has_other_job() || self.lets_days_pass());
        let fits = match second.fault {
            Injection::FailRead => self.commits() || self.fault == Injection::None,
            Injection::Kill => !self.is_extended && !matches!(self.fault, Injection::Kill | Injection::None),
            _ => self.fault != Injection::None,
        };
        second.subject == Subject::Recovery && is_simple && fits
    }

    /// Returns its place in [`SCENARIOS`]. The baseline comes before all.
    pub(crate) fn rank(&self) -> Option<usize> {
        SCENARIOS.iter().position(|known| known == self)
    }
}

/// Iterates over the scenarios for one kind of subject.
pub(crate) fn scenarios_for(subject: Subject) -> impl Iterator<Item = &'static Scenario> {
    let kind = std::mem::discriminant(&subject);
    SCENARIOS
        .iter()
        .filter(move |scenario| std::mem::discriminant(&scenario.subject) == kind)
}

/// Lists the scenarios for `--help`, each with its story.
pub(crate) fn scenario_list() -> String {
    let mut list = "Scenarios:".to_owned();
    for scenario in SCENARIOS {
        let request = if scenario.subject == Subject::Read {
            "a read"
        } else {
            "a call"
        };
        let story = scenario.story.replace("{call}", request).replace("{event}", "event");
        list += &format!("\n  {:<18} {story}", scenario.name);
    }
    list
}
