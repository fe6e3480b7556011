//! Prints the output of each job when it ends, and finally where the time went and what failed.

use std::cmp::Reverse;
use std::sync::{Mutex, MutexGuard};
use std::time::{Duration, Instant};

use anyhow::{Result, ensure};

use super::job::{Job, Running, TICK};

/// The number of jobs in the table of times.
const JOBS_SHOWN: usize = 25;

/// The number of lines that are repeated from the end of a failed job's output, where test runners list their failures.
const LINES_REPEATED: usize = 80;

/// The most panics that are listed under a failed job, and the most characters of each.
const PANICS_LISTED: usize = 5;
const PANIC_CHARS_MAX: usize = 400;

/// The results so far. All lanes share it.
#[derive(Default)]
pub struct Report(Mutex<Results>);

#[derive(Default)]
struct Results {
    phases: Vec<Timing>,
    jobs: Vec<Timing>,
    tests_passed: usize,
    failures: Vec<String>,
    /// The end of each failed job's output, under a heading.
    excerpts: Vec<String>,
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
        let name = job.name.clone();
        let finished = match job.start().and_then(Running::wait) {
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
            self.fail(&name, &format!("{}{}", finished.status, panics(&finished.output)));
            let lines: Vec<&str> = finished.output.lines().filter(|line| !line.trim().is_empty()).collect();
            let end = lines[lines.len().saturating_sub(LINES_REPEATED)..].join("\n  │ ");
            self.results().excerpts.push(format!("── {name} ended with:\n  │ {end}"));
        }
        self.results().tests_passed += count_passed(&finished.output);
        self.results().jobs.push(Timing { name, wall, cpu });
        finished.status.success()
    }

    /// Returns the number of Rust tests in the binaries that have passed.
    pub fn tests_passed(&self) -> usize {
        self.results().tests_passed
    }

    /// Records a failure.
    pub fn fail(&self, name: &str, reason: &str) {
        println!("── FAILED: {name} ({reason})");
        self.results().failures.push(format!("{name}  # {reason}"));
    }

    /// Prints the times, and once more why jobs failed, because CI services often keep only the end of a log.
    ///
    /// # Errors
    /// When anything failed. The error lists the failures.
    pub fn finish(&self) -> Result<()> {
        let mut results = self.results();
        print_times("phase (CPU time of the whole machine)", &results.phases);
        results.jobs.sort_by_key(|job| Reverse(job.cpu));
        results.jobs.truncate(JOBS_SHOWN);
        print_times("job (CPU time without that of Kubernetes)", &results.jobs);
        for excerpt in &results.excerpts {
            println!("\n{excerpt}");
        }
        ensure!(results.failures.is_empty(), "these steps failed:\n  {}", results.failures.join("\n  "));
        Ok(())
    }

    fn results(&self) -> MutexGuard<'_, Results> {
        self.0.lock().expect("no holder of the lock panics")
    }
}

fn count_passed(output: &str) -> usize {
    let count = |line: &str| line.strip_prefix("test result: ok. ")?.split(' ').next()?.parse::<usize>().ok();
    output.lines().filter_map(count).sum()
}

/// Returns one indented line for each panic in a test's output, with its thread, its place and the start of its message.
fn panics(output: &str) -> String {
    let pairs = output.lines().zip(output.lines().skip(1)).filter(|(line, _)| line.contains(" panicked at "));
    let line = |(place, message)| format!("\n    {place} {message}").chars().take(PANIC_CHARS_MAX).collect::<String>();
    pairs.take(PANICS_LISTED).map(line).collect()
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
    fn a_panic_is_listed_with_its_message() {
        let output = "test a ... FAILED\n\nthread 'a' (7) panicked at a.rs:1:5:\nno leader\nstack backtrace:\n";
        assert_eq!(panics(output), "\n    thread 'a' (7) panicked at a.rs:1:5: no leader");
    }

    #[test]
    fn a_failed_job_fails_the_run_even_if_later_ones_succeed() {
        let report = Report::default();
        assert!(!report.run(&Job::cargo(&["--no-such-option"])));
        assert!(report.run(&Job::cargo(&["--version"])));
        let error = report.finish().unwrap_err().to_string();
        assert!(error.contains("cargo --no-such-option") && !error.contains("--version"), "{error}");
        let excerpts = &report.results().excerpts;
        assert!(matches!(&excerpts[..], [one] if one.contains("unexpected argument")), "{excerpts:?}");
    }
}
