//! A resource becomes ready, stays quiet, and leaves the objects of others alone.

use ottla_crds::Kind;
use ottla_crds::raw::Kafka;
use ottla_model::{Object, ObjectKind};
use ottla_plan::{Action, Plan, plan_kafka};
use serde_json::json;

use crate::support::{Namespace, annotate, assert_state, change, connect, mirror, resource, running};

#[test]
fn every_kind_becomes_ready_and_then_writes_nothing() {
    let old = json!({
        "replicas": 1, "include": ".*",
        "consumer": {"bootstrapServers": "east:9092", "groupId": "old"}, "producer": {"bootstrapServers": "west:9092"},
    });
    let kinds = [
        (connect(&json!({"jmxOptions": {"authentication": {"type": "password"}}})), "connect"),
        (resource(Kind::KafkaConnectS2I, json!({"bootstrapServers": "kafka:9092"})), "connect"),
        (mirror(), "mirrormaker2"),
        (resource(Kind::KafkaMirrorMaker, old), "mirror-maker"),
    ];
    for (resource, suffix) in kinds {
        let (namespace, resource) = running(resource);
        let planned = namespace.plan(&resource);
        assert!(planned.plan.is_settled() && planned.plan.status == resource.status, "{}", planned.plan);
        assert_eq!(resource.status["url"], format!("http://my-{suffix}-api.streams.svc:8083"));
        assert_eq!(resource.status["observedGeneration"], 1);
        assert_eq!(planned.connectors.is_some(), resource.kind.is_mirror());
        assert!(namespace.restarted.is_empty());
    }
}

#[test]
fn a_new_generation_is_observed_as_ready_only_when_all_workers_have_it() {
    let (mut namespace, mut connect) = running(connect(&json!({})));
    change(&mut connect, &json!({"config": {"offset.flush.interval.ms": 1000}}));
    for planned in namespace.converge(&mut connect) {
        assert_eq!(planned.plan.status["conditions"][0]["type"], "Ready");
        assert_eq!(planned.plan.status["observedGeneration"] == 2, planned.plan.is_settled());
    }
}

#[test]
fn workers_have_strimzis_labels_and_count_as_updated_after_a_change_in_place() {
    let (mut namespace, mut connect) = running(connect(&json!({})));
    change(&mut connect, &json!({"template": {"pod": {"metadata": {"labels": {"team": "a"}}}}}));
    namespace.converge(&mut connect);
    namespace.patch(&ObjectKind::StatefulSet.named("my-connect"), &json!({"status": {"updateRevision": "next"}}));
    namespace.converge(&mut connect);
    let pod = namespace.world.pod("my-connect-0").unwrap();
    let keys = ["strimzi.io/pod-name", "strimzi.io/controller-name", "controller-revision-hash"];
    assert_eq!(keys.map(|key| pod.label(key)), ["my-connect-0", "my-connect", "next"].map(Some));
    assert!(namespace.restarted.is_empty());
}

#[test]
fn scaling_restarts_nothing_and_zero_workers_have_no_url() {
    let (mut namespace, mut connect) = running(connect(&json!({})));
    connect.status["connectorPlugins"] = json!([{"class": "File"}]);
    for replicas in [5, 0, 1] {
        change(&mut connect, &json!({"replicas": replicas}));
        namespace.converge(&mut connect);
        assert_state(&connect, "Ready", "");
        assert_eq!(namespace.world.of_kind(ObjectKind::Pod).count(), replicas);
        assert_eq!(connect.status["replicas"], replicas);
        assert_eq!(connect.status["url"].is_string(), 0 < replicas);
        assert_eq!(connect.status["connectorPlugins"].is_array(), replicas == 5);
    }
    assert!(namespace.restarted.is_empty());
}

#[test]
fn a_paused_resource_is_left_alone() {
    let (mut namespace, mut connect) = running(connect(&json!({})));
    annotate(&mut connect, "strimzi.io/pause-reconciliation", "true");
    change(&mut connect, &json!({"replicas": 1}));
    let planned = namespace.reconcile(&mut connect);
    assert_state(&connect, "ReconciliationPaused", "");
    assert!(planned.plan.actions.is_empty() && planned.api.is_none());
}

#[test]
fn pods_get_their_racks_even_while_the_resource_is_refused() {
    let (mut namespace, mut connect) = running(connect(&json!({"rack": {"topologyKey": "zone"}})));
    change(&mut connect, &json!({"replicas": -1}));
    namespace.world.remove(&ObjectKind::Pod.named("my-connect-1"));
    namespace.converge(&mut connect);
    for pod in ["my-connect-0", "my-connect-1"] {
        assert_eq!(namespace.get(ObjectKind::Pod, pod)["metadata"]["labels"]["zone"], format!("zone-of-node-of-{pod}"));
    }
}

#[test]
fn a_native_mirror_waits_for_its_rack_without_the_java_image() {
    let mut with_rack = mirror();
    change(&mut with_rack, &json!({"rack": {"topologyKey": "zone"}}));
    let (namespace, _) = running(with_rack);
    let set = namespace.get(ObjectKind::StatefulSet, "my-mirrormaker2");
    let waiter = &set["spec"]["template"]["spec"]["initContainers"][0];
    assert_eq!(waiter["image"], namespace.settings.mirror_image);
    assert_eq!(waiter["command"], json!(["/ottla-connect", "await-rack", "--seconds=120", "/opt/kafka/init/rack.id"]));
}

