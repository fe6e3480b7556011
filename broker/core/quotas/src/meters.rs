//! Tracks the usage of one kind of quota by all clients of a node, in bounded memory.
//!
//! Clients choose their ids, so the number of meters needs a bound. Meters live in two generations. Using a meter moves
//! it to the young generation; when that is full or an hour old, the old generation is dropped. Busy clients therefore
//! keep their meters, and an evicted client starts with an unused quota, as any new client id does.

use std::collections::BTreeMap;

use ottla_vocabulary::{Duration, Instant};

use crate::bucket::Bucket;
use crate::kind::Kind;
use crate::rate::{Rate, Windows};
use crate::table::Limit;

/// The largest size of one generation: about 15,000 clients with names of a usual length.
const GENERATION_BYTES_MAX: usize = 16 << 20;
/// The size of a meter with all of the default windows in use, without its names.
const METER_BYTES: usize = 1024;
/// The minimum time that an idle meter is kept, unless a generation fills up. Kafka keeps its sensors equally long.
const GENERATION_AGE_MAX: Duration = Duration::from_secs(3600);
/// Longer names are left out of readings, because they become labels of metrics.
const READING_NAME_BYTES_MAX: usize = 256;

/// The meters of all clients for one kind of quota.
#[derive(Debug)]
pub struct Meters {
    kind: Kind,
    windows: Windows,
    young: Generation,
    old: Generation,
    totals: Totals,
    generation_bytes_max: usize,
}

/// Counters since the start of the node.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Totals {
    /// How often a client was over its quota.
    pub throttles: u64,
    /// The sum of the throttle times.
    pub throttle_ms: u64,
}

/// The recent usage of one group of clients.
#[derive(Clone, Debug, PartialEq)]
pub struct Reading {
    /// See [`Limit::user`].
    pub user: String,
    /// See [`Limit::client_id`].
    pub client_id: String,
    /// The amount per second.
    pub rate: f64,
    /// The mean of the recent throttle times, or else an older one that is not over.
    pub throttle_ms: f64,
    /// The tokens that are left of a mutation quota.
    pub tokens: f64,
}

#[derive(Debug, Default)]
struct Generation {
    /// By user, then client id.
    meters: BTreeMap<Box<str>, BTreeMap<Box<str>, Meter>>,
    bytes: usize,
    began: Instant,
}

#[derive(Debug, Default)]
struct Meter {
    /// The limit at the last use.
    limit: f64,
    usage: Rate,
    throttles: Rate,
    /// The end and the length of the throttle that ends last, in milliseconds. It may outlast the windows.
    throttled_until: (u64, u32),
    bucket: Bucket,
}

impl Meters {
    /// Returns meters without any usage.
    pub fn new(kind: Kind, windows: Windows) -> Meters {
        Meters {
            kind,
            windows,
            young: Generation::default(),
            old: Generation::default(),
            totals: Totals::default(),
            generation_bytes_max: GENERATION_BYTES_MAX,
        }
    }

    /// Lowers the limit on the memory of the meters.
    #[must_use]
    pub fn within(self, budget_bytes: usize) -> Meters {
        Meters { generation_bytes_max: GENERATION_BYTES_MAX.min(budget_bytes / 2), ..self }
    }

    /// Returns the memory of the meters.
    pub fn memory_bytes(&self) -> usize {
        self.young.bytes + self.old.bytes
    }

    /// Records an amount without checking the limit.
    pub fn add(&mut self, limit: Limit<'_>, amount: f64, now: Instant) {
        let windows = self.windows;
        self.meter(limit, now).add(windows, amount, now.as_millis());
    }

    /// Records an amount, and returns the throttle time in milliseconds.
    pub fn charge(&mut self, limit: Limit<'_>, amount: f64, now: Instant) -> u32 {
        let (kind, windows, now_ms) = (self.kind, self.windows, now.as_millis());
        let meter = self.meter(limit, now);
        meter.add(windows, amount, now_ms);
        let Some(throttle_ms) = meter.throttle_ms(kind, windows, now_ms) else { return 0 };
        self.on_throttled(limit, throttle_ms, now)
    }

    /// Records an amount only if the quota allows it. Mutations are allowed while there is no debt, whatever their size.
    ///
    /// # Errors
    /// The throttle time in milliseconds.
    pub fn admit(&mut self, limit: Limit<'_>, amount: f64, now: Instant) -> Result<(), u32> {
        let (kind, windows, now_ms) = (self.kind, self.windows, now.as_millis());
        let meter = self.meter(limit, now);
        let judged = if kind == Kind::Mutation { 0.0 } else { amount };
        meter.add(windows, judged, now_ms);
        let throttle_ms = meter.throttle_ms(kind, windows, now_ms);
        meter.add(windows, if throttle_ms.is_some() { -judged } else { amount - judged }, now_ms);
        throttle_ms.map_or(Ok(()), |throttle_ms| Err(self.on_throttled(limit, throttle_ms, now)))
    }

