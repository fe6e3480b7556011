//! A schema from a request, on its way to being registered, looked up or checked: read, parsed, made canonical, and
//! completed with the metadata and rules that it inherits.

use std::collections::BTreeSet;

use ottla_formats::{Error, Limit, Output, Validation};
use ottla_schema_log::contract::RuleMode;
use ottla_schema_log::{Config, Metadata, Reference, Rule, RuleSet, Schema, subject};
use serde_json::Value;

use crate::decide::Exchange;
use crate::parse::{self, Parsed, Parser};
use crate::request::Body;
use crate::response::{Code, Failure, excerpt};
use crate::rights::forbidden_schema;
use crate::scope::Numbered;

/// The metadata property that repeats a version's number.
pub(crate) const VERSION_PROPERTY: &str = "confluent:version";

/// The keys by which a file of Avro or JSON Schema is recognized in the place of a request.
const SCHEMA_KEYS: [&str; 8] = ["type", "fields", "$schema", "$ref", "properties", "oneOf", "anyOf", "allOf"];
const WRAPPING: &str = "the schema's text belongs in the field \"schema\", as a string: jq -Rs '{schema: .}' FILE";

/// The body of a request to register, look up or check a schema.
#[derive(Clone)]
pub(crate) struct Submission {
    pub(crate) schema: Schema,
    /// The id of an imported schema.
    pub(crate) id: Option<i32>,
    pub(crate) target: Target,
}

/// The version that a submission wants to be.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Target {
    /// Any version that has the schema, or else a new one.
    Any,
    /// The latest version if it has the schema, or else a new one.
    Latest,
    /// Exactly this version.
    Number(i32),
}

/// A schema that has been parsed.
pub(crate) struct Candidate {
    /// The schema with its canonical text, and with the metadata and rules that were submitted.
    pub(crate) schema: Schema,
    pub(crate) parsed: Parsed,
    /// Why the schema must not become a new version. Older rules may have allowed it, so it can still be found.
    pub(crate) objection: Option<Failure>,
}

/// The metadata and the rules of a schema.
pub(crate) type Contract = (Option<Metadata>, Option<RuleSet>);

impl Submission {
    pub(crate) fn parse(bytes: &[u8]) -> Result<Submission, Failure> {
        let mut body = Body::parse(bytes).map_err(|mut failure| {
            // A file of Protobuf, or of a primitive type or a union of Avro.
            if bytes.trim_ascii_start().first().is_some_and(|first| *first != b'{') {
                failure.message = format!("{}; {WRAPPING}", failure.message);
            }
            failure
        })?;
        // Without this check, a subject with a version would take the file as a request to change nothing.
        if !body.0.contains_key("schema") && SCHEMA_KEYS.iter().any(|key| body.0.contains_key(*key)) {
            return Err(Code::InvalidSchema.because(format!("Empty schema: the body is a schema itself; {WRAPPING}")));
        }
        for name in ["schemaTagsToAdd", "schemaTagsToRemove", "propagateSchemaTags"] {
            if body.0.get(name).is_some_and(|value| *value == Value::Bool(true) || value.get(0).is_some()) {
                let message =
                    format!("{name}: is not supported; write the tags into the schema, or into metadata.tags");
                return Err(Code::InvalidSchema.because(message));
            }
        }
        let schema_type = body.take::<String>("schemaType", Code::InvalidSchema)?.filter(|name| !name.is_empty());
        let schema = Schema {
            schema_type: schema_type.unwrap_or_else(|| Schema::DEFAULT_TYPE.to_owned()),
            text: body.take("schema", Code::InvalidSchema)?.unwrap_or_default(),
            references: body.take("references", Code::InvalidSchema)?.unwrap_or_default(),
            metadata: body.take("metadata", Code::InvalidSchema)?,
            rule_set: body.take("ruleSet", Code::InvalidRuleSet)?,
        };
        check_rules("ruleSet", schema.rule_set.as_ref())?;
        let target = match body.take("version", Code::InvalidVersion)?.unwrap_or(0) {
            0 => Target::Any,
            ..0 => Target::Latest,
            number => Target::Number(number),
        };
        Ok(Submission { schema, id: body.take("id", Code::InvalidSchema)?.filter(|&id: &i32| 0 <= id), target })
    }
}

