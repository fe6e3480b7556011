//! The adoption of a cluster with tiered storage.

use ottla_config::broker::tiered::PLUGIN;
use ottla_model::view::Pod;

use super::*;

const MANAGER: &str = "/kafka/tieredStorage/remoteStorageManager";

fn tiered(class: &str) -> Strimzi {
    with_store(Strimzi::new(), class)
}

fn with_store(mut cluster: Strimzi, class: &str) -> Strimzi {
    let config = json!({"storage.backend.class": "FileSystemStorage", "storage.root": "/mnt/a"});
    cluster.kafka.spec.json_mut()["kafka"]["tieredStorage"] =
        json!({"type": "custom", "remoteStorageManager": {"className": class, "config": config}});
    let world = cluster.namespace.world.clone();
    for (pod, _) in world.of_kind(ObjectKind::Pod).filter(|(_, pod)| Pod::of(pod).is_broker()) {
        cluster.namespace.edit(ObjectKind::ConfigMap.named(pod), |config| {
            let text = &mut config["data"]["server.config"];
            *text = json!(format!(
                "{}\nremote.log.storage.system.enable=true\nremote.log.storage.manager.class.name={class}\n\
                 rsm.config.storage.backend.class=FileSystemStorage\nrsm.config.storage.root=/mnt/a",
                text.as_str().unwrap()
            ));
        });
    }
    cluster
}

fn consent(cluster: &mut Strimzi) {
    let Strimzi { namespace, kafka, pools, .. } = &*cluster;
    let preview = adoption::preview(kafka, pools, &namespace.world, &namespace.settings, NOW).unwrap();
    assert_eq!(preview.findings.refusals, []);
    cluster.annotate(adoption::ADOPT_TIERED, &preview.store.unwrap().consent);
}

/// Returns whether any broker runs Kafka or would after an eviction, and the same for Ottla.
fn programs(cluster: &Strimzi) -> [bool; 2] {
    let world = &cluster.namespace.world;
    let entries = world.of_kind(ObjectKind::StrimziPodSet).flat_map(|(_, set)| set["spec"]["pods"].as_array().unwrap());
    let pods = world.of_kind(ObjectKind::Pod).map(|(_, pod)| pod).chain(entries).filter(|pod| Pod::of(pod).is_broker());
    let first_arguments = Vec::from_iter(pods.map(|pod| pod["spec"]["containers"][0]["args"][0].as_str()));
    [None, Some("--config")].map(|argument| first_arguments.contains(&argument))
}

#[test]
fn only_controllers_are_adopted_without_both_confirmations() {
    let mut cluster = tiered(PLUGIN);
    assert!(cluster.ask("confirm").starts_with("Adopted 3 of 5 nodes; brokers with tiered storage must all stop"));
    cluster.annotate(adoption::ADOPT_TIERED, "true");
    assert!(cluster.ask("confirm").contains("(got true)"));
    consent(&mut cluster);
    cluster.ask("true");
    assert_eq!(cluster.adopted(), ["my-cluster-a-0", "my-cluster-a-1", "my-cluster-a-2"]);
}

#[test]
fn kafka_and_ottla_never_share_the_store_and_a_return_works_until_ottla_may_have_started() {
    adopt_and_return_from_each_step(tiered(PLUGIN));
}

#[test]
fn combined_nodes_have_no_trial_and_start_or_return_without_a_quorum() {
    let cluster = with_store(Strimzi::combined(), PLUGIN);
    let progress = cluster.clone().ask("true");
    assert!(progress.starts_with("Adopted 0 of 5 nodes; brokers with tiered storage"), "{progress}");
    adopt_and_return_from_each_step(cluster);
}

fn adopt_and_return_from_each_step(mut cluster: Strimzi) {
    let before = shown(&cluster.namespace.world);
    cluster.ask("true");
    consent(&mut cluster);
    cluster.may_stop_brokers = true;
    cluster.annotate(adoption::ADOPT, "confirm");
    while !programs(&cluster)[1] {
        let mut back = cluster.clone();
        assert_eq!(back.ask("false"), "");
        assert_same(&shown(&back.namespace.world), &before, "after the return");
        assert!(cluster.step());
    }
    cluster.annotate(adoption::ADOPT, "false");
    cluster.annotate(adoption::ADOPT_TIERED, "withdrawn");
    while cluster.kafka.annotation(adoption::STAGE) != Some(adoption::CONFIRMED) {
        assert_eq!(programs(&cluster), [false, true]);
        assert!(cluster.step());
    }
    cluster.may_stop_brokers = false;
    cluster.finish();
    assert_eq!(cluster.adopted().len(), 5);
}

