//! Validates listeners in both forms: the list, and the legacy object with the fields `plain`, `tls` and `external`.
//!
//! Security fails closed: a listener that asks for an unsupported feature stays closed rather than opening without it.
//! `authentication` reads how clients authenticate, and `exposure` reads the settings for Services and routes.

mod authentication;
mod exposure;
mod oauth;
pub mod port_template;
mod secrets;
mod shared_address;

use std::collections::{BTreeMap, BTreeSet};

use k8s_openapi::api::networking::v1::NetworkPolicyPeer;
use ottla_config::catalogue;
use ottla_model::document::Place;
use ottla_model::finding::{Findings, Reason, Subject};
use ottla_model::names::RESERVED_PORTS;
use ottla_pki::Name;
use ottla_vocabulary::NodeId;

use crate::effect;
use crate::model::{Advertised, Listener, ListenerType, Node, OwnCertificate, Pool};
use crate::platform::Machine;
use crate::world::World;

/// The listener fields that map to broker settings, with their keys.
const LIMITS: [(&str, &str); 2] =
    [("maxConnections", "max.connections"), ("maxConnectionCreationRate", "max.connection.creation.rate")];

/// The fields of a listener's `configuration` that also apply on one machine.
pub(super) const OF_BROKER: [&str; 3] = ["brokerCertChainAndKey", LIMITS[0].0, LIMITS[1].0];

/// A declared listener, in either form.
pub(crate) struct Asked<'a> {
    pub(crate) name: String,
    port: u16,
    pub(crate) kind: ListenerType,
    pub(crate) has_tls: bool,
    /// The listener's place in the resource.
    pub(crate) place: Place<'a>,
}

/// Reads the listeners, and returns those that can be opened. The pools get the volumes that these need.
pub(super) fn read(part: &Place<'_>, pools: &mut [Pool], world: &World, findings: &mut Findings) -> Vec<Listener> {
    let place = part.field("listeners");
    let asked = declared(&place, findings);
    if asked.is_empty() && place.elements().is_empty() {
        findings.refuse(&Subject::Kafka, place.path(), "names no listener");
    }
    check_unique(&asked, findings);
    let template = part.field("template");
    let listeners: Vec<Listener> =
        asked.iter().filter_map(|asked| read_one(asked, &template, pools, world, findings)).collect();
    listeners.iter().for_each(|listener| secrets::mount(listener, pools));
    listeners
}

/// Returns the listeners that `spec.kafka.listeners` declares in either form, whether or not they can be opened.
pub(crate) fn declared<'a>(place: &Place<'a>, findings: &mut Findings) -> Vec<Asked<'a>> {
    match place.peek().is_some_and(serde_json::Value::is_array) {
        true => of_list(place, findings),
        false => of_object(place),
    }
}

/// Returns the declared listener types, which determine the templates that apply.
pub(super) fn types(part: &Place<'_>) -> BTreeSet<ListenerType> {
    let place = part.field("listeners");
    let listeners = place.elements().into_iter().chain([place.field("external")]);
    let types = listeners.filter_map(|listener| ListenerType::from_name(listener.field("type").peek()?.as_str()?));
    types.collect()
}

/// Warns about each listener that names its peers. It is for an operator that creates no NetworkPolicies.
pub(super) fn warn_of_ignored_peers(listeners: &[Listener], findings: &mut Findings) {
    for listener in listeners.iter().filter(|listener| listener.peers.is_some()) {
        let message = format!(
            "{} has no effect, because the operator's STRIMZI_NETWORK_POLICY_GENERATION is false: restrict access to listener {} \
             with your own NetworkPolicy",
            listener.path.field("networkPolicyPeers"),
            listener.name
        );
        findings.warn(&Subject::Kafka, Reason::UnsupportedFields, message);
    }
}

fn of_list<'a>(place: &Place<'a>, findings: &mut Findings) -> Vec<Asked<'a>> {
    let read = |element: Place<'a>| {
        Some(Asked {
            name: element.field("name").text()?.to_owned(),
            port: read_port(&element, findings)?,
            kind: ListenerType::from_name(element.field("type").text()?)?,
            has_tls: element.field("tls").flag()?,
            place: element,
        })
    };
    place.elements().into_iter().filter_map(read).collect()
}

