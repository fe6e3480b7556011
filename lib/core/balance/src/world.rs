//! The facts about a cluster that all decisions start from. Shells fill them in; unknown sizes and loads are 0.

use std::collections::BTreeMap;

use ottla_vocabulary::{NodeId, TopicPartition};

use crate::Move;

/// A cluster at one moment. The order of brokers and partitions does not matter.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct World {
    /// The registered brokers, including fenced ones. A broker that has replicas and is missing here counts as lost.
    pub brokers: Vec<Broker>,
    /// All partitions, including those of excluded topics, which still count as load.
    pub partitions: Vec<Partition>,
}

/// A broker.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Broker {
    /// Its id.
    pub id: NodeId,
    /// Its rack. A broker without one counts as a rack of its own.
    pub rack: Option<String>,
    /// Whether it is down. A fenced broker takes nothing, and keeps its replicas unless it is leaving or lost.
    pub is_fenced: bool,
    /// True if the broker is expected back soon. A full rebalance then waits for it, even if it has no replicas.
    pub is_awaited: bool,
    /// Whether it stays in the cluster.
    pub state: BrokerState,
    /// Its network and CPU capacity. Disk capacity comes from the directories.
    pub capacity: Capacity,
    /// Its log directories. If empty, the broker counts as having one directory of unknown size.
    pub directories: Vec<Directory>,
}

/// Whether a broker takes, keeps or gives up replicas.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum BrokerState {
    /// It takes and keeps replicas.
    #[default]
    Active,
    /// It keeps its replicas and takes no more.
    Cordoned,
    /// It is being removed, so its replicas must move.
    Leaving,
    /// It will not come back, so its replicas must be rebuilt from the other copies.
    Lost,
}

/// A broker's capacity. Brokers count as equal in a dimension unless all of them have a value for it.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Capacity {
    /// Inbound bytes per second.
    pub bytes_in: Option<u64>,
    /// Outbound bytes per second.
    pub bytes_out: Option<u64>,
    /// CPU microseconds per second: 1,000,000 for each core.
    pub cpu_micros: Option<u64>,
}

/// A log directory.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Directory {
    /// Its absolute path on the broker.
    pub path: String,
    /// The size of its volume, if known.
    pub space: Option<Space>,
    /// Whether it takes, keeps or gives up replicas.
    pub state: DirectoryState,
}

/// The size of a volume, as DescribeLogDirs reports it.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Space {
    /// The total size.
    pub total_bytes: u64,
    /// The usable free space.
    pub free_bytes: u64,
}

/// Whether a directory takes, keeps or gives up replicas.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum DirectoryState {
    /// It takes and keeps replicas.
    #[default]
    Active,
    /// It keeps its replicas and takes no more.
    Cordoned,
    /// It is being removed, so its replicas must move, preferably within the broker.
    Leaving,
    /// It has failed and may come back.
    Offline,
    /// It has failed for good, so its replicas must be rebuilt: on other brokers if they can take them.
    Lost,
}

/// A partition.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Partition {
    /// Its topic and index.
    pub name: TopicPartition,
    /// Its replicas in Kafka's order, the preferred leader first. During a reassignment, both old and new ones.
    pub replicas: Vec<Replica>,
    /// Its current leader.
    pub leader: Option<NodeId>,
    /// The topic's `min.insync.replicas`.
    pub in_sync_min: usize,
    /// Its traffic.
    pub load: Load,
}

/// One replica of a partition.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Replica {
    /// The broker that holds it.
    pub broker: NodeId,
    /// Whether it is in the ISR.
    pub is_in_sync: bool,
    /// Its part in a reassignment in progress.
    pub state: ReplicaState,
    /// Its size. For a replica that is being added, the bytes copied so far.
    pub bytes: u64,
    /// Its directory, as an index into [`Broker::directories`]. For an offline replica, a failed directory.
    pub directory: Option<usize>,
    /// Its copy in another directory of the same broker, while it moves there.
    pub future: Option<FutureReplica>,
}

/// A replica's part in a reassignment, as ListPartitionReassignments reports it.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum ReplicaState {
    /// It is neither being added nor removed.
    #[default]
    Settled,
    /// It is being added.
    Adding,
    /// It is removed once the added replicas are in sync.
    Removing,
}

/// The copy of a replica that is moving between two directories of a broker.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct FutureReplica {
    /// The target, as an index into [`Broker::directories`].
    pub directory: usize,
    /// The bytes copied so far.
    pub bytes: u64,
}

/// The traffic of a partition, per second. The planner derives the replication traffic from it.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Load {
    /// The bytes that producers write.
    pub bytes_in: u64,
    /// The bytes that consumers read, without replication.
    pub bytes_out: u64,
    /// The CPU microseconds that the leader spends.
    pub leader_cpu_micros: u64,
    /// The CPU microseconds that one follower spends.
    pub follower_cpu_micros: u64,
}

