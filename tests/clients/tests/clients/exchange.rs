//! Data directories move from Apache Kafka 4.4 to Ottla and back, and ones that Ottla created move to Apache Kafka.
//! Each broker serves the same topics, configs, records, offsets and groups as the previous one, and Kafka's dump tool
//! finds no errors in the files.

mod idempotent;
mod look;
mod streams;

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;
use std::process::Command;
use std::time::{Duration, Instant};

use idempotent::Idempotent;
use look::{look, same};
use ottla_test_clients::place::{Layout, Running, said};
use ottla_test_clients::tool::Tools;
use ottla_test_clients::{Client, Peer, Place, Record, dump, install};
use ottla_wire::*;

const STOP_MAX: Duration = Duration::from_secs(60);
/// Low thresholds make both brokers write snapshots and roll the metadata log during a short test.
const PROPERTIES: [&str; 7] = [
    "num.partitions=2",
    "metadata.log.max.record.bytes.between.snapshots=2000",
    "log.cleaner.backoff.ms=50",
    // Streams groups assign at once, and their sessions outlast the test.
    "group.streams.initial.rebalance.delay.ms=0",
    "group.streams.assignment.interval.ms=0",
    "group.streams.session.timeout.ms=3600000",
    "group.streams.max.session.timeout.ms=3600000",
];
/// A topic of several segments, whose indexes have many entries.
const ROLLED: &str = "rolled";
const ROLLED_COUNT: usize = 600;
/// A topic that Apache Kafka has compacted.
const COMPACTED: &str = "compacted";
const COMPACTED_KEYS: usize = 10;
const COMPACTED_ROUNDS: usize = 4;
/// Every codec, each written by another library.
const CODECS: [(&str, Client); 5] = [
    ("none", Client::Sarama),
    ("gzip", Client::Librdkafka),
    ("snappy", Client::Franz),
    ("lz4", Client::Aiokafka),
    ("zstd", Client::Java),
];
const EACH: usize = 60;
const CONFIGURED: [(&str, &str); 4] = [
    ("cleanup.policy", "compact,delete"),
    ("max.message.bytes", "123456"),
    ("retention.ms", "987654321"),
    ("segment.bytes", "2097152"),
];

/// Records with everything that a record can have: no key, no value, empty ones, headers of the same name.
fn records(topic: &str, from: usize, count: usize) -> Vec<Record> {
    let record = |number: usize| Record {
        key: (!number.is_multiple_of(3)).then(|| format!("{topic}-{number}")),
        value: match number % 7 {
            0 => None,
            1 => Some(String::new()),
            _ => Some(format!("{number} Grüße {}", "again ".repeat(number))),
        },
        headers: (0..number % 4).map(|header| ("same".to_owned(), format!("{header} of {number}"))).collect(),
        ..Record::default()
    };
    // Libraries treat a record with neither key nor value differently.
    (from..from + count).map(record).filter(|record| record.key.is_some() || record.value.is_some()).collect()
}

fn create(place: &Place, name: &str, partitions: i32, configs: &[(&'static str, &'static str)]) {
    let configs: Vec<_> = configs
        .iter()
        .map(|&(name, value)| create_topics_request::CreatableTopicConfig {
            name: name.into(),
            value: Some(value.into()),
        })
        .collect();
    let topic = create_topics_request::CreatableTopic {
        name: name.to_owned().into(),
        num_partitions: partitions,
        replication_factor: 1,
        configs: configs.into(),
        ..Default::default()
    };
    let mut peer = Peer::connect(&place.bootstrap()).unwrap();
    let request = CreateTopicsRequest { topics: vec![topic].into(), timeout_ms: 20_000, ..Default::default() };
    let answer = peer.ask(&request, 5).unwrap();
    let answer: CreateTopicsResponse<'_> = peer.read(&answer);
    let made = answer.topics.iter().next().unwrap();
    assert_eq!(made.error_code, 0, "{name}: {:?}", made.error_message);
    place.await_metadata().unwrap();
}

fn delete(place: &Place, name: &str) {
    let mut peer = Peer::connect(&place.bootstrap()).unwrap();
    let topic_names = vec![name.to_owned().into()].into();
    let answer = peer.ask(&DeleteTopicsRequest { topic_names, timeout_ms: 20_000, ..Default::default() }, 5).unwrap();
    let answer: DeleteTopicsResponse<'_> = peer.read(&answer);
    assert_eq!(answer.responses.iter().next().unwrap().error_code, 0, "delete {name}");
    place.await_metadata().unwrap();
}

