//! Appends the records of decisions to the metadata log, and syncs it.
//!
//! The records of a decision form one batch, which is replayed as soon as it is in the log. If the batch is too large
//! or the disk is full, the request fails and nothing changes. Any other failure ends this node's leadership.

use std::sync::atomic::Ordering;

use ottla_commit_log::{FileError, FlushOutcome, FlushWork};
use ottla_config::BrokerConfig;
use ottla_metadata::Image;
use ottla_metadata::decide::leadership::UNCLEAN_ELECTION;
use ottla_metadata::decide::{RECORDS_MAX, Record};
use ottla_metadata::image::LeaderRecovery;
use ottla_metadata::log::{BATCH_BYTES_MAX, encode_batch_by};
use ottla_quorum::Event;
use ottla_replicated::Machine;
use ottla_vocabulary::{Duration, Instant, NodeId, Now, Offset, PartitionIndex, TopicId};
use ottla_wire::{ErrorCode, MetadataRecord};

use crate::{CommitPoint, Controller, MetadataLogError};

/// The delay before a flush is retried after a transient error, such as too many open files.
const FLUSH_BACKOFF: Duration = Duration::from_millis(100);
/// How long a leader may refuse decisions. Meanwhile no ISR shrinks and no broker is fenced.
const REFUSING_MAX: Duration = Duration::from_secs(5);

impl Controller {
    /// Appends the records of one decision as one batch and replays them. Returns the log position that the reply
    /// depends on.
    ///
    /// # Errors
    /// When nothing was appended: there are too many records, the disk failed, or this node is no longer the leader.
    pub fn append(&mut self, records: &[Record], now: Now) -> Result<CommitPoint, ErrorCode> {
        self.append_whole(records, now);
        self.commit_point()
    }

    /// Like [`Controller::append`], but for any number of records that need not be atomic.
    ///
    /// # Errors
    /// When the disk fails or this node is no longer the leader. Some of the records may have been appended.
    pub fn append_independent(&mut self, records: &[Record], now: Now) -> Result<CommitPoint, ErrorCode> {
        self.append_in_parts(records, now);
        self.commit_point()
    }

    /// Appends records as one batch or not at all. A failure is stored in `refusal`.
    pub(crate) fn append_whole(&mut self, records: &[Record], now: Now) {
        if !self.may_append(records) {
            return;
        }
        if RECORDS_MAX < records.len() {
            self.refusal = Some(ErrorCode::PolicyViolation);
            return;
        }
        match self.encode(records, now) {
            Some(batch) => self.append_batch(&batch, records, now),
            None => self.refusal = Some(ErrorCode::PolicyViolation),
        }
    }

    /// Appends independent records in as many batches as necessary, so that a change to a broker with very many
    /// partitions is never rejected for its size.
    pub(crate) fn append_in_parts(&mut self, records: &[Record], now: Now) {
        if !self.may_append(records) {
            return;
        }
        match self.encode(records, now) {
            Some(batch) => self.append_batch(&batch, records, now),
            None if records.len() == 1 => self.refusal = Some(ErrorCode::PolicyViolation),
            None => {
                let (first, rest) = records.split_at(records.len() / 2);
                self.append_in_parts(first, now);
                if self.refusal.is_none() {
                    self.append_in_parts(rest, now);
                }
            }
        }
    }

    /// Returns whether there are records to append and this node leads. Resets the refusal of the previous append.
    fn may_append(&mut self, records: &[Record]) -> bool {
        let must = !records.is_empty() && self.failure.is_none();
        self.refusal = (must && self.leading.is_none()).then_some(ErrorCode::NotController);
        must && self.leading.is_some()
    }

    /// Encodes records as one batch. Returns `None` if it is too large for the log, or a record cannot be encoded.
    fn encode(&self, records: &[Record], now: Now) -> Option<Vec<u8>> {
        let finalized = self.leading.as_ref()?.state.image().features.metadata_version();
        let batch = encode_batch_by(
            self.author.as_ref(),
            records,
            finalized,
            self.log.end_offset(),
            self.quorum.epoch(),
            now.wall,
        );
        let batch = batch.inspect_err(|error| tracing::error!("cannot append a decision: {error}")).ok()?;
        let bytes_max = self.log.batch_bytes_max().min(BATCH_BYTES_MAX);
        (batch.len() <= bytes_max).then_some(batch)
    }

    fn append_batch(&mut self, batch: &[u8], records: &[Record], now: Now) {
        let base = self.log.end_offset();
        if !self.append_bytes(batch, now) {
            return;
        }
        let Some(leading) = &mut self.leading else { return };
        let image = leading.state.image();
        self.change_log.on_batch(records, image, now.instant);
        for record in records.iter().filter(|record| is_unclean_election(record, image)) {
            self.unclean_elections += 1;
            report_unclean_election(record, image);
        }
        self.counts.appended_records += records.len() as u64;
        let eligible = records.iter().filter(|record| elects_eligible_replica(record, image)).count();
        self.meters.eligible_elections.fetch_add(eligible as u64, Ordering::Relaxed);
        leading.uncommitted.on_append(self.log.end_offset(), now.instant);
        let mut replayed = (base.0..).zip(records).map(|(offset, record)| leading.state.replay(Offset(offset), record));
        if let Some(error) = replayed.find_map(Result::err) {
            // A decision produced a record that replay rejects, so the state is unusable.
            return self.fail(&error.to_string());
        }
        leading.state.advance(self.log.end_offset(), self.quorum.epoch());
        if records.iter().any(|record| matches!(record, Record::Config(config) if config.name == UNCLEAN_ELECTION)) {
            leading.unclean_at = now.instant;
        }
    }

