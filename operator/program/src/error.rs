//! Errors of reconciliations, and the backoff after them.

use std::collections::BTreeMap;
use std::sync::Mutex;
use std::time::{Duration, Instant};

use ottla_administration::connectors::RestError;
use ottla_client::ClientError;

use crate::context::lock;
use crate::kubernetes;

/// The delay after the first failure. It doubles with each further one.
const RETRY_FIRST: Duration = Duration::from_secs(1);
/// The longest delay, which bounds how long a user waits after fixing a problem.
const RETRY_LONGEST: Duration = Duration::from_secs(60);

/// Why a reconciliation failed.
#[derive(Debug, thiserror::Error)]
pub(crate) enum Error {
    /// A request to the API server failed.
    #[error("{attempt}: {}", message_of(error))]
    Kubernetes {
        /// The operation and its object.
        attempt: String,
        /// The underlying error.
        error: Box<kube::Error>,
    },
    /// A request to the brokers failed.
    #[error("{attempt}: {error}")]
    Kafka {
        /// The operation and its object.
        attempt: String,
        /// The underlying error.
        error: Box<ClientError>,
    },
    /// A call to the REST API of workers failed.
    #[error("{attempt}: {error}")]
    Connect {
        /// The operation and its object.
        attempt: String,
        /// The underlying error.
        error: RestError,
    },
    /// An object was mutated as it was written, for example by a webhook.
    #[error("{object} is mutated whenever it is written: a webhook or the API server changes {field}")]
    Rewritten {
        /// The object's kind and name.
        object: String,
        /// The first field that differs from what was written.
        field: String,
    },
    /// The system has no random numbers.
    #[error(transparent)]
    Random(#[from] ottla_pki::CryptoError),
    /// A plan kept asking questions.
    #[error("the plan still had questions after {0} rounds of answers: this is a bug in the operator")]
    Questions(usize),
    /// The reconciliation exceeded its timeout.
    #[error("timed out after {} s", .0.as_secs())]
    TimedOut(Duration),
}

/// Returns the API server's message without the rest of the status, which only repeats it.
fn message_of(error: &kube::Error) -> String {
    match error {
        kube::Error::Api(status) if !status.message.is_empty() => status.message.clone(),
        other => other.to_string(),
    }
}

impl Error {
    /// Returns whether this is a write conflict, which the next pass resolves.
    pub(crate) fn is_conflict(&self) -> bool {
        matches!(self, Error::Kubernetes { error, .. } if matches!(&**error, kube::Error::Api(status) if status.code == 409))
    }

    /// Returns whether the namespace is terminating, in which case there is nothing to fix.
    pub(crate) fn is_namespace_terminating(&self) -> bool {
        let Error::Kubernetes { error, .. } = self else { return false };
        let kube::Error::Api(status) = &**error else { return false };
        let mut causes = status.details.iter().flat_map(|details| &details.causes);
        causes.any(|cause| cause.reason == "NamespaceTerminating")
    }

    /// Returns whether the API server responded, even with an error, so that further requests are worth trying.
    pub(crate) fn is_answer(&self) -> bool {
        match self {
            Error::Rewritten { .. } => true,
            Error::Kubernetes { error, .. } => matches!(&**error, kube::Error::Api(_)),
            // An error of a broker or a worker says nothing about the API server.
            Error::Kafka { .. } | Error::Connect { .. } => true,
            Error::Random(_) | Error::Questions(_) | Error::TimedOut(_) => false,
        }
    }

    /// Returns a message if the request will keep failing until a permission is granted or a CRD is installed.
    pub(crate) fn denial(&self) -> Option<String> {
        let Error::Kubernetes { attempt, error } = self else { return None };
        match &**error {
            kube::Error::Api(status) if kubernetes::is_denial(error) => Some(format!("{attempt}: {}", status.message)),
            _ => None,
        }
    }

