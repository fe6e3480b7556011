//! KafkaRebalances with three real brokers, and an operator that is killed while replicas move.

use std::path::PathBuf;
use std::process::Command;

use ottla_harness::process;
use ottla_test_kubernetes::operator::{Operator, eventually, service_account};
use ottla_test_kubernetes::pods::Pods;
use ottla_test_kubernetes::{Kubectl, api_server, use_ecdsa, with_hosts};
use serde_json::{Value, json};

use crate::shared;

const RECORDS: usize = 6000;

struct Cluster {
    server: &'static Kubectl,
    namespace: String,
    kubeconfig: PathBuf,
    operator: Option<Operator>,
    pods: Pods,
}

impl Cluster {
    fn start_operator(&mut self) {
        let environment = [crate::ALONE[0], ("STRIMZI_NAMESPACE", &self.namespace)];
        self.operator =
            Some(Operator::start_seeing(&self.kubeconfig, &self.namespace, &environment, &self.pods.hosts()));
    }

    /// Creates the Kafka resource and runs its pods until it is ready.
    fn create(&mut self) {
        let volume = |id| json!({"id": id, "type": "persistent-claim", "size": "128Mi"});
        let listener = json!({"name": "plain", "port": 9092, "type": "internal", "tls": false});
        let storage = json!({"type": "jbod", "volumes": [volume(0), volume(1)]});
        let annotations = json!({"ottla.io/healing": "off", "ottla.io/healing-graces": "imbalance=0s, rest=0s"});
        let mut kafka = json!({
            "apiVersion": "kafka.strimzi.io/v1beta2",
            "kind": "Kafka",
            "metadata": {"name": "c", "namespace": self.namespace, "annotations": annotations},
            "spec": {"kafka": {"replicas": 3, "listeners": [listener], "storage": storage}, "cruiseControl": {}},
        });
        use_ecdsa(&mut kafka);
        self.server.apply(&kafka);
        eventually("the cluster is ready", || {
            self.pods.sync();
            self.get("kafka", "c")["status"]["phase"] == "Ready"
        });
    }

    /// Creates a KafkaRebalance in the oldest API version.
    fn request(&self, name: &str, is_approved: bool, spec: &Value) {
        let annotations = json!({"strimzi.io/rebalance-auto-approval": is_approved.to_string()});
        let labels = json!({"strimzi.io/cluster": "c"});
        let metadata = json!({"name": name, "namespace": self.namespace, "labels": labels, "annotations": annotations});
        let version = "kafka.strimzi.io/v1alpha1";
        self.server
            .apply(&json!({"apiVersion": version, "kind": "KafkaRebalance", "metadata": metadata, "spec": spec}));
    }

    fn kubectl(&self, command: &str) -> String {
        self.server.run(&["--namespace", &self.namespace].into_iter().chain(command.split(' ')).collect::<Vec<_>>())
    }

    fn get(&self, kind: &str, name: &str) -> Value {
        self.server.get(&self.namespace, kind, name)
    }

    fn await_state(&self, name: &str, state: &str) {
        let mut last = Value::Null;
        eventually(&format!("{name} is {state}"), || {
            let conditions = self.get("kafkarebalance", name)["status"]["conditions"].take();
            if conditions != last {
                eprintln!("{name}: {conditions}");
                last = conditions;
            }
            last[0]["type"] == state
        });
    }

    fn ottla(&self, arguments: &str) -> String {
        let mut command = Command::new(process::built("ottla").expect("it is built"));
        command.args(arguments.split(' ')).args(["--bootstrap-server", "c-kafka-bootstrap:9092"]);
        let output = with_hosts(&command, &self.pods.hosts()).output().expect("it starts");
        assert!(output.status.success(), "{arguments}: {}", String::from_utf8_lossy(&output.stderr));
        String::from_utf8_lossy(&output.stdout).into_owned()
    }

    fn is_moving(&self) -> bool {
        self.ottla("reassign list").contains("flights")
    }

    /// Returns the number of replicas on a volume, according to its folders.
    fn on_volume(&self, broker: usize, volume: usize) -> usize {
        let pod = &self.pods.all()[&format!("c-kafka-{broker}")];
        let folders = std::fs::read_dir(pod.path(&format!("/var/lib/kafka/data-{volume}/kafka-log{broker}")));
        let names = folders.expect("it exists").flatten().map(|one| one.file_name().to_string_lossy().into_owned());
        names.filter(|name| name.starts_with("flights-") && !name.ends_with("-delete")).count()
    }

    fn await_replicas(&self, expected: [usize; 3]) {
        let count = |broker| self.on_volume(broker, 0) + self.on_volume(broker, 1);
        eventually(&format!("the brokers have {expected:?} replicas"), || [0, 1, 2].map(count) == expected);
    }

    /// Moves the six replicas of the first broker to one of its volumes, and then spreads them again.
    fn rebalance_disks(&self) {
        // A KafkaRebalance would name the path in a real pod.
        let path = self.pods.all()["c-kafka-0"].path("/var/lib/kafka/data-1/kafka-log0");
        self.ottla(&format!("balance remove-disks 0:{} --yes", path.display()));
        eventually("the volume is empty", || self.on_volume(0, 1) == 0);
        self.request("disks", true, &json!({"rebalanceDisk": true, "replicationThrottle": 50_000_000}));
        self.await_state("disks", "Ready");
        eventually("both volumes are used", || (1..6).contains(&self.on_volume(0, 1)));
    }

