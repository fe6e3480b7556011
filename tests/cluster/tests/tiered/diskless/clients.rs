//! Java, librdkafka and franz-go write and read diskless topics, routed or not, with the programs of all other tests.

use std::collections::BTreeMap;
use std::thread;
use std::time::{Duration, UNIX_EPOCH};

use anyhow::{Result, ensure};
use ottla_records::{BatchBuilder, BatchOptions, Decompressor, batches};
use ottla_test_clients::place::said;
use ottla_test_clients::{Client, Copier, Record, client, share};
use ottla_test_cluster::copying::{self, Job, wait_until_copied};
use ottla_test_cluster::leader::Leader;
use ottla_test_cluster::questions::{self, Acks};
use ottla_test_cluster::{LONG_SESSIONS, Shape, until};
use ottla_vocabulary::Timestamp;
use ottla_wire::ApiKey;

use super::seat::{Route, Seat};
use super::zones::{DISKLESS, PATIENT, Zones};
use super::{limits, queue, unacknowledged};

pub(super) const CLIENTS: [Client; 3] = [Client::Java, Client::Librdkafka, Client::Franz];
const PARTITIONS: usize = 3;
/// The keys of each client.
const KEYS: usize = 10;
const VALUE_BYTES: usize = 1000;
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
pub(super) type Histories = BTreeMap<String, Vec<usize>>;

/// The routes for a plain, a tiered and a compacted topic.
pub(super) const ROUTED: [Route; 3] = [Route::ById, Route::ByListener, Route::ByAddress];

/// Places each library in a zone of its own.
pub(super) fn seat(zones: &Zones, client: Client, purpose: &str, route: Route) -> Seat {
    zones.seat(&format!("{client:?}-{purpose}"), route, CLIENTS.iter().position(|one| *one == client).unwrap())
}

pub(super) fn histories(records: impl IntoIterator<Item = Record>) -> Result<Histories> {
    let mut found = Histories::new();
    for record in records {
        found.entry(record.key.unwrap()).or_default().push(record.value.unwrap().parse()?);
    }
    Ok(found)
}

fn with_all_clients(act: impl Fn(Client) -> Result<()> + Copy + Send) -> Result<()> {
    thread::scope(|scope| {
        let threads = CLIENTS.map(|client| scope.spawn(move || act(client)));
        threads.into_iter().try_for_each(|thread| thread.join().unwrap())
    })
}

/// Lets all clients write `count` records for each of their keys at once. Returns the expected histories.
fn write(zones: &Zones, topic: &str, route: Route, count: usize) -> Result<Histories> {
    let keys = |client: Client| (0..KEYS).map(move |key| format!("{client:?}-{key}"));
    let produce = |client: Client, round: usize| {
        let record = |key, number: usize| Record {
            key: Some(key),
            value: Some(format!("{number:0VALUE_BYTES$}")),
            ..Record::default()
        };
        let numbers = round * count..(round + 1) * count;
        let records = Vec::from_iter(numbers.flat_map(|number| keys(client).map(move |key| record(key, number))));
        let seat = seat(zones, client, topic, route);
        client::produce(seat.command(client)?, &seat.bootstrap(), topic, "none", &records)?;
        zones.ensure_near(&seat, ApiKey::Produce)
    };
    // Ordinary replication takes four times the bound, which leaves room for the fetches of a slow run.
    let bytes = CLIENTS.len() * KEYS * count * VALUE_BYTES;
    let rounds =
        zones.through_store(bytes, Some(bytes / 2), |round| with_all_clients(|client| produce(client, round)))?;
    Ok(CLIENTS.into_iter().flat_map(keys).map(|key| (key, Vec::from_iter(0..rounds * count))).collect())
}

fn total(histories: &Histories) -> usize {
    histories.values().map(Vec::len).sum()
}

/// Lets each client read the whole topic.
fn read(zones: &Zones, topic: &str, route: Route, expected: &Histories) -> Result<()> {
    with_all_clients(|client| {
        let (seat, group) = (seat(zones, client, topic, route), format!("{client:?}-{topic}"));
        let found =
            histories(client::consume(seat.command(client)?, &seat.bootstrap(), topic, &group, total(expected))?)?;
        ensure!(found == *expected, "{client:?} read other records from {topic} than were written: {found:?}");
        zones.ensure_near(&seat, ApiKey::Fetch)
    })
}

