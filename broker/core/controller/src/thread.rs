//! The controller's thread. Callers submit work for the [`Controller`] here and wait for the result.
//!
//! Decisions run one at a time, in submission order. Meanwhile another thread syncs the log, covering all earlier
//! appends in one go. State that others need constantly (the leader, the high watermark) is published in [`Term`],
//! which never waits for a disk.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use ottla_commit_log::FileError;
use ottla_config::BrokerConfig;
use ottla_config::memory::Part;
use ottla_peers::network::Address;
use ottla_peers::{ClusterView, PeerVersions, Peers};
use ottla_quorum::{Event, Quorum, Role};
use ottla_vocabulary::{Duration, Instant, LeaderEpoch, NodeId, Now, Offset};
use ottla_waiting::backlog::Backlog;
use ottla_waiting::{BoxFuture, Disk, Disks, Due, Lock, OnDrop, Watched, Woken, Work, before, ranks};
use ottla_wire::ErrorCode;

use crate::metrics::{ControllerMeters, QuorumMetrics};
use crate::{CommitPoint, Controller};

/// The disk of the metadata log. It has threads of its own even if it shares a device with data.
pub const METADATA_DISK: Disk = Disk(0);

/// How long a resigning controller waits for its successor. An election either takes milliseconds or is not going to
/// succeed soon.
const SUCCESSION_MAX: Duration = Duration::from_secs(1);

/// The clients' requests that may queue ahead of a heartbeat or a vote.
const QUEUED_CLIENTS_MAX: usize = 8;

/// The mark for waiters that are woken only by [`Watched::update_and_wake`], never by a rising mark.
pub(crate) const TURNS_ONLY: Offset = Offset(i64::MAX);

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
    /// As in [`CommitPoint`].
    number: u64,
    /// The high watermark at the end of the previous term.
    former_end: Offset,
    /// The latest round of requests to other voters.
    pub(crate) round: u64,
    pub(crate) active: ActiveController,
    /// Whether this node has everything that was committed when it started.
    pub(crate) has_caught_up: bool,
    /// Why the metadata log can no longer be written.
    pub(crate) failure: Option<String>,
    /// The committed level of `kraft.version`.
    kraft_version: i16,
    pub(crate) metrics: QuorumMetrics,
}

/// The state that fetches of the metadata log wait on. It has no mark, because the log end can move back.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Tail {
    /// The leader, its epoch, and whether this node is a follower.
    pub(crate) epoch_state: (Option<NodeId>, LeaderEpoch, bool),
    end: Offset,
    high_watermark: Offset,
}

/// The controller and its thread.
#[derive(Debug)]
pub struct ControllerThread {
    /// `None` once the node has stopped.
    controller: Lock<Option<Controller>>,
    /// The mark is the log's high watermark.
    pub(crate) term: Watched<Term>,
    pub(crate) tail: Watched<Tail>,
    /// Sends requests to other nodes' controllers.
    pub peers: Arc<Peers>,
    /// Sends and counts the quorum's own requests: fetches and elections.
    pub quorum_peers: Peers,
    /// The timers and counters for metrics.
    pub meters: Arc<ControllerMeters>,
    /// The controller's next deadline.
    due: Due,
    /// Bounds the memory of queued requests.
    pub backlog: Arc<Backlog>,
    /// Each queued request of a client holds a clone.
    queued_clients: Arc<()>,
    /// True until this controller has joined the quorum as a voter.
    pub(crate) is_joining: AtomicBool,
    pub(crate) view: Arc<ClusterView>,
    pub(crate) disks: Disks,
}

impl ControllerThread {
    pub(crate) fn new(
        controller: Controller,
        view: Arc<ClusterView>,
        peers: Arc<Peers>,
        disks: Disks,
    ) -> Arc<ControllerThread> {
        let term = Watched::new(ranks::PUBLISHED_STATE, controller.term(), controller.log.high_watermark());
        let tail = Watched::new(ranks::PUBLISHED_STATE, controller.tail(), Offset::ZERO);
        let due = Due::new(controller.next_deadline());
        let meters = Arc::clone(&controller.meters);
        let controller = Lock::new(ranks::CONTROLLER, Some(controller));
        let backlog = Backlog::new(view.usage(Part::Backlog));
        let is_joining = AtomicBool::new(view.config().quorum.auto_join);
        let quorum_peers = peers.counted_separately();
        Arc::new(ControllerThread {
            controller,
            term,
            tail,
            peers,
            quorum_peers,
            meters,
            due,
            backlog,
            queued_clients: Arc::default(),
            is_joining,
            view,
            disks,
        })
    }

    /// Returns the active controller, as far as this node knows.
    pub fn active(&self) -> ActiveController {
        self.term.read(|term| term.active.clone())
    }

