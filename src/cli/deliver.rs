//! `ackdrop deliver`: send events to an application: several copies at once, spaced, reordered or late.

use std::time::Duration;

use clap::ArgAction;
use http::Method;
use serde_json::{Map, Value, json};

use super::table::{aligned, printable};
use super::target::SuiteTarget;
use super::{CommandError, CommandOutcome, Console, json_body};
use crate::input;

/// The longest time that the suite takes to deliver, and a little more.
const DELIVERY_TIMEOUT: Duration = Duration::from_secs(1_300);
const LARGEST_BODY_MIB: u64 = 1;

/// The arguments of `ackdrop deliver`.
///
/// The URL must be on loopback, on a private network, or on a host named by the suite's `--deliver-host`. All copies are sent at the
/// same moment, unless `--spacing` is given. The exit code is 0 if every copy was answered with 2xx, else 1.
#[derive(Debug, clap::Args)]
pub struct Deliver {
    /// Where to, such as <http://127.0.0.1:3000/hook>
    #[arg(value_name = "URL", help = "Where to, such as http://127.0.0.1:3000/hook")]
    receiver: String,
    /// The body: text, @FILE, or - for standard input. Repeat it to send several events
    #[arg(long, value_name = "TEXT|@FILE", action = ArgAction::Append)]
    body: Vec<String>,
    /// A header, as NAME:VALUE. Repeatable
    #[arg(long, value_name = "NAME:VALUE", action = ArgAction::Append)]
    header: Vec<String>,
    /// The method
    #[arg(long, default_value = "POST")]
    method: String,
    /// How many copies of each event
    #[arg(long, value_name = "COUNT", default_value_t = 1)]
    copies: u64,
    /// The time between two copies, such as 250ms; it does not wait for a response
    #[arg(long, value_name = "TIME")]
    spacing: Option<String>,
    /// Send one event after the other, in this order: given, reverse, shuffle, or their numbers from 0, such as 2,0,1
    #[arg(long)]
    order: Option<String>,
    /// Make a shuffle the same every time
    #[arg(long, value_name = "NUMBER", requires = "order")]
    seed: Option<u64>,
    /// How long to wait before the first request
    #[arg(long, value_name = "TIME")]
    delay: Option<String>,
    /// How long each request may take
    #[arg(long, value_name = "TIME")]
    timeout: Option<String>,
    /// Sign as stripe:SECRET or standard:SECRET, the secret as whsec_…
    #[arg(long, value_name = "SCHEME:SECRET")]
    sign: Option<String>,
    #[command(flatten)]
    target: SuiteTarget,
}

impl Deliver {
    pub(super) async fn run(self, console: &mut Console<'_>) -> Result<CommandOutcome, CommandError> {
        let client = self.target.client(console.env)?;
        let request_body = self.request_body(console)?;
        let delivery = client.ask_within(DELIVERY_TIMEOUT, Method::POST, "/_deliver", Some(&request_body));
        let reply = console.waiting(delivery, "for your application to respond").await?;
        if !reply.status.is_success() {
            return Err(client.refusal(&reply).into());
        }
        let delivery_report: Value =
            serde_json::from_slice(&reply.body).map_err(|error| client.not_a_suite(format!("no JSON ({error})")))?;
        let Some(copies) = delivery_report["copies"].as_array() else {
            return Err(client.not_a_suite("it tells of no copies".to_owned()).into());
        };
        if client.json {
            console.out.write_all(&reply.body)?;
        } else {
            write!(console.out, "{}", table(copies))?;
            writeln!(console.out, "{}", summary_line(&delivery_report["summary"]))?;
        }
        let all = copies.iter().all(|copy| copy["outcome"] == "accepted");
        Ok(if all {
            CommandOutcome::Success
        } else {
            CommandOutcome::Failure
        })
    }

