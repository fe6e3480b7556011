//! Keeps a listener from being opened to more clients before all brokers protect it as the spec asks.
//!
//! Services and NetworkPolicies change at once, but brokers change one by one as they restart. So while a running broker
//! may lack a [`Guard`] that a port is to get, access to that port does not widen. The pools' ConfigMaps remember the
//! guards of those brokers, because the same write replaces their configuration.

use std::collections::{BTreeMap, BTreeSet};

use ottla_config::{Endpoint, Properties};
use ottla_model::view::{Meta, Pod};
use ottla_model::{Object, ObjectKey, ObjectKind, names};
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

use crate::difference::{self, Changes, is_up_to_date};
use crate::model::{Cluster, Listener};
use crate::parts;
use crate::rules::{Pass, Steps};
use crate::world::World;

/// One protection of a port.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
enum Guard {
    Tls,
    Authentication,
    Authorization,
}

/// The guards that all brokers have at a port, and those that any has.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
struct Span {
    all: BTreeSet<Guard>,
    any: BTreeSet<Guard>,
}

/// The guards of each port.
type Guards = BTreeMap<u16, Span>;

/// Decides the steps that bring the objects up to date, as far as that is safe now. Also returns the objects, some of
/// which must lead to fewer clients meanwhile.
pub(crate) fn decide(pass: &Pass<'_>, cluster: &Cluster, mut objects: Vec<Object>) -> (Vec<Object>, Steps) {
    let unchanged = restrict(cluster, &mut objects, pass.world);
    let Changes { mut actions, waits } = difference::changes(&objects, pass.world);
    actions.retain(|action| !unchanged.contains(&action.target()));
    (objects, Steps { actions, waits, ..Steps::default() })
}

/// Restricts the rendered objects, and returns those that must stay as they are for now.
fn restrict(cluster: &Cluster, objects: &mut [Object], world: &World) -> BTreeSet<ObjectKey> {
    let (mut held, mut outdated) = (BTreeSet::new(), outdated_nodes(cluster, objects, world));
    outdated.retain(|name| world.pod(name).is_some_and(Pod::is_broker));
    if cluster.platform.machine().is_some() || outdated.is_empty() {
        return held;
    }
    let is_of_brokers = |object: &Object| {
        let mut pools = cluster.nodes.pools.iter().filter(|pool| pool.is_broker);
        pools.any(|pool| object.key == ObjectKind::ConfigMap.named(names::pool_config(&cluster.name, &pool.name)))
    };
    let maps = || objects.iter().filter(|object| is_of_brokers(object));
    let wanted = merged(maps().flat_map(|map| configured(&map.body)));
    let stored = maps().filter_map(|map| world.get(&map.key));
    let mut running = merged(stored.flat_map(|map| configured(map).chain(remembered(map))));
    running.retain(|port, guards| wanted.get(port) != Some(guards));
    if running.is_empty() {
        return held;
    }
    for map in objects.iter_mut().filter(|object| is_of_brokers(object)) {
        change(map, |body| body["metadata"]["annotations"][names::RUNNING_GUARDS] = json!(running).to_string().into());
    }
    for listener in cluster.listeners.open.iter().chain(&cluster.listeners.awaited) {
        let Some(running) = running.get(&listener.port) else { continue };
        // A listener that waits for its addresses is in no configuration yet.
        let wanted = wanted.get(&listener.port);
        if wanted.is_none_or(|wanted| !wanted.any.is_subset(&running.all)) {
            let is_stronger = wanted.is_some_and(|wanted| running.any.is_subset(&wanted.all));
            restrict_policy(listener.port, is_stronger, objects, world);
            held.extend(restrict_services(cluster, listener, (&outdated, is_stronger), objects, world));
        }
    }
    held
}

/// Returns the names of the nodes' pods that have not started with their wanted configuration.
pub(crate) fn outdated_nodes(cluster: &Cluster, objects: &[Object], world: &World) -> BTreeSet<String> {
    let hash = |body| Meta::of(body).annotation(names::CONFIGURATION_HASH);
    let wanted: BTreeSet<&str> = objects.iter().filter_map(|object| hash(&object.body["spec"]["template"])).collect();
    let pods = world.pods_of(&cluster.name);
    let outdated = pods.filter(|(_, pod)| hash(pod.body()).is_some_and(|hash| !wanted.contains(hash)));
    outdated.map(|(name, _)| name.to_owned()).collect()
}

/// Returns whether a running broker may still let its clients do everything.
pub(crate) fn lack_authorization(cluster: &str, world: &World) -> bool {
    let maps = world.of_kind(ObjectKind::ConfigMap).filter(|(_, map)| Meta::of(map).has_our_labels(cluster));
    let running = merged(maps.flat_map(|(_, map)| configured(map).chain(remembered(map))));
    running.values().any(|guards| !guards.all.contains(&Guard::Authorization))
}

/// Combines the entries of each port for clients.
fn merged(entries: impl Iterator<Item = (u16, Span)>) -> Guards {
    let mut guards = Guards::new();
    for (port, span) in entries.filter(|(port, _)| ![names::CONTROL_PLANE_PORT, names::REPLICATION_PORT].contains(port))
    {
        let known = guards.entry(port).or_insert_with(|| span.clone());
        known.all.retain(|guard| span.all.contains(guard));
        known.any.extend(span.any);
    }
    guards
}

