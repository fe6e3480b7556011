//! Registering a schema, and looking one up. Registering is idempotent: a version that already has the schema is
//! returned in every mode, without a write.

use ottla_formats::Validation;
use ottla_schema_log::subject::{self, DEFAULT_CONTEXT};
use ottla_schema_log::{Config, Guid, Mode, Record, Registration, Schema};

use crate::candidate::{self, Candidate, Submission, Target, VERSION_PROPERTY};
use crate::compatibility::Check;
use crate::decide::{Exchange, Reply};
use crate::delete;
use crate::read::View;
use crate::response::{Code, Failure};
use crate::scope::{self, Numbered};

pub(crate) fn register(exchange: &Exchange<'_>) -> Result<Reply, Failure> {
    submit(exchange, true)
}

fn submit(exchange: &Exchange<'_>, may_import: bool) -> Result<Reply, Failure> {
    let subject = exchange.subject();
    exchange.guard.read(&subject)?;
    scope::check_subject(&subject)?;
    let Submission { mut schema, id, target } = Submission::parse(exchange.body)?;
    let config = exchange.config(&subject);
    let is_import_mode = matches!(exchange.mode(&subject), Mode::Import | Mode::Forward);
    let is_import = is_import_mode && may_import;
    let latest = exchange.version(&subject, None, false).map(|(_, version)| &*version.schema);
    if let Some(latest) = latest.filter(|_| !is_import && schema.text.trim().is_empty()) {
        // The request only changes the metadata or the rules.
        schema = Schema { metadata: schema.metadata, rule_set: schema.rule_set, ..latest.clone() };
    }
    // An import copies a schema as it is.
    let validation = if is_import { Validation::Stored } else { candidate::validation(exchange, &config) };
    let normalize = !is_import && candidate::normalizes(exchange, &config);
    let verbatim = (is_import && exchange.call.flag("verbatim")).then(|| schema.text.clone());
    let candidate = Candidate::new(exchange, &subject, schema, validation, normalize)?;
    let contract = if is_import { candidate.own_contract() } else { candidate.full_contract(&config, latest) };

    let mut contracts = vec![contract.clone()];
    if !has_defaults_or_overrides(&config) && !is_import {
        contracts.insert(0, candidate.own_contract());
    }
    if let Some((number, found)) =
        candidate.find(exchange, &subject, &wanted(exchange, &subject, id, target), &contracts)
    {
        let view = View::new(exchange, &subject, found.guid, &found.schema)?;
        return Ok(Reply::json(&View { id: Some(found.id), version: Some(number), ..view }));
    }
    if is_import && id.is_none() {
        // A serializer must still find a schema that was normalized, or that has inherited its metadata.
        drop(candidate);
        return submit(exchange, false);
    }

    // Serializers also register the shared schemas that they import, which changes nothing.
    exchange.guard.write(&subject)?;
    check_mode(exchange, &subject, is_import_mode, id)?;
    let Candidate { mut schema, parsed, objection } = candidate;
    objection.map_or(Ok(()), Err)?;
    let number = decide_number(exchange, &subject, target, is_import)?;
    schema.text = verbatim.unwrap_or(schema.text);
    (schema.metadata, schema.rule_set) = contract;
    candidate::check_sensitive(exchange, "metadata", schema.metadata.as_ref())?;
    if !is_import {
        stamp(&mut schema, number, target);
        let check = Check { subject: &subject, config: &config, parsed: &parsed, metadata: schema.metadata.as_ref() };
        check_compatibility(exchange, &check)?;
    }
    let guid = schema.guid();
    let id = decide_id(exchange, &subject, &schema, guid, id)?;
    let view = View::new(exchange, &subject, guid, &schema)?;
    let reply = Reply::json(&View { id: Some(id), version: Some(number), ..view });
    Ok(reply.after(records(exchange, subject, number, Registration { id, guid, schema, deleted: false })))
}

pub(crate) fn look_up(exchange: &Exchange<'_>) -> Result<Reply, Failure> {
    /// Each namesake in another context costs a parse, and a client can create any number of contexts.
    const NAMESAKES_MAX: usize = 10;
    let subject = exchange.subject();
    exchange.guard.read(&subject)?;
    let Submission { schema, .. } = Submission::parse(exchange.body)?;
    let deleted = exchange.call.flag("deleted");
    let existing = exchange.namesakes(&subject).filter(|name| exchange.versions(name, deleted).next().is_some());
    let mut failure = exchange.missing(&subject, deleted, Failure::no_schema());
    if schema.text.trim().is_empty() {
        return Err(failure);
    }
    for name in existing.take(NAMESAKES_MAX) {
        let config = exchange.config(&name);
        let normalize = candidate::normalizes(exchange, &config);
        match Candidate::new(exchange, &name, schema.clone(), Validation::Stored, normalize) {
            Ok(candidate) => {
                let latest = exchange.version(&name, None, false).map(|(_, version)| &*version.schema);
                let contracts = [candidate.own_contract(), candidate.full_contract(&config, latest)];
                let versions: Vec<Numbered<'_>> = exchange.versions(&name, deleted).rev().collect();
                if let Some(found) = candidate.find(exchange, &name, &versions, &contracts) {
                    return Ok(Reply::json(&View::of_version(exchange, &name, found)?));
                }
            }
            // References resolve differently in each context, so a schema may be invalid in only some of them.
            Err(invalid) if name == subject => failure = invalid,
            Err(_) => {}
        }
    }
    Err(failure)
}

