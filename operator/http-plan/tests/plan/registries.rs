//! A registry whose label names its Kafka: the listener that it gets, its user, and the operator's own login.

use ottla_crds::Kind;
use ottla_crds::raw::{Kafka, ServerResource};
use ottla_model::ObjectKind;
use ottla_pki::{Authority, PrivateKey, Renewal, Role, Secret, Term, Wanted};
use serde_json::{Value, json};

use crate::certificates::renew_ca;
use crate::support::{CERTIFICATE, NOW, Namespace, assert_state, ready, resource};

/// Returns a namespace with a Kafka. Each listener is named after its type of authentication, and all but `none` use TLS.
pub(crate) fn with_kafka(listeners: &[&str], has_users: bool, has_acls: bool) -> Namespace {
    let (mut declared, mut open) = (Vec::new(), Vec::new());
    for (kind, port) in listeners.iter().zip(9092..) {
        let (name, has_tls) = (&kind[..3], *kind != "none");
        let authentication = has_tls.then(|| json!({"type": kind}));
        declared.push(
            json!({"name": name, "port": port, "type": "internal", "tls": has_tls, "authentication": authentication}),
        );
        open.push(json!({"name": name, "bootstrapServers": format!("{kind}:{port}"), "certificates": [CERTIFICATE]}));
    }
    let (acls, users) = (has_acls.then(|| json!({"type": "simple"})), has_users.then(|| json!({})));
    let spec =
        json!({"kafka": {"listeners": declared, "authorization": acls}, "entityOperator": {"userOperator": users}});
    let mut kafka = Kafka::new("streams", "c", spec);
    kafka.status = json!({"listeners": open}).into();
    let mut namespace = Namespace { kafka: Some(kafka), ..Namespace::new() };
    renew_ca(&mut namespace, &Renewal::Create);
    namespace
}

/// Reconciles a registry, and acts as the user controller. Returns the properties of its servers.
pub(crate) fn start(namespace: &mut Namespace, registry: &mut ServerResource) -> String {
    namespace.reconcile(registry);
    if let Some(mut user) = namespace.world.named(ObjectKind::KafkaUser, "my-registry").cloned() {
        assert_state(&registry.status, "NotReady Creating", "the credentials of KafkaUser my-registry");
        user["status"] = json!({"secret": "my-user"});
        namespace.put(ObjectKind::KafkaUser.named("my-registry"), user);
        namespace.reconcile(registry);
    }
    properties(namespace)
}

fn properties(namespace: &Namespace) -> String {
    let config = namespace.world.named(ObjectKind::ConfigMap, "my-registry-config").unwrap_or(&Value::Null);
    config["data"]["application.properties"].as_str().unwrap_or_default().to_owned()
}

#[test]
fn the_listener_fits_the_cluster_and_the_login() {
    let login = |kind: &str| json!({"http": {"authentication": {"type": kind, "allowPlaintext": true}}});
    let own = json!({"authentication": {"type": "scram-sha-512", "username": "u", "passwordSecret": {"secretName": "my-user", "password": "password"}}});
    for (listeners, has_users, has_acls, spec, lines) in [
        (
            &["none"][..],
            false,
            false,
            json!({}),
            &["kafkastore.bootstrap.servers=none:9092", "kafkastore.security.protocol=PLAINTEXT"][..],
        ),
        (
            &["none", "tls"],
            true,
            true,
            json!({}),
            &["servers=tls:9093", "protocol=SSL", "kafkastore.ssl.truststore.certificates=-----BEGIN"],
        ),
        (&["none", "tls"], false, false, json!({}), &["servers=none:9092"]),
        (&["none", "tls"], true, true, json!({"listener": "non"}), &["servers=none:9092"]),
        (
            &["tls", "scram-sha-512"],
            true,
            true,
            login("basic"),
            &["kafkastore.bootstrap.servers=scram-sha-512:9093", "username=\"my-registry\""],
        ),
        (
            &["tls", "oauth"],
            true,
            true,
            login("bearer"),
            &["kafkastore.bootstrap.servers=tls:9092", "method.kafka.bootstrap.servers=oauth:9093"],
        ),
        (&["tls", "scram-sha-512"], false, true, own, &["servers=scram-sha-512:9093", "username=\"u\""]),
    ] {
        let mut registry = resource(Kind::SchemaRegistry, spec);
        let properties = start(&mut with_kafka(listeners, has_users, has_acls), &mut registry);
        assert!(lines.iter().all(|line| properties.contains(line)), "{lines:?}\n{properties}{}", registry.status);
    }
}

