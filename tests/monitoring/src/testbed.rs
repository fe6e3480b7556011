//! The real operator, the three brokers, the mirror and the bridge of `cluster.yaml`, and a Prometheus that scrapes them. Tests act on
//! it through shell scripts with `kubectl` and `ottla`, as a user would.

use std::collections::BTreeSet;
use std::path::PathBuf;
use std::process::Command;
use std::time::{Duration, Instant};

use anyhow::{Context, Result, ensure};
use ottla_harness::ports;
use ottla_harness::process::{self, Process};
use ottla_test_kubernetes::operator::{Operator, service_account};
use ottla_test_kubernetes::pods::Pods;
use ottla_test_kubernetes::{Kubectl, api_server, checkout, documents, with_hosts};
use serde_json::{Value, json};

use crate::chart::{self, text};
use crate::prometheus::{Prometheus, Target};

/// The longest wait is for the balancer, which observes every 30 seconds.
const TIMEOUT: Duration = Duration::from_secs(180);
/// Each attempt starts kubectl.
const POLL_INTERVAL: Duration = Duration::from_millis(400);
/// The variables of the runbooks, and the labels that they come from.
const VARIABLES: [(&str, &str); 7] = [
    ("NAMESPACE", "namespace"),
    ("CLUSTER", "strimzi_io_cluster"),
    ("GROUP", "consumergroup"),
    ("POD", "pod"),
    ("KIND", "kind"),
    ("NAME", "name"),
    ("TYPE", "type"),
];

pub(crate) struct Testbed {
    pub(crate) prometheus: Prometheus,
    pub(crate) operator: Option<Operator>,
    pub(crate) pods: Pods,
    /// The alerts that have fired.
    pub(crate) fired: BTreeSet<String>,
    /// True if Prometheus discovers the pods. It always discovers the operator.
    pub(crate) discovers_pods: bool,
    server: &'static Kubectl,
    namespace: String,
    /// The pod that the operator would have. Its namespace differs from the cluster's.
    operator_pod: Value,
    operator_address: String,
    kubeconfig: PathBuf,
    began: Instant,
}

impl Testbed {
    /// Starts everything, and waits until all resources are ready.
    pub(crate) fn start(name: &str) -> Testbed {
        let server = api_server();
        let (namespace, home) = (server.namespace(name), server.namespace(&format!("{name}-operator")));
        let mut operator_pod = chart::rendered("ottla.yaml", "Deployment")[0]["spec"]["template"].take();
        operator_pod["metadata"]["name"] = json!("ottla-cluster-operator-1");
        operator_pod["metadata"]["namespace"] = json!(home);
        let mut testbed = Testbed {
            prometheus: Prometheus::start(),
            operator: None,
            pods: Pods::new(server, &namespace),
            fired: BTreeSet::new(),
            discovers_pods: true,
            kubeconfig: service_account(server, &home, Some(&[&namespace])),
            operator_address: format!("127.0.0.1:{}", ports::free::<1>().unwrap()[0]),
            began: Instant::now(),
            server,
            namespace,
            operator_pod,
        };
        testbed.start_operator();
        let mut resources = documents(&checkout().join("tests/monitoring/cluster.yaml"));
        for resource in &mut resources {
            resource["metadata"]["namespace"] = json!(testbed.namespace);
        }
        // The others would first fail to reach the brokers, and then back off.
        let (cluster, others) = resources.split_at(2);
        server.apply_all(cluster);
        testbed.await_success("kubectl wait -n $NAMESPACE --for condition=Ready --timeout 0 kafka/shop");
        server.apply_all(others);
        testbed
    }

    pub(crate) fn start_operator(&mut self) {
        let environment = [
            ("STRIMZI_NAMESPACE", self.namespace.as_str()),
            ("STRIMZI_FULL_RECONCILIATION_INTERVAL_MS", "5000"),
            // On a busy machine it could lose its lease, and nothing would restart it.
            ("STRIMZI_LEADER_ELECTION_ENABLED", "false"),
            ("OTTLA_HTTP_ADDRESS", &self.operator_address),
        ];
        let name = self.home();
        self.operator = Some(Operator::start_seeing(&self.kubeconfig, name, &environment, &self.pods.hosts()));
    }

    /// Keeps the pods and the targets up to date until `attempt` succeeds.
    pub(crate) fn until<T>(&mut self, what: &str, mut attempt: impl FnMut(&Testbed) -> Result<T>) -> T {
        let deadline = Instant::now() + TIMEOUT;
        loop {
            self.sync();
            match attempt(self) {
                Ok(found) => {
                    println!("{:>4} s: {what}", self.began.elapsed().as_secs());
                    return found;
                }
                Err(error) => assert!(Instant::now() < deadline, "not within {TIMEOUT:?}: {what}: {error:#}"),
            }
            std::thread::sleep(POLL_INTERVAL);
        }
    }

