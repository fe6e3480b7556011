//! Writes the entries of the web console's Secret, from which it learns how to reach clusters and registries.
//!
//! Every pass writes its resource's entry again, which changes nothing unless the Secret was emptied. A failure delays
//! nothing else: the next pass is the retry.

use k8s_openapi::ByteString;
use k8s_openapi::api::core::v1::Secret;
use kube::api::{Api, Patch, PatchParams};
use ottla_crds::Kind;
use ottla_model::console::{Publication, Publishing};
use serde_json::json;

use crate::context::Context;

/// Returns a future that sets or removes the entry of a resource. It borrows nothing, so that it can be spawned.
pub(crate) fn publish(
    context: &Context,
    kind: Kind,
    namespace: &str,
    name: &str,
    step: &Publishing,
) -> impl Future<Output = ()> + use<> {
    let settings = &context.settings.plan;
    let write = settings.console.as_ref().filter(|_| *step != Publishing::Keep).map(|console| {
        let value = match step {
            Publishing::Set(publication) => Some(ByteString(json!(publication).to_string().into_bytes())),
            Publishing::Keep | Publishing::Remove => None,
        };
        let secrets: Api<Secret> = Api::namespaced(context.client.clone(), &settings.operator_namespace);
        (secrets, console.secret.clone(), json!({"data": {Publication::entry(kind, namespace, name): value}}))
    });
    async move {
        let Some((secrets, secret, patch)) = write else { return };
        if let Err(error) = secrets.patch_metadata(&secret, &PatchParams::default(), &Patch::Merge(&patch)).await {
            tracing::warn!(%error, "the console may lack a cluster, because its Secret {secret} cannot be written");
        }
    }
}
