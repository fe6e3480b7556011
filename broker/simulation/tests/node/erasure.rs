//! Erased records leave every file of the disk within minutes, although nothing else is written.

use std::path::Path;

use ottla_commit_log::Files;
use ottla_commit_log::files::read_whole;
use ottla_simulation::SimulatedDisk;
use ottla_vocabulary::{Offset, PartitionIndex};
use ottla_wire::trash::PURGE;
use ottla_wire::{DeleteTopicsRequest, DescribeLogDirsRequest, ErrorCode};

use crate::world::{World, batch, produced};

const SECRET: &[u8] = b"card number";
/// A first retention check after 30 seconds, and `file.delete.delay.ms`.
const ERASED_MS: u64 = 100_000;

/// Starts a node whose topic `cards` has three secrets, and whose topic `other` has three other records.
fn start(configs: &[(&str, &str)]) -> World {
    let properties = "log.dirs=/data\nlog.flush.interval.messages=1\nottla.journal.bytes=131072\nlog.retention.ms=-1";
    let world = World::start_with(SimulatedDisk::new(1), properties).unwrap();
    for (topic, configs, value) in [("cards", configs, SECRET), ("other", &[], b"weather")] {
        world.create(topic, configs).take().unwrap();
        (0..3)
            .for_each(|sequence| assert_eq!(produced(&world.produce(topic, &batch(sequence, value))), ErrorCode::None));
    }
    assert_eq!(holders(&world.disk, Path::new("/data")), ["00000000000000000000.log", "ottla-journal"]);
    world
}

/// Returns the names of the files with a secret.
fn holders(disk: &SimulatedDisk, folder: &Path) -> Vec<String> {
    let mut names = Vec::new();
    for entry in disk.list(folder).unwrap() {
        let path = folder.join(&entry.name);
        if entry.is_folder {
            names.extend(holders(disk, &path));
        } else if read_whole(disk, &path, u64::MAX).unwrap().unwrap().windows(SECRET.len()).any(|one| one == SECRET) {
            names.push(entry.name);
        }
    }
    names.sort();
    names
}

fn delete(world: &World) {
    let request = DeleteTopicsRequest { topic_names: vec!["cards".into()].into(), ..Default::default() };
    world.send(&request, 5).take().unwrap();
}

/// Also checks that the erasure of the journal has cost the other topic nothing.
#[track_caller]
fn check_erased(world: &World) {
    world.pass(ERASED_MS);
    assert_eq!(holders(&world.disk, Path::new("/data")), [""; 0]);
    let after = World::open(world.disk.after_power_loss(1));
    assert_eq!((after.log_end("other"), after.apis.node().replicas.folders.has_lost()), (3, false));
}

#[test]
fn a_deleted_topic_stays_in_the_trash_by_default_and_leaves_with_a_purge() {
    let world = start(&[]);
    let trash_topic_id = world.apis.node().image().topics.by_text("cards").unwrap().id.0;
    delete(&world);
    world.pass(5000);
    assert!(holders(&world.disk, Path::new("/data")).iter().any(|name| name.ends_with(".log")));
    world.send(&DescribeLogDirsRequest { trash_action: PURGE, trash_topic_id, ..Default::default() }, 4);
    check_erased(&world);
}

#[test]
fn a_topic_leaves_when_its_time_in_the_trash_is_over() {
    for retention_ms in ["0", "20000"] {
        let world = start(&[("ottla.trash.retention.ms", retention_ms)]);
        delete(&world);
        check_erased(&world);
    }
}

#[test]
fn an_emptied_partition_leaves_even_if_it_gets_new_records() {
    for is_written_again in [false, true] {
        let world = start(&[]);
        let node = world.apis.node();
        let partition = node.replicas.get(node.image().topics.by_text("cards").unwrap().id, PartitionIndex(0)).unwrap();
        assert_eq!(partition.delete_records(Offset::NONE), Ok(Offset(3)));
        if is_written_again {
            assert_eq!(produced(&world.produce("cards", &batch(3, b"new"))), ErrorCode::None);
        }
        check_erased(&world);
        assert_eq!(world.log_end("cards"), 3 + i64::from(is_written_again));
    }
}

#[test]
fn deleting_after_each_batch_rolls_once_between_retention_checks() {
    let world = start(&[]);
    let node = world.apis.node();
    let partition = node.replicas.get(node.image().topics.by_text("cards").unwrap().id, PartitionIndex(0)).unwrap();
    for sequences in [3..13, 13..23] {
        for sequence in sequences {
            partition.delete_records(Offset::NONE).unwrap();
            assert_eq!(produced(&world.produce("cards", &batch(sequence, b"new"))), ErrorCode::None);
        }
        let files = world.disk.list(Path::new("/data/cards-0")).unwrap();
        assert_eq!(files.iter().filter(|file| Path::new(&file.name).extension() == Some("log".as_ref())).count(), 2);
        check_erased(&world);
    }
}
