//! Histories of `operator/plan/tests/plan/histories.rs` with real nodes, which show that its model of them is true.

use ottla_test_local::Local;
use ottla_test_local::example::{KAFKA, await_ready, consume, manifest, produce, start};
use ottla_test_local::local::wait;
use ottla_test_scenarios::Driver;

const CLUSTER: &str = "
apiVersion: kafka.strimzi.io/v1
kind: Kafka
metadata: {name: my-cluster}
spec:
  kafka: {listeners: [{name: plain, port: 9092, type: internal, tls: false}]}
  entityOperator: {topicOperator: {}}
";

/// Writes the manifests, with one node for each pool. A pool's name begins with its role, unless it has both.
fn commit(local: &Local, has_kafka: bool, pools: &[&str]) {
    // `ottla up` ignores manifests without any Kafka. One without pools starts no node.
    let mut text = if has_kafka { CLUSTER.to_owned() } else { CLUSTER.replace("my-cluster", "other") };
    for name in pools {
        let roles = ["controller", "broker"].into_iter().find(|role| name.starts_with(role));
        text += &format!(
            "---\napiVersion: kafka.strimzi.io/v1\nkind: KafkaNodePool\n\
             metadata: {{name: {name}, labels: {{strimzi.io/cluster: my-cluster}}}}\n\
             spec: {{replicas: 1, roles: [{}], storage: {{type: persistent-claim, size: 1Gi}}}}\n",
            roles.unwrap_or("controller, broker")
        );
    }
    local.write("kafka.yaml", &text).unwrap();
}

/// Returns a running cluster with the records 0 to 9.
fn filled(pools: &[&str]) -> Local {
    let local = Local::new();
    commit(&local, true, pools);
    local.write("topic.yaml", &manifest("topic.yaml")).unwrap();
    start(&local);
    produce(&local, &[], 0..10);
    local
}

fn await_nodes(local: &Local, expected: &[&str]) {
    let look = || Ok(Driver::nodes(local)?.keys().eq(expected).then_some(()));
    wait(&format!("the nodes are {expected:?}"), look)
        .unwrap_or_else(|error| panic!("{error:#}\n{}", local.diagnosis()));
}

fn prune_kafka(local: &Local, pools: &[&str]) {
    commit(local, false, pools);
    local.await_condition(&format!("kafkanodepool/{}", pools[0]), "NotReady", "NotServed").unwrap();
    await_nodes(local, &[]);
}

#[test]
fn a_kafka_that_returns_with_a_renamed_pool_waits_and_then_moves_its_records_there() {
    let local = filled(&["old"]);
    prune_kafka(&local, &["old"]);
    commit(&local, true, &["new"]);
    local.await_condition(KAFKA, "NotReady", "the claims data-my-cluster-old-0 hold data").unwrap();
    await_nodes(&local, &[]);

    commit(&local, true, &["new", "old"]);
    await_ready(&local);
    produce(&local, &[], 10..20);
    commit(&local, true, &["new"]);
    await_nodes(&local, &["my-cluster-new-1"]);
    let is_marked =
        || Ok(local.said(&["get", "persistentvolumeclaim"])?.contains("left-cluster: 'true'").then_some(()));
    wait("the old claim is marked", is_marked).unwrap();

    // The old claim is no longer needed, and the old commit would start on outdated data.
    prune_kafka(&local, &["new"]);
    commit(&local, true, &["old"]);
    local.await_condition(KAFKA, "NotReady", "the claims data-my-cluster-new-1 hold data").unwrap();
    commit(&local, true, &["new"]);
    await_ready(&local);
    assert_eq!(consume(&local, &[]), (0..20).collect());
}

#[test]
fn a_renamed_pool_of_controllers_gives_its_reason_and_a_revert_restores_service() {
    let pools = ["brokers", "controllers"];
    let local = filled(&pools);
    local.down(&["--delete"]).unwrap();
    commit(&local, true, &["brokers", "controllers-new"]);
    local.up().unwrap();
    local.await_condition(KAFKA, "NotReady", "storage of the pool controllers.").unwrap();
    commit(&local, true, &pools);
    await_ready(&local);
    assert_eq!(consume(&local, &[]), (0..10).collect());
}

#[test]
fn a_pool_that_is_renamed_while_it_runs_survives_a_kill_and_a_revert() {
    let local = filled(&["old"]);
    commit(&local, true, &["new"]);
    let has_begun = || Ok(Driver::nodes(&local)?.contains_key("my-cluster-new-1").then_some(()));
    wait("the new node runs", has_begun).unwrap();
    local.kill_up().unwrap();
    wait("no process is left", || Ok(local.processes()?.is_empty().then_some(()))).unwrap();
    start(&local);
    await_nodes(&local, &["my-cluster-new-1"]);
    produce(&local, &[], 10..20);

    // The old node returns with an outdated metadata log, and must join instead of leading.
    commit(&local, true, &["old"]);
    await_nodes(&local, &["my-cluster-old-0"]);
    await_ready(&local);
    assert_eq!(consume(&local, &[]), (0..20).collect());
}
