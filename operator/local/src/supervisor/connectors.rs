//! Decides which jobs run against the workers' REST APIs, and records their results: statuses, listed offsets, and the
//! annotations that were answered.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use ottla_connect_plan::connector::{self, Context, Outcome, Sources, Unserved};
use ottla_connect_plan::model::Connector;
use ottla_connect_plan::{Api, WorkersPlan};
use ottla_crds::raw::{KafkaConnector, WorkerResource};
use ottla_crds::shared::{ConnectorPlugin, WorkerStatus};
use ottla_crds::{Kind, Status};
use ottla_model::{ObjectKey, names};
use serde_json::Value;

use super::nodes::refused;
use super::{LocalError, Supervisor};
use crate::connectors::{Done, Job, Key, Work, key_of};
use crate::localize::{self, Localized};
use crate::now;

/// What is known about the workers of one resource in this run.
#[derive(Debug, Default)]
pub(super) struct Group {
    /// The status from the last plan.
    pub(super) planned: Value,
    api: Option<Api>,
    is_conflicting: bool,
    /// The wanted connectors of a mirror.
    connectors: Option<Vec<Connector>>,
    /// See [`Context::is_held`].
    is_held: bool,
    /// The status of those connectors, or null until a job has seen them.
    mirrored: Value,
    plugins: Option<Vec<ConnectorPlugin>>,
}

impl Group {
    pub(super) fn adopt(&mut self, plan: &WorkersPlan) {
        (self.planned, self.api) = (plan.plan.status.clone(), plan.api.clone());
        self.is_conflicting = plan.is_conflicting() && plan.held.is_none();
        let (connectors, is_held) = (plan.connectors.clone().or_else(|| plan.held.clone()), plan.held.is_some());
        if self.connectors != connectors || self.is_held != is_held || self.ready_api().is_none() {
            (self.connectors, self.is_held, self.mirrored) = (connectors, is_held, Value::Null);
        }
    }

    fn ready_api(&self) -> Option<&Api> {
        self.api.as_ref().filter(|api| 0 < api.ready && !self.is_conflicting)
    }
}

impl Supervisor {
    /// Writes the status of a resource with workers, from its plan and its last job.
    pub(super) fn report_workers(&mut self, place: usize) {
        let resource = &mut self.manifests.workers[place];
        let Some(group) = self.groups.get(&key_of(resource)) else { return };
        let mut status = match resource.kind.is_mirror() {
            true => connector::merge_mirror_status(&group.planned, &group.mirrored, &resource.status, now()),
            false => group.planned.clone(),
        };
        if let Some(plugins) = &group.plugins {
            WorkerStatus::edit(&mut status, |status| status.connector_plugins = Some(plugins.clone()));
        }
        self.state.report(resource, status);
    }

    /// Writes the Secrets and ConfigMaps that workers and connectors read as files.
    pub(super) fn write_mounts(&self, workers: &[Localized<WorkerResource>]) -> Result<(), LocalError> {
        let mut mounts: BTreeMap<String, ObjectKey> = workers.iter().flat_map(|one| one.mounts.clone()).collect();
        mounts.extend(self.manifests.servers.iter().flat_map(|servers| self.localizer().workers(servers).mounts));
        for resource in &self.manifests.connectors {
            let connect = self.connect_of(resource).ok();
            mounts.extend(connect.into_iter().flat_map(|connect| self.localizer().connector(resource, connect).mounts));
        }
        let root = self.folder.path();
        let mut homes = self.state.namespaces.keys();
        homes.try_for_each(|home| localize::write_mounts(root, home, &mounts, &self.state)).map_err(refused(root))
    }

    /// Schedules a job for each resource whose workers can be asked, and tells the other KafkaConnectors why not.
    pub(super) fn schedule_connectors(&mut self) {
        let workers = self.manifests.workers.iter();
        let mut jobs: BTreeMap<Key, Job> =
            workers.filter_map(|one| Some((key_of(one), self.workers_job(one)?))).collect();
        for place in 0..self.manifests.connectors.len() {
            let resource = &self.manifests.connectors[place];
            match self.connector_job(resource) {
                Ok(job) => {
                    jobs.insert(
                        (Kind::KafkaConnector, resource.namespace().to_owned(), resource.name().to_owned()),
                        job,
                    );
                }
                Err(why) => {
                    let status = connector::unserved(resource, &why, now());
                    self.state.report(&mut self.manifests.connectors[place], status);
                }
            }
        }
        for (home, name) in self.state.removed(&self.manifests.connectors) {
            self.state.forget(Kind::KafkaConnector.name(), &home, &name);
        }
        self.jobs.want(jobs);
    }

