//! Runs the scenarios in `scenarios/*.txt`: commands to a controller, whose records and replies form a golden
//! transcript. They specify the decisions, so a changed line is a changed behaviour.
//!
//! After every command it checks that replaying the log gives the in-memory state, that every record survives encoding,
//! and that the image survives a snapshot.

use crate::controller::{self, Controller};

#[test]
fn a_broker_gets_its_leaderships_back_only_when_clients_have_had_time_to_find_it() {
    let mut controller = Controller::new();
    let restart = "activate, register 1, heartbeat 1, register 2, heartbeat 2, create-topic t assign=1+2, after 60000ms, \
                   heartbeat 2, fence-stale, register 1 life=2, heartbeat 1, in-sync t-0 isr=1+2";
    restart.split(", ").for_each(|command| drop(controller.perform(command)));
    for (pause, leader) in [("after 34999ms", 2), ("after 1ms", 1)] {
        [pause, "heartbeat 1", "heartbeat 2", "balance"].iter().for_each(|command| drop(controller.perform(command)));
        assert_eq!(controller.partition("t").leader.map(|id| id.0), Some(leader));
    }
}

/// Random reassignments, interleaved with random ISR changes.
#[test]
fn reassignments_end_with_the_wanted_replicas_whatever_came_between() {
    for seed in 0..30 {
        let mut controller = Controller::new();
        let mut dice = seed;
        let mut below = |bound: u64| {
            dice = controller::next(&mut dice) % 1_000_003;
            dice % bound
        };
        controller.perform("activate");
        for broker in 1..=5 {
            controller.perform(&format!("register {broker}"));
            controller.perform(&format!("heartbeat {broker}"));
        }
        controller.perform("create-topic t assign=1+2+3");
        let mut original = controller.partition("t").replicas.clone();
        for _ in 0..40 {
            let before = controller.partition("t");
            let mut may_be_in_sync = before.isr.clone();
            match below(4) {
                0 => drop(controller.perform("reassign t-0")),
                1 => {
                    let first = below(5);
                    let target = (0..=below(4)).map(|next| (1 + (first + next) % 5).to_string());
                    controller.perform(&format!("reassign t-0 to={}", target.collect::<Vec<_>>().join("+")));
                }
                _ => {
                    let in_sync = before.replicas.iter().filter(|one| Some(**one) == before.leader || below(2) == 0);
                    may_be_in_sync = in_sync.copied().collect();
                    let in_sync: Vec<String> = may_be_in_sync.iter().map(|one| one.0.to_string()).collect();
                    controller.perform(&format!("in-sync t-0 isr={}", in_sync.join("+")));
                }
            }
            let now = controller.partition("t");
            let leader = now.leader.expect("all brokers live");
            assert!(now.isr.contains(&leader), "seed {seed}: {now:?}");
            let named = now.isr.iter().chain(&now.adding).chain(&now.removing);
            assert!(named.into_iter().all(|one| now.replicas.contains(one)), "seed {seed}: {now:?}");
            let all_were = now.isr.iter().all(|one| may_be_in_sync.contains(one));
            assert!(all_were, "seed {seed}: {before:?} became {now:?}");
            if now.is_reassigning() {
                let sorted = |mut nodes: Vec<_>| {
                    nodes.sort();
                    nodes
                };
                assert_eq!(sorted(now.original_replicas()), sorted(original.clone()), "seed {seed}");
            } else {
                original = now.replicas.clone();
            }
        }
        let last = controller.partition("t");
        let all: Vec<String> = last.replicas.iter().map(|one| one.0.to_string()).collect();
        controller.perform(&format!("in-sync t-0 isr={}", all.join("+")));
        assert!(!controller.partition("t").is_reassigning(), "seed {seed}: {last:?} is never complete");
    }
}

#[test]
fn scenarios() {
    insta::glob!("scenarios/*.txt", |path| {
        let script = std::fs::read_to_string(path).expect("a scenario is readable");
        let mut controller = Controller::new();
        let mut transcript = String::new();
        for line in script.lines() {
            transcript.push_str(line);
            transcript.push('\n');
            if line.trim().is_empty() || line.starts_with('#') {
                continue;
            }
            for answer in controller.perform(line) {
                transcript.push_str(&format!("    {answer}\n"));
            }
        }
        insta::with_settings!({ omit_expression => true, prepend_module_to_snapshot => false }, {
            insta::assert_snapshot!(transcript);
        });
    });
}

