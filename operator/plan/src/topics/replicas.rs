//! Changes the replication factor of topics in small batches, and reports it in `status.replicasChange` as Strimzi does.
//!
//! Nothing is stored. Each call plans from the brokers' state, and counts all moves in flight against the limits, so it
//! shares them with a running rebalance.

use std::collections::BTreeMap;

use ottla_balance::{Mode, Obstacle, Partition, Problem, Progress, ReplicaState, Request, Signals, Step, World};
use ottla_crds::Status;
use ottla_crds::raw::KafkaTopic;
use ottla_crds::topic::{KafkaTopicStatus, ReplicasChange, ReplicasChangeState};
use ottla_model::tenancy::tenant_of;
use ottla_vocabulary::{Timestamp, TopicName};
use serde_json::Value;

use super::ObservedTopic;

/// The state of one topic's change.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Change {
    /// Nothing moves now, for this reason.
    Pending(String),
    /// Partitions are moving.
    Ongoing,
    /// It cannot finish until the user changes something.
    Impossible(String),
    /// Every partition has the wanted replicas.
    Done,
}

impl Change {
    /// Hides from a tenant why its change waits, because the reason may name a partition of another.
    #[must_use]
    pub fn shown_to(self, resource: &KafkaTopic) -> Change {
        match self {
            Change::Pending(_) if tenant_of(resource).is_some() => {
                Change::Pending("waiting until the cluster can move replicas".to_owned())
            }
            change => change,
        }
    }
}

/// Decides which partitions start moving now, and returns the state of each topic in `factors`.
pub fn decide(
    world: &World,
    signals: &Signals,
    factors: &BTreeMap<TopicName, usize>,
    now: Timestamp,
) -> (Step, BTreeMap<TopicName, Change>) {
    let mut request = Request { replication_factors: factors.clone(), ..Request::new(Mode::ReplicationFactor) };
    let mut step = ottla_balance::step(world, &request, signals, &Progress::default(), now);
    let mut changes: BTreeMap<TopicName, Change> = BTreeMap::new();
    for obstacle in &step.obstacles {
        if let Obstacle::Partition { partition, problem: Problem::TooFewBrokers { needed, available }, .. } = obstacle {
            let message = format!("spec.replicas: must not exceed the {available} available brokers (got {needed})");
            changes.insert(partition.topic.clone(), Change::Impossible(message));
        }
    }
    if !changes.is_empty() {
        // Such a topic stays as it is, rather than half changed.
        request.replication_factors.retain(|topic, _| !changes.contains_key(topic));
        step = ottla_balance::step(world, &request, signals, &Progress::default(), now);
    }
    for (topic, factor) in &request.replication_factors {
        changes.insert(topic.clone(), state(topic, *factor, world, &step));
    }
    (step, changes)
}

/// Writes the state of a change into a status from [`plan_topic`](super::plan_topic).
pub fn report(status: &mut Value, target: i16, change: &Change) {
    KafkaTopicStatus::edit(status, |status| {
        status.replicas_change = match change {
            Change::Pending(why) | Change::Impossible(why) => {
                Some(ReplicasChange { message: Some(why.clone()), ..pending(target) })
            }
            Change::Ongoing => Some(ReplicasChange {
                state: Some(ReplicasChangeState::Ongoing),
                session_id: Some(format!("{}-{target}", status.topic_id.as_deref().unwrap_or_default())),
                ..pending(target)
            }),
            Change::Done => None,
        };
    });
}

/// Returns the replication factor that a topic may not have reached. A replica that is being added is listed like any
/// other, so a reported change stays open until [`decide`] has seen its end.
pub(super) fn target(resource: &KafkaTopic, observed: &ObservedTopic) -> Option<i16> {
    let factor = i16::try_from(resource.spec.replicas?).ok()?;
    let differs = observed.replication_factors.iter().any(|present| *present != factor);
    (differs || resource.status.replicas_change.is_some()).then_some(factor)
}

/// Returns the last report on a target. A new target is pending.
pub(super) fn announce(resource: &KafkaTopic, target: i16) -> ReplicasChange {
    match &resource.status.replicas_change {
        Some(change) if change.target_replicas == Some(i64::from(target)) => change.clone(),
        _ => pending(target),
    }
}

fn pending(target: i16) -> ReplicasChange {
    ReplicasChange {
        target_replicas: Some(i64::from(target)),
        state: Some(ReplicasChangeState::Pending),
        ..ReplicasChange::default()
    }
}

fn state(topic: &TopicName, factor: usize, world: &World, step: &Step) -> Change {
    // A partition that merely moves to other brokers has the same count before and after.
    let is_open = |partition: &&Partition| {
        let before = partition.replicas.iter().filter(|replica| replica.state != ReplicaState::Adding);
        partition.name.topic == *topic && (before.count() != factor || partition.target().count() != factor)
    };
    let open: Vec<&Partition> = world.partitions.iter().filter(is_open).collect();
    let obstacle = step.obstacles.iter().find(|obstacle| match obstacle {
        Obstacle::Partition { partition, .. } => partition.topic == *topic,
        _ => false,
    });
    if open.is_empty() {
        Change::Done
    } else if open.iter().any(|one| one.is_reassigning()) || step.start.iter().any(|one| one.partition.topic == *topic)
    {
        Change::Ongoing
    } else if let Some(obstacle) = obstacle {
        Change::Pending(obstacle.to_string())
    } else if step.start.is_empty() {
        Change::Pending(step.status.to_string())
    } else {
        Change::Pending("waiting for the partitions of other topics".to_owned())
    }
}
