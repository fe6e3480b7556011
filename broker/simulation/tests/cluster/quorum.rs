//! The controllers agree on one history while they fail, join and leave.

use std::path::Path;

use ottla_commit_log::files::read_whole;
use ottla_simulation::cluster::{Cluster, Death, Layout, THREE, Voting};
use ottla_simulation::model::Kept;
use ottla_wire::create_topics_request::CreatableTopic;
use ottla_wire::describe_quorum_request::{PartitionData, TopicData};
use ottla_wire::update_features_request::FeatureUpdateKey;
use ottla_wire::update_raft_voter_request::{KRaftVersionFeature, Listener};
use ottla_wire::{
    ApiVersionsRequest, ApiVersionsResponse, CreateTopicsRequest, CreateTopicsResponse, DescribeQuorumRequest,
    DescribeQuorumResponse, ErrorCode, RemoveRaftVoterRequest, RemoveRaftVoterResponse, UpdateFeaturesRequest,
    UpdateFeaturesResponse, UpdateRaftVoterRequest, UpdateRaftVoterResponse,
};

/// Creates a topic through this node. Returns `None` on a timeout.
pub(crate) fn create(cluster: &mut Cluster, place: usize, name: &str) -> Kept<Option<ErrorCode>> {
    let topic =
        CreatableTopic { name: name.into(), num_partitions: 1, replication_factor: 1, ..CreatableTopic::default() };
    let request = CreateTopicsRequest { topics: vec![topic].into(), timeout_ms: 5000, validate_only: false };
    let Some(bytes) = cluster.ask(place, &request, 7, 40_000)? else { return Ok(None) };
    let response: CreateTopicsResponse<'_> = cluster.read(&bytes, 7)?;
    Ok(response.topics.iter().next().map(|topic| ErrorCode::from_code(topic.error_code)))
}

pub(crate) fn started(layout: Layout, seed: u64) -> Cluster {
    let mut cluster = Cluster::new(layout, seed);
    cluster.start_all();
    let serve = |cluster: &Cluster| (0..cluster.len()).all(|place| cluster.serves(place));
    assert!(cluster.until(30_000, serve).unwrap(), "{layout:?} does not serve within 30 s");
    cluster
}

#[test]
fn a_leader_is_elected_and_every_broker_forwards_changes_to_it() {
    for layout in [
        THREE,
        Layout { voting: Voting::Static, ..THREE },
        Layout { controllers: 3, brokers: 2, is_combined: false, voting: Voting::Named },
        Layout { controllers: 1, brokers: 2, is_combined: false, voting: Voting::Named },
    ] {
        let mut cluster = started(layout, 1);
        assert_eq!(cluster.active().len(), 1, "{layout:?}");
        let brokers = if layout.is_combined { 0..3 } else { layout.controllers..layout.controllers + layout.brokers };
        for place in brokers.clone() {
            let created = create(&mut cluster, place, &format!("by-{place}")).unwrap();
            assert_eq!(created, Some(ErrorCode::None), "{layout:?}, asked node {place}");
        }
        let all = brokers.len();
        let know_all = |cluster: &Cluster| {
            (0..cluster.len()).all(|place| cluster.image(place).is_some_and(|image| image.topics.len() == all))
        };
        assert!(cluster.until(5000, know_all).unwrap(), "{layout:?}");
    }
}

#[test]
fn a_dead_controller_is_replaced_and_comes_back() {
    let mut cluster = started(THREE, 2);
    for round in 0..4 {
        let leader = cluster.active()[0];
        cluster.end(leader, if round % 2 == 0 { Death::Kill } else { Death::PowerLoss });
        let other = (leader + 1) % 3;
        let began = cluster.now().instant;
        assert_eq!(create(&mut cluster, other, &format!("round-{round}")).unwrap(), Some(ErrorCode::None));
        let took = cluster.now().instant.since(began);
        assert!(took.as_millis() < 10_000, "round {round} took {took:?}");
        cluster.start(leader);
        let is_back = |cluster: &Cluster| {
            cluster.serves(leader) && cluster.image(leader).is_some_and(|image| image.topics.len() == round + 1)
        };
        assert!(cluster.until(30_000, is_back).unwrap(), "round {round}: the former leader does not come back");
    }
}

