//! The remote end of a connection, and the listener that accepted it.

use std::net::SocketAddr;
use std::sync::{Arc, OnceLock};

use ottla_authorization::policy::Caller;
use ottla_config::BrokerConfig;
use ottla_metadata::image::PasswordStamp;
use ottla_replicas::fetch_sessions::LastFetch;
use ottla_vocabulary::{NodeId, Principal, Secret};

use super::response::Head;

/// The limit for the stored name and version of a client's software, which arrive before authentication.
const SOFTWARE_CHARS_MAX: usize = 100;

/// A client or node that sends requests.
#[derive(Clone, Debug)]
pub struct Peer {
    /// The principal that its requests are authorized as.
    pub principal: Principal,
    /// Its remote address.
    pub address: SocketAddr,
    /// The listener that it connected to.
    pub listener: Arc<Listener>,
    /// How it authenticated.
    pub proof: Proof,
    /// The node ids in its certificate.
    pub node_ids: Arc<[NodeId]>,
    /// Whether a broker forwarded the request in an envelope.
    pub is_forwarded: bool,
    /// The name and version of its software, from its first ApiVersions request. Shared between clones.
    pub software: Arc<OnceLock<[String; 2]>>,
    /// The state of its last fetch without a session. Shared between clones.
    pub last_fetch: Arc<LastFetch>,
}

impl Peer {
    /// Creates a peer with no credentials beyond its principal.
    pub fn new(principal: Principal, address: SocketAddr, listener: Arc<Listener>) -> Peer {
        Peer {
            principal,
            address,
            listener,
            proof: Proof::Principal,
            node_ids: Arc::default(),
            is_forwarded: false,
            software: Arc::default(),
            last_fetch: Arc::default(),
        }
    }

    /// Returns the name and the version of the peer's software; Kafka's `unknown` if it has not sent them.
    pub(crate) fn software(&self) -> (&str, &str) {
        self.software.get().map_or(("unknown", "unknown"), |[name, version]| (name, version))
    }

    /// Returns the SCRAM password that the peer has logged in with, if it has used one.
    pub(crate) fn password(&self) -> Option<PasswordStamp> {
        if let Proof::Password(stamp) = self.proof { Some(stamp) } else { None }
    }

    /// Identifies the connection among the open ones.
    pub(crate) fn connection(&self) -> (SocketAddr, String) {
        (self.address, self.listener.name.clone())
    }

    pub(crate) fn on_api_versions(&self, name: &str, version: &str) {
        self.software.get_or_init(|| [name, version].map(|text| text.chars().take(SOFTWARE_CHARS_MAX).collect()));
    }

    /// Describes the peer and its request to a policy.
    pub(crate) fn caller<'a>(&'a self, config: &BrokerConfig, head: Head, client_id: Option<&'a str>) -> Caller<'a> {
        Caller {
            principal: &self.principal,
            token: if let Proof::AccessToken(token) = &self.proof { Some(token) } else { None },
            address: self.address,
            listener: &self.listener.name,
            protocol: config.listeners.protocols.get(&self.listener.name).map_or("", |protocol| protocol.name()),
            client_id,
            api: (head.api.key(), head.version),
        }
    }
}

/// The evidence behind a peer's principal, where later requests depend on it.
#[derive(Clone, Debug)]
pub enum Proof {
    /// The OAuth token that the peer logged in with, kept where Keycloak is asked for its permissions.
    AccessToken(Arc<Secret>),
    /// Only the principal matters.
    Principal,
    /// The peer logged in with this SCRAM password, and can manage tokens only until that is replaced.
    Password(PasswordStamp),
    /// The peer logged in with a delegation token, so it cannot manage tokens.
    DelegationToken,
}

/// A listener of this node.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Listener {
    /// The configured name, such as `PLAINTEXT`. Responses advertise the endpoints with the same name.
    pub name: String,
    /// The kind of requests that it serves.
    pub role: ListenerRole,
}

impl Listener {
    /// Returns whether nodes connect to each other over this listener.
    pub fn is_between_nodes(&self, config: &BrokerConfig) -> bool {
        self.role == ListenerRole::Controller || self.name == config.listeners.inter_broker
    }
}

/// The kind of requests that a listener serves.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum ListenerRole {
    /// Clients and other brokers.
    Broker,
    /// Brokers and other controllers.
    Controller,
}

/// Returns whether this is the client id of one of our nodes or of Kafka's.
pub(crate) fn is_node_client_id(id: &str) -> bool {
    let rest = id.strip_prefix("ottla-").or(id.strip_prefix("broker-"));
    rest.is_some_and(|rest| rest.starts_with(|first: char| first.is_ascii_digit()))
}
