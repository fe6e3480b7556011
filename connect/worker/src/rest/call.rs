//! A REST request with its body, and the responses and errors in the format of Apache's worker.

use ottla_http::header::CONTENT_TYPE;
use ottla_http::{Bytes, Method, Request, Response, StatusCode};
use ottla_mirroring::concealment::Concealment;
use ottla_mirroring::worker::ORIGIN;
use serde_json::{Value, json};

use crate::worker::NotLeader;

/// The media type of all bodies.
const JSON: &str = "application/json";

/// A request that has been received completely.
#[derive(Debug)]
pub(super) struct Call {
    pub(super) method: Method,
    /// The request as it is forwarded.
    pub(super) request: Request,
    /// The decoded segments of the path.
    pub(super) path: Vec<String>,
    pub(super) body: Bytes,
    query: Vec<(String, String)>,
}

/// An error response.
#[derive(Debug)]
pub(super) struct Refusal {
    status: StatusCode,
    message: String,
}

/// The result of a handler.
pub(super) type Answer = Result<Response, Refusal>;

impl Call {
    /// Checks a request's media type. The body of a GET is ignored.
    pub(super) fn new(request: Request) -> Result<Call, Refusal> {
        let body = if request.method.is_safe() { Bytes::new() } else { request.body.clone() };
        // A web page can send a form to any address, but not JSON.
        let is_json = |media_type: &[u8]| media_type.to_ascii_lowercase().starts_with(JSON.as_bytes());
        if !body.is_empty() && request.headers.get(CONTENT_TYPE).is_some_and(|value| !is_json(value.as_bytes())) {
            return Err(Refusal::plain(StatusCode::UNSUPPORTED_MEDIA_TYPE));
        }
        Ok(Call { method: request.method.clone(), path: request.segments(), body, query: request.query(), request })
    }

    /// Returns the values of a query parameter.
    pub(super) fn values(&self, name: &str) -> impl Iterator<Item = &str> {
        self.query.iter().filter(move |(key, _)| key == name).map(|(_, value)| value.as_str())
    }

    /// Returns a boolean query parameter. As in Java, every value but `true` is false.
    pub(super) fn flag(&self, name: &str, default: bool) -> bool {
        self.values(name).next().map_or(default, |value| value.eq_ignore_ascii_case("true"))
    }

    /// Returns the body, which must be a JSON object.
    pub(super) fn json(&self) -> Result<Value, Refusal> {
        let refusal = |why: String| Refusal::bad_request(format!("The body must be a JSON object: {why}"));
        let body = ottla_text::unmarked(&self.body).map_err(|why| refusal(why.to_string()))?;
        serde_json::from_slice(&body).map(Value::Object).map_err(|why| refusal(why.to_string()))
    }
}

impl Refusal {
    pub(super) fn new(status: StatusCode, message: impl Into<String>) -> Refusal {
        Refusal { status, message: message.into() }
    }

    /// Returns an error that only repeats its status.
    pub(super) fn plain(status: StatusCode) -> Refusal {
        Refusal::new(status, format!("HTTP {status}"))
    }

    pub(super) fn bad_request(message: impl Into<String>) -> Refusal {
        Refusal::new(StatusCode::BAD_REQUEST, message)
    }

    pub(super) fn not_found(message: String) -> Refusal {
        Refusal::new(StatusCode::NOT_FOUND, message)
    }

    pub(super) fn no_connector(name: &str) -> Refusal {
        Refusal::not_found(format!("Connector {name} not found"))
    }

    /// Returns the response. An error of the worker's own client may quote its settings.
    pub(super) fn into_response(self, of_worker: Option<&Concealment>) -> Response {
        let is_of_client = self.status == StatusCode::INTERNAL_SERVER_ERROR;
        let message = of_worker.filter(|_| is_of_client).map(|one| one.apply(&self.message)).unwrap_or(self.message);
        json_response(
            self.status,
            &json!({ "error_code": self.status.as_u16(), "message": message, ORIGIN.0: ORIGIN.1 }),
        )
    }
}

impl From<anyhow::Error> for Refusal {
    fn from(error: anyhow::Error) -> Refusal {
        let status = if error.is::<NotLeader>() { StatusCode::CONFLICT } else { StatusCode::INTERNAL_SERVER_ERROR };
        Refusal::new(status, format!("{error:#}"))
    }
}

pub(super) fn json_response(status: StatusCode, body: &Value) -> Response {
    ottla_http::response(status, JSON, body.to_string())
}

pub(super) fn ok(body: &Value) -> Answer {
    Ok(json_response(StatusCode::OK, body))
}

pub(super) fn empty(status: StatusCode) -> Answer {
    Ok(ottla_http::empty(status))
}
