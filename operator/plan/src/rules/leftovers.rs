//! Keeps a new Kafka resource from abandoning the claims of an earlier one, or founding a second cluster beside them.
//!
//! The ConfigMaps that list a cluster's nodes are deleted with its resource, so only the claims remain. A claim counts as
//! holding data until it is marked as [`LEFT`]. Until a resource has been ready, it needs a node for every other claim.
//! Users give a claim up by deleting it or its label, which no manifest can do by mistake.

use std::collections::BTreeSet;

use ottla_model::finding::{Findings, Reason, Subject};
use ottla_model::view::Claim;
use ottla_model::{ObjectKind, names};
use ottla_vocabulary::{NodeId, Timestamp};

use crate::model::{Node, Spec};
use crate::plan::{Action, first_of};
use crate::rules::{Pass, Steps, founding};
use crate::world::World;
use crate::{access, validate};

/// Annotation of a claim: `true` once its node has handed over its replicas and its vote.
pub(crate) const LEFT: &str = "ottla.io/left-cluster";
/// The most claims that a message names. A condition must stay readable with hundreds of nodes.
const NAMED_MAX: usize = 12;
/// How long controllers may take to elect a leader. A broker that finds none by then gives up too.
const ELECTION_MS_MAX: i64 = 60_000;

/// A claim and its name.
type Named<'a> = (&'a str, Claim<'a>);

/// Refuses a new resource that does not fit the claims, and marks the claims of nodes that have left. The steps must
/// precede those of the `removal`, after which nothing else records these nodes.
pub(crate) fn decide(pass: &Pass<'_>, spec: &Spec, removal: &Steps, findings: &mut Findings) -> Steps {
    // The pools of a refused spec may be placeholders.
    if !findings.refusals.is_empty() {
        return Steps::default();
    }
    let configs = pass.world.config_maps_of(&spec.name).map(|(_, config)| config).filter(|config| spec.owns(**config));
    let listed: Vec<String> = configs.flat_map(validate::configured_pods).map(|(pod, _)| pod).collect();
    let (known, unknown): (Vec<Named<'_>>, Vec<Named<'_>>) =
        claims(spec, pass.world).partition(|(name, _)| listed.iter().any(|pod| names::is_claim_of(name, pod)));
    let used = claims_of_nodes(spec);
    let is_unused = |(name, claim): &Named<'_>| claim.has_our_labels(&spec.name) && !used.contains(*name);
    // The founder of a deleted pool may have started a log that no plan has seen.
    let suspect = unknown.iter().chain(known.iter().filter(|_| founding::isolation::is_unfounded(pass, spec)));
    let unused: Vec<Named<'_>> = suspect.copied().filter(is_unused).filter(|(_, it)| has_data(*it)).collect();

    let unregistered = removal.actions.iter().filter_map(|action| match action {
        Action::Unregister { pod, stays_controller: false, .. } => Some(pod),
        _ => None,
    });
    let left = unregistered.flat_map(|pod| known.iter().filter(|(name, _)| names::is_claim_of(name, pod)));
    let mut steps = Steps::of(left.filter(|(_, claim)| has_data(*claim)).map(|(name, _)| mark(name)));
    if pass.kafka.status.has_been_ready() && !listed.is_empty() {
        steps.append(examine_unused(pass, spec, &unused, findings));
    } else if !unused.is_empty() {
        let message = format!(
            "the claims {} hold data of an earlier Kafka {}, and no node would use them: restore the name, replicas and \
             storage of {}. To give their data up instead, {}",
            list(&unused),
            spec.name,
            pools_of(&unused),
            how_to_give_up(spec, &unused)
        );
        findings.refuse_as(&Subject::Kafka, Reason::EarlierVolumes, message);
    } else if !unknown.is_empty() && lacks_metadata(pass, spec) {
        let message = format!(
            "the claims {} are from an earlier Kafka {}, and no controller has a claim with its metadata: restore the \
             controllers' pool and claims. To begin with an empty cluster instead, {}",
            list(&unknown),
            spec.name,
            how_to_give_up(spec, &unknown)
        );
        findings.refuse_as(&Subject::Kafka, Reason::EarlierVolumes, message);
    } else if is_stalled(pass, spec) {
        let message = format!(
            "the controllers run on the claims of an earlier Kafka {name}, and none has become ready: read their logs, and wait \
             if they are still recovering. If they elect no leader, most claims with the cluster's metadata are gone: restore \
             those. To give all data up instead, run `kubectl delete pvc --namespace {} --selector {}={name} --wait=false`, \
             then delete this Kafka, and apply it again once its pods are gone",
            spec.namespace,
            names::CLUSTER,
            name = spec.name
        );
        findings.warn(&Subject::Kafka, Reason::EarlierVolumes, message);
    }
    steps
}

/// Returns the claims of the cluster's nodes, past and present, that have a volume and will keep it.
fn claims<'a>(spec: &'a Spec, world: &'a World) -> impl Iterator<Item = Named<'a>> {
    let is_of_node = |claim: Claim<'_>| match claim.has_our_labels(&spec.name) {
        true => claim.label(names::POOL_NAME).is_some(),
        false => super::ownership::is_claim_of(&spec.name, spec.adopts_claims, claim),
    };
    world.claims().filter(move |(_, claim)| is_of_node(*claim) && claim.is_bound() && !claim.is_terminating())
}

