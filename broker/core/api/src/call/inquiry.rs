//! Authorization by an external [`Policy`], without blocking a thread.
//!
//! Handlers check rights synchronously. A right that the policy has not ruled on counts as denied and is recorded as an
//! open question. If a request ends with open questions, its answer is discarded, the policy is asked, and the request
//! is handled again. A handler whose side effects must not happen twice calls [`Context::ensure_decided`] before the
//! first of them. See decision 0038.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use ottla_authorization::policy::{Action, Caller, Policy, Ruling};
use ottla_commit_log::Files;
use ottla_waiting::{Lock, MaybeReady, Rank};
use ottla_wire::ApiKey;

use crate::call::answer::{Answer, Close, DescriptorOf, Handled};
use crate::call::apis::Apis;
use crate::call::context::{Context, OwnedContext};
use crate::dispatch::request::Body;

/// The maximum number of times a request is handled. Each round reveals the checks behind a granted right; no API nests
/// more than four.
const ROUNDS_MAX: usize = 8;
/// The maximum number of questions per request: enough for all operations on 25,000 topics.
const QUESTIONS_MAX: usize = 200_000;
/// No other lock is taken while an inquiry's is held.
const RANK: Rank = Rank(u8::MAX);

/// The questions of one request, and the rulings on them. A ruling holds until the request is answered.
pub(crate) struct Inquiry {
    policy: Arc<dyn Policy>,
    questions: Lock<Questions>,
}

#[derive(Default)]
struct Questions {
    ruled: BTreeMap<Action, Ruling>,
    open: BTreeSet<Action>,
    /// The ruling on all further questions once the service has failed, so that a request waits for one timeout at
    /// most.
    fallback: Option<Ruling>,
}

impl Inquiry {
    /// Returns the ruling on an action, or notes it as an open question.
    pub(crate) fn ruling(&self, caller: &Caller<'_>, action: Action) -> Option<Ruling> {
        let cached = self.policy.cached(caller, &action);
        self.questions.with(|questions| {
            let ruling = questions.ruled.get(&action).copied().or(cached).or(questions.fallback);
            let is_full = QUESTIONS_MAX <= questions.ruled.len() + questions.open.len();
            match ruling {
                _ if is_full && !questions.open.contains(&action) => {
                    return ruling.or(Some(Ruling::Deny("TooManyResources")));
                }
                Some(ruling) => drop(questions.ruled.insert(action, ruling)),
                None => drop(questions.open.insert(action)),
            }
            ruling
        })
    }

    pub(crate) fn has_open_questions(&self) -> bool {
        self.questions.with(|questions| !questions.open.is_empty())
    }

    /// Returns whether the service has failed, in which case some rulings are the fallback.
    pub(crate) fn has_failed(&self) -> bool {
        self.questions.with(|questions| questions.fallback.is_some())
    }

    /// Asks the open questions one at a time, so that a large request does not starve others.
    async fn ask(&self, caller: &Caller<'_>) {
        for action in self.questions.with(|questions| std::mem::take(&mut questions.open)) {
            let answer = match self.policy.cached(caller, &action) {
                Some(ruling) => Ok(ruling),
                None => self.policy.ask(caller, &action).await,
            };
            match answer {
                Ok(ruling) => drop(self.questions.with(|questions| questions.ruled.insert(action, ruling))),
                Err(fallback) => return self.questions.with(|questions| questions.fallback = Some(fallback)),
            }
        }
    }
}

impl core::fmt::Debug for Inquiry {
    fn fmt(&self, f: &mut core::fmt::Formatter<'_>) -> core::fmt::Result {
        f.debug_struct("Inquiry").finish_non_exhaustive()
    }
}

impl<F: Files> Apis<F> {
    /// Handles a request until the policy has ruled on all rights that it needs.
    pub(crate) fn handle_by_policy(
        self: &Arc<Self>,
        policy: &Arc<dyn Policy>,
        context: &Context<'_>,
        body: &Body<'_>,
    ) -> Handled<DescriptorOf<F>> {
        let inquiry =
            Arc::new(Inquiry { policy: Arc::clone(policy), questions: Lock::new(RANK, Questions::default()) });
        let (context, begin) = (Context { inquiry: Some(&inquiry), ..*context }, body.begin());
        let Handled { mut answer, may_overlap } = self.answer(&context, Body::new(body.frame, begin));
        // A produce checks no rights after it has waited, so its records need not be copied.
        let may_defer = matches!(answer, MaybeReady::Later(_)) && context.head.api != ApiKey::Produce;
        if !may_defer && !inquiry.has_open_questions() {
            return Handled { answer, may_overlap };
        }
        let Some(frame) = self.undecided.hold_request(body.frame) else {
            return MaybeReady::Now(Answer::Close(Close::Undecided)).into();
        };
        let (this, late) = (Arc::clone(self), OwnedContext::of(&context));
        MaybeReady::Later(Box::pin(async move {
            for _ in 0..ROUNDS_MAX {
                if !inquiry.has_open_questions() {
                    let answer = answer.get().await;
                    if !inquiry.has_open_questions() {
                        return answer;
                    }
                }
                let config = this.node.config();
                inquiry.ask(&late.peer.caller(&config, late.head, late.client_id.as_deref())).await;
                let known = this.known();
                let context = late.context(this.node.runtime().now(), known.view(&this));
                answer = this.answer(&context, Body::new(&frame, begin)).answer;
            }
            Answer::Close(Close::Undecided)
        }))
        .into()
    }
}
