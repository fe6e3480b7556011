//! Apache Kafka refuses a log directory whose journal needs a replay, and opens it after a clean stop.

use std::fs;
use std::time::Duration;

use anyhow::Result;
use ottla_harness::OttlaBroker;
use ottla_harness::apache_kafka::{ApacheKafka, Setup};
use ottla_test_clients::Peer;
use ottla_test_cluster::questions::{self, Acks};
use ottla_test_cluster::until;
use ottla_test_cluster::writers::stray;
use ottla_wire::ErrorCode;

const TOPIC: &str = "synced";
const PATIENCE: Duration = Duration::from_secs(120);

fn connect(address: &str) -> Result<Peer> {
    until("the broker serves", || Ok(Some(Peer::connect_within(address, PATIENCE)?)))
}

fn wait_for_batches(address: &str, batches: &[u8]) -> Result<()> {
    let mut peer = connect(address)?;
    until("all batches are served", || Ok((questions::fetch(&mut peer, TOPIC, 0, 0)?.bytes == batches).then_some(())))
}

#[test]
fn kafka_opens_a_directory_only_after_its_journal_was_replayed() -> Result<()> {
    let folder = tempfile::tempdir()?;
    let folder = folder.path();
    ApacheKafka::format(folder, &Setup::default())?;
    // No periodic flush may sync the records that the test removes.
    let properties = [
        "ottla.journal.bytes=1048576",
        "log.flush.interval.messages=1",
        "log.flush.offset.checkpoint.interval.ms=3600000",
    ];
    let properties = properties.map(str::to_owned);
    let mut broker = OttlaBroker::start_configured(folder, &properties)?;
    let mut peer = connect(&broker.bootstrap)?;
    questions::create(&mut peer, TOPIC, 1, 1, 1)?;
    let batch = stray()?;
    for _ in 0..5 {
        until("a batch is acknowledged", || {
            Ok((questions::produce(&mut peer, TOPIC, 0, Acks::All, &batch)?.0 == ErrorCode::None).then_some(()))
        })?;
    }
    broker.process.kill()?;

    // A loss of power could do the same.
    let segment = broker.data.join("synced-0/00000000000000000000.log");
    let batches = fs::read(&segment)?;
    fs::write(&segment, &batches[..batches.len() - 2 * batch.len()])?;
    let refused = ApacheKafka::start(folder, &Setup::default()).unwrap_err();
    assert!(fs::read_to_string(folder.join("kafka.log"))?.contains("1-journal"), "{refused:#}");

    let mut broker = OttlaBroker::start_configured(folder, &properties)?;
    wait_for_batches(&broker.bootstrap, &batches)?;
    assert!(broker.process.terminate(PATIENCE)?.success());
    assert!(!broker.data.join("ottla-journal").exists());
    let kafka = ApacheKafka::start(folder, &Setup::default())?;
    wait_for_batches(&kafka.bootstrap, &batches)
}
