//! Automatic rebalances on a cluster in memory, with a fake clock.

mod limits;

use ottla_balance::{Broker, Directory, Partition, Space};
use ottla_model::window::Window;
use ottla_plan::upkeep::{self, Healing, Mode};
use ottla_vocabulary::TopicPartition;
use serde_json::{Value, json};

use super::*;

const MINUTE_MS: i64 = 60_000;
const GIB: u64 = 1 << 30;
const LOST: &str = "c-healing-lost-brokers";
const REMOVE: &str = "c-auto-rebalancing-remove-brokers";
const ADD: &str = "c-auto-rebalancing-add-brokers";
const IMBALANCE: &str = "c-auto-rebalancing-imbalance";
const NONE: [&str; 0] = [];

struct Cluster {
    upkeep: Upkeep,
    world: World,
    rebalances: Vec<KafkaRebalance>,
    memory: Memory,
    /// The state of jobs, of which only the charges are used.
    jobs: crate::Memory,
    events: Vec<String>,
    now: Timestamp,
}

impl Cluster {
    /// Returns a balanced cluster, in which each broker leads four partitions of 1 GiB with two replicas.
    fn new(brokers: i32) -> Cluster {
        let upkeep = Upkeep { cluster: "c".to_owned(), has_been_ready: true, interval_ms: 30_000, ..Upkeep::default() };
        let (world, memory, jobs) = (World::default(), Memory::default(), crate::Memory::default());
        let mut cluster =
            Cluster { upkeep, world, rebalances: Vec::new(), memory, jobs, events: Vec::new(), now: Timestamp(0) };
        (0..brokers).for_each(|id| cluster.add_broker(id));
        (0..4 * brokers)
            .for_each(|index| cluster.add(&format!("t-{index}"), &[index % brokers, (index + 1) % brokers]));
        cluster
    }

    fn add_broker(&mut self, id: i32) {
        let directory = Directory { path: "/data".to_owned(), ..Directory::default() };
        self.world.brokers.push(Broker { directories: vec![directory], ..Broker::new(NodeId(id)) });
        self.upkeep.brokers.insert(NodeId(id), upkeep::Broker { is_ready: true, ..upkeep::Broker::default() });
    }

    fn add(&mut self, name: &str, replicas: &[i32]) {
        let replicas: Vec<NodeId> = replicas.iter().copied().map(NodeId).collect();
        let mut partition = Partition::new(TopicPartition::from_folder(name).unwrap(), &replicas, GIB);
        partition.replicas.iter_mut().for_each(|replica| replica.directory = Some(0));
        self.world.partitions.push(partition);
    }

    fn set_up(&mut self, id: i32, is_up: bool) {
        self.world.brokers[id as usize].is_fenced = !is_up;
        for partition in &mut self.world.partitions {
            partition.replicas.iter_mut().filter(|one| one.broker.0 == id).for_each(|one| one.is_in_sync = is_up);
            partition.leader = partition.replicas.iter().find(|one| one.is_in_sync).map(|one| one.broker);
        }
    }

    fn drain(&mut self, id: i32) {
        self.upkeep.brokers.get_mut(&NodeId(id)).unwrap().is_leaving = true;
        self.upkeep.draining.insert(NodeId(id));
    }

    fn marked(&self) -> World {
        let mut world = self.world.clone();
        mark(&self.upkeep, &self.rebalances, &mut world);
        world
    }

    /// Decides once a minute, and returns the names of the generated resources.
    fn wait(&mut self, minutes: i64) -> Vec<String> {
        for _ in 0..minutes {
            self.now.0 += MINUTE_MS;
            let (world, defaults) = (self.marked(), Request::default());
            let (upkeep, rebalances) = (&self.upkeep, &self.rebalances);
            let outcome = decide(
                &Inputs {
                    upkeep,
                    world: &world,
                    defaults: &defaults,
                    rebalances,
                    rests: &Progress::default(),
                    spent_bytes: self.jobs.spent_bytes(self.now),
                    now: self.now,
                },
                &mut self.memory,
            );
            self.rebalances.retain(|resource| !outcome.delete.iter().any(|name| name == resource.name()));
            self.rebalances.extend(outcome.create);
            self.events.extend(outcome.events.iter().map(|event| format!("{}: {}", event.reason, event.note)));
        }
        self.rebalances.iter().filter(|one| purpose(one).is_some()).map(|one| one.name().to_owned()).collect()
    }

    fn resource(&mut self, name: &str) -> &mut KafkaRebalance {
        self.rebalances.iter_mut().find(|resource| resource.name() == name).unwrap()
    }

