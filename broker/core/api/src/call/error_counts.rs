//! Counts the error codes of a response, for Kafka's metric `ErrorsPerSec`.
//!
//! Kafka decides for each API which fields count, and counts NONE too. So a fetch of two partitions has three codes, and
//! a produce to two partitions has two.

use ottla_wire::{ApiKey, ErrorCode, Message, Reader, ResponseHeader};

/// A count for each error code. It allocates nothing while all codes are NONE.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct ErrorCounts {
    successes: u64,
    /// At most one entry for each code.
    failures: Vec<(ErrorCode, u64)>,
}

impl ErrorCounts {
    /// Returns the codes that occur, with their counts.
    pub fn iter(&self) -> impl Iterator<Item = (ErrorCode, u64)> {
        let successes = (0 < self.successes).then_some((ErrorCode::None, self.successes));
        successes.into_iter().chain(self.failures.iter().copied())
    }

    /// Adds other counts to these.
    pub fn merge(&mut self, other: &ErrorCounts) {
        other.iter().for_each(|(code, count)| self.add(code, count));
    }

    pub(crate) fn add(&mut self, code: ErrorCode, count: u64) {
        if code.is_none() {
            self.successes += count;
        } else if let Some((_, total)) = self.failures.iter_mut().find(|(known, _)| *known == code) {
            *total += count;
        } else {
            self.failures.push((code, count));
        }
    }

    /// Counts the codes in the controller's response to a forwarded request. Returns `None` if it is malformed.
    pub fn of_forwarded(api: ApiKey, version: i16, frame: &[u8]) -> Option<ErrorCounts> {
        let mut reader = Reader::new(frame);
        ResponseHeader::read_frame(&mut reader, api, version).ok()?;
        macro_rules! read_one_of {
            ($($response:ident)*) => {$(
                if api.key() == ottla_wire::$response::KEY {
                    return Some(ottla_wire::$response::read(&mut reader, version).ok()?.error_counts());
                }
            )*};
        }
        read_one_of!(
            CreateTopicsResponse DeleteTopicsResponse CreateAclsResponse DeleteAclsResponse CreatePartitionsResponse
            AlterConfigsResponse IncrementalAlterConfigsResponse AlterClientQuotasResponse UpdateFeaturesResponse
            AlterUserScramCredentialsResponse CreateDelegationTokenResponse RenewDelegationTokenResponse
            ExpireDelegationTokenResponse DescribeQuorumResponse AddRaftVoterResponse RemoveRaftVoterResponse
            ElectLeadersResponse AlterPartitionReassignmentsResponse ListPartitionReassignmentsResponse
            UnregisterBrokerResponse UnregisterControllerResponse
        );
        None
    }
}

/// A response whose error codes can be counted.
pub(crate) trait CountErrors {
    fn error_counts(&self) -> ErrorCounts;
}

/// Counts the field at the end of a path through nested arrays.
macro_rules! count {
    ($counts:ident, $value:ident, $field:ident) => {
        $counts.add(ErrorCode::from_code($value.$field), 1)
    };
    ($counts:ident, $value:ident, $array:ident $($rest:ident)+) => {
        $value.$array.for_each(|element| count!($counts, element, $($rest)+))
    };
}

/// Implements [`CountErrors`] from the paths of the fields that count, each with an optional condition.
macro_rules! counted_fields {
    ($($response:ident $(<$life:lifetime>)?: $($($path:ident).+ $(if $condition:expr)?),+;)*) => {$(
        impl CountErrors for ottla_wire::$response $(<$life>)? {
            fn error_counts(&self) -> ErrorCounts {
                let mut counts = ErrorCounts::default();
                $(
                    $(if Some(self).is_some_and($condition))? {
                        count!(counts, self, $($path)+);
                    }
                )+
                counts
            }
        }
    )*};
}

