//! Metrics of the broker, and telemetry from clients.

use super::DISTINCT;
use crate::key::{Key, int, list, long, string};

pub(super) const BROKER: &[Key] = &[
    int("kafka.metrics.polling.interval.secs", "10")
        .at_least(1)
        .low()
        .no_effect("metrics are scraped, not polled")
        .doc("How often the reporters of the legacy metrics poll."),
    list("kafka.metrics.reporters", "")
        .bounds(DISTINCT)
        .low()
        .no_effect("metrics are served to Prometheus, and Java reporters cannot be loaded")
        .doc("Classes that report the legacy metrics."),
    list("metric.reporters", "org.apache.kafka.common.metrics.JmxReporter")
        .bounds(DISTINCT)
        .low()
        .cluster_wide()
        .no_effect("metrics are served to Prometheus, and Java reporters cannot be loaded")
        .doc("Classes that report metrics."),
    int("metrics.num.samples", "2")
        .at_least(1)
        .low()
        .no_effect("metrics are counters, from which Prometheus computes rates")
        .doc("How many samples a metric keeps to compute a rate."),
    string("metrics.recording.level", "INFO")
        .low()
        .no_effect("all metrics are always kept")
        .doc("Which metrics are kept: INFO, DEBUG or TRACE."),
    long("metrics.sample.window.ms", "30000")
        .at_least(1)
        .low()
        .no_effect("metrics are counters, from which Prometheus computes rates")
        .doc("The length of each sample."),
    int("telemetry.max.bytes", "1048576")
        .at_least(1)
        .low()
        .by("telemetry")
        .doc("The maximum bytes of metrics that a client may push at once, before and after decompression."),
];

pub(super) const CLIENT_METRICS: &[Key] = &[
    int("interval.ms", "300000")
        .cluster_wide()
        .by("telemetry")
        .doc("How often the clients of a subscription push their metrics."),
    list("match", "")
        .bounds(DISTINCT)
        .cluster_wide()
        .by("telemetry")
        .doc("The clients that a subscription applies to, as key=pattern entries."),
    list("metrics", "")
        .bounds(DISTINCT)
        .cluster_wide()
        .by("telemetry")
        .doc("Prefixes of the metrics that a subscription asks for; * asks for all."),
];
