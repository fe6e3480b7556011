//! Questions about access, and previews of changes to the rules.

use std::collections::BTreeSet;

use ottla_advice::access::{
    ActiveGroup, ActiveTopic, Activity, Answer, Authorizer, Class, Ground, Outcome, Question, Task, answer,
    inspect_change, inspect_quota, quota_text, read_principal, read_quota, rule_text, summary, user_text,
};
use ottla_authorization::{Operation, Pattern, PatternType, Permission, ResourceType, Rule};
use ottla_vocabulary::Principal;

/// Reads "allow billing Write topic orders", with an optional host. A name that ends in `…` is a prefix.
fn rule(text: &str) -> Rule {
    let words: Vec<&str> = text.split(' ').collect();
    let resource_type = match words[3] {
        "topic" => ResourceType::Topic,
        "group" => ResourceType::Group,
        _ => ResourceType::Cluster,
    };
    let pattern_type = if words[4].ends_with('…') { PatternType::Prefixed } else { PatternType::Literal };
    Rule {
        pattern: Pattern { resource_type, pattern_type, name: words[4].trim_end_matches('…').to_owned() },
        principal: format!("User:{}", words[1]),
        host: words.get(5).copied().unwrap_or("*").to_owned(),
        operation: Operation::named(words[2]).unwrap(),
        permission: if words[0] == "allow" { Permission::Allow } else { Permission::Deny },
    }
}

fn shop() -> Authorizer {
    let rules = [
        "allow billing Read topic orders",
        "allow billing Read group billing",
        "allow CN=shop Write topic ord…",
        "allow intern Write topic orders",
        "deny intern Write topic *",
        "allow batch Write topic orders 10.0.0.0/8",
        "allow * Read topic news",
        "deny intern Read topic news",
        "allow ada Alter cluster kafka-cluster",
    ];
    let mut authorizer = Authorizer::new(rules.map(rule));
    (authorizer.class, authorizer.allows_unmentioned, authorizer.hides_super_users) =
        (Class::Standard, Some(false), false);
    authorizer.super_users.insert(Principal::new("User", "root"));
    authorizer
}

fn activity() -> Activity {
    let topic = |name: &str, rate: f64| ActiveTopic {
        name: name.to_owned(),
        is_written: 0.0 < rate,
        bytes_per_second: Some(rate),
    };
    let group =
        |id: &str| ActiveGroup { id: id.to_owned(), has_members: true, topics: BTreeSet::from(["orders".to_owned()]) };
    Activity {
        topics: vec![topic("orders", 2048.0), topic("news", 0.0)],
        groups: vec![group("billing"), group("search")],
    }
}

/// Asks for a user, who may be followed by an address.
fn ask(authorizer: &Authorizer, who: &str, task: impl Into<Option<Task<'static>>>) -> Answer {
    let (user, address) = who.split_once(' ').unwrap_or((who, ""));
    answer(authorizer, &Question { principal: read_principal(user), address: address.parse().ok(), task: task.into() })
}

fn standard(rules: &[&str]) -> Authorizer {
    let mut authorizer = Authorizer::new(rules.iter().copied().map(rule));
    authorizer.class = Class::Standard;
    authorizer
}

const PRODUCE: Task<'static> = Task::Produce("orders", None);

#[test]
fn an_answer_judges_every_right_of_a_task() {
    let check = |who, task, expected: &str| assert_eq!(ask(&shop(), who, task).summary, expected);
    check(
        "billing",
        Task::Consume("orders", Some("billing")),
        "Yes, billing may consume topic orders in group billing.",
    );
    check(
        "billing",
        Task::Consume("orders", Some("audit")),
        "No, billing may not consume topic orders in group audit: no rule allows Read and Describe on group audit.",
    );
    check("intern", PRODUCE, "No, intern may not produce to topic orders: a rule denies Write on topic orders.");
    check("batch", PRODUCE, "It depends on the client's address whether batch may produce to topic orders.");
    check("batch 10.1.1.1", PRODUCE, "Yes, batch may produce to topic orders from 10.1.1.1.");
    check("root", Task::Delete("orders"), "Yes, root may delete topic orders.");
    let partly = "CN=shop may produce to topic orders. For batch, it depends on the address or on a hidden setting.";
    check("*", PRODUCE, partly);
    check("*", Task::Delete("orders"), "Only super users may delete topic orders.");
    check("*", Task::Consume("news", None), "Everyone but intern may read topic news without a group.");
    check("*", Task::ChangeRules, "ada may change the rules.");
    assert_eq!(summary(Some(&shop())), "9 rules decide what 5 users may do.");
}

#[test]
fn a_users_rights_name_the_rules_that_decide() {
    let rules = |who| {
        let grounds = ask(&shop(), who, None).grants.into_iter().map(|grant| grant.ground);
        Vec::from_iter(grounds.map(|ground| if let Ground::Rule(rule) = ground { rule_text(&rule) } else { panic!() }))
    };
    let own = ["Allow billing Read on topic orders", "Allow billing Read on group billing"];
    assert_eq!(rules("billing"), ["Allow everyone Read on topic news", own[0], own[1]]);
    let denials = rules("intern").into_iter().filter(|rule| rule == "Deny intern Write on all topics");
    assert_eq!(denials.count(), 2, "also for orders");
    assert_eq!(ask(&shop(), "billing", None).summary, "3 rules apply to billing.");
    assert_eq!(ask(&shop(), "root", None).summary, "root is a super user, and may do everything.");
}

