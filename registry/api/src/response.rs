//! Responses, and the error codes of Confluent's API. Clients act on the codes; the messages are for people, and start
//! with Confluent's words where tools are known to search for them.

pub(crate) use ottla_formats::excerpt;
use serde::Serialize;
use serde_json::json;

/// The media types of JSON in this API. The first is used unless the request accepts only another.
pub(crate) const MEDIA_TYPES: [&str; 3] =
    ["application/vnd.schemaregistry.v1+json", "application/vnd.schemaregistry+json", "application/json"];

/// The media type of a bare Protobuf schema.
pub(crate) const PLAIN_TEXT: &str = "text/plain; charset=utf-8";

/// An HTTP response.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Response {
    /// The status code.
    pub status: u16,
    /// The value of the header `Content-Type`.
    pub content_type: &'static str,
    /// The value of the header `Allow`, with the status 405 and for `OPTIONS`.
    pub allow: Option<String>,
    /// The body.
    pub body: Vec<u8>,
    /// Whether the response says that something does not exist. A replica that may lag should read to the end of the log
    /// and decide once more, because clients treat such a response as final.
    pub is_miss: bool,
}

/// The value of `error_code` in an error response. Its first three digits are the HTTP status.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[expect(missing_docs, reason = "docs/reference/registry.md has the table of error codes")]
pub enum Code {
    BadRequest = 400,
    NotFound = 404,
    MethodNotAllowed = 405,
    NotAcceptable = 406,
    /// The code for an incompatible schema before Confluent's version 8.2.
    Conflict = 409,
    UnsupportedMediaType = 415,
    Unprocessable = 422,
    Overloaded = 503,
    Forbidden = 40301,
    SubjectNotFound = 40401,
    VersionNotFound = 40402,
    SchemaNotFound = 40403,
    SubjectSoftDeleted = 40404,
    SubjectNotSoftDeleted = 40405,
    VersionSoftDeleted = 40406,
    VersionNotSoftDeleted = 40407,
    ConfigNotFound = 40408,
    ModeNotFound = 40409,
    Incompatible = 40901,
    InvalidSchema = 42201,
    InvalidVersion = 42202,
    InvalidLevel = 42203,
    InvalidMode = 42204,
    NotPermitted = 42205,
    Referenced = 42206,
    InvalidSubject = 42208,
    SchemaTooLarge = 42209,
    InvalidRuleSet = 42210,
    ContextNotEmpty = 42211,
    Store = 50001,
    Timeout = 50002,
    Forwarding = 50003,
    UnknownLeader = 50004,
}

/// Why a call failed.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Failure {
    pub(crate) code: Code,
    pub(crate) message: String,
    pub(crate) is_miss: bool,
}

impl Response {
    /// Returns an error response. The shell uses it for its own failures.
    pub fn error(code: Code, message: &str) -> Response {
        Response { status: code.status(), ..Response::json(&json!({"error_code": code as u16, "message": message})) }
    }

    pub(crate) fn json(body: &impl Serialize) -> Response {
        Response::text(serde_json::to_string(body).expect("all map keys are strings"))
    }

    pub(crate) fn empty() -> Response {
        Response { status: 204, ..Response::text(String::new()) }
    }

    pub(crate) fn text(body: String) -> Response {
        Response { status: 200, content_type: MEDIA_TYPES[0], allow: None, body: body.into_bytes(), is_miss: false }
    }
}

impl Code {
    /// Returns the HTTP status.
    pub fn status(self) -> u16 {
        let code = self as u16;
        if code < 1000 { code } else { code / 100 }
    }

    pub(crate) fn because(self, message: impl Into<String>) -> Failure {
        Failure { code: self, message: message.into(), is_miss: self.status() == 404 }
    }
}

impl Failure {
    pub(crate) fn no_subject(subject: &str) -> Failure {
        Code::SubjectNotFound.because(format!("Subject '{subject}' not found."))
    }

    pub(crate) fn no_version(version: i32) -> Failure {
        Code::VersionNotFound.because(format!("Version {version} not found."))
    }

    pub(crate) fn no_schema() -> Failure {
        Code::SchemaNotFound.because("Schema not found")
    }
}

impl From<Failure> for Response {
    fn from(failure: Failure) -> Response {
        Response { is_miss: failure.is_miss, ..Response::error(failure.code, &failure.message) }
    }
}
