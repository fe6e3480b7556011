//! The rules of delivery, and a comparison of a window with a list that has one entry for each offset.

#![expect(clippy::unwrap_used, reason = "a test may fail by it")]

use std::collections::BTreeMap;

use ottla_config::broker::delivery::DeliveryRules;
use ottla_delivery::{AcknowledgeError, Acknowledgements, Batch, Demand, Outcome, SavedRun, Window};
use ottla_vocabulary::{Duration, Instant, Offset};
use proptest::prelude::*;

/// A window on an endless log whose batches have ten records.
struct Queue {
    window: Window,
    rules: DeliveryRules,
    now: Instant,
}

impl Queue {
    fn new(rules: DeliveryRules) -> Queue {
        Queue { window: Window::starting_at(Offset::ZERO), rules, now: Instant::default() }
    }

    /// Returns the start, the end and the delivery count of each acquired range.
    fn fetch(&mut self, member: &str, records_max: i64, is_strict: bool) -> Vec<(i64, i64, i16)> {
        let Some(wanted) = self.window.wanted(records_max, &self.rules) else { return Vec::new() };
        let batches = (wanted.start / 10..=(wanted.end - 1) / 10)
            .map(|at| Batch { offsets: at * 10..at * 10 + 10, is_visible: true });
        let demand = Demand { member: member.into(), records_max, is_strict, batch_size: 20, has_records: false };
        let acquired =
            self.window.acquire(Offset(wanted.start), &batches.collect::<Vec<_>>(), &demand, &self.rules, self.now);
        acquired.iter().map(|one| (one.offsets.start, one.offsets.end, one.deliveries)).collect()
    }

    fn acknowledge(&mut self, member: &str, start: i64, end: i64, outcome: Outcome) -> Result<(), AcknowledgeError> {
        let mut all = Acknowledgements::default();
        all.push(start, end - 1, &[outcome as i8], true).unwrap();
        self.window.acknowledge(member, &all, &self.rules, self.now).map(drop)
    }
}

#[test]
fn a_member_gets_whole_batches_unless_its_limit_is_strict() {
    let mut queue = Queue::new(DeliveryRules::default());
    assert_eq!(queue.fetch("a", 3, true), [(0, 3, 1)]);
    assert_eq!(queue.fetch("b", 3, false), [(3, 10, 1)]);
    assert_eq!(queue.fetch("c", 25, false), [(10, 30, 1), (30, 40, 1)]);
    queue.acknowledge("a", 1, 2, Outcome::Release).unwrap();
    assert_eq!(queue.fetch("b", 3, true), [(1, 2, 2), (40, 42, 1)]);
}

#[test]
fn an_unfinished_record_holds_back_new_ones_but_not_redeliveries() {
    let mut queue = Queue::new(DeliveryRules { locks_max: 15, ..Default::default() });
    assert_eq!(queue.fetch("a", 500, false), [(0, 20, 1)]);
    queue.acknowledge("a", 1, 19, Outcome::Accept).unwrap();
    assert_eq!(queue.fetch("b", 500, false), []);
    queue.acknowledge("a", 19, 20, Outcome::Release).unwrap();
    assert_eq!(queue.fetch("b", 500, false), [(19, 20, 2)]);
    queue.acknowledge("a", 0, 1, Outcome::Accept).unwrap();
    assert_eq!(queue.fetch("a", 500, true), [(20, 34, 1)]);
}

#[test]
fn a_record_that_crashes_its_consumers_fails_alone() {
    let mut queue = Queue::new(DeliveryRules { dead_letter_topic: Some("dlq.t".to_owned()), ..Default::default() });
    for _ in 0..20 {
        let [(start, end, _), ..] = queue.fetch("a", 10, true)[..] else { break };
        if !(start..end).contains(&7) {
            queue.acknowledge("a", start, end, Outcome::Accept).unwrap();
        }
        queue.window.release("a", &queue.rules);
    }
    assert_eq!(queue.window.dead_letters(), [], "its failure is not saved yet");
    queue.window.on_saved(queue.window.revision());
    let letters = queue.window.dead_letters();
    assert_eq!(letters.iter().map(|one| (one.offsets.clone(), one.deliveries)).collect::<Vec<_>>(), [(7..8, 5)]);
    assert_eq!(queue.window.start(), Offset(7));
    queue.window.archive(&letters, Offset(8));
    assert!(Offset(10) < queue.window.start());
}

#[test]
fn gaps_are_skipped_and_a_huge_batch_is_split() {
    let Queue { mut window, rules, now } = Queue::new(DeliveryRules::default());
    let batches =
        [Batch { offsets: 5..1_000_000, is_visible: false }, Batch { offsets: 2_000_000..3_000_000, is_visible: true }];
    let demand = Demand { member: "a".into(), records_max: 1, is_strict: false, batch_size: 1, has_records: false };
    assert_eq!(window.acquire(Offset::ZERO, &batches, &demand, &rules, now)[0].offsets, 2_000_000..2_020_000);
    assert_eq!(window.changes().unwrap().start, Offset(2_000_000));
}

