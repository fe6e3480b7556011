//! Which leaders Metadata names to which client, and who may deliver.

use ottla_simulation::cluster::{Client, Death};
use ottla_vocabulary::{NodeId, Principal};
use ottla_wire::create_acls_request::AclCreation;
use ottla_wire::delete_records_request::{DeleteRecordsPartition, DeleteRecordsTopic};
use ottla_wire::fetch_request::{Delivery, RelayedBatch, RelayedProduce, ReplicaState};
use ottla_wire::share_fetch_request::{FetchPartition, FetchTopic};
use ottla_wire::{
    CreateAclsRequest, DeleteRecordsRequest, DeleteRecordsResponse, DescribeTopicPartitionsRequest,
    DescribeTopicPartitionsResponse, ErrorCode, FetchRequest, FetchResponse, ShareFetchRequest, ShareFetchResponse,
    ShareGroupHeartbeatRequest,
};

use super::APART;
use super::calls::{LEADER, OK, STAND_IN, batch, fetched, from, near, offsets, produce, results};
use super::zones::{BROKERS, Zones};

/// The real leaders of three partitions.
const REAL: [usize; 3] = BROKERS;

/// Starts brokers with a listener in zone `b`, one that goes by addresses, and an authorizer that allows only anonymous
/// clients everything.
fn with_listeners() -> Zones {
    Zones::start_with(APART, 3, |place| {
        let rights =
            "authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer\nsuper.users=User:ANONYMOUS";
        if place == 0 {
            return rights.to_owned();
        }
        format!(
            "{rights}\nlisteners=PLAINTEXT://127.0.0.1:900{id},FIXED://127.0.0.1:800{id},MAPPED://127.0.0.1:700{id}\n\
             listener.security.protocol.map=PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT,FIXED:PLAINTEXT,MAPPED:PLAINTEXT\n\
             ottla.diskless.listener.zones=FIXED:b\nottla.diskless.address.listeners=MAPPED\n\
             ottla.diskless.address.zones=127.0.3.0/24=c",
            id = place + 1
        )
    })
}

#[test]
fn the_zone_of_a_client_comes_from_its_id_or_else_its_listener_or_address() {
    let zones = with_listeners();
    for (id, listener, subnet, expected) in [
        ("app", "PLAINTEXT", 3, REAL),
        ("diskless_az=a", "PLAINTEXT", 0, [1; 3]),
        ("app, diskless_az=b,more", "PLAINTEXT", 0, [2; 3]),
        ("automq_type=producer&automq_az=c", "PLAINTEXT", 0, [3; 3]),
        ("diskless_az=unknown", "PLAINTEXT", 0, REAL),
        ("diskless_az=none,diskless_az=a", "PLAINTEXT", 0, REAL),
        ("app", "FIXED", 3, [2; 3]),
        ("diskless_az=a", "FIXED", 0, [1; 3]),
        ("diskless_az=none", "FIXED", 0, REAL),
        ("ottla-admin", "FIXED", 0, REAL),
        ("ottla-console", "FIXED", 0, REAL),
        ("ottla-operator", "MAPPED", 3, REAL),
        ("app", "MAPPED", 3, [3; 3]),
        ("app", "MAPPED", 4, REAL),
        ("diskless_az=a", "MAPPED", 3, [1; 3]),
    ] {
        let client = Client { listener, address: [127, 0, subnet, 1], ..Client::named(id) };
        for asked in BROKERS {
            assert_eq!(zones.named(&client, asked, "diskless"), expected, "{client:?}");
            assert_eq!(zones.named(&client, asked, "ordinary"), REAL, "{client:?}");
        }
    }
}

#[test]
fn a_routed_client_learns_the_real_leaders_from_describe_topic_partitions_and_stand_ins_from_errors() {
    let mut zones = Zones::start(["a", "b", "a"], 3, "");
    assert_eq!(zones.named(&Client::in_zone("a"), 1, "diskless"), [1, 3, 3], "a leader in the zone needs no stand-in");
    let response: DescribeTopicPartitionsResponse<'_> =
        zones.call(&near(), STAND_IN, &DescribeTopicPartitionsRequest::default(), 0);
    let topic = response.topics.iter().find(|topic| topic.name.as_deref() == Some("diskless")).unwrap();
    assert_eq!(Vec::from_iter(topic.partitions.iter().map(|one| one.leader_id as usize - 1)), REAL);
    for (client, topic, hint) in
        [(near(), "diskless", 3), (near(), "ordinary", 2), (Client::named("far"), "diskless", 2)]
    {
        let result = results(&zones.call(&client, 3, &produce(-1, &[(topic, 0, &batch("x"))]), 12)).remove(0);
        assert_eq!((result.error_code, result.current_leader.leader_id), (ErrorCode::NotLeaderOrFollower.code(), hint));
    }
}

#[test]
fn a_broker_without_the_feature_neither_stands_in_nor_has_stand_ins() {
    let zones = Zones::start_with(APART, 3, |place| format!("remote.log.storage.system.enable={}", place != 3));
    assert_eq!(zones.named(&near(), 1, "diskless"), [2, 2, 3]);
    assert_eq!(zones.named(&Client::in_zone("c"), 1, "diskless"), REAL);
    assert_eq!(zones.named(&near(), 3, "diskless"), REAL);
}

