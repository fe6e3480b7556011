//! Compatibility levels: which versions a schema is compared with, and in which directions. `ottla-formats` compares.

use std::collections::BTreeSet;

use ottla_formats::{Budget, Validation};
use ottla_schema_log::{Config, Level, Metadata, Policy};
use serde_json::json;

use crate::candidate::{self, Candidate, Submission};
use crate::decide::{Exchange, Reply};
use crate::parse::{Parsed, Parser};
use crate::response::{Code, Failure, Response, excerpt};
use crate::scope::Numbered;

/// The metadata property that lists the names that fields must not have.
const RESERVED_PROPERTY: &str = "confluent:reserved";

/// A check parses at most this many times the largest schema with its references: 64 MiB, or about a second.
const ALLOWANCE: usize = 8;

/// The reserved names that one response reports. A list of a megabyte must not give a far larger response.
const RESERVED_MESSAGES_MAX: usize = 100;

/// A new schema and its surroundings.
pub(crate) struct Check<'a> {
    pub(crate) subject: &'a str,
    pub(crate) config: &'a Config,
    pub(crate) parsed: &'a Parsed,
    pub(crate) metadata: Option<&'a Metadata>,
}

pub(crate) fn with_subject(exchange: &Exchange<'_>) -> Result<Reply, Failure> {
    let subject = exchange.subject();
    exchange.guard.read(&subject)?;
    let versions: Vec<Numbered<'_>> = exchange.versions(&subject, false).collect();
    verdict(exchange, &subject, &versions)
}

pub(crate) fn with_version(exchange: &Exchange<'_>) -> Result<Reply, Failure> {
    let subject = exchange.subject();
    exchange.guard.read(&subject)?;
    let number = exchange.call.version()?;
    match (exchange.version(&subject, number, false), number) {
        (None, Some(number)) => Err(Failure::no_version(number)),
        (version, _) => verdict(exchange, &subject, version.as_slice()),
    }
}

impl Check<'_> {
    /// Returns why the schema cannot follow some versions, which are in ascending order. It can if there is no reason.
    pub(crate) fn reasons(&self, exchange: &Exchange<'_>, versions: &[Numbered<'_>]) -> Result<Vec<String>, Failure> {
        let level = self.config.compatibility_level.unwrap_or_default();
        let validates_fields = self.config.validate_fields.unwrap_or(exchange.settings.validate_fields);
        let mut reasons = if validates_fields { self.reserved_fields(versions.last()) } else { Vec::new() };
        let count = match level {
            Level::None => 0,
            Level::Backward | Level::Forward | Level::Full => 1,
            Level::BackwardTransitive | Level::ForwardTransitive | Level::FullTransitive => usize::MAX,
        };
        let group = self.config.compatibility_group.as_deref();
        let in_group = |(_, version): &&Numbered<'_>| {
            group.is_none_or(|name| property(version.schema.metadata.as_ref(), name) == property(self.metadata, name))
        };
        let mut parser = Parser::new(exchange, ALLOWANCE);
        let mut budget = Budget::new(&exchange.settings.limits);
        for (number, version) in versions.iter().rev().filter(in_group).take(count) {
            let context = |failure: Failure| Failure {
                message: format!("Cannot compare with version {number} of '{}'. {}", self.subject, failure.message),
                ..failure
            };
            let old = parser.parse(self.subject, &version.schema, Validation::Stored).map_err(context)?;
            let differences = self.compare(&old, level, &mut budget).map_err(context)?;
            if !differences.is_empty() {
                reasons.extend(differences);
                reasons.push(format!("{{oldSchemaVersion: {number}}}"));
                break;
            }
        }
        if !reasons.is_empty() {
            reasons.push(format!("{{validateFields: '{validates_fields}', compatibility: '{}'}}", level.name()));
        }
        Ok(reasons)
    }

    fn compare(&self, old: &Parsed, level: Level, budget: &mut Budget) -> Result<Vec<String>, Failure> {
        let policy = match self.config.compatibility_policy {
            Some(Policy::Lenient) => ottla_formats::Policy::Lenient,
            None | Some(Policy::Strict | Policy::Logical) => ottla_formats::Policy::Strict,
        };
        // For each direction, whether the new schema is the reader.
        let directions: &[bool] = match level {
            Level::None => &[],
            Level::Backward | Level::BackwardTransitive => &[true],
            Level::Forward | Level::ForwardTransitive => &[false],
            Level::Full | Level::FullTransitive => &[false, true],
        };
        let mut messages = Vec::new();
        for &reader_is_new in directions {
            let (reader, writer) = if reader_is_new { (self.parsed, old) } else { (old, self.parsed) };
            let reasons = reader.reads(writer, policy, budget);
            let reasons = reasons.map_err(|error| Code::InvalidSchema.because(format!("Error: {error}")))?;
            messages.extend(reasons.iter().map(|reason| reason.message(reader_is_new)));
        }
        Ok(messages)
    }

    /// Checks that no field has a reserved name, and that the list of reserved names only grows.
    fn reserved_fields(&self, previous: Option<&Numbered<'_>>) -> Vec<String> {
        let reserved = reserved_names(self.metadata);
        let before = reserved_names(previous.and_then(|(_, version)| version.schema.metadata.as_ref()));
        let removed = before.difference(&reserved).map(|name| {
            format!("The new schema has reserved field {} removed from {RESERVED_PROPERTY}; put it back", excerpt(name))
        });
        let used = self.parsed.field_names().into_iter().filter(|name| reserved.contains(name.as_str())).map(|name| {
            format!("The new schema has a field that conflicts with the reserved field {}; rename it", excerpt(&name))
        });
        removed.chain(used).take(RESERVED_MESSAGES_MAX).collect()
    }
}

/// Answers whether the submitted schema could follow some versions.
fn verdict(exchange: &Exchange<'_>, subject: &str, versions: &[Numbered<'_>]) -> Result<Reply, Failure> {
    let schema = Submission::parse(exchange.body)?.schema;
    let config = exchange.config(subject);
    let reasons = Candidate::new(exchange, subject, schema, candidate::validation(exchange, &config), false)
        .and_then(|candidate| candidate.objection.clone().map_or(Ok(candidate), Err))
        .map(|candidate| {
            let latest = exchange.version(subject, None, false).map(|(_, version)| &*version.schema);
            let (metadata, _) = candidate.full_contract(&config, latest);
            Check { subject, config: &config, parsed: &candidate.parsed, metadata: metadata.as_ref() }
                .reasons(exchange, versions)
        });
    let is_verbose = exchange.call.flag("verbose");
    let reasons = match reasons {
        Ok(reasons) => reasons?,
        Err(failure) if is_verbose && failure.code == Code::InvalidSchema => {
            let verdict = json!({"is_compatible": false, "messages": [failure.message]});
            return Ok(Response { is_miss: failure.is_miss, ..Response::json(&verdict) }.into());
        }
        Err(failure) => return Err(failure),
    };
    let mut verdict = json!({"is_compatible": reasons.is_empty()});
    if is_verbose {
        verdict["messages"] = json!(reasons);
    }
    Ok(Reply::json(&verdict))
}

fn property<'a>(metadata: Option<&'a Metadata>, name: &str) -> Option<&'a str> {
    metadata?.properties.get(name).map(String::as_str)
}

fn reserved_names(metadata: Option<&Metadata>) -> BTreeSet<&str> {
    let names = property(metadata, RESERVED_PROPERTY).unwrap_or_default().split(',');
    names.map(str::trim).filter(|name| !name.is_empty()).collect()
}
