//! The questions that one request has for an external [`Policy`], and the rulings on them. `dispatch` asks them.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use ottla_authorization::policy::{Action, Caller, Policy, Ruling};
use ottla_waiting::{Lock, Rank};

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
    pub(crate) fn new(policy: Arc<dyn Policy>) -> Inquiry {
        Inquiry { policy, questions: Lock::new(RANK, Questions::default()) }
    }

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
    pub(crate) async fn ask(&self, caller: &Caller<'_>) {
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
