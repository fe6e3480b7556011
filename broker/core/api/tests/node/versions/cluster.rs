//! The APIs that describe and change the cluster, in every version.

use ottla_vocabulary::NodeId;
use ottla_wire::alter_partition_reassignments_request::{ReassignablePartition, ReassignableTopic};
use ottla_wire::alter_replica_log_dirs_request::{AlterReplicaLogDir, AlterReplicaLogDirTopic};
use ottla_wire::assign_replicas_to_dirs_request as assign;
use ottla_wire::describe_quorum_request as quorum;
use ottla_wire::describe_topic_partitions_request::{Cursor, TopicRequest as PartitionsTopic};
use ottla_wire::elect_leaders_request::TopicPartitions;
use ottla_wire::fetch_request::{FetchPartition, FetchTopic};
use ottla_wire::list_partition_reassignments_request::ListPartitionReassignmentsTopics;
use ottla_wire::metadata_request::MetadataRequestTopic;
use ottla_wire::update_features_request::FeatureUpdateKey;

use super::*;

pub(super) fn cluster(law: &mut Law) {
    discovery(law);
    directories_and_features(law);
}

fn discovery(law: &mut Law) {
    law.holds(is!(ApiVersionsResponse), |_, version| {
        let named = |name: &'static str| ApiVersionsRequest {
            client_software_name: name.into(),
            client_software_version: "1".into(),
            ..ApiVersionsRequest::default()
        };
        let mut all = vec![named("test"), named("!")];
        if 5 <= version {
            all.push(ApiVersionsRequest { cluster_id: Some("another".into()), node_id: 99, ..named("test") });
        }
        all
    });
    law.holds(is!(MetadataResponse), |law, version| {
        let ask = |topics: Option<Vec<MetadataRequestTopic<'static>>>| MetadataRequest {
            topics: topics.map(Into::into),
            include_cluster_authorized_operations: (8..=10).contains(&version),
            include_topic_authorized_operations: 8 <= version,
            ..MetadataRequest::default()
        };
        let named = NAMES.map(|name| MetadataRequestTopic { name: Some(name.into()), ..Default::default() }).to_vec();
        let mut all = vec![ask(Some(named)), ask(Some(Vec::new()))];
        if 1 <= version {
            all.push(ask(None));
        }
        if 10 <= version {
            let by_id = law.ids.map(|topic_id| MetadataRequestTopic { topic_id, name: None });
            all.extend(by_id.map(|topic| ask(Some(vec![topic]))));
        }
        all
    });
    law.holds(is!(DescribeClusterResponse), |_, version| {
        let ask = |endpoint_type: i8| DescribeClusterRequest {
            include_cluster_authorized_operations: true,
            endpoint_type,
            include_fenced_brokers: 2 <= version,
        };
        let mut all = vec![ask(1)];
        if 1 <= version {
            all.extend([ask(2), ask(9)]);
        }
        all
    });
    law.holds(is!(DescribeTopicPartitionsResponse), |_, _| {
        let ask = |cursor: Option<Cursor<'static>>| DescribeTopicPartitionsRequest {
            topics: NAMES.map(|name| PartitionsTopic { name: name.into() }).to_vec().into(),
            response_partition_limit: 1,
            cursor,
        };
        vec![ask(None), ask(Some(Cursor { topic_name: "flights".into(), partition_index: 1 }))]
    });
}

fn directories_and_features(law: &mut Law) {
    law.holds(is!(DescribeLogDirsResponse), |_, _| {
        vec![DescribeLogDirsRequest { topics: None, include_load: true, ..Default::default() }]
    });
    law.holds(is!(AlterReplicaLogDirsResponse), |_, _| {
        let topic = AlterReplicaLogDirTopic { name: "flights".into(), partitions: vec![0, 9].into() };
        let directory = AlterReplicaLogDir { path: "/elsewhere".into(), topics: vec![topic].into() };
        vec![AlterReplicaLogDirsRequest { dirs: vec![directory].into() }]
    });
    law.holds(is!(DescribeQuorumResponse), |_, _| {
        let ask = |name: &'static str| {
            let partitions = vec![quorum::PartitionData { partition_index: 0 }].into();
            DescribeQuorumRequest { topics: vec![quorum::TopicData { topic_name: name.into(), partitions }].into() }
        };
        vec![ask("__cluster_metadata"), ask("flights")]
    });
    law.holds(is!(UpdateFeaturesResponse), |_, version| {
        let ask = |feature: &'static str, level: i16| UpdateFeaturesRequest {
            feature_updates: vec![FeatureUpdateKey {
                feature: feature.into(),
                max_version_level: level,
                ..Default::default()
            }]
            .into(),
            validate_only: 1 <= version,
            ..UpdateFeaturesRequest::default()
        };
        vec![ask("metadata.version", 999), ask("nothing", 1), ask("metadata.version", 0)]
    });
}

