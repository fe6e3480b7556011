//! Produce: appends one batch to each of several partitions.
//!
//! Needs Write on each topic, and for transactional batches also on the transactional id. The batches stay in the
//! request's frame until they are written to their files. With acks=0 there is no response, and a failure closes the
//! connection.

mod diskless;
mod pending;

use std::borrow::Cow;
use std::collections::BTreeMap;
use std::sync::Arc;

use ottla_records::{BatchView, Codec};
use ottla_replicas::admission::{Expansion, NotWritten, OpeningBatch, Reason};
use ottla_replicas::partition::{Acks, Verification};
use ottla_replicas::produce::ProduceOptions;
use ottla_vocabulary::{NodeId, Now, PartitionIndex, TopicId};
use ottla_waiting::{MaybeReady, wake_together};
use ottla_wire::produce_response::{
    BatchIndexAndErrorMessage, LeaderIdAndEpoch, NodeEndpoint, PartitionProduceResponse, TopicProduceResponse,
};
use ottla_wire::{ApiKey, Budget, ErrorCode, Message, ProduceRequest, ProduceResponse, Reader, Records, RequestHeader};

use self::pending::{Job, Outcome, Outcomes, produce_each, produce_later};
use crate::call::zones::{Cause, Path};
use crate::call::{
    Answer, Apis, Close, Context, Encoded, ErrorCounts, Failure, Handled, Operation, Overlap, PartitionWork, Resource,
    TopicWork, WEIGHT_USUAL, millis, now, topics,
};

/// The first version whose responses include the current leader and its endpoint.
const LEADERS: i16 = 10;

/// The first version that identifies topics by id.
const BY_ID: i16 = 13;

/// The maximum number of per-record errors in one response, across all batches. An error takes about 200 bytes, while a
/// compressed record can take one or two. If a rejected batch has no record errors, clients apply the batch's error to
/// all of its records.
const RECORD_ERRORS_MAX: usize = 1000;

/// Readers are woken once for a request up to this size. They can copy the start of a larger one while the rest is appended.
const WOKEN_ONCE_BYTES_MAX: u64 = 1 << 20;

/// Returns whether a frame is a produce.
pub fn is_produce(frame: &[u8]) -> bool {
    frame.starts_with(&ApiKey::Produce.key().to_be_bytes())
}

/// Returns whether a frame is a produce with acks 0. Its client may disconnect at once, which does not cancel the
/// request.
pub fn expects_no_response(frame: &[u8]) -> bool {
    let mut reader = Reader::new(frame);
    let Ok((ApiKey::Produce, header)) = RequestHeader::read_frame(&mut reader) else { return false };
    // This runs for every waiting produce, so it reads only the first two fields: the transactional id and acks.
    let transactional_id =
        ProduceRequest::form(header.request_api_version).and_then(|form| reader.nullable_string(form));
    transactional_id.and_then(|_| reader.int16()).is_ok_and(|acks| acks == 0)
}

