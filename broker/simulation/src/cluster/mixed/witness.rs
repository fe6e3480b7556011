//! Watches the replicas of a partition after every step of the cluster. It takes each batch from a disk before a cleaner
//! or retention can, and checks that no log start passes a record that must be kept.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;
use std::path::PathBuf;
use std::sync::Arc;

use ottla_agreement::{History, NewRecord};
use ottla_metadata::Image;
use ottla_records::{BatchView, batches};
use ottla_vocabulary::{LeaderEpoch, NodeId, Offset, PartitionIndex, Timestamp};
use ottla_waiting::Runtime;

use super::Feature;
use super::chronicle::{Chronicle, is_commit};
use super::policy::{Extent, Policies, Policy};
use crate::broken;
use crate::cluster::copy;
use crate::cluster::member::Member;
use crate::model::{Kept, Violation};

/// A replica's batches beyond the chronicle, by base offset.
type Tail = BTreeMap<Offset, Vec<u8>>;

pub(in crate::cluster) struct Witness {
    topic: &'static str,
    /// The newest image that has the topic. Brokers go on serving a deleted topic until they learn of the deletion.
    pub(super) image: Option<Arc<Image>>,
    pub(super) chronicle: Chronicle,
    pub(super) policies: Policies,
    /// The highest offset in any DeleteRecords request.
    pub(super) deletion_requested: Offset,
    /// The highest one in a request that succeeded.
    pub(super) deletion_acknowledged: Offset,
    /// The end of the segments that were removed by hand.
    pub(super) removed_end: Offset,
    /// The offsets of an index that the store has lost.
    pub(super) unindexed: Option<Range<Offset>>,
    /// The open replicas, by place.
    pub(super) replicas: BTreeMap<usize, Replica>,
    /// The tail that each closed replica left, by place. A broker may commit a batch just before it stops, and apply
    /// retention to it before the replica is observed again.
    closed_tails: BTreeMap<usize, Tail>,
    /// The policy of each running broker, with the end of the image from which it comes.
    known: BTreeMap<usize, (Offset, Policy)>,
    /// The replicas that a reassignment is adding.
    adding: Vec<NodeId>,
}

/// A replica after the last step.
#[derive(Debug, Default)]
pub(super) struct Replica {
    pub(super) start: Offset,
    pub(super) last_stable: Offset,
    high_watermark: Offset,
    end: Offset,
    epoch: LeaderEpoch,
    producers: usize,
    folder: Option<PathBuf>,
    tail: Tail,
}

impl Witness {
    pub(super) fn new(topic: &'static str) -> Witness {
        Witness {
            topic,
            image: None,
            chronicle: Chronicle::default(),
            policies: Policies::default(),
            deletion_requested: Offset::ZERO,
            deletion_acknowledged: Offset::ZERO,
            removed_end: Offset::ZERO,
            unindexed: None,
            replicas: BTreeMap::new(),
            closed_tails: BTreeMap::new(),
            known: BTreeMap::new(),
            adding: Vec::new(),
        }
    }

