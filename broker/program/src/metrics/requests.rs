//! Counts and times requests by API, in atomic counters that a connection updates without a lock or an allocation.

use std::sync::OnceLock;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::{Duration, Instant};

use ottla_wire::ApiKey;

use super::Page;

/// The upper bounds of the buckets within one power of ten. The histogram has every second one; quantiles use all.
const STEPS: [u64; 6] = [100, 150, 250, 350, 500, 700];
/// From 100 µs to 70 s.
const BOUNDS: usize = 6 * STEPS.len();
const BOUNDS_MICROS: [u64; BOUNDS] = {
    let (mut bounds, mut place) = ([0; BOUNDS], 0);
    while place < BOUNDS {
        bounds[place] = STEPS[place % STEPS.len()] * 10_u64.pow((place / STEPS.len()) as u32);
        place += 1;
    }
    bounds
};
/// More than any API has. Clients choose the version, so larger ones are not counted separately.
const VERSIONS: usize = 32;
/// Kafka's quantiles, as Strimzi's rules write them.
const QUANTILES: [(&str, f64); 6] =
    [("0.50", 0.5), ("0.75", 0.75), ("0.95", 0.95), ("0.98", 0.98), ("0.99", 0.99), ("0.999", 0.999)];

/// A request whose response is not ready yet.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Started {
    key: u16,
    version: u16,
    /// Metrics, the request log and traces all measure from this time.
    pub(crate) at: Instant,
}

/// The counters of each API, by its key. They are created by its first request.
#[derive(Debug)]
pub(crate) struct RequestTimes(Box<[OnceLock<Box<Counters>>]>);

#[derive(Debug)]
struct Counters {
    /// The last bucket has no upper bound.
    buckets: [AtomicU64; BOUNDS + 1],
    micros: AtomicU64,
    versions: [AtomicU64; VERSIONS],
}

/// The buckets of each API that has had requests, at one time.
#[derive(Clone, Debug, Default)]
pub(super) struct Buckets(Vec<(ApiKey, [u64; BOUNDS + 1])>);

impl Started {
    /// Starts timing the request in a frame.
    pub(crate) fn now(frame: &[u8]) -> Started {
        let [a, b, c, d] = frame.first_chunk().copied().unwrap_or([u8::MAX; 4]);
        Started { key: u16::from_be_bytes([a, b]), version: u16::from_be_bytes([c, d]), at: Instant::now() }
    }
}

impl Default for RequestTimes {
    fn default() -> RequestTimes {
        let key_max = ApiKey::ALL.iter().map(|api| api.key()).max().unwrap_or(0);
        RequestTimes((0..=key_max).map(|_| OnceLock::new()).collect())
    }
}

impl RequestTimes {
    /// Counts a request whose response is ready.
    pub(crate) fn on_answered(&self, request: Started) {
        self.record(request, request.at.elapsed());
    }

    fn record(&self, Started { key, version, .. }: Started, took: Duration) {
        let Some(counters) = self.0.get(usize::from(key)) else { return };
        let counters = counters.get_or_init(|| {
            let (buckets, versions) = ([const { AtomicU64::new(0) }; _], [const { AtomicU64::new(0) }; _]);
            Box::new(Counters { buckets, micros: AtomicU64::new(0), versions })
        });
        let micros = took.as_micros() as u64;
        counters.buckets[BOUNDS_MICROS.partition_point(|bound| *bound < micros)].fetch_add(1, Ordering::Relaxed);
        counters.micros.fetch_add(micros, Ordering::Relaxed);
        if let Some(count) = counters.versions.get(usize::from(version)) {
            count.fetch_add(1, Ordering::Relaxed);
        }
    }

    pub(super) fn buckets(&self) -> Buckets {
        Buckets(self.used().map(|(api, counters)| (api, counters.read())).collect())
    }

