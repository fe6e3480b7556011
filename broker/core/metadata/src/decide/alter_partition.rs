//! AlterPartition: a leader requests a new ISR. The request is accepted only with the partition's current epochs, so a
//! leader that was replaced or missed a change gets an error and changes nothing.

use std::collections::BTreeSet;

use ottla_vocabulary::{BrokerEpoch, LeaderEpoch, NodeId, PartitionIndex, TopicId};
use ottla_wire::ErrorCode;

use super::leadership::PartitionChange;
use super::{Context, Decision, Outcome, Record, outcome};
use crate::image::{Broker, LeaderRecovery, Partition};

/// The requested ISR of one partition.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct InSync {
    /// Its topic.
    pub topic: TopicId,
    /// Its index.
    pub index: PartitionIndex,
    /// The leader epoch of the requesting broker.
    pub leader_epoch: LeaderEpoch,
    /// The partition epoch that the broker knows.
    pub partition_epoch: i32,
    /// The new ISR, with each replica's broker epoch if the leader knows it.
    pub isr: Vec<(NodeId, Option<BrokerEpoch>)>,
    /// Whether the leader is still recovering from an unclean election.
    pub recovery: LeaderRecovery,
}

/// The new state of the partition, or why it was not changed.
pub type Altered = Result<Partition, ErrorCode>;

/// Decides each partition separately. The whole request is refused if the broker epoch is stale.
pub fn decide_alter_partition(
    context: Context<'_>,
    broker: NodeId,
    epoch: BrokerEpoch,
    asked: &[InSync],
) -> Outcome<Vec<Altered>> {
    if let Err(refusal) = context.broker_in_epoch(broker, epoch) {
        return outcome(Err(refusal));
    }
    let (mut records, mut replies) = (Vec::new(), Vec::new());
    for one in asked {
        match alter(context, broker, one) {
            Ok((record, partition)) => {
                records.extend(record);
                // The change may complete a reassignment, which can move the leadership.
                let leads = partition.leader == Some(broker);
                replies.push(if leads { Ok(partition) } else { Err(ErrorCode::NewLeaderElected) });
            }
            Err(code) => replies.push(Err(code)),
        }
    }
    Decision::new(records, Ok(replies))
}

fn alter(context: Context<'_>, broker: NodeId, asked: &InSync) -> Result<(Option<Record>, Partition), ErrorCode> {
    let topic = context.image.topics.get(asked.topic).ok_or(ErrorCode::UnknownTopicId)?;
    let partition = topic.partition(asked.index).ok_or(ErrorCode::UnknownTopicOrPartition)?;
    check(context, broker, asked, partition)?;
    let mut change = PartitionChange::new(context, topic, asked.index, partition);
    change.isr = asked.isr.iter().map(|(replica, _)| *replica).collect();
    change.recovery = asked.recovery;
    let record = change.record();
    let changed = match &record {
        Some(Record::PartitionChange(record)) => partition.changed(record),
        _ => Some(partition.as_ref().clone()),
    };
    let changed = changed.ok_or(ErrorCode::InvalidRequest)?;
    Ok((record, changed))
}

fn check(context: Context<'_>, broker: NodeId, asked: &InSync, partition: &Partition) -> Result<(), ErrorCode> {
    // A broker with higher epochs has heard from a newer controller.
    if partition.leader_epoch < asked.leader_epoch || partition.partition_epoch < asked.partition_epoch {
        return Err(ErrorCode::NotController);
    }
    if asked.leader_epoch < partition.leader_epoch {
        return Err(ErrorCode::FencedLeaderEpoch);
    }
    if partition.leader != Some(broker) {
        return Err(ErrorCode::InvalidRequest);
    }
    if asked.partition_epoch < partition.partition_epoch {
        return Err(ErrorCode::InvalidUpdateVersion);
    }
    let distinct: BTreeSet<NodeId> = asked.isr.iter().map(|(replica, _)| *replica).collect();
    let are_replicas = distinct.iter().all(|replica| partition.replicas.contains(replica));
    if distinct.len() != asked.isr.len() || !are_replicas || !distinct.contains(&broker) {
        return Err(ErrorCode::InvalidRequest);
    }
    let recovering = asked.recovery == LeaderRecovery::Recovering;
    if recovering && (1 < asked.isr.len() || partition.recovery == LeaderRecovery::Recovered) {
        return Err(ErrorCode::InvalidRequest);
    }
    let is_eligible = |(replica, epoch): &(NodeId, Option<BrokerEpoch>)| {
        let registered = context.image.cluster.broker(*replica).filter(|broker| broker.is_active());
        // Kafka does not check directories here, because there only a fetch brings a replica back into the ISR.
        let is_online = |broker: &Broker| {
            partition.directory_of(*replica).is_none_or(|directory| broker.has_online_directory(directory))
        };
        registered.is_some_and(|broker| epoch.is_none_or(|epoch| broker.epoch == epoch) && is_online(broker))
    };
    if asked.isr.iter().all(is_eligible) { Ok(()) } else { Err(ErrorCode::IneligibleReplica) }
}
