//! Reconciles the connectors of a mirror, which share one status, so that none waits for another.
//!
//! Each pass over a connector is a task. A round starts a pass for every connector that has none, waits a few seconds,
//! and collects the passes that have finished, whichever round started them. A connector's next pass starts in a later
//! round, so it sees the status and the annotations that the caller has written meanwhile.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use ottla_connect_plan::connector::{self, Context, Outcome, Report, RestError};
use ottla_connect_plan::model::Connector;
use ottla_crds::raw::WorkerResource;
use ottla_vocabulary::Timestamp;
use tokio::sync::Mutex;
use tokio::task::{JoinError, JoinSet};
use tokio::time::timeout;

use super::{RestApi, drive_and_probe};

/// How long a round waits for the tasks that it has started. It allows for the probe of a source that does not respond.
const WAIT_MAX: Duration = Duration::from_secs(5);
/// The longest time until the next round, if a task has outlasted its own.
const COLLECT_INTERVAL: Duration = Duration::from_secs(2);

/// The passes over the connectors of one mirror. Clones share them, and dropping the last clone cancels them.
#[derive(Clone, Debug, Default)]
pub struct MirrorPasses(Arc<Mutex<Passes>>);

#[derive(Debug, Default)]
struct Passes {
    /// The uid of the resource that all this is about.
    uid: Option<String>,
    slots: BTreeMap<String, Slot>,
    running: JoinSet<(String, Report)>,
    /// The reports that no outcome has included yet.
    finished: BTreeMap<String, Report>,
    deletion: Deletion,
}

/// One connector.
#[derive(Debug)]
struct Slot {
    /// What its latest pass was started for. `None` if that pass says nothing about the present.
    wanted: Option<Connector>,
    /// True from the start of a pass until its report is collected.
    is_busy: bool,
    last: Report,
}

/// The deletion of unwanted connectors, which can hang like any other call.
#[derive(Debug, Default)]
struct Deletion {
    /// The names of the connectors that stay. `None` before the first round, and while the mirror is held.
    kept: Option<BTreeSet<String>>,
    /// At most one task.
    running: JoinSet<Option<RestError>>,
    error: Option<RestError>,
}

impl MirrorPasses {
    /// Makes one round over the connectors of a mirror, and deletes all other connectors of its workers unless the mirror
    /// is held. A connector whose pass takes longer keeps its last report, and a later round returns what the pass has
    /// done, exactly once.
    ///
    /// The resource must have its latest status and annotations; otherwise a restart may be repeated. A round can be
    /// cancelled without losing a report.
    pub async fn reconcile(
        &self,
        api: &RestApi,
        resource: &WorkerResource,
        connectors: &[Connector],
        context: &Context,
        now: fn() -> Timestamp,
    ) -> Outcome {
        let mut guard = self.0.lock().await;
        let passes = &mut *guard;
        if passes.uid != resource.metadata.uid {
            *passes = Passes { uid: resource.metadata.uid.clone(), ..Passes::default() };
        }
        // The connector of an earlier round's pass may have new requests, which only its next pass sees.
        let was_busy = passes.is_busy();
        if context.is_held {
            passes.deletion = Deletion::default();
        }
        let is_deleting = !context.is_held && passes.deletion.start(api, connectors);
        let started = passes.start(api, resource, connectors, context, now);
        let _ = timeout(WAIT_MAX, passes.wait(started, is_deleting)).await;
        let mut outcome = passes.collect(resource, connectors, now());
        if was_busy || passes.is_busy() {
            outcome.again_after = outcome.again_after.map(|delay| delay.min(COLLECT_INTERVAL));
        }
        outcome
    }

    /// Makes each connector count as not ready until a new pass over it has finished. What running passes do is still
    /// returned.
    pub async fn distrust_reports(&self) {
        let mut passes = self.0.lock().await;
        for slot in passes.slots.values_mut() {
            slot.wanted = None;
        }
    }
}

