//! Cluster membership: lists nodes, reassigns partitions between them, and removes them.

use std::collections::{BTreeMap, BTreeSet};
use std::num::NonZeroU64;

use ottla_vocabulary::{Duration, NodeId, Offset, Timestamp, Uuid};
use ottla_wire::alter_partition_reassignments_request::{
    AlterPartitionReassignmentsRequest, ReassignablePartition, ReassignableTopic,
};
use ottla_wire::describe_quorum_request::{DescribeQuorumRequest, PartitionData, TopicData};
use ottla_wire::describe_quorum_response::ReplicaState;
use ottla_wire::{
    AlterPartitionReassignmentsResponse, Array, DescribeClusterRequest, DescribeClusterResponse,
    DescribeQuorumResponse, ErrorCode, ListPartitionReassignmentsRequest, ListPartitionReassignmentsResponse,
    RemoveRaftVoterRequest, RemoveRaftVoterResponse, UnregisterBrokerRequest, UnregisterBrokerResponse,
    UnregisterControllerRequest, UnregisterControllerResponse,
};

use super::{Admin, check, unanswered};
use crate::error::ClientError;

/// The topic of the metadata log.
const METADATA_TOPIC: &str = "__cluster_metadata";

/// A registered broker.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Broker {
    /// Its id.
    pub id: NodeId,
    /// Its rack.
    pub rack: Option<String>,
    /// Whether it is fenced: it is down, starting or shutting down.
    pub is_fenced: bool,
}

/// A partition by its topic and number.
pub type PartitionName = (String, i32);

/// The metadata quorum.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Quorum {
    /// The active controller.
    pub leader: Option<NodeId>,
    /// The voters by node id.
    pub voters: BTreeMap<NodeId, Voter>,
}

/// A voter of the metadata quorum.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Voter {
    /// The id of its metadata directory.
    pub directory: Uuid,
    /// The time since it was last caught up with the leader.
    pub behind: Duration,
}

/// The metadata log as the active controller sees it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct MetadataLog {
    /// The active controller.
    pub leader: Option<NodeId>,
    /// Its epoch.
    pub epoch: i32,
    /// The offset up to which the log is committed.
    pub high_watermark: Offset,
    /// The voters, then the observers.
    pub replicas: Vec<MetadataReplica>,
}

/// A node that copies the metadata log.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct MetadataReplica {
    /// Its id.
    pub id: NodeId,
    /// The id of its metadata directory.
    pub directory: Uuid,
    /// Whether it votes. Other nodes only observe.
    pub is_voter: bool,
    /// Its log end offset; negative if the leader does not know.
    pub end: Offset,
    /// When it last fetched; negative if the leader does not know.
    pub fetched: Timestamp,
    /// When it was last caught up with the leader; negative if the leader does not know.
    pub caught_up: Timestamp,
}

/// A partition whose replicas are being replaced.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Reassignment {
    /// All current replicas, the old and the new ones.
    pub replicas: Vec<NodeId>,
    /// The replicas that are being added.
    pub adding: Vec<NodeId>,
    /// The replicas that are removed at the end.
    pub removing: Vec<NodeId>,
}

/// The options of a reassignment.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct MoveOptions {
    /// An upper bound in bytes per second for each broker that copies these partitions. It ends with their moves.
    /// Apache's brokers and controllers ignore it.
    pub rate_max: Option<NonZeroU64>,
    /// Whether a move that would change the replication factor is rejected (KIP-860). Older clusters do not check.
    pub keeps_factor: bool,
}

impl Admin {
    /// Returns whether the connected broker has the protocol of Kafka 4.0 or later.
    ///
    /// # Errors
    /// See [`ClientError`].
    pub async fn is_at_least_kafka_4(&mut self) -> Result<bool, ClientError> {
        Ok(self.connection.socket().await?.serves::<DescribeClusterRequest>(2))
    }

    /// Returns all registered brokers. Clusters before 4.0 omit fenced brokers.
    ///
    /// # Errors
    /// See [`ClientError`].
    pub async fn registered_brokers(&mut self) -> Result<Vec<Broker>, ClientError> {
        let include_fenced_brokers = self.is_at_least_kafka_4().await?;
        let answer =
            self.connection.call(&DescribeClusterRequest { include_fenced_brokers, ..Default::default() }).await?;
        let response: DescribeClusterResponse<'_> = answer.read()?;
        check("DescribeCluster", response.error_code, response.error_message.as_deref())?;
        let brokers = response.brokers.iter().map(|broker| Broker {
            id: NodeId(broker.broker_id),
            rack: broker.rack.map(|rack| rack.into_owned()),
            is_fenced: broker.is_fenced,
        });
        Ok(brokers.collect())
    }

