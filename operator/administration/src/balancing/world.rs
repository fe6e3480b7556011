//! Turns the brokers' responses into the planner's facts.

use std::collections::{BTreeMap, BTreeSet};

use ottla_balance::{
    Broker, BrokerState, Directory, DirectoryState, FutureReplica, Load, Partition, Replica, ReplicaState, Space, World,
};
use ottla_client::Topic;
use ottla_client::admin::directories::LogDirectory;
use ottla_client::admin::members::{self, PartitionName, Reassignment};
use ottla_vocabulary::{NodeId, PartitionIndex, TopicName, TopicPartition};

use super::loads::{Measured, Report, estimate};
use super::throttle::Settings;

/// The key of a topic's minimum ISR.
pub(super) const IN_SYNC_MIN: &str = "min.insync.replicas";

/// The responses to the requests of one observation.
#[derive(Debug, Default)]
pub(super) struct Responses {
    pub(super) brokers: Vec<members::Broker>,
    /// Whether `brokers` has only the running ones, as before Kafka 4.0.
    pub(super) omits_fenced: bool,
    pub(super) topics: Vec<Topic>,
    pub(super) moves: BTreeMap<PartitionName, Reassignment>,
    pub(super) settings: Settings,
    /// The directories of the brokers that responded.
    pub(super) directories: BTreeMap<NodeId, Vec<LogDirectory>>,
}

impl Responses {
    pub(super) fn world(&self) -> World {
        // If only some leaders reported their load, the others would look idle and attract all of it.
        let has_loads = !self.has_apache_brokers();
        let mut partitions = Vec::new();
        for topic in &self.topics {
            // A topic without settings was deleted between two requests.
            let (Ok(name), Some(settings)) = (TopicName::new(&topic.name), self.settings.get(&topic.name)) else {
                continue;
            };
            let in_sync_min = settings.get(IN_SYNC_MIN).and_then(|text| text.parse().ok()).unwrap_or(1);
            let measured = |(number, found)| self.measured(&(topic.name.clone(), number), found);
            let loads = estimate(&(0..).zip(&topic.partitions).map(measured).collect::<Vec<_>>());
            for ((number, found), load) in (0..).zip(&topic.partitions).zip(loads) {
                let key = (topic.name.clone(), number);
                partitions.push(Partition {
                    name: TopicPartition::new(name.clone(), PartitionIndex(number)),
                    replicas: self.replicas(&key, found),
                    leader: Some(found.leader).filter(|leader| *leader != NodeId::NONE),
                    in_sync_min,
                    load: if has_loads { load } else { Load::default() },
                });
            }
        }
        let mut brokers: Vec<Broker> = self.brokers.iter().map(|broker| self.broker(broker)).collect();
        if self.omits_fenced {
            // The planner empties a broker that is not listed, but such a broker may only be restarting.
            let mut missing: BTreeSet<NodeId> =
                partitions.iter().flat_map(|one| &one.replicas).map(|one| one.broker).collect();
            missing.retain(|id| brokers.iter().all(|broker| broker.id != *id));
            brokers.extend(missing.into_iter().map(|id| Broker { is_fenced: true, ..Broker::new(id) }));
        }
        World { brokers, partitions }
    }

    pub(super) fn has_apache_brokers(&self) -> bool {
        self.directories.values().flatten().any(|directory| directory.move_rate.is_none())
    }

    fn broker(&self, found: &members::Broker) -> Broker {
        let directories: Vec<Directory> = self.directories_of(found.id).iter().map(directory).collect();
        let has = |state| directories.iter().any(|directory| directory.state == state);
        let is_cordoned = has(DirectoryState::Cordoned) && !has(DirectoryState::Active);
        Broker {
            rack: found.rack.clone(),
            is_fenced: found.is_fenced,
            state: if is_cordoned { BrokerState::Cordoned } else { BrokerState::Active },
            directories,
            ..Broker::new(found.id)
        }
    }

