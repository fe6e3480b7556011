//! The planner's working copy of a cluster: indexes in place of names, and running totals for every broker and disk.
//!
//! [`Model::assign`] is the only way to change it. `build` fills it from a world, `law` says which changes are legal,
//! and `bands` measures how far it is from balance. `oversized` handles partitions that no band can hold. The functions
//! of the search's inner loop are marked `inline`.

mod bands;
mod build;
mod law;
mod oversized;

use std::collections::BTreeMap;
use std::ops::Range;

use ottla_vocabulary::NodeId;

pub(crate) use self::bands::{Measure, WEIGHTS};
use crate::{Broker, Dimension, DirectoryState, FullDirectory, Partition, Reason, Request};

/// A value for each [`Dimension`]. Loads are whole numbers, so adding and subtracting them is exact.
pub(crate) type Vector = [f64; Dimension::ALL.len()];

/// The price of a copy on top of its bytes, so that thousands of tiny moves do not beat a few larger ones.
pub(crate) const COPY_PRICE: f64 = (64 << 20) as f64;
/// The price of a new leader. It copies nothing, and only makes clients look up the leader again.
pub(crate) const LEADER_PRICE: f64 = (1 << 20) as f64;

pub(crate) struct Model<'a> {
    pub(crate) request: &'a Request,
    /// The brokers, ordered by id, including unregistered ones that have replicas.
    pub(crate) nodes: Vec<Node<'a>>,
    pub(crate) disks: Vec<Disk<'a>>,
    /// The partitions, ordered by name.
    pub(crate) parts: Vec<Part<'a>>,
    /// The planned replicas of all partitions.
    slots: Vec<Slot>,
    /// The replicas before planning, at the same offsets.
    homes: Vec<Slot>,
    /// For each tracked topic and each broker, how many more replicas of the topic the broker may have.
    topic_room: Vec<i32>,
    topic_count: usize,
    /// For each limit of replicas per rack, from 0 on, how many replicas of a partition the members can hold.
    rack_room: Vec<usize>,
    /// For each dimension, 1 divided by the mean share.
    pub(crate) unit: Vector,
    /// For each dimension, the load above which one replica is oversized.
    oversized_min: Vector,
    /// The price of all planned changes.
    pub(crate) price: f64,
    /// The reasons of the changes that repair something.
    pub(crate) reasons: BTreeMap<usize, Reason>,
    changes: u32,
}

/// A broker.
pub(crate) struct Node<'a> {
    pub(crate) id: NodeId,
    pub(crate) source: Option<&'a Broker>,
    pub(crate) rack: usize,
    pub(crate) is_up: bool,
    /// Whether it gets a share of the load. A fenced broker keeps its share, because it is expected back.
    pub(crate) is_member: bool,
    /// Whether this plan may put new replicas on it.
    pub(crate) takes: bool,
    /// Whether controllers may reject any assignment that names it, because it is cordoned or unregistered.
    pub(crate) is_barred: bool,
    /// Why its replicas should move, if they should.
    pub(crate) eviction: Option<Reason>,
    pub(crate) capacity: [Option<f64>; Dimension::ALL.len()],
    pub(crate) disks: Range<usize>,
    /// Its partitions.
    pub(crate) held: Vec<u32>,
    /// Its number of replicas if all arrivals come before any departure.
    peak_count: usize,
    pub(crate) load: Vector,
    pub(crate) share: Vector,
    lower: Vector,
    upper: Vector,
    /// The number of its replicas beyond their topics' limits.
    pub(crate) topic_excess: i32,
    /// How far `load` is outside its bands.
    outside: Measure,
}

/// A log directory.
pub(crate) struct Disk<'a> {
    pub(crate) node: usize,
    /// Its path, or `None` for the stand-in that holds replicas whose directory is unknown.
    pub(crate) path: Option<&'a str>,
    pub(crate) state: DirectoryState,
    pub(crate) total: Option<u64>,
    /// The bytes of its planned replicas.
    pub(crate) held: u64,
    /// The bytes on its volume that belong to no replica.
    other: u64,
    /// The volume's usage if all arrivals come before any departure. Limits apply to this value, which is what makes
    /// any subset of a plan safe.
    peak: u64,
    /// Whether it was relieved, and so takes nothing.
    pub(crate) is_closed: bool,
}

