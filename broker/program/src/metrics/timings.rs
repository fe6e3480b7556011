//! Writes the timers of the cores in the three forms that Kafka has for them. All times are in milliseconds.

use std::time::Duration;

use ottla_waiting::Timings;

use super::Page;

/// Kafka's quantiles, as Strimzi's rules write them.
pub(super) const QUANTILES: [(&str, f64); 6] =
    [("0.50", 0.5), ("0.75", 0.75), ("0.95", 0.95), ("0.98", 0.98), ("0.99", 0.99), ("0.999", 0.999)];

pub(super) fn millis(time: Duration) -> f64 {
    time.as_micros() as f64 / 1e3
}

/// Adds `NAME_avg` and `NAME_max`. As in Kafka, they are NaN without a recent value.
pub(super) fn mean_and_max(page: &mut Page, name: &str, timings: &Timings) {
    page.add(&format!("{name}_avg"), &[], timings.mean().map_or(f64::NAN, millis));
    page.add(&format!("{name}_max"), &[], timings.max().map_or(f64::NAN, millis));
}

/// Adds the quantiles and the count of a histogram.
pub(super) fn histogram(page: &mut Page, name: &str, timings: &Timings) {
    labeled_histogram(page, name, &[], 1e3, timings);
}

/// Adds a histogram with labels, whose values are divided by `unit`.
pub(super) fn labeled_histogram(page: &mut Page, name: &str, labels: &[&str], unit: f64, timings: &Timings) {
    for (quantile, share) in QUANTILES {
        let labels: Vec<&str> = labels.iter().copied().chain([quantile]).collect();
        page.add(name, &labels, timings.value_at(share).unwrap_or(0) as f64 / unit);
    }
    page.add(&format!("{name}_count_total"), labels, timings.count);
}

/// Adds a metric for each percentile that Kafka's coordinators report.
pub(super) fn percentiles(page: &mut Page, name: &str, timings: &Timings) {
    for (suffix, share) in [("p50", 0.5), ("p95", 0.95), ("p99", 0.99), ("p999", 0.999), ("max", 1.0)] {
        page.add(&format!("{name}_{suffix}"), &[], timings.quantile(share).map_or(0.0, millis));
    }
}
