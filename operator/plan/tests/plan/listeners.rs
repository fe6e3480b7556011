//! Client listeners: how they are secured, and what happens if a certificate or CA is unavailable.

mod advertised;
mod services;

use ottla_crds::raw::Kafka;
use ottla_model::{Object, ObjectKind};
use ottla_pki::{Authority, Certificate, Identity, PrivateKey, Renewal, Role, Secret, Term, Wanted};
use ottla_plan::{Action, Plan};
use ottla_vocabulary::Timestamp;
use serde_json::{Value, json};

use crate::support::{NOW, Namespace, Resources, built, messages, smallest, state, with};

const DAY_MS: i64 = 24 * 60 * 60 * 1000;

/// Returns a cluster with a plaintext listener and the given one.
fn beside_plain(listener: &Value) -> Kafka {
    let plain = json!({"name": "plain", "port": 9092, "type": "internal", "tls": false});
    with(&smallest(), "/kafka/listeners", json!([plain, listener]))
}

/// Returns a TLS listener with additional fields.
fn tls(more: &Value) -> Value {
    let mut listener = json!({"name": "tls", "port": 9093, "type": "internal", "tls": true});
    listener.as_object_mut().unwrap().extend(more.as_object().unwrap().clone());
    listener
}

/// Returns the value of a key in the first broker's configuration.
fn setting(namespace: &Namespace, key: &str) -> Option<String> {
    let config = namespace.world.named(ObjectKind::ConfigMap, "my-cluster-kafka-config").unwrap();
    let text = config["data"]["my-cluster-kafka-0.tls.properties"].as_str().unwrap();
    ottla_config::Properties::parse(text).unwrap().get(key).map(str::to_owned)
}

fn restarts(plans: &[Plan]) -> usize {
    let actions = plans.iter().flat_map(|plan| &plan.actions);
    actions.filter(|action| matches!(action, Action::RestartPod { .. })).count()
}

/// Returns the names of the listeners in the status.
fn open(kafka: &Kafka) -> Vec<&str> {
    kafka.status.json()["listeners"]
        .as_array()
        .unwrap()
        .iter()
        .map(|listener| listener["name"].as_str().unwrap())
        .collect()
}

/// Issues a certificate from an unrelated CA.
fn issue(name: &str, now: Timestamp) -> Identity {
    issue_for(PrivateKey::sample().unwrap(), name, now)
}

fn issue_for(own: PrivateKey, name: &str, now: Timestamp) -> Identity {
    let none = (Secret::named("a"), Secret::named("b"));
    let (term, key) = (Term::new(100, 10).unwrap(), PrivateKey::sample);
    let authority = Authority::read(Role::Cluster, &none.0, &none.1, Vec::new()).unwrap();
    let authority = authority.execute(&Renewal::Create, term, now, key).unwrap();
    let wanted = Wanted { common_name: name.to_owned(), names: [name.parse().unwrap()].into() };
    authority.signer(now).unwrap().issue(&wanted, own, term, now).unwrap()
}

/// Stores a certificate and a key in the user's Secret.
fn store(namespace: &mut Namespace, certificate: &Identity, key: &Identity) {
    store_as(["my.crt", "my.key"], namespace, certificate, key);
}

fn store_as(entries: [&str; 2], namespace: &mut Namespace, certificate: &Identity, key: &Identity) {
    let chain: String = certificate.chain.iter().map(Certificate::pem).collect();
    let encode = |text: &str| json!(k8s_openapi::ByteString(text.as_bytes().to_vec()));
    let data = json!({entries[0]: encode(&chain), entries[1]: encode(key.key.pem())});
    let body = json!({"metadata": {"name": "my-secret", "uid": "of the user"}, "data": data});
    namespace.world.insert(Object { key: ObjectKind::Secret.named("my-secret"), body });
}

