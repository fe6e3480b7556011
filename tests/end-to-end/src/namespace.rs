//! A namespace for one test. It enforces the *restricted* Pod Security level, so pods admitted here are admitted
//! anywhere. It is deleted if the test passes, and diagnosed and left for inspection if it fails.

use std::net::SocketAddr;
use std::process::Command;
use std::time::{Duration, Instant};

use anyhow::{Context, Result, ensure};
use ottla_test_clients::{Client, Record};
use serde_json::{Value, json};

use crate::kubernetes::{Kubernetes, checkout, feed, kubernetes, run};

/// The timeout for waits. They take seconds on an idle machine, but may take minutes on one that is compiling.
const TIMEOUT: Duration = Duration::from_secs(300);
/// The polling interval.
const POLL_INTERVAL: Duration = Duration::from_millis(500);
/// The most lines in one section of a diagnosis: enough for the logs of three pods.
const SECTION_LINES_MAX: usize = 80;

/// The name of the cluster in the examples.
pub const CLUSTER: &str = "my-cluster";

/// A test's own namespace.
#[derive(Debug)]
pub struct Namespace {
    kubernetes: &'static Kubernetes,
    name: String,
}

impl Namespace {
    /// Creates an empty namespace, after deleting any that an earlier run left behind.
    ///
    /// # Panics
    /// When Kubernetes is unavailable, or a command fails.
    #[must_use]
    pub fn new(name: &str) -> Namespace {
        let namespace = Namespace { kubernetes: kubernetes(), name: format!("test-{name}") };
        namespace.remove().expect("remove what an earlier run left");
        let manifest = format!(
            "apiVersion: v1\nkind: Namespace\nmetadata: {{name: {}, labels: {{pod-security.kubernetes.io/enforce: restricted}}}}\n",
            namespace.name
        );
        feed(namespace.kubernetes.command("kubectl").args(["apply", "-f", "-"]), &manifest)
            .expect("make the namespace");
        // The API server refuses pods until a controller has created their account.
        namespace.wait("serviceaccount/default", "there", Value::is_object).expect("wait for the default account");
        namespace
    }

    /// Returns the namespace's name.
    #[must_use]
    pub fn name(&self) -> &str {
        &self.name
    }

    /// Wraps a local program so that it resolves the cluster's DNS names.
    pub(crate) fn within(&self, program: &Command) -> Command {
        self.kubernetes.within(program)
    }

    /// Runs kubectl in the namespace.
    ///
    /// # Errors
    /// When it fails.
    pub fn ask(&self, arguments: &[&str]) -> Result<String> {
        run(self.kubernetes.command("kubectl").args(["--namespace", &self.name]).args(arguments))
    }

    /// Applies a manifest.
    ///
    /// # Errors
    /// When the API server refuses it.
    pub fn apply(&self, manifest: &str) -> Result<()> {
        let mut kubectl = self.kubernetes.command("kubectl");
        kubectl.args(["--namespace", &self.name, "apply", "--validate=strict", "-f", "-"]);
        feed(&mut kubectl, manifest).map(drop)
    }

    /// Applies a file of `deploy/examples/`.
    ///
    /// # Errors
    /// When it cannot be read or is refused.
    pub fn apply_example(&self, file: &str) -> Result<()> {
        let path = checkout().join("deploy/examples").join(file);
        self.apply(&std::fs::read_to_string(&path).with_context(|| format!("read {}", path.display()))?)
    }

    /// Merges `patch` into a resource.
    ///
    /// # Errors
    /// When the API server refuses it.
    pub fn patch(&self, resource: &str, patch: &Value) -> Result<()> {
        self.ask(&["patch", resource, "--type=merge", "--patch", &patch.to_string()]).map(drop)
    }

    /// Returns a resource such as `pod/a`, or a list of kinds such as `pods,secrets`; null if there is none.
    ///
    /// # Errors
    /// When the API server fails.
    pub fn get(&self, resource: &str) -> Result<Value> {
        if resource.contains('/') {
            return self.kubernetes.reader().get(&self.name, resource);
        }
        let items = self.list(resource, "")?;
        Ok(if items.is_empty() { Value::Null } else { json!({"items": items}) })
    }

    /// Returns the objects of some kinds, such as `pods,secrets`, that match a label selector. An empty one matches all.
    ///
    /// # Errors
    /// When the API server fails.
    pub fn list(&self, kinds: &str, selector: &str) -> Result<Vec<Value>> {
        self.kubernetes.reader().list(&self.name, kinds, selector)
    }

