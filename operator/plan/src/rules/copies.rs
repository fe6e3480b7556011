//! Gives a cluster of three or more brokers a `min.insync.replicas` of 2, unless its owner has set the key.
//!
//! The setting also applies to existing topics. Brokers cap it at a partition's replicas, so a topic with one replica is
//! unaffected. One with two would refuse writes during every restart, so it gets a minimum of 1 unless it has its own. The
//! brokers cannot do that, because they do not know whether anybody chose the cluster's value.
//!
//! A cluster that was founded with less gets the setting once every partition can spare a replica, and keeps it from then on.
//! Its configuration files are the record. An adoption does not run [`decide`], so the setting never changes while Apache
//! Kafka runs a node.
//!
//! The replication factor is left to the controllers, which derive it from the brokers. They read
//! `default.replication.factor` only at startup, so a derived value would be outdated after scaling.

use std::borrow::Cow;
use std::collections::BTreeSet;

use ottla_config::topic_policy::REPLICAS_MAX;
use ottla_crds::raw::KafkaTopic;
use ottla_model::finding::{Findings, Reason, Subject};
use ottla_model::view::Pod;

use crate::access::Access;
use crate::model::{Node, Nodes, Spec};
use crate::plan::Action;
use crate::question::{Answer, ObservedPartition, Question};
use crate::release::{Change, RELEASE};
use crate::rules::{Pass, Steps};
use crate::topics::{ObservedTopic, topic_name};
use crate::{access, validate};

const MINIMUM: &str = "min.insync.replicas";
const FACTOR: &str = "default.replication.factor";
/// The keys by which an owner can ask for two replicas as a rule.
const FACTORS: [&str; 3] = [FACTOR, "offsets.topic.replication.factor", REPLICAS_MAX];
/// The replicas that must have a record. One more keeps a partition writable during a restart.
const IN_SYNC_MIN: usize = 2;
/// The minimum of a topic with two replicas.
const EXEMPT: &str = "1";
/// The most topics that are exempted in one pass. The controller writes their changes as one batch.
const TOPICS_MAX: usize = 5000;

/// Sets the minimum for a cluster that is new or has it already. Warns of the defaults of a release without it.
pub(crate) fn complete(pass: &Pass<'_>, spec: &mut Spec, findings: &mut Findings) {
    if !spec.release.wanted.has(Change::ThreeCopies) {
        warn_of_one_copy(pass, spec, findings);
    }
    if !is_wanted(pass, spec) {
        return;
    }
    if let Some(topics) = &mut spec.topics {
        topics.has_derived_minimum = true;
    }
    let files = pass.world.config_maps_of(&spec.name).flat_map(|(_, config)| config.entries());
    let mut lines = files.flat_map(|(_, text)| text.lines());
    let has_it = match lines.find_map(|line| line.strip_prefix(MINIMUM)?.strip_prefix('=')) {
        Some(present) => present.parse().is_ok_and(|present: usize| IN_SYNC_MIN <= present),
        None => spec.founding.is_due(),
    };
    if has_it {
        spec.draft.config.insert(MINIMUM.to_owned(), IN_SYNC_MIN.to_string());
    }
}

/// Exempts the topics with two replicas, and then raises the minimum of a running cluster.
pub(crate) fn decide(pass: &Pass<'_>, mut spec: Spec, nodes: &Nodes) -> (Spec, Steps) {
    let is_ready = |node: &&Node| pass.world.pod(&node.pod).is_some_and(Pod::is_ready);
    let Some(broker) = nodes.staying_brokers().find(is_ready).filter(|_| is_wanted(pass, &spec)) else {
        return (spec, Steps::default());
    };
    let are_ready = nodes.staying_brokers().all(|node| is_ready(&node));
    let access = access::to_cluster(&spec.name, &spec.namespace, pass.inquiry);
    let is_raised = spec.draft.config.get(MINIMUM) == Some(&IN_SYNC_MIN.to_string());
    let inherited = if is_raised { IN_SYNC_MIN } else { 1 };
    let is_affected = |one: &&ObservedPartition| one.in_sync_min == inherited && 1 < one.replicas.len();
    let is_due = if is_raised {
        // The checks before a restart or an eviction ask for the partitions, so a healthy cluster needs no further question.
        let is_asked = !are_ready || pass.world.answer(&Question::Partitions(access.clone())).is_some();
        let answer = if is_asked { pass.inquiry.partitions(access.clone()) } else { None };
        answer.and_then(Result::ok).unwrap_or_default().iter().filter(is_affected).any(has_two_replicas)
    } else {
        // While a broker is missing, new topics may get two replicas.
        are_ready
    };
    let answer = if is_due { pass.inquiry.assignments(access.clone()) } else { None };
    let Some(Ok(assignments)) = answer else { return (spec, Steps::default()) };
    let is_settled = |partition: &ObservedPartition| !assignments.moving.contains(&partition.name);
    let mut affected = assignments.partitions.iter().filter(is_affected);
    let exempting = exempt(pass, broker, access, affected.clone().filter(|one| is_settled(one)));
    if exempting.as_ref().is_some_and(|steps| steps.actions.is_empty())
        && affected.all(|one| is_settled(one) && (has_two_replicas(one) || IN_SYNC_MIN < one.in_sync.len()))
    {
        spec.draft.config.insert(MINIMUM.to_owned(), IN_SYNC_MIN.to_string());
    }
    (spec, exempting.unwrap_or_default())
}

