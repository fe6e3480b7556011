//! Chooses the records for a fetch, and locks them for its member.

use std::ops::Range;
use std::sync::Arc;

use ottla_config::broker::delivery::DeliveryRules;
use ottla_vocabulary::{Instant, Offset};

use crate::window::{Delivery, Run, State, Window, length};

/// The most offsets in flight, even if a batch has more. This keeps the state of a partition well below 1 MiB.
const WINDOW_MAX: i64 = 20_000;

/// The offsets that may be in flight however short memory is, so that every queue makes progress.
const WINDOW_MIN: i64 = 16;

/// How many records a member wants.
#[derive(Clone, Debug)]
pub struct Demand {
    /// The member's id.
    pub member: Arc<str>,
    /// The number of records.
    pub records_max: i64,
    /// Whether that number is strict (KIP-1206). Otherwise the member also gets the rest of the last batch.
    pub is_strict: bool,
    /// The number of records after which a new batch starts a new [`Acquired`].
    pub batch_size: i64,
    /// Whether the response already has records of another partition, which rules out suspects.
    pub has_records: bool,
}

/// A batch of the log.
#[derive(Clone, Debug)]
pub struct Batch {
    /// Its offsets.
    pub offsets: Range<i64>,
    /// False for a marker, an empty batch, and an aborted batch that the group does not read.
    pub is_visible: bool,
}

/// Consecutive records that a member has locked.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Acquired {
    /// Their offsets.
    pub offsets: Range<i64>,
    /// The number of their deliveries, including this one.
    pub deliveries: i16,
}

impl Acquired {
    /// Returns whether these records have failed so often that no others may be delivered with them.
    pub fn is_suspect(&self, rules: &DeliveryRules) -> bool {
        suspects_max(&Delivery { count: self.deliveries - 1, ..Delivery::default() }, rules).is_some()
    }
}

impl Window {
    /// Returns the memory that it may need. Acknowledgements cannot be refused, and can give each record its own run.
    pub fn bytes(&self) -> usize {
        let in_flight = self.within(0..self.end().0);
        let runs = in_flight.map(|(offsets, delivery)| if delivery.state.is_complete() { 1 } else { length(&offsets) });
        (runs.sum::<i64>().min(WINDOW_MAX) as usize).max(self.runs.len()) * size_of::<Run>()
    }

    /// Returns how many records may be acquired with this much more memory. Redeliveries need none.
    pub fn affordable(&self, bytes: usize) -> i64 {
        let in_flight = self.start().0..self.end().0;
        let new = ((bytes / size_of::<Run>()) as i64).max(WINDOW_MIN - length(&in_flight));
        let available = self.within(in_flight).filter(|(_, delivery)| delivery.state == State::Available);
        new.saturating_add(available.map(|(offsets, _)| length(&offsets)).sum())
    }

    /// Returns the offsets that must be read to find this many available records. Returns `None` while all records that
    /// may be in flight are taken.
    pub fn wanted(&self, records: i64, rules: &DeliveryRules) -> Option<Range<i64>> {
        let limit = self.start().0.saturating_add(rules.locks_max.into()).max(self.end().0);
        let (mut wanted, mut left) = (None::<Range<i64>>, records);
        for (offsets, _) in self.within(0..limit).filter(|(_, delivery)| delivery.state == State::Available) {
            let taken = length(&offsets).min(left);
            if taken <= 0 || self.room(offsets.start, rules) == 0 {
                break;
            }
            wanted.get_or_insert(offsets.clone()).end = offsets.start + taken;
            left -= taken;
        }
        wanted
    }

    /// Returns how many records may be delivered from an available offset on. A redelivery is always allowed.
    fn room(&self, offset: i64, rules: &DeliveryRules) -> i64 {
        let is_redelivery = self.within(offset..offset + 1).any(|(_, delivery)| 0 < delivery.count);
        if is_redelivery { WINDOW_MAX } else { (i64::from(rules.locks_max) - (offset - self.start().0)).max(0) }
    }