fn stop(mut process: Running, data: &Path) {
    process.terminate(STOP_MAX).unwrap();
    assert!(data.join(".kafka_cleanshutdown").exists(), "it says that it stopped cleanly");
}

/// Returns the errors in a broker's log, each with the next line, where Java prints the exception.
fn complaints(process: &Running) -> Vec<String> {
    let output = process.output();
    let pairs = output.lines().zip(output.lines().skip(1).chain([""]));
    let errors = pairs.filter(|(line, _)| ["ERROR", "FATAL", "panicked"].iter().any(|word| line.contains(word)));
    // The gap in its sequence that [`Idempotent`] tries.
    let is_wanted = |error: &str| error.contains("append operation on partition") && error.contains(Idempotent::TOPIC);
    // Apache's controller may register with itself before it is active. It logs the refusal, and tries again.
    let is_early = |error: &str| error.contains("CONTROLLER_REGISTRATION") && error.contains("NotControllerException");
    errors.map(|(line, next)| format!("{line}\n{next}")).filter(|error| !is_wanted(error) && !is_early(error)).collect()
}

fn no_fault_in(tools: &mut Tools, place: &Place) {
    for node in place.nodes() {
        let faults = dump::faults(tools, &node.data, &[COMPACTED]).unwrap();
        assert!(faults.is_empty(), "the dump tool found: {faults:#?}");
    }
}

/// Checks that the dump tool reports corruption. Otherwise its silence would prove nothing.
fn a_fault_is_found(tools: &mut Tools, data: &Path) {
    let log = data.join("of-none-0/00000000000000000000.log");
    let mut bytes = std::fs::read(&log).unwrap();
    *bytes.last_mut().unwrap() ^= 1;
    std::fs::write(&log, bytes).unwrap();
    let faults = dump::faults(tools, data, &[COMPACTED]).unwrap();
    assert!(!faults.is_empty(), "a changed byte is a fault");
}

/// The state beside topics that must survive our broker, as Apache Kafka describes it: quotas, SCRAM credentials, transactions, a group
/// of the new protocol.
fn kept(tools: &mut Tools, place: &Place) -> String {
    let bootstrap = place.bootstrap();
    let questions: [(&str, &[&str]); 3] = [
        ("configs", &["--describe", "--entity-type", "users"]),
        ("transactions", &["list"]),
        ("consumer-groups", &["--describe", "--group", "modern", "--state"]),
    ];
    let mut told = String::new();
    for (tool, arguments) in questions {
        told += &tools.said(tool, &[&["--bootstrap-server", &bootstrap], arguments].concat()).unwrap();
    }
    for word in ["alice", "producer_byte_rate=123456", "CompleteAbort", "modern"] {
        assert!(told.contains(word), "{word} is in {told}");
    }
    told
}

/// Has the share group accept some records of a topic.
fn share(tools: &mut Tools, place: &Place, topic: &str) {
    let bootstrap = place.bootstrap();
    let arguments = ["--bootstrap-server", &bootstrap, "--topic", topic, "--group", "sharers", "--max-messages", "10"];
    tools.said("console-share-consumer", &arguments).unwrap();
}

/// Returns the state of the share group, and its start offsets and lags, as sorted lines.
fn shared(tools: &mut Tools, place: &Place) -> BTreeSet<String> {
    let bootstrap = place.bootstrap();
    let describe = |view| ["--bootstrap-server", &bootstrap, "--describe", "--group", "sharers", view];
    let told = ["--offsets", "--state"].map(|view| tools.said("share-groups", &describe(view)).unwrap()).concat();
    assert!(told.contains("of-snappy"), "{told}");
    told.lines().map(str::to_owned).collect()
}

/// Several segments, written in small batches.
fn fill_rolled(place: &Place, counts: &mut BTreeMap<String, usize>) {
    create(place, ROLLED, 1, &[("segment.bytes", "1048576")]);
    let record = |number: usize| Record { value: Some(format!("{number:05000}")), ..Record::default() };
    let records: Vec<Record> = (0..ROLLED_COUNT).map(record).collect();
    Client::Aiokafka.produce(&place.bootstrap(), ROLLED, "none", &records).unwrap();
    counts.insert(ROLLED.to_owned(), records.len());
}

