//! The output of the handlers that run on the controller thread.

use ottla_controller::CommitPoint;
use ottla_vocabulary::Duration;
use ottla_wire::ErrorCode;

use super::answer::Reply;
use super::response::{Encoded, Failure};

/// The result of handling a request on the controller thread.
pub(crate) enum Decided {
    /// A reply that can be sent immediately: a refusal, or state that only the controller has.
    Reply(Reply),
    /// A reply that must wait for a decision to take effect.
    Depends(ConditionalReply),
}

/// The reply for a decision that takes effect, and a fallback for one that does not.
pub(crate) struct ConditionalReply {
    pub(crate) commit_point: Result<CommitPoint, ErrorCode>,
    /// How long the client waits.
    pub(crate) timeout: Duration,
    pub(crate) reply: Encoded,
    pub(crate) otherwise: Box<dyn FnOnce(ErrorCode) -> Result<Encoded, Failure> + Send>,
}

impl From<Encoded> for Decided {
    fn from(encoded: Encoded) -> Decided {
        Decided::Reply(encoded.into())
    }
}

impl Decided {
    /// Replies once a decision takes effect. `otherwise` builds the reply if that fails or takes longer than `timeout`.
    pub(crate) fn once(
        commit_point: Result<CommitPoint, ErrorCode>,
        timeout: Duration,
        reply: Encoded,
        otherwise: impl FnOnce(ErrorCode) -> Result<Encoded, Failure> + Send + 'static,
    ) -> Decided {
        Decided::Depends(ConditionalReply { commit_point, timeout, reply, otherwise: Box::new(otherwise) })
    }
}