impl Candidate {
    /// Parses a schema for a subject. Only `Validation::New` can raise an objection to a schema that is understood.
    pub(crate) fn new(
        exchange: &Exchange<'_>,
        subject: &str,
        mut schema: Schema,
        validation: Validation,
        normalize: bool,
    ) -> Result<Candidate, Failure> {
        let format = parse::format_of(&schema.schema_type)?;
        if schema.text.trim().is_empty() {
            return Err(Code::InvalidSchema.because("Empty schema"));
        }
        let limits = &exchange.settings.limits;
        let sizes = [
            (Limit::SchemaBytes, schema.text.len(), limits.schema_bytes_max),
            (Limit::References, schema.references.len(), limits.references_max),
        ];
        if let Some((limit, _, max)) = sizes.into_iter().find(|(_, size, max)| max < size) {
            return Err(parse::invalid(format, &Error::Limit { limit, max }));
        }
        let deleted = pin_references(exchange, subject, &mut schema.references)?;
        let mut objection = deleted.filter(|_| validation == Validation::New);
        let parse = |validation| Parser::new(exchange, 1).parse(subject, &schema, validation);
        let parsed = match parse(validation) {
            Ok(parsed) => parsed,
            Err(failure) if validation == Validation::Stored => return Err(failure),
            Err(failure) => {
                objection = Some(failure.clone());
                parse(Validation::Stored).map_err(|_| failure)?
            }
        };
        if normalize {
            schema.text = parsed.normalized().map_err(|error| parse::invalid(format, &error))?;
            schema.references.sort();
            schema.references.dedup();
        } else {
            parsed.canonical().clone_into(&mut schema.text);
        }
        Ok(Candidate { schema, parsed, objection })
    }

    /// Returns the submitted metadata and rules.
    pub(crate) fn own_contract(&self) -> Contract {
        (self.schema.metadata.clone(), self.schema.rule_set.clone())
    }

    /// Returns the metadata and rules that a new version would get: the configured defaults, then the submitted ones or
    /// else those of the latest version, then the configured overrides.
    pub(crate) fn full_contract(&self, config: &Config, latest: Option<&Schema>) -> Contract {
        let mut inherited = latest.and_then(|latest| latest.metadata.clone());
        if let Some(number) = inherited.as_mut().and_then(|metadata| metadata.properties.get_mut(VERSION_PROPERTY)) {
            // The property stays, but the latest version's number is not a wish of the caller.
            number.clear();
        }
        let metadata = self.schema.metadata.clone().or(inherited);
        let rules = self.schema.rule_set.clone().or_else(|| latest?.rule_set.clone());
        let metadata = [config.default_metadata.clone(), metadata, config.override_metadata.clone()];
        let rules = [config.default_rule_set.clone(), rules, config.override_rule_set.clone()];
        (metadata.into_iter().flatten().reduce(Metadata::merged), rules.into_iter().flatten().reduce(RuleSet::merged))
    }

    /// Returns the first of some versions that has this schema with the first possible of some contracts.
    pub(crate) fn find<'a>(
        &self,
        exchange: &Exchange<'_>,
        subject: &str,
        versions: &[Numbered<'a>],
        contracts: &[Contract],
    ) -> Option<Numbered<'a>> {
        let ours = &self.schema;
        let mut similar = Vec::new();
        for contract in contracts {
            similar.extend(versions.iter().copied().filter(|(number, version)| {
                let theirs = &version.schema;
                theirs.schema_type == ours.schema_type
                    && (theirs.references == ours.references || ours.references.is_empty())
                    && has_contract(theirs, *number, contract)
            }));
        }
        if let Some(found) = similar.iter().find(|(_, version)| version.schema.text == ours.text) {
            return Some(*found);
        }
        // Another registry may have stored another canonical text, and a generated Avro class has its references inline.
        // Without this search, each would become a new version. It ends with the allowance, which one schema fits into.
        let mut parser = Parser::new(exchange, 1);
        let mut seen = BTreeSet::new();
        similar.into_iter().filter(|(number, _)| seen.insert(*number)).find(|(_, version)| {
            parser.parse(subject, &version.schema, Validation::Stored).is_ok_and(|parsed| {
                let is_inlined = version.schema.references != ours.references;
                parsed.canonical() == ours.text
                    || parsed.is_sorted_copy(&version.schema.text, &ours.text, &exchange.settings.limits)
                    || (is_inlined && parsed.render(Output::Resolved).is_ok_and(|text| text == ours.text))
            })
        })
    }
}

/// Returns how strictly a subject's new schemas are checked.
pub(crate) fn validation(exchange: &Exchange<'_>, config: &Config) -> Validation {
    let is_strict = config.validate_new_schemas.unwrap_or(exchange.settings.validate_new_schemas);
    if is_strict { Validation::New } else { Validation::Stored }
}

/// Returns whether the request or the configuration asks for normalization.
pub(crate) fn normalizes(exchange: &Exchange<'_>, config: &Config) -> bool {
    exchange.call.flag("normalize") || config.normalize == Some(true)
}

