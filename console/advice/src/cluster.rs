//! The facts about a cluster, and the findings that follow from them.

pub(crate) mod availability;
mod backlogs;
pub(crate) mod capacity;
mod latency;
mod settings;

use std::collections::BTreeMap;
use std::sync::Arc;

use ottla_vocabulary::{Duration, NodeId, Timestamp};

use crate::report::{Finding, Gap, Kind, Observed, Report, Seen, Severity, Since};
use crate::words;

pub use backlogs::Backlog;
pub use capacity::{FILLING_SOON, seconds_until_full};
pub use latency::SlowRequests;

/// What is known about a cluster.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct ClusterFacts {
    /// The registered brokers.
    pub brokers: Observed<BTreeMap<NodeId, Broker>>,
    /// The topics by name.
    pub topics: Observed<BTreeMap<String, Topic>>,
    /// The metadata quorum.
    pub quorum: Observed<Quorum>,
    /// True if a broker took the request for the quorum, but no active controller answered.
    pub lacks_controller: bool,
    /// The log directories of the brokers that answered.
    pub directories: Vec<Seen<Directory>>,
    /// The certificates in use.
    pub certificates: Vec<Seen<Certificate>>,
    /// What the operator has not finished, if one runs the cluster.
    pub operator: Vec<Seen<Condition>>,
    /// The slow requests that the brokers report.
    pub slow_requests: Vec<Seen<SlowRequests>>,
    /// The planner's assessment.
    pub skew: Observed<Skew>,
    /// The groups that are behind, once for each topic.
    pub backlogs: Vec<Seen<Backlog>>,
    /// The findings about connectors, their workers and the registry.
    pub services: Vec<Finding>,
    /// True if some facts are left out, because the reader may not see them.
    pub is_restricted: bool,
    /// The parts that are missing from the other facts, such as the settings of some topics.
    pub gaps: Vec<Gap>,
}

/// A registered broker.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Broker {
    /// True if it is down, starting or shutting down.
    pub is_fenced: bool,
    /// The error, if it is not fenced but does not answer. Without a majority of controllers, no broker gets fenced.
    pub silence: Option<String>,
    /// Its rack.
    pub rack: Option<String>,
}

/// A topic.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Topic {
    /// Its partitions, by number. Equal ones may be shared, which keeps the facts about a large cluster small.
    pub partitions: Vec<Arc<Partition>>,
    /// Its settings, if they could be read.
    pub settings: Option<TopicSettings>,
}

/// The effective settings of a topic.
#[derive(Clone, Copy, Debug, Default, PartialEq)]
pub struct TopicSettings {
    /// `min.insync.replicas`.
    pub in_sync_min: usize,
    /// `unclean.leader.election.enable`.
    pub allows_unclean_election: bool,
    /// `remote.storage.enable`.
    pub is_tiered: bool,
    /// `diskless.enable`.
    pub is_diskless: bool,
    /// `ottla.import`.
    pub is_importing: bool,
    /// Whether `compression.type` is other than `producer`.
    pub recompresses: bool,
    /// Whether `cleanup.policy` includes `compact`.
    pub is_compacted: bool,
    /// `retention.ms`; `None` if it is unlimited or the topic is only compacted.
    pub retention: Option<Duration>,
    /// `retention.bytes`, likewise.
    pub retention_bytes: Option<u64>,
    /// `segment.bytes`.
    pub segment_bytes: u64,
}

/// A partition.
#[derive(Clone, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub struct Partition {
    /// Its leader.
    pub leader: Option<NodeId>,
    /// Its replicas, without those that a reassignment is adding.
    pub replicas: Vec<NodeId>,
    /// Its in-sync replicas.
    pub in_sync: Vec<NodeId>,
}

/// The metadata quorum, as its leader sees it.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Quorum {
    /// The active controller.
    pub leader: Option<NodeId>,
    /// The voters, each with the time since it was last caught up; `None` if it never was under this leader.
    pub voters: BTreeMap<NodeId, Option<Duration>>,
    /// When each node last fetched metadata, where the leader knows it.
    pub last_fetches: BTreeMap<NodeId, Timestamp>,
}

