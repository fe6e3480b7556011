//! The controller's thread. Callers submit work for the [`Controller`] here and wait for the result.
//!
//! Decisions run one at a time, in submission order. Meanwhile another thread syncs the log, covering all earlier
//! appends in one go. State that others need constantly (the leader, the high watermark) is published in [`Term`],
//! which never waits for a disk.

use std::sync::Arc;

use arc_swap::ArcSwap;
use ottla_commit_log::{FileError, Files};
use ottla_config::BrokerConfig;
use ottla_quorum::{Event, Quorum, Role};
use ottla_vocabulary::{Duration, LeaderEpoch, NodeId, Now, Offset};
use ottla_waiting::{BoxFuture, Disk, Disks, Lock, Watched, Woken, Work, before};
use ottla_wire::{ErrorCode, Message};

use super::{Controller, Saw};
use crate::backlog::Backlog;
use crate::due::Due;
use crate::measure::QuorumMeasures;
use crate::network::Address;
use crate::peers::{PeerAnswer, Peers, Unanswered};
use crate::ranks;

/// The disk of the metadata log. It has threads of its own even if it shares a device with data.
pub(crate) const METADATA_DISK: Disk = Disk(0);

/// How long a resigning controller waits for its successor. An election either takes milliseconds or is not going to
/// succeed soon.
const SUCCESSION_MAX: Duration = Duration::from_secs(1);

/// The mark for waiters that are woken only by [`Watched::turn`], never by a rising mark.
pub(super) const TURNS_ONLY: Offset = Offset(i64::MAX);

/// The location of the active controller.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum ActiveController {
    /// This node.
    Here,
    /// Another node, at this address.
    At(Arc<Address>),
    /// No active controller is known.
    Nobody,
}

/// The controller's published state, which can be read without its thread.
#[derive(Clone, Debug)]
pub(crate) struct Term {
    /// As in [`Saw`].
    number: u64,
    /// The high watermark at the end of the previous term.
    former_end: Offset,
    /// The latest round of requests to other voters.
    pub(super) round: u64,
    pub(crate) active: ActiveController,
    /// Whether this node has everything that was committed when it started.
    pub(crate) has_caught_up: bool,
    /// Why the metadata log can no longer be written.
    pub(crate) failure: Option<String>,
    pub(crate) measures: QuorumMeasures,
}

/// The state that fetches of the metadata log wait on. It has no mark, because the log end can move back.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Tail {
    /// The leader, its epoch, and whether this node is a follower.
    pub(super) standing: (Option<NodeId>, LeaderEpoch, bool),
    end: Offset,
    high_watermark: Offset,
}

/// The controller and its thread.
#[derive(Debug)]
pub struct ControllerThread<F: Files> {
    /// `None` once the node has stopped.
    controller: Lock<Option<Controller<F>>>,
    /// The mark is the log's high watermark.
    pub(crate) term: Watched<Term>,
    pub(super) tail: Watched<Tail>,
    pub(crate) peers: Arc<Peers>,
    /// The controller's next deadline.
    due: Due,
    /// Bounds the memory of queued requests.
    pub backlog: Arc<Backlog>,
    pub(super) config: Arc<ArcSwap<BrokerConfig>>,
    pub(super) disks: Disks,
}

impl<F: Files> ControllerThread<F> {
    pub(crate) fn new(
        controller: Controller<F>,
        config: Arc<ArcSwap<BrokerConfig>>,
        peers: Arc<Peers>,
        disks: Disks,
    ) -> Arc<ControllerThread<F>> {
        let term = Watched::new(ranks::STANDING, controller.term(), controller.high_watermark());
        let tail = Watched::new(ranks::STANDING, controller.tail(), Offset::ZERO);
        let due = Due::new(controller.next_deadline());
        let controller = Lock::new(ranks::CONTROLLER, Some(controller));
        Arc::new(ControllerThread { controller, term, tail, peers, due, backlog: Arc::default(), config, disks })
    }

    /// Returns the active controller, as far as this node knows.
    pub fn active(&self) -> ActiveController {
        self.term.look(|term| term.active.clone())
    }

    /// Returns the leader of the metadata log, as far as this node knows.
    pub fn leader(&self) -> Option<NodeId> {
        self.term.look(|term| term.measures.leader)
    }

