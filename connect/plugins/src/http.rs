//! A blocking HTTP client for large files, with redirects, proxies, retries, and limits on time and size.
//!
//! It blocks because archives are read and written synchronously. Each request has its own connection: there are few
//! requests, and a pool would only add failures on stale connections.

mod tls;
mod url;

use std::fs::File;
use std::io::{self, Read, Write};
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::{Duration, Instant};

use anyhow::{Context, Result, anyhow, bail, ensure};
use bytes::Bytes;
use http_body_util::combinators::UnsyncBoxBody;
use http_body_util::{BodyExt, Full, StreamBody};
use hyper::body::{Frame, Incoming};
use hyper::header::{AUTHORIZATION, CONTENT_LENGTH, HOST, HeaderName, LOCATION, PROXY_AUTHORIZATION, USER_AGENT};
use hyper::{Method, Request, StatusCode};
use ottla_http_client::{ConnectError, Proxies, Proxy, Route};
use rustls::ClientConfig;
use tokio::runtime::Runtime;
use tokio::time::timeout;

pub(crate) use self::tls::authorities;
pub(crate) use self::url::Url;

/// How long a server may stay silent. A repository manager may first have to fetch the file itself.
pub(crate) const SILENCE_MAX: Duration = Duration::from_secs(90);
/// The longest transfer of one file: 200 MB at 1 Mbit/s.
pub(crate) const TRANSFER_MAX: Duration = Duration::from_secs(30 * 60);
/// Download links commonly redirect two or three times; more than this is a loop.
const REDIRECTS_MAX: usize = 10;
/// The pauses between attempts. Longer outages are left to Kubernetes, which restarts the container.
const RETRY_PAUSES_MS: [u64; 3] = [200, 1000, 3000];

type Body = UnsyncBoxBody<Bytes, io::Error>;

/// The client.
pub(crate) struct Http {
    runtime: Runtime,
    verified: Arc<ClientConfig>,
    pub(crate) proxies: Proxies,
}

/// A request.
#[derive(Clone)]
pub(crate) struct Call<'a> {
    pub(crate) method: Method,
    pub(crate) url: Url,
    pub(crate) header: Option<(HeaderName, &'a str)>,
    /// The `Authorization` header. It is dropped when a redirect leads to another origin.
    pub(crate) authorization: Option<String>,
    pub(crate) payload: Payload<'a>,
    /// Whether any certificate is accepted, and a redirect may leave TLS.
    pub(crate) is_insecure: bool,
}

/// The body of a request.
#[derive(Clone, Copy)]
pub(crate) enum Payload<'a> {
    Bytes(&'a [u8]),
    File(&'a Path),
}

/// A response whose body has not been read.
pub(crate) struct Response<'a> {
    runtime: &'a Runtime,
    inner: hyper::Response<Incoming>,
    /// The URL that responded, after redirects.
    pub(crate) url: Url,
}

/// A failure that another attempt may not have.
#[derive(Debug, thiserror::Error)]
#[error("{0}")]
struct Transient(String);

impl Call<'_> {
    /// Returns a request without a body.
    pub(crate) fn new(method: Method, url: Url) -> Self {
        Self { method, url, header: None, authorization: None, payload: Payload::Bytes(&[]), is_insecure: false }
    }
}

impl Http {
    /// Returns a client that also trusts the CAs in `ca_files`, and uses the environment's proxies.
    pub(crate) fn new(ca_files: &[PathBuf]) -> Result<Self> {
        Ok(Self {
            runtime: tokio::runtime::Builder::new_current_thread().enable_all().build().context("start a runtime")?,
            verified: tls::verified(authorities(ca_files)?),
            proxies: Proxies::from_env(),
        })
    }

    /// Sends a request, and follows the redirects of GET and HEAD. Status codes that ask for a retry become errors.
    pub(crate) fn send(&self, mut call: Call<'_>) -> Result<Response<'_>> {
        for _ in 0..=REDIRECTS_MAX {
            let inner = self.runtime.block_on(self.exchange(&call))?;
            let response = Response { runtime: &self.runtime, inner, url: call.url.clone() };
            let status = response.status();
            if status.is_server_error() || matches!(status.as_u16(), 408 | 429) {
                bail!(Transient(format!("{} responded with {status}. Check the server", call.url.authority())));
            }
            let follows = status.is_redirection() && [Method::GET, Method::HEAD].contains(&call.method);
            let Some(location) = response.header(&LOCATION).filter(|_| follows) else { return Ok(response) };
            let next = call.url.join(location)?;
            ensure!(
                next.is_tls() || !call.url.is_tls() || call.is_insecure,
                "the server redirects from HTTPS to {next}, which is not encrypted. Use another URL, or set insecure"
            );
            call.authorization = call.authorization.filter(|_| next.has_origin_of(&call.url));
            call.url = next;
        }
        bail!("the server redirects more than {REDIRECTS_MAX} times. Check the URL")
    }

    async fn exchange(&self, call: &Call<'_>) -> Result<hyper::Response<Incoming>> {
        let url = &call.url;
        let proxy = self.proxies.for_host(url.is_tls(), url.host(), url.port())?;
        let request = render_request(call, proxy.filter(|_| !url.is_tls()))?;
        let tls = url.is_tls().then(|| if call.is_insecure { tls::unverified() } else { Arc::clone(&self.verified) });
        let route = Route { host: url.host(), port: url.port(), tls, proxy, step_time_max: Some(SILENCE_MAX) };
        let exchange = async {
            let mut sender = route.open().await.map_err(|error| connect_error(url, proxy, error))?;
            let broken = |error| anyhow!(Transient(format!("the connection to {} failed: {error}", url.authority())));
            sender.send_request(request).await.map_err(broken)
        };
        let limit = if matches!(call.payload, Payload::File(_)) { TRANSFER_MAX } else { SILENCE_MAX * 2 };
        let late = |_| Transient(format!("{} did not respond within {} s", url.authority(), limit.as_secs()));
        timeout(limit, Box::pin(exchange)).await.map_err(late)?
    }
}

impl Response<'_> {
    pub(crate) fn status(&self) -> StatusCode {
        self.inner.status()
    }

