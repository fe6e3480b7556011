//! Compares the previews of retention and deletion with the records that a broker then deletes.

use std::any::Any;
use std::collections::BTreeMap;
use std::io::Write;
use std::path::Path;
use std::process::Stdio;
use std::time::{Duration, Instant, SystemTime};

use anyhow::{Context, Result, ensure};
use fastrand::Rng;
use ottla_client::{Admin, Edge, NewRecord, NewTopic, OffsetQuery, Producer, ProducerSettings, Settings};
use ottla_harness::apache_kafka::{ApacheKafka, Setup};
use ottla_harness::ottla_broker::OttlaBroker;
use ottla_test_console::{Console, ottla, seeds};
use ottla_vocabulary::Timestamp;
use serde_json::{Value, json};
use tempfile::TempDir;

const HOUR: i64 = 3_600_000;
const SETTINGS: &str = "topics/settings";

/// The brokers' own retention in hours, which applies to a topic that removes its setting.
const DEFAULT_HOURS: i64 = 30;

/// The new value of each key; `None` removes it.
type Values = BTreeMap<&'static str, Option<String>>;

/// A generated topic whose retention was shortened.
struct Case {
    topic: String,
    partitions: i32,
    /// The number of its records that are older than the new limit.
    expired: i64,
    /// The consequences that the console has shown, and those that the command line has.
    said: [Value; 2],
}

/// A broker that checks retention all the time, with its clients.
struct World {
    console: Console,
    admin: Admin,
    producer: Producer,
    bootstrap: String,
    _broker: Box<dyn Any>,
    _folder: TempDir,
}

impl World {
    async fn start(further: &[&str]) -> Result<World> {
        World::around(further, |folder, properties| {
            let broker = OttlaBroker::start_configured(folder, &properties)?;
            Ok((broker.bootstrap.clone(), broker))
        })
        .await
    }

    /// `start` returns a broker's address, and the broker.
    async fn around<Broker: Any>(
        further: &[&str],
        start: impl FnOnce(&Path, Vec<String>) -> Result<(String, Broker)>,
    ) -> Result<World> {
        let folder = tempfile::tempdir()?;
        let hours = format!("log.retention.hours={DEFAULT_HOURS}");
        let properties = [
            "log.initial.task.delay.ms=0",
            "log.retention.check.interval.ms=50",
            "log.cleaner.backoff.ms=86400000",
            &hours,
        ];
        let properties = Vec::from_iter(properties.iter().chain(further).map(|line| (*line).to_owned()));
        let (address, broker) = start(folder.path(), properties)?;
        let bootstrap = [address.clone()];
        Ok(World {
            console: Console::start(&address, &[])?,
            admin: Admin::connect(&bootstrap, Settings::default()).await?,
            producer: Producer::connect(&bootstrap, ProducerSettings::default()).await?,
            bootstrap: address,
            _broker: Box::new(broker),
            _folder: folder,
        })
    }

    async fn create(&mut self, name: &str, partitions: i32, config: &[(&str, &str)]) -> Result<()> {
        let config = [("retention.ms", "-1")].iter().chain(config).map(|(key, value)| ((*key).into(), (*value).into()));
        let topic = NewTopic {
            name: name.to_owned(),
            partitions: Some(partitions),
            config: config.collect(),
            ..NewTopic::default()
        };
        self.admin.create_topic(&topic).await?;
        let deadline = Instant::now() + Duration::from_secs(120);
        while self.console.get(&format!("topics/{name}")).is_err() {
            ensure!(Instant::now() < deadline, "the console does not find topic {name}");
        }
        Ok(())
    }

    /// Writes one batch, with the age in hours and the size of each record. Half an hour more keeps them away from any limit.
    async fn write(&mut self, topic: &str, partition: i32, records: &[(i64, usize)]) -> Result<()> {
        let now = SystemTime::UNIX_EPOCH.elapsed()?.as_millis() as i64;
        let records = records.iter().map(|(hours, bytes)| NewRecord {
            key: Some(fastrand::u64(..).to_be_bytes().to_vec()),
            value: Some(vec![b'x'; *bytes]),
            timestamp: Some(Timestamp(now - hours * HOUR - HOUR / 2)),
            partition: Some(partition),
            ..NewRecord::default()
        });
        self.producer.send(topic, &Vec::from_iter(records)).await?;
        Ok(())
    }

    /// Returns the sum of a topic's log start offsets.
    async fn deleted(&mut self, topic: &str, partitions: i32) -> Result<i64> {
        let names = Vec::from_iter((0..partitions).map(|number| (topic.to_owned(), number)));
        Ok(self.admin.offsets(&names, OffsetQuery::Edge(Edge::Beginning)).await?.values().map(|start| start.0).sum())
    }