    /// Sends a request to another node's controller.
    ///
    /// # Errors
    /// When no valid response arrives.
    pub async fn ask_other<'a, Request: Message<'a>>(
        &self,
        to: &Address,
        request: &Request,
        patience: Duration,
    ) -> Result<PeerAnswer, Unanswered> {
        self.peers.ask(to, request, patience).await
    }

    /// Waits until an active controller is known.
    pub async fn is_led(&self) {
        self.term.until(TURNS_ONLY, |term, _| (term.active != ActiveController::Nobody).then_some(())).await;
    }

    /// Waits until the active controller is no longer `active`.
    pub async fn moves_from(&self, active: ActiveController) {
        self.term.until(TURNS_ONLY, |term, _| (term.active != active).then_some(())).await;
    }

    /// Waits until the log end exceeds `end`, the high watermark exceeds `committed`, or the leader changes.
    pub async fn has_news(&self, end: Offset, committed: Offset) {
        let standing = self.tail.look(|tail| tail.standing);
        let is_news = |tail: &mut Tail, _| {
            let is_news = end < tail.end || committed < tail.high_watermark || tail.standing != standing;
            is_news.then_some(())
        };
        self.tail.until(TURNS_ONLY, is_news).await;
    }

    /// Runs a function on the controller after all earlier submissions, even if the future is dropped. Returns `None`
    /// once the controller has stopped.
    pub fn ask<T: Send + 'static>(
        self: &Arc<Self>,
        act: impl FnOnce(&mut Controller<F>, &BrokerConfig, Now) -> T + Send + 'static,
    ) -> BoxFuture<Option<T>> {
        let this = Arc::clone(self);
        self.disks.later(METADATA_DISK, Work::Arrange, move || this.act(act))
    }

    /// Runs a function on the controller from the current thread, which must be allowed to block on the disk.
    pub(crate) fn act<T>(self: &Arc<Self>, act: impl FnOnce(&mut Controller<F>, &BrokerConfig, Now) -> T) -> Option<T> {
        let (config, now) = (self.config.load_full(), self.disks.runtime().now());
        let (done, wants_flush, outbox, woken) = self.controller.with(|controller| {
            let controller = controller.as_mut()?;
            let done = act(controller, &config, now);
            Some((done, controller.wants_flush(), controller.take_outbox(), self.show(controller)))
        })?;
        drop(woken);
        for request in outbox {
            self.disks.runtime().spawn(Box::pin(Arc::clone(self).send(request)));
        }
        if wants_flush {
            let this = Arc::clone(self);
            self.disks.queue(METADATA_DISK, Work::Sync, move || this.sync());
        }
        Some(done)
    }

    /// Publishes the controller's state to its waiters.
    fn show(&self, controller: &Controller<F>) -> [Woken; 3] {
        let due = self.due.set(controller.next_deadline());
        let tail = controller.tail();
        let tail = match self.tail.look(|known| *known == tail) {
            true => Woken::default(),
            false => self.tail.turn(|known| *known = tail).1,
        };
        let (term, mark) = (controller.term(), controller.high_watermark());
        let is_news = self.term.look(|known| {
            let is_same = known.number == term.number && known.failure == term.failure && known.active == term.active;
            !is_same || known.has_caught_up != term.has_caught_up
        });
        let term = if is_news {
            let turned = self.term.turn(|known| *known = term).1;
            drop(self.term.rise(mark, |_| ()));
            turned
        } else {
            self.term.rise(mark, |known| *known = term)
        };
        [due, tail, term]
    }

    /// Syncs everything appended so far, so that it counts towards a commit.
    fn sync(self: &Arc<Self>) {
        let begun = self.act(|controller, _, now| controller.begin_flush(now.instant)).flatten();
        if let Some(work) = begun {
            let began = self.disks.runtime().now().instant;
            let outcome = work.run();
            self.act(|controller, config, now| {
                controller.syncs += 1;
                controller.sync_time += now.instant.since(began);
                controller.finish_flush(config, outcome, now);
            });
        }
    }

    /// Waits until a decision is committed.
    ///
    /// # Errors
    /// REQUEST_TIMED_OUT, or NOT_CONTROLLER if this node is no longer the leader.
    pub(crate) async fn committed(&self, saw: Saw, timeout: Duration) -> Result<(), ErrorCode> {
        let committed = self.term.until(Offset(saw.until.0 - 1), |term, committed| {
            // Check the term first: another leader may have committed different records at these offsets.
            if term.number != saw.term {
                // A leader that removes itself from the voters resigns as soon as that change is committed.
                let was_committed = term.number == saw.term + 1 && saw.until <= term.former_end;
                return Some(if was_committed { Ok(()) } else { Err(ErrorCode::NotController) });
            }
            (saw.until <= committed).then_some(Ok(()))
        });
        let committed = before(self.disks.sleep(timeout), committed).await;
        committed.unwrap_or(Err(ErrorCode::RequestTimedOut))
    }

    /// Runs the controller's timers until it stops.
    pub(crate) async fn keep_time(self: Arc<Self>) {
        loop {
            let is_due = self.due.has_come(&self.disks).await;
            if is_due && self.ask(|controller, config, now| controller.tick(config, now)).await.is_none() {
                return; // the controller has stopped
            }
        }
    }

    /// Hands leadership over to another voter, if there is one, before this node stops.
    pub(crate) async fn resign(self: &Arc<Self>) {
        let is_active = self.ask(|controller, config, now| {
            let (is_active, others) = (controller.is_active(), 1 < controller.quorum().voters().len());
            if is_active && others {
                controller.on_event(config, Event::Resign, now);
            }
            is_active && others
        });
        if is_active.await == Some(true) {
            let is_led = |term: &mut Term, _| matches!(term.active, ActiveController::At(_)).then_some(());
            before(self.disks.sleep(SUCCESSION_MAX), self.term.until(TURNS_ONLY, is_led)).await;
        }
    }

    /// Stops the controller after syncing its log.
    pub(crate) async fn close(self: &Arc<Self>) -> Result<(), FileError> {
        let this = Arc::clone(self);
        let closing = self.disks.later(METADATA_DISK, Work::Arrange, move || {
            let now = this.disks.runtime().now();
            this.controller.with(Option::take).map_or(Ok(()), |controller| controller.close(now))
        });
        closing.await
    }
}

