//! Records real drills for the replays. `tests/drill/replay/record` runs this with the drills that it wants.

mod histories;

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use clap::{Args as _, FromArgMatches as _};
use http::Method;
use serde::Deserialize;
use serde_json::{Value, json};

use super::arguments::{Drill, Drilled};
use super::progress::Progress;
use super::server::UsedServer;
use crate::cli::Console;
use crate::deliver::{AllowedHosts, HttpSender};
use crate::drill::report;
use crate::drill::target::{EventRequest, UrlTarget};
use crate::drill::tests::recording::{RecordedRuns, record};
use crate::drill::tests::replay::{describe, options_for, replay};

/// The arguments of each drill, by the file for its recording.
type Jobs = BTreeMap<String, Vec<String>>;

fn parse(arguments: &[impl AsRef<str>]) -> Drill {
    let arguments = ["drill"].into_iter().chain(arguments.iter().map(AsRef::as_ref));
    Drill::from_arg_matches(&Drill::augment_args(clap::Command::new("drill")).get_matches_from(arguments)).unwrap()
}

/// Drills each workflow file by itself, all in one n8n. Also saves that n8n's catalog, in the folder `catalog`.
async fn record_workflows(jobs: &Jobs, catalog: &str, console: &mut Console<'_>) {
    let (first, drilled) = (parse(jobs.values().next().unwrap()), Drilled::File(""));
    let server = UsedServer::find(&first, drilled, console).await.unwrap();
    let setup = server.process_setup(&first, drilled, console).await.unwrap();
    let given = jobs
        .values()
        .flat_map(|arguments| parse(arguments).inputs(&server, console).unwrap().given);
    let n8n = first
        .start_n8n(&given.collect::<Vec<_>>(), &setup, console)
        .await
        .unwrap();
    for part in ["nodes.json", "credentials.json"] {
        let types = n8n
            .api
            .bytes(Method::GET, &format!("/types/{part}"), None)
            .await
            .unwrap();
        std::fs::write(format!("{catalog}/{part}"), types).unwrap();
    }
    let progress = Progress::new().unwrap();
    for (file, arguments) in jobs {
        let drill = parse(arguments);
        let inputs = drill.inputs(&server, console).unwrap();
        let options = |target| drill.options(drilled, &server, &setup, target);
        let series = drill.series(Arc::clone(&n8n), &server, &setup, &options, &progress, inputs.arguments);
        let workflows = n8n.workflows(inputs.given);
        let (result, drills) = record(series.run(&workflows, &inputs.selected, workflows.given.len() == 1)).await;
        assert!(result.is_ok() && !drills.is_empty(), "{file}");
        let only: Vec<_> = drill.spec.only.iter().map(ToString::to_string).collect();
        std::fs::write(file, json!({"only": only, "drills": drills}).to_string()).unwrap();
    }
}

/// Records the demo and replays it. With `RECORD_JOBS`, it records those drills instead.
#[tokio::test(flavor = "multi_thread")]
async fn the_replay_of_a_recording_has_the_report_of_its_drill() {
    let (out, err, input) = (&mut std::io::sink(), &mut std::io::sink(), &mut std::io::empty());
    let console = &mut Console {
        out,
        err,
        input,
        env: &BTreeMap::new(),
        color: false,
    };
    if let Ok(jobs) = std::env::var("RECORD_JOBS") {
        let jobs: Jobs = serde_json::from_str(&jobs).unwrap();
        if let Ok(catalog) = std::env::var("RECORD_CATALOG") {
            return record_workflows(&jobs, &catalog, console).await;
        }
        for (file, arguments) in jobs {
            let (result, drills) = record(parse(&arguments).run_all(console)).await;
            assert_eq!(result.unwrap().drills()[0].1.error(), None);
            std::fs::write(file, Value::from(drills).to_string()).unwrap();
        }
        return;
    }
    let (result, mut drills) = record(parse(&["--demo", "--only=no-answer", "--only=twins"]).run_all(console)).await;
    let live = describe(&report::json(&result.unwrap().drills()[0].1));
    let body = r#"{"order": "{run}"}"#.to_owned();
    let request = EventRequest {
        method: Method::POST,
        url: String::new(),
        headers: Vec::new(),
        body,
        sign: None,
    };
    let target = UrlTarget::new(request, HttpSender::new(AllowedHosts::new(&[]), []).unwrap());
    let mut options = options_for(Arc::new(target));
    options.spec.only = ["no-answer", "twins"].map(|name| name.parse().unwrap()).to_vec();
    options.spec.hold_limit = Duration::from_secs(1);
    let replayed = replay(&options, RecordedRuns::deserialize(drills.remove(0)).unwrap());
    assert!(live.starts_with("duplicate: One order can be charged twice"), "{live}");
    assert_eq!(describe(&report::json(&replayed)), live);
}