#[test]
fn a_listener_with_tls_shows_a_certificate_that_has_every_name_of_the_broker() {
    let more = json!({"configuration": {
        "brokers": [{"broker": 0, "advertisedHost": "kafka.example.com"}],
        "bootstrap": {"alternativeNames": ["first.example.com", "10.1.2.3"]},
    }});
    let (namespace, kafka) = built(&beside_plain(&tls(&more)));
    assert_eq!(state(kafka.status.json()), "Ready", "{:#}", kafka.status.json());
    for (key, expected) in [
        ("listener.name.tls-9093.ssl.keystore.location", "/etc/ottla-certificates/my-cluster-kafka-0.pem"),
        ("listener.name.tls-9093.ssl.keystore.type", "PEM"),
    ] {
        assert_eq!(setting(&namespace, key).as_deref(), Some(expected), "{key}");
    }
    assert!(
        setting(&namespace, "listener.security.protocol.map").unwrap().ends_with("PLAIN-9092:PLAINTEXT,TLS-9093:SSL")
    );
    let shown = &Certificate::read_all(&namespace.keystores["my-cluster-kafka-0"][1]).unwrap()[0];
    let names: Vec<String> = shown.names.iter().map(ToString::to_string).collect();
    for name in [
        "my-cluster-kafka-bootstrap",
        "my-cluster-kafka-bootstrap.streams",
        "my-cluster-kafka-bootstrap.streams.svc",
        "my-cluster-kafka-bootstrap.streams.svc.cluster.local",
        "my-cluster-kafka-0.my-cluster-kafka-brokers.streams.svc",
        "my-cluster-kafka-0.my-cluster-kafka-brokers.streams.svc.cluster.local",
        "kafka.example.com",
        "first.example.com",
        "10.1.2.3",
    ] {
        assert!(names.iter().any(|present| present == name), "{name}: {names:?}");
    }
    let trusted = String::from_utf8(namespace.data("my-cluster-cluster-ca-cert")["ca.crt"].clone()).unwrap();
    assert_eq!(kafka.status.json()["listeners"][1]["certificates"], json!([trusted]));
    assert_eq!(kafka.status.json()["listeners"][0]["certificates"], Value::Null);
}

/// Restrictions meant for clients must not disconnect the nodes from each other.
#[test]
fn ciphers_and_versions_are_for_clients_and_change_without_a_restart() {
    let ciphers = "TLS_ECDHE_RSA_WITH_AES_256_GCM_SHA384";
    let config = json!({"ssl.cipher.suites": ciphers, "ssl.enabled.protocols": "TLSv1.2", "ssl.protocol": "TLSv1.2"});
    let listeners = beside_plain(&tls(&json!({})));
    let (mut namespace, mut kafka) = built(&with(&listeners, "/kafka/config", config));
    let of = |namespace: &Namespace, listener: &str| setting(namespace, &format!("{listener}ssl.cipher.suites"));
    assert_eq!(of(&namespace, "listener.name.tls-9093.").as_deref(), Some(ciphers));
    for other in ["", "listener.name.replication-9091.", "listener.name.controlplane-9090."] {
        assert_eq!(of(&namespace, other), None, "{other}");
    }
    kafka = with(&kafka, "/kafka/config", json!({"ssl.cipher.suites": "TLS_AES_256_GCM_SHA384"}));
    assert_eq!(restarts(&namespace.converge(&mut kafka, &mut [])), 0);
    assert_eq!(of(&namespace, "listener.name.tls-9093.").as_deref(), Some("TLS_AES_256_GCM_SHA384"));

    // Settings that leave no usable cipher suite are refused with their field, and the cluster keeps running.
    kafka = with(&kafka, "/kafka/config", json!({"ssl.cipher.suites": "TLS_RSA_WITH_AES_128_CBC_SHA"}));
    let plan = namespace.reconcile(&mut kafka, &mut []);
    assert!(plan.actions.is_empty(), "{plan}");
    assert!(
        messages(kafka.status.json())[0].starts_with("spec.kafka.config[\"ssl.cipher.suites\"] is refused by brokers")
    );
}

