//! A client for other nodes: sends typed requests, and keeps connections open for the next ones.
//!
//! Requests use the newest version that both sides support. Callers choose the node, and decide about retries.

use std::collections::BTreeMap;
use std::future::poll_fn;
use std::sync::Arc;
use std::task::Poll;

use ottla_vocabulary::Duration;
use ottla_waiting::{Disks, Lock, before, ranks};
use ottla_wire::exchange::{Asked, Exchange, ReadError};
use ottla_wire::{ApiKey, ErrorCode, Message, WireError};

use crate::network::{Address, Link, Lost, Network};

/// Maximum number of idle connections kept for one node: enough for a waiting fetch, a heartbeat and another request.
pub const IDLE_MAX: usize = 3;

/// The start of the client id in a node's requests. Its node id follows.
pub const CLIENT_ID_PREFIX: &str = "ottla-";

/// Why a request to another node failed.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum PeerError {
    /// The node is unreachable, or the connection broke. It is unknown whether the request was carried out.
    #[error("{0}")]
    Lost(#[from] Lost),
    /// The request timed out.
    #[error("there was no answer within {} ms", .0.as_millis())]
    Late(Duration),
    /// The node supports no version of the request that we do.
    #[error("it does not serve {0}")]
    Unserved(&'static str),
    /// The node returned a top-level error.
    #[error("it refuses: {}", .0.name())]
    Refused(ErrorCode),
    /// The response cannot be decoded.
    #[error(transparent)]
    Garbled(#[from] ReadError),
}

impl From<WireError> for PeerError {
    fn from(error: WireError) -> PeerError {
        PeerError::Garbled(error.into())
    }
}

/// A response that has not been decoded yet.
#[derive(Debug)]
pub struct PeerAnswer {
    frame: Vec<u8>,
    asked: Asked,
}

impl PeerAnswer {
    /// Returns the memory of the response.
    pub fn bytes(&self) -> u64 {
        self.frame.capacity() as u64
    }

    /// Decodes the response.
    ///
    /// # Errors
    /// When the bytes are not a response of this type.
    pub fn read<'a, Response: Message<'a>>(&'a self) -> Result<Response, PeerError> {
        Ok(self.asked.read(&self.frame)?)
    }
}

/// The newest version of each API that a node serves, by the API's key.
pub type PeerVersions = Arc<BTreeMap<i16, i16>>;

struct Connection {
    link: Box<dyn Link>,
    exchange: Exchange,
}

/// The requests of one [`Peers`] and their responses, for metrics.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct PeerTraffic {
    /// The requests that were sent.
    pub requests: u64,
    /// Their size.
    pub request_bytes: u64,
    /// The responses that have arrived.
    pub responses: u64,
    /// Their size.
    pub response_bytes: u64,
}

/// Connections to the other nodes.
pub struct Peers {
    network: Arc<dyn Network>,
    disks: Disks,
    /// The client id sent with every request.
    client_id: String,
    idle: Arc<Lock<BTreeMap<Address, Vec<Connection>>>>,
    /// The versions that each node has named on the latest connection.
    versions: Arc<Lock<BTreeMap<Address, PeerVersions>>>,
    traffic: Lock<PeerTraffic>,
}

impl std::fmt::Debug for Peers {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Peers").field("network", &self.network).finish_non_exhaustive()
    }
}

impl Peers {
    /// Creates a client without connections.
    pub fn new(network: Arc<dyn Network>, disks: Disks, client_id: String) -> Peers {
        let traffic = Lock::new(ranks::TABLE, PeerTraffic::default());
        let idle = Arc::new(Lock::new(ranks::TABLE, BTreeMap::new()));
        let versions = Arc::new(Lock::new(ranks::TABLE, BTreeMap::new()));
        Peers { network, disks, client_id, idle, versions, traffic }
    }

    /// Returns a client with the same settings and a separate connection pool.
    pub fn another(&self) -> Peers {
        Peers::new(Arc::clone(&self.network), self.disks.clone(), self.client_id.clone())
    }

    /// Returns a client that shares these connections, and counts its traffic separately.
    pub fn counted_separately(&self) -> Peers {
        Peers { idle: Arc::clone(&self.idle), versions: Arc::clone(&self.versions), ..self.another() }
    }

    /// Returns the traffic of this client so far.
    pub fn traffic(&self) -> PeerTraffic {
        self.traffic.with(|traffic| *traffic)
    }

