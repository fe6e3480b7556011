//! The logs that a restarted broker lists in its registration, and their form on the wire.
//!
//! `HeldTopic.partitions` has the index of each log. A damaged log is listed a second time, as -1 minus its index, so a
//! controller that does not know such entries still counts it as held.

use std::collections::{BTreeMap, BTreeSet};

use ottla_vocabulary::PartitionIndex;
use ottla_wire::broker_registration_request::HeldTopic;

/// The logs of one topic.
pub type HeldLogs = BTreeMap<PartitionIndex, HeldLog>;

/// The state in which a broker has found a log.
#[derive(Clone, Copy, Debug)]
pub struct HeldLog {
    /// Whether the log has any record.
    pub has_records: bool,
    /// Whether its latest records may have been in a damaged journal.
    pub is_damaged: bool,
}

/// Encodes the logs of a topic.
pub fn encode(topic: &str, logs: &HeldLogs) -> HeldTopic<'static> {
    let (mut partitions, mut with_records) = (Vec::new(), Vec::new());
    for (&PartitionIndex(index), log) in logs {
        partitions.push(index);
        if log.is_damaged {
            partitions.push(-1 - index);
        }
        if log.has_records {
            with_records.push(index);
        }
    }
    HeldTopic { name: topic.to_owned().into(), partitions: partitions.into(), with_records: with_records.into() }
}

/// Decodes the logs of a topic.
pub(crate) fn decode(topic: &HeldTopic<'_>) -> HeldLogs {
    let entries: BTreeSet<i32> = topic.partitions.iter().collect();
    let with_records: BTreeSet<i32> = topic.with_records.iter().collect();
    let log =
        |index| HeldLog { has_records: with_records.contains(&index), is_damaged: entries.contains(&(-1 - index)) };
    entries.range(0..).map(|&index| (PartitionIndex(index), log(index))).collect()
}
