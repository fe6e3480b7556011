//! Follows a job's moves in flight: notices which have finished or vanished, and cancels those that must not go on.

mod recreate;

use std::collections::BTreeMap;

use ottla_vocabulary::{NodeId, TopicPartition};

use super::progress::{Flight, Progress};
use super::{Cancel, Cause, Event, Signals, Step, millis};
use crate::{BrokerState, Destination, DirectoryState, Limits, Move, Partition, Reason, Replica, ReplicaState, World};

/// How long the cluster may fail to show a move, an election or a cancellation before it counts as rejected. Brokers
/// learn of changes within milliseconds, but the shell may have crashed between storing and applying.
const GRACE_MS: i64 = 15_000;
/// How long a new leader stays, unless `rest` is shorter. Without it, noisy loads could pass leadership back and forth.
const LEADER_REST_MS: i64 = 10 * 60_000;
/// A move that copies, but gets no closer to its leader for this many `stuck_after`, is stuck too.
const CHASE_FACTOR: i64 = 12;

/// One move in flight, with the facts about it.
struct Watched<'a> {
    world: &'a World,
    limits: &'a Limits,
    signals: &'a Signals,
    now_ms: i64,
    partition: &'a Partition,
    /// True if the partition has, or is being moved to, the replicas that the move asked for.
    has_target: bool,
}

/// How a move leaves the job.
enum End {
    Finished,
    Cancelled,
    Vanished,
    Abandoned,
    LeftShort,
}

/// Updates the moves in flight, and adds the resulting actions and events to the step.
pub(super) fn watch(world: &World, limits: &Limits, signals: &Signals, now_ms: i64, step: &mut Step) {
    let flights = std::mem::take(&mut step.progress.flights);
    let named = flights.into_iter().filter_map(|(name, flight)| Some((TopicPartition::from_folder(&name)?, flight)));
    let mut flights: BTreeMap<_, _> = named.collect();
    let mut ours: Vec<(&Partition, Flight)> = Vec::with_capacity(flights.len());
    for partition in &world.partitions {
        match flights.remove(&partition.name) {
            Some(flight) => ours.push((partition, flight)),
            None => step.foreign_moves += usize::from(partition.is_moving()),
        }
    }
    // The flights that remain belong to deleted topics, whose moves end with them.
    ours.sort_by_key(|(partition, _)| &partition.name);
    for (partition, mut flight) in ours {
        let has_target = partition.target().map(|replica| replica.broker.0).eq(flight.to.iter().copied());
        let watched = Watched { world, limits, signals, now_ms, partition, has_target };
        match watched.follow(&mut flight, step) {
            None => drop(step.progress.flights.insert(partition.name.to_string(), flight)),
            Some(end) => {
                watched.record(&flight, &end, &mut step.progress);
                let name = partition.name.clone();
                step.events.extend(match end {
                    End::Finished => Some(Event::Finished(name)),
                    End::Vanished => Some(Event::Vanished(name)),
                    End::Abandoned => Some(Event::Abandoned(name)),
                    End::LeftShort => Some(Event::LeftShort(name)),
                    End::Cancelled => None,
                });
            }
        }
    }
}

