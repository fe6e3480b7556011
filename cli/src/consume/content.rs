//! Filters and decodes the records of `ottla consume`, with the console's filter and decoder.

use std::borrow::Cow;
use std::collections::BTreeMap;
use std::sync::Arc;

use anyhow::{Context, Result, anyhow, bail};
use clap::{Args, ValueEnum};
use ottla_client::Record;
use ottla_console_cluster::services::Registry;
use ottla_formats::Schema;
use ottla_records::{BatchBuilder, BatchOptions, BatchView, Decompressor, Header};
use ottla_search::{ANY_TIME, Decoder, Filter, Format, Framing, Line, Lookup, Masks, Side, Verdict};

use crate::output::count;
use crate::print::{one_line, print_error};

const FILTERS: &str = "Filters";
/// The most skipped records that get a note of their own. Every record of a topic could need one.
const NOTES_MAX: usize = 5;

/// The options that look into records.
#[derive(Debug, Args)]
pub(super) struct ContentOptions {
    /// Print Avro, Protobuf and JSON Schema as JSON, with the registry's schemas: keys, values, or both.
    #[arg(long, alias = "use-schema-registry", value_enum, value_name = "PART", value_delimiter = ',')]
    #[arg(num_args = 0..=1, require_equals = true, default_missing_value = "both")]
    decode: Vec<Parts>,
    #[arg(short = 's', hide = true, value_name = "PART=avro", value_parser = deserializer)]
    deserializers: Vec<Parts>,
    /// Skip a record that cannot be decoded or tested by a filter, instead of stopping at it.
    #[arg(long, alias = "skip-message-on-error")]
    skip_undecodable: bool,
    /// Only records with this key.
    #[arg(long, value_name = "TEXT", help_heading = FILTERS)]
    key: Option<String>,
    /// Only records with this header, given as NAME or NAME=VALUE; may be repeated.
    #[arg(long, value_name = "HEADER", help_heading = FILTERS)]
    header: Vec<String>,
    /// Only records with this text in the key, the value or a header; may be repeated.
    #[arg(long, value_name = "TEXT", help_heading = FILTERS)]
    contains: Vec<String>,
    /// Only records for which this CEL expression is true, such as 'value.total > 100'.
    #[arg(long = "where", value_name = "EXPRESSION", help_heading = FILTERS)]
    expression: Option<String>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
enum Parts {
    Key,
    Value,
    Both,
}

/// A record as it is printed.
pub(super) struct Shown<'r> {
    pub(super) record: Cow<'r, Record>,
    /// The parts that were decoded into one line of JSON, as `key` and `value`.
    pub(super) json_parts: Vec<&'static str>,
}

/// Decides which records are printed, and decodes them.
pub(super) struct Content {
    filter: Option<Filter>,
    decoded: Vec<Side>,
    skips_undecodable: bool,
    /// The registry, or why there is none. Only a record with a schema needs it.
    registry: Result<Arc<Registry>>,
    decoders: BTreeMap<Arc<str>, Decoder>,
    decompressor: Decompressor,
    skipped: usize,
}

enum Outcome<'r> {
    Shown(Shown<'r>),
    Miss,
    Undecodable(String),
}

/// Parses kcat's `-s`.
fn deserializer(text: &str) -> Result<Parts> {
    Ok(match text {
        "avro" => Parts::Both,
        "key=avro" => Parts::Key,
        "value=avro" => Parts::Value,
        _ => bail!("expected avro, key=avro or value=avro; --decode reads all formats, and -K sets a separator"),
    })
}

impl ContentOptions {
    /// Points out that the second word of `--decode value` is a topic. A topic may have that name, so it is no error.
    pub(super) fn note_detached_part(&self, topics: &super::Sources) {
        let is_part = |word: &&str| word.split(',').all(|part| ["key", "value", "both"].contains(&part));
        if self.decode.contains(&Parts::Both)
            && let Some(word) = topics.named().find(is_part)
        {
            print_error(&format!("note: {word} is read as a topic; to choose the part, write --decode={word}"));
        }
    }
}

impl<'r> Shown<'r> {
    pub(super) fn unchanged(record: &'r Record) -> Shown<'r> {
        Shown { record: Cow::Borrowed(record), json_parts: Vec::new() }
    }
}

impl Content {
    /// Returns `None` if the options ask for all records as they are.
    pub(super) fn new(
        options: &ContentOptions,
        registry: impl FnOnce() -> Result<Arc<Registry>>,
    ) -> Result<Option<Content>> {
        let headers = options.header.iter().map(|header| match header.split_once('=') {
            Some((name, value)) => (name.to_owned(), Some(value.to_owned())),
            None => (header.clone(), None),
        });
        let line = Line {
            key: options.key.clone(),
            headers: headers.collect(),
            texts: options.contains.clone(),
            expression: options.expression.clone(),
            ..Line::default()
        };
        let filter = line.is_filtered().then(|| Filter::new(&line, ANY_TIME));
        let filter = filter.transpose().map_err(|error| anyhow!("--{error}"))?;
        let asked = [options.decode.as_slice(), options.deserializers.as_slice()].concat();
        let mut decoded = Vec::new();
        decoded.extend(asked.iter().any(|parts| *parts != Parts::Value).then_some(Side::Key));
        decoded.extend(asked.iter().any(|parts| *parts != Parts::Key).then_some(Side::Value));
        if filter.is_none() && decoded.is_empty() {
            return Ok(None);
        }
        Ok(Some(Content {
            filter,
            decoded,
            skips_undecodable: options.skip_undecodable,
            registry: registry(),
            decoders: BTreeMap::new(),
            decompressor: Decompressor::new(),
            skipped: 0,
        }))
    }

