//! Replicates the metadata log from its leader, as a follower or as an observer.
//!
//! One fetch is in flight at a time. The fetch offset of a voter counts towards the high watermark, so a controller
//! syncs its log before it fetches again. Brokers do not count, and do not wait for the disk.

use std::sync::Arc;

use ottla_config::BrokerConfig;
use ottla_metadata::SnapshotId;
use ottla_peers::network::Address;
use ottla_peers::{PeerAnswer, PeerError};
use ottla_quorum::{EpochState, Event, FetchAnswer, LogEnd, LogView, Refusal, Role};
use ottla_records::BatchHeader;
use ottla_vocabulary::{Duration, Instant, LeaderEpoch, NodeId, Now, Offset};
use ottla_waiting::{Work, before};
use ottla_wire::fetch_request::{FetchPartition, FetchTopic, ReplicaState};
use ottla_wire::fetch_response::PartitionData;
use ottla_wire::{ErrorCode, FetchRequest, FetchResponse, Records};

use crate::fetch_snapshot::SnapshotNotFetched;
use crate::history::{Comparison, compare};
use crate::metadata_log::{METADATA_TOPIC, METADATA_TOPIC_ID};
use crate::outbox::epoch_state_of;
use crate::thread::TURNS_ONLY;
use crate::{Controller, ControllerThread, METADATA_DISK, MetadataLogError, VoterHistory, voters_of};

/// How long the leader may hold a fetch without new data, as in Kafka. It must stay well below the fetch timeout, after
/// which a voter presumes its leader dead.
const WAIT_MAX: Duration = Duration::from_millis(500);

/// The delay after an error that is unlikely to clear soon.
const ERROR_BACKOFF: Duration = Duration::from_secs(1);

/// A fetch and its destination.
pub(crate) struct Fetch {
    pub(crate) to: Address,
    pub(crate) end: LogEnd,
    pub(crate) epoch: LeaderEpoch,
    /// Set if the fetch asks for our last committed batch, to compare it with the leader's.
    compared: Option<BatchHeader>,
    began: Instant,
    request: FetchRequest<'static>,
}

/// The next step of the fetch loop.
pub(crate) enum Wanted {
    Fetch(Box<Fetch>),
    /// Wait for another leader: this node leads, or is a voter without a known leader.
    Nothing,
    /// Wait until the log is synced.
    Later,
}

/// What to do after a response.
pub(crate) enum Next {
    Fetch,
    /// Fetch from the same address, whose node has passed the comparison.
    Resume,
    /// Fetch a snapshot, because the leader's log begins later.
    Snapshot(SnapshotId),
    /// Retry after this time.
    RetryAfter(Duration),
}

impl ControllerThread {
    /// Fetches until the controller has stopped.
    pub async fn keep_fetching(self: Arc<Self>) {
        // The number of consecutive failures, and whether the last request was one.
        let (mut failures, mut has_failed) = (0, false);
        loop {
            let seen = self.tail.read(|tail| tail.epoch_state);
            let wanted = self.submit(move |controller, config, now| {
                controller.followed_at = controller.followed_at.filter(|_| !has_failed);
                controller.next_fetch(config, failures, now)
            });
            let wanted = wanted.await;
            let changed = self.tail.until(TURNS_ONLY, |tail, _| (tail.epoch_state != seen).then_some(()));
            let fetch = match wanted {
                Some(Wanted::Fetch(fetch)) => fetch,
                Some(Wanted::Nothing) => {
                    changed.await;
                    continue;
                }
                Some(Wanted::Later) => {
                    self.disks.sleep(self.view.config().quorum.retry_backoff).await;
                    continue;
                }
                None => return, // the controller has stopped
            };
            // A fetch from a hanging leader is abandoned as soon as another leader is known.
            let Some(next) = before(changed, self.fetch(*fetch)).await else { continue };
            (failures, has_failed) = match next {
                Next::RetryAfter(_) => (failures + 1, true),
                Next::Resume => (failures, false),
                Next::Fetch | Next::Snapshot(_) => (0, false),
            };
            if let Next::RetryAfter(time) = next {
                self.disks.sleep(time).await;
            }
        }
    }

