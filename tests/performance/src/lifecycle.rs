//! The cost of starting and stopping one node that stores much: a restart after a kill, and a clean stop on a slow disk.

use std::path::Path;
use std::time::{Duration, Instant};

use anyhow::{Context, Result, ensure};
use ottla_test_cluster::Cluster;

use crate::connection::Connection;
use crate::disk::{self, SlowSyncs};
use crate::report::{Figure, Report};
use crate::scenario::{Extent, MIB, settle};
use crate::server::Whose;
use crate::spread::{self, Led};
use crate::{batch, crowd, load};

const SERVING: Figure = Figure { name: "from the start after a kill to serving", unit: "s", goal: "≤ 0.10 ×" };
const READ: Figure = Figure { name: "read from disk meanwhile", unit: "MiB", goal: "" };
const SHARE: Figure = Figure { name: "the same, of the data at rest", unit: "%", goal: "≤ 1 %" };
const STOP: Figure = Figure { name: "clean stop", unit: "s", goal: "≤ 3 s" };
const SYNCS: Figure = Figure { name: "syncs during the stop", unit: "calls", goal: "" };

/// Enough for a server that reads or syncs all logs one after the other.
const TIMEOUT: Duration = Duration::from_secs(900);

/// Fills logs, lets them rest, kills the node and starts it with none of its files cached.
///
/// # Errors
/// When the server fails or has lost records.
pub fn at_rest(whose: Whose, extent: Extent, report: &mut Report) -> Result<()> {
    let (mebibytes, partitions) = (extent.sizes.rest_mib, extent.sizes.rest_partitions);
    let properties = ["log.flush.offset.checkpoint.interval.ms=1000", "log.initial.task.delay.ms=1000"];
    let mut cluster = Cluster::start_with(whose.shape(1, false), |_| properties.map(str::to_owned).to_vec())?;
    let (topics, batch) = (spread::create(&mut cluster, partitions)?, batch::of(256, 1000)?);
    let count = ((mebibytes as usize) << 20).div_ceil(partitions as usize * batch.len());
    for led in &topics {
        let mut connection = Connection::open(&led.address)?;
        for &partition in &led.partitions {
            load::pipeline(&mut connection, &load::produce(&led.topic, partition, -1, &batch)?, count)?;
        }
    }
    let records = || topics.iter().map(Led::end_offsets).sum::<Result<i64>>();
    let written = records()?;
    settle()?;
    std::thread::sleep(Duration::from_secs(4)); // several checkpoints
    cluster.kill_node(1)?;
    disk::evict(cluster.folder())?;

    let began = Instant::now();
    cluster.start_node(1)?;
    while let Err(error) = records() {
        cluster.all_run()?;
        ensure!(began.elapsed() < TIMEOUT, error);
        std::thread::sleep(Duration::from_millis(10));
    }
    topics.iter().try_for_each(Led::write).context("write after the restart")?;
    let (took, read) = (began.elapsed(), disk::read_bytes(cluster.process_ids()[0])? as f64);
    ensure!(records()? == written + i64::from(partitions), "the restart has changed the end offsets");
    report.push(SERVING.with(&format!("{mebibytes} MiB in {partitions} partitions")), whose, took.as_secs_f64());
    report.push(READ, whose, read / MIB);
    report.push(SHARE, whose, 100.0 * read / (count * partitions as usize * batch.len()) as f64);
    Ok(())
}

/// Writes a record to each of many partitions, and measures from SIGTERM to the exit.
///
/// # Errors
/// When the server fails or does not exit cleanly.
pub fn clean_stop(whose: Whose, folder: &Path, extent: Extent, report: &mut Report) -> Result<()> {
    let (partitions, delay_ms) = (extent.sizes.stop_partitions, extent.sizes.sync_delay_ms);
    let goal = if partitions <= 4000 { STOP.goal } else { "≤ 10 s" };
    let figure = Figure { goal, ..STOP }.with(&format!("{partitions} written partitions, syncs of {delay_ms} ms"));
    let syncs = crowd::allow_files_for(whose, partitions, 0).and_then(|()| SlowSyncs::new(folder, delay_ms));
    let Some(syncs) = report.require(figure, syncs) else { return Ok(()) };
    // A periodic sync would do a part of the stop's work in some rounds.
    let properties = |_| vec!["log.flush.offset.checkpoint.interval.ms=3600000".to_owned()];
    let mut cluster = Cluster::formatted(whose.shape(1, false), properties)?;
    cluster.start_node_through(1, |command| syncs.wrap(&command))?;
    let topics = spread::create(&mut cluster, partitions)?;
    settle()?;
    topics.iter().try_for_each(Led::write)?;
    let (before, began) = (syncs.count()?, Instant::now());
    cluster.end_node_within(1, TIMEOUT)?;
    report.push(figure, whose, began.elapsed().as_secs_f64());
    report.push(SYNCS, whose, (syncs.count()? - before) as f64);
    Ok(())
}
