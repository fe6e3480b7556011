//! Finds a consumer on other replicas. They are asked in the consumer's order until one has it; a replica that is asked never asks
//! another. Replicas keep no state about each other, and trust each other no more than any client.

use std::collections::BTreeMap;
use std::net::{SocketAddr, UdpSocket};
use std::sync::Arc;
use std::time::Duration;

use futures::StreamExt;
use futures::future::join_all;
use ottla_bridge_api::call::ConsumerId;
use ottla_bridge_api::replicas::rank;
use ottla_bridge_api::{EVENT_STREAM, Failure};
use ottla_http::header::CONTENT_TYPE;
use ottla_http::{Body, Bytes, ForwardError, HeaderValue, Origin, Peers, Request, Response, StatusCode, Stop, Tls};
use parking_lot::Mutex;

use crate::kafka::Session;

/// Marks a request from another replica.
const FORWARDED: &str = "ottla-forwarded";
/// Marks the response of a replica that does not have the consumer.
const ABSENT: &str = "ottla-absent";
/// Holds the secret of a response with records.
pub(crate) const RECEIPT: &str = "ottla-receipt";
/// Returns that secret, once the response is written to the client.
pub(crate) const DELIVERED: &str = "ottla-delivered";

/// How often the peers' names are resolved, and the time limit for that.
const RESOLVE_INTERVAL: Duration = Duration::from_secs(2);
/// The time that a replica has for a response, beyond what the request itself may wait.
const RESPONSE_TIME_MAX: Duration = Duration::from_secs(20);
/// The largest response. It has one record at least, which a batch of 100 MiB may hold.
const RESPONSE_BYTES_MAX: usize = 256 * 1024 * 1024;

/// Where a request comes from.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Hop {
    Client,
    /// A replica, on behalf of a client.
    Forwarded,
    /// A replica that only asks whether a name is taken.
    Probe,
}

/// The replicas, and the connections to them.
pub(crate) struct Replicas {
    /// The address that this replica listens on.
    own: SocketAddr,
    is_tls: bool,
    /// The last addresses of each name, each with whether it is this replica's.
    addresses: Mutex<BTreeMap<String, Vec<(SocketAddr, bool)>>>,
    peers: Arc<Peers>,
}

impl Hop {
    pub(crate) fn of(request: &Request) -> Hop {
        match request.header(FORWARDED) {
            None => Hop::Client,
            Some("probe") => Hop::Probe,
            Some(_) => Hop::Forwarded,
        }
    }
}

/// Returns the response of a replica that does not have the consumer.
pub(crate) fn absent() -> Response {
    let mut response = ottla_http::empty(StatusCode::NOT_FOUND);
    response.headers_mut().insert(ABSENT, HeaderValue::from_static("true"));
    response
}

impl Replicas {
    pub(crate) fn new(own: SocketAddr, tls: Option<Arc<Tls>>) -> Replicas {
        Replicas { own, is_tls: tls.is_some(), addresses: Mutex::default(), peers: Arc::new(Peers::new(tls)) }
    }

    pub(crate) async fn keep_resolving(&self, names: &[String]) {
        while !names.is_empty() {
            tokio::time::sleep(RESOLVE_INTERVAL).await;
            // Without a time limit, so that lookups that hang do not pile up.
            self.look_up(names).await;
        }
    }

    /// Resolves the names for the first time.
    pub(crate) async fn resolve(&self, names: &[String]) {
        if tokio::time::timeout(RESOLVE_INTERVAL, self.look_up(names)).await.is_err() {
            tracing::warn!("bridge.peers: the names were not resolved within {RESOLVE_INTERVAL:?}; trying again");
        }
    }

    /// Resolves the names. One that fails keeps its last addresses.
    async fn look_up(&self, names: &[String]) {
        for name in names {
            match tokio::net::lookup_host(name.as_str()).await {
                Ok(found) => {
                    let found = found.map(|address| (address, self.is_own(address))).collect();
                    self.addresses.lock().insert(name.clone(), found);
                }
                Err(error) => tracing::debug!(host = name, %error, "cannot resolve a peer"),
            }
        }
    }

    fn is_own(&self, address: SocketAddr) -> bool {
        // Only an address of this machine can be bound.
        let is_local = || self.own.ip().is_unspecified() && UdpSocket::bind((address.ip(), 0)).is_ok();
        address.port() == self.own.port() && (address.ip() == self.own.ip() || is_local())
    }

    pub(crate) fn count(&self) -> usize {
        self.addresses.lock().values().map(Vec::len).sum()
    }

