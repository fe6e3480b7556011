//! Picks the moves of a plan that may start now, within the limits of concurrency and the budget.

use std::collections::{BTreeMap, BTreeSet};

use ottla_vocabulary::{NodeId, TopicName, TopicPartition};

use super::progress::{FLIGHT_BYTES, Flight, Recreation, STORED_BYTES_MAX, pack};
use super::{Step, Wait};
use crate::{BrokerState, Limits, Mode, Move, MoveKind, Partition, Reason, ReplicaState, Request, World};

/// The moves in flight, whoever started them.
#[derive(Default)]
struct Traffic<'a> {
    cluster: usize,
    leaders: usize,
    /// The copies that each broker sends or receives.
    brokers: BTreeMap<NodeId, usize>,
    /// The copies between the directories of each broker.
    directories: BTreeMap<NodeId, usize>,
    /// For each topic, its reassignments and its number of partitions.
    topics: BTreeMap<&'a TopicName, (usize, usize)>,
}

/// Starts the moves that fit, in order. Returns the reason if any must wait for something other than the budget.
pub(super) fn start(
    world: &World,
    request: &Request,
    moves: Vec<Move>,
    mut budget: u64,
    now_ms: i64,
    step: &mut Step,
) -> Option<Wait> {
    let partitions: BTreeMap<&TopicPartition, &Partition> = world.partitions.iter().map(|p| (&p.name, p)).collect();
    let mut traffic = Traffic::new(world, &moves);
    traffic.leaders = step.progress.flights.values().filter(|flight| flight.is_leader_only).count();
    // A partition without a leader cannot get any worse, and may never get better.
    let endangered = partitions.values().find(|p| p.leader.is_some() && p.is_under_min_in_sync());
    let (mut wait, electing) = (None, step.progress.moving().collect::<BTreeSet<_>>());
    let down = absent_member(world, &request.mode);
    let mut stored_bytes: usize = step.progress.flights.keys().map(|name| name.len() + FLIGHT_BYTES).sum();
    for one in moves {
        if STORED_BYTES_MAX <= stored_bytes {
            break;
        }
        let partition = partitions[&one.partition];
        let is_for_shares = matches!(one.reason, Reason::Uneven(_) | Reason::TopicCrowded(_) | Reason::Exchange);
        // A move that only awaits its election no longer shows in the world.
        if budget < one.total_bytes() || electing.contains(&one.partition) {
            continue;
        }
        if let Some(endangered) = endangered.filter(|_| !one.reason.is_required()) {
            wait = Some(Wait::UnderMinInSync(endangered.name.clone()));
        } else if let Some(id) = down.filter(|_| is_for_shares) {
            wait = wait.or(Some(Wait::BrokerDown(id)));
        } else if traffic.admit(partition, &one, &request.limits) {
            stored_bytes += one.partition.to_string().len() + FLIGHT_BYTES;
            budget -= one.total_bytes();
            launch(partition, one, now_ms, step);
        } else {
            // This matters only if the job has nothing in flight, and then the traffic is someone else's.
            wait = wait.or(Some(Wait::ForeignMoves(step.foreign_moves)));
        }
    }
    step.progress.batches += u64::from(step.progress.flights.values().any(|flight| flight.unseen_ms == Some(now_ms)));
    wait
}

/// Returns a broker that is down and has a share. Balancing without it would pile that share onto the others, where the
/// moved partitions would then rest.
fn absent_member(world: &World, mode: &Mode) -> Option<NodeId> {
    let down = world.brokers.iter().filter(|broker| broker.is_fenced && broker.state == BrokerState::Active);
    let has_replicas = |id: NodeId| world.partitions.iter().any(|partition| partition.replica(id).is_some());
    down.filter(|one| (one.is_awaited && *mode == Mode::Full) || has_replicas(one.id)).map(|one| one.id).min()
}

