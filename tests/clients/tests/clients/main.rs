//! Other projects' clients and tools against a broker.

#![allow(clippy::unwrap_used, reason = "tests fail by panicking")]

mod directories;
mod disk_full;
mod exchange;
mod follow;
mod kill;
mod queues;
mod round_trip;
mod sasl;
mod tls;
mod tools;
