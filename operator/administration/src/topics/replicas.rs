//! Changes the replication factor of topics. Kafka has no request for that, so each pass reassigns one batch of partitions.

use std::collections::BTreeMap;
use std::time::Duration;

use ottla_balance::{BrokerState, Signals, World};
use ottla_balancing::Cluster;
use ottla_client::{Admin, ClientError};
use ottla_crds::{CommonStatus, Part, Status};
use ottla_plan::topics::replicas::{Change, decide, report};
use ottla_plan::topics::topic_failed;
use ottla_plan::upkeep::Upkeep;
use ottla_vocabulary::{Timestamp, TopicName};
use ottla_wire::ErrorCode;

use super::{TopicResource, Verdict};
use crate::balancing;

/// The requeue delay for a change that cannot go on now. Each attempt describes the whole cluster.
const PENDING: Duration = Duration::from_secs(15);

/// Starts the next batch, and reports the progress in the verdicts. `resized` has the places of those that need other
/// replicas, each with its replication factor.
pub(super) async fn advance<R: TopicResource>(
    admin: &mut Admin,
    cluster: Option<&Cluster>,
    resized: &[(usize, i16)],
    verdicts: &mut [Verdict<R>],
    now: Timestamp,
) {
    let topic = |verdict: &Verdict<R>| TopicName::new(verdict.resource.topic_name()).ok();
    let factors =
        resized.iter().filter_map(|(place, factor)| Some((topic(&verdicts[*place])?, usize::try_from(*factor).ok()?)));
    let factors: BTreeMap<TopicName, usize> = factors.collect();
    let changes = start_batch(admin, cluster, &factors, now).await;
    for (place, factor) in resized {
        let verdict = &mut verdicts[*place];
        let change = match &changes {
            Ok(changes) => topic(verdict).and_then(|topic| changes.get(&topic)).cloned(),
            Err(error) => Some(Change::Pending(error.to_string())),
        };
        let (Some(change), Some(status)) = (change, &mut verdict.status) else { continue };
        match &change {
            Change::Impossible(message) => {
                let failed = CommonStatus::decode(&topic_failed(&verdict.resource.to_kafka_topic(), message, now));
                CommonStatus::edit(status, |status| status.conditions = failed.conditions);
                let (request, code) = ("AlterPartitionReassignments", ErrorCode::InvalidReplicationFactor);
                verdict.next = Err(ClientError::Refused { request, code, message: message.clone() });
            }
            Change::Done => verdict.next = Ok(None),
            Change::Pending(_) => verdict.next = Ok(Some(PENDING)),
            Change::Ongoing => {}
        }
        report(status, *factor, &change.shown_to(&verdict.resource.to_kafka_topic()));
    }
}

async fn start_batch(
    admin: &mut Admin,
    cluster: Option<&Cluster>,
    factors: &BTreeMap<TopicName, usize>,
    now: Timestamp,
) -> Result<BTreeMap<TopicName, Change>, ClientError> {
    let mut observation = balancing::observe(admin).await?;
    let mut signals = observation.signals();
    if let Some(upkeep) = cluster.and_then(|cluster| cluster.upkeep.as_ref()) {
        restrain(upkeep, &mut observation.world, &mut signals);
    }
    let (step, mut changes) = decide(&observation.world, &signals, factors, now);
    // The rate goes with each move. Throttle settings are left alone, because they belong to the running rebalance.
    let (rate, mut warnings) = (cluster.and_then(|cluster| cluster.balancing.throttle), Vec::new());
    balancing::start(admin, &step.start, rate, &mut warnings).await?;
    if let Some(warning) = warnings.first() {
        changes.extend(step.start.iter().map(|one| (one.partition.topic.clone(), Change::Pending(warning.clone()))));
    }
    Ok(changes)
}

/// Adds what brokers cannot tell: a rolling restart, and the brokers that are being emptied. These count as cordoned
/// rather than leaving, because emptying them is the balancer's job.
fn restrain(upkeep: &Upkeep, world: &mut World, signals: &mut Signals) {
    signals.is_rolling = upkeep.is_rolling;
    for broker in world.brokers.iter_mut().filter(|broker| upkeep.draining.contains(&broker.id)) {
        broker.state = BrokerState::Cordoned;
    }
}

#[cfg(test)]
mod tests {
    use ottla_balance::{Broker, Partition};
    use ottla_vocabulary::{NodeId, TopicPartition};

    use super::*;

    #[test]
    fn new_replicas_wait_for_a_restart_and_avoid_a_leaving_broker() {
        let targets = |upkeep: Upkeep| {
            let partition = Partition::new(TopicPartition::from_folder("orders-0").unwrap(), &[NodeId(0)], 1);
            let brokers = (0..3).map(|id| Broker::new(NodeId(id))).collect();
            let (mut world, mut signals) = (World { brokers, partitions: vec![partition] }, Signals::default());
            restrain(&upkeep, &mut world, &mut signals);
            let (step, _) = decide(&world, &signals, &[(TopicName::new("orders").unwrap(), 2)].into(), Timestamp(0));
            step.start.iter().flat_map(|one| &one.to).map(|id| id.0).collect::<Vec<_>>()
        };
        assert!(targets(Upkeep { is_rolling: true, ..Upkeep::default() }).is_empty());
        for (leaving, other) in [(1, 2), (2, 1)] {
            assert_eq!(targets(Upkeep { draining: [NodeId(leaving)].into(), ..Upkeep::default() }), [0, other]);
        }
    }
}
