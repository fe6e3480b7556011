//! Sends the same traffic to Apache Kafka and to our node, and compares every bean that both have.

use std::collections::BTreeMap;

use ottla_harness::apache_kafka::{CLUSTER_ID, Setup, render_properties};
use ottla_harness::java::{self, Jars};

use super::*;

const SETTINGS: [&str; 1] = ["offsets.topic.num.partitions=2"];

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
    let output = oracle.output().unwrap();
    assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
    let beans = String::from_utf8(output.stdout).unwrap();
    let theirs: BTreeMap<&str, &str> = beans.lines().filter_map(|line| line.rsplit_once(' ')).collect();

    // A coordinator counts its offsets a moment after they change.
    let page = page_with(&broker, "kafka_coordinator_group_groupmetadatamanager_numoffsets 1\n").await;
    let varying = std::fs::read_to_string(files.join("varying.txt")).unwrap();
    let varying: Vec<&str> =
        varying.lines().filter(|line| !line.starts_with('#')).flat_map(str::split_whitespace).collect();
    let mut compared = 0;
    let mut different = Vec::new();
    for (series, ours) in page.lines().filter_map(|line| line.rsplit_once(' ')) {
        let Some(bean) = bean_of(series).filter(|_| !varying.iter().any(|part| series.contains(part))) else {
            continue;
        };
        // Kafka creates many beans at their first event.
        let expected: f64 = theirs.get(bean.as_str()).map_or(0.0, |value| value.parse().unwrap());
        compared += usize::from(0.0 < expected);
        if expected.to_string() != ours {
            different.push(format!("{series} is {ours}, but {expected} in Kafka"));
        }
    }
    assert!(different.is_empty() && 50 < compared, "of {compared} values above 0: {different:#?}");
    broker.running.stop().await.unwrap();
}

/// Returns the canonical name of a series' bean, followed by its attribute.
fn bean_of(series: &str) -> Option<String> {
    let (name, labels) = series.split_once('{').unwrap_or((series, ""));
    let bean = table::metrics(Process::Node).iter().find(|metric| metric.name == name)?.bean()?;
    let (bean, attribute) = bean.split_once(' ')?;
    let (domain, keys) = bean.split_once(':')?;
    let labels = labels.replace(['"', '}'], "");
    let mut keys: Vec<&str> = keys.split(',').chain(labels.split_terminator(',')).collect();
    keys.sort_unstable();
    Some(format!("{domain}:{} {attribute}", keys.join(",")))
}
