//! The state machine of one replica: construction, accessors, the step function, and the rules that steps share. Event
//! handlers are in `events`, role changes in `transitions`, and the votes of a replica with a new log in `new_voter`.
//!
//! A step takes an event, the time, a random number for election timeouts and a view of the log, and returns actions.
//! The rules are named as in KIP-595, 853 and 996. Where Kafka 4.4's code differs from a KIP, we follow the code.

mod events;
mod new_voter;
mod transitions;

use std::collections::BTreeMap;

use ottla_vocabulary::{Duration, Instant, LeaderEpoch, NodeId, Now, Offset};

use crate::action::{Action, Answer, EpochStart};
use crate::election::{ElectionState, Votes};
use crate::event::{EpochState, Event, FetchAnswer, FetchRequest, Refusal, VoteAnswer, VoteRequest};
use crate::log_view::{LogEnd, LogView, continuity, truncation};
use crate::role::{Candidate, Follower, Leader, Prospective, Resigned, Role, Unattached};
use crate::voters::{ReplicaKey, Voter, Voters};

/// The timeouts, from Kafka's `controller.quorum.*` settings.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub struct Timeouts {
    /// `controller.quorum.election.timeout.ms`. Each replica picks a random timeout of one to two times this.
    pub election: Duration,
    /// `controller.quorum.fetch.timeout.ms`.
    pub fetch: Duration,
    /// `controller.quorum.election.backoff.max.ms`.
    pub election_backoff_max: Duration,
}

impl Default for Timeouts {
    /// Kafka's defaults.
    fn default() -> Timeouts {
        let ms = Duration::from_millis;
        Timeouts { election: ms(1000), fetch: ms(2000), election_backoff_max: ms(1000) }
    }
}

/// A message can move a replica straight to any epoch up to this one, but no further, so one forged message cannot
/// exhaust the epochs. That leaves a billion elections.
const EPOCH_MAX: LeaderEpoch = LeaderEpoch(i32::MAX / 2);

/// Beyond [`EPOCH_MAX`], a message may raise the epoch by this much, so elections continue after a forged jump.
const EPOCHS_AHEAD_MAX: i32 = 1000;

/// One replica of the metadata quorum.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct Quorum {
    own: Voter,
    timeouts: Timeouts,
    voters: Voters,
    epoch: LeaderEpoch,
    role: Role,
    high_watermark: Option<Offset>,
    synced: Offset,
    /// The log ends in the latest vote requests of the other voters. They are recorded only while our log is new.
    reported_ends: BTreeMap<NodeId, LogEnd>,
}

/// The inputs of one step other than the event, and its actions.
struct Step<'a, L> {
    now: Now,
    draw: u32,
    log: &'a L,
    actions: Vec<Action>,
}

impl Quorum {
    /// Starts from the persistent state: the file `quorum-state` if there is one, the latest voter set, and the log. A
    /// sole voter is the leader when this returns.
    pub fn open(
        own: Voter,
        timeouts: Timeouts,
        voters: Voters,
        stored: Option<ElectionState>,
        now: Now,
        draw: u32,
        log: &impl LogView,
    ) -> (Quorum, Vec<Action>) {
        let stored = stored.unwrap_or_default();
        let waiting = |leader, voted| Role::Unattached(Unattached { leader, voted, election_at: None });
        let mut quorum = Quorum {
            own,
            timeouts,
            voters,
            epoch: stored.epoch,
            role: waiting(None, stored.voted),
            high_watermark: None,
            synced: log.end().offset,
            reported_ends: BTreeMap::new(),
        };
        let mut step = Step { now, draw, log, actions: Vec::new() };
        let key = quorum.own.key;
        if stored.epoch < log.end().epoch {
            quorum.epoch = log.end().epoch;
            quorum.role = waiting(None, None);
        } else if stored.leader == Some(key.id) {
            quorum.role = Role::Resigned(Resigned { election_at: quorum.draw_election(&step) });
        } else if stored.voted == Some(key) {
            let votes = Votes::new(&quorum.voters, key.id);
            quorum.role = Role::Candidate(Candidate { votes, election_at: quorum.draw_election(&step) });
        } else if let Some(leader) = stored.leader {
            quorum.role = match quorum.voters.get(leader) {
                Some(_) => Role::Follower(Follower::new(leader, stored.voted, now.instant, timeouts.fetch)),
                None => waiting(Some(leader), stored.voted),
            };
        }
        if let (true, Role::Unattached(_)) = (quorum.is_voter(), &quorum.role) {
            // A pre-vote deposes no leader, so a new cluster need not wait a full timeout.
            let election_at = quorum.jittered_deadline(&step);
            quorum.set_election_at(Some(election_at));
        }
        quorum.persist(&mut step);
        if quorum.voters.is_only(&key) && !matches!(quorum.role, Role::Candidate(_)) {
            quorum.become_prospective(&mut step);
        } else if matches!(quorum.role, Role::Candidate(_)) {
            quorum.request_votes_or_win(&mut step);
        }
        (quorum, step.actions)
    }

