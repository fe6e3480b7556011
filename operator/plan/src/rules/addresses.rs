//! Determines where clients reach the brokers. Pod and Service names are known in advance. Load balancer addresses,
//! node ports and route hosts are assigned after the Services exist, so a listener that needs them opens once every
//! broker has its address.
//!
//! An open listener stays open with the last configured addresses, because the object that provides an address may be
//! recreated. New brokers wait a while for their addresses, because adding an address later costs a restart.

mod admission;

use std::collections::{BTreeMap, BTreeSet};

use ottla_config::{Endpoint, Properties};
use ottla_model::finding::{Findings, Reason, Subject};
use ottla_model::view::Meta;
use ottla_model::{ObjectKey, ObjectKind, names};
use ottla_vocabulary::Timestamp;
use serde_json::Value;

use self::admission::admitted_host;
use crate::model::{Address, Listener, ListenerType, Listeners, Node, Nodes, Pool, Spec};
use crate::plan::Wait;
use crate::platform;
use crate::question::Inquiry;
use crate::rules::{Pass, Steps, founding, hosts};
use crate::world::World;

/// The time that a new broker waits for its address, from the creation of the Service or route.
const GRACE_MS: i64 = 60_000;
/// The same for a load balancer, which some clouds take minutes to create.
const BALANCER_GRACE_MS: i64 = 300_000;
/// The polling interval for routes without a host. Routes are not watched.
const ROUTE_MS: i64 = 10_000;
/// The port at which routers accept TLS.
const ROUTER_PORT: u16 = 443;

/// A broker without an address, and the object that will provide it.
#[derive(Clone, Debug, PartialEq)]
struct Missing {
    pod: String,
    source: ObjectKey,
    /// The end of the wait for `source`, or `None` if that does not exist yet.
    deadline: Option<Timestamp>,
}

/// Finds the addresses of all listeners. A listener with missing addresses stays closed, but its Services and routes
/// are created. The Services and routes of a deleted pool are held until its nodes have left.
pub(crate) fn decide(pass: &Pass<'_>, spec: &Spec, nodes: &Nodes, findings: &mut Findings) -> (Listeners, Steps) {
    let Pass { inquiry, world, now, .. } = *pass;
    let mut listeners = Listeners { authorization: spec.draft.authorization.clone(), ..Listeners::default() };
    let mut steps = Steps { held: held(nodes, world), ..Steps::default() };
    let mut missing = Vec::new();
    for mut listener in spec.draft.listeners.iter().cloned() {
        if listener.kind != ListenerType::Internal {
            if let Err(why) = find_routes(spec, nodes, &mut listener, inquiry) {
                findings.warn(&Subject::Kafka, Reason::ListenerNotOpened, why);
                continue;
            }
            keep_hosts(spec, nodes, &mut listener, world);
            admission::check(spec, nodes, &listener, world, findings);
            let (is_open, lacking) = find_brokers(spec, nodes, &mut listener, world);
            let is_in_grace = |missing: &Missing| missing.deadline.is_none_or(|deadline| now < deadline);
            if let Some(first) = lacking.iter().find(|missing| !is_in_grace(missing)) {
                let reason = if is_open { Reason::ListenerIncomplete } else { Reason::ListenerNotOpened };
                findings.warn(&Subject::Kafka, reason, complaint(&listener, first, is_open));
            }
            let awaits_router =
                lacking.iter().any(|missing| missing.source.kind.is_route() && missing.deadline.is_some());
            steps.look_at(awaits_router.then_some(Timestamp(now.0 + ROUTE_MS)));
            missing.extend(lacking.into_iter().filter(is_in_grace));
            if !is_open {
                listeners.awaited.push(listener);
                continue;
            }
        }
        listener.bootstrap = find_bootstrap(spec, nodes, &listener, world);
        check_shared(spec, nodes, &listener, world, findings);
        listeners.open.push(listener);
    }
    await_addresses(spec, nodes, &missing, world, &mut steps);
    listeners.routes = remember_routes(spec, nodes, &listeners, inquiry);
    (listeners, steps)
}

/// Returns the warning about a broker without an address.
fn complaint(listener: &Listener, missing: &Missing, is_open: bool) -> String {
    let what = match is_open {
        true => format!("leads to all brokers but {}", missing.pod),
        false => "is not opened yet".to_owned(),
    };
    let remedy = match listener.kind {
        ListenerType::LoadBalancer => {
            "see its events if its load balancer is late, install a controller for them if there is none"
        }
        ListenerType::Route => "no router has admitted it: see its status, set configuration.hostTemplate",
        _ => "see its events",
    };
    format!(
        "listener {} {what}: {}.type is {}, and {} has no address; {remedy}, or choose another type",
        listener.name,
        listener.path,
        listener.kind.name(),
        missing.source
    )
}

