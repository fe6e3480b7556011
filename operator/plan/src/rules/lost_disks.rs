//! Gives a node new volumes in place of those that are gone for good. The node keeps its id and copies its replicas back,
//! so data is copied once.
//!
//! Only Kubernetes' own word counts as a loss: a claim in the phase `Lost`, or a volume that is tied to a machine which no
//! longer exists. A machine that is merely down, or a zone without capacity, is none. Even then, nothing is deleted during an
//! outage, or unless other nodes have all of the node's data (`new_disks`).

use ottla_model::finding::{Findings, Reason, Subject};
use ottla_model::time::text_of;
use ottla_model::view::{Claim, Pod};
use ottla_model::{ObjectKind, names};
use ottla_vocabulary::Timestamp;
use serde_json::Value;

use crate::access;
use crate::model::{Node, Nodes, Pool, Spec};
use crate::plan::{Action, Wait};
use crate::question::Inquiry;
use crate::rules::roll::RestartReason;
use crate::rules::{Pass, Steps, new_disks};
use crate::upkeep::{self, HEALING, Healing, Upkeep};

/// How to find the one machine that a volume is tied to.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct MachineSelector<'a> {
    /// The label that identifies the machine, or `None` for its name.
    pub label: Option<&'a str>,
    /// The value of the label, or the name.
    pub value: &'a str,
}

/// A node with lost volumes.
struct Loss<'a> {
    pool: &'a Pool,
    node: &'a Node,
    pod: Pod<'a>,
    /// The claims, each with the evidence.
    claims: Vec<(&'a str, Claim<'a>, String)>,
}

/// Returns the machine that a PersistentVolume is tied to. Returns `None` if several machines can mount it.
pub fn machine_of(volume: &Value) -> Option<MachineSelector<'_>> {
    // Terms are alternatives.
    let [term] = volume["spec"]["nodeAffinity"]["required"]["nodeSelectorTerms"].as_array()?.as_slice() else {
        return None;
    };
    let requirements = ["matchFields", "matchExpressions"].into_iter().filter_map(|list| term[list].as_array());
    requirements.flatten().filter(|requirement| requirement["operator"] == "In").find_map(|requirement| {
        let [value] = requirement["values"].as_array()?.as_slice() else { return None };
        let (key, value) = (requirement["key"].as_str()?, value.as_str()?);
        // Drivers of local volumes have their own labels, such as `topology.topolvm.io/node`.
        let names_machine = matches!(key.rsplit('/').next(), Some("hostname" | "node" | "nodename"));
        (names_machine || key == "metadata.name")
            .then_some(MachineSelector { label: names_machine.then_some(key), value })
    })
}

/// Decides which node gets new volumes now, and marks the brokers that have lost one. The actions restart a pod, so
/// they must be dropped if the plan restarts another.
pub(crate) fn decide(
    pass: &Pass<'_>,
    spec: &Spec,
    nodes: &Nodes,
    mut upkeep: Upkeep,
    findings: &mut Findings,
) -> (Upkeep, Steps) {
    let staying = nodes.pools.iter().flat_map(|pool| pool.nodes[..pool.wanted].iter().map(move |node| (pool, node)));
    let losses: Vec<Loss<'_>> =
        staying.filter_map(|(pool, node)| find_loss(pool, node, pass.inquiry, findings)).collect();
    let mut replacement = Steps::default();
    for loss in &losses {
        let evidence: Vec<&str> = loss.claims.iter().map(|(_, _, why)| why.as_str()).collect();
        let (pod, evidence) = (&loss.node.pod, evidence.join(", and "));
        let is_automatic = upkeep.healing == Healing::Automatic;
        let mut message = format!("pod {pod} has lost a volume: {evidence}");
        if !is_automatic {
            let approval = names::DELETE_POD_AND_CLAIMS;
            message += &format!(
                ". The annotation {HEALING} keeps the operator from replacing it. To approve, annotate the pod with {approval}=true"
            );
        }
        findings.warn(&Subject::Kafka, Reason::Healing, message);
        // The roll carries out a user's request.
        if is_automatic && !new_disks::are_requested(loss.pod) {
            match check(pass, spec, nodes, &upkeep, loss) {
                Ok(()) if replacement.actions.is_empty() => replacement.actions = replace(loss),
                Ok(()) => {}
                Err(wait) => replacement.waits.extend(wait),
            }
        }
    }
    let lost: Vec<_> = losses.iter().map(|loss| loss.node.id).collect();
    for (id, broker) in &mut upkeep.brokers {
        broker.is_volume_lost = lost.contains(id);
    }
    (upkeep, replacement)
}

