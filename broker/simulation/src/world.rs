//! A world: one node on a simulated disk, with its clients and faults, on one thread and in virtual time.
//!
//! Each step advances time, sends a client request or injects a fault, as the seed chooses, and then runs some of the
//! node's work. The responses that have arrived are then checked against the model.
//!
//! The faults are in `faults`, starts and stops in `process`, the clients in [`workload`], and the
//! checks of responses in `check`.

mod faults;
mod process;

use std::sync::Arc;

use ottla_api::{Answer, Apis, Listener, ListenerRole, Peer, Reply};
use ottla_metadata::Image;
use ottla_node::Node;
use ottla_vocabulary::{Duration, Instant, Now, Principal, Timestamp};
use ottla_waiting::simulation::Simulated;
use ottla_waiting::{Disk, MaybeReady, Runtime, Work};
use ottla_wire::ErrorCode;

pub(crate) use self::process::{DIRECTORY, OFFSETS_PARTITIONS};
use crate::broken;
use crate::disk::SimulatedDisk;
use crate::model::{End, Kept, Model, Violation};
use crate::random::Random;
use crate::scenario::Scenario;
use crate::trace::Trace;
use crate::workload::{Client, Known, Question, Waiting};
use crate::{asking, workload};

/// Counters of a run. They show that it tested something.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Tally {
    /// Requests that were answered.
    pub answers: u64,
    /// Batches that were acknowledged.
    pub acknowledged: u64,
    /// Batches that failed with a storage error.
    pub refused: u64,
    /// Retried batches that were acknowledged.
    pub repeated: u64,
    /// Offsets whose commit was acknowledged.
    pub commits: u64,
    /// Batches that consumers read.
    pub read: u64,
    /// Processes that were killed.
    pub kills: u64,
    /// Power losses.
    pub power_losses: u64,
    /// Clean stops.
    pub stops: u64,
    /// Starts that a faulty disk prevented.
    pub failed_starts: u64,
    /// Virtual time, in milliseconds.
    pub millis: u64,
}

/// A node and everything around it.
pub struct World {
    pub(crate) scenario: Scenario,
    pub(crate) random: Random,
    pub(crate) disk: SimulatedDisk,
    /// The node with its APIs, while its process lives.
    pub(crate) apis: Option<Arc<Apis>>,
    pub(crate) runtime: Simulated,
    pub(crate) now: Now,
    pub(crate) model: Model,
    pub(crate) clients: Vec<Client>,
    pub(crate) trace: Trace,
    pub(crate) tally: Tally,
    /// Whether the broker may have lost its leaderships, because it is shutting down or stalls for longer than its
    /// session.
    pub(crate) may_lead_nothing: bool,
    pub(crate) is_healed: bool,
    /// How long the response being checked took.
    pub(crate) waited_ms: u64,
    /// The knowledge at the time when the request being checked was sent.
    pub(crate) known: Known,
    peer: Peer,
    next_number: i32,
    /// When the current disk hang ends.
    hangs_until: Option<Instant>,
    /// How the process ends when the disk reaches the planned operation.
    planned_end: Option<End>,
    syncs_fail: bool,
    is_full: bool,
    reads_fail: bool,
    /// The offset of the wall clock.
    clock_ms: i64,
    /// The last image of the previous process.
    pub(crate) last_image: Arc<Image>,
}

/// The initial wall clock time, which is also the base of the clients' timestamps.
const WALL_AT_START: i64 = 1_700_000_000_000;

impl Drop for World {
    /// Breaks the reference cycle between the runtime's tasks and the node.
    fn drop(&mut self) {
        self.runtime.kill();
    }
}

