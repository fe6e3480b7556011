//! Fills a model from a world. Moves in flight count as finished, and the space that they still need as taken.

use std::collections::{BTreeMap, BTreeSet};

use ottla_vocabulary::NodeId;

use super::{Disk, Measure, Model, Node, Part, Slot, Vector, number_racks};
use crate::{
    Broker, BrokerState, Dimension, DirectoryState, Mode, Partition, Reason, Replica, ReplicaState, Request, World,
};

/// The smallest topic that can crowd a broker, given the slack in `bands`.
const TRACKED_PARTITIONS_MIN: usize = 4;
const ZERO: Vector = [0.0; Dimension::ALL.len()];

impl<'a> Model<'a> {
    pub(crate) fn new(world: &'a World, request: &'a Request) -> Model<'a> {
        let mut model = Model {
            request,
            nodes: Vec::new(),
            disks: Vec::new(),
            parts: Vec::with_capacity(world.partitions.len()),
            slots: Vec::new(),
            homes: Vec::new(),
            topic_room: Vec::new(),
            topic_count: 0,
            rack_room: Vec::new(),
            unit: ZERO,
            oversized_min: ZERO,
            price: 0.0,
            reasons: BTreeMap::new(),
            changes: 0,
        };
        model.add_nodes(world);
        let mut partitions: Vec<&Partition> = world.partitions.iter().collect();
        partitions.sort_by_key(|partition| &partition.name);
        partitions.dedup_by_key(|partition| &partition.name);
        for topic in partitions.chunk_by(|a, b| a.name.topic == b.name.topic) {
            let row = (TRACKED_PARTITIONS_MIN <= topic.len()).then_some(model.topic_count as u32);
            model.topic_count += usize::from(row.is_some());
            model.topic_room.resize(model.topic_count * model.nodes.len(), 0);
            let name = &topic[0].name.topic;
            let factor = request.replication_factors.get(name).map_or(0, |factor| model.nodes.len().min(*factor));
            let is_excluded = request.excluded_topics.contains(name);
            for partition in topic {
                model.add_part(partition, row, factor, is_excluded);
            }
        }
        model.set_bands(request.limits.balanced_percent);
        model
    }

    fn add_nodes(&mut self, world: &'a World) {
        let replicas = world.partitions.iter().flat_map(|partition| &partition.replicas);
        let mut holders = BTreeSet::new();
        holders.extend(replicas.map(|replica| replica.broker));
        let mut brokers: BTreeMap<NodeId, Option<&Broker>> = holders.iter().map(|id| (*id, None)).collect();
        brokers.extend(world.brokers.iter().map(|broker| (broker.id, Some(broker))));
        let racks = number_racks(brokers.values().map(|broker| broker.and_then(|broker| broker.rack.as_deref())));
        for ((id, source), rack) in brokers.into_iter().zip(racks) {
            self.add_node(id, source, rack, holders.contains(&id));
        }
        let sizes = self.rack_sizes();
        let levels = 0..=sizes.values().copied().max().unwrap_or(0);
        self.rack_room = levels.map(|level| sizes.values().map(|size| level.min(*size)).sum()).collect();
    }

    fn add_node(&mut self, id: NodeId, source: Option<&'a Broker>, rack: usize, has_replicas: bool) {
        let mode = &self.request.mode;
        let state = match source.map_or(BrokerState::Lost, |broker| broker.state) {
            BrokerState::Lost => BrokerState::Lost,
            _ if matches!(mode, Mode::RemoveBrokers(ids) if ids.contains(&id)) => BrokerState::Leaving,
            state => state,
        };
        let is_up = state != BrokerState::Lost && source.is_some_and(|broker| !broker.is_fenced);
        let disks = self.add_disks(id, source);
        let known = &self.disks[disks.start..disks.end - 1];
        let is_open = known.is_empty() || known.iter().any(|disk| disk.state == DirectoryState::Active);
        let is_cordoned = |disk: &Disk<'_>| matches!(disk.state, DirectoryState::Cordoned | DirectoryState::Leaving);
        let is_added = matches!(mode, Mode::AddBrokers(ids) if ids.contains(&id));
        // An empty broker that is down may be a stale registration. No repair waits for one.
        let is_awaited = *mode == Mode::Full && source.is_some_and(|broker| broker.is_awaited);
        let is_member = state == BrokerState::Active && is_open && (is_up || has_replicas || is_added || is_awaited);
        let mut capacity = [None; Dimension::ALL.len()];
        let given = source.map(|broker| broker.capacity).unwrap_or_default();
        for (dimension, value) in [
            (Dimension::Disk, known.iter().filter(|disk| disk.keeps()).map(|disk| disk.total).sum()),
            (Dimension::BytesIn, given.bytes_in),
            (Dimension::BytesOut, given.bytes_out),
            (Dimension::Cpu, given.cpu_micros),
        ] {
            capacity[dimension as usize] = value.filter(|value| 0 < *value).map(|value| value as f64);
        }
        self.nodes.push(Node {
            id,
            source,
            rack,
            is_up,
            is_member,
            takes: is_member && is_up && (is_added || !matches!(mode, Mode::AddBrokers(_))),
            is_barred: source.is_none()
                || matches!(state, BrokerState::Cordoned | BrokerState::Leaving)
                || (!is_open && known.iter().all(is_cordoned)),
            eviction: match state {
                BrokerState::Lost => Some(Reason::BrokerLost(id)),
                BrokerState::Leaving => Some(Reason::BrokerLeaving(id)),
                BrokerState::Active | BrokerState::Cordoned => None,
            },
            capacity,
            disks,
            held: Vec::new(),
            peak_count: 0,
            load: ZERO,
            share: ZERO,
            lower: ZERO,
            upper: ZERO,
            topic_excess: 0,
            outside: Measure::default(),
        });
    }

    /// Adds a broker's directories, followed by the stand-in. The stand-in takes replicas only if it is alone.
    fn add_disks(&mut self, id: NodeId, source: Option<&'a Broker>) -> std::ops::Range<usize> {
        let (start, node) = (self.disks.len(), self.nodes.len());
        let directories = source.map_or(&[][..], |broker| &broker.directories);
        let state = if directories.is_empty() { DirectoryState::Active } else { DirectoryState::Cordoned };
        let stand_in = Disk { node, path: None, state, total: None, held: 0, other: 0, peak: 0, is_closed: false };
        for directory in directories {
            let is_listed = match &self.request.mode {
                Mode::RemoveDisks(listed) => listed.contains(&(id, directory.path.clone())),
                _ => false,
            };
            let state = match directory.state {
                DirectoryState::Offline if is_listed => DirectoryState::Lost,
                DirectoryState::Active | DirectoryState::Cordoned if is_listed => DirectoryState::Leaving,
                state => state,
            };
            let space = directory.space.filter(|space| 0 < space.total_bytes);
            // Some file systems report 8 EiB, which would overflow sums.
            let total = space.map(|space| space.total_bytes.min(1 << 56));
            let used = space.map_or(0, |space| space.total_bytes.saturating_sub(space.free_bytes).min(1 << 56));
            let path = Some(directory.path.as_str());
            self.disks.push(Disk { path, state, total, other: used, peak: used, ..stand_in });
        }
        self.disks.push(stand_in);
        start..self.disks.len()
    }

    fn add_part(&mut self, source: &'a Partition, topic: Option<u32>, factor: usize, is_excluded: bool) {
        let (part, offset, bytes) = (self.parts.len(), self.homes.len(), bounded(source.bytes()));
        for replica in &source.replicas {
            let slot = self.add_replica(replica, bytes);
            let is_new = self.homes[offset..].iter().all(|home| home.node != slot.node);
            if replica.state != ReplicaState::Removing && is_new {
                self.homes.push(slot);
                self.nodes[slot.node()].held.push(part as u32);
            }
        }
        let count = self.homes.len() - offset;
        let is_sound = |slot: &Slot| self.nodes[slot.node()].is_up && !self.nodes[slot.node()].is_barred;
        let is_healthy = source.leader.is_some()
            && source.in_sync_count() == count
            && !source.is_moving()
            && self.homes[offset..].iter().all(is_sound);
        self.homes.resize(offset + count.max(factor), Slot::default());
        self.slots.extend_from_slice(&self.homes[offset..]);
        let mut leading = [1.0; Dimension::ALL.len()];
        leading[Dimension::Disk as usize] = bytes as f64;
        leading[Dimension::BytesIn as usize] = bounded(source.load.bytes_in) as f64;
        leading[Dimension::LeaderBytesIn as usize] = bounded(source.load.bytes_in) as f64;
        leading[Dimension::Cpu as usize] = bounded(source.load.leader_cpu_micros) as f64;
        self.parts.push(Part {
            source,
            topic,
            offset: offset as u32,
            count: 0,
            home_count: count as u16,
            is_free: is_healthy && !is_excluded,
            may_lead: is_healthy && !is_excluded,
            has_fixed_leader: false,
            sequence: 0,
            leading,
            follower_cpu: bounded(source.load.follower_cpu_micros) as f64,
        });
        self.parts[part].set_count(count);
        self.count(part, 1);
    }

    /// Returns a replica as it will be when it has caught up, and reserves the space that it still needs.
    fn add_replica(&mut self, replica: &Replica, partition_bytes: u64) -> Slot {
        let node = self.node_of(replica.broker).expect("every broker has a node");
        self.nodes[node].peak_count += 1;
        let disks = self.nodes[node].disks.clone();
        let find = |index: usize| (index < disks.len() - 1).then(|| disks.start + index);
        let present = bounded(replica.bytes);
        let bytes = if replica.is_in_sync && 0 < present { present } else { present.max(partition_bytes) };
        let guess = match replica.state {
            _ if disks.len() == 2 => Some(disks.start),
            ReplicaState::Adding => self.choose_disk(node, 0, 100),
            ReplicaState::Settled | ReplicaState::Removing => None,
        };
        let current = replica.directory.and_then(find).or(guess).unwrap_or(disks.end - 1);
        let mut reserve = |disk: usize, present: u64, grows: bool| {
            let disk = &mut self.disks[disk];
            disk.other = disk.other.saturating_sub(present);
            disk.peak += if grows { bytes.saturating_sub(present) } else { 0 };
        };
        reserve(current, present, replica.state != ReplicaState::Removing);
        match replica.future.and_then(|future| Some((find(future.directory)?, bounded(future.bytes)))) {
            Some((future, copied)) => {
                reserve(future, copied, true);
                Slot::new(node, future, bytes)
            }
            None => Slot::new(node, current, bytes),
        }
    }
}

/// Caps a reported size or rate at 64 TiB, so that a wrong report cannot overflow a sum.
pub(super) fn bounded(value: u64) -> u64 {
    value.min(1 << 46)
}