#[test]
fn clients_leave_a_dead_stand_in_and_return_with_the_real_epochs() {
    let mut zones = Zones::start(APART, 3, "");
    zones.cluster.end(STAND_IN, Death::Kill);
    zones.cluster.pass(15_000).unwrap();
    assert_eq!(zones.named(&near(), 1, "diskless"), [1, 3, 3]);
    zones.settle();
    let routes = zones.cluster.routes(&near(), 1, "diskless").unwrap();
    let real = zones.cluster.routes(&Client::named("far"), 1, "diskless").unwrap();
    assert!(
        0 < real[&1].epoch
            && (0..3).all(|index| (routes[&index].place, routes[&index].epoch) == (STAND_IN, real[&index].epoch))
    );
}

#[test]
fn a_share_consumer_gets_the_real_leaders_from_the_brokers_that_know_it() {
    let mut zones = Zones::start(APART, 3, "");
    let topic_id = zones.cluster.image(0).unwrap().topics.by_text("diskless").unwrap().id.0;
    let topics = vec![FetchTopic { topic_id, partitions: vec![FetchPartition::default()].into() }].into();
    let (group_id, member_id) = (Some("workers".into()), Some("one".into()));
    let fetch = ShareFetchRequest { group_id, member_id, max_records: 1, topics, ..Default::default() };
    let response: ShareFetchResponse<'_> = zones.call(&near(), STAND_IN, &fetch, 1);
    let data = response.responses.iter().next().unwrap().partitions.iter().next().unwrap();
    assert_eq!((data.error_code, data.current_leader.leader_id), (ErrorCode::NotLeaderOrFollower.code(), 2));
    let heartbeat = ShareGroupHeartbeatRequest {
        group_id: "workers".into(),
        member_id: "one".into(),
        subscribed_topic_names: Some(vec!["diskless".into()].into()),
        ..Default::default()
    };
    zones.cluster.ask_as(&near(), 3, &heartbeat, 1, 5000).unwrap().unwrap();
    for asked in [STAND_IN, 3] {
        assert_eq!(zones.named(&near(), asked, "diskless"), REAL);
        assert_eq!(zones.named(&Client::named("other,diskless_az=b"), asked, "diskless"), [STAND_IN; 3]);
    }
}

#[test]
fn a_stand_in_does_not_lend_its_rights_to_a_client() {
    let mut zones = with_listeners();
    let alice = Client { principal: Principal::new("User", "alice"), listener: "FIXED", ..Client::named("app") };
    let (denied, batch) = (ErrorCode::TopicAuthorizationFailed, batch("x"));
    let write = produce(-1, &[("diskless", 0, &batch)]);
    assert_eq!(offsets(&zones.call(&alice, STAND_IN, &write, 12)), [(denied, -1)]);
    let may_write = AclCreation {
        resource_type: 2,
        resource_name: "diskless".into(),
        resource_pattern_type: 3,
        principal: "User:alice".into(),
        host: "*".into(),
        operation: 4,
        permission_type: 3,
    };
    zones.cluster.ask(1, &CreateAclsRequest { creations: vec![may_write].into() }, 3, 5000).unwrap().unwrap();
    zones.cluster.pass(1000).unwrap();
    assert_eq!(offsets(&zones.call(&alice, STAND_IN, &write, 12)), [(OK, 0)]);
    for offset in [0, 9] {
        assert_eq!(fetched(&zones.fetch(&alice, STAND_IN, from(offset), 12)), (denied, vec![]));
    }
    let partitions = vec![DeleteRecordsPartition { partition_index: 0, offset: 1 }].into();
    let topics = vec![DeleteRecordsTopic { name: "diskless".into(), partitions }].into();
    let response: DeleteRecordsResponse<'_> =
        zones.call(&alice, STAND_IN, &DeleteRecordsRequest { topics, timeout_ms: 5000 }, 2);
    assert_eq!(response.topics.iter().next().unwrap().partitions.iter().next().unwrap().error_code, denied.code());
    assert_eq!(zones.values(0), "x");
}

#[test]
fn only_the_current_process_of_a_node_may_deliver() {
    let mut zones = with_listeners();
    let topic_id = zones.cluster.image(0).unwrap().topics.by_text("diskless").unwrap().id.0;
    let epoch = zones.cluster.image(0).unwrap().cluster.broker(NodeId(3)).unwrap().epoch.0;
    let (node, denied) = (Client::named("node"), ErrorCode::ClusterAuthorizationFailed);
    for (client, (replica_id, replica_epoch), code, log) in [
        (Client { principal: Principal::new("User", "alice"), ..node.clone() }, (3, epoch), denied, ""),
        (Client { listener: "FIXED", ..node.clone() }, (3, epoch), denied, ""),
        (node.clone(), (-1, epoch), ErrorCode::BrokerIdNotRegistered, ""),
        (node.clone(), (3, epoch - 1), OK, ""),
        (node, (3, epoch), OK, "x"),
    ] {
        let batches = vec![RelayedBatch { topic_id, bytes: batch("x").into(), ..Default::default() }].into();
        let produces =
            vec![RelayedProduce { produce_version: 12, acks: 1, timeout_ms: 5000, batches, ..Default::default() }]
                .into();
        let request = FetchRequest {
            replica_state: ReplicaState { replica_id, replica_epoch },
            delivery: Delivery { stream: 1, produces, ..Default::default() },
            ..Default::default()
        };
        let response: FetchResponse<'_> = zones.call(&client, LEADER, &request, 17);
        assert_eq!((response.error_code, zones.values(0)), (code.code(), log.to_owned()), "{client:?}");
    }
}
