//! AlterReplicaLogDirs: a replica moves to another log directory during writes, without losing records.

use std::path::PathBuf;

use ottla_wire::alter_replica_log_dirs_request::{AlterReplicaLogDir, AlterReplicaLogDirTopic};
use ottla_wire::delete_records_request::{DeleteRecordsPartition, DeleteRecordsTopic};
use ottla_wire::update_features_request::FeatureUpdateKey;
use ottla_wire::{
    AlterReplicaLogDirsRequest, AlterReplicaLogDirsResponse, DeleteRecordsRequest, DeleteTopicsRequest,
    DescribeLogDirsRequest, DescribeLogDirsResponse, ErrorCode, UpdateFeaturesRequest,
};

use crate::configs::{BROKER, DELETE, SET, alter, is_fine};
use crate::directories::{NAMES, id_of, known_directory};
use crate::start::TwoDisks;
use crate::world::{World, batch, read, reply, values};

const RATE: &str = "replica.alter.log.dirs.io.max.bytes.per.second";

/// A node with two disks. A topic on the first holds 3 MB from an idempotent producer.
struct Moving {
    disks: TwoDisks,
    world: World,
    topic: &'static str,
}

impl Moving {
    fn begin(rate: &str) -> Moving {
        let disks = TwoDisks::begin();
        let world = disks.world("");
        let topic = disks.topics[0][0];
        let mut moving = Moving { disks, world, topic };
        assert!(is_fine(&alter(&mut moving.world, BROKER, "1", &[(RATE, SET, rate)])));
        moving.world.pass(1000);
        (0..10).for_each(|sequence| moving.produce(sequence));
        moving
    }

    /// Produces the batch with this sequence number, which gets offset `sequence + 1`.
    fn produce(&mut self, sequence: i32) {
        let value = format!("{sequence} {}", "x".repeat(300_000));
        let produced = self.world.produce(self.topic, &batch(&[&value], Some((7, sequence))), -1);
        assert_eq!(produced, Some((ErrorCode::None, i64::from(sequence) + 1)));
    }

    fn relocate(&mut self, topic: &str, path: &str) -> ErrorCode {
        let topic = AlterReplicaLogDirTopic { name: topic.to_owned().into(), partitions: vec![0].into() };
        let directory = AlterReplicaLogDir { path: path.to_owned().into(), topics: vec![topic].into() };
        let bytes = self.world.ask(&AlterReplicaLogDirsRequest { dirs: vec![directory].into() }, 2);
        let response = read::<AlterReplicaLogDirsResponse<'_>>(&bytes, 2);
        let topic = response.results.iter().next().unwrap();
        ErrorCode::from_code(topic.partitions.iter().next().unwrap().error_code)
    }

    fn relocate_to(&mut self, disk: usize) {
        let path = self.disks.path(NAMES[disk]).display().to_string();
        assert_eq!(self.relocate(self.topic, &path), ErrorCode::None);
    }

    /// Returns the topic's logs: the index of the directory, and the lag if the log is a future copy.
    fn described(&mut self) -> Vec<(usize, Option<i64>)> {
        let bytes =
            self.world.ask(&DescribeLogDirsRequest { topics: None, include_load: false, ..Default::default() }, 4);
        let response = read::<DescribeLogDirsResponse<'_>>(&bytes, 4);
        let mut found = Vec::new();
        for (place, directory) in response.results.iter().enumerate() {
            for topic in directory.topics.iter().filter(|topic| topic.name == self.topic) {
                let logs = topic.partitions.iter();
                found.extend(logs.map(|log| (place, log.is_future_key.then_some(log.offset_lag))));
            }
        }
        found
    }

    fn folder(&self, disk: usize) -> PathBuf {
        self.disks.path(NAMES[disk]).join(format!("{}-0", self.topic))
    }

    /// Counts the folders in a log directory whose names end with `ending`.
    fn folders(&self, disk: usize, ending: &str) -> usize {
        let entries = std::fs::read_dir(self.disks.path(NAMES[disk])).unwrap();
        entries.filter(|entry| entry.as_ref().unwrap().file_name().to_string_lossy().ends_with(ending)).count()
    }

    /// Checks that the topic is only on this disk, has all records up to this sequence number, and accepts writes.
    fn check_on(&mut self, disk: usize, sequence: i32) {
        assert_eq!(self.described(), [(disk, None)]);
        assert!(self.folder(disk).exists() && !self.folder(1 - disk).exists());
        assert_eq!(known_directory(&self.world, self.topic), id_of(&self.disks.path(NAMES[disk])));
        for place in 0..2 {
            assert_eq!((self.folders(place, "-future"), self.folders(place, "-delete")), (0, 0));
        }
        self.produce(sequence); // a duplicate, which gets the same offset
        self.produce(sequence + 1);
        for offset in [0, 1, i64::from(sequence) + 2] {
            let found = values(&reply(self.world.fetch(self.topic, offset, (0, -1), 0))).unwrap();
            let expected = if offset == 0 { "a".to_owned() } else { format!("{} ", offset - 1) };
            assert!(found[0].starts_with(&expected), "offset {offset}");
        }
    }

