//! An in-memory Kubernetes for testing plans. It applies actions as an API server does, and creates pods as the
//! StatefulSet controller does. Plans see only labelled objects, and must ask for all others.

#![allow(unreachable_pub, reason = "all of it is for the tests beside it")]

use std::collections::BTreeMap;

use k8s_openapi::ByteString;
use ottla_connect_plan::{Inputs, WorkersPlan, plan_workers};
use ottla_crds::Kind;
use ottla_crds::raw::WorkerResource;
use ottla_model::view::Meta;
use ottla_model::{Object, ObjectKey, ObjectKind, names};
use ottla_plan::adoption::Custody;
use ottla_plan::question::ROUNDS_MAX;
use ottla_plan::{Action, Answer, Progress, Question, Settings, World};
use ottla_vocabulary::Timestamp;
use serde_json::{Value, json};

/// A fixed time: 2026-01-01T00:00:00Z.
const START: Timestamp = Timestamp(1_767_225_600_000);
/// The content of a Secret's entry with a certificate.
pub const CERTIFICATE: &str = "-----BEGIN CERTIFICATE-----\nAAAA\n-----END CERTIFICATE-----";

/// A namespace.
#[derive(Clone, Debug)]
pub struct Namespace {
    pub world: World,
    pub settings: Settings,
    pub now: Timestamp,
    /// The status of new pods. By default they are ready at once.
    pub new_status: Value,
    /// Whether the pods of a StatefulSet that is scaled down stay, as while they terminate.
    pub are_pods_slow: bool,
    /// The objects for which the API server rejects writes, with the reasons.
    pub refused: BTreeMap<ObjectKey, String>,
    /// The pods that were restarted, in order.
    pub restarted: Vec<String>,
    /// The resources with which the planned one may conflict.
    pub others: Vec<WorkerResource>,
    /// Which operator runs the Kafka `c`.
    pub custody: Option<Custody>,
    pub connectors: Vec<ottla_crds::raw::KafkaConnector>,
    pub may_create_pods: bool,
    uids: u32,
}

/// Returns a resource named `my`.
pub fn resource(kind: Kind, spec: Value) -> WorkerResource {
    let mut resource = WorkerResource::new(kind, "streams", "my", spec);
    resource.metadata.uid = Some(format!("uid-of-{}", kind.name()));
    resource.metadata.generation = Some(1);
    resource
}

/// Returns a KafkaConnect with three workers and these further fields.
pub fn connect(fields: &Value) -> WorkerResource {
    let mut connect = resource(Kind::KafkaConnect, json!({"replicas": 3, "bootstrapServers": "kafka:9092"}));
    annotate(&mut connect, "strimzi.io/use-connector-resources", "true");
    merge(&mut connect.spec, fields);
    connect
}

/// Returns a KafkaMirrorMaker2 with two workers, whose source needs the password in the Secret `reader`.
pub fn mirror() -> WorkerResource {
    let login = json!({"type": "scram-sha-512", "username": "reader", "passwordSecret": {"secretName": "reader", "password": "password"}});
    let source = json!({"alias": "east", "bootstrapServers": "east:9092", "authentication": login});
    let target = json!({
        "alias": "west", "bootstrapServers": "west:9092", "groupId": "mirror",
        "configStorageTopic": "mirror-configs", "offsetStorageTopic": "mirror-offsets", "statusStorageTopic": "mirror-status",
    });
    let mirrors = json!([{"source": source, "sourceConnector": {}, "topicsPattern": ".*"}]);
    resource(Kind::KafkaMirrorMaker2, json!({"replicas": 2, "target": target, "mirrors": mirrors}))
}

/// Changes the spec, as a user would.
pub fn change(resource: &mut WorkerResource, fields: &Value) {
    merge(&mut resource.spec, fields);
    resource.metadata.generation = resource.metadata.generation.map(|generation| generation + 1);
}

