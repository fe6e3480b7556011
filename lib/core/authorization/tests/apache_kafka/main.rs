//! Compares verdicts and filter results for thousands of random rules and queries with Apache Kafka's
//! StandardAuthorizer. That runs in one Java process, which needs Java and Maven.

// This is all test code, but clippy exempts only functions marked `#[test]`.
#![allow(clippy::unwrap_used)]

use std::collections::{BTreeMap, BTreeSet};
use std::fmt::Write;
use std::net::IpAddr;
use std::path::Path;

use ottla_authorization::{
    Code, Filter, Operation, Pattern, PatternType, Permission, Resource, ResourceType, Rule, Rules, Settings, host,
};
use ottla_harness::java::{self, Jars};
use ottla_vocabulary::{Principal, Uuid};

const WORLDS: u64 = 150;
const QUESTIONS: usize = 30;

/// Names that include prefixes of each other.
const NAMES: &[&str] = &["a", "ab", "abc", "abd", "b", "é", "éa", "*", "*a", "a*", "hardcode"];
const PRINCIPALS: &[&str] = &["User:alice", "User:bob", "User:*", "User:a:b", "Staff:alice"];
const ASKERS: &[(&str, &str)] =
    &[("User", "alice"), ("User", "bob"), ("User", "a:b"), ("Staff", "alice"), ("User", "root")];
const HOSTS: &[&str] = &[
    "*",
    "*",
    "*",
    "10.0.0.1",
    "10.0.0.2",
    "10.0.0.0/8",
    "10.0.0.0/31",
    "010.0.0.1/32",
    "0.0.0.0/0",
    "10.0.0.0/33",
    "fe80::/10",
    "::1/128",
    "::1",
    "0:0:0:0:0:0:0:1",
];
const ADDRESSES: &[&str] = &["10.0.0.1", "10.0.0.2", "192.168.0.1", "0.0.0.0", "::1", "fe80::7"];

struct Dice(u64);

impl Dice {
    fn below(&mut self, bound: usize) -> usize {
        self.0 = self.0.wrapping_mul(6_364_136_223_846_793_005).wrapping_add(1_442_695_040_888_963_407);
        (self.0 >> 33) as usize % bound
    }

    fn pick<T: Copy>(&mut self, all: &[T]) -> T {
        all[self.below(all.len())]
    }

    fn rule(&mut self) -> Rule {
        let resource_type =
            self.pick(&[ResourceType::Topic, ResourceType::Topic, ResourceType::Group, ResourceType::Cluster]);
        let name = if resource_type == ResourceType::Cluster { "kafka-cluster" } else { self.pick(NAMES) };
        Rule {
            pattern: Pattern {
                resource_type,
                pattern_type: self.pick(&[PatternType::Literal, PatternType::Prefixed]),
                name: name.to_owned(),
            },
            principal: self.pick(PRINCIPALS).to_owned(),
            host: self.pick(HOSTS).to_owned(),
            operation: self.pick(&Operation::ALL[2..]),
            permission: self.pick(&[Permission::Deny, Permission::Allow, Permission::Allow]),
        }
    }

    fn filter(&mut self) -> Filter {
        let like = self.rule();
        let mut some = |text: String| (self.below(2) == 0).then_some(text);
        let (name, principal, host) = (some(like.pattern.name), some(like.principal), some(like.host));
        Filter {
            resource_type: self.pick(&[ResourceType::Any, like.pattern.resource_type]),
            name,
            pattern_type: self.pick(&PatternType::ALL[1..]),
            principal,
            host,
            operation: self.pick(&[Operation::Any, Operation::Any, like.operation]),
            permission: self.pick(&[Permission::Any, like.permission]),
        }
    }
}

/// A query, with our result.
struct Case {
    shown: String,
    ours: String,
    /// A known reason why Kafka's result may differ.
    reason: Option<&'static str>,
}

const STARS: &str = "rules for `*` do not apply in Kafka to resources whose names begin with `*`";
const TEXTS: &str = "Kafka compares hosts as texts, and knows one text for each IPv6 address";

fn reason(rules: &Rules, address: IpAddr, name: &str) -> Option<&'static str> {
    let text = |host: &str| address.is_ipv6() && host.parse() == Ok(address) && host != "0:0:0:0:0:0:0:1";
    let mut all = rules.iter().map(|(_, rule)| rule);
    if rules.iter().any(|(_, rule)| text(&rule.host)) {
        return Some(TEXTS);
    }
    let is_for_all = |rule: &Rule| rule.pattern.name == "*" && rule.pattern.pattern_type == PatternType::Literal;
    (name.starts_with('*') && name != "*" && all.any(|rule| is_for_all(rule))).then_some(STARS)
}