/// A partition.
pub(crate) struct Part<'a> {
    pub(crate) source: &'a Partition,
    /// The row of its topic in `topic_room`. Topics that are too small to crowd a broker have none.
    topic: Option<u32>,
    offset: u32,
    count: u16,
    home_count: u16,
    /// Whether optional moves may change it: it is healthy, not moving, not excluded and not resting.
    pub(crate) is_free: bool,
    /// Whether its leader may change. Resting does not prevent that.
    pub(crate) may_lead: bool,
    /// Whether its leader has just changed, so that no follower may become its preferred leader.
    pub(crate) has_fixed_leader: bool,
    /// When it first changed, counted from 1.
    pub(crate) sequence: u32,
    /// The load of a new replica that leads.
    pub(crate) leading: Vector,
    follower_cpu: f64,
}

/// A replica. The first of a partition is its leader.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct Slot {
    node: u32,
    disk: u32,
    pub(crate) bytes: u64,
}

/// A sequence of pseudo-random numbers (SplitMix64).
pub(crate) struct Dice(pub(crate) u64);

impl Model<'_> {
    /// Returns the planned replicas of a partition.
    #[inline]
    pub(crate) fn slots(&self, part: usize) -> &[Slot] {
        let Part { offset, count, .. } = self.parts[part];
        &self.slots[offset as usize..][..count as usize]
    }

    /// Returns the replicas that a partition had before planning.
    #[inline]
    pub(crate) fn homes(&self, part: usize) -> &[Slot] {
        let Part { offset, home_count, .. } = self.parts[part];
        &self.homes[offset as usize..][..home_count as usize]
    }

    /// Returns the replica that a broker had before planning.
    #[inline]
    pub(crate) fn home(&self, part: usize, node: usize) -> Option<Slot> {
        self.homes(part).iter().copied().find(|home| home.node() == node)
    }

    /// Returns the index of a broker.
    pub(crate) fn node_of(&self, id: NodeId) -> Option<usize> {
        self.nodes.binary_search_by_key(&id, |node| node.id).ok()
    }

    /// Returns whether a replica is in sync, or `None` if it does not exist yet.
    pub(crate) fn is_in_sync(&self, part: usize, slot: Slot) -> Option<bool> {
        self.parts[part].source.replica(self.nodes[slot.node()].id).map(|replica| replica.is_in_sync)
    }

    /// Returns the position of a broker among the planned replicas.
    #[inline]
    pub(crate) fn position(&self, part: usize, node: usize) -> Option<usize> {
        self.slots(part).iter().position(|slot| slot.node() == node)
    }

    /// Returns the load of one replica.
    #[inline]
    pub(crate) fn load_of(&self, part: usize, slot: Slot, leads: bool) -> Vector {
        let Part { leading, follower_cpu, .. } = &self.parts[part];
        let mut load = if leads { *leading } else { [0.0; Dimension::ALL.len()] };
        load[Dimension::Disk as usize] = slot.bytes as f64;
        if !leads {
            load[Dimension::BytesIn as usize] = leading[Dimension::BytesIn as usize];
            load[Dimension::Cpu as usize] = *follower_cpu;
            load[Dimension::Replicas as usize] = 1.0;
        }
        load
    }

    /// Returns the price of having a replica on a broker.
    #[inline]
    pub(crate) fn copy_price(&self, part: usize, slot: Slot) -> f64 {
        if self.home(part, slot.node()).is_some() { 0.0 } else { slot.bytes as f64 + COPY_PRICE }
    }

    /// Returns the price of a broker leading.
    #[inline]
    pub(crate) fn leader_price(&self, part: usize, node: usize) -> f64 {
        if self.homes(part).first().is_some_and(|first| first.node() == node) { 0.0 } else { LEADER_PRICE }
    }

    /// Changes the planned replicas of a partition. The caller has checked that they are legal.
    pub(crate) fn assign(&mut self, part: usize, slots: &[Slot]) {
        self.count(part, -1);
        for index in 0..self.slots(part).len() {
            let node = self.slots(part)[index].node();
            if slots.iter().all(|slot| slot.node() != node) {
                let held = &mut self.nodes[node].held;
                let position = held.iter().rposition(|held| *held as usize == part);
                held.swap_remove(position.expect("a broker lists its partitions"));
                self.measure_node(node);
            }
        }
        for slot in slots {
            if self.position(part, slot.node()).is_none() {
                self.nodes[slot.node()].held.push(part as u32);
            }
        }
        self.changes += 1;
        let changed = &mut self.parts[part];
        changed.set_count(slots.len());
        if changed.sequence == 0 {
            changed.sequence = self.changes;
        }
        self.slots[changed.offset as usize..][..slots.len()].copy_from_slice(slots);
        self.count(part, 1);
        for slot in slots {
            self.measure_node(slot.node());
        }
    }

    /// Replaces one replica.
    pub(crate) fn replace(&mut self, part: usize, index: usize, slot: Slot) {
        let mut slots = self.slots(part).to_vec();
        slots[index] = slot;
        self.assign(part, &slots);
    }

    /// Takes back all changes of a partition.
    pub(crate) fn revert(&mut self, part: usize) {
        let homes = self.homes(part).to_vec();
        self.assign(part, &homes);
    }

    /// Iterates over the working disks whose planned usage exceeds a percentage.
    pub(crate) fn full_disks(&self, percent: u32) -> impl Iterator<Item = usize> {
        let is_full = move |disk: &Disk<'_>| disk.keeps() && 0 < disk.bytes_above(percent);
        let stays = |disk: &Disk<'_>| self.nodes[disk.node].eviction.is_none();
        (0..self.disks.len()).filter(move |disk| is_full(&self.disks[*disk]) && stays(&self.disks[*disk]))
    }

    /// Returns whether replicas leave a disk that has no room for the largest partition while they are still there.
    pub(crate) fn frees_scarce_space(&self) -> bool {
        let largest = self.parts.iter().map(Part::bytes).max().unwrap_or(0);
        let is_scarce = |disk: &Disk<'_>| disk.limit(self.request.limits.disk_relieved_percent) < disk.peak + largest;
        self.disks.iter().any(|disk| disk.held + disk.other < disk.peak && is_scarce(disk))
    }

    /// Describes the planned usage of a disk.
    pub(crate) fn usage(&self, disk: usize) -> FullDirectory {
        let Disk { node, path, total, held, other, .. } = self.disks[disk];
        let percent = total.map_or(0, |total| (100 * u128::from(held + other)).div_ceil(u128::from(total)) as u32);
        FullDirectory { broker: self.nodes[node].id, path: path.unwrap_or_default().to_owned(), percent }
    }

    /// Returns why a replica should leave its broker or directory, if it should.
    pub(crate) fn eviction(&self, slot: Slot) -> Option<Reason> {
        let node = &self.nodes[slot.node()];
        node.eviction.clone().or(match self.disks[slot.disk()].state {
            DirectoryState::Lost => Some(Reason::DirectoryLost(node.id)),
            DirectoryState::Leaving => Some(Reason::DirectoryLeaving(node.id)),
            _ => None,
        })
    }

    /// Returns the number of planned replicas that should leave their broker or directory.
    pub(crate) fn evicted_count(&self) -> usize {
        let slots = (0..self.parts.len()).flat_map(|part| self.slots(part));
        slots.filter(|slot| self.eviction(**slot).is_some()).count()
    }

    /// Returns how many more replicas of a partition's topic a broker may have, if the topic is tracked.
    #[inline]
    pub(crate) fn topic_room(&self, part: usize, node: usize) -> Option<i32> {
        self.parts[part].topic.map(|topic| self.topic_room[topic as usize * self.nodes.len() + node])
    }

    /// Adds a partition's planned replicas to all totals, or subtracts them.
    fn count(&mut self, part: usize, sign: i32) {
        for index in 0..self.slots(part).len() {
            let slot = self.slots(part)[index];
            let (load, home) = (self.load_of(part, slot, index == 0), self.home(part, slot.node()));
            let leader_price = if index == 0 { self.leader_price(part, slot.node()) } else { 0.0 };
            self.price += f64::from(sign) * (self.copy_price(part, slot) + leader_price);
            let (bytes, node_count) = (i64::from(sign) * slot.bytes as i64, self.nodes.len());
            let (node, disk) = (&mut self.nodes[slot.node as usize], &mut self.disks[slot.disk as usize]);
            node.load.iter_mut().zip(load).for_each(|(total, load)| *total += f64::from(sign) * load);
            disk.held = disk.held.saturating_add_signed(bytes);
            if home.is_none() {
                node.peak_count = node.peak_count.saturating_add_signed(sign as isize);
            }
            if home.is_none_or(|home| home.disk != slot.disk) {
                disk.peak = disk.peak.saturating_add_signed(bytes);
            }
            if let Some(topic) = self.parts[part].topic {
                let room = &mut self.topic_room[topic as usize * node_count + slot.node()];
                node.topic_excess += (*room).min(0) - (*room - sign).min(0);
                *room -= sign;
            }
        }
    }
}