/// Returns the names of the claims that the nodes of the spec mount.
fn claims_of_nodes(spec: &Spec) -> BTreeSet<String> {
    let mut claims = BTreeSet::new();
    for pool in &spec.draft.pools {
        for volume in pool.storage.volumes.iter().filter(|volume| founding::is_claim(volume)) {
            claims.extend(pool.nodes.iter().map(|node| names::claim(&names::volume(volume.id), &node.pod)));
        }
    }
    claims
}

fn has_data(claim: Claim<'_>) -> bool {
    [LEFT, names::EMPTIED].into_iter().all(|key| claim.annotation(key) != Some("true"))
}

/// Returns whether no controller would start on a current metadata log, unless the user has accepted that.
fn lacks_metadata(pass: &Pass<'_>, spec: &Spec) -> bool {
    let controllers = spec.draft.pools.iter().filter(|pool| pool.is_controller);
    let names = controllers.flat_map(|pool| pool.nodes.iter().filter_map(|node| founding::metadata_claim(pool, node)));
    let mut claims = names.filter_map(|name| pass.world.claim(&name));
    pass.kafka.annotation(names::FOUND_ANEW) != Some("true")
        && !claims.any(|claim| has_data(claim) && !claim.is_terminating())
}

/// Returns whether all controllers of a recreated Kafka have started long ago, and none is ready. Only their start can show
/// whether the claims have the metadata log, because a node may have joined the earlier cluster after its last plan.
/// Only Kubernetes records when a claim was created, so this never holds on one machine.
fn is_stalled(pass: &Pass<'_>, spec: &Spec) -> bool {
    let Pass { kafka, world, now, .. } = *pass;
    let created = kafka.metadata.creation_timestamp.as_ref().map(|time| Timestamp(time.0.as_millisecond()));
    let is_earlier = |(_, claim): Named<'_>| claim.created().is_some() && claim.created() < created;
    let has_waited = |node: &Node| {
        let status = world.pod(&node.pod).map(|pod| pod.status()).filter(|status| status.holds("Initialized"));
        status.and_then(|status| status.since("Initialized")).is_some_and(|time| time.0 + ELECTION_MS_MAX <= now.0)
    };
    claims(spec, world).any(is_earlier)
        && spec.draft.pools.iter().filter(|pool| pool.is_controller).flat_map(|pool| &pool.nodes).all(has_waited)
        && !world.pods_of(&spec.name).any(|(_, pod)| pod.is_controller() && pod.is_ready())
}

/// Marks the unused claims of a running cluster that no longer knows their nodes, and warns of the others. Such claims
/// come from release 1.0, which marked none, or from a StatefulSet that was scaled by hand.
fn examine_unused(pass: &Pass<'_>, spec: &Spec, unused: &[Named<'_>], findings: &mut Findings) -> Steps {
    if unused.is_empty() {
        return Steps::default();
    }
    let access = access::to_cluster(&spec.name, &spec.namespace, pass.inquiry);
    let Some(Ok(members)) = pass.inquiry.members(access) else { return Steps::default() };
    let is_member = |(_, claim): &Named<'_>| {
        let id = claim.annotation(names::NODE_ID).and_then(|text| text.parse().ok()).map(NodeId);
        id.is_some_and(|id| members.voters.contains_key(&id) || members.brokers.iter().any(|broker| broker.id == id))
    };
    let (needed, spare): (Vec<Named<'_>>, Vec<Named<'_>>) = unused.iter().copied().partition(is_member);
    if !needed.is_empty() {
        let message = format!(
            "the claims {} belong to members of the cluster, and no node uses them: restore the name, replicas and \
             storage of {}",
            list(&needed),
            pools_of(&needed)
        );
        findings.warn(&Subject::Kafka, Reason::KafkaStorage, message);
    }
    Steps::of(spare.iter().map(|(name, _)| mark(name)))
}

fn mark(claim: &str) -> Action {
    let key = ObjectKind::PersistentVolumeClaim.named(claim);
    Action::Annotate { key, annotation: LEFT, value: Some("true".to_owned()) }
}

fn list(claims: &[Named<'_>]) -> String {
    first_of(claims.iter().map(|(name, _)| *name), NAMED_MAX)
}

fn pools_of(claims: &[Named<'_>]) -> String {
    let pools: BTreeSet<&str> = claims.iter().filter_map(|(_, claim)| claim.label(names::POOL_NAME)).collect();
    Vec::from_iter(pools.iter().map(|pool| format!("the pool {pool}"))).join(" and ")
}

fn how_to_give_up(spec: &Spec, claims: &[Named<'_>]) -> String {
    if spec.platform.machine().is_some() {
        return "rename the Kafka, or delete all local volumes with `ottla down --delete --volumes`".to_owned();
    }
    let used = claims_of_nodes(spec);
    let delete = format!("run `kubectl delete pvc --namespace {} CLAIM` for each", spec.namespace);
    // Without its label, a claim that a node would mount is a foreign object.
    match claims.iter().any(|(name, _)| used.contains(*name)) {
        true => delete,
        false => format!(
            "{delete}, or keep the volume with `kubectl label pvc --namespace {} CLAIM {}-`",
            spec.namespace,
            names::CLUSTER
        ),
    }
}
