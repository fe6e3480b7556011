//! AlterPartition: a leader asks the controller to change the ISR. Needs ClusterAction on the cluster.

use ottla_controller::Controller;
use ottla_metadata::decide::Refusal;
use ottla_metadata::decide::alter_partition::{Altered, InSync};
use ottla_metadata::image::LeaderRecovery;
use ottla_vocabulary::{BrokerEpoch, LeaderEpoch, NodeId, PartitionIndex, TopicId};
use ottla_wire::alter_partition_response::{PartitionData, TopicData};
use ottla_wire::{AlterPartitionRequest, AlterPartitionResponse, ErrorCode};

use crate::call::{Context, Decided, Failure};

/// The first version in which ISR members include their broker epochs.
const EPOCHS: i16 = 3;

pub(crate) fn handle(
    controller: &mut Controller,
    context: &Context<'_>,
    request: &AlterPartitionRequest<'_>,
) -> Result<Decided, Failure> {
    let head = context.head;
    let refuse = move |code: ErrorCode| AlterPartitionResponse {
        throttle_time_ms: head.throttle(),
        error_code: code.code(),
        ..AlterPartitionResponse::default()
    };
    if !context.allows_as_node(NodeId(request.broker_id)) {
        return head.encode(&refuse(ErrorCode::ClusterAuthorizationFailed)).map(Decided::from);
    }
    if !controller.is_active() {
        return head.encode(&refuse(ErrorCode::NotController)).map(Decided::from);
    }
    let mut asked = Vec::new();
    for topic in &request.topics {
        for one in &topic.partitions {
            let known = |epoch: i64| Some(BrokerEpoch(epoch)).filter(|_| 0 <= epoch);
            let isr = match EPOCHS <= head.version {
                true => {
                    one.new_isr_with_epochs.iter().map(|of| (NodeId(of.broker_id), known(of.broker_epoch))).collect()
                }
                false => one.new_isr.iter().map(|id| (NodeId(id), None)).collect(),
            };
            asked.push(InSync {
                topic: TopicId(topic.topic_id),
                index: PartitionIndex(one.partition_index),
                leader_epoch: LeaderEpoch(one.leader_epoch),
                partition_epoch: one.partition_epoch,
                isr,
                recovery: LeaderRecovery::from_code(one.leader_recovery_state).unwrap_or_default(),
            });
        }
    }
    let leader = (NodeId(request.broker_id), BrokerEpoch(request.broker_epoch));
    let (altered, commit_point) = controller.alter_partitions(context.view.config, leader, &asked, context.now);
    let reply = match altered {
        Ok(altered) => head.encode(&answer(head.throttle(), &asked, altered))?,
        Err(Refusal { code, .. }) => head.encode(&refuse(code))?,
    };
    let timeout = context.view.config.network.request_timeout;
    Ok(Decided::once(commit_point, timeout, reply, move |code| head.encode(&refuse(code))))
}

fn answer(throttle_time_ms: i32, asked: &[InSync], altered: Vec<Altered>) -> AlterPartitionResponse<'static> {
    let mut topics: Vec<(TopicId, Vec<PartitionData<'static>>)> = Vec::new();
    for (one, altered) in asked.iter().zip(altered) {
        let result = match altered {
            Ok(partition) => PartitionData {
                partition_index: one.index.0,
                error_code: ErrorCode::None.code(),
                leader_id: partition.leader_id().0,
                leader_epoch: partition.leader_epoch.0,
                isr: partition.isr.iter().map(|replica| replica.0).collect(),
                leader_recovery_state: partition.recovery.code(),
                partition_epoch: partition.partition_epoch,
            },
            Err(code) => {
                PartitionData { partition_index: one.index.0, error_code: code.code(), ..PartitionData::default() }
            }
        };
        match topics.last_mut() {
            Some((topic, partitions)) if *topic == one.topic => partitions.push(result),
            _ => topics.push((one.topic, vec![result])),
        }
    }
    let topics =
        topics.into_iter().map(|(topic, partitions)| TopicData { topic_id: topic.0, partitions: partitions.into() });
    AlterPartitionResponse { throttle_time_ms, error_code: ErrorCode::None.code(), topics: topics.collect() }
}
