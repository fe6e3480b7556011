//! The client against real brokers, and against scripted ones.

#![allow(clippy::unwrap_used, reason = "tests fail by panicking")]

mod admin;
mod coordinators;
mod failures;
mod groups;
mod imports;
mod leaders;
mod logins;
mod migration;
mod proxy;
mod records;
mod scripted;
mod security;
mod sessions;
mod shutdown;
mod tails;
mod transactions;
