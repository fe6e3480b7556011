//! Lays a topology out on the cluster's topics: how many partitions its internal topics need, and which tasks it has.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use super::change::TaskId;
use super::request::{Refusal, Status};
use super::topology::{Copartition, InternalTopic, Subtopology, Topology, invalid};
use crate::consumer::Cluster;

/// The limit on the tasks of one group, each counted once for every topic that it reads. A repartition topic can
/// ask for any size, so the cluster's partitions are no bound.
const TASK_INPUTS_MAX: i64 = 100_000;

/// The number of topics that a status names.
const TOPICS_SHOWN: usize = 3;

/// Numbers of partitions, by topic.
type Counts<'a> = BTreeMap<&'a str, i32>;

/// A topology on the topics of one metadata image.
#[derive(Debug, Default)]
pub(super) struct Layout {
    pub(super) topics_hash: i64,
    /// The number of tasks of each subtopology. It is empty if the source topics do not determine it.
    pub(super) task_counts: BTreeMap<Arc<str>, i32>,
    /// The internal topics to create, with their numbers of partitions.
    pub(super) missing: Vec<InternalTopic>,
    /// Why no task can be assigned.
    pub(super) problem: Option<(Status, String)>,
}

enum Problem {
    /// A change of topics can solve it.
    Topics(Status, String),
    Topology(Refusal),
}

impl Layout {
    /// Computes the layout, or fails if no topics could fit the topology.
    pub(super) fn of(topology: &Topology, cluster: &Cluster) -> Result<Layout, Refusal> {
        let required = topology.required_topics();
        let existing = required.iter().filter_map(|name| Some((*name, cluster.topic(name)?.partitions.len() as i32)));
        let layout = match plan(topology, &existing.collect()) {
            Ok(layout) => layout,
            Err(Problem::Topics(status, detail)) => Layout { problem: Some((status, detail)), ..Layout::default() },
            Err(Problem::Topology(refusal)) => return Err(refusal),
        };
        Ok(Layout { topics_hash: cluster.hash(&required), ..layout })
    }

    pub(super) fn is_ready(&self) -> bool {
        self.problem.is_none()
    }

    pub(super) fn has_task(&self, (subtopology, index): &TaskId) -> bool {
        self.task_counts.get(subtopology).is_some_and(|count| (0..*count).contains(index))
    }

    /// Returns the tasks that can be assigned.
    pub(super) fn tasks(&self) -> impl Iterator<Item = TaskId> {
        let counts = self.task_counts.iter().filter(|_| self.is_ready());
        counts.flat_map(|(id, count)| (0..*count).map(|index| (Arc::clone(id), index)))
    }
}

/// Lists the first few of some topics.
pub fn summarize<'a>(names: impl ExactSizeIterator<Item = &'a str>) -> String {
    let more = names.len().saturating_sub(TOPICS_SHOWN);
    let shown = names.take(TOPICS_SHOWN).collect::<Vec<_>>().join(", ");
    if more == 0 { shown } else { format!("{shown} and {more} additional topics") }
}

fn plan<'a>(topology: &'a Topology, existing: &Counts<'a>) -> Result<Layout, Problem> {
    let sources = topology.subtopologies.values().flat_map(|one| &one.sources).map(String::as_str);
    let absent: BTreeSet<&str> = sources.filter(|name| !existing.contains_key(name)).collect();
    if !absent.is_empty() {
        let detail = format!("Source topics {} are missing.", summarize(absent.into_iter()));
        return Err(Problem::Topics(Status::MissingSourceTopics, detail));
    }
    let mut wanted = size_repartition_topics(topology, existing).map_err(Problem::Topology)?;
    for subtopology in topology.subtopologies.values() {
        subtopology.copartitions.iter().try_for_each(|joined| align(subtopology, joined, existing, &mut wanted))?;
    }
    let mut task_counts = BTreeMap::new();
    for (id, subtopology) in &topology.subtopologies {
        let counts = subtopology.inputs().filter_map(|name| existing.get(name).or(wanted.get(name)));
        let no_input = || Problem::Topology(invalid(format!("No source topics found for subtopology {id}")));
        let count = counts.copied().max().ok_or_else(no_input)?;
        wanted.extend(subtopology.changelogs.iter().map(|topic| (topic.name.as_str(), count)));
        task_counts.insert(Arc::clone(id), count);
    }
    let sizes = topology.subtopologies.iter().map(|(id, one)| i64::from(task_counts[id]) * one.inputs().count() as i64);
    let inputs: i64 = sizes.sum();
    if TASK_INPUTS_MAX < inputs {
        let message = format!("Topology may have at most {TASK_INPUTS_MAX} inputs over all its tasks (got {inputs}).");
        return Err(Problem::Topology(invalid(message)));
    }
    let mut missing = BTreeMap::new();
    for topic in topology.internal_topics() {
        let name = topic.name.as_str();
        let partitions = if topic.partitions == 0 { wanted[name] } else { topic.partitions };
        match existing.get(name) {
            None => drop(missing.insert(name, InternalTopic { partitions, ..topic.clone() })),
            Some(found) if *found == partitions => {}
            Some(found) => {
                return Err(mismatch(format!(
                    "Existing topic {name} has different number of partitions: expected {partitions}, found {found}"
                )));
            }
        }
    }
    let detail = || format!("Internal topics are missing: {}", summarize(missing.keys().copied()));
    let problem = (!missing.is_empty()).then(|| (Status::MissingInternalTopics, detail()));
    Ok(Layout { topics_hash: 0, task_counts, missing: missing.into_values().collect(), problem })
}

