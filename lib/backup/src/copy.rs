//! Fetches the new batches of partitions and uploads them as chunks, without decompressing them.

use std::cell::{Cell, RefCell};
use std::collections::BTreeSet;
use std::time::Duration;

use anyhow::{Context, Result, ensure};
use ottla_archive::manifest::{Chunk, Log, Topics};
use ottla_archive::retain;
use ottla_client::admin::members::PartitionName;
use ottla_client::relay::{FetchLimits, Fetched, Found, Position, Relay};
use ottla_client::{Admin, ClientError, Edge, ErrorCode, Isolation, LeaderEpoch, Offset, Offsets};
use ottla_records::Decompressor;
use tokio::time::{Instant, sleep, sleep_until};

use crate::cluster::{edges, logs, retry};
use crate::lease::Lease;
use crate::{Cluster, Progress, now, parallelism};

/// How long a partition may deliver nothing, as under a quota or from a slow tier, before the backup fails.
const STALL_MAX: Duration = Duration::from_secs(300);

/// The offsets to copy.
pub(crate) struct Round {
    pub(crate) time: i64,
    pub(crate) starts: Offsets,
    pub(crate) ends: Offsets,
    /// Set once the backup's time is chosen. Chunks must be kept after that, because the brokers may no longer have
    /// the records of that time.
    pub(crate) is_last: bool,
}

/// The state that the copies of all partitions share.
pub(crate) struct Copier<'a> {
    cluster: &'a Cluster,
    lease: &'a Lease<'a>,
    progress: Progress<'a>,
    /// The offsets copied, and the offsets to copy.
    offsets: Cell<(u64, u64)>,
    chunks: Cell<u64>,
    /// When the rate limit allows the next upload.
    turn: Cell<Instant>,
    pub(crate) bytes: Cell<u64>,
}

/// The outcome of a fetch.
enum Read {
    Batches(Fetched),
    /// The records before this offset have been deleted.
    StartsAt(i64),
    Truncated,
    TopicGone,
}

impl Round {
    pub(crate) async fn observe(admin: &mut Admin, topics: &Topics) -> Result<Round> {
        let time = now();
        let starts = edges(admin, topics, Edge::Beginning, Isolation::ReadCommitted).await?;
        Ok(Round {
            time,
            starts,
            ends: edges(admin, topics, Edge::End, Isolation::ReadCommitted).await?,
            is_last: false,
        })
    }

    /// Returns whether compaction requires a new copy of a partition that ends at `end`.
    fn starts_over(&self, log: &Log, end: i64, tombstone_ms: Option<i64>, chunk_bytes: u64) -> bool {
        let is_outdated = tombstone_ms.is_some_and(|lifetime| log.is_outdated(lifetime, chunk_bytes, now()));
        !self.is_last && (log.may_lack_tombstones || (log.end < end && is_outdated))
    }
}

