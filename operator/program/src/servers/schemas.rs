//! The pass over all Schemas of one registry: reads them and their ConfigMaps, has them registered, and writes their
//! statuses. A deleted Schema needs nothing, because its schema stays in the registry.

use std::collections::BTreeSet;
use std::time::Duration;

use kube::api::ListParams;
use ottla_administration::schemas;
use ottla_crds::Kind;
use ottla_crds::raw::SchemaResource;
use ottla_http_plan::schema;
use ottla_model::{Object, ObjectKey, names};
use ottla_plan::World;
use tokio::time::Instant;

use super::Servers;
use crate::compact::CompactAny;
use crate::context::now;
use crate::error::{Attempt, Error};
use crate::owner::{Reference, reference};
use crate::{kubernetes, observe, report};

/// The delay while a registry that should be ready does not respond, or a ConfigMap is missing. No watch reports either.
const RETRY: Duration = Duration::from_secs(5);

/// The ConfigMaps that the Schemas of a registry wait for. Only these are read until one changes or a full pass is due.
pub(super) struct Awaited {
    keys: BTreeSet<ObjectKey>,
    /// The ConfigMaps as the last pass saw them, for those that exist.
    seen: Vec<Object>,
    until: Instant,
}

/// Returns the registry that a Schema names.
pub(super) fn registry_of(resource: &CompactAny) -> Reference {
    let resource: SchemaResource = resource.typed();
    reference(Kind::SchemaRegistry, resource.namespace(), schema::registry_of(&resource))
}

impl Servers<'_> {
    /// Reconciles the Schemas that name a registry. Returns the time until the next pass, unless an event will cause it.
    pub(super) async fn reconcile_schemas(&self, id: &Reference) -> Result<Option<Duration>, Error> {
        let last = self.awaited.borrow_mut().insert(id.clone(), None).flatten();
        let outcome = self.poll_or_reconcile(id, last).await;
        let mut all = self.awaited.borrow_mut();
        let is_current = all.remove(id).is_some();
        let (delay, awaited) = outcome?;
        all.extend(awaited.filter(|_| is_current).map(|awaited| (id.clone(), Some(awaited))));
        Ok(delay)
    }

    async fn poll_or_reconcile(
        &self,
        id: &Reference,
        last: Option<Awaited>,
    ) -> Result<(Option<Duration>, Option<Awaited>), Error> {
        let (client, Reference { namespace, name, .. }) = (&self.context.client, id);
        if let Some(last) = last.filter(|last| Instant::now() < last.until)
            && self.read_all(namespace, &last.keys).await? == last.seen
        {
            return Ok((Some(RETRY), Some(last)));
        }
        let is_own =
            |(of, resource): (&Reference, &CompactAny)| of.namespace == *namespace && registry_of(resource) == *id;
        if !self.resources().of_kind(Kind::Schema).any(is_own) {
            return Ok((None, None));
        }
        let (known, interval) = (self.apis.borrow().get(id).cloned(), self.context.settings.full_interval);
        if known.is_none() && names::is_valid(name) && observe::any(client, id).await?.is_some() {
            // The registry has not been reconciled yet, or belongs to another operator.
            return Ok((Some(interval), None));
        }
        // The cache may lack the last status, which records the level that was set.
        let listed = kubernetes::of_kind(client, Some(namespace), Kind::Schema).list(&ListParams::default()).await;
        let listed = listed.attempt(|| format!("list the Schemas in {namespace}"))?;
        let all: Vec<SchemaResource> =
            listed.items.into_iter().filter(|one| registry_of(one) == *id).map(|one| one.typed()).collect();
        let mut own: Vec<&SchemaResource> =
            all.iter().filter(|one| one.metadata.deletion_timestamp.is_none()).collect();
        own.sort_by_key(|one| one.metadata.creation_timestamp.as_ref().map(|time| time.0));
        let named: BTreeSet<ObjectKey> = own.iter().copied().filter_map(schema::config_map_of).collect();
        let (mut seen, mut world) = (self.read_all(namespace, &named).await?, World::default());
        seen.iter().cloned().for_each(|object| world.insert(object));
        let statuses = match &known {
            Some(api) => schemas::reconcile(api.as_ref(), &own, &world, now).await,
            None => own.iter().map(|resource| schema::without_registry(resource, now())).collect(),
        };
        // One status that cannot be written must not hold back the others.
        let mut written = Ok(());
        let mut keys = BTreeSet::new();
        for (resource, status) in own.into_iter().zip(&statuses) {
            written = written.and(report::status(client, resource.into(), status).await);
            keys.extend(schema::config_map_of(resource).filter(|_| schemas::lacks_config_map(status)));
        }
        written?;
        let is_unanswered = statuses.iter().any(schemas::is_unanswered);
        if known.flatten().is_none() || (keys.is_empty() && !is_unanswered) {
            return Ok((Some(interval), None));
        }
        seen.retain(|object| keys.contains(&object.key));
        let awaited = (!is_unanswered).then(|| Awaited { keys, seen, until: Instant::now() + interval });
        Ok((Some(RETRY.min(interval)), awaited))
    }

    /// Reads those of the objects that exist.
    async fn read_all(&self, namespace: &str, keys: &BTreeSet<ObjectKey>) -> Result<Vec<Object>, Error> {
        let mut found = Vec::new();
        for key in keys {
            found.extend(observe::get(&self.context.client, namespace, key).await?);
        }
        Ok(found)
    }
}

