//! The metrics that Strimzi's dashboard for the bridge queries.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::sync::atomic::AtomicU64;
use std::sync::atomic::Ordering::Relaxed;
use std::time::{Duration, SystemTime, UNIX_EPOCH};

use ottla_client::traffic::{Timing, Traffic};
use ottla_http::Counters;
use ottla_metrics::table::Process;
use ottla_metrics::{Page, Spelling};
use parking_lot::Mutex;
use tokio::time::Instant;

use crate::Bridge;

/// Averages and rates cover between one and two windows, as in Kafka's clients.
const WINDOW: Duration = Duration::from_secs(30);
/// The topics for which one client has series. Callers may be able to create any number.
const TOPICS_MAX: usize = 1000;

/// The page, which remembers the names that rules have given.
pub(crate) struct Metrics {
    page: Mutex<Page>,
    http: Arc<Counters>,
}

/// The measurements of the producers, or of one consumer.
pub(crate) struct Meter {
    pub(crate) traffic: Arc<Traffic>,
    pub(crate) partitions: AtomicU64,
    pub(crate) polling_micros: AtomicU64,
    /// The records and bytes of each topic.
    topics: Mutex<BTreeMap<String, (usize, usize)>>,
    /// The readings at the start of the previous and of the current window.
    windows: Mutex<[Reading; 2]>,
}

/// The counters from which averages and rates are derived.
#[derive(Clone, Copy)]
struct Reading {
    time: Instant,
    /// The count and the microseconds of produce, fetch and commit requests.
    requests: [(u64, u64); 3],
    polling_micros: u64,
}

/// The averages and rates since the start of the previous window.
struct Recent {
    /// The mean milliseconds of produce, fetch and commit requests. It is NaN without any, as in Kafka's clients.
    latencies: [f64; 3],
    fetch_rate: f64,
    polling_ratio: f64,
}

impl Meter {
    pub(crate) fn new() -> Meter {
        let start = Reading { time: Instant::now(), requests: [(0, 0); 3], polling_micros: 0 };
        Meter {
            traffic: Arc::default(),
            partitions: AtomicU64::new(0),
            polling_micros: AtomicU64::new(0),
            topics: Mutex::default(),
            windows: Mutex::new([start; 2]),
        }
    }

    pub(crate) fn on_records(&self, topic: &str, count: usize, bytes: usize) {
        let mut topics = self.topics.lock();
        if let Some(sums) = topics.get_mut(topic) {
            *sums = (sums.0 + count, sums.1 + bytes);
        } else if 0 < count && topics.len() < TOPICS_MAX {
            topics.insert(topic.to_owned(), (count, bytes));
        }
    }

    fn read(&self) -> Reading {
        let read = |timing: &Timing| (timing.count.load(Relaxed), timing.micros.load(Relaxed));
        let requests = [&self.traffic.produces, &self.traffic.fetches, &self.traffic.commits].map(read);
        Reading { time: Instant::now(), requests, polling_micros: self.polling_micros.load(Relaxed) }
    }

    fn start_window(&self) {
        let mut windows = self.windows.lock();
        *windows = [windows[1], self.read()];
    }

    fn recent(&self) -> Recent {
        let then = self.windows.lock()[0];
        let now = self.read();
        let seconds = (now.time - then.time).as_secs_f64();
        let count = |kind: usize| (now.requests[kind].0 - then.requests[kind].0) as f64;
        let latency = |kind: usize| (now.requests[kind].1 - then.requests[kind].1) as f64 / 1000.0 / count(kind);
        let polling_ratio = ((now.polling_micros - then.polling_micros) as f64 / 1e6 / seconds).min(1.0);
        Recent { latencies: [0, 1, 2].map(latency), fetch_rate: count(1) / seconds, polling_ratio }
    }
}

/// Starts a new window of all meters at intervals.
pub(crate) async fn keep_windows(bridge: &Bridge) {
    while bridge.metrics.is_some() {
        tokio::time::sleep(WINDOW).await;
        bridge.producers.meter.start_window();
        bridge.consumers.all().iter().for_each(|consumer| consumer.meter.start_window());
    }
}

