//! Changes to a running bridge: what restarts it, what it reports meanwhile, and what leaves it alone.

use std::collections::BTreeMap;

use ottla_config::broker::oauth_client::{Grant, OAuthClientConfig};
use ottla_config::jaas::LoginModule;
use ottla_crds::Kind;
use ottla_crds::raw::ServerResource;
use ottla_model::ObjectKind;
use ottla_plan::Action;
use ottla_plan::platform::{LOOPBACK, Machine, Platform};
use serde_json::{Value, json};

use crate::support::{CERTIFICATE, Namespace, assert_state, ready, resource};

fn bridge() -> ServerResource {
    let login =
        json!({"type": "plain", "username": "u", "passwordSecret": {"secretName": "my-user", "password": "password"}});
    let tls = json!({"certificateAndKey": {"secretName": "server", "certificate": "tls.crt", "key": "tls.key"}});
    resource(
        Kind::KafkaBridge,
        json!({"bootstrapServers": "kafka:9092", "authentication": login, "http": {"tls": tls}}),
    )
}

fn running() -> (Namespace, ServerResource) {
    let (mut namespace, mut bridge) = (Namespace::new(), bridge());
    namespace.reconcile(&mut bridge);
    assert_state(&bridge.status, "NotReady Creating", "my-bridge-*");
    namespace.start_pod("first", ready());
    assert!(namespace.reconcile(&mut bridge).plan.is_settled());
    assert_state(&bridge.status, "Ready", "");
    (namespace, bridge)
}

fn changed(namespace: &mut Namespace, bridge: &mut ServerResource) -> Vec<ObjectKind> {
    namespace.reconcile(bridge).plan.actions.iter().map(|action| action.target().kind).collect()
}

#[test]
fn the_status_has_strimzis_fields_and_no_url_without_replicas() {
    let (mut namespace, mut bridge) = running();
    let selector = "strimzi.io/cluster=my,strimzi.io/kind=KafkaBridge,strimzi.io/name=my-bridge";
    assert_eq!(bridge.status["url"], "https://my-bridge-service.streams.svc:8080");
    assert_eq!((&bridge.status["replicas"], &bridge.status["labelSelector"]), (&json!(1), &json!(selector)));
    bridge.spec["replicas"] = json!(0);
    namespace.reconcile(&mut bridge);
    namespace.world.remove(&ObjectKind::Pod.named("first"));
    namespace.reconcile(&mut bridge);
    assert_state(&bridge.status, "Ready", "");
    assert_eq!((bridge.status.get("url"), &bridge.status["replicas"]), (None, &json!(0)));
}

#[test]
fn a_changed_password_restarts_the_servers_but_a_renewed_certificate_or_a_log_level_does_not() {
    let (mut namespace, mut bridge) = running();
    namespace.secret("server", &[("tls.crt", CERTIFICATE), ("tls.key", "renewed")]);
    assert_eq!(changed(&mut namespace, &mut bridge), [ObjectKind::Secret]);
    bridge.spec["logging"] = json!({"type": "inline", "loggers": {"rootLogger.level": "DEBUG"}});
    assert_eq!(changed(&mut namespace, &mut bridge), [ObjectKind::ConfigMap]);
    namespace.secret("my-user", &[("password", "second")]);
    assert_eq!(
        changed(&mut namespace, &mut bridge),
        [ObjectKind::ConfigMap, ObjectKind::Secret, ObjectKind::Deployment]
    );
}

#[test]
fn a_key_of_a_mesh_on_the_account_is_not_part_of_the_revision() {
    let (mut namespace, mut bridge) = running();
    bridge.spec["template"] = json!({"serviceAccount": {"metadata": {"annotations": {"proxy.istio.io/config": "a"}}}});
    assert_eq!(changed(&mut namespace, &mut bridge), [ObjectKind::ServiceAccount]);
}

