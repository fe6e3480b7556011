//! A demo's cluster: the operator from its chart, a Kafka, and a KafkaTopic for each data set. When
//! something does not come up, the error includes Kubernetes' diagnostics.

use std::process::Command;
use std::thread::sleep;
use std::time::{Duration, Instant};

use anyhow::{Context, Result, bail};

use super::forward::Forward;
use crate::images::{Image, Repository};
use crate::kubernetes::{self, Access, Names};
use crate::{place, program};

/// The namespace of the operator and the cluster.
pub const NAMESPACE: &str = "kafka";
/// The cluster's name in `deploy/examples/`.
pub const CLUSTER: &str = "my-cluster";
/// The manifest of the cluster.
pub const MANIFEST: &str = "deploy/examples/kafka-persistent.yaml";
/// Partitions of each topic: three for each of the two consumers.
pub const PARTITIONS: usize = 6;

/// Brokers are ready within seconds. On a machine that compiles meanwhile, a worker needs minutes to get its plugins and
/// start, and a failed task may wait two minutes for its second restart.
pub const TIMEOUT: Duration = Duration::from_secs(420);
/// The polling interval.
const POLL_INTERVAL: Duration = Duration::from_millis(200);

/// The demo's cluster on a Kubernetes.
pub struct Cluster {
    access: Access,
    /// The name of the Kafka resource.
    name: &'static str,
}

/// How a pod ends.
#[derive(Clone, Copy)]
pub enum End {
    /// Without a grace period.
    Kill,
    /// With its grace period.
    Stop,
}

impl Cluster {
    /// Creates a handle; nothing is installed yet.
    pub fn new(access: Access, name: &'static str) -> Self {
        Self { access, name }
    }

    /// Installs or upgrades the CRDs and the operator, with these images of a repository.
    pub fn install(&self, from: &Repository, images: &[Image]) -> Result<()> {
        let namespace = format!(
            "apiVersion: v1\nkind: Namespace\nmetadata: {{name: {NAMESPACE}, labels: {{pod-security.kubernetes.io/enforce: restricted}}}}\n"
        );
        self.access.apply(&namespace).context("make the namespace")?;
        let chart = place::checkout().join("charts/ottla");
        program::run(
            self.access.kubectl().args(["apply", "--server-side", "--force-conflicts", "-f"]).arg(chart.join("crds")),
        )
        .context("install the definitions of the custom resources")?;
        ottla_harness::definitions::await_listed(|| self.access.kubectl())?;
        let mut helm = self.access.helm()?;
        helm.args(["upgrade", "--install", "ottla"]).arg(&chart).args(["--namespace", NAMESPACE, "--skip-crds"]);
        let values = format!("defaultImageRegistry={},defaultImageRepository={}", from.registry, from.repository);
        helm.arg("--set-string").arg(values);
        for Image { values, name, tag, .. } in images {
            helm.arg("--set-string").arg(format!("{values}.name={name},{values}.tag={tag}"));
        }
        program::run(&mut helm).context("install the operator by its chart")?;
        let waiting = ["rollout", "status", "deployment/ottla-cluster-operator", "--timeout=180s"];
        self.ask(&waiting).map(drop).with_context(|| self.diagnosis("the operator does not come up"))
    }

    /// Applies the Kafka resource and waits until it is ready. Returns the bootstrap address.
    pub fn apply_kafka(&self) -> Result<String> {
        let manifest = place::checkout().join(MANIFEST);
        program::run(self.kubectl().args(["apply", "-f"]).arg(&manifest))?;
        self.wait_ready(&format!("kafka/{}", self.name))?;
        let path = "--output=jsonpath={.status.listeners[?(@.name=='plain')].bootstrapServers}";
        let bootstrap = self.ask(&["get", "kafka", self.name, path])?;
        if bootstrap.is_empty() {
            bail!("the status of kafka/{} names no address of its listener", self.name);
        }
        Ok(bootstrap)
    }

    /// Applies a KafkaTopic for each of `topics` and waits until they are ready.
    pub fn apply_topics(&self, topics: &[&str]) -> Result<()> {
        let cluster = self.name;
        for topic in topics {
            self.access.apply(&format!(
                "apiVersion: kafka.strimzi.io/v1\n\
                 kind: KafkaTopic\n\
                 metadata: {{name: {topic}, namespace: {NAMESPACE}, labels: {{strimzi.io/cluster: {cluster}}}}}\n\
                 spec: {{partitions: {PARTITIONS}, replicas: 1}}\n"
            ))?;
        }
        topics.iter().try_for_each(|topic| self.wait_ready(&format!("kafkatopic/{topic}")))
    }

