//! Checks that nodes agree on the leader of each quorum epoch, on the metadata at each offset, and on the committed
//! contents of the metadata log and the clients' topic. The replication invariants are in
//! [`committed`](super::committed).

use std::collections::BTreeMap;
use std::sync::Arc;

use ottla_controller::METADATA_TOPIC;
use ottla_metadata::Image;
use ottla_metadata::image::{Partition, Resource};
use ottla_node::Stage;
use ottla_vocabulary::{NodeId, Offset, PartitionIndex, TopicId};

use super::committed::{Belief, Committed, Replica};
use super::groups::OFFSETS;
use super::member::Member;
use super::mixed::{self, Witness};
use super::records::TOPIC;
use super::transactions::{OUTPUT, TRANSACTIONS};
use super::{Layout, Voting};
use crate::broken;
use crate::model::Kept;

/// The number of images kept. A node that is further behind is not compared until it has caught up.
const IMAGES_MAX: usize = 1000;

/// The history observed so far on the nodes of a cluster.
pub(super) struct Agreement {
    leaders: BTreeMap<i32, NodeId>,
    images: BTreeMap<Offset, Arc<Image>>,
    checked: BTreeMap<i32, Offset>,
    metadata: Committed,
    /// The number of controllers that must have each committed metadata record.
    majority: usize,
    partitions: BTreeMap<PartitionIndex, Committed>,
    /// One for each topic of the mixed workload.
    pub(super) witnesses: Vec<Witness>,
    /// The nodes that may have lost unsynced writes, each with whether the writing process has ended.
    lossy: BTreeMap<i32, bool>,
    /// The end of each node's image when it ran again after a loss. A leader with an older image may not know of the loss.
    returned_at: BTreeMap<i32, Offset>,
    /// Set once all replicas are in sync, until a node may lose records.
    pub(super) is_whole_since_last_loss: bool,
    /// Set after a fault that the invariants do not allow for.
    pub(super) is_void: bool,
}

impl Agreement {
    pub(super) fn new(layout: Layout) -> Agreement {
        Agreement {
            leaders: BTreeMap::new(),
            images: BTreeMap::new(),
            checked: BTreeMap::new(),
            metadata: Committed::new("the metadata log", &format!("{METADATA_TOPIC}-0")),
            majority: if layout.voting == Voting::Joining { 1 } else { layout.controllers / 2 + 1 },
            partitions: BTreeMap::new(),
            witnesses: Vec::new(),
            lossy: BTreeMap::new(),
            returned_at: BTreeMap::new(),
            is_whole_since_last_loss: true,
            is_void: false,
        }
    }

    /// Stops relying on the number of voters, because it is about to change.
    pub(super) fn on_voter_change(&mut self) {
        self.majority = 1;
    }

    /// Returns the number of quorum epochs that had a leader.
    pub(super) fn leaders(&self) -> usize {
        self.leaders.len()
    }

    /// Returns the newest image that any node has published.
    pub(super) fn newest(&self) -> Option<&Arc<Image>> {
        self.images.last_key_value().map(|(_, image)| image)
    }

    /// Iterates over the published images that are newer than an offset, the oldest first.
    pub(super) fn images_after(&self, end: Offset) -> impl Iterator<Item = &Arc<Image>> {
        self.images.range(Offset(end.0 + 1)..).map(|(_, image)| image)
    }

    /// Returns the offset after the last committed record of a partition.
    pub(super) fn committed_end(&self, partition: i32) -> i64 {
        self.partitions.get(&PartitionIndex(partition)).map_or(0, Committed::end)
    }

    /// Returns the offset after the last record of a partition that was committed in this epoch or before.
    pub(super) fn committed_end_in(&self, partition: i32, epoch: i32) -> i64 {
        self.partitions.get(&PartitionIndex(partition)).map_or(0, |committed| committed.end_in(epoch))
    }

    /// Discards the observations of a node whose process ended.
    pub(super) fn on_end(&mut self, node: i32) {
        self.checked.remove(&node);
        self.lossy.entry(node).and_modify(|has_ended| *has_ended = true);
        self.metadata.forget(node);
        self.partitions.values_mut().for_each(|committed| committed.forget(node));
    }

    /// Allows a node to lose its unsynced writes if no other node has, and another replica of each partition has all
    /// committed records. That is the guarantee of KIP-966 with `min.insync.replicas=2`; without that feature there is
    /// none. Returns whether the loss is allowed.
    pub(super) fn begin_loss(&mut self, node: i32) -> bool {
        let Some(image) = self.newest().filter(|image| image.features.elr_enabled()) else { return false };
        let lossy = self.lossy.keys().filter(|other| **other != node).count();
        if IN_SYNC_MIN - 1 <= lossy {
            return false;
        }
        let may_lose = guarded(image).all(|partition| {
            let mut others = candidates(partition).filter(|other| other.0 != node);
            others.any(|other| !self.lossy.contains_key(&other.0))
        });
        if may_lose {
            self.lossy.insert(node, false);
            self.is_whole_since_last_loss = false;
        }
        may_lose
    }

