//! `cargo xtask long diskless`: the clients and the faults of the store on six brokers, then every fault of a broker under load.

use std::collections::BTreeSet;
use std::time::{Duration, Instant};

use anyhow::{Result, ensure};
use ottla_config::Properties;
use ottla_config::broker::tiered::{PREFIX, StoreConfig};
use ottla_harness::http;
use ottla_harness::s3::BUCKET;
use ottla_test_clients::{Client, share};
use ottla_test_cluster::copying::{self, Job, wait_until_copied};
use ottla_test_cluster::{Shape, TIMEOUT, Trouble, Writers, until};

use super::cloud::Fault;
use super::load::{self, Load, Plan};
use super::queue::{self, Queue};
use super::seat::Route;
use super::streams::{self, Streams};
use super::zones::{DISKLESS, PATIENT, Zones};
use super::{clients, faults};
use crate::on_s3;

const BROKERS: usize = 6;
/// The default. Six brokers and ten clients on two cores miss the shorter sessions of other tests.
const SESSIONS: &str = "broker.session.timeout.ms=9000";
const LEDGER: &str = "ledger";

/// About 3 MiB/s in all. Each partition has a producer in each zone.
const PLAN: Plan = Plan {
    topic: "events",
    partitions: BROKERS,
    producers: 3 * BROKERS,
    routes: &[Route::ById, Route::Unrouted, Route::ByListener, Route::Unrouted, Route::ByAddress],
    batch_bytes: 64 << 10,
    interval: Duration::from_millis(400),
};

#[test]
#[ignore = "takes minutes: cargo xtask long diskless"]
fn six_brokers_lose_nothing_and_leave_no_parcel() {
    let properties = [&PATIENT[..], &clients::PROPERTIES, &share::PROPERTIES, &[SESSIONS]].concat();
    Zones::run(Shape::Combined(BROKERS as i32), &properties, run);
}

fn run(zones: &mut Zones) -> Result<()> {
    let written = clients::write_idempotently(zones, [Route::Unrouted; 3], 30)?
        + clients::write_idempotently(zones, clients::ROUTED, 30)?;
    println!("diskless: three libraries wrote {written} records to plain, tiered and compacted topics, routed and not");

    for (topic, partitions) in [(PLAN.topic, PLAN.partitions), (LEDGER, BROKERS)] {
        zones.create(topic, partitions, DISKLESS)?;
    }
    let brokers = zones.cluster.brokers();
    let programs = queue::start_programs(zones, &[Client::Java])?;
    let mut queue = Queue::join(zones, &programs)?;
    let mut jobs = clients::start_jobs(zones, Route::ById, Duration::from_secs(6))?;
    let mut streams = Streams::start(zones)?;
    let load = Load::start(zones, PLAN)?;
    let writers = Writers::start(&brokers, LEDGER, &Vec::from_iter(0..BROKERS));

    let left_behind = inject_faults(zones, (&load, &writers), &mut jobs, &mut queue, &mut streams)?;
    let streamed = streams.verify(zones)?;
    println!(
        "diskless: three routed libraries wrote {streamed} records, and each read them once, in order and without a reset"
    );
    clients::verify_jobs(zones, &mut jobs)?;
    let written = writers.end()?;
    let records = load.verify(zones)? + load::verify(zones, LEDGER, BROKERS, &written)?;
    let [copied, aborted] = [Job::total, Job::aborted].map(|count| jobs.iter().map(count).sum::<usize>());
    println!(
        "diskless: {records} records are where they were acknowledged, {copied} were copied once ({aborted} aborted), \
         and a share group received all {}",
        queue.produced
    );
    drop(jobs);
    let swept = wait_for_empty_bucket(zones, &left_behind)?;
    println!("diskless: no parcel is left; the sweep deleted {swept} of stopped brokers");
    Ok(())
}

