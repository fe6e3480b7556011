//! Changes of CPU and memory under `strimzi.io/in-place-resizing`.

use ottla_crds::raw::WorkerResource;
use ottla_model::{ObjectKind, names};
use ottla_plan::rules::resources::UNKNOWN;
use serde_json::{Value, json};

use crate::support::{Namespace, annotate, assert_state, change, connect, mirror, running};

fn limit(name: &str, amount: Option<&str>) -> Value {
    json!({"resources": {"limits": {name: amount}}})
}

fn resizable(mut resource: WorkerResource) -> (Namespace, WorkerResource) {
    change(&mut resource, &json!({"resources": {"limits": {"cpu": "2", "memory": "2Gi"}}}));
    let (mut namespace, mut resource) = running(resource);
    annotate(&mut resource, "strimzi.io/in-place-resizing", "true");
    namespace.converge(&mut resource);
    assert_eq!(namespace.restarted, [""; 0]);
    (namespace, resource)
}

#[test]
fn workers_restart_only_if_a_resize_would_not_take_effect() {
    let plain = || connect(&json!({}));
    let fixed_heap = || connect(&json!({"jvmOptions": {"-Xmx": "512m"}}));
    for (resource, fields, restarts) in [
        (plain(), limit("cpu", Some("3")), 0),
        (mirror(), limit("cpu", Some("1")), 0),
        (fixed_heap(), limit("memory", Some("3Gi")), 0),
        (fixed_heap(), limit("memory", Some("1Gi")), 3),
        (plain(), limit("memory", Some("3Gi")), 3),
        (plain(), limit("cpu", None), 3),
        (plain(), json!({"resources": {"limits": {"cpu": "3"}}, "jvmOptions": {"-Xms": "64m"}}), 3),
    ] {
        let (mut namespace, mut resource) = resizable(resource);
        change(&mut resource, &fields);
        namespace.converge(&mut resource);
        assert_state(&resource, "Ready", "");
        assert_eq!(namespace.restarted.len(), restarts, "{fields}");
        for (_, pod) in namespace.world.of_kind(ObjectKind::Pod) {
            assert_eq!(pod["spec"]["containers"][0]["resources"]["limits"], resource.spec["resources"]["limits"]);
        }
    }
}

#[test]
fn a_worker_without_room_restarts_unless_it_may_wait() {
    for (reason, waits, restarts) in [("Deferred", "false", 1), ("Deferred", "true", 0), ("Infeasible", "true", 1)] {
        let (mut namespace, mut connect) = resizable(connect(&json!({})));
        annotate(&mut connect, "strimzi.io/in-place-resizing-wait-for-deferred", waits);
        change(&mut connect, &limit("cpu", Some("3")));
        namespace.converge(&mut connect);
        let pending = json!({"type": "PodResizePending", "status": "True", "reason": reason});
        let status = json!({"conditions": [{"type": "Ready", "status": "True"}, pending]});
        namespace.patch(&ObjectKind::Pod.named("my-connect-1"), &json!({"status": status}));
        namespace.converge(&mut connect);
        assert_eq!(namespace.restarted.len(), restarts, "{reason} {waits}");
    }
}

#[test]
fn an_unfinished_resize_restarts_only_a_worker_that_lacks_the_wanted_resources() {
    for (cpu, restarts) in [("2", 0), ("3", 1)] {
        let (mut namespace, mut connect) = resizable(connect(&json!({})));
        let mark = json!({"metadata": {"annotations": {(names::REVISION): UNKNOWN}}});
        namespace.patch(&ObjectKind::Pod.named("my-connect-1"), &mark);
        change(&mut connect, &limit("cpu", Some(cpu)));
        namespace.converge(&mut connect);
        assert_eq!(namespace.restarted.len(), restarts, "{cpu}");
    }
}

#[test]
fn the_condition_of_an_earlier_resize_restarts_no_worker() {
    let (mut namespace, mut connect) = resizable(connect(&json!({})));
    let resources = &namespace.get(ObjectKind::Pod, "my-connect-1")["spec"]["containers"][0]["resources"];
    let pending = json!({"type": "PodResizePending", "status": "True", "reason": "Infeasible"});
    let status = json!({
        "conditions": [{"type": "Ready", "status": "True"}, pending],
        "containerStatuses": [{"name": "my-connect", "resources": resources}],
    });
    namespace.patch(&ObjectKind::Pod.named("my-connect-1"), &json!({"status": status}));
    namespace.converge(&mut connect);
    assert_eq!(namespace.restarted, [""; 0]);
}
