//! Plays and judges histories that are in no table, against a real server.

use std::sync::Arc;
use std::time::Duration;

use http::Method;
use serde_json::json;

use crate::Suite;
use crate::client::SuiteClient;
use crate::drill::observed::{EndKind, Run, TriggerEnd, TryReason};
use crate::drill::runner::testing::play_alone;
use crate::drill::scenario::{Fault, History, Injection, Place, Point, Step, Trigger};
use crate::drill::target::{Job, Started, Target, TargetKind, TargetTraits};
use crate::drill::tests::replay::options_for;
use crate::drill::verdict::{Doubt, Judgement, Verdict, judge};

/// Sends two webhooks for an order, and retries each until it gets a success.
#[derive(Debug)]
struct Shop(SuiteClient, TargetTraits);

impl Target for Shop {
    fn traits(&self) -> &TargetTraits {
        &self.1
    }

    fn start(&self, job: &Job, _: TryReason) -> Started<'_> {
        let body = json!({"order": job.id});
        Started::without_processes(async move {
            for path in ["/hooks/paid", "/hooks/shipped"] {
                while !(self.0.ask(Method::POST, path, Some(&body)).await).is_ok_and(|reply| reply.status.is_success())
                {
                }
            }
            TriggerEnd::new(EndKind::Success, "done")
        })
    }
}

async fn play(steps: &[Step]) -> (Run, Judgement) {
    let suite = Suite::builder().start().await.unwrap();
    let url = format!("http://{}", suite.addresses().http().unwrap());
    let client = SuiteClient {
        url,
        json: false,
        scope: None,
        token: None,
    };
    let traits = TargetTraits::new(TargetKind::Command, String::new(), &["{run}"]);
    let mut options = options_for(Arc::new(Shop(client.clone(), traits)));
    (options.client, options.spec.timeout) = (client, Duration::from_secs(60));
    let (baseline, run) = Box::pin(play_alone(&options, History { steps: steps.to_vec() })).await;
    suite.stop().await;
    let judgement = judge(&baseline, &run);
    (run, judgement)
}

fn fault(job: usize, call: usize, occurrence: usize, point: Point, kind: Injection) -> Step {
    Step::Fault(Fault {
        job,
        place: Place::Call(call),
        occurrence,
        point,
        kind,
    })
}

/// Two jobs at once. The second webhook of the second job is refused, and its retry meets a last fault.
fn two_jobs(last: Point, occurrence: usize) -> [Step; 7] {
    [
        fault(0, 0, 1, Point::BeforeCommit, Injection::Drop),
        fault(1, 1, 1, Point::BeforeCommit, Injection::Refuse(Some(429))),
        fault(1, 1, occurrence, last, Injection::Error(Some(503))),
        Step::Start { job: 0 },
        Step::Deliver {
            job: 1,
            trigger: Trigger::Event,
        },
        Step::Advance(Duration::from_hours(1)),
        Step::Sweep,
    ]
}

#[tokio::test(flavor = "multi_thread")]
async fn three_faults_in_two_jobs_are_played_logged_and_judged() {
    let (run, judgement) = play(&two_jobs(Point::AfterCommit, 1)).await;
    let met: Vec<_> = (run.faults.iter().flat_map(|log| &log.failed))
        .map(|id| run.requests.iter().find(|request| request.id == *id).unwrap())
        .map(|request| (run.job_of(request), request.line.contains("shipped"), request.wrote()))
        .collect();
    assert_eq!(
        met,
        [(0, false, false), (1, true, false), (1, true, true)],
        "{}",
        run.history
    );
    assert_eq!(
        (judgement.verdict(), &judgement.counts[..]),
        (Verdict::Duplicate, &[1, 2][..])
    );
    assert_eq!(run.job_of(&judgement.duplicates[0].repeat.request), 1);
    let printed = run.history.to_string();
    assert!(
        printed.contains("Error(Some(503)) AfterCommit at try 1 of call 2 of job 2; start job 1;"),
        "{printed}"
    );

    let (_, harmless) = play(&two_jobs(Point::BeforeCommit, 1)).await;
    assert_eq!((harmless.verdict(), harmless.counts), (Verdict::Safe, vec![1, 1]));

    let (_, too_late) = play(&two_jobs(Point::AfterCommit, 2)).await;
    assert_eq!(too_late.doubt, Some(Doubt::NotFired));
}

#[tokio::test(flavor = "multi_thread")]
async fn a_fault_waits_for_its_occurrence() {
    let lost = |occurrence| fault(0, 0, occurrence, Point::AfterCommit, Injection::Drop);
    let (run, judgement) = play(&[lost(2), Step::deliver(0), Step::deliver(0)]).await;
    assert_eq!(judgement.counts, [3, 2]);
    assert_eq!(run.failed(), [run.requests[2].id]);
}