    /// Observes all replicas, given the newest image.
    pub(in crate::cluster) fn check(&mut self, members: &[Member], image: &Arc<Image>) -> Kept {
        let name = self.topic;
        let _span = tracing::info_span!("witness", name).entered();
        if image.topics.by_text(name).is_some() {
            self.image = Some(Arc::clone(image));
        }
        let Some(image) = self.image.clone() else { return Ok(()) };
        let Some(partition) = image.topics.by_text(name).and_then(|topic| topic.partition(PartitionIndex(0))) else {
            return Ok(());
        };
        if self.adding.iter().any(|node| partition.isr.contains(node)) {
            self.chronicle.features.insert(Feature::BrokerMove);
        }
        self.adding = partition.adding.to_vec();
        for (place, member) in members.iter().enumerate() {
            if image.cluster.broker(NodeId(member.id)).is_some() {
                self.chronicle.wall_ms = self.chronicle.wall_ms.max(Runtime::now(&member.runtime).wall.0);
            }
            if self.observe(place, member, &image).is_none()
                && let Some(mut replica) = self.replicas.remove(&place)
            {
                replica.read_tail(member, name, self.chronicle.end());
                self.closed_tails.insert(place, replica.tail);
            }
        }
        let named = |violation: Violation| Violation(format!("{name}: {}", violation.0));
        self.commit().map_err(named)?;
        let tails = self.replicas.values().map(|replica| replica.tail.values().map(|bytes| bytes.len() as u64).sum());
        let bytes = self.chronicle.bytes() + tails.max().unwrap_or(0);
        let extent = Extent { wall: Timestamp(self.chronicle.wall_ms), end: self.chronicle.end(), bytes };
        let now = Runtime::now(&members[0].runtime).instant;
        let current = self.known.values().find(|(end, _)| *end == image.end);
        let newest = current.map_or_else(|| Policy::of(&image, name), |(_, policy)| *policy);
        self.policies.on_seen(newest, self.known.values().map(|(_, policy)| *policy), now, extent);
        let highest = self.replicas.iter().map(|(place, replica)| (replica.start, place + 1)).max();
        highest.map_or(Ok(()), |(start, node)| self.check_start(start, node)).map_err(named)
    }

    /// Returns the model for a replica. A producer snapshot does not say which markers are still uncommitted, so a log that
    /// was reopened shows their transactions early, as in Kafka. The coordinator has decided those for good.
    pub(super) fn model_for(&self, place: usize) -> History {
        let mut model = self.chronicle.model.clone();
        let tail = self.replicas.get(&place).into_iter().flat_map(|replica| replica.tail.values());
        for marker in
            tail.flat_map(|bytes| BatchView::parse(bytes)).filter(|batch| batch.header().attributes.is_control())
        {
            model.on_ended(marker.header().producer_id, is_commit(&marker));
        }
        model
    }

    /// Returns the records from an offset on that any replica with an uncommitted tail may show, and so compact by.
    pub(super) fn shown_early(&self, start: Offset) -> BTreeMap<Offset, NewRecord> {
        let places = self.replicas.iter().filter(|(_, replica)| !replica.tail.is_empty()).map(|(place, _)| *place);
        places.flat_map(|place| self.model_for(place).view(start).records.split_off(&start)).collect()
    }

    /// Returns `None` if the node has no open replica.
    fn observe(&mut self, place: usize, member: &Member, newest: &Image) -> Option<()> {
        let known = self.known.remove(&place);
        let node = member.apis.as_ref()?.node();
        let image = node.image();
        image.cluster.broker(NodeId(member.id))?;
        if newest.end < image.end && image.topics.by_text(self.topic).is_none() {
            return None;
        }
        // The policy of a starting broker counts only after it has caught up once.
        if !member.has_entered() && known.is_none() && Policy::of(&image, self.topic) != Policy::of(newest, self.topic)
        {
            return None;
        }
        let known = known.filter(|(end, _)| *end == image.end);
        self.known.insert(place, known.unwrap_or_else(|| (image.end, Policy::of(&image, self.topic))));
        if !member.has_entered() {
            return None;
        }
        let now = node.replicas.partition_metrics(image.topics.by_text(self.topic)?.id, PartitionIndex(0))?;
        let replica = self.replicas.entry(place).or_default();
        if let Some(tail) = self.closed_tails.remove(&place) {
            // Only committed batches are kept. A crash may have lost the others, so `read_tail` reads them again.
            replica.tail.extend(tail.into_iter().filter(|(base, _)| *base < now.high_watermark));
        }
        if now.is_leader && now.leader_epoch == replica.epoch && now.producers < replica.producers {
            self.chronicle.features.insert(Feature::ProducerExpiry);
        }
        if (replica.end, replica.epoch) != (now.log_end, now.leader_epoch) {
            let folder = replica.read_tail(member, self.topic, self.chronicle.end());
            if replica.folder.replace(folder.clone()).is_some_and(|before| before != folder) {
                self.chronicle.features.insert(Feature::DirectoryMove);
            }
        }
        replica.start = now.log_start;
        replica.last_stable = now.last_stable;
        replica.high_watermark = now.high_watermark;
        replica.end = now.log_end;
        replica.epoch = now.leader_epoch;
        replica.producers = now.producers;
        Some(())
    }