    fn request_body(&self, console: &mut Console<'_>) -> Result<Value, CommandError> {
        let mut request_body = json!({"url": self.receiver, "method": self.method, "copies": self.copies});
        let bodies = self.body.iter().map(|body| read_body(body, console));
        let bodies: Vec<Value> = bodies.collect::<Result<_, _>>()?;
        match &bodies[..] {
            [] => {}
            [body] => request_body["body"] = body.clone(),
            _ => request_body["bodies"] = bodies.into(),
        }
        if !self.header.is_empty() {
            request_body["headers"] = headers(&self.header)?;
        }
        for (field, value) in [
            ("spacing", &self.spacing),
            ("delay", &self.delay),
            ("timeout", &self.timeout),
        ] {
            if let Some(value) = value {
                request_body[field] = value.as_str().into();
            }
        }
        if let Some(order) = &self.order {
            let numbers: Result<Vec<u64>, _> = order.split(',').map(|number| number.trim().parse()).collect();
            request_body["order"] = numbers.map_or_else(|_| order.as_str().into(), Value::from);
        }
        if let Some(seed) = self.seed {
            request_body["seed"] = seed.into();
        }
        if let Some(sign) = &self.sign {
            let (scheme, secret) = sign
                .split_once(':')
                .ok_or_else(|| CommandError::Usage("--sign is stripe:SECRET or standard:SECRET".to_owned()))?;
            request_body["sign"] = json!({"scheme": scheme, "secret": secret});
        }
        Ok(request_body)
    }
}

fn read_body(text: &str, console: &mut Console<'_>) -> Result<Value, CommandError> {
    let read = match text.strip_prefix('@').or((text == input::STDIN).then_some(text)) {
        Some(name) => {
            let body = input::read(name.as_ref(), console.input, LARGEST_BODY_MIB)?;
            json_body::warn_if_invalid(name, &body, console);
            body
        }
        None => text.to_owned(),
    };
    Ok(read.into())
}

fn headers(given: &[String]) -> Result<Value, CommandError> {
    let mut headers: Map<String, Value> = Map::new();
    for header in given {
        // The error does not repeat the header, because it may be a credential.
        let (name, value) = header
            .split_once(':')
            .ok_or_else(|| CommandError::Usage("a --header is NAME:VALUE".to_owned()))?;
        let values = headers.entry(name.trim()).or_insert_with(|| json!([]));
        if let Some(values) = values.as_array_mut() {
            values.push(value.trim().into());
        }
    }
    Ok(headers.into())
}

fn table(copies: &[Value]) -> String {
    let head = ["copy", "event", "status", "outcome", "released", "answered", "error"];
    let mut rows = vec![head.map(str::to_owned).to_vec()];
    for (number, copy) in copies.iter().enumerate() {
        let moment = |name: &str| {
            copy["times"][name]
                .as_f64()
                .map_or(String::new(), |ms| format!("{ms:.1}ms"))
        };
        let or = |value: &Value, other: &str| {
            if value.is_null() {
                other.to_owned()
            } else {
                printable(value)
            }
        };
        let error = &copy["error"];
        let error = match error["what"].is_null() {
            true => String::new(),
            false => format!("{}: {}", printable(&error["what"]), printable(&error["reason"])),
        };
        rows.push(vec![
            (number + 1).to_string(),
            printable(&copy["event"]),
            or(&copy["status"], "-"),
            or(&copy["outcome"], "not sent"),
            moment("released"),
            moment("done"),
            error,
        ]);
    }
    aligned(&rows, &[3, 6])
}

