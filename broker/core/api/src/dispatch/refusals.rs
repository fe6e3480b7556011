//! The response that refuses a whole request, for each API whose request has arrays.
//!
//! A response with an error code of its own needs only that. Any other repeats the request's entries, each with the code.
//! It contains only what the client has sent and the addresses of the brokers, so it needs no authorization.

use ottla_wire::metadata_response::MetadataResponseBroker;
use ottla_wire::{ApiKey, Array, Budget, Element, ErrorCode, Message, Reader};

use crate::call::{Context, Encoded};
use crate::handlers::metadata;

/// Clients do not retry this error, and every API allows it.
const CODE: ErrorCode = ErrorCode::PolicyViolation;

/// Sets the fields of a response, or of one of its entries, from the request's.
///
/// | item | sets the field to |
/// |---|---|
/// | `field` | the error code |
/// | `field: reason` | the reason for the refusal |
/// | `field: brokers` | the live brokers, without which clients ignore the response |
/// | `field: self` | the request's entry, which is a plain name or number |
/// | `field = other` | the field `other` of the request |
/// | `field in other { items }` | one entry for each in the request's array `other` |
/// | `[versions] { items }` | what the items say, but only in these versions |
/// | `[versions] close` | nothing: these versions cannot report an error |
macro_rules! set {
    ($with:ident, $to:ident, $from:ident;) => {};
    ($with:ident, $to:ident, $from:ident; $field:ident $(, $($rest:tt)*)?) => {
        $to.$field = CODE.code();
        set!($with, $to, $from; $($($rest)*)?);
    };
    ($with:ident, $to:ident, $from:ident; $field:ident: reason $(, $($rest:tt)*)?) => {
        $to.$field = Some($with.reason.into());
        set!($with, $to, $from; $($($rest)*)?);
    };
    ($with:ident, $to:ident, $from:ident; $field:ident: brokers $(, $($rest:tt)*)?) => {
        $to.$field = std::mem::take(&mut $with.brokers).into();
        set!($with, $to, $from; $($($rest)*)?);
    };
    ($with:ident, $to:ident, $from:ident; [$versions:expr] close) => {
        if ($versions).contains(&$with.version) {
            return None;
        }
    };
    ($with:ident, $to:ident, $from:ident; $field:ident: self $(, $($rest:tt)*)?) => {
        $to.$field = $from.clone().into();
        set!($with, $to, $from; $($($rest)*)?);
    };
    ($with:ident, $to:ident, $from:ident; $field:ident = $other:ident $(, $($rest:tt)*)?) => {
        $to.$field = $from.$other.clone().into();
        set!($with, $to, $from; $($($rest)*)?);
    };
    ($with:ident, $to:ident, $from:ident; $field:ident in $other:ident $(.$inner:ident)? { $($items:tt)* } $(, $($rest:tt)*)?) => {
        let asked = $from.$other.listed();
        $(let asked = $with.flatten(asked, |outer| outer.$inner)?;)?
        $with.repeat(&mut $to.$field, asked, |_with, entry, _asked| {
            set!(_with, entry, _asked; $($items)*);
            Some(())
        })?;
        set!($with, $to, $from; $($($rest)*)?);
    };
    ($with:ident, $to:ident, $from:ident; [$versions:expr] { $($items:tt)* } $(, $($rest:tt)*)?) => {
        if ($versions).contains(&$with.version) {
            set!($with, $to, $from; $($items)*);
        }
        set!($with, $to, $from; $($($rest)*)?);
    };
}

/// The state of building one refusal.
struct Refusing<'a> {
    version: i16,
    reason: &'a str,
    brokers: Vec<MetadataResponseBroker<'a>>,
    budget: &'a mut Budget,
}

/// An array of a request, which may be null.
trait Listed<T> {
    fn listed(&self) -> impl Iterator<Item = T> + Clone;
}

impl<'q, T: Element<'q>> Listed<T> for Array<'q, T> {
    fn listed(&self) -> impl Iterator<Item = T> + Clone {
        self.iter()
    }
}

impl<'q, T: Element<'q>> Listed<T> for Option<Array<'q, T>> {
    fn listed(&self) -> impl Iterator<Item = T> + Clone {
        self.iter().flatten()
    }
}

