//! Tries an agent's first run with and without the optional arguments of its tools. All later runs use the better choice.

use super::executor::execute;
use super::rejections::Rejections;
use super::session::{Pace, Session};
use crate::client::ToolArguments;
use crate::drill::error::DrillError;
use crate::drill::observed::Run;
use crate::drill::outcome::{DirectConnections, model};
use crate::drill::scenario::ScenarioName;
use crate::drill::verdict::{ArgumentChoice, Baseline, Effect, Neighbours, Trial, made_up_arguments};

/// What a drill knows about the arguments that its model makes up.
#[derive(Clone, Debug, Default)]
pub(super) struct ArgumentTrials {
    has_begun: bool,
    /// The arguments of the next run, or none for the server's setting.
    pub(super) current: Option<ToolArguments>,
    choice: Option<ArgumentChoice>,
    /// What only the first event led to, if that was not in the chosen trial.
    only_at_first: Vec<Effect>,
}

impl ArgumentTrials {
    /// Adds to a baseline what the trials have shown.
    pub(super) fn complete(&self, baseline: &mut Baseline) {
        baseline.argument_choice.clone_from(&self.choice);
        baseline.only_at_first.extend(self.only_at_first.iter().cloned());
    }
}

/// Runs the workflow without a fault. If that is its first run and a tool has optional arguments, returns the better of two trials.
pub(super) async fn run_without_fault(
    session: &Session<'_>,
    baseline: &Baseline,
    pace: Pace,
) -> Result<Run, DrillError> {
    let options = session.options;
    if std::mem::replace(&mut session.argument_trials().has_begun, true) || options.spec.model_arguments.is_some() {
        return execute(session, baseline, ScenarioName::BASELINE, pace).await;
    }
    let (first, mut usual_rejections) = try_current(session, baseline, pace).await?;
    let can_choose = session.model.is_exclusive || model::prompts_show_run(&first.run);
    if made_up_arguments(&first.run).is_none() || !can_choose {
        return Ok(first.run);
    }
    let has_blocked_call = || options.firewall.iter().any(|firewall| !firewall.blocked().is_empty());
    let is_usual_blocked = has_blocked_call();
    session.argument_trials().current = Some(first.arguments.other());
    let (mut other, other_rejections) = try_current(session, baseline, pace).await?;
    let mut usual = first.clone();
    // The first event may do more than any later one, such as to welcome a customer, so it is no fair rival.
    if first.has_succeeded() && other.has_succeeded() {
        session.argument_trials().current = Some(first.arguments);
        let known = Baseline::new(first.run.clone(), &first.run, &options.spec.assume);
        let rejections;
        (usual, rejections) = try_current(session, &known, pace).await?;
        usual.unseen.clone_from(&first.unseen);
        usual_rejections.add(&rejections);
        if !options.is_private {
            Neighbours::remove_from([&mut first.run.clone(), &mut usual.run]).remove(&mut other.run);
        }
    }
    (usual.arguments, other.arguments) = (first.arguments, first.arguments.other());
    let mut choice = ArgumentChoice::between(&usual, &other, &options.spec.assume);
    let is_usual = choice.arguments == first.arguments;
    let chosen = if is_usual { &usual } else { &other };
    choice.other.unseen.retain(|call| !chosen.unseen.contains(call));
    session.disregard(if is_usual { &other_rejections } else { &usual_rejections });
    if !(is_usual && is_usual_blocked) {
        options.firewall.iter().for_each(|firewall| firewall.forget_blocked());
    }
    let mut trials = session.argument_trials();
    (trials.current, trials.choice) = (Some(choice.arguments), Some(choice));
    if is_usual {
        return Ok(first.run);
    }
    trials.only_at_first = first.only_at_first(&[&usual, &other], &options.spec.assume);
    Ok(other.run)
}

/// Runs the workflow with the current arguments. Also returns what the server rejected meanwhile.
async fn try_current(
    session: &Session<'_>,
    baseline: &Baseline,
    pace: Pace,
) -> Result<(Trial, Rejections), DrillError> {
    let blocked = || DirectConnections::of(session.options, false).blocked;
    let (rejected_before, blocked_before) = (session.rejections().await?, blocked());
    let run = execute(session, baseline, ScenarioName::BASELINE, pace).await?;
    let rejections = session.rejections().await?.since(&rejected_before);
    let blocked = blocked()
        .into_iter()
        .filter(|(call, count)| blocked_before.get(call) != Some(count));
    let unseen = [rejections.hosts(), rejections.failed_handshakes(1)]
        .concat()
        .into_iter();
    let unseen = unseen
        .chain(rejections.path(1))
        .chain(blocked.map(|(call, _)| call.to_string()));
    let trial = Trial {
        arguments: made_up_arguments(&run).unwrap_or_default(),
        unseen: unseen.collect(),
        run,
    };
    Ok((trial, rejections))
}
