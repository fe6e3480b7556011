//! The state of automatic topic creation that outlives a request: the topics in flight, and the recent failures.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use ottla_coordinators::{OFFSETS_TOPIC, SHARE_STATE_TOPIC, TRANSACTIONS_TOPIC};
use ottla_vocabulary::{Duration, Instant, Principal};
use ottla_waiting::{Lock, Rank};
use ottla_wire::create_topics_request::CreatableTopic;
use ottla_wire::{CreateTopicsResponse, ErrorCode};

/// The maximum number of topics being created at once, not counting internal ones. Clients retry for the others.
const IN_FLIGHT_MAX: usize = 2000;

/// The time for which a failure is reported. It must exceed the heartbeat interval.
const KEEP_FOR: Duration = Duration::from_secs(60);
/// The limits on remembered failures, for about 2 MB. Further failures are retried, but not explained.
const FAILURES_MAX: usize = 2000;
const REASON_CHARACTERS_MAX: usize = 400;

/// No other lock is taken while one of these is held.
const RANK: Rank = Rank(u8::MAX);

/// The names of the topics whose creation has been requested and has not finished.
///
/// Clients do not wait for a creation; they repeat their request every few milliseconds. Without this set, each
/// repetition would queue another request at a slow controller, or open another connection to it.
#[derive(Debug)]
pub(crate) struct InFlight(Lock<BTreeSet<String>>);

/// Keeps names in [`InFlight`] until it is dropped.
pub(crate) struct Reservation {
    in_flight: Arc<InFlight>,
    names: Vec<String>,
}

impl Default for InFlight {
    fn default() -> InFlight {
        InFlight(Lock::new(RANK, BTreeSet::new()))
    }
}

impl InFlight {
    /// Reserves the topics that are not being created already, and removes the others from `topics`. Returns `None` if
    /// none are left.
    pub(crate) fn reserve(self: &Arc<Self>, topics: &mut Vec<CreatableTopic<'static>>) -> Option<Reservation> {
        if !topics.is_empty() {
            self.0.with(|names| {
                topics.retain(|topic| {
                    let is_internal =
                        matches!(topic.name.as_ref(), OFFSETS_TOPIC | TRANSACTIONS_TOPIC | SHARE_STATE_TOPIC);
                    (is_internal || names.len() < IN_FLIGHT_MAX) && names.insert(topic.name.to_string())
                });
            });
        }
        let names: Vec<String> = topics.iter().map(|topic| topic.name.to_string()).collect();
        (!names.is_empty()).then(|| Reservation { in_flight: Arc::clone(self), names })
    }
}

impl Drop for Reservation {
    fn drop(&mut self) {
        self.in_flight.0.with(|names| {
            for name in &self.names {
                names.remove(name);
            }
        });
    }
}

/// When and why the creation of topics last failed. The principal is part of the key, so that a user without
/// permissions cannot delay the topics of another.
#[derive(Debug)]
pub(crate) struct CreationFailures(Lock<Failures>);

type Failures = BTreeMap<(Principal, String), (Instant, String)>;

impl Default for CreationFailures {
    fn default() -> CreationFailures {
        CreationFailures(Lock::new(RANK, BTreeMap::new()))
    }
}

impl CreationFailures {
    /// Forgets the old failures, and lends the others to `read`.
    pub(crate) fn with_recent(&self, now: Instant, read: impl FnOnce(&Failures)) {
        self.0.with(|failures| {
            failures.retain(|_, (at, _)| now < *at + KEEP_FOR);
            read(failures);
        });
    }

    /// Remembers the failures in a response, and forgets the topics that were created.
    pub(crate) fn note(&self, now: Instant, principal: &Principal, response: &CreateTopicsResponse<'_>) {
        self.0.with(|failures| {
            for topic in &response.topics {
                let (key, code) = ((principal.clone(), topic.name.into()), ErrorCode::from_code(topic.error_code));
                failures.remove(&key);
                if !matches!(code, ErrorCode::None | ErrorCode::TopicAlreadyExists) && failures.len() < FAILURES_MAX {
                    let reason = match code {
                        ErrorCode::TopicAuthorizationFailed => "Unauthorized to CREATE",
                        _ => topic.error_message.as_deref().unwrap_or(code.name()),
                    };
                    failures.insert(key, (now, reason.chars().take(REASON_CHARACTERS_MAX).collect()));
                }
            }
        });
    }
}