fn plan_of_kafka(namespace: &Namespace) -> Plan {
    let listeners = json!([{"name": "plain", "port": 9092, "type": "internal", "tls": false}]);
    let spec = json!({"kafka": {"replicas": 1, "listeners": listeners, "storage": {"type": "ephemeral"}}});
    let mut kafka = Kafka::new("streams", "my", spec);
    kafka.metadata.uid = Some("6f1c2c1e-7c55-4c0e-9d0f-2f6f0a3c9b11".to_owned());
    let mut world = namespace.world.clone();
    loop {
        let plan = plan_kafka(&kafka, &[], &world, &namespace.settings, namespace.now);
        if plan.questions.is_empty() {
            return plan;
        }
        plan.questions.iter().for_each(|question| world.learn(question.clone(), namespace.answer(question)));
    }
}

#[test]
fn a_kafka_and_workers_of_the_same_name_do_not_see_each_other() {
    let steps = |plan: &Plan| plan.actions.iter().map(Action::to_string).collect::<Vec<_>>();
    // Pods that wait for their rack, which the plan of the Kafka would label if it took them for its own.
    let (mut namespace, mut connect) = (Namespace::default(), connect(&json!({"rack": {"topologyKey": "zone"}})));
    namespace.reconcile(&mut connect);
    let (alone, beside) = (plan_of_kafka(&Namespace::default()), plan_of_kafka(&namespace));
    assert_eq!((steps(&alone), &alone.status), (steps(&beside), &beside.status));

    beside.actions.iter().for_each(|action| namespace.act(action));
    namespace.settle();
    namespace.secret("reader", &[("password", "first")]);
    let of_kafka = |namespace: &Namespace| -> Vec<Object> {
        let all = namespace.world.iter().filter(|(_, body)| body["metadata"]["labels"]["strimzi.io/kind"] == "Kafka");
        all.map(|(key, body)| Object { key: key.clone(), body: body.clone() }).collect()
    };
    let (before, mut mirror) = (of_kafka(&namespace), mirror());
    assert!(before.iter().any(|object| object.key.kind == ObjectKind::Pod));
    namespace.converge(&mut mirror);
    let api = namespace.converge(&mut connect).pop().unwrap().api.unwrap();
    assert_eq!((api.ready, of_kafka(&namespace)), (3, before));
    assert!(namespace.plan(&mirror).plan.is_settled());
    assert!(steps(&plan_of_kafka(&namespace)).iter().all(|step| !step.contains("connect") && !step.contains("mirror")));
}

#[test]
fn a_pause_does_not_erase_a_lost_conflict() {
    let (mut namespace, mut connect) = running(connect(&json!({})));
    connect.status["conditions"] = json!([{"type": "NotReady", "status": "True", "reason": "ResourceConflict"}]);
    annotate(&mut connect, "strimzi.io/pause-reconciliation", "true");
    namespace.converge(&mut connect);
    assert_state(&connect, "ReconciliationPaused", "");
    assert_eq!(connect.status["conditions"][1]["reason"], "ResourceConflict");
}

#[test]
fn workers_that_return_are_told_which_connectors_may_run() {
    let (mut namespace, mut connect) = running(connect(&json!({})));
    let list = |namespace: &Namespace| {
        namespace.world.named(ObjectKind::ConfigMap, "my-connect-config").unwrap()["data"]["start-list.json"].clone()
    };
    for (name, cluster, state) in [
        ("kept", "my", "running"),
        ("stopped", "my", "stopped"),
        ("moved", "other", "running"),
        ("unlabeled", "", "stopped"),
    ] {
        let metadata = json!({"name": name, "labels": {"strimzi.io/cluster": cluster}});
        let connector = json!({"metadata": metadata, "spec": {"class": "File", "state": state}});
        namespace.connectors.push(serde_json::from_value(connector).unwrap());
    }
    assert!(list(&namespace).is_null());
    change(&mut connect, &json!({"replicas": 0}));
    namespace.converge(&mut connect);
    assert_eq!(list(&namespace), r#"["kept","unlabeled"]"#);
    annotate(&mut connect, "strimzi.io/use-connector-resources", "false");
    namespace.converge(&mut connect);
    assert!(list(&namespace).is_null());
}

#[test]
fn the_start_list_goes_without_a_restart_once_a_worker_is_up_even_if_the_resource_is_paused_or_refused() {
    for (pause, replicas) in [("false", 3), ("true", 3), ("false", -1)] {
        let (mut namespace, mut connect) = running(connect(&json!({})));
        let mut has_list = |connect: &mut _, readiness: &str| {
            let status = json!({"status": {"conditions": [{"type": "Ready", "status": readiness}]}});
            (0..3)
                .for_each(|ordinal| namespace.patch(&ObjectKind::Pod.named(format!("my-connect-{ordinal}")), &status));
            namespace.converge(connect);
            namespace.get(ObjectKind::ConfigMap, "my-connect-config")["data"]["start-list.json"].is_string()
        };
        assert!(has_list(&mut connect, "False"));
        annotate(&mut connect, "strimzi.io/pause-reconciliation", pause);
        change(&mut connect, &json!({"replicas": replicas}));
        assert!(has_list(&mut connect, "False"));
        assert!(!has_list(&mut connect, "True"), "{pause}, {replicas}");
        assert!(namespace.restarted.is_empty());
    }
}
