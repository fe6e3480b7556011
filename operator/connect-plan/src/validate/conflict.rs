//! Finds resources that would damage each other: workers that share a group or a storage topic, mirrors that copy the
//! same records twice, and mirrors that copy them in a circle.
//!
//! Of two such resources, the one that runs keeps running, and the other is refused. A resource without workers claims
//! nothing, so that a successor can take over its state. A resource claims both what its spec names and what its workers
//! still use.

mod address;
mod flow;

use std::cell::LazyCell;
use std::collections::BTreeMap;

use ottla_crds::mirror_maker2::MirrorStatus;
use ottla_crds::raw::WorkerResource;
use ottla_crds::shared::WorkerStatus;
use ottla_crds::{Condition, Part, Status};
use ottla_mirroring::FAILBACK;
use ottla_model::condition;
use ottla_model::finding::{Findings, Reason};

pub use self::address::Address;
use self::flow::Flow;
use super::{Role, WORKERS, unchecked_role};
use crate::applied::{self, Applied, Storage};
use crate::model::{Connector, State};

/// Reports the conflicts of a resource with itself, and with the resources that take precedence over it.
pub(super) fn check(resource: &WorkerResource, role: &Role, others: &[&WorkerResource], findings: &mut Findings) {
    let flows = Flow::of(&role.connectors, resource.namespace());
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
    let rivals = others.iter().copied().filter(|other| !is_same(other, resource));
    let ranked = BTreeMap::from_iter(rivals.map(|other| (precedence(other), other)));
    for (_, &other) in ranked.range(..precedence(resource)) {
        // The other resource may run with an earlier spec despite its errors, so it still counts.
        let theirs = unchecked_role(other);
        let status = MirrorStatus::decode(&other.status);
        // A pause or a refusal keeps a resource from being scaled down.
        let claims = |theirs: &Role| Some(0) < status.replicas || (0 < theirs.replicas && !is_only_prepared(&status));
        let Some(mut theirs) = theirs.filter(claims) else { continue };
        // For the same reasons, a connector may run although its spec says otherwise.
        for connector in theirs.connectors.iter_mut().filter(|connector| is_running(&status, &connector.name)) {
            connector.state = State::Running;
        }
        let owner = describe(other);
        refuse_shared(&shared((&role.storage(), resource), (&theirs.storage(), other)), &owner, findings);
        for their_flow in Flow::of(&theirs.connectors, other.namespace()) {
            flows.iter().for_each(|flow| compare(flow, &their_flow, &owner, findings));
        }
    }
    check_applied(resource, role, others, findings);
}

/// Reports the conflicts with what the workers of other resources still use, whatever their specs and their precedence.
/// If both resources already use the same group or topic, [`precedence`] decides, so that only one is refused.
fn check_applied(resource: &WorkerResource, role: &Role, others: &[&WorkerResource], findings: &mut Findings) {
    let (ours, wanted) = (Applied::of(&resource.status), role.storage());
    let running = running_connectors(resource, &ours);
    let mut changed = role.connectors.clone();
    changed
        .retain(|new| running.iter().all(|old| old.name != new.name || old.config != applied::recorded_settings(new)));
    let flows = Flow::of(&changed, resource.namespace());
    let mut found = Findings::default();
    for &other in others.iter().filter(|other| !is_same(other, resource)) {
        let (theirs, owner) = (Applied::of(&other.status), describe(other));
        for used in &theirs.storage {
            let mut names = shared((&wanted, resource), (used, other));
            names.retain(|name| ours.storage.iter().all(|own| !shared((own, resource), (used, other)).contains(name)));
            refuse_shared(&names, &owner, &mut found);
        }
        for their_flow in Flow::of(&running_connectors(other, &theirs), other.namespace()) {
            flows.iter().for_each(|flow| compare(flow, &their_flow, &owner, &mut found));
            refuse_written((&wanted, resource), &ours, (&their_flow, &owner), &mut found);
        }
    }
    for (all, mut new) in [(&mut findings.refusals, found.refusals), (&mut findings.warnings, found.warnings)] {
        new.retain(|one| all.iter().all(|known| known.message != one.message));
        all.append(&mut new);
    }
}

