//! Schedules and runs the audits of `ottla_mirroring::audit`, one at a time. The partition is copied meanwhile.

use std::sync::{Arc, LazyLock};
use std::time::Duration;

use ottla_cgroup::budget;
use ottla_client::relay::{Fetched, Relay};
use ottla_client::{Edge, Isolation};
use ottla_mirroring::PartitionName;
use ottla_mirroring::audit::{Reach, Scope, Suspects, has_holes};
use ottla_mirroring::client::Role;
use ottla_mirroring::copier::Copier;
use ottla_mirroring::offsets::Stored;
use ottla_mirroring::progress::Cursor;
use ottla_mirroring::translation::Pages;
use ottla_records::{BatchError, BatchView, Decompressor};
use ottla_vocabulary::Offset;
use tokio::sync::Semaphore;
use tokio::time::Instant;

use super::isolation;
use crate::endpoint::LazyAdmin;
use crate::internal::Follower;
use crate::opposite::Opposite;
use crate::reading::{edge, read};
use crate::report::{Failure, is_denied};
use crate::{Context, SettingError};

/// The pause between two audits of a partition, in multiples of the first one's duration. Each reads both logs.
const PAUSE_FACTOR: u32 = 20;
const PAUSE_MIN: Duration = Duration::from_secs(5);
/// The bounds of the wait after an error, which doubles with each. A denied read would otherwise keep both clusters busy.
const BACKOFF_MIN: Duration = Duration::from_millis(20);
const BACKOFF_MAX: Duration = Duration::from_secs(15);
/// The number of keys that are looked for at a time. Further keys take another reading of the source.
const KEYS_MAX: usize = 1_000_000;
const KEY_BYTES: usize = 38;
/// The share of the memory limit for the keys of all audits.
const KEYS_PERCENT: u64 = 10;

static TURNS: LazyLock<Semaphore> = LazyLock::new(|| Semaphore::new(budget::slots(KEYS_PERCENT, KEYS_MAX * KEY_BYTES)));

/// Decides when one partition is audited.
#[derive(Clone, Copy, Default)]
pub(super) struct Schedule {
    /// The start of the last fetch with holes.
    holes: Option<Offset>,
    /// The offset from which fetches have had no holes, or `None` if the latest had some.
    holes_end: Option<Offset>,
    /// The first known progress after the holes.
    after_holes: Option<Reach>,
    /// When the target was empty, if the mirror has not caught up since.
    empty_at: Option<Instant>,
    not_before: Option<Instant>,
}

/// A partition to audit, and its state when the audit began.
pub(super) struct Audit {
    pub(super) source: PartitionName,
    pub(super) target: PartitionName,
    pub(super) cursor: Cursor,
    pub(super) reach: Reach,
    pub(super) schedule: Schedule,
    pub(super) began: Instant,
}

/// The connections for audits.
pub(super) struct Auditor {
    context: Context,
    source: Relay,
    target: Relay,
    admin: LazyAdmin,
    pages: Follower<Pages>,
    opposite: Option<Arc<Opposite>>,
    backoff: Duration,
}

impl Schedule {
    /// Takes a new copier, which inherits the need for an audit.
    pub(super) fn on_recovered(&mut self, copier: &mut Copier, stored: Stored) {
        self.after_holes = None;
        if matches!(stored, Stored::Cursor(cursor) if cursor.needs_audit) {
            copier.request_audit();
        }
        if copier.cursor().target_end == Offset::ZERO {
            self.empty_at = Some(Instant::now());
        }
    }

    /// Looks for holes in a fetch, before the copier accepts it.
    pub(super) fn on_fetched(&mut self, copier: &mut Copier, fetched: &Fetched) {
        let offset = copier.fetch_offset();
        if has_holes(fetched.batches(), offset) {
            self.holes = Some(offset);
            self.holes_end = None;
            self.after_holes = None;
            return copier.request_audit();
        }
        self.holes_end = Some(self.holes_end.map_or(offset, |end| end.min(offset)));
        if self.after_holes.is_none() && self.has_passed_holes(copier) {
            self.after_holes = Some(reach(copier));
        }
        if fetched.end == Some(offset) && !copier.cursor().needs_audit {
            self.empty_at = None;
        }
    }

