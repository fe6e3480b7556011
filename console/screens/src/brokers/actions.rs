//! Elects preferred leaders, and asks the operator to restart a node.

use std::collections::{BTreeMap, BTreeSet};

use ottla_advice::PartitionName;
use ottla_advice::brokers::{Exposure, of_restart};
use ottla_console_cluster::journal::{Change, Difference, Subject};
use ottla_console_cluster::kubernetes::{self, Facts};
use ottla_console_cluster::{Action, Call, Operation, Preview, Problem, Refusal, Reply, Severity, Tried, View};
use ottla_vocabulary::NodeId;
use serde::{Deserialize, Serialize};
use serde_json::Value;
use ts_rs::TS;

use super::{nodes, work};
use crate::topics::draft::Draft;

/// The partitions in one request. A controller refuses a request that would write too many records.
const ELECTIONS_MAX: usize = 1000;

/// The number of partitions that a broker leads before and after an election.
#[derive(Debug, Serialize, TS)]
pub(super) struct LeaderChange {
    broker: i32,
    before: usize,
    after: usize,
}

/// The input of `brokers/restart`.
#[derive(Debug, Deserialize, TS)]
pub(super) struct RestartInput {
    node: i32,
}

/// Returns the partitions whose preferred replica is in sync but does not lead, each with its leader and that replica.
pub(super) fn misplaced(view: &View) -> impl Iterator<Item = (PartitionName, NodeId, NodeId)> {
    view.topics().flat_map(move |topic| {
        (0_i32..).zip(&topic.partitions).filter_map(move |(number, partition)| {
            let (leader, preferred) = (partition.placement.leader?, *partition.placement.replicas.first()?);
            let is_due =
                leader != preferred && partition.placement.in_sync.contains(&preferred) && !view.is_silent(preferred);
            is_due.then(|| ((topic.name.to_string(), number), leader, preferred))
        })
    })
}

pub(super) async fn elect(call: &Call) -> Result<Reply, Problem> {
    let (action, view): (Action<Value>, _) = (call.json()?, call.view().await?);
    let due: Vec<_> = misplaced(&view).collect();
    let changes = leader_changes(&view, &due);
    let text = "No data is copied. Clients of these partitions retry once, at the new leader.";
    let mut preview = Preview::new(call, "Elect preferred leaders")
        .command("ottla topics elect-leaders")
        .stands_on(&due)
        .consequence(Severity::Note, text)
        .requires(view.cluster_operations(), Operation::Alter, "the cluster");
    if due.is_empty() {
        preview = preview.refused("Every preferred replica that is in sync leads already.", "There is nothing to do.");
    }
    if !action.is_cleared(&preview)? {
        return Ok(preview.reply(changes));
    }
    let (mut admin, mut refused) = (call.visitor.admin().await?, BTreeMap::new());
    for part in due.chunks(ELECTIONS_MAX) {
        let names: BTreeSet<PartitionName> = part.iter().map(|(name, ..)| name.clone()).collect();
        refused.extend(admin.elect_preferred_leaders(&names).await.tried("elect leaders")?);
    }
    let elected: Vec<_> = due.iter().filter(|(name, ..)| !refused.contains_key(name)).cloned().collect();
    if let (true, Some(error)) = (elected.is_empty(), refused.values().next()) {
        return Err(Problem::of_client("elect leaders", error));
    }
    let differences = leader_changes(&view, &elected).into_iter().map(|one| {
        Difference::new(format!("partitions led by broker {}", one.broker), Some(one.before), Some(one.after))
    });
    let draft = Draft::new(preview);
    draft.record(call, Change::new(Subject::Cluster, "Elected preferred leaders.").with_differences(differences)).await;
    let done = match refused.len() {
        0 => "The preferred leaders are elected.".to_owned(),
        kept => format!("The preferred leaders are elected, except in {kept} of {} partitions.", due.len()),
    };
    Ok(draft.preview.done(done, changes))
}

