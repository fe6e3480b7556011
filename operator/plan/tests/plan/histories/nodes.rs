//! The nodes behind the pods: what their volumes hold, which quorums they form, and where acknowledged records are.
//!
//! A pod formats an empty volume with the option that its ConfigMap has at that moment. A volume then belongs to one
//! quorum for good. A quorum has a leader while most of its voters' volumes are in running controllers.

use std::collections::{BTreeMap, BTreeSet};

use ottla_model::view::{Meta, Pod};
use ottla_model::{ObjectKind, names};
use ottla_plan::question::{Members, ObservedPartition, ObservedVoter};
use ottla_vocabulary::{NodeId, Timestamp, Uuid};
use serde_json::json;

use crate::support::{NOW, Namespace};

const BOOTSTRAP: &str = "controller.quorum.bootstrap.servers";
/// How long a removed voter that keeps running stays out of its quorum.
const REJOIN_MS: i64 = 60_000;

/// How long a broker looks for a quorum. It then exits, and its container starts again with the current configuration.
const REGISTRATION_MS: i64 = 60_000;

/// The uid of a claim, or of the pod of an ephemeral volume.
type VolumeId = String;

#[derive(Clone, Default, PartialEq)]
pub(super) struct Nodes {
    volumes: BTreeMap<VolumeId, Volume>,
    quorums: Vec<Quorum>,
    /// The running nodes, by pod.
    processes: BTreeMap<String, Process>,
    /// The leaving brokers that the balancer empties.
    pub(super) draining: BTreeSet<NodeId>,
    /// Whether clients are waiting to create a topic and write to it.
    pub(super) wants_topic: bool,
}

#[derive(Clone, PartialEq)]
struct Volume {
    name: String,
    cluster_id: String,
    node: NodeId,
    /// The quorum whose metadata log it has.
    quorum: Option<usize>,
    /// Whether a user has consented to its loss.
    is_expendable: bool,
}

#[derive(Clone, Default, PartialEq)]
struct Quorum {
    kafka: String,
    cluster_id: String,
    founder: String,
    voters: BTreeMap<NodeId, VolumeId>,
    /// The registered brokers, with their pods.
    brokers: BTreeMap<NodeId, String>,
    partitions: Vec<ObservedPartition>,
    moving: BTreeMap<String, Vec<NodeId>>,
    /// The dynamic settings in its metadata log.
    settings: BTreeMap<(Option<NodeId>, String), String>,
    /// The volumes that hold the acknowledged records of each partition.
    records: BTreeMap<String, BTreeSet<VolumeId>>,
}

#[derive(Clone, PartialEq)]
struct Process {
    uid: String,
    id: NodeId,
    volume: VolumeId,
    is_broker: bool,
    is_controller: bool,
    bootstrap: String,
    started_at: i64,
    votes_from: i64,
}

impl Nodes {
    /// Consents to the loss of the volumes whose names match.
    pub(super) fn give_up(&mut self, is_meant: impl Fn(&str) -> bool) {
        self.volumes.values_mut().for_each(|volume| volume.is_expendable |= is_meant(&volume.name));
    }

    /// Forgets the processes and volumes that Kubernetes has removed, and checks what is left.
    pub(super) fn follow(&mut self, namespace: &Namespace) -> Result<(), String> {
        let uids: BTreeSet<&str> = namespace.world.iter().map(|(_, body)| Meta::of(body).uid()).collect();
        self.processes.retain(|_, process| uids.contains(process.uid.as_str()));
        for (partition, copies) in self.quorums.iter_mut().flat_map(|quorum| &mut quorum.records) {
            let lost: Vec<VolumeId> = copies.extract_if(.., |uid| !uids.contains(uid.as_str())).collect();
            let unwanted = lost.iter().map(|uid| &self.volumes[uid]).find(|volume| !volume.is_expendable);
            if let Some(volume) = unwanted.filter(|_| copies.is_empty()) {
                return Err(format!("{} was deleted without consent, with the last copy of {partition}", volume.name));
            }
        }
        self.volumes.retain(|uid, _| uids.contains(uid.as_str()));
        let mut founders = BTreeMap::new();
        for quorum in self.quorums.iter().filter(|quorum| self.can_elect(quorum)) {
            if let Some(first) = founders.insert(&quorum.cluster_id, &quorum.founder) {
                return Err(format!("one cluster id has two quorums, founded by {first} and by {}", quorum.founder));
            }
        }
        Ok(())
    }