pub(crate) fn handle<'a>(
    apis: &Arc<Apis>,
    context: &Context<'a>,
    request: &ProduceRequest<'a>,
    budget: &mut Budget,
) -> Result<Handled, Failure> {
    let acks = Acks::of(request.acks);
    let transactional_id = request.transactional_id.as_deref();
    let may_transact =
        || transactional_id.is_some_and(|id| context.allows(Operation::Write, Resource::TransactionalId(id)));
    let AnyBatch { is_transactional, is_compressed, openings, bytes } = AnyBatch::of(request);
    let refusal = if is_transactional && !may_transact() {
        Some(Reason::TransactionDenied)
    } else if acks.is_none() {
        Some(Reason::InvalidAcks)
    } else {
        None
    };
    let topics = batches(context, request, refusal, budget)?;
    context.ensure_decided()?;
    apis.zone_traffic.add(Cause::Producers, Path::to_client(context), bytes);
    let options = ProduceOptions {
        version: context.version(),
        principal: Some(context.peer.principal.clone()),
        acks: acks.unwrap_or(Acks::All),
        timeout: millis(request.timeout_ms),
        verification: Verification::Unchecked,
        expansion: Expansion::new(is_compressed),
        is_routed: apis.stand_ins(context).is_some(),
        relayed: None,
    };
    let transactional_id = transactional_id.filter(|_| is_transactional);
    let write = |topics| append(apis, context, topics, transactional_id, &options, bytes);
    let routed = options.is_routed.then(|| Arc::clone(apis));
    let ((written, overlap), weight) = match &apis.node.stand_ins {
        None => (write(topics), WEIGHT_USUAL),
        Some(stand_ins) => diskless::split(stand_ins, context, topics, (transactional_id, &options), write),
    };
    let answer = move |context: &Context<'_>, mut written: Vec<TopicWork<'_, Outcome>>| {
        if let Some(apis) = &routed {
            diskless::hint_stand_ins(apis, context, &mut written);
        }
        answer(context, written)
    };
    let throttle_ms = context.head.throttle_ms;
    let answer = match note_refused(apis, openings, written) {
        Ok(written) if options.acks == Acks::None => MaybeReady::Now(unanswered(&written, throttle_ms)),
        Ok(written) => now(answer(context, written)?),
        Err(written) if options.acks == Acks::None => {
            MaybeReady::Later(Box::pin(async move { unanswered(&written.await, throttle_ms) }))
        }
        Err(written) => {
            let waiting = apis.node.replicas.begin_waiting();
            apis.answer_later(context, written, move |context, written| {
                drop(waiting);
                answer(context, written)
            })
        }
    };
    Ok(Handled { answer, overlap, weight, is_internal: false })
}

/// Appends the batches of a request.
fn append<'a>(
    apis: &Apis,
    context: &Context<'_>,
    topics: Vec<TopicWork<'a, Job<&[u8]>>>,
    transactional_id: Option<&str>,
    options: &ProduceOptions,
    bytes: u64,
) -> (Outcomes<'a>, Overlap) {
    let act = || match transactional_id {
        Some(id) => in_transaction(apis, id, topics, options.clone(), context.now),
        None => {
            let replicas = &apis.node.replicas;
            produce_each(replicas, topics, |id, index, batch| replicas.produce(id, index, batch, options, context.now))
        }
    };
    let (outcomes, overlap) = if bytes <= WOKEN_ONCE_BYTES_MAX { wake_together(act) } else { act() };
    (outcomes, overlap.only_if(options.acks != Acks::None && context.head.throttle_ms == 0))
}

/// Like [`produce_each`], for a request in which at least one batch is transactional.
fn in_transaction<'a>(
    apis: &Apis,
    transactional_id: &str,
    topics: Vec<TopicWork<'a, Job<&[u8]>>>,
    options: ProduceOptions,
    now: Now,
) -> (Outcomes<'a>, Overlap) {
    let mut batches = Vec::new();
    let topics = topics
        .into_iter()
        .map(|topic| topic.map(|id, index, batch| batch.map(|batch| batches.push((id, index, batch)))));
    let topics: Vec<TopicWork<'a, Job<()>>> = topics.collect();
    match apis.node.transactions.produce(transactional_id, &batches, options, now) {
        MaybeReady::Now(produced) => {
            let mut produced = produced.into_iter();
            produce_each(&apis.node.replicas, topics, |_, _, ()| produced.next().expect("every batch was produced"))
        }
        MaybeReady::Later(produced) => produce_later(&apis.node.replicas, topics, produced),
    }
}

