//! The endpoints that return lists. A list leaves out what the caller may not read, before `offset` and `limit` apply.

use std::collections::{BTreeMap, BTreeSet};

use ottla_formats::Format;
use ottla_schema_log::{Guid, subject};
use serde_json::{Value, json};

use crate::decide::{Exchange, Reply};
use crate::read::{self, View};
use crate::response::{Code, Failure, Response};
use crate::scope::{ALL_CONTEXTS, Numbered};

/// The schemas in one response, as in Confluent's registry.
const SCHEMAS_MAX: usize = 1000;

/// The size of a response with many schemas, which is built in memory.
const SCHEMAS_BYTES_MAX: usize = 64 << 20;

/// The count for lists of names and numbers, which are much smaller than the state.
const ALL: usize = usize::MAX;

pub(crate) fn subjects(exchange: &Exchange<'_>) -> Result<Reply, Failure> {
    let call = exchange.call;
    let default = if call.context.is_some() { "" } else { ALL_CONTEXTS };
    let prefix = Prefix::new(exchange, call.values("subjectPrefix").next().unwrap_or(default));
    let (deleted, deleted_only) = (call.flag("deleted"), call.flag("deletedOnly"));
    let subjects = prefix.subjects(exchange).filter(|subject| {
        let is_live = exchange.version(subject, None, false).is_some();
        (if deleted_only { !is_live } else { is_live || deleted }) && exchange.guard.may_read(subject)
    });
    // All subjects are checked, so that the shell is asked about all topics at once.
    let subjects: Vec<&str> = subjects.collect();
    Ok(Reply::json(&call.page(subjects, ALL)?))
}

pub(crate) fn versions(exchange: &Exchange<'_>) -> Result<Reply, Failure> {
    let (call, subject) = (exchange.call, exchange.subject());
    exchange.guard.read(&subject)?;
    let (as_negative, deleted_only) = (call.flag("deletedAsNegative"), call.flag("deletedOnly"));
    let mut versions = exchange.versions(&subject, as_negative || deleted_only || call.flag("deleted")).peekable();
    if versions.peek().is_none() {
        return Err(Failure::no_subject(&subject));
    }
    let numbers = versions
        .filter(|(_, version)| version.deleted || as_negative || !deleted_only)
        .map(|(number, version)| if version.deleted && as_negative { -number } else { number });
    Ok(Reply::json(&call.page(numbers, ALL)?))
}

pub(crate) fn schemas(exchange: &Exchange<'_>) -> Result<Reply, Failure> {
    let call = exchange.call;
    let prefix = Prefix::new(exchange, call.value("subjectPrefix").unwrap_or_default());
    let mut aliases: BTreeMap<&str, Vec<&str>> = BTreeMap::new();
    if call.flag("aliases") {
        for name in exchange.state.configs().keys().filter(|name| prefix.matches(name)) {
            if let Some(target) = exchange.index.name(&exchange.follow_alias(name.clone()))
                && target != name
                && exchange.guard.may_read(name)
            {
                aliases.entry(target).or_default().push(name);
            }
        }
    }
    let mut subjects: BTreeSet<&str> = prefix.subjects(exchange).chain(aliases.keys().copied()).collect();
    subjects.retain(|subject| exchange.guard.may_read(subject));
    let (deleted, latest_only, rule_type) = (call.flag("deleted"), call.flag("latestOnly"), call.value("ruleType"));
    let has_rule = |(_, (_, version)): &(&str, Numbered<'_>)| {
        let mut rules = version.schema.rule_set.iter().flat_map(|rule_set| rule_set.rules());
        rule_type.is_none_or(|wanted| rules.any(|rule| rule.executor == wanted))
    };
    let versions = subjects.into_iter().flat_map(|subject| {
        let skipped = if latest_only { exchange.versions(subject, deleted).count().saturating_sub(1) } else { 0 };
        exchange.versions(subject, deleted).skip(skipped).map(move |found| (subject, found))
    });
    let mut body = String::from("[");
    for (position, (subject, found)) in call.page(versions.filter(has_rule), SCHEMAS_MAX)?.into_iter().enumerate() {
        let view = View { aliases: aliases.get(subject), ..View::of_version(exchange, subject, found)? };
        body += if position == 0 { "" } else { "," };
        body += &serde_json::to_string(&view).expect("all map keys are strings");
        if exchange.settings.small_list_bytes_max < body.len() {
            exchange.require_large_turn()?;
        }
        if SCHEMAS_BYTES_MAX < body.len() {
            let message = format!("The response exceeds the limit of {SCHEMAS_BYTES_MAX} bytes; use limit={position}");
            return Err(Code::SchemaTooLarge.because(message));
        }
    }
    Ok(Response::text(body + "]").into())
}

pub(crate) fn subjects_of_id(exchange: &Exchange<'_>) -> Result<Reply, Failure> {
    let subjects: BTreeSet<&str> = uses_of_id(exchange)?.into_iter().map(|(subject, _)| subject).collect();
    Ok(Reply::json(&exchange.call.page(subjects, ALL)?))
}

