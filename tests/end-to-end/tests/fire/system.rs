//! The system under fire: the resources of `system.yaml`, their disks, and an S3 server. It also tells when they are whole.

use std::collections::BTreeMap;
use std::net::{IpAddr, Ipv4Addr, SocketAddr};
use std::process::Command;

use anyhow::{Context, Result, ensure};
use base64::Engine;
use base64::prelude::BASE64_STANDARD;
use ottla_harness::process;
use ottla_harness::s3::{BUCKET, KEY_ID, S3Server, SECRET};
use ottla_test_end_to_end::Namespace;
use ottla_test_end_to_end::backend::Backend;
use ottla_test_end_to_end::kubernetes::{kubernetes, run};
use ottla_test_end_to_end::load::{await_names, kafka};
use ottla_test_end_to_end::namespace::{CLUSTER, condition};
use ottla_test_end_to_end::proxy::{Backends, Proxy};
use serde_json::{Value, json};
use tempfile::TempDir;

use crate::await_none;
use crate::containers::{NODES, Target, node_name};
use crate::disks::Disks;

pub(crate) const EXTRA_POOL: &str = "kafkanodepool/extra";
pub(crate) const MIRROR: &str = "kafkamirrormaker2/my";

/// The gauges that are 0 on every node of a cluster in which all replicas are in sync.
const SHORTFALLS: [&str; 3] = [
    "kafka_server_replicamanager_underreplicatedpartitions",
    "kafka_server_replicamanager_offlinereplicacount",
    "kafka_controller_kafkacontroller_offlinepartitionscount",
];

#[derive(Debug)]
pub(crate) struct System {
    pub(crate) namespace: Namespace,
    pub(crate) disks: Disks,
    pub(crate) store: S3Server,
    /// Serves the store on the first machine's bridge, where pods reach it.
    _gateway: Proxy,
    pub(crate) folder: TempDir,
}

impl System {
    pub(crate) fn create() -> Result<System> {
        let (namespace, folder) = (Namespace::new("fire"), tempfile::tempdir()?);
        let (disks, store) = (Disks::new(&namespace)?, S3Server::start(&folder.path().join("store"))?);
        let address = r#"--output=jsonpath={.status.addresses[?(@.type=="InternalIP")].address}"#;
        let bridge: IpAddr = namespace.ask(&["get", "node/node1", address])?.parse()?;
        let backend = Backends::One(Backend::fixed((Ipv4Addr::LOCALHOST, store.port).into()));
        let gateway = Proxy::start((bridge, store.port).into(), backend)?;
        let endpoint = format!("http://{}", SocketAddr::new(bridge, store.port));
        let settings = BTreeMap::from([
            ("storage.backend.class", "S3Storage"),
            ("storage.s3.bucket.name", BUCKET),
            ("storage.s3.region", "us-east-1"),
            ("storage.s3.endpoint.url", &endpoint),
            ("storage.aws.access.key.id", KEY_ID),
            ("storage.aws.secret.access.key", SECRET),
        ]);
        let lines: Vec<String> = settings.iter().map(|(key, value)| format!("{key}={value}")).collect();
        let file = format!("--from-literal=store.properties={}\nkey.prefix=backups/", lines.join("\n"));
        namespace.ask(&["create", "secret", "generic", "store", &file])?;
        namespace.apply(&include_str!("system.yaml").replace("$STORE", &json!(settings).to_string()))?;
        Ok(System { namespace, disks, store, _gateway: gateway, folder })
    }

    pub(crate) fn await_started(&self) -> Result<()> {
        self.await_reconciled()?;
        await_names(&self.namespace);
        Ok(())
    }

    /// Waits until the operator has carried out all changes.
    pub(crate) fn await_reconciled(&self) -> Result<()> {
        await_none(|| self.unready_resource())
    }

    pub(crate) fn remove(self) -> Result<()> {
        self.namespace.discard()?;
        await_none(|| Ok((!self.namespace.list("pods,pvc", "")?.is_empty()).then(|| "the pods stay".to_owned())))?;
        Disks::remove_all(&self.namespace)
    }

    pub(crate) fn bootstrap(&self, cluster: &str, port: u16) -> String {
        format!("{cluster}-kafka-bootstrap.{}.svc:{port}", self.namespace.name())
    }

    pub(crate) fn secret(&self, name: &str, entry: &str) -> Result<String> {
        let secret = self.namespace.get(&format!("secret/{name}"))?;
        let encoded = secret["data"][entry].as_str().with_context(|| format!("the Secret {name} has no {entry}"))?;
        Ok(String::from_utf8(BASE64_STANDARD.decode(encoded)?)?)
    }

    pub(crate) fn nodes(&self) -> Result<Vec<Value>> {
        self.namespace.list("pods", &format!("strimzi.io/cluster={CLUSTER},strimzi.io/kind=Kafka"))
    }

    /// Returns the name of a node's PersistentVolume.
    pub(crate) fn volume_of(&self, node: u8) -> Result<String> {
        let claim = self.namespace.get(&format!("pvc/data-{}", node_name(node)))?;
        Ok(claim["spec"]["volumeName"].as_str().context("the claim is unbound")?.to_owned())
    }

    /// Waits until any one disk may be lost: all replicas are in sync, and all controllers vote.
    pub(crate) fn await_redundant(&self) -> Result<()> {
        await_none(|| self.lacking_redundancy())
    }

