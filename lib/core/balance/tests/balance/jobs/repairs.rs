//! Jobs that start with stranded moves, foreign moves or a failed directory.

use ottla_balance::plan_after;

use super::*;

#[test]
fn reassignments_to_a_lost_broker_are_replaced_although_they_use_up_the_limits() {
    for mode in [Mode::Evacuate, Mode::RemoveBrokers(ids(&[1]))] {
        let mut earlier = Job::of("1 2 3:cordoned", &"1=9 ".repeat(5), Mode::RemoveBrokers(ids(&[1])));
        assert_eq!(earlier.tick().start.len(), 5);
        earlier.fail(1, BrokerState::Lost);
        earlier.world.brokers[2].state = BrokerState::Active;
        let mut job = Job::new(earlier.world, Request::new(mode));
        assert_eq!((job.finish(), job.is_settled()), (Status::Done, true));
        assert!(!layout(&job.world).contains('2'), "{}", layout(&job.world));
    }
}

#[test]
fn cancelling_a_move_between_directories_leaves_a_foreign_reassignment_alone() {
    let mut before = world("1 2", "1=100");
    add_disks(&mut before, &[1000 * GIB; 2], || 0);
    let mut job = Job::new(before, Request::new(Mode::RemoveDisks([(NodeId(1), "/0".to_owned())].into())));
    job.tick();
    let added = Replica { is_in_sync: false, state: ReplicaState::Adding, ..Replica::new(NodeId(2), 0) };
    job.world.partitions[0].replicas.push(added);
    job.signals.stop = true;
    assert_eq!((job.finish(), layout(&job.world)), (Status::Stopped, "12".to_owned()));
    assert_eq!(job.world.partitions[0].replicas[0].future, None);
}

#[test]
fn a_cancelled_move_leaves_the_preferred_leader_as_it_was() {
    let mut job = Job::of("1 2 3", "12=100", Mode::RemoveBrokers(ids(&[1])));
    job.tick();
    job.signals.stop = true;
    assert_eq!((job.finish(), layout(&job.world)), (Status::Stopped, "12".to_owned()));
    assert_eq!(job.events, [Event::Cancelled(name("t-0"), Cause::Stop)]);
}

/// Returns a job for three brokers with three replicas of each partition. Those of broker 2 were in a lost directory.
fn with_lost_directory(partitions: &str) -> Job {
    let mut before = world("1 2 3", partitions);
    add_disks(&mut before, &[1000 * GIB; 2], || 0);
    before.brokers[1].directories[0].state = DirectoryState::Lost;
    for partition in &mut before.partitions {
        partition.in_sync_min = 2;
        partition.replicas.iter_mut().for_each(|replica| replica.is_in_sync = replica.broker != NodeId(2));
    }
    fence(&mut before);
    Job::new(before, Request::new(Mode::Evacuate))
}

fn is_rebuilt(partition: &Partition) -> bool {
    partition.in_sync_count() == 3 && partition.replica(NodeId(2)).unwrap().directory == Some(1)
}

#[test]
fn a_replica_that_fits_on_no_other_broker_is_recreated_on_its_own() {
    let mut job = with_lost_directory(&"123=4 231=4 312 ".repeat(4));
    let (before, report) = (layout(&job.world), plan(&job.world, &job.request).unwrap().report);
    job.request.bytes_max = Some(report.budget());
    assert_eq!((job.finish(), layout(&job.world), report.bytes), (Status::Done, before, 36 * GIB));
    assert!(job.world.partitions.iter().all(is_rebuilt) && job.progress.failed_moves == 0);

    let mut strict = with_lost_directory("123");
    strict.world.partitions[0].in_sync_min = 3;
    assert_eq!((strict.finish(), strict.progress.batches), (Status::Blocked, 0));
}

#[test]
fn a_dropped_replica_is_added_again_despite_a_stop_and_lost_requests() {
    let mut job = with_lost_directory("123=20");
    job.tick();
    assert_eq!(layout(&job.world), "13");
    (job.signals.stop, job.rejects) = (true, true);
    (0..30).for_each(|_| assert_eq!(job.tick().status, Status::Stopping));
    job.rejects = false;
    assert_eq!(job.finish(), Status::Stopped);
    assert!(is_rebuilt(&job.world.partitions[0]));

    let mut job = with_lost_directory("123");
    job.tick();
    job.rejects = true;
    job.finish();
    assert_eq!(job.events, [Event::LeftShort(name("t-0"))]);
}

#[test]
fn a_dropped_replica_is_added_again_however_long_the_operator_was_away() {
    let mut job = with_lost_directory("123=20");
    job.tick();
    job.rejects = true;
    for _ in 0..20 {
        job.tick();
        job.now_ms += 2 * 3_600_000;
    }
    job.rejects = false;
    assert_eq!((job.finish(), is_rebuilt(&job.world.partitions[0])), (Status::Done, true));
}

#[test]
fn a_full_rebalance_waits_for_an_empty_broker_that_is_expected_back() {
    let mut job = Job::of("1 2:down 3", "1 1 1 1 1 1", Mode::Full);
    job.world.brokers[1].is_awaited = true;
    assert_eq!((job.tick().status, job.progress.batches), (Status::Waiting(Wait::BrokerDown(NodeId(2))), 0));
    job.world.brokers[1].is_fenced = false;
    assert_eq!(job.finish(), Status::Done);
    assert_eq!(['1', '2', '3'].map(|id| layout(&job.world).matches(id).count()), [2; 3]);
}

#[test]
fn a_proposal_covers_the_moves_into_the_space_that_it_frees() {
    // Broker 2 can take a large replica only after its small ones have left, and those only after a large one has.
    let mut before = world("1 2", &("1=13 ".repeat(5) + &"2=2 ".repeat(33)));
    add_disks(&mut before, &[100 * GIB], || 0);
    let mut job = Job { rate: 20 * GIB, ..Job::new(before, Request::default()) };
    let report = plan(&job.world, &job.request).unwrap().report;
    assert_eq!(job.finish(), Status::Done);
    let spent = job.progress.spent_bytes();
    assert!(report.bytes + report.bytes / 5 < spent && spent <= report.budget(), "{spent} bytes for {report:?}");
}

#[test]
fn a_plan_after_a_job_leaves_out_the_partitions_that_rest() {
    let mut job = Job::of("1 2", "1 1", Mode::Full);
    job.finish();
    job.world.partitions[1] = Partition::new(name("u-0"), &[NodeId(2)], GIB);
    job.request.excluded_topics.insert(name("u-0").topic);
    let moves = |later_ms| plan_after(&job.world, &job.request, &job.progress, Timestamp(job.now_ms + later_ms));
    assert_eq!([0, 3_600_000].map(|later_ms| moves(later_ms).unwrap().moves.len()), [0, 1]);
}
