//! The topics of the loads. Partition `n` of each is led by the broker at place `n % 3`.

use anyhow::{Context, Result, bail, ensure};
use ottla_test_clients::Peer;
use ottla_test_cluster::questions::{self, Acks};
use ottla_test_cluster::{TIMEOUT, until};
use ottla_wire::alter_client_quotas_request::{EntityData, EntryData, OpData};
use ottla_wire::create_topics_request::{CreatableReplicaAssignment, CreatableTopic, CreatableTopicConfig};
use ottla_wire::*;

use crate::client::batch;
use crate::pods::{BROKERS, FROZEN_BROKER, Pods};

pub(crate) const MODEST: &str = "modest";
pub(crate) const OLD: &str = "old";
pub(crate) const SLOW: &str = "slow";
pub(crate) const FROZEN: &str = "frozen";
pub(crate) const PAIRS: &str = "pairs";
pub(crate) const KEYS: &str = "keys";
pub(crate) const BOMBS: &str = "bombs";
pub(crate) const PAIRS_PARTITIONS: usize = 150;
/// Kafka creates fewer than 10,000 partitions at a time, so the idle ones are spread over this many topics.
pub(crate) const IDLE_TOPICS: usize = 5;

const SHORT_LIVED: &[(&str, &str)] =
    &[("retention.bytes", "100000000"), ("segment.bytes", "50000000"), ("file.delete.delay.ms", "1000")];
const COMPACTED: &[(&str, &str)] =
    &[("cleanup.policy", "compact"), ("segment.ms", "5000"), ("min.cleanable.dirty.ratio", "0.01")];

