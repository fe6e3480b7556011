//! Tests that a node serves the metrics of the table, in the spelling that its settings select.

mod same_traffic;

use ottla_metrics::table::{self, Process};
use ottla_wire::CreateTopicsRequest;
use ottla_wire::create_topics_request::CreatableTopic;

use super::*;

/// The metrics that need a feature that this test does not use.
const ELSEWHERE: [&str; 5] = [
    "strimzi_oauth_",
    "ottla_service_",
    "ottla_compaction_backlog",
    "kafka_server_fetcherlagmetrics_",
    "kafka_server_share_coordinator_metrics_last_pruned",
];

pub(super) fn value(page: &str, series: &str) -> Option<f64> {
    page.lines().find_map(|line| line.strip_prefix(series)?.strip_prefix(' ')?.parse().ok())
}

/// Scrapes until a page is as wanted.
async fn page_with(broker: &Broker, wanted: &str) -> String {
    for _ in 0..1200 {
        let page = get(broker.http, "/metrics");
        if page.contains(wanted) {
            return page;
        }
        tokio::time::sleep(Duration::from_millis(50)).await;
    }
    panic!("{wanted} is missing in {}", get(broker.http, "/metrics"));
}

#[tokio::test(flavor = "multi_thread")]
async fn a_node_with_a_topic_serves_the_metrics_of_the_table() {
    let folder = tempfile::tempdir().unwrap();
    let broker = broker(folder.path(), &[]).await;
    let mut stream = TcpStream::connect(broker.address).await.unwrap();
    let topic = CreatableTopic { name: "t".into(), num_partitions: 1, replication_factor: 1, ..Default::default() };
    ask(&mut stream, &CreateTopicsRequest { topics: vec![topic].into(), ..Default::default() }, 7, 1).await;
    hear(&mut stream).await;
    // A request is counted after its response is sent, and before the next one is answered.
    ask(&mut stream, &ApiVersionsRequest::default(), 0, 2).await;
    hear(&mut stream).await;
    page_with(&broker, "ottla_volume_available_bytes{").await;
    let page = page_with(&broker, "kafka_server_replicamanager_leadercount 1\n").await;

    let is_due = |metric: &&table::Metric| {
        !["Quotas", "Topics and lag", "Tiered storage", "Share partitions"]
            .iter()
            .any(|heading| metric.heading.starts_with(heading))
            && !ELSEWHERE.iter().any(|prefix| metric.name.starts_with(prefix))
    };
    let names = table::metrics(Process::Node).iter().filter(is_due).map(|metric| metric.name);
    let missing: Vec<&str> = names.filter(|name| !page.contains(&format!("# TYPE {name} "))).collect();
    assert!(missing.is_empty(), "{missing:?}");
    for series in [
        "kafka_controller_kafkacontroller_activecontrollercount",
        "kafka_server_raftmetrics_current_state{current_state=\"leader\"}",
        "kafka_server_raftmetrics_current_vote",
        "kafka_server_raftmetrics_append_records_rate",
        "kafka_server_raftmetrics_commit_latency_avg",
        "kafka_network_requestmetrics_requests_total{request=\"CreateTopics\",version=\"7\"}",
        "kafka_network_requestmetrics_totaltimems{request=\"CreateTopics\",quantile=\"0.99\"}",
        "ottla_request_duration_seconds_sum{request=\"CreateTopics\"}",
        "process_resident_memory_bytes",
        "process_start_time_seconds",
        "kafka_server_raftmetrics_commit_latency_max",
        "kafka_controller_controllereventmanager_eventqueueprocessingtimems{quantile=\"0.50\"}",
    ] {
        assert!(Some(0.0) < value(&page, series), "{series} in {page}");
    }
    broker.running.stop().await.unwrap();
}

#[tokio::test(flavor = "multi_thread")]
async fn rules_apply_without_a_restart_and_outlast_a_mistake() {
    let (folder, rules) = (tempfile::tempdir().unwrap(), tempfile::NamedTempFile::new().unwrap());
    let setting = format!("--override=ottla.metrics.rules.file={}", rules.path().display());
    let broker = broker(folder.path(), &[&setting]).await;
    let (default, named) =
        ("kafka_server_kafkaserver_brokerstate", |name| format!("rules: [{{pattern: BrokerState, name: {name}}}]"));
    for (text, name) in [(named("first"), "first"), ("rules: [".to_owned(), "first"), (named("second"), "second")] {
        std::fs::write(&rules, text).unwrap();
        let page = get(broker.http, "/metrics");
        assert_eq!((value(&page, name), value(&page, default)), (Some(3.0), None), "{page}");
        assert_eq!(value(&get(broker.http, "/metrics?names=default"), default), Some(3.0));
    }
    broker.running.stop().await.unwrap();
}
