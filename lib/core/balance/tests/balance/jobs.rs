//! Runs jobs against a model of Kafka's reassignments, with faults.

mod repairs;

use ottla_balance::{
    BrokerState, Cause, DirectoryState, Event, FutureReplica, Goal, Mode, Move, MoveKind, Partition, Progress, Reason,
    Replica, ReplicaState, Request, Signals, Status, Step, Wait, World, plan, step,
};
use ottla_vocabulary::{NodeId, Timestamp};

use crate::laws::{check_moves, for_seeds, troubled};
use crate::worlds::{GIB, add_disks, fence, ids, layout, measure_disks, name, world};

const TICK_MS: i64 = 20_000;

struct Job {
    world: World,
    request: Request,
    signals: Signals,
    progress: Progress,
    now_ms: i64,
    /// The bytes that a replica copies in a tick.
    rate: u64,
    /// Whether the cluster ignores all actions.
    rejects: bool,
    events: Vec<Event>,
}

impl Job {
    fn new(mut world: World, request: Request) -> Job {
        if world.brokers[0].directories.is_empty() {
            add_disks(&mut world, &[1000 * GIB], || 0);
        }
        let (signals, progress) = (Signals::default(), Progress::default());
        Job {
            world,
            request,
            signals,
            progress,
            now_ms: 1_700_000_000_000,
            rate: GIB / 2,
            rejects: false,
            events: vec![],
        }
    }

    fn of(brokers: &str, partitions: &str, mode: Mode) -> Job {
        Job::new(world(brokers, partitions), Request::new(mode))
    }

    /// Takes a step and applies it, then lets time pass. The state goes through JSON, as if the shell restarted.
    fn tick(&mut self) -> Step {
        let step = step(&self.world, &self.request, &self.signals, &self.progress, Timestamp(self.now_ms));
        self.progress = serde_json::from_str(&serde_json::to_string(&step.progress).unwrap()).unwrap();
        assert_eq!(self.progress, step.progress);
        assert!(!step.status.is_final() || self.progress.moving_count() == 0);
        assert!(self.progress.spent_bytes() <= self.request.bytes_max.unwrap_or(u64::MAX));
        // The two halves of a recreation change the replication factor.
        let is_half = |one: &&Move| matches!(one.reason, Reason::DirectoryLost(_)) && one.from.len() != one.to.len();
        let whole: Vec<Move> = step.start.iter().filter(|one| !is_half(one)).cloned().collect();
        check_moves(&self.world, &self.request, &whole);
        self.events.extend(step.events.iter().cloned());
        for partition in self.world.partitions.iter_mut().filter(|_| !self.rejects) {
            let was_safe = !partition.is_under_min_in_sync();
            if let Some(cancel) = step.cancel.iter().find(|cancel| cancel.partition == partition.name) {
                partition.replicas.retain(|replica| !cancel.is_reassignment || replica.state != ReplicaState::Adding);
                for replica in &mut partition.replicas {
                    replica.state = if cancel.is_reassignment { ReplicaState::Settled } else { replica.state };
                    replica.future =
                        replica.future.filter(|_| cancel.directories.iter().all(|d| d.broker != replica.broker));
                }
                assert!(!was_safe || !partition.is_under_min_in_sync(), "{cancel:?}");
            }
            if let Some(one) = step.start.iter().find(|one| one.partition == partition.name) {
                begin(partition, one);
            }
            if step.elect.contains(&partition.name) && partition.replicas[0].is_in_sync {
                partition.leader = Some(partition.replicas[0].broker);
            }
        }
        self.check_concurrency();
        self.copy();
        self.now_ms += TICK_MS;
        step
    }

    fn check_concurrency(&self) {
        for broker in &self.world.brokers {
            let replicas = || self.world.partitions.iter().filter_map(|partition| partition.replica(broker.id));
            assert!(replicas().filter(|replica| replica.state == ReplicaState::Adding).count() <= 5);
            assert!(replicas().filter(|replica| replica.future.is_some()).count() <= 2);
        }
    }