    /// Returns the API versions of the active controller, if that is another node and this one has reached it.
    pub fn active_versions(&self) -> Option<PeerVersions> {
        let ActiveController::At(address) = self.active() else { return None };
        self.peers.versions(&address)
    }

    /// Returns the leader of the metadata log, as far as this node knows.
    pub fn leader(&self) -> Option<NodeId> {
        self.term.read(|term| term.metrics.leader)
    }

    /// Returns the committed level of `kraft.version`, which is 0 in a static quorum.
    pub fn kraft_version(&self) -> i16 {
        self.term.read(|term| term.kraft_version)
    }

    /// Returns the state of the metadata quorum as this node knows it.
    pub fn metrics(&self) -> QuorumMetrics {
        self.term.read(|term| term.metrics)
    }

    /// Returns why the metadata log can no longer be written, if it cannot.
    pub fn failure(&self) -> Option<String> {
        self.term.read(|term| term.failure.clone())
    }

    /// Waits until the metadata log can no longer be written, and returns the reason.
    pub async fn fails(&self) -> String {
        self.term.until(Offset::ZERO, |term, _| term.failure.clone()).await
    }

    /// Waits until the metadata log has failed and no other controller is known to be active. This node then neither
    /// decides anything nor learns of a successor.
    pub async fn is_cut_off(&self) {
        let is_cut_off = |term: &mut Term, _| {
            let is_alone = !matches!(term.active, ActiveController::At(_));
            (term.failure.is_some() && is_alone).then_some(())
        };
        self.term.until(Offset::ZERO, is_cut_off).await;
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
    pub async fn log_changed(&self, end: Offset, committed: Offset) {
        let epoch_state = self.tail.read(|tail| tail.epoch_state);
        let is_new = |tail: &mut Tail, _| {
            let is_new = end < tail.end || committed < tail.high_watermark || tail.epoch_state != epoch_state;
            is_new.then_some(())
        };
        self.tail.until(TURNS_ONLY, is_new).await;
    }

    /// Runs a function on the controller after all earlier submissions, even if the future is dropped. Returns `None`
    /// once the controller has stopped.
    pub fn submit<T: Send + 'static>(
        self: &Arc<Self>,
        act: impl FnOnce(&mut Controller, &BrokerConfig, Now) -> T + Send + 'static,
    ) -> BoxFuture<Option<T>> {
        let this = Arc::clone(self);
        let queued = self.disks.runtime().now().instant;
        self.disks.later(METADATA_DISK, Work::Arrange, move || this.act_timed(queued, act))
    }