/// Warns if services that should share an address got different ones. The listener works, but each address may cost money.
fn check_shared(spec: &Spec, nodes: &Nodes, listener: &Listener, world: &World, findings: &mut Findings) {
    if !listener.exposure.is_shared() {
        return;
    }
    let services = brokers(nodes)
        .map(|(pool, node)| names::broker_service(&spec.name, &pool.name, &listener.name, listener.port, node.id));
    let services = services.chain([names::listener_bootstrap(&spec.name, &listener.name)]);
    let found: BTreeSet<String> =
        services.filter_map(|name| balancer(world.named(ObjectKind::Service, &name)?)).collect();
    if 1 < found.len() {
        let message = format!(
            "{}.configuration.sharedAddressPortTemplate asks for one address, but the load balancer assigned {}; set \
             configuration.bootstrap.loadBalancerIP, or use type tlsroute if it cannot share addresses",
            listener.path,
            found.len()
        );
        findings.warn(&Subject::Kafka, Reason::ListenerIncomplete, message);
    }
}

/// Looks up the routes of a listener, which are neither listed nor watched. Fails if they cannot be read.
fn find_routes(spec: &Spec, nodes: &Nodes, listener: &mut Listener, inquiry: &Inquiry<'_>) -> Result<(), String> {
    let fault = routes(spec, nodes, listener).into_iter().find_map(|key| {
        inquiry.object(&key);
        inquiry.world.why_unreadable(&key).map(str::to_owned)
    });
    let Some(why) = fault else { return Ok(()) };
    // An open listener stays open, and its routes are left untouched.
    listener.has_routes = false;
    match is_configured(spec, nodes, listener, inquiry.world) {
        true => Ok(()),
        false => Err(format!(
            "listener {} is not opened: {}.type is {}, and {why}; choose another type",
            listener.name,
            listener.path,
            listener.kind.name()
        )),
    }
}

/// Takes a broker's missing host from its existing route. Only a leaving broker can lack a host that the listener needs.
fn keep_hosts(spec: &Spec, nodes: &Nodes, listener: &mut Listener, world: &World) {
    let Some(kind) = listener.kind.route().filter(|kind| *kind != ObjectKind::Route) else { return };
    for (pool, node) in brokers(nodes) {
        let name = names::broker_service(&spec.name, &pool.name, &listener.name, listener.port, node.id);
        let Some(route) = world.named(kind, &name).map(|route| &route["spec"]) else { continue };
        let present = route["rules"][0]["host"].as_str().or(route["hostnames"][0].as_str());
        let entrance = listener.exposure.brokers.entry(node.id).or_default();
        entrance.host = entrance.host.take().or(present.map(str::to_owned));
    }
}

/// Finds where each broker is reached. Returns whether the listener can be open, and which brokers lack an address.
fn find_brokers(spec: &Spec, nodes: &Nodes, listener: &mut Listener, world: &World) -> (bool, Vec<Missing>) {
    let (mut addresses, mut missing, mut is_open) = (BTreeMap::new(), Vec::new(), false);
    for (pool, node) in brokers(nodes) {
        let before = last(spec, pool, node, listener, world);
        is_open |= before.is_some();
        let (entrance, found) = of_broker(spec, pool, node, listener, world);
        listener.entrance_hosts.extend(entrance.map(|host| (node.pod.clone(), host)));
        if let Err(source) = &found
            && before.is_none()
        {
            // A route that Kubernetes refuses never exists, so the wait for it counts from the creation of its Service.
            let since = world.get(source).or(world.named(ObjectKind::Service, &source.name));
            let since = since.map(|body| Meta::of(body).created().unwrap_or_default());
            let grace_ms = if listener.kind == ListenerType::LoadBalancer { BALANCER_GRACE_MS } else { GRACE_MS };
            let deadline = since.map(|since| Timestamp(since.0 + grace_ms));
            missing.push(Missing { pod: node.pod.clone(), source: source.clone(), deadline });
        }
        addresses.extend(found.ok().or(before).map(|address| (node.pod.clone(), address)));
    }
    listener.addresses = addresses;
    (is_open || missing.is_empty(), missing)
}

fn brokers(nodes: &Nodes) -> impl Iterator<Item = (&Pool, &Node)> {
    nodes.with_pools().filter(|(pool, _)| pool.may_serve_clients())
}