fn all_vote(cluster: &Cluster) -> bool {
    (0..cluster.len()).all(|place| cluster.node(place).is_some_and(|node| node.controller.metrics().is_voter))
}

#[test]
fn controllers_join_the_first_one_and_again_when_they_lost_their_disks() {
    let mut cluster = started(Layout { voting: Voting::Joining, ..THREE }, 3);
    for round in 0..4 {
        assert!(cluster.until(30_000, all_vote).unwrap(), "round {round}: not all vote");
        // This includes the first controller, which started alone: by now the others have a quorum without it.
        let place = round % 3;
        cluster.lose_disk(place);
        let created = create(&mut cluster, (place + 1) % 3, &format!("round-{round}")).unwrap();
        assert_eq!(created, Some(ErrorCode::None), "round {round}");
        cluster.start(place);
        let is_back = |cluster: &Cluster| {
            cluster.serves(place) && cluster.image(place).is_some_and(|image| image.topics.len() == round + 1)
        };
        assert!(cluster.until(60_000, is_back).unwrap(), "round {round}: {}", cluster.describe(place));
    }
}

fn describe(cluster: &mut Cluster, asked: usize) -> Vec<u8> {
    let partition = PartitionData { partition_index: 0 };
    let topic = TopicData { topic_name: "__cluster_metadata".into(), partitions: vec![partition].into() };
    cluster.ask(asked, &DescribeQuorumRequest { topics: vec![topic].into() }, 2, 5000).unwrap().unwrap()
}

/// Removes a controller from the voters through a broker. Retries while the previous change is uncommitted.
pub(crate) fn remove_voter(cluster: &mut Cluster, asked: usize, place: usize) -> ErrorCode {
    let bytes = describe(cluster, asked);
    let described: DescribeQuorumResponse<'_> = cluster.read(&bytes, 2).unwrap();
    let partition = described.topics.iter().next().unwrap().partitions.iter().next().unwrap();
    let voter = partition.current_voters.iter().find(|voter| voter.replica_id == place as i32 + 1).unwrap();
    let (voter_id, voter_directory_id) = (voter.replica_id, voter.replica_directory_id);
    let request = RemoveRaftVoterRequest { cluster_id: None, voter_id, voter_directory_id };
    for _ in 0..20 {
        let bytes = cluster.ask(asked, &request, 0, 40_000).unwrap().unwrap();
        let code = cluster.read::<RemoveRaftVoterResponse<'_>>(&bytes, 0).unwrap().error_code;
        if ErrorCode::from_code(code) != ErrorCode::RequestTimedOut {
            return ErrorCode::from_code(code);
        }
        cluster.pass(50).unwrap();
    }
    ErrorCode::RequestTimedOut
}

fn votes(cluster: &Cluster, place: usize) -> bool {
    cluster.node(place).is_some_and(|node| node.controller.metrics().is_voter)
}

#[test]
fn voters_are_removed_until_one_is_left_the_leader_among_them() {
    for seed in 0..5 {
        for leader_first in [false, true] {
            let mut cluster = started(THREE, seed);
            let leader = cluster.active()[0];
            let (other, last) = ((leader + 1) % 3, (leader + 2) % 3);
            for place in if leader_first { [leader, other] } else { [other, leader] } {
                let began = cluster.now().instant;
                assert_eq!(remove_voter(&mut cluster, last, place), ErrorCode::None, "seed {seed}, {leader_first}");
                let took = cluster.now().instant.since(began).as_millis();
                assert!(took < 3000, "seed {seed}, {leader_first}: removing {place} took {took} ms");
                assert!(cluster.until(5000, |cluster| !votes(cluster, place)).unwrap(), "seed {seed}, {leader_first}");
            }
            assert!(cluster.until(5000, |cluster| cluster.active() == [last]).unwrap(), "seed {seed}, {leader_first}");
            assert_eq!(remove_voter(&mut cluster, other, last), ErrorCode::InvalidRequest, "it is the only one");
            assert_eq!(create(&mut cluster, leader, "flights").unwrap(), Some(ErrorCode::None));
        }
    }
}