/// Keeps workers from starting on a storage topic that a mirror still writes. The mirror's next plan excludes the topic.
fn refuse_written(
    (wanted, resource): (&Storage, &WorkerResource),
    ours: &Applied,
    (flow, owner): (&Flow<'_>, &str),
    findings: &mut Findings,
) {
    let cluster = Address::new(&wanted.bootstrap_servers, resource.namespace());
    let is_new = |topic: &String| !topic.contains("${") && ours.storage.iter().all(|own| !own.topics.contains(topic));
    if let Some(topic) = wanted.topics.iter().find(|topic| is_new(topic) && flow.writes(&cluster, topic)) {
        let message = format!(
            "the storage topic {topic} must not be written by a mirror, but the connector {} of {owner} would copy into \
             it; wait until that mirror has excluded it, which it cannot while it is paused or refused",
            flow.connector
        );
        findings.refuse_as(WORKERS, Reason::ResourceConflict, message);
    }
}

/// Returns whether the workers of a resource may be in one group with those of another, or use the same topics.
pub(crate) fn shares_storage(resource: &WorkerResource, others: &[&WorkerResource]) -> bool {
    let ours = Applied::of(&resource.status).storage;
    let overlaps = |other: &WorkerResource| {
        let specified = unchecked_role(other).filter(|_| has_workers(other)).map(|theirs| theirs.storage());
        let mut theirs = Applied::of(&other.status).storage.into_iter().chain(specified);
        theirs.any(|used| ours.iter().any(|own| !shared((own, resource), (&used, other)).is_empty()))
    };
    ours.is_empty() || others.iter().copied().filter(|other| !is_same(other, resource)).any(overlaps)
}

/// Returns whether `other` is another resource, and wins a conflict with `resource`.
pub fn precedes(other: &WorkerResource, resource: &WorkerResource) -> bool {
    !is_same(other, resource) && precedence(other) < precedence(resource)
}

pub(super) fn is_same(other: &WorkerResource, resource: &WorkerResource) -> bool {
    (other.kind, other.namespace(), other.name()) == (resource.kind, resource.namespace(), resource.name())
}

/// Names a resource in a message.
pub(super) fn describe(resource: &WorkerResource) -> String {
    format!("{} {}/{}", resource.kind.name(), resource.namespace(), resource.name())
}

/// Orders resources. Age alone would let an edit of an old resource push aside a newer one that already runs.
fn precedence(resource: &WorkerResource) -> impl Ord {
    let status = MirrorStatus::decode(&resource.status);
    let conditions = status.conditions().iter();
    let refusals = Vec::from_iter(conditions.filter(|one| one.kind() == "NotReady").map(Condition::reason));
    let has_lost = refusals.contains(&Reason::ResourceConflict.name());
    let observed = status.observed_generation;
    let is_accepted = observed.is_some()
        && observed == resource.metadata.generation
        && !refusals.contains(&Reason::InvalidResource.name());
    let created = resource.metadata.creation_timestamp.as_ref().map(|time| time.0);
    (
        has_lost,
        is_only_prepared(&status),
        has_lost || !is_accepted,
        // Nothing validates the edits of a paused resource.
        is_accepted && is_paused(&status),
        created.is_none(),
        created,
        resource.namespace(),
        resource.name(),
        resource.kind,
    )
}

pub(super) fn has_workers(resource: &WorkerResource) -> bool {
    WorkerStatus::decode(&resource.status).replicas.is_some_and(|count| 0 < count)
}

fn is_paused(status: &MirrorStatus) -> bool {
    status.condition(condition::PAUSED).is_some()
}

/// Returns whether a resource has been paused since its creation. Strimzi reports 0 replicas for paused workers that run.
fn is_only_prepared(status: &MirrorStatus) -> bool {
    is_paused(status) && status.replicas.is_none()
}

/// Returns whether the workers of a mirror last reported one of its connectors as running.
fn is_running(status: &MirrorStatus, connector: &str) -> bool {
    let named = status.connectors.iter().flatten().filter(|one| one.get("name").is_some_and(|name| name == connector));
    let is_reported = named.filter_map(|one| one.get("connector")).any(|instance| instance["state"] == "RUNNING");
    is_reported && status.replicas.is_some_and(|count| 0 < count)
}

fn running_connectors(resource: &WorkerResource, applied: &Applied) -> Vec<Connector> {
    let status = LazyCell::new(|| MirrorStatus::decode(&resource.status));
    applied.connectors().into_iter().filter(|connector| is_running(&status, &connector.name)).collect()
}

/// Describes the group and the storage topics that two resources have in common on one cluster.
fn shared((ours, resource): (&Storage, &WorkerResource), (theirs, other): (&Storage, &WorkerResource)) -> Vec<String> {
    let address = Address::new(&ours.bootstrap_servers, resource.namespace());
    if !address.is_same_cluster(&Address::new(&theirs.bootstrap_servers, other.namespace())) {
        return Vec::new();
    }
    let mut shared = Vec::new();
    if ours.group_id == theirs.group_id {
        shared.push(format!("the group {}", ours.group_id));
    }
    let topics = ours.topics.iter().filter(|topic| theirs.topics.contains(topic));
    shared.extend(topics.map(|topic| format!("the topic {topic}")));
    // Placeholders may resolve to different names in the two resources.
    shared.retain(|name| !name.contains("${"));
    shared
}

/// Refuses a group or storage topics that other workers use.
fn refuse_shared(shared: &[String], owner: &str, findings: &mut Findings) {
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
        let message = match ours.fails_back() || theirs.fails_back() {
            true => format!(
                "{both} would copy records back to where they came from, for example in {topic}; give both the same \
                 {FAILBACK} and the same two aliases, or stop one of them"
            ),
            false => format!(
                "{both} would copy records back and forth forever, for example in {topic}, because both keep topic names; \
                 use the default replication policy, or topic patterns that do not overlap, or set {FAILBACK} in both"
            ),
        };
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
                "{both}, if both sources have them; their records are interleaved, so the offsets of groups cannot be \
                 translated. Unless this is intended, use the default replication policy, or topic patterns that do not \
                 overlap"
            );
            findings.warn(WORKERS, Reason::ResourceConflict, message);
        } else {
            let message =
                format!("{both}, because two clusters have the same alias; give one of the sources another alias");
            findings.refuse_as(WORKERS, Reason::ResourceConflict, message);
        }
    }
}
