//! The console's listener, key and user.

use std::collections::BTreeSet;

use ottla_crds::raw::Kafka;
use ottla_model::ObjectKind;
use ottla_model::console::{Publication, Publishing};
use ottla_plan::settings::ConsoleSettings;
use ottla_plan::{Action, Question, plan_kafka};
use serde_json::{Value, json};

use crate::support::{Namespace, assert_same, built, crash_after_any_action, shown, smallest, state, with};

const SECRET: &str = "my-cluster-ottla-console";
const NODES: &str = "my-cluster-kafka-node-certs";

fn settings(impersonates: bool) -> Option<ConsoleSettings> {
    Some(ConsoleSettings { secret: "ottla-console".to_owned(), impersonates })
}

fn authorized() -> Kafka {
    with(&smallest(), "/kafka/authorization", json!({"type": "simple"}))
}

fn enabled(kafka: &Kafka) -> (Namespace, Kafka) {
    let (mut namespace, mut kafka) = (Namespace::default(), kafka.clone());
    namespace.settings.console = settings(false);
    namespace.converge(&mut kafka, &mut []);
    (namespace, kafka)
}

fn published(namespace: &Namespace, kafka: &Kafka) -> Publication {
    match namespace.plan(kafka, &[]).console {
        Publishing::Set(publication) => *publication,
        other => panic!("{other:?}"),
    }
}

fn rights(namespace: &Namespace) -> BTreeSet<String> {
    let rules = namespace.console_user.rules.iter().flatten();
    rules.map(|rule| format!("{:?} {:?} {}", rule.operation, rule.pattern.resource_type, rule.pattern.name)).collect()
}

fn object<'a>(namespace: &'a Namespace, kind: ObjectKind, name: &str) -> &'a Value {
    namespace.world.named(kind, name).unwrap_or(&Value::Null)
}

fn configuration(namespace: &Namespace) -> &str {
    object(namespace, ObjectKind::ConfigMap, "my-cluster-kafka-config")["data"]["my-cluster-kafka-0.tls.properties"]
        .as_str()
        .unwrap()
}

/// Converges after the time over which restarts are spread, and returns the number of restarts.
fn restarts(namespace: &mut Namespace, kafka: &mut Kafka) -> usize {
    let mut plans = namespace.converge(kafka, &mut []);
    namespace.clock += 600_000;
    plans.extend(namespace.converge(kafka, &mut []));
    plans.iter().flat_map(|plan| &plan.actions).filter(|action| matches!(action, Action::RestartPod { .. })).count()
}

#[test]
fn the_console_gets_a_listener_of_its_own_and_a_user_that_changes_only_its_journal() {
    let (namespace, kafka) = enabled(&authorized());
    let expected = [
        "Create Topic __ottla_console_changes",
        "Describe Cluster kafka-cluster",
        "Describe Group *",
        "Describe Topic *",
        "Describe TransactionalId *",
        "DescribeConfigs Cluster kafka-cluster",
        "DescribeConfigs Topic *",
        "Read Topic *",
        "Write Topic __ottla_console_changes",
    ];
    assert_eq!(Vec::from_iter(rights(&namespace)), expected);
    let (password, publication) = (namespace.console_password.clone().unwrap(), published(&namespace, &kafka));
    assert_eq!(namespace.entry(SECRET, "password"), password.as_bytes());
    assert!(publication.properties["kafka.sasl.jaas.config"].contains(&password) && publication.is_guarded);
    assert_eq!(publication.properties["kafka.bootstrap.servers"], "my-cluster-kafka-bootstrap.streams.svc:9089");

    let key = String::from_utf8(namespace.entry(NODES, "delegation-token-key")).unwrap();
    assert!(!key.is_empty() && !configuration(&namespace).contains(&key));
    assert!(configuration(&namespace).contains("CONSOLE-9089:SASL_SSL"));
    let policy = &object(&namespace, ObjectKind::NetworkPolicy, "my-cluster-network-policy-kafka")["spec"]["ingress"];
    let rule = policy.as_array().unwrap().iter().find(|rule| rule["ports"][0]["port"] == 9089).unwrap();
    let peer = json!({
        "namespaceSelector": {"matchLabels": {"kubernetes.io/metadata.name": "ottla"}},
        "podSelector": {"matchLabels": {"app.kubernetes.io/name": "ottla-console"}},
    });
    assert_eq!(rule["from"], json!([peer]));
    assert_eq!(
        (state(kafka.status.json()), kafka.status.json()["listeners"].as_array().unwrap().len()),
        ("Ready".to_owned(), 1)
    );
}