/// Generates random rules and queries, and appends the matching commands for Kafka's authorizer.
fn world(seed: u64, commands: &mut String) -> Vec<Case> {
    let mut dice = Dice(seed);
    let (super_users, allows_unmentioned) = (BTreeSet::from([Principal::new("User", "root")]), dice.below(3) == 0);
    writeln!(commands, "world\tUser:root; User:CN=x,O=y\t{allows_unmentioned}").unwrap();
    let (mut rules, mut numbers) = (Rules::default(), BTreeMap::new());
    for _ in 0..dice.below(14) {
        let rule = dice.rule();
        if !rules.contains(&rule) {
            let Rule { pattern: Pattern { resource_type, pattern_type, name }, principal, host, operation, permission } =
                &rule;
            let codes = [resource_type.code(), pattern_type.code(), operation.code(), permission.code()];
            let [kind, pattern, operation, permission] = codes;
            writeln!(commands, "rule\t{kind}\t{name}\t{pattern}\t{principal}\t{host}\t{operation}\t{permission}")
                .unwrap();
            let id = Uuid((numbers.len() as u128 + 1).to_be_bytes());
            numbers.insert(id, numbers.len());
            rules.insert(id, rule);
        }
    }
    let mut cases = Vec::new();
    let told = |is_allowed: bool| if is_allowed { "ALLOWED" } else { "DENIED" }.to_owned();
    for _ in 0..QUESTIONS {
        let ((kind, name), address) = (dice.pick(ASKERS), dice.pick(ADDRESSES));
        let (operation, of) = (dice.pick(&Operation::ALL[3..]), dice.pick(NAMES));
        let resource = dice.pick(&[Resource::Topic(of), Resource::Topic(of), Resource::Group(of), Resource::Cluster]);
        let settings = Settings { super_users: &super_users, allows_unmentioned };
        let (principal, host) = (Principal::new(kind, name), address.parse().unwrap());
        let asker = format!("{kind}\t{name}\t{address}\t{}\t{}", operation.code(), resource.kind().code());
        let one = rules.judge(settings, &principal, host, operation, resource);
        let any = rules.judge_any(settings, &principal, host, operation, resource.kind());
        let mut ask = |command: String, is_allowed: bool, name: &str| {
            writeln!(commands, "{command}").unwrap();
            cases.push(Case { shown: command, ours: told(is_allowed), reason: reason(&rules, host, name) });
        };
        ask(format!("ask\t{asker}\t{}", resource.name()), one.is_allowed(), resource.name());
        ask(format!("any\t{asker}"), any.is_allowed(), "");
    }
    for _ in 0..QUESTIONS / 3 {
        let filter = dice.filter();
        let text = |part: &Option<String>| part.as_deref().unwrap_or("\0").to_owned();
        let (name, principal, host) = (text(&filter.name), text(&filter.principal), text(&filter.host));
        let [kind, pattern] = [filter.resource_type.code(), filter.pattern_type.code()];
        let [operation, permission] = [filter.operation.code(), filter.permission.code()];
        let command = format!("filter\t{kind}\t{name}\t{pattern}\t{principal}\t{host}\t{operation}\t{permission}");
        writeln!(commands, "{command}").unwrap();
        let selected: BTreeSet<usize> = rules.matching(&filter).iter().map(|(id, _)| numbers[id]).collect();
        let selected = selected.iter().map(usize::to_string).collect::<Vec<_>>().join(", ");
        cases.push(Case { shown: command, ours: format!("[{selected}]"), reason: None });
    }
    cases
}

/// Runs the commands in Java and returns the output lines.
fn answers(commands: &str, name: &str) -> Vec<String> {
    let source = Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/apache_kafka/AuthorizerOracle.java");
    let file = Path::new(env!("CARGO_TARGET_TMPDIR")).join(name);
    std::fs::write(&file, commands).unwrap();
    let output = java::compiled(Jars::Kafka, &[source], "AuthorizerOracle").unwrap().arg(&file).output().unwrap();
    assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
    String::from_utf8(output.stdout).unwrap().lines().map(str::to_owned).collect()
}

#[test]
#[ignore = "needs java"]
fn verdicts_are_those_of_apache_kafka() {
    let mut commands = String::new();
    let cases: Vec<Case> = (0..WORLDS).flat_map(|seed| world(seed, &mut commands)).collect();
    let theirs = answers(&commands, "authorizer-questions");
    assert_eq!(theirs.len(), cases.len());
    let (mut differences, mut reasons) = (Vec::new(), BTreeMap::new());
    for (case, theirs) in cases.iter().zip(&theirs).filter(|(case, theirs)| case.ours != **theirs) {
        match case.reason {
            Some(reason) => *reasons.entry(reason).or_insert(0) += 1,
            None => differences.push(format!("{}: ours {}, theirs {theirs}", case.shown, case.ours)),
        }
    }
    assert!(differences.is_empty(), "{} differ without a reason:\n{}", differences.len(), differences.join("\n"));
    // Every listed difference really occurs.
    assert_eq!(reasons.keys().copied().collect::<Vec<_>>(), [TEXTS, STARS], "{reasons:?}");
    let allowed = theirs.iter().filter(|answer| *answer == "ALLOWED").count();
    let denied = theirs.iter().filter(|answer| *answer == "DENIED").count();
    assert!(2_000 < allowed && 4_000 < denied, "{allowed} allowed, {denied} denied: the dice are loaded");
}

#[test]
#[ignore = "needs java"]
fn hosts_are_refused_in_kafkas_words() {
    let hosts = [
        "10.0.0.0/8",
        "10.0.0.0/0",
        "10.0.0/8",
        "10.0.0.0.0/8",
        "10.0.0.0/008",
        "10.0.0.256/8",
        "10.0.0.0/33",
        "a.b.c.d/8",
        "010.0.0.1/8",
        "10.0.0.0/",
        "/8",
        "::/0",
        "::1/129",
        "::1/-1",
        "::1/x",
        "::1/",
        "::g/8",
        "fe80::/10",
        "::1/64/3",
        "::ffff:10.0.0.1/120",
    ];
    let commands: String = hosts.iter().map(|text| format!("host\t{text}\n")).collect();
    let theirs = answers(&commands, "authorizer-hosts");
    for (text, theirs) in hosts.iter().zip(theirs) {
        let refused = host::Range::parse(text).err();
        let ours = refused.map_or("ok".to_owned(), |why| format!("Invalid CIDR notation '{text}': {why}"));
        assert_eq!(ours, theirs, "{text}");
    }
}
