//! Findings about what is down: partitions, replicas, nodes and the quorum.

use std::collections::BTreeSet;

use ottla_vocabulary::{Duration, NodeId};

use super::{Broker, ClusterFacts, Partition, Quorum};
use crate::report::{Fact, Finding, Kind, Seen, Severity, Since};
use crate::words::{self, agreeing, list, named, subject};

/// A voter counts as away after this long. A healthy one catches up twice a second.
const VOTER_BEHIND_MAX: Duration = Duration::from_secs(5);

const NO_MAJORITY: &str = "The metadata quorum has lost its majority.";
const NO_CONTROLLER: &str = "No active controller answers.";

/// The nodes that are missing, which the first sentence always names.
pub(crate) struct Absences {
    pub(crate) fenced: Vec<NodeId>,
    pub(crate) silent: Vec<NodeId>,
    /// The voters that do not keep up, other than those brokers.
    pub(crate) voters: Vec<NodeId>,
}

/// A partition that lacks replicas.
struct Degraded<'a> {
    topic: &'a str,
    number: usize,
    partition: &'a Partition,
    in_sync_min: Option<usize>,
}

pub(super) fn inspect(facts: &ClusterFacts) -> Vec<Finding> {
    let topics = facts.topics.known().into_iter().flat_map(|topics| &topics.value);
    let partitions = topics.flat_map(|(name, topic)| {
        topic.partitions.iter().enumerate().map(move |(number, partition)| {
            // Brokers cap the minimum at the number of replicas.
            let in_sync_min = topic.settings.map(|settings| settings.in_sync_min.min(partition.replicas.len()));
            Degraded { topic: name, number, partition, in_sync_min }
        })
    });
    let degraded: Vec<Degraded<'_>> = partitions.filter(|one| one.kind().is_some()).collect();
    let of_kind = |kind| {
        let affected: Vec<&Degraded<'_>> = degraded.iter().filter(|one| one.kind() == Some(kind)).collect();
        (!affected.is_empty()).then(|| of_partitions(facts, kind, &affected))
    };
    let mut findings: Vec<Finding> =
        [Kind::NoLeader, Kind::BelowMinIsr, Kind::ReplicasMissing].into_iter().filter_map(of_kind).collect();
    findings.extend(facts.quorum.known().and_then(|quorum| of_quorum(facts, quorum)));
    findings.extend(of_lost_controller(facts));
    findings.extend(of_silent_brokers(facts));
    findings.extend(of_idle_brokers(facts, &degraded));
    findings
}

/// Returns true for the finding that outranks all others, because nothing recovers until the quorum is back.
pub(super) fn is_lost_quorum(finding: &Finding) -> bool {
    [NO_MAJORITY, NO_CONTROLLER].contains(&finding.what.as_str())
}

impl Quorum {
    /// Returns the voters that do not keep up.
    pub fn away(&self) -> Vec<NodeId> {
        let away = self.voters.iter().filter(|(_, behind)| behind.is_none_or(|behind| VOTER_BEHIND_MAX < behind));
        away.map(|(id, _)| *id).collect()
    }
}

impl Absences {
    pub(super) fn of(facts: &ClusterFacts) -> Absences {
        let brokers = |is_meant: fn(&Broker) -> bool| -> Vec<NodeId> {
            let all = facts.brokers.known().into_iter().flat_map(|brokers| &brokers.value);
            all.filter(|(_, broker)| is_meant(broker)).map(|(id, _)| *id).collect()
        };
        let (fenced, silent) = (brokers(|one| one.is_fenced), brokers(|one| one.silence.is_some()));
        let mut voters = facts.quorum.known().map(|quorum| quorum.value.away()).unwrap_or_default();
        voters.retain(|id| !fenced.contains(id) && !silent.contains(id));
        Absences { fenced, silent, voters }
    }

