//! What a loss of power must leave: records that were synced, and those whose `flush.ms` is over.

use ottla_simulation::SimulatedDisk;
use ottla_wire::offset_commit_request::{OffsetCommitRequestPartition, OffsetCommitRequestTopic};
use ottla_wire::{
    ErrorCode, FindCoordinatorRequest, FindCoordinatorResponse, OffsetCommitRequest, OffsetCommitResponse,
    OffsetFetchRequest, OffsetFetchResponse,
};

use crate::world::{World, batch, produced, read};

/// How the power goes: each seed loses other parts of what was not synced.
const SEEDS: std::ops::Range<u64> = 0..10;

impl World {
    /// Waits until a group has a coordinator.
    fn find_coordinator(&self, group: &str) {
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
    fn commit(&self, group: &str, offset: i64) {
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
fn a_committed_offset_survives_once_it_is_on_disk() {
    let world = World::open(SimulatedDisk::new(1));
    world.create("flights", &[]).take().expect("it is made at once");
    world.find_coordinator("idle");
    world.commit("idle", 7);
    world.pass(310_000); // the recovery point has passed it
    (0..20).for_each(|offset| world.commit("busy", offset));
    for seed in SEEDS {
        let after = World::open(world.disk.after_power_loss(seed));
        after.find_coordinator("idle");
        assert_eq!(after.committed("idle"), Some(7), "seed {seed}");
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
