//! Warms servers up until the CPU time of a workload has stopped falling.

use std::time::{Duration, Instant};

use anyhow::Result;

use crate::profile;
use crate::report::Caveat;
use crate::scenario::Extent;

/// The length of a step, for workloads that run for a given time.
pub const STEP: Duration = Duration::from_secs(1);

/// A step may write a few hundred megabytes, so more steps could fill the disk.
const STEPS_MAX: usize = 90;

/// The share of CPU time that counts as noise.
const TOLERANCE: f64 = 0.1;

/// The CPU time of one step.
#[derive(Clone, Copy)]
struct Cost {
    seconds_per_unit: f64,
    /// The share of a JVM's compiler threads. While they have a backlog, the cost can be both high and flat.
    compiling: f64,
}

/// Repeats `step`, which returns its number of requests or bytes, until the processes are steady. Returns a caveat if time
/// runs out first.
///
/// # Errors
/// When a step fails or a process has ended.
pub fn warm(processes: &[u32], extent: Extent, mut step: impl FnMut() -> Result<usize>) -> Result<Option<Caveat>> {
    let (began, mut costs) = (Instant::now(), Vec::new());
    loop {
        let before = (profile::total(processes)?, compiler_time(processes));
        let units = step()?;
        let seconds = (profile::total(processes)? - before.0).as_secs_f64().max(f64::EPSILON);
        // A JVM ends idle compiler threads, whose time then disappears.
        let compiling = compiler_time(processes).saturating_sub(before.1).as_secs_f64() / seconds;
        costs.push(Cost { seconds_per_unit: seconds / units as f64, compiling });
        if is_steady(&costs) {
            println!("  steady after {} steps, {:.1?}", costs.len(), began.elapsed());
            return Ok(None);
        }
        if costs.len() == STEPS_MAX || extent.sizes.warm_up_seconds <= began.elapsed().as_secs() {
            println!(
                "  not steady after {} steps, {:.1?}; compiling takes {:.0} %",
                costs.len(),
                began.elapsed(),
                compiling * 100.0
            );
            return Ok(Some(Caveat::NotSteady));
        }
    }
}

/// Takes a measurement, and also returns whether the JIT compilers were quiet meanwhile.
///
/// # Errors
/// When the measurement fails or a process has ended.
pub fn watch<T>(processes: &[u32], measure: impl FnOnce() -> Result<T>) -> Result<(T, bool)> {
    let total_before = profile::total(processes)?;
    let compiling_before = compiler_time(processes);
    let measured = measure()?;
    let compiling = compiler_time(processes).saturating_sub(compiling_before);
    Ok((measured, compiling <= (profile::total(processes)? - total_before).mul_f64(TOLERANCE)))
}

fn is_steady(costs: &[Cost]) -> bool {
    costs.last_chunk::<3>().is_some_and(|recent| {
        let last = recent[2].seconds_per_unit;
        recent.iter().all(|cost| (1.0 - TOLERANCE) * cost.seconds_per_unit <= last)
            && recent.iter().map(|cost| cost.compiling).sum::<f64>() / 3.0 < TOLERANCE
    })
}

/// Returns the CPU time of the running JIT compiler threads.
fn compiler_time(processes: &[u32]) -> Duration {
    let threads = processes.iter().flat_map(|id| std::fs::read_dir(format!("/proc/{id}/task"))).flatten().flatten();
    let ticks = threads.filter_map(|thread| {
        let stat = std::fs::read_to_string(thread.path().join("stat")).ok()?;
        // Linux cuts "C2 CompilerThread0" to 15 bytes. User and system time are fields 14 and 15 of proc(5).
        let fields = stat.split_once(" CompilerThre) ")?.1.split(' ');
        fields.skip(11).take(2).map(|field| field.parse::<u64>().ok()).sum::<Option<u64>>()
    });
    Duration::from_millis(10 * ticks.sum::<u64>())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_server_is_steady_when_its_cost_is_flat_and_it_has_stopped_compiling() {
        let check = |costs: &[f64], compiling| {
            is_steady(&costs.iter().map(|&seconds_per_unit| Cost { seconds_per_unit, compiling }).collect::<Vec<_>>())
        };
        assert!(check(&[400.0, 105.0, 98.0, 100.0], 0.02));
        assert!(!check(&[100.0, 100.0], 0.0));
        assert!(!check(&[116.0, 108.0, 100.0], 0.0));
        assert!(!check(&[400.0, 400.0, 400.0], 0.4));
    }
}