#[test]
fn users_are_known_by_certificates_of_the_clients_authority() {
    let authentication = json!({"authentication": {"type": "tls"}});
    let (mut namespace, mut kafka) = built(&beside_plain(&tls(&authentication)));
    for (key, expected) in [
        ("listener.name.tls-9093.ssl.client.auth", "required"),
        ("listener.name.tls-9093.ssl.truststore.location", "/etc/ottla-certificates/clients-ca.crt"),
        ("listener.name.tls-9093.ssl.truststore.type", "PEM"),
    ] {
        assert_eq!(setting(&namespace, key).as_deref(), Some(expected), "{key}");
    }
    let trusted = |namespace: &Namespace| namespace.data("my-cluster-kafka-node-certs")["clients-ca.crt"].clone();
    let first = trusted(&namespace);
    assert_eq!(first, namespace.data("my-cluster-clients-ca-cert")["ca.crt"]);

    // Users whose certificates are not renewed yet can still connect.
    let key = ObjectKind::Secret.named("my-cluster-clients-ca");
    namespace.act(&Action::Annotate { key, annotation: "strimzi.io/force-replace", value: Some("true".to_owned()) });
    assert_eq!(restarts(&namespace.converge(&mut kafka, &mut [])), 0);
    let both = Certificate::read_all(&trusted(&namespace)).unwrap();
    assert!(both.len() == 2 && both[1] == Certificate::read_all(&first).unwrap()[0], "{both:?}");
    assert_eq!(state(kafka.status.json()), "Ready");
}

#[test]
fn without_the_authority_of_users_their_listener_stays_closed_and_the_others_open() {
    let listeners = beside_plain(&tls(&json!({"authentication": {"type": "tls"}})));
    let kafka = with(&listeners, "/clientsCa", json!({"generateCertificateAuthority": false}));
    let (_, kafka) = built(&kafka);
    assert_eq!((state(kafka.status.json()).as_str(), open(&kafka)), ("Ready", vec!["plain"]));
    let said = messages(kafka.status.json()).into_iter().find(|message| message.starts_with("listener tls")).unwrap();
    for part in ["spec.kafka.listeners[1].authentication.type is tls", "my-cluster-clients-ca-cert", "ca.crt"] {
        assert!(said.contains(part), "{part}: {said}");
    }
}

#[test]
fn passwords_and_settings_of_users_become_settings_of_the_listener() {
    let custom = json!({"authentication": {"type": "custom", "sasl": false, "listenerConfig": {
        "ssl.client.auth": "requested",
        "ssl.truststore.location": "/mnt/ca.crt",
        "ssl.truststore.type": "PEM",
    }}});
    for (listener, protocol, settings) in [
        (
            tls(&json!({"authentication": {"type": "scram-sha-512"}})),
            "TLS-9093:SASL_SSL",
            vec![
                ("sasl.enabled.mechanisms", "SCRAM-SHA-512"),
                ("scram-sha-512.sasl.jaas.config", "org.apache.kafka.common.security.scram.ScramLoginModule required;"),
            ],
        ),
        (
            tls(&json!({"tls": false, "authentication": {"type": "scram-sha-512"}})),
            "TLS-9093:SASL_PLAINTEXT",
            vec![("sasl.enabled.mechanisms", "SCRAM-SHA-512")],
        ),
        (
            tls(&custom),
            "TLS-9093:SSL",
            vec![("ssl.client.auth", "requested"), ("ssl.truststore.location", "/mnt/ca.crt")],
        ),
    ] {
        let (namespace, kafka) = built(&beside_plain(&listener));
        assert_eq!(open(&kafka), ["plain", "tls"], "{:#}", kafka.status.json());
        assert!(setting(&namespace, "listener.security.protocol.map").unwrap().ends_with(protocol));
        for (key, value) in settings {
            assert_eq!(setting(&namespace, &format!("listener.name.tls-9093.{key}")).as_deref(), Some(value), "{key}");
        }
    }
}