/// Validation and brokers trim a value, so the controller must read it the same way.
#[test]
fn the_controller_ignores_spaces_around_the_settings_of_a_topic() {
    let mut controller = Controller::new();
    for command in [
        "activate",
        "register 1",
        "register 2",
        "heartbeat 1",
        "heartbeat 2",
        "create-topic strict assign=1+2 configs=min.insync.replicas:␣2␣",
        "create-topic unclean assign=1+2 configs=unclean.leader.election.enable:␣true␣",
        "in-sync strict-0 isr=1",
        "in-sync unclean-0 isr=1",
    ] {
        controller.perform(command);
    }
    assert_eq!(controller.partition("strict").elr.len(), 1, "the ISR is below its minimum");
    for command in ["after 9001ms", "heartbeat 2", "fence-stale"] {
        controller.perform(command);
    }
    assert_eq!(controller.partition("unclean").leader.map(|leader| leader.0), Some(2));
}

/// Returns a controller with three active brokers, after it has performed these commands.
fn after_commands(commands: &[&str]) -> Controller {
    let mut controller = Controller::new();
    let start = ["activate", "register 1", "register 2", "register 3", "heartbeat 1", "heartbeat 2", "heartbeat 3"];
    for command in start.iter().chain(commands) {
        controller.perform(command);
    }
    controller
}

#[test]
fn a_topic_keeps_up_to_three_copies_unless_somebody_says_otherwise() {
    const TWO: &str = "min.insync.replicas=2";
    let cases: [(&[&str], &str, usize, &str); 13] = [
        (&[], "", 3, TWO),
        (&["register 4", "heartbeat 4"], "", 3, TWO),
        (&["heartbeat 3 want-fence"], "", 3, TWO),
        (&["heartbeat 3 want-shutdown"], "", 3, TWO),
        (&["heartbeat 2 want-fence", "heartbeat 3 want-fence"], "", 3, ""),
        (&["unregister 3"], "", 2, ""),
        (&["unregister 2", "unregister 3"], "", 1, ""),
        (&["file x ottla.topic.policy.replicas.max=2"], "", 2, ""),
        (&["file x default.replication.factor=1"], "", 1, ""),
        (&["file x min.insync.replicas=1"], "", 3, ""),
        (&["alter broker/ set=min.insync.replicas:3"], "", 3, ""),
        (&[], "configs=min.insync.replicas:1", 3, "min.insync.replicas=1"),
        (&[], "rf=3", 3, ""),
    ];
    for (commands, options, replicas, settings) in cases {
        let create = format!("create-topic t {options}");
        let controller = after_commands(&[&["file x default.replication.factor=unset"], commands, &[&create]].concat());
        let found = (controller.partition("t").replicas.len(), controller.settings("t"));
        assert_eq!(found, (replicas, settings.to_owned()), "{commands:?} {options}");
    }
}

#[test]
fn a_new_cluster_waits_for_the_brokers_that_its_offsets_topic_needs_unless_it_is_one_node() {
    let mut controller = Controller::new();
    let mut perform = |commands: &str| commands.split(", ").flat_map(|one| controller.perform(one)).collect::<String>();
    perform("file x default.replication.factor=unset offsets.topic.replication.factor=3");
    perform("activate, register 1, heartbeat 1, create-topic alone");
    assert!(perform("file x controller.quorum.auto.join.enable=true, create-topic t").contains("only 1 broker(s)"));
    perform("file x controller.quorum.auto.join.enable=false, register-controller 2");
    assert!(perform("create-topic t").contains("only 1 broker(s) are registered"));
    perform("register 2, register 3, create-topic t");
    assert_eq!(["alone", "t"].map(|topic| controller.partition(topic).replicas.len()), [1, 3]);
}

#[test]
fn replacing_the_settings_of_a_topic_keeps_our_own_keys_unless_it_names_them() {
    let own = "ottla.deletion.protection:true,ottla.hold:wait,ottla.import:true,ottla.trash.retention.ms:9";
    let mut controller = after_commands(&[&format!("create-topic t configs=flush.ms:5,{own}")]);
    controller.perform("replace topic/t configs=retention.ms:7,ottla.deletion.protection:false");
    let expected = "ottla.deletion.protection=false ottla.hold=wait ottla.import=true ottla.trash.retention.ms=9";
    assert_eq!(controller.settings("t"), format!("{expected} retention.ms=7"));
}

