//! The inputs and outputs of a command, and how it ends.

use std::collections::BTreeMap;
use std::fmt;
use std::io::{self, Read, Write};
use std::path::Path;
use std::pin::pin;
use std::process::ExitCode;
use std::time::Duration;

use tokio::time::timeout;

use super::table::TerminalStyle;
use crate::client::ClientError;
use crate::input::{self, InputError};
use crate::terminal::{printable, printable_lines};

/// The time after which a command says what it waits for.
const PATIENCE: Duration = Duration::from_secs(3);

/// The inputs and outputs of a command. Tests pass their own.
pub struct Console<'a> {
    /// Standard output, for the answer.
    pub out: &'a mut dyn Write,
    /// Standard error, for everything but the answer, so that the answer can be redirected to a file.
    pub err: &'a mut dyn Write,
    /// Standard input, which the argument `-` reads.
    pub input: &'a mut dyn Read,
    /// All variables whose names begin with `ACKDROP_`.
    pub env: &'a BTreeMap<String, String>,
    /// Whether to print colors.
    pub color: bool,
}

impl Console<'_> {
    /// Returns the style of text on standard output.
    pub(super) fn style(&self) -> TerminalStyle {
        TerminalStyle { color: self.color }
    }

    /// Reads a file, or standard input if its name is `-`.
    pub(super) fn read(&mut self, name: &str) -> Result<String, CommandError> {
        Ok(input::read(Path::new(name), self.input, input::LARGEST_MIB)?)
    }

    /// Writes one line to standard error. The result matters more than this line, so a failure is ignored.
    pub(super) fn say(&mut self, line: &str) {
        let _ = writeln!(self.err, "{}", printable(line));
    }

    /// Runs `work`, and says on standard error what it waits for, if it takes longer than three seconds.
    pub(super) async fn waiting<T>(&mut self, work: impl Future<Output = T>, what: &str) -> T {
        let mut work = pin!(work);
        if let Ok(done) = timeout(PATIENCE, &mut work).await {
            return done;
        }
        self.say(&format!("waiting {what} …"));
        work.await
    }
}

/// The result of a command that could do its work.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum CommandOutcome {
    /// The work is done, or the answer is yes: exit code 0.
    Success,
    /// The answer is no: exit code 1.
    Failure,
}

/// The reason why a command could not do its work.
#[derive(Debug, thiserror::Error)]
pub enum CommandError {
    /// Wrong arguments, or a file or system call that failed.
    #[error("{0}")]
    Usage(String),
    /// A call to the suite that failed.
    #[error(transparent)]
    Suite(#[from] ClientError),
    /// A failure to print the answer.
    #[error("cannot write the output: {0}")]
    Output(#[from] io::Error),
}

impl From<InputError> for CommandError {
    fn from(error: InputError) -> Self {
        Self::Usage(error.to_string())
    }
}

impl CommandError {
    fn exit_code(&self) -> u8 {
        match self {
            // The reader closed the pipe, as `head` does after ten lines.
            Self::Output(error) if error.kind() == io::ErrorKind::BrokenPipe => 0,
            Self::Suite(ClientError::Refused(_)) => 1,
            _ => 2,
        }
    }
}

impl CommandOutcome {
    /// Writes the error, if there is one, to `err`, and returns the exit code.
    pub fn report(ended: Result<Self, CommandError>, err: &mut dyn Write) -> ExitCode {
        ExitCode::from(match ended {
            Ok(Self::Success) => 0,
            Ok(Self::Failure) => 1,
            Err(failure) => {
                let code = failure.exit_code();
                if code != 0 {
                    // If standard error is closed, the exit code still reports the failure.
                    let _ = writeln!(err, "ackdrop: {}", printable_lines(&failure.to_string()));
                }
                code
            }
        })
    }
}

impl fmt::Debug for Console<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Console").finish_non_exhaustive()
    }
}

#[cfg(test)]
mod tests {
    use std::io;
    use std::process::ExitCode;

    use super::{ClientError, CommandError, CommandOutcome, Console, PATIENCE};

    fn report(ended: Result<CommandOutcome, CommandError>) -> (String, String) {
        let mut err = Vec::new();
        let code = CommandOutcome::report(ended, &mut err);
        (format!("{code:?}"), String::from_utf8(err).unwrap())
    }

    #[test]
    fn exit_codes_mean_something() {
        let code = |code: u8| format!("{:?}", ExitCode::from(code));
        assert_eq!(report(Ok(CommandOutcome::Success)), (code(0), String::new()));
        assert_eq!(report(Ok(CommandOutcome::Failure)), (code(1), String::new()));
        let refused = CommandError::from(ClientError::Refused("no".to_owned()));
        assert_eq!(report(Err(refused)), (code(1), "ackdrop: no\n".to_owned()));
        assert_eq!(report(Err(CommandError::Usage("what?".to_owned()))).0, code(2));
        let url = "http://127.0.0.1:1".to_owned();
        let (status, message) = report(Err(CommandError::from(ClientError::Unreachable {
            url,
            reason: "refused".to_owned(),
        })));
        assert_eq!(status, code(2));
        assert_eq!(message.lines().count(), 1);
        assert!(message.contains("http://127.0.0.1:1") && message.contains("--url"));
    }

    #[test]
    fn a_reader_that_had_enough_is_no_failure() {
        let closed = io::Error::from(io::ErrorKind::BrokenPipe);
        assert_eq!(
            report(Err(closed.into())),
            (format!("{:?}", ExitCode::SUCCESS), String::new())
        );
    }

    #[tokio::test]
    async fn who_waits_long_is_told_for_what() {
        let (mut err, env) = (Vec::new(), std::collections::BTreeMap::new());
        let mut console = Console {
            out: &mut io::sink(),
            err: &mut err,
            input: &mut io::empty(),
            env: &env,
            color: false,
        };
        console.waiting(async {}, "for nothing").await;
        console
            .waiting(tokio::time::sleep(PATIENCE * 11 / 10), "for the counts")
            .await;
        assert_eq!(String::from_utf8(err).unwrap(), "waiting for the counts …\n");
    }
}
