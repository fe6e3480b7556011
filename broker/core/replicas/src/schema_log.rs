//! Keeps this broker's copy of the schema registry's topic, for topics that ask for schema validation.
//!
//! Nothing runs until such a topic is written to. The topic is then read in rounds, each up to its end, by one task at a
//! time. A batch with an unknown id waits for a round that began after it was checked, and all waiting batches share that
//! round. Reading from the topic's leader is in [`crate::leader`].

use std::sync::Arc;

use arc_swap::ArcSwap;
use ottla_commit_log::compaction::Removals;
use ottla_controller::METADATA_DISK;
use ottla_peers::Peers;
use ottla_records::{AbortedFilter, BatchError, Decompressor, stored_batches};
use ottla_schema_check::Schemas;
use ottla_vocabulary::{Duration, Instant, Offset, PartitionIndex, TopicId};
use ottla_waiting::{Watched, Work, before, ranks};

use crate::leader::{Chunk, Leader};
use crate::replicas::Replicas;

/// Every registry uses only this partition.
const PARTITION: PartitionIndex = PartitionIndex(0);

const FETCH_BYTES_MAX: u32 = 1 << 20;

/// The shortest time from one round to the next. It bounds the load that producers with unknown ids can cause.
const ROUND_INTERVAL: Duration = Duration::from_millis(50);

/// A produce starts a round in the background if the last is this old, so that deleted schemas stop passing.
const REFRESH_AFTER: Duration = Duration::from_secs(5);

/// An older copy is rebuilt from the start, because a leader of Apache Kafka does not report removed tombstones.
const RELOAD_AFTER: Duration = Duration::from_secs(3600);

/// How long a batch waits for a round. A round that takes longer goes on, and serves the producer's retry.
const WAIT_MAX: Duration = Duration::from_secs(10);

/// The limit for one decompressed batch of the topic.
const BATCH_BYTES_MAX: u64 = 64 << 20;
/// A longer key or value is cut short, and then skipped as malformed. A schema has 1 MiB at most, before it is escaped.
const FIELD_BYTES_MAX: usize = 8 << 20;

/// The copy of the registry's topic, and the progress of reading it.
#[derive(Debug)]
pub(crate) struct SchemaLog {
    schemas: ArcSwap<Schemas>,
    rounds: Watched<Rounds>,
    peers: Peers,
}

#[derive(Debug, Default)]
struct Rounds {
    /// The number of the last round that was asked for. The task runs while this is above `ended`.
    wanted: u64,
    begun: u64,
    ended: u64,
    last_begin: Option<Instant>,
    /// Why the last round failed, if it did.
    failure: Option<String>,
    position: Option<Position>,
}

/// How far the copy reaches.
#[derive(Clone, Copy, Debug)]
struct Position {
    topic: TopicId,
    next: Offset,
    read_at: Instant,
}

impl SchemaLog {
    pub(crate) fn new(peers: Peers) -> SchemaLog {
        let rounds = Watched::new(ranks::PUBLISHED_STATE, Rounds::default(), Offset::ZERO);
        SchemaLog { schemas: ArcSwap::default(), rounds, peers }
    }
}

impl Replicas {
    /// Returns the schemas that have been read so far.
    pub(crate) fn known_schemas(self: &Arc<Self>, now: Instant) -> Arc<Schemas> {
        let is_old = |rounds: &Rounds| {
            rounds.wanted == rounds.ended && rounds.last_begin.is_some_and(|begin| begin + REFRESH_AFTER <= now)
        };
        if self.admission.schema_log.rounds.read(is_old) {
            self.request_round();
        }
        self.admission.schema_log.schemas.load_full()
    }

    /// Waits until the known schemas include all that were registered before this call.
    pub(crate) async fn read_schemas(self: &Arc<Self>) -> Result<(), String> {
        let round = self.request_round();
        let outcome = |rounds: &mut Rounds, _| (round <= rounds.ended).then(|| rounds.failure.clone());
        let ended =
            before(self.env.disks.sleep(WAIT_MAX), self.admission.schema_log.rounds.until(Offset::ZERO, outcome)).await;
        let Some(why) = ended.unwrap_or_else(|| Some("it is still being read".to_owned())) else { return Ok(()) };
        Err(format!("the topic {} cannot be read: {why}", self.env.view.config().ottla.schemas.topic))
    }

