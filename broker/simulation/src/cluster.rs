//! Several nodes in one virtual time, each a process of its own with its own disk, that reach each other only by a network
//! which may be slow, lose letters, or be cut.
//!
//! Whoever uses it lets time pass, asks nodes as a client would, and lets processes end. After every step the laws of
//! `agreement` hold. [`trouble`] does so by a seed; [`records`] is what clients know of a replicated topic; [`mutant`] has
//! bugs that the laws must find.

mod agreement;
mod committed;
pub mod consumers;
mod copy;
pub mod groups;
mod mail;
mod member;
pub mod mutant;
pub mod records;
pub mod scenario;
mod sent;
mod table;
mod transactions;
pub mod trouble;
mod votes;

use std::sync::Arc;

use ottla_api::ListenerRole;
use ottla_metadata::Image;
use ottla_node::Node;
use ottla_vocabulary::{Duration, Instant, Now, Timestamp};
use ottla_wire::{
    AddRaftVoterRequest, AddRaftVoterResponse, ApiKey, Message, RemoveRaftVoterRequest, RemoveRaftVoterResponse,
};
use parking_lot::Mutex;

use self::agreement::Agreement;
pub use self::copy::Stored;
pub use self::mail::Faults as MailFaults;
use self::mail::Mail;
pub use self::member::DIRECTORIES;
use self::member::Member;
use self::mutant::Mutant;
use self::sent::Sent;
use crate::asking;
use crate::disk::{Refusal, SimulatedDisk};
use crate::model::Kept;
use crate::random::Random;

/// A cluster and the network between its nodes.
pub struct Cluster {
    members: Vec<Member>,
    mail: Arc<Mutex<Mail>>,
    random: Random,
    now: Now,
    agreement: Agreement,
    mutant: Option<Mutant>,
}

/// How the nodes of a cluster are.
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

/// Three nodes that are broker and controller.
pub const THREE: Layout = Layout { controllers: 3, brokers: 3, is_combined: true, voting: Voting::Named };

/// How a process ends.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Death {
    /// Its machine goes on: what was written is there.
    Kill,
    /// Its machine does not: only what was synced is there for certain.
    PowerLoss,
}

impl Cluster {
    /// Formats the disks of a new cluster. No process runs yet.
    pub fn new(layout: Layout, seed: u64) -> Cluster {
        let mut random = Random::new(seed ^ 0x0c1a_55e5_0c1a_55e5);
        let now = Now { instant: Instant::from_millis(1000), wall: Timestamp(1_700_000_000_000) };
        let mail = Arc::new(Mutex::new(Mail::new(random.number())));
        let members = member::all(layout, &mail, &mut random, now);
        Cluster { members, mail, random, now, agreement: Agreement::new(layout), mutant: None }
    }

    /// Plants a bug.
    pub fn plant(&mut self, mutant: Mutant) {
        self.mutant = Some(mutant);
        self.mail.lock().mutant = Some(mutant);
        self.members.iter_mut().for_each(|member| member.plant(mutant));
    }

    /// How many nodes there are.
    pub fn len(&self) -> usize {
        self.members.len()
    }

    /// Whether there are none.
    pub fn is_empty(&self) -> bool {
        self.members.is_empty()
    }

    /// Starts the process of a node, unless it runs.
    pub fn start(&mut self, place: usize) {
        self.members[place].start(self.random.number());
    }

    /// Starts all processes that do not run.
    pub fn start_all(&mut self) {
        (0..self.len()).for_each(|place| self.start(place));
    }

    /// Ends a process at once.
    pub fn end(&mut self, place: usize, death: Death) {
        let seed = self.random.number();
        self.members[place].end(death, seed);
        self.mail.lock().forget(self.members[place].id);
        self.on_end(place, death);
    }

