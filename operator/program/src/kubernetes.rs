//! Maps the plan's object kinds to Kubernetes APIs, and classifies API errors.

use kube::api::{Api, ApiResource, DynamicObject, GroupVersionKind, PatchParams};
use kube::{Client, Resource};
use ottla_crds::Kind;
use ottla_model::ObjectKind;
use serde_json::Value;

use crate::compact::CompactAny;

/// The operator's field manager in server-side apply.
pub(crate) const FIELD_MANAGER: &str = "ottla-operator";

/// Returns the API resource of a kind.
pub(crate) fn resource(kind: ObjectKind) -> ApiResource {
    resource_in(kind, kind.api_version())
}

/// Returns the API resource of a kind in a given version.
fn resource_in(kind: ObjectKind, api_version: &str) -> ApiResource {
    let (group, version) = api_version.split_once('/').unwrap_or(("", api_version));
    ApiResource::from_gvk_with_plural(&GroupVersionKind::gvk(group, version, kind.name()), kind.plural())
}

/// Returns the API for objects of a kind in a namespace.
pub(crate) fn objects(client: &Client, namespace: &str, kind: ObjectKind) -> Api<DynamicObject> {
    objects_in(client, namespace, kind, kind.api_version())
}

/// Returns the API for objects of a kind in a namespace, in a given version.
pub(crate) fn objects_in(client: &Client, namespace: &str, kind: ObjectKind, version: &str) -> Api<DynamicObject> {
    Api::namespaced_with(client.clone(), namespace, &resource_in(kind, version))
}

/// Returns the API for one of our custom resources, in one namespace or in all.
pub(crate) fn resources<K>(client: &Client, namespace: Option<&str>) -> Api<K>
where
    K: Resource<DynamicType = (), Scope = k8s_openapi::NamespaceResourceScope>,
{
    match namespace {
        Some(namespace) => Api::namespaced(client.clone(), namespace),
        None => Api::all(client.clone()),
    }
}

/// Returns the API for the custom resources of a kind that is known only at run time.
pub(crate) fn of_kind(client: &Client, namespace: Option<&str>, kind: Kind) -> Api<CompactAny> {
    ottla_watch::api(client, namespace, &kind)
}

/// Returns the parameters of a patch that is not a server-side apply.
pub(crate) fn patch_params() -> PatchParams {
    PatchParams { field_manager: Some(FIELD_MANAGER.to_owned()), ..PatchParams::default() }
}

/// Returns the resource version of an observed object.
pub(crate) fn resource_version(body: &Value) -> Option<String> {
    body["metadata"]["resourceVersion"].as_str().map(str::to_owned)
}

/// Returns whether the error is 404 Not Found.
pub(crate) fn is_absent(error: &kube::Error) -> bool {
    matches!(error, kube::Error::Api(status) if status.code == 404)
}

/// Returns whether a 404 is about the kind rather than the object. For a missing object, the status names the object.
pub(crate) fn is_unknown_kind(error: &kube::Error) -> bool {
    let kube::Error::Api(status) = error else { return false };
    status.code == 404 && status.details.as_ref().is_none_or(|details| details.name.is_empty())
}

/// Returns whether retrying is futile until a permission is granted, or a namespace or CRD is created.
pub(crate) fn is_denial(error: &kube::Error) -> bool {
    matches!(error, kube::Error::Api(status) if matches!(status.code, 401 | 403 | 404))
}
