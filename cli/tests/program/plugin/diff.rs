//! `kubectl ottla diff`, against a real broker and the objects that the operator would have written for it.

use ottla_crds::raw::{Kafka, KafkaNodePool};
use ottla_model::{Object, ObjectKind};
use ottla_plan::users::Fresh;
use ottla_plan::{Answer, Question, Settings, World, plan_kafka};

use super::*;

const IMAGE: &str = "example.com/broker:1";
const MANIFESTS: &str = "
apiVersion: kafka.strimzi.io/v1
kind: Kafka
metadata: {name: my-cluster}
spec:
  kafka:
    listeners: [{name: tls, port: 9093, type: internal, tls: true, authentication: {type: scram-sha-512}}]
    authorization: {type: simple}
  entityOperator: {topicOperator: {}, userOperator: {}}
---
apiVersion: kafka.strimzi.io/v1
kind: KafkaNodePool
metadata: {name: dual-role, labels: {strimzi.io/cluster: my-cluster}, annotations: {strimzi.io/next-node-ids: '[1]'}}
spec: {replicas: 1, roles: [controller, broker], storage: {type: persistent-claim, size: 1Gi}}
";

impl Workstation {
    /// Adds the resources, the operator, and the objects of its first plan with a pod.
    fn deploy(&self, cluster: &Cluster) {
        let read = |file: &str| std::fs::read_to_string(self.shell.folder.path().join(file)).unwrap();
        let described: Value = serde_json::from_str(&read("objects/kafkas-my-cluster")).unwrap();
        let mut resources = ottla_yaml::values(MANIFESTS).unwrap();
        resources.iter_mut().for_each(|resource| resource["metadata"]["namespace"] = json!("kafka"));
        resources[0]["metadata"]["uid"] = json!("6f1c2c1e-7c55-4c0e-9d0f-2f6f0a3c9b11");
        resources[0]["status"] = json!({"listeners": described["status"]["listeners"]});
        let meta =
            self.shell.run(&format!("grep -rh ^cluster.id= --include meta.properties {:?} | uniq", cluster.folder()));
        resources[0]["status"]["clusterId"] = json!(meta.trim().strip_prefix("cluster.id=").unwrap());
        let kafka: Kafka = serde_json::from_value(resources[0].clone()).unwrap();
        let pool: KafkaNodePool = serde_json::from_value(resources[1].clone()).unwrap();
        let settings =
            Settings { image: IMAGE.to_owned(), architecture: Some("arm64".to_owned()), ..Settings::default() };
        let (mut world, mut questions) = (World::default(), Vec::<Question>::new());
        let plan = loop {
            for question in questions {
                let answer =
                    question.unanswered().unwrap_or_else(|| Answer::PrivateKey((Fresh::RANDOM.key)().unwrap()));
                world.learn(question, answer);
            }
            let plan = plan_kafka(&kafka, std::slice::from_ref(&pool), &world, &settings, ottla_local::now());
            if plan.questions.is_empty() {
                break plan;
            }
            questions = plan.questions;
        };
        self.write("objects/kafkas-my-cluster", &resources[0]);
        self.write("objects/kafkanodepools-dual-role", &resources[1]);
        for Object { key, mut body } in plan.objects {
            if key.kind == ObjectKind::StatefulSet {
                let mut made = body["spec"]["template"].clone();
                (made["kind"], made["metadata"]["name"]) = (json!("Pod"), json!(pod(1)));
                made["status"] = serde_json::from_str::<Value>(&read("objects/pods-1")).unwrap()["status"].take();
                self.write("objects/pods-1", &made);
            }
            body["metadata"]["uid"] = json!(key.name);
            self.write(&format!("objects/{}-{}", key.kind.plural(), key.name), &body);
        }
        let container = json!({"env": [{"name": "OTTLA_BROKER_IMAGE", "value": IMAGE}]});
        self.write("objects/deployments-ottla", &json!({"spec": {"template": {"spec": {"containers": [container]}}}}));
    }

