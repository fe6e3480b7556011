//! The jobs of a balancing run: what happens to the cluster before each, and what must be true once it is done.

use ottla_balance::{BrokerState, Directory, Limits, Mode, Request, World};
use ottla_vocabulary::{Duration, NodeId};
use ottla_wire::incremental_alter_configs_request::{AlterConfigsResource, AlterableConfig};
use ottla_wire::{IncrementalAlterConfigsRequest, UnregisterBrokerRequest};

use super::{Run, node_at, place_of, topic_name, traffic};
use crate::broken;
use crate::cluster::{DIRECTORIES, Death};
use crate::model::Kept;

/// No broker is removed from a cluster of this size, so that every replication factor in use can be kept.
const BROKERS_MIN: usize = 4;

/// Returns a request whose timeouts are short enough to expire during a run.
pub(super) fn request(mode: Mode) -> Request {
    let (stuck_after, rest) = (Duration::from_secs(15), Duration::from_secs(5));
    Request { limits: Limits { stuck_after, rest, moves_per_broker: 3, ..Limits::default() }, ..Request::new(mode) }
}

impl Run {
    /// Chooses the next job for a settled cluster, and creates the need for it.
    pub(super) fn choose_job(&mut self) -> Kept<Request> {
        let (place, may_shrink) = (self.any_broker(), BROKERS_MIN < self.brokers.len());
        let id = node_at(place);
        let mode = match self.random.below(12) {
            0..2 if !self.spares.is_empty() => Mode::AddBrokers([self.add_broker()?].into()),
            2..4 if may_shrink => {
                self.cordon(id)?;
                self.states.insert(id, BrokerState::Leaving);
                Mode::RemoveBrokers([id].into())
            }
            4..6 if may_shrink => {
                self.cluster.end(place, Death::Kill);
                self.brokers.remove(&place);
                self.states.insert(id, BrokerState::Lost);
                Mode::Evacuate
            }
            6 => {
                self.fill_directory()?;
                Mode::FullDirectories
            }
            7 => Mode::RemoveDisks([(id, DIRECTORIES[self.random.index(DIRECTORIES.len())].to_owned())].into()),
            8 => {
                let replication_factors = [(topic_name(traffic::TOPIC), 2 + self.random.index(3))].into();
                self.laws.allow_factors(&replication_factors);
                return Ok(Request { replication_factors, ..request(Mode::ReplicationFactor) });
            }
            9 => [Mode::Racks, Mode::Disks, Mode::Leaders][self.random.index(3)].clone(),
            _ => Mode::Full,
        };
        Ok(request(mode))
    }

    fn add_broker(&mut self) -> Kept<NodeId> {
        let place = self.spares.remove(0);
        self.cluster.start(place);
        self.brokers.insert(place);
        if !self.cluster.until(30_000, |cluster| cluster.serves(place))? {
            broken!("a new broker does not serve within 30 s");
        }
        Ok(node_at(place))
    }

    /// Cordons a broker, as the operator does. The controller then refuses every move that keeps a replica on it.
    fn cordon(&mut self, id: NodeId) -> Kept {
        let config = AlterableConfig { name: "cordoned.log.dirs".into(), config_operation: 0, value: Some("*".into()) };
        let resource = AlterConfigsResource {
            resource_type: 4,
            resource_name: id.to_string().into(),
            configs: vec![config].into(),
        };
        let request = IncrementalAlterConfigsRequest { resources: vec![resource].into(), validate_only: false };
        self.cluster.ask(place_of(id), &request, 1, 5000).map(drop)
    }

    /// Shrinks the volume of the directory that holds the most, until it is 95 % full.
    fn fill_directory(&mut self) -> Kept {
        let Some((world, _)) = self.observe()? else { broken!("a settled cluster has no controller") };
        let directories = world.brokers.iter().flat_map(|broker| broker.directories.iter().map(|one| (broker.id, one)));
        let fullest = directories.max_by_key(|(_, directory)| used(directory));
        self.small_volume = fullest.map(|(id, directory)| (id, directory.path.clone(), used(directory) * 100 / 95));
        Ok(())
    }

    /// Checks that a job did what it was for, given the facts with which it ended. Then removes what it has emptied.
    pub(super) fn check_result(&mut self, request: &Request, world: &World) -> Kept {
        let replicas = || world.partitions.iter().flat_map(|partition| &partition.replicas);
        let is_achieved =
            match &request.mode {
                Mode::AddBrokers(ids) => replicas().any(|replica| ids.contains(&replica.broker)),
                Mode::RemoveBrokers(_) | Mode::Evacuate => replicas().all(|one| !self.states.contains_key(&one.broker)),
                Mode::RemoveDisks(directories) => directories.iter().all(|(id, path)| {
                    let index = world.broker(*id).and_then(|broker| broker.directory_index(path));
                    index.is_some() && replicas().all(|replica| (replica.broker, replica.directory) != (*id, index))
                }),
                Mode::FullDirectories => world.brokers.iter().flat_map(|broker| &broker.directories).all(|directory| {
                    directory.space.is_some_and(|space| 100 * used(directory) <= 80 * space.total_bytes)
                }),
                Mode::ReplicationFactor => world.partitions.iter().all(|partition| {
                    let factor = request.replication_factors.get(&partition.name.topic);
                    factor.is_none_or(|factor| *factor == partition.replicas.len())
                }),
                Mode::Full => world.brokers.iter().all(|broker| replicas().any(|replica| replica.broker == broker.id)),
                Mode::Racks => return self.check_racks(),
                Mode::Disks | Mode::Leaders => true,
            };
        if !is_achieved {
            broken!("{:?} is done, and has not achieved its purpose: {world:?}", request.mode);
        }
        self.small_volume = None;
        self.laws.require_factors(&request.replication_factors);
        std::mem::take(&mut self.states).into_keys().try_for_each(|id| self.remove_broker(id))
    }

    fn remove_broker(&mut self, id: NodeId) -> Kept {
        self.cluster.end(place_of(id), Death::Kill);
        self.brokers.remove(&place_of(id));
        let asked = self.any_broker();
        self.cluster.ask(asked, &UnregisterBrokerRequest { broker_id: id.0 }, 0, 5000)?;
        self.settle()
    }
}

fn used(directory: &Directory) -> u64 {
    directory.space.map_or(0, |space| space.total_bytes - space.free_bytes)
}
