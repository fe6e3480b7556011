//! The metrics of this broker's partitions: their replication, their logs and their traffic.

use std::sync::atomic::Ordering;

use ottla_node::{Node, NodeMetrics};
use ottla_replicas::admission::REASONS;
use ottla_replicas::counts::{BrokerCount, TopicCount, Traffic};
use ottla_replicas::metrics::PartitionMetrics;

use super::{Page, timings};

pub(super) fn render(page: &mut Page, node: &Node, measures: &NodeMetrics) {
    partition_counts(page, &measures.partitions);
    page.add("kafka_log_logmanager_offlinelogdirectorycount", &[], measures.offline_directories);
    measures.partitions.iter().for_each(|partition| one_partition(page, partition));
    traffic(page, "", &measures.all);
    measures.topics.iter().for_each(|(topic, counts)| traffic(page, topic.as_str(), counts));
    page.add("kafka_server_replicamanager_reassigningpartitions", &[], measures.reassigning);
    let lags = measures.partitions.iter().filter_map(|partition| Some(partition.lag?.offsets));
    page.add("kafka_server_replicafetchermanager_maxlag", &["Replica"], lags.max().unwrap_or(0));
    for (name, count) in [
        ("kafka_server_replicamanager_isrshrinks_total", BrokerCount::IsrShrinks),
        ("kafka_server_replicamanager_isrexpands_total", BrokerCount::IsrExpands),
        ("kafka_server_replicamanager_failedisrupdates_total", BrokerCount::FailedIsrUpdates),
        ("kafka_server_brokertopicmetrics_replicationbytesin_total", BrokerCount::ReplicatedIn),
        ("kafka_server_brokertopicmetrics_replicationbytesout_total", BrokerCount::ReplicatedOut),
        ("kafka_server_brokertopicmetrics_nokeycompactedtopicrecords_total", BrokerCount::MissingKeys),
        ("kafka_server_brokertopicmetrics_invalidmessagecrcrecords_total", BrokerCount::InvalidCrcs),
        ("kafka_server_brokertopicmetrics_invalidoffsetorsequencerecords_total", BrokerCount::InvalidOffsets),
        ("ottla_held_batches_dropped_total", BrokerCount::DroppedHeldBatches),
    ] {
        page.add(name, &[], node.replicas.counts.get(count));
    }
    for &(reason, label, ..) in REASONS {
        page.add("ottla_refused_batches_total", &[label], node.replicas.admission.refusals(reason));
    }
    // As in Kafka 4, older message formats are refused before validation, and are never sent.
    page.add("kafka_server_brokertopicmetrics_invalidmagicnumberrecords_total", &[], 0);
    page.add("kafka_server_brokertopicmetrics_fetchmessageconversions_total", &[], 0);
    logs(page, node);
}

fn logs(page: &mut Page, node: &Node) {
    page.add("ottla_log_discarded_committed_offsets_total", &[], node.replicas.discarded_committed_offsets());
    let flushes = node.replicas.flushes.read(node.runtime().now().instant);
    timings::histogram(page, "kafka_log_logflushstats_logflushrateandtimems", &flushes);
    let directories = node.replicas.directories().iter().zip(node.replicas.count_opening());
    for (directory, opening) in directories.filter(|(directory, _)| directory.keeps_partitions) {
        let path = directory.path.to_string_lossy();
        page.add("kafka_log_logmanager_logdirectoryoffline", &[&path], directory.failure().is_some());
        page.add("kafka_log_logmanager_remaininglogstorecover", &[&path], opening);
        let segments = directory.unscanned_segments.load(Ordering::Relaxed);
        page.add("kafka_log_logmanager_remainingsegmentstorecover", &[&path, "0"], segments);
        page.add("ottla_log_damaged_journals", &[&path], directory.damaged_journal_count());
        if let Some(trash) = &directory.trash {
            page.add("ottla_trash_bytes", &[&path], trash.bytes.load(Ordering::Relaxed));
            page.add("ottla_trash_replicas", &[&path], trash.replicas.load(Ordering::Relaxed));
            page.add("ottla_trash_evictions_total", &[&path], trash.evictions.load(Ordering::Relaxed));
        }
    }
}

// As in Kafka, only the leader reports on a partition's replicas, because dashboards sum over all brokers.

fn is_under_min_isr(partition: &PartitionMetrics) -> bool {
    partition.is_leader && partition.in_sync < partition.in_sync_min
}

fn is_at_min_isr(partition: &PartitionMetrics) -> bool {
    partition.is_leader && partition.in_sync == partition.in_sync_min
}

/// As in Kafka, a replica that a reassignment is adding is not missed.
fn is_under_replicated(partition: &PartitionMetrics) -> bool {
    partition.is_leader && partition.in_sync + partition.adding < partition.replicas
}

fn partition_counts(page: &mut Page, partitions: &[PartitionMetrics]) {
    let mut count = |name: &str, test: fn(&PartitionMetrics) -> bool| {
        page.add(name, &[], partitions.iter().filter(|partition| test(partition)).count());
    };
    count("kafka_server_replicamanager_leadercount", |one| one.is_leader);
    count("kafka_server_replicamanager_partitioncount", |_| true);
    count("kafka_server_replicamanager_underreplicatedpartitions", is_under_replicated);
    count("kafka_server_replicamanager_underminisrpartitioncount", is_under_min_isr);
    count("kafka_server_replicamanager_atminisrpartitioncount", is_at_min_isr);
    count("kafka_server_replicamanager_offlinereplicacount", |one| one.has_failed);
}

