//! Says which topics, settings and groups stay behind or need care, and how much space the copies take.

use std::collections::BTreeMap;

use indicatif::HumanBytes;
use ottla_mirroring::arrival::{
    LOST_SYNC, TopicConfig, carry_config, is_refused, is_safer, loses_sync, plan_overrides,
};
use ottla_mirroring::{Config, Settings};

use super::Findings;
use super::survey::{OldCluster, Survey, TopicFacts};
use crate::output::count;

/// The keys with which Apache Kafka, Confluent and Redpanda keep a topic's older records in an object store.
const TIERED: [&str; 3] = ["remote.storage.enable", "confluent.tier.enable", "redpanda.remote.write"];

/// Adds the notes about topics and groups.
pub(super) fn inspect(settings: &Settings, survey: &Survey, findings: &mut Findings) {
    let old = &survey.old;
    let moving = format!("{} and {}", count(old.topics.len(), "topic"), count(old.groups.len(), "group"));
    findings.note("migration", format!("moves {moving}; those that the login may not describe are not seen"));
    let (excluded, unselected): (Vec<&String>, Vec<&String>) =
        old.skipped_topics.iter().partition(|name| settings.topics.include.matches(name));
    for name in excluded {
        findings.note(format!("topic {name}"), "stays behind, because its name marks it as internal");
    }
    findings.note_all("topics", "stay behind, because --topics leaves them out", unselected);
    findings.note_all("groups", "stay behind", &old.skipped_groups);
    let is_of_connect = |name: &&String| {
        name.contains("connect") && ["config", "offset", "status"].iter().any(|purpose| name.contains(purpose))
    };
    let detail = "seem to be Kafka Connect's, so release them when its workers move";
    findings.note_all("topics", detail, old.topics.keys().filter(is_of_connect));
    let shared = old.groups.iter().filter(|(_, group)| group.kind == "share").map(|(id, _)| id);
    findings.note_all(
        "share groups",
        "must be drained first, because only their start offsets move; a forced release repeats records",
        shared,
    );
    findings.note("clients", "producers with acks=0 do not retry, so release their topics as soon as they move");
    inspect_settings(settings, old, findings);
    inspect_durability(settings, survey, findings);
    inspect_space(survey, findings);
}

fn inspect_settings(settings: &Settings, old: &OldCluster, findings: &mut Findings) {
    let mut left: BTreeMap<(String, String), Vec<&String>> = BTreeMap::new();
    for (topic, TopicFacts { config, .. }) in &old.topics {
        for (key, why) in carry_config(settings, &config.effective).left {
            // Every topic inherits dozens of a vendor's keys, which nobody has chosen.
            if config.overrides.contains_key(&key)
                || config.effective.get(&key).is_some_and(|text| is_refused(&key, text))
            {
                left.entry((key, why)).or_default().push(topic);
            }
        }
    }
    for ((key, why), topics) in left {
        findings.note_all(&key, &format!("is not copied ({why})"), topics);
    }
    let is_old = |version: &str| ["0.8", "0.9", "0.10"].iter().any(|release| version.starts_with(release));
    let detail = "may be too old for Kafka 4, because these topics have a message format from before 0.11";
    findings.note_all("clients", detail, topics_with(old, "message.format.version", is_old));
}

fn inspect_durability(settings: &Settings, survey: &Survey, findings: &mut Findings) {
    let defaults = &survey.new.topic_defaults;
    if defaults.is_empty() {
        let detail =
            "cannot be compared with the new cluster's default, which is hidden; allow DescribeConfigs on that cluster";
        findings.note("min.insync.replicas", detail);
    }
    let mut weaker: BTreeMap<(String, String), Vec<&str>> = BTreeMap::new();
    for (name, source) in &survey.old.topics {
        let copy =
            survey.new.moved.get(name).map_or_else(|| foresee(settings, source, defaults), |copy| copy.config.clone());
        for (key, value) in &copy.overrides {
            if let Some(default) = defaults.get(key).filter(|default| is_safer(key, default, value)) {
                let detail = format!("will be {value}, which is weaker than the new cluster's default of {default}");
                weaker.entry((key.clone(), detail)).or_default().push(name);
            }
        }
        if loses_sync(&source.config.effective, &copy.effective) {
            weaker.entry(("write.caching".to_owned(), LOST_SYNC.to_owned())).or_default().push(name);
        }
    }
    // The owner must decide about each of these topics, so the list is not shortened.
    for ((key, detail), names) in weaker {
        findings.note(key, format!("{detail}; this affects {}", names.join(", ")));
    }
}

/// Returns the settings that the mirror will give the copy of a topic.
fn foresee(settings: &Settings, source: &TopicFacts, defaults: &Config) -> TopicConfig {
    let blank = TopicConfig { effective: carry_config(settings, defaults).values, overrides: Config::new() };
    let known = Some(&blank).filter(|_| !defaults.is_empty());
    let overrides = plan_overrides(settings, &source.config, known).values;
    TopicConfig { effective: blank.effective.into_iter().chain(overrides.clone()).collect(), overrides }
}

fn inspect_space(survey: &Survey, findings: &mut Findings) {
    let old = &survey.old;
    let replicas = count(survey.replicas(), "replica");
    let detail = match old.bytes.map(|bytes| HumanBytes(bytes.saturating_mul(survey.replicas() as u64))) {
        Some(bytes) => format!("the copies take about {bytes}, with {replicas}"),
        None => "is unknown, because the old brokers do not tell the sizes of their logs".to_owned(),
    };
    findings.note("disk space", detail);
    let tiered = TIERED.iter().flat_map(|key| topics_with(old, key, |value| value == "true"));
    findings.note_all("disk space", "is also needed for all that these topics have in tiered storage", tiered);
    if survey.replicas() < old.replicas_max {
        let detail = format!("get {replicas} instead of up to {}; add brokers to the new cluster", old.replicas_max);
        findings.note("topics", detail);
    }
}

fn topics_with<'o>(old: &'o OldCluster, key: &str, fits: impl Fn(&str) -> bool) -> Vec<&'o String> {
    let topics = old.topics.iter();
    topics.filter_map(|(name, topic)| fits(topic.config.effective.get(key)?).then_some(name)).collect()
}