    /// Returns the leader and the voters of the metadata quorum.
    ///
    /// # Errors
    /// See [`ClientError`].
    pub async fn quorum(&mut self) -> Result<Quorum, ClientError> {
        let log = self.metadata_log().await?;
        let voters = log.replicas.iter().filter(|replica| replica.is_voter);
        // The leader reports itself as caught up at the time of its response.
        let now = voters.clone().map(|voter| voter.caught_up.0).max().unwrap_or(0);
        let voters = voters.map(|voter| {
            let behind = Duration::from_millis(u64::try_from(now.saturating_sub(voter.caught_up.0)).unwrap_or(0));
            (voter.id, Voter { directory: voter.directory, behind })
        });
        Ok(Quorum { leader: log.leader, voters: voters.collect() })
    }

    /// Returns how far each node has copied the metadata log.
    ///
    /// # Errors
    /// See [`ClientError`].
    pub async fn metadata_log(&mut self) -> Result<MetadataLog, ClientError> {
        let partitions = vec![PartitionData { partition_index: 0 }].into();
        let topic = TopicData { topic_name: METADATA_TOPIC.into(), partitions };
        let answer = self.connection.call(&DescribeQuorumRequest { topics: vec![topic].into() }).await?;
        let response: DescribeQuorumResponse<'_> = answer.read()?;
        check("DescribeQuorum", response.error_code, response.error_message.as_deref())?;
        let partition = response.topics.iter().find_map(|topic| topic.partitions.iter().next());
        let partition = partition.ok_or_else(|| unanswered("DescribeQuorum"))?;
        check("DescribeQuorum", partition.error_code, partition.error_message.as_deref())?;
        let replica = |state: ReplicaState, is_voter| MetadataReplica {
            id: NodeId(state.replica_id),
            directory: state.replica_directory_id,
            is_voter,
            end: Offset(state.log_end_offset),
            fetched: Timestamp(state.last_fetch_timestamp),
            caught_up: Timestamp(state.last_caught_up_timestamp),
        };
        let voters = partition.current_voters.iter().map(|state| replica(state, true));
        Ok(MetadataLog {
            leader: Some(NodeId(partition.leader_id)).filter(|leader| 0 <= leader.0),
            epoch: partition.leader_epoch,
            high_watermark: Offset(partition.high_watermark),
            replicas: voters.chain(partition.observers.iter().map(|state| replica(state, false))).collect(),
        })
    }

    /// Returns the partitions that are being reassigned.
    ///
    /// # Errors
    /// See [`ClientError`].
    pub async fn reassignments(&mut self) -> Result<BTreeSet<PartitionName>, ClientError> {
        Ok(self.describe_reassignments().await?.into_keys().collect())
    }

    /// Returns the partitions that are being reassigned, with their replicas.
    ///
    /// # Errors
    /// See [`ClientError`].
    pub async fn describe_reassignments(&mut self) -> Result<BTreeMap<PartitionName, Reassignment>, ClientError> {
        let request = ListPartitionReassignmentsRequest { timeout_ms: self.connection.server_timeout(), topics: None };
        let answer = self.connection.call(&request).await?;
        let response: ListPartitionReassignmentsResponse<'_> = answer.read()?;
        check("ListPartitionReassignments", response.error_code, response.error_message.as_deref())?;
        let nodes = |ids: &Array<'_, i32>| ids.iter().map(NodeId).collect();
        let mut moving = BTreeMap::new();
        for topic in &response.topics {
            for one in &topic.partitions {
                let (adding, removing) = (nodes(&one.adding_replicas), nodes(&one.removing_replicas));
                let reassignment = Reassignment { replicas: nodes(&one.replicas), adding, removing };
                moving.insert((topic.name.to_string(), one.partition_index), reassignment);
            }
        }
        Ok(moving)
    }

    /// Reassigns partitions to these replicas, the preferred leader first. Returns the partitions that were rejected.
    ///
    /// # Errors
    /// See [`ClientError`].
    pub async fn reassign(
        &mut self,
        replicas: &BTreeMap<PartitionName, Vec<NodeId>>,
    ) -> Result<BTreeMap<PartitionName, ClientError>, ClientError> {
        self.reassign_with(replicas, MoveOptions::default()).await
    }

    /// Like [`Admin::reassign`], with options.
    ///
    /// # Errors
    /// See [`ClientError`].
    pub async fn reassign_with(
        &mut self,
        replicas: &BTreeMap<PartitionName, Vec<NodeId>>,
        options: MoveOptions,
    ) -> Result<BTreeMap<PartitionName, ClientError>, ClientError> {
        let targets = replicas.iter().map(|(name, replicas)| (name, Some(replicas)));
        self.alter_reassignments(targets.collect(), options).await
    }

