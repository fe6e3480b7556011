//! Runs the pods that a StatefulSet cannot: those after the first gap in the ordinals of a pool, and all pods of a
//! pool with templated volumes.
//!
//! The StatefulSet lists these *detached* pods in an annotation, and excludes them from its selector. This rule does for
//! them what the StatefulSet controller does for the others. It reads only the observed StatefulSet, so it works in every
//! state of the cluster, and the other rules treat all pods alike. See docs/internals/design/lifecycle.md#gaps.

use std::collections::BTreeMap;

use ottla_crds::Kind;
use ottla_model::finding::{Findings, Reason, Subject};
use ottla_model::view::{Pod, StatefulSet};
use ottla_model::{Object, ObjectKind, names};
use serde_json::{Value, json};

use crate::model::{Node, Nodes, Pool};
use crate::plan::{Action, Plan};
use crate::question::{Answer, Question};
use crate::rules::Pass;
use crate::{hibernation, validate};

/// Label of a detached pod.
pub const LABEL: &str = "ottla.io/detached";
/// Annotation of a StatefulSet: the ordinals of its detached pods.
pub(crate) const ORDINALS: &str = "ottla.io/detached-ordinals";
/// Annotation of the claims of a pool with a gap: the ordinals of all its pods. It outlives the other objects.
pub(crate) const POOL_ORDINALS: &str = "ottla.io/pool-ordinals";
/// The placeholder for a node's id in a templated volume.
pub(crate) const NODE_ID: &str = "{nodeId}";
/// The placeholder for the name of its pod.
pub(crate) const NODE_POD: &str = "{nodePodName}";

/// Sorts nodes as their StatefulSet does.
pub(crate) fn by_ordinal<'a>(nodes: impl IntoIterator<Item = &'a Node>) -> Vec<&'a Node> {
    let mut nodes = Vec::from_iter(nodes);
    nodes.sort_by_key(|node| node.ordinal);
    nodes
}

/// Splits the first `count` nodes of a pool into those that its StatefulSet runs, and the detached ones.
pub(crate) fn split(pool: &Pool, count: usize) -> (Vec<&Node>, Vec<&Node>) {
    split_nodes(&pool.nodes[..count.min(pool.nodes.len())], !pool.templates.templated_volumes.is_empty())
}

fn split_nodes(nodes: &[Node], is_templated: bool) -> (Vec<&Node>, Vec<&Node>) {
    let mut attached = by_ordinal(nodes);
    let gap = attached.windows(2).position(|pair| pair[1].ordinal - pair[0].ordinal != 1);
    let count = if is_templated { 0 } else { gap.map_or(nodes.len(), |last| last + 1) };
    let detached = attached.split_off(count);
    (attached, detached)
}

/// Returns whether a pool has detached pods at any stage of its scale-down.
fn has_any_while_shrinking(pool: &Pool) -> bool {
    let mut counts = pool.wanted.min(pool.nodes.len())..=pool.nodes.len();
    counts.any(|count| !split(pool, count).1.is_empty())
}

/// Returns whether the selector of a StatefulSet excludes detached pods.
fn excludes(set: StatefulSet<'_>) -> bool {
    set.body()["spec"]["selector"]["matchExpressions"].is_array()
}

/// Returns whether a pool's selector must exclude detached pods. A change replaces the StatefulSet, which takes as long
/// as the garbage collector needs, so the selector changes only before and after a scale-down.
pub(crate) fn must_exclude(pool: &Pool, observed: Option<StatefulSet<'_>>) -> bool {
    has_any_while_shrinking(pool)
        || !split(pool, pool.started).1.is_empty()
        || (pool.wanted < pool.nodes.len() && observed.is_some_and(excludes))
}

/// Returns whether a pool's leaving pods can stop without waiting for the replacement of its StatefulSet.
pub(crate) fn can_shrink(pool: &Pool, observed: Option<StatefulSet<'_>>) -> bool {
    observed.is_none_or(|set| !set.is_terminating())
        && (!has_any_while_shrinking(pool) || observed.is_some_and(|set| excludes(set) && set.is_observed()))
}

