//! Splits a produce: the stand-ins queue its diskless batches, and the others take the ordinary path.
//!
//! A leader also queues the batches of a client that is not routed, but does not upload them. On the ordinary path, at most eight
//! requests overlap, each only after its append. librdkafka sends one for each partition.

use std::sync::Arc;

use ottla_records::crc::crc32c_of_two;
use ottla_replicas::produce::ProduceOptions;
use ottla_stand_ins::{Enqueued, RequestFields, StandIns};
use ottla_waiting::{BoxFuture, MaybeReady};
use ottla_wire::ErrorCode;

use super::pending::{Job, OVERLAPPING_BATCHES_MAX, Outcome, Outcomes};
use crate::call::{Apis, Context, Overlap, PartitionWork, TopicWork, WEIGHT_USUAL};

/// The weight of a waiting request without its batches, and the bytes of its client id that weigh as much as a batch.
const REQUEST_WEIGHT: usize = 3;
const BYTES_OF_WEIGHT: usize = 256;

/// The queued bytes that weigh as much as a batch. A connection then keeps about 32 MiB at most.
const QUEUED_BYTES_OF_WEIGHT: usize = 4096;

type Batches<'a> = Vec<TopicWork<'a, Job<&'a [u8]>>>;

/// Returns the outcomes and overlap of a request, and its weight. `write` appends the batches that are not queued.
pub(super) fn split<'a>(
    stand_ins: &Arc<StandIns>,
    context: &Context<'_>,
    mut topics: Batches<'a>,
    (transactional_id, options): (Option<&str>, &ProduceOptions),
    write: impl FnOnce(Batches<'a>) -> (Outcomes<'a>, Overlap),
) -> ((Outcomes<'a>, Overlap), usize) {
    if !topics.iter().any(|topic| topic.partitions.iter().any(|one| stand_ins.concerns(topic.id, one.index))) {
        return (write(topics), WEIGHT_USUAL);
    }
    let fields = RequestFields {
        connection: crc32c_of_two(context.peer.address.to_string().as_bytes(), context.peer.listener.name.as_bytes()),
        principal: options.principal.clone(),
        transactional_id: transactional_id.map(Arc::from),
        version: options.version,
        acks: options.acks,
        deadline: RequestFields::deadline(context.now.instant, options.timeout),
        is_routed: options.is_routed,
    };
    let batches = Vec::from_iter(topics.iter().flat_map(|topic| {
        topic.partitions.iter().filter_map(|partition| Some((topic.id, partition.index, partition.work.ok()?)))
    }));
    let Enqueued { outcomes, may_overlap } = stand_ins.enqueue(context.view.image, &fields, &batches);
    if outcomes.iter().all(Option::is_none) {
        return (write(topics), WEIGHT_USUAL);
    }
    let bytes: usize = batches.iter().map(|(.., bytes)| bytes.len()).sum();
    let of_request = REQUEST_WEIGHT + context.client_id.map_or(0, str::len) / BYTES_OF_WEIGHT;
    let weight = of_request + batches.len() + bytes / QUEUED_BYTES_OF_WEIGHT;
    let may_overlap = may_overlap && context.head.throttle_ms == 0 && batches.len() <= OVERLAPPING_BATCHES_MAX;
    let queued = remove_queued(&mut topics, outcomes);
    let weight = if topics.is_empty() { weight } else { weight + WEIGHT_USUAL };
    let (written, overlap) = if topics.is_empty() { (Ok(Vec::new()), Overlap::Now) } else { write(topics) };
    let written = match written {
        Ok(written) => MaybeReady::Now(flatten(written)),
        Err(written) => MaybeReady::Later(Box::pin(async { flatten(written.await) })),
    };
    let outcomes: Outcomes<'a> = Err(Box::pin(merge(queued, written)));
    ((outcomes, overlap.only_if(may_overlap)), weight)
}

/// Tells a routed client where to send the batches that have missed their leader.
pub(super) fn hint_stand_ins(apis: &Apis, context: &Context<'_>, topics: &mut [TopicWork<'_, Outcome>]) {
    for TopicWork { id, partitions, .. } in topics {
        for PartitionWork { index, work } in partitions {
            if let Err(refused) = work
                && refused.code == ErrorCode::NotLeaderOrFollower
                && let Some(topic) = context.view.image.topics.get(*id)
            {
                refused.leader = apis.leaders(context).hint(context, topic, *index);
            }
        }
    }
}

/// Removes the queued batches from `topics`. Returns all partitions of the request, with the outcomes of the queued ones.
fn remove_queued<T>(topics: &mut Batches<'_>, outcomes: Vec<Option<T>>) -> Vec<TopicWork<'static, Option<T>>> {
    let (mut outcomes, mut whole) = (outcomes.into_iter(), Vec::new());
    topics.retain(|topic| !topic.partitions.is_empty());
    topics.retain_mut(|topic| {
        let mut partitions = Vec::new();
        topic.partitions.retain(|partition| {
            let work = partition.work.ok().and_then(|_| outcomes.next().flatten());
            let stays = work.is_none();
            partitions.push(PartitionWork { index: partition.index, work });
            stays
        });
        whole.push(TopicWork { name: topic.name.to_string().into(), id: topic.id, partitions });
        !topic.partitions.is_empty()
    });
    whole
}

fn flatten(topics: Vec<TopicWork<'_, Outcome>>) -> Vec<Outcome> {
    topics.into_iter().flat_map(|topic| topic.partitions).map(|partition| partition.work).collect()
}

async fn merge(
    queued: Vec<TopicWork<'static, Option<BoxFuture<Outcome>>>>,
    written: MaybeReady<Vec<Outcome>>,
) -> Vec<TopicWork<'static, Outcome>> {
    let (mut written, mut topics) = (written.get().await.into_iter(), Vec::new());
    for TopicWork { name, id, partitions: asked } in queued {
        let mut partitions = Vec::new();
        for PartitionWork { index, work } in asked {
            let work = match work {
                Some(queued) => queued.await,
                None => written.next().expect("every batch has an outcome"),
            };
            partitions.push(PartitionWork { index, work });
        }
        topics.push(TopicWork { name, id, partitions });
    }
    topics
}
