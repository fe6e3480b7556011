//! An in-memory namespace. Plans see only listed kinds, and must ask for all others.

use std::collections::BTreeMap;

use k8s_openapi::ByteString;
use ottla_crds::Kind;
use ottla_crds::raw::{Kafka, ServerResource};
use ottla_http_plan::{Inputs, ServersPlan, plan_servers};
use ottla_model::{Object, ObjectKey, ObjectKind};
use ottla_plan::question::ROUNDS_MAX;
use ottla_plan::{Action, Answer, Question, Settings, World};
use ottla_vocabulary::Timestamp;
use serde_json::{Value, json};

/// A fixed time: 2026-01-01T00:00:00Z.
pub(crate) const NOW: Timestamp = Timestamp(1_767_225_600_000);
pub(crate) const CERTIFICATE: &str = "-----BEGIN CERTIFICATE-----\nAAAA\n-----END CERTIFICATE-----";

pub(crate) struct Namespace {
    pub(crate) world: World,
    pub(crate) kafka: Option<Kafka>,
    pub(crate) other: Option<ServerResource>,
    pub(crate) now: Timestamp,
}

/// Returns a resource named `my`. A registry has the label of the cluster `c`.
pub(crate) fn resource(kind: Kind, spec: Value) -> ServerResource {
    let mut resource = ServerResource::new(kind, "streams", "my", spec);
    (resource.metadata.uid, resource.metadata.generation) = (Some("uid".to_owned()), Some(1));
    resource.metadata.labels = Some(BTreeMap::from([("strimzi.io/cluster".to_owned(), "c".to_owned())]));
    resource
}

/// Asserts `type reason` of the first condition, and a part of its message.
#[track_caller]
pub(crate) fn assert_state(status: &Value, expected: &str, part: &str) {
    let text = |name: &str| status["conditions"][0][name].as_str().unwrap_or_default();
    let state = format!("{} {}", text("type"), text("reason"));
    assert!(state.trim_end() == expected && text("message").contains(part), "{state}: {}", text("message"));
}

impl Namespace {
    /// Returns a namespace with the Secrets and ConfigMaps that the test manifests name.
    pub(crate) fn new() -> Namespace {
        let mut namespace = Namespace { world: World::default(), kafka: None, other: None, now: NOW };
        namespace.secret("my-cluster-cluster-ca-cert", &[("ca.crt", CERTIFICATE)]);
        namespace.secret("my-user", &[("user.crt", CERTIFICATE), ("user.key", "key"), ("password", "first")]);
        namespace.secret("server", &[("tls.crt", CERTIFICATE), ("tls.key", "key")]);
        let rules = "lowercaseOutputName: true\nrules:\n- pattern: kafka.consumer<type=(.+)>\n";
        namespace.put(ObjectKind::ConfigMap.named("bridge-metrics"), json!({"data": {"metrics-config.yml": rules}}));
        namespace
    }

    /// Plans, and answers all questions.
    pub(crate) fn plan(&self, resource: &ServerResource) -> ServersPlan {
        let mut world = World::partial();
        world.platform = self.world.platform.clone();
        let object = |key: &ObjectKey| self.world.get(key).map(|body| Object { key: key.clone(), body: body.clone() });
        self.world
            .iter()
            .filter(|(key, _)| !key.kind.is_asked_for())
            .for_each(|(key, _)| world.insert(object(key).unwrap()));
        // The default images include the version, and a release should not change every snapshot.
        let [http_image, connect_image] = ["http", "connect"].map(|name| format!("localhost/ottla/{name}:current"));
        let (settings, kafka) = (&Settings { http_image, connect_image, ..Settings::default() }, self.kafka.as_ref());
        let password = if resource.name() == "my" { ottla_pki::random_password } else { || Ok("fixed".to_owned()) };
        let others = &Vec::from_iter(&self.other);
        for _ in 0..ROUNDS_MAX {
            let planned = plan_servers(&Inputs {
                resource,
                others,
                kafka,
                world: &world,
                settings,
                now: self.now,
                password,
                key: ottla_pki::PrivateKey::sample,
            });
            if planned.plan.questions.is_empty() {
                return planned;
            }
            assert_eq!(planned.plan.actions, []);
            for question in planned.plan.questions {
                let answer = match &question {
                    Question::Object(key) => Answer::Object(object(key)),
                    Question::Ports(sockets) => Answer::Ports(sockets.iter().cloned().zip(20000..).collect()),
                    Question::MachineLabel { machine, .. } => {
                        Answer::MachineLabel(Ok(Some(format!("zone-of-{machine}"))))
                    }
                    other => other.unanswered().unwrap(),
                };
                world.learn(question, answer);
            }
        }
        panic!("the plan goes on asking");
    }

    /// Plans once, carries out the actions, and writes the status.
    pub(crate) fn reconcile(&mut self, resource: &mut ServerResource) -> ServersPlan {
        let planned = self.plan(resource);
        for action in &planned.plan.actions {
            match action {
                Action::Apply(object) => self.put(object.key.clone(), object.body.clone()),
                other => drop(self.world.remove(&other.target()).unwrap()),
            }
        }
        resource.status = planned.plan.status.clone();
        planned
    }

    /// Creates a pod from the template of the only Deployment.
    pub(crate) fn start_pod(&mut self, name: &str, status: Value) {
        let (_, deployment) = self.world.of_kind(ObjectKind::Deployment).next().unwrap();
        let mut pod = deployment["spec"]["template"].clone();
        pod["status"] = status;
        self.put(ObjectKind::Pod.named(name), pod);
    }

    pub(crate) fn secret(&mut self, name: &str, entries: &[(&str, &str)]) {
        let data: BTreeMap<_, _> =
            entries.iter().map(|(key, value)| (*key, ByteString(value.as_bytes().to_vec()))).collect();
        self.put(ObjectKind::Secret.named(name), json!({"data": data}));
    }

    pub(crate) fn put(&mut self, key: ObjectKey, mut body: Value) {
        (body["metadata"]["name"], body["metadata"]["uid"]) = (json!(key.name), json!(format!("uid of {key}")));
        self.world.insert(Object { key, body });
    }

    #[track_caller]
    pub(crate) fn get(&self, kind: ObjectKind, name: &str) -> Value {
        self.world.named(kind, name).unwrap_or_else(|| panic!("{} is missing", kind.named(name))).clone()
    }
}

/// Returns the status of a ready pod.
pub(crate) fn ready() -> Value {
    json!({"conditions": [{"type": "Ready", "status": "True"}]})
}
