//! Refuses new metadata that would fill a node's memory. It returns at every start, so a node that it has
//! killed would never run again.
//!
//! Only the controller sees all creations and reassignments in order, and where their replicas go.

use std::collections::BTreeMap;

use ottla_config::memory::{MOVES_PERCENT_MAX, PARTITIONS_PERCENT_MAX};
use ottla_vocabulary::{NodeId, TopicName};
use ottla_wire::ErrorCode;

use super::{Context, Record, Refusal};
use crate::image::sizes::growth;
use crate::image::{Image, ResourceType};

/// The measured cost of a topic or a partition in every node's metadata. An ACL counts as much.
const ENTRY_BYTES: usize = 1536;
/// The measured cost of a replica with its replication and its metrics, as the mean of leaders and followers.
const REPLICA_BYTES: usize = 7680;
/// How often a replica's paths and metrics repeat the name of its topic.
const NAME_COPIES: usize = 32;

/// The estimated memory of each node that has a limit, including the earlier items of a request.
#[derive(Clone)]
pub(super) struct Estimates<'a> {
    image: &'a Image,
    nodes: BTreeMap<NodeId, Estimate>,
    setting_bytes: usize,
}

#[derive(Clone, Copy)]
struct Estimate {
    bytes: u64,
    limit: u64,
    /// True if a new controller uses its own limit, because the broker's first heartbeat has not arrived.
    is_limit_assumed: bool,
}

/// Estimates the memory that a node needs for its replicas, and for the metadata of the whole cluster.
pub fn partition_bytes(image: &Image, node: NodeId) -> u64 {
    let held = image.topics.holdings(node);
    let entries = image.topics.len() + image.topics.partition_count() + image.access_rules.len();
    (entries * ENTRY_BYTES + held.replicas * REPLICA_BYTES + held.name_bytes * NAME_COPIES + image.setting_bytes) as u64
}

