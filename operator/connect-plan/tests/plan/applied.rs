//! Workers that do not run their spec: what they claim, and what is still done for their connectors.

use ottla_connect_plan::model::State;
use ottla_crds::raw::WorkerResource;
use serde_json::json;

use crate::support::{Namespace, annotate, assert_state, change, connect, failing, mirror, running};

const SOURCE: &str = "east->west.MirrorSourceConnector";

/// Reconciles a new resource beside another one, and returns it.
fn beside(other: &WorkerResource, mut new: WorkerResource) -> WorkerResource {
    let mut namespace = Namespace::default();
    namespace.secret("reader", &[("password", "first")]);
    namespace.others = vec![other.clone()];
    new.metadata.name = Some("new".to_owned());
    namespace.converge(&mut new);
    new
}

#[test]
fn a_group_is_claimed_until_its_workers_are_gone() {
    let moved =
        json!({"groupId": "g", "configStorageTopic": "c", "offsetStorageTopic": "o", "statusStorageTopic": "s"});
    for obstacle in ["paused", "refused", "stopping"] {
        let (mut namespace, mut old) = running(connect(&json!({})));
        change(&mut old, &moved);
        match obstacle {
            "paused" => annotate(&mut old, "strimzi.io/pause-reconciliation", "true"),
            "refused" => change(&mut old, &json!({"replicas": -1})),
            _ => namespace.are_pods_slow = true,
        }
        namespace.converge(&mut old);
        let new = beside(&old, connect(&json!({})));
        assert_state(&new, "NotReady ResourceConflict", "already uses the group connect-cluster");

        annotate(&mut old, "strimzi.io/pause-reconciliation", "false");
        change(&mut old, &json!({"replicas": 3}));
        namespace.are_pods_slow = false;
        namespace.converge(&mut old);
        assert_state(&beside(&old, new), "Ready", "");
    }
}

#[test]
fn topics_are_claimed_while_a_connector_still_copies_them() {
    let (mut namespace, mut old) = running(mirror());
    old.status["connectors"] = json!([{"name": SOURCE, "connector": {"state": "RUNNING"}}]);
    old.spec["mirrors"][0]["topicsPattern"] = json!("payments");
    annotate(&mut old, "strimzi.io/pause-reconciliation", "true");
    namespace.converge(&mut old);
    let mut new = mirror();
    new.spec["mirrors"][0]["topicsPattern"] = json!("orders");
    let target =
        json!({"groupId": "g", "configStorageTopic": "c", "offsetStorageTopic": "o", "statusStorageTopic": "s"});
    change(&mut new, &json!({"target": target}));
    assert_state(&beside(&old, new), "NotReady ResourceConflict", "every record would arrive twice");
}

#[test]
fn workers_start_only_after_a_mirror_has_excluded_their_storage_topics() {
    let mut mirror = mirror();
    let policy = json!({"replication.policy.class": "org.apache.kafka.connect.mirror.IdentityReplicationPolicy"});
    mirror.spec["mirrors"][0]["sourceConnector"]["config"] = policy;
    let (mut namespace, mut mirror) = running(mirror);
    mirror.status["connectors"] = json!([{"name": SOURCE, "connector": {"state": "RUNNING"}}]);
    let new = beside(&mirror, connect(&json!({"bootstrapServers": "west:9092"})));
    assert_state(&new, "NotReady ResourceConflict", "connect-cluster-configs must not be written by a mirror");
    namespace.others = vec![new.clone()];
    namespace.converge(&mut mirror);
    assert_state(&beside(&mirror, new), "Ready", "");
}

#[test]
fn workers_start_beside_a_migration_which_keeps_copying_their_storage_topics() {
    let mut mirror = mirror();
    let source = mirror.spec["mirrors"][0]["source"].take();
    mirror.spec["mirrors"][0] = json!({"source": source, "sourceConnector": {"config": {"ottla.migration": true}}});
    let (mut namespace, mut mirror) = running(mirror);
    mirror.status["connectors"] = json!([{"name": SOURCE, "connector": {"state": "RUNNING"}}]);
    let before = mirror.status["applied"]["connectors"][0].clone();
    assert_eq!(before["name"], SOURCE);
    let new = beside(&mirror, connect(&json!({"bootstrapServers": "west:9092"})));
    assert_state(&new, "Ready", "");
    namespace.others = vec![new];
    namespace.converge(&mut mirror);
    assert_eq!(mirror.status["applied"]["connectors"][0], before);
}

#[test]
fn an_alias_changes_only_after_its_connector_was_removed() {
    for alias in ["/target/alias", "/mirrors/0/source/alias"] {
        let (mut namespace, mut mirror) = running(mirror());
        for replicas in [2, 0] {
            change(&mut mirror, &json!({"replicas": replicas}));
            namespace.converge(&mut mirror);
            let mut renamed = mirror.clone();
            *renamed.spec.pointer_mut(alias).unwrap() = json!("other");
            assert!(namespace.converge(&mut renamed).iter().all(|planned| planned.connectors.is_none()));
            assert_state(&renamed, "NotReady InvalidResourceException", &format!("not have the offsets of {SOURCE}"));
        }
        mirror.spec["mirrors"][0].as_object_mut().unwrap().remove("sourceConnector");
        namespace.converge(&mut mirror);
        *mirror.spec.pointer_mut(alias).unwrap() = json!("other");
        mirror.spec["mirrors"][0]["sourceConnector"] = json!({});
        namespace.converge(&mut mirror);
        assert_state(&mirror, "Ready", "");
    }
}

#[test]
fn a_mirror_of_another_cluster_may_replace_one() {
    let (mut namespace, mut mirror) = running(mirror());
    mirror.spec["mirrors"][0]["source"] = json!({"alias": "north", "bootstrapServers": "north:9092"});
    namespace.converge(&mut mirror);
    assert_state(&mirror, "Ready", "");
}

#[test]
fn the_connectors_of_a_refused_or_stuck_mirror_are_held() {
    for obstacle in [json!({"replicas": -1}), json!({"resources": {"limits": {"memory": "1Mi"}}})] {
        let (mut namespace, mut mirror) = running(mirror());
        namespace.new_status = failing("containerStatuses", &json!({}));
        change(&mut mirror, &obstacle);
        mirror.spec["mirrors"][0]["sourceConnector"]["state"] = json!("stopped");
        let planned = namespace.converge(&mut mirror).pop().unwrap();
        let held: Vec<_> = planned.held.iter().flatten().map(|one| (one.name.as_str(), one.state)).collect();
        assert_eq!((held, planned.connectors.is_none()), (vec![(SOURCE, State::Stopped)], true), "{obstacle}");
    }
}

#[test]
fn the_connectors_of_a_conflicting_mirror_are_held_unless_its_workers_share_their_group() {
    let (mut namespace, mut mirror) = running(mirror());
    for (group, is_held) in [("taken", true), ("mirror", false)] {
        let (_, mut other) = running(connect(&json!({"bootstrapServers": "west:9092", "groupId": group})));
        other.metadata.name = Some("first".to_owned());
        namespace.others = vec![other];
        change(&mut mirror, &json!({"target": {"groupId": group}}));
        let planned = namespace.converge(&mut mirror).pop().unwrap();
        assert_state(&mirror, "NotReady ResourceConflict", "");
        assert_eq!(planned.held.is_some(), is_held, "{group}");
    }
}
