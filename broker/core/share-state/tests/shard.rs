//! The share coordinator's rules, and its log under random requests, snapshots and pruning.

#![allow(clippy::unwrap_used, reason = "a test may fail by it")]

use std::collections::BTreeMap;

use ottla_replicated::Machine;
use ottla_share_state::record::Change;
use ottla_share_state::{Record, Request, Settings, Shard, ShareKey, ShareState, StateBatch};
use ottla_vocabulary::{GroupId, LeaderEpoch, Offset, PartitionIndex, Timestamp, TopicId, Uuid};
use ottla_wire::ErrorCode;

/// There is room for three share partitions.
const SETTINGS: Settings = Settings { updates_per_snapshot: 3, bytes_max: 700 };

struct World {
    shard: Shard,
    log: Vec<Record>,
}

impl World {
    fn new() -> World {
        World { shard: Shard::new(SETTINGS), log: Vec::new() }
    }

    fn ask(&mut self, partition: i32, request: &Request) -> Result<ShareState, ErrorCode> {
        let decision =
            self.shard.decide(Timestamp(7), &key(partition), (partition < 9).then_some(LeaderEpoch(0)), request);
        self.append(decision.records);
        decision.reply.map_err(|refusal| refusal.code)
    }

    fn append(&mut self, records: Vec<Record>) {
        for record in records {
            self.shard.replay(self.end(), &record).unwrap();
            self.log.push(record);
        }
    }

    fn end(&self) -> Offset {
        Offset(self.log.len() as i64)
    }

    fn snapshot_cold(&mut self, before: Offset) {
        self.append(self.shard.decide_cold_snapshots(Timestamp(8), before, self.end()));
    }

    fn replayed_from(&self, start: i64) -> Shard {
        let mut shard = Shard::new(SETTINGS);
        for (offset, record) in (0..).zip(&self.log).skip(start as usize) {
            let (key, value) = record.to_bytes().unwrap();
            shard.replay(Offset(offset), &Record::from_bytes(&key, value.as_deref()).unwrap().unwrap()).unwrap();
        }
        shard
    }
}

fn key(partition: i32) -> ShareKey {
    ShareKey { group: GroupId::new("a:b"), topic_id: TopicId(Uuid::ONE), partition: PartitionIndex(partition) }
}

fn initialize(state_epoch: i32, start: i64) -> Request {
    Request::Initialize { state_epoch, start_offset: Offset(start) }
}

fn write(state_epoch: i32, leader_epoch: i32, start: i64, delivery_complete_count: i32) -> Request {
    let (leader_epoch, start_offset) = (LeaderEpoch(leader_epoch), Offset(start));
    Request::Write(ShareState { state_epoch, leader_epoch, start_offset, delivery_complete_count, ..ShareState::UNSET })
}

#[test]
fn stale_requests_do_not_change_the_state() {
    use ErrorCode::{FencedLeaderEpoch, FencedStateEpoch, InvalidRequest};

    let (mut world, read) = (World::new(), |epoch| Request::Read(LeaderEpoch(epoch)));
    // Each request with its error, and the start offset and count of finished records after it.
    for (request, error, after) in [
        (read(0), Some(InvalidRequest), (-1, -1)),
        (write(2, 0, 5, 0), Some(InvalidRequest), (-1, -1)),
        (initialize(2, -1), None, (-1, -1)),
        (write(2, 0, 5, 3), Some(FencedStateEpoch), (-1, -1)),
        (read(0), None, (-1, -1)),
        (write(2, 0, 5, 3), None, (5, 3)),
        (initialize(2, -1), None, (5, 3)),
        (write(2, 0, 5, 2), None, (5, 3)),
        (write(2, 0, 4, 9), None, (5, 3)),
        (read(1), None, (5, 3)),
        (read(0), Some(FencedLeaderEpoch), (5, 3)),
        (write(2, 0, 8, 1), Some(FencedLeaderEpoch), (5, 3)),
        (write(2, 1, 8, 1), None, (8, 1)),
        (initialize(3, 2), None, (2, 0)),
        (initialize(2, 7), Some(FencedStateEpoch), (2, 0)),
        (write(2, 1, 9, 0), Some(FencedStateEpoch), (2, 0)),
        (Request::Delete, None, (-1, -1)),
        (initialize(2, 0), None, (0, 0)),
        (read(0), None, (0, 0)),
        (write(3, 1, 9, 0), Some(FencedStateEpoch), (0, 0)),
    ] {
        assert_eq!(world.ask(0, &request).err(), error, "{request:?}");
        let state = world.ask(0, &Request::Summarize).unwrap();
        assert_eq!((state.start_offset.0, state.delivery_complete_count), after, "{request:?}");
    }
}

