//! Measures the web console: its memory, its answers, and its page in Chromium, on a small and on a very large cluster.
//!
//! The browser's part is `console/web/tests/bench/measure.ts`. Apache Kafka's column is the same console in front of
//! Apache's broker. The [`journeys`] start their own clusters, and have no such column.

mod browser;
mod journeys;

use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};

use anyhow::{Context, Result, ensure};
use ottla_client::{Admin, Codec, Compression, NewRecord, NewTopic, Producer, ProducerSettings, Settings};
use ottla_harness::ottla_broker::{peak_resident_bytes, processor_time, resident_bytes};
use ottla_harness::process::{self, Process};
use ottla_harness::{http, ports};
use ottla_vocabulary::Offset;
use serde_json::Value;

use crate::report::{Figure, Report};
use crate::scenario::MIB;
use crate::server::{Server, Whose};
use crate::statistics::quantile;

const READY: Figure = Figure { name: "console, from exec to its first sentence", unit: "ms", goal: "≤ 100 ms" };
const IDLE: Figure = Figure { name: "console, resident when idle", unit: "MiB", goal: "≤ 32 MiB" };
const SEARCHING: Figure = Figure { name: "console, resident at most while searching", unit: "MiB", goal: "≤ 64 MiB" };
const LARGE: Figure = Figure { name: "console, large cluster, resident", unit: "MiB", goal: "" };
const LARGE_PEAK: Figure = Figure { name: "console, large cluster, resident at most", unit: "MiB", goal: "" };
const CPU: Figure = Figure { name: "console, large cluster, CPU with one viewer", unit: "%", goal: "" };
const TAIL: Figure = Figure { name: "console, large cluster, p99 of an answer", unit: "ms", goal: "≤ 50 ms" };

/// The figures that the browser reports, by their keys.
const OF_BROWSER: [(&str, Figure); 5] = [
    ("sentence", Figure { name: "console, first sentence with a cold cache", unit: "ms", goal: "≤ 400 ms" }),
    ("search", Figure { name: "console, the oldest message found by its text", unit: "s", goal: "≤ 20 s" }),
    ("largeSentence", Figure { name: "console, large cluster, first sentence", unit: "ms", goal: "≤ 400 ms" }),
    ("step", Figure { name: "console, large cluster, slowest opening, sorting or jump", unit: "ms", goal: "≤ 300 ms" }),
    ("frame", Figure { name: "console, large cluster, longest frame", unit: "ms", goal: "≤ 50 ms" }),
];

/// The routes whose answers are timed. They sort by a column other than the stored order.
const ROUTES: [&str; 5] =
    ["today", "topics?sort=-lag", "groups?sort=-behind", "topics/wide/partitions?sort=-end", "jump?q=77"];

/// The partitions of the ordinary topics, each of which some groups read.
const PARTITIONS_EACH: i32 = 10;

/// The partitions of the widest topic, and the topics in one request. A request creates fewer than 10,000 partitions.
const WIDE_MAX: i32 = 9000;
const TOPICS_AT_ONCE: usize = 100;

/// The partitions of the topic that is searched.
const SEARCHED_PARTITIONS: i32 = 4;

const PATIENCE: Duration = Duration::from_secs(600);

/// The size of the cluster.
#[derive(Clone, Copy, Debug, clap::Args)]
pub struct Sizes {
    /// The partitions of the scenario `console`. Up to a tenth of them are in one topic.
    #[arg(long = "console-partitions", default_value_t = 100_000, value_parser = clap::value_parser!(i32).range(100..))]
    partitions: i32,
    /// Its groups.
    #[arg(long = "console-groups", default_value_t = 10_000)]
    groups: usize,
    /// The messages of 1 KiB that it searches.
    #[arg(long = "console-messages", default_value_t = 10_000_000)]
    messages: usize,
}

/// A running console.
struct Console {
    process: Process,
    address: String,
}

impl Sizes {
    /// Returns the sizes of a brief run.
    pub fn hundredth(self) -> Sizes {
        Sizes { partitions: (self.partitions / 100).max(100), groups: self.groups / 100, messages: self.messages / 100 }
    }
}

/// Measures on one node: first with one long topic, and then with very many topics and groups.
///
/// # Errors
/// When a server or the browser fails.
pub fn measure(whose: Whose, folder: &Path, sizes: Sizes, report: &mut Report) -> Result<()> {
    if whose == Whose::Ottla {
        journeys::measure(folder, report)?;
    }
    let (broker, _) = Server::start(whose, folder, &[])?;
    let (bootstrap, runtime) = ([broker.bootstrap().to_owned()], tokio::runtime::Runtime::new()?);
    runtime.block_on(Box::pin(write_messages(&bootstrap, sizes.messages)))?;
    let began = Instant::now();
    let console = Console::start(folder, broker.bootstrap(), 0)?;
    report.push(READY, whose, began.elapsed().as_secs_f64() * 1e3);
    std::thread::sleep(Duration::from_secs(5));
    report.push(IDLE, whose, resident_bytes(console.process.id())? as f64 / MIB);
    console.browse("small", folder, whose, report)?;
    report.push(SEARCHING, whose, peak_resident_bytes(console.process.id())? as f64 / MIB);
    drop(console);

    runtime.block_on(Box::pin(enlarge(&bootstrap, sizes)))?;
    let console = Console::start(folder, broker.bootstrap(), sizes.groups)?;
    let (id, began, mut took) = (console.process.id(), Instant::now(), Vec::new());
    let used = processor_time(id)?;
    // One request a second, for long enough to cover several rounds of observing.
    for _ in 0..30 {
        console.get("today")?;
        std::thread::sleep(Duration::from_secs(1));
    }
    report.push(CPU, whose, 100.0 * (processor_time(id)? - used).as_secs_f64() / began.elapsed().as_secs_f64());
    for route in ROUTES.iter().cycle().take(500) {
        let began = Instant::now();
        console.get(route)?;
        took.push(began.elapsed().as_secs_f64() * 1e3);
        std::thread::sleep(Duration::from_millis(30));
    }
    took.sort_by(f64::total_cmp);
    report.push(TAIL, whose, quantile(&took, 0.99));
    console.browse("large", folder, whose, report)?;
    report.push(LARGE, whose, resident_bytes(id)? as f64 / MIB);
    report.push(LARGE_PEAK, whose, peak_resident_bytes(id)? as f64 / MIB);
    Ok(())
}