    /// Returns the highest epoch seen.
    pub fn epoch(&self) -> LeaderEpoch {
        self.epoch
    }

    /// Returns the known leader of that epoch.
    pub fn leader(&self) -> Option<NodeId> {
        self.role.leader(self.own.key.id)
    }

    /// Returns the role in that epoch.
    pub fn role(&self) -> &Role {
        &self.role
    }

    /// Returns whether this replica is the leader.
    pub fn is_leader(&self) -> bool {
        matches!(self.role, Role::Leader(_))
    }

    /// Returns whether this replica is a voter, as opposed to an observer.
    pub fn is_voter(&self) -> bool {
        self.voters.contains(&self.own.key)
    }

    /// Returns this replica's key.
    pub fn own_key(&self) -> ReplicaKey {
        self.own.key
    }

    /// Returns the voter set.
    pub fn voters(&self) -> &Voters {
        &self.voters
    }

    /// Returns the high watermark, once it is known.
    pub fn high_watermark(&self) -> Option<Offset> {
        self.high_watermark
    }

    /// Returns the high watermark to report to others. A new leader has none until its first commit, because others may
    /// have seen a higher one than it has.
    pub fn reported_high_watermark(&self) -> Option<Offset> {
        match &self.role {
            Role::Leader(leader) => leader.high_watermark(),
            _ => self.high_watermark,
        }
    }

    /// Returns when [`Event::Time`] is next due.
    pub fn next_timeout(&self) -> Option<Instant> {
        self.role.next_timeout(self.is_voter())
    }

    /// Returns the state that must survive a restart.
    pub fn election_state(&self) -> ElectionState {
        let leader = if matches!(self.role, Role::Candidate(_)) { None } else { self.leader() };
        ElectionState { epoch: self.epoch, leader, voted: self.role.voted(self.own.key) }
    }

    /// Handles one event and returns the actions to perform. `draw` is a random number, used only for election
    /// timeouts.
    pub fn step(&mut self, now: Now, draw: u32, log: &impl LogView, event: Event) -> Vec<Action> {
        let mut step = Step { now, draw, log, actions: Vec::new() };
        match event {
            Event::Time => self.on_time(&mut step),
            Event::Synced { end } => self.on_synced(&mut step, end),
            Event::VotersChanged(voters) => self.on_voters(&mut step, voters),
            Event::VoteRequest(request) => self.on_vote_request(&mut step, request),
            Event::VoteAnswer { from, answer } => self.on_vote_answer(&mut step, from, answer),
            Event::BeginEpochRequest { leader, epoch, voter } => self.on_begin_epoch(&mut step, leader, epoch, voter),
            Event::EndEpochRequest { leader, epoch, successors } => {
                self.on_end_epoch(&mut step, leader, epoch, &successors);
            }
            Event::EpochAnswer { epoch_state, refusal } => {
                self.on_epoch_state(&mut step, epoch_state, refusal);
            }
            Event::FetchRequest(request) => self.on_fetch_request(&mut step, request),
            Event::SnapshotRequest { replica } => self.on_snapshot_request(&mut step, replica),
            Event::FetchAnswer(answer) => self.on_fetch_answer(&mut step, answer),
            Event::LeaderLost => self.on_leader_lost(&mut step),
            Event::Resign => self.resign(&mut step),
        }
        step.actions
    }

    // Rules that the steps share.

    /// Validates a leader's request. Naming a second leader for the same epoch means split brain or a forged message.
    fn refuse_leader(&self, leader: NodeId, epoch: LeaderEpoch) -> Option<Refusal> {
        let contradicts = epoch == self.epoch && self.leader().is_some_and(|known| known != leader);
        self.refuse_voter_request(leader, epoch).or(contradicts.then_some(Refusal::InvalidRequest))
    }