/// Returns the host of a broker's Service or route, and the address that it advertises or the key of the object that has
/// yet to provide that.
fn of_broker(
    spec: &Spec,
    pool: &Pool,
    node: &Node,
    listener: &Listener,
    world: &World,
) -> (Option<String>, Result<Address, ObjectKey>) {
    let name = names::broker_service(&spec.name, &pool.name, &listener.name, listener.port, node.id);
    let source = listener.kind.route().unwrap_or(ObjectKind::Service).named(name);
    let present = world.get(&source);
    let announced = listener.advertised.get(&node.id).cloned().unwrap_or_default();
    let entrance = listener.exposure.brokers.get(&node.id);
    let host_of_user = || entrance.and_then(|entrance| entrance.host.clone());
    let (host, port) = match listener.kind {
        ListenerType::Internal | ListenerType::ClusterIp => {
            (Some(service_host(spec, listener, &source.name)), Some(listener.port))
        }
        ListenerType::NodePort => (Some(String::new()), present.and_then(node_port)),
        ListenerType::LoadBalancer => {
            (present.and_then(balancer), entrance.and_then(|entrance| entrance.shared_port).or(Some(listener.port)))
        }
        ListenerType::Ingress | ListenerType::Route | ListenerType::TlsRoute => {
            (host_of_user().or_else(|| present.and_then(admitted_host)), Some(ROUTER_PORT))
        }
    };
    let address = announced.host.or(host.clone()).zip(announced.port.or(port));
    (host, address.map(|(host, port)| Address { host, port }).ok_or(source))
}

/// Returns whether the stored configuration of any broker has this listener.
pub(crate) fn is_configured(spec: &Spec, nodes: &Nodes, listener: &Listener, world: &World) -> bool {
    brokers(nodes).any(|(pool, node)| last(spec, pool, node, listener, world).is_some())
}

/// Returns the address that a broker was last configured with.
fn last(spec: &Spec, pool: &Pool, node: &Node, listener: &Listener, world: &World) -> Option<Address> {
    let config = world.pool_config(&spec.name, &pool.name)?;
    let mut texts = config.entries().filter(|(file, _)| file.starts_with(&format!("{}.", node.pod)));
    texts.find_map(|(_, text)| {
        let properties = Properties::parse(text).ok()?;
        let mut advertised =
            properties.get("advertised.listeners")?.split(',').filter_map(|one| Endpoint::parse(one).ok());
        let endpoint = advertised.find(|endpoint| endpoint.name == listener.identifier())?;
        Some(Address { host: endpoint.host, port: endpoint.port })
    })
}

/// Returns the bootstrap addresses of a listener.
fn find_bootstrap(spec: &Spec, nodes: &Nodes, listener: &Listener, world: &World) -> Vec<Address> {
    if let Some(machine) = spec.platform.machine() {
        let of_node = |(_, node): (&Pool, &Node)| Address {
            host: machine.host.to_string(),
            port: spec.platform.port(&node.pod, listener.port),
        };
        return brokers(nodes).map(of_node).collect();
    }
    let name = match listener.kind {
        ListenerType::Internal => names::bootstrap_service(&spec.name),
        _ => names::listener_bootstrap(&spec.name, &listener.name),
    };
    let service = world.named(ObjectKind::Service, &name);
    let one = |host: Option<String>, port: u16| host.map(|host| Address { host, port }).into_iter().collect();
    match listener.kind {
        ListenerType::Internal | ListenerType::ClusterIp => {
            one(Some(service_host(spec, listener, &name)), listener.port)
        }
        ListenerType::LoadBalancer if !listener.exposure.has_bootstrap => {
            listener.addresses.values().cloned().collect::<BTreeSet<_>>().into_iter().collect()
        }
        ListenerType::LoadBalancer => one(service.and_then(balancer), listener.port),
        ListenerType::NodePort => {
            let Some(port) = service.and_then(node_port) else { return Vec::new() };
            let advertised = listener.addresses.values().map(|address| address.host.clone());
            let hosts = advertised.chain(hosts::known(&spec.name, listener, world)).filter(|host| !host.is_empty());
            hosts.collect::<BTreeSet<_>>().into_iter().map(|host| Address { host, port }).collect()
        }
        ListenerType::Ingress | ListenerType::Route | ListenerType::TlsRoute => {
            let route = names::bootstrap_route(&spec.name, &listener.name, listener.port);
            let route = listener.kind.route().and_then(|kind| world.named(kind, &route));
            let host = listener.exposure.bootstrap.host.clone();
            one(host.or_else(|| route.and_then(admitted_host)), ROUTER_PORT)
        }
    }
}

/// Returns the in-cluster DNS name of a Service.
fn service_host(spec: &Spec, listener: &Listener, service: &str) -> String {
    qualified(spec, listener, format!("{service}.{}.svc", spec.namespace))
}

/// Returns the name by which clients of an internal listener reach a pod.
pub(crate) fn pod_host(spec: &Spec, listener: &Listener, pod: &str) -> String {
    qualified(spec, listener, spec.platform.host(&spec.name, &spec.namespace, pod))
}

/// Appends the service domain if the listener asks for it.
fn qualified(spec: &Spec, listener: &Listener, host: String) -> String {
    if listener.with_service_domain { format!("{host}.{}", spec.service_domain) } else { host }
}

