//! All scenarios, each with its steps.

use std::time::Duration;

use super::{Applies, Delivery, Injection, Point, Redelivery, Scenario, Step, Subject};

/// The run without a fault, with which all others are compared.
pub(crate) static BASELINE: Scenario = row("baseline", "baseline", Subject::Event, "nothing fails", &[DELIVER]);

const DELIVER: Step = Step::Deliver(Delivery::Once);
const AGAIN_AFTER_ERROR: Step = Step::Redeliver(Redelivery::AfterError);
const AGAIN_AFTER_FAULT: Step = Step::Redeliver(Redelivery::AfterFault);
const AGAIN_AT_ONCE: Step = Step::Redeliver(Redelivery::Always(Duration::ZERO));
const AGAIN_LATER: Step = Step::Redeliver(Redelivery::Always(Duration::from_secs(2)));

/// All scenarios. Of those that show one finding, the first is given as its example, so the quick ones come first.
#[rustfmt::skip]
pub(crate) static SCENARIOS: &[Scenario] = {
    use Applies::{Email, Http, LaggingSearch, NoCallBefore, NotSql, Payment, Repeatable, SeveralRecipients, Sql};
    use Injection::{Align, CommitLate, Decline, Drop, DropAndLag, DropEveryTry, Error, FailRead, Hold, Kill, Refuse, RejectRecipient};
    use Point::{AfterCommit, BeforeCommit, NextCall};
    use Step::{DaysPass, Deliver, Fault, OtherEvents, Redeliver};
    use Subject::{Call, Event, Read, Recovery};
    const ANY_CALL: Subject = Call(Applies::Always);
    &[
        row("never-arrived", "not arrived", ANY_CALL, "{call} never arrives",
            &[Fault(BeforeCommit, Drop), DELIVER, AGAIN_AFTER_ERROR]),
        row("no-answer", "no response", ANY_CALL, "the response to {call} is lost",
            &[Fault(AfterCommit, Drop), DELIVER, AGAIN_AFTER_ERROR]),
        row("error-answer", "error", ANY_CALL, "{call} commits but gets a gateway error",
            &[Fault(AfterCommit, Error(None)), DELIVER, AGAIN_AFTER_ERROR]),
        row("error-500", "error", Call(Http), "{call} commits but gets a 500",
            &[Fault(AfterCommit, Error(Some(500))), DELIVER, AGAIN_AFTER_ERROR]),
        row("error-503", "error", Call(Http), "{call} commits but gets a 503",
            &[Fault(AfterCommit, Error(Some(503))), DELIVER, AGAIN_AFTER_ERROR]),
        row("error-504", "error", Call(Http), "{call} commits but gets a 504",
            &[Fault(AfterCommit, Error(Some(504))), DELIVER, AGAIN_AFTER_ERROR]),
        row("rate-limited", "not arrived", Call(Http), "{call} is rejected with a 429",
            &[Fault(BeforeCommit, Refuse(Some(429))), DELIVER, AGAIN_AFTER_ERROR]),
        row("commit-fails", "not arrived", Call(Sql), "the commit of {call} fails",
            &[Fault(BeforeCommit, Refuse(None)), DELIVER, AGAIN_AFTER_ERROR]),
        row("outage", "no response", Call(Repeatable), "every try of {call} loses its response",
            &[Fault(AfterCommit, DropEveryTry), DELIVER, AGAIN_AFTER_ERROR]),
        row("search-lag", "no response", Call(LaggingSearch), "the response to {call} is lost and no search finds it yet",
            &[Fault(AfterCommit, DropAndLag), DELIVER, AGAIN_AT_ONCE]),
        row("killed", "killed", ANY_CALL, "the process is killed before the response to {call}",
            &[Fault(AfterCommit, Kill), DELIVER, AGAIN_AFTER_ERROR]),
        row("killed-after", "killed", ANY_CALL, "the process is killed after {call}",
            &[Fault(NextCall, Kill), DELIVER, AGAIN_AFTER_ERROR]),
        row("killed-before", "killed", Call(NoCallBefore), "the process is killed before {call} commits",
            &[Fault(BeforeCommit, Kill), DELIVER, AGAIN_AFTER_ERROR]),
        row("twins", "event again", Event, "the {event} arrives twice at once",
            &[Fault(Point::Event, Align), Deliver(Delivery::Twice), AGAIN_AFTER_ERROR]),
        row("redelivered-later", "event again", Event, "the {event} arrives again after a success",
            &[DELIVER, AGAIN_LATER]),
        row("hang", "timeout", ANY_CALL, "the response to {call} does not come",
            &[Fault(AfterCommit, Hold), DELIVER, AGAIN_AFTER_ERROR]),
        row("lease", "event again", ANY_CALL, "the {event} arrives again while {call} waits for its response",
            &[Fault(AfterCommit, Hold), Deliver(Delivery::WhileHeld), AGAIN_AFTER_ERROR]),
        row("late-commit", "timeout", Call(NotSql), "{call} commits after its client gave up",
            &[Fault(BeforeCommit, CommitLate), DELIVER, AGAIN_AFTER_ERROR]),
        row("manual-retry", "no response", ANY_CALL, "the response to {call} is lost and a person presses Retry",
            &[Fault(AfterCommit, Drop), DELIVER, Redeliver(Redelivery::ManualRetry)]),

        row("two-events", "two events", Event, "two different {event}s arrive at once",
            &[Fault(Point::Event, Align), Deliver(Delivery::WithOther), AGAIN_AFTER_ERROR]).extended(),
        row("redelivered-last", "event again", Event, "the {event} arrives again after other {event}s",
            &[DELIVER, OtherEvents, AGAIN_AT_ONCE]).variant_of("redelivered-later"),
        row("read-fails", "read fails", Read, "{call} gets a 503 on every try",
            &[Fault(BeforeCommit, FailRead), DELIVER, AGAIN_AT_ONCE]).extended(),
        row("declined", "refused", Call(Payment), "{call} is declined",
            &[Fault(BeforeCommit, Decline), DELIVER, AGAIN_AT_ONCE]).extended(),
        row("recipient-rejected", "refused", Call(Email), "one recipient of {call} is rejected",
            &[Fault(BeforeCommit, RejectRecipient(550)), DELIVER, AGAIN_AT_ONCE]).extended(),
        row("recipient-deferred", "refused", Call(SeveralRecipients), "one recipient of {call} is deferred",
            &[Fault(BeforeCommit, RejectRecipient(450)), DELIVER, AGAIN_AT_ONCE]).extended(),
        row("lookup-fails", "read fails", Recovery, "a read on the way to recovery gets a 503 on every try",
            &[Fault(Point::Recovery, FailRead), AGAIN_AFTER_FAULT, AGAIN_AFTER_FAULT, AGAIN_AFTER_FAULT]).extended(),
        row("recovery-no-answer", "second fault", Recovery, "a call on the way to recovery loses its response",
            &[Fault(Point::Recovery, Drop), AGAIN_AFTER_FAULT, AGAIN_AFTER_FAULT]).extended(),
        row("killed-in-pause", "second fault", Recovery, "the process is killed in the pause before its retry",
            &[Fault(Point::Recovery, Kill)]).variant_of("killed"),
        row("days-pass", "days later", Event, "four days pass",
            &[DaysPass]).extended(),
    ]
};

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
        variant_of: None,
        point: Point::Event,
        fault: Injection::None,
        redelivery: Redelivery::AfterError,
    };
    // Backwards, so that the first step of each kind counts.
    let mut rest = steps;
    while let [earlier @ .., step] = rest {
        match *step {
            Step::Fault(point, fault) => (scenario.point, scenario.fault) = (point, fault),
            Step::Deliver(Delivery::Twice | Delivery::WithOther) => scenario.redelivery = Redelivery::Concurrent,
            Step::Deliver(Delivery::WhileHeld) => scenario.redelivery = Redelivery::WhileHeld,
            Step::Redeliver(redelivery) => scenario.redelivery = redelivery,
            Step::Deliver(Delivery::Once) | Step::OtherEvents | Step::Sweep | Step::DaysPass => {}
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

    const fn variant_of(mut self, basic: &'static str) -> Self {
        self.variant_of = Some(basic);
        self.extended()
    }
}
