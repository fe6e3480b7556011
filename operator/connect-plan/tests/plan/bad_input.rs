//! Mistakes and failures: the condition names the cause and the remedy, and what runs keeps running.

use ottla_model::ObjectKind;
use ottla_model::view::Status;
use ottla_vocabulary::Timestamp;
use serde_json::{Value, json};

use crate::support::{Namespace, assert_state, change, connect, failing, mirror, running};

#[test]
fn a_refused_change_leaves_the_workers_and_their_connectors_alone() {
    const MISSING: &str = "NotReady MissingKubernetesResource";
    let trusting = |certificate: Value| json!({"tls": {"trustedCertificates": [certificate]}});
    let entry = |key: &str| json!({"configMapKeyRef": {"name": "settings", "key": key}});
    let variable = json!({"name": "A", "valueFrom": {"secretKeyRef": {"name": "absent", "key": "a"}}});
    for (fields, state, part) in [
        (json!({"replicas": -1}), "NotReady InvalidResourceException", "spec.replicas"),
        (
            trusting(json!({"secretName": "absent", "certificate": "ca.crt"})),
            MISSING,
            "Secret absent does not exist; create it",
        ),
        (
            trusting(json!({"secretName": "ca", "certificate": "ca.pem"})),
            MISSING,
            "no entry \"ca.pem\" (it has ca.crt, ca.password)",
        ),
        (trusting(json!({"secretName": "ca", "pattern": "*.pem"})), MISSING, "no entry of Secret ca matches \"*.pem\""),
        (
            trusting(json!({"secretName": "ca", "pattern": "*"})),
            MISSING,
            "\"ca.password\" of Secret ca has no certificate",
        ),
        (
            json!({"config": {"a": "${strimzisecrets:other/reader:password}"}}),
            MISSING,
            "must be in the namespace of this",
        ),
        (json!({"config": {"a": "${strimzisecrets:reader}"}}), MISSING, "must name a Secret and an entry"),
        (json!({"config": {"a": "${strimzisecrets:a?b:key}"}}), MISSING, "Secret a?b does not exist"),
        (json!({"externalConfiguration": {"env": [variable]}}), MISSING, "the environment variable A: Secret absent"),
        (
            json!({"externalConfiguration": {"volumes": [{"name": "v", "secret": {"secretName": "absent"}}]}}),
            MISSING,
            "the volume v",
        ),
        (
            json!({"logging": {"type": "external", "valueFrom": entry("absent")}}),
            MISSING,
            "spec.logging: ConfigMap settings has no",
        ),
        (
            json!({"metricsConfig": {"type": "jmxPrometheusExporter", "valueFrom": entry("rules")}}),
            "NotReady InvalidResourceException",
            "must be a configuration of the JMX exporter",
        ),
    ] {
        let (mut namespace, mut connect) = running(connect(&json!({})));
        namespace.put(ObjectKind::ConfigMap.named("settings"), json!({"data": {"rules": "rules: ["}}));
        let before = namespace.world.clone();
        change(&mut connect, &fields);
        let planned = namespace.reconcile(&mut connect);
        assert_state(&connect, state, part);
        assert_eq!(namespace.world, before, "{fields}");
        assert!(planned.api.is_some_and(|api| api.manages_connectors && api.ready == 3), "{fields}");
        assert_eq!(planned.plan.again_at.is_some(), state == MISSING, "{fields}");
    }
}

#[test]
fn a_deleted_secret_is_reported_once_and_its_copy_stays() {
    let (mut namespace, mut mirror) = running(mirror());
    namespace.world.remove(&ObjectKind::Secret.named("reader"));
    let planned = namespace.reconcile(&mut mirror);
    assert_eq!(crate::support::state(&mirror).1.matches("Secret reader does not exist").count(), 1);
    assert!(planned.connectors.is_none() && Status::of(&mirror.status).condition("Runtime").is_some());
    assert_eq!(namespace.entry("my-mirrormaker2-credentials", "_jaas_reader_password"), "first");
}

#[test]
fn foreign_objects_are_not_taken_over() {
    let labelled = json!({"metadata": {"labels": {"strimzi.io/cluster": "my", "strimzi.io/kind": "KafkaConnect"}}});
    for (key, body) in [
        (ObjectKind::Service.named("my-connect-api"), json!({})),
        (ObjectKind::Secret.named("my-connect-credentials"), json!({})),
        (ObjectKind::StrimziPodSet.named("my-connect"), labelled),
    ] {
        let (mut namespace, mut connect) = (Namespace::default(), connect(&json!({})));
        namespace.put(key.clone(), body);
        let planned = namespace.reconcile(&mut connect);
        assert_state(&connect, "NotReady ForeignObject", &key.to_string());
        assert!(planned.plan.actions.is_empty() && planned.api.is_none());
    }
}

