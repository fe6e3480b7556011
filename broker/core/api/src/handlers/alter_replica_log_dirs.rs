//! AlterReplicaLogDirs (KIP-113): moves replicas of this broker to other log directories. Needs Alter on the cluster.

use std::borrow::Cow;
use std::collections::BTreeMap;
use std::sync::Arc;

use ottla_audit::{Action, Kind};
use ottla_vocabulary::{PartitionIndex, TopicName, TopicPartition};
use ottla_wire::alter_replica_log_dirs_response::{AlterReplicaLogDirPartitionResult, AlterReplicaLogDirTopicResult};
use ottla_wire::{AlterReplicaLogDirsRequest, AlterReplicaLogDirsResponse, Budget, ErrorCode};

use crate::call::topics::charge_name;
use crate::call::{Answered, Apis, Context, Operation, Resource, now};

pub(crate) fn handle<'a>(
    apis: &Arc<Apis>,
    context: &Context<'a>,
    request: &AlterReplicaLogDirsRequest<'a>,
    budget: &mut Budget,
) -> Answered {
    let is_allowed = context.allows(Operation::Alter, Resource::Cluster);
    // If a partition is listed under two directories, the last one wins, as in Kafka.
    let mut wanted: BTreeMap<(Cow<'a, str>, i32), Cow<'a, str>> = BTreeMap::new();
    for directory in &request.dirs {
        for topic in &directory.topics {
            charge_name(&topic.name, topic.partitions.len(), budget)?;
            for index in &topic.partitions {
                wanted.insert((topic.name.clone(), index), directory.path.clone());
            }
        }
    }
    let mut results: Vec<(Cow<'a, str>, Vec<AlterReplicaLogDirPartitionResult>)> = Vec::new();
    for ((topic, index), path) in wanted {
        let moved = match TopicName::new(&topic) {
            _ if !is_allowed => Err(ErrorCode::ClusterAuthorizationFailed),
            Ok(name) if 0 <= index => {
                apis.node.replicas.relocate(&TopicPartition::new(name, PartitionIndex(index)), &path)
            }
            Err(_) if TopicName::LENGTH_MAX < topic.len() => Err(ErrorCode::InvalidTopicException),
            _ => Err(ErrorCode::UnknownTopicOrPartition),
        };
        if let Ok(from) = &moved {
            let event = context.event(Action::Reassign, Kind::Topic, &topic);
            context.record(event.with(&format!("{topic}-{index}"), from.to_str(), Some(&*path)));
        }
        let error_code = moved.err().unwrap_or_default().code();
        let result = AlterReplicaLogDirPartitionResult { partition_index: index, error_code };
        match results.last_mut() {
            Some((last, partitions)) if *last == topic => partitions.push(result),
            _ => results.push((topic, vec![result])),
        }
    }
    let results = results
        .into_iter()
        .map(|(topic, partitions)| AlterReplicaLogDirTopicResult { topic_name: topic, partitions: partitions.into() });
    let throttle_time_ms = context.head.throttle();
    context.head.encode(&AlterReplicaLogDirsResponse { throttle_time_ms, results: results.collect() }).map(now)
}
