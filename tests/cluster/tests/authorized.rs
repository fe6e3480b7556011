//! ACLs are enforced on every broker, and from the first response of one that restarts.

#![allow(clippy::unwrap_used)] // a failed test may panic anywhere

use ottla_test_clients::Peer;
use ottla_test_cluster::questions::{Acks, produce};
use ottla_test_cluster::{Cluster, Shape, until};
use ottla_wire::create_acls_request::AclCreation;
use ottla_wire::{CreateAclsRequest, CreateAclsResponse, ErrorCode};

const TOPIC: &str = "secrets";

/// Nodes are super users. Anonymous clients may access resources that have no ACL.
fn authorizer(_: i32) -> Vec<String> {
    let nodes: Vec<String> = (1..=5).map(|id| format!("User:CN=node-{id}")).collect();
    vec![
        "authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer".to_owned(),
        "allow.everyone.if.no.acl.found=true".to_owned(),
        format!("super.users={}", nodes.join(";")),
    ]
}

/// Returns a broker's error code for an empty produce.
fn answer(address: &str) -> anyhow::Result<ErrorCode> {
    Ok(produce(&mut Peer::connect(address)?, TOPIC, 0, Acks::Leader, &[])?.0)
}

#[test]
fn a_rule_holds_on_every_broker_and_from_its_first_answer_on() {
    let mut cluster = Cluster::start_with(Shape::Separate { controllers: 3, brokers: 2 }, authorizer).unwrap();
    cluster.create(TOPIC, 1, 2, 1).unwrap();
    let brokers = cluster.brokers();
    for address in brokers.values() {
        assert_ne!(answer(address).unwrap(), ErrorCode::TopicAuthorizationFailed);
    }

    let creation = AclCreation {
        resource_type: 2, // TOPIC
        resource_name: TOPIC.into(),
        principal: "User:alice".into(),
        host: "*".into(),
        operation: 4,       // WRITE
        permission_type: 3, // ALLOW
        ..AclCreation::default()
    };
    let mut peer = Peer::connect(&brokers[&4]).unwrap();
    let bytes = peer.ask(&CreateAclsRequest { creations: vec![creation].into() }, 3).unwrap();
    let response: CreateAclsResponse<'_> = peer.read(&bytes);
    assert!(response.results.iter().all(|result| result.error_code == 0), "{response:?}");

    for (id, address) in &brokers {
        let is_denied = || Ok((answer(address)? == ErrorCode::TopicAuthorizationFailed).then_some(()));
        until(&format!("broker {id} knows the rule"), is_denied).unwrap();
    }
    cluster.end_node(5).unwrap();
    cluster.start_node(5).unwrap();
    let first = until("broker 5 answers again", || answer(&brokers[&5]).map(Some)).unwrap();
    assert_eq!(first, ErrorCode::TopicAuthorizationFailed);
    assert_eq!(cluster.complaints(), [""; 0]);
}
