//! The life of KafkaRebalances, on a model of an API server and of brokers whose moves finish when the test says so.

mod bad_input;
mod emptied;
mod leaves;
mod rig;

use ottla_balance::ReplicaState;
use ottla_model::names;
use ottla_vocabulary::NodeId;
use serde_json::{Value, json};

use self::rig::Rig;
use crate::{ANNOTATION, AUTO_APPROVAL, TEMPLATE};

#[test]
fn a_proposal_moves_nothing_until_it_is_approved() {
    let mut rig = Rig::skewed();
    rig.create("r", json!({}));
    assert_eq!(rig.settle("r"), "ProposalReady");
    let (status, result) = (rig.status("r"), &rig.status("r")["optimizationResult"]);
    assert_eq!((&result["numReplicaMovements"], &result["dataToMoveMB"]), (&json!(8), &json!(8 * 1024)));
    assert_eq!(status["progress"]["rebalanceProgressConfigMap"], "r");
    let load: Value = serde_json::from_str(&rig.entry("r", "brokerLoad.json").unwrap()).unwrap();
    assert_eq!(load["0"]["replicas"], json!({"before": 12, "after": 4, "diff": -8}));
    assert_eq!(rig.entry("r", "moves.txt").unwrap().matches("because").count(), 8);
    assert_eq!(rig.entry("r", "completedByteMovementPercentage").unwrap(), "0");
    rig.wait_minutes(10);
    assert_eq!((rig.status("r"), rig.moving()), (status, 0));

    rig.annotate("r", ANNOTATION, "approve");
    assert_eq!(rig.settle("r"), "Rebalancing Moving");
    assert_eq!((rig.annotation("r"), rig.moving()), (None, 5));
    rig.finish_moves();
    rig.wait_minutes(1);
    assert_eq!(rig.entry("r", "completedByteMovementPercentage").unwrap(), "62");
    assert_eq!(rig.entry("r", "estimatedTimeToCompletionInMinutes").unwrap(), "1");
    assert_eq!(rig.run("r"), "Ready");
    assert_eq!(rig.replicas(), [4, 4, 4]);
    assert_eq!(rig.entry("r", "completedByteMovementPercentage").unwrap(), "100");
    assert_eq!((rig.entry("r", "executorState.json"), rig.status("r").get("sessionId")), (None, None));
    assert_eq!(rig.events, ["ProposalReady", "Rebalancing", "Ready"]);
}

#[test]
fn each_state_obeys_the_annotations_that_it_obeys_in_strimzi() {
    // The state before; then the state after approve, stop and refresh. `!` marks an annotation that stays.
    for (before, after) in [
        ("PendingProposal", ["ProposalReady!", "Stopped", "ProposalReady"]),
        ("ProposalReady", ["Rebalancing", "ProposalReady!", "ProposalReady"]),
        ("Rebalancing", ["Rebalancing", "Stopped", "ProposalReady"]),
        ("Ready", ["Ready!", "Ready!", "ProposalReady"]),
        ("Stopped", ["Stopped!", "Stopped", "ProposalReady"]),
        ("NotReady", ["NotReady!", "NotReady!", "ProposalReady"]),
    ] {
        for (annotation, expected) in ["approve", "stop", "refresh"].into_iter().zip(after) {
            let mut rig = Rig::skewed();
            rig.create("r", json!({}));
            rig.settle("r");
            rig.resource("r").status.json_mut()["conditions"] = json!([{"type": before, "status": "True"}]);
            rig.annotate("r", ANNOTATION, annotation);
            rig.pass();
            let state = rig.state("r");
            let stays = if rig.annotation("r").is_some() { "!" } else { "" };
            assert_eq!(
                format!("{}{stays}", state.split([' ', ',']).next().unwrap()),
                expected,
                "{before} {annotation}"
            );
            assert_eq!(state.contains("InvalidAnnotation"), expected == format!("{before}!"), "{before} {annotation}");
        }
    }
}

#[test]
fn an_automatic_approval_shows_the_proposal_first() {
    let mut rig = Rig::skewed();
    rig.create("r", json!({}));
    rig.annotate("r", AUTO_APPROVAL, "true");
    assert_eq!(rig.run("r"), "Ready");
    assert_eq!(rig.events, ["ProposalReady", "Rebalancing", "Ready"]);
}

#[test]
fn a_changed_spec_withdraws_an_approval() {
    let mut rig = Rig::skewed();
    rig.create("r", json!({"mode": "add-brokers", "brokers": [1]}));
    rig.settle("r");
    rig.annotate("r", ANNOTATION, "approve");
    rig.change("r", json!({"mode": "remove-brokers", "brokers": [0]}));
    assert_eq!(rig.settle("r"), "ProposalReady");
    assert_eq!((rig.annotation("r"), rig.moving()), (None, 0));
}

