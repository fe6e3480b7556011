//! Coordinators on a real disk, with logs that are corrupt, closed, or led by another broker.

mod memory;

use std::path::Path;

use ottla_commit_log::NewBatch;
use ottla_config::{BrokerConfig, Properties};
use ottla_disk::Disk;
use ottla_groups::request::{Commit, Identity, OffsetCommit};
use ottla_metadata::image::Partition as Described;
use ottla_records::{BatchBuilder, BatchOptions, batches};
use ottla_replicas::partition::{Partition, Verification};
use ottla_replicas::testing;
use ottla_vocabulary::{Duration, GroupId, LeaderEpoch, MemberId, NodeId, Offset, TopicId, TopicPartition};
use ottla_waiting::simulation::Simulated;
use ottla_waiting::{Disk as DiskId, Runtime, Work};

use super::*;

const EPOCH: LeaderEpoch = LeaderEpoch(0);

/// `offsets.load.buffer.size`.
const LOAD_BYTES: u32 = 1000;

/// One partition of `__consumer_offsets` and its coordinator.
struct World {
    runtime: Simulated,
    disks: Disks,
    partition: Arc<Partition>,
    coordinators: Arc<GroupCoordinators>,
}

impl Drop for World {
    fn drop(&mut self) {
        self.runtime.kill();
    }
}

impl World {
    fn new(folder: &Path) -> World {
        World::with_settings(folder, "")
    }

    fn with_settings(folder: &Path, settings: &str) -> World {
        let runtime = Simulated::new(1);
        let disks = Disks::new(Arc::new(runtime.clone()));
        let text = "process.roles=broker,controller\nnode.id=1\nlisteners=PLAINTEXT://127.0.0.1:9092,CONTROLLER://127.0.0.1:9093\n\
                    controller.listener.names=CONTROLLER\ncontroller.quorum.bootstrap.servers=127.0.0.1:9093\n";
        let (config, _) = BrokerConfig::load(&Properties::parse(&format!("{text}{settings}")).unwrap()).unwrap();
        let name = TopicPartition::new(TopicName::new("__consumer_offsets").unwrap(), PartitionIndex(0));
        let partition = testing::lone_partition(Arc::new(Disk::new(64)), folder, &config, name, runtime.now());
        let identity = ottla_peers::Identity { cluster_id: String::new(), node_id: config.node_id };
        let view = Arc::new(ClusterView::new(identity, Uuid::ZERO, config));
        let shared = Shared::new(Settings::default(), view, Arc::default(), Vec::new());
        let coordinators =
            Arc::new(GroupCoordinators::new(shared, LOAD_BYTES, disks.clone(), Arc::new(Entropy::new(1))));
        World { runtime, disks, partition, coordinators }
    }

    fn lead(&self) {
        self.coordinators.host.lead(&self.partition);
        self.runtime.run();
    }

    fn ask(&self, request: Request) -> Option<Result<Reply, ErrorCode>> {
        let coordinator = self.coordinators.host.at(PartitionIndex(0)).unwrap();
        let asked = self.runtime.start(coordinator.ask(request, None));
        self.runtime.run();
        asked.take()
    }

    /// Lists the names of the groups.
    fn names(&self) -> Result<Vec<String>, ErrorCode> {
        match self.ask(Request::List).unwrap()? {
            Reply::List(groups) => Ok(groups.into_iter().map(|one| one.group.to_string()).collect()),
            other => panic!("{other:?}"),
        }
    }

    /// Commits an offset and returns the result.
    fn commit(&self) -> Result<(), ErrorCode> {
        let who = Identity { group: GroupId::new("simple"), member: MemberId::new(""), instance: None, generation: -1 };
        let place = ottla_groups::request::Partition {
            topic: TopicName::new("t").unwrap(),
            topic_id: TopicId::default(),
            partition: PartitionIndex(0),
        };
        let offset = Commit { offset: Offset(1), leader_epoch: LeaderEpoch::NONE, metadata: String::new() };
        let commit = OffsetCommit {
            who,
            retention: None,
            knows_group_not_found: true,
            is_transactional: false,
            offsets: vec![(place, offset)],
        };
        match self.ask(Request::OffsetCommit(commit)).unwrap()? {
            Reply::OffsetCommit(codes) if codes[0].1 == ErrorCode::None => Ok(()),
            Reply::OffsetCommit(codes) => Err(codes[0].1),
            other => panic!("{other:?}"),
        }
    }

