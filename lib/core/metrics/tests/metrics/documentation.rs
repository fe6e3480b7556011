//! Checks that docs/reference/metrics.md matches the table; with `OTTLA_ACCEPT=1` it writes the page first.

use ottla_harness::pages;
use ottla_metrics::table::{self, Metric, Process};

const HEAD: &str = "\
<!-- Written by `OTTLA_ACCEPT=1 cargo test -p ottla-metrics documentation`; edit the table in lib/core/metrics/table. -->

# Metrics

This page lists every metric under its default name. [Monitoring](../observe/monitoring.md) explains how to scrape them, and how `metricsConfig` renames those
that have a bean in Kafka. For these, the last column has the bean and attribute that the JMX exporter's rules see, with the labels as further keys,
and below it the name with `strimziMetricsReporter`. All other metrics always have their default names.
";

fn row(metric: &Metric) -> String {
    let labels: Vec<String> = metric.labels.iter().map(|label| format!("`{label}`")).collect();
    let reporter = metric.reporter_name().map(|name| format!("<br>`{name}`")).unwrap_or_default();
    let kafka = metric.bean().map(|bean| format!("`{bean}`{reporter}")).unwrap_or_default();
    format!("| `{}` | {} | {} | {} | {kafka} |\n", metric.name, metric.kind.as_str(), labels.join(", "), metric.help)
}

fn page() -> String {
    let mut text = HEAD.to_owned();
    for (process, title) in Process::ALL.into_iter().zip([
        "Brokers and controllers",
        "The native worker",
        "The operator",
        "The HTTP bridge",
        "The schema registry",
        "The web console",
    ]) {
        text += &format!("\n## {title}\n");
        for metrics in table::metrics(process).chunk_by(|a, b| a.heading == b.heading) {
            text += &format!("\n### {}\n\n| name | type | labels | meaning | in Kafka |\n", metrics[0].heading);
            text += "|---|---|---|---|---|\n";
            text.extend(metrics.iter().map(row));
        }
    }
    text +=
        "\n## Names that are not served\n\nStrimzi's dashboards and alerts also query names that begin like this:\n\n";
    text += "| names | why |\n|---|---|\n";
    for rows in Vec::from_iter(table::absent()).chunk_by(|a, b| a.1 == b.1) {
        let names: Vec<String> = rows.iter().map(|(prefix, _)| format!("`{prefix}`")).collect();
        text += &format!("| {} | {} |\n", names.join(", "), rows[0].1);
    }
    text += "\nOf the metrics of brokers and controllers in the monitoring guide of Kafka 4.2, these are absent:\n\n";
    text += "| bean | names | why |\n|---|---|---|\n";
    for (bean, names, reason) in crate::guide::lines() {
        text.extend(reason.map(|reason| format!("| `{bean}` | `{}` | {reason} |\n", names.replace(' ', "`, `"))));
    }
    text
}

#[test]
fn the_page_is_fresh() {
    pages::check_generated("docs/reference/metrics.md", &page()).unwrap();
}

#[test]
fn the_metrics_that_the_monitoring_page_names_exist() {
    for (heading, process) in [("Broker metrics", Process::Node), ("Operator metrics", Process::Operator)] {
        let mut missing = pages::metric_names(heading).unwrap();
        missing.retain(|name| table::metrics(process).iter().all(|metric| metric.name != name));
        assert!(missing.is_empty(), "{missing:?}");
    }
}
