//! Random logs, which are written, cleaned and trimmed between the fetches of a scan.

use std::task::{Context, Poll, Waker};

use ottla_records::{BatchBuilder, BatchOptions};
use ottla_vocabulary::Timestamp;

use super::*;
use crate::{NewRecord, View};

const SEEDS: u64 = 400;
/// Producers write the keys below this one.
const UNTOUCHED: u8 = 12;

struct Logs {
    views: [View; 3],
    law: Law,
    random: fastrand::Rng,
    is_live: bool,
    has_retention: bool,
}

impl Logs {
    fn new(seed: u64) -> Logs {
        let law = if seed.is_multiple_of(4) { Law::Records } else { Law::LastValues };
        let views = std::array::from_fn(|_| View::new(Range::default()));
        let mut logs = Logs { views, law, random: fastrand::Rng::with_seed(seed), is_live: true, has_retention: false };
        logs.write(UNTOUCHED, true);
        (0..100).for_each(|_| logs.change());
        logs
    }

    fn write(&mut self, key: u8, has_value: bool) {
        for view in &mut self.views {
            let value = has_value.then(|| view.range.end.to_string().into());
            view.records.insert(view.range.end, NewRecord { key: Some(vec![key]), value, ..Default::default() });
            view.range.end.0 += 1;
        }
    }

    fn change(&mut self) {
        let key = self.random.u8(..UNTOUCHED);
        let view = &mut self.views[self.random.usize(..3)];
        let before = Offset(view.range.end.0 - self.random.i64(0..8));
        match self.random.u8(..30) {
            0 if self.has_retention => view.range.start = view.range.end.min(Offset(view.range.start.0 + 9)),
            choice @ 1..=2 if self.law == Law::LastValues => {
                let last: BTreeMap<_, _> =
                    view.records.range(..before).map(|(at, one)| (one.key.clone(), *at)).collect();
                view.records
                    .retain(|at, one| before <= *at || (last[&one.key] == *at && (choice == 1 || one.value.is_some())));
            }
            choice @ 3..12 => self.write(key, choice < 8),
            _ => {}
        }
    }

    fn scan(&mut self) -> Option<Divergence> {
        let keys_max = if self.random.bool() { 4 } else { 1000 };
        let range = self.views[0].range.clone();
        let law = self.law;
        let scanning = std::pin::pin!(scan(self, range, law, keys_max));
        let Poll::Ready(found) = scanning.poll(&mut Context::from_waker(Waker::noop())) else {
            panic!("no fetch waits")
        };
        found.unwrap()
    }
}

impl Copies for Logs {
    type Error = BatchError;

    fn count(&self) -> usize {
        self.views.len()
    }

    async fn fetch(&mut self, copy: usize, offset: Offset) -> Result<Fetched, BatchError> {
        if self.is_live {
            self.change();
        }
        let view = &self.views[copy];
        // As in a log, the batch may begin before the requested offset.
        let base_offset = Offset(offset.0 / 4 * 4);
        let end = view.range.end.min(Offset(base_offset.0 + 4));
        let mut builder = BatchBuilder::new(BatchOptions { base_offset, ..Default::default() });
        for (offset, record) in view.records.range(base_offset.max(view.range.start).min(end)..end) {
            builder.push_at(*offset, Timestamp(0), record.key.as_deref(), record.value.as_deref(), &[]).unwrap();
        }
        let batches = builder.finish_at((end.0 - base_offset.0 - 1) as i32).unwrap();
        Ok(Fetched { range: view.range.clone(), batches, aborted: Vec::new() })
    }
}

#[test]
fn producers_cleaners_and_retention_cause_no_alarm() {
    for seed in 0..SEEDS {
        assert_eq!(Logs { has_retention: seed.is_multiple_of(3), ..Logs::new(seed) }.scan(), None, "seed {seed}");
    }
}

#[test]
fn a_missed_tombstone_is_found_while_the_logs_change() {
    for seed in 0..SEEDS {
        let mut logs = Logs { law: Law::LastValues, ..Logs::new(seed) };
        logs.write(UNTOUCHED, false);
        let (tombstone, _) = logs.views[1].records.pop_last().unwrap();
        // Any reader misses a tombstone that expires after it has read the value. The next scan sees the result.
        let found = logs.scan().or_else(|| {
            assert!(logs.views.iter().all(|view| !view.records.contains_key(&tombstone)), "seed {seed}");
            logs.scan()
        });
        let Some(Divergence::Key { key, values }) = found else { panic!("seed {seed}") };
        assert_eq!((key, values[1]), (vec![UNTOUCHED], Some(Offset(0))), "seed {seed}");
    }
}

#[test]
fn a_scan_judges_a_lost_or_changed_record_as_the_views_do() {
    for seed in 0..SEEDS {
        let mut logs = Logs { is_live: false, ..Logs::new(seed) };
        let records = &mut logs.views[2].records;
        let offset = *logs.random.choice(records.keys()).unwrap();
        let changed = NewRecord { value: Some(Vec::new()), ..records.remove(&offset).unwrap() };
        records.extend(logs.random.bool().then_some((offset, changed)));
        let agrees = logs.views.iter().all(|view| view.compare(&logs.views[2], logs.law).is_ok());
        assert_eq!(logs.scan().is_none(), agrees, "seed {seed}");
    }
}
