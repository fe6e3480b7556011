//! Renders a node's metrics in Prometheus' text format, under the names that Strimzi's JMX rules produce and its
//! dashboards and alerts query.
//!
//! The node does the measuring (`ottla_node::metrics`), and the shell counts connections. JVM metrics (heap, garbage
//! collection, thread pools) have no equivalent and are not faked; the process's memory is reported instead. The
//! traffic between voters (`kafka_server_raftchannelmetrics_*`, `…_raftmetrics_fetch_records_rate`) is not reported
//! either: a dashboard then shows "no data", whereas a constant 0 would look like a stalled quorum.

mod cleaner;
mod controller;
mod groups;
mod partitions;
mod process;
mod quotas;
mod telemetry;
mod transactions;

use std::fmt::{Display, Write};
use std::sync::atomic::Ordering;
use std::sync::{Arc, OnceLock};
use std::time::{Duration, Instant};

use ottla_controller::QuorumMetrics;
use ottla_node::{NodeMetrics, Stage};
use parking_lot::Mutex;
use tokio::runtime::Handle;
use tokio::sync::watch;

use crate::http::{Answers, ProcessState};
use crate::listener::Served;
use crate::shell::Shell;

/// The data behind the HTTP paths: about the process from its start, and about the node once it is open.
pub(crate) struct Exposition {
    /// The runtime that serves connections. HTTP requests run on another one.
    runtime: Handle,
    open: OnceLock<Open>,
}

struct Open {
    shell: Arc<Shell>,
    listeners: watch::Receiver<Vec<Arc<Served>>>,
    /// The previous reading. Rates are computed between two readings.
    last: Mutex<Reading>,
}

/// The counters from which rates are computed.
#[derive(Clone, Debug)]
struct Reading {
    at: Instant,
    /// How long each of the runtime's threads was busy.
    busy: Vec<Duration>,
    metadata_end: i64,
    commits: u64,
    commit_time: Duration,
}

impl Reading {
    fn take(runtime: &Handle, quorum: &QuorumMetrics) -> Reading {
        let runtime = runtime.metrics();
        let threads = 0..runtime.num_workers();
        Reading {
            at: Instant::now(),
            busy: threads.map(|thread| runtime.worker_total_busy_duration(thread)).collect(),
            metadata_end: quorum.log_end.0,
            commits: quorum.syncs,
            commit_time: quorum.sync_time,
        }
    }
}

impl Exposition {
    /// Creates the exposition of a process whose connections `runtime` will serve.
    pub(crate) fn new(runtime: Handle) -> Exposition {
        Exposition { runtime, open: OnceLock::new() }
    }

    /// Starts reporting on the node and its listeners.
    pub(crate) fn on_open(&self, shell: Arc<Shell>, listeners: watch::Receiver<Vec<Arc<Served>>>) {
        let last = Mutex::new(Reading::take(&self.runtime, &shell.node.metrics().quorum));
        let open = self.open.set(Open { shell, listeners, last });
        debug_assert!(open.is_ok(), "a process has one node");
    }
}

impl Answers for Exposition {
    fn process_state(&self) -> ProcessState {
        let Some(open) = self.open.get() else {
            return ProcessState::Busy("starting: opening the log directories and recovering their logs");
        };
        if let Some(failure) = open.shell.node.failure() {
            return ProcessState::Failed(failure);
        }
        match open.shell.node.stage() {
            Stage::Running if open.shell.node.controller.is_joining() => {
                ProcessState::Busy("starting: joining the metadata quorum")
            }
            Stage::Running => ProcessState::Ready,
            Stage::NotRunning | Stage::Starting => {
                ProcessState::Busy("starting: registering with the controller and catching up with the metadata")
            }
            Stage::PendingControlledShutdown => {
                ProcessState::Busy("stopping: waiting for the controller to approve the shutdown")
            }
            Stage::ShuttingDown => ProcessState::Busy("stopping: closing the logs"),
        }
    }

    fn metrics(&self) -> String {
        let mut page = Page::default();
        match self.open.get() {
            Some(open) => open.render(&mut page, &self.runtime),
            None => state(&mut page, Stage::Starting),
        }
        process::render(&mut page);
        page.text
    }
}