#[test]
fn the_status_names_what_the_cluster_lacks() {
    let basic = json!({"http": {"authentication": {"type": "basic", "allowPlaintext": true}}});
    for (mut namespace, spec, part) in [
        (Namespace::new(), json!({}), "the Kafka c, which does not exist"),
        (with_kafka(&["none", "tls"], false, true), json!({}), "spec.entityOperator.userOperator"),
        (with_kafka(&["tls"], true, true), basic, "authentication of type scram-sha-512"),
        (with_kafka(&["tls"], true, true), json!({"listener": "other"}), "choose one of tls"),
    ] {
        let mut registry = resource(Kind::SchemaRegistry, spec);
        assert_eq!(namespace.reconcile(&mut registry).plan.actions, []);
        assert_state(&registry.status, "NotReady MissingKubernetesResource", part);
    }
}

#[test]
fn the_user_has_only_the_rights_of_a_registry_and_goes_when_no_pod_needs_it() {
    let (mut namespace, mut registry) =
        (with_kafka(&["tls"], true, true), resource(Kind::SchemaRegistry, json!({"topic": "t"})));
    start(&mut namespace, &mut registry);
    namespace.start_pod("first", ready());
    let user = namespace.get(ObjectKind::KafkaUser, "my-registry");
    let acls = user["spec"]["authorization"]["acls"].as_array().unwrap();
    assert_eq!(
        Vec::from_iter(acls.iter().map(|acl| &acl["resource"]["name"])),
        ["t", "schema-registry-t", "schema-registry-t-t"]
    );
    assert_eq!(user["metadata"]["labels"]["strimzi.io/cluster"], "c");

    registry.spec["bootstrapServers"] = json!("elsewhere:9092");
    let has_user = |namespace: &mut Namespace, registry: &mut ServerResource| {
        (0..3).for_each(|_| drop(namespace.reconcile(registry)));
        namespace.world.named(ObjectKind::KafkaUser, "my-registry").is_some()
    };
    assert!(has_user(&mut namespace, &mut registry));
    namespace.start_pod("first", ready());
    assert!(!has_user(&mut namespace, &mut registry));
}

#[test]
fn a_kafka_user_of_somebody_else_is_not_taken_over() {
    let (mut namespace, mut registry) = (with_kafka(&["tls"], true, true), resource(Kind::SchemaRegistry, json!({})));
    namespace.put(ObjectKind::KafkaUser.named("my-registry"), json!({"status": {"secret": "my-user"}}));
    assert_eq!(namespace.reconcile(&mut registry).plan.actions, []);
    assert_state(&registry.status, "NotReady ForeignObject", "KafkaUser my-registry");
}

#[test]
fn the_operators_token_is_generated_once_and_is_only_in_the_secret() {
    let spec = json!({"http": {"authentication": {"type": "basic", "allowPlaintext": true}}});
    let (mut namespace, mut registry) =
        (with_kafka(&["scram-sha-512"], true, true), resource(Kind::SchemaRegistry, spec));
    start(&mut namespace, &mut registry);
    assert_eq!(namespace.plan(&registry).api, None);
    namespace.start_pod("first", ready());
    let planned = namespace.reconcile(&mut registry);
    assert!(planned.plan.is_settled());
    let token = planned.api.as_ref().unwrap().token.clone().unwrap();
    assert_eq!(namespace.plan(&registry).api, planned.api);
    assert!(!format!("{planned:?}{}", planned.plan).contains(&token));
}

