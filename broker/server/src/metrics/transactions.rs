//! The metrics of transactions and of producer state.

use ottla_node::NodeMetrics;

use super::Page;

pub(super) fn render(page: &mut Page, measures: &NodeMetrics) {
    let producers: usize = measures.partitions.iter().map(|partition| partition.producers).sum();
    let help = "Producer ids whose state is kept, summed over the replicas here.";
    page.single("kafka_server_replicamanager_produceridcount", "gauge", help, producers);
    let help = "Partitions with a transaction that is open for longer than transaction.max.timeout.ms allows.";
    let late = measures.late_transactions;
    page.single("kafka_server_replicamanager_partitionswithlatetransactionscount", "gauge", help, late);
    let help = "Offsets between the last stable offset and the high watermark.";
    page.family("kafka_cluster_partition_laststableoffsetlag", "gauge", help);
    for one in &measures.partitions {
        let labels = [("topic", one.topic.as_str()), ("partition", &one.index.to_string())];
        page.sample(&labels, (one.high_watermark.0 - one.last_stable.0).max(0));
    }
    let coordinated = &measures.transactions;
    let (help, failures) =
        ("Transactional writes that their coordinator did not confirm.", coordinated.verification_failures);
    page.single("kafka_server_addpartitionstotxnmanager_verificationfailurerate_total", "counter", help, failures);
    page.single("ottla_transactional_ids", "gauge", "Transactional ids that are coordinated here.", coordinated.ids);
    page.single("ottla_transactional_ids_bytes", "gauge", "Estimated memory of these ids.", coordinated.bytes);
    page.family("ottla_transactions", "gauge", "Transactions that are open, or whose markers are being written.");
    page.sample(&[("state", "ongoing")], coordinated.ongoing);
    page.sample(&[("state", "prepared")], coordinated.prepared);
}