#[test]
fn nodes_and_the_operator_are_added_to_the_super_users() {
    let rules = json!({"type": "simple", "superUsers": ["CN=admin,O=example", "root"]});
    let (namespace, kafka) = built(&with(&smallest(), "/kafka/authorization", rules));
    assert_eq!(state(kafka.status.json()), "Ready", "{:#}", kafka.status.json());
    assert_eq!(
        setting(&namespace, "authorizer.class.name").as_deref(),
        Some("org.apache.kafka.metadata.authorizer.StandardAuthorizer")
    );
    let expected =
        "User:CN=my-cluster-kafka,O=io.strimzi;User:CN=cluster-operator,O=io.strimzi;User:CN=admin,O=example;User:root";
    assert_eq!(setting(&namespace, "super.users").as_deref(), Some(expected));
    // Brokers derive the principals above from these subjects.
    let shown = &Certificate::read_all(&namespace.keystores["my-cluster-kafka-0"][1]).unwrap()[0];
    assert_eq!(shown.subject, "O=io.strimzi, CN=my-cluster-kafka");
    let operator = &namespace.data("my-cluster-cluster-operator-certs")["cluster-operator.crt"];
    assert_eq!(Certificate::read_all(operator).unwrap()[0].subject, "O=io.strimzi, CN=cluster-operator");
}

#[test]
fn a_certificate_names_the_id_of_its_node_and_not_the_ordinal_of_its_pod() {
    let mut pools = [crate::support::pool("dual", 3, &json!(["controller", "broker"]))];
    pools[0].metadata.annotations = Some([("strimzi.io/next-node-ids".to_owned(), "[5, 20, 30]".to_owned())].into());
    let mut namespace = Namespace::default();
    namespace.converge(&mut crate::support::pooled(), &mut pools);
    let ids = namespace.keystores.values().map(|[_, keystore, _]| {
        let names = Certificate::read_all(keystore).unwrap().remove(0).names;
        names.iter().filter_map(|name| ottla_config::node_name::parse(&name.to_string())).map(|id| id.0).collect()
    });
    assert_eq!(ids.collect::<Vec<Vec<i32>>>(), [[5], [20], [30]]);
}

#[test]
fn a_provided_certificate_is_copied_and_a_broken_one_is_not() {
    let named = json!({"secretName": "my-secret", "certificate": "my.crt", "key": "my.key"});
    let listener = tls(&json!({"configuration": {"brokerCertChainAndKey": named}}));
    let (mut namespace, mut kafka) = built(&beside_plain(&listener));
    let said = |kafka: &Kafka| {
        messages(kafka.status.json()).into_iter().find(|said| said.starts_with("listener tls")).unwrap_or_default()
    };
    assert_eq!((state(kafka.status.json()).as_str(), open(&kafka)), ("Ready", vec!["plain"]));
    let path = "spec.kafka.listeners[1].configuration.brokerCertChainAndKey names Secret my-secret";
    assert!(said(&kafka).contains(path) && said(&kafka).contains("missing"), "{}", said(&kafka));

    let (first, second) = (issue("a.example.com", NOW), issue("b.example.com", NOW));
    store(&mut namespace, &first, &second);
    namespace.converge(&mut kafka, &mut []);
    assert_eq!(open(&kafka), ["plain"]);
    assert!(said(&kafka).contains("entry my.key: the private key does not belong to certificate"), "{}", said(&kafka));

    store(&mut namespace, &first, &first);
    namespace.converge(&mut kafka, &mut []);
    assert_eq!(open(&kafka), ["plain", "tls"]);
    let chain: String = first.chain.iter().map(Certificate::pem).collect();
    assert_eq!(kafka.status.json()["listeners"][1]["certificates"], json!([chain]));
    let copied = |namespace: &Namespace| namespace.data("my-cluster-kafka-node-certs")["tls-9093.pem"].clone();
    assert_eq!(copied(&namespace), first.keystore().into_bytes());
    let keystore = setting(&namespace, "listener.name.tls-9093.ssl.keystore.location").unwrap();
    assert_eq!(keystore, "/etc/ottla-certificates/tls-9093.pem");

    // A renewed certificate reaches the running broker.
    store(&mut namespace, &second, &second);
    assert_eq!(restarts(&namespace.converge(&mut kafka, &mut [])), 0);
    assert_eq!(copied(&namespace), second.keystore().into_bytes());
    for trouble in ["missing", "expired at"] {
        match trouble {
            "missing" => drop(namespace.world.remove(&ObjectKind::Secret.named("my-secret"))),
            _ => {
                store(&mut namespace, &second, &second);
                namespace.clock = 101 * DAY_MS;
            }
        }
        assert_eq!(restarts(&namespace.converge(&mut kafka, &mut [])), 0, "{trouble}");
        assert_eq!((state(kafka.status.json()).as_str(), open(&kafka)), ("Ready", vec!["plain", "tls"]));
        assert!(said(&kafka).contains("keeps the certificate that it has") && said(&kafka).contains(trouble));
        assert_eq!(copied(&namespace), second.keystore().into_bytes());
    }
}

