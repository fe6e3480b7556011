//! The wanted listeners: how clients reach them, and how both sides authenticate.

use std::collections::{BTreeMap, BTreeSet};

use k8s_openapi::api::networking::v1::NetworkPolicyPeer;
use ottla_crds::Path;
use ottla_model::names;
use ottla_pki::Identity;
use ottla_vocabulary::NodeId;

use super::{Address, CopiedFile, Exposure, ListenerType};

/// A listener for clients.
#[derive(Clone, Debug, Default)]
pub struct Listener {
    /// Its name in the resource.
    pub name: String,
    /// Its port.
    pub port: u16,
    /// How clients reach it.
    pub kind: ListenerType,
    /// Its path in the resource, for messages.
    pub path: Path,
    /// Whether connections are encrypted.
    pub has_tls: bool,
    /// How clients authenticate.
    pub authentication: Authentication,
    /// The user-provided certificate. Without it, the node's certificate from the cluster CA is used.
    pub own_certificate: Option<OwnCertificate>,
    /// The network peers that may connect. `None` admits everyone.
    pub peers: Option<Vec<NetworkPolicyPeer>>,
    /// Whether advertised names include the service DNS domain.
    pub with_service_domain: bool,
    /// Additional names for the nodes' certificates.
    pub alternative_names: Vec<String>,
    /// The user's overrides of advertised addresses, by broker id.
    pub advertised: BTreeMap<NodeId, Advertised>,
    /// The user's settings for its Services and routes.
    pub exposure: Exposure,
    /// Whether its routes can be created, if its type has any.
    pub has_routes: bool,
    /// The known addresses of the brokers, by pod. Empty for internal listeners.
    pub addresses: BTreeMap<String, Address>,
    /// The hosts of the brokers' own Services or routes, by pod. Clients may bootstrap there, whatever is advertised.
    pub entrance_hosts: BTreeMap<String, String>,
    /// The bootstrap addresses.
    pub bootstrap: Vec<Address>,
    /// Its dynamic broker settings, with keys that omit the listener prefix.
    pub settings: BTreeMap<String, String>,
}

/// How clients authenticate.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub enum Authentication {
    /// No authentication.
    #[default]
    None,
    /// By a certificate from the clients CA.
    Tls,
    /// By a password.
    ScramSha512,
    /// By an OAuth access token.
    OAuth {
        /// The settings, with keys that omit the listener prefix.
        settings: BTreeMap<String, String>,
        /// The files that the settings refer to.
        files: Vec<CopiedFile>,
    },
    /// As configured by raw broker settings.
    Custom {
        /// Whether the listener uses SASL.
        is_sasl: bool,
        /// The settings, with keys that omit the listener prefix.
        settings: BTreeMap<String, String>,
        /// The Secrets that brokers mount, each with its keys.
        secrets: BTreeMap<String, BTreeSet<String>>,
    },
}

/// A certificate in a user-provided Secret.
#[derive(Clone, Debug)]
pub struct OwnCertificate {
    /// The Secret, in the namespace of the cluster.
    pub secret: String,
    /// The entry with the certificate and its intermediates.
    pub certificate: String,
    /// The entry with the private key.
    pub key: String,
    /// The certificate and key that were read, or else the last usable copy.
    pub identity: Option<Identity>,
}

/// The user's override of a broker's advertised address.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Advertised {
    /// The host to advertise.
    pub host: Option<String>,
    /// The port to advertise.
    pub port: Option<u16>,
}

impl Authentication {
    /// Returns the name used in the resource.
    pub const fn name(&self) -> &'static str {
        match self {
            Authentication::None => "none",
            Authentication::Tls => "tls",
            Authentication::ScramSha512 => "scram-sha-512",
            Authentication::OAuth { .. } => "oauth",
            Authentication::Custom { .. } => "custom",
        }
    }
}

impl Listener {
    /// Returns its name in the broker configuration.
    pub fn identifier(&self) -> String {
        names::listener(&self.name, self.port)
    }

    /// Returns the prefix of its keys in the broker configuration.
    pub fn prefix(&self) -> String {
        names::listener_prefix(&self.identifier())
    }

    /// Returns its Kafka security protocol.
    pub fn protocol(&self) -> &'static str {
        let is_sasl = matches!(
            self.authentication,
            Authentication::ScramSha512 | Authentication::OAuth { .. } | Authentication::Custom { is_sasl: true, .. }
        );
        Listener::protocol_with(self.has_tls, is_sasl)
    }

    /// Returns the Kafka security protocol for a combination of TLS and SASL.
    pub(crate) const fn protocol_with(has_tls: bool, is_sasl: bool) -> &'static str {
        match (has_tls, is_sasl) {
            (false, false) => "PLAINTEXT",
            (true, false) => "SSL",
            (false, true) => "SASL_PLAINTEXT",
            (true, true) => "SASL_SSL",
        }
    }
}