#[test]
fn an_old_server_keeps_its_files_until_it_has_ended() {
    let (mut namespace, mut bridge) = running();
    let files = |namespace: &Namespace, suffix: &str| {
        let [config, secret] = ["config", "credentials"].map(|name| format!("my-bridge-{name}{suffix}"));
        [(ObjectKind::ConfigMap, config), (ObjectKind::Secret, secret)]
            .map(|(kind, name)| namespace.world.named(kind, &name).map(|body| body["data"].clone()))
    };
    let (old, template) = (files(&namespace, ""), namespace.get(ObjectKind::Deployment, "my-bridge"));
    let change = |namespace: &mut Namespace, bridge: &mut ServerResource, password: &str| {
        namespace.secret("my-user", &[("password", password)]);
        bridge.spec["authentication"]["username"] = json!(if password == "first" { "u" } else { password });
        (0..4).for_each(|_| drop(namespace.reconcile(bridge)));
    };
    change(&mut namespace, &mut bridge, "wrong");
    namespace.start_pod("second", json!({}));
    assert_eq!(files(&namespace, ""), old);
    let pod = namespace.get(ObjectKind::Pod, "second").to_string();
    assert!(pod.contains("my-bridge-config-1") && pod.contains("my-bridge-credentials-1"), "{pod}");

    change(&mut namespace, &mut bridge, "first");
    assert_eq!(namespace.get(ObjectKind::Deployment, "my-bridge"), template, "the old server is current again");
    namespace.world.remove(&ObjectKind::Pod.named("second"));
    change(&mut namespace, &mut bridge, "first");
    assert_eq!(files(&namespace, "-1"), [None, None]);

    change(&mut namespace, &mut bridge, "right");
    namespace.start_pod("second", ready());
    let mut first = namespace.get(ObjectKind::Pod, "first");
    first["metadata"]["deletionTimestamp"] = json!("2026-01-01T00:00:00Z");
    namespace.put(ObjectKind::Pod.named("first"), first);
    change(&mut namespace, &mut bridge, "right");
    assert_eq!(files(&namespace, ""), old);
    namespace.world.remove(&ObjectKind::Pod.named("first"));
    change(&mut namespace, &mut bridge, "right");
    assert!(files(&namespace, "") == files(&namespace, "-1") && namespace.plan(&bridge).plan.is_settled());
}

#[test]
fn a_generation_is_observed_only_once_its_pods_have_replaced_the_others() {
    let (mut namespace, mut bridge) = running();
    (bridge.spec["producer"], bridge.metadata.generation) = (json!({"enabled": false}), Some(2));
    namespace.reconcile(&mut bridge);
    namespace.start_pod("second", ready());
    namespace.reconcile(&mut bridge);
    assert_state(&bridge.status, "Ready", "");
    assert_eq!(
        (&bridge.status["conditions"][1]["type"], &bridge.status["observedGeneration"]),
        (&json!("Updating"), &json!(1))
    );
    // An evicted pod stays in the API server.
    let mut evicted = namespace.get(ObjectKind::Pod, "first");
    evicted["status"] = json!({"phase": "Failed"});
    namespace.put(ObjectKind::Pod.named("first"), evicted);
    namespace.reconcile(&mut bridge); // refreshes the files that it had mounted
    assert!(namespace.reconcile(&mut bridge).plan.is_settled());
    assert_eq!(bridge.status["observedGeneration"], 2);
}

#[test]
fn the_status_says_why_a_new_pod_is_down() {
    let of = |state: Value| json!({"containerStatuses": [{"name": "my-bridge", "state": state}]});
    for (state, reason, part) in [
        (json!({"waiting": {"reason": "ErrImagePull", "message": "not found"}}), "ImagePullFailed", "not found"),
        (json!({"terminated": {"reason": "OOMKilled"}}), "OutOfMemory", "spec.resources.limits.memory"),
        (
            json!({"terminated": {"exitCode": 1, "message": "starting\nERROR bad key\n"}}),
            "ServerFailed",
            ": ERROR bad key;",
        ),
        (json!({"running": {}}), "ServerUnhealthy", "the brokers at kafka:9092"),
    ] {
        let (mut namespace, mut bridge) = running();
        namespace.start_pod("second", of(state));
        namespace.reconcile(&mut bridge);
        assert_state(&bridge.status, &format!("NotReady {reason}"), part);
    }
}

#[test]
fn the_management_port_makes_way_for_the_api() {
    let bridge = resource(Kind::KafkaBridge, json!({"bootstrapServers": "kafka:9092", "http": {"port": 8081}}));
    let objects = Namespace::new().plan(&bridge).plan.objects;
    let deployment = objects.iter().find(|object| object.key.kind == ObjectKind::Deployment).unwrap();
    let ports = &deployment.body["spec"]["template"]["spec"]["containers"][0]["ports"];
    assert_eq!([0, 1].map(|index| ports[index]["containerPort"].as_u64()), [Some(8081), Some(8082)]);
}

