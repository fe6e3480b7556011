//! `kubectl ottla`, and contexts with tunnels, against brokers that advertise only the names of their pods. The listener and
//! the user's rights are those of the production manifest.

mod diff;
mod services;

use std::time::Duration;

use base64::prelude::{BASE64_STANDARD, Engine};
use ottla_harness::process::Process;
use ottla_harness::{pages, ports};
use ottla_test_cluster::certificates::Authority;
use ottla_test_cluster::{Cluster, Shape, TIMEOUT, until};
use serde_json::{Value, json};

use crate::shell::Shell;

const SCRAM: &str = "org.apache.kafka.common.security.scram.ScramLoginModule required";
const USER: &str = "my-cluster-incident";

/// A working directory with the plugin, and with a kubectl whose context `east` has `my-cluster` in the namespace `kafka`.
struct Workstation {
    shell: Shell,
    authority: Authority,
}

impl Workstation {
    fn new() -> Workstation {
        let shell = Shell::new("unused:1");
        let station = Workstation { authority: Authority::new(shell.folder.path()).unwrap(), shell };
        let script = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/program/plugin/kubectl.pl");
        station
            .shell
            .run(&format!("mkdir objects ports; install '{script}' kubectl; ln -s $(which ottla) kubectl-ottla"));
        station.write("current-context", &"east");
        station.describe_kafka("first", &json!([]));
        let mut user = production("KafkaUser", USER);
        user["status"] = json!({"secret": USER});
        station.write(&format!("objects/kafkausers-{USER}"), &user);
        let login = BASE64_STANDARD.encode(format!("{SCRAM} username=\"{USER}\" password=\"pencil\";"));
        station.write(&format!("objects/secrets-{USER}"), &json!({"data": {"sasl.jaas.config": login}}));
        station
    }

    /// Starts the brokers and their pods. The shell's own address is that of a listener for a super user.
    fn with_brokers(count: i32) -> (Workstation, Cluster) {
        Workstation::advertising(count, |id| format!("{}.my-cluster-kafka-brokers.kafka.svc", pod(id)), 9093)
    }

    /// Like [`Workstation::with_brokers`]. A broker's certificate is valid only for the host that it advertises.
    fn advertising(count: i32, host: fn(i32) -> String, port: u16) -> (Workstation, Cluster) {
        let mut station = Workstation::new();
        let ports: [u16; 3] = ports::free().unwrap();
        let address = |id: i32| format!("127.0.0.1:{}", ports[id as usize - 1]);
        let properties = |id: i32| {
            let mut lines = station.authority.properties(id, &host(id)).unwrap();
            lines.retain(|line| line.starts_with("ssl.keystore."));
            [lines, settings(id, &address(id), count)].concat()
        };
        let mut cluster = Cluster::formatted(Shape::Combined(count), properties).unwrap();
        for id in cluster.ids() {
            let (clients, brokers) = (&cluster.brokers()[&id], cluster.replication_address(id));
            let line =
                format!("advertised.listeners=CLIENTS://{clients},BROKERS://{brokers},TLS://{}:{port}", host(id));
            let file = cluster.folder().join(format!("node-{id}/server.properties"));
            std::fs::write(&file, std::fs::read_to_string(&file).unwrap() + &line).unwrap();
            cluster.start_node(id).unwrap();
            let status = json!({"phase": "Running", "conditions": [{"type": "Ready", "status": "True"}]});
            station.write(&format!("objects/pods-{id}"), &json!({"metadata": {"name": pod(id)}, "status": status}));
            station.write(&port_file(id), &address(id));
        }
        cluster.create("all-brokers-are-there", 1, count as i16, 1).unwrap();
        station.shell.bootstrap = cluster.brokers()[&count].clone();
        station.describe_kafka("first", &json!([]));
        station.add_user(&cluster);
        (station, cluster)
    }

    fn add_user(&self, cluster: &Cluster) {
        self.shell.run(&format!("ottla users create {USER} --password pencil"));
        for rule in production("KafkaUser", USER)["spec"]["authorization"]["acls"].as_array().unwrap() {
            let resource = match rule["resource"]["type"].as_str().unwrap() {
                "cluster" => "--whole-cluster".to_owned(),
                kind => format!("--{} {}", kind.replace("Id", "-id"), rule["resource"]["name"]),
            };
            let operations = Vec::from_iter(rule["operations"].as_array().unwrap().iter().filter_map(Value::as_str));
            let operations = operations.join(",");
            self.shell
                .run(&format!("ottla acls add --allow-principal User:{USER} --operation {operations} {resource}"));
        }
        // A broker that knows this topic knows the user and the rules.
        self.shell.run("ottla topics create orders --partitions 3");
        for broker in cluster.brokers().values() {
            self.await_success(&format!("ottla topics describe orders -b {broker}"));
        }
    }

