//! Holds a tenant's topics to its caps on partitions and storage.
//!
//! The usage is that of all topics with its prefix on the brokers. A sum over KafkaTopics would miss those that were
//! released, paused or invalid. Only growth is refused, so a lowered cap removes nothing.

use std::collections::BTreeMap;

use ottla_crds::raw::KafkaTopic;
use ottla_model::finding::Reason;
use ottla_vocabulary::Timestamp;

use super::internal::CLEANUP_POLICY;
use super::{ObservedTopic, TopicCommand, TopicPlan, path_of, tenant, topic_name};
use crate::tenancy::Grant;

const SEGMENT_BYTES: &str = "segment.bytes";
/// The size of a replica whose settings do not bound it. It exceeds every cap, and its sums still fit.
const UNBOUNDED: u128 = 1 << 64;
/// The settings that bound a replica. Inherited ones do not count, because the owner may change them.
const BOUNDS: &str = "retention.bytes, segment.bytes and a cleanup.policy with delete";

/// The partitions and the storage that one tenant's topics take.
#[derive(Debug, Default)]
pub struct Usage {
    topics: BTreeMap<String, Footprint>,
    partitions: u128,
    bytes: u128,
}

#[derive(Clone, Copy, Debug, Default)]
struct Footprint {
    partitions: u32,
    replicas: u16,
    replica_bytes: u128,
}

impl TopicPlan {
    /// Returns whether the plan changes its topic.
    pub fn has_changes(&self) -> bool {
        !self.commands.is_empty() || self.replication_factor.is_some()
    }
}

impl Usage {
    /// Counts an existing topic.
    pub fn add(&mut self, name: &str, topic: &ObservedTopic) {
        self.set(name, Footprint::of(topic));
    }

    /// Counts the changes of a plan if they fit into the caps. Otherwise returns the plan that refuses them.
    pub fn reserve(
        &mut self,
        grant: &Grant,
        resource: &KafkaTopic,
        observed: Option<&ObservedTopic>,
        plan: &TopicPlan,
        now: Timestamp,
    ) -> Option<TopicPlan> {
        let (name, wanted) = (topic_name(resource), Footprint::during(plan, observed));
        if let Some(why) = self.why_excessive(grant, name, wanted).or_else(|| check_segments(grant, observed?, plan)) {
            return Some(tenant::refuse(resource, plan, Reason::NotGranted.name(), &why, now));
        }
        self.set(name, wanted);
        None
    }

    fn set(&mut self, name: &str, new: Footprint) {
        let old = self.topics.insert(name.to_owned(), new).unwrap_or_default();
        self.partitions = self.partitions - u128::from(old.partitions) + u128::from(new.partitions);
        self.bytes = self.bytes - old.bytes() + new.bytes();
    }

    fn why_excessive(&self, grant: &Grant, name: &str, wanted: Footprint) -> Option<String> {
        const REMEDY: &str = "ask for less, delete a topic, or ask the cluster's owner to raise";
        if wanted.partitions == 0 {
            return Some("spec.partitions is missing: a tenant's new topic must set it".to_owned());
        }
        let (present, cap) = (self.topics.get(name).copied().unwrap_or_default(), grant.partitions_max);
        let total = self.partitions - u128::from(present.partitions) + u128::from(wanted.partitions);
        if present.partitions < wanted.partitions && u128::from(cap) < total {
            return Some(format!(
                "spec.partitions must keep this namespace within {cap} partitions (got {}, for a total of {total}): \
                 {REMEDY} maxPartitions",
                wanted.partitions
            ));
        }
        let cap = grant.storage_bytes_max?;
        if wanted.replicas == 0 {
            return Some("spec.replicas is missing: the storage of this namespace is capped".to_owned());
        }
        let total = self.bytes - present.bytes() + wanted.bytes();
        if wanted.bytes() <= present.bytes() || total <= u128::from(cap) {
            return None;
        }
        if wanted.replica_bytes == UNBOUNDED && present.replica_bytes < UNBOUNDED {
            return Some(format!("spec.config must have {BOUNDS}, because the storage of this namespace is capped"));
        }
        Some(match self.topics.iter().find(|(_, topic)| topic.replica_bytes == UNBOUNDED) {
            Some((other, _)) => {
                format!("spec cannot take more storage while the topic {other} has no bound: first give it {BOUNDS}")
            }
            None => format!(
                "spec.config must keep this namespace within {cap} bytes (got {} for partitions × replicas × \
                 (retention.bytes + segment.bytes), for a total of {total}): {REMEDY} maxStorage",
                wanted.bytes()
            ),
        })
    }
}

