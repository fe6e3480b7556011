//! A share group that works off the ledger's topic. A record whose acknowledgement was confirmed never returns, and in
//! the end every record has been accepted or has a dead letter.

use std::collections::{BTreeMap, BTreeSet};

use ottla_records::{Decompressor, Record, batches};
use ottla_vocabulary::{Duration, LeaderEpoch, PartitionIndex, TopicId};
use ottla_wire::create_topics_request::{CreatableTopic, CreatableTopicConfig};
use ottla_wire::incremental_alter_configs_request::{AlterConfigsResource, AlterableConfig};
use ottla_wire::initialize_share_group_state_request::{InitializeStateData, PartitionData};
use ottla_wire::share_acknowledge_request::{AcknowledgePartition, AcknowledgeTopic, AcknowledgementBatch};
use ottla_wire::{
    CreateTopicsRequest, FetchRequest, FetchResponse, IncrementalAlterConfigsRequest, InitializeShareGroupStateRequest,
    Records, ShareAcknowledgeRequest, ShareAcknowledgeResponse, ShareFetchRequest, ShareFetchResponse, fetch_request,
    share_fetch_request,
};

use super::Cluster;
use super::records::{Ledger, PARTITIONS, TOPIC};
use crate::broken;
use crate::model::Kept;
use crate::random::Random;

const GROUP: &str = "workers";
const STATES: &str = "__share_group_state";
const DEAD_LETTERS: &str = "dlq.workers";

const ACCEPT: i8 = 1;
const RELEASE: i8 = 2;
const REJECT: i8 = 3;

/// A partition and an offset.
type At = (i32, i64);

/// The acknowledgements that the group's members have sent.
#[derive(Debug)]
pub(super) struct Workers {
    random: Random,
    /// The records that a member has accepted, whether or not that was confirmed.
    accepted: BTreeSet<At>,
    /// The records that were accepted or rejected for sure, with the epoch of the leader that confirmed it.
    pub(super) confirmed: BTreeMap<At, LeaderEpoch>,
}

impl Workers {
    /// Creates the group's topics, settings and state on a healthy cluster. The audit fails if one of them is missing.
    pub(super) fn begin(cluster: &mut Cluster, asked: usize, replicas: i16, random: Random) -> Kept<Workers> {
        let configs = [("min.insync.replicas", "2"), ("errors.deadletterqueue.group.enable", "true")];
        let configs =
            configs.map(|(name, value)| CreatableTopicConfig { name: name.into(), value: Some(value.into()) });
        let topics = [STATES, DEAD_LETTERS].map(|name| CreatableTopic {
            name: name.into(),
            num_partitions: 1,
            replication_factor: replicas,
            configs: configs.to_vec().into(),
            ..Default::default()
        });
        cluster.ask(
            asked,
            &CreateTopicsRequest { topics: topics.to_vec().into(), timeout_ms: 5000, validate_only: false },
            7,
            6000,
        )?;
        let configs = [
            ("errors.deadletterqueue.topic.name", DEAD_LETTERS),
            ("errors.deadletterqueue.copy.record.enable", "true"),
        ];
        let configs = configs.map(|(name, value)| AlterableConfig {
            name: name.into(),
            config_operation: 0,
            value: Some(value.into()),
        });
        let resource =
            AlterConfigsResource { resource_type: 32, resource_name: GROUP.into(), configs: configs.to_vec().into() };
        cluster.ask(
            asked,
            &IncrementalAlterConfigsRequest { resources: vec![resource].into(), validate_only: false },
            1,
            5000,
        )?;
        cluster.pass(2000)?;
        let [Some((coordinator, _)), Some((_, topic_id))] =
            [STATES, TOPIC].map(|topic| Ledger::leader_of(cluster, asked, topic, 0))
        else {
            broken!("a new cluster has no share coordinator");
        };
        let partitions = (0..PARTITIONS).map(|partition| PartitionData { partition, state_epoch: 1, start_offset: 0 });
        let topics = vec![InitializeStateData { topic_id, partitions: partitions.collect() }].into();
        cluster.ask(coordinator, &InitializeShareGroupStateRequest { group_id: GROUP.into(), topics }, 0, 5000)?;
        Ok(Workers { random, accepted: BTreeSet::new(), confirmed: BTreeMap::new() })
    }

