//! Answers a question about access with a sentence, and with the rule behind each part of it.
//!
//! The answer is yes or no only if it is the same for every address and every setting that is not known.

use std::collections::{BTreeMap, BTreeSet};
use std::net::IpAddr;

use ottla_authorization::host::{self, ALL_HOSTS};
use ottla_authorization::rule::EVERYONE;
use ottla_authorization::{Operation, Pattern, PatternType, Permission, Resource, Rule, Verdict};

use super::question::Need;
use super::{Authorizer, Class, Question, Task, pattern_text, user_text};
use crate::words;

const UNCOVERED: &str = "A resource that no rule covers is open to everyone";

/// The answer to a question.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Answer {
    /// The answer in words.
    pub summary: String,
    /// The answer for one user and one task. It is unknown for all wider questions.
    pub outcome: Outcome,
    /// The limits of the answer, in sentences.
    pub notes: Vec<String>,
    /// The verdicts that it stands on.
    pub grants: Vec<Grant>,
}

/// What the brokers would do, from best to worst.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Outcome {
    /// They allow it.
    Allowed,
    /// It depends on something that is not known.
    Unknown,
    /// They refuse it.
    Refused,
}

/// Operations that are allowed or denied on the same ground.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Grant {
    /// The principal, or the wildcard for all that have no verdict of their own.
    pub principal: String,
    /// The resources.
    pub pattern: Pattern,
    /// The operations.
    pub operations: BTreeSet<Operation>,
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
    /// No rule covers the resource, and that setting is not known.
    HiddenDefault,
    /// Denied: no rule allows it.
    NoRule,
}

impl Ground {
    /// Returns the outcome that follows from this ground.
    pub fn outcome(&self) -> Outcome {
        match self {
            Ground::Rule(Rule { permission: Permission::Allow, .. }) | Ground::SuperUser | Ground::Unmentioned => {
                Outcome::Allowed
            }
            Ground::HiddenDefault => Outcome::Unknown,
            Ground::Rule(_) | Ground::NoRule => Outcome::Refused,
        }
    }
}

/// Answers a question.
pub fn answer(authorizer: &Authorizer, question: &Question<'_>) -> Answer {
    let (mut outcome, mut summary, grants) = match question.task {
        Some(task) if question.principal == EVERYONE => who_may(authorizer, question.address, task),
        Some(task) => may(authorizer, question, task),
        None => what_may(authorizer, question),
    };
    let mut notes = Vec::new();
    let doubt = match &authorizer.class {
        Class::Standard => None,
        Class::Other(class) => Some(format!("the brokers use the authorizer {class}")),
        Class::Unknown => Some("the brokers' settings, which name their authorizer, could not be read".to_owned()),
    };
    if let Some(doubt) = doubt {
        notes.push(format!("If only the rules count: {summary}"));
        (outcome, summary) = (Outcome::Unknown, format!("That cannot be known, because {doubt}."));
    }
    if outcome != Outcome::Allowed && authorizer.hides_super_users {
        notes.push("Super users may do everything, and the brokers do not tell you who they are.".to_owned());
    }
    if question.principal == EVERYONE && !authorizer.super_users.is_empty() {
        let names = words::list(authorizer.super_users.iter().map(|user| user.name()));
        notes.push(format!("Super users, such as {names}, need no rule."));
    }
    if question.task.is_none() || grants.iter().any(|grant| grant.ground == Ground::HiddenDefault) {
        notes.extend(match authorizer.allows_unmentioned {
            Some(is_open) => is_open.then(|| format!("{UNCOVERED}.")),
            None => Some(format!("{UNCOVERED} if allow.everyone.if.no.acl.found is true, which the brokers hide.")),
        });
    }
    Answer { summary, outcome, notes, grants }
}

fn may(authorizer: &Authorizer, question: &Question<'_>, task: Task<'_>) -> (Outcome, String, Vec<Grant>) {
    let (outcomes, grants) = judge(authorizer, &question.principal, question.address, &task.needs());
    let from = question.address.map(|address| format!(" from {address}")).unwrap_or_default();
    let (user, act) = (user_text(&question.principal), task.text() + &from);
    let refused = grants.iter().filter(|grant| grant.ground.outcome() == Outcome::Refused).map(|grant| {
        let why = if grant.ground == Ground::NoRule { "no rule allows" } else { "a rule denies" };
        let operations = words::list(grant.operations.iter().map(|one| format!("{one:?}")));
        format!("{why} {operations} on {}", pattern_text(&grant.pattern))
    });
    let why = words::list(refused.collect::<BTreeSet<_>>());
    let (outcome, summary) = match Vec::from_iter(outcomes)[..] {
        [Outcome::Allowed] => (Outcome::Allowed, format!("Yes, {user} may {act}.")),
        [Outcome::Refused] if authorizer.hides_super_users => {
            (Outcome::Unknown, format!("Unless {user} is a super user, {user} may not {act}: {why}."))
        }
        [Outcome::Refused] => (Outcome::Refused, format!("No, {user} may not {act}: {why}.")),
        [Outcome::Unknown] => (Outcome::Unknown, format!("It depends on a hidden setting whether {user} may {act}.")),
        _ => (Outcome::Unknown, format!("It depends on the client's address whether {user} may {act}.")),
    };
    (outcome, summary, grants)
}

