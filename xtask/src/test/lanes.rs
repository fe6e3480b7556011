//! Assigns each test binary to a lane. The binaries of a lane start one after the other, and lanes run in parallel.

use std::collections::VecDeque;
use std::sync::Mutex;

use super::binaries::Binary;
use super::job::Job;
use super::report::Report;

/// Tests that compute for a long time and have no deadlines. An entry is a package, optionally followed by a target.
const BACKGROUND: &[&str] = &["ottla-plan", "ottla-simulation", "ottla-pki --test pki", "ottla-records --test laws"];

/// Tests with short timeouts or bounds on real time. They run while nothing else has normal priority.
const SENSITIVE: &[&str] = &[
    "ottla-cli",
    "ottla-client",
    "ottla-external",
    "ottla-broker",
    "ottla-test-clients --test bad_input",
    "ottla-test-cluster",
    "ottla-test-hostile",
    "ottla-wire-oracle --test any_bytes",
];

/// The slowest suites of the general lane. They start first, so that the run does not end with one busy core.
const SLOWEST: &[&str] = &["ottla-test-clients", "ottla-test-connect", "ottla-test-differential", "ottla-test-local"];

/// All lanes.
#[derive(Default)]
pub struct Lanes {
    /// See [`BACKGROUND`].
    pub background: Lane,
    /// See [`SENSITIVE`].
    pub sensitive: Lane,
    /// The tests that share a control plane. They change its CRDs, so only one binary may run at a time.
    pub api_server: Lane,
    /// The tests that share a Kubernetes. They replace its operator, so only one binary may run at a time.
    pub end_to_end: Lane,
    /// All other tests. Two of these binaries may run at a time.
    pub general: Lane,
}

/// A queue of jobs.
#[derive(Default)]
pub struct Lane(Mutex<VecDeque<Job>>);

impl Lanes {
    /// Distributes `binaries`.
    pub fn of(mut binaries: Vec<Binary>) -> Lanes {
        let lanes = Lanes::default();
        // The console's journeys are among the slowest suites. Compiling the tests has also built the programs.
        lanes.general.push(Job::xtask(&["console", "test", "--no-build"]));
        binaries.sort_by_key(|binary| !is_listed(binary, SLOWEST));
        for binary in binaries {
            if is_listed(&binary, BACKGROUND) {
                lanes.background.push(Job::test(binary).in_background());
            } else if is_listed(&binary, SENSITIVE) {
                lanes.sensitive.push(Job::test(binary));
            } else if is_listed(&binary, &["ottla-test-kubernetes", "ottla-test-monitoring"]) {
                lanes.api_server.push(Job::test(binary));
            } else if binary.package == "ottla-test-end-to-end" {
                let mut job = Job::test(binary);
                // These tests mostly wait for pods.
                job.arguments.push("--test-threads=4".to_owned());
                lanes.end_to_end.push(job);
            } else {
                lanes.general.push(Job::test(binary));
            }
        }
        lanes
    }
}

impl Lane {
    /// Runs jobs until the queue is empty. Several threads may do so at once.
    pub fn run(&self, report: &Report) {
        while let Some(job) = self.pop() {
            report.run(&job);
        }
    }

    fn push(&self, job: Job) {
        self.0.lock().expect("no holder of the lock panics").push_back(job);
    }

    fn pop(&self) -> Option<Job> {
        self.0.lock().expect("no holder of the lock panics").pop_front()
    }
}

fn is_listed(binary: &Binary, list: &[&str]) -> bool {
    list.contains(&binary.package.as_str()) || list.contains(&format!("{} {}", binary.package, binary.target).as_str())
}
