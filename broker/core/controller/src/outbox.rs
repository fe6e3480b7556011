//! Requests to other voters: Vote, BeginQuorumEpoch and EndQuorumEpoch. The controller queues them; tasks send them and
//! pass the responses back as events.
//!
//! A request is retried until it is answered, or until a later round or a new leader makes it obsolete. Otherwise a
//! voter that is still starting would cost a whole election timeout.

use std::sync::Arc;

use ottla_peers::network::Address;
use ottla_peers::{PeerError, Peers};
use ottla_quorum::{Action, EpochState, Event, LogEnd, Refusal, ReplicaKey, VoteAnswer};
use ottla_vocabulary::{Duration, LeaderEpoch, NodeId};
use ottla_wire::{
    BeginQuorumEpochRequest, BeginQuorumEpochResponse, EndQuorumEpochRequest, EndQuorumEpochResponse, ErrorCode,
    VoteRequest, VoteResponse, begin_quorum_epoch_request, end_quorum_epoch_request, vote_request,
};

use crate::metadata_log::METADATA_TOPIC;
use crate::{Controller, ControllerThread};

/// The first version of Vote with pre-votes, from Kafka 4.0.
const PRE_VOTE: i16 = 2;

/// A request to a voter.
#[derive(Clone, Debug)]
pub(crate) struct VoterRequest {
    /// The round that it belongs to.
    pub(crate) round: u64,
    to: ReplicaKey,
    address: Address,
    cluster_id: String,
    from: ReplicaKey,
    own_address: Option<Address>,
    content: Content,
}

#[derive(Clone, Debug)]
enum Content {
    Vote { epoch: LeaderEpoch, last: LogEnd, pre_vote: bool },
    BeginEpoch { epoch: LeaderEpoch },
    EndEpoch { epoch: LeaderEpoch, successors: Vec<ReplicaKey> },
}

impl Controller {
    /// Queues the request that an action of the quorum asks for. Voters without a known address are skipped.
    pub(crate) fn queue_request(&mut self, action: Action) {
        let (to, content) = match action {
            Action::SendVote { to, epoch, last, pre_vote } => (to, Content::Vote { epoch, last, pre_vote }),
            Action::SendBeginEpoch { to, epoch } => (to, Content::BeginEpoch { epoch }),
            Action::SendEndEpoch { to, epoch, successors } => (to, Content::EndEpoch { epoch, successors }),
            _ => return,
        };
        let Some(address) = self.address_of(to.id) else { return };
        let (cluster_id, from) = (self.cluster_id.clone(), self.quorum.own_key());
        self.outbox.push(VoterRequest {
            round: self.round,
            to,
            address,
            cluster_id,
            from,
            own_address: self.leader_address(from.id),
            content,
        });
    }
}

impl ControllerThread {
    /// Sends a request until it is answered or obsolete.
    pub(crate) async fn send(self: Arc<Self>, request: VoterRequest) {
        while self.term.read(|term| term.round == request.round) {
            let (timeout, backoff) = {
                let quorum = &self.view.config().quorum;
                (quorum.request_timeout, quorum.retry_backoff)
            };
            match request.send(&self.quorum_peers, timeout).await {
                Ok(event) => {
                    self.submit(move |controller, config, now| controller.on_event(config, event, now)).await;
                    return;
                }
                Err(error) => {
                    tracing::debug!(to = request.to.id.0, address = %request.address, "a request to another voter failed: {error}");
                    self.disks.sleep(backoff).await;
                }
            }
        }
    }
}

impl VoterRequest {
    /// Sends the request once, and returns the response as an event for the quorum.
    async fn send(&self, peers: &Peers, timeout: Duration) -> Result<Event, PeerError> {
        match &self.content {
            Content::Vote { epoch, last, pre_vote } => {
                let (request, version_min) =
                    (self.vote(*epoch, *last, *pre_vote), if *pre_vote { PRE_VOTE } else { 0 });
                let answer = match peers.send_at_least(&self.address, &request, version_min, timeout).await {
                    Err(PeerError::Unserved(_)) if *pre_vote => return Ok(self.presumed_pre_vote(*epoch)),
                    answer => answer?,
                };
                let response: VoteResponse<'_> = answer.read()?;
                let partition_data = response.topics.iter().next().and_then(|topic| topic.partitions.iter().next());
                let partition_data =
                    partition_data.ok_or(PeerError::Refused(ErrorCode::from_code(response.error_code)))?;
                let epoch_state = epoch_state_of(partition_data.leader_id, partition_data.leader_epoch);
                let answer = VoteAnswer {
                    epoch_state,
                    granted: partition_data.vote_granted,
                    refusal: Refusal::of_code(partition_data.error_code),
                };
                Ok(Event::VoteAnswer { from: self.to.id, answer })
            }
            Content::BeginEpoch { epoch } => {
                let answer = peers.send(&self.address, &self.begin_epoch(*epoch), timeout).await?;
                let response: BeginQuorumEpochResponse<'_> = answer.read()?;
                let partition_data = response.topics.iter().next().and_then(|topic| topic.partitions.iter().next());
                let partition_data =
                    partition_data.ok_or(PeerError::Refused(ErrorCode::from_code(response.error_code)))?;
                let epoch_state = epoch_state_of(partition_data.leader_id, partition_data.leader_epoch);
                Ok(Event::EpochAnswer { epoch_state, refusal: Refusal::of_code(partition_data.error_code) })
            }
            Content::EndEpoch { epoch, successors } => {
                let answer = peers.send(&self.address, &self.end_epoch(*epoch, successors), timeout).await?;
                let response: EndQuorumEpochResponse<'_> = answer.read()?;
                let partition_data = response.topics.iter().next().and_then(|topic| topic.partitions.iter().next());
                let partition_data =
                    partition_data.ok_or(PeerError::Refused(ErrorCode::from_code(response.error_code)))?;
                let epoch_state = epoch_state_of(partition_data.leader_id, partition_data.leader_epoch);
                Ok(Event::EpochAnswer { epoch_state, refusal: Refusal::of_code(partition_data.error_code) })
            }
        }
    }

