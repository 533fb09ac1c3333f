//! Which reads of the baseline get a fault.

use super::recovery::is_own_read;
use crate::drill::options::DrillOptions;
use crate::drill::verdict::Baseline;
use crate::drill::verdict::state::request_shape;

/// Returns the reads that can fail in ways of their own: of like ones, the first before any call and the first after one.
pub(super) fn distinct_reads(options: &DrillOptions, baseline: &Baseline) -> Vec<usize> {
    let (mut distinct, mut kinds) = (Vec::new(), Vec::new());
    for (number, read) in baseline.reads.iter().enumerate() {
        let follows_call = baseline.calls.iter().any(|call| call.position < read.position);
        // A node may make several requests for one look-up.
        let kind = match read.origin.nodes.first() {
            Some(node) => Ok(&node.name),
            None => Err((request_shape(&read.request, &baseline.run.id), follows_call)),
        };
        let is_routine = !read.is_marked && baseline.is_poll(&read.request);
        if !is_routine && !kinds.contains(&kind) && is_own_read(options, baseline, &read.request) {
            kinds.push(kind);
            distinct.push(number);
        }
    }
    distinct
}
