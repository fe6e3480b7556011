//! The rights that each request needs. With exactly these it succeeds, and without any one of them it is refused or
//! returns less. An unauthorized client cannot tell whether a resource exists.

use std::collections::BTreeSet;
use std::fmt::Debug;
use std::sync::{Arc, Mutex};

use ottla_api::authorizer::{Authorizer, AuthorizerState, Operation, Requester, Resource, Verdict};
use ottla_api::{Listener, ListenerRole};
use ottla_wire::{ErrorCode, Message};

use crate::world::{Came, World, batch};

mod policy;
mod queues;
pub(crate) mod requests;
mod senders;
mod share_groups;
mod transactions;
mod trash;

use requests::*;

/// Grants exactly these rights to everyone. Each right is an operation and a resource type.
#[derive(Clone, Default)]
struct Exactly(Arc<Mutex<BTreeSet<&'static str>>>);

impl Exactly {
    fn verdict(&self, right: &str) -> Verdict<'static> {
        Verdict::Default { allows: self.0.lock().unwrap().contains(right) }
    }
}

impl Authorizer for Exactly {
    fn judge<'g>(
        &self,
        _: AuthorizerState<'g>,
        _: &Requester<'_>,
        operation: Operation,
        on: Resource<'_>,
    ) -> Verdict<'g> {
        self.verdict(&format!("{operation:?} {:?}", on.kind()))
    }

    fn judge_any_topic<'g>(&self, _: AuthorizerState<'g>, _: &Requester<'_>, operation: Operation) -> Verdict<'g> {
        self.verdict(&format!("{operation:?} any Topic"))
    }
}

/// A request with the rights that it needs, and the error codes of its response.
struct Row {
    name: &'static str,
    ask: fn(&mut World) -> String,
    needs: &'static [&'static str],
    /// The codes with all of these rights.
    with: &'static str,
    /// The codes without each of them.
    without: &'static [&'static str],
}

const fn row(
    name: &'static str,
    ask: fn(&mut World) -> String,
    needs: &'static [&'static str],
    with: &'static str,
    without: &'static [&'static str],
) -> Row {
    Row { name, ask, needs, with, without }
}

const TOPICS: &str = "TOPIC_AUTHORIZATION_FAILED TOPIC_AUTHORIZATION_FAILED";
const GROUP: &str = "GROUP_AUTHORIZATION_FAILED";
const CLUSTER: &str = "CLUSTER_AUTHORIZATION_FAILED";

