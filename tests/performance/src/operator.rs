//! Measures the operator's memory during two full passes over a namespace of clusters, against an API server without
//! nodes.

use std::time::Duration;

use anyhow::{Context, Result};
use ottla_harness::ottla_broker::peak_resident_bytes;
use ottla_test_kubernetes::operator::{Operator, eventually, service_account};
use ottla_test_kubernetes::{api_server, checkout, documents};

use crate::report::{Figure, Report};
use crate::scenario::MIB;
use crate::server::Whose;

const RESIDENT: Figure =
    Figure { name: "operator, resident at most with 20 clusters", unit: "MiB", goal: "≤ 32 MiB" };

/// The number of copies of the manifest, each under its own name.
const CLUSTERS: usize = 20;

/// Starts the operator that `OTTLA_OPERATOR` names, creates the clusters, and reports its memory.
///
/// # Errors
/// When the process has ended.
pub fn measure(report: &mut Report) -> Result<()> {
    let server = api_server();
    let namespace = server.namespace("bench");
    let kubeconfig = service_account(server, &namespace, Some(&[&namespace]));
    let environment = [("STRIMZI_NAMESPACE", namespace.as_str()), ("STRIMZI_FULL_RECONCILIATION_INTERVAL_MS", "10000")];
    let operator = Operator::start(&kubeconfig, &namespace, &environment);
    let example = documents(&checkout().join("deploy/examples/kafka-ephemeral.yaml"));
    for number in 0..CLUSTERS {
        for mut document in example.clone() {
            let text = document.to_string().replace("my-cluster", &format!("cluster-{number}"));
            document = serde_json::from_str(&text).context("read the example again")?;
            document["metadata"]["namespace"] = namespace.as_str().into();
            // The pool's name occurs nowhere else.
            if document["kind"] == "KafkaNodePool" {
                document["metadata"]["name"] = format!("pool-{number}").into();
            }
            server.apply(&document);
        }
    }
    // Generating each cluster's CA keys takes seconds.
    for count in 1..=CLUSTERS {
        eventually("another cluster has a StatefulSet", || {
            count <= server.run(&["--namespace", &namespace, "get", "statefulsets", "--output", "name"]).lines().count()
        });
    }
    std::thread::sleep(Duration::from_secs(20));
    report.push(RESIDENT, Whose::Ottla, peak_resident_bytes(operator.process_id())? as f64 / MIB);
    Ok(())
}
