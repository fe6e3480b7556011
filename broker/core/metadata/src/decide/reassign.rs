//! AlterPartitionReassignments (KIP-455): moves partitions to other brokers, and changes their replication factor.
//!
//! A reassignment starts with one record that adds the new replicas. They copy the partition and join the ISR through
//! AlterPartition, and the change that adds the last of them also removes the old replicas ([`PartitionChange`]). The
//! metadata log therefore holds all progress, and any controller can continue the reassignment.

use std::collections::BTreeSet;
use std::num::NonZeroU64;

use ottla_vocabulary::{NodeId, PartitionIndex};
use ottla_wire::ErrorCode;

use super::create_topics::check_assignment;
use super::leadership::{Assignment, Election, PartitionChange};
use super::memory::Estimates;
use super::{Context, Decision, Record, Refusal};
use crate::image::{Partition, Topic};

/// The target replicas of one partition.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Reassignment<'a> {
    /// The name of the topic.
    pub topic: &'a str,
    /// The partition.
    pub index: PartitionIndex,
    /// The replicas, the preferred leader first. `None` cancels the reassignment that is in progress.
    pub replicas: Option<Vec<NodeId>>,
    /// The upper bound in bytes per second for copying to the new replicas.
    pub rate_max: Option<NonZeroU64>,
}

/// Begins or cancels reassignments. The reply has one result for each, in order.
pub fn decide_reassign(
    context: Context<'_>,
    asked: &[Reassignment<'_>],
    allows_factor_change: bool,
) -> Decision<Vec<Result<(), Refusal>>> {
    let (mut records, mut replies) = (Vec::new(), Vec::with_capacity(asked.len()));
    let mut named = BTreeSet::new();
    let mut estimates = Estimates::for_moves(context);
    for one in asked {
        // Two records would both be based on the same state, and together would produce neither assignment.
        let record = match named.insert((one.topic, one.index)) {
            true => reassign(context, &mut estimates, one, allows_factor_change),
            false => Err(Refusal::new(ErrorCode::InvalidRequest, "The partition is named more than once.")),
        };
        replies.push(record.map(|record| records.extend(record)));
    }
    Decision::new(records, replies)
}

fn reassign(
    context: Context<'_>,
    estimates: &mut Estimates<'_>,
    asked: &Reassignment<'_>,
    allows_factor_change: bool,
) -> Result<Option<Record>, Refusal> {
    let (name, index) = (asked.topic, asked.index);
    let unknown = |what: String| Refusal::new(ErrorCode::UnknownTopicOrPartition, what);
    let topic = context.image.topics.by_text(name);
    let topic = topic.ok_or_else(|| unknown(format!("Unable to find a topic named {name}.")))?;
    let partition = topic.partition(index);
    let partition = partition.ok_or_else(|| unknown(format!("Unable to find partition {name}:{index}.")))?;
    match &asked.replicas {
        None => cancel(context, topic, index, partition),
        Some(target) => {
            check_assignment(context, target, None)?;
            super::topic_policy::check_replicas(context, topic, partition, target.len())?;
            if !allows_factor_change {
                check_factor(partition, target.len())?;
            }
            let added = Vec::from_iter(target.iter().copied().filter(|broker| !partition.replicas.contains(broker)));
            estimates.add_replicas(&topic.name, &added)?;
            let mut change = PartitionChange::new(context, topic, index, partition);
            change.election = Election::Online;
            change.assignment = Assignment { rate_max: asked.rate_max, ..towards(partition, target) };
            change.isr.retain(|replica| change.assignment.replicas.contains(replica));
            Ok(change.record())
        }
    }
}

/// Returns the replicas during a move to `target`. Replicas added by an earlier, unfinished reassignment leave
/// immediately. The exception is when an original replica lags: then those that are in sync stay until the new ones
/// have caught up.
fn towards(partition: &Partition, target: &[NodeId]) -> Assignment {
    let original = partition.original_replicas();
    let all_in_sync = !original.is_empty() && original.iter().all(|replica| partition.isr.contains(replica));
    let is_needed = |replica: &NodeId| {
        !partition.adding.contains(replica) || (!all_in_sync && partition.has_all_committed(*replica))
    };
    let leaving = partition.replicas.iter().filter(|replica| !target.contains(replica) && is_needed(replica));
    let removing: Vec<NodeId> = leaving.copied().collect::<BTreeSet<_>>().into_iter().collect();
    let replicas: Vec<NodeId> = target.iter().chain(&removing).copied().collect();
    // A cancellation removes these again. None of them is also being removed, or Apache Kafka's controllers would wait
    // for it forever.
    let added: BTreeSet<NodeId> = target.iter().filter(|replica| !original.contains(replica)).copied().collect();
    Assignment { replicas, removing, adding: added.into_iter().collect(), rate_max: None }
}

/// Reverts to the original replicas. Refuses to drop a copy of the committed records that the minimum ISR needs.
fn cancel(
    context: Context<'_>,
    topic: &Topic,
    index: PartitionIndex,
    partition: &Partition,
) -> Result<Option<Record>, Refusal> {
    if !partition.is_reassigning() {
        return Err(Refusal::of(ErrorCode::NoReassignmentInProgress));
    }
    let refuse = |message: String| Refusal::new(ErrorCode::InvalidReplicaAssignment, message);
    let replicas = partition.original_replicas();
    let first = replicas.first().copied();
    let first = first.ok_or_else(|| {
        refuse("Invalid replica assignment: addingReplicas contains all replicas.".to_owned()) // only in a corrupt log
    })?;
    let mut change = PartitionChange::new(context, topic, index, partition);
    change.isr.retain(|replica| replicas.contains(replica));
    if change.isr.is_empty() {
        if change.election != Election::Unclean {
            return Err(refuse(format!(
                "Unable to revert partition assignment for {}:{index} because it would require an unclean leader \
                 election.",
                topic.name
            )));
        }
        change.isr = vec![first];
    }
    change.assignment = Assignment { replicas, ..Assignment::default() };
    let (original, minimum) = (&change.assignment.replicas, change.minimum_isr());
    let complete = original.iter().filter(|replica| partition.has_all_committed(**replica)).count();
    let drops_a_copy = partition.adding.iter().any(|replica| partition.has_all_committed(*replica));
    if drops_a_copy && complete < minimum && change.election != Election::Unclean {
        return Err(refuse(format!(
            "Unable to revert partition assignment for {}:{index} because only {complete} of its original replicas would have \
             all acknowledged records, and min.insync.replicas is {minimum}. Reassign it instead, to its original \
             replicas or to other brokers.",
            topic.name
        )));
    }
    Ok(change.record())
}

fn check_factor(partition: &Partition, wanted: usize) -> Result<(), Refusal> {
    let factor = partition.target_factor();
    if factor == wanted {
        return Ok(());
    }
    let message = format!("The replication factor is changed from {factor} to {wanted}");
    Err(Refusal::new(ErrorCode::InvalidReplicationFactor, message))
}
