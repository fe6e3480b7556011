//! ListTransactions: the transactional ids that this broker coordinates and the peer may Describe.

use std::collections::BTreeSet;
use std::sync::Arc;

use ottla_commit_log::Files;
use ottla_transactions::{State, Transaction, TransactionalId};
use ottla_vocabulary::ProducerId;
use ottla_wire::list_transactions_response::TransactionState;
use ottla_wire::{Budget, ErrorCode, ListTransactionsRequest, ListTransactionsResponse};
use regex_lite::{Regex, RegexBuilder};

use crate::answer::{Answered, Failure, now};
use crate::apis::Apis;
use crate::authorizer::{Operation, Resource};
use crate::context::Context;
use crate::response::Encoded;

/// States that Kafka knows as filters, though it never lists an id in them.
const TRANSIENT_STATES: [&str; 2] = ["Dead", "PrepareEpochFence"];

/// The size of a compiled pattern. Matching takes time in proportion to it, for every id.
const PATTERN_BYTES_MAX: usize = 16 << 10;

type Listed = (TransactionalId, ProducerId, State);

pub(crate) fn handle<F: Files>(
    apis: &Arc<Apis<F>>,
    context: &Context<'_>,
    request: &ListTransactionsRequest<'_>,
    budget: &mut Budget,
) -> Answered<F> {
    let pattern = request.transactional_id_pattern.as_deref().filter(|pattern| !pattern.is_empty());
    let Ok(pattern) = pattern.map(compile).transpose() else {
        return answer(context, Vec::new(), None, Err(ErrorCode::InvalidRegularExpression)).map(now::<F>);
    };
    budget.charge::<String>(request.state_filters.len())?;
    let mut names: BTreeSet<String> = request.state_filters.iter().map(|name| name.into_owned()).collect();
    let is_any_state = names.is_empty();
    let states: Vec<State> =
        State::ALL.into_iter().filter(|state| names.remove(state.name()) || is_any_state).collect();
    let unknown = names.into_iter().filter(|name| !TRANSIENT_STATES.contains(&name.as_str())).collect();
    let mut producers = request.producer_id_filters.collect(budget)?;
    producers.sort_unstable();
    let (duration_ms, now_ms) = (request.duration_filter, context.now.wall.0);
    let select = move |id: &TransactionalId, transaction: &Transaction| {
        let passes = states.contains(&transaction.state)
            && (producers.is_empty() || producers.binary_search(&transaction.producer.id.0).is_ok())
            && (duration_ms < 0 || duration_ms < now_ms.saturating_sub(transaction.started.0));
        passes.then(|| (id.clone(), transaction.producer.id, transaction.state))
    };
    let transactions = apis.node.transactions.clone();
    let listed = async move { transactions.list(select).await };
    Ok(apis.answer_later(context, listed, move |context, listed| answer(context, unknown, pattern.as_ref(), listed)))
}

/// Compiles a pattern that must match a whole id.
fn compile(pattern: &str) -> Result<Regex, regex_lite::Error> {
    let build = |pattern: &str| RegexBuilder::new(pattern).size_limit(PATTERN_BYTES_MAX).build();
    // By itself first: `a)(b` is valid only within parentheses.
    build(pattern).and_then(|_| build(&format!("^(?:{pattern})$")))
}

/// Matches the pattern here, where no coordinator's lock is held.
fn answer(
    context: &Context<'_>,
    unknown_states: Vec<String>,
    pattern: Option<&Regex>,
    listed: Result<Vec<Listed>, ErrorCode>,
) -> Result<Encoded, Failure> {
    let mut response = ListTransactionsResponse { throttle_time_ms: context.head.throttle(), ..Default::default() };
    match listed {
        Ok(mut listed) => {
            listed
                .retain(|(id, ..)| context.allows_quietly(Operation::Describe, Resource::TransactionalId(id.as_str())));
            listed.retain(|(id, ..)| pattern.is_none_or(|pattern| pattern.is_match(id.as_str())));
            let states = listed.into_iter().map(|(id, producer_id, state)| TransactionState {
                transactional_id: id.to_string().into(),
                producer_id: producer_id.0,
                transaction_state: state.name().into(),
            });
            response.transaction_states = states.collect();
            response.unknown_state_filters = unknown_states.into_iter().map(Into::into).collect();
        }
        Err(code) => response.error_code = code.code(),
    }
    context.head.encode(&response)
}
