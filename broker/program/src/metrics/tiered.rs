//! The metrics of tiered storage.

use ottla_node::{Node, NodeMetrics};
use ottla_replicas::counts::RemoteCount;
use ottla_replicas::metrics::RemoteSegments;

use super::{Page, timings};

const COUNTERS: [(&str, RemoteCount); 10] = [
    ("kafka_server_brokertopicmetrics_remotecopyrequests_total", RemoteCount::Copies),
    ("kafka_server_brokertopicmetrics_remotecopybytes_total", RemoteCount::CopiedBytes),
    ("kafka_server_brokertopicmetrics_remotecopyerrors_total", RemoteCount::FailedCopies),
    ("kafka_server_brokertopicmetrics_remotefetchrequests_total", RemoteCount::Fetches),
    ("kafka_server_brokertopicmetrics_remotefetchbytes_total", RemoteCount::FetchedBytes),
    ("kafka_server_brokertopicmetrics_remotefetcherrors_total", RemoteCount::FailedFetches),
    ("kafka_server_brokertopicmetrics_remotedeleterequests_total", RemoteCount::Deletions),
    ("kafka_server_brokertopicmetrics_remotedeleteerrors_total", RemoteCount::FailedDeletions),
    ("kafka_server_brokertopicmetrics_buildremotelogauxstaterequests_total", RemoteCount::Skips),
    ("kafka_server_brokertopicmetrics_buildremotelogauxstateerrors_total", RemoteCount::FailedSkips),
];

pub(super) fn render(page: &mut Page, node: &Node, measures: &NodeMetrics) {
    let tiered = node.replicas.tiered_metrics();
    page.add("ottla_tiered_copied_bytes_total", &[], tiered.copied_bytes);
    page.add("ottla_tiered_fetched_bytes_total", &[], tiered.fetched_bytes);
    page.add("ottla_tiered_failures_total", &[], tiered.failures);
    if node.config().tiered.is_none() {
        return;
    }
    for (name, count) in COUNTERS {
        page.add(name, &[""], measures.all.remote[count as usize]);
        // As in Kafka, a topic's series begins with its first event.
        for (topic, traffic) in measures.topics.iter().filter(|(_, traffic)| 0 < traffic.remote[count as usize]) {
            page.add(name, &[topic.as_str()], traffic.remote[count as usize]);
        }
    }
    let expired = measures.all.remote[RemoteCount::ExpiredSearches as usize];
    page.add("kafka_server_delayedremotelistoffsetsmetrics_expires_total", &[], expired);
    page.add("kafka_log_remote_remotelogmanager_remotelogmanagertasksavgidle_percent", &[], tiered.copiers_idle);
    let pool = "org_apache_kafka_storage_internals_log_remotestoragethreadpool";
    page.add(&format!("{pool}_remotelogreadertaskqueuesize"), &[], tiered.queued_reads);
    page.add(&format!("{pool}_remotelogreaderavgidle_percent"), &[], tiered.readers_idle);
    let mut gauge = |name: &str, value: fn(&RemoteSegments) -> u64| {
        page.add(name, &[""], tiered.topics.values().map(value).fold(0, u64::saturating_add));
        tiered.topics.iter().for_each(|(topic, segments)| page.add(name, &[topic.as_str()], value(segments)));
    };
    gauge("kafka_server_brokertopicmetrics_remotecopylagsegments", |segments| segments.to_copy.0);
    gauge("kafka_server_brokertopicmetrics_remotecopylagbytes", |segments| segments.to_copy.1);
    gauge("kafka_server_brokertopicmetrics_remotedeletelagsegments", |segments| segments.to_delete.0);
    gauge("kafka_server_brokertopicmetrics_remotedeletelagbytes", |segments| segments.to_delete.1);
    gauge("kafka_server_brokertopicmetrics_remotelogmetadatacount", |segments| segments.stored.0);
    gauge("kafka_server_brokertopicmetrics_remotelogsizebytes", |segments| segments.stored.1);
    timings::mean_and_max(page, "kafka_server_remotelogmanager_remote_copy_throttle_time", &tiered.copy_throttles);
    timings::mean_and_max(page, "kafka_server_remotelogmanager_remote_fetch_throttle_time", &tiered.fetch_throttles);
    timings::histogram(page, "kafka_log_remote_remotelogmanager_remotelogreaderfetchrateandtimems", &tiered.reads);
}
