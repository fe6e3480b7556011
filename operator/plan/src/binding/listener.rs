//! The listeners of a Kafka resource as clients see them: security settings from the spec, addresses from the status.

use ottla_crds::raw::Kafka;
use ottla_model::document::Document;
use ottla_model::finding::Findings;
use serde_json::Value;

use crate::model::{Listener, ListenerType};
use crate::validate;

/// The facts about a listener that a client needs.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ClientListener {
    /// The name in the resource.
    pub name: String,
    /// Whether connections are encrypted.
    pub has_tls: bool,
    /// The value of `security.protocol`.
    pub protocol: &'static str,
    /// The value of `bootstrap.servers`; `None` while the listener is not open.
    pub bootstrap: Option<String>,
    /// The certificates to trust, in PEM.
    pub certificates: String,
    /// The type of its authentication.
    pub authentication: Option<String>,
    /// Whether a listener of type `custom` enables SCRAM-SHA-512.
    has_scram: bool,
    /// Whether it is of type `internal`.
    pub is_internal: bool,
    /// Its `networkPolicyPeers`. An empty list admits everybody.
    pub peers: Vec<Value>,
    /// True if the listener presents a certificate that the user provides.
    pub has_own_certificate: bool,
}

impl ClientListener {
    /// Returns the listeners of a cluster in the order of its spec.
    pub fn all(kafka: &Kafka) -> Vec<ClientListener> {
        let place = Document::new("spec", kafka.spec.json()).place().field("kafka").field("listeners");
        // Mistakes are reported on the Kafka resource.
        let declared = validate::declared_listeners(&place, &mut Findings::default());
        let listeners = declared.into_iter().map(|asked| {
            let status = kafka.status.listeners.iter().flatten().find(|open| open.name.as_ref() == Some(&asked.name));
            let certificates = status.and_then(|open| open.certificates.as_ref()).into_iter().flatten();
            let section = asked.place.field("authentication");
            let authentication = section.field("type").text();
            let is_sasl = match authentication {
                None | Some("tls") => false,
                Some("custom") => section.field("sasl").flag().unwrap_or(false),
                Some(_) => true,
            };
            let mechanisms = section.field("listenerConfig").field("sasl.enabled.mechanisms");
            let lists = mechanisms.elements().into_iter().chain([mechanisms]).filter_map(|place| place.text());
            let has_scram =
                is_sasl && lists.flat_map(|list| list.split(',')).any(|name| name.trim() == "SCRAM-SHA-512");
            let peers = asked.place.field("networkPolicyPeers").peek().and_then(Value::as_array);
            ClientListener {
                has_scram,
                peers: peers.cloned().unwrap_or_default(),
                has_own_certificate: asked.place.field("configuration").field("brokerCertChainAndKey").is_present(),
                name: asked.name,
                has_tls: asked.has_tls,
                protocol: Listener::protocol_with(asked.has_tls, is_sasl),
                bootstrap: status.and_then(|open| open.bootstrap_servers.clone()).filter(|text| !text.is_empty()),
                certificates: certificates.flat_map(|pem| [pem.trim_end(), "\n"]).collect(),
                authentication: authentication.map(str::to_owned),
                is_internal: asked.kind == ListenerType::Internal,
            }
        });
        listeners.collect()
    }

    /// Returns whether a KafkaUser with this type of authentication can log in. A user without a type gets its credentials elsewhere, so
    /// it fits every listener that authenticates.
    pub fn accepts(&self, user: Option<&str>) -> bool {
        match (self.authentication.as_deref(), user) {
            (None, _) => false,
            (Some(_), None) | (Some("tls"), Some("tls-external")) => true,
            (Some("custom"), Some("scram-sha-512")) => self.has_scram,
            (Some(listener), Some(user)) => listener == user,
        }
    }

    /// Returns whether the authentication is of type `custom`. Such a listener is a user's last choice, since Strimzi never chooses it.
    pub fn is_custom(&self) -> bool {
        self.authentication.as_deref() == Some("custom")
    }

    /// Returns the sort key among matching listeners. It is Strimzi's, so that an application keeps its listener after
    /// a migration.
    pub(super) fn preference(&self) -> (bool, &str) {
        (!self.is_internal, &self.name)
    }
}
