//! The test fixture: one node on one thread, without a server. Tests pass it frames and advance its clock.

use std::path::Path;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use ottla_api::{
    Answer, Apis, Authorizer, Close, FixedLoggers, Hooks, Listener, ListenerRole, Loggers, Peer, Reply,
    StandardAuthorizer,
};
use ottla_commit_log::Files;
use ottla_config::{BrokerConfig, Properties};
use ottla_disk::Disk;
use ottla_node::{BootError, Node, Setup, format_if_new};
use ottla_peers::network::Alone;
use ottla_records::{BatchBuilder, BatchOptions, batches};
use ottla_vocabulary::{Duration, Instant, Now, Principal, ProducerEpoch, ProducerId, Sequence, Timestamp, Uuid};
use ottla_waiting::simulation::{Outcome, Simulated};
use ottla_waiting::{Disk as DiskId, MaybeReady, Runtime, Work};
use ottla_wire::create_topics_request::{CreatableTopic, CreatableTopicConfig};
use ottla_wire::fetch_request::{FetchPartition, FetchTopic};
use ottla_wire::frame::request_frame;
use ottla_wire::produce_request::{PartitionProduceData, TopicProduceData};
use ottla_wire::{
    ApiKey, CreateTopicsRequest, CreateTopicsResponse, ErrorCode, FetchRequest, FetchResponse, Message, ProduceRequest,
    ProduceResponse, Reader, Records, ResponseHeader,
};

/// One node, its clock, and the peer that sends requests.
pub(crate) struct World {
    pub(crate) apis: Arc<Apis>,
    pub(crate) node: Arc<Node>,
    pub(crate) runtime: Simulated,
    pub(crate) now: Now,
    pub(crate) peer: Peer,
    /// How long the last answer mutes its connection.
    pub(crate) mute_ms: u32,
    waiting: Vec<Option<Outcome<Answer>>>,
}

/// Identifies a waiting request.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Token(usize);

/// The outcome of a request.
pub(crate) enum Came {
    Reply(Vec<u8>),
    Later(Token),
    Silent,
    Close(Close),
}

pub(crate) fn config(folder: &Path, more: &str) -> BrokerConfig {
    let text = format!(
        "process.roles=broker,controller\nnode.id=1\nlisteners=PLAINTEXT://127.0.0.1:9092,CONTROLLER://127.0.0.1:9093\n\
         controller.listener.names=CONTROLLER\ncontroller.quorum.bootstrap.servers=127.0.0.1:9093\nlog.dirs={}\n\
         offsets.topic.replication.factor=1\ntransaction.state.log.replication.factor=1\n\
         share.coordinator.state.topic.replication.factor=1\nshare.coordinator.state.topic.num.partitions=2\n{more}\n",
        folder.display()
    );
    BrokerConfig::load(&Properties::parse(&text).unwrap()).unwrap().0
}

pub(crate) fn at(millis: u64) -> Now {
    Now { instant: Instant::from_millis(millis), wall: Timestamp(1_700_000_000_000 + millis as i64) }
}

pub(crate) fn files() -> Arc<dyn Files> {
    Arc::new(Disk::new(64))
}

/// Returns a runtime whose clocks show the start time of the tests.
fn runtime() -> Simulated {
    // Every start of a node needs a different incarnation id.
    static LIVES: AtomicU64 = AtomicU64::new(8);
    let runtime = Simulated::new(LIVES.fetch_add(1, Ordering::Relaxed));
    runtime.pass(at(1000).instant);
    runtime.set_wall(at(1000).wall);
    runtime
}

pub(crate) fn open(folder: &Path, more: &str) -> Result<World, BootError> {
    World::open(folder, more, Box::new(StandardAuthorizer), Box::new(FixedLoggers))
}

/// A node that is starting.
pub(crate) struct Starting {
    pub(crate) runtime: Simulated,
    opening: Outcome<Result<Arc<Node>, BootError>>,
}

impl Starting {
    pub(crate) fn begin(folder: &Path, more: &str) -> Result<Starting, BootError> {
        Starting::with(folder, more, Node::start)
    }