    /// Waits until the cluster is redundant and backed up, and all resources are ready.
    pub(crate) fn await_ready(&self) -> Result<()> {
        await_none(|| {
            let backed_up = condition(&self.namespace.get(&kafka())?, "BackedUp").cloned().unwrap_or_default();
            let backup = (backed_up["status"] != "True").then(|| format!("there is no backup: {backed_up}"));
            Ok(self.unready_resource()?.or(self.lacking_redundancy()?).or(backup))
        })?;
        self.check_no_panic()
    }

    /// Waits until the first records of a topic are only in the store.
    pub(crate) fn await_offloaded(&self, topic: &str) -> Result<()> {
        await_none(|| {
            for node in 0..NODES {
                if self.disks.has_offloaded(&self.volume_of(node)?, node, topic)? {
                    return Ok(None);
                }
            }
            Ok(Some(format!("{topic} is not offloaded")))
        })
    }

    /// Fails unless the replicas of all topics agree, including the internal ones.
    pub(crate) fn compare_replicas(&self) -> Result<()> {
        let mut ottla = Command::new(process::built("ottla")?);
        ottla.args(["compare-replicas", "--bootstrap-server", &self.bootstrap(CLUSTER, 9093)]);
        ottla.args(["-X", &format!("tls.ca={}", self.folder.path().join("ca.crt").display())]);
        ottla.args(["-X", "sasl.mechanism=SCRAM-SHA-512", "-X", "user=shop"]);
        ottla.args(["-X", &format!("pass={}", self.secret("shop", "password")?)]);
        // A replica that is out of sync for a moment is waited for, but a difference is not.
        await_none(|| match run(kubernetes().within(&ottla)) {
            Err(error) if error.to_string().contains("ottla: replicas were not compared") => {
                Ok(Some(error.to_string()))
            }
            compared => compared.map(|_| None),
        })
    }

    /// Takes a backup, and creates the cluster `restored` from it.
    pub(crate) fn restore(&self) -> Result<()> {
        let job = format!("job/{CLUSTER}-backup");
        let earlier = self.namespace.get(&job)?["metadata"]["uid"].take();
        self.namespace.ask(&["delete", &job, "--ignore-not-found"])?;
        let is_done = |found: &Value| found["metadata"]["uid"] != earlier && found["status"]["succeeded"] == 1;
        self.namespace.wait(&job, "done", is_done)?;
        self.namespace.apply(include_str!("restored.yaml"))?;
        self.namespace.wait_ready("kafka/restored").map(drop)
    }

    /// Fails if the last container of a pod has ended with a panic, which its restart would hide.
    pub(crate) fn check_no_panic(&self) -> Result<()> {
        for pod in [self.namespace.list("pods", "")?, Target::Operator.pods(self)?].concat() {
            let code = pod["status"]["containerStatuses"][0]["lastState"]["terminated"]["exitCode"].as_i64();
            // 137 is a kill.
            if code.is_some_and(|code| ![0, 137].contains(&code)) {
                let [namespace, name] = ["namespace", "name"].map(|field| pod["metadata"][field].as_str().unwrap());
                let mut logs = kubernetes().command("kubectl");
                let log = run(logs.args(["--namespace", namespace, "logs", name, "--previous", "--tail=30"]));
                let log = log.unwrap_or_default();
                ensure!(!log.contains("panicked"), "{name} panicked:\n{log}");
            }
        }
        Ok(())
    }

    fn unready_resource(&self) -> Result<Option<String>> {
        let resources = self.namespace.list("kafkas,kafkanodepools,kafkatopics,kafkausers,kafkamirrormaker2s", "")?;
        let is_ready = |resource: &Value| {
            let (metadata, status) = (&resource["metadata"], &resource["status"]);
            condition(resource, "Ready").is_some_and(|ready| ready["status"] == "True")
                && status["observedGeneration"] == metadata["generation"]
                && metadata["deletionTimestamp"].is_null()
                && (resource["kind"] != "Kafka" || status["phase"] == "Ready")
        };
        let unready = resources.iter().find(|resource| !is_ready(resource));
        Ok(unready.map(|it| format!("{} {} is not ready: {}", it["kind"], it["metadata"]["name"], it["status"])))
    }

    fn lacking_redundancy(&self) -> Result<Option<String>> {
        let mut voters = 0;
        for pod in self.nodes()? {
            let name = pod["metadata"]["name"].as_str().unwrap();
            let is_ready = condition(&pod, "Ready").is_some_and(|ready| ready["status"] == "True");
            if !is_ready || !pod["metadata"]["deletionTimestamp"].is_null() {
                return Ok(Some(format!("{name} is not ready")));
            }
            let Ok(metrics) = self.namespace.metrics(name) else { return Ok(Some(format!("{name} has no metrics"))) };
            let mut raised = metrics.lines().filter(|line| line.rsplit(' ').next().unwrap().parse() != Ok(0.0));
            if let Some(line) = raised.clone().find(|line| SHORTFALLS.iter().any(|gauge| line.starts_with(gauge))) {
                return Ok(Some(format!("{name} has {line}")));
            }
            let votes = |line: &str| ["leader", "follower"].iter().any(|it| line.contains(&format!("state=\"{it}\"")));
            voters += u8::from(raised.any(|line| line.starts_with("kafka_server_raft") && votes(line)));
        }
        Ok((voters != NODES).then(|| format!("{voters} nodes vote")))
    }
}
