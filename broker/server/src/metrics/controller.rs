//! The metrics of the cluster's metadata and of the quorum that replicates it.

use ottla_node::NodeMetrics;

use super::Page;

pub(super) fn render(page: &mut Page, measures: &NodeMetrics, node_id: i32) {
    cluster(page, measures);
    quorum(page, measures, node_id);
}

fn cluster(page: &mut Page, measures: &NodeMetrics) {
    let cluster = &measures.cluster;
    let gauge = "gauge";
    let active = u8::from(measures.quorum.is_active);
    page.single("kafka_controller_kafkacontroller_activecontrollercount", gauge, "1 on the active controller.", active);
    page.single("kafka_controller_kafkacontroller_activebrokercount", gauge, "Active brokers.", cluster.active_brokers);
    page.single("kafka_controller_kafkacontroller_fencedbrokercount", gauge, "Fenced brokers.", cluster.fenced_brokers);
    page.single("kafka_controller_kafkacontroller_globaltopiccount", gauge, "Topics.", cluster.topics);
    page.single("kafka_controller_kafkacontroller_globalpartitioncount", gauge, "Partitions.", cluster.partitions);
    page.single(
        "kafka_controller_kafkacontroller_offlinepartitionscount",
        gauge,
        "Partitions without a leader.",
        cluster.offline_partitions,
    );
    page.single(
        "kafka_controller_kafkacontroller_preferredreplicaimbalancecount",
        gauge,
        "Partitions whose leader is not the preferred replica.",
        cluster.not_preferred,
    );
    let timed_out = measures.quorum.timed_out_heartbeats;
    page.single(
        "kafka_controller_kafkacontroller_timedoutbrokerheartbeatcount",
        gauge,
        "Brokers fenced because their heartbeats timed out.",
        timed_out,
    );
    let unclean = measures.quorum.unclean_elections;
    page.single(
        "kafka_controller_controllerstats_uncleanleaderelections_total",
        "counter",
        "Leaders elected that may lack committed records.",
        unclean,
    );
    let applied = cluster.metadata_end.0 - 1;
    page.single(
        "kafka_server_broker_metadata_metrics_last_applied_record_offset",
        gauge,
        "The offset of the last applied metadata record.",
        applied,
    );
}

fn quorum(page: &mut Page, measures: &NodeMetrics, node_id: i32) {
    let quorum = &measures.quorum;
    let gauge = "gauge";
    let leader = quorum.leader.map_or(-1, |leader| leader.0);
    page.single("kafka_server_raftmetrics_current_leader", gauge, "The leader of the metadata log.", leader);
    let vote = if quorum.is_active { node_id } else { -1 };
    page.single("kafka_server_raftmetrics_current_vote", gauge, "This node's id if it leads, otherwise -1.", vote);
    page.single("kafka_server_raftmetrics_current_epoch", gauge, "The epoch of the metadata log.", quorum.epoch);
    page.family("kafka_server_raftmetrics_current_state", gauge, "1 for this node's state in the quorum.");
    page.sample(&[("current_state", quorum.state)], 1);
    page.single(
        "kafka_server_raftmetrics_high_watermark",
        gauge,
        "The high watermark of the metadata log.",
        quorum.high_watermark.0,
    );
    page.single(
        "kafka_server_raftmetrics_log_end_offset",
        gauge,
        "The end offset of the metadata log.",
        quorum.log_end.0,
    );
    page.single("ottla_metadata_log_bytes", gauge, "Bytes of the metadata log.", quorum.log_bytes);
}
