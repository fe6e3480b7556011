//! The error of every route: what was tried, what the answer was, and what to do.

use std::fmt;

use ottla_client::{ClientError, ErrorCode};
use ottla_http::{Response, StatusCode};
use serde::Serialize;
use ts_rs::TS;

use crate::route::{JSON, Reply};

/// Why a request failed, in words for the visitor.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, TS)]
#[serde(rename_all = "camelCase")]
pub struct Problem {
    /// The HTTP status.
    pub status: u16,
    /// A sentence such as "Could not delete topic orders."
    pub tried: String,
    /// The cause, as the cluster or the console reports it.
    pub answer: String,
    /// The next step.
    pub remedy: String,
    /// Kafka's name of the error, such as `TOPIC_AUTHORIZATION_FAILED`.
    pub error_name: Option<Box<str>>,
    /// The parameter or the field of the form that is wrong.
    pub field: Option<Box<str>>,
}

/// Turns a client's error into a problem: `admin.delete_topic(name).await.tried("delete the topic")?`.
pub trait Tried<T> {
    /// Names the attempt, which completes "Could not ...".
    ///
    /// # Errors
    /// If `self` is one.
    fn tried(self, attempt: impl fmt::Display) -> Result<T, Problem>;
}

impl<T> Tried<T> for Result<T, ClientError> {
    fn tried(self, attempt: impl fmt::Display) -> Result<T, Problem> {
        self.map_err(|error| Problem::of_client(attempt, &error))
    }
}

impl Problem {
    /// Creates a problem. `attempt` completes "Could not ..."; the others are sentences.
    pub fn new(
        status: StatusCode,
        attempt: impl fmt::Display,
        answer: impl Into<String>,
        remedy: impl Into<String>,
    ) -> Problem {
        let (tried, answer, remedy) = (format!("Could not {attempt}."), answer.into(), remedy.into());
        Problem { status: status.as_u16(), tried, answer, remedy, error_name: None, field: None }
    }

    /// Reports bad input. `rule` continues the field's name: "must be a whole number".
    pub fn invalid(field: &str, rule: &str, value: &str, remedy: impl Into<String>) -> Problem {
        let value: String = value.chars().take(200).collect();
        let answer = format!("{field} {rule}; got {value:?}.");
        Problem { field: Some(field.into()), ..Problem::new(StatusCode::BAD_REQUEST, "use the input", answer, remedy) }
    }

    /// Reports that a thing does not exist or is hidden. Like a broker, it does not tell which.
    pub fn not_found(kind: &str, name: &str) -> Problem {
        Problem::new(
            StatusCode::NOT_FOUND,
            format_args!("find {kind} {name}"),
            "It does not exist, or you may not see it.",
            "Check the name and the cluster. If both are right, ask for the right to describe it.",
        )
    }

    /// Explains a Kafka client's error. `attempt` completes "Could not ...".
    pub fn of_client(attempt: impl fmt::Display, error: &ClientError) -> Problem {
        let (status, remedy) = classify(error);
        let answer = match error {
            ClientError::Refused { message, .. } => sentence(message),
            other => sentence(&other.to_string()),
        };
        Problem { error_name: error.code().map(error_name), ..Problem::new(status, attempt, answer, remedy) }
    }

    /// Replaces the remedy with a more specific one.
    #[must_use]
    pub fn with_remedy(self, remedy: impl Into<String>) -> Problem {
        Problem { remedy: remedy.into(), ..self }
    }

    /// Returns the HTTP response, whose body is the problem.
    pub fn into_response(self) -> Response {
        let status = StatusCode::from_u16(self.status).unwrap_or(StatusCode::INTERNAL_SERVER_ERROR);
        ottla_http::response(status, JSON, Reply::encode(&self))
    }
}

impl fmt::Display for Problem {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} {} {}", self.tried, self.answer, self.remedy)
    }
}

impl std::error::Error for Problem {}