/// Notes the opening batches that their producers will send again, as soon as their outcomes are known.
fn note_refused<'a>(apis: &Apis, openings: BTreeMap<usize, OpeningBatch>, written: Outcomes<'a>) -> Outcomes<'a> {
    if openings.is_empty() {
        return written;
    }
    let node = Arc::clone(&apis.node);
    let note = move |topics: &[TopicWork<'_, Outcome>]| {
        let now = node.runtime().now().instant;
        for (place, partition) in topics.iter().flat_map(|topic| &topic.partitions).enumerate() {
            if let Some(&opening) = openings.get(&place) {
                node.replicas.admission.order.on_outcome(opening, partition.work.as_ref().err(), now);
            }
        }
    };
    match written {
        Ok(topics) => {
            note(&topics);
            Ok(topics)
        }
        Err(later) => Err(Box::pin(async move {
            let topics = later.await;
            note(&topics);
            topics
        })),
    }
}

/// Returns the batch of each partition, or the reason why it may not be written. `refusal` applies to all of them.
fn batches<'a>(
    context: &Context<'a>,
    request: &ProduceRequest<'a>,
    refusal: Option<Reason>,
    budget: &mut Budget,
) -> Result<Vec<TopicWork<'a, Job<&'a [u8]>>>, Failure> {
    let is_out_of_space = context.is_out_of_space();
    let mut topics = Vec::with_capacity(request.topic_data.len().min(64));
    for topic in &request.topic_data {
        budget.charge::<TopicWork<'_, ()>>(1)?;
        let known = match refusal {
            Some(reason) => Err(reason),
            None if BY_ID <= context.version() => {
                topics::of_id(context, Operation::Write, TopicId(topic.topic_id)).map_err(Reason::of)
            }
            None => topics::of_name(context, Operation::Write, &topic.name).map_err(Reason::of),
        };
        let id = known.map_or(TopicId(topic.topic_id), |found| found.id);
        budget.charge::<PartitionWork<Job<&[u8]>>>(topic.partition_data.len())?;
        let partitions = topic.partition_data.iter().map(|partition| {
            let index = PartitionIndex(partition.index);
            let records = match partition.records {
                Some(Records::Bytes(bytes)) => Ok(bytes),
                // `Elsewhere` occurs only in messages that the broker builds itself.
                Some(Records::Elsewhere { .. }) | None => Err(Reason::InvalidRecord),
            };
            let work = known.and_then(|found| {
                topics::has_partition(found, index).map_err(Reason::of)?;
                topics::is_writable(context, found).map_err(Reason::of)?;
                if is_out_of_space { Err(Reason::OutOfSpace) } else { records }
            });
            PartitionWork { index, work }
        });
        topics.push(TopicWork { name: topic.name.clone(), id, partitions: partitions.collect() });
    }
    Ok(topics)
}

/// Properties that at least one batch of a request has.
#[derive(Default)]
struct AnyBatch {
    /// If so, the transactional id must be authorized.
    is_transactional: bool,
    is_compressed: bool,
    /// The batches that are the first of their producer, by their place in the request.
    openings: BTreeMap<usize, OpeningBatch>,
    /// The length of these and all other well-formed batches.
    bytes: u64,
}

impl AnyBatch {
    /// Scans the batch headers. Skips malformed batches, which validation rejects later.
    fn of(request: &ProduceRequest<'_>) -> AnyBatch {
        let (mut any, mut place) = (AnyBatch::default(), 0);
        for topic in &request.topic_data {
            for partition in &topic.partition_data {
                if let Some(Records::Bytes(bytes)) = partition.records
                    && let Ok(batch) = BatchView::parse(bytes)
                {
                    any.bytes += bytes.len() as u64;
                    let attributes = batch.header().attributes;
                    any.is_transactional |= attributes.is_transactional();
                    any.is_compressed |= !matches!(attributes.codec(), Ok(Codec::None));
                    let opening =
                        OpeningBatch::of(batch.header(), &topic.name, topic.topic_id, PartitionIndex(partition.index));
                    any.openings.extend(opening.map(|opening| (place, opening)));
                }
                place += 1;
            }
        }
        any
    }
}

