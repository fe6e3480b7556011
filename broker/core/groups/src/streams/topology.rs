//! The topology of an application, as far as the coordinator knows it: subtopologies and the topics between them.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use ottla_wire::ErrorCode;

use super::request::Refusal;

/// The limits on the size of a topology. Computing its layout takes up to their product in steps, under the shard's lock.
const SUBTOPOLOGIES_MAX: usize = 1000;
const TOPIC_REFERENCES_MAX: usize = 10_000;

/// The id is compared whenever a task is looked up. Kafka Streams uses decimal numbers.
pub const SUBTOPOLOGY_ID_BYTES_MAX: usize = 255;

/// A topology.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Topology {
    /// The version that the application gave it.
    pub epoch: i32,
    /// Its parts, by id.
    pub subtopologies: BTreeMap<Arc<str>, Subtopology>,
}

/// A part of a topology that has one task for each partition of its inputs.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Subtopology {
    /// The user's topics that it reads.
    pub sources: Vec<String>,
    /// The repartition topics that it reads.
    pub repartition_sources: Vec<InternalTopic>,
    /// The repartition topics that it writes.
    pub repartition_sinks: Vec<String>,
    /// The changelogs of its state stores.
    pub changelogs: Vec<InternalTopic>,
    /// The sets of inputs that it joins.
    pub copartitions: Vec<Copartition>,
}

/// A topic that the broker creates for the application.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct InternalTopic {
    /// Its name.
    pub name: String,
    /// The number of partitions, or 0 to derive it from the source topics.
    pub partitions: i32,
    /// The replication factor, or 0 for the broker's default.
    pub replication_factor: i16,
    /// Its configuration.
    pub configs: Vec<(String, String)>,
}

/// Inputs that must have the same number of partitions.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Copartition {
    /// Indexes into [`Subtopology::sources`].
    pub sources: Vec<i16>,
    /// Indexes into [`Subtopology::repartition_sources`].
    pub repartition_sources: Vec<i16>,
}

impl Topology {
    /// Checks the rules that do not depend on the cluster's topics.
    ///
    /// # Errors
    /// `StreamsInvalidTopology`, with the broken rule.
    pub fn inspect(&self) -> Result<(), Refusal> {
        if self.epoch < 0 {
            return Err(invalid(format!("Topology.Epoch must not be negative (got {}).", self.epoch)));
        }
        let joined = self.subtopologies.values().flat_map(|one| &one.copartitions);
        let joined: usize = joined.map(|one| one.sources.len() + one.repartition_sources.len()).sum();
        let id_bytes = self.subtopologies.keys().map(|id| id.len()).max().unwrap_or(0);
        for (what, found, max) in [
            ("subtopologies", self.subtopologies.len(), SUBTOPOLOGIES_MAX),
            ("references to topics", self.topics().count() + joined, TOPIC_REFERENCES_MAX),
            ("bytes in a SubtopologyId", id_bytes, SUBTOPOLOGY_ID_BYTES_MAX),
        ] {
            if max < found {
                return Err(invalid(format!("Topology may have at most {max} {what} (got {found}).")));
            }
        }
        // Kafka Streams forbids this too. It would multiply the tasks that a small request can create.
        let mut readers = BTreeMap::new();
        for (id, topic) in self.subtopologies.iter().flat_map(|(id, one)| one.inputs().map(move |topic| (id, topic))) {
            if let Some(other) = readers.insert(topic, id).filter(|other| *other != id) {
                return Err(invalid(format!(
                    "Topic {topic} must be read by only one subtopology (got {other} and {id})."
                )));
            }
        }
        self.subtopologies.iter().try_for_each(|(id, one)| one.inspect(id).map_err(invalid))
    }

    /// Returns every reference to a topic.
    pub fn topics(&self) -> impl Iterator<Item = &str> {
        self.subtopologies.values().flat_map(|one| {
            let changelogs = one.changelogs.iter().map(|topic| &topic.name);
            one.inputs().chain(one.repartition_sinks.iter().chain(changelogs).map(String::as_str))
        })
    }

    /// Returns the topics that must exist before tasks are assigned.
    pub(super) fn required_topics(&self) -> BTreeSet<&str> {
        let inputs = self.subtopologies.values().flat_map(Subtopology::inputs);
        inputs.chain(self.internal_topics().map(|topic| topic.name.as_str())).collect()
    }

    pub(super) fn internal_topics(&self) -> impl Iterator<Item = &InternalTopic> {
        self.subtopologies.values().flat_map(|one| one.repartition_sources.iter().chain(&one.changelogs))
    }

    /// Returns the topics that a subtopology reads, if it exists.
    pub(super) fn inputs_of(&self, id: &str) -> impl Iterator<Item = &str> {
        self.subtopologies.get(id).into_iter().flat_map(Subtopology::inputs)
    }

    /// Returns an upper bound of the size of its record.
    pub(super) fn bytes(&self) -> usize {
        const FIELD_BYTES: usize = 12;
        let configs = self.internal_topics().flat_map(|topic| &topic.configs);
        let configs = configs.map(|(key, value)| key.len() + value.len());
        let joined = self.subtopologies.values().flat_map(|one| &one.copartitions);
        let joined = joined.map(|one| 2 * (one.sources.len() + one.repartition_sources.len()));
        let names = self.topics().map(str::len).chain(self.subtopologies.keys().map(|id| id.len()));
        names.chain(configs).chain(joined).map(|bytes| bytes + FIELD_BYTES).sum()
    }
}

impl Subtopology {
    pub(super) fn inputs(&self) -> impl Iterator<Item = &str> {
        self.sources.iter().chain(self.repartition_sources.iter().map(|topic| &topic.name)).map(String::as_str)
    }

    fn inspect(&self, id: &str) -> Result<(), String> {
        if let Some(InternalTopic { name, partitions, .. }) = self.changelogs.iter().find(|one| one.partitions != 0) {
            return Err(format!(
                "Changelog topic {name} must have an undefined partition count, but it is set to {partitions}."
            ));
        }
        let negative = self.repartition_sources.iter().find(|one| one.partitions < 0);
        if let Some(InternalTopic { name, partitions, .. }) = negative {
            return Err(format!("Partitions of repartition topic {name} must not be negative (got {partitions})."));
        }
        for joined in &self.copartitions {
            let sources = joined.sources.iter().map(|index| (index, self.sources.len()));
            let internal = joined.repartition_sources.iter().map(|index| (index, self.repartition_sources.len()));
            let is_outside = |(index, count): &(&i16, usize)| !usize::try_from(**index).is_ok_and(|at| at < *count);
            if let Some((index, count)) = sources.chain(internal).find(is_outside) {
                return Err(format!(
                    "CopartitionGroups of subtopology {id} must refer to one of {count} topics (got index {index})."
                ));
            }
        }
        Ok(())
    }
}

/// Returns the error for a topology that breaks a rule.
pub fn invalid(message: impl Into<String>) -> Refusal {
    Refusal::new(ErrorCode::StreamsInvalidTopology, message)
}