#[test]
fn an_approval_does_not_hold_for_another_cluster() {
    for is_running in [false, true] {
        let mut rig = Rig::skewed();
        rig.create("r", json!({}));
        rig.settle("r");
        rig.annotate("r", ANNOTATION, "approve");
        if is_running {
            rig.pass();
        }
        rig.cluster.owner.uid = "another".to_owned();
        assert_eq!(rig.settle("r"), "ProposalReady");
        assert_eq!((rig.annotation("r"), rig.started), (None, 0));
    }
}

#[test]
fn moves_end_before_a_rebalance_is_stopped_changed_paused_or_forgotten() {
    type Interruption = fn(&mut Rig);
    let cases: [(Interruption, &str); 6] = [
        (|rig| rig.annotate("r", ANNOTATION, "stop"), "Stopped"),
        (|rig| rig.annotate("r", ANNOTATION, "refresh"), "ProposalReady"),
        (|rig| rig.change("r", json!({"replicationThrottle": 5})), "ProposalReady"),
        (|rig| rig.annotate("r", names::PAUSE, "true"), "ReconciliationPaused"),
        (|rig| rig.cluster.balancing.is_enabled = false, "NotReady InvalidResourceException"),
        (|rig| rig.resources.clear(), "gone"),
    ];
    for ((interrupt, expected), restarts) in cases.into_iter().flat_map(|case| [(case, false), (case, true)]) {
        let mut rig = Rig::moving_replicas();
        rig.restarts_after_each_pass = restarts;
        interrupt(&mut rig);
        rig.pass();
        assert_eq!(rig.moving(), 0, "{expected}");
        assert!(!["Stopped", "ProposalReady"].contains(&rig.state("r").as_str()), "no end is seen yet");
        assert_eq!(rig.run("r"), expected);
        assert_eq!((rig.replicas(), rig.memory.has_job(), rig.annotation("r")), (vec![12, 0, 0], false, None));
    }
}

#[test]
fn a_rebalance_survives_a_restart_after_every_pass() {
    let mut rig = Rig::moving_replicas();
    rig.restarts_after_each_pass = true;
    assert_eq!(rig.run("r"), "Ready");
    assert_eq!((rig.replicas(), rig.started), (vec![4, 4, 4], 8));
}

#[test]
fn a_second_rebalance_waits_for_the_first() {
    let mut rig = Rig::moving_replicas();
    rig.create("a", json!({"mode": "remove-brokers", "brokers": [2]}));
    rig.annotate("a", AUTO_APPROVAL, "true");
    assert_eq!(rig.settle("a"), "Rebalancing Queued");
    assert_eq!(rig.message("a"), "waiting, because KafkaRebalance r is in progress");
    assert_eq!(rig.run("a"), "Ready");
    assert_eq!((rig.state("r"), rig.replicas()), ("Ready".to_owned(), vec![6, 6, 0]));
}

