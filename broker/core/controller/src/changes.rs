//! Logs the active controller's changes of brokers, topics, leaders and ISRs, at a bounded rate.

use ottla_metadata::Image;
use ottla_metadata::decide::Record;
use ottla_vocabulary::{Instant, NodeId, PartitionIndex, TopicId};
use ottla_waiting::LogLimit;
use ottla_wire::PartitionChangeRecord;

use crate::Controller;

/// The value of a change's leader if the leader stays.
const LEADER_UNCHANGED: i32 = -2;

/// The broker that has caused a change, if any, and the reason.
type Cause = (Option<NodeId>, &'static str);

/// Each subject has its own limit, so that a failed broker's many partitions do not hide the line about that broker.
#[derive(Debug, Default)]
pub(crate) struct ChangeLog {
    brokers: LogLimit<200>,
    topics: LogLimit<200>,
    partitions: LogLimit<1000>,
    /// The cause of the partition changes that are being appended, if their records do not show it.
    pub(crate) cause: Option<Cause>,
}

impl Controller {
    /// Calls `append`, and logs the partition changes that it appends with this reason.
    pub fn with_reason<T>(&mut self, reason: &'static str, append: impl FnOnce(&mut Controller) -> T) -> T {
        self.change_log.cause = Some((None, reason));
        let appended = append(self);
        self.change_log.cause = None;
        appended
    }
}

impl ChangeLog {
    /// Logs an appended batch. `image` is the state before it.
    pub(crate) fn on_batch(&self, records: &[Record], image: &Image, now: Instant) {
        let cause =
            self.cause.or_else(|| records.iter().find_map(broker_change).map(|(id, reason)| (Some(id), reason)));
        let is_fenced = |id| image.cluster.broker(NodeId(id)).is_some_and(|broker| broker.fenced);
        for record in records {
            match record {
                Record::PartitionChange(change) => self.on_partition(change, cause, image, now),
                Record::Topic(topic) => self.on_topic(&topic.name, "created a topic", now),
                Record::RemoveTopic(removed) => {
                    if let Some(topic) = image.topics.get(TopicId(removed.topic_id)) {
                        self.on_topic(topic.name.as_str(), "deleted a topic", now);
                    }
                }
                // A broker that shuts down may be fenced twice.
                Record::BrokerRegistrationChange(change) if change.fenced == 1 && is_fenced(change.broker_id) => {
                    continue;
                }
                _ => {}
            }
            if let Some((broker, message)) = broker_change(record) {
                self.brokers
                    .write(now, |omitted_before| tracing::info!(broker = broker.0, omitted_before, "{message}"));
            }
        }
    }

    fn on_topic(&self, topic: &str, message: &str, now: Instant) {
        self.topics.write(now, |omitted_before| tracing::info!(%topic, omitted_before, "{message}"));
    }

    fn on_partition(&self, change: &PartitionChangeRecord<'_>, cause: Option<Cause>, image: &Image, now: Instant) {
        let Some(topic) = image.topics.get(TopicId(change.topic_id)) else { return };
        let Some(before) = topic.partition(PartitionIndex(change.partition_id)) else { return };
        let write = |message: &str, from: &dyn std::fmt::Debug, to: &dyn std::fmt::Debug| {
            self.partitions.write(now, |omitted_before| {
                let partition = format!("{}-{}", topic.name, change.partition_id);
                let broker = cause.and_then(|(broker, _)| broker).map(|broker| broker.0);
                let reason = cause.map(|(_, reason)| reason);
                let epoch = before.leader_epoch.0.saturating_add(i32::from(change.leader != LEADER_UNCHANGED));
                tracing::info!(%partition, ?from, ?to, broker, reason, epoch, omitted_before, "{message}");
            });
        };
        let leader = before.leader.unwrap_or(NodeId::NONE).0;
        // A record repeats the leader to raise only its epoch.
        if ![LEADER_UNCHANGED, leader].contains(&change.leader) {
            let message = if change.leader < 0 { "a partition has no leader" } else { "elected a leader" };
            write(message, &leader, &change.leader);
        }
        for (message, old, new) in [
            ("changed the ISR", &before.isr, &change.isr),
            ("changed the replicas", &before.replicas, &change.replicas),
        ] {
            if let Some(new) = new {
                write(message, &Vec::from_iter(old.iter().map(|node| node.0)), &Vec::from_iter(new.iter()));
            }
        }
    }
}

/// Returns the broker whose state a record changes, and a description of the change.
fn broker_change(record: &Record) -> Option<(NodeId, &'static str)> {
    let (broker, message) = match record {
        Record::RegisterBroker(record) => (record.broker_id, "a broker registered"),
        Record::UnregisterBroker(record) => (record.broker_id, "a broker was unregistered"),
        Record::BrokerRegistrationChange(change) => match change.fenced {
            1 => (change.broker_id, "a broker was fenced"),
            -1 => (change.broker_id, "a broker was unfenced"),
            _ if change.in_controlled_shutdown == 1 => (change.broker_id, "a broker began a controlled shutdown"),
            _ if !change.log_dirs.is_empty() => (change.broker_id, "a broker lost a log directory"),
            _ => return None,
        },
        _ => return None,
    };
    Some((NodeId(broker), message))
}
