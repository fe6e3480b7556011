//! No edit of a listener is less secure on the way than both before and after.

use std::collections::{BTreeMap, BTreeSet};

use ottla_crds::raw::Kafka;
use ottla_model::{ObjectKind, names};
use ottla_plan::World;
use proptest::prelude::*;
use serde_json::{Value, json};

use crate::support::{Namespace, pool, pooled, with, write};

const PORT: u16 = 9100;

/// A listener, and the cluster's authorization.
#[derive(Clone, Debug)]
struct Spec {
    kind: &'static str,
    /// Some of `tls`, `authentication` and `authorization`.
    guards: BTreeSet<&'static str>,
    /// The labels of the pods that may connect. With none, all may.
    peers: BTreeSet<&'static str>,
    /// The ranges that a load balancer admits. With none, it admits all.
    ranges: BTreeSet<&'static str>,
}

/// Where a client comes from: a pod with this label, or an address outside through this type of Service.
type Client = (&'static str, &'static str);

const CLIENTS: [Client; 6] = [
    ("pod", "a"),
    ("pod", "b"),
    ("pod", "c"),
    ("NodePort", "anywhere"),
    ("LoadBalancer", "10.0.0.0/8"),
    ("LoadBalancer", "192.168.0.0/16"),
];

fn specs() -> impl Strategy<Value = Spec> {
    let some =
        |all: &[&'static str]| prop::sample::subsequence(all.to_vec(), 0..=all.len()).prop_map(BTreeSet::from_iter);
    let kinds = prop::sample::select(vec!["internal", "cluster-ip", "nodeport", "loadbalancer", "loadbalancer"]);
    (
        kinds,
        some(&["tls", "authentication", "authorization"]),
        some(&["a", "b"]),
        some(&["10.0.0.0/8", "192.168.0.0/16"]),
    )
        .prop_map(|(kind, guards, peers, ranges)| Spec { kind, guards, peers, ranges })
}

impl Spec {
    fn kafka(&self) -> Kafka {
        let mut listener = json!({"name": "out", "port": PORT, "type": self.kind, "tls": self.guards.contains("tls")});
        if self.guards.contains("authentication") {
            listener["authentication"] = json!({"type": "scram-sha-512"});
        }
        if !self.peers.is_empty() {
            let peer = |label| json!({"podSelector": {"matchLabels": {"app": label}}});
            listener["networkPolicyPeers"] = self.peers.iter().map(peer).collect();
        }
        if self.kind == "loadbalancer" && !self.ranges.is_empty() {
            listener["configuration"] = json!({"loadBalancerSourceRanges": self.ranges});
        }
        let kafka = with(&pooled(), "/kafka/listeners", json!([listener]));
        match self.guards.contains("authorization") {
            true => with(&kafka, "/kafka/authorization", json!({"type": "simple"})),
            false => kafka,
        }
    }
}

/// Returns whether a client reaches a pod's port. A NetworkPolicy does not stop clients from outside here, as is the case
/// without a network plug-in that enforces it.
fn reaches(world: &World, (way, source): Client, pod: &Value) -> bool {
    let admits =
        |list: &Value, is_it: &dyn Fn(&Value) -> bool| list.as_array().is_none_or(|list| list.iter().any(is_it));
    if way == "pod" {
        let (_, policy) = world.of_kind(ObjectKind::NetworkPolicy).next().unwrap();
        let mut rules =
            policy["spec"]["ingress"].as_array().unwrap().iter().filter(|rule| rule["ports"][0]["port"] == PORT);
        return rules.any(|rule| admits(&rule["from"], &|peer| peer["podSelector"]["matchLabels"]["app"] == source));
    }
    let selects = |(key, value): (&String, &Value)| match key.as_str() {
        names::POD_NAME => pod["metadata"]["name"] == *value,
        key => pod["metadata"]["labels"][key] == *value,
    };
    world.of_kind(ObjectKind::Service).map(|(_, service)| &service["spec"]).any(|service| {
        service["type"] == way
            && service["selector"].as_object().unwrap().iter().all(selects)
            && admits(&service["loadBalancerSourceRanges"], &|range| range == source)
    })
}

/// Returns each client that reaches a broker, with the guards that it meets there. `started` has the guards of each pod.
fn exposure(
    world: &World,
    started: &BTreeMap<String, BTreeSet<&'static str>>,
) -> Vec<(Client, BTreeSet<&'static str>)> {
    let of_pod = |(_, pod): (_, &Value)| {
        let guards = &started[pod["metadata"]["uid"].as_str().unwrap()];
        Vec::from_iter(
            CLIENTS.into_iter().filter(|client| reaches(world, *client, pod)).map(|one| (one, guards.clone())),
        )
    };
    world.of_kind(ObjectKind::Pod).flat_map(of_pod).collect()
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(48))]

    #[test]
    fn no_client_meets_fewer_guards_on_the_way_than_before_and_after(before in specs(), after in specs()) {
        let (mut kafka, mut pools) = (before.kafka(), [pool("a", 3, &json!(["controller", "broker"]))]);
        let (mut namespace, mut started) = (Namespace::default(), BTreeMap::new());
        namespace.has_balancers = true;
        let mut look = |world: &World, spec: &Spec| {
            for (_, pod) in world.of_kind(ObjectKind::Pod) {
                started.entry(pod["metadata"]["uid"].as_str().unwrap().to_owned()).or_insert_with(|| spec.guards.clone());
            }
            exposure(world, &started)
        };
        namespace.converge(&mut kafka, &mut pools);
        let first = look(&namespace.world, &before);
        write(&mut kafka, &after.kafka());
        let mut on_the_way = Vec::new();
        for pass in 0.. {
            let is_settled = namespace.reconcile(&mut kafka, &mut pools).is_settled();
            on_the_way.extend(look(&namespace.world, &after));
            if is_settled {
                break;
            }
            prop_assert!(pass < 30, "it never ends");
        }
        let last = look(&namespace.world, &after);
        for (client, guards) in on_the_way {
            let is_known = first.iter().chain(&last).any(|(known, least)| *known == client && least.is_subset(&guards));
            prop_assert!(is_known, "{:?} has met only {:?}", client, guards);
        }
        let shown = format!("{:?}", Vec::from_iter(namespace.world.iter()));
        prop_assert!(!shown.contains(names::AFTER_RESTARTS) && !shown.contains(names::RUNNING_GUARDS));
    }
}
