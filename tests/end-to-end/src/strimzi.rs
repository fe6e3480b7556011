//! Reproduces a cluster that Strimzi runs: three dual-role nodes of Apache Kafka with a gap in their ids, two volumes each,
//! static voters and mutual TLS, a topic, a SCRAM user, a KafkaConnect, a mirror and a bridge. Strimzi's own images are
//! not available to the tests.
//!
//! The names, labels, owners and field managers are those of Strimzi 1.2. The API version of StrimziPodSets and the voters'
//! addresses are those of 0.45 to 0.48. `operator` and `followers` play Strimzi's controllers. The nodes and the workers of
//! the KafkaConnect run on the JVM of our Connect image, without Strimzi's agent. All other pods do nothing.

mod connect;
mod followers;
mod objects;
mod operator;
mod secrets;

use std::fs;
use std::hash::{DefaultHasher, Hash, Hasher};
use std::sync::Mutex;

use anyhow::{Context, Result};
use ottla_harness::java::Jars;
use serde_json::{Value, json};

pub use self::connect::{CONNECT, CONNECTOR, WORKERS, create_connector};
use self::followers::Followers;
pub use self::followers::{BRIDGE, MIRROR};
use self::objects::{Writer, ready_status, set_status};
use crate::kubernetes::{OPERATOR_NAMESPACE, kubernetes, run};
use crate::load::{await_names, kafka};
use crate::namespace::{CLUSTER, Namespace, condition};
use crate::repeater::Repeater;

/// The node ids.
pub const IDS: [i32; 3] = [0, 1, 5];
/// The pods, in the order of their node ids.
pub const PODS: [&str; 3] = ["my-cluster-dual-role-0", "my-cluster-dual-role-1", "my-cluster-dual-role-5"];
/// The StrimziPodSet's name for kubectl.
pub const POD_SET: &str = "strimzipodset/my-cluster-dual-role";
/// The annotation that pauses Strimzi's reconciliation.
pub const PAUSE: &str = "strimzi.io/pause-reconciliation";
/// The cluster's id.
pub const CLUSTER_ID: &str = "c3RyaW16aS1maXh0dXJlcw";
/// The password of `my-user`, who may write to `my-topic`.
pub const PASSWORD: &str = "OnlyForTheTestsOfAnAdoption12345";

/// A release of Apache Kafka.
#[derive(Clone, Copy, Debug)]
pub struct Release {
    /// Its version.
    pub version: &'static str,
    /// The metadata version of its new clusters.
    pub metadata_version: &'static str,
    jars: Jars,
}

/// Apache Kafka 4.4.
pub const KAFKA_4_4: Release = Release { version: "4.4.0", metadata_version: "4.4-IV2", jars: Jars::Kafka };
/// Apache Kafka 3.9.
pub const KAFKA_3_9: Release = Release { version: "3.9.2", metadata_version: "3.9-IV0", jars: Jars::Kafka3_9 };

/// A running cluster. Dropping this stops Strimzi's operator, and leaves the cluster running.
#[derive(Debug)]
pub struct Strimzi {
    /// The certificate of the cluster CA, in PEM.
    pub authority: String,
    _operator: Repeater,
}

impl Strimzi {
    /// Creates the cluster, and waits until it is ready.
    ///
    /// # Errors
    /// When an object is refused, or a node does not start.
    pub fn start(namespace: &Namespace, release: Release) -> Result<Strimzi> {
        define_pod_sets(namespace)?;
        ottla_harness::definitions::await_listed(|| kubernetes().command("kubectl"))?;
        let variables = vec![
            ("NAMESPACE", namespace.name().to_owned()),
            ("VERSION", release.version.to_owned()),
            ("METADATA_VERSION", release.metadata_version.to_owned()),
            ("CLUSTER_ID", CLUSTER_ID.to_owned()),
            ("PASSWORD", PASSWORD.to_owned()),
            ("JAVA_IMAGE", java_image()?),
            ("JARS_IMAGE", load_jars(release)?),
        ];
        let mut writer = Writer::new(namespace, variables);
        let (secrets, authority) = secrets::generate(namespace.name())?;
        create_cluster(&mut writer, secrets)?;
        let (followers, ready) = (Followers::new(&writer)?, kafka_status(namespace, release, &authority));
        let operator = operator::start(namespace.name().to_owned(), ready, followers.clone());
        for pod in PODS {
            namespace.wait(&format!("pod/{pod}"), "ready", is_ready)?;
        }
        namespace.wait_ready(&kafka())?;
        await_names(namespace);
        followers.create(&mut writer)?;
        create_entities(&mut writer)?;
        connect::start_connector(namespace)?;
        Ok(Strimzi { authority, _operator: operator })
    }
}

/// Returns the bootstrap address of a listener. Port 9092 is open to everyone, and 9093 requires TLS and SCRAM.
pub fn bootstrap(namespace: &Namespace, port: u16) -> String {
    format!("{CLUSTER}-kafka-bootstrap.{}.svc:{port}", namespace.name())
}

/// Returns whether a pod is ready and not being deleted.
pub fn is_ready(pod: &Value) -> bool {
    condition(pod, "Ready").is_some_and(|ready| ready["status"] == "True")
        && pod["metadata"]["deletionTimestamp"].is_null()
}

/// Creates a topic with three partitions on all nodes, without a KafkaTopic.
///
/// # Errors
/// When the cluster refuses it.
pub fn create_topic(namespace: &Namespace, topic: &str) -> Result<()> {
    let arguments = format!("--create --topic {topic} --partitions 3 --config min.insync.replicas=2");
    administer(namespace, "TopicCommand", &arguments).map(drop)
}