/// Reads a listener's port and refuses reserved ones. The schema has already checked the range.
fn read_port(listener: &Place<'_>, findings: &mut Findings) -> Option<u16> {
    let place = listener.field("port");
    let number = place.whole()?;
    let port = u16::try_from(number).ok().filter(|port| !RESERVED_PORTS.contains(port));
    if port.is_none() {
        // Suppress further warnings about a refused listener.
        listener.take();
        let why = format!("must be from 9092 to 65535, and neither 9404 nor 9999, and is {number}");
        findings.refuse(&Subject::Kafka, place.path(), why);
    }
    port
}

fn of_object<'a>(place: &Place<'a>) -> Vec<Asked<'a>> {
    let forms = [("plain", 9092, false), ("tls", 9093, true), ("external", 9094, true)];
    let read = |(name, port, has_tls): (&str, u16, bool)| {
        let place = place.field(name);
        // `plain: {}` is a complete declaration.
        if place.peek()?.as_object().is_some_and(serde_json::Map::is_empty) {
            place.take();
        }
        let kind = place.field("type").text().and_then(ListenerType::from_name).unwrap_or_default();
        let has_tls = place.field("tls").flag().unwrap_or(has_tls);
        Some(Asked { name: name.to_owned(), port, kind, has_tls, place })
    };
    forms.into_iter().filter_map(read).collect()
}

fn check_unique(asked: &[Asked<'_>], findings: &mut Findings) {
    for (index, listener) in asked.iter().enumerate() {
        let mut refuse = |field: &str, value: String, other: &Asked<'_>, remedy: &str| {
            let (place, other) = (listener.place.field(field), other.place.field(field));
            let why = format!("is {value}, and so is {}: each listener needs {remedy}", other.path());
            findings.refuse(&Subject::Kafka, place.path(), why);
        };
        if let Some(other) = asked[..index].iter().find(|other| other.name == listener.name) {
            refuse("name", listener.name.clone(), other, "a name of its own");
        }
        if let Some(other) = asked[..index].iter().find(|other| other.port == listener.port) {
            refuse("port", listener.port.to_string(), other, "a port of its own");
        }
    }
}

fn read_one(
    asked: &Asked<'_>,
    template: &Place<'_>,
    pools: &[Pool],
    world: &World,
    findings: &mut Findings,
) -> Option<Listener> {
    let peers = asked.place.field("networkPolicyPeers");
    // A machine has no internal and external networks, only an address that others can or cannot reach.
    let (is_machine, is_exposed) =
        (world.platform.machine().is_some(), world.platform.machine().is_some_and(Machine::is_exposed));
    if is_exposed && peers.is_present() {
        let why = format!(
            "{} asks for a network that keeps others out, which one machine does not have; remove it, or give clients \
             authentication in its place",
            peers.path()
        );
        return asked.close(&why, findings);
    }
    let authentication = match authentication::read(asked, world, findings) {
        Ok(authentication) => authentication,
        Err(why) => return asked.close(&why, findings),
    };
    let configuration = asked.place.field("configuration").enter();
    let mut listener = Listener {
        name: asked.name.clone(),
        port: asked.port,
        path: asked.place.path().clone(),
        has_tls: asked.has_tls,
        has_routes: true,
        authentication,
        own_certificate: read_certificate(asked, &configuration.field("brokerCertChainAndKey"), findings),
        settings: read_limits(&configuration, findings),
        ..Listener::default()
    };
    if is_machine {
        // On one machine a listener is just a port, whatever exposes it on Kubernetes.
        for field in ["configuration", "overrides", "class"] {
            asked.place.field(field).take();
        }
        peers.take();
        return Some(listener);
    }
    listener.peers = read_peers(&peers, findings)?;
    let brokers: Vec<&Node> =
        pools.iter().filter(|pool| pool.may_serve_clients()).flat_map(|pool| &pool.nodes).collect();
    listener.advertised = read_advertised(asked, &brokers, findings);
    if matches!(asked.kind, ListenerType::Internal | ListenerType::ClusterIp) {
        listener.with_service_domain = configuration.field("useServiceDnsDomain").flag().unwrap_or(false);
    }
    if asked.kind != ListenerType::Internal {
        listener.kind = asked.kind;
        listener.exposure = exposure::read(asked, template, &brokers, findings);
        exposure::check_routes(asked, &listener.exposure, pools, findings);
    }
    if asked.has_tls {
        let bootstrap = asked.setting("bootstrap");
        let names = bootstrap.field("alternativeNames").elements().into_iter().chain([bootstrap.field("address")]);
        listener.alternative_names = names.filter_map(|name| check_name(&name, name.text()?, findings)).collect();
    }
    Some(listener)
}

