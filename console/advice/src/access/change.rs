//! Says who would be refused after a change to the rules, by judging the same requests before and after it.

use std::collections::{BTreeMap, BTreeSet};

use ottla_authorization::host::ALL_HOSTS;
use ottla_authorization::rule::{ALL_NAMES, EVERYONE};
use ottla_authorization::{Operation, Pattern, PatternType, Resource, ResourceType, Rule};

use super::{ANYWHERE, Authorizer, example_of, literal, noun, pattern_text, places, user_text};
use crate::{Severity, words};

/// The sentence that says what a preview stands on.
pub const BASIS: &str = "This follows from the rules and from what is active now, not from the brokers' audit log.";
/// The verdicts that one preview compares. They take about a second.
const VERDICTS_MAX: usize = 1_000_000;
/// The losses, and the gains, that are spelled out.
const SENTENCES_MAX: usize = 8;

/// The topics and groups that exist, as far as the visitor may see them.
#[derive(Clone, Debug, Default)]
pub struct Activity {
    /// The topics.
    pub topics: Vec<ActiveTopic>,
    /// The groups.
    pub groups: Vec<ActiveGroup>,
}

/// A topic with its inflow.
#[derive(Clone, Debug)]
pub struct ActiveTopic {
    /// Its name.
    pub name: String,
    /// True if messages arrive now.
    pub is_written: bool,
    /// The bytes that arrive per second; `None` before that is measured.
    pub bytes_per_second: Option<f64>,
}

/// A group with its topics.
#[derive(Clone, Debug)]
pub struct ActiveGroup {
    /// Its id.
    pub id: String,
    /// True if it has members now.
    pub has_members: bool,
    /// The topics that it reads.
    pub topics: BTreeSet<String>,
}

/// A principal, the hosts that it connects from, and the kind of resource.
type Party<'a> = (&'a str, &'a str, ResourceType);
/// The operations whose verdict changes, by the resources concerned.
type Changed<'a> = BTreeMap<Party<'a>, BTreeMap<&'a Pattern, Vec<Operation>>>;

/// Returns the consequences of creating and deleting rules, worst first. `visitor` is the principal who asks.
pub fn inspect_change(
    before: &Authorizer,
    change: (&[Rule], &[Rule]),
    activity: &Activity,
    visitor: &str,
) -> Vec<(Severity, String)> {
    let assuming = |is_open| Authorizer { allows_unmentioned: Some(is_open), ..before.clone() };
    let mut found = compare(&assuming(before.allows_unmentioned == Some(true)), change, activity, visitor);
    if before.allows_unmentioned.is_none() {
        // Either value has losses of its own: the last rule for a resource is removed, or the first is added.
        let mut further = compare(&assuming(true), change, activity, visitor);
        further.retain(|one| one.0 <= Severity::Look && !found.contains(one));
        let doubt = "Only if allow.everyone.if.no.acl.found is true, which the brokers do not tell:";
        found.extend(further.into_iter().map(|(_, text)| (Severity::Unknown, format!("{doubt} {text}"))));
    }
    found
}

fn compare(
    before: &Authorizer,
    (created, deleted): (&[Rule], &[Rule]),
    activity: &Activity,
    visitor: &str,
) -> Vec<(Severity, String)> {
    let kept = before.rules().filter(|rule| !deleted.contains(rule));
    let after = Authorizer { rules: Authorizer::new(kept.chain(created).cloned()).rules, ..before.clone() };
    let changed: Vec<&Rule> = created.iter().chain(deleted).collect();
    let patterns = concerned(before, &changed, activity);
    let mut principals: BTreeSet<&str> = changed.iter().map(|rule| rule.principal.as_str()).collect();
    if principals.contains(EVERYONE) {
        principals.extend(before.principals());
    }
    // The first rule for a resource can close it to everyone else.
    principals.insert(EVERYONE);
    let (mut lost, mut gained, mut verdicts) = (Changed::new(), Changed::new(), 0);
    for principal in principals {
        let places = places(before.rules_of(principal).into_iter().chain(changed.iter().copied()));
        for pattern in &patterns {
            let Some(resource) = Resource::new(pattern.resource_type, "") else { continue };
            verdicts += places.len() * resource.operations().len();
            if VERDICTS_MAX < verdicts {
                break;
            }
            for &operation in resource.operations() {
                let both = |address| {
                    [before, &after].map(|one| one.judge(principal, address, operation, pattern).is_allowed())
                };
                let elsewhere = both(ANYWHERE);
                for (host, address) in &places {
                    let [was, is] = both(*address);
                    if was != is && (*host == ALL_HOSTS || [was, is] != elsewhere) {
                        let changed = if was { &mut lost } else { &mut gained };
                        let of_party = changed.entry((principal, *host, pattern.resource_type)).or_default();
                        of_party.entry(pattern).or_default().push(operation);
                    }
                }
            }
        }
    }
    let mut found = losses(before, &lost, activity, visitor);
    if VERDICTS_MAX < verdicts {
        found.push((
            Severity::Unknown,
            "The change concerns too many users and resources to check them all.".to_owned(),
        ));
    } else if found.is_empty() {
        found.push((Severity::Note, "Nobody would be refused anything that is allowed now.".to_owned()));
    }
    let gains = grouped(&gained).into_iter().map(|(party, operations, patterns)| {
        (Severity::Note, format!("{} would be allowed {}.", who(party), what(party, &operations, &patterns)))
    });
    found.extend(shortened(gains.collect()));
    found
}