    /// Like [`Starting::begin`], with another way to start the node.
    pub(crate) fn with<T>(folder: &Path, more: &str, start: impl FnOnce(Setup) -> T) -> Result<Starting, BootError>
    where
        T: Future<Output = Result<Arc<Node>, BootError>> + Send + 'static,
    {
        let files = files();
        let config = config(folder, more);
        let runtime = runtime();
        format_if_new(&files, &config, 7, runtime.now())?;
        let seed = runtime.fingerprint();
        let (runtime_of, network) = (Arc::new(runtime.clone()), Arc::new(Alone));
        let setup = Setup { files, config, seed, volumes: None, store: None, runtime: runtime_of, network };
        let opening = runtime.start(start(setup));
        Ok(Starting { runtime, opening })
    }

    /// Lets time pass, and returns the outcome of the start if there is one.
    pub(crate) fn pass(&self, millis: u64) -> Option<Result<Arc<Node>, BootError>> {
        self.runtime.pass(self.runtime.now().instant + Duration::from_millis(millis));
        self.opening.take()
    }

    /// Lets time pass until the node has started.
    pub(crate) fn started(self, millis: u64) -> World {
        let node = self.pass(millis).expect("the start is over").unwrap();
        World::of(self.runtime, node, Box::new(StandardAuthorizer), Box::new(FixedLoggers))
    }
}

/// The minimum throttle time, which every response must carry.
pub(crate) const HELD_MS: u32 = 7;

impl Drop for World {
    fn drop(&mut self) {
        self.runtime.kill();
    }
}

impl World {
    pub(crate) fn new(folder: &Path, more: &str) -> World {
        World::guarded(folder, more, Box::new(StandardAuthorizer))
    }

    pub(crate) fn guarded(folder: &Path, more: &str, authorizer: Box<dyn Authorizer>) -> World {
        World::open(folder, more, authorizer, Box::new(FixedLoggers)).unwrap()
    }

    pub(crate) fn logging(folder: &Path, loggers: Box<dyn Loggers>) -> World {
        World::open(folder, "", Box::new(StandardAuthorizer), loggers).unwrap()
    }

    fn open(
        folder: &Path,
        more: &str,
        authorizer: Box<dyn Authorizer>,
        loggers: Box<dyn Loggers>,
    ) -> Result<World, BootError> {
        let starting = Starting::begin(folder, more)?;
        // Wait for the longest possible start. Usually the first step is enough.
        for _ in 0..700 {
            if let Some(started) = starting.pass(100) {
                let node = started.inspect_err(|_| starting.runtime.kill())?;
                return Ok(World::of(starting.runtime, node, authorizer, loggers));
            }
        }
        panic!("the node neither opens nor fails")
    }

    /// Wraps a node that has started.
    pub(crate) fn of(
        runtime: Simulated,
        node: Arc<Node>,
        authorizer: Box<dyn Authorizer>,
        loggers: Box<dyn Loggers>,
    ) -> World {
        runtime.run();
        let listener = Listener { name: "PLAINTEXT".to_owned(), role: ListenerRole::Broker };
        let peer = Peer::new(Principal::anonymous(), ([127, 0, 0, 1], 40_000).into(), Arc::new(listener));
        let apis =
            Apis::new(Arc::clone(&node), Hooks { authorizer, throttle_ms_min: HELD_MS, loggers, ..Hooks::default() });
        World { apis, node, now: runtime.now(), runtime, peer, mute_ms: 0, waiting: Vec::new() }
    }

    pub(crate) fn send<'a, M: Message<'a>>(&mut self, request: &M, version: i16) -> Came {
        let frame = request_frame(request, version, 5, Some("test")).unwrap().into_bytes();
        self.send_frame(&frame[4..])
    }

    pub(crate) fn send_frame(&mut self, frame: &[u8]) -> Came {
        match self.apis.handle(self.now, &self.peer, frame) {
            MaybeReady::Now(answer) => {
                self.runtime.run(); // the request's background work
                self.came(answer)
            }
            MaybeReady::Later(answer) => {
                let token = Token(self.waiting.len());
                self.waiting.push(Some(self.runtime.start(answer)));
                self.answer(token).unwrap_or(Came::Later(token))
            }
        }
    }

    /// Returns the outcome of a waiting request, if it has finished.
    pub(crate) fn answer(&mut self, token: Token) -> Option<Came> {
        self.runtime.run();
        let answer = self.waiting[token.0].as_ref()?.take()?;
        self.waiting[token.0] = None;
        Some(self.came(answer))
    }

