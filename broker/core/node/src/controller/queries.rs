//! Read-only requests to the controller: the quorum's state, the metadata log and its snapshots.

use ottla_commit_log::Files;
use ottla_config::BrokerConfig;
use ottla_metadata::SnapshotId;
use ottla_quorum::log_view::Continuity;
use ottla_quorum::{Answer, Description, Event, FetchRequest, LogView, ReplicaKey};
use ottla_vocabulary::{LeaderEpoch, NodeId, Now, Offset};
use ottla_wire::ErrorCode;

use super::{Controller, METADATA_DISK};
use crate::fetch_sessions::PartitionAnswer;
use crate::metadata_log::{METADATA_TOPIC, METADATA_TOPIC_ID};
use crate::network::Address;
use crate::partition::{PartitionRequest, Read, TopicKey};

/// A chunk of a snapshot.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct SnapshotPiece {
    /// Its bytes.
    pub bytes: Vec<u8>,
    /// The length of the whole snapshot.
    pub size: u64,
}

impl<F: Files> Controller<F> {
    /// Returns the leader's view of the quorum, or `None` if this node is not the leader.
    pub fn describe_quorum(&self, now: Now) -> Option<Description> {
        self.quorum.describe(now.wall)
    }

    /// Returns the known leader of the metadata log and its epoch.
    pub fn standing(&self) -> (Option<NodeId>, LeaderEpoch) {
        (self.quorum.leader(), self.quorum.epoch())
    }

    /// Returns the leader's id and address.
    pub fn leader_endpoint(&self) -> Option<(NodeId, Address)> {
        let leader = self.quorum.leader()?;
        Some((leader, self.leader_address(leader)?))
    }

    /// Serves a fetch of the metadata log. A replica reads up to the log end, and its fetch offset reports its
    /// progress. Other readers get only committed records.
    pub fn fetch(
        &mut self,
        config: &BrokerConfig,
        replica: ReplicaKey,
        asked: &PartitionRequest,
        bytes_max: u32,
        now: Now,
    ) -> PartitionAnswer<F> {
        let answer = |read| PartitionAnswer { place: asked.place.clone(), read, span: None };
        let is_metadata = match &asked.place.topic {
            TopicKey::Id(id) => *id == METADATA_TOPIC_ID.0,
            TopicKey::Name(name) => name.as_ref() == METADATA_TOPIC,
        };
        if !is_metadata || asked.place.partition.0 != 0 {
            return answer(Read::failed(ErrorCode::UnknownTopicOrPartition));
        }
        // Only replicas are required to send epochs.
        let is_replica = 0 <= replica.id.0;
        let known = |epoch: LeaderEpoch, otherwise| match epoch {
            LeaderEpoch::NONE if !is_replica => otherwise,
            epoch => epoch,
        };
        let request = FetchRequest {
            replica,
            epoch: known(asked.current_epoch, self.quorum.epoch()),
            offset: asked.offset,
            last_epoch: known(asked.last_fetched_epoch, LeaderEpoch(0)),
        };
        let heard = self.on_event(config, Event::FetchRequest(request), now);
        let epoch = self.quorum.epoch();
        let leader = Some((self.quorum.leader().unwrap_or(NodeId::NONE), epoch));
        let refuse = |code| answer(Read { leader, ..Read::failed(code) });
        let continuity = match heard {
            Some(Answer::Fetch(_, Ok((_, continuity)))) => continuity,
            Some(Answer::Fetch(_, Err(refusal))) => return refuse(ErrorCode::from_code(refusal.code())),
            _ => return refuse(ErrorCode::NotLeaderOrFollower),
        };
        let continuity = match asked.last_fetched_epoch {
            LeaderEpoch::NONE => Continuity::Follows,
            _ => continuity,
        };
        let committed = self.known_commit();
        let mut read = Read {
            high_watermark: committed,
            last_stable: committed,
            log_start: self.log.start(),
            leader,
            ..Read::default()
        };
        match continuity {
            Continuity::Follows => {}
            Continuity::Diverges(end) => read.diverging = Some((end.epoch, end.offset)),
            Continuity::NeedsSnapshot(end) => read.snapshot = Some((end.epoch, end.offset)),
        }
        let bound = if is_replica { self.log.end_offset() } else { committed };
        if continuity != Continuity::Follows || bound <= asked.offset {
            return answer(read);
        }
        // Kafka's replicas send no per-partition limit.
        let of_partition = if asked.bytes_max == 0 { bytes_max } else { asked.bytes_max };
        match self.log.read(asked.offset, bound, bytes_max.min(of_partition)) {
            Ok(span) => {
                read.length = span.as_ref().map_or(0, |span| span.length);
                PartitionAnswer { span: span.map(|span| (METADATA_DISK, span)), ..answer(read) }
            }
            Err(_) => refuse(ErrorCode::OffsetOutOfRange),
        }
    }

    /// Returns the high watermark to report to others, which is −1 until a new leader's first commit.
    pub(super) fn known_commit(&self) -> Offset {
        self.quorum.told_high_watermark().unwrap_or(Offset::NONE)
    }

    /// Reads a chunk of a snapshot for a replica whose leader epoch is `known`.
    ///
    /// # Errors
    /// Kafka's error code if the epoch is not current, this node is not the leader, or the snapshot or position does
    /// not exist.
    pub fn fetch_snapshot(
        &mut self,
        config: &BrokerConfig,
        replica: ReplicaKey,
        known: LeaderEpoch,
        id: SnapshotId,
        (position, bytes_max): (i64, i32),
        now: Now,
    ) -> Result<SnapshotPiece, ErrorCode> {
        let epoch = self.quorum.epoch();
        if known < epoch {
            return Err(ErrorCode::FencedLeaderEpoch);
        }
        if epoch < known {
            return Err(ErrorCode::UnknownLeaderEpoch);
        }
        if !self.quorum.is_leader() || self.failure.is_some() {
            return Err(ErrorCode::NotLeaderOrFollower);
        }
        self.on_event(config, Event::SnapshotRequest { replica }, now);
        let position = u64::try_from(position).map_err(|_| ErrorCode::PositionOutOfRange)?;
        let bytes_max = usize::try_from(bytes_max).unwrap_or(0).min(PIECE_BYTES_MAX);
        let piece = self.log.read_snapshot_piece(id, position, bytes_max).map_err(|error| {
            tracing::error!("read a snapshot of the metadata: {error}");
            ErrorCode::KafkaStorageError
        })?;
        let (bytes, size) = piece.ok_or(ErrorCode::SnapshotNotFound)?;
        if size <= position { Err(ErrorCode::PositionOutOfRange) } else { Ok(SnapshotPiece { bytes, size }) }
    }

    /// Reads committed records from an offset, for this node's broker. Returns `None` if the read fails.
    pub(crate) fn read_committed(&mut self, from: Offset, bytes_max: u32) -> Option<ottla_commit_log::SpanOf<F>> {
        let committed = self.log.high_watermark();
        self.log.read(from, committed, bytes_max).ok().flatten()
    }

    /// Reads the latest snapshot, for a broker that is starting or has fallen behind the log start.
    pub(crate) fn snapshot(&self) -> Result<Option<(SnapshotId, Vec<u8>)>, ottla_commit_log::FileError> {
        let Some(id) = self.log.latest_snapshot_id() else { return Ok(None) };
        Ok(self.log.read_snapshot(id)?.map(|bytes| (id, bytes)))
    }
}

/// A chunk is read into memory on the controller's thread. Kafka's replicas request one mebibyte.
const PIECE_BYTES_MAX: usize = 1 << 20;