    /// Waits until a whole retention check has run with the present settings. A new topic is known no earlier than they are,
    /// and each of its expired records goes in a later check than the one before.
    async fn await_check(&mut self, marker: &str) -> Result<()> {
        self.create(marker, 1, &[("retention.ms", "1000")]).await?;
        let deadline = Instant::now() + Duration::from_secs(120);
        for count in 1..=3 {
            self.write(marker, 0, &[(1, 1)]).await?;
            while self.deleted(marker, 1).await? < count {
                ensure!(Instant::now() < deadline, "retention does not run");
                tokio::time::sleep(Duration::from_millis(10)).await;
            }
        }
        Ok(())
    }

    fn run(&self, line: &str) -> Result<String> {
        let output = ottla(&self.bootstrap)?.args(line.split(' ')).output()?;
        ensure!(output.status.success(), "{line}: {}", String::from_utf8_lossy(&output.stderr));
        Ok(String::from_utf8(output.stdout)?)
    }

    /// Runs a line of the shell on a terminal, types an answer, and returns what the terminal shows.
    fn answer(&self, line: &str, answer: &str) -> Result<String> {
        let ottla = ottla(&self.bootstrap)?;
        let mut script = std::process::Command::new("script");
        script.args(["-qec", &format!("{} {line}", ottla.get_program().display()), "/dev/null"]);
        script.envs(ottla.get_envs().filter_map(|(key, value)| Some((key, value?))));
        let mut child = script.stdin(Stdio::piped()).stdout(Stdio::piped()).spawn()?;
        let mut input = child.stdin.take().context("the input is piped")?;
        writeln!(input, "{answer}")?;
        Ok(String::from_utf8(child.wait_with_output()?.stdout)?)
    }
}

fn sentences(consequences: &Value) -> Vec<&str> {
    consequences.as_array().into_iter().flatten().filter_map(|one| one["text"].as_str()).collect()
}

/// Returns the first number of the sentence with this beginning, or 0 if there is none.
fn figure(consequences: &Value, beginning: &str) -> i64 {
    let sentence = sentences(consequences).into_iter().find(|text| text.starts_with(beginning)).unwrap_or_default();
    sentence.split(' ').find_map(|word| word.replace('\u{202f}', "").parse().ok()).unwrap_or(0)
}

/// Returns the settings that a topic begins with, and one of five kinds of change that shorten its retention.
fn generate_change(rng: &mut Rng, kind: u64, hours: i64) -> (Vec<(&'static str, &'static str)>, Values) {
    let time = ("retention.ms", Some(format!("{hours}h")));
    let size = ("retention.bytes", Some(format!("{}B", rng.u32(1..9000))));
    match kind {
        0 => (Vec::new(), [("retention.ms", None)].into()),
        1 => (
            vec![("cleanup.policy", "compact"), ("retention.ms", "108000000"), ("min.compaction.lag.ms", "8640000000")],
            [("cleanup.policy", Some("delete".to_owned()))].into(),
        ),
        2 => (Vec::new(), [time].into()),
        3 => (Vec::new(), [size].into()),
        _ => (Vec::new(), [time, size].into()),
    }
}

/// Generates a topic and a change of its retention, and previews and applies the change.
async fn play(world: &mut World, seed: u64) -> Result<Case> {
    let (mut rng, topic) = (Rng::with_seed(seed), format!("seed-{seed}"));
    let (partitions, hours) = (rng.i32(1..=3), if seed % 5 < 2 { DEFAULT_HOURS } else { rng.i64(1..70) });
    let (mut config, values) = generate_change(&mut rng, seed % 5, hours);
    config.push(("internal.segment.bytes", ["1500", "4000", "1000000"][rng.usize(..3)]));
    world.create(&topic, partitions, &config).await?;
    let mut expired = 0;
    for partition in 0..partitions {
        let mut age = rng.i64(20..80);
        for _ in 0..rng.usize(0..14) {
            age = (age - rng.i64(0..9)).max(0);
            let count = rng.usize(1..6);
            // Some producers' clocks are wrong.
            let record = |_| (if rng.u8(..25) == 0 { rng.i64(0..80) } else { age }, rng.usize(1..200));
            let batch = Vec::from_iter((0..count).map(record));
            expired += batch.iter().filter(|(age, _)| hours <= *age).count() as i64;
            world.write(&topic, partition, &batch).await?;
        }
    }
    let input = json!({"topic": topic, "values": values});
    let seen = world.console.preview(SETTINGS, &input)?;
    let options = String::from_iter(values.iter().map(|(key, value)| match value {
        Some(value) => format!(" --add-config {key}={value}"),
        None => format!(" --delete-config {key}"),
    }));
    let printed: Value = world.run(&format!("configs alter --topic {topic} --dry-run -o json{options}"))?.parse()?;
    ensure!(world.deleted(&topic, partitions).await? == 0, "seed {seed}: a preview has deleted records");
    world.console.apply(SETTINGS, &input, &seen)?;
    Ok(Case { topic, partitions, expired, said: [&seen["preview"], &printed].map(|one| one["consequences"].clone()) })
}

