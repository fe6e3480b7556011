//! Collects a node's metrics for a scrape. `ottla_metrics` has their table, and gives them the names of the chosen spelling.
//!
//! The node measures itself (`ottla_node::metrics`); the shell counts connections and times requests. JVM metrics have no
//! equivalent and are not faked.

mod audit;
mod cleaner;
mod controller;
mod groups;
mod history;
mod lag;
mod memory;
mod moves;
mod partitions;
mod process;
mod queues;
mod quotas;
mod requests;
mod services;
mod spelling;
mod telemetry;
mod tiered;
mod timings;
mod transactions;
mod zones;

use std::path::Path;
use std::sync::atomic::Ordering;
use std::sync::{Arc, OnceLock};

use ottla_config::ottla::OttlaConfig;
use ottla_metrics::table::Process;
use ottla_metrics::{Page, Spelling};
use ottla_node::{NodeMetrics, Stage};
use parking_lot::Mutex;
use tokio::runtime::Handle;
use tokio::sync::watch;

use self::groups::Rates;
use self::history::{History, Reading};
use self::lag::Lag;
pub(crate) use self::requests::{Answered, QueueSize, RequestTimes, Sending, Timing};
use self::spelling::SpelledPage;
use crate::http::{Answers, Names, ProcessState};
use crate::listener::Served;
use crate::shell::Shell;

/// The data behind the HTTP paths: about the process from its start, and about the node once it is open.
pub(crate) struct Exposition {
    /// The runtime that serves connections. HTTP requests run on another one.
    runtime: Handle,
    page: Mutex<SpelledPage>,
    lag: Lag,
    is_broker: bool,
    open: OnceLock<Open>,
}

struct Open {
    shell: Arc<Shell>,
    listeners: watch::Receiver<Vec<Arc<Served>>>,
    history: Mutex<History>,
    rates: Mutex<Rates>,
    /// The size and the free space of each directory's volume. A scrape must not wait for a disk to measure them.
    volumes: Mutex<Vec<Option<(u64, u64)>>>,
}

impl Exposition {
    /// Creates the exposition of a process whose connections `runtime` will serve.
    pub(crate) fn new(
        runtime: Handle,
        settings: watch::Receiver<OttlaConfig>,
        config_file: Option<&Path>,
        is_broker: bool,
    ) -> Exposition {
        let page = Mutex::new(SpelledPage::new(settings.clone(), config_file));
        Exposition { runtime, lag: Lag::new(settings), is_broker, page, open: OnceLock::new() }
    }

    /// Starts reporting on the node and its listeners.
    pub(crate) fn on_open(&self, shell: Arc<Shell>, listeners: watch::Receiver<Vec<Arc<Served>>>) {
        let history = Mutex::new(History::new(Reading::take(&self.runtime, &shell)));
        let open =
            self.open.set(Open { shell, listeners, history, rates: Mutex::default(), volumes: Mutex::default() });
        debug_assert!(open.is_ok(), "a process has one node");
    }

    /// Takes the periodic measurements of the open node, until the task is dropped.
    pub(crate) async fn keep_measuring(self: Arc<Self>) {
        let Some(open) = self.open.get() else { return };
        loop {
            open.rates.lock().sample(&open.shell.node);
            let volumes = open.shell.node.replicas.measure_volumes().await;
            *open.volumes.lock() = volumes;
            tokio::time::sleep(history::INTERVAL).await;
            let reading = Reading::take(&self.runtime, &open.shell);
            open.history.lock().push(reading);
        }
    }

    /// Measures consumer lag on the open node while those metrics are on, until the task is dropped.
    pub(crate) async fn keep_measuring_lag(self: Arc<Self>) {
        let Some(open) = self.open.get() else { return };
        self.lag.keep_measuring(&open.shell.node).await;
    }

    /// Describes the slow requests of the last minute, once the node is open.
    pub(crate) fn slow_requests(&self) -> Option<String> {
        let open = self.open.get()?;
        let earlier = Arc::clone(&open.history.lock().oldest().requests);
        Some(open.shell.traffic.requests.totals().describe_slow(&earlier))
    }

    fn render(&self, page: &mut Page) -> String {
        match self.open.get() {
            Some(open) => {
                open.render(page, &self.runtime);
                self.lag.render(page, &open.shell.node);
            }
            None if self.is_broker => page.add("kafka_server_kafkaserver_brokerstate", &[], Stage::Starting as u8),
            None => {}
        }
        process::render(page);
        page.finish()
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

    fn metrics(&self, names: Names) -> String {
        match names {
            Names::Configured => self.render(self.page.lock().current()),
            Names::Default => self.render(&mut Page::new(Process::Node, Spelling::Default)),
        }
    }
}

impl Open {
    fn render(&self, page: &mut Page, runtime: &Handle) {
        let (node, now) = (&self.shell.node, self.shell.clocks.now().instant);
        let measures = node.metrics();
        self.render_volumes(page);
        if node.config().roles.broker {
            self.render_broker(page, &measures);
        }
        if node.config().roles.controller {
            controller::render_cluster(page, &measures);
            controller::render_controller(page, node, &measures);
        }
        controller::render_quorum(page, &measures, node.controller.quorum_peers.traffic());
        controller::render_log(page, node);
        self.render_requests(page, &measures, runtime);
        self.render_connections(page);
        memory::render(page, node.view(), &self.shell.memory);
        services::render(page, &self.shell.services);
        quotas::render(page, &node.usage, now);
    }

