//! Carries out the quorum's actions (votes, epochs, the high watermark), and starts and ends this node's leadership.

use std::collections::BTreeMap;

use ottla_config::BrokerConfig;
use ottla_metadata::decide::activate::decide_activate;
use ottla_metadata::decide::elect::{decide_balance_leaders, decide_elect_unclean};
use ottla_metadata::decide::tokens::decide_sweep_tokens;
use ottla_metadata::log::{Control, encode_epoch_start};
use ottla_metadata::token_index::TokenIndex;
use ottla_metadata::{Metadata, Sessions};
use ottla_quorum::{Action, Answer, EpochStart, Event};
use ottla_sasl::TokenKey;
use ottla_vocabulary::{Duration, Now, Offset};

use crate::brokers::GRACE;
use crate::metrics::Uncommitted;
use crate::{Controller, Leading, MetadataLogError, context_of, voters_record};

impl Controller {
    /// Does the periodic work that is due.
    pub(crate) fn tick(&mut self, config: &BrokerConfig, now: Now) {
        self.run_quorum_timer(config, now);
        if self.leading.as_mut().and_then(|leading| leading.resign_at.take_if(|at| *at <= now.instant)).is_some() {
            tracing::warn!("giving way to another controller, because the metadata log accepts no records");
            self.on_event(config, Event::Resign, now);
        }
        self.flush_paused_until = self.flush_paused_until.filter(|until| now.instant < *until);
        self.fence_expired(config, now);
        self.balance_leaders(config, now);
        self.elect_unclean(config, now);
        self.sweep_tokens(config, now);
    }

    /// Lets the quorum act on its next timeout, if that is due.
    pub(crate) fn run_quorum_timer(&mut self, config: &BrokerConfig, now: Now) {
        if self.quorum.next_timeout().is_some_and(|at| at <= now.instant) {
            self.on_event(config, Event::Time, now);
        }
    }

    /// Returns the id of the delegation token with this HMAC. Returns `None` unless this node is the leader.
    pub fn find_token(&mut self, config: &BrokerConfig, hmac: &[u8]) -> Option<String> {
        let leading = self.leading.as_mut()?;
        // The key changes only by a restart, so the index stays valid.
        let key = TokenKey::new(&config.tokens.as_ref()?.secret_key);
        leading.token_index.find(&leading.state.image().tokens, hmac, |id| key.hmac(id))
    }

    /// Removes expired delegation tokens periodically, but not after a jump of the clock.
    fn sweep_tokens(&mut self, config: &BrokerConfig, now: Now) {
        let is_due = |leading: &&mut Leading| leading.sweep_at.is_some_and(|at| at <= now.instant);
        let Some(leading) = self.leading.as_mut().filter(is_due) else { return };
        leading.sweep_at = config.tokens.as_ref().map(|tokens| now.instant + tokens.sweep_interval);
        if !self.wall_clock.is_trusted(now) {
            return;
        }
        let Some(records) = self.decide(config, |context, _| decide_sweep_tokens(context, now.wall)) else { return };
        self.append_in_parts(&records, now);
        if self.refusal.take().is_none() && !records.is_empty() {
            tracing::info!(tokens = records.len(), "removed expired delegation tokens");
        }
    }

    /// Periodically moves leaderships back to the preferred replicas.
    fn balance_leaders(&mut self, config: &BrokerConfig, now: Now) {
        let is_due = |leading: &&Leading| leading.balance_at.is_some_and(|at| at <= now.instant);
        let Some(leading) = self.leading.as_ref().filter(is_due) else { return };
        let decision = decide_balance_leaders(self.context(leading, config), &leading.sessions, now.instant);
        if !decision.records.is_empty() {
            tracing::info!(partitions = decision.records.len(), "moving leaderships back to the preferred replicas");
        }
        self.with_reason("auto.leader.rebalance.enable is set", |this| this.append_in_parts(&decision.records, now));
        let is_written = self.refusal.take().is_none();
        if let Some(leading) = &mut self.leading {
            let goes_on = decision.reply && is_written;
            let pause = if goes_on { Duration::ZERO } else { config.replication.leader_rebalance_interval };
            leading.balance_at = Some(now.instant + pause);
        }
    }

