//! A node of a cluster: its disk, which survives restarts, and its current process.

use std::path::Path;
use std::sync::Arc;
use std::sync::atomic::Ordering;

use ottla_api::{Apis, Hooks, ListenerRole};
use ottla_commit_log::files::{Durability, read_whole, replace_whole};
use ottla_commit_log::layout::JOURNAL;
use ottla_commit_log::{Files, meta_properties};
use ottla_config::{BrokerConfig, Properties};
use ottla_controller::METADATA_TOPIC;
use ottla_node::{BootError, Format, InitialVoter, InitialVoters, Node, Setup, format};
use ottla_peers::network::Address;
use ottla_vocabulary::{Duration, Instant, NodeId, Now, Uuid};
use ottla_waiting::simulation::{Outcome, Simulated};
use ottla_waiting::{Disk, Runtime, Work};
use ottla_wire::add_raft_voter_request::Listener;
use parking_lot::Mutex;

use super::mutant::{Mutant, snapshots, trail};
use super::network::{Endpoint, SimulatedNetwork};
use super::{Cluster, Death, Layout, Voting};
use crate::disk::{DishonestSyncs, SimulatedDisk};
use crate::random::Random;
use crate::store::SimulatedStore;

/// The base ports of brokers and controllers. The node's id is added.
const BROKERS: u16 = 9000;
const CONTROLLERS: u16 = 9100;

/// How long a failing process waits for a controlled shutdown, as in the server.
const LEAVE_MAX: Duration = Duration::from_secs(10);

/// The log directories of a node. The first also has the metadata log.
pub const DIRECTORIES: [&str; 2] = ["/data", "/more"];

/// The work queues of the metadata log and of the two log directories.
const DISKS: [Disk; 3] = [Disk(0), Disk(1), Disk(2)];

/// The file in which a controller stores its epoch and its vote.
const VOTES: &str = "/data/__cluster_metadata-0/quorum-state";

pub(super) struct Member {
    pub(super) id: i32,
    properties: String,
    config: BrokerConfig,
    /// The voters with which its first disk was formatted.
    initial_voters: InitialVoters,
    pub(super) disk: SimulatedDisk,
    pub(super) store: Option<SimulatedStore>,
    used_percents: Option<[u64; 2]>,
    pub(super) runtime: Simulated,
    /// Set once the directories are open. From then on the node answers other nodes.
    pub(super) apis: Option<Arc<Apis>>,
    opening: Option<Outcome<Result<Arc<Node>, BootError>>>,
    entering: Option<Outcome<Result<(), BootError>>>,
    /// Ready when the process has ended by itself, because its disks failed or it was told to stop.
    failing: Option<Outcome<()>>,
    /// The first step of a stop, during which the node still serves.
    settling: Option<Outcome<()>>,
    is_serving: bool,
    pub(super) is_frozen: bool,
    /// Its disk has been short of space.
    pub(super) was_filled: bool,
    /// The node starts as if it had seen a consumer with a rack, so its replicas learn of commits at once.
    pub(super) has_rack_consumers: bool,
    mutant: Option<Mutant>,
    /// The file `quorum-state` as it was a while ago, for [`Mutant::VotesUnsynced`].
    old_votes: (Instant, Option<Vec<u8>>),
    network: Arc<Mutex<SimulatedNetwork>>,
}

impl Cluster {
    /// Makes the [`DIRECTORIES`] of a node report that they are this full, from its next start on.
    pub fn set_used_percents(&mut self, place: usize, percents: [u64; 2]) {
        self.members[place].used_percents = Some(percents);
    }

    /// Removes a key from the properties of a node, for its next start.
    pub fn unconfigure(&mut self, place: usize, key: &str) {
        let member = &mut self.members[place];
        let kept = member.properties.lines().filter(|line| line.split('=').next() != Some(key));
        member.properties = kept.collect::<Vec<_>>().join("\n");
        member.configure("");
    }

