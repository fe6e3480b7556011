//! Workers with `templatedVolumes`, whose pods the operator creates.

use ottla_model::{ObjectKind, names};
use serde_json::{Value, json};

use crate::support::{annotate, assert_state, change, connect, mirror, running};

fn mounting(volume: &Value) -> Value {
    let container = json!({"volumeMounts": [{"name": "own", "mountPath": "/mnt/own"}]});
    json!({"template": {"pod": {"templatedVolumes": [volume]}, "connectContainer": container}})
}

pub(crate) fn claims() -> Value {
    mounting(&json!({"name": "own", "persistentVolumeClaim": {"claimName": "{nodePodName}-of-{nodeId}"}}))
}

#[test]
fn each_worker_has_its_own_volume_until_the_field_is_removed() {
    for (resource, set, replicas) in [(connect(&json!({})), "my-connect", 3), (mirror(), "my-mirrormaker2", 2)] {
        let (mut namespace, mut resource) = running(resource);
        for (fields, is_templated) in [(claims(), true), (json!({"template": null}), false)] {
            change(&mut resource, &fields);
            namespace.converge(&mut resource);
            assert_state(&resource, "Ready", "");
            assert_eq!(namespace.get(ObjectKind::StatefulSet, set)["spec"]["replicas"] == 0, is_templated);
            for id in 0..replicas {
                let volumes = namespace.get(ObjectKind::Pod, &format!("{set}-{id}"))["spec"]["volumes"].to_string();
                assert_eq!(volumes.contains(&format!("{set}-{id}-of-{id}")), is_templated, "{volumes}");
            }
        }
    }
}

#[test]
fn the_pods_are_scaled_and_rolled_and_replaced_even_during_a_pause() {
    let (mut namespace, mut connect) = running(connect(&claims()));
    change(&mut connect, &json!({"replicas": 2, "config": {"offset.flush.interval.ms": 1000}}));
    namespace.converge(&mut connect);
    assert_eq!(namespace.restarted, ["my-connect-0", "my-connect-1"]);
    annotate(&mut connect, names::PAUSE, "true");
    namespace.world.remove(&ObjectKind::Pod.named("my-connect-0"));
    namespace.patch(&ObjectKind::Pod.named("my-connect-1"), &json!({"status": {"phase": "Failed"}}));
    namespace.converge(&mut connect);
    assert_eq!(Vec::from_iter(namespace.world.pods().map(|(_, pod)| pod.has_ended())), [false; 2]);
}

#[test]
fn a_missing_permission_or_secret_leaves_the_workers_alone() {
    let secrets = mounting(&json!({"name": "own", "secret": {"secretName": "key-{nodeId}"}}));
    for (fields, may_create, expected) in [(claims(), false, "rbac.createPods"), (secrets, true, "Secret key-0")] {
        let (mut namespace, mut connect) = running(connect(&json!({})));
        namespace.may_create_pods = may_create;
        change(&mut connect, &fields);
        assert_eq!(namespace.reconcile(&mut connect).plan.actions, []);
        assert_state(&connect, "NotReady MissingKubernetesResource", expected);
    }
}