/// A log directory.
#[derive(Clone, Debug, PartialEq)]
pub struct Directory {
    /// Its broker.
    pub broker: NodeId,
    /// Its path.
    pub path: String,
    /// Whether it has failed.
    pub is_offline: bool,
    /// The total and the free bytes of its volume.
    pub space: Option<(u64, u64)>,
    /// The replicas that are being written to.
    pub growing: Vec<Growth>,
    /// The time over which their growth was measured.
    pub measured_over: Duration,
}

/// A replica that is being written to.
#[derive(Clone, Debug, PartialEq)]
pub struct Growth {
    /// Its topic.
    pub topic: String,
    /// Its size.
    pub bytes: u64,
    /// The bytes that are appended per second.
    pub bytes_per_second: f64,
}

/// A certificate.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Certificate {
    /// Its subject.
    pub subject: String,
    /// The broker that presented it.
    pub broker: NodeId,
    /// The end of its validity.
    pub expires: Timestamp,
}

/// A condition of the cluster's Kafka resource.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Condition {
    /// Its type, such as `NotReady`.
    pub kind: String,
    /// The operator's typed reason, such as `Creating`.
    pub reason: String,
    /// Its explanation.
    pub message: String,
    /// Its effect on the operator's progress.
    pub progress: Progress,
    /// When it last changed.
    pub since: Option<Timestamp>,
}

/// The state of the operator's work.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Progress {
    /// It carries out a change, and the cluster serves meanwhile.
    Working,
    /// It waits for something that it does not control.
    Waiting,
    /// It cannot continue until a person acts.
    Blocked,
}

/// The shares that are outside the planner's tolerance, worst first.
pub type Skew = Vec<Share>;

/// A broker's load in one dimension.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Share {
    /// The dimension, such as "disk usage".
    pub dimension: String,
    /// The broker.
    pub broker: NodeId,
    /// Its load in percent of its fair share.
    pub percent: u32,
}

/// Returns the findings about a cluster, worst first.
pub fn inspect_cluster(facts: &ClusterFacts, now: Timestamp) -> Report {
    let mut findings = availability::inspect(facts);
    findings.extend(capacity::inspect(facts, now));
    findings.extend(facts.operator.iter().map(operator_waits));
    findings.extend(latency::inspect(facts));
    findings.extend(settings::inspect(facts));
    findings.extend(facts.services.iter().cloned());
    findings.extend(backlogs::inspect(facts));
    let gaps = [
        facts.brokers.gap(),
        facts.topics.gap(),
        facts.quorum.gap().filter(|_| !facts.lacks_controller),
        facts.skew.gap(),
    ];
    findings.extend(Finding::of_gaps(gaps.into_iter().flatten().chain(&facts.gaps)));
    findings.sort_by_key(|finding| (finding.severity, !availability::is_lost_quorum(finding), finding.kind));
    let verdict =
        if facts.is_restricted { "No problem was found in what you may see" } else { "The cluster is healthy" };
    let worst = findings.first().filter(|worst| worst.severity < Severity::Note);
    let summary = match (worst, facts.brokers.known(), facts.topics.known()) {
        (Some(_), ..) => availability::Absences::of(facts).sentence(worst),
        (None, Some(brokers), Some(topics)) => {
            let partitions = match topics.value.values().map(|topic| topic.partitions.len()).sum() {
                0 => "no topics yet".to_owned(),
                all => format!("{}, all replicas in sync", words::count(all, "partition")),
            };
            format!("{verdict}: {}, {partitions}.", words::count(brokers.value.len(), "broker"))
        }
        (None, ..) => "The state of the brokers is not known.".to_owned(),
    };
    Report { summary, as_of: now, findings }
}

fn operator_waits(seen: &Seen<Condition>) -> Finding {
    let Condition { kind, reason, message, progress, since } = &seen.value;
    let (severity, what, remedy) = match progress {
        Progress::Working => (Severity::Note, "is changing the cluster", "Wait."),
        Progress::Waiting => (
            Severity::Look,
            "waits",
            "It continues by itself once that is resolved. If it lasts, read the nodes' logs.",
        ),
        Progress::Blocked => (Severity::Look, "is blocked", "Correct the cause. What ran before keeps running."),
    };
    let texts = [format!("The operator {what} ({reason})."), message.clone(), remedy.to_owned()];
    let since = since.map(|at| Since { at, event: "when the condition last changed".to_owned() });
    let fact = seen.fact(format!("the Kafka resource has the condition {kind}"));
    Finding::new(Kind::OperatorWaits, severity, texts).since(since).with([fact])
}