/// Overwrites keys in segments that roll at once, until the cleaner has run.
fn fill_compacted(place: &Place, counts: &mut BTreeMap<String, usize>) {
    let configs = [("cleanup.policy", "compact"), ("segment.ms", "1"), ("min.cleanable.dirty.ratio", "0.001")];
    create(place, COMPACTED, 1, &configs);
    for round in 0..COMPACTED_ROUNDS {
        let record = |key| Record {
            key: Some(format!("key-{key}")),
            // Every other key is deleted in the end.
            value: (round + 1 < COMPACTED_ROUNDS || key % 2 == 0).then(|| format!("{round} of {key}")),
            ..Record::default()
        };
        let records: Vec<Record> = (0..COMPACTED_KEYS).map(record).collect();
        Client::Librdkafka.produce(&place.bootstrap(), COMPACTED, "zstd", &records).unwrap();
    }
    // Each round rolls the previous round's segment, so only the last one is dirty.
    let cleaned = format!("{COMPACTED} 0 {}", (COMPACTED_ROUNDS - 1) * COMPACTED_KEYS);
    let checkpoint = place.data().join("cleaner-offset-checkpoint");
    let deadline = Instant::now() + STOP_MAX;
    while !std::fs::read_to_string(&checkpoint).is_ok_and(|text| text.lines().any(|line| line == cleaned)) {
        assert!(Instant::now() < deadline, "the cleaner does not come to `{cleaned}`");
        std::thread::sleep(Duration::from_millis(50));
    }
    counts.insert(COMPACTED.to_owned(), 2 * COMPACTED_KEYS);
}

/// Transactions of three records: one that is committed, one that is aborted.
fn transact(place: &Place, counts: &mut BTreeMap<String, usize>) {
    let mut transactions = Command::new(install::python().unwrap());
    transactions.arg(install::sources().join("python/transactions.py")).args([&place.bootstrap(), "transacted"]);
    said(&mut transactions).unwrap();
    *counts.entry("transacted".to_owned()).or_default() += 3;
}

/// Fills Apache Kafka before Ottla takes over.
fn fill_by_kafka(tools: &mut Tools, place: &Place) -> BTreeMap<String, usize> {
    let bootstrap = place.bootstrap();
    let mut counts = BTreeMap::new();
    for (codec, client) in CODECS {
        let topic = format!("of-{codec}");
        create(place, &topic, 2, &[]);
        let records = records(&topic, 0, EACH);
        client.produce(&bootstrap, &topic, codec, &records).unwrap();
        counts.insert(topic, records.len());
    }
    create(place, "configured", 3, &CONFIGURED);
    create(place, "gone", 1, &[]);
    delete(place, "gone");
    // Two classic groups: one read everything, one half of it.
    Client::Java.consume(&bootstrap, "of-gzip", "workers", counts["of-gzip"]).unwrap();
    Client::Librdkafka.consume(&bootstrap, "of-lz4", "watchers", counts["of-lz4"] / 2).unwrap();
    // A group of the consumer protocol, transactions, and a quota.
    let modern = ["--topic", "of-none", "--group", "modern", "--from-beginning", "--max-messages", "10"];
    let protocol = ["--command-property", "group.protocol=consumer", "--bootstrap-server", &bootstrap];
    tools.said("console-consumer", &[&modern[..], &protocol].concat()).unwrap();
    create(place, "transacted", 1, &[]);
    transact(place, &mut counts);
    fill_rolled(place, &mut counts);
    fill_compacted(place, &mut counts);
    let mut set = |entity: &[&str], setting| {
        let alter = ["--bootstrap-server", &bootstrap, "--alter", "--add-config", setting];
        tools.said("configs", &[&alter, entity].concat()).unwrap();
    };
    set(&["--entity-type", "groups", "--entity-name", "sharers"], "share.auto.offset.reset=earliest");
    set(&["--entity-type", "users", "--entity-name", "bob"], "producer_byte_rate=123456");
    set(&["--entity-type", "brokers", "--entity-default"], "log.retention.ms=777777777");
    place.await_metadata().unwrap();
    share(tools, place, "of-snappy");
    counts
}