    fn copy(&mut self) {
        let brokers = &self.world.brokers;
        let is_up = |replica: &&mut Replica| {
            let broker = brokers.iter().find(|broker| broker.id == replica.broker && !broker.is_fenced);
            broker
                .is_some_and(|one| replica.directory.is_none_or(|at| one.directories[at].state != DirectoryState::Lost))
        };
        for partition in self.world.partitions.iter_mut().filter(|partition| partition.leader.is_some()) {
            let size = partition.bytes();
            for replica in partition.replicas.iter_mut().filter(is_up) {
                replica.bytes = size.min(replica.bytes + self.rate);
                replica.is_in_sync = replica.bytes == size;
                if let Some(future) = &mut replica.future {
                    future.bytes += self.rate;
                    if size <= future.bytes {
                        (replica.directory, replica.future) = (Some(future.directory), None);
                    }
                }
            }
            if partition.replicas.iter().all(|replica| replica.state != ReplicaState::Adding || replica.is_in_sync) {
                partition.replicas.retain(|replica| replica.state != ReplicaState::Removing);
                partition.replicas.iter_mut().for_each(|replica| replica.state = ReplicaState::Settled);
            }
        }
        fence(&mut self.world);
        measure_disks(&mut self.world);
    }

    fn finish(&mut self) -> Status {
        (0..5000).map(|_| self.tick().status).find(Status::is_final).expect("the job ends")
    }

    fn fail(&mut self, index: usize, state: BrokerState) {
        (self.world.brokers[index].is_fenced, self.world.brokers[index].state) = (true, state);
        fence(&mut self.world);
    }

    fn is_settled(&self) -> bool {
        !self.world.partitions.iter().any(Partition::is_moving)
    }
}

/// Starts a move as Kafka does: the target replicas come first, followed by those to remove.
fn begin(partition: &mut Partition, one: &Move) {
    let named = |id| one.directories.iter().find(|d| d.broker == id).map(|d| d.path[1..].parse::<usize>().unwrap());
    let target = one.to.iter().map(|&id| match partition.replica(id) {
        Some(old) if old.state == ReplicaState::Removing => Replica { state: ReplicaState::Settled, ..*old },
        Some(old) => Replica { future: named(id).map(|directory| FutureReplica { directory, bytes: 0 }), ..*old },
        None => {
            let directory = named(id).or(Some(0));
            Replica { is_in_sync: false, state: ReplicaState::Adding, directory, ..Replica::new(id, 0) }
        }
    });
    let removed = partition.replicas.iter().filter(|old| !one.to.contains(&old.broker));
    let removed = removed.filter(|old| old.state != ReplicaState::Adding || old.is_in_sync);
    let removed = removed.map(|old| Replica { state: ReplicaState::Removing, ..*old });
    partition.replicas = target.chain(removed).collect();
}

#[test]
fn a_job_fills_a_new_broker_in_batches_and_within_its_budget() {
    let mut job = Job::of("1 2 3 4", &"123 231 312 ".repeat(8), Mode::Full);
    let report = plan(&job.world, &job.request).unwrap().report;
    job.request.bytes_max = Some(report.budget());
    assert_eq!(job.finish(), Status::Done);
    assert!(3 < job.progress.batches);
    assert_eq!((job.progress.copied_bytes(), job.progress.total_bytes()), (report.bytes, report.bytes));
    assert!(job.world.partitions.iter().all(|partition| partition.leader == Some(partition.replicas[0].broker)));
    assert_eq!(plan(&job.world, &job.request).unwrap().moves, []);
}

