//! A cluster of two brokers and three controllers that Strimzi runs, with the parts of Strimzi's operator that work during
//! a pause.

use ottla_model::names;
use ottla_model::view::{Meta, Pod};

use super::*;

pub const PAUSE: &str = "strimzi.io/pause-reconciliation";
pub const VOTERS: &str = "0@a:9090,1@b:9090,2@c:9090";

#[derive(Clone)]
pub struct Strimzi {
    pub namespace: Namespace,
    pub kafka: Kafka,
    pub pools: [KafkaNodePool; 2],
    /// Whether Strimzi's operator runs.
    pub is_running: bool,
    /// Whether Ottla's pods cannot start.
    pub is_ottla_broken: bool,
    /// Allows several nodes to be down at once.
    pub may_stop_brokers: bool,
}

impl Strimzi {
    pub fn new() -> Strimzi {
        Strimzi::with_listener("cluster-ip")
    }

    pub fn with_listener(kind: &str) -> Strimzi {
        Strimzi::build(kind, 2, &["controller"])
    }

    /// Returns a cluster whose controllers are brokers too.
    pub fn combined() -> Strimzi {
        Strimzi::build("cluster-ip", 2, &["controller", "broker"])
    }

    /// Returns a cluster that had the brokers 3 to 5, of which Strimzi has removed one and kept its claim.
    pub fn without_broker(id: i32) -> Strimzi {
        let (mut cluster, pod) = (Strimzi::build("cluster-ip", 3, &["controller"]), format!("my-cluster-b-{id}"));
        cluster.pools[1].spec.json_mut()["replicas"] = json!(2);
        let namespace = &mut cluster.namespace;
        namespace.edit(ObjectKind::StrimziPodSet.named("my-cluster-b"), |set| {
            set["spec"]["pods"].as_array_mut().unwrap().retain(|entry| entry["metadata"]["name"] != pod);
        });
        let service = ObjectKind::Service.named(format!("my-cluster-b-outer-{id}"));
        for key in [ObjectKind::Pod.named(&pod), ObjectKind::ConfigMap.named(&pod), service] {
            namespace.world.remove(&key).unwrap();
        }
        namespace.brokers.remove(&NodeId(id));
        namespace.partitions.clear();
        namespace.may_create_pods = true;
        cluster
    }

    /// Builds the cluster with Ottla's operator, and then rewrites its objects as Strimzi has them.
    fn build(kind: &str, brokers: i64, controller_roles: &[&str]) -> Strimzi {
        let mut pools = [pool("a", 3, &json!(controller_roles)), pool("b", brokers, &json!(["broker"]))];
        let mut kafka = with(&pooled(), "/kafka/authorization", json!({"type": "simple"}));
        let outer = json!({"name": "outer", "port": 9095, "type": kind, "tls": true});
        kafka.spec.json_mut()["kafka"]["listeners"].as_array_mut().unwrap().push(outer);
        let mut namespace = Namespace::default();
        namespace.converge(&mut kafka, &mut pools);
        let ours = std::mem::take(&mut namespace.world);
        (namespace.applied, namespace.has_static_quorum) = (BTreeMap::new(), true);
        let mut cluster =
            Strimzi { namespace, kafka, pools, is_running: true, is_ottla_broken: false, may_stop_brokers: false };
        for (key, body) in ours.iter() {
            cluster.convert(key, body.clone(), &ours);
        }
        let labels = json!({names::CLUSTER: "my-cluster", names::NAME: "my-cluster-entity-operator"});
        cluster
            .add(ObjectKind::Deployment.named("my-cluster-entity-operator"), json!({"metadata": {"labels": labels}}));
        cluster.operate();
        cluster
    }

    fn convert(&mut self, key: &ObjectKey, mut body: Value, ours: &World) {
        if let Some(annotations) = body["metadata"]["annotations"].as_object_mut() {
            annotations.retain(|key, _| !key.starts_with(names::OTTLA));
        }
        let is_of_pool = Meta::of(&body).label(names::POOL_NAME).is_some();
        if is_of_pool {
            body["metadata"]["ownerReferences"] = json!([{"kind": "KafkaNodePool", "uid": "pool"}]);
        }
        match key.kind {
            ObjectKind::ConfigMap | ObjectKind::Secret if is_of_pool => {}
            ObjectKind::Secret if key.name == names::retained_authorities("my-cluster") => {}
            ObjectKind::Pod => {
                let lines = self.namespace.files[&key.name].iter().map(|(key, value)| format!("{key}={value}"));
                let text = format!("{}\ncontroller.quorum.voters={VOTERS}", Vec::from_iter(lines).join("\n"));
                // Strimzi has a placeholder where a node port listener advertises its machine.
                let text = text.replace("://192.0.2.", "://${strimzidir:address}");
                let config = json!({"metadata": body["metadata"], "data": {"server.config": text}});
                self.add(ObjectKind::ConfigMap.named(&key.name), config);
            }
            ObjectKind::StatefulSet => {
                let pods = ours.of_kind(ObjectKind::Pod).filter(|(name, _)| name.starts_with(&key.name));
                body["spec"] = json!({"pods": Vec::from_iter(pods.map(entry))});
                self.add(ObjectKind::StrimziPodSet.named(&key.name), body);
            }
            _ => {
                if key.name.ends_with("operator-certs") {
                    body["data"].as_object_mut().unwrap().retain(|entry, _| entry.starts_with("cluster-operator."));
                }
                self.add(key.clone(), body);
            }
        }
    }

