//! The metrics of one partition of a source task.

use std::sync::Arc;
use std::sync::atomic::AtomicU64;

use ottla_mirroring::PartitionName;
use ottla_vocabulary::Offset;
use tokio::time::Instant;

use super::survey;
use crate::Context;
use crate::report::{MeterId, Unit};

/// The meters of one partition.
pub(super) struct Meters {
    pub(super) records: MeterId,
    pub(super) bytes: MeterId,
    pub(super) age: MeterId,
    pub(super) latency: MeterId,
    lag: MeterId,
    /// When a fetch has last shown the lag.
    fetched: Instant,
    pub(super) queued: Arc<AtomicU64>,
}

impl Meters {
    pub(super) fn new(context: &Context, source: &PartitionName, target_topic: &str) -> Meters {
        let (policy, partition) = (&context.settings.policy, ("partition", source.1.to_string()));
        let labels = [("source", &*policy.source), ("target", &*policy.target), ("topic", target_topic)];
        let mut labels = Vec::from(labels.map(|(label, value)| (label, value.to_owned())));
        labels.push(partition.clone());
        let meter = |name, unit| context.report.meter(name, unit, labels.clone());
        // Strimzi's dashboard selects the lag by the client id of Java's consumer.
        let connector = context.config.get("name").map_or("", String::as_str);
        let client_id = format!("{}->{}|{connector}|replication-consumer", policy.source, policy.target);
        let consumer = vec![("clientid", client_id), ("topic", source.0.clone()), partition];
        Meters {
            records: meter("kafka_connect_mirror_mirrorsourceconnector_record", Unit::Count),
            bytes: meter("kafka_connect_mirror_mirrorsourceconnector_byte", Unit::Count),
            age: meter("kafka_connect_mirror_mirrorsourceconnector_record_age", Unit::Millis),
            latency: meter("kafka_connect_mirror_mirrorsourceconnector_replication_latency", Unit::Millis),
            lag: context.report.meter("kafka_consumer_fetch_manager_records_lag", Unit::Gauge, consumer),
            fetched: Instant::now(),
            queued: context.report.queue(),
        }
    }

    /// Records the lag that a fetch has shown.
    pub(super) fn on_fetched(&mut self, context: &Context, position: Offset, end: Offset) {
        self.fetched = Instant::now();
        self.set_lag(context, Some((position, end)));
    }

    /// Returns whether no fetch has shown the lag for a while.
    pub(super) fn is_lag_stale(&self) -> bool {
        survey::INTERVAL <= self.fetched.elapsed()
    }

    /// Sets the lag from the position and the end of the source, or removes it if they are unknown.
    pub(super) fn set_lag(&self, context: &Context, offsets: Option<(Offset, Offset)>) {
        match offsets {
            Some((position, end)) => context.report.measure(self.lag, (end.0 - position.0).max(0) as f64),
            None => context.report.forget(self.lag),
        }
    }
}