#[tokio::test]
async fn a_shorter_retention_deletes_what_its_preview_said() -> Result<()> {
    let mut world = World::start(&[]).await?;
    let (mut with_loss, mut with_rest) = (0, 0);
    for kind in 0..5 {
        let mut cases = Vec::new();
        for round in seeds(3) {
            cases.push(play(&mut world, 5 * round + kind).await?);
        }
        world.await_check(&format!("marker-{kind}")).await?;
        for Case { topic, partitions, expired, said: [said, _] } in &cases {
            let (gone, later) = (world.deleted(topic, *partitions).await?, figure(said, "Later"));
            assert_eq!(figure(said, "Deletes"), gone, "{topic}: {said}");
            assert!(later == 0 || gone + later <= *expired, "{topic}: only {expired} are beyond the limit: {said}");
            (with_loss, with_rest) = (with_loss + gone.signum(), with_rest + later.signum());
        }
        for Case { topic, said: [said, printed], .. } in &cases {
            assert_eq!(sentences(printed), sentences(said), "{topic}");
        }
    }
    assert!(5 <= with_loss && 3 <= with_rest, "too few seeds lose records now ({with_loss}) or later ({with_rest})");
    Ok(())
}

#[tokio::test]
async fn apache_kafka_deletes_no_more_than_the_bound() -> Result<()> {
    let mut world = World::around(&[], |folder, properties| {
        let kafka = ApacheKafka::start(folder, &Setup { properties, ..Setup::default() })?;
        Ok((kafka.bootstrap.clone(), kafka))
    })
    .await?;
    let (mut cases, mut all_gone) = (Vec::new(), 0);
    for seed in seeds(5) {
        cases.push(play(&mut world, seed).await?);
    }
    world.await_check("marker").await?;
    for Case { topic, partitions, said: [said, _], .. } in &cases {
        let gone = world.deleted(topic, *partitions).await?;
        assert!(gone <= figure(said, "Deletes at most"), "{topic}: {gone} are gone: {said}");
        all_gone += gone;
    }
    assert!(0 < all_gone, "no seed loses records");
    Ok(())
}

#[tokio::test]
async fn the_loss_in_tiered_storage_is_given_as_a_bound() -> Result<()> {
    let store = tempfile::tempdir()?;
    std::fs::write(store.path().join("ottla-store"), "")?;
    let root = format!("rsm.config.storage.root={}", store.path().display());
    let tiering = [
        "remote.log.storage.system.enable=true",
        "rsm.config.storage.backend.class=FileSystemStorage",
        "remote.log.manager.task.interval.ms=100",
        &root,
    ];
    let mut world = World::start(&tiering).await?;
    let config =
        [("remote.storage.enable", "true"), ("internal.segment.bytes", "1500"), ("local.retention.bytes", "1")];
    world.create("tiered", 1, &config).await?;
    for age in [9, 9, 8, 8, 8, 0, 0, 0] {
        world.write("tiered", 0, &[(age, 500)]).await?;
    }
    let input = json!({"topic": "tiered", "values": {"retention.ms": "2 h"}});
    let deadline = Instant::now() + Duration::from_secs(120);
    let seen = loop {
        let seen = world.console.preview(SETTINGS, &input)?;
        if seen.to_string().contains("did not tell which segments go") {
            break seen;
        }
        ensure!(Instant::now() < deadline, "no record is offloaded: {seen}");
    };
    assert!(seen.to_string().contains("Deletes at most 5 messages"), "{seen}");
    world.console.apply(SETTINGS, &input, &seen)?;
    world.await_check("marker").await?;
    assert!(world.deleted("tiered", 1).await? <= 5);
    Ok(())
}