#[test]
fn enabling_restarts_once_and_disabling_leaves_nothing_behind() {
    let (mut namespace, mut kafka) = built(&authorized());
    let before = shown(&namespace.world);
    namespace.settings.console = settings(false);
    assert_eq!(restarts(&mut namespace, &mut kafka), 1);
    let key = namespace.entry(NODES, "delegation-token-key");
    namespace.settings.console = settings(true);
    assert_eq!(restarts(&mut namespace, &mut kafka), 0);
    assert!(rights(&namespace).contains("CreateTokens User *"));
    namespace.settings.console = settings(false);
    assert_eq!(restarts(&mut namespace, &mut kafka), 0);
    assert!(!rights(&namespace).contains("CreateTokens User *"));
    assert_eq!(namespace.entry(NODES, "delegation-token-key"), key);

    namespace.settings.console = None;
    assert_eq!(restarts(&mut namespace, &mut kafka), 1);
    assert_eq!((rights(&namespace), &namespace.console_password), (BTreeSet::new(), &None));
    let is_timeless = |line: &&str| !line.starts_with("StatefulSet") && !line.starts_with("Pod ");
    let [after, before] =
        [shown(&namespace.world), before].map(|text| text.lines().filter(is_timeless).collect::<Vec<_>>().join("\n"));
    assert_same(&after, &before, "after the console is gone");
    let questions = plan_kafka(&kafka, &[], &namespace.world, &namespace.settings, namespace.now()).questions;
    assert!(!questions.iter().any(|question| matches!(question, Question::Login { .. } | Question::Password(_))));
}

#[test]
fn a_cluster_that_opts_out_is_not_restarted() {
    let mut kafka = smallest();
    kafka.metadata.annotations = Some([("ottla.io/console".to_owned(), "false".to_owned())].into());
    let (mut namespace, mut kafka) = built(&kafka);
    let before = shown(&namespace.world);
    namespace.settings.console = settings(true);
    assert_eq!(restarts(&mut namespace, &mut kafka), 0);
    assert_same(&shown(&namespace.world), &before, "without the console");
    assert_eq!(namespace.plan(&kafka, &[]).console, Publishing::Remove);
}

#[test]
fn a_deleted_secret_gives_a_new_password_whenever_the_operator_crashes() {
    let (mut namespace, mut kafka) = enabled(&authorized());
    let old = namespace.console_password.clone();
    namespace.world.remove(&ObjectKind::Secret.named(SECRET));
    crash_after_any_action("a new password", &namespace, &kafka, &[]);
    for _ in 0..5 {
        let plan = namespace.reconcile(&mut kafka, &mut []);
        if let Publishing::Set(publication) = plan.console {
            let password = namespace.console_password.as_ref().expect("the console learns no password too early");
            assert!(publication.properties["kafka.sasl.jaas.config"].contains(password));
        }
    }
    assert_eq!(restarts(&mut namespace, &mut kafka), 0);
    assert_ne!(namespace.console_password, old);
    assert_eq!(namespace.entry(SECRET, "password"), namespace.console_password.unwrap().as_bytes());
}

#[test]
fn resources_without_acls_stay_open_to_everybody_if_the_cluster_says_so_but_tokens_do_not() {
    let (mut namespace, kafka) = enabled(&authorized());
    let guarded = rights(&namespace);
    let mut kafka = with(&kafka, "/kafka/config", json!({"allow.everyone.if.no.acl.found": true}));
    namespace.converge(&mut kafka, &mut []);
    assert_eq!(Vec::from_iter(rights(&namespace)), ["Describe DelegationToken *", "DescribeTokens User *"]);
    assert!(!published(&namespace, &kafka).is_guarded);
    let mut kafka = with(&kafka, "/kafka/config", json!({"allow.everyone.if.no.acl.found": false}));
    namespace.converge(&mut kafka, &mut []);
    assert_eq!(rights(&namespace), guarded);
}

#[test]
fn tokens_stay_closed_until_no_node_has_the_key() {
    let open = with(&authorized(), "/kafka/config", json!({"allow.everyone.if.no.acl.found": true}));
    let (mut namespace, mut kafka) = enabled(&open);
    let guards = rights(&namespace);
    namespace.settings.console = None;
    let is_restart = |action: &Action| matches!(action, Action::RestartPod { .. });
    for _ in 0..10 {
        let has_restarted = namespace.reconcile(&mut kafka, &mut []).actions.iter().any(is_restart);
        assert_eq!(rights(&namespace), guards);
        if has_restarted {
            break;
        }
        namespace.clock += 600_000;
    }
    restarts(&mut namespace, &mut kafka);
    assert_eq!((rights(&namespace), &namespace.console_password), (BTreeSet::new(), &None));
}

