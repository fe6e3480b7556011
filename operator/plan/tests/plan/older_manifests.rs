//! Manifests that Strimzi accepts: other spellings, settings of Kafka 2 and 3, variables, and Secrets that exist.

use std::collections::{BTreeMap, BTreeSet};

use ottla_crds::raw::KafkaTopic;
use ottla_model::{Object, ObjectKind, names};
use ottla_pki::{FORCE_RENEW, Secret};
use ottla_plan::settings::Variables;
use ottla_plan::topics::tenant::plan_served_topic;
use ottla_plan::topics::{ObservedTopic, TopicCommand, deletes_topic, plan_topic};
use ottla_plan::users::UserChange;
use ottla_plan::{Action, Plan, Settings};
use ottla_vocabulary::Uuid;
use serde_json::{Value, json};

use crate::support::users::{Cluster, RANDOM, user};
use crate::support::{NOW, Namespace, built, messages, pool, pooled, restarted, smallest, state, with};

fn plan_with(pointer: &str, value: Value) -> Plan {
    Namespace::default().plan(&with(&smallest(), pointer, value), &[])
}

#[track_caller]
fn assert_says(status: &Value, part: &str) {
    assert!(messages(status).iter().any(|message| message.contains(part)), "{part}: {status:#}");
}

fn annotate_object(namespace: &mut Namespace, kind: ObjectKind, name: &str, annotation: &str, value: &str) {
    let key = kind.named(name);
    let mut body = namespace.world.get(&key).unwrap().clone();
    body["metadata"]["annotations"][annotation] = json!(value);
    namespace.world.insert(Object { key, body });
}

fn topic(config: &Value) -> KafkaTopic {
    KafkaTopic::new("streams", "ledger", json!({"partitions": 1, "config": config}))
}

fn observed(config: BTreeMap<String, String>) -> ObservedTopic {
    ObservedTopic { id: Uuid::ONE, partitions: 1, replication_factors: [1].into(), config }
}

fn scram() -> Value {
    json!({"authentication": {"type": "scram-sha-512"}})
}

fn secret(entries: &[(&str, &str)]) -> Secret {
    let data = entries.iter().map(|(key, value)| ((*key).to_owned(), value.as_bytes().to_vec()));
    Secret { data: data.collect(), ..Secret::named("ada") }
}

#[test]
fn annotations_are_true_and_false_in_any_case() {
    let paused = Some(names::keys([(names::PAUSE, "TRUE")]));
    let (mut kafka, mut ledger, mut ada) = (smallest(), topic(&json!({})), user("ada", scram()));
    for metadata in [&mut kafka.metadata, &mut ledger.metadata, &mut ada.metadata] {
        metadata.annotations.clone_from(&paused);
    }
    assert_eq!(state(&Namespace::default().plan(&kafka, &[]).status), "ReconciliationPaused");
    assert_eq!(state(&plan_topic(&ledger, &[], None, NOW).status.unwrap()), "ReconciliationPaused");
    assert_eq!(state(&Cluster::default().plan(&ada).status.unwrap()), "ReconciliationPaused");
    ledger.metadata.annotations = Some(names::keys([(names::MANAGED, "False")]));
    assert!(!deletes_topic(&ledger, &[]));

    let (mut namespace, mut kafka) = built(&smallest());
    annotate_object(&mut namespace, ObjectKind::StatefulSet, "my-cluster-kafka", names::MANUAL_ROLLING_UPDATE, "True");
    assert_eq!(restarted(&namespace.converge(&mut kafka, &mut [])), ["my-cluster-kafka-0"]);
    let before = namespace.entry("my-cluster-cluster-ca-cert", "ca.crt");
    annotate_object(&mut namespace, ObjectKind::Secret, "my-cluster-cluster-ca-cert", FORCE_RENEW, "True");
    // A request that is not cleared would be carried out forever.
    namespace.converge(&mut kafka, &mut []);
    assert_ne!(namespace.entry("my-cluster-cluster-ca-cert", "ca.crt"), before);
}

#[test]
fn annotations_that_give_up_data_need_lower_case_and_say_so() {
    let (mut namespace, mut kafka) = built(&smallest());
    annotate_object(&mut namespace, ObjectKind::Pod, "my-cluster-kafka-0", names::DELETE_POD_AND_CLAIMS, "True");
    let annotations = [(names::SKIP_SCALE_DOWN_CHECK, "True")];
    kafka.metadata.annotations = Some(names::keys(annotations));
    let plan = namespace.plan(&kafka, &[]);
    assert!(!plan.actions.iter().any(|action| matches!(action, Action::Delete { .. } | Action::RestartPod { .. })));
    assert_says(
        &plan.status,
        "delete-pod-and-pvc of pod my-cluster-kafka-0 has no effect: it must be \"true\" in lower",
    );
    assert_says(&plan.status, "skip-broker-scaledown-check has no effect");
}

