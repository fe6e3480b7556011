//! The grants with which the owner of a cluster admits the topics and users of other namespaces.
//!
//! `grants` reads them from a Kafka resource. [`crate::topics::tenant`] and [`crate::users::tenant`] enforce them, and
//! docs/internals/design/security.md#tenants gives the reasons.

mod grants;

use std::collections::BTreeMap;
use std::ops::Bound::{Included, Unbounded};
use std::ops::RangeInclusive;
use std::sync::Arc;

use ottla_crds::Marker;
use ottla_crds::raw::{Kafka, RawResource};
use ottla_model::finding::Findings;
use ottla_model::{names, tenancy};

pub(crate) use self::grants::inspect;
use crate::quotas::Quotas;

/// The rights of one namespace in a cluster.
#[derive(Clone, Debug, PartialEq)]
pub struct Grant {
    /// The tenant's namespace.
    pub namespace: String,
    /// The start of the names of its topics, groups and transactional ids.
    pub prefix: String,
    /// The most partitions of all its topics.
    pub(crate) partitions_max: u64,
    /// The most bytes that all their replicas may be configured to retain.
    pub(crate) storage_bytes_max: Option<u64>,
    /// The most users on the brokers.
    pub(crate) users_max: u64,
    /// The default and the maximum for each user. Users can have no other quotas.
    pub(crate) quotas: Quotas,
    /// The topic settings that the owner has listed, with their bounds.
    pub(crate) settings: BTreeMap<String, RangeInclusive<f64>>,
    /// Whether its clients may create and alter topics.
    pub(crate) allows_topic_admin: bool,
}

/// The numbers come from JSON, which has no NaN.
impl Eq for Grant {}

/// The grants of a cluster. No prefix starts with another. Clones share the grants.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Tenants {
    by_namespace: Arc<BTreeMap<String, Grant>>,
    namespaces_by_prefix: Arc<BTreeMap<String, String>>,
}

impl Tenants {
    /// Returns the grants of a Kafka resource, or `None` if they get it refused.
    pub fn of(kafka: &Kafka) -> Option<Tenants> {
        let mut findings = Findings::default();
        let grants = grants::read(kafka, &mut findings);
        let prefixes = grants.iter().map(|grant| (grant.prefix.clone(), grant.namespace.clone())).collect();
        findings.refusals.is_empty().then(|| Tenants {
            namespaces_by_prefix: Arc::new(prefixes),
            by_namespace: Arc::new(grants.into_iter().map(|grant| (grant.namespace.clone(), grant)).collect()),
        })
    }

    /// Returns the grant of a namespace.
    pub fn get(&self, namespace: &str) -> Option<&Grant> {
        self.by_namespace.get(namespace)
    }

    /// Returns the grant that applies to a resource of this cluster. The owner's resources have none.
    pub fn grant_of<K: Marker>(&self, resource: &RawResource<K>) -> Option<&Grant> {
        self.get(tenancy::tenant_of(resource)?)
    }

    /// Returns the tenant that a topic belongs to, or `None` for a topic of the cluster's owner.
    pub fn owner_of(&self, topic: &str) -> Option<&str> {
        let (prefix, namespace) =
            self.namespaces_by_prefix.range::<str, _>((Unbounded, Included(topic))).next_back()?;
        topic.starts_with(prefix).then_some(namespace)
    }

    /// Returns the namespaces that have a grant.
    pub fn namespaces(&self) -> impl Iterator<Item = &str> {
        self.by_namespace.keys().map(String::as_str)
    }

    /// Returns the prefix of each namespace.
    pub fn prefixes(&self) -> BTreeMap<String, String> {
        self.by_namespace.values().map(|grant| (grant.namespace.clone(), grant.prefix.clone())).collect()
    }
}

impl Grant {
    /// Returns the rule that a name breaks if it lacks the prefix. The text is the same whoever has that name.
    pub(crate) fn why_foreign(&self, name: &str) -> Option<String> {
        let Grant { namespace, prefix, .. } = self;
        (!name.starts_with(prefix))
            .then(|| format!("must start with {prefix:?}, the prefix of the namespace {namespace} (got {name:?})"))
    }
}

/// Returns the message for a namespace without a grant. It does not reveal whether the cluster exists.
pub fn why_ungranted(namespace: &str, (home, cluster): (&str, &str)) -> String {
    format!(
        "Kafka {home}/{cluster} does not exist, or has no grant for the namespace {namespace}: ask its owner for an \
         entry in spec.tenants, or correct the labels {} and {}",
        names::CLUSTER,
        names::CLUSTER_NAMESPACE
    )
}