    fn set_state(&mut self, name: &str, state: &str) {
        self.resource(name).status = json!({"conditions": [{"type": state, "status": "True"}]}).into();
    }

    /// Carries out a resource, and returns the bytes that it copied.
    fn run(&mut self, name: &str) -> u64 {
        let mut request = Request::default();
        adjust(self.resource(name), &mut request);
        let plan = ottla_balance::plan(&self.marked(), &request).unwrap();
        self.world.complete(&plan.moves);
        self.jobs.jobs.charges.extend(request.bytes_max.map(|_| (self.now.0, plan.report.bytes)));
        self.set_state(name, "Ready");
        plan.report.bytes
    }

    fn restart_operator(&mut self) {
        self.memory = Memory::read(Some(&json!({"data": self.memory.data()})));
    }

    fn held(&self, id: i32) -> u64 {
        count_replicas(&self.world, |other| other.0 == id).0
    }

    fn warnings(&self) -> String {
        self.memory.warnings.join("\n")
    }

    fn status(&self) -> Value {
        let status = json!(self.memory.status);
        json!([status["state"], status["modes"]])
    }
}

#[test]
fn a_healthy_cluster_needs_nothing_and_stores_nothing() {
    let mut cluster = Cluster::new(4);
    cluster.upkeep.evens_leaders = true;
    assert_eq!(cluster.wait(90), NONE);
    assert_eq!((cluster.memory.data(), cluster.events), (Memory::default().data(), Vec::new()));
}

#[test]
fn an_absent_broker_is_given_up_after_an_hour_even_if_the_operator_restarts() {
    let mut cluster = Cluster::new(4);
    cluster.set_up(1, false);
    assert_eq!(cluster.wait(30), NONE);
    cluster.restart_operator();
    assert_eq!(cluster.wait(30), NONE);
    assert_eq!(cluster.wait(1), [LOST]);
    let why = "broker 1 has been down for longer than its grace period";
    assert_eq!(cluster.events, [format!("BrokerLost: {why}: KafkaRebalance {LOST} starts")]);
    assert_eq!(*cluster.resource(LOST).spec.json(), json!({"mode": "remove-brokers", "brokers": [1]}));
    cluster.run(LOST);
    assert_eq!((cluster.wait(1), cluster.held(1)), (Vec::new(), 0));

    // The emptied broker does not make the next loss an outage.
    cluster.set_up(2, false);
    assert_eq!(cluster.wait(61), [LOST]);
    cluster.set_state(LOST, "Rebalancing");
    cluster.set_up(2, true);
    assert_eq!(cluster.wait(1), NONE, "it has returned");
}

#[test]
fn after_a_gap_the_cluster_is_watched_before_anything_is_rebuilt() {
    let mut cluster = Cluster::new(4);
    cluster.set_up(1, false);
    cluster.wait(1);
    cluster.now.0 += 120 * MINUTE_MS;
    assert_eq!(cluster.wait(5), NONE);
    assert_eq!(cluster.wait(1), [LOST]);
}

#[test]
fn a_broker_that_has_lost_its_volume_gets_a_quarter_of_an_hour_to_start_on_a_new_one() {
    let mut cluster = Cluster::new(4);
    cluster.set_up(1, false);
    for (is_lost, minutes) in [(true, 5), (false, 10)] {
        cluster.upkeep.brokers.get_mut(&NodeId(1)).unwrap().is_volume_lost = is_lost;
        assert_eq!(cluster.wait(minutes), NONE);
    }
    assert_eq!(cluster.wait(1), [LOST]);
}

#[test]
fn neither_an_outage_nor_a_restart_by_the_operator_is_a_loss() {
    let mut cluster = Cluster::new(6);
    [1, 4].into_iter().for_each(|id| cluster.set_up(id, false));
    assert_eq!(cluster.wait(180), NONE);
    assert!(cluster.warnings().starts_with("2 of 6 brokers are down"), "{}", cluster.warnings());
    cluster.set_up(4, true);
    assert_eq!(cluster.wait(60), NONE, "the grace period starts when the outage ends");
    assert_eq!(cluster.wait(1), [LOST]);

    let mut cluster = Cluster::new(4);
    (cluster.upkeep.is_rolling, cluster.upkeep.restarting) = (true, [NodeId(1)].into());
    cluster.set_up(1, false);
    cluster.wait(5);
    (cluster.upkeep.is_rolling, cluster.upkeep.restarting) = (false, [].into());
    cluster.restart_operator();
    assert_eq!(cluster.wait(180), NONE);
    assert!(cluster.warnings().starts_with("broker 1 has not come back from its restart"));
}

