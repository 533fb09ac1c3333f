//! All scenarios, each with its steps.

use std::time::Duration;

use super::{
    Applies, CHANGE, Fault, Injection, LATER_WORK, Needs, Order, Place, Point, RENEWAL, Redelivery, Scenario, Step,
    Subject, Trigger, When,
};

/// The run without a fault, with which all others are compared.
pub(crate) static BASELINE: Scenario = row("baseline", "baseline", Subject::Event, "nothing fails", &[DELIVER]);

const DELIVER: Step = Step::deliver(0);
const AGAIN_AFTER_ERROR: Step = again(0, When::AfterError);
const AGAIN_AT_ONCE: Step = again(0, When::Always(Duration::ZERO));
const AGAIN_LATER: Step = again(0, When::Always(Duration::from_secs(2)));

/// All scenarios. Of those that show one finding, the first is given as its example, so the quick ones come first.
#[rustfmt::skip]
pub(crate) static SCENARIOS: &[Scenario] = {
    use Applies::{Email, Http, LaggingSearch, NoCallBefore, NotSql, Payment, Repeatable, SeveralRecipients, Sql};
    use Injection::{Align, CommitLate, Decline, Drop, DropAndLag, DropEveryTry, Error, FailRead, Hold, Kill, Refuse, RejectRecipient};
    use Point::{AfterCommit, BeforeCommit};
    use Step::Arrange;
    use Subject::{Call, Event, Read, Recovery};
    const ANY_CALL: Subject = Call(Applies::Always);
    const AGAIN_AFTER_FAULT: Step = again(0, When::AfterFault { even_after_success: false });
    const fn align(job: usize) -> Step { fault(job, Place::EveryCall, BeforeCommit, Align) }
    const fn at_call(point: Point, kind: Injection) -> Step { fault(0, Place::Call(0), point, kind) }
    &[
        row("never-arrived", "not arrived", ANY_CALL, "{call} never arrives",
            &[at_call(BeforeCommit, Drop), DELIVER, AGAIN_AFTER_ERROR]),
        row("no-answer", "no response", ANY_CALL, "the response to {call} is lost",
            &[at_call(AfterCommit, Drop), DELIVER, AGAIN_AFTER_ERROR]),
        row("error-answer", "error", ANY_CALL, "{call} commits but gets a gateway error",
            &[at_call(AfterCommit, Error(None)), DELIVER, AGAIN_AFTER_ERROR]),
        row("error-500", "error", Call(Http), "{call} commits but gets a 500",
            &[at_call(AfterCommit, Error(Some(500))), DELIVER, AGAIN_AFTER_ERROR]),
        row("error-503", "error", Call(Http), "{call} commits but gets a 503",
            &[at_call(AfterCommit, Error(Some(503))), DELIVER, AGAIN_AFTER_ERROR]),
        row("error-504", "error", Call(Http), "{call} commits but gets a 504",
            &[at_call(AfterCommit, Error(Some(504))), DELIVER, AGAIN_AFTER_ERROR]),
        row("rate-limited", "not arrived", Call(Http), "{call} is rejected with a 429",
            &[at_call(BeforeCommit, Refuse(Some(429))), DELIVER, AGAIN_AFTER_ERROR]),
        row("commit-fails", "not arrived", Call(Sql), "the commit of {call} fails",
            &[at_call(BeforeCommit, Refuse(None)), DELIVER, AGAIN_AFTER_ERROR]),
        row("outage", "no response", Call(Repeatable), "every try of {call} loses its response",
            &[at_call(AfterCommit, DropEveryTry), DELIVER, AGAIN_AFTER_ERROR]),
        row("search-lag", "no response", Call(LaggingSearch), "the response to {call} is lost and no search finds it yet",
            &[at_call(AfterCommit, DropAndLag), DELIVER, AGAIN_AT_ONCE]),
        row("killed", "killed", ANY_CALL, "the process is killed before the response to {call}",
            &[at_call(AfterCommit, Kill), DELIVER, AGAIN_AFTER_ERROR]),
        row("killed-after", "killed", ANY_CALL, "the process is killed after {call}",
            &[fault(0, Place::Call(1), BeforeCommit, Kill), DELIVER, AGAIN_AFTER_ERROR]),
        row("killed-before", "killed", Call(NoCallBefore), "the process is killed before {call} commits",
            &[at_call(BeforeCommit, Kill), DELIVER, AGAIN_AFTER_ERROR]),
        row("twins", "event again", Event, "the {event} arrives twice at once",
            &[align(0), Step::Start { job: 0 }, DELIVER, AGAIN_AFTER_ERROR]),
        row("redelivered-later", "event again", Event, "the {event} arrives again after a success",
            &[DELIVER, AGAIN_LATER]),
        row("webhook-again", "event again", Event, "Stripe sends its webhooks again",
            &[DELIVER, Step::ResendWebhooks]).needs(Needs::MockWebhooks),
        row("reversed", "other order", Event, "the triggers arrive in reverse order",
            &[Arrange(Order::Reversed), DELIVER]).needs(Needs::SeveralTriggers),
        row("together", "other order", Event, "different triggers arrive at once",
            &[align(0), Arrange(Order::Together), DELIVER]).needs(Needs::SeveralTriggers),
        row("overtaken", "other order", Event, "other triggers arrive while one waits for a read",
            &[fault(0, Place::AnyRead, BeforeCommit, Align), Arrange(Order::Overtaking { is_reversed: false }), DELIVER]).needs(Needs::SeveralTriggers),
        row("old-event-again", "other order", Event, "old events arrive again after the cancellation",
            &[Arrange(Order::OldEventsAgain), DELIVER]).needs(Needs::Stages),
        row("old-event-late", "other order", Event, "an old event first arrives after the cancellation",
            &[Arrange(Order::Late(CHANGE)), DELIVER]).needs(Needs::Stages),
        row("renewal-late", "other order", Event, "a renewal's events first arrive after the cancellation",
            &[Arrange(Order::Late(RENEWAL)), DELIVER]).needs(Needs::Stages),
        row("return-again", "other order", Event, "the buyer returns again after the cancellation",
            &[Arrange(Order::ReturnAgain), DELIVER]).needs(Needs::StagesAndReturn),
        row("second-event", "event again", Event, "Stripe sends a second Event for the same object",
            &[DELIVER, Step::Deliver { job: 0, trigger: Trigger::SecondEvent }]).needs(Needs::MockEvents),
        row("hang", "timeout", ANY_CALL, "the response to {call} does not come",
            &[at_call(AfterCommit, Hold), DELIVER, AGAIN_AFTER_ERROR]),
        row("lease", "event again", ANY_CALL, "the {event} arrives again while {call} waits for its response",
            &[at_call(AfterCommit, Hold), again(0, When::WhileHeld), DELIVER, AGAIN_AFTER_ERROR]),
        row("late-commit", "timeout", Call(NotSql), "{call} commits after its client gave up",
            &[at_call(BeforeCommit, CommitLate), DELIVER, AGAIN_AFTER_ERROR]),
        row("manual-retry", "no response", ANY_CALL, "the response to {call} is lost and a person presses Retry",
            &[at_call(AfterCommit, Drop), DELIVER, Step::Deliver { job: 0, trigger: Trigger::ManualRetry }]),

        row("two-events", "two events", Event, "two different {event}s arrive at once",
            &[align(0), align(1), Step::Start { job: 0 }, Step::deliver(1), AGAIN_AFTER_ERROR, again(1, When::AfterError)]).extended(),
        row("redelivered-last", "event again", Event, "the {event} arrives again after other {event}s",
            &[DELIVER, Step::deliver(1), AGAIN_AT_ONCE]).variant_of("redelivered-later"),
        row("restarted", "event again", Event, "the {event} arrives again after a restart",
            &[DELIVER, Step::Restart, AGAIN_AT_ONCE]).variant_of("redelivered-later"),
        row("no-return", "no return", Event, "the buyer never returns from Checkout",
            &[Arrange(Order::WithoutReturn), DELIVER]).needs(Needs::ReturnPage).extended(),
        row("no-webhook", "no webhook", Event, "no webhook ever arrives",
            &[Arrange(Order::WithoutWebhooks), DELIVER]).needs(Needs::AnyWebhooks).extended(),
        row("read-fails", "read fails", Read, "{call} gets a 503 on every try",
            &[fault(0, Place::Read(0), BeforeCommit, FailRead), DELIVER, AGAIN_AT_ONCE]).extended(),
        row("declined", "refused", Call(Payment), "{call} is declined",
            &[at_call(BeforeCommit, Decline), DELIVER, AGAIN_AT_ONCE]).extended(),
        row("recipient-rejected", "refused", Call(Email), "one recipient of {call} is rejected",
            &[at_call(BeforeCommit, RejectRecipient(550)), DELIVER, AGAIN_AT_ONCE]).extended(),
        row("recipient-deferred", "refused", Call(SeveralRecipients), "one recipient of {call} is deferred",
            &[at_call(BeforeCommit, RejectRecipient(450)), DELIVER, AGAIN_AT_ONCE]).extended(),
        row("lookup-fails", "read fails", Recovery, "a read on the way to recovery gets a 503 on every try",
            &[fault(0, Place::Recovery, BeforeCommit, FailRead), AGAIN_AFTER_FAULT, AGAIN_AFTER_FAULT, AGAIN_AFTER_FAULT]).extended(),
        row("recovery-no-answer", "second fault", Recovery, "a call on the way to recovery loses its response",
            &[fault(0, Place::Recovery, AfterCommit, Drop), AGAIN_AFTER_FAULT, AGAIN_AFTER_FAULT]).extended(),
        row("killed-in-pause", "second fault", Recovery, "the process is killed in the pause before its retry",
            &[fault(0, Place::Recovery, BeforeCommit, Kill)]).variant_of("killed"),
        row("days-pass", "days later", Event, "four days pass",
            &[Step::Advance(LATER_WORK)]).extended(),
    ]
};

