//! The operator's metrics, under the names that Strimzi's dashboards and alerts use.
//!
//! Counters are updated as reconciliations finish (`reconciliations`). Resources are counted at each scrape (`resources`).

mod reconciliations;
mod resources;

use std::collections::BTreeMap;
use std::sync::Mutex;
use std::time::{Duration, Instant};

use kube::Resource;
use ottla_crds::Kind;
use ottla_metrics::table::Process;
use ottla_metrics::{Page, Spelling};
use ottla_pki::Role;
use ottla_vocabulary::Timestamp;

use self::reconciliations::Reconciliations;
pub(crate) use self::resources::Present;
use crate::clusters::Key;
use crate::context::lock;

type Census = Box<dyn Fn() -> Vec<Present> + Send>;
type Collector = Box<dyn Fn(&mut Page) + Send>;

/// The operator's metrics.
#[derive(Default)]
pub(crate) struct Metrics {
    reconciliations: Mutex<Reconciliations>,
    /// The counters of restarts, by their name, kind and namespace.
    restarts: Mutex<BTreeMap<(&'static str, &'static str, String), u64>>,
    expiries: Mutex<BTreeMap<Key, Vec<(Role, Timestamp)>>>,
    censuses: Mutex<Vec<(Kind, Census)>>,
    collectors: Mutex<Vec<Collector>>,
}

impl Metrics {
    /// Creates the metrics.
    pub(crate) fn new() -> Metrics {
        Metrics::default()
    }

    /// Notes a resource that a watch has delivered, which may have a new spec.
    pub(crate) fn on_watched(&self, kind: Kind, resource: &impl Resource) {
        let meta = resource.meta();
        let id = (kind, meta.namespace.as_deref().unwrap_or_default(), meta.name.as_deref().unwrap_or_default());
        lock(&self.reconciliations).on_watched(id, meta.generation, Instant::now());
    }

    /// Counts a reconciliation. `interval` is the time between two full reconciliations.
    pub(crate) fn reconciled(&self, id: (Kind, &str, &str), took: Duration, is_done: bool, interval: Duration) {
        lock(&self.reconciliations).on_finished(id, (took, is_done), interval, Instant::now());
    }

    /// Counts a restarted pod of a cluster.
    pub(crate) fn restarted(&self, kind: Kind, namespace: &str) {
        *lock(&self.restarts).entry(("ottla_pod_restarts_total", kind.name(), namespace.to_owned())).or_default() += 1;
    }

    /// Counts automatic restarts of connectors. A count of 0 creates the series.
    pub(crate) fn auto_restarted(&self, kind: Kind, namespace: &str, count: u32) {
        let series = ("strimzi_auto_restarts_total", kind.name(), namespace.to_owned());
        *lock(&self.restarts).entry(series).or_default() += u64::from(count);
    }

    /// Replaces the expiry times of a cluster's CAs.
    pub(crate) fn set_expiries(&self, namespace: &str, cluster: &str, expiries: Vec<(Role, Timestamp)>) {
        let (mut all, key) = (lock(&self.expiries), (namespace.to_owned(), cluster.to_owned()));
        if expiries.is_empty() {
            all.remove(&key);
        } else {
            all.insert(key, expiries);
        }
    }

    /// Registers a function that lists the resources of a kind at each scrape.
    pub(crate) fn count(&self, kind: Kind, census: impl Fn() -> Vec<Present> + Send + 'static) {
        lock(&self.censuses).push((kind, Box::new(census)));
    }

    /// Registers a function that adds metrics at each scrape.
    pub(crate) fn collect(&self, collector: impl Fn(&mut Page) + Send + 'static) {
        lock(&self.collectors).push(Box::new(collector));
    }

