//! A simulated cluster: several nodes in shared virtual time, each with its own process and disk. They communicate over
//! a network that can delay or drop messages, or be partitioned.
//!
//! The caller advances time, sends client requests and ends processes. Nodes are addressed by their *place*, which is
//! the node id minus one. The invariants in `agreement` are checked after every step. [`trouble`] drives a cluster from
//! a seed, [`records`] tracks what clients know of a replicated topic, and [`mutant`] plants bugs that the checks must
//! find. [`balancing`] runs the balancer against a cluster, and [`diskless`] adds zones and a faulty store to a seed.
//! [`mixed`] combines the features of topics.

mod agreement;
pub mod balancing;
mod client;
mod committed;
pub mod consumers;
mod copy;
pub mod diskless;
mod faults;
pub mod groups;
mod member;
pub mod mixed;
pub mod mutant;
mod namesakes;
mod network;
pub mod records;
pub mod scenario;
mod sent;
mod to_controllers;
mod transactions;
pub mod trouble;
mod votes;
mod workers;

use std::sync::Arc;

use ottla_metadata::Image;
use ottla_node::Node;
use ottla_vocabulary::{Duration, Instant, Now, Timestamp};
use ottla_wire::{
    AddRaftVoterRequest, AddRaftVoterResponse, ApiKey, Message, RemoveRaftVoterRequest, RemoveRaftVoterResponse,
};
use parking_lot::Mutex;

use self::agreement::Agreement;
pub use self::client::{Client, Connection, Route};
pub use self::copy::Stored;
pub use self::member::DIRECTORIES;
use self::member::Member;
use self::mutant::Mutant;
pub use self::network::Faults as NetworkFaults;
use self::network::SimulatedNetwork;
pub use self::sent::Sent;
use crate::asking;
use crate::disk::SimulatedDisk;
use crate::model::Kept;
use crate::random::Random;
use crate::store::SimulatedStore;

/// A cluster and the network between its nodes.
pub struct Cluster {
    members: Vec<Member>,
    network: Arc<Mutex<SimulatedNetwork>>,
    random: Random,
    now: Now,
    agreement: Agreement,
    mutant: Option<Mutant>,
}

/// The nodes of a cluster and their roles.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Layout {
    /// Number of controllers. Their ids begin at 1.
    pub controllers: usize,
    /// Number of brokers. Their ids begin at 1 in combined mode, otherwise after those of the controllers.
    pub brokers: usize,
    /// Whether nodes have both roles.
    pub is_combined: bool,
    /// Where the initial voters come from.
    pub voting: Voting,
}

/// The source of the initial voters.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Voting {
    /// `controller.quorum.voters`, as before Kafka 3.9.
    Static,
    /// The arguments of the format command.
    Named,
    /// The first controller is the only voter, and the others join automatically.
    Joining,
}

/// Three combined nodes, each both broker and controller.
pub const THREE: Layout = Layout { controllers: 3, brokers: 3, is_combined: true, voting: Voting::Named };

/// How a process ends.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Death {
    /// The machine keeps running, so unsynced writes survive.
    Kill,
    /// The machine goes down, so only synced writes are sure to survive.
    PowerLoss,
}

impl Cluster {
    /// Formats the disks of a new cluster. No process runs yet.
    pub fn new(layout: Layout, seed: u64) -> Cluster {
        Cluster::with_features(layout, seed, &[])
    }

    /// Like [`Cluster::new`], with these feature levels instead of the defaults.
    pub fn with_features(layout: Layout, seed: u64, features: &[(&str, i16)]) -> Cluster {
        let mut random = Random::new(seed ^ 0x0c1a_55e5_0c1a_55e5);
        let now = Now { instant: Instant::from_millis(1000), wall: Timestamp(1_700_000_000_000) };
        let network = Arc::new(Mutex::new(SimulatedNetwork::new(random.number())));
        let members = member::all(layout, features, &network, &mut random, now);
        Cluster { members, network, random, now, agreement: Agreement::new(layout), mutant: None }
    }

    /// Plants a bug.
    pub fn plant(&mut self, mutant: Mutant) {
        self.mutant = Some(mutant);
        self.network.lock().mutant = Some(mutant);
        self.members.iter_mut().for_each(|member| member.plant(mutant));
    }

    /// Returns the number of nodes.
    pub fn len(&self) -> usize {
        self.members.len()
    }

