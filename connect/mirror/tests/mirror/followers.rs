//! A mirror with `client.rack`, whose follower fails or compacts before its leader.

use ottla_client::Producer;
use ottla_mirror::Kind;
use ottla_test_cluster::{LONG_SESSIONS, Shape};

use crate::pair::{Cluster, Pair, until};
use crate::records;

const SELECTOR: &str = "replica.selector.class=org.apache.kafka.common.replica.RackAwareReplicaSelector";
const BYTES_OUT: &str = "kafka_server_brokertopicmetrics_bytesout_total{topic=\"orders\"}";

#[tokio::test]
async fn records_come_from_the_follower_in_the_rack_and_arrive_once_when_it_hangs_or_dies() {
    let racks = |id| vec![format!("broker.rack=rack-{id}"), SELECTOR.to_owned(), "log.retention.ms=-1".to_owned()];
    let mut source = ottla_test_cluster::Cluster::start_with(Shape::Combined(3), racks).unwrap();
    source.create("orders", 1, 3, 2).unwrap();
    let leader = source.partitions("orders").unwrap()[0].leader;
    let near = source.ids().into_iter().find(|id| *id != leader).unwrap();
    let bootstrap = [source.brokers()[&leader].clone()];
    // With this timeout, a task that waits for the paused follower fails the test.
    let settings = format!(
        "source.cluster.bootstrap.servers={}\nconsumer.client.rack=rack-{near}\nconsumer.request.timeout.ms=600000
        offset-syncs.topic.location=target",
        bootstrap[0]
    );
    let target = Cluster::ottla().await;
    let pair = Pair::of(target.share().await, target, &settings);
    let keys = pair.connector(Kind::Source).first_task().await;
    let mut producer = Producer::connect(&bootstrap, Default::default()).await.unwrap();
    let mut count = 0;
    let mut copy_ten = async || {
        producer.send("orders", &records(0, count..count + 10, 10)).await.unwrap();
        count += 10;
        let read = async || pair.target.read("a.orders", 1).await?.pop().filter(|copy| count <= copy.len());
        let copied = Vec::from_iter(until("the copy", read).await.into_iter().map(|record| record.key));
        assert_eq!(copied, Vec::from_iter(records(0, 0..count, 10).into_iter().map(|record| record.key)));
    };
    for hangs in [true, false] {
        source.wait_until_in_sync("orders").unwrap();
        let task = pair.task(Kind::Source, keys.clone());
        until("records from the follower", async || {
            let before = source.metric(near, BYTES_OUT).unwrap_or(0.0);
            copy_ten().await;
            source.metric(near, BYTES_OUT).ok().filter(|after| before < *after)
        })
        .await;
        if hangs {
            source.pause_node(near).unwrap();
            copy_ten().await;
            source.resume_node(near).unwrap();
        } else {
            source.kill_node(near).unwrap();
        }
        copy_ten().await;
        task.stop().await;
    }
}

#[tokio::test]
async fn a_record_that_only_the_follower_has_compacted_comes_from_the_leader() {
    const LEADER: i32 = 2;
    const NEAR: i32 = 3;
    let properties = |id: i32| {
        let text = format!(
            "{SELECTOR} {LONG_SESSIONS} broker.rack=rack-{id} log.cleaner.enable={} log.cleanup.policy=compact \
             log.roll.ms=1 log.cleaner.backoff.ms=50 log.cleaner.min.cleanable.ratio=0 log.initial.task.delay.ms=0",
            id == NEAR
        );
        Vec::from_iter(text.split(' ').map(str::to_owned))
    };
    let shape = Shape::Separate { controllers: 1, brokers: 2 };
    let mut source = ottla_test_cluster::Cluster::start_with(shape, properties).unwrap();
    // Only a broker that is ready gets to lead a new partition.
    source.create("ready", 1, 2, 2).unwrap();
    source.create("orders", 2, 2, 2).unwrap();
    let index = source.partitions("orders").unwrap().iter().position(|one| one.leader == LEADER).unwrap();
    let bootstrap = [source.brokers()[&LEADER].clone()];
    let mut producer = Producer::connect(&bootstrap, Default::default()).await.unwrap();
    // The later time of the last record closes the segment with the repeated key.
    for number in [3, 3, 6] {
        producer.send("orders", &records(index as i32, number..number + 1, 100)).await.unwrap();
    }
    let size = |id| source.files_of(id, "orders", index).ok().map(|bytes| bytes.len());
    until("the follower's compaction", async || (size(NEAR)? < size(LEADER)?).then_some(())).await;

    let settings = format!(
        "source.cluster.bootstrap.servers={}\nconsumer.client.rack=rack-{NEAR}\noffset-syncs.topic.location=target
        topics=orders",
        bootstrap[0]
    );
    let target = Cluster::ottla().await;
    let pair = Pair::of(target.share().await, target, &settings);
    let mut connector = pair.connector(Kind::Source);
    let task = pair.task(Kind::Source, connector.first_task().await);
    let copied = until("the last record", async || {
        let copy = pair.target.read("a.orders", 2).await?.swap_remove(index);
        let keys = Vec::from_iter(copy.into_iter().filter_map(|record| record.key)).concat();
        keys.ends_with(b"6").then_some(keys)
    })
    .await;
    assert_eq!(copied, b"336");
    task.stop().await;
}