#[test]
fn brokers_stop_only_in_a_healthy_cluster_and_return_if_a_placeholder_cannot_start() {
    let mut cluster = tiered(PLUGIN);
    cluster.ask("true");
    consent(&mut cluster);
    cluster.namespace.lagging = [NodeId(2)].into();
    assert!(cluster.ask("confirm").contains("controller 2"));
    cluster.namespace.lagging.clear();
    cluster.is_running = false;
    assert!(cluster.ask("confirm").contains("it must be running"));
    assert_eq!(cluster.adopted().len(), 3);

    cluster.is_running = true;
    cluster.may_stop_brokers = true;
    while cluster.adopted().len() == 3 {
        assert!(cluster.step());
    }
    cluster.is_ottla_broken = true;
    assert!(cluster.ask("confirm").contains("my-cluster-b-3 to start (CrashLoopBackOff)"));
    assert_eq!(cluster.ask("false"), "");
    assert_eq!(programs(&cluster), [true, false]);
}

/// Returns a cluster whose brokers are about to stop.
fn confirming() -> Strimzi {
    let mut cluster = tiered(PLUGIN);
    cluster.ask("true");
    consent(&mut cluster);
    cluster.may_stop_brokers = true;
    cluster.annotate(adoption::ADOPT, "confirm");
    cluster
}

#[test]
fn no_broker_starts_until_every_placeholder_has_used_the_store() {
    let mut cluster = confirming();
    while cluster.adopted().len() < 5 {
        assert!(cluster.step());
    }
    cluster.is_running = false;
    let trying = json!({"name": "kafka", "started": false, "state": {"running": {}}});
    let exit = json!({"terminated": {"message": "access denied"}});
    let refused = json!({"name": "kafka", "state": {"waiting": {}}, "lastState": exit});
    for (container, why) in [(trying, "my-cluster-b-4 to start"), (refused, "it exited with: access denied")] {
        cluster
            .namespace
            .set_status(ObjectKind::Pod.named("my-cluster-b-4"), json!({"containerStatuses": [container]}));
        let progress = cluster.ask("confirm");
        assert!(progress.contains(why), "{progress}");
        assert_eq!(programs(&cluster), [false, false]);
    }
}

#[test]
fn a_removed_pause_lets_strimzi_in_only_before_the_point_of_no_return() {
    let unpause = |cluster: &mut Strimzi| cluster.annotate(names::PAUSE, "false");
    let is_locked = |cluster: &Strimzi| {
        let mut pods = cluster.namespace.world.of_kind(ObjectKind::Pod);
        pods.any(|(_, pod)| Pod::of(pod).annotation("strimzi.io/kafka-version") == Some("ottla"))
    };
    let mut cluster = confirming();
    while !programs(&cluster)[1] {
        let mut back = cluster.clone();
        unpause(&mut back);
        assert!(back.ask("confirm").contains("Strimzi takes the nodes back"));
        assert!(!is_locked(&back));
        assert!(cluster.step());
    }
    let is_confirmed = (0..50).any(|_| {
        assert!(is_locked(&cluster));
        unpause(&mut cluster);
        cluster.step();
        cluster.kafka.annotation(adoption::STAGE) == Some(adoption::CONFIRMED)
    });
    assert!(is_confirmed);
    assert_eq!(cluster.kafka.annotation(names::PAUSE), Some("true"));
}

#[test]
fn other_plug_ins_encryption_and_a_changed_store_are_obstacles() {
    assert!(tiered("com.example.Manager").ask("true").contains("reads no other segments (got com.example.Manager)"));
    let start = tiered(PLUGIN);
    for (key, value, why) in
        [("encryption.enabled", "true", "only false"), ("storage.root", "/b", "must stay \"/mnt/a\"")]
    {
        let mut cluster = start.clone();
        cluster.kafka.spec.json_mut().pointer_mut(MANAGER).unwrap()["config"][key] = json!(value);
        let progress = cluster.ask("true");
        assert!(progress.starts_with("Blocked") && progress.contains(why), "{progress}");
    }
}