#[test]
fn load_follows_a_moved_partition_although_its_new_replica_has_measured_nothing() {
    let mut job = Job::of("1 2 3", &"1 ".repeat(24), Mode::Full);
    job.request.goals = [Goal::NetworkInboundUsageDistribution].into_iter().collect();
    // The traffic has just ended. It fades from the averages of broker 1, and the other brokers never see it.
    let began_ms = job.now_ms;
    for _ in 0..2 {
        loop {
            let seconds = (job.now_ms - began_ms) as f64 / 1000.0;
            let fading = (5e5 * ((-seconds / 300.0).exp() + (-seconds / 3600.0).exp())) as u64;
            for partition in &mut job.world.partitions {
                partition.load.bytes_in = if partition.replica(NodeId(1)).is_some() { fading } else { 0 };
            }
            if job.tick().status.is_final() {
                break;
            }
            assert!(job.progress.batches < 20);
        }
        let counts = ['1', '2', '3'].map(|id| layout(&job.world).matches(id).count());
        assert!(counts.iter().all(|count| (7..=9).contains(count)), "{counts:?}");
        (job.progress, job.now_ms) = (job.progress.next_job(), job.now_ms + 20 * 60_000);
    }
}

#[test]
fn the_first_seconds_of_a_new_leader_are_not_taken_for_its_load() {
    let mut job = Job::of("1 2", "12 12 12 12 21 21", Mode::Leaders);
    job.request.goals = [Goal::NetworkOutboundUsageDistribution].into_iter().collect();
    job.world.partitions.iter_mut().for_each(|partition| partition.load.bytes_out = 1 << 20);
    while !job.tick().status.is_final() {
        let changed = job.world.partitions[..4].iter_mut().filter(|partition| partition.leader == Some(NodeId(2)));
        changed.for_each(|partition| partition.load.bytes_out = 20 << 20);
    }
    assert_eq!(job.progress.finished_moves, 1);
}

#[test]
fn a_new_leader_stays_for_ten_minutes() {
    let mut job = Job::of("1 2", "12 12", Mode::Leaders);
    assert_eq!((job.finish(), job.progress.finished_moves), (Status::Done, 1));
    job.world.partitions.extend(["u-0", "u-1"].map(|text| Partition::new(name(text), &[NodeId(2)], GIB)));
    job.progress = job.progress.next_job();
    assert_eq!((job.finish(), job.progress.finished_moves), (Status::Done, 0));
    job.now_ms += 600_000;
    assert_eq!((job.finish(), layout(&job.world)), (Status::Done, "12 12 2 2".to_owned()));
}

#[test]
fn nothing_is_balanced_while_a_broker_with_replicas_is_down() {
    let mut job = Job::of("1 2:down 3", "12 1 1 1 1 1 1 1", Mode::Full);
    assert_eq!((job.tick().status, job.progress.batches), (Status::Waiting(Wait::BrokerDown(NodeId(2))), 0));
    job.world.brokers[1].is_fenced = false;
    assert_eq!(job.finish(), Status::Done);
    assert_eq!(['1', '2', '3'].map(|id| layout(&job.world).matches(id).count()), [3; 3]);
}

#[test]
fn a_long_move_goes_on_although_its_source_or_its_target_did_not_report_for_a_while() {
    for silent in [NodeId(1), NodeId(2)] {
        let mut job = Job::of("1 2", "1=200", Mode::RemoveBrokers(ids(&[1])));
        (0..3).for_each(|_| drop(job.tick()));
        for _ in 0..20 {
            let (mut seen, signals) = (job.world.clone(), Signals { silent: vec![silent], ..Signals::default() });
            seen.partitions[0].replicas.iter_mut().filter(|one| one.broker == silent).for_each(|one| one.bytes = 0);
            let step = step(&seen, &job.request, &signals, &job.progress, Timestamp(job.now_ms));
            assert_eq!(step.cancel, []);
            (job.progress, job.now_ms) = (step.progress, job.now_ms + TICK_MS);
            job.copy();
        }
        assert_eq!((job.finish(), job.events), (Status::Done, vec![Event::Finished(name("t-0"))]));
    }
}

