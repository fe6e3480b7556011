//! The metrics of the cluster's metadata and of the quorum that replicates it.

use ottla_node::NodeMetrics;
use ottla_peers::PeerTraffic;

use super::Page;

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
    let applied = measures.cluster.metadata_end.0 - 1;
    page.add("kafka_server_broker_metadata_metrics_last_applied_record_offset", &[], applied);
    page.add("ottla_metadata_log_bytes", &[], quorum.log_bytes);
}