/// Returns the node port of a Service.
fn node_port(service: &Value) -> Option<u16> {
    service["spec"]["ports"][0]["nodePort"].as_u64().and_then(|port| u16::try_from(port).ok()).filter(|port| 0 < *port)
}

/// Returns the load balancer address of a Service.
fn balancer(service: &Value) -> Option<String> {
    let ingress = &service["status"]["loadBalancer"]["ingress"][0];
    let text = |name: &str| ingress[name].as_str().filter(|text| !text.is_empty()).map(str::to_owned);
    text("hostname").or_else(|| text("ip"))
}

/// Waits for the first new broker of each pool whose address is likely to be assigned soon.
fn await_addresses(spec: &Spec, nodes: &Nodes, missing: &[Missing], world: &World, steps: &mut Steps) {
    for pool in &nodes.pools {
        let mut new = pool.nodes.iter().take(pool.started).skip(founding::running(&spec.name, pool, world));
        let Some(missing) = new.find_map(|node| missing.iter().find(|missing| missing.pod == node.pod)) else {
            continue;
        };
        steps.waits.push(Wait::Address(missing.pod.clone(), missing.source.clone()));
        steps.look_at(missing.deadline);
    }
}

/// Returns the routes that a listener needs: one for bootstrapping and one per broker.
pub(crate) fn routes(spec: &Spec, nodes: &Nodes, listener: &Listener) -> Vec<ObjectKey> {
    let Some(kind) = listener.kind.route() else { return Vec::new() };
    let bootstrap = names::bootstrap_route(&spec.name, &listener.name, listener.port);
    let of_broker = |(pool, node): (&Pool, &Node)| {
        names::broker_service(&spec.name, &pool.name, &listener.name, listener.port, node.id)
    };
    std::iter::once(bootstrap).chain(brokers(nodes).map(of_broker)).map(|name| kind.named(name)).collect()
}

/// Returns the routes to record: the wanted ones, and earlier ones that still exist.
fn remember_routes(spec: &Spec, nodes: &Nodes, listeners: &Listeners, inquiry: &Inquiry<'_>) -> BTreeSet<ObjectKey> {
    let wanted = listeners.open.iter().chain(&listeners.awaited);
    let mut all: BTreeSet<ObjectKey> = wanted.flat_map(|listener| routes(spec, nodes, listener)).collect();
    let service = inquiry.world.named(ObjectKind::Service, &names::bootstrap_service(&spec.name));
    let recorded = service.and_then(|service| Meta::of(service).annotation(names::ROUTES));
    let recorded: Vec<String> = recorded.and_then(|text| serde_json::from_str(text).ok()).unwrap_or_default();
    for key in recorded.iter().filter_map(|text| ObjectKey::from_text(text)) {
        let is_gone = inquiry.object(&key).is_none() && inquiry.world.why_unreadable(&key).is_none();
        if !is_gone {
            all.insert(key);
        }
    }
    all
}

/// Returns the Services and routes of nodes that are still draining after their pool was deleted.
fn held(nodes: &Nodes, world: &World) -> BTreeSet<ObjectKey> {
    let is_of_departing = |service: &Value| {
        let pod = service["spec"]["selector"][names::POD_NAME].as_str();
        nodes.departing.iter().any(|node| Some(node.pod.as_str()) == pod)
    };
    let services = world.of_kind(ObjectKind::Service).filter(|(_, service)| is_of_departing(service));
    let kinds = [ObjectKind::Service, ObjectKind::Ingress, ObjectKind::Route, ObjectKind::TlsRoute];
    services.flat_map(|(name, _)| kinds.map(|kind| kind.named(name))).collect()
}

/// Returns the broker's own host and the bootstrap hosts of a listener. Clients verify them against the broker's
/// certificate.
pub(crate) fn hosts(spec: &Spec, listener: &Listener, node: &Node) -> BTreeSet<String> {
    let announced = listener.advertised.get(&node.id).and_then(|announced| announced.host.clone());
    let own = listener.addresses.get(&node.pod).map(|address| address.host.clone());
    let own = announced.or(own).unwrap_or_else(|| pod_host(spec, listener, &node.pod));
    let bootstrap = listener.bootstrap.iter().map(|address| address.host.clone());
    bootstrap.chain([own]).filter(|host| !host.is_empty()).collect()
}

/// Returns all in-cluster DNS names of a Service.
pub(crate) fn service_names(spec: &Spec, service: &str) -> [String; 4] {
    let near = format!("{service}.{}", spec.namespace);
    let full = format!("{near}.svc");
    [format!("{full}.{}", spec.service_domain), full, near, service.to_owned()]
}

/// Formats an address as `host:port`.
pub(crate) fn text(address: &Address) -> String {
    format!("{}:{}", platform::host_text(&address.host), address.port)
}
