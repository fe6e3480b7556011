//! A partition on a real disk.

use std::path::Path;

use ottla_commit_log::{LogDirectory, MetaProperties, NewBatch};
use ottla_config::{BrokerConfig, Properties};
use ottla_metadata::image::Partition as Described;
use ottla_records::{BatchBuilder, BatchOptions, batches};
use ottla_vocabulary::{ProducerEpoch, ProducerId, Sequence, TopicName};
use ottla_waiting::Runtime;
use ottla_waiting::simulation::Simulated;

use super::*;
use crate::testing::lone_partition;

fn open(folder: &Path) -> (Simulated, Disks, Arc<Partition>) {
    let runtime = Simulated::new(1);
    let text = "process.roles=broker,controller\nnode.id=1\nlisteners=PLAINTEXT://127.0.0.1:9092,CONTROLLER://127.0.0.1:9093\n\
                controller.listener.names=CONTROLLER\ncontroller.quorum.bootstrap.servers=127.0.0.1:9093\n";
    let (config, _) = BrokerConfig::load(&Properties::parse(text).unwrap()).unwrap();
    let name = TopicPartition::new(TopicName::new("flights").unwrap(), PartitionIndex(0));
    let partition = lone_partition(Arc::new(ottla_disk::Disk::new(64)), folder, &config, name, runtime.now());
    (runtime.clone(), Disks::new(Arc::new(runtime)), partition)
}

fn append_one(runtime: &Simulated, disks: &Disks, partition: &Arc<Partition>) {
    let mut builder = BatchBuilder::new(BatchOptions::default());
    builder.push(runtime.now().wall, Some(b"key"), Some(b"value"), &[]);
    let bytes = builder.finish().unwrap();
    let batch = batches(&bytes).next().unwrap().unwrap();
    let new = NewBatch { header: *batch.header(), records: batch.records_bytes() };
    partition.append_own(disks, new, LeaderEpoch(0), Verification::Unchecked, runtime.now()).unwrap();
}

/// Makes the partition a follower in this epoch, and returns its next fetch.
fn follow_in(disks: &Disks, partition: &Arc<Partition>, epoch: i32) -> Wanted {
    let (leader, leader_epoch) = (Some(NodeId(2)), LeaderEpoch(epoch));
    partition.describe(disks, &Described { leader, leader_epoch, ..Default::default() });
    partition.wanted(NodeId(2)).unwrap()
}

/// Passes a follower a committed batch of two records, from a leader whose log starts at `log_start`.
fn copy_two(runtime: &Simulated, disks: &Disks, partition: &Arc<Partition>, options: BatchOptions, log_start: Offset) {
    let mut builder = BatchBuilder::new(options);
    (0..2).for_each(|_| _ = builder.push(runtime.now().wall, Some(b"key"), None, &[]));
    let records = &builder.finish().unwrap();
    let high_watermark = Offset(options.base_offset.0 + 2);
    let copied = Copied { high_watermark, log_start, diverging: None, is_out_of_range: false, removals: None, records };
    let asked = follow_in(disks, partition, options.partition_leader_epoch.0);
    assert!(partition.take_copies(disks, &asked, copied, runtime.now()));
}

#[test]
fn a_follower_that_ends_at_its_leaders_start_accepts_a_batch_that_straddles_it() {
    let folder = tempfile::tempdir().unwrap();
    let (runtime, disks, partition) = open(folder.path());
    append_one(&runtime, &disks, &partition);
    let options = BatchOptions { partition_leader_epoch: LeaderEpoch(1), ..BatchOptions::default() };
    copy_two(&runtime, &disks, &partition, options, Offset(1));
    assert_eq!(partition.status().log_start..partition.status().log_end, Offset(1)..Offset(2));
}

#[test]
fn a_follower_that_took_an_earlier_start_reports_a_later_one_only_after_storing_it() {
    let folder = tempfile::tempdir().unwrap();
    let (runtime, disks, partition) = open(folder.path());
    let options = |base| BatchOptions { base_offset: Offset(base), ..BatchOptions::default() };
    append_one(&runtime, &disks, &partition);
    partition.delete_records(Offset(1)).unwrap();
    partition.durable_start.store(1, Ordering::Release);
    copy_two(&runtime, &disks, &partition, options(0), Offset::ZERO);
    assert_eq!(partition.status().log_start, Offset::ZERO);
    copy_two(&runtime, &disks, &partition, options(2), Offset(1));
    assert_eq!(partition.wanted(NodeId(2)).unwrap().log_start, Offset::ZERO);
}

