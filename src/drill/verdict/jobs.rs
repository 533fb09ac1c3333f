//! The verdict on a run as a whole: each of its jobs must end as the baseline does.

use super::baseline::Baseline;
use super::doubt::Doubt;
use super::{Judgement, judge_job};
use crate::drill::observed::{Request, Run};

/// Compares the end state of a run with the baseline's. It reads the run's history and what was observed, and nothing else.
pub(crate) fn judge(baseline: &Baseline, run: &Run) -> Judgement {
    if run.more_ids.is_empty() {
        return judge_job(baseline, run);
    }
    let tested: Vec<_> = (0..run.history.jobs()).filter(|job| run.history.tests(*job)).collect();
    if tested == [0] {
        return judge_job(baseline, &first_job(run));
    }
    let marks: Vec<_> = run.ids().map(|id| run.marked_by(&[id])).collect();
    let judgements = tested.into_iter().map(|job| {
        let part = part(run, job, |request| {
            jobs_of(run, &marks, request).iter().all(|own| *own == job)
        });
        let mut judgement = judge_job(baseline, &part);
        // What shows no job is in every part, so it cannot be called a duplicate.
        judgement.duplicates.retain(|one| {
            let mut requests = [&one.first.request, &one.repeat.request].into_iter();
            requests.all(|request| jobs_of(run, &marks, request) == [job])
        });
        judgement
    });
    let mut all = judgements.reduce(merged).unwrap_or_default();
    if (run.requests.iter()).any(|request| request.wrote() && jobs_of(run, &marks, request).len() > 1) {
        all.doubt = Some(Doubt::Disturbed("One call is about both events.".to_owned()));
    }
    all
}

/// Returns a run without the time in which other jobs were handled. Its calls need not show their job.
pub(super) fn first_job(run: &Run) -> Run {
    part(run, 0, |request| run.job_started_before(request) == 0)
}

/// Returns one job of a run as a run of its own.
fn part(run: &Run, job: usize, is_own: impl Fn(&Request) -> bool) -> Run {
    let mut part = run.clone();
    (part.id, part.more_ids) = (run.job_id(job).to_owned(), Vec::new());
    part.requests.retain(|request| is_own(request));
    part.faults.retain(|log| log.fault.job == job);
    part.data
        .changes
        .retain(|change| run.tries.get(change.try_index).is_none_or(|one| one.job == job));
    for change in &mut part.data.changes {
        change.try_index = run
            .tries
            .iter()
            .take(change.try_index)
            .filter(|one| one.job == job)
            .count();
    }
    part.tries.retain(|one| one.job == job);
    part.tries.iter_mut().for_each(|one| one.job = 0);
    part
}

/// Returns the jobs that a request shows. A number says more than an id, because one job may use what another has created.
fn jobs_of(run: &Run, marks: &[Vec<u64>], request: &Request) -> Vec<usize> {
    let named: Vec<_> = (0..marks.len())
        .filter(|job| request.mentions(run.job_id(*job)))
        .collect();
    match named.is_empty() {
        true => (0..marks.len())
            .filter(|job| marks[*job].contains(&request.id))
            .collect(),
        false => named,
    }
}

/// Returns the worse of two judgements in each respect.
fn merged(mut first: Judgement, second: Judgement) -> Judgement {
    for (own, other) in first.counts.iter_mut().zip(second.counts) {
        *own = super::worse_count(*own, other);
    }
    for duplicate in second.duplicates {
        if first.duplicates.iter().all(|known| known.call != duplicate.call) {
            first.duplicates.push(duplicate);
        }
    }
    first.possible_duplicates.extend(second.possible_duplicates);
    first.unpaid_repeats.extend(second.unpaid_repeats);
    first.missing.extend(second.missing);
    first.missing.sort_unstable();
    first.missing.dedup();
    first.extras.extend(second.extras);
    Judgement {
        doubt: first.doubt.or(second.doubt),
        loss: first.loss.or(second.loss),
        is_reported: first.is_reported || second.is_reported,
        ..first
    }
}