    /// Returns whether there are no nodes.
    pub fn is_empty(&self) -> bool {
        self.members.is_empty()
    }

    /// Starts the process of a node, unless it is running.
    pub fn start(&mut self, place: usize) {
        self.members[place].start(self.random.number());
    }

    /// Starts all processes that are not running.
    pub fn start_all(&mut self) {
        (0..self.len()).for_each(|place| self.start(place));
    }

    /// Adds lines to the properties of a node, for its next start.
    pub fn configure(&mut self, place: usize, lines: &str) {
        self.members[place].configure(lines);
    }

    /// Gives all nodes an object store, from their next start on.
    pub fn attach(&mut self, store: &SimulatedStore) {
        self.members.iter_mut().for_each(|member| member.store = Some(store.clone()));
    }

    /// Adds a controller to the voters or removes it, through the node `asked`. Returns whether that was acknowledged.
    ///
    /// # Errors
    /// When the nodes contradict each other.
    pub fn change_voters(&mut self, asked: usize, place: usize, votes: bool) -> Kept<bool> {
        let (voter_id, voter_directory_id) = self.members[place].voter();
        let bytes = match votes {
            true => {
                let listeners = vec![self.members[place].controller_listener()].into();
                let request = AddRaftVoterRequest {
                    timeout_ms: 5000,
                    voter_id,
                    voter_directory_id,
                    listeners,
                    ..AddRaftVoterRequest::default()
                };
                self.ask(asked, &request, 0, 6000)?
            }
            false => {
                let request =
                    RemoveRaftVoterRequest { voter_id, voter_directory_id, ..RemoveRaftVoterRequest::default() };
                self.ask(asked, &request, 0, 6000)?
            }
        };
        let Some(bytes) = bytes else { return Ok(false) };
        let code = match votes {
            true => self.read::<AddRaftVoterResponse<'_>>(&bytes, 0)?.error_code,
            false => self.read::<RemoveRaftVoterResponse<'_>>(&bytes, 0)?.error_code,
        };
        Ok(code == 0)
    }

    /// Returns the bytes of all requests and responses that one node has sent to another.
    pub fn bytes_sent(&self, from: usize, to: usize) -> u64 {
        self.network.lock().bytes.get(&(self.members[from].id, self.members[to].id)).copied().unwrap_or(0)
    }

    /// Returns whether a broker may now lose its unsynced writes without the loss of committed records. If so, it is
    /// not expected to have them until it has registered again. Always true if replicas sync before they acknowledge.
    pub fn begin_loss(&mut self, place: usize, syncs: bool) -> bool {
        syncs || self.agreement.begin_loss(self.members[place].id)
    }

    /// Returns whether all replicas have been in sync since a node last lost records. Any one disk may then be replaced.
    pub fn is_whole_since_last_loss(&self) -> bool {
        self.agreement.is_whole_since_last_loss
    }

    /// Returns the disk of a node. A restart replaces it.
    pub fn disk(&self, place: usize) -> &SimulatedDisk {
        &self.members[place].disk
    }

    /// Returns the node, if its process is running and has opened its directories.
    pub fn node(&self, place: usize) -> Option<&Arc<Node>> {
        self.members[place].apis.as_ref().map(|apis| apis.node())
    }

    /// Returns whether the node serves clients.
    pub fn serves(&self, place: usize) -> bool {
        self.members[place].serves()
    }

    /// Returns a node's metadata image.
    pub fn image(&self, place: usize) -> Option<Arc<Image>> {
        Some(self.node(place)?.image())
    }

    /// Returns the nodes that consider themselves the active controller.
    pub fn active(&self) -> Vec<usize> {
        let is_active = |place: &usize| self.node(*place).is_some_and(|node| node.controller.metrics().is_active);
        (0..self.len()).filter(is_active).collect()
    }

    /// Returns the records of a partition on a node's disk, committed or not.
    pub fn stored(&self, place: usize, partition: &str) -> Vec<Stored> {
        self.members[place].disk.inspect(|image| copy::stored(image, &copy::folder(image, partition)))
    }

    /// Returns the newest image that any node has published.
    pub fn newest_image(&self) -> Option<&Arc<Image>> {
        self.agreement.newest()
    }

    /// Describes the state of a node, for error messages.
    pub fn describe(&self, place: usize) -> String {
        let id = self.members[place].id;
        let Some(node) = self.node(place) else { return format!("node {id} without a process") };
        let (stage, quorum, end) = (node.stage(), node.controller.metrics(), node.image().end);
        format!("node {id}: {stage:?}, knows the metadata up to {end}, {quorum:?}")
    }

