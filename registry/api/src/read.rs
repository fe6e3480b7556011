//! The endpoints that return one schema, and those that describe the registry itself.

use std::borrow::Cow;
use std::collections::BTreeSet;

use ottla_formats::{Format, Output, Validation};
use ottla_schema_log::{Guid, Metadata, Reference, RuleSet, Schema, subject};
use serde::Serialize;
use serde_json::json;

use crate::decide::{Exchange, Reply};
use crate::parse::{self, Parser};
use crate::response::{Code, Failure, PLAIN_TEXT, Response, excerpt};
use crate::rights::forbidden_schema;
use crate::scope::Numbered;

/// A schema in a response. Each endpoint sets the optional fields that it has.
#[derive(Serialize)]
#[serde(rename_all = "camelCase")]
pub(crate) struct View<'a> {
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) subject: Option<&'a str>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) version: Option<i32>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) id: Option<i32>,
    pub(crate) guid: Guid,
    pub(crate) schema_type: &'a str,
    #[serde(skip_serializing_if = "<[_]>::is_empty")]
    pub(crate) references: Cow<'a, [Reference]>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) metadata: Option<&'a Metadata>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) rule_set: Option<&'a RuleSet>,
    pub(crate) schema: Cow<'a, str>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) deleted: Option<bool>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) max_id: Option<i32>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) subjects: Option<BTreeSet<&'a str>>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) aliases: Option<&'a Vec<&'a str>>,
}

/// The versions that share the id in a request.
pub(crate) struct Found<'a> {
    pub(crate) context: &'a str,
    pub(crate) id: i32,
    /// The subject of one of the versions.
    subject: &'a str,
    version: Numbered<'a>,
    /// Whether the request has named that subject.
    is_named: bool,
}

impl<'a> View<'a> {
    /// Shows a schema of a subject as the query parameters `format` and `referenceFormat` ask.
    pub(crate) fn new(
        exchange: &Exchange<'_>,
        subject: &str,
        guid: Guid,
        schema: &'a Schema,
    ) -> Result<View<'a>, Failure> {
        let output = exchange.call.value("format").and_then(Output::from_name);
        let text = match output.filter(|output| output.format().name() == schema.schema_type) {
            Some(output) => {
                let parsed = Parser::new(exchange, 1).parse(subject, schema, Validation::Stored)?;
                Cow::Owned(parsed.render(output).map_err(|error| parse::invalid(output.format(), &error))?)
            }
            None => Cow::Borrowed(schema.text.as_str()),
        };
        let mut references = Cow::Borrowed(schema.references.as_slice());
        if exchange.call.value("referenceFormat") == Some("qualified") {
            for reference in references.to_mut() {
                reference.subject = subject::resolve(subject, &reference.subject);
            }
        }
        Ok(View {
            subject: None,
            version: None,
            id: None,
            guid,
            schema_type: &schema.schema_type,
            references,
            metadata: schema.metadata.as_ref(),
            rule_set: schema.rule_set.as_ref(),
            schema: text,
            deleted: None,
            max_id: None,
            subjects: None,
            aliases: None,
        })
    }

    /// Shows a whole version.
    pub(crate) fn of_version(
        exchange: &Exchange<'_>,
        subject: &'a str,
        found: Numbered<'a>,
    ) -> Result<View<'a>, Failure> {
        let (number, version) = found;
        Ok(View {
            subject: Some(subject),
            version: Some(number),
            id: Some(version.id),
            deleted: version.deleted.then_some(true),
            ..View::new(exchange, subject, version.guid, &version.schema)?
        })
    }

    fn into_text(self) -> Reply {
        let is_json = self.schema_type != Format::Protobuf.name();
        let response = Response::text(self.schema.into_owned());
        if is_json { response.into() } else { Response { content_type: PLAIN_TEXT, ..response }.into() }
    }
}

pub(crate) fn by_id(exchange: &Exchange<'_>) -> Result<Reply, Failure> {
    let Found { context, id, subject, version: (number, version), is_named } = find_id(exchange)?;
    let mut view = View::new(exchange, subject, version.guid, &version.schema)?;
    if is_named {
        (view.subject, view.version) = (Some(subject), Some(number));
    }
    view.max_id = exchange.call.flag("fetchMaxId").then(|| exchange.index.highest_id(context));
    view.subjects = exchange.call.flag("includeSubjects").then(|| {
        let uses = exchange.index.uses_of_id(context, id);
        let live = uses.filter(|&(subject, number)| exchange.version(subject, Some(number), false).is_some());
        live.map(|(subject, _)| subject).filter(|subject| exchange.guard.may_read(subject)).collect()
    });
    Ok(Reply::json(&view))
}

pub(crate) fn text_by_id(exchange: &Exchange<'_>) -> Result<Reply, Failure> {
    let Found { subject, version: (_, version), .. } = find_id(exchange)?;
    Ok(View::new(exchange, subject, version.guid, &version.schema)?.into_text())
}

