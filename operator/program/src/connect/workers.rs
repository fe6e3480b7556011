//! The pass over the Kubernetes objects and the status of a cluster of workers: observe, plan, apply, report.
//!
//! It never calls a worker. The status includes what the passes over the REST API have last seen.

use std::rc::Rc;
use std::sync::Arc;
use std::time::Duration;

use ottla_connect_plan::{Inputs, WorkersPlan, adoption, plan_workers};
use ottla_crds::raw::{KafkaConnector, WorkerResource};
use ottla_crds::shared::{ConnectorPlugin, WorkerStatus};
use ottla_crds::{Kind, Status};
use ottla_model::console::Publishing;
use ottla_plan::World;
use ottla_plan::question::ROUNDS_MAX;
use serde::Deserialize;
use serde_json::Value;

use super::link::{Link, Service};
use super::{Connect, mirror};
use crate::apply::apply;
use crate::compact::CompactAny;
use crate::context::now;
use crate::error::Error;
use crate::owner::{Owner, Reference, reference};
use crate::queue::Part;
use crate::watched::{self, Watched};
use crate::{console, kafka, observe, report};

/// A plan with its inputs.
struct Planned {
    compact: Arc<CompactAny>,
    resource: WorkerResource,
    world: World,
    plan: WorkersPlan,
}

