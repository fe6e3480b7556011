//! DescribeLogDirs: lists the replicas in this broker's log directories, with their sizes. Our tagged field
//! `IncludeLoad` adds their load, the rate that the broker allows for moves, and its use of memory.
//!
//! Needs Describe on the cluster. Without it the client gets an empty list. With `TrashAction`, the request is for the `trash`.

mod trash;

use std::collections::BTreeSet;
use std::sync::Arc;

use ottla_config::memory::PARTS;
use ottla_node::Node;
use ottla_replicas::load::{Load, WINDOWS};
use ottla_replicas::metrics::DirectoryMetrics;
use ottla_vocabulary::{Duration, PartitionIndex, TopicName};
use ottla_wire::describe_log_dirs_response::{
    DescribeLogDirsLoad, DescribeLogDirsMemoryPart, DescribeLogDirsPartition, DescribeLogDirsResult,
    DescribeLogDirsTopic,
};
use ottla_wire::{Array, DescribeLogDirsRequest, DescribeLogDirsResponse, ErrorCode};

use crate::call::{Answered, Apis, Context, Encoded, Failure, Operation, Resource, now};

pub(crate) fn handle<'a>(apis: &Arc<Apis>, context: &Context<'a>, request: &DescribeLogDirsRequest<'a>) -> Answered {
    if request.trash_action != 0 {
        return trash::handle(apis, context, request);
    }
    if !context.allows(Operation::Describe, Resource::Cluster) {
        let refused = DescribeLogDirsResponse {
            throttle_time_ms: context.head.throttle(),
            // The top-level error code was added in version 3.
            error_code: if context.version() < 3 { 0 } else { ErrorCode::ClusterAuthorizationFailed.code() },
            ..DescribeLogDirsResponse::default()
        };
        return context.head.encode(&refused).map(now);
    }
    // A null list means all partitions.
    let mut asked = request.topics.as_ref().map(|_| BTreeSet::new());
    for topic in request.topics.iter().flatten() {
        if let (Some(asked), Ok(name)) = (&mut asked, TopicName::new(&topic.topic)) {
            asked.extend(topic.partitions.iter().map(|index| (name.clone(), PartitionIndex(index))));
        }
    }
    let node = Arc::clone(&apis.node);
    let figures = request.include_load.then(|| broker_figures(&node));
    let measured = async move { (node.replicas.describe_directories(asked.as_ref()).await, figures) };
    Ok(apis.answer_later(context, measured, answer))
}

/// Returns a response that has only our fields about the whole broker.
fn broker_figures(node: &Node) -> DescribeLogDirsResponse<'static> {
    let config = node.config();
    let parts = PARTS.into_iter().map(|(part, name, _)| DescribeLogDirsMemoryPart {
        name: name.into(),
        reserved_bytes: signed(node.view().usage(part).bytes()),
        budget_bytes: i64::try_from(node.view().usage(part).budget()).unwrap_or(-1),
        refusals: signed(node.view().usage(part).refusals()),
    });
    DescribeLogDirsResponse {
        move_rate: signed(node.replicas.move_metrics().rate),
        memory_limit: config.ottla.memory_limit.map_or(0, signed),
        memory_parts: parts.collect(),
        ..DescribeLogDirsResponse::default()
    }
}

fn signed(number: u64) -> i64 {
    i64::try_from(number).unwrap_or(i64::MAX)
}

/// Encodes the response. `figures` are given if the request asked for the load.
fn answer(
    context: &Context<'_>,
    (directories, figures): (Vec<DirectoryMetrics>, Option<DescribeLogDirsResponse<'static>>),
) -> Result<Encoded, Failure> {
    let results = directories.into_iter().map(|directory| {
        let topics = directory.logs.into_iter().map(|(name, logs)| {
            let partitions = logs.into_iter().map(|log| DescribeLogDirsPartition {
                partition_index: log.index.0,
                partition_size: signed(log.bytes),
                offset_lag: log.copy_lag.unwrap_or(0),
                is_future_key: log.copy_lag.is_some(),
                loads: log.loads.filter(|_| figures.is_some()).map(encode_loads).unwrap_or_default(),
            });
            DescribeLogDirsTopic { name: name.as_str().to_owned().into(), partitions: partitions.collect() }
        });
        DescribeLogDirsResult {
            error_code: directory.code.code(),
            log_dir: directory.path.into(),
            topics: topics.collect(),
            total_bytes: directory.volume.map_or(-1, |(total, _)| signed(total)),
            usable_bytes: directory.volume.map_or(-1, |(_, usable)| signed(usable)),
            is_cordoned: directory.is_cordoned,
            trash_bytes: signed(directory.trash_bytes),
        }
    });
    let throttle_time_ms = context.head.throttle();
    let error_code = ErrorCode::None.code();
    context.head.encode(&DescribeLogDirsResponse {
        throttle_time_ms,
        error_code,
        results: results.collect(),
        ..figures.unwrap_or_default()
    })
}

fn encode_loads(loads: [Load; 2]) -> Array<'static, DescribeLogDirsLoad> {
    let encode = |(load, window): (Load, Duration)| DescribeLogDirsLoad {
        window_seconds: i32::try_from(window.as_secs()).unwrap_or(i32::MAX),
        bytes_in: load.bytes_in,
        bytes_out: load.bytes_out,
        requests: load.requests,
        covered_ms: (load.seconds * 1e3) as i32,
        role_covered_ms: (load.role_seconds * 1e3) as i32,
    };
    loads.into_iter().zip(WINDOWS).map(encode).collect()
}
