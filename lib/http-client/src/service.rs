//! One call to a service: JSON over HTTP, with limits on time, size and concurrency.
//!
//! Redirects are not followed, because they would carry credentials to another host. Errors never quote a response, which may
//! repeat the credentials.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use anyhow::{Context, Result, anyhow};
use bytes::Bytes;
use http_body_util::{BodyExt, Full, Limited};
use hyper::header::{ACCEPT, AUTHORIZATION, CONTENT_TYPE};
use hyper::{Request, StatusCode};
use ottla_config::broker::service::{HttpConfig, SecretSource, ServiceUrl};
use ottla_keystores::services::for_service;
use parking_lot::Mutex;
use serde_json::Value;
use tokio::sync::{Semaphore, SemaphorePermit};
use tokio::time::Instant;

use crate::{Client, Proxies};

/// The target of log events. Users configure the logger of all services under this name.
const LOGGER: &str = "ottla_external::http";
/// The largest response. Permissions on ten thousand resources fit.
const RESPONSE_BYTES_MAX: usize = 4 << 20;
/// Concurrent calls to one service. Each needs a descriptor, and clients that have not logged in can cause them.
const CALLS_MAX: usize = 16;
/// How long connections and the trust store are reused. A renewed trust store takes effect after this time.
const POOL_AGE_MAX: Duration = Duration::from_secs(60);

/// The state of each endpoint, by its listener and its setting.
pub type HealthTable = Arc<Mutex<BTreeMap<(Option<String>, String), Health>>>;
type Pool = Client<Full<Bytes>>;

/// The state of one endpoint.
#[derive(Clone, Debug, Default)]
pub struct Health {
    /// The number of calls.
    pub calls: u64,
    /// The number of calls that failed.
    pub failures: u64,
    /// The error of the last call, if it failed.
    pub error: Option<String>,
    /// Its URL.
    pub url: String,
    /// Its HTTP requests, including retries, by the status of the response; 0 if there was none.
    pub requests: BTreeMap<u16, Timing>,
}

/// How often something has happened, and how long it took in total.
#[derive(Clone, Copy, Debug, Default)]
pub struct Timing {
    /// The number of times.
    pub count: u64,
    /// The sum of the durations.
    pub total: Duration,
}

impl Timing {
    /// Returns the timing of one event that began at `start`.
    pub fn since(start: Instant) -> Timing {
        Timing { count: 1, total: start.elapsed() }
    }

    /// Adds another timing to this one.
    pub fn add(&mut self, other: Timing) {
        self.count += other.count;
        self.total += other.total;
    }
}

/// Creates HTTP clients that report to one table, such as those of a listener.
#[derive(Clone, Default)]
pub struct Connector {
    /// The listener whose logins need the services, if there is one.
    pub listener: Option<String>,
    /// The table in which the clients count their calls.
    pub health: HealthTable,
}

/// The client for one service.
pub struct Http {
    config: HttpConfig,
    connector: Connector,
    proxies: fn() -> Proxies,
    pool: Mutex<(Instant, Pool)>,
    calls: Semaphore,
    logs_paths: bool,
}

/// A request: POST if it has a body, otherwise GET.
#[derive(Default)]
pub struct Call {
    /// The `Authorization` header.
    pub authorization: Option<String>,
    /// The content type and the body.
    pub body: Option<(&'static str, Bytes)>,
    /// The status codes by which the service rejects a client's credentials or request. They are not failures of the service.
    pub refusals: &'static [u16],
}

/// Why a call has no result.
#[derive(Clone, Debug, thiserror::Error)]
pub enum CallError {
    /// The service rejected the credentials or the request of a client.
    #[error("the identity provider rejects the credentials with HTTP status {0}")]
    Refused(u16),
    /// The service is down, or misconfigured.
    #[error("{0}")]
    Failed(String),
}

impl Call {
    /// Returns whether a response rejects the client's credentials. Keycloak answers a revoked token with status 400,
    /// as it does if our own client id is wrong. Only OAuth's error code (RFC 6749, section 5.2) tells the two apart.
    fn is_refused(&self, status: StatusCode, body: &[u8]) -> bool {
        let is_invalid_grant =
            || serde_json::from_slice::<Value>(body).is_ok_and(|body| body["error"] == "invalid_grant");
        self.refusals.contains(&status.as_u16())
            || (!self.refusals.is_empty() && status == StatusCode::BAD_REQUEST && is_invalid_grant())
    }
}

impl Connector {
    /// Creates a client that follows the environment's proxies.
    pub fn client(&self, config: &HttpConfig) -> Result<Http> {
        self.client_with(config, Proxies::from_env)
    }