impl<'a> Copier<'a> {
    pub(crate) fn new(cluster: &'a Cluster, lease: &'a Lease<'a>, progress: Progress<'a>) -> Copier<'a> {
        let (offsets, chunks, bytes) = Default::default();
        Copier { cluster, lease, progress, offsets, chunks, turn: Instant::now().into(), bytes }
    }

    /// Brings the lease's copies up to date. Returns the partitions that were found truncated or deleted.
    pub(crate) async fn copy(&self, mut topics: Topics, round: &Round) -> Result<BTreeSet<PartitionName>> {
        retain::inherit(&mut topics, self.lease.topics.take());
        self.lease.topics.replace(topics.clone());
        logs(&topics).for_each(|(name, log)| self.count(0, round.ends[&name].0 - log.end.max(round.starts[&name].0)));
        let altered = RefCell::new(BTreeSet::new());
        let work = async |relay: &mut Relay, (name, earlier): (PartitionName, &Log)| {
            let (topic, mut log) = (&topics[&name.0], earlier.clone());
            self.start_at(&name, &mut log, round.starts[&name].0);
            let is_full = self.predates_full_copy(&log)
                || round.starts_over(&log, round.ends[&name].0, topic.tombstone_ms, self.chunk_bytes() as u64);
            let exists = self.copy_log(relay, (&name, &topic.id), &mut log, round, is_full).await;
            let exists = exists.with_context(|| format!("cannot back up {}-{}", name.0, name.1))?;
            let is_extended = round.is_last && !earlier.chunks.is_empty() && earlier.end < log.end;
            if is_extended && topic.tombstone_ms.is_some_and(|lifetime| lifetime <= now() - earlier.copied_at) {
                self.warn(format!(
                    "topic {}: the backup took longer than delete.retention.ms, so keys that were \
                     deleted meanwhile may be restored; raise that setting",
                    name.0
                ));
                log.may_lack_tombstones = true;
                self.record(&name, &log);
            }
            if !exists {
                self.warn(format!("topic {} was deleted during the backup", name.0));
            }
            if !exists || log.truncated_at != earlier.truncated_at {
                altered.borrow_mut().insert(name);
            }
            Ok(())
        };
        self.cluster.for_each(parallelism(self.chunk_bytes() as u64), logs(&topics), work).await?;
        Ok(altered.take())
    }

    /// Returns whether this is a full copy, and the log has chunks from before it.
    fn predates_full_copy(&self, log: &Log) -> bool {
        let runs = self.lease.full_runs.borrow();
        !runs.is_empty() && log.chunks.iter().any(|chunk| !runs.contains(&chunk.run))
    }

    /// Copies one partition, and returns whether it still exists. It always fetches once where the last copy ended,
    /// because that reveals a truncation.
    async fn copy_log(
        &self,
        relay: &mut Relay,
        (name, id): (&PartitionName, &str),
        log: &mut Log,
        round: &Round,
        is_full: bool,
    ) -> Result<bool> {
        let (mut buffer, mut target, mut advanced) = (Vec::new(), round.ends[name].0, Instant::now());
        let mut is_from_start = log.chunks.is_empty();
        loop {
            ensure!(
                advanced.elapsed() < STALL_MAX,
                "the leader has sent nothing from offset {} for {STALL_MAX:?}",
                log.end
            );
            let before = log.end;
            match self.read(relay, name, id, log).await? {
                Read::TopicGone => return Ok(false),
                Read::StartsAt(start) if round.is_last => {
                    self.warn(format!("{}-{}: offsets {before} to {} were deleted during the backup, so restored groups may skip them", name.0, name.1, start - 1));
                    log.skip_to(start);
                }
                Read::StartsAt(start) => {
                    buffer.clear();
                    self.start_at(name, log, start);
                }
                Read::Batches(fetched) if is_from_start || !is_full => {
                    append(&fetched, log, &mut buffer)?;
                    self.count(log.end.min(target) - before, 0);
                    if target <= log.end {
                        break;
                    }
                }
                found => {
                    if matches!(found, Read::Truncated) {
                        self.warn(format!("{}-{} was truncated, and has been copied anew", name.0, name.1));
                        log.truncated_at = Some(round.time);
                        log.start = edge(relay, name, Edge::Beginning).await?;
                        target = edge(relay, name, Edge::End).await?;
                    }
                    log.start_over();
                    self.count(0, before - log.end);
                    (buffer, is_from_start) = (Vec::new(), true);
                }
            }
            if is_from_start {
                (log.copied_at, log.full_bytes) = (round.time, log.bytes() + buffer.len() as u64);
            }
            if self.chunk_bytes() <= buffer.len() {
                self.upload(name, log, std::mem::take(&mut buffer)).await?;
            }
            if before == log.end { sleep(Duration::from_millis(50)).await } else { advanced = Instant::now() }
        }
        log.copied_at = round.time;
        if is_from_start {
            log.full_bytes = log.bytes() + buffer.len() as u64;
        }
        self.upload(name, log, buffer).await.map(|()| true)
    }

    async fn read(&self, relay: &mut Relay, name: &PartitionName, id: &str, log: &Log) -> Result<Read> {
        let position =
            Position { offset: Offset(log.end), last_epoch: log.epoch.map_or(LeaderEpoch::NONE, LeaderEpoch) };
        let bytes_max = self.chunk_bytes();
        let limits = FetchLimits {
            isolation: Isolation::ReadCommitted,
            wait: Duration::ZERO,
            bytes_max,
            partition_bytes_max: bytes_max,
        };
        let mut attempts = 0;
        retry(async || {
            attempts += 1;
            let is_stale = 1 < attempts || relay.route(name).is_err();
            let refreshed = if is_stale { relay.refresh(&[&name.0]).await } else { Ok(()) };
            let route = match refreshed.and_then(|()| relay.route(name)) {
                // One broker may merely not have heard of a new topic yet.
                Err(error) if error.is_unknown_topic() && 5 < attempts => return Ok(Read::TopicGone),
                Ok(route) if route.topic_id.to_string() != id => return Ok(Read::TopicGone),
                route => route?,
            };
            let mut link = relay.lend(route.leader);
            let results = link.fetch(&[(route, position)], limits).await;
            relay.take_back(link);
            match results?.pop().expect("every partition has a result") {
                Ok(Found::Batches(fetched)) => Ok(Read::Batches(fetched)),
                Ok(Found::Truncated(_)) => Ok(Read::Truncated),
                Err(ClientError::Refused { code: ErrorCode::OffsetOutOfRange, .. }) => {
                    let start = edge(relay, name, Edge::Beginning).await?;
                    Ok(if log.end < start { Read::StartsAt(start) } else { Read::Truncated })
                }
                Err(error) => Err(error.into()),
            }
        })
        .await
    }

    /// Uploads the batches up to the log's end, and records the log in the lease.
    async fn upload(&self, name: &PartitionName, log: &mut Log, mut bytes: Vec<u8>) -> Result<()> {
        let archive = self.lease.archive;
        if !bytes.is_empty() {
            // Otherwise a quiet partition would gain a tiny chunk with every backup.
            if let Some(last) = log.chunks.pop_if(|last| last.bytes < self.chunk_bytes() as u64 / 16) {
                bytes = [archive.chunk(&last).await.context("the last backup is unusable; --full starts anew")?, bytes]
                    .concat();
            }
            let chunk = Chunk::describe(&self.lease.run, self.chunks.replace(self.chunks.get() + 1), &bytes);
            let turn = self.turn.get().max(Instant::now());
            self.turn
                .set(turn + Duration::from_secs_f64(chunk.bytes as f64 / archive.store.config.upload_rate_max as f64));
            sleep_until(turn).await;
            archive.put_chunk(&chunk, bytes).await?;
            self.bytes.set(self.bytes.get() + chunk.bytes);
            log.chunks.push(chunk);
        }
        self.record(name, log);
        Ok(())
    }

    fn record(&self, name: &PartitionName, log: &Log) {
        let mut topics = self.lease.topics.borrow_mut();
        topics.get_mut(&name.0).expect("the lease has the round's topics").logs[name.1 as usize] = log.clone();
    }

    fn start_at(&self, (topic, number): &PartitionName, log: &mut Log, start: i64) {
        if let missed @ 1.. = log.start_at(start) {
            self.warn(format!("{topic}-{number}: {missed} offsets were deleted before any backup had them"));
        }
    }

    fn count(&self, copied: i64, found: i64) {
        let (done, total) = self.offsets.get();
        let (done, total) = (done + copied.max(0).unsigned_abs(), total + found.max(0).unsigned_abs());
        self.offsets.set((done, total));
        (self.progress)(done, total);
    }

    fn warn(&self, message: String) {
        self.lease.warnings.borrow_mut().insert(message);
    }

    fn chunk_bytes(&self) -> usize {
        self.lease.archive.store.config.chunk_bytes as usize
    }
}

