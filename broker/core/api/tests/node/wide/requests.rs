//! A request of each API that names topics, partitions or groups, in any width.

use std::borrow::Cow;
use std::ops::RangeInclusive;

use ottla_vocabulary::Uuid;
use ottla_wire::alter_replica_log_dirs_request::AlterReplicaLogDir;
use ottla_wire::assign_replicas_to_dirs_request::DirectoryData;
use ottla_wire::frame::request_frame;
use ottla_wire::offset_fetch_request::OffsetFetchRequestGroup;
use ottla_wire::write_txn_markers_request::WritableTxnMarker;
use ottla_wire::*;

/// The topics of a request. A request that names groups has one for each topic.
pub(super) struct Width {
    pub(super) topics: Vec<Topic>,
    /// The partitions of each topic.
    pub(super) partitions: i32,
}

pub(super) struct Topic {
    pub(super) name: Cow<'static, str>,
    pub(super) id: Uuid,
}

/// Encodes a request in one of its versions.
pub(super) type Encode<'a> = &'a dyn Fn(i16) -> Vec<u8>;

impl Width {
    /// Returns topics that do not exist.
    pub(super) fn unknown(topics: u32, partitions: i32) -> Width {
        let topic = |place: u32| Topic {
            name: format!("topic-{place}").into(),
            id: Uuid((u128::from(place) + 100).to_be_bytes()),
        };
        Width { topics: (0..topics).map(topic).collect(), partitions }
    }

    fn names(&self) -> Array<'_, Cow<'_, str>> {
        self.topics.iter().map(|topic| Cow::Borrowed(&*topic.name)).collect()
    }
}

/// Builds a struct with an entry for each topic and partition. Every other field has its default or the given value.
///
/// `topics { topic_id: id, partitions[index] }` names the array of topics, the field that identifies a topic, the array of
/// its partitions, and the field that identifies a partition. That field is left out if the partitions are plain numbers.
macro_rules! request {
    ($width:ident, $request:ident { $($field:ident: $value:expr),* },
        $topics:ident { $key:ident: $by:ident $(, $partitions:ident [$($index:ident)?])? }) => {{
        let mut request = $request { $($field: $value,)* ..Default::default() };
        fill(request.$topics.array(), &$width.topics, |entry, topic| {
            entry.$key = topic.$by.clone().into();
            $(fill(&mut entry.$partitions, 0..$width.partitions, |partition, index| (*partition)$(.$index)? = index);)?
        });
        request
    }};
}

/// A field with an array, which may be nullable.
trait Field<'a, T> {
    fn array(&mut self) -> &mut Array<'a, T>;
}

impl<'a, T> Field<'a, T> for Array<'a, T> {
    fn array(&mut self) -> &mut Array<'a, T> {
        self
    }
}

impl<'a, T> Field<'a, T> for Option<Array<'a, T>> {
    fn array(&mut self) -> &mut Array<'a, T> {
        self.get_or_insert_default()
    }
}

fn fill<T: Default, U>(array: &mut Array<'_, T>, from: impl IntoIterator<Item = U>, set: impl Fn(&mut T, U)) {
    let entry = |value| {
        let mut entry = T::default();
        set(&mut entry, value);
        entry
    };
    *array = from.into_iter().map(entry).collect();
}