/// Has the running broker append to an existing topic, advance a group and create a topic.
fn go_on(place: &Place, who: &str, counts: &mut BTreeMap<String, usize>) {
    let bootstrap = place.bootstrap();
    for (topic, codec, client) in [("of-gzip", "gzip", Client::Librdkafka), ("of-zstd", "zstd", Client::Java)] {
        let more = records(&format!("{who}-{topic}"), 100, 20);
        client.produce(&bootstrap, topic, codec, &more).unwrap();
        *counts.get_mut(topic).unwrap() += more.len();
        if topic == "of-gzip" {
            let fresh = Client::Librdkafka.consume(&bootstrap, topic, "workers", more.len()).unwrap();
            let mut contents: Vec<_> = fresh.iter().map(Record::content).collect();
            let mut wanted: Vec<_> = more.iter().map(Record::content).collect();
            contents.sort();
            wanted.sort();
            assert_eq!(contents, wanted, "the group of {who} goes on where it was");
        }
    }
    let topic = format!("by-{who}");
    create(place, &topic, 2, &CONFIGURED[..2]);
    let keyed: Vec<Record> = records(&topic, 0, 30).into_iter().filter(|record| record.key.is_some()).collect();
    Client::Franz.produce(&bootstrap, &topic, "snappy", &keyed).unwrap();
    counts.insert(topic, keyed.len());
    create(place, &format!("gone-by-{who}"), 1, &[]);
    delete(place, &format!("gone-by-{who}"));
}

/// The level of kraft.version: 1 when the log names the voters, 0 when only the configuration does.
fn kraft_version(tools: &mut Tools, place: &Place) -> String {
    let told = tools.said("features", &["--bootstrap-server", &place.bootstrap(), "describe"]).unwrap();
    let line = told.lines().find(|line| line.starts_with("Feature: kraft.version")).unwrap();
    let level = line.split_once("FinalizedVersionLevel:").unwrap().1;
    level.split_whitespace().next().unwrap().to_owned()
}

fn from_kafka_to_ours_and_back(place: &Place, kraft_version_at_first: &str) {
    let mut tools = Tools::start().unwrap();
    place.format_by_kafka(&["--add-scram", "SCRAM-SHA-256=[name=alice,password=alice-secret]"]).unwrap();
    let groups = ["workers", "watchers", "modern"];

    let kafka = place.start_kafka().unwrap();
    let mut counts = fill_by_kafka(&mut tools, place);
    let mut producer = Idempotent::new(place);
    producer.go_on(place);
    streams::begin(place, "app-of-kafka", "of-none");
    let by_kafka = look(place, &groups, &counts);
    assert_eq!(by_kafka.configs["configured"].len(), CONFIGURED.len());
    assert!(groups.iter().all(|group| !by_kafka.committed[*group].is_empty()), "{:?}", by_kafka.committed);
    let kept_before = kept(&mut tools, place);
    let shared_by_kafka = shared(&mut tools, place);
    assert_eq!(kraft_version(&mut tools, place), kraft_version_at_first);
    stop(kafka, &place.data());

    let ours = place.start_ottla().unwrap();
    same(&look(place, &groups, &counts), &by_kafka, "ours serves what Apache Kafka did");
    assert_eq!(shared(&mut tools, place), shared_by_kafka);
    share(&mut tools, place, "of-none");
    streams::finish(place, "app-of-kafka");
    streams::begin(place, "app-of-ours", "of-none");
    producer.go_on(place);
    go_on(place, "ours", &mut counts);
    assert_eq!(kraft_version(&mut tools, place), "1", "ours has written the voters into the log");
    let by_ours = look(place, &groups, &counts);
    let shared_by_ours = shared(&mut tools, place);
    assert_ne!(shared_by_ours, shared_by_kafka);
    assert_eq!(complaints(&ours), Vec::<String>::new());
    stop(ours, &place.data());
    no_fault_in(&mut tools, place);

    let kafka = place.start_kafka().unwrap();
    same(&look(place, &groups, &counts), &by_ours, "Apache Kafka serves what ours did");
    assert_eq!(kept(&mut tools, place), kept_before, "what ours does not serve was kept");
    assert_eq!(shared(&mut tools, place), shared_by_ours);
    streams::finish(place, "app-of-ours");
    assert_eq!(kraft_version(&mut tools, place), "1", "Apache Kafka goes on with these");
    go_on(place, "kafka", &mut counts);
    producer.go_on(place);
    // The coordinator of transactions finds its state, which ours kept.
    transact(place, &mut counts);
    let by_kafka = look(place, &groups, &counts);
    assert_eq!(complaints(&kafka), Vec::<String>::new());
    stop(kafka, &place.data());

    let ours = place.start_ottla().unwrap();
    same(&look(place, &groups, &counts), &by_kafka, "ours serves what Apache Kafka did the second time");
    producer.go_on(place);
    stop(ours, &place.data());
}

