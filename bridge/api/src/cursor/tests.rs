//! A consumer with a simulated broker and HTTP client, under any order of limits, lost responses, commits and crashes.

use std::collections::BTreeSet;

use ottla_vocabulary::{Offset, Timestamp};
use proptest::prelude::*;
use serde_json::Value;

use super::*;

const PARTITIONS: i32 = 2;
const END: i64 = 24;
const UNLIMITED: Limits = Limits { records_max: 500, bytes_max: usize::MAX };

/// The content of an offset.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Slot {
    Json(usize),
    NotJson,
    /// A transaction marker, or a compacted record.
    Gap,
}

#[derive(Clone, Debug)]
enum Step {
    Fetch(i32, i64),
    Poll {
        limits: Limits,
        arrives: bool,
    },
    /// A stream sends events in intervals, of which the last `lost` are lost. The client may reconnect with its last event id.
    Stream {
        intervals: Vec<Limits>,
        lost: usize,
        has_id: bool,
    },
    /// The consumer gives up what it has fetched ahead.
    Park,
    Commit,
    /// The client commits the offsets of what it has seen.
    Acknowledge,
    Crash,
}

struct World {
    log: Vec<Slot>,
    cursor: Cursor,
    fetched: Offsets,
    committed: Offsets,
    seen: Vec<(i32, i64)>,
    /// Whether duplicates are allowed.
    has_failed: bool,
}

fn name(partition: i32) -> PartitionName {
    ("t".to_owned(), partition)
}

fn record(partition: i32, offset: i64, slot: Slot) -> Option<Record> {
    let value = match slot {
        Slot::Json(bytes) => format!("\"{}\"", "x".repeat(bytes)),
        Slot::NotJson => "{".to_owned(),
        Slot::Gap => return None,
    };
    let (offset, timestamp, value) = (Offset(offset), Timestamp(0), Some(value.into_bytes()));
    Some(Record { topic: "t".into(), partition, offset, timestamp, key: None, value, headers: Vec::new() })
}

impl World {
    fn fetch(&mut self, partition: i32, count: i64) {
        let from = self.fetched[&name(partition)].0;
        let to = END.min(from + count);
        self.cursor.receive((from..to).filter_map(|offset| record(partition, offset, self.log[offset as usize])));
        self.fetched.insert(name(partition), Offset(to));
    }

    fn offer(&mut self, format: Format, limits: Limits) -> Vec<(i32, i64)> {
        let Ok(offer) = self.cursor.offer(format, limits) else { return Vec::new() };
        let records: Vec<Value> = serde_json::from_slice(&offer.body).unwrap();
        assert!(records.len() <= limits.records_max && (records.is_empty() || offer.body.len() <= limits.bytes_max));
        records.iter().map(|one| (one["partition"].as_i64().unwrap() as i32, one["offset"].as_i64().unwrap())).collect()
    }

    fn resume(&mut self, offsets: &Offsets) {
        let seeks = self.cursor.resume(offsets, self.fetched.clone());
        self.fetched.extend(seeks);
    }

    fn take(&mut self, step: Step) {
        match step {
            Step::Fetch(partition, count) => self.fetch(partition, count),
            Step::Poll { limits, arrives } => {
                let records = self.offer(Format::Json, limits);
                if arrives {
                    self.seen.extend(records);
                    self.cursor.confirm();
                }
                self.resume(&Offsets::new());
            }
            Step::Stream { intervals, lost, has_id } => {
                let (mut id, last) = (Offsets::new(), intervals.len().saturating_sub(lost));
                for (index, limits) in intervals.into_iter().enumerate() {
                    let records = self.offer(Format::Json, limits);
                    self.cursor.confirm_older(lost);
                    if index < last {
                        self.seen.extend(records);
                        id = self.cursor.sent(self.fetched.clone());
                    }
                }
                self.resume(&if has_id { id } else { Offsets::new() });
            }
            Step::Park => {
                self.fetched = self.cursor.drop_backlog(self.fetched.clone());
                assert_eq!(self.cursor.memory_bytes(), 0);
            }
            Step::Commit => self.committed = self.cursor.confirmed(self.fetched.clone()),
            Step::Acknowledge => {
                let next = self.seen.iter().map(|(partition, offset)| (name(*partition), Offset(offset + 1))).collect();
                let lost = self.offer(Format::Json, UNLIMITED);
                self.cursor.confirm_before(&next, self.fetched.clone());
                self.check();
                self.has_failed |= !lost.is_empty();
                self.resume(&Offsets::new());
            }
            Step::Crash => {
                (self.cursor, self.fetched, self.has_failed) = (Cursor::default(), self.committed.clone(), true);
            }
        }
    }

