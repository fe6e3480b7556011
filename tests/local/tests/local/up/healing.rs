//! A broker that is lost for good, with real processes and short grace periods.

use ottla_test_local::Local;
use ottla_test_local::example::{KAFKA, consume, manifest, produce, start};
use ottla_test_local::local::{signal, wait};
use ottla_test_scenarios::Driver;

/// Writes a cluster of three nodes, and a topic with two replicas.
fn write_cluster(local: &Local, healing: &str) {
    let annotations = format!("{{ottla.io/healing: {healing}, ottla.io/healing-graces: 'broker=2s, rest=1s'}}");
    let text = manifest("auto-rebalance.yaml").replace("replicas: 2", "replicas: 3");
    let text = text.replace("partitions: 12\n  replicas: 1", "partitions: 6\n  replicas: 2");
    let text = text.replacen("metadata:\n", &format!("metadata:\n  annotations: {annotations}\n"), 1);
    local.write("kafka.yaml", &text).unwrap();
}

/// Waits until the third broker has replicas of the topic, or has none.
fn await_replicas(local: &Local, has_any: bool) {
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build().unwrap();
    let address = local.get(KAFKA).unwrap()["status"]["listeners"][0]["bootstrapServers"].as_str().unwrap().to_owned();
    let addresses: Vec<String> = address.split(',').map(str::to_owned).collect();
    let look = || {
        let topics = runtime
            .block_on(async { ottla_client::Admin::connect(&addresses, Default::default()).await?.topics().await });
        let topic = topics.ok().and_then(|topics| topics.into_iter().find(|topic| topic.name == "my-topic"));
        let is_so = |topic: &ottla_client::Topic| {
            topic.partitions.iter().all(|partition| partition.replicas.len() == 2 && partition.in_sync.len() == 2)
                && topic.partitions.iter().flat_map(|partition| &partition.replicas).any(|id| id.0 == 2) == has_any
        };
        Ok(topic.filter(is_so).map(drop))
    };
    wait("the replicas have moved", look).unwrap_or_else(|error| panic!("{error:#}\n{}", local.diagnosis()));
}

#[test]
fn the_replicas_of_a_lost_broker_are_rebuilt_and_it_is_filled_when_it_returns_empty() {
    let local = Local::new();
    write_cluster(&local, "propose");
    start(&local);
    produce(&local, &[], 0..100);
    await_replicas(&local, true);

    // A running node could notice the loss of its volume, and exit before it is killed.
    let (process, _) = Local::nodes(&local).unwrap().remove("my-cluster-dual-role-2").unwrap();
    signal("STOP", process).unwrap();
    // A file in place of its volume keeps the node from starting.
    let volume = local.state().join("default/volumes/data-my-cluster-dual-role-2");
    std::fs::rename(&volume, local.state().join("lost")).unwrap();
    std::fs::write(&volume, "").unwrap();
    signal("KILL", process).unwrap();
    local.await_condition(KAFKA, "Warning", "my-cluster-healing-lost-brokers waits for the annotation").unwrap();
    let metadata = "{name: my-cluster-healing-lost-brokers, annotations: {strimzi.io/rebalance: approve}}";
    let approval = format!("apiVersion: kafka.strimzi.io/v1\nkind: KafkaRebalance\nmetadata: {metadata}\n");
    local.write("approval.yaml", &approval).unwrap();
    await_replicas(&local, false);
    write_cluster(&local, "automatic");
    assert_eq!(consume(&local, &[]), (0..100).collect());

    std::fs::remove_file(&volume).unwrap();
    await_replicas(&local, true);
    local.await_condition(KAFKA, "Ready", "").unwrap();
    assert_eq!(consume(&local, &[]), (0..100).collect());
    local.end().unwrap();
}
