//! Carries out the plans of bridges and registries, and registers the Schemas. Their processes are kept like those of
//! Connect workers.

use std::collections::BTreeMap;
use std::time::Duration;

use ottla_administration::schemas;
use ottla_crds::bridge::KafkaBridgeSpec;
use ottla_crds::raw::{KafkaUser, SchemaResource, ServerResource};
use ottla_crds::{Kind, Part};
use ottla_http_plan::{Inputs, RegistryApi, ServersPlan, kafka_of, management_port, plan_servers, schema};
use ottla_model::{Object, ObjectKind};
use ottla_pki::{KeySize, PrivateKey};
use ottla_plan::platform::Socket;
use ottla_plan::question::ROUNDS_MAX;
use serde_json::json;
use tokio::time::Instant;

use super::nodes::refused;
use super::{IDLE, LocalError, RETRY, Supervisor, requeue_delay};
use crate::manifests::Manifests;
use crate::state::State;
use crate::{now, users};

/// When the Schemas of each registry are due, by its namespace and name. Another API makes them due earlier.
pub(super) type SchemasDue = BTreeMap<(String, String), (Instant, Option<RegistryApi>)>;

impl Supervisor {
    /// Reconciles all bridges, registries and Schemas, and returns the longest delay until the next pass.
    pub(super) async fn pass_servers(&mut self, failures: &mut Vec<LocalError>) -> Duration {
        let (mut next, mut apis) = (IDLE, BTreeMap::new());
        for place in 0..self.manifests.servers.len() {
            let (again, api) = self.reconcile_servers(place).await.unwrap_or_else(|error| {
                failures.push(error);
                (RETRY, None)
            });
            next = next.min(again);
            let resource = &self.manifests.servers[place];
            if resource.kind == Kind::SchemaRegistry {
                apis.insert((resource.namespace().to_owned(), resource.name().to_owned()), api);
            }
        }
        match self.follow_generated_users() {
            Ok(true) => next = Duration::ZERO,
            Ok(false) => {}
            Err(error) => failures.push(error),
        }
        next.min(self.pass_schemas(&apis).await)
    }

    async fn reconcile_servers(&mut self, place: usize) -> Result<(Duration, Option<RegistryApi>), LocalError> {
        let localized = self.localizer().workers(&self.manifests.servers[place]);
        let resource = &localized.resource;
        let named = kafka_of(resource).and_then(|name| self.localizer().unready(resource.namespace(), name));
        if let Some(kafka) = localized.awaited.or(named) {
            self.state.report(&mut self.manifests.servers[place], super::workers::awaiting(resource, &kafka));
            // Servers from before the change keep running.
            return self.settle_workers(resource, None).map(|()| (IDLE, None));
        }
        let mut plan = self.plan_servers(resource).await?;
        let progress = self.execute_plan(resource.namespace(), resource.name(), &plan.plan).await?;
        plan.conclude(resource, &progress, now());
        self.state.report(&mut self.manifests.servers[place], plan.plan.status.clone());
        self.settle_workers(resource, plan.processes.as_deref())?;
        Ok((requeue_delay(&plan.plan, &progress), plan.api))
    }

    /// Plans until no question is open.
    async fn plan_servers(&mut self, resource: &ServerResource) -> Result<ServersPlan, LocalError> {
        let home = resource.namespace();
        let mut world = self.world(home);
        for user in self.manifests.users.iter().filter(|user| user.namespace() == home) {
            world.insert(Object { key: ObjectKind::KafkaUser.named(user.name()), body: json!(user) });
        }
        let mut kafkas = self.manifests.kafkas.iter();
        let kafka = kafkas.find(|kafka| kafka.namespace() == home && Some(kafka.name()) == kafka_of(resource)).cloned();
        let bridge_port = KafkaBridgeSpec::decode(&resource.spec).http.and_then(|http| u64::try_from(http.port?).ok());
        // A management port that the server of another state folder takes would report that server's health as ours.
        let management = management_port(resource.kind, bridge_port);
        let is_internal = move |socket: &Socket| socket.port == management;
        let key = || PrivateKey::generate(KeySize::Elliptic);
        for _ in 0..ROUNDS_MAX {
            let (kafka, settings, password) = (kafka.as_ref(), &self.settings, ottla_pki::random_password);
            let (others, now) = (&Vec::from_iter(&self.manifests.servers), now());
            let plan = plan_servers(&Inputs { resource, others, kafka, world: &world, settings, now, password, key });
            if plan.plan.questions.is_empty() {
                return Ok(plan);
            }
            self.answer_all(home, plan.plan.questions, &mut world, false, is_internal).await?;
        }
        Err(LocalError::Questions(format!("{} {home}/{}", resource.kind.name(), resource.name())))
    }

