//! Serves Prometheus metrics under the names that Strimzi's dashboards for Connect and MirrorMaker 2 query.
//!
//! Those names depend on whether Apache's worker would use the JMX exporter or Strimzi's metrics reporter.

use std::collections::BTreeMap;
use std::fmt::Write;
use std::sync::Arc;

use anyhow::{Context, Result};
use hyper::StatusCode;
use ottla_coordination::Job;
use ottla_coordination::settings::Listener;
use ottla_coordination::statuses::State;
use ottla_mirror::Sample;
use tokio::task::JoinSet;

use crate::properties::WorkerProperties;
use crate::rest::Api;
use crate::worker::Worker;
use crate::{VERSION, http};

/// The variables with which Strimzi enables the JMX exporter.
const SWITCHES: [&str; 2] = ["KAFKA_CONNECT_JMX_EXPORTER_ENABLED", "KAFKA_CONNECT_METRICS_ENABLED"];
const PORT: u16 = 9404;
const TEXT: &str = "text/plain; version=0.0.4; charset=utf-8";

/// A group of Connect's metrics, by its prefix with the JMX exporter and with the metrics reporter.
type Family = (&'static str, &'static str);

const WORKER: Family = ("worker", "connect_worker_metrics");
const REBALANCE: Family = ("worker_rebalance", "connect_worker_rebalance_metrics");
const COORDINATOR: Family = ("coordinator", "connect_coordinator_metrics");
const CONNECTOR: Family = ("connector", "connector_metrics");
const TASK: Family = ("connector_task", "connector_task_metrics");
const SOURCE_TASK: Family = ("source_task", "source_task_metrics");
const TASK_ERROR: Family = ("task_error", "task_error_metrics");
/// The states by which tasks are counted.
const STATES: [State; 5] = [State::Unassigned, State::Running, State::Paused, State::Failed, State::Restarting];

/// The lines of each metric. The text format requires them to be adjacent.
struct Page {
    is_reporter: bool,
    lines: BTreeMap<String, String>,
}

/// Opens the listener, if metrics are enabled.
pub(crate) fn listen(api: &Arc<Api>, properties: &WorkerProperties, background: &mut JoinSet<()>) -> Result<()> {
    let is_reporter = properties.all.get("metric.reporters").is_some_and(|classes| classes.contains("io.strimzi."));
    let is_exporter = SWITCHES.iter().any(|name| std::env::var(name).is_ok_and(|value| value == "true"));
    let listener = match &properties.settings.metrics_listener {
        Some(listener) => listener.clone(),
        None if is_reporter || is_exporter => Listener { port: PORT, ..properties.settings.listeners[0].clone() },
        None => return Ok(()),
    };
    let socket = http::bind(&listener).context("serve metrics")?;
    let api = Arc::clone(api);
    background.spawn(http::serve(socket, move |request| {
        std::future::ready(match (request.uri().path(), api.worker()) {
            ("/metrics", Some(worker)) => http::response(StatusCode::OK, TEXT, render(worker, is_reporter)),
            ("/metrics", None) => http::response(StatusCode::SERVICE_UNAVAILABLE, TEXT, "starting\n".to_owned()),
            _ => http::response(StatusCode::NOT_FOUND, TEXT, "not found; try /metrics\n".to_owned()),
        })
    }));
    Ok(())
}