/// Returns the patterns of the changed rules, with the resources and the narrower patterns that they cover.
fn concerned(before: &Authorizer, changed: &[&Rule], activity: &Activity) -> BTreeSet<Pattern> {
    let topics = activity.topics.iter().map(|topic| literal(Resource::Topic(&topic.name)));
    let groups = activity.groups.iter().map(|group| literal(Resource::Group(&group.id)));
    let covers = |wide: &Pattern, narrow: &Pattern| {
        let is_prefix = wide.pattern_type == PatternType::Prefixed;
        wide.resource_type == narrow.resource_type
            && if is_prefix { narrow.name.starts_with(&wide.name) } else { wide.name == ALL_NAMES }
    };
    let known = topics.chain(groups).chain(before.rules().map(|rule| rule.pattern.clone()));
    let covered = known.filter(|pattern| changed.iter().any(|rule| covers(&rule.pattern, pattern)));
    covered.chain(changed.iter().map(|rule| rule.pattern.clone())).collect()
}

fn losses(before: &Authorizer, lost: &Changed<'_>, activity: &Activity, visitor: &str) -> Vec<(Severity, String)> {
    let mut found = Vec::new();
    for (party, operations, patterns) in grouped(lost) {
        let (principal, _, kind) = party;
        let names: BTreeSet<&str> = patterns.iter().filter(|one| is_one(one)).map(|one| one.name.as_str()).collect();
        let loses = |wanted, operation| kind == wanted && operations.contains(&operation);
        let mut effects = Vec::new();
        let written = activity.topics.iter().filter(|topic| topic.is_written).map(|topic| topic.name.as_str());
        let written: Vec<&str> = written.filter(|name| names.contains(name)).collect();
        if loses(ResourceType::Topic, Operation::Write) && !written.is_empty() {
            effects.push(format!("Messages are arriving in {} now.", words::list(written)));
        }
        let is_hit = |group: &&ActiveGroup| {
            let reads =
                loses(ResourceType::Topic, Operation::Read) && group.topics.iter().any(|one| names.contains(&**one));
            (reads && before.allows(principal, Operation::Read, Resource::Group(&group.id)))
                || (loses(ResourceType::Group, Operation::Read) && names.contains(&*group.id))
        };
        let groups: Vec<_> = activity.groups.iter().filter(|group| group.has_members).filter(is_hit).collect();
        if !groups.is_empty() {
            effects.push(format!("That may stop {}.", words::named("group", groups.iter().map(|group| &group.id))));
        }
        if loses(ResourceType::Cluster, Operation::Alter) && principal == visitor {
            effects.push("That is you: you could not change rules any more, nor put this change back.".to_owned());
        }
        let severity = if effects.is_empty() { Severity::Look } else { Severity::ActNow };
        effects.insert(0, format!("{} would be refused {}.", who(party), what(party, &operations, &patterns)));
        found.push((severity, effects.join(" ")));
    }
    found.sort_by_key(|(severity, _)| *severity);
    shortened(found)
}

/// Joins the resources on which a party gains or loses the same operations.
fn grouped<'a>(changed: &Changed<'a>) -> Vec<(Party<'a>, Vec<Operation>, Vec<&'a Pattern>)> {
    let mut joined: BTreeMap<(Party<'a>, Vec<Operation>), Vec<&'a Pattern>> = BTreeMap::new();
    for (party, patterns) in changed {
        for (pattern, operations) in patterns {
            joined.entry((*party, operations.clone())).or_default().push(*pattern);
        }
    }
    joined.into_iter().map(|((party, operations), patterns)| (party, operations, patterns)).collect()
}

fn shortened(mut sentences: Vec<(Severity, String)>) -> Vec<(Severity, String)> {
    if let Some(&(severity, _)) = sentences.get(SENTENCES_MAX) {
        let rest = sentences.drain(SENTENCES_MAX..).count();
        sentences.push((severity, format!("And {} of this kind.", words::count(rest, "more change"))));
    }
    sentences
}

fn who((principal, host, _): Party<'_>) -> String {
    let user = if principal == EVERYONE { "Every user without a rule for it" } else { user_text(principal) };
    if host == ALL_HOSTS { user.to_owned() } else { format!("{user} from {host}") }
}

fn what((_, _, kind): Party<'_>, operations: &[Operation], patterns: &[&Pattern]) -> String {
    let (single, wide): (Vec<&Pattern>, Vec<&Pattern>) = patterns.iter().copied().partition(|one| is_one(one));
    let names = words::named(noun(kind), single.iter().map(|one| &one.name));
    let resources = match (wide.iter().min_by_key(|one| example_of(one).len()), &single[..]) {
        (None, _) if kind == ResourceType::Cluster => "the cluster".to_owned(),
        (None, _) => names,
        (Some(widest), []) => pattern_text(widest),
        (Some(widest), _) => format!("{}, such as {names}", pattern_text(widest)),
    };
    format!("{} on {resources}", words::list(operations.iter().map(|one| format!("{one:?}"))))
}

/// Returns whether a pattern names one resource.
fn is_one(pattern: &Pattern) -> bool {
    pattern.pattern_type == PatternType::Literal && pattern.name != ALL_NAMES
}
