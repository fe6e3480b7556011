//! The brokers together serve the metrics of kafka_exporter, each series from one node.
//!
//! With `KAFKA_EXPORTER` set to that program, `cargo test -p ottla-test-cluster --test lag -- --ignored` compares them
//! with its own, series by series.

#![allow(clippy::unwrap_used)] // a failed test may panic anywhere

use std::collections::BTreeMap;
use std::process::Command;
use std::time::{SystemTime, UNIX_EPOCH};

use anyhow::{Result, ensure};
use ottla_client::{Admin, GroupConsumer, GroupProtocol, GroupSettings, NewRecord, Producer, TransactionalProducer};
use ottla_harness::process::Process;
use ottla_harness::{http, ports};
use ottla_test_cluster::{Cluster, Shape, TIMEOUT, until};
use ottla_vocabulary::{Offset, Timestamp};
use tokio::runtime::Runtime;

const CONTROLLER: i32 = 1;

/// Values by series, each written as its name followed by its label values in the order of the labels' names.
type Series = BTreeMap<String, f64>;

/// A controller and three brokers, with topics and groups in all states that the metrics tell apart.
struct Fixture {
    cluster: Cluster,
    running: Vec<i32>,
    _members: Vec<GroupConsumer>,
    runtime: Runtime,
}

impl Fixture {
    fn start(shows_all_offsets: bool) -> Fixture {
        // The session outlasts a stall, which would otherwise move leaders away from their preferred replicas.
        let properties = format!(
            "ottla.lag.enable=true ottla.lag.interval.ms=200 ottla.lag.show.all.offsets={shows_all_offsets} \
             ottla.lag.topic.exclude.regex=idde ottla.lag.group.regex=^g- ottla.lag.group.exclude.regex=secret \
             share.coordinator.state.topic.num.partitions=3 transaction.state.log.num.partitions=3 \
             offsets.topic.num.partitions=3 group.initial.rebalance.delay.ms=0 broker.session.timeout.ms=9000"
        );
        let shape = Shape::Separate { controllers: 1, brokers: 3 };
        let mut cluster = Cluster::start_with(shape, |_| properties.split(' ').map(str::to_owned).collect()).unwrap();
        for (topic, replicas) in [("orders", 3), ("single", 1), ("hidden", 3)] {
            cluster.create(topic, 3, replicas, 1).unwrap();
        }
        let runtime = Runtime::new().unwrap();
        let members = runtime.block_on(Box::pin(fill(&cluster.brokers().into_values().collect::<Vec<_>>()))).unwrap();
        Fixture { running: cluster.ids(), cluster, _members: members, runtime }
    }

    fn of_node(&self, id: i32) -> Result<Series> {
        Ok(parse(&http::get(self.cluster.metrics_address(id), "/metrics")?))
    }

    /// Returns the series of all running nodes. Fails if two nodes have the same one.
    fn series(&self) -> Result<Series> {
        let mut all = Series::new();
        for &id in &self.running {
            for (name, value) in self.of_node(id)? {
                ensure!(all.insert(name.clone(), value).is_none(), "{name} comes from two nodes");
            }
        }
        Ok(all)
    }

    /// Waits until each of these lines holds: a series and its value, or `-` if it must be absent.
    #[track_caller]
    fn expect(&self, lines: &str) {
        let attempt = || {
            let series = self.series()?;
            for (name, value) in lines.lines().filter_map(|line| line.trim().rsplit_once(' ')) {
                ensure!(
                    series.get(name).copied() == value.parse().ok(),
                    "{name} is {:?}, not {value}",
                    series.get(name)
                );
            }
            Ok(Some(()))
        };
        until("the metrics are as expected", attempt).unwrap();
    }

