//! The controller of KafkaBridge, SchemaRegistry and Schema resources. Each kind is optional.
//!
//! The pods of a resource and the Schemas of a registry are separate items of one [`crate::queue`], so a registry that
//! hangs does not delay the change that repairs it. The pass over the pods leaves the registry's address for [`schemas`].

mod schemas;

use std::cell::RefCell;
use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, MutexGuard};
use std::time::Duration;

use futures::StreamExt;
use futures::stream::BoxStream;
use kube::api::Api;
use ottla_crds::Kind;
use ottla_crds::raw::{Kafka, ServerResource};
use ottla_http_plan::{Inputs, RegistryApi, ServersPlan, kafka_of, plan_servers};
use ottla_model::console::Publishing;
use ottla_pki::{KeySize, PrivateKey};
use ottla_plan::World;
use ottla_plan::question::ROUNDS_MAX;
use tokio::time::Instant;

use crate::apply::apply;
use crate::compact::CompactAny;
use crate::context::{Context, lock, now};
use crate::error::{Attempt, Error};
use crate::owner::{Owner, Reference};
use crate::queue::{Item, Part, Queue};
use crate::resources::{self, Change, Resources};
use crate::watched::{self, Caches};
use crate::{console, kafka, observe, report};

/// The kinds of this controller.
const KINDS: [Kind; 3] = [Kind::KafkaBridge, Kind::SchemaRegistry, Kind::Schema];

/// The state of the controller. No borrow is held across an await.
struct Servers<'a> {
    context: &'a Context,
    caches: Caches,
    /// The metrics read them too.
    resources: Arc<Mutex<Resources>>,
    queue: RefCell<Queue>,
    /// The result of the last pass over each registry: its API, unless it cannot be asked.
    apis: RefCell<BTreeMap<Reference, Option<RegistryApi>>>,
    /// The registries whose Schemas wait for nothing but ConfigMaps. An event removes the entry, which is `None` during a pass.
    awaited: RefCell<BTreeMap<Reference, Option<schemas::Awaited>>>,
}

/// Reconciles the resources in the namespaces of `caches` until `stop` completes. `woken` yields the resources whose
/// objects have changed.
pub(crate) async fn run(
    context: &Context,
    caches: Caches,
    woken: BoxStream<'static, Reference>,
    stop: impl Future<Output = ()>,
) {
    let servers = Servers::new(context, caches, Arc::default());
    let woken = woken.map(|owner| servers.wake(&owner, Part::Workers));
    let renewals = context.clusters.renewals().map(|namespace| servers.on_renewal(&namespace));
    let woken = futures::stream::select(woken, Box::pin(renewals));
    let (on_change, pass) = (|change: &Change| servers.on_change(change), async |item: &Item| servers.pass(item).await);
    let state = (&servers.resources, &servers.queue);
    resources::run((context, &servers.caches), state, &KINDS, woken, on_change, pass, stop).await;
}