#[test]
fn a_rebalance_yields_to_a_scale_down_and_goes_on_afterwards() {
    let mut rig = Rig::moving_replicas();
    let generated = "c-auto-rebalancing-remove-brokers";
    rig.create(generated, json!({"mode": "remove-brokers", "brokers": [0]}));
    rig.annotate(generated, "ottla.io/purpose", "remove-brokers");
    rig.annotate(generated, "ottla.io/order", r#"{"brokers": [0]}"#);
    rig.annotate(generated, AUTO_APPROVAL, "true");
    rig.wait_minutes(1);
    assert_eq!([rig.state("r"), rig.state(generated)], ["Rebalancing Queued", "Rebalancing Moving"]);
    assert_eq!(rig.run("r"), "Ready");
    assert_eq!(rig.state(generated), "Ready");
}

#[test]
fn more_data_than_was_approved_needs_another_approval() {
    let mut rig = Rig::skewed();
    rig.create("r", json!({"mode": "remove-brokers", "brokers": [0]}));
    rig.settle("r");
    let session = rig.status("r")["sessionId"].clone();
    rig.world.partitions.iter_mut().for_each(|partition| partition.replicas[0].bytes *= 2);
    rig.annotate("r", ANNOTATION, "approve");
    assert_eq!(rig.run("r"), "ProposalReady");
    assert!(rig.message("r").contains("the rest exceeds what was approved"), "{}", rig.message("r"));
    assert_eq!(rig.replicas()[0], 6);
    assert_ne!(rig.status("r")["sessionId"], session);
}

#[test]
fn a_roll_or_an_outage_delays_a_rebalance_and_needs_no_new_approval() {
    type Switch = fn(&mut Rig, bool);
    let cases: [(Switch, &str); 3] = [
        (|rig, on| rig.cluster.upkeep.iter_mut().for_each(|upkeep| upkeep.is_rolling = on), "Roll"),
        (|rig, on| rig.is_reachable = !on, "ClusterUnavailable"),
        (|rig, on| rig.cluster.upkeep = Rig::skewed().cluster.upkeep.filter(|_| !on), "ClusterUnavailable"),
    ];
    for (switch, reason) in cases {
        let mut rig = Rig::moving_replicas();
        switch(&mut rig, true);
        rig.finish_moves();
        rig.wait_minutes(10);
        assert_eq!((rig.state("r"), rig.moving()), (format!("Rebalancing {reason}"), 0));
        assert_eq!(rig.memory.gauges.waiting.unwrap().replace('_', ""), reason.to_lowercase());
        switch(&mut rig, false);
        assert_eq!(rig.run("r"), "Ready");
    }
}

#[test]
fn the_moves_of_others_are_reported_and_never_cancelled() {
    let mut rig = Rig::skewed();
    rig.start_move(0, &[NodeId(1)]);
    rig.create("r", json!({}));
    rig.annotate("r", AUTO_APPROVAL, "true");
    assert_eq!(rig.settle("r"), "Rebalancing Moving, ForeignMoves");
    rig.annotate("r", ANNOTATION, "stop");
    rig.wait_minutes(1);
    assert_eq!((rig.state("r").as_str(), rig.moving()), ("Stopped", 1));
    assert_eq!(rig.world.partitions[0].replica(NodeId(1)).unwrap().state, ReplicaState::Adding);
}

#[test]
fn moves_to_a_broker_that_disappears_are_cancelled() {
    let mut rig = Rig::skewed();
    rig.create("r", json!({"mode": "add-brokers", "brokers": [2]}));
    rig.annotate("r", AUTO_APPROVAL, "true");
    rig.settle("r");
    rig.world.brokers[2].is_fenced = true;
    assert!(rig.settle("r").ends_with(", BrokerDown"), "{}", rig.state("r"));
    rig.wait_minutes(10);
    assert_eq!((rig.state("r").as_str(), rig.moving()), ("Rebalancing BrokerDown, BrokerDown, MovesFailed", 0));
    assert!(rig.events.contains(&"MoveFailed"));
    rig.wait_minutes(125);
    assert_eq!((rig.state("r").as_str(), rig.replicas()), ("NotReady RebalanceFailed", vec![12, 0, 0]));
}

#[test]
fn excluded_topics_stay_and_a_template_never_runs() {
    let mut rig = Rig::skewed();
    rig.create("t", json!({}));
    rig.annotate("t", TEMPLATE, "true");
    rig.annotate("t", AUTO_APPROVAL, "true");
    rig.create("r", json!({"excludedTopics": "fli.*"}));
    rig.annotate("r", AUTO_APPROVAL, "true");
    assert_eq!(rig.run("r"), "Ready");
    assert_eq!(rig.status("r")["optimizationResult"]["excludedTopics"], json!(["flights"]));
    assert_eq!((rig.status("t"), rig.started), (Value::Null, 0));
}

#[test]
fn excluded_topics_may_use_lookaround() {
    for (pattern, excluded) in [("^(?!keep-).*", json!(["flights"])), ("^(?!fli).*", json!([]))] {
        let mut rig = Rig::skewed();
        rig.create("r", json!({"excludedTopics": pattern}));
        assert_eq!(rig.settle("r"), "ProposalReady");
        assert_eq!(rig.status("r")["optimizationResult"]["excludedTopics"], excluded);
    }
}

#[test]
fn an_automatic_rebalance_is_charged_what_it_has_copied_for_a_day() {
    const NAME: &str = "c-auto-rebalancing-imbalance";
    let mut rig = Rig::skewed();
    rig.restarts_after_each_pass = true;
    rig.create(NAME, json!({}));
    rig.annotate(NAME, "ottla.io/purpose", "imbalance");
    rig.annotate(NAME, "ottla.io/order", &json!({"bytesMax": 100u64 << 30}).to_string());
    rig.annotate(NAME, AUTO_APPROVAL, "true");
    assert_eq!((rig.settle(NAME).as_str(), rig.memory.spent_bytes(rig.now)), ("Rebalancing Moving", 5 << 30));
    rig.finish_moves();
    rig.resources.clear();
    rig.create("mine", json!({}));
    rig.annotate("mine", AUTO_APPROVAL, "true");
    assert_eq!((rig.run("mine").as_str(), rig.memory.spent_bytes(rig.now)), ("Ready", 5 << 30));
    rig.now.0 += 24 * 3_600_000;
    assert_eq!(rig.memory.spent_bytes(rig.now), 0);
}

#[test]
fn a_cluster_that_stays_skewed_says_so_until_it_is_balanced() {
    let mut rig = Rig::skewed();
    rig.wait_minutes(29);
    assert!(rig.memory.gauges.balance.as_ref().is_some_and(|balance| balance.is_skewed));
    assert_eq!(rig.stored, Value::Null, "an idle balancer writes nothing");
    rig.wait_minutes(2);
    let warning = rig.stored["data"]["skew.txt"].as_str().unwrap().to_owned();
    assert!(warning.contains("broker 0 has 300%") && warning.contains("create a KafkaRebalance"), "{warning}");
    rig.restarts_after_each_pass = true;
    rig.wait_minutes(1);
    assert_eq!((rig.stored["data"]["skew.txt"].as_str(), &rig.events[..]), (Some(&*warning), &["UnevenLoad"][..]));
    rig.create("r", json!({}));
    rig.annotate("r", AUTO_APPROVAL, "true");
    rig.run("r");
    assert_eq!(rig.stored["data"].get("skew.txt"), None);
}

#[test]
fn a_skew_that_no_move_can_improve_is_not_reported() {
    let mut rig = Rig::skewed();
    rig.cluster.balancing.excluded = ottla_plan::settings::KeyPattern::read(".*").unwrap();
    rig.wait_minutes(61);
    assert_eq!(rig.stored, Value::Null);
}

#[test]
fn a_status_that_cannot_be_written_does_not_renew_the_approved_budget() {
    let mut rig = Rig::skewed();
    rig.create("r", json!({"mode": "remove-brokers", "brokers": [0]}));
    rig.settle("r");
    rig.world.partitions.iter_mut().for_each(|partition| partition.replicas[0].bytes *= 2);
    rig.annotate("r", ANNOTATION, "approve");
    rig.pass();
    let approved = rig.status("r");
    rig.restarts_after_each_pass = true;
    for _ in 0..40 {
        rig.pass();
        rig.finish_moves();
        rig.resource("r").status = approved.clone().into();
    }
    assert_eq!(rig.replicas()[0], 6);
}

#[test]
fn a_long_roll_or_pause_does_not_use_up_the_time_for_waiting() {
    let mut rig = Rig::moving_replicas();
    let mut upkeep = rig.cluster.upkeep.take().unwrap();
    rig.finish_moves();
    rig.wait_minutes(130);
    upkeep.is_rolling = true;
    rig.cluster.upkeep = Some(upkeep);
    rig.wait_minutes(130);
    assert_eq!(rig.state("r"), "Rebalancing Roll");
    rig.cluster.upkeep.as_mut().unwrap().is_rolling = false;
    assert_eq!(rig.run("r"), "Ready");
}

#[test]
fn no_batch_starts_while_a_restart_waits_for_one_of_its_moves() {
    let mut rig = Rig::moving_replicas();
    let place = rig.world.partitions.iter().position(|partition| partition.is_moving()).unwrap();
    rig.cluster.upkeep.as_mut().unwrap().awaited_partition = Some(rig.world.partitions[place].name.to_string());
    assert_eq!(rig.settle("r"), "Rebalancing Roll");
    assert_eq!((rig.run("r").as_str(), rig.started), ("Rebalancing Roll", 5));

    // A restart that waits for a repair holds nothing up.
    let lagging = ottla_balance::Replica { is_in_sync: false, ..ottla_balance::Replica::new(NodeId(0), 0) };
    rig.world.partitions[place].replicas.push(lagging);
    rig.pass();
    assert!(5 < rig.started, "{}", rig.message("r"));
}

#[test]
fn hibernation_does_not_make_moves_look_stuck() {
    let mut rig = Rig::moving_replicas();
    let upkeep = rig.cluster.upkeep.take();
    (rig.is_reachable, rig.restarts_after_each_pass) = (false, true);
    rig.wait_minutes(130);
    (rig.cluster.upkeep, rig.is_reachable) = (upkeep, true);
    rig.settle("r");
    assert!(!rig.events.contains(&"MoveFailed"), "{:?}", rig.events);
    assert_eq!((rig.started, rig.moving()), (5, 5));
    assert_eq!(rig.run("r"), "Ready");
}

#[test]
fn the_proposal_of_a_generated_rebalance_leaves_out_the_partitions_that_rest() {
    const GENERATED: &str = "c-auto-rebalancing-imbalance";
    let mut rig = Rig::moving_replicas();
    assert_eq!(rig.run("r"), "Ready");
    // Only the partitions that have just moved are left, all on one broker.
    rig.world.partitions.retain(|partition| partition.replica(NodeId(1)).is_some());
    rig.create(GENERATED, json!({}));
    rig.annotate(GENERATED, "ottla.io/purpose", "imbalance");
    rig.create("own", json!({}));
    rig.settle("own");
    let moves = |name| rig.status(name)["optimizationResult"]["numReplicaMovements"].clone();
    assert_eq!([GENERATED, "own"].map(moves), [json!(0), json!(2)]);
}
