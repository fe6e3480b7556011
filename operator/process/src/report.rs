//! Writes statuses that have changed.
//!
//! A status is replaced as a whole by a JSON patch that also tests the resource's uid. The alternatives do not work.
//! Server-side apply rejects the whole status if the installed CRD, which may be Strimzi's or an older one of ours,
//! lacks a single field; a JSON patch loses only that field. A merge patch of a status may include the uid, but the API
//! server does not check it.

use kube::Client;
use kube::api::{Api, Patch, PatchParams};
use ottla_crds::resource::Marker;
use ottla_crds::{CustomResource, Kafka, KafkaNodePool, KafkaUser};
pub(crate) use ottla_plan::not_ready;
use ottla_plan::{Plan, REFUSED};
use serde_json::{Value, json};

use crate::compact::CompactResource;
use crate::context::now;
use crate::error::{Attempt, Error};
use crate::kubernetes::{self, FIELD_MANAGER};
use crate::observe::Observed;

/// Writes the statuses of a Kafka resource and its pools.
pub(crate) async fn cluster(client: &Client, seen: &Observed, plan: &Plan) -> Result<(), Error> {
    status(client, &seen.kafka, &plan.status).await?;
    for (pool, planned) in of_pools(seen, plan) {
        status(client, pool, planned).await?;
    }
    Ok(())
}

/// Returns whether the Kafka resource and its pools already have the planned statuses.
pub(crate) fn is_written(seen: &Observed, plan: &Plan) -> bool {
    seen.kafka.status == plan.status && of_pools(seen, plan).all(|(pool, planned)| pool.status == *planned)
}

/// Returns whether a status has the condition `Ready=True`.
pub(crate) fn is_ready(status: &Value) -> bool {
    status["conditions"]
        .as_array()
        .into_iter()
        .flatten()
        .any(|each| each["type"] == "Ready" && each["status"] == "True")
}

fn of_pools<'a>(seen: &'a Observed, plan: &'a Plan) -> impl Iterator<Item = (&'a KafkaNodePool, &'a Value)> {
    seen.pools.iter().filter_map(|pool| Some((pool, plan.pool_statuses.get(pool.name())?)))
}

/// Marks a Kafka resource as blocked if the API server denied a read that its plan needs. The cluster keeps running
/// unchanged.
pub(crate) async fn denied(client: &Client, kafka: &Kafka, error: &Error) -> Result<(), Error> {
    let Some(why) = error.denial() else { return Ok(()) };
    let mut planned = kafka.status.as_object().cloned().unwrap_or_default();
    planned.insert("phase".to_owned(), json!("Blocked"));
    planned.insert("observedGeneration".to_owned(), json!(kafka.metadata.generation.unwrap_or(0)));
    status(client, kafka, &not_ready(&Value::Object(planned), &kafka.status, REFUSED, &why, now())).await
}

/// Marks a KafkaUser as not ready if the API server denied reading one of its Secrets. The user stays unchanged on the
/// brokers.
pub(crate) async fn user_denied(client: &Client, user: &KafkaUser, error: &Error) -> Result<(), Error> {
    let Some(why) = error.denial() else { return Ok(()) };
    let mut planned = user.status.as_object().cloned().unwrap_or_default();
    planned.insert("observedGeneration".to_owned(), json!(user.metadata.generation.unwrap_or(0)));
    status(client, user, &not_ready(&Value::Object(planned), &user.status, REFUSED, &why, now())).await
}

/// Writes the status of a resource, unless it is unchanged.
pub(crate) async fn status<K: Marker>(
    client: &Client,
    resource: &CustomResource<K>,
    status: &Value,
) -> Result<(), Error> {
    if resource.status == *status {
        return Ok(());
    }
    let patch = json!([
        {"op": "test", "path": "/metadata/uid", "value": resource.metadata.uid},
        {"op": "add", "path": "/status", "value": status},
    ]);
    let patch = Patch::Json::<()>(serde_json::from_value(patch).expect("it is a JSON patch"));
    // Parse the response in compact form: it is not needed, and may be nested too deeply for a full parse.
    let api: Api<CompactResource<K>> = Api::namespaced(client.clone(), resource.namespace());
    let params = PatchParams { field_manager: Some(FIELD_MANAGER.to_owned()), ..PatchParams::default() };
    match api.patch_status(resource.name(), &params, &patch).await {
        Ok(_) => Ok(()),
        Err(error) if kubernetes::is_absent(&error) => Ok(()),
        Err(error) => Err(error)
            .attempt(|| format!("write the status of {} {}/{}", resource.kind, resource.namespace(), resource.name())),
    }
}
