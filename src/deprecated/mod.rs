//! Former names that programs may still use. Each module declares its own with `renamed!`.
//!
//! Four commits count as releases: 6571c91, d63206b, e21226d9 and 69eaaedb. Of the Rust items of 6571c91, `Suite`, its builder
//! and their types keep their names. Other types were internals and have no alias, nor do the constructors and writing
//! methods of `Ledger` and `Relays`. `docs/upgrading.md` of e21226d9 lists their new names.
//!
//! These items changed their shape in d63206b, and no alias can serve both releases:
//!
//! - `suite::StartError`: `Listen` holds a list, and there are two more variants.
//! - `relay::StartError::{Wrong, Taken}` are `InvalidSettings` and `AddressTaken`.
//! - `Spec`, `Stats` and `TakenPort` have more fields, so patterns need `..`. Make a `Spec` with `parse`.
//! - `Relay::{about, house, roots}` are `info`, `context` and `upstream_tls`.
//! - `Ledger::{changed_since, trimmed}` return a third value.
//! - `Entry::render` takes the most body bytes to show.

pub(crate) mod drill;

use crate::attempt::ProviderInfo;
use crate::ledger::Ledger;
use crate::relay::RelayRegistry;
use crate::store::Scope;
use crate::suite::Suite;

/// Declares the former names of a module's types, each as `type Old = New;` or `use Old = New;`.
///
/// Only `type` makes the compiler warn. But only `use` works for traits, for the constructors of tuple and unit structs, and for imports of an
/// enum's variants.
macro_rules! renamed {
    ($($form:tt $old:ident = $new:ident;)*) => { $($crate::renamed!(@ $form $old $new);)* };
    (@ type $old:ident $new:ident) => {
        #[doc = concat!("The former name of [`", stringify!($new), "`].")]
        #[deprecated = concat!("renamed to `", stringify!($new), "`")]
        pub type $old = $new;
    };
    (@ use $old:ident $new:ident) => {
        #[doc = concat!("The former name of [`", stringify!($new), "`].")]
        #[deprecated = concat!("renamed to `", stringify!($new), "`")]
        pub use self::$new as $old;
    };
}
pub(crate) use renamed;

impl Suite {
    /// Waits until all work that is due now is done.
    #[deprecated = "renamed to `wait_for_due_work`"]
    pub async fn caught_up(&self, scope: Option<&Scope>) {
        self.wait_for_due_work(scope).await;
    }
}

impl Ledger {
    /// Waits until the responses that are being sent have been counted.
    #[deprecated = "renamed to `wait_for_pending_answers`"]
    pub async fn settle_answers(&self) {
        self.wait_for_pending_answers().await;
    }
}

impl RelayRegistry {
    /// Lists the name, class and operations of every relay that was ever started.
    #[deprecated = "renamed to `info`"]
    #[must_use]
    pub fn about(&self) -> Vec<&'static ProviderInfo> {
        self.info()
    }
}