    /// Waits for the lags in seconds. They need searches at the leaders, so they can follow the other series by some rounds.
    #[track_caller]
    fn expect_ages(&self) {
        let attempt = || {
            let series = self.series()?;
            for (labels, expected) in [
                ("g-gone 0", 3600.0_f64),
                (r#"g-\"all\" 0"#, 1800.0),
                (r#"g-\"all\" 1"#, 1800.0),
                (r#"g-\"all\" 2"#, 1800.0),
            ] {
                let age = series.get(&format!("kafka_consumergroup_lag_seconds {labels} orders"));
                let range = 0.8 * expected..1.2 * expected;
                ensure!(age.is_some_and(|age| range.contains(age)), "{labels}: {age:?}");
            }
            Ok(Some(()))
        };
        until("the ages are as expected", attempt).unwrap();
    }

    fn kill(&mut self, id: i32) {
        self.cluster.kill_node(id).unwrap();
        self.running.retain(|one| *one != id);
    }
}

/// Writes ten records to each partition, ten minutes apart and up to ten minutes ago, and creates the groups.
async fn fill(brokers: &[String]) -> Result<Vec<GroupConsumer>> {
    let now = SystemTime::now().duration_since(UNIX_EPOCH)?.as_millis() as i64;
    let record = |number: i32| {
        let timestamp = Some(Timestamp(now - 600_000 * i64::from(10 - number / 3)));
        NewRecord { value: Some(vec![0]), timestamp, partition: Some(number % 3), ..NewRecord::default() }
    };
    let mut producer = Producer::connect(brokers, Default::default()).await?;
    for topic in ["orders", "single", "hidden"] {
        producer.send(topic, &(0..30).map(record).collect::<Vec<_>>()).await?;
    }
    let mut admin = Admin::connect(brokers, Default::default()).await?;
    let offsets = |list: &[(&str, i32, i64)]| {
        list.iter().map(|(topic, number, at)| (((*topic).to_owned(), *number), Offset(*at))).collect()
    };
    admin.delete_records(&offsets(&[("orders", 2, 1)])).await?;
    for (group, list) in [
        ("g-gone", &[("orders", 0, 4), ("orders", 1, 10), ("hidden", 0, 1)][..]),
        ("g-\"all\"", &[("orders", 0, 7), ("orders", 1, 7), ("orders", 2, 7)]),
        ("g-ahead", &[("single", 0, 15)]),
        ("g-classic", &[("orders", 0, 2), ("single", 1, 3)]),
        ("g-modern", &[("orders", 0, 2)]),
        ("g-secret", &[("orders", 0, 1)]),
        ("other", &[("orders", 0, 1)]),
    ] {
        admin.set_group_offsets(group, &offsets(list)).await?;
    }
    let mut members = Vec::new();
    for (group, protocol) in [("g-classic", GroupProtocol::Classic), ("g-modern", GroupProtocol::Consumer)] {
        let mut member =
            GroupConsumer::join(brokers, GroupSettings { protocol, ..Default::default() }, group, &["orders"]);
        member.next().await?;
        members.push(member);
    }
    Ok(members)
}

fn parse(page: &str) -> Series {
    const PREFIXES: [&str; 4] = ["kafka_broker", "kafka_topic_", "kafka_consumergroup_", "ottla_group_"];
    let samples = page.lines().filter(|line| PREFIXES.iter().any(|prefix| line.starts_with(prefix))).map(|line| {
        let (series, value) = line.rsplit_once(' ').unwrap();
        let (name, labels) = series.trim_end_matches("\"}").split_once('{').unwrap_or((series, ""));
        let labels: BTreeMap<&str, &str> = labels.split("\",").filter_map(|label| label.split_once("=\"")).collect();
        let words = [name].into_iter().chain(labels.into_values());
        (words.collect::<Vec<_>>().join(" "), value.parse().unwrap())
    });
    samples.collect()
}

const OF_GROUPS: &str = r#"
    kafka_consumergroup_current_offset g-gone 0 orders 4
    kafka_consumergroup_current_offset g-gone 2 orders -1
    kafka_consumergroup_current_offset_sum g-gone orders 13
    kafka_consumergroup_lag g-gone 0 orders 6
    kafka_consumergroup_lag g-gone 1 orders 0
    kafka_consumergroup_lag g-gone 2 orders -1
    kafka_consumergroup_lag_sum g-gone orders 6
    kafka_consumergroup_lag_seconds g-gone 1 orders 0
    kafka_consumergroup_lag_seconds g-gone 2 orders -
    kafka_consumergroup_lag_sum g-\"all\" orders 9
    kafka_consumergroup_members g-gone 0
    kafka_consumergroup_members g-classic 1
    kafka_consumergroup_members g-modern 1
    kafka_consumergroup_lag g-gone 0 hidden -
    kafka_consumergroup_members g-secret -
    kafka_consumergroup_members other -
    ottla_group_status g-gone stopped 1
    ottla_group_status g-modern stalled 1"#;

#[test]
fn each_series_comes_from_one_node_and_survives_its_loss() {
    let mut fixture = Fixture::start(true);
    fixture.expect(OF_GROUPS);
    fixture.expect_ages();
    fixture.expect(
        "kafka_brokers 3
         kafka_topic_partitions orders 3
         kafka_topic_partitions hidden -
         kafka_topic_partition_current_offset 2 orders 10
         kafka_topic_partition_oldest_offset 2 orders 1
         kafka_topic_partition_replicas 2 orders 3
         kafka_topic_partition_in_sync_replica 2 orders 3
         kafka_topic_partition_leader_is_preferred 2 orders 1
         kafka_topic_partition_under_replicated_partition 2 orders 0
         kafka_consumergroup_lag g-ahead 0 single -5",
    );

    let brokers: Vec<String> = fixture.cluster.brokers().into_values().collect();
    let starts = [0, 1].map(|number| (("orders".to_owned(), number), Offset(6))).into();
    let create = async || {
        Admin::connect(&brokers, Default::default()).await?.set_offsets_of_group("g-queue", true, &starts).await
    };
    until("the share group exists", || Ok(Some(fixture.runtime.block_on(Box::pin(create()))?))).unwrap();
    fixture.expect(
        "kafka_consumergroup_current_offset g-queue 1 orders 6
         kafka_consumergroup_lag_sum g-queue orders 8
         ottla_group_last_commit_age_seconds g-queue -",
    );

    let coordinates = |id: &i32| fixture.of_node(*id).unwrap().contains_key("kafka_consumergroup_members g-gone");
    let coordinator = fixture.running.iter().copied().find(coordinates).unwrap();
    let lost = fixture.cluster.partitions("single").unwrap().iter().position(|one| one.leader == coordinator).unwrap();
    fixture.kill(coordinator);
    fixture.expect(&format!(
        "kafka_brokers 2
         kafka_topic_partition_under_replicated_partition 2 orders 1
         kafka_topic_partition_leader {lost} single -
         kafka_topic_partition_current_offset {lost} single -
         kafka_topic_partition_leader_is_preferred {lost} single 0"
    ));
    assert!(
        fixture.of_node(CONTROLLER).unwrap().contains_key(&format!("kafka_topic_partition_replicas {lost} single"))
    );
    fixture.expect(OF_GROUPS);
    fixture.expect_ages();
}

#[test]
fn a_broker_reports_while_the_quorum_is_down_but_not_while_it_is_cut_off() {
    let mut fixture = Fixture::start(true);
    fixture.expect(OF_GROUPS);
    fixture.cluster.pause_node(CONTROLLER).unwrap();
    fixture.running.retain(|id| *id != CONTROLLER);
    for &broker in &fixture.running {
        let name = "kafka_server_broker_metadata_metrics_last_applied_record_lag_ms";
        let is_behind = || Ok((9e3..1e6).contains(&fixture.cluster.metric(broker, name)?).then_some(()));
        until("the metadata is older than a session", is_behind).unwrap();
    }
    fixture.expect(OF_GROUPS);

    let others = fixture.running.split_off(1);
    for &id in &others {
        fixture.cluster.pause_node(id).unwrap();
    }
    until("no series is left", || Ok(fixture.series()?.is_empty().then_some(()))).unwrap();
    for id in others.into_iter().chain([CONTROLLER]) {
        fixture.cluster.resume_node(id).unwrap();
        fixture.running.push(id);
    }
    fixture.expect(OF_GROUPS);
}

#[test]
fn markers_and_aborted_records_keep_no_group_waiting() {
    let fixture = Fixture::start(true);
    let brokers: Vec<String> = fixture.cluster.brokers().into_values().collect();
    // The partitions have three leaders, of which one is the group's coordinator.
    let records = [0, 1, 2].map(|number| NewRecord { partition: Some(number), ..NewRecord::default() });
    let write = async || -> Result<()> {
        let mut producer = TransactionalProducer::connect(&brokers, Default::default(), "writer").await?;
        producer.send("orders", &records).await?;
        producer.commit().await?;
        producer.send("orders", &records[1..]).await?;
        producer.abort().await?;
        let mut admin = Admin::connect(&brokers, Default::default()).await?;
        for (group, offset) in [("g-done", 11), ("g-late", 10)] {
            let offsets = [0, 1, 2].map(|number| (("orders".to_owned(), number), Offset(offset)));
            admin.set_group_offsets(group, &offsets.into()).await?;
        }
        Ok(())
    };
    fixture.runtime.block_on(Box::pin(write())).unwrap();
    fixture.expect(
        "ottla_group_status g-late stopped 1
         ottla_group_status g-done ok 1
         kafka_consumergroup_lag_sum g-done orders 7
         kafka_consumergroup_lag_seconds g-done 0 orders 0
         kafka_consumergroup_lag_seconds g-done 1 orders 0
         kafka_consumergroup_lag_seconds g-done 2 orders 0",
    );
    fixture.runtime.block_on(Box::pin(write())).unwrap();
    fixture.expect("ottla_group_status g-done stopped 1");
}

#[test]
fn the_settings_change_without_a_restart() {
    let fixture = Fixture::start(false);
    fixture.expect(
        "kafka_consumergroup_lag g-classic 0 orders 8
         kafka_consumergroup_lag g-classic 1 orders -1
         kafka_consumergroup_lag g-modern 0 orders 8
         kafka_consumergroup_lag g-classic 1 single -
         kafka_consumergroup_members g-gone 0
         kafka_consumergroup_lag g-gone 0 orders -",
    );
    let change = |old: &str, new: &str| {
        for id in &fixture.running {
            let file = fixture.cluster.folder().join(format!("node-{id}/server.properties"));
            std::fs::write(&file, std::fs::read_to_string(&file).unwrap().replace(old, new)).unwrap();
        }
    };
    change("show.all.offsets=false", "show.all.offsets=true");
    fixture.expect("kafka_consumergroup_lag g-gone 0 orders 6");
    change("lag.enable=true", "lag.enable=false");
    until("no series is left", || Ok(fixture.series()?.is_empty().then_some(()))).unwrap();
}

#[test]
#[ignore = "compares with the program kafka_exporter, named by KAFKA_EXPORTER"]
fn the_series_equal_those_of_kafka_exporter() {
    let program = std::env::var("KAFKA_EXPORTER").expect("KAFKA_EXPORTER names the program");
    for shows_all in [true, false] {
        let mut fixture = Fixture::start(shows_all);
        let [port] = ports::free().unwrap();
        let address = format!("127.0.0.1:{port}");
        let mut command = Command::new(&program);
        command.args(fixture.cluster.brokers().values().map(|broker| format!("--kafka.server={broker}")));
        command.args([
            "--topic.exclude=idde",
            "--group.filter=^g-",
            "--group.exclude=secret",
            "--refresh.metadata=200ms",
        ]);
        command.arg(if shows_all { "--offset.show-all" } else { "--no-offset.show-all" });
        command.arg(format!("--web.listen-address={address}"));
        let mut exporter =
            Process::start("kafka_exporter", &mut command, &fixture.cluster.folder().join("exporter.log")).unwrap();
        exporter.wait_for_port(port, TIMEOUT).unwrap();
        println!("{} series are equal", compare(&fixture, &address, shows_all, None));
        let leader = fixture.cluster.partitions("single").unwrap()[2].leader;
        fixture.kill(leader);
        fixture.expect("kafka_brokers 2");
        println!("{} with a broker down", compare(&fixture, &address, shows_all, Some((2, "single"))));
    }
}

/// Waits until both have the same series and values, apart from the differences that `docs/reference/status.md` lists. Returns their number.
fn compare(fixture: &Fixture, exporter: &str, shows_all: bool, leaderless: Option<(i32, &str)>) -> usize {
    let is_comparable = |name: &str| {
        let is_ours = name.starts_with("ottla_") || name.starts_with("kafka_consumergroup_lag_seconds");
        let is_without_members = ["g-gone", "g-\\\"all", "g-ahead"].iter().any(|group| name.contains(group));
        let is_hidden = !shows_all && (is_without_members || name.contains("g-modern")) && !name.contains("_members");
        let has_no_leader = leaderless.is_some_and(|(number, topic)| {
            let is_of_partition =
                name.starts_with("kafka_consumergroup_") && name.ends_with(&format!(" {number} {topic}"));
            is_of_partition || (name.starts_with("kafka_consumergroup_current_offset_sum") && name.ends_with(topic))
        });
        !is_ours && !is_hidden && !has_no_leader && name != "kafka_consumergroup_members g-modern"
    };
    let comparable = |series: Series| -> Series {
        // The exporter reports the addresses of the listener that it was given. Each node has a host of its own.
        let without_port = |name: String| match name.split_once(':') {
            Some((host, rest)) => format!("{host} {}", rest.split_once(' ').unwrap().1),
            None => name,
        };
        series
            .into_iter()
            .filter(|(name, _)| is_comparable(name))
            .map(|(name, value)| (without_port(name), value))
            .collect()
    };
    let attempt = || {
        let (_, page) = http::call(exporter, "GET", "/metrics", "", TIMEOUT)?;
        let (ours, theirs) = (comparable(fixture.series()?), comparable(parse(&page)));
        let differing = ours.keys().chain(theirs.keys()).filter(|name| ours.get(*name) != theirs.get(*name));
        let differing: BTreeMap<_, _> = differing.map(|name| (name, (ours.get(name), theirs.get(name)))).collect();
        ensure!(differing.is_empty(), "ours and theirs differ: {differing:?}");
        Ok(Some(ours.len()))
    };
    until("the series are equal", attempt).unwrap()
}