    /// Returns the versions that a node serves, if this client has ever connected to it.
    pub fn versions(&self, of: &Address) -> Option<PeerVersions> {
        self.versions.with(|versions| versions.get(of).cloned())
    }

    /// Sends a request to a node and waits at most `timeout` for the response.
    ///
    /// # Errors
    /// When no valid response arrives.
    pub async fn send<'a, Request: Message<'a>>(
        &self,
        to: &Address,
        request: &Request,
        timeout: Duration,
    ) -> Result<PeerAnswer, PeerError> {
        self.send_at_least(to, request, Request::VERSION_MIN, timeout).await
    }

    /// Like [`Peers::send`], for a request that versions before `version_min` cannot express.
    ///
    /// # Errors
    /// [`PeerError::Unserved`] if the node has just answered that it lacks those versions.
    pub async fn send_at_least<'a, Request: Message<'a>>(
        &self,
        to: &Address,
        request: &Request,
        version_min: i16,
        timeout: Duration,
    ) -> Result<PeerAnswer, PeerError> {
        let asked = before(self.disks.sleep(timeout), self.round(to, request, version_min)).await;
        asked.unwrap_or(Err(PeerError::Late(timeout)))
    }

    /// Waits until the other side closes a connection that is idle now, and drops that connection.
    pub async fn loses_connection(&self) {
        poll_fn(|context| {
            let closed = self.idle.with(|idle| {
                let drop_closed = |pooled: &mut Vec<Connection>| {
                    pooled.extract_if(.., |connection| connection.link.poll_closed(context).is_ready()).count()
                };
                idle.values_mut().map(drop_closed).sum::<usize>()
            });
            if 0 < closed { Poll::Ready(()) } else { Poll::Pending }
        })
        .await;
    }

    async fn round<'a, Request: Message<'a>>(
        &self,
        to: &Address,
        request: &Request,
        version_min: i16,
    ) -> Result<PeerAnswer, PeerError> {
        let pooled = self.idle.with(|idle| idle.get_mut(to).and_then(Vec::pop));
        let version_of = |exchange: &Exchange| exchange.version::<Request>(i16::MAX).filter(|one| version_min <= *one);
        // An idle connection does not prove that a version is missing: its node may have been replaced.
        let Connection { link, mut exchange } = match pooled.filter(|pooled| version_of(&pooled.exchange).is_some()) {
            Some(pooled) => pooled,
            None => self.connect(to).await?,
        };
        let Some(version) = version_of(&exchange) else {
            self.keep(to, Connection { link, exchange });
            return Err(PeerError::Unserved(Request::NAME));
        };
        let (frame, asked) = exchange.frame(request, version)?;
        self.traffic.with(|traffic| {
            traffic.requests += 1;
            traffic.request_bytes += frame.len() as u64;
        });
        match link.exchange(frame).await {
            Ok((frame, link)) => {
                self.traffic.with(|traffic| {
                    traffic.responses += 1;
                    traffic.response_bytes += (size_of::<u32>() + frame.len()) as u64;
                });
                asked.body(&frame)?;
                self.keep(to, Connection { link, exchange });
                Ok(PeerAnswer { frame, asked })
            }
            Err(lost) => {
                // The node or the network is down, so the idle connections are broken too.
                drop(self.idle.with(|idle| idle.remove(to)));
                Err(lost.into())
            }
        }
    }

    async fn connect(&self, to: &Address) -> Result<Connection, PeerError> {
        let link = self.network.connect(to).await?;
        let mut exchange = Exchange::new(&self.client_id);
        let (frame, asked) = exchange.introduce()?;
        let (answer, link) = link.exchange(frame).await?;
        exchange.introduced(&answer, asked)?;
        let newest = ApiKey::ALL.iter().filter_map(|api| Some((api.key(), exchange.served(api.key())?.1)));
        let newest = Arc::new(newest.collect());
        self.versions.with(|versions| versions.insert(to.clone(), newest));
        Ok(Connection { link, exchange })
    }

    fn keep(&self, to: &Address, connection: Connection) {
        self.idle.with(|idle| {
            let pooled = idle.entry(to.clone()).or_default();
            if pooled.len() < IDLE_MAX {
                pooled.push(connection);
            }
        });
    }
}

/// Converts the error code of a response into a result.
///
/// # Errors
/// The code, unless it is NONE.
pub fn accepted(code: i16) -> Result<(), ErrorCode> {
    match ErrorCode::from_code(code) {
        ErrorCode::None => Ok(()),
        refused => Err(refused),
    }
}
