//! Bounds what the right to write one topic can store, and what all callers can. Every replica keeps all of it in memory,
//! as do the brokers that validate schemas.
//!
//! Usage is computed from the state, so all replicas agree on it, and it survives compaction. Deleting always makes room.

use std::collections::BTreeSet;
use std::sync::Arc;

use ottla_schema_log::subject::{self, DEFAULT_CONTEXT, topic_of};
use ottla_schema_log::{Config, Entry, Record, Schema, State};
use serde::Serialize;

use crate::decide::Exchange;
use crate::response::{Code, Failure, Response};

/// The charge for a version or a configuration beyond its content. This bounds their number, which searches depend on.
const ENTRY_BYTES: usize = 4 << 10;
/// The memory of a version in the index, of which slow calls keep copies.
const INDEX_BYTES: usize = 2 << 10;
/// The charge for a context. A read by GUID, or of an unknown subject, looks into every context.
const CONTEXT_BYTES: usize = 64 << 10;
/// Metadata and rules are kept as trees, which take about this many times their JSON.
const TREE_FACTOR: usize = 8;
/// An empty context remembers its highest id and counts against no topic, so their number has a limit of its own.
const EMPTY_CONTEXTS_MAX: usize = 1000;

/// Returns the most that a record of this size adds to the memory that [`check_memory`] counts.
pub fn record_memory_max(record_bytes: usize) -> usize {
    ENTRY_BYTES + TREE_FACTOR * record_bytes
}

/// Checks that the state has room for these entries. This visits every version.
///
/// # Errors
/// If they add something, and the state already takes more than `bytes_max`.
pub fn check_memory(state: &State, entries: &[Entry], bytes_max: usize) -> Result<(), Response> {
    let index = state.index();
    let is_addition = |entry: &Entry| match Record::decode(&entry.key, entry.value.as_deref()) {
        Ok(Record::Version { subject, version, registration: Some(_) }) => index.version(&subject, version).is_none(),
        Ok(Record::Config { scope, config: Some(new) }) => {
            state.configs().get(&scope).is_none_or(|old| weigh_tree(old) < weigh_tree(&new))
        }
        _ => false,
    };
    if !entries.iter().any(is_addition) {
        return Ok(());
    }
    let mut bytes: usize = state.configs().iter().map(|(scope, config)| weigh_config(scope, config)).sum();
    let mut counted = BTreeSet::new();
    for subject in index.subjects("") {
        for (_, version) in index.versions(subject) {
            let is_shared = !counted.insert(Arc::as_ptr(&version.schema));
            bytes += INDEX_BYTES + subject.len() + if is_shared { 0 } else { weigh_schema(&version.schema) };
        }
    }
    if bytes <= bytes_max {
        return Ok(());
    }
    let message = format!(
        "All schemas together may take at most {bytes_max} bytes of memory; got {bytes}. \
         Delete old versions permanently, or raise the registry's memory limit"
    );
    Err(Response::error(Code::NotPermitted, &message))
}

/// Checks the records of one call, which all concern the same subject.
pub(crate) fn check(exchange: &Exchange<'_>, records: &[Record]) -> Result<(), Failure> {
    let mut purged = Vec::new();
    for record in records {
        match record {
            Record::Version { subject, registration: None, .. } => purged.push(subject),
            // A soft delete writes a version that exists.
            Record::Version { subject, version, registration: Some(new) }
                if exchange.index.version(subject, *version).is_none() =>
            {
                check_growth(exchange, subject, weigh_version(subject, &new.schema), true)?;
            }
            Record::Config { scope, config: Some(new) } => {
                let old = exchange.state.configs().get(scope).map_or(0, |old| weigh_config(scope, old));
                check_growth(exchange, scope, weigh_config(scope, new).saturating_sub(old), false)?;
            }
            _ => {}
        }
    }
    purged.first().map_or(Ok(()), |subject| check_emptying(exchange, subject, purged.len()))
}

fn check_growth(exchange: &Exchange<'_>, name: &str, added: usize, is_version: bool) -> Result<(), Failure> {
    let Some(topic) = topic_of(name).filter(|_| 0 < added) else { return Ok(()) };
    let (index, state) = (exchange.index, exchange.state);
    let (mut bytes, mut contexts) = (added, BTreeSet::from_iter(is_version.then(|| subject::context(name))));
    for other in state.subjects_of_topic(topic) {
        contexts.extend(index.name(other).map(subject::context));
        bytes += state.configs().get(other).map_or(0, |config| weigh_config(other, config));
        bytes += index.versions(other).map(|(_, version)| weigh_version(other, &version.schema)).sum::<usize>();
    }
    contexts.remove(DEFAULT_CONTEXT);
    bytes += contexts.len() * CONTEXT_BYTES;
    let bytes_max = exchange.settings.topic_quota_bytes;
    if bytes <= bytes_max {
        return Ok(());
    }
    Err(Code::NotPermitted.because(format!(
        "ottla.topic.quota.bytes: the subjects of the topic {topic} may take at most {bytes_max} bytes; got {bytes}. \
         Delete old versions permanently, or ask an administrator"
    )))
}

/// Checks the permanent deletion of `count` versions of a subject. Refusing new contexts instead would let one caller
/// keep all others from registering.
fn check_emptying(exchange: &Exchange<'_>, name: &str, count: usize) -> Result<(), Failure> {
    let (index, context) = (exchange.index, subject::context(name));
    let has_subject = |context: &str, except: &str| {
        let prefix = subject::qualify(context, "");
        index.subjects(&prefix).any(|other| other != except)
    };
    if context == DEFAULT_CONTEXT || count < index.versions(name).count() || has_subject(context, name) {
        return Ok(());
    }
    let empty = exchange.state.contexts().filter(|other| *other != DEFAULT_CONTEXT && !has_subject(other, "")).count();
    if empty < EMPTY_CONTEXTS_MAX {
        return Ok(());
    }
    Err(Code::NotPermitted.because(format!(
        "Context {context} would become empty, and at most {EMPTY_CONTEXTS_MAX} contexts may be; got {empty}. \
         Ask an administrator to delete the empty contexts"
    )))
}

fn weigh_version(subject: &str, schema: &Schema) -> usize {
    ENTRY_BYTES + subject.len() + weigh_schema(schema)
}

fn weigh_schema(schema: &Schema) -> usize {
    let references = schema.references.iter().map(|one| size_of_val(one) + one.name.len() + one.subject.len());
    let contract = schema.metadata.as_ref().map_or(0, weigh_tree) + schema.rule_set.as_ref().map_or(0, weigh_tree);
    schema.text.len() + references.sum::<usize>() + contract
}

fn weigh_config(scope: &str, config: &Config) -> usize {
    ENTRY_BYTES + scope.len() + weigh_tree(config)
}

fn weigh_tree<T: Serialize>(tree: &T) -> usize {
    TREE_FACTOR * serde_json::to_vec(tree).expect("all map keys are strings").len()
}
