//! CreatePartitions: adds partitions to topics. The number of partitions never decreases.

use std::collections::BTreeSet;

use ottla_balance::Placer;
use ottla_vocabulary::NodeId;
use ottla_wire::ErrorCode;
use ottla_wire::create_partitions_request::CreatePartitionsTopic;

use super::create_topics::{check_assignment, duplicate, new_partition, nobody_active};
use super::memory::Estimates;
use super::place::{Random, place, placer};
use super::protection::check_partitions;
use super::{Admit, Context, Outcome, RECORDS_MAX, Record, Refusal, outcome, topic_policy};

/// Adds partitions, or only validates the request. The reply has one result per topic, in order.
pub fn decide_create_partitions(
    context: Context<'_>,
    topics: &[CreatePartitionsTopic<'_>],
    validate_only: bool,
    random: &mut Random<'_>,
    admit: &mut Admit<'_>,
) -> Outcome<Vec<Result<(), Refusal>>> {
    let added = |topic: &CreatePartitionsTopic<'_>| {
        let known = context.image.topics.by_text(&topic.name)?;
        usize::try_from(topic.count).ok()?.checked_sub(known.partitions.len())
    };
    if RECORDS_MAX < topics.iter().filter_map(added).sum() {
        let message = "Excessively large number of additional partitions per request.";
        return outcome(Err(Refusal::new(ErrorCode::PolicyViolation, message)));
    }
    let mut records = Vec::new();
    let mut replies = Vec::with_capacity(topics.len());
    let mut named = BTreeSet::new();
    let mut placer = placer(context);
    let mut estimates = Estimates::new(context);
    for topic in topics {
        let made = match named.insert(&*topic.name) {
            true => create_partitions(context, topic, &mut placer, &mut estimates, random, admit),
            false => Err(duplicate()),
        };
        replies.push(made.map(|made| records.extend(made)));
    }
    if validate_only {
        records.clear();
    }
    outcome(Ok((records, replies)))
}

fn create_partitions(
    context: Context<'_>,
    request: &CreatePartitionsTopic<'_>,
    placer: &mut Placer<'_>,
    estimates: &mut Estimates,
    random: &mut Random<'_>,
    admit: &mut Admit<'_>,
) -> Result<Vec<Record>, Refusal> {
    let topic = context.image.topics.by_text(&request.name);
    let topic = topic.ok_or_else(|| Refusal::silent(ErrorCode::UnknownTopicOrPartition))?;
    let present = topic.partitions.len() as i32;
    if request.count == present {
        let message = format!("Topic already has {present} partition(s).");
        return Err(Refusal::new(ErrorCode::InvalidPartitions, message));
    }
    if request.count < present {
        let message = format!(
            "The topic {} currently has {present} partition(s); {} would not be an increase.",
            topic.name, request.count
        );
        return Err(Refusal::new(ErrorCode::InvalidPartitions, message));
    }
    check_partitions(&topic.name, request.count)?;
    // Kafka allows this, although coordinators find their state by the number of partitions.
    if topic.name.is_internal() {
        let message = format!(
            "The internal topic {} must keep its {present} partition(s), but {} were requested. More partitions would \
             separate groups and transactional ids from their stored state.",
            topic.name, request.count
        );
        return Err(Refusal::new(ErrorCode::InvalidPartitions, message));
    }
    let added = (request.count - present) as usize;
    if let Some(named) = &request.assignments
        && named.len() != added
    {
        let message = format!(
            "Attempted to add {added} additional partition(s), but only {} assignment(s) were specified.",
            named.len()
        );
        return Err(Refusal::new(ErrorCode::InvalidReplicaAssignment, message));
    }
    topic_policy::check_growth(context, topic, request.count as usize)?;
    admit(added)?;
    let factor = topic.partitions.values().next().map_or(0, |first| first.target_factor());
    let replicas: Vec<Vec<NodeId>> = match &request.assignments {
        Some(named) => named.iter().map(|assignment| assignment.broker_ids.iter().map(NodeId).collect()).collect(),
        None => place(placer, Some(&**topic), added, i16::try_from(factor).unwrap_or(i16::MAX), random)?,
    };
    let mut records = Vec::with_capacity(added);
    for (index, replicas) in (present..).zip(replicas.iter().cloned()) {
        if request.assignments.is_some() {
            check_assignment(context, &replicas, Some(factor))?;
        }
        let nobody = || match request.assignments {
            Some(_) => nobody_active(index),
            None => Refusal::new(
                ErrorCode::InvalidReplicationFactor,
                format!(
                    "Unable to replicate the partition {factor} time(s): All brokers are currently fenced or in \
                     controlled shutdown."
                ),
            ),
        };
        let partition = new_partition(context, replicas).ok_or_else(nobody)?;
        records.push(partition.to_record(topic.id.0, index, &context.image.features).into());
    }
    estimates.add(&topic.name, replicas.iter(), &[])?;
    Ok(records)
}