fn classify(error: &ClientError) -> (StatusCode, &'static str) {
    const SILENT: &str = "Check that the brokers run, and that the console can reach their advertised addresses.";
    let name = error.code().map(error_name).unwrap_or_default();
    match (error, error.code()) {
        (ClientError::Partition { reason, .. }, _) => classify(reason),
        (ClientError::Login { .. }, _) => {
            (StatusCode::BAD_GATEWAY, "Log in again. If that does not help, check the console's own credentials.")
        }
        (ClientError::Timeout { .. }, _) => (StatusCode::GATEWAY_TIMEOUT, SILENT),
        (ClientError::Unreachable { .. } | ClientError::Broken { .. }, _) => (StatusCode::BAD_GATEWAY, SILENT),
        (ClientError::Tls(_) | ClientError::Garbled { .. }, _) => {
            (StatusCode::BAD_GATEWAY, "Check that the console's address and TLS settings match the listener.")
        }
        (ClientError::TooOld { .. } | ClientError::NoCommonVersion { .. }, _)
        | (_, Some(ErrorCode::UnsupportedVersion)) => {
            (StatusCode::NOT_IMPLEMENTED, "This cluster does not support the request. Upgrade its brokers.")
        }
        _ if name.ends_with("AUTHORIZATION_FAILED") => {
            (StatusCode::FORBIDDEN, "Ask an administrator for the right. Access shows the rules that apply to you.")
        }
        _ if error.is_unknown_topic() || name.ends_with("NOT_FOUND") => {
            (StatusCode::NOT_FOUND, "Check the name. It may have been deleted meanwhile.")
        }
        _ if error.is_retriable() => {
            (StatusCode::SERVICE_UNAVAILABLE, "Try again in a moment. If it lasts, Today shows what is down.")
        }
        (_, Some(_)) => (StatusCode::UNPROCESSABLE_ENTITY, "Correct what the cluster objects to, and try again."),
        (_, None) => (StatusCode::BAD_GATEWAY, "Try again. If it happens again, read the brokers' logs."),
    }
}

/// Spells an error code as Kafka does: `TopicAuthorizationFailed` is `TOPIC_AUTHORIZATION_FAILED`.
fn error_name(code: ErrorCode) -> Box<str> {
    let mut name = String::new();
    for letter in format!("{code:?}").chars() {
        name.extend((letter.is_ascii_uppercase() && !name.is_empty()).then_some('_'));
        name.push(letter.to_ascii_uppercase());
    }
    name.into()
}

/// Gives a text a full stop, and a capital letter unless it begins with a name such as `retention.ms`.
pub fn sentence(text: &str) -> String {
    let mut sentence = format!("{}.", text.trim_end_matches('.'));
    let is_word = text.split(' ').next().is_some_and(|word| word.chars().all(|one| one.is_ascii_lowercase()));
    if let Some(first) = sentence.get_mut(..1).filter(|_| is_word) {
        first.make_ascii_uppercase();
    }
    sentence
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_refusal_keeps_the_brokers_words_and_kafkas_name() {
        let check = |code, message: &str| {
            let error = ClientError::Refused { request: "DeleteTopics", code, message: message.to_owned() };
            let problem = Problem::of_client("delete topic orders", &error);
            format!("{} {} {} {}", problem.status, problem.tried, problem.answer, problem.error_name.unwrap())
        };
        assert_eq!(
            check(ErrorCode::TopicAuthorizationFailed, "not allowed"),
            "403 Could not delete topic orders. Not allowed. TOPIC_AUTHORIZATION_FAILED"
        );
        assert_eq!(
            check(ErrorCode::InvalidConfig, "retention.ms is no number."),
            "422 Could not delete topic orders. retention.ms is no number. INVALID_CONFIG"
        );
        assert!(check(ErrorCode::NotController, "").starts_with("503"));
        assert!(check(ErrorCode::UnknownTopicOrPartition, "").starts_with("404"));
    }
}
