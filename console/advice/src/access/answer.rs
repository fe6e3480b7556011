//! Answers a question about access with a sentence, and with the rule behind each part of it.

use std::collections::{BTreeMap, BTreeSet};

use ottla_authorization::host::ALL_HOSTS;
use ottla_authorization::rule::EVERYONE;
use ottla_authorization::{Operation, Pattern, Permission, Resource, Rule, Verdict};

use super::{Authorizer, Question, example_of, pattern_text, user_text};
use crate::words;

/// The answer to a question.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Answer {
    /// The answer in one sentence.
    pub summary: String,
    /// The limits of the answer, in sentences.
    pub notes: Vec<String>,
    /// The verdicts that it stands on.
    pub grants: Vec<Grant>,
}

/// Operations that are allowed or denied on the same ground.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Grant {
    /// The principal, or the wildcard for all that have no verdict of their own.
    pub principal: String,
    /// The resources.
    pub pattern: Pattern,
    /// The hosts that the verdict is limited to, or `*`.
    pub host: String,
    /// The operations.
    pub operations: Vec<Operation>,
    /// The ground of the verdict.
    pub ground: Ground,
}

/// The reason for a verdict.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Ground {
    /// This rule allows or denies.
    Rule(Rule),
    /// Allowed: the principal is a super user.
    SuperUser,
    /// Allowed by `allow.everyone.if.no.acl.found`: no rule covers the resource.
    Unmentioned,
    /// Denied: no rule allows it.
    NoRule,
}

impl Grant {
    /// Returns whether the operations are allowed.
    pub fn is_allowed(&self) -> bool {
        match &self.ground {
            Ground::Rule(rule) => rule.permission == Permission::Allow,
            Ground::SuperUser | Ground::Unmentioned => true,
            Ground::NoRule => false,
        }
    }
}

/// Answers a question.
pub fn answer(authorizer: &Authorizer, question: &Question) -> Answer {
    let (mut summary, grants) = match (question.principal.as_deref(), &question.resource) {
        (Some(principal), Some(resource)) => may(authorizer, principal, question.operation, resource),
        (None, Some(resource)) => who_may(authorizer, question.operation, resource),
        (principal, None) => what_may(authorizer, principal.unwrap_or(EVERYONE)),
    };
    let mut notes = Vec::new();
    let names = words::list(authorizer.super_users.iter().map(|user| user.name()));
    match (question.principal.is_some(), authorizer.super_users.is_empty()) {
        (false, false) => notes.push(format!("Super users may do everything, among them {names}.")),
        (_, true) => notes.push("Super users may do everything; the brokers do not tell who they are.".to_owned()),
        (true, false) => {}
    }
    let uncovered = grants.iter().find(|grant| grant.ground == Ground::Unmentioned);
    if let (Some(grant), None) = (uncovered, authorizer.allows_unmentioned) {
        summary = format!("No rule covers {}, so it may be open to everyone.", pattern_text(&grant.pattern));
    }
    if uncovered.is_some() || question.resource.is_none() {
        let open = "A resource that no rule covers is open to everyone";
        notes.extend(match authorizer.allows_unmentioned {
            Some(is_open) => is_open.then(|| format!("{open}.")),
            None => Some(format!("{open} if allow.everyone.if.no.acl.found is true, which the brokers do not tell.")),
        });
    }
    Answer { summary, notes, grants }
}

fn may(authorizer: &Authorizer, principal: &str, wanted: Option<Operation>, of: &Pattern) -> (String, Vec<Grant>) {
    let mut grants = judge(authorizer, principal, wanted, of);
    let (user, act) = (user_text(principal), act(wanted, of));
    let allowed: Vec<&Grant> = grants.iter().filter(|grant| grant.is_allowed()).collect();
    let is_denied = grants.iter().any(|grant| matches!(grant.ground, Ground::Rule(_)));
    let summary = match &allowed[..] {
        [] if is_denied => format!("No, a rule forbids {user} to {act}."),
        [] => format!("No, there is no rule that allows {user} to {act}."),
        _ if allowed.iter().all(|grant| grant.host != ALL_HOSTS) => {
            let hosts: BTreeSet<&str> = allowed.iter().map(|grant| grant.host.as_str()).collect();
            format!("Yes, {user} may {act}, but only from {}.", words::list(hosts))
        }
        _ => format!("Yes, {user} may {act}."),
    };
    if wanted.is_none() {
        grants.retain(|grant| grant.ground != Ground::NoRule);
    }
    (summary, grants)
}

fn who_may(authorizer: &Authorizer, wanted: Option<Operation>, of: &Pattern) -> (String, Vec<Grant>) {
    let mut grants = judge(authorizer, EVERYONE, wanted, of);
    grants.retain(|grant| grant.ground != Ground::NoRule);
    for principal in authorizer.principals() {
        let is_own = |grant: &Grant| matches!(&grant.ground, Ground::Rule(rule) if rule.principal == principal);
        grants.extend(judge(authorizer, principal, wanted, of).into_iter().filter(is_own));
    }
    let users = |is_allowed: bool| -> BTreeSet<&str> {
        grants.iter().filter(|grant| grant.is_allowed() == is_allowed).map(|grant| grant.principal.as_str()).collect()
    };
    let (allowed, act) = (users(true), act(wanted, of));
    let list = |users: BTreeSet<&str>| words::list(users.into_iter().map(user_text));
    let excepted: BTreeSet<&str> =
        users(false).into_iter().filter(|user| wanted.is_some() && *user != EVERYONE).collect();
    let summary = match allowed.contains(EVERYONE) {
        true if excepted.is_empty() => format!("Everyone may {act}."),
        true => format!("Everyone may {act}, with exceptions for {}.", list(excepted)),
        false if allowed.is_empty() => format!("Only super users may {act}."),
        false => format!("{} may {act}.", list(allowed)),
    };
    grants.sort_by_key(|grant| !grant.is_allowed());
    (summary, grants)
}