/// Returns whether the ordinals of nodes are not consecutive in the given order.
pub(crate) fn has_gap(nodes: &[Node]) -> bool {
    nodes.windows(2).any(|pair| pair[1].ordinal - pair[0].ordinal != 1)
}

/// Iterates over the detached nodes of all pools.
pub(crate) fn nodes(all: &Nodes) -> impl Iterator<Item = &Node> {
    all.pools.iter().flat_map(|pool| split(pool, pool.nodes.len()).1)
}

/// Formats the ordinals of nodes for an annotation.
pub(crate) fn text<'a>(nodes: impl IntoIterator<Item = &'a Node>) -> String {
    Value::from_iter(by_ordinal(nodes).iter().map(|node| node.ordinal)).to_string()
}

/// Parses the result of [`text`].
pub(crate) fn parse(text: Option<&str>) -> Vec<i32> {
    text.and_then(|text| serde_json::from_str(text).ok()).unwrap_or_default()
}

/// Returns the ordinals of the detached pods that should run. A StatefulSet that is scaled to zero stops them too.
pub(crate) fn ordinals(set: StatefulSet<'_>) -> Vec<i32> {
    let is_stopped = if is_templated(set) { hibernation::is_asleep(set.body()) } else { set.replicas() == Some(0) };
    parse(set.annotation(ORDINALS).filter(|_| !is_stopped))
}

/// Returns whether the volumes of a StatefulSet have placeholders. It then lists the node ids, and never has replicas.
fn is_templated(set: StatefulSet<'_>) -> bool {
    set.annotation(names::NODE_IDS).is_some()
}

/// Returns the merge patch with which a StatefulSet runs exactly these nodes.
pub(crate) fn patch_to_run(set: StatefulSet<'_>, nodes: &[Node]) -> Value {
    let (attached, detached) = split_nodes(nodes, is_templated(set));
    let mut patch =
        json!({"metadata": {"annotations": {ORDINALS: text(detached)}}, "spec": {"replicas": attached.len()}});
    if let Some(first) = attached.first() {
        patch["spec"]["ordinals"]["start"] = first.ordinal.into();
    }
    patch
}

/// Says what the operator needs for the first detached node, if there is one.
pub(crate) fn describe_need(all: &Nodes) -> Option<String> {
    let (pool, node) = all.pools.iter().find_map(|pool| Some((pool, *split(pool, pool.nodes.len()).1.first()?)))?;
    let why = match pool.templates.templated_volumes.is_empty() {
        true => "follows a gap in the node ids of its pool",
        false => "has volumes of its own by template.pod.templatedVolumes",
    };
    let pod = &node.pod;
    Some(format!(
        "pod {pod} {why}, so the operator must be allowed to create pods and claims; set rbac.createPods in the chart"
    ))
}

/// Returns whether the operator may create pods and claims.
pub(crate) fn is_permitted(pass: &Pass<'_>) -> bool {
    let kinds = [ObjectKind::Pod, ObjectKind::PersistentVolumeClaim];
    let answers = || kinds.map(|kind| pass.inquiry.answer(Question::MayCreate(kind)));
    pass.world.platform.machine().is_some() || !answers().contains(&Some(&Answer::MayCreate(false)))
}

/// Refuses a cluster with detached pods unless the operator may create them. A restart would leave them down.
pub(crate) fn inspect(pass: &Pass<'_>, all: &Nodes, findings: &mut Findings) {
    if let Some(why) = describe_need(all).filter(|_| !is_permitted(pass)) {
        findings.refuse_as(&Subject::Kafka, Reason::MissingResource, why);
    }
}

/// Adds the steps for detached pods to a plan. They come first, so that no failed step keeps a node down.
pub(crate) fn add_to(plan: &mut Plan, pass: &Pass<'_>) {
    // On one machine, the shell runs every node of the plan itself.
    if pass.world.platform.machine().is_some() {
        return;
    }
    let sets = pass.world.stateful_sets_of(pass.kafka.name()).filter(|(_, set)| !set.is_terminating());
    let mut actions: Vec<Action> = sets.flat_map(|(name, set)| decide(pass, name, set)).collect();
    for set in plan.objects.iter().filter(|object| object.key.kind == ObjectKind::StatefulSet) {
        if plan.actions.iter().all(|action| action.target() != set.key) {
            actions.extend(attach(pass, set));
            continue;
        }
        let labelling = detach(pass, set);
        // The controller deletes a pod outside its range unless it has seen the pod's label by then.
        let is_safe = labelling.is_empty() && are_released(pass, set);
        plan.actions.retain(|action| is_safe || action.target() != set.key);
        actions.extend(labelling);
    }
    // The next plan sees these pods as they are then.
    plan.actions.retain(|later| actions.iter().all(|action| action.target() != later.target()));
    plan.actions.splice(..0, actions);
}

