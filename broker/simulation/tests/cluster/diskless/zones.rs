//! Three brokers in zones, a store that answers like S3, and producers that send at a fixed rate.

use std::collections::BTreeMap;

use ottla_records::{BatchBuilder, BatchOptions};
use ottla_replicas::DisklessMetrics;
use ottla_simulation::cluster::diskless::STORE;
use ottla_simulation::cluster::{Client, Cluster, Connection, Layout, NetworkFaults, Sent, THREE};
use ottla_simulation::store::SimulatedStore;
use ottla_vocabulary::{Instant, PartitionIndex, Timestamp};
use ottla_wire::create_topics_request::{CreatableReplicaAssignment, CreatableTopic, CreatableTopicConfig};
use ottla_wire::produce_request::{PartitionProduceData, TopicProduceData};
use ottla_wire::{CreateTopicsRequest, CreateTopicsResponse, ProduceRequest, ProduceResponse, Records};

/// The places of the brokers. The controller is at 0.
pub(super) const BROKERS: [usize; 3] = [1, 2, 3];

/// `replica.lag.time.max.ms`, much shorter than by default.
pub(super) const LAG_MS_MAX: u64 = 4000;

/// Lets every window become a parcel, for examples that need no realistic load.
pub(super) const ANY_PARCEL: &str = "ottla.diskless.parcel.min.bytes=0";

pub(super) struct Zones {
    pub(super) cluster: Cluster,
    pub(super) store: SimulatedStore,
    /// The number of the last batch.
    number: u64,
    pending: Vec<(Pending, Sent)>,
    /// The connections of routed producers, by zone and place.
    connections: BTreeMap<(&'static str, usize), Connection<Pending>>,
    outcomes: BTreeMap<&'static str, Outcome>,
}

/// A producer that sends one batch to each partition of a topic at an interval.
#[derive(Clone, Copy)]
pub(super) struct Flow {
    pub(super) topic: &'static str,
    /// The zone that it names, if it is routed.
    pub(super) zone: Option<&'static str>,
    pub(super) acks: i16,
    pub(super) batch_bytes: usize,
    pub(super) interval_ms: u64,
}

/// What happened to the batches of a topic.
#[derive(Default)]
pub(super) struct Outcome {
    /// The number of each acknowledged batch, by partition and offset.
    pub(super) acknowledged: BTreeMap<(i32, i64), u64>,
    pub(super) failed: usize,
    pub(super) throttle_ms_max: i32,
    latencies_ms: Vec<u64>,
}

#[derive(Clone, Copy)]
struct Pending {
    topic: &'static str,
    number: u64,
    since: Instant,
}

impl Outcome {
    /// Returns a percentile of the time until a response.
    pub(super) fn latency_ms(&self, percent: usize) -> u64 {
        let mut sorted = self.latencies_ms.clone();
        sorted.sort_unstable();
        sorted[(sorted.len() - 1) * percent / 100]
    }
}

impl Zones {
    /// Starts the brokers in these zones, with the topics `diskless` and `ordinary`. Broker `n` leads partition `n - 1`.
    pub(super) fn start(zones: [&str; 3], partitions: i32, properties: &str) -> Zones {
        Zones::start_with(zones, partitions, |_| properties.to_owned())
    }

    /// Like [`Zones::start`], with other properties for each place.
    pub(super) fn start_with(zones: [&str; 3], partitions: i32, properties: impl Fn(usize) -> String) -> Zones {
        let mut cluster = Cluster::new(Layout { controllers: 1, is_combined: false, ..THREE }, 1);
        let store = SimulatedStore::new(1);
        store.bucket().is_like_s3 = true;
        cluster.attach(&store);
        cluster.set_network_faults(NetworkFaults { is_steady: true, ..NetworkFaults::default() });
        for (place, zone) in ["none"].into_iter().chain(zones).enumerate() {
            let lines =
                format!("{STORE}broker.rack={zone}\nreplica.lag.time.max.ms={LAG_MS_MAX}\n{}", properties(place));
            cluster.unconfigure(place, "replica.selector.class");
            cluster.configure(place, &lines);
        }
        let mut zones = Zones {
            cluster,
            store,
            number: 0,
            pending: Vec::new(),
            connections: BTreeMap::new(),
            outcomes: BTreeMap::new(),
        };
        zones.settle();
        zones.create("diskless", partitions, "true");
        zones.create("ordinary", partitions, "false");
        zones.cluster.pass(1000).unwrap();
        zones
    }

