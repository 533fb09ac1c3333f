//! Random clients that predict the result of every attempt with their own model, and compare it with ackdrop's journal and answers.
//!
//! `cargo test --test random -- [--seconds 60] [--operations N] [--clients 4] [--seed N]`

#[allow(dead_code, unused_imports, reason = "shared with tests/it, which uses all of it")]
#[path = "../../it/support/mod.rs"]
mod support;

mod client;
mod connection;
mod counts;
mod exchange;
mod expected;
mod history;
mod hold_watcher;
mod journal;
mod listener;
mod mails;
mod model;
mod objects;
mod observed;
mod operations;
mod request;
mod rules;
mod upstream;

use std::io::Write as _;
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::{Duration, Instant};

use ackdrop::Suite;
use ackdrop::relay::RelaySpec;
use clap::Parser;

use client::{Client, FAILED, Shared};
use upstream::Upstream;

/// The command line options.
#[derive(Clone, Debug, Parser)]
struct Options {
    /// Repeats the run with this seed: each client takes the same steps in the same order.
    #[arg(long)]
    seed: Option<u64>,
    /// Ends after this many seconds.
    #[arg(long, default_value_t = 60)]
    seconds: u64,
    /// Ends after this many attempts instead.
    #[arg(long)]
    operations: Option<u64>,
    /// The number of concurrent clients.
    #[arg(long, default_value_t = 4)]
    clients: u64,
    /// Runs only the client with this number.
    #[arg(long)]
    only: Option<u64>,
}

#[tokio::main]
async fn main() -> Result<(), Box<dyn std::error::Error>> {
    let options = Options::parse();
    let seed = options.seed.unwrap_or_else(|| fastrand::u64(..1 << 32));
    let mut out = std::io::stdout();
    writeln!(out, "seed {seed}")?;
    let upstream = Upstream::default();
    let (http, smtp) = (upstream.serve_http().await?, upstream.serve_smtp().await?);
    let mut suite = Suite::builder().relay(RelaySpec::parse(&format!(
        "{}=127.0.0.1:0,http://{http}",
        operations::RELAY
    ))?);
    for number in 0..options.clients {
        let scope = format!("client{number}");
        let name = listener::mail_relay(&scope);
        suite = suite.relay(RelaySpec::parse(&format!(
            "{name}=127.0.0.1:0,smtp://{smtp};scope={scope}"
        ))?);
    }
    let shared = Arc::new(Shared {
        suite: Arc::new(suite.start().await?),
        upstream,
        resets: Default::default(),
        attempts: Default::default(),
    });
    let begun = Instant::now();
    let numbers = (0..options.clients).filter(|number| options.only.is_none_or(|only| only == *number));
    let clients: Vec<_> = numbers
        .map(|number| {
            tokio::spawn(run(
                Client::new(&shared, number, seed),
                Arc::clone(&shared),
                options.clone(),
                begun,
            ))
        })
        .collect();
    let mut failures = 0;
    for client in clients {
        if let Err(why) = client.await? {
            failures += 1;
            writeln!(out, "\nFAIL with --seed {seed} --clients {}\n{why}", options.clients)?;
        }
    }
    let attempts = shared.attempts.load(Ordering::Relaxed);
    writeln!(
        out,
        "\n{attempts} attempts compared in {:.1} s",
        begun.elapsed().as_secs_f64()
    )?;
    writeln!(out, "{} passed, {failures} failed", u8::from(failures == 0))?;
    if failures > 0 {
        Err("the books do not agree".into())
    } else {
        Ok(())
    }
}

/// Runs a client until the time or number of attempts is reached, or until any client fails.
async fn run(mut client: Client, shared: Arc<Shared>, options: Options, begun: Instant) -> Result<(), String> {
    let is_enough = || match options.operations {
        Some(operations) => shared.attempts.load(Ordering::Relaxed) >= operations,
        None => begun.elapsed() >= Duration::from_secs(options.seconds),
    };
    while !is_enough() && !FAILED.load(Ordering::Relaxed) {
        if let Err(why) = client.step().await {
            FAILED.store(true, Ordering::Relaxed);
            return Err(why);
        }
    }
    Ok(())
}