pub(crate) fn by_guid(exchange: &Exchange<'_>) -> Result<Reply, Failure> {
    let text = exchange.call.parameter("guid").expect("the route has a GUID");
    let not_found = || Code::SchemaNotFound.because(format!("Schema {} not found", excerpt(text)));
    let guid = Guid::parse(text).ok_or_else(not_found)?;
    let index = exchange.index;
    let mut firsts = index.contexts().filter_map(|context| index.uses_of_guid(context, guid).next()).peekable();
    firsts.peek().ok_or_else(not_found)?;
    // References can mean other schemas in other contexts, so the answer is from the first context that the caller may read.
    let readable = firsts.find_map(|(subject, number)| {
        let version = index.version(subject, number)?;
        let same = index.uses_of_guid(subject::context(subject), guid).filter(|&(other, number)| {
            index.version(other, number).is_some_and(|other| other.schema == version.schema)
        });
        exchange.guard.may_read_schema(same).then_some((subject, version))
    });
    let (subject, version) = readable.ok_or_else(forbidden_schema)?;
    Ok(Reply::json(&View::new(exchange, subject, guid, &version.schema)?))
}

pub(crate) fn version(exchange: &Exchange<'_>) -> Result<Reply, Failure> {
    let (subject, found) = find_version(exchange, exchange.call.flag("deleted"))?;
    Ok(Reply::json(&View::of_version(exchange, &subject, found)?))
}

pub(crate) fn text_of_version(exchange: &Exchange<'_>) -> Result<Reply, Failure> {
    let (subject, found) = find_version(exchange, exchange.call.flag("deleted"))?;
    Ok(View::of_version(exchange, &subject, found)?.into_text())
}

pub(crate) fn by_metadata(exchange: &Exchange<'_>) -> Result<Reply, Failure> {
    let subject = exchange.subject();
    exchange.guard.read(&subject)?;
    let deleted = exchange.call.flag("deleted");
    let has_properties = |metadata: &Metadata| {
        let mut wanted = exchange.call.values("key").zip(exchange.call.values("value"));
        wanted.all(|(key, value)| metadata.properties.get(key).is_some_and(|found| found == value))
    };
    let mut versions = exchange.versions(&subject, deleted);
    match versions.rfind(|(_, version)| version.schema.metadata.as_ref().is_some_and(has_properties)) {
        Some(found) => Ok(Reply::json(&View::of_version(exchange, &subject, found)?)),
        None => Err(exchange.missing(&subject, deleted, Failure::no_schema())),
    }
}

pub(crate) fn root(_: &Exchange<'_>) -> Result<Reply, Failure> {
    Ok(Reply::json(&json!({})))
}

pub(crate) fn cluster(exchange: &Exchange<'_>) -> Result<Reply, Failure> {
    let settings = exchange.settings;
    let clusters = json!({"kafka-cluster": settings.cluster_id, "schema-registry-cluster": settings.group_id});
    Ok(Reply::json(&json!({"id": "", "scope": {"path": [], "clusters": clusters}})))
}

pub(crate) fn release(_: &Exchange<'_>) -> Result<Reply, Failure> {
    Ok(Reply::json(&json!({"version": env!("CARGO_PKG_VERSION")})))
}

pub(crate) fn leader(exchange: &Exchange<'_>) -> Result<Reply, Failure> {
    Ok(Reply::json(&json!({"master_available": exchange.has_leader})))
}

/// Finds the id in the path, and checks that the caller may read its schema.
///
/// The query parameter `subject` tells the context. A deserializer sends the subject that it expects, so a subject in the
/// default context is only a hint: its namesakes are tried, and then any subject of the default context.
pub(crate) fn find_id<'a>(exchange: &Exchange<'a>) -> Result<Found<'a>, Failure> {
    let Ok(id) = exchange.call.parameter("id").expect("the route has an id").parse::<i32>() else {
        return Err(Failure { is_miss: false, ..Code::NotFound.because("HTTP 404 Not Found") });
    };
    let index = exchange.index;
    let hint = exchange.follow_alias(exchange.qualify(exchange.call.value("subject").unwrap_or_default()));
    let (context, name) = subject::split(&hint);
    let in_subject = |wanted: String| {
        let number = index.versions(&wanted).rfind(|(_, version)| version.id == id)?.0;
        Some((index.name(&wanted)?, number))
    };
    let named = if name.is_empty() { None } else { exchange.namesakes(&hint).find_map(in_subject) };
    let (subject, number) = named
        .or_else(|| index.uses_of_id(context, id).next())
        .ok_or_else(|| Code::SchemaNotFound.because(format!("Schema {id} not found")))?;
    let context = subject::context(subject);
    // The named subject comes first: it is the likeliest to be readable, and an id can have thousands of others.
    if !exchange.guard.may_read_schema(named.into_iter().chain(index.uses_of_id(context, id))) {
        return Err(forbidden_schema());
    }
    let version = index.version(subject, number).expect("the index lists only versions that exist");
    Ok(Found { context, id, subject, version: (number, version), is_named: named.is_some() })
}

/// Finds the version in the path, and checks that the caller may read its schema.
pub(crate) fn find_version<'a>(exchange: &Exchange<'a>, deleted: bool) -> Result<(String, Numbered<'a>), Failure> {
    let (subject, number) = (exchange.subject(), exchange.call.version()?);
    let found = exchange
        .namesakes(&subject)
        .find_map(|name| exchange.version(&name, number, deleted).map(|found| (name, found)));
    let is_allowed = |(name, (number, _)): &(String, Numbered<'_>)| {
        exchange.guard.may_read_schema(std::iter::once((name.as_str(), *number)))
    };
    if let Some(found) = found.filter(is_allowed) {
        return Ok(found);
    }
    // A version that refers to this one, and gives access to it, may not have been replayed yet.
    exchange.guard.read(&subject).map_err(|failure| Failure { is_miss: true, ..failure })?;
    Err(exchange.missing(&subject, deleted, Failure::no_version(number.unwrap_or(-1))))
}