    fn replicas(&self, key: &PartitionName, found: &ottla_client::Partition) -> Vec<Replica> {
        // The controller lists the moves, so its replicas are newer than those in a broker's metadata.
        let moving = self.moves.get(key);
        let replica = |&broker: &NodeId| {
            let directories = || self.directories_of(broker).iter().enumerate();
            let current = directories().find_map(|(index, one)| Some((index, *one.replicas.get(key)?)));
            let failed = || directories().position(|(_, one)| one.is_offline && found.offline.contains(&broker));
            let future = directories()
                .find_map(|(directory, one)| Some(FutureReplica { directory, bytes: *one.arriving.get(key)? }));
            Replica {
                broker,
                is_in_sync: found.in_sync.contains(&broker),
                state: match moving {
                    Some(one) if one.adding.contains(&broker) => ReplicaState::Adding,
                    Some(one) if one.removing.contains(&broker) => ReplicaState::Removing,
                    _ => ReplicaState::Settled,
                },
                bytes: current.map_or(0, |(_, bytes)| bytes),
                directory: current.map(|(index, _)| index).or_else(failed),
                future,
            }
        };
        moving.map_or(&found.replicas, |one| &one.replicas).iter().map(replica).collect()
    }

    fn measured(&self, key: &PartitionName, found: &ottla_client::Partition) -> Measured {
        let report = |broker: &NodeId| {
            let load = *self.directories_of(*broker).iter().find_map(|one| one.loads.get(key))?;
            Some(Report { is_leader: *broker == found.leader, is_in_sync: found.in_sync.contains(broker), load })
        };
        let directories = found.replicas.iter().flat_map(|broker| self.directories_of(*broker));
        let bytes = directories.filter_map(|one| one.replicas.get(key).copied()).max().unwrap_or(0);
        Measured { bytes, reports: found.replicas.iter().filter_map(report).collect() }
    }

    fn directories_of(&self, broker: NodeId) -> &[LogDirectory] {
        self.directories.get(&broker).map_or(&[], Vec::as_slice)
    }
}

fn directory(found: &LogDirectory) -> Directory {
    let state = match found {
        LogDirectory { is_offline: true, .. } => DirectoryState::Offline,
        LogDirectory { is_cordoned: true, .. } => DirectoryState::Cordoned,
        _ => DirectoryState::Active,
    };
    let own_bytes = found.replicas.values().chain(found.arriving.values()).copied().fold(0, u64::saturating_add);
    let space = found.space.filter(|(total_bytes, _)| 0 < *total_bytes).map(|(total_bytes, free_bytes)| {
        // A volume that is more than half filled with other files is shared, like the disk of a laptop. Moving replicas cannot
        // relieve it, so only the space that they can use counts.
        let usable_bytes = own_bytes.saturating_add(free_bytes);
        let is_shared = usable_bytes < total_bytes / 2;
        Space { total_bytes: if is_shared { usable_bytes.max(1) } else { total_bytes }, free_bytes }
    });
    Directory { path: found.path.clone(), space, state }
}

#[cfg(test)]
mod tests {
    use ottla_client::admin::directories::{self, ReplicaLoad};
    use ottla_vocabulary::{LeaderEpoch, TopicId, Uuid};

    use super::*;

    fn nodes(ids: &[i32]) -> Vec<NodeId> {
        ids.iter().copied().map(NodeId).collect()
    }

    fn key() -> PartitionName {
        ("a".to_owned(), 0)
    }

    /// Returns a directory of an Ottla broker that has the partition.
    fn holding(bytes: u64, bytes_in: f64, bytes_out: f64) -> LogDirectory {
        let recent = directories::Load { bytes_in, bytes_out, ..Default::default() };
        let loads = [(key(), ReplicaLoad { recent, hourly: directories::Load::default() })].into();
        LogDirectory { replicas: [(key(), bytes)].into(), loads, ..empty() }
    }

    fn empty() -> LogDirectory {
        LogDirectory { move_rate: Some(1), ..LogDirectory::default() }
    }