    /// Adds what only brokers serve. Dashboards count brokers by these series.
    fn render_broker(&self, page: &mut Page, measures: &NodeMetrics) {
        let node = &self.shell.node;
        page.add("kafka_server_kafkaserver_brokerstate", &[], measures.stage as u8);
        partitions::render(page, node, measures);
        tiered::render(page, node, measures);
        zones::render(page, &self.shell.apis.zone_traffic, node.replicas.diskless_metrics());
        audit::render(page, &node.view().audit);
        cleaner::render(page, &measures.cleaner);
        moves::render(page, &node.replicas.move_metrics());
        transactions::render(page, node, measures);
        queues::render(page, node, measures);
        groups::render(page, node);
        self.rates.lock().render(page, node);
        controller::render_broker(page, node, measures);
        telemetry::render(page, node.telemetry(), self.shell.clocks.now().instant);
        for (operation, count) in [
            ("Fetch", measures.waiting_fetches),
            ("Produce", measures.waiting_produces),
            ("ShareFetch", measures.queues.waiting_fetches),
        ] {
            page.add("kafka_server_delayedoperationpurgatory_purgatorysize", &[operation], count);
            page.add("kafka_server_delayedoperationpurgatory_numdelayedoperations", &[operation], count);
        }
        let (sessions, places, evicted) = measures.sessions;
        page.add("kafka_server_fetchsessioncache_numincrementalfetchsessions", &[], sessions);
        page.add("kafka_server_fetchsessioncache_numincrementalfetchpartitionscached", &[], places);
        page.add("kafka_server_fetchsessioncache_incrementalfetchsessionevictions_total", &[], evicted);
    }

    fn render_volumes(&self, page: &mut Page) {
        let volumes = self.volumes.lock().clone();
        for (directory, volume) in self.shell.node.replicas.directories().iter().zip(volumes) {
            let (Some((capacity, available)), None) = (volume, directory.failure()) else { continue };
            let path = directory.path.to_string_lossy();
            page.add("ottla_volume_capacity_bytes", &[&path], capacity);
            page.add("ottla_volume_available_bytes", &[&path], available);
        }
    }

    fn render_requests(&self, page: &mut Page, measures: &NodeMetrics, runtime: &Handle) {
        page.add("ottla_requests_total", &[], measures.requests);
        let reading = Reading::take(runtime, &self.shell);
        let config = self.shell.node.config();
        let earlier = {
            let mut history = self.history.lock();
            history.render(page, &reading);
            let roles = [("broker", config.roles.broker), ("controller", config.roles.controller)];
            for (role, _) in roles.into_iter().filter(|(_, has_role)| *has_role) {
                history.render_handlers(page, &reading, role);
            }
            if config.roles.broker {
                history.render_broker(page, &reading);
            }
            Arc::clone(&history.oldest().requests)
        };
        reading.requests.render(page, &earlier);
        let Shell { traffic, scheduler, .. } = &*self.shell;
        let waiting = scheduler.waiting() + traffic.requests.waiting_requests.get();
        page.add("kafka_network_requestchannel_requestqueuesize", &[], waiting);
        page.add("kafka_network_requestchannel_responsequeuesize", &[], traffic.requests.waiting_responses.get());
    }

    fn render_connections(&self, page: &mut Page) {
        let expired = self.shell.traffic.expired.lock().clone();
        for name in ["ottla_expired_sessions_total", "kafka_network_socketserver_expiredconnectionskilledcount"] {
            page.add(name, &[], expired.values().sum::<u64>());
        }
        // In Kafka each network thread serves one listener. Our threads serve all listeners, and are reported together
        // as processor 0.
        for served in self.listeners.borrow().iter() {
            let labels = [served.listener.name.as_str(), "0"];
            let connections = served.connections.load(Ordering::Relaxed);
            page.add("kafka_server_socket_server_metrics_connection_count", &labels, connections);
            let killed = expired.get(&served.listener.name).copied().unwrap_or(0);
            page.add("kafka_server_socket_server_metrics_expired_connections_killed_count", &labels, killed);
        }
        let (traffic, (allowed, denied)) = (&self.shell.traffic, self.shell.audit.counts());
        page.add("ottla_authorizations_total", &["allowed"], allowed);
        page.add("ottla_authorizations_total", &["denied"], denied);
        for (name, count) in [
            ("ottla_connections_refused_total", &traffic.refused),
            ("ottla_logins_total", &traffic.logins),
            ("ottla_failed_logins_total", &traffic.failed_logins),
            ("ottla_handler_panics_total", &traffic.panics),
        ] {
            page.add(name, &[], count.load(Ordering::Relaxed));
        }
    }
}
