//! Carries out one step of the planner's executor. The executor notices and retries what fails, so a rejected partition is
//! only a warning here.

use std::collections::{BTreeMap, BTreeSet};
use std::num::NonZeroU64;

use ottla_balance::{Destination, Move, Partition, ReplicaState, Step};
use ottla_client::admin::members::{MoveOptions, PartitionName, Reassignment};
use ottla_client::{Admin, ClientError, ErrorCode};
use ottla_vocabulary::{NodeId, TopicPartition};

use super::Observation;
use super::throttle::{self, Owner, Throttle};

/// The partitions for each directory of each broker.
type Destinations = BTreeMap<NodeId, BTreeMap<String, BTreeSet<PartitionName>>>;

/// Cancels moves, elects leaders and starts moves, at most at `rate` bytes per second and broker. It also makes the throttles
/// match the moves in flight, so call it for every step: the final one clears the job's own. Returns warnings, as sentences.
///
/// `admin` must be the client that made the observation.
///
/// # Errors
/// When a request fails as a whole. No move starts without its throttle.
pub async fn apply(
    admin: &mut Admin,
    observation: &Observation,
    step: &Step,
    rate: Option<u64>,
) -> Result<Vec<String>, ClientError> {
    let mut warnings = Vec::new();
    cancel(admin, step, &mut warnings).await?;
    if !step.elect.is_empty() {
        let refused = admin.elect_preferred_leaders(&step.elect.iter().map(name).collect()).await?;
        warnings.extend(warning("elect the leader of", refused, &[ErrorCode::PreferredLeaderNotAvailable]));
    }
    let wanted = wanted_throttle(observation, step, rate);
    if !observation.throttles.matches(Owner::Balancer, &wanted) {
        throttle::set(admin, Owner::Balancer, &wanted).await?;
    }
    if !step.start.is_empty() {
        warnings.extend(observation.throttles.foreign_rates(&wanted));
        start(admin, &step.start, rate, &mut warnings).await?;
    }
    Ok(warnings)
}

async fn cancel(admin: &mut Admin, step: &Step, warnings: &mut Vec<String>) -> Result<(), ClientError> {
    let mut destinations = Destinations::new();
    step.cancel.iter().for_each(|one| add_destinations(&mut destinations, &one.partition, &one.directories));
    relocate(admin, &destinations, warnings).await;
    let reassigned = step.cancel.iter().filter(|one| one.is_reassignment);
    let reassigned: BTreeSet<PartitionName> = reassigned.map(|one| name(&one.partition)).collect();
    if !reassigned.is_empty() {
        let refused = admin.cancel_reassignments(&reassigned).await?;
        warnings.extend(warning("cancel the move of", refused, &[ErrorCode::NoReassignmentInProgress]));
    }
    Ok(())
}

/// Starts moves without touching any throttle setting.
pub(crate) async fn start(
    admin: &mut Admin,
    moves: &[Move],
    rate: Option<u64>,
    warnings: &mut Vec<String>,
) -> Result<(), ClientError> {
    // Directories come first: a broker remembers the directory for a replica that it does not have yet.
    let mut destinations = Destinations::new();
    moves.iter().for_each(|one| add_destinations(&mut destinations, &one.partition, &one.directories));
    relocate(admin, &destinations, warnings).await;
    // The controller checks the replication factor, in case the move was planned from outdated metadata.
    for keeps_factor in [true, false] {
        let mut targets = BTreeMap::new();
        for one in moves.iter().filter(|one| one.from != one.to && (one.from.len() == one.to.len()) == keeps_factor) {
            targets.insert(name(&one.partition), one.to.clone());
        }
        if !targets.is_empty() {
            let options = MoveOptions { rate_max: rate.and_then(NonZeroU64::new), keeps_factor };
            warnings.extend(warning("move", admin.reassign_with(&targets, options).await?, &[]));
        }
    }
    Ok(())
}

async fn relocate(admin: &mut Admin, destinations: &Destinations, warnings: &mut Vec<String>) {
    for (broker, answer) in admin.move_replicas_of(destinations).await {
        let attempt = format!("choose the directory on broker {broker} for");
        match answer {
            Ok(refused) => warnings.extend(warning(&attempt, refused, &[ErrorCode::ReplicaNotAvailable])),
            Err(error) => warnings.push(format!("cannot {attempt} its replicas: {error}")),
        }
    }
}

fn add_destinations(all: &mut Destinations, partition: &TopicPartition, destinations: &[Destination]) {
    for Destination { broker, path } in destinations {
        all.entry(*broker).or_default().entry(path.clone()).or_default().insert(name(partition));
    }
}