/// Gives a voter a wrong address, as if its address had changed since.
fn misaddress(cluster: &mut Cluster, leader: usize, place: usize) {
    let bytes = describe(cluster, leader);
    let described: DescribeQuorumResponse<'_> = cluster.read(&bytes, 2).unwrap();
    let partition = described.topics.iter().next().unwrap().partitions.iter().next().unwrap();
    let voter = partition.current_voters.iter().find(|voter| voter.replica_id == place as i32 + 1).unwrap();
    let update = |current_leader_epoch: i32, name: &'static str| UpdateRaftVoterRequest {
        cluster_id: None,
        current_leader_epoch,
        voter_id: voter.replica_id,
        voter_directory_id: voter.replica_directory_id,
        listeners: vec![Listener { name: name.into(), host: "127.0.0.1".into(), port: 1 }].into(),
        k_raft_version_feature: KRaftVersionFeature { min_supported_version: 0, max_supported_version: 1 },
    };
    let mut asked = |epoch: i32, name: &'static str| {
        let bytes = cluster.ask(leader, &update(epoch, name), 0, 5000).unwrap().unwrap();
        ErrorCode::from_code(cluster.read::<UpdateRaftVoterResponse<'_>>(&bytes, 0).unwrap().error_code)
    };
    let epoch = partition.leader_epoch;
    assert_eq!(asked(epoch - 1, "CONTROLLER"), ErrorCode::FencedLeaderEpoch);
    assert_eq!(asked(epoch + 1, "CONTROLLER"), ErrorCode::UnknownLeaderEpoch);
    assert_eq!(asked(epoch, "PLAINTEXT"), ErrorCode::InvalidRequest, "controllers are not reached by that");
    assert_eq!(asked(epoch, "CONTROLLER"), ErrorCode::None);
}

#[test]
fn a_controller_follows_a_leader_that_has_moved_in_its_absence() {
    let mut cluster = started(THREE, 6);
    let leader = cluster.active()[0];
    let (moved, absent) = ((leader + 1) % 3, (leader + 2) % 3);
    cluster.end(moved, Death::Kill);
    misaddress(&mut cluster, leader, moved);
    cluster.pass(1000).unwrap();
    cluster.cut(absent, leader, true);
    cluster.start(moved);
    cluster.pass(500).unwrap();
    cluster.end(absent, Death::Kill);
    cluster.pass(10_000).unwrap();
    cluster.end(leader, Death::Kill);
    cluster.start(absent);
    assert!(cluster.until(30_000, |cluster| cluster.serves(absent)).unwrap());
}

#[test]
fn an_active_controller_with_a_full_disk_gives_way() {
    let mut cluster = started(THREE, 6);
    let full = cluster.active()[0];
    cluster.disk(full).set_capacity(Some(cluster.disk(full).used()));
    assert_eq!(create(&mut cluster, full, "refused").unwrap(), Some(ErrorCode::KafkaStorageError));
    assert!(cluster.until(20_000, |cluster| cluster.active().iter().any(|place| *place != full)).unwrap());
}

#[test]
fn controllers_update_their_own_endpoints() {
    let mut cluster = started(THREE, 6);
    let leader = cluster.active()[0];
    for place in (0..3).filter(|place| *place != leader) {
        misaddress(&mut cluster, leader, place);
        cluster.pass(2000).unwrap();
    }
    // With the wrong addresses, the other two could not have reached each other for votes.
    cluster.end(leader, Death::Kill);
    assert!(cluster.until(10_000, |cluster| cluster.active().iter().any(|place| *place != leader)).unwrap());
}

#[test]
fn a_controller_that_was_removed_leaves_time_to_stop_it_before_it_joins_again() {
    let mut cluster = started(Layout { voting: Voting::Joining, ..THREE }, 4);
    assert!(cluster.until(30_000, all_vote).unwrap());
    let leader = cluster.active()[0];
    let place = (leader + 1) % 3;
    assert_eq!(remove_voter(&mut cluster, leader, place), ErrorCode::None);
    cluster.pass(1000).unwrap();
    assert!(!cluster.until(50_000, |cluster| votes(cluster, place)).unwrap());
    assert!(cluster.until(30_000, all_vote).unwrap());
}