impl Disk<'_> {
    /// Returns whether it works and its replicas may stay.
    pub(crate) fn keeps(&self) -> bool {
        matches!(self.state, DirectoryState::Active | DirectoryState::Cordoned)
    }

    /// Returns by how much the planned usage exceeds a percentage.
    pub(crate) fn bytes_above(&self, percent: u32) -> u64 {
        (self.held + self.other).saturating_sub(self.limit(percent))
    }

    fn limit(&self, percent: u32) -> u64 {
        self.total.map_or(u64::MAX, |total| (u128::from(total) * u128::from(percent) / 100) as u64)
    }
}

impl Part<'_> {
    /// Returns the bytes that a new replica copies.
    #[inline]
    pub(crate) fn bytes(&self) -> u64 {
        self.leading[Dimension::Disk as usize] as u64
    }

    fn set_count(&mut self, count: usize) {
        let followers = count.saturating_sub(1) as f64;
        let to_followers = followers * self.leading[Dimension::BytesIn as usize];
        self.leading[Dimension::BytesOut as usize] = build::bounded(self.source.load.bytes_out) as f64 + to_followers;
        self.count = count as u16;
    }
}

impl Slot {
    #[inline]
    pub(crate) fn new(node: usize, disk: usize, bytes: u64) -> Slot {
        Slot { node: node as u32, disk: disk as u32, bytes }
    }

