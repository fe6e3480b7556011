//! The metrics of kafka_exporter, and consumer lag in seconds.
//!
//! Dashboards sum over pods, so each series comes from one node: a group's from its coordinator, a partition's from its
//! leader, and the others from the active controller. A scrape reads only memory.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use ottla_config::HostPort;
use ottla_config::lag::LagConfig;
use ottla_config::ottla::OttlaConfig;
use ottla_controller::ActiveController;
use ottla_lag::{GroupLag, Report};
use ottla_node::Node;
use parking_lot::Mutex;
use tokio::sync::watch;

use super::Page;

/// The current settings, and the latest report that was measured with them.
pub(super) struct Lag {
    live: watch::Receiver<OttlaConfig>,
    report: Mutex<Option<Arc<Report>>>,
    is_quorum_down: AtomicBool,
}

impl Lag {
    pub(super) fn new(live: watch::Receiver<OttlaConfig>) -> Lag {
        Lag { live, report: Mutex::new(None), is_quorum_down: AtomicBool::new(false) }
    }

    /// Measures while the metrics are on, and starts over when their settings change.
    pub(super) async fn keep_measuring(&self, node: &Node) {
        let mut live = self.live.clone();
        loop {
            let config = live.borrow_and_update().lag.clone();
            let measuring = async {
                if let Some(config) = config.clone().filter(|_| node.config().roles.broker) {
                    let rounds = node.measure_lag(config, |report| drop(self.report.lock().replace(Arc::new(report))));
                    let outages =
                        node.watch_quorum_outage(|is_down| self.is_quorum_down.store(is_down, Ordering::Relaxed));
                    tokio::join!(Box::pin(rounds), Box::pin(outages));
                }
                std::future::pending().await
            };
            let is_open = tokio::select! {
                is_open = async { live.wait_for(|new| new.lag != config).await.is_ok() } => is_open,
                never = measuring => never,
            };
            *self.report.lock() = None;
            if !is_open {
                return;
            }
        }
    }

    pub(super) fn render(&self, page: &mut Page, node: &Node) {
        let Some(config) = self.live.borrow().lag.clone() else { return };
        // A node that is cut off from the controllers may have successors, whose series it would double.
        let is_current = node.view().is_current(node.runtime().now().instant);
        if !is_current && !self.is_quorum_down.load(Ordering::Relaxed) {
            return;
        }
        let is_controller = is_current && matches!(node.controller.active(), ActiveController::Here);
        if is_controller {
            brokers(page, node);
        }
        topics(page, node, &config, is_controller);
        let Some(report) = self.report.lock().clone() else { return };
        let age = node.runtime().now().instant.since(report.at);
        page.add("ottla_lag_measurement_age_seconds", &[], age.as_secs_f64());
        page.add("ottla_lag_omitted_groups", &[], report.omitted_groups);
        node.still_coordinated(&report).for_each(|lag| group(page, lag));
    }
}

fn brokers(page: &mut Page, node: &Node) {
    let (image, config) = (node.image(), node.config());
    let running = || image.cluster.brokers.values().filter(|broker| !broker.fenced);
    page.add("kafka_brokers", &[], running().count());
    for broker in running() {
        // Strimzi's exporter connects to the listener between brokers, and reports its addresses.
        let inner = broker.endpoints.iter().find(|endpoint| endpoint.listener == config.listeners.inter_broker);
        let Some(endpoint) = inner.or(broker.endpoints.first()) else { continue };
        let address = HostPort { host: endpoint.host.clone(), port: endpoint.port };
        page.add("kafka_broker_info", &[&broker.id.to_string(), &address.to_string()], 1);
    }
}

fn topics(page: &mut Page, node: &Node, config: &LagConfig, is_controller: bool) {
    let (image, own) = (node.image(), node.identity().node_id);
    for topic in image.topics.iter().filter(|topic| config.topics.admits(topic.name.as_str())) {
        if is_controller {
            page.add("kafka_topic_partitions", &[topic.name.as_str()], topic.partitions.len());
        }
        let here = topic.partitions.iter().filter(|(_, one)| one.leader.map_or(is_controller, |leader| leader == own));
        for (index, partition) in here {
            let number = index.0.to_string();
            let labels = [topic.name.as_str(), &number];
            page.add("kafka_topic_partition_replicas", &labels, partition.replicas.len());
            page.add("kafka_topic_partition_in_sync_replica", &labels, partition.isr.len());
            page.add("kafka_topic_partition_leader_is_preferred", &labels, partition.has_preferred_leader());
            let is_short = partition.isr.len() < partition.replicas.len();
            page.add("kafka_topic_partition_under_replicated_partition", &labels, is_short);
            let Some(leader) = partition.leader else { continue };
            page.add("kafka_topic_partition_leader", &labels, leader.0);
            if let Some((start, end)) = node.replicas.served_offsets(topic.id, *index) {
                page.add("kafka_topic_partition_oldest_offset", &labels, start.0);
                page.add("kafka_topic_partition_current_offset", &labels, end.0);
            }
        }
    }
}

fn group(page: &mut Page, lag: &GroupLag) {
    let id = lag.id.as_str();
    page.add("kafka_consumergroup_members", &[id], lag.members);
    if let Some(status) = lag.status {
        page.add("ottla_group_status", &[id, status.as_str()], 1);
    }
    if let Some(age) = lag.last_commit_age {
        page.add("ottla_group_last_commit_age_seconds", &[id], age.as_secs_f64());
    }
    for topic in &lag.topics {
        page.add("kafka_consumergroup_current_offset_sum", &[id, topic.name.as_str()], topic.committed_sum());
        page.add("kafka_consumergroup_lag_sum", &[id, topic.name.as_str()], topic.records_sum());
        for partition in &topic.partitions {
            let number = partition.index.0.to_string();
            let labels = [id, topic.name.as_str(), &number];
            // kafka_exporter reports -1 for a partition without a commit.
            page.add("kafka_consumergroup_current_offset", &labels, partition.committed.map_or(-1, |offset| offset.0));
            if let Some(records) = partition.committed.map_or(Some(-1), |_| partition.records) {
                page.add("kafka_consumergroup_lag", &labels, records);
            }
            if let Some(age) = partition.age {
                page.add("kafka_consumergroup_lag_seconds", &labels, age.as_secs_f64());
            }
        }
    }
}
