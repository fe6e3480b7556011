//! An in-memory Kubernetes for testing plans. It applies actions as an API server does, and creates pods and claims as
//! the StatefulSet controller does. It is independent of the plan's logic.

#![allow(unreachable_pub, reason = "all of it is for the tests beside it")]

mod api_server;
mod brokers;
mod certificates;
mod controllers;
mod resources;
pub mod strimzi;
mod sweep;
pub mod users;

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path as FilePath;

use k8s_openapi::ByteString;
use ottla_crds::raw::{Kafka, KafkaNodePool, KafkaTopic, KafkaUser};
use ottla_model::{Object, ObjectKey, ObjectKind};
use ottla_pki::{KeySize, PrivateKey};
use ottla_plan::plan::Scope;
use ottla_plan::question::{
    Answer, Assignments, Members, ObservedBroker, ObservedDirectory, ObservedLogin, ObservedPartition, ObservedVoter,
    ROUNDS_MAX, Setting,
};
use ottla_plan::quotas::{QuotaChanges, Quotas};
use ottla_plan::{Action, Plan, Progress, Question, Settings, World};
use ottla_plan::{admitted, is_up_to_date, plan_kafka};
use ottla_vocabulary::{NodeId, Secret, Timestamp, Uuid};
use serde::Deserialize;
use serde_json::{Value, json};

pub use self::certificates::{parsed, trusts};
pub use self::resources::{Resources, again, annotate, labelled, pool, pooled, set, smallest, with, write};
pub use self::sweep::{Sweep, converge_with_crashes, crash_after_any_action};

/// A fixed time: 2026-01-01T00:00:00Z.
pub const NOW: Timestamp = Timestamp(1_767_225_600_000);
/// The number of passes after which a removed voter rejoins. A real controller does so after a minute.
const REJOINS_AFTER: usize = 4;
/// The uid of every Kafka resource here.
pub const UID: &str = "6f1c2c1e-7c55-4c0e-9d0f-2f6f0a3c9b11";

/// Returns a running cluster with these pools, and its resource.
pub fn built_of(pools: &mut [KafkaNodePool]) -> (Namespace, Kafka) {
    let (mut namespace, mut kafka) = (Namespace::default(), pooled());
    namespace.converge(&mut kafka, pools);
    (namespace, kafka)
}

/// Asserts that two worlds are equal, and shows the objects that differ.
pub fn assert_same(found: &str, expected: &str, what: &str) {
    let [found, expected] = [found, expected].map(|text| text.lines().collect::<BTreeSet<_>>());
    let differing: Vec<_> = found.symmetric_difference(&expected).collect();
    assert!(differing.is_empty(), "{what}:\n{differing:#?}");
}

/// Formats a world without the fields that depend on its history, such as uids and generations.
pub fn shown(world: &World) -> String {
    let mut text = String::new();
    for (key, body) in world.iter() {
        let mut body = body.clone();
        for field in ["uid", "generation", "ownerReferences"] {
            body["metadata"][field] = Value::Null;
        }
        body["status"] = Value::Null;
        // Keys are random, and so are certificates.
        body = Object { key: key.clone(), body }.shown();
        // These annotations record earlier steps and contain uids, so they may differ between two worlds in the same state.
        let asked = ["ottla.io/set-at-run-time", "ottla.io/configured", "ottla.io/retention"];
        for derived in ["ottla.io/applied", "ottla.io/template-origin", "ottla.io/founded-on"].into_iter().chain(asked)
        {
            drop(body["metadata"]["annotations"].as_object_mut().map(|all| all.remove(derived)));
        }
        text.push_str(&format!("{key} {body}\n"));
    }
    text
}

/// Returns a running cluster, and its resource.
pub fn built(kafka: &Kafka) -> (Namespace, Kafka) {
    let (mut namespace, mut kafka) = (Namespace::default(), kafka.clone());
    namespace.converge(&mut kafka, &mut []);
    (namespace, kafka)
}

