//! AddPartitionsToTxn: adds partitions to a transaction, or verifies that they are part of it.
//!
//! Up to version 3 it comes from a producer, which needs Write on the transactional id and on each topic. Later
//! versions are meant for brokers, carry many transactions at once, and need ClusterAction. Some producers send them too,
//! because they are advertised, so on client listeners the rights of a producer suffice. A transaction gets all of its
//! partitions or none.

use std::sync::Arc;

use ottla_coordinators::Enlistment;
use ottla_peers::CLIENT_ID_PREFIX;
use ottla_transactions::{Producer, TransactionVersion, TransactionalId};
use ottla_vocabulary::{PartitionIndex, TopicName, TopicPartition};
use ottla_waiting::{BoxFuture, all};
use ottla_wire::add_partitions_to_txn_request::AddPartitionsToTxnTransaction;
use ottla_wire::add_partitions_to_txn_response::{
    AddPartitionsToTxnPartitionResult, AddPartitionsToTxnResult, AddPartitionsToTxnTopicResult,
};
use ottla_wire::{AddPartitionsToTxnRequest, AddPartitionsToTxnResponse, Array, ErrorCode};

use super::{code_for, may};
use crate::call::topics::{self, Found};
use crate::call::{Answered, Apis, Context, Encoded, Failure, Operation, Resource, now};

/// The first version that knows PRODUCER_FENCED.
const PRODUCER_FENCED: i16 = 2;
/// The first version for brokers.
const BETWEEN_BROKERS: i16 = 4;
/// The start of the client id with which a broker of Apache Kafka sends this request. Its node id follows.
const KAFKA_CLIENT_ID_PREFIX: &str = "AddPartitionsManager-client-";

/// One transaction of the request, with a code for each partition.
struct Asked {
    id: TransactionalId,
    topics: Vec<(String, Vec<(i32, ErrorCode)>)>,
}

pub(crate) fn handle(apis: &Arc<Apis>, context: &Context<'_>, request: &AddPartitionsToTxnRequest<'_>) -> Answered {
    let is_broker = match (BETWEEN_BROKERS <= context.version(), context.is_between_nodes()) {
        (false, _) => false,
        (true, true) => context.allows(Operation::ClusterAction, Resource::Cluster),
        (true, false) => context.allows_quietly(Operation::ClusterAction, Resource::Cluster),
    };
    let mut read = Vec::new();
    if context.version() < BETWEEN_BROKERS {
        let transaction = AddPartitionsToTxnTransaction {
            transactional_id: request.v3_and_below_transactional_id.clone(),
            producer_id: request.v3_and_below_producer_id,
            producer_epoch: request.v3_and_below_producer_epoch,
            verify_only: false,
            topics: request.v3_and_below_topics.clone(),
        };
        read.push(check(context, &transaction, is_broker));
    } else if is_broker || !context.is_between_nodes() {
        for transaction in &request.transactions {
            read.push(check(context, &transaction, is_broker));
        }
    } else {
        let (throttle_time_ms, error_code) = (context.head.throttle(), ErrorCode::ClusterAuthorizationFailed.code());
        let refusal = AddPartitionsToTxnResponse { throttle_time_ms, error_code, ..Default::default() };
        return context.head.encode(&refusal).map(now);
    }
    context.ensure_decided()?;
    let results = read.into_iter().map(|(mut asked, enlistment)| {
        let transactions = apis.node.transactions.clone();
        Box::pin(async move {
            if let Some(enlistment) = enlistment {
                let codes = transactions.enlist_here(enlistment).await;
                asked.codes().zip(codes).for_each(|(place, code)| *place = code);
            }
            asked
        }) as BoxFuture<Asked>
    });
    Ok(apis.answer_later(context, all(results.collect()), answer))
}

impl Asked {
    fn codes(&mut self) -> impl Iterator<Item = &mut ErrorCode> {
        self.topics.iter_mut().flat_map(|(_, partitions)| partitions).map(|(_, code)| code)
    }
}

