//! The first ring: every name and label in our queries is in the table of metrics, in both spellings.

use std::collections::BTreeMap;

use ottla_metrics::table::{self, Kind, Process};

use crate::chart::{self, Query};
use crate::expression;

/// The labels that Prometheus adds with our PodMonitors and with Strimzi's.
const TARGET_LABELS: [&str; 4] = ["namespace", "pod", "strimzi_io_kind", "strimzi_io_cluster"];

/// A name that is served.
#[derive(Default)]
struct Served {
    labels: Vec<&'static str>,
    /// The name that a query must also ask for, or `None` if the reporter has no such metric.
    other: Option<String>,
}

fn served() -> BTreeMap<String, Served> {
    let mut served: BTreeMap<String, Served> = BTreeMap::new();
    let mut add = |name: String, labels: &[&'static str], other: Option<String>| {
        let entry = served.entry(name).or_default();
        // Prometheus renames a label that the target has too.
        entry
            .labels
            .extend(labels.iter().map(|label| if *label == "namespace" { "exported_namespace" } else { label }));
        entry.other = other;
    };
    for metric in Process::ALL.into_iter().flat_map(table::metrics) {
        if metric.kind == Kind::Histogram {
            for (suffix, more) in [("bucket", &["le"][..]), ("sum", &[]), ("count", &[])] {
                let name = format!("{}_{suffix}", metric.name);
                add(name.clone(), &[&metric.labels, more].concat(), Some(name));
            }
            continue;
        }
        add(metric.name.to_owned(), &metric.labels, metric.reporter_name());
        if let Some(name) = metric.reporter_name() {
            add(name, &metric.reporter_labels(), Some(metric.name.to_owned()));
        }
    }
    add("up".to_owned(), &[], Some("up".to_owned()));
    served
}

fn mistakes(query: &Query, served: &BTreeMap<String, Served>) -> Vec<String> {
    let names = expression::names(&query.expression);
    let (mut mistakes, mut available) = (Vec::new(), TARGET_LABELS.to_vec());
    for (name, labels) in &names.metrics {
        let Some(metric) = served.get(*name) else {
            mistakes.push(format!("{name} is not in the table"));
            continue;
        };
        let unknown = labels.iter().filter(|label| !metric.labels.contains(label) && !TARGET_LABELS.contains(label));
        mistakes.extend(unknown.map(|label| format!("{name} has no label {label}")));
        available.extend(&metric.labels);
        match &metric.other {
            Some(other) if names.metrics.iter().any(|(name, _)| name == other) => {}
            Some(other) => mistakes.push(format!("{name} is also spelled {other}")),
            None => mistakes.push(format!("{name} does not exist with the reporter")),
        }
    }
    let used = names.labels.iter().copied().chain(query.shown.iter().map(String::as_str));
    mistakes.extend(
        used.filter(|label| !available.contains(label)).map(|label| format!("no series has the label {label}")),
    );
    mistakes.into_iter().map(|mistake| format!("{}: {mistake}", query.place)).collect()
}

#[test]
fn dashboards_and_alerts_query_only_what_is_served() {
    let mut queries: Vec<Query> = chart::alerts().iter().map(chart::alert_query).collect();
    for dashboard in chart::dashboards() {
        queries.extend(dashboard.variables.into_iter().map(|variable| variable.query).chain(dashboard.queries));
    }
    let served = served();
    let mistakes: Vec<String> = queries.iter().flat_map(|query| mistakes(query, &served)).collect();
    assert!(mistakes.is_empty(), "{mistakes:#?}");
}

#[test]
fn wrong_names_and_labels_and_missing_spellings_are_found() {
    for (expression, mistake) in [
        ("kafka_log_size", "kafka_log_size is not in the table"),
        (r#"kafka_log_log_size{group="g"}"#, "kafka_log_log_size has no label group"),
        ("sum by (broker) (kafka_log_log_size)", "no series has the label broker"),
        (
            "kafka_server_raftmetrics_current_epoch",
            "kafka_server_raftmetrics_current_epoch is also spelled kafka_server_raft_metrics_current_epoch",
        ),
    ] {
        let query = Query { place: "here".to_owned(), expression: expression.to_owned(), shown: Vec::new() };
        assert_eq!(mistakes(&query, &served()), [format!("here: {mistake}")]);
    }
}
