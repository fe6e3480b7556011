//! Assigns each test binary to a lane. The binaries of a lane start one after the other, and lanes run in parallel.

use std::collections::VecDeque;
use std::sync::Mutex;

use anyhow::Result;

use super::binaries::{self, Binary};
use super::job::Job;
use super::needs::Need;
use super::report::Report;
use super::selection::Selection;
use crate::console;

/// Tests that compute for a long time and have no deadlines, by the start of their paths.
const BACKGROUND: &[&str] = &["operator/plan/", "broker/simulation/", "operator/pki/", "lib/core/records/records"];

/// Tests with short timeouts or bounds on real time. They run while nothing else has normal priority.
const SENSITIVE: &[&str] = &[
    "cli/",
    "lib/client/",
    "broker/external/",
    "broker/program/",
    "tests/clients/bad_input",
    "tests/cluster/",
    "tests/hostile/",
    "tests/local/restart",
    "tests/wire-oracle/any_bytes",
];

/// The slowest suites of the general lane. They start first, so that the run does not end with one busy core.
const SLOWEST: &[&str] = &["tests/clients/", "tests/connect/", "tests/differential/", "tests/local/"];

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
    /// Distributes the selected tests of `binaries`, the examples in doc comments, and the console's journeys.
    pub fn of(mut binaries: Vec<Binary>, selection: &mut Selection) -> Result<Lanes> {
        let lanes = Lanes::default();
        if selection.admits_step("examples") {
            lanes.background.push(binaries::documentation_tests(&["--workspace"]).in_background());
        }
        // The console's journeys are among the slowest suites. Compiling the tests has also built the programs.
        let mut journeys = console::journeys()?;
        journeys.retain(|file| selection.admits_step(&format!("journeys/{file}")));
        if !journeys.is_empty() {
            let mut job = Job::xtask(&["console", "test", "--no-build"]);
            job.arguments.extend(journeys);
            lanes.general.push(job);
        }
        binaries.sort_by_key(|binary| !is_listed(&binary.prefix(), SLOWEST));
        for binary in binaries {
            let path = binary.prefix();
            let Some((mut job, needs)) = selection.job(binary)? else { continue };
            if needs.contains(&Need::Kubernetes) {
                // These tests mostly wait for pods.
                job.arguments.push("--test-threads=4".to_owned());
                lanes.end_to_end.push(job);
            } else if needs.contains(&Need::ApiServer) {
                lanes.api_server.push(job);
            } else if is_listed(&path, BACKGROUND) {
                lanes.background.push(job.in_background());
            } else if is_listed(&path, SENSITIVE) {
                lanes.sensitive.push(job);
            } else {
                lanes.general.push(job);
            }
        }
        Ok(lanes)
    }
}

impl Lane {
    /// Runs jobs until the queue is empty. Several threads may do so at once.
    pub fn run(&self, report: &Report) {
        while let Some(job) = self.pop() {
            report.run(&job);
        }
    }

    /// Returns whether no job is waiting.
    pub fn is_empty(&self) -> bool {
        self.0.lock().expect("no holder of the lock panics").is_empty()
    }

    fn push(&self, job: Job) {
        self.0.lock().expect("no holder of the lock panics").push_back(job);
    }

    fn pop(&self) -> Option<Job> {
        self.0.lock().expect("no holder of the lock panics").pop_front()
    }
}

fn is_listed(path: &str, prefixes: &[&str]) -> bool {
    prefixes.iter().any(|prefix| path.starts_with(prefix))
}
