//! Fetches the new batches of partitions and uploads them as chunks, without decompressing them.
//!
//! A tombstone that comes and goes unseen would leave its key alive in an older chunk. It leaves a gap in the offsets, and
//! the cleaner has removed the key's values before. So after a gap, the chunks are compared with the partition. Where
//! gaps are common, Ottla's report of removed tombstones takes their place.

use std::cell::{Cell, RefCell};
use std::collections::BTreeSet;
use std::time::Duration;

use anyhow::{Context, Result};
use ottla_archive::manifest::{Chunk, Log, Topic, Topics};
use ottla_archive::retain;
use ottla_client::admin::members::PartitionName;
use ottla_client::relay::Relay;
use ottla_client::{Admin, Edge, Isolation, Offsets};
use ottla_records::{BatchView, batches};
use tokio::time::{Instant, sleep_until};

use crate::cluster::{edges, logs};
use crate::lease::Lease;
use crate::source::{Read, Source, advance};
use crate::{Cluster, Progress, metadata, now, parallelism};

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
    pub(crate) cluster: &'a Cluster,
    lease: &'a Lease<'a>,
    progress: Progress<'a>,
    /// The offsets copied, and the offsets to copy.
    offsets: Cell<(u64, u64)>,
    chunks: Cell<u64>,
    /// When the rate limit allows the next upload.
    turn: Cell<Instant>,
    pub(crate) bytes: Cell<u64>,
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
            let mut source = self.source(relay, &name, topic);
            let exists = self.update(&mut source, topic, &mut log, round).await;
            let exists = exists.with_context(|| format!("cannot back up {}-{}", name.0, name.1))?;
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

    pub(crate) fn source<'s>(&self, relay: &'s mut Relay, name: &'s PartitionName, topic: &'s Topic) -> Source<'s> {
        Source {
            relay,
            name,
            topic_id: &topic.id,
            fetch_bytes_max: self.chunk_bytes(),
            isolation: Isolation::ReadCommitted,
        }
    }

    /// Extends the copy of a partition, or replaces it if compaction requires that. Returns whether the partition exists.
    async fn update(&self, source: &mut Source<'_>, topic: &Topic, log: &mut Log, round: &Round) -> Result<bool> {
        let is_compacted = topic.tombstone_ms.is_some();
        let has_doubled = is_compacted && !round.is_last && log.has_doubled(self.chunk_bytes() as u64);
        let is_imported = metadata::is_imported(topic);
        for is_full in [has_doubled || self.predates_full_copy(log), true] {
            if !self.copy_log(source, topic, log, round, is_full).await? {
                return Ok(false);
            }
            if is_imported && !is_compacted {
                log.gap_end = log.gap_end.min(log.removals.map_or(0, |(before, _)| before));
            }
            // A gap in the last round may also be a value that was replaced after the backup's time, which no comparison shows.
            if log.may_lack_tombstones && (!round.is_last || is_imported) {
                log.may_lack_tombstones = !self.is_intact(source, log).await?;
            }
            if round.is_last || !log.may_lack_tombstones {
                break;
            }
        }
        self.record(source.name, log);
        Ok(true)
    }

    /// Returns whether the partition still has all records of its copy. Compaction only removes, so counting is enough.
    async fn is_intact(&self, source: &mut Source<'_>, log: &Log) -> Result<bool> {
        let mut from = log.start;
        for (index, chunk) in log.chunks.iter().enumerate() {
            let to = if index + 1 == log.chunks.len() { log.end } else { chunk.end };
            let mut left = 0;
            let count = |batch: &BatchView<'_>| {
                left += i64::from(batch.header().records_count);
                Ok(())
            };
            let Some(scanned) = source.scan(from..to, count).await? else { return Ok(false) };
            if left == 0 || left != chunk.records {
                // The chunk may begin before the log start, or have no count.
                let bytes = self.stored(chunk).await?;
                let headers = batches(&bytes).map_while(Result::ok).map(|batch| *batch.header());
                let retained = headers.filter(|header| scanned.start < header.next_offset().0);
                if left != retained.map(|header| i64::from(header.records_count)).sum::<i64>() {
                    return Ok(false);
                }
            }
            from = to;
        }
        Ok(true)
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
        source: &mut Source<'_>,
        topic: &Topic,
        log: &mut Log,
        round: &Round,
        is_full: bool,
    ) -> Result<bool> {
        let name = source.name;
        let mut buffer = Vec::new();
        let mut target = round.ends[name].0;
        let mut is_from_start = log.chunks.is_empty();
        loop {
            let before = log.end;
            match source.read(log, target).await? {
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
                    log.on_removals(fetched.removals.map(|(before, stamp)| (before.0, stamp)));
                    let heeds_gaps = log.may_lack_tombstones || !are_gaps_harmless(topic, log, round);
                    advance(log, &fetched)?.iter().for_each(|batch| buffer.extend(batch.bytes()));
                    log.may_lack_tombstones &= heeds_gaps;
                    self.count(log.end.min(target) - before, 0);
                    if target <= log.end {
                        break;
                    }
                }
                found => {
                    if matches!(found, Read::Truncated) {
                        self.warn(format!("{}-{} was truncated, and has been copied anew", name.0, name.1));
                        log.truncated_at = Some(round.time);
                        log.start = source.edge(Edge::Beginning).await?;
                        target = source.edge(Edge::End).await?;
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
        }
        log.copied_at = round.time;
        if is_from_start {
            log.full_bytes = log.bytes() + buffer.len() as u64;
        }
        self.upload(name, log, buffer).await.map(|()| true)
    }

    /// Uploads the batches up to the log's end, and records the log in the lease.
    async fn upload(&self, name: &PartitionName, log: &mut Log, mut bytes: Vec<u8>) -> Result<()> {
        if !bytes.is_empty() {
            // Otherwise a quiet partition would gain a tiny chunk with every backup.
            if let Some(last) = log.chunks.pop_if(|last| last.bytes < self.chunk_bytes() as u64 / 16) {
                bytes = [self.stored(&last).await?, bytes].concat();
            }
            log.chunks.push(self.put(bytes, false).await?);
        }
        self.record(name, log);
        Ok(())
    }

    /// Uploads batches as a new chunk.
    pub(crate) async fn put(&self, bytes: Vec<u8>, is_tail: bool) -> Result<Chunk> {
        let archive = self.lease.archive;
        let number = self.chunks.replace(self.chunks.get() + 1);
        let chunk = Chunk { is_tail, ..Chunk::describe(&self.lease.run, number, &bytes) };
        let turn = self.turn.get().max(Instant::now());
        self.turn.set(turn + Duration::from_secs_f64(chunk.bytes as f64 / archive.store.config.upload_rate_max as f64));
        sleep_until(turn).await;
        archive.put_chunk(&chunk, bytes).await?;
        self.bytes.set(self.bytes.get() + chunk.bytes);
        Ok(chunk)
    }

    async fn stored(&self, chunk: &Chunk) -> Result<Vec<u8>> {
        self.lease.archive.chunk(chunk).await.context("the last backup is unusable; --full starts anew")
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

    pub(crate) fn chunk_bytes(&self) -> usize {
        self.lease.archive.store.config.chunk_bytes as usize
    }
}

/// Returns whether a gap needs no comparison unless the leader reports a removal.
fn are_gaps_harmless(topic: &Topic, log: &Log, round: &Round) -> bool {
    match topic.tombstone_ms {
        // Imports leave gaps in place of markers and aborted records.
        None => metadata::is_imported(topic),
        // The copy will get the record that has replaced the missing one, and the restored topic will be compacted too. An
        // import's last round relies on the comparison, which fails if the chunks still have replaced records.
        Some(_) => log.removals.is_some() && !round.is_last && !metadata::is_imported(topic),
    }
}
