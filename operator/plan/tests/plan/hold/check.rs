//! An upgrade stops when the cluster is less healthy than before.

use ottla_plan::question::ObservedPartition;
use ottla_plan::rules::upgrade::SKIP_CHECK;
use ottla_vocabulary::NodeId;

use super::*;

/// Adds a partition that lacks one replica, and could spare another.
fn fall_behind(namespace: &mut Namespace, name: &str) {
    let (replicas, in_sync) = ([0, 1, 2].map(NodeId).into(), [0, 2].map(NodeId).into());
    namespace.partitions.push(ObservedPartition { name: name.to_owned(), replicas, in_sync, in_sync_min: 1 });
}

fn after_one_node(mut rig: Rig) -> Rig {
    annotate(&mut rig.kafka, RELEASE, "1.1.0");
    rig.restart_one();
    rig
}

#[test]
fn each_new_fault_stops_the_upgrade_until_it_is_gone() {
    type Fault = fn(&mut Namespace);
    let faults: [(Fault, &str); 6] = [
        (|it| fall_behind(it, "orders-0"), "broker 1 has more replicas out of sync than before, such as orders-0"),
        (|it| it.leaderless = ["logs-0".to_owned()].into(), "more partitions than before have no leader"),
        (|it| it.lagging = [NodeId(1)].into(), "controller 1 lacks the latest metadata"),
        (|it| it.silence = Some("timed out".to_owned()), "the brokers do not answer (timed out)"),
        (|it| it.unsettle(PODS[0]), "pod my-cluster-a-1 is not ready"),
        (|it| it.unsettle(PODS[1]), "pod my-cluster-a-2 is not ready"),
    ];
    let begun = after_one_node(Rig::held());
    for (fault, why) in faults {
        let mut rig = begun.clone();
        fault(&mut rig.namespace);
        assert_eq!(rig.run(), NONE);
        rig.assert_says(PENDING, "Checking: ");
        assert_eq!(rig.wait(300_000), NONE);
        rig.assert_says(
            PENDING,
            &format!("CheckFailed: the upgrade to 1.1.0 has stopped after 1 of 3 nodes, because {why}"),
        );
        assert_eq!(rig.kafka.status.json()["release"], "1.0.0");
        rig.namespace = begun.namespace.clone();
        assert_eq!(rig.run(), PODS[1..]);
    }
}

#[test]
fn the_faults_that_a_cluster_had_before_do_not_count() {
    let mut rig = Rig::held();
    fall_behind(&mut rig.namespace, "orders-0");
    rig.namespace.leaderless.insert("logs-0".to_owned());
    let mut rig = after_one_node(rig);
    assert_eq!(rig.clone().run(), PODS[1..]);
    fall_behind(&mut rig.namespace, "orders-1");
    assert_eq!(rig.run(), NONE);
}

#[test]
fn faults_are_recorded_until_the_first_restart() {
    let mut rig = Rig::held();
    rig.namespace.silence = Some("timed out".to_owned());
    assert_eq!(rig.ask(RELEASE, "1.1.0"), NONE);
    rig.namespace.silence = None;
    fall_behind(&mut rig.namespace, "orders-0");
    assert_eq!(rig.run(), PODS);
}

#[test]
fn a_return_that_is_withdrawn_does_not_get_around_the_check() {
    let mut rig = after_one_node(Rig::held());
    fall_behind(&mut rig.namespace, "orders-0");
    annotate(&mut rig.kafka, RELEASE, "1.0.0");
    rig.namespace.reconcile(&mut rig.kafka, &mut rig.pools);
    assert_eq!([rig.ask(RELEASE, "1.1.0"), rig.wait(HOUR_MS)], [NONE; 2]);
    rig.assert_says(PENDING, "CheckFailed");
}

#[test]
fn the_owners_repair_reaches_a_node_of_the_earlier_release() {
    let mut rig = after_one_node(Rig::held());
    rig.namespace.unsettle_with(PODS[2], &json!([{"state": {"waiting": {"reason": "CrashLoopBackOff"}}}]));
    assert_eq!(rig.wait(HOUR_MS), NONE);
    assert_eq!(rig.edit("/kafka/resources", json!({"limits": {"memory": "8Gi"}})), [PODS[2], PODS[0], PODS[1]]);
}

#[test]
fn after_a_crash_the_owner_goes_on_goes_back_or_gives_the_node_more_memory() {
    let mut rig = after_one_node(Rig::held());
    let exit = json!({"terminated": {"reason": "OOMKilled"}});
    let crash = |pod: &mut Value| pod["status"]["containerStatuses"] = json!([{"name": "kafka", "lastState": exit}]);
    rig.namespace.edit(ObjectKind::Pod.named(PODS[0]), crash);
    assert_eq!(rig.ask(SKIP_CHECK, "true"), NONE);
    rig.assert_says("Warning", "must be the version of this upgrade, 1.1.0 (got \"true\")");
    rig.assert_says(
        PENDING,
        "because the node of pod my-cluster-a-1 has exited (OOMKilled); to go on, remove the cause or set the annotation \
         ottla.io/skip-upgrade-check to 1.1.0; to go back, set the annotation ottla.io/release to 1.0.0",
    );
    assert_eq!(rig.clone().ask(SKIP_CHECK, "1.1.0"), PODS[1..]);
    assert_eq!(rig.clone().edit("/kafka/resources", json!({"limits": {"memory": "8Gi"}})), PODS);
    assert_eq!(rig.ask(RELEASE, "1.0.0"), PODS[..1]);
    rig.assert_runs("1.0.0");
}

#[test]
fn a_release_that_does_not_start_is_replaced_by_the_next() {
    let mut rig = Rig::held();
    rig.namespace.is_without_image = true;
    let mut rig = after_one_node(rig);
    assert_eq!(rig.wait(HOUR_MS), NONE);
    rig.assert_says(PENDING, "pod my-cluster-a-1 is not ready (ErrImagePull)");
    rig.namespace.is_without_image = false;
    let mut corrected = rig.clone();
    corrected.namespace.settings.image = "mirrored:1.1.0".to_owned();
    assert_eq!([corrected.run(), corrected.wait(HOUR_MS)].concat(), PODS);
    rig.install("1.1.1");
    assert_eq!([rig.ask(RELEASE, "1.1.1"), rig.wait(HOUR_MS)].concat(), PODS);
    rig.assert_runs("1.1.1");
    assert_eq!(rig.ask(RELEASE, "1.0.0"), PODS);
}