#[test]
fn the_state_of_a_job_fits_into_a_config_map() {
    let mut job = Job::of("1 2", &"12 21 ".repeat(1200), Mode::Leaders);
    job.request.limits.leader_moves = 10_000;
    for (index, partition) in job.world.partitions.iter_mut().enumerate() {
        partition.name = name(&format!("{}-{index}", "t".repeat(240)));
        (partition.leader, partition.load.bytes_out) = (Some(partition.replicas[1].broker), 1 << 20);
    }
    while !job.tick().status.is_final() {
        assert!(serde_json::to_string(&job.progress).unwrap().len() < 950 << 10);
    }
    assert_eq!(job.progress.finished_moves, 2400);
}

#[test]
fn a_job_that_exceeds_its_budget_asks_again() {
    let mut job = Job::of("1 2", "1 1 1", Mode::RemoveBrokers(ids(&[1])));
    job.request.bytes_max = Some(2 * GIB);
    assert_eq!((job.finish(), layout(&job.world)), (Status::OverBudget { bytes: GIB }, "2 2 1".to_owned()));
}

#[test]
fn a_stop_cancels_young_moves_and_lets_nearly_finished_ones_end() {
    let mut job = Job::of("1 2", "1=10 1=100", Mode::RemoveBrokers(ids(&[1])));
    (0..19).for_each(|_| drop(job.tick()));
    job.signals.stop = true;
    assert_eq!((job.finish(), layout(&job.world)), (Status::Stopped, "2 1".to_owned()));
    assert_eq!(job.events, [Event::Cancelled(name("t-1"), Cause::Stop), Event::Finished(name("t-0"))]);
}

#[test]
fn no_batch_starts_during_a_roll_and_no_wait_is_endless() {
    let mut job = Job::of("1 2", "1 1", Mode::Full);
    job.signals.silent = vec![NodeId(2)];
    assert_eq!(job.tick().status, Status::Waiting(Wait::Silent(NodeId(2))));
    job.signals = Signals { is_rolling: true, ..Signals::default() };
    assert_eq!((job.finish(), job.progress.batches), (Status::GaveUp(Wait::Roll), 0));
}

#[test]
fn a_partition_below_min_isr_pauses_optional_moves_but_not_repairs() {
    let mut job = Job::of("1 2:down 3 4", "12 1 1 1 1 1", Mode::Full);
    job.world.partitions[0].in_sync_min = 2;
    assert_eq!(job.tick().status, Status::Waiting(Wait::UnderMinInSync(name("t-0"))));
    job.fail(1, BrokerState::Lost);
    assert_eq!(job.tick().start.iter().map(|one| one.partition.to_string()).collect::<Vec<_>>(), ["t-0"]);
    assert_eq!(job.finish(), Status::Done);
}

#[test]
fn a_move_to_a_broker_that_disappears_goes_elsewhere() {
    for state in [BrokerState::Lost, BrokerState::Active] {
        let mut job = Job::of("1 2 3", "1=10", Mode::RemoveBrokers(ids(&[1])));
        assert_eq!(job.tick().start[0].to, [NodeId(2)]);
        job.fail(1, state);
        assert_eq!((job.finish(), layout(&job.world)), (Status::Done, "3".to_owned()));
        assert_eq!(job.events[0], Event::Cancelled(name("t-0"), Cause::TargetGone(NodeId(2))));
    }
}

#[test]
fn stuck_and_rejected_moves_are_tried_three_times() {
    let mut stuck = Job { rate: 0, ..Job::of("1 2", "1", Mode::RemoveBrokers(ids(&[1]))) };
    assert_eq!((stuck.finish(), stuck.is_settled()), (Status::Blocked, true));
    assert_eq!(stuck.events, vec![Event::Cancelled(name("t-0"), Cause::Stuck); 3]);
    let mut rejected = Job { rejects: true, ..Job::of("1 2", "1", Mode::RemoveBrokers(ids(&[1]))) };
    assert_eq!(rejected.finish(), Status::Blocked);
    assert_eq!(rejected.events, vec![Event::Vanished(name("t-0")); 3]);
}