    /// Records the results of jobs.
    pub(super) fn record_jobs(&mut self, finished: Vec<Done>) {
        for Done { key, plugins, mut outcome, is_stale, .. } in finished {
            outcome.iter_mut().for_each(|outcome| self.write_offsets(&key.1, outcome));
            if key.0 == Kind::KafkaConnector {
                let mut connectors = self.manifests.connectors.iter_mut();
                let resource = connectors.find(|resource| resource.namespace() == key.1 && resource.name() == key.2);
                if let Some((resource, outcome)) = resource.zip(outcome) {
                    self.state.answer(resource, &outcome.answered);
                    self.state.report(resource, outcome.status);
                }
                continue;
            }
            let place = self.manifests.workers.iter().position(|resource| key_of(resource) == key);
            let Some((place, group)) = place.zip(self.groups.get_mut(&key)) else { continue };
            group.plugins = plugins.or(group.plugins.take());
            if let Some(outcome) = outcome {
                let resource = &mut self.manifests.workers[place];
                self.state.answer(resource, &outcome.answered);
                // The restarts of a stale job count, but its conditions are about the previous spec.
                resource.status =
                    connector::merge_mirror_status(&group.planned, &outcome.status, &resource.status, now());
                if !is_stale {
                    group.mirrored = outcome.status;
                }
            }
            self.report_workers(place);
        }
    }

    fn write_offsets(&mut self, home: &str, outcome: &mut Outcome) {
        let Some(offsets) = &outcome.offsets else { return };
        let objects = &mut self.state.namespaces.entry(home.to_owned()).or_default().objects;
        if let Err(error) = objects.set_entry(home, &offsets.config_map, &offsets.key, &offsets.text) {
            outcome.offsets_not_written(&error.to_string(), now());
        }
    }

    fn workers_job(&self, resource: &WorkerResource) -> Option<Job> {
        let group = self.groups.get(&key_of(resource))?;
        let api = group.ready_api()?;
        let work = if resource.kind.is_mirror() {
            let connectors = group.connectors.clone()?;
            let references = connector::mirror_references(resource, &connectors);
            let context = self.context(resource.namespace(), api, &references, Sources::default());
            let context = Context { is_held: group.is_held, ..context };
            Work::Mirror(WorkerResource { status: Value::Null, ..resource.clone() }, connectors, context)
        } else {
            let is_own = |one: &&KafkaConnector| match self.connect_of(one) {
                Ok(connect) => std::ptr::eq(connect, resource),
                // Such a resource is invalid, and what ran before a mistake keeps running.
                Err(why) => why == Unserved::NoLabel && one.namespace() == resource.namespace(),
            };
            let wanted: BTreeSet<String> =
                self.manifests.connectors.iter().filter(is_own).map(|one| one.name().into()).collect();
            Work::Connect(api.manages_connectors.then_some(wanted))
        };
        Some(Job { url: api.url.clone(), work })
    }

    fn connector_job(&self, original: &KafkaConnector) -> Result<Job, Unserved> {
        let connect = self.connect_of(original)?;
        let group = self.groups.get(&key_of(connect));
        let api = match group.and_then(|group| group.api.as_ref()) {
            Some(api) if !api.manages_connectors => return Err(Unserved::NotEnabled),
            Some(api) if api.replicas == 0 => return Err(Unserved::NoWorkers),
            _ if group.is_some_and(|group| group.is_conflicting) => return Err(Unserved::Conflict),
            Some(api) if 0 < api.ready => api,
            _ => return Err(Unserved::Unready("its status says why".to_owned())),
        };
        let Localized { mut resource, mounts, .. } = self.localizer().connector(original, connect);
        resource.status = Value::Null.into();
        let sources = Sources::in_directories(&mounts);
        let context = self.context(resource.namespace(), api, &connector::references(&resource, &sources), sources);
        Ok(Job { url: api.url.clone(), work: Work::Connector(resource, context) })
    }

    /// Returns the KafkaConnect that a connector names, or else the KafkaConnectS2I.
    fn connect_of(&self, resource: &KafkaConnector) -> Result<&WorkerResource, Unserved> {
        let name = resource.label(names::CLUSTER).ok_or(Unserved::NoLabel)?;
        let connects = self.manifests.workers.iter().filter(|one| !one.kind.is_mirror());
        let named = connects.filter(|one| one.namespace() == resource.namespace() && one.name() == name);
        named.min_by_key(|one| one.kind != Kind::KafkaConnect).ok_or(Unserved::NoCluster)
    }

    fn context(&self, home: &str, api: &Api, references: &[ObjectKey], sources: Sources) -> Context {
        let objects = references.iter().filter_map(|key| self.state.object(home, key)).collect();
        let (label_selector, workers_revision) = (api.label_selector.clone(), api.revision.clone());
        // The files of changed Secrets are written before the jobs start.
        Context {
            label_selector,
            objects,
            withheld: Vec::new(),
            secrets_delay: Duration::ZERO,
            sources,
            shows_plugin_text: api.shows_plugin_text,
            workers_revision,
            is_held: false,
        }
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn the_workers_of_a_conflicting_resource_are_not_called() {
        for (reason, is_called) in [("InvalidResourceException", true), ("ResourceConflict", false)] {
            let api = Api { replicas: 1, ready: 1, manages_connectors: true, ..Api::default() };
            let (mut plan, mut group) = (WorkersPlan { api: Some(api), ..WorkersPlan::default() }, Group::default());
            plan.plan.status = json!({"conditions": [{"type": "NotReady", "status": "True", "reason": reason}]});
            group.adopt(&plan);
            assert_eq!(group.ready_api().is_some(), is_called, "{reason}");
        }
    }
}