/// Checks a plain, a tiered and a compacted topic, with `count` records for each key. Returns the records written.
pub(super) fn write_idempotently(zones: &mut Zones, routes: [Route; 3], count: usize) -> Result<usize> {
    let [plain, tiered, compacted] = ["plain", "tiered", "compacted"].map(|kind| format!("{kind}-{:?}", routes[0]));
    zones.create(&plain, PARTITIONS, DISKLESS)?;
    zones.create(&tiered, PARTITIONS, &format!("{DISKLESS} remote.storage.enable=true local.retention.bytes=0"))?;
    let compaction = "cleanup.policy=compact segment.ms=100 min.cleanable.dirty.ratio=0";
    zones.create(&compacted, 1, &format!("{DISKLESS} {compaction}"))?;
    let in_tiered = write(zones, &tiered, routes[1], count)?;
    let in_compacted = write(zones, &compacted, routes[2], count)?;
    let in_plain = write(zones, &plain, routes[0], count)?;

    read(zones, &plain, routes[0], &in_plain)?;
    zones.wait_for_equal_logs(&plain)?;
    for partition in 0..PARTITIONS {
        let is_offloaded = || Ok(zones.logs(&tiered, partition)?.iter().all(Vec::is_empty).then_some(()));
        until("no replica has records on its disk", is_offloaded)?;
    }
    read(zones, &tiered, routes[1], &in_tiered)?;
    wait_until_compacted(zones, &compacted, &in_compacted)?;
    Ok([in_plain, in_tiered, in_compacted].iter().map(total).sum())
}

/// Waits until every replica has exactly the last value of each key.
fn wait_until_compacted(zones: &mut Zones, topic: &str, written: &Histories) -> Result<()> {
    let last = Histories::from_iter(written.iter().map(|(key, all)| (key.clone(), all[all.len() - 1..].to_vec())));
    let mut leader = Leader::of(zones.cluster.brokers(), topic, 0);
    until("all replicas are compacted", || {
        let mut filler = BatchBuilder::new(BatchOptions::default());
        filler.push(Timestamp(UNIX_EPOCH.elapsed()?.as_millis() as i64), Some(FILLER.as_bytes()), Some(b"0"), &[]);
        leader.ask(|peer| Ok(questions::produce(peer, topic, 0, Acks::All, &filler.finish()?)?))?;
        for log in zones.logs(topic, 0)? {
            let (mut found, mut decompressor) = (Histories::new(), Decompressor::new());
            for batch in batches(&log) {
                for record in batch?.records(&mut decompressor, 0)? {
                    let record = record?;
                    let [key, value] = [record.key, record.value].map(|bytes| str::from_utf8(bytes.unwrap()));
                    found.entry(key?.to_owned()).or_default().push(value?.parse()?);
                }
            }
            found.remove(FILLER);
            ensure!(found == last, "a replica has {} records", total(&found));
        }
        Ok(Some(()))
    })
}

/// Starts a job for each client, which copies an ordinary topic into a diskless one, and aborts every other transaction.
pub(super) fn start_jobs(zones: &mut Zones, route: Route, session: Duration) -> Result<Vec<Job>> {
    let start = |client| {
        let (copier, seat) = (Copier::Classic(client), seat(zones, client, "copy", route));
        let [input, output] = copying::topics(copier);
        zones.create(&input, copying::PARTITIONS, "")?;
        zones.create(&output, copying::PARTITIONS, DISKLESS)?;
        Job::start_as((Some(seat.client_id.clone()), seat.bootstrap()), &mut zones.cluster, copier, 1, session)
    };
    CLIENTS.into_iter().map(start).collect()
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
    check(|zones| {
        write_in_transactions(zones, Route::Unrouted)?;
        zones.create("plain", PARTITIONS, DISKLESS)?;
        read(zones, "plain", Route::Unrouted, &write(zones, "plain", Route::Unrouted, 20)?)?;
        limits::check(zones, Route::Unrouted)
    });
}

