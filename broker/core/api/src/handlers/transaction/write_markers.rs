//! WriteTxnMarkers: ends transactions in partitions that this broker leads.
//!
//! The sender is a coordinator, which needs ClusterAction, or an administrator aborting a hanging transaction, who
//! needs Alter on the cluster (KIP-664). On client listeners only Alter is honoured
//! (docs/internals/design/security.md#rights-of-nodes).

use std::sync::Arc;

use ottla_audit::Action;
use ottla_peers::{PeerAnswer, PeerError};
use ottla_replicas::partition::Marker;
use ottla_transactions::{Outcome, Producer, TransactionVersion};
use ottla_vocabulary::{PartitionIndex, TopicPartition};
use ottla_wire::write_txn_markers_request::{WritableTxnMarker, WritableTxnMarkerTopic};
use ottla_wire::write_txn_markers_response::{
    WritableTxnMarkerPartitionResult, WritableTxnMarkerResult, WritableTxnMarkerTopicResult,
};
use ottla_wire::{ErrorCode, WriteTxnMarkersRequest, WriteTxnMarkersResponse};

use crate::call::{
    Answered, Apis, Context, Encoded, Failure, Operation, Referral, Referrals, Resource, Target, TopicWork, Value,
    is_node_client_id, topics,
};

/// A topic of a marker, with its error if it was refused before reaching the partitions.
struct Topic {
    name: String,
    refusal: Option<ErrorCode>,
    partitions: Vec<i32>,
}

pub(crate) fn handle(apis: &Arc<Apis>, context: &Context<'_>, request: &WriteTxnMarkersRequest<'_>) -> Answered {
    let is_allowed = context.allows_quietly(Operation::Alter, Resource::Cluster)
        || context.allows(Operation::ClusterAction, Resource::Cluster);
    let (mut asked, mut markers, mut referrals) = (Vec::new(), Vec::new(), Referrals::new(apis, context));
    for entry in &request.markers {
        let marker = Marker {
            producer: Producer::new(entry.producer_id, entry.producer_epoch),
            outcome: Outcome::of(entry.transaction_result),
            coordinator_epoch: entry.coordinator_epoch,
            version: TransactionVersion(entry.transaction_version.into()),
        };
        let mut of_marker = Vec::new();
        for topic in &entry.topics {
            let found = if !is_allowed {
                Err(ErrorCode::ClusterAuthorizationFailed)
            } else if topic.name == ottla_audit::TOPIC {
                Err(ErrorCode::InvalidTopicException)
            } else {
                topics::find(context, &topic.name)
            };
            let partitions: Vec<i32> = topic.partition_indexes.iter().collect();
            if let Ok(found) = found {
                for index in partitions.iter().copied().map(PartitionIndex) {
                    // A stand-in's own replica refuses the marker, and the leader's result replaces that.
                    referrals.add(markers.len(), found.id, index, &marker);
                    markers.push((marker, TopicPartition::new(found.name.clone(), index)));
                }
            }
            of_marker.push(Topic { name: topic.name.into_owned(), refusal: found.err(), partitions });
        }
        asked.push((entry.producer_id, of_marker));
    }
    let is_audited = !is_from_broker(context);
    context.ensure_decided()?;
    let attempt = is_audited.then(|| context.attempt(Action::EndTransaction, markers.iter().map(target).collect()));
    let (transactions, referred) = (apis.node.transactions.clone(), referrals.ask(request));
    let written = async move {
        let mut codes = transactions.write_markers(markers).await;
        if let Some(referred) = referred {
            referred.await.into_iter().for_each(|(place, code)| codes[place] = code);
        }
        if let Some(attempt) = attempt {
            attempt.finish(|position| codes[position]);
        }
        codes
    };
    Ok(apis.answer_later(context, written, |context, codes| answer(context, asked, codes)))
}

/// Tells a coordinator or a stand-in from an administrator. Where both have the rights of a node, only the client id differs.
fn is_from_broker(context: &Context<'_>) -> bool {
    context.is_between_nodes()
        && context.client_id.is_some_and(is_node_client_id)
        && context.allows_quietly(Operation::ClusterAction, Resource::Cluster)
}

fn target((marker, name): &(Marker, TopicPartition)) -> Target {
    let value = Some(Value::Marker(marker.outcome, marker.producer.id));
    Target { value, ..Target::partition(None, &name.topic, name.partition, None) }
}

impl Referral for WriteTxnMarkersRequest<'_> {
    type Question = Marker;
    type Outcome = ErrorCode;
    type Request = WriteTxnMarkersRequest<'static>;

    fn request(&self, topics: Vec<TopicWork<'static, Marker>>) -> Self::Request {
        let markers = topics.iter().flat_map(|topic| {
            topic.partitions.iter().map(|one| {
                let place =
                    WritableTxnMarkerTopic { name: topic.name.clone(), partition_indexes: vec![one.index.0].into() };
                WritableTxnMarker {
                    producer_id: one.work.producer.id.0,
                    producer_epoch: one.work.producer.epoch.0,
                    transaction_result: one.work.outcome == Outcome::Commit,
                    topics: vec![place].into(),
                    coordinator_epoch: one.work.coordinator_epoch,
                    transaction_version: one.work.version.0 as i8,
                }
            })
        });
        WriteTxnMarkersRequest { markers: markers.collect() }
    }

    fn read(answer: &PeerAnswer) -> Result<Vec<ErrorCode>, PeerError> {
        let response: WriteTxnMarkersResponse<'_> = answer.read()?;
        let results =
            response.markers.iter().filter_map(|marker| marker.topics.iter().next()?.partitions.iter().next());
        Ok(results.map(|result| ErrorCode::from_code(result.error_code)).collect())
    }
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
