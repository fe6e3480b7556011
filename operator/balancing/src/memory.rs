//! What a balancer remembers between passes. It is stored in a ConfigMap of the cluster rather than in a
//! KafkaRebalance, so that moves are ended cleanly even if their resource is deleted while the operator is down.

use std::collections::BTreeMap;

use ottla_balance::Progress;
use ottla_plan::cruise_control::SKEW_KEY;
use ottla_vocabulary::Timestamp;
use serde::{Deserialize, Serialize};
use serde_json::Value;

use crate::job::{Job, Totals};
use crate::{Entries, Gauges};

/// The entry of the ConfigMap with the jobs.
const JOBS_KEY: &str = "jobs.json";
/// The period of the allowance of automatic rebalances.
const DAY_MS: i64 = 24 * 3_600_000;

/// What a balancer remembers between passes.
#[derive(Clone, Debug, Default)]
pub struct Memory {
    pub(crate) jobs: Jobs,
    /// The warning about uneven load that the Kafka resource shows.
    pub(crate) skew: Option<String>,
    /// Since when the cluster has been skewed without a plan being computed. A restart begins the grace period again.
    pub(crate) skewed_since_ms: Option<i64>,
    /// When the balance was last assessed.
    pub(crate) assessed_ms: Option<i64>,
    /// When the progress of the running job was last stored and shown.
    pub(crate) reported_ms: i64,
    /// The values of the metrics.
    pub gauges: Gauges,
}

/// The stored state of jobs.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default, rename_all = "camelCase")]
pub(crate) struct Jobs {
    /// The job whose moves may be in flight.
    pub(crate) running: Option<Job>,
    /// What the ended jobs had done, by session, until their resources no longer ask to run.
    pub(crate) yielded: BTreeMap<String, Totals>,
    /// The partitions that rest after the last job.
    pub(crate) rests: Progress,
    /// The [charges](Job::charge) of the ended jobs of the last day.
    pub(crate) charges: Vec<(i64, u64)>,
}

impl Jobs {
    pub(crate) fn rests(&self) -> &Progress {
        self.running.as_ref().map_or(&self.rests, |job| &job.progress)
    }

    pub(crate) fn recent_charges(&self, now: Timestamp) -> impl Iterator<Item = (i64, u64)> {
        self.charges.iter().copied().filter(move |(started_ms, _)| now.0 - DAY_MS < *started_ms)
    }
}

impl Memory {
    /// Reads the memory from its ConfigMap. If that is damaged, moves in flight finish as if someone else had started
    /// them, and their rebalance goes on from there.
    pub fn read(config_map: Option<&Value>) -> Memory {
        let entry = |key: &str| config_map?["data"][key].as_str();
        let jobs = entry(JOBS_KEY).and_then(|text| serde_json::from_str(text).ok()).unwrap_or_default();
        Memory { jobs, skew: entry(SKEW_KEY).map(str::to_owned), ..Memory::default() }
    }

    /// Returns the entries of the ConfigMap.
    pub fn data(&self) -> Entries {
        let jobs = serde_json::to_string(&self.jobs).expect("jobs are a tree of plain values");
        let skew = self.skew.clone().map(|message| (SKEW_KEY.to_owned(), message));
        [(JOBS_KEY.to_owned(), jobs)].into_iter().chain(skew).collect()
    }

    /// Returns the state of the running job or else of the last one, which says which partitions rest.
    pub fn rests(&self) -> &Progress {
        self.jobs.rests()
    }

    /// Returns the bytes that the rebalances for racks and uneven load have copied in the last day, or are copying.
    pub fn spent_bytes(&self, now: Timestamp) -> u64 {
        let running = self.jobs.running.as_ref().and_then(Job::charge);
        self.jobs.recent_charges(now).chain(running).map(|(_, bytes)| bytes).sum()
    }

    /// Returns whether moves of this balancer may be in flight.
    pub fn has_job(&self) -> bool {
        self.jobs.running.is_some()
    }
}