/// Labels the running pods that a rendered StatefulSet leaves to the operator.
fn detach(pass: &Pass<'_>, set: &Object) -> Vec<Action> {
    let pods = ordinals(StatefulSet::of(&set.body)).into_iter().map(|ordinal| format!("{}-{ordinal}", set.key.name));
    let is_attached = |pod: Pod<'_>| pod.label(LABEL).is_none() && !pod.is_terminating();
    let labels = BTreeMap::from([(LABEL.to_owned(), Some("true".to_owned()))]);
    let label = |pod| Action::Relabel { pod, labels: labels.clone(), annotations: BTreeMap::new() };
    pods.filter(|pod| pass.world.pod(pod).is_some_and(is_attached)).map(label).collect()
}

/// Returns whether the controller has given up the pods that a rendered StatefulSet leaves to the operator. A StatefulSet
/// whose selector includes them is replaced, which releases them too.
fn are_released(pass: &Pass<'_>, rendered: &Object) -> bool {
    let name = &rendered.key.name;
    let Some(observed) = pass.world.stateful_set(name).filter(|set| excludes(*set)) else { return true };
    let ordinals = ordinals(StatefulSet::of(&rendered.body));
    let mut pods = ordinals.iter().filter_map(|ordinal| pass.world.pod(&format!("{name}-{ordinal}")));
    pods.all(|pod| pod.is_terminating() || !pod.is_owned_by(observed.uid()))
}

/// Hands the detached pods within the range of a StatefulSet to its controller.
fn attach(pass: &Pass<'_>, rendered: &Object) -> Vec<Action> {
    let name = &rendered.key.name;
    let Some(observed) = pass.world.stateful_set(name) else { return Vec::new() };
    let sets = [observed, StatefulSet::of(&rendered.body)];
    let pods = pass.world.pods_of(pass.kafka.name()).filter(|(_, pod)| pod.label(LABEL).is_some() && !pod.has_ended());
    let hand_over = |(pod, _)| Action::Patch {
        key: ObjectKind::Pod.named(pod),
        patch: json!({"metadata": {"labels": {LABEL: null}, "ownerReferences": []}}),
        because: "its StatefulSet runs it again".to_owned(),
    };
    pods.filter(|(pod, _)| sets.iter().all(|set| is_in_range(pod, name, *set))).map(hand_over).collect()
}

/// Returns whether the controller of the StatefulSet `name` runs a pod.
fn is_in_range(pod: &str, name: &str, set: StatefulSet<'_>) -> bool {
    let start = set.body()["spec"]["ordinals"]["start"].as_u64().unwrap_or(0);
    let place = || pod.strip_prefix(name)?.strip_prefix('-')?.parse::<u64>().ok()?.checked_sub(start);
    place().is_some_and(|place| Some(place) < set.replicas())
}

/// Renders a pod of a StatefulSet as its controller would, but without an owner.
pub fn render_pod(set: StatefulSet<'_>, name: &str, is_detached: bool) -> Object {
    let mut pod = set.template().body().clone();
    let metadata = &mut pod["metadata"];
    (metadata["name"], metadata["namespace"]) = (name.into(), set.body()["metadata"]["namespace"].clone());
    metadata["labels"][names::POD_NAME] = name.into();
    if is_detached {
        metadata["labels"][LABEL] = "true".into();
    }
    let spec = &mut pod["spec"];
    (spec["hostname"], spec["subdomain"]) = (name.into(), set.body()["spec"]["serviceName"].clone());
    let claims = claim_templates(set)
        .map(|(volume, _)| json!({"name": volume, "persistentVolumeClaim": {"claimName": names::claim(volume, name)}}));
    spec["volumes"] = set.template().volumes().cloned().chain(claims).collect();
    if let Some(ids) = set.annotation(names::NODE_IDS).and_then(|text| serde_json::from_str::<Value>(text).ok()) {
        fill_in(&mut spec["volumes"], name, &ids[name].to_string());
    }
    Object::new(ObjectKind::Pod, &pod)
}

