//! The smoke test of a cluster: a pod without root writes to a volume, and reaches a Service by its name.
//!
//! All components can be ready while no pod runs, and each later test would then wait for its timeout.

use std::time::Duration;

use anyhow::{Context, Result};
use serde_json::{Value, json};

use super::access::Access;
use super::processes::Processes;
use super::sandbox::SHELL;
use crate::program;

const POD: &str = "smoke-test";

/// The pod ends after about ten seconds on an idle machine.
const TIMEOUT: Duration = Duration::from_secs(120);

/// It retries, because kube-proxy may not have written its rules yet.
const SCRIPT: &str =
    "touch /data/file && until nc -w 2 kubernetes.default.svc.cluster.local 443 </dev/null; do sleep 1; done";

/// Runs the pod, and removes it with its volume.
pub fn test(processes: &Processes, access: &Access) -> Result<()> {
    let created = program::feed(access.kubectl().args(["create", "--output=name", "-f", "-"]), &pod().to_string())?;
    let name = created.trim();
    let ended = processes.wait("the pod to succeed", &["local-path", "coredns"], TIMEOUT, || {
        Ok((access.ask(&["get", name, "--output=jsonpath={.status.phase}"])? == "Succeeded").then_some(()))
    });
    let ended = ended.with_context(|| {
        let output = access.ask(&["logs", "--tail=3", name]).unwrap_or_default();
        let warnings = access.ask(&["events", "--all-namespaces", "--types=Warning"]).unwrap_or_default();
        format!("run a pod with a volume and DNS:\n{output}{}\n", program::last_lines(&warnings))
    });
    ended.and(access.ask(&["delete", "--wait=false", name]).map(drop))
}

fn pod() -> Value {
    let claim = json!({"accessModes": ["ReadWriteOnce"], "resources": {"requests": {"storage": "1Mi"}}});
    json!({
        "apiVersion": "v1",
        "kind": "Pod",
        "metadata": {"generateName": format!("{POD}-")},
        "spec": {
            "restartPolicy": "OnFailure",
            "securityContext": {"runAsUser": 1001},
            "containers": [{
                "name": POD,
                "image": SHELL,
                "imagePullPolicy": "Never",
                "command": ["sh", "-c", SCRIPT],
                "volumeMounts": [{"name": "data", "mountPath": "/data"}],
            }],
            "volumes": [{"name": "data", "ephemeral": {"volumeClaimTemplate": {"spec": claim}}}],
        },
    })
}
