//! Tests of the native mirror's core: its laws over random histories, and its agreement with Java's classes.

// In tests, a panic is the way to fail.
#![allow(clippy::unwrap_used)]

mod arrival;
mod audit;
mod concealment;
mod copier;
mod failback;
mod failures;
mod identical;
mod java;
mod kind;
mod laws;
mod model;
mod moving;
mod settings;
mod worker;

use ottla_mirroring::Config;

/// Parses lines of `key=value`.
fn config(text: &str) -> Config {
    let entries = text.lines().filter_map(|line| line.trim().split_once('='));
    entries.map(|(key, value)| (key.to_owned(), value.to_owned())).collect()
}
