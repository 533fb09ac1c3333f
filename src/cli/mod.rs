//! The command line, and the commands for a running suite.
//!
//! Every command writes to a [`Console`] and returns a [`CommandOutcome`] or a [`CommandError`], from which `main` makes the exit code.

mod assert;
mod ca;
mod console;
mod deliver;
pub mod demo;
mod drill;
mod env;
mod events;
mod faults;
mod flags;
mod holds;
mod json_body;
mod objects;
mod output;
mod ready;
mod record;
mod relays;
mod reset;
pub mod serve;
mod stats;
mod stripe;
mod table;
mod target;
#[cfg(test)]
mod testing;

use std::ffi::OsString;

use clap::{Parser, Subcommand};

pub use self::console::{CommandError, CommandOutcome, Console};
pub(crate) use self::drill::config::with_config;
pub use self::flags::Flags;
pub use self::output::Output;

/// Mocks the services that your program calls, counts every side effect, and loses responses where you tell it to.
///
/// ackdrop mocks Stripe, an SMTP server, webhook targets, Google, Slack, OpenAI and more. Point your program at it, and let it lose a
/// response after the work is done. Then ask how often the side effect really happened: zero times, once, or twice.
///
/// Without a command it starts the server, with the web UI at <http://localhost:8080>. The options below are those of `serve`.
#[derive(Debug, Parser)]
#[command(name = "ackdrop", version, args_conflicts_with_subcommands = true, after_help = EXAMPLES)]
pub struct Cli {
    #[command(subcommand)]
    command: Option<GivenCommand>,
    #[command(flatten)]
    flags: Flags,
}

const EXAMPLES: &str = "\
Values:
  ADDR  IP:PORT, localhost:PORT (127.0.0.1 and ::1), :PORT (all interfaces), or off
  SIZE  bytes as 1024, or with a unit: 10MB, 256MiB
  TIME  250ms, 2s, 5m, 1h
  Every option is also a variable, ACKDROP_… (several values: one a line), and a key of the --config file;
  a flag wins over a variable, a variable over the file.

Examples:
  ackdrop drill --demo                                       find what a small shop does twice
  ackdrop                                                    start the server on its default ports
  ackdrop faults add 'drop-after-commit; how=reset; on=1'    lose the next response to a write
  ackdrop stats                                              how often did it really happen?
  ackdrop assert 'stripe.charge == 1' --watch 3s             wait for it, and watch for late effects
  ackdrop reset                                              begin again at zero

Exit codes: 0 success; 1 the server rejected the call, or a check failed; 2 wrong usage, or the server cannot be reached.";

/// A command as it is typed. Programs match on [`Command`], so that gets no further variant.
#[derive(Debug, Subcommand)]
enum GivenCommand {
    #[command(flatten)]
    Public(Command),
    /// Repair an n8n workflow file so that nothing happens twice, and prove the repair
    #[command(display_order = 2)]
    Fix(Box<drill::Fix>),
    /// Trigger Stripe's events for your own customer
    Stripe(Box<stripe::Stripe>),
}

/// A command.
#[derive(Debug, Subcommand)]
pub enum Command {
    /// Start the server (the default command)
    ///
    /// Runs until SIGINT or SIGTERM.
    #[command(after_help = EXAMPLES)]
    Serve(Flags),
    /// Show what blind retries do: a naive and a careful worker meet the same faults
    Demo {
        /// Print JSON for machines
        #[arg(long)]
        json: bool,
    },
    /// A command for a running suite.
    #[command(flatten)]
    Ask(SuiteCommand),
}

/// A command for a running suite.
#[derive(Debug, Subcommand)]
pub enum SuiteCommand {
    /// Find out where your workflow does something twice: it runs again and again, with other failures each time
    Drill(Box<drill::Drill>),
    /// Print the variables that point a program at ackdrop, or run one with them
    Env(env::Env),
    /// Let a program call a real service once, and write a provider file from what came back
    Record(record::Record),
    /// Show the counts: what was received, accepted, and done twice
    Stats(stats::Stats),
    /// Wait until counts are as expected: exit code 0 or 1
    Assert(assert::Assert),
    /// Show every attempt, one per line
    Events(events::Events),
    /// Add, list and clear fault rules
    Faults(faults::Faults),
    /// List and release the attempts that a fault holds
    Holds(holds::Holds),
    /// Send an event to your application, also several copies at once: exit code 0 or 1
    Deliver(Box<deliver::Deliver>),
    /// Create objects with ids of your choice; list the kinds there are
    Objects(objects::Objects),
    /// List, start and stop relays to real providers
    Relays(relays::Relays),
    /// Clear state, counts and the rules added at run time, for all scopes or one
    Reset(reset::Reset),
    /// Check whether the server accepts requests: exit code 0 or 1
    Ready(ready::Ready),
    /// Print the certificate that clients must trust, as PEM
    Ca(ca::Ca),
}

