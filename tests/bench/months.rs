//! Months of work in a small memory, and new work beside thousands of clients that wait.
//!
//! Run by hand: `cargo bench --bench months`, which takes some minutes. It prints its figures, and fails if one misses its goal.

#[path = "peers/load.rs"]
#[expect(dead_code, reason = "the rest is for the other program")]
mod load;
#[path = "peers/server.rs"]
#[expect(dead_code, reason = "the bare server is for the other program")]
mod server;

use std::error::Error;
use std::io::Write as _;
use std::net::SocketAddr;
use std::time::{Duration, Instant};

use load::{Load, Until, median};
use serde_json::Value;
use server::Server;
use tokio::io::AsyncWriteExt as _;
use tokio::net::TcpStream;

type Outcome<T = ()> = Result<T, Box<dyn Error>>;

/// Some requests of one kind: the effect that each has, the requests, and their number.
type Work = (&'static str, Load, u64);

const CHARGES: Work = ("charge", Load::Http(load::charge), 100_000);
const ONE_DAY: [Work; 3] = [
    CHARGES,
    ("message", Load::Mail, 10_000),
    ("delivery", Load::Http(load::webhook), 100_000),
];
const DAYS: u64 = 10;
const MEMORY_MIB: f64 = 512.0;
/// How many clients only wait, and for how many a fault keeps the answer back.
const IDLE: usize = 10_000;
const HUNG: usize = 1_000;

#[tokio::main]
async fn main() -> Outcome {
    rlimit::increase_nofile_limit(u64::MAX)?;
    match months().await? & waiting_clients().await? {
        true => Ok(()),
        false => Err("a goal was missed".into()),
    }
}

/// Sends charges, mails and webhooks, day after day. Returns whether all goals were reached.
async fn months() -> Outcome<bool> {
    let limit = format!("--memory={MEMORY_MIB}MiB");
    let suite = Suite::start(&limit)?;
    for day in 1..DAYS {
        let mut rates = Vec::new();
        for (effect, load, count) in ONE_DAY {
            rates.push(format!(
                "{effect} {:.0}/s",
                count as f64 / suite.send(load, count).await?
            ));
        }
        print(&format!(
            "day {day}: {:.0} MiB, {}",
            suite.server.memory("VmRSS")?,
            rates.join(", ")
        ))?;
        load::call(suite.server.address, &post("/_clock", r#"{"advance": "25h"}"#)).await?;
    }
    let (new, mut reached) = (Suite::start(&limit)?, true);
    for work in ONE_DAY {
        reached &= compare("the last day beside a new suite's first", work, [&suite, &new]).await?;
    }

    let stats = suite.stats().await?;
    for (effect, _, count) in ONE_DAY {
        assert_eq!(stats["effects"][effect], DAYS * count, "{effect}");
    }
    let attempts: u64 = ONE_DAY.iter().map(|(_, _, count)| DAYS * count).sum();
    for count in ["received", "accepted", "answered"] {
        assert_eq!(stats["total"][count], attempts, "{count}");
    }
    assert_eq!(stats["total"]["duplicates"], 0);
    print(&format!(
        "all counts of {attempts} attempts are exact; {} objects and keys have left",
        stats["memory"]["evicted"]
    ))?;
    let peak = suite.server.memory("VmHWM")?;
    reached &= report(
        &format!("highest memory: {peak:.0} MiB of {MEMORY_MIB}"),
        peak < MEMORY_MIB,
    )?;
    let mut times = Vec::new();
    for _ in 0..100 {
        let begun = Instant::now();
        suite.stats().await?;
        times.push(begun.elapsed().as_secs_f64() * 1e3);
    }
    let time = median(times);
    Ok(reached & report(&format!("GET /_stats: {time:.2} ms"), time <= 2.0)?)
}

/// Sends charges beside idle clients and clients whose answer hangs. Returns whether they stay fast.
async fn waiting_clients() -> Outcome<bool> {
    let (suite, alone) = (
        Suite::start("--connections=20000")?,
        Suite::start("--connections=20000")?,
    );
    let (to, mut clients) = (suite.server.address, Vec::new());
    for _ in 0..IDLE {
        clients.push(TcpStream::connect(to).await?);
    }
    let rule = r#"{"provider": "orders", "mode": "drop-after-commit", "how": "hang"}"#;
    load::call(to, &post("/_faults", rule)).await?;
    for number in 0..HUNG {
        let mut client = TcpStream::connect(to).await?;
        let order = format!(r#"{{"reference": "{number}"}}"#);
        client.write_all(post("/orders", &order).as_bytes()).await?;
        clients.push(client);
    }
    while suite.stats().await?["total"]["withheld"] != HUNG {
        tokio::time::sleep(Duration::from_millis(10)).await;
    }
    print(&format!(
        "{IDLE} idle clients and {HUNG} that hang: {:.0} MiB",
        suite.server.memory("VmRSS")?
    ))?;
    compare("with them beside a suite without", CHARGES, [&suite, &alone]).await
}

/// Gives two suites the same work in short turns, so that changes in the machine's speed hit both. Returns whether the first has 0.9 of
/// the second's rate.
async fn compare(what: &str, (effect, load, count): Work, suites: [&Suite; 2]) -> Outcome<bool> {
    const TURNS: u64 = 20;
    let (mut seconds, mut cpu) = ([0.0; 2], [Duration::ZERO; 2]);
    for turn in 0..TURNS {
        for index in if turn % 2 == 0 { [0, 1] } else { [1, 0] } {
            let before = suites[index].server.cpu()?;
            seconds[index] += suites[index].send(load, count / TURNS).await?;
            cpu[index] += suites[index].server.cpu()? - before;
        }
    }
    let (rate, cpu) = (seconds[1] / seconds[0], cpu[0].div_duration_f64(cpu[1]));
    report(
        &format!("{what}, {effect}: {rate:.2} of the rate, {cpu:.2} of the CPU"),
        rate >= 0.9,
    )
}

/// A running ackdrop.
struct Suite {
    server: Server,
    smtp: SocketAddr,
}

impl Suite {
    fn start(flag: &str) -> Outcome<Self> {
        let smtp = server::free_address()?;
        let mut command = server::ackdrop();
        command.args([
            "--http=127.0.0.1:0",
            "--https=off",
            "--smtps=off",
            &format!("--smtp={smtp}"),
            flag,
        ]);
        let server = Server::that_prints_its_address("ackdrop", &mut command)?;
        Ok(Self { server, smtp })
    }

    /// Sends requests, and returns how many seconds they took.
    async fn send(&self, load: Load, count: u64) -> Outcome<f64> {
        let to = match load {
            Load::Http(_) => self.server.address,
            Load::Mail => self.smtp,
        };
        Ok(load::send(load, to, Until::Answered(count)).await?.time.as_secs_f64())
    }

    async fn stats(&self) -> Outcome<Value> {
        let request = "GET /_stats HTTP/1.1\r\nhost: localhost\r\n\r\n";
        Ok(serde_json::from_str(&load::call(self.server.address, request).await?)?)
    }
}

fn post(path: &str, json: &str) -> String {
    load::post(path, "", "application/json", json)
}

/// Prints a figure, and returns whether it has reached its goal.
fn report(figure: &str, is_reached: bool) -> Outcome<bool> {
    print(&format!("{} {figure}", if is_reached { '✓' } else { '✗' }))?;
    Ok(is_reached)
}

fn print(line: &str) -> Outcome {
    Ok(writeln!(std::io::stdout(), "{line}")?)
}