    fn came(&mut self, answer: Answer) -> Came {
        let (came, mute_ms) = match answer {
            Answer::Reply(reply) => (Came::Reply(whole(&reply)), reply.mute_ms),
            Answer::Silent { mute_ms } => (Came::Silent, mute_ms),
            Answer::Close(close) => return Came::Close(close),
        };
        assert!(HELD_MS <= mute_ms, "no answer is a way around a quota");
        self.mute_ms = mute_ms;
        came
    }

    /// Returns the reply to a waiting request, if it has arrived.
    pub(crate) fn late(&mut self, token: Token) -> Option<Vec<u8>> {
        self.answer(token).map(reply)
    }

    /// Stalls or resumes syncs of the metadata log.
    pub(crate) fn stall_metadata(&mut self, stalls: bool) {
        self.runtime.hang(DiskId(0), Work::Sync, stalls);
    }

    /// Shuts the node down gracefully.
    pub(crate) fn stop(&mut self) {
        let node = Arc::clone(&self.node);
        let stopping = self.runtime.start(async move { node.stop(Duration::from_secs(10)).await });
        self.pass(11_000);
        stopping.take().expect("it stops in time").unwrap();
    }

    /// Sends a request and waits for its reply.
    pub(crate) fn ask<'a, M: Message<'a>>(&mut self, request: &M, version: i16) -> Vec<u8> {
        match self.send(request, version) {
            Came::Reply(bytes) => bytes,
            Came::Later(_) | Came::Silent => panic!("no reply"),
            Came::Close(close) => panic!("{close}"),
        }
    }

    pub(crate) fn pass(&mut self, millis: u64) {
        self.runtime.pass(self.now.instant + Duration::from_millis(millis));
        self.now = self.runtime.now();
    }

    /// Advances time so that the work that is due every minute runs.
    pub(crate) fn upkeep(&mut self) {
        self.pass(61_000);
    }

    pub(crate) fn create(&mut self, name: &str, partitions: i32) -> i16 {
        self.create_with(name, partitions, &[])
    }

    pub(crate) fn create_with(&mut self, name: &str, partitions: i32, configs: &[(&str, &str)]) -> i16 {
        let config = |(name, value): &(&str, &str)| CreatableTopicConfig {
            name: (*name).to_owned().into(),
            value: Some((*value).to_owned().into()),
        };
        let configs: Vec<_> = configs.iter().map(config).collect();
        let topic = CreatableTopic {
            name: name.to_owned().into(),
            num_partitions: partitions,
            replication_factor: 1,
            configs: configs.into(),
            ..CreatableTopic::default()
        };
        let request = CreateTopicsRequest { topics: vec![topic].into(), timeout_ms: 1000, validate_only: false };
        let bytes = self.ask(&request, 7);
        read::<CreateTopicsResponse<'_>>(&bytes, 7).topics.iter().next().unwrap().error_code
    }

    pub(crate) fn topic_id(&mut self, name: &str) -> Uuid {
        self.node.image().topics.by_text(name).unwrap().id.0
    }

    /// Produces to partition 0, and returns the error code and base offset.
    pub(crate) fn produce(&mut self, name: &str, batch: &[u8], acks: i16) -> Option<(ErrorCode, i64)> {
        match self.send_batch(name, batch, acks) {
            Came::Reply(bytes) => Some(produced(&bytes)),
            Came::Silent => None,
            Came::Later(_) | Came::Close(_) => panic!("a produce is answered at once"),
        }
    }

    /// Sends a batch to partition 0, with a timeout of one second.
    pub(crate) fn send_batch(&mut self, name: &str, batch: &[u8], acks: i16) -> Came {
        let topic_id = self.topic_id(name);
        let partition = PartitionProduceData { index: 0, records: Some(Records::Bytes(batch)) };
        let topic =
            TopicProduceData { topic_id, partition_data: vec![partition].into(), ..TopicProduceData::default() };
        let request =
            ProduceRequest { acks, timeout_ms: 1000, topic_data: vec![topic].into(), ..ProduceRequest::default() };
        self.send(&request, 13)
    }

