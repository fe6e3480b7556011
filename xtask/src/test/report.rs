//! Prints the output of each job when it ends, and finally where the time went and what failed.

use std::cmp::Reverse;
use std::sync::{Mutex, MutexGuard};
use std::time::{Duration, Instant};

use anyhow::{Result, ensure};

use super::job::{Job, Running, TICK};

/// The number of jobs in the table of times.
const JOBS_SHOWN: usize = 25;

/// The results so far. All lanes share it.
#[derive(Default)]
pub struct Report(Mutex<Results>);

#[derive(Default)]
struct Results {
    phases: Vec<Timing>,
    jobs: Vec<Timing>,
    failures: Vec<String>,
}

struct Timing {
    name: String,
    wall: Duration,
    cpu: Duration,
}

impl Report {
    /// Runs `work`, and records its duration and the CPU time of the whole machine.
    pub fn phase<T>(&self, name: &str, work: impl FnOnce() -> T) -> T {
        println!("══ {name}");
        let (began, busy) = (Instant::now(), machine_cpu_time());
        let result = work();
        let cpu = machine_cpu_time().saturating_sub(busy);
        self.results().phases.push(Timing { name: name.to_owned(), wall: began.elapsed(), cpu });
        result
    }

    /// Runs a job, and returns whether it succeeded.
    pub fn run(&self, job: &Job) -> bool {
        println!("── {}: started", job.name);
        match job.start() {
            Ok(running) => self.wait(running),
            Err(error) => {
                self.fail(&job.name, &format!("{error:#}"));
                false
            }
        }
    }

    /// Waits for a job, and returns whether it succeeded.
    pub fn wait(&self, running: Running) -> bool {
        let name = running.name.clone();
        let finished = match running.wait() {
            Ok(finished) => finished,
            Err(error) => {
                self.fail(&name, &format!("{error:#}"));
                return false;
            }
        };
        let (wall, cpu) = (finished.wall, finished.cpu);
        let heading = format!("── {name}: ended after {} s, with {} s of CPU time", wall.as_secs(), cpu.as_secs());
        // A single call, so that other threads cannot print in between.
        println!("{heading}\n{}", finished.output.trim_matches('\n'));
        if !finished.status.success() {
            self.fail(&name, &finished.status.to_string());
        }
        self.results().jobs.push(Timing { name, wall, cpu });
        finished.status.success()
    }

    /// Records a failure.
    pub fn fail(&self, name: &str, reason: &str) {
        println!("── FAILED: {name} ({reason})");
        self.results().failures.push(format!("{name}  # {reason}"));
    }

    /// Prints the times.
    ///
    /// # Errors
    /// When anything failed. The error lists the failures.
    pub fn finish(&self) -> Result<()> {
        let mut results = self.results();
        print_times("phase (CPU time of the whole machine)", &results.phases);
        results.jobs.sort_by_key(|job| Reverse(job.cpu));
        results.jobs.truncate(JOBS_SHOWN);
        print_times("job (CPU time without that of Kubernetes)", &results.jobs);
        ensure!(results.failures.is_empty(), "these steps failed:\n  {}", results.failures.join("\n  "));
        Ok(())
    }

    fn results(&self) -> MutexGuard<'_, Results> {
        self.0.lock().expect("no holder of the lock panics")
    }
}

fn print_times(title: &str, timings: &[Timing]) {
    println!("\nwall s   CPU s  {title}");
    for Timing { name, wall, cpu } in timings {
        println!("{:6}  {:6}  {name}", wall.as_secs(), cpu.as_secs());
    }
}

/// Returns the time that all cores have spent in user and kernel mode since boot.
fn machine_cpu_time() -> Duration {
    let stat = std::fs::read_to_string("/proc/stat").unwrap_or_default();
    // The file starts with `cpu USER NICE SYSTEM`.
    let ticks: u64 = stat.split_whitespace().skip(1).take(3).filter_map(|field| field.parse::<u64>().ok()).sum();
    TICK.mul_f64(ticks as f64)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_failed_job_fails_the_run_even_if_later_ones_succeed() {
        let report = Report::default();
        assert!(!report.run(&Job::cargo(&["--no-such-option"])));
        assert!(report.run(&Job::cargo(&["--version"])));
        let error = report.finish().unwrap_err().to_string();
        assert!(error.contains("cargo --no-such-option") && !error.contains("--version"), "{error}");
    }
}
