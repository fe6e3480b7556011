//! A request that names its sender is accepted only from the node that the peer's certificate names.

use std::sync::Arc;

use ottla_api::{Listener, ListenerRole, Peer};
use ottla_vocabulary::{NodeId, Principal};
use ottla_wire::*;

use super::requests::{self, codes_of};
use super::{CONFIG, answer, codes};
use crate::world::{World, read, reply};

/// Builds a quorum request in which this field of the partition names node 9.
macro_rules! of_quorum {
    ($request:ident, $module:ident, $field:ident) => {{
        let partitions = vec![$module::PartitionData { $field: 9, ..Default::default() }].into();
        let topic = $module::TopicData { topic_name: "__cluster_metadata".into(), partitions };
        $request { topics: vec![topic].into(), ..Default::default() }
    }};
}

type Ask = fn(&mut World) -> String;

/// Every controller request that names its sender, sent as node 9.
#[rustfmt::skip] // one request a line
const TO_CONTROLLERS: &[(&str, Ask)] = &[
    ("BrokerRegistration", requests::broker_registration),
    ("BrokerHeartbeat", requests::broker_heartbeat),
    ("AlterPartition", requests::alter_partition),
    ("AllocateProducerIds", requests::allocate_ids),
    ("AssignReplicasToDirs", requests::assign_directories),
    ("ControllerRegistration", |world| codes_of!(world, ControllerRegistrationRequest { controller_id: 9, ..Default::default() }, ControllerRegistrationResponse, 0)),
    ("UpdateRaftVoter", |world| codes_of!(world, UpdateRaftVoterRequest { voter_id: 9, ..Default::default() }, UpdateRaftVoterResponse, 0)),
    ("FetchSnapshot", |world| codes_of!(world, FetchSnapshotRequest { replica_id: 9, ..Default::default() }, FetchSnapshotResponse, 0)),
    ("Vote", |world| codes_of!(world, of_quorum!(VoteRequest, vote_request, replica_id), VoteResponse, 0)),
    ("BeginQuorumEpoch", |world| codes_of!(world, of_quorum!(BeginQuorumEpochRequest, begin_quorum_epoch_request, leader_id), BeginQuorumEpochResponse, 0)),
    ("EndQuorumEpoch", |world| codes_of!(world, of_quorum!(EndQuorumEpochRequest, end_quorum_epoch_request, leader_id), EndQuorumEpochResponse, 0)),
];

/// Fetches go to brokers as well. Version 15 moved the replica's id.
const FETCHES: &[(&str, Ask)] = &[("Fetch 11", |world| requests::fetch_as(world, 9)), ("Fetch 15", fetch)];

fn fetch(world: &mut World) -> String {
    let topic = fetch_request::FetchTopic { partitions: vec![Default::default()].into(), ..Default::default() };
    let replica_state = fetch_request::ReplicaState { replica_id: 9, replica_epoch: 0 };
    codes_of!(
        world,
        FetchRequest { replica_state, topics: vec![topic].into(), ..Default::default() },
        FetchResponse,
        15
    )
}

fn listener(name: &str) -> Arc<Listener> {
    let role = if name == "CONTROLLER" { ListenerRole::Controller } else { ListenerRole::Broker };
    Arc::new(Listener { name: name.to_owned(), role })
}

fn is_accepted(world: &mut World, ask: Ask) -> bool {
    !ask(world).contains("AUTHORIZATION_FAILED")
}

#[test]
fn a_peer_acts_only_as_the_node_in_its_certificate() {
    for (settings, accepts_unbound) in [
        ("", true),
        (CONFIG, true), // the peer is a super user
        ("ottla.unbound.node.principals=*", true),
        ("ottla.unbound.node.principals=User:CN=a,O=b; User:ANONYMOUS", true),
        ("ottla.unbound.node.principals=User:CN=a,O=b", false),
        ("ottla.unbound.node.principals=", false),
    ] {
        let folder = tempfile::tempdir().unwrap();
        let world = &mut World::new(folder.path(), settings);
        for (ids, expected) in [(&[9][..], true), (&[8, 9], true), (&[8], false), (&[], accepts_unbound)] {
            world.peer.node_ids = ids.iter().copied().map(NodeId).collect();
            for (on, requests) in [("PLAINTEXT", FETCHES), ("CONTROLLER", FETCHES), ("CONTROLLER", TO_CONTROLLERS)] {
                world.peer.listener = listener(on);
                for (name, ask) in requests {
                    assert_eq!(is_accepted(world, *ask), expected, "{name} on {on} from {ids:?} with {settings:?}");
                }
            }
            // Administrative requests name no sender.
            for ask in [requests::unregister_broker, requests::remove_voter, requests::quorum, requests::fetch_metadata]
            {
                assert!(is_accepted(world, ask), "{ids:?} with {settings:?}");
            }
        }
    }
}

#[test]
fn a_node_id_does_not_count_on_a_listener_for_clients() {
    let folder = tempfile::tempdir().unwrap();
    let world = &mut World::new(folder.path(), &format!("{CONFIG}\nottla.unbound.node.principals="));
    world.peer.node_ids = [NodeId(9)].into();
    assert!(is_accepted(world, fetch));
    world.peer.listener = listener("CLIENTS");
    assert!(!is_accepted(world, fetch));
}

#[test]
fn the_principal_of_nodes_does_not_count_on_a_listener_for_clients() {
    let folder = tempfile::tempdir().unwrap();
    let world = &mut World::new(folder.path(), &format!("{CONFIG}\nottla.unbound.node.principals=User:ANONYMOUS"));
    assert!(is_accepted(world, fetch));
    world.peer.listener = listener("CLIENTS");
    assert!(!is_accepted(world, fetch));
}

#[test]
fn only_its_owner_continues_or_ends_a_fetch_session() {
    let folder = tempfile::tempdir().unwrap();
    let world = &mut World::new(folder.path(), "");
    assert_eq!(world.create("flights", 1), 0);
    let owner = world.peer.clone();
    let mut fetch = |peer: &Peer, session| {
        world.peer = peer.clone();
        let bytes = reply(world.fetch("flights", 0, session, 0));
        let response: FetchResponse<'_> = read(&bytes, 17);
        (ErrorCode::from_code(response.error_code), response.session_id)
    };
    let (_, id) = fetch(&owner, (0, 0));
    for other in [
        Peer { principal: Principal::new("User", "eve"), ..owner.clone() },
        Peer { address: ([10, 0, 0, 1], 1).into(), ..owner.clone() },
        Peer { node_ids: [NodeId(8)].into(), ..owner.clone() },
        Peer { listener: listener("CLIENTS"), ..owner.clone() },
    ] {
        assert_eq!(fetch(&other, (id, 1)).0, ErrorCode::FetchSessionIdNotFound, "{other:?}");
        fetch(&other, (id, -1));
    }
    let reconnected = Peer { address: (owner.address.ip(), 1).into(), ..owner };
    assert_eq!(fetch(&reconnected, (id, 1)), (ErrorCode::None, id));
}
