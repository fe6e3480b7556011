//! What a starting node waits for, and for how long.

use std::path::{Path, PathBuf};

use ottla_node::{BootError, Format, InitialVoters, format};
use ottla_waiting::{Disk, Work};
use ottla_wire::ErrorCode;

use crate::world::{Starting, World, at, batch, config, files, later, reply, values};

const METADATA: Disk = Disk(0);
const FIRST: Disk = Disk(1);
const SECOND: Disk = Disk(2);

/// Makes a disk hang after its directory is open but before any log is.
fn hang_once_open(starting: &Starting, disk: Disk) {
    starting.runtime.hang(METADATA, Work::Serve, true);
    starting.runtime.run();
    starting.runtime.hang(disk, Work::Arrange, true);
    starting.runtime.hang(METADATA, Work::Serve, false);
}

#[test]
fn recovering_logs_may_take_longer_than_a_registration() {
    let folder = tempfile::tempdir().unwrap();
    {
        let mut world = World::new(folder.path(), "");
        world.create("flights", 1);
        assert_eq!(world.produce("flights", &batch(&["a"], None), -1), Some((ErrorCode::None, 0)));
    }
    let starting = Starting::begin(folder.path(), "").unwrap();
    hang_once_open(&starting, FIRST);
    assert!(starting.pass(61_000).is_none(), "it neither gives up nor serves");
    starting.runtime.hang(FIRST, Work::Arrange, false);
    let mut world = starting.started(1000);
    assert_eq!(values(&reply(world.fetch("flights", 0, (0, -1), 0))), Ok(vec!["a".to_owned()]));
}

#[test]
fn a_broker_that_cannot_register_in_time_does_not_start() {
    let folder = tempfile::tempdir().unwrap();
    let starting = Starting::begin(folder.path(), "").unwrap();
    starting.runtime.hang(METADATA, Work::Sync, true);
    assert!(starting.pass(59_000).is_none());
    assert!(matches!(starting.pass(2000), Some(Err(BootError::NotTakenIn))));
    starting.runtime.kill();
}

/// A node with a log directory on each of two disks.
pub(crate) struct TwoDisks {
    root: tempfile::TempDir,
    /// The topics on the first disk, which has the metadata log, and those on the second. Each has one record.
    pub(crate) topics: [Vec<&'static str>; 2],
}

impl TwoDisks {
    pub(crate) fn begin() -> TwoDisks {
        let mut disks = TwoDisks { root: tempfile::tempdir().unwrap(), topics: Default::default() };
        let mut world = World::new(&disks.path("first"), &disks.config());
        for topic in ["flights", "quakes", "stocks", "weather"] {
            assert_eq!(world.create(topic, 1), 0);
            assert_eq!(world.produce(topic, &batch(&["a"], None), -1), Some((ErrorCode::None, 0)));
            let is_second = disks.path("second").join(format!("{topic}-0")).exists();
            disks.topics[usize::from(is_second)].push(topic);
        }
        assert_eq!(disks.topics.each_ref().map(Vec::len), [2, 2], "directories are filled evenly");
        disks
    }

    pub(crate) fn path(&self, name: &str) -> PathBuf {
        self.root.path().join(name)
    }

    pub(crate) fn config(&self) -> String {
        format!("log.dirs={},{}", self.path("first").display(), self.path("second").display())
    }

    pub(crate) fn start(&self) -> Starting {
        Starting::begin(&self.path("first"), &self.config()).unwrap()
    }

    /// Checks that topics of the first disk are served, and those of the second refused.
    fn check_first_alone(&self, world: &mut World) {
        let record = batch(&["b"], None);
        assert_eq!(world.produce(self.topics[0][0], &record, -1), Some((ErrorCode::None, 1)));
        assert_eq!(world.produce(self.topics[1][0], &record, -1), Some((ErrorCode::NotLeaderOrFollower, -1)));
        assert_eq!(world.node.metrics().offline_directories, 1);
        assert_eq!(world.create("later", 2), 0);
        assert_eq!(world.produce("later", &record, -1), Some((ErrorCode::None, 0)), "new partitions avoid the disk");
        world.upkeep();
        world.stop();
    }