impl<'a> Asked<'a> {
    /// Returns the place of a setting. The legacy form has them in `configuration`, in `overrides`, or directly in the
    /// listener.
    fn setting(&self, name: &str) -> Place<'a> {
        let sections = [self.place.field("configuration"), self.place.field("overrides"), self.place.clone()];
        let found = sections.iter().map(|section| section.field(name)).find(Place::is_present);
        found.unwrap_or_else(|| sections[0].field(name))
    }

    /// Returns the per-broker settings from both sections.
    fn brokers(&self) -> Vec<Place<'a>> {
        let sections = ["configuration", "overrides"].map(|section| self.place.field(section).field("brokers"));
        sections.iter().flat_map(Place::elements).collect()
    }

    /// Leaves the listener closed, with one warning that covers all of its fields.
    fn close(&self, why: &str, findings: &mut Findings) -> Option<Listener> {
        self.place.take();
        let message = format!("listener {} is not opened: {why}", self.name);
        findings.warn(&Subject::Kafka, Reason::ListenerNotOpened, message);
        None
    }
}

/// Reads the listener's user-provided certificate.
fn read_certificate(asked: &Asked<'_>, place: &Place<'_>, findings: &mut Findings) -> Option<OwnCertificate> {
    let text = |name: &str| place.field(name).text().map(str::to_owned);
    let (secret, certificate, key) = (text("secretName")?, text("certificate")?, text("key")?);
    if !asked.has_tls {
        let why = format!(
            "is set, and the listener has no TLS that could use a certificate: set {} to true, or remove it",
            asked.place.field("tls").path()
        );
        findings.refuse(&Subject::Kafka, place.path(), why);
    }
    Some(OwnCertificate { secret, certificate, key, identity: None })
}

/// Reads the peers that may connect; without the field, everyone may. Returns the outer `None` if an entry is refused,
/// because ignoring it could open the listener to everyone.
#[expect(clippy::option_option, reason = "outside: whether there is a listener at all; inside: whether it names peers")]
fn read_peers(place: &Place<'_>, findings: &mut Findings) -> Option<Option<Vec<NetworkPolicyPeer>>> {
    if place.take().is_none() {
        return Some(None);
    }
    let peers: Vec<Option<NetworkPolicyPeer>> =
        place.elements().iter().map(|element| read_peer(element, &Subject::Kafka, findings)).collect();
    peers.into_iter().collect::<Option<Vec<_>>>().map(Some)
}

/// Reads one peer of a NetworkPolicy.
pub fn read_peer(place: &Place<'_>, subject: &Subject, findings: &mut Findings) -> Option<NetworkPolicyPeer> {
    let peer = place.take().map(|value| serde_json::from_value::<NetworkPolicyPeer>(value.clone()))?;
    let why = match peer {
        Err(error) => format!("is not a valid NetworkPolicy peer: {error}"),
        Ok(peer) => match (&peer.ip_block, peer.namespace_selector.is_some() || peer.pod_selector.is_some()) {
            (None, false) => "selects nothing: set a podSelector, a namespaceSelector or an ipBlock".to_owned(),
            (Some(_), true) => "has both an ipBlock and a selector: use only one of them".to_owned(),
            (Some(block), false) if block.cidr.is_empty() => "has an ipBlock without a cidr".to_owned(),
            _ => return Some(peer),
        },
    };
    findings.refuse(subject, place.path(), why);
    None
}

