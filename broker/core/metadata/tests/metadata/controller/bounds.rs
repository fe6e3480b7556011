//! Tests of requests that are too large to write as commands.

use std::ops::Range;

use ottla_authorization::{Filter, Operation, Pattern, PatternType, Permission, ResourceType, Rule};
use ottla_metadata::Refusal;
use ottla_metadata::decide::configs::{ConfigChange, decide_incremental_alter_configs};
use ottla_metadata::decide::quotas::{Alteration, decide_alter_quotas};
use ottla_metadata::decide::reassign::{Reassignment, decide_reassign};
use ottla_metadata::decide::scram::decide_alter_scram_credentials;
use ottla_metadata::decide::tokens::{NewToken, decide_create_token};
use ottla_metadata::decide::{Context, create_acls, delete_acls};
use ottla_vocabulary::{NodeId, PartitionIndex, Principal, Timestamp};
use ottla_wire::ErrorCode;
use ottla_wire::alter_user_scram_credentials_request::ScramCredentialUpsertion;

use super::{Controller, next, resource};

#[test]
fn filters_that_would_stall_the_controller_are_refused() {
    let mut controller = Controller::new();
    controller.perform("activate");
    let rule = |number: usize| Rule {
        pattern: Pattern {
            resource_type: ResourceType::Topic,
            pattern_type: PatternType::Literal,
            name: format!("t{number}"),
        },
        principal: "User:alice".to_owned(),
        host: "*".to_owned(),
        operation: Operation::Read,
        permission: Permission::Allow,
    };
    let rules: Vec<Rule> = (0..3200).map(rule).collect();
    let created =
        controller.decide(|context, _, dice| create_acls::decide_create_acls(context, &rules, &mut || next(dice)));
    created.expect("the rules are valid");
    let mut delete = |principal: Option<&str>| {
        let filter = |rule: &Rule| Filter {
            resource_type: ResourceType::Topic,
            name: Some(rule.pattern.name.clone()),
            pattern_type: PatternType::Literal,
            principal: principal.map(str::to_owned),
            host: None,
            operation: Operation::Any,
            permission: Permission::Any,
        };
        let filters: Vec<Filter> = rules.iter().map(filter).collect();
        controller.decide(|context, _, _| delete_acls::decide_delete_acls(context, &filters))
    };
    assert_eq!(delete(None).map(drop).map_err(|refusal| refusal.code), Err(ErrorCode::PolicyViolation));
    let selected = delete(Some("User:alice")).expect("each filter examines one rule");
    assert!(selected.iter().zip(&rules).all(|(found, rule)| matches!(found.as_deref(), Ok([only]) if **only == *rule)));
}

#[test]
fn the_settings_of_all_groups_are_bounded() {
    let mut controller = Controller::new();
    controller.perform("activate");
    let mut set = |groups: Range<usize>, timeout: &str| {
        let changes = vec![ConfigChange::set("consumer.session.timeout.ms", timeout)];
        let group = |number| (resource(&format!("group/{}{number:03}", "g".repeat(32_000))), changes.clone());
        let asked: Vec<_> = groups.map(group).collect();
        let replies = controller.decide(|context, _, _| decide_incremental_alter_configs(context, &asked, false, true));
        replies.iter().filter(|reply| reply.is_ok()).count()
    };
    assert_eq!(set(0..300, "50000"), 300);
    assert_eq!(set(300..600, "50000"), 222, "16 MiB hold 522 of them");
    assert_eq!(set(0..10, "55000"), 10, "existing settings can still be changed");
}

/// Adds entries with names of 30 kB under a limit of 32 MiB, and checks how many fit.
fn filled(expected: usize, add: impl Fn(&mut Controller, &str) -> Result<(), Refusal>) -> Controller {
    let mut controller = Controller::new();
    controller.config.ottla.memory_limit = Some(32 << 20);
    for command in ["activate", "register 1", "heartbeat 1"] {
        controller.perform(command);
    }
    let refused = (0..200).find_map(|count| Some((count, add(&mut controller, &long_name(count)).err()?)));
    let (count, refusal) = refused.expect("not all fit");
    assert_eq!((count, refusal.code), (expected, ErrorCode::PolicyViolation), "{refusal}");
    assert!(refusal.to_string().contains("of the 32 MiB of node 1"), "{refusal}");
    controller
}

fn long_name(number: usize) -> String {
    format!("{number:030000}")
}

fn set_quota(controller: &mut Controller, user: &str, rate: Option<f64>) -> Result<(), Refusal> {
    let entity = [("user", Some(user))].into_iter().collect();
    let asked = [Alteration { entity, changes: vec![("producer_byte_rate".to_owned(), rate)] }];
    controller.decide(|context, _, _| decide_alter_quotas(context, &asked, false)).into_values().collect()
}

