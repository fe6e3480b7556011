//! The records of the topic, and their JSON. Keys are written in Confluent's field order, because compaction compares
//! bytes; they are read in any order and with any additional fields, such as Redpanda's `seq` and `node`.

use std::borrow::Cow;
use std::fmt;

use base64::Engine;
use base64::engine::general_purpose::STANDARD as BASE64;
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

use crate::config::{Config, Mode};
use crate::contract::{Metadata, RuleSet};
use crate::schema::{Guid, Reference, Schema};
use crate::{null_as_default, subject};

/// A record as Kafka stores it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Entry {
    /// The key.
    pub key: Vec<u8>,
    /// The value, or `None` for a tombstone.
    pub value: Option<Vec<u8>>,
}

/// A decoded record. A scope is a subject, a context such as `:.team:`, or empty for the default context.
#[derive(Clone, Debug, PartialEq, Eq)]
#[expect(missing_docs, reason = "the variants explain their fields")]
pub enum Record {
    /// Sets a version of a subject, or deletes it permanently.
    Version { subject: String, version: i32, registration: Option<Box<Registration>> },
    /// Sets or removes the configuration of a scope.
    Config { scope: String, config: Option<Box<Config>> },
    /// Sets or removes the mode of a scope.
    Mode { scope: String, mode: Option<Mode> },
    /// Soft-deletes the versions of a subject up to and including `version`. A tombstone has no effect.
    DeleteSubject { subject: String, version: Option<i32> },
    /// Permanently deletes the soft-deleted versions in a scope. Only other registries write it.
    ClearSubject { scope: String },
    /// Creates or removes a context.
    Context { context: String, exists: bool },
    /// Remembers the highest id of a context, which compaction would otherwise forget after a permanent delete. Its key
    /// has the type `NOOP`, so other registries skip it.
    HighestId { context: String, id: i32 },
    /// Sets or removes the association of a topic with a subject. Only Confluent's registry writes it.
    Association { key: String, association: Option<Value> },
    /// Has no effect. Confluent's registry writes it to find the end of the log.
    Noop,
}

/// The value of a version's record.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Registration {
    /// The id, which is unique in the subject's context.
    pub id: i32,
    /// The GUID.
    pub guid: Guid,
    /// The schema.
    pub schema: Schema,
    /// Whether the version is soft-deleted.
    pub deleted: bool,
}

/// Why a record had no effect. Replay continues with the next record, as it does in Confluent's registry.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Skipped(pub String);

#[derive(Deserialize)]
struct Key {
    keytype: String,
    #[serde(default, deserialize_with = "null_as_default")]
    subject: String,
    version: Option<i32>,
    context: Option<String>,
}

#[derive(Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
struct VersionValue<'a> {
    #[serde(skip_deserializing)]
    subject: &'a str,
    #[serde(skip_deserializing)]
    version: i32,
    id: i32,
    #[serde(skip_serializing_if = "Option::is_none")]
    md5: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    schema_type: Option<Cow<'a, str>>,
    #[serde(skip_serializing_if = "Option::is_none")]
    references: Option<Cow<'a, [Reference]>>,
    #[serde(skip_serializing_if = "Option::is_none")]
    metadata: Option<Cow<'a, Metadata>>,
    #[serde(skip_serializing_if = "Option::is_none")]
    rule_set: Option<Cow<'a, RuleSet>>,
    schema: Cow<'a, str>,
    #[serde(default, deserialize_with = "null_as_default")]
    deleted: bool,
}

impl Record {
    /// Decodes a record.
    ///
    /// # Errors
    /// If the record is malformed or its type is unknown.
    pub fn decode(key: &[u8], value: Option<&[u8]>) -> Result<Record, Skipped> {
        let Key { keytype, subject, version, context } = parse("key", key)?;
        // Some clients cannot tell an empty value from a tombstone.
        let value = value.filter(|value| !value.is_empty());
        let missing = |field: &str| Skipped(format!("the {keytype} record has no valid {field}"));
        let field = |name: &str| value.map(|value| Ok(parse::<Value>("value", value)?.get(name).cloned())).transpose();
        let number = |value: Option<Value>| value.and_then(|value| i32::try_from(value.as_i64()?).ok());
        Ok(match keytype.as_str() {
            "SCHEMA" => Record::Version {
                subject,
                version: version.filter(|&version| 0 < version).ok_or_else(|| missing("version"))?,
                registration: value.map(decode_registration).transpose()?,
            },
            "CONFIG" => {
                Record::Config { scope: subject, config: value.map(|value| parse("value", value)).transpose()? }
            }
            "MODE" => {
                let mode = |name: Option<Value>| name.and_then(|name| Mode::parse(name.as_str()?));
                let mode = field("mode")?.map(|name| mode(name).ok_or_else(|| missing("mode"))).transpose()?;
                Record::Mode { scope: subject, mode }
            }
            "DELETE_SUBJECT" => Record::DeleteSubject {
                subject,
                version: field("version")?.map(|last| number(last).unwrap_or(i32::MAX)),
            },
            "CLEAR_SUBJECT" if value.is_some() => Record::ClearSubject { scope: subject },
            "CONTEXT" => {
                Record::Context { context: context.ok_or_else(|| missing("context"))?, exists: value.is_some() }
            }
            "ASSOC" => Record::Association {
                key: String::from_utf8_lossy(key).into_owned(),
                association: value.map(|value| parse("value", value)).transpose()?,
            },
            "NOOP" if !subject.is_empty() => match number(field("highestId")?.flatten()) {
                Some(id) => Record::HighestId { context: subject::context(&subject).to_owned(), id },
                None => Record::Noop,
            },
            "NOOP" | "CLEAR_SUBJECT" => Record::Noop,
            _ => return Err(Skipped(format!("the key type {keytype:?} is unknown"))),
        })
    }

