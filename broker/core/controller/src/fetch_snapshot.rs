//! Fetches a metadata snapshot in chunks when the leader's log no longer has the records that a replica needs.

use std::sync::Arc;

use ottla_commit_log::FileError;
use ottla_metadata::SnapshotId;
use ottla_peers::PeerError;
use ottla_peers::network::Address;
use ottla_quorum::{EpochState, Event, FetchAnswer, ReplicaKey};
use ottla_vocabulary::LeaderEpoch;
use ottla_waiting::Work;
use ottla_wire::fetch_snapshot_request::{PartitionSnapshot, SnapshotId as AskedId, TopicSnapshot};
use ottla_wire::{ErrorCode, FetchSnapshotRequest, FetchSnapshotResponse, Records};

use crate::metadata_log::METADATA_TOPIC;
use crate::outbox::epoch_state_of;
use crate::{ControllerThread, METADATA_DISK, MetadataLogError};

/// Why a snapshot was not fetched.
#[derive(Debug, thiserror::Error)]
pub(crate) enum SnapshotNotFetched {
    #[error(transparent)]
    PeerError(#[from] PeerError),
    #[error(transparent)]
    File(#[from] FileError),
    #[error(transparent)]
    Log(#[from] MetadataLogError),
    #[error("the leader sent an unexpected chunk")]
    Disorder,
    #[error("the leader has changed")]
    Outdated,
    #[error("this controller has stopped")]
    Stopped,
}

/// The snapshot to fetch, and the identity of the requester.
struct Wanted {
    from: Address,
    epoch: LeaderEpoch,
    id: SnapshotId,
    own: ReplicaKey,
    cluster_id: String,
}

/// A fetched chunk.
struct Piece {
    epoch_state: EpochState,
    /// The length of the whole snapshot.
    size: u64,
    bytes: Vec<u8>,
}

impl ControllerThread {
    /// Fetches a snapshot from the leader of an epoch, and restarts the log at its end.
    pub(crate) async fn fetch_snapshot(
        self: &Arc<Self>,
        from: Address,
        epoch: LeaderEpoch,
        id: SnapshotId,
    ) -> Result<(), SnapshotNotFetched> {
        tracing::info!(end = id.end.0, epoch = id.epoch.0, %from, "fetching a snapshot of the metadata");
        let begun = self.submit(move |controller, _, _| {
            let (own, cluster_id) = (controller.quorum.own_key(), controller.cluster_id.clone());
            Ok::<_, FileError>((controller.log.begin_snapshot(id)?, Wanted { from, epoch, id, own, cluster_id }))
        });
        let (mut file, wanted) = begun.await.ok_or(SnapshotNotFetched::Stopped)??;
        loop {
            let piece = self.fetch_piece(&wanted, file.length()).await?;
            let appending = move || file.append(&piece.bytes).map(|()| file);
            file = self.disks.later(METADATA_DISK, Work::Upkeep, appending).await?;
            let alive =
                FetchAnswer { epoch_state: piece.epoch_state, refusal: None, high_watermark: None, diverging: None };
            // A long transfer must not make this voter presume its leader dead.
            self.submit(move |controller, config, now| controller.on_event(config, Event::FetchAnswer(alive), now))
                .await;
            if piece.size <= file.length() {
                break;
            }
        }
        // One job does both steps, so they complete even if this future is dropped because the leader changed.
        let this = Arc::clone(self);
        let finishing = self.disks.later(METADATA_DISK, Work::Upkeep, move || {
            let bytes = file.verify()?;
            let taken = this.act(|controller, config, now| {
                // Another leader's log may differ, and records fetched from it may be committed by now.
                if !controller.follows_in(epoch) {
                    return Err(SnapshotNotFetched::Outdated);
                }
                controller.check_snapshot(id, &bytes)?;
                file.finish()?;
                Ok(controller.on_snapshot_fetched(config, id, &bytes, now)?)
            });
            taken.unwrap_or(Err(SnapshotNotFetched::Stopped))
        });
        finishing.await
    }

    async fn fetch_piece(&self, wanted: &Wanted, position: u64) -> Result<Piece, SnapshotNotFetched> {
        let (timeout, bytes_max) = {
            let quorum = &self.view.config().quorum;
            (quorum.request_timeout, quorum.fetch_snapshot_bytes_max)
        };
        let partition = PartitionSnapshot {
            partition: 0,
            current_leader_epoch: wanted.epoch.0,
            snapshot_id: AskedId { end_offset: wanted.id.end.0, epoch: wanted.id.epoch.0 },
            position: position as i64,
            replica_directory_id: wanted.own.directory,
        };
        let topic = TopicSnapshot { name: METADATA_TOPIC.into(), partitions: vec![partition].into() };
        let request = FetchSnapshotRequest {
            cluster_id: Some(wanted.cluster_id.as_str().into()),
            replica_id: wanted.own.id.0,
            max_bytes: i32::try_from(bytes_max).unwrap_or(i32::MAX),
            topics: vec![topic].into(),
        };
        let answer = self.quorum_peers.send(&wanted.from, &request, timeout).await?;
        let response: FetchSnapshotResponse<'_> = answer.read()?;
        let partition_data = response.topics.iter().next().and_then(|topic| topic.partitions.iter().next());
        let partition_data = partition_data.ok_or(PeerError::Refused(ErrorCode::from_code(response.error_code)))?;
        if partition_data.error_code != 0 {
            return Err(PeerError::Refused(ErrorCode::from_code(partition_data.error_code)).into());
        }
        let is_next =
            partition_data.position == position as i64 && partition_data.snapshot_id.end_offset == wanted.id.end.0;
        match partition_data.unaligned_records {
            Records::Bytes(bytes) if is_next && !bytes.is_empty() => Ok(Piece {
                epoch_state: epoch_state_of(
                    partition_data.current_leader.leader_id,
                    partition_data.current_leader.leader_epoch,
                ),
                size: u64::try_from(partition_data.size).unwrap_or(0),
                bytes: bytes.to_vec(),
            }),
            _ => Err(SnapshotNotFetched::Disorder),
        }
    }
}