/// A request with topics names an existing topic, followed by a missing one.
#[rustfmt::skip] // one request a line or two
const ROWS: &[Row] = &[
    row("Produce", produce, &["Write Topic"], "NONE UNKNOWN_TOPIC_OR_PARTITION", &[TOPICS]),
    row("Fetch", fetch, &["Read Topic"], "NONE NONE UNKNOWN_TOPIC_OR_PARTITION", &["NONE TOPIC_AUTHORIZATION_FAILED TOPIC_AUTHORIZATION_FAILED"]),
    row("Fetch of a replica", copy, &["ClusterAction Cluster"], "NONE UNKNOWN_TOPIC_OR_PARTITION UNKNOWN_TOPIC_OR_PARTITION", &["NONE TOPIC_AUTHORIZATION_FAILED TOPIC_AUTHORIZATION_FAILED"]),
    row("ShareFetch and ShareAcknowledge", queues::use_queue, &["Read Group", "Read Topic"], "UNKNOWN_TOPIC_OR_PARTITION UNKNOWN_TOPIC_OR_PARTITION", &["GROUP_AUTHORIZATION_FAILED GROUP_AUTHORIZATION_FAILED", TOPICS]),
    row("ListOffsets", list_offsets, &["Describe Topic"], "NONE UNKNOWN_TOPIC_OR_PARTITION", &[TOPICS]),
    row("Metadata", metadata, &["Describe Topic"], "NONE NONE NONE UNKNOWN_TOPIC_OR_PARTITION NONE", &["TOPIC_AUTHORIZATION_FAILED TOPIC_AUTHORIZATION_FAILED NONE"]),
    row("Metadata of all topics", metadata_of_all, &["Describe Topic"], "__consumer_offsets __transaction_state flights", &[""]),
    row("OffsetForLeaderEpoch", epoch_end, &["Describe Topic"], "NONE UNKNOWN_TOPIC_OR_PARTITION", &[TOPICS]),
    row("OffsetForLeaderEpoch of a replica", epoch_end, &["ClusterAction Cluster"], "NONE UNKNOWN_TOPIC_OR_PARTITION", &[TOPICS]),
    row("DescribeTopicPartitions", describe_topics, &["Describe Topic"], "NONE NONE NONE UNKNOWN_TOPIC_OR_PARTITION", &[TOPICS]),
    row("DescribeProducers", producers, &["Read Topic"], "NONE UNKNOWN_TOPIC_OR_PARTITION", &[TOPICS]),
    row("DeleteRecords", delete_records, &["Delete Topic"], "NONE UNKNOWN_TOPIC_OR_PARTITION", &[TOPICS]),
    row("InitProducerId", producer_id, &["IdempotentWrite Cluster"], "NONE", &[CLUSTER]),
    row("InitProducerId for a topic", producer_id, &["Write any Topic"], "NONE", &[CLUSTER]),
    row("CreateTopics", create_topics, &["Create Cluster"], "NONE TOPIC_AUTHORIZATION_FAILED", &["TOPIC_AUTHORIZATION_FAILED NONE"]),
    row("CreateTopics by name", create_topics, &["Create Topic", "DescribeConfigs Topic"], "NONE NONE", &["TOPIC_AUTHORIZATION_FAILED NONE", "NONE TOPIC_AUTHORIZATION_FAILED"]),
    row("CreatePartitions", create_partitions, &["Alter Topic"], "NONE UNKNOWN_TOPIC_OR_PARTITION", &[TOPICS]),
    row("DeleteTopics", delete_topics, &["Delete Cluster"], "UNKNOWN_TOPIC_OR_PARTITION", &["TOPIC_AUTHORIZATION_FAILED"]),
    row("DeleteTopics by name", delete_topics, &["Delete Topic", "Describe Topic"], "UNKNOWN_TOPIC_OR_PARTITION", &["UNKNOWN_TOPIC_OR_PARTITION", "TOPIC_AUTHORIZATION_FAILED"]),
    row("FindCoordinator", find_coordinator, &["Describe Group"], "NONE", &[GROUP]),
    row("JoinGroup", join, &["Read Group"], "MEMBER_ID_REQUIRED", &[GROUP]),
    row("SyncGroup", sync, &["Read Group"], "UNKNOWN_MEMBER_ID", &[GROUP]),
    row("Heartbeat", heartbeat, &["Read Group"], "UNKNOWN_MEMBER_ID", &[GROUP]),
    row("LeaveGroup", leave, &["Read Group"], "UNKNOWN_MEMBER_ID", &[GROUP]),
    row("OffsetCommit", commit, &["Read Group", "Read Topic"], "NONE UNKNOWN_TOPIC_OR_PARTITION", &["GROUP_AUTHORIZATION_FAILED GROUP_AUTHORIZATION_FAILED", TOPICS]),
    row("OffsetFetch", committed, &["Describe Group", "Describe Topic"], "NONE NONE NONE", &[GROUP, "TOPIC_AUTHORIZATION_FAILED TOPIC_AUTHORIZATION_FAILED NONE"]),
    row("OffsetFetch of all", all_committed, &["Describe Group", "Describe Topic"], "flights", &["", ""]),
    row("OffsetDelete", forget_offsets, &["Delete Group", "Read Topic"], "NONE NONE UNKNOWN_TOPIC_OR_PARTITION", &[GROUP, "NONE TOPIC_AUTHORIZATION_FAILED TOPIC_AUTHORIZATION_FAILED"]),
    row("DescribeGroups", describe_groups, &["Describe Group"], "NONE", &[GROUP]),
    row("ListGroups", list_groups, &["Describe Cluster"], "members readers", &[""]),
    row("ListGroups by name", list_groups, &["Describe Group"], "members readers", &[""]),
    row("DeleteGroups", delete_groups, &["Delete Group"], "GROUP_ID_NOT_FOUND", &[GROUP]),
    row("ConsumerGroupHeartbeat", consumer_heartbeat, &["Read Group", "Describe Topic"], "NONE", &[GROUP, "TOPIC_AUTHORIZATION_FAILED"]),
    row("ConsumerGroupDescribe", consumer_describe, &["Describe Group", "Describe Topic"], "NONE", &[GROUP, "TOPIC_AUTHORIZATION_FAILED"]),
    row("StreamsGroupHeartbeat", streams_heartbeat, &["Read Group", "Describe Topic"], "NONE", &[GROUP, "TOPIC_AUTHORIZATION_FAILED"]),
    row("StreamsGroupDescribe", streams_describe, &["Describe Group", "Describe Topic"], "NONE", &[GROUP, "TOPIC_AUTHORIZATION_FAILED"]),
    row("DescribeAcls", describe_acls, &["Describe Cluster"], "NONE", &[CLUSTER]),
    row("CreateAcls", create_acls, &["Alter Cluster"], "NONE", &[CLUSTER]),
    row("DeleteAcls", delete_acls, &["Alter Cluster"], "NONE", &[CLUSTER]),
    row("DescribeConfigs of a topic", topic_configs, &["DescribeConfigs Topic"], "NONE UNKNOWN_TOPIC_OR_PARTITION", &[TOPICS]),
    row("DescribeConfigs of a group", group_configs, &["DescribeConfigs Group"], "NONE", &[GROUP]),
    row("DescribeConfigs of a broker", broker_configs, &["DescribeConfigs Cluster"], "NONE", &[CLUSTER]),
    row("AlterConfigs of a topic", alter_topic, &["AlterConfigs Topic"], "NONE UNKNOWN_TOPIC_OR_PARTITION", &[TOPICS]),
    row("IncrementalAlterConfigs of a broker", alter_broker, &["AlterConfigs Cluster"], "NONE", &[CLUSTER]),
    row("ListConfigResources", config_resources, &["DescribeConfigs Cluster"], "NONE", &[CLUSTER]),
    row("DescribeClientQuotas", describe_quotas, &["DescribeConfigs Cluster"], "NONE", &[CLUSTER]),
    row("AlterClientQuotas", alter_quotas, &["AlterConfigs Cluster"], "NONE", &[CLUSTER]),
    row("DescribeLogDirs", log_dirs, &["Describe Cluster"], "NONE NONE", &[CLUSTER]),
    row("DescribeLogDirs that lists the trash", trash::list, &["Describe Cluster"], "NONE NONE", &[CLUSTER]),
    row("DescribeLogDirs that uses the trash", trash::act, &["Alter Cluster"], "NONE NONE LOG_DIR_NOT_FOUND INVALID_REQUEST", &[CLUSTER]),
    row("DescribeLogDirs with tombstones", trash::announce, &["ClusterAction Cluster"], "NONE NONE", &[CLUSTER]),
    row("AlterReplicaLogDirs", alter_log_dirs, &["Alter Cluster"], "LOG_DIR_NOT_FOUND", &[CLUSTER]),
    row("ElectLeaders", elect, &["Alter Cluster"], "NONE ELECTION_NOT_NEEDED", &["CLUSTER_AUTHORIZATION_FAILED CLUSTER_AUTHORIZATION_FAILED"]),
    row("AlterPartitionReassignments", reassign, &["Alter Cluster"], "NONE NO_REASSIGNMENT_IN_PROGRESS", &["CLUSTER_AUTHORIZATION_FAILED CLUSTER_AUTHORIZATION_FAILED"]),
    row("ListPartitionReassignments", reassignments, &["Describe Cluster"], "NONE", &[CLUSTER]),
    row("DescribeQuorum", quorum, &["Describe Cluster"], "NONE NONE", &[CLUSTER]),
    row("UpdateFeatures", update_features, &["Alter Cluster"], "NONE", &[CLUSTER]),
    row("UnregisterBroker", unregister_broker, &["Alter Cluster"], "BROKER_ID_NOT_REGISTERED", &[CLUSTER]),
    row("UnregisterController", unregister_controller, &["Alter Cluster"], "CONTROLLER_ID_NOT_REGISTERED", &[CLUSTER]),
    row("RemoveRaftVoter", remove_voter, &["Alter Cluster"], "VOTER_NOT_FOUND", &[CLUSTER]),
    row("DescribeCluster", describe_cluster, &[], "NONE", &[]),
    row("GetTelemetrySubscriptions", subscribe, &[], "NONE", &[]),
    row("PushTelemetry", push, &[], "INVALID_REQUEST", &[]),
    row("ApiVersions", api_versions, &[], "NONE", &[]),
];

