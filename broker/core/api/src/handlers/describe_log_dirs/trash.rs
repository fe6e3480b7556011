//! DescribeLogDirs with our tagged field `TrashAction`: lists, reads, pins and purges the deleted topics of this broker.
//!
//! Listing needs Describe on the cluster, and shows names and sizes like any DescribeLogDirs. All else needs Alter on the
//! cluster. Rights on the topic do not count, because its name may have a new owner. Brokers need ClusterAction to report
//! the topics that they have erased.

use std::sync::Arc;

use ottla_audit::{Action, Event, Kind};
use ottla_node::Node;
use ottla_replicas::trash::{Erased, ListedDirectory, TrashAction, TrashedRecords};
use ottla_vocabulary::{Offset, PartitionIndex, TopicId};
use ottla_wire::describe_log_dirs_response::{TrashDirectory, TrashedAbortedTransaction};
use ottla_wire::trash::{DESCRIBE, ERASED, LIST, PIN, PURGE, READ};
use ottla_wire::{DescribeLogDirsRequest, DescribeLogDirsResponse, ErrorCode};

use crate::call::{Answered, Apis, Context, Encoded, Failure, Operation, Resource, now};

/// The longest pin. A client that has gone must not hold the trash for long.
const PIN_MS_MAX: i32 = 86_400_000;

pub(super) fn handle(apis: &Arc<Apis>, context: &Context<'_>, request: &DescribeLogDirsRequest<'_>) -> Answered {
    let right = match request.trash_action {
        LIST => Operation::Describe,
        ERASED => Operation::ClusterAction,
        _ => Operation::Alter,
    };
    if !context.allows(right, Resource::Cluster) {
        return refuse(context, ErrorCode::ClusterAuthorizationFailed).map(now);
    }
    let id = TopicId(request.trash_topic_id);
    let trash = &apis.node.replicas.trash;
    let action = match request.trash_action {
        LIST => TrashAction::List,
        DESCRIBE => TrashAction::Describe(id),
        PIN if (1..=PIN_MS_MAX).contains(&request.trash_pin_ms) => TrashAction::Pin(id, request.trash_pin_ms.into()),
        ERASED => TrashAction::Erased(Arc::new(Erased {
            purged: request.trash_purged.iter().map(TopicId).collect(),
            expired: request.trash_expired.iter().map(TopicId).collect(),
            author: Some(context.author()),
        })),
        PURGE => {
            let event = context.event(Action::Purge, Kind::Topic, "").with("id", Some(&id.to_string()), None);
            return Ok(apis.answer_later(context, purge(Arc::clone(&apis.node), id, event), answer_listed));
        }
        READ => {
            let key = (id, PartitionIndex(request.trash_partition));
            let read = trash.read(&request.trash_log_dir, key, Offset(request.trash_offset));
            let node = Arc::clone(&apis.node);
            return Ok(apis.answer_later(context, read, move |context, read| {
                if read.is_ok() && context.view.config.ottla.audit.records_access {
                    record_read(node, context, id);
                }
                answer_read(context, read)
            }));
        }
        _ => return refuse(context, ErrorCode::InvalidRequest).map(now),
    };
    Ok(apis.answer_later(context, trash.ask(action), answer_listed))
}

/// Records the purge before it begins, so that a client cannot avoid the event by closing its connection.
async fn purge(node: Arc<Node>, id: TopicId, event: Event) -> Vec<ListedDirectory> {
    let listed = node.replicas.trash.ask(TrashAction::Describe(id)).await;
    let name = match name_in(&listed, id) {
        Some(name) => Some(name),
        None if listed.iter().all(|directory| directory.code == ErrorCode::None) => return listed,
        // A description also reads the saved offsets, which may be the cause of the error.
        None if listed.iter().all(|directory| directory.code != ErrorCode::RequestTimedOut) => {
            name_in(&node.replicas.trash.ask(TrashAction::List).await, id)
        }
        None => None,
    };
    let event = match name {
        Some(name) => Event { name, ..event },
        None => Event { name: id.to_string(), ..event }.with("outcome", None, Some("unknown")),
    };
    node.view().audit.record(event, node.runtime().now().instant);
    node.replicas.trash.ask(TrashAction::Purge(id)).await
}

/// Records a read under the topic's name. The response does not wait for the other directories.
fn record_read(node: Arc<Node>, context: &Context<'_>, id: TopicId) {
    let Some(event) = context.first_access(Action::Read, Resource::Topic(&id.to_string())) else { return };
    let runtime = Arc::clone(node.runtime());
    runtime.spawn(Box::pin(async move {
        let listed = node.replicas.trash.ask(TrashAction::List).await;
        let name = name_in(&listed, id).unwrap_or_else(|| id.to_string());
        let event = Event { name, ..event }.with("id", Some(&id.to_string()), None);
        node.view().audit.record(event, node.runtime().now().instant);
    }));
}

fn name_in(listed: &[ListedDirectory], id: TopicId) -> Option<String> {
    let found = listed.iter().flat_map(ListedDirectory::topics).find(|topic| topic.topic_id == id.0);
    found.map(|topic| topic.name.into_owned())
}

fn response<'r>(context: &Context<'_>) -> DescribeLogDirsResponse<'r> {
    DescribeLogDirsResponse { throttle_time_ms: context.head.throttle(), ..DescribeLogDirsResponse::default() }
}

fn refuse(context: &Context<'_>, code: ErrorCode) -> Result<Encoded, Failure> {
    context.head.encode(&DescribeLogDirsResponse { error_code: code.code(), ..response(context) })
}

fn answer_listed(context: &Context<'_>, directories: impl AsRef<[ListedDirectory]>) -> Result<Encoded, Failure> {
    let trash = directories.as_ref().iter().map(|directory| TrashDirectory {
        error_code: directory.code.code(),
        log_dir: directory.path.as_str().into(),
        used_percent_max: context.view.config.ottla.trash.used_percent_max.cast_signed(),
        topics: directory.topics().collect(),
    });
    context.head.encode(&DescribeLogDirsResponse { trash: trash.collect(), ..response(context) })
}

fn answer_read(context: &Context<'_>, read: Result<TrashedRecords, ErrorCode>) -> Result<Encoded, Failure> {
    let TrashedRecords { bytes, aborted } = match read {
        Ok(records) => records,
        Err(code) => return refuse(context, code),
    };
    let aborted = aborted
        .iter()
        .map(|one| TrashedAbortedTransaction { producer_id: one.producer.0, first_offset: one.first_offset.0 });
    context.head.encode(&DescribeLogDirsResponse {
        trash_records: bytes.into(),
        trash_aborted: aborted.collect(),
        ..response(context)
    })
}
