//! A cluster that restarts without a valid plan needs exactly its previous ports. This is a separate test binary,
//! because the clusters of parallel tests could take these ports in between.

#![allow(clippy::unwrap_used)] // a failed test may panic anywhere

use std::process::Command;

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

#[test]
fn in_a_restarted_container_up_waits_for_the_new_nodes() {
    let folder = tempfile::tempdir().unwrap();
    std::fs::write(folder.path().join("kafka.yaml"), manifest("kafka.yaml")).unwrap();
    let ottla = ottla_harness::process::built("ottla").unwrap();
    let script =
        r#"PATH=$PATH:/usr/sbin ip link set lo up; "$0" up --detach -f kafka.yaml; : </dev/tcp/127.0.0.1/9092"#;
    // The end of the script kills the supervisor, and the second one gets the same process id.
    for _ in 0..2 {
        let mut container = Command::new("unshare");
        container.args(["--map-root-user", "--net", "--pid", "--mount-proc", "--kill-child", "bash", "-ec", script]);
        let output = container.arg(&ottla).current_dir(&folder).output().unwrap();
        assert!(output.status.success(), "{output:?}");
    }
}