/// Returns a KafkaTopic with the minimum that [`decide`] would give its topic, so that it does not remove that setting.
pub(crate) fn exempted<'a>(resource: &'a KafkaTopic, observed: Option<&ObservedTopic>) -> Cow<'a, KafkaTopic> {
    let is_exempt = match resource.spec.replicas {
        Some(replicas) => replicas == 2,
        None => observed.is_some_and(|topic| topic.replication_factors.contains(&2)),
    };
    let mut resource = Cow::Borrowed(resource);
    let config = &resource.spec.json()["config"];
    let is_omitted = config.is_null() || (config.is_object() && config[MINIMUM].is_null());
    if is_exempt && is_omitted && !topic_name(&resource).starts_with("__") {
        let spec = resource.to_mut().spec.json_mut();
        if spec.is_object() || spec.is_null() {
            spec["config"][MINIMUM] = EXEMPT.into();
        }
    }
    resource
}

/// Sets the minimum of the topics of those `partitions` that have two replicas, unless a topic has its own. Returns `None`
/// while that is unknown.
fn exempt<'a>(
    pass: &Pass<'_>,
    broker: &Node,
    access: Access,
    partitions: impl Iterator<Item = &'a ObservedPartition>,
) -> Option<Steps> {
    let topics = BTreeSet::from_iter(partitions.filter(|one| has_two_replicas(one)).map(|one| one.topic().to_owned()));
    if topics.is_empty() {
        return Some(Steps::default());
    }
    let question = Question::OwnValues(access.clone(), MINIMUM, topics.clone());
    let Answer::TopicValues(Ok(own)) = pass.inquiry.answer(question)? else { return None };
    let topics = Vec::from_iter(topics.into_iter().filter(|topic| !own.contains_key(topic)).take(TOPICS_MAX));
    let (pod, is_needed) = (broker.pod.clone(), !topics.is_empty());
    Some(Steps::of(is_needed.then_some(Action::ConfigureTopics {
        pod,
        access,
        key: MINIMUM,
        value: Some(EXEMPT),
        topics,
    })))
}

/// Returns whether a partition has two replicas for good. The operator gives the internal topics their third.
fn has_two_replicas(partition: &ObservedPartition) -> bool {
    partition.replicas.len() == 2 && !partition.name.starts_with("__")
}

fn is_wanted(pass: &Pass<'_>, spec: &Spec) -> bool {
    // A placeholder may stand for two.
    let may_be_two = |text: &String| !text.trim().parse().is_ok_and(|factor: usize| factor != 2);
    spec.release.wanted.has(Change::ThreeCopies)
        && !is_given(pass, MINIMUM)
        && IN_SYNC_MIN < broker_count(spec)
        && !FACTORS.iter().filter_map(|key| spec.draft.config.get(*key)).any(may_be_two)
}

fn warn_of_one_copy(pass: &Pass<'_>, spec: &Spec, findings: &mut Findings) {
    let unsafe_defaults = [
        (Reason::DefaultReplicationFactor, FACTOR, 1, "new topics have one replica unless they ask for more"),
        (Reason::MinInSyncReplicas, MINIMUM, 2, "records are acknowledged even while only one broker has them"),
    ];
    for (reason, key, brokers_max, consequence) in unsafe_defaults {
        if brokers_max < broker_count(spec) && !is_given(pass, key) {
            let message = format!(
                "{} is not set: in release {}, {consequence}; set the key, or upgrade with the annotation {RELEASE}",
                path(key),
                spec.release.wanted.version
            );
            findings.warn(&Subject::Kafka, reason, message);
        }
    }
}

fn broker_count(spec: &Spec) -> usize {
    spec.draft.pools.iter().filter(|pool| pool.is_broker && !pool.drops_broker_role).map(|pool| pool.wanted).sum()
}

fn is_given(pass: &Pass<'_>, key: &str) -> bool {
    pass.kafka.spec.cluster().setting(key).is_some()
}

fn path(key: &str) -> ottla_crds::Path {
    validate::field(&["spec", "kafka", "config", key])
}