/// Changes quotas as brokers do.
fn change_quotas(quotas: &mut Quotas, changes: &QuotaChanges) {
    for (key, value) in changes {
        match value {
            Some(value) => quotas.insert(key.clone(), *value),
            None => quotas.remove(key),
        };
    }
}

/// A cluster's namespace.
#[derive(Clone, Debug, Default)]
pub struct Namespace {
    pub world: World,
    /// How many milliseconds have passed since [`NOW`].
    pub clock: i64,
    /// The topics that use tiered storage.
    pub tiered_topics: Vec<String>,
    /// The topics that are described with each key, with its value.
    pub topic_values: BTreeMap<&'static str, BTreeMap<String, String>>,
    /// The machines' zones and addresses, if the operator may list them.
    pub networks: Option<Vec<ottla_plan::rules::client_zones::MachineNetwork>>,
    /// The failures of services and stores that the brokers report, by key.
    pub failures: BTreeMap<String, Setting>,
    /// Why brokers do not answer, if they do not.
    pub silence: Option<String>,
    /// A mutating webhook for StatefulSets.
    pub webhook: Option<fn(&mut Value)>,
    /// Whether pods are created and never start, as when their image cannot be pulled.
    pub is_without_image: bool,
    /// The pods that StatefulSets cannot create, with the time and the message of the last attempt.
    pub pod_refusals: BTreeMap<String, (Timestamp, String)>,
    /// Whether the operator has the permission to create pods and claims.
    pub may_create_pods: bool,
    /// Whether there are load balancers.
    pub has_balancers: bool,
    /// Whether OpenShift Routes exist and are admitted by a router.
    pub has_routers: bool,
    /// A volume that cannot be provisioned: its claims are never bound, and pods wait for them.
    pub is_out_of_disks_for: Option<&'static str>,
    /// The configuration that each pod's broker read at startup.
    files: BTreeMap<String, BTreeMap<String, String>>,
    /// The certificates that each pod has loaded: the cluster CA, its own, and the clients CA.
    pub keystores: BTreeMap<String, [Vec<u8>; 3]>,
    /// Pods that do not load changed certificates by themselves.
    pub stale: BTreeSet<String>,
    /// Whether requests for RSA keys are honoured. Otherwise all keys are elliptic, which is faster.
    pub makes_rsa: bool,
    /// The dynamic settings, cluster-wide and per broker.
    pub dynamic: BTreeMap<(Option<NodeId>, String), String>,
    /// The quotas of users that have none of their own.
    pub default_quotas: Quotas,
    /// The console's user.
    pub console_user: ObservedLogin,
    /// The password that it was last given.
    pub console_password: Option<String>,
    /// The objects for which the API server rejects writes, with the reasons.
    pub refused: BTreeMap<ObjectKey, String>,
    /// If set, brokers reject new replicas for internal topics.
    pub rejects_moves: bool,
    /// The partitions of its brokers.
    pub partitions: Vec<ObservedPartition>,
    /// The names of those that have no leader.
    pub leaderless: BTreeSet<String>,
    /// The log directory of each replica, by pod and partition, in tests that need it.
    pub lying: BTreeMap<(String, String), String>,
    /// The total and free bytes of the log directories, by pod.
    pub space: BTreeMap<String, (u64, u64)>,
    /// The target directories of replicas that are moving.
    relocating: BTreeMap<(String, String), String>,
    /// The partitions that are being reassigned, with their target replicas.
    pub moving: BTreeMap<String, Vec<NodeId>>,
    /// The registered brokers, with their pods.
    pub brokers: BTreeMap<NodeId, String>,
    /// The controllers that vote, with their pods.
    pub voters: BTreeMap<NodeId, String>,
    /// Whether the metadata log lists no voters.
    pub has_static_quorum: bool,
    /// The metadata version that the brokers report.
    pub metadata_version: Option<&'static str>,
    /// Whether the brokers report that the quorum has no leader.
    pub lacks_quorum_leader: bool,
    /// Controllers that are cut off from the others.
    pub lagging: BTreeSet<NodeId>,
    /// The uids of the pods of removed voters, with the number of passes until they rejoin.
    retired: BTreeMap<String, usize>,
    /// Whether nodes may be removed while they hold replicas or votes.
    pub may_lose: bool,
    pub settings: Settings,
    /// The racks of machines, by their names; pods run on `machine-0` to `machine-2` by their ordinals.
    pub machines: BTreeMap<String, String>,
    /// The deleted machine that every volume in question is tied to.
    pub missing_machine: Option<String>,
    uids: u64,
    /// The last applied document of each object, from which server-side apply finds removed fields.
    applied: BTreeMap<ObjectKey, Value>,
}