    /// Kills a process and formats a new disk exactly like its first, as a container does. Committed records may be lost
    /// then, so the nodes are not compared from here on.
    pub fn format_again(&mut self, place: usize) {
        self.lose_disk(place);
        self.agreement.is_void = true;
        let member = &mut self.members[place];
        member.disk = formatted(&member.config, member.initial_voters.clone(), &[], &mut self.random, self.now);
    }
}

/// Returns the node id and the listener role for an address.
pub(super) fn node_of(address: &Address) -> Option<(i32, ListenerRole)> {
    match address.port {
        port @ CONTROLLERS.. => Some((i32::from(port - CONTROLLERS), ListenerRole::Controller)),
        port @ BROKERS.. => Some((i32::from(port - BROKERS), ListenerRole::Broker)),
        _ => None,
    }
}

/// Creates the nodes of a cluster, with formatted disks.
pub(super) fn all(
    layout: Layout,
    features: &[(&str, i16)],
    network: &Arc<Mutex<SimulatedNetwork>>,
    random: &mut Random,
    now: Now,
) -> Vec<Member> {
    let count =
        if layout.is_combined { layout.controllers.max(layout.brokers) } else { layout.controllers + layout.brokers };
    let controllers: Vec<i32> = (1..=layout.controllers as i32).collect();
    let voters = controllers.iter().map(|id| InitialVoter {
        node: NodeId(*id),
        host: "127.0.0.1".to_owned(),
        port: CONTROLLERS + *id as u16,
        directory: Uuid([100 + *id as u8; 16]),
    });
    let voters = match layout.voting {
        Voting::Named => InitialVoters::Named(voters.collect()),
        Voting::Static | Voting::Joining => InitialVoters::Unknown,
    };
    (1..=count as i32)
        .map(|id| {
            let is_controller = id <= layout.controllers as i32;
            let is_broker = if layout.is_combined { id <= layout.brokers as i32 } else { !is_controller };
            let properties = properties(id, is_broker, is_controller, &controllers, layout);
            let config = load(&properties);
            let runtime = Simulated::preempting(random.number());
            runtime.pass(now.instant);
            runtime.set_wall(now.wall);
            let voters = match layout.voting {
                Voting::Joining if id == 1 => InitialVoters::Standalone,
                _ if is_controller => voters.clone(),
                _ => InitialVoters::Unknown,
            };
            let disk = formatted(&config, voters.clone(), features, random, now);
            Member {
                id,
                properties,
                config,
                initial_voters: voters,
                disk,
                runtime,
                store: None,
                used_percents: None,
                apis: None,
                opening: None,
                entering: None,
                failing: None,
                settling: None,
                is_serving: false,
                is_frozen: false,
                was_filled: false,
                has_rack_consumers: true,
                mutant: None,
                old_votes: (Instant::default(), None),
                network: Arc::clone(network),
            }
        })
        .collect()
}

/// Returns a new disk, formatted for a node.
fn formatted(
    config: &BrokerConfig,
    voters: InitialVoters,
    features: &[(&str, i16)],
    random: &mut Random,
    now: Now,
) -> SimulatedDisk {
    let disk = SimulatedDisk::new(random.number());
    disk.set_now(now);
    let cluster_id = "simulated-cluster-0001".to_owned();
    let features = features.iter().map(|(name, level)| ((*name).to_owned(), *level)).collect();
    let how = Format { cluster_id, voters, features, users: Vec::new(), ignore_formatted: false };
    let files: Arc<dyn Files> = Arc::new(disk.clone());
    format(&files, config, &how, random.number(), now).expect("an empty disk can be formatted");
    disk
}