    /// Formats the volumes of the pods that can start, and starts their nodes.
    pub(super) fn start(&mut self, namespace: &mut Namespace) {
        let pods = namespace.world.pods().filter(|(name, _)| !self.processes.contains_key(*name));
        let mut unconfigured = Vec::new();
        for (name, pod) in Vec::from_iter(pods.filter(|(_, pod)| !pod.is_terminating())) {
            let setting = |key| namespace.setting(NodeId(-1), name, key).value.unwrap_or_default();
            let (kafka, pool) = (pod.label(names::CLUSTER).unwrap(), pod.label(names::POOL_NAME).unwrap());
            let config = namespace.world.named(ObjectKind::ConfigMap, &names::pool_config(kafka, pool));
            let mut secrets = pod.volumes().filter_map(|volume| volume["secret"]["secretName"].as_str());
            let has_secrets = secrets.all(|secret| namespace.world.named(ObjectKind::Secret, secret).is_some());
            let roles = setting("process.roles");
            let Some(config) = config.filter(|_| has_secrets) else { continue };
            if roles.is_empty() {
                unconfigured.push(ObjectKind::Pod.named(name));
                continue;
            }
            let claim = pod.claims().next();
            let holder =
                claim.map_or(Some(pod.body()), |it| namespace.world.named(ObjectKind::PersistentVolumeClaim, it));
            let process = Process {
                uid: pod.uid().to_owned(),
                id: NodeId(setting("node.id").parse().unwrap()),
                volume: Meta::of(holder.unwrap()).uid().to_owned(),
                is_broker: roles.contains("broker"),
                is_controller: roles.contains("controller"),
                bootstrap: setting(BOOTSTRAP),
                started_at: namespace.clock,
                votes_from: 0,
            };
            let cluster_id = pod.body()["spec"]["initContainers"][0]["args"][4].as_str().unwrap().to_owned();
            if !self.volumes.contains_key(&process.volume) {
                let quorum = (config["data"][names::QUORUM_KEY] == names::STANDALONE).then_some(self.quorums.len());
                if quorum.is_some() {
                    let (kafka, founder, cluster_id) = (kafka.to_owned(), name.to_owned(), cluster_id.clone());
                    let voters = [(process.id, process.volume.clone())].into();
                    self.quorums.push(Quorum { kafka, cluster_id, founder, voters, ..Quorum::default() });
                }
                let (name, cluster_id) = (claim.unwrap_or(name).to_owned(), cluster_id.clone());
                let volume = Volume { name, cluster_id, node: process.id, quorum, is_expendable: claim.is_none() };
                self.volumes.insert(process.volume.clone(), volume);
            }
            let volume = &self.volumes[&process.volume];
            if volume.cluster_id == cluster_id && volume.node == process.id {
                self.processes.insert(name.to_owned(), process);
            }
        }
        // The namespace reads a pod's file only when it creates the pod.
        unconfigured.iter().for_each(|pod| drop(namespace.world.remove(pod)));
        for (pod, process) in self.processes.iter_mut().filter(|(_, process)| process.is_broker) {
            if self.volumes[&process.volume].quorum.is_none() && process.started_at + REGISTRATION_MS <= namespace.clock
            {
                namespace.restart_container(pod);
                process.bootstrap = namespace.setting(NodeId(-1), pod, BOOTSTRAP).value.unwrap_or_default();
            }
        }
    }