impl Namespace {
    /// Plans for this world, answering all questions.
    pub fn plan(&self, kafka: &Kafka, pools: &[KafkaNodePool]) -> Plan {
        let mut world = self.world.clone();
        // Nearly every plan asks this, so answering at once saves a round.
        if let Some(access) = ottla_plan::Access::for_health(&world, kafka.name(), kafka.namespace()) {
            world.learn(Question::Health(access), Answer::Health(self.health()));
        }
        for _ in 0..ROUNDS_MAX {
            let plan = plan_kafka(kafka, pools, &world, &self.settings, self.now());
            if plan.questions.is_empty() {
                return plan;
            }
            plan.questions.iter().for_each(|question| world.learn(question.clone(), self.answer(question)));
        }
        panic!("the plan goes on asking");
    }

    /// Answers a question as the API server or the brokers would.
    // A table of the answers to each question.
    pub fn answer(&self, question: &Question) -> Answer {
        match question {
            Question::Object(key) if key.kind == ObjectKind::Route && !self.has_routers => {
                Answer::Unreadable("this Kubernetes has no kind Route (route.openshift.io/v1)".to_owned())
            }
            Question::Object(key) => {
                let object = |body: &Value| Object { key: key.clone(), body: body.clone() };
                Answer::Object(self.world.get(key).map(object))
            }
            Question::Partitions(_) => Answer::Partitions(match &self.silence {
                Some(why) => Err(why.clone()),
                None => Ok(self.partitions.clone()),
            }),
            Question::Assignments(_) => Answer::Assignments(self.silence.clone().map_or(Ok(self.assignments()), Err)),
            Question::Members(_) => Answer::Members(self.silence.clone().map_or_else(|| Ok(self.members()), Err)),
            Question::Quorum(_) => Answer::Members(Ok(self.members())),
            Question::Health(_) => Answer::Health(self.health()),
            Question::MetricsRules(text) => Answer::MetricsRules(ottla_plan::rules::metrics::check_rules(text)),
            Question::DefaultQuotas(_) => {
                Answer::DefaultQuotas(self.silence.clone().map_or(Ok(self.default_quotas.clone()), Err))
            }
            Question::TieredTopics(_) => {
                Answer::TieredTopics(self.silence.clone().map_or(Ok(self.tiered_topics.clone()), Err))
            }
            Question::TopicValues(_, key) | Question::OwnValues(_, key, _) => {
                let values = self.topic_values.get(key).cloned().unwrap_or_default();
                Answer::TopicValues(self.silence.clone().map_or(Ok(values), Err))
            }
            Question::Login { with_rules, .. } => {
                let rules = with_rules.then(|| self.console_user.rules.clone().unwrap_or_default());
                Answer::Login(self.silence.clone().map_or(Ok(ObservedLogin { rules, ..self.console_user }), Err))
            }
            Question::Password(_) => Answer::Password(Secret::new(format!("random{}", self.uids))),
            Question::Directories(access) => Answer::Directories(match &self.silence {
                Some(why) => Err(why.clone()),
                None => Ok(self.directories(access.address.split('.').next().expect("an address begins with the pod"))),
            }),
            Question::Settings { broker, access, keys } if keys.is_empty() => {
                Answer::Settings(self.silence.clone().map_or_else(|| Ok(self.all_settings(*broker, access)), Err))
            }
            Question::Settings { access, keys, .. } if keys.iter().all(|key| key.contains(".fingerprint")) => {
                Answer::Settings(self.silence.clone().map_or_else(|| self.fingerprints(access, keys), Err))
            }
            Question::Settings { keys, .. } if keys.iter().all(|key| key.ends_with(".failures")) => {
                Answer::Settings(Ok(self.failures.clone()))
            }
            Question::Settings { broker, access, keys } => Answer::Settings(match &self.silence {
                Some(why) => Err(why.clone()),
                None => Ok(self.described(*broker, &access.address, keys)),
            }),
            Question::MachineLabel { machine, key } => {
                Answer::MachineLabel(Ok(self.machines.get(machine).filter(|_| key == "rack").cloned()))
            }
            Question::MachineAddresses(machine) if machine == "unreadable" => {
                Answer::MachineAddresses(Err("forbidden".to_owned()))
            }
            Question::MachineAddresses(machine) => {
                let number = machine.rsplit('-').next().unwrap_or_default();
                let addresses =
                    [("InternalIP", format!("10.0.0.{number}")), ("ExternalIP", format!("192.0.2.{number}"))];
                Answer::MachineAddresses(Ok(addresses.map(|(kind, address)| (kind.to_owned(), address)).into()))
            }
            Question::MachineNetworks(_) => Answer::MachineNetworks(self.networks.clone().ok_or("forbidden".into())),
            Question::MissingMachine(_) => Answer::MissingMachine(Ok(self.missing_machine.clone())),
            Question::PodRefusals(_) => Answer::PodRefusals(self.pod_refusals.clone()),
            Question::MayCreate(_) => Answer::MayCreate(self.may_create_pods),
            Question::Custody { .. } | Question::Connectors => unreachable!("only workers and bridges follow a Kafka"),
            Question::Ports(_) => unreachable!("pods have ports of their own"),
            Question::PrivateKey { holder, .. } if self.is_first_seed(holder) => {
                Answer::PrivateKey(PrivateKey::fixed_sample())
            }
            Question::PrivateKey { size, .. } if self.makes_rsa && *size != KeySize::Elliptic => {
                Answer::PrivateKey(rsa_key())
            }
            Question::PrivateKey { .. } => Answer::PrivateKey(PrivateKey::sample().expect("there are random numbers")),
        }
    }