    /// Starts all nodes, and waits until all replicas are in sync.
    pub(super) fn settle(&mut self) {
        self.cluster.start_all();
        let is_whole = |cluster: &Cluster| {
            (0..4).all(|place| cluster.serves(place))
                && cluster.image(0).unwrap().topics.partitions().all(|(_, _, one)| one.isr.len() == 3)
        };
        assert!(self.cluster.until(60_000, is_whole).unwrap());
        self.cluster.pass(1000).unwrap();
    }

    fn create(&mut self, name: &str, partitions: i32, is_diskless: &str) {
        let assignment = |partition_index| CreatableReplicaAssignment {
            partition_index,
            broker_ids: (0..3).map(|replica| 2 + (partition_index + replica) % 3).collect(),
        };
        let configs = [("diskless.enable", is_diskless), ("min.insync.replicas", "2")];
        let configs =
            configs.map(|(name, value)| CreatableTopicConfig { name: name.into(), value: Some(value.into()) });
        let topic = CreatableTopic {
            name: name.into(),
            num_partitions: -1,
            replication_factor: -1,
            assignments: (0..partitions).map(assignment).collect(),
            configs: configs.into_iter().collect(),
        };
        let request = CreateTopicsRequest { topics: vec![topic].into(), timeout_ms: 5000, validate_only: false };
        let bytes = self.cluster.ask(1, &request, 7, 6000).unwrap().unwrap();
        let response: CreateTopicsResponse<'_> = self.cluster.read(&bytes, 7).unwrap();
        assert!(response.topics.iter().all(|topic| topic.error_code == 0), "{response:?}");
    }

    /// Produces for this long. Requests may still be pending afterwards.
    pub(super) fn produce(&mut self, flows: &[Flow], millis: u64) {
        for elapsed in 0..millis {
            flows.iter().filter(|flow| elapsed % flow.interval_ms == 0).for_each(|flow| self.send(*flow));
            self.cluster.pass(1).unwrap();
            self.receive();
        }
    }

    /// Waits for the pending requests, and returns what has happened to a topic since the last call. A request fails
    /// if it gets no response.
    pub(super) fn outcome(&mut self, topic: &str) -> Outcome {
        for _ in 0..500 {
            let is_idle = self.pending.is_empty() && self.connections.values().all(|one| one.oldest().is_none());
            self.produce(&[], if is_idle { 0 } else { 10 });
        }
        self.connections.values_mut().for_each(Connection::close);
        self.receive();
        self.pending.drain(..).for_each(|(lost, _)| self.outcomes.entry(lost.topic).or_default().failed += 1);
        self.outcomes.remove(topic).unwrap_or_default()
    }

    /// Returns the bytes of all messages between brokers so far.
    pub(super) fn bytes_between_brokers(&self) -> u64 {
        BROKERS.iter().flat_map(|from| BROKERS.map(|to| self.cluster.bytes_sent(*from, to))).sum()
    }

    pub(super) fn metrics(&self) -> [DisklessMetrics; 3] {
        BROKERS.map(|place| self.cluster.node(place).unwrap().replicas.diskless_metrics())
    }

    /// Returns the sum of all partition epochs, which grows with each change of an ISR.
    pub(super) fn changes(&self) -> i32 {
        self.cluster.image(0).unwrap().topics.partitions().map(|(_, _, one)| one.partition_epoch).sum()
    }

    /// Returns the place of a partition's leader.
    pub(super) fn leader(&self, topic: &str, index: i32) -> Option<usize> {
        let image = self.cluster.image(0)?;
        Some(image.topics.by_text(topic)?.partition(PartitionIndex(index))?.leader?.0 as usize - 1)
    }

