//! Measures a scrape of a broker with 1,000 replicas, under the default names and with rules of the JMX exporter.

use std::time::{Duration, Instant};

use anyhow::{Result, ensure};
use ottla_harness::http;
use ottla_test_cluster::{Cluster, Shape, until};

use crate::report::{Figure, Report};
use crate::scenario::Extent;
use crate::server::Whose;

const FIRST: Figure = Figure { name: "first scrape of 1,000 replicas with rules", unit: "ms", goal: "" };
const RENAMED: Figure = Figure { name: "later scrape of 1,000 replicas with rules", unit: "ms", goal: "< 100 ms" };
const DEFAULT: Figure = Figure { name: "scrape of 1,000 replicas", unit: "ms", goal: "< 100 ms" };

/// Measures one of three nodes, each of which has a replica of every partition.
///
/// # Errors
/// When a server fails, or series are missing.
pub fn measure(whose: Whose, extent: Extent, report: &mut Report) -> Result<()> {
    if whose == Whose::Kafka {
        return Ok(());
    }
    let rules = tempfile::NamedTempFile::new()?;
    std::fs::write(&rules, rules_text())?;
    let setting = format!("ottla.metrics.rules.file={}", rules.path().display());
    let mut cluster = Cluster::start_with(Shape::Measured { is_apache: false }, |_| vec![setting.clone()])?;
    cluster.create("topic", extent.partitions, 3, 2)?;
    let address = cluster.metrics_address(cluster.ids()[0]).to_owned();
    let scrape = |path: &str| {
        let began = Instant::now();
        let page = http::call(&address, "GET", path, "", Duration::from_secs(60))?.1;
        let took = began.elapsed().as_secs_f64() * 1e3;
        let found = page.lines().filter(|line| line.starts_with("kafka_log_log_size{")).count();
        ensure!(found == extent.partitions as usize, "only {found} replicas are reported");
        Ok(took)
    };
    until("all replicas are there", || scrape("/metrics?names=default").map(Some))?;
    report.push(DEFAULT, whose, scrape("/metrics?names=default")?);
    report.push(FIRST, whose, scrape("/metrics")?);
    report.push(RENAMED, whose, scrape("/metrics")?);
    Ok(())
}

/// Returns rules like the usual ones: twenty that match no partition, and then a general one.
fn rules_text() -> String {
    let rule = |attribute: &str| {
        let pattern = format!(r"kafka.(\w+)<type=(.+), name=(.+), (.+)=(.+), (.+)=(.+)><>{attribute}");
        format!("- {{pattern: '{pattern}', name: kafka_$1_$2_$3, labels: {{$4: $5, $6: $7}}}}\n")
    };
    let others: String = (0..20).map(|number| rule(&format!("Other{number}"))).collect();
    format!("lowercaseOutputName: true\nrules:\n{others}{}", rule("Value"))
}
