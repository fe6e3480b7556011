//! Reads the spec of a KafkaRebalance, and turns it into a request for the planner. What the spec leaves out comes from
//! `spec.cruiseControl` of the Kafka resource.

use std::collections::BTreeSet;

use ottla_balance::{Goal, Goals, Mode, Request, RequestError, Strategy, World};
use ottla_crds::Kind;
use ottla_crds::raw::KafkaRebalance;
use ottla_model::condition::Trouble;
use ottla_model::document::{Document, Place};
use ottla_model::finding::{Finding, Findings, Reason, Subject};
use ottla_plan::cruise_control::{Balancing, why_unsupported};
use ottla_plan::settings::KeyPattern;
use ottla_plan::validate::{check_spec, unread};
use ottla_vocabulary::{NodeId, TopicName};

use crate::{Cluster, automatic};

const SUBJECT: &Subject = &Subject::Rebalance;

/// Why a field that the mode does not read has no effect.
const REASONS: unread::Explanations<'static> = &[
    ("spec.brokers", "only the modes add-brokers and remove-brokers use it"),
    ("spec.moveReplicasOffVolumes", "only the mode remove-disks uses it"),
    ("spec.rebalanceDisk", "only the mode full uses it"),
];

/// A valid spec.
#[derive(Clone, Debug)]
pub(crate) struct Spec {
    /// The request, except for its excluded topics. Only a generated resource has a byte limit of its own.
    pub(crate) request: Request,
    /// The upper bound for copying, in bytes per second and broker.
    pub(crate) throttle: Option<u64>,
    /// Whether the operator has generated the resource.
    pub(crate) is_generated: bool,
    excluded: Option<KeyPattern>,
}

impl Spec {
    /// Reads a spec. Returns it or its errors, and the warnings.
    pub(crate) fn read(resource: &KafkaRebalance, cluster: &Cluster) -> (Result<Spec, String>, Vec<Finding>) {
        let mut findings = Findings::default();
        check_spec(resource.spec.json(), Kind::KafkaRebalance, SUBJECT, &mut findings);
        let is_generated = automatic::purpose(resource).is_some();
        if !is_generated && !cluster.balancing.is_enabled {
            let message = format!(
                "Kafka resource lacks 'cruiseControl' declaration; add `cruiseControl: {{}}` to the spec of Kafka {}, \
                 which starts no pod and restarts nothing",
                cluster.name
            );
            refuse(&mut findings, message);
        }
        let document = Document::new("spec", resource.spec.json());
        let mut spec = read_fields(&document.place(), &cluster.balancing, is_generated, &mut findings);
        if let Some(refused) = Trouble::of_refusals(&findings.refusals) {
            return (Err(refused.message), findings.warnings);
        }
        unread::report_with(&document, REASONS, &[], SUBJECT, &mut findings);
        automatic::adjust(resource, &mut spec.request);
        (Ok(spec), findings.warnings)
    }

    /// Returns the request for a cluster's present topics.
    pub(crate) fn request_for(&self, world: &World) -> Request {
        let mut request = self.request.clone();
        request.excluded_topics.extend(self.excluded.iter().flat_map(|pattern| matching_topics(pattern, world)));
        request
    }
}

/// Returns the refusal and the warnings that a KafkaRebalance gets before any broker is asked.
pub fn check(resource: &KafkaRebalance, cluster: &Cluster) -> (Option<String>, Vec<Finding>) {
    let (spec, warnings) = Spec::read(resource, cluster);
    (spec.err(), warnings)
}

/// Returns the topics whose whole names match a pattern.
pub(crate) fn matching_topics(pattern: &KeyPattern, world: &World) -> Vec<TopicName> {
    let topics: BTreeSet<_> = world.partitions.iter().map(|partition| &partition.name.topic).collect();
    topics.into_iter().filter(|topic| pattern.matches(topic.as_str())).cloned().collect()
}