#[test]
fn the_token_is_kept_while_old_servers_without_a_login_run() {
    let (mut namespace, mut registry) = (
        with_kafka(&["scram-sha-512"], true, true),
        resource(Kind::SchemaRegistry, json!({"http": {"authentication": {"type": "none"}}})),
    );
    start(&mut namespace, &mut registry);
    namespace.start_pod("first", ready());
    registry.spec["http"] = json!({"authentication": {"type": "basic", "allowPlaintext": true}});
    let first = namespace.reconcile(&mut registry).api;
    let second = namespace.reconcile(&mut registry);
    assert!(second.plan.actions.is_empty() && second.api == first, "{}", second.plan);
}

#[test]
fn the_user_has_acls_under_every_authorizer_that_reads_them() {
    let (mut namespace, mut registry) = (with_kafka(&["tls"], true, true), resource(Kind::SchemaRegistry, json!({})));
    let authorization = json!({"type": "keycloak", "delegateToKafkaAcls": true});
    namespace.kafka.as_mut().unwrap().spec.json_mut()["kafka"]["authorization"] = authorization;
    start(&mut namespace, &mut registry);
    assert!(namespace.get(ObjectKind::KafkaUser, "my-registry")["spec"]["authorization"]["acls"].is_array());
}

#[test]
fn registries_of_one_cluster_share_both_topic_and_group_or_neither() {
    let afar = |brokers: &str| json!({"bootstrapServers": brokers, "groupId": "g"});
    for (spec, harm) in [
        (json!({"groupId": "g"}), Some("the same id")),
        (afar("c-kafka-bootstrap.streams.svc:9093"), Some("the same id")),
        (json!({"topic": "t", "groupId": "schema-registry"}), Some("its own topic")),
        (json!({}), None),
        (json!({"topic": "t"}), None),
        (json!({"groupId": "g", "replicas": 0}), None),
        (afar("d-kafka-bootstrap:9092"), None),
    ] {
        let (mut namespace, mut other) = (with_kafka(&["none"], false, false), resource(Kind::SchemaRegistry, spec));
        (other.metadata.name, other.status) = (Some("running".to_owned()), json!({"observedGeneration": 1}));
        namespace.other = Some(other);
        let mut registry = resource(Kind::SchemaRegistry, json!({}));
        assert_eq!(namespace.reconcile(&mut registry).plan.actions.is_empty(), harm.is_some());
        let state = if harm.is_some() { "NotReady ResourceConflict" } else { "NotReady Creating" };
        assert_state(&registry.status, state, harm.unwrap_or_default());
    }
}

#[test]
fn servers_of_another_group_or_cluster_end_before_new_ones_start() {
    for (field, value, meanwhile) in
        [("groupId", "other", 0), ("bootstrapServers", "other:9092", 0), ("bootstrapServers", "more:9092,none:9092", 1)]
    {
        let (mut namespace, mut registry) =
            (with_kafka(&["none"], false, false), resource(Kind::SchemaRegistry, json!({})));
        let properties = start(&mut namespace, &mut registry);
        assert!(properties.contains("listeners=http://:8081"), "pods may have only IPv6 addresses:\n{properties}");
        namespace.start_pod("first", ready());
        registry.spec[field] = json!(value);
        for _ in 0..2 {
            assert_eq!(namespace.reconcile(&mut registry).api.is_some(), 0 < meanwhile, "{value}");
            assert_eq!(namespace.get(ObjectKind::Deployment, "my-registry")["spec"]["replicas"], meanwhile, "{value}");
            assert_eq!(registry.status["groupId"], "schema-registry");
        }
        namespace.world.remove(&ObjectKind::Pod.named("first"));
        namespace.reconcile(&mut registry);
        assert_eq!(namespace.get(ObjectKind::Deployment, "my-registry")["spec"]["replicas"], 1);
    }
}

