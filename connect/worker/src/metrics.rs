//! Serves Prometheus metrics under the names that Strimzi's dashboards for Connect and MirrorMaker 2 query.
//!
//! The settings with which Apache's worker would use the JMX exporter or Strimzi's metrics reporter select the spelling.

use std::sync::Arc;
use std::sync::atomic::Ordering;

use anyhow::{Context, Result};
use ottla_coordination::Job;
use ottla_coordination::settings::Listener;
use ottla_coordination::statuses::State;
use ottla_http::{Request, StatusCode, Stop};
use ottla_metrics::table::Process;
use ottla_metrics::{AllowList, Page, Rules, Spelling};
use ottla_mirror::{ClientKind, Report};
use parking_lot::Mutex;
use tokio::task::JoinSet;

use crate::VERSION;
use crate::job::Activity;
use crate::properties::WorkerProperties;
use crate::rest::{self, Api};
use crate::worker::Worker;

/// The variables with which Strimzi enables the JMX exporter.
const SWITCHES: [&str; 2] = ["KAFKA_CONNECT_JMX_EXPORTER_ENABLED", "KAFKA_CONNECT_METRICS_ENABLED"];
/// The exporter's rules, beside the worker's properties.
const RULES_FILE: &str = "metrics-config.json";
const ALLOW_LIST: &str = "prometheus.metrics.reporter.allowlist";
const PORT: u16 = 9404;
const TEXT: &str = "text/plain; version=0.0.4; charset=utf-8";

/// The states by which tasks are counted.
const STATES: [State; 5] = [State::Unassigned, State::Running, State::Paused, State::Failed, State::Restarting];

/// Opens the listener, if metrics are enabled.
pub(crate) fn listen(api: &Arc<Api>, properties: &WorkerProperties, background: &mut JoinSet<()>) -> Result<()> {
    let is_reporter = properties.all.get("metric.reporters").is_some_and(|classes| classes.contains("io.strimzi."));
    let is_exporter = SWITCHES.iter().any(|name| std::env::var(name).is_ok_and(|value| value == "true"));
    let listener = match &properties.settings.metrics_listener {
        Some(listener) => listener.clone(),
        None if is_reporter || is_exporter => Listener { port: PORT, ..properties.settings.listeners[0].clone() },
        None => return Ok(()),
    };
    let socket = ottla_http::bind(listener.host.as_deref(), listener.port).context("serve metrics")?;
    let spelling = spelling(properties, is_reporter, is_exporter);
    let spelling = spelling.inspect_err(|why| tracing::warn!("{why}; the metrics have their default names"));
    let page = Arc::new(Mutex::new(Page::new(Process::Worker, spelling.unwrap_or_default())));
    let (api, client_id) = (Arc::clone(api), properties.endpoint.settings.client_id.clone());
    background.spawn(rest::server().serve(socket, Stop::default(), move |request: Request| {
        let (api, page, client_id) = (Arc::clone(&api), Arc::clone(&page), client_id.clone());
        let wants_default = request.uri.query() == Some("names=default");
        let is_found = request.uri.path() == "/metrics";
        async move {
            if !is_found {
                return ottla_http::response(StatusCode::NOT_FOUND, TEXT, "not found; try /metrics\n".to_owned());
            }
            // The rules can take seconds for many new series, and this thread also sends the heartbeats.
            let text = tokio::task::spawn_blocking(move || {
                let (worker, mut page) = (api.worker()?, page.lock());
                Some(match wants_default {
                    true => render(&mut Page::new(Process::Worker, Spelling::Default), worker, &client_id),
                    false => render(&mut page, worker, &client_id),
                })
            });
            match text.await {
                Ok(Some(text)) => ottla_http::response(StatusCode::OK, TEXT, text),
                _ => ottla_http::response(StatusCode::SERVICE_UNAVAILABLE, TEXT, "starting\n".to_owned()),
            }
        }
    }));
    Ok(())
}

fn spelling(properties: &WorkerProperties, is_reporter: bool, is_exporter: bool) -> Result<Spelling, String> {
    let file = properties.path.with_file_name(RULES_FILE);
    if is_reporter {
        let list = AllowList::parse(properties.all.get(ALLOW_LIST).map_or(".*", String::as_str));
        list.map(Spelling::Reporter).map_err(|why| format!("{ALLOW_LIST}: {why}"))
    } else if is_exporter && file.exists() {
        let rules = ottla_text::read(&file).map_err(|error| error.to_string()).and_then(|text| Rules::parse(&text));
        let rules = rules.map_err(|why| format!("{}: {why}", file.display()))?;
        rules.warnings().iter().for_each(|warning| tracing::warn!("{}: {warning}", file.display()));
        Ok(Spelling::Exporter(rules))
    } else {
        Ok(Spelling::Default)
    }
}

