//! Relays: the same faults, the same ledger and the same attempt pipeline in front of a real provider.
//!
//! ```text
//! client -> listener (net) -> attempt: begin, ask "before" -> COMMIT: forward, then one transact that counts -> ask "after" -> client
//! ```
//!
//! In reading order: [`RelaySpec`] and [`Upstream`] (what a user writes), [`RelayRegistry`] (the running relays; starts and stops them),
//! then one folder per protocol. Each protocol has a table of operations and a `serve(relay, socket, peer)` that serves one client;
//! [`BoundRelay::serve`] picks it by the upstream's scheme. Where an attempt is one request, it runs through [`crate::attempt::run_pipeline`] with
//! a handler whose commit forwards first. Where an attempt is a part of a connection, the relay calls the same steps itself: `store.begin`,
//! `fault::ask` and `Pipeline::apply_before` for the rules before the commit, and `fault::commit`, which sets the outcome and asks the rules
//! "after" in one step, followed by `Pipeline::apply_after`.

mod http;
mod leaving;
mod pipe;
pub(crate) mod postgres;
mod relays;
mod smtp;
mod spec;
mod tcp;
mod tls;
mod upstream;

pub(crate) use http::{HttpRelay, ProxyClient};
pub(crate) use relays::MockNames;
pub use relays::{BoundRelay, IsMock, MAX_RELAYS, Relay, RelayRegistry, RelayStartError};
pub use spec::{FORM, InvalidRelay, RelaySpec};
pub use tls::{UpstreamTls, UpstreamTlsError};
pub use upstream::{SslMode, Upstream, UpstreamScheme};

crate::renamed! {
    type Spec = RelaySpec;
    type Relays = RelayRegistry;
    use StartError = RelayStartError;
    type RootsError = UpstreamTlsError;
    use Wrong = InvalidRelay;
    use Scheme = UpstreamScheme;
    type Bound = BoundRelay;
}
