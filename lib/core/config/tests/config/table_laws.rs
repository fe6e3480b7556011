//! Tests the invariants of the table that need no Kafka to check.

use std::collections::BTreeSet;

use ottla_config::catalogue::{self, broker_key};
use ottla_config::describe::{describe_broker, describe_topic};
use ottla_config::dynamic::{Scope, validate_dynamic_configs};
use ottla_config::key::{Default, Key, Kind, Support};
use ottla_config::schema_validation::SubjectStrategy;
use ottla_config::{BrokerConfig, ConfigErrors, Properties, Warnings, validate_topic_configs};

const NODE: &str = "process.roles=broker,controller
node.id=1
listeners=PLAINTEXT://127.0.0.1:9092,CONTROLLER://127.0.0.1:9093
controller.listener.names=CONTROLLER
controller.quorum.bootstrap.servers=127.0.0.1:9093
";

fn tables() -> Vec<&'static [Key]> {
    let broker = catalogue::BROKER_SUBJECTS.iter().map(|(_, rows)| *rows);
    broker
        .chain([
            catalogue::TOPIC,
            catalogue::SCHEMA_VALIDATION,
            catalogue::PROTECTION,
            catalogue::IMPORT,
            catalogue::DISKLESS,
            catalogue::TRASH,
            ottla_config::diskless::KEYS,
            catalogue::GROUP,
            catalogue::GROUP_HOLD,
            catalogue::CLIENT_METRICS,
        ])
        .collect()
}

fn load(more: &str) -> Result<(BrokerConfig, Warnings), ConfigErrors> {
    BrokerConfig::load(&Properties::parse(&format!("{NODE}{more}")).expect("no escapes"))
}

#[test]
fn rows_are_sorted_and_none_comes_twice() {
    for rows in tables() {
        assert!(rows.is_sorted_by(|a, b| a.name < b.name), "{}", rows[0].name);
    }
    let broker: Vec<&str> =
        catalogue::BROKER_SUBJECTS.iter().flat_map(|(_, rows)| rows.iter().map(|k| k.name)).collect();
    assert_eq!(broker.iter().collect::<BTreeSet<_>>().len(), broker.len());
}

#[test]
fn every_default_is_an_allowed_value() {
    for key in tables().into_iter().flatten() {
        if let Default::Text(text) = key.default {
            let value = key.parse(text).expect(key.name);
            assert_eq!(value, key.default_value(), "{}", key.name);
            assert_eq!(value.answer().as_deref(), Some(text), "{}: written as Kafka writes it", key.name);
        }
    }
}

#[test]
fn every_row_says_what_it_does_and_who_honours_it() {
    for key in tables().into_iter().flatten() {
        assert!(key.documentation.ends_with('.') && !key.documentation.contains(['|', '\n']), "{}", key.name);
        let (Support::By(part) | Support::NoEffect(part) | Support::NotYet(part)) = key.support;
        assert!(!part.is_empty() && !part.ends_with('.') && part != "not looked at", "{}", key.name);
    }
}

#[test]
fn a_key_that_only_takes_a_plug_in_is_not_promised_for_later() {
    for key in catalogue::broker_keys().filter(|key| key.kind == Kind::Class && key.default == Default::Null) {
        assert!(!matches!(key.support, Support::NotYet(_)), "{}", key.name);
    }
}

#[test]
fn every_synonym_is_a_broker_key_of_the_same_kind() {
    for key in catalogue::TOPIC.iter().chain(catalogue::GROUP) {
        for name in key.broker_synonyms {
            let other = broker_key(name).expect(name);
            let widened = key.kind == Kind::Long && other.kind == Kind::Int;
            let chosen = key.kind == Kind::String && other.kind == Kind::List;
            assert!(other.kind == key.kind || widened || chosen, "{} and {name}", key.name);
        }
    }
}