    /// Appends an encoded batch. Returns false if that failed, after storing the reason.
    pub(crate) fn append_bytes(&mut self, batch: &[u8], now: Now) -> bool {
        let epoch = self.quorum.epoch();
        let appended = self.log.append(batch, epoch, now);
        if let Some(leading) = self.leading.as_mut().filter(|_| 1 < self.quorum.voters().len()) {
            leading.resign_at = appended.is_err().then(|| leading.resign_at.unwrap_or(now.instant + REFUSING_MAX));
        }
        match appended {
            Ok(()) => {}
            // The log counts as failed if a partial batch could not be truncated.
            Err(MetadataLogError::File(error)) if error.may_be_transient() && !self.log.has_failed() => {
                tracing::error!("cannot append to the metadata log for now: {error}");
                self.refusal = Some(ErrorCode::KafkaStorageError);
                return false;
            }
            Err(error) => {
                self.fail(&error.to_string());
                return false;
            }
        }
        self.unflushed = true;
        true
    }

    /// Returns whether a flush should start.
    pub(crate) fn wants_flush(&self) -> bool {
        self.unflushed && !self.flushing && self.flush_paused_until.is_none()
    }

    /// Starts a flush of everything appended so far. The returned work runs outside the lock.
    pub(crate) fn begin_flush(&mut self, now: Instant) -> Option<FlushWork> {
        if !self.wants_flush() {
            return None;
        }
        self.unflushed = false;
        match self.log.begin_flush() {
            Ok(Some(work)) => {
                self.flushing = true;
                Some(work)
            }
            Ok(None) => None,
            Err(error) => {
                self.on_flush_failed(&error, now);
                None
            }
        }
    }

    /// Handles the outcome of a flush. Synced records count towards the majority that commits them.
    pub(crate) fn finish_flush(&mut self, config: &BrokerConfig, outcome: FlushOutcome, now: Now) {
        self.flushing = false;
        if let Err(error) = self.log.finish_flush(outcome) {
            return self.on_flush_failed(&error, now.instant);
        }
        self.on_event(config, Event::Synced { end: self.log.synced_end() }, now);
    }

    /// Handles a failed flush. Running out of space or file descriptors is transient unless the log has failed: nothing
    /// is lost, and the next flush covers the same records.
    fn on_flush_failed(&mut self, error: &FileError, now: Instant) {
        if !error.may_be_transient() || self.log.has_failed() {
            return self.fail(&error.to_string());
        }
        tracing::error!("cannot sync the metadata log, will retry: {error}");
        self.unflushed = true;
        self.flush_paused_until = Some(now + FLUSH_BACKOFF);
    }
}

/// Returns whether a record elects an eligible leader replica (KIP-966). `image` is the state before the record.
fn elects_eligible_replica(record: &Record, image: &Image) -> bool {
    let MetadataRecord::PartitionChange(change) = record else { return false };
    let before = image.topics.partition(TopicId(change.topic_id), PartitionIndex(change.partition_id));
    before.is_some_and(|before| before.elr.contains(&NodeId(change.leader)))
}

/// Returns whether a record elects a leader that may lack committed records. `image` is the state before the record.
fn is_unclean_election(record: &Record, image: &Image) -> bool {
    let MetadataRecord::PartitionChange(change) = record else { return false };
    if change.leader_recovery_state == LeaderRecovery::Recovering.code() {
        return true;
    }
    // The record leaves the recovery state out if the partition is still recovering from an earlier unclean election.
    let leader = NodeId(change.leader);
    let is_election = 0 <= change.leader && change.leader_recovery_state != LeaderRecovery::Recovered.code();
    is_election
        && image.topics.partition(TopicId(change.topic_id), PartitionIndex(change.partition_id)).is_some_and(|before| {
            before.recovery == LeaderRecovery::Recovering
                && !before.isr.contains(&leader)
                && !before.elr.contains(&leader)
        })
}

/// Names the partition of an unclean election. The replicas that have the lost records may never return to report them.
fn report_unclean_election(record: &Record, image: &Image) {
    let MetadataRecord::PartitionChange(change) = record else { return };
    let Some(topic) = image.topics.get(TopicId(change.topic_id)) else { return };
    let partition = format!("{}-{}", topic.name, change.partition_id);
    tracing::warn!(%partition, leader = change.leader, "unclean election: committed records that the new leader lacks are lost");
}