impl Refusing<'_> {
    /// Joins the arrays within the entries of another. Returns `None` if they exceed the budget.
    fn flatten<'q, Outer, Inner: Element<'q>>(
        &mut self,
        outer: impl Iterator<Item = Outer>,
        inner: fn(Outer) -> Array<'q, Inner>,
    ) -> Option<std::vec::IntoIter<Inner>> {
        let mut all = Vec::new();
        for array in outer.map(inner) {
            all.extend(array.collect(self.budget).ok()?);
        }
        Some(all.into_iter())
    }

    /// Adds an entry to an array for each that was asked for. Returns `None` if they exceed the budget.
    fn repeat<'r, Asked, Entry: Default + Element<'r>>(
        &mut self,
        entries: &mut Array<'r, Entry>,
        asked: impl Iterator<Item = Asked> + Clone,
        set: impl Fn(&mut Self, &mut Entry, Asked) -> Option<()>,
    ) -> Option<()> {
        let count = entries.len() + asked.clone().count();
        // An entry takes about as much again when it is encoded.
        self.budget.charge::<[Entry; 2]>(count).ok()?;
        let mut all = Vec::with_capacity(count);
        all.extend(entries.iter());
        for one in asked {
            let mut entry = Entry::default();
            set(self, &mut entry, one)?;
            all.push(entry);
        }
        *entries = all.into();
        Some(())
    }
}

/// Defines the table. The items of a response without a throttle time are in square brackets.
macro_rules! refusals {
    ($($request:ident => $response:ident $({ $($throttled:tt)* })? $([ $($unthrottled:tt)* ])?;)*) => {
        /// The keys of the APIs in the table.
        pub const REFUSABLE_KEYS: &[i16] = &[$(ottla_wire::$request::KEY),*];

        /// Reads a request to its end. Returns `None` if it is malformed, or if the table lacks its API.
        pub(super) fn walk(api: ApiKey, version: i16, body: &mut Reader<'_>) -> Option<()> {
            match api.key() {
                $(ottla_wire::$request::KEY => ottla_wire::$request::read(body, version).ok().map(drop),)*
                _ => None,
            }
        }

        /// Returns the refusal of a request, unless its version has no error code or the refusal exceeds the budget.
        pub(super) fn response(
            context: &Context<'_>,
            mut body: Reader<'_>,
            reason: &str,
            budget: &mut Budget,
        ) -> Option<Encoded> {
            let (head, brokers) = (context.head, metadata::brokers(context).collect());
            let with = &mut Refusing { version: head.version, reason, brokers, budget };
            match head.api.key() {
                $(ottla_wire::$request::KEY => {
                    let _request = ottla_wire::$request::read(&mut body, head.version).ok()?;
                    let mut response = ottla_wire::$response::default();
                    $(
                        response.throttle_time_ms = head.throttle();
                        set!(with, response, _request; $($throttled)*);
                    )?
                    $(set!(with, response, _request; $($unthrottled)*);)?
                    head.encode(&response).ok()
                })*
                _ => None,
            }
        }
    };
}

