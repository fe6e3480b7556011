//! A node that starts again on its disk.

use std::io::IoSlice;
use std::path::Path;
use std::sync::Arc;

use ottla_commit_log::Files;
use ottla_simulation::SimulatedDisk;
use ottla_vocabulary::{Duration, Offset, PartitionIndex};
use ottla_wire::ErrorCode;

use crate::world::{World, batch, produced};

/// Creates the topic `flights` and stops the node, which ends its leadership. Returns its disk.
fn stopped() -> SimulatedDisk {
    let world = World::open(SimulatedDisk::new(1));
    world.create("flights", &[("retention.ms", "-1")]).take().unwrap();
    let node = Arc::clone(world.apis.node());
    let stopping = world.runtime.start(async move { node.stop(Duration::from_secs(10)).await });
    world.pass(1000);
    assert!(stopping.take().expect("it stops").is_ok());
    world.disk.after_kill(1)
}

fn produce<const N: usize>(world: &World, sequences: [i32; N]) -> [ErrorCode; N] {
    sequences.map(|sequence| produced(&world.produce("flights", &batch(sequence, b"a"))))
}

#[test]
fn a_new_leader_lets_no_batch_overtake_one_that_went_to_the_old_leader() {
    // The second producer has written before, and the log has forgotten it.
    for first in [0, 40] {
        let world = World::open(stopped());
        assert_eq!(produce(&world, [first + 1, first + 2]), [ErrorCode::NotEnoughReplicas; 2]);
        assert_eq!(produce(&world, [first, first + 1, first + 2]), [ErrorCode::None; 3]);
        assert_eq!(world.log_end("flights"), 3);
    }
}

#[test]
fn a_new_leader_accepts_the_retry_of_a_producer_that_it_has_forgotten() {
    let world = World::open(stopped());
    assert_eq!(produce(&world, [40, 40, 41]), [ErrorCode::NotEnoughReplicas, ErrorCode::None, ErrorCode::None]);
}

#[test]
fn a_partition_with_messages_from_before_kafka_0_11_opens() {
    let disk = stopped();
    let file = disk.file(Path::new("/data/flights-0/00000000000000000000.log"));
    file.write_at(0, &[IoSlice::new(include_bytes!("../log/legacy/format-0.bin"))]).unwrap();
    file.sync().unwrap();
    let world = World::open(disk);
    assert_eq!((produce(&world, [0]), world.log_end("flights")), ([ErrorCode::None], 9));
}

#[test]
fn an_empty_log_is_not_reported_as_having_records_wherever_it_ends() {
    let world = World::open(stopped());
    let node = world.apis.node();
    assert_eq!((produce(&world, [0]), node.replicas.folders.with_records().len()), ([ErrorCode::None], 1));
    let topic = node.image().topics.by_text("flights").unwrap().id;
    let partition = node.replicas.get(topic, PartitionIndex(0)).unwrap();
    assert_eq!(partition.delete_records(Offset(1)), Ok(Offset(1)));
    assert!(node.replicas.folders.with_records().is_empty());
}
