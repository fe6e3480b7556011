//! The metrics of the deliveries to share groups.

use std::sync::atomic::Ordering;

use ottla_node::{Node, NodeMetrics};

use super::{Page, timings};

pub(super) fn render(page: &mut Page, node: &Node, measures: &NodeMetrics) {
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
    page.add("kafka_server_sharesessioncache_sharesessionevictions_total", &[], queues.evictions);
    page.add("kafka_server_delayedsharefetchmetrics_expires_total", &[], queues.expired_fetches);
    let loads = node.queues.loads.read(node.runtime().now().instant);
    timings::histogram(page, "kafka_server_sharegroupmetrics_partitionloadtimems", &loads);
    by_group(page, node);
}

fn by_group(page: &mut Page, node: &Node) {
    let now = node.runtime().now().instant;
    let queues = node.queues.metered();
    for siblings in queues.chunk_by(|one, other| one.group == other.group) {
        let meters = &siblings[0].meters.group;
        for (name, unit, timer) in [
            ("kafka_server_sharegroupmetrics_requesttopicpartitionsfetchratio", 1.0, &meters.ready_percent),
            ("kafka_server_sharegroupmetrics_topicpartitionsacquiretimems", 1e3, &meters.until_ready),
        ] {
            timings::labeled_histogram(page, name, &[&siblings[0].group], unit, &timer.read(now));
        }
    }
    for queue in &queues {
        let number = queue.index.0.to_string();
        let labels: [&str; 3] = [&queue.group, queue.topic.as_str(), &number];
        let expired = queue.meters.expired.load(Ordering::Relaxed);
        page.add("kafka_server_sharepartitionmetrics_acquisitionlocktimeout_total", &labels, expired);
        page.add("kafka_server_sharepartitionmetrics_inflightmessagecount", &labels, queue.records);
        page.add("kafka_server_sharepartitionmetrics_inflightbatchcount", &labels, queue.runs);
        for (name, unit, timer) in [
            ("kafka_server_sharepartitionmetrics_inflightbatchmessagecount", 1.0, &queue.meters.batch_records),
            ("kafka_server_sharepartitionmetrics_fetchlocktimems", 1e3, &queue.meters.acquiring),
            ("kafka_server_sharepartitionmetrics_fetchlockratio", 1.0, &queue.meters.acquiring_percent),
        ] {
            timings::labeled_histogram(page, name, &labels, unit, &timer.read(now));
        }
    }
}
