//! Outgoing HTTP: the [`Proxies`] that the environment names, and a [`Client`] for services and stores that follows them.
//!
//! [`service`] calls a JSON service with it. The retries, limits and trusted CAs of other requests belong to their callers.

mod client;
mod proxy;
pub mod service;

pub use crate::client::Client;
pub use crate::proxy::{Proxies, Proxy};

/// The value of the header `User-Agent`. Common firewall rules reject requests without one.
pub const USER_AGENT: &str = concat!("ottla/", env!("CARGO_PKG_VERSION"));
