//! The broker process: sockets, timers, signals, metrics around a node.
//!
//! Everything that a broker decides is in `ottla_node` and below; here is what needs an operating system. Deliberately
//! not here: real files (`ottla_disk`).
//!
//! Reading order: [`program`] the whole process, [`options`] and [`settings`] what is asked for, [`boot`] the order of the start, `shell` what tasks
//! share, [`threads`] and `reserve` where they run; `listener`, `security`, `login`, `connection`, `frames`, `send` the way of a request
//! over a `stream` and its `socket`, within the limits of `crowd`, `connection_rate` and `login_memory`;
//! `preflight` and `dynamic_listeners` changes at run time; [`peers`] the way to other nodes; [`tls`] the certificates of both; `http` and `metrics` what is seen from
//! outside; [`logging`], `audit` with its `host_tally`, and [`format`] beside them.

mod audit;
pub mod boot;
mod connection;
mod connection_rate;
mod crowd;
mod dynamic_listeners;
pub mod format;
mod frames;
mod host;
mod host_tally;
mod http;
mod kerberos;
mod key_files;
mod listener;
pub mod logging;
mod login;
mod login_memory;
mod metrics;
pub mod options;
pub mod peers;
mod preflight;
pub mod program;
mod providers;
mod rack;
mod reserve;
mod security;
mod send;
pub mod settings;
mod shell;
#[cfg(test)]
mod slow_disk;
mod socket;
mod stream;
pub mod threads;
pub mod tls;
