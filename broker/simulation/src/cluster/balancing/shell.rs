//! The executor's shell in the simulator: observes the cluster into a [`World`], and applies a [`Step`].
//!
//! Partitions come from the active controller's image, sizes and loads from DescribeLogDirs. Time passes during the
//! requests, so the facts are as stale and as inconsistent as those of a real shell.

use std::collections::BTreeMap;

use ottla_balance::{
    Broker, Destination, Directory, DirectoryState, FutureReplica, Load, Move, Partition, Replica, ReplicaState, Space,
    Step, World,
};
use ottla_metadata::image::Partition as Described;
use ottla_vocabulary::{NodeId, PartitionIndex, TopicPartition};
use ottla_wire::describe_log_dirs_response::DescribeLogDirsLoad;
use ottla_wire::elect_leaders_request::TopicPartitions;
use ottla_wire::{DescribeLogDirsRequest, DescribeLogDirsResponse, ElectLeadersRequest};

use super::{Mutant, Run, place_of, topic_name};
use crate::cluster::agreement::IN_SYNC_MIN;
use crate::cluster::records::Ledger;
use crate::model::Kept;

/// The size that a directory's volume is reported with. All replicas together fit into one.
const VOLUME_BYTES: u64 = 4 << 20;

/// A log as its broker described it.
#[derive(Clone, Debug)]
struct Log {
    directory: usize,
    bytes: u64,
    load: Option<DescribeLogDirsLoad>,
}

/// The logs by partition, broker, and whether they are future copies.
type Logs = BTreeMap<(TopicPartition, NodeId, bool), Log>;

impl Run {
    /// Returns the facts and the brokers that did not respond, or `None` if there is no active controller.
    pub(super) fn observe(&mut self) -> Kept<Option<(World, Vec<NodeId>)>> {
        let images = self.cluster.active().into_iter().filter_map(|place| self.cluster.image(place));
        let Some(image) = images.max_by_key(|image| image.end) else { return Ok(None) };
        let (mut world, mut silent, mut logs) = (World::default(), Vec::new(), Logs::new());
        for registered in image.cluster.brokers.values() {
            let (id, is_fenced) = (registered.id, registered.fenced);
            let directories = if is_fenced { Some(Vec::new()) } else { self.describe(id, &mut logs)? };
            silent.extend(directories.is_none().then_some(id));
            world.brokers.push(Broker {
                rack: registered.rack.clone().filter(|_| self.mutant != Some(Mutant::RacksHidden)),
                is_fenced,
                state: self.states.get(&id).copied().unwrap_or_default(),
                directories: directories.unwrap_or_default(),
                ..Broker::new(id)
            });
        }
        for (topic, index, described) in image.topics.partitions() {
            world.partitions.push(partition(TopicPartition::new(topic.name.clone(), index), described, &logs));
        }
        Ok(Some((world, silent)))
    }

    /// Asks a broker for its directories, and adds its logs.
    fn describe(&mut self, id: NodeId, logs: &mut Logs) -> Kept<Option<Vec<Directory>>> {
        let request = DescribeLogDirsRequest { topics: None, include_load: true, ..Default::default() };
        let Some(bytes) = self.cluster.ask(place_of(id), &request, 5, 3000)? else { return Ok(None) };
        let response: DescribeLogDirsResponse<'_> = self.cluster.read(&bytes, 5)?;
        let mut directories = Vec::new();
        for (directory, result) in response.results.iter().enumerate() {
            let mut used = 0;
            for topic in &result.topics {
                for one in &topic.partitions {
                    let name = TopicPartition::new(topic_name(&topic.name), PartitionIndex(one.partition_index));
                    let log = Log { directory, bytes: one.partition_size as u64, load: one.loads.iter().next() };
                    used += log.bytes;
                    logs.insert((name, id, one.is_future_key), log);
                }
            }
            let small = self.small_volume.as_ref().filter(|(broker, path, _)| *broker == id && *path == result.log_dir);
            let total_bytes = small.map_or(VOLUME_BYTES, |(_, _, bytes)| *bytes);
            let state = match (result.error_code, result.is_cordoned) {
                (0, false) => DirectoryState::Active,
                (0, true) => DirectoryState::Cordoned,
                _ => DirectoryState::Offline,
            };
            let space = Some(Space { total_bytes, free_bytes: total_bytes.saturating_sub(used) });
            directories.push(Directory { path: result.log_dir.to_string(), space, state });
        }
        Ok(Some(directories))
    }

    /// Sends the requests of a step. Their outcome does not matter, because a later step sees it.
    pub(super) fn apply(&mut self, step: &Step) -> Kept {
        for cancel in &step.cancel {
            self.relocate(&cancel.partition, &cancel.directories)?;
            if cancel.is_reassignment {
                self.reassign(&cancel.partition, None)?;
            }
        }
        step.start.iter().try_for_each(|started| self.start(started))?;
        for name in &step.elect {
            let topic =
                TopicPartitions { topic: name.topic.as_str().into(), partitions: vec![name.partition.0].into() };
            let request = ElectLeadersRequest { topic_partitions: Some(vec![topic].into()), ..Default::default() };
            let asked = self.any_broker();
            self.cluster.ask(asked, &request, 2, 1000)?;
        }
        Ok(())
    }

    fn start(&mut self, started: &Move) -> Kept {
        match self.mutant {
            Some(Mutant::MovesNotSent) => return Ok(()),
            Some(Mutant::FollowersDroppedFirst) if started.added().next().is_some() => {
                self.reassign(&started.partition, Some(&started.from[..1]))?;
            }
            _ => {}
        }
        self.relocate(&started.partition, &started.directories)?;
        if started.from != started.to {
            self.reassign(&started.partition, Some(&started.to))?;
        }
        Ok(())
    }

    fn reassign(&mut self, name: &TopicPartition, to: Option<&[NodeId]>) -> Kept {
        let (asked, to) = (self.any_broker(), to.map(|to| to.iter().map(|id| id.0).collect()));
        let partition = (name.topic.as_str(), name.partition.0);
        Ledger::reassign_throttled(&mut self.cluster, asked, partition, to, self.rate_max).map(drop)
    }

    fn relocate(&mut self, name: &TopicPartition, destinations: &[Destination]) -> Kept {
        destinations.iter().try_for_each(|Destination { broker, path }| {
            Ledger::relocate_of(&mut self.cluster, place_of(*broker), name.topic.as_str(), name.partition.0, path)
        })
    }
}

fn partition(name: TopicPartition, described: &Described, logs: &Logs) -> Partition {
    let log = |broker: NodeId, is_future| logs.get(&(name.clone(), broker, is_future));
    let replicas = described.replicas.iter().map(|&broker| Replica {
        broker,
        is_in_sync: described.isr.contains(&broker),
        state: match (described.adding.contains(&broker), described.removing.contains(&broker)) {
            (true, _) => ReplicaState::Adding,
            (_, true) => ReplicaState::Removing,
            _ => ReplicaState::Settled,
        },
        bytes: log(broker, false).map_or(0, |log| log.bytes),
        directory: log(broker, false).map(|log| log.directory),
        future: log(broker, true).map(|log| FutureReplica { directory: log.directory, bytes: log.bytes }),
    });
    let replicas = replicas.collect();
    let measured = described.leader.and_then(|leader| log(leader, false)?.load.clone()).unwrap_or_default();
    let load = Load { bytes_in: measured.bytes_in as u64, bytes_out: measured.bytes_out as u64, ..Load::default() };
    Partition { name, replicas, leader: described.leader, in_sync_min: IN_SYNC_MIN, load }
}