impl World {
    /// Returns the broker with this id.
    pub fn broker(&self, id: NodeId) -> Option<&Broker> {
        self.brokers.iter().find(|broker| broker.id == id)
    }

    /// Changes the world as if these moves had finished. Moves of unknown partitions are skipped.
    pub fn complete(&mut self, moves: &[Move]) {
        let by_name: BTreeMap<_, _> = moves.iter().map(|one| (&one.partition, one)).collect();
        for partition in &mut self.partitions {
            let Some(done) = by_name.get(&partition.name) else { continue };
            let (bytes, old) = (partition.bytes(), std::mem::take(&mut partition.replicas));
            for &id in &done.to {
                let kept = old.iter().find(|replica| replica.broker == id).copied();
                let mut replica = kept.unwrap_or(Replica::new(id, bytes));
                if let Some(broker) = self.brokers.iter().find(|broker| broker.id == id) {
                    let named = done.directories.iter().find(|destination| destination.broker == id);
                    let named = named.and_then(|named| broker.directory_index(&named.path));
                    let only = (broker.directories.len() == 1).then_some(0);
                    replica.directory = named.or(replica.directory).or(only);
                }
                partition.replicas.push(replica);
            }
            if let Some(first) = partition.replicas.first().filter(|first| first.is_in_sync) {
                partition.leader = Some(first.broker);
            }
            for (replicas, sign) in [(&old, 1), (&partition.replicas, -1)] {
                for replica in replicas {
                    let broker = self.brokers.iter_mut().find(|broker| broker.id == replica.broker);
                    let directory = broker.zip(replica.directory).and_then(|(b, index)| b.directories.get_mut(index));
                    if let Some(space) = directory.and_then(|directory| directory.space.as_mut()) {
                        space.free_bytes = space.free_bytes.saturating_add_signed(sign * replica.bytes as i64);
                    }
                }
            }
        }
    }
}

impl Broker {
    /// Creates a running, active broker without rack, capacities or known directories.
    pub fn new(id: NodeId) -> Broker {
        let (state, capacity) = (BrokerState::Active, Capacity::default());
        Broker { id, rack: None, is_fenced: false, is_awaited: false, state, capacity, directories: Vec::new() }
    }

    /// Returns the index of the directory with this path.
    pub fn directory_index(&self, path: &str) -> Option<usize> {
        self.directories.iter().position(|directory| directory.path == path)
    }
}

impl Partition {
    /// Creates an idle partition whose replicas are all in sync and of one size. The first replica leads.
    pub fn new(name: TopicPartition, replicas: &[NodeId], bytes: u64) -> Partition {
        let leader = replicas.first().copied();
        let replicas = replicas.iter().map(|broker| Replica::new(*broker, bytes)).collect();
        Partition { name, replicas, leader, in_sync_min: 1, load: Load::default() }
    }

    /// Returns the replica on a broker.
    pub fn replica(&self, broker: NodeId) -> Option<&Replica> {
        self.replicas.iter().find(|replica| replica.broker == broker)
    }

    /// Returns the bytes that a new replica must copy: the leader's size, or the largest if that is unknown.
    pub fn bytes(&self) -> u64 {
        let leader = self.leader.and_then(|leader| self.replica(leader)).filter(|leader| 0 < leader.bytes);
        leader.or_else(|| self.replicas.iter().max_by_key(|replica| replica.bytes)).map_or(0, |replica| replica.bytes)
    }

    /// Returns the replicas that remain when the reassignment in progress, if any, has finished.
    pub fn target(&self) -> impl Iterator<Item = &Replica> {
        self.replicas.iter().filter(|replica| replica.state != ReplicaState::Removing)
    }

    /// Returns whether a reassignment is in progress.
    pub fn is_reassigning(&self) -> bool {
        self.replicas.iter().any(|replica| replica.state != ReplicaState::Settled)
    }

    /// Returns whether a replica is moving between brokers or between directories.
    pub fn is_moving(&self) -> bool {
        self.is_reassigning() || self.replicas.iter().any(|replica| replica.future.is_some())
    }

    /// Returns the size of the ISR.
    pub fn in_sync_count(&self) -> usize {
        self.replicas.iter().filter(|replica| replica.is_in_sync).count()
    }

    /// Returns whether the ISR is below its minimum. The minimum is at most the replication factor.
    pub fn is_under_min_in_sync(&self) -> bool {
        let factor = self.replicas.iter().filter(|replica| replica.state != ReplicaState::Adding).count();
        self.in_sync_count() < self.in_sync_min.min(factor)
    }
}

impl Replica {
    /// Creates a settled, in-sync replica in an unknown directory.
    pub fn new(broker: NodeId, bytes: u64) -> Replica {
        Replica { broker, is_in_sync: true, state: ReplicaState::Settled, bytes, directory: None, future: None }
    }
}