/// Returns the request for a node's restart, or the reason why there can be none.
pub(super) fn restart_of(platform: Option<&Facts>, node: NodeId) -> Result<kubernetes::Change, Refusal> {
    let refusal = |reason: &str, remedy: &str| Refusal { reason: reason.to_owned(), remedy: remedy.to_owned() };
    let Some(platform) = platform.filter(|platform| platform.scope.is_on_kubernetes) else {
        let reason = "Only the operator on Kubernetes restarts nodes on request.";
        return Err(refusal(reason, "Restart it where it runs, while all replicas are in sync."));
    };
    if platform.pod(node).is_some_and(|pod| pod.is_restart_requested) {
        return Err(refusal("Its restart is requested already.", "Brokers shows what the operator waits for."));
    }
    platform.restart(node).ok_or_else(|| refusal("It has no pod now.", "Wait until the pod is back."))
}

pub(super) async fn restart(call: &Call) -> Result<Reply, Problem> {
    let (action, view): (Action<RestartInput>, _) = (call.json()?, call.view().await?);
    let platform = work::platform_facts(call, &view);
    let node = nodes::one(&view, platform.as_deref(), &action.input.node.to_string())?.facts;
    // The pod is annotated with the console's rights, so the visitor's are not taken from memory.
    let allowed = call.visitor.admin().await?.cluster_operations().await.tried("check your rights")?;
    // A pod that has restarted since the preview is not restarted again.
    let pod =
        platform.as_ref().and_then(|facts| facts.pod(node.id)).map(|pod| (pod.since.map(|at| at.0), pod.restarts));
    let preview = Preview::new(call, format!("Restart node {}", node.id)).stands_on(pod);
    let mut draft = Draft::new(preview.requires(allowed, Operation::Alter, "the cluster"));
    match restart_of(platform.as_deref(), node.id) {
        Err(Refusal { reason, remedy }) => draft = draft.invalid(reason, remedy),
        Ok(change) => {
            if platform.as_ref().is_some_and(|facts| facts.claims.iter().all(|claim| claim.node != Some(node.id))) {
                let text = "It has no persistent volume, so the restart deletes its data.";
                draft.preview = draft.preview.consequence(Severity::ActNow, text).confirmed_by(&change.name);
            }
            if view.hides_topics_on(node.id) {
                let text = "It also holds topics that you may not see. This preview does not count their partitions.";
                draft.preview = draft.preview.consequence(Severity::Unknown, text);
            }
            draft.explain(of_restart(&node, exposure(&view, node.id)));
            draft = draft.through(call, change).await;
            // An annotation on a pod is a request, and has no place in a manifest.
            draft.preview.yaml = None;
        }
    }
    if !action.is_cleared(&draft.preview)? {
        return Ok(draft.preview.reply(()));
    }
    draft.write(call).await?;
    let what = format!("Asked the operator to restart node {}.", node.id);
    draft.record(call, Change::new(Subject::Broker(node.id.0), what)).await;
    Ok(draft.preview.done(format!("The operator restarts node {} as soon as that is safe.", node.id), ()))
}

fn leader_changes(view: &View, elections: &[(PartitionName, NodeId, NodeId)]) -> Vec<LeaderChange> {
    let brokers = nodes::all(view, None).into_iter().map(|node| node.facts).filter(|node| node.is_broker);
    let changes = brokers.map(|node| {
        let gained = elections.iter().filter(|(_, _, preferred)| *preferred == node.id).count();
        let lost = elections.iter().filter(|(_, leader, _)| *leader == node.id).count();
        LeaderChange { broker: node.id.0, before: node.leaders, after: (node.leaders + gained).saturating_sub(lost) }
    });
    changes.collect()
}

fn exposure(view: &View, node: NodeId) -> Exposure {
    let mut exposure = Exposure::default();
    for topic in view.topics() {
        let in_sync_min = view.settings(topic).map(|settings| settings.in_sync_min);
        for placement in topic.partitions.iter().map(|one| &one.placement).filter(|one| one.in_sync.contains(&node)) {
            let others = placement.in_sync.iter().filter(|id| **id != node && !view.is_silent(**id)).count();
            match (placement.replicas.len(), in_sync_min) {
                (1, _) => exposure.only_copies += 1,
                (_, None) if 0 < others => exposure.unknown += 1,
                (replicas, least) => exposure.at_minimum += usize::from(others < least.unwrap_or(1).min(replicas)),
            }
        }
    }
    exposure
}
