//! The certificate that a registry gets from its cluster's CA, if the brokers accept passwords only over TLS.

use ottla_connect_plan::references::entries;
use ottla_crds::Kind;
use ottla_crds::raw::ServerResource;
use ottla_http_plan::Trust;
use ottla_model::ObjectKind;
use ottla_model::view::Meta;
use ottla_pki::{Authority, Cause, Certificate, PrivateKey, Renewal, Role, Secret, Term};
use serde_json::json;

use crate::callers::{https, machine};
use crate::registries::{start, with_kafka};
use crate::support::{NOW, Namespace, assert_state, ready, resource};

const SCRAM: &str = "scram-sha-512";
const CREDENTIALS: &str = "my-registry-credentials";
const DAY_MS: i64 = 86_400_000;

fn stored(namespace: &Namespace, name: &str) -> Secret {
    let Some(body) = namespace.world.named(ObjectKind::Secret, name) else { return Secret::named(name) };
    Secret { name: name.to_owned(), annotations: Meta::of(body).annotations(), data: entries(ObjectKind::Secret, body) }
}

fn authority(namespace: &Namespace) -> Authority {
    let [certificate, key] = ["c-cluster-ca-cert", "c-cluster-ca"].map(|name| stored(namespace, name));
    Authority::read(Role::Cluster, &certificate, &key, Vec::new()).unwrap()
}

fn store(namespace: &mut Namespace, authority: &Authority) {
    for Secret { name, annotations, data } in [authority.key_secret(), authority.certificate_secret()] {
        let data = data.into_iter().map(|(key, value)| (key, json!(k8s_openapi::ByteString(value))));
        let body = json!({"metadata": {"annotations": annotations}, "data": serde_json::Map::from_iter(data)});
        namespace.put(ObjectKind::Secret.named(name), body);
    }
}

/// Changes the cluster CA, as the plan of the Kafka would.
pub(crate) fn renew_ca(namespace: &mut Namespace, renewal: &Renewal) {
    let renewed = authority(namespace).execute(renewal, Term::new(3650, 30).unwrap(), NOW, PrivateKey::sample);
    store(namespace, &renewed.unwrap());
}

fn certificate(namespace: &Namespace, secret: &str, entry: &str) -> Certificate {
    Certificate::read_all(&stored(namespace, secret).data[entry]).unwrap().remove(0)
}

fn running() -> (Namespace, ServerResource) {
    let (mut namespace, mut registry) = (with_kafka(&[SCRAM], true, true), resource(Kind::SchemaRegistry, json!({})));
    start(&mut namespace, &mut registry);
    namespace.start_pod("first", ready());
    (namespace, registry)
}

#[test]
fn the_shortest_registry_takes_passwords_over_tls_with_a_certificate_from_the_cluster_ca() {
    let (mut namespace, mut registry) = running();
    let planned = namespace.reconcile(&mut registry);
    assert_eq!(planned.plan.actions, []);
    assert_eq!(registry.status["conditions"].as_array().unwrap().len(), 1, "{}", registry.status);
    assert_state(&registry.status, "Ready", "");
    assert_eq!(registry.status["url"], "https://my-registry.streams.svc:8081");
    let config = namespace.get(ObjectKind::ConfigMap, "my-registry-config").to_string();
    assert!(config.contains("authentication.method=basic") && !config.contains("allow.plaintext"), "{config}");

    let own = certificate(&namespace, CREDENTIALS, "_server.crt");
    let ca = certificate(&namespace, "c-cluster-ca-cert", "ca.crt");
    assert!(own.is_signed_by(&ca) && own.names.contains(&"my-registry.streams.svc".parse().unwrap()));
    let api = planned.api.unwrap();
    assert_eq!(api.trust, Some(Trust::Authorities(ca.pem())));
    assert_eq!(api.publication(&registry).properties["registry.ssl.truststore.certificates"], ca.pem());
}

