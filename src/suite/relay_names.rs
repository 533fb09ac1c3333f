//! Which names a relay may take. The user's name wins over a built-in mock's, so a new mock takes no name away from anybody.

use crate::admin::DELIVERIES;
use crate::mocks::{MockSettings, Mocks};
use crate::relay::MockNames;
use crate::store::Store;

/// The HTTP mocks that the admin API depends on.
const PERMANENT: [&str; 3] = ["stripe", "orders", "webhook"];

/// The names of a suite's mocks, and which of them a relay may take over.
pub(super) struct RelayNames {
    mocks: Mocks,
    store: Store,
    replaceable: Vec<&'static str>,
}

impl RelayNames {
    pub(super) fn new(mocks: &Mocks, settings: &MockSettings, store: &Store) -> Self {
        let is_users = |name: &str| settings.files.iter().any(|file| file.name() == name);
        let names = mocks.http.iter().map(|mock| mock.routing_info().name);
        Self {
            mocks: mocks.clone(),
            store: store.clone(),
            replaceable: names
                .filter(|name| !PERMANENT.contains(name) && !is_users(name))
                .collect(),
        }
    }
}

impl MockNames for RelayNames {
    fn check(&self, name: &str) -> Result<(), String> {
        if DELIVERIES.name != name && self.mocks.routing_info().iter().all(|info| info.name != name) {
            return Ok(());
        }
        if !self.replaceable.contains(&name) {
            return Err(format!("`{name}` is a mock's name; call the relay otherwise"));
        }
        if self.store.total().providers.contains_key(name) {
            return Err(format!(
                "the mock `{name}` has counted requests under that name; reset all scopes first, or call the relay otherwise"
            ));
        }
        Ok(())
    }

    fn give_up(&self, name: &str) {
        self.mocks.replace(name);
    }
}