fn program() -> Result<PathBuf> {
    process::built("ottla-console")
}

impl Console {
    /// Starts a console, and waits until it has seen all groups.
    fn start(folder: &Path, bootstrap: &str, groups: usize) -> Result<Console> {
        let ([port], program) = (ports::free()?, program()?);
        let address = format!("127.0.0.1:{port}");
        let properties =
            format!("listener=http://{address}\nclusters=bench\ncluster.bench.kafka.bootstrap.servers={bootstrap}\n");
        let console = Console { process: crate::http::start(&program, folder, &properties)?, address };
        let began = Instant::now();
        loop {
            let today = console.get("today").and_then(|text| Ok(serde_json::from_str::<Value>(&text)?));
            if today.as_ref().is_ok_and(|today| today["groups"] == groups) {
                return Ok(console);
            }
            ensure!(began.elapsed() < PATIENCE, "the console answers {today:?}\n{}", console.process.last_lines());
            std::thread::sleep(Duration::from_millis(5));
        }
    }

    fn get(&self, route: &str) -> Result<String> {
        let (status, text) = http::call(&self.address, "GET", &format!("/api/clusters/bench/{route}"), "", PATIENCE)?;
        ensure!(status == 200, "{route} answered {status} {text}");
        Ok(text)
    }

    /// Runs one of the browser's measurements, and reports its figures.
    fn browse(&self, name: &str, folder: &Path, whose: Whose, report: &mut Report) -> Result<()> {
        let mut command = browser::playwright(folder, &["--config", "tests/bench", "--grep", name]);
        command.env("OTTLA_BENCH_URL", format!("http://{}/c/bench", self.address));
        let figures = browser::figures(&mut command).with_context(|| self.process.last_lines())?;
        for (key, figure) in OF_BROWSER {
            figures.get(key).into_iter().for_each(|value| report.push(figure, whose, *value));
        }
        Ok(())
    }
}

/// Writes the topic `haystack` with lz4. Only its oldest message has the word `needle`, and a search begins at the newest.
async fn write_messages(bootstrap: &[String], count: usize) -> Result<()> {
    Admin::connect(bootstrap, Settings::default()).await?.create_topic(&topic("haystack", SEARCHED_PARTITIONS)).await?;
    let settings = ProducerSettings { compression: Compression::new(Codec::Lz4), ..ProducerSettings::default() };
    let mut producer = Producer::connect(bootstrap, settings).await?;
    let record = |number: usize| {
        let (word, delay) = (if number == 0 { "needle" } else { "straw" }, number * 7919 % 1000);
        let legs = format!(r#"{{"flight":{number},"origin":"SFO","delay":{delay}}},"#);
        let value = format!(r#"{{"kind":"{word}","legs":[{}{{}}]}}"#, legs.repeat(1000 / legs.len()));
        NewRecord { key: Some(number.to_string().into()), value: Some(value.into()), ..NewRecord::default() }
    };
    for first in (0..count).step_by(2000) {
        producer.send("haystack", &Vec::from_iter((first..count.min(first + 2000)).map(record))).await?;
    }
    Ok(())
}

/// Creates the topics, and groups that each have unread messages in one of them.
async fn enlarge(bootstrap: &[String], sizes: Sizes) -> Result<()> {
    let settings = Settings { timeout: PATIENCE, ..Settings::default() };
    let mut admin = Admin::connect(bootstrap, settings).await?;
    let wide = (sizes.partitions / 10).min(WIDE_MAX);
    let names = (0..(sizes.partitions - wide) / PARTITIONS_EACH).map(|number| format!("topic-{number}"));
    let topics: Vec<NewTopic> = names.map(|name| topic(&name, PARTITIONS_EACH)).collect();
    let mut producer = Producer::connect(bootstrap, ProducerSettings::default()).await?;
    let record = NewRecord { value: Some(vec![0]), partition: Some(0), ..NewRecord::default() };
    admin.create_topic(&topic("wide", wide)).await?;
    for some in topics.chunks(TOPICS_AT_ONCE) {
        admin.create_topics(some).await?.into_values().collect::<Result<(), _>>()?;
        for (place, topic) in some.iter().enumerate() {
            producer.send(&topic.name, &vec![record.clone(); 2 + place]).await?;
        }
    }
    for (group, topic) in topics.iter().cycle().take(sizes.groups).enumerate() {
        let offsets = (0..PARTITIONS_EACH).map(|number| ((topic.name.clone(), number), Offset::ZERO));
        admin.set_group_offsets(&format!("group-{group}"), &offsets.collect()).await?;
    }
    Ok(())
}

fn topic(name: &str, partitions: i32) -> NewTopic {
    NewTopic { name: name.to_owned(), partitions: Some(partitions), ..NewTopic::default() }
}
