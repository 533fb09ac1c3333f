//! A command that does the job once and ends.

use std::collections::BTreeMap;
use std::sync::Arc;

use futures_util::FutureExt as _;

use super::traits::{TargetKind, TargetTraits, has_live_key};
use super::{Job, Started, Syntax, Target, process};
use crate::drill::observed::{EndKind, TriggerEnd, TryReason};
use crate::drill::shell::{SCRIPT_FLAGS, command_without_secrets};
use crate::drill::wording::shortened;
use crate::firewall::Firewall;
use crate::ledger::secrets;
use crate::terminal::printable;

#[derive(Debug)]
pub(crate) struct CommandTarget {
    /// The program and its arguments.
    words: Vec<String>,
    /// The variables that point it at the server.
    env: BTreeMap<String, String>,
    firewall: Option<Arc<Firewall>>,
    traits: TargetTraits,
}

impl CommandTarget {
    pub(crate) fn new(words: Vec<String>, env: BTreeMap<String, String>, firewall: Option<Arc<Firewall>>) -> Self {
        let event: Vec<&str> = words.iter().map(String::as_str).collect();
        let arguments = format!("-- {}", command_without_secrets(&words));
        let mut traits = TargetTraits::new(TargetKind::Command, arguments, &event);
        let script = words
            .strip_prefix(&["sh".to_owned(), "-c".to_owned()])
            .unwrap_or(&words);
        traits.name = format!("`{}`", shortened(&printable(&secrets::clean(&script.join(" "))), 40));
        traits.live_key = inherited_live_key(&env).or(traits.live_key);
        traits.sweeper_flags = vec![("sweep", words.last().cloned().unwrap_or_default())];
        Self {
            words,
            env,
            firewall,
            traits,
        }
    }
}

impl Target for CommandTarget {
    fn traits(&self) -> &TargetTraits {
        &self.traits
    }

    fn start(&self, job: &Job, _: TryReason) -> Started<'_> {
        let flags = [""].into_iter().chain(self.words.iter().map(String::as_str));
        let syntax = |flag| {
            if SCRIPT_FLAGS.contains(&flag) {
                Syntax::Shell
            } else {
                Syntax::Plain
            }
        };
        let words = self
            .words
            .iter()
            .zip(flags)
            .map(|(word, flag)| job.fill(word, syntax(flag)));
        let words = words.collect::<Result<Vec<_>, _>>();
        let (leader, tree) = match words
            .map_err(|why| TriggerEnd::new(EndKind::NotStarted, why))
            .and_then(|words| process::spawn(&words, &self.env, self.firewall.as_ref()))
        {
            Ok(spawned) => spawned,
            Err(end) => return Started::without_processes(std::future::ready(end)),
        };
        // The number alone would not do: another server hands out the same ones.
        let server = self.env.get("ACKDROP_URL").and_then(|url| url.split('/').nth(2));
        let hints = server.map(|server| vec![server.to_owned(), job.id.clone()]);
        Started {
            end: leader.wait().boxed(),
            processes: Some(tree.with_hints(hints.unwrap_or_default())),
        }
    }
}

/// Names a variable of this process that has a live key, and that the command would inherit.
fn inherited_live_key(env: &BTreeMap<String, String>) -> Option<String> {
    std::env::vars_os().find_map(|(name, value)| {
        let name = name.to_string_lossy();
        let is_live = !env.contains_key(&*name) && has_live_key(&value.to_string_lossy());
        is_live.then(|| format!("the variable {name}"))
    })
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;

    use super::{CommandTarget, Target as _, TryReason};
    use crate::drill::observed::{EndKind, TriggerEnd};

    fn command(words: &[&str]) -> CommandTarget {
        let words = words.iter().map(|word| (*word).to_owned()).collect();
        CommandTarget::new(words, BTreeMap::new(), None)
    }

    async fn run(words: &[&str], run_id: &str) -> TriggerEnd {
        let target = command(words);
        let started = target.start(&super::Job::new(run_id), TryReason::First);
        started.end.await
    }

    #[tokio::test]
    async fn a_command_ends_with_its_exit_code_and_gets_the_digits() {
        let end = run(&["sh", "-c", "echo run {run} >&2; exit 3"], "308").await;
        assert_eq!((end.kind, end.text.as_str()), (EndKind::Error, "exit code 3: run 308"));
        assert_eq!(run(&["true"], "1").await.kind, EndKind::Success);
        assert_eq!(run(&["/nowhere/worker"], "1").await.kind, EndKind::NotStarted);
    }

    #[test]
    fn an_event_is_called_what_its_field_is_called() {
        for (word, name) in [
            (r#"{"order": "{run}", "email": "b@example.com"}"#, "order"),
            (r#"{"invoice_id": "{run}"}"#, "invoice"),
            ("--booking={run}", "booking"),
            ("{run}", "event"),
            ("xyz", "event"),
        ] {
            assert_eq!(command(&["worker", word]).traits().event_name, name, "{word}");
        }
    }

    #[test]
    fn a_live_key_is_found_before_anything_runs() {
        assert_eq!(
            command(&["charge", "sk_live_51abc"]).traits().live_key.as_deref(),
            Some("the command")
        );
        assert_eq!(command(&["charge", "sk_test_51abc"]).traits().live_key, None);
    }
}
