//! Log directories: failures (which affect only the directory's own partitions, unless the broker depends on it), the
//! placement of partitions, and the controller's record of each replica's directory.

use std::path::Path;
use std::sync::Arc;

use ottla_node::{Format, InitialVoters, format};
use ottla_vocabulary::{NodeId, PartitionIndex, Uuid};
use ottla_waiting::{Disk as DiskId, Work};
use ottla_wire::update_features_request::FeatureUpdateKey;
use ottla_wire::{
    DescribeLogDirsRequest, DescribeLogDirsResponse, ErrorCode, UpdateFeaturesRequest, UpdateFeaturesResponse,
};

use crate::configs::{BROKER, SET, alter, is_fine};
use crate::start::TwoDisks;
use crate::world::{Starting, World, at, batch, batch_at, config, files, read};

pub(crate) const NAMES: [&str; 2] = ["first", "second"];

impl TwoDisks {
    pub(crate) fn world(&self, more: &str) -> World {
        let more = format!("{}\nlog.roll.ms=1000\n{more}", self.config());
        Starting::begin(&self.path(NAMES[0]), &more).unwrap().started(1000)
    }

    /// Makes a disk fail to create a segment, by removing the partition's folder.
    pub(crate) fn fail(&self, world: &mut World, disk: usize) {
        let topic = self.topics[disk][0];
        world.pass(2000);
        std::fs::rename(self.path(NAMES[disk]).join(format!("{topic}-0")), self.path("aside")).unwrap();
        let late = batch_at(&["late"], None, world.now.wall);
        assert_eq!(world.produce(topic, &late, -1), Some((ErrorCode::KafkaStorageError, -1)));
    }

    /// Undoes [`TwoDisks::fail`].
    fn repair(&self, disk: usize) {
        let folder = self.path(NAMES[disk]).join(format!("{}-0", self.topics[disk][0]));
        std::fs::rename(self.path("aside"), folder).unwrap();
    }
}

/// Returns the log directories as a client sees them: the path, the error, and the number of topics.
fn described(world: &mut World) -> Vec<(String, ErrorCode, usize)> {
    let bytes = world.ask(&DescribeLogDirsRequest { topics: None, include_load: false, ..Default::default() }, 4);
    let response = read::<DescribeLogDirsResponse<'_>>(&bytes, 4);
    let results = response.results.iter();
    results.map(|one| (one.log_dir.to_string(), ErrorCode::from_code(one.error_code), one.topics.len())).collect()
}

/// Returns the directory that the controller has recorded for the replica of partition 0.
pub(crate) fn known_directory(world: &World, topic: &str) -> Uuid {
    let image = world.node.image();
    let partition = image.topics.by_text(topic).unwrap().partition(PartitionIndex(0)).unwrap();
    partition.directory_of(NodeId(1)).unwrap()
}

/// Returns the id in a directory's `meta.properties`.
pub(crate) fn id_of(directory: &Path) -> Uuid {
    let text = std::fs::read_to_string(directory.join("meta.properties")).unwrap();
    text.lines().find_map(|line| line.strip_prefix("directory.id=")).unwrap().parse().unwrap()
}

#[test]
fn a_directory_that_fails_takes_only_its_own_partitions_out_of_service() {
    let disks = TwoDisks::begin();
    let mut world = disks.world("");
    disks.fail(&mut world, 1);
    let record = batch(&["b"], None);
    for topic in &disks.topics[1] {
        assert_eq!(world.produce(topic, &record, -1), Some((ErrorCode::NotLeaderOrFollower, -1)), "nobody leads it");
    }
    for topic in &disks.topics[0] {
        assert_eq!(world.produce(topic, &record, -1), Some((ErrorCode::None, 1)));
    }
    let path = |disk: usize| disks.path(NAMES[disk]).display().to_string();
    let expected = [(path(0), ErrorCode::None, 2), (path(1), ErrorCode::KafkaStorageError, 0)];
    assert_eq!(described(&mut world), expected);
    assert_eq!((world.node.metrics().offline_directories, world.node.failure()), (1, None));
    assert_eq!(world.create("later", 2), 0);
    assert!((0..2).all(|index| disks.path(NAMES[0]).join(format!("later-{index}")).exists()));
    // Periodic work neither hangs nor fails on the broken disk, and the controller was notified in time.
    world.pass(10 * 60_000);
    assert_eq!(world.produce("later", &record, -1), Some((ErrorCode::None, 0)));
    assert_eq!(world.node.failure(), None);
    drop(world);
    disks.repair(1);
    disks.check_second();
}

