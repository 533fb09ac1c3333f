//! The entry point for fuzzing workflow files.

use super::before_run::call_tools;
use super::items::sample_item;
use super::seeds::{Samples, objects};
use crate::input;
use crate::n8n::model::{WorkflowSource, file};

/// Does all that is done with a file without an n8n, for the fuzzer.
pub(crate) fn fuzz(bytes: &[u8]) {
    let Ok(graph) = file::read(&input::decode(bytes).unwrap_or_default()) else {
        return;
    };
    let mut source = WorkflowSource::new(String::new(), graph);
    drop((
        source.variables(),
        objects(&Samples::default().node_rows(&source.graph)),
        call_tools(&mut source.graph),
    ));
    let firsts = source.graph.firsts();
    for first in &firsts {
        drop((
            source.graph.reachable_from(first),
            sample_item(&source.graph, first, &|_| true),
        ));
        source.graph.pass(first, 1);
    }
    source.graph.start_by_hand(&firsts);
}
