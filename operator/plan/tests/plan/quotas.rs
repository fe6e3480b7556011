//! The quotas of KafkaUsers, and the default and shared quotas of a cluster.

use ottla_config::broker::shared_quotas::SharedQuotaConfig;
use ottla_config::{BrokerConfig, Properties};
use ottla_plan::{Action, Plan};
use serde_json::{Value, json};

use crate::support::users::{Cluster, user};
use crate::support::{built, crash_after_any_action, messages, restarted, smallest, state, with};

#[test]
fn the_quotas_of_a_user_follow_its_resource_and_its_name() {
    let quotas = json!({"producerByteRate": 1024, "controllerMutationRate": 2.5});
    let mut alice = user("alice", json!({"authentication": {"type": "tls"}, "quotas": quotas}));
    let mut cluster = Cluster::default();
    let mut check = |pointer: &str, value: Value, expected: Value| {
        *alice.spec.json_mut().pointer_mut(pointer).unwrap() = value;
        cluster.settle(&mut alice);
        assert_eq!((json!(cluster.quotas), messages(alice.status.json()).concat()), (expected, String::new()));
    };
    check("/quotas", quotas, json!({"CN=alice": {"producer_byte_rate": 1024.0, "controller_mutation_rate": 2.5}}));
    check("/quotas", json!({"requestPercentage": 50}), json!({"CN=alice": {"request_percentage": 50.0}}));
    check("/authentication/type", json!("scram-sha-512"), json!({"alice": {"request_percentage": 50.0}}));
    check("/quotas", json!({}), json!({}));
}

#[test]
fn a_quota_of_zero_is_refused_as_brokers_would_refuse_it() {
    let (mut cluster, mut alice) = (Cluster::default(), user("alice", json!({"quotas": {"consumerByteRate": 0}})));
    cluster.settle(&mut alice);
    assert_eq!(state(alice.status.json()), "NotReady InvalidResourceException");
    assert!(messages(alice.status.json())[0].starts_with("spec.quotas.consumerByteRate must be greater than 0"));
}

#[test]
fn default_quotas_are_set_repaired_and_removed_without_a_restart() {
    let (mut namespace, plain) = built(&smallest());
    namespace.default_quotas.insert("request_percentage".to_owned(), 10.0);
    namespace.converge(&mut plain.clone(), &mut []);
    assert_eq!(namespace.default_quotas.len(), 1, "a cluster without the field keeps what was set by hand");

    let mut kafka = with(&plain, "/kafka/quotas", json!({"type": "kafka", "producerByteRate": 1024}));
    crash_after_any_action("default quotas", &namespace, &kafka, &[]);
    let mut plans = namespace.converge(&mut kafka, &mut []);
    assert_eq!(json!(namespace.default_quotas), json!({"producer_byte_rate": 1024.0}));
    namespace.default_quotas.clear();
    plans.extend(namespace.converge(&mut kafka, &mut []));
    assert_eq!(json!(namespace.default_quotas), json!({"producer_byte_rate": 1024.0}));

    let mut kafka = with(&kafka, "/kafka/quotas", Value::Null);
    plans.extend(namespace.converge(&mut kafka, &mut []));
    assert!(namespace.default_quotas.is_empty());
    assert!(!plans.iter().flat_map(|plan| &plan.actions).any(|action| matches!(action, Action::RestartPod { .. })));
    namespace.silence = Some("nobody should ask".to_owned());
    let plan = namespace.plan(&kafka, &[]);
    assert!(plan.is_settled(), "{plan}");
    assert_eq!(plan.status["conditions"], kafka.status.json()["conditions"]);
}

#[test]
fn the_default_quotas_of_another_cluster_remove_none_that_were_set_by_hand() {
    let (mut namespace, kafka) = built(&smallest());
    namespace.default_quotas.insert("request_percentage".to_owned(), 10.0);
    let annotations = json!({"ottla.io/default-quotas": "true"});
    let body =
        json!({"metadata": {"name": "other", "labels": {"strimzi.io/cluster": "other"}, "annotations": annotations}});
    namespace.world.insert(ottla_model::Object { key: ottla_model::ObjectKind::ConfigMap.named("other"), body });
    let plan = namespace.plan(&kafka, &[]);
    assert!(!plan.actions.iter().any(|action| matches!(action, Action::SetDefaultQuotas { .. })), "{plan}");
}

#[test]
fn shared_quotas_reach_the_brokers_with_a_restart() {
    let (mut namespace, plain) = built(&smallest());
    let quotas = json!({
        "type": "strimzi", "producerByteRate": 1000, "consumerByteRate": 2000, "minAvailableBytesPerVolume": 5_000_000_000_u64,
        "excludedPrincipals": ["User:CN=a,O=b", "carol"],
    });
    let mut kafka = with(&plain, "/kafka/quotas", quotas);
    assert_eq!(restarted(&namespace.converge(&mut kafka, &mut [])).len(), 1);
    let warning =
        "spec.kafka.quotas.excludedPrincipals[1] must have the form User:name (got \"carol\"), and excludes nobody";
    assert_eq!(
        messages(kafka.status.json()).into_iter().filter(|one| one.contains("quota")).collect::<Vec<_>>(),
        [warning]
    );
    assert!(namespace.default_quotas.is_empty());

    kafka.spec.json_mut()["kafka"]["quotas"]["producerByteRate"] = json!(3000);
    assert_eq!(restarted(&namespace.converge(&mut kafka, &mut [])).len(), 1);
    let shared = shared_quotas(&namespace.plan(&kafka, &[]));
    assert_eq!((shared.produce_rate, shared.fetch_rate), (Some(3000.0), Some(2000.0)));
    assert_eq!(Vec::from_iter(shared.excluded_users), ["CN=a,O=b"]);
    assert_eq!([0, 1].map(|more| shared.free_space.unwrap().is_low(u64::MAX, 5_000_000_000 + more)), [true, false]);
}

#[test]
fn the_keys_of_strimzis_plugin_apply_unless_the_manifest_has_quotas() {
    let config = json!({
        "client.quota.callback.class": "io.strimzi.kafka.quotas.StaticQuotaCallback",
        "client.quota.callback.static.produce": 1000,
        "client.quota.callback.static.excluded.principal.name.list": "a, b",
    });
    let (namespace, kafka) = built(&with(&smallest(), "/kafka/config", config));
    let shared = shared_quotas(&namespace.plan(&kafka, &[]));
    assert_eq!(shared.produce_rate, Some(1000.0));
    assert_eq!(Vec::from_iter(shared.excluded_users), ["a", "b"]);
    let kafka = with(&kafka, "/kafka/quotas", json!({"type": "kafka"}));
    assert_eq!(shared_quotas(&namespace.plan(&kafka, &[])), SharedQuotaConfig::default());
}

/// Returns the shared quotas as a broker reads them.
fn shared_quotas(plan: &Plan) -> SharedQuotaConfig {
    let file =
        plan.objects.iter().find_map(|one| one.body["data"]["my-cluster-kafka-0.tls.properties"].as_str()).unwrap();
    assert!(!file.contains("callback.class"), "the quotas are built in");
    BrokerConfig::load(&Properties::parse(file).unwrap()).unwrap().0.shared_quotas
}