#[test]
fn a_replica_that_was_replaced_is_not_the_only_one() {
    let folder = tempfile::tempdir().unwrap();
    let (_runtime, disks, partition) = open(folder.path());
    let describe = |node, epoch| {
        let (leader, replicas, leader_epoch) = (Some(NodeId(node)), vec![NodeId(node)], LeaderEpoch(epoch));
        let described = Described { leader, isr: replicas.clone(), replicas, leader_epoch, ..Default::default() };
        partition.describe(&disks, &described);
    };
    describe(1, 0);
    assert!(partition.leads_alone(LeaderEpoch(0)));
    describe(2, 1);
    assert!(!partition.leads_alone(LeaderEpoch(0)));
    describe(1, 2);
    assert!(!partition.leads_alone(LeaderEpoch(0)));
}

/// Elects the only replica while its high watermark is at 0 and its log ends at 1, as after a restart with an old
/// checkpoint. The queued refresh has not run yet.
fn elect_alone(folder: &Path) -> (Simulated, Arc<Partition>) {
    let (runtime, disks, partition) = open(folder);
    let describe = |leader, others: &[NodeId], epoch| {
        let (replicas, leader_epoch) = ([&[NodeId(1)], others].concat(), LeaderEpoch(epoch));
        let described = Described { leader, isr: replicas.clone(), replicas, leader_epoch, ..Default::default() };
        partition.describe(&disks, &described);
    };
    describe(Some(NodeId(1)), &[NodeId(2)], 0);
    append_one(&runtime, &disks, &partition);
    describe(None, &[], 1);
    describe(Some(NodeId(1)), &[], 2);
    assert_eq!(partition.read_and_mark().1.mark, Offset::ZERO);
    (runtime, partition)
}

#[test]
fn the_only_replica_lists_its_whole_log_as_soon_as_it_is_elected() {
    for isolation in [Isolation::ReadUncommitted, Isolation::ReadCommitted] {
        let folder = tempfile::tempdir().unwrap();
        let (_runtime, partition) = elect_alone(folder.path());
        let published = || partition.published_offset(isolation, LeaderEpoch(2), OffsetSpec::Latest);
        assert_eq!(published(), None);
        let listed = partition.list_offset(isolation, LeaderEpoch(2), OffsetSpec::Latest).unwrap();
        assert_eq!((listed.offset, published()), (Offset(1), Some(listed)));
    }
}

#[test]
fn the_only_replica_serves_its_whole_log_as_soon_as_it_is_elected() {
    let folder = tempfile::tempdir().unwrap();
    let (_runtime, partition) = elect_alone(folder.path());
    let scope = Scope { isolation: Isolation::ReadUncommitted, any_replica: true };
    let asked = PartitionRequest {
        place: Place { topic: TopicKey::Name("flights".into()), partition: PartitionIndex(0) },
        offset: Offset::ZERO,
        log_start: Offset::NONE,
        bytes_max: u32::MAX,
        current_epoch: LeaderEpoch::NONE,
        last_fetched_epoch: LeaderEpoch::NONE,
    };
    assert!(partition.idle(&asked, scope).is_none());
    assert_eq!(partition.unread().code, ErrorCode::NotLeaderOrFollower);
    let fetched = partition.fetch(&asked, scope, u32::MAX, true);
    assert_eq!((fetched.read.high_watermark, fetched.span.is_some()), (Offset(1), true));
}

#[test]
fn a_new_leader_cannot_check_an_emptied_log_with_an_open_transaction() {
    let folder = tempfile::tempdir().unwrap();
    let (runtime, disks, partition) = open(folder.path());
    let options = BatchOptions {
        partition_leader_epoch: LeaderEpoch(1),
        producer_id: ProducerId(1),
        producer_epoch: ProducerEpoch(0),
        base_sequence: Sequence(0),
        is_transactional: true,
        ..BatchOptions::default()
    };
    copy_two(&runtime, &disks, &partition, options, Offset(2));
    assert!(partition.is_unverifiable(&follow_in(&disks, &partition, 2), Offset(2)));
}

#[test]
fn a_new_leader_lists_its_end_for_a_replica_before_it_knows_the_high_watermark() {
    let folder = tempfile::tempdir().unwrap();
    let (runtime, disks, partition) = open(folder.path());
    let lead_in = |epoch| {
        let (replicas, leader_epoch) = (vec![NodeId(1), NodeId(2)], LeaderEpoch(epoch));
        let described = Described { isr: replicas.clone(), replicas, leader_epoch, ..Default::default() };
        partition.describe(&disks, &Described { leader: Some(NodeId(1)), ..described });
        runtime.run();
    };
    lead_in(0);
    append_one(&runtime, &disks, &partition);
    lead_in(2);
    let end = |isolation| partition.list_offset(isolation, LeaderEpoch(2), OffsetSpec::Latest).map(|end| end.offset);
    assert_eq!(end(Isolation::ReadUncommitted), Err(ErrorCode::OffsetNotAvailable));
    assert_eq!(end(Isolation::Replicate), Ok(Offset(1)));
}