#[test]
fn a_delayed_copy_of_a_reset_makes_no_record_return() {
    let mut world = World::new();
    let requests = [initialize(2, 4), initialize(2, 4), Request::Read(LeaderEpoch(0)), write(2, 0, 9, 0)];
    requests.iter().for_each(|request| drop(world.ask(0, request).unwrap()));
    world.snapshot_cold(world.end());
    world.shard = world.replayed_from(world.end().0 - 1);
    assert_eq!(world.ask(0, &initialize(2, 4)), Err(ErrorCode::FencedStateEpoch));
    assert_eq!(world.ask(0, &Request::Summarize).unwrap().start_offset, Offset(9));
    world.ask(0, &initialize(2, 5)).unwrap();
    assert_eq!(world.ask(0, &Request::Summarize).unwrap().start_offset, Offset(5), "another offset is another reset");
}

#[test]
fn a_state_is_rewound_once_for_each_log_epoch() {
    let (mut world, leader_epoch) = (World::new(), LeaderEpoch(2));
    world.ask(0, &initialize(1, 5)).unwrap();
    let mut state = ShareState { leader_epoch, ..world.ask(0, &Request::Read(leader_epoch)).unwrap() };
    let batch = |first, last| StateBatch { first: Offset(first), last: Offset(last), state: 2, delivery_count: 1 };
    state.batches = vec![batch(6, 8), batch(10, 11)];
    world.ask(0, &Request::Write(state.clone())).unwrap();
    assert_eq!(world.ask(0, &Request::Read(leader_epoch)).unwrap().log_epoch, LeaderEpoch(0));
    state.truncate(Offset(8));
    state.log_epoch = leader_epoch;
    world.ask(0, &Request::Rewind(state.clone())).unwrap();
    assert_eq!(world.ask(0, &Request::Read(leader_epoch)).unwrap().batches, [batch(6, 7)]);
    world.ask(0, &Request::Write(ShareState { start_offset: Offset(9), ..state.clone() })).unwrap();
    world.ask(0, &Request::Rewind(state)).unwrap();
    assert_eq!(world.ask(0, &Request::Summarize).unwrap().start_offset, Offset(9));
    assert_eq!(world.replayed_from(0), world.shard);
}

#[test]
fn only_existing_partitions_are_stored_and_only_as_many_as_fit() {
    let mut world = World::new();
    assert_eq!(world.ask(9, &initialize(1, 0)), Err(ErrorCode::UnknownTopicOrPartition));
    let errors = [0, 1, 2, 3, 0].map(|partition| world.ask(partition, &initialize(1, 0)).err());
    assert_eq!(errors, [None, None, None, Some(ErrorCode::PolicyViolation), None]);
    assert_eq!(world.shard.decide_cleanup(|_| true), []);
    world.append(world.shard.decide_cleanup(|_| false));
    assert_eq!(world.shard, Shard::new(SETTINGS));
}