    fn restart(&mut self) {
        self.world.stop();
        self.world = self.disks.world("");
    }
}

#[test]
fn a_replica_moves_while_it_is_written() {
    let mut moving = Moving::begin("1000000");
    moving.relocate_to(1);
    moving.world.pass(500);
    assert_eq!(moving.described(), [(0, None), (1, Some(7))]);
    moving.produce(10);
    moving.world.pass(5000);
    moving.check_on(1, 10);
    moving.restart();
    moving.check_on(1, 11);
    moving.relocate_to(0);
    moving.world.pass(10_000);
    moving.check_on(0, 12);
}

#[test]
fn a_replica_moves_even_if_its_log_starts_within_a_batch() {
    let mut moving = Moving::begin("1000000000");
    let topic = moving.topic;
    assert_eq!(moving.world.produce(topic, &batch(&["x", "y", "z"], None), -1), Some((ErrorCode::None, 11)));
    moving.world.pass(1000);
    let partition = DeleteRecordsPartition { partition_index: 0, offset: 12 };
    let deleted = DeleteRecordsTopic { name: topic.into(), partitions: vec![partition].into() };
    drop(moving.world.ask(&DeleteRecordsRequest { topics: vec![deleted].into(), timeout_ms: 1000 }, 2));
    moving.relocate_to(1);
    moving.world.pass(5000);
    assert_eq!(moving.described(), [(1, None)]);
    assert_eq!(values(&reply(moving.world.fetch(topic, 12, (0, -1), 0))).unwrap(), ["x", "y", "z"]);
    assert_eq!(values(&reply(moving.world.fetch(topic, 11, (0, -1), 0))), Err(ErrorCode::OffsetOutOfRange));
}

#[test]
fn a_move_goes_on_after_a_restart() {
    let mut moving = Moving::begin("1000");
    moving.relocate_to(1);
    moving.world.pass(1000);
    moving.restart();
    moving.world.pass(1000);
    assert_eq!(moving.described().len(), 2, "it moves again");
    assert_eq!(moving.folders(1, "-future"), 1);
    assert!(is_fine(&alter(&mut moving.world, BROKER, "1", &[(RATE, DELETE, "")])));
    moving.world.pass(5000);
    moving.check_on(1, 9);
}

#[test]
fn a_move_can_be_called_off() {
    let mut moving = Moving::begin("0");
    moving.relocate_to(1);
    moving.world.pass(1000);
    assert_eq!(moving.folders(1, "-future"), 1);
    moving.relocate_to(0);
    moving.world.pass(1000);
    moving.check_on(0, 9);
    moving.relocate_to(1);
    moving.world.pass(1000);
    let topic_names = vec![moving.topic.into()].into();
    let request = DeleteTopicsRequest { topic_names, timeout_ms: 1000, ..DeleteTopicsRequest::default() };
    moving.world.ask(&request, 5);
    moving.world.pass(2000);
    assert_eq!((moving.described(), moving.folders(1, "-future")), (vec![], 0));
}

#[test]
fn only_directories_that_take_replicas_are_moved_to() {
    let mut moving = Moving::begin("1000");
    let second = moving.disks.path(NAMES[1]).display().to_string();
    assert_eq!(moving.relocate(moving.topic, "/elsewhere"), ErrorCode::LogDirNotFound);
    assert_eq!(moving.relocate("unknown", &second), ErrorCode::UnknownTopicOrPartition);
    assert_eq!(moving.relocate(&"t".repeat(249), &second), ErrorCode::InvalidTopicException);
    assert!(is_fine(&alter(&mut moving.world, BROKER, "1", &[("cordoned.log.dirs", SET, &second)])));
    moving.world.pass(1000);
    assert_eq!(moving.relocate(moving.topic, &second), ErrorCode::InvalidReplicaAssignment);
    assert!(is_fine(&alter(&mut moving.world, BROKER, "1", &[("cordoned.log.dirs", DELETE, "")])));
    moving.world.pass(1000);
    moving.disks.fail(&mut moving.world, 1);
    assert_eq!(moving.relocate(moving.topic, &second), ErrorCode::KafkaStorageError);
}

#[test]
fn a_throttle_in_the_file_applies_without_any_dynamic_setting() {
    const UNSAFE_DOWNGRADE: i8 = 3;
    let mut moving = Moving::begin("1000");
    // Eligible leader replicas require a dynamic min.insync.replicas.
    let update = FeatureUpdateKey {
        feature: "eligible.leader.replicas.version".into(),
        max_version_level: 0,
        upgrade_type: UNSAFE_DOWNGRADE,
        ..Default::default()
    };
    moving.world.ask(&UpdateFeaturesRequest { feature_updates: vec![update].into(), ..Default::default() }, 1);
    assert!(is_fine(&alter(&mut moving.world, BROKER, "", &[("min.insync.replicas", DELETE, "")])));
    assert!(is_fine(&alter(&mut moving.world, BROKER, "1", &[(RATE, DELETE, "")])));
    moving.world.stop();
    moving.world = moving.disks.world(&format!("{RATE}=1000"));
    moving.relocate_to(1);
    moving.world.pass(5000);
    assert_eq!(moving.described().len(), 2, "it is still moving");
}
