//! Black-box scenarios for Kafka Connect and MirrorMaker. Each is written once, and runs with Apache Kafka's brokers or ours, in a small
//! or a full size. Those about mirrors run with Apache's worker and with the native one.
//!
//! Reading order: [`scenarios`] lists them and [`testbed`] is what they run on. That consists of [`brokers`] and [`workers`], with
//! [`plugins`] and a [`rest`] client. [`mirror`], [`history`] and [`postgres`] serve the scenarios of their subjects.

pub mod brokers;
pub mod history;
pub mod mirror;
pub mod plugins;
pub mod postgres;
pub mod rest;
pub mod scenarios;
pub mod testbed;
pub mod workers;

use std::time::{Duration, Instant};

use anyhow::{Context, Result};

pub use brokers::{Broker, Brokers};
pub use testbed::{Size, Testbed};
pub use workers::{Runtime, Workers};

/// How long anything may take. It allows for a JVM that starts and rebalances on a very busy machine.
pub const TIMEOUT: Duration = Duration::from_secs(240);

/// The pause between attempts. Most attempts are requests to a JVM, so polling faster would slow down what is awaited.
const PAUSE: Duration = Duration::from_millis(100);

/// Retries until `attempt` succeeds.
///
/// # Errors
/// After [`TIMEOUT`], with the last failure.
pub fn until<T>(what: &str, mut attempt: impl FnMut() -> Result<T>) -> Result<T> {
    until_or_fail(what, || Ok(attempt()))
}

/// Like [`until`], for an attempt that can also fail permanently: only its inner error is retried.
///
/// # Errors
/// At the first outer error, or after [`TIMEOUT`] with the last inner one.
pub fn until_or_fail<T>(what: &str, mut attempt: impl FnMut() -> Result<Result<T>>) -> Result<T> {
    let deadline = Instant::now() + TIMEOUT;
    loop {
        let tried = attempt().with_context(|| format!("wait until {what}"))?;
        if tried.is_ok() || deadline < Instant::now() {
            return tried.with_context(|| format!("wait {TIMEOUT:?} until {what}"));
        }
        std::thread::sleep(PAUSE);
    }
}
