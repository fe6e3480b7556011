//! How the topics and users of a tenant name their cluster, and how brokers name its users. The grants are in
//! `ottla-plan`.

use ottla_crds::raw::{KafkaUser, RawResource};
use ottla_crds::{Kind, Marker};

use crate::names;

/// Annotation that users set on a cluster: `spec.tenants` as YAML, for definitions that prune that field.
pub const TENANTS: &str = "ottla.io/tenants";
/// Label of a tenant's topic record: the tenant's namespace.
pub const TENANT: &str = "ottla.io/tenant";

/// Interprets the label [`names::CLUSTER_NAMESPACE`] of a resource. Returns `None` unless the resource is a tenant's.
pub fn foreign_home<'a>(kind: Kind, namespace: &str, label: Option<&'a str>) -> Option<&'a str> {
    label.filter(|home| matches!(kind, Kind::KafkaTopic | Kind::KafkaUser) && !home.is_empty() && *home != namespace)
}

/// Returns the namespace in which a resource looks for its cluster.
pub fn home_of<K: Marker>(resource: &RawResource<K>) -> &str {
    foreign_home(K::KIND, resource.namespace(), resource.label(names::CLUSTER_NAMESPACE))
        .unwrap_or(resource.namespace())
}

/// Returns the namespace of a resource that names a cluster in another one. It may or may not have a grant there.
pub fn tenant_of<K: Marker>(resource: &RawResource<K>) -> Option<&str> {
    Some(resource.namespace()).filter(|namespace| *namespace != home_of(resource))
}

/// Returns the namespace and the name of the cluster that a resource names.
pub fn cluster_of<K: Marker>(resource: &RawResource<K>) -> Option<(&str, &str)> {
    Some((home_of(resource), resource.label(names::CLUSTER)?))
}

/// Returns the name with which a user logs in: `app`, or `shop/app` for the tenant `shop`.
pub fn login_of(user: &KafkaUser) -> String {
    qualify(tenant_of(user), user.name())
}

/// Puts a namespace before a name. Kubernetes allows no slash in either, so nobody can forge the result.
pub fn qualify(namespace: Option<&str>, name: &str) -> String {
    namespace.map_or_else(|| name.to_owned(), |namespace| format!("{namespace}/{name}"))
}

/// Reverses [`qualify`].
pub fn split(qualified: &str) -> (Option<&str>, &str) {
    qualified.split_once('/').map_or((None, qualified), |(namespace, name)| (Some(namespace), name))
}