#[test]
fn a_certificate_of_a_user_that_is_misnamed_incomplete_or_unfit_for_the_ciphers_is_named() {
    let named = json!({"secretName": "my-secret", "certificate": "my.crt", "key": "my.key"});
    let kafka = beside_plain(&tls(&json!({"configuration": {"brokerCertChainAndKey": named}})));
    let kafka = with(&kafka, "/kafka/config", json!({"ssl.cipher.suites": "TLS_ECDHE_RSA_WITH_AES_256_GCM_SHA384"}));
    let own = issue("other.example.com", NOW);
    for (entries, expected) in [
        (["my.crt", "my.key"], "for which the certificate in Secret my-secret, entry my.crt, is not valid; store one"),
        (["my.crt", "my.key"], "but Secret my-secret has another kind: replace the key"),
        (
            ["my.crt", "tls.key"],
            "brokerCertChainAndKey names Secret my-secret, entry my.key: no private key found; store it",
        ),
        (
            ["tls.crt", "my.key"],
            "brokerCertChainAndKey names Secret my-secret, entry my.crt: no certificate found; store it",
        ),
    ] {
        let (mut namespace, mut kafka) = (Namespace::default(), kafka.clone());
        store_as(entries, &mut namespace, &own, &own);
        namespace.converge(&mut kafka, &mut []);
        assert_eq!(state(kafka.status.json()), "Ready");
        assert!(messages(kafka.status.json()).join("; ").contains(expected), "{expected}: {:#}", kafka.status.json());
    }
}

/// The manifest has three kinds of listeners, different certificates, and authorization.
#[test]
fn the_manifest_of_a_large_cluster_becomes_what_it_says() {
    let text = include_str!("../../../../tests/manifests/kafka-full.yaml");
    let mut kafka = Resources::read(text).kafkas.remove(0);
    let mut namespace = Namespace::default();
    namespace.has_routers = true;
    let own = issue_for(crate::support::rsa_key(), "*.apps.example", NOW);
    store_as(["my-certificate.crt", "my-key.key"], &mut namespace, &own, &own);
    let plans = namespace.converge(&mut kafka, &mut []);
    assert_eq!((state(kafka.status.json()).as_str(), restarts(&plans)), ("Ready", 0), "{:#}", kafka.status.json());
    assert_eq!(open(&kafka), ["plain", "tls", "external"]);
    for (key, expected) in [
        (
            "advertised.listeners",
            "CONTROLPLANE-9090://my-cluster-kafka-0.my-cluster-kafka-brokers.streams.svc:9090,\
             REPLICATION-9091://my-cluster-kafka-0.my-cluster-kafka-brokers.streams.svc:9091,\
             PLAIN-9092://my-cluster-kafka-0.my-cluster-kafka-brokers.streams.svc.cluster.local:9092,\
             TLS-9093://my-cluster-kafka-0.my-cluster-kafka-brokers.streams.svc:9093,\
             EXTERNAL-9094://my-cluster-kafka-0.apps.example:443",
        ),
        ("listener.name.tls-9093.ssl.client.auth", "required"),
        ("listener.name.external-9094.ssl.keystore.location", "/etc/ottla-certificates/external-9094.pem"),
        ("listener.name.external-9094.ssl.cipher.suites", "TLS_ECDHE_RSA_WITH_AES_256_GCM_SHA384"),
        ("listener.name.tls-9093.ssl.enabled.protocols", "TLSv1.2"),
        ("authorizer.class.name", "org.apache.kafka.metadata.authorizer.StandardAuthorizer"),
    ] {
        assert_eq!(setting(&namespace, key).as_deref(), Some(expected), "{key}");
    }
    let external = &kafka.status.json()["listeners"][2];
    assert_eq!(external["bootstrapServers"], "my-cluster-kafka-bootstrap.apps.example:443");
    assert_eq!(external["certificates"], json!([own.chain[0].pem()]));
    let closed = messages(kafka.status.json()).into_iter().filter(|said| said.contains("listener"));
    assert_eq!(closed.collect::<Vec<_>>(), [""; 0]);
}

