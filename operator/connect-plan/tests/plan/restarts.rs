//! Which changes restart workers, and in which order.

use std::collections::BTreeSet;

use ottla_model::ObjectKind;
use ottla_model::view::{Meta, Status};
use ottla_vocabulary::Timestamp;
use serde_json::{Value, json};

use crate::support::{
    CERTIFICATE, Namespace, annotate, assert_state, change, connect, failing, mirror, ready, running,
};

const ALL: [&str; 3] = ["my-connect-0", "my-connect-1", "my-connect-2"];

fn starting() -> Value {
    failing("containerStatuses", &json!({"name": "my-connect", "state": {"waiting": {"reason": "ContainerCreating"}}}))
}

#[test]
fn only_what_a_worker_reads_once_restarts_it() {
    for (fields, restarts) in [
        (json!({"config": {"offset.flush.interval.ms": 1000}}), true),
        (json!({"resources": {"limits": {"memory": "1Gi"}}}), true),
        (json!({"metrics": {"lowercaseOutputName": true}}), true),
        (json!({"logging": {"type": "inline", "loggers": {"rootLogger.level": "DEBUG"}}}), false),
        (json!({"template": {"pod": {"metadata": {"labels": {"team": "data"}}}}}), false),
        (json!({"template": {"serviceAccount": {"metadata": {"labels": {"viz.linkerd.io/a": "b"}}}}}), false),
    ] {
        let (mut namespace, mut connect) = running(connect(&json!({})));
        let before = namespace.world.clone();
        change(&mut connect, &fields);
        namespace.converge(&mut connect);
        assert_state(&connect, "Ready", "");
        assert_ne!(namespace.world, before, "{fields}");
        assert_eq!(namespace.restarted, ALL[..if restarts { 3 } else { 0 }], "{fields}");
        let label = Meta::of(namespace.get(ObjectKind::Pod, ALL[2])).label("team");
        assert_eq!(label.is_some(), fields["template"]["pod"].is_object());
    }
}

#[test]
fn a_key_of_a_mesh_restarts_workers_when_it_changes() {
    let meshed =
        |text: &str| json!({"template": {"pod": {"metadata": {"annotations": {"proxy.istio.io/config": text}}}}});
    let (mut namespace, mut connect) = running(connect(&meshed("a")));
    change(&mut connect, &meshed("b"));
    namespace.converge(&mut connect);
    assert_eq!(namespace.restarted, ALL);
}

#[test]
fn a_changed_entry_of_a_secret_restarts_workers_and_any_other_entry_does_not() {
    let variable = json!({"name": "PASSWORD", "valueFrom": {"secretKeyRef": {"name": "reader", "key": "password"}}});
    let tls = json!({"trustedCertificates": [{"secretName": "ca", "pattern": "*.crt"}]});
    let (mut namespace, mut connect) =
        running(connect(&json!({"tls": tls, "template": {"connectContainer": {"env": [variable]}}})));
    namespace.secret("ca", &[("ca.crt", CERTIFICATE), ("ca.password", "changed")]);
    namespace.converge(&mut connect);
    assert!(namespace.restarted.is_empty());
    namespace.secret("ca", &[("ca.crt", CERTIFICATE), ("ca-old.crt", CERTIFICATE)]);
    namespace.converge(&mut connect);
    assert_eq!(namespace.entry("my-connect-credentials", "_ca.crt"), format!("{CERTIFICATE}\n{CERTIFICATE}\n"));
    assert_eq!(namespace.restarted, ALL);
    namespace.secret("reader", &[("password", "second")]);
    namespace.converge(&mut connect);
    assert_eq!(namespace.restarted, [ALL, ALL].concat());
}