impl Footprint {
    fn of(topic: &ObservedTopic) -> Footprint {
        Footprint::new(Some(topic.partitions), topic.replication_factors.last().copied(), &topic.config)
    }

    fn new(partitions: Option<i32>, replicas: Option<i16>, config: &BTreeMap<String, String>) -> Footprint {
        Footprint {
            partitions: partitions.map_or(0, i32::unsigned_abs),
            replicas: replicas.map_or(0, i16::unsigned_abs),
            replica_bytes: replica_bytes(config),
        }
    }

    /// Returns the most that a topic can take after any part of a plan. A reduction does not pay for growth in the same
    /// plan, because a tenant can make the brokers reject the reduction alone.
    fn during(plan: &TopicPlan, observed: Option<&ObservedTopic>) -> Footprint {
        let mut most = observed.map(Footprint::of).unwrap_or_default();
        most.replicas = most.replicas.max(plan.replication_factor.map_or(0, i16::unsigned_abs));
        for command in &plan.commands {
            match command {
                TopicCommand::Create { partitions, replication_factor, config } => {
                    most = Footprint::new(*partitions, *replication_factor, config);
                }
                TopicCommand::Grow { partitions } => most.partitions = partitions.unsigned_abs(),
                TopicCommand::Configure { set, remove } => {
                    let mut config = observed.map(|topic| topic.config.clone()).unwrap_or_default();
                    config.retain(|key, _| !remove.contains(key));
                    config.extend(set.clone());
                    most.replica_bytes = most.replica_bytes.max(replica_bytes(&config));
                }
            }
        }
        most
    }

    fn bytes(self) -> u128 {
        u128::from(self.partitions) * u128::from(self.replicas) * self.replica_bytes
    }
}

/// Refuses a smaller segment size under a storage cap. It would free the reservation, while the large segments stay.
fn check_segments(grant: &Grant, observed: &ObservedTopic, plan: &TopicPlan) -> Option<String> {
    let present = grant.storage_bytes_max.and(bytes(&observed.config, SEGMENT_BYTES))?;
    let wanted = plan.commands.iter().find_map(|command| match command {
        TopicCommand::Configure { set, .. } => bytes(set, SEGMENT_BYTES).filter(|wanted| *wanted < present),
        TopicCommand::Create { .. } | TopicCommand::Grow { .. } => None,
    })?;
    Some(format!(
        "{} must stay at least {present}, because existing segments count towards maxStorage (got {wanted})",
        path_of(SEGMENT_BYTES)
    ))
}

fn bytes(config: &BTreeMap<String, String>, key: &str) -> Option<u128> {
    config.get(key)?.trim().parse::<u64>().ok().map(u128::from)
}

/// Returns the most that retention leaves of a replica. It removes only whole segments.
fn replica_bytes(config: &BTreeMap<String, String>) -> u128 {
    let bytes = |key: &str| bytes(config, key);
    let deletes = config.get(CLEANUP_POLICY).is_some_and(|list| list.split(',').any(|one| one.trim() == "delete"));
    match (bytes("retention.bytes"), bytes(SEGMENT_BYTES)) {
        (Some(retention), Some(segment)) if deletes => {
            retention + segment.max(bytes("internal.segment.bytes").unwrap_or(0))
        }
        _ => UNBOUNDED,
    }
}
