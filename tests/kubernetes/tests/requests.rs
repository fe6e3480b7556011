//! The operator's load on the API server: the cost of a pass depends on what changed.
//!
//! The operator's log shows every request, and the reconciliation that made it.

mod access;
mod example;
mod permissions;

use ottla_test_kubernetes::api_server;
use ottla_test_kubernetes::operator::{Operator, eventually, service_account};

/// Returns the number of reconciliations of Kafka resources so far.
fn passes(operator: &Operator) -> usize {
    let metrics = operator.get("/metrics");
    let mut lines = metrics.lines().filter(|line| line.starts_with("strimzi_reconciliations_total{kind=\"Kafka\","));
    lines.next().and_then(|line| line.rsplit(' ').next()?.parse().ok()).unwrap_or(0)
}

/// Returns the requests that reconciliations have made so far, excluding watches.
fn requests(operator: &Operator) -> Vec<String> {
    let log = operator.log();
    let of_passes = |line: &&str| line.contains("reconciling object") && line.ends_with("requesting");
    log.lines().filter(of_passes).map(str::to_owned).collect()
}

#[test]
fn an_idle_pass_sends_no_requests() {
    let server = api_server();
    let namespace = server.namespace("idle");
    server.apply_cluster(&namespace);
    let kubeconfig = service_account(server, &namespace, Some(&[&namespace]));
    let environment = [
        ("STRIMZI_NAMESPACE", namespace.as_str()),
        ("STRIMZI_LEADER_ELECTION_ENABLED", "false"),
        ("STRIMZI_LOG_LEVEL", "info,kube_client=debug"),
    ];
    let operator = Operator::start(&kubeconfig, &namespace, &environment);
    let service = "service/my-cluster-kafka-bootstrap";
    eventually("the service is there", || server.try_run(&["--namespace", &namespace, "get", service], "").is_ok());
    assert!(!requests(&operator).is_empty(), "its log tells requests:\n{}", operator.log());

    // A foreign annotation triggers a reconciliation that has nothing to do.
    let mut number = 0;
    let mut asked_by_next_pass = || {
        let (done, before) = (passes(&operator), requests(&operator).len());
        number += 1;
        let annotation = format!("example.com/number={number}");
        server.run(&["--namespace", &namespace, "annotate", "--overwrite", service, &annotation]);
        eventually("the operator was woken", || done < passes(&operator));
        requests(&operator).split_off(before)
    };
    // A busy pass looks idle if it had already sent its last request, so one quiet pass proves nothing.
    eventually("the operator is done with the new cluster", || (0..2).all(|_| asked_by_next_pass().is_empty()));
    for _ in 0..3 {
        assert_eq!(asked_by_next_pass(), Vec::<String>::new());
    }
}

#[test]
fn the_operator_follows_its_logging_configuration() {
    let (server, file) = (api_server(), tempfile::NamedTempFile::new().unwrap());
    let namespace = server.namespace("logging");
    let kubeconfig = service_account(server, &namespace, Some(&[&namespace]));
    let environment = [
        ("STRIMZI_NAMESPACE", namespace.as_str()),
        ("STRIMZI_LEADER_ELECTION_ENABLED", "false"),
        ("OTTLA_LOG_CONFIGURATION", file.path().to_str().unwrap()),
    ];
    let operator = Operator::start(&kubeconfig, &namespace, &environment);
    eventually("it has read the empty file", || operator.log().contains("the log levels are info\n"));
    std::fs::write(&file, "logger.a.name=io.strimzi\nlogger.a.level=DEBUG\nappender.c.layout.type=JsonLayout").unwrap();
    eventually("it has read the new one", || operator.log().contains("the log levels are info,ottla=debug"));
    server.apply_cluster(&namespace);
    eventually("a reconciliation is logged as JSON", || {
        let log = operator.log();
        let mut lines = log.lines().filter_map(|line| serde_json::from_str::<serde_json::Value>(line).ok());
        lines.any(|line| line["level"] == "DEBUG" && line["resource"] == format!("Kafka {namespace}/my-cluster"))
    });
}