#[test]
fn it_is_renewed_without_a_restart_and_changes_its_issuer_when_the_nodes_do() {
    let (mut namespace, mut registry) = running();
    let template = namespace.get(ObjectKind::Deployment, "my-registry");
    let mut pass = |namespace: &mut Namespace| {
        namespace.reconcile(&mut registry);
        assert_eq!(namespace.reconcile(&mut registry).plan.actions, []);
        certificate(namespace, CREDENTIALS, "_server.crt")
    };
    let first = pass(&mut namespace);
    namespace.now.0 += 330 * DAY_MS;
    assert_eq!(pass(&mut namespace), first);
    namespace.now.0 += 10 * DAY_MS;
    let second = pass(&mut namespace);
    assert!(first.expires < second.expires);

    renew_ca(&mut namespace, &Renewal::ReplaceKey(Cause::Requested));
    assert_eq!(pass(&mut namespace), second);
    let trusted_by_all = authority(&namespace).without_outdated(NOW);
    store(&mut namespace, &trusted_by_all);
    assert!(pass(&mut namespace).is_signed_by(&certificate(&namespace, "c-cluster-ca-cert", "ca.crt")));
    assert_eq!(namespace.get(ObjectKind::Deployment, "my-registry"), template);
}

#[test]
fn an_open_registry_changes_to_tls_beside_its_old_servers_and_keeps_it_when_the_need_ends() {
    let mut namespace = with_kafka(&[SCRAM], true, true);
    let mut registry = resource(Kind::SchemaRegistry, json!({"http": {"authentication": {"type": "none"}}}));
    start(&mut namespace, &mut registry);
    namespace.start_pod("old", ready());
    registry.spec = json!({});
    namespace.reconcile(&mut registry);
    let issued = certificate(&namespace, "my-registry-credentials-1", "_server.crt");
    namespace.kafka = with_kafka(&[SCRAM, "none"], true, false).kafka;
    namespace.start_pod("new", ready());
    start(&mut namespace, &mut registry);
    assert_eq!(certificate(&namespace, "my-registry-credentials-2", "_server.crt"), issued);
    assert_eq!(registry.status["url"], "https://my-registry.streams.svc:8081");
}

#[test]
fn none_is_issued_on_loopback_or_if_the_spec_decides() {
    let login = |section| json!({"http": {"authentication": section}});
    for (host, spec, is_issued) in [
        (Some("192.0.2.1"), json!({}), true),
        (Some("127.0.0.1"), json!({}), false),
        (None, json!({"http": https()}), false),
        (None, login(json!({"type": "none"})), false),
        (None, login(json!({"type": "basic", "allowPlaintext": true})), false),
    ] {
        let mut namespace = with_kafka(&[SCRAM], true, true);
        namespace.world.platform = host.map(machine).unwrap_or_default();
        let mut registry = resource(Kind::SchemaRegistry, spec);
        start(&mut namespace, &mut registry);
        assert!(!registry.status.to_string().contains("Warning"), "{}", registry.status);
        assert_eq!(stored(&namespace, CREDENTIALS).data.contains_key("_server-ca.crt"), is_issued, "{}", registry.spec);
        if let Some(host) = host.filter(|_| is_issued) {
            assert!(certificate(&namespace, CREDENTIALS, "_server.crt").names.contains(&host.parse().unwrap()));
        }
    }
}

#[test]
fn without_the_key_of_the_ca_a_registry_keeps_its_certificate_or_takes_no_passwords() {
    let (mut namespace, mut registry) = running();
    namespace.secret("c-cluster-ca", &[]);
    assert_eq!(namespace.reconcile(&mut registry).plan.actions, []);
    assert!(registry.status.to_string().contains("cannot issue or renew"), "{}", registry.status);

    let (mut namespace, mut registry) = (with_kafka(&[SCRAM], true, true), resource(Kind::SchemaRegistry, json!({})));
    namespace.secret("c-cluster-ca", &[]);
    assert!(!start(&mut namespace, &mut registry).contains("authentication.method="));
    assert!(registry.status.to_string().contains("refuses applications"), "{}", registry.status);

    let (mut namespace, mut registry) = (with_kafka(&[SCRAM], true, true), resource(Kind::SchemaRegistry, json!({})));
    namespace.secret("c-cluster-ca-cert", &[]);
    namespace.reconcile(&mut registry);
    assert_state(&registry.status, "NotReady Creating", "waiting for the cluster CA of Kafka c");
}