#[test]
fn alternating_acknowledgements_fit_in_the_memory_of_their_locks() {
    let mut queue = Queue::new(DeliveryRules::default());
    assert_eq!(queue.window.affordable(0), 16);
    queue.fetch("a", queue.window.affordable(10_000), true);
    let reserved = queue.window.bytes();
    assert!((9_000..=10_000).contains(&reserved));
    for offset in (0..100).step_by(2) {
        queue.acknowledge("a", offset, offset + 1, Outcome::Release).unwrap();
    }
    assert_eq!(queue.window.bytes(), reserved);
    assert_eq!(queue.window.affordable(0), 50, "only redeliveries");
}

#[test]
fn malformed_acknowledgements_are_refused() {
    for (first, last, types) in [
        (-1, 0, &[1][..]),
        (3, 2, &[1]),
        (0, i64::MAX, &[1]),
        (0, 2, &[1, 1]),
        (0, 0, &[]),
        (0, 0, &[4]),
        (0, 0, &[-1]),
    ] {
        assert!(Acknowledgements::default().push(first, last, types, false).is_err(), "{first} {last} {types:?}");
    }
}

/// One offset of the model.
#[derive(Clone, Copy, Debug, Default)]
struct Entry {
    deliveries: i16,
    lock: Option<(&'static str, Instant)>,
    is_complete: bool,
}

impl Entry {
    fn release(&mut self) {
        (self.lock, self.is_complete) = (None, 5 <= self.deliveries);
    }
}

proptest! {
    #[test]
    fn a_window_agrees_with_a_list_of_offsets(steps in prop::collection::vec((0..12usize, any::<bool>(), 0..30i64, 1..12i64), 0..200)) {
        let mut queue = Queue::new(DeliveryRules { locks_max: 25, ..Default::default() });
        let (mut model, mut stored, mut stored_start) = (vec![Entry::default(); 5000], BTreeMap::new(), Offset::ZERO);
        for (kind, is_first, ahead, count) in steps {
            let (member, until) = (if is_first { "a" } else { "b" }, queue.now + queue.rules.lock_duration);
            let start = queue.window.start().0;
            match kind {
                0..5 => {
                    let (first, outcome) = (start + (ahead - 10).max(0), Outcome::ALL[kind]);
                    let entries = &mut model[first as usize..][..count as usize];
                    let holds = entries.iter().all(|entry| entry.lock.is_some_and(|lock| lock.0 == member));
                    prop_assert_eq!(queue.acknowledge(member, first, first + count, outcome).is_ok(), holds);
                    entries.iter_mut().filter(|_| holds).for_each(|entry| match outcome {
                        Outcome::Release => entry.release(),
                        Outcome::Renew => entry.lock = Some((member, until)),
                        _ => (entry.lock, entry.is_complete) = (None, true),
                    });
                }
                5..9 => {
                    let acquired = queue.fetch(member, count, kind < 7);
                    let free = model.iter().position(|entry| entry.lock.is_none() && !entry.is_complete).unwrap() as i64;
                    prop_assert!(start + 25 <= free || acquired[0].0 == free);
                    prop_assert!(7 <= kind || acquired.iter().map(|one| one.1 - one.0).sum::<i64>() <= count);
                    for (first, end, deliveries) in acquired {
                        for entry in &mut model[first as usize..end as usize] {
                            prop_assert!(entry.lock.is_none() && !entry.is_complete && entry.deliveries + 1 == deliveries);
                            (entry.lock, entry.deliveries) = (Some((member, until)), deliveries);
                        }
                    }
                }
                9 => {
                    queue.now = queue.now + Duration::from_secs(ahead as u64);
                    queue.window.expire(&queue.rules, queue.now);
                    model.iter_mut().filter(|entry| entry.lock.is_some_and(|lock| lock.1 <= queue.now)).for_each(Entry::release);
                }
                _ => {
                    if let Some(changes) = queue.window.changes() {
                        for run in changes.runs {
                            stored.extend(run.offsets.clone().map(|at| (at, SavedRun { offsets: at..at + 1, ..run })));
                        }
                        prop_assert_eq!(changes.complete as usize, model[start as usize..].iter().filter(|entry| entry.is_complete).count());
                        stored_start = changes.start;
                        queue.window.on_saved(changes.revision);
                    }
                    // A new leader knows everything but the deliveries that are under way.
                    if kind == 11 && is_first {
                        queue.window.restore(stored_start, &stored.values().cloned().collect::<Vec<_>>(), &queue.rules);
                        model.iter_mut().for_each(|entry| entry.deliveries -= i16::from(entry.lock.take().is_some()));
                    }
                }
            }
            prop_assert_eq!(Some(queue.window.start().0 as usize), model.iter().position(|entry| !entry.is_complete));
        }
    }
}
