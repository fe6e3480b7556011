//! A mirror that keeps topic names meets the records and the state of others on its target.

use std::collections::BTreeMap;

use ottla_client::{Offset, Producer};
use ottla_mirror::Kind;

use crate::pair::{Cluster, Pair, until};
use crate::{FOREVER, records};

const IDENTITY: &str = "replication.policy.class=org.apache.kafka.connect.mirror.IdentityReplicationPolicy";

#[tokio::test]
async fn a_group_skips_no_record_of_another_source() {
    for alias in ["c", "a"] {
        let mut pair = Pair::start(&format!("{IDENTITY}\nsync.group.offsets.enabled=true")).await;
        let mut other = Cluster::ottla().await;
        pair.source.create("orders", 1, &[FOREVER]).await;
        other.create("orders", 1, &[FOREVER]).await;
        let copy = async |source: &Cluster, target: &Cluster, total: usize| {
            let mut producer = Producer::connect(&source.bootstrap, Default::default()).await.unwrap();
            producer.send("orders", &records(0, 0..10, 10)).await.unwrap();
            until("the copy", async || (target.read("orders", 1).await?[0].len() == total).then_some(())).await;
        };
        let at = |offset| BTreeMap::from([(("orders".to_owned(), 0), Offset(offset))]);
        let reach = async |target: &mut Cluster, offset| {
            let admin = &mut target.admin;
            until("the group", async || admin.group_offsets("readers").await.ok().filter(|all| *all == at(offset)))
                .await;
        };
        let mut keys = pair.connector(Kind::Source).first_task().await;
        let _task = pair.task(Kind::Source, keys.clone());
        copy(&pair.source, &pair.target, 10).await;
        pair.source.admin.set_group_offsets("readers", &at(5)).await.unwrap();
        let translator = pair.task(Kind::Checkpoint, pair.connector(Kind::Checkpoint).first_task().await);
        reach(&mut pair.target, 5).await;

        keys.insert("source.cluster.alias".to_owned(), alias.to_owned());
        keys.insert("source.cluster.bootstrap.servers".to_owned(), other.bootstrap[0].clone());
        pair.store = Default::default();
        let _other_task = pair.task(Kind::Source, keys);
        copy(&other, &pair.target, 20).await;
        copy(&pair.source, &pair.target, 30).await;
        pair.source.admin.set_group_offsets("readers", &at(15)).await.unwrap();
        reach(&mut pair.target, 0).await;
        translator.wait_for_problem("which also has the records of another source").await;

        pair.target.admin.delete_records(&at(20)).await.unwrap();
        reach(&mut pair.target, 25).await;
        until("the end of the problem", async || translator.report.problem().borrow().is_none().then_some(())).await;
    }
}

#[tokio::test]
async fn the_storage_topics_of_the_workers_are_not_overwritten() {
    let mut pair = Pair::start(IDENTITY).await;
    pair.worker.insert("offset.storage.topic".to_owned(), "connect-offsets".to_owned());
    for topic in ["connect-offsets", "orders"] {
        pair.source.create(topic, 1, &[FOREVER]).await;
    }
    assert_eq!(pair.connector(Kind::Source).first_task().await["task.assigned.partitions"], "orders-0");
}