    /// Moves the batches below any high watermark into the chronicle.
    fn commit(&mut self) -> Kept {
        for (place, replica) in &mut self.replicas {
            while self.chronicle.end() < replica.high_watermark {
                let Some(bytes) = replica.tail.get(&self.chronicle.end()) else {
                    broken!("node {} has committed offset {} without a batch", place + 1, self.chronicle.end());
                };
                self.chronicle.on_committed(&BatchView::parse(bytes).expect("the batch was parsed before"))?;
            }
            replica.tail.retain(|base, _| self.chronicle.end() <= *base);
        }
        Ok(())
    }

    /// Checks that there is a reason for the loss of each record that a log start has passed.
    pub(super) fn check_start(&mut self, start: Offset, node: usize) -> Kept {
        if start <= self.chronicle.start {
            return Ok(());
        }
        tracing::info!(start = start.0, node, "the log start advances");
        let records = self.chronicle.model.view(Offset::ZERO).records;
        let last: BTreeMap<_, _> = records.iter().map(|(offset, record)| (&record.key, (*offset, record))).collect();
        let live: BTreeSet<Offset> =
            last.values().filter(|(_, record)| record.value.is_some()).map(|last| last.0).collect();
        let compacted_end = self.policies.end_of(|policy| policy.compacts);
        let Chronicle { entries, features, start: before, .. } = &mut self.chronicle;
        for offset in (before.0..start.0).map(Offset) {
            let entry = &entries[entries.partition_point(|entry| entry.header.next_offset() <= offset)];
            let timestamp =
                records.get(&offset).and_then(|record| record.timestamp).unwrap_or(entry.header.max_timestamp);
            // The timestamps are lost with an index, so its records expire with the next ones.
            let unindexed = self.unindexed.as_ref().filter(|offsets| offsets.contains(&offset));
            let next = unindexed.and_then(|offsets| entries.iter().find(|one| offsets.end <= one.header.base_offset));
            let timestamp = next.map_or(timestamp, |next| timestamp.min(next.header.max_timestamp));
            if offset < self.deletion_requested {
                features.extend((start == self.deletion_requested).then_some(Feature::DeleteRecords));
            } else if offset < self.removed_end || self.policies.may_drop(offset) {
                continue;
            } else if let Some((feature, is_default)) = self.policies.expiry(entry, timestamp) {
                features.insert(feature);
                features.extend(is_default.then_some(Feature::Defaults));
            } else if compacted_end <= offset || live.contains(&offset) {
                broken!(
                    "node {node} starts at {start}, but offset {offset} must be kept: {entry:?} under {:?}",
                    self.policies
                );
            }
        }
        self.chronicle.start = start;
        Ok(())
    }
}

impl Replica {
    /// Reads the batches from an offset on, and returns their folder.
    fn read_tail(&mut self, member: &Member, topic: &str, from: Offset) -> PathBuf {
        member.disk.inspect(|image| {
            let folder = copy::folder(image, &format!("{topic}-0"));
            let segments: Vec<_> = copy::segments(image, &folder).collect();
            let first = segments.partition_point(|(base, _)| *base <= from.0).saturating_sub(1);
            for batch in
                segments[first..].iter().flat_map(|(_, inode)| batches(image.bytes(*inode)).map_while(Result::ok))
            {
                let base = batch.header().base_offset;
                // One step can commit and compact a batch, so its first reading counts.
                let known = self.tail.get(&base).and_then(|bytes| BatchView::parse(bytes).ok());
                let epoch = known.map(|known| known.header().partition_leader_epoch);
                if from <= base && epoch != Some(batch.header().partition_leader_epoch) {
                    self.tail.insert(base, batch.bytes().to_vec());
                }
            }
            folder
        })
    }
}