#[test]
fn a_cluster_without_authorization_is_reported_as_such_and_keeps_its_own_token_key() {
    let config = json!({"delegation.token.secret.key": "mine"});
    let (namespace, kafka) = enabled(&with(&smallest(), "/kafka/config", config));
    assert!(!published(&namespace, &kafka).is_guarded && rights(&namespace).is_empty());
    assert!(configuration(&namespace).contains("delegation.token.secret.key=mine\n"));
    assert!(namespace.entry(NODES, "delegation-token-key").is_empty());
}

#[test]
fn the_listener_stays_closed_where_an_unknown_authorizer_closes_all_others() {
    let kafka =
        with(&smallest(), "/kafka/authorization", json!({"type": "custom", "authorizerClass": "com.example.Mine"}));
    let (namespace, kafka) = enabled(&kafka);
    assert!(!configuration(&namespace).contains("9089"));
    assert_eq!(namespace.plan(&kafka, &[]).console, Publishing::Remove);
}

#[test]
fn a_rejected_cluster_keeps_the_token_key_that_its_configuration_names() {
    let (mut namespace, kafka) = enabled(&authorized());
    let key = namespace.entry(NODES, "delegation-token-key");
    let mut kafka = with(&kafka, "/kafka/config", json!({"default.replication.factor": 3}));
    namespace.settings.console = None;
    namespace.reconcile(&mut kafka, &mut []);
    assert!(configuration(&namespace).contains("delegation-token-key"));
    assert_eq!(namespace.entry(NODES, "delegation-token-key"), key);
}

#[test]
fn a_cluster_is_guarded_only_after_its_nodes_have_started_with_authorization() {
    let (mut namespace, kafka) = enabled(&smallest());
    let mut kafka = with(&kafka, "/kafka/authorization", json!({"type": "simple"}));
    assert!(!published(&namespace, &kafka).is_guarded);
    assert_eq!(restarts(&mut namespace, &mut kafka), 1);
    assert!(published(&namespace, &kafka).is_guarded);

    let mut kafka = with(&kafka, "/kafka/authorization/superUsers", json!(["ada"]));
    assert!(published(&namespace, &kafka).is_guarded, "a later restart changes nothing");
    assert_eq!(restarts(&mut namespace, &mut kafka), 1);
}

#[test]
fn no_topic_is_closed_if_only_the_nodes_know_whether_it_is_open() {
    let config = json!({
        "config.providers": "env",
        "config.providers.env.class": "org.apache.kafka.common.config.provider.EnvVarConfigProvider",
        "allow.everyone.if.no.acl.found": "${env:IS_OPEN}",
    });
    let (namespace, kafka) = enabled(&with(&authorized(), "/kafka/config", config));
    assert_eq!(Vec::from_iter(rights(&namespace)), ["Describe DelegationToken *", "DescribeTokens User *"]);
    assert!(!published(&namespace, &kafka).is_guarded);
}

#[test]
fn a_password_that_a_user_writes_reaches_the_brokers_before_the_console() {
    let (mut namespace, mut kafka) = enabled(&authorized());
    let patch = json!({"data": {"password": k8s_openapi::ByteString(b"my-own_1".to_vec())}});
    namespace.act(&Action::Patch { key: ObjectKind::Secret.named(SECRET), patch, because: String::new() });
    crash_after_any_action("a user's password", &namespace, &kafka, &[]);
    for _ in 0..5 {
        if let Publishing::Set(publication) = namespace.reconcile(&mut kafka, &mut []).console {
            assert!(
                publication.properties["kafka.sasl.jaas.config"].contains(namespace.console_password.as_ref().unwrap())
            );
        }
    }
    assert_eq!(namespace.console_password.as_deref(), Some("my-own_1"));
    assert!(published(&namespace, &kafka).properties["kafka.sasl.jaas.config"].contains("my-own_1"));
}

#[test]
fn the_console_learns_a_new_key_of_the_ca_while_the_kafka_is_rejected() {
    let (mut namespace, kafka) = enabled(&authorized());
    let (mut expected, mut kafka) = (published(&namespace, &kafka), with(&kafka, "/kafka/listeners", json!("many")));
    let (key, annotation) = (ObjectKind::Secret.named("my-cluster-cluster-ca"), ottla_pki::FORCE_REPLACE);
    namespace.act(&Action::Annotate { key, annotation, value: Some("true".to_owned()) });
    namespace.converge(&mut kafka, &mut []);
    let trusted = String::from_utf8(namespace.entry(NODES, "ca.crt")).unwrap();
    let old = expected.properties.insert("kafka.ssl.truststore.certificates".to_owned(), trusted.clone());
    assert!(old != Some(trusted) && kafka.status.json()["phase"] == "Rejected");
    assert_eq!(published(&namespace, &kafka), expected);
}