    pub(super) fn is_filtered(&self) -> bool {
        self.filter.is_some()
    }

    /// Returns a record as it is printed, or `None` if it is left out.
    ///
    /// # Errors
    /// If the registry does not answer, or the record cannot be decoded or tested and may not be skipped.
    pub(super) async fn show<'r>(&mut self, record: &'r Record) -> Result<Option<Shown<'r>>> {
        let place = || format!("topic {}, partition {}, offset {}", record.topic, record.partition, record.offset.0);
        let bytes = as_batch(record)?;
        let batch = BatchView::parse(&bytes)?;
        let mut stored = batch.records(&mut self.decompressor, bytes.len())?.next().expect("the batch has a record")?;
        stored.offset = record.offset;
        let new_decoder = || Decoder::new(&record.topic, Masks::of_topic(&[], &record.topic, b"unused"), None);
        let decoder = self.decoders.entry(Arc::clone(&record.topic)).or_insert_with(new_decoder);
        let reason = loop {
            match decide(record, &stored, decoder, self.filter.as_ref(), &self.decoded, self.registry.is_ok()) {
                Ok(Outcome::Shown(shown)) => return Ok(Some(shown)),
                Ok(Outcome::Miss) => return Ok(None),
                Ok(Outcome::Undecodable(reason)) if !self.skips_undecodable => {
                    bail!("{}: {}\nhint: --skip-undecodable reads past such records", place(), one_line(&reason))
                }
                Ok(Outcome::Undecodable(reason)) => break reason,
                Err(lookup) => {
                    let schema = match &self.registry {
                        Ok(registry) => Box::pin(look_up(registry, &record.topic, lookup)).await.with_context(place)?,
                        Err(error) => Err(format!("{error:#}").replace("\nhint:", ";")),
                    };
                    decoder.schemas.make_room();
                    decoder.schemas.insert(lookup, schema);
                }
            }
        };
        self.skipped += 1;
        if self.skipped <= NOTES_MAX {
            print_error(&format!("skipped {}: {}", place(), one_line(&reason)));
        }
        Ok(None)
    }

    /// Reports the number of skipped records, unless each had its note.
    pub(super) fn finish(&self) {
        if NOTES_MAX < self.skipped {
            print_error(&format!("skipped {} that could not be decoded or tested", count(self.skipped, "record")));
        }
    }
}

/// Returns a batch with one record. The decoder reads headers in their stored form, which the client does not keep.
fn as_batch(record: &Record) -> Result<Vec<u8>> {
    let headers: Vec<Header<'_>> =
        record.headers.iter().map(|one| Header { key: &one.name, value: one.value.as_deref() }).collect();
    let mut builder = BatchBuilder::new(BatchOptions::default());
    builder.push(record.timestamp, record.key.as_deref(), record.value.as_deref(), &headers);
    Ok(builder.finish()?)
}

/// Filters and decodes a record, or returns the schema that is needed for that.
fn decide<'r>(
    record: &'r Record,
    stored: &ottla_records::Record<'_>,
    decoder: &Decoder,
    filter: Option<&Filter>,
    decoded: &[Side],
    has_registry: bool,
) -> Result<Outcome<'r>, Lookup> {
    match filter.map(|filter| filter.test(decoder, record.partition, stored)).transpose()? {
        Some(Verdict::Miss) => return Ok(Outcome::Miss),
        Some(Verdict::Unchecked(reason)) => {
            // An expression about fields fails on every tombstone, and compacted topics have many.
            let is_tombstone = record.value.is_none() && decoder.part(stored, Side::Key)?.failure.is_none();
            let reason = format!("cannot test the record. {reason}");
            return Ok(if is_tombstone { Outcome::Miss } else { Outcome::Undecodable(reason) });
        }
        Some(Verdict::Match) | None => {}
    }
    let mut shown = Shown::unchanged(record);
    for side in decoded {
        let name = side.name();
        let part = decoder.part(stored, *side)?;
        if let (true, Some(failure)) = (part.is_framed, &part.failure) {
            let advice = if *side == Side::Key { " --decode=value leaves the keys as they are." } else { "" };
            return Ok(Outcome::Undecodable(format!("cannot decode the {name}. {failure}{advice}")));
        }
        let prefix = || Framing::read_prefix(part.raw?)?.with_long_id();
        if part.format == Format::Int64 && !has_registry && prefix().is_some() {
            let reason = "the key may be a number or have a schema; give --registry, or use --decode=value";
            return Ok(Outcome::Undecodable(reason.to_owned()));
        }
        let text = match part.compact_json() {
            Some(json) => {
                shown.json_parts.push(name);
                json
            }
            None if part.format == Format::Kafka => part.text().into_owned(),
            None => continue,
        };
        match side {
            Side::Key => shown.record.to_mut().key = Some(text.into_bytes()),
            Side::Value => shown.record.to_mut().value = Some(text.into_bytes()),
        }
    }
    Ok(Outcome::Shown(shown))
}

/// Returns a schema, or why it cannot be used. An outage is an error, so that no record is skipped because of it.
async fn look_up(registry: &Registry, topic: &str, lookup: Lookup) -> Result<Result<Schema, String>> {
    match Box::pin(registry.look_up(topic, lookup)).await {
        Ok(schema) => Ok(schema.parse()),
        Err(error) if error.is_not_found() => Ok(Err("the registry does not have it".to_owned())),
        Err(error) => Err(anyhow!("cannot read schema {} from the registry: {error}", lookup.id)),
    }
}
