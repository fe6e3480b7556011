//! Consumer groups with a real broker: ours, or with `OTTLA_TEST_AGAINST=apache-kafka` Apache Kafka.

use std::time::Duration;

use crate::proxy::Proxy;
use ottla_client::{
    Admin, GroupConsumer, GroupProtocol, GroupSettings, NewRecord, NewTopic, Producer, ProducerSettings, Record,
};
use ottla_test_clients::{Broker, Client, Follower};
use ottla_wire::ApiKey;
use tokio::time::Instant;

/// The timeout of every wait.
const DEADLINE: Duration = Duration::from_secs(60);
/// The polling interval.
const PAUSE: Duration = Duration::from_millis(5);

fn join(bootstrap: &str) -> GroupConsumer {
    join_by(GroupProtocol::Classic, bootstrap)
}

fn join_by(protocol: GroupProtocol, bootstrap: &str) -> GroupConsumer {
    let settings = GroupSettings { protocol, heartbeat: Duration::from_millis(100), ..GroupSettings::default() };
    GroupConsumer::join(&[bootstrap.to_owned()], settings, "together", &["flights"])
}

/// Sends records with the numbers from `first` on as keys and values.
async fn send(producer: &mut Producer, first: usize) {
    let record = |number: usize| {
        let text = Some(number.to_string().into_bytes());
        NewRecord { key: text.clone(), value: text, ..NewRecord::default() }
    };
    producer.send("flights", &(first..first + 200).map(record).collect::<Vec<_>>()).await.unwrap();
}

/// Starts a broker whose topics have `partitions` partitions, and sends it the first records.
async fn broker_with_records(partitions: usize) -> (tempfile::TempDir, Broker, Producer) {
    let folder = tempfile::tempdir().unwrap();
    let properties = [
        format!("num.partitions={partitions}"),
        "group.consumer.min.heartbeat.interval.ms=100".to_owned(),
        "group.consumer.heartbeat.interval.ms=100".to_owned(),
    ];
    let broker = Broker::start_configured(folder.path(), &properties).unwrap();
    let mut producer = Producer::connect(&[broker.bootstrap().to_owned()], ProducerSettings::default()).await.unwrap();
    send(&mut producer, 0).await;
    (folder, broker, producer)
}

fn number(record: &Record) -> usize {
    String::from_utf8_lossy(record.value.as_deref().unwrap()).parse().unwrap()
}

/// Reads with all members until `is_so` holds for their partition counts and the number of records.
async fn read_until(
    members: &mut [&mut GroupConsumer],
    numbers: &mut Vec<usize>,
    is_so: impl Fn(&[usize], usize) -> bool,
) {
    let deadline = Instant::now() + DEADLINE;
    loop {
        let shares: Vec<usize> = members.iter().map(|member| member.positions().len()).collect();
        if is_so(&shares, numbers.len()) {
            return;
        }
        assert!(Instant::now() < deadline, "partitions {shares:?}, {} records: {members:?}", numbers.len());
        tokio::time::sleep(PAUSE).await;
        for member in members.iter_mut() {
            // Cancelling must not lose records.
            if let Ok(records) = tokio::time::timeout(Duration::from_millis(20), member.next()).await {
                numbers.extend(records.unwrap().iter().map(number));
            }
        }
    }
}

fn assert_each_once(mut numbers: Vec<usize>, count: usize) {
    numbers.sort_unstable();
    assert_eq!(numbers, (0..count).collect::<Vec<_>>());
}

#[tokio::test]
async fn two_members_share_a_classic_group_and_the_one_that_stays_takes_over() {
    share_and_take_over(GroupProtocol::Classic, GroupProtocol::Classic).await;
}

#[tokio::test]
async fn two_members_share_a_consumer_group_and_the_one_that_stays_takes_over() {
    share_and_take_over(GroupProtocol::Consumer, GroupProtocol::Consumer).await;
}

#[tokio::test]
async fn a_member_of_the_consumer_protocol_takes_over_from_a_classic_one() {
    share_and_take_over(GroupProtocol::Classic, GroupProtocol::Consumer).await;
}

async fn share_and_take_over(of_first: GroupProtocol, of_second: GroupProtocol) {
    let (_folder, broker, mut producer) = broker_with_records(4).await;
    let mut numbers = Vec::new();
    let mut first = join_by(of_first, broker.bootstrap());
    read_until(&mut [&mut first], &mut numbers, |shares, _| shares == [4]).await;

    let mut second = join_by(of_second, broker.bootstrap());
    read_until(&mut [&mut first, &mut second], &mut numbers, |shares, _| shares == [2, 2]).await;
    send(&mut producer, 200).await;
    read_until(&mut [&mut first, &mut second], &mut numbers, |_, count| count == 400).await;

    first.leave().await.unwrap();
    read_until(&mut [&mut second], &mut numbers, |shares, _| shares == [4]).await;
    send(&mut producer, 400).await;
    read_until(&mut [&mut second], &mut numbers, |_, count| count == 600).await;
    second.leave().await.unwrap();
    assert_each_once(numbers, 600);

    // A new member resumes at the committed offsets.
    send(&mut producer, 600).await;
    let mut later = Vec::new();
    read_until(&mut [&mut join_by(of_second, broker.bootstrap())], &mut later, |_, count| count == 200).await;
    assert!(later.iter().all(|number| 600 <= *number), "{later:?}");
}