/// Replaces the placeholders of templated volumes.
pub fn fill_in(value: &mut Value, pod: &str, id: &str) {
    match value {
        Value::String(text) => *text = text.replace(NODE_ID, id).replace(NODE_POD, pod),
        Value::Array(elements) => elements.iter_mut().for_each(|element| fill_in(element, pod, id)),
        Value::Object(fields) => fields.values_mut().for_each(|field| fill_in(field, pod, id)),
        _ => {}
    }
}

fn decide(pass: &Pass<'_>, name: &str, set: StatefulSet<'_>) -> Vec<Action> {
    let wanted = Vec::from_iter(ordinals(set).into_iter().map(|ordinal| format!("{name}-{ordinal}")));
    let mut actions: Vec<Action> = wanted.iter().flat_map(|pod| create(pass, set, pod)).collect();
    let is_detached =
        |pod: Pod<'_>| pod.label(LABEL).is_some() && pod.label(names::POOL_NAME) == set.label(names::POOL_NAME);
    // An adoption can create the StatefulSet while a StrimziPodSet still controls the pods.
    let pod_sets = pass.world.pod_sets(pass.kafka.name());
    let is_free = |pod: Pod<'_>| pod_sets.iter().all(|(_, owner)| !pod.is_owned_by(owner.uid()));
    let pods = pass.world.pods_of(pass.kafka.name());
    for (pod_name, pod) in pods.filter(|(_, pod)| is_detached(*pod) && is_free(*pod) && !pod.is_terminating()) {
        let key = ObjectKind::Pod.named(pod_name);
        let is_wanted = wanted.contains(&key.name);
        if pod.has_ended() || !(is_wanted || is_in_range(pod_name, name, set)) {
            actions.push(Action::Delete { key, uid: pod.uid().to_owned() });
        } else if is_wanted && pass.kafka.metadata.uid.as_ref().is_some_and(|uid| !pod.is_owned_by(uid)) {
            let patch = json!({"metadata": {"ownerReferences": owners(pass)}});
            actions.push(Action::Patch { key, patch, because: "it belongs to the Kafka resource".to_owned() });
        }
    }
    actions
}

/// Creates whatever is missing of a pod and its claims.
fn create(pass: &Pass<'_>, set: StatefulSet<'_>, name: &str) -> Vec<Action> {
    let (world, mut actions) = (pass.world, Vec::new());
    let present = world.pod(name);
    let is_needed = |volume: &str| present.is_none_or(|pod| pod.has_volume(volume) && !pod.is_terminating());
    for (volume, template) in claim_templates(set).filter(|(volume, _)| is_needed(volume)) {
        let claim = names::claim(volume, name);
        match world.claim(&claim) {
            // A pod would wait for this claim, and not for its successor.
            Some(claim) if claim.is_terminating() => return actions,
            Some(_) => {}
            None => {
                let mut body = template.clone();
                body["metadata"]["name"] = claim.into();
                actions.push(Action::Create(Object::new(ObjectKind::PersistentVolumeClaim, &body)));
            }
        }
    }
    if present.is_none() {
        let mut pod = render_pod(set, name, true);
        pod.body["metadata"]["ownerReferences"] = owners(pass);
        actions.push(Action::Create(pod));
    }
    actions
}

/// Returns the owners of a detached pod. `kubectl drain` refuses to evict a pod without a controller.
fn owners(pass: &Pass<'_>) -> Value {
    let mut owner = validate::owner(&pass.kafka.metadata, Kind::Kafka);
    owner.controller = Some(true);
    json!([owner])
}

/// Returns the claim templates of a StatefulSet, with the names of their volumes.
fn claim_templates(set: StatefulSet<'_>) -> impl Iterator<Item = (&str, &Value)> {
    let all = set.body()["spec"]["volumeClaimTemplates"].as_array().into_iter().flatten();
    all.filter_map(|template| Some((template["metadata"]["name"].as_str()?, template)))
}
