//! Restarts that Drain Cleaner asks for in a mixed cluster.

use super::*;

const PODS: [&str; 3] = ["my-cluster-a-0", "my-cluster-b-3", "my-cluster-b-4"];

fn drain(cluster: &mut Strimzi) {
    for pod in PODS {
        cluster.namespace.edit(ObjectKind::Pod.named(pod), |pod| {
            pod["metadata"]["annotations"][names::MANUAL_ROLLING_UPDATE] = json!("true");
        });
    }
}

fn waiting(cluster: &Strimzi) -> usize {
    PODS.iter().filter(|pod| cluster.namespace.world.pod(pod).unwrap().requests_restart()).count()
}

#[test]
fn annotated_pods_of_both_kinds_restart_when_they_can_be_spared_even_if_the_adoption_is_blocked() {
    let mut cluster = Strimzi::new();
    cluster.ask("1");
    assert!(cluster.namespace.plan(&cluster.kafka, &cluster.pools).again_at.is_some());
    for request in ["1", "invalid"] {
        drain(&mut cluster);
        cluster.namespace.partitions = vec![ObservedPartition {
            name: "t-0".to_owned(),
            replicas: vec![NodeId(3), NodeId(4)],
            in_sync: vec![NodeId(3)],
            in_sync_min: 1,
        }];
        let progress = cluster.ask(request);
        assert!(
            progress.contains("b-3 has strimzi.io/manual-rolling-update") && progress.contains("t-0"),
            "{progress}"
        );
        assert_eq!(waiting(&cluster), 3);

        cluster.namespace.partitions.clear();
        assert!(!cluster.ask(request).contains("manual-rolling-update"));
        assert_eq!(waiting(&cluster), 0);
        assert_eq!(cluster.adopted(), ["my-cluster-b-3"]);
    }
    cluster.ask("false");
    drain(&mut cluster);
    cluster.ask("false");
    assert_eq!(waiting(&cluster), 3, "these are Strimzi's to restart");
}

#[test]
fn no_pod_is_deleted_while_strimzi_would_not_create_it_again() {
    let mut cluster = Strimzi::new();
    cluster.ask("1");
    for _ in 0..2 {
        drain(&mut cluster);
        cluster.is_running = false;
        assert!(cluster.ask("1").contains("it must be running"));
        assert_eq!(waiting(&cluster), 3);
        cluster.is_running = true;
        cluster.ask("1");
        assert_eq!(waiting(&cluster), 0);
    }
}
