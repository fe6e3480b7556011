//! Records that must survive a power loss: synced ones, and those older than `flush.ms`.

use ottla_simulation::SimulatedDisk;
use ottla_wire::delete_records_request::{DeleteRecordsPartition, DeleteRecordsTopic};
use ottla_wire::offset_commit_request::{OffsetCommitRequestPartition, OffsetCommitRequestTopic};
use ottla_wire::{
    DeleteRecordsRequest, ErrorCode, FindCoordinatorRequest, FindCoordinatorResponse, OffsetCommitRequest,
    OffsetCommitResponse, OffsetFetchRequest, OffsetFetchResponse,
};

use crate::world::{World, batch, produced, read};

/// Each seed loses different parts of the unsynced data.
const SEEDS: std::ops::Range<u64> = 0..10;

impl World {
    /// Waits until a group has a coordinator.
    pub(crate) fn find_coordinator(&self, group: &str) {
        let request = FindCoordinatorRequest { key: group.into(), key_type: 0, ..Default::default() };
        for _ in 0..100 {
            let coming = self.send(&request, 3);
            self.pass(100);
            let answer = coming.take().expect("it is answered");
            if read::<FindCoordinatorResponse<'_>>(&answer, 3).error_code == 0 {
                return;
            }
        }
        panic!("{group} has no coordinator");
    }

    /// Commits an offset of the topic `flights`.
    pub(crate) fn commit(&self, group: &str, offset: i64) {
        let partition = OffsetCommitRequestPartition { committed_offset: offset, ..Default::default() };
        let topic = OffsetCommitRequestTopic {
            name: "flights".into(),
            partitions: vec![partition].into(),
            ..OffsetCommitRequestTopic::default()
        };
        let request = OffsetCommitRequest {
            group_id: group.into(),
            generation_id_or_member_epoch: -1,
            topics: vec![topic].into(),
            ..OffsetCommitRequest::default()
        };
        let answer = self.send(&request, 8).take().expect("it is answered at once");
        let response = read::<OffsetCommitResponse<'_>>(&answer, 8);
        let code = response.topics.iter().next().unwrap().partitions.iter().next().unwrap().error_code;
        assert_eq!(ErrorCode::from_code(code), ErrorCode::None);
    }

    fn committed(&self, group: &str) -> Option<i64> {
        let request = OffsetFetchRequest { group_id: group.into(), topics: None, ..OffsetFetchRequest::default() };
        let answer = self.send(&request, 7).take().expect("it is answered at once");
        let response = read::<OffsetFetchResponse<'_>>(&answer, 7);
        assert_eq!(ErrorCode::from_code(response.error_code), ErrorCode::None);
        Some(response.topics.iter().next()?.partitions.iter().next()?.committed_offset)
    }
}

#[test]
fn compaction_keeps_the_offsets_topic_short_and_loses_no_offset() {
    let world = World::open(SimulatedDisk::new(1));
    world.create("flights", &[]).take().expect("it is made at once");
    world.find_coordinator("idle");
    world.commit("idle", 7);
    world.pass(310_000); // the recovery point has passed it
    (0..100).for_each(|offset| world.commit("busy", offset));
    assert!(5 < world.kilobytes("__consumer_offsets"));
    world.pass(32_000);
    assert_eq!(world.kilobytes("__consumer_offsets"), 0, "far below a full segment, it is rolled and compacted");
    for seed in SEEDS {
        let after = World::open(world.disk.after_power_loss(seed));
        after.find_coordinator("idle");
        assert_eq!(after.committed("idle"), Some(7), "seed {seed}");
        assert_eq!(after.committed("busy"), Some(99), "seed {seed}");
    }
}

#[test]
fn records_whose_deletion_was_acknowledged_do_not_come_back() {
    let world = World::open(SimulatedDisk::new(1));
    world.create("flights", &[("flush.messages", "1")]).take().expect("it is made at once");
    (0..3)
        .for_each(|sequence| assert_eq!(produced(&world.produce("flights", &batch(sequence, b"x"))), ErrorCode::None));
    let partitions = vec![DeleteRecordsPartition { partition_index: 0, offset: 2 }].into();
    let topics = vec![DeleteRecordsTopic { name: "flights".into(), partitions }].into();
    world.send(&DeleteRecordsRequest { topics, timeout_ms: 1000 }, 2).take().expect("it is answered at once");
    for seed in SEEDS {
        let after = World::open(world.disk.after_power_loss(seed));
        assert_eq!(after.apis.node().metrics().partitions[0].log_start.0, 2, "seed {seed}");
    }
}

#[test]
fn a_record_that_begins_a_segment_is_synced_in_time() {
    let world = World::open(SimulatedDisk::new(1));
    let configs = [("flush.ms", "5000"), ("segment.bytes", "1048576")];
    world.create("flights", &configs).take().expect("it is made at once");
    for (sequence, bytes) in [(0, 1_000_000), (1, 100_000)] {
        assert_eq!(produced(&world.produce("flights", &batch(sequence, &vec![7; bytes]))), ErrorCode::None);
    }
    world.pass(7000);
    for seed in SEEDS {
        assert_eq!(World::open(world.disk.after_power_loss(seed)).log_end("flights"), 2, "seed {seed}");
    }
}
