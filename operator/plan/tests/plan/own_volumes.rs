//! Volumes that differ between the nodes of a pool: `templatedVolumes`, and the `overrides` of storage classes.

use ottla_crds::raw::KafkaNodePool;
use ottla_model::ObjectKind;
use serde_json::{Value, json};

use crate::support::{Namespace, annotate, built, built_of, messages, pool, pooled, restarted, smallest, state, with};

fn dual(name: &str, replicas: i64) -> KafkaNodePool {
    pool(name, replicas, &json!(["controller", "broker"]))
}

fn template(secret: &str) -> Value {
    json!({
        "pod": {"templatedVolumes": [{"name": "own", "secret": {"secretName": secret}}]},
        "kafkaContainer": {"volumeMounts": [{"name": "own", "mountPath": "/mnt/own"}]},
    })
}

fn secrets(namespace: &Namespace) -> Vec<&str> {
    let volumes = namespace.world.pods().flat_map(|(_, pod)| pod.volumes());
    volumes
        .filter(|volume| volume["name"] == "own")
        .filter_map(|volume| volume["secret"]["secretName"].as_str())
        .collect()
}

#[test]
fn a_running_pool_gets_and_loses_templated_volumes_by_a_rolling_restart() {
    let mut pools = [dual("a", 2)];
    let (mut namespace, mut kafka) = built_of(&mut pools);
    pools[0].spec.json_mut()["template"] = json!({"pod": template("{nodeId}")["pod"]});
    assert_eq!(restarted(&namespace.converge(&mut kafka, &mut pools)), [""; 0]);
    assert!(messages(pools[0].status.json()).concat().ends_with("has no effect: no container mounts it"));

    pools[0].spec.json_mut()["template"] = template("{nodePodName}");
    assert!(namespace.plan(&kafka, &pools).refusals[0].message.ends_with("set rbac.createPods in the chart"));
    for (secret, expected) in [("{nodePodName}", ["my-cluster-a-0", "my-cluster-a-1"]), ("same", ["same"; 2])] {
        namespace.may_create_pods = secret != "same";
        pools[0].spec.json_mut()["template"] = template(secret);
        assert_eq!(restarted(&namespace.converge(&mut kafka, &mut pools)).len(), 2);
        assert_eq!(secrets(&namespace), expected);
    }
}

#[test]
fn a_pool_with_templated_volumes_founds_a_cluster_scales_hibernates_and_leaves() {
    let mut namespace = Namespace::default();
    namespace.may_create_pods = true;
    let mut kafka = pooled();
    let mut pools = [dual("a", 1), dual("b", 1)];
    pools[0].spec.json_mut()["template"] = template("own-{nodeId}");
    let both = &["own-0", "own-2"][..];
    for (replicas, hibernates, expected) in
        [(1, "false", &both[..1]), (2, "false", both), (2, "true", &[]), (2, "false", both), (1, "false", &both[..1])]
    {
        pools[0].spec.json_mut()["replicas"] = json!(replicas);
        annotate(&mut kafka, "ottla.io/hibernate", hibernates);
        assert_eq!(restarted(&namespace.converge(&mut kafka, &mut pools)), [""; 0]);
        assert_eq!(secrets(&namespace), expected);
    }
    namespace.converge(&mut kafka, &mut pools[1..]);
    assert_eq!((namespace.world.pods().count(), namespace.voters.len()), (1, 1));
}

#[test]
fn an_override_with_another_class_is_refused_only_for_a_new_node() {
    let standard = with(&smallest(), "/kafka/storage/class", json!("standard"));
    let overriding = |broker: i32, class: &str| {
        with(&standard, "/kafka/storage/overrides", json!([{"broker": broker, "class": class}]))
    };
    let (mut namespace, same) = built(&overriding(0, "standard"));
    assert_eq!(messages(same.status.json()), [""; 0]);
    let refusal = "spec.kafka.storage.overrides[0] must name the class of its volume";
    let mut other = overriding(0, "fast");
    assert!(Namespace::default().plan(&other, &[]).refusals[0].message.starts_with(refusal));
    let grown = with(&overriding(1, "fast"), "/kafka/replicas", json!(2));
    assert!(namespace.plan(&grown, &[]).refusals[0].message.starts_with(refusal));

    namespace.converge(&mut other, &mut []);
    assert_eq!(state(other.status.json()), "Ready");
    assert!(messages(other.status.json())[0].starts_with("spec.kafka.storage.overrides[0] has no effect"));
    let claim = ObjectKind::PersistentVolumeClaim.named("data-my-cluster-kafka-0");
    namespace.edit(claim, |claim| claim["spec"]["storageClassName"] = json!("fast"));
    assert_eq!(messages(&namespace.plan(&other, &[]).status), [""; 0]);
}
