//! The parameters that Stripe's SDKs have, from the generated `parameters.txt`.
//!
//! The file consists of blocks: a label, and one parameter a line in the notation of `parameter`. A label is an operation, such as
//! `POST /v1/charges/{id}`, or names the members of a hash. A block is parsed only when a request needs it.

use std::collections::HashMap;
use std::sync::LazyLock;

use super::parameter::Parameter;

static BLOCKS: LazyLock<HashMap<&str, &str>> = LazyLock::new(|| {
    let blocks = include_str!("parameters.txt").split("\n\n");
    blocks.filter_map(|block| block.split_once('\n')).collect()
});

/// The parameters of an operation, or the members of a hash, in all supported API versions together.
#[derive(Clone, Copy, Debug)]
pub(crate) struct KnownParameters(&'static str);

impl KnownParameters {
    /// Returns the block with this label; an empty one if there is none.
    pub(crate) fn labelled(label: &str) -> Self {
        Self(BLOCKS.get(label).copied().unwrap_or_default())
    }

    pub(crate) fn names(self) -> impl Iterator<Item = &'static str> {
        self.0.lines().map(|line| Parameter::read(line.trim_start()).name)
    }

    /// Finds a parameter by its name. `*` stands for any key, as in `metadata`.
    pub(crate) fn get(self, name: &str) -> Option<Parameter> {
        let lines = self.0.lines().map(str::trim_start);
        let likely = lines.filter(|line| line.starts_with(name) || line.starts_with('*'));
        likely
            .map(Parameter::read)
            .find(|found| [name, "*"].contains(&found.name))
    }

    /// Finds a parameter by its full name, such as `items[0][price]`.
    pub(crate) fn find(self, path: &str) -> Option<Parameter> {
        let mut steps = path.split('[').map(|step| step.trim_end_matches(']'));
        let mut found = self.get(steps.next()?)?;
        while let Some(step) = steps.next() {
            let name = if found.is_list() { steps.next()? } else { step };
            found = found.members().get(name)?;
        }
        Some(found)
    }
}
