//! The third ring: with a live cluster, every panel has data, every name that Strimzi queries exists, and alerts fire
//! when their problem is there, and only then.

use anyhow::{Context, Result, ensure};
use ottla_metrics::table;
use ottla_test_kubernetes::checkout;
use serde_json::{Value, json};

use crate::chart::{self, Query, text};
use crate::problems;
use crate::prometheus::RANGE;
use crate::testbed::Testbed;

/// The panels that are empty in a healthy cluster. The long run checks each while it has something to show.
const EVENT_PANELS: [&str; 2] = ["Why a rebalance waits", "Pods restarted by the operator"];

/// The prefixes of names that Strimzi queries and that this cluster lacks, with the reason.
const UNUSED: [(&str, &str); 4] = [
    ("strimzi_oauth_", "no listener uses OAuth"),
    ("strimzi_kafka_access_", "there is no KafkaAccess"),
    ("strimzi_kafka_connect", "there is no KafkaConnect and no KafkaConnector"),
    ("strimzi_kafka_rebalance_", "there is no KafkaRebalance"),
];

/// Produces and consumes through the bridge, whose pod may be replaced meanwhile.
const USE_BRIDGE: &str = r#"sh -c 'call() { path=$1; shift; curl -s --noproxy "*" -m 5 -o /dev/null "$@" web-bridge-service:8080$path || :; }
    json=Content-Type:application/vnd.kafka.v2+json text=application/vnd.kafka.text.v2+json
    while :; do
      call /consumers/web -H $json -d "{\"name\":\"a\",\"format\":\"text\"}"
      call /consumers/web/instances/a/subscription -H $json -d "{\"topics\":[\"orders\"]}"
      for _ in 1 2 3 4 5 6 7 8; do
        call /topics/orders -H Content-Type:$text -d "{\"records\":[{\"value\":\"v\"}]}"
        call /consumers/web/instances/a/records -H Accept:$text
        sleep 1
      done
    done'"#;

/// The labels that a resource's series has only while the resource has a Warning.
const WARNING_LABELS: [&str; 2] = ["warnings", "deprecated"];

#[test]
fn panels_have_data_and_alerts_fire() {
    let mut testbed = Testbed::start("monitoring");
    // These fill the time until the balancer first observes the cluster.
    problems::disk_fills(&mut testbed);
    problems::group_lags(&mut testbed);
    problems::reconciliation_fails(&mut testbed);
    check_queries(&mut testbed, "exporter");
    testbed.await_quiet(&chart::alert_names());
    problems::brokers_fail(&mut testbed);
}

