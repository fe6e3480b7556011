//! The figures of proposals and running jobs, under the names that Strimzi and Cruise Control give them: in the status,
//! in the ConfigMap of a KafkaRebalance, and in metrics.

use std::collections::BTreeMap;

use ottla_balance::{BrokerLoad, BrokerState, Bytes, Mode, Plan, Provision, Report, Request, Wait, World};
use ottla_crds::raw::KafkaRebalance;
use ottla_crds::rebalance::KafkaRebalanceStatus;
use ottla_crds::shared::FreeObject;
use ottla_crds::{Kind, Status};
use ottla_model::view::Meta;
use ottla_model::{Object, ObjectKind, fingerprint, names};
use ottla_plan::validate;
use ottla_vocabulary::Timestamp;
use serde_json::{Map, Value, json};

use crate::State;
use crate::job::Job;

const BROKER_LOAD: &str = "brokerLoad.json";
const MOVES: &str = "moves.txt";
const MINUTES_LEFT: &str = "estimatedTimeToCompletionInMinutes";
const PERCENT_DONE: &str = "completedByteMovementPercentage";
const EXECUTOR: &str = "executorState.json";

/// The entry of `optimizationResult` that names the ConfigMap.
const LOAD_FIELD: &str = "afterBeforeLoadConfigMap";

/// Cruise Control's MB and KB.
const MEBIBYTE: u64 = 1 << 20;
const KIBIBYTE: f64 = 1024.0;
/// How many moves the ConfigMap explains. With the longest names, they fill a third of its 1 MiB.
const MOVES_MAX: usize = 500;

/// The entries of a ConfigMap.
pub type Entries = BTreeMap<String, String>;

/// The values of a cluster's metrics.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Gauges {
    /// The latest assessment, unless the cluster cannot be observed.
    pub balance: Option<Balance>,
    /// Whether a job is running.
    pub is_running: bool,
    /// The bytes that it has yet to copy.
    pub remaining_bytes: u64,
    /// The number of its moves in flight.
    pub moves_in_flight: usize,
    /// Why it starts no moves now.
    pub waiting: Option<&'static str>,
    /// The number of proposals that wait for approval.
    pub proposals: usize,
    /// The number of moves that have finished since the operator started.
    pub finished_moves: usize,
}

/// How evenly a cluster is loaded.
#[derive(Clone, Debug, PartialEq)]
pub struct Balance {
    /// The score, from 0 to 100.
    pub score: f64,
    /// Whether a broker is too far from its share.
    pub is_skewed: bool,
    /// The highest ratio of a broker's load to its share, for each dimension that is in use.
    pub ratios: Vec<(&'static str, f64)>,
}

impl Gauges {
    pub(crate) fn show_job(&mut self, job: Option<&Job>) {
        let progress = job.map(|job| &job.progress);
        self.is_running = job.is_some();
        self.remaining_bytes = progress.map_or(0, |progress| progress.total_bytes() - progress.copied_bytes());
        self.moves_in_flight = progress.map_or(0, ottla_balance::Progress::moving_count);
    }
}

/// Returns the names that the ConfigMap of a KafkaRebalance may have, in order of preference. Its own name may be taken,
/// and a status that names the spare one keeps it.
pub fn config_map_names(resource: &KafkaRebalance) -> Vec<String> {
    let name = resource.name();
    // A name has at most 253 characters, and no dot before a dash.
    let stem = name.get(..220).unwrap_or(name).trim_end_matches('.');
    let spare = format!("{stem}-rebalance-{}", &fingerprint::of_text(name)[24..]);
    let progress = resource.status.progress.as_ref();
    let has_spare = progress.and_then(|progress| progress.rebalance_progress_config_map.as_ref()) == Some(&spare);
    if has_spare { vec![spare] } else { vec![name.to_owned(), spare] }
}

/// Makes a status refer to the ConfigMap of this name, wherever it refers to one.
pub fn refer_to_config_map(status: &mut Value, name: &str) {
    KafkaRebalanceStatus::edit(status, |status| {
        if let Some(named) = status.progress.as_mut().and_then(|one| one.rebalance_progress_config_map.as_mut()) {
            name.clone_into(named);
        }
        if let Some(named) = status.optimization_result.as_mut().and_then(|result| result.get_mut(LOAD_FIELD)) {
            *named = json!(name);
        }
    });
}

/// Renders the ConfigMap of a KafkaRebalance, given the present one of that name and the entries to set and to remove.
/// Returns `None` if the present one belongs to something else.
pub fn render_config_map(
    resource: &KafkaRebalance,
    name: &str,
    present: Option<&Value>,
    (set, removed): &(Entries, &[&str]),
) -> Option<Object> {
    // The uid is not compared: the garbage collector may not have caught up with an earlier resource of this name.
    let is_resource = |owner: &Value| owner["kind"] == Kind::KafkaRebalance.name() && owner["name"] == resource.name();
    let is_ours = |body: &Value| body["metadata"]["ownerReferences"].as_array().into_iter().flatten().any(is_resource);
    let is_restored = |map: Meta<'_>| {
        map.is_orphan_of(names::OPERATOR) && map.label(names::KIND) == Some(Kind::KafkaRebalance.name())
    };
    if !present.is_none_or(|body| is_ours(body) || is_restored(Meta::of(body))) {
        return None;
    }
    let mut data = present.and_then(|body| body["data"].as_object()).cloned().unwrap_or_default();
    data.retain(|key, _| !removed.contains(&key.as_str()));
    data.extend(set.iter().map(|(key, text)| (key.clone(), json!(text))));
    // Without the cluster's label, progress does not trigger a plan for the Kafka resource.
    let labels = json!({names::KIND: Kind::KafkaRebalance.name(), names::MANAGED_BY: names::OPERATOR});
    let owner = validate::owner(&resource.metadata, Kind::KafkaRebalance);
    let namespace = resource.namespace();
    let metadata = json!({"name": name, "namespace": namespace, "labels": labels, "ownerReferences": [owner]});
    Some(Object::new(ObjectKind::ConfigMap, &json!({"metadata": metadata, "data": data})))
}