#[test]
fn settings_that_change_before_a_log_is_open_apply_to_it() {
    let folder = tempfile::tempdir().unwrap();
    let (runtime, disks, partition) = open(folder.path());
    let log = partition.close().unwrap();
    let mut settings = TopicSettings::clone(&partition.settings.load());
    Arc::make_mut(&mut settings.log).retention_ms = 12_345;
    partition.set_settings(&disks, settings);
    runtime.run();
    partition.open(log);
    assert_eq!(partition.with_log(|log| log.settings().retention_ms), Some(12_345));
}

#[test]
fn a_small_segment_limits_the_batches_of_coordinators() {
    let folder = tempfile::tempdir().unwrap();
    let (_runtime, disks, partition) = open(folder.path());
    let mut settings = TopicSettings::clone(&partition.settings.load());
    Arc::make_mut(&mut settings.log).segment_bytes = 4096;
    partition.set_settings(&disks, settings);
    assert_eq!(partition.batch_bytes_max(), 4096);
}

#[test]
fn an_append_is_committed_even_if_the_log_start_has_just_moved() {
    let folder = tempfile::tempdir().unwrap();
    let (runtime, disks, partition) = open(folder.path());
    let append = || append_one(&runtime, &disks, &partition);
    append();
    // Retention moves the start under the log's lock, and refreshes the standing only after it has removed the files.
    partition.with_log(|log| log.advance_log_start(Offset(1))).unwrap().unwrap();
    append();
    assert!(partition.is_committed(Offset(1), LeaderEpoch(0)));
}

#[test]
fn an_unchecked_follower_learns_no_offset_beyond_its_own_start() {
    let folder = tempfile::tempdir().unwrap();
    let (runtime, disks, partition) = open(folder.path());
    (0..2).for_each(|_| append_one(&runtime, &disks, &partition));
    partition.with_log(|log| log.advance_log_start(Offset(2))).unwrap().unwrap();
    append_one(&runtime, &disks, &partition);
    let offsets = |read: Read| (read.log_start, read.high_watermark);
    assert_eq!(offsets(partition.unread()), (Offset(2), Offset(3)));
    assert_eq!(offsets(partition.unread_by_follower(Offset(1))), (Offset(1), Offset(1)));
}

#[test]
fn a_copy_in_another_directory_restarts_if_its_records_are_deleted() {
    let folder = tempfile::tempdir().unwrap();
    let (runtime, disks, partition) = open(folder.path());
    (0..2).for_each(|_| append_one(&runtime, &disks, &partition));
    partition.with_log(|log| log.advance_log_start(Offset(1))).unwrap().unwrap();
    let step = |epoch| partition.lacking((epoch, Offset(1)), 1000).unwrap();
    assert!(matches!(step(LeaderEpoch(0)), Lacking::Start(_)));
    assert!(matches!(step(LeaderEpoch::NONE), Lacking::Records(_)));
}

#[test]
fn a_locked_log_is_flushed_and_does_not_hold_up_the_journal() {
    let folder = tempfile::tempdir().unwrap();
    let (runtime, disks, partition) = open(folder.path());
    let journal_folder = tempfile::tempdir().unwrap();
    let mut files = LogDirectory::open(Arc::new(ottla_disk::Disk::new(64)), journal_folder.path()).unwrap();
    files.write_meta(MetaProperties { cluster_id: "c".to_owned(), node_id: NodeId(1), directory_id: None }).unwrap();
    files.create_journal(1 << 16).unwrap();
    let journal = files.journal().unwrap();
    let copy = || partition.copy_to_journal(&partition.directory(), &journal, &mut journal.begin());
    append_one(&runtime, &disks, &partition);
    assert!(matches!(copy(), SyncStep::Flush), "the lease is new");
    partition.sync_all().unwrap();
    append_one(&runtime, &disks, &partition);
    let SyncStep::Commit(copied) = copy() else { panic!("the lease is durable") };

    let barrier = std::sync::Barrier::new(2);
    let step = std::thread::scope(|scope| {
        scope.spawn(|| {
            partition.with_log(|_| {
                barrier.wait();
                barrier.wait();
            })
        });
        barrier.wait();
        let step = copy();
        partition.on_journaled(&disks, copied);
        barrier.wait();
        step
    });
    assert!(matches!(step, SyncStep::Flush));
    assert_eq!(partition.with_log(|log| log.durable_end()), Some(Offset(1)));
    runtime.run();
    assert_eq!(partition.with_log(|log| log.durable_end()), Some(Offset(2)));
}

