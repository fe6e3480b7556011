//! The fetch of a routed consumer, which takes a stand-in for the leader.
//!
//! Such a consumer resets its position when it hears that its offset is out of range, or that the log has diverged. A
//! follower can be wrong about both, so it fetches these partitions from the leader, and passes the result on.

use std::collections::BTreeMap;
use std::sync::Arc;

use ottla_metadata::image::Topic;
use ottla_peers::{PeerAnswer, PeerError};
use ottla_replicas::fetch_sessions::{BorrowedSession, PartitionAnswer};
use ottla_replicas::partition::{PartitionRequest, Read};
use ottla_stand_ins::choice;
use ottla_vocabulary::{LeaderEpoch, Offset, PartitionIndex, TopicId};
use ottla_waiting::MaybeReady;
use ottla_wire::fetch_request::{FetchPartition, FetchTopic};
use ottla_wire::fetch_response::PartitionData;
use ottla_wire::{ErrorCode, FetchRequest, FetchResponse, Records};

use super::response::{Copied, answer_consumer};
use crate::call::{Answer, Apis, Context, OwnedContext, PartitionWork, Referral, Referrals, TopicWork, topics};

/// The most bytes to read from one leader, unless its first batch is larger. Unlike local records, they pass through memory.
const COPIED_BYTES_MAX: u32 = 1 << 20;

/// The fields of a routed consumer's fetch that a stand-in needs.
#[derive(Clone, Copy, Debug)]
pub(super) struct Routed {
    /// With `client.rack`, a leader may have sent the consumer to this follower (KIP-392).
    has_rack: bool,
    isolation_level: i8,
    bytes_max: u32,
}

/// Returns whether sessions must check their partitions again, although the metadata has not changed.
pub(super) fn has_silent_leader(apis: &Apis) -> bool {
    apis.node.stand_ins.as_ref().is_some_and(|stand_ins| !stand_ins.silent_leaders().is_empty())
}

impl Routed {
    pub(super) fn of(request: &FetchRequest<'_>, bytes_max: u32) -> Routed {
        Routed { has_rack: !request.rack_id.is_empty(), isolation_level: request.isolation_level, bytes_max }
    }

    /// Fails unless this broker may serve a partition. A follower that lags would keep the consumer waiting.
    pub(super) fn check(
        self,
        apis: &Apis,
        context: &Context<'_>,
        id: TopicId,
        index: PartitionIndex,
    ) -> Result<(), ErrorCode> {
        let image = context.view.image;
        let topic = image.topics.get(id).ok_or(ErrorCode::UnknownTopicId)?;
        let partition = topic.partition(index).ok_or(ErrorCode::UnknownTopicOrPartition)?;
        let own = context.view.node_id;
        let is_candidate = || choice::candidates(image, partition).any(|(node, _)| node == own);
        let serves = if choice::is_diskless(image, topic) && is_candidate() {
            apis.node
                .stand_ins
                .as_ref()
                .is_some_and(|stand_ins| stand_ins.leader_if_standing_in(image, id, index).is_some())
        } else {
            partition.leader == Some(own) || (self.has_rack && partition.isr.contains(&own))
        };
        if serves { Ok(()) } else { Err(ErrorCode::NotLeaderOrFollower) }
    }

