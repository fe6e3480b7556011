//! Clusters of several `ottla-broker` processes, writers that remember what was acknowledged to them, and what can happen
//! to the processes meanwhile.
//!
//! Reading order: [`cluster`], [`certificates`], [`questions`], [`leader`], [`writers`], [`ledger`], [`trouble`]; for transactions,
//! [`copying`] and [`committed`].

pub mod certificates;
pub mod cluster;
pub mod committed;
pub mod copying;
pub mod leader;
pub mod ledger;
pub mod questions;
pub mod trouble;
pub mod writers;

use std::time::{Duration, Instant};

use anyhow::{Context, Result, bail};

pub use cluster::{Cluster, Shape};
pub use trouble::Trouble;
pub use writers::Writers;

/// How long the cluster may take to get over anything; a busy machine takes many times what an idle one does.
pub const PATIENCE: Duration = Duration::from_secs(90);

/// Tries until it gives something. What fails on the way is only told when the time is over.
///
/// # Errors
/// When it has given nothing after [`PATIENCE`]; with the last failure.
pub fn until<T>(what: &str, mut attempt: impl FnMut() -> Result<Option<T>>) -> Result<T> {
    let deadline = Instant::now() + PATIENCE;
    loop {
        let tried = attempt();
        if let Ok(Some(found)) = tried {
            return Ok(found);
        }
        if deadline < Instant::now() {
            let waited = || format!("wait {PATIENCE:?} until {what}");
            tried.with_context(waited)?;
            bail!("{}", waited());
        }
        std::thread::sleep(Duration::from_millis(10));
    }
}