impl World {
    /// Creates a world. Its node is not started yet.
    pub fn new(scenario: Scenario, trace: Trace) -> World {
        let mut random = Random::new(scenario.seed ^ 0x0771_a000_0771_a000);
        let disk = SimulatedDisk::new(random.number());
        let runtime = Simulated::preempting(random.number());
        runtime.pass(Instant::from_millis(1000));
        runtime.set_wall(Timestamp(WALL_AT_START));
        let listener = Listener { name: "PLAINTEXT".to_owned(), role: ListenerRole::Broker };
        let address = ([127, 0, 0, 1], 40_000).into();
        World {
            random,
            disk,
            apis: None,
            now: runtime.now(),
            runtime,
            model: Model::new(&scenario),
            clients: workload::clients(&scenario),
            trace,
            tally: Tally::default(),
            may_lead_nothing: false,
            is_healed: false,
            waited_ms: 0,
            known: Known::default(),
            peer: Peer::new(Principal::anonymous(), address, Arc::new(listener)),
            next_number: 1,
            hangs_until: None,
            planned_end: None,
            syncs_fail: false,
            is_full: false,
            reads_fail: false,
            clock_ms: 0,
            last_image: Arc::default(),
            scenario,
        }
    }

    /// Runs one step.
    ///
    /// # Errors
    /// If a guarantee is violated.
    pub fn step(&mut self) -> Kept {
        match self.random.below(100) {
            0..15 => self.pass_time(),
            15..18 if !self.is_healed => self.hang(),
            _ => {
                if !self.is_healed && self.random.below(1000) < self.fault_rate() {
                    self.fault()?;
                } else {
                    let client = self.random.index(self.clients.len());
                    self.act(client)?;
                }
            }
        }
        // Sometimes run the node until it is idle, and sometimes let the next event interrupt its work.
        for _ in 0..[3, 30, u64::MAX][self.random.index(3)] {
            if !self.disk.has_power() || !self.runtime.step() {
                break;
            }
        }
        self.check_responses()?;
        self.print_details();
        self.restart_if_dead()
    }

    /// Makes one kind of disk work hang for a while. Requests that need no disk continue.
    fn hang(&mut self) {
        if self.hangs_until.is_some() {
            return;
        }
        let stall_ms = 1 + self.random.below(self.scenario.stall_ms);
        let disk = Disk(self.random.below(2) as u16);
        // The later kinds need sockets, followers or huge batches, and a world has none.
        let work = Work::ALL[self.random.index(Work::Read as usize + 1)];
        self.hangs_until = Some(self.now.instant + Duration::from_millis(stall_ms));
        self.runtime.hang(disk, work, true);
        self.trace.record(format_args!("{work:?} on {disk:?} hangs for {stall_ms} ms"));
    }

    /// Returns whether some disk work is hanging.
    pub(crate) fn hangs(&self) -> bool {
        self.hangs_until.is_some()
    }

    /// Prints the disk's operations, if the trace is shown.
    fn print_details(&self) {
        if self.trace.is_shown() {
            self.trace.print_details(&self.disk.story());
        }
    }

    fn pass_time(&mut self) {
        let timer = self.runtime.next_timer().map_or(u64::MAX, Instant::as_millis);
        let now = self.now.instant.as_millis();
        let step = match self.random.below(10) {
            0 => 1000 + self.random.below(3000),
            1..4 => timer.saturating_sub(now).min(2000),
            _ => self.random.below(50),
        };
        self.advance(step);
    }

    pub(crate) fn advance(&mut self, millis: u64) {
        if self.hangs_until.is_some_and(|until| until <= self.now.instant) {
            self.hangs_until = None;
            self.runtime.resume_all();
        }
        self.runtime.pass(self.now.instant + Duration::from_millis(millis));
        self.now = self.runtime.now();
        self.disk.set_now(self.now);
        self.tally.millis += millis;
        self.trace.record(format_args!("{} ms, {:x}", self.now.instant.as_millis(), self.runtime.fingerprint()));
    }

    /// Returns the node, if its process is running.
    pub(crate) fn node(&self) -> Option<&Arc<Node>> {
        self.apis.as_ref().map(|apis| apis.node())
    }

