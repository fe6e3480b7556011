//! Sends AlterPartition requests when the in-sync replicas of partitions led here change.
//!
//! [`crate::partition`] decides which replicas are in sync; this module batches the changes of all partitions.

use std::sync::Arc;

use ottla_controller::{Controller, ControllerThread};
use ottla_metadata::decide::alter_partition::{Altered, InSync};
use ottla_metadata::image::{LeaderRecovery, Partition as Described};
use ottla_peers::{PeerAnswer, PeerError, accepted};
use ottla_vocabulary::{BrokerEpoch, Duration, LeaderEpoch, NodeId, PartitionIndex, TopicId};
use ottla_waiting::LogLimit;
use ottla_wire::alter_partition_request::{BrokerState, PartitionData, TopicData};
use ottla_wire::{AlterPartitionRequest, AlterPartitionResponse, ErrorCode};

use crate::agenda::{Chore, visit};
use crate::counts::BrokerCount;
use crate::partition::Partition;
use crate::replicas::Replicas;

/// How often followers are checked. A follower that has caught up joins the ISR at most this much later.
const INTERVAL: Duration = Duration::from_millis(500);

/// The limit for a node's lines about lagging followers. One slow broker lags in all of its partitions at once.
pub(crate) type LagLog = LogLimit<200>;

impl Replicas {
    /// Sends ISR changes to the controller until the task is dropped.
    pub async fn keep_in_sync(self: Arc<Self>, controller: Arc<ControllerThread>) {
        let lag_log = LagLog::default();
        loop {
            self.env.disks.sleep(INTERVAL).await;
            let Some(epoch) = self.env.view.broker_epoch() else { continue };
            let listed = self.directories.iter().flat_map(|directory| directory.agenda.take(Chore::InSync));
            let (partitions, asked) = visit(listed.collect(), |listed| self.proposals(listed, &lag_log));
            if !asked.is_empty() {
                self.propose(&controller, epoch, partitions, asked).await;
            }
        }
    }

    fn proposals(
        &self,
        listed: Vec<(TopicId, Arc<Partition>)>,
        lag_log: &LagLog,
    ) -> (Vec<Arc<Partition>>, Vec<InSync>) {
        let image = self.env.view.image();
        let lag_max = self.env.view.config().replication.lag_max;
        let proposed = listed.into_iter().filter_map(|(topic, partition)| {
            let is_eligible = |node: NodeId, epoch: Option<BrokerEpoch>| {
                let broker = image.cluster.broker(node).filter(|broker| broker.is_active());
                // A replica in a failed directory no longer fetches, but its last fetch may have been at the log end.
                let described = image.topics.partition(topic, partition.index());
                let directory = described.and_then(|described| described.directory_of(node));
                broker.is_some_and(|broker| {
                    epoch.is_none_or(|epoch| epoch == broker.epoch)
                        && directory.is_none_or(|id| broker.has_online_directory(id))
                })
            };
            let proposed = partition.propose(&self.env.disks, topic, lag_max, lag_log, is_eligible)?;
            Some((partition, proposed))
        });
        proposed.unzip()
    }

    async fn propose(
        &self,
        controller: &Arc<ControllerThread>,
        epoch: BrokerEpoch,
        partitions: Vec<Arc<Partition>>,
        asked: Vec<InSync>,
    ) {
        let changes: Vec<_> =
            partitions.iter().zip(&asked).map(|(partition, asked)| partition.count_isr_change(asked)).collect();
        let own = self.env.node_id();
        let (request, deciding) = (request(own, epoch, &asked), asked.clone());
        let decide = move |controller: &mut Controller, config: &_, _: &_, now| {
            controller.alter_partitions(config, (own, epoch), &deciding, now)
        };
        let altered = controller.call_active(request, decide, |answer| read(answer, &asked)).await;
        let altered = altered.unwrap_or_else(|code| vec![Err(code); partitions.len()]);
        for ((removed, added), altered) in changes.into_iter().zip(&altered) {
            if altered.is_ok() {
                // Kafka removes all lagging replicas with one request, but adds one at a time.
                self.counts.add(BrokerCount::IsrShrinks, removed.min(1));
                self.counts.add(BrokerCount::IsrExpands, added);
            } else {
                self.counts.add(BrokerCount::FailedIsrUpdates, 1);
            }
        }
        let changed = altered.iter().filter(|altered| altered.is_ok()).count();
        tracing::info!(partitions = changed, refused = altered.len() - changed, "sent ISR changes to the controller");
        for ((partition, asked), altered) in partitions.iter().zip(&asked).zip(altered) {
            let members: Vec<i32> = asked.isr.iter().map(|(node, _)| node.0).collect();
            tracing::debug!(partition = %partition.name, ?members, answer = ?altered.as_ref().map(|_| ()), "in sync");
            partition.on_altered(&self.env.disks, &altered);
        }
        self.moves.on_partition_changed();
    }
}

fn request(own: NodeId, epoch: BrokerEpoch, asked: &[InSync]) -> AlterPartitionRequest<'static> {
    let topics = asked.iter().map(|one| {
        let state = |(node, epoch): &(NodeId, Option<BrokerEpoch>)| BrokerState {
            broker_id: node.0,
            broker_epoch: epoch.map_or(-1, |epoch| epoch.0),
        };
        let partition = PartitionData {
            partition_index: one.index.0,
            leader_epoch: one.leader_epoch.0,
            new_isr_with_epochs: one.isr.iter().map(state).collect(),
            leader_recovery_state: one.recovery.code(),
            partition_epoch: one.partition_epoch,
            ..PartitionData::default()
        };
        TopicData { topic_id: one.topic.0, partitions: vec![partition].into() }
    });
    AlterPartitionRequest { broker_id: own.0, broker_epoch: epoch.0, topics: topics.collect() }
}

/// Decodes a response into one result per proposal, in order.
fn read(answer: &PeerAnswer, asked: &[InSync]) -> Result<Result<Vec<Altered>, ErrorCode>, PeerError> {
    let response: AlterPartitionResponse<'_> = answer.read()?;
    if let Err(code) = accepted(response.error_code) {
        return Ok(Err(code));
    }
    let mut received = std::collections::BTreeMap::new();
    for topic in &response.topics {
        for one in &topic.partitions {
            let described = Described {
                isr: one.isr.iter().map(NodeId).collect(),
                leader: Some(NodeId(one.leader_id)).filter(|leader| 0 <= leader.0),
                leader_epoch: LeaderEpoch(one.leader_epoch),
                partition_epoch: one.partition_epoch,
                recovery: LeaderRecovery::from_code(one.leader_recovery_state).unwrap_or_default(),
                ..Described::default()
            };
            let key = (TopicId(topic.topic_id), PartitionIndex(one.partition_index));
            received.insert(key, accepted(one.error_code).map(|()| described));
        }
    }
    let answer =
        |one: &InSync| received.get(&(one.topic, one.index)).cloned().unwrap_or(Err(ErrorCode::NetworkException));
    Ok(Ok(asked.iter().map(answer).collect()))
}