#[test]
fn a_wrong_value_names_key_and_value_and_what_is_allowed() {
    for key in tables().into_iter().flatten() {
        for text in ["no value of this", "-5", "nothing,", ""] {
            let Err(problem) = key.parse(text) else { continue };
            let said = problem.to_string();
            assert!(said.contains(key.name), "{said}");
            let names_value = said.contains(text.trim_end_matches(','))
                || said.contains("must not be empty")
                || said.contains("values must");
            assert!(key.kind == Kind::Password || names_value, "{said}");
            let allowed = ["must", "allowed:", "Expected", "Each entry"].iter().any(|word| said.contains(word));
            assert!(allowed || said.contains("Failed to parse voter"), "{}: {said}", key.name);
        }
    }
}

#[test]
fn all_errors_are_reported_at_once() {
    let errors = load("num.partitions=many\nlog.retention.ms=0\nlisteners=PLAINTEXT://:9092\nottla.log.format=xml");
    let said = errors.expect_err("four mistakes").to_string();
    let expected = [
        "Invalid value many for configuration num.partitions: Not a number of type INT \
         (allowed: a whole number of 32 bits in [1,...])",
        "Invalid value xml for configuration ottla.log.format (allowed: text, json)",
        "log.retention.ms must be unlimited (-1) or, greater than or equal to 1",
        "controller.listener.names must contain at least one value appearing in the 'listeners' configuration when \
         running the KRaft controller role",
        "controller.listener.names must only contain values appearing in the 'listeners' configuration when running \
         the KRaft controller role",
    ];
    assert_eq!(said, expected.join("\n"));
}

#[test]
fn a_key_without_effect_warns() {
    let (_, warnings) = load(
        "zookeeper.connect=h:2181\nno.such.key=1\nnum.io.threads=4\ntransaction.two.phase.commit.enable=true\nbroker.rack=r\nnum.partitions=3\n\
         log.message.format.version=2.5\nlistener.name.plaintext.ssl.client.auth=none\nnum.network.threads=3",
    )
    .expect("nothing is wrong");
    let said: Vec<String> = warnings.iter().map(ToString::to_string).collect();
    assert_eq!(
        said,
        [
            "log.message.format.version: removed in Kafka 4.0; remove it, the cluster's metadata.version decides",
            "no.such.key: is unknown and has no effect",
            "num.io.threads: has no effect: requests are served by one thread per core",
            "transaction.two.phase.commit.enable: has no effect yet: two-phase commit is not built",
            "zookeeper.connect: there is no ZooKeeper since Kafka 4.0; remove it, the cluster keeps its own metadata",
        ]
    );
}

#[test]
fn settings_that_would_leave_a_node_unprotected_are_rejected() {
    for more in [
        "listener.security.protocol.map=PLAINTEXT:SSL,CONTROLLER:PLAINTEXT",
        "listener.security.protocol.map=PLAINTEXT:SASL_PLAINTEXT,CONTROLLER:PLAINTEXT",
        "authorizer.class.name=com.example.Authorizer",
        "principal.builder.class=com.example.Builder",
        "create.topic.policy.class.name=com.example.Policy",
        "listener.name.plaintext.principal.builder.class=com.example.Builder",
    ] {
        assert!(load(more).is_err(), "{more}");
    }
}

#[test]
fn invalid_rules_for_topics_are_rejected_and_policy_classes_point_to_the_rules() {
    for (more, expected) in [
        ("create.topic.policy.class.name=com.example.Policy", "ottla.topic.policy.*"),
        ("alter.config.policy.class.name=com.example.Policy", "ottla.topic.policy.*"),
        ("ottla.topic.policy.name.regex=a)|(b", "a regular expression"),
        ("ottla.topic.policy.partitions.max=0", "Invalid value 0"),
        ("ottla.topic.policy.replicas.min=3\nottla.topic.policy.replicas.max=2", "which is 3 (got 2)"),
    ] {
        let refusal = format!("{:?}", load(more).map(drop));
        assert!(refusal.contains(expected), "{refusal}");
    }
}

/// The setting that enables authorization.
const STANDARD: &str = "authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer";

