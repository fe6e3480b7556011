//! A restarted broker catches up no faster than `follower.replication.throttled.rate` allows.

use ottla_records::{BatchBuilder, BatchOptions};
use ottla_simulation::cluster::{Cluster, Death};
use ottla_vocabulary::{NodeId, Timestamp};
use ottla_wire::produce_request::{PartitionProduceData, TopicProduceData};
use ottla_wire::{ErrorCode, ProduceRequest, Records};

use crate::configs::{BROKER, TOPIC, set};
use crate::directories::{partition, started_with};

/// Writes 500 kB to partition 0 with acks=1.
fn write_much(cluster: &mut Cluster) {
    let image = cluster.image(0).unwrap();
    let leader = partition(&image, 0).leader.unwrap().0 - 1;
    let mut builder = BatchBuilder::new(BatchOptions::default());
    builder.push(Timestamp(1_700_000_000_000), None, Some(&[7; 500_000]), &[]);
    let batch = builder.finish().unwrap();
    let data = PartitionProduceData { index: 0, records: Some(Records::Bytes(&batch)) };
    let topic_id = image.topics.by_text("flights").unwrap().id.0;
    let topic = TopicProduceData { topic_id, partition_data: vec![data].into(), ..TopicProduceData::default() };
    let request =
        ProduceRequest { acks: 1, timeout_ms: 1000, topic_data: vec![topic].into(), ..ProduceRequest::default() };
    assert!(cluster.ask(leader as usize, &request, 13, 5000).unwrap().is_some());
}

#[test]
fn a_throttled_follower_takes_its_time() {
    let (mut cluster, _) = started_with(21, false);
    let asked = 0;
    let back = (1..3).find(|place| partition(&cluster.image(0).unwrap(), 0).leader != Some(NodeId(place + 1))).unwrap();
    cluster.end(back as usize, Death::Kill);
    let in_sync = move |cluster: &Cluster| partition(&cluster.image(asked).unwrap(), 0).isr.contains(&NodeId(back + 1));
    assert!(cluster.until(20_000, |cluster| !in_sync(cluster)).unwrap());
    (0..8).for_each(|_| write_much(&mut cluster));
    cluster.pass(2000).unwrap(); // a follower rejoins at the high watermark, so the records must be committed
    let replicas = format!("0:{},1:{}", back + 1, back + 1);
    let rate = |rate| (BROKER, "", "follower.replication.throttled.rate", rate);
    let throttle = [(TOPIC, "flights", "follower.replication.throttled.replicas", replicas.as_str()), rate("100000")];
    assert_eq!(set(&mut cluster, asked, &throttle), [ErrorCode::None; 2]);
    cluster.start(back as usize);
    assert!(cluster.until(20_000, |cluster| cluster.serves(back as usize)).unwrap());
    cluster.pass(15_000).unwrap();
    assert!(!in_sync(&cluster), "4 MB take 40 s");
    assert_eq!(set(&mut cluster, asked, &[rate("100000000")]), [ErrorCode::None]);
    assert!(cluster.until(10_000, in_sync).unwrap(), "another rate holds at once");
}
