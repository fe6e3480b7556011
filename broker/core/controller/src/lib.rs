//! The controller: this node's replica of the metadata log and, while it is the leader, the decisions that go into that
//! log.
//!
//! A caller reads the state with [`Controller::decide`] and passes the resulting records to [`Controller::append`].
//! That replays them immediately, so the next decision sees them, and returns a [`CommitPoint`]: the log position that must be
//! committed before the reply is sent. The crate `metadata` makes the decisions and `quorum` runs the elections; this
//! crate turns their output into file writes and requests. It runs on a dedicated thread ([`ControllerThread`]), so a
//! slow data disk never looks like a dead controller.
//!
//! Every node has a controller. On a broker-only node it is an observer, which replicates the log like a follower.
//!
//! Reading order: `lead` (the quorum's actions), `append` (writing decisions), `brokers` and `queries` (incoming
//! requests), `outbox`, `fetch` and `fetch_snapshot` (outgoing requests), `voters`, `membership` and `static_quorum`
//! (the voter set), `history` (leaders that lack committed records), `thread`, `metadata_log`, `evidence` and `snapshot`
//! (files). The rest of the node uses `open`, `replay` (committed records) and `client` (requests to the active controller),
//! through which `register` and `join` announce this controller. `audit` serves the audit trail.

mod append;
mod audit;
mod brokers;
mod changes;
mod client;
mod create_topics;
mod evidence;
mod fetch;
mod fetch_snapshot;
mod heartbeat_connections;
mod history;
mod join;
mod lead;
mod membership;
mod metadata_log;
mod metrics;
mod open;
mod outbox;
mod queries;
mod register;
mod replay;
mod snapshot;
mod snapshot_file;
mod static_quorum;
mod thread;
mod voters;

use std::collections::BTreeMap;
use std::sync::Arc;

use ottla_audit::Author;
use ottla_config::BrokerConfig;
use ottla_metadata::decide::place::Random;
use ottla_metadata::decide::{self, Record};
use ottla_metadata::token_index::TokenIndex;
use ottla_metadata::{Metadata, Sessions, SnapshotId};
use ottla_peers::ClusterView;
use ottla_peers::network::Address;
use ottla_quorum::{Quorum, ReplicaKey, Timeouts, Voters};
use ottla_vocabulary::{Instant, NodeId, Now, Offset, Timestamp};
use ottla_waiting::{Entropy, WallClock};
use ottla_wire::ErrorCode;

pub use self::audit::Changes;
pub use self::brokers::Replied;
pub use self::client::OWN_TIMEOUT;
pub use self::create_topics::log_creation_failures;
use self::evidence::{DIVERGED, NEW};
use self::heartbeat_connections::HeartbeatConnections;
use self::history::OutdatedLeader;
pub use self::membership::VoterChange;
use self::metadata_log::MetadataLog;
pub use self::metadata_log::{METADATA_TOPIC, METADATA_TOPIC_ID, MetadataLogError, metadata_partition};
pub use self::metrics::{ControllerMeters, LogCounts, QuorumMetrics};
use self::metrics::{Elections, Uncommitted};
use self::outbox::VoterRequest;
pub use self::queries::{MetadataFetch, MetadataRead, SnapshotPiece};
pub use self::thread::{ActiveController, ControllerThread, METADATA_DISK};
use self::voters::{VoterHistory, static_voters, voters_of};
pub use self::voters::{own_voter, voters_record};

/// The log position that a decision depends on. Its reply is valid once everything before `until` is committed in the
/// same term.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct CommitPoint {
    /// The end of the log after the decision.
    pub until: Offset,
    /// Which of this node's terms as leader the decision was made in.
    pub(crate) term: u64,
}

