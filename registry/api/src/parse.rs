//! Parses a schema together with the versions that it refers to. `ottla-formats` bounds one schema; this file bounds the
//! sum over the schemas of a request.

use std::collections::BTreeSet;

use ottla_formats::{Dependency, Error, Format, Limit, Validation};
use ottla_schema_log::{Reference, Schema, subject};

use crate::decide::Exchange;
use crate::response::{Code, Failure, excerpt};

/// A parsed schema.
pub(crate) type Parsed = ottla_formats::Schema;

/// Parses schemas until an allowance of bytes is used up.
pub(crate) struct Parser<'a> {
    exchange: &'a Exchange<'a>,
    bytes: usize,
    bytes_max: usize,
}

/// What a schema or a reference costs in addition to its text, so that many tiny ones are bounded too.
const OVERHEAD_BYTES: usize = 64;

impl<'a> Parser<'a> {
    /// Returns a parser whose allowance is a multiple of the largest schema with its references.
    pub(crate) fn new(exchange: &'a Exchange<'a>, multiple: usize) -> Parser<'a> {
        Parser { exchange, bytes: 0, bytes_max: exchange.settings.limits.total_bytes_max.saturating_mul(multiple) }
    }

    pub(crate) fn is_exhausted(&self) -> bool {
        self.bytes_max < self.bytes
    }

    /// Parses a schema that is, or will be, a version of `subject`.
    pub(crate) fn parse(&mut self, subject: &str, schema: &Schema, validation: Validation) -> Result<Parsed, Failure> {
        if self.is_exhausted() {
            return Err(Code::InvalidSchema.because(format!(
                "The size of the versions to compare exceeds the limit of {} bytes; \
                 delete old versions, or use a level that is not transitive",
                self.bytes_max
            )));
        }
        let format = format_of(&schema.schema_type)?;
        self.bytes += schema.text.len() + OVERHEAD_BYTES;
        let dependencies = self.dependencies(subject, schema)?;
        let bytes = schema.text.len() + dependencies.iter().map(|dependency| dependency.text.len()).sum::<usize>();
        let settings = self.exchange.settings;
        if settings.parsed_bytes_max < bytes {
            return Err(Code::SchemaTooLarge.because(format!(
                "A schema with its references may have at most {} bytes (got {bytes}); raise the registry's memory limit",
                settings.parsed_bytes_max
            )));
        }
        if settings.limits.schema_bytes_max.min(settings.small_bytes_max) < bytes {
            self.exchange.require_large_turn()?;
        }
        Parsed::parse(format, &schema.text, &dependencies, validation, &settings.limits)
            .map_err(|error| invalid(format, &error))
    }

    /// Returns all direct and indirect references, each name once and after the names that it uses. The walk has its own
    /// stack, because a chain of references is as long as a client makes it.
    fn dependencies<'b>(&mut self, subject: &str, schema: &'b Schema) -> Result<Vec<Dependency<'b>>, Failure>
    where
        'a: 'b,
    {
        let mut dependencies = Vec::new();
        let mut names = BTreeSet::new();
        let mut stack = vec![(subject.to_owned(), schema.references.iter(), None)];
        while let Some((parent, references, dependency)) = stack.last_mut() {
            let Some(reference) = references.next() else {
                dependencies.extend(dependency.take());
                stack.pop();
                continue;
            };
            self.bytes += OVERHEAD_BYTES;
            if !names.insert(reference.name.as_str()) {
                continue;
            }
            let subject = subject::resolve(parent, &reference.subject);
            let version = self.exchange.index.version(&subject, reference.version);
            let target: &Schema = &version.ok_or_else(|| unresolved(reference))?.schema;
            if target.schema_type != schema.schema_type {
                let (name, wanted, found) = (excerpt(&reference.name), &schema.schema_type, &target.schema_type);
                let message = format!("references: {name:?} must have the type {wanted}; got {found}");
                return Err(Code::InvalidSchema.because(message));
            }
            self.bytes += target.text.len();
            let dependency = Dependency { name: &reference.name, text: &target.text };
            stack.push((subject, target.references.iter(), Some(dependency)));
        }
        Ok(dependencies)
    }
}

pub(crate) fn format_of(schema_type: &str) -> Result<Format, Failure> {
    Format::from_name(schema_type).ok_or_else(|| {
        Code::InvalidSchema
            .because(format!("schemaType: must be AVRO, JSON or PROTOBUF; got {:?}", excerpt(schema_type)))
    })
}

pub(crate) fn invalid(format: Format, error: &Error) -> Failure {
    let code = match error {
        Error::Limit { limit: Limit::SchemaBytes, .. } => Code::SchemaTooLarge,
        Error::Limit { .. } | Error::Invalid(_) => Code::InvalidSchema,
    };
    code.because(format!("Invalid {} schema. Error: {error}", format.name()))
}

pub(crate) fn unresolved(reference: &Reference) -> Failure {
    let (name, subject) = (excerpt(&reference.name), excerpt(&reference.subject));
    let message = format!(
        "references: {name:?} must name a version that exists; got version {} of the subject {subject:?}. Register it first",
        reference.version
    );
    Failure { is_miss: true, ..Code::InvalidSchema.because(message) }
}
