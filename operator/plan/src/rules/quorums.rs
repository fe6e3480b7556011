//! Detects controllers that form more than one quorum, for example after old volumes were put back beside a cluster that
//! was founded anew. Each quorum then has its own history, and describes the other's nodes as empty. The resource is
//! refused, so that no node is removed or restarted on the word of either.

use ottla_crds::Status;
use ottla_model::finding::{Findings, Reason, Subject};
use ottla_model::names;
use ottla_vocabulary::NodeId;

use crate::access;
use crate::model::{Nodes, Spec};
use crate::question::{Answer, Members, Question};
use crate::rules::Pass;

/// Refuses a cluster in which a ready controller leads other voters than those that the brokers name.
pub(crate) fn inspect(pass: &Pass<'_>, spec: &Spec, nodes: &Nodes, findings: &mut Findings) {
    let Pass { world, inquiry, .. } = *pass;
    let of_pools = nodes.pools.iter().filter(|pool| pool.is_controller).flat_map(|pool| &pool.nodes);
    let departing = nodes.departing.iter().filter(|node| node.is_controller).map(|node| (node.id, node.pod.as_str()));
    let controllers: Vec<(NodeId, &str)> = of_pools.map(|node| (node.id, node.pod.as_str())).chain(departing).collect();
    let (ready, down): (Vec<&(NodeId, &str)>, Vec<_>) =
        controllers.iter().partition(|(_, pod)| world.pod(pod).is_some_and(|pod| pod.is_up()));
    // A quorum whose controllers are all down cannot be asked, but it is still there.
    let has_log = |pod: &str| {
        let mut claims =
            world.claims().filter(|(name, claim)| names::is_claim_of(name, pod) && !claim.is_terminating());
        claims.any(|(_, claim)| claim.annotation(names::FOUNDED) == Some("true"))
    };
    let absent = Vec::from_iter(down.into_iter().filter(|(_, pod)| has_log(pod)).map(|(id, _)| *id));
    if ready.len() < 2 {
        return keep_refusal(pass, !absent.is_empty(), findings);
    }
    let Some(first) = inquiry.members(access::to_cluster(&spec.name, &spec.namespace, inquiry)) else { return };
    let Ok(first) = first else { return keep_refusal(pass, true, findings) };
    // Usually every ready controller votes, and none is asked.
    let others = ready.iter().filter(|(id, _)| !first.voters.contains_key(id)).map(|(_, pod)| *pod);
    let Some(all) = access::to_controllers(&spec.name, &spec.namespace, others, inquiry) else {
        return keep_refusal(pass, absent.iter().any(|id| !first.voters.contains_key(id)), findings);
    };
    let Some(Answer::Members(second)) = inquiry.answer(Question::Quorum(all)) else { return };
    let Some(second) = second.as_ref().ok().filter(|second| first.active.and(second.active).is_some()) else {
        return keep_refusal(pass, true, findings);
    };
    // One quorum may change its leader and a voter between two answers, but not both of its leaders.
    let includes_leader = |one: &Members, of: &Members| of.active.is_none_or(|id| one.voters.contains_key(&id));
    if includes_leader(first, second) || includes_leader(second, first) {
        return;
    }
    let pods = |members: &Members| {
        let voters = controllers.iter().filter(|(id, _)| members.voters.contains_key(id));
        Vec::from_iter(voters.map(|(_, pod)| *pod)).join(", ")
    };
    // Either side may answer first, and the status must not change with that.
    let mut sides = [pods(first), pods(second)];
    sides.sort();
    let remedy = match spec.platform.machine() {
        Some(_) => "start again with `ottla down --delete --volumes`".to_owned(),
        None => format!(
            "delete the claims and pods of all its nodes at once, with `kubectl delete pvc,pod --namespace {} --selector \
             {}={},{}=POOL`. They return empty, and join the other",
            spec.namespace,
            names::CLUSTER,
            spec.name,
            names::POOL_NAME
        ),
    };
    let message = format!(
        "the controllers must form one quorum, but [{}] and [{}] each have their own, with different records: copy the \
         records that you need from one quorum, then {remedy}",
        sides[0], sides[1]
    );
    findings.refuse_as(&Subject::Kafka, Reason::SeveralQuorums, message);
}

/// Repeats an earlier refusal while the split may still exist. One pass without it could remove the nodes of a quorum that is only slow to answer.
fn keep_refusal(pass: &Pass<'_>, may_hold: bool, findings: &mut Findings) {
    if may_hold && pass.kafka.status.conditions().iter().any(|one| one.reason() == Reason::SeveralQuorums.name()) {
        let message = "the controllers have formed more than one quorum, and some do not answer now: see their logs";
        findings.refuse_as(&Subject::Kafka, Reason::SeveralQuorums, message.to_owned());
    }
}
