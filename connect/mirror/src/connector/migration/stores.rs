//! Keeps a group waiting until the target has the state that its members restore from topics without commits.
//!
//! The internal topics of Kafka Streams are named after its group. Nothing ties its tables, or the storage topics of Kafka
//! Connect, to a group. So a group with internal topics or without commits also waits for all compacted topics.

use std::collections::{BTreeMap, BTreeSet};

use ottla_client::{ClientError, Offsets};
use ottla_mirroring::identical::IMPORT;
use ottla_mirroring::migration::groups::{Commits, Delay, is_internal_topic};

use super::commits::{Finals, Limits, read_limits};
use super::survey::is_copy;
use super::{Clusters, Ends, Migration, partitions, read_ends};

const CLEANUP_POLICY: &str = "cleanup.policy";

/// The state that a group has left on the source.
pub(super) struct Stores {
    /// The commits that belong to this state.
    commits: Commits,
    topics: BTreeSet<String>,
    /// The source's ends when they were first read. A copy may never reach the latest end, since others write on.
    ends: Offsets,
}

/// Replaces the commits of groups whose state is incomplete with a delay. Returns the next round's `known`.
pub(super) async fn delay_incomplete(
    migration: &Migration<'_>,
    clusters: &mut Clusters,
    finals: &mut Finals,
    mut known: BTreeMap<String, Stores>,
) -> Result<BTreeMap<String, Stores>, ClientError> {
    known.retain(|id, stores| matches!(finals.get(id), Some(Ok(commits)) if *commits == stores.commits));
    let new = Vec::from_iter(
        (finals.iter())
            .filter(|&(id, _)| !known.contains_key(id))
            .filter_map(|(id, commits)| Some((id.clone(), commits.clone().ok()?))),
    );
    if !new.is_empty() {
        known.extend(Box::pin(find(migration, clusters, new)).await?);
    }
    let topics = Vec::from_iter(BTreeSet::from_iter(known.values().flat_map(|stores| stores.topics.iter().cloned())));
    let ends = read_ends(&mut clusters.source, &topics).await?;
    let limits = Box::pin(read_limits(migration, clusters, &topics)).await?;
    for (id, stores) in &mut known {
        if let Some(delay) = stores.delay(&ends, &limits) {
            finals.insert(id.clone(), Err(delay));
        }
    }
    Ok(known)
}

/// Finds the topics that may have the state of groups. It asks the source, because the status lacks the newest ones.
async fn find(
    migration: &Migration<'_>,
    clusters: &mut Clusters,
    groups: Vec<(String, Commits)>,
) -> Result<BTreeMap<String, Stores>, ClientError> {
    let listed = clusters.source.get().await?.topics().await?;
    let names = Vec::from_iter(listed.iter().filter_map(|topic| migration.context.settings.mirrored_name(&topic.name)));
    let mut compacted = clusters.topic_settings(&names, &[IMPORT, CLEANUP_POLICY]).await?;
    compacted.retain(|_, own| is_copy(own) && own.get(CLEANUP_POLICY).is_some_and(|policy| policy.contains("compact")));
    let found = groups.into_iter().map(|(id, commits)| {
        let mut topics = BTreeSet::from_iter(names.iter().filter(|name| is_internal_topic(&id, name)).cloned());
        if !topics.is_empty() || commits.is_empty() {
            topics.extend(compacted.keys().cloned());
        }
        (id, Stores { commits, topics, ends: Offsets::new() })
    });
    Ok(found.collect())
}

impl Stores {
    /// Remembers the ends that are new, and returns a reason to wait.
    fn delay(&mut self, source: &Ends, limits: &Limits) -> Option<String> {
        let mut delay = None;
        for (topic, ends) in self.topics.iter().filter_map(|topic| source.get_key_value(topic)) {
            let Some(ends) = ends else {
                delay = Some(format!("waiting until the partitions of topic {topic} have leaders on the source"));
                continue;
            };
            for (name, &end) in partitions(topic, ends.len()).into_iter().zip(ends) {
                let end = end.min(*self.ends.entry(name.clone()).or_insert(end));
                if !limits.get(&name).is_some_and(|limit| limit.admits(end)) {
                    delay =
                        Some(format!("{}, because it may have the group's state", Delay::Behind(name.0, name.1, end)));
                }
            }
        }
        delay
    }
}
