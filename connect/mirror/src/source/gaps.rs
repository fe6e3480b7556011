//! Looks for the records of other writers in the gaps between a task's runs on the target.
//!
//! A gap may also hold records that the mirror itself has written twice. They have its current or former producer id, and no
//! group needs them.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;
use std::time::Duration;

use ottla_client::relay::Relay;
use ottla_client::{ClientError, Edge, ErrorCode, Isolation};
use ottla_mirroring::PartitionName;
use ottla_mirroring::client::Role;
use ottla_mirroring::formats::KeyValue;
use ottla_mirroring::sharing::{Foreign, Gap};
use ottla_mirroring::translation::Pages;
use ottla_vocabulary::Offset;
use tokio::time::Instant;

use crate::internal::{Follower, RETRY_PAUSE};
use crate::reading::read;
use crate::{Context, SettingError};

/// The time for which a missing topic or offset is read again, since it may be gone for good. No partition is saved meanwhile.
const RETRY_MAX: Duration = Duration::from_secs(15);

/// The foreign records that a task has found.
pub(super) struct Gaps {
    target: Relay,
    /// Only read if a partition has records before its first run.
    pages: Follower<Pages>,
    found: BTreeMap<PartitionName, Foreign>,
    /// The entries of `found` that the runs topic lacks.
    unwritten: BTreeSet<PartitionName>,
}

impl Gaps {
    pub(super) fn new(context: &Context) -> Result<Gaps, SettingError> {
        let (writer, consumer) = (context.endpoint(Role::Writer)?, context.endpoint(Role::TargetConsumer)?);
        Ok(Gaps {
            target: Relay::new(&writer.bootstrap, writer.settings),
            pages: Follower::new(context.settings.policy.runs_topic(), consumer, Pages::replay),
            found: BTreeMap::new(),
            unwritten: BTreeSet::new(),
        })
    }

    /// Inspects the gaps of one save. It waits for an unavailable target, and a gap that is refused counts as foreign.
    pub(super) async fn inspect(&mut self, gaps: Vec<(&PartitionName, &Gap)>) {
        let (mut deadline, mut pages) = (Instant::now() + RETRY_MAX, Pages::default());
        if gaps.iter().any(|(_, gap)| gap.offsets.start == Offset::ZERO) {
            pages = loop {
                match self.pages.read_once().await {
                    Err(error) if should_retry(&error, &mut deadline) => tokio::time::sleep(RETRY_PAUSE).await,
                    // Without the pages, an earlier copy counts as foreign, which only repeats records.
                    result => break result.unwrap_or_default(),
                }
            };
        }
        for (partition, gap) in gaps {
            let (topic, end) = (gap.ids.target, gap.offsets.end);
            let mut known = self.found.get(partition).filter(|one| one.topic == topic).map(|one| one.offsets.clone());
            if known.is_some() {
                // Extending a range that retention has removed would send groups back to the start of the log.
                let log_start = self.log_start(partition, &mut deadline).await;
                known = known.filter(|offsets| log_start < offsets.end);
            }
            // A partition that others keep writing to is read only once. After a loss, its offsets can go back.
            let offsets = match known {
                Some(offsets) => Some(offsets.start.min(gap.offsets.start)..offsets.end.max(end)),
                None => {
                    let start = pages.target_end(partition, gap.ids, end).max(gap.offsets.start);
                    self.search(partition, start..end, gap, &mut deadline).await.map(|first| first..end)
                }
            };
            if let Some(offsets) = offsets {
                self.found.insert(partition.clone(), Foreign { topic, offsets });
                self.unwritten.insert(partition.clone());
            }
        }
    }

    /// Returns the records for the runs topic. They must precede the pages that lead past their gaps.
    pub(super) fn unwritten(&self) -> impl Iterator<Item = KeyValue> {
        self.unwritten.iter().map(|partition| self.found[partition].encode(partition))
    }

    /// Returns a topic with foreign records that are not yet stored in the runs topic.
    pub(super) fn unwritten_topic(&self) -> Option<&str> {
        self.unwritten.first().map(|(topic, _)| topic.as_str())
    }

    /// Notes that [`Gaps::unwritten`] has been written.
    pub(super) fn on_written(&mut self) {
        self.unwritten.clear();
    }

    /// Returns the first offset of a partition, or 0 if the target refuses to tell.
    async fn log_start(&mut self, partition: &PartitionName, deadline: &mut Instant) -> Offset {
        loop {
            match self.log_start_once(partition).await {
                Err(error) if should_retry(&error, deadline) => tokio::time::sleep(RETRY_PAUSE).await,
                result => return result.unwrap_or(Offset::ZERO),
            }
        }
    }

    async fn log_start_once(&mut self, partition: &PartitionName) -> Result<Offset, ClientError> {
        self.target.refresh(&[&partition.0]).await?;
        let mut edges = self.target.edges([partition], Edge::Beginning, Isolation::ReadUncommitted).await;
        edges.remove(partition).unwrap_or(Ok(Offset::ZERO))
    }

    /// Returns the first of some offsets that may have a record of another producer.
    async fn search(
        &mut self,
        partition: &PartitionName,
        offsets: Range<Offset>,
        gap: &Gap,
        deadline: &mut Instant,
    ) -> Option<Offset> {
        while !offsets.is_empty() {
            match self.search_once(partition, offsets.clone(), gap).await {
                Ok(found) => return found,
                Err(error) if should_retry(&error, deadline) => tokio::time::sleep(RETRY_PAUSE).await,
                Err(error) => {
                    let (topic, partition) = partition;
                    tracing::warn!(topic, partition, %error, "cannot tell who wrote some records of the target; groups stay before them");
                    return Some(offsets.start);
                }
            }
        }
        None
    }

    async fn search_once(
        &mut self,
        partition: &PartitionName,
        offsets: Range<Offset>,
        gap: &Gap,
    ) -> Result<Option<Offset>, ClientError> {
        let log_start = self.log_start_once(partition).await?;
        let (route, isolation) = (self.target.route(partition)?, Isolation::ReadUncommitted);
        // No foreign record precedes `next`.
        let mut next = offsets.start.max(log_start);
        read(&mut self.target, (&route, isolation), (next, offsets.end), |batch, _| {
            let header = batch.header();
            let is_own = header.producer_id == gap.producer || Some(header.producer_id) == gap.former_producer;
            let is_harmless = is_own || header.records_count == 0;
            next = next.max(if is_harmless { header.next_offset() } else { header.base_offset });
            Ok(is_harmless && next < offsets.end)
        })
        .await?;
        Ok((next < offsets.end).then_some(next))
    }
}

/// Returns whether a failed read is repeated. Time in which the target is unavailable does not count for the deadline.
fn should_retry(error: &ClientError, deadline: &mut Instant) -> bool {
    if error.is_unknown_topic() || error.code() == Some(ErrorCode::OffsetOutOfRange) {
        return Instant::now() < *deadline;
    }
    if error.is_retriable() {
        *deadline = Instant::now() + RETRY_MAX;
    }
    error.is_retriable()
}