impl Estimates<'_> {
    /// Returns the estimates for the brokers and this controller.
    pub(super) fn new(context: Context<'_>) -> Estimates<'_> {
        Estimates::of(context, false)
    }

    /// Also covers the brokers that were down when this controller took over. They must not hold up other changes, but a move
    /// concerns only its targets.
    pub(super) fn for_moves(context: Context<'_>) -> Estimates<'_> {
        Estimates::of(context, true)
    }

    fn of(context: Context<'_>, includes_absent: bool) -> Estimates<'_> {
        let own = context.config.ottla.memory_limit;
        let brokers = context.image.cluster.brokers.values();
        let limits = brokers.map(|broker| match context.memory_limits.get(&broker.id) {
            Some(reported) => (broker.id, *reported, false),
            None => (broker.id, own.filter(|_| includes_absent || !broker.fenced), true),
        });
        let estimate = |(node, limit, is_limit_assumed): (NodeId, Option<u64>, bool)| {
            Some((node, Estimate { limit: limit?, bytes: partition_bytes(context.image, node), is_limit_assumed }))
        };
        let nodes = limits.chain([(context.config.node_id, own, false)]).filter_map(estimate).collect();
        Estimates { image: context.image, nodes, setting_bytes: context.image.setting_bytes }
    }

    /// Adds the settings, quotas, credentials or tokens in these records if they fit.
    pub(super) fn add_settings(&mut self, records: &[Record]) -> Result<(), Refusal> {
        let Ok(added @ 1..) = usize::try_from(records.iter().map(|record| growth(self.image, record)).sum::<isize>())
        else {
            return Ok(());
        };
        let bytes = self.setting_bytes + added;
        let divisor = records.iter().map(divisor).max().unwrap_or(1);
        // Moving replicas off a broker may need its throttles, however full it is.
        let is_of_brokers =
            records.iter().all(|one| matches!(one, Record::Config(one) if one.resource_type == ResourceType::BROKER.0));
        let bytes_max = |node: &Estimate| match is_of_brokers {
            true => node.limit / divisor,
            false => node.setting_bytes_max(self.setting_bytes, divisor),
        };
        let is_full = |node: &Estimate| !node.is_limit_assumed && bytes_max(node) < bytes as u64;
        if let Some((node, full)) = self.nodes.iter().find(|(_, node)| is_full(node)) {
            let message = format!(
                "For this change, all settings, quotas, credentials, tokens and names in ACLs must fit into {} KiB of the {} MiB \
                 of node {node} (got {} KiB). Raise its memory limit, or delete unused settings or topics.",
                bytes_max(full) >> 10,
                full.limit >> 20,
                bytes.div_ceil(1 << 10)
            );
            return Err(Refusal::new(ErrorCode::PolicyViolation, message));
        }
        self.setting_bytes = bytes;
        self.nodes.values_mut().for_each(|node| node.bytes += added as u64);
        Ok(())
    }

    /// Adds ACLs, and checks that they fit.
    pub(super) fn add_acls(&mut self, count: usize) -> Result<(), Refusal> {
        self.nodes.values_mut().for_each(|node| node.bytes += (count * ENTRY_BYTES) as u64);
        self.check(count)
    }

    /// Adds partitions of a topic, given by their replicas, and its new settings, if all of that fits.
    pub(super) fn add<'a>(
        &mut self,
        topic: &TopicName,
        partitions: impl ExactSizeIterator<Item = &'a Vec<NodeId>>,
        settings: &[Record],
    ) -> Result<(), Refusal> {
        let count = partitions.len();
        let mut grown = self.clone();
        grown.nodes.values_mut().for_each(|node| node.bytes += ((1 + count) * ENTRY_BYTES) as u64);
        for replica in partitions.flatten() {
            grown.nodes.entry(*replica).and_modify(|node| node.bytes += replica_bytes(topic));
        }
        // Groups and transactions must work in a full cluster too.
        if !topic.is_internal() {
            grown.check(count)?;
            grown.add_settings(settings)?;
        }
        *self = grown;
        Ok(())
    }

    /// Adds a replica of an existing partition to each of these brokers, if all have room. A replica that leaves counts until it is gone.
    pub(super) fn add_replicas(&mut self, topic: &TopicName, brokers: &[NodeId]) -> Result<(), Refusal> {
        let mut grown = Vec::from_iter(brokers.iter().filter_map(|broker| Some((*broker, *self.nodes.get(broker)?))));
        for (broker, estimate) in &mut grown {
            estimate.bytes += replica_bytes(topic);
            if !topic.is_internal() {
                estimate.check(*broker, 1, MOVES_PERCENT_MAX)?;
            }
        }
        self.nodes.extend(grown);
        Ok(())
    }

    fn check(&self, added: usize) -> Result<(), Refusal> {
        self.nodes
            .iter()
            .filter(|_| 0 < added)
            .try_for_each(|(node, estimate)| estimate.check(*node, added, PARTITIONS_PERCENT_MAX))
    }
}

impl Estimate {
    fn share(self, percent: u64) -> u64 {
        self.limit / 100 * percent
    }

    /// Returns the bytes that all settings may take, which take `setting_bytes` now. A quarter of their fraction of the limit is theirs
    /// whatever the partitions take.
    fn setting_bytes_max(self, setting_bytes: usize, divisor: u64) -> u64 {
        let fraction = self.limit / divisor;
        fraction
            .min(fraction / 4 + self.share(PARTITIONS_PERCENT_MAX).saturating_sub(self.bytes - setting_bytes as u64))
    }

    fn check(self, node: NodeId, added: usize, percent_max: u64) -> Result<(), Refusal> {
        if self.bytes <= self.share(percent_max) {
            return Ok(());
        }
        if self.is_limit_assumed {
            // Admin clients retry after this code.
            let message =
                format!("Broker {node} has not reported its memory limit to the new controller yet. Try again.");
            return Err(Refusal::new(ErrorCode::ThrottlingQuotaExceeded, message));
        }
        let message = format!(
            "Partitions, ACLs and settings may take {percent_max}% of a node's memory limit. With {added} more, they would take {} MiB of the {} MiB of \
             node {node}. Raise its limit, delete some, or move replicas to other brokers.",
            self.bytes.div_ceil(1 << 20),
            self.limit >> 20
        );
        Err(Refusal::new(ErrorCode::PolicyViolation, message))
    }
}

/// Estimates the memory of one open replica of a topic, without its producers.
pub fn replica_bytes(topic: &TopicName) -> u64 {
    (REPLICA_BYTES + topic.as_str().len() * NAME_COPIES) as u64
}

/// Returns the part of the limit at which a record is refused. The fewer rights it needs, the more room it must leave.
fn divisor(record: &Record) -> u64 {
    match record {
        Record::DelegationToken(_) => 12,
        Record::Config(record) => match ResourceType(record.resource_type) {
            ResourceType::GROUP => 12,
            // These relieve a full broker.
            ResourceType::TOPIC if record.name.contains(".throttled.") || record.name.contains("retention.") => 6,
            ResourceType::TOPIC => 8,
            _ => 5,
        },
        _ => 5,
    }
}