    /// Encodes the record.
    pub fn encode(&self) -> Entry {
        Entry { key: self.key(), value: self.value().map(String::into_bytes) }
    }

    /// Returns the key, in Confluent's spelling.
    pub(crate) fn key(&self) -> Vec<u8> {
        let keyed = |keytype: &str, scope: &str| {
            format!(r#"{{"keytype":"{keytype}","subject":{},"magic":0}}"#, null_if_empty(scope))
        };
        let key = match self {
            Record::Version { subject, version, .. } => {
                format!(r#"{{"keytype":"SCHEMA","subject":{},"version":{version},"magic":1}}"#, json!(subject))
            }
            Record::Config { scope, .. } => keyed("CONFIG", scope),
            Record::Mode { scope, .. } => keyed("MODE", scope),
            Record::DeleteSubject { subject, .. } => keyed("DELETE_SUBJECT", subject),
            Record::ClearSubject { scope } => keyed("CLEAR_SUBJECT", scope),
            Record::Context { context, .. } => {
                format!(r#"{{"keytype":"CONTEXT","tenant":"default","context":{},"magic":0}}"#, json!(context))
            }
            Record::HighestId { context, .. } => keyed("NOOP", &format!(":{context}:")),
            Record::Association { key, .. } => key.clone(),
            Record::Noop => r#"{"keytype":"NOOP","magic":0}"#.to_owned(),
        };
        key.into_bytes()
    }

    fn value(&self) -> Option<String> {
        let value = match self {
            Record::Version { subject, version, registration } => {
                return registration.as_ref().map(|registration| encode_registration(subject, *version, registration));
            }
            Record::Config { scope, config } => {
                let mut value = json!(config.as_ref()?);
                value["subject"] = null_if_empty(scope);
                value
            }
            Record::Mode { scope, mode } => json!({"subject": null_if_empty(scope), "mode": (*mode)?}),
            Record::DeleteSubject { subject, version } => json!({"subject": subject, "version": (*version)?}),
            Record::ClearSubject { scope } => json!({"subject": null_if_empty(scope)}),
            Record::Context { context, exists } => exists.then(|| json!({"tenant": "default", "context": context}))?,
            Record::HighestId { id, .. } => json!({"highestId": id}),
            Record::Association { association, .. } => association.clone()?,
            Record::Noop => return None,
        };
        Some(value.to_string())
    }
}

impl fmt::Display for Skipped {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        out.write_str(&self.0)
    }
}

impl std::error::Error for Skipped {}

fn parse<T: DeserializeOwned>(part: &str, bytes: &[u8]) -> Result<T, Skipped> {
    serde_json::from_slice(bytes).map_err(|error| Skipped(format!("the {part} is malformed: {error}")))
}

fn decode_registration(bytes: &[u8]) -> Result<Box<Registration>, Skipped> {
    let value: VersionValue<'_> =
        serde_json::from_slice(bytes).map_err(|error| Skipped(format!("the value is malformed: {error}")))?;
    let schema = Schema {
        schema_type: value.schema_type.map_or_else(|| Schema::DEFAULT_TYPE.to_owned(), Cow::into_owned),
        text: value.schema.into_owned(),
        references: value.references.map(Cow::into_owned).unwrap_or_default(),
        metadata: value.metadata.map(Cow::into_owned),
        rule_set: value.rule_set.map(Cow::into_owned),
    };
    // Confluent's registry stores the digest when it has encrypted the sensitive properties that the digest covers.
    let stored = value.md5.and_then(|md5| <[u8; 16]>::try_from(BASE64.decode(md5).ok()?).ok());
    let guid = stored.map_or_else(|| schema.guid(), Guid);
    Ok(Box::new(Registration { id: value.id, guid, schema, deleted: value.deleted }))
}

fn encode_registration(subject: &str, version: i32, registration: &Registration) -> String {
    let Registration { id, guid, schema, deleted } = registration;
    let value = VersionValue {
        subject,
        version,
        id: *id,
        md5: (*guid != schema.guid()).then(|| BASE64.encode(guid.0)),
        schema_type: Some(Cow::Borrowed(&schema.schema_type)),
        references: (!schema.references.is_empty()).then_some(Cow::Borrowed(schema.references.as_slice())),
        metadata: schema.metadata.as_ref().map(Cow::Borrowed),
        rule_set: schema.rule_set.as_ref().map(Cow::Borrowed),
        schema: Cow::Borrowed(&schema.text),
        deleted: *deleted,
    };
    serde_json::to_string(&value).expect("all map keys are strings")
}

fn null_if_empty(scope: &str) -> Value {
    if scope.is_empty() { Value::Null } else { json!(scope) }
}
