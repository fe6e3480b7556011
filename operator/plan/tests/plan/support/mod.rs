//! An in-memory Kubernetes for testing plans. It applies actions as an API server does, and creates pods and claims as
//! the StatefulSet controller does. It is independent of the plan's logic.

#![allow(unreachable_pub, reason = "all of it is for the tests beside it")]

mod certificates;
mod resources;
pub mod users;

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path as FilePath;

use k8s_openapi::ByteString;
use ottla_crds::{Kafka, KafkaNodePool, KafkaTopic, KafkaUser, Step};
use ottla_pki::{KeySize, PrivateKey};
use ottla_plan::plan::Scope;
use ottla_plan::question::{
    Answer, Assignments, Members, ObservedBroker, ObservedDirectory, ObservedPartition, ObservedVoter, ROUNDS_MAX,
    Setting,
};
use ottla_plan::quotas::{QuotaChanges, Quotas};
use ottla_plan::{Action, Object, ObjectKey, ObjectKind, Plan, Progress, Question, Settings, World};
use ottla_plan::{admitted, is_as_wanted, plan_kafka};
use ottla_vocabulary::{NodeId, Timestamp, Uuid};
use serde::Deserialize;
use serde_json::{Value, json};

pub use self::resources::{Resources, again, labelled, pool, pooled, set, smallest, with, write};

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
        let asked = ["ottla.io/set-at-run-time", "ottla.io/configured"];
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
    /// Why brokers do not answer, if they do not.
    pub silence: Option<String>,
    /// A mutating webhook for StatefulSets.
    pub webhook: Option<fn(&mut Value)>,
    /// Whether pods are created and never start, as when their image cannot be pulled.
    pub is_without_image: bool,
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
    /// Whether nodes run a release that reports no fingerprints.
    pub has_old_nodes: bool,
    /// Whether requests for RSA keys are honoured. Otherwise all keys are elliptic, which is faster.
    pub makes_rsa: bool,
    /// The dynamic settings, cluster-wide and per broker.
    pub dynamic: BTreeMap<(Option<NodeId>, String), String>,
    /// The quotas of users that have none of their own.
    pub default_quotas: Quotas,
    /// The objects for which the API server rejects writes, with the reasons.
    pub refused: BTreeMap<ObjectKey, String>,
    /// The partitions of its brokers.
    pub partitions: Vec<ObservedPartition>,
    /// The log directory of each replica, by pod and partition, in tests that need it.
    pub lying: BTreeMap<(String, String), String>,
    /// The target directories of replicas that are moving.
    relocating: BTreeMap<(String, String), String>,
    /// The partitions that are being reassigned, with their target replicas.
    pub moving: BTreeMap<String, Vec<NodeId>>,
    /// The registered brokers, with their pods.
    pub brokers: BTreeMap<NodeId, String>,
    /// The controllers that vote, with their pods.
    pub voters: BTreeMap<NodeId, String>,
    /// Controllers that are cut off from the others.
    pub lagging: BTreeSet<NodeId>,
    /// The uids of the pods of removed voters, with the number of passes until they rejoin.
    retired: BTreeMap<String, usize>,
    /// Whether nodes may be removed while they hold replicas or votes.
    pub may_lose: bool,
    pub settings: Settings,
    /// The racks of machines, by their names; pods run on `machine-0` to `machine-2` by their ordinals.
    pub machines: BTreeMap<String, String>,
    uids: u64,
    /// The last applied document of each object, from which server-side apply finds removed fields.
    applied: BTreeMap<ObjectKey, Value>,
}