    /// Returns the current time.
    pub fn now(&self) -> Timestamp {
        Timestamp(NOW.0 + self.clock)
    }

    /// Reconciles once: plans, carries out the actions that are not rejected, writes the statuses, and runs the
    /// controllers.
    pub fn reconcile(&mut self, kafka: &mut Kafka, pools: &mut [KafkaNodePool]) -> Plan {
        let mut plan = self.plan(kafka, pools);
        let mut progress = Progress::default();
        for action in &plan.actions {
            if !progress.may(&plan.objects, action) {
                continue;
            }
            let is_rejected = self.rejects_moves && matches!(action, Action::Replicate { .. });
            match self.refused.get(&action.target()).cloned().or(is_rejected.then(|| "no".to_owned())) {
                Some(why) => progress.failed(action, Some(why)),
                None => self.act(action),
            }
        }
        plan.conclude(kafka, pools, &progress, self.now());
        report(kafka, pools, &plan);
        self.settle();
        plan
    }

    /// Reconciles until nothing is left to do. Returns all plans.
    pub fn converge(&mut self, kafka: &mut Kafka, pools: &mut [KafkaNodePool]) -> Vec<Plan> {
        let mut plans = Vec::new();
        loop {
            let plan = self.reconcile(kafka, pools);
            let is_settled = plan.is_settled();
            plans.push(plan);
            if is_settled {
                return plans;
            }
            assert!(plans.len() < 30, "it never ends:\n{}", plans.last().expect("there is one"));
        }
    }