    /// Returns the sentences that name these nodes, and that of the worst finding.
    pub(crate) fn sentence(&self, worst: Option<&Finding>) -> String {
        let causes = [
            ("Broker", &self.fenced, ["is away", "are away"]),
            ("Broker", &self.silent, ["does not answer", "do not answer"]),
            ("Controller", &self.voters, ["is away", "are away"]),
        ];
        let causes = causes.into_iter().filter(|(_, ids, _)| !ids.is_empty());
        let causes = causes.map(|(noun, ids, verbs)| format!("{} {}.", named(noun, ids), agreeing(ids.len(), verbs)));
        let mut sentences: Vec<String> = causes.collect();
        if let Some(worst) = worst.filter(|worst| worst.kind != Kind::NodeAway || sentences.is_empty()) {
            sentences.insert(if is_lost_quorum(worst) { 0 } else { sentences.len() }, worst.what.clone());
        }
        sentences.join(" ")
    }
}

impl Degraded<'_> {
    fn kind(&self) -> Option<Kind> {
        match self.in_sync_min {
            _ if self.partition.leader.is_none() => Some(Kind::NoLeader),
            Some(least) if self.partition.in_sync.len() < least => Some(Kind::BelowMinIsr),
            _ => self.missing().next().map(|_| Kind::ReplicasMissing),
        }
    }

    /// Returns the replicas that are out of sync. Without a leader, none is serving, whatever the ISR says.
    fn missing(&self) -> impl Iterator<Item = NodeId> {
        let Partition { leader, replicas, in_sync } = self.partition;
        replicas.iter().copied().filter(move |id| leader.is_none() || !in_sync.contains(id))
    }

    fn describe(&self) -> String {
        let Partition { leader, replicas, in_sync } = self.partition;
        let leader = leader.map_or("no leader".to_owned(), |id| format!("leader {id}"));
        let least = self.in_sync_min.map(|least| format!("; min ISR {least}")).unwrap_or_default();
        format!(
            "{}-{}: {leader}; replicas {}; in sync {}{least}",
            self.topic,
            self.number,
            list(replicas),
            list(in_sync)
        )
    }
}

