//! Finds out what the deletion of topics would cost: whether they have records, and how long the trash would keep them.

use std::collections::{BTreeMap, BTreeSet};

use ottla_client::admin::partitions::RecordAge;
use ottla_client::{Admin, ClientError};
use ottla_config::trash::RETENTION;
use ottla_plan::trash::Retention;
use ottla_vocabulary::TopicId;

use super::defaults::read_broker;

/// Returns those of the topics that still exist with their id, and have records. A partition whose leader does not answer
/// counts as having some.
///
/// # Errors
/// When the brokers do not respond.
pub async fn with_records(
    admin: &mut Admin,
    topics: &BTreeMap<TopicId, String>,
) -> Result<BTreeSet<TopicId>, ClientError> {
    let mut found = BTreeSet::new();
    if topics.is_empty() {
        return Ok(found);
    }
    let names = Vec::from_iter(BTreeSet::from_iter(topics.values().map(String::as_str)));
    let described = admin.topics_named(&names).await?;
    let mut partitions = BTreeMap::new();
    for (id, name) in topics {
        match described.get(name.as_str()) {
            Some(Ok(topic)) if topic.id == *id => {
                partitions.extend((0..).zip(&topic.partitions).map(|(number, _)| ((topic.name.clone(), number), *id)));
            }
            Some(Ok(_)) => {}
            Some(Err(error)) if error.is_unknown_topic() => {}
            Some(Err(_)) | None => drop(found.insert(*id)),
        }
    }
    if !partitions.is_empty() {
        let times = admin.record_times(&partitions.keys().cloned().collect(), RecordAge::Oldest).await?;
        found.extend(partitions.iter().filter(|(name, _)| times.get(*name) != Some(&None)).map(|(_, id)| *id));
    }
    Ok(found)
}

/// Returns the retention of the trash for each of the topics. Ask before they are deleted.
pub async fn trash_retentions(admin: &mut Admin, names: &[&str]) -> Vec<Retention> {
    let read = async { Ok::<_, ClientError>((admin.topic_values(names, RETENTION).await?, read_broker(admin).await?)) };
    let (own, of_broker) = match Box::pin(read).await {
        Ok(found) => found,
        Err(error) => {
            tracing::warn!(%error, "the retention of the trash cannot be read");
            return vec![Retention::Unknown; names.len()];
        }
    };
    let retention = |name: &&str| match own.get(*name).or(of_broker.get(RETENTION)) {
        Some(text) => text.trim().parse().map_or(Retention::Unknown, Retention::Set),
        None => Retention::Unset,
    };
    names.iter().map(retention).collect()
}
