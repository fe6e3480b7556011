//! Old segments that were removed by hand, from a topic that is not tiered, do not count as offloaded.

use std::path::Path;
use std::sync::Arc;

use ottla_commit_log::layout::{LOG, segment_path};
use ottla_commit_log::{Files, LogDirectory};
use ottla_simulation::cluster::DIRECTORIES;
use ottla_vocabulary::Offset;
use ottla_wire::ErrorCode;

use super::OF_TOPIC;
use super::archive::{Archive, BROKERS, EARLIEST, TOPIC};

/// Stops some brokers, and removes their first segment. `is_marked` records it as offloaded, as older releases do.
fn without_first_segment(places: &[usize], properties: &str, is_marked: bool) -> Archive {
    let mut archive = Archive::start(1, "remote.storage.enable=false", properties);
    archive.write(20);
    assert!(archive.delete_before(1));
    for &place in places {
        archive.cluster.stop(place);
        archive.until(|archive| archive.cluster.node(place).is_none());
        let disk = archive.cluster.disk(place);
        for directory in DIRECTORIES.map(Path::new) {
            let segment = segment_path(&directory.join(format!("{TOPIC}-0")), Offset::ZERO, LOG);
            if disk.facts(&segment).unwrap().is_none() {
                continue;
            }
            disk.remove(&segment).unwrap();
            if is_marked {
                let opened = LogDirectory::open(Arc::new(disk.after_kill(1)), directory).unwrap();
                opened.find_inheritance().unwrap().partitions[0].accept(disk).unwrap();
            }
        }
    }
    archive.settle();
    archive
}

#[test]
fn a_broker_without_a_store_starts_at_the_first_segment_before_any_maintenance() {
    let properties = "remote.log.storage.system.enable=false\nlog.initial.task.delay.ms=3600000";
    without_first_segment(&BROKERS, properties, false).check_from(16);
}

#[test]
fn a_partition_that_was_taken_for_tiered_heals_and_expires() {
    for (has_store, is_marked) in [(false, true), (true, true), (true, false)] {
        let mut archive =
            without_first_segment(&BROKERS, &format!("remote.log.storage.system.enable={has_store}"), is_marked);
        archive.check_from(16);
        archive.configure(OF_TOPIC, TOPIC, "retention.ms=1");
        archive.until(|archive| archive.offset(EARLIEST) == 40);
    }
}

#[test]
fn a_follower_heals_while_its_leader_has_the_records() {
    let mut archive = without_first_segment(&[3], "", true);
    assert_eq!(archive.read(3, 1), Err(ErrorCode::OffsetOutOfRange));
    assert_eq!(archive.offset(EARLIEST), 1);
}
