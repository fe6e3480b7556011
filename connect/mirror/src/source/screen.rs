//! Examines each fetch of a mirror that takes part in a failback, before its batches are queued: finds the opposite mirror's
//! copies, and keeps late records out of compacted topics.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use ottla_client::relay::{Fetched, Found, Relay, Route};
use ottla_client::{ClientError, Edge, Isolation};
use ottla_mirroring::PartitionName;
use ottla_mirroring::client::Role;
use ottla_mirroring::failback::{Arrival, Copies, Refusal};
use ottla_mirroring::progress::Cursor;
use ottla_records::Decompressor;
use tokio::sync::Mutex;
use tokio::time::Instant;

use crate::endpoint::LazyAdmin;
use crate::opposite::Opposite;
use crate::reading::{edge, read};
use crate::report::Failure;
use crate::{Context, SettingError};

/// How long the cleanup policy of a target topic is remembered.
const POLICY_AGE_MAX: Duration = Duration::from_secs(60);
/// How long late records are refused before the task fails. After a quick switch, the opposite mirror saves its runs meanwhile.
const LATE_GRACE: Duration = Duration::from_secs(3);

/// A partition of a fetch.
pub(super) struct Fetching {
    pub(super) source: PartitionName,
    pub(super) target: Route,
    pub(super) cursor: Cursor,
}

/// What may be done with the batches of one partition.
#[derive(Clone)]
pub(super) enum Verdict {
    /// They are queued, except for these copies.
    Queue(Option<Copies>),
    /// They could not be examined, and are fetched again.
    Retry(Failure),
    /// They would damage the target.
    Refuse(Failure),
}

/// The connections that the fetches of a task share.
pub(super) struct Screen {
    context: Context,
    opposite: Arc<Opposite>,
    target: Mutex<Target>,
}

struct Target {
    relay: Relay,
    admin: LazyAdmin,
    /// Whether each topic is compacted, and when that was read.
    policies: BTreeMap<String, (bool, Instant)>,
}

impl Screen {
    pub(super) fn new(context: &Context, opposite: Arc<Opposite>) -> Result<Screen, SettingError> {
        let (writer, admin) = (context.endpoint(Role::Writer)?, LazyAdmin::new(context.endpoint(Role::TargetAdmin)?));
        let target = Target { relay: Relay::new(&writer.bootstrap, writer.settings), admin, policies: BTreeMap::new() };
        Ok(Screen { context: context.clone(), opposite, target: Mutex::new(target) })
    }

    /// Returns a verdict for each partition of a fetch that has ended. A claim is written before its copies, so reading the
    /// claims now finds all that matter.
    pub(super) async fn examine(&self, all: &[Fetching], found: &[Result<Found, ClientError>]) -> Vec<Verdict> {
        let fetched_at = Instant::now();
        if let Err(failure) = self.opposite.pages(fetched_at).await {
            return vec![Verdict::Retry(failure); all.len()];
        }
        let mut verdicts = Vec::new();
        for (one, found) in all.iter().zip(found) {
            verdicts.push(match found {
                Ok(Found::Batches(fetched)) => {
                    self.judge(one, fetched, fetched_at).await.unwrap_or_else(Verdict::Retry)
                }
                _ => Verdict::Queue(None),
            });
        }
        verdicts
    }

    async fn judge(&self, one: &Fetching, fetched: &Fetched, fetched_at: Instant) -> Result<Verdict, Failure> {
        let (copies, arrival) = {
            let pages = self.opposite.pages(fetched_at).await?;
            let copies = Copies::find(&pages, &one.source, one.cursor.ids);
            // The partition reports a batch that cannot be read.
            let batches = fetched.visible(&mut Decompressor::new()).map(|visible| visible.batches).unwrap_or_default();
            let first = batches.iter().find(|batch| {
                0 < batch.header().records_count && !copies.as_ref().is_some_and(|copies| copies.contains(batch))
            });
            (copies, first.map(|batch| Arrival::new(batch, &one.cursor, &pages, &one.source)))
        };
        if copies.as_ref().is_some_and(|copies| copies.echoes(one.cursor.run)) {
            return Ok(Verdict::Refuse(self.opposite.refuse(&one.target.partition, Refusal::Unpaired)));
        }
        if let Some(arrival) = arrival.filter(|_| !self.context.settings.copies_late(&one.source.0)) {
            let attempt = self.opposite.attempt(&one.target.partition);
            if self.target.lock().await.is_late(&one.target, arrival, &attempt).await? {
                let failure = self.opposite.refuse(&one.target.partition, Refusal::Late);
                return Ok(Verdict::Refuse(Failure { grace: LATE_GRACE, ..failure }));
            }
        }
        Ok(Verdict::Queue(copies))
    }
}

impl Target {
    /// Returns whether a partition is compacted, and may have newer records than an arrival.
    async fn is_late(&mut self, route: &Route, arrival: Arrival, attempt: &str) -> Result<bool, Failure> {
        let (name, failure) = (&route.partition, |error| Failure::of(attempt, &error));
        if !self.is_compacted(&name.0).await.map_err(failure)? {
            return Ok(false);
        }
        if !self.relay.route(name).is_ok_and(|known| known == *route) {
            self.relay.refresh(&[&name.0]).await.map_err(failure)?;
        }
        let isolation = Isolation::ReadUncommitted;
        let end = edge(&self.relay.edges([name], Edge::End, isolation).await, name, attempt)?;
        if end <= arrival.rivals_from {
            return Ok(false);
        }
        let start = edge(&self.relay.edges([name], Edge::Beginning, isolation).await, name, attempt)?;
        let stable = edge(&self.relay.edges([name], Edge::End, Isolation::ReadCommitted).await, name, attempt)?;
        if stable < end {
            return Err(Failure::transient(format!(
                "cannot {attempt}: it has an open transaction; wait until that ends"
            )));
        }
        let rivals = (arrival.rivals_from.max(start), end);
        let is_newest = read(&mut self.relay, (route, Isolation::ReadCommitted), rivals, |batch, decompressor| {
            Ok(!arrival.has_rival(batch, decompressor)?)
        });
        Ok(!is_newest.await.map_err(failure)?)
    }

    async fn is_compacted(&mut self, topic: &str) -> Result<bool, ClientError> {
        if let Some((is_compacted, _)) = self.policies.get(topic).filter(|(_, at)| at.elapsed() < POLICY_AGE_MAX) {
            return Ok(*is_compacted);
        }
        let config = self.admin.get().await?.topic_config(topic).await?;
        let policy = config.get("cleanup.policy").and_then(|entry| entry.value.as_deref());
        let is_compacted = policy.is_none_or(|policy| policy.contains("compact"));
        self.policies.insert(topic.to_owned(), (is_compacted, Instant::now()));
        Ok(is_compacted)
    }
}
