//! The cleaner of a node: which logs it compacts when, and how it handles errors.

use std::path::Path;

use ottla_commit_log::Files;
use ottla_commit_log::checkpoint::read_offsets;
use ottla_commit_log::layout::{CLEANER_OFFSETS, LOG, segment_path};
use ottla_records::{BatchBuilder, BatchOptions};
use ottla_replicas::cleaner::CleanerMetrics;
use ottla_simulation::SimulatedDisk;
use ottla_vocabulary::{Offset, PartitionIndex, TopicName, TopicPartition};
use ottla_waiting::{Disk, Runtime, Work};
use ottla_wire::incremental_alter_configs_request::{AlterConfigsResource, AlterableConfig};
use ottla_wire::{DeleteTopicsRequest, ErrorCode, IncrementalAlterConfigsRequest};

use crate::world::{World, produced};

/// Two surveys: the first may only roll the active segment.
pub(crate) const SURVEYS_MS: u64 = 32_000;

impl World {
    /// Creates a compacted topic in which each record is due after a second.
    pub(crate) fn create_compacted(&self, topic: &str) {
        let configs = [("cleanup.policy", "compact"), ("max.compaction.lag.ms", "1000")];
        self.create(topic, &configs).take().expect("it is made at once");
    }

    /// Writes `count` records of a kilobyte, under `keys` different keys.
    pub(crate) fn fill(&self, topic: &str, count: u8, keys: u8) {
        for number in 0..count {
            let mut builder = BatchBuilder::new(BatchOptions::default());
            builder.push(self.runtime.now().wall, Some(&[number % keys]), Some(&[number; 1000]), &[]);
            assert_eq!(produced(&self.produce(topic, &builder.finish().unwrap())), ErrorCode::None);
        }
    }

    pub(crate) fn kilobytes(&self, topic: &str) -> u64 {
        let measures = self.apis.node().metrics();
        measures.partitions.iter().find(|partition| partition.topic.as_str() == topic).unwrap().bytes / 1070
    }

    fn cleaner(&self) -> CleanerMetrics {
        self.apis.node().metrics().cleaner
    }

    fn set_for_broker(&self, name: &'static str, value: &'static str) {
        let config = AlterableConfig { name: name.into(), config_operation: 0, value: Some(value.into()) };
        let resource =
            AlterConfigsResource { resource_type: 4, resource_name: "1".into(), configs: vec![config].into() };
        let request = IncrementalAlterConfigsRequest { resources: vec![resource].into(), validate_only: false };
        self.send(&request, 1).take().expect("it is set at once");
    }
}

#[test]
fn a_silent_partition_is_compacted_within_its_maximum_lag_and_the_checkpoint_says_so() {
    let world = World::open(SimulatedDisk::new(1));
    world.create_compacted("table");
    world.create("stream", &[("max.compaction.lag.ms", "1000")]).take().expect("it is made at once");
    ["table", "stream"].into_iter().for_each(|topic| world.fill(topic, 20, 2));
    world.pass(SURVEYS_MS);
    assert_eq!((world.kilobytes("table"), world.kilobytes("stream")), (2, 20));
    let cleaned = read_offsets(&world.disk, &Path::new("/data").join(CLEANER_OFFSETS)).unwrap();
    assert_eq!(cleaned.into_values().collect::<Vec<_>>(), [Offset(20)]);
    let after = World::open(world.disk.after_power_loss(1));
    assert_eq!((after.kilobytes("table"), after.log_end("table")), (2, 20));
}

#[test]
fn the_dirtiest_log_comes_first_and_a_new_throttle_applies_at_once() {
    let world = World::open(SimulatedDisk::new(1));
    for (topic, clean) in [("a", 10), ("b", 1), ("c", 5)] {
        world.create_compacted(topic);
        world.fill(topic, clean, clean);
    }
    world.pass(SURVEYS_MS);
    world.set_for_broker("log.cleaner.io.max.bytes.per.second", "500");
    ["a", "b", "c"].into_iter().for_each(|topic| world.fill(topic, 20, 1));
    let sizes = || ["a", "b", "c"].map(|topic| world.kilobytes(topic));
    world.pass(SURVEYS_MS + 20_000);
    assert_eq!(sizes(), [30, 21, 25], "reading 20 kilobytes takes 40 s");
    assert!(world.cleaner().backlogs.iter().all(|(_, backlog)| 20_000 < backlog.dirty_bytes));
    world.pass(100_000);
    assert_eq!(sizes(), [30, 1, 25]);
    world.set_for_broker("log.cleaner.io.max.bytes.per.second", "1e12");
    world.pass(1100);
    assert_eq!(sizes(), [10, 1, 5]);
    assert!(world.cleaner().backlogs.iter().all(|(_, backlog)| backlog.dirty_bytes == 0));
}

