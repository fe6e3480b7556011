//! DescribeTransactions: describes transactional ids. Needs Describe on each. Topics that the peer may not Describe are
//! omitted.
//!
//! A repeated id is described once. Otherwise a few request bytes would return all of its partitions each time.

use std::sync::Arc;

use ottla_transactions::transaction::by_topic;
use ottla_transactions::{Transaction, TransactionalId};
use ottla_wire::describe_transactions_response::{TopicData, TransactionState};
use ottla_wire::{DescribeTransactionsRequest, DescribeTransactionsResponse, ErrorCode};

use super::may;
use crate::call::{Answered, Apis, Context, Encoded, Failure, Operation, Resource, topics};

/// A requested id, with its error if it was refused before reaching the coordinator.
type Named = (TransactionalId, Option<ErrorCode>);

pub(crate) fn handle(apis: &Arc<Apis>, context: &Context<'_>, request: &DescribeTransactionsRequest<'_>) -> Answered {
    let ids = topics::once(request.transactional_ids.iter().collect(), Ord::cmp);
    let named = ids.iter().map(|id| {
        let refusal = may(context, Operation::Describe, id).err();
        (TransactionalId::new(id), refusal.or(id.is_empty().then_some(ErrorCode::InvalidRequest)))
    });
    let named: Vec<Named> = named.collect();
    let asked = named.iter().filter(|(_, refusal)| refusal.is_none()).map(|(id, _)| id.clone()).collect();
    let transactions = apis.node.transactions.clone();
    let described = async move { transactions.describe(asked).await };
    Ok(apis.answer_later(context, described, |context, described| answer(context, named, described)))
}

fn answer(
    context: &Context<'_>,
    named: Vec<Named>,
    described: Vec<Result<Transaction, ErrorCode>>,
) -> Result<Encoded, Failure> {
    let mut described = described.into_iter();
    let states = named.into_iter().map(|(id, refusal)| {
        let found = refusal.map(Err).or_else(|| described.next()).unwrap_or(Err(ErrorCode::UnknownServerError));
        let state = match found {
            Ok(transaction) => state_of(context, &transaction),
            Err(code) => TransactionState { error_code: code.code(), ..TransactionState::default() },
        };
        TransactionState { transactional_id: id.to_string().into(), ..state }
    });
    let transaction_states = states.collect();
    context.head.encode(&DescribeTransactionsResponse { throttle_time_ms: context.head.throttle(), transaction_states })
}

fn state_of(context: &Context<'_>, transaction: &Transaction) -> TransactionState<'static> {
    let topics = by_topic(&transaction.partitions).into_iter();
    let topics =
        topics.filter(|(topic, _)| context.allows_quietly(Operation::Describe, Resource::Topic(topic.as_str())));
    let topics =
        topics.map(|(topic, indexes)| TopicData { topic: topic.to_string().into(), partitions: indexes.into() });
    TransactionState {
        transaction_state: transaction.state.name().into(),
        transaction_timeout_ms: transaction.timeout_ms,
        transaction_start_time_ms: transaction.started.0,
        producer_id: transaction.producer.id.0,
        producer_epoch: transaction.producer.epoch.0,
        topics: topics.collect(),
        ..TransactionState::default()
    }
}
