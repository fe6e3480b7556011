//! The schema model: messages, their structs and fields, and the versions in which each exists.
//!
//! The model is independent of Rust and of the encoding. It does not distinguish inline structs from shared ones.

use core::fmt;

/// The purpose of a message, which determines where it occurs and how it is identified.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Kind {
    /// Sent by a client.
    Request,
    /// The response to the request with the same key.
    Response,
    /// The header of a request or response.
    Header,
    /// Embedded in another message, or stored in a file.
    Data,
    /// A record of the metadata log.
    Metadata,
    /// The key of a record in a coordinator's topic.
    CoordinatorKey,
    /// The value of a record in a coordinator's topic.
    CoordinatorValue,
}

/// A range of versions; an open one ends at `i16::MAX`, an empty one has `min > max`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Versions {
    /// The first version.
    pub min: i16,
    /// The last version.
    pub max: i16,
}

impl Versions {
    /// The empty range.
    pub const NONE: Versions = Versions { min: 0, max: -1 };

    /// Returns whether the range is empty.
    pub fn is_empty(self) -> bool {
        self.max < self.min
    }

    /// Returns whether the range contains `version`.
    pub fn contains(self, version: i16) -> bool {
        self.min <= version && version <= self.max
    }

    /// Returns the intersection of two ranges.
    pub fn and(self, other: Versions) -> Versions {
        let both = Versions { min: self.min.max(other.min), max: self.max.min(other.max) };
        if both.is_empty() { Versions::NONE } else { both }
    }

    /// Returns whether this range contains every version of `other`.
    pub fn covers(self, other: Versions) -> bool {
        self.and(other) == other || other.is_empty()
    }
}

impl fmt::Display for Versions {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match (self.min, self.max) {
            _ if self.is_empty() => write!(f, "none"),
            (min, i16::MAX) => write!(f, "{min}+"),
            (min, max) if min == max => write!(f, "{min}"),
            (min, max) => write!(f, "{min}-{max}"),
        }
    }
}

/// The type of a field.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Type {
    /// One byte; any non-zero value is true.
    Bool,
    /// A signed 8-bit integer.
    Int8,
    /// A signed 16-bit integer. All numbers are big-endian.
    Int16,
    /// A signed 32-bit integer.
    Int32,
    /// A signed 64-bit integer.
    Int64,
    /// An unsigned 16-bit integer.
    Uint16,
    /// An unsigned 32-bit integer.
    Uint32,
    /// A 64-bit IEEE 754 number.
    Float64,
    /// UTF-8 of at most 32767 bytes.
    String,
    /// A byte string.
    Bytes,
    /// A record set, treated as opaque bytes.
    Records,
    /// Sixteen bytes.
    Uuid,
    /// A struct of the same message.
    Struct(String),
    /// An array.
    Array(Box<Type>),
}

/// One field of a struct.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Field {
    /// Kafka's name.
    pub name: String,
    /// Its type.
    pub ty: Type,
    /// The versions in which it exists.
    pub versions: Versions,
    /// The versions in which it may be null.
    pub nullable: Versions,
    /// Its tag, and the versions in which it is a tagged field.
    pub tag: Option<(u32, Versions)>,
    /// Its default as written in the schema, if any.
    pub default: Option<String>,
    /// Whether a writer may drop it in a version that lacks it.
    pub ignorable: bool,
    /// Whether it is part of its element's identity.
    pub key: bool,
    /// Whether it keeps the non-compact length encoding in flexible versions.
    pub rigid: bool,
    /// The kind of entity that its value identifies.
    pub entity: Option<String>,
}

impl Field {
    /// Returns whether the field is an extension of Ottla's, which Kafka does not have.
    pub fn is_extension(&self) -> bool {
        self.tag.is_some_and(|(tag, _)| 10_000 <= tag)
    }

    /// Returns the versions in which the field is tagged.
    pub fn tagged(&self) -> Versions {
        self.tag.map_or(Versions::NONE, |(_, versions)| versions)
    }

    /// Returns whether any version allows null.
    pub fn is_nullable(&self) -> bool {
        !self.nullable.is_empty()
    }

    /// Returns whether the default is null.
    pub fn is_null_by_default(&self) -> bool {
        // As in Kafka's classes, a record set is the only type that defaults to null implicitly.
        self.is_nullable() && (self.default.as_deref() == Some("null") || self.ty == Type::Records)
    }
}

/// A struct: a message itself, or a part of one.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Struct {
    /// Kafka's name.
    pub name: String,
    /// The versions in which it exists.
    pub versions: Versions,
    /// Its fields, in wire order.
    pub fields: Vec<Field>,
}

/// One schema file.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Message {
    /// Its purpose.
    pub kind: Kind,
    /// Kafka's name.
    pub name: String,
    /// API key or record type.
    pub key: Option<i16>,
    /// The supported versions; empty for an API that Kafka has removed.
    pub versions: Versions,
    /// The versions with compact lengths and tagged fields.
    pub flexible: Versions,
    /// The listener roles that serve it.
    pub listeners: Vec<String>,
    /// Whether the newest version is unstable, and therefore not advertised.
    pub latest_unstable: bool,
    /// The top-level struct, followed by the nested ones in order of first appearance.
    pub structs: Vec<Struct>,
}

impl Message {
    /// Returns the top-level struct.
    pub fn top(&self) -> &Struct {
        &self.structs[0]
    }

    /// Returns the struct called `name`. [`parse`](crate::parse()) guarantees that every referenced struct exists.
    pub fn part(&self, name: &str) -> &Struct {
        self.structs.iter().find(|part| part.name == name).expect("every struct that is named was found by the parser")
    }
}
