//! The metrics of the group coordinators: Kafka's `kafka.server:type=group-coordinator-metrics`.

use ottla_groups::meters::{Event, Meters};

use super::Page;

pub(super) fn render(page: &mut Page, meters: &Meters) {
    let classic = meters.classic_groups().map(|(state, count)| (state.as_str(), count));
    let consumer = meters.consumer_groups().map(|(state, count)| (state.as_str(), count));
    page.family("kafka_server_group_coordinator_metrics_group_count", "gauge", "Groups coordinated here, by protocol.");
    for (protocol, states) in [("classic", classic), ("consumer", consumer)] {
        page.sample(&[("protocol", protocol)], states.iter().map(|(_, count)| count).sum::<u64>());
    }
    for (name, states) in [
        ("kafka_server_group_coordinator_metrics_classic_group_count", classic),
        ("kafka_server_group_coordinator_metrics_consumer_group_count", consumer),
    ] {
        page.family(name, "gauge", "Groups coordinated here, by state.");
        states.into_iter().for_each(|(state, count)| page.sample(&[("state", state)], count));
    }
    page.single("kafka_server_group_coordinator_metrics_offset_count", "gauge", "Committed offsets.", meters.offsets());
    for (name, help, event) in [
        ("kafka_server_group_coordinator_metrics_offset_commit_count", "Commits of offsets.", Event::OffsetCommit),
        ("kafka_server_group_coordinator_metrics_offset_expiration_count", "Expired offsets.", Event::OffsetExpiration),
        ("kafka_server_group_coordinator_metrics_offset_deletion_count", "Deleted offsets.", Event::OffsetDeletion),
        (
            "kafka_server_group_coordinator_metrics_group_completed_rebalance_count",
            "Completed rebalances of classic groups.",
            Event::ClassicRebalance,
        ),
        (
            "kafka_server_group_coordinator_metrics_consumer_group_rebalance_count",
            "Rebalances of consumer groups.",
            Event::ConsumerRebalance,
        ),
    ] {
        page.single(name, "counter", help, meters.count(event));
    }
}
