//! The simulated Kafka nodes: their settings, partitions, log directories and quorum.

use ottla_model::view::{Meta, Pod};
use ottla_plan::question::{Figures, Health};
use ottla_plan::users::PasswordChange;

use super::*;

impl Namespace {
    /// Carries out an action that goes to the brokers.
    // A table of the effects of each action.
    pub(super) fn send_to_brokers(&mut self, action: &Action) {
        match action {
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
            Action::ChangeUser { change, .. } => {
                let rules = self.console_user.rules.get_or_insert_default();
                rules.extend(change.create.iter().cloned());
                rules.retain(|rule| !change.delete.contains(rule));
                match &change.password {
                    Some(PasswordChange::Set { password, .. }) => {
                        self.console_password = Some(password.reveal().into());
                    }
                    Some(PasswordChange::Delete) => self.console_password = None,
                    None => {}
                }
                self.console_user.has_password = self.console_password.is_some();
            }
            Action::CreateTopic { name, replicas, config, .. } => self.create_topic(name, *replicas, config),
            Action::ConfigureTopics { key, value: Some(value), topics, .. } => {
                for topic in topics {
                    self.set_minimum(topic, Some(value));
                    self.topic_values.entry(key).or_default().insert(topic.clone(), (*value).to_owned());
                }
            }
            Action::ConfigureTopics { key, topics, .. } => {
                self.topic_values.get_mut(key).unwrap().retain(|topic, _| !topics.contains(topic));
            }
            Action::Replicate { partitions, .. } => {
                let cordoned = self.cordoned();
                for partition in &mut self.partitions {
                    if let Some(replicas) = partitions.get(&partition.name) {
                        let closed = replicas.iter().find(|id| cordoned.contains(id) || !self.brokers.contains_key(id));
                        assert_eq!(closed, None, "the controller refuses this target");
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
            Action::Unregister { node, pod, stays_controller, .. } => {
                let is_done = self.world.pod(pod).is_none_or(|pod| *stays_controller && !pod.is_broker());
                assert!(is_done, "{pod} would register again");
                self.brokers.remove(node);
            }
            other => unreachable!("{other} goes to the API server"),
        }
    }

    /// Returns the current value of a setting in a broker.
    pub fn setting(&self, broker: NodeId, address: &str, key: &str) -> Setting {
        let dynamic = [Some(broker), None].iter().find_map(|scope| self.dynamic.get(&(*scope, key.to_owned())));
        let pod = address.split('.').next().expect("an address begins with the pod");
        let base = ottla_config::layers::listener_key(key).map_or(key, |(_, base)| base);
        let row = ottla_config::catalogue::broker_key(base).or_else(|| ottla_config::diskless::key(key));
        let default = row.filter(|_| ottla_config::diskless::key(key).is_none()).and_then(|row| row.default.text());
        assert!(row.is_some(), "{key} is no key of brokers");
        let value = dynamic.or_else(|| self.files[pod].get(key)).cloned();
        let is_per_broker = self.dynamic.contains_key(&(Some(broker), key.to_owned()));
        Setting { value: value.or(default.map(str::to_owned)), is_dynamic: dynamic.is_some(), is_per_broker }
    }

    /// Returns those of the keys that a broker describes. It leaves out our own unless they are set.
    pub(super) fn described(
        &self,
        broker: NodeId,
        address: &str,
        keys: &BTreeSet<String>,
    ) -> BTreeMap<String, Setting> {
        let all = keys.iter().map(|key| (key.clone(), self.setting(broker, address, key)));
        all.filter(|(key, setting)| setting.value.is_some() || !ottla_config::ottla::is_known(key)).collect()
    }

    /// Returns the settings that a broker has from its file or from the metadata log.
    pub(super) fn all_settings(&self, broker: NodeId, access: &ottla_plan::Access) -> BTreeMap<String, Setting> {
        let pod = access.address.split('.').next().expect("an address begins with the pod");
        let keys = self.files[pod].keys().chain(self.dynamic.keys().map(|(_, key)| key));
        let known = keys.filter(|key| ottla_config::catalogue::broker_key(key).is_some());
        known.map(|key| (key.clone(), self.setting(broker, pod, key))).collect()
    }

    /// Returns the log directories of a pod, with their replicas.
    pub(super) fn directories(&self, pod: &str) -> Vec<ObservedDirectory> {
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
            space: self.space.get(pod).copied(),
            replicas: names(&self.lying, path),
            arriving: names(&self.relocating, path),
            ..ObservedDirectory::default()
        };
        file["log.dirs"].split(',').map(directory).collect()
    }

    pub(super) fn assignments(&self) -> Assignments {
        let (partitions, leaderless) = (self.partitions.clone(), self.leaderless.clone());
        Assignments { partitions, moving: self.moving.keys().cloned().collect(), leaderless }
    }

    pub(super) fn health(&self) -> Health {
        let (None, Some(&quorum_leader)) = (&self.silence, self.voters.keys().next()) else { return Health::Unknown };
        if self.lacks_quorum_leader {
            return Health::NoQuorumLeader;
        }
        let lacking = self.partitions.iter().filter(|partition| partition.in_sync.len() < partition.replicas.len());
        let offline = self.partitions.iter().filter(|partition| self.leaderless.contains(&partition.name));
        let offline = offline.map(|partition| (partition.name.clone(), partition.replicas.clone())).collect();
        Health::Known(Figures { quorum_leader, offline, under_replicated: lacking.count() })
    }

    pub(super) fn members(&self) -> Members {
        let is_ready = |pod: &str| self.world.pod(pod).is_some_and(Pod::is_ready);
        let rack = |pod: &str| Some(self.world.pod(pod)?.label("rack")?.to_owned());
        let broker =
            |(id, pod): (&NodeId, &String)| ObservedBroker { id: *id, rack: rack(pod), is_fenced: !is_ready(pod) };
        Members {
            brokers: self.brokers.iter().map(broker).collect(),
            voters: self.voters.keys().map(|id| (*id, self.voter(*id))).collect(),
            active: self.voters.keys().next().copied(),
            metadata_version: self.metadata_version,
            can_cordon: true,
            is_dynamic: !self.has_static_quorum,
        }
    }

    fn voter(&self, id: NodeId) -> ObservedVoter {
        ObservedVoter { directory: directory(id), is_caught_up: !self.lagging.contains(&id) }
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

    /// Registers brokers, adds voters, and completes partition moves.
    pub(super) fn take_part(&mut self) {
        for (name, pod) in self.world.of_kind(ObjectKind::Pod).filter(|(_, pod)| Pod::of(pod).is_ready()) {
            let Some(file) = self.files.get(name) else { continue };
            let Some(id) = file.get("node.id").and_then(|id| id.parse().ok()).map(NodeId) else { continue };
            let known = |pod: &String| file["controller.quorum.bootstrap.servers"].contains(&format!("{pod}."));
            let is_new = !self.brokers.contains_key(&id) && !self.voters.contains_key(&id);
            assert!(!is_new || self.voters.is_empty() || self.voters.values().any(known), "{name} finds no controller");
            let roles = file.get("process.roles").map(String::as_str).unwrap_or_default();
            if roles.contains("broker") {
                self.brokers.insert(id, name.to_owned());
            }
            let rests = self.retired.get_mut(Meta::of(pod).uid()).filter(|passes| 0 < **passes);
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
        self.evacuate();
    }

    /// Returns the brokers that take no new replicas.
    pub fn cordoned(&self) -> BTreeSet<NodeId> {
        let all = self.dynamic.iter().filter(|((_, key), value)| key == "cordoned.log.dirs" && *value == "*");
        all.filter_map(|((broker, _), _)| *broker).collect()
    }

    /// Stands in for the balancer: starts moving replicas from the cordoned brokers to the first others.
    fn evacuate(&mut self) {
        let cordoned = self.cordoned();
        let open: Vec<NodeId> = self.brokers.keys().copied().filter(|id| !cordoned.contains(id)).collect();
        for partition in self.partitions.iter_mut().filter(|one| one.replicas.iter().any(|id| cordoned.contains(id))) {
            let count = partition.replicas.len();
            if count <= open.len() || partition.name.starts_with("__") {
                let (kept, free): (Vec<NodeId>, Vec<_>) =
                    open.iter().copied().partition(|id| partition.replicas.contains(id));
                let added: Vec<NodeId> = free.into_iter().take(count - kept.len()).collect();
                partition.replicas.extend(&added);
                self.moving.insert(partition.name.clone(), [kept, added].concat());
            }
        }
    }
}

/// Returns the directory id with which a controller votes.
fn directory(id: NodeId) -> Uuid {
    Uuid([u8::try_from(id.0).expect("ids are small here") + 1; 16])
}
