//! Assigns node ids. A node keeps its id as long as anything records it: its pool's ConfigMap, its claims, or its
//! StatefulSet.
//!
//! A StatefulSet numbers its pods consecutively. A new pool takes the first free range of ids, so that the pod
//! `my-cluster-a-3` is node 3. If a pool grows and another pool has the next id, the new pod's id differs from its
//! ordinal. The pool's ConfigMap, which is written before the pod starts, records the id.
//!
//! A pool keeps the gaps that Strimzi or the removal of a named node has left, and grows after its last ordinal.

use std::collections::{BTreeMap, BTreeSet};

use ottla_crds::raw::{Kafka, KafkaNodePool};
use ottla_model::finding::{Findings, Reason, Subject};
use ottla_model::view::{Claim, ConfigMap, Meta, StatefulSet};
use ottla_model::{ObjectKind, names};
use ottla_vocabulary::NodeId;
use serde_json::Value;

use super::nodes::replicas_of;
use crate::adoption;
use crate::model::{Node, Pool};
use crate::rules::{detached, leftovers, ownership};
use crate::world::World;

/// More nodes than any pool has. It keeps a huge range from filling memory.
const IDS_MAX: usize = 1000;

/// The node ids that are assigned in a cluster.
pub(super) struct Ids {
    /// The recorded ids, by pod.
    known: BTreeMap<String, i32>,
    /// The pods that a ConfigMap lists, or Strimzi.
    listed: BTreeSet<String>,
    /// The pods of which nothing is known but claims that Strimzi has left.
    spare: BTreeSet<String>,
    /// The ordinals of a pool with a gap, by each pod whose claim records them.
    claimed_ordinals: BTreeMap<String, Vec<i32>>,
    taken: BTreeSet<i32>,
}

impl Ids {
    /// Collects the recorded ids of a cluster's nodes.
    pub(super) fn of_cluster(kafka: &Kafka, world: &World) -> Ids {
        // The ConfigMaps have the ids that the pods were started with.
        let mut known: BTreeMap<String, i32> =
            world.config_maps_of(kafka.name()).flat_map(|(_, config)| configured(config)).collect();
        let adopts = kafka.annotation(names::ADOPT_CLAIMS).is_some();
        known.extend(adoption::node_ids(kafka.name(), world).filter(|_| adopts));
        let (listed, taken) = (known.keys().cloned().collect(), known.values().copied().collect());
        let mut ids = Ids { known, listed, spare: BTreeSet::new(), claimed_ordinals: BTreeMap::new(), taken };
        let (mut spare, mut unseen) = (Vec::new(), BTreeSet::new());
        let mut claims =
            Vec::from_iter(world.claims().filter(|(_, claim)| ownership::is_claim_of(kafka.name(), adopts, *claim)));
        // The id of a claim that no plan has seen is a guess, and must not displace one that is recorded.
        claims.sort_by_key(|(_, claim)| claim.annotation(names::NODE_ID).is_none());
        for (name, claim) in claims {
            let Some((pod, id)) = claimed(kafka.name(), (name, claim)) else { continue };
            if adoption::is_from_strimzi(claim) && claim.annotation(names::NODE_ID).is_none() {
                spare.push((pod, id));
                continue;
            }
            let pool = claim.label(names::POOL_NAME).filter(|pool| world.pool_config(kafka.name(), pool).is_none());
            if pool.is_some() && [names::NODE_ID, leftovers::LEFT].iter().all(|key| claim.annotation(key).is_none()) {
                unseen.insert((pool, id, pod));
                continue;
            }
            ids.record(&pod, id);
            // The claim of a removed volume is no longer updated.
            if claim.annotation(names::EMPTIED) != Some("true") {
                let ordinals = detached::parse(claim.annotation(detached::POOL_ORDINALS));
                ids.claimed_ordinals.entry(pod).or_default().extend(ordinals);
            }
        }
        // An earlier Kafka was deleted before it could record these ids. Choosing them in the same order gives the same ids.
        for (_, ordinal, pod) in unseen {
            let Node { id, pod, .. } = ids.node(pod, ordinal, &[]);
            ids.known.insert(pod, id.0);
        }
        for (pod, id) in world.stateful_sets_of(kafka.name()).flat_map(made) {
            ids.record(&pod, id);
        }
        // These come last, because Strimzi may have given their ids to nodes of other pools.
        for (pod, id) in spare {
            if ids.record(&pod, id) {
                ids.spare.insert(pod);
            }
        }
        ids
    }

    /// Records a pod's id, and returns true, unless either is known. A StatefulSet that was scaled by hand creates pods, and
    /// leaves claims, whose ordinals are the ids of other nodes.
    fn record(&mut self, pod: &str, id: i32) -> bool {
        let is_new = !self.known.contains_key(pod) && self.taken.insert(id);
        self.known.extend(is_new.then(|| (pod.to_owned(), id)));
        is_new
    }