/// Reads the overrides of advertised addresses, from the templates and from per-broker settings.
fn read_advertised(asked: &Asked<'_>, brokers: &[&Node], findings: &mut Findings) -> BTreeMap<NodeId, Advertised> {
    let mut advertised: BTreeMap<NodeId, Advertised> = BTreeMap::new();
    let (hosts, ports) = (asked.setting("advertisedHostTemplate"), asked.setting("advertisedPortTemplate"));
    if let Some(template) = hosts.text() {
        for node in brokers {
            advertised.entry(node.id).or_default().host = check_host(&hosts, &filled(template, node), findings);
        }
    }
    if let Some(template) = ports.text() {
        let of_broker = |node: &&Node| port_template::port(template, node.id).map(|port| (node.id, port));
        let found: Result<Vec<_>, String> = brokers.iter().map(of_broker).collect();
        match found {
            Ok(found) => found.into_iter().for_each(|(id, port)| advertised.entry(id).or_default().port = Some(port)),
            Err(why) => findings.refuse(&Subject::Kafka, ports.path(), why),
        }
    }
    for element in asked.brokers() {
        let Some(id) = known_broker(&element.field("broker"), brokers) else {
            warn_of_unknown(&element, brokers, findings);
            continue;
        };
        let own = advertised.entry(id).or_default();
        let host = element.field("advertisedHost");
        if let Some(text) = host.text() {
            own.host = check_host(&host, text, findings);
        }
        // The schema admits only valid ports.
        own.port = element.field("advertisedPort").whole().and_then(|port| u16::try_from(port).ok()).or(own.port);
    }
    advertised
}

/// Fills in the node's id and pod name in a template.
fn filled(template: &str, node: &Node) -> String {
    template.replace("{nodeId}", &node.id.to_string()).replace("{nodePodName}", &node.pod)
}

/// Reads a broker id. Returns `None` if the cluster has no such broker.
fn known_broker(place: &Place<'_>, brokers: &[&Node]) -> Option<NodeId> {
    let id = place.whole()?;
    brokers.iter().find(|node| i64::from(node.id.0) == id).map(|node| node.id)
}

fn warn_of_unknown(element: &Place<'_>, brokers: &[&Node], findings: &mut Findings) {
    element.take();
    let place = element.field("broker");
    let ids: Vec<String> = brokers.iter().take(10).map(|node| node.id.to_string()).collect();
    let message = format!(
        "{} is {}, and has no effect: the cluster has no such broker; the ids of its brokers begin with {}",
        place.path(),
        place.whole().unwrap_or_default(),
        ids.join(", ")
    );
    findings.warn(&Subject::Kafka, Reason::UnsupportedFields, message);
}

/// Checks that a name or address can appear in a certificate.
fn check_name(place: &Place<'_>, text: &str, findings: &mut Findings) -> Option<String> {
    if let Err(why) = text.parse::<Name>() {
        findings.refuse(&Subject::Kafka, place.path(), why);
        return None;
    }
    Some(text.to_owned())
}

/// Checks a host to advertise. It becomes part of a list in the broker configuration, so it must not be able to inject
/// other entries.
fn check_host(place: &Place<'_>, text: &str, findings: &mut Findings) -> Option<String> {
    if text.starts_with('*') {
        findings.refuse(&Subject::Kafka, place.path(), format!("must be one host, and is {text}"));
        return None;
    }
    check_name(place, text, findings)
}

fn read_limits(configuration: &Place<'_>, findings: &mut Findings) -> BTreeMap<String, String> {
    let mut limits = BTreeMap::new();
    for (field, key) in LIMITS {
        let place = configuration.field(field);
        let (Some(number), Some(row)) = (place.whole(), catalogue::broker_key(key)) else { continue };
        match row.parse(&number.to_string()) {
            Ok(value) => {
                if let Some(why) = effect::why_no_effect(row, &value) {
                    findings.warn(&Subject::Kafka, Reason::Configuration, format!("{} {why}", place.path()));
                }
                limits.insert(key.to_owned(), number.to_string());
            }
            Err(problem) => {
                findings.refuse(&Subject::Kafka, place.path(), format!("is refused by brokers: {problem}"));
            }
        }
    }
    limits
}
