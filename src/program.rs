//! The command line program: parses the arguments, reads the configuration, and runs the command.
//!
//! It is in the library because a future is compiled in the crate that awaits it. In `main.rs`, the commands would need a second copy of
//! all the generic code that they share with the library.

use std::cell::RefCell;
use std::collections::BTreeMap;
use std::io::{IsTerminal, stderr, stdin, stdout};
use std::process::ExitCode;
use std::time::Duration;

use time::OffsetDateTime;
use tracing::level_filters::LevelFilter;
use tracing_subscriber::filter::Targets;
use tracing_subscriber::fmt::{format::Writer, time::FormatTime};
use tracing_subscriber::{Layer, fmt, layer::SubscriberExt, registry, util::SubscriberInitExt};

use crate::cli::{Cli, Command, CommandError, CommandOutcome, Console, Output, demo, serve, with_config};
use crate::config::{self, Config, LogFormat};
use crate::ledger::rfc3339;

/// Runs the command that the process's arguments name, on a runtime of its own.
#[tokio::main]
pub async fn run() -> ExitCode {
    let env = &config::environment();
    let (out, err, input) = (&mut stdout(), &mut stderr(), &mut stdin());
    // See https://no-color.org.
    let color = stdout().is_terminal() && std::env::var_os("NO_COLOR").is_none_or(|value| value.is_empty());
    let mut console = Console {
        out,
        err,
        input,
        env,
        color,
    };
    let given: Vec<_> = std::env::args_os().collect();
    let arguments = match with_config(given.clone(), &|name| std::env::var(name).ok()) {
        Ok(arguments) => arguments,
        Err(why) => {
            Cli::report_rejected(&given, &why, &mut console);
            return CommandOutcome::report(Err(CommandError::Usage(why)), &mut stderr());
        }
    };
    let parsed = Cli::parse_arguments(&arguments);
    if let Some(error) = parsed.as_ref().err().filter(|error| error.use_stderr()) {
        Cli::report_rejected(
            &arguments.words,
            message(error).lines().next().unwrap_or_default(),
            &mut console,
        );
    }
    let command = match parsed {
        Ok(cli) => cli.into_command(),
        // The parser repeats a wrong argument as it is, and `report` escapes it.
        Err(error) if error.use_stderr() && !error.to_string().is_ascii() => {
            return CommandOutcome::report(Err(CommandError::Usage(message(&error))), &mut stderr());
        }
        Err(error) => {
            // Help and version are reported here too. If printing fails, there is no other way to report anything.
            let _ = error.print();
            return ExitCode::from(if error.use_stderr() { 2 } else { 0 });
        }
    };
    let result = match command {
        Command::Serve(flags) => match Config::load(flags.into_values(), env.clone()) {
            Ok(config) => return run_suite(config, env, color).await,
            Err(problems) => Err(CommandError::Usage(format!("the settings are wrong\n{problems}"))),
        },
        Command::Demo { json } => demo::run(json, &mut console).await,
        Command::Ask(question) => question.run(&mut console).await,
    };
    CommandOutcome::report(result, &mut stderr())
}

/// Returns what is wrong with the arguments.
fn message(error: &clap::Error) -> String {
    error.to_string().trim_end().trim_start_matches("error: ").to_owned()
}

/// How long the program waits at its end for a reader of its last output lines.
const FLUSH_TIMEOUT: Duration = Duration::from_secs(1);

/// Runs the suite. Its output never blocks on a slow reader.
async fn run_suite(config: Config, env: &BTreeMap<String, String>, color: bool) -> ExitCode {
    let outputs = Output::new(stdout(), |_| {}).and_then(|out| Ok((out, Output::new(stderr(), report_dropped)?)));
    let (mut out, mut err) = match outputs {
        Ok(outputs) => outputs,
        Err(error) => return CommandOutcome::report(Err(error.into()), &mut stderr()),
    };
    log_to(&err, config.log);
    let mut console = Console {
        out: &mut out,
        err: &mut err.clone(),
        input: &mut stdin(),
        env,
        color,
    };
    // The usual limit of open files is 1024 per process, but a process may raise it.
    if let Err(error) = rlimit::increase_nofile_limit(u64::MAX) {
        tracing::warn!("the limit of open files cannot be raised: {error}");
    }
    let result = serve::run(config, &mut console).await;
    let code = CommandOutcome::report(result, &mut err);
    err.finish(FLUSH_TIMEOUT);
    out.finish(FLUSH_TIMEOUT);
    code
}

/// Logs how many output lines were lost.
fn report_dropped(lines: u64) {
    tracing::warn!("{lines} lines were dropped, because nobody read standard error");
}

/// Sends the log to standard error: all of the suite's own messages from level info, and warnings and errors of its libraries.
fn log_to(err: &Output, format: LogFormat) {
    let err = err.clone();
    let layer = fmt::layer()
        .with_writer(move || err.clone())
        .with_timer(LogTime)
        .with_target(false)
        .with_ansi(stderr().is_terminal());
    let layer = match format {
        LogFormat::Text => layer.boxed(),
        LogFormat::Json => layer.json().boxed(),
        LogFormat::Off => return,
    };
    let filter = Targets::new()
        .with_default(LevelFilter::WARN)
        .with_target("ackdrop", LevelFilter::INFO);
    registry().with(layer.with_filter(filter)).init();
}

/// The time of a log line, in RFC 3339. Every request has a line, so the part up to the second is formatted once.
struct LogTime;

impl LogTime {
    fn write(out: &mut impl std::fmt::Write, time: OffsetDateTime) -> std::fmt::Result {
        thread_local!(static LAST: RefCell<Option<(i64, String)>> = const { RefCell::new(None) });
        LAST.with_borrow_mut(|last| {
            let second = time.unix_timestamp();
            last.take_if(|(formatted, _)| *formatted != second);
            let (_, text) = last.get_or_insert_with(|| (second, rfc3339(Some(time)).unwrap_or_default()));
            let whole_seconds = text.get(.."2026-01-01T00:00:00".len()).unwrap_or_default();
            write!(out, "{whole_seconds}.{:06}Z", time.microsecond())
        })
    }
}

impl FormatTime for LogTime {
    fn format_time(&self, out: &mut Writer<'_>) -> std::fmt::Result {
        Self::write(out, OffsetDateTime::now_utc())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_time_of_a_log_line_follows_the_clock() {
        for expected in [
            "2026-12-31T23:59:59.000042Z",
            "2026-12-31T23:59:59.999999Z",
            "2027-01-01T00:00:00.000000Z",
            "2026-12-31T23:59:58.500000Z",
        ] {
            let time = OffsetDateTime::parse(expected, &time::format_description::well_known::Rfc3339).unwrap();
            let mut written = String::new();
            LogTime::write(&mut written, time).unwrap();
            assert_eq!(written, expected);
        }
    }
}
