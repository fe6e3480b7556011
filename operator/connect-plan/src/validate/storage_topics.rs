//! Keeps a mirror from writing to the storage topics of workers on its target.
//!
//! Workers on the source often have storage topics of the same names. Copied records would replace the connectors and
//! the offsets of the workers on the target.
//!
//! A migration moves those workers, so it copies their topics. It cannot write to a topic that workers have created.

use ottla_crds::raw::WorkerResource;
use ottla_mirroring::settings::{DEFINITIONS, is_migration, list};
use ottla_mirroring::{Settings, unsupported};
use ottla_model::finding::{Findings, Reason};

use super::conflict::{describe, has_workers, is_same};
use super::mirror_connectors::SOURCE;
use super::{Address, Role, WORKERS, unchecked_role};
use crate::applied::Applied;
use crate::model::Properties;

const EXCLUDE: &str = "topics.exclude";
const POLICY: &str = "replication.policy.class";

/// A storage topic of another resource.
struct Foreign {
    topic: String,
    owner: String,
    /// True if the resource has no workers and wants none.
    is_standby: bool,
}

/// Adds the topics whose copies would be storage topics to the `topics.exclude` of each source connector.
pub(super) fn exclude(resource: &WorkerResource, role: &mut Role, others: &[&WorkerResource], findings: &mut Findings) {
    if role.connectors.is_empty() {
        return;
    }
    let foreign = foreign_topics(resource, role, others);
    for connector in role.connectors.iter_mut().filter(|connector| connector.class() == SOURCE) {
        let naming = Naming::of(&connector.config);
        let mut excluded: Vec<String> = role.topics.all().into_iter().filter_map(|own| naming.original(own)).collect();
        for Foreign { topic, owner, is_standby } in foreign.iter().filter(|_| !is_migration(&connector.config)) {
            let Some(original) = naming.original(topic).filter(|original| !excluded.contains(original)) else {
                continue;
            };
            // Copying the state of workers is how a standby is prepared.
            if *is_standby && is_listed(&original, &connector.config) {
                continue;
            }
            let message = format!(
                "the connector {} does not copy the topic {original}, because {owner} stores its state in {topic} on the \
                 target; add the topic to topicsExcludePattern, or give that resource another storage topic",
                connector.name
            );
            findings.warn(WORKERS, Reason::ResourceConflict, message);
            excluded.push(original);
        }
        for topic in excluded {
            let patterns = connector.config.entry(EXCLUDE.to_owned()).or_insert_with(|| default(EXCLUDE).to_owned());
            let pattern = if topic.contains("${") { topic } else { topic.replace('.', "\\.") };
            *patterns = if patterns.trim().is_empty() { pattern } else { format!("{patterns},{pattern}") };
        }
    }
}

/// The part of a connector's settings that selects and names its topics.
struct Naming {
    /// The text before the name of a copy. It is empty for any policy that may keep names.
    prefix: String,
    /// `None` if only Java can tell which topics are selected.
    settings: Option<Settings>,
}

impl Naming {
    fn of(config: &Properties) -> Naming {
        let value = |key: &str| config.get(key).map_or(default(key), |value| value.trim());
        let prefix = match value(POLICY) == default(POLICY) && !is_migration(config) {
            true => format!("{}{}", value("source.cluster.alias"), value("replication.policy.separator")),
            false => String::new(),
        };
        let filter = Properties::from([("topic.filter.class".to_owned(), value("topic.filter.class").to_owned())]);
        let is_known = unsupported(&filter).is_none() && !value("topics").contains("${");
        Naming { prefix, settings: Settings::parse(config).ok().filter(|_| is_known) }
    }

    /// Returns the source topic that may be copied into a topic of the target.
    fn original(&self, copy: &str) -> Option<String> {
        let original = copy.strip_prefix(&self.prefix)?;
        let is_selected = self.settings.as_ref().is_none_or(|settings| settings.mirrored_name(original).is_some());
        is_selected.then(|| original.to_owned())
    }
}

/// Returns the storage topics of the other resources on the mirror's target, in a stable order.
fn foreign_topics(resource: &WorkerResource, role: &Role, others: &[&WorkerResource]) -> Vec<Foreign> {
    let target = Address::new(&role.connection.bootstrap_servers, resource.namespace());
    let mut foreign = Vec::new();
    for other in others.iter().filter(|other| !is_same(other, resource)) {
        let theirs = unchecked_role(other);
        let is_standby = !has_workers(other) && theirs.as_ref().is_some_and(|theirs| theirs.replicas == 0);
        for storage in theirs.map(|theirs| theirs.storage()).into_iter().chain(Applied::of(&other.status).storage) {
            if target.is_same_cluster(&Address::new(&storage.bootstrap_servers, other.namespace())) {
                // A placeholder of another resource means nothing to these workers.
                let topics = storage.topics.into_iter().filter(|topic| ottla_vocabulary::TopicName::new(topic).is_ok());
                foreign.extend(topics.map(|topic| Foreign { topic, owner: describe(other), is_standby }));
            }
        }
    }
    foreign.sort_by(|one, other| (&one.topic, &one.owner).cmp(&(&other.topic, &other.owner)));
    foreign
}

/// Returns whether a connector's pattern names a topic without a wildcard.
fn is_listed(topic: &str, config: &Properties) -> bool {
    let mut patterns = list(config.get("topics").map_or("", String::as_str)).flat_map(|entry| entry.split('|'));
    patterns.any(|pattern| pattern.replace("\\.", ".") == topic)
}

fn default(key: &str) -> &'static str {
    DEFINITIONS.iter().find(|definition| definition.name == key).and_then(|one| one.default).unwrap_or_default()
}
