//! A model of the shell, the API server and the brokers.

use std::collections::BTreeMap;

use ottla_balance::{Broker, Partition, Replica, ReplicaState, Signals, Step, World};
use ottla_crds::raw::{Kafka, KafkaRebalance};
use ottla_model::names;
use ottla_plan::{Settings, plan_kafka};
use ottla_vocabulary::{NodeId, Timestamp, TopicPartition};
use serde_json::{Value, json};

use crate::{ANNOTATION, Cluster, Inputs, Memory, Observed, State, plan_pass, render_config_map};

pub(super) struct Rig {
    pub(super) cluster: Cluster,
    pub(super) world: World,
    pub(super) resources: Vec<KafkaRebalance>,
    pub(super) memory: Memory,
    /// The ConfigMap of the balancer.
    pub(super) stored: Value,
    /// The reasons of all events.
    pub(super) events: Vec<&'static str>,
    /// The number of moves that were started.
    pub(super) started: usize,
    pub(super) is_reachable: bool,
    pub(super) restarts_after_each_pass: bool,
    config_maps: BTreeMap<String, Value>,
    pub(super) now: Timestamp,
}

/// Plans for a Kafka resource with three brokers that have two volumes each.
pub(super) fn plan_with(cruise_control: Value) -> (Cluster, ottla_plan::Plan) {
    let volume = |id| json!({"id": id, "type": "persistent-claim", "size": "1Gi"});
    let listener = json!({"name": "plain", "port": 9092, "type": "internal", "tls": false});
    let storage = json!({"type": "jbod", "volumes": [volume(0), volume(1)]});
    let part = json!({"replicas": 3, "listeners": [listener], "storage": storage, "resources": {"limits": {"cpu": 2}}});
    let mut kafka = Kafka::new("n", "c", json!({"kafka": part}));
    kafka.spec.json_mut()["cruiseControl"] = cruise_control;
    let objects = ottla_plan::World::default();
    let plan = plan_kafka(&kafka, &[], &objects, &Settings::default(), Timestamp(0));
    (Cluster::of(&kafka, &plan, &objects), plan)
}

impl Rig {
    /// Returns three brokers, of which the first has all 12 partitions, of 1 GiB each.
    pub(super) fn skewed() -> Rig {
        let partition = |index| {
            Partition::new(TopicPartition::from_folder(&format!("flights-{index}")).unwrap(), &[NodeId(0)], 1 << 30)
        };
        let brokers = (0..3).map(|id| Broker::new(NodeId(id))).collect();
        Rig {
            cluster: plan_with(json!({})).0,
            world: World { brokers, partitions: (0..12).map(partition).collect() },
            resources: Vec::new(),
            memory: Memory::default(),
            stored: Value::Null,
            events: Vec::new(),
            started: 0,
            is_reachable: true,
            restarts_after_each_pass: false,
            config_maps: BTreeMap::new(),
            now: Timestamp(1_800_000_000_000),
        }
    }

    /// Returns the same cluster while the first batch of the approved rebalance `r` is in flight.
    pub(super) fn moving_replicas() -> Rig {
        let mut rig = Rig::skewed();
        rig.create("r", json!({}));
        rig.settle("r");
        rig.annotate("r", ANNOTATION, "approve");
        assert_eq!((rig.settle("r").as_str(), rig.moving()), ("Rebalancing Moving", 5));
        rig
    }

    pub(super) fn create(&mut self, name: &str, spec: Value) {
        let mut resource = KafkaRebalance::new("n", name, spec);
        resource.metadata.labels = Some([(names::CLUSTER.to_owned(), "c".to_owned())].into());
        (resource.metadata.uid, resource.metadata.generation) = (Some(name.to_owned()), Some(1));
        self.resources.push(resource);
    }

    pub(super) fn resource(&mut self, name: &str) -> &mut KafkaRebalance {
        self.resources.iter_mut().find(|resource| resource.name() == name).unwrap()
    }

    pub(super) fn change(&mut self, name: &str, spec: Value) {
        let resource = self.resource(name);
        resource.spec = spec.into();
        resource.metadata.generation = resource.metadata.generation.map(|last| last + 1);
    }

    pub(super) fn annotate(&mut self, name: &str, key: &str, value: &str) {
        self.resource(name).metadata.annotations.get_or_insert_default().insert(key.to_owned(), value.to_owned());
    }

    /// Runs one pass, a second after the last, and carries it out.
    pub(super) fn pass(&mut self) {
        self.now.0 += 1000;
        let observed = Observed { world: &self.world, signals: Signals::default() };
        let observed = self.is_reachable.then_some(observed).ok_or_else(|| "nobody answers".to_owned());
        let inputs = Inputs { cluster: &self.cluster, rebalances: &self.resources, observed, now: self.now };
        let pass = plan_pass(&inputs, &mut self.memory);
        if pass.stores_memory {
            self.stored = json!({"data": self.memory.data()});
        }
        pass.step.iter().for_each(|(step, _)| self.apply(step));
        for update in pass.updates {
            let resource = self.resource(&update.name).clone();
            if let Some(changes) = &update.config_map {
                let rendered =
                    render_config_map(&resource, &update.name, self.config_maps.get(&update.name), changes).unwrap();
                self.config_maps.insert(update.name.clone(), rendered.body);
            }
            let resource = self.resource(&update.name);
            resource.status = update.status.into();
            resource
                .metadata
                .annotations
                .iter_mut()
                .for_each(|all| all.retain(|key, _| !update.answered.contains_key(key)));
            self.events.extend(update.events.iter().map(|event| event.reason));
        }
        self.events.extend(pass.events.iter().map(|event| event.reason));
        if self.restarts_after_each_pass {
            self.memory = Memory::read(Some(&self.stored));
        }
    }

