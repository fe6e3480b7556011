//! A cluster with a real broker, and teams whose accounts may do anything in their own namespace and nothing elsewhere.

use std::collections::BTreeSet;
use std::path::PathBuf;
use std::process::Command;

use ottla_harness::process;
use ottla_test_kubernetes::operator::{Operator, eventually, service_account};
use ottla_test_kubernetes::pods::Pods;
use ottla_test_kubernetes::{Kubectl, api_server, broker, json_stream, use_ecdsa, with_hosts};
use serde_json::{Value, json};
use tempfile::TempDir;

/// The cluster `c`, its owner, and the other teams.
pub(super) struct Site {
    pub(super) owner: Team,
    pub(super) shop: Team,
    pub(super) bank: Team,
    pub(super) lab: Team,
    pub(super) operator: Option<Operator>,
    kubeconfig: PathBuf,
    pods: Pods,
    files: TempDir,
}

/// A namespace, as its own account sees it.
pub(super) struct Team {
    pub(super) namespace: String,
    home: String,
    server: &'static Kubectl,
}

impl Site {
    /// Runs a cluster without tenants.
    pub(super) fn start() -> Site {
        let server = api_server();
        let namespaces = ["owner", "shop", "bank", "lab"].map(|name| server.namespace(&format!("tenants-{name}")));
        let home = &namespaces[0];
        let kubeconfig = service_account(server, home, Some(&namespaces.each_ref().map(String::as_str)));
        let [owner, shop, bank, lab] = namespaces.clone().map(|namespace| Team::new(server, namespace, home));
        let mut kafka = broker::kafka(home, "c");
        use_ecdsa(&mut kafka);
        let brokers = &mut kafka["spec"]["kafka"];
        let tls =
            json!({"name": "tls", "port": 9094, "type": "internal", "tls": true, "authentication": {"type": "tls"}});
        brokers["listeners"] = json!([brokers["listeners"][0], tls]);
        brokers["authorization"]["superUsers"] = json!(["admin", "CN=admin"]);
        server.apply(&kafka);
        let (pods, files) = (Pods::new(server, home), tempfile::tempdir().unwrap());
        let mut site = Site { owner, shop, bank, lab, operator: None, kubeconfig, pods, files };
        site.start_operator();
        eventually("the cluster is ready", || {
            site.pods.sync();
            server.get(home, "kafka", "c")["status"]["phase"] == "Ready"
        });
        site
    }

    pub(super) fn start_operator(&mut self) {
        let served = [&self.owner, &self.shop, &self.bank, &self.lab].map(|team| team.namespace.as_str()).join(",");
        let home = ("STRIMZI_OPERATOR_NAMESPACE", self.owner.namespace.as_str());
        let (environment, hosts) = ([crate::ALONE[0], ("STRIMZI_NAMESPACE", &served), home], self.pods.hosts());
        self.operator = Some(Operator::start_seeing(&self.kubeconfig, &self.owner.namespace, &environment, &hosts));
    }

    /// Writes the client configuration of a team's user `admin`, from nothing but the Secret of a KafkaAccess.
    pub(super) fn log_in(&self, team: &Team) {
        let user = json!({"apiGroup": "kafka.strimzi.io", "kind": "KafkaUser", "name": "admin"});
        team.apply("KafkaAccess", &[("login", json!({"kafka": {"name": "c", "namespace": team.home}, "user": user}))]);
        team.await_ready("kafkaaccess/login");
        let keys = [
            ("bootstrap.servers", "bootstrap.servers"),
            ("security.protocol", "security.protocol"),
            ("sasl.mechanism", "sasl.mechanism"),
            ("sasl.jaas.config", "sasl.jaas.config"),
            ("ssl.truststore.crt", "ssl.truststore.certificates"),
            ("ssl.keystore.crt", "ssl.keystore.certificate.chain"),
            ("ssl.keystore.key", "ssl.keystore.key"),
        ];
        let lines = keys.iter().filter_map(|(entry, key)| {
            let value = team.server.secret_entry(&team.namespace, "login", entry)?;
            Some(format!("{key}={}\n", value.replace('\n', "\\n")))
        });
        let text = lines.collect::<String>() + "ssl.truststore.type=PEM\nssl.keystore.type=PEM\n";
        std::fs::write(self.files.path().join(&team.namespace), text).unwrap();
    }

