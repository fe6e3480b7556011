//! Runs scenario scripts in a Kubernetes namespace.

use std::collections::BTreeMap;
use std::process::Command;

use anyhow::Result;
use ottla_test_scenarios::{Driver, Node};
use serde_json::Value;

use crate::Namespace;
use crate::namespace::condition;

impl Driver for Namespace {
    fn apply(&self, documents: &[Value]) -> Result<()> {
        // Older versions of kubectl read a stream that begins with `{` as JSON, and reject the separators.
        let documents: Vec<String> = documents.iter().map(|document| format!("---\n{document}\n")).collect();
        Namespace::apply(self, &documents.concat())
    }

    fn delete(&self, resource: &str) -> Result<()> {
        self.ask(&["delete", resource, "--wait=true", "--timeout=60s"]).map(drop)
    }

    fn get(&self, resource: &str) -> Result<Value> {
        Namespace::get(self, resource)
    }

    fn nodes(&self) -> Result<BTreeMap<String, Node>> {
        let node = |pod: &Value| {
            let text = |value: &Value| value.as_str().unwrap_or_default().to_owned();
            let is_ready = condition(pod, "Ready").is_some_and(|ready| ready["status"] == "True");
            (text(&pod["metadata"]["name"]), Node { identity: text(&pod["metadata"]["uid"]), is_ready })
        };
        Ok(self.list("pods", "strimzi.io/cluster")?.iter().map(node).collect())
    }

    fn kill(&self, node: &str) -> Result<()> {
        self.ask(&["delete", "pod", node, "--grace-period=0", "--force"]).map(drop)
    }

    fn reach(&self, client: Command) -> Command {
        self.within(&client)
    }

    fn diagnosis(&self) -> String {
        Namespace::diagnosis(self)
    }
}
