//! The output of the handlers that run on the controller thread.

use ottla_controller::{CommitPoint, Controller};
use ottla_metadata::{Outcome, Refusal};
use ottla_vocabulary::Duration;
use ottla_wire::ErrorCode;

use super::answer::Reply;
use super::context::Context;
use super::response::{Encoded, Failure};

/// The result of handling a request on the controller thread.
pub(crate) enum Decided {
    /// A reply that can be sent immediately: a refusal, or state that only the controller has.
    Reply(Reply),
    /// A reply that must wait for a decision to take effect.
    Depends {
        commit_point: Result<CommitPoint, ErrorCode>,
        /// How long the client waits.
        timeout: Duration,
        reply: Encoded,
        /// Builds the reply if the decision does not take effect.
        otherwise: Box<dyn FnOnce(ErrorCode) -> Result<Encoded, Failure> + Send>,
    },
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
        Decided::Depends { commit_point, timeout, reply, otherwise: Box::new(otherwise) }
    }

    /// Appends the records of a decision, and replies once they are committed. If that fails, `encode` gets the refusal.
    pub(crate) fn commit<T: 'static>(
        controller: &mut Controller,
        context: &Context<'_>,
        decision: Option<Outcome<T>>,
        timeout: Duration,
        encode: impl Fn(Result<T, Refusal>) -> Result<Encoded, Failure> + Send + 'static,
    ) -> Result<Decided, Failure> {
        let decision = decision.ok_or(Failure::NoController)?;
        let reply = encode(decision.reply)?;
        let commit_point = controller.append(&decision.records, context.now);
        Ok(Decided::once(commit_point, timeout, reply, move |code| encode(Err(Refusal::of(code)))))
    }
}

/// Returns the refusal of one entry of a request, which is that of the whole request if there is one.
pub(crate) fn refusal_at<T>(decided: &Result<Vec<Result<T, Refusal>>, Refusal>, place: usize) -> Option<&Refusal> {
    match decided {
        Ok(results) => results.get(place)?.as_ref().err(),
        Err(refusal) => Some(refusal),
    }
}