    fn apply(&mut self, step: &Step) {
        let place =
            |world: &World, name: &TopicPartition| world.partitions.iter().position(|one| one.name == *name).unwrap();
        for cancel in &step.cancel {
            let place = place(&self.world, &cancel.partition);
            self.end_move(place, ReplicaState::Adding);
        }
        for one in &step.start {
            self.started += 1;
            self.start_move(place(&self.world, &one.partition), &one.to);
        }
    }

    pub(super) fn start_move(&mut self, place: usize, to: &[NodeId]) {
        let partition = &mut self.world.partitions[place];
        assert!(!partition.is_moving(), "{} is moved twice", partition.name);
        let added = |id: &NodeId| Replica { is_in_sync: false, state: ReplicaState::Adding, ..Replica::new(*id, 0) };
        let target = to.iter().map(|id| partition.replica(*id).copied().unwrap_or_else(|| added(id)));
        let removed = partition.replicas.iter().filter(|replica| !to.contains(&replica.broker));
        let replicas = target.chain(removed.map(|old| Replica { state: ReplicaState::Removing, ..*old })).collect();
        partition.replicas = replicas;
    }

    /// Ends the move of a partition by dropping the replicas in one state.
    fn end_move(&mut self, place: usize, dropped: ReplicaState) {
        let partition = &mut self.world.partitions[place];
        let kept: Vec<NodeId> =
            partition.replicas.iter().filter(|one| one.state != dropped).map(|one| one.broker).collect();
        *partition = Partition::new(partition.name.clone(), &kept, partition.bytes());
    }

    pub(super) fn finish_moves(&mut self) {
        (0..self.world.partitions.len()).for_each(|place| self.end_move(place, ReplicaState::Removing));
    }

    /// Runs a few passes in which no move finishes, and returns the state of a resource.
    pub(super) fn settle(&mut self, name: &str) -> String {
        (0..5).for_each(|_| self.pass());
        self.state(name)
    }

    /// Runs enough passes to finish any job, and returns the state of a resource.
    pub(super) fn run(&mut self, name: &str) -> String {
        for _ in 0..40 {
            self.pass();
            self.finish_moves();
        }
        self.state(name)
    }

    pub(super) fn wait_minutes(&mut self, minutes: i64) {
        for _ in 0..6 * minutes {
            self.now.0 += 9_000;
            self.pass();
        }
    }

    pub(super) fn status(&self, name: &str) -> Value {
        self.resources.iter().find(|resource| resource.name() == name).unwrap().status.json().clone()
    }

    /// Returns the state and its reason, and then the reasons of the warnings.
    pub(super) fn state(&self, name: &str) -> String {
        let Some(resource) = self.resources.iter().find(|resource| resource.name() == name) else {
            return "gone".into();
        };
        let conditions = own_conditions(resource.status.json());
        assert!(State::of(resource).is_some() && conditions[1..].iter().all(|other| other["type"] == "Warning"));
        let reasons: Vec<&str> = conditions.iter().map(|one| one["reason"].as_str().unwrap_or_default()).collect();
        format!("{} {}", conditions[0]["type"].as_str().unwrap(), reasons.join(", ")).trim().replace(" ,", ",")
    }

    /// Returns the messages of all conditions.
    pub(super) fn message(&self, name: &str) -> String {
        let status = self.status(name);
        let conditions = own_conditions(&status).iter();
        conditions.filter_map(|condition| condition["message"].as_str()).collect::<Vec<_>>().join(" | ")
    }

    pub(super) fn annotation(&self, name: &str) -> Option<&str> {
        self.resources.iter().find(|resource| resource.name() == name)?.annotation(ANNOTATION)
    }

    pub(super) fn entry(&self, name: &str, key: &str) -> Option<String> {
        self.config_maps[name]["data"][key].as_str().map(str::to_owned)
    }

    pub(super) fn moving(&self) -> usize {
        self.world.partitions.iter().filter(|partition| partition.is_moving()).count()
    }

    /// Returns the number of replicas on each broker.
    pub(super) fn replicas(&self) -> Vec<usize> {
        let count = |id| self.world.partitions.iter().filter(|partition| partition.replica(id).is_some()).count();
        self.world.brokers.iter().map(|broker| count(broker.id)).collect()
    }
}

/// Returns the state and the warnings. Checks that the condition for kstatus follows them in the states that need one.
fn own_conditions(status: &Value) -> &[Value] {
    let all = status["conditions"].as_array().unwrap();
    let expected = match all[0]["type"].as_str().unwrap() {
        "PendingProposal" | "Rebalancing" => "Reconciling",
        "NotReady" => "Stalled",
        _ => return all,
    };
    let (last, own) = all.split_last().unwrap();
    assert_eq!(last["type"], expected, "{status}");
    own
}
