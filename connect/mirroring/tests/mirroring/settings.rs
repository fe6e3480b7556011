//! Settings: which need Java, which are invalid, and what they mean for topics, ACLs and stored offsets.

use std::collections::{BTreeMap, BTreeSet};

use ottla_authorization::{Operation, Pattern, PatternType, Permission, ResourceType, Rule};
use ottla_mirroring::acls::{Ledger, Ledgers, plan_placeholders, plan_rules};
use ottla_mirroring::client::{self, Role};
use ottla_mirroring::migration::fencing::{FULL_SEAL, MARKER_SEAL, SEAL_KEY, fence, limit_tag};
use ottla_mirroring::offsets::{self, Stored};
use ottla_mirroring::recovery::{Logs, Recovery, decide_recovery};
use ottla_mirroring::topics::{Origin, decide_replicas, follows_log_start, plan_config};
use ottla_mirroring::{Kind, Settings, unsupported, validate};
use ottla_vocabulary::{Offset, ProducerId, TopicId, Uuid};
use serde_json::json;

use crate::config;

#[test]
fn a_setting_is_either_honored_or_named() {
    let supported = r#"connector.class=org.apache.kafka.connect.mirror.MirrorSourceConnector
        replication.policy.class=org.apache.kafka.connect.mirror.IdentityReplicationPolicy
        topics=orders, payments-\d+
        source.cluster.sasl.mechanism=${strimzidir:/opt/kafka:mechanism}
        source.cluster.ssl.truststore.type=PEM
        source.cluster.ssl.truststore.location=/ca.pem
        target.cluster.ssl.keystore.location=/user.jks
        target.cluster.ssl.keystore.password=secret
        target.cluster.config.storage.replication.factor=1
        consumer.client.rack=a
        source.consumer.fetch.max.bytes=1000
        producer.override.compression.type=zstd"#;
    assert_eq!(unsupported(&config(supported)), None);
    for line in [
        "replication.policy.class=com.example.Policy",
        "topics=(?!test).*",
        "groups=a*+a",
        "transforms=route",
        "value.converter=org.apache.kafka.connect.json.JsonConverter",
        "errors.tolerance=all",
        "source.cluster.sasl.mechanism=GSSAPI",
        "source.cluster.sasl.login.callback.handler.class=com.example.Handler",
        "source.cluster.sasl.client.callback.handler.class=com.example.Handler",
        "source.cluster.ssl.keystore.type=PKCS11",
        "source.cluster.ssl.endpoint.identification.algorithm=",
        "producer.override.interceptor.classes=com.example.Tracer",
        "sync.group.ofsets.enabled=true",
    ] {
        let found = unsupported(&config(&format!("{supported}\n{line}"))).map(|error| error.key);
        assert_eq!(found.as_deref(), line.split('=').next(), "{line}");
    }
}