#[test]
fn the_operators_variables_are_read_in_any_case() {
    let read = |name: &str| match name {
        "STRIMZI_NETWORK_POLICY_GENERATION" => Some("False".to_owned()),
        "STRIMZI_IMAGE_PULL_POLICY" => Some("ifnotpresent".to_owned()),
        _ => None,
    };
    let settings = Variables(&read).settings().unwrap();
    assert_eq!((settings.network_policies, settings.image_pull_policy.as_deref()), (false, Some("IfNotPresent")));
}

#[test]
fn topic_settings_of_kafka_3_are_converted_with_a_warning() {
    let old = json!({
        "message.format.version": "3.0-IV1",
        "message.downconversion.enable": false,
        "message.timestamp.difference.max.ms": 60_000,
        "message.timestamp.before.max.ms": 5,
        "segment.bytes": 14,
        "flush.messages": 0,
    });
    let expected = names::keys([
        ("message.timestamp.after.max.ms", "60000"),
        ("message.timestamp.before.max.ms", "5"),
        ("segment.bytes", "1048576"),
        ("flush.messages", "1"),
    ]);
    let ledger = topic(&old);
    let create = TopicCommand::Create { partitions: Some(1), replication_factor: None, config: expected.clone() };
    assert_eq!(plan_topic(&ledger, &[], None, NOW).commands, [create]);
    let status = plan_topic(&ledger, &[], Some(&observed(expected)), NOW).status.unwrap();
    assert_eq!(state(&status), "Ready");
    for key in old.as_object().unwrap().keys().filter(|key| !key.contains("before")) {
        assert_says(&status, &format!("spec.config[\"{key}\"] "));
    }
    let never_valid = plan_topic(&topic(&json!({"segment.bytes": 13})), &[], None, NOW);
    assert_eq!(state(&never_valid.status.unwrap()), "Ready InvalidResourceException");
}

#[test]
fn broker_settings_of_kafka_3_are_converted_with_a_warning() {
    let file = |plan: &Plan| {
        let config = plan.objects.iter().find(|object| object.key.name == "my-cluster-kafka-config");
        config.unwrap().body["data"]["my-cluster-kafka-0.tls.properties"].as_str().unwrap().to_owned()
    };
    for (key, value, line) in [
        ("log.segment.bytes", json!(4096), "\nlog.segment.bytes=1048576\n"),
        ("offsets.topic.segment.bytes", json!("4096"), "offsets.topic.segment.bytes=1048576\n"),
        ("metadata.log.segment.bytes", json!(1_000_000), "metadata.log.segment.bytes=8388608\n"),
        ("num.replica.fetchers", json!(0), "num.replica.fetchers=1\n"),
        ("remote.log.manager.copier.thread.pool.size", json!(-1), "node.id=0\n"),
        ("log.cleaner.threads", json!(0), "log.cleaner.enable=false\n"),
        ("client.quota.callback.class", json!("io.strimzi.kafka.quotas.StaticQuotaCallback"), "quotas.enable=true\n"),
        (
            "group.consumer.assignors",
            json!("org.apache.kafka.coordinator.group.assignor.RangeAssignor"),
            "assignors=range\n",
        ),
        ("kafka.metrics.reporters", json!("a.Reporter, "), "kafka.metrics.reporters=a.Reporter\n"),
    ] {
        let plan = plan_with("/kafka/config", json!({key: value}));
        assert_eq!(state(&plan.status), "NotReady Creating", "{:#}", plan.status);
        assert!(file(&plan).contains(line), "{key}: {}", file(&plan));
        assert_says(&plan.status, &format!("spec.kafka.config[\"{key}\"] "));
    }
    let ignored = with(&smallest(), "/kafka/config", json!({"log.message.timestamp.difference.max.ms": 9}));
    let (mut namespace, mut kafka) = built(&ignored);
    assert!(!file(&namespace.plan(&kafka, &[])).contains("after.max.ms"));
    kafka.spec.json_mut()["kafka"]["version"] = json!("3.9.0");
    assert_eq!(restarted(&namespace.converge(&mut kafka, &mut [])), [""; 0], "the successors are dynamic");
    assert!(file(&namespace.plan(&kafka, &[])).contains("log.message.timestamp.after.max.ms=9\n"));
}

#[test]
fn a_copy_of_strimzis_image_is_replaced() {
    let plan = plan_with("/kafka/image", json!("harbor.test/streaming/kafka:0.46.1-kafka-4.0.0"));
    let set = plan.objects.iter().find(|object| object.key.kind == ObjectKind::StatefulSet).unwrap();
    assert_eq!(set.body["spec"]["template"]["spec"]["containers"][0]["image"], Settings::default().image);
    assert_says(&plan.status, "spec.kafka.image names an image of Strimzi");
}