    /// Returns the number of quorum epochs that had a leader.
    pub fn leaders(&self) -> usize {
        self.agreement.leaders()
    }

    /// Returns a checksum over all messages and scheduling choices so far, for comparing two runs.
    pub fn trace(&self) -> u64 {
        let mut trace = self.network.lock().trace;
        for member in &self.members {
            trace.add(&member.runtime.fingerprint().to_be_bytes());
        }
        trace.get()
    }

    /// Returns the current virtual time.
    pub fn now(&self) -> Now {
        self.now
    }

    /// Advances virtual time.
    ///
    /// # Errors
    /// When the nodes contradict each other.
    pub fn pass(&mut self, millis: u64) -> Kept {
        let until = self.now.instant + Duration::from_millis(millis);
        while self.now.instant < until {
            self.step(until)?;
        }
        Ok(())
    }

    /// Advances to the next event, but not beyond `until`. Runs the nodes and delivers the messages that are due.
    fn step(&mut self, until: Instant) -> Kept {
        let soon = self.now.instant + Duration::from_millis(1 + self.random.below(4));
        let next = soon.max(self.next_event().unwrap_or(until)).min(until);
        self.now.wall.0 += next.since(self.now.instant).as_millis() as i64;
        self.now.instant = next;
        self.network.lock().now = next;
        for place in self.order() {
            let span = tracing::info_span!("at", ms = next.as_millis(), node = self.members[place].id);
            let was_open = self.members[place].apis.is_some();
            span.in_scope(|| self.members[place].pass(next));
            if was_open && self.members[place].apis.is_none() {
                self.on_end(place, Death::Kill);
            }
        }
        network::deliver_due(&self.network, &self.members)?;
        self.agreement.check(&self.members)
    }

    fn next_event(&self) -> Option<Instant> {
        let nodes = self.members.iter().filter(|member| !member.is_frozen);
        nodes.filter_map(|member| member.runtime.next_event()).chain(self.network.lock().next_due()).min()
    }

    /// Advances time until `test` holds, for at most `millis_max`. Returns whether it holds.
    ///
    /// # Errors
    /// When the nodes contradict each other.
    pub fn until(&mut self, millis_max: u64, test: impl Fn(&Cluster) -> bool) -> Kept<bool> {
        let end = self.now.instant + Duration::from_millis(millis_max);
        while !test(self) {
            if end <= self.now.instant {
                return Ok(false);
            }
            let tested = self.now.instant;
            while self.now.instant < end.min(tested + Duration::from_millis(10)) {
                self.step(end)?;
            }
        }
        Ok(true)
    }

    /// Sends a client request to a node and waits for the response. Returns `None` if there is none in time because the
    /// process ended, is frozen, closed the connection, or is slow.
    ///
    /// # Errors
    /// When the nodes contradict each other, or the response is malformed.
    pub fn ask<'a, Request: Message<'a>>(
        &mut self,
        place: usize,
        request: &Request,
        version: i16,
        millis_max: u64,
    ) -> Kept<Option<Vec<u8>>> {
        if [ApiKey::AddRaftVoter, ApiKey::RemoveRaftVoter, ApiKey::UpdateRaftVoter]
            .map(ApiKey::key)
            .contains(&Request::KEY)
        {
            self.agreement.on_voter_change();
        }
        let Some(sent) = self.send(place, request, version) else { return Ok(None) };
        let end = self.now.instant + Duration::from_millis(millis_max);
        while self.now.instant < end {
            self.step(end)?;
            if let Some(response) = sent.answered()? {
                return Ok(response);
            }
        }
        Ok(None)
    }

    /// Decodes a response returned by [`Cluster::ask`].
    ///
    /// # Errors
    /// If it is malformed.
    pub fn read<'a, Response: Message<'a>>(&self, bytes: &'a [u8], version: i16) -> Kept<Response> {
        asking::read(bytes, version, CORRELATION)
    }

    fn order(&mut self) -> Vec<usize> {
        let mut left: Vec<usize> = (0..self.len()).collect();
        let mut order = Vec::new();
        while !left.is_empty() {
            order.push(left.swap_remove(self.random.index(left.len())));
        }
        order
    }
}

const CORRELATION: i32 = 7;