    /// Excuses a node's missing records until it runs again.
    pub(super) fn on_disk_lost(&mut self, node: i32) {
        self.lossy.insert(node, true);
        self.is_whole_since_last_loss = false;
    }

    /// Compares all nodes with each other and with what was seen before.
    ///
    /// # Errors
    /// If a node contradicts another node or the history.
    pub(super) fn check(&mut self, members: &[Member]) -> Kept {
        if self.is_void {
            return Ok(());
        }
        for member in members {
            self.check_node(member)?;
            // Once the node runs again, the controller knows about its unclean shutdown.
            if let Some(node) = member.apis.as_ref().map(|apis| apis.node())
                && node.stage() == Stage::Running
                && self.lossy.get(&member.id) == Some(&true)
            {
                self.lossy.remove(&member.id);
                self.returned_at.insert(member.id, node.image().end);
            }
        }
        if !self.is_whole_since_last_loss && self.lossy.is_empty() {
            self.is_whole_since_last_loss = self
                .newest()
                .is_some_and(|image| guarded(image).all(|partition| partition.isr.len() == partition.replicas.len()));
        }
        self.check_metadata_log(members)?;
        if let Some((_, image)) = self.images.last_key_value() {
            self.witnesses.iter_mut().try_for_each(|witness| witness.check(members, image))?;
        }
        self.check_partitions(members)
    }

    fn check_node(&mut self, member: &Member) -> Kept {
        let Some(node) = member.apis.as_ref().map(|apis| apis.node()) else { return Ok(()) };
        let id = member.id;
        if let Some(failure) = node.failure().filter(|_| !member.was_refused()) {
            broken!("node {id} cannot go on, and its disk refused nothing: {failure}");
        }
        let quorum = node.controller.metrics();
        if quorum.is_active {
            let first = *self.leaders.entry(quorum.epoch).or_insert(NodeId(id));
            if first != NodeId(id) {
                broken!("nodes {first} and {id} both lead epoch {}", quorum.epoch);
            }
        }
        let image = node.image();
        if self.checked.get(&id) == Some(&image.end) {
            return Ok(());
        }
        if let Some(before) = self.checked.insert(id, image.end).filter(|before| image.end < *before) {
            broken!("node {id} knew the metadata up to {before}, and now up to {}", image.end);
        }
        if let Some(first) = self.images.get(&image.end) {
            return check_same(id, first, &image);
        }
        if let Some((_, before)) = self.images.range(..image.end).next_back() {
            check_partitions_of(before, &image)?;
        }
        self.images.insert(image.end, image);
        if IMAGES_MAX < self.images.len() {
            self.images.pop_first();
        }
        Ok(())
    }

    fn check_metadata_log(&mut self, members: &[Member]) -> Kept {
        let replicas = members.iter().map(|member| {
            let quorum = member.apis.as_ref().map(|apis| apis.node().controller.metrics());
            let belief = quorum.map(|quorum| Belief {
                epoch: quorum.epoch,
                leads: quorum.is_active,
                high_watermark: quorum.high_watermark.0,
            });
            // Only a majority of the voters must have everything, and an election picks one of those.
            let counts = member.is_controller();
            Replica { node: member.id, disk: &member.disk, belief, counts, is_candidate: false, is_lossy: false }
        });
        self.metadata.check(&replicas.collect::<Vec<_>>(), self.majority)
    }