/// Moves replicas and leaders, and unregisters nodes.
pub(super) fn moves(law: &mut Law) {
    law.holds(is!(ElectLeadersResponse), |_, version| {
        let ask = |election_type: i8, is_named: bool| {
            let topic = |name: &'static str| TopicPartitions { topic: name.into(), partitions: vec![0, 9].into() };
            let topic_partitions = is_named.then(|| NAMES.map(topic).to_vec().into());
            let election_type = if 1 <= version { election_type } else { 0 };
            ElectLeadersRequest { election_type, topic_partitions, timeout_ms: 100 }
        };
        vec![ask(0, true), ask(1, true), ask(1, false), ask(7, true)]
    });
    law.holds(is!(AlterPartitionReassignmentsResponse), |_, version| {
        let ask = |replicas: Option<Vec<i32>>, allows: bool| {
            let partition = ReassignablePartition { partition_index: 0, replicas: replicas.map(Into::into) };
            let topic = |name: &'static str| ReassignableTopic {
                name: name.into(),
                partitions: vec![partition.clone(), partition.clone()].into(),
            };
            AlterPartitionReassignmentsRequest {
                move_rate_max: 0,
                timeout_ms: 100,
                allow_replication_factor_change: allows || version < 1,
                topics: NAMES.map(topic).to_vec().into(),
            }
        };
        vec![ask(None, true), ask(Some(vec![1]), false), ask(Some(vec![9]), true), ask(Some(vec![]), true)]
    });
    law.holds(is!(ListPartitionReassignmentsResponse), |_, _| {
        let topic = |name: &'static str| ListPartitionReassignmentsTopics {
            name: name.into(),
            partition_indexes: vec![0, 9].into(),
        };
        let topics = Some(NAMES.map(topic).to_vec().into());
        vec![ListPartitionReassignmentsRequest { topics, timeout_ms: 100 }, Default::default()]
    });
    law.holds(is!(UnregisterBrokerResponse), |_, _| vec![UnregisterBrokerRequest { broker_id: 9 }]);
    law.holds(is!(UnregisterControllerResponse), |_, _| vec![UnregisterControllerRequest { controller_id: 9 }]);
}

pub(super) fn controller(law: &mut Law) {
    let cluster_id = law.world.node.identity().cluster_id.clone();
    law.holds(is!(BrokerRegistrationResponse), |_, _| {
        let ask = |broker_id: i32, cluster_id: &str| BrokerRegistrationRequest {
            broker_id,
            cluster_id: cluster_id.to_owned().into(),
            incarnation_id: Uuid([3; 16]),
            log_dirs: vec![Uuid([4; 16])].into(),
            ..BrokerRegistrationRequest::default()
        };
        vec![ask(2, &cluster_id), ask(2, "another")]
    });
    law.holds(is!(BrokerHeartbeatResponse), |_, _| {
        let ask = |broker_id: i32, broker_epoch: i64| BrokerHeartbeatRequest {
            broker_id,
            broker_epoch,
            want_fence: true,
            ..BrokerHeartbeatRequest::default()
        };
        vec![ask(1, 0), ask(9, 0)]
    });
    law.holds(is!(AssignReplicasToDirsResponse), |law, _| {
        let (ids, image) = (law.ids, law.world.node.image());
        let own = image.cluster.broker(NodeId(1)).unwrap();
        let ask = |broker_id: i32, topic: usize| {
            let partitions = [0, 9].map(|partition_index| assign::PartitionData { partition_index });
            let topic = assign::TopicData { topic_id: ids[topic], partitions: partitions.to_vec().into() };
            let directory = assign::DirectoryData { id: own.directories[0], topics: vec![topic].into() };
            let directories = vec![directory].into();
            AssignReplicasToDirsRequest { broker_id, broker_epoch: own.epoch.0, directories }
        };
        vec![ask(1, 0), ask(1, 1), ask(9, 0)]
    });
    law.holds(is!(AllocateProducerIdsResponse), |_, _| {
        vec![
            AllocateProducerIdsRequest { broker_id: 1, broker_epoch: 0 },
            AllocateProducerIdsRequest { broker_id: 9, broker_epoch: 0 },
        ]
    });
    // Fetch the metadata log, also from its middle and with an epoch that never existed.
    law.holds(is!(FetchResponse), |_, version| {
        let ask = |fetch_offset: i64, last_fetched_epoch: i32, current_leader_epoch: i32| {
            let partition = FetchPartition {
                fetch_offset,
                last_fetched_epoch: if 12 <= version { last_fetched_epoch } else { -1 },
                current_leader_epoch,
                partition_max_bytes: 1 << 20,
                ..FetchPartition::default()
            };
            let topic = FetchTopic {
                topic: "__cluster_metadata".into(),
                topic_id: Uuid([0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 1]),
                partitions: vec![partition].into(),
            };
            FetchRequest { max_bytes: 1 << 20, topics: vec![topic].into(), ..FetchRequest::default() }
        };
        vec![ask(0, -1, -1), ask(1 << 40, 1, -1), ask(5, 0, -1), ask(0, -1, 99), ask(0, -1, 0)]
    });
}