fn launch(partition: &Partition, one: Move, now_ms: i64, step: &mut Step) {
    let is_election = matches!(one.reason, Reason::PreferredLeader(_));
    let present: Vec<NodeId> = partition.target().map(|replica| replica.broker).collect();
    let is_recreation = present.iter().any(|id| !one.from.contains(id));
    let directories = || one.directories.iter().map(|to| (to.broker.0, to.path.clone())).collect();
    let flight = Flight {
        from: one.from.iter().map(|id| id.0).collect(),
        recreation: is_recreation.then(|| Recreation { directories: directories(), dropped_ms: None }),
        to: one.to.iter().map(|id| id.0).collect(),
        relocated: one.relocated().map(|destination| (destination.broker.0, destination.path.clone())).collect(),
        is_leader_only: one.kind() == MoveKind::Leader,
        elects: is_election || one.from.first() != one.to.first(),
        load: pack(partition.load),
        bytes: one.total_bytes(),
        copied_ms: now_ms,
        backlog: one.total_bytes(),
        backlog_ms: now_ms,
        unseen_ms: Some(now_ms),
        ..Flight::default()
    };
    step.progress.pending_moves -= 1;
    step.progress.pending_bytes -= flight.bytes;
    step.progress.flights.insert(one.partition.to_string(), flight);
    if is_election {
        step.elect.push(one.partition);
    } else if is_recreation {
        step.start.push(Move::reassignment(one.partition, present, one.from, one.reason));
    } else {
        step.start.push(one);
    }
}

impl<'a> Traffic<'a> {
    fn new(world: &'a World, planned: &[Move]) -> Traffic<'a> {
        let mut traffic = Traffic::default();
        let planned: BTreeSet<&TopicPartition> = planned.iter().map(|one| &one.partition).collect();
        for partition in &world.partitions {
            traffic.topics.entry(&partition.name.topic).or_default().1 += 1;
            // A move without a leader copies nothing, and must not keep the others from starting. Neither must
            // one that the plan replaces.
            if partition.is_reassigning() && partition.leader.is_some() && !planned.contains(&partition.name) {
                let adding = partition.replicas.iter().filter(|replica| replica.state == ReplicaState::Adding);
                traffic.count(partition, adding.map(|replica| replica.broker).collect());
            }
            for replica in partition.replicas.iter().filter(|replica| replica.future.is_some()) {
                *traffic.directories.entry(replica.broker).or_default() += 1;
            }
        }
        traffic
    }

    /// Counts a move if it fits into the limits. Returns whether it does.
    fn admit(&mut self, partition: &'a Partition, one: &Move, limits: &Limits) -> bool {
        if one.kind() == MoveKind::Leader {
            let fits = self.leaders < limits.leader_moves;
            self.leaders += usize::from(fits);
            return fits;
        }
        let is_below = |counts: &BTreeMap<NodeId, usize>, id, limit| counts.get(&id).is_none_or(|count| *count < limit);
        let (moving, all) = self.topics[&partition.name.topic];
        let copies = one.added().next().is_some();
        // Dropping a replica copies nothing and takes no time, so it is limited like a leader change.
        let drops_only = !copies && one.kind() == MoveKind::Replicas;
        let fits_between = self.cluster < limits.moves_per_cluster
            && (one.reason.is_required() || moving < all.div_ceil(2))
            && one.added().chain(partition.leader).all(|id| is_below(&self.brokers, id, limits.moves_per_broker));
        let fits_within =
            one.relocated().all(|to| is_below(&self.directories, to.broker, limits.directory_moves_per_broker));
        if (copies && !fits_between) || !fits_within || (drops_only && limits.leader_moves <= self.leaders) {
            return false;
        }
        self.leaders += usize::from(drops_only);
        if copies {
            self.count(partition, one.added().collect());
        }
        one.relocated().for_each(|to| *self.directories.entry(to.broker).or_default() += 1);
        true
    }

    fn count(&mut self, partition: &'a Partition, added: Vec<NodeId>) {
        self.cluster += 1;
        self.topics.entry(&partition.name.topic).or_default().0 += 1;
        added.into_iter().chain(partition.leader).for_each(|id| *self.brokers.entry(id).or_default() += 1);
    }
}