    fn refuse_voter_request(&self, from: NodeId, epoch: LeaderEpoch) -> Option<Refusal> {
        if epoch < self.epoch {
            return Some(Refusal::FencedLeaderEpoch);
        }
        (from.0 < 0 || self.is_absurd(epoch)).then_some(Refusal::InvalidRequest)
    }

    fn is_absurd(&self, epoch: LeaderEpoch) -> bool {
        EPOCH_MAX.max(LeaderEpoch(self.epoch.0.saturating_add(EPOCHS_AHEAD_MAX))) < epoch
    }

    fn record_vote(&mut self, step: &mut Step<'_, impl LogView>, candidate: ReplicaKey) {
        let election_at = self.draw_election(step);
        match &mut self.role {
            Role::Unattached(role) if role.voted.is_none() => {
                (role.voted, role.election_at) = (Some(candidate), role.election_at.map(|_| election_at));
            }
            Role::Prospective(role) if role.voted.is_none() => {
                let (votes, leader) = (Votes::new(&self.voters, self.own.key.id), role.leader);
                *role = Prospective { leader, voted: Some(candidate), votes, election_at };
            }
            _ => return,
        }
        self.persist(step);
    }

    fn raise_high_watermark(&mut self, step: &mut Step<'_, impl LogView>, risen: Option<Offset>) {
        if let Some(risen) = risen.filter(|risen| self.high_watermark.is_none_or(|known| known < *risen)) {
            self.high_watermark = Some(risen);
            step.actions.push(Action::AdvanceHighWatermark(risen));
            // A leader that was removed from the voters leads until that change is committed, and then resigns
            // (KIP-853).
            if self.is_leader() && !self.is_voter() && self.voters.offset < risen {
                self.resign(step);
            }
        }
    }

    fn persist(&self, step: &mut Step<'_, impl LogView>) {
        step.actions.push(Action::Persist(self.election_state()));
    }

    fn answer_vote(&self, step: &mut Step<'_, impl LogView>, granted: bool, refusal: Option<Refusal>) {
        let answer = VoteAnswer { epoch_state: self.epoch_state(), granted, refusal };
        step.actions.push(Action::Answer(Answer::Vote(answer)));
    }

    fn next_epoch(&self) -> LeaderEpoch {
        LeaderEpoch(self.epoch.0.checked_add(1).expect("two thousand million elections do not happen"))
    }

    fn epoch_state(&self) -> EpochState {
        EpochState { epoch: self.epoch, leader: self.leader().filter(|_| !matches!(self.role, Role::Resigned(_))) }
    }

    fn set_election_at(&mut self, at: Option<Instant>) {
        if let Role::Unattached(role) = &mut self.role {
            role.election_at = at;
        }
    }

    fn draw_election(&self, step: &Step<'_, impl LogView>) -> Instant {
        let spread = self.timeouts.election.as_millis().max(1) as u64;
        step.now.instant + self.timeouts.election + Duration::from_millis(u64::from(step.draw) % spread)
    }

    /// Returns a time in the near future, with jitter so that replicas rarely collide.
    fn jittered_deadline(&self, step: &Step<'_, impl LogView>) -> Instant {
        let spread = (self.timeouts.election.as_millis() as u64 / 10).max(1);
        step.now.instant + Duration::from_millis(u64::from(step.draw) % spread)
    }

    /// Resets all deadlines, for models in which any timeout may fire at any time.
    #[cfg(test)]
    fn forget_times(&mut self) {
        let zero = Instant::default();
        match &mut self.role {
            Role::Unattached(role) => role.election_at = role.election_at.map(|_| zero),
            Role::Prospective(role) => role.election_at = zero,
            Role::Candidate(role) => role.election_at = zero,
            Role::Leader(role) => role.forget_times(),
            Role::Follower(role) => role.fetch_by = zero,
            Role::Resigned(role) => role.election_at = zero,
        }
    }

    /// Returns how long a leader continues without fetches from a majority: one and a half fetch timeouts, as in Kafka.
    fn check_quorum_wait(&self) -> Duration {
        self.timeouts.fetch * 3 / 2
    }
}

#[cfg(test)]
mod exhaust;
#[cfg(test)]
mod simulate;

#[cfg(test)]
mod tests;
#[cfg(test)]
mod world;
