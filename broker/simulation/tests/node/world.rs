//! A node on a simulated disk, and its clients.

use std::path::Path;
use std::sync::Arc;

use ottla_api::{Answer, Apis, Hooks, Listener, ListenerRole, Peer};
use ottla_commit_log::Files;
use ottla_config::{BrokerConfig, Properties};
use ottla_node::{BootError, Node, Setup, format_if_new};
use ottla_peers::network::Alone;
use ottla_records::{BatchBuilder, BatchOptions};
use ottla_replicas::Volumes;
use ottla_simulation::SimulatedDisk;
use ottla_vocabulary::{Duration, Principal, ProducerEpoch, ProducerId, Sequence};
use ottla_waiting::Runtime;
use ottla_waiting::simulation::{Outcome, Simulated};
use ottla_wire::create_topics_request::{CreatableTopic, CreatableTopicConfig};
use ottla_wire::frame::request_frame;
use ottla_wire::produce_request::{PartitionProduceData, TopicProduceData};
use ottla_wire::{
    ApiKey, CreateTopicsRequest, ErrorCode, Message, ProduceRequest, ProduceResponse, Reader, Records, ResponseHeader,
};

const CONFIG: &str = "process.roles=broker,controller\nnode.id=1\n\
    listeners=PLAINTEXT://127.0.0.1:9092,CONTROLLER://127.0.0.1:9093\ncontroller.listener.names=CONTROLLER\n\
    controller.quorum.bootstrap.servers=127.0.0.1:9093\noffsets.topic.replication.factor=1\n\
    offsets.topic.num.partitions=1\noffsets.load.buffer.size=1000\n";

/// A node on a simulated disk.
pub(crate) struct World {
    pub(crate) runtime: Simulated,
    pub(crate) disk: SimulatedDisk,
    pub(crate) apis: Arc<Apis>,
}

/// The future response to a request.
pub(crate) type Coming = Outcome<Answer>;

impl World {
    pub(crate) fn open(disk: SimulatedDisk) -> World {
        World::start(disk).unwrap()
    }

    /// Starts a node on a disk that may fail.
    pub(crate) fn start(disk: SimulatedDisk) -> Result<World, BootError> {
        World::start_in(disk, "/data")
    }

    /// Opens a node with this value of `log.dirs`.
    pub(crate) fn start_in(disk: SimulatedDisk, directories: &str) -> Result<World, BootError> {
        World::start_with(disk, &format!("log.dirs={directories}"))
    }

    /// Opens a node with further properties, which must include `log.dirs`.
    pub(crate) fn start_with(disk: SimulatedDisk, properties: &str) -> Result<World, BootError> {
        let runtime = Simulated::new(3);
        let text = format!("{CONFIG}{properties}\n");
        let config = BrokerConfig::load(&Properties::parse(&text).unwrap()).unwrap().0;
        let files: Arc<dyn Files> = Arc::new(disk.clone());
        format_if_new(&files, &config, 7, runtime.now()).unwrap();
        let (runtime_of, network) = (Arc::new(runtime.clone()), Arc::new(Alone));
        let measured = disk.clone();
        let volumes = Some(Arc::new(move |_: &Path| measured.volume()) as Volumes);
        let setup = Setup { files, config, seed: 8, volumes, store: None, runtime: runtime_of, network };
        let opening = runtime.start(Node::start(setup));
        runtime.pass(runtime.now().instant + Duration::from_secs(1));
        let opened = opening.take().expect("it opens at once, or not at all");
        let node = opened.inspect_err(|_| runtime.kill())?;
        Ok(World { runtime, disk, apis: Apis::new(node, Hooks::default()) })
    }

    pub(crate) fn pass(&self, millis: u64) {
        self.runtime.pass(self.runtime.now().instant + Duration::from_millis(millis));
    }

    pub(crate) fn send<'a, M: Message<'a>>(&self, request: &M, version: i16) -> Coming {
        let listener = Arc::new(Listener { name: "PLAINTEXT".to_owned(), role: ListenerRole::Broker });
        let peer = Peer::new(Principal::anonymous(), ([127, 0, 0, 1], 40_000).into(), listener);
        let frame = request_frame(request, version, 5, None).unwrap().into_bytes();
        let coming = self.runtime.start(self.apis.handle(self.runtime.now(), &peer, &frame[4..]).get());
        self.runtime.run();
        coming
    }

    /// Requests a topic with one partition.
    pub(crate) fn create(&self, name: &str, configs: &[(&str, &str)]) -> Coming {
        let config = |(name, value): &(&str, &str)| CreatableTopicConfig {
            name: (*name).to_owned().into(),
            value: Some((*value).to_owned().into()),
        };
        let topic = CreatableTopic {
            name: name.to_owned().into(),
            num_partitions: 1,
            replication_factor: 1,
            configs: configs.iter().map(config).collect::<Vec<_>>().into(),
            ..CreatableTopic::default()
        };
        let request = CreateTopicsRequest { topics: vec![topic].into(), timeout_ms: 60_000, validate_only: false };
        self.send(&request, 7)
    }

    /// Sends a batch to the partition of a topic.
    pub(crate) fn produce(&self, topic: &str, batch: &[u8]) -> Coming {
        let topic_id = self.apis.node().image().topics.by_text(topic).unwrap().id.0;
        let partition = PartitionProduceData { index: 0, records: Some(Records::Bytes(batch)) };
        let topic =
            TopicProduceData { topic_id, partition_data: vec![partition].into(), ..TopicProduceData::default() };
        let topic_data = vec![topic].into();
        let request = ProduceRequest { acks: -1, timeout_ms: 30_000, topic_data, ..ProduceRequest::default() };
        self.send(&request, 13)
    }

    /// Returns the log end offset of a topic's partition.
    pub(crate) fn log_end(&self, topic: &str) -> i64 {
        let measures = self.apis.node().metrics();
        measures.partitions.iter().find(|partition| partition.topic.as_str() == topic).unwrap().log_end.0
    }
}

impl Drop for World {
    fn drop(&mut self) {
        self.runtime.kill();
    }
}

/// Builds a single-record batch of an idempotent producer with this sequence number.
pub(crate) fn batch(sequence: i32, value: &[u8]) -> Vec<u8> {
    let mut builder = BatchBuilder::new(BatchOptions {
        producer_id: ProducerId(7),
        producer_epoch: ProducerEpoch(0),
        base_sequence: Sequence(sequence),
        ..BatchOptions::default()
    });
    builder.push(ottla_vocabulary::Timestamp(1000), None, Some(value), &[]);
    builder.finish().unwrap()
}

pub(crate) fn read<'a, M: Message<'a>>(answer: &'a Answer, version: i16) -> M {
    let Answer::Reply(reply) = answer else { panic!("no reply: {answer:?}") };
    let mut reader = Reader::new(&reply.bytes[4..]);
    ResponseHeader::read_frame(&mut reader, ApiKey::from_key(M::KEY).unwrap(), version).unwrap();
    M::read(&mut reader, version).unwrap()
}

/// Returns the error code of a Produce response.
pub(crate) fn produced(coming: &Coming) -> ErrorCode {
    let answer = coming.take().expect("it is answered");
    let response = read::<ProduceResponse<'_>>(&answer, 13);
    let partition = response.responses.iter().next().unwrap().partition_responses.iter().next().unwrap();
    ErrorCode::from_code(partition.error_code)
}
