//! Requests that the controller decides. They are decoded and decided one at a time on the controller thread, and
//! answered once the decision is committed and visible in this node's image. If another node is the active controller,
//! the request is forwarded in an [`envelope`].

use std::sync::Arc;

use ottla_commit_log::Files;
use ottla_controller::{ActiveController, CommitPoint};
use ottla_vocabulary::Duration;
use ottla_waiting::MaybeReady;
use ottla_waiting::backlog::Waiting;
use ottla_wire::ErrorCode;

use crate::call::answer::{Answer, Answered, Close, DescriptorOf, Failure, Reply};
use crate::call::apis::Apis;
use crate::call::context::{Context, OwnedContext};
use crate::call::response::{Encoded, Head};
use crate::dispatch::request::{self, Body};
use crate::handlers::envelope;

/// The largest request of a client that the controller decides. Decoding and authorizing it delays votes and heartbeats.
pub(crate) const CLIENT_BYTES_MAX: usize = 16 << 20;

/// The least time that a decision gets to take effect. Some clients send a timeout of zero, and would get an error for
/// every change that they make.
const TIMEOUT_MIN: Duration = Duration::from_secs(1);

/// The result of handling a request on the controller thread.
pub(crate) enum Decided<F: Files> {
    /// A reply that can be sent immediately: a refusal, or state that only the controller has.
    Reply(Reply<DescriptorOf<F>>),
    /// A reply that must wait for a decision to take effect.
    Depends(ConditionalReply),
}

/// The reply for a decision that takes effect, and a fallback for one that does not.
pub(crate) struct ConditionalReply {
    commit_point: Result<CommitPoint, ErrorCode>,
    /// How long the client waits.
    timeout: Duration,
    reply: Encoded,
    otherwise: Box<dyn FnOnce(ErrorCode) -> Result<Encoded, Failure> + Send>,
}

impl<F: Files> From<Encoded> for Decided<F> {
    fn from(encoded: Encoded) -> Decided<F> {
        Decided::Reply(encoded.into())
    }
}

impl<F: Files> Decided<F> {
    /// Replies once a decision takes effect. `otherwise` builds the reply if that fails or takes longer than `timeout`.
    pub(crate) fn once(
        commit_point: Result<CommitPoint, ErrorCode>,
        timeout: Duration,
        reply: Encoded,
        otherwise: impl FnOnce(ErrorCode) -> Result<Encoded, Failure> + Send + 'static,
    ) -> Decided<F> {
        Decided::Depends(ConditionalReply { commit_point, timeout, reply, otherwise: Box::new(otherwise) })
    }
}

impl<F: Files> Apis<F> {
    /// Hands a request to the active controller, forwarding it if that is another node. Requests on a controller
    /// listener are never forwarded: an inactive controller rejects them.
    pub(crate) fn hand_over<'a>(self: &Arc<Self>, context: &Context<'a>, body: Body<'a>) -> Answered<F> {
        if CLIENT_BYTES_MAX < body.frame.len() && envelope::is_forwarded(context.head.api) {
            return Ok(MaybeReady::Now(Answer::Close(Close::TooLargeForController(body.frame.len()))));
        }
        let is_here = self.node.controller.active() == ActiveController::Here;
        if !is_here && !context.is_at_controller() && envelope::is_forwarded(context.head.api) {
            return request::forward(self, context, body);
        }
        let Some(frame) = self.node.controller.backlog.hold_request(body.frame) else {
            return Ok(MaybeReady::Now(Answer::Close(Close::Crowded)));
        };
        let deciding = Arc::clone(self).decide_here(OwnedContext::of(context), frame, body.begin());
        Ok(MaybeReady::Later(Box::pin(deciding)))
    }

    /// Decodes and decides the request on this node's controller thread.
    pub(crate) async fn decide_here(
        self: Arc<Self>,
        late: OwnedContext,
        frame: Waiting,
        begin: usize,
    ) -> Answer<DescriptorOf<F>> {
        // A request that the client abandons while it is queued is not decided.
        let (deciding, head) = (Arc::clone(&self), late.head);
        let decided = self.node.controller.submit_cancellable(move |controller, _, now| {
            let known = deciding.known();
            let context = late.context(now, known.view(&deciding));
            request::decide(controller, &context, Body::new(&frame, begin))
        });
        match decided.await {
            Some(Ok(Decided::Reply(reply))) => Answer::Reply(reply),
            Some(Ok(Decided::Depends(depending))) => self.conclude(head, depending).await,
            Some(Err(failure)) => Answer::Close(failure.close(head)),
            None => Answer::Close(Close::NoController), // the controller has stopped
        }
    }

    async fn conclude(&self, head: Head, depending: ConditionalReply) -> Answer<DescriptorOf<F>> {
        let ConditionalReply { commit_point, timeout, reply, otherwise } = depending;
        match self.node.wait_until_visible(commit_point, timeout.max(TIMEOUT_MIN)).await {
            Ok(()) => reply.into(),
            Err(code) => otherwise(code).map_or_else(|failure| Answer::Close(failure.close(head)), Answer::from),
        }
    }
}