    /// Lets the nodes join, replicate and take records, and reports their readiness.
    pub(super) fn work(&mut self, namespace: &mut Namespace) {
        let leading = Vec::from_iter((0..self.quorums.len()).filter(|index| self.has_leader(*index)));
        for index in leading.iter().copied() {
            self.admit(index, namespace.clock);
            self.replicate(index);
            namespace.dynamic.clone_from(&self.quorums[index].settings);
            self.write(index, &namespace.cordoned());
        }
        let pods = namespace.world.pods().map(|(name, pod)| (name.to_owned(), pod.is_ready(), has_started(pod)));
        for (pod, was_ready, had_started) in Vec::from_iter(pods) {
            let key = ObjectKind::Pod.named(&pod);
            let Some(process) = self.processes.get(&pod) else {
                namespace.set_status(key, json!({"phase": "Pending"}));
                continue;
            };
            let is_ready = self.volumes[&process.volume].quorum.is_some_and(|index| leading.contains(&index));
            if is_ready != was_ready || !had_started {
                let (since, status) =
                    (ottla_model::time::text_of(namespace.now()), if is_ready { "True" } else { "False" });
                let started_at = ottla_model::time::text_of(Timestamp(NOW.0 + process.started_at));
                let status = json!({
                    "conditions": [
                        {"type": "Initialized", "status": "True", "lastTransitionTime": started_at},
                        {"type": "Ready", "status": status, "lastTransitionTime": since},
                    ],
                    "initContainerStatuses": [{"name": names::INIT_CONTAINER, "state": {"terminated": {"exitCode": 0}}}],
                    "containerStatuses": [{"name": names::CONTAINER, "state": {"running": {}}}],
                });
                namespace.set_status(key, status);
            }
        }
    }

    /// Lets empty volumes fetch the log, controllers vote, and brokers register.
    fn admit(&mut self, index: usize, clock: i64) {
        let hosts = Vec::from_iter(self.members(index).map(|(pod, _)| format!("{pod}.")));
        let quorum = &mut self.quorums[index];
        for (pod, process) in &self.processes {
            let volume = self.volumes.get_mut(&process.volume).unwrap();
            if volume.cluster_id == quorum.cluster_id && hosts.iter().any(|host| process.bootstrap.contains(host)) {
                volume.quorum.get_or_insert(index);
            }
            if volume.quorum == Some(index) && process.is_controller && process.votes_from <= clock {
                quorum.voters.insert(process.id, process.volume.clone());
            }
            if volume.quorum == Some(index) && process.is_broker {
                quorum.brokers.insert(process.id, pod.clone());
            }
        }
    }

    /// Copies records to the running replicas, completes moves, and moves replicas off the draining brokers.
    fn replicate(&mut self, index: usize) {
        let up = self.brokers(index);
        let open = Vec::from_iter(up.keys().copied().filter(|id| !self.draining.contains(id)));
        let Quorum { partitions, moving, records, .. } = &mut self.quorums[index];
        for partition in partitions {
            let running = Vec::from_iter(partition.replicas.iter().copied().filter(|id| up.contains_key(id)));
            // A partition whose records were all given up starts again empty.
            let mut copies = records.get_mut(&partition.name).filter(|copies| !copies.is_empty());
            if running.is_empty() || copies.as_ref().is_some_and(|all| !running.iter().any(|id| all.contains(&up[id])))
            {
                continue;
            }
            copies.iter_mut().for_each(|all| all.extend(running.iter().map(|id| up[id].clone())));
            partition.in_sync = running;
            if let Some(target) = moving.get(&partition.name).cloned() {
                if target.iter().all(|id| up.contains_key(id)) {
                    moving.remove(&partition.name);
                    copies.iter_mut().for_each(|all| **all = target.iter().map(|id| up[id].clone()).collect());
                    (partition.in_sync, partition.replicas) = (target.clone(), target);
                }
            } else if partition.replicas.iter().any(|id| self.draining.contains(id)) && !open.is_empty() {
                let (kept, free): (Vec<NodeId>, Vec<NodeId>) =
                    open.iter().partition(|id| partition.replicas.contains(id));
                let count = partition.replicas.len();
                if count <= open.len() || partition.name.starts_with("__") {
                    let added = Vec::from_iter(free.into_iter().take(count - kept.len()));
                    partition.replicas.extend(&added);
                    moving.insert(partition.name.clone(), [kept, added].concat());
                }
            }
        }
    }

