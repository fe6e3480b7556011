//! Debian's Prometheus as a process, configured as the Prometheus Operator would for the chart's PodMonitors and alerts.

use std::path::{Path, PathBuf};
use std::process::Command;
use std::time::Duration;

use anyhow::{Result, ensure};
use ottla_harness::process::Process;
use ottla_harness::{cache, http, ports};
use serde_json::{Value, json};
use tempfile::TempDir;

use crate::chart::{self, items, text};

/// Replaces the ranges of all queries. It holds several scrapes even if some time out.
pub(crate) const RANGE: &str = "8s";

/// A running Prometheus. Dropping this stops it.
pub(crate) struct Prometheus {
    address: String,
    _process: Process,
    folder: TempDir,
}

/// A port of a pod.
pub(crate) struct Target<'a> {
    pub(crate) pod: &'a Value,
    pub(crate) port: &'a str,
    pub(crate) address: String,
}

/// Runs promtool on a file, and expects success.
pub(crate) fn promtool(arguments: &[&str], file: &Path) {
    let output = Command::new(program("promtool")).args(arguments).arg(file).output().unwrap();
    let said = [output.stdout, output.stderr].concat();
    assert!(output.status.success(), "{}", String::from_utf8_lossy(&said));
}

impl Prometheus {
    /// Starts without targets. Alerts fire at once, and look back for [`RANGE`] only.
    pub(crate) fn start() -> Prometheus {
        let (folder, [port]) = (tempfile::tempdir().unwrap(), ports::free().unwrap());
        let rules: Vec<Value> = chart::alerts().into_iter().map(shorten).collect();
        let jobs: Vec<Value> = monitors().iter().map(render_job).collect();
        let global = json!({"scrape_interval": "1s", "evaluation_interval": "500ms"});
        for (file, contents) in [
            ("rules.json", json!({"groups": [{"name": "all", "rules": rules}]})),
            ("config.json", json!({"global": global, "rule_files": ["rules.json"], "scrape_configs": jobs})),
        ] {
            std::fs::write(folder.path().join(file), contents.to_string()).unwrap();
        }
        let (address, mut command) = (format!("127.0.0.1:{port}"), Command::new(program("prometheus")));
        command.args(["--config.file=config.json", "--storage.tsdb.path=data", "--web.listen-address", &address]);
        command.arg("--scrape.discovery-reload-interval=1s").current_dir(folder.path());
        let mut process = Process::start("prometheus", &mut command, &folder.path().join("log")).unwrap();
        process.wait_for_output("Server is ready", Duration::from_secs(60)).unwrap();
        Prometheus { address, _process: process, folder }
    }