#[test]
fn a_login_needs_java_only_for_options_that_the_mirror_lacks() {
    let [strimzi, kafka] = ottla_config::broker::oauth_client::HANDLERS;
    let amazon = "software.amazon.msk.auth.iam.IAMOAuthBearerLoginCallbackHandler";
    for (mechanism, handler, options, is_supported) in [
        ("OAUTHBEARER", kafka, r#"clientId=a clientSecret="${env:SECRET}""#, true),
        ("OAUTHBEARER", strimzi, "oauth.access.token=t", true),
        ("OAUTHBEARER", strimzi, "", false),
        ("OAUTHBEARER", "", "unsecuredLoginStringClaim_sub=a", false),
        ("OAUTHBEARER", amazon, "", true),
        ("AWS_MSK_IAM", "", "awsRegion=eu-west-1", true),
        ("AWS_MSK_IAM", "", "awsProfileName=a", false),
    ] {
        let found = unsupported(&config(&format!(
            "source.cluster.sasl.mechanism={mechanism}
            source.cluster.sasl.login.callback.handler.class={handler}
            source.cluster.sasl.oauthbearer.token.endpoint.url=${{env:URL}}
            source.cluster.sasl.jaas.config=M required {options};"
        )));
        assert_eq!(found.is_none(), is_supported, "{handler} {options}: {found:?}");
    }
}

#[test]
fn every_invalid_value_is_reported() {
    let text = "tasks.max=0\nreplication.factor=0\nsync.group.offsets.enabled=yes\nemit.checkpoints.enabled=false";
    let errors: Vec<String> = validate(Kind::Checkpoint, &config(text)).iter().map(ToString::to_string).collect();
    let expected = [
        "emit.checkpoints.enabled: must be true; to turn the connector off, stop or delete it",
        "replication.factor: must be a number of replicas, or -1 for the default; got \"0\"",
        "sync.group.offsets.enabled: must be true or false; got \"yes\"",
        "tasks.max: must be a whole number of at least 1; got \"0\"",
    ];
    assert_eq!(errors, expected);
}

#[test]
fn the_most_specific_client_setting_wins() {
    let connector = config(
        "source.cluster.bootstrap.servers=a\nsource.cluster.client.id=ignored\nconsumer.retries=1
        source.consumer.retries=2\nproducer.override.acks=1",
    );
    let worker = config("bootstrap.servers=b\ngroup.id=g\nproducer.acks=0\nproducer.linger.ms=5");
    assert_eq!(client::config(Role::SourceConsumer, &connector, &worker), config("bootstrap.servers=a\nretries=2"));
    assert_eq!(client::config(Role::Writer, &connector, &worker), config("bootstrap.servers=b\nacks=1\nlinger.ms=5"));
}

#[test]
fn three_brokers_keep_at_least_three_replicas() {
    for (brokers, default, replicas) in [
        (1, Some(1), None),
        (2, Some(1), Some(2)),
        (2, None, None),
        (2, Some(3), None),
        (3, Some(1), Some(3)),
        (9, None, Some(3)),
        (9, Some(4), None),
    ] {
        assert_eq!(decide_replicas(brokers, default), replicas, "{brokers} {default:?}");
    }
}

#[test]
fn a_revocation_is_followed_within_30_seconds_by_default() {
    let settings = Settings::parse(&config("")).unwrap();
    assert!(settings.revokes_acls && settings.sync_acls.unwrap().as_secs() <= 15);
}

#[test]
fn the_target_gets_the_overrides_of_the_source() {
    let source = [
        ("retention.ms", Origin::Dynamic),
        ("segment.ms", Origin::Dynamic),
        ("min.insync.replicas", Origin::Dynamic),
        ("segment.bytes", Origin::Static),
        ("flush.ms", Origin::Default),
    ];
    let source = BTreeMap::from(source.map(|(key, origin)| (key.to_owned(), ("1".to_owned(), origin))));
    let target = config("segment.ms=1\nsegment.bytes=2\nflush.ms=2");
    let plan =
        |text| format!("{:?}", plan_config(&Settings::parse(&config(text)).unwrap(), &source, &target, &config("")));
    assert_eq!(plan(""), r#"{"flush.ms": None, "retention.ms": Some("1")}"#);
    assert_eq!(plan("use.defaults.from=source"), r#"{"flush.ms": Some("1"), "retention.ms": Some("1")}"#);
}

#[test]
fn schema_validation_is_copied_only_to_topics_that_import() {
    let source = ["confluent.value.schema.validation", "redpanda.key.schema.id.validation"];
    let source = source.map(|key| (key.to_owned(), ("true".to_owned(), Origin::Dynamic))).into();
    for (line, copied) in [("", 0), ("ottla.identical.offsets=true", 2)] {
        let settings = Settings::parse(&config(line)).unwrap();
        assert_eq!(plan_config(&settings, &source, &config(""), &config("")).len(), copied, "{line}");
    }
}

#[test]
fn each_cluster_decides_which_of_its_topics_are_diskless() {
    for line in ["", "ottla.identical.offsets=true", "config.properties.exclude=none", "use.defaults.from=source"] {
        let settings = Settings::parse(&config(line)).unwrap();
        for (value, origin, target) in
            [("true", Origin::Dynamic, ""), ("false", Origin::Default, "diskless.enable=true")]
        {
            let source = [("diskless.enable".to_owned(), (value.to_owned(), origin))].into();
            assert_eq!(
                plan_config(&settings, &source, &config(target), &config("")),
                BTreeMap::new(),
                "{line} {value}"
            );
        }
    }
}

#[test]
fn the_trash_the_protection_and_the_audit_trail_stay_with_their_cluster() {
    let settings = Settings::parse(&config("topics.exclude=none")).unwrap();
    assert!(settings.selects("__ottla_audit"));
    assert_eq!(settings.mirrored_name("__ottla_audit"), None);
    for key in ["ottla.deletion.protection", "ottla.import.source", "ottla.trash.retention.ms"] {
        for origin in [Origin::Dynamic, Origin::Default] {
            let source = [(key.to_owned(), ("1".to_owned(), origin))].into();
            let target = [(key.to_owned(), "2".to_owned())].into();
            assert_eq!(plan_config(&settings, &source, &target, &config("")), BTreeMap::new(), "{key}");
        }
    }
}

#[test]
fn a_copy_with_identical_offsets_keeps_its_records_as_long_as_the_source() {
    let settings = Settings::parse(&config("ottla.identical.offsets=true")).unwrap();
    for origin in [Origin::Static, Origin::Default] {
        let keys = ["cleanup.policy", "retention.bytes", "retention.ms", "segment.bytes"];
        let source = BTreeMap::from(keys.map(|key| (key.to_owned(), ("1".to_owned(), origin))));
        assert_eq!(Vec::from_iter(plan_config(&settings, &source, &config(""), &config("")).into_keys()), keys[..3]);
    }
}

#[test]
fn a_copy_with_a_retention_of_its_own_keeps_what_the_source_deletes() {
    for (line, follows) in [
        ("", true),
        ("ottla.identical.offsets=false", false),
        ("config.properties.exclude=retention.*", false),
        ("sync.topic.configs.enabled=false", false),
        ("ottla.cutover.topics=orders", false),
    ] {
        let settings = Settings::parse(&config(&format!("ottla.identical.offsets=true\n{line}"))).unwrap();
        assert_eq!(follows_log_start(&settings, "orders"), follows, "{line}");
    }
}

#[test]
fn a_default_never_makes_a_copy_keep_less_unless_the_user_asks_for_it() {
    for (line, origin, own, inherited, expected) in [
        ("", Origin::Static, "", "retention.ms=4", Some(Some("5"))),
        ("", Origin::Default, "", "retention.ms=4", Some(Some("5"))),
        ("", Origin::Default, "", "retention.ms=-1", Some(Some("-1"))),
        ("", Origin::Static, "", "retention.ms=5", Some(Some("5"))),
        ("", Origin::Default, "retention.ms=6", "retention.ms=4", Some(Some("5"))),
        ("", Origin::Default, "retention.ms=6", "retention.ms=6", None),
        ("", Origin::Default, "retention.ms=6", "retention.ms=7", Some(Some("7"))),
        ("", Origin::Default, "retention.ms=6", "", None),
        ("", Origin::Static, "retention.ms=4", "", Some(Some("5"))),
        ("", Origin::Static, "retention.ms=6", "", None),
        ("use.defaults.from=target", Origin::Default, "retention.ms=5", "", Some(None)),
        ("config.properties.exclude=retention.*", Origin::Static, "", "retention.ms=4", None),
    ] {
        let source = [("retention.ms".to_owned(), ("5".to_owned(), origin))].into();
        let plan = plan_config(&Settings::parse(&config(line)).unwrap(), &source, &config(own), &config(inherited));
        assert_eq!(plan.get("retention.ms").map(Option::as_deref), expected, "{line} {origin:?} {own} {inherited}");
    }
}

/// Parses rules such as `+Read orders, -All or...`, of which the second is a denial for a prefix.
fn rules(text: &str) -> Vec<Rule> {
    let operations = [Operation::All, Operation::Read, Operation::Write, Operation::Delete];
    let rule = |(action, name): (&str, &str)| Rule {
        pattern: Pattern {
            resource_type: ResourceType::Topic,
            pattern_type: if name.ends_with("...") { PatternType::Prefixed } else { PatternType::Literal },
            name: name.trim_end_matches('.').into(),
        },
        principal: "User:alice".into(),
        host: "*".into(),
        operation: operations.into_iter().find(|one| format!("{one:?}") == action[1..]).unwrap(),
        permission: if action.starts_with('+') { Permission::Allow } else { Permission::Deny },
    };
    text.split(", ").filter_map(|entry| entry.split_once(' ')).map(rule).collect()
}

#[test]
fn a_copy_allows_no_writes_and_nothing_that_the_source_denies() {
    const IDENTITY: &str = "replication.policy.class=org.apache.kafka.connect.mirror.IdentityReplicationPolicy";
    for (line, source, target) in [
        ("topics=orders", "+Write orders, +Read other, +Read or..., +Read *", ""),
        ("", "+All orders, -All orders", "+Read source.orders, -All source.orders"),
        (
            "",
            "+Read future, -Read fu..., -All *",
            "+Read source.future, -Read source.future, -All source.future, -All source.orders",
        ),
        ("", "+Delete orders, -Delete o..., -Write *, -Read p...", "+Delete source.orders, -Delete source.orders"),
        ("", "-Read or...", "-Read source.orders"),
        (IDENTITY, "+Read *, -Read or..., -Delete *", "+Read orders, -Read orders, -Delete *"),
        ("ottla.failback.to=target", "+Read target.orders, -Read t...", ""),
    ] {
        let planned =
            plan_rules(&Settings::parse(&config(line)).unwrap(), &rules(source), &["orders".to_owned()], None);
        assert_eq!(planned, rules(target).into_iter().collect(), "{source}");
    }
}

#[test]
fn a_denial_for_a_prefix_closes_no_standby_that_is_open() {
    for (line, source, present, planned) in [
        ("", "-Read or..., -All *", "+Read other, +Read source.x...", ""),
        ("", "-Read or...", "+Write source.orders", "-Read source.orders"),
        ("", "-Read or...", "+Write source...", "-Read source.orders"),
        ("", "-Read or...", "+Write *", "-Read source.orders"),
        ("", "-Read or..., +Read orders", "", "-Read source.orders, +Read source.orders"),
        ("", "-Read orders", "", "-Read source.orders"),
        ("ottla.identical.offsets=true", "-Read or...", "", "-Read source.orders"),
    ] {
        let (settings, target) = (Settings::parse(&config(line)).unwrap(), BTreeSet::from_iter(rules(present)));
        let found = plan_rules(&settings, &rules(source), &["orders".to_owned()], Some(&target));
        assert_eq!(found, rules(planned).into_iter().collect(), "{source}; {present}");
    }
}

#[test]
fn a_standby_gets_neither_the_fence_nor_the_seal_of_a_migration() {
    let settings = Settings::parse(&config("")).unwrap();
    for (limit, is_copied) in [(FULL_SEAL, false), (MARKER_SEAL, false), ("6000", true)] {
        let source = [(SEAL_KEY.to_owned(), (limit.to_owned(), Origin::Dynamic))].into();
        let changes = plan_config(&settings, &source, &config("max.message.bytes=5000"), &config(""));
        assert_eq!(changes.contains_key(SEAL_KEY), is_copied, "{limit}");
    }
    let [tag, denial] = fence(ResourceType::Topic, "orders");
    let plan = |rules: &[Rule]| plan_rules(&settings, rules, &["orders".to_owned()], None).len();
    assert_eq!(plan(&[tag, denial.clone(), limit_tag("orders", "5000")]), 0);
    assert_eq!(plan(&[denial]), 1, "without a tag, the denial is the owner's");
}

#[test]
fn a_revocation_opens_nothing_and_needs_the_same_source_topic() {
    let set = |text| BTreeSet::from_iter(rules(text));
    let id = |byte| TopicId(Uuid([byte; 16]));
    let sources = BTreeMap::from([("pay".to_owned(), id(1)), ("recreated".to_owned(), id(2))]);
    for (created, others, planned, deleted, placeholders) in [
        ("+Read pay", "+Write pay", "", "+Read pay", 0),
        ("+Read pay", "+Write p...", "", "+Read pay", 0),
        ("+Read pay", "+Write other", "", "+Read pay", 1),
        ("+Read recreated, +Read missing", "", "", "", 0),
        ("+Read pay, -Read pay", "", "+Read pay", "", 0),
        ("+Read pay, -Read pay", "", "", "+Read pay", 0),
        ("-Read pay", "+Read *", "", "", 0),
    ] {
        let mut ledgers = Ledgers::default();
        for (name, source) in [("own", Some(id(1))), ("other", None)] {
            for (key, value) in set(created).iter().map(|rule| Ledger::encode(name, rule, source)) {
                ledgers.replay(&key, &value);
            }
        }
        let ledger = &ledgers.0["own"];
        let present = &set(created) | &set(others);
        assert_eq!(ledger.plan_deletions(&set(planned), &sources), set(deleted), "{created}; {others}");
        assert_eq!(plan_placeholders(&present, &set(deleted)).len(), placeholders, "{created}; {others}");
    }
}

#[test]
fn a_cursor_counts_only_next_to_its_own_offset() {
    let logs = Logs { ids: Default::default(), source_start: Offset(0), initial: None, target_end: Offset(9) };
    let Recovery::Ready(progress, None) = decide_recovery(Stored::Position(Offset(42)), logs, ProducerId(7)) else {
        panic!("a position needs no comparison");
    };
    let mut offset = offsets::source_offset(&progress.cursor());
    assert_eq!((&offset["offset"], offsets::stored(&offset)), (&json!(41), Stored::Cursor(progress.cursor())));
    offset["offset"] = json!(9);
    assert_eq!(offsets::stored(&offset), Stored::Position(Offset(10)));

    let partition = offsets::source_partition("a", &("orders".into(), 0));
    assert_eq!(offsets::validate(Kind::Source, &partition, Some(&offset)), Ok(()));
    assert!(offsets::validate(Kind::Source, &partition, Some(&json!({"offset": -1}))).is_err());
    let Recovery::Ready(empty, None) = decide_recovery(Stored::Nothing, logs, ProducerId(7)) else { unreachable!() };
    assert_eq!(offsets::validate(Kind::Source, &partition, Some(&offsets::source_offset(&empty.cursor()))), Ok(()));
    let awaiting = offsets::awaiting_offset(TopicId(Uuid::ONE));
    assert_eq!(
        (offsets::stored(&awaiting), offsets::awaited_topic(&awaiting)),
        (Stored::Nothing, Some(TopicId(Uuid::ONE)))
    );
    assert_eq!(offsets::validate(Kind::Source, &partition, Some(&awaiting)), Ok(()));
    assert!(offsets::validate(Kind::Checkpoint, &partition, Some(&json!({"offset": 0}))).is_err());
}