pub fn annotate(resource: &mut WorkerResource, key: &str, value: &str) {
    resource.metadata.annotations.get_or_insert_default().insert(key.to_owned(), value.to_owned());
}

/// Applies a JSON merge patch.
fn merge(into: &mut Value, from: &Value) {
    let Some(fields) = from.as_object() else { return *into = from.clone() };
    for (key, value) in fields {
        match value {
            Value::Null => drop(into.as_object_mut().map(|all| all.remove(key))),
            value => merge(&mut into[key], value),
        }
    }
    if into.is_null() {
        *into = json!({});
    }
}

/// Returns `type reason` of the first condition, and its message.
pub fn state(resource: &WorkerResource) -> (String, &str) {
    let text = |name: &str| resource.status["conditions"][0][name].as_str().unwrap_or_default();
    (format!("{} {}", text("type"), text("reason")).trim_end().to_owned(), text("message"))
}

/// Asserts the first condition, and a part of its message.
#[track_caller]
pub fn assert_state(resource: &WorkerResource, expected: &str, part: &str) {
    let (state, message) = state(resource);
    assert!(state == expected && message.contains(part), "{state}: {message}");
}

/// Returns the status of a pod that is not ready, with this status of a container.
pub fn failing(list: &str, container: &Value) -> Value {
    let unready = json!({"type": "Ready", "status": "False", "lastTransitionTime": "2026-01-01T00:00:00Z"});
    json!({"conditions": [unready], list: [container]})
}

/// Returns the status of a ready pod.
pub fn ready() -> Value {
    json!({"conditions": [{"type": "Ready", "status": "True", "lastTransitionTime": "2026-01-01T00:00:00Z"}]})
}

impl Default for Namespace {
    fn default() -> Namespace {
        // The default images include the version, and a release should not change every snapshot.
        let [connect_image, mirror_image] = ["connect", "mirror"].map(|name| format!("localhost/ottla/{name}:current"));
        Namespace {
            world: World::default(),
            settings: Settings { connect_image, mirror_image, ..Settings::default() },
            now: START,
            new_status: ready(),
            are_pods_slow: false,
            refused: BTreeMap::new(),
            restarted: Vec::new(),
            others: Vec::new(),
            custody: None,
            connectors: Vec::new(),
            may_create_pods: true,
            uids: 0,
        }
    }
}

impl Namespace {
    /// Plans, and answers all questions.
    pub fn plan(&self, resource: &WorkerResource) -> WorkersPlan {
        let mut world = World::partial();
        world.platform = self.world.platform.clone();
        for (key, body) in self.world.iter() {
            if !key.kind.is_asked_for() && Meta::of(body).label(names::CLUSTER) == Some(resource.name()) {
                world.insert(Object { key: key.clone(), body: body.clone() });
            }
        }
        let (settings, now, password) = (&self.settings, self.now, ottla_pki::random_password);
        let others: Vec<&WorkerResource> = self.others.iter().collect();
        let connectors = Some(&self.connectors[..]);
        for _ in 0..ROUNDS_MAX {
            let planned =
                plan_workers(&Inputs { resource, others: &others, connectors, world: &world, settings, now, password });
            if planned.plan.questions.is_empty() {
                return planned;
            }
            assert_eq!(planned.plan.actions, []);
            planned.plan.questions.iter().for_each(|question| world.learn(question.clone(), self.answer(question)));
        }
        panic!("the plan goes on asking");
    }

    pub fn answer(&self, question: &Question) -> Answer {
        match question {
            Question::Object(key) => {
                Answer::Object(self.world.get(key).map(|body| Object { key: key.clone(), body: body.clone() }))
            }
            Question::MachineLabel { machine, .. } => Answer::MachineLabel(Ok(Some(format!("zone-of-{machine}")))),
            Question::Ports(sockets) => Answer::Ports(sockets.iter().cloned().zip(20000..).collect()),
            Question::PrivateKey { .. } => Answer::PrivateKey(ottla_pki::PrivateKey::sample().unwrap()),
            Question::Custody { name, .. } if name == "c" => Answer::Custody(self.custody),
            Question::Connectors => Answer::Connectors(self.connectors.clone()),
            Question::MayCreate(_) => Answer::MayCreate(self.may_create_pods),
            other => other.unanswered().unwrap(),
        }
    }

