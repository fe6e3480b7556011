//! The brokers' own throttle for replicas that a reassignment adds, and the load that they report.

use ottla_records::{BatchBuilder, BatchOptions};
use ottla_replicas::moves::MoveMetrics;
use ottla_simulation::cluster::records::Ledger;
use ottla_simulation::cluster::{Cluster, DIRECTORIES, Death, Layout, NetworkFaults, THREE};
use ottla_vocabulary::{Duration, Instant, NodeId, Timestamp};
use ottla_wire::describe_log_dirs_response::DescribeLogDirsLoad;
use ottla_wire::fetch_request::{FetchPartition, FetchTopic};
use ottla_wire::produce_request::{PartitionProduceData, TopicProduceData};
use ottla_wire::{
    ApiKey, DescribeLogDirsRequest, DescribeLogDirsResponse, ErrorCode, FetchRequest, ProduceRequest, ProduceResponse,
    Records,
};

use crate::configs::{BROKER, set};
use crate::directories::partition;

/// Four brokers. Both partitions are on the first three, and the first leads them.
pub(crate) struct Moving(pub(crate) Cluster);

impl Moving {
    /// Starts the cluster, and writes this many batches of 50 kB to partition 0.
    pub(crate) fn begin(batches: usize) -> Moving {
        let mut cluster = Cluster::new(Layout { controllers: 1, brokers: 4, ..THREE }, 3);
        cluster.set_network_faults(NetworkFaults { is_steady: true, ..NetworkFaults::default() });
        cluster.start_all();
        assert!(cluster.until(30_000, |cluster| (0..4).all(|place| cluster.serves(place))).unwrap());
        assert!(Ledger::default().create(&mut cluster, 0, 3, false).unwrap());
        let mut moving = Moving(cluster);
        for to in [vec![1], vec![1, 2, 3]] {
            for index in 0..2 {
                assert!(Ledger::reassign(&mut moving.0, 0, index, Some(to.clone())).unwrap());
            }
            assert!(moving.0.until(10_000, |cluster| !Ledger::is_reassigning(cluster, 0)).unwrap());
        }
        moving.0.pass(2000).unwrap();
        (0..batches).for_each(|_| _ = moving.produce(0, 50_000));
        moving
    }

    /// Produces with acks=all, and returns the latency in milliseconds.
    pub(crate) fn produce(&mut self, index: i32, bytes: usize) -> u64 {
        let mut builder = BatchBuilder::new(BatchOptions::default());
        builder.push(Timestamp(1_700_000_000_000), None, Some(&vec![7; bytes]), &[]);
        let batch = builder.finish().unwrap();
        let data = PartitionProduceData { index, records: Some(Records::Bytes(&batch)) };
        let topic_id = self.0.image(0).unwrap().topics.by_text("flights").unwrap().id.0;
        let topic = TopicProduceData { topic_id, partition_data: vec![data].into(), ..TopicProduceData::default() };
        let request =
            ProduceRequest { acks: -1, timeout_ms: 5000, topic_data: vec![topic].into(), ..Default::default() };
        let began = self.now();
        let bytes = self.0.ask(0, &request, 13, 6000).unwrap().unwrap();
        let response: ProduceResponse<'_> = self.0.read(&bytes, 13).unwrap();
        assert_eq!(response.responses.iter().next().unwrap().partition_responses.iter().next().unwrap().error_code, 0);
        self.now().since(began).as_millis() as u64
    }

    /// Adds broker 4 to partition 0, and returns when that began.
    fn start(&mut self, rate_max: i64) -> Instant {
        let began = self.now();
        assert!(Ledger::reassign_throttled(&mut self.0, 0, ("flights", 0), Some(vec![1, 2, 3, 4]), rate_max).unwrap());
        began
    }

    /// Waits until the move has finished, and returns the seconds since `began`.
    fn finish(&mut self, began: Instant) -> f64 {
        assert!(self.0.until(120_000, |cluster| !Ledger::is_reassigning(cluster, 0)).unwrap());
        self.now().since(began).as_secs_f64()
    }

