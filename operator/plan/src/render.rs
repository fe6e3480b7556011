//! Renders the objects of a cluster from the validated model. Each kind has its own file.
//!
//! The result is complete: any object of the cluster that is not rendered here is pruned.

mod certificate;
mod changes;
mod claim;
mod config_map;
mod disruption_budget;
mod exposure;
mod host;
mod key_password;
mod network_policy;
mod node;
mod pod;
mod properties;
mod rack;
mod secret;
mod security;
mod service;
mod stateful_set;

use k8s_openapi::api::core::v1::ServiceAccount;
use k8s_openapi::apimachinery::pkg::apis::meta::v1::ObjectMeta;
use ottla_model::names::{self, Keys};
use ottla_model::{Object, ObjectKind};

pub(crate) use certificate::render as certificate;
pub(crate) use changes::{Changes, changes};
pub(crate) use claim::templates as claim_templates;
pub(crate) use config_map::without_founding;
pub(crate) use disruption_budget::render as disruption_budget;
pub(crate) use host::awaited as awaited_hosts;
pub(crate) use key_password::is_mounted as has_key_password;
pub(crate) use node::nodes;
pub use node::{Liveness, NodeState, WantedNode, WantedVolume};
pub(crate) use pod::fingerprint as template_fingerprint;
pub(crate) use pod::{cluster_id_of, configuration_hash, volumes_of};
pub use properties::write_properties;
pub(crate) use properties::{advertised_by, of_node as properties_of_node};
pub(crate) use rack::awaited as awaited_rack;
pub(crate) use secret::{authority, console_secret, operator_certificates, pool_certificates, retained_authorities};
pub(crate) use stateful_set::render as stateful_set;

use crate::model::{Cluster, Metadata, Restore, Spec};
use crate::parts::{self, mark};
use crate::rules::Pass;
use crate::rules::certificates::Certificates;
use crate::rules::evictions::Budget;

/// The results of rules that ConfigMaps and claims record for later plans.
#[derive(Debug, Default)]
pub(crate) struct Records {
    /// The number of replicas that every partition of `__consumer_offsets`, `__transaction_state` and
    /// `__share_group_state` is known to have.
    pub(crate) copies: [usize; 3],
    /// True if brokers may have default quotas that the operator has set.
    pub(crate) may_have_default_quotas: bool,
    /// The value of [`names::CONSOLE_USER`], if brokers may have the console's user.
    pub(crate) console_user: Option<&'static str>,
    pub(crate) restore: Restore,
    /// The sizes of the volumes that have grown, by pool.
    pub(crate) grown: Keys,
}

/// Renders all wanted objects, in the order in which they are applied.
pub(crate) fn objects(
    pass: &Pass<'_>,
    cluster: &Cluster,
    certificates: &Certificates,
    budget: &Budget,
    records: &Records,
) -> Vec<Object> {
    let Pass { world, settings, now, .. } = *pass;
    let carried = &certificates.carried;
    let nodes =
        cluster.nodes.pools.iter().map(|pool| stateful_set::render(cluster, pool, carried, world, settings, now));
    let (sets, origins): (Vec<_>, Vec<_>) = nodes.unzip();
    let mut objects = vec![service_account(cluster)];
    let pools = cluster.nodes.pools.iter().zip(&origins);
    objects.extend(pools.map(|(pool, origin)| config_map::render(cluster, pool, origin, records, world)));
    objects.extend(certificates.secrets.iter().chain(&certificates.requests).cloned());
    objects.push(service::brokers(cluster));
    objects.push(service::bootstrap(cluster));
    objects.extend(exposure::objects(cluster));
    if settings.network_policies {
        objects.push(network_policy::render(cluster, records.restore, settings));
    }
    if settings.disruption_budgets {
        objects.push(disruption_budget::render(cluster, &cluster.nodes, budget));
    }
    for pool in &cluster.nodes.pools {
        objects.extend(claim::existing(cluster, pool, records.restore, world));
    }
    objects.extend(sets);
    objects.iter_mut().for_each(mark);
    objects
}

fn service_account(cluster: &Cluster) -> Object {
    let metadata =
        metadata(cluster, &names::component(&cluster.name), &Keys::new(), &cluster.templates.service_account);
    Object::new(ObjectKind::ServiceAccount, &ServiceAccount { metadata, ..ServiceAccount::default() })
}

/// Builds the metadata of an object. Template labels override inherited ones, and the operator's own labels override
/// both.
fn metadata(spec: &Spec, name: &str, labels: &Keys, template: &Metadata) -> ObjectMeta {
    let mut all = spec.inherited_labels.clone();
    all.extend(template.labels.clone());
    all.extend(names::labels(&spec.name));
    all.extend(labels.clone());
    parts::metadata(name, &spec.namespace, all, template.annotations.clone(), spec.owner.clone())
}