    /// Returns the number of a round that has not begun yet, and makes sure that it will run.
    fn request_round(self: &Arc<Self>) -> u64 {
        let (round, was_idle) = self.admission.schema_log.rounds.update(|rounds| {
            let was_idle = rounds.wanted == rounds.ended;
            rounds.wanted = rounds.begun + 1;
            (rounds.wanted, was_idle)
        });
        if was_idle {
            self.env.spawn(Arc::clone(self).run_rounds());
        }
        round
    }

    async fn run_rounds(self: Arc<Self>) {
        let (runtime, rounds) = (self.env.disks.runtime(), &self.admission.schema_log.rounds);
        loop {
            if let Some(begin) = rounds.read(|rounds| rounds.last_begin) {
                runtime.sleep_until(begin + ROUND_INTERVAL).await;
            }
            let now = runtime.now().instant;
            let (position, earlier_failure) = rounds.update(|rounds| {
                (rounds.begun, rounds.last_begin) = (rounds.begun + 1, Some(now));
                (rounds.position, rounds.failure.clone())
            });
            let topic = self.env.view.config().ottla.schemas.topic.clone();
            let failure = self.read_to_end(&topic, position, now).await.err();
            if let Some(failure) = failure.as_ref().filter(|_| failure != earlier_failure) {
                tracing::warn!(%topic, "cannot read the schema registry's topic: {failure}");
            }
            let (is_idle, woken) = rounds.update_and_wake(|rounds| {
                (rounds.ended, rounds.failure) = (rounds.begun, failure);
                rounds.wanted == rounds.ended
            });
            drop(woken);
            if is_idle {
                return;
            }
        }
    }

    /// Runs one round. A copy that is rebuilt replaces the current one only when it is complete.
    async fn read_to_end(&self, topic: &str, position: Option<Position>, now: Instant) -> Result<(), String> {
        let log = &self.admission.schema_log;
        let missing = "it does not exist; start a schema registry on this cluster, or set ottla.schema.topic";
        let topic = self.env.view.image().topics.by_text(topic).ok_or(missing)?.id;
        let leader = Leader::find(self, &log.peers, topic, PARTITION).ok_or("it has no leader")?;
        let (start, end) = leader.offsets().await?;
        let is_valid = |position: &Position| {
            position.topic == topic && (start..=end).contains(&position.next) && now < position.read_at + RELOAD_AFTER
        };
        let mut position = position.filter(is_valid);
        let mut known = Removals::default();
        let (mut schemas, mut next) = match position {
            Some(position) => (log.schemas.load_full(), position.next),
            None => (Arc::default(), start),
        };
        let advance = |next| {
            let position = Position { topic, next, read_at: now };
            log.rounds.update(|rounds| rounds.position = Some(position));
        };
        while next < end {
            let (chunk, into) = (leader.fetch(next, FETCH_BYTES_MAX).await?, Arc::clone(&schemas));
            let removals = chunk.removals.unwrap_or_default();
            if (position.is_some() || start < next) && removals.are_missed(next, known) {
                position.take().ok_or("compaction removed tombstones while it was read")?;
                schemas = Arc::default();
                next = start;
                continue;
            }
            known = removals;
            let replayed = self.env.disks.later(METADATA_DISK, Work::Load, move || replay(chunk, next, &into)).await;
            next = match replayed {
                Ok(reached) if next < reached => reached,
                Ok(_) => return Err(format!("its leader returned no records at offset {next}")),
                Err(error) => return Err(format!("at offset {next}: {error}")),
            };
            if position.is_some() {
                advance(next);
            }
        }
        log.schemas.store(schemas);
        advance(next);
        Ok(())
    }
}

/// Replays the committed records from `next` on, and returns the offset after the last complete batch.
fn replay(chunk: Chunk, mut next: Offset, schemas: &Schemas) -> Result<Offset, BatchError> {
    let (mut filter, mut decompressor) = (AbortedFilter::new(chunk.aborted), Decompressor::new());
    for batch in stored_batches(&chunk.bytes) {
        let batch = match batch {
            Err(BatchError::Partial { .. }) => break,
            batch => batch?,
        };
        if filter.shows(&batch, &mut decompressor)? {
            let mut records = batch.stream(&mut decompressor, BATCH_BYTES_MAX)?;
            while let Some(record) = records.next_record()? {
                let key = records.field_up_to(FIELD_BYTES_MAX)?;
                let value = records.field_up_to(FIELD_BYTES_MAX)?;
                if next <= record.offset
                    && let Err(skipped) = schemas.replay(&key.unwrap_or_default(), value.as_deref())
                {
                    tracing::debug!("skipped record {} of the schema registry's topic: {}", record.offset, skipped.0);
                }
            }
        }
        next = next.max(batch.header().next_offset());
    }
    Ok(next)
}
