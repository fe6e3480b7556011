//! Applies `ottla.topic.policy.*` to new topics, new partitions and changes of the replication factor.
//!
//! A topic may be older than a rule. It can still be moved and healed, because a change is refused only if it takes the
//! topic further away from a limit.

use ottla_config::topic_policy::{Limits, NAME_REGEX, PREFIX, TopicPolicy};
use ottla_vocabulary::TopicName;
use ottla_wire::ErrorCode;

use super::{Context, Refusal};
use crate::image::{Partition, Topic};

/// The prefix of the console's journal and of the markers of restores.
const OWN_PREFIX: &str = "__ottla_";

/// Returns whether an error message comes from these rules. A lack of memory has the same error code.
pub fn is_violation(message: Option<&str>) -> bool {
    message.is_some_and(|message| message.starts_with(PREFIX))
}

/// Checks a new topic, whose partitions all have the same number of replicas.
pub(super) fn check_new(context: Context<'_>, name: &TopicName, partitions: &[Partition]) -> Result<(), Refusal> {
    let Some(policy) = policy_for(context, name, partitions.len()) else { return Ok(()) };
    if let Some(pattern) = policy.names.as_ref().filter(|pattern| !pattern.matches(name.as_str())) {
        let message = format!("{NAME_REGEX}: the name of a topic must match {} (got {name})", pattern.text);
        return Err(Refusal::new(ErrorCode::PolicyViolation, message));
    }
    check(policy.partitions, name, "partition(s)", None, partitions.len())?;
    check(policy.replicas, name, "replica(s)", None, partitions.first().map_or(0, Partition::target_factor))
}

/// Checks that a topic may grow to `count` partitions.
pub(super) fn check_growth(context: Context<'_>, topic: &Topic, count: usize) -> Result<(), Refusal> {
    let Some(policy) = policy_for(context, &topic.name, count) else { return Ok(()) };
    check(policy.partitions, &topic.name, "partition(s)", Some(topic.partitions.len()), count)
}

/// Checks that a partition may be reassigned to `count` replicas.
pub(super) fn check_replicas(
    context: Context<'_>,
    topic: &Topic,
    partition: &Partition,
    count: usize,
) -> Result<(), Refusal> {
    let Some(policy) = policy_for(context, &topic.name, topic.partitions.len()) else { return Ok(()) };
    check(policy.replicas, &topic.name, "replica(s)", Some(partition.target_factor()), count)
}

/// Returns the highest replication factor that a new topic may have, if there is a limit.
pub(super) fn replicas_max(context: Context<'_>, name: &TopicName, partitions: usize) -> Option<usize> {
    policy_for(context, name, partitions)?.replicas.max.map(|(_, max)| max)
}

/// Returns the rules, unless a topic with this name and number of partitions is exempt.
fn policy_for<'a>(context: Context<'a>, name: &TopicName, partitions: usize) -> Option<&'a TopicPolicy> {
    let config = &context.config.ottla;
    // Any client can choose such a name, so the exemption covers no more than our programs need.
    let is_own = partitions == 1 && (name.as_str().starts_with(OWN_PREFIX) || name.as_str() == config.schemas.topic);
    let is_listed = config.topic_policy.exempt.as_ref().is_some_and(|pattern| pattern.matches(name.as_str()));
    (!name.is_internal() && !is_own && !is_listed).then_some(&config.topic_policy)
}

fn check(limits: Limits, name: &TopicName, unit: &str, present: Option<usize>, wanted: usize) -> Result<(), Refusal> {
    let (key, bound, limit) = match (limits.min, limits.max) {
        (Some((key, min)), _) if wanted < min.min(present.unwrap_or(min)) => (key, "least", min),
        (_, Some((key, max))) if max.max(present.unwrap_or(max)) < wanted => (key, "most", max),
        _ => return Ok(()),
    };
    let message = format!("{key}: the topic {name} must have at {bound} {limit} {unit} (got {wanted})");
    Err(Refusal::new(ErrorCode::PolicyViolation, message))
}
