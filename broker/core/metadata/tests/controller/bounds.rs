//! Tests of requests that are too large to write as commands.

use ottla_authorization::{Filter, Operation, Pattern, PatternType, Permission, ResourceType, Rule};
use ottla_metadata::decide::configs::{ConfigChange, decide_incremental_alter_configs};
use ottla_metadata::decide::{create_acls, delete_acls};
use ottla_wire::ErrorCode;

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
    let mut set = |groups: std::ops::Range<usize>, timeout: &str| {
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
