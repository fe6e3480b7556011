//! Renders a KafkaTopic for each topic that moves, and names the copies that protect records less well than expected.
//!
//! Until a topic has moved, its KafkaTopic is unmanaged: the operator could otherwise create the topic before the mirror
//! does, or apply settings that the source has changed since. Afterwards the KafkaTopic describes the copy instead of the
//! source, so applying it changes nothing, even if the owner has altered the copy.

use std::collections::BTreeMap;

use ottla_config::catalogue::{HOLD_KEY, IMPORT_KEY, IMPORT_SOURCE_KEY};
use ottla_mirroring::arrival::{LOST_SYNC, TopicConfig, carry_config, is_safer, loses_sync, plan_overrides};
use ottla_mirroring::{Config, Settings};
use ottla_model::names;
use ottla_records::crc::crc32c;
use serde_json::{Value, json};

use super::survey::{NewCluster, Survey, TopicFacts};
use super::{Arguments, Findings};

/// Leaves room for a checksum within the 253 characters of a resource's name.
const STEM_LENGTH_MAX: usize = 240;

/// Builds the resources.
pub(super) fn render(
    arguments: &Arguments,
    settings: &Settings,
    survey: &Survey,
    findings: &mut Findings,
) -> Vec<Value> {
    let Survey { old, new, .. } = survey;
    let copy = |(name, source)| (name, new.moved.get(name).cloned().unwrap_or_else(|| foresee(settings, source, new)));
    let copies: BTreeMap<&String, TopicFacts> = old.topics.iter().map(copy).collect();
    inspect_durability(survey, &copies, findings);
    if arguments.no_kafka_topics {
        return Vec::new();
    }
    if new.lacks_topic_operator {
        findings.note("KafkaTopics", "are not written, because the new Kafka has no topicOperator");
        return Vec::new();
    }
    let (moved, waiting): (Vec<&String>, Vec<&String>) = copies.keys().partition(|name| new.moved.contains_key(**name));
    let detail = "replace any of the same names, and stay unmanaged until you plan again after the release of";
    findings.note_all("KafkaTopics", detail, waiting);
    findings.note_all("KafkaTopics", "now manage these topics, so deleting the resource deletes the topic", moved);
    copies.iter().map(|(name, copy)| resource(name, copy, new)).collect()
}

/// Returns the copy that the mirror will make of a topic.
fn foresee(settings: &Settings, source: &TopicFacts, new: &NewCluster) -> TopicFacts {
    let blank = TopicConfig { effective: carry_config(settings, &new.topic_defaults).values, overrides: Config::new() };
    let known = Some(&blank).filter(|_| !new.topic_defaults.is_empty());
    let overrides = plan_overrides(settings, &source.config, known).values;
    let effective = blank.effective.into_iter().chain(overrides.clone()).collect();
    TopicFacts { partitions: source.partitions, config: TopicConfig { effective, overrides } }
}

fn inspect_durability(survey: &Survey, copies: &BTreeMap<&String, TopicFacts>, findings: &mut Findings) {
    let defaults = &survey.new.topic_defaults;
    if defaults.is_empty() {
        let detail =
            "cannot be compared with the new cluster's default, which is hidden; allow DescribeConfigs on that cluster";
        findings.note("min.insync.replicas", detail);
    }
    let mut weaker: BTreeMap<(&str, String), Vec<&str>> = BTreeMap::new();
    for (name, copy) in copies {
        for (key, value) in &copy.config.overrides {
            if let Some(default) = defaults.get(key).filter(|default| is_safer(key, default, value)) {
                let detail = format!("will be {value}, which is weaker than the new cluster's default of {default}");
                weaker.entry((key, detail)).or_default().push(name);
            }
        }
        if loses_sync(&survey.old.topics[*name].config.effective, &copy.config.effective) {
            weaker.entry(("write.caching", LOST_SYNC.to_owned())).or_default().push(name);
        }
    }
    // The owner must decide about each of these topics, so the list is not shortened.
    for ((key, detail), names) in weaker {
        findings.note(key, format!("{detail}; this affects {}", names.join(", ")));
    }
}

/// Leaves `replicas` out, so that no partition is reassigned.
fn resource(topic: &str, copy: &TopicFacts, new: &NewCluster) -> Value {
    let mut config = copy.config.overrides.clone();
    config.retain(|key, _| {
        ![HOLD_KEY, IMPORT_KEY, IMPORT_SOURCE_KEY].contains(&key.as_str()) && !key.ends_with(".throttled.replicas")
    });
    let name = resource_name(topic);
    let mut metadata = json!({"name": name, "labels": {(names::CLUSTER): new.kafka}});
    if !new.moved.contains_key(topic) {
        metadata["annotations"] = json!({(names::MANAGED): "false"});
    }
    let mut spec = json!({"partitions": copy.partitions, "config": config});
    if name != topic {
        spec["topicName"] = json!(topic);
    }
    let kind = ottla_crds::Kind::KafkaTopic;
    json!({"apiVersion": kind.api_version(), "kind": kind.name(), "metadata": metadata, "spec": spec})
}

/// Returns a name that Kubernetes accepts. It depends on no other topic, so that every plan gives the same one.
fn resource_name(topic: &str) -> String {
    if topic.split('.').all(names::is_valid) {
        return topic.to_owned();
    }
    let letters = topic.chars().take(STEM_LENGTH_MAX);
    let stem: String = letters.map(|one| if one.is_ascii_alphanumeric() { one } else { '-' }).collect();
    format!("{stem}-{:08x}", crc32c(topic.as_bytes())).trim_start_matches('-').to_ascii_lowercase()
}
