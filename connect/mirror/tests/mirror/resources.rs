//! A mirror and a KafkaTopic configure the same topic.

use std::sync::Arc;

use ottla_administration::topics::{Task, reconcile};
use ottla_client::{Codec, Compression, ConfigSource, Producer, ProducerSettings, Timestamp};
use ottla_crds::raw::KafkaTopic;
use ottla_mirror::Kind;
use serde_json::{Value, json};

use crate::pair::{Cluster, Pair, until};
use crate::{FOREVER, records};

const RUNS: &str = "mm2-offset-runs.a.internal";

/// Reconciles a KafkaTopic until it has settled, and returns its new status.
async fn apply(cluster: &mut Cluster, name: &str, config: &Value, status: &Value) -> Value {
    let mut resource = KafkaTopic::new("kafka", name, json!({"config": config}));
    resource.status = status.clone().into();
    until("a settled KafkaTopic", async || {
        let mut open = vec![Task { resource: Arc::new(resource.clone()), siblings: Vec::new() }];
        let mut settled = Vec::new();
        let now = || Timestamp(0);
        reconcile(&mut cluster.admin, &mut None, None, &Default::default(), &mut open, &mut settled, now)
            .await
            .unwrap();
        settled.remove(0).status.filter(|status| !status.to_string().contains("report a different value"))
    })
    .await
}

async fn own_value(cluster: &mut Cluster, topic: &str, key: &str) -> Option<String> {
    let entry = cluster.admin.topic_config(topic).await.unwrap().remove(key).unwrap();
    entry.value.filter(|_| entry.source == ConfigSource::Topic)
}

#[tokio::test]
async fn a_copy_keeps_the_retention_that_its_resource_omits() {
    for mode in ["", "ottla.identical.offsets=true"] {
        let mut pair = Pair::start(mode).await;
        pair.source.create("orders", 1, &[FOREVER, ("segment.ms", "99999")]).await;
        let mut producer = Producer::connect(&pair.source.bootstrap, Default::default()).await.unwrap();
        producer.send("orders", &records(0, 0..10, 10)).await.unwrap();
        let task = pair.task(Kind::Source, pair.connector(Kind::Source).first_task().await);
        pair.wait_until_equal("orders", 1).await;
        task.stop().await;
        let target = &mut pair.target;

        let status = apply(target, "a.orders", &json!({}), &Value::Null).await;
        assert_eq!(own_value(target, "a.orders", "retention.ms").await.as_deref(), Some("-1"), "{mode}");
        assert_eq!(own_value(target, "a.orders", "segment.ms").await, None);
        assert!(status.to_string().contains("retention.ms=-1, which the topic keeps"), "{status}");

        target.create("local", 1, &[FOREVER]).await;
        apply(target, "local", &json!({}), &Value::Null).await;
        assert_eq!(own_value(target, "local", "retention.ms").await, None, "it is no copy");

        let status = apply(target, "a.orders", &json!({"retention.bytes": 5}), &status).await;
        assert_eq!(own_value(target, "a.orders", "retention.bytes").await.as_deref(), Some("5"));
        let status = apply(target, "a.orders", &json!({}), &status).await;
        assert_eq!(own_value(target, "a.orders", "retention.bytes").await, None, "the purge has ended");

        target.admin.delete_topic(RUNS).await.unwrap();
        assert_eq!(apply(target, "a.orders", &json!({}), &status).await, status, "the runs are not read again");
    }
}

#[tokio::test]
async fn an_unreadable_runs_topic_postpones_only_the_reset_of_retention() {
    let cluster = &mut Cluster::ottla().await;
    cluster.create("local", 1, &[FOREVER]).await;
    cluster.create(RUNS, 1, &[FOREVER]).await;
    let settings =
        ProducerSettings { compression: Compression::new(Codec::Zstd), batch_bytes_max: 8 << 20, ..Default::default() };
    let mut producer = Producer::connect(&cluster.bootstrap, settings).await.unwrap();
    producer.send(RUNS, &records(0, 1..2, 5 << 20)).await.unwrap();
    let status = apply(cluster, "local", &json!({"segment.ms": 99999}), &Value::Null).await;
    assert!(status.to_string().contains(&format!("cannot read {RUNS}")), "{status}");
    assert_eq!(own_value(cluster, "local", "retention.ms").await.as_deref(), Some("-1"));
    assert_eq!(own_value(cluster, "local", "segment.ms").await.as_deref(), Some("99999"));
}
