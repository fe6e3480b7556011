//! A run's announcement in the store. It is no lock: runs may overlap, but none deletes objects while another has a lease.
//!
//! A lease also lists the chunks uploaded so far, so that the next run continues an interrupted one. That of a restore
//! lists none.
//!
//! An immutable bucket refuses to replace or delete young objects. So each renewal is a new object `RUN.TIME`, and a run that
//! cannot delete its renewals ends its lease with an object `RUN.TIME.end`. An object `RUN` is the whole lease of an older
//! release, which in turn reads each of ours as a lease of its own.

use std::cell::{Cell, RefCell};
use std::collections::{BTreeSet, VecDeque};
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
/// The renewals that a run keeps. A listing is not atomic, and could miss both a new renewal and the one that it replaces.
const RENEWALS_KEPT: usize = 3;
/// The suffix of the object that ends a lease.
const END: &str = ".end";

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
    /// The times of the renewals that may be in the store, in ascending order.
    renewals: RefCell<VecDeque<i64>>,
}

/// A store's response to the deletion of young objects.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Deletions {
    Allowed,
    Refused,
}

/// An object of any run's lease.
struct Listed {
    time: i64,
    name: String,
    /// True if its run has ended its lease.
    has_ended: bool,
}

impl<'a> Lease<'a> {
    pub(crate) async fn take(archive: &'a Archive<'a>) -> Result<Lease<'a>> {
        let run = format!("{:016x}", fastrand::u64(..));
        let (topics, full_runs, warnings, renewals) = Default::default();
        let lease = Lease { archive, run, topics, full_runs, warnings, renewed_at: now().into(), renewals };
        lease.renew().await?;
        Ok(lease)
    }

    /// Returns the copies and the full runs of the unfinished run that was active last, if that was after `time`.
    /// Takes over its warnings.
    pub(crate) async fn unfinished_after(&self, time: i64) -> Result<Option<(Topics, BTreeSet<String>)>> {
        let oldest = time.max(now() - TRUSTED_MS);
        for listed in list(self.archive).await?.iter().rev().filter(|one| oldest < one.time && !one.has_ended) {
            let stored = match self.archive.read::<Stored>(&path(&listed.name)).await {
                Err(error) if error.is::<DocumentError>() => None,
                read => read?,
            };
            if let Some(stored) = stored.filter(|stored| !stored.topics.is_empty()) {
                self.warnings.replace(stored.warnings);
                return Ok(Some((stored.topics, stored.full_runs)));
            }
        }
        Ok(None)
    }

    pub(crate) async fn renew(&self) -> Result<()> {
        let stored = Stored {
            renewed_at: self.next_time(),
            topics: self.topics.borrow().clone(),
            full_runs: self.full_runs.borrow().clone(),
            warnings: self.warnings.borrow().clone(),
        };
        ensure!(
            stored.renewed_at - self.renewed_at.get() < TRUSTED_MS,
            "the backup was suspended for over an hour, so its objects may have been deleted; run it again"
        );
        // A write that fails or is cancelled may still take effect.
        self.renewals.borrow_mut().push_back(stored.renewed_at);
        self.archive.write(&self.path(stored.renewed_at), &stored).await?;
        self.renewed_at.set(stored.renewed_at);
        self.delete_all_but(RENEWALS_KEPT).await;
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

    /// Renews the lease during some work, which continues even if a renewal fails.
    pub(crate) async fn hold_during<T>(&self, work: impl Future<Output = T>) -> T {
        let mut work = std::pin::pin!(work);
        loop {
            tokio::select! {
                outcome = &mut work => return outcome,
                _ = self.hold() => {}
            }
        }
    }

    /// Ends the lease, and returns whether the store has let it be deleted.
    pub(crate) async fn release(&self) -> Result<Deletions> {
        let deletions = self.delete_all_but(0).await;
        if deletions == Deletions::Refused {
            self.archive.write(&(self.path(self.next_time()) + END), &Stored::default()).await?;
        }
        Ok(deletions)
    }

    /// Deletes the oldest renewals, up to the first failure.
    async fn delete_all_but(&self, kept: usize) -> Deletions {
        let oldest = || self.renewals.borrow().front().copied().filter(|_| kept < self.renewals.borrow().len());
        while let Some(time) = oldest() {
            if self.archive.delete(&self.path(time)).await.is_err() {
                return Deletions::Refused;
            }
            self.renewals.borrow_mut().pop_front();
        }
        Deletions::Allowed
    }

    /// Returns the current time, or a later one if a renewal has taken that.
    fn next_time(&self) -> i64 {
        now().max(self.renewals.borrow().back().map_or(0, |last| last + 1))
    }

    fn path(&self, time: i64) -> String {
        path(&format!("{}.{time}", self.run))
    }
}

/// Returns whether any run may still be active. Deletes the leases that have ended or expired, as far as the store allows.
pub(crate) async fn is_any_held(archive: &Archive<'_>) -> Result<bool> {
    let (listed, now) = (list(archive).await?, now());
    let is_held = |one: &Listed| !one.has_ended && now - one.time < HELD_MS;
    // In this order, the end of a lease outlives its renewals, and a locked object is followed only by younger ones.
    for one in listed.iter().filter(|one| !is_held(one)) {
        if archive.delete(&path(&one.name)).await.is_err() {
            break;
        }
    }
    Ok(listed.iter().any(is_held))
}

/// Returns the objects of all leases, the oldest first.
async fn list(archive: &Archive<'_>) -> Result<Vec<Listed>> {
    let names = archive.list("leases").await?;
    let ended: BTreeSet<&str> = names.iter().filter_map(|name| Some(parse(name.strip_suffix(END)?)?.0)).collect();
    let mut listed = Vec::new();
    for name in &names {
        let (time, has_ended) = match parse(name.strip_suffix(END).unwrap_or(name)) {
            Some((run, time)) => (time, ended.contains(run)),
            None => (read_time(archive, name, &names).await?, false),
        };
        listed.push(Listed { time, name: name.clone(), has_ended });
    }
    listed.sort_by_key(|one| one.time);
    Ok(listed)
}

/// Splits the name of a renewal into its run and its time.
fn parse(name: &str) -> Option<(&str, i64)> {
    let (run, time) = name.rsplit_once('.')?;
    Some((run, time.parse().ok().filter(|time| 0 <= *time)?))
}

/// Returns the time of a lease whose name has none. The run of a damaged one may be active, so it gets an empty renewal,
/// which expires as usual.
async fn read_time(archive: &Archive<'_>, run: &str, names: &[String]) -> Result<i64> {
    match archive.read::<Stored>(&path(run)).await {
        Err(error) if error.is::<DocumentError>() => {
            if let Some((_, time)) = names.iter().filter_map(|name| parse(name)).find(|(other, _)| *other == run) {
                // The damaged object goes first, or it would get another renewal.
                return Ok(time - 1);
            }
            let empty = Stored { renewed_at: now(), ..Stored::default() };
            archive.write(&path(&format!("{run}.{}", empty.renewed_at)), &empty).await?;
            Ok(empty.renewed_at)
        }
        // A lease that has just vanished may have been continued by a run that is not listed.
        read => Ok(read?.map_or_else(now, |stored| stored.renewed_at)),
    }
}

fn path(name: &str) -> String {
    format!("leases/{name}")
}

#[cfg(test)]
mod tests;