impl Open {
    fn render(&self, page: &mut Page, runtime: &Handle) {
        let measures = self.shell.node.metrics();
        partitions::render(page, &measures);
        cleaner::render(page, &measures.cleaner);
        transactions::render(page, &measures);
        state(page, measures.stage);
        groups::render(page, self.shell.node.groups.meters());
        controller::render(page, &measures, self.shell.node.identity().node_id.0);
        let reading = Reading::take(runtime, &measures.quorum);
        let last = std::mem::replace(&mut *self.last.lock(), reading.clone());
        rates(page, &last, &reading);
        self.sockets(page, &measures);
        let (node, now) = (&self.shell.node, self.shell.clocks.now().instant);
        quotas::render(page, &node.usage, now);
        telemetry::render(page, node.telemetry(), now);
    }

    fn sockets(&self, page: &mut Page, measures: &NodeMetrics) {
        let traffic = &self.shell.traffic;
        page.family("kafka_server_socket_server_metrics_connection_count", "gauge", "Open connections.");
        // In Kafka each network thread serves one listener. Our threads serve all listeners, and are reported together
        // as processor 0.
        for served in self.listeners.borrow().iter() {
            let labels = [("listener", served.listener.name.as_str()), ("networkProcessor", "0")];
            page.sample(&labels, served.connections.load(Ordering::Relaxed));
        }
        page.single("ottla_requests_total", "counter", "Requests handled.", measures.requests);
        services(page, &self.shell.services);
        let (allowed, denied) = self.shell.audit.counts();
        page.family("ottla_authorizations_total", "counter", "Authorization checks, by verdict.");
        page.sample(&[("verdict", "allowed")], allowed);
        page.sample(&[("verdict", "denied")], denied);
        for (name, help, count) in [
            ("ottla_connections_refused_total", "Connections refused or closed because of an error.", &traffic.refused),
            ("ottla_logins_total", "Successful SASL logins.", &traffic.logins),
            ("ottla_failed_logins_total", "Failed SASL logins.", &traffic.failed_logins),
            ("ottla_expired_sessions_total", "Connections closed because their login had expired.", &traffic.expired),
            ("ottla_handler_panics_total", "Requests whose handler panicked.", &traffic.panics),
        ] {
            page.single(name, "counter", help, count.load(Ordering::Relaxed));
        }
        page.family("kafka_server_delayedoperationpurgatory_purgatorysize", "gauge", "Waiting requests, by type.");
        page.sample(&[("delayedOperation", "Fetch")], measures.waiting_fetches);
        page.sample(&[("delayedOperation", "Produce")], measures.waiting_produces);
        let (sessions, places, evicted) = measures.sessions;
        page.single("kafka_server_fetchsessioncache_numincrementalfetchsessions", "gauge", "Fetch sessions.", sessions);
        let help = "Partitions cached in fetch sessions.";
        page.single("kafka_server_fetchsessioncache_numincrementalfetchpartitionscached", "gauge", help, places);
        let help = "Evicted fetch sessions.";
        page.single("kafka_server_fetchsessioncache_incrementalfetchsessionevictions_total", "counter", help, evicted);
    }
}

/// A page in Prometheus' text format.
#[derive(Debug, Default)]
struct Page {
    text: String,
    name: &'static str,
}

impl Page {
    fn family(&mut self, name: &'static str, kind: &str, help: &str) {
        self.name = name;
        // Writing to a string cannot fail.
        let _ = write!(self.text, "# HELP {name} {help}\n# TYPE {name} {kind}\n");
    }

    fn sample(&mut self, labels: &[(&str, &str)], value: impl Display) {
        self.text.push_str(self.name);
        for (place, (label, value)) in labels.iter().enumerate() {
            self.text.push(if place == 0 { '{' } else { ',' });
            let escaped = value.replace('\\', "\\\\").replace('"', "\\\"").replace('\n', "\\n");
            let _ = write!(self.text, "{label}=\"{escaped}\"");
        }
        let end = if labels.is_empty() { "" } else { "}" };
        let _ = writeln!(self.text, "{end} {value}");
    }

