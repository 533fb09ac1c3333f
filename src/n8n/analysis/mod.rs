//! What a workflow file says without a run: its triggers and sweepers, where it keeps state, and which nodes may be guards.

mod fork;
mod guards;
mod lineage;
mod marks;
mod stores;
mod sweepers;
mod triggers;
mod vendors;
mod workflow_set;

pub(crate) use self::fork::{ABSENT, is_fork, output_towards, wanted_by_fork, wanted_by_script};
pub(crate) use self::guards::{Guards, has_opaque_condition};
pub(crate) use self::lineage::{comes_from, expression_of, passes, paths_in};
pub(crate) use self::marks::WorkList;
pub(crate) use self::stores::{access, keeps_history, uses_server, uses_static_data, uses_unmocked_store};
pub(crate) use self::triggers::{Case, NoCase};
pub(crate) use self::workflow_set::{Place, WorkflowSet};