#[test]
fn a_refused_or_paused_resource_changes_nothing() {
    let custom = json!({"type": "custom", "sasl": true, "config": {"sasl.mechanism": "GSSAPI"}});
    for (fields, reason, part) in [
        (json!({"producer": {"config": {"acks": 7}}}), "InvalidResourceException", "kafka.producer.acks"),
        (
            json!({"http": {}, "config": {"bridge.http.authentication": "basic"}}),
            "InvalidResourceException",
            "spec.http.tls is missing",
        ),
        (
            json!({"tls": {"trustedCertificates": [{"secretName": "absent", "certificate": "a"}]}}),
            "MissingKubernetesResource",
            "Secret absent",
        ),
        (json!({"authentication": custom}), "NotSupported", "(got GSSAPI)"),
        (
            json!({"config": {"bridge.http.authentication.type": "basic"}}),
            "InvalidResourceException",
            "is not a setting",
        ),
        (json!({"config": {"bridge.http.authentication": "mtls"}}), "InvalidResourceException", "the CAs of callers"),
    ] {
        let (mut namespace, mut bridge) = running();
        bridge.spec.as_object_mut().unwrap().extend(fields.as_object().unwrap().clone());
        assert_eq!(changed(&mut namespace, &mut bridge), []);
        assert_state(&bridge.status, &format!("NotReady {reason}"), part);
    }
    let (mut namespace, mut bridge) = running();
    bridge.spec["replicas"] = json!(5);
    bridge.metadata.annotations =
        Some(BTreeMap::from([("strimzi.io/pause-reconciliation".to_owned(), "true".to_owned())]));
    assert_eq!(changed(&mut namespace, &mut bridge), []);
    assert_state(&bridge.status, "ReconciliationPaused", "");
}

#[test]
fn the_deployment_of_another_operator_is_not_taken_over() {
    let (mut namespace, mut bridge) = (Namespace::new(), bridge());
    let labels = json!({"app.kubernetes.io/managed-by": "strimzi-cluster-operator"});
    namespace.put(ObjectKind::Deployment.named("my-bridge"), json!({"metadata": {"labels": labels}}));
    assert_eq!(changed(&mut namespace, &mut bridge), []);
    assert_state(&bridge.status, "NotReady ForeignObject", "Deployment my-bridge");
}

#[test]
fn an_adopted_bridge_leaves_strimzis_servers_their_configuration_until_they_have_stopped() {
    let (mut namespace, mut bridge) = (Namespace::new(), bridge());
    let labels = json!({
        "app.kubernetes.io/managed-by": "strimzi-cluster-operator", "strimzi.io/cluster": "my", "strimzi.io/kind": "KafkaBridge",
    });
    let (pod, config) = (ObjectKind::Pod.named("theirs"), ObjectKind::ConfigMap.named("my-bridge-config"));
    for key in [ObjectKind::Deployment.named("my-bridge"), pod.clone(), config.clone()] {
        namespace.put(key, json!({"metadata": {"labels": labels}}));
    }
    let annotations = [("ottla.io/adoption-stage", "mixed"), ("strimzi.io/pause-reconciliation", "true")];
    bridge.metadata.annotations = Some(ottla_model::names::keys(annotations));
    bridge.status = json!({"conditions": [{"type": "ReconciliationPaused", "status": "True"}]});
    assert!(matches!(namespace.reconcile(&mut bridge).plan.actions[..], [Action::Replace { .. }]));
    let written = changed(&mut namespace, &mut bridge);
    assert!(written.contains(&ObjectKind::Deployment), "{written:?}");
    assert!(namespace.world.get(&config).unwrap()["data"].is_null());
    namespace.world.remove(&pod);
    namespace.reconcile(&mut bridge);
    assert!(namespace.world.get(&config).unwrap()["data"].is_object());
}

#[test]
fn on_a_machine_servers_know_their_peers_and_restart_one_at_a_time() {
    let (mut namespace, mut bridge) = (Namespace::new(), bridge());
    namespace.world.platform =
        Platform::Machine(Machine { host: LOOPBACK, folder: "/state".to_owned(), ports: BTreeMap::new() });
    bridge.spec["replicas"] = json!(2);
    bridge.spec["template"] = json!({"pod": {"volumes": [{"name": "v", "secret": {"secretName": "server"}}]}});
    let processes = namespace.reconcile(&mut bridge).processes.unwrap();
    assert!(bridge.status.to_string().contains("spec.template.pod.volumes has no effect"), "{}", bridge.status);
    let file = String::from_utf8(processes[1].files["application.properties"].0.clone()).unwrap();
    for line in ["bridge.peers=127.0.0.1:20000,127.0.0.1:20002", "http.host=127.0.0.1", "http.port=20002"] {
        assert!(file.lines().any(|present| present == line), "{line}:\n{file}");
    }
    processes.iter().for_each(|process| namespace.start_pod(&process.pod, ready()));
    assert!(namespace.reconcile(&mut bridge).plan.is_settled());
    bridge.spec["producer"] = json!({"enabled": false});
    namespace.reconcile(&mut bridge);
    assert!(
        matches!(&namespace.reconcile(&mut bridge).plan.actions[..], [Action::RestartPod { pod, .. }] if pod == "my-bridge-0")
    );
    assert_eq!(changed(&mut namespace, &mut bridge), []);
}

