//! Every request is answered in its own version, for every served version and even without any rights, and every API
//! checks the same rights as Kafka.
//!
//! Each API is queried for an existing and a missing resource, so that responses use all of their fields. A field that
//! is set in a version that lacks it would close the connection.

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex};

use ottla_api::authorizer::{Authorizer, AuthorizerState, Operation, Requester, Resource, Verdict};
use ottla_api::served::{SERVED, is_version_served};
use ottla_api::{Listener, ListenerRole};
use ottla_vocabulary::Uuid;
use ottla_wire::*;

use crate::world::{Came, HELD_MS, World, batch, read};

/// An existing topic and a missing one.
const NAMES: [&str; 2] = ["flights", "nowhere"];

/// Allows everything or nothing, and records which rights each API checks.
#[derive(Debug)]
struct Guard {
    allows: AtomicBool,
    asked: Mutex<BTreeMap<&'static str, BTreeSet<String>>>,
}

impl Guard {
    fn note(&self, requester: &Requester<'_>, operation: Operation, resource: &str) -> Verdict<'static> {
        let mut asked = self.asked.lock().unwrap();
        asked.entry(requester.request).or_default().insert(format!("{operation:?} {resource}"));
        Verdict::Default { allows: self.allows.load(Ordering::Relaxed) }
    }
}

/// The authorizer that a [`Guard`] installs in the node.
struct Guarded(Arc<Guard>);

impl Authorizer for Guarded {
    fn judge<'g>(
        &self,
        _: AuthorizerState<'g>,
        requester: &Requester<'_>,
        operation: Operation,
        on: Resource<'_>,
    ) -> Verdict<'g> {
        let kind = match on {
            Resource::Topic(_) => "topic",
            Resource::Group(_) => "group",
            Resource::Cluster => "cluster",
            Resource::TransactionalId(_) => "transactional id",
            Resource::DelegationToken(_) => "token",
            Resource::User(_) => "user",
        };
        self.0.note(requester, operation, kind)
    }

    fn judge_any_topic<'g>(
        &self,
        _: AuthorizerState<'g>,
        requester: &Requester<'_>,
        operation: Operation,
    ) -> Verdict<'g> {
        self.0.note(requester, operation, "any topic")
    }
}

/// A node with one topic that has records, and the topic ids for requests.
struct Law {
    world: World,
    guard: Arc<Guard>,
    ids: [Uuid; 2],
    asked: Vec<ApiKey>,
}

impl Law {
    fn begin(folder: &Path) -> Law {
        let config = "transaction.state.log.num.partitions=1\nauto.create.topics.enable=false\ngroup.initial.rebalance.delay.ms=0\nsuper.users=User:ANONYMOUS\n\
                      delegation.token.secret.key=secret\n\
                      authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer";
        let mut world = World::new(folder, config);
        assert_eq!(world.create("flights", 2), 0);
        world.produce("flights", &batch(&["a", "b"], Some((5, 0))), -1).unwrap();
        // The crash bumps the leader epoch, so that requests with the old epoch get an error.
        drop(world);
        let guard = Arc::new(Guard { allows: AtomicBool::new(true), asked: Mutex::default() });
        let mut world = World::guarded(folder, config, Box::new(Guarded(Arc::clone(&guard))));
        let ids = [world.topic_id("flights"), Uuid([7; 16])];
        Law { world, guard, ids, asked: Vec::new() }
    }

    /// Sends the requests of all APIs.
    fn run(&mut self) {
        records::records(self);
        queues::queues(self);
        groups::groups(self);
        transactions::transactions(self);
        share_groups::share_groups(self);
        cluster::cluster(self);
        topics::topics(self);
        acls::acls(self);
        topics::configs(self);
        cluster::moves(self);
        users::users(self);
        users::quotas(self);
        users::telemetry(self);
        users::tokens(self);
        let listener = Listener { name: "CONTROLLER".to_owned(), role: ListenerRole::Controller };
        self.world.peer.listener = Arc::new(listener);
        cluster::controller(self);
        voting::voting(self);
    }

    /// Sends the requests in every served version. Each must get a valid response of that version within a minute.
    fn holds<'q, Q: Message<'q>>(&mut self, check: fn(&[u8], i16), requests: impl Fn(&Law, i16) -> Vec<Q>) {
        let api = ApiKey::from_key(Q::KEY).unwrap();
        self.asked.push(api);
        let versions = Q::VERSION_MIN..=Q::VERSION_MAX;
        for version in versions.filter(|version| is_version_served(api, *version)) {
            for request in requests(self, version) {
                let answer = self.answer(&request, version);
                let answer =
                    answer.unwrap_or_else(|why| panic!("{} version {version}: {why}: {request:?}", api.name()));
                check(&answer, version);
            }
        }
    }

