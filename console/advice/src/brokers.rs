//! The sentences that open the list of brokers and the page of one node, and the consequences of a restart.

use ottla_vocabulary::NodeId;

use crate::cluster::availability::Absences;
use crate::cluster::capacity::{FILLING_SOON, NEARLY_FULL};
use crate::report::{Finding, Kind, Severity};
use crate::topics::Headline;
use crate::topics::change::Consequence;
use crate::words::{DAY, agreeing, count, duration, subject};

/// How far ahead the filling of a volume is forecast, in seconds. Averages of minutes say little about more.
pub const FORECAST_MAX: f64 = 90.0 * DAY;

/// The result of looking for a node.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Presence {
    /// It answers, or is a voter that keeps up.
    Up,
    /// It is fenced, or is a voter that does not keep up.
    Away,
    /// It is not fenced, but does not answer.
    Silent,
    /// The facts about it are stale.
    Unknown,
}

/// A broker, a controller, or both.
#[derive(Clone, Debug, PartialEq)]
pub struct Node {
    /// Its id.
    pub id: NodeId,
    /// True if it is registered as a broker.
    pub is_broker: bool,
    /// Its state.
    pub presence: Presence,
    /// True if it is the active controller.
    pub is_quorum_leader: bool,
    /// The partitions that it leads.
    pub leaders: usize,
    /// The partitions that it has a replica of.
    pub replicas: usize,
    /// Its replicas that are out of sync.
    pub out_of_sync: usize,
    /// Its volumes.
    pub volumes: Vec<Volume>,
}

/// The volume of a log directory.
#[derive(Clone, Copy, Debug, Default, PartialEq)]
pub struct Volume {
    /// True if it has failed.
    pub is_offline: bool,
    /// The share that is in use, from 0 to 1.
    pub used: Option<f64>,
    /// The seconds until it is full, if that is within [`FORECAST_MAX`].
    pub seconds_left: Option<f64>,
}

/// The partitions that a restart of a broker would interrupt.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Exposure {
    /// The partitions that have no other replica.
    pub only_copies: usize,
    /// The partitions that would fall below their minimum of in-sync replicas.
    pub at_minimum: usize,
    /// The partitions whose minimum is not known.
    pub unknown: usize,
}

impl Volume {
    /// Returns the outlook, such as "full in 9 days at this pace", with its urgency. `None` if there is no concern.
    pub fn outlook(&self) -> Option<(Severity, String)> {
        if self.is_offline {
            return Some((Severity::ActNow, "offline".to_owned()));
        }
        let is_nearly_full = self.used.is_some_and(|used| NEARLY_FULL <= used);
        let Some(left) = self.seconds_left else {
            return is_nearly_full.then(|| (Severity::Look, "nearly full".to_owned()));
        };
        let severity = match left {
            _ if left < DAY => Severity::ActNow,
            _ if left < FILLING_SOON || is_nearly_full => Severity::Look,
            _ => Severity::Note,
        };
        let unit = [(2.0 * DAY, DAY), (3600.0, 3600.0), (60.0, 60.0)].into_iter().find(|(from, _)| *from <= left);
        let rounded = unit.map_or(left, |(_, unit)| (left / unit).floor() * unit);
        Some((severity, format!("full in {} at this pace", duration(rounded))))
    }
}

/// Returns whether a finding about the cluster belongs on the screen of brokers.
pub fn concerns_nodes(finding: &Finding) -> bool {
    use Kind::{CertificateExpiry, DirectoryOffline, DiskFull, NodeAway, OperatorWaits, QuorumAtRisk, Skew};
    matches!(
        finding.kind,
        QuorumAtRisk | DirectoryOffline | DiskFull | CertificateExpiry | NodeAway | OperatorWaits | Skew
    ) || finding.severity == Severity::Unknown
}