/// The controller of a node.
#[derive(Debug)]
pub struct Controller {
    cluster_id: String,
    quorum: Quorum,
    log: MetadataLog,
    voters: VoterHistory,
    /// When this node was last removed from the voters.
    removed_at: Option<Instant>,
    /// Set while this node is the leader.
    leading: Option<Leading>,
    /// A new leader continues from its image: the committed metadata that this node has replayed.
    view: Arc<ClusterView>,
    bootstrap: Vec<Record>,
    /// The high watermark that this node first learned from a leader, or reached as one.
    first_high_watermark: Option<Offset>,
    /// The number of times that this node has lost leadership.
    term: u64,
    /// The high watermark when it last lost leadership.
    resigned_at: Offset,
    entropy: Arc<Entropy>,
    /// The name of the controller listener, which determines how connections to controllers are secured.
    listener: String,
    /// Queued requests to other voters. Those of an earlier `round` are obsolete.
    outbox: Vec<VoterRequest>,
    round: u64,
    /// The leader's address from a fetch response, its announcement or its activation. The voter set may be unknown or outdated.
    reported_leader: Option<(NodeId, Address)>,
    /// The last known leader.
    last_leader: Option<NodeId>,
    /// When the latest fetch from a leader with our history began; `None` after an interruption.
    followed_at: Option<Instant>,
    outdated_leader: Option<OutdatedLeader>,
    has_explained_abstention: bool,
    connections: HeartbeatConnections,
    /// A flush is in progress.
    flushing: bool,
    /// Records were appended since the last flush began.
    unflushed: bool,
    /// No flush starts before this time, because the last one failed with a transient error.
    flush_paused_until: Option<Instant>,
    /// Why the last decision was not appended, if it was not. This error replaces its reply.
    refusal: Option<ErrorCode>,
    /// No broker is fenced before this time, because the last attempt could not be written.
    fencing_paused_until: Instant,
    wall_clock: WallClock,
    /// Set when the log can no longer be written. This node must then not lead.
    failure: Option<String>,
    /// The number of brokers fenced for an expired session, for metrics.
    pub(crate) timed_out_heartbeats: u64,
    /// The number of unclean leader elections, for metrics.
    unclean_elections: u64,
    change_log: changes::ChangeLog,
    /// The sender of the request that is being decided, if that is a client's.
    author: Option<Author>,
    counts: LogCounts,
    elections: Elections,
    meters: Arc<ControllerMeters>,
}

/// The state of an active controller. It is dropped with the leadership, because part of it may never be committed.
#[derive(Debug)]
struct Leading {
    /// The metadata, including uncommitted decisions.
    state: Metadata,
    /// The heartbeat sessions of brokers.
    sessions: Sessions,
    /// When the next preferred leader election is due.
    balance_at: Option<Instant>,
    /// When partitions without a leader are checked for an unclean election.
    unclean_at: Instant,
    /// When expired delegation tokens are removed next.
    sweep_at: Option<Instant>,
    /// When to give way to another voter, unless an append succeeds again.
    resign_at: Option<Instant>,
    token_index: TokenIndex,
    uncommitted: Uncommitted,
    /// The other voters of a static quorum, with the directories that their latest fetches named.
    static_voters: BTreeMap<NodeId, ReplicaKey>,
}

impl Controller {
    /// Reads the voter set from the log and joins the quorum. A sole voter is the leader when this returns.
    /// `bootstrap` has the records of `bootstrap.checkpoint`, if an older Kafka wrote that file.
    pub(crate) fn open(
        key: ReplicaKey,
        mut log: MetadataLog,
        mut bootstrap: Vec<Record>,
        view: Arc<ClusterView>,
        entropy: Arc<Entropy>,
        now: Now,
    ) -> Result<Controller, MetadataLogError> {
        let config = &*view.config();
        let own = own_voter(config, key);
        let voters = open_voters(&mut log, &mut bootstrap, static_voters(config, &own))?;
        let timeouts = Timeouts {
            election: config.quorum.election_timeout,
            fetch: config.quorum.fetch_timeout,
            election_backoff_max: config.quorum.election_backoff_max,
        };
        // A broker forgets the epoch of a leader with another history, which restored controllers may never reach.
        let stored = log.election_state()?.filter(|_| config.roles.controller || !log.evidence.is_marked(DIVERGED));
        let electorate = voters.latest().voters.clone();
        if config.roles.controller && log.end_offset() == Offset::ZERO && !electorate.is_only(&key) {
            log.evidence.mark(NEW)?;
        }
        let (quorum, actions) = Quorum::open(own, timeouts, electorate, stored, now, entropy.draw() as u32, &log);
        let mut controller = Controller {
            cluster_id: view.identity.cluster_id.clone(),
            last_leader: quorum.leader(),
            quorum,
            first_high_watermark: None,
            log,
            voters,
            removed_at: None,
            leading: None,
            view,
            bootstrap,
            term: 0,
            resigned_at: Offset::ZERO,
            entropy,
            listener: config.listeners.controller_names.first().cloned().unwrap_or_default(),
            outbox: Vec::new(),
            round: 0,
            reported_leader: None,
            followed_at: None,
            outdated_leader: None,
            has_explained_abstention: false,
            connections: HeartbeatConnections::default(),
            flushing: false,
            unflushed: false,
            flush_paused_until: None,
            refusal: None,
            fencing_paused_until: now.instant,
            wall_clock: WallClock::since(now),
            failure: None,
            timed_out_heartbeats: 0,
            unclean_elections: 0,
            change_log: changes::ChangeLog::default(),
            author: None,
            counts: LogCounts::default(),
            elections: Elections::default(),
            meters: Arc::new(ControllerMeters { snapshot_nanos: now.instant.nanos.into(), ..Default::default() }),
        };
        controller.perform(config, actions, now)?;
        Ok(controller)
    }

    /// Returns whether this is the active controller.
    pub fn is_active(&self) -> bool {
        self.leading.is_some()
    }