    /// Removes an existing cluster and its records, so that counts start at zero.
    pub fn clear(&self, topics: &[&str]) -> Result<()> {
        let selector = format!("strimzi.io/cluster={}", self.name);
        let delete = ["delete", "--ignore-not-found", "--wait=true", "--timeout=60s"];
        for topic in topics {
            self.ask(&[&delete[..], &["kafkatopic", topic]].concat())?;
        }
        self.ask(&[&delete[..], &["kafka", self.name]].concat())?;
        self.ask(&[&delete[..], &["kafkanodepool", "--selector", &selector]].concat())?;
        let deadline = Instant::now() + TIMEOUT;
        while !self.ask(&["get", "pods", "--selector", &selector, "--output=name"])?.is_empty() {
            if Instant::now() > deadline {
                return Err(anyhow::anyhow!(self.diagnosis("the pods of an earlier cluster do not end")));
            }
            sleep(POLL_INTERVAL);
        }
        self.ask(&[&delete[..], &["pvc", "--selector", &selector]].concat())?;
        Ok(())
    }

    /// Whether there is a cluster already.
    pub fn exists(&self) -> Result<bool> {
        Ok(!self.ask(&["get", "kafka", self.name, "--ignore-not-found", "--output=name"])?.is_empty())
    }

    /// Returns how local programs resolve the cluster's names. For a remote cluster, also returns a port forward, which
    /// must outlive them.
    pub fn names(&self, bootstrap: &str) -> Result<(Names, Option<Forward>)> {
        if self.access.named_context().is_none() {
            return Ok((kubernetes::names()?, None));
        }
        let (host, port) = bootstrap.rsplit_once(':').with_context(|| format!("{bootstrap} has no port"))?;
        let port: u16 = port.parse().with_context(|| format!("the port of {bootstrap} is no number"))?;
        let pod = self.broker_pod()?;
        let advertised = format!("{pod}.{}-kafka-brokers.{NAMESPACE}.svc", self.name);
        let names = Names::forwarded(&[host.to_owned(), advertised])?;
        Ok((names, Some(Forward::start(self.access.clone(), NAMESPACE, pod, port))))
    }

    /// Returns the name of the first broker's pod.
    pub fn broker_pod(&self) -> Result<String> {
        let selector = format!("strimzi.io/cluster={},strimzi.io/broker-role=true", self.name);
        self.ask(&["get", "pods", "--selector", &selector, "--output=jsonpath={.items[0].metadata.name}"])
    }

    /// Deletes a pod, and waits until its replacement is ready.
    pub fn replace_pod(&self, name: &str, end: End) -> Result<()> {
        let uid = || self.ask(&["get", "pod", name, "--ignore-not-found", "--output=jsonpath={.metadata.uid}"]);
        let before = uid()?;
        match end {
            End::Kill => self.ask(&["delete", "pod", name, "--grace-period=0", "--force"])?,
            End::Stop => self.ask(&["delete", "pod", name, "--wait=false"])?,
        };
        let deadline = Instant::now() + TIMEOUT;
        loop {
            let now = uid()?;
            let ready = "--output=jsonpath={.status.conditions[?(@.type=='Ready')].status}";
            if !now.is_empty()
                && now != before
                && self.ask(&["get", "pod", name, "--ignore-not-found", ready])? == "True"
            {
                return Ok(());
            }
            if Instant::now() > deadline {
                bail!("{}", self.diagnosis(&format!("the pod {name} does not come back")));
            }
            sleep(POLL_INTERVAL);
        }
    }

    /// Returns kubectl for the namespace.
    pub fn kubectl(&self) -> Command {
        let mut kubectl = self.access.kubectl();
        kubectl.args(["--namespace", NAMESPACE]);
        kubectl
    }

    /// Runs kubectl in the namespace.
    pub fn ask(&self, arguments: &[&str]) -> Result<String> {
        program::output(self.kubectl().args(arguments))
    }

    /// Waits until a resource is ready.
    pub fn wait_ready(&self, resource: &str) -> Result<()> {
        let timeout = format!("--timeout={}s", TIMEOUT.as_secs());
        self.ask(&["wait", "--for=condition=Ready", &timeout, resource])
            .map(drop)
            .with_context(|| self.diagnosis(&format!("{resource} does not become ready")))
    }

    /// Returns `what` with diagnostics from Kubernetes.
    pub fn diagnosis(&self, what: &str) -> String {
        let mut message = what.to_owned();
        let kinds = "kafka,kafkanodepool,kafkatopic,kafkaconnect,kafkaconnector,statefulset,pod,pvc";
        let conditions = r#"--output=jsonpath={range .items[*]}{.metadata.name} {.status.conditions}{"\n"}{end}"#;
        for question in [
            &["get", kinds][..],
            &["get", "kafka,kafkaconnect,kafkaconnector", conditions],
            &["get", "events", "--sort-by=.lastTimestamp"],
            &["logs", "--selector", "strimzi.io/kind=cluster-operator", "--tail=20"],
            &["logs", "--selector", "strimzi.io/broker-role=true", "--tail=20"],
            &["logs", "--selector", "strimzi.io/kind=KafkaConnect", "--tail=20"],
        ] {
            let answer = self.ask(question).unwrap_or_else(|error| format!("{error:#}"));
            message.push_str(&format!("\n── kubectl {}\n{}", question.join(" "), program::last_lines(&answer)));
        }
        message
    }
}