#[test]
fn super_users_are_principals_with_semicolons_between_them() {
    assert_eq!(load("").expect("a good file").0.authorization, None);
    let more = format!(
        "{STANDARD}\nsuper.users= User:admin;User:CN=a\\\\,b,O=c ;;User:a:b;\nallow.everyone.if.no.acl.found=TRUE"
    );
    let (config, warnings) = load(&more).expect("a good file");
    let authorization = config.authorization.expect("an authorizer is configured");
    let names: Vec<String> = authorization.super_users.iter().map(ToString::to_string).collect();
    assert_eq!(names, ["User:CN=a\\,b,O=c", "User:a:b", "User:admin"]);
    assert!(authorization.allows_unmentioned && warnings.is_empty(), "{warnings:?}");
}

#[test]
fn a_wrong_authorizer_or_super_user_refuses_the_start() {
    for (more, expected) in [
        (
            "super.users=admin",
            "Invalid value admin for configuration super.users: expected a string in format principalType",
        ),
        ("allow.everyone.if.no.acl.found=yes", "Expected value to be either true or false"),
        (
            "authorizer.class.name=kafka.security.authorizer.AclAuthorizer",
            "removed in Kafka 4.0 with ZooKeeper (allowed: org.",
        ),
        (
            "authorizer.class.name=com.example.Authorizer",
            "Class cannot be found (allowed: org.apache.kafka.metadata.authorizer",
        ),
    ] {
        let refusal = load(&format!("{STANDARD}\n{more}")).expect_err(more).to_string();
        assert!(refusal.contains(expected), "{refusal}");
    }
    let (_, warnings) = load("super.users=User:a").expect("it is only without effect");
    assert_eq!(warnings[0].to_string(), "super.users: has no effect without authorizer.class.name");
}

#[test]
fn nobody_becomes_a_super_user_at_run_time() {
    let change: Properties = [("super.users", "User:mallory")].into_iter().collect();
    for scope in [Scope::Cluster, Scope::Broker] {
        let refusal = validate_dynamic_configs(&change, scope).expect_err("it needs a restart").to_string();
        assert_eq!(refusal, "Cannot update these configs dynamically: [super.users]");
    }
    let (config, _) = load(STANDARD).expect("a good file");
    let (config, _) = config.with_dynamic(change.clone(), change).expect("the rest is good");
    assert_eq!(config.authorization.expect("as in the file").super_users.len(), 0);
}

#[test]
fn our_own_keys_are_accepted_at_run_time_only_if_they_take_effect() {
    let is_accepted =
        |key: &&str| validate_dynamic_configs(&[(*key, "1")].into_iter().collect(), Scope::Broker).is_ok();
    let accepted: Vec<&str> = ottla_config::ottla::KEYS.iter().map(|(key, ..)| *key).filter(is_accepted).collect();
    assert_eq!(
        accepted,
        [
            "enable_schema_id_validation",
            "ottla.diskless.parcel.min.bytes",
            "ottla.diskless.timeout.ms",
            "ottla.diskless.window.ms",
            "ottla.emptied.log.dirs",
            "ottla.max.connection.creation.rate.per.ip",
            "ottla.move.rate.min"
        ]
    );
}

#[test]
fn the_shares_of_memory_are_in_order_and_leave_room_for_the_program() {
    use ottla_config::memory::PARTS;
    assert!(PARTS.iter().enumerate().all(|(place, (part, ..))| *part as usize == place));
    assert!(PARTS.iter().map(|(part, ..)| part.share_of(100)).sum::<u64>() <= 95);
}

#[test]
fn all_budgets_can_be_full_beside_the_most_metadata_that_is_accepted() {
    use ottla_config::memory::{MOVES_PERCENT_MAX, PARTITIONS_PERCENT_MAX, Part};
    let config = load("ottla.memory.limit.bytes=100000000").expect("a good file").0;
    // Settings other than the brokers' own may take a twentieth of the limit beyond the partitions.
    for metadata in (0..=MOVES_PERCENT_MAX.max(PARTITIONS_PERCENT_MAX + 5)).map(|percent| percent * 1_000_000) {
        let mut full =
            config.memory_budgets(|part| if part == Part::Partitions { metadata } else { config.memory_budget(part) });
        full[Part::Partitions as usize] = metadata;
        assert!(full.iter().sum::<u64>() <= 95_000_000, "{full:?}");
    }
}

