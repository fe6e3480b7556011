//! The audit trail of a cluster with separate controllers, which lack its settings.

use ottla_audit::{Action, Author, Change, Event, Kind, TOPIC};
use ottla_simulation::cluster::{Client, Cluster, Death, Layout, THREE};
use ottla_vocabulary::{PartitionIndex, Principal};
use ottla_wire::fetch_request::ReplicaState;
use ottla_wire::metadata_request::MetadataRequestTopic;
use ottla_wire::{ElectLeadersRequest, ErrorCode, FetchRequest, FetchResponse, MetadataRequest};

use crate::configs::{BROKER, set};

fn started() -> Cluster {
    started_with("")
}

fn started_with(of_controllers: &str) -> Cluster {
    let mut cluster = Cluster::new(Layout { is_combined: false, ..THREE }, 3);
    (0..3).for_each(|place| cluster.configure(place, of_controllers));
    (3..6).for_each(|place| cluster.configure(place, "ottla.audit.enable=true"));
    cluster.start_all();
    await_in_sync(&mut cluster);
    cluster
}

fn await_in_sync(cluster: &mut Cluster) {
    let in_sync = |cluster: &Cluster, place| {
        cluster.image(place)?.topics.by_text(TOPIC)?.partition(PartitionIndex(0)).map(|partition| partition.isr.len())
    };
    let is_whole = |cluster: &Cluster| (3..6).all(|place| cluster.serves(place) && in_sync(cluster, place) == Some(3));
    assert!(cluster.until(60_000, is_whole).unwrap());
}

fn leader(cluster: &Cluster) -> usize {
    let topic = cluster.newest_image().unwrap().topics.by_text(TOPIC).unwrap();
    topic.partition(PartitionIndex(0)).unwrap().leader.unwrap().0 as usize - 1
}

fn follower(cluster: &Cluster) -> usize {
    3 + (leader(cluster) + 1) % 3
}

fn events(cluster: &mut Cluster) -> Vec<Event> {
    cluster.pass(3000).unwrap();
    let stored = cluster.stored(leader(cluster), &format!("{TOPIC}-0"));
    stored.iter().map(|record| Event::from_json(&record.value).unwrap()).collect()
}

fn is_gap_of_metadata(event: &Event) -> bool {
    event.action == Action::Gap && event.changes[0].key == "metadata_offset"
}

fn ask_for_orders(cluster: &mut Cluster, asked: usize) {
    let client = Client { principal: Principal::new("User", "shop"), address: [10, 0, 0, 7], ..Client::named("till") };
    let topic = MetadataRequestTopic { name: Some("orders".into()), ..Default::default() };
    let request =
        MetadataRequest { topics: Some(vec![topic].into()), allow_auto_topic_creation: true, ..Default::default() };
    cluster.ask_as(&client, asked, &request, 12, 5000).unwrap().unwrap();
}

#[test]
fn each_change_has_exactly_one_event_across_failovers() {
    let mut cluster = started();
    let mut expected: Vec<(Option<String>, Option<String>)> = Vec::new();
    // The leader ends before, while and after it writes the first change of a round.
    for wait_ms in [0, 100, 200, 600] {
        let dying = leader(&cluster);
        let asked = follower(&cluster);
        for kills in [true, false] {
            let value = format!("{}000000", expected.len() + 1);
            assert_eq!(set(&mut cluster, asked, &[(BROKER, "", "log.retention.ms", &value)]), [ErrorCode::None]);
            expected.push((expected.last().and_then(|(_, new)| new.clone()), Some(value)));
            if kills {
                cluster.pass(wait_ms).unwrap();
                cluster.end(dying, Death::Kill);
            }
        }
        assert!(cluster.until(30_000, |cluster| leader(cluster) != dying).unwrap());
        cluster.start(dying);
        await_in_sync(&mut cluster);
    }
    let events = events(&mut cluster);
    assert!(!events.iter().any(is_gap_of_metadata));
    let changes = events.into_iter().flat_map(|event| event.changes).filter(|change| change.key == "log.retention.ms");
    assert_eq!(Vec::from_iter(changes.map(|change| (change.old, change.new))), expected);
}