fn render(page: &mut Page, worker: &Worker, client_id: &str) -> String {
    // Copies, because a borrow would hold up the worker's next change.
    let (reports, activities) = {
        let local = worker.local.borrow();
        (local.reports.clone(), local.activities.clone())
    };
    let classes: Vec<(String, Option<String>)> = (worker.configs.state.borrow().connectors.iter())
        .map(|(name, connector)| (name.clone(), connector.config.get("connector.class").cloned()))
        .collect();
    let (is_rebalancing, generation, rebalances) = {
        let group = worker.group.borrow();
        (group.is_rebalancing, group.generation, group.completed_rebalances)
    };
    let connectors = reports.keys().filter(|job| job.task.is_none()).count();
    page.add("kafka_connect_worker_connector_count", &[], connectors);
    page.add("kafka_connect_worker_task_count", &[], reports.len() - connectors);
    page.add("kafka_connect_coordinator_assigned_connectors", &[client_id], connectors);
    page.add("kafka_connect_coordinator_assigned_tasks", &[client_id], reports.len() - connectors);
    page.add("kafka_connect_worker_rebalance_rebalancing", &[], is_rebalancing);
    page.add("kafka_connect_worker_rebalance_epoch", &[], generation);
    page.add("kafka_connect_worker_rebalance_completed_rebalances_total", &[], rebalances);
    for (name, class) in &classes {
        let tasks = reports.range(Job::task(name, 0)..=Job::task(name, u32::MAX));
        page.add("kafka_connect_worker_connector_total_task_count", &[name], tasks.clone().count());
        for state in STATES {
            let count = tasks.clone().filter(|(_, (current, _))| *current == state).count();
            page.add(&format!("kafka_connect_worker_connector_{}_task_count", word(state)), &[name], count);
        }
        if let Some((state, _)) = reports.get(&Job::connector(name)) {
            page.add("kafka_connect_connector_status", &[name, &word(*state)], 1);
            page.add("kafka_connect_connector_connector_class", &[name, class.as_deref().unwrap_or_default()], 1);
            page.add("kafka_connect_connector_connector_type", &[name, "source"], 1);
            page.add("kafka_connect_connector_connector_version", &[name, VERSION], 1);
        }
    }
    for (job, (state, _)) in &reports {
        let Some(task) = job.task else { continue };
        render_task(page, [&job.connector, &task.to_string()], *state, activities.get(job));
    }
    activities.iter().for_each(|(job, activity)| render_report(page, job, &activity.report));
    page.add_process();
    page.finish()
}

fn render_task(page: &mut Page, labels: [&str; 2], state: State, activity: Option<&Activity>) {
    page.add("kafka_connect_connector_task_status", &[labels[0], labels[1], &word(state)], 1);
    // The dashboard's table of tasks is a join with this metric, so a paused task needs it too.
    let failures = activity.map_or(0, |activity| activity.report.record_failures());
    page.add("kafka_connect_task_error_total_record_failures", &labels, failures);
    let Some(activity) = activity else { return };
    page.add("kafka_connect_source_task_source_record_write_total", &labels, activity.report.records_written());
    page.add("kafka_connect_source_task_source_record_active_count", &labels, activity.report.records_queued());
    let storage = activity.storage.lock().clone();
    if 0 < storage.commits {
        let average_ms = storage.commit_time.as_secs_f64() * 1000.0 / storage.commits as f64;
        page.add("kafka_connect_connector_task_offset_commit_avg_time_ms", &labels, average_ms);
    }
}

fn render_report(page: &mut Page, job: &Job, report: &Report) {
    for sample in report.samples() {
        let labels: Vec<&str> = sample.labels.iter().map(|(_, value)| value.as_str()).collect();
        page.add(&sample.name, &labels, sample.value);
    }
    let task = job.task.map(|task| format!("-{task}")).unwrap_or_default();
    for (kind, traffic) in report.clients() {
        // The ids that Apache's worker gives the clients of a task.
        let (prefix, client) = match kind {
            ClientKind::Consumer => ("kafka_consumer", "consumer"),
            ClientKind::Producer => ("kafka_producer", "producer"),
            ClientKind::Admin => ("kafka_admin_client", "adminclient"),
        };
        let id = format!("connector-{client}-{}{task}", job.connector);
        for (name, count) in [
            ("connection_count", &traffic.connections),
            ("incoming_byte_total", &traffic.received_bytes),
            ("outgoing_byte_total", &traffic.sent_bytes),
        ] {
            page.add(&format!("{prefix}_{name}"), &[&id], count.load(Ordering::Relaxed));
        }
    }
}

fn word(state: State) -> String {
    format!("{state:?}").to_lowercase()
}
