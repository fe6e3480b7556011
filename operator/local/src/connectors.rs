//! Schedules the calls to the workers' REST APIs. Each resource has its own job, which runs in the background, so a
//! connector that hangs delays neither the other connectors nor the supervisor.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use ottla_administration::connectors::{MirrorPasses, RestApi, reconcile_connector};
use ottla_connect_plan::connector::{Context, Outcome};
use ottla_connect_plan::model::Connector;
use ottla_crds::Kind;
use ottla_crds::raw::{KafkaConnector, WorkerResource};
use ottla_crds::shared::ConnectorPlugin;
use tokio::task::{AbortHandle, JoinSet};
use tokio::time::{Instant, sleep_until};

use crate::manifests::Manifests;
use crate::now;

/// The most jobs at a time. Each needs a socket, and the usual limit is 1024 descriptors.
const JOBS_MAX: usize = 128;
/// How often the plugins of a KafkaConnect are listed, and connectors without a resource are deleted.
const INTERVAL: Duration = Duration::from_secs(30);
/// The delay after that has failed.
const RETRY: Duration = Duration::from_secs(2);

/// The kind, namespace and name of a resource.
pub(crate) type Key = (Kind, String, String);

/// The work for one resource. It is repeated as long as it is wanted, and at once when it changes.
#[derive(Clone, Debug, PartialEq)]
pub(crate) struct Job {
    /// The URL of the REST API.
    pub(crate) url: String,
    pub(crate) work: Work,
}

/// The resources in here have no status; a job takes the latest one when it starts.
#[derive(Clone, Debug, PartialEq)]
pub(crate) enum Work {
    /// Lists the plugins, and deletes all connectors except these, if resources manage them.
    Connect(Option<BTreeSet<String>>),
    Connector(KafkaConnector, Context),
    Mirror(WorkerResource, Vec<Connector>, Context),
}

/// The result of a job.
#[derive(Debug)]
pub(crate) struct Done {
    pub(crate) key: Key,
    pub(crate) plugins: Option<Vec<ConnectorPlugin>>,
    pub(crate) outcome: Option<Outcome>,
    /// Whether the job has changed since it started.
    pub(crate) is_stale: bool,
    again_after: Option<Duration>,
}

/// The wanted jobs, and those that run.
#[derive(Debug, Default)]
pub(crate) struct Jobs {
    slots: BTreeMap<Key, Slot>,
    apis: BTreeMap<String, RestApi>,
    running: JoinSet<Done>,
}

#[derive(Debug)]
struct Slot {
    job: Job,
    due: Option<Instant>,
    task: Option<AbortHandle>,
    /// The passes over a mirror's connectors, which may outlast a run of the job.
    passes: MirrorPasses,
    /// True until the job has run in its present form.
    is_new: bool,
}

impl Jobs {
    /// Replaces the wanted jobs.
    pub(crate) fn want(&mut self, jobs: BTreeMap<Key, Job>) {
        self.apis.retain(|url, _| jobs.values().any(|job| job.url == *url));
        let mut old = std::mem::take(&mut self.slots);
        for (key, job) in jobs {
            let slot = match old.remove(&key) {
                Some(slot) if slot.job == job => slot,
                // With its old list, the running job would delete the connectors that were just added.
                Some(Slot { job: Job { work: Work::Connect(_), .. }, task: Some(task), .. }) => {
                    task.abort();
                    Slot { job, due: Some(Instant::now()), task: None, passes: MirrorPasses::default(), is_new: true }
                }
                Some(slot) => Slot { job, due: Some(Instant::now()), is_new: true, ..slot },
                None => {
                    Slot { job, due: Some(Instant::now()), task: None, passes: MirrorPasses::default(), is_new: true }
                }
            };
            self.slots.insert(key, slot);
        }
        old.values().filter_map(|slot| slot.task.as_ref()).for_each(AbortHandle::abort);
    }

    /// Returns a step for each job that has not run since it changed. The status of a mirror says that itself.
    pub(crate) fn pending(&self) -> Vec<String> {
        let new = self.slots.iter().filter(|(_, slot)| slot.is_new && !matches!(slot.job.work, Work::Mirror(..)));
        new.map(|((kind, _, name), _)| format!("{} {name}: the workers have not answered yet", kind.name())).collect()
    }