#[test]
fn a_requested_election_is_recorded_and_a_failover_is_not() {
    let mut cluster = started();
    let preferred = leader(&cluster);
    cluster.end(preferred, Death::Kill);
    assert!(cluster.until(30_000, |cluster| leader(cluster) != preferred).unwrap());
    cluster.start(preferred);
    await_in_sync(&mut cluster);
    let [old, new] = [leader(&cluster), preferred].map(|place| (place + 1).to_string());
    let client = Client { principal: Principal::new("User", "ops"), address: [10, 0, 0, 7], ..Client::named("tool") };
    let request = ElectLeadersRequest { election_type: 0, topic_partitions: None, timeout_ms: 5000 };
    cluster.ask_as(&client, preferred, &request, 2, 6000).unwrap().unwrap();

    let elections = events(&mut cluster).into_iter().filter(|event| event.action == Action::Elect);
    let author = Author::new("User:ops", "10.0.0.7", "tool", "ElectLeaders");
    let change = Change::new(&format!("{TOPIC}-0"), Some(&old), Some(&new));
    assert_eq!(Vec::from_iter(elections.map(|event| (event.author, event.changes))), [(Some(author), vec![change])]);
}

#[test]
fn an_automatic_creation_names_the_client_and_a_followers_event_reaches_the_leader() {
    let mut cluster = started();
    let asked = follower(&cluster);
    ask_for_orders(&mut cluster, asked);
    let own = Event::new(0, Action::Delete, Kind::Group, "billing");
    cluster.node(asked).unwrap().view().audit.record(own, cluster.now().instant);

    let events = events(&mut cluster);
    let named = |name: &str| {
        Vec::from_iter(events.iter().filter(|one| one.name == name).map(|one| (one.author.clone(), one.node)))
    };
    assert_eq!(named("orders"), [(Some(Author::new("User:shop", "10.0.0.7", "till", "CreateTopics")), None)]);
    assert_eq!(named("billing"), [(None, Some(asked as i32 + 1))]);
}

#[test]
fn a_client_that_only_the_broker_authorizes_gets_its_topic_in_the_brokers_name() {
    let mut cluster = started_with(
        "authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer\nsuper.users=User:ANONYMOUS",
    );
    ask_for_orders(&mut cluster, 3);
    let creation = events(&mut cluster).into_iter().find(|event| event.name == "orders").unwrap();
    assert_eq!(creation.author.unwrap().client_id, "ottla-4");
}

#[test]
fn changes_that_the_metadata_log_no_longer_has_become_a_gap() {
    let mut cluster = started();
    // With a follower missing, the topic takes no events.
    let writer = leader(&cluster);
    let absent = follower(&cluster);
    assert_eq!(set(&mut cluster, writer, &[(BROKER, "", "min.insync.replicas", "3")]), [ErrorCode::None]);
    cluster.pass(1000).unwrap();
    cluster.end(absent, Death::Kill);
    // Each of these changes is large enough for a snapshot.
    for round in 0..20 {
        let value = format!("{round:05000}");
        assert_eq!(set(&mut cluster, writer, &[(BROKER, "", "padding", &value)]), [ErrorCode::None]);
        cluster.pass(1500).unwrap();
    }
    cluster.start(absent);
    await_in_sync(&mut cluster);
    cluster.pass(6000).unwrap();
    let events = events(&mut cluster);
    let gap = events.iter().position(is_gap_of_metadata).unwrap();
    let later = events[gap..].iter().flat_map(|event| &event.changes).filter(|change| change.key == "padding").count();
    assert!((8..=12).contains(&later), "{later} changes follow the gap");
}

#[test]
fn a_client_with_the_rights_of_a_node_cannot_add_an_event() {
    let mut cluster = started();
    let asked = leader(&cluster);
    let forged = Event::new(0, Action::Delete, Kind::Group, "forged").to_json();
    for replica_id in 4..=6 {
        let request = FetchRequest {
            replica_state: ReplicaState { replica_id, ..Default::default() },
            audit_events: forged.as_bytes().into(),
            ..Default::default()
        };
        let bytes = cluster.ask_as(&Client::named("till"), asked, &request, 17, 5000).unwrap().unwrap();
        let response: FetchResponse<'_> = cluster.read(&bytes, 17).unwrap();
        assert_eq!((response.error_code, response.delivery_state), (0, 0));
    }
    assert!(events(&mut cluster).iter().all(|event| event.name != "forged"));
}

#[test]
fn an_event_that_dies_with_its_broker_becomes_a_gap() {
    for death in [Death::Kill, Death::PowerLoss] {
        let mut cluster = started();
        let dying = follower(&cluster);
        let lost = Event::new(0, Action::Delete, Kind::Group, "billing");
        cluster.node(dying).unwrap().view().audit.record(lost, cluster.now().instant);
        cluster.end(dying, death);
        cluster.start(dying);
        await_in_sync(&mut cluster);
        let gaps = events(&mut cluster).into_iter().filter(|event| event.action == Action::Gap);
        assert_eq!(Vec::from_iter(gaps.map(|gap| gap.node)), [Some(dying as i32 + 1)]);
    }
}