    /// Waits until a resource satisfies a condition, and returns it.
    ///
    /// # Errors
    /// On timeout. The error includes the resource.
    pub fn wait(&self, resource: &str, what: &str, is_so: impl Fn(&Value) -> bool) -> Result<Value> {
        let deadline = Instant::now() + TIMEOUT;
        loop {
            let found = self.get(resource)?;
            if is_so(&found) {
                return Ok(found);
            }
            ensure!(Instant::now() < deadline, "{resource} is not {what} in time: {found:#}");
            std::thread::sleep(POLL_INTERVAL);
        }
    }

    /// Waits until a resource is ready at its latest generation.
    ///
    /// # Errors
    /// On timeout.
    pub fn wait_ready(&self, resource: &str) -> Result<Value> {
        self.wait(resource, "ready", |found| {
            condition(found, "Ready").is_some_and(|ready| ready["status"] == "True")
                && found["status"]["observedGeneration"] == found["metadata"]["generation"]
        })
    }

    /// Applies an example cluster and the example topic, waits for both, and returns the bootstrap address.
    ///
    /// # Errors
    /// When one of them does not become ready.
    pub fn cluster(&self, example: &str) -> Result<String> {
        self.apply_example(example)?;
        let kafka = self.wait_ready(&format!("kafka/{CLUSTER}"))?;
        self.apply_example("topic.yaml")?;
        self.wait_ready("kafkatopic/my-topic")?;
        let bootstrap = kafka["status"]["listeners"][0]["bootstrapServers"].as_str();
        Ok(bootstrap.context("the status names no address")?.to_owned())
    }

    /// Returns the cluster's only pod.
    ///
    /// # Errors
    /// When there is not exactly one.
    pub fn pod(&self) -> Result<Value> {
        let mut pods = self.list("pods", &format!("strimzi.io/cluster={CLUSTER}"))?;
        ensure!(pods.len() == 1, "one pod is expected, not {}", pods.len());
        Ok(pods.remove(0))
    }

    /// Deletes a node's PersistentVolume, and its pod once Kubernetes has noticed the loss.
    ///
    /// # Errors
    /// When the pod has no volume, or a command fails.
    pub fn lose_volume(&self, pod: &str) -> Result<()> {
        let claim = format!("pvc/data-{pod}");
        let volume =
            format!("pv/{}", self.get(&claim)?["spec"]["volumeName"].as_str().context("the claim is unbound")?);
        self.ask(&["delete", &volume, "--wait=false"])?;
        self.patch(&volume, &json!({"metadata": {"finalizers": null}}))?;
        self.wait(&claim, "lost", |found| found["status"]["phase"] == "Lost")?;
        self.ask(&["delete", "pod", pod, "--wait=false", "--ignore-not-found"]).map(drop)
    }

    /// Returns the metrics that a pod serves on port 9404.
    ///
    /// # Errors
    /// When the pod does not answer.
    pub fn metrics(&self, pod: &str) -> Result<String> {
        let address = pod_address(&self.get(&format!("pod/{pod}"))?, 9404)?;
        Ok(ottla_harness::http::call(&address.to_string(), "GET", "/metrics", "", TIMEOUT)?.1)
    }

    /// Writes records with librdkafka.
    ///
    /// # Errors
    /// When a record is rejected.
    pub fn produce(&self, bootstrap: &str, topic: &str, records: &[Record]) -> Result<()> {
        let mut lines = String::new();
        for record in records {
            lines.push_str(&serde_json::to_string(record).context("write a record as JSON")?);
            lines.push('\n');
        }
        let mut client = Client::Librdkafka.command()?;
        client.args(["produce", bootstrap, topic, "none"]);
        feed(&mut self.kubernetes.within(&client), &lines).map(drop)
    }

    /// Reads `count` records with franz-go, as a member of `group`.
    ///
    /// # Errors
    /// When they do not arrive.
    pub fn consume(&self, bootstrap: &str, topic: &str, group: &str, count: usize) -> Result<Vec<Record>> {
        let mut client = Client::Franz.command()?;
        client.args(["consume", bootstrap, topic, group, &count.to_string()]);
        let said = run(self.kubernetes.within(&client))?;
        said.lines().map(|line| serde_json::from_str(line).with_context(|| format!("read {line}"))).collect()
    }