    /// Returns the reason if the error needs a user's intervention, or `None` if a retry may succeed.
    pub(crate) fn refusal(&self) -> Option<String> {
        match self {
            Error::Rewritten { .. } => Some(self.to_string()),
            Error::Kubernetes { error, .. } => match &**error {
                // An unreachable webhook is reported as 500, so that code counts as a refusal.
                kube::Error::Api(status) if !matches!(status.code, 409 | 429 | 503 | 504) => {
                    Some(status.message.clone())
                }
                _ => None,
            },
            Error::Kafka { error, .. } => (!error.is_retriable()).then(|| error.to_string()),
            Error::Connect { .. } | Error::Random(_) | Error::Questions(_) | Error::TimedOut(_) => None,
        }
    }
}

/// Adds the attempted operation to an error.
pub(crate) trait Attempt<T> {
    /// Wraps the error with a description of the operation.
    fn attempt(self, attempt: impl FnOnce() -> String) -> Result<T, Error>;
}

impl<T> Attempt<T> for Result<T, kube::Error> {
    fn attempt(self, attempt: impl FnOnce() -> String) -> Result<T, Error> {
        self.map_err(|error| Error::Kubernetes { attempt: attempt(), error: Box::new(error) })
    }
}

impl<T> Attempt<T> for Result<T, ClientError> {
    fn attempt(self, attempt: impl FnOnce() -> String) -> Result<T, Error> {
        self.map_err(|error| Error::Kafka { attempt: attempt(), error: Box::new(error) })
    }
}

impl<T> Attempt<T> for Result<T, RestError> {
    fn attempt(self, attempt: impl FnOnce() -> String) -> Result<T, Error> {
        self.map_err(|error| Error::Connect { attempt: attempt(), error })
    }
}

/// The number of consecutive failures of each resource. Holds one entry per failing resource.
#[derive(Debug, Default)]
pub(crate) struct Retries {
    failures: Mutex<BTreeMap<String, u32>>,
}

impl Retries {
    /// Records a failure, and returns the delay before the retry.
    pub(crate) fn failed(&self, resource: &str) -> Duration {
        let mut failures = lock(&self.failures);
        let count = failures.entry(resource.to_owned()).or_default();
        *count = count.saturating_add(1);
        wait_after(*count)
    }

    /// Resets the backoff after a success or a deletion.
    pub(crate) fn settled(&self, resource: &str) {
        lock(&self.failures).remove(resource);
    }
}

/// Backoff for objects that are mutated when written. Without it, each write would trigger a reconciliation that writes
/// the object again.
#[derive(Debug, Default)]
pub(crate) struct Rewrites {
    held: Mutex<BTreeMap<String, Held>>,
}

/// An object whose writes are suspended.
#[derive(Debug)]
struct Held {
    /// A fingerprint of the desired state. A different desired state is written immediately.
    wanted: String,
    count: u32,
    until: Instant,
    field: String,
}

impl Rewrites {
    /// Records that `field` of an object was mutated, and suspends further writes.
    pub(crate) fn note(&self, object: &str, wanted: &str, field: &str, now: Instant) {
        let mut held = lock(&self.held);
        // Drop entries that have not been retried for a long time: the object is gone or no longer wanted.
        held.retain(|_, held| now < held.until + 10 * RETRY_LONGEST);
        let before = held.get(object).filter(|before| before.wanted == wanted).map_or(0, |before| before.count);
        let count = before.saturating_add(1);
        let (wanted, field, until) = (wanted.to_owned(), field.to_owned(), now + wait_after(count));
        held.insert(object.to_owned(), Held { wanted, count, until, field });
    }

    /// Returns the mutated field if writes of the object are currently suspended.
    pub(crate) fn field(&self, object: &str, wanted: &str, now: Instant) -> Option<String> {
        let held = lock(&self.held);
        let held = held.get(object).filter(|held| held.wanted == wanted && now < held.until)?;
        Some(held.field.clone())
    }

    /// Records that an object was stored as written.
    pub(crate) fn settled(&self, object: &str) {
        lock(&self.held).remove(object);
    }
}

/// Returns the delay after `count` consecutive failures, counting from 1.
fn wait_after(count: u32) -> Duration {
    doubled(RETRY_FIRST, count.saturating_sub(1), RETRY_LONGEST)
}

/// Returns `first` doubled `times` times, capped at `longest`.
pub(crate) fn doubled(first: Duration, times: u32, longest: Duration) -> Duration {
    first.saturating_mul(1 << times.min(16)).min(longest)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_mutated_object_is_rewritten_with_backoff_unless_its_desired_state_changes() {
        let (rewrites, start) = (Rewrites::default(), Instant::now());
        let later = |seconds| start + Duration::from_secs(seconds);
        rewrites.note("Service a", "1", "spec.x", start);
        assert_eq!(rewrites.field("Service a", "1", later(0)).as_deref(), Some("spec.x"));
        assert_eq!(rewrites.field("Service a", "2", later(0)), None);
        assert_eq!(rewrites.field("Service b", "1", later(0)), None);
        assert_eq!(rewrites.field("Service a", "1", later(1)), None);
        rewrites.note("Service a", "1", "spec.x", later(1));
        assert!(rewrites.field("Service a", "1", later(2)).is_some());
        assert_eq!(rewrites.field("Service a", "1", later(3)), None);
        rewrites.settled("Service a");
        rewrites.note("Service a", "1", "spec.x", later(3));
        assert_eq!(rewrites.field("Service a", "1", later(4)), None, "it begins anew");
    }

    #[test]
    fn waits_grow_up_to_a_bound_and_begin_anew_after_a_success() {
        let retries = Retries::default();
        let waits: Vec<u64> = (0..9).map(|_| retries.failed("a").as_secs()).collect();
        assert_eq!(waits, [1, 2, 4, 8, 16, 32, 60, 60, 60]);
        assert_eq!(retries.failed("b").as_secs(), 1);
        retries.settled("a");
        assert_eq!(retries.failed("a").as_secs(), 1);
    }
}
