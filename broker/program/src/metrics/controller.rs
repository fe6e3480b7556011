//! The metrics of the cluster's metadata and of the quorum that replicates it.

use std::sync::atomic::Ordering::Relaxed;

use ottla_node::{Node, NodeMetrics};
use ottla_peers::PeerTraffic;
use ottla_vocabulary::Instant;

use super::{Page, timings};

/// Adds the counts of the whole cluster. As in Kafka, only nodes with the controller role report them.
pub(super) fn render_cluster(page: &mut Page, measures: &NodeMetrics) {
    let (cluster, quorum) = (&measures.cluster, &measures.quorum);
    page.add("kafka_controller_kafkacontroller_activecontrollercount", &[], quorum.is_active);
    page.add("kafka_controller_kafkacontroller_activebrokercount", &[], cluster.active_brokers);
    page.add("kafka_controller_kafkacontroller_fencedbrokercount", &[], cluster.fenced_brokers);
    page.add("kafka_controller_kafkacontroller_globaltopiccount", &[], cluster.topics);
    page.add("kafka_controller_kafkacontroller_globalpartitioncount", &[], cluster.partitions);
    page.add("kafka_controller_kafkacontroller_offlinepartitionscount", &[], cluster.offline_partitions);
    page.add("kafka_controller_kafkacontroller_preferredreplicaimbalancecount", &[], cluster.not_preferred);
    page.add("kafka_controller_kafkacontroller_timedoutbrokerheartbeatcount", &[], quorum.timed_out_heartbeats);
    page.add("kafka_controller_controllerstats_uncleanleaderelections_total", &[], quorum.unclean_elections);
}

pub(super) fn render_quorum(page: &mut Page, measures: &NodeMetrics, traffic: PeerTraffic) {
    let quorum = &measures.quorum;
    page.add("kafka_server_raftmetrics_current_state", &[quorum.state], 1);
    page.add("kafka_server_raftmetrics_current_leader", &[], quorum.leader.map_or(-1, |leader| leader.0));
    // A leader has voted for itself, but does not store that.
    let vote = quorum.voted.or(quorum.leader.filter(|_| quorum.is_active));
    page.add("kafka_server_raftmetrics_current_vote", &[], vote.map_or(-1, |voted| voted.0));
    page.add("kafka_server_raftmetrics_current_epoch", &[], quorum.epoch);
    page.add("kafka_server_raftmetrics_high_watermark", &[], quorum.high_watermark.0);
    page.add("kafka_server_raftmetrics_log_end_offset", &[], quorum.log_end.0);
    page.add("kafka_server_raftchannelmetrics_request_total", &[], traffic.requests);
    page.add("kafka_server_raftchannelmetrics_response_total", &[], traffic.responses);
    page.add("kafka_server_raftchannelmetrics_outgoing_byte_total", &[], traffic.request_bytes);
    page.add("kafka_server_raftchannelmetrics_incoming_byte_total", &[], traffic.response_bytes);
    // As in Kafka, the set of voters includes their addresses.
    page.add("kafka_server_raftmetrics_number_unknown_voter_connections", &[], 0);
    page.add("ottla_metadata_log_bytes", &[], quorum.log_bytes);
}

/// Adds the work of this node's controller, and its position in the metadata log.
pub(super) fn render_controller(page: &mut Page, node: &Node, measures: &NodeMetrics) {
    let meters = &node.controller.meters;
    let quorum = &measures.quorum;
    let now = node.runtime().now().instant;
    let eligible = meters.eligible_elections.load(Relaxed);
    page.add("kafka_controller_controllerstats_electionfromeligibleleaderreplicas_total", &[], eligible);
    page.add("kafka_controller_kafkacontroller_newactivecontrollerscount", &[], meters.new_leaders.load(Relaxed));
    let errors = meters.replay_errors.load(Relaxed) + u64::from(node.controller.failure().is_some());
    page.add("kafka_controller_kafkacontroller_metadataerrorcount", &[], errors);
    page.add("kafka_controller_kafkacontroller_lastcommittedrecordoffset", &[], quorum.high_watermark.0 - 1);
    // The active controller applies its records before they are committed.
    let applied_end = if quorum.is_active { quorum.log_end } else { measures.cluster.metadata_end };
    page.add("kafka_controller_kafkacontroller_lastappliedrecordoffset", &[], applied_end.0 - 1);
    let (timestamp, lag) = last_applied(node);
    page.add("kafka_controller_kafkacontroller_lastappliedrecordtimestamp", &[], timestamp);
    page.add("kafka_controller_kafkacontroller_lastappliedrecordlagms", &[], if quorum.is_active { 0 } else { lag });
    let abandoned = meters.abandoned.load(Relaxed);
    page.add("kafka_controller_kafkacontroller_eventqueueoperationstimedoutcount", &[], abandoned);
    let queueing = meters.queueing.read(now);
    page.add("kafka_controller_kafkacontroller_eventqueueoperationsstartedcount", &[], queueing.count);
    timings::histogram(page, "kafka_controller_controllereventmanager_eventqueuetimems", &queueing);
    let processing = meters.processing.read(now);
    timings::histogram(page, "kafka_controller_controllereventmanager_eventqueueprocessingtimems", &processing);
}

/// Adds a broker's position in the metadata log.
pub(super) fn render_broker(page: &mut Page, node: &Node, measures: &NodeMetrics) {
    let applied = measures.cluster.metadata_end.0 - 1;
    page.add("kafka_server_broker_metadata_metrics_last_applied_record_offset", &[], applied);
    let (timestamp, lag) = last_applied(node);
    page.add("kafka_server_broker_metadata_metrics_last_applied_record_timestamp", &[], timestamp);
    page.add("kafka_server_broker_metadata_metrics_last_applied_record_lag_ms", &[], lag);
    let errors = node.controller.meters.replay_errors.load(Relaxed);
    page.add("kafka_server_broker_metadata_metrics_metadata_load_error_count", &[], errors);
}

/// Adds the latencies and the snapshots of the metadata log, which every node has.
pub(super) fn render_log(page: &mut Page, node: &Node) {
    let meters = &node.controller.meters;
    let now = node.runtime().now().instant;
    let commit_max = meters.commits.read(now).max().map_or(f64::NAN, timings::millis);
    page.add("kafka_server_raftmetrics_commit_latency_max", &[], commit_max);
    timings::mean_and_max(page, "kafka_server_raftmetrics_election_latency", &meters.elections.read(now));
    page.add("kafka_server_metadataloader_currentmetadataversion", &[], node.image().features.metadata_version().0);
    page.add("kafka_server_metadataloader_handleloadsnapshotcount", &[], meters.loaded_snapshots.load(Relaxed));
    page.add("kafka_server_snapshotemitter_latestsnapshotgeneratedbytes", &[], meters.snapshot_bytes.load(Relaxed));
    let age = now.since(Instant { nanos: meters.snapshot_nanos.load(Relaxed) });
    page.add("kafka_server_snapshotemitter_latestsnapshotgeneratedagems", &[], age.as_millis());
}

/// Returns the equivalents of the last record's timestamp and age, in milliseconds. Kafka keeps them fresh by writing an
/// empty record twice a second. Our idle log does not grow, so the last confirmation by the leader counts instead.
fn last_applied(node: &Node) -> (i64, i64) {
    let now = node.runtime().now();
    let lag = node.view().image_age(now.instant).map_or(now.wall.0, |age| age.as_millis() as i64);
    (now.wall.0 - lag, lag)
}
