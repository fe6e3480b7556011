//! The obstacles in a running cluster: its features, quorum, dynamic settings and topics.

use std::collections::BTreeMap;

use anyhow::{Context, Result};
use ottla_client::Admin;
use ottla_client::admin::Topic;
use ottla_client::admin::configs::{Origin, ResourceType};
use ottla_client::admin::features::Feature;
use ottla_client::admin::members::MetadataReplica;
use ottla_config::catalogue::DISKLESS_KEY;
use ottla_config::features::{METADATA_VERSION, MetadataVersion, feature};
use ottla_config::{BrokerConfig, Properties};

use super::{Finding, Kind, inspect_settings};
use crate::output::count;

const MIN_ISR: &str = "min.insync.replicas";
const TIERED: &str = "remote.storage.enable";
/// The oldest release that mixed clusters are tested with.
const OLDEST_RELEASE: &str = "3.9";
/// A voter counts as down if it was last caught up this many milliseconds before the leader.
const VOTER_LAG_MAX: i64 = 10_000;

/// Returns the findings about the cluster of the node that has `config`.
pub(super) async fn inspect(admin: &mut Admin, config: Option<&BrokerConfig>) -> Result<Vec<Finding>> {
    let features = admin.features().await.context("cannot read the features")?;
    if features.get(METADATA_VERSION).is_none_or(|version| version.level == 0) {
        let detail = "is not set, so the cluster uses ZooKeeper; migrate to KRaft first, or use `ottla migrate`";
        return Ok(vec![Kind::Obstacle.of(METADATA_VERSION, detail)]);
    }
    let mut findings: Vec<Finding> = features.iter().filter_map(|(name, one)| inspect_feature(name, one)).collect();
    findings.extend(inspect_quorum(&admin.metadata_log().await.context("cannot describe the quorum")?.replicas));
    if let Some(config) = config.filter(|config| config.roles.broker) {
        findings.extend(inspect_broker(admin, config).await?);
    }
    let topics = admin.topics().await.context("cannot list the topics")?;
    let names: Vec<&str> = topics.iter().map(|topic| topic.name.as_str()).collect();
    let keys = [MIN_ISR, TIERED, DISKLESS_KEY];
    let settings = admin.topic_settings(&names, &keys).await.context("cannot read the topics' settings")?;
    findings.extend(topics.iter().filter_map(|topic| inspect_topic(topic, settings.get(&topic.name)?)));
    Ok(findings)
}

fn inspect_feature(name: &str, found: &Feature) -> Option<Finding> {
    let (min, max) = feature(name).map_or((0, 0), |known| (known.min, known.served));
    let (level, newest) = (found.level, MetadataVersion(*found.supported.end()));
    let detail = if !(min..=max).contains(&level) {
        format!("Ottla supports the levels {min} to {max} (got {level}); change the level, or use `ottla migrate`")
    } else if name == METADATA_VERSION && Some(newest) < MetadataVersion::named(OLDEST_RELEASE) {
        format!("brokers must run Kafka {OLDEST_RELEASE} or later (got {newest}); upgrade them, or use `ottla migrate`")
    } else if name == METADATA_VERSION && Some(newest) < MetadataVersion::named("4.0") {
        let detail = "Ottla behaves like Kafka 4: it needs clients of Kafka 2.1 or later, and by default rejects timestamps more than an hour ahead";
        return Some(Kind::Change.of("clients", detail));
    } else {
        return None;
    };
    Some(Kind::Obstacle.of(name, detail))
}

fn inspect_quorum(replicas: &[MetadataReplica]) -> Option<Finding> {
    let times: Vec<i64> = replicas.iter().filter(|one| one.is_voter).map(|voter| voter.caught_up.0).collect();
    let (voters, newest) = (times.len(), times.iter().max()?);
    let healthy = times.iter().filter(|time| newest.saturating_sub(**time) <= VOTER_LAG_MAX).count();
    if voters < 3 {
        let detail = format!("has {}, so no leader can be elected while one is replaced", count(voters, "voter"));
        return Some(Kind::Change.of("quorum", detail));
    }
    let detail =
        format!("a restart must leave a majority ({healthy} of {voters} voters are caught up); start the others");
    (healthy - 1 <= voters / 2).then(|| Kind::Obstacle.of("quorum", detail))
}

