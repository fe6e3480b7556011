//! The check of one batch: finds the schema id of each key and value, and collects the records that must be rejected.

use ottla_config::schema_validation::{SchemaRules, SubjectStrategy};
use ottla_records::validate::refusal::RECORD_REFUSALS_MAX;
use ottla_records::{Header, Inspector};
use ottla_schema_log::framing::{InvalidHeader, read_message_indexes};
use ottla_schema_log::{Framing, SchemaId, Side};

use crate::names::RecordNames;
use crate::schemas::Schemas;

/// The number of accepted ids that one batch remembers. Most batches have one, so their other records need no lookup.
const ACCEPTED_MAX: usize = 16;

/// The check of one batch. Pass it to [`ottla_records::validate_inspected`], then call [`Check::finish`].
#[derive(Debug)]
pub struct Check<'a> {
    schemas: &'a Schemas,
    topic: &'a str,
    /// The key and the value, where they are checked.
    parts: [Option<Part>; 2],
    rejected: Rejected,
}

/// The records that fail the check.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Rejected {
    /// The first records, each with its index in the batch and the reason.
    pub records: Vec<(i32, String)>,
    /// Whether a schema that the broker has not read yet could make one of them valid.
    pub may_be_stale: bool,
}

/// The keys or the values of the batch.
#[derive(Debug)]
struct Part {
    side: Side,
    strategy: SubjectStrategy,
    is_null: bool,
    /// The start of this part in the current record.
    prefix: Vec<u8>,
    /// The record's headers that may hold this part's id, in their order. Only the last of each name is kept.
    headers: Vec<(&'static str, Option<Vec<u8>>)>,
    /// Ids that have passed, each with its message indexes if they were checked.
    accepted: Vec<(SchemaId, Vec<u8>)>,
}

/// Why a part is rejected.
struct Problem {
    reason: String,
    may_be_stale: bool,
}

impl<'a> Check<'a> {
    /// Begins the check of a batch for this topic.
    pub fn new(schemas: &'a Schemas, topic: &'a str, rules: SchemaRules) -> Check<'a> {
        let part = |side, strategy: Option<SubjectStrategy>| {
            let (prefix, headers, accepted) = (Vec::new(), Vec::new(), Vec::new());
            Some(Part { side, strategy: strategy?, is_null: true, prefix, headers, accepted })
        };
        let parts = [part(Side::Key, rules.key), part(Side::Value, rules.value)];
        Check { schemas, topic, parts, rejected: Rejected::default() }
    }

    /// Returns the records that failed, if any did.
    pub fn finish(self) -> Option<Rejected> {
        (!self.rejected.records.is_empty()).then_some(self.rejected)
    }
}

impl Inspector for Check<'_> {
    fn on_record(&mut self, key: Option<&[u8]>, value: Option<&[u8]>) {
        for (part, bytes) in self.parts.iter_mut().zip([key, value]) {
            let Some(part) = part else { continue };
            part.is_null = bytes.is_none();
            part.headers.clear();
            bytes.unwrap_or_default().clone_into(&mut part.prefix);
        }
    }

    fn on_header(&mut self, key: &[u8], value: Option<&[u8]>) {
        for part in self.parts.iter_mut().flatten() {
            if let Some(name) = part.side.id_header(key) {
                part.headers.retain(|(earlier, _)| *earlier != name);
                part.headers.push((name, value.map(<[u8]>::to_vec)));
            }
        }
    }

    fn on_end(&mut self, index: i32) {
        if RECORD_REFUSALS_MAX <= self.rejected.records.len() {
            return;
        }
        for part in self.parts.iter_mut().flatten() {
            if let Err(Problem { reason, may_be_stale }) = part.check(self.schemas, self.topic) {
                self.rejected.records.push((index, format!("The {} of record {index} {reason}.", part.side.name())));
                self.rejected.may_be_stale |= may_be_stale;
                return;
            }
        }
    }
}

