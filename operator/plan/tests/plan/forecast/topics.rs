//! The forecast for topics: deletions, the brake, retention and refusals.

use ottla_crds::raw::KafkaTopic;
use ottla_plan::topics::ObservedTopic;
use ottla_vocabulary::{Timestamp, Uuid};

use super::*;

const HOUR_MS: i64 = 3_600_000;

/// A cluster whose topics `t0`, `t1` and so on each have a KafkaTopic, and 1000 bytes of records that are two hours old.
struct Shop {
    site: Site,
    brokers: Brokers,
    topics: Vec<KafkaTopic>,
}

impl Shop {
    fn new(count: u8) -> Shop {
        let mut site = Site::new();
        site.namespace.partitions.clear();
        let (mut brokers, mut topics) = (site.brokers(), Vec::new());
        let defaults =
            [("log.retention.hours", "168"), ("log.retention.bytes", "-1"), ("log.cleanup.policy", "delete")];
        brokers.config = ottla_model::names::keys(defaults);
        for number in 0..count {
            let (name, id) = (format!("t{number}"), Uuid([number + 1; 16]));
            let mut topic = KafkaTopic::new("streams", &name, json!({"partitions": 1, "replicas": 1}));
            topic.metadata.labels.clone_from(&site.pools[0].metadata.labels);
            topic.status = json!({"topicName": name, "topicId": id.to_string()}).into();
            topics.push(topic);
            let partition = TopicPartition::from_folder(&format!("{name}-0")).unwrap();
            brokers.placement.partitions.push(Partition::new(partition, &[NodeId(0)], 1000));
            brokers.first_records.insert((name.clone(), 0), Some(Timestamp(NOW.0 - 2 * HOUR_MS)));
            let (replication_factors, config) = ([1].into(), Default::default());
            brokers.topics.insert(name, ObservedTopic { id, partitions: 1, replication_factors, config });
        }
        Shop { site, brokers, topics }
    }

    fn forecast(&self, edit: impl Fn(&mut Site, &mut Vec<KafkaTopic>)) -> Effects {
        let (mut site, mut topics) = (self.site.clone(), self.topics.clone());
        edit(&mut site, &mut topics);
        let all =
            |site: &Site, topics: &[KafkaTopic]| topics.iter().map(|one| json!(one)).chain(site.documents()).collect();
        self.site.forecast(all(&self.site, &self.topics), all(&site, &topics), &self.brokers)
    }

    /// Returns the most severe effect of a spec for the first topic.
    fn judge(&self, spec: &Value) -> Option<(Kind, String)> {
        self.forecast(|_, topics| topics[0].spec = spec.clone().into()).0.pop_last().map(|one| (one.kind, one.detail))
    }
}

#[test]
fn a_pruned_topic_goes_unless_it_is_protected_unmanaged_or_taken_over() {
    let mut shop = Shop::new(5);
    shop.brokers.first_records.insert(("t1".to_owned(), 0), None);
    let protection = (ottla_config::catalogue::DELETION_PROTECTION_KEY.to_owned(), "true".to_owned());
    shop.brokers.topics.get_mut("t2").unwrap().config.extend([protection]);
    shop.topics[3].metadata.annotations = Some([("strimzi.io/managed".to_owned(), "false".to_owned())].into());
    let effects = shop.forecast(|_, topics| {
        topics.drain(..4);
        topics[0].metadata.name = Some("renamed".to_owned());
        topics[0].spec.json_mut()["topicName"] = json!("t4");
    });
    let deleted = [
        "topic t0: its KafkaTopic is pruned, and it has records",
        "topic t1: its KafkaTopic is pruned, and it is empty",
    ];
    assert_eq!(lines(&effects, Kind::Delete), deleted);
    assert_eq!(Vec::from_iter(subjects(&effects, Kind::Keep)), ["topic t2", "topic t3", "topic t4"]);
    assert_eq!(effects.verdict(), Verdict::Destructive);
}

#[test]
fn a_topic_that_is_pruned_together_with_the_topic_operator_may_go() {
    let mut shop = Shop::new(1);
    shop.topics[0].status.json_mut()["conditions"] = json!([{"type": "Ready", "status": "True"}]);
    let effects = shop.forecast(|site, topics| {
        site.kafka.spec.json_mut()["entityOperator"] = json!({});
        topics.clear();
    });
    assert_eq!(Vec::from_iter(subjects(&effects, Kind::Delete)), ["topic t0"]);
}

#[test]
fn a_large_prune_is_destructive_and_says_that_it_waits() {
    let shop = Shop::new(40);
    for (count, waits) in [(19, false), (20, false), (21, true)] {
        let deleted = lines(&shop.forecast(|_, topics| drop(topics.drain(..count))), Kind::Delete);
        assert_eq!(deleted.len(), count);
        assert!(deleted.iter().all(|line| line.contains("waits for the annotation ottla.io/approve-prune") == waits));
    }
}

#[test]
fn a_lower_retention_is_destructive_if_present_records_expire() {
    let mut shop = Shop::new(2);
    for (config, expected) in [
        (json!({"retention.ms": HOUR_MS}), Some(Kind::Expire)),
        (json!({"retention.ms": 3 * HOUR_MS}), Some(Kind::Warning)),
        (json!({"retention.ms": -1}), None),
        (json!({"retention.bytes": 999}), Some(Kind::Expire)),
        (json!({"retention.bytes": 1000}), Some(Kind::Warning)),
        (json!({"cleanup.policy": "compact"}), Some(Kind::Expire)),
    ] {
        assert_eq!(shop.judge(&json!({"config": config})).map(|(kind, _)| kind), expected, "{config}");
    }
    shop.brokers.topics.get_mut("t1").unwrap().config.insert("retention.ms".to_owned(), "-1".to_owned());
    let effects = shop.forecast(|site, _| site.spec()["config"] = json!({"log.retention.hours": 1}));
    assert_eq!(lines(&effects, Kind::Expire), ["topic t0: retention.ms=3600000 deletes records that it has now"]);

    // The brokers' retention begins to apply to a compacted topic.
    shop.brokers.config.insert("log.cleanup.policy".to_owned(), "compact".to_owned());
    shop.brokers.config.insert("log.retention.hours".to_owned(), "1".to_owned());
    assert_eq!(shop.judge(&json!({"config": {"cleanup.policy": "delete"}})).unwrap().0, Kind::Expire);
    shop.brokers.first_records.clear();
    assert_eq!(shop.judge(&json!({"config": {"cleanup.policy": "delete"}})).unwrap().0, Kind::Unchecked);
}

#[test]
fn impossible_changes_of_a_topic_are_refused_and_new_replicas_move() {
    let mut shop = Shop::new(1);
    shop.brokers.topics.get_mut("t0").unwrap().partitions = 2;
    shop.topics[0].spec = json!({}).into();
    for (spec, kind, words) in [
        (json!({"partitions": 1, "config": {"retention.ms": -1}}), Kind::Refuse, "decreasing partitions"),
        (json!({"topicName": "other"}), Kind::Refuse, "changing it is not supported"),
        (json!({"config": {"retention.msec": 1}}), Kind::Refuse, "retention.msec"),
        (json!({"replicas": 6}), Kind::Refuse, "t0-0"),
        (json!({"replicas": 2}), Kind::Move, "spec.replicas changes: from 0 to 0,"),
    ] {
        let found = shop.judge(&spec);
        assert!(found.as_ref().is_some_and(|found| found.0 == kind && found.1.contains(words)), "{spec}: {found:?}");
    }
}