/// Checks the names and modes of a rule set. The expressions are for clients to check.
pub(crate) fn check_rules(field: &str, rule_set: Option<&RuleSet>) -> Result<(), Failure> {
    const PLACES: [&str; 5] = ["ALL", "CLIENT", "GATEWAY", "SERVER", "NONE"];
    let Some(rule_set) = rule_set else { return Ok(()) };
    if let Some(place) = rule_set.enable_at.as_deref().filter(|place| !PLACES.contains(place)) {
        let message = format!("{field}.enableAt: must be one of {}; got {:?}", PLACES.join(", "), excerpt(place));
        return Err(Code::InvalidRuleSet.because(message));
    }
    let mut names = BTreeSet::new();
    for (position, rule) in rule_set.rules().enumerate() {
        let is_migration = position < rule_set.migration_rules.len();
        let problem =
            if names.insert(&rule.name) { rule_problem(rule, is_migration) } else { Some("has a duplicate name") };
        if let Some(problem) = problem {
            return Err(Code::InvalidRuleSet.because(format!("{field}: the rule {:?} {problem}", excerpt(&rule.name))));
        }
    }
    Ok(())
}

fn rule_problem(rule: &Rule, is_migration: bool) -> Option<&'static str> {
    let is_name = rule.name.starts_with(|first: char| first.is_alphabetic() || first == '_')
        && rule.name.chars().all(|character| character.is_alphanumeric() || "_-".contains(character))
        && rule.name.chars().count() <= 256;
    let migrates = matches!(rule.mode, RuleMode::Upgrade | RuleMode::Downgrade | RuleMode::UpDown);
    let has_two_directions = matches!(rule.mode, RuleMode::UpDown | RuleMode::WriteRead);
    if !is_name {
        Some("needs a name of 1 to 256 letters, digits, _ and -, which starts with a letter or _")
    } else if rule.executor.is_empty() {
        Some("needs a type")
    } else if is_migration && !migrates {
        Some("is a migration rule, so its mode must be UPGRADE, DOWNGRADE or UPDOWN")
    } else if !is_migration && migrates {
        Some("is not a migration rule, so its mode must be WRITE, READ or WRITEREAD")
    } else if !has_two_directions && (rule.on_success.contains(',') || rule.on_failure.contains(',')) {
        Some("has two actions, so its mode must be WRITEREAD or UPDOWN")
    } else {
        None
    }
}

/// Replaces the version -1 with the latest version's number, and checks that the caller may read all references. Returns
/// an objection if one of them is soft-deleted.
fn pin_references(
    exchange: &Exchange<'_>,
    parent: &str,
    references: &mut [Reference],
) -> Result<Option<Failure>, Failure> {
    let (mut missing, mut deleted, mut is_allowed) = (None, None, true);
    // The loop does not end early, so that the shell is asked about all topics at once.
    for reference in references {
        let subject = subject::resolve(parent, &reference.subject);
        match exchange.version(&subject, Some(reference.version).filter(|&number| number != -1), true) {
            Some((number, version)) => {
                reference.version = number;
                deleted = deleted.or_else(|| version.deleted.then(|| parse::unresolved(reference)));
            }
            None => missing = missing.or_else(|| Some(parse::unresolved(reference))),
        }
        is_allowed &= exchange.guard.may_read_schema(std::iter::once((subject.as_str(), reference.version)));
    }
    if !is_allowed {
        let failure = forbidden_schema();
        return Err(Failure { message: format!("references: {}", failure.message), ..failure });
    }
    missing.map_or(Ok(deleted), Err)
}

/// Refuses to store a sensitive property that the registry's owner expects to be encrypted.
pub(crate) fn check_sensitive(
    exchange: &Exchange<'_>,
    field: &str,
    metadata: Option<&Metadata>,
) -> Result<(), Failure> {
    let metadata = metadata.filter(|_| exchange.settings.refuses_sensitive);
    let found = metadata.and_then(|one| one.sensitive.iter().find(|name| one.properties.contains_key(*name)));
    let Some(name) = found else { return Ok(()) };
    Err(Code::InvalidSchema.because(format!(
        "{field}.sensitive: this registry cannot encrypt the given or inherited property {name:?}, as metadata.encoder.secret \
         asks; remove the property, or remove that setting to store it unencrypted"
    )))
}

/// Returns whether a version has some metadata and rules. [`VERSION_PROPERTY`] only counts if it names another version.
fn has_contract(stored: &Schema, number: i32, (metadata, rule_set): &Contract) -> bool {
    let property = |metadata: &Option<Metadata>| metadata.as_ref()?.properties.get(VERSION_PROPERTY).cloned();
    let (wanted, found) = (property(metadata), property(&stored.metadata));
    if stored.rule_set != *rule_set {
        return false;
    }
    if wanted.is_none() && found.is_none() {
        return stored.metadata == *metadata;
    }
    let rest = |metadata: &Option<Metadata>| {
        let mut rest = metadata.clone().unwrap_or_default();
        rest.properties.remove(VERSION_PROPERTY);
        rest
    };
    let wanted_number = wanted.as_ref().and_then(|text| text.parse::<i32>().ok()).filter(|&wanted| 0 < wanted);
    (wanted == found || wanted_number.is_none_or(|wanted| wanted == number)) && rest(metadata) == rest(&stored.metadata)
}
