//! Decides who may call an API that has no login. Whoever calls a worker or a bridge acts with its Kafka login, so a
//! NetworkPolicy admits only its own namespace, and those of the annotation [`CALLER_NAMESPACES`].

use std::collections::BTreeSet;

use k8s_openapi::api::networking::v1::NetworkPolicyPeer;
use ottla_crds::Kind;
use ottla_crds::raw::WorkerResource;
use ottla_model::finding::{Findings, Reason};
use ottla_model::names::{is_namespace, is_true};
use ottla_plan::{Settings, parts};

use crate::names::CALLER_NAMESPACES;
use crate::validate::{USE_CONNECTOR_RESOURCES, WORKERS};

/// The callers of an API, besides its own pods, the operator and the console.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Callers {
    /// All pods, and clients outside Kubernetes.
    Everyone,
    /// The pods of these namespaces.
    Namespaces(BTreeSet<String>),
}

impl Callers {
    /// Reads the callers of a resource. An invalid entry gets a warning, because a refusal would leave the API as it is.
    pub fn read(resource: &WorkerResource, has_pods: bool, settings: &Settings, findings: &mut Findings) -> Callers {
        let mut namespaces = BTreeSet::from_iter(has_own_callers(resource).then(|| resource.namespace().to_owned()));
        let Some(text) = resource.annotation(CALLER_NAMESPACES).map(str::trim) else {
            return if is_closed(resource) { Callers::Namespaces(namespaces) } else { Callers::Everyone };
        };
        let mut warn = |why: &str| {
            findings.warn(WORKERS, Reason::InvalidAnnotation, format!("the annotation {CALLER_NAMESPACES} {why}"));
        };
        if resource.kind == Kind::SchemaRegistry {
            warn("has no effect on a registry; set spec.http.networkPolicyPeers");
        } else if has_pods && !settings.network_policies {
            warn("has no effect, because the operator's STRIMZI_NETWORK_POLICY_GENERATION is false");
        } else if !has_pods && resource.kind != Kind::KafkaBridge {
            warn("has no effect: the workers are processes of this machine, and listen only on loopback");
        }
        match text {
            "*" => return Callers::Everyone,
            "" => return Callers::Namespaces(BTreeSet::new()),
            _ => {}
        }
        for entry in text.split(',').map(str::trim) {
            if is_namespace(entry) {
                namespaces.insert(entry.to_owned());
            } else {
                warn(&format!("must list namespaces, separated by commas, or be * alone (got {entry:?}); correct it"));
            }
        }
        Callers::Namespaces(namespaces)
    }

    /// Returns the callers as peers of a NetworkPolicy, or `None` for everyone. The list may be empty.
    pub fn peers(&self) -> Option<Vec<NetworkPolicyPeer>> {
        match self {
            Callers::Everyone => None,
            Callers::Namespaces(all) if all.is_empty() => Some(Vec::new()),
            Callers::Namespaces(all) => Some(vec![parts::namespaces_peer("In", all.iter().map(String::as_str))]),
        }
    }
}

/// Returns a warning if an adoption would keep out callers that Strimzi admits, and the resource names none.
pub fn describe_loss(resource: &WorkerResource) -> Option<String> {
    let is_lost = has_own_callers(resource) && is_closed(resource) && resource.annotation(CALLER_NAMESPACES).is_none();
    is_lost.then(|| {
        format!(
            "its API lends its Kafka login, so it would admit only the namespace {}; list other callers, such as an \
             ingress controller's namespace, in the annotation {CALLER_NAMESPACES}, or set that to *",
            resource.namespace()
        )
    })
}

/// Returns whether users' own programs call the API. As in Strimzi, they are kept out if the operator manages the connectors.
fn has_own_callers(resource: &WorkerResource) -> bool {
    resource.kind == Kind::KafkaBridge
        || !(resource.kind.is_mirror() || is_true(resource.annotation(USE_CONNECTOR_RESOURCES)))
}

/// Returns whether the API is closed by default. Workers always are, because their callers can also run code and read Secrets.
fn is_closed(resource: &WorkerResource) -> bool {
    match resource.kind {
        Kind::KafkaBridge => {
            let login = resource.spec["config"]["bridge.http.authentication"].as_str().unwrap_or("none");
            !resource.spec["authentication"].is_null() && login.trim().eq_ignore_ascii_case("none")
        }
        kind => kind != Kind::SchemaRegistry,
    }
}