#[test]
fn a_bad_change_takes_down_one_worker_and_its_repair_starts_with_that_one() {
    let (mut namespace, mut connect) = running(connect(&json!({})));
    namespace.new_status = starting();
    change(&mut connect, &json!({"image": "bad"}));
    namespace.converge(&mut connect);
    assert_eq!(namespace.restarted, [ALL[0]]);
    assert_state(&connect, "Ready", "");
    namespace.now = Timestamp(namespace.now.0 + 300_000);
    namespace.converge(&mut connect);
    assert_state(&connect, "NotReady Updating", "waiting for pod my-connect-0 to become ready: ContainerCreating");

    namespace.patch(&ObjectKind::Pod.named(ALL[0]), &json!({"status": ready()}));
    namespace.converge(&mut connect);
    namespace.new_status = ready();
    change(&mut connect, &json!({"image": "good"}));
    namespace.converge(&mut connect);
    assert_eq!(namespace.restarted, [ALL[0], ALL[1], ALL[1], ALL[0], ALL[2]]);
    assert_state(&connect, "Ready", "");
}

#[test]
fn an_annotation_restarts_each_pod_once() {
    let (mut namespace, mut connect) = running(connect(&json!({})));
    let request = json!({"metadata": {"annotations": {"strimzi.io/manual-rolling-update": "true"}}});
    namespace.patch(&ObjectKind::Pod.named(ALL[1]), &request);
    namespace.converge(&mut connect);
    namespace.patch(&ObjectKind::StatefulSet.named("my-connect"), &request);
    namespace.converge(&mut connect);
    assert_eq!(namespace.restarted, [ALL[1], ALL[0], ALL[1], ALL[2]]);
}

#[test]
fn nothing_restarts_while_its_configuration_cannot_be_written() {
    let (mut namespace, mut connect) = running(connect(&json!({})));
    namespace.refused.insert(ObjectKind::ConfigMap.named("my-connect-config"), "over quota".to_owned());
    change(&mut connect, &json!({"config": {"offset.flush.interval.ms": 1000}}));
    namespace.converge(&mut connect);
    assert_state(&connect, "NotReady KubernetesClientException", "ConfigMap my-connect-config: over quota");
    assert!(namespace.restarted.is_empty());
    assert_eq!(connect.status["observedGeneration"], 2);
}

#[test]
fn workers_of_two_runtimes_never_run_together() {
    let (mut namespace, mut mirror) = running(mirror());
    assert_eq!(Status::of(&mirror.status).condition("Runtime").unwrap().reason(), "Native");
    annotate(&mut mirror, "ottla.io/runtime", "java");
    namespace.are_pods_slow = true;
    for planned in namespace.converge(&mut mirror) {
        assert_eq!(planned.connectors, None);
    }
    assert_state(&mirror, "NotReady Updating", "because the runtime has changed");
    for pod in ["my-mirrormaker2-0", "my-mirrormaker2-1"] {
        let pods = namespace.world.of_kind(ObjectKind::Pod);
        let runtimes: BTreeSet<_> = pods.map(|(_, pod)| Meta::of(pod).annotation("ottla.io/worker-runtime")).collect();
        assert_eq!(runtimes, BTreeSet::from([Some("native")]));
        namespace.world.remove(&ObjectKind::Pod.named(pod));
        namespace.converge(&mut mirror);
    }
    assert_state(&mirror, "Ready", "");
    assert_eq!(mirror.status["runtime"], "java");
    let container = &namespace.get(ObjectKind::Pod, "my-mirrormaker2-1")["spec"]["containers"][0];
    assert_eq!(container["image"], "localhost/ottla/connect:current");
}

#[test]
fn a_new_group_or_the_recreate_strategy_stops_all_workers_first() {
    let recreate = json!({"image": "new", "template": {"deployment": {"deploymentStrategy": "Recreate"}}});
    for fields in [json!({"groupId": "other"}), recreate] {
        let (mut namespace, mut connect) = running(connect(&json!({})));
        change(&mut connect, &fields);
        namespace.reconcile(&mut connect);
        assert_eq!(namespace.world.of_kind(ObjectKind::Pod).count(), 0);
        namespace.converge(&mut connect);
        assert_eq!(namespace.world.of_kind(ObjectKind::Pod).count(), 3);
    }
}

