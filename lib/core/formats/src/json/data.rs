//! Checks a value against a JSON Schema, with the crate `jsonschema`. It is built without the features that fetch.

use std::sync::OnceLock;

use jsonschema::error::ValidationErrorKind as Broken;
use jsonschema::paths::LocationSegment;
use jsonschema::{PatternCache, PatternOptions, Registry, ValidationError};
use serde_json::json;

use super::Schema;
use super::bundle::{bundle, portable, to_json};
use super::outline::Outline;
use super::resources::Resources;
use crate::data::{Meter, Mismatch};
use crate::error::{Error, excerpt};
use crate::limits::{Budget, Limits};
use crate::value::Value;

/// The memory that the compiled patterns of a schema share, and the most that one of them takes.
const PATTERNS_BYTES_MAX: usize = 256 << 20;
const PATTERN_BYTES_MAX: usize = 10 << 20;

/// A schema that is compiled when it is first needed. Reading JSON does not need it.
#[derive(Debug)]
pub(crate) struct Validator {
    schema: Schema,
    limits: Limits,
    compiled: OnceLock<Result<(jsonschema::Validator, Outline), Error>>,
}

impl Schema {
    pub(crate) fn into_validator(self, limits: &Limits) -> Validator {
        Validator { schema: self, limits: *limits, compiled: OnceLock::new() }
    }
}

impl Validator {
    pub(crate) fn validate(&self, value: &Value, meter: &mut Meter) -> Result<(), Error> {
        let compiled =
            self.compiled.get_or_init(|| self.compile().map_err(|why| why.within("the schema cannot be applied")));
        let (validator, outline) = compiled.as_ref().map_err(Clone::clone)?;
        outline.admit(value, 0, meter)?;
        let instance = to_json(value)?;
        if validator.is_valid(&instance) {
            return Ok(());
        }
        let unexplained = |_| Mismatch::new("it breaks a rule, but finding out which would take too long");
        outline.afford_explanation(0, value, meter).map_err(unexplained)?;
        Ok(validator.validate(&instance).map_err(|error| explain(deepest(&error)))?)
    }

    fn compile(&self) -> Result<(jsonschema::Validator, Outline), Error> {
        let invalid = |error: &dyn std::fmt::Display| Error::invalid(excerpt(&error.to_string()));
        let budget = &mut Budget::new(&self.limits);
        let resources = Resources::index(&self.schema.document, &self.schema.referenced, budget)?;
        let outline = Outline::of(&resources, budget)?;
        let pattern_bytes = (PATTERNS_BYTES_MAX / outline.patterns.len().max(1)).min(PATTERN_BYTES_MAX);
        let patterns = PatternOptions::fancy_regex().size_limit(pattern_bytes);
        let options =
            jsonschema::options().offline().with_pattern_options(patterns).with_pattern_cache(PatternCache::new());
        // A registry takes all of Java's syntax. Without this, one such pattern would refuse every record.
        let is_unknown = |pattern: &&str| options.build(&json!({"pattern": portable(pattern)})).is_err();
        let unchecked = outline.patterns.iter().map(String::as_str).filter(is_unknown).collect();
        let documents = bundle(&resources, &outline.references, &unchecked, budget)?;
        // The crate checks only this schema against its meta-schema, which is stricter than a registry.
        let entry = json!({"$ref": documents[0].0});
        let registry =
            Registry::new().extend(documents).and_then(|all| all.prepare()).map_err(|error| invalid(&error))?;
        Ok((options.with_registry(&registry).build(&entry).map_err(|error| invalid(&error))?, outline))
    }
}

/// Returns the fault that lies deepest in the value. Of several alternatives, that one is most likely the intended one.
fn deepest<'e, 'i>(error: &'e ValidationError<'i>) -> &'e ValidationError<'i> {
    let (Broken::AnyOf { context } | Broken::OneOfNotValid { context }) = error.kind() else { return error };
    let inner = context.iter().flatten().rev().map(|inner| deepest(inner));
    inner.chain([error]).max_by_key(|error| error.instance_path().segments().count()).unwrap_or(error)
}

fn explain(error: &ValidationError<'_>) -> Mismatch {
    let rule = Mismatch::new(
        error.masked_with(excerpt(&error.instance().to_string())).to_string().chars().take(500).collect::<String>(),
    );
    error.instance_path().iter().rev().fold(rule, |rule, segment| match segment {
        LocationSegment::Property(name) => rule.in_field(&name),
        LocationSegment::Index(index) => rule.in_item(index),
    })
}
