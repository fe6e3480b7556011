//! Builds clusters for tests, from text or from a seed.

use std::collections::BTreeSet;

use ottla_balance::{Broker, BrokerState, Directory, Load, Partition, Space, World};
use ottla_vocabulary::{NodeId, TopicPartition};

pub(crate) const GIB: u64 = 1 << 30;

pub(crate) struct Dice(pub(crate) u64);

impl Dice {
    pub(crate) fn below(&mut self, bound: u64) -> u64 {
        self.0 = self.0.wrapping_mul(6_364_136_223_846_793_005).wrapping_add(1_442_695_040_888_963_407);
        ((self.0 ^ (self.0 >> 29)).wrapping_mul(0xbf58_476d_1ce4_e5b9) >> 24) % bound
    }

    pub(crate) fn one_in(&mut self, count: u64) -> bool {
        self.below(count) == 0
    }

    pub(crate) fn shuffle<T>(&mut self, items: &mut [T]) {
        (1..items.len()).rev().for_each(|last| items.swap(last, self.below(last as u64 + 1) as usize));
    }

    /// Returns different brokers out of the first `count`. The first ones are more likely.
    pub(crate) fn brokers(&mut self, count: u64, factor: usize) -> Vec<NodeId> {
        let mut chosen = Vec::new();
        while chosen.len() < factor {
            let id = NodeId(self.below(count).min(self.below(count + count / 2)) as i32);
            if !chosen.contains(&id) {
                chosen.push(id);
            }
        }
        chosen
    }
}

pub(crate) fn name(text: &str) -> TopicPartition {
    TopicPartition::from_folder(text).unwrap()
}

pub(crate) fn ids(ids: &[i32]) -> BTreeSet<NodeId> {
    ids.iter().copied().map(NodeId).collect()
}

/// Parses brokers such as `1a 2b:leaving 3:down`, where a letter is a rack, and the partitions of a topic `t` such as
/// `12 23=5`, where each digit is a broker and the size in GiB is 1 unless given. Replicas that are down are out of sync.
pub(crate) fn world(brokers: &str, partitions: &str) -> World {
    let id = |digit: char| NodeId(digit.to_digit(10).unwrap() as i32);
    let broker = |text: &str| {
        let (head, flags) = text.split_once(':').unwrap_or((text, ""));
        let state = match flags {
            "leaving" => BrokerState::Leaving,
            "lost" => BrokerState::Lost,
            "cordoned" => BrokerState::Cordoned,
            _ => BrokerState::Active,
        };
        let (rack, is_fenced) = (head.get(1..2).map(str::to_owned), matches!(flags, "down" | "lost"));
        Broker { rack, is_fenced, state, ..Broker::new(id(head.chars().next().unwrap())) }
    };
    let partition = |(index, text): (usize, &str)| {
        let (digits, size) = text.split_once('=').unwrap_or((text, "1"));
        let replicas: Vec<NodeId> = digits.chars().map(id).collect();
        Partition::new(name(&format!("t-{index}")), &replicas, size.parse::<u64>().unwrap() * GIB)
    };
    let brokers = brokers.split_whitespace().map(broker).collect();
    let mut world = World { brokers, partitions: partitions.split_whitespace().enumerate().map(partition).collect() };
    fence(&mut world);
    world
}

/// Takes the replicas of fenced and unregistered brokers out of the ISR, and elects new leaders.
pub(crate) fn fence(world: &mut World) {
    for partition in &mut world.partitions {
        for replica in &mut partition.replicas {
            replica.is_in_sync &= world.brokers.iter().any(|broker| broker.id == replica.broker && !broker.is_fenced);
        }
        if !partition.leader.and_then(|id| partition.replica(id)).is_some_and(|leader| leader.is_in_sync) {
            partition.leader =
                partition.replicas.iter().find(|replica| replica.is_in_sync).map(|replica| replica.broker);
        }
    }
}

/// Gives each broker directories `/0`, `/1` and so on of these sizes, and puts each replica where `choose` says.
pub(crate) fn add_disks(world: &mut World, sizes: &[u64], mut choose: impl FnMut() -> usize) {
    let directory = |(index, total_bytes): (usize, &u64)| Directory {
        path: format!("/{index}"),
        space: Some(Space { total_bytes: *total_bytes, free_bytes: *total_bytes }),
        ..Directory::default()
    };
    for broker in &mut world.brokers {
        broker.directories = sizes.iter().enumerate().map(directory).collect();
    }
    world.partitions.iter_mut().flat_map(|p| &mut p.replicas).for_each(|replica| replica.directory = Some(choose()));
    measure_disks(world);
}