impl Metrics {
    pub(crate) fn new(spelling: Spelling, http: Arc<Counters>) -> Metrics {
        Metrics { page: Mutex::new(Page::new(Process::Bridge, spelling)), http }
    }

    pub(crate) fn render(&self, bridge: &Bridge) -> String {
        let (mut page, consumers) = (self.page.lock(), bridge.consumers.all());
        self.http.add_to(&mut page, "strimzi_bridge_http_server");
        page.add("ottla_bridge_consumers", &[], consumers.len());
        page.add("ottla_bridge_replicas", &[], bridge.replicas.count());
        page.add("ottla_bridge_records_failed_total", &[], bridge.producers.failed.load(Relaxed));
        add_producers(&mut page, bridge);
        // Consumers of different groups may have the same name. As with JMX, only one of them has series.
        let mut names = BTreeSet::new();
        for consumer in consumers.iter().filter(|consumer| names.insert(consumer.id.name.as_str())) {
            add_consumer(&mut page, &consumer.id.name, &consumer.meter);
        }
        page.add_process();
        page.finish()
    }
}

fn add_producers(page: &mut Page, bridge: &Bridge) {
    let (id, meter) = (bridge.producers.client_id.as_str(), &bridge.producers.meter);
    let mut sessions = bridge.logins.sessions();
    sessions.push(Arc::clone(bridge.logins.own()));
    let count = sessions.iter().filter(|session| session.clients.producer.get().is_some()).count();
    if 0 < count {
        page.add("strimzi_bridge_kafka_producer_count", &[id, "kafka-metrics-count"], count);
    }
    let labels = [id, "producer-metrics"];
    page.add("strimzi_bridge_kafka_producer_connection_count", &labels, meter.traffic.connections.load(Relaxed));
    page.add("strimzi_bridge_kafka_producer_request_latency_avg", &labels, meter.recent().latencies[0]);
    let topics = meter.topics.lock().clone();
    for (topic, (count, bytes)) in &topics {
        let labels = [id, topic, "producer-topic-metrics"];
        page.add("strimzi_bridge_kafka_producer_record_send_total", &labels, *count);
        page.add("strimzi_bridge_kafka_producer_byte_total", &labels, *bytes);
    }
}

fn add_consumer(page: &mut Page, id: &str, meter: &Meter) {
    let (Recent { latencies: [_, fetch_ms, commit_ms], fetch_rate, polling_ratio }, traffic) =
        (meter.recent(), &meter.traffic);
    let now = SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or_default().as_secs();
    let heartbeat = Some(traffic.heartbeat_seconds.load(Relaxed)).filter(|seconds| 0 < *seconds);
    let (client, group, fetches) =
        ("consumer-metrics", "consumer-coordinator-metrics", "consumer-fetch-manager-metrics");
    for (name, kind, value) in [
        ("connection_count", client, traffic.connections.load(Relaxed) as f64),
        ("poll_idle_ratio_avg", client, polling_ratio),
        ("assigned_partitions", group, meter.partitions.load(Relaxed) as f64),
        ("commit_total", group, traffic.commits.count.load(Relaxed) as f64),
        ("commit_latency_avg", group, commit_ms),
        ("last_heartbeat_seconds_ago", group, heartbeat.map_or(-1.0, |then| now.saturating_sub(then) as f64)),
        ("fetch_rate", fetches, fetch_rate),
        ("fetch_latency_avg", fetches, fetch_ms),
    ] {
        page.add(&format!("strimzi_bridge_kafka_consumer_{name}"), &[id, kind], value);
    }
    let topics = meter.topics.lock().clone();
    for (topic, (count, bytes)) in &topics {
        page.add("strimzi_bridge_kafka_consumer_records_consumed_total", &[id, topic, fetches], *count);
        page.add("strimzi_bridge_kafka_consumer_bytes_consumed_total", &[id, topic, fetches], *bytes);
    }
}