    pub(crate) fn header(&self, name: &HeaderName) -> Option<&str> {
        self.inner.headers().get(name)?.to_str().ok()
    }

    /// Writes the body to `sink`, unless it is larger than `bytes_max`.
    pub(crate) fn copy_to(mut self, sink: &mut impl Write, bytes_max: u64) -> Result<()> {
        let announced = self.header(&CONTENT_LENGTH).and_then(|length| length.parse().ok()).unwrap_or(0);
        let (began, mut bytes) = (Instant::now(), 0);
        let broken =
            |why: &dyn std::fmt::Display| Transient(format!("the transfer broke off: {why}. Check the network"));
        loop {
            ensure!(bytes.max(announced) <= bytes_max, "the response is larger than the limit of {bytes_max} bytes");
            ensure!(began.elapsed() < TRANSFER_MAX, "the transfer took more than {} s", TRANSFER_MAX.as_secs());
            let next = self.runtime.block_on(async { timeout(SILENCE_MAX, self.inner.frame()).await });
            let Some(frame) = next.map_err(|error| broken(&error))? else { return Ok(()) };
            if let Some(data) = frame.map_err(|error| broken(&error))?.data_ref() {
                bytes += data.len() as u64;
                sink.write_all(data).context("store the response")?;
            }
        }
    }

    /// Returns the body, unless it is larger than `bytes_max`.
    pub(crate) fn bytes(self, bytes_max: u64) -> Result<Vec<u8>> {
        let mut bytes = Vec::new();
        self.copy_to(&mut bytes, bytes_max)?;
        Ok(bytes)
    }
}

/// Repeats `attempt` a few times while the network or the server fails.
pub(crate) fn retry<T>(mut attempt: impl FnMut() -> Result<T>) -> Result<T> {
    for pause_ms in RETRY_PAUSES_MS {
        match attempt() {
            Err(error) if error.is::<Transient>() => eprintln!("retrying: {error:#}"),
            result => return result,
        }
        std::thread::sleep(Duration::from_millis(pause_ms));
    }
    attempt()
}

/// Builds the request. One for a `forwarding` proxy has the whole URL as its target.
fn render_request(call: &Call<'_>, forwarding: Option<&Proxy>) -> Result<Request<Body>> {
    let origin = forwarding.map(|_| call.url.origin()).unwrap_or_default();
    let mut request = Request::builder()
        .method(&call.method)
        .uri(format!("{origin}{}", call.url.target()))
        .header(HOST, call.url.authority())
        .header(USER_AGENT, concat!("ottla-connect/", env!("CARGO_PKG_VERSION")));
    let proxy_login = forwarding.and_then(Proxy::authorization);
    let headers = [
        call.header.clone(),
        call.authorization.as_deref().map(|value| (AUTHORIZATION, value)),
        proxy_login.as_deref().map(|value| (PROXY_AUTHORIZATION, value)),
    ];
    for (name, value) in headers.into_iter().flatten() {
        request = request.header(name, value);
    }
    let (length, body) = match call.payload {
        Payload::Bytes(bytes) => (
            bytes.len() as u64,
            Full::new(Bytes::copy_from_slice(bytes)).map_err(|never| match never {}).boxed_unsync(),
        ),
        Payload::File(path) => {
            let mut file = File::open(path).with_context(|| format!("open {}", path.display()))?;
            let length = file.metadata()?.len();
            let chunks = std::iter::from_fn(move || {
                let mut chunk = Vec::new();
                let read = (&mut file).take(256 << 10).read_to_end(&mut chunk);
                read.map(|count| (0 < count).then(|| Frame::data(Bytes::from(chunk)))).transpose()
            });
            (length, StreamBody::new(futures::stream::iter(chunks)).boxed_unsync())
        }
    };
    if [Method::POST, Method::PUT].contains(&call.method) {
        request = request.header(CONTENT_LENGTH, length);
    }
    Ok(request.body(body)?)
}

fn connect_error(url: &Url, proxy: Option<&Proxy>, error: ConnectError) -> anyhow::Error {
    match (error, proxy) {
        (ConnectError::Tls(error), _) => handshake_error(url, &error),
        (ConnectError::Tunnel(error), Some(proxy)) => error.context(proxy.route_to(url.host())),
        (ConnectError::Unreachable(error) | ConnectError::Tunnel(error), _) => {
            let peer = proxy.map_or_else(|| url.authority().to_owned(), ToString::to_string);
            let why = error.root_cause();
            anyhow!(Transient(format!("cannot connect to {peer}: {why}. Check the address and the network")))
        }
    }
}

fn handshake_error(url: &Url, error: &io::Error) -> anyhow::Error {
    let host = url.authority();
    match error.get_ref().and_then(|inner| inner.downcast_ref()) {
        Some(rustls::Error::InvalidCertificate(_)) => {
            anyhow!("the certificate of {host} is not trusted: {error}. Provide its CA, or set insecure")
        }
        Some(_) => {
            anyhow!("TLS with {host} failed: {error}. For plain HTTP, use http://, or set insecure for a registry")
        }
        None => anyhow!(Transient(format!("TLS with {host} failed: {error}"))),
    }
}