    /// Like [`Meters::admit`], for an amount that cannot be split, such as a batch. The windows never allow more than the burst, and
    /// forget too soon to make a client pay for it. So a larger amount is taken on credit, and nothing else is admitted until that
    /// is paid off.
    ///
    /// # Errors
    /// The throttle time in milliseconds.
    pub fn admit_whole(&mut self, limit: Limit<'_>, amount: f64, now: Instant) -> Result<(), u32> {
        let (windows, now_ms, burst) = (self.windows, now.as_millis(), self.burst(limit));
        let meter = self.meter(limit, now);
        meter.advance(windows, now_ms);
        match meter.bucket.debt_ms(limit.rate) {
            Some(debt_ms @ 1..) => Err(self.on_throttled(limit, debt_ms, now)),
            _ if amount <= burst => self.admit(limit, amount, now),
            _ => {
                self.add(limit, amount, now);
                Ok(())
            }
        }
    }

    /// Returns the largest amount that an idle client can use at once without being throttled.
    pub fn burst(&self, limit: Limit<'_>) -> f64 {
        limit.rate * self.windows.full_ms() as f64 / 1000.0
    }

    /// Returns the counters.
    pub fn totals(&self) -> Totals {
        self.totals
    }

    /// Returns at most `count_max` groups that were active in the last windows or are still waiting: the throttled ones
    /// first, then the busiest.
    pub fn readings(&mut self, count_max: usize, now: Instant) -> Vec<Reading> {
        let (windows, now_ms, mut active) = (self.windows, now.as_millis(), Vec::new());
        for (user, meters) in self.young.meters.iter_mut().chain(&mut self.old.meters) {
            for (client_id, meter) in meters {
                meter.advance(windows, now_ms);
                let (end_ms, length_ms) = meter.throttled_until;
                let is_waiting = now_ms < end_ms;
                if (is_waiting || !meter.usage.is_empty()) && user.len().max(client_id.len()) <= READING_NAME_BYTES_MAX
                {
                    let throttle_ms = if is_waiting && meter.throttles.is_empty() {
                        length_ms.into()
                    } else {
                        meter.throttles.mean()
                    };
                    let rate = meter.usage.per_second(windows, now_ms);
                    active.push((throttle_ms, rate, meter.bucket.tokens(), user, client_id));
                }
            }
        }
        if count_max < active.len() {
            active.select_nth_unstable_by(count_max, |a, b| b.0.total_cmp(&a.0).then(b.1.total_cmp(&a.1)));
            active.truncate(count_max);
        }
        let readings = active.into_iter().map(|(throttle_ms, rate, tokens, user, client_id)| Reading {
            user: user.to_string(),
            client_id: client_id.to_string(),
            rate,
            throttle_ms,
            tokens,
        });
        readings.collect()
    }

    fn on_throttled(&mut self, limit: Limit<'_>, throttle_ms: u32, now: Instant) -> u32 {
        let windows = self.windows;
        let meter = self.meter(limit, now);
        meter.throttles.add(windows, f64::from(throttle_ms), now.as_millis());
        meter.throttled_until = meter.throttled_until.max((now.as_millis() + u64::from(throttle_ms), throttle_ms));
        self.totals.throttles += 1;
        self.totals.throttle_ms += u64::from(throttle_ms);
        throttle_ms
    }

    fn meter(&mut self, limit: Limit<'_>, now: Instant) -> &mut Meter {
        if self.young.get(limit).is_none() {
            let meter = self.old.meters.get_mut(limit.user).and_then(|meters| meters.remove(limit.client_id));
            if self.generation_bytes_max <= self.young.bytes || GENERATION_AGE_MAX <= now.since(self.young.began) {
                self.old = std::mem::replace(&mut self.young, Generation { began: now, ..Generation::default() });
            }
            self.young.insert(limit, meter.unwrap_or_default());
        }
        let meter = self.young.get(limit).expect("it was inserted if it was missing");
        meter.limit = limit.rate;
        meter
    }
}

impl Generation {
    fn get(&mut self, limit: Limit<'_>) -> Option<&mut Meter> {
        self.meters.get_mut(limit.user)?.get_mut(limit.client_id)
    }

    fn insert(&mut self, limit: Limit<'_>, meter: Meter) {
        // A new user also costs a B-tree node.
        let user_bytes = if self.meters.contains_key(limit.user) { 0 } else { METER_BYTES + limit.user.len() };
        self.bytes += user_bytes + METER_BYTES + limit.client_id.len();
        self.meters.entry(limit.user.into()).or_default().insert(limit.client_id.into(), meter);
    }
}

impl Meter {
    fn add(&mut self, windows: Windows, amount: f64, now_ms: u64) {
        self.advance(windows, now_ms);
        self.usage.add(windows, amount, now_ms);
        self.bucket.take(amount);
    }