    /// Makes a decision on the state that includes all earlier decisions. Returns `None` unless this node is the
    /// leader.
    pub fn decide<T>(
        &self,
        config: &BrokerConfig,
        decide: impl FnOnce(decide::Context<'_>, &mut Random<'_>) -> T,
    ) -> Option<T> {
        let leading = self.leading.as_ref()?;
        Some(decide(self.context(leading, config), &mut || self.entropy.draw()))
    }

    fn address(&self, host: &str, port: u16) -> Address {
        Address { listener: self.listener.clone(), host: host.to_owned(), port }
    }

    /// Returns a voter's address.
    fn address_of(&self, node: NodeId) -> Option<Address> {
        let endpoints = &self.quorum.voters().get(node)?.endpoints;
        let ours = endpoints.iter().find(|endpoint| endpoint.listener == self.listener);
        ours.or(endpoints.first()).map(|endpoint| self.address(&endpoint.host, endpoint.port))
    }

    /// Returns the leader's address.
    fn leader_address(&self, leader: NodeId) -> Option<Address> {
        self.address_of(leader).or_else(|| self.reported_address(leader))
    }

    fn reported_address(&self, leader: NodeId) -> Option<Address> {
        self.reported_leader.as_ref().filter(|(node, _)| *node == leader).map(|(_, address)| address.clone())
    }

    /// Remembers an address that the leader has announced for itself.
    pub fn on_leader_address(&mut self, leader: NodeId, listener: &str, host: &str, port: u16) {
        if listener == self.listener {
            self.reported_leader = Some((leader, self.address(host, port)));
        }
    }

    /// Returns whether this node has everything that the cluster had committed when the node started. Acting on older
    /// metadata would delete replicas that are still needed.
    pub(crate) fn has_caught_up(&self) -> bool {
        self.first_high_watermark.is_some_and(|first| first <= self.log.high_watermark())
    }

    /// Returns the quorum state for a snapshot that ends at `end`.
    pub(crate) fn snapshot_quorum(&self, end: Offset, last_record: Timestamp) -> ottla_metadata::snapshot::Quorum {
        let electorate = self.voters.as_of(end);
        // Static voters come from the configuration and are not written.
        let voters = (0 < electorate.kraft_version).then(|| voters_record(&electorate.voters));
        ottla_metadata::snapshot::Quorum { last_record, kraft_version: electorate.kraft_version, voters }
    }

    /// Registers a new local snapshot.
    pub(crate) fn on_snapshot(&mut self, id: SnapshotId, now: Now) {
        self.voters.forget_before(id.end);
        let retained = self.snapshots_retained();
        if let Err(error) = self.log.on_snapshot(id, retained, now) {
            tracing::error!("cannot delete the files that a metadata snapshot replaces: {error}");
        }
    }

    pub(crate) fn next_deadline(&self) -> Option<Instant> {
        let of_leader = self.leading.iter().flat_map(|leading| {
            let fencing = leading.sessions.next_expiry().map(|expiry| expiry.max(self.fencing_paused_until));
            [fencing, leading.balance_at, Some(leading.unclean_at), leading.sweep_at, leading.resign_at]
        });
        let election = self.quorum.next_timeout().filter(|_| self.failure.is_none());
        of_leader.chain([election, self.flush_paused_until]).flatten().min()
    }

    /// Returns the log position that the latest decision depends on, or why it was not appended.
    fn commit_point(&mut self) -> Result<CommitPoint, ErrorCode> {
        match self.refusal.take() {
            Some(code) => Err(code),
            None if self.failure.is_some() => Err(ErrorCode::NotController),
            None => Ok(CommitPoint { until: self.log.end_offset(), term: self.term }),
        }
    }

    /// Returns the context for decisions.
    fn context<'a>(&'a self, leading: &'a Leading, config: &'a BrokerConfig) -> decide::Context<'a> {
        context_of(&leading.state, &leading.sessions, config, &self.cluster_id, self.voters.latest().kraft_version)
    }
}

fn context_of<'a>(
    state: &'a Metadata,
    sessions: &'a Sessions,
    config: &'a BrokerConfig,
    cluster_id: &'a str,
    kraft_version: i16,
) -> decide::Context<'a> {
    decide::Context {
        image: state.image(),
        config,
        cluster_id,
        kraft_version,
        used_percents: sessions.used_percents(),
        memory_limits: sessions.memory_limits(),
    }
}

/// Reads the voter set from the bootstrap snapshot, the latest snapshot and the log; later sources override earlier
/// ones, and the configuration is the fallback. The records of the bootstrap snapshot, if any, replace `bootstrap`.
fn open_voters(
    log: &mut MetadataLog,
    bootstrap: &mut Vec<Record>,
    configured: Voters,
) -> Result<VoterHistory, MetadataLogError> {
    let folder = log.folder.clone();
    let damaged = |error: String| MetadataLogError::Damaged(folder.clone(), error);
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
