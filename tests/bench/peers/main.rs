//! ackdrop side by side with the servers that people use in its place, and with a bare HTTP server.
//! `docs/benchmarks.md` has the figures.
//!
//! Servers that are not installed are skipped:
//!
//! ```sh
//! apt-get install postfix                                      # smtp-sink
//! go install github.com/stripe/stripe-mock@latest
//! go install github.com/Shopify/toxiproxy/v2/cmd/server@latest # rename it to toxiproxy-server
//! npm install --global maildev                                 # and put mailpit on the PATH
//! cargo bench --bench peers -- 9                               # nine rounds; three by default
//! ```
//!
//! The order of the servers alternates between rounds, and a ratio is the median of the rounds' ratios. CPU is the
//! server process's time, including the kernel's share. ackdrop logs to `/dev/null`; `--log off` saves about 5% of a
//! webhook's time. The bare server returns a fixed charge, and is also the upstream of both relays.
//!
//! `BENCH_BASELINE=FILE` compares ackdrop with another build, in short turns in which equal builds differ by about 2%.
//! `BENCH_PROGRAM=FILE` measures another build as ackdrop.

#[expect(dead_code, reason = "a fixed number of requests is for the other program")]
mod load;
mod results;
mod server;

use std::error::Error;
use std::io::Write as _;
use std::net::SocketAddr;
use std::process::Command;
use std::time::{Duration, Instant};

use load::{Load, median};
use results::{Case, Results};
use server::Server;

/// How long each server is measured in a round.
const DURATION: Duration = Duration::from_secs(2);
/// How long it works before that. A relay needs a second to learn that its upstream keeps connections open.
const WARM_UP: Duration = Duration::from_millis(1_500);
/// How many turns ackdrop and its baseline each get. Two builds differ by a few percent, and the machine's speed by more within seconds.
const TURNS: usize = 100;
/// How long one of these turns takes.
const TURN: Duration = Duration::from_millis(250);
const CHARGE: (&str, Load) = ("charge", Load::Http(load::charge));
const WEBHOOK: (&str, Load) = ("webhook", Load::Http(load::webhook));
const RELAY: (&str, Load) = ("HTTP relay", Load::Http(load::relayed));
const MAIL: (&str, Load) = ("mail of 10 KB", Load::Mail);

/// A server's name, and what makes the command that starts it.
type Start<'c> = (&'static str, &'c dyn Fn() -> Command);