    /// Returns the responses for one partition on brokers 1 and 2, of which 1 leads.
    fn responses(directories: Vec<Vec<LogDirectory>>) -> Responses {
        let (replicas, in_sync, offline) = (nodes(&[1, 2]), nodes(&[1]), nodes(&[2]));
        let partition =
            ottla_client::Partition { leader: NodeId(1), leader_epoch: LeaderEpoch(0), replicas, in_sync, offline };
        let partitions = vec![partition];
        Responses {
            brokers: (1..=3).map(|id| members::Broker { id: NodeId(id), rack: None, is_fenced: false }).collect(),
            topics: vec![Topic { name: key().0, id: TopicId(Uuid([1; 16])), is_internal: false, partitions }],
            settings: [(key().0, [(IN_SYNC_MIN.to_owned(), "2".to_owned())].into())].into(),
            directories: (1..).map(NodeId).zip(directories).collect(),
            ..Responses::default()
        }
    }

    #[test]
    fn only_an_offline_replica_is_in_a_failed_directory() {
        let failed = || vec![empty(), LogDirectory { is_offline: true, ..empty() }];
        let mut responses = responses(vec![vec![holding(100, 0.0, 0.0)], failed(), failed()]);
        let moving = Reassignment { replicas: nodes(&[1, 3, 2]), adding: nodes(&[3]), removing: nodes(&[2]) };
        responses.moves.insert(key(), moving);
        let partition = responses.world().partitions.remove(0);
        let found: Vec<_> = partition.replicas.iter().map(|one| (one.broker.0, one.state, one.directory)).collect();
        use ReplicaState::{Adding, Removing, Settled};
        assert_eq!(found, [(1, Settled, Some(0)), (3, Adding, None), (2, Removing, Some(1))]);
        assert!(partition.is_under_min_in_sync());
    }

    #[test]
    fn loads_count_only_if_all_brokers_measure_them() {
        let mut responses = responses(vec![vec![holding(1, 100.0, 600.0)], vec![holding(1, 200.0, 20.0)]]);
        let load = responses.world().partitions[0].load;
        assert_eq!((load.bytes_in, load.bytes_out), (50, 310));
        responses.directories.insert(NodeId(3), vec![LogDirectory::default()]);
        assert_eq!(responses.world().partitions[0].load, Load::default());
    }

    #[test]
    fn a_broker_that_an_old_cluster_does_not_list_is_down_rather_than_lost() {
        let mut responses = responses(vec![vec![holding(1, 0.0, 0.0)]]);
        responses.brokers.remove(1);
        assert_eq!(responses.world().broker(NodeId(2)), None);
        responses.omits_fenced = true;
        assert_eq!(responses.world().broker(NodeId(2)), Some(&Broker { is_fenced: true, ..Broker::new(NodeId(2)) }));
    }

    #[test]
    fn a_broker_is_cordoned_if_none_of_its_directories_takes_replicas() {
        let cordoned = || LogDirectory { is_cordoned: true, ..empty() };
        let world = responses(vec![vec![cordoned()], vec![cordoned(), empty()]]).world();
        let states: Vec<_> = world.brokers.iter().map(|broker| broker.state).collect();
        assert_eq!(states, [BrokerState::Cordoned, BrokerState::Active, BrokerState::Active]);
    }

    #[test]
    fn the_trash_does_not_make_a_directory_full() {
        let found = LogDirectory { space: Some((1000, 100)), ..holding(600, 0.0, 0.0) };
        let space = directory(&crate::questions::without_trash((found, 300))).space.unwrap();
        assert_eq!((space.total_bytes, space.free_bytes), (1000, 400));
    }

    #[test]
    fn the_other_files_of_a_shared_disk_do_not_make_a_directory_full() {
        let total = |own| directory(&LogDirectory { space: Some((1000, 100)), ..holding(own, 0.0, 0.0) }).space;
        assert_eq!([10, 800].map(|own| total(own).unwrap().total_bytes), [110, 1000]);
    }
}