    fn check(&self) {
        for (partition, position) in
            self.cursor.confirmed(self.fetched.clone()).into_iter().chain(self.committed.clone())
        {
            for offset in (0..position.0).filter(|offset| self.log[*offset as usize] != Slot::Gap) {
                assert!(self.seen.contains(&(partition.1, offset)), "{partition:?} has passed {offset}");
            }
        }
    }
}

fn step() -> impl Strategy<Value = Step> {
    let limits = || (1usize..6, 0usize..500).prop_map(|(records_max, bytes_max)| Limits { records_max, bytes_max });
    let stream = (prop::collection::vec(limits(), 1..6), 1usize..4, any::<bool>());
    prop_oneof![
        6 => (0..PARTITIONS, 1i64..6).prop_map(|(partition, count)| Step::Fetch(partition, count)),
        6 => (limits(), any::<bool>()).prop_map(|(limits, arrives)| Step::Poll { limits, arrives }),
        2 => stream.prop_map(|(intervals, lost, has_id)| Step::Stream { intervals, lost, has_id }),
        1 => Just(Step::Park),
        2 => Just(Step::Commit),
        1 => Just(Step::Acknowledge),
        1 => Just(Step::Crash),
    ]
}

proptest! {
    #[test]
    fn each_record_is_delivered_or_still_ahead(
        log in prop::collection::vec(
            prop_oneof![20 => (0usize..150).prop_map(Slot::Json), 1 => Just(Slot::NotJson), 4 => Just(Slot::Gap)],
            END as usize,
        ),
        steps in prop::collection::vec(step(), 0..50),
    ) {
        let start: Offsets = (0..PARTITIONS).map(|partition| (name(partition), Offset(0))).collect();
        let (fetched, committed) = (start.clone(), start);
        let mut world = World { log, cursor: Cursor::default(), fetched, committed, seen: Vec::new(), has_failed: false };
        for step in steps {
            world.take(step);
            world.check();
        }
        (0..PARTITIONS).for_each(|partition| world.fetch(partition, END));
        let rest = world.offer(Format::Binary, UNLIMITED);
        world.seen.extend(rest);
        let count = PARTITIONS as usize * world.log.iter().filter(|slot| **slot != Slot::Gap).count();
        prop_assert_eq!(BTreeSet::from_iter(&world.seen).len(), count);
        prop_assert!(world.has_failed || world.seen.len() == count, "duplicates without a crash");
    }
}

#[test]
fn a_record_that_cannot_be_delivered_is_named_and_can_be_skipped() {
    let mut cursor = Cursor::default();
    cursor.receive([(0, Slot::Json(1)), (1, Slot::NotJson)].into_iter().filter_map(|(at, slot)| record(0, at, slot)));
    let expected = br#"[{"topic":"t","key":null,"value":"x","partition":0,"offset":0,"timestamp":0}]"#;
    let failure = cursor.offer(Format::Json, Limits { bytes_max: 10, ..UNLIMITED }).unwrap_err();
    assert!(failure.status == 422 && failure.message.contains(&format!("at least {}", expected.len())), "{failure:?}");
    assert_eq!(cursor.offer(Format::Json, Limits { bytes_max: expected.len(), ..UNLIMITED }).unwrap().body, expected);
    let failure = cursor.offer(Format::Json, UNLIMITED).unwrap_err();
    assert!(failure.status == 406 && failure.message.contains("offset 1 in partition 0 of topic t"), "{failure:?}");
    let past = Offsets::from([(name(0), Offset(2))]);
    assert_eq!(cursor.seek(past.clone(), past.clone()), past);
    assert!(!cursor.has_records());
}
