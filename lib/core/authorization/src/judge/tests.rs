//! Tests verdicts against rules written as text: the principal, `+` or `-` with the operation, the type and name of the
//! resource (a prefix ends in `…`), and optionally `@` with the host.

use ottla_vocabulary::Uuid;

use super::*;
use crate::codes::Code;
use crate::rule::Pattern;

fn operation(name: &str) -> Operation {
    *Operation::ALL.iter().find(|one| format!("{one:?}") == name).expect(name)
}

fn rule(text: &str) -> Rule {
    let (text, host) = text.split_once(" @").unwrap_or((text, "*"));
    let [principal, what, kind, name] = text.split(' ').collect::<Vec<_>>().try_into().expect(text);
    let kind = *ResourceType::ALL.iter().find(|one| format!("{one:?}") == kind).expect(kind);
    let (pattern_type, name) = match name.strip_suffix('…') {
        Some(name) => (PatternType::Prefixed, name),
        None => (PatternType::Literal, name),
    };
    Rule {
        pattern: Pattern { resource_type: kind, pattern_type, name: name.to_owned() },
        principal: format!("User:{principal}"),
        host: host.to_owned(),
        operation: operation(&what[1..]),
        permission: if what.starts_with('+') { Permission::Allow } else { Permission::Deny },
    }
}

fn rules(texts: &[&str]) -> Rules {
    let mut rules = Rules::default();
    for (number, text) in (1..).zip(texts) {
        rules.insert(Uuid([number; 16]), rule(text));
    }
    rules
}

fn settings<'a>(super_users: &'a BTreeSet<Principal>, allows_unmentioned: bool) -> Settings<'a> {
    Settings { super_users, allows_unmentioned }
}

#[test]
fn verdicts_follow_from_the_rules() {
    const RULES: &[&str] = &[
        "alice +Read Topic flights",
        "alice +Write Topic flight…",
        "alice -Write Topic flights-old",
        "alice +All Topic a.… @10.0.0.0/8",
        "bob +AlterConfigs Topic *",
        "bob -Read Topic *",
        "* +Describe Topic public",
        "* -Delete Topic … @10.0.0.66",
        "carol +Alter Cluster kafka-cluster",
    ];
    let rules = rules(RULES);
    let super_users = BTreeSet::from([Principal::new("User", "root")]);
    for (question, expected) in [
        ("alice Read flights", "allowed by 0"),
        ("alice Describe flights", "allowed by 0"),
        ("alice Write flights", "allowed by 1"),
        ("alice Write flights-old", "denied by 2"),
        ("alice Describe flights-old", "allowed by 1"),
        ("alice Write fligh", "denied"),
        ("alice Delete a.b", "allowed by 3"),
        ("alice Read other", "denied"),
        ("bob DescribeConfigs other", "allowed by 4"),
        ("bob Describe other", "denied"),
        ("bob Read public", "denied by 5"),
        ("bob Describe public", "allowed by 6"),
        ("dave Describe public", "allowed by 6"),
        ("dave Read public", "denied"),
        ("root Delete anything", "allowed"),
    ] {
        let [name, what, topic] = question.split(' ').collect::<Vec<_>>().try_into().expect(question);
        let principal = Principal::new("User", name);
        let address = "10.0.0.1".parse().expect("an address");
        let verdict =
            rules.judge(settings(&super_users, false), &principal, address, operation(what), Resource::Topic(topic));
        let place = |found: &Rule| RULES.iter().position(|text| rule(text) == *found).expect("one of the rules");
        let found = match verdict {
            Verdict::Allowed(rule) => format!("allowed by {}", place(rule)),
            Verdict::Denied(rule) => format!("denied by {}", place(rule)),
            other => if other.is_allowed() { "allowed" } else { "denied" }.to_owned(),
        };
        assert_eq!(found, expected, "{question}");
    }
}