fn has_defaults_or_overrides(config: &Config) -> bool {
    config.default_metadata.is_some()
        || config.override_metadata.is_some()
        || config.default_rule_set.is_some()
        || config.override_rule_set.is_some()
}

/// Returns the versions that would satisfy a submission if they had its schema, the newest first.
fn wanted<'a>(exchange: &Exchange<'a>, subject: &str, id: Option<i32>, target: Target) -> Vec<Numbered<'a>> {
    let mut versions: Vec<Numbered<'a>> = match target {
        Target::Any => exchange.versions(subject, false).rev().collect(),
        Target::Latest => exchange.version(subject, None, false).into_iter().collect(),
        Target::Number(number) => exchange.version(subject, Some(number), false).into_iter().collect(),
    };
    versions.retain(|(_, version)| id.is_none_or(|id| id == version.id));
    versions
}

fn check_mode(exchange: &Exchange<'_>, subject: &str, is_import: bool, id: Option<i32>) -> Result<(), Failure> {
    exchange.check_writable(subject)?;
    let problem = match (is_import, id) {
        (true, None) => "is not in read-write mode; give the schema's id, or set the mode to READWRITE",
        (false, Some(_)) => "is not in import mode; leave out the id, or set the mode to IMPORT",
        (true, Some(_)) | (false, None) => return Ok(()),
    };
    Err(Code::NotPermitted.because(format!("Subject {subject} {problem}")))
}

/// Chooses the version number. Soft-deleted versions count, so their numbers are not used again.
fn decide_number(exchange: &Exchange<'_>, subject: &str, target: Target, is_import: bool) -> Result<i32, Failure> {
    if let (Target::Number(number), true) = (target, is_import) {
        // An import replaces an existing version, which must not change what other schemas mean.
        delete::check_unreferenced(exchange, subject, number, true, |_| false)?;
        return Ok(number);
    }
    let highest = exchange.index.versions(subject).next_back().map_or(0, |(number, _)| number);
    match (highest.checked_add(1), target) {
        (None, _) => Err(Code::NotPermitted.because(format!("Subject {subject} has used the last version number"))),
        (Some(next), Target::Number(number)) if number != next => Err(Code::InvalidSchema.because(format!(
            "Version is not one more than previous version: the next version is {next}; got {number}"
        ))),
        (Some(next), _) => Ok(next),
    }
}

/// Writes the version number into the metadata, if the request names a version or the metadata has the property.
fn stamp(schema: &mut Schema, number: i32, target: Target) {
    let has_property =
        schema.metadata.as_ref().is_some_and(|metadata| metadata.properties.contains_key(VERSION_PROPERTY));
    if has_property || target != Target::Any {
        schema.metadata.get_or_insert_default().properties.insert(VERSION_PROPERTY.to_owned(), number.to_string());
    }
}

fn check_compatibility(exchange: &Exchange<'_>, check: &Check<'_>) -> Result<(), Failure> {
    if exchange.call.flag("force") {
        return Ok(());
    }
    let versions: Vec<Numbered<'_>> = exchange.versions(check.subject, false).collect();
    let reasons = check.reasons(exchange, &versions)?;
    if reasons.is_empty() {
        return Ok(());
    }
    let code = if exchange.settings.legacy_api { Code::Conflict } else { Code::Incompatible };
    Err(code.because(format!(
        "Schema being registered is incompatible with an earlier schema for subject \"{}\", details: [{}]",
        check.subject,
        reasons.join(", ")
    )))
}

/// Chooses the id: the imported one, the one that the schema already has in this context, or the next.
fn decide_id(
    exchange: &Exchange<'_>,
    subject: &str,
    schema: &Schema,
    guid: Guid,
    id: Option<i32>,
) -> Result<i32, Failure> {
    let (index, context) = (exchange.index, subject::context(subject));
    let version = |(subject, number)| index.version(subject, number);
    if let Some(id) = id {
        return match index.uses_of_id(context, id).next().and_then(version) {
            Some(used) if *used.schema != *schema => Err(Code::NotPermitted.because(format!(
                "Overwrite new schema with id {id} is not permitted: the id stands for another schema in the context \
                 {context}. Delete that schema permanently, or import into another context"
            ))),
            _ => Ok(id),
        };
    }
    let known = index.uses_of_guid(context, guid).filter_map(version).find(|used| *used.schema == *schema);
    known.map(|used| used.id).or_else(|| index.highest_id(context).checked_add(1)).ok_or_else(|| {
        Code::NotPermitted.because(format!("Context {context} has used the last id; register in another context"))
    })
}

/// Returns the records of a new version. Confluent's registry first removes a soft-deleted version with the same id, which
/// loses the schema if the write is interrupted.
fn records(exchange: &Exchange<'_>, subject: String, number: i32, registration: Registration) -> Vec<Record> {
    let mut records = Vec::new();
    let context = subject::context(&subject);
    if context != DEFAULT_CONTEXT && !exchange.state.has_context(context) {
        records.push(Record::Context { context: context.to_owned(), exists: true });
    }
    records.push(Record::Version { subject, version: number, registration: Some(Box::new(registration)) });
    records
}
