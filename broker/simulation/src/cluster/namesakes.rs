//! Checks that an offset never applies to another topic than the one it was committed for. A topic is recreated again and
//! again, while a group commits offsets for it by name: plainly, with a retention time, and in transactions.

use std::collections::BTreeMap;

use ottla_vocabulary::TopicId;
use ottla_wire::create_topics_request::CreatableTopic;
use ottla_wire::offset_commit_request::{OffsetCommitRequestPartition, OffsetCommitRequestTopic};
use ottla_wire::offset_fetch_request::OffsetFetchRequestTopic;
use ottla_wire::txn_offset_commit_request::{TxnOffsetCommitRequestPartition, TxnOffsetCommitRequestTopic};
use ottla_wire::{
    AddOffsetsToTxnRequest, CreateTopicsRequest, DeleteTopicsRequest, EndTxnRequest, InitProducerIdRequest,
    InitProducerIdResponse, Message, OffsetCommitRequest, OffsetFetchRequest, OffsetFetchResponse,
    TxnOffsetCommitRequest,
};

use super::groups::{OF_GROUP, OF_TRANSACTION, coordinator};
use super::{Cluster, Layout};
use crate::broken;
use crate::model::Kept;
use crate::random::Random;

/// The name of the topics, of the group and of the transactional id.
const NAME: &str = "seasons";

/// The time that a client waits for a response.
const WAIT_MS: u64 = 300;

/// The workload, and the topic that each of its offsets belongs to.
pub(super) struct Namesakes {
    replicas: i16,
    random: Random,
    /// Every commit has a new offset.
    last_offset: i64,
    /// A commit is missing here if the coordinator's topic changed meanwhile, or if it did not respond.
    topics: BTreeMap<i64, TopicId>,
    /// The lookups for which the last known commit was one of an earlier topic.
    pub(super) outlived: u64,
}

impl Namesakes {
    pub(super) fn new(layout: Layout, random: Random) -> Namesakes {
        Namesakes {
            replicas: layout.brokers.min(3) as i16,
            random,
            last_offset: 0,
            topics: BTreeMap::new(),
            outlived: 0,
        }
    }

    /// Takes one random action through a broker, or none.
    pub(super) fn step(&mut self, cluster: &mut Cluster, asked: usize) -> Kept {
        match self.random.below(20) {
            0 | 1 => self.recreate(cluster, asked),
            2 | 3 => self.commit(cluster, asked),
            4 | 5 => self.commit_in_transaction(cluster, asked),
            6..10 => self.check(cluster, asked),
            _ => Ok(()),
        }
    }

    /// Fetches the group's offset, which must not be that of an earlier topic.
    pub(super) fn check(&mut self, cluster: &mut Cluster, asked: usize) -> Kept {
        let Some(broker) = coordinator(cluster, asked, OF_GROUP, NAME, WAIT_MS)? else { return Ok(()) };
        let topic = OffsetFetchRequestTopic { name: NAME.into(), partition_indexes: vec![0].into() };
        let request =
            OffsetFetchRequest { group_id: NAME.into(), topics: Some(vec![topic].into()), ..Default::default() };
        let Some((bytes, topic)) = ask_about_one_topic(cluster, broker, &request, 7)? else { return Ok(()) };
        let response: OffsetFetchResponse<'_> = cluster.read(&bytes, 7)?;
        let reported = response.topics.iter().next().and_then(|topic| topic.partitions.iter().next());
        let Some(reported) = reported.filter(|reported| reported.error_code == 0) else { return Ok(()) };
        let offset = reported.committed_offset;
        // A coordinator whose metadata lags may hold an offset of a later topic, but not of an earlier one.
        let is_deleted = |id: &&TopicId| {
            **id != topic && cluster.newest_image().is_some_and(|image| image.topics.get(**id).is_none())
        };
        let is_current = cluster.newest_image().is_some_and(|image| image.topics.get(topic).is_some());
        if let Some(other) = self.topics.get(&offset).filter(is_deleted).filter(|_| is_current) {
            broken!(
                "node {} returns offset {offset} for topic {topic:?}, and it was committed for {other:?}",
                broker + 1
            );
        }
        self.outlived += u64::from(is_current && self.topics.values().next_back().filter(is_deleted).is_some());
        Ok(())
    }

