//! Finds resources that would damage each other: workers that share a group or a storage topic, mirrors that copy the
//! same records twice, and mirrors that copy them in a circle.
//!
//! Of two such resources, the one that runs keeps running, and the other is refused. A resource without workers claims
//! nothing, so that a successor can take over its state.

mod address;
mod flow;

use ottla_crds::WorkerResource;
use ottla_plan::document::Document;
use ottla_plan::finding::{Findings, Reason};

pub use self::address::Address;
use self::flow::Flow;
use super::{Role, WORKERS};
use crate::model::State;

/// Reports the conflicts of a resource with itself, and with the resources that take precedence over it.
pub(super) fn check(resource: &WorkerResource, role: &Role, others: &[&WorkerResource], findings: &mut Findings) {
    let flows = Flow::of(role, resource.namespace());
    for (index, flow) in flows.iter().enumerate() {
        if let Some(topic) = flow.returns_through(flow) {
            let message = format!(
                "the connector {} must not keep topic names, because its source is its target: it would copy {topic} to \
                 itself forever; correct the bootstrapServers, or remove replication.policy.class",
                flow.connector
            );
            findings.refuse_as(WORKERS, Reason::InvalidResource, message);
        }
        flows[..index].iter().for_each(|earlier| compare(flow, earlier, "this resource", findings));
    }
    if role.replicas == 0 {
        return;
    }
    let mut earlier: Vec<&WorkerResource> = others.iter().copied().filter(|other| precedes(other, resource)).collect();
    earlier.sort_by_key(|other| precedence(other));
    for other in earlier {
        // The other resource reports its own errors. It may run with an earlier spec despite them, so it still counts.
        let document = Document::new("spec", &other.spec);
        let theirs = super::role(other, &document.place(), &mut Findings::default());
        // A pause or a refusal keeps a resource from being scaled down.
        let claims = |theirs: &Role| has_workers(other) || (0 < theirs.replicas && !is_only_prepared(other));
        let Some(mut theirs) = theirs.filter(claims) else { continue };
        // For the same reasons, a connector may run although its spec says otherwise.
        for connector in theirs.connectors.iter_mut().filter(|connector| is_running(other, &connector.name)) {
            connector.state = State::Running;
        }
        let owner = format!("{} {}/{}", other.kind.name(), other.namespace(), other.name());
        let address = Address::new(&role.connection.bootstrap_servers, resource.namespace());
        if address.is_same_cluster(&Address::new(&theirs.connection.bootstrap_servers, other.namespace())) {
            compare_state(role, &theirs, &owner, findings);
        }
        for their_flow in Flow::of(&theirs, other.namespace()) {
            flows.iter().for_each(|flow| compare(flow, &their_flow, &owner, findings));
        }
    }
}

/// Returns whether `other` is another resource, and wins a conflict with `resource`.
pub fn precedes(other: &WorkerResource, resource: &WorkerResource) -> bool {
    let is_same =
        (other.kind, other.namespace(), other.name()) == (resource.kind, resource.namespace(), resource.name());
    !is_same && precedence(other) < precedence(resource)
}

/// Orders resources. Age alone would let an edit of an old resource push aside a newer one that already runs.
fn precedence(resource: &WorkerResource) -> impl Ord {
    let conditions = resource.status["conditions"].as_array().into_iter().flatten();
    let refusals: Vec<&str> = conditions
        .filter(|condition| condition["type"] == "NotReady")
        .filter_map(|condition| condition["reason"].as_str())
        .collect();
    let has_lost = refusals.contains(&Reason::ResourceConflict.name());
    let observed = resource.status["observedGeneration"].as_i64();
    let is_accepted = observed.is_some()
        && observed == resource.metadata.generation
        && !refusals.contains(&Reason::InvalidResource.name());
    let created = resource.metadata.creation_timestamp.as_ref().map(|time| time.0);
    (
        has_lost,
        is_only_prepared(resource),
        has_lost || !is_accepted,
        // Nothing validates the edits of a paused resource.
        is_accepted && is_paused(resource),
        created.is_none(),
        created,
        resource.namespace(),
        resource.name(),
        resource.kind,
    )
}

fn has_workers(resource: &WorkerResource) -> bool {
    resource.status["replicas"].as_i64().is_some_and(|count| 0 < count)
}

fn is_paused(resource: &WorkerResource) -> bool {
    ottla_plan::status::condition(&resource.status, "ReconciliationPaused").is_some()
}

/// Returns whether a resource has been paused since its creation. Strimzi reports 0 replicas for paused workers that run.
fn is_only_prepared(resource: &WorkerResource) -> bool {
    is_paused(resource) && resource.status["replicas"].is_null()
}

/// Returns whether the workers of a mirror last reported one of its connectors as running.
fn is_running(resource: &WorkerResource, connector: &str) -> bool {
    let mut reported = resource.status["connectors"].as_array().into_iter().flatten();
    has_workers(resource) && reported.any(|one| one["name"] == connector && one["connector"]["state"] == "RUNNING")
}

/// Refuses a group or storage topics that other workers use on the same cluster.
fn compare_state(ours: &Role, theirs: &Role, owner: &str, findings: &mut Findings) {
    let mut shared = Vec::new();
    if ours.group_id == theirs.group_id {
        shared.push(format!("the group {}", ours.group_id));
    }
    let topics = ours.topics.all().into_iter().filter(|topic| theirs.topics.all().contains(topic));
    shared.extend(topics.map(|topic| format!("the topic {topic}")));
    // Placeholders may resolve to different names in the two resources.
    shared.retain(|name| !name.contains("${"));
    if !shared.is_empty() {
        let message = format!(
            "groupId and the three storage topics must be unique on a Kafka cluster, but {owner} already uses {}: the \
             workers would run and delete each other's connectors; choose other names, or scale that resource to 0 \
             replicas to take over its connectors",
            shared.join(", ")
        );
        findings.refuse_as(WORKERS, Reason::ResourceConflict, message);
    }
}

/// Reports two source connectors that write the same topics, or that copy each other's records back.
fn compare(ours: &Flow<'_>, theirs: &Flow<'_>, owner: &str, findings: &mut Findings) {
    let both = format!("the connector {} and the connector {} of {owner}", ours.connector, theirs.connector);
    if let Some(topic) = ours.returns_through(theirs) {
        let message = format!(
            "{both} would copy records back and forth forever, for example in {topic}, because both keep topic names; use \
             the default replication policy, or topic patterns that do not overlap"
        );
        findings.refuse_as(WORKERS, Reason::ResourceConflict, message);
    } else if let Some(topic) = ours.shared_topic(theirs) {
        let both = format!("{both} write the same topics on the target, for example {topic}");
        if ours.has_source_of(theirs) {
            let message = format!(
                "{both}, so every record would arrive twice; remove one mirror, or give them topic patterns that do not overlap"
            );
            findings.refuse_as(WORKERS, Reason::ResourceConflict, message);
        } else if ours.keeps_names() {
            // Aggregating clusters in this way is a common use of the original MirrorMaker.
            let message = format!(
                "{both}, if both sources have them; their records are interleaved, and translated offsets are not exact. \
                 Unless this is intended, use the default replication policy, or topic patterns that do not overlap"
            );
            findings.warn(WORKERS, Reason::ResourceConflict, message);
        } else {
            let message =
                format!("{both}, because two clusters have the same alias; give one of the sources another alias");
            findings.refuse_as(WORKERS, Reason::ResourceConflict, message);
        }
    }
}