#[cfg(test)]
mod tests {
    use std::sync::{Arc, Mutex};

    use kube::runtime::watcher::Event;
    use ottla_http_plan::RegistryApi;
    use serde_json::json;

    use super::*;
    use crate::fake_api::{NAMESPACE, Server};
    use crate::queue::Part;
    use crate::resources::{News, Resources, Source};

    #[tokio::test]
    async fn only_a_missing_config_map_is_read_until_it_appears_or_a_schema_changes() {
        let spec = json!({"registry": "r", "valueFrom": {"configMapKeyRef": {"name": "m", "key": "k"}}});
        let schema = json!({"metadata": {"name": "s", "namespace": NAMESPACE}, "spec": spec});
        let server = Server::start().await;
        let answer = |request: &str, body| drop(server.state().fixed.insert(request.to_owned(), body));
        answer("GET schemas", json!({"metadata": {}, "items": [schema]}));
        answer("PATCH schemas/s/status", schema.clone());
        answer("GET configmaps/m", json!({"kind": "Status", "status": "Failure", "code": 404, "reason": "NotFound"}));
        answer("POST subjects/s", json!({"id": 1, "version": 1}));
        let (source, mut resources) = (Source { kind: Kind::Schema, namespace: None }, Resources::default());
        resources.on_news(&source, News::Event(Box::new(Event::Apply(serde_json::from_value(schema).unwrap()))));
        let (context, id) = (server.context(), reference(Kind::SchemaRegistry, NAMESPACE, "r"));
        let servers = Servers::new(&context, Default::default(), Arc::new(Mutex::new(resources)));
        let api = RegistryApi { url: server.url(), token: None, trust: None };
        servers.apis.borrow_mut().insert(id.clone(), Some(api));
        let pass = async || {
            let delay = Box::pin(servers.reconcile_schemas(&id)).await.unwrap();
            (delay == Some(RETRY), server.state().count("GET schemas"))
        };

        assert_eq!([pass().await, pass().await], [(true, 1), (true, 1)]);
        servers.wake(&id, Part::Api);
        assert_eq!([pass().await, pass().await], [(true, 2), (true, 2)]);
        answer("GET configmaps/m", json!({"metadata": {"name": "m"}, "data": {"k": "\"string\""}}));
        assert_eq!(pass().await, (false, 3));
    }
}
