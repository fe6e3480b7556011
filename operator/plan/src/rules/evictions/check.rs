//! The checks that any node of a cluster may be evicted. They are those of a rolling restart.

use ottla_model::finding::{Findings, Reason, Subject};
use ottla_model::time::text_of;
use ottla_model::view::Pod;
use ottla_vocabulary::NodeId;

use super::Obstacle;
use crate::access;
use crate::model::{Nodes, Spec};
use crate::question::{Inquiry, Members, ObservedPartition};
use crate::rules::roll::spare;
use crate::rules::{Pass, settling};

/// A node that the budget covers.
pub(super) struct Covered<'a> {
    pub(super) id: NodeId,
    pub(super) name: &'a str,
    pub(super) pod: Option<Pod<'a>>,
}

/// The quorum and the partitions, as the brokers report them.
struct Reported<'a> {
    nodes: &'a Nodes,
    members: &'a Members,
    partitions: &'a [ObservedPartition],
}

/// Checks that any node can be spared, and returns how many may go at once.
pub(super) fn all(
    pass: &Pass<'_>,
    spec: &Spec,
    nodes: &Nodes,
    covered: &[Covered<'_>],
    findings: &mut Findings,
) -> Result<i32, Obstacle> {
    let ask = || Reported::ask(spec, nodes, pass.inquiry);
    check_up(covered, ask)?;
    if let Some((end, pod)) = settling::last_to_settle(covered.iter().map(|node| node.name), spec.settling_ms, pass) {
        let message = format!("DNS caches and load balancers have until {} to find pod {pod}", text_of(end));
        return Err(Obstacle { reason: "Settling", message, dispensable: None });
    }
    let reported = ask()?;
    reported.check(covered)?;
    Ok(reported.count_dispensable(spec.nodes_down_max, findings))
}

/// Checks that all pods are up. One that runs may still replicate and vote, although it is not ready.
fn check_up<'a>(nodes: &[Covered<'_>], ask: impl Fn() -> Result<Reported<'a>, Obstacle>) -> Result<(), Obstacle> {
    let mut down = nodes.iter().filter(|node| !node.pod.is_some_and(Pod::is_up));
    let Some(first) = down.next() else { return Ok(()) };
    let is_running = first.pod.is_some_and(|pod| !pod.is_terminating() && !pod.is_stuck());
    // If no broker answers, no client is being served either.
    let is_needed = || is_running && ask().is_ok_and(|reported| reported.needs(first.id));
    let dispensable = (down.next().is_none() && !is_needed()).then(|| first.name.to_owned());
    Err(Obstacle { reason: "PodDown", message: format!("pod {} is down", first.name), dispensable })
}

fn answered<T>(answer: Option<Result<T, &str>>) -> Result<T, Obstacle> {
    answer.unwrap_or(Err("the question is open")).map_err(|why| Obstacle {
        reason: "BrokersUnreachable",
        message: format!("the brokers do not say which replicas are in sync: {why}"),
        dispensable: None,
    })
}

impl<'a> Reported<'a> {
    fn ask(spec: &Spec, nodes: &'a Nodes, inquiry: &Inquiry<'a>) -> Result<Reported<'a>, Obstacle> {
        let access = access::to_cluster(&spec.name, &spec.namespace, inquiry);
        let members = answered(inquiry.members(access.clone()))?;
        Ok(Reported { nodes, members, partitions: answered(inquiry.partitions(access))? })
    }

    fn check(&self, nodes: &[Covered<'_>]) -> Result<(), Obstacle> {
        let obstacle = |reason, message, is_behind: &dyn Fn(NodeId) -> bool| {
            let dispensable = nodes.iter().find(|node| is_behind(node.id) && !self.needs(node.id));
            Err(Obstacle { reason, message, dispensable: dispensable.map(|node| node.name.to_owned()) })
        };
        if let Some(partition) = nodes.iter().find_map(|node| self.awaited_partition(node.id)) {
            let ObservedPartition { name, replicas, in_sync, in_sync_min } = partition;
            let message = format!(
                "partition {name} has {} of {} replicas in sync, and min.insync.replicas is {in_sync_min}",
                in_sync.len(),
                replicas.len()
            );
            return obstacle("ReplicasNeeded", message, &|id| replicas.contains(&id) && !in_sync.contains(&id));
        }
        if let Some(lagging) = nodes.iter().find_map(|node| self.awaited_voter(node.id)) {
            let message = format!("controller {lagging} lacks the latest metadata, so the quorum needs all others");
            return obstacle("QuorumNeeded", message, &|id| id == lagging);
        }
        Ok(())
    }

    /// Returns the user's `maxUnavailable`, or less if the cluster cannot spare that many nodes. A budget cannot say
    /// which of them may go together, so the worst choice counts.
    fn count_dispensable(&self, wanted: i32, findings: &mut Findings) -> i32 {
        // One node must be able to go in any case, and nothing protects a single copy.
        let spare = |all: usize, needed: usize| (1 < all).then(|| all.saturating_sub(needed).max(1));
        let of_partition = |it: &'a ObservedPartition| Some((spare(it.in_sync.len(), it.in_sync_min)?, Some(&it.name)));
        let voters = &self.members.voters;
        let of_quorum = spare(voters.values().filter(|voter| voter.is_caught_up).count(), voters.len() / 2 + 1);
        let least = self.partitions.iter().filter_map(of_partition).chain(of_quorum.map(|count| (count, None))).min();
        let least = least.and_then(|(count, partition)| Some((i32::try_from(count).ok()?, partition)));
        let Some((count, partition)) = least.filter(|(count, _)| *count < wanted) else { return wanted };
        let message = format!(
            "spec.kafka.template.podDisruptionBudget.maxUnavailable is {wanted}, but {} can spare only {count}, so that many \
             pods are evicted at a time",
            partition.map_or("the quorum".to_owned(), |name| format!("partition {name}")),
        );
        findings.warn(&Subject::Kafka, Reason::DisruptionBudget, message);
        count
    }

    fn needs(&self, node: NodeId) -> bool {
        self.awaited_voter(node).is_some() || self.awaited_partition(node).is_some()
    }

    fn awaited_voter(&self, node: NodeId) -> Option<NodeId> {
        self.members.awaited_before(node).filter(|_| self.members.voters.contains_key(&node))
    }

    fn awaited_partition(&self, node: NodeId) -> Option<&'a ObservedPartition> {
        self.partitions.iter().find(|partition| !spare::can_lose(self.nodes, partition, node))
    }
}