#[test]
fn abandoned_reads_are_forgotten_while_the_disk_hangs() {
    let folder = tempfile::tempdir().unwrap();
    let (runtime, disks, partition) = open(folder.path());
    let asked = PartitionRequest {
        place: Place { topic: TopicKey::Name("flights".into()), partition: PartitionIndex(0) },
        offset: Offset::ZERO,
        log_start: Offset::ZERO,
        bytes_max: 1000,
        current_epoch: LeaderEpoch::NONE,
        last_fetched_epoch: LeaderEpoch::NONE,
    };
    let scope = Scope { isolation: Isolation::ReadUncommitted, any_replica: false };
    let inbox = Arc::new(ottla_waiting::Inbox::default());
    let read = |key| partition.fetch_later(&disks, asked.clone(), scope, 1000, true, (Arc::clone(&inbox), key));
    runtime.hang(partition.disk(), Work::Serve, true);
    let first = read(0);
    (1..1000).for_each(|key| drop(read(key)));
    let last = read(1000);
    runtime.run();
    assert!(partition.queued_reads.with(|reads| reads.capacity()) < 20);
    runtime.resume_all();
    runtime.run();
    assert_eq!(inbox.take(), [0, 1000]);
    assert!(first.take().is_some() && last.take().is_some());
}

#[test]
fn refreshes_do_not_pile_up_while_the_disk_hangs() {
    let folder = tempfile::tempdir().unwrap();
    let (runtime, disks, partition) = open(folder.path());
    for _ in 0..2 {
        runtime.hang(partition.disk(), Work::Serve, true);
        (0..100).for_each(|_| partition.take_role(&disks, |_| ()));
        assert_eq!(runtime.queued(partition.disk(), Work::Serve), 1);
        runtime.resume_all();
        runtime.run();
    }
}

#[test]
fn each_invariant_catches_a_planted_corruption() {
    let folder = tempfile::tempdir().unwrap();
    let (_, _, partition) = open(folder.path());
    let check = |rule: &str, act: &dyn Fn()| {
        let panic = std::panic::catch_unwind(std::panic::AssertUnwindSafe(act)).expect_err(rule);
        assert!(panic.downcast::<String>().unwrap().contains(rule), "{rule}");
    };
    let sound = partition.status();
    for (rule, status) in [
        ("log start <= last stable offset", PartitionStatus { last_stable: Offset(-1), ..sound }),
        ("last stable offset <= high watermark", PartitionStatus { last_stable: Offset(1), ..sound }),
        ("accepted offset <= log end", PartitionStatus { accepted: Offset(1), ..sound }),
        ("leader epoch <= log end", PartitionStatus { led_from: (LeaderEpoch(0), Offset(1)), ..sound }),
    ] {
        check(rule, &|| partition.check(&status, Offset::ZERO));
    }
    drop(partition.status.advance(Offset(1), |_| ()));
    check("high watermark <= log end", &|| _ = partition.refresh());
}

#[test]
fn no_offset_from_a_leader_makes_a_follower_panic() {
    let folder = tempfile::tempdir().unwrap();
    let (runtime, disks, partition) = open(folder.path());
    let leader = NodeId(2);
    partition.describe(&disks, &Described { leader: Some(leader), ..Default::default() });
    let mut builder = BatchBuilder::new(BatchOptions::default());
    (0..3).for_each(|_| _ = builder.push(runtime.now().wall, Some(b"key"), None, &[]));
    let mut batch = builder.finish().unwrap();
    let mut seed = 1_u64;
    let mut below = |bound: u64| {
        seed = seed.wrapping_mul(6_364_136_223_846_793_005).wrapping_add(1);
        ((seed >> 33) % bound) as usize
    };
    for _ in 0..300 {
        let asked = partition.wanted(leader).unwrap();
        let end = asked.offset.0;
        let odd = [i64::MIN, -1, 0, end - 1, end, end, end.saturating_add(2), 1 << 40, i64::MAX - 1, i64::MAX];
        let [base, high_watermark, log_start, cut, removed] = [(); 5].map(|()| Offset(odd[below(10)]));
        batch[..8].copy_from_slice(&base.0.to_be_bytes());
        batch[12..16].copy_from_slice(&(below(4) as i32 - 1).to_be_bytes());
        let copied = Copied {
            high_watermark,
            log_start,
            diverging: (below(5) == 0).then_some((LeaderEpoch(below(3) as i32), cut)),
            is_out_of_range: below(8) == 0 && Offset::ZERO <= log_start,
            removals: Removals::reported(removed.0, 1),
            records: &batch,
        };
        partition.take_copies(&disks, &asked, copied, runtime.now());
        assert!(Offset::ZERO <= partition.status().log_start);
    }
}
