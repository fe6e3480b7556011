//! The transaction APIs. Each handler authorizes its request, calls the node's transaction coordinator, and builds the
//! response.

pub(crate) mod add_offsets;
pub(crate) mod add_partitions;
pub(crate) mod describe;
pub(crate) mod end;
pub(crate) mod init_producer_id;
pub(crate) mod list;
pub(crate) mod offset_commit;
pub(crate) mod write_markers;

use std::sync::Arc;

use ottla_transactions::{Reply, Request, TransactionalId};
use ottla_wire::ErrorCode;

use crate::call::{Answered, Apis, Context, Encoded, Failure, Operation, Resource, now};

impl Apis {
    /// Sends a request to the coordinator of a transactional id, unless it is already refused, and answers with the
    /// reply.
    fn call_transaction(
        self: &Arc<Self>,
        context: &Context<'_>,
        id: &str,
        request: Result<Request, ErrorCode>,
        answer: fn(&Context<'_>, Reply) -> Result<Encoded, Failure>,
    ) -> Answered {
        context.ensure_decided()?;
        let request = match request {
            Ok(_) if id.is_empty() => return answer(context, Err(ErrorCode::InvalidRequest)).map(now),
            Ok(request) => request,
            Err(code) => return answer(context, Err(code)).map(now),
        };
        let (transactions, id) = (self.node.transactions.clone(), TransactionalId::new(id));
        let client = Some(context.peer.principal.clone());
        Ok(self.answer_later(context, async move { transactions.handle(&id, request, client).await }, answer))
    }
}

/// Checks that the peer may perform the operation on a transactional id.
fn may(context: &Context<'_>, operation: Operation, id: &str) -> Result<(), ErrorCode> {
    let is_allowed = context.allows(operation, Resource::TransactionalId(id));
    if is_allowed { Ok(()) } else { Err(ErrorCode::TransactionalIdAuthorizationFailed) }
}

/// Returns the numeric error code. Versions before `producer_fenced_from` report a fenced producer as
/// INVALID_PRODUCER_EPOCH.
fn code_for(context: &Context<'_>, code: ErrorCode, producer_fenced_from: i16) -> i16 {
    match code {
        ErrorCode::ProducerFenced if context.version() < producer_fenced_from => ErrorCode::InvalidProducerEpoch.code(),
        code => code.code(),
    }
}
