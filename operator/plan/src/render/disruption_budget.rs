//! The PodDisruptionBudget, which covers all pools of a cluster. [`crate::rules::evictions`] decides what it allows.

use k8s_openapi::api::policy::v1::{PodDisruptionBudget, PodDisruptionBudgetSpec};
use k8s_openapi::apimachinery::pkg::apis::meta::v1::{LabelSelector, LabelSelectorRequirement};
use k8s_openapi::apimachinery::pkg::util::intstr::IntOrString;
use ottla_model::names::{self, Keys};
use ottla_model::{Object, ObjectKind};

use super::metadata;
use crate::model::{Nodes, Spec};
use crate::rules::evictions::{Budget, Evictions};

/// Renders the budget. It uses `minAvailable`, because `maxUnavailable` requires every pod to have a controller with a
/// scale subresource, and pods have none while their StatefulSet is being replaced.
///
/// Pods that it does not cover are left out by name. A lower minimum would allow one eviction too many when they return.
pub(crate) fn render(spec: &Spec, nodes: &Nodes, budget: &Budget) -> Object {
    let mut uncovered = budget.uncovered.clone();
    let mut requirements = Vec::new();
    let require = |key: &str, operator: &str, values| LabelSelectorRequirement {
        key: key.to_owned(),
        operator: operator.to_owned(),
        values,
    };
    let down_max = match &budget.evictions {
        Evictions::Fixed => spec.nodes_down_max,
        Evictions::Open(count) => {
            requirements.push(require(names::CAUGHT_UP, "Exists", None));
            *count
        }
        Evictions::Opening => 0,
        Evictions::Closed(obstacle) => {
            uncovered.extend(obstacle.dispensable.clone());
            0
        }
    };
    let covered = i32::try_from(nodes.node_count().saturating_sub(uncovered.len())).unwrap_or(i32::MAX);
    if !uncovered.is_empty() {
        requirements.insert(0, require(names::POD_NAME, "NotIn", Some(uncovered)));
    }
    let least = covered.saturating_sub(down_max).max(0);
    let budget = PodDisruptionBudget {
        metadata: metadata(spec, &names::component(&spec.name), &Keys::new(), &spec.templates.disruption_budget),
        spec: Some(PodDisruptionBudgetSpec {
            min_available: Some(IntOrString::Int(least)),
            selector: Some(LabelSelector {
                match_labels: Some(names::selector(&spec.name)),
                match_expressions: Some(requirements).filter(|requirements| !requirements.is_empty()),
            }),
            ..PodDisruptionBudgetSpec::default()
        }),
        status: None,
    };
    Object::new(ObjectKind::PodDisruptionBudget, &budget)
}
