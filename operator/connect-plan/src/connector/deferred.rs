//! Decides about the work that a pass puts off: a configuration that the workers have refused, and a request to change
//! offsets that waits for the connector to stop. Both depend on earlier passes, so they are kept in `status.deferred`.

use ottla_crds::shared::FreeObject;
use ottla_model::condition::Trouble;
use ottla_model::time::{text_of, time_of};
use ottla_vocabulary::Timestamp;
use serde_json::{Value, json};

use super::RestError;
use super::diagnosis::REST_ERROR;
use super::requests::OffsetsRequest;

/// The first and the longest pause before a refused configuration is sent again. The pause doubles each time.
const PAUSE_MS_MIN: i64 = 15_000;
const PAUSE_MS_MAX: i64 = 900_000;
/// The number of attempts with a refused login. Databases commonly lock an account after three.
const LOGINS_MAX: u32 = 2;
/// The pause between them. It exceeds the time that a changed Secret needs to reach the workers.
const LOGIN_PAUSE_MS: i64 = 180_000;
/// The phrases of common databases for a refused login. Connect has no error code for it. Single words would also match a
/// login that has timed out, which must be tried again.
pub(super) const LOGIN_PHRASES: [&str; 10] = [
    "authentication failed",
    "failed to authenticate",
    "access denied for user",
    "login failed",
    "logon denied",
    "invalid credentials",
    "invalid username",
    "incorrect username or password",
    "wrong password",
    "account is locked",
];
/// How long a request to change offsets waits for `state: stopped`. After that, a stop is probably for another reason.
const REQUEST_MINUTES_MAX: i64 = 10;

/// The deferred work of one connector.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(super) struct Deferred {
    pub(super) refusal: Option<Refusal>,
    request: Option<Waiting>,
    /// True if a configuration has had secrets. Traces and offsets outlive it, so their text waits for consent.
    pub(super) has_had_secrets: bool,
}

/// A configuration that the workers have refused. Each validation may log in to a database.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Refusal {
    /// The fingerprint of the configuration, its Secrets and the workers.
    pub(super) revision: String,
    count: u32,
    last: Timestamp,
    message: String,
}

/// A request to change the offsets of a connector that should not stop.
#[derive(Clone, Debug, PartialEq, Eq)]
struct Waiting {
    operation: String,
    since: Timestamp,
}

impl Deferred {
    /// Reads a connector's entry in a status.
    pub(super) fn read(entry: &FreeObject) -> Deferred {
        Deferred {
            refusal: entry.get("configuration").and_then(Refusal::read),
            request: entry.get("offsets").and_then(Waiting::read),
            has_had_secrets: entry.get("pluginText").is_some(),
        }
    }

    /// Returns a connector's entry in a status, unless nothing is deferred.
    pub(super) fn status(&self, connector: &str) -> Option<FreeObject> {
        let mut fields = FreeObject::new();
        if let Some(Refusal { revision, count, last, message }) = &self.refusal {
            let entry =
                json!({"revision": revision, "count": count, "lastTimestamp": text_of(*last), "message": message});
            fields.insert("configuration".to_owned(), entry);
        }
        if let Some(Waiting { operation, since }) = &self.request {
            fields.insert("offsets".to_owned(), json!({"operation": operation, "sinceTimestamp": text_of(*since)}));
        }
        if self.has_had_secrets {
            fields.insert("pluginText".to_owned(), json!("sensitive"));
        }
        if fields.is_empty() {
            return None;
        }
        fields.insert("connectorName".to_owned(), json!(connector));
        Some(fields)
    }

    /// Records that the workers have refused the configuration with this revision.
    pub(super) fn count_refusal(&mut self, revision: String, message: String, now: Timestamp) -> &Refusal {
        let count = self.refusal.as_ref().map_or(1, |refusal| refusal.count.saturating_add(1));
        self.refusal.insert(Refusal { revision, count, last: now, message })
    }

    /// Follows the request for offsets. One that has expired stays so until its annotation changes.
    pub(super) fn observe_request(&mut self, request: Option<OffsetsRequest>, should_stop: bool, now: Timestamp) {
        let operation = request.filter(|request| *request != OffsetsRequest::List).map(OffsetsRequest::reason);
        self.request.take_if(|waiting| Some(waiting.operation.as_str()) != operation);
        if should_stop {
            self.request.take_if(|waiting| !waiting.has_expired(now));
        } else if let Some(operation) = operation {
            self.request.get_or_insert_with(|| Waiting { operation: operation.to_owned(), since: now });
        }
    }

    /// Returns why the request to change offsets is not carried out, if it waits or has expired.
    pub(super) fn why_request_waits(&self, now: Timestamp) -> Option<String> {
        let rule = "offsets can only be changed while the connector is stopped";
        Some(match self.request.as_ref()?.has_expired(now) {
            false => format!("{rule}; set its state to stopped within {REQUEST_MINUTES_MAX} minutes of the request"),
            true => format!(
                "the request has expired, because {rule}, and it was not stopped within {REQUEST_MINUTES_MAX} minutes; \
                 remove the annotation, and set it again once this warning is gone"
            ),
        })
    }
}

impl Refusal {
    /// Returns whether an error of a call that sends the configuration comes from its validation.
    pub(super) fn is_cause(error: &RestError) -> bool {
        match error {
            RestError::Refused { status: 400, .. } => true,
            // A connector may throw an exception while it validates.
            RestError::Refused { status: 500, message, .. } => is_of_login(message),
            _ => false,
        }
    }

    /// Returns when the configuration is sent again. `None` means that it waits for a change or a request.
    pub(super) fn next_attempt(&self) -> Option<Timestamp> {
        let pause_ms = match is_of_login(&self.message) {
            true => (self.count < LOGINS_MAX).then_some(LOGIN_PAUSE_MS)?,
            false => (PAUSE_MS_MIN << self.count.saturating_sub(1).min(16)).min(PAUSE_MS_MAX),
        };
        Some(Timestamp(self.last.0 + pause_ms))
    }

    pub(super) fn problem(&self) -> Trouble {
        let next = match self.next_attempt() {
            Some(time) => format!("The next attempt is at {}", text_of(time)),
            None => "It is not sent again, because that could lock the account; correct the configuration or its \
                     Secret, or restart the connector by annotation"
                .to_owned(),
        };
        Trouble::stalled(REST_ERROR, format!("{}. {next}", self.message.trim_end_matches('.')))
    }

    fn read(status: &Value) -> Option<Refusal> {
        Some(Refusal {
            revision: status["revision"].as_str()?.to_owned(),
            count: u32::try_from(status["count"].as_u64()?).ok()?,
            last: time_of(&status["lastTimestamp"])?,
            message: status["message"].as_str()?.to_owned(),
        })
    }
}

impl Waiting {
    fn read(status: &Value) -> Option<Waiting> {
        Some(Waiting {
            operation: status["operation"].as_str()?.to_owned(),
            since: time_of(&status["sinceTimestamp"])?,
        })
    }

    fn has_expired(&self, now: Timestamp) -> bool {
        self.since.0 + REQUEST_MINUTES_MAX * 60_000 <= now.0
    }
}

fn is_of_login(message: &str) -> bool {
    let message = message.to_lowercase();
    LOGIN_PHRASES.iter().any(|phrase| message.contains(phrase))
}
