//! Outgoing HTTP. Every connection is opened by a [`Route`], directly or through one of the environment's [`Proxies`].
//!
//! [`Client`] pools such connections for services and stores, and [`service`] calls a JSON service with it, within limits on
//! time and size. Downloads and forwarded requests open their own. Deliberately not here: their redirects, retries and
//! trusted CAs, which are each caller's policy.

mod client;
mod proxy;
mod route;
pub mod service;

pub use crate::client::Client;
pub use crate::proxy::{Proxies, Proxy, authority};
pub use crate::route::{ConnectError, Route, set_resolver};

/// The value of the header `User-Agent`. Common firewall rules reject requests without one.
pub const USER_AGENT: &str = concat!("ottla/", env!("CARGO_PKG_VERSION"));