#[test]
fn a_worker_that_is_down_says_why() {
    let exited = |name: &str, exit: Value| json!({"name": name, "state": {"waiting": {"reason": "CrashLoopBackOff", "message": "back-off"}}, "lastState": {"terminated": exit}});
    let logged = |log: &str| ("containerStatuses", exited("my-connect", json!({"exitCode": 2, "message": log})));
    let waiting = |reason: &str| json!({"name": "my-connect", "state": {"waiting": {"reason": reason, "message": "no such image"}}});
    let unreachable = "ConnectException: Failed to connect to and describe Kafka cluster.\n\tat a.B(B.java:1)\n\
                       Caused by: TimeoutException: Timed out waiting for a node assignment.\n\t... 3 more\n";
    for ((list, container), state, part) in [
        (
            (
                "initContainerStatuses",
                exited("plugins", json!({"exitCode": 1, "message": "plugin a: the link ../x leads outside.\n"})),
            ),
            "PluginsNotInstalled",
            "spec.build: plugin a: the link ../x leads outside",
        ),
        (("containerStatuses", waiting("ImagePullBackOff")), "ImagePullFailed", "no such image; check the name"),
        (
            ("containerStatuses", exited("my-connect", json!({"exitCode": 137, "reason": "OOMKilled"}))),
            "OutOfMemory",
            "raise spec.resources.limits.memory, or lower",
        ),
        (
            logged("Terminating due to java.lang.OutOfMemoryError: Java heap space"),
            "OutOfMemory",
            "or add workers; if the brokers' listener uses TLS",
        ),
        (logged(unreachable), "BrokersUnreachable", "a node assignment; check that the brokers at kafka:9092 run"),
        (
            logged("INFO a\nConfigException: no class X\n\tat a.B(B.java:1)"),
            "WorkerFailed",
            "exit code 2: ConfigException: no class X;",
        ),
        (
            ("containerStatuses", json!({"name": "my-connect", "state": {"running": {}}})),
            "WorkerUnhealthy",
            "kafka:9092",
        ),
    ] {
        let (mut namespace, mut connect) = running(connect(&json!({})));
        namespace.now = Timestamp(namespace.now.0 + 180_000);
        namespace.patch(&ObjectKind::Pod.named("my-connect-1"), &json!({"status": failing(list, &container)}));
        let planned = namespace.reconcile(&mut connect);
        assert_state(&connect, &format!("NotReady {state}"), part);
        assert!(planned.plan.actions.is_empty() && planned.api.unwrap().ready == 2);
    }
}

#[test]
fn the_failure_of_a_worker_is_not_blamed_on_the_change_that_replaces_it() {
    let (mut namespace, mut connect) = running(connect(&json!({"replicas": 1})));
    let container = json!({"name": "my-connect", "state": {"terminated": {"exitCode": 2, "message": "no class X"}}});
    namespace
        .patch(&ObjectKind::Pod.named("my-connect-0"), &json!({"status": failing("containerStatuses", &container)}));
    namespace.reconcile(&mut connect);
    assert_state(&connect, "NotReady WorkerFailed", "no class X");
    change(&mut connect, &json!({"config": {"offset.flush.interval.ms": 5}}));
    namespace.reconcile(&mut connect);
    assert_state(&connect, "NotReady Updating", "the workers are being updated");
}

#[test]
fn a_worker_that_ran_out_of_memory_is_recalled_for_an_hour() {
    let (mut namespace, mut connect) = running(connect(&json!({})));
    let container =
        json!({"name": "my-connect", "state": {"running": {}}, "lastState": {"terminated": {"reason": "OOMKilled"}}});
    namespace.patch(&ObjectKind::Pod.named("my-connect-1"), &json!({"status": {"containerStatuses": [container]}}));
    for is_recalled in [true, false] {
        namespace.reconcile(&mut connect);
        assert_state(&connect, "Ready", "");
        assert_eq!(connect.status["conditions"].to_string().contains("OutOfMemory"), is_recalled);
        namespace.now = Timestamp(namespace.now.0 + 3_600_000);
    }
}

#[test]
fn a_kubernetes_without_image_volumes_costs_no_worker() {
    let plugins = json!({"plugins": [{"name": "plugin", "artifacts": [{"type": "image", "reference": "plugin:1"}]}]});
    let set = ObjectKind::StatefulSet.named("my-connect");
    for is_refused in [true, false] {
        let (mut namespace, mut connect) = running(connect(&json!({})));
        change(&mut connect, &plugins);
        if is_refused {
            namespace.refused.insert(set.clone(), "volumes[3]: Required value: must specify a volume type".to_owned());
        }
        namespace.reconcile(&mut connect);
        if !is_refused {
            let mut stored = namespace.world.get(&set).unwrap().clone();
            stored["spec"]["template"]["spec"]["volumes"][3].as_object_mut().unwrap().remove("image").unwrap();
            // The shell records what the API server has made of the pod spec.
            let wanted = namespace.plan(&connect).plan.objects.pop().unwrap();
            stored["metadata"]["annotations"]["ottla.io/admitted"] =
                json!(ottla_plan::admitted(&wanted, &stored).unwrap());
            namespace.put(set.clone(), stored);
        }
        namespace.converge(&mut connect);
        assert_state(&connect, "NotReady ImageVolumesUnavailable", "use spec.build instead");
        assert!(namespace.restarted.is_empty());
    }
}

#[test]
fn a_file_for_log4j_1_is_replaced_by_the_default() {
    let (mut namespace, mut connect) = running(connect(&json!({})));
    let entry = json!({"configMapKeyRef": {"name": "logging", "key": "file"}});
    change(&mut connect, &json!({"logging": {"type": "external", "valueFrom": entry}}));
    for (file, is_used) in [("log4j.rootLogger=WARN, CONSOLE", false), ("rootLogger.level=WARN", true)] {
        namespace.put(ObjectKind::ConfigMap.named("logging"), json!({"data": {"file": file}}));
        namespace.converge(&mut connect);
        let rendered =
            namespace.get(ObjectKind::ConfigMap, "my-connect-config")["data"]["log4j2.properties"].as_str().unwrap();
        assert!(rendered.contains(file) == is_used && rendered.contains("monitorInterval=30"), "{rendered}");
        assert_eq!(connect.status["conditions"].to_string().contains("is for Log4j 1"), !is_used);
    }
}
