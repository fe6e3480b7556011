//! A topic of one partition and a share group of the same name, which the test fills and observes with raw requests.

use std::time::{Duration, Instant, SystemTime};

use ottla_records::{BatchBuilder, BatchOptions};
use ottla_test_clients::share::{self, Delivery, Member, Mode, Program};
use ottla_test_clients::{Client, Peer};
use ottla_vocabulary::{ProducerEpoch, ProducerId, Sequence, Timestamp};
use ottla_wire::*;

const TIMEOUT: Duration = Duration::from_secs(90);

/// One library against one broker.
pub(crate) struct Stage<'a> {
    pub(crate) program: Program,
    pub(crate) bootstrap: &'a str,
}

pub(crate) struct Queue<'a> {
    pub(crate) name: String,
    /// The next offset of the partition.
    pub(crate) end: i64,
    has_markers: bool,
    program: &'a Program,
    peer: Peer,
}

#[track_caller]
pub(crate) fn until<T>(what: &str, mut attempt: impl FnMut() -> Option<T>) -> T {
    let deadline = Instant::now() + TIMEOUT;
    loop {
        if let Some(found) = attempt() {
            return found;
        }
        assert!(Instant::now() < deadline, "waited {TIMEOUT:?} for {what}");
        std::thread::sleep(Duration::from_millis(20));
    }
}

/// Polls until there are records.
#[track_caller]
pub(crate) fn receive(member: &Member<'_>) -> Vec<Delivery> {
    until("records", || Some(member.poll().unwrap()).filter(|held| !held.is_empty()))
}

/// Acknowledges records as `decide` says, and checks that they are the expected ones, in any order.
#[track_caller]
pub(crate) fn expect(member: &Member<'_>, expected: &[Delivery], decide: impl Fn(Delivery) -> &'static str) {
    let mut all = Vec::new();
    while all.len() < expected.len() {
        let held = receive(member);
        member.acknowledge(&held, &decide).unwrap();
        all.extend(held);
    }
    all.sort_unstable();
    assert_eq!(all, expected);
}

pub(crate) fn accept(_: Delivery) -> &'static str {
    "accept"
}

impl Stage<'_> {
    /// Creates a queue whose group has these settings. It starts at the earliest offset unless they say otherwise.
    pub(crate) fn queue(&self, name: &str, settings: &[(&str, &str)]) -> Queue<'_> {
        let name = format!("{name}-{:?}", self.program.client);
        let mut peer = self.connect();
        share::configure(&mut peer, &name, &[("share.auto.offset.reset", "earliest")]).unwrap();
        share::configure(&mut peer, &name, settings).unwrap();
        // A broker applies metadata in order, so it knows the settings once it knows the topic.
        self.create(&name, &[]);
        Queue { name, end: 0, has_markers: false, program: &self.program, peer }
    }

    /// Creates a topic, and waits until the broker leads it.
    pub(crate) fn create(&self, name: &str, settings: &[(&str, &str)]) {
        let mut peer = self.connect();
        let configs = settings.iter().map(|&(name, value)| create_topics_request::CreatableTopicConfig {
            name: name.into(),
            value: Some(value.into()),
        });
        let topic = create_topics_request::CreatableTopic {
            name: name.into(),
            num_partitions: 1,
            replication_factor: 1,
            configs: configs.collect(),
            ..Default::default()
        };
        let answer = peer.ask(&CreateTopicsRequest { topics: vec![topic].into(), ..Default::default() }, 7).unwrap();
        assert_eq!(peer.read::<CreateTopicsResponse<'_>>(&answer).topics.iter().next().unwrap().error_code, 0);
        let partitions =
            vec![list_offsets_request::ListOffsetsPartition { timestamp: -1, ..Default::default() }].into();
        let topics = vec![list_offsets_request::ListOffsetsTopic { name: name.into(), partitions }].into();
        let request = ListOffsetsRequest { replica_id: -1, topics, ..Default::default() };
        until("a leader", || {
            let answer = peer.ask(&request, 7).unwrap();
            let topic = peer.read::<ListOffsetsResponse<'_>>(&answer).topics.iter().next()?;
            (topic.partitions.iter().next()?.error_code == 0).then_some(())
        });
    }

    fn connect(&self) -> Peer {
        Peer::connect_within(self.bootstrap, TIMEOUT).unwrap()
    }
}

