//! KafkaAccess resources: reads the cluster and the user that each refers to, and writes its Secret and its status.
//!
//! The kind is optional. The controller starts once its definition is installed and the operator may list it.

use std::convert::Infallible;
use std::sync::Arc;

use futures::channel::mpsc;
use kube::api::{Api, ListParams};
use kube::runtime::controller::{Action, Config, Controller};
use kube::runtime::{reflector, watcher};
use ottla_crds::raw::{KafkaAccess, RawResource};
use ottla_crds::{Kind, Marker};
use ottla_plan::REFUSED;
use ottla_plan::binding::{Binding, ObservedBinding, Reference, binding_failed};
use serde_json::Value;

use crate::compact::{CompactAccess, CompactKafka};
use crate::context::{Context, now};
use crate::dependents::Trigger;
use crate::error::{Attempt, Error};
use crate::metrics::Present;
use crate::settings::Scope;
use crate::watched::Failures;
use crate::{apply, discovery, kubernetes, observe, report, wake};

/// The number of concurrent reconciliations. A change of a cluster wakes all of its bindings, which must not crowd out other work.
const CONCURRENT_MAX: u16 = 4;

/// Reconciles the KafkaAccess resources of one namespace, or of all, until `stop` completes.
pub(crate) async fn run(
    context: Arc<Context>,
    namespace: Option<String>,
    stop: impl Future<Output = ()> + Send + Sync + 'static,
) {
    let (namespace, mut stop) = (namespace.as_deref(), Box::pin(stop));
    tokio::select! {
        () = discovery::optional(&context.client, namespace, Kind::KafkaAccess, || {}) => {}
        () = &mut stop => return,
    }
    let (store, writer) = reflector::store::<CompactAccess>();
    context.metrics.count(Kind::KafkaAccess, {
        let store = store.clone();
        move || store.state().iter().map(|access| Present::of(access)).collect()
    });
    let events = watcher(kubernetes::resources(&context.watch_client, namespace), watcher::Config::default());
    let (trigger, triggered) = mpsc::unbounded();
    let bindings = Arc::new(Bindings { context: Arc::clone(&context), trigger });
    let results = Controller::for_stream(wake::cached(events, writer, Failures::default()), store)
        .with_config(Config::default().concurrency(CONCURRENT_MAX))
        .reconcile_on(triggered)
        .graceful_shutdown_on(stop)
        .run(reconcile, |_, _: &Infallible, _| Action::await_change(), bindings);
    wake::drive(results, |namespace, name| {
        context.dependents.forget(namespace, name);
        context.gone(Kind::KafkaAccess, namespace, name);
    })
    .await;
}

struct Bindings {
    context: Arc<Context>,
    trigger: Trigger,
}

async fn reconcile(access: Arc<CompactAccess>, bindings: Arc<Bindings>) -> Result<Action, Infallible> {
    let access = access.resource();
    let work = Box::pin(bindings.work(&access));
    Ok(bindings.context.reconcile(Kind::KafkaAccess, access.namespace(), access.name(), work).await)
}

impl Bindings {
    async fn work(&self, access: &KafkaAccess) -> Result<Action, Error> {
        // Kubernetes deletes the Secret with its owner.
        if access.metadata.deletion_timestamp.is_some() {
            return Ok(Action::await_change());
        }
        let written = match Binding::read(access, now()) {
            Ok(binding) if self.is_of_another_operator(access, &binding.kafka).await? => {
                return Ok(Action::requeue(self.context.settings.full_interval));
            }
            Ok(binding) => self.write(access, &binding).await,
            Err(status) => Ok(status),
        };
        let client = &self.context.client;
        if let Some(why) = written.as_ref().err().and_then(Error::refusal) {
            report::status(client, access.into(), &binding_failed(access, REFUSED, &why, now())).await?;
        }
        report::status(client, access.into(), &written?).await?;
        Ok(Action::requeue(self.context.settings.full_interval))
    }

    /// Returns whether the cluster exists and the resource selector excludes it.
    async fn is_of_another_operator(&self, access: &KafkaAccess, kafka: &Reference) -> Result<bool, Error> {
        let Some(selector) = &self.context.settings.selector else { return Ok(false) };
        if self.read::<ottla_crds::Kafka>(access, kafka).await?.is_none() {
            return Ok(false);
        }
        let Reference { namespace, name, .. } = kafka;
        let api = kubernetes::resources::<CompactKafka>(&self.context.client, Some(namespace));
        let selected = ListParams::default().labels(selector).fields(&format!("metadata.name={name}"));
        let found =
            api.list(&selected).await.attempt(|| format!("match Kafka {namespace}/{name} with the selector"))?;
        Ok(found.items.is_empty())
    }

    /// Brings the Secret up to date, and returns the status.
    async fn write(&self, access: &KafkaAccess, binding: &Binding) -> Result<Value, Error> {
        let client = &self.context.client;
        let mut observed =
            ObservedBinding { kafka: self.read(access, &binding.kafka).await?, ..ObservedBinding::default() };
        observed.cert_manager = self.context.settings.plan.cert_manager;
        observed.tenants = self.context.clusters.tenants(&binding.kafka.namespace, &binding.kafka.name);
        if let Some(user) = &binding.user {
            observed.user = self.read(access, user).await?;
            if let Some(key) = observed.user.as_ref().and_then(|user| binding.credentials(user)) {
                observed.credentials = observe::get(client, &user.namespace, &key).await?;
            }
        }
        for key in binding.former_secret.iter().chain([&binding.secret]) {
            observed.secrets.extend(observe::get(client, access.namespace(), key).await?);
        }
        let plan = binding.plan(access, &observed, now());
        for action in &plan.actions {
            tracing::info!(resource = %format_args!("KafkaAccess {}/{}", access.namespace(), access.name()), "{action}");
            let seen = observed.secrets.iter().find(|secret| secret.key == action.target());
            apply::single(&self.context, access.namespace(), action, seen).await?;
        }
        Ok(plan.status)
    }

    /// Reads a resource and subscribes to its changes. Namespaces that are not served count as empty, even if the
    /// operator could read them.
    async fn read<K: Marker>(&self, access: &KafkaAccess, source: &Reference) -> Result<Option<RawResource<K>>, Error> {
        let Reference { namespace, name, .. } = source;
        if let Scope::Some(served) = &self.context.settings.scope
            && namespace != access.namespace()
            && !served.contains(namespace)
        {
            return Ok(None);
        }
        self.context.dependents.subscribe(source, access.namespace(), access.name(), &self.trigger);
        let api: Api<RawResource<K>> = Api::namespaced(self.context.client.clone(), namespace);
        api.get_opt(name).await.attempt(|| format!("read {} {namespace}/{name}", K::NAME))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::fake_api::{NAMESPACE, Server};

    #[tokio::test]
    async fn a_binding_is_left_alone_if_the_selector_excludes_its_cluster() {
        let server = Server::start().await;
        let mut context = server.context();
        context.settings.selector = Some("operator=ottla".to_owned());
        let bindings = Bindings { context: Arc::new(context), trigger: mpsc::unbounded().0 };
        let access = KafkaAccess::new(NAMESPACE, "app", serde_json::json!({"kafka": {"name": "my-cluster"}}));
        assert_eq!(bindings.work(&access).await.unwrap(), Action::requeue(bindings.context.settings.full_interval));
        assert_eq!(Vec::from_iter(server.state().requests.keys()), ["GET kafkas", "GET kafkas all"]);
    }
}
