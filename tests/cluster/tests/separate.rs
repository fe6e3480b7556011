//! Separate controllers and brokers with mutual TLS elect leaders, replicate, recover from faults and report on them.

#![allow(clippy::unwrap_used)] // a failed test may panic anywhere

use anyhow::{Result, ensure};
use ottla_client::{Admin, ConfigChange};
use ottla_harness::http;
use ottla_test_clients::Peer;
use ottla_test_cluster::leader::Leader;
use ottla_test_cluster::questions::{self, Acks};
use ottla_test_cluster::{Cluster, LONG_SESSIONS, Shape, Trouble, Writers, ledger, until, writers};
use ottla_vocabulary::NodeId;
use ottla_wire::ErrorCode;

const TOPIC: &str = "ledger";
const PARTITIONS: usize = 2;

#[test]
fn nodes_with_certificates_get_over_trouble() {
    let mut cluster = Cluster::start(Shape::Separate { controllers: 3, brokers: 2 }).unwrap();
    // One of the two replicas may be down.
    cluster.create(TOPIC, PARTITIONS as i32, 2, 1).unwrap();
    let plaintext = Peer::connect(cluster.controller_address(1));
    assert!(plaintext.is_err(), "controllers speak to nobody without TLS");

    let writers = Writers::start(&cluster.brokers(), TOPIC, &[0, 1]);
    for trouble in [Trouble::KilledLeader, Trouble::KilledController, Trouble::StoppedController] {
        trouble.befall(&mut cluster, &writers, TOPIC, 0).unwrap();
    }
    let written = writers.end().unwrap();
    for partition in 0..PARTITIONS {
        let mut leader = Leader::of(cluster.brokers(), TOPIC, partition);
        assert!(0 < ledger::check(&mut leader, TOPIC, partition, &written).unwrap());
    }
    assert_eq!(cluster.complaints(), [""; 0]);
}

#[tokio::test]
async fn the_metrics_show_a_follower_that_falls_behind_and_catches_up() -> Result<()> {
    // Retention would delete the batches, which are dated 1970, half a minute after the start.
    let settings = [LONG_SESSIONS, "replica.lag.time.max.ms=3000", "replica.fetch.max.bytes=1", "log.retention.ms=-1"]
        .map(str::to_owned);
    let mut cluster = Cluster::start_with(Shape::Separate { controllers: 1, brokers: 2 }, |_| settings.to_vec())?;
    // A broker that is still fenced would start outside the ISR, and count as an expansion without a shrink.
    expect(&cluster, 1, "kafka_controller_kafkacontroller_activebrokercount", || Ok(2.0))?;
    cluster.create(TOPIC, 1, 2, 1)?;
    let of_controller = http::get(cluster.metrics_address(1), "/metrics")?;
    for part in ["_replicamanager_", "_brokerstate", "_brokertopicmetrics_", "_coordinator_", "kafka_log_"] {
        assert!(!of_controller.contains(part), "a controller serves {part}");
    }
    let leader = cluster.partitions(TOPIC)?[0].leader;
    let follower = cluster.brokers().into_keys().find(|id| *id != leader).unwrap();
    let address = cluster.brokers()[&leader].clone();
    let mut admin = Admin::connect(std::slice::from_ref(&address), Default::default()).await?;
    let set = |key: &str, value: &str| {
        [(format!("leader.replication.throttled.{key}"), ConfigChange::Set(value.into()))].into()
    };
    admin.alter_broker_config(Some(NodeId(leader)), &set("rate", "1")).await?;
    admin.alter_topic_config(TOPIC, &set("replicas", "*")).await?;

    cluster.pause_node(follower)?;
    let batch = writers::stray()?;
    let mut peer = Peer::connect(&address)?;
    until("the log is open", || questions::fetch(&mut peer, TOPIC, 0, 0).map(Some))?;
    for _ in 0..100 {
        assert_eq!(questions::produce(&mut peer, TOPIC, 0, Acks::Leader, &batch)?.0, ErrorCode::None);
    }
    let labels = format!("topic=\"{TOPIC}\",partition=\"0\"");
    let under_replicated = format!("kafka_cluster_partition_underreplicated{{{labels}}}");
    expect(&cluster, leader, &under_replicated, || Ok(1.0))?;
    expect(&cluster, leader, &format!("kafka_cluster_partition_insyncreplicascount{{{labels}}}"), || Ok(1.0))?;
    // A stalled machine can add pairs of a shrink and an expansion.
    let shrinks = "kafka_server_replicamanager_isrshrinks_total";
    let expands = "kafka_server_replicamanager_isrexpands_total";
    expect(&cluster, leader, shrinks, || Ok(cluster.metric(leader, expands)? + 1.0))?;

    cluster.resume_node(follower)?;
    let end = |id| cluster.metric(id, &format!("kafka_log_log_logendoffset{{{labels}}}"));
    let max_lag = "kafka_server_replicafetchermanager_maxlag{clientId=\"Replica\"}";
    let lag =
        format!("kafka_server_fetcherlagmetrics_consumerlag{{clientId=\"ReplicaFetcherThread-0-{leader}\",{labels}}}");
    for series in [max_lag, &lag] {
        expect(&cluster, follower, series, || Ok((end(leader)? - end(follower)?).max(1.0)))?;
    }
    assert_eq!(cluster.metric(follower, &under_replicated)?, 0.0);

    admin.alter_topic_config(TOPIC, &set("replicas", "")).await?;
    expect(&cluster, leader, &under_replicated, || Ok(0.0))?;
    expect(&cluster, leader, expands, || cluster.metric(leader, shrinks))?;
    expect(&cluster, follower, max_lag, || Ok(0.0))?;
    let sent = cluster.metric(leader, "kafka_server_brokertopicmetrics_replicationbytesout_total")?;
    assert!(100.0 * batch.len() as f64 <= sent);
    let received = "kafka_server_brokertopicmetrics_replicationbytesin_total";
    expect(&cluster, follower, received, || Ok(100.0 * batch.len() as f64))
}

/// Waits until a node's series has the expected value.
fn expect(cluster: &Cluster, id: i32, series: &str, expected: impl Fn() -> Result<f64>) -> Result<()> {
    until(series, || {
        let found = cluster.metric(id, series)? as i64;
        ensure!(found == expected()? as i64, "got {found}");
        Ok(Some(()))
    })
}