    /// Runs unclean elections for leaderless partitions whose configuration now allows them.
    fn elect_unclean(&mut self, config: &BrokerConfig, now: Now) {
        if self.leading.as_ref().is_none_or(|leading| now.instant < leading.unclean_at) {
            return;
        }
        let Some(decision) = self.decide(config, |context, _| decide_elect_unclean(context)) else { return };
        self.with_reason("unclean.leader.election.enable is set", |this| this.append_in_parts(&decision.records, now));
        let is_written = self.refusal.take().is_none();
        if is_written && !decision.records.is_empty() {
            tracing::warn!(partitions = decision.records.len(), "held unclean elections; records may be lost");
        }
        if let Some(leading) = &mut self.leading {
            let goes_on = decision.reply && is_written;
            let pause = if goes_on { Duration::ZERO } else { config.replication.unclean_election_interval };
            leading.unclean_at = now.instant + pause;
        }
    }

    /// Passes an event to the quorum. For a request it returns the answer, unless the state that must be persisted
    /// first cannot be written.
    pub fn on_event(&mut self, config: &BrokerConfig, event: Event, now: Now) -> Option<Answer> {
        if self.failure.is_some() {
            return None; // a failed controller must not vote or acknowledge
        }
        let draw = self.entropy.draw() as u32;
        let asks_for_vote = matches!(event, Event::VoteRequest(_));
        let actions = self.quorum.step(now, draw, &self.log, event);
        if asks_for_vote {
            self.explain_abstention();
        }
        self.perform(config, actions, now).unwrap_or_else(|error| {
            self.fail(&error.to_string());
            None
        })
    }

    pub(crate) fn perform(
        &mut self,
        config: &BrokerConfig,
        actions: Vec<Action>,
        now: Now,
    ) -> Result<Option<Answer>, MetadataLogError> {
        self.elections.observe(&self.quorum, now.instant, &self.meters);
        let mut answer = None;
        let round = self.round + 1;
        for action in actions {
            match action {
                Action::Persist(state) => self.log.persist(&state)?,
                Action::AppendEpochStart(start) => {
                    self.append_epoch_start(&start, now)?;
                    self.activate(config, now)?;
                    if start.write_voters.is_some() {
                        self.on_voters(config, now);
                    }
                }
                Action::AdvanceHighWatermark(offset) => {
                    self.log.advance_high_watermark(offset);
                    if self.quorum.is_leader() {
                        self.first_high_watermark.get_or_insert(offset);
                    }
                    if self.has_caught_up() {
                        self.log.evidence.clear_marks();
                    }
                    if let Some(leading) = &mut self.leading {
                        leading.uncommitted.on_commit(offset, now.instant, &mut self.counts, &self.meters.commits);
                    }
                }
                Action::LeaderChanged(epoch_state) => {
                    self.round = round; // earlier requests to other voters are obsolete
                    self.followed_at = None;
                    tracing::info!(epoch = epoch_state.epoch.0, leader = ?epoch_state.leader.map(|leader| leader.0), "the metadata quorum changed");
                    if !self.quorum.is_leader() {
                        self.last_leader = epoch_state.leader.or(self.last_leader);
                        self.deactivate();
                    }
                }
                Action::Truncate(end) => self.truncate(config, end, now)?,
                Action::Answer(made) => answer = Some(made),
                Action::SendVote { .. } | Action::SendBeginEpoch { .. } | Action::SendEndEpoch { .. } => {
                    self.round = round;
                    self.queue_request(action);
                }
            }
        }
        Ok(answer)
    }

    /// Truncates records that the leader does not have. They were never committed, so no client has seen them.
    fn truncate(&mut self, config: &BrokerConfig, end: Offset, now: Now) -> Result<(), MetadataLogError> {
        self.check_truncation(end)?;
        tracing::info!(end = end.0, "truncating the metadata log to match the leader");
        self.log.truncate(end, now)?;
        if self.voters.truncate(end) {
            self.on_voters(config, now);
            self.removed_at = None; // a truncated addition is not a removal
        }
        Ok(())
    }

    /// Tells the quorum that the voter set in the log has changed.
    pub(crate) fn on_voters(&mut self, config: &BrokerConfig, now: Now) {
        let (voters, was_voter) = (self.voters.latest().voters.clone(), self.quorum.is_voter());
        self.on_event(config, Event::VotersChanged(voters), now);
        if was_voter && !self.quorum.is_voter() {
            tracing::info!("this controller was removed from the voters");
            self.removed_at = Some(now.instant);
        }
    }