impl<'a> Servers<'a> {
    fn new(context: &'a Context, caches: Caches, resources: Arc<Mutex<Resources>>) -> Servers<'a> {
        let (queue, apis, awaited) = Default::default();
        Servers { context, caches, resources, queue, apis, awaited }
    }

    fn on_change(&self, Change { id, versions }: &Change) {
        match id.kind {
            Kind::Schema => versions.iter().for_each(|version| self.wake(&schemas::registry_of(version), Part::Api)),
            _ => self.wake(id, Part::Workers),
        }
    }

    /// Makes the servers beside a cluster follow its CA, which they trust and may have a certificate from.
    fn on_renewal(&self, namespace: &str) {
        let resources = self.resources();
        let servers = Kind::SERVERS.into_iter().flat_map(|kind| resources.of_kind(kind));
        for (id, _) in servers.filter(|(id, _)| id.namespace == namespace) {
            // Their cache has the Secrets as they were.
            watched::of_namespace(&self.caches, namespace).forget(id);
            self.wake(id, Part::Workers);
        }
    }

    /// Runs one item. Returns the delay until its next run, if it asks for one or fails.
    async fn pass(&self, item: &Item) -> Option<Duration> {
        let (context, id) = (self.context, &item.cluster);
        let again = match item.part {
            Part::Workers => context.timed(id.kind, &id.namespace, &id.name, Box::pin(self.reconcile(id))).await,
            // One pass covers all Schemas of a registry, so it is counted under the registry's name.
            _ => context.timed(Kind::Schema, &id.namespace, &id.name, Box::pin(self.reconcile_schemas(id))).await,
        };
        again.unwrap_or_else(Some)
    }

    /// Reconciles the objects and the status of a resource. Returns the time until the next pass, or `None` if the
    /// resource is gone.
    async fn reconcile(&self, id: &Reference) -> Result<Option<Duration>, Error> {
        let watched = watched::of_namespace(&self.caches, &id.namespace);
        let Some((resource, world, mut plan)) = self.plan(id).await? else {
            watched.forget(id);
            if self.apis.borrow_mut().remove(id).is_some() {
                self.wake(id, Part::Api);
                console::publish(self.context, id.kind, &id.namespace, &id.name, &Publishing::Remove).await;
            }
            return Ok(None);
        };
        if id.kind == Kind::SchemaRegistry
            && self.apis.borrow_mut().insert(id.clone(), plan.api.clone()).as_ref() != Some(&plan.api)
        {
            self.wake(id, Part::Api);
        }
        let Some(applied) = apply(self.context, Owner::from(&resource), &plan.plan, &world).await? else {
            return Ok(Some(kafka::AFTER_ACTIONS));
        };
        plan.conclude(&resource, &applied.progress, now());
        report::adoption(&self.context.client, Owner::from(&resource), &plan.plan).await?;
        if !ottla_plan::adoption::leaves_status(&plan.plan, &world) {
            report::status(&self.context.client, Owner::from(&resource), &plan.plan.status).await?;
        }
        console::publish(self.context, id.kind, &id.namespace, &id.name, &plan.plan.console).await;
        if let Some(error) = applied.error {
            return Err(error);
        }
        // The caches lack Strimzi's objects.
        if plan.plan.adoption.is_none() {
            watched.expect(id, &plan.plan, &world);
        }
        Ok(Some(kafka::requeue_delay(self.context, &plan.plan)))
    }

    /// Plans from the caches, and again from fresh reads if that plan would write anything, as [`crate::kafka`] does.
    /// Returns `None` if the resource is gone or being deleted, or the selector excludes it.
    async fn plan(&self, id: &Reference) -> Result<Option<(ServerResource, World, ServersPlan)>, Error> {
        let (client, watched) = (&self.context.client, watched::of_namespace(&self.caches, &id.namespace));
        let alive = |found: &CompactAny| {
            Some(found.workers(id.kind)).filter(|resource| resource.metadata.deletion_timestamp.is_none())
        };
        let cached = self.resources().get(id);
        let Some(resource) = cached.as_deref().and_then(alive) else { return Ok(None) };
        if let Some(mut world) = watched.world(id)
            && let Ok(plan) = self.answered_plan(&resource, &mut world).await
            && plan.plan.actions.is_empty()
            && plan.plan.adoption.is_none()
            && plan.plan.status == resource.status
        {
            return Ok(Some((resource, world, plan)));
        }
        watched.read(id);
        let Some(resource) = observe::any(client, id).await?.as_ref().and_then(alive) else { return Ok(None) };
        let planned = async {
            let mut world = observe::world(client, Owner::from(&resource)).await?;
            Ok((self.answered_plan(&resource, &mut world).await?, world))
        };
        match planned.await {
            Ok((plan, world)) => Ok(Some((resource, world, plan))),
            Err(error) => {
                report::denied(client, Owner::from(&resource), &error).await?;
                Err(error)
            }
        }
    }

    /// Plans and answers questions until none is open.
    async fn answered_plan(&self, resource: &ServerResource, world: &mut World) -> Result<ServersPlan, Error> {
        let (context, password) = (self.context, ottla_pki::random_password);
        let key = || PrivateKey::generate(KeySize::Elliptic);
        let kafkas: Api<Kafka> = Api::namespaced(context.client.clone(), resource.namespace());
        let kafka = match kafka_of(resource) {
            Some(name) => kafkas.get_opt(name).await.attempt(|| format!("read Kafka {name}"))?,
            None => None,
        };
        let registries: Vec<ServerResource> = match resource.kind {
            kind @ Kind::SchemaRegistry => self.resources().of_kind(kind).map(|(_, one)| one.workers(kind)).collect(),
            _ => Vec::new(),
        };
        let others = &Vec::from_iter(&registries);
        for _ in 0..ROUNDS_MAX {
            let (kafka, settings) = (kafka.as_ref(), &context.settings.plan);
            let plan = plan_servers(&Inputs { resource, others, kafka, world, settings, now: now(), password, key });
            if plan.plan.questions.is_empty() {
                return Ok(plan);
            }
            observe::answer(&context.client, &context.keys, resource.into(), plan.plan.questions, world).await?;
        }
        Err(Error::Questions(ROUNDS_MAX))
    }

    fn wake(&self, id: &Reference, part: Part) {
        if part == Part::Api {
            self.awaited.borrow_mut().remove(id);
        }
        self.queue.borrow_mut().schedule(Item { cluster: id.clone(), part }, Instant::now());
    }

    fn resources(&self) -> MutexGuard<'_, Resources> {
        lock(&self.resources)
    }
}

#[cfg(test)]
mod tests {
    use kube::runtime::reflector;
    use kube::runtime::watcher::Event;
    use serde_json::json;

    use super::*;
    use crate::fake_api::Server;
    use crate::owner::reference;
    use crate::resources::{News, Source};
    use crate::watched::{Failures, Watched};

    #[tokio::test]
    async fn a_changed_ca_makes_the_registries_beside_it_read_their_secrets_again() {
        let (source, mut resources) = (Source { kind: Kind::SchemaRegistry, namespace: None }, Resources::default());
        let watched = Arc::new(Watched::new(reflector::store().0, Vec::new(), Failures::default(), Duration::ZERO));
        let ids = ["beside", "elsewhere"].map(|namespace| reference(source.kind, namespace, "r"));
        for id in &ids {
            let registry = serde_json::from_value(json!({"metadata": {"name": id.name, "namespace": id.namespace}}));
            resources.on_news(&source, News::Event(Box::new(Event::Apply(registry.unwrap()))));
            watched.read(id);
            watched.expect(id, &ottla_plan::Plan::default(), &World::default());
        }
        let context = Server::start().await.context();
        let servers = Servers::new(&context, [(None, Arc::clone(&watched))].into(), Arc::new(Mutex::new(resources)));

        servers.on_renewal("beside");
        let due = std::iter::from_fn(|| servers.queue.borrow_mut().start(Instant::now()));
        assert_eq!(Vec::from_iter(due.map(|item| item.cluster)), ids[..1]);
        assert_eq!(ids.map(|id| watched.world(&id).is_some()), [false, true]);
    }
}
