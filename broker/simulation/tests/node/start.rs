//! Starting a node while a disk operation fails.

use std::sync::Arc;

use ottla_simulation::{Fault, SimulatedDisk};
use ottla_vocabulary::Duration;
use ottla_wire::list_offsets_request::{ListOffsetsPartition, ListOffsetsTopic};
use ottla_wire::{ErrorCode, ListOffsetsRequest, ListOffsetsResponse};

use crate::world::{World, batch, produced, read};

/// More disk operations than a start needs.
const OPERATIONS: u64 = 120;

impl World {
    /// Returns the end offset that consumers see in the first partition of a topic.
    fn latest(&self, topic: &str) -> Result<i64, ErrorCode> {
        let partition = ListOffsetsPartition { partition_index: 0, current_leader_epoch: -1, timestamp: -1 };
        let topic = ListOffsetsTopic { name: topic.to_owned().into(), partitions: vec![partition].into() };
        let topics = vec![topic].into();
        let request = ListOffsetsRequest { replica_id: -1, topics, ..ListOffsetsRequest::default() };
        let answer = self.send(&request, 7).take().expect("it is answered at once");
        let response = read::<ListOffsetsResponse<'_>>(&answer, 7);
        let reported = response.topics.iter().next().unwrap().partitions.iter().next().unwrap();
        if reported.error_code == 0 { Ok(reported.offset) } else { Err(ErrorCode::from_code(reported.error_code)) }
    }
}

#[test]
fn acknowledged_records_survive_a_disk_error_at_any_step_of_a_start() {
    let world = World::open(SimulatedDisk::new(1));
    world.create("flights", &[("flush.messages", "1")]).take().expect("it is made at once");
    assert_eq!(produced(&world.produce("flights", &batch(0, b"a"))), ErrorCode::None);
    // The stop hands the leadership over, and leaves a log that must be recovered.
    world.disk.plan(world.disk.operations(), Fault::Io);
    assert_eq!(produced(&world.produce("flights", &batch(1, b"b"))), ErrorCode::KafkaStorageError);
    let node = Arc::clone(world.apis.node());
    let stopping = world.runtime.start(async move { node.stop(Duration::from_secs(10)).await });
    world.pass(1000);
    assert!(stopping.take().expect("it stops").is_err());
    let disk = world.disk.after_kill(1);
    drop(world);
    let mut started = 0;
    for operation in 0..OPERATIONS {
        let disk = disk.after_kill(1);
        disk.plan(operation, Fault::Io);
        let Ok(world) = World::start(disk) else { continue }; // the metadata log was refused something
        world.pass(3000); // a log that could not be opened is opened now
        assert_eq!(world.latest("flights"), Ok(1), "operation {operation}");
        started += 1;
    }
    assert!(0 < started);
}