    fn describe_kafka(&self, cluster_id: &str, conditions: &Value) {
        let mut kafka = production("Kafka", "my-cluster");
        let authority = std::fs::read_to_string(self.shell.folder.path().join("authority.pem")).ok();
        let (bootstrap, certificates) = ("my-cluster-kafka-bootstrap.kafka.svc:9093", Vec::from_iter(authority));
        let listener = json!({"name": "tls", "bootstrapServers": bootstrap, "certificates": certificates});
        kafka["status"] = json!({"clusterId": cluster_id, "listeners": [listener], "conditions": conditions});
        self.write("objects/kafkas-my-cluster", &kafka);
    }

    fn write(&self, file: &str, text: &dyn ToString) {
        let folder = self.shell.folder.path();
        std::fs::write(folder.join("draft"), text.to_string()).unwrap();
        std::fs::rename(folder.join("draft"), folder.join(file)).unwrap();
    }

    #[track_caller]
    fn run(&self, line: &str) -> String {
        self.shell.run(&with_kubectl(line))
    }

    #[track_caller]
    fn fails(&self, line: &str, words: &str) {
        self.shell.fails(&with_kubectl(line), words);
    }

    fn await_success(&self, line: &str) {
        until(line, || Ok(self.shell.command(&with_kubectl(line)).output()?.status.success().then_some(()))).unwrap();
    }

    fn start(&self, line: &str) -> Process {
        let log = self.shell.folder.path().join(format!("{}.log", fastrand::u64(..)));
        Process::start(line, &mut self.shell.command(&with_kubectl(&format!("exec {line}"))), &log).unwrap()
    }

    /// Returns the process id of each kubectl that has forwarded a port of an object with this beginning.
    fn tunnels(&self, object: &str) -> Vec<String> {
        let log = std::fs::read_to_string(self.shell.folder.path().join("kubectl.log")).unwrap();
        let lines = log.lines().filter(|line| line.contains(&format!("port-forward --address=127.0.0.1 {object}")));
        lines.map(|line| line.split(' ').next().unwrap().to_owned()).collect()
    }

    fn await_no_kubectl(&self) {
        let runs =
            |id: &String| std::fs::read_to_string(format!("/proc/{id}/cmdline")).is_ok_and(|it| it.contains("kubectl"));
        until("every kubectl has ended", || Ok((!self.tunnels("").iter().any(runs)).then_some(()))).unwrap();
    }
}

fn with_kubectl(line: &str) -> String {
    format!("set -e; PATH=$PWD:$PATH; unset OTTLA_KAFKA_USER\n{line}")
}

fn pod(id: i32) -> String {
    format!("my-cluster-dual-role-{id}")
}

fn port_file(id: i32) -> String {
    format!("ports/pod-{}:9093", pod(id))
}

/// Returns a resource of docs/start/production.md.
fn production(kind: &str, name: &str) -> Value {
    let (_, page) = pages::files(&["docs/start/production.md"]).unwrap().remove(0);
    let manifest = page.split_once("```yaml\n").unwrap().1.split_once("```").unwrap().0;
    let mut resources = ottla_yaml::values(manifest).unwrap().into_iter();
    let mut resource = resources.find(|one| one["kind"] == kind && one["metadata"]["name"] == name).unwrap();
    resource["metadata"]["namespace"] = json!("kafka");
    resource
}

fn settings(id: i32, address: &str, count: i32) -> Vec<String> {
    let audits = &production("Kafka", "my-cluster")["spec"]["kafka"]["config"]["ottla.audit.enable"];
    let text = format!(
        "listeners+=TLS://{address}
         listener.security.protocol.map=CLIENTS:PLAINTEXT,BROKERS:PLAINTEXT,CONTROLLERS:PLAINTEXT,TLS:SASL_SSL
         listener.name.tls.sasl.enabled.mechanisms=SCRAM-SHA-512
         listener.name.tls.scram-sha-512.sasl.jaas.config={SCRAM};
         authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer
         super.users=User:ANONYMOUS
         broker.rack=zone-{id}
         default.replication.factor={count}
         offsets.topic.replication.factor={count}
         offsets.topic.num.partitions=1
         group.initial.rebalance.delay.ms=0
         auto.create.topics.enable=false
         ottla.audit.enable={audits}
         ottla.trash.disk.used.percent.max=100"
    );
    text.lines().map(|line| line.trim().to_owned()).collect()
}

