//! Read-only requests to the controller: the quorum's state, the metadata log and its snapshots.

use ottla_commit_log::Span;
use ottla_config::BrokerConfig;
use ottla_metadata::SnapshotId;
use ottla_peers::network::Address;
use ottla_quorum::log_view::Continuity;
use ottla_quorum::{Answer, Description, Event, FetchRequest, LogView, ReplicaKey};
use ottla_vocabulary::{LeaderEpoch, NodeId, Now, Offset};
use ottla_wire::ErrorCode;

use crate::Controller;

/// A fetch of the metadata log.
#[derive(Clone, Copy, Debug)]
pub struct MetadataFetch {
    /// The offset of the first record.
    pub offset: Offset,
    /// The byte limit of the partition; 0 if there is none.
    pub bytes_max: u32,
    /// The reader's current leader epoch; −1 if unknown.
    pub current_epoch: LeaderEpoch,
    /// The epoch of the reader's last record; −1 if there is none.
    pub last_fetched_epoch: LeaderEpoch,
}

/// The result of a fetch of the metadata log.
#[derive(Debug)]
pub struct MetadataRead {
    /// The high watermark; −1 until a new leader's first commit.
    pub high_watermark: Offset,
    /// The log start offset.
    pub log_start: Offset,
    /// The epoch and offset at which the reader's log diverges.
    pub diverging: Option<(LeaderEpoch, Offset)>,
    /// A snapshot that the reader must fetch first.
    pub snapshot: Option<(LeaderEpoch, Offset)>,
    /// The records.
    pub span: Option<Span>,
}

/// A chunk of a snapshot.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct SnapshotPiece {
    /// Its bytes.
    pub bytes: Vec<u8>,
    /// The length of the whole snapshot.
    pub size: u64,
}

impl Controller {
    /// Returns the leader's view of the quorum, or `None` if this node is not the leader.
    pub fn describe_quorum(&self, now: Now) -> Option<Description> {
        self.quorum.describe(now.wall)
    }

    /// Returns the known leader of the metadata log and its epoch.
    pub fn leader_and_epoch(&self) -> (Option<NodeId>, LeaderEpoch) {
        (self.quorum.leader(), self.quorum.epoch())
    }

    /// Returns the leader's id and address.
    pub fn leader_endpoint(&self) -> Option<(NodeId, Address)> {
        let leader = self.quorum.leader()?;
        Some((leader, self.leader_address(leader)?))
    }

    /// Serves a fetch of the metadata log. A replica reads up to the log end, and its fetch offset reports its
    /// progress. Other readers get only committed records.
    ///
    /// # Errors
    /// Kafka's error code if the epoch is not current, this node is not the leader, or the offset is out of range.
    pub fn fetch(
        &mut self,
        config: &BrokerConfig,
        replica: ReplicaKey,
        asked: MetadataFetch,
        bytes_max: u32,
        now: Now,
    ) -> Result<MetadataRead, ErrorCode> {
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
        let answer = self.on_event(config, Event::FetchRequest(request), now);

        let continuity = match answer {
            Some(Answer::Fetch(_, Ok((_, continuity)))) => continuity,
            Some(Answer::Fetch(_, Err(refusal))) => return Err(ErrorCode::from_code(refusal.code())),
            _ => return Err(ErrorCode::NotLeaderOrFollower),
        };
        self.on_replica_seen(config, replica, now);
        let continuity = match asked.last_fetched_epoch {
            LeaderEpoch::NONE => Continuity::Follows,
            _ => continuity,
        };
        let committed = self.known_commit();
        let mut read = MetadataRead {
            high_watermark: committed,
            log_start: self.log.start(),
            diverging: None,
            snapshot: None,
            span: None,
        };
        match continuity {
            Continuity::Follows => {}
            Continuity::Diverges(end) => read.diverging = Some((end.epoch, end.offset)),
            Continuity::NeedsSnapshot(end) => read.snapshot = Some((end.epoch, end.offset)),
        }
        let bound = if is_replica { self.log.end_offset() } else { committed };
        if continuity != Continuity::Follows || bound <= asked.offset {
            return Ok(read);
        }
        // Kafka's replicas send no per-partition limit.
        let of_partition = if asked.bytes_max == 0 { bytes_max } else { asked.bytes_max };
        let span = self.log.read(asked.offset, bound, bytes_max.min(of_partition));
        Ok(MetadataRead { span: span.map_err(|_| ErrorCode::OffsetOutOfRange)?, ..read })
    }

    /// Returns the high watermark to report to others, which is −1 until a new leader's first commit.
    pub(crate) fn known_commit(&self) -> Offset {
        self.quorum.reported_high_watermark().unwrap_or(Offset::NONE)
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
            ErrorCode::SnapshotNotFound // Apache Kafka then starts over; a storage error would halt it
        })?;
        let (bytes, size) = piece.ok_or(ErrorCode::SnapshotNotFound)?;
        if size <= position { Err(ErrorCode::PositionOutOfRange) } else { Ok(SnapshotPiece { bytes, size }) }
    }

    /// Reads the latest snapshot, for a broker that is starting or has fallen behind the log start.
    pub(crate) fn snapshot(&self) -> Result<Option<(SnapshotId, Vec<u8>)>, ottla_commit_log::FileError> {
        let Some(id) = self.log.latest_snapshot_id() else { return Ok(None) };
        Ok(self.log.read_snapshot(id)?.map(|bytes| (id, bytes)))
    }
}

/// A chunk is read into memory on the controller's thread. Kafka's replicas request one mebibyte.
const PIECE_BYTES_MAX: usize = 1 << 20;
