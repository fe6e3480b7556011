//! Carries out the plans of resources that run Connect workers, and keeps the workers running. `connectors` takes over
//! once a worker is ready.

use std::sync::Arc;
use std::time::Duration;

use ottla_connect_plan::names::{Names, REST_PORT, START_LIST_FILE};
use ottla_connect_plan::{Inputs, WantedWorker, WorkersPlan, plan_workers, roll};
use ottla_crds::raw::WorkerResource;
use ottla_crds::{CommonStatus, Kind, Part, Status};
use ottla_model::ObjectKind;
use ottla_model::condition::{dated, underway};
use ottla_model::view::Meta;
use ottla_plan::question::ROUNDS_MAX;
use serde_json::Value;

use super::nodes::{refused, terminate};
use super::{IDLE, LocalError, Supervisor, requeue_delay};
use crate::connectors::key_of;
use crate::localize::{Localized, Localizer};
use crate::now;
use crate::process::{Process, Recipe};

/// The folder of a namespace that holds the files of its workers.
pub(crate) const WORKERS: &str = "workers";

impl Supervisor {
    /// Reconciles all resources with workers, and returns the longest delay until the next pass.
    pub(super) async fn pass_workers(&mut self, failures: &mut Vec<LocalError>) -> Duration {
        let localizer = self.localizer();
        let localized: Vec<_> = self.manifests.workers.iter().map(|resource| localizer.workers(resource)).collect();
        let all: Vec<&WorkerResource> = localized.iter().map(|one| &one.resource).collect();
        // A worker reads its mounts when it starts.
        failures.extend(self.write_mounts(&localized).err());
        let mut next = IDLE;
        for (place, one) in localized.iter().enumerate() {
            match self.reconcile_workers(place, one, &all).await {
                Ok(again) => next = next.min(again),
                Err(error) => failures.push(error),
            }
        }
        self.stop_removed_workers();
        self.schedule_connectors();
        next
    }

