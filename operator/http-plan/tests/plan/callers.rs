//! No server lends its Kafka login to strangers, or shows them its metrics.

use ottla_connect_plan::names::CALLER_NAMESPACES;
use ottla_crds::Kind;
use ottla_crds::raw::ServerResource;
use ottla_model::ObjectKind;
use ottla_plan::platform::{Machine, Platform};
use serde_json::{Value, json};

use crate::registries::{start, with_kafka};
use crate::support::{Namespace, resource};

const SCRAM: &str = "scram-sha-512";

fn own_login(kind: &str) -> Value {
    let (password, pair) = (
        json!({"secretName": "my-user", "password": "password"}),
        json!({"secretName": "my-user", "certificate": "user.crt", "key": "user.key"}),
    );
    match kind {
        "tls" => json!({"type": kind, "certificateAndKey": pair}),
        "oauth" => json!({"type": kind, "accessToken": {"secretName": "my-user", "key": "password"}}),
        _ => json!({"type": kind, "username": "u", "passwordSecret": password}),
    }
}

pub(crate) fn https() -> Value {
    json!({"tls": {"certificateAndKey": {"secretName": "server", "certificate": "tls.crt", "key": "tls.key"}}})
}

pub(crate) fn machine(host: &str) -> Platform {
    Platform::Machine(Machine { host: host.parse().unwrap(), folder: "/state".to_owned(), ports: [].into() })
}

/// Starts a registry, and returns what its callers need: `nothing`, a method, or the operator's `token`.
fn demand(mut namespace: Namespace, spec: Value) -> String {
    let mut registry = resource(Kind::SchemaRegistry, spec);
    let properties = start(&mut namespace, &mut registry);
    assert!(!properties.is_empty(), "{}", registry.status);
    let method = properties.lines().find_map(|line| line.strip_prefix("authentication.method="));
    let demand = method.unwrap_or(if properties.contains("ottla.admin.token") { "token" } else { "nothing" });
    assert_eq!(properties.contains("ottla.admin.token"), demand != "nothing");
    assert_eq!(registry.status.to_string().contains("refuses applications"), demand == "token", "{}", registry.status);
    demand.to_owned()
}

/// Returns the namespaces whose pods may reach the API and the metrics. `*` stands for everyone.
fn admitted(namespace: &Namespace) -> Option<[String; 2]> {
    let (_, policy) = namespace.world.of_kind(ObjectKind::NetworkPolicy).next()?;
    Some([0, 1].map(|rule| {
        let Some(peers) = policy["spec"]["ingress"][rule]["from"].as_array() else { return "*".to_owned() };
        let lists =
            peers.iter().filter_map(|peer| peer["namespaceSelector"]["matchExpressions"][0]["values"].as_array());
        Vec::from_iter(lists.flatten().filter_map(Value::as_str)).join(" ")
    }))
}

#[test]
fn a_registry_demands_a_login_unless_its_kafka_lets_everybody_do_everything() {
    let open = json!({"http": {"authentication": {"type": "none"}}});
    for (listeners, has_acls, spec, expected) in [
        (&["none"][..], false, json!({}), "nothing"),
        (&["none", SCRAM], false, json!({}), "nothing"),
        (&["none", SCRAM], true, json!({"http": https()}), "basic"),
        (&[SCRAM], false, json!({"http": https()}), "basic"),
        (&[SCRAM], true, open, "nothing"),
        (&["oauth"], true, json!({"http": https(), "authentication": own_login("oauth")}), "bearer"),
        (&["tls", "oauth"], true, json!({"http": https()}), "bearer"),
        (&["tls"], true, json!({"http": https()}), "token"),
        (&[SCRAM], true, json!({}), "basic"),
    ] {
        assert_eq!(demand(with_kafka(listeners, true, has_acls), spec), expected, "{listeners:?}");
    }
    for (pointer, field, value, has_acls, expected) in [
        ("/kafka/authorization", "superUsers", json!(["ANONYMOUS"]), true, "nothing"),
        ("/kafka/listeners/0", "networkPolicyPeers", json!([{"podSelector": {}}]), false, "basic"),
        ("/kafka/listeners/1", "tls", json!(false), true, "basic"),
    ] {
        let mut namespace = with_kafka(&["none", SCRAM], true, has_acls);
        namespace.kafka.as_mut().unwrap().spec.json_mut().pointer_mut(pointer).unwrap()[field] = value;
        assert_eq!(demand(namespace, json!({})), expected, "{field}");
    }
}

#[test]
fn a_registry_of_another_kafka_demands_the_kind_of_login_that_it_uses_itself() {
    for (kind, has_tls, expected) in
        [("plain", false, "basic"), (SCRAM, true, "token"), ("oauth", false, "bearer"), ("tls", true, "token")]
    {
        let mut spec = json!({"bootstrapServers": "kafka:9092", "authentication": own_login(kind)});
        if has_tls {
            spec["tls"] = json!({"trustedCertificates": []});
        }
        assert_eq!(demand(Namespace::new(), spec), expected, "{kind}");
    }
    assert_eq!(demand(Namespace::new(), json!({"bootstrapServers": "kafka:9092"})), "nothing");
}

#[test]
fn a_registry_with_a_login_closes_only_its_metrics() {
    let mut namespace = with_kafka(&[SCRAM], true, true);
    start(&mut namespace, &mut resource(Kind::SchemaRegistry, json!({})));
    assert_eq!(admitted(&namespace).unwrap(), ["*", "ottla streams"]);
}

fn bridge(has_login: bool, callers: Option<&str>) -> ServerResource {
    let mut bridge = resource(Kind::KafkaBridge, json!({"bootstrapServers": "kafka:9092"}));
    if has_login {
        bridge.spec["authentication"] = own_login(SCRAM);
    }
    bridge.metadata.annotations = callers.map(|text| [(CALLER_NAMESPACES.to_owned(), text.to_owned())].into());
    bridge
}

#[test]
fn a_bridge_that_lends_its_login_admits_only_its_own_namespace_and_the_named_ones() {
    let with = |field: &str, value: Value| {
        let mut bridge = bridge(true, None);
        (bridge.spec[field], bridge.spec["http"]) = (value, https());
        bridge
    };
    for (mut bridge, expected) in [
        (bridge(false, None), None),
        (bridge(true, None), Some(["streams", "ottla streams"])),
        (bridge(true, Some("ingress")), Some(["ingress streams", "ottla streams"])),
        (bridge(true, Some("*")), None),
        (with("enableMetrics", json!(true)), Some(["streams", "*"])),
        (with("config", json!({"bridge.http.authentication": "basic"})), Some(["*", "ottla streams"])),
    ] {
        let mut namespace = Namespace::new();
        namespace.reconcile(&mut bridge);
        assert_eq!(admitted(&namespace), expected.map(|both| both.map(str::to_owned)), "{}", bridge.spec);
    }
}

#[test]
fn on_an_exposed_machine_such_a_bridge_and_all_metrics_stay_on_loopback() {
    for (has_login, callers, host) in
        [(false, None, "192.0.2.1"), (true, None, "127.0.0.1"), (true, Some("*"), "192.0.2.1")]
    {
        let mut namespace = Namespace::new();
        namespace.world.platform = machine("192.0.2.1");
        let process = namespace.plan(&bridge(has_login, callers)).processes.unwrap().remove(0);
        let file = String::from_utf8(process.files["application.properties"].0.clone()).unwrap();
        assert!(file.contains(&format!("http.host={host}\n")), "{file}");
        assert_eq!(file.contains("http.management.host=127.0.0.1"), host != "127.0.0.1", "{file}");
    }
}