    /// Has the KafkaUsers that plans have applied or deleted reconciled. Returns whether there were any.
    fn follow_generated_users(&mut self) -> Result<bool, LocalError> {
        let wanted = |users: &[KafkaUser]| {
            users.iter().map(|user| (user.metadata.clone(), user.spec.clone())).collect::<Vec<_>>()
        };
        let before = wanted(&self.manifests.users);
        add_generated_users(&mut self.manifests, &mut self.state)?;
        if before == wanted(&self.manifests.users) {
            return Ok(false);
        }
        self.users.make_due();
        let path = self.folder.path();
        users::delete_removed(&self.manifests.users, &mut self.state, path).map_err(refused(path))?;
        Ok(true)
    }

    /// Reconciles the Schemas that are due, and returns the time until the next ones are.
    async fn pass_schemas(&mut self, apis: &BTreeMap<(String, String), Option<RegistryApi>>) -> Duration {
        let mut by_registry: BTreeMap<_, Vec<usize>> = BTreeMap::new();
        for (place, resource) in self.manifests.schemas.iter().enumerate() {
            let key = (resource.namespace().to_owned(), schema::registry_of(resource).to_owned());
            by_registry.entry(key).or_default().push(place);
        }
        for (key, places) in by_registry {
            let api = apis.get(&key).and_then(Option::as_ref);
            if self.schemas_due.get(&key).is_some_and(|(at, last)| Instant::now() < *at && last.as_ref() == api) {
                continue;
            }
            let world = self.world(&key.0);
            let own: Vec<&SchemaResource> = places.iter().map(|place| &self.manifests.schemas[*place]).collect();
            let statuses = match apis.contains_key(&key) {
                true => schemas::reconcile(api, &own, &world, now).await,
                false => own.iter().map(|resource| schema::without_registry(resource, now())).collect(),
            };
            // A missing ConfigMap arrives with the manifests, whose change makes all Schemas due.
            let delay = if api.is_some() && statuses.iter().any(schemas::is_unanswered) { RETRY } else { IDLE };
            self.schemas_due.insert(key, (Instant::now() + delay, api.cloned()));
            for (place, status) in places.into_iter().zip(statuses) {
                self.state.report(&mut self.manifests.schemas[place], status);
            }
        }
        self.schemas_due.values().map(|(at, _)| at.saturating_duration_since(Instant::now())).min().unwrap_or(IDLE)
    }
}

/// Replaces the users of registries in the manifests with those that plans have applied. A user of the same name in a file
/// takes precedence.
pub(super) fn add_generated_users(manifests: &mut Manifests, state: &mut State) -> Result<(), LocalError> {
    let owner = |user: &KafkaUser| {
        let mut owners = user.metadata.owner_references.iter().flatten();
        owners.find(|owner| owner.kind == Kind::SchemaRegistry.name()).map(|owner| owner.name.clone())
    };
    manifests.users.retain(|user| owner(user).is_none());
    let mut generated: Vec<KafkaUser> = Vec::new();
    for namespace in state.namespaces.values_mut() {
        for object in namespace.objects.of_kind(ObjectKind::KafkaUser) {
            let user: KafkaUser = serde_json::from_value(object.body).unwrap_or_default();
            let is_owner = |one: &ServerResource| {
                one.kind == Kind::SchemaRegistry
                    && one.namespace() == user.namespace()
                    && Some(one.name()) == owner(&user).as_deref()
            };
            let is_in_a_file =
                manifests.users.iter().any(|one| one.namespace() == user.namespace() && one.name() == user.name());
            match manifests.servers.iter().any(is_owner) && !is_in_a_file {
                true => generated.push(user),
                false => namespace.objects.remove(&object.key),
            }
        }
    }
    generated.iter_mut().try_for_each(|user| state.identify(user))?;
    manifests.users.append(&mut generated);
    Ok(())
}

/// Forgets the Schemas that are no longer in the manifests. Their schemas stay in the registry.
pub(super) fn forget_removed_schemas(manifests: &Manifests, state: &mut State) {
    for (home, name) in state.removed(&manifests.schemas) {
        tracing::info!("Schema {home}/{name} was removed from the manifests; it stays in its registry");
        state.forget(Kind::Schema.name(), &home, &name);
    }
}
