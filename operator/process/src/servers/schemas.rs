//! The pass over all Schemas of one registry: reads them and their ConfigMaps, has them registered, and writes their
//! statuses. A deleted Schema needs nothing, because its schema stays in the registry.

use std::collections::BTreeSet;
use std::time::Duration;

use kube::api::ListParams;
use ottla_administration::schemas;
use ottla_crds::{Kind, SchemaResource};
use ottla_http_plan::schema;
use ottla_plan::{World, names};

use super::Servers;
use crate::compact::CompactAny;
use crate::context::now;
use crate::error::{Attempt, Error};
use crate::owner::{Reference, reference};
use crate::{kubernetes, observe, report};

/// The delay while a registry that should be ready does not respond, or a ConfigMap is missing. No watch reports either.
const RETRY: Duration = Duration::from_secs(5);

/// Returns the registry that a Schema names.
pub(super) fn registry_of(resource: &CompactAny) -> Reference {
    let resource: SchemaResource = resource.typed();
    reference(Kind::SchemaRegistry, resource.namespace(), schema::registry_of(&resource))
}

impl Servers<'_> {
    /// Reconciles the Schemas that name a registry. Returns the time until the next pass, unless an event will cause it.
    pub(super) async fn reconcile_schemas(&self, id: &Reference) -> Result<Option<Duration>, Error> {
        let (client, Reference { namespace, name, .. }) = (&self.context.client, id);
        let is_own =
            |(of, resource): (&Reference, &CompactAny)| of.namespace == *namespace && registry_of(resource) == *id;
        if !self.resources().of_kind(Kind::Schema).any(is_own) {
            return Ok(None);
        }
        let (known, interval) = (self.apis.borrow().get(id).cloned(), self.context.settings.full_interval);
        if known.is_none() && names::is_valid(name) && observe::any(client, id).await?.is_some() {
            // The registry has not been reconciled yet, or belongs to another operator.
            return Ok(Some(interval));
        }
        // The cache may lack the last status, which records the level that was set.
        let listed = kubernetes::of_kind(client, Some(namespace), Kind::Schema).list(&ListParams::default()).await;
        let listed = listed.attempt(|| format!("list the Schemas in {namespace}"))?;
        let all: Vec<SchemaResource> = listed.items.iter().map(CompactAny::typed).collect();
        let mut own: Vec<&SchemaResource> = all.iter().filter(|one| schema::registry_of(one) == name).collect();
        own.retain(|one| one.metadata.deletion_timestamp.is_none());
        own.sort_by_key(|one| one.metadata.creation_timestamp.as_ref().map(|time| time.0));
        let mut world = World::default();
        for key in own.iter().copied().filter_map(schema::config_map_of).collect::<BTreeSet<_>>() {
            observe::get(client, namespace, &key).await?.into_iter().for_each(|object| world.insert(object));
        }
        let statuses = match &known {
            Some(api) => schemas::reconcile(api.as_ref(), &own, &world, now).await,
            None => own.iter().map(|resource| schema::without_registry(resource, now())).collect(),
        };
        // One status that cannot be written must not hold back the others.
        let mut written = Ok(());
        for (resource, status) in own.into_iter().zip(&statuses) {
            written = written.and(report::status(client, resource.into(), status).await);
        }
        let is_waiting = known.flatten().is_some() && statuses.iter().any(schemas::is_waiting);
        written.map(|()| Some(if is_waiting { RETRY.min(interval) } else { interval }))
    }
}
