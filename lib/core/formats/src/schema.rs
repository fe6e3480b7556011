//! A parsed schema of any format. This file checks the sizes, and passes each call on to the format's module.

use crate::data::{Codec, Rules};
use crate::error::{Error, excerpt};
use crate::limits::{Budget, Limit, Limits};
use crate::reason::{Policy, REASONS_MAX, Reason};
use crate::{avro, json, protobuf, value};

/// A schema language: Confluent's `schemaType`.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord)]
pub enum Format {
    /// Apache Avro, which applies if a request names none.
    #[default]
    Avro,
    /// JSON Schema.
    Json,
    /// Protocol Buffers.
    Protobuf,
}

impl Format {
    /// All formats, in the order of `GET /schemas/types`.
    pub const ALL: [Self; 3] = [Self::Json, Self::Protobuf, Self::Avro];

    /// Returns the format with this `schemaType`.
    pub fn from_name(name: &str) -> Option<Self> {
        Self::ALL.into_iter().find(|format| format.name() == name)
    }

    /// Returns the `schemaType`.
    pub fn name(self) -> &'static str {
        match self {
            Self::Avro => "AVRO",
            Self::Json => "JSON",
            Self::Protobuf => "PROTOBUF",
        }
    }
}

/// A schema that another one refers to, directly or indirectly.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Dependency<'a> {
    /// The reference's name: an Avro type's full name, the address in a `$ref`, or an import path.
    pub name: &'a str,
    /// The referenced schema, as it is stored.
    pub text: &'a str,
}

/// How strictly a schema is checked.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Validation {
    /// A schema from a request: names, defaults, field numbers and imports must be valid.
    New,
    /// A schema that a registry has accepted before, perhaps under older rules: it only has to be understood.
    Stored,
}

/// Another form of a schema's text: the values of the query parameter `format`.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Output {
    /// Avro, with the referenced types defined inline.
    Resolved,
    /// Protobuf, as a `FileDescriptorProto` in base64.
    Serialized,
    /// Protobuf, without extensions and custom options.
    IgnoreExtensions,
}

impl Output {
    /// Returns the form with this name. Confluent ignores other names.
    pub fn from_name(name: &str) -> Option<Self> {
        match name {
            "resolved" => Some(Self::Resolved),
            "serialized" => Some(Self::Serialized),
            "ignore_extensions" => Some(Self::IgnoreExtensions),
            _ => None,
        }
    }

    /// Returns the format that has this form. The others answer with their canonical text.
    pub fn format(self) -> Format {
        match self {
            Self::Resolved => Format::Avro,
            Self::Serialized | Self::IgnoreExtensions => Format::Protobuf,
        }
    }
}

/// A parsed schema, with all that it refers to. It takes several times the memory of those texts.
#[derive(Debug)]
pub struct Schema {
    canonical: String,
    parsed: Parsed,
    limits: Limits,
}

#[derive(Debug)]
enum Parsed {
    Avro(Box<avro::Schema>),
    Json(Box<json::Schema>),
    Protobuf(Box<protobuf::Schema>),
}

