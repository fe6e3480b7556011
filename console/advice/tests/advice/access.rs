//! Questions about access, and previews of changes to the rules.

use std::collections::BTreeSet;

use ottla_advice::access::{
    ActiveGroup, ActiveTopic, Activity, Authorizer, Ground, answer, inspect_change, inspect_quota, read_question,
    rule_text, summary,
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
    authorizer.allows_unmentioned = Some(false);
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

/// Returns the sentence, and then the ground of each verdict.
fn ask(authorizer: &Authorizer, text: &str) -> Vec<String> {
    let found = match read_question(text, &authorizer.principals()) {
        Ok(question) => answer(authorizer, &question),
        Err(why) => return vec![why],
    };
    let grounds = found.grants.iter().map(|grant| match &grant.ground {
        Ground::Rule(rule) => rule_text(rule),
        other => format!("{other:?}"),
    });
    std::iter::once(found.summary.clone()).chain(grounds).collect()
}

#[test]
fn an_answer_names_the_rule_that_decides() {
    let check = |text: &str, expected: &[&str]| assert_eq!(ask(&shop(), text), expected, "{text}");
    let (batch, denial) = ("Allow batch Write on topic orders from 10.0.0.0/8", "Deny intern Write on all topics");
    let prefix = "Allow CN=shop Write on topics that start with ord";
    check("Who may write to orders?", &["CN=shop and batch may write to topic orders.", prefix, batch, denial]);
    check("who can delete the topic orders", &["Only super users may delete topic orders."]);
    let news = ["Allow everyone Read on topic news", "Deny intern Read on topic news"];
    check("who may read news", &["Everyone may read topic news, with exceptions for intern.", news[0], news[1]]);
    check("may shop produce to orders?", &["Yes, CN=shop may write to topic orders.", prefix]);
    check("may shop describe orders?", &["Yes, CN=shop may describe topic orders.", prefix]);
    check("why can't intern write to orders", &["No, a rule forbids intern to write to topic orders.", denial]);
    check(
        "may billing write orders",
        &["No, there is no rule that allows billing to write to topic orders.", "NoRule"],
    );
    check(
        "may batch write orders",
        &["Yes, batch may write to topic orders, but only from 10.0.0.0/8.", "NoRule", batch],
    );
    check("who may alter the cluster", &["ada may alter the cluster.", "Allow ada Alter on the cluster"]);
    check("what may root do", &["root is a super user, and may do everything."]);
    let billing = ["Allow billing Read on topic orders", "Allow billing Read on group billing"];
    let sentence = "billing may read topic news, read topic orders and do 1 more thing.";
    check("what may billing do?", &[sentence, news[0], billing[0], billing[1]]);
    check("billing", &[sentence, news[0], billing[0], billing[1]]);
    check("who may eat orders", &["The word \"eat\" is not an operation, such as read, write or delete."]);
    assert_eq!(ask(&shop(), "what may intern do").iter().filter(|line| *line == denial).count(), 2, "also for orders");
    assert!(ask(&shop(), "who may write to group billing")[0].starts_with("A group has no operation Write."));
    assert_eq!(summary(Some(&shop())), "9 rules decide what 5 users may do.");
}

#[test]
fn a_denied_part_of_a_range_does_not_hide_the_rest() {
    let hosts = ["allow a Read topic t 10.0.0.0/8", "deny a Read topic t 10.0.0.0/24", "deny a Read topic t 10.0.1.0"];
    let found = ask(&Authorizer::new(hosts.map(rule)), "may a read t");
    assert_eq!((&*found[0], found.len()), ("Yes, a may read topic t, but only from 10.0.0.0/8.", 5), "{found:?}");
    let covered = Authorizer::new(["allow a Read topic t 10.0.0.1", "deny a Read topic t 0.0.0.0/0"].map(rule));
    assert!(ask(&covered, "may a read t")[0].starts_with("No, a rule forbids"));
}

#[test]
fn a_hidden_default_is_never_guessed() {
    let mut authorizer = Authorizer::new([rule("allow billing Read topic orders")]);
    authorizer.allows_unmentioned = None;
    let found = answer(&authorizer, &read_question("who may write to audit", &BTreeSet::new()).unwrap());
    assert_eq!(found.summary, "No rule covers topic audit, so it may be open to everyone.");
    assert!(found.notes[1].contains("allow.everyone.if.no.acl.found"), "{:?}", found.notes);
    assert_eq!(ask(&authorizer, "who may write to orders"), ["Only super users may write to topic orders."]);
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