    /// Runs one of Kafka's command-line tools.
    ///
    /// # Errors
    /// When it fails.
    pub fn kafka_tool(&self, main: &str, arguments: &[&str]) -> Result<String> {
        let mut tool = ottla_harness::java::java(ottla_harness::java::Jars::Tools)?;
        tool.arg(main).args(arguments);
        run(self.kubernetes.within(&tool))
    }

    /// Deletes the namespace with everything in it.
    ///
    /// # Errors
    /// When that takes longer than a minute.
    pub fn remove(&self) -> Result<()> {
        if run(self.kubernetes.command("kubectl").args(["get", "namespace", &self.name, "--ignore-not-found"]))?
            .is_empty()
        {
            return Ok(());
        }
        run(self.kubernetes.command("kubectl").args(["delete", "namespace", &self.name, "--timeout=60s"])).map(drop)
    }

    /// Starts deleting the namespace, without waiting for it to go.
    ///
    /// # Errors
    /// When kubectl fails.
    pub fn discard(&self) -> Result<()> {
        run(self.kubernetes.command("kubectl").args(["delete", "namespace", &self.name, "--wait=false"])).map(drop)
    }

    /// Returns diagnostics for a failed test: objects, conditions, events, and the logs of its pods and of the operator.
    pub(crate) fn diagnosis(&self) -> String {
        let pods = "--selector=strimzi.io/cluster";
        let resources = "kafka,kafkatopic,kafkauser,kafkaconnect,kafkaconnector,kafkamirrormaker2";
        let questions: [&[&str]; 5] = [
            &["get", &format!("{resources},kafkanodepool,statefulset,pod,pvc,service"), "--output=wide"],
            &["get", resources, "--output=jsonpath={.items[*].status.conditions}"],
            &["get", "events", "--sort-by=.lastTimestamp"],
            &["logs", pods, "--all-containers", "--prefix", "--ignore-errors", "--tail=25"],
            &["logs", pods, "--all-containers", "--prefix", "--ignore-errors", "--tail=10", "--previous"],
        ];
        let answers =
            questions.map(|question| section(&format!("kubectl {}", question.join(" ")), self.ask(question), |_| true));
        // The operator serves other tests too.
        let is_relevant = |line: &str| line.contains(&self.name) || line.contains("ERROR") || line.contains("panicked");
        answers.concat() + &section("the operator's log", self.kubernetes.operator_log(), is_relevant)
    }
}

impl Drop for Namespace {
    fn drop(&mut self) {
        // In CI, the Kubernetes is gone before anybody can inspect it.
        if std::thread::panicking() {
            eprintln!("the namespace {} after the failure:\n{}", self.name, self.diagnosis());
        }
    }
}

/// Formats the last relevant lines of a command's output, or its error, under a title.
fn section(title: &str, output: Result<String>, is_relevant: impl Fn(&str) -> bool) -> String {
    match output {
        Ok(text) => {
            let lines: Vec<&str> = text.lines().filter(|line| is_relevant(line)).collect();
            format!("── {title}\n{}\n", lines[lines.len().saturating_sub(SECTION_LINES_MAX)..].join("\n"))
        }
        Err(error) => format!("── {title}\n{error:#}\n"),
    }
}

/// Returns the address of a pod's port.
///
/// # Errors
/// When the pod has no address yet.
pub fn pod_address(pod: &Value, port: u16) -> Result<SocketAddr> {
    Ok(SocketAddr::new(pod["status"]["podIP"].as_str().context("the pod has no address")?.parse()?, port))
}

/// Returns the condition of this type in a resource's status.
#[must_use]
pub fn condition<'r>(resource: &'r Value, kind: &str) -> Option<&'r Value> {
    resource["status"]["conditions"].as_array()?.iter().find(|condition| condition["type"] == kind)
}

/// Finds a pod's process by the id of its container, which is the name of its control group.
#[must_use]
pub fn process_of(pod: &Value) -> Option<i32> {
    let id = pod["status"]["containerStatuses"][0]["containerID"].as_str()?.strip_prefix("containerd://")?;
    let is_inside = |pid: &i32| std::fs::read_to_string(format!("/proc/{pid}/cgroup")).is_ok_and(|it| it.contains(id));
    let mut pids = std::fs::read_dir("/proc").ok()?.filter_map(|entry| entry.ok()?.file_name().to_str()?.parse().ok());
    pids.find(is_inside)
}
