//! Clusters of several `ottla-broker` processes, writers that record their acknowledgements, and faults to inject.
//!
//! Reading order: [`cluster`], [`certificates`], [`questions`], [`leader`], [`writers`], [`ledger`], [`trouble`]; for transactions,
//! [`copying`] and [`committed`]; for slow and faulty networks, [`link`].

pub mod certificates;
pub mod cluster;
pub mod committed;
pub mod copying;
pub mod leader;
pub mod ledger;
pub mod link;
pub mod questions;
pub mod trouble;
pub mod writers;

use std::time::{Duration, Instant};

use anyhow::{Context, Result, bail};

pub use cluster::{Cluster, LONG_SESSIONS, Program, Shape};
pub use trouble::Trouble;
pub use writers::Writers;

/// How long the cluster may take to recover from any fault, even on a busy machine.
pub const TIMEOUT: Duration = Duration::from_secs(90);

/// Retries until `attempt` returns a value. Failures are reported only when time runs out.
///
/// # Errors
/// After [`TIMEOUT`], with the last failure.
pub fn until<T>(what: &str, mut attempt: impl FnMut() -> Result<Option<T>>) -> Result<T> {
    let deadline = Instant::now() + TIMEOUT;
    loop {
        let tried = attempt();
        if let Ok(Some(found)) = tried {
            return Ok(found);
        }
        if deadline < Instant::now() {
            let waited = || format!("wait {TIMEOUT:?} until {what}");
            tried.with_context(waited)?;
            bail!("{}", waited());
        }
        std::thread::sleep(Duration::from_millis(10));
    }
}
