//! The topics that one source connector copies, and their names on the target.
//!
//! The operator does not know which topics exist. It derives example names from the patterns, and two connectors
//! overlap if both select one of them. So a reported overlap is real, and an overlap of intricate patterns may be missed.

use ottla_mirroring::{Settings, unsupported};

use super::address::Address;
use crate::model::{Connector, Properties, State};
use crate::validate::mirror_connectors::SOURCE;

/// A source connector whose topics can be derived from its settings.
pub(super) struct Flow<'a> {
    /// The name of the connector.
    pub(super) connector: &'a str,
    source: Address,
    target: Address,
    settings: Settings,
    /// Topic names that the patterns suggest.
    examples: Vec<String>,
}

impl<'a> Flow<'a> {
    /// Returns the flows of the connectors that copy records. A paused or stopped connector copies none.
    pub(super) fn of(connectors: &'a [Connector], namespace: &str) -> Vec<Flow<'a>> {
        let copies = |connector: &&Connector| connector.class() == SOURCE && connector.state == State::Running;
        connectors.iter().filter(copies).filter_map(|connector| Flow::new(connector, namespace)).collect()
    }

    /// Returns `None` if a foreign class or a pattern that only Java understands decides about the topics.
    fn new(connector: &'a Connector, namespace: &str) -> Option<Flow<'a>> {
        let config = &connector.config;
        let is_foreign = |key: &&str| {
            config
                .get(*key)
                .is_some_and(|value| unsupported(&Properties::from([((*key).to_owned(), value.clone())])).is_some())
        };
        if ["replication.policy.class", "topic.filter.class", "transforms"].iter().any(is_foreign) {
            return None;
        }
        let topics = config.get("topics").map_or(".*", String::as_str);
        Some(Flow {
            connector: &connector.name,
            source: Address::new(config.get("source.cluster.bootstrap.servers")?, namespace),
            target: Address::new(config.get("target.cluster.bootstrap.servers")?, namespace),
            settings: Settings::parse(config).ok().filter(|settings| settings.is_enabled)?,
            examples: topics.split([',', '|']).flat_map(examples).collect(),
        })
    }

    /// Returns whether topics have the same names on the source and on the target.
    pub(super) fn keeps_names(&self) -> bool {
        self.settings.policy.keeps_names
    }

    /// Returns whether both flows read from the same cluster.
    pub(super) fn has_source_of(&self, other: &Flow<'_>) -> bool {
        self.source.is_same_cluster(&other.source)
    }

    /// Returns a topic on the target that both flows would write.
    pub(super) fn shared_topic(&self, other: &Flow<'_>) -> Option<String> {
        self.target.is_same_cluster(&other.target).then(|| self.named_alike(other)).flatten()
    }

    /// Returns whether the flow would write to a topic of a cluster, if the source had its original. A migration
    /// does not count, because it writes only to copies that are closed to producers.
    pub(super) fn writes(&self, cluster: &Address, topic: &str) -> bool {
        let prefix = format!("{}{}", self.settings.policy.source, self.settings.policy.separator);
        let mut originals = [Some(topic), topic.strip_prefix(&prefix)].into_iter().flatten();
        !self.settings.migrates
            && self.target.is_same_cluster(cluster)
            && originals.any(|original| self.settings.mirrored_name(original).as_deref() == Some(topic))
    }

    /// Returns a topic whose records the other flow would copy back to where this flow reads them.
    pub(super) fn returns_through(&self, other: &Flow<'_>) -> Option<String> {
        let is_reverse = self.target.is_same_cluster(&other.source) && other.target.is_same_cluster(&self.source);
        if !is_reverse || self.is_paired_with(other) {
            return None;
        }
        let returns = |topic: &String, there: &Flow<'_>, back: &Flow<'_>| {
            there.settings.mirrored_name(topic).and_then(|copy| back.settings.mirrored_name(&copy)).as_ref()
                == Some(topic)
        };
        let mut examples = self.examples.iter().chain(&other.examples);
        examples.find(|topic| returns(topic, self, other) || returns(topic, other, self)).cloned()
    }

    /// Returns whether the flow takes part in a failback.
    pub(super) fn fails_back(&self) -> bool {
        self.settings.policy.fails_back()
    }

    /// Returns whether each flow finds the other's runs, and so leaves out its copies.
    fn is_paired_with(&self, other: &Flow<'_>) -> bool {
        let (ours, theirs) = (&self.settings.policy, &other.settings.policy);
        self.fails_back()
            && ours.home == theirs.home
            && ours.opposite_runs_topic() == theirs.runs_topic()
            && theirs.opposite_runs_topic() == ours.runs_topic()
    }

    /// Returns the name that both flows give to the copy of an example topic.
    fn named_alike(&self, other: &Flow<'_>) -> Option<String> {
        self.examples.iter().chain(&other.examples).find_map(|topic| {
            let name = self.settings.mirrored_name(topic)?;
            other.settings.mirrored_name(topic).filter(|other| *other == name)
        })
    }
}

/// Returns plausible names that a simple pattern matches, the shorter one first.
fn examples(pattern: &str) -> impl Iterator<Item = String> {
    const SEPARATORS: [char; 3] = ['.', '_', '-'];
    let names = ["", "example"].map(|filler| {
        let name = pattern.replace(".*", filler).replace(".+", "example");
        name.replace(|letter: char| !letter.is_ascii_alphanumeric() && !SEPARATORS.contains(&letter), "")
    });
    names.into_iter().filter(|name| !name.is_empty() && !name.ends_with(SEPARATORS))
}
