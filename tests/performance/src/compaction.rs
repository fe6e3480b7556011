//! Compaction of one large partition: records of 100 bytes under random keys, a million keys for each GiB.
//!
//! The log is written under the policy `delete`. The clock runs from the change to `compact` until the server's
//! `cleaner-offset-checkpoint` has reached the active segment.

use std::path::Path;
use std::time::{Duration, Instant};

use anyhow::{Context, Result, ensure};
use ottla_records::builder::{BatchBuilder, BatchOptions};
use ottla_wire::incremental_alter_configs_request::{AlterConfigsResource, AlterableConfig};
use ottla_wire::{IncrementalAlterConfigsRequest, IncrementalAlterConfigsResponse, Message};

use crate::batch;
use crate::connection::{Connection, frame};
use crate::load;
use crate::report::{Figure, Report};
use crate::scenario::{Extent, MIB, settle};
use crate::server::{Server, Whose};

const TIME: Figure = Figure { name: "compaction of a log with a million keys a GiB", unit: "s", goal: "≤ 0.50 ×" };
const PROCESSOR: Figure = Figure { name: "server CPU for that compaction", unit: "s", goal: "" };
const RESIDENT: Figure = Figure { name: "resident at most, with that compaction", unit: "MiB", goal: "≤ 0.25 ×" };
const LEFT: Figure = Figure { name: "log after that compaction", unit: "MiB", goal: "" };

const TOPIC: &str = "table";
const BATCH_BYTES: usize = 64 << 10;
const VALUE_BYTES: usize = 100;
const ALTER_CONFIGS: i16 = 1;
const TOPIC_RESOURCE: i8 = 2;
/// A cleaner that takes longer has given up on the log.
const TIMEOUT: Duration = Duration::from_secs(2 * 60 * 60);

/// Fills a topic and has it compacted.
///
/// # Errors
/// When the server fails, or does not finish.
pub fn measure(whose: Whose, folder: &Path, extent: Extent, report: &mut Report) -> Result<()> {
    let properties =
        ["log.cleaner.backoff.ms=1000", "log.cleaner.min.cleanable.ratio=0", "log.segment.delete.delay.ms=0"];
    let (server, _) = Server::start(whose, folder, &properties.map(str::to_owned))?;
    let mut connection = server.connect()?;
    load::create_topic(&mut connection, TOPIC, 1)?;
    let records = fill(&mut connection, extent.compacted_bytes)?;
    // One later record rolls the last segment.
    set(&mut connection, "segment.ms", "1")?;
    std::thread::sleep(Duration::from_secs(2));
    fill(&mut connection, 1)?;
    settle()?;

    let (meter, began) = (server.meter(report)?, Instant::now());
    set(&mut connection, "cleanup.policy", "compact")?;
    let data = folder.join("data");
    while cleaned(&data) < records {
        ensure!(began.elapsed() < TIMEOUT, "only {} of {records} records are compacted", cleaned(&data));
        std::thread::sleep(Duration::from_millis(50));
    }
    report.push(TIME, whose, began.elapsed().as_secs_f64());
    let cpu = meter.stop(PROCESSOR, report)?;
    report.push(PROCESSOR, whose, cpu.as_secs_f64());
    report.push(RESIDENT, whose, server.peak_resident_bytes()? as f64 / MIB);
    let files = std::fs::read_dir(data.join(format!("{TOPIC}-0")))?.flatten();
    let segments = files.filter(|file| file.path().extension().is_some_and(|suffix| suffix == "log"));
    let left: u64 = segments.filter_map(|file| file.metadata().ok()).map(|facts| facts.len()).sum();
    report.push(LEFT, whose, left as f64 / MIB);
    Ok(())
}

/// Writes at least so many bytes, with the same keys in every run. Returns the number of records.
fn fill(connection: &mut Connection, bytes: u64) -> Result<i64> {
    let keys = ((bytes * 1_000_000) >> 30).max(1);
    let now = batch::now()?;
    let (mut written, mut records, mut random) = (0, 0, 1u64);
    while written < bytes {
        let mut builder = BatchBuilder::new(BatchOptions::default());
        while builder.bytes() < BATCH_BYTES {
            random = random.wrapping_mul(6_364_136_223_846_793_005).wrapping_add(1_442_695_040_888_963_407);
            let key = format!("key-{:010}", (random >> 24) % keys);
            builder.push(now, Some(key.as_bytes()), Some(&[b'v'; VALUE_BYTES]), &[]);
            records += 1;
        }
        let batch = builder.finish().context("finish the batch")?;
        connection.send(&load::produce(TOPIC, 0, 1, &batch)?)?;
        load::produced(connection)?;
        written += batch.len() as u64;
    }
    Ok(records)
}

fn set(connection: &mut Connection, name: &str, value: &str) -> Result<()> {
    let configs = vec![AlterableConfig { name: name.into(), config_operation: 0, value: Some(value.into()) }].into();
    let resource = AlterConfigsResource { resource_type: TOPIC_RESOURCE, resource_name: TOPIC.into(), configs };
    let request = IncrementalAlterConfigsRequest { resources: vec![resource].into(), validate_only: false };
    connection.send(&frame(&request, ALTER_CONFIGS)?)?;
    let response = IncrementalAlterConfigsResponse::from_bytes(connection.receive()?, ALTER_CONFIGS)?;
    let told = response.responses.iter().next().context("an answer for the topic")?;
    ensure!(told.error_code == 0, "set {name}: error {} {:?}", told.error_code, told.error_message);
    Ok(())
}

/// Returns up to which offset the topic is compacted.
fn cleaned(data: &Path) -> i64 {
    let text = std::fs::read_to_string(data.join("cleaner-offset-checkpoint")).unwrap_or_default();
    text.lines().find_map(|line| line.strip_prefix(TOPIC)?.strip_prefix(" 0 ")?.parse().ok()).unwrap_or(0)
}