#[tokio::test]
async fn a_larger_loss_or_another_topic_needs_a_new_preview() -> Result<()> {
    let mut world = World::start(&[]).await?;
    world.create("orders", 1, &[("internal.segment.bytes", "1500")]).await?;
    for _ in 0..5 {
        world.write("orders", 0, &[(0, 1000)]).await?;
    }
    let input = json!({"topic": "orders", "values": {"retention.bytes": "3000 B"}});
    let seen = world.console.preview(SETTINGS, &input)?;
    world.write("orders", 0, &[(0, 1000)]).await?;
    let refusal = world.console.apply(SETTINGS, &input, &seen).expect_err("one more message would go");
    assert!(refusal.to_string().contains("PREVIEW_CHANGED"), "{refusal}");

    let all = json!({"topic": "orders", "range": {"kind": "all"}});
    let inputs = [
        (SETTINGS, json!({"topic": "orders", "values": {"max.message.bytes": "2 MiB"}})),
        ("topics/partitions", json!({"topic": "orders", "partitions": "2"})),
        ("topics/delete-records", all),
        ("topics/delete", json!({"topic": "orders"})),
    ];
    let seen: Vec<Value> =
        inputs.iter().map(|(route, input)| world.console.preview(route, input)).collect::<Result<_>>()?;
    world.admin.delete_topic("orders").await?;
    world.create("orders", 1, &[("internal.segment.bytes", "1500")]).await?;
    for _ in 0..6 {
        world.write("orders", 0, &[(0, 1000)]).await?;
    }
    for ((route, input), seen) in inputs.iter().zip(&seen) {
        assert!(world.console.apply(route, input, seen).is_err(), "{route} was applied to another topic");
    }
    Ok(())
}

#[tokio::test]
async fn a_busy_topic_can_be_changed_and_loses_no_more_than_was_announced() -> Result<()> {
    let mut world = World::start(&[]).await?;
    world.create("busy", 1, &[("internal.segment.bytes", "1500")]).await?;
    let write = async |world: &mut World, count| {
        for _ in 0..count {
            let record = NewRecord { value: Some(vec![b'x'; 1000]), ..NewRecord::default() };
            world.producer.send("busy", &[record]).await?;
        }
        anyhow::Ok(())
    };
    write(&mut world, 30).await?;
    let input = json!({"topic": "busy", "values": {"retention.bytes": "10 kB"}});
    let seen = world.console.preview(SETTINGS, &input)?;
    write(&mut world, 5).await?;
    world.console.apply(SETTINGS, &input, &seen)?;
    world.await_check("marker").await?;
    let (said, gone) = (&seen["preview"]["consequences"], world.deleted("busy", 1).await?);
    let (now, soon) = (figure(said, "Deletes"), figure(said, "At the present pace"));
    assert!(now < gone && gone <= now + soon, "{gone} are gone: {said}");
    Ok(())
}

#[tokio::test]
async fn the_command_line_asks_only_on_a_terminal() -> Result<()> {
    let mut world = World::start(&[]).await?;
    world.create("orders", 1, &[]).await?;
    world.write("orders", 0, &[(9, 1); 6]).await?;
    let delete = "topics delete-records orders --partition 0 --before";
    assert!(world.run(&format!("{delete} 2 --dry-run"))?.contains("Deletes 2 messages"));
    for line in [&format!("{delete} 2"), "topics alter orders -c retention.ms=1h"] {
        let shown = world.answer(line, "n")?;
        assert!(shown.contains("Deletes") && shown.contains("[y/N]") && shown.contains("nothing was"), "{shown}");
    }
    world.await_check("marker").await?;
    assert_eq!(world.deleted("orders", 1).await?, 0);
    world.answer(&format!("{delete} 1"), "y")?;
    assert_eq!(world.deleted("orders", 1).await?, 1);
    assert!(!world.answer(&format!("{delete} 2 --yes"), "n")?.contains("[y/N]"));
    world.run(&format!("{delete} 3"))?;
    assert_eq!(world.deleted("orders", 1).await?, 3);

    world.run("configs alter --topic orders --delete-config retention.ms")?;
    world.await_check("second-marker").await?;
    let leader = world.admin.topic("orders").await?.context("the topic exists")?.partitions[0].leader;
    for brokers in ["--broker-defaults", &format!("--broker {leader}")] {
        let printed = world.run(&format!("configs alter {brokers} --add-config log.retention.ms=1h --dry-run"))?;
        assert!(printed.contains("topic orders:") && printed.contains("Deletes 3 messages"), "{printed}");
        assert!(!printed.contains("marker"), "{printed}");
    }
    let script = "script configs --alter --entity-type topics --entity-name orders --add-config retention.ms=1";
    let shown = world.answer(&format!("{script} --bootstrap-server {}", world.bootstrap), "n")?;
    assert!(shown.contains("Completed updating config") && !shown.contains("[y/N]"), "{shown}");
    Ok(())
}