/// Returns the name of a replica's role, for metrics.
fn state_of(quorum: &Quorum) -> &'static str {
    match quorum.role() {
        Role::Leader(_) => "leader",
        Role::Candidate(_) => "candidate",
        Role::Prospective(_) => "prospective",
        Role::Resigned(_) => "resigned",
        Role::Follower(_) if quorum.is_voter() => "follower",
        Role::Follower(_) => "observer",
        Role::Unattached(_) => "unattached",
    }
}

impl<F: Files> Controller<F> {
    fn tail(&self) -> Tail {
        let follows = matches!(self.quorum().role(), Role::Follower(_));
        let standing = (self.leader(), self.quorum().epoch(), follows);
        Tail { standing, end: self.log_end(), high_watermark: self.known_commit() }
    }

    fn active(&self) -> ActiveController {
        let elsewhere = self.leader().filter(|leader| *leader != self.quorum().own_key().id);
        let address = elsewhere.and_then(|leader| self.leader_address(leader));
        match address {
            _ if self.is_active() => ActiveController::Here,
            Some(address) => ActiveController::At(address.into()),
            None => ActiveController::Nobody,
        }
    }

    fn term(&self) -> Term {
        Term {
            number: self.term,
            former_end: self.resigned_at,
            round: self.round,
            active: self.active(),
            has_caught_up: self.has_caught_up(),
            failure: self.failure.clone(),
            measures: QuorumMeasures {
                leader: self.leader(),
                epoch: self.quorum().epoch().0,
                is_active: self.is_active(),
                state: state_of(self.quorum()),
                is_voter: self.quorum().is_voter(),
                high_watermark: self.high_watermark(),
                log_end: self.log_end(),
                log_bytes: self.log_bytes(),
                timed_out_heartbeats: self.timed_out_heartbeats,
                unclean_elections: self.unclean_elections,
                syncs: self.syncs,
                sync_time: self.sync_time,
            },
        }
    }
}