    /// Takes the nodes of a stopped pool from the status that Strimzi has left, if all of them have Strimzi's claims.
    pub(super) fn recall(&mut self, cluster: &str, pool: &KafkaNodePool) {
        let ids = pool.status.node_ids.iter().flatten().filter_map(|id| i32::try_from(*id).ok()).filter(|id| 0 <= *id);
        let pods: BTreeSet<String> = ids.map(|id| names::pod(cluster, pool.name(), id)).collect();
        if pods.is_subset(&self.spare) {
            self.listed.extend(pods);
        }
    }

    /// Returns `count` nodes for a pool. Existing nodes keep their ids, and new ones take the `wanted` ids first.
    pub(super) fn of_pool(&mut self, cluster: &str, pool: &str, count: i64, wanted: &[i32]) -> Vec<Node> {
        let count = i32::try_from(count).unwrap_or(0).max(0);
        let recorded = self.recorded_ordinals(&names::pool(cluster, pool));
        let is_free =
            |start: &i32| *start <= i32::MAX - count && (*start..*start + count).all(|id| !self.taken.contains(&id));
        let next = recorded.last().map(|last| last.saturating_add(1));
        let next = next.or_else(|| wanted.iter().copied().chain(0..).find(is_free)).unwrap_or(0);
        let ordinals = recorded.into_iter().chain(next..i32::MAX).take(usize::try_from(count).unwrap_or(0));
        ordinals.map(|ordinal| self.node(names::pod(cluster, pool, ordinal), ordinal, wanted)).collect()
    }

    /// Returns the nodes that a pool has, or had when its cluster was deleted.
    pub(super) fn recorded(&self, cluster: &str, pool: &str) -> Vec<Node> {
        let node = |ordinal| {
            let pod = names::pod(cluster, pool, ordinal);
            Some(Node { id: NodeId(*self.known.get(&pod)?), ordinal, pod })
        };
        self.recorded_ordinals(&names::pool(cluster, pool)).into_iter().filter_map(node).collect()
    }

    /// Returns the ordinals with which the pods of a StatefulSet begin, if it has ever had any.
    fn recorded_ordinals(&self, set: &str) -> BTreeSet<i32> {
        let ordinal = |pod: &str| pod.strip_prefix(set)?.strip_prefix('-')?.parse::<i32>().ok();
        // A claim that appears later must not shift a running pool: Kubernetes would delete its last pods undrained.
        let listed: BTreeSet<i32> = self.listed.iter().filter_map(|pod| ordinal(pod)).collect();
        let known = self.known.keys().filter_map(|pod| {
            let own = ordinal(pod)?;
            let has_left = self.claimed_ordinals.get(pod).is_some_and(|all| !all.is_empty() && !all.contains(&own));
            Some(((self.spare.contains(pod), has_left), own, pod))
        });
        let Some((_, first, pod)) = known.min().filter(|_| listed.is_empty()) else { return listed };
        // The claims of the first node that has not left are up to date.
        let later = self.claimed_ordinals.get(pod).into_iter().flatten().copied().filter(|later| first < *later);
        later.chain([first]).collect()
    }

    fn node(&mut self, pod: String, ordinal: i32, wanted: &[i32]) -> Node {
        let free = || wanted.iter().copied().chain([ordinal]).chain(0..).find(|id| !self.taken.contains(id));
        let id = self.known.get(&pod).copied().or_else(free).unwrap_or(ordinal);
        self.taken.insert(id);
        Node { id: NodeId(id), ordinal, pod }
    }
}

/// Returns the nodes that a pool was started with, sorted by ordinal. This excludes extra pods of a StatefulSet that
/// was scaled by hand: they have no configuration, never run and hold no data.
pub(crate) fn started(cluster: &str, pool: &str, world: &World) -> Vec<Node> {
    let set = names::pool(cluster, pool);
    let ours = |kind, name: &str| world.named(kind, name).filter(|body| Meta::of(body).has_our_labels(cluster));
    let config = ours(ObjectKind::ConfigMap, &names::pool_config(cluster, pool));
    let mut pods = config.map(ConfigMap::of).map(configured).unwrap_or_default();
    if pods.is_empty() {
        pods = ours(ObjectKind::StatefulSet, &set).map(|body| made((&set, StatefulSet::of(body)))).unwrap_or_default();
    }
    let node = |(pod, id): (String, i32)| {
        let ordinal = pod.strip_prefix(&set)?.strip_prefix('-')?.parse().ok()?;
        Some(Node { id: NodeId(id), ordinal, pod })
    };
    let mut nodes: Vec<Node> = pods.into_iter().filter_map(node).collect();
    nodes.sort_by_key(|node| node.ordinal);
    nodes
}

/// Returns the node ids that a pool's ConfigMap assigns to its pods.
pub(crate) fn configured(config: ConfigMap<'_>) -> Vec<(String, i32)> {
    let text = config.annotation(names::NODE_IDS);
    let bound = text.and_then(|text| serde_json::from_str::<BTreeMap<String, Value>>(text).ok()).unwrap_or_default();
    bound.into_iter().filter_map(|(pod, id)| Some((pod, whole(&id)?))).collect()
}