refusals! {
    AddPartitionsToTxnRequest => AddPartitionsToTxnResponse {
        [4..] { error_code },
        results_by_topic_v3_and_below in v3_and_below_topics {
            name = name, results_by_partition in partitions { partition_index: self, partition_error_code }
        }
    };
    AddRaftVoterRequest => AddRaftVoterResponse { error_code, error_message: reason };
    AlterClientQuotasRequest => AlterClientQuotasResponse {
        entries in entries { error_code, entity in entity { entity_type = entity_type, entity_name = entity_name } }
    };
    AlterConfigsRequest => AlterConfigsResponse {
        responses in resources { resource_type = resource_type, resource_name = resource_name, error_code }
    };
    AlterPartitionRequest => AlterPartitionResponse { error_code };
    AlterPartitionReassignmentsRequest => AlterPartitionReassignmentsResponse {
        error_code,
        error_message: reason,
        responses in topics { name = name, partitions in partitions { partition_index = partition_index, error_code } }
    };
    AlterReplicaLogDirsRequest => AlterReplicaLogDirsResponse {
        results in dirs.topics { topic_name = name, partitions in partitions { partition_index: self, error_code } }
    };
    AlterShareGroupOffsetsRequest => AlterShareGroupOffsetsResponse { error_code, error_message: reason };
    AlterUserScramCredentialsRequest => AlterUserScramCredentialsResponse {
        results in deletions { user = name, error_code }, results in upsertions { user = name, error_code }
    };
    AssignReplicasToDirsRequest => AssignReplicasToDirsResponse { error_code };
    BeginQuorumEpochRequest => BeginQuorumEpochResponse [error_code];
    BrokerHeartbeatRequest => BrokerHeartbeatResponse { error_code };
    BrokerRegistrationRequest => BrokerRegistrationResponse { error_code };
    ConsumerGroupDescribeRequest => ConsumerGroupDescribeResponse {
        groups in group_ids { group_id: self, error_code }
    };
    ConsumerGroupHeartbeatRequest => ConsumerGroupHeartbeatResponse { error_code, error_message: reason };
    ControllerRegistrationRequest => ControllerRegistrationResponse { error_code, error_message: reason };
    CreateAclsRequest => CreateAclsResponse { results in creations { error_code } };
    CreateDelegationTokenRequest => CreateDelegationTokenResponse { error_code };
    CreatePartitionsRequest => CreatePartitionsResponse { results in topics { name = name, error_code } };
    CreateTopicsRequest => CreateTopicsResponse { topics in topics { name = name, error_code } };
    DeleteAclsRequest => DeleteAclsResponse { filter_results in filters { error_code } };
    DeleteGroupsRequest => DeleteGroupsResponse { results in groups_names { group_id: self, error_code } };
    DeleteRecordsRequest => DeleteRecordsResponse {
        topics in topics { name = name, partitions in partitions { partition_index = partition_index, error_code } }
    };
    DeleteShareGroupOffsetsRequest => DeleteShareGroupOffsetsResponse { error_code, error_message: reason };
    DeleteShareGroupStateRequest => DeleteShareGroupStateResponse [
        results in topics { topic_id = topic_id, partitions in partitions { partition = partition, error_code } }
    ];
    DeleteTopicsRequest => DeleteTopicsResponse {
        responses in topic_names { name: self, error_code },
        responses in topics { name = name, topic_id = topic_id, error_code }
    };
    DescribeClientQuotasRequest => DescribeClientQuotasResponse { error_code, error_message: reason };
    DescribeConfigsRequest => DescribeConfigsResponse {
        results in resources { resource_type = resource_type, resource_name = resource_name, error_code }
    };
    DescribeDelegationTokenRequest => DescribeDelegationTokenResponse { error_code };
    DescribeGroupsRequest => DescribeGroupsResponse { groups in groups { group_id: self, error_code } };
    DescribeLogDirsRequest => DescribeLogDirsResponse { error_code, [..3] close };
    DescribeProducersRequest => DescribeProducersResponse {
        topics in topics { name = name, partitions in partition_indexes { partition_index: self, error_code } }
    };
    DescribeQuorumRequest => DescribeQuorumResponse [error_code];
    DescribeShareGroupOffsetsRequest => DescribeShareGroupOffsetsResponse {
        groups in groups { group_id = group_id, error_code }
    };
    DescribeTopicPartitionsRequest => DescribeTopicPartitionsResponse { topics in topics { name = name, error_code } };
    DescribeTransactionsRequest => DescribeTransactionsResponse {
        transaction_states in transactional_ids { transactional_id: self, error_code }
    };
    DescribeUserScramCredentialsRequest => DescribeUserScramCredentialsResponse { error_code, error_message: reason };
    ElectLeadersRequest => ElectLeadersResponse {
        [1..] { error_code },
        [..1] {
            replica_election_results in topic_partitions {
                topic = topic, partition_result in partitions { partition_id: self, error_code }
            }
        }
    };
    EndQuorumEpochRequest => EndQuorumEpochResponse [error_code];
    FetchRequest => FetchResponse {
        [7..] { error_code },
        [..7] {
            responses in topics { topic = topic, partitions in partitions { partition_index = partition, error_code } }
        }
    };
    FetchSnapshotRequest => FetchSnapshotResponse { error_code };
    FindCoordinatorRequest => FindCoordinatorResponse { coordinators in coordinator_keys { key: self, error_code } };
    IncrementalAlterConfigsRequest => IncrementalAlterConfigsResponse {
        responses in resources { resource_type = resource_type, resource_name = resource_name, error_code }
    };
    InitializeShareGroupStateRequest => InitializeShareGroupStateResponse [
        results in topics { topic_id = topic_id, partitions in partitions { partition = partition, error_code } }
    ];
    JoinGroupRequest => JoinGroupResponse { error_code };
    LeaveGroupRequest => LeaveGroupResponse { error_code };
    ListGroupsRequest => ListGroupsResponse { error_code };
    ListOffsetsRequest => ListOffsetsResponse {
        topics in topics { name = name, partitions in partitions { partition_index = partition_index, error_code } }
    };
    ListPartitionReassignmentsRequest => ListPartitionReassignmentsResponse { error_code, error_message: reason };
    ListTransactionsRequest => ListTransactionsResponse { error_code };
    MetadataRequest => MetadataResponse {
        brokers: brokers, topics in topics { name = name, topic_id = topic_id, error_code }
    };
    OffsetCommitRequest => OffsetCommitResponse {
        topics in topics {
            name = name, topic_id = topic_id, partitions in partitions { partition_index = partition_index, error_code }
        }
    };
    OffsetDeleteRequest => OffsetDeleteResponse { error_code };
    OffsetFetchRequest => OffsetFetchResponse {
        [..2] {
            topics in topics { name = name, partitions in partition_indexes { partition_index: self, error_code } }
        },
        [2..8] { error_code },
        groups in groups { group_id = group_id, error_code }
    };
    OffsetForLeaderEpochRequest => OffsetForLeaderEpochResponse {
        topics in topics { topic = topic, partitions in partitions { partition = partition, error_code } }
    };
    ReadShareGroupStateRequest => ReadShareGroupStateResponse [
        results in topics { topic_id = topic_id, partitions in partitions { partition = partition, error_code } }
    ];
    ReadShareGroupStateSummaryRequest => ReadShareGroupStateSummaryResponse [
        results in topics { topic_id = topic_id, partitions in partitions { partition = partition, error_code } }
    ];
    ShareAcknowledgeRequest => ShareAcknowledgeResponse { error_code, error_message: reason };
    ShareFetchRequest => ShareFetchResponse { error_code, error_message: reason };
    ShareGroupDescribeRequest => ShareGroupDescribeResponse { groups in group_ids { group_id: self, error_code } };
    ShareGroupHeartbeatRequest => ShareGroupHeartbeatResponse { error_code, error_message: reason };
    StreamsGroupDescribeRequest => StreamsGroupDescribeResponse { groups in group_ids { group_id: self, error_code } };
    StreamsGroupHeartbeatRequest => StreamsGroupHeartbeatResponse { error_code, error_message: reason };
    StreamsGroupTopologyDescriptionUpdateRequest => StreamsGroupTopologyDescriptionUpdateResponse {
        error_code, error_message: reason
    };
    SyncGroupRequest => SyncGroupResponse { error_code };
    TxnOffsetCommitRequest => TxnOffsetCommitResponse {
        topics in topics {
            name = name, topic_id = topic_id, partitions in partitions { partition_index = partition_index, error_code }
        }
    };
    UpdateFeaturesRequest => UpdateFeaturesResponse { error_code, error_message: reason };
    UpdateRaftVoterRequest => UpdateRaftVoterResponse { error_code };
    VoteRequest => VoteResponse [error_code];
    WriteShareGroupStateRequest => WriteShareGroupStateResponse [
        results in topics { topic_id = topic_id, partitions in partitions { partition = partition, error_code } }
    ];
    WriteTxnMarkersRequest => WriteTxnMarkersResponse [
        markers in markers {
            producer_id = producer_id,
            topics in topics { name = name, partitions in partition_indexes { partition_index: self, error_code } }
        }
    ];
}
