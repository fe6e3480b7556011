//! Runs clusters as local processes through the `ottla` program, as a user would: see [`Local`]. Each test has its own
//! folder and address, so tests run in parallel, and no process outlives its test.
//!
//! User workflows are scripts in `tests/scenarios`, which run both here and on a real Kubernetes.

pub mod driver;
pub mod example;
pub mod local;

pub use local::Local;

/// Plays a script of `tests/scenarios` on this machine.
///
/// # Panics
/// When a step or the final comparison fails.
pub fn play(name: &str) {
    let local = Local::new();
    let played = ottla_test_scenarios::play(&local, name).and_then(|()| local.end());
    played.unwrap_or_else(|error| panic!("{error:#}"));
}
