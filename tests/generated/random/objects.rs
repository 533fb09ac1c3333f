//! The objects that the providers of one scope should have.

use std::collections::{BTreeMap, BTreeSet};

/// A charge.
#[derive(Clone, Debug)]
pub(crate) struct Charge {
    pub(crate) captured: bool,
    /// The amount that can still be refunded.
    pub(crate) left: u64,
}

/// All objects of a scope.
#[derive(Clone, Debug, Default)]
pub(crate) struct Objects {
    pub(crate) charges: BTreeMap<String, Charge>,
    pub(crate) orders: BTreeSet<String>,
    /// How often each request should have reached the service behind a relay, by its mark.
    pub(crate) relayed: BTreeMap<String, u64>,
}

impl Objects {
    /// Picks the id of a charge, or an unknown id if there is none.
    pub(crate) fn any_charge(&self, draw: usize) -> String {
        let charge = self.charges.keys().nth(draw % self.charges.len().max(1));
        charge.map_or_else(|| "ch_none".to_owned(), Clone::clone)
    }
}