    /// Creates a topic with one replica or two, and acknowledges records in it.
    fn write(&mut self, index: usize, cordoned: &BTreeSet<NodeId>) {
        let mut open = Vec::from_iter(self.brokers(index).into_iter().filter(|(id, _)| !cordoned.contains(id)));
        let quorum = &mut self.quorums[index];
        let number = quorum.records.len();
        if open.is_empty() || !(self.wants_topic || number == 0) {
            return;
        }
        self.wants_topic = false;
        let first = number % open.len();
        open.rotate_left(first);
        let (replicas, copies): (Vec<NodeId>, BTreeSet<VolumeId>) = open.into_iter().take(1 + number % 2).unzip();
        let name = format!("topic{number}-0");
        quorum.records.insert(name.clone(), copies);
        quorum.partitions.push(ObservedPartition { name, in_sync: replicas.clone(), replicas, in_sync_min: 1 });
    }

    /// Makes the namespace answer as a broker behind the Kafka's bootstrap address would. Returns that broker's quorum.
    pub(super) fn connect(&self, kafka: &str, namespace: &mut Namespace) -> Option<usize> {
        let index = self.serving(kafka).next();
        namespace.silence = index.is_none().then(|| "connection refused".to_owned());
        let quorum = index.map(|index| self.quorums[index].clone()).unwrap_or_default();
        let up = index.map(|index| self.brokers(index)).unwrap_or_default();
        namespace.voters = quorum.voters.keys().map(|id| (*id, String::new())).collect();
        let absent = quorum.voters.iter().filter(|(_, volume)| !self.is_mounted(volume));
        namespace.lagging = absent.map(|(id, _)| *id).collect();
        let offline = quorum.partitions.iter().filter(|one| !one.in_sync.iter().any(|id| up.contains_key(id)));
        namespace.leaderless = offline.map(|partition| partition.name.clone()).collect();
        (namespace.brokers, namespace.dynamic) = (quorum.brokers, quorum.settings);
        (namespace.partitions, namespace.moving) = (quorum.partitions, quorum.moving);
        index
    }

    /// Takes over the changes that the operator has made through [`Nodes::connect`].
    pub(super) fn disconnect(&mut self, index: usize, namespace: &Namespace) {
        let quorum = &mut self.quorums[index];
        quorum.brokers.clone_from(&namespace.brokers);
        quorum.partitions.clone_from(&namespace.partitions);
        quorum.moving.clone_from(&namespace.moving);
        quorum.settings.clone_from(&namespace.dynamic);
    }

    pub(super) fn remove_voter(&mut self, index: usize, node: NodeId, clock: i64) {
        let volume = self.quorums[index].voters.remove(&node);
        let processes = self.processes.values_mut().filter(|process| Some(&process.volume) == volume.as_ref());
        processes.for_each(|process| process.votes_from = clock + REJOIN_MS);
    }

    /// Answers for the first leader among the controllers at these addresses.
    pub(super) fn ask_controllers(&self, addresses: &str) -> Result<Members, String> {
        for (index, quorum) in self.quorums.iter().enumerate().filter(|(index, _)| self.has_leader(*index)) {
            let leader =
                self.members(index).find(|(_, process)| quorum.voters.get(&process.id) == Some(&process.volume));
            if let Some((_, leader)) = leader.filter(|(pod, _)| addresses.contains(&format!("{pod}."))) {
                let voter = |volume| ObservedVoter { directory: Uuid([1; 16]), is_caught_up: self.is_mounted(volume) };
                let voters = quorum.voters.iter().map(|(id, volume)| (*id, voter(volume))).collect();
                return Ok(Members { voters, active: Some(leader.id), ..Members::default() });
            }
        }
        Err("not the leader".to_owned())
    }