    /// Gives each PodMonitor the targets that it selects, with the labels of Kubernetes' service discovery.
    pub(crate) fn discover(&self, targets: &[Target<'_>]) {
        for monitor in monitors() {
            let selected = targets.iter().filter(|target| selects(&monitor["spec"], target));
            let groups = Value::from_iter(selected.map(render_target)).to_string();
            let (file, draft) = (self.folder.path().join(targets_file(&monitor)), self.folder.path().join("draft"));
            if !std::fs::read_to_string(&file).is_ok_and(|present| present == groups) {
                std::fs::write(&draft, groups).and_then(|()| std::fs::rename(draft, file)).unwrap();
            }
        }
    }

    /// Returns the labels of the series that an expression has now. A value that is not a number does not count.
    pub(crate) fn query(&self, expression: &str) -> Result<Vec<Value>> {
        Ok(self.samples(expression)?.into_iter().map(|(labels, _)| labels).collect())
    }

    /// Like [`Prometheus::query`], with the value of each series.
    pub(crate) fn samples(&self, expression: &str) -> Result<Vec<(Value, f64)>> {
        let encoded: String = expression.bytes().map(|byte| format!("%{byte:02X}")).collect();
        let data = self.get(&format!("query?query={encoded}"))?;
        let numbers = items(&data["result"]).iter().filter(|series| series["value"][1] != "NaN");
        numbers.map(|series| Ok((series["metric"].clone(), text(&series["value"][1]).parse()?))).collect()
    }

    /// Returns the alerts that fire, each with its `labels` and `annotations`. Fails if a rule cannot be evaluated.
    pub(crate) fn firing(&self) -> Result<Vec<Value>> {
        let mut firing = Vec::new();
        for rule in items(&self.get("rules")?["groups"][0]["rules"]) {
            ensure!(rule["health"] == "ok", "{} is not evaluated: {}", rule["name"], rule["lastError"]);
            firing.extend_from_slice(items(&rule["alerts"]));
        }
        Ok(firing)
    }

    fn get(&self, call: &str) -> Result<Value> {
        let (status, body) = http::call(&self.address, "GET", &format!("/api/v1/{call}"), "", Duration::from_secs(30))?;
        ensure!(status == 200, "{body}");
        Ok(serde_json::from_str::<Value>(&body)?["data"].take())
    }
}

/// Returns the program that `cargo xtask test` has unpacked, or else an installed one.
fn program(name: &str) -> PathBuf {
    let path = std::env::var_os("PATH").unwrap_or_default();
    let unpacked = cache::folder("programs").unwrap().join("prometheus/usr/bin");
    let mut candidates = [unpacked].into_iter().chain(std::env::split_paths(&path)).map(|folder| folder.join(name));
    candidates
        .find(|file| file.is_file())
        .expect("install Prometheus, or let `cargo xtask long monitoring` download it")
}

fn shorten(mut alert: Value) -> Value {
    let mut expression = text(&alert["expr"]).replace("offset 30m", &format!("offset {RANGE}"));
    for range in chart::between(text(&alert["expr"]), "[", ']') {
        expression = expression.replace(&format!("[{range}]"), &format!("[{RANGE}]"));
    }
    (alert["expr"], alert["for"]) = (json!(expression), json!("0s"));
    alert
}

fn monitors() -> Vec<Value> {
    chart::rendered("monitoring.yaml", "PodMonitor")
}

fn targets_file(monitor: &Value) -> String {
    format!("{}.json", text(&monitor["metadata"]["name"]))
}

fn render_job(monitor: &Value) -> Value {
    let endpoint = &monitor["spec"]["podMetricsEndpoints"][0];
    // The Prometheus Operator adds these to every PodMonitor.
    let usual = [("namespace", "namespace"), ("pod_name", "pod"), ("pod_container_name", "container")].map(
        |(source, label)| json!({"source_labels": [format!("__meta_kubernetes_{source}")], "target_label": label}),
    );
    let own = endpoint["relabelings"]
        .to_string()
        .replace("sourceLabels", "source_labels")
        .replace("targetLabel", "target_label");
    let relabelings = [usual.to_vec(), serde_json::from_str(&own).unwrap()].concat();
    json!({
        "job_name": monitor["metadata"]["name"],
        "metrics_path": endpoint["path"],
        "file_sd_configs": [{"files": [targets_file(monitor)]}],
        "relabel_configs": relabelings,
    })
}

fn selects(spec: &Value, target: &Target<'_>) -> bool {
    let (selector, labels) = (&spec["selector"], &target.pod["metadata"]["labels"]);
    let is_in = |term: &Value| term["operator"] == "In" && items(&term["values"]).contains(&labels[text(&term["key"])]);
    items(&spec["podMetricsEndpoints"]).iter().any(|endpoint| endpoint["port"] == target.port)
        && selector["matchLabels"].as_object().into_iter().flatten().all(|(key, value)| labels[key] == *value)
        && items(&selector["matchExpressions"]).iter().all(is_in)
}

fn render_target(target: &Target<'_>) -> Value {
    let mut labels = json!({
        "__meta_kubernetes_namespace": target.pod["metadata"]["namespace"],
        "__meta_kubernetes_pod_name": target.pod["metadata"]["name"],
        "__meta_kubernetes_pod_container_name": target.pod["spec"]["containers"][0]["name"],
        "__meta_kubernetes_pod_node_name": "machine",
        "__meta_kubernetes_pod_host_ip": "127.0.0.1",
    });
    for (key, value) in target.pod["metadata"]["labels"].as_object().into_iter().flatten() {
        labels[format!("__meta_kubernetes_pod_label_{}", key.replace(['.', '/', '-'], "_"))] = value.clone();
    }
    json!({"targets": [target.address], "labels": labels})
}
