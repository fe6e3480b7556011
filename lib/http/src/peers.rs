//! The client with which a replica forwards requests to another one. Responses are streamed, and upgrades are tunnelled.

use std::collections::VecDeque;
use std::fmt;
use std::io;
use std::sync::Arc;
use std::time::Duration;

use anyhow::{Context, bail};
use bytes::Bytes;
use futures::{StreamExt, TryStreamExt};
use http_body_util::{BodyExt, Full};
use hyper::client::conn::http1::SendRequest;
use hyper::header::{self, HeaderMap, HeaderValue};
use hyper::{StatusCode, Uri};
use hyper_util::rt::TokioIo;
use ottla_http_client::Route;
use ottla_keystores::TrustRule;
use parking_lot::Mutex;
use rustls::ClientConfig;
use rustls::pki_types::CertificateDer;
use rustls::pki_types::pem::PemObject;
use tokio::time::{Instant, timeout};

use crate::fair::FORWARDED_FOR;
use crate::message::{Body, Request, Response, upgrade};
use crate::tls::Tls;

/// The time limit for a connection with its handshake. Replicas are close to each other.
const CONNECT_TIME_MAX: Duration = Duration::from_secs(3);
/// How long a connection is reused after a response. Jetty closes idle connections after 30 seconds.
const REUSE_TIME_MAX: Duration = Duration::from_secs(10);
/// The number of connections that are kept for reuse.
const KEPT_MAX: usize = 64;
/// The headers that concern one connection only.
const HOP_BY_HOP: [&str; 6] = ["connection", "keep-alive", "te", "trailer", "transfer-encoding", "expect"];

type Sender = SendRequest<Full<Bytes>>;

/// Where a peer listens.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Origin {
    /// Its name or address, without brackets.
    pub host: String,
    /// Its port.
    pub port: u16,
    /// True for `https`.
    pub is_tls: bool,
}

/// Why a peer gave no response.
#[derive(Debug, thiserror::Error)]
pub enum ForwardError {
    /// The request was not sent.
    #[error("cannot connect to {0}: {1}")]
    Unreachable(Origin, String),
    /// The request may have taken effect.
    #[error("{0} did not respond: {1}")]
    NoResponse(Origin, String),
}

/// Connections to peers.
#[derive(Debug, Default)]
pub struct Peers {
    trust: Trust,
    kept: Mutex<VecDeque<(Origin, Instant, Sender)>>,
}

#[derive(Debug, Default)]
enum Trust {
    #[default]
    Nobody,
    Listener(Arc<Tls>),
    Fixed(Arc<ClientConfig>),
    Client(ottla_client::Tls),
}

impl Peers {
    /// Creates a client that trusts peers with this listener's certificate, and those that its trust store vouches for.
    pub fn new(tls: Option<Arc<Tls>>) -> Peers {
        Peers { trust: tls.map_or(Trust::Nobody, Trust::Listener), kept: Mutex::default() }
    }

    /// Creates a client that trusts only the first certificate of this PEM text, under any host name.
    ///
    /// # Errors
    /// If the text has no certificate.
    pub fn pinned(pem: &[u8]) -> anyhow::Result<Peers> {
        let certificate = CertificateDer::from_pem_slice(pem).ok().context("there is no certificate in PEM form")?;
        let rule = TrustRule::Pinned { certificates: vec![certificate], others: None };
        let config = rule.apply(ClientConfig::builder()).with_no_client_auth();
        Ok(Peers { trust: Trust::Fixed(Arc::new(config)), kept: Mutex::default() })
    }

    /// Creates a client with the authorities and the certificate of a Kafka client.
    pub fn trusting(tls: &ottla_client::Tls) -> Peers {
        Peers { trust: Trust::Client(tls.clone()), kept: Mutex::default() }
    }

    /// Forwards a client's request with its headers and its address. The caller adds its own mark against loops, and
    /// [the caller's credentials](crate::login::Session::vouch).
    ///
    /// # Errors
    /// See [`Peers::send`]. Credentials that arrived over TLS are never sent in plaintext.
    pub async fn forward(&self, to: &Origin, request: Request, wait_max: Duration) -> Result<Response, ForwardError> {
        if request.is_tls && !to.is_tls && request.headers.contains_key(header::AUTHORIZATION) {
            return Err(ForwardError::Unreachable(to.clone(), "it would get credentials without TLS".to_owned()));
        }
        let mut outgoing = hyper::Request::new(request.body);
        *outgoing.uri_mut() = request.uri.path_and_query().cloned().map(Uri::from).unwrap_or_default();
        (*outgoing.method_mut(), *outgoing.headers_mut()) = (request.method, request.headers);
        outgoing.headers_mut().remove(header::CONTENT_LENGTH);
        let client = HeaderValue::try_from(request.client.ip().to_string()).expect("an address is ASCII");
        outgoing.headers_mut().append(FORWARDED_FOR, client);
        self.send(to, outgoing, wait_max).await
    }