#[test]
fn empty_lists_get_no_warning() {
    let listener =
        json!({"name": "a", "port": 9092, "type": "internal", "tls": false, "configuration": {"brokers": []}});
    for (pointer, value) in
        [("/kafka/authorization", json!({"type": "simple", "superUsers": []})), ("/kafka/listeners", json!([listener]))]
    {
        let status = plan_with(pointer, value).status.to_string();
        assert!(!status.contains("has no effect"), "{status}");
    }
    assert_says(&plan_with("/kafka/jmxOptions", json!({})).status, "spec.kafka.jmxOptions has no effect");
}

#[test]
fn harmless_mistakes_that_strimzi_accepts_get_warnings() {
    for (pointer, value, part) in [
        ("/clientsCa", json!({"validityDays": 30}), "spec.clientsCa.renewalDays must be less than validityDays"),
        ("/kafka/authorization", json!({"type": "simple", "superUsers": [""]}), "superUsers[0] has no effect"),
    ] {
        let (_, kafka) = built(&with(&smallest(), pointer, value));
        assert_eq!(state(kafka.status.json()), "Ready");
        assert_says(kafka.status.json(), part);
    }
}

#[test]
fn the_variables_of_the_entity_operator_take_effect_or_get_a_warning() {
    let env = |pairs: &[(&str, &str)]| json!({"env": Vec::from_iter(pairs.iter().map(|(name, value)| json!({"name": name, "value": value})))});
    let of_users = [
        ("STRIMZI_SCRAM_SHA_PASSWORD_LENGTH", "40"),
        ("STRIMZI_PKCS12_KEYSTORE_GENERATION", "false"),
        ("STRIMZI_WORK_QUEUE_SIZE", "9"),
        ("TZ", "UTC"),
    ];
    let of_topics = [("STRIMZI_ALTERABLE_TOPIC_CONFIG", "segment.ms, flush.ms")];
    let template = json!({"userOperatorContainer": env(&of_users), "topicOperatorContainer": env(&of_topics)});
    let section = json!({"topicOperator": {}, "userOperator": {}, "template": template});
    let (namespace, kafka) = built(&with(&smallest(), "/entityOperator", section.clone()));
    let unread = "spec.entityOperator.template.userOperatorContainer.env[1] has no effect: the operator does not read \
                  STRIMZI_PKCS12_KEYSTORE_GENERATION from a manifest";
    assert_eq!(messages(kafka.status.json()), [unread]);

    let mut cluster = Cluster::asking(&[("entityOperator", section)]);
    cluster.settle(&mut user("ada", scram()));
    assert_eq!(cluster.entry("ada", "password"), RANDOM.repeat(3)[..40]);

    let controller = namespace.plan(&kafka, &[]).topics.unwrap();
    let ledger = topic(&json!({"segment.ms": 7, "retention.ms": 1}));
    let plan = |config| plan_served_topic(&ledger, &[], Some(&observed(config)), &controller, NOW);
    let (set, remove) = (names::keys([("segment.ms", "7")]), BTreeSet::from(["flush.ms".to_owned()]));
    let present = names::keys([("flush.ms", "1"), ("segment.jitter.ms", "1")]);
    assert_eq!(plan(present).commands, [TopicCommand::Configure { set: set.clone(), remove }]);
    assert_says(&plan(set).status.unwrap(), "spec.config[\"retention.ms\"]: not changed");
}

#[test]
fn the_password_of_an_existing_secret_is_used_and_the_secret_stays_its_authors() {
    let own = json!({"valueFrom": {"secretKeyRef": {"name": "ada", "key": "password"}}});
    for password in [Value::Null, own] {
        let mut ada = user("ada", json!({"authentication": {"type": "scram-sha-512", "password": password}}));
        let mut cluster = Cluster::default();
        cluster.store(
            &secret(&[("password", "chosen"), ("note", "mine")]),
            &json!({"ownerReferences": [{"kind": "Vault"}]}),
        );
        cluster.settle(&mut ada);
        assert_eq!((state(ada.status.json()).as_str(), cluster.passwords["ada"].as_str()), ("Ready", "chosen"));
        assert!(cluster.entry("ada", "sasl.jaas.config").ends_with("password=\"chosen\";"));
        let body = &cluster.secrets["ada"].body;
        assert_eq!(body["metadata"]["annotations"][names::PASSWORD_CONSENT], "", "it stays in its namespace");

        cluster.secrets.get_mut("ada").unwrap().body["data"]["password"] = json!("bmV4dA==");
        let Some(Action::Apply(applied)) = cluster.settle(&mut ada).secret else { panic!("the JAAS entry is stale") };
        assert_eq!(applied.body["metadata"].get("ownerReferences"), None);
        assert_eq!(Vec::from_iter(applied.body["data"].as_object().unwrap().keys()), ["sasl.jaas.config"]);
        assert_eq!((cluster.passwords["ada"].as_str(), cluster.entry("ada", "note").as_str()), ("next", "mine"));

        ada.spec = json!({"authentication": {"type": "tls"}}).into();
        assert_eq!(state(&cluster.plan(&ada).status.unwrap()), "NotReady ForeignObject");
        ada.spec = json!({}).into();
        assert_eq!(cluster.plan(&ada).secret, None, "it is not deleted");
    }
}

