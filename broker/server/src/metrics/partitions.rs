//! The metrics of this broker's partitions: their replication, their logs and their traffic.

use ottla_node::NodeMetrics;
use ottla_replicas::metrics::PartitionMetrics;

use super::Page;

pub(super) fn render(page: &mut Page, measures: &NodeMetrics) {
    partition_counts(page, &measures.partitions);
    let help = "Log directories that are offline.";
    page.single("kafka_log_logmanager_offlinelogdirectorycount", "gauge", help, measures.offline_directories);
    each_partition(page, &measures.partitions);
    traffic(page, measures);
}

// As in Kafka, only the leader reports on a partition's replicas, because dashboards sum over all brokers.

fn is_under_min_isr(partition: &PartitionMetrics) -> bool {
    partition.is_leader && partition.in_sync < partition.in_sync_min
}

fn is_at_min_isr(partition: &PartitionMetrics) -> bool {
    partition.is_leader && partition.in_sync == partition.in_sync_min
}

fn partition_counts(page: &mut Page, partitions: &[PartitionMetrics]) {
    type Test = fn(&PartitionMetrics) -> bool;
    let families: [(&'static str, &str, Test); 6] = [
        ("kafka_server_replicamanager_leadercount", "Partitions that this broker leads.", |one| one.is_leader),
        ("kafka_server_replicamanager_partitioncount", "Partitions with a replica on this broker.", |_| true),
        (
            "kafka_server_replicamanager_underreplicatedpartitions",
            "Led partitions with a replica that is out of sync.",
            |one| one.is_leader && one.in_sync < one.replicas,
        ),
        (
            "kafka_server_replicamanager_underminisrpartitioncount",
            "Led partitions whose ISR is below min.insync.replicas.",
            is_under_min_isr,
        ),
        (
            "kafka_server_replicamanager_atminisrpartitioncount",
            "Led partitions whose ISR is exactly at min.insync.replicas.",
            is_at_min_isr,
        ),
        ("kafka_server_replicamanager_offlinereplicacount", "Offline replicas on this broker.", |one| one.has_failed),
    ];
    for (name, help, test) in families {
        page.single(name, "gauge", help, partitions.iter().filter(|partition| test(partition)).count());
    }
}

fn each_partition(page: &mut Page, partitions: &[PartitionMetrics]) {
    type Value = fn(&PartitionMetrics) -> i128;
    let families: [(&'static str, &str, Value); 6] = [
        ("kafka_cluster_partition_underminisr", "1 on the leader if the ISR is below min.insync.replicas.", |one| {
            i128::from(is_under_min_isr(one))
        }),
        ("kafka_cluster_partition_atminisr", "1 on the leader if the ISR is exactly at min.insync.replicas.", |one| {
            i128::from(is_at_min_isr(one))
        }),
        ("kafka_cluster_partition_replicascount", "Replicas of a partition on its leader; 0 on followers.", |one| {
            if one.is_leader { one.replicas as i128 } else { 0 }
        }),
        ("kafka_log_log_size", "Bytes of a partition's segments.", |one| i128::from(one.bytes)),
        ("kafka_log_log_logstartoffset", "The log start offset of a partition.", |one| i128::from(one.log_start.0)),
        ("kafka_log_log_logendoffset", "The log end offset of a partition.", |one| i128::from(one.log_end.0)),
    ];
    for (name, help, value) in families {
        page.family(name, "gauge", help);
        for one in partitions {
            let index = one.index.to_string();
            page.sample(&[("topic", one.topic.as_str()), ("partition", &index)], value(one));
        }
    }
}

fn traffic(page: &mut Page, measures: &NodeMetrics) {
    type Count = fn(&ottla_replicas::counts::Traffic) -> u64;
    let families: [(&'static str, &str, Count); 8] = [
        ("kafka_server_brokertopicmetrics_bytesin_total", "Bytes written by producers.", |one| one.bytes_in),
        ("kafka_server_brokertopicmetrics_bytesout_total", "Bytes read by consumers.", |one| one.bytes_out),
        ("kafka_server_brokertopicmetrics_messagesin_total", "Records written by producers.", |one| one.records_in),
        ("kafka_server_brokertopicmetrics_bytesrejected_total", "Bytes of rejected batches.", |one| one.bytes_rejected),
        (
            "kafka_server_brokertopicmetrics_totalproducerequests_total",
            "Produce requests, counted per partition.",
            |one| one.produces,
        ),
        (
            "kafka_server_brokertopicmetrics_failedproducerequests_total",
            "Failed produce requests, counted per partition.",
            |one| one.failed_produces,
        ),
        ("kafka_server_brokertopicmetrics_totalfetchrequests_total", "Fetch requests, counted per partition.", |one| {
            one.fetches
        }),
        (
            "kafka_server_brokertopicmetrics_failedfetchrequests_total",
            "Failed fetch requests, counted per partition.",
            |one| one.failed_fetches,
        ),
    ];
    for (name, help, count) in families {
        page.family(name, "counter", help);
        page.sample(&[], count(&measures.all));
        for (topic, traffic) in &measures.topics {
            page.sample(&[("topic", topic.as_str())], count(traffic));
        }
    }
}

#[cfg(test)]
mod tests {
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
            };
            let mut page = Page::default();
            each_partition(&mut page, &[partition]);
            for (name, value) in ["underminisr", "atminisr", "replicascount"].into_iter().zip(expected) {
                let sample = format!("kafka_cluster_partition_{name}{{topic=\"t\",partition=\"0\"}} {value}\n");
                assert!(page.text.contains(&sample), "{sample} is missing in {}", page.text);
            }
        }
    }
}