    /// Renders all metrics in Prometheus' text format.
    pub(crate) fn text(&self) -> String {
        let mut page = Page::new(Process::Operator, Spelling::Default);
        lock(&self.reconciliations).render(&mut page, Instant::now());
        for ((name, kind, namespace), count) in &*lock(&self.restarts) {
            page.add(name, &[kind, namespace], *count);
        }
        for ((namespace, cluster), expiries) in &*lock(&self.expiries) {
            for (role, at) in expiries {
                let authority = if *role == Role::Cluster { "cluster-ca" } else { "clients-ca" };
                page.add("strimzi_certificate_expiration_timestamp_ms", &[cluster, authority, namespace], at.0);
            }
        }
        for (kind, census) in &*lock(&self.censuses) {
            resources::render(&mut page, *kind, &census());
        }
        lock(&self.collectors).iter().for_each(|collector| collector(&mut page));
        page.add_process();
        page.finish()
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;
    use crate::compact::CompactKafka;

    #[test]
    fn names_are_those_that_dashboards_and_alerts_ask_for() {
        let metrics = Metrics::new();
        metrics.count(Kind::Kafka, || {
            let warning = json!({"type": "Warning", "status": "True", "reason": "DeprecatedFields"});
            let ready =
                json!([{"type": "Ready", "status": "True"}, warning, warning, {"type": "BackedUp", "status": "False"}]);
            let paused = json!({"strimzi.io/pause-reconciliation": "true", "ottla.io/backup-to": "store"});
            let resources = [
                json!({"metadata": {"namespace": "a", "name": "fine"}, "status": {"conditions": ready, "phase": "Ready"}}),
                json!({"metadata": {"namespace": "a", "name": "odd"}, "status": {"conditions": 7}}),
                json!({"metadata": {"namespace": "a", "name": "paused", "annotations": paused}}),
            ];
            resources.map(|body| Present::of(&serde_json::from_value::<CompactKafka>(body).unwrap())).into()
        });
        metrics.reconciled((Kind::Kafka, "a", "odd"), Duration::from_millis(20), false, Duration::from_secs(120));
        metrics.restarted(Kind::Kafka, "a");
        metrics.auto_restarted(Kind::KafkaConnector, "a", 0);
        metrics.set_expiries("a", "fine", vec![(Role::Clients, Timestamp(5))]);
        let text = metrics.text();
        for line in [
            r#"strimzi_reconciliations_total{kind="Kafka",namespace="a"} 1"#,
            r#"strimzi_reconciliations_failed_total{kind="Kafka",namespace="a"} 1"#,
            r#"strimzi_reconciliations_successful_total{kind="Kafka",namespace="a"} 0"#,
            r#"strimzi_reconciliations_duration_seconds_bucket{kind="Kafka",namespace="a",le="0.05"} 1"#,
            r#"strimzi_resources{kind="Kafka",namespace="a"} 3"#,
            r#"strimzi_resources_paused{kind="Kafka",namespace="a"} 1"#,
            r#"ottla_resources_not_ready{kind="Kafka",namespace="a"} 1"#,
            r#"ottla_resource_ready{kind="Kafka",resource_namespace="a",name="odd"} 0"#,
            r#"ottla_cluster_condition{resource_namespace="a",cluster="fine",type="Warning",reason="DeprecatedFields"} 1"#,
            r#"ottla_backed_up{resource_namespace="a",cluster="paused"} 0"#,
            r#"strimzi_kafka_resource_info{name="fine",exported_namespace="a",ready="True",warnings="True",deprecated="Warning"} 1"#,
            r#"strimzi_certificate_expiration_timestamp_ms{cluster="fine",type="clients-ca",resource_namespace="a"} 5"#,
            r#"strimzi_auto_restarts_total{kind="KafkaConnector",namespace="a"} 0"#,
            r#"ottla_pod_restarts_total{kind="Kafka",namespace="a"} 1"#,
        ] {
            assert!(text.lines().any(|present| present == line), "{line} is missing:\n{text}");
        }
        assert_eq!(text.matches("ottla_backed_up{").count(), 1);
        assert_eq!(text.matches("ottla_cluster_condition{").count(), 2, "Ready, and the two warnings as one");
        metrics.set_expiries("a", "fine", Vec::new());
        assert!(!metrics.text().contains("expiration"));
    }
}