    /// Returns the places that a broker's Metadata names as the leaders of a topic.
    pub(super) fn named(&self, client: &Client, asked: usize, topic: &str) -> Vec<usize> {
        self.cluster.routes(client, asked, topic).unwrap().values().map(|route| route.place).collect()
    }

    /// Checks that all brokers have the same records in the topic `diskless`, and the acknowledged ones among them.
    #[track_caller]
    pub(super) fn check_logs(&mut self, outcome: &Outcome) {
        self.cluster.pass(2000).unwrap();
        for index in (0..).take_while(|index| self.leader("diskless", *index).is_some()) {
            let logs = BROKERS.map(|place| self.cluster.stored(place, &format!("diskless-{index}")));
            assert!(logs[0] == logs[1] && logs[1] == logs[2], "the replicas of partition {index} differ");
            for ((_, offset), number) in outcome.acknowledged.range((index, 0)..(index + 1, 0)) {
                let found = logs[0].get(*offset as usize).map(|record| &record.value[..8]);
                assert_eq!(found, Some(&number.to_be_bytes()[..]), "partition {index} at offset {offset}");
            }
        }
    }

    fn send(&mut self, Flow { topic, zone, acks, batch_bytes, .. }: Flow) {
        let leaders: Vec<usize> = match zone {
            Some(zone) => self.named(&Client::in_zone(zone), 1, topic),
            None => (0..).map_while(|index| self.leader(topic, index)).collect(),
        };
        for (index, leader) in (0..).zip(leaders) {
            self.number += 1;
            let mut value = vec![0; batch_bytes];
            value[..8].copy_from_slice(&self.number.to_be_bytes());
            let mut builder = BatchBuilder::new(BatchOptions::default());
            builder.push(Timestamp(1_700_000_000_000), None, Some(&value), &[]);
            let batch = builder.finish().unwrap();
            let partition_data = vec![PartitionProduceData { index, records: Some(Records::Bytes(&batch)) }].into();
            let topic_data = vec![TopicProduceData { name: topic.into(), partition_data, ..Default::default() }].into();
            let request = ProduceRequest { acks, timeout_ms: 30_000, topic_data, ..Default::default() };
            let pending = Pending { topic, number: self.number, since: self.cluster.now().instant };
            if let Some(zone) = zone {
                let connect = || self.cluster.connect(&Client::in_zone(zone), leader);
                self.connections.entry((zone, leader)).or_insert_with(connect).send(
                    &self.cluster,
                    pending,
                    &request,
                    12,
                );
                continue;
            }
            match self.cluster.send(leader, &request, 12) {
                Some(_) if acks == 0 => {}
                Some(sent) => self.pending.push((pending, sent)),
                None => self.outcomes.entry(topic).or_default().failed += 1,
            }
        }
    }

    fn receive(&mut self) {
        let mut ended = Vec::new();
        self.pending
            .retain(|(pending, sent)| sent.answered().unwrap().map(|answer| ended.push((*pending, answer))).is_none());
        self.connections.retain(|_, connection| {
            ended.extend(std::iter::from_fn(|| connection.receive(&self.cluster).unwrap()));
            !connection.is_closed()
        });
        for (Pending { topic, number, since }, answer) in ended {
            let outcome = self.outcomes.entry(topic).or_default();
            let Some(bytes) = answer else {
                outcome.failed += 1;
                continue;
            };
            let response: ProduceResponse<'_> = self.cluster.read(&bytes, 12).unwrap();
            let written = response.responses.iter().next().unwrap().partition_responses.iter().next().unwrap();
            outcome.latencies_ms.push(self.cluster.now().instant.since(since).as_millis() as u64);
            outcome.throttle_ms_max = outcome.throttle_ms_max.max(response.throttle_time_ms);
            if written.error_code == 0 {
                let other = outcome.acknowledged.insert((written.index, written.base_offset), number);
                assert_eq!(other, None, "two batches are acknowledged at {written:?}");
            } else {
                outcome.failed += 1;
            }
        }
    }
}
