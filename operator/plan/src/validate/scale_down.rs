//! Chooses the nodes that leave a shrinking pool: those that `strimzi.io/remove-node-ids` names, or else the last ones.
//!
//! While the annotation names any id, no other node leaves in its place: a mistake must not empty the wrong broker.

use ottla_crds::raw::KafkaNodePool;
use ottla_model::finding::{Findings, Reason, Subject};
use ottla_model::names;

use super::{ids, replicas_of};
use crate::model::{Node, Pool};
use crate::rules::{Pass, detached, founding};

/// Annotation of a pool's ConfigMap: the ids of the leaving nodes, unless they are the last ones. Users remove their own
/// annotation without waiting for the end of a scale-down.
pub(crate) const LEAVING: &str = "ottla.io/leaving-node-ids";

/// Returns the value of [`LEAVING`], if a pool needs one.
pub(crate) fn record(pool: &Pool) -> Option<String> {
    let leaving = pool.nodes[pool.wanted..].iter().map(|node| node.id.0);
    (!pool.nodes.is_sorted_by_key(|node| node.ordinal)).then(|| serde_json::Value::from_iter(leaving).to_string())
}

/// Returns those of the `present` nodes that stay, or `None` if there is nothing to choose.
pub(super) fn staying(
    pass: &Pass<'_>,
    pool: &KafkaNodePool,
    present: Vec<Node>,
    findings: &mut Findings,
) -> Option<Vec<Node>> {
    let count = usize::try_from(replicas_of(pool)).ok().filter(|count| (1..present.len()).contains(count))?;
    let text = pool.annotation(names::REMOVE_NODE_IDS).unwrap_or_default();
    let config = pass.world.pool_config(pass.kafka.name(), pool.name());
    let begun = detached::parse(config.and_then(|config| config.annotation(LEAVING)));
    let ranges = ids::ranges(text);
    let is_unset = ranges.as_ref().is_some_and(Vec::is_empty);
    if is_unset && begun.is_empty() {
        return None;
    }
    let named = ranges.iter().flatten().flat_map(|range| ids_within(*range, &present));
    let last = present.iter().rev().map(|node| node.id.0).filter(|_| is_unset);
    let mut staying = present.clone();
    for id in named.chain(begun).chain(last) {
        if count < staying.len() {
            staying.retain(|node| node.id.0 != id);
        }
    }
    let why = if config.is_some_and(founding::permits_founding) && !present.starts_with(&staying) {
        staying = present;
        "only the last nodes can leave while the pool may found the cluster"
    } else if detached::has_gap(&staying) && !detached::is_permitted(pass) {
        staying = present;
        "that leaves a gap, whose later pods the operator must be allowed to create; set rbac.createPods in the chart"
    } else if staying.len() == count {
        return Some(staying);
    } else if ranges.is_none() {
        "it must be a list of ids, such as [3, 10-15]"
    } else {
        "it must name every node that is to leave; correct it, or remove it to let the last nodes leave"
    };
    let message = format!(
        "spec.replicas of KafkaNodePool {} is {count}, but the nodes {:?} stay: the annotation {} is {text:?}, and {why}",
        pool.name(),
        Vec::from_iter(staying.iter().map(|node| node.id.0)),
        names::REMOVE_NODE_IDS
    );
    findings.warn(&Subject::Pool(pool.name().to_owned()), Reason::ScaleDown, message);
    Some(staying)
}

/// Returns the ids of the nodes within a range, in the direction of the range.
fn ids_within([from, to]: [i32; 2], nodes: &[Node]) -> Vec<i32> {
    let range = from.min(to)..=from.max(to);
    let mut ids = Vec::from_iter(nodes.iter().map(|node| node.id.0).filter(|id| range.contains(id)));
    ids.sort_by_key(|id| id.abs_diff(from));
    ids
}