impl Watched<'_> {
    /// Returns how a move ended, or `None` if it is still in flight.
    fn follow(&self, flight: &mut Flight, step: &mut Step) -> Option<End> {
        if self.is_preparing_recreation(flight) {
            return self.prepare_recreation(flight, step);
        }
        let (partition, has_target) = (self.partition, self.has_target);
        let is_hidden = |(id, _): &(i32, String)| self.signals.silent.contains(&NodeId(*id));
        let is_running = self.is_reassigning() || self.relocating(flight).next().is_some();
        if is_running {
            flight.unseen_ms = None;
            return self.supervise(flight, step);
        }
        if flight.relocated.iter().any(is_hidden) && !self.signals.stop {
            // Its state is unknown until the broker reports again, or is fenced.
            let since_ms = *flight.unseen_ms.get_or_insert(self.now_ms);
            return (millis(self.limits.wait_max) <= self.now_ms - since_ms).then_some(End::Vanished);
        }
        let has_arrived = has_target && flight.relocated.iter().all(|(id, path)| self.path(NodeId(*id)) == Some(path));
        let is_overdue =
            |since_ms: &mut Option<i64>| GRACE_MS <= (self.now_ms - *since_ms.get_or_insert(self.now_ms)).abs();
        if flight.cancelled_ms.is_some() && !has_arrived {
            let Some(one) = self.former_order(flight).filter(|_| !is_overdue(&mut flight.unseen_ms)) else {
                return Some(End::Cancelled);
            };
            step.start.push(one);
            return None;
        }
        if !has_arrived {
            return is_overdue(&mut flight.unseen_ms).then_some(End::Vanished);
        }
        (flight.copied, flight.unseen_ms) = (flight.bytes, None);
        let first = partition.replicas.first().filter(|first| first.is_in_sync && flight.elects);
        if first.is_none_or(|first| partition.leader == Some(first.broker)) {
            return Some(End::Finished);
        }
        if is_overdue(&mut flight.electing_ms) {
            // The controller elects preferred leaders by itself, sooner or later.
            return Some(if flight.is_leader_only { End::Vanished } else { End::Finished });
        }
        step.elect.push(partition.name.clone());
        None
    }

    /// Returns the move that restores the order of the replicas, and so the preferred leader. The controller knows only
    /// the order of the target when it cancels a reassignment.
    fn former_order(&self, flight: &Flight) -> Option<Move> {
        let (present, former) = (self.present(), flight.from.iter().copied().map(NodeId).collect::<Vec<_>>());
        // Controllers reject an assignment that names a cordoned or unregistered broker.
        let is_accepted = |id: &NodeId| self.world.broker(*id).is_some_and(|one| one.state == BrokerState::Active);
        let is_same_set = present.len() == former.len() && former.iter().all(|id| present.contains(id));
        let is_due = is_same_set && present != former && !self.partition.is_moving() && former.iter().all(is_accepted);
        let name = self.partition.name.clone();
        (is_due && self.partition.leader.is_some())
            .then(|| Move::reassignment(name, present, former, Reason::Cancellation))
    }

    /// Measures a running move, and cancels it if it must not go on.
    fn supervise(&self, flight: &mut Flight, step: &mut Step) -> Option<End> {
        self.measure(flight);
        let cause = match flight.cancelled_ms {
            Some(since_ms) if millis(self.limits.stuck_after) <= self.now_ms - since_ms => return Some(End::Abandoned),
            Some(_) if flight.is_stuck => Cause::Stuck,
            Some(_) => flight.gone.map_or(Cause::Stop, |id| Cause::TargetGone(NodeId(id))),
            None => self.cause(flight)?,
        };
        let is_reassignment = self.is_reassigning();
        // Cancelling a recreation would lower the replication factor.
        if is_reassignment && (!self.can_revert() || flight.recreation.is_some()) {
            // A stopping job lets such a move finish.
            flight.cancelled_ms = None;
            return (cause != Cause::Stop).then_some(End::Abandoned);
        }
        let partition = self.partition.name.clone();
        if flight.cancelled_ms.is_none() {
            (flight.cancelled_ms, flight.is_stuck) = (Some(self.now_ms), cause == Cause::Stuck);
            flight.gone = if let Cause::TargetGone(id) = cause { Some(id.0) } else { None };
            step.events.push(Event::Cancelled(partition.clone(), cause));
        }
        let current =
            |replica: &Replica| Some(Destination { broker: replica.broker, path: self.path(replica.broker)?.clone() });
        let directories = self.relocating(flight).filter_map(current).collect();
        step.cancel.push(Cancel { partition, is_reassignment, directories, cause });
        None
    }

    /// Updates the bytes copied, and the times of the last progress.
    fn measure(&self, flight: &mut Flight) {
        let size = self.partition.bytes();
        let added = self.adding().map(|replica| if replica.is_in_sync { size } else { replica.bytes });
        let copies = added.chain(self.relocating(flight).filter_map(|replica| Some(replica.future?.bytes)));
        let (copied, backlog) = copies.fold((0u64, 0u64), |(copied, backlog), bytes| {
            (copied.saturating_add(bytes), backlog.saturating_add(size.saturating_sub(bytes)))
        });
        // A restart of a broker interrupts its copies, which then go on by themselves.
        if self.signals.is_rolling {
            (flight.copied_ms, flight.backlog_ms) = (self.now_ms, self.now_ms);
        }
        if self.has_silent_target() {
            return;
        }
        if copied != flight.copied {
            (flight.copied, flight.copied_ms) = (copied, self.now_ms);
        }
        // Without the leader's size, the copy itself may be the largest replica, and would seem to have no backlog.
        let leader = self.partition.leader.and_then(|id| self.partition.replica(id));
        if backlog < flight.backlog && leader.is_some_and(|leader| 0 < leader.bytes) {
            (flight.backlog, flight.backlog_ms) = (backlog, self.now_ms);
        }
    }

    /// Returns why a running move should be cancelled, if it should.
    fn cause(&self, flight: &Flight) -> Option<Cause> {
        // A copy that cannot be measured is most likely still running.
        let patience_ms = millis(if self.has_silent_target() { self.limits.wait_max } else { self.limits.stuck_after });
        let is_stuck = patience_ms <= self.now_ms - flight.copied_ms
            || patience_ms.saturating_mul(CHASE_FACTOR) <= self.now_ms - flight.backlog_ms;
        let is_gone = |replica: &&Replica| {
            let Some(broker) = self.world.broker(replica.broker) else { return true };
            let directory = replica.directory.and_then(|index| broker.directories.get(index));
            matches!(broker.state, BrokerState::Leaving | BrokerState::Lost)
                || directory.is_some_and(|directory| directory.state == DirectoryState::Lost)
                || (broker.is_fenced && is_stuck)
        };
        let percent = u128::from(self.limits.finish_percent);
        let is_early = u128::from(flight.copied) * 100 < u128::from(flight.bytes.max(1)) * percent;
        match self.adding().find(is_gone) {
            Some(replica) => Some(Cause::TargetGone(replica.broker)),
            None if is_stuck => Some(Cause::Stuck),
            None => (self.signals.stop && is_early).then_some(Cause::Stop),
        }
    }

    /// Returns whether dropping the added replicas leaves the ISR at its minimum, or at least no smaller.
    fn can_revert(&self) -> bool {
        let original = self.partition.replicas.iter().filter(|replica| replica.state != ReplicaState::Adding);
        let needed = self.partition.in_sync_min.min(original.clone().count()).min(self.partition.in_sync_count());
        needed.max(1) <= original.filter(|replica| replica.is_in_sync).count()
    }

    /// Counts a move that has ended, and lets its partition rest.
    fn record(&self, flight: &Flight, end: &End, progress: &mut Progress) {
        let (rest_ms, retry_ms) = (millis(self.limits.rest), millis(self.limits.stuck_after));
        // The pause for optional moves, the pause for all moves, and whether the partition is to blame.
        let (optional_ms, all_ms, has_failed) = match end {
            End::Finished if flight.is_leader_only => (0, 0, false),
            End::Finished => (rest_ms, 0, false),
            End::Cancelled if !flight.is_stuck => (0, 0, flight.gone.is_some()),
            End::Cancelled | End::Abandoned => (rest_ms.max(retry_ms), retry_ms, true),
            End::Vanished | End::LeftShort => (0, 0, true),
        };
        if matches!(end, End::Finished) {
            progress.finished_moves += 1;
            progress.finished_bytes += flight.bytes;
        } else {
            progress.failed_moves += 1;
            progress.wasted_bytes += flight.copied.min(flight.bytes);
        }
        let rest = progress.rests.entry(self.partition.name.to_string()).or_default();
        rest.until_ms = rest.until_ms.max(self.now_ms + optional_ms);
        rest.retry_ms = self.now_ms + all_ms;
        rest.failures += u32::from(has_failed);
        if matches!(end, End::Finished) {
            rest.load = (flight.load != [0; 4]).then_some((flight.load, self.now_ms));
            if flight.is_leader_only {
                rest.leader_ms = self.now_ms + rest_ms.min(LEADER_REST_MS);
            }
        }
    }

    fn has_silent_target(&self) -> bool {
        self.adding().any(|replica| self.signals.silent.contains(&replica.broker))
    }

    /// Returns whether the move's own reassignment is in progress, and not someone else's.
    fn is_reassigning(&self) -> bool {
        self.has_target && self.partition.is_reassigning()
    }

    /// Returns the brokers that have a replica once the reassignment in progress, if any, has finished.
    fn present(&self) -> Vec<NodeId> {
        self.partition.target().map(|replica| replica.broker).collect()
    }

    /// Iterates over the replicas that this move is adding.
    fn adding(&self) -> impl Iterator<Item = &Replica> {
        self.partition.replicas.iter().filter(|replica| self.has_target && replica.state == ReplicaState::Adding)
    }

    /// Iterates over the replicas that this move is copying within their brokers.
    fn relocating(&self, flight: &Flight) -> impl Iterator<Item = &Replica> {
        let replicas = flight.relocated.iter().filter_map(|(id, _)| self.partition.replica(NodeId(*id)));
        replicas.filter(|replica| replica.future.is_some())
    }

    /// Returns the current directory of the replica on a broker.
    fn path(&self, id: NodeId) -> Option<&String> {
        let index = self.partition.replica(id)?.directory?;
        Some(&self.world.broker(id)?.directories.get(index)?.path)
    }
}
