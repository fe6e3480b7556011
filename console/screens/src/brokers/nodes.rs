//! Joins the facts about each node: its registration, its place in the quorum, its replicas, its volumes and its pod.

use std::collections::{BTreeMap, BTreeSet};

use ottla_advice::brokers::{FORECAST_MAX, Node, Presence, Volume};
use ottla_advice::cluster::seconds_until_full;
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
    /// A word such as "Away"; `null` if it is up.
    absence: Option<(Severity, String)>,
    /// `null` if it does not vote, or the quorum is not known.
    vote: Option<Vote>,
    /// `null` if the console uses a listener that is not for clients.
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
    free_bytes: Option<Exact>,
    /// The share that is in use, from 0 to 1.
    used: Option<f64>,
    /// `null` if it is offline.
    replicas: Option<usize>,
    /// The size of its replicas, likewise.
    bytes: Option<Exact>,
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
    let (counts, votes) = (counts(view), votes(view));
    let (is_stale, shows_addresses) = (view.freshness().problem.is_some(), view.has_client_addresses());
    let brokers: BTreeMap<_, _> = view.brokers().iter().map(|broker| (broker.id, broker)).collect();
    // Older clusters do not list a broker that is down, but its replicas still name it.
    let ids: BTreeSet<NodeId> = brokers.keys().chain(votes.keys()).chain(counts.keys()).copied().collect();
    let listed = ids.into_iter().map(|id| {
        let (broker, vote) = (brokers.get(&id), votes.get(&id).copied().flatten().filter(|_| !is_stale));
        let Counts { leaders, replicas, out_of_sync } = counts.get(&id).copied().unwrap_or_default();
        let is_broker = broker.is_some() || 0 < replicas;
        let is_away = if is_broker { broker.is_none_or(|one| one.is_fenced) } else { vote == Some(Vote::Behind) };
        let (presence, absence) = match () {
            () if is_stale || (!is_broker && vote.is_none()) => {
                (Presence::Unknown, Some((Severity::Unknown, "Not known")))
            }
            () if is_away => (Presence::Away, Some((Severity::Look, "Away"))),
            () if view.is_silent(id) => (Presence::Silent, Some((Severity::ActNow, "No answer"))),
            () => (Presence::Up, None),
        };
        let directories = view.directories().unwrap_or_default().iter().filter(|one| one.facts.broker == id);
        let (volumes, volume_rows) = directories.map(|directory| volume(view, directory)).unzip();
        let is_quorum_leader = vote == Some(Vote::Leader);
        let row = NodeRow {
            id: id.0,
            is_broker,
            absence: absence.map(|(severity, word)| (severity, word.to_owned())),
            vote,
            address: broker.and_then(|broker| broker.address.clone()).filter(|_| shows_addresses),
            rack: broker.and_then(|broker| broker.rack.clone()),
            leaders,
            replicas,
            out_of_sync,
            volumes: volume_rows,
            pod: platform.and_then(|platform| platform.pod(id)).map(pod),
        };
        Listed {
            facts: Node { id, is_broker, presence, is_quorum_leader, leaders, replicas, out_of_sync, volumes },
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

/// Returns the voters. While no controller answers, they are those from before, and their votes are not known.
fn votes(view: &View) -> BTreeMap<NodeId, Option<Vote>> {
    let Some((observed, quorum)) = view.quorum().and_then(|one| Some((one, &one.last()?.value))) else {
        return BTreeMap::new();
    };
    let away = quorum.away();
    let vote = |id: NodeId| match id {
        _ if quorum.leader == Some(id) => Vote::Leader,
        _ if away.contains(&id) => Vote::Behind,
        _ => Vote::CaughtUp,
    };
    quorum.voters.keys().map(|id| (*id, observed.known().map(|_| vote(*id)))).collect()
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
        free_bytes: space.map(|(_, free)| free.into()),
        used: volume.used,
        replicas: (!facts.is_offline).then_some(directory.replicas),
        bytes: (!facts.is_offline).then(|| directory.bytes.into()),
        outlook: volume.outlook(),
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