/// Sets the free space of all directories from their replicas.
pub(crate) fn measure_disks(world: &mut World) {
    for broker in &mut world.brokers {
        let replicas: Vec<_> = world.partitions.iter().filter_map(|partition| partition.replica(broker.id)).collect();
        for (index, directory) in broker.directories.iter_mut().enumerate() {
            let held = replicas.iter().filter(|replica| replica.directory == Some(index)).map(|replica| replica.bytes);
            let futures = replicas.iter().filter_map(|replica| replica.future).filter(|f| f.directory == index);
            let space = directory.space.as_mut().unwrap();
            space.free_bytes = space.total_bytes.saturating_sub(held.chain(futures.map(|future| future.bytes)).sum());
        }
    }
}

/// Returns a skewed, healthy cluster of 3 to 8 brokers, with or without racks, traffic and a second disk.
pub(crate) fn generate(dice: &mut Dice) -> World {
    let (count, racks, has_load) = (3 + dice.below(6), dice.below(4), dice.one_in(2));
    let broker =
        |id: u64| Broker { rack: (1 < racks).then(|| format!("r{}", id % racks)), ..Broker::new(NodeId(id as i32)) };
    let mut world = World { brokers: (0..count).map(broker).collect(), partitions: Vec::new() };
    let used = (count - dice.below(2)).max(3);
    for topic in 0..1 + dice.below(6) {
        let (factor, size, rate) = (1 + dice.below(3) as usize, 1 + dice.below(8 * GIB), 1 + dice.below(1 << 20));
        for index in 0..1 + dice.below(16) {
            let bytes = size / 2 + dice.below(size);
            let mut partition = Partition::new(name(&format!("t{topic}-{index}")), &dice.brokers(used, factor), bytes);
            partition.in_sync_min = factor.min(2);
            if has_load {
                let (bytes_in, bytes_out) = (rate / 2 + dice.below(rate), dice.below(3 * rate));
                let cpu = bytes_in / 50;
                partition.load = Load { bytes_in, bytes_out, leader_cpu_micros: 2 * cpu, follower_cpu_micros: cpu };
            }
            world.partitions.push(partition);
        }
    }
    let bytes: u64 = world.partitions.iter().flat_map(|p| &p.replicas).map(|replica| replica.bytes).sum();
    let disks = 1 + dice.below(2);
    let size = bytes * (15 + dice.below(30)) / 10 / count / disks;
    add_disks(&mut world, &vec![size; disks as usize], || dice.below(disks).min(dice.below(3)) as usize);
    world
}

/// Returns the brokers of all partitions, in the notation of [`world`].
pub(crate) fn layout(world: &World) -> String {
    let digits = |partition: &Partition| partition.replicas.iter().map(|r| r.broker.to_string()).collect::<String>();
    world.partitions.iter().map(digits).collect::<Vec<_>>().join(" ")
}

/// Returns a cluster in three racks whose last fifth of brokers is empty. Sizes and rates span three orders of magnitude.
pub(crate) fn large(dice: &mut Dice, count: u64, replicas: usize) -> World {
    let broker = |id: u64| Broker { rack: Some(format!("r{}", id % 3)), ..Broker::new(NodeId(id as i32)) };
    let mut world = World { brokers: (0..count).map(broker).collect(), partitions: Vec::new() };
    let per_rack = count * 4 / 5 / 3;
    for topic in 0.. {
        let (size, rate) = (16 << 20 << dice.below(10), 1 << 10 << dice.below(10));
        for index in 0..1 + dice.below(60) {
            if replicas <= 3 * world.partitions.len() {
                return world;
            }
            let mut brokers = [0, 1, 2].map(|rack| NodeId((3 * dice.below(per_rack) + rack) as i32));
            dice.shuffle(&mut brokers);
            let mut partition =
                Partition::new(name(&format!("t{topic}-{index}")), &brokers, size / 2 + dice.below(size));
            let (bytes_in, bytes_out) = (rate / 2 + dice.below(rate), dice.below(3 * rate));
            let cpu = bytes_in / 50;
            partition.load = Load { bytes_in, bytes_out, leader_cpu_micros: 2 * cpu, follower_cpu_micros: cpu };
            world.partitions.push(partition);
        }
    }
    world
}