fn of_partitions(facts: &ClusterFacts, kind: Kind, affected: &[&Degraded<'_>]) -> Finding {
    // Only the first few are named, and the users' own topics tell more than internal ones.
    let topics: BTreeSet<_> = affected.iter().map(|one| (one.topic.starts_with('_'), one.topic)).collect();
    let topics = named("topic", topics.into_iter().map(|(_, name)| name));
    let missing: BTreeSet<NodeId> = affected.iter().flat_map(|one| one.missing()).collect();
    let count = affected.len();
    let (severity, what) = match kind {
        Kind::NoLeader => (
            Severity::ActNow,
            format!("{} no leader, and cannot be read or written", subject(count, "partition", ["has", "have"])),
        ),
        Kind::BelowMinIsr => {
            let partitions = subject(count, "partition", ["refuses", "refuse"]);
            (Severity::ActNow, format!("{partitions} writes with acks=all, for lack of in-sync replicas"))
        }
        _ => (
            Severity::Look,
            format!("{} fewer in-sync replicas than assigned", subject(count, "partition", ["has", "have"])),
        ),
    };
    let has_failed = |id: &NodeId| facts.directories.iter().any(|one| one.value.broker == *id && one.value.is_offline);
    let (away, running): (Vec<NodeId>, Vec<NodeId>) = missing.iter().partition(|id| is_away(facts, **id));
    let (failed, running): (Vec<NodeId>, Vec<NodeId>) = running.into_iter().partition(has_failed);
    let (mut why, mut remedy) = (Vec::new(), Vec::new());
    if !away.is_empty() {
        let brokers = named("broker", &away);
        why.push(format!(
            "The replicas on {brokers} are unavailable: the controller has fenced or removed {}.",
            agreeing(away.len(), ["it", "them"])
        ));
        remedy.push(format!("Bring {brokers} back."));
    }
    if !failed.is_empty() {
        why.push(format!("A log directory has failed on {}.", named("broker", &failed)));
        remedy.push("Repair or replace the failed disk, and restart its broker.".to_owned());
    }
    if !running.is_empty() {
        let brokers = named("broker", &running);
        why.push(format!("The replicas on {brokers} are not in sync."));
        remedy.push(format!("Replicas catch up by themselves after a restart. If these do not, check the log, disk and network of {brokers}."));
    }
    if kind == Kind::NoLeader && affected.iter().any(|one| 1 < one.partition.replicas.len()) {
        remedy.push(
            "Only if the data is lost for good, allow an unclean leader election: it can lose acknowledged records."
                .to_owned(),
        );
    }
    let seen = facts.topics.known().expect("the partitions come from the topics");
    // A partition fails with the last of its replicas, and lacks one from the first on.
    let is_explained = away.len() == missing.len();
    let since = left(facts, &away, severity == Severity::ActNow).filter(|_| is_explained);
    Finding::new(kind, severity, [format!("{what} ({topics})."), why.join(" "), remedy.join(" ")])
        .since(since)
        .with(away_facts(facts, &away))
        .with(affected.iter().map(|one| seen.fact(one.describe())))
}

/// Reports the fenced brokers that no finding about partitions names.
fn of_idle_brokers(facts: &ClusterFacts, degraded: &[Degraded<'_>]) -> Option<Finding> {
    let named_already: BTreeSet<NodeId> = degraded.iter().flat_map(Degraded::missing).collect();
    let brokers = facts.brokers.known()?.value.iter();
    let away = brokers.filter(|(id, broker)| broker.is_fenced && !named_already.contains(*id));
    let away: Vec<NodeId> = away.map(|(id, _)| *id).collect();
    let texts = [
        format!("{} away.", subject(away.len(), "broker", ["is", "are"])),
        format!("The controller has fenced {}. A fenced broker is down, starting or cut off.", named("broker", &away)),
        "Start it again, or unregister it if it has left for good.".to_owned(),
    ];
    let finding = Finding::new(Kind::NodeAway, Severity::Look, texts).since(left(facts, &away, false));
    (!away.is_empty()).then(|| finding.with(away_facts(facts, &away)))
}

fn of_quorum(facts: &ClusterFacts, quorum: &Seen<Quorum>) -> Option<Finding> {
    let voters = &quorum.value.voters;
    let away = quorum.value.away();
    let (working, majority) = (voters.len() - away.len(), voters.len() / 2 + 1);
    let voter_facts = voters.iter().map(|(id, behind)| {
        quorum.fact(match behind {
            None => format!("voter {id} has not caught up with this leader"),
            Some(behind) if away.contains(id) => {
                format!("voter {id} was last caught up {} ago", words::duration(behind.as_secs_f64()))
            }
            Some(_) => format!("voter {id} is caught up"),
        })
    });
    let why = format!(
        "The quorum has {}, of which it needs {majority}; {working} {} caught up. Without a majority, no leader can be elected and no \
         topic can change.",
        words::count(voters.len(), "voter"),
        agreeing(working, ["is", "are"])
    );
    let bring_back = format!("Bring {} back, and restart no other controller until then.", named("controller", &away));
    let is_large = facts.brokers.known().is_some_and(|brokers| 1 < brokers.value.len());
    let (kind, severity, what, remedy) = match (away.is_empty(), working <= majority) {
        (false, true) if working < majority => {
            (Kind::QuorumAtRisk, Severity::ActNow, NO_MAJORITY.to_owned(), bring_back)
        }
        (false, true) => (
            Kind::QuorumAtRisk,
            Severity::ActNow,
            "The metadata quorum stops if it loses one more controller.".to_owned(),
            bring_back,
        ),
        (false, false) => (
            Kind::NodeAway,
            Severity::Look,
            format!("{} away.", subject(away.len(), "controller", ["is", "are"])),
            bring_back,
        ),
        // Nobody expects a single node to survive its own loss.
        (true, true) if is_large => (
            Kind::QuorumAtRisk,
            Severity::Note,
            "The metadata quorum cannot lose any controller.".to_owned(),
            "Run three controllers.".to_owned(),
        ),
        (true, _) => return None,
    };
    Some(
        Finding::new(kind, severity, [what, why, remedy])
            .since(left(facts, &away, kind == Kind::QuorumAtRisk))
            .with(voter_facts),
    )
}

fn of_lost_controller(facts: &ClusterFacts) -> Option<Finding> {
    let gap = facts.quorum.gap().filter(|_| facts.lacks_controller)?;
    let Absences { fenced, silent, .. } = Absences::of(facts);
    // Only the active controller tells who votes, so these are the voters from before.
    let voters = Vec::from_iter(facts.quorum.last().into_iter().flat_map(|quorum| quorum.value.voters.keys()));
    let away = voters.iter().filter(|id| fenced.contains(id) || silent.contains(id)).count();
    let (what, cause) = match 0 < away && voters.len() <= 2 * away {
        true => (NO_MAJORITY, NO_CONTROLLER),
        false => (
            NO_CONTROLLER,
            "The quorum has lost its majority, is electing a leader, or is cut off from the broker that was asked.",
        ),
    };
    let controllers = if voters.is_empty() { "the controllers".to_owned() } else { named("controller", voters) };
    let texts = [
        what.to_owned(),
        format!(
            "{cause} Meanwhile no leader can be elected, and the leaders and replicas that brokers report may be out of date."
        ),
        format!("Check that a majority of {controllers} runs, and that they reach each other."),
    ];
    let fact = Fact { text: format!("DescribeQuorum failed: {}", gap.error), as_of: gap.as_of };
    Some(Finding::new(Kind::QuorumAtRisk, Severity::ActNow, texts).with([fact]))
}

fn of_silent_brokers(facts: &ClusterFacts) -> Option<Finding> {
    let (brokers, silent) = (facts.brokers.known()?, Absences::of(facts).silent);
    let texts = [
        format!("{} not answer.", subject(silent.len(), "broker", ["does", "do"])),
        "Clients are still sent to a broker that is not fenced, even if it is down, frozen or cut off from them."
            .to_owned(),
        format!("Check the process and the advertised address of {}.", named("broker", &silent)),
    ];
    let errors = brokers.value.iter().filter_map(|(id, one)| Some(format!("broker {id}: {}", one.silence.as_ref()?)));
    let finding = Finding::new(Kind::NodeAway, Severity::ActNow, texts).with(errors.map(|error| brokers.fact(error)));
    (!silent.is_empty()).then_some(finding)
}

fn is_away(facts: &ClusterFacts, id: NodeId) -> bool {
    facts.brokers.known().is_some_and(|brokers| brokers.value.get(&id).is_none_or(|broker| broker.is_fenced))
}

fn away_facts(facts: &ClusterFacts, away: &[NodeId]) -> Option<Fact> {
    let brokers = facts.brokers.known().filter(|_| !away.is_empty())?;
    let state = |id| if brokers.value.contains_key(id) { "fenced" } else { "not listed" };
    Some(brokers.fact(list(away.iter().map(|id| format!("broker {id} is {}", state(id))))))
}

/// Returns when the first or the last of these nodes left, if that is known for all of them.
fn left(facts: &ClusterFacts, nodes: &[NodeId], is_last: bool) -> Option<Since> {
    let fetches = &facts.quorum.known()?.value.last_fetches;
    // A node that is starting is fenced, but fetches again.
    let newest = *fetches.values().max()?;
    let times =
        nodes.iter().map(|id| Some((*fetches.get(id).filter(|at| 1.0 < words::seconds_between(**at, newest))?, *id)));
    let times = times.collect::<Option<Vec<_>>>()?.into_iter();
    let (at, id) = if is_last { times.max() } else { times.min() }?;
    Some(Since { at, event: format!("when node {id} last fetched metadata") })
}