impl Schema {
    /// Parses a schema. A Protobuf schema may also be a `FileDescriptorProto` in base64.
    ///
    /// `dependencies` holds all direct and indirect references, each name once, and each after those that it refers to.
    ///
    /// # Errors
    /// When the text or a dependency is invalid, or exceeds a limit.
    pub fn parse(
        format: Format,
        text: &str,
        dependencies: &[Dependency<'_>],
        validation: Validation,
        limits: &Limits,
    ) -> Result<Self, Error> {
        if validation == Validation::New {
            Limit::SchemaBytes.check(text.len(), limits.schema_bytes_max)?;
            Limit::References.check(dependencies.len(), limits.references_max)?;
        }
        let referenced_bytes: usize = dependencies.iter().map(|dependency| dependency.text.len()).sum();
        Limit::TotalBytes.check(text.len() + referenced_bytes, limits.total_bytes_max)?;
        // A client that sends the text of a file also sends its byte order mark.
        let text = text.trim_start_matches('\u{feff}');
        let parsed = match format {
            Format::Avro => Parsed::Avro(avro::Schema::parse(text, dependencies, validation, limits)?.into()),
            Format::Json => Parsed::Json(json::Schema::parse(text, dependencies, validation, limits)?.into()),
            Format::Protobuf => {
                Parsed::Protobuf(protobuf::Schema::parse(text, dependencies, validation, limits)?.into())
            }
        };
        let canonical = match &parsed {
            Parsed::Avro(schema) => schema.canonical(limits)?,
            Parsed::Json(schema) => schema.canonical(),
            Parsed::Protobuf(schema) => schema.canonical(limits)?,
        };
        if validation == Validation::New {
            Limit::SchemaBytes.check(canonical.len(), limits.schema_bytes_max)?;
        }
        Ok(Self { canonical, parsed, limits: *limits })
    }

    /// Returns the schema's format.
    pub fn format(&self) -> Format {
        match self.parsed {
            Parsed::Avro(_) => Format::Avro,
            Parsed::Json(_) => Format::Json,
            Parsed::Protobuf(_) => Format::Protobuf,
        }
    }

    /// Returns the text that the registry stores, returns, compares and hashes.
    pub fn canonical(&self) -> &str {
        &self.canonical
    }

    /// Returns whether `text`, from which this schema was parsed, is the schema with the canonical text `other` after the keys of
    /// all objects were sorted. Karapace stores Avro and JSON Schema in that form.
    pub fn is_sorted_copy(&self, text: &str, other: &str, limits: &Limits) -> bool {
        let sorted = |text| Some(value::parse(text, limits).ok()?.sorted().to_string());
        self.canonical.len() == other.len()
            && value::parse(text, limits).is_ok_and(|stored| stored.to_string() == stored.sorted().to_string())
            && sorted(&self.canonical).is_some_and(|own| Some(own) == sorted(other))
    }

    /// Returns the canonical text under `normalize=true`, in which insignificant order and spelling are removed too.
    ///
    /// # Errors
    /// When that text exceeds a limit.
    pub fn normalized(&self) -> Result<String, Error> {
        match &self.parsed {
            Parsed::Avro(schema) => schema.normalized(&self.limits),
            Parsed::Json(schema) => Ok(schema.normalized()),
            Parsed::Protobuf(schema) => schema.normalized(&self.limits),
        }
    }

    /// Returns the text in another form, or the canonical text if the format has no such form.
    ///
    /// # Errors
    /// When that text exceeds a limit, or a stored schema uses a type that is not defined.
    pub fn render(&self, output: Output) -> Result<String, Error> {
        match (&self.parsed, output) {
            (Parsed::Avro(schema), Output::Resolved) => schema.resolved(&self.limits),
            (Parsed::Protobuf(schema), Output::Serialized) => schema.serialized(&self.limits),
            (Parsed::Protobuf(schema), Output::IgnoreExtensions) => schema.without_extensions(&self.limits),
            _ => Ok(self.canonical.clone()),
        }
    }

    /// Returns the names of the top-level fields, to which `confluent:reserved` applies.
    pub fn field_names(&self) -> Vec<String> {
        match &self.parsed {
            Parsed::Avro(schema) => schema.field_names(),
            Parsed::Json(schema) => schema.field_names(),
            Parsed::Protobuf(schema) => schema.field_names(),
        }
    }

    /// Returns the codec for this schema's data.
    ///
    /// # Errors
    /// When a Protobuf schema exceeds a limit, or is one that no compiler accepts.
    pub fn into_codec(self) -> Result<Codec, Error> {
        Ok(Codec(match self.parsed {
            Parsed::Avro(schema) => Rules::Avro(schema, avro::Notation::Own),
            Parsed::Json(schema) => Rules::Json(schema.into_validator(&self.limits).into()),
            Parsed::Protobuf(schema) => Rules::Protobuf(schema.types(&self.limits)?),
        }))
    }

    /// Returns the reasons, 100 at most, why this schema cannot read data that was written with `writer`. None means
    /// that it can. A backward check is `new.reads(old)`, and a forward check is `old.reads(new)`.
    ///
    /// # Errors
    /// When the budget is used up before the answer is known.
    pub fn reads(&self, writer: &Self, policy: Policy, budget: &mut Budget) -> Result<Vec<Reason>, Error> {
        budget.begin();
        let mut reasons = match (&self.parsed, &writer.parsed) {
            (Parsed::Avro(reader), Parsed::Avro(writer)) => reader.reads(writer, budget)?,
            (Parsed::Json(reader), Parsed::Json(writer)) => reader.reads(writer, policy, budget)?,
            (Parsed::Protobuf(reader), Parsed::Protobuf(writer)) => reader.reads(writer, budget)?,
            _ => vec![Reason {
                rule: "SCHEMA_TYPE_CHANGED",
                path: String::new(),
                description: "Incompatible because of different schema type".to_owned(),
                detail: format!(
                    "the {{reader}} schema is {}, the {{writer}} schema is {}",
                    self.format().name(),
                    writer.format().name()
                ),
            }],
        };
        reasons.truncate(REASONS_MAX);
        Ok(reasons)
    }
}

/// Fails unless a name is valid in Avro and in Protobuf, which have the same rule.
pub(crate) fn check_identifier(name: &str) -> Result<(), Error> {
    let starts_well = name.starts_with(|first: char| !first.is_ascii_digit());
    if starts_well && name.bytes().all(|byte| byte.is_ascii_alphanumeric() || byte == b'_') {
        return Ok(());
    }
    let rule = "a name must consist of letters, digits and _, and must not start with a digit";
    Err(Error::invalid(format!("{rule}; got {:?}", excerpt(name))))
}
