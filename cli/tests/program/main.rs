//! Runs the real program against our brokers, with command lines as users type them.

// In tests, a panic is the way to fail.
#![allow(clippy::unwrap_used)]

mod administration;
mod adopt;
mod advice;
mod audit;
mod backup;
mod balance;
mod check;
mod compare_replicas;
mod contexts;
mod directories;
mod dump_log;
mod encoded;
mod events;
mod examples;
mod groups;
mod habits;
mod kcat;
mod local;
mod migrate;
mod migrate_plan;
mod plugin;
mod reassign;
mod records;
mod released;
#[path = "../../../lib/client/tests/client/scripted/mod.rs"]
mod scripted;
mod scripts;
mod services;
mod shell;
mod text;
mod topics;
mod transactions;
mod users;
mod zones;
