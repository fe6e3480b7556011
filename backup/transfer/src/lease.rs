//! A run's announcement in the store. It is no lock: runs may overlap, but none deletes objects while another has a lease.
//!
//! A lease also lists the chunks uploaded so far, so that the next run continues an interrupted one.

use std::cell::{Cell, RefCell};
use std::collections::BTreeSet;
use std::time::Duration;

use anyhow::{Result, ensure};
use ottla_archive::document::DocumentError;
use ottla_archive::manifest::Topics;
use serde::{Deserialize, Serialize};

use crate::now;
use crate::store::Archive;

/// The most work that a killed run loses.
const RENEWAL: Duration = Duration::from_secs(30);
/// How long after its renewal a lease is relied on.
const TRUSTED_MS: i64 = 3_600_000;
/// How long it prevents deletions. The difference allows for wrong clocks and slow requests.
const HELD_MS: i64 = 2 * TRUSTED_MS;

#[derive(Default, Serialize, Deserialize)]
struct Stored {
    renewed_at: i64,
    topics: Topics,
    #[serde(default)]
    full_runs: BTreeSet<String>,
    #[serde(default)]
    warnings: BTreeSet<String>,
}

/// The lease of this run.
pub(crate) struct Lease<'a> {
    pub(crate) archive: &'a Archive<'a>,
    pub(crate) run: String,
    /// The copies so far. They list only chunks whose upload has succeeded.
    pub(crate) topics: RefCell<Topics>,
    /// The runs that have worked on this full copy, whose chunks it may keep. Empty for an ordinary backup.
    pub(crate) full_runs: RefCell<BTreeSet<String>>,
    /// The warnings about these copies, including those of the run that this one continues.
    pub(crate) warnings: RefCell<BTreeSet<String>>,
    renewed_at: Cell<i64>,
}

impl<'a> Lease<'a> {
    pub(crate) async fn take(archive: &'a Archive<'a>) -> Result<Lease<'a>> {
        let run = format!("{:016x}", fastrand::u64(..));
        let (topics, full_runs, warnings) = Default::default();
        let lease = Lease { archive, run, topics, full_runs, warnings, renewed_at: now().into() };
        lease.renew().await?;
        Ok(lease)
    }

    /// Returns the copies and the full runs of the unfinished run that was active last, if that was after `time`.
    /// Takes over its warnings.
    pub(crate) async fn unfinished_after(&self, time: i64) -> Result<Option<(Topics, BTreeSet<String>)>> {
        let (mut newest, mut topics) = (time.max(now() - TRUSTED_MS), None);
        for run in self.archive.list("leases").await? {
            let stored = read(self.archive, &run).await?;
            if let Some(stored) = stored.filter(|stored| newest < stored.renewed_at && !stored.topics.is_empty()) {
                (newest, topics) = (stored.renewed_at, Some((stored.topics, stored.full_runs)));
                self.warnings.replace(stored.warnings);
            }
        }
        Ok(topics)
    }

    pub(crate) async fn renew(&self) -> Result<()> {
        let stored = Stored {
            renewed_at: now(),
            topics: self.topics.borrow().clone(),
            full_runs: self.full_runs.borrow().clone(),
            warnings: self.warnings.borrow().clone(),
        };
        ensure!(
            stored.renewed_at - self.renewed_at.get() < TRUSTED_MS,
            "the backup was suspended for over an hour, so its objects may have been deleted; run it again"
        );
        self.archive.write(&path(&self.run), &stored).await?;
        self.renewed_at.set(stored.renewed_at);
        Ok(())
    }

    /// Renews the lease until that fails.
    pub(crate) async fn hold(&self) -> anyhow::Error {
        loop {
            tokio::time::sleep(RENEWAL).await;
            if let Err(error) = self.renew().await {
                return error;
            }
        }
    }

    pub(crate) async fn release(&self) -> Result<()> {
        self.archive.delete(&path(&self.run)).await
    }
}

/// Returns whether any run may still be active, and deletes expired leases.
pub(crate) async fn is_any_held(archive: &Archive<'_>) -> Result<bool> {
    for run in archive.list("leases").await? {
        // A lease that has just vanished may have been continued by a run that is not listed.
        if read(archive, &run).await?.is_none_or(|stored| now() - stored.renewed_at < HELD_MS) {
            return Ok(true);
        }
        archive.delete(&path(&run)).await?;
    }
    Ok(false)
}

/// Reads a lease. The run of a damaged one may be active, so it is replaced with an empty one, which expires as usual.
async fn read(archive: &Archive<'_>, run: &str) -> Result<Option<Stored>> {
    match archive.read(&path(run)).await {
        Err(error) if error.is::<DocumentError>() => {
            let empty = Stored { renewed_at: now(), ..Stored::default() };
            archive.write(&path(run), &empty).await?;
            Ok(Some(empty))
        }
        read => read,
    }
}

fn path(run: &str) -> String {
    format!("leases/{run}")
}