/// The requests that only controller listeners serve.
#[rustfmt::skip]
const AT_CONTROLLERS: &[Row] = &[
    row("DescribeCluster", describe_controllers, &["Alter Cluster"], "NONE", &[CLUSTER]),
    row("Fetch of the metadata log", fetch_metadata, &["ClusterAction Cluster"], "NONE NONE", &[CLUSTER]),
    row("BrokerHeartbeat", broker_heartbeat, &["ClusterAction Cluster"], "STALE_BROKER_EPOCH", &[CLUSTER]),
    row("BrokerRegistration", broker_registration, &["ClusterAction Cluster"], "INCONSISTENT_CLUSTER_ID", &[CLUSTER]),
    row("AlterPartition", alter_partition, &["ClusterAction Cluster"], "STALE_BROKER_EPOCH", &[CLUSTER]),
    row("AllocateProducerIds", allocate_ids, &["ClusterAction Cluster"], "STALE_BROKER_EPOCH", &[CLUSTER]),
    row("AssignReplicasToDirs", assign_directories, &["ClusterAction Cluster"], "STALE_BROKER_EPOCH", &[CLUSTER]),
    row("FetchSnapshot", fetch_snapshot, &["ClusterAction Cluster"], "INVALID_REQUEST", &[CLUSTER]),
    row("Envelope", envelope, &["ClusterAction Cluster"], "INVALID_REQUEST", &[CLUSTER]),
    row("Vote", vote, &["ClusterAction Cluster"], "INVALID_REQUEST", &[CLUSTER]),
    row("BeginQuorumEpoch", begin_epoch, &["ClusterAction Cluster"], "INVALID_REQUEST", &[CLUSTER]),
    row("EndQuorumEpoch", end_epoch, &["ClusterAction Cluster"], "INVALID_REQUEST", &[CLUSTER]),
];