    /// Produces a batch in each interval for some time, and returns the highest latency.
    fn keep_producing(&mut self, (index, bytes): (i32, usize), interval_ms: u64, seconds: u64) -> u64 {
        let latencies = (0..seconds * 1000 / interval_ms).map(|_| {
            let latency = self.produce(index, bytes);
            self.0.pass(interval_ms.saturating_sub(latency)).unwrap();
            latency
        });
        latencies.max().unwrap()
    }

    /// Asks the first broker for the first records of partition 0, and waits for at most `millis`.
    fn consume(&mut self, bytes: i32, millis: u64) {
        let topic_id = self.0.image(0).unwrap().topics.by_text("flights").unwrap().id.0;
        let data = FetchPartition { partition_max_bytes: bytes, ..Default::default() };
        let topic = FetchTopic { topic_id, partitions: vec![data].into(), ..FetchTopic::default() };
        self.0.ask(0, &FetchRequest { topics: vec![topic].into(), ..Default::default() }, 17, millis).unwrap();
    }

    /// Consumes five times a second, while the disks take `delay_ms` for each read.
    fn keep_consuming(&mut self, delay_ms: u64, seconds: u64) {
        self.0.disk(0).set_cold(true);
        for _ in 0..5 * seconds {
            (0..2).for_each(|directory| self.0.hang_directory(0, directory, true));
            self.consume(1000, delay_ms);
            (0..2).for_each(|directory| self.0.hang_directory(0, directory, false));
            self.0.pass(200 - delay_ms).unwrap();
        }
    }

    /// Starts a cluster in which 1 MB has gone into partition 0 and 2 MB have come out, followed by a minute of silence.
    fn after_a_burst() -> Moving {
        let mut moving = Moving::begin(20);
        (0..2).for_each(|_| moving.consume(2_000_000, 1000));
        moving.0.pass(60_000).unwrap();
        moving
    }

    /// Returns the megabytes in and out that the hourly load of partition 0 at its leader accounts for.
    fn remembered_megabytes(&mut self) -> [f64; 2] {
        let leader = partition(&self.0.image(0).unwrap(), 0).leader.unwrap();
        let hourly = self.describe(leader.0 as usize - 1, true).2.remove(1);
        [(hourly.bytes_in, hourly.covered_ms), (hourly.bytes_out, hourly.role_covered_ms)]
            .map(|(rate, ms)| (rate * f64::from(ms) / 1e9).round())
    }

    fn now(&self) -> Instant {
        self.0.now().instant
    }

    fn metrics(&self, place: usize) -> MoveMetrics {
        self.0.node(place).unwrap().replicas.move_metrics()
    }

    /// Returns a broker's rate for moves, and the directory and the loads of partition 0 there.
    fn describe(&mut self, place: usize, include_load: bool) -> (i64, String, Vec<DescribeLogDirsLoad>) {
        let bytes = self
            .0
            .ask(place, &DescribeLogDirsRequest { topics: None, include_load, ..Default::default() }, 5, 5000)
            .unwrap()
            .unwrap();
        let response: DescribeLogDirsResponse<'_> = self.0.read(&bytes, 5).unwrap();
        for result in &response.results {
            for topic in &result.topics {
                if let Some(one) = topic.partitions.iter().find(|one| one.partition_index == 0) {
                    return (response.move_rate, result.log_dir.to_string(), one.loads.iter().collect());
                }
            }
        }
        panic!("broker {} has no replica", place + 1);
    }
}

#[test]
fn a_bound_holds_across_a_restart_and_ends_with_the_move() {
    let mut moving = Moving::begin(40);
    let began = moving.start(100_000);
    moving.0.pass(5000).unwrap();
    let (leader, follower) = (moving.metrics(0), moving.metrics(3));
    assert_eq!((leader.replicas_out, leader.rate, follower.replicas_in, follower.rate), (1, 100_000, 1, 100_000));
    assert!((400_000..=600_000).contains(&follower.bytes_in), "{follower:?}");
    moving.0.end(0, Death::Kill);
    moving.0.start(0);
    assert!(moving.0.until(30_000, |cluster| cluster.serves(0)).unwrap());
    let seconds = moving.finish(began);
    assert!((18.0..35.0).contains(&seconds), "2 MB at 100 kB/s took {seconds} s");
    moving.0.pass(3000).unwrap();
    assert_eq!(partition(&moving.0.image(0).unwrap(), 0).move_rate_max, None);
    assert!((0..4).all(|place| 1_000_000 < moving.metrics(place).rate));
}