#[test]
fn an_empty_list_of_origins_allows_none() {
    let (mut namespace, mut bridge) = (Namespace::new(), bridge());
    for (origins, is_enabled) in [(json!([]), false), (json!(["https://a.example"]), true)] {
        bridge.spec["http"]["cors"] = json!({"allowedOrigins": origins, "allowedMethods": ["GET"]});
        namespace.reconcile(&mut bridge);
        let config = namespace.get(ObjectKind::ConfigMap, "my-bridge-config").to_string();
        assert!(config.contains(&format!("http.cors.enabled={is_enabled}")), "{config}");
    }
}

#[test]
fn a_deleted_pod_accepts_connections_for_a_part_of_its_grace_period() {
    let (mut namespace, mut bridge) = (Namespace::new(), bridge());
    for (grace, seconds) in [(300, json!(3)), (10, json!(1)), (2, Value::Null)] {
        bridge.spec["template"] = json!({"pod": {"terminationGracePeriodSeconds": grace}});
        namespace.reconcile(&mut bridge);
        let pod = &namespace.get(ObjectKind::Deployment, "my-bridge")["spec"]["template"]["spec"];
        assert_eq!(pod["containers"][0]["lifecycle"]["preStop"]["sleep"]["seconds"], seconds);
    }
}

#[test]
fn a_pod_gets_the_rack_of_its_machine_and_its_consumers_use_it() {
    let (mut namespace, mut bridge) = (Namespace::new(), bridge());
    bridge.spec["rack"] = json!({"topologyKey": "zone"});
    namespace.reconcile(&mut bridge);
    let files = namespace.get(ObjectKind::ConfigMap, "my-bridge-config");
    let properties =
        ottla_config::Properties::parse(files["data"]["application.properties"].as_str().unwrap()).unwrap();
    assert_eq!(properties.get("kafka.consumer.client.rack"), Some("${strimzidir:/opt/kafka/init:rack.id}"));

    namespace.start_pod("first", json!({}));
    let mut pod = namespace.get(ObjectKind::Pod, "first");
    pod["spec"]["nodeName"] = json!("a");
    namespace.put(ObjectKind::Pod.named("first"), pod);
    let labels = BTreeMap::from([("zone".to_owned(), Some("zone-of-a".to_owned()))]);
    let relabel = Action::Relabel { pod: "first".to_owned(), labels, annotations: BTreeMap::new() };
    assert_eq!(namespace.plan(&bridge).plan.actions, [relabel]);
}

#[test]
fn a_bridge_can_log_in_with_the_options_that_the_operator_writes_for_oauth() {
    let (mut namespace, mut bridge) = (Namespace::new(), bridge());
    bridge.spec["authentication"] = json!({
        "type": "oauth", "tokenEndpointUri": "https://example.com/token", "clientId": "bridge", "scope": "kafka",
        "clientSecret": {"secretName": "my-user", "key": "password"}, "audience": "kafka", "grantType": "other",
        "maxTokenExpirySeconds": 600, "connectTimeoutSeconds": 5, "readTimeoutSeconds": 5, "httpRetries": 2,
        "httpRetryPauseMs": 10, "accessTokenIsJwt": false, "includeAcceptHeader": false, "enableMetrics": false,
        "disableTlsHostnameVerification": true, "saslExtensions": {"pool": "a"},
        "tlsTrustedCertificates": [{"secretName": "server", "certificate": "tls.crt"}],
    });
    namespace.reconcile(&mut bridge);
    let files = namespace.get(ObjectKind::ConfigMap, "my-bridge-config");
    let all = ottla_config::Properties::parse(files["data"]["application.properties"].as_str().unwrap()).unwrap();
    let kafka: ottla_config::Properties =
        all.iter().filter_map(|(key, value)| Some((key.strip_prefix("kafka.")?, value))).collect();
    let module = LoginModule::parse(kafka.get("sasl.jaas.config").unwrap()).unwrap();
    let config = OAuthClientConfig::read(&kafka, &module).unwrap();
    assert!(matches!(config.grant, Grant::Requested { basic: Some(_), .. }), "{config:?}");
    assert_eq!((config.http.truststore.is_some(), config.http.verifies_host, config.warnings), (true, false, vec![]));
}

#[test]
fn an_allow_list_may_have_lookaround() {
    let (mut namespace, mut bridge) = running();
    let values = json!({"allowList": ["(?!kafka_consumer).*_byte"]});
    bridge.spec["metricsConfig"] = json!({"type": "strimziMetricsReporter", "values": values});
    let plan = format!("{:?}", namespace.reconcile(&mut bridge).plan);
    assert!(plan.contains("allowlist=kafka_producer_producer_topic_metrics_byte\\n"), "{plan}");
}