#[test]
fn no_entry_of_an_existing_secret_is_overwritten() {
    let with_password = secret(&[("password", "chosen")]);
    for (stored, metadata, expected, is_written) in [
        (secret(&[]), json!({}), "Ready", true),
        (secret(&[("password", "chosen"), ("sasl.jaas.config", "theirs")]), json!({}), "Ready", false),
        (secret(&[("token", "theirs")]), json!({}), "NotReady ForeignObject", false),
        (with_password, json!({"labels": {names::KIND: "Kafka"}}), "NotReady ForeignObject", false),
    ] {
        let mut cluster = Cluster::default();
        cluster.store(&stored, &metadata);
        let plan = cluster.plan(&user("ada", scram()));
        assert_eq!(
            (state(&plan.status.unwrap()).as_str(), plan.secret.is_some()),
            (expected, is_written),
            "{stored:?}"
        );
        assert_eq!(plan.change != UserChange::default(), expected == "Ready");
    }
}

#[test]
fn fields_of_another_type_of_storage_say_so() {
    let volume =
        json!({"id": 0, "type": "persistent-claim", "size": "1Gi", "sizeLimit": "1Gi", "overrides": [{"broker": 7}]});
    let status = plan_with("/kafka/storage", json!({"type": "jbod", "class": "fast", "volumes": [volume]})).status;
    assert_says(&status, "spec.kafka.storage.class has no effect: storage of type jbod does not use it");
    assert_says(&status, "volumes[0].sizeLimit has no effect: storage of type persistent-claim does not use it");
    assert_says(&status, "volumes[0].overrides[0] has no effect: its field broker names no node");
    let mut scratch = pool("scratch", 1, &json!(["controller", "broker"]));
    scratch.spec.json_mut()["storage"]["type"] = json!("ephemeral");
    let plan = Namespace::default().plan(&pooled(), &[scratch]);
    assert_says(&plan.pool_statuses["scratch"], "spec.storage.size has no effect: storage of type ephemeral");
}

#[test]
fn fields_that_ask_for_nothing_get_no_warning() {
    let empty = json!({"pod": {"metadata": {}}, "bootstrapService": {"ipFamilies": []}, "serviceAccount": {}});
    for (pointer, value) in
        [("/kafka/template", empty), ("/entityOperator", json!({})), ("/kafka/brokerRackInitImage", json!("init"))]
    {
        let status = plan_with(pointer, value).status;
        assert!(!status.to_string().contains("has no effect"), "{status:#}");
    }
}

#[test]
fn the_secrets_of_a_custom_listener_are_mounted_where_strimzi_mounts_them() {
    let folder = "/opt/kafka/custom-authn-secrets/custom-listener-own-9094/trust";
    let authentication = json!({
        "type": "custom",
        "listenerConfig": {"ssl.client.auth": "required", "ssl.truststore.type": "PEM", "ssl.truststore.location": format!("{folder}/a")},
        "secrets": [{"secretName": "trust", "key": "a"}, {"secretName": "trust", "key": "b"}],
    });
    let listener =
        json!({"name": "own", "port": 9094, "type": "internal", "tls": true, "authentication": authentication});
    let (namespace, kafka) = built(&with(&smallest(), "/kafka/listeners", json!([listener])));
    assert_eq!(
        (&kafka.status.json()["listeners"][0]["name"], messages(kafka.status.json()).concat()),
        (&json!("own"), String::new())
    );
    let pod = &namespace.world.named(ObjectKind::Pod, "my-cluster-kafka-0").unwrap()["spec"];
    let own = |list: &Value| {
        list.as_array().unwrap().iter().find(|one| one["name"] == "custom-listener-own-9094-0").cloned().unwrap()
    };
    assert_eq!(own(&pod["containers"][0]["volumeMounts"])["mountPath"], folder);
    let items = json!([{"key": "a", "path": "a"}, {"key": "b", "path": "b"}]);
    assert_eq!(own(&pod["volumes"])["secret"], json!({"secretName": "trust", "items": items}));
}