fn properties(id: i32, is_broker: bool, is_controller: bool, controllers: &[i32], layout: Layout) -> String {
    let (voting, replicas) = (layout.voting, layout.brokers.min(3));
    let roles = [(is_broker, "broker"), (is_controller, "controller")];
    let roles: Vec<&str> = roles.into_iter().filter(|(is, _)| *is).map(|(_, role)| role).collect();
    let listeners = [
        (is_broker, format!("PLAINTEXT://127.0.0.1:{}", i32::from(BROKERS) + id)),
        (is_controller, format!("CONTROLLER://127.0.0.1:{}", i32::from(CONTROLLERS) + id)),
    ];
    let listeners: Vec<String> = listeners.into_iter().filter(|(is, _)| *is).map(|(_, listener)| listener).collect();
    let port = |id: &i32| i32::from(CONTROLLERS) + id;
    let quorum = match voting {
        Voting::Static => {
            let voters: Vec<String> = controllers.iter().map(|id| format!("{id}@127.0.0.1:{}", port(id))).collect();
            format!("controller.quorum.voters={}", voters.join(","))
        }
        Voting::Named | Voting::Joining => {
            let servers: Vec<String> = controllers.iter().map(|id| format!("127.0.0.1:{}", port(id))).collect();
            let joins = is_controller && voting == Voting::Joining;
            format!(
                "controller.quorum.bootstrap.servers={}\ncontroller.quorum.auto.join.enable={joins}",
                servers.join(",")
            )
        }
    };
    // Some nodes take many resume points. The others keep records unsynced for long enough to lose them.
    let checkpoint_ms = if id % 3 == 0 { 10_000 } else { 60_000 };
    let session_ms = super::consumers::SESSION.as_millis();
    // Runs that check the trash turn it on. The others check that a deleted topic is erased.
    format!(
        "process.roles={}\nnode.id={id}\nlisteners={}\ncontroller.listener.names=CONTROLLER\n{quorum}\n\
         log.dirs={},{}\ncontroller.quorum.fetch.max.bytes=1000\noffsets.topic.replication.factor={replicas}\n\
         offsets.topic.num.partitions=2\ntransaction.state.log.replication.factor={replicas}\n\
         transaction.state.log.num.partitions=1\nottla.trash.retention.ms=0\n\
         log.index.interval.bytes=1\nlog.flush.offset.checkpoint.interval.ms={checkpoint_ms}\n\
         metadata.log.max.record.bytes.between.snapshots=4000\nbroker.rack=rack-{id}\n\
         group.initial.rebalance.delay.ms=300\ngroup.consumer.session.timeout.ms={session_ms}\n\
         group.consumer.min.session.timeout.ms={session_ms}\ngroup.consumer.heartbeat.interval.ms=1000\n\
         group.consumer.min.heartbeat.interval.ms=1000\n\
         replica.selector.class=org.apache.kafka.common.replica.RackAwareReplicaSelector\n",
        roles.join(","),
        listeners.join(","),
        DIRECTORIES[0],
        DIRECTORIES[1]
    )
}

/// Returns the size and the free space of a log directory's volume.
fn volume(used_percents: [u64; 2], directory: &Path) -> Option<(u64, u64)> {
    let index = DIRECTORIES.iter().position(|path| Path::new(path) == directory)?;
    Some((100 << 30, (100 - used_percents[index]) << 30))
}

fn load(text: &str) -> BrokerConfig {
    let properties = Properties::parse(text).expect("the simulator's properties have no bad escape");
    BrokerConfig::load(&properties).expect("the simulator's configuration is valid").0
}

impl Drop for Member {
    /// Breaks the reference cycle between the runtime's tasks and the node.
    fn drop(&mut self) {
        self.runtime.kill();
    }
}

impl Member {
    pub(super) fn serves(&self) -> bool {
        self.is_serving
    }

    /// Returns whether the process serves, or did so before it began to stop.
    pub(super) fn has_entered(&self) -> bool {
        self.apis.is_some() && self.entering.is_none()
    }

    pub(super) fn is_controller(&self) -> bool {
        self.config.roles.controller
    }