#[test]
fn a_move_reaches_its_rate_although_no_producer_wakes_its_fetches() {
    let mut moving = Moving::begin(200);
    let began = moving.start(5_000_000);
    let seconds = moving.finish(began);
    assert!((1.8..3.2).contains(&seconds), "10 MB at 5 MB/s took {seconds} s");
}

#[test]
fn a_move_finishes_although_producers_write_faster_than_its_rate_and_never_holds_them_up() {
    let mut moving = Moving::begin(4);
    let calm = moving.keep_producing((0, 10_000), 50, 1);
    moving.start(40_000);
    // The backlog of 400 kB takes 10 s. Meanwhile 200 kB arrive in each second.
    let early = moving.keep_producing((0, 10_000), 50, 7);
    assert!(Ledger::is_reassigning(&moving.0, 0), "new records do not free the backlog from the throttle");
    let late = moving.keep_producing((0, 10_000), 50, 7);
    assert!(partition(&moving.0.image(0).unwrap(), 0).isr.contains(&NodeId(4)));
    assert!(early.max(late) <= 2 * calm, "latency rose from {calm} ms to {early} and {late} ms");
}

#[test]
fn the_rate_falls_when_latency_rises_but_not_below_its_minimum() {
    let mut moving = Moving::begin(100);
    assert_eq!(set(&mut moving.0, 0, &[(BROKER, "", "ottla.move.rate.min", "30000")]), [ErrorCode::None]);
    moving.keep_producing((1, 100), 200, 30);
    moving.start(100_000);
    moving.keep_producing((1, 100), 200, 12);
    assert_eq!((moving.metrics(0).rate, moving.metrics(0).latency_backoffs), (100_000, 0));
    moving.0.hold(ApiKey::Fetch, 150);
    moving.keep_producing((1, 100), 400, 24);
    assert_eq!((moving.metrics(0).rate, moving.metrics(0).latency_backoffs), (30_000, 2));
}

#[test]
fn the_rate_falls_when_consumers_wait_for_the_disk() {
    let mut moving = Moving::begin(100);
    assert_eq!(set(&mut moving.0, 0, &[(BROKER, "", "ottla.move.rate.min", "30000")]), [ErrorCode::None]);
    moving.keep_consuming(2, 12);
    moving.start(100_000);
    moving.keep_consuming(2, 12);
    assert_eq!(moving.metrics(0).latency_backoffs, 0);
    moving.keep_consuming(50, 22);
    assert_eq!(moving.metrics(0).rate, 30_000);
}

#[test]
fn a_broker_that_leads_nothing_lowers_its_rate_when_its_replication_is_slow() {
    let mut moving = Moving::begin(100);
    assert_eq!(set(&mut moving.0, 0, &[(BROKER, "", "ottla.move.rate.min", "30000")]), [ErrorCode::None]);
    assert!(Ledger::reassign(&mut moving.0, 0, 1, Some(vec![1, 2, 4])).unwrap());
    moving.keep_producing((1, 100), 100, 22);
    moving.start(100_000);
    moving.keep_producing((1, 100), 400, 12);
    assert_eq!(moving.metrics(3).latency_backoffs, 0, "a longer wait for records is no harm");
    moving.0.hold(ApiKey::Fetch, 150);
    moving.keep_producing((1, 100), 400, 24);
    assert_eq!(moving.metrics(3).rate, 30_000);
}

#[test]
fn the_rate_falls_when_another_replica_leaves_its_isr() {
    let mut moving = Moving::begin(10);
    moving.start(10_000);
    assert_eq!(set(&mut moving.0, 0, &[(BROKER, "", "ottla.move.rate.min", "1000")]), [ErrorCode::None]);
    moving.0.pass(3000).unwrap();
    moving.0.end(2, Death::Kill);
    assert!(
        moving.0.until(15_000, |cluster| cluster.node(0).unwrap().replicas.move_metrics().isr_backoffs == 1).unwrap()
    );
    assert_eq!(moving.metrics(0).rate, 5000);
}