#[tokio::test]
async fn a_member_that_stops_within_a_batch_leaves_the_rest_to_the_next() {
    let (_folder, broker, _) = broker_with_records(1).await;
    for first in [0, 5, 10] {
        let mut member = join(broker.bootstrap());
        let mut records = Vec::new();
        while records.is_empty() {
            records = tokio::time::timeout(DEADLINE, member.next()).await.expect("records in time").unwrap();
        }
        assert_eq!((number(&records[0]), records.len()), (first, 200 - first));
        member.stop_before(&records[5]);
        member.leave().await.unwrap();
    }
}

#[tokio::test]
#[ignore = "needs python"]
async fn a_member_shares_a_group_with_kafka_python_whoever_of_them_leads() {
    let (_folder, broker, mut producer) = broker_with_records(4).await;
    let mut numbers = Vec::new();
    let mut ours = join(broker.bootstrap());
    read_until(&mut [&mut ours], &mut numbers, |shares, _| shares == [4]).await;

    let command = Client::KafkaPython.follower().unwrap();
    let python = Follower::start("kafka-python", command, broker.bootstrap(), &["flights"], "together").unwrap();
    let has = |count| python.ask(|seen| seen.assigned.len() == count);
    read_until(&mut [&mut ours], &mut numbers, |shares, _| shares == [2] && has(2)).await;
    ours.leave().await.unwrap();
    read_until(&mut [], &mut numbers, |_, _| has(4)).await;

    // The oldest member leads the group, which is now kafka-python.
    let mut ours = join(broker.bootstrap());
    read_until(&mut [&mut ours], &mut numbers, |shares, _| shares == [2] && has(2)).await;
    send(&mut producer, 200).await;
    let theirs = || python.ask(|seen| seen.records.len());
    read_until(&mut [&mut ours], &mut numbers, |_, count| count + theirs() == 400).await;
    ours.leave().await.unwrap();
    let theirs = python.end().unwrap().records;
    assert!(!theirs.is_empty() && numbers.len() < 400, "both have read");
    numbers.extend(theirs.iter().map(|(_, record)| record.value.as_ref().unwrap().parse::<usize>().unwrap()));
    assert_each_once(numbers, 400);
}

#[tokio::test]
async fn partitions_that_are_added_are_read() {
    let folder = tempfile::tempdir().unwrap();
    let broker = Broker::start(folder.path()).unwrap();
    let mut admin = Admin::connect(&[broker.bootstrap().to_owned()], Default::default()).await.unwrap();
    let topic = NewTopic { name: "flights".to_owned(), partitions: Some(1), ..NewTopic::default() };
    let mut member = join(broker.bootstrap());
    let mut members = [&mut member];
    admin.create_topic(&topic).await.unwrap();
    read_until(&mut members, &mut Vec::new(), |shares, _| shares == [1]).await;
    admin.create_partitions("flights", 3).await.unwrap();
    read_until(&mut members, &mut Vec::new(), |shares, _| shares == [3]).await;
}

#[tokio::test]
async fn heartbeats_go_on_while_records_are_handled() {
    let proxy = Proxy::bind().await;
    let folder = tempfile::tempdir().unwrap();
    let advertised = format!("advertised.listeners=PLAINTEXT://{}", proxy.address());
    let broker = Broker::start_configured(folder.path(), &[advertised]).unwrap();
    proxy.forward_to(broker.bootstrap());
    let mut producer = Producer::connect(&[proxy.address().to_owned()], ProducerSettings::default()).await.unwrap();
    send(&mut producer, 0).await;
    let mut numbers = Vec::new();
    let mut member = join(proxy.address());
    read_until(&mut [&mut member], &mut numbers, |_, count| count == 200).await;

    // The member is not polled meanwhile. It must also find its coordinator again.
    let deadline = Instant::now() + DEADLINE;
    for _ in 0..3 {
        proxy.lose_next_answer(ApiKey::Heartbeat);
        while !proxy.has_lost_it() {
            assert!(Instant::now() < deadline, "no heartbeat");
            tokio::time::sleep(PAUSE).await;
        }
    }
    member.commit().await.unwrap();
    send(&mut producer, 200).await;
    read_until(&mut [&mut member], &mut numbers, |_, count| count == 400).await;
    assert_each_once(numbers, 400);
}

#[tokio::test]
async fn handled_records_are_committed_automatically() {
    let proxy = Proxy::bind().await;
    let folder = tempfile::tempdir().unwrap();
    let advertised = format!("advertised.listeners=PLAINTEXT://{}", proxy.address());
    let broker = Broker::start_configured(folder.path(), &[advertised]).unwrap();
    proxy.forward_to(broker.bootstrap());
    let mut producer = Producer::connect(&[proxy.address().to_owned()], ProducerSettings::default()).await.unwrap();
    send(&mut producer, 0).await;
    let settings = GroupSettings { commit_interval: PAUSE, ..GroupSettings::default() };
    let mut member = GroupConsumer::join(&[proxy.address().to_owned()], settings, "together", &["flights"]);
    proxy.lose_next_answer(ApiKey::OffsetCommit);
    read_until(&mut [&mut member], &mut Vec::new(), |_, count| count == 200 && proxy.has_lost_it()).await;
}