    pub(crate) fn fetch(&mut self, name: &str, offset: i64, session: (i32, i32), wait_ms: i32) -> Came {
        let topic_id = self.topic_id(name);
        let partition =
            FetchPartition { partition: 0, fetch_offset: offset, partition_max_bytes: 1 << 20, ..Default::default() };
        let topic = FetchTopic { topic_id, partitions: vec![partition].into(), ..FetchTopic::default() };
        let request = FetchRequest {
            max_wait_ms: wait_ms,
            min_bytes: 1,
            max_bytes: 1 << 20,
            session_id: session.0,
            session_epoch: session.1,
            topics: vec![topic].into(),
            ..FetchRequest::default()
        };
        self.send(&request, 17)
    }
}

/// Returns the error code and base offset of a produce response.
pub(crate) fn produced(bytes: &[u8]) -> (ErrorCode, i64) {
    let response = read::<ProduceResponse<'_>>(bytes, 13);
    let topic = response.responses.iter().next().unwrap();
    let partition = topic.partition_responses.iter().next().unwrap();
    (ErrorCode::from_code(partition.error_code), partition.base_offset)
}

pub(crate) fn whole(reply: &Reply) -> Vec<u8> {
    assert!(HELD_MS <= reply.mute_ms, "the client is held back after every answer");
    let mut bytes = Vec::new();
    let mut sent = 0;
    for splice in &reply.splices {
        bytes.extend_from_slice(&reply.bytes[sent..splice.at]);
        sent = splice.at;
        let mut span = vec![0; splice.length as usize];
        assert_eq!(splice.descriptor.read_at(splice.position, &mut span).unwrap(), span.len());
        bytes.extend(span);
    }
    bytes.extend_from_slice(&reply.bytes[sent..]);
    let announced = u32::from_be_bytes(*bytes.first_chunk().unwrap()) as usize;
    assert_eq!(announced, bytes.len() - 4, "a reply is as long as it says");
    bytes
}

pub(crate) fn read<'a, M: Message<'a>>(bytes: &'a [u8], version: i16) -> M {
    let api = ApiKey::from_key(M::KEY).unwrap();
    let mut reader = Reader::new(&bytes[4..]);
    assert_eq!(ResponseHeader::read_frame(&mut reader, api, version).unwrap().correlation_id, 5);
    let message = M::read(&mut reader, version).unwrap();
    reader.finish().unwrap();
    message
}

pub(crate) fn batch(values: &[&str], producer: Option<(i64, i32)>) -> Vec<u8> {
    batch_at(values, producer, Timestamp(1_700_000_000_000))
}

pub(crate) fn batch_at(values: &[&str], producer: Option<(i64, i32)>, time: Timestamp) -> Vec<u8> {
    let (id, sequence) = producer.unwrap_or((-1, -1));
    let options = BatchOptions {
        producer_id: ProducerId(id),
        producer_epoch: ProducerEpoch(if id < 0 { -1 } else { 0 }),
        base_sequence: Sequence(sequence),
        ..BatchOptions::default()
    };
    let mut builder = BatchBuilder::new(options);
    for value in values {
        builder.push(time, Some(b"key"), Some(value.as_bytes()), &[]);
    }
    builder.finish().unwrap()
}

/// Returns the record values in a fetch response, or the partition's error.
pub(crate) fn values(bytes: &[u8]) -> Result<Vec<String>, ErrorCode> {
    let response = read::<FetchResponse<'_>>(bytes, 17);
    let mut found = Vec::new();
    for topic in &response.responses {
        for partition in &topic.partitions {
            if partition.error_code != 0 {
                return Err(ErrorCode::from_code(partition.error_code));
            }
            let Some(Records::Bytes(records)) = partition.records else { continue };
            for batch in batches(records) {
                let mut decompressor = ottla_records::Decompressor::new();
                let batch = batch.unwrap();
                for record in batch.records(&mut decompressor, 1 << 20).unwrap() {
                    found.push(String::from_utf8(record.unwrap().value.unwrap().to_vec()).unwrap());
                }
            }
        }
    }
    Ok(found)
}

pub(crate) fn reply(came: Came) -> Vec<u8> {
    match came {
        Came::Reply(bytes) => bytes,
        _ => panic!("no reply at once"),
    }
}

pub(crate) fn later(came: &Came) -> Token {
    match came {
        Came::Later(token) => *token,
        _ => panic!("answered at once"),
    }
}