    /// Archives the available offsets that the log has deleted.
    pub fn on_log_start(&mut self, log_start: Offset) {
        if self.start() < log_start {
            self.skip(&[(0..log_start.0, ())]);
        }
    }

    fn skip(&mut self, ranges: &[(Range<i64>, ())]) {
        self.change(ranges, |delivery, ()| {
            if delivery.state == State::Available {
                delivery.state = State::Archived;
            }
        });
    }

    /// Locks available records of the batches that a read at `from` has found. Archives the offsets among them that hold
    /// nothing to deliver.
    pub fn acquire(
        &mut self,
        from: Offset,
        batches: &[Batch],
        demand: &Demand,
        rules: &DeliveryRules,
        now: Instant,
    ) -> Vec<Acquired> {
        let (mut empty, mut next) = (Vec::new(), from.0);
        for Batch { offsets, is_visible } in batches {
            let gap = next..if *is_visible { offsets.start } else { offsets.end };
            empty.extend((!gap.is_empty()).then_some((gap, ())));
            next = offsets.end;
        }
        self.skip(&empty);
        let chosen = self.choose(batches, demand, rules);
        let cohort = chosen.iter().map(|one| length(&one.offsets)).sum();
        let ranges: Vec<_> = chosen.iter().map(|one| (one.offsets.clone(), one.deliveries)).collect();
        self.change(&ranges, |delivery, deliveries| {
            delivery.state = State::Acquired { member: Arc::clone(&demand.member), until: now + rules.lock_duration };
            (delivery.count, delivery.cohort) = (*deliveries, cohort);
        });
        chosen
    }

    fn choose(&self, batches: &[Batch], demand: &Demand, rules: &DeliveryRules) -> Vec<Acquired> {
        let (mut chosen, mut left) = (Vec::<Acquired>::new(), demand.records_max);
        // The delivery count of the first record, if it keeps failing.
        let mut suspects = None;
        for batch in batches.iter().filter(|batch| batch.is_visible) {
            let available =
                self.within(batch.offsets.clone()).filter(|(_, delivery)| delivery.state == State::Available);
            for (offsets, delivery) in available {
                let limit = suspects_max(delivery, rules);
                if let Some(limit) = limit.filter(|_| chosen.is_empty() && !demand.has_records) {
                    (suspects, left) = (Some(delivery.count), left.min(limit));
                }
                let allowed = left.min(self.room(offsets.start, rules));
                if allowed <= 0 || suspects != limit.map(|_| delivery.count) {
                    return chosen;
                }
                let is_exact = demand.is_strict || suspects.is_some();
                let allowed =
                    if is_exact { allowed } else { allowed.max(WINDOW_MAX - (offsets.start - self.start().0)) };
                let offsets = offsets.start..offsets.start + length(&offsets).min(allowed);
                left -= length(&offsets);
                let deliveries = delivery.count.saturating_add(1);
                match chosen.last_mut() {
                    Some(last)
                        if (last.offsets.end, last.deliveries) == (offsets.start, deliveries)
                            && (is_exact
                                || offsets.start != batch.offsets.start
                                || length(&last.offsets) < demand.batch_size) =>
                    {
                        last.offsets.end = offsets.end;
                    }
                    _ => chosen.push(Acquired { offsets, deliveries }),
                }
            }
        }
        chosen
    }
}

/// Returns how many records may be delivered together with one that has used up half of its deliveries. One record that
/// crashes its consumer would otherwise take all of its neighbors to the limit, so the last attempt is made alone.
fn suspects_max(delivery: &Delivery, rules: &DeliveryRules) -> Option<i64> {
    let is_last = rules.deliveries_max - 1 <= delivery.count;
    let is_suspect = ((rules.deliveries_max + 1) / 2).max(2) <= delivery.count;
    is_suspect.then(|| if is_last { 1 } else { (delivery.cohort / 2).max(1) })
}