#[test]
fn resources_without_rules_can_be_open() {
    let rules = rules(&["alice +Read Topic flights", "alice +Read Topic secret…", "alice +Read Group *"]);
    let nobody = BTreeSet::new();
    let bob = Principal::new("User", "bob");
    for (resource, is_open) in [
        (Resource::Topic("flights"), false),
        (Resource::Topic("flight"), true),
        (Resource::Topic("secrets"), false),
        (Resource::Topic("secreü"), true),
        (Resource::Topic(&"a".repeat(1 << 20)), true), // a lookup for each of its prefixes would not end
        (Resource::Group("any"), false),
        (Resource::Cluster, true),
    ] {
        let address = "10.0.0.1".parse().expect("an address");
        let judge = |allows| rules.judge(settings(&nobody, allows), &bob, address, Operation::Read, resource);
        assert_eq!(judge(true), Verdict::Default { allows: is_open }, "{resource:?}");
        assert_eq!(judge(false), Verdict::Default { allows: false }, "{resource:?}");
    }
}

#[test]
fn a_resource_stays_closed_until_its_last_rule_is_removed() {
    let (nobody, bob) = (BTreeSet::new(), Principal::new("User", "bob"));
    let (address, topic) = ("10.0.0.1".parse().expect("an address"), Resource::Topic("secrets"));
    for texts in [
        ["alice +Read Topic secrets", "carol +Write Topic secrets"],
        ["alice +Read Topic secret…", "carol +Write Topic secret…"],
        ["alice +Read Topic *", "carol +Write Topic *"],
    ] {
        let mut rules = rules(&texts);
        for (removed, is_open) in [(1, false), (2, true)] {
            assert!(rules.remove(Uuid([removed; 16])).is_some());
            let verdict = rules.judge(settings(&nobody, true), &bob, address, Operation::Read, topic);
            assert_eq!(verdict, Verdict::Default { allows: is_open }, "{texts:?} without {removed} of them");
        }
    }
}

#[test]
fn the_right_to_any_topic_needs_one_that_no_rule_takes_back() {
    let nobody = BTreeSet::new();
    let alice = Principal::new("User", "alice");
    for (texts, expected) in [
        (&["alice +Write Topic a"][..], true),
        (&["alice +Alter Topic a"], false),
        (&["bob +Write Topic a"], false),
        (&["alice +Write Topic a @10.0.0.2"], false),
        (&["alice +Write Topic a", "alice -Write Topic a"], false),
        (&["alice +Write Topic ab", "* -All Topic a…"], false),
        (&["alice +Write Topic ab…", "* -All Topic ab…"], false),
        (&["alice +Write Topic ab…", "* -All Topic abc…"], true),
        (&["alice +Write Topic ab…", "* -Write Topic *"], false),
        (&["alice +Write Topic *", "* -Write Topic hard…"], true),
        (&[], false),
    ] {
        let rules = rules(texts);
        let address = "10.0.0.1".parse().expect("an address");
        let verdict = rules.judge_any(settings(&nobody, false), &alice, address, Operation::Write, ResourceType::Topic);
        assert_eq!(verdict.is_allowed(), expected, "{texts:?}");
    }
}

/// After any insertions and removals, the set equals one built from the remaining rules.
#[test]
fn rules_come_and_go() {
    let texts = ["alice +Read Topic a", "alice +Read Topic b…", "* -Read Topic a", "bob +Read Topic a"];
    let mut all = rules(&texts);
    let copy = all.clone();
    assert_eq!((all.len(), all.contains(&rule(texts[1])), all.contains(&rule("bob +Read Topic b…"))), (4, true, false));
    for number in [1, 3, 4] {
        assert!(all.remove(Uuid([number; 16])).is_some());
    }
    assert_eq!(all.remove(Uuid([1; 16])), None);
    let mut expected = Rules::default();
    expected.insert(Uuid([2; 16]), rule(texts[1]));
    assert_eq!(all, expected);
    expected.insert(Uuid([2; 16]), rule(texts[0]));
    assert_eq!((expected.len(), expected.contains(&rule(texts[1])), copy.len()), (1, false, 4));
}
