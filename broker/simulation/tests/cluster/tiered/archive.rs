//! A cluster with one tiered partition, and a client that remembers what was acknowledged.

use std::collections::BTreeMap;

use ottla_records::{BatchBuilder, BatchOptions, Decompressor, batches, import};
use ottla_simulation::cluster::{Cluster, Layout, THREE};
use ottla_simulation::store::SimulatedStore;
use ottla_vocabulary::{Offset, PartitionIndex, Timestamp};
use ottla_wire::create_topics_request::{CreatableReplicaAssignment, CreatableTopic, CreatableTopicConfig};
use ottla_wire::delete_records_request::{DeleteRecordsPartition, DeleteRecordsTopic};
use ottla_wire::fetch_request::{FetchPartition, FetchTopic};
use ottla_wire::incremental_alter_configs_request::{AlterConfigsResource, AlterableConfig};
use ottla_wire::list_offsets_request::{ListOffsetsPartition, ListOffsetsTopic};
use ottla_wire::produce_request::{PartitionProduceData, TopicProduceData};
use ottla_wire::*;

pub(super) const TOPIC: &str = "archive";
/// The places of the brokers. The controller is at 0.
pub(super) const BROKERS: [usize; 3] = [1, 2, 3];
pub(super) const EARLIEST: i64 = -2;
pub(super) const EARLIEST_LOCAL: i64 = -4;

const PROPERTIES: &str = "remote.log.storage.system.enable=true\nrsm.config.storage.backend.class=FileSystemStorage\n\
    rsm.config.storage.root=/unused\nrsm.config.chunk.size=300\nrsm.config.fetch.chunk.cache.size=3000\n\
    remote.log.manager.task.interval.ms=500\nlog.initial.task.delay.ms=1\nlog.retention.check.interval.ms=1000\n\
    broker.session.timeout.ms=3000\nbroker.heartbeat.interval.ms=500\nauto.leader.rebalance.enable=false\n";
const CONFIGS: &str =
    "remote.storage.enable=true internal.segment.bytes=800 local.retention.bytes=900 file.delete.delay.ms=0";

/// Records by offset. Each has a timestamp of its own, which identifies it.
pub(super) type Times = BTreeMap<i64, i64>;

pub(super) struct Archive {
    pub(super) cluster: Cluster,
    pub(super) store: SimulatedStore,
    pub(super) acknowledged: Times,
    /// The topic that is written and read.
    pub(super) topic: &'static str,
    /// The key of new records. With one, the log may have gaps.
    pub(super) key: Option<&'static [u8]>,
    /// The value of new records.
    pub(super) value: Option<&'static [u8]>,
    /// The lowest timestamp of new records. At first, they are about 1,000 seconds old.
    pub(super) time: i64,
    count: i64,
}

fn pairs(text: &str) -> impl Iterator<Item = (&str, &str)> {
    text.split(' ').filter_map(|pair| pair.split_once('='))
}

impl Archive {
    /// Starts with an empty partition that the first broker leads.
    pub(super) fn start(seed: u64, configs: &str, properties: &str) -> Archive {
        let mut cluster = Cluster::new(Layout { controllers: 1, is_combined: false, ..THREE }, seed);
        let store = SimulatedStore::new(seed);
        cluster.attach(&store);
        (0..4).for_each(|place| cluster.configure(place, &format!("{PROPERTIES}{properties}")));
        cluster.start_all();
        assert!(cluster.until(30_000, |cluster| (0..4).all(|place| cluster.serves(place))).unwrap());
        let mut archive = Archive {
            cluster,
            store,
            acknowledged: Times::new(),
            topic: TOPIC,
            key: None,
            value: Some(b"a record"),
            time: 1_699_999_000_000,
            count: 0,
        };
        archive.create(TOPIC, &format!("{CONFIGS} {configs}"));
        archive
    }

    pub(super) fn create(&mut self, name: &str, configs: &str) {
        let topic = CreatableTopic {
            name: name.into(),
            num_partitions: -1,
            replication_factor: -1,
            assignments: vec![CreatableReplicaAssignment { partition_index: 0, broker_ids: vec![2, 3, 4].into() }]
                .into(),
            configs: pairs(configs)
                .map(|(name, value)| CreatableTopicConfig { name: name.into(), value: Some(value.into()) })
                .collect(),
        };
        let request = CreateTopicsRequest { topics: vec![topic].into(), timeout_ms: 5000, validate_only: false };
        let bytes = self.cluster.ask(1, &request, 7, 6000).unwrap().unwrap();
        let response: CreateTopicsResponse<'_> = self.cluster.read(&bytes, 7).unwrap();
        assert!(response.topics.iter().all(|topic| topic.error_code == 0), "{response:?}");
        self.pass(1000);
    }