    /// Creates a client with other proxies.
    pub fn client_with(&self, config: &HttpConfig, proxies: fn() -> Proxies) -> Result<Http> {
        let pool = Mutex::new((Instant::now(), new_pool(config, proxies())?));
        let calls = Semaphore::new(CALLS_MAX);
        Ok(Http { config: config.clone(), connector: self.clone(), proxies, pool, calls, logs_paths: true })
    }

    /// Counts a call, and logs when an endpoint starts or stops failing.
    pub fn record(&self, setting: &str, error: Option<String>) {
        let mut table = self.health.lock();
        let health = table.entry((self.listener.clone(), setting.to_owned())).or_default();
        match (&health.error, &error) {
            (None, Some(error)) => tracing::warn!(target: LOGGER, listener = self.listener, "{error}"),
            (Some(_), None) => tracing::info!(target: LOGGER, listener = self.listener, "{setting} works again"),
            _ => {}
        }
        health.calls += 1;
        health.failures += u64::from(error.is_some());
        health.error = error;
    }

    /// Counts one HTTP request of a call.
    fn on_request(&self, url: &ServiceUrl, status: u16, start: Instant) {
        let mut table = self.health.lock();
        let health = table.entry((self.listener.clone(), url.setting.clone())).or_default();
        health.url.clone_from(&url.url);
        health.requests.entry(status).or_default().add(Timing::since(start));
    }
}

impl Http {
    /// Calls an endpoint, with the configured retries. `read` returns an error for a response of the wrong shape.
    pub async fn call<T>(
        &self,
        url: &ServiceUrl,
        call: &Call,
        read: impl Fn(Value) -> Result<T>,
    ) -> Result<T, CallError> {
        let _turn = self.turn(url).await?;
        let mut retries = self.config.retries;
        loop {
            let (start, limit) = (Instant::now(), self.config.read_timeout);
            let response = tokio::time::timeout(limit, self.send(url, call)).await;
            let response = response.unwrap_or_else(|_| Err(anyhow!("no response within {} s", limit.as_secs())));
            self.connector.on_request(url, response.as_ref().map_or(0, |(status, _)| status.as_u16()), start);
            let result = match response {
                Ok((status, body)) if call.is_refused(status, &body) => Ok(Err(status.as_u16())),
                Ok((status, body)) if status.is_success() => {
                    serde_json::from_slice(&body).context("the response is not JSON").and_then(&read).map(Ok)
                }
                Ok((status, _)) => Err(anyhow!("HTTP status {status}")),
                Err(error) => Err(error),
            };
            match result {
                Ok(answer) => {
                    self.connector.record(&url.setting, None);
                    return answer.map_err(CallError::Refused);
                }
                Err(error) if retries == 0 => return Err(self.fail(url, &error)),
                Err(_) => retries -= 1,
            }
            tokio::time::sleep(self.config.retry_pause).await;
        }
    }

    /// Keeps the paths of secrets out of the log, because a config provider may have supplied them. Errors still name them.
    #[must_use]
    pub fn without_logged_paths(self) -> Http {
        Http { logs_paths: false, ..self }
    }

    /// Reads a secret with which the node authenticates to an endpoint.
    pub async fn secret(&self, url: &ServiceUrl, source: &SecretSource) -> Result<String, CallError> {
        let text = match source.clone() {
            SecretSource::Text(text) => Ok(text.reveal().to_owned()),
            SecretSource::Variable(name) => std::env::var(&name).map_err(|_| anyhow!("the variable {name} is not set")),
            SecretSource::File(path) => {
                let read = move || {
                    ottla_text::read_secret(path.as_ref(), ottla_text::FILE_BYTES_MAX)
                        .with_context(|| format!("read {path}"))
                };
                tokio::task::spawn_blocking(read).await.unwrap_or_else(|error| Err(error.into()))
            }
        };
        text.map(|text| text.trim().to_owned()).map_err(|error| {
            let message = format!("{url} is not usable: {error:#}");
            let brief = format!("{url} is not usable: read its secret: {}", error.root_cause());
            self.connector.record(&url.setting, Some(if self.logs_paths { message.clone() } else { brief }));
            CallError::Failed(message)
        })
    }