    pub(super) fn start(&mut self, seed: u64) {
        if self.opening.is_some() || self.apis.is_some() {
            return;
        }
        let setup = Setup {
            files: Arc::new(self.disk.clone()),
            config: self.config.clone(),
            seed,
            volumes: self.used_percents.map(|percents| Arc::new(move |path: &Path| volume(percents, path)) as _),
            store: self.store.as_ref().map(|store| store.client(self.id, Arc::new(self.runtime.clone()))),
            runtime: Arc::new(self.runtime.clone()),
            network: Arc::new(Endpoint { from: self.id, network: Arc::clone(&self.network) }),
        };
        self.opening = Some(self.runtime.start(Node::open(setup)));
    }

    pub(super) fn configure(&mut self, lines: &str) {
        self.properties = format!("{}{lines}\n", self.properties);
        self.config = load(&self.properties);
    }

    pub(super) fn stop(&mut self) {
        match self.apis.as_ref().map(|apis| Arc::clone(apis.node())).filter(|node| node.stand_ins.is_some()) {
            Some(node) => self.settling = Some(self.runtime.start(async move { node.prepare_stop().await })),
            None => self.leave(),
        }
    }

    fn leave(&mut self) {
        let Some(node) = self.apis.as_ref().map(|apis| Arc::clone(apis.node())) else { return };
        self.is_serving = false;
        self.failing = Some(self.runtime.start(async move {
            let _closed = node.stop(LEAVE_MAX).await;
        }));
    }

    pub(super) fn end(&mut self, death: Death, seed: u64) {
        (self.apis, self.opening, self.entering, self.failing, self.is_serving) = (None, None, None, None, false);
        self.settling = None;
        self.runtime.kill();
        self.disk = match death {
            Death::Kill => self.disk.after_kill(seed),
            Death::PowerLoss => self.disk.after_power_loss(seed),
        };
        if death == Death::PowerLoss && self.mutant == Some(Mutant::VotesUnsynced) {
            self.forget_votes();
        }
        self.plant_disk_bug();
    }

    /// Returns the node's voter key: its id and the id of its metadata directory.
    pub(super) fn voter(&self) -> (i32, Uuid) {
        let meta = meta_properties::read(&self.disk, Path::new(DIRECTORIES[0])).ok().flatten();
        (self.id, meta.and_then(|meta| meta.directory_id).unwrap_or(Uuid::ZERO))
    }

