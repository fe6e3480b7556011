//! Places the replicas of new partitions with the planner's [`Placer`], and refuses with Kafka's messages.
//!
//! Kafka starts each topic at a random broker. Here, new replicas prefer the brokers that have the fewest, and
//! avoid those that are full or have been emptied.

use ottla_balance::{Candidate, Placer};
use ottla_vocabulary::NodeId;
use ottla_wire::ErrorCode;

use super::{Context, Refusal};
use crate::image::{Broker, Topic};

/// A source of random numbers.
pub type Random<'a> = dyn FnMut() -> u64 + 'a;

/// Returns a placer for the brokers that take new replicas. One placer serves all topics of a request, so that each
/// topic counts the replicas of those before it.
pub(super) fn placer<'a>(context: Context<'a>) -> Placer<'a> {
    placer_of(context, |broker| !broker.in_controlled_shutdown)
}

/// Like [`placer`], but a broker that is stopping or has stopped cleanly takes replicas too, like one that has crashed.
pub(super) fn placer_with_stopped(context: Context<'_>) -> Placer<'_> {
    placer_of(context, |_| true)
}

fn placer_of(context: Context<'_>, takes_replicas: fn(&Broker) -> bool) -> Placer<'_> {
    let brokers = context.image.cluster.brokers.values();
    let usable = brokers.filter(|broker| takes_replicas(broker) && broker.has_uncordoned_directory());
    Placer::new(usable.map(|broker| {
        let held = context.image.topics.holdings(broker.id);
        Candidate {
            id: broker.id,
            rack: broker.rack.as_deref(),
            is_fenced: !broker.is_active(),
            is_emptied: context.config.ottla.emptied.has_broker(broker.id),
            used_percent: context.used_percents.get(&broker.id).copied(),
            replicas: held.replicas,
            leaders: held.leaders,
        }
    }))
}

/// Returns the replicas of each new partition, with the preferred leader first. `topic` is the topic that grows, if it
/// exists already.
///
/// # Errors
/// INVALID_REPLICATION_FACTOR if there are too few brokers, or all are fenced.
pub fn place(
    placer: &mut Placer<'_>,
    topic: Option<&Topic>,
    partitions: usize,
    replication_factor: i16,
    random: &mut Random<'_>,
) -> Result<Vec<Vec<NodeId>>, Refusal> {
    let replicas = usize::try_from(replication_factor).unwrap_or(0);
    let existing = topic.into_iter().flat_map(|topic| topic.partitions.values());
    let placed = placer.place(existing.map(|partition| &partition.replicas[..]), partitions, replicas, random());
    placed.ok_or_else(|| {
        let message = if replicas == 0 {
            format!("Invalid replication factor {replication_factor}: the replication factor must be positive.")
        } else if placer.brokers().iter().all(|broker| broker.is_fenced) {
            "All brokers are currently fenced, or have all their log directories cordoned.".to_owned()
        } else {
            format!(
                "The target replication factor of {replicas} cannot be reached because only {} broker(s) are \
                 registered or some brokers have all their log directories cordoned.",
                placer.brokers().len()
            )
        };
        Refusal::new(ErrorCode::InvalidReplicationFactor, message)
    })
}
