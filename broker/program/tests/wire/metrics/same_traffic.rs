//! Sends the same traffic to Apache Kafka and to our node, and compares every bean that both have.

use std::collections::BTreeMap;
use std::io::{BufRead, BufReader, Write};
use std::process::Stdio;

use ottla_harness::apache_kafka::{CLUSTER_ID, Setup, render_properties};
use ottla_harness::java::{self, Jars};

use super::*;

const SETTINGS: [&str; 2] = ["offsets.topic.num.partitions=2", "share.coordinator.state.topic.num.partitions=2"];

/// The oracle's command for each kind of traffic, parts of the series that are compared after it, and how many of these must be
/// above 0. A share group writes a varying number of records to the internal topics, so the totals are compared before it.
const PHASES: [(&str, &[&str], usize); 2] =
    [("use", &[""], 51), ("share", &["server_share", "shareack", "conversions"], 10)];

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs java"]
async fn the_values_equal_those_of_apache_kafka() {
    let folder = tempfile::tempdir().unwrap();
    let overrides = SETTINGS.map(|setting| format!("--override={setting}"));
    let broker = broker(&folder.path().join("ours"), &overrides.each_ref().map(String::as_str)).await;
    let [port, controller, _] = free_ports();
    let setup = Setup { properties: SETTINGS.map(str::to_owned).into(), ..Setup::default() };
    let properties = folder.path().join("server.properties");
    std::fs::write(&properties, render_properties(port, controller, &folder.path().join("theirs"), &setup)).unwrap();
    let files = Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/wire/metrics");
    let mut oracle = java::compiled(Jars::Kafka, &[files.join("SameTraffic.java")], "SameTraffic").unwrap();
    oracle.arg(properties).args([CLUSTER_ID, &broker.address.to_string(), &format!("127.0.0.1:{port}")]);
    // The oracle ends when its input is closed.
    let mut oracle = oracle.stdin(Stdio::piped()).stdout(Stdio::piped()).spawn().unwrap();
    let mut lines = BufReader::new(oracle.stdout.take().unwrap()).lines();
    let mut beans_after = |command: &str| -> Vec<String> {
        writeln!(oracle.stdin.as_mut().unwrap(), "{command}").unwrap();
        let next = || lines.next().expect("the oracle is running").unwrap();
        std::iter::repeat_with(next).take_while(|line| line != "end").collect()
    };
    for (command, parts, count_min) in PHASES {
        beans_after(command);
        // Both nodes update many values after they have responded, or on a timer.
        for attempts_left in (0..240).rev() {
            let (compared, different) = compare(&beans_after(""), &get(broker.http, "/metrics"), parts);
            if different.is_empty() && count_min <= compared {
                break;
            }
            assert!(0 < attempts_left, "after {command}, of {compared} values above 0: {different:#?}");
            tokio::time::sleep(Duration::from_millis(250)).await;
        }
    }
    // JMX shows no sum, but the mean is exact for so few requests.
    let beans = beans_after("");
    let of_kafka = |attribute: &str| {
        let bean = format!("kafka.network:name=TemporaryMemoryBytes,request=Produce,type=RequestMetrics {attribute}");
        value(&beans.join("\n"), &bean).unwrap()
    };
    let series = r#"kafka_network_requestmetrics_temporarymemorybytes_sum{request="Produce"}"#;
    assert_eq!(value(&get(broker.http, "/metrics"), series), Some((of_kafka("Mean") * of_kafka("Count")).round()));
    assert!(oracle.wait().unwrap().success());
    broker.running.stop().await.unwrap();
}

/// Compares the series that contain one of `parts`. Returns how many are above 0 in Kafka, and the differences.
fn compare(beans: &[String], page: &str, parts: &[&str]) -> (usize, Vec<String>) {
    let theirs: BTreeMap<&str, &str> = beans.iter().filter_map(|line| line.rsplit_once(' ')).collect();
    let varying = include_str!("varying.txt");
    let varying: Vec<&str> =
        varying.lines().filter(|line| !line.starts_with('#')).flat_map(str::split_whitespace).collect();
    let mut compared = 0;
    let mut different = Vec::new();
    for (series, ours) in page.lines().filter_map(|line| line.rsplit_once(' ')) {
        let has_any = |words: &[&str]| words.iter().any(|word| series.contains(word));
        let Some(bean) = bean_of(series).filter(|_| has_any(parts) && !has_any(&varying)) else {
            continue;
        };
        // Kafka creates many beans at their first event.
        let expected: f64 = theirs.get(bean.as_str()).map_or(0.0, |value| value.parse().unwrap());
        compared += usize::from(0.0 < expected);
        if expected.to_string() != ours {
            different.push(format!("{series} is {ours}, but {expected} in Kafka"));
        }
    }
    (compared, different)
}

/// Returns the canonical name of a series' bean, followed by its attribute.
fn bean_of(series: &str) -> Option<String> {
    let (name, labels) = series.split_once('{').unwrap_or((series, ""));
    let bean = table::metrics(Process::Node).iter().find(|metric| metric.name == name)?.bean()?;
    let (bean, attribute) = bean.split_once(' ')?;
    let attribute = attribute.trim_start_matches("histogram.");
    let (domain, keys) = bean.split_once(':')?;
    let labels = labels.replace(['"', '}'], "");
    let mut keys: Vec<&str> = keys.split(',').chain(labels.split_terminator(',')).collect();
    keys.sort_unstable();
    Some(format!("{domain}:{} {attribute}", keys.join(",")))
}
