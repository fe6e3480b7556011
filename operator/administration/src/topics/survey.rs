//! Reads what a forecast needs to know about the topics of a cluster.

use ottla_client::admin::configs::ResourceType;
use ottla_client::admin::partitions::RecordAge;
use ottla_client::{Admin, ClientError};
use ottla_plan::forecast::Brokers;

use super::{brokers, defaults};
use crate::balancing;

/// Brokers omit the topics that a user may not describe. Asking for this name fails unless the user may describe all.
const PROBE: &str = "0-any-other-topic";
/// The most topics in one request. The brokers must describe all their settings within one timeout.
const BATCH_MAX: usize = 500;

/// Reads all topics, their replicas and the age of their records.
///
/// # Errors
/// When the brokers do not respond, or hide something from the user.
pub async fn survey(admin: &mut Admin) -> Result<Brokers, ClientError> {
    let mut found = Brokers { placement: balancing::observe(admin).await?.world, ..Brokers::default() };
    let topics = admin.topics().await?;
    let names = Vec::from_iter(topics.iter().map(|topic| topic.name.as_str()).chain([PROBE]));
    for batch in names.chunks(BATCH_MAX) {
        for (name, topic) in brokers::observe(admin, batch).await? {
            found.topics.insert(name, topic?);
        }
    }
    let partitions = found.topics.iter().flat_map(|(name, topic)| (0..topic.partitions).map(|at| (name.clone(), at)));
    found.first_records = admin.record_times(&partitions.collect(), RecordAge::Oldest).await?;
    found.config = defaults::read_broker(admin).await?;
    found.default_keys = admin.config(ResourceType::Broker, "").await?.into_keys().collect();
    Ok(found)
}