    /// Checks that one quorum serves a Kafka's clients, and that they can read all records that nobody has given up.
    pub(super) fn check_service(&self, kafka: &str) -> Result<(), String> {
        let serving = Vec::from_iter(self.serving(kafka));
        let [index] = serving[..] else { return Err(format!("{} quorums serve its clients", serving.len())) };
        let served = BTreeSet::from_iter(self.brokers(index).into_values());
        let all = self.quorums.iter().filter(|quorum| quorum.kafka == kafka).flat_map(|quorum| &quorum.records);
        for (partition, copies) in all.filter(|(_, copies)| copies.is_disjoint(&served)) {
            if let Some(volume) = copies.iter().map(|uid| &self.volumes[uid]).find(|volume| !volume.is_expendable) {
                return Err(format!("no broker serves the records of {partition}, which are on {}", volume.name));
            }
        }
        Ok(())
    }

    /// Returns whether any volume has the metadata log of a quorum of this Kafka.
    pub(super) fn has_volumes(&self, kafka: &str) -> bool {
        self.volumes.values().any(|volume| volume.quorum.is_some_and(|index| self.quorums[index].kafka == kafka))
    }

    /// Returns whether all copies of a partition's records are gone. [`Nodes::follow`] has checked the consent.
    pub(super) fn was_given_up(&self, kafka: &str, partition: &str) -> bool {
        self.serving(kafka).all(|index| self.quorums[index].records.get(partition).is_some_and(BTreeSet::is_empty))
    }

    /// Returns a running broker of a Kafka that is cordoned.
    pub(super) fn cordoned_broker(&self, kafka: &str) -> Option<NodeId> {
        let index = self.serving(kafka).next()?;
        let setting = |id: NodeId| self.quorums[index].settings.get(&(Some(id), "cordoned.log.dirs".to_owned()));
        self.brokers(index).into_keys().find(|id| setting(*id).is_some_and(|directories| directories == "*"))
    }

    /// Returns whether a quorum of this Kafka has lost most of its voters, and whether any of its volumes are left.
    pub(super) fn lost_quorum(&self, kafka: &str) -> Option<bool> {
        let lost = self.quorums.iter().enumerate().filter(|(_, it)| it.kafka == kafka && !self.can_elect(it));
        lost.map(|(index, _)| self.volumes.values().any(|volume| volume.quorum == Some(index))).max()
    }

    fn serving(&self, kafka: &str) -> impl Iterator<Item = usize> {
        let own = (0..self.quorums.len()).filter(move |index| self.quorums[*index].kafka == kafka);
        own.filter(|index| self.has_leader(*index) && !self.brokers(*index).is_empty())
    }

    fn members(&self, index: usize) -> impl Iterator<Item = (&String, &Process)> {
        self.processes.iter().filter(move |(_, process)| self.volumes[&process.volume].quorum == Some(index))
    }

    /// Returns the running brokers of a quorum, with their volumes.
    fn brokers(&self, index: usize) -> BTreeMap<NodeId, VolumeId> {
        let brokers = self.members(index).filter(|(_, process)| process.is_broker);
        brokers.map(|(_, process)| (process.id, process.volume.clone())).collect()
    }

    fn is_mounted(&self, volume: &VolumeId) -> bool {
        self.processes.values().any(|process| process.volume == *volume)
    }

    fn has_leader(&self, index: usize) -> bool {
        let voters = &self.quorums[index].voters;
        voters.len() < 2 * voters.values().filter(|volume| self.is_mounted(volume)).count()
    }

    fn can_elect(&self, quorum: &Quorum) -> bool {
        quorum.voters.len() < 2 * quorum.voters.values().filter(|uid| self.volumes.contains_key(*uid)).count()
    }
}

fn has_started(pod: Pod<'_>) -> bool {
    pod.init_containers().next().is_some()
}
