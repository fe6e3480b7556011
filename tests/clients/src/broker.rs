//! The broker that clients are tested against: ours, or Apache Kafka to validate the tests themselves.

use std::path::Path;
use std::time::{Duration, Instant};

use anyhow::{Context, Result, ensure};
use ottla_harness::apache_kafka::Setup;
use ottla_harness::{ApacheKafka, OttlaBroker, separate};
use ottla_wire::describe_quorum_request::{PartitionData, TopicData};
use ottla_wire::{ApiVersionsRequest, ApiVersionsResponse, DescribeQuorumRequest, DescribeQuorumResponse};

use crate::peer::{Peer, TIMEOUT};

pub(crate) const NO_REBALANCE_DELAY: &str = "group.initial.rebalance.delay.ms=0";

/// A running broker.
#[derive(Debug)]
pub enum Broker {
    /// Ours.
    Ottla(OttlaBroker),
    /// Apache Kafka, when `OTTLA_TEST_AGAINST` is `apache-kafka`.
    Apache(ApacheKafka),
}

impl Broker {
    /// Starts the broker under test in this folder, as a combined node.
    ///
    /// # Errors
    /// When it cannot be started; with the end of its log.
    pub fn start(folder: &Path) -> Result<Broker> {
        Broker::start_configured(folder, &[])
    }

    /// Starts it with further properties.
    ///
    /// # Errors
    /// When it cannot be started; with the end of its log.
    pub fn start_configured(folder: &Path, properties: &[String]) -> Result<Broker> {
        let mut properties = properties.to_vec();
        properties.push(NO_REBALANCE_DELAY.to_owned());
        if is_against_apache_kafka() {
            let setup = Setup { properties, ..Setup::default() };
            return Ok(Broker::Apache(ApacheKafka::start(folder, &setup)?));
        }
        Ok(Broker::Ottla(OttlaBroker::start_configured(folder, &properties)?))
    }

    /// Starts it with further properties, a [separate] controller, and a listener that only clients use.
    ///
    /// # Errors
    /// When it cannot be started; with the end of its log.
    pub fn start_separate(folder: &Path, properties: &[String]) -> Result<Broker> {
        let properties = [properties, &[NO_REBALANCE_DELAY.to_owned()]].concat();
        if is_against_apache_kafka() {
            return separate::apache_kafka(folder, &properties).map(Broker::Apache);
        }
        separate::ottla(folder, &properties).map(Broker::Ottla)
    }

    /// Where clients bootstrap.
    pub fn bootstrap(&self) -> &str {
        match self {
            Broker::Ottla(broker) => &broker.bootstrap,
            Broker::Apache(broker) => &broker.bootstrap,
        }
    }

    /// Returns its log so far.
    pub fn log(&self) -> String {
        match self {
            Broker::Ottla(broker) => broker.process.output(),
            Broker::Apache(broker) => broker.process.output(),
        }
    }
}

/// Waits until the broker knows all committed metadata. Needs a plaintext listener.
///
/// # Errors
/// When it does not catch up.
pub fn await_metadata(bootstrap: &str) -> Result<()> {
    let mut peer = Peer::connect(bootstrap)?;
    let topic =
        TopicData { topic_name: "__cluster_metadata".into(), partitions: vec![PartitionData::default()].into() };
    let answer = peer.ask(&DescribeQuorumRequest { topics: vec![topic].into() }, 0)?;
    let quorum: DescribeQuorumResponse<'_> = peer.read(&answer);
    let end = quorum.topics.iter().find_map(|topic| topic.partitions.iter().next().map(|log| log.high_watermark));
    let end = end.context("describe the quorum")?;
    let request = ApiVersionsRequest {
        client_software_name: "peer".into(),
        client_software_version: "1".into(),
        ..Default::default()
    };
    let deadline = Instant::now() + TIMEOUT;
    loop {
        let answer = peer.ask(&request, 3)?;
        // The epoch of the features is the offset of the last record in the image.
        if end - 1 <= peer.read::<ApiVersionsResponse<'_>>(&answer).finalized_features_epoch {
            return Ok(());
        }
        ensure!(Instant::now() < deadline, "the broker has not reached offset {end} of the metadata log");
        std::thread::sleep(Duration::from_millis(5));
    }
}

fn is_against_apache_kafka() -> bool {
    std::env::var("OTTLA_TEST_AGAINST").is_ok_and(|whom| whom == "apache-kafka")
}