/// Passes each request to `check`, with the versions that can encode it.
// A table of requests.
pub(super) fn each(width: &Width, mut check: impl FnMut(ApiKey, RangeInclusive<i16>, Encode<'_>)) {
    fn key<'a, M: Message<'a>>(_: &M) -> ApiKey {
        ApiKey::from_key(M::KEY).unwrap()
    }
    macro_rules! row {
        ($versions:expr, $request:expr) => {{
            let request = $request;
            check(key(&request), $versions, &|version| {
                request_frame(&request, version, 5, None).unwrap().into_bytes().split_off(4)
            });
        }};
        ($versions:expr, $($request:tt)+) => { row!($versions, request!(width, $($request)+)) };
    }
    let group = || Cow::Borrowed("readers");
    let member = || Some(Cow::Borrowed("member"));

    // Partitions
    row!(4..=12, FetchRequest {}, topics { topic: name, partitions[partition] });
    row!(13..=18, FetchRequest { session_epoch: 0 }, topics { topic_id: id, partitions[partition] });
    row!(13..=18, FetchRequest {}, forgotten_topics_data { topic_id: id, partitions[] });
    row!(1..=10, ListOffsetsRequest { replica_id: -1 }, topics { name: name, partitions[partition_index] });
    row!(2..=4, OffsetForLeaderEpochRequest {}, topics { topic: name, partitions[partition] });
    row!(0..=2, DeleteRecordsRequest {}, topics { name: name, partitions[partition_index] });
    row!(0..=0, DescribeProducersRequest {}, topics { name: name, partition_indexes[] });
    row!(0..=0, DescribeTopicPartitionsRequest {}, topics { name: name });
    row!(0..=13, MetadataRequest {}, topics { name: name });
    row!(3..=4, DescribeLogDirsRequest {}, topics { topic: name, partitions[] });
    let dir = request!(width, AlterReplicaLogDir { path: "/elsewhere".into() }, topics { name: name, partitions[] });
    row!(1..=2, AlterReplicaLogDirsRequest { dirs: vec![dir].into() });

    // Groups
    row!(4..=6, FindCoordinatorRequest { coordinator_keys: width.names(), ..Default::default() });
    row!(2..=9, OffsetCommitRequest { group_id: group() }, topics { name: name, partitions[partition_index] });
    row!(1..=7, OffsetFetchRequest { group_id: group() }, topics { name: name, partition_indexes[] });
    let one =
        request!(width, OffsetFetchRequestGroup { group_id: group() }, topics { name: name, partition_indexes[] });
    row!(8..=9, OffsetFetchRequest { groups: vec![one].into(), ..Default::default() });
    row!(8..=10, OffsetFetchRequest {}, groups { group_id: name });
    row!(0..=0, OffsetDeleteRequest { group_id: group() }, topics { name: name, partitions[partition_index] });
    row!(0..=6, DescribeGroupsRequest { groups: width.names(), ..Default::default() });
    row!(0..=1, ConsumerGroupDescribeRequest { group_ids: width.names(), ..Default::default() });
    row!(0..=2, DeleteGroupsRequest { groups_names: width.names() });
    row!(0..=1, ConsumerGroupHeartbeatRequest { group_id: group(), member_id: "member".into(), member_epoch: 1 },
        topic_partitions { topic_id: id, partitions[] });

    // Share groups
    row!(1..=2, ShareFetchRequest { group_id: Some(group()), member_id: member(), max_records: 1 },
        topics { topic_id: id, partitions[partition_index] });
    row!(1..=2, ShareAcknowledgeRequest { group_id: Some(group()), member_id: member(), share_session_epoch: 1 },
        topics { topic_id: id, partitions[partition_index] });
    row!(0..=0, AlterShareGroupOffsetsRequest { group_id: group() }, topics { topic_name: name, partitions[partition_index] });
    row!(0..=0, DeleteShareGroupOffsetsRequest { group_id: group() }, topics { topic_name: name });
    row!(0..=1, DescribeShareGroupOffsetsRequest {}, groups { group_id: name });
    row!(0..=0, ReadShareGroupStateRequest { group_id: group() }, topics { topic_id: id, partitions[partition] });
    row!(0..=1, ReadShareGroupStateSummaryRequest { group_id: group() }, topics { topic_id: id, partitions[partition] });

    // Transactions
    row!(0..=3, AddPartitionsToTxnRequest { v3_and_below_transactional_id: group() },
        v3_and_below_topics { name: name, partitions[] });
    row!(0..=5, TxnOffsetCommitRequest { transactional_id: group(), group_id: group() },
        topics { name: name, partitions[partition_index] });
    let marker = request!(width, WritableTxnMarker {}, topics { name: name, partition_indexes[] });
    row!(1..=1, WriteTxnMarkersRequest { markers: vec![marker].into() });
    row!(0..=0, DescribeTransactionsRequest { transactional_ids: width.names() });

    // Settings
    let mut resources = Array::<describe_configs_request::DescribeConfigsResource<'_>>::default();
    fill(&mut resources, &width.topics, |one, topic| (one.resource_type, one.resource_name) = (2, topic.name.clone()));
    row!(1..=4, DescribeConfigsRequest { resources, ..Default::default() });
    let mut resources = Array::<alter_configs_request::AlterConfigsResource<'_>>::default();
    fill(&mut resources, &width.topics, |one, topic| (one.resource_type, one.resource_name) = (2, topic.name.clone()));
    row!(0..=2, AlterConfigsRequest { resources, validate_only: true });
    let mut resources = Array::<incremental_alter_configs_request::AlterConfigsResource<'_>>::default();
    fill(&mut resources, &width.topics, |one, topic| (one.resource_type, one.resource_name) = (2, topic.name.clone()));
    row!(0..=1, IncrementalAlterConfigsRequest { resources, validate_only: true });

    // The controller
    row!(2..=7, CreateTopicsRequest { validate_only: true }, topics { name: name });
    row!(0..=3, CreatePartitionsRequest { validate_only: true }, topics { name: name });
    row!(0..=1, AlterPartitionReassignmentsRequest {}, topics { name: name, partitions[partition_index] });
    row!(0..=0, ListPartitionReassignmentsRequest {}, topics { name: name, partition_indexes[] });
    row!(0..=2, ElectLeadersRequest {}, topic_partitions { topic: name, partitions[] });
    row!(2..=3, AlterPartitionRequest { broker_id: 1 }, topics { topic_id: id, partitions[partition_index] });
    let directory = request!(width, DirectoryData {}, topics { topic_id: id, partitions[partition_index] });
    row!(0..=0, AssignReplicasToDirsRequest { directories: vec![directory].into(), ..Default::default() });
    row!(1..=5, DeleteTopicsRequest { topic_names: width.names(), timeout_ms: 1000, ..Default::default() });
    row!(6..=6, DeleteTopicsRequest { timeout_ms: 1000 }, topics { name: name });
}
