//! The controller: this node's replica of the metadata log, and while it leads, who decides what goes into it.
//!
//! Whoever decides something looks at the state with [`Controller::decide`] and hands the records to
//! [`Controller::append`], which replays them at once into the state that the next decision sees and returns what the
//! decision [`Saw`]: its reply is true once that is committed. Deciding is `metadata`'s, voting `quorum`'s; here their
//! actions become files and letters. All of it happens on a thread of its own ([`ControllerThread`]), so a slow data disk
//! never looks like a dead controller.
//!
//! Every node has one: a broker that does not vote follows the log like a voter that does not lead.
//!
//! Reading order: `lead` what the quorum's actions become, `append` how decisions get into the log, `brokers` and
//! `questions` what others ask, `letters`, `fetch` and `fetch_snapshot` what this node asks others, `voters` who votes and
//! `membership` how that changes, `thread` where all of it happens.

mod append;
mod brokers;
mod fetch;
mod fetch_snapshot;
mod lead;
mod letters;
mod membership;
mod questions;
mod thread;
mod voters;

use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::path::PathBuf;
use std::sync::Arc;

use arc_swap::ArcSwap;
use ottla_commit_log::Files;
use ottla_config::BrokerConfig;
use ottla_metadata::decide::place::Random;
use ottla_metadata::decide::{self, Record};
use ottla_metadata::token_index::TokenIndex;
use ottla_metadata::{Image, Metadata, Sessions, SnapshotId};
use ottla_quorum::{Quorum, ReplicaKey, Timeouts, Voters};
use ottla_vocabulary::{Duration, Instant, NodeId, Now, Offset, Timestamp};
use ottla_wire::ErrorCode;

pub use self::brokers::Replied;
use self::letters::Letter;
pub use self::membership::VoterChange;
pub use self::questions::SnapshotPiece;
pub use self::thread::{ActiveController, ControllerThread};
pub(crate) use self::thread::{METADATA_DISK, Term};
use self::voters::{VoterHistory, static_voters, voters_of};
pub(crate) use self::voters::{own_voter, voters_record};
use crate::boot::BootError;
use crate::entropy::Entropy;
use crate::metadata_log::MetadataLog;
use crate::network::Address;

/// What a decision saw of the log: its reply is true once everything before `until` is committed in the same term.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Saw {
    pub(crate) until: Offset,
    /// Which of this node's terms as the leader it was.
    pub(crate) term: u64,
}

/// The controller of a node.
#[derive(Debug)]
pub struct Controller<F: Files> {
    cluster_id: String,
    quorum: Quorum,
    log: MetadataLog<F>,
    voters: VoterHistory,
    /// When this node was last removed from the voters.
    removed_at: Option<Instant>,
    /// While this node leads.
    leading: Option<Leading>,
    /// What this node has replayed of what is committed: a new leader goes on from there.
    replayed: Arc<ArcSwap<Image>>,
    bootstrap: Vec<Record>,
    /// The high watermark that this node first learned from a leader, or reached as one.
    first_high_watermark: Option<Offset>,
    /// How often this node has stopped to lead.
    term: u64,
    /// The high watermark when it last did.
    resigned_at: Offset,
    entropy: Arc<Entropy>,
    /// The listener of controllers, by whose name connections to them are secured.
    listener: String,
    /// Letters to other voters that are to be sent, and the number of their round: those of an earlier one are void.
    letters: Vec<Letter>,
    round: u64,
    /// Where the leader is reached, when it says so itself: an observer may not know who votes.
    told_leader: Option<(NodeId, Address)>,
    /// Who led last, as far as this node knows.
    last_leader: Option<NodeId>,
    /// Over which connection each broker was heard of last.
    ways: BTreeMap<SocketAddr, NodeId>,
    /// A flush is under way.
    flushing: bool,
    /// Something was appended that no flush has taken up.
    unflushed: bool,
    /// Until when none is begun, because too many files were open for the last one.
    flushing_rests_until: Option<Instant>,
    /// Why nothing of the last decision was appended, if so: its reply is this refusal.
    refusal: Option<ErrorCode>,
    /// Until when nobody is fenced, because the last attempt could not be written.
    fencing_rests_until: Instant,
    /// The log cannot be written any more; this node must not lead on.
    failure: Option<String>,
    /// Brokers fenced for silence, for metrics.
    pub(crate) timed_out_heartbeats: u64,
    /// Leaders elected that may lack committed records, for metrics.
    unclean_elections: u64,
    /// How often the log was synced, and how long that took in sum.
    syncs: u64,
    sync_time: Duration,
}

/// What only a leader has. It is dropped with the leadership: some of it may never be committed.
#[derive(Debug)]
struct Leading {
    /// The state with everything that was decided.
    state: Metadata,
    /// Who was heard of when.
    sessions: Sessions,
    /// When leaderships go back to the replicas that should have them.
    balance_at: Option<Instant>,
    /// When partitions without a leader are checked for an unclean election.
    unclean_at: Instant,
    /// When expired delegation tokens are removed next.
    sweep_at: Option<Instant>,
    token_index: TokenIndex,
}

