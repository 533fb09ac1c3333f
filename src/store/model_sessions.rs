//! What running drills have told the scripted model: their settings, their runs, and which calls they gave a fault.
//!
//! A session belongs to no world, so it outlasts a reset. It ends when its guard is dropped.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, Mutex, MutexGuard, OnceLock, PoisonError};

use super::Scope;
use crate::client::{ModelSettings, ToolArguments};
use crate::ledger::Hash;

/// The most runs of a session, and faults of a run, that are kept. The oldest are forgotten.
const MAX_KEPT: usize = 10_000;
/// The most tools, and results of a tool, that a session learns.
const MAX_LEARNED: usize = 1_000;

/// The open sessions. Clones share them. No other lock is taken while theirs is held.
#[derive(Clone, Debug, Default)]
pub(crate) struct ModelSessions {
    by_id: Arc<Mutex<BTreeMap<String, Session>>>,
    /// The arguments that the model makes up unless a run says otherwise.
    default_arguments: Arc<OnceLock<ToolArguments>>,
}

#[derive(Debug)]
struct Session {
    /// None for all scopes.
    scope: Option<Scope>,
    settings: Arc<ModelSettings>,
    /// The oldest first.
    runs: Vec<Run>,
    /// The hashes of what each tool returned in the baseline, by the arguments that it got.
    baseline_results: BTreeMap<(String, ToolArguments), BTreeSet<Hash>>,
    has_injected_fault: bool,
    /// Whether a prompt with tools has shown one of its runs. Prompts that show none are then another client's.
    has_marked_prompts: bool,
}

#[derive(Debug)]
struct Run {
    number: String,
    is_baseline: bool,
    arguments: ToolArguments,
    faults: Vec<u64>,
}

/// Ends a session when it is dropped.
#[derive(Debug)]
pub(crate) struct SessionGuard {
    sessions: ModelSessions,
    id: String,
}

/// The run of a drill to which a prompt belongs.
#[derive(Clone, Debug)]
pub(crate) struct DrillRun {
    session: String,
    pub(crate) number: String,
    pub(crate) settings: Arc<ModelSettings>,
    pub(crate) arguments: ToolArguments,
    /// The attempts that got a fault.
    pub(crate) faults: Vec<u64>,
    /// Whether the prompt has the run's number in it.
    pub(crate) is_shown: bool,
}

/// How a tool's result compares with the baseline.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum ResultComparison {
    Same,
    Different,
    /// The baseline has no result of this tool.
    UnknownTool,
}

impl ModelSessions {
    /// Applies the server's setting. Only the first call counts.
    pub(crate) fn set_default_arguments(&self, arguments: ToolArguments) {
        self.default_arguments.get_or_init(|| arguments);
    }

    pub(crate) fn default_arguments(&self) -> ToolArguments {
        self.default_arguments.get().copied().unwrap_or_default()
    }

    /// Opens a session. Returns `None` if the id is taken.
    pub(crate) fn open(&self, id: &str, scope: Option<Scope>, settings: ModelSettings) -> Option<SessionGuard> {
        let mut sessions = self.lock();
        if sessions.contains_key(id) {
            return None;
        }
        let session = Session {
            scope,
            settings: Arc::new(settings),
            runs: Vec::new(),
            baseline_results: BTreeMap::new(),
            has_injected_fault: false,
            has_marked_prompts: false,
        };
        sessions.insert(id.to_owned(), session);
        Some(SessionGuard {
            sessions: self.clone(),
            id: id.to_owned(),
        })
    }

    /// Lists the ids of the sessions that apply to a scope, or of all.
    pub(crate) fn ids(&self, scope: Option<&Scope>) -> Vec<String> {
        let sessions = self.lock();
        let applying = sessions
            .iter()
            .filter(|(_, session)| scope.is_none_or(|scope| session.covers(scope)));
        applying.map(|(id, _)| id.clone()).collect()
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.lock().is_empty()
    }

    /// Adds a run to a session, or a fault to its run. A run stays with the session that added it first.
    ///
    /// Returns false if there is no such session.
    pub(crate) fn update_run(
        &self,
        id: &str,
        number: &str,
        is_baseline: bool,
        fault: Option<u64>,
        arguments: Option<ToolArguments>,
    ) -> bool {
        let mut sessions = self.lock();
        let mut all_runs = sessions.values().flat_map(|session| &session.runs);
        let is_new = all_runs.all(|run| run.number != number);
        let Some(session) = sessions.get_mut(id) else {
            return false;
        };
        if is_new {
            let run = Run {
                number: number.to_owned(),
                is_baseline,
                arguments: arguments.unwrap_or(self.default_arguments()),
                faults: Vec::new(),
            };
            push_bounded(&mut session.runs, run);
        }
        if let Some((run, fault)) = session.runs.iter_mut().rfind(|run| run.number == number).zip(fault) {
            push_bounded(&mut run.faults, fault);
            session.has_injected_fault = true;
        }
        true
    }