    pub(super) fn localizer(&self) -> Localizer<'_> {
        let (host, root) = (self.options.host, self.folder.path());
        Localizer { kafkas: &self.manifests.kafkas, state: &self.state, host, root }
    }

    async fn reconcile_workers(
        &mut self,
        place: usize,
        localized: &Localized<WorkerResource>,
        all: &[&WorkerResource],
    ) -> Result<Duration, LocalError> {
        let resource = &localized.resource;
        if let Some(kafka) = &localized.awaited {
            self.groups.entry(key_of(resource)).or_default().planned = awaiting(resource, kafka);
            self.report_workers(place);
            // Workers from before the change keep running.
            return self.settle_workers(resource, None).map(|()| IDLE);
        }
        let mut plan = self.plan_workers(resource, all).await?;
        let progress = self.execute_plan(resource.namespace(), resource.name(), &plan.plan).await?;
        plan.conclude(resource, &progress, now());
        self.state.answer(&mut self.manifests.workers[place], &plan.answered);
        self.groups.entry(key_of(resource)).or_default().adopt(&plan);
        self.report_workers(place);
        self.settle_workers(resource, plan.processes.as_deref())?;
        Ok(requeue_delay(&plan.plan, &progress))
    }

    /// Plans until no question is open.
    async fn plan_workers(
        &mut self,
        resource: &WorkerResource,
        others: &[&WorkerResource],
    ) -> Result<WorkersPlan, LocalError> {
        let home = resource.namespace();
        let mut world = self.world(home);
        let connectors =
            Vec::from_iter(self.manifests.connectors.iter().filter(|one| one.namespace() == home).cloned());
        let connectors = Some(&connectors[..]);
        for _ in 0..ROUNDS_MAX {
            let (settings, password) = (&self.settings, ottla_pki::random_password);
            let plan =
                plan_workers(&Inputs { resource, others, connectors, world: &world, settings, now: now(), password });
            if plan.plan.questions.is_empty() {
                return Ok(plan);
            }
            // A JVM opens its port seconds after its start. If the worker of another state folder took 8083
            // meanwhile, it would pass for ours, and get our connectors in place of its own.
            self.answer_all(home, plan.plan.questions, &mut world, false, |socket| socket.port == REST_PORT).await?;
        }
        Err(LocalError::Questions(format!("{} {home}/{}", resource.kind.name(), resource.name())))
    }

    /// Adopts the plan's set of workers if it has one, and keeps the workers of a resource running.
    pub(super) fn settle_workers(
        &mut self,
        resource: &WorkerResource,
        wanted: Option<&[WantedWorker]>,
    ) -> Result<(), LocalError> {
        let home = resource.namespace();
        let namespace = self.state.namespaces.entry(home.to_owned()).or_default();
        let is_own = |worker: &&WantedWorker| worker.kind == resource.kind.name() && worker.resource == resource.name();
        if let Some(wanted) = wanted {
            let own = namespace.workers.values().filter(is_own).map(|worker| worker.pod.clone());
            for pod in own.filter(|pod| wanted.iter().all(|worker| worker.pod != *pod)).collect::<Vec<_>>() {
                terminate(namespace, &mut self.processes, home, &pod);
            }
            namespace.workers.extend(wanted.iter().map(|worker| (worker.pod.clone(), worker.clone())));
        }
        for worker in namespace.workers.values_mut().filter(|worker| is_own(&&**worker)) {
            let pod = worker.pod();
            match namespace.objects.get(&pod.key) {
                Some(present) if Meta::of(&present).is_terminating() => continue,
                // The plan of a paused or refused resource does not remove a used start list.
                Some(present) if roll::is_up(&present) => drop(worker.files.remove(START_LIST_FILE)),
                Some(_) => {}
                None => namespace.objects.create(pod.key, pod.body)?,
            }
            let (key, recipe) = ((home.to_owned(), worker.pod.clone()), Recipe::Worker(Box::new(worker.clone())));
            let folder = std::path::PathBuf::from(&worker.folder);
            match self.processes.get(&key) {
                Some(process) => process.update(recipe).map_err(refused(&folder))?,
                None => {
                    let (program, changed) = (self.options.program.clone(), Arc::clone(&self.changed));
                    self.processes.insert(key, Process::start(program, folder, recipe, changed));
                }
            }
        }
        Ok(())
    }

    /// Stops the workers or servers of resources that are no longer in the manifests, and deletes their objects. Their connectors,
    /// offsets and schemas stay in Kafka.
    fn stop_removed_workers(&mut self) {
        self.groups.retain(|key, _| self.manifests.workers.iter().any(|resource| key_of(resource) == *key));
        for kind in Kind::WORKERS.into_iter().chain(Kind::SERVERS) {
            for (home, name) in self.state.known(kind.name()) {
                let mut present = self.manifests.workers.iter().chain(&self.manifests.servers);
                if present.any(|resource| key_of(resource) == (kind, home.clone(), name.clone())) {
                    continue;
                }
                tracing::info!("{} {home}/{name} was removed from the manifests; stopping its processes", kind.name());
                self.state.forget(kind.name(), &home, &name);
                let Some(namespace) = self.state.namespaces.get_mut(&home) else { continue };
                let own =
                    namespace.workers.values().filter(|worker| worker.kind == kind.name() && worker.resource == name);
                for pod in own.map(|worker| worker.pod.clone()).collect::<Vec<_>>() {
                    terminate(namespace, &mut self.processes, &home, &pod);
                }
                let names = Names { kind, resource: &name };
                let objects = namespace.objects.iter().filter(|object| names.has_labels(&object.body));
                for object in objects.filter(|object| object.key.kind != ObjectKind::Pod).collect::<Vec<_>>() {
                    namespace.objects.remove(&object.key);
                }
            }
        }
    }
}

/// Returns the status of a resource whose Kafka has never been ready.
pub(super) fn awaiting(resource: &WorkerResource, kafka: &str) -> Value {
    let conditions = underway("Creating", &format!("waiting for Kafka {kafka} to be ready"));
    let mut status = CommonStatus::decode(&resource.status);
    status.conditions = Some(dated(conditions, status.conditions(), now()));
    status.encode_over(&resource.status)
}