    /// Like [`ControllerThread::submit`], unless the returned future is dropped before the function starts. Only a few
    /// of the clients' functions queue with those of the nodes; the others take the controller's lock from a second thread.
    pub fn submit_cancellable<T: Send + 'static>(
        self: &Arc<Self>,
        is_for_client: bool,
        act: impl FnOnce(&mut Controller, &BrokerConfig, Now) -> T + Send + 'static,
    ) -> BoxFuture<Option<T>> {
        let this = Arc::clone(self);
        let queued = self.disks.runtime().now().instant;
        let place = is_for_client.then(|| Arc::clone(&self.queued_clients));
        let is_crowded = place.as_ref().is_some_and(|place| QUEUED_CLIENTS_MAX < Arc::strong_count(place) - 1);
        let meters = Arc::clone(&self.meters);
        let abandoned = OnDrop::new(move || _ = meters.abandoned.fetch_add(1, Ordering::Relaxed));
        self.disks.run_cancellable(METADATA_DISK, if is_crowded { Work::Decide } else { Work::Arrange }, move || {
            drop(place);
            abandoned.disarm();
            this.act_timed(queued, act)
        })
    }

    fn act_timed<T>(
        self: &Arc<Self>,
        queued: Instant,
        act: impl FnOnce(&mut Controller, &BrokerConfig, Now) -> T,
    ) -> Option<T> {
        self.act(|controller, config, now| {
            self.meters.queueing.record(queued, now.instant);
            let done = act(controller, config, now);
            self.meters.processing.record(now.instant, self.disks.runtime().now().instant);
            done
        })
    }

    /// Runs a function on the controller from the current thread, which must be allowed to block on the disk.
    pub(crate) fn act<T>(self: &Arc<Self>, act: impl FnOnce(&mut Controller, &BrokerConfig, Now) -> T) -> Option<T> {
        let (config, now) = (self.view.config(), self.disks.runtime().now());
        let (done, wants_flush, outbox, woken) = self.controller.with(|controller| {
            let controller = controller.as_mut()?;
            // A leader whose timer is overdue may have a successor. Fetches that waited as long must not restart it.
            if controller.quorum.is_leader() {
                controller.run_quorum_timer(&config, now);
            }
            let done = act(controller, &config, now);
            if let Some(end) = controller.quorum.reported_high_watermark().filter(|_| controller.is_active()) {
                let led_at = controller.quorum.next_timeout().map(|_| now.instant);
                self.view.on_committed(end, led_at, now.instant);
            }
            Some((done, controller.wants_flush(), std::mem::take(&mut controller.outbox), self.show(controller)))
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
    fn show(&self, controller: &Controller) -> [Woken; 3] {
        let due = self.due.set(controller.next_deadline());
        let tail = controller.tail();
        let tail = match self.tail.read(|known| *known == tail) {
            true => Woken::default(),
            false => self.tail.update_and_wake(|known| *known = tail).1,
        };
        let (term, mark) = (controller.term(), controller.log.high_watermark());
        let is_new = self.term.read(|known| {
            let is_same = known.number == term.number && known.failure == term.failure && known.active == term.active;
            !is_same || known.has_caught_up != term.has_caught_up
        });
        let term = if is_new {
            let turned = self.term.update_and_wake(|known| *known = term).1;
            drop(self.term.advance(mark, |_| ()));
            turned
        } else {
            self.term.advance(mark, |known| *known = term)
        };
        [due, tail, term]
    }

    /// Syncs everything appended so far, so that it counts towards a commit.
    fn sync(self: &Arc<Self>) {
        let begun = self.act(|controller, _, now| controller.begin_flush(now.instant)).flatten();
        if let Some(work) = begun {
            let outcome = work.run();
            self.act(|controller, config, now| controller.finish_flush(config, outcome, now));
        }
    }

    /// Waits until a decision is committed.
    ///
    /// # Errors
    /// REQUEST_TIMED_OUT, or NOT_CONTROLLER if this node is no longer the leader.
    pub async fn committed(&self, commit_point: CommitPoint, timeout: Duration) -> Result<(), ErrorCode> {
        let committed = self.term.until(Offset(commit_point.until.0 - 1), |term, committed| {
            // Check the term first: another leader may have committed different records at these offsets.
            if term.number != commit_point.term {
                // A leader that removes itself from the voters resigns as soon as that change is committed.
                let was_committed = term.number == commit_point.term + 1 && commit_point.until <= term.former_end;
                return Some(if was_committed { Ok(()) } else { Err(ErrorCode::NotController) });
            }
            (commit_point.until <= committed).then_some(Ok(()))
        });
        let committed = before(self.disks.sleep(timeout), committed).await;
        committed.unwrap_or(Err(ErrorCode::RequestTimedOut))
    }

    /// Runs the controller's timers until it stops.
    pub async fn keep_time(self: Arc<Self>) {
        loop {
            let is_due = self.due.has_come(&self.disks).await;
            if is_due && self.submit(|controller, config, now| controller.tick(config, now)).await.is_none() {
                return; // the controller has stopped
            }
        }
    }

    /// Hands leadership over to another voter, if there is one, before this node stops.
    pub async fn resign(self: &Arc<Self>) {
        let is_active = self.submit(|controller, config, now| {
            let (is_active, others) = (controller.is_active(), 1 < controller.quorum.voters().len());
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
    ///
    /// # Errors
    /// When the log cannot be synced.
    pub async fn close(self: &Arc<Self>) -> Result<(), FileError> {
        let this = Arc::clone(self);
        let closing = self.disks.later(METADATA_DISK, Work::Arrange, move || {
            let now = this.disks.runtime().now();
            this.controller.with(Option::take).map_or(Ok(()), |controller| controller.log.close(now))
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

impl Controller {
    fn tail(&self) -> Tail {
        let follows = matches!(self.quorum.role(), Role::Follower(_));
        let epoch_state = (self.quorum.leader(), self.quorum.epoch(), follows);
        Tail { epoch_state, end: self.log.end_offset(), high_watermark: self.known_commit() }
    }

    fn active(&self) -> ActiveController {
        let elsewhere = self.quorum.leader().filter(|leader| *leader != self.quorum.own_key().id);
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
            kraft_version: self.voters.as_of(self.log.high_watermark()).kraft_version,
            metrics: QuorumMetrics {
                leader: self.quorum.leader(),
                epoch: self.quorum.epoch().0,
                is_active: self.is_active(),
                state: state_of(&self.quorum),
                is_voter: self.quorum.is_voter(),
                high_watermark: self.log.high_watermark(),
                log_end: self.log.end_offset(),
                log_bytes: self.log.bytes(),
                timed_out_heartbeats: self.timed_out_heartbeats,
                unclean_elections: self.unclean_elections,
                voted: self.quorum.election_state().voted.map(|voted| voted.id),
                counts: self.counts,
            },
        }
    }
}
