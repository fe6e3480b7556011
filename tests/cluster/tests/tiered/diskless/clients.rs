//! Java, librdkafka and franz-go write diskless topics with the programs of all other tests.

use std::collections::BTreeMap;
use std::thread;
use std::time::{Duration, UNIX_EPOCH};

use anyhow::{Result, ensure};
use ottla_records::{BatchBuilder, BatchOptions, Decompressor, batches};
use ottla_test_clients::{Client, Copier, Record};
use ottla_test_cluster::copying::{self, Job, wait_until_copied};
use ottla_test_cluster::leader::Leader;
use ottla_test_cluster::questions::{self, Acks};
use ottla_test_cluster::{LONG_SESSIONS, Shape, until};
use ottla_vocabulary::Timestamp;

use super::zones::{DISKLESS, PATIENT, Zones};

const CLIENTS: [Client; 3] = [Client::Java, Client::Librdkafka, Client::Franz];
const PARTITIONS: usize = 3;
/// The keys of each client.
const KEYS: usize = 10;
const VALUE_BYTES: usize = 200;
/// The key of the records that close a segment of the compacted topic.
const FILLER: &str = "filler";

/// Properties with which groups, transactions, the cleaner and tiering start quickly.
pub(super) const PROPERTIES: [&str; 7] = [
    // Markers travel through the store. By default, the next transaction does not wait for them, and its client backs off.
    "add.partitions.to.txn.retry.backoff.max.ms=5000",
    "offsets.topic.num.partitions=3",
    "transaction.state.log.num.partitions=3",
    "group.initial.rebalance.delay.ms=0",
    "group.min.session.timeout.ms=1000",
    "log.cleaner.backoff.ms=100",
    "remote.log.manager.task.interval.ms=500",
];

/// The numbers in the values of each key, in the order of the log.
type Histories = BTreeMap<String, Vec<usize>>;

/// Lets all clients write `count` records for each of their keys at once. Returns the expected histories.
fn write(zones: &Zones, topic: &str, count: usize) -> Result<Histories> {
    let bootstrap = zones.bootstrap();
    let keys = |client: Client| (0..KEYS).map(move |key| format!("{client:?}-{key}"));
    let produce = |client: Client, round: usize| {
        let record = |key, number: usize| Record {
            key: Some(key),
            value: Some(format!("{number:0VALUE_BYTES$}")),
            ..Record::default()
        };
        let numbers = round * count..(round + 1) * count;
        let records = Vec::from_iter(numbers.flat_map(|number| keys(client).map(move |key| record(key, number))));
        client.produce(&bootstrap, topic, "none", &records)
    };
    let rounds = zones.through_store(CLIENTS.len() * KEYS * count * VALUE_BYTES, |round| {
        thread::scope(|scope| {
            let threads = CLIENTS.map(|client| scope.spawn(move || produce(client, round)));
            threads.into_iter().try_for_each(|thread| thread.join().unwrap())
        })
    })?;
    Ok(CLIENTS.into_iter().flat_map(keys).map(|key| (key, Vec::from_iter(0..rounds * count))).collect())
}

fn read(zones: &Zones, reader: Client, topic: &str, expected: &Histories) -> Result<usize> {
    let (mut found, count) = (Histories::new(), expected.values().map(Vec::len).sum());
    for record in reader.consume(&zones.bootstrap(), topic, topic, count)? {
        found.entry(record.key.unwrap()).or_default().push(record.value.unwrap().parse()?);
    }
    ensure!(found == *expected, "{reader:?} read other records from {topic} than were written: {found:?}");
    Ok(count)
}

/// Checks a plain, a tiered and a compacted topic, with `count` records for each key. Returns the records written.
pub(super) fn write_idempotently(zones: &mut Zones, count: usize) -> Result<usize> {
    zones.create("plain", PARTITIONS, DISKLESS)?;
    zones.create("tiered", PARTITIONS, &format!("{DISKLESS} remote.storage.enable=true local.retention.bytes=0"))?;
    let compaction = "cleanup.policy=compact segment.ms=100 min.cleanable.dirty.ratio=0";
    zones.create("compacted", 1, &format!("{DISKLESS} {compaction}"))?;
    let [tiered, compacted, plain] = ["tiered", "compacted", "plain"].map(|topic| write(zones, topic, count));
    let (tiered, compacted, plain) = (tiered?, compacted?, plain?);

    let mut total = read(zones, Client::Java, "plain", &plain)?;
    zones.wait_for_equal_logs("plain")?;
    for partition in 0..PARTITIONS {
        let is_offloaded = || Ok(zones.logs("tiered", partition)?.iter().all(Vec::is_empty).then_some(()));
        until("no replica has records on its disk", is_offloaded)?;
    }
    total += read(zones, Client::Franz, "tiered", &tiered)?;
    wait_until_compacted(zones, &compacted)?;
    Ok(total + compacted.values().map(Vec::len).sum::<usize>())
}

