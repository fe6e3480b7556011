//! FetchSnapshot: sends a snapshot to a replica whose next offset is no longer in the metadata log (KIP-630).

use ottla_controller::{Controller, METADATA_TOPIC};
use ottla_metadata::SnapshotId;
use ottla_quorum::ReplicaKey;
use ottla_vocabulary::{LeaderEpoch, NodeId, Offset};
use ottla_wire::fetch_snapshot_response::{
    LeaderIdAndEpoch, NodeEndpoint, PartitionSnapshot, SnapshotId as WireSnapshotId, TopicSnapshot,
};
use ottla_wire::{ErrorCode, FetchSnapshotRequest, FetchSnapshotResponse, Records};

use super::{Sender, leader_endpoint, only, refusal};
use crate::call::{Context, Decided, Failure};

pub(crate) fn handle(
    controller: &mut Controller,
    context: &Context<'_>,
    request: &FetchSnapshotRequest<'_>,
) -> Result<Decided, Failure> {
    let refuse =
        |code: ErrorCode| FetchSnapshotResponse { error_code: code.code(), ..FetchSnapshotResponse::default() };
    if let Some(code) = refusal(context, Sender::of_fetch(NodeId(request.replica_id)), request.cluster_id.as_deref()) {
        return context.head.encode(&refuse(code)).map(Decided::from);
    }
    let asked = only(request.topics.iter()).and_then(|topic| Some((topic.name, only(topic.partitions.iter())?)));
    let Some((name, asked)) = asked else {
        return context.head.encode(&refuse(ErrorCode::InvalidRequest)).map(Decided::from);
    };
    let (leader, epoch) = controller.leader_and_epoch();
    let mut partition = PartitionSnapshot {
        index: asked.partition,
        current_leader: LeaderIdAndEpoch { leader_id: leader.unwrap_or(NodeId::NONE).0, leader_epoch: epoch.0 },
        ..PartitionSnapshot::default()
    };
    let (end_offset, of_epoch) = (asked.snapshot_id.end_offset, asked.snapshot_id.epoch);
    let id = SnapshotId { end: Offset(end_offset), epoch: LeaderEpoch(of_epoch) };
    let piece = match name == METADATA_TOPIC && asked.partition == 0 {
        true => {
            let known = LeaderEpoch(asked.current_leader_epoch);
            let replica = ReplicaKey::new(NodeId(request.replica_id), asked.replica_directory_id);
            let piece = (asked.position, request.max_bytes);
            controller.fetch_snapshot(context.view.config, replica, known, id, piece, context.now)
        }
        false => Err(ErrorCode::UnknownTopicOrPartition),
    };
    match &piece {
        Ok(piece) => {
            partition.snapshot_id = WireSnapshotId { end_offset, epoch: of_epoch };
            partition.size = piece.size as i64;
            partition.position = asked.position;
            partition.unaligned_records = Records::Bytes(&piece.bytes);
        }
        Err(code) => partition.error_code = code.code(),
    }
    let endpoint = leader_endpoint(controller, context);
    let endpoint =
        endpoint.map(|(node, address)| NodeEndpoint { node_id: node.0, host: address.host.into(), port: address.port });
    let topic = TopicSnapshot { name, partitions: vec![partition].into() };
    let answer = FetchSnapshotResponse {
        throttle_time_ms: context.head.throttle(),
        error_code: ErrorCode::None.code(),
        topics: vec![topic].into(),
        node_endpoints: endpoint.into_iter().collect(),
    };
    context.head.encode(&answer).map(Decided::from)
}