    fn advance(&mut self, windows: Windows, now_ms: u64) {
        self.usage.expire(windows, now_ms);
        self.throttles.expire(windows, now_ms);
        self.bucket.refill(windows, self.limit, now_ms);
    }

    /// Returns the throttle time if the client is over its quota.
    fn throttle_ms(&self, kind: Kind, windows: Windows, now_ms: u64) -> Option<u32> {
        let excess_ms = || Some(self.usage.excess_ms(windows, self.limit, now_ms)).filter(|excess_ms| 0 < *excess_ms);
        match kind {
            Kind::Produce | Kind::Fetch => excess_ms(),
            // One slow request, such as one that hit a slow disk, must not mute a client for long.
            Kind::Request | Kind::Connection => {
                excess_ms().map(|excess_ms| windows.length_ms().min(excess_ms.into()) as u32)
            }
            Kind::Mutation => self.bucket.debt_ms(self.limit),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const WINDOWS: Windows = Windows { count: 11, length: Duration::from_secs(1) };

    fn limit(client_id: &str) -> Limit<'_> {
        Limit { rate: 100.0, user: "", client_id }
    }

    #[test]
    fn a_flood_of_client_ids_takes_bounded_memory_and_frees_no_busy_client() {
        let (mut meters, now) = (Meters::new(Kind::Produce, WINDOWS), Instant::from_millis(5));
        assert_eq!(meters.charge(limit("busy"), 2000.0, now), 10_000);
        assert_eq!(meters.charge(limit("idle"), 2000.0, now), 10_000);
        let padding = "x".repeat(30_000);
        for number in 0..3000 {
            meters.charge(limit(&format!("{number}{padding}")), 1.0, now);
            assert_eq!(meters.charge(limit("busy"), 0.0, now), 10_000);
        }
        let names =
            [&meters.young, &meters.old].into_iter().flat_map(|one| one.meters.values()).flat_map(BTreeMap::keys);
        assert!(names.map(|name| name.len()).sum::<usize>() <= 2 * GENERATION_BYTES_MAX);
        assert_eq!(meters.charge(limit("idle"), 0.0, now), 0);
    }

    #[test]
    fn readings_show_the_throttled_and_the_busiest_while_they_are_active() {
        let (mut meters, now) = (Meters::new(Kind::Fetch, WINDOWS), Instant::from_millis(5));
        meters.charge(limit("quiet"), 10.0, now);
        meters.charge(limit("busy"), 900.0, now);
        assert_eq!(meters.admit(limit("refused"), 1500.0, now), Err(5000));
        let readings = meters.readings(2, now);
        let mut found: Vec<_> =
            readings.iter().map(|one| (one.client_id.as_str(), one.rate, one.throttle_ms)).collect();
        found.sort_by_key(|(client_id, ..)| *client_id);
        assert_eq!(found, [("busy", 90.0, 0.0), ("refused", 0.0, 5000.0)]);
        assert_eq!(meters.totals(), Totals { throttles: 1, throttle_ms: 5000 });
        assert_eq!(meters.readings(2, now + Duration::from_secs(11)), []);
    }

    #[test]
    fn a_client_is_shown_until_its_throttle_is_over() {
        let (mut meters, now) = (Meters::new(Kind::Produce, WINDOWS), Instant::from_millis(5));
        assert_eq!(meters.charge(limit("muted"), 9000.0, now), 80_000);
        let later = now + Duration::from_secs(79);
        meters.charge(limit("busy"), 900.0, later);
        let first = meters.readings(1, later).remove(0);
        assert_eq!((first.client_id.as_str(), first.throttle_ms), ("muted", 80_000.0));
        assert_eq!(meters.readings(2, now + Duration::from_secs(80)).len(), 1);
    }

    #[test]
    fn amounts_beyond_the_burst_are_admitted_at_the_average_rate() {
        for amounts in [&[1050.0][..], &[5000.0], &[5000.0, 900.0, 10.0], &[1000.0, 1001.0]] {
            let (mut meters, mut millis, mut sum) = (Meters::new(Kind::Fetch, WINDOWS), 0, 0.0);
            for amount in amounts.iter().cycle().take(120) {
                let mut refusals = 0;
                while let Err(throttle_ms) = meters.admit_whole(limit("a"), *amount, Instant::from_millis(millis)) {
                    (millis, refusals) = (millis + u64::from(throttle_ms), refusals + 1);
                    assert!(refusals < 100, "{amounts:?}");
                }
                sum += amount;
            }
            let rate = sum / (millis as f64 / 1000.0);
            // As in Kafka, an amount just within the burst waits for empty windows, and loses some of its rate.
            assert!((65.0..104.0).contains(&rate), "{amounts:?}: {rate}");
        }
    }
}