#[test]
fn a_replica_is_no_longer_eligible_once_a_leader_commits_without_it() {
    let mut controller = after_commands(&[
        "create-topic t assign=1+2 configs=min.insync.replicas:2",
        "heartbeat 1 want-fence",
        "heartbeat 2 want-fence",
        "alter topic/t set=min.insync.replicas:1",
        "heartbeat 1",
    ]);
    assert_eq!(controller.partition("t").leader_id().0, 1);
    controller.perform("heartbeat 1 want-fence");
    controller.perform("heartbeat 2");
    assert_eq!(controller.partition("t").leader, None, "broker 2 lacks what broker 1 has acknowledged alone");
}

#[test]
fn a_last_known_leader_that_is_no_longer_a_replica_is_not_elected() {
    let mut controller = after_commands(&[
        "create-topic t assign=1 configs=min.insync.replicas:2",
        "reassign t-0 to=2+3",
        "in-sync t-0 isr=1+2",
        "heartbeat 1 want-fence",
        "heartbeat 2 want-fence",
        "after 9001ms",
        "register 2 life=2",
        "reassign t-0 to=1+3",
        "heartbeat 2",
    ]);
    let before = controller.partition("t");
    assert!(matches!(before.last_known_elr[..], [last] if !before.replicas.contains(&last)), "{before:?}");
    controller.perform("register 1 life=2");
    let after = controller.partition("t");
    assert!(after.elr.is_empty() && after.leader.is_none(), "{after:?}");
}

/// Returns a controller whose partition t-0 has lost broker 2, then 3, and then its leader 1.
fn after_outage(features: &str, settings: &str) -> Controller {
    let mut controller = Controller::new();
    controller.perform(&format!("activate features={features}"));
    for command in ["register", "heartbeat"] {
        (1..=3).for_each(|broker| drop(controller.perform(&format!("{command} {broker}"))));
    }
    controller.perform(&format!("create-topic t assign=1+2+3 configs={settings}"));
    for command in ["heartbeat 2 want-fence", "heartbeat 3 want-fence", "heartbeat 1 want-fence", "after 9001ms"] {
        controller.perform(command);
    }
    controller
}

const WITH_ELR: &str = "eligible.leader.replicas.version:1";
const WITHOUT_ELR: &str = "eligible.leader.replicas.version:0";
const WITHOUT_DIRECTORIES: &str = "metadata.version:14";

#[test]
fn a_last_leader_with_an_empty_disk_gives_way_to_the_replica_that_was_in_sync_last() {
    // Apache Kafka's brokers reveal a new disk only by its directory id.
    let kinds = [(WITH_ELR, true), (WITH_ELR, false), (WITHOUT_ELR, true), (WITHOUT_ELR, false)];
    for (features, lists_logs) in kinds.into_iter().chain([(WITHOUT_DIRECTORIES, true)]) {
        // The minimum ISR, the order in which the brokers return, those with a new disk, and the leader.
        for (minimum, order, emptied, leader) in [
            (1, [1, 2, 3], &[][..], 1),
            (1, [1, 2, 3], &[1], 3),
            (1, [3, 2, 1], &[1], 3),
            (2, [1, 2, 3], &[1], 3),
            (1, [1, 2, 3], &[1, 3], 2),
            (1, [3, 1, 2], &[1, 3], 2),
            (1, [1, 2, 3], &[1, 2, 3], 1),
        ] {
            let mut controller = after_outage(features, &format!("min.insync.replicas:{minimum}"));
            for broker in order {
                let (directory, held) = if emptied.contains(&broker) { (200, "none") } else { (100, "t") };
                let (directory, held) = (directory + broker, lists_logs.then(|| format!("holds={held}")));
                controller.perform(&format!("register {broker} life=2 dirs={directory} {}", held.unwrap_or_default()));
                controller.perform(&format!("assign {broker} partition=t-0 dir={directory}"));
                controller.perform(&format!("heartbeat {broker}"));
            }
            let case = format!("{features} {lists_logs} {minimum} {order:?} {emptied:?}");
            assert_eq!(controller.partition("t").leader_id().0, leader, "{case}");
        }
    }
}