    async fn fetch(self: &Arc<Self>, fetch: Fetch) -> Next {
        let (timeout, backoff) = {
            let quorum = &self.view.config().quorum;
            (quorum.request_timeout, quorum.retry_backoff)
        };
        let answer = match self.quorum_peers.send(&fetch.to, &fetch.request, timeout).await {
            Ok(answer) => answer,
            Err(error) => {
                tracing::debug!(from = %fetch.to, "fetch the metadata log: {error}");
                if let PeerError::Lost(_) = error {
                    self.submit(|controller, config, now| controller.on_event(config, Event::LeaderLost, now)).await;
                }
                return Next::RetryAfter(backoff);
            }
        };
        let (to, epoch) = (fetch.to.clone(), fetch.epoch);
        let taken =
            self.submit(move |controller, config, now| controller.on_fetched(config, &fetch, &answer, now)).await;
        match taken.unwrap_or(Next::RetryAfter(backoff)) {
            Next::Snapshot(id) => match self.fetch_snapshot(to, epoch, id).await {
                Ok(()) => Next::Fetch,
                Err(error) => {
                    tracing::warn!("fetch a snapshot of the metadata: {error}");
                    self.submit(|controller, _, _| controller.log.abandon_snapshot()).await;
                    let is_lasting = matches!(error, SnapshotNotFetched::File(_) | SnapshotNotFetched::Log(_));
                    Next::RetryAfter(if is_lasting { ERROR_BACKOFF } else { backoff })
                }
            },
            next => {
                // Waits for a pending sync, if there is one: work of the same kind runs in order.
                self.disks.later(METADATA_DISK, Work::Sync, || ()).await;
                next
            }
        }
    }
}

impl Controller {
    /// Returns the next fetch. After failures, an observer asks other nodes for the leader.
    pub(crate) fn next_fetch(&mut self, config: &BrokerConfig, failures: usize, now: Now) -> Wanted {
        let votes = self.quorum.is_voter();
        if self.failure.is_some() || self.quorum.is_leader() {
            return Wanted::Nothing;
        }
        if config.roles.controller && self.log.synced_end() < self.log.end_offset() {
            return Wanted::Later;
        }
        let leader = match self.quorum.role() {
            // The record of the leader's new address can only be fetched from that address.
            Role::Follower(follower) if votes && failures % 2 == 1 => {
                self.reported_address(follower.leader).or_else(|| self.address_of(follower.leader))
            }
            Role::Follower(follower) if votes || failures == 0 => self.leader_address(follower.leader),
            _ if votes => return Wanted::Nothing,
            _ => None,
        };
        let Some(to) = leader.or_else(|| self.discovery_target(config, failures)) else { return Wanted::Nothing };
        let (end, epoch, own) = (self.log.end(), self.quorum.epoch(), self.quorum.own_key());
        let compared = self.batch_to_compare(config, now.instant);
        let from = compared.map_or(end, |batch| LogEnd::new(batch.partition_leader_epoch, batch.base_offset));
        let partition = FetchPartition {
            partition: 0,
            current_leader_epoch: epoch.0,
            fetch_offset: from.offset.0,
            last_fetched_epoch: from.epoch.0,
            partition_max_bytes: i32::MAX,
            replica_directory_id: own.directory,
            high_watermark: self.quorum.high_watermark().unwrap_or(Offset::NONE).0,
            ..FetchPartition::default()
        };
        let topic = FetchTopic {
            topic: METADATA_TOPIC.into(),
            topic_id: METADATA_TOPIC_ID.0,
            partitions: vec![partition].into(),
        };
        let request = FetchRequest {
            cluster_id: Some(self.cluster_id.clone().into()),
            replica_state: ReplicaState { replica_id: own.id.0, replica_epoch: -1 },
            max_wait_ms: WAIT_MAX.as_millis() as i32,
            max_bytes: i32::try_from(config.quorum.fetch_bytes_max).unwrap_or(i32::MAX),
            topics: vec![topic].into(),
            ..FetchRequest::default()
        };
        Wanted::Fetch(Box::new(Fetch { to, end, epoch, compared, began: now.instant, request }))
    }

