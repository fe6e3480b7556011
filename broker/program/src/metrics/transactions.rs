//! The metrics of transactions and of producer state.

use ottla_node::{Node, NodeMetrics};

use super::{Page, timings};

pub(super) fn render(page: &mut Page, node: &Node, measures: &NodeMetrics) {
    let producers: usize = measures.partitions.iter().map(|partition| partition.producers).sum();
    page.add("kafka_server_replicamanager_produceridcount", &[], producers);
    page.add("kafka_server_replicamanager_partitionswithlatetransactionscount", &[], measures.late_transactions);
    let coordinated = &measures.transactions;
    let failures = coordinated.verification_failures;
    page.add("kafka_server_addpartitionstotxnmanager_verificationfailurerate_total", &[], failures);
    let now = node.runtime().now().instant;
    let verifications = node.transactions.verifications().read(now);
    timings::histogram(page, "kafka_server_addpartitionstotxnmanager_verificationtimems", &verifications);
    let loads = node.transactions.coordinator_metrics().timers.loading.read(now);
    timings::mean_and_max(page, "kafka_server_transaction_coordinator_metrics_partition_load_time", &loads);
    page.add("ottla_transactional_ids", &[], coordinated.ids);
    page.add("ottla_transactional_ids_bytes", &[], coordinated.bytes);
    page.add("ottla_transactions", &["ongoing"], coordinated.ongoing);
    page.add("ottla_transactions", &["prepared"], coordinated.prepared);
}
