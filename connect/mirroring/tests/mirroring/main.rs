//! Tests of the native mirror's core: its laws over random histories, and its agreement with Java's classes.

// In tests, a panic is the way to fail.
#![allow(clippy::unwrap_used)]

mod arrival;
mod copier;
mod failback;
mod java;
mod laws;
mod model;
mod moving;
mod settings;

use ottla_mirroring::Config;

/// Parses lines of `key=value`.
fn config(text: &str) -> Config {
    let entries = text.lines().filter_map(|line| line.trim().split_once('='));
    entries.map(|(key, value)| (key.to_owned(), value.to_owned())).collect()
}
