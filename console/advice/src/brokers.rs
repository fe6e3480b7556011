//! The sentences that open the list of brokers and the page of one node, and the consequences of a restart.

use ottla_vocabulary::NodeId;

use crate::report::{Finding, Kind, Severity};
use crate::topics::Headline;
use crate::topics::change::Consequence;
use crate::words::{DAY, agreeing, count, duration, named, subject};

/// How far ahead the filling of a volume is forecast, in seconds. Averages of minutes say little about more.
pub const FORECAST_MAX: f64 = 90.0 * DAY;

/// A volume that will be full within this many seconds needs a look, and within a day it needs action.
const FILLING_SOON: f64 = 14.0 * DAY;

/// The share of a volume from which it needs a look even if it does not grow.
const NEARLY_FULL: f64 = 0.9;

/// A broker, a controller, or both.
#[derive(Clone, Debug, PartialEq)]
pub struct Node {
    /// Its id.
    pub id: NodeId,
    /// True if it is registered as a broker.
    pub is_broker: bool,
    /// True if it is fenced, or is a voter that does not keep up.
    pub is_away: bool,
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
    )
}

/// Returns the opening of the list of brokers. `findings` are those that [`concerns_nodes`], worst first.
pub fn summarize_brokers(nodes: &[Node], findings: &[Finding], moves: usize) -> Headline {
    let brokers = nodes.iter().filter(|node| node.is_broker).count();
    let away: Vec<NodeId> = nodes.iter().filter(|node| node.is_broker && node.is_away).map(|node| node.id).collect();
    let serving = match (brokers, away.len()) {
        (1, 0) => "The broker is serving.".to_owned(),
        (_, 0) => format!("All {brokers} brokers are serving."),
        (_, gone) => {
            format!("{} of {brokers} brokers {} serving.", brokers - gone, agreeing(brokers - gone, ["is", "are"]))
        }
    };
    let absence = (!away.is_empty()).then(|| {
        let brokers = named("Broker", &away);
        (Severity::Look, format!("{brokers} {} away.", agreeing(away.len(), ["is", "are"])))
    });
    let filling = nodes.iter().flat_map(|node| node.volumes.iter().filter_map(|one| volume_concern(node, one)));
    let found = findings.iter().map(|finding| (finding.severity, finding.what.clone()));
    let worst = absence.clone().into_iter().chain(found).chain(filling).min_by_key(|(severity, _)| *severity);
    let worst = worst.filter(|(severity, _)| *severity < Severity::Note);
    let leader = nodes.iter().find(|node| node.is_quorum_leader);
    let mut detail: Vec<String> = worst.iter().map(|_| serving.clone()).collect();
    detail.extend(leader.map(|node| format!("Node {} leads the metadata quorum.", node.id)));
    detail.extend(fullest(nodes));
    detail.extend((0 < moves).then(|| format!("{} moving.", subject(moves, "partition", ["is", "are"]))));
    let (severity, mut summary) = worst.map_or((None, serving), |(severity, text)| (Some(severity), text));
    if let Some((_, cause)) = absence.filter(|(_, cause)| *cause != summary) {
        summary = format!("{cause} {summary}");
    }
    Headline { summary, detail: detail.join(" "), severity }
}

/// Returns the opening of a node's page.
pub fn summarize_node(node: &Node) -> Headline {
    let name = format!("{} {}", if node.is_broker { "Broker" } else { "Controller" }, node.id);
    let absence = node.is_away.then(|| (Severity::Look, format!("{name} is away.")));
    let lagging = (0 < node.out_of_sync)
        .then(|| (Severity::Look, format!("{name} has {} out of sync.", count(node.out_of_sync, "replica"))));
    let filling = node.volumes.iter().filter_map(|volume| volume_concern(node, volume));
    let worst = absence.into_iter().chain(lagging).chain(filling).min_by_key(|(severity, _)| *severity);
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
