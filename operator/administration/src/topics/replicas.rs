//! Changes the replication factor of topics. Kafka has no request for that, so each partition is reassigned explicitly.

use std::collections::BTreeMap;

use ottla_client::{Admin, ClientError};
use ottla_plan::placement::Placement;
use ottla_vocabulary::NodeId;
use ottla_wire::ErrorCode;

use crate::questions::{observed_brokers, topics_and_moves};

/// Returns the number of replicas in the type that Kafka's requests use.
pub(super) fn count(replicas: &[NodeId]) -> i16 {
    i16::try_from(replicas.len()).unwrap_or(i16::MAX)
}

/// Starts reassignments that give each topic its `wanted` replication factor. Returns the topics for which that failed.
///
/// # Errors
/// When the brokers do not respond.
pub(super) async fn change(
    admin: &mut Admin,
    wanted: &BTreeMap<&str, i16>,
) -> Result<BTreeMap<String, ClientError>, ClientError> {
    // All topics count towards a broker's load. A partition that is being reassigned lists both its old and its new
    // replicas.
    let (topics, moving) = topics_and_moves(admin).await?;
    let brokers = observed_brokers(admin).await?;
    let all = topics.iter().flat_map(|topic| &topic.partitions).flat_map(|partition| &partition.replicas);
    let mut placement = Placement::new(brokers.iter(), all);
    let (mut targets, mut refused) = (BTreeMap::new(), BTreeMap::new());
    for topic in &topics {
        let Some(factor) = wanted.get(topic.name.as_str()) else { continue };
        for (number, partition) in (0..).zip(&topic.partitions).filter(|(_, one)| count(&one.replicas) != *factor) {
            if moving.contains(&(topic.name.clone(), number)) {
                continue;
            }
            match placement.resize(&partition.replicas, usize::try_from(*factor).unwrap_or_default()) {
                Some(replicas) => drop(targets.insert((topic.name.clone(), number), replicas)),
                None => drop(refused.insert(topic.name.clone(), too_many(*factor, placement.broker_count()))),
            }
        }
    }
    targets.retain(|(topic, _), _| !refused.contains_key(topic));
    if !targets.is_empty() {
        refused.extend(admin.reassign(&targets).await?.into_iter().map(|((topic, _), error)| (topic, error)));
    }
    Ok(refused)
}

/// Returns the error for a replication factor that exceeds the number of brokers.
fn too_many(factor: i16, brokers: usize) -> ClientError {
    let message = format!("spec.replicas: must not exceed the {brokers} available brokers (got {factor})");
    ClientError::Refused { request: "AlterPartitionReassignments", code: ErrorCode::InvalidReplicationFactor, message }
}
