//! Avro schemas, as Avro's Java library treats them. Confluent's registry uses that library, so its text and its verdicts
//! are the ones to match.
//!
//! A schema is a list of types that refer to each other by index, so that neither recursive types nor long chains of
//! references need recursion to be compared or dropped.

mod parse;

mod defaults;
mod print;

mod compare;

mod decimal;
mod decode;
mod encode;
mod spelling;

use indexmap::{IndexMap, IndexSet};

use crate::error::Error;
use crate::limits::{Budget, Limits};
use crate::reason::Reason;
use crate::schema::{Dependency, Validation};
use crate::value::{Object, Value};
use print::Style;
pub(crate) use spelling::Notation;

/// An Avro schema with the types of all its dependencies.
#[derive(Debug)]
pub(crate) struct Schema {
    types: Vec<Type>,
    root: Id,
    /// The top-level type of each dependency. The canonical text only names these.
    referenced: Vec<Id>,
}

/// An index into [`Schema::types`].
type Id = usize;

/// The primitive types. Their plain forms, without properties, are the first types of every schema.
const PRIMITIVES: [&str; 8] = ["null", "boolean", "int", "long", "float", "double", "bytes", "string"];

#[derive(Debug)]
struct Type {
    kind: Kind,
    /// Present for records, enums and fixed types.
    named: Option<Box<Named>>,
    properties: Properties,
}

#[derive(Debug)]
enum Kind {
    Primitive(&'static str),
    Array(Id),
    Map(Id),
    Union(Vec<Id>),
    Record {
        is_error: bool,
        fields: Box<IndexMap<String, Field>>,
    },
    Enum {
        symbols: Box<IndexSet<String>>,
        default: Option<String>,
    },
    Fixed(i32),
    /// A name that was used before its definition. None is left after parsing.
    Undefined,
}

#[derive(Debug)]
struct Named {
    name: Name,
    doc: Option<String>,
    aliases: Vec<Name>,
}

/// A full name. It has no leading dot if it has no namespace.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Hash)]
struct Name(String);

#[derive(Debug)]
struct Field {
    type_id: Id,
    doc: Option<String>,
    default: Option<Value>,
    order: &'static str,
    aliases: Vec<String>,
    properties: Properties,
}

/// The attributes that the specification does not define, `logicalType` among them. Most types have none.
type Properties = Option<Box<Object>>;

impl Schema {
    pub(crate) fn parse(
        text: &str,
        dependencies: &[Dependency<'_>],
        validation: Validation,
        limits: &Limits,
    ) -> Result<Self, Error> {
        parse::parse(text, dependencies, validation, limits)
    }

    pub(crate) fn canonical(&self, limits: &Limits) -> Result<String, Error> {
        print::print(self, Style::Canonical, limits)
    }

    pub(crate) fn normalized(&self, limits: &Limits) -> Result<String, Error> {
        print::print(self, Style::Normalized, limits)
    }

    pub(crate) fn resolved(&self, limits: &Limits) -> Result<String, Error> {
        print::print(self, Style::Resolved, limits)
    }

    pub(crate) fn field_names(&self) -> Vec<String> {
        match &self.types[self.root].kind {
            Kind::Record { fields, .. } => fields.keys().cloned().collect(),
            _ => Vec::new(),
        }
    }

    pub(crate) fn reads(&self, writer: &Self, budget: &mut Budget) -> Result<Vec<Reason>, Error> {
        compare::reads(self, writer, budget)
    }

    /// Returns the position of a union's only branch besides `null`, if it has exactly one.
    fn optional(&self, branches: &[Id]) -> Option<usize> {
        let mut others =
            (0..branches.len()).filter(|at| !matches!(self.types[branches[*at]].kind, Kind::Primitive("null")));
        others.next().filter(|_| others.next().is_none())
    }
}

impl Type {
    /// Returns whether a whole value of this type is written without a length, as Confluent's serializer writes bytes.
    fn is_unframed(&self) -> bool {
        matches!(self.kind, Kind::Primitive("bytes")) && self.decimal().is_none()
    }

    fn name(&self) -> Option<&Name> {
        self.named.as_ref().map(|named| &named.name)
    }

    /// Returns the full name, or else the keyword. The branches of a union must differ in it.
    fn label(&self) -> &str {
        self.name().map_or(self.kind.keyword(), |name| &name.0)
    }
}

impl Kind {
    fn keyword(&self) -> &'static str {
        match self {
            Self::Primitive(keyword) => keyword,
            Self::Array(_) => "array",
            Self::Map(_) => "map",
            Self::Union(_) => "union",
            Self::Record { .. } => "record",
            Self::Enum { .. } => "enum",
            Self::Fixed(_) => "fixed",
            Self::Undefined => "undefined",
        }
    }
}

impl Name {
    /// Qualifies a name with a namespace, unless it has a dot. An empty namespace is none.
    fn new(name: &str, namespace: &str) -> Self {
        match name.rsplit_once('.').unwrap_or((namespace, name)) {
            ("", simple) => Self(simple.to_owned()),
            (namespace, simple) => Self(format!("{namespace}.{simple}")),
        }
    }

    fn namespace(&self) -> &str {
        self.0.rsplit_once('.').map_or("", |(namespace, _)| namespace)
    }

    fn simple(&self) -> &str {
        self.0.rsplit_once('.').map_or(&self.0, |(_, simple)| simple)
    }
}
