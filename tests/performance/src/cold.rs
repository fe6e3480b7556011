//! Produce latency while consumers read old records from a slow disk. The disk is a throttled loop device, which needs root.

use std::path::Path;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::{Duration, Instant};

use anyhow::{Result, ensure};
use ottla_harness::volume::Volume;

use crate::disk;
use crate::latency::{self, Probe, at_rate};
use crate::report::{Figure, Report};
use crate::scenario::{Extent, consume_through};
use crate::server::{Server, Whose};
use crate::{batch, load, steady};

const CALM: Figure = Figure { name: "p99 of a 1 KiB produce without readers", unit: "ms", goal: "" };
const BESIDE: Figure = Figure { name: "p99 beside four cold readers", unit: "ms", goal: "≤ 5 ms" };
const RATIO: Figure = Figure { name: "the same against calm", unit: "×", goal: "" };
const RATE: Figure = Figure { name: "consumed by the four readers", unit: "MB/s", goal: "" };

const TOPIC: &str = "cold";
/// Each reader has its own partition, so that none finds what another has loaded.
const READERS: i32 = 4;

/// Measures produces to the same disk, without and with the readers.
///
/// # Errors
/// When the server fails or refuses something.
pub fn measure(whose: Whose, folder: &Path, extent: Extent, report: &mut Report) -> Result<()> {
    let (mebibytes, rate) = (extent.sizes.cold_mib, extent.sizes.disk_mb_per_second);
    let beside = BESIDE.with(&format!("disk of {rate} MB/s"));
    // The image is sparse. The additional room is for the warm-up.
    let Some(volume) = report.require(beside, Volume::mount(folder, 2 * mebibytes + 2048)) else { return Ok(()) };
    let Some(throttle) = report.require(beside, disk::throttle(volume.path(), rate * 1_000_000)) else { return Ok(()) };
    let (server, _) = Server::start(whose, volume.path(), &[])?;
    let (mut connection, batch, process) = (server.connect()?, batch::of(16, 1000)?, server.process_id());
    load::create_topic(&mut connection, latency::TOPIC, 1)?;
    load::create_topic(&mut connection, TOPIC, READERS)?;
    let count = ((mebibytes as usize) << 20) / READERS as usize / batch.len();
    for partition in 0..READERS {
        load::pipeline(&mut connection, &load::produce(TOPIC, partition, -1, &batch)?, count)?;
    }
    let fetching = steady::warm(&[process], extent, || consume_through(&server, TOPIC))?;
    throttle.add(process)?;
    let mut probe = Probe::warm(server.bootstrap(), latency::TOPIC, 0, &[process], extent)?;
    report.repeat(extent.repetitions, |report| {
        let calm = probe.tail("calm", extent.seconds)?;

        let (is_over, before, began) = (&AtomicBool::new(false), disk::read_bytes(process)?, Instant::now());
        let (server, data) = (&server, &volume.path().join("data"));
        let (tail, bytes) = std::thread::scope(|scope| {
            let readers: Vec<_> =
                (0..READERS).map(|index| scope.spawn(move || replay(server, data, index, is_over))).collect();
            std::thread::sleep(Duration::from_millis(500)); // until the files are evicted
            let tail = probe.tail("beside cold readers", extent.seconds);
            is_over.store(true, Ordering::Relaxed);
            let bytes = readers.into_iter().map(|reader| reader.join().expect("a reader does not panic"));
            anyhow::Ok((tail?, bytes.sum::<Result<u64>>()?))
        })?;
        let read = disk::read_bytes(process)? - before;
        ensure!(bytes / 2 < read, "the reads were not cold: {read} of {bytes} bytes came from the disk");
        report.push_with(at_rate(CALM, extent), whose, calm.p99_ms, calm.caveat);
        report.push_with(beside, whose, tail.p99_ms, tail.caveat.or(fetching));
        report.push_with(RATIO, whose, tail.p99_ms / calm.p99_ms, tail.caveat.or(calm.caveat).or(fetching));
        report.push(RATE, whose, bytes as f64 / 1e6 / began.elapsed().as_secs_f64());
        Ok(())
    })
}

/// Evicts and reads a partition repeatedly until the measurement is over. Returns the bytes read.
fn replay(server: &Server, data: &Path, partition: i32, is_over: &AtomicBool) -> Result<u64> {
    let mut connection = server.connect()?;
    let end = load::end_offset(&mut connection, TOPIC, partition)?;
    let (mut offset, mut total) = (end, 0);
    while !is_over.load(Ordering::Relaxed) {
        if offset == end {
            disk::evict(&data.join(format!("{TOPIC}-{partition}")))?;
            offset = 0;
        }
        connection.send(&load::fetch(TOPIC, partition, offset)?)?;
        let (bytes, next) = load::fetched(&mut connection)?;
        (offset, total) = (next.max(offset), total + bytes as u64);
    }
    Ok(total)
}