pub(crate) fn versions_of_id(exchange: &Exchange<'_>) -> Result<Reply, Failure> {
    let versions =
        uses_of_id(exchange)?.into_iter().map(|(subject, number)| json!({"subject": subject, "version": number}));
    Ok(Reply::json(&exchange.call.page(versions, ALL)?))
}

pub(crate) fn ids_of_guid(exchange: &Exchange<'_>) -> Result<Reply, Failure> {
    let index = exchange.index;
    let guid = exchange.call.parameter("guid").and_then(Guid::parse);
    let in_context = |context: &str| {
        let uses = index.uses_of_guid(context, guid?);
        let (subject, number) = uses.clone().next()?;
        let id = index.version(subject, number)?.id;
        exchange.guard.may_read_schema(uses).then(|| json!({"context": context, "id": id}))
    };
    let ids: Vec<Value> = index.contexts().filter_map(in_context).collect();
    Ok(Response { is_miss: ids.is_empty(), ..Response::json(&ids) }.into())
}

pub(crate) fn referrers(exchange: &Exchange<'_>) -> Result<Reply, Failure> {
    let (subject, (number, _)) = read::find_version(exchange, true)?;
    let deleted = exchange.call.flag("deleted");
    let readable = exchange.state.referrers(&subject, number).filter(|(subject, _)| exchange.guard.may_read(subject));
    let ids: BTreeSet<i32> =
        readable.filter_map(|(subject, number)| Some(exchange.version(subject, Some(number), deleted)?.1.id)).collect();
    Ok(Reply::json(&exchange.call.page(ids, ALL)?))
}

pub(crate) fn contexts(exchange: &Exchange<'_>) -> Result<Reply, Failure> {
    let prefix = exchange.call.value("contextPrefix").unwrap_or_default();
    let contexts = exchange.state.contexts().filter(|context| context.starts_with(prefix));
    Ok(Reply::json(&exchange.call.page(contexts, ALL)?))
}

pub(crate) fn types(_: &Exchange<'_>) -> Result<Reply, Failure> {
    Ok(Reply::json(&Format::ALL.map(Format::name)))
}

/// Serializers ask for a topic's associations before their first record, and name the subject after the topic if there
/// are none. After a takeover they must still find those that Confluent's registry has written.
pub(crate) fn associations(exchange: &Exchange<'_>) -> Result<Reply, Failure> {
    const FIELDS: [&str; 9] = [
        "subject",
        "guid",
        "resourceName",
        "resourceNamespace",
        "resourceId",
        "resourceType",
        "associationType",
        "lifecycle",
        "frozen",
    ];
    let call = exchange.call;
    let types: Vec<&str> = call.values("associationType").collect();
    let filters = [
        ("resourceName", call.parameter("name")),
        ("resourceNamespace", call.parameter("namespace").filter(|&namespace| namespace != "-")),
        ("resourceType", call.value("resourceType")),
        ("lifecycle", call.value("lifecycle")),
    ];
    let matches = |association: &&Value| {
        filters.iter().all(|(field, wanted)| wanted.is_none_or(|wanted| association[field] == wanted))
            && (types.is_empty() || types.iter().any(|wanted| association["associationType"] == *wanted))
            && association["subject"].as_str().is_some_and(|subject| exchange.guard.may_read(subject))
    };
    let found: Vec<BTreeMap<&str, &Value>> = (exchange.state.associations().filter(matches))
        .map(|association| FIELDS.into_iter().filter_map(|field| Some((field, association.get(field)?))).collect())
        .collect();
    Ok(Reply::json(&call.page(found, ALL)?))
}

/// Returns the versions that use the id in the path.
fn uses_of_id<'a>(exchange: &Exchange<'a>) -> Result<Vec<(&'a str, i32)>, Failure> {
    let found = read::find_id(exchange)?;
    let deleted = exchange.call.flag("deleted");
    let is_listed = |&(subject, number): &(&str, i32)| {
        exchange.version(subject, Some(number), deleted).is_some() && exchange.guard.may_read(subject)
    };
    Ok(exchange.index.uses_of_id(found.context, found.id).filter(is_listed).collect())
}

/// The query parameter `subjectPrefix`.
enum Prefix {
    /// The start of names in one context, with that context's prefix.
    InContext(String),
    /// The start of names in any context.
    Anywhere(String),
}

impl Prefix {
    fn new(exchange: &Exchange<'_>, text: &str) -> Prefix {
        match text.strip_prefix(ALL_CONTEXTS) {
            Some(start) => Prefix::Anywhere(start.to_owned()),
            None => Prefix::InContext(exchange.qualify(text)),
        }
    }

    fn matches(&self, name: &str) -> bool {
        match self {
            Prefix::InContext(start) => name.starts_with(start) && subject::context(name) == subject::context(start),
            Prefix::Anywhere(start) => subject::split(name).1.starts_with(start),
        }
    }

    fn subjects<'a>(&self, exchange: &Exchange<'a>) -> impl Iterator<Item = &'a str> {
        let start = match self {
            Prefix::InContext(start) => start.as_str(),
            Prefix::Anywhere(_) => "",
        };
        exchange.index.subjects(start).filter(|name| self.matches(name))
    }
}