    /// Runs `ottla` as a team's user, with the line `record` as its input. Returns its output or its error.
    pub(super) fn ottla(&self, team: &Team, arguments: &str) -> Result<String, String> {
        let (input, login) = (self.files.path().join("input"), self.files.path().join(&team.namespace));
        std::fs::write(&input, "record\n").unwrap();
        let mut command = Command::new(process::built("ottla").unwrap());
        command.args(arguments.split(' ')).arg("--command-config").arg(login);
        let output =
            with_hosts(&command, &self.pods.hosts()).stdin(std::fs::File::open(input).unwrap()).output().unwrap();
        let [out, error] = [output.stdout, output.stderr].map(|bytes| String::from_utf8(bytes).unwrap());
        if output.status.success() { Ok(out) } else { Err(error) }
    }

    /// Returns the topics that a team sees.
    pub(super) fn topics(&self, team: &Team) -> BTreeSet<String> {
        let listed = self.ottla(team, "topics list").unwrap();
        listed.lines().skip(1).filter_map(|line| line.split_whitespace().next()).map(str::to_owned).collect()
    }

    pub(super) fn await_deletion(&self, topic: &str) {
        eventually(&format!("{topic} is deleted"), || !self.topics(&self.owner).contains(topic));
    }

    /// Waits until the operator has, or no longer has, a record of a team's topics.
    pub(super) fn await_record(&self, team: &Team, exists: bool) {
        eventually(&format!("{} has a record: {exists}", team.namespace), || self.record(team).is_object() == exists);
    }

    pub(super) fn record(&self, team: &Team) -> Value {
        self.owner.find(&format!("configmap/{}.c-kafka-topics", team.namespace))
    }
}

impl Team {
    fn new(server: &'static Kubectl, namespace: String, home: &str) -> Team {
        let (metadata, rbac) = (json!({"name": "team", "namespace": namespace}), "rbac.authorization.k8s.io");
        let binding = json!({
            "apiVersion": format!("{rbac}/v1"), "kind": "RoleBinding", "metadata": metadata,
            "roleRef": {"apiGroup": rbac, "kind": "ClusterRole", "name": "cluster-admin"},
            "subjects": [{"kind": "ServiceAccount", "name": "team", "namespace": namespace}],
        });
        server.apply_all(&[json!({"apiVersion": "v1", "kind": "ServiceAccount", "metadata": metadata}), binding]);
        let team = Team { namespace, home: home.to_owned(), server };
        eventually("the team has its rights", || team.try_kubectl("auth can-i get secrets", "").is_ok());
        team
    }

    pub(super) fn try_kubectl(&self, command: &str, input: &str) -> Result<String, String> {
        let line = format!("--as=system:serviceaccount:{0}:team --namespace={0} {command}", self.namespace);
        self.server.try_run(&Vec::from_iter(line.split(' ')), input)
    }

    pub(super) fn kubectl(&self, command: &str) -> String {
        self.try_kubectl(command, "").unwrap()
    }

    /// Applies resources of the cluster, given by their names and specs.
    pub(super) fn apply(&self, kind: &str, resources: &[(&str, Value)]) {
        let version = ottla_crds::Kind::from_name(kind).unwrap().api_version();
        let labels = json!({"strimzi.io/cluster": "c", "strimzi.io/cluster-namespace": self.home});
        let document = |(name, spec): &(&str, Value)| json!({"apiVersion": version, "kind": kind, "metadata": {"name": name, "labels": labels}, "spec": spec});
        let input = json_stream(&Vec::from_iter(resources.iter().map(document)));
        self.try_kubectl("apply --server-side --validate=false -f -", &input).unwrap();
    }

    pub(super) fn find(&self, object: &str) -> Value {
        self.server.find(&self.namespace, object)
    }

    pub(super) fn await_ready(&self, object: &str) {
        self.await_status(object, r#""status":"True","type":"Ready""#);
    }

    /// Waits until the status of the present spec has a text, and returns its conditions.
    pub(super) fn await_status(&self, object: &str, text: &str) -> String {
        let mut last = String::new();
        eventually(&format!("{object} says {text}"), || {
            let found = self.find(object);
            let conditions = found["status"]["conditions"].to_string();
            if conditions != last {
                eprintln!("{}: {object}: {conditions}", self.namespace);
                last = conditions;
            }
            found["status"]["observedGeneration"] == found["metadata"]["generation"] && last.contains(text)
        });
        last
    }
}
