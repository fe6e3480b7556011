//! The operator's metrics, under the names that Strimzi's dashboards and alerts use.
//!
//! Counters are updated as reconciliations finish. Resources are counted at each scrape.

use std::sync::{Mutex, PoisonError};
use std::time::Duration;

use ottla_crds::Kind;
use prometheus_client::encoding::EncodeLabelSet;
use prometheus_client::metrics::counter::Counter;
use prometheus_client::metrics::family::Family;
use prometheus_client::metrics::gauge::Gauge;
use prometheus_client::metrics::histogram::Histogram;
use prometheus_client::registry::{Registry, Unit};

/// Upper bounds in seconds. A settled cluster takes a tenth of a second, a new one a few seconds, and a stuck one the
/// whole timeout.
const BUCKETS: [f64; 8] = [0.01, 0.05, 0.1, 0.5, 1.0, 5.0, 30.0, 300.0];

/// The labels of all metrics.
#[derive(Clone, Debug, PartialEq, Eq, Hash, EncodeLabelSet)]
struct Labels {
    kind: &'static str,
    namespace: String,
}

/// An existing resource: its namespace, and whether it is paused.
pub(crate) type Present = (String, bool);
type Census = Box<dyn Fn() -> Vec<Present> + Send>;

/// The operator's metrics.
pub(crate) struct Metrics {
    registry: Registry,
    total: Family<Labels, Counter>,
    successful: Family<Labels, Counter>,
    failed: Family<Labels, Counter>,
    restarts: Family<Labels, Counter>,
    auto_restarts: Family<Labels, Counter>,
    seconds: Family<Labels, Histogram>,
    resources: Family<Labels, Gauge>,
    paused: Family<Labels, Gauge>,
    censuses: Mutex<Vec<(Kind, Census)>>,
}

impl Metrics {
    /// Creates and registers all metrics.
    pub(crate) fn new() -> Metrics {
        let mut metrics = Metrics {
            registry: Registry::default(),
            total: Family::default(),
            successful: Family::default(),
            failed: Family::default(),
            restarts: Family::default(),
            auto_restarts: Family::default(),
            seconds: Family::new_with_constructor(|| Histogram::new(BUCKETS)),
            resources: Family::default(),
            paused: Family::default(),
            censuses: Mutex::default(),
        };
        let registry = metrics.registry.sub_registry_with_prefix("strimzi");
        registry.register("reconciliations", "Finished reconciliations", metrics.total.clone());
        registry.register("reconciliations_successful", "Successful reconciliations", metrics.successful.clone());
        registry.register("reconciliations_failed", "Failed reconciliations", metrics.failed.clone());
        let what = "How long reconciliations take";
        registry.register_with_unit("reconciliations_duration", what, Unit::Seconds, metrics.seconds.clone());
        registry.register("resources", "Existing custom resources", metrics.resources.clone());
        registry.register("resources_paused", "Custom resources that are paused", metrics.paused.clone());
        registry.register("auto_restarts", "Automatic restarts of connectors", metrics.auto_restarts.clone());
        let ours = metrics.registry.sub_registry_with_prefix("ottla");
        ours.register("pod_restarts", "Pods that the operator has restarted", metrics.restarts.clone());
        metrics
    }

    /// Counts a reconciliation.
    pub(crate) fn reconciled(&self, kind: Kind, namespace: &str, took: Duration, is_done: bool) {
        let labels = Labels { kind: kind.name(), namespace: namespace.to_owned() };
        self.total.get_or_create(&labels).inc();
        // Create both series, so that an alert on failures has a zero to rise from.
        self.successful.get_or_create(&labels).inc_by(u64::from(is_done));
        self.failed.get_or_create(&labels).inc_by(u64::from(!is_done));
        self.seconds.get_or_create(&labels).observe(took.as_secs_f64());
    }

    /// Counts a restarted pod of a cluster.
    pub(crate) fn restarted(&self, kind: Kind, namespace: &str) {
        let labels = Labels { kind: kind.name(), namespace: namespace.to_owned() };
        self.restarts.get_or_create(&labels).inc();
    }

    /// Counts automatic restarts of connectors. A count of 0 creates the series.
    pub(crate) fn auto_restarted(&self, kind: Kind, namespace: &str, count: u32) {
        let labels = Labels { kind: kind.name(), namespace: namespace.to_owned() };
        self.auto_restarts.get_or_create(&labels).inc_by(count.into());
    }

    /// Registers a function that lists the resources of a kind at each scrape.
    pub(crate) fn count(&self, kind: Kind, census: impl Fn() -> Vec<Present> + Send + 'static) {
        self.censuses.lock().unwrap_or_else(PoisonError::into_inner).push((kind, Box::new(census)));
    }

    /// Renders all metrics as OpenMetrics text.
    pub(crate) fn text(&self) -> String {
        self.resources.clear();
        self.paused.clear();
        for (kind, census) in &*self.censuses.lock().unwrap_or_else(PoisonError::into_inner) {
            for (namespace, is_paused) in census() {
                let labels = Labels { kind: kind.name(), namespace };
                self.resources.get_or_create(&labels).inc();
                self.paused.get_or_create(&labels).inc_by(i64::from(is_paused));
            }
        }
        let mut text = String::new();
        // Writing to a string cannot fail.
        let _ = prometheus_client::encoding::text::encode(&mut text, &self.registry);
        text
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_documented_metrics_exist() {
        let metrics = Metrics::new();
        metrics.count(Kind::Kafka, || vec![("a".to_owned(), false)]);
        metrics.reconciled(Kind::Kafka, "a", Duration::ZERO, true);
        metrics.restarted(Kind::Kafka, "a");
        metrics.auto_restarted(Kind::KafkaConnector, "a", 1);
        let text = metrics.text();
        let mut missing = ottla_harness::pages::metric_names("Operator metrics").unwrap();
        missing.retain(|name| !text.contains(&format!("\n{name}{{")) && !text.contains(&format!("# TYPE {name} ")));
        assert!(missing.is_empty(), "{missing:?}");
    }

    #[test]
    fn names_are_those_that_dashboards_ask_for() {
        let metrics = Metrics::new();
        metrics.count(Kind::KafkaTopic, || vec![("a".to_owned(), true), ("a".to_owned(), false)]);
        metrics.reconciled(Kind::Kafka, "a", Duration::from_millis(20), false);
        let text = metrics.text();
        for line in [
            "strimzi_reconciliations_total{kind=\"Kafka\",namespace=\"a\"} 1",
            "strimzi_reconciliations_failed_total{kind=\"Kafka\",namespace=\"a\"} 1",
            "strimzi_reconciliations_successful_total{kind=\"Kafka\",namespace=\"a\"} 0",
            "strimzi_reconciliations_duration_seconds_count{kind=\"Kafka\",namespace=\"a\"} 1",
            "strimzi_resources{kind=\"KafkaTopic\",namespace=\"a\"} 2",
            "strimzi_resources_paused{kind=\"KafkaTopic\",namespace=\"a\"} 1",
        ] {
            assert!(text.lines().any(|present| present == line), "{line} is missing:\n{text}");
        }
    }
}