impl Namespace {
    /// Plans for this world, answering all questions.
    pub fn plan(&self, kafka: &Kafka, pools: &[KafkaNodePool]) -> Plan {
        let mut world = self.world.clone();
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
            Question::Members(_) => Answer::Members(match &self.silence {
                Some(why) => Err(why.clone()),
                None => Ok(self.members()),
            }),
            Question::DefaultQuotas(_) => {
                Answer::DefaultQuotas(self.silence.clone().map_or(Ok(self.default_quotas.clone()), Err))
            }
            Question::Directories(access) => Answer::Directories(match &self.silence {
                Some(why) => Err(why.clone()),
                None => Ok(self.directories(access.address.split('.').next().expect("an address begins with the pod"))),
            }),
            Question::Settings { access, keys, .. } if keys.iter().all(|key| key.contains(".fingerprint")) => {
                Answer::Settings(self.silence.clone().map_or_else(|| self.fingerprints(access, keys), Err))
            }
            Question::Settings { keys, .. } if keys.iter().all(|key| key.ends_with(".failures")) => {
                Answer::Settings(Ok(BTreeMap::new()))
            }
            Question::Settings { broker, access, keys } => Answer::Settings(match &self.silence {
                Some(why) => Err(why.clone()),
                None => Ok(keys.iter().map(|key| (key.clone(), self.setting(*broker, &access.address, key))).collect()),
            }),
            Question::MachineLabel { machine, key } => {
                Answer::MachineLabel(Ok(self.machines.get(machine).filter(|_| key == "rack").cloned()))
            }
            Question::MachineAddresses(machine) => {
                let number = machine.rsplit('-').next().unwrap_or_default();
                let addresses =
                    [("InternalIP", format!("10.0.0.{number}")), ("ExternalIP", format!("192.0.2.{number}"))];
                Answer::MachineAddresses(Ok(addresses.map(|(kind, address)| (kind.to_owned(), address)).into()))
            }
            Question::Ports(_) => unreachable!("pods have ports of their own"),
            Question::PrivateKey { size, .. } if self.makes_rsa && *size != KeySize::Elliptic => {
                Answer::PrivateKey(rsa_key())
            }
            Question::PrivateKey { .. } => Answer::PrivateKey(PrivateKey::sample().expect("there are random numbers")),
        }
    }

    /// Returns the log directories of a pod, with their replicas.
    fn directories(&self, pod: &str) -> Vec<ObservedDirectory> {
        let file = &self.files[pod];
        let id = NodeId(file["node.id"].parse().expect("an id"));
        let cordoned = self.dynamic.get(&(Some(id), "cordoned.log.dirs".to_owned())).cloned().unwrap_or_default();
        let names = |places: &BTreeMap<(String, String), String>, path: &str| {
            let here = places.iter().filter(|((of, _), place)| of == pod && *place == path);
            here.map(|((_, partition), _)| (partition.clone(), 1)).collect()
        };
        let directory = |path: &str| ObservedDirectory {
            path: path.to_owned(),
            is_cordoned: cordoned.split(',').any(|one| one == path),
            replicas: names(&self.lying, path),
            arriving: names(&self.relocating, path),
            ..ObservedDirectory::default()
        };
        file["log.dirs"].split(',').map(directory).collect()
    }

    fn assignments(&self) -> Assignments {
        Assignments { partitions: self.partitions.clone(), moving: self.moving.keys().cloned().collect() }
    }

    fn members(&self) -> Members {
        let is_ready = |pod: &str| self.world.named(ObjectKind::Pod, pod).is_some_and(ottla_plan::world::is_ready);
        let broker = |(id, pod): (&NodeId, &String)| ObservedBroker { id: *id, rack: None, is_fenced: !is_ready(pod) };
        Members {
            brokers: self.brokers.iter().map(broker).collect(),
            voters: self.voters.keys().map(|id| (*id, self.voter(*id))).collect(),
            active: self.voters.keys().next().copied(),
        }
    }

    fn voter(&self, id: NodeId) -> ObservedVoter {
        ObservedVoter { directory: directory(id), is_caught_up: !self.lagging.contains(&id) }
    }

    /// Returns the current value of a setting in a broker.
    pub fn setting(&self, broker: NodeId, address: &str, key: &str) -> Setting {
        let dynamic = [Some(broker), None].iter().find_map(|scope| self.dynamic.get(&(*scope, key.to_owned())));
        let pod = address.split('.').next().expect("an address begins with the pod");
        let base = ottla_config::layers::listener_key(key).map_or(key, |(_, base)| base);
        let row = ottla_config::catalogue::broker_key(base).expect("it is a key of Kafka's");
        let value = dynamic.or_else(|| self.files[pod].get(key)).cloned();
        Setting { value: value.or(row.default.text().map(str::to_owned)), is_dynamic: dynamic.is_some() }
    }

    /// Returns the current time.
    pub fn now(&self) -> Timestamp {
        Timestamp(NOW.0 + self.clock)
    }

    /// Carries out one action, as the API server, its garbage collector and the brokers would.
    pub fn act(&mut self, action: &Action) {
        match action {
            Action::Apply(object) => self.apply(object),
            Action::Delete { key, uid } => {
                assert_eq!(self.uid(key), *uid, "a precondition fails on {key}");
                if key.kind == ObjectKind::PersistentVolumeClaim && self.user_of(&key.name).is_some() {
                    // Protected until its pod has gone.
                    let mut body = self.world.get(key).expect("it is there").clone();
                    body["metadata"]["deletionTimestamp"] = json!("2026-01-01T00:00:00Z");
                    self.world.insert(Object { key: key.clone(), body });
                    return;
                }
                self.world.remove(key);
                if key.kind == ObjectKind::StatefulSet {
                    self.stop(|_, owner| owner == uid);
                }
            }
            Action::Replace { key, uid, .. } => {
                assert_eq!(self.uid(key), *uid, "a precondition fails on {key}");
                self.world.remove(key);
                self.orphan(uid);
            }
            Action::Annotate { key, annotation, value } => {
                let mut body = self.world.get(key).expect("it is there").clone();
                match value {
                    Some(value) => body["metadata"]["annotations"][*annotation] = json!(value),
                    None => drop(body["metadata"]["annotations"].as_object_mut().map(|all| all.remove(*annotation))),
                }
                self.world.insert(Object { key: key.clone(), body });
            }
            Action::Relabel { pod, labels, annotations } => {
                let key = ObjectKind::Pod.named(pod);
                let mut body = self.world.get(&key).expect("it is there").clone();
                for (field, changes) in [("labels", labels), ("annotations", annotations)] {
                    let keys = body["metadata"][field].as_object_mut().expect("every pod has some");
                    for (key, value) in changes {
                        match value {
                            Some(value) => drop(keys.insert(key.clone(), json!(value))),
                            None => drop(keys.remove(key)),
                        }
                    }
                }
                self.world.insert(Object { key, body });
            }
            Action::Configure { scope, settings, .. } => {
                let scope = match scope {
                    Scope::Cluster => None,
                    Scope::Broker(broker) => Some(*broker),
                    Scope::Topic(name) => return self.set_minimum(name, settings["min.insync.replicas"].as_deref()),
                };
                for (key, value) in settings {
                    match value {
                        Some(value) => drop(self.dynamic.insert((scope, key.clone()), value.clone())),
                        None => drop(self.dynamic.remove(&(scope, key.clone()))),
                    }
                }
            }
            Action::SetDefaultQuotas { quotas, .. } => change_quotas(&mut self.default_quotas, quotas),
            Action::CreateTopic { name, replicas, config, .. } => self.create_topic(name, *replicas, config),
            Action::Reassign { partitions, .. } | Action::Replicate { partitions, .. } => {
                for partition in &mut self.partitions {
                    if let Some(replicas) = partitions.get(&partition.name) {
                        let added = replicas.iter().filter(|id| !partition.replicas.contains(id)).copied();
                        let added: Vec<NodeId> = added.collect();
                        partition.replicas.extend(added);
                        self.moving.insert(partition.name.clone(), replicas.clone());
                    }
                }
            }
            Action::Relocate { pod, partitions, .. } => {
                for (path, names) in partitions {
                    let place = self.directories(pod).into_iter().find(|directory| directory.path == *path);
                    assert!(place.is_some_and(|place| !place.is_cordoned), "{pod} puts nothing into {path}");
                    let moves = names.iter().map(|name| ((pod.clone(), name.clone()), path.clone()));
                    self.relocating.extend(moves);
                }
            }
            Action::RemoveVoter { node, directory: voter, .. } => {
                assert_eq!(*voter, directory(*node));
                let pod = self.voters.remove(node).expect("only a voter is removed");
                assert!(!self.voters.is_empty(), "nobody votes any more");
                self.retired.insert(self.uid(&ObjectKind::Pod.named(pod)), REJOINS_AFTER);
            }
            Action::Unregister { node, pod, .. } => {
                assert!(self.world.named(ObjectKind::Pod, pod).is_none(), "{pod} would register again");
                self.brokers.remove(node);
            }
            Action::RestartPod { pod, uid, reasons } => {
                assert!(!reasons.is_empty(), "no pod is restarted without a reason");
                let key = ObjectKind::Pod.named(pod);
                assert_eq!(self.uid(&key), *uid, "a precondition fails on {key}");
                self.world.remove(&key);
                self.free_claims(pod);
            }
        }
    }

    /// Creates a topic of one partition on the last brokers, which are the first to leave.
    fn create_topic(&mut self, name: &str, count: usize, config: &BTreeMap<String, String>) {
        let replicas: Vec<NodeId> = self.brokers.keys().rev().take(count).copied().collect();
        assert_eq!(replicas.len(), count, "too few brokers for {name}");
        let in_sync_min = config.get("min.insync.replicas").map_or(1, |text| text.parse().expect("a number"));
        let name = format!("{name}-0");
        self.partitions.push(ObservedPartition { name, in_sync: replicas.clone(), replicas, in_sync_min });
    }

    /// Sets `min.insync.replicas` of a topic.
    fn set_minimum(&mut self, topic: &str, value: Option<&str>) {
        for partition in self.partitions.iter_mut().filter(|partition| partition.name.starts_with(topic)) {
            partition.in_sync_min = value.and_then(|text| text.parse().ok()).expect("a number");
            assert!(partition.in_sync_min <= partition.in_sync.len(), "{topic} takes no more records");
        }
    }

    /// Returns the pod that uses a claim.
    fn user_of(&self, claim: &str) -> Option<&str> {
        let uses = |pod: &Value| {
            let mut volumes = pod["spec"]["volumes"].as_array().into_iter().flatten();
            volumes.any(|volume| volume["persistentVolumeClaim"]["claimName"] == claim)
        };
        self.world.of_kind(ObjectKind::Pod).find(|(_, pod)| uses(pod)).map(|(name, _)| name)
    }

    /// Removes the claims that were deleted while a pod used them, with all of their data.
    fn free_claims(&mut self, pod: &str) {
        let claims = self.world.of_kind(ObjectKind::PersistentVolumeClaim);
        let deleted = claims.filter(|(name, claim)| {
            ottla_plan::names::is_claim_of(name, pod) && ottla_plan::world::is_terminating(claim)
        });
        let deleted: Vec<String> = deleted.map(|(name, _)| name.to_owned()).collect();
        if deleted.is_empty() {
            return;
        }
        let node = NodeId(self.files[pod]["node.id"].parse().expect("an id"));
        let is_last = |partition: &&ObservedPartition| partition.in_sync == [node];
        assert_eq!(self.partitions.iter().find(is_last), None, "{pod} loses the last replica");
        assert!(!self.voters.contains_key(&node) || 2 < self.voters.len(), "{pod} loses a vote that is needed");
        deleted.iter().for_each(|name| drop(self.world.remove(&ObjectKind::PersistentVolumeClaim.named(name))));
    }

    /// Makes a running pod unready from now on.
    pub fn unsettle(&mut self, pod: &str) {
        let key = ObjectKind::Pod.named(pod);
        let mut body = self.world.get(&key).expect("it is there").clone();
        let since = k8s_openapi::jiff::Timestamp::from_millisecond(self.now().0).expect("it is a time");
        let condition = json!({"type": "Ready", "status": "False", "lastTransitionTime": since.to_string()});
        body["status"] = json!({"conditions": [condition]});
        self.world.insert(Object { key, body });
    }

    /// Makes a pod unready from now on, with its containers in these states.
    pub fn unsettle_with(&mut self, pod: &str, containers: &Value) {
        self.unsettle(pod);
        let key = ObjectKind::Pod.named(pod);
        let mut status = self.world.get(&key).expect("it is there")["status"].clone();
        status["containerStatuses"] = containers.clone();
        self.set_status(key, status);
    }

    /// Runs the Kubernetes controllers to completion. Pods become ready.
    pub fn settle(&mut self) {
        let sets: Vec<(String, Value)> =
            self.world.of_kind(ObjectKind::StatefulSet).map(|(name, body)| (name.to_owned(), body.clone())).collect();
        for (name, mut set) in sets {
            set["status"]["observedGeneration"] = set["metadata"]["generation"].clone();
            let start = set["spec"]["ordinals"]["start"].as_i64().unwrap_or(0);
            let count = set["spec"]["replicas"].as_i64().unwrap_or(1);
            // The real controller stops at the first pod that lacks a claim of its templates.
            if (start..start + count).all(|ordinal| self.make_node(&name, &set, ordinal)) {
                self.stop(|pod, _| {
                    let ordinal = pod.strip_prefix(&format!("{name}-")).and_then(|rest| rest.parse::<i64>().ok());
                    ordinal.is_some_and(|ordinal| !(start..start + count).contains(&ordinal))
                });
            }
            self.world.insert(Object { key: ObjectKind::StatefulSet.named(name), body: set });
        }
        self.give_addresses();
        self.take_part();
    }

    /// Writes the status of an object, as its controller would.
    pub fn set_status(&mut self, key: ObjectKey, status: Value) {
        let mut body = self.world.remove(&key).unwrap();
        body["status"] = status;
        self.world.insert(Object { key, body });
    }

    /// Assigns external addresses to Services and routes: node ports, load balancers and hosts.
    fn give_addresses(&mut self) {
        let ways = [ObjectKind::Service, ObjectKind::Route]
            .into_iter()
            .flat_map(|kind| self.world.of_kind(kind).map(move |(name, body)| (kind.named(name), body.clone())));
        for (place, (key, mut body)) in ways.collect::<Vec<_>>().into_iter().enumerate() {
            let kind = body["spec"]["type"].as_str().unwrap_or_default().to_owned();
            if matches!(kind.as_str(), "NodePort" | "LoadBalancer") && body["spec"]["ports"][0]["nodePort"].is_null() {
                body["spec"]["ports"][0]["nodePort"] = json!(30_000 + place);
            }
            if kind == "LoadBalancer" && self.has_balancers {
                let ingress = match body["spec"]["loadBalancerIP"].as_str() {
                    Some(address) => json!({"ip": address}),
                    None => json!({"hostname": format!("{}.balancer.example", key.name)}),
                };
                body["status"] = json!({"loadBalancer": {"ingress": [ingress]}});
            }
            if key.kind == ObjectKind::Route && body["status"].is_null() {
                let host = body["spec"]["host"].as_str().map_or(format!("{}.apps.example", key.name), str::to_owned);
                body["status"] = json!({"ingress": [{"host": host}]});
            }
            self.world.insert(Object { key, body });
        }
        // Brokers take the address of their machine from their pod.
        for (pod, body) in self.world.of_kind(ObjectKind::Pod) {
            let mut annotations = body["metadata"]["annotations"].as_object().into_iter().flatten();
            let address = annotations.find(|(key, _)| key.starts_with("ottla.io/machine-address"));
            let told = self.files.get_mut(pod).and_then(|file| file.get_mut("advertised.listeners"));
            if let Some((told, address)) = told.zip(address.and_then(|(_, value)| value.as_str())) {
                *told = told.replace("://:", &format!("://{address}:"));
            }
        }
    }

    /// Removes pods for good, selected by name and owner. Asserts that they hold no replica or vote.
    fn stop(&mut self, is_condemned: impl Fn(&str, &str) -> bool) {
        let owner = |pod: &Value| pod["metadata"]["ownerReferences"][0]["uid"].as_str().unwrap_or_default().to_owned();
        let pods = self.world.of_kind(ObjectKind::Pod).filter(|(name, pod)| is_condemned(name, &owner(pod)));
        let condemned: Vec<String> = pods.map(|(name, _)| name.to_owned()).collect();
        for pod in condemned {
            let node = self.files.get(&pod).and_then(|file| file.get("node.id")?.parse().ok().map(NodeId));
            if let Some(node) = node.filter(|_| !self.may_lose) {
                let held = self.partitions.iter().find(|partition| partition.replicas.contains(&node));
                assert_eq!(held, None, "{pod} goes with its replica");
                assert!(!self.voters.contains_key(&node), "{pod} votes");
            }
            self.world.remove(&ObjectKind::Pod.named(pod));
        }
    }

    /// Registers brokers, adds voters, and completes partition moves.
    fn take_part(&mut self) {
        for (name, pod) in self.world.of_kind(ObjectKind::Pod).filter(|(_, pod)| ottla_plan::world::is_ready(pod)) {
            let Some(file) = self.files.get(name) else { continue };
            let Some(id) = file.get("node.id").and_then(|id| id.parse().ok()).map(NodeId) else { continue };
            let known = |pod: &String| file["controller.quorum.bootstrap.servers"].contains(&format!("{pod}."));
            let is_new = !self.brokers.contains_key(&id) && !self.voters.contains_key(&id);
            assert!(!is_new || self.voters.is_empty() || self.voters.values().any(known), "{name} finds no controller");
            let roles = file.get("process.roles").map(String::as_str).unwrap_or_default();
            if roles.contains("broker") {
                self.brokers.insert(id, name.to_owned());
            }
            let rests = self.retired.get_mut(ottla_plan::world::uid(pod)).filter(|passes| 0 < **passes);
            if let Some(passes) = rests {
                *passes -= 1;
            } else if roles.contains("controller") {
                self.voters.insert(id, name.to_owned());
            }
        }
        // One at a time, so that tests see partly drained brokers.
        if let Some((partition, path)) = self.relocating.pop_first() {
            self.lying.insert(partition, path);
        }
        for (name, replicas) in std::mem::take(&mut self.moving) {
            let partition = self.partitions.iter_mut().find(|partition| partition.name == name);
            let partition = partition.expect("nobody deletes topics here");
            partition.in_sync.clone_from(&replicas);
            partition.replicas = replicas;
        }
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
            match self.refused.get(&action.target()) {
                Some(why) => progress.failed(action, Some(why.clone())),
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

    fn apply(&mut self, object: &Object) {
        let mut body = object.body.clone();
        round_up(&mut body);
        match self.world.get(&object.key) {
            Some(old) => {
                if object.key.kind == ObjectKind::PersistentVolumeClaim {
                    // Only applied fields change; the rest of a claim comes from the StatefulSet.
                    let mut merged = old.clone();
                    if let Some(before) = self.applied.get(&object.key) {
                        withdraw(&mut merged, before, &body);
                    }
                    merge(&mut merged, &body);
                    body = merged;
                }
                if object.key.kind == ObjectKind::StatefulSet {
                    for field in ["serviceName", "podManagementPolicy", "selector", "volumeClaimTemplates"] {
                        let (old, new) = (&old["spec"][field], &body["spec"][field]);
                        assert_eq!(old, new, "422: updates to spec.{field} of {} are forbidden", object.key);
                    }
                }
                // A Service keeps its assigned node port.
                let given = &old["spec"]["ports"][0]["nodePort"];
                if object.key.kind == ObjectKind::Service && body["spec"]["type"] != "ClusterIP" && given.is_number() {
                    body["spec"]["ports"][0]["nodePort"] = given.clone();
                }
                let has_changed = old["spec"] != body["spec"];
                let generation = old["metadata"]["generation"].as_i64().unwrap_or(1) + i64::from(has_changed);
                body["metadata"]["uid"] = old["metadata"]["uid"].clone();
                body["metadata"]["generation"] = json!(generation);
                body["status"] = old["status"].clone();
                // Fields of other managers stay, unless we have taken them over.
                let applied = self.applied.get(&object.key).unwrap_or(&Value::Null);
                let entries = old["data"].as_object().filter(|_| object.key.kind == ObjectKind::Secret);
                for (entry, value) in entries.into_iter().flatten() {
                    if applied["data"][entry].is_null() && body["data"][entry].is_null() {
                        body["data"][entry] = value.clone();
                    }
                }
                let before = &applied["metadata"]["annotations"];
                for (key, value) in old["metadata"]["annotations"].as_object().into_iter().flatten() {
                    let is_request =
                        key == "strimzi.io/manual-rolling-update" || key.starts_with("strimzi.io/force-re");
                    if is_request && before[key].is_null() && body["metadata"]["annotations"][key].is_null() {
                        body["metadata"]["annotations"][key] = value.clone();
                    }
                }
            }
            None => {
                body["metadata"]["uid"] = json!(self.next_uid());
                body["metadata"]["generation"] = json!(1);
            }
        }
        if let Some(webhook) = self.webhook.filter(|_| object.key.kind == ObjectKind::StatefulSet) {
            webhook(&mut body);
            if !is_as_wanted(object, &body) {
                let admitted = admitted(object, &body).expect("the shell would give up");
                body["metadata"]["annotations"]["ottla.io/admitted"] = json!(admitted);
            }
        }
        self.applied.insert(object.key.clone(), object.body.clone());
        self.world.insert(Object { key: object.key.clone(), body });
    }

    fn orphan(&mut self, owner: &str) {
        let owned: Vec<(ObjectKey, Value)> = self
            .world
            .iter()
            .filter(|(_, body)| body["metadata"]["ownerReferences"][0]["uid"] == owner)
            .map(|(key, body)| (key.clone(), body.clone()))
            .collect();
        for (key, mut body) in owned {
            body["metadata"]["ownerReferences"] = json!([]);
            self.world.insert(Object { key, body });
        }
    }

    /// Reads the configuration file that a pod's arguments name.
    fn read_configuration(&self, pod: &str, body: &Value) -> BTreeMap<String, String> {
        let file = body["spec"]["containers"][0]["args"][1].as_str().unwrap_or_default();
        let file = file.trim_start_matches("/etc/ottla/").replace("$(POD_NAME)", pod);
        let mut configs = self.world.of_kind(ObjectKind::ConfigMap);
        let text = configs.find_map(|(_, config)| config["data"][&file].as_str()).unwrap_or_default();
        let properties = ottla_config::Properties::parse(text).expect("the operator escapes what it writes");
        properties.iter().map(|(key, value)| (key.to_owned(), value.to_owned())).collect()
    }

    /// Returns the contents of a Secret, which are empty if it does not exist.
    pub fn data(&self, secret: &str) -> BTreeMap<String, Vec<u8>> {
        let body = self.world.named(ObjectKind::Secret, secret);
        let data = body.map(|body| serde_json::from_value::<BTreeMap<String, ByteString>>(body["data"].clone()));
        let data = data.map(|data| data.expect("the operator writes base64")).unwrap_or_default();
        data.into_iter().map(|(entry, value)| (entry, value.0)).collect()
    }

    /// Creates a pod and its claims. Returns false if the existing pod lacks one of the claims.
    fn make_node(&mut self, set_name: &str, set: &Value, ordinal: i64) -> bool {
        let pod = format!("{set_name}-{ordinal}");
        let templates = set["spec"]["volumeClaimTemplates"].as_array().into_iter().flatten();
        let volumes: Vec<Value> = templates
            .map(|template| template["metadata"]["name"].as_str().expect("templates have names"))
            .map(|name| json!({"name": name, "persistentVolumeClaim": {"claimName": format!("{name}-{pod}")}}))
            .collect();
        for template in set["spec"]["volumeClaimTemplates"].as_array().into_iter().flatten() {
            let name = format!("{}-{pod}", template["metadata"]["name"].as_str().expect("templates have names"));
            let key = ObjectKind::PersistentVolumeClaim.named(&name);
            if self.world.get(&key).is_none() {
                let mut body = template.clone();
                body["metadata"]["name"] = json!(name);
                body["metadata"]["uid"] = json!(self.next_uid());
                if self.is_out_of_disks_for.is_none_or(|volume| template["metadata"]["name"] != volume) {
                    body["spec"]["volumeName"] = json!("pv");
                }
                self.world.insert(Object { key, body });
            }
        }
        let key = ObjectKind::Pod.named(&pod);
        let owner =
            json!([{"kind": "StatefulSet", "name": set_name, "uid": set["metadata"]["uid"], "controller": true}]);
        match self.world.get(&key).cloned() {
            Some(mut body) => {
                if !self.stale.contains(&pod) {
                    self.load_certificates(&pod);
                }
                let present = body["spec"]["volumes"].as_array().cloned().unwrap_or_default();
                body["metadata"]["ownerReferences"] = owner;
                self.world.insert(Object { key, body });
                volumes.iter().all(|volume| present.contains(volume))
            }
            None => {
                let mut body = set["spec"]["template"].clone();
                body["metadata"]["name"] = json!(pod);
                body["metadata"]["uid"] = json!(self.next_uid());
                body["metadata"]["ownerReferences"] = owner;
                let is_ready = if self.is_without_image { "False" } else { "True" };
                body["status"] = json!({"conditions": [{"type": "Ready", "status": is_ready}]});
                if self.is_without_image {
                    body["status"]["containerStatuses"] = json!([{"state": {"waiting": {"reason": "ErrImagePull"}}}]);
                }
                if volumes.iter().any(|volume| self.is_out_of_disks_for.is_some_and(|name| volume["name"] == name)) {
                    let unscheduled = json!({"type": "PodScheduled", "status": "False", "reason": "Unschedulable"});
                    body["status"] = json!({"conditions": [{"type": "Ready", "status": "False"}, unscheduled]});
                }
                body["spec"]["nodeName"] = json!(format!("machine-{}", ordinal % 3));
                self.files.insert(pod.clone(), self.read_configuration(&pod, &body));
                let directories = self.files[&pod].get("log.dirs").map(|dirs| dirs.split(',').collect::<BTreeSet<_>>());
                let directories = directories.unwrap_or_default();
                let mut own = self.lying.iter().filter(|((of, _), _)| *of == pod);
                assert_eq!(own.find(|(_, path)| !directories.contains(path.as_str())), None, "{pod} lacks its replica");
                self.load_certificates(&pod);
                body["spec"]["volumes"].as_array_mut().expect("pods have volumes").extend(volumes);
                self.world.insert(Object { key, body });
                true
            }
        }
    }
}

/// Generates an RSA key.
#[allow(clippy::disallowed_methods, reason = "tests stand in for the shell, which makes keys")]
pub fn rsa_key() -> PrivateKey {
    PrivateKey::generate(KeySize::Node).expect("there are random numbers")
}

/// Returns the directory id with which a controller votes.
fn directory(id: NodeId) -> Uuid {
    Uuid([u8::try_from(id.0).expect("ids are small here") + 1; 16])
}

/// Writes the statuses of a plan into its resources, as the shell does.
pub fn report(kafka: &mut Kafka, pools: &mut [KafkaNodePool], plan: &Plan) {
    kafka.status = plan.status.clone();
    for pool in pools {
        if let Some(status) = plan.pool_statuses.get(pool.name()) {
            pool.status = status.clone();
        }
    }
}

/// Returns the individual messages of a status' conditions. Skips the kstatus conditions, which repeat `NotReady`.
pub fn messages(status: &Value) -> Vec<String> {
    let conditions = status["conditions"].as_array().into_iter().flatten();
    let conditions =
        conditions.filter(|condition| condition["type"] != "Stalled" && condition["type"] != "Reconciling");
    let messages = conditions.filter_map(|condition| condition["message"].as_str());
    messages.flat_map(|message| message.split("; ")).map(str::to_owned).collect()
}

/// Returns `type reason` of the first condition.
pub fn state(status: &Value) -> String {
    let condition = &status["conditions"][0];
    let text = |name: &str| condition[name].as_str().unwrap_or_default();
    format!("{} {}", text("type"), text("reason")).trim_end().to_owned()
}

/// Rounds resource quantities up to thousandths, as the API server does.
fn round_up(value: &mut Value) {
    let Some(fields) = value.as_object_mut() else {
        return value.as_array_mut().into_iter().flatten().for_each(round_up);
    };
    for (name, value) in fields {
        match value.as_object_mut().filter(|_| matches!(name.as_str(), "requests" | "limits")) {
            Some(quantities) => {
                for quantity in quantities.values_mut() {
                    let number = quantity.as_str().and_then(|text| text.parse::<f64>().ok());
                    if let Some(number) = number.filter(|number| number.fract() != 0.0) {
                        *quantity = json!(format!("{:.0}m", (number * 1000.0).ceil()));
                    }
                }
            }
            None => round_up(value),
        }
    }
}

/// Removes the fields that were applied before and are no longer applied.
fn withdraw(present: &mut Value, before: &Value, now: &Value) {
    let (Some(present), Some(before)) = (present.as_object_mut(), before.as_object()) else { return };
    for (key, before) in before {
        match (present.get_mut(key), now.get(key)) {
            (Some(present), Some(now)) => withdraw(present, before, now),
            (Some(_), None) => drop(present.remove(key)),
            (None, _) => {}
        }
    }
}

fn merge(into: &mut Value, from: &Value) {
    match (into, from) {
        (Value::Object(into), Value::Object(from)) => {
            for (key, value) in from {
                merge(into.entry(key.clone()).or_insert(Value::Null), value);
            }
        }
        (into, from) => *into = from.clone(),
    }
}

/// Lets the operator crash after each action of each plan that leads from `start` to what is asked for. The end must be the same.
pub fn crash_after_any_action(name: &str, start: &Namespace, kafka: &Kafka, pools: &[KafkaNodePool]) {
    let (mut whole, mut reported) = (start.clone(), (kafka.clone(), pools.to_vec()));
    let plans = whole.converge(&mut reported.0, &mut reported.1);
    assert_eq!(state(&reported.0.status), "Ready", "{name}");
    let expected = shown(&whole.world);
    for stop in 0..plans.len() {
        for done in 0..=plans[stop].actions.len() {
            let (mut namespace, mut kafka, mut pools) = (start.clone(), kafka.clone(), pools.to_vec());
            for plan in &plans[..stop] {
                plan.actions.iter().for_each(|action| namespace.act(action));
                namespace.settle();
            }
            plans[stop].actions[..done].iter().for_each(|action| namespace.act(action));
            namespace.converge(&mut kafka, &mut pools);
            assert_same(&shown(&namespace.world), &expected, &format!("{name}: plan {stop}, {done} actions"));
        }
    }
}