#[test]
fn budgets_follow_the_memory_limit_unless_they_are_set() {
    use ottla_config::memory::Part::{Compaction, Requests, SendBuffers};
    let mebibytes =
        |config: &BrokerConfig| [Requests, Compaction, SendBuffers].map(|part| config.memory_budget(part) >> 20);
    let mut config = load("").expect("a good file").0;
    assert_eq!(mebibytes(&config), [256, 128, 64]);
    config.ottla.memory_limit = Some(256 << 20);
    let dynamic = [("log.cleaner.dedupe.buffer.size", "134217728")].into_iter().collect();
    assert_eq!(mebibytes(&config), [17, 5, 5]);
    assert_eq!(mebibytes(&config.with_dynamic(dynamic, Properties::default()).expect("good layers").0), [17, 128, 5]);
    let file = "ottla.memory.limit.bytes=134217728\nqueued.max.request.bytes=209715200\nsocket.send.buffer.bytes=-1";
    assert_eq!(mebibytes(&load(file).expect("a good file").0), [200, 2, u64::MAX >> 20]);
    for wrong in ["256", "256Mi", "-1"] {
        let error = load(&format!("ottla.memory.limit.bytes={wrong}")).expect_err("no size").to_string();
        assert!(
            ["ottla.memory.limit.bytes", wrong, "33554432 or more"].iter().all(|part| error.contains(part)),
            "{error}"
        );
    }
}

#[test]
fn a_dynamic_value_wins_over_the_file_and_over_other_units_of_the_same_setting() {
    let (config, _) = load("log.retention.hours=24\nmessage.max.bytes=5000").expect("a good file");
    assert_eq!(config.topic_defaults.retention_ms, 24 * 3_600_000);
    let cluster: Properties = [("log.retention.ms", "1000"), ("message.max.bytes", "6000")].into_iter().collect();
    let broker: Properties =
        [("message.max.bytes", "7000"), ("node.id", "9"), ("num.io.threads", "0")].into_iter().collect();
    let (config, warnings) = config.with_dynamic(cluster, broker).expect("good layers");
    assert_eq!(config.topic_defaults.retention_ms, 1000);
    assert_eq!(config.topic_defaults.message_bytes_max, 7000);
    assert_eq!(config.node_id.0, 1, "a key that is not dynamic is passed over");
    let passed_over: Vec<&str> = warnings.iter().map(|warning| warning.key.as_str()).collect();
    assert_eq!(passed_over, ["node.id", "num.io.threads"]);
    let (config, _) = config.with_dynamic(Properties::new(), Properties::new()).expect("the file alone");
    assert_eq!(config.topic_defaults.retention_ms, 24 * 3_600_000);
}

#[test]
fn a_topic_takes_its_own_value_then_the_brokers_then_the_default() {
    let (config, _) = load("log.roll.hours=2\nlog.cleanup.policy=compact").expect("a good file");
    let overrides = "retention.ms=-1\nsegment.bytes=9999999\ncleanup.policy=delete , compact\nno.such=1\nflush.ms=x";
    let (topic, warnings) = config.topic_defaults.with_overrides(&Properties::parse(overrides).expect("no escapes"));
    assert_eq!(topic.segment_ms, 2 * 3_600_000);
    assert_eq!((topic.retention_ms, topic.segment_bytes), (-1, 9_999_999));
    assert!(topic.cleanup_compacts && topic.cleanup_deletes);
    assert_eq!(topic.flush_ms, i64::MAX, "a wrong value is passed over");
    assert_eq!(warnings.len(), 2);
}

/// Catches a topic key that is called honoured but never reaches `TopicConfig`.
#[test]
fn every_honoured_topic_key_changes_the_typed_configuration() {
    let (config, _) = load("").expect("a good file");
    for key in catalogue::TOPIC.iter().filter(|key| matches!(key.support, Support::By(_))) {
        let candidates = ["compact", "LogAppendTime", "gzip", "true", "5", "2000000", "0.25", "7:1", "17"];
        let other = candidates.iter().find(|text| key.parse(text).is_ok_and(|value| value != key.default_value()));
        let other = other.unwrap_or_else(|| panic!("no candidate for {}", key.name));
        let (topic, _) = config.topic_defaults.with_overrides(&[(key.name, *other)].into_iter().collect());
        assert_ne!(topic, config.topic_defaults, "{}", key.name);
    }
}

