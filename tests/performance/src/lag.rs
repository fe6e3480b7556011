//! Measures a scrape of the lag metrics of 10,000 partitions and 2,000 groups. Beside Apache Kafka, it scrapes the
//! program that `KAFKA_EXPORTER` names.

use std::process::Command;
use std::time::{Duration, Instant};

use anyhow::{Context, Result, ensure};
use ottla_client::{Admin, NewRecord, Producer};
use ottla_harness::ottla_broker::processor_time;
use ottla_harness::process::Process;
use ottla_harness::{http, ports};
use ottla_test_cluster::{Cluster, Shape, TIMEOUT, until};
use ottla_vocabulary::Offset;

use crate::report::{Figure, Report};
use crate::scenario::Extent;
use crate::server::Whose;

const SCRAPE: Figure = Figure { name: "lag of 10,000 partitions and 2,000 groups scraped", unit: "s", goal: "≤ 1 s" };
const CPU: Figure = Figure { name: "broker CPU for a scrape and the 30 s after it", unit: "s", goal: "" };

const TOPICS: i32 = 200;
/// Each group reads one whole topic.
const GROUPS: i32 = 2000;

/// Longer than any scrape timeout in use.
const SCRAPE_MAX: Duration = Duration::from_secs(300);

/// Measures on three nodes. Ottla's three pages are fetched one after the other, with all their other metrics.
///
/// # Errors
/// When a server fails, or series are missing.
pub fn measure(whose: Whose, extent: Extent, report: &mut Report) -> Result<()> {
    let exporter = std::env::var("KAFKA_EXPORTER").ok().filter(|_| whose == Whose::Kafka);
    if whose == Whose::Kafka && exporter.is_none() {
        println!("not measured for Apache Kafka: KAFKA_EXPORTER does not name the program kafka_exporter");
        return Ok(());
    }
    let shape = Shape::Measured { is_apache: whose == Whose::Kafka };
    let mut cluster = Cluster::start_with(shape, |_| vec!["ottla.lag.enable=true".to_owned()])?;
    cluster.create("first", 1, 3, 2)?;
    let partitions = 10 * extent.partitions / TOPICS;
    (0..TOPICS).try_for_each(|topic| cluster.create(&format!("topic-{topic}"), partitions, 1, 1))?;
    let brokers: Vec<String> = cluster.brokers().into_values().collect();
    tokio::runtime::Runtime::new()?.block_on(Box::pin(fill(&brokers, partitions)))?;
    let (pages, _exporter) = match exporter {
        None => (cluster.ids().into_iter().map(|id| cluster.metrics_address(id).to_owned()).collect(), None),
        Some(program) => {
            let [port] = ports::free()?;
            let mut command = Command::new(program);
            command.arg(format!("--kafka.server={}", brokers[0])).arg(format!("--web.listen-address=127.0.0.1:{port}"));
            let mut process = Process::start("kafka_exporter", &mut command, &cluster.folder().join("exporter.log"))?;
            process.wait_for_port(port, TIMEOUT)?;
            (vec![format!("127.0.0.1:{port}")], Some(process))
        }
    };
    let scrape = || {
        let began = Instant::now();
        let pages = pages.iter().map(|page| Ok(http::call(page, "GET", "/metrics", "", SCRAPE_MAX)?.1));
        let (pages, took) = (pages.collect::<Result<Vec<String>>>()?, began.elapsed());
        let lines = pages.iter().flat_map(|page| page.lines());
        let found = lines.filter(|line| line.starts_with("kafka_consumergroup_lag{") && line.ends_with(" 1")).count();
        ensure!(found == (GROUPS * partitions) as usize, "only {found} series have the right lag");
        Ok(took)
    };
    until("all series are there", || scrape().map(Some))?;
    let used = || cluster.process_ids().into_iter().map(processor_time).sum::<Result<Duration>>();
    let before = used()?;
    report.push(SCRAPE, whose, scrape().context("scrape again")?.as_secs_f64());
    std::thread::sleep(Duration::from_secs(30));
    report.push(CPU, whose, (used()? - before).as_secs_f64());
    Ok(())
}

/// Writes a record to each partition, which no group has read.
async fn fill(brokers: &[String], partitions: i32) -> Result<()> {
    let mut producer = Producer::connect(brokers, Default::default()).await?;
    let record = |number| NewRecord { value: Some(vec![0]), partition: Some(number), ..NewRecord::default() };
    let records: Vec<NewRecord> = (0..partitions).map(record).collect();
    for topic in 0..TOPICS {
        producer.send(&format!("topic-{topic}"), &records).await?;
    }
    let mut admin = Admin::connect(brokers, Default::default()).await?;
    for group in 0..GROUPS {
        let offsets = (0..partitions).map(|number| ((format!("topic-{}", group % TOPICS), number), Offset::ZERO));
        admin.set_group_offsets(&format!("group-{group}"), &offsets.collect()).await?;
    }
    Ok(())
}
