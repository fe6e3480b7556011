//! The metrics of the group coordinators: Kafka's `kafka.server:type=group-coordinator-metrics`.

use ottla_groups::meters::{Event, Meters};

use super::Page;

pub(super) fn render(page: &mut Page, meters: &Meters) {
    let classic = meters.classic_groups().map(|(state, count)| (state.as_str(), count));
    let consumer = meters.consumer_groups().map(|(state, count)| (state.as_str(), count));
    for (protocol, name, states) in [
        ("classic", "kafka_server_group_coordinator_metrics_classic_group_count", classic.as_slice()),
        ("consumer", "kafka_server_group_coordinator_metrics_consumer_group_count", &consumer),
        ("share", "kafka_server_group_coordinator_metrics_share_group_count", &meters.share_groups()),
        ("streams", "kafka_server_group_coordinator_metrics_streams_group_count", &meters.streams_groups()),
    ] {
        let groups: u64 = states.iter().map(|(_, count)| count).sum();
        page.add("kafka_server_group_coordinator_metrics_group_count", &[protocol], groups);
        states.iter().copied().for_each(|(state, count)| page.add(name, &[state], count));
    }
    page.add("kafka_server_group_coordinator_metrics_offset_count", &[], meters.offsets());
    for (name, event) in [
        ("kafka_server_group_coordinator_metrics_offset_commit_count", Event::OffsetCommit),
        ("kafka_server_group_coordinator_metrics_offset_expiration_count", Event::OffsetExpiration),
        ("kafka_server_group_coordinator_metrics_offset_deletion_count", Event::OffsetDeletion),
        ("kafka_server_group_coordinator_metrics_group_completed_rebalance_count", Event::ClassicRebalance),
        ("kafka_server_group_coordinator_metrics_consumer_group_rebalance_count", Event::ConsumerRebalance),
        ("kafka_server_group_coordinator_metrics_share_group_rebalance_count", Event::ShareRebalance),
        ("kafka_server_group_coordinator_metrics_streams_group_rebalance_count", Event::StreamsRebalance),
    ] {
        page.add(name, &[], meters.count(event));
    }
}
