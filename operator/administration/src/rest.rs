//! A client for a JSON API in the style of Kafka Connect and of the schema registry: one request, with a deadline and a
//! bound on the response. Paths and retries are the caller's.

use std::fmt::{self, Write};
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use hyper::header::{ACCEPT, AUTHORIZATION, CONTENT_TYPE};
use hyper::{Method, Request, StatusCode, Uri};
pub use ottla_connect_plan::connector::RestError;
use ottla_connect_plan::connector::is_native;
use ottla_http::{Origin, Peers};
use ottla_vocabulary::Secret;
use serde_json::Value;

/// The largest response. The statuses of 500 failed connectors with their traces fit.
const RESPONSE_BYTES_MAX: usize = 16 << 20;

/// A client of one server. Clones share their idle connections.
#[derive(Clone, Debug)]
pub struct RestClient {
    url: String,
    peers: Arc<Peers>,
    authorization: Option<Secret>,
}

impl RestClient {
    /// Creates a client that connects on first use. The URL may end in a path. `authorization` is the value of that header.
    pub fn new(url: &str, peers: Peers, authorization: Option<Secret>) -> RestClient {
        RestClient { url: url.trim().trim_end_matches('/').to_owned(), peers: Arc::new(peers), authorization }
    }

    /// Returns the URL, without a slash at its end.
    pub fn url(&self) -> &str {
        &self.url
    }

    /// Sends a request, and returns the JSON of the response.
    ///
    /// # Errors
    /// When the server does not respond within `limit`, or responds with an error.
    pub async fn send(
        &self,
        method: Method,
        path: &str,
        body: Option<&Value>,
        limit: Duration,
    ) -> Result<Value, RestError> {
        let not_url = || RestError::Unanswered(format!("{} is not a URL", self.url));
        let (origin, base) = split_url(&self.url).ok_or_else(not_url)?;
        let mut request = Request::builder().method(method).uri(base + path);
        request = request.header(ACCEPT, "application/json").header(CONTENT_TYPE, "application/json");
        if let Some(authorization) = &self.authorization {
            request = request.header(AUTHORIZATION, authorization.reveal());
        }
        let body = body.map(|body| Bytes::from(body.to_string())).unwrap_or_default();
        // A name may be too long for a URL.
        let unfit = |message| RestError::Refused { status: 400, message, is_native: false };
        let request = request.body(body).map_err(|error| unfit(error.to_string()))?;
        let exchange = async {
            // The limit around the whole exchange must end it first.
            let response = self.peers.send(&origin, request, 2 * limit).await;
            let response = response.map_err(|why| RestError::Unanswered(why.to_string()))?;
            let status = response.status();
            let body = response.into_body().collect(RESPONSE_BYTES_MAX).await.map_err(|why| self.unusable(&why))?;
            self.read(status, &body)
        };
        tokio::time::timeout(limit, Box::pin(exchange)).await.unwrap_or_else(|_| Err(self.late(limit)))
    }

    /// Returns the error for a response that cannot be understood.
    pub fn unusable(&self, why: &dyn fmt::Display) -> RestError {
        RestError::Unanswered(format!("no usable response from {}: {why}", self.url))
    }

    pub(crate) fn late(&self, limit: Duration) -> RestError {
        RestError::Unanswered(format!("{} did not respond within {} s", self.url, limit.as_secs()))
    }

    /// Returns the JSON of a successful response, or the message of an error.
    fn read(&self, status: StatusCode, body: &[u8]) -> Result<Value, RestError> {
        let parsed = if body.is_empty() { Ok(Value::Null) } else { serde_json::from_slice(body) };
        if status.is_success() {
            return parsed.map_err(|error| self.unusable(&error));
        }
        // A proxy in between may respond with a page of HTML.
        let parsed = parsed.unwrap_or_default();
        let message = parsed["message"].as_str().or(status.canonical_reason()).unwrap_or_default().to_owned();
        Err(RestError::Refused { status: status.as_u16(), message, is_native: is_native(&parsed) })
    }
}

/// Splits an `http` or `https` URL into its origin and its path. Refuses one with credentials, which would be shown
/// wherever the URL is.
pub fn split_url(url: &str) -> Option<(Origin, String)> {
    let uri: Uri = url.parse().ok().filter(|_| !url.contains(['@', '?']))?;
    let is_tls = match uri.scheme_str()? {
        "https" => true,
        "http" => false,
        _ => return None,
    };
    let port = uri.port_u16().unwrap_or(if is_tls { 443 } else { 80 });
    let host = uri.host()?.trim_matches(['[', ']']).to_owned();
    Some((Origin { host, port, is_tls }, uri.path().trim_end_matches('/').to_owned()))
}

/// Escapes a segment of a path.
pub fn escaped(segment: &str) -> String {
    // Unescaped, these would name another resource.
    if [".", ".."].contains(&segment) {
        return "%2E".repeat(segment.len());
    }
    let mut text = String::new();
    for byte in segment.bytes() {
        match byte.is_ascii_alphanumeric() || b"-._~".contains(&byte) {
            true => text.push(char::from(byte)),
            false => write!(text, "%{byte:02X}").expect("a string accepts any text"),
        }
    }
    text
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_url_may_lack_a_port_and_may_have_a_path() {
        let split = |url| split_url(url).map(|(origin, path)| format!("{origin} {path}"));
        assert_eq!(split("https://registry/apis/ccompat/v7/").unwrap(), "https://registry:443 /apis/ccompat/v7");
        assert_eq!(split("http://[::1]:8083").unwrap(), "http://[::1]:8083 ");
        assert_eq!([split("registry:8081"), split("http://me:secret@registry")], [None, None]);
    }
}