#[test]
fn routed_clients_have_every_feature_and_stay_in_their_zone() {
    check(|zones| {
        write_in_transactions(zones, Route::ById)?;
        write_idempotently(zones, ROUTED, 20)?;
        limits::check(zones, Route::ById)?;
        queue::check(zones)
    });
}

#[test]
fn requests_overlap_during_an_upload_and_none_is_lost() {
    check(|zones| {
        unacknowledged::check_closing(zones)?;
        overlap_in_a_transaction(zones)?;
        unacknowledged::check_stopping(zones)
    });
}

#[test]
fn librdkafka_aborts_while_the_markers_of_its_commit_wait_for_a_parcel() {
    let own = [LONG_SESSIONS, "transaction.state.log.num.partitions=1", "ottla.diskless.window.ms=1000"];
    Zones::run_without_detour(
        Shape::Separate { controllers: 1, brokers: 3 },
        &[&PATIENT[..], &own].concat(),
        |zones| {
            zones.create("aborts", 1, DISKLESS)?;
            let seat = seat(zones, Client::Librdkafka, "aborts", Route::Unrouted);
            said(seat.command(Client::Librdkafka)?.args(["abort", &seat.bootstrap(), "aborts"]))?;
            zones.wait_for_equal_logs("aborts")
        },
    );
}

fn check(test: fn(&mut Zones) -> Result<()>) {
    let own = [LONG_SESSIONS, "ottla.diskless.window.ms=50"];
    let properties = [&PATIENT[..], &PROPERTIES, &limits::PROPERTIES, &share::PROPERTIES, &own].concat();
    Zones::run_without_detour(Shape::Separate { controllers: 1, brokers: 3 }, &properties, test);
}

/// librdkafka sends a request for each partition. They must not wait for each other's uploads.
fn overlap_in_a_transaction(zones: &mut Zones) -> Result<()> {
    const TOPIC: &str = "wide";
    const WIDTH: usize = 30;
    const RECORD_BYTES: usize = 50_000;
    zones.create(TOPIC, WIDTH, DISKLESS)?;
    for route in [Route::ById, Route::Unrouted] {
        let seat = seat(zones, Client::Librdkafka, TOPIC, route);
        let mut command = seat.command(Client::Librdkafka)?;
        command.args(["spread", &seat.bootstrap(), TOPIC, &RECORD_BYTES.to_string()]);
        // Without overlap, the wait ends only after uploads have timed out, and their records have crossed zones.
        zones.through_store(WIDTH * RECORD_BYTES, Some(5 * RECORD_BYTES), |_| {
            thread::scope(|scope| {
                let (stall, before) = (zones.cloud.stall(), zones.cloud.counts().parcel_bytes);
                let producer = scope.spawn(|| said(&mut command));
                let overlap =
                    zones.cloud.wait_for_parcel_bytes(before + ((seat.brokers.len() + 1) * RECORD_BYTES) as u64);
                drop(stall);
                producer.join().unwrap().and(overlap)
            })
        })?;
    }
    zones.wait_for_equal_logs(TOPIC)
}

fn write_in_transactions(zones: &mut Zones, route: Route) -> Result<()> {
    const COPIED_RECORDS: usize = 200;
    /// The least that a record takes in a batch.
    const RECORD_BYTES_MIN: usize = 9;
    let mut jobs = start_jobs(zones, route, Duration::from_secs(120))?;
    zones.through_store(jobs.len() * copying::PARTITIONS * COPIED_RECORDS * RECORD_BYTES_MIN, None, |_| {
        feed(&mut jobs, COPIED_RECORDS)?;
        wait_until_copied(&mut jobs, 0)
    })?;
    verify_jobs(zones, &mut jobs)?;
    assert!(jobs.iter().all(|job| job.crashes == 0), "a library reported an error: {jobs:?}");
    CLIENTS.into_iter().try_for_each(|client| zones.ensure_near(&seat(zones, client, "copy", route), ApiKey::Produce))
}