/// Returns the pod and node id of a claim. Claims are named after their volume and pod, such as
/// `data-0-my-cluster-a-3`.
fn claimed(cluster: &str, (name, claim): (&str, Claim<'_>)) -> Option<(String, i32)> {
    let start = name.find(&format!("-{cluster}-"))?;
    let pod = &name[start + 1..];
    let (_, ordinal) = pod.rsplit_once('-')?;
    let id = claim.annotation(names::NODE_ID).unwrap_or(ordinal);
    Some((pod.to_owned(), id.parse().ok().filter(|id| 0 <= *id)?))
}

/// Returns the pods of a StatefulSet, including the detached ones, with their ordinals as default node ids.
pub fn made((name, set): (&str, StatefulSet<'_>)) -> Vec<(String, i32)> {
    let start = whole(&set.body()["spec"]["ordinals"]["start"]).unwrap_or(0);
    let count = whole(&set.body()["spec"]["replicas"]).unwrap_or(0);
    let ordinals = (start..start.saturating_add(count)).chain(detached::ordinals(set)).take(IDS_MAX);
    ordinals.map(|ordinal| (format!("{name}-{ordinal}"), ordinal)).collect()
}

fn whole(value: &Value) -> Option<i32> {
    value.as_i64().and_then(|number| i32::try_from(number).ok()).filter(|number| 0 <= *number)
}

/// Refuses to adopt Strimzi's claims if a new pool would leave out the data of a node. Claims alone do not tell a gap
/// from a lost claim, or a node from a removed one. `listed` has the ids that Strimzi left in the status of the pool.
pub(super) fn check_adoption(kafka: &Kafka, pool: &Pool, listed: &[i64], world: &World, findings: &mut Findings) {
    let config = world.pool_config(kafka.name(), &pool.name);
    let is_running = !world.pod_sets(kafka.name()).is_empty();
    if kafka.annotation(names::ADOPT_CLAIMS).is_none() || config.is_some() || is_running {
        return;
    }
    let claims = world
        .claims()
        .filter(|(_, claim)| ownership::is_claim_of(kafka.name(), true, *claim) && !claim.has_our_labels(kafka.name()));
    let of_pool = |(name, claim)| {
        let (pod, id) = claimed(kafka.name(), (name, claim))?;
        (pod == names::pod(kafka.name(), &pool.name, id)).then_some((id, name))
    };
    let claims: BTreeMap<i32, &str> = claims.filter_map(of_pool).collect();
    let is_adopted = |node: &&Node| node.id.0 == node.ordinal && claims.contains_key(&node.ordinal);
    let adopted: BTreeSet<i32> = pool.nodes.iter().filter(is_adopted).map(|node| node.ordinal).collect();
    // An unused claim alone is no mistake: Strimzi keeps the claims of the nodes that it has removed.
    let is_needed = |id: i32| adopted.len() < pool.nodes.len() || listed.contains(&id.into());
    if let Some((id, claim)) = claims.iter().find(|(id, _)| !adopted.contains(*id) && is_needed(**id)) {
        let message = format!(
            "annotation {}: pool {} would start without node {id} and its claim {claim}; its spec.replicas and \
             status.nodeIds must be as Strimzi left them. Restore them, or adopt the cluster while it runs",
            names::ADOPT_CLAIMS,
            pool.name
        );
        findings.refuse_as(&Subject::Kafka, Reason::InvalidAnnotation, message);
    }
}

/// Returns the ids that a pool's annotation asks for, such as `[0, 1, 10-15]`.
pub(super) fn next(pool: &KafkaNodePool, subject: &Subject, findings: &mut Findings) -> Vec<i32> {
    let Some(text) = pool.annotation(names::NEXT_NODE_IDS) else { return Vec::new() };
    // A range of ids that starts here must end within the range of node ids.
    let last = i32::MAX.saturating_sub(i32::try_from(replicas_of(pool)).unwrap_or(i32::MAX));
    let ids = |[from, to]: [i32; 2]| (0..=(to - from).abs()).map(move |step| from + step * (to - from).signum());
    match ranges(text).filter(|ranges| ranges.iter().flatten().all(|id| *id <= last)) {
        Some(ranges) => ranges.into_iter().flat_map(ids).take(IDS_MAX).collect(),
        None => {
            let message = format!(
                "the annotation {} of KafkaNodePool {} is {text}: it must be a list of ids up to {last}, such as [0, 1, 10-15]",
                names::NEXT_NODE_IDS,
                pool.name()
            );
            findings.warn(subject, Reason::InvalidAnnotation, message);
            Vec::new()
        }
    }
}

/// Parses a list such as `[0, 10-15, 25-20]` into the ends of its ranges. A blank text is an empty list.
pub(super) fn ranges(text: &str) -> Option<Vec<[i32; 2]>> {
    let inner = match text.trim() {
        "" => "",
        list => list.strip_prefix('[')?.strip_suffix(']')?.trim(),
    };
    let number = |text: &str| text.trim().parse::<i32>().ok().filter(|id| 0 <= *id);
    let range = |part: &str| {
        let (from, to) = part.split_once('-').unwrap_or((part, part));
        Some([number(from)?, number(to)?])
    };
    inner.split(',').filter(|_| !inner.is_empty()).take(IDS_MAX).map(range).collect()
}