/// What a controller begins with.
pub(crate) struct ControllerSetup<'a, F: Files> {
    pub(crate) config: &'a BrokerConfig,
    pub(crate) cluster_id: String,
    pub(crate) key: ReplicaKey,
    pub(crate) log: MetadataLog<F>,
    pub(crate) replayed: Arc<ArcSwap<Image>>,
    pub(crate) entropy: Arc<Entropy>,
    /// The records of a file `bootstrap.checkpoint` of an older Kafka, where there is one.
    pub(crate) older_bootstrap: Option<Vec<Record>>,
}

impl<F: Files> Controller<F> {
    /// Finds out from the log who votes, and begins to vote. A node that is the only voter leads when this returns.
    pub(crate) fn open(setup: ControllerSetup<'_, F>, now: Now) -> Result<Controller<F>, BootError> {
        let ControllerSetup { config, cluster_id, key, mut log, replayed, entropy, older_bootstrap } = setup;
        let own = own_voter(config, key);
        let mut bootstrap = older_bootstrap.unwrap_or_default();
        let voters = open_voters(&mut log, &mut bootstrap, static_voters(config, &own))?;
        let timeouts = Timeouts {
            election: config.quorum.election_timeout,
            fetch: config.quorum.fetch_timeout,
            election_backoff_max: config.quorum.election_backoff_max,
        };
        let (stored, electorate) = (log.election_state()?, voters.latest().voters.clone());
        let (quorum, actions) = Quorum::open(own, timeouts, electorate, stored, now, entropy.draw() as u32, &log);
        let mut controller = Controller {
            cluster_id,
            last_leader: quorum.leader(),
            quorum,
            first_high_watermark: None,
            log,
            voters,
            removed_at: None,
            leading: None,
            replayed,
            bootstrap,
            term: 0,
            resigned_at: Offset::ZERO,
            entropy,
            listener: config.listeners.controller_names.first().cloned().unwrap_or_default(),
            letters: Vec::new(),
            round: 0,
            told_leader: None,
            ways: BTreeMap::new(),
            flushing: false,
            unflushed: false,
            flushing_rests_until: None,
            refusal: None,
            fencing_rests_until: now.instant,
            failure: None,
            timed_out_heartbeats: 0,
            unclean_elections: 0,
            syncs: 0,
            sync_time: Duration::ZERO,
        };
        controller.perform(config, actions, now)?;
        Ok(controller)
    }

    /// Whether this node leads the metadata log, and so decides.
    pub fn is_active(&self) -> bool {
        self.leading.is_some()
    }

    /// Makes a decision about the cluster, with everything in it that was decided before. `None` while this node does not
    /// lead.
    pub fn decide<T>(
        &self,
        config: &BrokerConfig,
        decide: impl FnOnce(decide::Context<'_>, &mut Random<'_>) -> T,
    ) -> Option<T> {
        let leading = self.leading.as_ref()?;
        Some(decide(self.context(leading, config), &mut || self.entropy.draw()))
    }

    pub(crate) fn leader(&self) -> Option<NodeId> {
        self.quorum.leader()
    }

    pub(crate) fn quorum(&self) -> &Quorum {
        &self.quorum
    }

    fn address(&self, host: &str, port: u16) -> Address {
        Address { listener: self.listener.clone(), host: host.to_owned(), port }
    }

    /// Where a voter is reached.
    fn address_of(&self, node: NodeId) -> Option<Address> {
        let endpoints = &self.quorum.voters().get(node)?.endpoints;
        let ours = endpoints.iter().find(|endpoint| endpoint.listener == self.listener);
        ours.or(endpoints.first()).map(|endpoint| self.address(&endpoint.host, endpoint.port))
    }

    /// Where the leader is reached.
    fn leader_address(&self, leader: NodeId) -> Option<Address> {
        let told = self.told_leader.as_ref().filter(|(node, _)| *node == leader).map(|(_, address)| address.clone());
        self.address_of(leader).or(told)
    }

    pub(crate) fn log_start(&self) -> Offset {
        self.log.start_offset()
    }

    pub(crate) fn log_end(&self) -> Offset {
        self.log.end_offset()
    }

    pub(crate) fn log_bytes(&self) -> u64 {
        self.log.bytes()
    }

    /// Returns whether this node knows everything that the cluster had committed when the node started. What is older must not be
    /// acted on: by it, replicas that are needed today would be deleted.
    pub(crate) fn has_caught_up(&self) -> bool {
        self.first_high_watermark.is_some_and(|first| first <= self.log.high_watermark())
    }

    pub(crate) fn high_watermark(&self) -> Offset {
        self.log.high_watermark()
    }