    /// Returns the exit status of a diff, and what it prints with single spaces.
    fn diff(&self, arguments: &str) -> (i32, String) {
        let output =
            self.shell.command(&with_kubectl(&format!("kubectl ottla diff -n kafka {arguments} 2>&1"))).output();
        let output = output.unwrap();
        let words = String::from_utf8(output.stdout).unwrap();
        assert!(!words.contains("pencil"), "{words}");
        (output.status.code().unwrap(), Vec::from_iter(words.split(' ').filter(|word| !word.is_empty())).join(" "))
    }

    /// Checks that pruned Namespaces and claims are noticed, and by `--prune` only those that a tool has applied.
    fn check_pruned_storage(&self) {
        for (kind, deleted) in [("Namespace", "delete Namespace old"), ("PersistentVolumeClaim", "delete volume old")] {
            self.write("old.json", &json!({"apiVersion": "v1", "kind": kind, "metadata": {"name": "old"}}));
            self.check_diff("carts.json --before old.json", 3, &[deleted], &[]);
            self.check_diff("carts.json old.json --before old.json", 0, &[], &["delete"]);
        }
        let all = "kafka.yaml incident.json carts.json orders.json payments.json --prune";
        let of_shop = "carts.json orders.json --prune -l team=shop";
        self.write("incident.json", &production("KafkaUser", USER));
        for (kind, name, of_all, of_team) in [
            ("Namespace", "kafka", (4, "unchecked Namespace kafka"), "delete Namespace kafka"),
            ("PersistentVolumeClaim", "old", (3, "delete volume old"), "delete volume old"),
        ] {
            let file = format!("objects/{}s-{name}", kind.to_lowercase());
            let write = |manager: &str| {
                let managers = json!([{"manager": manager, "operation": "Apply"}]);
                let metadata = json!({"name": name, "labels": {"team": "shop"}, "managedFields": managers});
                self.write(&file, &json!({"apiVersion": "v1", "kind": kind, "metadata": metadata}));
            };
            write("kustomize-controller");
            self.check_diff(all, of_all.0, &[of_all.1], &[]);
            self.check_diff(of_shop, 3, &[of_team], &[]);
            self.run(&format!("cp {file} kept.json"));
            self.check_diff(&format!("kept.json {of_shop}"), 0, &[], &[]);
            for operator in ["ottla-operator", "strimzi-kafka-operator"] {
                write(operator);
                self.check_diff(all, 0, &[], &[]);
            }
            self.run(&format!("rm {file}"));
        }
        self.write("forbidden-namespaces", &"");
        self.check_diff(all, 4, &["a prune cannot be noticed"], &[]);
        self.run("rm forbidden-namespaces");
        for (kind, name, status) in [
            ("CustomResourceDefinition", "kafkatopics.kafka.strimzi.io", 3),
            ("CustomResourceDefinition", "widgets.example.com", 0),
            ("PersistentVolume", "disk", 3),
        ] {
            self.write("old.json", &json!({"apiVersion": "v1", "kind": kind, "metadata": {"name": name}}));
            self.check_diff("carts.json --before old.json", status, &[], &[]);
        }
    }

    #[track_caller]
    fn check_diff(&self, arguments: &str, status: i32, said: &[&str], unsaid: &[&str]) {
        let found = self.diff(arguments);
        let is_right =
            said.iter().all(|words| found.1.contains(words)) && !unsaid.iter().any(|words| found.1.contains(words));
        assert!(found.0 == status && is_right, "{arguments}: {}\n{}", found.0, found.1);
    }
}

fn topic(name: &str, team: &str) -> Value {
    let metadata =
        json!({"name": name, "namespace": "kafka", "labels": {"strimzi.io/cluster": "my-cluster", "team": team}});
    json!({"apiVersion": "kafka.strimzi.io/v1", "kind": "KafkaTopic", "metadata": metadata, "spec": {}})
}