    fn uid(&self, key: &ObjectKey) -> String {
        let body = self.world.get(key).unwrap_or_else(|| panic!("{key} is not there"));
        body["metadata"]["uid"].as_str().expect("every object has a uid").to_owned()
    }

    fn next_uid(&mut self) -> String {
        self.uids += 1;
        format!("uid-{}", self.uids)
    }

    /// Returns one entry of a Secret, which is empty if it does not exist.
    pub fn entry(&self, secret: &str, entry: &str) -> Vec<u8> {
        let text = self.world.named(ObjectKind::Secret, secret).and_then(|body| body["data"].get(entry));
        text.map(|text| ByteString::deserialize(text).expect("the operator writes base64").0).unwrap_or_default()
    }

    /// Returns the contents of a Secret, which are empty if it does not exist.
    pub fn data(&self, secret: &str) -> BTreeMap<String, Vec<u8>> {
        let body = self.world.named(ObjectKind::Secret, secret);
        let data = body.map(|body| serde_json::from_value::<BTreeMap<String, ByteString>>(body["data"].clone()));
        let data = data.map(|data| data.expect("the operator writes base64")).unwrap_or_default();
        data.into_iter().map(|(entry, value)| (entry, value.0)).collect()
    }
}

/// Generates an RSA key.
#[allow(clippy::disallowed_methods, reason = "tests stand in for the shell, which makes keys")]
pub fn rsa_key() -> PrivateKey {
    PrivateKey::generate(KeySize::Node).expect("there are random numbers")
}

/// Writes the statuses of a plan into its resources, as the shell does.
pub fn report(kafka: &mut Kafka, pools: &mut [KafkaNodePool], plan: &Plan) {
    let adoption = plan.adoption.clone().unwrap_or_default();
    for (key, value) in adoption.changes(&kafka.metadata) {
        let annotations = kafka.metadata.annotations.get_or_insert_default();
        annotations.remove(key);
        annotations.extend(value.map(|value| (key.to_owned(), value.to_owned())));
    }
    if !adoption.leaves_status {
        kafka.status = plan.status.clone().into();
    }
    for pool in pools {
        if let Some(status) = plan.pool_statuses.get(pool.name()) {
            pool.status = status.clone().into();
        }
    }
}

/// Returns the individual messages of a status' conditions. Skips those that repeat `NotReady`.
pub fn messages(status: &Value) -> Vec<String> {
    let conditions = status["conditions"].as_array().into_iter().flatten();
    let is_repeated = status["conditions"][0]["type"] == "NotReady";
    let conditions = conditions.filter(|condition| match condition["type"].as_str() {
        Some("Stalled" | "Reconciling") => false,
        Some("Ready") => !is_repeated,
        _ => true,
    });
    let messages = conditions.filter_map(|condition| condition["message"].as_str());
    messages.flat_map(|message| message.split("; ")).map(str::to_owned).collect()
}

/// Returns `reason: message` of each condition of a type.
pub fn reasons(status: &Value, kind: &str) -> Vec<String> {
    let conditions =
        status["conditions"].as_array().into_iter().flatten().filter(|condition| condition["type"] == kind);
    conditions.map(|it| format!("{}: {}", it["reason"].as_str().unwrap(), it["message"].as_str().unwrap())).collect()
}

/// Returns the pods that plans restart, in order.
pub fn restarted(plans: &[Plan]) -> Vec<&str> {
    let actions = plans.iter().flat_map(|plan| &plan.actions);
    actions
        .filter_map(|action| if let Action::RestartPod { pod, .. } = action { Some(pod.as_str()) } else { None })
        .collect()
}

/// Returns `type reason` of the first condition.
pub fn state(status: &Value) -> String {
    let condition = &status["conditions"][0];
    let text = |name: &str| condition[name].as_str().unwrap_or_default();
    format!("{} {}", text("type"), text("reason")).trim_end().to_owned()
}