    /// Runs a script, which must succeed.
    pub(crate) fn run(&self, script: &str) {
        self.try_run(script, &json!({"namespace": self.namespace})).unwrap();
    }

    /// Repeats a script until it succeeds.
    pub(crate) fn await_success(&mut self, script: &str) {
        let labels = json!({"namespace": self.namespace});
        self.until(script.trim().lines().next().unwrap(), |testbed| testbed.try_run(script, &labels));
    }

    /// Starts a command that runs until the result is dropped.
    pub(crate) fn spawn(&self, command: &str) -> Process {
        let log = self.pods.hosts().with_file_name("clients.log");
        Process::start(command, &mut self.shell(&format!("exec {command}")), &log).unwrap()
    }

    /// Waits until none of these alerts fires.
    pub(crate) fn await_quiet(&mut self, names: &[impl AsRef<str>]) {
        self.until("the alerts are quiet", |testbed| {
            let mut firing = testbed.prometheus.firing()?;
            firing.retain(|alert| names.iter().any(|name| alert["labels"]["alertname"] == name.as_ref()));
            ensure!(firing.is_empty(), "{}", Value::from(firing));
            Ok(())
        });
    }

    /// Waits until an alert fires, and runs the first script of its runbook. Returns the alert's labels.
    pub(crate) fn await_alert(&mut self, name: &str) -> Value {
        let mut alert = self.until(&format!("{name} fires"), |testbed| {
            let firing = testbed.prometheus.firing()?;
            firing.into_iter().find(|alert| alert["labels"]["alertname"] == name).context("it is quiet")
        });
        let (labels, summary) = (alert["labels"].take(), text(&alert["annotations"]["summary"]));
        println!("        {summary}");
        assert!(!summary.contains('<'), "the summary of {name} is broken");
        let namespace = if name == "OttlaOperatorDown" { self.home() } else { &self.namespace };
        assert_eq!(labels["namespace"], namespace, "{name} would be routed to the wrong team");
        self.run_runbook(name, 0, &labels);
        self.fired.insert(name.to_owned());
        labels
    }

    /// Runs a script of a runbook with the variables that an alert's labels give. Brokers may need time to answer.
    pub(crate) fn run_runbook(&mut self, name: &str, index: usize, labels: &Value) {
        let scripts = chart::runbooks().into_iter().find(|(heading, _)| heading == name).unwrap().1;
        self.until(&format!("script {index} of the runbook runs"), |testbed| testbed.try_run(&scripts[index], labels));
    }

    /// Returns the operator's namespace.
    fn home(&self) -> &str {
        text(&self.operator_pod["metadata"]["namespace"])
    }

    fn try_run(&self, script: &str, labels: &Value) -> Result<()> {
        let mut shell = self.shell(script);
        shell.envs(VARIABLES.iter().filter_map(|(variable, label)| Some((variable, labels[label].as_str()?))));
        let output = shell.output()?;
        ensure!(output.status.success(), "{script}\n{}", String::from_utf8_lossy(&output.stderr));
        Ok(())
    }

    fn shell(&self, script: &str) -> Command {
        let (kubectl, mut shell) = (self.server.program("kubectl"), Command::new("sh"));
        let ottla = process::built("ottla").unwrap();
        // Cargo's folder comes first, so that no installed `ottla` is tested.
        shell.args(["-euc", &format!("PATH=\"{}:$PATH\"\n{script}", ottla.parent().unwrap().display())]);
        shell.envs(kubectl.get_envs().filter_map(|(name, value)| Some((name, value?))));
        shell.env("OPERATOR_NAMESPACE", self.home());
        shell.env("OTTLA_BOOTSTRAP_SERVER", "shop-kafka-bootstrap:9092");
        with_hosts(&shell, &self.pods.hosts())
    }

    fn sync(&mut self) {
        self.pods.sync();
        let mut targets =
            vec![Target { pod: &self.operator_pod, port: "http", address: self.operator_address.clone() }];
        for pod in self.pods.all().values().filter(|_| self.discovers_pods) {
            let target = |port| pod.port(port).map(|address| Target { pod: &pod.object, port, address });
            targets.extend(["tcp-prometheus", "rest-api-mgmt"].into_iter().filter_map(target));
        }
        self.prometheus.discover(&targets);
    }
}