/// A server that others use. It is left out if it is not installed.
struct Peer {
    name: &'static str,
    work: (&'static str, Load),
    /// A shell command that prints its version.
    version: &'static str,
    /// The shell command that starts it, with the port for `PORT`.
    command: &'static str,
}

const PEERS: [Peer; 5] = [
    Peer {
        name: "stripe-mock",
        work: CHARGE,
        version: "go version -m $(command -v stripe-mock) | awk '$1 == \"mod\" {print $3}'",
        command: "stripe-mock -http-port PORT",
    },
    Peer {
        name: "Toxiproxy",
        work: RELAY,
        version: "go version -m $(command -v toxiproxy-server) | awk '$1 == \"mod\" {print $3}'",
        command: "toxiproxy-server -port 0 -config CONFIG",
    },
    Peer {
        name: "Postfix smtp-sink",
        work: MAIL,
        version: "dpkg-query -W -f '${Version}' postfix",
        command: "smtp-sink $(test $(id -u) = 0 && echo -u root) 127.0.0.1:PORT 1000",
    },
    Peer {
        name: "Mailpit",
        work: MAIL,
        version: "mailpit version --no-release-check | awk 'NR == 1 {print $2}'",
        command: "mailpit --listen 127.0.0.1:0 --smtp 127.0.0.1:PORT",
    },
    Peer {
        name: "maildev",
        work: MAIL,
        version: "maildev --version",
        command: "maildev --disable-web --ip 127.0.0.1 --smtp PORT",
    },
];

const BARE: &str = "bare axum";
/// Another build of ackdrop, which the variable `BENCH_BASELINE` names.
const BASELINE: &str = "baseline";

/// How ackdrop's rate should compare: the work, the other server, and the lowest ratio.
const RATE_GOALS: [(&str, &str, f64); 7] = [
    (CHARGE.0, BARE, 0.5),
    (CHARGE.0, "stripe-mock", 8.0),
    (WEBHOOK.0, BARE, 0.7),
    (RELAY.0, "Toxiproxy", 1.0),
    (MAIL.0, "Postfix smtp-sink", 1.0),
    (MAIL.0, "Mailpit", 4.5),
    (MAIL.0, "maildev", 11.0),
];
/// How its CPU time should compare with the bare server's: the work, and the highest ratio.
const CPU_GOALS: [(&str, f64); 3] = [(CHARGE.0, 4.0), (WEBHOOK.0, 2.0), (RELAY.0, 4.0)];

#[tokio::main]
async fn main() -> Result<(), Box<dyn Error>> {
    if let Ok(answer) = std::env::var(server::BARE) {
        return Ok(server::serve_bare(answer).await?);
    }
    let rounds = std::env::args().filter_map(|arg| arg.parse().ok()).next().unwrap_or(3);
    let (program, answer) = (std::env::current_exe()?, body_of_a_charge().await?);
    let bare_command = || {
        let mut command = Command::new(&program);
        command.env(server::BARE, &answer);
        command
    };
    let bare = Server::that_prints_its_address(BARE, &mut bare_command())?;
    let serve = |mut command: Command, [relay, mail]: [SocketAddr; 2]| {
        command.args(["serve", "--http", "127.0.0.1:0", "--https", "off", "--smtps", "off"]);
        command.arg(format!("--smtp={mail}"));
        command.arg(format!("--relay=api={relay},http://{}", bare.address));
        command
    };
    let ports = [server::free_address()?, server::free_address()?];
    let ackdrop = || serve(server::ackdrop(), ports);
    let other_ports = [server::free_address()?, server::free_address()?];
    let baseline = std::env::var_os("BENCH_BASELINE").map(|program| move || serve(Command::new(&program), other_ports));
    let mut commands: Vec<Start<'_>> = vec![("ackdrop", &ackdrop), (BARE, &bare_command)];
    if let Some(command) = &baseline {
        commands.push((BASELINE, command));
    }
    let idle = start_and_memory(&commands)?;
    let mut beside_baseline = Results::default();
    if let Some(command) = &baseline {
        let own = Server::that_prints_its_address("ackdrop", &mut ackdrop())?;
        let other = Server::that_prints_its_address(BASELINE, &mut command())?;
        for (own, other) in cases_of(&own, ports).into_iter().zip(cases_of(&other, other_ports)) {
            let mut pair = [own, other];
            Results::default().measure(&mut pair, 1, WARM_UP, DURATION).await?;
            beside_baseline.measure(&mut pair, TURNS, Duration::ZERO, TURN).await?;
        }
    }
    let ports = [server::free_address()?, server::free_address()?];
    let suite = Server::that_prints_its_address("ackdrop", &mut serve(server::ackdrop(), ports))?;
    let peers: Vec<_> = PEERS
        .iter()
        .filter_map(|peer| Some((peer, peer.start(bare.address)?)))
        .collect();
    let case = |work, server, to| Case { work, server, to };
    let mut cases = Vec::from(cases_of(&suite, ports));
    cases.extend([CHARGE, WEBHOOK, RELAY].map(|work| case(work, &bare, bare.address)));
    cases.extend(
        peers
            .iter()
            .map(|(peer, server)| case(peer.work, server, server.address)),
    );
    // Side by side in time too, because the speed of a machine changes.
    cases.sort_by_key(|case| case.work.0);
    let mut results = Results::default();
    results.measure(&mut cases, rounds, WARM_UP, DURATION).await?;

    let mut out = std::io::stdout();
    writeln!(out, "{}", machine())?;
    results.print(&mut out)?;
    if beside_baseline.has(CHARGE.0, BASELINE) {
        beside_baseline.print(&mut out)?;
    }
    writeln!(
        out,
        "\n| ackdrop's | measured | goal | reached |\n| --- | ---: | ---: | --- |"
    )?;
    let mut row = |what: &str, figure: f64, sign: char, goal: f64| {
        let is_reached = if sign == '≥' { figure >= goal } else { figure <= goal };
        let verdict = if is_reached { "yes" } else { "**no**" };
        writeln!(out, "| {what} | {figure:.2} | {sign} {goal} | {verdict} |")
    };
    let goals = RATE_GOALS.map(|(work, other, goal)| (&results, work, other, goal));
    let baseline_goals = [CHARGE, WEBHOOK, RELAY, MAIL].map(|work| (&beside_baseline, work.0, BASELINE, 1.0));
    for (results, work, other, goal) in goals.into_iter().chain(baseline_goals) {
        if results.has(work, other) {
            let ratio = results.ratio(work, [suite.name, other], |f| f.per_second);
            row(&format!("rate beside {other}: {work}"), ratio, '≥', goal)?;
        }
    }
    if results.has(RELAY.0, "Toxiproxy") {
        let [own, other, direct] =
            [suite.name, "Toxiproxy", BARE].map(|server| results.median(RELAY.0, server, |f| f.median_micros));
        row(
            "added median time beside Toxiproxy",
            (own - direct) / (other - direct),
            '≤',
            1.0,
        )?;
    }
    for (work, goal) in CPU_GOALS {
        row(
            &format!("CPU beside {BARE}: {work}"),
            results.ratio(work, [suite.name, BARE], |f| f.cpu_micros),
            '≤',
            goal,
        )?;
    }
    let [start, memory, _] = idle[0];
    row("start in ms", start, '≤', 5.0)?;
    row("idle memory in MiB", memory, '≤', 8.0)?;
    writeln!(out)?;
    for ((name, _), [start, memory, data]) in commands.iter().zip(idle) {
        writeln!(
            out,
            "- {name} starts in {start:.1} ms. Idle it takes {memory:.1} MiB: {data:.1} of data, the rest is code."
        )?;
    }
    for (peer, _) in &peers {
        writeln!(out, "- {} is version {}.", peer.name, said(peer.version))?;
    }
    Ok(())
}

/// Returns the works of a build of ackdrop, which has its relay and its mail server at these addresses.
fn cases_of(server: &Server, [relay, mail]: [SocketAddr; 2]) -> [Case<'_>; 4] {
    let works = [
        (CHARGE, server.address),
        (WEBHOOK, server.address),
        (RELAY, relay),
        (MAIL, mail),
    ];
    works.map(|(work, to)| Case { work, server, to })
}

impl Peer {
    /// Starts the server, if it is installed. `upstream` is where a proxy leads.
    fn start(&self, upstream: SocketAddr) -> Option<Server> {
        Server::on_port(self.name, |port| {
            let config = std::env::temp_dir().join(format!("ackdrop-bench-{port}.json"));
            let proxy = serde_json::json!([{"name": "api", "listen": format!("127.0.0.1:{port}"), "upstream": upstream, "enabled": true}]);
            if self.command.contains("CONFIG") {
                // Without its file it does not start, and is left out.
                let _ = std::fs::write(&config, proxy.to_string());
            }
            let text = self.command.replace("PORT", &port.to_string());
            let text = text.replace("CONFIG", &config.to_string_lossy());
            let mut command = Command::new("sh");
            command.args(["-c", &format!("exec {text}")]);
            command
        })
    }
}

/// Returns ackdrop's answer to a charge, which the bare server sends too.
async fn body_of_a_charge() -> Result<String, Box<dyn Error>> {
    let mut command = server::ackdrop();
    command.args(["--http=127.0.0.1:0", "--https=off", "--smtp=off", "--smtps=off"]);
    let suite = Server::that_prints_its_address("ackdrop", &mut command)?;
    Ok(load::call(suite.address, &load::charge(0)).await?)
}

/// Returns what a shell command prints.
fn said(command: &str) -> String {
    let output = Command::new("sh").args(["-c", command]).output();
    output.map_or_else(
        |error| error.to_string(),
        |output| String::from_utf8_lossy(&output.stdout).trim().to_owned(),
    )
}

/// Describes the machine.
fn machine() -> String {
    let processor = said("sed -n 's/^model name[^:]*: //p' /proc/cpuinfo | head -n 1");
    let cores = std::thread::available_parallelism().map_or(0, usize::from);
    format!(
        "{cores} cores of {processor}, shared with the clients; Linux {}",
        said("uname -r")
    )
}

/// Returns for each command how long a start takes, in ms, the idle memory after it and the data in that, in MiB. They start in turns.
#[expect(clippy::disallowed_methods, reason = "idle memory is that after a while")]
fn start_and_memory(commands: &[Start<'_>]) -> Result<Vec<[f64; 3]>, Box<dyn Error>> {
    let mut starts = vec![Vec::new(); commands.len()];
    for _ in 0..TURNS {
        for ((name, command), starts) in commands.iter().zip(&mut starts) {
            let begun = Instant::now();
            let server = Server::that_prints_its_address(name, &mut command())?;
            let start = begun.elapsed().as_secs_f64() * 1e3;
            std::thread::sleep(Duration::from_millis(50));
            starts.push([start, server.memory("VmRSS")?, server.memory("RssAnon")?]);
        }
    }
    let medians = |starts: Vec<[f64; 3]>| [0, 1, 2].map(|figure| median(starts.iter().map(|start| start[figure])));
    Ok(starts.into_iter().map(medians).collect())
}
