//! EndTxn: commits or aborts a transaction. Needs Write on the transactional id.
//!
//! The response is sent once the outcome is committed to the coordinator's log. The markers are written afterwards.

use std::sync::Arc;

use ottla_transactions::{Outcome, Producer, Reply, Request, TransactionVersion};
use ottla_wire::{EndTxnRequest, EndTxnResponse, ErrorCode};

use super::{code_for, may};
use crate::call::{Answered, Apis, Context, Encoded, Failure, Operation};

/// The first version that knows PRODUCER_FENCED.
const PRODUCER_FENCED: i16 = 2;
/// From this version on the producer gets a new epoch (KIP-890).
const EPOCH_BUMP: i16 = 5;

pub(crate) fn handle(apis: &Arc<Apis>, context: &Context<'_>, request: &EndTxnRequest<'_>) -> Answered {
    let end = may(context, Operation::Write, &request.transactional_id).map(|()| Request::End {
        producer: Producer::new(request.producer_id, request.producer_epoch),
        outcome: Outcome::of(request.committed),
        finishes_commits: finishes_commits(context.peer.software()),
        version: TransactionVersion::of_request(context.version(), EPOCH_BUMP),
    });
    apis.call_transaction(context, &request.transactional_id, end, answer)
}

/// Recognizes librdkafka 2 and later. Version 1 aborts a commit that has timed out. Bindings report their own name, with
/// librdkafka's version alone or after their own.
fn finishes_commits((name, version): (&str, &str)) -> bool {
    let version = match version.rsplit_once("rdkafka-") {
        Some((_, version)) => version,
        None if name == "librdkafka" || name.starts_with("confluent-kafka-") => version,
        None => return false,
    };
    let major = version.trim_start_matches('v').split('.').next().and_then(|major| major.parse::<u32>().ok());
    major.is_some_and(|major| 2 <= major)
}

fn answer(context: &Context<'_>, reply: Reply) -> Result<Encoded, Failure> {
    let producer = reply.unwrap_or(Producer::NONE);
    context.head.encode(&EndTxnResponse {
        throttle_time_ms: context.head.throttle(),
        error_code: code_for(context, reply.err().unwrap_or(ErrorCode::None), PRODUCER_FENCED),
        producer_id: producer.id.0,
        producer_epoch: producer.epoch.0,
    })
}