fn render(worker: &Worker, is_reporter: bool) -> String {
    let mut page = Page { is_reporter, lines: BTreeMap::new() };
    let (group, local) = (worker.group.borrow(), worker.local.borrow());
    let connectors = local.reports.keys().filter(|job| job.task.is_none()).count() as f64;
    let tasks = local.reports.len() as f64 - connectors;
    page.add(WORKER, "connector_count", &[], connectors);
    page.add(WORKER, "task_count", &[], tasks);
    page.add(COORDINATOR, "assigned_connectors", &[], connectors);
    page.add(COORDINATOR, "assigned_tasks", &[], tasks);
    page.add(REBALANCE, "rebalancing", &[], f64::from(group.is_rebalancing));
    page.add(REBALANCE, "epoch", &[], f64::from(group.generation));
    page.add(REBALANCE, "completed_rebalances_total", &[], group.completed_rebalances as f64);
    for (name, connector) in &worker.configs.state.borrow().connectors {
        let label = page.connector_label(name);
        let labels = [("connector", label.as_str())];
        let tasks = local.reports.range(Job::task(name, 0)..=Job::task(name, u32::MAX));
        page.add(WORKER, "connector_total_task_count", &labels, tasks.clone().count() as f64);
        for state in STATES {
            let count = tasks.clone().filter(|(_, (current, _))| *current == state).count();
            page.add(WORKER, &format!("connector_{}_task_count", word(state)), &labels, count as f64);
        }
        if let Some((state, _)) = local.reports.get(&Job::connector(name)) {
            page.add_text(CONNECTOR, "status", &labels, &word(*state));
            page.add_text(
                CONNECTOR,
                "connector_class",
                &labels,
                connector.config.get("connector.class").map_or("", |class| class),
            );
            page.add_text(CONNECTOR, "connector_type", &labels, "source");
            page.add_text(CONNECTOR, "connector_version", &labels, VERSION);
        }
    }
    for (job, (state, _)) in &local.reports {
        let Some(task) = job.task else { continue };
        let (connector, task) = (page.connector_label(&job.connector), task.to_string());
        let labels = [("connector", connector.as_str()), ("task", task.as_str())];
        page.add_text(TASK, "status", &labels, &word(*state));
        // The mirror never skips a record. The dashboard's table of tasks is a join with this metric.
        page.add(TASK_ERROR, "total_record_failures", &labels, 0.0);
        let Some(activity) = local.activities.get(job) else { continue };
        page.add(SOURCE_TASK, "source_record_write_total", &labels, activity.report.records_written() as f64);
        let storage = activity.storage.lock().clone();
        if 0 < storage.commits {
            let average_ms = storage.commit_time.as_secs_f64() * 1000.0 / storage.commits as f64;
            page.add(TASK, "offset_commit_avg_time_ms", &labels, average_ms);
        }
    }
    for sample in local.activities.values().flat_map(|activity| activity.report.samples()) {
        page.add_mirror_sample(&sample);
    }
    let kind = |name: &str| if name.ends_with("_total") { "counter" } else { "gauge" };
    page.lines.iter().map(|(name, lines)| format!("# TYPE {name} {}\n{lines}", kind(name))).collect()
}

impl Page {
    fn add(&mut self, (exporter, reporter): Family, name: &str, labels: &[(&str, &str)], value: f64) {
        let family = if self.is_reporter { reporter } else { exporter };
        self.add_sample(&format!("kafka_connect_{family}_{name}"), labels.iter().copied(), value);
    }

    /// Adds a metric whose value is text, which goes into a label.
    fn add_text(&mut self, family: Family, name: &str, labels: &[(&str, &str)], text: &str) {
        let suffix = if self.is_reporter { "_info" } else { "" };
        self.add(family, &format!("{name}{suffix}"), &[labels, &[(name, text)]].concat(), 1.0);
    }

    /// Adds a metric of the mirror. It has the JMX exporter's name, which differs from the reporter's only for consumers.
    fn add_mirror_sample(&mut self, sample: &Sample) {
        let labels = sample.labels.iter().map(|(label, text)| (*label, text.as_str()));
        match sample.name.strip_prefix("kafka_consumer_fetch_manager_").filter(|_| self.is_reporter) {
            Some(name) => {
                let labels = labels.map(|(label, text)| match label {
                    "clientid" => ("client_id", text.trim_matches('"')),
                    _ => (label, text),
                });
                self.add_sample(&format!("kafka_consumer_consumer_fetch_manager_metrics_{name}"), labels, sample.value);
            }
            None => self.add_sample(&sample.name, labels, sample.value),
        }
    }

    fn add_sample<'a>(&mut self, name: &str, labels: impl Iterator<Item = (&'a str, &'a str)>, value: f64) {
        let escaped = |text: &str| text.replace('\\', "\\\\").replace('"', "\\\"").replace('\n', "\\n");
        let labels: Vec<String> = labels.map(|(label, text)| format!("{label}=\"{}\"", escaped(text))).collect();
        let labels = if labels.is_empty() { String::new() } else { format!("{{{}}}", labels.join(",")) };
        let lines = self.lines.entry(name.to_owned()).or_default();
        writeln!(lines, "{name}{labels} {value}").expect("a string accepts any text");
    }

    /// JMX quotes a name with special characters, such as `a->b`, and the dashboards match those quotes.
    fn connector_label(&self, name: &str) -> String {
        let is_plain = name.chars().all(|one| one.is_ascii_alphanumeric() || "_-%. \t".contains(one));
        if self.is_reporter || is_plain { name.to_owned() } else { format!("\"{name}\"") }
    }
}

fn word(state: State) -> String {
    format!("{state:?}").to_lowercase()
}