#[test]
fn an_error_parks_one_log_until_it_can_be_compacted() {
    let world = World::open(SimulatedDisk::new(1));
    for topic in ["broken", "sound"] {
        world.create_compacted(topic);
        world.fill(topic, 20, 1);
    }
    let file = world.disk.file(&segment_path(Path::new("/data/broken-0"), Offset(0), LOG));
    file.write_at(500, &[std::io::IoSlice::new(&[1])]).unwrap();
    world.pass(SURVEYS_MS);
    assert_eq!((world.kilobytes("broken"), world.kilobytes("sound")), (20, 1));
    assert!(matches!(world.cleaner().uncleanable[..], [(_, 1, 20_000..)]), "{:?}", world.cleaner());
    file.write_at(500, &[std::io::IoSlice::new(&[0])]).unwrap();
    world.pass(SURVEYS_MS);
    assert_eq!(world.kilobytes("broken"), 20);
    world.pass(3_600_000);
    assert_eq!((world.kilobytes("broken"), world.cleaner().uncleanable[0].1), (1, 0));
}

#[test]
fn a_pass_leaves_the_next_topic_of_its_name_alone() {
    let world = World::open(SimulatedDisk::new(1));
    world.create_compacted("table");
    world.fill("table", 20, 1);
    world.runtime.hang(Disk(1), Work::Compact, true);
    world.pass(SURVEYS_MS);
    assert_eq!(world.runtime.queued(Disk(1), Work::Compact), 1);
    let request = DeleteTopicsRequest { topic_names: vec!["table".into()].into(), ..DeleteTopicsRequest::default() };
    world.send(&request, 5).take().expect("it is deleted at once");
    world.create_compacted("table");
    world.fill("table", 6, 3);
    world.runtime.hang(Disk(1), Work::Compact, false);
    world.pass(SURVEYS_MS);
    assert_eq!((world.kilobytes("table"), world.cleaner().passes), (3, 1));
    assert_eq!(world.apis.node().metrics().offline_directories, 0);
}

#[test]
fn a_pass_gives_up_before_it_fills_the_disk_and_a_small_result_still_fits() {
    for (keys, kilobytes, parked) in [(99, 100, 1), (1, 1, 0)] {
        let world = World::open(SimulatedDisk::new(1));
        world.set_for_broker("log.cleaner.io.buffer.size", "1000");
        world.create_compacted("table");
        world.fill("table", 100, keys);
        world.disk.set_capacity(Some(world.disk.used() + 60_000));
        world.pass(SURVEYS_MS);
        assert_eq!(world.disk.refusals(), []);
        assert_eq!((world.kilobytes("table"), world.cleaner().uncleanable[0].1), (kilobytes, parked));
        world.disk.set_capacity(None);
        world.pass(3 * SURVEYS_MS);
        assert_eq!(world.kilobytes("table"), u64::from(keys));
    }
}

#[test]
fn a_move_to_another_directory_stops_a_running_pass() {
    let world = World::start_in(SimulatedDisk::new(1), "/data,/other").unwrap();
    let hang = |hangs| [1, 2].into_iter().for_each(|disk| world.runtime.hang(Disk(disk), Work::Compact, hangs));
    world.set_for_broker("replica.alter.log.dirs.io.max.bytes.per.second", "1000");
    world.create_compacted("table");
    world.fill("table", 100, 1);
    hang(true);
    world.pass(SURVEYS_MS);
    assert_eq!([1, 2].map(|disk| world.runtime.queued(Disk(disk), Work::Compact)).iter().sum::<usize>(), 1);
    let to = if world.disk.facts(Path::new("/data/table-0")).unwrap().is_some() { "/other" } else { "/data" };
    let name = TopicPartition::new(TopicName::new("table").unwrap(), PartitionIndex(0));
    world.apis.node().replicas.relocate(&name, to).unwrap();
    world.pass(100);
    hang(false);
    world.pass(1000);
    assert_eq!((world.kilobytes("table"), world.cleaner().passes), (100, 0));
    world.pass(10 * SURVEYS_MS);
    assert!(world.disk.facts(&Path::new(to).join("table-0")).unwrap().is_some());
    assert_eq!(world.kilobytes("table"), 1);
}
