//! Compares our spellings with those that the JMX exporter and Strimzi's metrics reporter give to Apache Kafka's metrics.
//!
//! `apache_kafka/recorded.txt` has the series that both served when it was recorded. To compare with the running programs, run the
//! ignored test; with `OTTLA_ACCEPT=1` it records again. `OTTLA_RULES` may name one more file of rules to compare.
//! The beans of Connect are not compared, because no worker runs here.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};

use ottla_harness::apache_kafka::{CLUSTER_ID, Setup, render_properties};
use ottla_harness::java::{self, Jars};
use ottla_harness::ports;
use ottla_metrics::table::{self, Process};
use ottla_metrics::{AllowList, Page, Rules, Spelling};

const RULES: [&str; 2] = ["features.yaml", "empty.yaml"];
const REPORTER: &str = "reporter";
/// The beans that exist only in a worker, during recovery, after pruning or a share fetch, or after a transfer to or from tiered storage.
const NOT_IN_ORACLE: [&str; 5] =
    ["kafka.connect", "ToRecover", "last-pruned", "DelayedShareFetch", "RemoteLogManager remote-"];

fn file(name: &str) -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/metrics/apache_kafka").join(name)
}

/// Returns the value that a label has in the oracle's node.
fn example(metric: &str, label: &str) -> &'static str {
    match label {
        // Kafka creates these for a topic only when something fails. Without a topic, the last one tests an exact object name.
        "topic" if ["failed", "rejected", "bytesout", "remote"].iter().any(|word| metric.contains(word)) => "",
        "topic" if metric.contains("_totalshare") || metric.contains("conversions") => "",
        "topic" => "t",
        "group" => "g",
        "partition" | "networkProcessor" => "0",
        "request" | "delayedOperation" => "Produce",
        "error" => "NONE",
        "version" => "13",
        "quantile" => "0.50",
        "listener" => "PLAINTEXT",
        "current_state" => "leader",
        "protocol" => "classic",
        "state" if metric.ends_with("num_partitions") => "active",
        "state" => "Stable",
        "logDirectory" => "/data",
        "user" => "ANONYMOUS",
        "client_id" | "clientid" => "a->b",
        "clientId" => "Replica",
        "ackType" => "Accept",
        "ip" => "127.0.0.1",
        _ => panic!("{metric}: the label {label} has no example"),
    }
}

/// Returns our series, for the reporter or for a file of rules.
fn ours(spelling: &str) -> BTreeSet<String> {
    let mut text = String::new();
    for process in [Process::Node, Process::Worker] {
        let mut page = Page::new(
            process,
            match spelling {
                REPORTER => Spelling::Reporter(AllowList::parse(".*").unwrap()),
                _ => Spelling::Exporter(Rules::parse(&std::fs::read_to_string(file(spelling)).unwrap()).unwrap()),
            },
        );
        for metric in table::metrics(process) {
            if metric.bean().is_some_and(|bean| !NOT_IN_ORACLE.iter().any(|part| bean.contains(part))) {
                let labels: Vec<&str> = metric.labels.iter().map(|label| example(metric.name, label)).collect();
                page.add(metric.name, &labels, 1);
            }
        }
        text += &page.finish();
    }
    series(&text)
}

/// Returns the samples of a page without their values, and with their labels sorted.
fn series(page: &str) -> BTreeSet<String> {
    let samples = page.lines().filter(|line| !line.starts_with('#')).filter_map(|line| line.rsplit_once(' '));
    let sorted = |(series, _): (&str, &str)| {
        let Some((name, labels)) = series.trim_end_matches('}').split_once('{') else { return series.to_owned() };
        let mut labels: Vec<&str> = labels.strip_suffix('"').unwrap().split("\",").collect();
        labels.sort_unstable();
        format!("{name}{{{}\"}}", labels.join("\","))
    };
    samples.map(sorted).collect()
}

fn listing() -> String {
    let section = |name: &str| format!("# {name}\n{}\n", Vec::from_iter(ours(name)).join("\n"));
    [REPORTER].into_iter().chain(RULES).map(section).collect()
}

/// Runs the oracle, and returns the directory with its pages.
fn run(jars: Jars, rules: &[&str]) -> tempfile::TempDir {
    let (folder, [broker, controller]) = (tempfile::tempdir().unwrap(), ports::free().unwrap());
    let properties = [
        "offsets.topic.num.partitions=1",
        "group.initial.rebalance.delay.ms=0",
        "remote.log.storage.system.enable=true",
        "remote.log.storage.manager.class.name=MetricsOracle$UnusedStore",
        "remote.log.metadata.manager.listener.name=PLAINTEXT",
        "rlmm.config.remote.log.metadata.topic.replication.factor=1",
        "rlmm.config.remote.log.metadata.topic.num.partitions=1",
    ]
    .map(str::to_owned);
    let setup = Setup { properties: properties.into(), ..Setup::default() };
    let properties = render_properties(broker, controller, &folder.path().join("data"), &setup);
    std::fs::write(folder.path().join("server.properties"), properties).unwrap();
    let mut oracle = java::compiled(jars, &[file("MetricsOracle.java")], "MetricsOracle").unwrap();
    oracle.args(["server.properties", CLUSTER_ID, &format!("127.0.0.1:{broker}")]);
    let output = oracle.args(rules.iter().map(|name| file(name))).current_dir(&folder).output().unwrap();
    assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
    folder
}

#[test]
fn the_series_are_those_that_were_recorded() {
    let (ours, recorded) = (listing(), std::fs::read_to_string(file("recorded.txt")).unwrap());
    let new: Vec<&str> = ours.lines().filter(|line| !recorded.lines().any(|known| known == *line)).collect();
    assert!(ours == recorded, "run the ignored test with OTTLA_ACCEPT=1; new series: {new:#?}");
}

#[test]
#[ignore = "starts Apache Kafka twice"]
fn apache_kafka_serves_each_of_our_series() {
    let more = std::env::var_os("OTTLA_RULES").map(|rules| rules.into_string().unwrap());
    let rules: Vec<&str> = RULES.into_iter().chain(more.as_deref()).collect();
    let (exporter, reporter) = (run(Jars::JmxExporter, &rules), run(Jars::MetricsReporter, &[]));
    let mut unknown = Vec::new();
    for (spelling, folder) in rules.iter().map(|name| (*name, &exporter)).chain([(REPORTER, &reporter)]) {
        let name = Path::new(spelling).file_name().unwrap().to_str().unwrap();
        let page = std::fs::read_to_string(folder.path().join(format!("{name}.prom"))).unwrap();
        let theirs = series(&page.replace(folder.path().to_str().unwrap(), ""));
        unknown.extend(ours(spelling).difference(&theirs).map(|series| format!("{name}: {series}")));
    }
    assert!(unknown.is_empty(), "{unknown:#?}");
    if std::env::var_os("OTTLA_ACCEPT").is_some() {
        std::fs::write(file("recorded.txt"), listing()).unwrap();
    }
}