pub(crate) fn create_all(pods: &mut Pods, idle_partitions: usize) -> Result<()> {
    create(pods, MODEST, 3, replicas(3), &[("min.insync.replicas", "2")])?;
    // The offsets topic must get no replica on the broker that will be frozen.
    until("the offsets topic exists", || {
        let mut peer = pods.connect(0)?;
        let answer = peer.ask(&FindCoordinatorRequest { key: "any".into(), ..Default::default() }, 3)?;
        Ok((peer.read::<FindCoordinatorResponse<'_>>(&answer).error_code == 0).then_some(()))
    })?;
    pods.start(FROZEN_BROKER)?;
    create(pods, OLD, 3, replicas(1), &[])?;
    create(pods, SLOW, 3, replicas(3), SHORT_LIVED)?;
    create(pods, FROZEN, 3, |partition| vec![BROKERS[partition], FROZEN_BROKER], SHORT_LIVED)?;
    create(pods, PAIRS, PAIRS_PARTITIONS, replicas(3), &[])?;
    create(pods, KEYS, 3, replicas(1), COMPACTED)?;
    create(pods, BOMBS, 3, replicas(1), COMPACTED)?;
    for number in 0..IDLE_TOPICS {
        create(pods, &format!("idle-{number}"), idle_partitions / IDLE_TOPICS, replicas(1), &[])?;
    }
    let large = batch(Default::default(), [0], &vec![7; 1_000_000])?;
    for place in 0..3 {
        let mut peer = pods.connect(place)?;
        until("the coordinators have loaded", || {
            let answer = peer.ask(&ListGroupsRequest::default(), 3)?;
            Ok((peer.read::<ListGroupsResponse<'_>>(&answer).error_code == 0).then_some(()))
        })?;
        until("50 MB are written", || {
            Ok((50 <= questions::produce(&mut peer, OLD, place, Acks::All, &large)?.1).then_some(()))
        })?;
    }
    Ok(())
}

/// Adds replicated partitions almost up to their limit, and then quotas until they are refused.
pub(crate) fn fill_metadata(pods: &Pods) -> Result<()> {
    let reserved = || pods.cluster.metric(BROKERS[0], "ottla_memory_reserved_bytes{part=\"partitions\"}");
    let mut names = (0..).map(|number| format!("filler-{number}"));
    while reserved()? < 0.39 * (pods.setup.limit_mib << 20) as f64 {
        create(pods, &names.next().expect("it has no end"), 150, replicas(3), &[])?;
    }
    let mut peer = pods.connect(0)?;
    for name in names.take(1000) {
        let user = EntityData { entity_type: "user".into(), entity_name: Some(format!("{name:30000}").into()) };
        let rate = OpData { key: "producer_byte_rate".into(), value: 1.0, remove: false };
        let entries = vec![EntryData { entity: vec![user].into(), ops: vec![rate].into() }].into();
        let answer = peer.ask(&AlterClientQuotasRequest { entries, validate_only: false }, 1)?;
        let results = peer.read::<AlterClientQuotasResponse<'_>>(&answer).entries;
        if results.iter().any(|result| result.error_code == ErrorCode::PolicyViolation.code()) {
            return Ok(());
        }
    }
    bail!("no quota was refused")
}

fn replicas(count: usize) -> impl Fn(usize) -> Vec<i32> {
    move |partition| Vec::from_iter((0..count).map(|n| BROKERS[(partition + n) % 3]))
}

fn create(
    pods: &Pods,
    name: &str,
    partitions: usize,
    replicas: impl Fn(usize) -> Vec<i32>,
    configs: &[(&str, &str)],
) -> Result<()> {
    let assigned =
        |index| CreatableReplicaAssignment { partition_index: index as i32, broker_ids: replicas(index).into() };
    let configs =
        configs.iter().map(|&(name, value)| CreatableTopicConfig { name: name.into(), value: Some(value.into()) });
    let topic = CreatableTopic {
        name: name.into(),
        num_partitions: -1,
        replication_factor: -1,
        assignments: (0..partitions).map(assigned).collect(),
        configs: configs.collect(),
    };
    let request = CreateTopicsRequest {
        topics: vec![topic].into(),
        timeout_ms: TIMEOUT.as_millis() as i32,
        validate_only: false,
    };
    until(&format!("{name} is created"), || {
        let mut peer = pods.connect(0)?;
        let answer = peer.ask(&request, 5)?;
        let made = peer.read::<CreateTopicsResponse<'_>>(&answer).topics.iter().next().context("find the topic")?;
        let code = ErrorCode::from_code(made.error_code);
        ensure!(matches!(code, ErrorCode::None | ErrorCode::TopicAlreadyExists), "{code}: {:?}", made.error_message);
        Ok(Some(()))
    })?;
    for partition in partitions - 3..partitions {
        until(&format!("{name} is open"), || end_offset(&mut pods.connect(partition % 3)?, name, partition).map(Some))?;
    }
    Ok(())
}

/// Returns the request for the metadata of the modest user's topic.
pub(crate) fn metadata() -> MetadataRequest<'static> {
    let topic = metadata_request::MetadataRequestTopic { name: Some(MODEST.into()), ..Default::default() };
    MetadataRequest { topics: Some(vec![topic].into()), ..Default::default() }
}

pub(crate) fn end_offset(leader: &mut Peer, topic: &str, partition: usize) -> Result<i64> {
    let partition = list_offsets_request::ListOffsetsPartition {
        partition_index: partition as i32,
        timestamp: -1,
        ..Default::default()
    };
    let topic = list_offsets_request::ListOffsetsTopic { name: topic.into(), partitions: vec![partition].into() };
    let answer =
        leader.ask(&ListOffsetsRequest { replica_id: -1, topics: vec![topic].into(), ..Default::default() }, 6)?;
    let topic = leader.read::<ListOffsetsResponse<'_>>(&answer).topics.iter().next().context("find the topic")?;
    let found = topic.partitions.iter().next().context("find the partition")?;
    ensure!(found.error_code == 0, "{}", ErrorCode::from_code(found.error_code));
    Ok(found.offset)
}
