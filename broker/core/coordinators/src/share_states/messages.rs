//! Kafka's five messages to a share coordinator, from the sender's side.

use ottla_peers::network::Address;
use ottla_peers::{PeerError, Peers, accepted};
use ottla_share_state::{Request, ShareKey, ShareState};
use ottla_vocabulary::{Duration, LeaderEpoch, Offset, PartitionIndex, TopicId};
use ottla_wire::{
    DeleteShareGroupStateResponse, ErrorCode, InitializeShareGroupStateResponse, ReadShareGroupStateResponse,
    ReadShareGroupStateSummaryResponse, WriteShareGroupStateResponse, delete_share_group_state_request as delete,
    initialize_share_group_state_request as initialize, read_share_group_state_request as read,
    read_share_group_state_summary_request as summary, write_share_group_state_request as write,
};

// A table of the five messages.
/// Sends requests of one group and one kind, sorted by key, and returns the results that the response has.
pub(super) async fn exchange(
    peers: &Peers,
    to: &Address,
    requests: &[(&ShareKey, &Request)],
    timeout: Duration,
) -> Result<Vec<(ShareKey, Result<ShareState, ErrorCode>)>, PeerError> {
    let mut results = Vec::new();
    let Some((ShareKey { group, .. }, kind)) = requests.first() else { return Ok(results) };
    // The messages have the same shape, but no types in common.
    macro_rules! call {
        ($schema:ident::{$request:ident, $topic:ident}, $kind:pat => {$($fields:tt)*}, $response:ident, $result:ident => $state:expr) => {{
            let topics = requests.chunk_by(|one, next| one.0.topic_id == next.0.topic_id).map(|of_topic| {
                let partitions = of_topic.iter().filter_map(|(key, request)| match request {
                    $kind => Some($schema::PartitionData { partition: key.partition.0, $($fields)* }),
                    _ => None,
                });
                $schema::$topic { topic_id: of_topic[0].0.topic_id.0, partitions: partitions.collect() }
            });
            let request = $schema::$request { group_id: group.to_string().into(), topics: topics.collect() };
            let answer = peers.send(to, &request, timeout).await?;
            for topic in &answer.read::<$response<'_>>()?.results {
                for $result in &topic.partitions {
                    let (topic_id, partition) = (TopicId(topic.topic_id), PartitionIndex($result.partition));
                    let key = ShareKey { group: group.clone(), topic_id, partition };
                    results.push((key, accepted($result.error_code).map(|()| $state)));
                }
            }
        }};
    }
    match kind {
        Request::Initialize { .. } => call!(
            initialize::{InitializeShareGroupStateRequest, InitializeStateData},
            Request::Initialize { state_epoch, start_offset } => { state_epoch: *state_epoch, start_offset: start_offset.0 },
            InitializeShareGroupStateResponse, result => ShareState::UNSET
        ),
        Request::Read(_) => call!(
            read::{ReadShareGroupStateRequest, ReadStateData}, Request::Read(epoch) => { leader_epoch: epoch.0 },
            ReadShareGroupStateResponse, result => ShareState {
                state_epoch: result.state_epoch,
                log_epoch: LeaderEpoch(result.log_epoch),
                start_offset: Offset(result.start_offset),
                batches: result.state_batches.iter().map(Into::into).collect(),
                ..ShareState::UNSET
            }
        ),
        Request::Write(_) | Request::Rewind(_) => call!(
            write::{WriteShareGroupStateRequest, WriteStateData}, Request::Write(state) | Request::Rewind(state) => {
                state_epoch: state.state_epoch,
                leader_epoch: state.leader_epoch.0,
                start_offset: state.start_offset.0,
                delivery_complete_count: state.delivery_complete_count,
                state_batches: state.batches.iter().map(Into::into).collect(),
                log_epoch: state.log_epoch.0,
                rewinds: matches!(kind, Request::Rewind(_)),
            },
            WriteShareGroupStateResponse, result => ShareState::UNSET
        ),
        Request::Delete => call!(
            delete::{DeleteShareGroupStateRequest, DeleteStateData}, Request::Delete => {},
            DeleteShareGroupStateResponse, result => ShareState::UNSET
        ),
        Request::Summarize => call!(
            summary::{ReadShareGroupStateSummaryRequest, ReadStateSummaryData}, Request::Summarize => { leader_epoch: 0 },
            ReadShareGroupStateSummaryResponse, result => ShareState {
                state_epoch: result.state_epoch,
                leader_epoch: LeaderEpoch(result.leader_epoch),
                start_offset: Offset(result.start_offset),
                delivery_complete_count: result.delivery_complete_count,
                ..ShareState::UNSET
            }
        ),
    }
    Ok(results)
}