    /// Plans once, carries out the actions, writes the status, and runs the StatefulSet controller.
    pub fn reconcile(&mut self, resource: &mut WorkerResource) -> WorkersPlan {
        let (mut planned, mut progress) = (self.plan(resource), Progress::default());
        for action in &planned.plan.actions {
            if progress.may(&planned.plan.objects, action) {
                match self.refused.get(&action.target()) {
                    Some(why) => progress.failed(action, Some(why.clone())),
                    None => self.act(action),
                }
            }
        }
        planned.conclude(resource, &progress, self.now);
        let report = planned.plan.adoption.clone().unwrap_or_default();
        for (key, value) in report.changes(&resource.metadata) {
            resource.metadata.annotations.get_or_insert_default().remove(key);
            value.into_iter().for_each(|value| annotate(resource, key, value));
        }
        if !report.leaves_status {
            resource.status = planned.plan.status.clone();
        }
        for (key, _) in &planned.answered {
            resource.metadata.annotations.get_or_insert_default().remove(key);
        }
        self.settle();
        planned
    }

    /// Reconciles until nothing changes any more. Returns all plans.
    pub fn converge(&mut self, resource: &mut WorkerResource) -> Vec<WorkersPlan> {
        let mut plans = Vec::new();
        loop {
            let before = (self.world.clone(), resource.clone());
            plans.push(self.reconcile(resource));
            if self.world == before.0 && *resource == before.1 {
                return plans;
            }
            assert!(plans.len() < 30, "it never ends:\n{}", plans[29 - 1].plan);
        }
    }

    pub fn act(&mut self, action: &Action) {
        let key = action.target();
        match action {
            Action::Apply(object) => {
                let mut body = object.body.clone();
                let old = self.world.get(&key).cloned().unwrap_or_default();
                assert!(key.kind != ObjectKind::Job || old.is_null(), "the template of a Job is immutable");
                let generation =
                    old["metadata"]["generation"].as_i64().unwrap_or(0) + i64::from(old["spec"] != body["spec"]);
                body["metadata"]["generation"] = json!(generation);
                body["status"] = old["status"].clone();
                self.put(key, body);
            }
            Action::Delete { uid, .. } | Action::RestartPod { uid, .. } => {
                assert_eq!(Meta::of(&self.world.remove(&key).unwrap()).uid(), uid);
                self.remove_pods(|_, pod| Meta::of(pod).is_owned_by(uid));
                self.restarted.extend(matches!(action, Action::RestartPod { .. }).then_some(key.name));
            }
            Action::Create(pod) => {
                assert!(self.world.get(&key).is_none(), "{key} exists");
                let mut body = pod.body.clone();
                body["status"] = self.new_status.clone();
                self.put(key, body);
            }
            Action::Resize { resources, .. } => {
                let mut body = self.world.get(&key).unwrap().clone();
                merge(&mut body["spec"]["containers"][0]["resources"], resources);
                self.put(key, body);
            }
            Action::Replace { .. } => drop(self.world.remove(&key).unwrap()),
            Action::Patch { patch, .. } => self.patch(&key, patch),
            Action::Annotate { annotation, value, .. } => {
                self.patch(&key, &json!({"metadata": {"annotations": {*annotation: value}}}));
            }
            Action::Relabel { labels, annotations, .. } => {
                self.patch(&key, &json!({"metadata": {"labels": labels, "annotations": annotations}}));
            }
            other => panic!("workers need no such action: {other}"),
        }
    }