    fn answer<'q, Q: Message<'q>>(&mut self, request: &Q, version: i16) -> Result<Vec<u8>, String> {
        match self.world.send(request, version) {
            Came::Reply(bytes) => Ok(bytes),
            Came::Silent => Err("no answer".to_owned()),
            Came::Close(close) => Err(close.to_string()),
            Came::Later(token) => {
                for _ in 0..60 {
                    if let Some(bytes) = self.world.late(token) {
                        return Ok(bytes);
                    }
                    self.world.pass(1000);
                }
                Err("no answer within a minute".to_owned())
            }
        }
    }
}

/// Checks that the bytes are exactly one response of this type and version.
macro_rules! is {
    ($answer:ident) => {
        |bytes, version| {
            read::<$answer>(bytes, version);
        }
    };
}

mod acls;
mod cluster;
mod groups;
mod queues;
mod records;
mod share_groups;
mod topics;
mod transactions;
mod users;
mod voting;

#[test]
fn every_request_is_answered_in_its_version() {
    let folder = tempfile::tempdir().unwrap();
    let mut law = Law::begin(folder.path());
    law.run();
    let missing: Vec<_> = SERVED.iter().filter(|api| !law.asked.contains(api)).collect();
    assert!(missing.is_empty(), "served and not asked: {missing:?}");
}

