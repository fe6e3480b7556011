//! Assigns each test binary to a lane. The binaries of a lane start one after the other, and lanes run in parallel.

use std::collections::VecDeque;
use std::sync::Mutex;

use anyhow::Result;

use super::binaries::Binary;
use super::job::Job;
use super::needs::Need;
use super::report::Report;
use super::selection::Selection;
use crate::console;

/// Tests with short timeouts or bounds on real time. They run while nothing else does.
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
    /// Distributes the selected tests of `binaries`, the examples in doc comments, and the console's journeys. It leaves out
    /// the tests of [`Lane::of_cores`].
    pub fn of(mut binaries: Vec<Binary>, cores: &[Binary], selection: &mut Selection) -> Result<Lanes> {
        let lanes = Lanes::default();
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
            let is_core = cores.iter().any(|core| core.directory == binary.directory);
            let Some((mut job, needs)) = selection.job(binary, |test| !is_core || !test.mark.needs.is_empty())? else {
                continue;
            };
            if needs.contains(&Need::Kubernetes) {
                // These tests mostly wait for pods.
                job.arguments.push("--test-threads=4".to_owned());
                lanes.end_to_end.push(job);
            } else if needs.contains(&Need::ApiServer) {
                lanes.api_server.push(job);
            } else if is_listed(&path, SENSITIVE) {
                lanes.sensitive.push(job);
            } else {
                lanes.general.push(job);
            }
        }
        if selection.admits_step("examples") {
            lanes.general.push(Job::cargo(&["test", "--doc", "--workspace"]));
        }
        Ok(lanes)
    }
}

impl Lane {
    /// Returns a lane with the selected tests of the cores, the plans and the simulator that need only the toolchain.
    pub fn of_cores(binaries: &[Binary], selection: &mut Selection) -> Result<Lane> {
        let lane = Lane::default();
        for binary in binaries {
            if let Some((job, _)) = selection.job(binary.clone(), |test| test.mark.needs.is_empty())? {
                lane.push(job);
            }
        }
        Ok(lane)
    }

    /// Runs jobs until the queue is empty, and returns whether all succeeded. Several threads may do so at once.
    pub fn run(&self, report: &Report) -> bool {
        let mut is_passed = true;
        while let Some(job) = self.pop() {
            is_passed &= report.run(&job);
        }
        is_passed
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