#[test]
fn a_deleted_topic_is_traced_and_restored_and_commands_work_while_a_machine_is_frozen() {
    let (station, mut cluster) = Workstation::with_brokers(3);
    station.run("seq 30 | kubectl ottla produce orders -n kafka");
    assert!(station.tunnels("").len() <= 3, "connections to one broker share a tunnel");
    let status = station.run("kubectl ottla status my-cluster -n kafka --output json");
    assert!(!status.contains("unchecked"), "{status}");
    station.run("kubectl ottla consume orders --group billing --max-messages 10 -n kafka");
    station.fails("kubectl ottla topics delete orders -n kafka", "name another one with --kafka-user");
    station.run("ottla topics delete orders");
    station.await_success("kubectl ottla audit --topic orders -n kafka | grep 'Deleted topic orders'");
    station.await_success("kubectl ottla topics restore orders --dry-run -n kafka");

    let blocks = pages::blocks().unwrap();
    let printed = station.run(&blocks.iter().find(|block| block.place.starts_with("docs/run/plugin.md")).unwrap().text);
    assert!(printed.contains("restored topic orders (partitions: 3, groups: 1)"), "{printed}");
    station.await_success(&format!("kubectl ottla audit --principal {USER} -n kafka | grep 'Created topic orders'"));

    // Kubernetes still takes the first pod for ready.
    cluster.end_node(1).unwrap();
    station.write(&port_file(1), &"frozen");
    assert_eq!(station.run("kubectl ottla consume orders --end -n kafka").lines().count(), 30);
    let status = station.run("kubectl ottla status -n kafka");
    assert!(status.to_lowercase().contains("broker 1"), "{status}");
    station.await_no_kubectl();
}

#[test]
fn a_tunnel_follows_its_pod_and_ends_with_a_killed_command() {
    let (station, _cluster) = Workstation::with_brokers(1);
    let mut consumer = station.start("kubectl ottla consume orders -n kafka");
    station.run("echo before | ottla produce orders");
    consumer.wait_for_output("before", TIMEOUT).unwrap();
    assert_eq!(station.tunnels("").len(), 1);
    // The command stays with the context in which it has started.
    station.write("current-context", &"west");
    station.run(&format!("echo -n ' replaced' >> {}; echo after | ottla produce orders", port_file(1)));
    consumer.wait_for_output("after", TIMEOUT).unwrap();
    consumer.kill().unwrap();
    station.await_no_kubectl();

    // Ctrl-C goes to the whole process group, and the consumer needs its tunnel to commit.
    let line = "setsid kubectl ottla consume orders --group billing --context east -n kafka";
    let mut consumer = station.start(line);
    consumer.wait_for_output("after", TIMEOUT).unwrap();
    consumer.wait_for_output("before", TIMEOUT).unwrap();
    station.run(&format!("kill -INT -- -{}", consumer.id()));
    until("the consumer has ended", || consumer.ended()).unwrap();
    assert_eq!(station.run("ottla consume orders --group billing --end"), "", "{}", consumer.output());
}

#[test]
fn a_broker_that_advertises_another_address_is_reached_through_its_pod() {
    let (station, _cluster) = Workstation::advertising(1, |id| format!("broker-{id}.invalid"), 443);
    let text = "advertised.listeners=REPLICATION-9091://other.invalid:9091,TLS-9093://broker-1.invalid:443";
    station.write("objects/configmaps-pool", &json!({"data": {format!("{}.tls.properties", pod(1)): text}}));
    let plain: Value = serde_json::from_str(&station.run("cat objects/kafkas-my-cluster")).unwrap();
    let (mut overridden, mut external) = (plain.clone(), plain);
    overridden["spec"]["kafka"]["listeners"][0]["configuration"] =
        json!({"advertisedHostTemplate": "broker-{nodeId}.invalid"});
    external["spec"]["kafka"]["listeners"][0]["type"] = json!("loadbalancer");
    external["status"]["listeners"][0]["bootstrapServers"] = json!("bootstrap.invalid:443");
    for kafka in [external, overridden] {
        station.write("objects/kafkas-my-cluster", &kafka);
        station.run("echo 1 | kubectl ottla produce orders -n kafka");
    }
    let create = format!("ottla contexts create saved --kafka my-cluster --namespace kafka --user {USER}");
    let read =
        station.run(&format!("unset OTTLA_BOOTSTRAP_SERVER; {create} >&2; ottla consume orders --end --context saved"));
    assert_eq!(read, "1\n1\n");
}