/// Covers one response from each source: the image, the context, the coordinators, the controller and the partitions.
#[test]
fn responses_carry_the_throttle_time() {
    let folder = tempfile::tempdir().unwrap();
    let mut law = Law::begin(folder.path());
    let metadata = law.answer(&MetadataRequest::default(), 12).unwrap();
    assert_eq!(read::<MetadataResponse<'_>>(&metadata, 12).throttle_time_ms, HELD_MS as i32);
    let versions = law.answer(&ApiVersionsRequest::default(), 2).unwrap();
    assert_eq!(read::<ApiVersionsResponse<'_>>(&versions, 2).throttle_time_ms, HELD_MS as i32);
    let groups = law.answer(&ListGroupsRequest::default(), 5).unwrap();
    assert_eq!(read::<ListGroupsResponse<'_>>(&groups, 5).throttle_time_ms, HELD_MS as i32);
    let request = CreateTopicsRequest { timeout_ms: 1000, ..Default::default() };
    let topics = law.answer(&request, 7).unwrap();
    assert_eq!(read::<CreateTopicsResponse<'_>>(&topics, 7).throttle_time_ms, HELD_MS as i32);
    let fetched = law.answer(&FetchRequest { max_wait_ms: 0, ..Default::default() }, 17).unwrap();
    assert_eq!(read::<FetchResponse<'_>>(&fetched, 17).throttle_time_ms, HELD_MS as i32);
}

#[test]
fn a_client_without_rights_is_answered_and_changes_nothing() {
    let folder = tempfile::tempdir().unwrap();
    let mut law = Law::begin(folder.path());
    law.guard.allows.store(false, Ordering::Relaxed);
    let before = law.world.node.image();
    let stored = law.world.node.metrics().all;
    law.run();
    let after = law.world.node.image();
    assert_eq!((after.topics.len(), after.topics.partition_count()), (1, 2));
    assert_eq!(after.topics.by_text("flights"), before.topics.by_text("flights"));
    assert_eq!(after.cluster.brokers.len(), 1);
    let now = law.world.node.metrics().all;
    assert_eq!((now.bytes_in, now.bytes_out), (stored.bytes_in, stored.bytes_out));
}

/// The rights that Kafka's handlers check; where either of two suffices, the one that is checked first. Any further
/// checks only add detail to the response.
const RIGHTS: &[(&str, &[&str])] = &[
    ("Produce", &["Write topic", "Write transactional id"]),
    ("Fetch", &["Read topic", "ClusterAction cluster"]),
    ("ShareFetch", &["Read group", "Read topic"]),
    ("ShareAcknowledge", &["Read group", "Read topic"]),
    ("ListOffsets", &["Describe topic"]),
    ("Metadata", &["Describe topic"]),
    ("OffsetCommit", &["Read group", "Read topic"]),
    ("OffsetFetch", &["Describe group", "Describe topic"]),
    ("FindCoordinator", &["Describe group", "Describe transactional id"]),
    ("JoinGroup", &["Read group"]),
    ("Heartbeat", &["Read group"]),
    ("LeaveGroup", &["Read group"]),
    ("SyncGroup", &["Read group"]),
    ("DescribeGroups", &["Describe group"]),
    ("ListGroups", &["Describe cluster"]),
    ("ConsumerGroupHeartbeat", &["Describe topic", "Read group"]),
    ("ConsumerGroupDescribe", &["Describe group", "Describe topic"]),
    ("StreamsGroupHeartbeat", &["Describe topic", "Read group"]),
    ("StreamsGroupDescribe", &["Describe group", "Describe topic"]),
    ("StreamsGroupTopologyDescriptionUpdate", &["Read group"]),
    ("CreateTopics", &["Create cluster", "DescribeConfigs topic"]),
    ("DeleteTopics", &["Delete cluster"]),
    ("DeleteRecords", &["Delete topic"]),
    ("InitProducerId", &["IdempotentWrite cluster", "Write transactional id"]),
    ("AddPartitionsToTxn", &["Write transactional id", "Write topic", "ClusterAction cluster"]),
    ("AddOffsetsToTxn", &["Write transactional id", "Read group"]),
    ("EndTxn", &["Write transactional id"]),
    ("WriteTxnMarkers", &["Alter cluster"]),
    ("TxnOffsetCommit", &["Write transactional id", "Read group", "Read topic"]),
    ("DescribeTransactions", &["Describe transactional id", "Describe topic"]),
    ("ListTransactions", &["Describe transactional id"]),
    ("ShareGroupHeartbeat", &["Read group", "Describe topic"]),
    ("ShareGroupDescribe", &["Describe group", "Describe topic"]),
    ("DescribeShareGroupOffsets", &["Describe group", "Describe topic"]),
    ("AlterShareGroupOffsets", &["Read group", "Read topic"]),
    ("DeleteShareGroupOffsets", &["Delete group", "Read topic"]),
    ("InitializeShareGroupState", &["ClusterAction cluster"]),
    ("ReadShareGroupState", &["ClusterAction cluster"]),
    ("WriteShareGroupState", &["ClusterAction cluster"]),
    ("DeleteShareGroupState", &["ClusterAction cluster"]),
    ("ReadShareGroupStateSummary", &["ClusterAction cluster"]),
    ("OffsetForLeaderEpoch", &["ClusterAction cluster"]),
    ("DescribeAcls", &["Describe cluster"]),
    ("CreateAcls", &["Alter cluster"]),
    ("DeleteAcls", &["Alter cluster"]),
    ("DescribeConfigs", &["DescribeConfigs topic", "DescribeConfigs group", "DescribeConfigs cluster"]),
    ("AlterConfigs", &["AlterConfigs topic", "AlterConfigs cluster"]),
    ("IncrementalAlterConfigs", &["AlterConfigs topic", "AlterConfigs group", "AlterConfigs cluster"]),
    ("AlterReplicaLogDirs", &["Alter cluster"]),
    ("DescribeLogDirs", &["Describe cluster"]),
    ("CreatePartitions", &["Alter topic"]),
    ("DeleteGroups", &["Delete group"]),
    ("OffsetDelete", &["Delete group", "Read topic"]),
    ("AlterPartition", &["ClusterAction cluster"]),
    ("Vote", &["ClusterAction cluster"]),
    ("BeginQuorumEpoch", &["ClusterAction cluster"]),
    ("EndQuorumEpoch", &["ClusterAction cluster"]),
    ("Envelope", &["ClusterAction cluster"]),
    ("FetchSnapshot", &["ClusterAction cluster"]),
    ("ControllerRegistration", &["ClusterAction cluster"]),
    ("ElectLeaders", &["Alter cluster"]),
    ("AlterPartitionReassignments", &["Alter cluster"]),
    ("ListPartitionReassignments", &["Describe cluster"]),
    ("UnregisterBroker", &["Alter cluster"]),
    ("UnregisterController", &["Alter cluster"]),
    ("AddRaftVoter", &["Alter cluster"]),
    ("RemoveRaftVoter", &["Alter cluster"]),
    ("UpdateRaftVoter", &["ClusterAction cluster"]),
    ("DescribeQuorum", &["Describe cluster"]),
    ("UpdateFeatures", &["Alter cluster"]),
    ("DescribeCluster", &["Describe cluster"]),
    ("DescribeProducers", &["Read topic"]),
    ("BrokerRegistration", &["ClusterAction cluster"]),
    ("BrokerHeartbeat", &["ClusterAction cluster"]),
    ("AssignReplicasToDirs", &["ClusterAction cluster"]),
    ("AllocateProducerIds", &["ClusterAction cluster"]),
    ("ListConfigResources", &["DescribeConfigs cluster"]),
    ("DescribeTopicPartitions", &["Describe topic"]),
    ("ApiVersions", &[]),
    ("CreateDelegationToken", &["CreateTokens user"]),
    ("RenewDelegationToken", &[]),
    ("ExpireDelegationToken", &[]),
    ("DescribeDelegationToken", &["Describe token"]),
    ("DescribeClientQuotas", &["DescribeConfigs cluster"]),
    ("AlterClientQuotas", &["AlterConfigs cluster"]),
    ("GetTelemetrySubscriptions", &[]),
    ("PushTelemetry", &[]),
    ("SaslHandshake", &[]),
    ("SaslAuthenticate", &[]),
    ("DescribeUserScramCredentials", &["Describe cluster"]),
    ("AlterUserScramCredentials", &["Alter cluster"]),
];

#[test]
fn every_api_asks_the_authorizer_for_kafkas_rights() {
    let folder = tempfile::tempdir().unwrap();
    let mut law = Law::begin(folder.path());
    law.run();
    let asked = law.guard.asked.lock().unwrap();
    for api in SERVED {
        let name = api.name();
        let (_, rights) =
            RIGHTS.iter().find(|(known, _)| *known == name).unwrap_or_else(|| panic!("{name} has no line"));
        for right in *rights {
            assert!(asked.get(name).is_some_and(|asked| asked.contains(*right)), "{name} does not ask for {right}");
        }
    }
}