    /// Excuses the losses that a committing leader has not heard of, because it still counts what those replicas had
    /// fetched before. An electable replica is never excused.
    fn excuse_unknown_losses(&self, index: PartitionIndex, replicas: &mut [Replica<'_>]) {
        let commits = |belief: Belief| belief.leads && self.committed_end(index.0) < belief.high_watermark;
        let leaders = replicas.iter().filter(|replica| replica.belief.is_some_and(commits));
        let Some(known) = leaders.filter_map(|leader| self.checked.get(&leader.node)).min() else { return };
        for replica in replicas.iter_mut().filter(|replica| !replica.is_candidate) {
            replica.is_lossy |= self.returned_at.get(&replica.node).is_some_and(|returned| known < returned);
        }
    }

    fn check_partitions(&mut self, members: &[Member]) -> Kept {
        let Some(image) = self.newest().map(Arc::clone) else { return Ok(()) };
        let Some(topic) = image.topics.by_text(TOPIC) else { return Ok(()) };
        let is_synced = image.configs.value(&Resource::topic(TOPIC), "flush.messages").is_some();
        for (index, partition) in &topic.partitions {
            let replicas = members.iter().filter(|member| partition.replicas.contains(&NodeId(member.id)));
            let replicas = replicas.map(|member| Replica {
                node: member.id,
                disk: &member.disk,
                belief: belief(member, topic.id, *index),
                counts: true,
                is_candidate: candidates(partition).any(|node| node.0 == member.id),
                is_lossy: !is_synced && self.lossy.contains_key(&member.id),
            });
            let mut replicas: Vec<Replica<'_>> = replicas.collect();
            if !is_synced {
                self.excuse_unknown_losses(*index, &mut replicas);
            }
            let committed = self.partitions.entry(*index);
            let name = format!("{TOPIC}-{index}");
            let committed = committed.or_insert_with(|| Committed::new(&name, &name));
            committed.check(&replicas, IN_SYNC_MIN.min(partition.replicas.len()))?;
        }
        Ok(())
    }
}

/// `min.insync.replicas` of the topic that clients write to.
pub(super) const IN_SYNC_MIN: usize = 2;

/// Returns the partitions whose last copy no fault may destroy.
fn guarded(image: &Image) -> impl Iterator<Item = &Arc<Partition>> {
    let names = [TOPIC, OFFSETS, TRANSACTIONS, OUTPUT, ottla_audit::TOPIC].into_iter().chain(mixed::TOPICS);
    names.filter_map(|name| image.topics.by_text(name)).flat_map(|topic| topic.partitions.values())
}

/// Returns the replicas that may be elected, now or later. Each of them must have everything that is committed.
fn candidates(partition: &Partition) -> impl Iterator<Item = NodeId> {
    partition.isr.iter().chain(&partition.elr).copied().filter(|node| !partition.emptied.contains(node))
}

/// Returns a node's view of a partition, once the node serves clients.
fn belief(member: &Member, topic: TopicId, index: PartitionIndex) -> Option<Belief> {
    let node = member.apis.as_ref().filter(|_| member.serves())?.node();
    let measures = node.replicas.partition_metrics(topic, index)?;
    Some(Belief {
        epoch: measures.leader_epoch.0,
        leads: measures.is_leader,
        high_watermark: measures.high_watermark.0,
    })
}

/// Checks that two images with the same end offset are equal.
fn check_same(id: i32, first: &Image, image: &Image) -> Kept {
    if first == image {
        return Ok(());
    }
    let (first, image) = (&without_offsets(first), &without_offsets(image));
    if first == image {
        return Ok(());
    }
    for (what, known, shown) in [
        ("topics", format!("{:?}", first.topics.sorted()), format!("{:?}", image.topics.sorted())),
        ("configs", format!("{:?}", first.configs), format!("{:?}", image.configs)),
        ("nodes", format!("{:?}", first.cluster), format!("{:?}", image.cluster)),
        ("features", format!("{:?}", first.features), format!("{:?}", image.features)),
        ("producer ids", format!("{:?}", first.next_producer_id), format!("{:?}", image.next_producer_id)),
    ] {
        if known != shown {
            broken!("at offset {} a node knew the {what} {known}, and node {id} knows {shown}", image.end);
        }
    }
    broken!("at offset {} two nodes know different metadata: {first:?} and, node {id}, {image:?}", image.end);
}

/// Clears the offsets at which brokers registered and began to shut down. A node that loads a snapshot uses the
/// snapshot's end for them.
fn without_offsets(image: &Image) -> Image {
    let mut image = image.clone();
    for broker in Arc::make_mut(&mut image.cluster).brokers.values_mut() {
        let broker = Arc::make_mut(broker);
        (broker.registered_at, broker.shutdown_at) = (Offset::ZERO, None);
    }
    image
}

/// Checks that leaders are in the ISR, ISR members are replicas, and epochs never decrease.
fn check_partitions_of(before: &Image, image: &Image) -> Kept {
    for (topic, index, partition) in image.topics.partitions() {
        let earlier = before.topics.get(topic.id).and_then(|topic| topic.partition(index));
        if earlier.is_some_and(|earlier| Arc::ptr_eq(earlier, partition)) {
            continue;
        }
        tracing::debug!(
            end = image.end.0,
            leader = ?partition.leader,
            epoch = partition.leader_epoch.0,
            isr = ?partition.isr,
            elr = ?partition.elr,
            replicas = ?partition.replicas,
            "{}-{index} changed",
            topic.name
        );
        let is_sound = partition.leader.is_none_or(|leader| partition.isr.contains(&leader))
            && candidates(partition).all(|node| partition.replicas.contains(&node))
            && partition.elr.iter().all(|node| !partition.isr.contains(node))
            && partition.removing.iter().chain(&partition.adding).all(|node| partition.replicas.contains(node))
            && earlier.is_none_or(|earlier| {
                earlier.leader_epoch <= partition.leader_epoch && earlier.partition_epoch <= partition.partition_epoch
            });
        if !is_sound {
            broken!("at offset {} {}-{index} became {partition:?}, after {earlier:?}", image.end, topic.name);
        }
    }
    Ok(())
}
