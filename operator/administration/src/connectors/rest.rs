//! A client for Connect's REST API, with a deadline for every call and a bound on every response. Apache's worker and
//! the native one serve the same API.

use std::collections::BTreeSet;
use std::error::Error;
use std::fmt::Write;
use std::time::Duration;

use bytes::Bytes;
use futures::StreamExt;
use http_body_util::{BodyExt, Full, Limited};
use hyper::header::{ACCEPT, CONTENT_TYPE};
use hyper::{Method, Request, StatusCode};
use hyper_util::client::legacy::Client;
use hyper_util::client::legacy::connect::HttpConnector;
use hyper_util::rt::{TokioExecutor, TokioTimer};
use ottla_connect_plan::connector::{Call, RestError};
use serde_json::{Map, Value};
use tokio::time::{sleep, timeout};

/// The deadline for connecting. A Service without ready pods may drop packets rather than refuse them.
const CONNECT_MAX: Duration = Duration::from_secs(5);
/// The deadline of a call that only reads.
const READ_MAX: Duration = Duration::from_secs(20);
/// The deadline of any other call. Validating a configuration may contact a database. A worker gives up after 90
/// seconds and then says what it was busy with, which is more useful than a timeout of ours.
const WRITE_MAX: Duration = Duration::from_secs(100);
/// The first delay before a call is repeated during a rebalance. It doubles, which gives 6 seconds in all; after that,
/// the next pass tries again.
const RETRY_DELAY_MIN: Duration = Duration::from_millis(200);
const RETRIES_MAX: u32 = 5;
/// The largest response. The statuses of 500 failed connectors with their traces fit.
pub(crate) const RESPONSE_BYTES_MAX: usize = 16 << 20;
/// The most connectors that are deleted at the same time.
const DELETIONS_MAX: usize = 16;

/// The REST API of one group of workers. Clones share their idle connections.
#[derive(Clone, Debug)]
pub struct RestApi {
    url: String,
    client: Client<HttpConnector, Full<Bytes>>,
}

impl RestApi {
    /// Creates a client for a URL such as `http://my-connect-connect-api.streams.svc:8083`. It connects on first use.
    pub fn new(url: &str) -> RestApi {
        let mut tcp = HttpConnector::new();
        tcp.set_nodelay(true);
        tcp.set_connect_timeout(Some(CONNECT_MAX));
        let mut builder = Client::builder(TokioExecutor::new());
        // Jetty closes a connection after 30 idle seconds, and a request that races with that fails.
        builder.pool_timer(TokioTimer::new()).pool_idle_timeout(Duration::from_secs(10)).pool_max_idle_per_host(8);
        RestApi { url: url.trim_end_matches('/').to_owned(), client: builder.build(tcp) }
    }

    /// Returns the installed connector plugins, each with `class`, `type` and `version`, in a stable order.
    ///
    /// # Errors
    /// When the workers do not respond in time, or respond with an error. The same holds for all other calls.
    pub async fn plugins(&self) -> Result<Vec<Value>, RestError> {
        let mut plugins: Vec<Value> = self.parse(self.call("", &Call::Plugins).await?)?;
        plugins.sort_by_key(|plugin| (plugin["class"].to_string(), plugin["version"].to_string()));
        Ok(plugins)
    }

    /// Returns the names of all connectors.
    ///
    /// # Errors
    /// See [`RestApi::plugins`].
    pub async fn names(&self) -> Result<BTreeSet<String>, RestError> {
        self.parse(self.send(Method::GET, "/connectors", None).await?)
    }

    /// Returns the status of every connector that has one, by name, in one call.
    ///
    /// # Errors
    /// See [`RestApi::plugins`].
    pub async fn statuses(&self) -> Result<Map<String, Value>, RestError> {
        let all: Map<String, Value> = self.parse(self.send(Method::GET, "/connectors?expand=status", None).await?)?;
        Ok(all.into_iter().filter_map(|(name, mut one)| Some((name, one.get_mut("status")?.take()))).collect())
    }

    /// Deletes a connector, and returns whether it existed. Its offsets stay.
    ///
    /// # Errors
    /// See [`RestApi::plugins`].
    pub async fn delete(&self, name: &str) -> Result<bool, RestError> {
        match self.send(Method::DELETE, &path_of(name), None).await {
            Ok(_) => tracing::info!(connector = name, "done: delete the connector"),
            Err(error) if error.is_not_found() => return Ok(false),
            Err(error) => return Err(error),
        }
        Ok(true)
    }

    /// Deletes all connectors except the wanted ones, and returns their names.
    ///
    /// # Errors
    /// The first error, after all deletions have been tried.
    pub async fn delete_unwanted(&self, wanted: &BTreeSet<String>) -> Result<Vec<String>, RestError> {
        let unwanted: Vec<String> = self.names().await?.difference(wanted).cloned().collect();
        let deletions: Vec<_> = unwanted.iter().map(|name| self.delete(name)).collect();
        let results: Vec<_> = futures::stream::iter(deletions).buffer_unordered(DELETIONS_MAX).collect().await;
        results.into_iter().collect::<Result<Vec<_>, _>>().map(|_| unwanted)
    }