#[test]
fn a_directory_of_apache_kafka_as_it_formats_by_default_comes_and_goes() {
    let folder = tempfile::tempdir().unwrap();
    from_kafka_to_ours_and_back(&Place::separate(folder.path(), &PROPERTIES).unwrap(), "1");
}

#[test]
fn a_directory_of_apache_kafka_with_static_voters_comes_and_goes() {
    let folder = tempfile::tempdir().unwrap();
    let place = Place::separate(folder.path(), &PROPERTIES).unwrap();
    from_kafka_to_ours_and_back(&place.with_static_voters().unwrap(), "0");
}

/// The directory of a combined node holds a voter's state beside the partitions.
#[test]
fn a_combined_node_of_apache_kafka_comes_and_goes() {
    let folder = tempfile::tempdir().unwrap();
    let place = Place::new(folder.path(), &PROPERTIES).unwrap();
    from_kafka_to_ours_and_back(&place.with_static_voters().unwrap(), "0");
}

#[test]
fn a_directory_that_ours_began_is_served_by_apache_kafka_whoever_is_killed() {
    from_ours_to_kafka_with_kills(Place::separate);
}

/// Each program recovers both roles from one directory that the other left.
#[test]
fn a_combined_node_of_ours_is_served_by_apache_kafka_whoever_is_killed() {
    from_ours_to_kafka_with_kills(Place::new);
}

fn from_ours_to_kafka_with_kills(layout: Layout) {
    let folder = tempfile::tempdir().unwrap();
    let place = layout(folder.path(), &PROPERTIES).unwrap();
    let mut tools = Tools::start().unwrap();
    place.format_by_ottla().unwrap();

    let ours = place.start_ottla().unwrap();
    let mut counts = BTreeMap::new();
    for (codec, client) in CODECS {
        let topic = format!("of-{codec}");
        let records = records(&topic, 0, EACH);
        client.produce(&place.bootstrap(), &topic, codec, &records).unwrap();
        counts.insert(topic, records.len());
    }
    let mut producer = Idempotent::new(&place);
    producer.go_on(&place);
    create(&place, "configured", 3, &CONFIGURED);
    fill_rolled(&place, &mut counts);
    Client::Java.consume(&place.bootstrap(), "of-gzip", "workers", counts["of-gzip"]).unwrap();
    go_on(&place, "ours", &mut counts);
    let by_ours = look(&place, &["workers"], &counts);
    assert_eq!(complaints(&ours), Vec::<String>::new());
    stop(ours, &place.data());
    no_fault_in(&mut tools, &place);

    let mut kafka = place.start_kafka().unwrap();
    same(&look(&place, &["workers"], &counts), &by_ours, "Apache Kafka serves what ours began");
    go_on(&place, "kafka", &mut counts);
    producer.go_on(&place);
    let by_kafka = look(&place, &["workers"], &counts);
    assert_eq!(complaints(&kafka), Vec::<String>::new());
    kafka.kill().unwrap();

    let mut ours = place.start_ottla().unwrap();
    same(&look(&place, &["workers"], &counts), &by_kafka, "ours serves what a killed Apache Kafka left");
    go_on(&place, "ours-again", &mut counts);
    producer.go_on(&place);
    let by_ours = look(&place, &["workers"], &counts);
    ours.kill().unwrap();

    let kafka = place.start_kafka().unwrap();
    same(&look(&place, &["workers"], &counts), &by_ours, "Apache Kafka serves what a killed one of ours left");
    producer.go_on(&place);
    let by_kafka = look(&place, &["workers"], &counts);
    stop(kafka, &place.data());

    // Apache Kafka leaves the indexes of its metadata log untrimmed, so the dump tool checks the files after Ottla has
    // run.
    let ours = place.start_ottla().unwrap();
    same(&look(&place, &["workers"], &counts), &by_kafka, "ours serves it at last");
    stop(ours, &place.data());
    no_fault_in(&mut tools, &place);
    a_fault_is_found(&mut tools, &place.data());
}