#[test]
fn a_move_is_not_cancelled_if_only_its_new_replicas_are_in_sync() {
    let mut job = Job::of("1 2 3 4", "12", Mode::RemoveBrokers(ids(&[1, 2])));
    job.tick();
    job.fail(3, BrokerState::Active);
    job.tick();
    (0..2).for_each(|index| job.fail(index, BrokerState::Active));
    job.signals.stop = true;
    assert_eq!(job.finish(), Status::Stopped);
    assert_eq!((job.events, job.world.partitions[0].leader), (vec![Event::Abandoned(name("t-0"))], Some(NodeId(3))));
}

#[test]
fn foreign_moves_use_up_the_limits_and_are_never_cancelled() {
    let mut other = Job::of("1 2", "1=9 1=9 1=9 1=9 1=9 1", Mode::RemoveBrokers(ids(&[1])));
    assert_eq!(other.tick().start.len(), 5);
    let mut job = Job::new(other.world, other.request);
    assert_eq!(job.tick().status, Status::Waiting(Wait::ForeignMoves(5)));
    let stop = Signals { stop: true, ..Signals::default() };
    let stopped = step(&job.world, &job.request, &stop, &job.progress, Timestamp(job.now_ms));
    assert_eq!((stopped.status, stopped.cancel), (Status::Stopped, vec![]));
    assert_eq!((job.finish(), job.progress.finished_moves), (Status::Done, 1));
    assert_eq!(layout(&job.world), "2 2 2 2 2 2");
}

#[test]
fn a_partition_rests_between_optional_moves() {
    let mut job = Job::of("1 2", "1 1", Mode::Full);
    assert_eq!((job.finish(), layout(&job.world)), (Status::Done, "2 1".to_owned()));
    job.world.partitions[1] = Partition::new(name("u-0"), &[NodeId(2)], GIB);
    job.request.excluded_topics.insert(name("u-0").topic);
    job.progress = job.progress.next_job();
    assert_eq!((job.finish(), job.progress.finished_moves), (Status::Done, 0));
    job.now_ms += 3_600_000;
    assert_eq!((job.finish(), layout(&job.world)), (Status::Done, "1 2".to_owned()));
}

#[test]
fn a_job_ends_cleanly_when_its_topic_or_its_broker_is_deleted() {
    let mut job = Job::of("1 2", "1=9 1=9", Mode::AddBrokers(ids(&[2])));
    assert_eq!(job.tick().start[0].kind(), MoveKind::Replicas);
    job.world.brokers.pop();
    assert!(matches!(job.finish(), Status::Invalid(_)) && job.is_settled());
    let mut job = Job::of("1 2", "1=9 1=9", Mode::Full);
    job.tick();
    job.world.partitions.clear();
    assert_eq!(job.finish(), Status::Done);
}

#[test]
fn every_job_ends_and_leaves_nothing_half_moved() {
    for_seeds(30, |dice| {
        let (world, mut request) = troubled(dice);
        request.limits.wait_max = ottla_vocabulary::Duration::from_secs(400);
        let mut job = Job { rate: 4 * GIB, ..Job::new(world, request) };
        for _ in 0..dice.below(6) {
            job.tick();
        }
        match dice.below(4) {
            0 => job.fail(dice.below(3) as usize, BrokerState::Lost),
            1 => job.signals.stop = true,
            _ => {}
        }
        job.finish();
        let is_abandoned = |partition: &Partition| job.events.contains(&Event::Abandoned(partition.name.clone()));
        assert!(job.world.partitions.iter().all(|partition| !partition.is_moving() || is_abandoned(partition)));
    });
}
