//! Authorization by an external [`Policy`], without blocking a thread.
//!
//! Handlers check rights synchronously. A right that the policy has not ruled on counts as denied and is recorded as an
//! open question. If a request ends with open questions, its answer is discarded, the policy is asked, and the request
//! is handled again. A handler whose side effects must not happen twice calls [`Context::ensure_decided`] before the
//! first of them. See docs/internals/design/security.md#policies.

use std::sync::Arc;

use ottla_authorization::policy::Policy;
use ottla_waiting::MaybeReady;
use ottla_wire::ApiKey;

use crate::call::{Answer, Apis, Body, Close, Context, Handled, Inquiry, OwnedContext};

/// The maximum number of times a request is handled. Each round reveals the checks behind a granted right; no API nests
/// more than four.
const ROUNDS_MAX: usize = 8;

/// Passes a request to `handle` until the policy has ruled on all rights that it needs.
pub(super) fn until_ruled(
    apis: &Arc<Apis>,
    policy: &Arc<dyn Policy>,
    context: &Context<'_>,
    body: &Body<'_>,
    handle: impl for<'a> Fn(&Arc<Apis>, &Context<'a>, Body<'a>) -> Handled + Send + 'static,
) -> Handled {
    let inquiry = Arc::new(Inquiry::new(Arc::clone(policy)));
    let (context, begin) = (Context { inquiry: Some(&inquiry), ..*context }, body.begin());
    let Handled { mut answer, overlap, weight, is_internal } = handle(apis, &context, Body::new(body.frame, begin));
    // A produce checks no rights after it has waited, so its records need not be copied.
    let may_defer = matches!(answer, MaybeReady::Later(_)) && context.head.api != ApiKey::Produce;
    if !may_defer && !inquiry.has_open_questions() {
        return Handled { answer, overlap, weight, is_internal };
    }
    let Some(frame) = apis.undecided.copy_request(body.frame) else {
        return MaybeReady::Now(Answer::Close(Close::Undecided)).into();
    };
    let (this, late) = (Arc::clone(apis), OwnedContext::of(&context));
    let ruled: MaybeReady<Answer> = MaybeReady::Later(Box::pin(async move {
        for _ in 0..ROUNDS_MAX {
            if !inquiry.has_open_questions() {
                let answer = answer.get().await;
                if !inquiry.has_open_questions() {
                    return answer;
                }
            }
            let config = this.node.config();
            inquiry.ask(&late.peer.caller(&config, late.head, late.client_id.as_deref())).await;
            answer = this.resume(&late, |context| handle(&this, context, Body::new(&frame, begin)).answer);
        }
        Answer::Close(Close::Undecided)
    }));
    Handled { is_internal, ..Handled::from(ruled) }
}
