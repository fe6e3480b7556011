//! The metrics of the deliveries to share groups.

use ottla_node::NodeMetrics;

use super::Page;

pub(super) fn render(page: &mut Page, measures: &NodeMetrics) {
    let queues = &measures.queues;
    page.add("ottla_share_sessions", &[], queues.sessions);
    page.add("ottla_share_session_partitions", &[], queues.partitions);
    page.add("ottla_share_locks", &[], queues.locks);
    page.add("ottla_share_locks_expired_total", &[], queues.expired);
    for (kind, count) in ["gap", "accept", "release", "reject", "renew"].into_iter().zip(queues.acknowledged) {
        page.add("ottla_share_acknowledgements_total", &[kind], count);
    }
    for (kind, count) in ["Accept", "Release", "Reject", "Renew"].into_iter().zip(&queues.acknowledged[1..]) {
        page.add("kafka_server_sharegroupmetrics_recordacknowledgements_total", &[kind], *count);
    }
    page.add("kafka_server_sharesessioncache_sharesessionscount", &[], queues.sessions);
    page.add("kafka_server_sharesessioncache_sharepartitionscount", &[], queues.partitions);
    page.add("ottla_dead_letters_total", &["written"], queues.dead_letters);
    page.add("ottla_dead_letters_total", &["dropped"], queues.dead_letters_dropped);
    page.add("ottla_dead_letter_retries_total", &[], queues.dead_letter_retries);
}
