//! Runs the pods that a StatefulSet cannot: those after the first gap in the ordinals of an adopted pool.
//!
//! The StatefulSet lists these *detached* pods in an annotation, and excludes them from its selector. This rule does for
//! them what the StatefulSet controller does for the others. It reads only the observed StatefulSet, so it works in every
//! state of the cluster, and the other rules treat all pods alike. See docs/internals/design/lifecycle.md#gaps.

use ottla_crds::Kind;
use ottla_model::finding::{Findings, Reason, Subject};
use ottla_model::view::{Pod, StatefulSet};
use ottla_model::{Object, ObjectKind, names};
use serde_json::{Value, json};

use crate::model::{Node, Nodes};
use crate::plan::{Action, Plan};
use crate::question::{Answer, Question};
use crate::rules::Pass;
use crate::validate;

/// Label of a detached pod.
pub(crate) const LABEL: &str = "ottla.io/detached";
/// Annotation of a StatefulSet: the ordinals of its detached pods.
pub(crate) const ORDINALS: &str = "ottla.io/detached-ordinals";
/// Annotation of the claims of a pool with a gap: the ordinals of all its pods. It outlives the other objects.
pub(crate) const POOL_ORDINALS: &str = "ottla.io/pool-ordinals";

/// Splits the first nodes of a pool into those that its StatefulSet runs, and the detached ones.
pub(crate) fn split(nodes: &[Node]) -> (&[Node], &[Node]) {
    let gap = nodes.windows(2).position(|pair| pair[1].ordinal - pair[0].ordinal != 1);
    nodes.split_at(gap.map_or(nodes.len(), |last| last + 1))
}

/// Returns whether any of a pool's nodes is detached.
pub(crate) fn has_gap(nodes: &[Node]) -> bool {
    !split(nodes).1.is_empty()
}

/// Iterates over the detached nodes of all pools.
pub(crate) fn nodes(all: &Nodes) -> impl Iterator<Item = &Node> {
    all.pools.iter().flat_map(|pool| split(&pool.nodes).1)
}

/// Formats the ordinals of nodes for an annotation.
pub(crate) fn text(nodes: &[Node]) -> String {
    Value::from_iter(nodes.iter().map(|node| node.ordinal)).to_string()
}

/// Parses the result of [`text`].
pub(crate) fn parse(text: Option<&str>) -> Vec<i32> {
    text.and_then(|text| serde_json::from_str(text).ok()).unwrap_or_default()
}

/// Returns the ordinals of the detached pods that should run. A StatefulSet without replicas stops them too.
pub(crate) fn ordinals(set: StatefulSet<'_>) -> Vec<i32> {
    parse(set.annotation(ORDINALS).filter(|_| set.replicas() != Some(0)))
}

/// Says what the operator needs for the first detached node, if there is one.
pub(crate) fn describe_need(all: &Nodes) -> Option<String> {
    Some(format!(
        "pod {} follows a gap in the node ids of its pool, so the operator must be allowed to create pods and claims; \
         set rbac.createPods in the chart",
        nodes(all).next()?.pod
    ))
}

/// Refuses a cluster with detached pods unless the operator may create them. A restart would leave them down.
pub(crate) fn inspect(pass: &Pass<'_>, all: &Nodes, findings: &mut Findings) {
    let Some(why) = describe_need(all) else { return };
    let kinds = [ObjectKind::Pod, ObjectKind::PersistentVolumeClaim];
    let answers = kinds.map(|kind| pass.inquiry.answer(Question::MayCreate(kind)));
    if answers.contains(&Some(&Answer::MayCreate(false))) {
        findings.refuse_as(&Subject::Kafka, Reason::MissingResource, why);
    }
}

/// Adds the steps for detached pods to a plan. They come first, so that no failed step keeps a node down.
pub(crate) fn add_to(plan: &mut Plan, pass: &Pass<'_>) {
    let sets = pass.world.stateful_sets_of(pass.kafka.name()).filter(|(_, set)| !set.is_terminating());
    let actions: Vec<Action> = sets.flat_map(|(name, set)| decide(pass, name, set)).collect();
    // The next plan sees these pods as they are then.
    plan.actions.retain(|later| actions.iter().all(|action| action.target() != later.target()));
    plan.actions.splice(..0, actions);
}

/// Renders a pod of a StatefulSet as its controller would, but without an owner.
pub(crate) fn render_pod(set: StatefulSet<'_>, name: &str, is_detached: bool) -> Object {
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
    Object::new(ObjectKind::Pod, &pod)
}

fn decide(pass: &Pass<'_>, name: &str, set: StatefulSet<'_>) -> Vec<Action> {
    let wanted = Vec::from_iter(ordinals(set).into_iter().map(|ordinal| format!("{name}-{ordinal}")));
    let mut actions: Vec<Action> = wanted.iter().flat_map(|pod| create(pass, set, pod)).collect();
    let is_detached =
        |pod: Pod<'_>| pod.label(LABEL).is_some() && pod.label(names::POOL_NAME) == set.label(names::POOL_NAME);
    let pods = pass.world.pods_of(pass.kafka.name());
    for (name, pod) in pods.filter(|(_, pod)| is_detached(*pod) && !pod.is_terminating()) {
        let key = ObjectKind::Pod.named(name);
        if pod.has_ended() || !wanted.contains(&key.name) {
            actions.push(Action::Delete { key, uid: pod.uid().to_owned() });
        } else if pass.kafka.metadata.uid.as_ref().is_some_and(|uid| !pod.is_owned_by(uid)) {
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