    fn append(&self, records: &[(&[u8], Option<&[u8]>)]) {
        let mut builder = BatchBuilder::new(BatchOptions::default());
        for (key, value) in records {
            builder.push(self.runtime.now().wall, Some(key), *value, &[]);
        }
        let bytes = builder.finish().unwrap();
        let batch = batches(&bytes).next().unwrap().unwrap();
        let new = NewBatch { header: *batch.header(), records: batch.records_bytes() };
        self.partition.append_own(&self.disks, new, EPOCH, Verification::Unchecked, self.runtime.now()).unwrap();
    }

    fn pass(&self, time: Duration) {
        self.runtime.pass(self.runtime.now().instant + time);
    }
}

/// Returns a valid record of an empty group.
fn group(name: &str) -> (Vec<u8>, Option<Vec<u8>>) {
    let generation = ottla_groups::record::Generation {
        protocol_type: "consumer".to_owned(),
        number: 3,
        protocol: None,
        leader: None,
        since: None,
        members: Vec::new(),
    };
    Record::Group { group: GroupId::new(name), generation: Some(generation) }.to_bytes().unwrap()
}

#[test]
fn a_resigned_coordinator_refuses_late_requests() {
    let folder = tempfile::tempdir().unwrap();
    let world = World::new(folder.path());
    world.lead();
    assert_eq!(world.commit(), Ok(()));
    assert_eq!(world.names(), Ok(vec!["simple".to_owned()]));
    let late = world.coordinators.host.at(PartitionIndex(0)).unwrap();
    world.coordinators.host.resign(PartitionIndex(0));
    let told = world.runtime.start(late.ask(Request::List, None));
    world.runtime.run();
    assert_eq!(told.take(), Some(Err(ErrorCode::NotCoordinator)));
}

#[test]
fn a_coordinator_survives_a_new_epoch_of_the_same_leader() {
    let folder = tempfile::tempdir().unwrap();
    let world = World::new(folder.path());
    world.lead();
    assert_eq!(world.commit(), Ok(()));
    let describe = |leader: i32, epochs: i32| {
        let node = NodeId(1);
        let described = Described {
            replicas: vec![node],
            isr: vec![node],
            leader: Some(NodeId(leader)),
            leader_epoch: LeaderEpoch(EPOCH.0 + epochs),
            partition_epoch: epochs,
            ..Described::default()
        };
        testing::describe(&world.partition, &world.disks, &described);
        let former = world.coordinators.host.at(PartitionIndex(0)).unwrap();
        world.lead();
        Arc::ptr_eq(&former, &world.coordinators.host.at(PartitionIndex(0)).unwrap())
    };
    assert!(describe(1, 1));
    assert_eq!(world.commit(), Ok(()));
    assert!(!describe(1, 3), "another may have led in between");
    assert_eq!(world.commit(), Ok(()));
}

#[test]
fn a_coordinator_without_its_log_returns_not_coordinator() {
    let folder = tempfile::tempdir().unwrap();
    let world = World::new(folder.path());
    world.lead();
    assert_eq!(world.commit(), Ok(()));
    drop(testing::close(&world.partition));
    assert_eq!(world.commit(), Err(ErrorCode::NotCoordinator));
    world.coordinators.host.resign(PartitionIndex(0));
    world.lead();
    assert_eq!(world.commit(), Err(ErrorCode::NotCoordinator));
}

