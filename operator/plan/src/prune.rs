//! The brake for a large prune: decides whether the topics of deleted KafkaTopics wait for an approval.
//!
//! The shell collects the deletions, counts the topics, and stores those that wait. It tells the Kafka's plan about them
//! in small ConfigMaps, each a [`Waiting`]. docs/internals/design/planning.md#a-large-prune-waits has the reasons.

use std::collections::BTreeSet;

use ottla_crds::raw::Kafka;
use ottla_model::finding::{Findings, Reason, Subject};
use ottla_model::names::{self, Keys};
use ottla_model::view::{ConfigMap, Meta};
use ottla_model::{ObjectKey, ObjectKind, fingerprint};
use ottla_vocabulary::Timestamp;

use crate::rules::Pass;
use crate::world::World;

/// Annotation that users set on a Kafka: the prunes whose topics are deleted.
pub const APPROVE: &str = "ottla.io/approve-prune";
/// Annotation that users set on a Kafka: the prunes whose topics stay without their KafkaTopics.
pub const CANCEL: &str = "ottla.io/cancel-prune";

/// The fewest topics with records in a prune that waits. Removing one application takes fewer.
const TOPICS_MIN: usize = 20;
/// A pause of this length ends a prune. GitOps tools pause for seconds between their waves and retries.
const PAUSE_MS: i64 = 60_000;

/// Returns whether a prune waits. It takes `pruned` topics with records, and `staying` others keep their KafkaTopics. Both are
/// counted over the whole cluster, with its tenants.
pub fn needs_approval(pruned: usize, staying: usize) -> bool {
    TOPICS_MIN <= pruned && staying < pruned
}

/// Returns the name of the prune of the KafkaTopics with these uids. Uids are never reused, so neither is the name.
pub fn name(uids: &BTreeSet<String>) -> String {
    let number = fingerprint::number(&Vec::from_iter(uids.iter().map(String::as_str)).join(" "));
    // The letter keeps YAML from reading the name as a number.
    format!("p{:016x}", (number ^ (number >> 64)) as u64)
}

/// The part of a prune that has been handled. Its deletions may arrive in several batches.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Prune {
    began_at: Timestamp,
    last_at: Timestamp,
    /// The number of topics with records that it has deleted.
    deleted: usize,
    is_waiting: bool,
}

impl Prune {
    /// Returns a prune that begins now.
    pub fn new(now: Timestamp) -> Prune {
        Prune { began_at: now, last_at: now, deleted: 0, is_waiting: false }
    }

    /// Returns the prune that a batch belongs to. `created_at` is the creation of its oldest KafkaTopic, if that is known.
    /// A batch of younger KafkaTopics begins a new prune, or else short-lived topics would add up to a large one.
    pub fn of_batch(last: Option<Prune>, created_at: Option<Timestamp>, now: Timestamp) -> Prune {
        match last {
            Some(last) if now.0 - last.last_at.0 < PAUSE_MS && created_at <= Some(last.began_at) => last,
            _ => Prune::new(now),
        }
    }

    /// Returns whether a batch with `leaving` topics with records waits, if `staying` others remain.
    pub fn stops(&self, leaving: usize, staying: usize) -> bool {
        self.is_waiting || needs_approval(self.deleted + leaving, staying)
    }

    /// Returns whether its last batch waits.
    pub fn is_waiting(&self) -> bool {
        self.is_waiting
    }

    /// Returns the prune after a batch has deleted this many topics with records.
    pub fn after_deleting(self, count: usize, now: Timestamp) -> Prune {
        Prune { deleted: self.deleted + count, last_at: now, ..self }
    }

    /// Returns the prune after a batch was stopped.
    pub fn after_stopping(self, now: Timestamp) -> Prune {
        Prune { is_waiting: true, last_at: now, ..self }
    }
}

/// The prunes that the annotations of a Kafka name.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Answers {
    /// The prunes whose topics are deleted.
    pub approved: BTreeSet<String>,
    /// The prunes whose topics stay. None of them is approved.
    pub cancelled: BTreeSet<String>,
}

impl Answers {
    /// Reads the annotations.
    pub fn of(kafka: &Kafka) -> Answers {
        let read = |key: &str| -> BTreeSet<String> {
            let listed = kafka.annotation(key).into_iter().flat_map(|text| text.split(','));
            listed.map(|name| name.trim().to_owned()).collect()
        };
        let cancelled = read(CANCEL);
        Answers { approved: &read(APPROVE) - &cancelled, cancelled }
    }
}

/// Topics that wait for an approval.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Waiting {
    /// The names of their prunes.
    pub prunes: BTreeSet<String>,
    /// The number of topics.
    pub count: usize,
}

impl Waiting {
    /// Returns the entries of the ConfigMap.
    pub fn data(&self) -> Keys {
        names::keys([("prunes", &*self.names(",")), ("topics", &*self.count.to_string())])
    }

    /// Returns the text of the warning and the event, for the Kafka `cluster` in the namespace `home`.
    pub fn message(&self, home: &str, cluster: &str) -> String {
        let topics = if self.count == 1 { "1 topic waits".to_owned() } else { format!("{} topics wait", self.count) };
        let (annotate, prunes) = (format!("kubectl annotate kafka {cluster} -n {home} --overwrite"), self.names(","));
        // YAML would fold each entry just before the name of its topic.
        format!(
            "{topics} for an approval, because most KafkaTopics of the cluster were deleted. To keep the topics, apply \
             their KafkaTopics again, or run `{annotate} {CANCEL}={prunes}`. To delete them, run \
             `{annotate} {APPROVE}={prunes}`. To list them, run `kubectl get configmap -n {home} -l {}={cluster} -o json | \
             grep -e {}`",
            names::TOPICS_OF,
            self.names(" -e ")
        )
    }

    fn names(&self, separator: &str) -> String {
        Vec::from_iter(self.prunes.iter().map(String::as_str)).join(separator)
    }
}

/// Warns while topics wait. Each namespace has a ConfigMap, and all share one warning.
pub(crate) fn inspect(pass: &Pass<'_>, findings: &mut Findings) {
    let uid = pass.kafka.metadata.uid.as_deref().unwrap_or_default();
    let configs = pass.world.of_kind(ObjectKind::ConfigMap).map(|(_, body)| ConfigMap::of(body));
    let mut waiting = Waiting::default();
    for config in configs.filter(|config| config.label(names::TOPICS_OF).is_some() && config.is_owned_by(uid)) {
        waiting.prunes.extend(config.entry("prunes").into_iter().flat_map(|all| all.split(',')).map(str::to_owned));
        waiting.count += config.entry("topics").and_then(|count| count.parse::<usize>().ok()).unwrap_or(0);
    }
    if 0 < waiting.count {
        findings.warn(
            &Subject::Kafka,
            Reason::PruneWaiting,
            waiting.message(pass.kafka.namespace(), pass.kafka.name()),
        );
    }
}

/// Returns whether the controller of topics writes an object, so that no plan lists it and none may delete it.
pub(crate) fn is_of_topics(key: &ObjectKey, world: &World) -> bool {
    world.get(key).is_some_and(|body| Meta::of(body).label(names::TOPICS_OF).is_some())
}
