//! Removes Strimzi's finalizers.
//!
//! Strimzi's operators add one to KafkaTopics, and so did earlier versions of ours. It blocks the deletion of a namespace
//! forever if the operator or its permissions in that namespace are deleted first. Generated KafkaRebalances have one
//! while they exist.

use kube::api::Patch;
use serde_json::json;

use crate::context::Context;
use crate::error::{Attempt, Error};
use crate::kubernetes;
use crate::owner::Owner;

/// Removes a finalizer, provided that the resource is unchanged since it was read, so that no other finalizer is lost.
pub(crate) async fn remove(context: &Context, resource: Owner<'_>, name: &str) -> Result<(), Error> {
    let mut finalizers = resource.metadata.finalizers.clone().unwrap_or_default();
    let before = finalizers.len();
    finalizers.retain(|finalizer| finalizer != name);
    if finalizers.len() == before {
        return Ok(());
    }
    let metadata = json!({
        "uid": resource.metadata.uid,
        "resourceVersion": resource.metadata.resource_version,
        "finalizers": finalizers,
    });
    let params = kubernetes::patch_params();
    let api = kubernetes::of_kind(&context.client, Some(resource.namespace()), resource.kind);
    match api.patch(resource.name(), &params, &Patch::Merge(&json!({"metadata": metadata}))).await {
        // The resource is already gone.
        Err(error) if kubernetes::is_absent(&error) => Ok(()),
        done => done.map(drop).attempt(|| format!("remove the finalizer of {resource}")),
    }
}
