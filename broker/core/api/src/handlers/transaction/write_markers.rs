//! WriteTxnMarkers: ends transactions in partitions that this broker leads.
//!
//! The sender is a coordinator, which needs ClusterAction, or an administrator aborting a hanging transaction, who
//! needs Alter on the cluster (KIP-664). On client listeners only Alter is honoured
//! (docs/internals/design/security.md#rights-of-nodes).

use std::sync::Arc;

use ottla_commit_log::Files;
use ottla_replicas::partition::Marker;
use ottla_transactions::{Outcome, Producer, TransactionVersion};
use ottla_vocabulary::{PartitionIndex, TopicPartition};
use ottla_wire::write_txn_markers_response::{
    WritableTxnMarkerPartitionResult, WritableTxnMarkerResult, WritableTxnMarkerTopicResult,
};
use ottla_wire::{Budget, ErrorCode, WriteTxnMarkersRequest, WriteTxnMarkersResponse};

use crate::call::{Answered, Apis, Context, Encoded, Failure, Operation, Resource, topics};

/// A topic of a marker, with its error if it was refused before reaching the partitions.
struct Topic {
    name: String,
    refusal: Option<ErrorCode>,
    partitions: Vec<i32>,
}

pub(crate) fn handle<F: Files>(
    apis: &Arc<Apis<F>>,
    context: &Context<'_>,
    request: &WriteTxnMarkersRequest<'_>,
    budget: &mut Budget,
) -> Answered<F> {
    let is_allowed = context.allows_quietly(Operation::Alter, Resource::Cluster)
        || context.allows(Operation::ClusterAction, Resource::Cluster);
    let (mut asked, mut markers) = (Vec::new(), Vec::new());
    budget.charge::<(i64, Vec<Topic>)>(request.markers.len())?;
    for entry in &request.markers {
        let marker = Marker {
            producer: Producer::new(entry.producer_id, entry.producer_epoch),
            outcome: Outcome::of(entry.transaction_result),
            coordinator_epoch: entry.coordinator_epoch,
            version: TransactionVersion(entry.transaction_version.into()),
        };
        budget.charge::<Topic>(entry.topics.len())?;
        let mut of_marker = Vec::new();
        for topic in &entry.topics {
            budget.charge::<(Marker, TopicPartition)>(topic.partition_indexes.len())?;
            let found = if is_allowed {
                topics::find(context, &topic.name)
            } else {
                Err(ErrorCode::ClusterAuthorizationFailed)
            };
            let partitions: Vec<i32> = topic.partition_indexes.iter().collect();
            if let Ok(found) = found {
                let named = |index: &i32| TopicPartition::new(found.name.clone(), PartitionIndex(*index));
                markers.extend(partitions.iter().map(|index| (marker, named(index))));
            }
            of_marker.push(Topic { name: topic.name.into_owned(), refusal: found.err(), partitions });
        }
        asked.push((entry.producer_id, of_marker));
    }
    context.ensure_decided()?;
    let transactions = apis.node.transactions.clone();
    let written = async move { transactions.write_markers(markers).await };
    Ok(apis.answer_later(context, written, |context, codes| answer(context, asked, codes)))
}

fn answer(context: &Context<'_>, asked: Vec<(i64, Vec<Topic>)>, codes: Vec<ErrorCode>) -> Result<Encoded, Failure> {
    let mut codes = codes.into_iter();
    let markers = asked.into_iter().map(|(producer_id, topics)| {
        let topics = topics.into_iter().map(|Topic { name, refusal, partitions }| {
            let partitions = partitions.into_iter().map(|partition_index| {
                let code = refusal.or_else(|| codes.next()).unwrap_or(ErrorCode::UnknownServerError);
                WritableTxnMarkerPartitionResult { partition_index, error_code: code.code() }
            });
            WritableTxnMarkerTopicResult { name: name.into(), partitions: partitions.collect() }
        });
        WritableTxnMarkerResult { producer_id, topics: topics.collect() }
    });
    context.head.encode(&WriteTxnMarkersResponse { markers: markers.collect() })
}