    /// Sends a request to the node. The response goes to [`World::answered`], now or later.
    pub(crate) fn ask(&mut self, client: usize, question: Question) -> Kept {
        let Some(apis) = &self.apis else { return Ok(()) };
        let number = self.next_number;
        self.next_number += 1;
        let frame = question.frame(number);
        self.trace.record(format_args!("{client} asks {number}: {question}"));
        let place = question.place().map(|place| &self.model.partitions[place.number]);
        let (end, start_min) = place.map_or((0, 0), |known| (known.end(), known.start_min));
        let is_open = place.is_some_and(|known| known.is_open);
        let committed = self.model.committed.iter().map(|known| known.floor).collect();
        let commits = self.clients.iter().filter_map(|client| match &client.waits_for.as_ref()?.question {
            Question::Commit { partition, offset, .. } if Some(partition) == question.place() => Some(*offset),
            _ => None,
        });
        let known = Known {
            end,
            start_min,
            committed,
            committing: commits.min(),
            refusals: self.disk.refusal_count(),
            is_open,
            is_failed: place.is_some_and(|known| known.is_failed),
            is_coordinated: self.model.is_coordinated,
        };
        self.known = known.clone();
        let answer = match apis.handle(self.now, &self.peer, &frame) {
            MaybeReady::Now(answer) => answer,
            MaybeReady::Later(answer) => {
                let answer = self.runtime.start(answer);
                self.clients[client].waits_for =
                    Some(Waiting { number, answer, question, since: self.now.instant, known });
                return Ok(());
            }
        };
        if !self.disk.has_power() {
            return Ok(()); // the process died before it could respond
        }
        self.take_answer(client, number, &question, answer)
    }

    fn take_answer(&mut self, client: usize, number: i32, question: &Question, answer: Answer) -> Kept {
        match answer {
            Answer::Reply(reply) => self.reply(client, number, question, &reply),
            Answer::Silent { .. } => Ok(()),
            Answer::Close(close) => {
                self.trace.record(format_args!("{number} closed: {close}"));
                self.close_excused(question, &close)
            }
        }
    }

    /// Sends a request and waits for its response while the clients are idle. Returns `None` if the node dies.
    ///
    /// # Errors
    /// When there is no answer.
    pub(crate) fn handle_at_once(&mut self, question: &Question) -> Kept<Option<Reply>> {
        let Some(apis) = self.apis.clone() else { return Ok(None) };
        self.known = Known::default(); // any disk failure since the start may explain an error
        let answer = self.runtime.start(apis.handle(self.now, &self.peer, &question.frame(0)).get());
        for _ in 0..100 {
            self.runtime.run();
            match answer.take() {
                _ if !self.disk.has_power() => return Ok(None),
                Some(Answer::Reply(reply)) => return Ok(Some(reply)),
                Some(Answer::Silent { .. }) => broken!("{question} is not answered"),
                Some(Answer::Close(close)) => broken!("the connection of {question} is closed: {close}"),
                None => self.advance(100),
            }
        }
        broken!("{question} is not answered within 10 s")
    }

    fn reply(&mut self, client: usize, number: i32, question: &Question, reply: &Reply) -> Kept {
        self.tally.answers += 1;
        match asking::whole(reply)? {
            Some(bytes) => self.answered(client, number, question, &bytes),
            None => self.excused(question, ErrorCode::KafkaStorageError),
        }
    }

    /// Checks the responses that have arrived.
    pub(crate) fn check_responses(&mut self) -> Kept {
        for client in 0..self.clients.len() {
            if !self.disk.has_power() {
                return Ok(());
            }
            let waiting = self.clients[client].waits_for.as_ref();
            let Some(answer) = waiting.and_then(|waiting| waiting.answer.take()) else { continue };
            if let Some(Waiting { number, question, since, known, .. }) = self.clients[client].waits_for.take() {
                self.known = known;
                self.waited_ms = self.now.instant.as_millis() - since.as_millis();
                self.take_answer(client, number, &question, answer)?;
                self.waited_ms = 0;
            }
        }
        Ok(())
    }

    /// Formats a violation with the events before it and the command that reproduces it.
    pub fn describe(&self, violation: &Violation) -> String {
        let mut events = String::new();
        for line in self.trace.tail() {
            events.push_str("  ");
            events.push_str(line);
            events.push('\n');
        }
        let mutant = self.scenario.mutant.map_or(String::new(), |mutant| format!(" --mutant {}", mutant.name()));
        format!(
            "{events}broken: {}\nagain with: cargo run -p ottla-simulation -- --world node --seed {}{mutant} --trace",
            violation.0, self.scenario.seed
        )
    }
}