#[test]
fn no_secret_is_described_or_printed() {
    let secret = "hunter2";
    let more = format!("ssl.key.password={secret}\nsasl.jaas.config={secret}\nno.such.password={secret}");
    let (config, warnings) = load(&more).expect("a good file");
    let described = describe_broker(&config);
    let entry = described.iter().find(|entry| entry.name == "ssl.key.password").expect("it is set");
    assert!(entry.sensitive && entry.value.is_none());
    assert!(!format!("{described:?}{warnings:?}{config:?}").contains(secret));
    assert!(!describe_topic(&config, &Properties::new()).is_empty());
}

#[test]
fn only_kafkas_own_replica_selector_is_known() {
    let selector = |class: &str| load(&format!("replica.selector.class={class}"));
    let (config, warnings) =
        selector("org.apache.kafka.common.replica.RackAwareReplicaSelector").expect("it is built in");
    assert!(config.replication.rack_aware && warnings.is_empty(), "{warnings:?}");
    assert!(!load("").expect("a configuration").0.replication.rack_aware);
    let refusal = selector("com.example.Nearest").expect_err("there is no Java to load it").to_string();
    assert!(refusal.contains("com.example.Nearest for configuration replica.selector.class"), "{refusal}");
    assert!(refusal.contains("RackAwareReplicaSelector"), "{refusal}");
}

#[test]
fn schema_validation_has_confluents_and_redpandas_names() {
    use SubjectStrategy::{Record, Topic, TopicRecord};
    let confluent = "confluent.value.schema.validation=true
        confluent.value.subject.name.strategy=io.confluent.kafka.serializers.subject.TopicRecordNameStrategy";
    let redpanda = "redpanda.key.schema.id.validation=TRUE\nredpanda.key.subject.name.strategy=RecordNameStrategy";
    for (broker, topic, expected) in [
        ("", "confluent.key.subject.name.strategy=RecordNameStrategy", None),
        ("", "confluent.key.schema.validation=true", Some((Some(Topic), None))),
        ("", "redpanda.value.schema.id.validation=true", Some((None, Some(Topic)))),
        ("", confluent, Some((None, Some(TopicRecord)))),
        ("", redpanda, Some((Some(Record), None))),
        ("enable_schema_id_validation=redpanda", confluent, None),
        ("enable_schema_id_validation=redpanda", redpanda, Some((Some(Record), None))),
        ("enable_schema_id_validation=none", redpanda, None),
    ] {
        let (config, warnings) = load(broker).expect("a good file");
        let overrides = Properties::parse(topic).expect("no escapes");
        assert!(warnings.is_empty() && validate_topic_configs(&Properties::new(), &overrides, &config.values).is_ok());
        let rules = config.ottla.schemas.rules(&overrides);
        assert_eq!(rules.map(|rules| (rules.key, rules.value)), expected, "{broker} {topic}");
    }
    assert!(load("enable_schema_id_validation=true").is_err() && load("ottla.schema.topic=a b").is_err());
    let (_, warnings) = load("confluent.schema.registry.url=http://registry:8081").expect("it is only without effect");
    assert!(warnings[0].message.contains("ottla.schema.topic"), "{warnings:?}");
}

#[test]
fn keys_of_schema_validation_are_described_only_when_set_and_must_agree() {
    let (config, _) = load("").expect("a good file");
    let both = "confluent.key.schema.validation=true\nredpanda.key.schema.id.validation=false";
    let both = Properties::parse(both).expect("no escapes");
    let (plain, described) = (describe_topic(&config, &Properties::new()), describe_topic(&config, &both));
    let added: Vec<_> =
        described.iter().filter(|entry| !plain.contains(entry)).map(|entry| entry.value.as_deref()).collect();
    assert_eq!(added, [Some("true"), Some("false")]);
    assert!(plain.iter().all(|entry| catalogue::SCHEMA_VALIDATION.iter().all(|key| key.name != entry.name)));
    let refusal = validate_topic_configs(&Properties::new(), &both, &config.values).expect_err("they disagree");
    assert!(refusal.to_string().contains("are the same setting; got true and false"), "{refusal}");
}