    /// Makes a call about a connector, and returns the body of the response.
    pub(super) async fn call(&self, name: &str, call: &Call) -> Result<Value, RestError> {
        let below = |rest: &str| format!("{}/{rest}", path_of(name));
        let (method, path, body) = match call {
            Call::Config => (Method::GET, below("config"), None),
            Call::Create(body) => (Method::POST, "/connectors".to_owned(), Some(body)),
            Call::Update(body) => (Method::PUT, below("config"), Some(body)),
            Call::Status => (Method::GET, below("status"), None),
            Call::Pause => (Method::PUT, below("pause"), None),
            Call::Resume => (Method::PUT, below("resume"), None),
            Call::Stop => (Method::PUT, below("stop"), None),
            Call::ListOffsets => (Method::GET, below("offsets"), None),
            Call::AlterOffsets(body) => (Method::PATCH, below("offsets"), Some(body)),
            Call::ResetOffsets => (Method::DELETE, below("offsets"), None),
            Call::Restart { include_tasks, only_failed } => {
                (Method::POST, below(&format!("restart?includeTasks={include_tasks}&onlyFailed={only_failed}")), None)
            }
            Call::RestartTask(id) => (Method::POST, below(&format!("tasks/{id}/restart")), None),
            Call::Topics => (Method::GET, below("topics"), None),
            Call::Plugins => (Method::GET, "/connector-plugins".to_owned(), None),
        };
        self.send(method, &path, body).await
    }

    /// Sends a request, and repeats it while the workers rebalance. The deadline covers all attempts.
    async fn send(&self, method: Method, path: &str, body: Option<&Value>) -> Result<Value, RestError> {
        let limit = if method == Method::GET { READ_MAX } else { WRITE_MAX };
        let body = body.map(|body| Bytes::from(body.to_string())).unwrap_or_default();
        let attempts = async {
            for retry in 0..RETRIES_MAX {
                match self.send_once(&method, path, &body).await {
                    Err(error) if error.is_transient() => sleep(RETRY_DELAY_MIN * (1 << retry)).await,
                    result => return result,
                }
            }
            self.send_once(&method, path, &body).await
        };
        let late = || RestError::Unanswered(format!("{} did not respond within {} s", self.url, limit.as_secs()));
        timeout(limit, attempts).await.unwrap_or_else(|_| Err(late()))
    }

    async fn send_once(&self, method: &Method, path: &str, body: &Bytes) -> Result<Value, RestError> {
        let request = Request::builder().method(method).uri(format!("{}{path}", self.url));
        let request = request.header(ACCEPT, "application/json").header(CONTENT_TYPE, "application/json");
        let request = request.body(Full::new(body.clone())).map_err(|error| self.unusable(&error))?;
        let (head, body) = self.client.request(request).await.map_err(|error| self.unusable(&error))?.into_parts();
        let body = Limited::new(body, RESPONSE_BYTES_MAX).collect().await;
        let body = body.map_err(|error| self.unusable(&*error))?.to_bytes();
        read_response(&self.url, head.status, &body)
    }

    fn parse<T: serde::de::DeserializeOwned>(&self, body: Value) -> Result<T, RestError> {
        serde_json::from_value(body).map_err(|error| self.unusable(&error))
    }

    /// Describes an error by its root cause. The outer errors of hyper say only "client error".
    fn unusable(&self, error: &(dyn Error + 'static)) -> RestError {
        let root = std::iter::successors(Some(error), |error| (*error).source()).last().unwrap_or(error);
        RestError::Unanswered(format!("no usable response from {}: {root}", self.url))
    }
}

/// Returns the path of a connector. A name may contain any character, such as the `>` in those of mirrors.
fn path_of(name: &str) -> String {
    format!("/connectors/{}", escaped(name))
}

/// Escapes a segment of a path.
pub(crate) fn escaped(segment: &str) -> String {
    let mut text = String::new();
    for byte in segment.bytes() {
        match byte.is_ascii_alphanumeric() || b"-._~".contains(&byte) {
            true => text.push(char::from(byte)),
            false => write!(text, "%{byte:02X}").expect("a string accepts any text"),
        }
    }
    text
}

/// Returns the JSON of a successful response, or the message of an error. A registry's errors have the same form.
pub(crate) fn read_response(url: &str, status: StatusCode, body: &[u8]) -> Result<Value, RestError> {
    let parsed = if body.is_empty() { Ok(Value::Null) } else { serde_json::from_slice(body) };
    if status.is_success() {
        return parsed.map_err(|error| RestError::Unanswered(format!("no usable response from {url}: {error}")));
    }
    // A proxy in between may respond with a page of HTML.
    let parsed = parsed.unwrap_or_default();
    let message = parsed["message"].as_str().or(status.canonical_reason()).unwrap_or_default().to_owned();
    Err(RestError::Refused { status: status.as_u16(), message })
}