/// Waits until every replica has exactly the last value of each key.
fn wait_until_compacted(zones: &mut Zones, written: &Histories) -> Result<()> {
    let last = Histories::from_iter(written.iter().map(|(key, all)| (key.clone(), all[all.len() - 1..].to_vec())));
    let mut leader = Leader::of(zones.cluster.brokers(), "compacted", 0);
    until("all replicas are compacted", || {
        let mut filler = BatchBuilder::new(BatchOptions::default());
        filler.push(Timestamp(UNIX_EPOCH.elapsed()?.as_millis() as i64), Some(FILLER.as_bytes()), Some(b"0"), &[]);
        leader.ask(|peer| Ok(questions::produce(peer, "compacted", 0, Acks::All, &filler.finish()?)?))?;
        for log in zones.logs("compacted", 0)? {
            let (mut found, mut decompressor) = (Histories::new(), Decompressor::new());
            for batch in batches(&log) {
                for record in batch?.records(&mut decompressor, 0)? {
                    let record = record?;
                    let [key, value] = [record.key, record.value].map(|bytes| str::from_utf8(bytes.unwrap()));
                    found.entry(key?.to_owned()).or_default().push(value?.parse()?);
                }
            }
            found.remove(FILLER);
            ensure!(found == last, "a replica has {} records", found.values().map(Vec::len).sum::<usize>());
        }
        Ok(Some(()))
    })
}

/// Starts a job for each client, which copies an ordinary topic into a diskless one, and aborts every other transaction.
pub(super) fn start_jobs(zones: &mut Zones, session: Duration) -> Result<Vec<Job>> {
    let start = |copier: Copier| {
        let [input, output] = copying::topics(copier);
        zones.create(&input, copying::PARTITIONS, "")?;
        zones.create(&output, copying::PARTITIONS, DISKLESS)?;
        Job::start(&mut zones.cluster, copier, 1, session)
    };
    CLIENTS.map(Copier::Classic).into_iter().map(start).collect()
}

pub(super) fn feed(jobs: &mut [Job], count: usize) -> Result<()> {
    jobs.iter_mut().try_for_each(|job| job.feed(count))
}

/// Checks that no transaction was repeated at the end, and that aborted records and markers are on all replicas.
pub(super) fn verify_jobs(zones: &mut Zones, jobs: &mut [Job]) -> Result<()> {
    feed(jobs, 1)?;
    wait_until_copied(jobs, 0)?;
    for job in jobs {
        ensure!(0 < job.aborted(), "{:?} aborted nothing", job.copier());
        copying::topics(job.copier()).iter().try_for_each(|topic| zones.wait_for_equal_logs(topic))?;
    }
    Ok(())
}

#[test]
fn three_libraries_write_once_and_in_order_and_the_limits_of_other_topics_hold() {
    if super::has_store() {
        let own = [LONG_SESSIONS, "ottla.diskless.window.ms=50"];
        let properties = [&PATIENT[..], &PROPERTIES, &super::limits::PROPERTIES, &own].concat();
        Zones::run(Shape::Separate { controllers: 1, brokers: 3 }, &properties, |zones| {
            write_in_transactions(zones)?;
            write_idempotently(zones, 20)?;
            super::limits::check(zones)
        });
    }
}

fn write_in_transactions(zones: &mut Zones) -> Result<()> {
    const COPIED_RECORDS: usize = 200;
    /// The least that a record takes in a batch.
    const RECORD_BYTES_MIN: usize = 9;
    let mut jobs = start_jobs(zones, Duration::from_secs(120))?;
    zones.through_store(jobs.len() * copying::PARTITIONS * COPIED_RECORDS * RECORD_BYTES_MIN, |_| {
        feed(&mut jobs, COPIED_RECORDS)?;
        wait_until_copied(&mut jobs, 0)
    })?;
    verify_jobs(zones, &mut jobs)?;
    assert!(jobs.iter().all(|job| job.crashes == 0), "a library reported an error: {jobs:?}");
    Ok(())
}