const TIERED: &str = "remote.log.storage.system.enable=true\nrsm.config.storage.backend.class=AzureBlobStorage\n\
                      rsm.config.storage.azure.container.name=old\nrsm.config.storage.azure.account.key=hunter2\n";

#[test]
fn the_keys_of_diskless_topics_take_effect_and_are_described_only_when_set() {
    let (config, _) = load("").expect("a good file");
    let on: Properties = [(catalogue::DISKLESS_KEY, "TRUE")].into_iter().collect();
    let of_topic = |overrides: &Properties| {
        let entry = describe_topic(&config, overrides).into_iter().find(|one| one.name == catalogue::DISKLESS_KEY);
        (config.topic_defaults.with_overrides(overrides).0.is_diskless, entry.and_then(|one| one.value))
    };
    assert_eq!([of_topic(&Properties::new()), of_topic(&on)], [(false, None), (true, Some("true".to_owned()))]);

    let of_broker = |config: &BrokerConfig| {
        let entries = describe_broker(config).into_iter().filter(|one| one.name.contains("diskless"));
        (config.ottla.diskless.parcel_bytes_min, entries.map(|one| (one.value, one.read_only)).collect::<Vec<_>>())
    };
    let dynamic: Properties = [("ottla.diskless.parcel.min.bytes", "5")].into_iter().collect();
    let (changed, _) = config.with_dynamic(dynamic, Properties::new()).expect("a good value");
    assert_eq!(of_broker(&config), (131_072, vec![]));
    assert_eq!(of_broker(&changed), (5, vec![(Some("5".to_owned()), false)]));
}

#[test]
fn tiered_storage_names_what_it_cannot_do_and_hides_its_credentials() {
    let (config, warnings) = load(&format!("{TIERED}rsm.config.compression.enabled=true")).expect("a good file");
    assert_eq!(warnings.iter().map(|warning| &warning.key).collect::<Vec<_>>(), ["rsm.config.compression.enabled"]);
    assert!(!format!("{:?}{config:?}", describe_broker(&config)).contains("hunter2"));
    for line in [
        "rsm.config.encryption.enabled=true",
        "rsm.config.chunk.size=0",
        "rsm.config.storage.azure.container.name=",
        "rsm.config.storage.backend.class=Tape",
        "remote.log.storage.manager.class.name=com.example.Tiered",
    ] {
        let refused = load(&format!("{TIERED}{line}")).expect_err(line);
        assert!(line.starts_with(&refused.0[0].key), "{refused}");
    }
}

#[test]
fn the_limits_of_a_tiered_topic_must_agree() {
    let (config, _) = load(TIERED).expect("a good file");
    for (lines, refused) in [
        ("retention.ms=-1\nlocal.retention.ms=5\nremote.copy.lag.ms=5", None),
        ("cleanup.policy=\nremote.log.copy.disable=true", None),
        ("cleanup.policy=compact,delete", Some("cleanup.policy")),
        ("local.retention.ms=-1", Some("local.retention.ms")),
        ("retention.bytes=5\nlocal.retention.bytes=6", Some("local.retention.bytes")),
        ("retention.ms=5\nremote.copy.lag.ms=6", Some("remote.copy.lag.ms")),
        ("local.retention.ms=5\nremote.log.copy.disable=true", Some("local.retention.ms")),
    ] {
        let after = Properties::parse(&format!("remote.storage.enable=true\n{lines}")).expect("no escapes");
        let problem = validate_topic_configs(&Properties::new(), &after, &config.values).err();
        assert_eq!(problem.map(|problem| problem.key).as_deref(), refused, "{lines}");
    }
}