/// Returns the parcels that existed after the last fault, of which some have lost their writer.
fn inject_faults(
    zones: &mut Zones,
    (load, writers): (&Load, &Writers),
    jobs: &mut [Job],
    queue: &mut Queue<'_>,
    streams: &mut Streams,
) -> Result<BTreeSet<String>> {
    let outputs = jobs.iter().map(|job| copying::topics(job.copier())[1].clone());
    let switched = Vec::from_iter(outputs.chain([streams::TOPIC.to_owned()]));
    let mut under_load = |what: String, zones: &mut Zones, inject: &dyn Fn(&mut Zones) -> Result<()>| {
        let began = Instant::now();
        clients::feed(jobs, 1000)?;
        queue.feed()?;
        inject(zones).map_err(|error| error.context(what.clone()))?;
        queue.drain()?;
        wait_until_copied(jobs, 0)?;
        streams.catch_up()?;
        faults::wait_for_saving(zones, load)?;
        println!("{what} is over after {:.0?}", began.elapsed());
        anyhow::Ok(())
    };
    let store_faults = [Fault::Silent, Fault::Refusing, Fault::Emptied];
    for fault in store_faults {
        under_load(format!("{fault:?}"), zones, &|zones| faults::outlast(zones, load, fault, |_| Ok(())))?;
    }
    // This follows the faults of the store, because clients return to their stand-ins only when they next ask for metadata.
    for (what, is_diskless) in [("switching off", false), ("switching on", true)] {
        under_load(what.to_owned(), zones, &|zones| {
            switched.iter().try_for_each(|topic| zones.switch(topic, is_diskless))?;
            faults::switch_twice(zones, load)
        })?;
    }
    for (turn, trouble) in Trouble::ALL.into_iter().enumerate() {
        let befall = |zones: &mut Zones| trouble.befall(&mut zones.cluster, writers, LEDGER, turn % BROKERS);
        under_load(format!("{trouble:?}"), zones, &befall)?;
    }
    let (of_store, of_brokers) = (store_faults.len(), Trouble::ALL.len());
    println!("diskless: the saving returned after {of_store} faults of the store and {of_brokers} of brokers");
    parcels(zones)
}

/// Waits until the running brokers have deleted their parcels. The others are due after two hours, so it moves them to the
/// folder of an earlier hour, and waits for the sweep. Returns their number.
fn wait_for_empty_bucket(zones: &Zones, left_behind: &BTreeSet<String>) -> Result<usize> {
    let orphans = until("running brokers have deleted their parcels", || {
        Ok(Some(parcels(zones)?).filter(|parcels| parcels.is_subset(left_behind)))
    })?;
    ensure!(!orphans.is_empty(), "the kills left no parcel behind, so the sweep is not tested");
    let folders = BTreeSet::from_iter(orphans.iter().map(|key| key.rsplit_once('/').unwrap().0));
    for folder in folders {
        let (parent, hour) = folder.rsplit_once('/').unwrap();
        let earlier = hour.parse::<u32>()? - 24;
        let path = format!("/buckets/{BUCKET}/{parent}/{earlier}?mv.from=/buckets/{BUCKET}/{folder}");
        let (status, body) = http::call(&zones.server.filer, "POST", &path, "", TIMEOUT)?;
        ensure!(status < 300, "move {folder}: {status} {body}");
    }
    until("the sweep has deleted the other parcels", || Ok(parcels(zones)?.is_empty().then_some(())))?;
    Ok(orphans.len())
}

/// Returns the keys of all parcels in the bucket.
#[tokio::main(flavor = "current_thread")]
async fn parcels(zones: &Zones) -> Result<BTreeSet<String>> {
    let properties = Properties::parse(&on_s3(zones.server.port, "").join("\n"))?;
    let store = ottla_objects::open(&StoreConfig::read(&properties, PREFIX, &mut Vec::new()).unwrap())?;
    let mut keys = BTreeSet::new();
    for cluster in store.list("tiered").await? {
        for hour in store.list(&format!("tiered/{cluster}/parcels")).await? {
            let folder = format!("tiered/{cluster}/parcels/{hour}");
            keys.extend(store.list(&folder).await?.iter().map(|name| format!("{folder}/{name}")));
        }
    }
    Ok(keys)
}