    #[inline]
    pub(crate) fn node(self) -> usize {
        self.node as usize
    }

    #[inline]
    pub(crate) fn disk(self) -> usize {
        self.disk as usize
    }
}

impl Dice {
    pub(crate) fn roll(&mut self) -> u64 {
        self.0 = self.0.wrapping_add(0x9e37_79b9_7f4a_7c15);
        let mixed = (self.0 ^ (self.0 >> 30)).wrapping_mul(0xbf58_476d_1ce4_e5b9);
        let mixed = (mixed ^ (mixed >> 27)).wrapping_mul(0x94d0_49bb_1331_11eb);
        mixed ^ (mixed >> 31)
    }

    /// Returns one of the items, or `None` if there are none.
    pub(crate) fn pick<T: Copy>(&mut self, items: &[T]) -> Option<T> {
        items.get((self.roll() % items.len().max(1) as u64) as usize).copied()
    }
}

/// Returns a number for the rack of each broker: the index of its first broker.
pub(crate) fn number_racks<'a>(racks: impl Iterator<Item = Option<&'a str>>) -> Vec<usize> {
    let mut first = BTreeMap::new();
    racks.enumerate().map(|(index, rack)| rack.map_or(index, |rack| *first.entry(rack).or_insert(index))).collect()
}
