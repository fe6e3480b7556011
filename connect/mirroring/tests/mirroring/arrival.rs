//! The settings of a migration, and those that it carries to the target.

use ottla_mirroring::arrival::{TopicConfig, carry_config, plan_overrides, plan_values};
use ottla_mirroring::{Config, Kind, Settings, validate};

use crate::config;

/// Parses words of `key=value`.
fn words(text: &str) -> Config {
    config(&text.replace(' ', "\n"))
}

fn migration(text: &str) -> Settings {
    Settings::parse(&words(&format!("ottla.migration=true {text}"))).unwrap()
}

#[test]
fn a_migration_keeps_names_and_offsets_and_writes_nothing_to_the_source() {
    let settings = migration("");
    assert!(settings.keeps_offsets && settings.has_syncs_on_target && settings.reads_committed && !settings.may_fence);
    assert!(settings.groups.selects("connect-warehouse") && !settings.is_cut_over("orders"));
    for topic in ["orders", "heartbeats", "device-heartbeats", "target.heartbeats"] {
        assert_eq!(settings.mirrored_name(topic).as_deref(), Some(topic));
    }
    assert_eq!(migration("topics=orders").mirrored_name("heartbeats"), None);
}

#[test]
fn a_setting_that_contradicts_a_migration_is_named() {
    let refused = |kind, line: &str| {
        let errors = validate(kind, &words(&format!("ottla.migration=true {line}")));
        Vec::from_iter(errors.into_iter().map(|error| error.key)).join(" ")
    };
    for line in [
        "",
        "ottla.identical.offsets=false",
        "replication.policy.class=org.apache.kafka.connect.mirror.DefaultReplicationPolicy",
        "offset-syncs.topic.location=source",
        "use.defaults.from=target",
        "ottla.cutover.topics=orders",
        "ottla.revoke.acls=false",
        "ottla.failback.to=source",
        "source.cluster.alias=target",
        "ottla.migration=true consumer.isolation.level=read_uncommitted",
        "ottla.migration.fence=true ottla.migration=false",
        "ottla.migration.target.registry.url= ottla.migration.source.registry.url=http://old",
    ] {
        assert_eq!(refused(Kind::Source, line), line.split('=').next().unwrap(), "{line}");
    }
    assert_eq!(refused(Kind::Checkpoint, ""), "ottla.migration");
}

#[test]
fn a_setting_of_a_topic_is_either_carried_or_named() {
    let left = "confluent.placement.constraints=x message.format.version=2.8-IV1 remote.storage.enable=true segment.ms=9 \
        local.retention.ms=1 diskless.enable=true ottla.import=true leader.replication.throttled.replicas=* segment.bytes=14";
    let source = words(&format!("{left} min.insync.replicas=2 preallocate=TRUE"));
    let carried = carry_config(&migration("config.properties.exclude=segment.ms"), &source);
    assert_eq!(carried.values, words("min.insync.replicas=2 preallocate=true"));
    assert!(carried.left.keys().eq(words(left).keys()), "{carried:?}");
}

#[test]
fn tombstones_that_never_expire_get_the_longest_retention() {
    let source = TopicConfig { effective: words("delete.retention.ms=-1"), overrides: Config::new() };
    assert_eq!(plan_overrides(&migration(""), &source, None).values, words("delete.retention.ms=9223372036854775807"));
}

#[test]
fn the_old_limit_for_timestamps_applies_where_no_new_one_does() {
    let limits = |text: &str| words(&text.replace('@', "message.timestamp.").replace('=', ".max.ms="));
    for (source, copy) in [
        ("@difference=5", "@before=5 @after=5"),
        ("@difference=5 @before=9223372036854775807 @after=7", "@before=5 @after=7"),
    ] {
        assert_eq!(carry_config(&migration(""), &limits(source)).values, limits(copy));
    }
}

#[test]
fn a_copy_inherits_a_value_only_if_its_source_inherits_the_same() {
    let topic = |own: &str| TopicConfig {
        effective: words(&format!("retention.ms=1 segment.ms=2 flush.ms=3 {own}")),
        overrides: words(own),
    };
    for (copy, set) in [
        (None, "retention.ms=1 segment.ms=2"),
        (Some(""), "retention.ms=1 segment.ms=2"),
        (Some("retention.ms=1 segment.ms=2 flush.ms=4"), "flush.ms=3"),
        (Some("retention.ms=1 segment.ms=2 flush.ms=3 ottla.hold=fence"), ""),
    ] {
        assert_eq!(plan_overrides(&migration(""), &topic("segment.ms=2"), copy.map(topic).as_ref()).values, words(set));
    }
}

#[test]
fn neither_a_default_nor_a_seal_of_the_source_weakens_a_copy() {
    const WEAK: &str = "min.insync.replicas=1 unclean.leader.election.enable=true flush.messages=10 flush.ms=10";
    const SAFE: &str = "min.insync.replicas=2 unclean.leader.election.enable=false flush.messages=1 flush.ms=9";
    let topic = |effective, own| TopicConfig { effective: words(effective), overrides: words(own) };
    for (source, copy, set) in [
        (topic(WEAK, ""), SAFE, ""),
        (topic(WEAK, WEAK), SAFE, WEAK),
        (topic(SAFE, ""), WEAK, SAFE),
        (topic("max.message.bytes=1", "max.message.bytes=1"), "max.message.bytes=5000", ""),
    ] {
        assert_eq!(plan_overrides(&migration(""), &source, Some(&topic(copy, ""))).values, words(set));
    }
}

#[test]
fn a_value_of_the_target_stays_until_the_source_changes_it() {
    for (earlier, set) in [(None, "b=1"), (Some("a=1 b=1"), "b=1"), (Some("a=0 b=1"), "a=1 b=1")] {
        assert_eq!(plan_values(&words("a=1 b=1"), earlier.map(words).as_ref(), Some(&words("a=2 c=2"))), words(set));
    }
}