    /// Sends a request whose URI is a path, and waits at most `wait_max` for the headers of the response.
    ///
    /// # Errors
    /// See [`ForwardError`].
    pub async fn send(
        &self,
        to: &Origin,
        mut request: hyper::Request<Bytes>,
        wait_max: Duration,
    ) -> Result<Response, ForwardError> {
        let unreachable = |why: String| ForwardError::Unreachable(to.clone(), why);
        let silent = |why: String| ForwardError::NoResponse(to.clone(), why);
        strip_hop_by_hop(request.headers_mut());
        let host = HeaderValue::try_from(to.authority()).map_err(|error| unreachable(error.to_string()))?;
        request.headers_mut().entry(header::HOST).or_insert(host);
        request
            .headers_mut()
            .entry(header::USER_AGENT)
            .or_insert(HeaderValue::from_static(ottla_http_client::USER_AGENT));
        let mut sender = match self.reuse(to) {
            Some(sender) => sender,
            None => {
                let connected = timeout(CONNECT_TIME_MAX, Box::pin(self.connect(to))).await;
                let connected = connected.unwrap_or_else(|late| Err(late.into()));
                connected.map_err(|error| unreachable(error.root_cause().to_string()))?
            }
        };
        let mut response = match timeout(wait_max, sender.try_send_request(request.map(Full::new))).await {
            Ok(Ok(response)) => response,
            Ok(Err(mut failed)) => {
                let (is_unsent, why) = (failed.take_message().is_some(), failed.into_error().to_string());
                return Err(if is_unsent { unreachable(why) } else { silent(why) });
            }
            Err(_) => return Err(silent(format!("the time limit is {wait_max:?}"))),
        };
        strip_hop_by_hop(response.headers_mut());
        if response.status() == StatusCode::SWITCHING_PROTOCOLS {
            let upgraded = hyper::upgrade::on(&mut response).await.map_err(|error| silent(error.to_string()))?;
            let mut response = response.map(|_| Body::default());
            upgrade(&mut response, |mut client| async move {
                // Either side may close abruptly.
                let _ = tokio::io::copy_bidirectional(&mut client, &mut TokioIo::new(upgraded)).await;
            });
            return Ok(response);
        }
        let mut kept = self.kept.lock();
        if KEPT_MAX <= kept.len() {
            kept.pop_front();
        }
        kept.push_back((to.clone(), Instant::now(), sender));
        Ok(response.map(|body| Body::Stream(body.into_data_stream().map_err(io::Error::other).boxed())))
    }

    /// Returns a connection whose last response has been read completely.
    fn reuse(&self, to: &Origin) -> Option<Sender> {
        let mut kept = self.kept.lock();
        kept.retain(|(_, since, sender)| since.elapsed() < REUSE_TIME_MAX && !sender.is_closed());
        let place = kept.iter().rposition(|(origin, _, sender)| origin == to && sender.is_ready())?;
        kept.remove(place).map(|(_, _, sender)| sender)
    }

    async fn connect(&self, to: &Origin) -> anyhow::Result<Sender> {
        let tls = match &self.trust {
            _ if !to.is_tls => None,
            Trust::Nobody => bail!("it uses TLS, and this server has no certificates"),
            Trust::Listener(tls) => Some(tls.for_peers()),
            Trust::Fixed(config) => Some(Arc::clone(config)),
            Trust::Client(tls) => Some(tls.current_config().await),
        };
        Ok(Route { host: &to.host, port: to.port, tls, proxy: None, step_time_max: None }.open().await?)
    }
}

impl Origin {
    /// Returns `host:port`.
    pub fn authority(&self) -> String {
        ottla_http_client::authority(&self.host, self.port)
    }

    /// Parses `http://host:port` or `https://host:port`. The host may be empty.
    pub fn parse(url: &str) -> Option<Origin> {
        let (scheme, authority) = url.trim().trim_end_matches('/').split_once("://")?;
        let (host, port) = authority.rsplit_once(':')?;
        let is_tls = scheme.eq_ignore_ascii_case("https");
        let origin = Origin { host: host.trim_matches(['[', ']']).to_owned(), port: port.parse().ok()?, is_tls };
        (is_tls || scheme.eq_ignore_ascii_case("http")).then_some(origin)
    }
}

impl fmt::Display for Origin {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}://{}", if self.is_tls { "https" } else { "http" }, self.authority())
    }
}

fn strip_hop_by_hop(headers: &mut HeaderMap) {
    for name in HOP_BY_HOP {
        headers.remove(name);
    }
    // Java's client offers HTTP/2 with every request.
    if headers.get(header::UPGRADE).is_some_and(|protocol| protocol != "h2c") {
        headers.insert(header::CONNECTION, HeaderValue::from_static("upgrade"));
    } else {
        headers.remove(header::UPGRADE);
    }
}