    /// Cancels the reassignment of these partitions, which keep their old replicas. Returns the partitions that were
    /// rejected.
    ///
    /// # Errors
    /// See [`ClientError`].
    pub async fn cancel_reassignments(
        &mut self,
        partitions: &BTreeSet<PartitionName>,
    ) -> Result<BTreeMap<PartitionName, ClientError>, ClientError> {
        self.alter_reassignments(partitions.iter().map(|name| (name, None)).collect(), MoveOptions::default()).await
    }

    async fn alter_reassignments(
        &mut self,
        targets: Vec<(&PartitionName, Option<&Vec<NodeId>>)>,
        MoveOptions { rate_max, keeps_factor }: MoveOptions,
    ) -> Result<BTreeMap<PartitionName, ClientError>, ClientError> {
        let checks_factor = self.connection.socket().await?.serves::<AlterPartitionReassignmentsRequest<'_>>(1);
        let mut topics: BTreeMap<&str, Vec<ReassignablePartition<'_>>> = BTreeMap::new();
        for ((topic, number), replicas) in targets {
            let replicas = replicas.map(|replicas| replicas.iter().map(|id| id.0).collect());
            topics.entry(topic).or_default().push(ReassignablePartition { partition_index: *number, replicas });
        }
        let topics = topics.into_iter();
        let topics =
            topics.map(|(name, partitions)| ReassignableTopic { name: name.into(), partitions: partitions.into() });
        let request = AlterPartitionReassignmentsRequest {
            timeout_ms: self.connection.server_timeout(),
            topics: topics.collect(),
            move_rate_max: rate_max.map_or(0, |rate| i64::try_from(rate.get()).unwrap_or(i64::MAX)),
            allow_replication_factor_change: !(keeps_factor && checks_factor),
        };
        let answer = self.connection.call(&request).await?;
        let response: AlterPartitionReassignmentsResponse<'_> = answer.read()?;
        check("AlterPartitionReassignments", response.error_code, response.error_message.as_deref())?;
        let mut refused = BTreeMap::new();
        for topic in &response.responses {
            for partition in &topic.partitions {
                let message = partition.error_message.as_deref();
                if let Err(error) = check("AlterPartitionReassignments", partition.error_code, message) {
                    refused.insert((topic.name.to_string(), partition.partition_index), error);
                }
            }
        }
        Ok(refused)
    }

    /// Removes a voter from the metadata quorum. Succeeds if it is not a voter.
    ///
    /// # Errors
    /// See [`ClientError`].
    pub async fn remove_voter(&mut self, id: NodeId, directory: Uuid) -> Result<(), ClientError> {
        let request = RemoveRaftVoterRequest { cluster_id: None, voter_id: id.0, voter_directory_id: directory };
        let answer = self.connection.call(&request).await?;
        let response: RemoveRaftVoterResponse<'_> = answer.read()?;
        let removed = check("RemoveRaftVoter", response.error_code, response.error_message.as_deref());
        unless_absent(removed, ErrorCode::VoterNotFound)
    }

    /// Unregisters a broker that will not return. Succeeds if it is not registered.
    ///
    /// # Errors
    /// See [`ClientError`].
    pub async fn unregister_broker(&mut self, id: NodeId) -> Result<(), ClientError> {
        let answer = self.connection.call(&UnregisterBrokerRequest { broker_id: id.0 }).await?;
        let response: UnregisterBrokerResponse<'_> = answer.read()?;
        let forgotten = check("UnregisterBroker", response.error_code, response.error_message.as_deref());
        unless_absent(forgotten, ErrorCode::BrokerIdNotRegistered)
    }

    /// Unregisters a controller that will not return. Succeeds if it is not registered.
    ///
    /// # Errors
    /// See [`ClientError`].
    pub async fn unregister_controller(&mut self, id: NodeId) -> Result<(), ClientError> {
        let answer = self.connection.call(&UnregisterControllerRequest { controller_id: id.0 }).await?;
        let response: UnregisterControllerResponse<'_> = answer.read()?;
        let forgotten = check("UnregisterController", response.error_code, response.error_message.as_deref());
        unless_absent(forgotten, ErrorCode::ControllerIdNotRegistered)
    }
}

/// Treats the error code `absent` as success.
fn unless_absent(done: Result<(), ClientError>, absent: ErrorCode) -> Result<(), ClientError> {
    match done {
        Err(ClientError::Refused { code, .. }) if code == absent => Ok(()),
        done => done,
    }
}
