//! Whether a schedule's next tick does work again that the first tick should have marked as done.

use serde_json::Value;

use super::bundle::Bundle;
use super::setup::SetupRun;
use crate::n8n::analysis::WorkList;
use crate::n8n::model::{Execution, is_added_by_fix};

/// A node of a bundle, with the position of its working copy.
type Site<'b> = (usize, &'b str);

impl Bundle {
    /// Notes a mark that has not kept the next tick from its work. If a tick may take fewer rows than were seeded, leaves only one,
    /// because a repeat could else pass for the next row's work. Returns whether it did, so that another run must follow.
    pub(super) fn check_next_tick(&mut self, run: &SetupRun) -> bool {
        let Some(next_tick) = &run.next_tick else { return false };
        let guards = self.guards(0);
        let readers = || guards.graph.names().filter(|node| next_tick.ran(node));
        // Each node that read work in the next tick, with a node that then wrote to its store.
        let rewritten = readers().filter_map(|reader| {
            let mut writers = guards.writers(reader);
            Some((
                reader,
                writers.find(|writer| next_tick.ran(writer) && guards.graph.reaches(reader, writer))?,
            ))
        });
        let rewritten: Vec<_> = rewritten.collect();
        let has_rows = self.copies[0].samples.counts().next().is_some();
        let is_guard = |(reader, _): &&(&str, &str)| {
            guards.skips_marked(reader) || (has_rows && guards.is_log(reader) && guards.is_tested(reader))
        };
        let idle = rewritten.iter().find(is_guard).copied();
        let idle = idle.or_else(|| readers().find_map(|reader| Some((reader, self.ignored_mark(run, reader)?))));
        let needs_one_row = idle.is_some() || !rewritten.is_empty();
        self.idle_mark = idle.map(|(reader, mark)| (reader.to_owned(), mark.to_owned()));
        needs_one_row && self.copies[0].samples.keep_first()
    }

    /// Returns the node that should mark a reader's items, if the next tick has repeated another write behind that reader.
    fn ignored_mark<'b>(&'b self, run: &SetupRun, reader: &'b str) -> Option<&'b str> {
        let (guards, samples) = (self.guards(0), &self.copies[0].samples);
        let is_empty = |value: &Value| value.is_null() || value == "";
        let rows = samples.rows_of(reader).flatten();
        let empty = rows.filter(|(column, value)| is_empty(value) && guards.is_filtered_by(reader, column));
        let awaited: Vec<_> = empty.map(|(column, _)| column.clone()).collect();
        let list = WorkList {
            guards,
            reader,
            awaited: &awaited,
        };
        let (marks, others): (Vec<_>, Vec<_>) = self.sites_behind(reader).into_iter().partition(|(copy, node)| {
            let graph = &self.copies[*copy].graph;
            list.is_marked_by(graph, graph.get(node))
        });
        // Where the drill has made up the rows, it can leave one. Other work is the same only if its content is.
        let is_seeded = samples.rows_of(reader).next().is_some();
        let is_repeated = |&(copy, node): &Site<'_>| {
            let is_write = self.copies[copy].is_write(node) && !self.copies[copy].calls.contains_key(node);
            let is_equal = |tick: &Execution| tick.nodes_at(&run.repeated_writes).contains(node);
            is_write
                && run
                    .in_next_tick(copy)
                    .any(|tick| tick.ran(node) && (is_seeded || is_equal(tick)))
        };
        let repeated: Vec<_> = others.into_iter().filter(is_repeated).collect();
        let is_ignored = |&(copy, mark): &Site<'_>| {
            let is_cut_off = |&(other_copy, write): &Site<'_>| {
                let follows = self.copies[copy].graph.reachable_without_errors(write).contains(mark);
                other_copy == copy && follows && !run.executions.iter().any(|one| one.copy == copy && one.ran(mark))
            };
            let has_run_again = run.in_next_tick(copy).any(|tick| tick.ran(mark));
            (has_run_again && !repeated.is_empty()) || (guards.skips_marked(reader) && repeated.iter().any(is_cut_off))
        };
        let ignored = marks.into_iter().filter(is_ignored).map(|(_, mark)| mark);
        ignored.min_by_key(|mark| *mark == reader)
    }

    /// Returns a reader, the owner's nodes behind it, and those of the sub-workflows that they call.
    fn sites_behind<'b>(&'b self, reader: &'b str) -> Vec<Site<'b>> {
        let (mut sites, mut starts) = (Vec::new(), vec![(0, reader)]);
        while let Some((at, start)) = starts.pop() {
            let copy = &self.copies[at];
            for node in copy.graph.reachable_from(start) {
                if sites.contains(&(at, node)) || is_added_by_fix(copy.graph.get(node)) {
                    continue;
                }
                sites.push((at, node));
                if let Some(&callee) = copy.calls.get(node) {
                    starts.extend(
                        self.copies[callee]
                            .triggers_for_callers()
                            .map(|trigger| (callee, trigger)),
                    );
                }
            }
        }
        sites
    }
}

impl SetupRun {
    /// Iterates over the executions of a working copy in the next tick.
    fn in_next_tick(&self, copy: usize) -> impl Iterator<Item = &Execution> {
        let all = self.next_tick.iter().chain(&self.called_by_next_tick);
        all.filter(move |execution| execution.copy == copy)
    }
}

#[cfg(test)]
mod tests;