    /// Checks that the topics of the second disk have kept their records.
    pub(crate) fn check_second(&self) {
        let mut world = self.start().started(1000);
        for topic in &self.topics[1] {
            assert_eq!(values(&reply(world.fetch(topic, 0, (0, -1), 0))), Ok(vec!["a".to_owned()]));
        }
    }
}

#[test]
fn a_log_directory_that_cannot_be_opened_takes_only_its_own_partitions_away() {
    let disks = TwoDisks::begin();
    let (second, aside) = (disks.path("second"), disks.path("aside"));
    std::fs::rename(&second, &aside).unwrap();
    std::fs::write(&second, "no folder").unwrap();
    let mut world = disks.start().started(1000);
    // The init container does this before every start.
    let how = Format {
        cluster_id: world.node.identity().cluster_id.clone(),
        voters: InitialVoters::Standalone,
        features: Vec::new(),
        users: Vec::new(),
        ignore_formatted: true,
    };
    disks.check_first_alone(&mut world);
    drop(world);
    let config = config(&disks.path("first"), &disks.config());
    assert_eq!(format(&files(), &config, &how, 7, at(0)).unwrap(), Vec::<PathBuf>::new());

    std::fs::remove_file(&second).unwrap();
    std::fs::rename(&aside, &second).unwrap();
    disks.check_second();
}

#[test]
fn a_log_directory_that_does_not_answer_takes_only_its_own_partitions_away() {
    let disks = TwoDisks::begin();
    let starting = disks.start();
    starting.runtime.hang(SECOND, Work::Arrange, true);
    assert!(starting.pass(60_000).is_none(), "it may be slow");
    disks.check_first_alone(&mut starting.started(61_000));
    disks.check_second();
}

#[test]
fn a_folder_without_a_topic_id_does_not_replace_the_replica_on_an_absent_disk() {
    let disks = TwoDisks::begin();
    std::fs::create_dir(disks.path("first").join(format!("{}-0", disks.topics[1][0]))).unwrap();
    let starting = disks.start();
    starting.runtime.hang(SECOND, Work::Arrange, true);
    disks.check_first_alone(&mut starting.started(121_000));
    disks.check_second();
}

#[test]
fn a_disk_that_hangs_while_logs_are_opened_keeps_only_its_own_partitions_waiting() {
    let disks = TwoDisks::begin();
    let starting = disks.start();
    hang_once_open(&starting, SECOND);
    let mut world = starting.started(121_000);
    assert_eq!(world.produce(disks.topics[0][0], &batch(&["b"], None), -1), Some((ErrorCode::None, 1)));
    let waiting = later(&world.fetch(disks.topics[1][0], 0, (0, -1), 10_000));
    world.runtime.hang(SECOND, Work::Arrange, false);
    let answer = world.late(waiting).expect("its log is opened now");
    assert_eq!(values(&answer), Ok(vec!["a".to_owned()]));
}

/// Copies a partition's folder.
fn copy(from: &Path, to: &Path) {
    std::fs::create_dir(to).unwrap();
    for entry in std::fs::read_dir(from).unwrap() {
        let name = entry.unwrap().file_name();
        std::fs::copy(from.join(&name), to.join(&name)).unwrap();
    }
}

#[test]
fn the_metadata_decides_between_two_logs_of_a_partition() {
    let root = tempfile::tempdir().unwrap();
    let (first, second) = (root.path().join("first"), root.path().join("second"));
    let both = format!("log.dirs={},{}\nmetadata.log.dir={}", first.display(), second.display(), second.display());
    let mut world = World::new(&second, "");
    assert_eq!(world.create("flights", 1), 0);
    assert_eq!(world.produce("flights", &batch(&["a"], None), -1), Some((ErrorCode::None, 0)));
    let how = Format {
        cluster_id: world.node.identity().cluster_id.clone(),
        voters: InitialVoters::Standalone,
        features: Vec::new(),
        users: Vec::new(),
        ignore_formatted: true,
    };
    world.stop();
    assert_eq!(format(&files(), &config(&second, &both), &how, 7, at(0)).unwrap(), std::slice::from_ref(&first));
    copy(&second.join("flights-0"), &first.join("flights-0"));
    let mut world = World::new(&second, "");
    assert_eq!(world.produce("flights", &batch(&["b"], None), -1), Some((ErrorCode::None, 1)));
    world.stop();
    let mut world = World::new(&second, &both);
    assert_eq!(values(&reply(world.fetch("flights", 0, (0, -1), 0))), Ok(vec!["a".to_owned(), "b".to_owned()]));
}