    fn recreate(&self, cluster: &mut Cluster, asked: usize) -> Kept {
        let deletion =
            DeleteTopicsRequest { topic_names: vec![NAME.into()].into(), timeout_ms: 1000, ..Default::default() };
        cluster.ask(asked, &deletion, 5, WAIT_MS)?;
        let topic = CreatableTopic {
            name: NAME.into(),
            num_partitions: 1,
            replication_factor: self.replicas - 1,
            ..Default::default()
        };
        let creation = CreateTopicsRequest { topics: vec![topic].into(), timeout_ms: 1000, validate_only: false };
        cluster.ask(asked, &creation, 7, WAIT_MS).map(drop)
    }

    fn commit(&mut self, cluster: &mut Cluster, asked: usize) -> Kept {
        let Some(broker) = coordinator(cluster, asked, OF_GROUP, NAME, WAIT_MS)? else { return Ok(()) };
        let partition = OffsetCommitRequestPartition { committed_offset: self.last_offset + 1, ..Default::default() };
        let topic =
            OffsetCommitRequestTopic { name: NAME.into(), partitions: vec![partition].into(), ..Default::default() };
        let (version, retention_time_ms) = if self.random.percent(50) { (4, 1 << 40) } else { (9, -1) };
        let request = OffsetCommitRequest {
            group_id: NAME.into(),
            retention_time_ms,
            topics: vec![topic].into(),
            ..Default::default()
        };
        self.send_commit(cluster, broker, &request, version)
    }

    /// Runs a transaction with one offset. Its errors are ignored, because they only prevent the commit.
    fn commit_in_transaction(&mut self, cluster: &mut Cluster, asked: usize) -> Kept {
        let coordinators = coordinator(cluster, asked, OF_GROUP, NAME, WAIT_MS)?.zip(coordinator(
            cluster,
            asked,
            OF_TRANSACTION,
            NAME,
            WAIT_MS,
        )?);
        let Some((of_group, of_transaction)) = coordinators else { return Ok(()) };
        let init = InitProducerIdRequest {
            transactional_id: Some(NAME.into()),
            transaction_timeout_ms: 10_000,
            ..Default::default()
        };
        let Some(bytes) = cluster.ask(of_transaction, &init, 4, WAIT_MS)? else { return Ok(()) };
        let InitProducerIdResponse { error_code: 0, producer_id, producer_epoch, .. } = cluster.read(&bytes, 4)? else {
            return Ok(());
        };
        let add = AddOffsetsToTxnRequest {
            transactional_id: NAME.into(),
            producer_id,
            producer_epoch,
            group_id: NAME.into(),
        };
        cluster.ask(of_transaction, &add, 3, WAIT_MS)?;
        let partition =
            TxnOffsetCommitRequestPartition { committed_offset: self.last_offset + 1, ..Default::default() };
        let topic =
            TxnOffsetCommitRequestTopic { name: NAME.into(), partitions: vec![partition].into(), ..Default::default() };
        let request = TxnOffsetCommitRequest {
            transactional_id: NAME.into(),
            group_id: NAME.into(),
            producer_id,
            producer_epoch,
            topics: vec![topic].into(),
            ..Default::default()
        };
        self.send_commit(cluster, of_group, &request, 4)?;
        if self.random.percent(30) {
            self.recreate(cluster, asked)?;
        }
        let end = EndTxnRequest { transactional_id: NAME.into(), producer_id, producer_epoch, committed: true };
        cluster.ask(of_transaction, &end, 4, WAIT_MS).map(drop)
    }

    /// Sends a request that commits the next offset.
    fn send_commit<'a>(
        &mut self,
        cluster: &mut Cluster,
        broker: usize,
        request: &impl Message<'a>,
        version: i16,
    ) -> Kept {
        self.last_offset += 1;
        let answered = ask_about_one_topic(cluster, broker, request, version)?;
        self.topics.extend(answered.map(|(_, topic)| (self.last_offset, topic)));
        Ok(())
    }
}

/// Returns a broker's response and its id of the topic, unless that id changes meanwhile.
fn ask_about_one_topic<'a>(
    cluster: &mut Cluster,
    broker: usize,
    request: &impl Message<'a>,
    version: i16,
) -> Kept<Option<(Vec<u8>, TopicId)>> {
    let id = |cluster: &Cluster| Some(cluster.image(broker)?.topics.by_text(NAME)?.id);
    let before = id(cluster);
    let response = cluster.ask(broker, request, version, WAIT_MS)?;
    Ok(response.zip(before.filter(|_| before == id(cluster))))
}