    /// Returns whether an audit should begin. The target must have all records up to the end of the holes.
    pub(super) fn is_due(&self, copier: &Copier) -> bool {
        copier.cursor().needs_audit && self.has_passed_holes(copier) && self.not_before <= Some(Instant::now())
    }

    fn has_passed_holes(&self, copier: &Copier) -> bool {
        self.holes_end.is_some_and(|end| copier.first().is_none_or(|batch| end <= batch.sources[0].0))
    }

    /// Ends an audit, and returns whether it has covered all holes so far.
    pub(super) fn on_audited(&mut self, audit: &Audit) -> bool {
        self.not_before = Some(Instant::now() + PAUSE_MIN.max(PAUSE_FACTOR * audit.began.elapsed()));
        self.holes == audit.schedule.holes
    }
}

impl Auditor {
    pub(super) fn new(context: &Context, opposite: Option<Arc<Opposite>>) -> Result<Auditor, SettingError> {
        let relay = |role| context.endpoint(role).map(|endpoint| Relay::new(&endpoint.bootstrap, endpoint.settings));
        let runs = context.settings.policy.runs_topic();
        Ok(Auditor {
            context: context.clone(),
            source: relay(Role::SourceConsumer)?,
            target: relay(Role::Writer)?,
            admin: LazyAdmin::new(context.endpoint(Role::SourceAdmin)?),
            pages: Follower::new(runs, context.endpoint(Role::TargetConsumer)?, Pages::replay),
            opposite,
            backoff: Duration::ZERO,
        })
    }

    /// Audits a partition and reports the result. Returns whether no tombstone was missed.
    pub(super) async fn audit(&mut self, audit: &Audit) -> bool {
        let copy = format!("partition {} of topic {} in {}", audit.target.1, audit.target.0, self.context.target());
        let attempt = format!("check {copy} for keys whose deletion was not mirrored");
        let found = self.find_deleted(audit, &attempt).await;
        self.backoff = if found.is_ok() { Duration::ZERO } else { (2 * self.backoff).clamp(BACKOFF_MIN, BACKOFF_MAX) };
        tokio::time::sleep(self.backoff).await;
        let result = match found {
            Ok(None) => Ok(()),
            Ok(Some((count, first))) => Err(Failure::lasting(format!(
                "{copy} has keys that the source has deleted (at least {count}, the first at offset {first}), because \
                 their tombstones expired before they were copied; delete those keys in the source again, or if the \
                 target topic has no other writer, delete it to have it copied again"
            ))),
            // A user that was set up for MirrorMaker may not read the copy.
            Err(failure) => Err(failure.logged()),
        };
        self.context.report.outcome(&attempt, result).is_some()
    }

    async fn find_deleted(&mut self, audit: &Audit, attempt: &str) -> Result<Option<(usize, Offset)>, Failure> {
        let Some(mut scope) = self.scope(audit, attempt).await? else { return Ok(None) };
        let source = (&audit.source, isolation(&self.context));
        let target = (&audit.target, Isolation::ReadCommitted);
        // Another writer's open transaction may hide values and tombstones that were copied.
        let stable = bounds(&mut self.target, target, attempt).await?.1;
        let visible = audit.reach.visible(audit.schedule.after_holes, stable);
        let copied = visible.unwrap_or(Offset::ZERO);
        let mut next = Offset::ZERO;
        let keys_max = KEYS_MAX.min(budget::slots(KEYS_PERCENT, KEY_BYTES));
        loop {
            let _turn = TURNS.acquire().await;
            let mut suspects = Suspects::default();
            let is_last = scan(&mut self.target, target, next, attempt, |batch, decompressor| {
                next = batch.header().next_offset();
                Ok(suspects.add(&scope, batch, decompressor)? < keys_max)
            })
            .await?;
            // The rest of the target comes last, so that it has the keys that were written during the audit.
            for (relay, log, from, copied) in
                [(&mut self.source, source, Offset::ZERO, copied), (&mut self.target, target, next, Offset::ZERO)]
            {
                scan(relay, log, from, attempt, |batch, decompressor| {
                    suspects.remove(&scope, batch, copied, decompressor)
                })
                .await?;
            }
            if suspects.conclude(&scope).is_some() {
                // Retention may have deleted the originals while the target was read.
                let Some(current) = self.scope(audit, attempt).await? else { return Ok(None) };
                scope = current;
            }
            let found = suspects.conclude(&scope);
            if is_last && found.is_none() && visible.is_none() {
                return Err(Failure::transient(format!(
                    "cannot {attempt}: it has an open transaction; wait until that ends"
                )));
            }
            if is_last || found.is_some() {
                return Ok(found);
            }
        }
    }