    pub(super) fn pass(&mut self, millis: u64) {
        self.cluster.pass(millis).unwrap();
    }

    pub(super) fn described(&self) -> ottla_metadata::image::Partition {
        let image = self.cluster.image(0).unwrap();
        (**image.topics.by_text(TOPIC).unwrap().partition(PartitionIndex(0)).unwrap()).clone()
    }

    pub(super) fn leader(&self) -> Option<usize> {
        self.described().leader.map(|leader| leader.0 as usize - 1)
    }

    #[track_caller]
    pub(super) fn until(&mut self, mut test: impl FnMut(&mut Archive) -> bool) {
        let holds = (0..800).any(|_| {
            self.pass(500);
            test(self)
        });
        assert!(holds, "{:?}", self.described());
    }

    /// Starts all brokers, and waits until they are in sync and have had time to offload.
    pub(super) fn settle(&mut self) {
        self.cluster.start_all();
        self.until(|this| BROKERS.iter().all(|place| this.cluster.serves(*place)) && this.described().isr.len() == 3);
        self.pass(5000);
    }

    pub(super) fn ask<'a>(&mut self, request: &impl Message<'a>, version: i16) -> Option<Vec<u8>> {
        self.cluster.ask(self.leader()?, request, version, 10_000).unwrap()
    }

    pub(super) fn configure(&mut self, resource_type: i8, name: &str, configs: &str) {
        let configs = pairs(configs).map(|(name, value)| AlterableConfig {
            name: name.into(),
            config_operation: 0,
            value: Some(value.into()),
        });
        let resources =
            vec![AlterConfigsResource { resource_type, resource_name: name.into(), configs: configs.collect() }].into();
        let bytes = self.ask(&IncrementalAlterConfigsRequest { resources, validate_only: false }, 1).unwrap();
        let response: IncrementalAlterConfigsResponse<'_> = self.cluster.read(&bytes, 1).unwrap();
        assert!(response.responses.iter().all(|one| one.error_code == 0), "{response:?}");
        self.pass(5000);
    }

    /// Produces a batch of two records, and returns its offset if it was acknowledged. A base offset makes it an import.
    pub(super) fn produce(&mut self, options: BatchOptions) -> Option<i64> {
        let transactional_id = options.is_transactional.then(|| TOPIC.into());
        let mut builder = BatchBuilder::new(options);
        let times = [(); 2].map(|()| {
            self.count += 1;
            // The timestamps go up and down.
            let time = self.time + self.count * 7919 % 100_003;
            builder.push(Timestamp(time), self.key, self.value, &[]);
            time
        });
        let mut batch = builder.finish().unwrap();
        if 0 < options.base_offset.0 {
            let view = batches(&batch).next()?.unwrap();
            batch = import::encode(view.header(), view.records_bytes(), Offset::ZERO);
        }
        let data = PartitionProduceData { index: 0, records: Some(Records::Bytes(&batch)) };
        let topic =
            TopicProduceData { name: self.topic.into(), partition_data: vec![data].into(), ..Default::default() };
        let bytes = self.ask(
            &ProduceRequest { transactional_id, acks: -1, timeout_ms: 1000, topic_data: vec![topic].into() },
            12,
        )?;
        let response: ProduceResponse<'_> = self.cluster.read(&bytes, 12).unwrap();
        let written = response.responses.iter().next()?.partition_responses.iter().find(|one| one.error_code == 0)?;
        (written.base_offset..)
            .zip(times)
            .for_each(|(offset, time)| _ = self.acknowledged.entry(offset).or_insert(time));
        Some(written.base_offset)
    }

    /// Produces batches, and gives the brokers time to offload them.
    pub(super) fn write(&mut self, count: usize) {
        (0..count).for_each(|_| _ = self.produce(BatchOptions::default()).unwrap());
        self.pass(5000);
    }

    /// Reads the committed records from an offset on, as a consumer does.
    pub(super) fn read(&mut self, place: usize, from: i64) -> Result<Times, ErrorCode> {
        let (mut found, mut fetch_offset) = (Times::new(), from);
        loop {
            let asked = FetchPartition { fetch_offset, partition_max_bytes: 200, ..Default::default() };
            let topic = FetchTopic { topic: self.topic.into(), partitions: vec![asked].into(), ..Default::default() };
            let request = FetchRequest { isolation_level: 1, topics: vec![topic].into(), ..Default::default() };
            let bytes = self.cluster.ask(place, &request, 12, 6000).unwrap().unwrap();
            let response: FetchResponse<'_> = self.cluster.read(&bytes, 12).unwrap();
            let data = response.responses.iter().next().unwrap().partitions.iter().next().unwrap();
            let Some(Records::Bytes(records @ [_, ..])) = data.records else {
                return if data.error_code == 0 {
                    Ok(found.split_off(&from))
                } else {
                    Err(ErrorCode::from_code(data.error_code))
                };
            };
            assert!(records.len() <= 200);
            let mut aborted: Vec<i64> =
                data.aborted_transactions.iter().flatten().map(|one| one.first_offset).collect();
            for batch in batches(records).map(Result::unwrap) {
                let header = batch.header();
                assert!(self.key.is_some() || header.base_offset.0 <= fetch_offset, "offset {fetch_offset} is skipped");
                fetch_offset = header.next_offset().0;
                if header.attributes.is_control() {
                    aborted.retain(|first| fetch_offset <= *first);
                } else if !header.attributes.is_transactional() || aborted.iter().all(|first| fetch_offset <= *first) {
                    let mut decompressor = Decompressor::new();
                    let records = batch.records(&mut decompressor, 1 << 20).unwrap().map(Result::unwrap);
                    found.extend(records.map(|record| (record.offset.0, record.timestamp.0)));
                }
            }
        }
    }

    /// Checks that the partition starts at an offset, and that every running broker serves all records from there on.
    #[track_caller]
    pub(super) fn check_from(&mut self, start: i64) {
        assert_eq!(self.offset(EARLIEST), start);
        let expected = self.acknowledged.clone().split_off(&start);
        for place in BROKERS {
            if self.cluster.serves(place) {
                assert_eq!(self.read(place, start).as_ref(), Ok(&expected), "place {place}");
                assert_eq!(self.read(place, start - 1), Err(ErrorCode::OffsetOutOfRange));
            }
        }
    }

    pub(super) fn offset(&mut self, timestamp: i64) -> i64 {
        let partitions = vec![ListOffsetsPartition { timestamp, ..Default::default() }].into();
        let topics = vec![ListOffsetsTopic { name: TOPIC.into(), partitions }].into();
        let bytes = self.ask(&ListOffsetsRequest { replica_id: -1, topics, ..Default::default() }, 11).unwrap();
        let response: ListOffsetsResponse<'_> = self.cluster.read(&bytes, 11).unwrap();
        let listed = response.topics.iter().next().unwrap().partitions.iter().next().unwrap();
        assert_eq!((listed.error_code, listed.leader_epoch < 0), (0, listed.offset < 0));
        listed.offset
    }

    /// Returns whether the deletion was acknowledged.
    pub(super) fn delete_before(&mut self, offset: i64) -> bool {
        let topic = DeleteRecordsTopic {
            name: TOPIC.into(),
            partitions: vec![DeleteRecordsPartition { partition_index: 0, offset }].into(),
        };
        let Some(bytes) = self.ask(&DeleteRecordsRequest { topics: vec![topic].into(), timeout_ms: 3000 }, 2) else {
            return false;
        };
        let response: DeleteRecordsResponse<'_> = self.cluster.read(&bytes, 2).unwrap();
        response.topics.iter().all(|topic| topic.partitions.iter().all(|one| one.error_code == 0))
    }

    /// Returns the size of a broker's local log.
    pub(super) fn local_bytes(&self, place: usize) -> u64 {
        let node = self.cluster.node(place).unwrap();
        node.replicas
            .partition_metrics(node.image().topics.by_text(TOPIC).unwrap().id, PartitionIndex(0))
            .unwrap()
            .bytes
    }

    /// Returns the lowest offset in any chunk.
    pub(super) fn first_stored(&self) -> Option<i64> {
        let bucket = self.store.bucket();
        let chunks = bucket.objects.iter().filter(|(key, _)| key.ends_with(".log"));
        chunks.map(|(_, bytes)| batches(bytes).next().unwrap().unwrap().header().base_offset.0).min()
    }
}
