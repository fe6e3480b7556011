//! Asks a leader for the offsets that its fetch responses lack.

use ottla_peers::PeerError;
use ottla_vocabulary::{LeaderEpoch, NodeId, Offset};
use ottla_waiting::MaybeReady;
use ottla_wire::fetch_response::PartitionData;
use ottla_wire::list_offsets_request::{ListOffsetsPartition, ListOffsetsTopic};
use ottla_wire::{ErrorCode, ListOffsetsRequest, ListOffsetsResponse};

use super::Fetcher;
use crate::env::Env;
use crate::leader::EARLIEST;
use crate::partition::Partition;

impl Fetcher {
    /// Restarts the logs that are out of range at the leader's log start, which Apache Kafka does not send with that error.
    pub(super) async fn restart_out_of_range(&mut self) -> Result<(), PeerError> {
        for key in std::mem::take(&mut self.out_of_range) {
            let Some((partition, asked)) = self.wanted.get(&key).cloned() else { continue };
            let start = match ask_leader(&self.replicas.env, &partition, asked.leader_epoch, EARLIEST).await {
                Err(error @ PeerError::Refused(_)) => {
                    tracing::warn!(partition = %partition.name, "ask the leader for its log start: {error}");
                    continue;
                }
                listed => listed?.0,
            };
            // The error can also mean that the leader does not know the log's last epoch, which is no reason to drop records.
            if start <= asked.offset && asked.last_epoch != LeaderEpoch::NONE {
                continue;
            }
            let received = PartitionData {
                error_code: ErrorCode::OffsetOutOfRange.code(),
                high_watermark: Offset::NONE.0,
                log_start_offset: start.0,
                ..PartitionData::default()
            };
            let now = self.replicas.env.now();
            if let MaybeReady::Later(taking) = self.replicas.take(&partition, asked, &received, now) {
                self.taking.insert(key, taking);
            }
        }
        Ok(())
    }
}

/// Asks the leader of this epoch for the offset of a timestamp, and for the epoch of that offset.
pub(crate) async fn ask_leader(
    env: &Env,
    partition: &Partition,
    epoch: LeaderEpoch,
    timestamp: i64,
) -> Result<(Offset, LeaderEpoch), PeerError> {
    let address = partition.status().role.leader.and_then(|leader| env.view.address_of(leader));
    let address = address.ok_or(PeerError::Refused(ErrorCode::LeaderNotAvailable))?;
    let asked = ListOffsetsPartition { partition_index: partition.index().0, current_leader_epoch: epoch.0, timestamp };
    let topic = ListOffsetsTopic { name: partition.name.topic.as_str().into(), partitions: vec![asked].into() };
    let request =
        ListOffsetsRequest { replica_id: NodeId::NONE.0, topics: vec![topic].into(), ..ListOffsetsRequest::default() };
    let timeout = env.view.config().replication.socket_timeout;
    let answer = env.peers.send(&address, &request, timeout).await?;
    let response: ListOffsetsResponse<'_> = answer.read()?;
    match response.topics.iter().next().and_then(|topic| topic.partitions.iter().next()) {
        Some(listed) if listed.error_code == 0 => Ok((Offset(listed.offset), LeaderEpoch(listed.leader_epoch))),
        Some(listed) => Err(PeerError::Refused(ErrorCode::from_code(listed.error_code))),
        None => Err(PeerError::Refused(ErrorCode::UnknownTopicOrPartition)),
    }
}
