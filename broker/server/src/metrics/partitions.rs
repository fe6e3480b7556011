//! The metrics of this broker's partitions: their replication, their logs and their traffic.

use ottla_node::Measures;
use ottla_node::measure::PartitionMeasures;

use super::Page;

pub(super) fn render(page: &mut Page, measures: &Measures) {
    partitions(page, measures);
    traffic(page, measures);
}

fn partitions(page: &mut Page, measures: &Measures) {
    let all = &measures.partitions;
    let count = |test: &dyn Fn(&PartitionMeasures) -> bool| all.iter().filter(|partition| test(partition)).count();
    let led = |partition: &PartitionMeasures| partition.is_leader;
    let gauge = "gauge";
    page.single("kafka_server_replicamanager_leadercount", gauge, "Partitions that this broker leads.", count(&led));
    page.single("kafka_server_replicamanager_partitioncount", gauge, "Partitions that lie here.", all.len());
    let under = count(&|one| led(one) && one.in_sync < one.replicas);
    page.single(
        "kafka_server_replicamanager_underreplicatedpartitions",
        gauge,
        "Led partitions with fewer replicas in sync than there are.",
        under,
    );
    let under_min = count(&|one| led(one) && one.in_sync < one.in_sync_min);
    page.single(
        "kafka_server_replicamanager_underminisrpartitioncount",
        gauge,
        "Led partitions with fewer replicas in sync than must be.",
        under_min,
    );
    let at_min = count(&|one| led(one) && one.in_sync == one.in_sync_min);
    page.single(
        "kafka_server_replicamanager_atminisrpartitioncount",
        gauge,
        "Led partitions with just as many replicas in sync as must be.",
        at_min,
    );
    let offline = count(&|one| one.has_failed);
    page.single(
        "kafka_server_replicamanager_offlinereplicacount",
        gauge,
        "Replicas here that can no longer be written.",
        offline,
    );
    page.single(
        "kafka_log_logmanager_offlinelogdirectorycount",
        gauge,
        "Log directories that take no records any more.",
        measures.offline_directories,
    );
    type Value = fn(&PartitionMeasures) -> i128;
    let families: [(&'static str, &str, Value); 6] = [
        ("kafka_cluster_partition_underminisr", "1 for a partition with fewer replicas in sync than must be.", |one| {
            i128::from(one.in_sync < one.in_sync_min)
        }),
        (
            "kafka_cluster_partition_atminisr",
            "1 for a partition with just as many replicas in sync as must be.",
            |one| i128::from(one.in_sync == one.in_sync_min),
        ),
        ("kafka_cluster_partition_replicascount", "Replicas of a partition.", |one| one.replicas as i128),
        ("kafka_log_log_size", "Bytes of a partition's segments.", |one| i128::from(one.bytes)),
        ("kafka_log_log_logstartoffset", "Where a partition's log begins.", |one| i128::from(one.log_start.0)),
        ("kafka_log_log_logendoffset", "Where a partition's log ends.", |one| i128::from(one.log_end.0)),
    ];
    for (name, help, value) in families {
        page.family(name, gauge, help);
        for one in all {
            let index = one.index.to_string();
            page.sample(&[("topic", one.topic.as_str()), ("partition", &index)], value(one));
        }
    }
}

fn traffic(page: &mut Page, measures: &Measures) {
    type Count = fn(&ottla_node::counts::Traffic) -> u64;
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