/// Returns the throttle for the job's moves that are in flight or about to start, and for those of other jobs, which may
/// be running or may have been interrupted.
fn wanted_throttle(observation: &Observation, step: &Step, rate: Option<u64>) -> Throttle {
    let ours: BTreeSet<TopicPartition> = step.progress.moving().collect();
    let (own, others): (Vec<&Partition>, Vec<&Partition>) =
        observation.world.partitions.iter().partition(|one| ours.contains(&one.name));
    let has_future = |partition: &&Partition| partition.replicas.iter().any(|replica| replica.future.is_some());
    let is_covered = |partition: &&&Partition| {
        partition.is_reassigning() && observation.throttles.covers(Owner::Balancer, &name(&partition.name))
    };
    let in_flight = |partition: &&Partition| (name(&partition.name), reassignment(partition));
    let mut moves: BTreeMap<_, _> = others.iter().filter(is_covered).map(in_flight).collect();
    let [replication, directory] = observation.throttles.marked_rates();
    let replication = replication.filter(|_| !moves.is_empty());
    let directory = directory.filter(|_| others.iter().any(has_future));

    let rate = rate.filter(|_| !step.status.is_final());
    let own_replication = rate.filter(|_| observation.has_apache_brokers);
    if own_replication.is_some() {
        moves.extend(own.iter().map(in_flight));
        moves.extend(step.start.iter().map(|one| (name(&one.partition), throttle::reassignment(&one.from, &one.to))));
    }
    let is_relocating = own.iter().any(has_future) || step.start.iter().any(|one| one.relocated().next().is_some());
    // Kafka has one rate for all moves. A new job sets its own, so that it can speed up those of an interrupted job.
    // After that the lower rate applies, so that two jobs do not keep overwriting each other's.
    let is_new = step.progress.batches <= u64::from(!step.start.is_empty());
    let shared = |own: Option<u64>, other: Option<u64>| match is_new {
        true => own.or(other),
        false => own.into_iter().chain(other).min(),
    };
    Throttle {
        replication_rate: shared(own_replication, replication),
        moves,
        directory_rate: shared(rate.filter(|_| is_relocating || directory.is_some()), directory),
    }
}

fn reassignment(partition: &Partition) -> Reassignment {
    let without = |state| -> Vec<NodeId> {
        partition.replicas.iter().filter(|replica| replica.state != state).map(|replica| replica.broker).collect()
    };
    throttle::reassignment(&without(ReplicaState::Adding), &without(ReplicaState::Removing))
}

/// Returns one sentence for all partitions that were rejected, unless with a harmless code or because they were deleted.
fn warning(attempt: &str, refused: BTreeMap<PartitionName, ClientError>, harmless: &[ErrorCode]) -> Option<String> {
    let is_harmless =
        |error: &ClientError| error.is_unknown_topic() || error.code().is_some_and(|code| harmless.contains(&code));
    let mut refused = refused.into_iter().filter(|(_, error)| !is_harmless(error));
    let ((topic, number), error) = refused.next()?;
    Some(match refused.count() {
        0 => format!("cannot {attempt} {topic}-{number}: {error}"),
        more => format!("cannot {attempt} {topic}-{number} and {more} more: {error}"),
    })
}

fn name(partition: &TopicPartition) -> PartitionName {
    (partition.topic.to_string(), partition.partition.0)
}

#[cfg(test)]
mod tests {
    use ottla_balance::{Broker, Mode, Progress, Request, Signals, Status, World, step};
    use ottla_vocabulary::Timestamp;

    use super::throttle::{LISTS, Present};
    use super::*;

    #[test]
    fn the_moves_of_another_job_stay_throttled() {
        let moving = |text| {
            let mut partition = Partition::new(TopicPartition::from_folder(text).unwrap(), &[NodeId(2), NodeId(1)], 9);
            (partition.replicas[0].state, partition.replicas[1].state) = (ReplicaState::Adding, ReplicaState::Removing);
            partition
        };
        let world = World {
            brokers: [1, 2].map(|id| Broker::new(NodeId(id))).into(),
            partitions: ["a-0", "a-1"].map(moving).into(),
        };
        let list = "1:2,2147483646:1,0:2,2147483647:1".to_owned();
        let lists = [("a".to_owned(), [(LISTS[1].to_owned(), list)].into())].into();
        let rates =
            [(String::new(), [("leader.replication.throttled.rate".to_owned(), "5713".to_owned())].into())].into();
        let throttles = Present { lists, rates };
        let observation = Observation { world, has_apache_brokers: true, throttles, ..Observation::default() };
        let request = Request::new(Mode::RemoveBrokers([NodeId(1)].into()));
        let mut step = step(&observation.world, &request, &Signals::default(), &Progress::default(), Timestamp(0));
        let rate = |step: &Step, rate| {
            let wanted = wanted_throttle(&observation, step, rate);
            assert_eq!(Vec::from_iter(wanted.moves.into_keys()), [("a".to_owned(), 0)]);
            wanted.replication_rate.unwrap()
        };
        let rates = [None, Some(1000), Some(9000)];
        assert_eq!(rates.map(|own| rate(&step, own)), [5713, 1000, 9000]);
        step.progress.batches = 2;
        assert_eq!(rates.map(|own| rate(&step, own)), [5713, 1000, 5713]);
        step.status = Status::Done;
        assert_eq!(rates.map(|own| rate(&step, own)), [5713; 3]);
    }
}