    /// Returns a node that may know the leader, a different one for each attempt.
    fn discovery_target(&self, config: &BrokerConfig, attempt: usize) -> Option<Address> {
        let own = self.quorum.own_key().id;
        let voters = self.quorum.voters().iter().filter(|voter| voter.key.id != own);
        let voters = voters.filter_map(|voter| self.address_of(voter.key.id));
        let servers = config.quorum.bootstrap_servers.iter().map(|server| self.address(&server.host, server.port));
        let mut known: Vec<Address> = voters.chain(servers).collect();
        known.dedup();
        (!known.is_empty()).then(|| known.swap_remove(attempt % known.len()))
    }

    /// Handles the response to a fetch.
    pub(crate) fn on_fetched(&mut self, config: &BrokerConfig, fetch: &Fetch, answer: &PeerAnswer, now: Now) -> Next {
        let response: FetchResponse<'_> = match answer.read() {
            Ok(response) => response,
            Err(error) => {
                tracing::warn!(from = %fetch.to, "fetch the metadata log: {error}");
                return Next::RetryAfter(ERROR_BACKOFF);
            }
        };
        let partition_data = response.responses.iter().next().and_then(|topic| topic.partitions.iter().next());
        let Some(partition_data) = partition_data else {
            let code = ErrorCode::from_code(response.error_code);
            tracing::warn!(from = %fetch.to, "the fetch of the metadata log was refused: {}", code.name());
            return Next::RetryAfter(ERROR_BACKOFF);
        };
        let epoch_state =
            epoch_state_of(partition_data.current_leader.leader_id, partition_data.current_leader.leader_epoch);
        for node in &response.node_endpoints {
            if let Some(port) =
                u16::try_from(node.port).ok().filter(|_| epoch_state.leader == Some(NodeId(node.node_id)))
            {
                self.reported_leader = Some((NodeId(node.node_id), self.address(&node.host, port)));
            }
        }
        let refusal = Refusal::of_code(partition_data.error_code);
        let follows = matches!(self.quorum.role(), Role::Follower(follower) if Some(follower.leader) == epoch_state.leader)
            && self.quorum.epoch() == epoch_state.epoch
            && self.log.end() == fetch.end
            && refusal.is_none();
        if refusal == Some(Refusal::UnknownLeaderEpoch) {
            self.on_older_epoch(config, &fetch.to, epoch_state, now.instant);
        }
        match fetch.compared {
            Some(own) if follows => self.on_compared(config, compare(&own, &partition_data), epoch_state, now),
            None if follows => {
                (self.followed_at, self.outdated_leader) = (Some(fetch.began), None);
                if 0 <= partition_data.high_watermark {
                    self.view.on_committed(Offset(partition_data.high_watermark), Some(fetch.began), now.instant);
                }
                self.on_records(config, &partition_data, epoch_state, now)
            }
            _ => {
                let known = (self.quorum.epoch(), self.quorum.leader());
                let answer = FetchAnswer { epoch_state, refusal, high_watermark: None, diverging: None };
                self.on_event(config, Event::FetchAnswer(answer), now);
                // Nodes that do not lead respond immediately, so wait before asking again unless a leader was learned.
                let is_new = known != (self.quorum.epoch(), self.quorum.leader());
                if refusal.is_some() && !is_new { Next::RetryAfter(config.quorum.retry_backoff) } else { Next::Fetch }
            }
        }
    }

    /// Handles the leader's response to a fetch of our last committed batch.
    fn on_compared(&mut self, config: &BrokerConfig, found: Comparison, epoch_state: EpochState, now: Now) -> Next {
        match found {
            Comparison::Passed => {
                let alive = FetchAnswer { epoch_state, refusal: None, high_watermark: None, diverging: None };
                self.on_event(config, Event::FetchAnswer(alive), now);
                self.followed_at = Some(now.instant);
                return Next::Resume;
            }
            Comparison::Failed => drop(self.diverge()),
            Comparison::Repeat => {}
        }
        Next::RetryAfter(config.quorum.retry_backoff)
    }

    /// Handles the leader's response to a fetch from our log end.
    fn on_records(
        &mut self,
        config: &BrokerConfig,
        partition_data: &PartitionData<'_>,
        epoch_state: EpochState,
        now: Now,
    ) -> Next {
        if let Some(Records::Bytes(records)) = partition_data.records.filter(|records| !records.is_empty())
            && let Err(error) = self.append_fetched(config, records, now)
        {
            tracing::error!("append to the metadata log: {error}");
            return Next::RetryAfter(ERROR_BACKOFF);
        }
        let (end, epoch) =
            (Offset(partition_data.snapshot_id.end_offset), LeaderEpoch(partition_data.snapshot_id.epoch));
        let needs_snapshot = Offset::ZERO < end && LeaderEpoch(0) <= epoch;
        let high_watermark = Offset(partition_data.high_watermark);
        // A leader reports a high watermark only once it knows everything that is committed. The local log may be far
        // behind it.
        if Offset::ZERO <= high_watermark {
            self.first_high_watermark.get_or_insert(high_watermark);
        }
        // The leader's high watermark is valid here only if the logs agree.
        let high_watermark = Some(high_watermark).filter(|offset| !needs_snapshot && Offset::ZERO <= *offset);
        let diverging = &partition_data.diverging_epoch;
        let diverging = LogEnd::new(LeaderEpoch(diverging.epoch), Offset(diverging.end_offset));
        let answer = FetchAnswer {
            epoch_state,
            refusal: None,
            high_watermark,
            diverging: Some(diverging).filter(|diverging| LeaderEpoch(0) <= diverging.epoch),
        };
        self.on_event(config, Event::FetchAnswer(answer), now);
        if needs_snapshot { Next::Snapshot(SnapshotId { end, epoch }) } else { Next::Fetch }
    }

    /// Appends fetched records. A disk error stops this controller, unless it is transient.
    fn append_fetched(&mut self, config: &BrokerConfig, records: &[u8], now: Now) -> Result<(), MetadataLogError> {
        let (mut names_voters, voters, end) = (false, &mut self.voters, self.log.end_offset());
        let appended = self.log.append_replicated(records, now, &mut |offset, control| {
            names_voters = true;
            voters.note(offset, &control);
        });
        if let Err(error) = &appended {
            let may_be_transient = !matches!(error, MetadataLogError::File(error) if !error.may_be_transient());
            if !may_be_transient || self.log.has_failed() {
                self.fail(&error.to_string());
                return appended;
            }
        }
        if names_voters {
            self.on_voters(config, now);
        }
        // Also after a transient error: a controller does not fetch again until all of its log is synced.
        if end < self.log.end_offset() {
            self.counts.fetched_records += (self.log.end_offset().0 - end.0).unsigned_abs();
            self.on_appended(config, now);
        }
        appended
    }

    /// Schedules a sync after an append, or for a broker reports the new log end at once.
    fn on_appended(&mut self, config: &BrokerConfig, now: Now) {
        if config.roles.controller {
            self.unflushed = true;
        } else {
            self.on_event(config, Event::Synced { end: self.log.end_offset() }, now);
        }
    }

    /// Returns whether this node follows the leader of this epoch.
    pub(crate) fn follows_in(&self, epoch: LeaderEpoch) -> bool {
        self.quorum.epoch() == epoch && matches!(self.quorum.role(), Role::Follower(_))
    }

    /// Restarts the log at the end of a fetched snapshot.
    pub(crate) fn on_snapshot_fetched(
        &mut self,
        config: &BrokerConfig,
        id: SnapshotId,
        bytes: &[u8],
        now: Now,
    ) -> Result<(), MetadataLogError> {
        let read = ottla_metadata::snapshot::read_quorum(bytes);
        let quorum = read.map_err(|error| MetadataLogError::Damaged(self.log.folder.clone(), error.to_string()))?;
        self.log.continue_after(id, now)?;
        if let Some(record) = &quorum.voters {
            let since = Offset(id.end.0 - 1);
            self.voters = VoterHistory::beginning_with(since, quorum.kraft_version, voters_of(record, since));
            self.on_voters(config, now);
        }
        self.on_appended(config, now);
        Ok(())
    }
}