    /// Returns the records to audit, or `None` if the source's configuration rules out a missed tombstone.
    async fn scope(&mut self, audit: &Audit, attempt: &str) -> Result<Option<Scope>, Failure> {
        let failure = |error| Failure::of(attempt, &error);
        let config = match self.admin.get().await.map_err(failure)?.topic_config(&audit.source.0).await {
            Err(error) if is_denied(&error) => Default::default(),
            config => config.map_err(failure)?,
        };
        let value = |key: &str| config.get(key).and_then(|entry| entry.value.as_deref());
        let has_policy = |name: &str| value("cleanup.policy").is_none_or(|policy| policy.contains(name));
        let kept = Duration::from_millis(value("delete.retention.ms").and_then(|text| text.parse().ok()).unwrap_or(0));
        if !has_policy("compact") || audit.schedule.empty_at.is_some_and(|time| time.elapsed() < kept) {
            return Ok(None);
        }
        let start = log_start(&mut self.source, &audit.source, attempt).await?;
        let expired = if has_policy("delete") { start } else { Offset::ZERO };
        let own = self.pages.read_once().await.map_err(failure)?;
        let scope =
            |opposite: &Pages| Scope::new(&audit.cursor, (&audit.source, &audit.target), (&own, opposite), expired);
        Ok(Some(match &self.opposite {
            Some(opposite) => scope(&*opposite.pages(Instant::now()).await?),
            None => scope(&Pages::default()),
        }))
    }
}

pub(super) fn reach(copier: &Copier) -> Reach {
    let copied = copier.first().map_or(copier.fetch_offset(), |batch| batch.sources[0].0);
    Reach { copied, target_end: copier.cursor().target_end }
}

/// Like [`read`], from an offset or the start of a log to its current end.
async fn scan(
    relay: &mut Relay,
    (name, isolation): (&PartitionName, Isolation),
    from: Offset,
    attempt: &str,
    visit: impl FnMut(&BatchView<'_>, &mut Decompressor) -> Result<bool, BatchError>,
) -> Result<bool, Failure> {
    let failure = |error| Failure::of(attempt, &error);
    let (start, end) = bounds(relay, (name, isolation), attempt).await?;
    let route = relay.route(name).map_err(failure)?;
    read(relay, (&route, isolation), (from.max(start), end), visit).await.map_err(failure)
}

/// Returns the start and the end of a log.
async fn bounds(
    relay: &mut Relay,
    (name, isolation): (&PartitionName, Isolation),
    attempt: &str,
) -> Result<(Offset, Offset), Failure> {
    let start = log_start(relay, name, attempt).await?;
    let end = edge(&relay.edges([name], Edge::End, isolation).await, name, attempt)?;
    Ok((start, end))
}

async fn log_start(relay: &mut Relay, name: &PartitionName, attempt: &str) -> Result<Offset, Failure> {
    relay.refresh(&[&name.0]).await.map_err(|error| Failure::of(attempt, &error))?;
    edge(&relay.edges([name], Edge::Beginning, Isolation::ReadUncommitted).await, name, attempt)
}