#[test]
fn a_registry_whose_change_is_held_back_still_claims_the_group_of_its_servers() {
    let pause = [("strimzi.io/pause-reconciliation".to_owned(), "true".to_owned())];
    for (is_paused, port, is_refused) in [(true, 8081, true), (false, 8082, true), (false, 8081, false)] {
        let (mut theirs, mut other) = (with_kafka(&["none"], false, false), resource(Kind::SchemaRegistry, json!({})));
        other.metadata.name = Some("running".to_owned());
        theirs.reconcile(&mut other);
        theirs.start_pod("first", ready());
        theirs.reconcile(&mut other);
        other.spec = json!({"groupId": "g", "http": {"port": port}});
        other.metadata.annotations = is_paused.then(|| pause.clone().into());
        if is_refused {
            theirs.reconcile(&mut other);
        }
        let mut namespace = Namespace { other: Some(other), ..with_kafka(&["none"], false, false) };
        let mut registry = resource(Kind::SchemaRegistry, json!({"groupId": "g"}));
        namespace.reconcile(&mut registry);
        let state = if is_refused { "NotReady ResourceConflict" } else { "NotReady Creating" };
        assert_state(&registry.status, state, "");
    }
}

#[test]
fn a_listener_that_may_keep_the_servers_out_is_the_last_choice_and_moves_no_registry() {
    let peers = |peer: Value| json!({"networkPolicyPeers": [peer]});
    let own = json!({"matchLabels": {"strimzi.io/name": "my-registry"}});
    let home =
        json!({"matchExpressions": [{"key": "kubernetes.io/metadata.name", "operator": "In", "values": ["streams"]}]});
    let certificate =
        json!({"brokerCertChainAndKey": {"secretName": "server", "certificate": "tls.crt", "key": "tls.key"}});
    for (fields, fits) in [
        (peers(json!({"podSelector": own})), true),
        (peers(json!({"podSelector": {}, "namespaceSelector": home})), true),
        (peers(json!({"podSelector": {"matchLabels": {"app": "shop"}}})), false),
        (peers(json!({"namespaceSelector": {"matchLabels": {"team": "a"}}})), false),
        (peers(json!({"ipBlock": {"cidr": "10.0.0.0/8"}})), false),
        (json!({"configuration": certificate}), false),
    ] {
        for is_running in [false, true] {
            let (mut namespace, mut registry) =
                (with_kafka(&["scram-sha-512", "tls"], true, true), resource(Kind::SchemaRegistry, json!({})));
            if is_running {
                start(&mut namespace, &mut registry);
            }
            let listener = &mut namespace.kafka.as_mut().unwrap().spec.json_mut()["kafka"]["listeners"][0];
            listener.as_object_mut().unwrap().extend(fields.as_object().unwrap().clone());
            if is_running {
                namespace.reconcile(&mut registry);
            } else {
                start(&mut namespace, &mut registry);
            }
            let status = &registry.status;
            assert_eq!(status["bootstrapServers"] == "scram-sha-512:9092", fits || is_running, "{fields} {status}");
            assert_eq!(status.to_string().contains("set spec.listener to confirm"), !fits && is_running, "{status}");
        }
    }
}