    /// Lets a member open a session, acquire a few records, and usually acknowledge them.
    pub(super) fn step(&mut self, cluster: &mut Cluster, asked: usize, partition_index: i32) -> Kept {
        let Some((leader, topic_id)) = Ledger::leader_of(cluster, asked, TOPIC, partition_index) else { return Ok(()) };
        let epoch = |cluster: &Cluster| {
            let known =
                cluster.node(leader)?.replicas.partition_metrics(TopicId(topic_id), PartitionIndex(partition_index))?;
            Some(known.leader_epoch)
        };
        let partitions = vec![share_fetch_request::FetchPartition { partition_index, ..Default::default() }].into();
        let fetch = ShareFetchRequest {
            group_id: Some(GROUP.into()),
            member_id: Some(self.random.below(3).to_string().into()),
            max_wait_ms: 200,
            max_records: 1 + self.random.below(12) as i32,
            share_acquire_mode: self.random.below(2) as i8,
            topics: vec![share_fetch_request::FetchTopic { topic_id, partitions }].into(),
            ..Default::default()
        };
        let (Some(delivering), Some(bytes)) = (epoch(cluster), cluster.ask(leader, &fetch, 2, 500)?) else {
            return Ok(());
        };
        let response: ShareFetchResponse<'_> = cluster.read(&bytes, 2)?;
        let Some(data) = response.responses.iter().next().and_then(|topic| topic.partitions.iter().next()) else {
            return Ok(());
        };
        let mut verdicts = Vec::new();
        for offset in data.acquired_records.iter().flat_map(|range| range.first_offset..=range.last_offset) {
            // A deposed leader that does not know it yet delivers old records, as in Kafka.
            if self.confirmed.get(&(partition_index, offset)).is_some_and(|confirming| *confirming <= delivering) {
                broken!(
                    "node {} delivers offset {offset} of partition {partition_index} after it was acknowledged",
                    leader + 1
                );
            }
            verdicts.push(((partition_index, offset), [ACCEPT, ACCEPT, RELEASE, REJECT][self.random.index(4)]));
        }
        if verdicts.is_empty() || self.random.percent(10) {
            return Ok(());
        }
        let batches = verdicts.iter().map(|&((_, offset), verdict)| AcknowledgementBatch {
            first_offset: offset,
            last_offset: offset,
            acknowledge_types: vec![verdict].into(),
        });
        let partitions =
            vec![AcknowledgePartition { partition_index, acknowledgement_batches: batches.collect() }].into();
        let request = ShareAcknowledgeRequest {
            group_id: fetch.group_id,
            member_id: fetch.member_id,
            share_session_epoch: if self.random.percent(50) { 1 } else { -1 },
            is_renew_ack: false,
            topics: vec![AcknowledgeTopic { topic_id, partitions }].into(),
        };
        self.accepted.extend(verdicts.iter().filter(|(_, verdict)| *verdict == ACCEPT).map(|(at, _)| at));
        let (Some(bytes), Some(confirming)) = (cluster.ask(leader, &request, 2, 1000)?, epoch(cluster)) else {
            return Ok(());
        };
        let response: ShareAcknowledgeResponse<'_> = cluster.read(&bytes, 2)?;
        if response.responses.iter().any(|topic| topic.partitions.iter().any(|partition| partition.error_code == 0)) {
            self.confirmed
                .extend(verdicts.iter().filter(|(_, verdict)| *verdict != RELEASE).map(|(at, _)| (*at, confirming)));
        }
        Ok(())
    }

    /// Works off the rest on a healed cluster.
    pub(super) fn audit(&mut self, cluster: &mut Cluster, asked: usize) -> Kept {
        // A letter waits while its broker's clock is more than `message.timestamp.after.max.ms` ahead of the topic's leader.
        (0..cluster.len()).for_each(|place| cluster.set_clock(place, 0));
        let until = cluster.now().instant + Duration::from_secs(300);
        for partition in 0..PARTITIONS {
            loop {
                let mut missing = BTreeSet::new();
                let is_read =
                    read(cluster, asked, TOPIC, partition, |record| _ = missing.insert((partition, record.offset.0)))?;
                missing.retain(|at| !self.accepted.contains(at));
                read(cluster, asked, DEAD_LETTERS, 0, |letter| _ = origin(letter).map(|at| missing.remove(&at)))?;
                if is_read && missing.is_empty() {
                    break;
                } else if until <= cluster.now().instant {
                    broken!("the records at {missing:?} were neither accepted nor sent to the dead letter topic");
                }
                (0..5).try_for_each(|_| self.step(cluster, asked, partition))?;
                cluster.pass(200)?;
            }
        }
        Ok(())
    }
}

fn origin(letter: &Record<'_>) -> Option<At> {
    let header = |name: &[u8]| std::str::from_utf8(letter.headers.last(name)?.value?).ok();
    Some((header(b"__dlq.errors.partition")?.parse().ok()?, header(b"__dlq.errors.offset")?.parse().ok()?))
}

/// Visits the records of a partition, and returns whether it reached the end.
fn read(
    cluster: &mut Cluster,
    asked: usize,
    topic: &str,
    partition: i32,
    mut visit: impl FnMut(&Record<'_>),
) -> Kept<bool> {
    let Some((leader, topic_id)) = Ledger::leader_of(cluster, asked, topic, partition) else { return Ok(false) };
    let (mut fetch_offset, mut decompressor) = (0, Decompressor::new());
    loop {
        let wanted = fetch_request::FetchPartition {
            partition,
            fetch_offset,
            partition_max_bytes: 1 << 20,
            ..Default::default()
        };
        let topics =
            vec![fetch_request::FetchTopic { topic_id, partitions: vec![wanted].into(), ..Default::default() }].into();
        let Some(bytes) = cluster.ask(leader, &FetchRequest { topics, ..Default::default() }, 17, 1000)? else {
            return Ok(false);
        };
        let response: FetchResponse<'_> = cluster.read(&bytes, 17)?;
        let Some(data) = response.responses.iter().next().and_then(|topic| topic.partitions.iter().next()) else {
            return Ok(false);
        };
        let Some(Records::Bytes(records @ [_, ..])) = data.records else {
            return Ok(data.high_watermark == fetch_offset);
        };
        for batch in batches(records) {
            let Ok(batch) = batch else { broken!("a batch of {topic} is damaged") };
            batch.records(&mut decompressor, 1 << 20).into_iter().flatten().flatten().for_each(|record| visit(&record));
            fetch_offset = batch.header().next_offset().0;
        }
    }
}