    pub(crate) fn bytes_since_snapshot(&self) -> u64 {
        self.log.bytes_since_snapshot()
    }

    pub(crate) fn latest_snapshot(&self) -> Option<SnapshotId> {
        self.log.latest_snapshot_id()
    }

    pub(crate) fn log_folder(&self) -> PathBuf {
        self.log.folder().to_owned()
    }

    /// What a snapshot that ends here says of the quorum.
    pub(crate) fn snapshot_quorum(&self, end: Offset, last_record: Timestamp) -> ottla_metadata::snapshot::Quorum {
        let electorate = self.voters.as_of(end);
        // Voters that the log does not name belong to the configuration.
        let voters = (0 < electorate.kraft_version).then(|| voters_record(&electorate.voters));
        ottla_metadata::snapshot::Quorum { last_record, kraft_version: electorate.kraft_version, voters }
    }

    /// Hears of a new snapshot.
    pub(crate) fn on_snapshot(&mut self, id: SnapshotId, now: Now) {
        self.voters.forget_before(id.end);
        if let Err(error) = self.log.on_snapshot(id, now) {
            tracing::error!("remove what a snapshot of the metadata has taken up: {error}");
        }
    }

    pub(crate) fn next_deadline(&self) -> Option<Instant> {
        let sessions = self.leading.as_ref().and_then(|leading| leading.sessions.next_expiry());
        let sessions = sessions.map(|expiry| expiry.max(self.fencing_rests_until));
        let balance = self.leading.as_ref().and_then(|leading| leading.balance_at);
        let sweep = self.leading.as_ref().and_then(|leading| leading.sweep_at);
        let unclean = self.leading.as_ref().map(|leading| leading.unclean_at);
        let others = [self.flushing_rests_until, sessions, balance, unclean, sweep];
        let election = self.quorum.next_timeout().filter(|_| self.failure.is_none());
        election.into_iter().chain(others.into_iter().flatten()).min()
    }

    /// What the reply to the latest decision depends on, or why nothing came of the decision.
    fn saw(&mut self) -> Result<Saw, ErrorCode> {
        match self.refusal.take() {
            Some(code) => Err(code),
            None if self.failure.is_some() => Err(ErrorCode::NotController),
            None => Ok(Saw { until: self.log.end_offset(), term: self.term }),
        }
    }

    /// Ends: what was appended is synced.
    pub(crate) fn close(self, now: Now) -> Result<(), ottla_commit_log::FileError> {
        self.log.close(now)
    }

    /// What decisions look at.
    fn context<'a>(&'a self, leading: &'a Leading, config: &'a BrokerConfig) -> decide::Context<'a> {
        context_of(&leading.state, config, &self.cluster_id, self.voters.latest().kraft_version)
    }
}

fn context_of<'a>(
    state: &'a Metadata,
    config: &'a BrokerConfig,
    cluster_id: &'a str,
    kraft_version: i16,
) -> decide::Context<'a> {
    decide::Context { image: state.image(), config, cluster_id, kraft_version }
}

/// Who votes, as formatting, the latest snapshot and the log say, the later before the earlier; where none of them does, as
/// the configuration says. What formatting decided otherwise is added to `bootstrap`.
fn open_voters<F: Files>(
    log: &mut MetadataLog<F>,
    bootstrap: &mut Vec<Record>,
    configured: Voters,
) -> Result<VoterHistory, BootError> {
    let folder = log.folder().to_owned();
    let damaged = |error: String| BootError::Damaged(folder.clone(), error);
    let mut history = VoterHistory::beginning_with(Offset::NONE, 0, configured);
    if let Some(bytes) = log.read_snapshot(SnapshotId::BOOTSTRAP)? {
        let (records, quorum) =
            ottla_metadata::bootstrap::read_bootstrap(&bytes).map_err(|error| damaged(error.to_string()))?;
        if !records.is_empty() {
            *bootstrap = records;
        }
        if let Some(record) = &quorum.voters {
            let voters = voters_of(record, Offset::NONE);
            history = VoterHistory::beginning_with(Offset::NONE, quorum.kraft_version, voters);
        } else if history.latest().voters.is_empty() {
            history = VoterHistory::beginning_with(Offset::NONE, quorum.kraft_version, Voters::default());
        }
    }
    let mut from = log.start_offset();
    if let Some(id) = log.latest_snapshot_id() {
        let bytes = log.read_snapshot(id)?.unwrap_or_default();
        let quorum = ottla_metadata::snapshot::read_quorum(&bytes).map_err(|error| damaged(error.to_string()))?;
        if let Some(record) = &quorum.voters {
            let since = Offset(id.end.0 - 1);
            history = VoterHistory::beginning_with(since, quorum.kraft_version, voters_of(record, since));
        }
        from = id.end;
    }
    log.scan_controls(from, &mut |offset, control| history.note(offset, &control))?;
    Ok(history)
}