fn who_may(authorizer: &Authorizer, address: Option<IpAddr>, task: Task<'_>) -> (Outcome, String, Vec<Grant>) {
    let (needs, act) = (task.needs(), task.text());
    let (mut sure, mut unsure, mut refused, mut grants) = (Vec::new(), Vec::new(), Vec::new(), Vec::new());
    for principal in [EVERYONE].into_iter().chain(authorizer.principals()) {
        let (outcomes, found) = judge(authorizer, principal, address, &needs);
        match Vec::from_iter(outcomes)[..] {
            [Outcome::Allowed] => sure.push(user_text(principal)),
            [Outcome::Refused] => refused.push(user_text(principal)),
            _ => unsure.push(user_text(principal)),
        }
        let is_own = |grant: &Grant| match &grant.ground {
            Ground::Rule(rule) => rule.principal == principal,
            ground => principal == EVERYONE && *ground != Ground::NoRule,
        };
        if found.iter().any(is_own) {
            grants.extend(found);
        }
    }
    let mut summary = match sure.first() {
        Some(&"everyone") if refused.is_empty() && unsure.is_empty() => format!("Everyone may {act}."),
        Some(&"everyone") => format!("Everyone but {} may {act}.", words::list(refused.iter().chain(&unsure))),
        Some(_) => format!("{} may {act}.", words::list(sure)),
        None if unsure.is_empty() => format!("Only super users may {act}."),
        None => format!("Super users may {act}."),
    };
    if !unsure.is_empty() {
        summary += &format!(" For {}, it depends on the address or on a hidden setting.", words::list(unsure));
    }
    (Outcome::Unknown, summary, grants)
}

fn what_may(authorizer: &Authorizer, question: &Question<'_>) -> (Outcome, String, Vec<Grant>) {
    let (principal, user) = (&question.principal, user_text(&question.principal));
    if authorizer.super_users.iter().any(|one| one.to_string() == *principal) {
        return (Outcome::Unknown, format!("{user} is a super user, and may do everything."), Vec::new());
    }
    let mut rules = authorizer.rules_of(principal);
    rules.retain(|rule| question.address.is_none_or(|address| host::includes(&rule.host, address)));
    let summary = format!("{} to {user}.", words::subject(rules.len(), "rule", ["applies", "apply"]));
    let mut by_pattern: BTreeMap<&Pattern, Vec<&Rule>> = BTreeMap::new();
    for rule in rules {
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
        let operations = Resource::new(pattern.resource_type, "").map_or(&[][..], Resource::operations);
        let needs = Vec::from_iter(operations.iter().map(|operation| vec![(*operation, pattern.clone())]));
        grants.extend(judge(authorizer, principal, question.address, &needs).1.into_iter().filter(is_news));
    }
    (Outcome::Unknown, summary, grants)
}

/// Judges all needs from an address, or from each address that the rules tell apart. Returns the outcomes that occur.
fn judge(
    authorizer: &Authorizer,
    principal: &str,
    address: Option<IpAddr>,
    needs: &[Need],
) -> (BTreeSet<Outcome>, Vec<Grant>) {
    let (mut outcomes, mut found) = (BTreeSet::new(), BTreeMap::<_, BTreeSet<Operation>>::new());
    for (_, address) in address.map_or_else(|| authorizer.places(principal), |address| vec![(ALL_HOSTS, address)]) {
        let mut worst = Outcome::Allowed;
        for need in needs {
            let judged = need.iter().map(|right| (ground_of(authorizer, principal, address, right), right));
            let (ground, (operation, pattern)) = judged.min_by_key(|one| one.0.outcome()).expect("a need has a right");
            // The right to any topic nearly always follows from the right to this one, so it is shown only where it decides.
            if need[0].1.pattern_type != PatternType::Any || worst < ground.outcome() {
                worst = worst.max(ground.outcome());
                found.entry((pattern, ground)).or_default().insert(*operation);
            }
        }
        outcomes.insert(worst);
    }
    let grant = |((pattern, ground), operations): ((&Pattern, _), _)| Grant {
        principal: principal.to_owned(),
        pattern: pattern.clone(),
        operations,
        ground,
    };
    (outcomes, found.into_iter().map(grant).collect())
}

fn ground_of(authorizer: &Authorizer, principal: &str, address: IpAddr, right: &(Operation, Pattern)) -> Ground {
    match authorizer.judge(principal, address, right.0, &right.1) {
        Verdict::Allowed(rule) | Verdict::Denied(rule) => Ground::Rule(rule.clone()),
        Verdict::SuperUser => Ground::SuperUser,
        verdict if !verdict.is_allowed() => Ground::NoRule,
        _ if authorizer.allows_unmentioned.is_some() => Ground::Unmentioned,
        _ => Ground::HiddenDefault,
    }
}