impl Rejected {
    /// Returns the message for the whole batch. Many clients show only this one, so it includes the first reason.
    pub fn message(&self, topic: &str) -> String {
        let first = self.records.first().map_or("", |(_, reason)| reason.as_str());
        let others = match self.records.len() {
            0 | 1 => String::new(),
            RECORD_REFUSALS_MAX => format!(" At least {RECORD_REFUSALS_MAX} records of the batch are invalid."),
            count => format!(" {count} records of the batch are invalid."),
        };
        format!("Schema validation failed for topic {topic}. {first}{others}")
    }
}

impl Part {
    fn check(&mut self, schemas: &Schemas, topic: &str) -> Result<(), Problem> {
        if self.is_null {
            return Ok(());
        }
        let headers = self.headers.iter().map(|(name, value)| Header { key: name.as_bytes(), value: value.as_deref() });
        let Framing { id, after_id: rest, .. } = admissible(Framing::read(&self.prefix, self.side, headers))
            .map_err(|reason| Problem { reason, may_be_stale: false })?;
        if self.accepted.iter().any(|(accepted, indexes)| *accepted == id && rest.starts_with(indexes)) {
            return Ok(());
        }
        let (subjects, after_indexes) = match self.strategy {
            SubjectStrategy::Topic => (vec![self.side.subject(topic)], rest),
            SubjectStrategy::Record => record_names(schemas, id, rest)?,
            SubjectStrategy::TopicRecord => {
                let (names, rest) = record_names(schemas, id, rest)?;
                (names.iter().map(|name| format!("{topic}-{name}")).collect(), rest)
            }
        };
        if !subjects.iter().any(|subject| schemas.is_registered(id, subject)) {
            let reason =
                format!("has {}, which is not registered under the subject {}", described(id), subjects.join(" or "));
            return Err(Problem { reason, may_be_stale: true });
        }
        if self.accepted.len() < ACCEPTED_MAX {
            self.accepted.push((id, rest[..rest.len() - after_indexes.len()].to_vec()));
        }
        Ok(())
    }
}

/// Returns a framing that all readers understand alike, or the reason why the part has none.
fn admissible(read: Result<Option<Framing<'_>>, InvalidHeader>) -> Result<Framing<'_>, String> {
    match read {
        Ok(Some(framing)) if !framing.is_apicurio => Ok(framing),
        // Some readers would use this header, and others the prefix.
        Ok(Some(Framing { header: Some(header), .. })) => Err(format!(
            "has the header {}, which Confluent's deserializers do not read; remove it, and use Confluent's format",
            header.key.escape_ascii()
        )),
        Ok(_) => Err("has no schema id; write it with a serializer that uses the schema registry".to_owned()),
        Err(InvalidHeader(name)) => Err(format!("has a header {name} that holds no schema id")),
    }
}

/// Returns the names that a record may have, at least one, and what remains of `rest` after any message indexes.
fn record_names<'b>(schemas: &Schemas, id: SchemaId, rest: &'b [u8]) -> Result<(Vec<String>, &'b [u8]), Problem> {
    let problem = |why: &str, may_be_stale| Problem { reason: format!("has {}, {why}", described(id)), may_be_stale };
    let names = schemas.record_names(id).ok_or_else(|| problem("which is not registered under any subject", true))?;
    match &*names {
        RecordNames::One(Some(name)) => Ok((vec![name.clone()], rest)),
        RecordNames::One(None) => Err(problem("whose schema has no name or title from which to form a subject", false)),
        RecordNames::Messages(messages) => read_message_indexes(rest)
            .map(|(indexes, rest)| (messages.names_at(&indexes), rest))
            .filter(|(names, _)| !names.is_empty())
            .ok_or_else(|| problem("but its message indexes point to no message of that schema", false)),
    }
}

fn described(id: SchemaId) -> String {
    match id {
        SchemaId::Number(_) => format!("schema id {id}"),
        SchemaId::Guid(_) => format!("schema GUID {id}"),
    }
}
