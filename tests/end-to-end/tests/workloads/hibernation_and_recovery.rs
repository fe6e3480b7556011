//! A cluster keeps its records and offsets through hibernation, and through the deletion of its namespace.

use std::time::Instant;

use ottla_harness::process;
use ottla_test_end_to_end::Namespace;
use ottla_test_end_to_end::kubernetes::{kubernetes, run};
use ottla_test_end_to_end::load::{TOPIC, await_names, kafka, pods};
use ottla_test_end_to_end::namespace::{CLUSTER, condition};
use ottla_test_scenarios::records::{Door, Ledger};
use serde_json::{Value, json};

#[test]
fn a_cluster_returns_from_hibernation_and_from_its_volumes_alone() {
    // The volumes of an earlier run are retained, and still name its namespace.
    let namespace = Namespace::new(&format!("recovery-{}", std::process::id()));
    namespace.apply_example("kafka-three-brokers.yaml").unwrap();
    namespace.apply(TOPIC).unwrap();
    let (door, mut ledger) = (Door { driver: &namespace, kafka: kafka() }, Ledger::default());
    // The group reads only the new records if it still has its offsets.
    let mut write_and_read = || {
        await_names(&namespace);
        ledger.write(&door, "my-topic", 100).unwrap();
        ledger.read(&door, "my-topic", "early").unwrap();
    };
    let before = namespace.wait_ready(&kafka()).unwrap();
    namespace.wait_ready("kafkatopic/my-topic").unwrap();
    write_and_read();

    namespace.ask(&["annotate", &kafka(), "ottla.io/hibernate=true"]).unwrap();
    namespace.wait(&kafka(), "hibernated", |found| condition(found, "Hibernated").is_some()).unwrap();
    assert!(pods(&namespace).is_empty());
    namespace.ask(&["annotate", &kafka(), "ottla.io/hibernate-"]).unwrap();
    namespace.wait_ready(&kafka()).unwrap();
    write_and_read();

    let program = process::built("ottla").unwrap();
    let recover = |options: &[&str]| {
        let mut ottla = kubernetes().command(program.to_str().unwrap());
        run(ottla.args(["recover", CLUSTER, "--namespace", namespace.name()]).args(options))
    };
    assert!(recover(&[]).unwrap_err().to_string().contains("only a deleted cluster"));
    let volumes = namespace.ask(&["get", "pvc", "--output=jsonpath={.items[*].spec.volumeName}"]).unwrap();
    for volume in volumes.split(' ') {
        namespace
            .patch(&format!("pv/{volume}"), &json!({"spec": {"persistentVolumeReclaimPolicy": "Retain"}}))
            .unwrap();
    }
    namespace.discard().unwrap();
    namespace.wait(&format!("namespace/{}", namespace.name()), "gone", Value::is_null).unwrap();
    let listed = recover(&["--dry-run"]).unwrap();
    assert!(volumes.split(' ').all(|volume| listed.contains(volume)), "{listed}");

    let refused = recover(&["--skip", volumes.split(' ').next().unwrap()]).unwrap_err().to_string();
    assert!(refused.contains("no data was found for a volume of my-cluster-dual-role-0"), "{refused}");
    assert_eq!(namespace.ask(&["get", "pods,pvc,kafka", "--output=name"]).unwrap(), "", "a refusal leaves nothing");

    namespace.ask(&["label", "namespace", namespace.name(), "pod-security.kubernetes.io/enforce=restricted"]).unwrap();
    recover(&[]).unwrap();
    let after = namespace.wait_ready(&kafka()).unwrap();
    assert_eq!((&after["spec"], &after["status"]["clusterId"]), (&before["spec"], &before["status"]["clusterId"]));
    write_and_read();
    ledger.read(&door, "my-topic", "late").unwrap();
    namespace.discard().unwrap();
}

#[test]
#[ignore = "it measures time: cargo xtask bench --waking"]
fn measure_waking() {
    let namespace = Namespace::new("waking");
    namespace.cluster("kafka-three-brokers.yaml").unwrap();
    let seconds = |annotation: &str, condition: &str| {
        let began = Instant::now();
        namespace.ask(&["annotate", &kafka(), annotation]).unwrap();
        namespace.ask(&["wait", &kafka(), &format!("--for=condition={condition}"), "--timeout=5m"]).unwrap();
        began.elapsed().as_secs_f64()
    };
    println!("| round | until Hibernated | until Ready again (goal: 5 s) |\n|---|---|---|");
    for round in 1..=5 {
        let stopping = seconds("ottla.io/hibernate=true", "Hibernated");
        println!("| {round} | {stopping:.1} s | {:.1} s |", seconds("ottla.io/hibernate-", "Ready"));
    }
    namespace.discard().unwrap();
}