    fn single(&mut self, name: &'static str, kind: &str, help: &str, value: impl Display) {
        self.family(name, kind, help);
        self.sample(&[], value);
    }
}

fn services(page: &mut Page, services: &ottla_external::Services) {
    let endpoints = services.health();
    let mut family = |name, help, count: fn(&ottla_external::Health) -> u64| {
        page.family(name, "counter", help);
        for ((listener, setting), health) in &endpoints {
            page.sample(&[("listener", listener.as_deref().unwrap_or_default()), ("setting", setting)], count(health));
        }
    };
    family("ottla_service_calls_total", "Calls to identity providers and policy engines.", |health| health.calls);
    family("ottla_service_failures_total", "Failed calls to these services.", |health| health.failures);
}

fn state(page: &mut Page, stage: Stage) {
    let help = "The broker's state, with Kafka's codes; 3 is running.";
    page.single("kafka_server_kafkaserver_brokerstate", "gauge", help, stage as u8);
}

/// Renders the rates and time ratios, measured since the previous scrape.
fn rates(page: &mut Page, last: &Reading, now: &Reading) {
    let gauge = "gauge";
    let seconds = (now.at - last.at).as_secs_f64().max(1e-3);
    let threads = now.busy.iter().zip(&last.busy).map(|(now, last)| now.saturating_sub(*last).as_secs_f64());
    let idle: Vec<f64> = threads.map(|busy| (1.0 - busy / seconds).clamp(0.0, 1.0)).collect();
    // The same threads read requests, handle them and write responses.
    page.family(
        "kafka_network_socketserver_networkprocessoravgidle_percent",
        gauge,
        "The fraction of time, 0 to 1, that a thread serving connections was idle.",
    );
    for (thread, idle) in idle.iter().enumerate() {
        page.sample(&[("networkProcessor", &thread.to_string())], idle);
    }
    page.single(
        "kafka_server_kafkarequesthandlerpool_requesthandleravgidle_percent",
        gauge,
        "The fraction of time, 0 to 1, that these threads were idle on average.",
        idle.iter().sum::<f64>() / idle.len().max(1) as f64,
    );
    page.single(
        "kafka_server_raftmetrics_append_records_rate",
        gauge,
        "Records per second appended to the metadata log.",
        (now.metadata_end - last.metadata_end) as f64 / seconds,
    );
    let commits = now.commits - last.commits;
    let latency = (now.commit_time - last.commit_time).as_secs_f64() * 1e3 / commits as f64;
    page.single(
        "kafka_server_raftmetrics_commit_latency_avg",
        gauge,
        "The mean time of a sync of the metadata log, in milliseconds; NaN if there was none.",
        latency,
    );
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn labels_are_escaped() {
        let mut page = Page::default();
        page.family("a", "gauge", "Help.");
        page.sample(&[("topic", "x\"y\\z\n"), ("partition", "0")], 5);
        assert_eq!(page.text, "# HELP a Help.\n# TYPE a gauge\na{topic=\"x\\\"y\\\\z\\n\",partition=\"0\"} 5\n");
    }

    #[test]
    fn rates_are_those_since_the_last_reading() {
        let mut page = Page::default();
        let last = Reading {
            at: Instant::now(),
            busy: vec![Duration::ZERO; 2],
            metadata_end: 0,
            commits: 0,
            commit_time: Duration::ZERO,
        };
        let now = Reading {
            at: last.at + Duration::from_secs(2),
            busy: vec![Duration::from_millis(500), Duration::from_secs(3)],
            metadata_end: 10,
            commits: 4,
            commit_time: Duration::from_millis(6),
        };
        rates(&mut page, &last, &now);
        for sample in [
            "networkprocessoravgidle_percent{networkProcessor=\"0\"} 0.75\n",
            "networkprocessoravgidle_percent{networkProcessor=\"1\"} 0\n",
            "requesthandleravgidle_percent 0.375\n",
            "append_records_rate 5\n",
            "commit_latency_avg 1.5\n",
        ] {
            assert!(page.text.contains(sample), "{sample} is missing in {}", page.text);
        }
        rates(&mut page, &now, &now);
        assert!(page.text.ends_with("commit_latency_avg NaN\n"), "{}", page.text);
    }
}
