//! What automatic rebalances remember: since when each problem exists, and how earlier attempts went.
//!
//! It is kept in a ConfigMap, so a restart of the operator does not restart a grace period. The problem may have gone and come
//! back unobserved, so after any gap the cluster is watched for a while before healing starts.

use std::collections::{BTreeMap, BTreeSet};

use ottla_crds::kafka::AutoRebalanceStatus;
use ottla_plan::upkeep::{EMPTIED_KEY, STATUS_KEY, WARNINGS_KEY};
use ottla_vocabulary::Timestamp;
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

use super::{Inputs, Purpose};

/// The entry of the ConfigMap with the memory itself.
const MEMORY_KEY: &str = "memory.json";
/// A longer time between two decisions is a gap. It allows for a few observations that time out.
const GAP_MS: i64 = 180_000;

/// The memory of one cluster. Keep it between decisions: a part of it is not stored.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
#[serde(default, rename_all = "camelCase")]
pub struct Memory {
    /// Since when each problem has existed, such as `broker/3`.
    since: BTreeMap<String, i64>,
    /// The absent brokers that the operator itself has stopped.
    pub(super) restarted: BTreeSet<i32>,
    /// The brokers that have long been down and have no replicas.
    pub(super) emptied: BTreeSet<i32>,
    /// The brokers that need no filling. `None` without the mode `add-brokers`.
    pub(super) filled: Option<BTreeSet<i32>>,
    /// The rebalances that exist, by purpose.
    pub(super) rounds: BTreeMap<String, Round>,
    /// When rebalances ended without gain in the last hour, by purpose.
    pub(super) failures: BTreeMap<String, Vec<i64>>,
    /// `status.autoRebalance`.
    pub(super) status: Option<AutoRebalanceStatus>,
    /// The warnings for the Kafka resource.
    pub(super) warnings: Vec<String>,
    /// The problems that no plan can help, by purpose, each with the obstacle.
    pub(super) unfixable: BTreeMap<String, String>,
    /// When a plan was last tried for each of them.
    #[serde(skip)]
    pub(super) planned_at: BTreeMap<Purpose, Timestamp>,
    /// The problems that this decision has seen.
    #[serde(skip)]
    seen: BTreeSet<String>,
    /// The time of the latest decision.
    #[serde(skip)]
    decided_at: Option<Timestamp>,
    /// Since when the cluster has been observed without a gap or a roll.
    #[serde(skip)]
    calm_since: Timestamp,
}

/// One generated rebalance.
#[derive(Clone, Copy, Debug, Default, Serialize, Deserialize)]
#[serde(default, rename_all = "camelCase")]
pub(super) struct Round {
    /// When it was last created.
    pub(super) created_ms: i64,
    /// The size of the problem at first.
    pub(super) measure: u64,
    /// When it ended without gain.
    pub(super) failed_ms: Option<i64>,
}

impl Memory {
    /// Reads the memory from its ConfigMap. If that is missing or damaged, all grace periods start again.
    pub fn read(config_map: Option<&Value>) -> Memory {
        let text = config_map.and_then(|config| config["data"][MEMORY_KEY].as_str());
        text.and_then(|text| serde_json::from_str(text).ok()).unwrap_or_default()
    }

    /// Returns the entries of its ConfigMap. They change only when a problem or a rebalance begins or ends.
    pub fn data(&self) -> BTreeMap<String, String> {
        let status = self.status.as_ref().map(|status| (STATUS_KEY, json!(status)));
        let emptied = (!self.emptied.is_empty()).then(|| (EMPTIED_KEY, json!(self.emptied)));
        let entries = [(MEMORY_KEY, json!(self)), (WARNINGS_KEY, json!(self.warnings))].into_iter().chain(status);
        entries.chain(emptied).map(|(key, value)| (key.to_owned(), value.to_string())).collect()
    }

    /// Starts a decision, and returns the warnings of the last one.
    pub(super) fn begin(&mut self, inputs: &Inputs<'_>) -> Vec<String> {
        let is_continuous = self.decided_at.is_some_and(|last| (0..=GAP_MS).contains(&(inputs.now.0 - last.0)));
        if !is_continuous || inputs.upkeep.is_rolling {
            self.calm_since = inputs.now;
        }
        self.decided_at = Some(inputs.now);
        std::mem::take(&mut self.warnings)
    }

    /// Notes that a problem exists now, and returns for how many milliseconds it has.
    pub(super) fn age(&mut self, problem: String, now: Timestamp) -> i64 {
        let since = self.since.entry(problem.clone()).or_insert(now.0);
        // The clock may have been set back.
        *since = now.0.min(*since);
        self.seen.insert(problem);
        now.0.saturating_sub(*since)
    }

    /// Returns since when earlier decisions have seen a problem, in milliseconds.
    pub(super) fn since(&self, problem: &str) -> Option<i64> {
        self.since.get(problem).copied()
    }

    /// Returns whether healing may start.
    pub(super) fn is_calm(&self, inputs: &Inputs<'_>) -> bool {
        !inputs.upkeep.is_rolling && inputs.upkeep.graces.rest_ms <= inputs.now.0 - self.calm_since.0
    }

    /// Ends a decision, and forgets the problems that it has not seen.
    pub(super) fn end(&mut self) {
        let seen = std::mem::take(&mut self.seen);
        self.since.retain(|problem, _| seen.contains(problem));
    }
}
