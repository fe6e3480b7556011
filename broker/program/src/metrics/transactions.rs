//! The metrics of transactions and of producer state.

use ottla_node::NodeMetrics;

use super::Page;

pub(super) fn render(page: &mut Page, measures: &NodeMetrics) {
    let producers: usize = measures.partitions.iter().map(|partition| partition.producers).sum();
    page.add("kafka_server_replicamanager_produceridcount", &[], producers);
    page.add("kafka_server_replicamanager_partitionswithlatetransactionscount", &[], measures.late_transactions);
    let coordinated = &measures.transactions;
    let failures = coordinated.verification_failures;
    page.add("kafka_server_addpartitionstotxnmanager_verificationfailurerate_total", &[], failures);
    page.add("ottla_transactional_ids", &[], coordinated.ids);
    page.add("ottla_transactional_ids_bytes", &[], coordinated.bytes);
    page.add("ottla_transactions", &["ongoing"], coordinated.ongoing);
    page.add("ottla_transactions", &["prepared"], coordinated.prepared);
}