fn one_partition(page: &mut Page, one: &PartitionMetrics) {
    let labels = [one.topic.as_str(), &one.index.to_string()];
    page.add("kafka_cluster_partition_underreplicated", &labels, is_under_replicated(one));
    page.add("kafka_cluster_partition_insyncreplicascount", &labels, if one.is_leader { one.in_sync } else { 0 });
    page.add("kafka_cluster_partition_underminisr", &labels, is_under_min_isr(one));
    page.add("kafka_cluster_partition_atminisr", &labels, is_at_min_isr(one));
    page.add("kafka_cluster_partition_replicascount", &labels, if one.is_leader { one.replicas } else { 0 });
    page.add("kafka_cluster_partition_laststableoffsetlag", &labels, (one.high_watermark.0 - one.last_stable.0).max(0));
    page.add("kafka_log_log_size", &labels, one.bytes);
    page.add("kafka_log_log_logstartoffset", &labels, one.log_start.0);
    page.add("kafka_log_log_logendoffset", &labels, one.log_end.0);
    page.add("kafka_log_log_numlogsegments", &labels, one.segments);
    if one.is_leader && labels[0] == "__share_group_state" && 0 < one.log_start.0 {
        page.add("kafka_server_share_coordinator_metrics_last_pruned_offset", &labels, one.log_start.0);
    }
    if let Some(lag) = one.lag {
        let fetcher = format!("ReplicaFetcherThread-{}-{}", lag.fetcher, lag.leader.0);
        page.add("kafka_server_fetcherlagmetrics_consumerlag", &[&fetcher, labels[0], labels[1]], lag.offsets);
    }
}

fn traffic(page: &mut Page, topic: &str, traffic: &Traffic) {
    for (name, count) in [
        ("kafka_server_brokertopicmetrics_bytesin_total", traffic.bytes_in),
        ("kafka_server_brokertopicmetrics_bytesout_total", traffic.bytes_out),
        ("kafka_server_brokertopicmetrics_messagesin_total", traffic.records_in),
        ("kafka_server_brokertopicmetrics_bytesrejected_total", traffic.bytes_rejected),
        ("kafka_server_brokertopicmetrics_totalproducerequests_total", traffic.produces),
        ("kafka_server_brokertopicmetrics_failedproducerequests_total", traffic.failed_produces),
        ("kafka_server_brokertopicmetrics_totalfetchrequests_total", traffic.fetches),
        ("kafka_server_brokertopicmetrics_failedfetchrequests_total", traffic.failed_fetches),
    ] {
        page.add(name, &[topic], count);
    }
    for (name, count) in [
        ("kafka_server_brokertopicmetrics_producemessageconversions_total", TopicCount::Conversions),
        ("kafka_server_brokertopicmetrics_totalsharefetchrequests_total", TopicCount::ShareFetches),
        ("kafka_server_brokertopicmetrics_failedsharefetchrequests_total", TopicCount::FailedShareFetches),
        ("kafka_server_brokertopicmetrics_totalshareacknowledgementrequests_total", TopicCount::Acknowledgements),
        (
            "kafka_server_brokertopicmetrics_failedshareacknowledgementrequests_total",
            TopicCount::FailedAcknowledgements,
        ),
    ] {
        // As in Kafka, a topic's series begins with its first event.
        if topic.is_empty() || 0 < traffic.rare[count as usize] {
            page.add(name, &[topic], traffic.rare[count as usize]);
        }
    }
}

#[cfg(test)]
mod tests {
    use ottla_metrics::Spelling;
    use ottla_metrics::table::Process;
    use ottla_vocabulary::{LeaderEpoch, Offset, PartitionIndex, TopicName};

    use super::*;

    #[test]
    fn only_the_leader_reports_on_the_replicas_of_a_partition() {
        for (is_leader, in_sync, expected) in
            [(true, 1, [1, 0, 3]), (true, 2, [0, 1, 3]), (false, 1, [0, 0, 0]), (false, 2, [0, 0, 0])]
        {
            let partition = PartitionMetrics {
                topic: TopicName::new("t").unwrap(),
                index: PartitionIndex(0),
                is_leader,
                replicas: 3,
                adding: 1,
                in_sync,
                in_sync_min: 2,
                bytes: 0,
                log_start: Offset::ZERO,
                log_end: Offset::ZERO,
                high_watermark: Offset::ZERO,
                last_stable: Offset::ZERO,
                producers: 0,
                leader_epoch: LeaderEpoch(0),
                has_failed: false,
                segments: 1,
                lag: None,
            };
            assert_eq!(is_under_replicated(&partition), is_leader && in_sync == 1);
            let mut page = Page::new(Process::Node, Spelling::Default);
            one_partition(&mut page, &partition);
            let text = page.finish();
            for (name, value) in ["underminisr", "atminisr", "replicascount"].into_iter().zip(expected) {
                let sample = format!("kafka_cluster_partition_{name}{{topic=\"t\",partition=\"0\"}} {value}\n");
                assert!(text.contains(&sample), "{sample} is missing in {text}");
            }
        }
    }
}