    fn append_epoch_start(&mut self, start: &EpochStart, now: Now) -> Result<(), MetadataLogError> {
        let voters = start.write_voters.as_ref().map(voters_record);
        let own = self.quorum.own_key().id;
        let base = self.log.end_offset();
        let batch =
            encode_epoch_start(own, &start.voters, &start.granting, voters.as_ref(), base, start.epoch, now.wall)
                .map_err(|error| MetadataLogError::Damaged(self.log.folder.clone(), error.to_string()))?;
        self.log.append(&batch, start.epoch, now)?;
        if let Some(voters) = voters {
            if self.voters.latest().kraft_version < 1 {
                tracing::info!("upgraded kraft.version from 0 to 1: the voter set is now stored in the metadata log");
            }
            // These records follow the LeaderChange record.
            self.voters.note(Offset(base.0 + 1), &Control::KRaftVersion(1));
            self.voters.note(Offset(base.0 + 2), &Control::Voters(voters));
        }
        self.unflushed = true;
        Ok(())
    }

    /// Makes this controller active. On an empty log it first appends the bootstrap records.
    fn activate(&mut self, config: &BrokerConfig, now: Now) -> Result<(), MetadataLogError> {
        // It may remove itself from the voters, and Apache Kafka halts if it learns of a leader without an address.
        let own = self.quorum.own_key().id;
        self.reported_leader = self.address_of(own).map(|address| (own, address));
        let state = self.replay_until(self.log.end_offset())?;
        let in_transaction = state.open_transaction().is_some();
        let kraft_version = self.voters.latest().kraft_version;
        let mut sessions = Sessions::begin(state.image(), config.session.session_timeout, now.instant);
        let context = context_of(&state, &sessions, config, &self.cluster_id, kraft_version);
        let decision = decide_activate(context, &self.bootstrap, in_transaction);
        if let Some(former) = self.last_leader {
            // The previous leader's process may have hosted a broker, which is then gone too.
            sessions.expire_early(former, GRACE, now.instant);
        }
        let replication = &config.replication;
        let balance_at = replication.leader_rebalance.then(|| now.instant + replication.leader_rebalance_interval);
        let sweep_at = config.tokens.as_ref().map(|tokens| now.instant + tokens.sweep_interval);
        let unclean_at = now.instant + replication.unclean_election_interval;
        let (token_index, uncommitted) = (TokenIndex::default(), Uncommitted::default());
        self.leading = Some(Leading {
            state,
            sessions,
            balance_at,
            unclean_at,
            sweep_at,
            resign_at: None,
            token_index,
            uncommitted,
            static_voters: BTreeMap::new(),
        });
        self.append_whole(&decision.records, now);
        if self.refusal.is_some() {
            // Nothing can be decided without the bootstrap records.
            self.fail("its first records cannot be written");
        } else if self.failure.is_none() {
            tracing::info!(epoch = self.quorum.epoch().0, "this node leads the metadata log");
        }
        Ok(())
    }

    /// Returns the state of the log up to `end`, committed or not. Continues from the image that this node has already
    /// replayed.
    pub(crate) fn replay_until(&mut self, end: Offset) -> Result<Metadata, MetadataLogError> {
        let mut state = Metadata::from(self.view.image().as_ref().clone());
        if let Some(id) = self.log.latest_snapshot_id().filter(|id| state.image().end < id.end) {
            let bytes = self.log.read_snapshot(id)?.unwrap_or_default();
            let read = ottla_metadata::snapshot::read_snapshot(id, &bytes);
            state = read.map_err(|error| MetadataLogError::Damaged(self.log.folder.clone(), error.to_string()))?.0;
        }
        self.log.replay(&mut state, end)?;
        Ok(state)
    }

    /// Drops the leader's state, whose uncommitted part may never be committed.
    fn deactivate(&mut self) {
        if self.leading.take().is_some() {
            (self.term, self.resigned_at) = (self.term + 1, self.log.high_watermark());
        }
    }

    pub(crate) fn fail(&mut self, why: &str) {
        if self.failure.as_deref() != Some(why) {
            tracing::error!("the metadata log can no longer be written: {why}");
        }
        self.failure.get_or_insert_with(|| why.to_owned());
        self.deactivate();
    }
}
