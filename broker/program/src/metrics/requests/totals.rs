//! The counters of each kind of request, and their forms for a scrape and for `ottla status`.

use ottla_api::ErrorCounts;
use ottla_metrics::Page;
use ottla_waiting::Histogram;
use ottla_wire::ApiKey;

use super::{Answered, Sending};
use crate::metrics::timings::QUANTILES;

/// The phases that add up to a request's total time, as Kafka's metrics name them.
pub(super) const PHASES: [&str; 5] = ["requestqueue", "local", "remote", "responsequeue", "responsesend"];
/// The place of the remote time in [`PHASES`].
const REMOTE: usize = 2;
/// A request is slow from this time on. Clients' defaults tolerate far more, but their users notice it.
const SLOW_MICROS_MIN: u64 = 500_000;
/// More than any API has. Clients choose the version, so larger ones are not counted separately.
const VERSIONS: usize = 32;

/// The counters of each API: first those of clients' requests, then those of internal ones. The first request creates them.
#[derive(Clone, Debug, Default)]
pub(crate) struct Totals(Vec<[Option<Box<Counters>>; 2]>);

/// The requests of an API that a series covers.
#[derive(Clone, Copy)]
enum Origin {
    Clients,
    Internal,
    Any,
}

#[derive(Clone, Debug, Default)]
struct Counters {
    phases: [Histogram; PHASES.len()],
    total: Histogram,
    throttle: Histogram,
    until_ready: Histogram,
    bytes: Histogram,
    versions: [u64; VERSIONS],
    errors: ErrorCounts,
    slow_count: u64,
    /// The time that the slow requests spent in each phase.
    slow_micros: [u64; PHASES.len()],
}

impl Totals {
    pub(super) fn record(&mut self, request: &Answered, sending: &Sending) {
        let Some(class) = request.timing.class else { return };
        let counters = self.entry(class.api.key() as usize, class.is_internal.into());
        let (mut phases, until_ready) = request.timing.phases(sending);
        counters.phases.iter_mut().zip(phases).for_each(|(histogram, micros)| histogram.record(micros));
        counters.total.record(phases.iter().sum());
        counters.throttle.record(u64::from(request.throttle_ms) * 1000);
        counters.until_ready.record(until_ready);
        counters.bytes.record(class.body_bytes.into());
        counters.errors.merge(&request.errors);
        if let Some(count) = counters.versions.get_mut(class.version as usize) {
            *count += 1;
        }
        // A fetch waits for records for as long as its client asks.
        if class.api == ApiKey::Fetch {
            phases[REMOTE] = 0;
        }
        if SLOW_MICROS_MIN <= phases.iter().sum() {
            counters.slow_count += 1;
            add_each(&mut counters.slow_micros, &phases);
        }
    }

    pub(super) fn merge(&mut self, other: &Totals) {
        for (key, pair) in other.0.iter().enumerate() {
            for (place, counters) in pair.iter().enumerate() {
                let Some(counters) = counters else { continue };
                self.entry(key, place).merge(counters);
            }
        }
    }

    /// Adds the metrics. Quantiles are those of the requests since `earlier`.
    pub(crate) fn render(&self, page: &mut Page, earlier: &Totals) {
        for api in ApiKey::ALL {
            let Some(Counters { until_ready, errors, .. }) = self.sum(api, Origin::Any) else { continue };
            let buckets = until_ready.cumulative().map(|(micros, count)| (micros as f64 / 1e6, count));
            let summary = (until_ready.count(), until_ready.sum as f64 / 1e6);
            page.add_histogram("ottla_request_duration_seconds", &[api.name()], buckets, summary);
            for (code, count) in errors.iter() {
                page.add("kafka_network_requestmetrics_errors_total", &[api.name(), code.name()], count);
            }
            let series: &[(&str, Origin)] = match api {
                ApiKey::Fetch => &[("", Origin::Any), ("Consumer", Origin::Clients), ("Follower", Origin::Internal)],
                ApiKey::AddPartitionsToTxn => &[("", Origin::Clients), ("Verification", Origin::Internal)],
                _ => &[("", Origin::Any)],
            };
            for &(suffix, origin) in series {
                let Some(counters) = self.sum(api, origin) else { continue };
                counters.render(page, &[api.name(), suffix].concat(), &earlier.sum(api, origin).unwrap_or_default());
            }
        }
    }