fn find_loss<'a>(pool: &'a Pool, node: &'a Node, inquiry: &Inquiry<'a>, findings: &mut Findings) -> Option<Loss<'a>> {
    // A running broker has its volume mounted, whatever has become of the objects.
    let pod = inquiry.world.pod(&node.pod);
    let pod = pod.filter(|pod| !pod.is_ready() && !pod.is_terminating() && pod.is_stuck())?;
    let mut claims = Vec::new();
    for name in pod.claims().filter(|name| names::is_claim_of(name, &node.pod)) {
        let Some(claim) = inquiry.world.claim(name) else { continue };
        let Some(volume) = claim.volume() else { continue };
        if claim.status().phase() == Some("Lost") {
            claims.push((name, claim, format!("Kubernetes reports claim {name} as Lost")));
        } else if pod.machine().is_none() {
            match inquiry.missing_machine(volume) {
                Some(Ok(Some(machine))) => {
                    claims.push((
                        name,
                        claim,
                        format!("claim {name} is tied to node {machine}, which no longer exists"),
                    ));
                }
                Some(Err(why)) => {
                    let message = format!("the operator cannot tell whether the volume of claim {name} is lost: {why}");
                    findings.warn(&Subject::Kafka, Reason::Healing, message);
                }
                None | Some(Ok(None)) => {}
            }
        }
    }
    (!claims.is_empty()).then_some(Loss { pool, node, pod, claims })
}

/// Checks that the volumes may be replaced now. The error is the condition to wait for, if known.
fn check(pass: &Pass<'_>, spec: &Spec, nodes: &Nodes, upkeep: &Upkeep, loss: &Loss<'_>) -> Result<(), Option<Wait>> {
    let Pass { inquiry, now, .. } = *pass;
    let wait = |what: String| Err(Some(Wait::Disks(loss.node.pod.clone(), what)));
    // Counting from the latest failure also replaces one node at a time, because a new pod starts the period again.
    let pods = nodes.iter().filter_map(|node| inquiry.world.pod(&node.pod));
    let latest = pods.filter(|pod| !pod.is_ready()).map(Pod::down_since).max().unwrap_or(now);
    let due = Timestamp(latest.0 + upkeep.graces.volume_ms);
    if now < due {
        return wait(format!("its grace period ends at {}", text_of(due)));
    }
    let access = access::to_cluster(&spec.name, &spec.namespace, inquiry);
    let (members, partitions) = match (inquiry.members(access.clone()), inquiry.partitions(access)) {
        (Some(Ok(members)), Some(Ok(partitions))) => (members, partitions),
        (Some(Err(why)), _) | (_, Some(Err(why))) => {
            return wait(format!("the brokers say which of them are up: {why}"));
        }
        _ => return Err(None),
    };
    // A broker that healing has emptied may stay down for good.
    let is_missed = |id| partitions.iter().any(|partition| partition.replicas.contains(&id));
    let brokers = members.brokers.iter().filter(|broker| upkeep.brokers.contains_key(&broker.id));
    let brokers = brokers.map(|broker| (broker.rack.as_deref(), broker.is_fenced && is_missed(broker.id)));
    if let Some(why) = upkeep::outage(brokers) {
        return wait(format!("the outage is over: {why}"));
    }
    new_disks::check_dispensable(spec, loss.pool, loss.node, inquiry)
}

/// Deletes the lost claims and the pod in one plan. A pod without a machine does not protect its claims, so no later plan
/// would see them terminating.
fn replace(loss: &Loss<'_>) -> Vec<Action> {
    let claims = loss.claims.iter().filter(|(_, claim, _)| !claim.is_terminating());
    let deletions = claims.map(|(name, claim, _)| Action::Delete {
        key: ObjectKind::PersistentVolumeClaim.named(*name),
        uid: claim.uid().to_owned(),
    });
    let (pod, uid) = (loss.node.pod.clone(), loss.pod.uid().to_owned());
    deletions.chain([Action::RestartPod { pod, uid, reasons: vec![RestartReason::VolumeLost] }]).collect()
}