    /// Returns the run of a prompt: the last one that it names, or else the newest of a session that may have sent it.
    pub(crate) fn find_run(&self, scope: &Scope, prompt: &str, has_tools: bool) -> Option<DrillRun> {
        let mut sessions = self.lock();
        let numbers = prompt.rsplit(|c: char| !c.is_ascii_digit());
        for digits in numbers.filter(|digits| !digits.is_empty()) {
            for (id, session) in sessions.iter_mut() {
                if let Some(run) = session.runs.iter().rfind(|run| digits.contains(&run.number)) {
                    let found = session.describe(id, run, true);
                    session.has_marked_prompts |= has_tools;
                    return Some(found);
                }
            }
        }
        let possible = sessions.iter().filter(|(_, session)| {
            session.covers(scope) && (session.settings.exclusive || !session.has_marked_prompts)
        });
        let newest = possible.filter_map(|(id, session)| Some(session.describe(id, session.runs.last()?, false)));
        newest.max_by_key(|run| (run.settings.exclusive, run.number.len(), run.number.clone()))
    }

    /// Compares the hash of a tool's result with the baseline. While the baseline runs, the result becomes a part of it.
    pub(crate) fn compare_result(&self, run: &DrillRun, tool: &str, result: Hash) -> ResultComparison {
        let mut sessions = self.lock();
        let Some(session) = sessions.get_mut(&run.session) else {
            return ResultComparison::UnknownTool;
        };
        let (mut runs, call) = (session.runs.iter(), (tool.to_owned(), run.arguments));
        let is_baseline = !session.has_injected_fault && runs.any(|own| own.is_baseline && own.number == run.number);
        if is_baseline && session.baseline_results.len() < MAX_LEARNED {
            let known = session.baseline_results.entry(call.clone()).or_default();
            if known.len() < MAX_LEARNED {
                known.insert(result);
            }
        }
        match session.baseline_results.get(&call) {
            Some(known) if known.contains(&result) => ResultComparison::Same,
            Some(_) => ResultComparison::Different,
            None => ResultComparison::UnknownTool,
        }
    }

    fn lock(&self) -> MutexGuard<'_, BTreeMap<String, Session>> {
        self.by_id.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl Session {
    fn covers(&self, scope: &Scope) -> bool {
        self.scope.as_ref().is_none_or(|own| own == scope)
    }

    fn describe(&self, id: &str, run: &Run, is_shown: bool) -> DrillRun {
        DrillRun {
            session: id.to_owned(),
            number: run.number.clone(),
            settings: Arc::clone(&self.settings),
            arguments: run.arguments,
            faults: run.faults.clone(),
            is_shown,
        }
    }
}

impl DrillRun {
    /// Returns whether the prompt cannot be another client's.
    pub(crate) fn is_certain(&self) -> bool {
        self.is_shown || self.settings.exclusive
    }
}

impl Drop for SessionGuard {
    fn drop(&mut self) {
        self.sessions.lock().remove(&self.id);
    }
}

fn push_bounded<T>(list: &mut Vec<T>, item: T) {
    if list.len() >= MAX_KEPT {
        list.remove(0);
    }
    list.push(item);
}

#[cfg(test)]
mod tests {
    use super::{ModelSessions, ModelSettings, Scope};

    #[test]
    fn a_prompt_belongs_to_the_run_that_it_names_last_and_else_to_no_drill_whose_prompts_name_theirs() {
        let sessions = ModelSessions::default();
        let guard = sessions.open("a", None, ModelSettings::default());
        for number in ["310001", "310002"] {
            assert!(sessions.update_run("a", number, false, None, None));
        }
        let find = |prompt| {
            let run = sessions.find_run(&Scope::default(), prompt, true)?;
            Some((run.is_certain(), run.number))
        };
        assert_eq!(find("Send it."), Some((false, "310002".to_owned())));
        assert_eq!(find("310002 is done. Now #0310001."), Some((true, "310001".to_owned())));
        assert_eq!(find("Send it."), None);
        drop(guard);
        assert_eq!(find("310001"), None);
    }
}