    /// Describes the slow requests since `earlier`, with a line for each kind: its name, the numbers of all requests
    /// and of the slow ones, and the mean milliseconds of the slow ones in each phase.
    pub(crate) fn describe_slow(&self, earlier: &Totals) -> String {
        let describe = |(name, api, origin): (&str, ApiKey, Origin)| {
            let now = self.sum(api, origin)?;
            let then = earlier.sum(api, origin).unwrap_or_default();
            let slow = now.slow_count.checked_sub(then.slow_count).filter(|slow| 0 < *slow)?;
            let mut line = format!("{name} all={} slow={slow}", now.total.since(&then.total).count());
            for (place, phase) in PHASES.iter().enumerate() {
                let micros = now.slow_micros[place].saturating_sub(then.slow_micros[place]);
                line += &format!(" {phase}={}", micros / slow / 1000);
            }
            Some(line + "\n")
        };
        let kinds = [
            ("Produce", ApiKey::Produce, Origin::Any),
            ("FetchConsumer", ApiKey::Fetch, Origin::Clients),
            ("FetchFollower", ApiKey::Fetch, Origin::Internal),
            ("OffsetCommit", ApiKey::OffsetCommit, Origin::Any),
        ];
        kinds.into_iter().filter_map(describe).collect()
    }

    pub(crate) fn count(&self, api: ApiKey) -> u64 {
        self.sum(api, Origin::Any).map_or(0, |counters| counters.total.count())
    }

    fn entry(&mut self, key: usize, place: usize) -> &mut Counters {
        if self.0.len() <= key {
            self.0.resize_with(key + 1, Default::default);
        }
        self.0[key][place].get_or_insert_default()
    }

    /// Returns `None` if there was no such request.
    fn sum(&self, api: ApiKey, origin: Origin) -> Option<Counters> {
        let places = match origin {
            Origin::Clients => 0..1,
            Origin::Internal => 1..2,
            Origin::Any => 0..2,
        };
        let mut parts = self.0.get(api.key() as usize)?[places].iter().flatten();
        let mut sum = Counters::clone(parts.next()?);
        parts.for_each(|part| sum.merge(part));
        Some(sum)
    }
}

impl Counters {
    fn merge(&mut self, other: &Counters) {
        self.phases.iter_mut().zip(&other.phases).for_each(|(histogram, more)| histogram.merge(more));
        self.total.merge(&other.total);
        self.throttle.merge(&other.throttle);
        self.until_ready.merge(&other.until_ready);
        self.bytes.merge(&other.bytes);
        add_each(&mut self.versions, &other.versions);
        self.errors.merge(&other.errors);
        self.slow_count += other.slow_count;
        add_each(&mut self.slow_micros, &other.slow_micros);
    }

    fn render(&self, page: &mut Page, request: &str, earlier: &Counters) {
        let mut add = |name: &str, unit: f64, now: &Histogram, then: &Histogram| {
            add_histogram(page, (name, unit), request, (now.count(), now.sum), &now.since(then));
        };
        for (place, phase) in PHASES.iter().enumerate() {
            add(&format!("{phase}timems"), 1e3, &self.phases[place], &earlier.phases[place]);
        }
        add("totaltimems", 1e3, &self.total, &earlier.total);
        add("throttletimems", 1e3, &self.throttle, &earlier.throttle);
        add("requestbytes", 1.0, &self.bytes, &earlier.bytes);
        for (version, count) in self.versions.into_iter().enumerate().filter(|(_, count)| 0 < *count) {
            page.add("kafka_network_requestmetrics_requests_total", &[request, &version.to_string()], count);
        }
    }
}

/// Adds the count and the sum of all values of a kind of request, and the quantiles of the recent ones.
pub(crate) fn add_histogram(
    page: &mut Page,
    (name, unit): (&str, f64),
    request: &str,
    (count, sum): (u64, u64),
    recent: &Histogram,
) {
    let name = format!("kafka_network_requestmetrics_{name}");
    page.add(&format!("{name}_count_total"), &[request], count);
    page.add(&format!("{name}_sum"), &[request], sum as f64 / unit);
    for (label, share) in QUANTILES {
        page.add(&name, &[request, label], recent.quantile(share) / unit);
    }
}

fn add_each(totals: &mut [u64], more: &[u64]) {
    totals.iter_mut().zip(more).for_each(|(total, more)| *total += more);
}
