//! `cargo xtask long diskless`: the clients and the faults of the store in full size on six brokers, then every fault of a broker under load.

use std::collections::BTreeSet;
use std::time::{Duration, UNIX_EPOCH};

use anyhow::{Result, ensure};
use ottla_config::Properties;
use ottla_config::broker::tiered::{PREFIX, StoreConfig};
use ottla_harness::http;
use ottla_harness::s3::BUCKET;
use ottla_records::{BatchBuilder, BatchOptions};
use ottla_test_clients::Client;
use ottla_test_clients::share::{self, Member, Mode, Program};
use ottla_test_cluster::copying::{Job, wait_until_copied};
use ottla_test_cluster::leader::{Leader, connect};
use ottla_test_cluster::questions::{self, Acks};
use ottla_test_cluster::{Shape, TIMEOUT, Trouble, Writers, until};
use ottla_vocabulary::{ProducerEpoch, ProducerId, Sequence, Timestamp};
use ottla_wire::ErrorCode;

use super::cloud::Fault;
use super::load::{self, Load, Plan};
use super::zones::{DISKLESS, PATIENT, Zones};
use super::{clients, faults};
use crate::on_s3;

const BROKERS: usize = 6;
const LEDGER: &str = "ledger";
const QUEUE: &str = "jobs";
const QUEUE_BATCH_RECORDS: i64 = 100;

/// 3 MiB/s in all.
const PLAN: Plan = Plan {
    topic: "events",
    partitions: 2 * BROKERS,
    producers: 2 * BROKERS,
    batch_bytes: 64 << 10,
    interval: Duration::from_millis(250),
};

/// The only member of a share group on a diskless topic.
struct Queue<'a> {
    member: Member<'a>,
    leader: Leader,
    produced: i64,
    received: BTreeSet<i64>,
}

impl Queue<'_> {
    fn feed(&mut self) -> Result<()> {
        let (producer_id, producer_epoch) = (ProducerId(1 << 40), ProducerEpoch(0));
        let base_sequence = Sequence(self.produced as i32);
        let mut builder =
            BatchBuilder::new(BatchOptions { producer_id, producer_epoch, base_sequence, ..Default::default() });
        let now = Timestamp(UNIX_EPOCH.elapsed()?.as_millis() as i64);
        for offset in self.produced..self.produced + QUEUE_BATCH_RECORDS {
            builder.push(now, None, Some(share::value(offset).as_bytes()), &[]);
        }
        let batch = builder.finish()?;
        self.produced += QUEUE_BATCH_RECORDS;
        until("the queue takes records", || {
            self.leader.ask(|peer| {
                let (code, _) = questions::produce(peer, QUEUE, 0, Acks::All, &batch)?;
                ensure!(code == ErrorCode::None, "{code}");
                Ok(Some(()))
            })
        })
    }

    fn drain(&mut self) -> Result<()> {
        until("the share group has received every record", || {
            let held = self.member.poll()?;
            self.received.extend(held.iter().map(|(offset, _)| offset));
            if !held.is_empty() {
                self.member.acknowledge(&held, |_| "accept")?;
            }
            Ok(self.received.iter().copied().eq(0..self.produced).then_some(()))
        })
    }
}

#[test]
#[ignore = "takes minutes: cargo xtask long diskless"]
fn six_brokers_lose_nothing_and_leave_no_parcel() {
    let properties = [&PATIENT[..], &clients::PROPERTIES, &share::PROPERTIES].concat();
    Zones::run(Shape::Combined(BROKERS as i32), &properties, run);
}

fn run(zones: &mut Zones) -> Result<()> {
    let written = clients::write_idempotently(zones, 2000)?;
    println!("diskless: three libraries wrote {written} records to plain, tiered and compacted topics");

    for (topic, partitions) in [(PLAN.topic, PLAN.partitions), (LEDGER, BROKERS), (QUEUE, 1)] {
        zones.create(topic, partitions, DISKLESS)?;
    }
    let brokers = zones.cluster.brokers();
    let settings = [("share.auto.offset.reset", "earliest"), ("share.delivery.count.limit", "10")];
    until("the group is configured", || share::configure(&mut connect(&brokers[&1])?, QUEUE, &settings).map(Some))?;
    let program = Program::start(Client::Java, &zones.bootstrap())?;
    let (member, leader) = (program.join(QUEUE, QUEUE, Mode::Explicit)?, Leader::of(brokers.clone(), QUEUE, 0));
    let mut queue = Queue { member, leader, produced: 0, received: BTreeSet::new() };
    let mut jobs = clients::start_jobs(zones, Duration::from_secs(6))?;
    let load = Load::start(&brokers, PLAN)?;
    let writers = Writers::start(&brokers, LEDGER, &Vec::from_iter(0..BROKERS));

    let left_behind = inject_faults(zones, (&load, &writers), &mut jobs, &mut queue)?;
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
) -> Result<BTreeSet<String>> {
    let mut under_load = |what: String, zones: &mut Zones, inject: &dyn Fn(&mut Zones) -> Result<()>| {
        clients::feed(jobs, 1000)?;
        queue.feed()?;
        inject(zones).map_err(|error| error.context(what.clone()))?;
        queue.drain()?;
        wait_until_copied(jobs, 0)?;
        faults::wait_for_saving(zones, load)?;
        println!("{what} is over");
        anyhow::Ok(())
    };
    under_load("switching".to_owned(), zones, &|zones| faults::switch_twice(zones, load))?;
    let store_faults = [Fault::Silent, Fault::Refusing, Fault::Emptied];
    for fault in store_faults {
        under_load(format!("{fault:?}"), zones, &|zones| faults::outlast(zones, load, fault))?;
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