impl Cli {
    /// Returns the given command, or `serve` if there is none. `fix` is a drill that goes on to repair, and `stripe`
    /// creates objects.
    #[must_use]
    pub fn into_command(self) -> Command {
        match self.command {
            Some(GivenCommand::Public(command)) => command,
            Some(GivenCommand::Fix(fix)) => Command::Ask(SuiteCommand::Drill(Box::new(fix.into_drill()))),
            Some(GivenCommand::Stripe(stripe)) => {
                Command::Ask(SuiteCommand::Objects(objects::Objects::of_stripe(stripe)))
            }
            None => Command::Serve(self.flags),
        }
    }

    /// Parses the program's arguments, with those that a drill's config file adds.
    pub(crate) fn parse_arguments(arguments: &drill::config::Arguments) -> Result<Self, clap::Error> {
        let mut cli = Self::try_parse_from(&arguments.words)?;
        if let Some(GivenCommand::Public(Command::Ask(SuiteCommand::Drill(drill)))) = &mut cli.command {
            drill.note_config(arguments.from_file.clone());
        }
        Ok(cli)
    }

    /// Writes the reports that a drill with rejected arguments asks for, so that no earlier ones stay in place.
    #[doc(hidden)]
    pub fn report_rejected(arguments: &[OsString], error: &str, console: &mut Console<'_>) {
        if arguments.get(1).is_some_and(|command| command == "drill") {
            drill::Drill::conclude_rejected(&arguments[2..], error, console);
        }
    }
}

impl SuiteCommand {
    /// Calls the suite and prints its answer.
    ///
    /// # Errors
    ///
    /// Fails when the suite cannot be reached, refuses the call, or sends an answer that cannot be read.
    pub async fn run(self, console: &mut Console<'_>) -> Result<CommandOutcome, CommandError> {
        match self {
            Self::Drill(command) => command.run(console).await,
            Self::Env(command) => command.run(console).await,
            Self::Record(command) => command.run(console).await,
            Self::Stats(command) => command.run(console).await,
            Self::Assert(command) => command.run(console).await,
            Self::Events(command) => command.run(console).await,
            Self::Faults(command) => command.run(console).await,
            Self::Holds(command) => command.run(console).await,
            Self::Deliver(command) => command.run(console).await,
            Self::Objects(command) => command.run(console).await,
            Self::Relays(command) => command.run(console).await,
            Self::Reset(command) => command.run(console).await,
            Self::Ready(command) => command.run(console).await,
            Self::Ca(command) => command.run(console).await,
        }
    }
}

#[cfg(test)]
mod tests {
    use clap::{CommandFactory, Parser};

    use super::{Cli, Command, SuiteCommand};

    #[test]
    fn the_types_are_sound() {
        Cli::command().debug_assert();
    }

    #[test]
    fn serve_is_the_default_command() {
        for line in [
            &["ackdrop", "--http", "off"][..],
            &["ackdrop", "serve", "--http", "off"],
        ] {
            let Command::Serve(flags) = Cli::parse_from(line).into_command() else {
                panic!("{line:?} is serve");
            };
            assert_eq!(flags.into_values()["http"], ["off"]);
        }
    }

    #[test]
    fn options_of_serve_do_not_slip_in_before_another_command() {
        assert!(Cli::try_parse_from(["ackdrop", "--http", "off", "stats"]).is_err());
        let stats = Cli::parse_from(["ackdrop", "stats", "--json"]).into_command();
        assert!(matches!(stats, Command::Ask(SuiteCommand::Stats(_))));
    }

    #[test]
    fn help_names_every_setting_and_every_command() {
        let help = Cli::command().render_long_help().to_string();
        for setting in crate::config::SETTINGS.iter() {
            assert!(
                help.contains(&format!("--{} ", setting.name.replace('_', "-")))
                    || help.contains(&format!("--{}[", setting.name.replace('_', "-"))),
                "{}",
                setting.name
            );
        }
        for command in [
            "serve", "demo", "drill", "fix", "env", "record", "stats", "assert", "events", "faults", "holds",
            "deliver", "objects", "stripe", "reset", "ready", "ca",
        ] {
            assert!(help.contains(&format!("\n  {command} ")), "{command}");
        }
    }
}