    /// Adds the metrics. Quantiles are those of the requests since `earlier`.
    pub(super) fn render(&self, page: &mut Page, earlier: &Buckets) {
        for (api, counters) in self.used() {
            let (request, buckets) = (api.name(), counters.read());
            let (count, micros) = (buckets.iter().sum::<u64>(), counters.micros.load(Ordering::Relaxed) as f64);
            let up_to = |place: usize| (BOUNDS_MICROS[place] as f64 / 1e6, buckets[..=place].iter().sum());
            let bounded = (0..BOUNDS).step_by(2).map(up_to);
            page.add_histogram("ottla_request_duration_seconds", &[request], bounded, (count, micros / 1e6));
            page.add("kafka_network_requestmetrics_totaltimems_count_total", &[request], count);
            page.add("kafka_network_requestmetrics_totaltimems_sum", &[request], micros / 1e3);
            let before = earlier.0.iter().find(|(known, _)| *known == api).map_or([0; _], |(_, buckets)| *buckets);
            let recent = std::array::from_fn(|place| buckets[place].saturating_sub(before[place]));
            for (label, share) in QUANTILES {
                page.add("kafka_network_requestmetrics_totaltimems", &[request, label], quantile_ms(&recent, share));
            }
            let versions = counters.versions.iter().map(|count| count.load(Ordering::Relaxed)).enumerate();
            for (version, count) in versions.filter(|(_, count)| 0 < *count) {
                page.add("kafka_network_requestmetrics_requests_total", &[request, &version.to_string()], count);
            }
        }
    }

    fn used(&self) -> impl Iterator<Item = (ApiKey, &Counters)> {
        ApiKey::ALL.into_iter().filter_map(|api| Some((api, &**self.0.get(usize::try_from(api.key()).ok()?)?.get()?)))
    }
}

impl Counters {
    fn read(&self) -> [u64; BOUNDS + 1] {
        self.buckets.each_ref().map(|count| count.load(Ordering::Relaxed))
    }
}

/// Estimates a quantile by interpolating within its bucket. Returns NaN if all buckets are empty.
fn quantile_ms(buckets: &[u64; BOUNDS + 1], share: f64) -> f64 {
    let (mut rank, mut lower) = (share * buckets.iter().sum::<u64>() as f64, 0.0);
    for (place, count) in buckets.iter().map(|count| *count as f64).enumerate() {
        let upper = BOUNDS_MICROS.get(place).map_or(lower, |bound| *bound as f64);
        if 0.0 < count && rank <= count {
            return (lower + (upper - lower) * rank / count).round() / 1e3;
        }
        (rank, lower) = (rank - count, upper);
    }
    f64::NAN
}

#[cfg(test)]
mod tests {
    use ottla_metrics::Spelling;
    use ottla_metrics::table::Process;

    use super::*;

    #[test]
    fn quantiles_cover_recent_requests_and_counters_cover_all() {
        let (times, produce) = (RequestTimes::default(), Started::now(&[0, 0, 0, 9]));
        times.record(produce, Duration::from_secs(100));
        times.record(Started::now(&[0, 3, 0x7f, 0]), Duration::ZERO);
        times.record(Started::now(&[0x7f, 0, 0, 0]), Duration::ZERO);
        let earlier = times.buckets();
        (0..96).for_each(|_| times.record(produce, Duration::from_micros(1000)));
        (0..4).for_each(|_| times.record(produce, Duration::from_millis(300)));
        let mut page = Page::new(Process::Node, Spelling::Default);
        times.render(&mut page, &earlier);
        let text = page.finish();
        for sample in [
            r#"_totaltimems{request="Produce",quantile="0.50"} 0.856"#,
            r#"_totaltimems{request="Produce",quantile="0.99"} 325"#,
            r#"_totaltimems{request="Metadata",quantile="0.99"} NaN"#,
            r#"_requests_total{request="Produce",version="9"} 101"#,
            r#"_seconds_bucket{request="Produce",le="0.0005"} 0"#,
            r#"_seconds_bucket{request="Produce",le="0.001"} 96"#,
            r#"_seconds_bucket{request="Produce",le="50"} 100"#,
            r#"_seconds_bucket{request="Produce",le="+Inf"} 101"#,
            r#"_seconds_sum{request="Produce"} 101.296"#,
        ] {
            assert!(text.lines().any(|line| line.ends_with(sample)), "{sample} is missing in {text}");
        }
    }
}