impl Connect<'_> {
    /// Reconciles the objects and the status of a resource. Returns the time until the next pass, or `None` if the
    /// resource is gone.
    pub(super) async fn reconcile_workers(&self, id: &Reference) -> Result<Option<Duration>, Error> {
        let Some(Planned { compact, resource, world, mut plan }) = self.plan(id).await? else {
            let had_tls = self.link(id).is_some_and(|link| link.authorities.is_some());
            self.forget(id);
            if had_tls {
                console::publish(self.context, id.kind, &id.namespace, &id.name, &Publishing::Remove).await;
            }
            return Ok(None);
        };
        let is_strimzis = ottla_plan::adoption::leaves_status(&plan.plan, &world);
        let is_suspended = is_strimzis && !adoption::takes_connectors(&resource);
        // Connectors are served even if actions fail.
        self.learn(id, Link::new(compact, &resource, &plan, is_suspended, self.link(id).as_deref()));
        console::publish(self.context, id.kind, &id.namespace, &id.name, &plan.plan.console).await;
        let (client, owner) = (&self.context.client, Owner::from(&resource));
        let Some(applied) = apply(self.context, owner, &plan.plan, &world).await? else {
            return Ok(Some(kafka::AFTER_ACTIONS));
        };
        plan.conclude(&resource, &applied.progress, now());
        let status = self.status(id, &resource, &plan);
        adoption::report_connectors(&mut plan.plan, &status);
        if let Some(failed) = self.clusters.borrow().get(id).and_then(|cluster| cluster.failed.as_ref()) {
            adoption::report_failed(&mut plan.plan, failed.as_deref().ok());
        }
        report::adoption(client, owner, &plan.plan).await?;
        if !is_strimzis {
            report::status(client, owner, &status).await?;
        }
        if let Some(error) = applied.error {
            return Err(error);
        }
        report::answered(client, owner, &plan.answered.iter().cloned().collect()).await?;
        // The caches lack Strimzi's objects.
        if !is_strimzis && plan.plan.adoption.is_none() {
            self.watched(id).expect(id, &plan.plan, &world);
        }
        Ok(Some(kafka::requeue_delay(self.context, &plan.plan)))
    }

    /// Plans from the caches, and again from fresh reads if that plan would write anything, as [`crate::kafka`] does.
    /// Returns `None` if the resource is gone or being deleted, or the selector excludes it.
    async fn plan(&self, id: &Reference) -> Result<Option<Planned>, Error> {
        let is_alive = |resource: &Arc<CompactAny>| kube::Resource::meta(&**resource).deletion_timestamp.is_none();
        let Some(compact) = self.resources().get(id).filter(is_alive) else { return Ok(None) };
        if let Some(mut world) = self.watched(id).world(id) {
            let resource = compact.workers(id.kind);
            if let Ok(plan) = self.answered_plan(&resource, &mut world).await
                && plan.plan.actions.is_empty()
                && plan.plan.adoption.is_none()
                && plan.answered.is_empty()
                && self.status(id, &resource, &plan) == resource.status
            {
                return Ok(Some(Planned { compact, resource, world, plan }));
            }
        }
        self.watched(id).read(id);
        let client = &self.context.client;
        let Some(compact) = observe::any(client, id).await?.map(Arc::new).filter(is_alive) else { return Ok(None) };
        let resource = compact.workers(id.kind);
        let planned = async {
            let mut world = observe::world(client, Owner::from(&resource)).await?;
            Ok((self.answered_plan(&resource, &mut world).await?, world))
        };
        match planned.await {
            Ok((plan, world)) => Ok(Some(Planned { compact, resource, world, plan })),
            Err(error) => {
                report::denied(client, Owner::from(&resource), &error).await?;
                Err(error)
            }
        }
    }

    /// Plans and answers questions until none is open.
    async fn answered_plan(&self, resource: &WorkerResource, world: &mut World) -> Result<WorkersPlan, Error> {
        let others = self.all_workers();
        let others: Vec<&WorkerResource> = others.iter().collect();
        let (context, password) = (self.context, ottla_pki::random_password);
        let connectors = self.connectors_in(resource.namespace());
        let connectors = connectors.as_deref();
        for _ in 0..ROUNDS_MAX {
            let settings = &context.settings.plan;
            let plan =
                plan_workers(&Inputs { resource, others: &others, connectors, world, settings, now: now(), password });
            if plan.plan.questions.is_empty() {
                return Ok(plan);
            }
            observe::answer(&context.client, &context.keys, resource.into(), plan.plan.questions, world).await?;
        }
        Err(Error::Questions(ROUNDS_MAX))
    }

    /// Returns the KafkaConnectors of a namespace, unless they could not be listed.
    fn connectors_in(&self, namespace: &str) -> Option<Vec<KafkaConnector>> {
        let resources = self.resources();
        // No resource has an empty name.
        let is_listed = resources.lacks(&reference(Kind::KafkaConnector, namespace, ""));
        let found = resources.of_kind(Kind::KafkaConnector).filter(|(id, _)| id.namespace == namespace);
        is_listed.then(|| found.map(|(_, connector)| connector.0.resource()).collect())
    }

    fn all_workers(&self) -> Vec<WorkerResource> {
        let resources = self.resources();
        let all = Kind::WORKERS.into_iter().flat_map(|kind| resources.of_kind(kind));
        all.map(|(id, resource)| resource.workers(id.kind)).collect()
    }

    /// Returns the planned status, with the plugins of a KafkaConnect or the connectors of a mirror.
    fn status(&self, id: &Reference, resource: &WorkerResource, plan: &WorkersPlan) -> Value {
        let clusters = self.clusters.borrow();
        let (cluster, mut status) = (clusters.get(id), plan.plan.status.clone());
        if id.kind.is_mirror() {
            let mirrored = cluster.and_then(|cluster| cluster.mirrored.as_ref());
            return mirror::status(resource, (&status, plan.held.is_some()), mirrored);
        }
        if let Some(listed) = cluster.and_then(|cluster| cluster.plugins.as_ref()) {
            let plugins = listed.iter().filter_map(|plugin| ConnectorPlugin::deserialize(plugin).ok());
            WorkerStatus::edit(&mut status, |status| {
                if status.url.is_some() {
                    status.connector_plugins = Some(plugins.collect());
                }
            });
        }
        status
    }

    /// Records the link of a cluster, and wakes the passes that its changes concern.
    fn learn(&self, id: &Reference, link: Link) {
        let link = Rc::new(link);
        let mut clusters = self.clusters.borrow_mut();
        let cluster = clusters.entry(id.clone()).or_default();
        if link.managed().is_none() {
            // Connectors may be in any state once the workers are back.
            cluster.mirrored = None;
        }
        if link.api.is_none() || link.service != Service::Suspended {
            cluster.failed = None;
        }
        let earlier = cluster.link.replace(Rc::clone(&link));
        let is_alike =
            |old: &Rc<Link>| old.service == link.service && old.resource.0.has_same_desired_state(&link.resource.0);
        let earlier = earlier.filter(is_alike);
        if earlier.is_none() {
            self.wake_connectors(id);
        }
        if earlier.is_none_or(|old| old.ready != link.ready || old.wanted != link.wanted || old.is_held != link.is_held)
        {
            self.wake(id, Part::Api);
        }
    }

    fn forget(&self, id: &Reference) {
        self.watched(id).forget(id);
        self.clusters.borrow_mut().remove(id);
        self.patched.borrow_mut().remove(id);
        self.unremoved.borrow_mut().remove(id);
        self.wake_connectors(id);
    }

    fn watched(&self, id: &Reference) -> &Watched {
        watched::of_namespace(&self.caches, &id.namespace)
    }
}