#[test]
fn a_tenth_of_the_brokers_is_given_up_at_a_time() {
    let mut cluster = Cluster::new(10);
    [1, 5].into_iter().for_each(|id| cluster.set_up(id, false));
    for id in [1, 5] {
        cluster.wait(61);
        assert_eq!(cluster.resource(LOST).spec.json()["brokers"], json!([id]));
        cluster.run(LOST);
    }
}

#[test]
fn what_cannot_be_rebuilt_is_reported_and_stays() {
    let mut cluster = Cluster::new(2);
    cluster.add("single-0", &[1]);
    cluster.set_up(1, false);
    assert_eq!(cluster.wait(90), NONE);
    let warnings = cluster.warnings();
    assert!(
        warnings.contains("no running broker has single-0 in sync") && warnings.contains("no move helps"),
        "{warnings}"
    );
    assert_eq!(cluster.events.len(), 2, "each warning is announced once");
}

#[test]
fn the_replicas_of_a_broker_that_was_forced_out_are_rebuilt() {
    let mut cluster = Cluster::new(4);
    cluster.set_up(3, false);
    cluster.world.brokers.pop();
    cluster.upkeep.brokers.remove(&NodeId(3));
    assert_eq!(cluster.wait(6), [LOST]);
    cluster.run(LOST);
    assert_eq!(cluster.held(3), 0);
}

#[test]
fn a_failed_directory_is_given_up_after_five_minutes() {
    const NAME: &str = "c-healing-failed-directories";
    let mut cluster = Cluster::new(4);
    cluster.set_up(1, false);
    let broker = &mut cluster.world.brokers[1];
    (broker.is_fenced, broker.directories[0].state) = (false, DirectoryState::Offline);
    assert_eq!(cluster.wait(5), NONE);
    assert_eq!(cluster.wait(1), [NAME]);
    assert_eq!((cluster.run(NAME), cluster.held(1)), (8 * GIB, 0));
    assert_eq!(cluster.wait(1), NONE);
}

#[test]
fn a_full_directory_waits_for_its_grace_period_and_a_window_unless_it_is_nearly_out_of_space() {
    const NAME: &str = "c-healing-full-directories";
    let filled = |percent: u64, windows: Vec<Window>| {
        let mut cluster = Cluster::new(4);
        for broker in &mut cluster.world.brokers {
            let free = if broker.id == NodeId(0) { 100 - percent } else { 80 };
            broker.directories[0].space = Some(Space { total_bytes: 20 * GIB, free_bytes: free * GIB / 5 });
        }
        cluster.upkeep.maintenance = windows;
        cluster
    };
    let mut cluster = filled(85, Vec::new());
    assert_eq!(cluster.wait(10), NONE);
    assert_eq!(cluster.wait(1), [NAME]);
    assert!(cluster.run(NAME) <= 3 * GIB, "only what brings it down to 75% moves");
    assert_eq!(cluster.wait(30), NONE);
    assert_eq!(filled(85, vec![Window::never()]).wait(60), NONE);
    assert_eq!(filled(95, vec![Window::never()]).wait(1), [NAME]);
}

#[test]
fn shared_racks_and_uneven_leaders_are_repaired_after_half_an_hour() {
    let mut cluster = Cluster::new(4);
    for (broker, rack) in cluster.world.brokers.iter_mut().zip(["a", "a", "b", "b"]) {
        broker.rack = Some(rack.to_owned());
    }
    assert_eq!(cluster.wait(30), NONE);
    assert_eq!(cluster.wait(1), ["c-healing-racks"]);
    cluster.run("c-healing-racks");
    assert_eq!(cluster.wait(60), NONE);

    let mut cluster = Cluster::new(2);
    (cluster.upkeep.evens_leaders, cluster.upkeep.healing) = (true, Healing::Propose);
    for partition in &mut cluster.world.partitions {
        partition.replicas.sort_by_key(|replica| replica.broker);
    }
    cluster.upkeep.is_rolling = true;
    assert_eq!(cluster.wait(40), NONE);
    cluster.upkeep.is_rolling = false;
    assert_eq!(cluster.wait(4), NONE, "leaders rest after a roll");
    assert_eq!(cluster.wait(1), ["c-healing-leaders"]);
    assert!(cluster.rebalances[0].annotation("strimzi.io/rebalance-auto-approval").is_some());
    assert_eq!(cluster.run("c-healing-leaders"), 0);
}

