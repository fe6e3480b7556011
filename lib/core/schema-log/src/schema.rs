//! A schema as the log stores it, and its GUID. The text is opaque here.

use std::fmt;

use serde::{Deserialize, Serialize};

use crate::contract::{Metadata, RuleSet};

/// Everything that an id stands for.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Schema {
    /// `AVRO`, `JSON` or `PROTOBUF`. Another registry's log may also hold the types of its plugins.
    pub schema_type: String,
    /// The text, in the canonical form of the registry that wrote it.
    pub text: String,
    /// The schemas that the text uses.
    pub references: Vec<Reference>,
    /// Tags and properties.
    pub metadata: Option<Metadata>,
    /// The rules that clients run.
    pub rule_set: Option<RuleSet>,
}

/// A schema that another schema uses.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct Reference {
    /// The name in the referring text: an Avro type, the address of a `$ref`, or the path of an import.
    pub name: String,
    /// The subject, relative to the context of the referring subject.
    pub subject: String,
    /// The version in that subject.
    pub version: i32,
}

/// The MD5 digest of a schema, which is the same in every registry. It is displayed as a UUID.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Guid(pub [u8; 16]);

impl Schema {
    /// The type of a schema that names none.
    pub const DEFAULT_TYPE: &str = "AVRO";

    /// Computes the GUID as Confluent's registry does. It does not cover the type, and MD5 has collisions, so schemas with
    /// equal GUIDs may still differ.
    pub fn guid(&self) -> Guid {
        let mut digest = md5::Context::new();
        digest.consume(&self.text);
        for reference in &self.references {
            digest.consume(&reference.name);
            digest.consume(&reference.subject);
            digest.consume(reference.version.to_be_bytes());
        }
        if let Some(metadata) = &self.metadata {
            digest.consume([1]);
            metadata.digest(&mut digest);
        }
        if let Some(rule_set) = &self.rule_set {
            digest.consume([1]);
            rule_set.digest(&mut digest);
        }
        Guid(digest.finalize().0)
    }
}

impl Guid {
    /// Parses 32 hexadecimal digits, with or without a UUID's hyphens.
    pub fn parse(text: &str) -> Option<Guid> {
        let digits = text.replace('-', "");
        if digits.len() != 32 || !digits.bytes().all(|byte| byte.is_ascii_hexdigit()) {
            return None;
        }
        u128::from_str_radix(&digits, 16).ok().map(|number| Guid(number.to_be_bytes()))
    }
}

impl fmt::Display for Guid {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        let hex = format!("{:032x}", u128::from_be_bytes(self.0));
        write!(out, "{}-{}-{}-{}-{}", &hex[..8], &hex[8..12], &hex[12..16], &hex[16..20], &hex[20..])
    }
}

impl Serialize for Guid {
    fn serialize<S: serde::Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.collect_str(self)
    }
}
