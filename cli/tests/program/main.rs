//! The real program against real brokers of ours, by command lines as people type them.

// A test: what goes wrong is a failure.
#![allow(clippy::unwrap_used)]

mod administration;
mod dump_log;
mod examples;
mod groups;
mod local;
mod reassign;
mod records;
mod shell;
mod transactions;