impl Passes {
    fn is_busy(&self) -> bool {
        !self.deletion.running.is_empty() || self.slots.values().any(|slot| slot.is_busy)
    }

    /// Starts a pass over each connector that has none, and returns their names.
    fn start(
        &mut self,
        api: &RestApi,
        resource: &WorkerResource,
        connectors: &[Connector],
        context: &Context,
        now: fn() -> Timestamp,
    ) -> BTreeSet<String> {
        let mut started = BTreeSet::new();
        for (pass, wanted) in connector::begin_mirror(resource, connectors, context).into_iter().zip(connectors) {
            let last = match self.slots.get(&wanted.name) {
                Some(slot) if slot.is_busy => continue,
                Some(slot) if slot.wanted.as_ref() == Some(wanted) => slot.last.clone(),
                _ => pass.pending(),
            };
            self.slots.insert(wanted.name.clone(), Slot { wanted: Some(wanted.clone()), is_busy: true, last });
            started.insert(wanted.name.clone());
            let (api, wanted) = (api.clone(), wanted.clone());
            self.running.spawn(async move {
                let report = Box::pin(drive_and_probe(&api, pass, &wanted, &now)).await;
                (wanted.name, report)
            });
        }
        started
    }

    /// Waits for the passes over these connectors, and for the deletion if it has just been started.
    async fn wait(&mut self, mut awaited: BTreeSet<String>, is_deleting: bool) {
        while !awaited.is_empty() {
            let Some(ended) = self.running.join_next().await else { break };
            let (name, report) = output(ended);
            awaited.remove(&name);
            self.finished.insert(name, report);
        }
        if is_deleting && let Some(ended) = self.deletion.running.join_next().await {
            self.deletion.error = output(ended);
        }
    }

    /// Takes the results of all tasks that have finished, and concludes the round.
    fn collect(&mut self, resource: &WorkerResource, connectors: &[Connector], now: Timestamp) -> Outcome {
        while let Some(ended) = self.running.try_join_next() {
            let (name, report) = output(ended);
            self.finished.insert(name, report);
        }
        if let Some(ended) = self.deletion.running.try_join_next() {
            self.deletion.error = output(ended);
        }
        let mut finished = Vec::new();
        for (name, report) in std::mem::take(&mut self.finished) {
            let slot = self.slots.get_mut(&name).expect("a slot stays while it is busy");
            slot.is_busy = false;
            slot.last.clone_from(&report);
            finished.push(report);
        }
        self.slots.retain(|name, slot| slot.is_busy || connectors.iter().any(|wanted| wanted.name == *name));
        let mut latest = Vec::new();
        for wanted in connectors {
            let slot = &self.slots[&wanted.name];
            latest.push(if slot.wanted.as_ref() == Some(wanted) { slot.last.clone() } else { slot.last.pending() });
        }
        connector::conclude_mirror(resource, &latest, &finished, self.deletion.error.as_ref(), now)
    }
}

impl Deletion {
    /// Starts to delete all connectors except these, unless that is under way. Returns whether it has started.
    fn start(&mut self, api: &RestApi, connectors: &[Connector]) -> bool {
        let kept: BTreeSet<String> = connectors.iter().map(|wanted| wanted.name.clone()).collect();
        if self.kept.as_ref() != Some(&kept) {
            // This cancels the running task. With its old list, it would delete the connectors that were just added.
            let error = Some(RestError::Unanswered("the workers have not responded yet".to_owned()));
            *self = Deletion { kept: Some(kept.clone()), running: JoinSet::new(), error };
        }
        if !self.running.is_empty() {
            return false;
        }
        let api = api.clone();
        self.running.spawn(async move { Box::pin(api.delete_unwanted(&kept)).await.err() });
        true
    }
}

/// Returns the output of a task.
fn output<T>(ended: Result<T, JoinError>) -> T {
    ended.expect("a task does not panic, and is cancelled only together with its set")
}