/// Describes a plan in a few words.
pub(crate) fn summary(report: &Report) -> String {
    let later = match report.later_bytes {
        0 => String::new(),
        bytes => format!("; later moves copy {} more, once these have freed space", Bytes(bytes)),
    };
    format!(
        "{} replica moves copy {}, {} leaders change, and the score goes from {:.0} to {:.0}{later}",
        report.replica_moves + report.directory_moves,
        Bytes(report.bytes + report.directory_bytes),
        report.leader_moves,
        report.score_before,
        report.score_after
    )
}

/// Returns `status.optimizationResult`.
pub(crate) fn optimization_result(name: &str, report: &Report, request: &Request, world: &World) -> Value {
    let (status, recommendation) = match report.provision {
        Provision::Undecided => ("UNDECIDED", String::new()),
        Provision::RightSized => ("RIGHT_SIZED", String::new()),
        Provision::UnderProvisioned { dimension, brokers } => {
            ("UNDER_PROVISIONED", format!("Add at least {brokers} broker(s) for {dimension}."))
        }
    };
    let down: Vec<i32> = world.brokers.iter().filter(|one| one.is_fenced).map(|one| one.id.0).collect();
    let closed = world.brokers.iter().filter(|one| one.is_fenced || one.state != BrokerState::Active);
    let led = world.partitions.iter().filter(|partition| partition.leader.is_some()).count();
    let monitored =
        if world.partitions.is_empty() { 100.0 } else { 100.0 * led as f64 / world.partitions.len() as f64 };
    // An approval covers these two amounts.
    let (later, later_within) =
        if request.mode == Mode::Disks { (0, report.later_bytes) } else { (report.later_bytes, 0) };
    json!({
        LOAD_FIELD: name,
        "numReplicaMovements": report.replica_moves,
        "dataToMoveMB": (report.bytes + later) / MEBIBYTE,
        "numIntraBrokerReplicaMovements": report.directory_moves,
        "intraBrokerDataToMoveMB": (report.directory_bytes + later_within) / MEBIBYTE,
        "numLeaderMovements": report.leader_moves,
        "onDemandBalancednessScoreBefore": number(report.score_before),
        "onDemandBalancednessScoreAfter": number(report.score_after),
        "monitoredPartitionsPercentage": number(monitored),
        "recentWindows": 1,
        "excludedTopics": request.excluded_topics.iter().map(|topic| topic.as_str()).collect::<Vec<_>>(),
        "excludedBrokersForLeadership": down,
        "excludedBrokersForReplicaMove": closed.map(|one| one.id.0).collect::<Vec<_>>(),
        "provisionStatus": status,
        "provisionRecommendation": recommendation,
    })
}

/// Returns the bytes that the approval of an `optimizationResult` covers.
pub(crate) fn budget(result: Option<&FreeObject>) -> u64 {
    // The bound keeps the arithmetic from overflowing, whatever is in the status.
    let bytes = |field: &str| result.and_then(|all| all.get(field)?.as_u64()).unwrap_or(0).min(1 << 40) * MEBIBYTE;
    Report { bytes: bytes("dataToMoveMB"), directory_bytes: bytes("intraBrokerDataToMoveMB"), ..Report::default() }
        .budget()
}

/// Returns the entries of the ConfigMap for a new proposal.
pub(crate) fn proposal(plan: &Plan) -> Entries {
    let mut brokers = Map::new();
    for broker in &plan.report.brokers {
        let both = loads(&broker.before).into_iter().zip(loads(&broker.after));
        let fields = both.filter_map(|((name, before), (_, after))| {
            let (before, after) = (before?, after?);
            let change = json!({"before": number(before), "after": number(after), "diff": number(after - before)});
            Some((name.to_owned(), change))
        });
        brokers.insert(broker.id.to_string(), Value::Object(fields.collect()));
    }
    let mut lines: Vec<String> = plan.moves.iter().take(MOVES_MAX).map(|one| format!("{one}\n")).collect();
    if MOVES_MAX < plan.moves.len() {
        lines.push(format!("and {} more\n", plan.moves.len() - MOVES_MAX));
    }
    Entries::from([(BROKER_LOAD.to_owned(), Value::Object(brokers).to_string()), (MOVES.to_owned(), lines.concat())])
}

