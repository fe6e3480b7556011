//! The broker process: the sockets, timers, signals and metrics around a node.
//!
//! All decisions are made in `ottla_api` and the crates below it; this crate has the parts that need an operating
//! system. Deliberately not here: real files (`ottla_disk`).
//!
//! Reading order:
//!
//! - The process: [`program`], [`options`], [`settings`], [`boot`], [`mod@format`], `volume`.
//! - Settings from elsewhere: `container` and `jaas_file` read the `environment`, and complete the `declared` listeners.
//! - Shared state and threads: `shell`, [`threads`], `reserve`.
//! - The path of a request: `listener`, `security`, `login`, `connection`, `frames`, `responses`, `send`, over a
//!   `stream` and its `socket`.
//! - Limits on connections: `connection_set`, `connection_rate`, `login_memory`.
//! - Overload: `memory`, `scheduler`, `listings`.
//! - Dynamic configuration: `preflight`, `dynamic_listeners`.
//! - Connections to other nodes, and certificates: [`peers`], `dial`, [`tls`].
//! - Observability: `http`, `metrics`, [`logging`], `audit` with its `tally`.

mod audit;
pub mod boot;
mod config_file;
mod connection;
mod connection_rate;
mod connection_set;
mod container;
mod declared;
mod dial;
mod dynamic_listeners;
mod environment;
pub mod format;
mod frames;
mod host;
mod http;
mod jaas_file;
mod kerberos;
mod key_files;
mod listener;
mod listings;
pub mod logging;
mod login;
mod login_memory;
mod memory;
mod metrics;
pub mod options;
pub mod peers;
mod placeholder;
mod preflight;
pub mod program;
mod providers;
mod random;
mod request_trace;
mod reserve;
mod responses;
mod revocation;
mod scheduler;
mod security;
mod send;
pub mod settings;
mod shell;
#[cfg(test)]
mod slow_disk;
mod socket;
mod stream;
mod tally;
pub mod threads;
pub mod tls;
mod volume;