    fn on_end(&mut self, place: usize, death: Death) {
        let id = self.members[place].id;
        self.agreement.on_end(id);
        // Its machine closes its connections, unless that is gone too.
        if death == Death::Kill {
            let peer = mail::peer(id, ListenerRole::Controller);
            let others = self.members.iter().filter(|member| !member.is_frozen);
            others.filter_map(|member| member.apis.as_ref()).for_each(|apis| apis.on_closed(&peer));
        }
    }

    /// Ends a process and takes its disk away: a new one is formatted for a node that does not know who votes.
    pub fn lose_disk(&mut self, place: usize) {
        self.end(place, Death::Kill);
        self.members[place].lose_disk(&mut self.random, self.now);
        self.mail.lock().forget_votes(self.members[place].id);
    }

    /// Breaks the disk of one of a node's log directories. The process that the node starts after its present one finds it
    /// working again, with everything that was written before.
    pub fn break_directory(&mut self, place: usize, directory: &str) {
        self.members[place].break_directory(directory);
    }

    /// Ends a process and removes its metadata log. Its data stays.
    pub fn lose_metadata(&mut self, place: usize) {
        self.end(place, Death::Kill);
        self.members[place].lose_metadata();
    }

    /// Pauses or resumes a process (SIGSTOP, SIGCONT).
    pub fn freeze(&mut self, place: usize, is_frozen: bool) {
        self.members[place].is_frozen = is_frozen;
    }

    /// Blocks or unblocks the network from one node to another, in this direction only.
    pub fn cut(&mut self, from: usize, to: usize, is_cut: bool) {
        let (from, to) = (self.members[from].id, self.members[to].id);
        self.mail.lock().cut(from, to, is_cut);
    }

    /// Opens all ways, lets every frozen process go on, and lets all disks work.
    pub fn heal(&mut self) {
        self.mail.lock().heal();
        for member in &mut self.members {
            member.is_frozen = false;
            member.hang_syncs(false);
            (0..DIRECTORIES.len()).for_each(|directory| member.hang_directory(directory, false));
            member.disk.set_capacity(None);
            member.disk.set_syncs_fail(false);
        }
    }

    /// Restarts the processes whose disks are broken or refused something for good, as an administrator does.
    pub fn restart_refused(&mut self) {
        for place in 0..self.len() {
            let member = &self.members[place];
            let has_failed = member.disk.is_broken() || member.disk.refusals().iter().any(Refusal::is_for_good);
            if has_failed || member.apis.as_ref().is_some_and(|apis| apis.node().failure().is_some()) {
                self.end(place, Death::Kill);
                self.start(place);
            }
        }
    }

    /// The disk of a node, as long as its process runs.
    pub fn disk(&self, place: usize) -> &SimulatedDisk {
        &self.members[place].disk
    }

    /// Lets syncs of a node's disk hang, or go on.
    pub fn hang_syncs(&mut self, place: usize, hang: bool) {
        self.members[place].hang_syncs(hang);
    }

    /// Lets a log directory of a node finish nothing that requests wait for, or go on.
    pub fn hang_directory(&mut self, place: usize, directory: usize, hang: bool) {
        self.members[place].hang_directory(directory, hang);
    }

    /// Moves the wall clock of a node away from the others' by so much.
    pub fn set_clock(&mut self, place: usize, ahead_ms: i64) {
        let wall = Timestamp(self.now.wall.0 + ahead_ms);
        self.members[place].runtime.set_wall(wall);
    }

    /// Adds a controller to the voters or removes it, by asking this node. Returns whether that was acknowledged.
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

    /// Sets what happens to letters on their way.
    pub fn spoil_mail(&mut self, faults: MailFaults) {
        self.mail.lock().faults = faults;
    }

    /// Lets requests of an API between nodes arrive so much later.
    pub fn hold(&mut self, api: ApiKey, millis: u64) {
        self.mail.lock().held_api = Some((api, Duration::from_millis(millis)));
    }