#[test]
#[ignore = "takes minutes: cargo xtask long monitoring"]
fn every_alert_fires_and_ends_and_panels_have_data_in_both_spellings() {
    let mut testbed = Testbed::start("monitoring-long");
    check_queries(&mut testbed, "exporter");
    let reporter = json!({"type": "strimziMetricsReporter", "valueFrom": null});
    problems::patch(&testbed, "kafka/shop", &json!({"kafka": {"metricsConfig": reporter}}));
    problems::patch(&testbed, "kafkamirrormaker2/copy", &json!({"metricsConfig": reporter}));
    problems::patch(&testbed, "kafkabridge/web", &json!({"metricsConfig": reporter}));
    await_panels(&mut testbed, |place| place.contains(EVENT_PANELS[1]));
    testbed.until("the exporter's names are gone", |testbed| {
        let names = "kafka_server_raftmetrics_current_epoch|kafka_connect_worker_task_count";
        let left = testbed.prometheus.query(&format!(r#"last_over_time({{__name__=~"{names}"}}[{RANGE}])"#))?;
        ensure!(left.is_empty(), "{left:?}");
        Ok(())
    });
    check_queries(&mut testbed, "reporter");
    for problem in [
        problems::topic_is_refused,
        problems::certificate_expires,
        problems::backup_fails,
        problems::operator_stops,
        problems::pods_are_not_discovered,
        problems::volume_does_not_grow,
        problems::evictions_are_blocked,
        problems::quorum_shares_a_machine,
        problems::store_fails,
        problems::memory_is_short,
        problems::compaction_fails,
        problems::transaction_hangs,
        problems::mirror_fails,
        problems::migration_leaves_clients_behind,
        problems::held_batch_expires,
        problems::skew,
        problems::disk_fills,
        problems::group_lags,
        problems::reconciliation_fails,
        problems::brokers_fail,
        problems::unclean_election,
    ] {
        testbed.await_quiet(&chart::alert_names());
        problem(&mut testbed);
    }
    testbed.await_quiet(&chart::alert_names());
    // Last, because the brokers that it adds leave the cluster skewed.
    problems::outage(&mut testbed);
    assert_eq!(Vec::from_iter(testbed.fired.clone()), chart::alert_names());
    println!("{} of {} alerts fired and ended", testbed.fired.len(), chart::alerts().len());
}

/// Waits until the chosen panels and the variables of their dashboards have data.
pub(crate) fn await_panels(testbed: &mut Testbed, is_chosen: impl Fn(&str) -> bool) {
    let mut dashboards = chart::dashboards();
    for dashboard in &mut dashboards {
        dashboard.queries.retain(|query| is_chosen(&query.place));
    }
    assert!(dashboards.iter().any(|dashboard| !dashboard.queries.is_empty()));
    testbed.until("the panels have data", |testbed| {
        let mut errors = Vec::new();
        for dashboard in dashboards.iter_mut().filter(|dashboard| !dashboard.queries.is_empty()) {
            let mut values = vec![("__rate_interval", RANGE.to_owned())];
            for variable in &dashboard.variables {
                let series = evaluate(testbed, &variable.query, &values)?;
                let first = text(&series[&variable.query.shown[0]]).to_owned();
                values.push((&variable.name, variable.all.clone().unwrap_or(first)));
            }
            let mut keep_error = |error: anyhow::Error| errors.push(format!("{error:#}"));
            dashboard.queries.retain(|query| evaluate(testbed, query, &values).map_err(&mut keep_error).is_err());
        }
        ensure!(errors.is_empty(), "{errors:#?}");
        Ok(())
    });
}

/// Checks our panels and Strimzi's names, while clients produce and consume.
fn check_queries(testbed: &mut Testbed, spelling: &str) {
    testbed.await_success("kubectl wait -n $NAMESPACE --for condition=Ready --timeout 0 kafkatopic/orders");
    let clients = [
        testbed.spawn("ottla perf produce orders --throughput 20"),
        testbed.spawn("ottla consume orders --group billing > /dev/null"),
        testbed.spawn(USE_BRIDGE),
        // The quorum has a commit latency only while the metadata changes. The second creation is an error to show.
        testbed.spawn("sh -c 'while ottla topics create t$$; ottla topics create t$$; ottla topics delete t$$; sleep 5; do :; done'"),
    ];
    await_panels(testbed, |place| !EVENT_PANELS.iter().any(|title| place.contains(title)));

    let list = std::fs::read_to_string(checkout().join("lib/core/metrics/tests/queried.txt")).unwrap();
    let mut wanted = Vec::new();
    for line in list.lines().filter_map(|line| line.strip_prefix(spelling)) {
        let words: Vec<&str> = line.split_whitespace().collect();
        if !table::absent().chain(UNUSED).any(|(prefix, _)| words[0].starts_with(prefix)) {
            let labels: Vec<String> = words[1..]
                .iter()
                .filter(|label| !WARNING_LABELS.contains(label))
                .map(|label| format!("{label}!=\"\""))
                .collect();
            wanted.push(format!("{}{{{}}}", words[0], labels.join(",")));
        }
    }
    assert!(!wanted.is_empty());
    testbed.until(&format!("{} names that Strimzi queries have data", wanted.len()), |testbed| {
        wanted.retain(|selector| !testbed.prometheus.query(selector).is_ok_and(|series| !series.is_empty()));
        ensure!(wanted.is_empty(), "{wanted:#?}");
        Ok(())
    });
    // An abandoned group would fall behind, and raise an alert.
    drop(clients);
    testbed.await_success(
        "curl -s --noproxy '*' -X DELETE web-bridge-service:8080/consumers/web/instances/a; ottla groups delete web",
    );
}

/// Returns a series of a query that has all the labels that are shown.
fn evaluate(testbed: &Testbed, query: &Query, values: &[(&str, String)]) -> Result<Value> {
    let replace = |expression: String, (name, value): &(&str, String)| expression.replace(&format!("${name}"), value);
    let series = testbed.prometheus.query(&values.iter().fold(query.expression.clone(), replace));
    let mut series = series.with_context(|| query.place.clone())?.into_iter();
    let found = series.find(|labels| query.shown.iter().all(|label| labels[label].is_string()));
    found.with_context(|| format!("{}: no data", query.place))
}