/// Returns the guards of the ports in the nodes' files of a ConfigMap.
fn configured(map: &Value) -> impl Iterator<Item = (u16, Span)> {
    let files = map["data"].as_object().into_iter().flatten().filter(|(name, _)| name.ends_with(".properties"));
    files.filter_map(|(_, text)| Properties::parse(text.as_str()?).ok()).flat_map(|properties| {
        let sockets =
            properties.get("listeners").unwrap_or_default().split(',').filter_map(|one| Endpoint::parse(one).ok());
        sockets.map(|socket| (socket.port, guards_of(&socket.name, &properties))).collect::<Vec<_>>()
    })
}

fn guards_of(listener: &str, properties: &Properties) -> Span {
    let mut protocols = properties.get("listener.security.protocol.map").unwrap_or_default().split(',');
    let protocol = protocols.find_map(|entry| entry.strip_prefix(listener)?.strip_prefix(':')).unwrap_or_default();
    let has_tls = protocol.ends_with("SSL");
    let client_auth = properties.get(&format!("{}ssl.client.auth", names::listener_prefix(listener)));
    let guards = [
        (Guard::Tls, has_tls),
        (Guard::Authentication, protocol.starts_with("SASL") || (has_tls && client_auth == Some("required"))),
        (Guard::Authorization, properties.get("authorizer.class.name").is_some()),
    ];
    let all: BTreeSet<Guard> = guards.into_iter().filter_map(|(guard, is_set)| is_set.then_some(guard)).collect();
    Span { any: all.clone(), all }
}

fn remembered(map: &Value) -> Guards {
    Meta::of(map).annotation(names::RUNNING_GUARDS).and_then(|text| serde_json::from_str(text).ok()).unwrap_or_default()
}

/// Admits no peer to a port that the present NetworkPolicy does not admit. If brokers also lose a guard, only the peers
/// of both policies remain.
fn restrict_policy(port: u16, is_stronger: bool, objects: &mut [Object], world: &World) {
    let Some(policy) = objects.iter_mut().find(|object| object.key.kind == ObjectKind::NetworkPolicy) else { return };
    let Some(present) = world.get(&policy.key) else { return };
    let is_of_port = |rule: &Value| rule["ports"][0]["port"] == port;
    let present = present["spec"]["ingress"].as_array().into_iter().flatten().find(|rule| is_of_port(rule));
    let peers = |rule: &Value| rule["from"].as_array().cloned().filter(|peers| !peers.is_empty());
    let narrow = |rule: &mut Value| {
        let Some(present) = present else { return false };
        let Some(mut admitted) = peers(present) else { return true };
        if let Some(wanted) =
            peers(rule).filter(|wanted| !is_stronger || wanted.iter().all(|one| admitted.contains(one)))
        {
            admitted.retain(|peer| wanted.contains(peer));
        }
        // A rule without peers would admit everyone.
        let has_peers = !admitted.is_empty();
        rule["from"] = admitted.into();
        has_peers
    };
    change(policy, |body| {
        if let Some(rules) = body["spec"]["ingress"].as_array_mut() {
            rules.retain_mut(|rule| !is_of_port(rule) || narrow(rule));
        }
    });
}

/// Keeps the Services that lead to outdated brokers as they are, with their routes, and returns them. If a Service or its
/// route is new, and must exist to get its address, the Service selects no pod instead.
fn restrict_services(
    cluster: &Cluster,
    listener: &Listener,
    (outdated, is_stronger): (&BTreeSet<String>, bool),
    objects: &mut [Object],
    world: &World,
) -> Vec<ObjectKey> {
    let can_stay = |object: &Object| {
        world.get(&object.key).is_some_and(|present| {
            let is_same_kind = present["spec"]["type"] == object.body["spec"]["type"]
                && present["spec"]["ports"][0]["targetPort"] == object.body["spec"]["ports"][0]["targetPort"];
            let is_closed = !present["spec"]["selector"][names::AFTER_RESTARTS].is_null();
            is_up_to_date(object, present) || (is_stronger && is_same_kind && !is_closed)
        })
    };
    let mut held = Vec::new();
    for place in 0..objects.len() {
        let service = &objects[place];
        let (spec, name) = (&service.body["spec"], &service.key.name);
        let route = match spec["selector"][names::POD_NAME].as_str() {
            _ if service.key.kind != ObjectKind::Service || spec["ports"][0]["targetPort"] != listener.port => continue,
            Some(pod) if !outdated.contains(pod) => continue,
            Some(_) => name.clone(),
            None => names::bootstrap_route(&cluster.name, &listener.name, listener.port),
        };
        let route = listener.kind.route().map(|kind| kind.named(route));
        let way = [Some(service), objects.iter().find(|object| Some(&object.key) == route.as_ref())];
        if way.into_iter().flatten().all(can_stay) {
            held.extend(way.into_iter().flatten().map(|object| object.key.clone()));
        } else {
            change(&mut objects[place], |body| body["spec"]["selector"][names::AFTER_RESTARTS] = "true".into());
        }
    }
    held
}

/// Changes a rendered object, and its fingerprint with it.
fn change(object: &mut Object, edit: impl FnOnce(&mut Value)) {
    let rendered = object.body.clone();
    edit(&mut object.body);
    if object.body != rendered {
        parts::mark(object);
    }
}