#[test]
fn a_doubt_never_makes_a_new_registry_give_up_tls() {
    let peers = json!([{"namespaceSelector": {"matchLabels": {"team": "a"}}}]);
    let bearer = json!({"http": {"authentication": {"type": "bearer", "allowPlaintext": true}}});
    for (kinds, spec, line, warning) in [
        (&["tls", "none"][..], json!({}), "kafkastore.bootstrap.servers=tls:9092", "uses listener tls"),
        (&["oauth", "tls", "oauth"], bearer, "method.kafka.bootstrap.servers=oauth:9092", "logins on listener oau"),
    ] {
        let (mut namespace, mut registry) = (with_kafka(kinds, true, false), resource(Kind::SchemaRegistry, spec));
        let kafka = namespace.kafka.as_mut().unwrap();
        let (listeners, last) = (&mut kafka.spec.json_mut()["kafka"]["listeners"], kinds.len() - 1);
        listeners[0]["networkPolicyPeers"] = peers.clone();
        (listeners[last]["name"], listeners[last]["tls"]) = (json!("plain"), json!(false));
        kafka.status.json_mut()["listeners"][last]["name"] = json!("plain");
        start(&mut namespace, &mut registry);
        // The choice must not change once the status names a listener.
        namespace.reconcile(&mut registry);
        let properties = properties(&namespace);
        assert!(properties.contains(line), "{properties}");
        assert!(registry.status.to_string().contains(warning), "{}", registry.status);
    }
}

#[test]
fn a_running_registry_moves_only_to_a_listener_that_admits_it() {
    for (peers, expected) in [(json!([{"ipBlock": {"cidr": "10.0.0.0/8"}}]), "none:9092"), (json!([]), "tls:9093")] {
        let (mut namespace, mut registry) =
            (with_kafka(&["none"], true, false), resource(Kind::SchemaRegistry, json!({})));
        start(&mut namespace, &mut registry);
        namespace.kafka = with_kafka(&["none", "tls"], true, false).kafka;
        namespace.kafka.as_mut().unwrap().spec.json_mut()["kafka"]["listeners"][1]["networkPolicyPeers"] = peers;
        start(&mut namespace, &mut registry);
        assert_eq!(registry.status["bootstrapServers"], expected);
    }
}

#[test]
fn a_listeners_own_certificate_fits_if_it_names_the_bootstrap_host_and_has_its_issuer() {
    let (term, key) = (Term::new(365, 30).unwrap(), PrivateKey::sample);
    let authority = Authority::read(Role::Cluster, &Secret::named("a"), &Secret::named("b"), Vec::new()).unwrap();
    let authority = authority.execute(&Renewal::Create, term, NOW, key).unwrap();
    for (name, has_issuer, fits) in
        [("*.streams.svc", true, true), ("*.streams.svc", false, false), ("other", true, false)]
    {
        let wanted = Wanted { common_name: "kafka".to_owned(), names: [name.parse().unwrap()].into() };
        let own = authority.signer(NOW).unwrap().issue(&wanted, key().unwrap(), term, NOW).unwrap().chain[0].pem();
        let chain = if has_issuer { own + &authority.truststore() } else { own };
        let mut namespace = with_kafka(&["scram-sha-512", "tls"], true, true);
        let kafka = namespace.kafka.as_mut().unwrap();
        kafka.spec.json_mut()["kafka"]["listeners"][0]["configuration"] = json!({"brokerCertChainAndKey": {}});
        kafka.status.json_mut()["listeners"][0] =
            json!({"name": "scr", "bootstrapServers": "c.streams.svc:9092", "certificates": [chain]});
        let properties = start(&mut namespace, &mut resource(Kind::SchemaRegistry, json!({})));
        assert_eq!(properties.contains("kafkastore.bootstrap.servers=c.streams.svc:9092"), fits, "{name} {has_issuer}");
    }
}

#[test]
fn access_control_that_would_not_work_is_refused() {
    let basic = json!({"authentication": {"type": "basic", "allowPlaintext": true}});
    for (spec, part) in [
        (json!({"config": {"authentication.method": "BASIC"}}), "would keep nobody out"),
        (json!({"config": {"ssl.client.auth": true}}), "would keep nobody out"),
        (json!({"bootstrapServers": "kafka:9092", "http": basic}), "a listener with SASL (got PLAINTEXT)"),
    ] {
        let mut registry = resource(Kind::SchemaRegistry, spec);
        assert_eq!(with_kafka(&["none"], false, false).reconcile(&mut registry).plan.actions, []);
        assert_state(&registry.status, "NotReady InvalidResourceException", part);
    }
}
