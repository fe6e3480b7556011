//! Reads the topology of a heartbeat, and checks the topics that it names.

use std::collections::{BTreeMap, BTreeSet};

use ottla_groups::streams::layout::summarize;
use ottla_groups::streams::request::Refusal;
use ottla_groups::streams::topology::{Copartition, InternalTopic, Subtopology, Topology, invalid};
use ottla_vocabulary::TopicName;
use ottla_wire::streams_group_heartbeat_request::{self as wire, TopicInfo};
use ottla_wire::{Array, ErrorCode};

use crate::call::Context;
use crate::handlers::group::may_describe_all;

/// Copies a topology out of the request. Of subtopologies with the same id, only the last remains.
pub(super) fn read(topology: &wire::Topology<'_>) -> Topology {
    let mut subtopologies = BTreeMap::new();
    for one in &topology.subtopologies {
        let copartitions = one.copartition_groups.iter().map(|joined| Copartition {
            sources: joined.source_topics.iter().collect(),
            repartition_sources: joined.repartition_source_topics.iter().collect(),
        });
        let subtopology = Subtopology {
            sources: one.source_topics.iter().map(Into::into).collect(),
            repartition_sources: read_topics(&one.repartition_source_topics),
            repartition_sinks: one.repartition_sink_topics.iter().map(Into::into).collect(),
            changelogs: read_topics(&one.state_changelog_topics),
            copartitions: copartitions.collect(),
        };
        subtopologies.insert(one.subtopology_id.into(), subtopology);
    }
    Topology { epoch: topology.epoch, subtopologies }
}

/// Checks that a topology names only valid topics of users, which the peer may describe.
pub(super) fn check_topics(context: &Context<'_>, topology: &Topology) -> Result<(), Refusal> {
    let is_unusable = |name: &&str| !TopicName::new(name).is_ok_and(|name| !name.is_internal());
    let unusable: BTreeSet<&str> = topology.topics().filter(is_unusable).collect();
    if !unusable.is_empty() {
        let names = summarize(unusable.into_iter());
        return Err(invalid(format!("Topology must name valid topics that are not internal to Kafka (got {names}).")));
    }
    if may_describe(context, topology) { Ok(()) } else { Err(ErrorCode::TopicAuthorizationFailed.into()) }
}

/// Returns whether the peer may describe all topics of a topology.
pub(super) fn may_describe(context: &Context<'_>, topology: &Topology) -> bool {
    may_describe_all(context, BTreeSet::from_iter(topology.topics()))
}

fn read_topics<'a>(topics: &Array<'a, TopicInfo<'a>>) -> Vec<InternalTopic> {
    let topics = topics.iter().map(|TopicInfo { name, partitions, replication_factor, topic_configs }| {
        let configs = topic_configs.iter().map(|one| (one.key.into(), one.value.into())).collect();
        InternalTopic { name: name.into(), partitions, replication_factor, configs }
    });
    topics.collect()
}
