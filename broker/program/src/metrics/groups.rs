//! The metrics of the group and share coordinators.

use std::collections::VecDeque;
use std::sync::atomic::Ordering;

use ottla_groups::meters::{Event, Meters};
use ottla_node::Node;
use ottla_vocabulary::{Duration, Instant};
use ottla_waiting::Timings;

use super::{Page, timings};

const GROUPS: &str = "kafka_server_group_coordinator_metrics";
const SHARES: &str = "kafka_server_share_coordinator_metrics";

/// The events that have a count and a rate.
const EVENTS: [(&str, Event); 7] = [
    ("offset_commit", Event::OffsetCommit),
    ("offset_expiration", Event::OffsetExpiration),
    ("offset_deletion", Event::OffsetDeletion),
    ("group_completed_rebalance", Event::ClassicRebalance),
    ("consumer_group_rebalance", Event::ConsumerRebalance),
    ("share_group_rebalance", Event::ShareRebalance),
    ("streams_group_rebalance", Event::StreamsRebalance),
];

/// As in Kafka, a rate is never taken over less time, nor over more than twice as much.
const WINDOW: Duration = Duration::from_secs(30);

/// The coordinators' counters and the time that is exempt from quotas, during the last minute.
#[derive(Debug, Default)]
pub(super) struct Rates(VecDeque<Sample>);

#[derive(Debug)]
struct Sample {
    at: Instant,
    events: [u64; EVENTS.len()],
    share_writes: u64,
    appends: u64,
    exempt_nanos: u64,
}

impl Sample {
    fn take(node: &Node) -> Sample {
        let events = EVENTS.map(|(_, event)| node.groups.meters().count(event));
        let at = node.runtime().now().instant;
        Sample {
            at,
            events,
            share_writes: node.share_states.metrics().writes.count,
            appends: node.groups.coordinator_metrics().timers.appending.read(at).count,
            exempt_nanos: node.usage.exempt_nanos.load(Ordering::Relaxed),
        }
    }
}

impl Rates {
    pub(super) fn sample(&mut self, node: &Node) {
        let now = Sample::take(node);
        self.0.retain(|sample| now.at.since(sample.at) < 2 * WINDOW);
        self.0.push_back(now);
    }

    pub(super) fn render(&self, page: &mut Page, node: &Node) {
        let now = Sample::take(node);
        let then = self.0.front().unwrap_or(&now);
        let seconds = now.at.since(then.at).max(WINDOW).as_secs_f64();
        let rate = |count: u64, earlier: u64| count.saturating_sub(earlier) as f64 / seconds;
        for (place, (name, _)) in EVENTS.into_iter().enumerate() {
            page.add(&format!("{GROUPS}_{name}_count"), &[], now.events[place]);
            page.add(&format!("{GROUPS}_{name}_rate"), &[], rate(now.events[place], then.events[place]));
        }
        page.add(&format!("{SHARES}_write_total"), &[], now.share_writes);
        page.add(&format!("{SHARES}_write_rate"), &[], rate(now.share_writes, then.share_writes));
        page.add(&format!("{GROUPS}_batch_flush_rate"), &[], rate(now.appends, then.appends));
        page.add("kafka_server_request_exempt_request_time", &[], rate(now.exempt_nanos, then.exempt_nanos) / 1e7);
    }
}

pub(super) fn render(page: &mut Page, node: &Node) {
    group_counts(page, node.groups.meters());
    page.add("ottla_share_coordinator_share_partitions", &[], node.share_states.metrics().share_partitions);
    let now = node.runtime().now().instant;
    let groups = node.groups.coordinator_metrics();
    for (prefix, coordinators) in [(GROUPS, &groups), (SHARES, &node.share_states.coordinator_metrics())] {
        for (state, count) in coordinators.partitions {
            page.add(&format!("{prefix}_num_partitions"), &[state], count);
        }
        timings::mean_and_max(page, &format!("{prefix}_partition_load_time"), &coordinators.timers.loading.read(now));
    }
    page.add(&format!("{GROUPS}_event_queue_size"), &[], groups.queued);
    let timers = &groups.timers;
    timings::mean_and_max(page, &format!("{SHARES}_write_latency"), &node.share_states.metrics().writes);
    timings::percentiles(page, &format!("{GROUPS}_batch_flush_time_ms"), &timers.appending.read(now));
    // Each request appends its own records at once.
    timings::percentiles(page, &format!("{GROUPS}_batch_linger_time_ms"), &Timings::default());
    for (phase, timer) in
        [("queue", &timers.queueing), ("processing", &timers.processing), ("purgatory", &timers.committing)]
    {
        timings::percentiles(page, &format!("{GROUPS}_event_{phase}_time_ms"), &timer.read(now));
    }
}

fn group_counts(page: &mut Page, meters: &Meters) {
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
    page.add("kafka_coordinator_group_groupmetadatamanager_numoffsets", &[], meters.offsets());
    let older = "kafka_coordinator_group_groupmetadatamanager_numgroups";
    page.add(older, &[], classic.iter().map(|(_, count)| count).sum::<u64>());
    // As in Kafka, a deleted group is forgotten at once.
    page.add(&format!("{older}dead"), &[], 0);
    for (state, count) in classic {
        page.add(&format!("{older}{}", state.to_lowercase()), &[], count);
    }
}