fn administer(namespace: &Namespace, tool: &str, arguments: &str) -> Result<String> {
    let arguments = format!("--bootstrap-server {} {arguments}", bootstrap(namespace, 9092));
    namespace.kafka_tool(&format!("org.apache.kafka.tools.{tool}"), &Vec::from_iter(arguments.split(' ')))
}

/// Installs the definition of StrimziPodSet. One that has stored another version cannot be updated.
fn define_pod_sets(namespace: &Namespace) -> Result<()> {
    static TURN: Mutex<()> = Mutex::new(());
    let (_turn, name) = (TURN.lock(), "customresourcedefinition/strimzipodsets.core.strimzi.io");
    if namespace.get(name)?["spec"]["versions"][0]["name"] == "v1beta2" {
        return Ok(());
    }
    namespace.ask(&["delete", name, "--ignore-not-found"])?;
    namespace.apply(include_str!("strimzi/definition.yaml"))
}

/// Returns the Connect image of the installed chart.
fn java_image() -> Result<String> {
    let mut kubectl = kubernetes().command("kubectl");
    kubectl.args(["get", "deployments", "--namespace", OPERATOR_NAMESPACE, "--output"]);
    run(kubectl.arg("jsonpath={..env[?(@.name=='OTTLA_CONNECT_IMAGE')].value}"))
}

/// Loads an image that holds nothing but the jars of a release, and returns its name.
fn load_jars(release: Release) -> Result<String> {
    let (context, jars) = (tempfile::tempdir()?, release.jars.folder()?);
    for entry in fs::read_dir(&jars)? {
        let entry = entry?;
        if entry.path().extension().is_some_and(|extension| extension == "jar") {
            fs::copy(entry.path(), context.path().join(entry.file_name()))?;
        }
    }
    fs::write(context.path().join("Dockerfile"), "FROM scratch\nCOPY --chmod=644 *.jar /\n")?;
    let mut hasher = DefaultHasher::new();
    fs::read(jars.join("made-from"))?.hash(&mut hasher);
    let image = format!("localhost/ottla/test-kafka:{}-{:x}", release.version, hasher.finish());
    kubernetes().build_image(context.path(), &image)?;
    Ok(image)
}

/// Creates everything but the pods, the topic and the user.
fn create_cluster(writer: &mut Writer<'_>, secrets: Vec<Value>) -> Result<()> {
    // The StrimziPodSet precedes its owner, because without it Ottla's operator would create the cluster.
    let mut set = writer.parse(include_str!("strimzi/pod-set.yaml"))?;
    let mut pods = writer.parse_for_nodes(include_str!("strimzi/pod.yaml"))?;
    pods.iter_mut().for_each(objects::add_labels);
    set[0]["spec"]["pods"] = pods.into();
    writer.create_as_strimzi(set)?;
    writer.create_as_user(include_str!("strimzi/kafka.yaml"))?;
    writer.set_owner(POD_SET, "KafkaNodePool")?;
    let pool = json!({
        "clusterId": CLUSTER_ID, "nodeIds": IDS, "replicas": 3, "roles": ["controller", "broker"],
        "conditions": [], "observedGeneration": 1,
    });
    set_status(writer.namespace.name(), "kafkanodepool/dual-role", &pool)?;
    let shared = writer.parse(include_str!("strimzi/cluster.yaml"))?;
    writer.create_as_strimzi([secrets, shared, writer.parse_for_nodes(include_str!("strimzi/node.yaml"))?].concat())
}

/// Does the work of the entity operator. The nodes got the user's credential when they were formatted.
fn create_entities(writer: &mut Writer<'_>) -> Result<()> {
    let namespace = writer.namespace;
    create_topic(namespace, "my-topic")?;
    administer(namespace, "AclCommand", "--add --allow-principal User:my-user --operation Write --topic my-topic")?;
    let file = "/var/lib/kafka/*/*/my-topic-0/partition.metadata";
    let read = format!("until grep -s topic_id {file}; do sleep 1; done");
    let line = namespace.ask(&["exec", PODS[0], "--", "timeout", "300", "sh", "-c", &read])?;
    let id = line.split_whitespace().last().context("find the topic's id")?;
    writer.create_as_user(include_str!("strimzi/entities.yaml"))?;
    writer.set_owner("secret/my-user", "KafkaUser")?;
    set_status(
        namespace.name(),
        "kafkatopic/my-topic",
        &ready_status(json!({"topicName": "my-topic", "topicId": id})),
    )?;
    set_status(
        namespace.name(),
        "kafkauser/my-user",
        &ready_status(json!({"username": "my-user", "secret": "my-user"})),
    )
}

fn kafka_status(namespace: &Namespace, release: Release, authority: &str) -> Value {
    let host = format!("{CLUSTER}-kafka-bootstrap.{}.svc", namespace.name());
    let mut listeners = [("plain", 9092), ("tls", 9093)].map(|(name, port)| {
        json!({"name": name, "addresses": [{"host": host, "port": port}], "bootstrapServers": bootstrap(namespace, port)})
    });
    listeners[1]["certificates"] = json!([authority]);
    ready_status(json!({
        "clusterId": CLUSTER_ID,
        "clusterSecurity": {"authentication": {"type": "strimzi-mtls"}, "encryption": {"type": "strimzi-tls"}},
        "kafkaVersion": release.version,
        "kafkaMetadataVersion": release.metadata_version,
        "kafkaNodePools": [{"name": "dual-role"}],
        "listeners": listeners,
        "operatorLastSuccessfulVersion": "1.2.0",
    }))
}