fn summary_line(summary: &Value) -> String {
    let count = |name: &str| summary[name].as_u64().unwrap_or_default();
    let mut text = format!("{} copies: {} accepted", count("copies"), count("accepted"));
    for (name, word) in [
        ("refused", "refused"),
        ("unknown", "unknown"),
        ("failed", "failed"),
        ("not_sent", "not sent"),
    ] {
        if count(name) > 0 {
            text.push_str(&format!(", {} {word}", count(name)));
        }
    }
    if let Some(within) = summary["released_within"].as_f64().filter(|_| count("copies") > 1) {
        text.push_str(&format!("; released within {within:.1}ms"));
    }
    text
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use super::{CommandError, CommandOutcome};
    use crate::cli::testing::Stub;

    fn delivery_report(statuses: &[u16]) -> Value {
        let copies = statuses.iter().map(|status| {
            let outcome = if *status < 300 { "accepted" } else { "refused" };
            json!({"event": 0, "status": status, "outcome": outcome, "error": null, "times": {"released": 1.25, "done": 3.5}})
        });
        let accepted = statuses.iter().filter(|status| **status < 300).count();
        let summary = json!({"copies": statuses.len(), "accepted": accepted, "refused": statuses.len() - accepted, "released_within": 0.04});
        json!({"copies": copies.collect::<Vec<_>>(), "summary": summary})
    }

    fn body(seen: &str) -> Value {
        serde_json::from_str(
            seen.strip_prefix("POST /_deliver - ")
                .unwrap_or_else(|| panic!("{seen}")),
        )
        .unwrap()
    }

    #[tokio::test]
    async fn what_is_asked_for_is_sent_and_every_copy_is_a_line() {
        let stub = Stub::answering(200, delivery_report(&[200, 409])).await;
        let line = [
            "deliver",
            "http://n8n/hook",
            "--body",
            r#"{"a":1}"#,
            "--header",
            "X-A: b:c",
            "--header",
            "x-a:d",
            "--copies",
            "2",
            "--timeout",
            "5s",
            "--sign",
            "stripe:whsec_x",
        ];
        let (ended, text) = stub.run(&line).await;
        assert_eq!(ended.unwrap(), CommandOutcome::Failure);
        let lines: Vec<&str> = text.lines().collect();
        assert_eq!(lines.len(), 4, "{text}");
        assert!(
            lines[1].contains("200") && lines[1].contains("accepted") && lines[1].contains("3.5ms"),
            "{text}"
        );
        assert_eq!(lines[3], "2 copies: 1 accepted, 1 refused; released within 0.0ms");
        let wanted = json!({
            "url": "http://n8n/hook", "method": "POST", "copies": 2, "body": "{\"a\":1}", "timeout": "5s",
            "headers": {"X-A": ["b:c"], "x-a": ["d"]}, "sign": {"scheme": "stripe", "secret": "whsec_x"},
        });
        assert_eq!(body(&stub.seen()[0]), wanted);
    }

    #[tokio::test]
    async fn several_bodies_are_events_in_an_order() {
        let stub = Stub::answering(200, delivery_report(&[200, 200])).await;
        let file = tempfile::NamedTempFile::new().unwrap();
        std::fs::write(file.path(), "second").unwrap();
        let at = format!("@{}", file.path().display());
        let line = [
            "deliver",
            "http://n8n/",
            "--body",
            "-",
            "--body",
            &at,
            "--order",
            "1,0,1",
        ];
        let (ended, _) = stub.run_with(&line, "first").await;
        assert_eq!(ended.unwrap(), CommandOutcome::Success);
        let request_body = body(&stub.seen()[0]);
        assert_eq!(
            (&request_body["bodies"], &request_body["order"]),
            (&json!(["first", "second"]), &json!([1, 0, 1]))
        );
    }

    #[tokio::test]
    async fn what_is_wrong_is_said_without_the_secret() {
        let stub = Stub::answering(400, json!({"error": {"message": "nothing was sent"}})).await;
        for line in [
            ["deliver", "http://n8n/", "--sign", "whsec_x"],
            ["deliver", "http://n8n/", "--header", "sk_test_x"],
            ["deliver", "http://n8n/", "--body", "@/no/such/file"],
        ] {
            let (ended, _) = stub.run(&line).await;
            let failure = ended.unwrap_err();
            assert!(matches!(failure, CommandError::Usage(_)), "{failure}");
            assert!(!failure.to_string().contains("_x"), "{failure}");
        }
        let (ended, text) = stub.run(&["deliver", "ftp://n8n/"]).await;
        assert_eq!(
            (ended.unwrap_err().to_string(), text),
            ("nothing was sent".to_owned(), String::new())
        );
    }
}