/// Returns the fields of `brokerLoad.json`. A percentage is missing if its capacity is unknown.
fn loads(load: &BrokerLoad) -> [(&'static str, Option<f64>); 9] {
    let rate = |bytes: u64| Some(bytes as f64 / KIBIBYTE);
    [
        ("leaders", Some(load.leaders as f64)),
        ("replicas", Some(load.replicas as f64)),
        ("cpuPercentage", load.cpu_percent),
        ("diskUsedPercentage", load.disk_percent),
        ("diskUsedMB", Some(load.disk_bytes as f64 / MEBIBYTE as f64)),
        ("networkOutRateKB", rate(load.bytes_out)),
        ("leaderNetworkInRateKB", rate(load.leader_bytes_in)),
        ("followerNetworkInRateKB", rate(load.follower_bytes_in)),
        ("potentialMaxNetworkOutRateKB", rate(load.potential_bytes_out)),
    ]
}

/// Returns the entries of the ConfigMap for a job's progress.
pub(crate) fn progress(job: &Job, now: Timestamp) -> Entries {
    let progress = &job.progress;
    let (copied, total) = (progress.copied_bytes(), progress.total_bytes());
    // Scripts take 100 for the end, although leaders may still have to move.
    let percent = (u128::from(copied) * 100).checked_div(total.into()).unwrap_or(0).min(99);
    let (finished, running, pending) = (progress.finished_moves, progress.moving_count(), progress.pending_moves);
    let state = match job.is_stopping {
        true => "STOPPING_EXECUTION",
        false if copied == total => "LEADER_MOVEMENT_TASK_IN_PROGRESS",
        false => "INTER_BROKER_REPLICA_MOVEMENT_TASK_IN_PROGRESS",
    };
    let executor = json!({
        "state": state,
        "totalDataToMove": total / MEBIBYTE,
        "finishedDataMovement": copied / MEBIBYTE,
        "numTotalPartitionMovements": finished + running + pending,
        "numFinishedPartitionMovements": finished,
        "numInProgressPartitionMovements": running,
        "numPendingPartitionMovements": pending,
        "abortingPartitions": if job.is_stopping { running } else { 0 },
        "minimumConcurrentPartitionMovementsPerBroker": job.moves_per_broker,
        "averageConcurrentPartitionMovementsPerBroker": job.moves_per_broker,
        "maximumConcurrentPartitionMovementsPerBroker": job.moves_per_broker,
        "triggeredUserTaskId": job.session.rsplit('/').next(),
        "triggeredTaskReason": format!("KafkaRebalance {}", job.name),
    });
    let mut entries =
        Entries::from([(PERCENT_DONE.to_owned(), percent.to_string()), (EXECUTOR.to_owned(), executor.to_string())]);
    let elapsed_ms = u128::try_from(now.0 - job.started_ms).unwrap_or(0);
    let rate_bytes = u128::from(copied.saturating_sub(job.inherited_bytes));
    if let Some(left_ms) = (u128::from(total - copied) * elapsed_ms).checked_div(rate_bytes) {
        entries.insert(MINUTES_LEFT.to_owned(), left_ms.div_ceil(60_000).to_string());
    }
    entries
}

/// Changes the entries for a resource that enters a state, as Strimzi does, and returns those to remove.
pub(crate) fn on_entering(state: State, entries: &mut Entries) -> &'static [&'static str] {
    let (set, stale): (&[(&str, &str)], &'static [&'static str]) = match state {
        State::ProposalReady => (&[(PERCENT_DONE, "0")], &[MINUTES_LEFT, EXECUTOR]),
        State::Rebalancing => (&[], &[]),
        State::Ready => (&[(PERCENT_DONE, "100"), (MINUTES_LEFT, "0")], &[EXECUTOR]),
        State::Stopped | State::NotReady => (&[], &[MINUTES_LEFT]),
        State::PendingProposal | State::ReconciliationPaused => (&[], &[MINUTES_LEFT, PERCENT_DONE, EXECUTOR]),
    };
    entries.retain(|key, _| !stale.contains(&key.as_str()));
    entries.extend(set.iter().map(|(key, text)| ((*key).to_owned(), (*text).to_owned())));
    stale
}

/// Returns the name of a wait in upper camel case, as the reason of a condition.
pub(crate) fn wait_reason(wait: &Wait) -> String {
    wait.name().split('_').map(|word| word[..1].to_uppercase() + &word[1..]).collect()
}

/// Rounds a number to three decimals. A whole number becomes an integer, as it would on its way through the API server.
fn number(value: f64) -> Value {
    let rounded = (value * 1000.0).round() / 1000.0;
    if rounded.fract() == 0.0 { json!(rounded as i64) } else { json!(rounded) }
}