fn set_password(controller: &mut Controller, user: &str) -> Result<(), Refusal> {
    let asked = [ScramCredentialUpsertion {
        name: user.into(),
        mechanism: 1,
        iterations: 4096,
        salted_password: vec![1; 32].into(),
        ..Default::default()
    }];
    controller.decide(|context, _, _| decide_alter_scram_credentials(context, &[], &asked)).into_values().collect()
}

#[test]
fn quotas_and_credentials_stop_at_a_fifth_of_the_limit_and_can_still_be_changed() {
    set_password(&mut filled(110, set_password), &long_name(0)).unwrap();
    let full = &mut filled(55, |controller, user| set_quota(controller, user, Some(1.0)));
    for (user, rate) in [(0, Some(2.0)), (1, None), (99, Some(1.0))] {
        set_quota(full, &long_name(user), rate).unwrap();
    }
}

#[test]
fn settings_get_a_twentieth_of_the_limit_beyond_the_most_partitions_and_only_brokers_get_more() {
    let mut full = filled(28, |controller, user| {
        if user == long_name(0) {
            controller.perform("create-topic a partitions=1448");
        }
        set_password(controller, user)
    });
    let asked = [
        (resource("topic/a"), vec![ConfigChange::set("leader.replication.throttled.replicas", "*")]),
        (resource("broker/1"), vec![ConfigChange::set("leader.replication.throttled.rate", long_name(1))]),
    ];
    let replies = full.decide(|context, _, _| decide_incremental_alter_configs(context, &asked, false, true));
    assert!(matches!(replies[..], [Err(_), Ok(())]), "{replies:?}");
}

#[test]
fn tokens_and_the_settings_of_groups_and_topics_leave_room_for_administrators() {
    let of_groups = filled(45, |controller, group| {
        let changes = vec![ConfigChange::set("consumer.session.timeout.ms", "50000")];
        let asked = [(resource(&format!("group/{group}")), changes)];
        controller.decide(|context, _, _| decide_incremental_alter_configs(context, &asked, false, true)).remove(0)
    });
    let of_tokens = filled(45, |controller, user| {
        let owner = Principal::new("User", "alice");
        let requester = Principal::new("User", user);
        let new = NewToken { owner, requester, password: None, renewers: vec![], lifetime_ms_max: 0 };
        controller
            .decide(|context, _, dice| decide_create_token(context, &mut || next(dice), new, Timestamp(0)))
            .map(drop)
    });
    let of_topics = filled(91, |controller, digits| {
        let topic = format!("t{}", digits.trim_start_matches('0'));
        controller.perform(&format!("create-topic {topic} partitions=1"));
        let changes = vec![ConfigChange::set("leader.replication.throttled.replicas", format!("{digits}:1"))];
        let asked = [(resource(&format!("topic/{topic}")), changes)];
        controller.decide(|context, _, _| decide_incremental_alter_configs(context, &asked, false, true)).remove(0)
    });
    for mut controller in [of_groups, of_tokens, of_topics] {
        set_password(&mut controller, &long_name(0)).unwrap();
    }
}

#[test]
fn reassignments_fill_a_broker_only_a_little_further_than_creations() {
    let mut controller = Controller::new();
    // The topic is created without a limit, so broker 1 is beyond every ceiling.
    for command in
        ["activate", "register 1", "heartbeat 1", "create-topic a partitions=2000", "register 2", "heartbeat 2"]
    {
        controller.perform(command);
    }
    controller.config.ottla.memory_limit = Some(32 << 20);
    let reassign = |controller: &mut Controller, indexes: Range<i32>, to: Option<[i32; 2]>| {
        let replicas = to.map(|ids| ids.map(NodeId).to_vec());
        let one = |index| Reassignment { topic: "a", index, replicas: replicas.clone(), rate_max: None };
        let asked = Vec::from_iter(indexes.map(PartitionIndex).map(one));
        let memory_limits = &[(NodeId(2), Some(32 << 20))].into();
        let replies =
            controller.decide(|context, _, _| decide_reassign(Context { memory_limits, ..context }, &asked, true));
        Vec::from_iter(replies.into_iter().filter_map(Result::err))
    };
    let refusals = reassign(&mut controller, 0..2000, Some([1, 2]));
    assert_eq!(2000 - refusals.len(), 1559, "45% of the limit, less 2,001 entries, in replicas of 7,712 bytes");
    assert_eq!(refusals[0].code, ErrorCode::PolicyViolation);
    assert!(refusals[0].to_string().contains("of the 32 MiB of node 2"), "{}", refusals[0]);
    assert_eq!(reassign(&mut controller, 0..5, Some([2, 1])), [], "another order adds nothing");
    assert_eq!(reassign(&mut controller, 0..5, None), [], "a cancellation makes room");
    assert_eq!(reassign(&mut controller, 1990..2000, Some([1, 2])).len(), 5);

    controller.perform("register 3");
    let refusals = reassign(&mut controller, 0..2000, Some([1, 3]));
    assert!(refusals[0].to_string().contains("Broker 3 has not reported its memory limit"), "{}", refusals[0]);
}