#[test]
fn a_broker_ends_when_the_directory_of_its_metadata_log_fails() {
    let disks = TwoDisks::begin();
    let mut world = disks.world("");
    let node = Arc::clone(&world.node);
    let failing = world.runtime.start(async move { node.fails().await });
    disks.fail(&mut world, 0);
    let why = failing.take().expect("it ends at once");
    assert!(why.contains("which has the metadata log"), "{why}");
    assert_eq!(world.node.failure(), Some(why));
}

#[test]
fn a_broker_stops_if_it_cannot_report_a_failed_directory() {
    let disks = TwoDisks::begin();
    let mut world = disks.world("log.dir.failure.timeout.ms=5000");
    world.stall_metadata(true);
    disks.fail(&mut world, 1);
    world.pass(4900);
    assert_eq!(world.node.failure(), None);
    world.pass(200);
    let why = world.node.failure().expect("the time is over");
    assert!(why.ends_with("the controller could not be told within 5000 ms"), "{why}");
}

#[test]
fn a_directory_only_for_the_metadata_log_has_no_partitions() {
    let disks = TwoDisks::begin();
    let [metadata, data] = NAMES.map(|name| disks.path(name));
    let more = format!("log.dirs={}\nmetadata.log.dir={}", data.display(), metadata.display());
    let mut world = Starting::begin(&data, &more).unwrap().started(1000);
    assert_eq!(world.create("later", 4), 0);
    assert!((0..4).all(|index| data.join(format!("later-{index}")).exists()));
    assert_eq!(described(&mut world), [(data.display().to_string(), ErrorCode::None, 5)]);
    let image = world.node.image();
    assert_eq!(image.cluster.broker(NodeId(1)).unwrap().directories, [id_of(&data)]);
    for topic in &disks.topics[0] {
        assert!(metadata.join(format!("{topic}-0")).exists(), "what was there before is left alone");
    }
}

#[test]
fn the_controller_knows_the_directory_of_each_replica() {
    let disks = TwoDisks::begin();
    let world = disks.world("");
    for (name, topics) in NAMES.iter().zip(&disks.topics) {
        for topic in topics {
            assert_eq!(known_directory(&world, topic), id_of(&disks.path(name)), "{topic}");
        }
    }
}