    /// Returns the replicas in a consumer's order. `None` is this one.
    fn order(&self, id: &ConsumerId) -> Vec<Option<Origin>> {
        let known: BTreeMap<SocketAddr, bool> = self.addresses.lock().values().flatten().copied().collect();
        let mut addresses: Vec<SocketAddr> = known.keys().copied().collect();
        rank(id, &mut addresses);
        let origin = |at: &SocketAddr| Origin { host: at.ip().to_string(), port: at.port(), is_tls: self.is_tls };
        addresses.iter().map(|address| (!known[address]).then(|| origin(address))).collect()
    }

    /// Returns whether this replica is asked first for a consumer.
    pub(crate) fn is_first(&self, id: &ConsumerId) -> bool {
        self.order(id).first().is_none_or(Option::is_none)
    }

    /// Has a consumer created on another replica, unless one has its name. Returns `None` if it belongs on this one.
    pub(crate) async fn create(
        &self,
        id: &ConsumerId,
        session: &Session,
        request: &Request,
    ) -> Result<Option<Response>, Failure> {
        let order = self.order(id);
        let ask = |peer, mark| Box::pin(self.ask(peer, mark, session, request, Duration::ZERO));
        let probes = join_all(Vec::from_iter(order.iter().flatten().map(|peer| ask(peer, "probe")))).await;
        let mut willing = Vec::new();
        for (peer, probe) in order.iter().flatten().zip(probes) {
            match probe {
                Ok(Some(response)) if response.status() == StatusCode::CONFLICT => return Err(Failure::name_taken()),
                Ok(None) => willing.push(peer),
                Ok(Some(_)) | Err(_) => {}
            }
        }
        // A replica that fails here may have created the consumer. It is asked first later, so no other must create it.
        match order.iter().map_while(Option::as_ref).find(|peer| willing.contains(peer)) {
            Some(peer) => ask(peer, "true").await.map_err(|error| unavailable(&error)),
            None => Ok(None),
        }
    }

    /// Forwards a request to the replica that has the consumer. `wait` is how long the request itself may take.
    pub(crate) async fn find(
        &self,
        id: &ConsumerId,
        session: &Session,
        request: &Request,
        wait: Duration,
        stop: &Stop,
    ) -> Result<Response, Failure> {
        let mut failure = Failure::unknown_consumer();
        for peer in self.order(id).into_iter().flatten() {
            match self.ask(&peer, "true", session, request, wait).await {
                Ok(Some(response)) => return Ok(self.pass_on(peer, request, response, stop)),
                // A replica that is gone has taken its consumers along.
                Ok(None) | Err(ForwardError::Unreachable(..)) => {}
                Err(error) => failure = unavailable(&error),
            }
        }
        Err(failure)
    }

    /// Returns a replica's response, or `None` if it does not have the consumer. Only a stream's body is still to come.
    async fn ask(
        &self,
        peer: &Origin,
        mark: &'static str,
        session: &Session,
        request: &Request,
        wait: Duration,
    ) -> Result<Option<Response>, ForwardError> {
        let mut request = request.clone();
        request.headers.insert(FORWARDED, HeaderValue::from_static(mark));
        session.vouch(&mut request);
        let forwarded = self.peers.forward(peer, request, wait + RESPONSE_TIME_MAX).await;
        let mut response = forwarded.inspect_err(|error| tracing::debug!(%error, "cannot ask a replica"))?;
        if response.headers().get(CONTENT_TYPE).is_none_or(|media_type| media_type != EVENT_STREAM) {
            let body = std::mem::take(response.body_mut()).collect(RESPONSE_BYTES_MAX);
            let body = tokio::time::timeout(RESPONSE_TIME_MAX, body).await.unwrap_or_else(|late| Err(late.into()));
            *response.body_mut() = body.map_err(|why| ForwardError::NoResponse(peer.clone(), why.to_string()))?.into();
        }
        Ok(Some(response).filter(|response| !response.headers().contains_key(ABSENT)))
    }

    /// Prepares a replica's response for the client. If it has records, the replica is told once they are written.
    fn pass_on(&self, peer: Origin, request: &Request, mut response: Response, stop: &Stop) -> Response {
        if let Some(receipt) = response.headers_mut().remove(RECEIPT) {
            let (written, peers) = (ottla_http::when_written(&mut response), Arc::clone(&self.peers));
            let headers = [(ottla_http::header::HeaderName::from_static(DELIVERED), receipt)].into_iter().collect();
            let report = Request { headers, body: Bytes::new(), ..request.clone() };
            tokio::spawn(async move {
                if written.await.is_ok()
                    && let Err(error) = peers.forward(&peer, report, RESPONSE_TIME_MAX).await
                {
                    tracing::debug!(%error, "records will be delivered again");
                }
            });
        }
        let stop = stop.clone();
        response.map(|body| match body {
            Body::Stream(events) => Body::Stream(events.take_until(async move { stop.requested().await }).boxed()),
            whole @ Body::Whole(_) => whole,
        })
    }
}

fn unavailable(error: &ForwardError) -> Failure {
    Failure::new(503, format!("the replica {error}; try again"))
}
