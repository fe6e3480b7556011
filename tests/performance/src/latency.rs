//! The latency of small produces at a fixed rate, with one request in flight.

use std::time::{Duration, Instant, UNIX_EPOCH};

use anyhow::Result;

use crate::connection::Connection;
use crate::report::{Caveat, Figure, Report};
use crate::scenario::{Extent, settle};
use crate::server::Whose;
use crate::statistics::quantile;
use crate::{batch, load, steady};

/// The name of the topic that most scenarios probe.
pub const TOPIC: &str = "tail";

const FIRST: Figure = Figure { name: "first produce to a partition", unit: "ms", goal: "" };
const TAIL: Figure = Figure { name: "p99 of a 1 KiB produce", unit: "ms", goal: "≤ 1 ×; ≤ 1.5 × the floor" };

/// A produce that is this late ends the measurement, and its latency is the result.
const TIMEOUT: Duration = Duration::from_secs(3);
/// The number of slow samples that are printed: at the default sizes, all above the p99.
const SHOWN: usize = 30;

/// A producer of 1 KiB records whose server has been warmed up.
pub struct Probe {
    connection: Connection,
    frame: Vec<u8>,
    rate: u32,
    first: Duration,
    caveat: Option<Caveat>,
}

/// The result of a measurement.
#[derive(Clone, Copy)]
pub struct Tail {
    /// The 99th percentile.
    pub p99_ms: f64,
    /// The number of produces.
    pub count: usize,
    /// Why the result must not be compared.
    pub caveat: Option<Caveat>,
}

/// One produce. Both times count from when it was due, so a stall also counts against the produces that it holds up.
struct Sample {
    position: u32,
    sent: Duration,
    answered: Duration,
}

/// Reports the first produce to [`TOPIC`], and the p99 once the server is warm and calm.
///
/// # Errors
/// When the server fails or refuses something.
pub fn measure(whose: Whose, address: &str, processes: &[u32], extent: Extent, report: &mut Report) -> Result<()> {
    let mut probe = Probe::warm(address, TOPIC, 0, processes, extent)?;
    report.push(FIRST, whose, probe.first.as_secs_f64() * 1e3);
    report.repeat(extent.repetitions, |report| {
        let tail = probe.tail("calm", extent.seconds)?;
        report.push_with(at_rate(TAIL, extent), whose, tail.p99_ms, tail.caveat);
        Ok(())
    })
}

/// Returns the figure with the rate of the produces in its name.
pub fn at_rate(figure: Figure, extent: Extent) -> Figure {
    figure.with(&format!("at {}/s", extent.sizes.produce_rate))
}

impl Probe {
    /// Produces without a pause until the processes are steady, and lets them settle.
    ///
    /// # Errors
    /// When the server fails or refuses something.
    pub fn warm(address: &str, topic: &str, partition: i32, processes: &[u32], extent: Extent) -> Result<Probe> {
        let frame = load::produce(topic, partition, -1, &batch::of(0, 1024)?)?;
        let mut connection = Connection::open(address)?;
        let began = Instant::now();
        load::pipeline(&mut connection, &frame, 1)?;
        let (first, rate, mut capacity) = (began.elapsed(), extent.sizes.produce_rate, 0.0);
        let caveat = steady::warm(processes, extent, || {
            let (began, mut count) = (Instant::now(), 0);
            while began.elapsed() < steady::STEP {
                load::pipeline(&mut connection, &frame, 1)?;
                count += 1;
            }
            capacity = count as f64 / began.elapsed().as_secs_f64();
            Ok(count)
        })?;
        println!("  capacity: {capacity:.0} produces a second");
        let caveat = (capacity < 2.0 * f64::from(rate)).then_some(Caveat::Overloaded).or(caveat);
        settle()?;
        std::thread::sleep(Duration::from_secs(1)); // for the background work that the warm-up has caused
        connection.limit(TIMEOUT)?;
        Ok(Probe { connection, frame, rate, first, caveat })
    }

    /// Measures for some seconds, and prints the slowest samples under a title.
    ///
    /// # Errors
    /// When the server fails or refuses something.
    pub fn tail(&mut self, title: &str, seconds: u64) -> Result<Tail> {
        let (interval, count) = (Duration::from_secs(1) / self.rate, u32::try_from(seconds)? * self.rate);
        let mut samples = Vec::with_capacity(count as usize);
        println!("  {title}: {count} produces from Unix time {:.3}", UNIX_EPOCH.elapsed()?.as_secs_f64());
        let began = Instant::now();
        for position in 0..count {
            let due = began + interval * position;
            std::thread::sleep(due.saturating_duration_since(Instant::now()));
            let sent = due.elapsed();
            let outcome = load::pipeline(&mut self.connection, &self.frame, 1);
            let answered = due.elapsed();
            if TIMEOUT <= answered {
                println!("    gave up at produce {position}");
                // A late response must not be taken for that of the next measurement.
                self.connection = self.connection.reopen()?;
                self.connection.limit(TIMEOUT)?;
                let (p99_ms, count) = (answered.as_secs_f64() * 1e3, samples.len() + 1);
                return Ok(Tail { p99_ms, count, caveat: Some(Caveat::Overloaded) });
            }
            outcome?;
            samples.push(Sample { position, sent, answered });
        }
        samples.sort_by_key(|sample| sample.answered);
        let sorted: Vec<f64> = samples.iter().map(|sample| sample.answered.as_secs_f64() * 1e3).collect();
        let queued = samples.iter().filter(|sample| interval < sample.sent).count();
        let caveat = (samples.len() < 2 * queued).then_some(Caveat::Overloaded).or(self.caveat);
        print_slowest(&mut samples[sorted.len().saturating_sub(SHOWN)..], interval);
        Ok(Tail { p99_ms: quantile(&sorted, 0.99), count: sorted.len(), caveat })
    }
}

/// Prints a line for each run of consecutive samples, which is usually one stall.
fn print_slowest(slowest: &mut [Sample], interval: Duration) {
    slowest.sort_by_key(|sample| sample.position);
    for run in slowest.chunk_by(|one, next| one.position + 1 == next.position) {
        let worst = run.iter().max_by_key(|sample| sample.answered).expect("a run is not empty");
        let (first, at) = (run[0].position, (interval * run[0].position).as_secs_f64());
        let (count, took, late) = (run.len(), worst.answered, worst.sent);
        println!("    {count} slow from #{first} at {at:.3} s: up to {took:.2?}, of which {late:.2?} before sending");
    }
}