counted_fields! {
    AddOffsetsToTxnResponse: error_code;
    AddPartitionsToTxnResponse<'_>:
        error_code if |response| response.results_by_topic_v3_and_below.is_empty(),
        results_by_topic_v3_and_below.results_by_partition.partition_error_code,
        results_by_transaction.topic_results.results_by_partition.partition_error_code;
    AddRaftVoterResponse<'_>: error_code if |response| response.error_code != 0;
    AllocateProducerIdsResponse: error_code;
    AlterClientQuotasResponse<'_>: entries.error_code;
    AlterConfigsResponse<'_>: responses.error_code;
    AlterPartitionReassignmentsResponse<'_>: error_code, responses.partitions.error_code;
    AlterPartitionResponse<'_>: error_code, topics.partitions.error_code;
    AlterReplicaLogDirsResponse<'_>: results.partitions.error_code;
    AlterShareGroupOffsetsResponse<'_>: error_code, responses.partitions.error_code;
    AlterUserScramCredentialsResponse<'_>: results.error_code;
    ApiVersionsResponse<'_>: error_code;
    AssignReplicasToDirsResponse<'_>: error_code;
    BeginQuorumEpochResponse<'_>: error_code, topics.partitions.error_code;
    BrokerHeartbeatResponse: error_code;
    BrokerRegistrationResponse: error_code;
    ConsumerGroupDescribeResponse<'_>: groups.error_code;
    ConsumerGroupHeartbeatResponse<'_>: error_code;
    ControllerRegistrationResponse<'_>: error_code;
    CreateAclsResponse<'_>: results.error_code;
    CreateDelegationTokenResponse<'_>: error_code;
    CreatePartitionsResponse<'_>: results.error_code;
    CreateTopicsResponse<'_>: topics.error_code;
    DeleteAclsResponse<'_>: filter_results.error_code;
    DeleteGroupsResponse<'_>: results.error_code;
    DeleteRecordsResponse<'_>: topics.partitions.error_code;
    DeleteShareGroupOffsetsResponse<'_>: error_code, responses.error_code;
    DeleteShareGroupStateResponse<'_>: results.partitions.error_code;
    DeleteTopicsResponse<'_>: responses.error_code;
    DescribeAclsResponse<'_>: error_code;
    DescribeClientQuotasResponse<'_>: error_code;
    DescribeClusterResponse<'_>: error_code;
    DescribeConfigsResponse<'_>: results.error_code;
    DescribeDelegationTokenResponse<'_>: error_code;
    DescribeGroupsResponse<'_>: groups.error_code;
    DescribeLogDirsResponse<'_>: error_code, results.error_code;
    DescribeProducersResponse<'_>: topics.partitions.error_code;
    DescribeQuorumResponse<'_>: error_code, topics.partitions.error_code;
    DescribeShareGroupOffsetsResponse<'_>: groups.topics.partitions.error_code, groups.error_code;
    DescribeTopicPartitionsResponse<'_>: topics.error_code, topics.partitions.error_code;
    DescribeTransactionsResponse<'_>: transaction_states.error_code;
    DescribeUserScramCredentialsResponse<'_>: results.error_code;
    ElectLeadersResponse<'_>: error_code, replica_election_results.partition_result.error_code;
    EndQuorumEpochResponse<'_>: error_code, topics.partitions.error_code;
    EndTxnResponse: error_code;
    EnvelopeResponse<'_>: error_code;
    ExpireDelegationTokenResponse: error_code;
    FetchResponse<'_>: error_code, responses.partitions.error_code;
    FetchSnapshotResponse<'_>: error_code if |response| response.error_code != 0, topics.partitions.error_code;
    FindCoordinatorResponse<'_>: error_code if |response| response.coordinators.is_empty(), coordinators.error_code;
    GetTelemetrySubscriptionsResponse<'_>: error_code;
    HeartbeatResponse: error_code;
    IncrementalAlterConfigsResponse<'_>: responses.error_code;
    InitProducerIdResponse: error_code;
    InitializeShareGroupStateResponse<'_>: results.partitions.error_code;
    JoinGroupResponse<'_>: error_code;
    LeaveGroupResponse<'_>: error_code, members.error_code;
    ListConfigResourcesResponse<'_>: error_code;
    ListGroupsResponse<'_>: error_code;
    ListOffsetsResponse<'_>: topics.partitions.error_code;
    ListPartitionReassignmentsResponse<'_>: error_code;
    ListTransactionsResponse<'_>: error_code;
    MetadataResponse<'_>: topics.error_code, topics.partitions.error_code;
    OffsetCommitResponse<'_>: topics.partitions.error_code;
    OffsetDeleteResponse<'_>: error_code, topics.partitions.error_code;
    OffsetFetchResponse<'_>:
        error_code if |response| response.groups.is_empty(),
        topics.partitions.error_code,
        groups.error_code,
        groups.topics.partitions.error_code;
    OffsetForLeaderEpochResponse<'_>: topics.partitions.error_code;
    ProduceResponse<'_>: responses.partition_responses.error_code;
    PushTelemetryResponse: error_code;
    ReadShareGroupStateResponse<'_>: results.partitions.error_code;
    ReadShareGroupStateSummaryResponse<'_>: results.partitions.error_code;
    RemoveRaftVoterResponse<'_>: error_code if |response| response.error_code != 0;
    RenewDelegationTokenResponse: error_code;
    SaslAuthenticateResponse<'_>: error_code;
    SaslHandshakeResponse<'_>: error_code;
    ShareAcknowledgeResponse<'_>: error_code, responses.partitions.error_code;
    ShareFetchResponse<'_>: error_code, responses.partitions.error_code;
    ShareGroupDescribeResponse<'_>: groups.error_code;
    ShareGroupHeartbeatResponse<'_>: error_code;
    StreamsGroupDescribeResponse<'_>: groups.error_code;
    StreamsGroupHeartbeatResponse<'_>: error_code;
    StreamsGroupTopologyDescriptionUpdateResponse<'_>: error_code;
    SyncGroupResponse<'_>: error_code;
    TxnOffsetCommitResponse<'_>: topics.partitions.error_code;
    UnregisterBrokerResponse<'_>: error_code if |response| response.error_code != 0;
    UnregisterControllerResponse<'_>: error_code if |response| response.error_code != 0;
    UpdateFeaturesResponse<'_>: error_code, results.error_code;
    UpdateRaftVoterResponse<'_>: error_code if |response| response.error_code != 0;
    VoteResponse<'_>: error_code, topics.partitions.error_code;
    WriteShareGroupStateResponse<'_>: results.partitions.error_code;
    WriteTxnMarkersResponse<'_>: markers.topics.partitions.error_code;
}