#[test]
fn a_pipeline_learns_what_a_commit_restarts_and_deletes_and_what_could_not_be_checked() {
    let (station, mut cluster) = Workstation::with_brokers(1);
    station.deploy(&cluster);
    station.run("ottla topics create payments carts; echo 1 | ottla produce orders");
    for (name, team) in [("orders", "shop"), ("carts", "shop"), ("payments", "bank")] {
        station.write(&format!("objects/kafkatopics-{name}"), &topic(name, team));
        station.write(&format!("{name}.json"), &topic(name, team));
    }
    station.write("kafka.yaml", &MANIFESTS);
    station.write(
        "static.yaml",
        &MANIFESTS.replace(
            "    authorization:",
            "    config: {num.partitions: 2, auto.create.topics.enable: false}\n    authorization:",
        ),
    );
    let mut user = production("KafkaUser", USER);
    user["spec"]["authorization"]["acls"].as_array_mut().unwrap().pop();
    station.write("user.json", &user);

    station.check_diff("kafka.yaml carts.json", 0, &["nothing would change"], &[]);
    let restart = "restart pod my-cluster-dual-role-1 its configuration has changed (auto.create.topics.enable";
    station.check_diff("- < static.yaml", 0, &[restart, "harmless"], &["template"]);
    let deletion = "delete topic orders its KafkaTopic is pruned, and it has records";
    station.check_diff("carts.json --prune -l team=shop", 3, &[deletion], &["payments", "delete Kafka"]);
    station.check_diff("carts.json --before carts.json --before orders.json", 3, &[deletion], &["payments"]);
    station.check_diff("carts.json --prune", 3, &["delete Kafka kafka/my-cluster", "stop pod"], &[]);
    station.check_diff(
        "user.json -o json",
        3,
        &["loses DESCRIBE on TRANSACTIONAL_ID", r#""verdict": "destructive""#],
        &[],
    );
    station.check_diff("--prune - < /dev/null", 1, &["no resource"], &[]);
    station.run("mkdir -p all/topics && cp kafka.yaml all");
    station.check_diff("all", 4, &["unchecked all/topics skipped"], &[]);
    station.check_pruned_storage();
    station.run(": > empty.yaml");
    station.check_diff("carts.json --before empty.yaml", 4, &["no deletion can be noticed"], &[]);
    station.write("other.json", &topic("other", "shop"));
    station.check_diff("carts.json --before other.json", 1, &["none of its resources exists"], &[]);
    station.check_diff("missing.yaml", 1, &["cannot be read"], &[]);
    station.run("sed s/my-cluster/my-clustre/ carts.json > typo.json");
    station.check_diff("typo.json", 3, &["refuse KafkaTopic kafka/carts the label strimzi.io/cluster"], &[]);

    station.write("forbidden-secrets", &"");
    station.check_diff("static.yaml", 4, &["pods and users are not compared"], &["refuse", "restart"]);
    station.check_diff("carts.json --prune -l team=shop", 3, &[deletion], &["unchecked"]);
    station.run("rm forbidden-secrets; sed -i s/broker:1/broker:2/ objects/deployments-ottla");
    station.check_diff("static.yaml", 4, &["its pods cannot be compared"], &[]);
    let labels = json!({"strimzi.io/cluster": "my-cluster", "strimzi.io/kind": "Kafka"});
    let mut pod_set = json!({"kind": "StrimziPodSet", "metadata": {"name": "my-cluster-dual-role", "labels": labels}});
    pod_set["spec"] = json!({"pods": [{"metadata": {"name": pod(1)}}]});
    station.write("objects/strimzipodsets-dual-role", &pod_set);
    station.check_diff("carts.json --prune -l team=shop", 4, &["Strimzi runs it"], &[]);
    station.run("rm objects/strimzipodsets-dual-role");
    // This user may no longer see every topic.
    station
        .run(&format!("ottla acls remove --allow-principal User:{USER} --topic '*' --operation Describe,Read,Write"));
    station.await_success("! kubectl ottla topics describe orders -n kafka");
    station.check_diff("carts.json --prune -l team=shop", 4, &["its brokers cannot be read"], &["delete topic"]);
    cluster.end_node(1).unwrap();
    station.check_diff("carts.json --prune -l team=shop", 4, &["its brokers cannot be read"], &["delete topic"]);
    let calls = station.run("cut -d ' ' -f 2- kubectl.log");
    assert!(["apply", "create", "patch", "delete"].iter().all(|verb| !calls.contains(verb)), "{calls}");
}
