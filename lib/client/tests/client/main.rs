//! The client against real brokers, and against scripted ones.

#![allow(clippy::unwrap_used, reason = "tests fail by panicking")]

mod admin;
mod batches;
mod connections;
mod coordinators;
mod failures;
mod groups;
mod imports;
mod leaders;
mod legacy;
mod logins;
mod migration;
mod proxy;
mod range;
mod records;
mod retention;
mod routing;
mod scripted;
mod security;
mod sessions;
mod shutdown;
mod tails;
mod transactions;