    /// Answers whether a broker may lose now what it has not synced, without that anything is lost that is committed. If so, it is not
    /// expected to have that until it has been registered again. Where replicas sync what they acknowledge, nothing changes.
    pub fn begin_loss(&mut self, place: usize, syncs: bool) -> bool {
        syncs || self.agreement.begin_loss(self.members[place].id)
    }

    /// The node, while its process runs and has opened its directories.
    pub fn node(&self, place: usize) -> Option<&Arc<Node<SimulatedDisk>>> {
        self.members[place].apis.as_ref().map(|apis| apis.node())
    }

    /// Whether the node's process serves.
    pub fn serves(&self, place: usize) -> bool {
        self.members[place].serves()
    }

    /// The metadata as a node knows it.
    pub fn image(&self, place: usize) -> Option<Arc<Image>> {
        Some(self.node(place)?.image())
    }

    /// Which nodes say that they decide about the cluster.
    pub fn active(&self) -> Vec<usize> {
        let is_active = |place: &usize| self.node(*place).is_some_and(|node| node.measure_quorum().is_active);
        (0..self.len()).filter(is_active).collect()
    }

    /// The records that a node has on its disk of a partition, committed or not.
    pub fn stored(&self, place: usize, partition: &str) -> Vec<Stored> {
        self.members[place].disk.inspect(|image| copy::stored(image, &copy::folder(image, partition)))
    }

    /// The newest metadata that any node has shown.
    pub fn newest_image(&self) -> Option<&Arc<Image>> {
        self.agreement.newest()
    }

    /// Describes the state of a node, for error messages.
    pub fn describe(&self, place: usize) -> String {
        let id = self.members[place].id;
        let Some(node) = self.node(place) else { return format!("node {id} without a process") };
        let (stage, quorum, end) = (node.stage(), node.measure_quorum(), node.image().end);
        format!("node {id}: {stage:?}, knows the metadata up to {end}, {quorum:?}")
    }

    /// How many epochs had a leader.
    pub fn leaders(&self) -> usize {
        self.agreement.leaders()
    }

    /// A checksum over every letter, every answer and every choice of the nodes so far, by which two runs are compared.
    pub fn trace(&self) -> u64 {
        let mut trace = self.mail.lock().trace;
        for member in &self.members {
            trace.add(&member.runtime.fingerprint().to_be_bytes());
        }
        trace.get()
    }

    /// The present time.
    pub fn now(&self) -> Now {
        self.now
    }

    /// Lets time pass.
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

    /// Goes on to the next few milliseconds in which something happens, but not beyond `until`: nodes work, and letters go out and
    /// arrive.
    fn step(&mut self, until: Instant) -> Kept {
        let soon = self.now.instant + Duration::from_millis(1 + self.random.below(4));
        let next = soon.max(self.next_event().unwrap_or(until)).min(until);
        self.now.wall.0 += next.since(self.now.instant).as_millis() as i64;
        self.now.instant = next;
        self.mail.lock().now = next;
        for place in self.order() {
            let _told = tracing::info_span!("at", ms = next.as_millis(), node = self.members[place].id);
            let was_open = self.members[place].apis.is_some();
            _told.in_scope(|| self.members[place].pass(next));
            if was_open && self.members[place].apis.is_none() {
                self.on_end(place, Death::Kill);
            }
        }
        mail::carry(&self.mail, &self.members)?;
        self.agreement.check(&self.members)
    }

    fn next_event(&self) -> Option<Instant> {
        let nodes = self.members.iter().filter(|member| !member.is_frozen);
        nodes.filter_map(|member| member.runtime.next_event()).chain(self.mail.lock().next_due()).min()
    }

    /// Lets time pass until something is so, but no longer than this; answers whether it is.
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

    /// Asks a node as a client and waits for the answer. `None` when there is none within this time: the process ended, is
    /// frozen, closed the connection, or is late.
    ///
    /// # Errors
    /// When the nodes contradict each other, or the answer is none.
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

    /// Reads an answer to [`Cluster::ask`].
    ///
    /// # Errors
    /// When it is none.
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