/// Invalid settings are refused with the field, value, rule and remedy. Unsupported settings close only their listener.
#[test]
fn wrong_and_unserved_listeners_are_named() {
    let refused = |listener: &Value, expected: &[&str]| {
        let plan = Namespace::default().plan(&beside_plain(listener), &[]);
        assert!(plan.actions.is_empty(), "{plan}");
        assert_eq!(state(&plan.status), "NotReady InvalidResourceException");
        let said = messages(&plan.status).join("\n");
        expected.iter().for_each(|part| assert!(said.contains(part), "{part}: {said}"));
    };
    refused(
        &tls(&json!({"port": 9092})),
        &["spec.kafka.listeners[1].port is 9092, and so is spec.kafka.listeners[0].port: each listener needs a port"],
    );
    refused(
        &tls(&json!({"tls": false, "authentication": {"type": "tls"}})),
        &[
            "listeners[1].authentication.type is tls",
            "set spec.kafka.listeners[1].tls to true, or choose scram-sha-512",
        ],
    );
    let keystore = json!({"type": "custom", "sasl": false, "listenerConfig": {"ssl.keystore.location": "/x"}});
    refused(
        &tls(&json!({"authentication": keystore})),
        &[
            "listenerConfig[\"ssl.keystore.location\"] is reserved for the operator",
            "configuration.brokerCertChainAndKey",
        ],
    );
    for (host, why) in [("a,PLAIN-9092://b", "a DNS name"), ("*.example.com", "must be one host")] {
        let brokers = json!([{"broker": 0, "advertisedHost": host}]);
        refused(&tls(&json!({"configuration": {"brokers": brokers}})), &["brokers[0].advertisedHost", why]);
    }
    let template = json!({"advertisedPortTemplate": "9000 / {nodeId}"});
    refused(&tls(&json!({"configuration": template})), &["advertisedPortTemplate must be a calculation", "9000 +"]);

    let closed = |authentication: Value, expected: &str| {
        let (_, kafka) = built(&beside_plain(&tls(&json!({"authentication": authentication}))));
        assert_eq!((state(kafka.status.json()).as_str(), open(&kafka)), ("Ready", vec!["plain"]), "{expected}");
        let said = messages(kafka.status.json());
        assert!(
            said.iter().any(|said| said.starts_with("listener tls is not opened") && said.contains(expected)),
            "{said:#?}"
        );
    };
    let custom = |key: &str, value: &str| json!({"type": "custom", "sasl": false, "listenerConfig": {key: value}});
    closed(custom("ssl.client.aut", "required"), "listenerConfig[\"ssl.client.aut\"]: they have no such setting");
    closed(custom("ssl.client.auth", "maybe"), "listenerConfig[\"ssl.client.auth\"]");
    closed(custom("ssl.client.auth", "required"), "ssl.truststore.location");
    let unknown = tls(&json!({"configuration": {"brokers": [{"broker": 7, "advertisedPort": 1}]}}));
    let (_, kafka) = built(&beside_plain(&unknown));
    let said = messages(kafka.status.json());
    let expected = "spec.kafka.listeners[1].configuration.brokers[0].broker is 7, and has no effect";
    assert!(said.iter().any(|said| said.starts_with(expected)), "{said:#?}");
}