#[test]
fn the_controller_learns_of_directories_when_metadata_version_has_them() {
    let root = tempfile::tempdir().unwrap();
    let [first, second] = NAMES.map(|name| root.path().join(name));
    let more = format!("log.dirs={},{}", first.display(), second.display());
    let how = Format {
        cluster_id: "a-cluster-of-some-age".to_owned(),
        voters: InitialVoters::Standalone,
        features: vec![("metadata.version".to_owned(), 16)],
        users: Vec::new(),
        ignore_formatted: false,
    };
    format(&files(), &config(&first, &more), &how, 7, at(0)).unwrap();
    let mut world = Starting::begin(&first, &more).unwrap().started(1000);
    assert_eq!((world.create("flights", 1), world.create("quakes", 1)), (0, 0));
    assert_eq!(world.node.image().cluster.broker(NodeId(1)).unwrap().directories, []);
    let update =
        FeatureUpdateKey { feature: "metadata.version".into(), max_version_level: 17, ..FeatureUpdateKey::default() };
    let request = UpdateFeaturesRequest { feature_updates: vec![update].into(), ..UpdateFeaturesRequest::default() };
    let bytes = world.ask(&request, 1);
    assert_eq!(read::<UpdateFeaturesResponse<'_>>(&bytes, 1).error_code, 0);
    world.pass(5000);
    let registered = world.node.image().cluster.broker(NodeId(1)).unwrap().directories.clone();
    assert_eq!(registered, [id_of(&first), id_of(&second)]);
    for topic in ["flights", "quakes"] {
        let directory = if first.join(format!("{topic}-0")).exists() { &first } else { &second };
        assert_eq!(known_directory(&world, topic), id_of(directory));
    }
}

#[test]
fn a_cordoned_directory_gets_no_new_replicas() {
    let disks = TwoDisks::begin();
    let mut world = disks.world("");
    let second = disks.path(NAMES[1]).display().to_string();
    let cordon = |world: &mut World, directories: &str| {
        assert!(is_fine(&alter(world, BROKER, "1", &[("cordoned.log.dirs", SET, directories)])));
        world.pass(3000);
    };
    cordon(&mut world, &second);
    assert_eq!(world.create("first-only", 4), 0);
    assert!((0..4).all(|index| disks.path(NAMES[0]).join(format!("first-only-{index}")).exists()));
    let bytes = world.ask(&DescribeLogDirsRequest { topics: None, include_load: false, ..Default::default() }, 5);
    let response = read::<DescribeLogDirsResponse<'_>>(&bytes, 5);
    let cordoned = response.results.iter().filter(|one| one.is_cordoned).map(|one| one.log_dir.to_string());
    assert_eq!(cordoned.collect::<Vec<_>>(), [second]);
    cordon(&mut world, "*");
    assert_eq!(world.create("nowhere", 1), ErrorCode::InvalidReplicationFactor.code());
    cordon(&mut world, "");
    assert_eq!(world.create("anywhere", 1), 0);
}

/// The record of a cordoned directory outlives the directory. It must not block changes to the broker's other settings.
#[test]
fn a_removed_directory_does_not_block_other_settings() {
    let disks = TwoDisks::begin();
    let second = disks.path(NAMES[1]).display().to_string();
    let mut world = disks.world("");
    assert!(is_fine(&alter(&mut world, BROKER, "1", &[("cordoned.log.dirs", SET, second.as_str())])));
    drop(world);
    let first = disks.path(NAMES[0]).display().to_string();
    let mut world = disks.world(&format!("log.dirs={first}\n"));
    assert!(is_fine(&alter(&mut world, BROKER, "1", &[("compression.zstd.level", SET, "7")])));
    let refused = alter(&mut world, BROKER, "1", &[("cordoned.log.dirs", SET, "/nowhere")]);
    assert!(!is_fine(&refused), "{refused:?}");
}

/// Otherwise the empty replicas would stay eligible to lead, and the other replicas would truncate their logs to match.
#[test]
fn a_broker_that_lacks_the_directory_of_a_replica_does_not_claim_a_clean_stop() {
    let disks = TwoDisks::begin();
    disks.world("").stop();
    let mut world = disks.world("");
    assert_eq!(world.node.metrics().quorum.unclean_elections, 0);
    world.stop();
    drop(world);
    let world = disks.world(&format!("log.dirs={}\n", disks.path(NAMES[0]).display()));
    assert_ne!(world.node.metrics().quorum.unclean_elections, 0);
}

#[test]
fn a_directory_whose_log_is_still_being_opened_is_not_described_as_empty() {
    let folder = tempfile::tempdir().unwrap();
    let mut world = World::new(folder.path(), "");
    world.runtime.hang(DiskId(1), Work::Arrange, true);
    assert_eq!(world.create("flights", 1), 0);
    assert!(!folder.path().join("flights-0").exists());
    assert_eq!(described(&mut world), [(folder.path().display().to_string(), ErrorCode::None, 1)]);
}