#[test]
fn one_setting_turns_copying_into_a_proposal_or_healing_off() {
    let mut cluster = Cluster::new(4);
    cluster.set_up(1, false);
    cluster.upkeep.healing = Healing::Off;
    assert_eq!(cluster.wait(90), NONE);
    cluster.upkeep.healing = Healing::Propose;
    assert_eq!(cluster.wait(61), [LOST]);
    assert_eq!(cluster.resource(LOST).annotation("strimzi.io/rebalance-auto-approval"), None);
    cluster.set_state(LOST, "ProposalReady");
    assert_eq!(cluster.wait(90), [LOST]);
    assert!(cluster.warnings().ends_with("waits for the annotation strimzi.io/rebalance=approve"));
    cluster.upkeep.healing = Healing::Automatic;
    cluster.wait(2);
    assert_eq!(cluster.resource(LOST).annotation("strimzi.io/rebalance-auto-approval"), Some("true"));
}

#[test]
fn three_attempts_without_gain_suspend_healing_and_a_stop_holds() {
    let mut cluster = Cluster::new(4);
    cluster.set_up(1, false);
    cluster.wait(61);
    for _ in 0..55 {
        cluster.rebalances.iter_mut().for_each(|one| one.status = json!({"conditions": [{"type": "NotReady"}]}).into());
        cluster.wait(1);
    }
    let attempts = |cluster: &Cluster| cluster.events.iter().filter(|event| event.starts_with("BrokerLost")).count();
    assert_eq!(attempts(&cluster), 3);
    assert!(cluster.warnings().contains("after three such attempts"), "{}", cluster.warnings());
    cluster.wait(10);
    assert_eq!(attempts(&cluster), 4);
    cluster.set_state(LOST, "Stopped");
    assert_eq!((cluster.wait(180), attempts(&cluster)), (vec![LOST.to_owned()], 4));
}

#[test]
fn a_scale_down_needs_no_configuration_and_shrinks_the_internal_topics() {
    let mut cluster = Cluster::new(3);
    cluster.add("__ottla_console_changes-0", &[2, 1, 0]);
    cluster.add("__consumer_offsets-0", &[2, 1, 0]);
    cluster.upkeep.healing = Healing::Off;
    cluster.drain(2);
    assert_eq!(cluster.wait(1), [REMOVE]);
    cluster.run(REMOVE);
    assert_eq!((cluster.wait(1), cluster.held(2)), (Vec::new(), 0));
    assert!(cluster.world.partitions.iter().all(|partition| partition.replicas.len() == 2));
    assert!(!cluster.memory.data().contains_key(upkeep::STATUS_KEY));
}

#[test]
fn scaling_uses_templates_and_reports_as_strimzi_does() {
    let mut cluster = Cluster::new(3);
    cluster.upkeep.modes = [(Mode::AddBrokers, None), (Mode::RemoveBrokers, Some("slow".to_owned()))].into();
    assert_eq!((cluster.wait(1), cluster.status()), (Vec::new(), json!(["Idle", null])));
    cluster.restart_operator();
    cluster.add_broker(3);
    assert_eq!(cluster.wait(1), [ADD]);
    let adding = json!({"mode": "add-brokers", "brokers": [3]});
    assert_eq!(cluster.status(), json!(["RebalanceOnScaleUp", [adding]]));
    assert_eq!(cluster.resource(ADD).metadata.finalizers, None, "it would outlive the operator");

    cluster.drain(2);
    assert_eq!(cluster.wait(1), NONE);
    assert!(cluster.warnings().contains("got slow, which was not found"), "{}", cluster.warnings());
    cluster.rebalances.push(KafkaRebalance::new("", "slow", json!({"mode": "full", "replicationThrottle": 1000})));
    assert_eq!(cluster.wait(1), [REMOVE]);
    assert_eq!(
        *cluster.resource(REMOVE).spec.json(),
        json!({"mode": "remove-brokers", "brokers": [2], "replicationThrottle": 1000})
    );
    assert_eq!(cluster.status(), json!(["RebalanceOnScaleDown", [{"mode": "remove-brokers", "brokers": [2]}, adding]]));

    // The scale-down is taken back, so its broker is filled again.
    cluster.run(REMOVE);
    cluster.upkeep.draining.clear();
    cluster.upkeep.brokers.get_mut(&NodeId(2)).unwrap().is_leaving = false;
    assert_eq!(cluster.wait(1), [ADD]);
    cluster.run(ADD);
    assert_eq!((cluster.wait(1), cluster.status()), (Vec::new(), json!(["Idle", null])));
    assert!(0 < cluster.held(2) && 0 < cluster.held(3));
}