#[test]
fn a_directory_that_is_named_before_the_replica_exists_gets_it() {
    for directory in DIRECTORIES {
        let mut moving = Moving::begin(1);
        Ledger::relocate(&mut moving.0, 3, 0, directory).unwrap();
        let began = moving.start(0);
        moving.finish(began);
        assert_eq!((moving.describe(3, false).1.as_str(), moving.metrics(3).directory_bytes), (directory, 0));
    }
}

#[test]
fn moves_between_directories_keep_to_their_rate_and_reach_it() {
    let mut moving = Moving::begin(400);
    let rate = (BROKER, "", "replica.alter.log.dirs.io.max.bytes.per.second", "40000000");
    assert_eq!(set(&mut moving.0, 0, &[rate]), [ErrorCode::None]);
    moving.0.pass(1000).unwrap();
    let from = moving.describe(1, false).1;
    let began = moving.now();
    Ledger::relocate(&mut moving.0, 1, 0, DIRECTORIES.into_iter().find(|path| *path != from).unwrap()).unwrap();
    let is_done = |cluster: &Cluster| cluster.node(1).unwrap().replicas.move_metrics().directory_replicas == 0;
    assert!(moving.0.until(10_000, is_done).unwrap());
    let took = moving.now().since(began);
    assert!(Duration::from_millis(400) <= took && took <= Duration::from_millis(700), "20 MB at 40 MB/s took {took:?}");
}

#[test]
fn load_is_reported_on_request_and_a_copy_does_not_count_as_load() {
    let mut moving = Moving::begin(0);
    let began = moving.now();
    moving.keep_producing((0, 10_000), 100, 60);
    moving.consume(3_030_000, 1000);
    assert!(moving.now().since(began) < Duration::from_secs(61));
    let rounded = |loads: Vec<DescribeLogDirsLoad>| -> Vec<(i32, f64, f64)> {
        let round = |rate: f64| (rate / 25_000.0).round() * 25.0;
        loads.iter().map(|one| (one.window_seconds, round(one.bytes_in), round(one.bytes_out))).collect()
    };
    let (rate, _, loads) = moving.describe(0, true);
    assert_eq!((rate, rounded(loads)), (50_000_000, vec![(300, 100.0, 50.0), (3600, 100.0, 50.0)]));
    let (rate, _, loads) = moving.describe(0, false);
    assert_eq!((rate, loads), (-1, vec![]), "Apache's clients get Apache's response");
    moving.start(0);
    moving.keep_producing((0, 10_000), 100, 15);
    for follower in [1, 3] {
        assert_eq!(rounded(moving.describe(follower, true).2), [(300, 100.0, 0.0), (3600, 100.0, 0.0)]);
    }
}

#[test]
fn the_load_of_a_burst_survives_new_leaders_and_the_loss_of_every_process() {
    let mut moving = Moving::after_a_burst();
    for place in 0..3 {
        moving.0.end(place, Death::Kill);
        moving.0.pass(2000).unwrap();
        moving.0.start(place);
        assert!(moving.0.until(30_000, |cluster| cluster.serves(place)).unwrap());
        moving.0.pass(5000).unwrap();
    }
    assert_eq!(moving.remembered_megabytes(), [1.0, 2.0]);
}

#[test]
fn the_load_of_a_single_replica_survives_a_move_and_a_restart() {
    let mut moving = Moving::after_a_burst();
    assert!(Ledger::reassign(&mut moving.0, 0, 0, Some(vec![4, 2])).unwrap());
    moving.finish(moving.now());
    assert!(Ledger::reassign(&mut moving.0, 0, 0, Some(vec![4])).unwrap());
    moving.0.pass(5000).unwrap();
    assert_eq!(moving.remembered_megabytes(), [1.0, 2.0]);
    moving.0.stop(3);
    assert!(moving.0.until(30_000, |cluster| cluster.node(3).is_none()).unwrap());
    moving.0.start(3);
    assert!(moving.0.until(30_000, |cluster| cluster.serves(3)).unwrap());
    moving.0.pass(2000).unwrap();
    assert_eq!(moving.remembered_megabytes(), [1.0, 2.0]);
}