const CONFIG: &str = "auto.create.topics.enable=false\ngroup.initial.rebalance.delay.ms=0\n\
    offsets.topic.num.partitions=1\ntransaction.state.log.num.partitions=1\nsuper.users=User:ANONYMOUS\n\
    authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer";

fn hold(world: &mut World, rights: &Exactly, rows: &[Row]) -> Vec<String> {
    let mut wrong = Vec::new();
    for Row { name, ask, needs, with, without } in rows {
        assert_eq!(needs.len(), without.len(), "{name}");
        for (missing, expected) in
            [None].into_iter().chain(needs.iter().map(Some)).zip([with].into_iter().chain(*without))
        {
            *rights.0.lock().unwrap() = needs.iter().copied().filter(|right| Some(right) != missing).collect();
            let found = ask(world);
            if found != **expected {
                wrong.push(format!("{name} without {missing:?}: {found:?}, expected {expected:?}"));
            }
        }
    }
    wrong
}

#[test]
fn each_request_needs_its_rights_and_no_others() {
    hold_all(|folder, rights| World::guarded(folder, CONFIG, Box::new(rights)));
}

/// Checks all rows against the node that `open` starts with these rights.
fn hold_all(open: impl FnOnce(&std::path::Path, Exactly) -> World) {
    let folder = tempfile::tempdir().unwrap();
    let mut world = World::new(folder.path(), CONFIG);
    assert_eq!(world.create("flights", 2), 0);
    world.produce("flights", &batch(&["a"], None), -1).unwrap();
    crate::transactions::client::create_coordinators(&mut world);
    transactions::prepare(&mut world);
    assert_eq!(commit(&mut world), "NONE UNKNOWN_TOPIC_OR_PARTITION");
    drop(world);

    let rights = Exactly::default();
    let mut world = open(folder.path(), rights.clone());
    let mut wrong = hold(&mut world, &rights, ROWS);
    wrong.extend(hold(&mut world, &rights, transactions::ROWS));
    wrong.extend(hold(&mut world, &rights, share_groups::ROWS));
    world.peer.listener = Arc::new(Listener { name: "CLIENTS".to_owned(), role: ListenerRole::Broker });
    wrong.extend(hold(&mut world, &rights, transactions::AT_CLIENT_LISTENERS));
    let listener = Listener { name: "CONTROLLER".to_owned(), role: ListenerRole::Controller };
    world.peer.listener = Arc::new(listener);
    wrong.extend(hold(&mut world, &rights, AT_CONTROLLERS));
    assert!(wrong.is_empty(), "{}", wrong.join("\n"));
}

/// Sends a request, and returns its response, which must arrive within a minute.
pub(crate) fn answer<'q, Q: Message<'q> + Debug>(world: &mut World, request: &Q, version: i16) -> Vec<u8> {
    match world.send(request, version) {
        Came::Reply(bytes) => bytes,
        Came::Silent => panic!("no answer to {request:?}"),
        Came::Close(close) => panic!("{close}: {request:?}"),
        Came::Later(token) => {
            let mut late = None;
            for _ in 0..60 {
                late = late.or_else(|| world.late(token));
                if late.is_none() {
                    world.pass(1000);
                }
            }
            late.unwrap_or_else(|| panic!("no answer within a minute to {request:?}"))
        }
    }
}

/// Returns the error codes of a response, in order.
pub(crate) fn codes(response: &impl Debug) -> String {
    let text = format!("{response:?}");
    let codes = text.split("error_code: ").skip(1);
    let codes = codes.map(|rest| rest.split([',', ' ']).next().unwrap().parse().unwrap());
    codes.map(|code: i16| ErrorCode::from_code(code).name()).collect::<Vec<_>>().join(" ")
}