/// Returns the outcome of a produce with acks=0: no response, or a closed connection if any partition failed.
fn unanswered(written: &[TopicWork<'_, Outcome>], throttle_ms: u32) -> Answer {
    let has_failed = written.iter().any(|topic| topic.partitions.iter().any(|partition| partition.work.is_err()));
    if !has_failed {
        return Answer::Silent { mute_ms: throttle_ms };
    }
    let mut errors = ErrorCounts::default();
    for partition in written.iter().flat_map(|topic| &topic.partitions) {
        errors.add(partition.work.as_ref().err().map_or(ErrorCode::None, |refused| refused.code), 1);
    }
    Answer::Close(Close::UnacknowledgedProduce(errors))
}

/// Truncates the per-record errors to [`RECORD_ERRORS_MAX`] in total.
fn truncate_record_errors(written: &mut [TopicWork<'_, Outcome>]) {
    let mut left = RECORD_ERRORS_MAX;
    let partitions = written.iter_mut().flat_map(|topic| &mut topic.partitions);
    for refused in partitions.filter_map(|partition| partition.work.as_mut().err()) {
        refused.records.truncate(left);
        left -= refused.records.len();
    }
}

fn answer(context: &Context<'_>, mut topics: Vec<TopicWork<'_, Outcome>>) -> Result<Encoded, Failure> {
    truncate_record_errors(&mut topics);
    let mut leaders: Vec<NodeId> = Vec::new();
    let responses = topics.into_iter().filter(|topic| !topic.partitions.is_empty()).map(|topic| {
        let partition_responses = topic.partitions.into_iter().map(|partition| {
            if let Err(NotWritten { leader: Some((leader, _)), .. }) = partition.work
                && !leaders.contains(&leader)
            {
                leaders.push(leader);
            }
            partition_response(context.version(), partition)
        });
        TopicProduceResponse {
            name: topic.name,
            topic_id: topic.id.0,
            partition_responses: partition_responses.collect(),
        }
    });
    let responses = responses.collect();
    let leaders = leaders.into_iter().filter(|_| LEADERS <= context.version());
    let endpoints = leaders.filter_map(|leader| topics::endpoint(context, leader));
    let node_endpoints = endpoints.map(|endpoint| NodeEndpoint {
        node_id: endpoint.node.0,
        host: Cow::Borrowed(endpoint.host),
        port: endpoint.port,
        rack: endpoint.rack.map(Cow::Borrowed),
    });
    let node_endpoints = node_endpoints.collect();
    context.head.encode(&ProduceResponse { responses, throttle_time_ms: context.head.throttle(), node_endpoints })
}

fn partition_response(version: i16, partition: PartitionWork<Outcome>) -> PartitionProduceResponse<'static> {
    let index = partition.index.0;
    match partition.work {
        Ok(written) => PartitionProduceResponse {
            index,
            base_offset: written.base_offset.0,
            log_append_time_ms: written.append_time.0,
            log_start_offset: written.log_start.0,
            ..PartitionProduceResponse::default()
        },
        Err(error) => {
            let records = error.records.into_iter().map(|(batch_index, message)| BatchIndexAndErrorMessage {
                batch_index,
                batch_index_error_message: Some(message.into()),
            });
            let leader = error.leader.filter(|_| LEADERS <= version);
            PartitionProduceResponse {
                index,
                error_code: known_code(version, error.code).code(),
                base_offset: -1,
                log_append_time_ms: -1,
                log_start_offset: error.log_start.map_or(-1, |offset| offset.0),
                record_errors: records.collect(),
                error_message: error.message.map(Cow::Owned),
                current_leader: leader.map_or_else(LeaderIdAndEpoch::default, |(node, epoch)| LeaderIdAndEpoch {
                    leader_id: node.0,
                    leader_epoch: epoch.0,
                }),
            }
        }
    }
}

/// Translates codes that older clients do not know.
fn known_code(version: i16, code: ErrorCode) -> ErrorCode {
    match code {
        ErrorCode::TransactionAbortable if version < 11 => ErrorCode::InvalidTxnState,
        code => code,
    }
}
