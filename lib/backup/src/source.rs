//! Fetches the batches of one partition from its leader, across changes of leaders.

use std::ops::Range;
use std::time::Duration;

use anyhow::{Context, Result, ensure};
use ottla_archive::manifest::Log;
use ottla_client::admin::members::PartitionName;
use ottla_client::relay::{FetchLimits, Fetched, Found, Position, Relay};
use ottla_client::{ClientError, Edge, ErrorCode, Isolation, LeaderEpoch, Offset};
use ottla_records::{BatchView, Decompressor};
use tokio::time::{Instant, sleep};

use crate::cluster::retry;

/// How long a partition may deliver nothing, as under a quota or from a slow tier, before the backup fails.
const STALL_MAX: Duration = Duration::from_secs(300);

/// A partition of the original cluster.
pub(crate) struct Source<'a> {
    pub(crate) relay: &'a mut Relay,
    pub(crate) name: &'a PartitionName,
    pub(crate) topic_id: &'a str,
    pub(crate) fetch_bytes_max: usize,
    pub(crate) isolation: Isolation,
}

/// The outcome of a fetch.
pub(crate) enum Read {
    Batches(Fetched),
    /// The records before this offset have been deleted.
    StartsAt(i64),
    Truncated,
    TopicGone,
}

impl Source<'_> {
    /// Fetches at the end of a copy. Waits for a batch while the copy ends before `target`.
    pub(crate) async fn read(&mut self, log: &Log, target: i64) -> Result<Read> {
        let began = Instant::now();
        loop {
            match self.fetch(log).await? {
                Read::Batches(fetched) if log.end < target && is_empty(&fetched)? => {}
                found => return Ok(found),
            }
            ensure!(
                began.elapsed() < STALL_MAX,
                "the leader has sent nothing from offset {} for {STALL_MAX:?}",
                log.end
            );
            sleep(Duration::from_millis(50)).await;
        }
    }

    /// Visits the batches that a copy of these offsets would have. Returns the bounds and the gaps of that copy, or `None`
    /// if the partition was truncated or deleted.
    pub(crate) async fn scan(
        &mut self,
        offsets: Range<i64>,
        mut visit: impl FnMut(&BatchView<'_>) -> Result<()>,
    ) -> Result<Option<Log>> {
        let mut log = Log { start: offsets.start, end: offsets.start, ..Log::default() };
        while log.end < offsets.end {
            match self.read(&log, offsets.end).await? {
                Read::Batches(fetched) => {
                    let batches = advance(&mut log, &fetched)?;
                    batches
                        .iter()
                        .filter(|batch| batch.header().base_offset.0 < offsets.end)
                        .try_for_each(&mut visit)?;
                }
                Read::StartsAt(start) => drop(log.start_at(start)),
                Read::Truncated | Read::TopicGone => return Ok(None),
            }
        }
        Ok(Some(log))
    }

    pub(crate) async fn edge(&mut self, edge: Edge) -> Result<i64> {
        let mut found = Box::pin(self.relay.edges([self.name], edge, Isolation::ReadCommitted)).await;
        Ok(found.remove(self.name).context("the leader did not report its offsets")??.0)
    }

    async fn fetch(&mut self, log: &Log) -> Result<Read> {
        let position =
            Position { offset: Offset(log.end), last_epoch: log.epoch.map_or(LeaderEpoch::NONE, LeaderEpoch) };
        let limits = FetchLimits {
            isolation: self.isolation,
            wait: Duration::ZERO,
            bytes_max: self.fetch_bytes_max,
            partition_bytes_max: self.fetch_bytes_max,
        };
        let mut attempts = 0;
        retry(async || {
            attempts += 1;
            let is_stale = 1 < attempts || self.relay.route(self.name).is_err();
            let refreshed = if is_stale { self.relay.refresh(&[&self.name.0]).await } else { Ok(()) };
            let route = match refreshed.and_then(|()| self.relay.route(self.name)) {
                // One broker may merely not have heard of a new topic yet.
                Err(error) if error.is_unknown_topic() && 5 < attempts => return Ok(Read::TopicGone),
                Ok(route) if route.topic_id.to_string() != self.topic_id => return Ok(Read::TopicGone),
                route => route?,
            };
            let mut link = self.relay.lend(route.leader);
            let results = link.fetch_with_removals(&[(route, position)], limits).await;
            self.relay.take_back(link);
            match results?.pop().expect("every partition has a result") {
                Ok(Found::Batches(fetched)) => Ok(Read::Batches(fetched)),
                Ok(Found::Truncated(_)) => Ok(Read::Truncated),
                Err(ClientError::Refused { code: ErrorCode::OffsetOutOfRange, .. }) => {
                    let start = self.edge(Edge::Beginning).await?;
                    Ok(if log.end < start { Read::StartsAt(start) } else { Read::Truncated })
                }
                Err(error) => Err(error.into()),
            }
        })
        .await
    }
}

/// Moves the end of a copy past a fetch. Returns its committed batches and its markers, except for empty ones.
pub(crate) fn advance<'a>(log: &mut Log, fetched: &'a Fetched) -> Result<Vec<BatchView<'a>>> {
    let visible = fetched.visible(&mut Decompressor::new())?;
    let mut batches = visible.batches;
    let is_read = |batch: &BatchView<'_>| visible.next.is_some_and(|next| batch.header().base_offset < next.offset);
    for batch in fetched.batches().take_while(is_read) {
        log.on_batch(batch.header());
        batches.extend(batch.header().attributes.is_control().then_some(batch));
    }
    batches.sort_by_key(|batch| batch.header().base_offset);
    batches.retain(|batch| 0 < batch.header().records_count);
    Ok(batches)
}

/// Returns whether a fetch has no batch. Fails if its first batch is damaged.
fn is_empty(fetched: &Fetched) -> Result<bool> {
    Ok(fetched.batches().next().is_none() && fetched.visible(&mut Decompressor::new())?.next.is_none())
}
