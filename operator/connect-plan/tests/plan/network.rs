//! Network access to the ports of workers, and a migration's login at a registry.

use ottla_connect_plan::callers::describe_loss;
use ottla_connect_plan::names::CALLER_NAMESPACES;
use ottla_crds::Kind;
use ottla_crds::raw::WorkerResource;
use ottla_model::ObjectKind;
use ottla_plan::platform::{LOOPBACK, Machine, Platform, Socket};
use serde_json::{Value, json};

use crate::support::{Namespace, annotate, connect, mirror, resource, running};

const MANAGED: &str = "strimzi.io/use-connector-resources";

/// Returns the namespaces all of whose pods may reach a port. `*` stands for everyone.
fn admitted(namespace: &Namespace, port: u16) -> String {
    let (_, policy) = namespace.world.of_kind(ObjectKind::NetworkPolicy).next().expect("there is a policy");
    let list = |value: &Value| value.as_array().cloned().unwrap_or_default();
    let mut names = Vec::new();
    for rule in list(&policy["spec"]["ingress"]) {
        if rule["ports"].is_null() || rule["ports"][0]["port"] == port {
            let peers = list(&rule["from"]);
            if peers.is_empty() {
                return "*".to_owned();
            }
            names.extend(
                peers.iter().flat_map(|peer| list(&peer["namespaceSelector"]["matchExpressions"][0]["values"])),
            );
        }
    }
    Vec::from_iter(names.iter().filter_map(Value::as_str)).join(" ")
}

fn unmanaged() -> WorkerResource {
    let mut connect = connect(&json!({}));
    annotate(&mut connect, MANAGED, "false");
    connect
}

fn migration(url: &str) -> WorkerResource {
    let mut mirror = mirror();
    mirror.spec["metricsConfig"] = json!({"type": "strimziMetricsReporter"});
    mirror.spec["mirrors"][0].as_object_mut().unwrap().remove("checkpointConnector");
    mirror.spec["mirrors"][0]["sourceConnector"] = json!({"config": {
        "ottla.migration": true,
        "ottla.migration.source.registry.url": "http://old:8081",
        "ottla.migration.target.registry.url": url,
    }});
    mirror
}

#[test]
fn the_rest_api_admits_other_namespaces_only_if_the_annotation_names_them() {
    for (resource, own) in [(unmanaged(), "streams"), (connect(&json!({})), ""), (mirror(), "")] {
        let (mut namespace, mut resource) = running(resource);
        assert_eq!(admitted(&namespace, 8083), own);
        for (value, expected) in
            [("b, a", format!("a b {own}")), ("a,*", format!("a {own}")), ("*", "*".into()), ("", String::new())]
        {
            annotate(&mut resource, CALLER_NAMESPACES, value);
            namespace.converge(&mut resource);
            assert_eq!(admitted(&namespace, 8083), expected.trim(), "{value}");
            assert_eq!(resource.status.to_string().contains("must list namespaces"), value == "a,*");
        }
        assert!(namespace.restarted.is_empty());
    }
}

#[test]
fn an_adoption_names_the_apis_that_strimzi_leaves_open() {
    let bridge = |spec: Value| resource(Kind::KafkaBridge, spec);
    let mut opened = unmanaged();
    annotate(&mut opened, CALLER_NAMESPACES, "*");
    for (resource, is_named) in [
        (unmanaged(), true),
        (bridge(json!({"authentication": {"type": "tls"}})), true),
        (opened, false),
        (connect(&json!({})), false),
        (mirror(), false),
        (bridge(json!({})), false),
    ] {
        assert_eq!(describe_loss(&resource).is_some_and(|text| text.contains(CALLER_NAMESPACES)), is_named);
    }
}

#[test]
fn only_strimzis_metrics_and_jmx_with_a_password_are_open_until_the_operator_names_its_scrapers() {
    let metrics = json!({"metricsConfig": {"type": "strimziMetricsReporter"}});
    for (resource, port, expected) in [
        (connect(&metrics), 9404, "*"),
        (migration("http://new:8081"), 9404, "ottla streams"),
        (connect(&json!({"jmxOptions": {}})), 9999, "ottla streams"),
        (connect(&json!({"jmxOptions": {"authentication": {"type": "password"}}})), 9999, "*"),
    ] {
        let (mut namespace, mut resource) = running(resource);
        assert_eq!(admitted(&namespace, port), expected);
        namespace.settings.metrics_namespaces = vec!["monitoring".to_owned()];
        namespace.converge(&mut resource);
        assert_eq!(admitted(&namespace, port), "monitoring");
        assert!(namespace.restarted.is_empty());
    }
}

#[test]
fn a_migration_gets_the_token_only_of_a_registry_in_its_own_namespace() {
    let ports = [(Socket { pod: "new-registry-0".to_owned(), port: 8081 }, 21000)].into();
    let machine = Platform::Machine(Machine { host: LOOPBACK, folder: "/data".to_owned(), ports });
    for (platform, url, has_token) in [
        (Platform::Kubernetes, "http://new-registry.streams.svc:8081", true),
        (Platform::Kubernetes, "https://new-registry:8081/", true),
        (Platform::Kubernetes, "http://new-registry.other.svc:8081", false),
        (Platform::Kubernetes, "http://new-registry.streams.example.com:8081", false),
        (Platform::Kubernetes, "http://open-registry:8081", false),
        (machine.clone(), "http://localhost:21000", true),
        (machine, "http://example.com:21000", false),
    ] {
        let mut namespace = running(mirror()).0;
        namespace.world.platform = platform;
        namespace.secret("new-registry-credentials", &[("_operator.token", "token"), ("_server-ca.crt", "CA")]);
        namespace.secret("open-registry-credentials", &[]);
        // Connectors are planned only once the workers have their files.
        let planned = namespace.converge(&mut migration(url)).pop().unwrap();
        let used = if has_token { url.replace("http://", "https://") } else { url.to_owned() };
        let connectors = planned.connectors.unwrap();
        assert_eq!(connectors[0].config["ottla.migration.target.registry.url"], used);
        let secret =
            planned.plan.objects.iter().find(|object| object.key.name == "my-mirrormaker2-credentials").unwrap();
        for entry in ["_operator.token", "_server-ca.crt"] {
            let copy = &secret.body["data"][format!("new-registry-credentials_{entry}")];
            assert_eq!(copy.is_string(), has_token, "{url} {entry}");
        }
    }
}
