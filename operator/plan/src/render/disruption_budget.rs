//! The PodDisruptionBudget, which covers all pools of a cluster.

use k8s_openapi::api::policy::v1::{PodDisruptionBudget, PodDisruptionBudgetSpec};
use k8s_openapi::apimachinery::pkg::apis::meta::v1::{LabelSelector, LabelSelectorRequirement};
use k8s_openapi::apimachinery::pkg::util::intstr::IntOrString;

use super::metadata;
use crate::model::Cluster;
use crate::names::{self, Keys};
use crate::object::{Object, ObjectKind};

/// Renders the budget. It uses `minAvailable`, because `maxUnavailable` requires every pod to have a controller with a
/// scale subresource, and pods have none while their StatefulSet is being replaced.
///
/// Emptied brokers that are no controllers are left out. A lower minimum would allow one eviction too many when they return.
pub(super) fn render(cluster: &Cluster) -> Object {
    let brokers = cluster.pools.iter().filter(|pool| !pool.is_controller).flat_map(|pool| &pool.nodes[..pool.wanted]);
    let emptied: Vec<String> =
        brokers.map(|node| &node.pod).filter(|pod| cluster.upkeep.is_emptied(pod)).cloned().collect();
    let nodes = i32::try_from(cluster.node_count().saturating_sub(emptied.len())).unwrap_or(i32::MAX);
    let others = (!emptied.is_empty()).then(|| {
        let (key, operator) = (names::POD_NAME.to_owned(), "NotIn".to_owned());
        vec![LabelSelectorRequirement { key, operator, values: Some(emptied) }]
    });
    let least = nodes.saturating_sub(cluster.nodes_down_max).max(0);
    let budget = PodDisruptionBudget {
        metadata: metadata(
            cluster,
            &names::component(&cluster.name),
            &Keys::new(),
            &cluster.templates.disruption_budget,
        ),
        spec: Some(PodDisruptionBudgetSpec {
            min_available: Some(IntOrString::Int(least)),
            selector: Some(LabelSelector {
                match_labels: Some(names::selector(&cluster.name)),
                match_expressions: others,
            }),
            ..PodDisruptionBudgetSpec::default()
        }),
        status: None,
    };
    Object::new(ObjectKind::PodDisruptionBudget, &budget)
}