/// Appends the committed batches and the markers to the buffer, and advances the log's end.
fn append(fetched: &Fetched, log: &mut Log, buffer: &mut Vec<u8>) -> Result<()> {
    let visible = fetched.visible(&mut Decompressor::new())?;
    let Some(next) = visible.next else { return Ok(()) };
    let mut batches = visible.batches;
    batches.extend(fetched.markers().filter(|marker| marker.header().base_offset < next.offset));
    batches.sort_by_key(|batch| batch.header().base_offset);
    batches.iter().filter(|batch| 0 < batch.header().records_count).for_each(|batch| buffer.extend(batch.bytes()));
    (log.end, log.epoch) = (next.offset.0, Some(next.last_epoch.0));
    Ok(())
}

async fn edge(relay: &mut Relay, name: &PartitionName, edge: Edge) -> Result<i64> {
    let mut found = Box::pin(relay.edges([name], edge, Isolation::ReadCommitted)).await;
    Ok(found.remove(name).context("the leader did not report its offsets")??.0)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_compacted_partition_starts_over_only_before_the_time_is_fixed() {
        let rounds =
            [false, true].map(|is_last| Round { time: 0, starts: Offsets::new(), ends: Offsets::new(), is_last });
        let decide = |log: Log, end| rounds.each_ref().map(|round| round.starts_over(&log, end, Some(0), 1));
        assert_eq!(decide(Log::default(), 1), [true, false]);
        assert_eq!(decide(Log::default(), 0), [false, false]);
        assert_eq!(decide(Log { may_lack_tombstones: true, ..Log::default() }, 0), [true, false]);
    }
}