impl<'a> Queue<'a> {
    pub(crate) fn join(&self, mode: Mode) -> Member<'a> {
        self.program.join(&self.name, &self.name, mode).unwrap()
    }

    /// Appends one batch.
    pub(crate) fn produce(&mut self, count: i64) {
        self.append(count, Duration::ZERO, BatchOptions::default());
    }

    /// Appends one batch whose records have this age.
    pub(crate) fn append(&mut self, count: i64, age: Duration, options: BatchOptions) {
        let time = Timestamp((SystemTime::UNIX_EPOCH + age).elapsed().unwrap().as_millis() as i64);
        let transactional_id = options.is_transactional.then(|| self.name.as_str().into());
        let mut batch = BatchBuilder::new(options);
        for offset in self.end..self.end + count {
            batch.push(time, Some(b"key"), Some(share::value(offset).as_bytes()), &[]);
        }
        let batch = batch.finish().unwrap();
        let data = produce_request::PartitionProduceData { index: 0, records: Some(Records::Bytes(&batch)) };
        let topic = produce_request::TopicProduceData {
            name: self.name.as_str().into(),
            partition_data: vec![data].into(),
            ..Default::default()
        };
        let request = ProduceRequest { transactional_id, acks: -1, timeout_ms: 60_000, topic_data: vec![topic].into() };
        let answer = self.peer.ask(&request, 12).unwrap();
        let topic = self.peer.read::<ProduceResponse<'_>>(&answer).responses.iter().next().unwrap();
        let result = topic.partition_responses.iter().next().unwrap();
        assert_eq!((result.error_code, result.base_offset), (0, self.end));
        self.end += count;
    }

    /// Appends two records in a transaction, calls `meanwhile`, and waits until the marker is written.
    pub(crate) fn transact(&mut self, committed: bool, meanwhile: impl FnOnce()) {
        let InitProducerIdResponse { producer_id, producer_epoch, .. } = self.init_producer();
        let options = BatchOptions {
            producer_id: ProducerId(producer_id),
            producer_epoch: ProducerEpoch(producer_epoch),
            base_sequence: Sequence(0),
            is_transactional: true,
            ..Default::default()
        };
        self.append(2, Duration::ZERO, options);
        meanwhile();
        let request =
            EndTxnRequest { transactional_id: self.name.as_str().into(), producer_id, producer_epoch, committed };
        let answer = self.peer.ask(&request, 5).unwrap();
        assert_eq!(self.peer.read::<EndTxnResponse>(&answer).error_code, 0);
        self.init_producer();
        self.end += 1;
        self.has_markers = true;
    }

    fn init_producer(&mut self) -> InitProducerIdResponse {
        let id = self.name.as_str();
        let request = InitProducerIdRequest {
            transactional_id: Some(id.into()),
            transaction_timeout_ms: 600_000,
            ..Default::default()
        };
        until("a producer id", || {
            self.peer.ask(&FindCoordinatorRequest { key: id.into(), key_type: 1, ..Default::default() }, 3).unwrap();
            let answer = self.peer.ask(&request, 4).unwrap();
            Some(self.peer.read::<InitProducerIdResponse>(&answer)).filter(|response| response.error_code == 0)
        })
    }

    /// Returns the number of records that the group has not finished, according to its stored state.
    pub(crate) fn lag(&mut self) -> Option<i64> {
        let group = describe_share_group_offsets_request::DescribeShareGroupOffsetsRequestGroup {
            group_id: self.name.as_str().into(),
            topics: None,
        };
        let answer = self.peer.ask(&DescribeShareGroupOffsetsRequest { groups: vec![group].into() }, 1).unwrap();
        let group = self.peer.read::<DescribeShareGroupOffsetsResponse<'_>>(&answer).groups.iter().next()?;
        let partition = group.topics.iter().next()?.partitions.iter().next()?;
        (partition.error_code == 0).then_some(partition.lag)
    }

    /// Checks that all records are finished: a new one is the next to arrive, and no lag remains after it.
    #[track_caller]
    pub(crate) fn assert_finished(&mut self, member: &Member<'_>) {
        self.produce(1);
        expect(member, &[(self.end - 1, 1)], accept);
        // Apache Kafka delivers markers, and librdkafka 2.16 never acknowledges one that arrives without records.
        if self.has_markers && self.program.client == Client::Librdkafka {
            return;
        }
        until("a lag of 0", || {
            // A library may acknowledge the offsets of markers only with its next fetch.
            assert_eq!(member.poll().unwrap(), []);
            self.lag().filter(|lag| *lag == 0)
        });
    }
}