#[test]
fn a_corrupt_log_has_no_coordinator_until_it_is_repaired() {
    let folder = tempfile::tempdir().unwrap();
    let world = World::new(folder.path());
    for name in ["first", "second"] {
        let (key, value) = group(name);
        world.append(&[(&key, value.as_deref())]);
    }
    let file = folder.path().join("00000000000000000000.log");
    let whole = std::fs::read(&file).unwrap();
    let at_name = whole.windows(6).position(|bytes| bytes == b"second").unwrap();
    let mut broken = whole.clone();
    broken[at_name] ^= 1;
    std::fs::write(&file, &broken).unwrap();

    world.lead();
    assert_eq!(world.names(), Err(ErrorCode::NotCoordinator), "not the first alone, nor one named otherwise");
    std::fs::write(&file, &whole).unwrap();
    world.pass(Duration::from_millis(9_900));
    assert_eq!(world.names(), Err(ErrorCode::NotCoordinator), "it is not read for everybody who asks");
    world.pass(Duration::from_millis(200));
    assert_eq!(world.names(), Ok(vec!["first".to_owned(), "second".to_owned()]));
}

#[test]
fn unknown_records_are_skipped_and_corrupt_ones_fail_the_load() {
    let folder = tempfile::tempdir().unwrap();
    let world = World::new(folder.path());
    let (key, value) = group("known");
    world.append(&[(&[0, 99, 1, 2, 3], Some(b"of a newer Kafka")), (&key, value.as_deref())]);
    world.lead();
    assert_eq!(world.names(), Ok(vec!["known".to_owned()]));
    world.coordinators.host.resign(PartitionIndex(0));
    world.append(&[(&key, Some(&[0, 99]))]);
    world.lead();
    assert_eq!(world.names(), Err(ErrorCode::NotCoordinator));
}

#[test]
fn requests_wait_briefly_for_a_load_and_then_must_retry() {
    let folder = tempfile::tempdir().unwrap();
    let world = World::new(folder.path());
    world.lead();
    assert_eq!(world.commit(), Ok(()));
    world.coordinators.host.resign(PartitionIndex(0));
    world.runtime.run();
    let before = world.partition.log_end();

    world.runtime.hang(DiskId(1), Work::Load, true);
    world.lead();
    let coordinator = world.coordinators.host.at(PartitionIndex(0)).unwrap();
    let impatient = world.runtime.start(Arc::clone(&coordinator).ask(Request::List, None));
    world.pass(Duration::from_secs(1));
    assert_eq!(impatient.take(), Some(Err(ErrorCode::CoordinatorLoadInProgress)));
    assert_eq!(world.runtime.queued(DiskId(1), Work::Load), 1, "the load takes none of the threads for requests");
    let patient = world.runtime.start(coordinator.ask(Request::List, None));
    world.coordinators.on_topics_deleted(&[TopicName::new("t").unwrap()]);
    world.runtime.hang(DiskId(1), Work::Load, false);
    world.runtime.run();
    assert!(matches!(patient.take(), Some(Ok(_))));
    assert_eq!(world.partition.log_end(), before.next(), "the deleted topic's offset goes");
    assert_eq!(world.names(), Ok(Vec::new()));
}

#[test]
fn a_log_is_read_from_its_start_offset() {
    let folder = tempfile::tempdir().unwrap();
    let world = World::new(folder.path());
    for name in ["deleted", "kept"] {
        let (key, value) = group(name);
        world.append(&[(&key, value.as_deref())]);
    }
    // Earlier releases moved the start of these logs.
    world.partition.with_log(|log| log.advance_log_start(Offset(1))).unwrap().unwrap();
    world.lead();
    assert_eq!(world.names(), Ok(vec!["kept".to_owned()]));
}

#[test]
fn a_log_that_was_refused_at_first_gets_its_coordinator_once_it_is_open() {
    let folder = tempfile::tempdir().unwrap();
    let world = World::new(folder.path());
    let log = testing::close(&world.partition).unwrap();
    testing::fail_to_open(&world.partition);
    world.lead();
    assert_eq!(world.names(), Err(ErrorCode::NotCoordinator));
    testing::reopen(&world.partition, log);
    world.pass(Duration::from_secs(10));
    assert_eq!(world.names(), Ok(Vec::new()));
}