/// Checks the settings that were changed while the broker ran, which its file does not show.
async fn inspect_broker(admin: &mut Admin, config: &BrokerConfig) -> Result<Vec<Finding>> {
    let id = config.node_id;
    if !admin.cluster().await?.brokers.contains(&id) {
        let detail = format!("must be a running broker of this cluster (got {id}); start it, or check the address");
        return Ok(vec![Kind::Obstacle.of("node.id", detail)]);
    }
    let described = admin.config(ResourceType::Broker, &id.to_string()).await;
    let mut merged: Properties = config.layers.file.clone();
    let mut hidden = Vec::new();
    for (key, setting) in described.context("cannot read the broker's settings")? {
        if matches!(setting.origin, Origin::Dynamic(_) | Origin::ClusterDefault) {
            match setting.value {
                Some(value) => merged.set(key, value),
                None => hidden.push(Kind::Setting.of(key, "is hidden, so the dynamic settings were not checked")),
            }
        }
    }
    Ok(if hidden.is_empty() { inspect_settings(BrokerConfig::load(&merged)).1 } else { hidden })
}

fn inspect_topic(topic: &Topic, settings: &BTreeMap<String, String>) -> Option<Finding> {
    let subject = format!("topic {}", topic.name);
    if settings.get(TIERED).is_some_and(|is_tiered| is_tiered == "true") {
        let detail = format!(
            "Kafka and Ottla cannot share a tiered topic ({TIERED}=true); replace all brokers at once, or use `ottla migrate`"
        );
        return Some(Kind::Obstacle.of(subject, detail));
    }
    // KIP-1150 keeps the only copy of such a topic in an object store, in a format that Ottla does not read.
    if settings.get(DISKLESS_KEY).is_some_and(|is_diskless| is_diskless == "true") {
        let detail =
            format!("Kafka and Ottla cannot share a diskless topic ({DISKLESS_KEY}=true); use `ottla migrate`");
        return Some(Kind::Obstacle.of(subject, detail));
    }
    let minimum: usize = settings.get(MIN_ISR).and_then(|text| text.parse().ok()).unwrap_or(1);
    let fragile = topic.partitions.iter().filter(|partition| partition.in_sync.len() <= minimum);
    let worst = fragile.clone().min_by_key(|partition| partition.in_sync.len())?;
    let (in_sync, replicas) = (worst.in_sync.len(), worst.replicas.len());
    let remedy = if minimum < replicas { "wait for the other replicas" } else { "add replicas" };
    let detail = format!(
        "{} cannot tolerate a restart ({in_sync} of {replicas} replicas in sync, {MIN_ISR}={minimum}); {remedy}",
        count(fragile.count(), "partition")
    );
    Some(Kind::Obstacle.of(subject, detail))
}

#[cfg(test)]
mod tests {
    use ottla_vocabulary::{NodeId, Offset, Timestamp, TopicId, Uuid};

    use super::*;

    #[test]
    fn unknown_levels_and_old_releases_are_obstacles() {
        let kind = |name, level, max| inspect_feature(name, &Feature { level, supported: 0..=max }).map(|one| one.kind);
        assert_eq!([21, 25].map(|max| kind(METADATA_VERSION, 21, max)), [Some(Kind::Change), None]);
        let blocks = |name, level, max| kind(name, level, max) == Some(Kind::Obstacle);
        assert!(!blocks(METADATA_VERSION, 21, 30) && !blocks(METADATA_VERSION, 33, 40) && !blocks("new.version", 0, 1));
        assert!(blocks(METADATA_VERSION, 20, 20) && blocks(METADATA_VERSION, 40, 40) && blocks("new.version", 1, 1));
    }

    #[test]
    fn a_quorum_needs_a_spare_voter() {
        let voter = |time: &i64| MetadataReplica {
            id: NodeId(1),
            directory: Uuid::ZERO,
            is_voter: true,
            end: Offset::ZERO,
            fetched: Timestamp(*time),
            caught_up: Timestamp(*time),
        };
        let kind = |times: &[i64]| inspect_quorum(&times.iter().map(voter).collect::<Vec<_>>()).map(|one| one.kind);
        assert_eq!(kind(&[50_000, 49_500, 49_000]), None);
        assert_eq!(kind(&[50_000, 49_500, -1]), Some(Kind::Obstacle));
        assert_eq!(kind(&[50_000, 50_000, 50_000, 50_000, -1]), None);
    }

    #[test]
    fn a_tiered_or_diskless_topic_is_an_obstacle() {
        let topic = Topic { name: "a".into(), id: TopicId(Uuid::ZERO), is_internal: false, partitions: Vec::new() };
        for key in [TIERED, DISKLESS_KEY] {
            let kind = |value: &str| inspect_topic(&topic, &[(key.into(), value.into())].into()).map(|one| one.kind);
            assert_eq!([kind("true"), kind("false")], [Some(Kind::Obstacle), None], "{key}");
        }
    }
}
