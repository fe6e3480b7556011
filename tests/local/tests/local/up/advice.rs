//! The lag metrics and the advice on a local cluster.

use ottla_harness::http;
use ottla_test_local::Local;
use ottla_test_local::example::{cluster, manifest, produce, start};
use ottla_test_local::local::wait;
use serde_json::Value;

#[test]
fn the_exporter_is_turned_on_without_a_restart_and_the_advice_knows_the_operator() {
    let local = cluster();
    start(&local);
    produce(&local, &[], 0..10);
    local.said(&["groups", "reset-offsets", "billing", "--topic", "my-topic", "--to-earliest", "--execute"]).unwrap();
    assert!(local.said(&["why", "billing", "--watch", "0s"]).unwrap().contains("10 records"));
    let before = Local::nodes(&local).unwrap();

    local.write("kafka.yaml", &manifest("kafka.yaml").replace("port: 9092", "port: 80")).unwrap();
    let refusal = || {
        let reports: Value = serde_json::from_str(&local.said(&["status", "--output", "json"])?)?;
        let findings = reports[0]["findings"].as_array().unwrap();
        Ok(findings.iter().find(|one| one["kind"] == "operator-waits").map(Value::to_string))
    };
    let refusal = wait("the advice has the refusal", refusal).unwrap();
    assert!(refusal.contains("is blocked") && refusal.contains("spec.kafka.listeners[0].port"), "{refusal}");

    let section = "  kafkaExporter: {groupRegex: '^bill\\w+$'}\n  entityOperator:";
    local.write("kafka.yaml", &manifest("kafka.yaml").replace("  entityOperator:", section)).unwrap();
    let lag = "kafka_consumergroup_lag_sum{consumergroup=\"billing\",topic=\"my-topic\"} 10";
    let address =
        ottla_local::folder::view::<ottla_local::View>(&local.state()).unwrap().unwrap().nodes.remove(0).health;
    wait("the lag is served", || Ok(http::get(&address, "/metrics")?.contains(lag).then_some(()))).unwrap();
    assert_eq!(Local::nodes(&local).unwrap(), before);
    local.end().unwrap();
}
