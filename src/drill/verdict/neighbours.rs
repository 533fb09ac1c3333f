//! The calls of other clients that use the server at the same time.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use super::signature::masked;
use crate::drill::observed::{Request, Run};

type Shape = (String, String, String, Vec<(String, String)>);

/// What tells other clients' calls from those of the workflow that do not show their run.
#[derive(Clone, Debug, Default)]
pub(crate) struct Neighbours {
    /// The scopes of the workflow's calls. Empty if nothing can be told apart.
    scopes: BTreeSet<String>,
    /// The shapes of the workflow's calls, each with a field in which it has the number of the run.
    numbered: BTreeSet<(Shape, Option<String>)>,
    /// The shapes of what others have sent.
    noise: BTreeSet<Shape>,
    /// The number of one of the drill's runs.
    run: String,
    /// The shapes that came between runs, each with the first such request.
    suspects: BTreeMap<Shape, u64>,
}

impl Neighbours {
    /// Removes the calls of others from two runs without faults, and learns what they look like.
    ///
    /// Those are in a scope where no call shows its run, or did not come equally often in both runs. A difference of one may be the
    /// workflow's own, unless the call says the same about another number.
    pub(crate) fn remove_from(runs: [&mut Run; 2]) -> Self {
        let mut found = Self {
            run: runs[0].id.clone(),
            ..Self::default()
        };
        let marked = runs.each_ref().map(|run| run.marked());
        for (run, marked) in runs.iter().zip(&marked) {
            let own = run.requests.iter().filter(|request| marked.contains(&request.id));
            for request in own.filter(|request| request.wrote()) {
                found.scopes.insert(request.scope.clone());
                let field = request.summary.fields.iter().find(|(_, value)| value.contains(&run.id));
                if field.is_some() || request.line.contains(&run.id) {
                    found
                        .numbered
                        .insert((shape(request), field.map(|(name, _)| name.clone())));
                }
            }
        }
        if found.scopes.is_empty() {
            return found;
        }
        let unmarked = [0, 1].map(|at| {
            let requests = runs[at]
                .requests
                .iter()
                .filter(|request| !marked[at].contains(&request.id));
            requests
                .map(|request| (shape(request), found.names_other(request)))
                .collect::<Vec<_>>()
        });
        let count = |at: usize, shape: &Shape| {
            unmarked[at]
                .iter()
                .filter(|(own, _)| own.0 == shape.0 && own.1 == shape.1)
                .count()
        };
        let is_uneven = |(shape, names_other): &&(Shape, bool)| {
            count(0, shape).abs_diff(count(1, shape)) > usize::from(!names_other)
        };
        found.noise = unmarked
            .iter()
            .flatten()
            .filter(is_uneven)
            .map(|(shape, _)| shape.clone())
            .collect();
        runs.into_iter().for_each(|run| found.remove(run));
        found
    }

    pub(crate) fn are_known(&self) -> bool {
        !self.noise.is_empty()
    }

    /// Removes the calls of others from a run.
    pub(crate) fn remove(&self, run: &mut Run) {
        let marked = run.marked();
        run.requests
            .retain(|request| marked.contains(&request.id) || !self.sent(request));
    }

    /// Counts the writes that a steady neighbour may have sent equally often in both runs: those that show no run, and either repeat or
    /// name another number.
    pub(crate) fn maybe_steady(&self, run: &Run) -> BTreeMap<Shape, usize> {
        let marked = run.marked();
        let is_open =
            |request: &&Arc<Request>| !self.scopes.is_empty() && request.wrote() && !marked.contains(&request.id);
        let open = || run.requests.iter().filter(is_open);
        let mut counts = BTreeMap::new();
        open().for_each(|request| *counts.entry(shape(request)).or_default() += 1);
        let named: BTreeSet<_> = open()
            .filter(|request| self.names_other(request))
            .map(|request| shape(request))
            .collect();
        counts.retain(|shape, count| *count > 1 || named.contains(shape));
        counts
    }

    /// Learns which of those go on without any event, at half their rate or more. The workflow's own late calls do not fill two pauses.
    pub(crate) fn learn_steady(&mut self, run: &Run, pauses: &[Vec<Arc<Request>>; 2]) {
        let goes_on = |(own, count): &(Shape, usize)| {
            let in_pause = |pause: &Vec<Arc<Request>>| pause.iter().filter(|request| shape(request) == *own).count();
            pauses.iter().all(|pause| 2 * in_pause(pause) >= *count)
        };
        let steady = self.maybe_steady(run).into_iter().filter(goes_on);
        self.noise.extend(steady.map(|(shape, _)| shape));
    }

    /// Returns whether somebody else sent a request that shows no run.
    pub(crate) fn sent(&self, request: &Request) -> bool {
        !self.scopes.is_empty()
            && (!self.scopes.contains(&request.scope)
                || self.is_other_drill(request)
                || self.noise.contains(&shape(request)))
    }

    /// Returns whether a request has a number that the server handed out at about the same time, to another drill.
    fn is_other_drill(&self, request: &Request) -> bool {
        /// About three hours of run numbers.
        const NEAR: u64 = 100_000;
        let numbers = request
            .texts()
            .flat_map(|text| text.split(|c: char| !c.is_ascii_digit()));
        let mut numbers = numbers.filter_map(|number| number.parse::<u64>().ok());
        let own = self.run.parse::<u64>().ok().filter(|own| *own > NEAR);
        own.is_some_and(|own| numbers.any(|number| number.abs_diff(own) < NEAR))
    }

    /// Learns from a request that came while no run was under way. Returns whether it shows a new neighbour.
    ///
    /// Once is not enough: it may be the workflow's late retry under a fresh number.
    pub(crate) fn learn(&mut self, request: &Request) -> bool {
        let is_new = self.names_other(request) && !self.sent(request);
        let first = is_new.then(|| *self.suspects.entry(shape(request)).or_insert(request.id));
        first.is_some_and(|first| first != request.id) && self.noise.insert(shape(request))
    }

    /// Returns whether a request says what the workflow says, about another number. An empty field or a zero is none.
    pub(crate) fn names_other(&self, request: &Request) -> bool {
        let shape = shape(request);
        self.numbered.iter().any(|(own, field)| {
            let value = field
                .as_ref()
                .map_or(Some(&request.line), |name| request.summary.fields.get(name));
            *own == shape && value.is_some_and(|value| value.contains(|c| ('1'..='9').contains(&c)))
        })
    }
}

fn shape(request: &Request) -> Shape {
    let fields = request.summary.fields.iter();
    let fields = fields.map(|(name, value)| (masked(name), masked(value))).collect();
    let place = format!("{} {}", request.scope, request.provider);
    (
        place,
        request.operation.clone(),
        masked(&request.summary.endpoint),
        fields,
    )
}