    /// Builds the response, once the leaders have answered for the partitions in doubt.
    pub(super) fn answer(
        self,
        apis: &Arc<Apis>,
        context: &Context<'_>,
        session: &BorrowedSession,
        mut answers: Vec<PartitionAnswer>,
    ) -> MaybeReady<Answer> {
        let mut referrals = Referrals::new(apis, context);
        // The records are in memory twice: in the leader's response, and in their copy.
        let reserve =
            || apis.node.replicas.courier()?.reserve_referral(2 * u64::from(self.bytes_max.min(COPIED_BYTES_MAX)));
        let mut reserved = BTreeMap::new();
        for (position, PartitionAnswer { place, read, .. }) in answers.iter_mut().enumerate() {
            let Some(topic) = topics::of_key(context, &place.topic) else { continue };
            if matches!(read.code, ErrorCode::NotLeaderOrFollower | ErrorCode::FencedLeaderEpoch) {
                read.leader = apis.leaders(context).hint(context, topic, place.partition);
            } else if is_in_doubt(apis, context, (topic, place.partition), read) {
                // This stays if the leader does not answer, or memory is short.
                *read = Read::failed(ErrorCode::NotLeaderOrFollower);
                let leader = topic.partition(place.partition).and_then(|partition| partition.leader);
                if let Some(asked) = session.asked(place)
                    && reserved.entry(leader).or_insert_with(reserve).is_some()
                {
                    referrals.add(position, topic.id, place.partition, asked);
                }
            }
        }
        let (session_id, mut copied) = (session.id, Copied::new());
        let Some(referred) = referrals.ask(&self) else {
            return MaybeReady::Now(answer_consumer(context, session_id, answers, &copied));
        };
        let (apis, late) = (Arc::clone(apis), OwnedContext::of(context));
        MaybeReady::Later(Box::pin(async move {
            let _reserved = reserved;
            for (position, (read, records)) in referred.await {
                answers[position].read = read;
                copied.insert(position, records);
            }
            apis.resume(&late, |context| answer_consumer(context, session_id, answers, &copied))
        }))
    }
}

impl Referral for Routed {
    type Question = PartitionRequest;
    type Outcome = (Read, Vec<u8>);
    type Request = FetchRequest<'static>;

    fn request(&self, topics: Vec<TopicWork<'static, PartitionRequest>>) -> FetchRequest<'static> {
        let partition = |PartitionWork { index, work: asked }: PartitionWork<PartitionRequest>| FetchPartition {
            partition: index.0,
            current_leader_epoch: asked.current_epoch.0,
            fetch_offset: asked.offset.0,
            last_fetched_epoch: asked.last_fetched_epoch.0,
            partition_max_bytes: asked.bytes_max.min(COPIED_BYTES_MAX) as i32,
            ..FetchPartition::default()
        };
        let topics = topics.into_iter().map(|topic| FetchTopic {
            topic: topic.name,
            topic_id: topic.id.0,
            partitions: topic.partitions.into_iter().map(partition).collect(),
        });
        let (max_bytes, isolation_level) = (self.bytes_max.min(COPIED_BYTES_MAX) as i32, self.isolation_level);
        FetchRequest { max_bytes, isolation_level, topics: topics.collect(), ..FetchRequest::default() }
    }

    fn read(answer: &PeerAnswer) -> Result<Vec<Self::Outcome>, PeerError> {
        let response: FetchResponse<'_> = answer.read()?;
        Ok(response.responses.iter().flat_map(|topic| Vec::from_iter(&topic.partitions)).map(outcome).collect())
    }
}

/// Returns whether a read would reset a consumer that may take this follower for the leader.
fn is_in_doubt(apis: &Apis, context: &Context<'_>, (topic, index): (&Topic, PartitionIndex), read: &Read) -> bool {
    (read.code == ErrorCode::OffsetOutOfRange || read.diverging.is_some())
        && topic.partition(index).is_some_and(|partition| partition.leader != Some(context.view.node_id))
        && apis.node.stand_ins.as_ref().is_some_and(|stand_ins| stand_ins.concerns(topic.id, index))
}

fn outcome(data: PartitionData<'_>) -> (Read, Vec<u8>) {
    let diverging = (LeaderEpoch(data.diverging_epoch.epoch), Offset(data.diverging_epoch.end_offset));
    let aborted = data.aborted_transactions;
    let read = Read {
        code: ErrorCode::from_code(data.error_code),
        high_watermark: Offset(data.high_watermark),
        last_stable: Offset(data.last_stable_offset),
        log_start: Offset(data.log_start_offset),
        diverging: Some(diverging).filter(|(epoch, _)| LeaderEpoch(0) <= *epoch),
        aborted: aborted.map(|all| all.iter().map(|one| (one.producer_id, Offset(one.first_offset))).collect()),
        ..Read::default()
    };
    (read, if let Some(Records::Bytes(records)) = data.records { records.to_vec() } else { Vec::new() })
}