#[test]
fn a_denied_part_of_a_range_does_not_hide_the_rest() {
    let hosts = ["allow a Read topic t 10.0.0.0/8", "deny a Read topic t 10.0.0.0/24", "deny a Read topic t 10.0.1.0"];
    let found = ask(&standard(&hosts), "a", Task::Consume("t", None));
    assert!(found.summary.starts_with("It depends on the client's address") && found.grants.len() == 4, "{found:?}");
    let covered = standard(&["allow a Read topic t 10.0.0.1", "deny a Read topic t 0.0.0.0/0"]);
    assert!(ask(&covered, "a", Task::Consume("t", None)).summary.starts_with("Unless a is a super user, a may not"));
}

#[test]
fn an_open_topic_does_not_always_give_a_producer_its_id() {
    let mut authorizer = standard(&["allow a Read topic h…", "allow a Alter cluster kafka-cluster"]);
    (authorizer.allows_unmentioned, authorizer.hides_super_users) = (Some(true), false);
    assert!(ask(&authorizer, "b", PRODUCE).summary.ends_with("no rule allows Write on any topic."));
}

#[test]
fn only_the_standard_authorizer_is_predicted() {
    for class in [Class::Unknown, Class::Other("OpaAuthorizer".to_owned())] {
        let mut authorizer = shop();
        authorizer.class = class;
        let found = ask(&authorizer, "CN=shop", PRODUCE);
        assert!(found.outcome == Outcome::Unknown && found.summary.starts_with("That cannot be known"), "{found:?}");
    }
}

#[test]
fn principals_and_limits_are_read_as_they_are_written() {
    for principal in ["User:ivan", "User:*", "User:everyone", "User:user:a", "User:Group:a", "Group:a", "User:a:b"] {
        assert_eq!(read_principal(user_text(principal)), principal);
    }
    let keys = ["producer_byte_rate", "request_percentage", "controller_mutation_rate", "connection_creation_rate"];
    for (key, value) in keys.into_iter().zip([10_485_760.0, 50.0, 0.5, 1200.0]) {
        assert_eq!(read_quota(key, &quota_text(key, value)), Some(value));
    }
    for (key, wrong) in [(0, "1000"), (0, "0 B/s"), (0, "50 %"), (1, "5 MiB"), (1, "inf"), (2, "5 connections/s")] {
        assert_eq!(read_quota(keys[key], wrong), None, "{wrong}");
    }
}

#[test]
fn a_hidden_default_is_never_guessed() {
    let authorizer = standard(&["allow billing Read topic orders"]);
    let found = ask(&authorizer, "billing", Task::Consume("orders", Some("audit")));
    assert!(found.outcome == Outcome::Unknown && found.summary.contains("hidden setting"), "{found:?}");
    assert!(found.notes[1].contains("allow.everyone.if.no.acl.found"), "{:?}", found.notes);
    assert_eq!(ask(&authorizer, "*", PRODUCE).summary, "Only super users may produce to topic orders.");
    assert!(preview(&authorizer, "-allow billing Read topic orders")[0].contains("billing would be refused Read"));
    let first_rule = preview(&authorizer, "+allow billing Read topic news");
    assert!(first_rule.last().unwrap().starts_with("Unknown: Only if allow.everyone"), "{first_rule:?}");
}

fn preview(authorizer: &Authorizer, change: &str) -> Vec<String> {
    let rules = [rule(&change[1..])];
    let change: (&[Rule], &[Rule]) = if change.starts_with('+') { (&rules, &[]) } else { (&[], &rules) };
    let found = inspect_change(authorizer, change, &activity(), "User:ada");
    found.iter().map(|(severity, text)| format!("{severity:?}: {text}")).collect()
}

#[test]
fn a_preview_says_who_would_be_refused() {
    let check = |change: &str, expected: &[&str]| assert_eq!(preview(&shop(), change), expected, "{change}");
    let nobody = "Note: Nobody would be refused anything that is allowed now.";
    check(
        "-allow billing Read topic orders",
        &["ActNow: billing would be refused Read and Describe on topic orders. That may stop group billing."],
    );
    check(
        "+deny * Write topic orders",
        &[
            "ActNow: CN=shop would be refused Write on topic orders. Messages are arriving in orders now.",
            "ActNow: batch from 10.0.0.0/8 would be refused Write on topic orders. Messages are arriving in orders now.",
        ],
    );
    check("+allow billing Write topic news", &[nobody, "Note: billing would be allowed Write on topic news."]);
    check("+allow intern Write topic news", &[nobody]);
    assert!(preview(&shop(), "-allow ada Alter cluster kafka-cluster")[0].contains("That is you"));

    let mut open = shop();
    open.allows_unmentioned = Some(true);
    let closing = preview(&open, "+allow billing Read group search");
    let others = "ActNow: Every user without a rule for it would be refused Read,";
    assert!(closing[0].starts_with(others) && closing[0].ends_with("That may stop group search."), "{closing:?}");
}

#[test]
fn a_quota_is_compared_with_the_topics_that_its_user_may_use() {
    let authorizer = shop();
    let check = |user, key| inspect_quota(key, Some(1024.0), Some((user, &authorizer)), &activity()).1;
    assert!(
        check("User:CN=shop", "producer_byte_rate").ends_with("may happen now: 2 KiB/s are written to topic orders.")
    );
    assert!(check("User:billing", "producer_byte_rate").ends_with("no such traffic now."));
    assert!(check("User:billing", "consumer_byte_rate").ends_with("4 KiB/s are read from topic orders."));
}