    /// Adds an object of Strimzi's.
    pub fn add(&mut self, key: ObjectKey, mut body: Value) {
        body["metadata"]["labels"][names::MANAGED_BY] = names::STRIMZI_OPERATOR.into();
        body["metadata"]["uid"] = self.namespace.next_uid().into();
        self.namespace.world.insert(Object { key, body });
    }

    /// Does what Strimzi's operator does. A pod is ready one call after its creation.
    fn operate(&mut self) {
        let condition = if self.kafka.annotation(PAUSE) == Some("true") { "ReconciliationPaused" } else { "Ready" };
        self.kafka.status = json!({
            "clusterId": self.kafka.status.json()["clusterId"],
            "observedGeneration": self.kafka.metadata.generation,
            "conditions": [{"type": condition, "status": "True"}],
        })
        .into();
        let is_placeholder = |pod: &Value| pod["spec"]["containers"][0]["args"][0] == "--placeholder";
        let pods = self.namespace.world.of_kind(ObjectKind::Pod);
        let stopped_voters = pods.filter(|(_, pod)| Pod::of(pod).is_controller() && is_placeholder(pod)).count();
        for (name, set) in self.namespace.world.clone().of_kind(ObjectKind::StrimziPodSet) {
            for entry in set["spec"]["pods"].as_array().unwrap() {
                let key = ObjectKind::Pod.named(entry["metadata"]["name"].as_str().unwrap());
                let status = match self.namespace.world.get(&key) {
                    None => {
                        let mut body = entry.clone();
                        body["metadata"]["uid"] = self.namespace.next_uid().into();
                        self.namespace.world.insert(Object { key, body });
                        continue;
                    }
                    Some(pod) if self.is_ottla_broken && Meta::of(pod).has_our_labels("my-cluster") => {
                        json!({"containerStatuses": [{"state": {"waiting": {"reason": "CrashLoopBackOff"}}}]})
                    }
                    Some(pod) if is_placeholder(pod) => {
                        json!({"containerStatuses": [{"name": "kafka", "started": true, "state": {"running": {}}}]})
                    }
                    // No node is ready without a quorum.
                    Some(_) if stopped_voters > 1 => json!({"conditions": [{"type": "Ready", "status": "False"}]}),
                    Some(_) => json!({"conditions": [{"type": "Ready", "status": "True"}]}),
                };
                self.namespace.set_status(key, status);
            }
            let status = json!({"observedGeneration": set["metadata"]["generation"]});
            self.namespace.set_status(ObjectKind::StrimziPodSet.named(name), status);
        }
    }

    /// Sets an annotation of the Kafka resource.
    pub fn annotate(&mut self, key: &str, value: &str) {
        self.kafka.metadata.annotations.get_or_insert_default().insert(key.to_owned(), value.to_owned());
    }

    /// Carries out only the first write of a plan, as if the operator were killed after it. Returns whether anything changed.
    pub fn step(&mut self) -> bool {
        let before = (self.namespace.world.clone(), self.kafka.metadata.clone(), self.kafka.status.clone());
        let plan = self.namespace.plan(&self.kafka, &self.pools);
        match plan.actions.first() {
            Some(action) => self.namespace.act(action),
            None => report(&mut self.kafka, &mut self.pools, &plan),
        }
        if let Some(Action::RestartPod { .. }) = plan.actions.first().filter(|_| !self.may_stop_brokers) {
            let ready = self.namespace.world.of_kind(ObjectKind::Pod).filter(|(_, pod)| Pod::of(pod).is_ready());
            assert_eq!(ready.count(), 4, "only one node is down at a time");
        }
        if self.is_running {
            self.operate();
        }
        self.namespace.settle();
        !plan.actions.is_empty()
            || before != (self.namespace.world.clone(), self.kafka.metadata.clone(), self.kafka.status.clone())
    }

    /// Makes a request, runs until nothing changes, and returns the progress.
    pub fn ask(&mut self, request: &str) -> String {
        self.annotate("ottla.io/adopt", request);
        assert!((0..200).any(|_| !self.step()), "it never ends:\n{}", self.namespace.plan(&self.kafka, &self.pools));
        self.kafka.annotation("ottla.io/adoption").unwrap_or_default().to_owned()
    }

    /// Confirms the adoption, and dismisses Strimzi.
    pub fn finish(&mut self) {
        self.namespace.has_static_quorum = false;
        let progress = self.ask("confirm");
        assert!(progress.starts_with("Confirmed"), "{progress}");
        self.is_running = false;
        self.kafka.metadata.annotations.as_mut().unwrap().remove(PAUSE);
        assert_eq!((self.ask("confirm").as_str(), state(self.kafka.status.json()).as_str()), ("", "Ready"));
    }

    /// Returns the pods that run Ottla.
    pub fn adopted(&self) -> Vec<&str> {
        let pods = self.namespace.world.of_kind(ObjectKind::Pod);
        pods.filter(|(_, pod)| Meta::of(pod).has_our_labels("my-cluster")).map(|(name, _)| name).collect()
    }
}

/// Returns Strimzi's entry for a pod.
fn entry((name, pod): (&str, &Value)) -> Value {
    let mut labels = pod["metadata"]["labels"].clone();
    (labels[names::MANAGED_BY], labels["strimzi.io/pod-name"]) = (names::STRIMZI_OPERATOR.into(), name.into());
    json!({
        "metadata": {"name": name, "labels": labels, "annotations": {"strimzi.io/kafka-version": "4.3.1"}},
        "spec": {
            "containers": [{"image": "example.com/kafka", "ports": [{"name": "tcp-theirs", "containerPort": 9095}]}],
            "volumes": [{"name": "data", "persistentVolumeClaim": {"claimName": format!("data-{name}")}}],
        },
    })
}