/// Gives each repartition topic without a fixed size as many partitions as the largest input of its writer.
fn size_repartition_topics<'a>(topology: &'a Topology, existing: &Counts<'a>) -> Result<Counts<'a>, Refusal> {
    let read = || topology.subtopologies.values().flat_map(|one| &one.repartition_sources);
    let fixed = read().filter(|topic| topic.partitions != 0);
    let mut wanted: Counts<'a> = fixed.map(|topic| (topic.name.as_str(), topic.partitions)).collect();
    let mut writers: Vec<_> = topology.subtopologies.iter().collect();
    // Kafka Streams numbers subtopologies from the sources on, so numeric order visits writers before their readers.
    writers.sort_by_key(|(id, _)| id.len());
    while !writers.is_empty() {
        let before = writers.len();
        writers.retain(|(_, writer)| {
            let sources = writer.sources.iter().filter_map(|name| existing.get(name.as_str()));
            let internal = writer.repartition_sources.iter().filter_map(|topic| wanted.get(topic.name.as_str()));
            let Some(count) = sources.chain(internal).copied().max() else {
                return writer.repartition_sinks.iter().any(|name| !wanted.contains_key(name.as_str()));
            };
            for name in &writer.repartition_sinks {
                wanted.entry(name).or_insert(count);
            }
            false
        });
        if writers.len() == before {
            let id = writers[0].0;
            return Err(invalid(format!(
                "The partitions of the repartition topics of subtopology {id} cannot be derived from any source topic."
            )));
        }
    }
    match read().find(|topic| !wanted.contains_key(topic.name.as_str())) {
        Some(topic) => Err(invalid(format!("Repartition source topic {} is never used as a sink topic.", topic.name))),
        None => Ok(wanted),
    }
}

/// Gives joined topics the same number of partitions. Source topics and fixed sizes dictate it; otherwise the largest wins.
fn align<'a>(
    subtopology: &'a Subtopology,
    joined: &Copartition,
    existing: &Counts<'a>,
    wanted: &mut Counts<'a>,
) -> Result<(), Problem> {
    let sources = joined.sources.iter().filter_map(|at| subtopology.sources.get(*at as usize));
    let internal = joined.repartition_sources.iter().filter_map(|at| subtopology.repartition_sources.get(*at as usize));
    let count = |name: &'a String| Some((name.as_str(), *existing.get(name.as_str()).or(wanted.get(name.as_str()))?));
    let fixed = internal.clone().filter(|topic| topic.partitions != 0).map(|topic| &topic.name);
    let dictated: Counts<'a> = sources.chain(fixed).filter_map(count).collect();
    if dictated.values().min() != dictated.values().max() {
        let counts: Vec<String> = dictated.iter().map(|(name, count)| format!("{name}={count}")).collect();
        let counts = counts.join(", ");
        return Err(mismatch(format!("Following topics do not have the same number of partitions: [{{{counts}}}]")));
    }
    let largest = || internal.clone().filter_map(|topic| count(&topic.name)).map(|(_, count)| count).max();
    if let Some(count) = dictated.values().next().copied().or_else(largest) {
        wanted.extend(internal.map(|topic| (topic.name.as_str(), count)));
    }
    Ok(())
}

fn mismatch(detail: String) -> Problem {
    Problem::Topics(Status::IncorrectlyPartitionedTopics, detail)
}