#[test]
fn a_recommended_command_reaches_the_same_cluster() {
    let (station, _cluster) = Workstation::with_brokers(1);
    station.write("current-context", &"west");
    station.run("sed s/my-cluster/shop/g objects/kafkas-my-cluster > objects/kafkas-shop");
    let options = "--kafka my-cluster --context east --kubeconfig 'a file' -n kafka";
    // One is in an error, and one in a remark.
    for (line, expected) in
        [("topics describe absent", "orders"), ("groups reset-offsets new --topic orders --to-earliest", "GROUP")]
    {
        station.run("echo 1 | ottla produce orders; ottla consume orders --group billing --end");
        let said = station.run(&format!("kubectl ottla {line} {options} 2>&1 || true"));
        let recommended = said.split('`').nth(1).unwrap_or_else(|| panic!("{said}"));
        assert!(recommended.starts_with("kubectl ottla ") && station.run(recommended).contains(expected), "{said}");
    }
    let wrong = format!("-X 'sasl.jaas.config={SCRAM} username=\"{USER}\" password=\"old\";'");
    station.fails(&format!("kubectl ottla topics {options} {wrong}"), "check that the KafkaUser is ready");
}

#[test]
fn a_saved_context_and_the_console_use_tunnels_too() {
    let (station, _cluster) = Workstation::with_brokers(1);
    let mut console = station.start("kubectl ottla console --port 0 --no-browser -n kafka");
    console.wait_for_output("The console runs", TIMEOUT).unwrap();
    until("the console has a tunnel", || Ok(station.tunnels("pod/").pop())).unwrap();
    console.terminate(Duration::from_secs(60)).unwrap();

    let bare = |line: &str| format!("unset OTTLA_BOOTSTRAP_SERVER; {line}");
    let blocks = pages::blocks().unwrap();
    let block = blocks.iter().rfind(|block| block.place.starts_with("docs/run/plugin.md")).unwrap();
    station.run(&bare(&block.text));
    station.write("current-context", &"west");
    assert!(station.run(&bare("ottla topics --context production")).contains("orders"));
    assert!(!station.run(&bare("ottla contexts client-config production")).contains("kubernetes."));
    station.describe_kafka("second", &json!([]));
    station.fails(&bare("ottla topics --context production"), "must have the cluster id first");

    // The certificate is not valid for the name of another pod.
    station.run(&format!("sed -i s/role-1/role-2/ objects/pods-1; cp {} {}", port_file(1), port_file(2)));
    station.fails("kubectl ottla topics --context east -n kafka", "certificate not valid for name");
}

#[test]
fn an_error_says_what_is_missing() {
    let station = Workstation::new();
    let trouble = json!({"type": "NotReady", "status": "True", "reason": "Stuck", "message": "ErrImagePull"});
    let warning = json!({"type": "Warning", "status": "True", "reason": "PruneWaiting", "message": "20 topics wait"});
    station.describe_kafka("first", &json!([trouble, warning]));
    for format in ["text", "json"] {
        let status = format!("kubectl ottla status -n kafka --output {format} > status");
        station.fails(&status, "no broker of Kafka my-cluster is running");
        station.run("grep ErrImagePull status; grep '20 topics wait' status");
    }

    station.write("objects/pods-1", &json!({"metadata": {"name": pod(1)}, "status": {"phase": "Running"}}));
    let topics = "kubectl ottla topics -n kafka";
    station.fails(topics, "cannot forward a port to pod/my-cluster-dual-role-1: unable to forward port");
    station.write("forbidden", &"");
    station.fails(topics, "to create pods/portforward in namespace kafka");
    station.fails("kubectl ottla topics", "there is no Kafka in kubectl's namespace; give --namespace");
    station.fails(&format!("{topics} --context west"), "there is no Kafka in namespace kafka");
    station.fails(&format!("{topics} -b other:9092"), "run ottla without kubectl");
    for command in ["down", "contexts"] {
        station.fails(&format!("kubectl ottla {command}"), "unrecognized subcommand");
    }

    station.run(&format!("sed s/{USER}/admin/ objects/kafkausers-{USER} > objects/kafkausers-admin"));
    station.run(&format!("rm objects/kafkausers-{USER}"));
    station.fails(topics, &format!("with --kafka-user (such as admin), or create the KafkaUser {USER}"));
    station.run("sed s/my-cluster/shop/g objects/kafkas-my-cluster > objects/kafkas-shop");
    station.fails(topics, "--kafka my-cluster or --kafka shop");
    station.fails(&format!("{topics} --kafka shop --kafka-user admin"), "admin is not a user of Kafka shop");
}
