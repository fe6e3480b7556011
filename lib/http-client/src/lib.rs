//! Outgoing HTTP: the [`Proxies`] that the environment names, and a [`Client`] for services and stores that follows them.
//!
//! Deliberately not here: retries, limits on responses, and the choice of trusted CAs, which belong to the callers.

mod client;
mod proxy;

pub use crate::client::Client;
pub use crate::proxy::{Proxies, Proxy};

/// The value of the header `User-Agent`. Common firewall rules reject requests without one.
pub const USER_AGENT: &str = concat!("ottla/", env!("CARGO_PKG_VERSION"));
