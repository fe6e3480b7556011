//! A mirror with `client.rack`, whose follower fails.

use ottla_client::Producer;
use ottla_mirror::Kind;
use ottla_test_cluster::Shape;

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