fn read_fields(spec: &Place<'_>, defaults: &Balancing, is_generated: bool, findings: &mut Findings) -> Spec {
    let mut request = Request { limits: defaults.limits, ..Request::new(read_mode(spec, defaults, findings)) };
    request.goals = read_goals(spec, &request.mode, defaults, is_generated, findings);
    let limits = &mut request.limits;
    for (field, limit) in [
        ("concurrentPartitionMovementsPerBroker", &mut limits.moves_per_broker),
        ("concurrentIntraBrokerPartitionMovements", &mut limits.directory_moves_per_broker),
        ("concurrentLeaderMovements", &mut limits.leader_moves),
    ] {
        let count = read_positive(&spec.field(field), &format!("{limit} is used"), findings);
        *limit = count.map_or(*limit, |count| usize::try_from(count).unwrap_or(usize::MAX));
    }
    let instead = match defaults.throttle {
        Some(rate) => format!("the cluster's default of {rate} bytes per second is used"),
        None => "the brokers choose the rate".to_owned(),
    };
    let throttle = read_positive(&spec.field("replicationThrottle"), &instead, findings).or(defaults.throttle);
    request.strategies = read_names(&spec.field("replicaMovementStrategies"), Strategy::parse, findings);
    if request.strategies.is_empty() {
        request.strategies.clone_from(&defaults.strategies);
    }
    let pattern = spec.field("excludedTopics").text().filter(|text| !text.is_empty());
    // A generated resource copies its template, which may serve other modes too.
    if pattern.is_some() && !is_generated && matches!(request.mode, Mode::RemoveBrokers(_) | Mode::RemoveDisks(_)) {
        let message = "spec.excludedTopics has no effect: emptying a broker or a volume moves all of its topics";
        findings.warn(SUBJECT, Reason::UnsupportedFields, message.to_owned());
    }
    let excluded = match pattern {
        None => defaults.excluded.clone(),
        Some(text) => KeyPattern::read(text).unwrap_or_else(|error| {
            refuse(findings, format!("spec.excludedTopics: must be a regular expression (got \"{text}\"): {error}"));
            None
        }),
    };
    Spec { request, throttle, is_generated, excluded }
}

fn read_mode(spec: &Place<'_>, defaults: &Balancing, findings: &mut Findings) -> Mode {
    let disks = spec.field("rebalanceDisk");
    if disks.peek().is_some_and(|flag| *flag == false) {
        disks.take();
    }
    let mode = match spec.field("mode").text() {
        Some("add-brokers") => Mode::AddBrokers(read_brokers(&spec.field("brokers"), findings)),
        Some("remove-brokers") => Mode::RemoveBrokers(read_brokers(&spec.field("brokers"), findings)),
        Some("remove-disks") => {
            Mode::RemoveDisks(read_volumes(&spec.field("moveReplicasOffVolumes"), defaults, findings))
        }
        _ if disks.flag() == Some(true) => Mode::Disks,
        _ => Mode::Full,
    };
    // Tools that render every field write empty lists.
    for list in ["brokers", "moveReplicasOffVolumes"].map(|field| spec.field(field)) {
        if list.elements().is_empty() {
            list.take();
        }
    }
    mode
}

fn read_brokers(list: &Place<'_>, findings: &mut Findings) -> BTreeSet<NodeId> {
    if list.elements().is_empty() {
        refuse(findings, format!("spec.{}", RequestError::NoBrokers));
    }
    list.elements().iter().filter_map(|element| read_broker(element, findings)).collect()
}

fn read_broker(place: &Place<'_>, findings: &mut Findings) -> Option<NodeId> {
    let id = place.whole().and_then(|id| i32::try_from(id).ok()).filter(|id| 0 <= *id);
    if id.is_none() {
        let found = place.peek().map_or_else(|| "none".to_owned(), ToString::to_string);
        refuse(findings, format!("{}: must be the id of a broker (got {found})", place.path()));
    }
    id.map(NodeId)
}

