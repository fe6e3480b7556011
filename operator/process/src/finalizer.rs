//! Removes Strimzi's finalizer from KafkaTopics.
//!
//! Strimzi's operators add it, and so did earlier versions of ours. It blocks the deletion of a namespace forever if
//! the operator or its permissions in that namespace are deleted first.

use kube::api::Patch;
use ottla_crds::{KafkaTopic, Kind};
use ottla_plan::names;
use serde_json::json;

use crate::context::Context;
use crate::error::{Attempt, Error};
use crate::kubernetes;

/// Removes the finalizer, provided that the resource is unchanged since it was read, so that no other finalizer is
/// lost.
pub(crate) async fn remove(context: &Context, topic: &KafkaTopic) -> Result<(), Error> {
    let mut finalizers = topic.metadata.finalizers.clone().unwrap_or_default();
    let before = finalizers.len();
    finalizers.retain(|finalizer| finalizer != names::TOPIC_FINALIZER);
    if finalizers.len() == before {
        return Ok(());
    }
    let metadata = json!({
        "uid": topic.metadata.uid,
        "resourceVersion": topic.metadata.resource_version,
        "finalizers": finalizers,
    });
    let params = kubernetes::patch_params();
    let api = kubernetes::of_kind(&context.client, Some(topic.namespace()), Kind::KafkaTopic);
    match api.patch(topic.name(), &params, &Patch::Merge(&json!({"metadata": metadata}))).await {
        // The resource is already gone.
        Err(error) if kubernetes::is_absent(&error) => Ok(()),
        done => done
            .map(drop)
            .attempt(|| format!("remove the finalizer of KafkaTopic {}/{}", topic.namespace(), topic.name())),
    }
}