    /// Starts jobs as they become due, and returns the results of those that have finished, once there is one. It can
    /// be cancelled without losing a result.
    pub(crate) async fn finished(&mut self, manifests: &Manifests) -> Vec<Done> {
        loop {
            let next = self.start_due(manifests);
            let first = tokio::select! {
                Some(first) = self.running.join_next_with_id() => first,
                () = sleep_until(next.unwrap_or_else(|| Instant::now() + INTERVAL)) => continue,
            };
            let mut finished = Vec::new();
            for ended in std::iter::once(first).chain(std::iter::from_fn(|| self.running.try_join_next_with_id())) {
                let (id, mut done) = match ended {
                    Ok(ended) => ended,
                    Err(error) if error.is_panic() => std::panic::resume_unwind(error.into_panic()),
                    Err(_) => continue,
                };
                let Some(slot) = self.slots.get_mut(&done.key) else { continue };
                if slot.task.take_if(|task| task.id() == id).is_some() {
                    done.is_stale = slot.due.is_some();
                    slot.is_new = done.is_stale;
                    slot.due = slot.due.or(done.again_after.map(|delay| Instant::now() + delay));
                    finished.push(done);
                }
            }
            return finished;
        }
    }

    /// Starts the jobs that are due, the longest waiting first. Returns when the next one can start.
    fn start_due(&mut self, manifests: &Manifests) -> Option<Instant> {
        let idle = self.slots.iter_mut().filter(|(_, slot)| slot.task.is_none() && slot.due.is_some());
        let mut idle: Vec<(&Key, &mut Slot)> = idle.collect();
        idle.sort_by_key(|(_, slot)| slot.due);
        for (key, slot) in idle.into_iter().take(JOBS_MAX.saturating_sub(self.running.len())) {
            if Some(Instant::now()) < slot.due {
                return slot.due;
            }
            let api = self.apis.entry(slot.job.url.clone()).or_insert_with_key(|url| RestApi::new(url)).clone();
            let work = refreshed(slot.job.work.clone(), key, manifests);
            let task = self.running.spawn(run(key.clone(), api, work, slot.passes.clone()));
            (slot.due, slot.task) = (None, Some(task));
        }
        None
    }
}

/// Returns the key of a resource with workers.
pub(crate) fn key_of(resource: &WorkerResource) -> Key {
    (resource.kind, resource.namespace().to_owned(), resource.name().to_owned())
}

/// Adds the status and the annotations that earlier runs of the job have left.
fn refreshed(mut work: Work, key: &Key, manifests: &Manifests) -> Work {
    match &mut work {
        Work::Connect(_) => {}
        Work::Connector(resource, _) => {
            if let Some(latest) =
                manifests.connectors.iter().find(|one| one.namespace() == key.1 && one.name() == key.2)
            {
                (resource.metadata.annotations, resource.status) =
                    (latest.metadata.annotations.clone(), latest.status.clone());
            }
        }
        Work::Mirror(resource, ..) => {
            if let Some(latest) = manifests.workers.iter().find(|one| key_of(one) == *key) {
                (resource.metadata.annotations, resource.status) =
                    (latest.metadata.annotations.clone(), latest.status.clone());
            }
        }
    }
    work
}

async fn run(key: Key, api: RestApi, work: Work, passes: MirrorPasses) -> Done {
    let mut done = Done { key, plugins: None, outcome: None, is_stale: false, again_after: Some(INTERVAL) };
    let mut result = Ok(());
    if !matches!(work, Work::Connector(..)) {
        result = api.plugins().await.map(|plugins| done.plugins = serde_json::from_value(plugins.into()).ok());
    }
    match &work {
        Work::Connect(None) => {}
        Work::Connect(Some(wanted)) => result = result.and(api.delete_unwanted(wanted).await.map(drop)),
        Work::Connector(resource, context) => {
            done.outcome = Some(reconcile_connector(&api, resource, context, now).await);
        }
        Work::Mirror(resource, connectors, context) => {
            done.outcome = Some(passes.reconcile(&api, resource, connectors, context, now).await);
        }
    }
    if let Err(error) = result {
        tracing::debug!("the workers of {} are asked again: {error}", done.key.2);
        done.again_after = Some(RETRY);
    }
    if let Some(outcome) = &done.outcome {
        done.again_after = outcome.again_after;
    }
    done
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn a_deletion_does_not_outlive_its_list_of_wanted_connectors() {
        let wanting = |name: &str| {
            let work = Work::Connect(Some([name.to_owned()].into()));
            let key = (Kind::KafkaConnect, "streams".to_owned(), "c".to_owned());
            BTreeMap::from([(key, Job { url: "http://127.0.0.1:1".to_owned(), work })])
        };
        let mut jobs = Jobs::default();
        jobs.want(wanting("old"));
        jobs.start_due(&Manifests::default());
        jobs.want(wanting("new"));
        assert!(jobs.running.join_next().await.unwrap().unwrap_err().is_cancelled());
    }
}