fn what_may(authorizer: &Authorizer, principal: &str) -> (String, Vec<Grant>) {
    let user = user_text(principal);
    if authorizer.super_users.iter().any(|one| one.to_string() == principal) {
        return (format!("{user} is a super user, and may do everything."), Vec::new());
    }
    let mut by_pattern: BTreeMap<&Pattern, Vec<&Rule>> = BTreeMap::new();
    for rule in authorizer.rules_of(principal) {
        by_pattern.entry(&rule.pattern).or_default().push(rule);
    }
    let mut grants = Vec::new();
    for (pattern, rules) in by_pattern {
        // The verdict of a wider rule is listed here only where it overrides a rule for this pattern.
        let is_news = |grant: &Grant| {
            let is_overridden = |one: &&Rule| {
                one.permission == Permission::Allow
                    && (one.operation == Operation::All || grant.operations.contains(&one.operation))
            };
            matches!(&grant.ground, Ground::Rule(rule) if rule.pattern == *pattern
                || (rule.permission == Permission::Deny && rules.iter().any(is_overridden)))
        };
        grants.extend(judge(authorizer, principal, None, pattern).into_iter().filter(is_news));
    }
    let acts: BTreeSet<(u8, String)> = grants.iter().filter(|grant| grant.is_allowed()).map(main_act).collect();
    let denials = grants.iter().filter(|grant| !grant.is_allowed()).count();
    let exceptions =
        if denials == 0 { String::new() } else { format!(", with {}", words::count(denials, "exception")) };
    let mut shown = acts.iter().map(|(_, act)| act.as_str());
    let summary = match (shown.next(), shown.next(), shown.count()) {
        (None, ..) => format!("No rule allows {user} anything."),
        (Some(first), None, _) => format!("{user} may {first}{exceptions}."),
        (Some(first), Some(second), 0) => format!("{user} may {first} and {second}{exceptions}."),
        (Some(first), Some(second), more) => {
            format!("{user} may {first}, {second} and do {}{exceptions}.", words::count(more, "more thing"))
        }
    };
    (summary, grants)
}

/// Returns the most telling operation of a grant in words, after its rank.
fn main_act(grant: &Grant) -> (u8, String) {
    let resources = pattern_text(&grant.pattern);
    match &grant.ground {
        Ground::Rule(Rule { operation: Operation::All, .. }) => (0, format!("do everything with {resources}")),
        Ground::Rule(Rule { operation, .. }) if grant.operations.contains(operation) => {
            let rank = [Operation::Write, Operation::Read].iter().position(|one| one == operation).unwrap_or(2);
            (1 + 3 * grant.pattern.resource_type as u8 + rank as u8, act(Some(*operation), &grant.pattern))
        }
        _ => (u8::MAX, act(grant.operations.first().copied(), &grant.pattern)),
    }
}

/// Judges one operation or all on a pattern. A host gets a verdict of its own only where it differs.
fn judge(authorizer: &Authorizer, principal: &str, wanted: Option<Operation>, pattern: &Pattern) -> Vec<Grant> {
    let name = example_of(pattern);
    let Some(resource) = Resource::new(pattern.resource_type, &name) else { return Vec::new() };
    let places = authorizer.places(principal);
    let mut found: BTreeMap<(&str, Ground), Vec<Operation>> = BTreeMap::new();
    for &operation in resource.operations().iter().filter(|one| wanted.is_none_or(|wanted| wanted == **one)) {
        let mut elsewhere = None;
        for &(host, address) in &places {
            let ground = match authorizer.judge(principal, address, operation, resource) {
                // A rule for a range also decides for the narrower hosts in it.
                Verdict::Allowed(rule) | Verdict::Denied(rule) if rule.host != host => continue,
                Verdict::Allowed(rule) | Verdict::Denied(rule) => Ground::Rule(rule.clone()),
                Verdict::SuperUser => Ground::SuperUser,
                verdict if verdict.is_allowed() => Ground::Unmentioned,
                _ => Ground::NoRule,
            };
            if elsewhere.as_ref() != Some(&ground) {
                elsewhere.get_or_insert_with(|| ground.clone());
                found.entry((host, ground)).or_default().push(operation);
            }
        }
    }
    let grant = |((host, ground), operations): ((&str, Ground), Vec<Operation>)| Grant {
        principal: principal.to_owned(),
        pattern: pattern.clone(),
        host: host.to_owned(),
        operations,
        ground,
    };
    found.into_iter().map(grant).collect()
}

/// Returns an operation on resources in words, such as "write to topic orders".
fn act(operation: Option<Operation>, pattern: &Pattern) -> String {
    let resources = pattern_text(pattern);
    match operation {
        None => format!("use {resources}"),
        Some(Operation::Write) => format!("write to {resources}"),
        Some(Operation::DescribeConfigs) => format!("read the settings of {resources}"),
        Some(Operation::AlterConfigs) => format!("change the settings of {resources}"),
        Some(
            one @ (Operation::Read | Operation::Create | Operation::Delete | Operation::Alter | Operation::Describe),
        ) => {
            format!("{} {resources}", format!("{one:?}").to_lowercase())
        }
        Some(other) => format!("use {other:?} on {resources}"),
    }
}