    /// Has the operator generate a rebalance, which is deleted once by the user and once after its end.
    fn rebalance_automatically(&self) {
        const NAME: &str = "c-auto-rebalancing-imbalance";
        self.request("regather", true, &json!({"mode": "remove-brokers", "brokers": [1, 2]}));
        self.await_state("regather", "Ready");
        self.kubectl("annotate kafka c --overwrite ottla.io/healing=propose");
        let patch = json!({"spec": {"cruiseControl": {"autoRebalance": [{"mode": "imbalance"}]}}});
        self.kubectl(&format!("patch kafka c --type=merge --patch {patch}"));
        let exists = || self.kubectl("get kafkarebalances --output name").contains(NAME);
        let await_proposal = || {
            eventually("a rebalance is generated", exists);
            self.await_state(NAME, "ProposalReady");
        };
        await_proposal();
        assert_eq!(self.get("kafkarebalance", NAME)["metadata"]["finalizers"], json!(null));
        let patch = json!({"metadata": {"finalizers": ["strimzi.io/auto-rebalancing"]}});
        self.kubectl(&format!("patch kafkarebalance {NAME} --type=merge --patch {patch}"));
        self.kubectl(&format!("delete kafkarebalance {NAME} --timeout 120s"));
        await_proposal();
        let uid = self.get("kafkarebalance", NAME)["metadata"]["uid"].to_string();
        self.kubectl(&format!("annotate kafkarebalance {NAME} strimzi.io/rebalance=approve"));
        // Some imbalance remains, because partitions that have just moved rest. A new proposal may reuse the name.
        let is_gone = || !self.kubectl("get kafkarebalances --output json").contains(&uid);
        eventually("it has ended and is gone", || is_gone() && self.on_volume(0, 0) + self.on_volume(0, 1) < 6);
    }

    fn is_reported_as_skewed(&self) -> bool {
        let status = self.get("kafka", "c")["status"].to_string();
        assert!(status.contains(r#""type":"Ready""#), "{status}");
        status.contains("UnevenLoad")
    }
}

#[test]
fn a_skewed_cluster_is_rebalanced_on_approval_and_nothing_stays_half_moved() {
    let (server, _shared) = (api_server(), shared());
    let namespace = server.namespace("rebalances");
    let (kubeconfig, pods) = (service_account(server, &namespace, Some(&[&namespace])), Pods::new(server, &namespace));
    let mut cluster = Cluster { server, namespace, kubeconfig, operator: None, pods };
    cluster.start_operator();
    cluster.request("even", false, &json!({"replicationThrottle": 500_000}));
    cluster.await_state("even", "NotReady");
    cluster.create();
    cluster.await_state("even", "ProposalReady");
    cluster.ottla("topics create flights --partitions 6 --replication-factor 1");
    cluster.ottla(&format!("perf produce flights --num-records {RECORDS} --record-size 1000 --batch-size 10000"));

    cluster.request("gather", true, &json!({"mode": "remove-brokers", "brokers": [1, 2]}));
    cluster.await_state("gather", "Ready");
    cluster.await_replicas([6, 0, 0]);
    eventually("the skew is reported", || cluster.is_reported_as_skewed());
    // The balancer stores the skew during a pass, and updates its metrics at the end of the pass.
    let metrics = || cluster.operator.as_ref().expect("it runs").get("/metrics");
    let skewed = format!("ottla_balance_skewed{{cluster=\"c\",resource_namespace=\"{}\"}} 1", cluster.namespace);
    eventually("the metrics show the skew", || metrics().contains(&skewed));
    assert!(metrics().contains("strimzi_resources{kind=\"KafkaRebalance\""));

    cluster.rebalance_disks();

    // At this rate no move finishes. The resource leaves the cluster for a while, and is deleted while no operator runs.
    cluster.request("slow", true, &json!({"replicationThrottle": 100}));
    eventually("replicas move", || cluster.is_moving());
    eventually("the progress is shown", || {
        cluster.kubectl("get configmap slow --ignore-not-found --output json").contains("executorState.json")
    });
    for (label, moves) in [("other", false), ("c", true)] {
        cluster.kubectl(&format!("label kafkarebalance slow --overwrite strimzi.io/cluster={label}"));
        eventually("the moves follow the label", || cluster.is_moving() == moves);
    }
    cluster.operator = None;
    cluster.kubectl("delete kafkarebalance slow");
    cluster.start_operator();
    eventually("the moves are cancelled", || !cluster.is_moving());
    cluster.await_replicas([6, 0, 0]);

    cluster.kubectl("annotate kafkarebalance even strimzi.io/rebalance=refresh");
    eventually("the proposal is new", || {
        let resource = cluster.get("kafkarebalance", "even");
        resource["status"]["optimizationResult"]["numReplicaMovements"] == 4
            && resource["metadata"]["annotations"]["strimzi.io/rebalance"].is_null()
    });
    assert!(cluster.kubectl("get kr even").contains("ProposalReady"));
    cluster.kubectl("annotate kafkarebalance even strimzi.io/rebalance=approve");
    // The executor's state is removed when the moves end, which may happen between two polls.
    eventually("the moves have begun", || {
        let progress = cluster.get("configmap", "even")["data"].take();
        progress["executorState.json"].is_string() || progress["completedByteMovementPercentage"] == "100"
    });
    cluster.operator = None;
    cluster.start_operator();
    cluster.await_state("even", "Ready");
    cluster.await_replicas([2, 2, 2]);
    assert_eq!(cluster.get("configmap", "even")["data"]["completedByteMovementPercentage"], "100");
    eventually("the warning is gone", || !cluster.is_reported_as_skewed());
    cluster.rebalance_automatically();

    assert_eq!(cluster.ottla("consume flights --from-beginning --end --output json").lines().count(), RECORDS);
    assert!(cluster.kubectl("get events --field-selector reason=UnevenLoad").contains("kafka/c"));
    // The test for all namespaces would keep trying to reach these brokers.
    cluster.kubectl("delete kafka c");
}