#[test]
fn a_node_that_hears_of_no_leader_leaves_the_snapshot_of_formatting_alone() {
    let first = |cluster: &Cluster| {
        let path = Path::new("/data/__cluster_metadata-0/00000000000000000000-0000000000.checkpoint");
        read_whole(cluster.disk(0), path, 1 << 20).unwrap().unwrap()
    };
    let mut cluster = started(THREE, 5);
    let before = first(&cluster);
    // Enough records for a snapshot, but the nodes are killed before they take one.
    let topic = |number| CreatableTopic {
        name: format!("topic-{number}").into(),
        num_partitions: 1,
        replication_factor: 3,
        ..CreatableTopic::default()
    };
    let topics = (0..100).map(topic).collect::<Vec<_>>().into();
    let request = CreateTopicsRequest { topics, timeout_ms: 5000, validate_only: false };
    assert!(cluster.ask(0, &request, 7, 5000).unwrap().is_some());
    (0..3).for_each(|place| cluster.end(place, Death::Kill));
    cluster.start(0);
    cluster.pass(10_000).unwrap();
    assert!(first(&cluster) == before);
    cluster.start_all();
    assert!(cluster.until(30_000, |cluster| (0..3).all(|place| cluster.serves(place))).unwrap());
}

fn kraft_version(cluster: &mut Cluster, asked: usize) -> i16 {
    let (client_software_name, client_software_version) = ("test".into(), "1".into());
    let request = ApiVersionsRequest { client_software_name, client_software_version, ..Default::default() };
    let bytes = cluster.ask(asked, &request, 4, 5000).unwrap().unwrap();
    let features = cluster.read::<ApiVersionsResponse<'_>>(&bytes, 4).unwrap().finalized_features;
    features.iter().find(|feature| feature.name == "kraft.version").map_or(0, |feature| feature.max_version_level)
}

/// Returns the error message, which is empty on success.
fn raise_kraft_version(cluster: &mut Cluster, asked: usize, validate_only: bool) -> String {
    let update = FeatureUpdateKey { feature: "kraft.version".into(), max_version_level: 1, ..Default::default() };
    let request = UpdateFeaturesRequest { feature_updates: vec![update].into(), validate_only, ..Default::default() };
    let bytes = cluster.ask(asked, &request, 2, 40_000).unwrap().unwrap();
    let response: UpdateFeaturesResponse<'_> = cluster.read(&bytes, 2).unwrap();
    let message = response.error_message.unwrap_or_default().into_owned();
    assert_eq!(response.error_code == 0, message.is_empty());
    message
}

#[test]
fn a_static_quorum_becomes_dynamic_on_request_once_all_voters_have_fetched() {
    let mut cluster = started(Layout { voting: Voting::Static, ..THREE }, 7);
    cluster.pass(2000).unwrap();
    let former = cluster.active()[0];
    let asked = (former + 1) % 3;
    cluster.end(former, Death::Kill);
    cluster.pass(5000).unwrap();
    let refusal = raise_kraft_version(&mut cluster, asked, false);
    assert!(refusal.contains(&format!("The directory id of voter {} is unknown", former + 1)), "{refusal}");
    cluster.start(former);
    cluster.pass(5000).unwrap();
    for (validate_only, level) in [(true, 0), (false, 1), (false, 1)] {
        assert_eq!(raise_kraft_version(&mut cluster, asked, validate_only), "");
        cluster.pass(1000).unwrap();
        assert_eq!([0, 1, 2].map(|place| kraft_version(&mut cluster, place)), [level; 3]);
    }
    for place in 0..3 {
        cluster.end(place, Death::PowerLoss);
        cluster.configure(place, "controller.quorum.voters=\ncontroller.quorum.bootstrap.servers=127.0.0.1:1\n");
    }
    cluster.start_all();
    assert!(cluster.until(30_000, |cluster| all_vote(cluster) && cluster.serves(asked)).unwrap());
    assert_eq!(remove_voter(&mut cluster, asked, former), ErrorCode::None);
}

#[test]
fn a_static_quorum_becomes_dynamic_if_its_leader_also_has_bootstrap_servers() {
    let mut cluster = Cluster::new(Layout { voting: Voting::Static, ..THREE }, 8);
    (0..3).for_each(|place| cluster.configure(place, "controller.quorum.bootstrap.servers=127.0.0.1:1\n"));
    for (places, level) in [(0..2, 0), (2..3, 1)] {
        places.for_each(|place| cluster.start(place));
        cluster.pass(10_000).unwrap();
        assert_eq!(kraft_version(&mut cluster, 0), level);
    }
}