/// Checks the partitions of a transaction, and returns the request for its coordinator unless a partition is refused.
fn check(
    context: &Context<'_>,
    transaction: &AddPartitionsToTxnTransaction<'_>,
    is_broker: bool,
) -> (Asked, Option<Enlistment>) {
    let allowed = if is_broker { Ok(()) } else { may(context, Operation::Write, &transaction.transactional_id) };
    let mut asked = Asked { id: TransactionalId::new(&transaction.transactional_id), topics: Vec::new() };
    let (mut partitions, mut is_refused) = (Vec::new(), allowed.is_err());
    for topic in &transaction.topics {
        let found = allowed.and_then(|()| find(context, &topic.name, is_broker));
        let codes = topic.partitions.iter().map(|index| {
            let known = found.and_then(|found| topics::has_partition(found, PartitionIndex(index)).map(|()| found));
            partitions.extend(known.map(|found| TopicPartition::new(found.name.clone(), PartitionIndex(index))));
            is_refused |= known.is_err();
            (index, known.err().unwrap_or(ErrorCode::OperationNotAttempted))
        });
        let codes = codes.collect();
        asked.topics.push((topic.name.into_owned(), codes));
    }
    // A producer that adds partitions itself may keep its epoch, whichever version it sends. Its retries must write a
    // record, or a deposed coordinator could take its next transaction for the open one.
    let bumps_epoch = is_broker && context.is_between_nodes() && context.client_id.is_some_and(names_a_node);
    let version = if bumps_epoch { TransactionVersion::EPOCH_BUMP } else { TransactionVersion::ORIGINAL };
    let enlistment = (!is_refused).then(|| Enlistment {
        id: asked.id.clone(),
        producer: Producer::new(transaction.producer_id, transaction.producer_epoch),
        partitions,
        adds: (!transaction.verify_only).then_some(version),
    });
    (asked, enlistment)
}

/// Returns whether a client id is that of a broker. Nothing else tells it from a producer with the same listener and rights.
/// The id grants no right: a producer that imitates it endangers only its own transactions.
fn names_a_node(client_id: &str) -> bool {
    let node = client_id.strip_prefix(CLIENT_ID_PREFIX).or_else(|| client_id.strip_prefix(KAFKA_CLIENT_ID_PREFIX));
    node.is_some_and(|node| node.parse::<u32>().is_ok())
}

fn find<'a>(context: &Context<'a>, name: &str, is_broker: bool) -> Found<'a> {
    if is_broker {
        return topics::find(context, name);
    }
    if TopicName::new(name).is_ok_and(|name| name.is_internal()) || name == ottla_audit::TOPIC {
        return Err(ErrorCode::TopicAuthorizationFailed);
    }
    topics::of_name(context, Operation::Write, name)
}

fn answer(context: &Context<'_>, transactions: Vec<Asked>) -> Result<Encoded, Failure> {
    let results = |asked: Asked| -> Array<'static, AddPartitionsToTxnTopicResult<'static>> {
        let topics = asked.topics.into_iter().filter(|(_, codes)| !codes.is_empty()).map(|(name, codes)| {
            let partitions = codes.into_iter().map(|(partition_index, code)| AddPartitionsToTxnPartitionResult {
                partition_index,
                partition_error_code: code_for(context, code, PRODUCER_FENCED),
            });
            AddPartitionsToTxnTopicResult { name: name.into(), results_by_partition: partitions.collect() }
        });
        topics.collect()
    };
    let mut response = AddPartitionsToTxnResponse { throttle_time_ms: context.head.throttle(), ..Default::default() };
    if context.version() < BETWEEN_BROKERS {
        response.results_by_topic_v3_and_below = transactions.into_iter().next().map(results).unwrap_or_default();
    } else {
        let transactions = transactions.into_iter().map(|asked| AddPartitionsToTxnResult {
            transactional_id: asked.id.to_string().into(),
            topic_results: results(asked),
        });
        response.results_by_transaction = transactions.collect();
    }
    context.head.encode(&response)
}