const fn fault(job: usize, place: Place, point: Point, kind: Injection) -> Step {
    Step::Fault(Fault {
        job,
        place,
        occurrence: 1,
        point,
        kind,
    })
}

const fn again(job: usize, when: When) -> Step {
    Step::Redeliver { job, when }
}

const fn row(
    name: &'static str,
    column: &'static str,
    subject: Subject,
    story: &'static str,
    steps: &'static [Step],
) -> Scenario {
    let mut scenario = Scenario {
        name,
        story,
        column,
        subject,
        steps,
        is_extended: false,
        needs: None,
        variant_of: None,
        place: None,
        point: Point::BeforeCommit,
        fault: Injection::None,
        redelivery: Redelivery::AfterError,
    };
    // Backwards, so that the first step of each kind counts.
    let mut rest = steps;
    while let [earlier @ .., step] = rest {
        match *step {
            Step::Fault(one) => {
                (scenario.place, scenario.point, scenario.fault) = (Some(one.place), one.point, one.kind)
            }
            Step::Start { .. } | Step::Arrange(Order::Together | Order::Overtaking { .. }) => {
                scenario.redelivery = Redelivery::Concurrent
            }
            Step::Deliver {
                trigger: Trigger::ManualRetry,
                ..
            } => scenario.redelivery = Redelivery::ManualRetry,
            Step::Redeliver { when, .. } => match when {
                When::Always(pause) => scenario.redelivery = Redelivery::Always(pause),
                When::WhileHeld => scenario.redelivery = Redelivery::WhileHeld,
                When::AfterError | When::AfterFault { .. } => {}
            },
            Step::Arrange(_)
            | Step::ResendWebhooks
            | Step::DeliverBeforeWebhooks { .. }
            | Step::Deliver { .. }
            | Step::Advance(_)
            | Step::Restart
            | Step::Sweep => {}
        }
        rest = earlier;
    }
    scenario
}

impl Scenario {
    const fn extended(mut self) -> Self {
        self.is_extended = true;
        self
    }

    const fn needs(mut self, needs: Needs) -> Self {
        self.needs = Some(needs);
        self
    }

    const fn variant_of(mut self, basic: &'static str) -> Self {
        self.variant_of = Some(basic);
        self.extended()
    }
}
