//! Makes the working copy of a workflow reach its writes without the owner's accounts. Nothing here calls n8n.
//!
//! `before_run` changes what the file itself shows to be missing, and `bundle` collects the copies for one trigger. After each
//! setup run, `setup` seeds or changes one thing: `obstacles` and `dead_ends` choose it, and `replacing` does it. `items`, `values` and
//! `seeds` make the samples. `next_tick` finds a mark that does not take hold. `deployed` writes the JSON that n8n gets.
//! `inputs` lets the proof of a repair change the event and the rows.

mod before_run;
mod bundle;
mod credentials;
mod dead_ends;
mod deployed;
pub(crate) mod fuzz;
mod inputs;
mod items;
mod next_tick;
mod obstacles;
mod parameters;
mod payments;
mod replacing;
mod seeds;
mod server_credentials;
mod setup;
mod values;
mod working_copy;

pub(crate) use self::bundle::{Bundle, StartedTrigger};
pub(crate) use self::credentials::made_up_credential;
pub(crate) use self::deployed::{
    ControlUrls, Links, RETRY_PAUSE, SHORT_TIMEOUT, Variant, deployed, fault_path, has_timeout, primer, primer_path,
    trigger_path,
};
pub(crate) use self::items::read_paths;
pub(crate) use self::seeds::{NodeRows, Table, objects, tables};
pub(crate) use self::server_credentials::for_added_nodes;
pub(crate) use self::setup::{SetupEnd, SetupRun};
#[cfg(test)]
pub(crate) use self::values::usual_item;
pub(crate) use self::values::{SAMPLE_HOST, fresh_text, is_id_word, with_fresh_ids, with_long_ids, with_run};
pub(crate) use self::working_copy::WorkingCopy;
