//! Joins the facts about each node: its registration, its place in the quorum, its replicas, its volumes and its pod.

use std::collections::{BTreeMap, BTreeSet};

use ottla_advice::brokers::{FORECAST_MAX, Node, Volume};
use ottla_advice::cluster::{VOTER_BEHIND_MAX, seconds_until_full};
use ottla_client::admin::members::MetadataLog;
use ottla_console_cluster::image::Directory;
use ottla_console_cluster::kubernetes::{Facts, Pod};
use ottla_console_cluster::{Exact, Problem, Severity, Time, View};
use ottla_vocabulary::NodeId;
use serde::Serialize;
use ts_rs::TS;

/// A node, for the advice and for the page.
pub(super) struct Listed {
    pub(super) facts: Node,
    pub(super) row: NodeRow,
}

/// A broker, a controller, or both. Its counts cover the topics that the visitor may see.
#[derive(Debug, Serialize, TS)]
#[serde(rename_all = "camelCase")]
pub(super) struct NodeRow {
    id: i32,
    is_broker: bool,
    is_away: bool,
    /// `null` if it does not vote, or the quorum is not known.
    vote: Option<Vote>,
    address: Option<String>,
    rack: Option<String>,
    leaders: usize,
    replicas: usize,
    out_of_sync: usize,
    volumes: Vec<VolumeRow>,
    pod: Option<PodRow>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, TS)]
#[serde(rename_all = "kebab-case")]
enum Vote {
    Leader,
    CaughtUp,
    Behind,
}

#[derive(Debug, Serialize, TS)]
#[serde(rename_all = "camelCase")]
struct VolumeRow {
    path: String,
    is_cordoned: bool,
    total_bytes: Option<Exact>,
    free_bytes: Option<Exact>,
    /// The share that is in use, from 0 to 1.
    used: Option<f64>,
    replicas: usize,
    /// The size of its replicas.
    bytes: Exact,
    /// A phrase such as "full in 9 days at this pace"; `null` if there is no concern.
    outlook: Option<(Severity, String)>,
}

#[derive(Debug, Serialize, TS)]
#[serde(rename_all = "camelCase")]
struct PodRow {
    name: String,
    pool: Option<String>,
    machine: Option<String>,
    is_ready: bool,
    since: Option<Time>,
    trouble: Option<String>,
    restarts: u32,
    last_exit: Option<(String, Time)>,
    is_restart_requested: bool,
}

#[derive(Clone, Copy, Default)]
struct Counts {
    leaders: usize,
    replicas: usize,
    out_of_sync: usize,
}

/// Returns the nodes by id.
pub(super) fn all(view: &View, platform: Option<&Facts>) -> Vec<Listed> {
    let (counts, votes) = (counts(view), view.metadata_log().map(votes).unwrap_or_default());
    let brokers: BTreeMap<_, _> = view.brokers().iter().map(|broker| (broker.id, broker)).collect();
    // Older clusters do not list a broker that is down, but its replicas still name it.
    let ids: BTreeSet<NodeId> = brokers.keys().chain(votes.keys()).chain(counts.keys()).copied().collect();
    let listed = ids.into_iter().map(|id| {
        let (broker, vote) = (brokers.get(&id), votes.get(&id).copied());
        let Counts { leaders, replicas, out_of_sync } = counts.get(&id).copied().unwrap_or_default();
        let is_broker = broker.is_some() || 0 < replicas;
        let is_away = if is_broker { broker.is_none_or(|one| one.is_fenced) } else { vote == Some(Vote::Behind) };
        let directories = view.directories().unwrap_or_default().iter().filter(|one| one.facts.broker == id);
        let (volumes, volume_rows) = directories.map(|directory| volume(view, directory)).unzip();
        let is_quorum_leader = vote == Some(Vote::Leader);
        let row = NodeRow {
            id: id.0,
            is_broker,
            is_away,
            vote,
            address: broker.and_then(|broker| broker.address.clone()),
            rack: broker.and_then(|broker| broker.rack.clone()),
            leaders,
            replicas,
            out_of_sync,
            volumes: volume_rows,
            pod: platform.and_then(|platform| platform.pod(id)).map(pod),
        };
        Listed {
            facts: Node { id, is_broker, is_away, is_quorum_leader, leaders, replicas, out_of_sync, volumes },
            row,
        }
    });
    listed.collect()
}

/// Returns the node with the id in a path.
pub(super) fn one(view: &View, platform: Option<&Facts>, id: &str) -> Result<Listed, Problem> {
    let found = all(view, platform).into_iter().find(|node| id.parse() == Ok(node.facts.id.0));
    found.ok_or_else(|| Problem::not_found("broker", id))
}

fn counts(view: &View) -> BTreeMap<NodeId, Counts> {
    let mut counts: BTreeMap<NodeId, Counts> = BTreeMap::new();
    for topic in view.topics() {
        for (number, partition) in (0_i32..).zip(&topic.partitions) {
            let placement = &partition.placement;
            let is_arriving = |id: &NodeId| {
                let moving = view.reassignments().and_then(|moves| moves.get(&(topic.name.to_string(), number)));
                moving.is_some_and(|moving| moving.adding.contains(id))
            };
            for id in &placement.replicas {
                let counts = counts.entry(*id).or_default();
                let is_serving = placement.leader.is_some() && placement.in_sync.contains(id);
                counts.replicas += 1;
                counts.leaders += usize::from(placement.leader == Some(*id));
                counts.out_of_sync += usize::from(!is_serving && !is_arriving(id));
            }
        }
    }
    counts
}

fn votes(log: &MetadataLog) -> BTreeMap<NodeId, Vote> {
    let voters = log.replicas.iter().filter(|replica| replica.is_voter);
    // The leader reports itself as caught up at the time of its response.
    let earliest =
        voters.clone().map(|voter| voter.caught_up.0).max().unwrap_or(0) - VOTER_BEHIND_MAX.as_millis() as i64;
    let votes = voters.map(|voter| match voter.id {
        id if log.leader == Some(id) => (id, Vote::Leader),
        id if earliest <= voter.caught_up.0 => (id, Vote::CaughtUp),
        id => (id, Vote::Behind),
    });
    votes.collect()
}

fn volume(view: &View, directory: &Directory) -> (Volume, VolumeRow) {
    let facts = &directory.facts;
    let space = facts.space.filter(|(total, _)| 0 < *total);
    let settings = |name: &str| view.settings(view.topic(name).ok()?);
    let volume = Volume {
        is_offline: facts.is_offline,
        used: space.map(|(total, free)| 1.0 - free as f64 / total as f64),
        seconds_left: seconds_until_full(facts, settings, FORECAST_MAX),
    };
    let row = VolumeRow {
        path: facts.path.clone(),
        is_cordoned: directory.is_cordoned,
        total_bytes: space.map(|(total, _)| total.into()),
        free_bytes: space.map(|(_, free)| free.into()),
        used: volume.used,
        replicas: directory.replicas,
        bytes: directory.bytes.into(),
        outlook: volume.outlook().map(|(severity, text)| (severity.into(), text)),
    };
    (volume, row)
}

fn pod(pod: &Pod) -> PodRow {
    PodRow {
        name: pod.name.clone(),
        pool: pod.pool.clone(),
        machine: pod.machine.clone(),
        is_ready: pod.is_ready,
        since: pod.since.map(Time::from),
        trouble: pod.trouble.clone(),
        restarts: pod.restarts,
        last_exit: pod.last_exit.clone().map(|(reason, at)| (reason, at.into())),
        is_restart_requested: pod.is_restart_requested,
    }
}
