//! Every client library produces with every codec it has, and every library reads all of it back, in groups. The Java client's own
//! metrics reach the metrics page.

use std::process::{Command, Stdio};
use std::time::{Duration, Instant};

use ottla_harness::separate;
use ottla_test_clients::broker::await_metadata;
use ottla_test_clients::{Broker, Client, Peer, Record, client, install};
use ottla_wire::incremental_alter_configs_request::{AlterConfigsResource, AlterableConfig};
use ottla_wire::{IncrementalAlterConfigsRequest, IncrementalAlterConfigsResponse};

fn records(who: Client, codec: &str) -> Vec<Record> {
    (0..120)
        .map(|number| Record {
            key: (number % 7 != 0).then(|| format!("key-{}", number % 13)),
            value: (number % 31 != 30 || number % 7 == 0)
                .then(|| format!("{who:?} {codec} {number} äöü {}", "x".repeat(number * 3))),
            headers: if number % 3 == 0 {
                vec![("trace".into(), format!("{number}")), ("codec".into(), codec.into())]
            } else {
                vec![]
            },
            ..Record::default()
        })
        .collect()
}

type Content<'a> = (Option<&'a str>, Option<&'a str>, &'a [(String, String)]);

/// The contents in an order that does not depend on partitions.
fn contents(records: &[Record]) -> Vec<Content<'_>> {
    let mut contents: Vec<_> = records.iter().map(Record::content).collect();
    contents.sort();
    contents
}

fn every_codec_of(who: Client) {
    let folder = tempfile::tempdir().unwrap();
    let broker = Broker::start_separate(folder.path(), &[]).unwrap();
    let mut sent = Vec::new();
    for codec in who.codecs() {
        let records = records(who, codec);
        who.produce(broker.bootstrap(), "round-trip", codec, &records).unwrap();
        sent.extend(records);
    }
    let read = who.consume(broker.bootstrap(), "round-trip", "same-library", sent.len()).unwrap();
    assert_eq!(contents(&read), contents(&sent));
    let read = Client::Java.consume(broker.bootstrap(), "round-trip", "java", sent.len()).unwrap();
    assert_eq!(contents(&read), contents(&sent));
    // What was committed is not read again.
    let again = who.consume(broker.bootstrap(), "round-trip", "same-library", 0).unwrap();
    assert_eq!(again, []);
}

macro_rules! every_codec {
    ($($test:ident: $client:ident),*) => { $(#[test] fn $test() { every_codec_of(Client::$client); })* };
}

every_codec! {
    java_reads_what_it_wrote_with_every_codec: Java,
    librdkafka_reads_what_it_wrote_with_every_codec: Librdkafka,
    kafka_python_reads_what_it_wrote_with_every_codec: KafkaPython,
    aiokafka_reads_what_it_wrote_with_every_codec: Aiokafka,
    kafkajs_reads_what_it_wrote_with_every_codec: Kafkajs,
    franz_go_reads_what_it_wrote_with_every_codec: Franz,
    sarama_reads_what_it_wrote_with_every_codec: Sarama
}

#[test]
fn what_java_wrote_every_library_reads() {
    let folder = tempfile::tempdir().unwrap();
    let broker = Broker::start_separate(folder.path(), &[]).unwrap();
    let mut sent = Vec::new();
    for codec in ["none", "gzip", "snappy", "zstd"] {
        let records = records(Client::Java, codec);
        Client::Java.produce(broker.bootstrap(), "from-java", codec, &records).unwrap();
        sent.extend(records);
    }
    for who in client::ALL {
        if who == Client::Kafkajs {
            continue; // it has no zstd; its own test reads what it can write
        }
        let read = who.consume(broker.bootstrap(), "from-java", &format!("{who:?}"), sent.len()).unwrap();
        assert_eq!(contents(&read), contents(&sent), "{who:?}");
    }
}

#[test]
fn platformatic_commits_and_aborts_with_the_versions_that_are_meant_for_brokers() {
    let folder = tempfile::tempdir().unwrap();
    let broker = Broker::start_separate(folder.path(), &["transaction.state.log.num.partitions=1".to_owned()]).unwrap();
    let before = Record { value: Some("before".to_owned()), ..Record::default() };
    Client::Franz.produce(broker.bootstrap(), "payments", "none", &[before]).unwrap();
    let mut node = Command::new("node");
    node.arg(install::sources().join("javascript/platformatic.js")).args([broker.bootstrap(), "payments"]);
    let output = node.env("NODE_PATH", install::javascript().unwrap().join("node_modules")).output().unwrap();
    assert!(output.status.success(), "{output:?}");
    let read = Client::Franz.consume(broker.bootstrap(), "payments", "readers", 3).unwrap();
    assert_eq!(read.into_iter().filter_map(|record| record.value).collect::<Vec<_>>(), ["before", "first", "second"]);
}

#[test]
fn metrics_that_java_pushes_appear_on_the_metrics_page() {
    const CLIENT_METRICS: i8 = 16;
    let folder = tempfile::tempdir().unwrap();
    let broker = separate::ottla(folder.path(), &[]).unwrap();
    let configs = [("metrics", "org.apache.kafka.producer."), ("interval.ms", "100")]
        .map(|(name, value)| AlterableConfig { name: name.into(), config_operation: 0, value: Some(value.into()) });
    let configs = configs.into_iter().collect();
    let resources = vec![AlterConfigsResource { resource_type: CLIENT_METRICS, resource_name: "all".into(), configs }];
    let mut peer = Peer::connect(&broker.bootstrap).unwrap();
    let request = IncrementalAlterConfigsRequest { resources: resources.into(), validate_only: false };
    let answer = peer.ask(&request, 1).unwrap();
    assert!(peer.read::<IncrementalAlterConfigsResponse<'_>>(&answer).responses.iter().all(|one| one.error_code == 0));
    await_metadata(&broker.bootstrap).unwrap();

    // The producer runs, and pushes, until its input is closed.
    let mut command = Client::Java.command().unwrap();
    command.args(["produce", &broker.bootstrap, "unused"]).stdin(Stdio::piped()).stdout(Stdio::null());
    let mut producer = command.spawn().unwrap();
    let has_series = |page: &str, name: &str| {
        let labels = [r#"client_software_name="apache-kafka-java""#, r#"user="ANONYMOUS""#];
        page.lines().any(|line| line.starts_with(name) && labels.iter().all(|label| line.contains(label)))
    };
    let names = ["kafka_client_producer_connection_count{", "kafka_client_producer_connection_creation_total{"];
    let (deadline, mut page) = (Instant::now() + Duration::from_secs(120), String::new());
    while !names.iter().all(|name| has_series(&page, name)) && Instant::now() < deadline {
        std::thread::sleep(Duration::from_millis(100));
        page = ottla_harness::http::get(&broker.http, "/metrics").unwrap();
    }
    producer.kill().unwrap();
    producer.wait().unwrap();
    assert!(names.iter().all(|name| has_series(&page, name)), "{page}");
}