#[test]
fn uneven_load_needs_the_mode_and_a_window_and_has_a_daily_limit() {
    let mut cluster = Cluster::new(3);
    cluster.add_broker(3);
    assert_eq!(cluster.wait(60), NONE);
    cluster.upkeep.modes = [(Mode::Imbalance, None)].into();
    cluster.upkeep.maintenance = vec![Window::read("* * 2-23 * * ?").unwrap()];
    assert_eq!(cluster.wait(59), NONE);
    assert_eq!(cluster.wait(1), [IMBALANCE]);
    assert_eq!(cluster.status(), json!(["RebalanceOnImbalance", [{"mode": "imbalance"}]]));
    assert_eq!(cluster.run(IMBALANCE), GIB, "a twentieth of 24 GiB is one partition");
    // Leaders may still change.
    for _ in 0..3 {
        cluster.now.0 += 6 * 60 * MINUTE_MS;
        if !cluster.wait(7).is_empty() {
            assert_eq!(cluster.run(IMBALANCE), 0);
        }
    }
    cluster.now.0 += 6 * 60 * MINUTE_MS;
    assert_eq!(cluster.wait(7), [IMBALANCE]);
    assert_eq!(cluster.run(IMBALANCE), GIB);
}

#[test]
fn a_broker_is_not_given_up_while_its_rebalance_is_unapproved_or_stopped() {
    let mut cluster = Cluster::new(4);
    cluster.set_up(1, false);
    cluster.upkeep.healing = Healing::Propose;
    cluster.wait(61);
    for (state, is_lost) in [("ProposalReady", false), ("Rebalancing", true), ("Stopped", false)] {
        cluster.set_state(LOST, state);
        assert_eq!(cluster.marked().brokers[1].state == BrokerState::Lost, is_lost, "{state}");
    }
}

#[test]
fn a_stop_outlasts_a_closed_window_and_a_broker_that_is_down() {
    let mut cluster = Cluster::new(3);
    cluster.add_broker(3);
    cluster.upkeep.modes = [(Mode::Imbalance, None)].into();
    assert_eq!(cluster.wait(31), [IMBALANCE]);
    cluster.set_state(IMBALANCE, "Stopped");
    cluster.upkeep.maintenance = vec![Window::never()];
    assert_eq!(cluster.wait(1), [IMBALANCE]);
    cluster.set_up(0, false);
    assert_eq!((cluster.wait(1), cluster.status()), (vec![IMBALANCE.to_owned()], json!(["Idle", null])));

    let mut cluster = Cluster::new(6);
    cluster.set_up(1, false);
    cluster.wait(61);
    cluster.set_state(LOST, "Stopped");
    cluster.set_up(4, false);
    assert_eq!(cluster.wait(10), [LOST]);
    [1, 4].into_iter().for_each(|id| cluster.set_up(id, true));
    assert_eq!(cluster.wait(1), NONE, "its broker is back");
}

#[test]
fn internal_topics_keep_their_replicas_if_new_brokers_arrive_during_a_scale_down() {
    let mut cluster = Cluster::new(3);
    cluster.add("__consumer_offsets-0", &[2, 1, 0]);
    cluster.drain(2);
    assert_eq!(cluster.wait(1), [REMOVE]);
    cluster.set_state(REMOVE, "Rebalancing");
    cluster.add_broker(3);
    assert_eq!(cluster.wait(2), [REMOVE]);
    cluster.run(REMOVE);
    assert_eq!((cluster.world.partitions.last().unwrap().replicas.len(), cluster.held(2)), (3, 0));
}

#[test]
fn a_deleted_resource_that_a_foreign_finalizer_keeps_is_reported_and_holds_up_nothing_else() {
    let hold = |resource: &mut KafkaRebalance| {
        resource.metadata.deletion_timestamp = serde_json::from_value(json!("2027-01-01T00:00:00Z")).unwrap();
        resource.metadata.finalizers = Some(vec!["example.com/backup".to_owned()]);
        resource.status = json!({"conditions": [{"type": "Rebalancing"}]}).into();
    };
    let mut cluster = Cluster::new(3);
    cluster.drain(2);
    cluster.wait(1);
    hold(cluster.resource(REMOVE));
    assert_eq!(cluster.wait(1), [REMOVE], "it is not deleted again in every pass");
    assert!(cluster.warnings().contains("the finalizer example.com/backup keeps"), "{}", cluster.warnings());

    let mut cluster = Cluster::new(3);
    cluster.add_broker(3);
    cluster.upkeep.modes = [(Mode::Imbalance, None)].into();
    cluster.rebalances.push(KafkaRebalance::new("", "mine", json!({})));
    hold(cluster.resource("mine"));
    assert_eq!(cluster.wait(31), [IMBALANCE]);
}