    /// Waits for a free call slot. Gives up only while the endpoint is failing: otherwise a client could provoke an
    /// error by flooding, and an error may allow a request.
    async fn turn(&self, url: &ServiceUrl) -> Result<SemaphorePermit<'_>, CallError> {
        let mut waiting = std::pin::pin!(self.calls.acquire());
        loop {
            if let Ok(turn) = tokio::time::timeout(self.config.read_timeout, &mut waiting).await {
                return Ok(turn.expect("the semaphore is never closed"));
            }
            let endpoint = (self.connector.listener.clone(), url.setting.clone());
            if let Some(error) = self.connector.health.lock().get(&endpoint).and_then(|health| health.error.clone()) {
                return Err(CallError::Failed(error));
            }
        }
    }

    fn fail(&self, url: &ServiceUrl, error: &anyhow::Error) -> CallError {
        let message = format!("{url} is not usable: {error:#}");
        self.connector.record(&url.setting, Some(message.clone()));
        CallError::Failed(message)
    }

    async fn send(&self, url: &ServiceUrl, call: &Call) -> Result<(StatusCode, Bytes)> {
        let (mut request, body) = match &call.body {
            Some((kind, body)) => (Request::post(&url.url).header(CONTENT_TYPE, *kind), body.clone()),
            None => (Request::get(&url.url), Bytes::new()),
        };
        if let Some(authorization) = &call.authorization {
            request = request.header(AUTHORIZATION, authorization);
        }
        if self.config.sends_accept {
            request = request.header(ACCEPT, "application/json");
        }
        let (head, body) = self.pool().send(request.body(Full::new(body))?).await?.into_parts();
        let body = Limited::new(body, RESPONSE_BYTES_MAX).collect().await;
        Ok((head.status, body.map_err(|error| anyhow!("read the response: {error}"))?.to_bytes()))
    }

    fn pool(&self) -> Pool {
        let (created, pool) = &mut *self.pool.lock();
        if POOL_AGE_MAX <= created.elapsed() {
            *created = Instant::now();
            match new_pool(&self.config, (self.proxies)()) {
                Ok(fresh) => *pool = fresh,
                Err(error) => {
                    let listener = &self.connector.listener;
                    tracing::warn!(target: LOGGER, listener, "keeping the previous trust store: {error:#}");
                }
            }
        }
        pool.clone()
    }
}

fn new_pool(config: &HttpConfig, proxies: Proxies) -> Result<Pool> {
    // Servers commonly close idle connections after five seconds, and a POST that races with the close cannot be retried.
    Ok(Client::new(for_service(config)?, proxies, config.connect_timeout, Duration::from_secs(4)))
}

/// Returns the body of a form.
pub fn form(pairs: &[(&str, impl AsRef<str>)]) -> Option<(&'static str, Bytes)> {
    let text = form_urlencoded::Serializer::new(String::new()).extend_pairs(pairs).finish();
    Some(("application/x-www-form-urlencoded", text.into()))
}

/// Returns the `Authorization` header for a token.
pub fn bearer(token: &str) -> Option<String> {
    Some(format!("Bearer {token}"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test(start_paused = true)]
    async fn a_long_queue_is_an_error_only_while_the_endpoint_fails() {
        let http = Connector::default().client(&HttpConfig::default()).unwrap();
        let _flood = http.calls.acquire_many(CALLS_MAX as u32).await.unwrap();
        let (url, call) = (ServiceUrl::default(), Call::default());
        let mut calling = std::pin::pin!(http.call(&url, &call, Ok));
        assert!(tokio::time::timeout(Duration::from_secs(60), &mut calling).await.is_err());
        http.connector.record(&url.setting, Some("down".to_owned()));
        assert!(calling.await.is_err());
    }
}