    /// Returns the consent of a voter that cannot be asked for a pre-vote, so that the real vote decides. It never counts
    /// as a real vote, because a candidate has a higher epoch.
    fn presumed_pre_vote(&self, epoch: LeaderEpoch) -> Event {
        let answer = VoteAnswer { epoch_state: EpochState { epoch, leader: None }, granted: true, refusal: None };
        Event::VoteAnswer { from: self.to.id, answer }
    }

    fn vote(&self, epoch: LeaderEpoch, last: LogEnd, pre_vote: bool) -> VoteRequest<'_> {
        let partition = vote_request::PartitionData {
            partition_index: 0,
            replica_epoch: epoch.0,
            replica_id: self.from.id.0,
            replica_directory_id: self.from.directory,
            voter_directory_id: self.to.directory,
            last_offset_epoch: last.epoch.0,
            last_offset: last.offset.0,
            pre_vote,
        };
        let partitions = vec![partition].into();
        let topic = vote_request::TopicData { topic_name: METADATA_TOPIC.into(), partitions };
        VoteRequest { cluster_id: self.cluster_id(), voter_id: self.to.id.0, topics: vec![topic].into() }
    }

    fn begin_epoch(&self, epoch: LeaderEpoch) -> BeginQuorumEpochRequest<'_> {
        let partition = begin_quorum_epoch_request::PartitionData {
            partition_index: 0,
            voter_directory_id: self.to.directory,
            leader_id: self.from.id.0,
            leader_epoch: epoch.0,
        };
        let partitions = vec![partition].into();
        let topic = begin_quorum_epoch_request::TopicData { topic_name: METADATA_TOPIC.into(), partitions };
        BeginQuorumEpochRequest {
            cluster_id: self.cluster_id(),
            voter_id: self.to.id.0,
            topics: vec![topic].into(),
            // A voter that was down may know only an earlier address.
            leader_endpoints: self
                .own_address
                .iter()
                .map(|address| begin_quorum_epoch_request::LeaderEndpoint {
                    name: address.listener.as_str().into(),
                    host: address.host.as_str().into(),
                    port: address.port,
                })
                .collect(),
        }
    }

    fn end_epoch(&self, epoch: LeaderEpoch, successors: &[ReplicaKey]) -> EndQuorumEpochRequest<'_> {
        let candidate = |key: &ReplicaKey| end_quorum_epoch_request::ReplicaInfo {
            candidate_id: key.id.0,
            candidate_directory_id: key.directory,
        };
        let partition = end_quorum_epoch_request::PartitionData {
            partition_index: 0,
            leader_id: self.from.id.0,
            leader_epoch: epoch.0,
            preferred_successors: successors.iter().map(|key| key.id.0).collect(),
            preferred_candidates: successors.iter().map(candidate).collect(),
        };
        let partitions = vec![partition].into();
        let topic = end_quorum_epoch_request::TopicData { topic_name: METADATA_TOPIC.into(), partitions };
        EndQuorumEpochRequest {
            cluster_id: self.cluster_id(),
            topics: vec![topic].into(),
            ..EndQuorumEpochRequest::default()
        }
    }

    fn cluster_id(&self) -> Option<std::borrow::Cow<'_, str>> {
        Some(self.cluster_id.as_str().into())
    }
}

/// Converts the leader and epoch of a response.
pub(crate) fn epoch_state_of(leader: i32, epoch: i32) -> EpochState {
    EpochState { epoch: LeaderEpoch(epoch), leader: Some(NodeId(leader)).filter(|leader| 0 <= leader.0) }
}
