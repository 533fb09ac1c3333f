//! What to tell the user about a baseline without any write.

use http::Method;

use crate::client::ClientError;
use crate::drill::observed::{Run, TriggerEnd};
use crate::drill::options::DrillOptions;
use crate::drill::wording::{and, distinct};
use crate::ledger::summary::Transport;
use crate::terminal::printable;

const OWN_DATABASE: &str = "If it writes only to its own database, let the drill watch that with --database URL.";

/// Returns what ackdrop saw of the run, and the likely reasons why that was no write.
pub(super) async fn explain(options: &DrillOptions, run: &Run) -> Result<String, ClientError> {
    let end = run.first_end().map_or("", TriggerEnd::summary);
    let seen = match calls(run).as_str() {
        "" => "ackdrop saw nothing of it".to_owned(),
        calls => format!("ackdrop saw only calls that changed nothing ({calls})"),
    };
    let remedies = remedies(options, run).await?.join("\n");
    let data = if options.spec.watches_data() {
        " Nothing changed in the watched data either."
    } else {
        ""
    };
    Ok(format!(
        "the workflow ran ({end}), but {seen}: no charge, no email, no other write.{data}\n{remedies}"
    ))
}

/// Lists the endpoints that a run has called, each once.
fn calls(run: &Run) -> String {
    let endpoints = run.requests.iter().map(|request| printable(&request.summary.endpoint));
    and(&distinct(endpoints))
}

async fn remedies(options: &DrillOptions, run: &Run) -> Result<Vec<String>, ClientError> {
    let target = options.traits();
    if options.spec.stripe_checkout {
        let remedy =
            "Check that the URL is that of its webhook handler, and that --database is the one that it writes to.";
        return Ok(vec![remedy.to_owned()]);
    }
    if options.spec.watches_data() {
        let remedy = "Check that the event matches one of its users or orders, which --setup can add, and that the drill watches what it writes to.";
        return Ok(vec![remedy.to_owned()]);
    }
    if target.uses_database {
        return Ok(vec!["Its first run has used up the work in your database, which the drill does not refill. Drill it together with the workflow that adds the rows.".to_owned()]);
    }
    if target.is_hosted() {
        return Ok(vec![
            "Its writes did not run again, although they had before the drill.".to_owned(),
        ]);
    }
    let mut remedies = Vec::new();
    if !run.requests.is_empty() {
        let place = if target.is_command() { "its arguments" } else { "-d" };
        remedies.push(format!(
            "It is connected. If the event must match one of its users or orders, name that in {place}."
        ));
    } else if options.spec.app.is_some() {
        remedies.push("Check that the event matches one of its users or orders, which --setup can add.".to_owned());
    } else if options.is_self_contained() {
        remedies.push("It must use the variables that it gets, such as HTTPS_PROXY and SMTP_HOST. For a command that only enqueues a job, start ackdrop and the worker first.".to_owned());
    } else {
        let addresses = options.client.json(Method::GET, "/_addresses", None).await?.1;
        let smtp = addresses["smtp"].as_str().or_else(|| addresses["smtp"][0].as_str());
        remedies.push(format!(
            "If it is not connected yet, start it with the variables of `ackdrop env`: its mail server is {}, and HTTPS_PROXY is {}.",
            smtp.unwrap_or("off"),
            options.client.url,
        ));
        remedies.push("If it is connected, check that the event matches one of its users or orders.".to_owned());
    }
    let mut requests = run.requests.iter();
    if !requests.any(|request| request.summary.transport == Transport::Sql) {
        remedies.push(OWN_DATABASE.to_owned());
    }
    if !options.is_self_contained() {
        remedies.push(format!(
            "If its first write comes later than {} s after its response, let the drill wait longer (--quiet).",
            options.spec.quiet.as_secs_f32()
        ));
    }
    Ok(remedies)
}