fn read_volumes(list: &Place<'_>, defaults: &Balancing, findings: &mut Findings) -> BTreeSet<(NodeId, String)> {
    if list.elements().is_empty() {
        refuse(findings, format!("spec.{}", RequestError::NoDirectories));
    }
    let mut directories = BTreeSet::new();
    for element in list.elements() {
        let Some(broker) = read_broker(&element.field("brokerId"), findings) else { continue };
        let volumes = element.field("volumeIds");
        if volumes.elements().is_empty() {
            refuse(findings, format!("{}: must list at least one volume (got none)", volumes.path()));
        }
        for volume in volumes.elements() {
            let id = volume.whole().unwrap_or(-1);
            if let Some(path) = defaults.directories.get(&(broker, id)) {
                directories.insert((broker, path.clone()));
                continue;
            }
            let known = defaults.directories.keys().filter(|(owner, _)| *owner == broker).map(|(_, id)| id);
            let known: Vec<&i64> = known.collect();
            let rule = format!("must be a JBOD volume of broker {broker}, which has {known:?}");
            refuse(findings, format!("{}: {rule} (got {id}); correct the volume or the broker", volume.path()));
        }
    }
    directories
}

fn read_goals(
    spec: &Place<'_>,
    mode: &Mode,
    defaults: &Balancing,
    is_generated: bool,
    findings: &mut Findings,
) -> Goals {
    let skips_check = spec.field("skipHardGoalCheck").flag() == Some(true);
    let listed = read_names(&spec.field("goals"), Goal::parse, findings);
    if listed.is_empty() {
        return defaults.default_goals;
    }
    if *mode == Mode::Disks {
        let rule = "must be empty with rebalanceDisk: true";
        refuse(findings, format!("spec.goals: {rule} (got {}); remove one of the two", names(&listed)));
        return defaults.default_goals;
    }
    for goal in &listed {
        if !defaults.allowed_goals.contains(*goal) {
            let rule = "must be among spec.cruiseControl.config.goals of the Kafka resource";
            refuse(findings, format!("spec.goals: {rule} (got {goal}); add it there, or remove it here"));
        } else if let Some(why) = why_unsupported(*goal) {
            findings.warn(SUBJECT, Reason::UnsupportedFields, format!("spec.goals: {why}"));
        }
    }
    let goals: Goals = listed.iter().copied().collect();
    let is_met =
        |goal: Goal| goals.contains(goal) || (goal == Goal::RackAware && goals.contains(Goal::RackAwareDistribution));
    let missing: Vec<Goal> = defaults.hard_goals.iter().filter(|goal| !is_met(*goal)).collect();
    // As in Cruise Control, an election needs no hard goals. Healing must not fail for a formality.
    let is_exempt = skips_check || is_generated || listed == [Goal::PreferredLeaderElection];
    if !is_exempt && !missing.is_empty() {
        let remedy = "add them, or set spec.skipHardGoalCheck: true";
        refuse(findings, format!("spec.goals: must include the hard goals (missing {}); {remedy}", names(&missing)));
    }
    goals
}

fn read_names<T>(list: &Place<'_>, parse: fn(&str) -> Result<T, RequestError>, findings: &mut Findings) -> Vec<T> {
    let names = list.take().and_then(|list| list.as_array()).into_iter().flatten().filter_map(|name| name.as_str());
    names.map(parse).collect::<Result<_, _>>().unwrap_or_else(|error| {
        refuse(findings, format!("spec.{error}"));
        Vec::new()
    })
}

/// Reads a limit. Strimzi takes 0 for "not set", so it is no error, although it looks like "do not move".
fn read_positive(place: &Place<'_>, instead: &str, findings: &mut Findings) -> Option<u64> {
    let number = u64::try_from(place.whole()?).ok()?;
    if number == 0 {
        let message = format!(
            "{}: must be at least 1 (got 0); {instead}. Remove the field, or use the annotation {}=stop to halt moves",
            place.path(),
            crate::ANNOTATION
        );
        findings.warn(SUBJECT, Reason::UnsupportedFields, message);
    }
    (0 < number).then_some(number)
}

fn names(goals: &[Goal]) -> String {
    goals.iter().map(ToString::to_string).collect::<Vec<_>>().join(", ")
}

fn refuse(findings: &mut Findings, message: String) {
    findings.refuse_as(SUBJECT, Reason::InvalidResource, message);
}
