//! ListTransactions: the transactional ids that this broker coordinates and the peer may Describe.

use std::collections::BTreeSet;
use std::sync::Arc;

use ottla_groups::Pattern;
use ottla_transactions::{State, Transaction, TransactionalId};
use ottla_vocabulary::ProducerId;
use ottla_wire::list_transactions_response::TransactionState;
use ottla_wire::{ErrorCode, ListTransactionsRequest, ListTransactionsResponse};
use regex_lite::RegexBuilder;

use crate::call::{Answered, Apis, Context, Encoded, Failure, Operation, Resource, now};

/// States that Kafka accepts as filters, although it never lists an id in them.
const TRANSIENT_STATES: [&str; 2] = ["Dead", "PrepareEpochFence"];

/// The size limit for the compiled regular expression that matches non-ASCII ids.
const PROGRAM_BYTES_MAX: usize = 64 << 10;
/// Limits the work for those ids (program size times total id length) to a few tenths of a second.
const WORK_MAX: usize = 1 << 30;

type Listed = (TransactionalId, ProducerId, State);

pub(crate) fn handle(apis: &Arc<Apis>, context: &Context<'_>, request: &ListTransactionsRequest<'_>) -> Answered {
    let pattern = request.transactional_id_pattern.as_deref().filter(|pattern| !pattern.is_empty());
    let Ok(pattern) = pattern.map(|text| IdPattern::compile(text).ok_or(())).transpose() else {
        return answer(context, Vec::new(), None, Err(ErrorCode::InvalidRegularExpression)).map(now);
    };
    let mut names: BTreeSet<String> = request.state_filters.iter().map(|name| name.into_owned()).collect();
    let is_any_state = names.is_empty();
    let states: Vec<State> =
        State::ALL.into_iter().filter(|state| names.remove(state.name()) || is_any_state).collect();
    let unknown = names.into_iter().filter(|name| !TRANSIENT_STATES.contains(&name.as_str())).collect();
    let mut producers: Vec<_> = request.producer_id_filters.iter().collect();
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

/// A regular expression that must match a whole id.
struct IdPattern {
    text: String,
    ascii: Pattern,
}

impl IdPattern {
    fn compile(text: &str) -> Option<IdPattern> {
        Some(IdPattern { ascii: Pattern::compile(text).ok()?, text: text.to_owned() })
    }

    /// Returns the entries whose ids match, or `None` if matching would be too expensive.
    fn select(&self, listed: &[Listed]) -> Option<Vec<Listed>> {
        let (ascii, others): (Vec<&str>, Vec<&str>) =
            listed.iter().map(|(id, ..)| id.as_str()).partition(|id| id.is_ascii());
        let mut matching: BTreeSet<&str> = self.ascii.select(ascii.into_iter()).ok()?.into_iter().collect();
        // The matcher for topic names supports only ASCII, so other ids need a slower one.
        if let Some(room) = WORK_MAX.checked_div(others.iter().map(|id| id.len()).sum()) {
            let whole = format!("^(?:{})$", self.text);
            let slow = RegexBuilder::new(&whole).size_limit(room.min(PROGRAM_BYTES_MAX)).build().ok()?;
            matching.extend(others.into_iter().filter(|id| slow.is_match(id)));
        }
        Some(listed.iter().filter(|(id, ..)| matching.contains(id.as_str())).cloned().collect())
    }
}

/// Builds the response. The pattern is matched here because no coordinator lock is held.
fn answer(
    context: &Context<'_>,
    unknown_states: Vec<String>,
    pattern: Option<&IdPattern>,
    listed: Result<Vec<Listed>, ErrorCode>,
) -> Result<Encoded, Failure> {
    let mut response = ListTransactionsResponse { throttle_time_ms: context.head.throttle(), ..Default::default() };
    let listed = listed.and_then(|mut listed| {
        listed.retain(|(id, ..)| context.allows_quietly(Operation::Describe, Resource::TransactionalId(id.as_str())));
        let Some(pattern) = pattern else { return Ok(listed) };
        pattern.select(&listed).ok_or(ErrorCode::InvalidRegularExpression)
    });
    match listed {
        Ok(listed) => {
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
