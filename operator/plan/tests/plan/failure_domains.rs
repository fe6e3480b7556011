//! Warnings about nodes that share a rack or a machine.

use ottla_model::ObjectKind;
use serde_json::json;

use crate::support::{Namespace, pool, pooled, reasons, state, with};

/// Returns the warnings of a cluster with separate controllers. Each letter is the rack of one of three machines, which
/// run one controller and one broker each.
fn warnings(racks: &str, place: fn(&mut Namespace)) -> Vec<String> {
    let mut pools = [pool("b", 3, &json!(["broker"])), pool("c", 3, &json!(["controller"]))];
    let mut kafka = with(&pooled(), "/kafka/rack", json!({"topologyKey": "rack"}));
    let mut namespace = Namespace::default();
    namespace.machines.extend(racks.char_indices().map(|(at, rack)| (format!("machine-{at}"), rack.to_string())));
    namespace.converge(&mut kafka, &mut pools);
    place(&mut namespace);
    namespace.converge(&mut kafka, &mut pools);
    assert_eq!(state(kafka.status.json()), "Ready");
    let mut said = reasons(kafka.status.json(), "Warning");
    said.retain(|warning| warning.contains("stops the cluster"));
    said.iter().map(|warning| warning.split(',').next().unwrap().to_owned()).collect()
}

#[test]
fn a_rack_whose_loss_stops_the_cluster_is_named() {
    assert_eq!(warnings("abc", |_| {}), [""; 0]);
    let quorum = "QuorumInOneZone: at least half of the controllers are in rack a";
    assert_eq!(warnings("aba", |_| {}), [quorum]);
    assert_eq!(warnings("aaa", |_| {}), [quorum, "SingleZone: all brokers are in rack a"]);
}

#[test]
fn a_machine_whose_loss_stops_the_cluster_is_named() {
    let crowd = |namespace: &mut Namespace| {
        let pods: Vec<String> = namespace.world.of_kind(ObjectKind::Pod).map(|(name, _)| name.to_owned()).collect();
        for pod in pods.into_iter().take(5) {
            namespace.edit(ObjectKind::Pod.named(pod), |pod| pod["spec"]["nodeName"] = json!("machine-0"));
        }
    };
    let expected = [
        "QuorumOnOneMachine: at least half of the controllers run on node machine-0",
        "SingleMachine: all brokers run on node machine-0",
    ];
    assert_eq!(warnings("abc", crowd), expected);
}