/// Returns the opening of the list of brokers. `findings` are those that [`concerns_nodes`], worst first.
pub fn summarize_brokers(nodes: &[Node], findings: &[Finding], moves: usize) -> Headline {
    let with = |is_broker: bool, presence: Presence| -> Vec<NodeId> {
        nodes
            .iter()
            .filter(|node| (node.is_broker, node.presence) == (is_broker, presence))
            .map(|node| node.id)
            .collect()
    };
    let serving = match (nodes.iter().filter(|node| node.is_broker).count(), with(true, Presence::Up).len()) {
        _ if !with(true, Presence::Unknown).is_empty() => "The figures below are from the last answer.".to_owned(),
        (1, 1) => "The broker is serving.".to_owned(),
        (all, up) if up == all => format!("All {all} brokers are serving."),
        (all, up) => format!("{up} of {all} brokers {} serving.", agreeing(up, ["is", "are"])),
    };
    let absences = Absences {
        fenced: with(true, Presence::Away),
        silent: with(true, Presence::Silent),
        voters: with(false, Presence::Away),
    };
    let worst = findings.first().filter(|worst| worst.severity < Severity::Note);
    let trouble = Some(absences.sentence(worst)).filter(|sentence| !sentence.is_empty());
    let severity = worst.map(|worst| worst.severity).or(trouble.as_ref().map(|_| Severity::Look));
    let leader = nodes.iter().find(|node| node.is_quorum_leader);
    let mut detail: Vec<String> = trouble.iter().map(|_| serving.clone()).collect();
    detail.extend(leader.map(|node| format!("Node {} leads the metadata quorum.", node.id)));
    detail.extend(fullest(nodes));
    detail.extend((0 < moves).then(|| format!("{} moving.", subject(moves, "partition", ["is", "are"]))));
    Headline { summary: trouble.unwrap_or(serving), detail: detail.join(" "), severity }
}

/// Returns the opening of a node's page.
pub fn summarize_node(node: &Node) -> Headline {
    let name = format!("{} {}", if node.is_broker { "Broker" } else { "Controller" }, node.id);
    let absence = match node.presence {
        Presence::Up => None,
        Presence::Away => Some((Severity::Look, format!("{name} is away."))),
        Presence::Silent => Some((Severity::ActNow, format!("{name} does not answer."))),
        Presence::Unknown => Some((Severity::Unknown, format!("{name} could not be checked."))),
    };
    let lagging = (0 < node.out_of_sync)
        .then(|| (Severity::Look, format!("{name} has {} out of sync.", count(node.out_of_sync, "replica"))));
    let filling = node.volumes.iter().filter_map(|volume| volume_concern(node, volume));
    let worst = absence.or_else(|| lagging.into_iter().chain(filling).min_by_key(|(severity, _)| *severity));
    let (severity, summary) = match worst.filter(|(severity, _)| *severity < Severity::Note) {
        Some((severity, text)) => (Some(severity), text),
        None if node.is_broker => (None, format!("{name} is serving.")),
        None => (None, format!("{name} is caught up.")),
    };
    let held = format!("It holds {} and leads {}.", count(node.replicas, "replica"), count(node.leaders, "partition"));
    let parts = [
        node.is_broker.then_some(held),
        node.is_quorum_leader.then(|| "It is the active controller.".to_owned()),
        fullest(std::slice::from_ref(node)),
    ];
    Headline { summary, detail: parts.into_iter().flatten().collect::<Vec<_>>().join(" "), severity }
}

/// Returns the consequences of asking the operator to restart a node.
pub fn of_restart(node: &Node, exposure: Exposure) -> Vec<Consequence> {
    let check = "The operator's safety check decides when the pod restarts. The console only asks.";
    let mut all = Vec::new();
    if 0 < exposure.only_copies {
        let partitions = subject(exposure.only_copies, "partition", ["has", "have"]);
        all.push((Severity::ActNow, format!("{partitions} no other replica, and will be offline meanwhile.")));
    }
    if 0 < exposure.at_minimum {
        let partitions = count(exposure.at_minimum, "partition");
        all.push((Severity::Look, format!("Without this broker, {partitions} would refuse writes with acks=all.")));
    }
    if 0 < exposure.unknown {
        all.push((
            Severity::Unknown,
            format!("Could not check min.insync.replicas for {}.", count(exposure.unknown, "partition")),
        ));
    }
    if exposure.only_copies < node.leaders {
        let partitions = count(node.leaders - exposure.only_copies, "partition");
        all.push((Severity::Note, format!("Other brokers take over the leadership of {partitions}.")));
    }
    all.extend(node.is_quorum_leader.then(|| (Severity::Note, "The quorum elects a leader anew.".to_owned())));
    all.push((Severity::Note, check.to_owned()));
    all
}

fn volume_concern(node: &Node, volume: &Volume) -> Option<(Severity, String)> {
    let (severity, outlook) = volume.outlook()?;
    let verb = if volume.seconds_left.is_some() && !volume.is_offline { "will be" } else { "is" };
    Some((severity, format!("A volume of broker {} {verb} {outlook}.", node.id)))
}

fn fullest(nodes: &[Node]) -> Option<String> {
    let shares: Vec<f64> = nodes.iter().flat_map(|node| &node.volumes).filter_map(|volume| volume.used).collect();
    let used = shares.iter().copied().max_by(f64::total_cmp)?;
    Some(format!("The {}volume is {:.0}% full.", agreeing(shares.len(), ["", "fullest "]), used * 100.0))
}