#[test]
fn connectors_of_a_mirror_hold_no_password_and_wait_for_the_workers_to_have_it() {
    let (mut namespace, mut mirror) = running(mirror());
    namespace.secret("reader", &[("password", r#"se"cr\et"#)]);
    let plans = namespace.converge(&mut mirror);
    // The connectors do not wait for the labels of the last pod.
    assert!(plans.iter().all(|planned| planned.connectors.is_some() == planned.plan.are_brokers_at_rest()));
    let connectors = plans.last().unwrap().connectors.as_ref().unwrap();
    let jaas = &connectors[0].config["source.cluster.sasl.jaas.config"];
    assert!(jaas.contains(r#"password="${strimzidir:/opt/kafka/credentials:_jaas_reader_password}""#), "{jaas}");
    assert_eq!(namespace.entry("my-mirrormaker2-credentials", "_jaas_reader_password"), r#"se\"cr\\et"#);
}

#[test]
fn only_a_quoted_jaas_value_is_escaped() {
    let (whole, entry) = (r#"Module required password="x";"#, "${strimzisecrets:user:jaas}");
    for (setting, file, expected) in [
        (entry.to_owned(), "user_jaas", whole),
        (format!(r#"Module required a="\"" {entry}"#), "user_jaas", whole),
        (format!(r#"Module required a="'" b="{entry}";"#), "_jaas_user_jaas", r#"Module required password=\"x\";"#),
    ] {
        let (mut namespace, mut connect) = running(connect(&json!({})));
        namespace.secret("user", &[("jaas", whole)]);
        let login = json!({"type": "custom", "sasl": true, "config": {"sasl.jaas.config": setting}});
        change(&mut connect, &json!({"authentication": login}));
        namespace.converge(&mut connect);
        assert_eq!(namespace.entry("my-connect-credentials", file), expected);
    }
}

#[test]
fn a_mirror_keeps_the_files_that_its_connectors_name_until_the_workers_have_restarted() {
    let (mut namespace, mut mirror) = running(mirror());
    namespace.secret("other", &[("password", "second")]);
    mirror.spec["mirrors"][0]["source"]["authentication"]["passwordSecret"]["secretName"] = json!("other");
    let secret = "my-mirrormaker2-credentials";
    namespace.new_status = starting();
    namespace.converge(&mut mirror);
    let files = ["_jaas_reader_password", "_jaas_other_password"];
    assert_eq!(files.map(|file| namespace.entry(secret, file)), ["first", "second"]);
    namespace.new_status = ready();
    namespace.patch(&ObjectKind::Pod.named("my-mirrormaker2-0"), &json!({"status": ready()}));
    assert!(namespace.converge(&mut mirror).pop().unwrap().connectors.is_some());
    assert_eq!(files.map(|file| namespace.get(ObjectKind::Secret, secret)["data"][file].is_string()), [false, true]);
    assert_eq!(namespace.restarted.len(), 2);
}

#[test]
fn a_changed_volume_restarts_workers_only_if_kubernetes_does_not_update_its_file() {
    for (sub_path, restarts) in [(json!("password"), 3), (Value::Null, 0)] {
        let mut mount = json!({"name": "login", "mountPath": "/mnt/login", "subPath": sub_path});
        mount.as_object_mut().unwrap().retain(|_, value| !value.is_null());
        let pod = json!({"volumes": [{"name": "login", "secret": {"secretName": "reader"}}]});
        let template = json!({"pod": pod, "connectContainer": {"volumeMounts": [mount]}});
        let (mut namespace, mut connect) = running(connect(&json!({"template": template})));
        namespace.secret("reader", &[("password", "second")]);
        namespace.converge(&mut connect);
        assert_eq!(namespace.restarted, ALL[..restarts]);
    }
}

#[test]
fn workers_of_two_kafka_clusters_never_run_together() {
    for (servers, stops) in [("b-kafka-bootstrap:9092", true), ("a-kafka-bootstrap.streams.svc:9093", false)] {
        let (mut namespace, mut connect) = running(connect(&json!({"bootstrapServers": "a-kafka-bootstrap:9092"})));
        namespace.are_pods_slow = true;
        change(&mut connect, &json!({"bootstrapServers": servers}));
        namespace.converge(&mut connect);
        let replicas = &namespace.get(ObjectKind::StatefulSet, "my-connect")["spec"]["replicas"];
        assert_eq!((*replicas == 0, namespace.restarted.is_empty()), (stops, stops), "{servers}");
        namespace.are_pods_slow = false;
        namespace.converge(&mut connect);
        assert_state(&connect, "Ready", "");
    }
}

#[test]
fn an_address_from_a_secret_stops_all_workers_only_if_it_changes() {
    let fields = json!({"bootstrapServers": "${strimzisecrets:reader:password}"});
    let (mut namespace, mut connect) = running(connect(&fields));
    change(&mut connect, &json!({"config": {"offset.flush.interval.ms": 1000}}));
    namespace.converge(&mut connect);
    assert_eq!(namespace.restarted, ALL);
    namespace.secret("reader", &[("password", "other:9092")]);
    namespace.reconcile(&mut connect);
    assert_eq!(namespace.world.of_kind(ObjectKind::Pod).count(), 0);
}

#[test]
fn workers_restart_when_a_secret_changes_that_they_read_from_a_volume() {
    let pod = json!({"volumes": [{"name": "store", "secret": {"secretName": "ca"}}]});
    let container = json!({"volumeMounts": [{"name": "store", "mountPath": "/mnt/store"}]});
    let template = json!({"template": {"pod": pod, "connectContainer": container}});
    let login = json!({"type": "custom", "config": {"ssl.keystore.location": "/mnt/store/ca.crt"}});
    for (mut resource, set) in
        [(mirror(), "my-mirrormaker2"), (connect(&json!({"authentication": login})), "my-connect")]
    {
        change(&mut resource, &template);
        let (mut namespace, mut resource) = running(resource);
        namespace.secret("ca", &[("ca.crt", "renewed")]);
        namespace.converge(&mut resource);
        assert_eq!(resource.spec["replicas"], namespace.restarted.len(), "{set}");
    }
}

#[test]
fn workers_log_no_settings_unless_asked_and_follow_that_without_a_restart() {
    let is_quiet = |namespace: &Namespace| {
        namespace.get(ObjectKind::ConfigMap, "my-connect-config").to_string().contains("resolvedSettings.level=WARN")
    };
    let (mut namespace, mut connect) = running(connect(&json!({})));
    assert!(is_quiet(&namespace));
    let loggers = json!({"logger.a.name": "org.apache.kafka.common.config.AbstractConfig", "logger.a.level": "INFO"});
    change(&mut connect, &json!({"logging": {"type": "inline", "loggers": loggers}}));
    namespace.converge(&mut connect);
    assert!(!is_quiet(&namespace) && namespace.restarted.is_empty());
}

#[test]
fn native_workers_allow_the_token_files_of_their_connectors() {
    let hidden = json!({"sasl.mechanism": "OAUTHBEARER", "sasl.jaas.config": "${strimzienv:JAAS}"});
    for (login, paths) in [
        (json!({"type": "oauth", "accessTokenLocation": "/var/token"}), "/opt/kafka,/var/token"),
        (json!({"type": "oauth", "accessTokenLocation": "token"}), "/opt/kafka"),
        (json!({"type": "custom", "sasl": true, "config": hidden}), "/opt/kafka,/mnt"),
    ] {
        let mut resource = mirror();
        resource.spec["mirrors"][0]["source"]["authentication"] = login;
        let namespace = running(resource).0;
        let files = namespace.get(ObjectKind::ConfigMap, "my-mirrormaker2-config").to_string();
        assert!(files.contains(&format!("allowed.paths={paths}\\n")), "{files}");
    }
}
