//! A cluster that restarts without a valid plan needs exactly its previous ports. This is a separate test binary,
//! because the clusters of parallel tests could take these ports in between.

#![allow(clippy::unwrap_used)] // a failed test may panic anywhere

use ottla_test_local::example::{KAFKA, cluster, consume, manifest, produce, start};
use ottla_test_local::local::wait;
use ottla_test_scenarios::Driver;

#[test]
fn a_cluster_whose_resource_became_wrong_meanwhile_runs_again_as_it_was() {
    let local = cluster();
    start(&local);
    produce(&local, &[], 0..10);
    local.end().unwrap();
    local.write("kafka.yaml", &manifest("kafka.yaml").replace("port: 9092", "port: 80")).unwrap();
    local.up().unwrap();
    local.await_condition(KAFKA, "NotReady", "spec.kafka.listeners[0].port").unwrap();
    wait("its node is ready", || Ok(Driver::nodes(&local)?.values().any(|node| node.is_ready).then_some(()))).unwrap();
    assert_eq!(consume(&local, &[]), (0..10).collect());
    local.end().unwrap();
}