    /// Runs the StatefulSet controller.
    pub fn settle(&mut self) {
        let sets = self.world.of_kind(ObjectKind::StatefulSet).map(|(name, set)| (name.to_owned(), set.clone()));
        for (name, set) in sets.collect::<Vec<_>>() {
            let pods: Vec<String> =
                (0..set["spec"]["replicas"].as_i64().unwrap()).map(|ordinal| format!("{name}-{ordinal}")).collect();
            if !self.are_pods_slow {
                self.remove_pods(|pod, body| {
                    Meta::of(body).is_owned_by(Meta::of(&set).uid()) && pods.iter().all(|one| one != pod)
                });
            }
            for pod in &pods {
                if self.world.named(ObjectKind::Pod, pod).is_none() {
                    self.create_pod(pod, &set, self.new_status.clone());
                }
            }
            let status = json!({"status": {"observedGeneration": set["metadata"]["generation"]}});
            self.patch(&ObjectKind::StatefulSet.named(name), &status);
        }
    }

    /// Creates a pod from the template of a StatefulSet or Job.
    pub fn create_pod(&mut self, name: &str, owner: &Value, status: Value) {
        let mut pod = owner["spec"]["template"].clone();
        pod["metadata"]["ownerReferences"] = json!([{"kind": owner["kind"], "uid": Meta::of(owner).uid()}]);
        pod["spec"]["nodeName"] = json!(format!("node-of-{name}"));
        pod["status"] = status;
        self.put(ObjectKind::Pod.named(name), pod);
    }

    /// Creates or replaces a user's Secret.
    pub fn secret(&mut self, name: &str, entries: &[(&str, &str)]) {
        let data: BTreeMap<_, _> =
            entries.iter().map(|(key, value)| (*key, ByteString(value.as_bytes().to_vec()))).collect();
        self.put(ObjectKind::Secret.named(name), json!({"data": data}));
    }

    /// Creates or replaces an object. It keeps its uid.
    pub fn put(&mut self, key: ObjectKey, mut body: Value) {
        self.uids += 1;
        let uid =
            self.world.get(&key).map_or_else(|| format!("uid-{}", self.uids), |old| Meta::of(old).uid().to_owned());
        merge(&mut body, &json!({"metadata": {"name": key.name, "uid": uid}}));
        self.world.insert(Object { key, body });
    }

    pub fn patch(&mut self, key: &ObjectKey, fields: &Value) {
        let mut body = self.world.get(key).unwrap().clone();
        merge(&mut body, fields);
        self.world.insert(Object { key: key.clone(), body });
    }

    /// Returns an object that must exist.
    #[track_caller]
    pub fn get(&self, kind: ObjectKind, name: &str) -> &Value {
        self.world.named(kind, name).unwrap_or_else(|| panic!("{} is missing", kind.named(name)))
    }

    /// Returns the text of a Secret's entry.
    pub fn entry(&self, secret: &str, key: &str) -> String {
        let bytes: ByteString =
            serde_json::from_value(self.get(ObjectKind::Secret, secret)["data"][key].clone()).unwrap();
        String::from_utf8(bytes.0).unwrap()
    }

    fn remove_pods(&mut self, is_gone: impl Fn(&str, &Value) -> bool) {
        let gone = self.world.of_kind(ObjectKind::Pod).filter(|(name, pod)| is_gone(name, pod));
        let gone: Vec<ObjectKey> = gone.map(|(name, _)| ObjectKind::Pod.named(name)).collect();
        gone.iter().for_each(|key| drop(self.world.remove(key)));
    }
}

/// Returns a namespace in which the resource is ready. It has the Secrets `reader` and `ca`.
pub fn running(mut resource: WorkerResource) -> (Namespace, WorkerResource) {
    let mut namespace = Namespace::default();
    namespace.secret("reader", &[("password", "first")]);
    namespace.secret("ca", &[("ca.crt", CERTIFICATE), ("ca.password", "other")]);
    namespace.converge(&mut resource);
    assert_state(&resource, "Ready", "");
    (namespace, resource)
}