#[test]
fn snapshots_free_the_log_and_then_stop() {
    let mut world = World::new();
    world.ask(0, &initialize(1, 0)).unwrap();
    world.ask(1, &initialize(1, 0)).unwrap();
    world.ask(1, &Request::Read(LeaderEpoch(0))).unwrap();
    (0..4).for_each(|start| drop(world.ask(1, &write(1, 0, start, 0))));
    let kinds = world.log.iter().map(|record| if let Change::Snapshot(_) = record.change { 'S' } else { 'u' });
    assert_eq!(String::from_iter(kinds), "SSuuuSu");
    for (cold_before, needed) in [(0, 0..7), (5, 5..8), (8, 8..10), (10, 8..10)] {
        world.snapshot_cold(Offset(cold_before));
        assert_eq!(world.shard.first_needed().unwrap().0..world.end().0, needed);
    }
}

#[test]
fn each_offset_keeps_its_highest_state_in_every_pruned_log() {
    for seed in 0..100 {
        let (mut world, mut random) = (World::new(), fastrand::Rng::with_seed(seed));
        let mut models = BTreeMap::<i32, (i64, BTreeMap<i64, (i16, i8)>)>::new();
        for _ in 0..60 {
            let partition = random.i32(0..3);
            let (start, model) = models.entry(partition).or_insert_with(|| {
                world.ask(partition, &initialize(0, 0)).unwrap();
                world.ask(partition, &Request::Read(LeaderEpoch(0))).unwrap();
                Default::default()
            });
            let batches = Vec::from_iter((0..3).map(|_| {
                let first = Offset(*start + random.i64(-4..30));
                let last = Offset(first.0 + random.i64(-1..6));
                StateBatch { first, last, state: random.i8(0..3) * 2, delivery_count: random.i16(1..3) }
            }));
            for (offset, rank) in by_offset(&batches) {
                model.entry(offset).and_modify(|known| *known = rank.max(*known)).or_insert(rank);
            }
            let start_offset = Offset(*start + random.i64(-1..3));
            *start = start_offset.0.max(*start);
            model.retain(|offset, _| *start <= *offset);
            world.ask(partition, &Request::Write(ShareState { start_offset, batches, ..ShareState::UNSET })).unwrap();

            let stored = world.ask(partition, &Request::Read(LeaderEpoch(0))).unwrap().batches;
            let expected = Vec::from_iter(model.clone());
            assert_eq!(Vec::from_iter(by_offset(&stored)), expected, "seed {seed}");
            assert_eq!(stored.len(), expected.chunk_by(|one, next| (one.0 + 1, one.1) == *next).count(), "seed {seed}");
            match random.u8(0..12) {
                0 => drop((world.ask(partition, &Request::Delete), models.remove(&partition))),
                1 => world.snapshot_cold(Offset(random.i64(0..=world.end().0))),
                _ => {}
            }
            let needed = world.shard.first_needed().unwrap_or(world.end()).0;
            assert_eq!(world.replayed_from((needed - random.i64(0..4)).max(0)), world.shard, "seed {seed}");
        }
    }
}

fn by_offset(batches: &[StateBatch]) -> impl Iterator<Item = (i64, (i16, i8))> {
    batches.iter().flat_map(|one| (one.first.0..=one.last.0).map(|offset| (offset, (one.delivery_count, one.state))))
}

#[test]
fn keys_are_written_as_kafka_hashes_them() {
    assert_eq!(key(3).to_string(), "a:b:AAAAAAAAAAAAAAAAAAAAAQ:3");
    assert_eq!(ShareKey::parse(&key(3).to_string()), Some(key(3)));
    for invalid in ["a", "a:x:3", " :AAAAAAAAAAAAAAAAAAAAAQ:3", "a:AAAAAAAAAAAAAAAAAAAAAQ:x"] {
        assert_eq!(ShareKey::parse(invalid), None);
    }
}

#[test]
fn records_of_a_later_kafka_are_skipped_and_damaged_ones_are_refused() {
    assert_eq!(Record::from_bytes(&[0, 9, 1], None), Ok(None));
    assert!(Record::from_bytes(&[0, 1, 1], None).is_err());
}