    pub(super) fn controller_listener(&self) -> Listener<'static> {
        let port = CONTROLLERS + self.id as u16;
        Listener { name: "CONTROLLER".into(), host: "127.0.0.1".into(), port }
    }

    pub(super) fn hang_syncs(&self, hang: bool) {
        for disk in DISKS {
            self.runtime.hang(disk, Work::Sync, hang);
        }
    }

    pub(super) fn hang_directory(&self, directory: usize, hang: bool) {
        // The first disk is the metadata log's.
        self.runtime.hang(DISKS[1 + directory], Work::Serve, hang);
    }

    pub(super) fn hang_consumers(&self) {
        DISKS[1..].iter().for_each(|disk| self.runtime.hang(*disk, Work::Read, true));
    }

    pub(super) fn hang_arranging(&self, directory: usize, hang: bool) {
        self.runtime.hang(DISKS[1 + directory], Work::Arrange, hang);
    }

    pub(super) fn hang_replay(&self, hang: bool) {
        self.runtime.hang(DISKS[0], Work::Serve, hang);
    }

    pub(super) fn hang_upkeep(&self, directory: usize, hang: bool) {
        self.runtime.hang(DISKS[1 + directory], Work::Upkeep, hang);
    }

    /// Returns whether this process has had a disk error.
    pub(super) fn was_refused(&self) -> bool {
        0 < self.disk.refusal_count()
    }

    pub(super) fn plant(&mut self, mutant: Mutant) {
        self.mutant = Some(mutant);
        self.plant_disk_bug();
    }

    fn plant_disk_bug(&self) {
        if self.mutant == Some(Mutant::MetadataUnsynced) {
            self.disk.set_dishonest(Some(DishonestSyncs::Skipped("__cluster_metadata")));
        }
        if self.mutant == Some(Mutant::EarlierBatchesForgotten) {
            snapshots::keep_last_batches(&self.disk);
        }
        if self.mutant == Some(Mutant::TrailPositionsForgotten) {
            trail::forget_position(&self.disk);
        }
        if self.mutant == Some(Mutant::JournalsNotReplayed) {
            for directory in DIRECTORIES {
                let _missing = self.disk.file(&Path::new(directory).join(JOURNAL)).truncate(0);
            }
        }
        self.disk.set_drops_markers(self.mutant == Some(Mutant::MarkersDropped));
    }

    /// Saves a copy of `quorum-state` once a second.
    fn remember_votes(&mut self, now: Instant) {
        if self.old_votes.0 + Duration::from_secs(1) <= now {
            let votes = read_whole(&self.disk, Path::new(VOTES), 1 << 16).ok().flatten();
            self.old_votes = (now, votes);
        }
    }

    /// Reverts `quorum-state` to the copy from up to a second ago.
    fn forget_votes(&mut self) {
        let path = Path::new(VOTES);
        let written = match &self.old_votes.1 {
            Some(votes) => replace_whole(&self.disk, path, votes, Durability::Synced),
            None => self.disk.remove(path),
        };
        written.expect("this disk refuses nothing yet");
    }

    /// Replaces the disk with a newly formatted one. The process must have ended.
    pub(super) fn lose_disk(&mut self, random: &mut Random, now: Now) {
        self.disk = formatted(&self.config, InitialVoters::Unknown, &[], random, now);
    }

    /// Removes the metadata log. The process must have ended.
    pub(super) fn lose_metadata(&mut self) {
        let folder = Path::new(DIRECTORIES[0]).join(format!("{METADATA_TOPIC}-0"));
        self.disk.remove_folder(&folder).expect("a node that ran has a metadata log");
    }

    /// Breaks the disk of a log directory, until the process ends.
    pub(super) fn break_directory(&self, directory: &str) {
        self.disk.break_folder(Path::new(directory));
    }

    /// Restarts the process after a failed start, as a supervisor would.
    fn restart(&mut self) {
        self.end(Death::Kill, 1);
        self.network.lock().forget(self.id);
        self.start(u64::from(self.runtime.fingerprint() as u32));
    }

    /// Runs the process up to this time.
    pub(super) fn pass(&mut self, until: Instant) {
        if self.is_frozen {
            self.runtime.pause(until);
            return;
        }
        self.runtime.pass(until);
        self.disk.set_now(Runtime::now(&self.runtime));
        if self.mutant == Some(Mutant::VotesUnsynced) {
            self.remember_votes(until);
        }
        if let Some(opened) = self.opening.as_ref().and_then(Outcome::take) {
            self.opening = None;
            let node = match opened {
                Ok(node) => node,
                Err(_) if self.was_refused() => return self.restart(),
                Err(error) => panic!("node {} does not open: {error}", self.id),
            };
            let entered = Arc::clone(&node);
            self.entering = Some(self.runtime.start(async move { entered.enter_service().await }));
            let failing = Arc::clone(&node);
            self.failing = Some(self.runtime.start(async move {
                failing.fails().await;
                let _closed = failing.stop(LEAVE_MAX).await;
            }));
            // Simulated consumers choose a replica themselves, without naming a rack.
            node.replicas.has_rack_consumers.store(self.has_rack_consumers, Ordering::Relaxed);
            self.apis = Some(Apis::new(node, Hooks::default()));
            self.network.lock().listening.insert((self.id, ListenerRole::Controller));
        }
        match self.entering.as_ref().and_then(Outcome::take) {
            Some(Ok(())) => {
                (self.entering, self.is_serving) = (None, true);
                self.network.lock().listening.insert((self.id, ListenerRole::Broker));
            }
            Some(Err(_)) => self.restart(),
            None => {}
        }
        if self.settling.as_ref().and_then(Outcome::take).is_some() {
            self.leave();
        }
        if self.failing.as_ref().and_then(Outcome::take).is_some() {
            self.end(Death::Kill, 1);
            self.network.lock().forget(self.id);
        }
    }
}
