//! Answers questions about access rules, and says whom a change to them affects.
//!
//! Every verdict comes from the broker's own [`Rules::judge`]. This module only chooses the requests to judge, and words
//! the result. Reading order: `question`, `answer`, `change`, `quota`.

mod answer;
mod change;
mod question;
mod quota;

use std::collections::BTreeSet;
use std::net::{IpAddr, Ipv4Addr, Ipv6Addr};

use ottla_authorization::host::{ALL_HOSTS, Range};
use ottla_authorization::rule::{ALL_NAMES, EVERYONE};
use ottla_authorization::{
    Operation, Pattern, PatternType, Permission, Resource, ResourceType, Rule, Rules, Settings, Verdict,
};
use ottla_vocabulary::{Principal, Uuid};

pub use self::answer::{Answer, Grant, Ground, Outcome, answer};
pub use self::change::{ActiveGroup, ActiveTopic, Activity, BASIS, inspect_change};
pub use self::question::{Question, Task};
pub use self::quota::{inspect_quota, quota_text, read_quota};
use crate::words;

/// The opening sentence for a visitor without the right to read the rules.
pub const HIDDEN: &str = "You may see your own rights, but not the rules behind them.";

/// An address that only the rules for all hosts match.
const ANYWHERE: IpAddr = IpAddr::V4(Ipv4Addr::UNSPECIFIED);
/// A name that no rule has. It stands for every other principal or resource.
const OTHER: &str = "\0";

/// A cluster's rules with the authorizer's settings, as far as they are known.
#[derive(Clone, Debug, Default)]
pub struct Authorizer {
    rules: Rules,
    /// The super users that are known.
    pub super_users: BTreeSet<Principal>,
    /// True if there may be more of them.
    pub hides_super_users: bool,
    /// `allow.everyone.if.no.acl.found`; `None` if it may be set.
    pub allows_unmentioned: Option<bool>,
    /// The class of the brokers' authorizer.
    pub class: Class,
}

/// The code that decides in the brokers.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub enum Class {
    /// The standard authorizer, which decides by the rules alone.
    Standard,
    /// The authorizer with this name.
    Other(String),
    /// The brokers' settings could not be read.
    #[default]
    Unknown,
}

impl Authorizer {
    /// Returns an authorizer with these rules and unknown settings.
    pub fn new(listed: impl IntoIterator<Item = Rule>) -> Authorizer {
        let mut rules = Rules::default();
        for (number, rule) in (0_u128..).zip(listed) {
            rules.insert(Uuid(number.to_le_bytes()), rule);
        }
        Authorizer { rules, hides_super_users: true, ..Authorizer::default() }
    }

    /// Returns the rules in unspecified order.
    pub fn rules(&self) -> impl Iterator<Item = &Rule> {
        self.rules.iter().map(|(_, rule)| &**rule)
    }

    /// Returns whether a rule exists.
    pub fn contains(&self, rule: &Rule) -> bool {
        self.rules.contains(rule)
    }

    /// Returns the principals that rules name, without the wildcard.
    pub fn principals(&self) -> BTreeSet<&str> {
        self.rules().map(|rule| rule.principal.as_str()).filter(|principal| *principal != EVERYONE).collect()
    }

    /// Returns whether a principal may do something, from any address that its rules tell apart.
    pub fn allows(&self, principal: &str, operation: Operation, resource: Resource<'_>) -> bool {
        let pattern = literal(resource);
        self.places(principal).iter().any(|place| self.judge(principal, place.1, operation, &pattern).is_allowed())
    }

    /// Judges a request. The wildcard stands for a principal without rules of its own. An unknown
    /// `allow.everyone.if.no.acl.found` counts as set, so that an answer can point it out.
    fn judge(&self, principal: &str, address: IpAddr, operation: Operation, pattern: &Pattern) -> Verdict<'_> {
        let (kind, name) = principal.split_once(':').filter(|_| principal != EVERYONE).unwrap_or(("User", OTHER));
        let allows_unmentioned = self.allows_unmentioned != Some(false);
        let settings = Settings { super_users: &self.super_users, allows_unmentioned };
        let (principal, example) = (Principal::new(kind, name), example_of(pattern));
        match Resource::new(pattern.resource_type, &example).filter(|_| pattern.pattern_type != PatternType::Any) {
            Some(resource) => self.rules.judge(settings, &principal, address, operation, resource),
            None => self.rules.judge_any(settings, &principal, address, operation, pattern.resource_type),
        }
    }

    /// Returns the rules that apply to a principal: its own, and those for everyone.
    fn rules_of(&self, principal: &str) -> Vec<&Rule> {
        let of = |principal| self.rules.of_principal(principal);
        of(principal).chain(of(EVERYONE).filter(|_| principal != EVERYONE)).collect()
    }

    /// Returns an address for each host in a principal's rules, after one that stands for all other hosts.
    fn places(&self, principal: &str) -> Vec<(&str, IpAddr)> {
        places(self.rules_of(principal))
    }
}

/// Returns the opening sentence of the screen. `None` stands for a cluster without an authorizer.
pub fn summary(authorizer: Option<&Authorizer>) -> String {
    let Some(authorizer) = authorizer else { return "Everyone who can connect may do everything.".to_owned() };
    if let Class::Other(class) = &authorizer.class {
        return format!("{} decides what users may do.", class.rsplit('.').next().unwrap_or(class));
    }
    let rules = words::subject(authorizer.rules.len(), "rule", ["decides", "decide"]);
    match (authorizer.rules.len(), authorizer.principals().len(), authorizer.allows_unmentioned) {
        (0, _, Some(false)) => "There are no rules, so only super users have access.".to_owned(),
        (0, _, Some(true)) => "There are no rules, so everything is open to everyone.".to_owned(),
        (0, _, None) => "There are no rules yet.".to_owned(),
        (_, 0, _) => format!("{rules} what everyone may do."),
        (_, users, _) => format!("{rules} what {} may do.", words::count(users, "user")),
    }
}

