//! Chooses the rate of moves: it grows slowly while it is used up and does no harm, and halves when it does harm.
//!
//! Harm is a replica that leaves an ISR, or a p99 of twice its calm value for produces, reads or replication. The calm
//! values are learned while nothing moves. A broker cannot know the capacity of its network and disks, so the
//! headroom is found by probing.

use ottla_vocabulary::{Duration, Instant};

use super::latency::Histogram;

/// The rate at which moves begin, in bytes per second.
const RATE_INITIAL: u64 = 50_000_000;

/// How long the rate is kept after the last move. That covers the pauses between the batches of a rebalance.
const MEMORY: Duration = Duration::from_secs(300);

/// The number of kinds of latency. Their order is: produces, consumers' reads, and replication to in-sync followers.
const KINDS: usize = 3;

/// A window ends when it has this many latencies of each kind that occurs. With fewer, single outliers would decide the
/// p99. Fetches carry many batches, so they are rarer.
const SAMPLES_ENOUGH: [u64; KINDS] = [1000, 200, 200];
/// The longest window, which bounds the reaction time of a broker with few producers.
const WINDOW_MAX: Duration = Duration::from_secs(10);
/// A window with fewer latencies says nothing about them.
const SAMPLES_MIN: u64 = 20;

/// A smaller rise in latency is noise, even if it doubles the calm value. Reads from the page cache wait for nothing, so
/// their margin allows for one read from a healthy disk.
const RISE_MIN: [Duration; KINDS] = [Duration::from_micros(500), Duration::from_millis(5), Duration::from_millis(2)];

/// The broker's measurements for one interval.
#[derive(Clone, Copy, Debug)]
pub(super) struct Observation {
    /// Whether a replica is being copied to or from this broker.
    pub(super) is_moving: bool,
    /// Whether more replicas are outside their ISR than before, apart from added ones.
    pub(super) has_isr_shrunk: bool,
    pub(super) latencies: [Histogram; KINDS],
    /// The bytes that have counted against the rate since startup, in each direction.
    pub(super) charged: [u64; 2],
    /// `ottla.move.rate.min`.
    pub(super) rate_min: u64,
    /// The bound of the running reassignments.
    pub(super) rate_max: u64,
}

/// The adapted rate.
#[derive(Debug)]
pub(super) struct AdaptiveRate {
    rate: u64,
    /// The moving average of each p99 without moves.
    calm: [Option<Duration>; KINDS],
    window: Window,
    moved_at: Instant,
    pub(super) latency_backoffs: u64,
    pub(super) isr_backoffs: u64,
}

/// The observations since the last decision.
#[derive(Debug)]
struct Window {
    start: Instant,
    charged_before: [u64; 2],
    latencies: [Histogram; KINDS],
    has_moves: bool,
}

impl Window {
    fn new(start: Instant, charged_before: [u64; 2]) -> Window {
        Window { start, charged_before, latencies: [Histogram::EMPTY; KINDS], has_moves: false }
    }

    fn p99(&self, kind: usize) -> Option<Duration> {
        (SAMPLES_MIN <= self.latencies[kind].count()).then(|| self.latencies[kind].p99())
    }

    fn has_enough(&self, kind: usize) -> bool {
        SAMPLES_ENOUGH[kind] <= self.latencies[kind].count()
    }

    /// Returns whether a kind of latency is far above its calm value.
    fn is_slow(&self, kind: usize, calm: Option<Duration>) -> bool {
        self.p99(kind).zip(calm).is_some_and(|(p99, calm)| (2 * calm).max(calm + RISE_MIN[kind]) < p99)
    }
}

impl AdaptiveRate {
    pub(super) fn new(rate_min: u64, now: Instant) -> AdaptiveRate {
        let (rate, window) = (RATE_INITIAL.max(rate_min), Window::new(now, [0; 2]));
        AdaptiveRate { rate, calm: [None; KINDS], window, moved_at: now, latency_backoffs: 0, isr_backoffs: 0 }
    }

    /// Returns the rate in bytes per second, without regard to the bound of a reassignment.
    pub(super) fn get(&self) -> u64 {
        self.rate
    }

    /// Takes the observation of one interval.
    pub(super) fn adapt(&mut self, seen: &Observation, now: Instant) {
        let window = &mut self.window;
        window.latencies.iter_mut().zip(&seen.latencies).for_each(|(all, more)| all.add(more));
        window.has_moves |= seen.is_moving || window.charged_before != seen.charged;
        let is_shrunk = window.has_moves && seen.has_isr_shrunk;
        // One kind is enough to show harm, but it takes all of them to rule it out.
        let is_harmed = (0..KINDS).any(|kind| window.has_enough(kind) && window.is_slow(kind, self.calm[kind]));
        let is_complete = (0..KINDS).all(|kind| window.has_enough(kind) || window.latencies[kind].count() == 0);
        if is_shrunk || is_harmed || is_complete || WINDOW_MAX <= now.since(window.start) {
            let window = std::mem::replace(window, Window::new(now, seen.charged));
            self.decide(&window, seen, now);
        }
        self.rate = self.rate.max(seen.rate_min);
    }

