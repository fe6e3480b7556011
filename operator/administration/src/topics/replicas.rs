//! Changes the replication factor of topics. Kafka has no request for that, so each pass reassigns one batch of partitions.

use std::collections::BTreeMap;

use ottla_client::{Admin, ClientError};
use ottla_plan::topics::replicas::{Change, decide, report};
use ottla_plan::topics::topic_failed;
use ottla_vocabulary::{Timestamp, TopicName};
use ottla_wire::ErrorCode;

use super::{TopicResource, Verdict};
use crate::balancing;

/// Starts the next batch, and reports the progress in the verdicts. `resized` has the places of those that need other
/// replicas, each with its replication factor.
pub(super) async fn advance<R: TopicResource>(
    admin: &mut Admin,
    resized: &[(usize, i16)],
    verdicts: &mut [Verdict<R>],
    now: Timestamp,
) {
    let topic = |verdict: &Verdict<R>| TopicName::new(verdict.resource.topic_name()).ok();
    let factors =
        resized.iter().filter_map(|(place, factor)| Some((topic(&verdicts[*place])?, usize::try_from(*factor).ok()?)));
    let factors: BTreeMap<TopicName, usize> = factors.collect();
    let changes = start_batch(admin, &factors, now).await;
    for (place, factor) in resized {
        let verdict = &mut verdicts[*place];
        let change = match &changes {
            Ok(changes) => topic(verdict).and_then(|topic| changes.get(&topic)).cloned(),
            Err(error) => Some(Change::Pending(error.to_string())),
        };
        let (Some(change), Some(status)) = (change, &mut verdict.status) else { continue };
        match &change {
            Change::Impossible(message) => {
                status["conditions"] =
                    topic_failed(&verdict.resource.to_kafka_topic(), message, now)["conditions"].take();
                let (request, code) = ("AlterPartitionReassignments", ErrorCode::InvalidReplicationFactor);
                verdict.next = Err(ClientError::Refused { request, code, message: message.clone() });
            }
            Change::Done => verdict.next = Ok(None),
            Change::Pending(_) | Change::Ongoing => {}
        }
        report(status, *factor, &change);
    }
}

async fn start_batch(
    admin: &mut Admin,
    factors: &BTreeMap<TopicName, usize>,
    now: Timestamp,
) -> Result<BTreeMap<TopicName, Change>, ClientError> {
    let observation = balancing::observe(admin).await?;
    let (step, mut changes) = decide(&observation.world, &observation.signals(), factors, now);
    // Throttles are left alone, because they belong to the cluster's running rebalance. Brokers limit their copying by themselves.
    let mut warnings = Vec::new();
    balancing::start(admin, &step.start, None, &mut warnings).await?;
    if let Some(warning) = warnings.first() {
        changes.extend(step.start.iter().map(|one| (one.partition.topic.clone(), Change::Pending(warning.clone()))));
    }
    Ok(changes)
}
