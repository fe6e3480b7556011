//! The validated description of the servers of a bridge or a registry, whatever the API version.

use std::ops::Deref;

use k8s_openapi::api::networking::v1::NetworkPolicyPeer;
use ottla_connect_plan::model::{Connection, Logging, Metrics, Properties, SecretEntry, TrustedCertificate};
use ottla_connect_plan::references::Entries;
use ottla_connect_plan::workload::Workload;
use ottla_crds::Kind;

/// The name of the management port.
pub(crate) const MANAGEMENT_PORT_NAME: &str = "rest-api-mgmt";

/// The servers of one resource.
#[derive(Clone, Debug)]
pub(crate) struct Servers {
    /// The parts that workers have too. Its kind is one of [`Kind::SERVERS`], and only a bridge has a rack.
    pub(crate) workload: Workload,
    /// The user's own image.
    pub(crate) image: Option<String>,
    pub(crate) role: Role,
    pub(crate) logging: Logging,
}

impl Deref for Servers {
    type Target = Workload;

    fn deref(&self) -> &Workload {
        &self.workload
    }
}

/// The parts that a bridge and a registry read from different fields.
#[derive(Clone, Debug, Default)]
pub(crate) struct Role {
    pub(crate) connection: Connection,
    /// The cluster from which `connection` has yet to be completed.
    pub(crate) attachment: Option<Attachment>,
    /// The topic and the group of a registry.
    pub(crate) storage: Option<(String, String)>,
    /// The port of the API.
    pub(crate) port: u16,
    /// The user's certificate.
    pub(crate) https: Option<Https>,
    /// The credentials with a certificate from the cluster's CA, for a registry without the user's.
    pub(crate) issued: Option<Entries>,
    /// Whether callers must log in.
    pub(crate) has_login: bool,
    /// The peers that may connect to the API; `None` admits everybody.
    pub(crate) peers: Option<Vec<NetworkPolicyPeer>>,
    /// Whether the resource asks for metrics, with a field by which Strimzi opens their port.
    pub(crate) publishes_metrics: bool,
    /// The program's settings, except for addresses, files and the connection to the brokers.
    pub(crate) properties: Properties,
    /// How metrics are named, unless they have their default names.
    pub(crate) metrics: Option<Metrics>,
}

/// The certificates of an API that is served over TLS.
#[derive(Clone, Debug)]
pub(crate) struct Https {
    pub(crate) certificate: SecretEntry,
    pub(crate) key: SecretEntry,
    /// The CAs of callers' certificates.
    pub(crate) trusted: Vec<TrustedCertificate>,
}

/// What a registry needs from the Kafka that its label names.
#[derive(Clone, Debug)]
pub(crate) struct Attachment {
    /// The name of the Kafka resource.
    pub(crate) kafka: String,
    /// The listener that the user has chosen.
    pub(crate) listener: Option<String>,
    /// The type of `spec.authentication`. Without it, the operator creates a user.
    pub(crate) authentication: Option<String>,
    /// The method with which callers log in.
    pub(crate) login: Option<String>,
    /// True if the spec leaves that method to the Kafka.
    pub(crate) follows_kafka: bool,
    pub(crate) topic: String,
    pub(crate) group: String,
}

/// Returns the port for health and metrics in a pod of this kind. The bridge's is Strimzi's, unless its API has that port,
/// which older releases of Strimzi allowed.
pub fn management_port(kind: Kind, api_port: Option<u64>) -> u16 {
    if kind == Kind::KafkaBridge && api_port != Some(8081) { 8081 } else { 8082 }
}

impl Role {
    pub(crate) fn has_tls(&self) -> bool {
        self.https.is_some() || self.issued.is_some()
    }
}

impl Servers {
    pub(crate) fn management_port(&self) -> u16 {
        management_port(self.kind, Some(self.role.port.into()))
    }

    pub(crate) fn is_bridge(&self) -> bool {
        self.kind == Kind::KafkaBridge
    }

    /// Returns the name of the Service of the API.
    pub(crate) fn service(&self) -> String {
        let component = self.names().component();
        if self.is_bridge() { format!("{component}-service") } else { component }
    }

    /// Returns the name of the headless Service through which the servers of a bridge find each other.
    pub(crate) fn peers_service(&self) -> String {
        format!("{}-peers", self.names().component())
    }

    pub(crate) fn scheme(&self) -> &'static str {
        if self.role.has_tls() { "https" } else { "http" }
    }
}