    fn decide(&mut self, window: &Window, seen: &Observation, now: Instant) {
        let is_slow = (0..KINDS).any(|kind| window.is_slow(kind, self.calm[kind]));
        let rate = self.rate.min(seen.rate_max);
        // Latency that stays high at the lowest rate has another cause, and becomes the new calm value.
        let is_calm = !window.has_moves || rate <= seen.rate_min;
        for (kind, calm) in self.calm.iter_mut().enumerate() {
            // Moves do not lower latency, so a calm value far above it comes from an earlier stall.
            if let Some(p99) = window.p99(kind).filter(|p99| is_calm || calm.is_none_or(|calm| 2 * *p99 < calm)) {
                *calm = Some(calm.map_or(p99, |calm| (7 * calm + p99) / 8));
            }
        }
        if !window.has_moves {
            if MEMORY <= now.since(self.moved_at) {
                self.rate = RATE_INITIAL;
            }
            return;
        }
        self.moved_at = now;
        if seen.has_isr_shrunk || is_slow {
            if seen.rate_min < rate {
                self.rate = rate / 2;
                *(if seen.has_isr_shrunk { &mut self.isr_backoffs } else { &mut self.latency_backoffs }) += 1;
            }
            return;
        }
        let charged = seen.charged.into_iter().zip(window.charged_before).map(|(after, before)| after - before);
        let allowed = self.rate as f64 * now.since(window.start).as_secs_f64();
        // A rate that is not used must not grow, or halving it would have no effect.
        if 0.75 * allowed <= charged.max().unwrap_or(0) as f64 {
            self.rate = self.rate.saturating_add(self.rate.div_ceil(8));
        }
    }
}

#[cfg(test)]
mod tests {
    use super::super::latency::Latencies;
    use super::*;

    const MB: u64 = 1_000_000;

    /// A broker whose produce latency depends on the rate of its moves.
    struct Broker {
        rate: AdaptiveRate,
        seen: Observation,
        now: Instant,
    }

    impl Broker {
        /// Starts with a calm p99 of 2 ms.
        fn calm() -> Broker {
            let (now, latencies) = (Instant::default(), [Histogram::EMPTY; KINDS]);
            let (rate_min, rate_max) = (5 * MB, u64::MAX);
            let seen =
                Observation { is_moving: false, has_isr_shrunk: false, latencies, charged: [0; 2], rate_min, rate_max };
            let mut broker = Broker { rate: AdaptiveRate::new(rate_min, now), seen, now };
            broker.run(10, 0, |_| 2);
            broker
        }

        /// Copies at most `capacity` MB/s. `millis` gives the latency at a rate. Returns the MB copied in each second.
        fn run(&mut self, seconds: u64, capacity: u64, millis: impl Fn(u64) -> u64) -> Vec<u64> {
            let second = |_| {
                let copied = self.rate.get().min(self.seen.rate_max).min(capacity * MB);
                let latencies = Latencies::new();
                (0..SAMPLES_ENOUGH[0]).for_each(|_| latencies.record(Duration::from_millis(millis(copied / MB))));
                (self.seen.is_moving, self.seen.latencies[0]) = (0 < copied, latencies.take());
                self.seen.charged[0] += copied;
                self.now = self.now + Duration::from_secs(1);
                self.rate.adapt(&self.seen, self.now);
                copied / MB
            };
            (0..seconds).map(second).collect()
        }
    }

    #[test]
    fn a_harmless_rate_grows_to_the_capacity_and_no_further() {
        let mut broker = Broker::calm();
        let copied = broker.run(100, 400, |_| 3);
        assert_eq!((copied[0], copied[20]), (50, 400));
        assert!(broker.rate.get() <= 600 * MB);
        broker.run(300, 0, |_| 2);
        assert_eq!(broker.rate.get(), RATE_INITIAL, "the next rebalance starts over");
    }

    #[test]
    fn the_rate_stays_below_the_point_where_latency_doubles_most_of_the_time() {
        for limit in [20, 200] {
            let copied = Broker::calm().run(200, 1000, |rate| if rate <= limit { 2 } else { 10 });
            let harmful = copied.iter().filter(|rate| limit < **rate).count();
            assert!(harmful <= 200 / 6, "{harmful} seconds above {limit} MB/s");
            assert!(200 * limit * 2 / 3 <= copied.iter().sum(), "{copied:?}");
        }
    }

    #[test]
    fn rare_reads_or_copies_slow_moves_down_although_many_produces_stay_fast() {
        for kind in 1..KINDS {
            let mut broker = Broker::calm();
            let mut run = |millis, capacity| {
                let latencies = Latencies::new();
                (0..5).for_each(|_| latencies.record(Duration::from_millis(millis)));
                broker.seen.latencies[kind] = latencies.take();
                broker.run(20, capacity, |_| 2)
            };
            run(1, 0);
            let copied = run(30, 100);
            assert_eq!((copied[9], copied[10]), (50, 25), "kind {kind}");
        }
    }

    #[test]
    fn latency_with_another_cause_does_not_keep_the_rate_low() {
        let copied = Broker::calm().run(60, 100, |_| 20);
        assert_eq!((&copied[..5], copied[59]), (&[50, 25, 12, 6, 5][..], 100));
    }

    #[test]
    fn a_stall_before_the_move_does_not_hide_its_harm() {
        let mut broker = Broker::calm();
        broker.run(1, 0, |_| 9000);
        broker.run(60, 10, |_| 2);
        broker.run(1, 10, |_| 20);
        assert_eq!(broker.rate.latency_backoffs, 1);
    }

    #[test]
    fn a_shrinking_isr_halves_the_rate_in_use_but_only_during_moves() {
        let mut broker = Broker::calm();
        (broker.seen.has_isr_shrunk, broker.seen.rate_max) = (true, 30 * MB);
        broker.run(5, 0, |_| 2);
        assert_eq!(broker.run(5, 100, |_| 2), [30, 15, 7, 5, 5]);
        assert_eq!((broker.rate.isr_backoffs, broker.rate.latency_backoffs), (3, 0));
    }
}