/// Returns a rule in words, such as "Allow billing Write on topic orders".
pub fn rule_text(rule: &Rule) -> String {
    let verb = if rule.permission == Permission::Allow { "Allow" } else { "Deny" };
    let from = if rule.host == ALL_HOSTS { String::new() } else { format!(" from {}", rule.host) };
    format!("{verb} {} {:?} on {}{from}", user_text(&rule.principal), rule.operation, pattern_text(&rule.pattern))
}

/// Returns a principal as people say it: `billing` for `User:billing`, unless that would be read as another principal.
pub fn user_text(principal: &str) -> &str {
    let short = if principal == EVERYONE { Some("everyone") } else { principal.strip_prefix("User:") };
    short.filter(|short| read_principal(short) == principal).unwrap_or(principal)
}

/// Reads a principal, or a user's name. Only a capitalized word before a colon is a kind, as in `Group:ops`.
pub fn read_principal(text: &str) -> String {
    let is_kind = |word: &str| word.starts_with(char::is_uppercase) && word.chars().all(char::is_alphabetic);
    match text.trim().split_once(':') {
        Some((kind, name)) if kind.eq_ignore_ascii_case("user") => format!("User:{}", name.trim()),
        Some((kind, name)) if is_kind(kind) => format!("{kind}:{name}"),
        _ if text.trim() == "everyone" => EVERYONE.to_owned(),
        _ => format!("User:{}", text.trim()),
    }
}

/// Returns the resources of a pattern in words, such as "topics that start with orders".
pub fn pattern_text(pattern: &Pattern) -> String {
    let (noun, name) = (noun(pattern.resource_type), &pattern.name);
    match pattern.pattern_type {
        _ if pattern.resource_type == ResourceType::Cluster => "the cluster".to_owned(),
        PatternType::Any => format!("any {noun}"),
        PatternType::Prefixed => format!("{noun}s that start with {name}"),
        _ if name == ALL_NAMES => format!("all {noun}s"),
        _ => format!("{noun} {name}"),
    }
}

fn noun(kind: ResourceType) -> &'static str {
    match kind {
        ResourceType::Topic => "topic",
        ResourceType::Group => "group",
        ResourceType::Cluster => "cluster",
        ResourceType::TransactionalId => "transactional id",
        ResourceType::DelegationToken => "delegation token",
        ResourceType::User => "user",
        ResourceType::Unknown | ResourceType::Any => "resource",
    }
}

/// Returns the pattern that covers only this resource.
fn literal(resource: Resource<'_>) -> Pattern {
    Pattern { resource_type: resource.kind(), pattern_type: PatternType::Literal, name: resource.name().to_owned() }
}

/// Returns the name of a resource that a pattern covers, and that no narrower pattern does.
fn example_of(pattern: &Pattern) -> String {
    match pattern.pattern_type {
        PatternType::Prefixed => format!("{}{OTHER}", pattern.name),
        _ if pattern.name == ALL_NAMES => OTHER.to_owned(),
        _ => pattern.name.clone(),
    }
}

/// Returns each host of some rules with an address that it includes and no narrower one does, after the wildcard.
fn places<'a>(rules: impl IntoIterator<Item = &'a Rule>) -> Vec<(&'a str, IpAddr)> {
    let spans: BTreeSet<_> = rules.into_iter().filter_map(|rule| Some((span(&rule.host)?, &*rule.host))).collect();
    let named = spans.iter().filter_map(|&(own @ (is_v4, first, last), host)| {
        // No range includes 0.0.0.0, which stands for all other hosts.
        let mut free = first.max(1);
        let inside = spans.range(((is_v4, first, 0), "")..=((is_v4, last, u128::MAX), "")).map(|(other, _)| *other);
        for (_, start, end) in inside.filter(|other| other.2 <= last && *other != own) {
            if start <= free {
                free = free.max(end.checked_add(1)?);
            }
        }
        let address = if is_v4 { Ipv4Addr::from_bits(free as u32).into() } else { Ipv6Addr::from_bits(free).into() };
        (free <= last).then_some((host, address))
    });
    std::iter::once((ALL_HOSTS, ANYWHERE)).chain(named).collect()
}

/// Returns whether a host is of IPv4, with its first and its last address; `None` for the wildcard, and for a host that
/// never matches.
fn span(host: &str) -> Option<(bool, u128, u128)> {
    let (is_v4, address, free_bits) = match (Range::parse(host), host.parse().ok()) {
        (Ok(Range::V4(network, bits)), _) => (true, network.to_bits().into(), 32 - bits),
        (Ok(Range::V6(network, bits)), _) => (false, network.to_bits(), 128 - bits),
        (Err(_), Some(IpAddr::V4(address))) => (true, address.to_bits().into(), 0),
        (Err(_), Some(IpAddr::V6(address))) => (false, address.to_bits(), 0),
        (Err(_), None) => return None,
    };
    let mask = u128::MAX.checked_shr(128 - free_bits).unwrap_or(0);
    Some((is_v4, address & !mask, address | mask))
}