#[test]
fn a_last_leader_with_a_damaged_journal_gives_way_only_to_a_replica_with_all_committed_records() {
    // Broker 2 fell out of sync first. With a minimum of 2, broker 3 is still eligible.
    for (features, minimum, held_by_3, leader) in
        [(WITH_ELR, 1, "t", 1), (WITHOUT_ELR, 1, "t", 1), (WITH_ELR, 2, "t", 3), (WITH_ELR, 2, "none", 1)]
    {
        let mut controller = after_outage(features, &format!("min.insync.replicas:{minimum}"));
        for (broker, held) in [(1, "t damaged"), (2, "t"), (3, held_by_3)] {
            controller.perform(&format!("register {broker} life=2 dirs={} holds={held}", 100 + broker));
            controller.perform(&format!("heartbeat {broker}"));
        }
        assert_eq!(controller.partition("t").leader_id().0, leader, "{features} {minimum} {held_by_3}");
    }
}

#[test]
fn only_a_person_elects_an_emptied_replica_while_another_may_have_records() {
    for features in [WITH_ELR, WITHOUT_ELR] {
        let mut controller = after_outage(features, "unclean.leader.election.enable:true");
        controller.perform("register 1 life=2 holds=none");
        controller.perform("heartbeat 1");
        assert_eq!(controller.partition("t").leader, None, "{features}");
        controller.perform("elect t-0 unclean");
        let partition = controller.partition("t");
        assert_eq!((partition.leader_id().0, partition.emptied.len()), (1, 0), "{features}");
    }
}

#[test]
fn an_emptied_replica_leads_again_once_its_real_disk_is_back() {
    for features in [WITH_ELR, WITHOUT_ELR] {
        // Broker 1 was the last leader. Broker 3 is next if broker 1 has really lost its disk.
        for (broker, lost) in [(1, None), (3, Some("register 1 life=2 holds=none"))] {
            let mut controller = after_outage(features, "min.insync.replicas:1");
            lost.into_iter().for_each(|command| drop(controller.perform(command)));
            for (life, found, leader) in [(2, "none", -1), (3, "t empty", -1), (4, "t", broker)] {
                controller.perform("after 9001ms");
                controller.perform(&format!("register {broker} life={life} holds={found}"));
                controller.perform(&format!("heartbeat {broker}"));
                assert_eq!(controller.partition("t").leader_id().0, leader, "{features} {broker} {found}");
            }
        }
    }
}

#[test]
fn a_partition_stops_waiting_for_a_broker_that_is_unregistered() {
    for (features, minimum) in [(WITH_ELR, 1), (WITH_ELR, 2), (WITHOUT_ELR, 1)] {
        let mut controller = after_outage(features, &format!("min.insync.replicas:{minimum}"));
        for command in ["register 1 life=2 holds=none", "heartbeat 1", "heartbeat 2"] {
            controller.perform(command);
        }
        assert_eq!(controller.partition("t").leader, None, "broker 3 has more records than broker 2");
        controller.perform("unregister 3");
        assert_eq!(controller.partition("t").leader_id().0, 2, "{features} {minimum}");
    }
}

#[test]
fn an_emptied_replica_that_completes_a_reassignment_leads() {
    let mut controller = after_commands(&["create-topic t assign=1", "reassign t-0 to=2"]);
    for command in
        ["heartbeat 2 want-fence", "after 9001ms", "heartbeat 1", "register 2 life=2 holds=none", "heartbeat 2"]
    {
        controller.perform(command);
    }
    assert_eq!(controller.partition("t").emptied.len(), 1);
    controller.perform("in-sync t-0 isr=1+2");
    assert_eq!(controller.partition("t").leader_id().0, 2);
}

#[test]
fn replicas_that_are_being_added_do_not_raise_the_minimum_isr() {
    let controller = after_commands(&[
        "create-topic t assign=1 configs=min.insync.replicas:2",
        "reassign t-0 to=2+3",
        "in-sync t-0 isr=1+2",
        "in-sync t-0 isr=1",
    ]);
    assert_eq!(controller.partition("t").elr, [], "broker 1 commits records that broker 2 lacks");
}

#[test]
fn features_do_not_change_while_a_voter_has_not_registered() {
    let mut controller = Controller::new();
    let mut perform = |command| controller.perform(command).concat();
    // Controllers cannot register before level 15.
    perform("activate features=metadata.version:14");
    assert!(!perform("feature metadata.version to=15 voters=1,2").contains("INVALID_UPDATE_VERSION"));
    let refusal = perform("feature metadata.version to=33 voters=1,2");
    assert!(
        refusal.contains("INVALID_UPDATE_VERSION") && refusal.contains("controller 2 has not registered"),
        "{refusal}"
    );
    perform("register-controller 2");
    assert!(!perform("feature metadata.version to=33 voters=1,2").contains("INVALID_UPDATE_VERSION"));
}
