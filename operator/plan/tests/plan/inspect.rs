//! Objects that Kubernetes would reject, or that are too large.

use ottla_model::view::StatefulSet;
use ottla_model::{Object, ObjectKind};
use ottla_plan::inspect::inspect;
use ottla_plan::rules::pool_size::data_bytes;
use ottla_plan::validate::pods_made;
use serde_json::{Value, json};

fn object(kind: ObjectKind, name: &str, spec: &Value) -> Object {
    Object { key: kind.named(name), body: json!({"metadata": {"name": name}, "spec": spec}) }
}

#[test]
fn invalid_objects_are_found() {
    let set = object(
        ObjectKind::StatefulSet,
        &"s".repeat(60),
        &json!({
            "selector": {"matchLabels": {"a": "b"}},
            "serviceName": "absent",
            "template": {
                "metadata": {"labels": {"a": "c", "long": "x".repeat(64)}},
                "spec": {
                    "serviceAccountName": "absent",
                    "volumes": [
                        {"name": "v"},
                        {"name": "v"},
                        {"name": "node-certificates", "secret": {"secretName": "absent"}},
                    ],
                    "containers": [{
                        "name": "kafka",
                        "volumeMounts": [{"name": "w", "mountPath": "/a"}, {"name": "v", "mountPath": "/a"}],
                        "ports": [{"name": "p", "containerPort": 1}, {"name": "p", "containerPort": 2}],
                    }],
                },
            },
        }),
    );
    let service = object(
        ObjectKind::Service,
        "service",
        &json!({"selector": {"a": "d"}, "ports": [{"name": "sixteen-letters-", "port": 1}]}),
    );
    let faults = inspect(&[set.clone(), service, set]).join("\n");
    for expected in [
        "is planned twice",
        "has more than 52 characters",
        "the label long of",
        "does not select its own pods",
        "names a service that is not planned",
        "names a service account that is not planned",
        "has two volumes named v",
        "mounts certificates that are not planned",
        "mounts w, and no volume has that name",
        "mounts two volumes at /a",
        "has the port p (2) twice",
        "the port name sixteen-letters- of Service service has more than 15 characters",
        "Service service selects no planned pod",
    ] {
        assert!(faults.contains(expected), "{expected} is missing in\n{faults}");
    }
}

#[test]
fn the_values_of_a_secret_count_as_decoded() {
    let body = json!({"data": {"one": "YQ==", "two": "YWI=", "three": "YWJj"}});
    let bytes = |kind: ObjectKind| data_bytes(&Object { key: kind.named("a"), body: body.clone() });
    assert_eq!([ObjectKind::Secret, ObjectKind::ConfigMap].map(bytes), [6, 12]);
}

#[test]
fn a_huge_stateful_set_neither_fills_memory_nor_overflows() {
    for (start, expected) in [(7, 1000), (i32::MAX - 2, 2)] {
        let set = json!({"spec": {"ordinals": {"start": start}, "replicas": i32::MAX}});
        assert_eq!(pods_made(("pool", StatefulSet::of(&set))).len(), expected);
    }
}
