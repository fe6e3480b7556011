//! One open message with its neighbours and its schemas, and the download of its bytes.

use std::collections::BTreeMap;
use std::ops::Range;

use ottla_console_cluster::{Call, Exact, Operation, Problem, Refusal, Reply, Time};
use ottla_http::StatusCode;
use ottla_records::TimestampType;
use ottla_schema_log::subject;
use ottla_search::{Filter, Format, HeaderPart, Lookup, Match, Merge, Order, Ranges, SchemaId, Side};
use serde::Serialize;
use serde::de::IntoDeserializer;
use ts_rs::TS;

use super::reader::{END, Job, Reader, START, Source};
use super::shown::{self, Piece, PieceSchema, Row};
use super::slots;

/// The text of a key or a value: at first, and on demand. A browser does not show more.
const TEXT_BYTES_MAX: [usize; 2] = [64 << 10, 4 << 20];
/// The headers, and the text of each: at first, and on demand.
const HEADERS_MAX: [(usize, usize); 2] = [(100, 1 << 10), (2000, 1 << 20)];
/// The neighbours on each side.
const NEIGHBOURS: usize = 2;

/// The answer to `one?topic=`, with `partition` and `offset`, or without them for the newest message.
#[derive(Debug, Serialize, TS)]
#[serde(rename_all = "camelCase")]
pub(super) struct Opened {
    /// The first message at or after the offset; `null` if there is none.
    message: Option<Message>,
    /// The message among those around it in its partition, newest first.
    neighbours: Vec<Row>,
    /// Why the visitor cannot send to this topic.
    send_refusal: Option<Refusal>,
}

#[derive(Debug, Serialize, TS)]
#[serde(rename_all = "camelCase")]
#[ts(rename = "OpenMessage")]
struct Message {
    partition: i32,
    offset: Exact,
    time: Option<Time>,
    /// The broker has set the time, not the producer.
    is_append_time: bool,
    /// It belongs to a committed transaction.
    is_transactional: bool,
    /// The codec of its batch.
    compression: &'static str,
    key: Piece,
    value: Piece,
    headers: Vec<(String, Piece)>,
    /// The headers that are not listed.
    more_headers: usize,
}

pub(super) async fn route(call: &Call) -> Result<Reply, Problem> {
    let mut source = Source::new(call, call.required("topic")?);
    source.format = format(call)?;
    let rights = Box::pin(call.visitor.topic_operations(&source.topic));
    let ((message, neighbours), operations) =
        tokio::try_join!(slots::glance(call, Box::pin(open(call, &source))), rights)?;
    let write = || Refusal::of_right(operations, Operation::Write, &format!("topic {}", source.topic));
    Ok(Reply::json(&Opened { message, neighbours, send_refusal: Refusal::of_read_only(call).or_else(write) }))
}

/// Answers `bytes?topic=&partition=&offset=&part=key|value`.
pub(super) async fn download(call: &Call) -> Result<Reply, Problem> {
    let (topic, part) = (call.required("topic")?, call.required("part")?);
    let side = [Side::Key, Side::Value].into_iter().find(|side| side.name() == part);
    let side = side.ok_or_else(|| Problem::invalid("part", "must be key or value", part, "Correct the address."))?;
    let missing = || Problem::invalid("partition", "must be given", "", "Add it to the address.");
    let (partition, offset) = place(call)?.ok_or_else(missing)?;
    let job = Job::new(Filter::all(), move |found| Ok(found.decoder.part(found.record, side)?.raw.map(<[u8]>::to_vec)));
    let mut reader = Source::new(call, topic).reader();
    let bytes = slots::glance(call, Box::pin(read_exactly(&mut reader, (partition, offset), &job))).await?;
    let bytes = bytes.ok_or_else(|| {
        let answer = format!("The {part} is null, or a mask applies to it.");
        Problem::new(StatusCode::FORBIDDEN, "download the bytes", answer, "Copy the text that the page shows.")
    })?;
    Ok(Reply::Download { name: format!("{topic}-{partition}-{offset}.{part}"), body: bytes.into() })
}

/// Returns what a job keeps of the message at exactly this place.
pub(super) async fn read_exactly<T: Send + 'static>(
    reader: &mut Reader,
    (partition, offset): (i32, i64),
    job: &Job<T>,
) -> Result<T, Problem> {
    let ranges = Ranges::from([(partition, offset.max(0)..offset.saturating_add(1))]);
    reader.collect(Merge::new(ranges, Order::Oldest, 1, None), job).await?.pop().ok_or_else(|| {
        let answer = "There is no message at this offset. It may be uncommitted, or retention or compaction may have removed it.";
        Problem::new(StatusCode::NOT_FOUND, format_args!("read offset {offset}"), answer, "Search again.")
    })
}

/// Returns the format that the parameter `format` names.
pub(super) fn format(call: &Call) -> Result<Option<Format>, Problem> {
    let parse = |name: &str| {
        let parsed: Result<_, serde::de::value::Error> = serde::Deserialize::deserialize(name.into_deserializer());
        parsed.map_err(|_| Problem::invalid("format", "must be a format such as text or hex", name, "Correct it."))
    };
    call.query("format").map(parse).transpose()
}

fn place(call: &Call) -> Result<Option<(i32, i64)>, Problem> {
    let Some(partition) = call.number("partition")? else { return Ok(None) };
    call.required("offset")?;
    Ok(call.number("offset")?.map(|offset| (partition, offset)))
}

async fn open(call: &Call, source: &Source) -> Result<(Option<Message>, Vec<Row>), Problem> {
    let (mut reader, place, level) = (source.reader(), place(call)?, usize::from(call.query("whole").is_some()));
    let (_, count) = reader.describe().await?;
    let partitions: Vec<i32> = match place {
        None => (0..count as i32).collect(),
        Some((partition, _)) if (0..count as i32).contains(&partition) => vec![partition],
        Some((partition, _)) => return Err(Problem::not_found("partition", &format!("{}-{partition}", source.topic))),
    };
    let logs = logs(&mut reader, &partitions).await?;
    let rows = Job::new(Filter::all(), |found| Ok((found.partition, found.record.offset.0, Row::new(found, None)?)));
    let merge = match place {
        Some((partition, offset)) => {
            along(partition, logs[&partition].start.max(offset)..logs[&partition].end, 1 + NEIGHBOURS)
        }
        None => Merge::new(logs.clone(), Order::Newest, 1, None),
    };
    let from_here = reader.collect(merge, &rows).await?;
    let Some(&(partition, offset, _)) = from_here.first() else { return Ok((None, Vec::new())) };
    let earlier =
        Merge::new(Ranges::from([(partition, logs[&partition].start..offset)]), Order::Newest, NEIGHBOURS, None);
    let earlier = reader.collect(earlier, &rows).await?;
    let neighbours = from_here.into_iter().rev().chain(earlier).map(|(.., row)| row).collect();
    let job = Job::new(Filter::all(), move |found| Message::new(found, level));
    let mut message = read_exactly(&mut reader, (partition, offset), &job).await?;
    for piece in [&mut message.key, &mut message.value] {
        if let Some(lookup) = piece.schema_id {
            piece.schema = Some(Box::pin(describe_schema(&mut reader, lookup)).await);
        }
    }
    Ok((Some(message), neighbours))
}

/// Returns a merge that reads one partition forwards.
pub(super) fn along<T>(partition: i32, offsets: Range<i64>, hits_max: usize) -> Merge<T> {
    Merge::new(Ranges::from([(partition, offsets)]), Order::Oldest, hits_max, None)
}

/// Returns the offsets of those partitions that answer, unless none does.
async fn logs(reader: &mut Reader, partitions: &[i32]) -> Result<Ranges, Problem> {
    let mut failures = BTreeMap::new();
    let starts = reader.locate(partitions, START, &mut failures).await;
    let ends = reader.locate(partitions, END, &mut failures).await;
    let logs: Ranges = ends.into_iter().map(|(partition, end)| (partition, starts[&partition]..end)).collect();
    match failures.into_values().next() {
        Some(problem) if logs.values().all(Range::is_empty) => Err(problem),
        _ => Ok(logs),
    }
}

async fn describe_schema(reader: &mut Reader, lookup: Lookup) -> PieceSchema {
    let schema = reader.schema(lookup).await.ok();
    let versions = match (lookup.id, &schema, &reader.source.registry) {
        (SchemaId::Number(id), Some(schema), Some(registry)) => {
            Box::pin(registry.versions_of(&schema.context, id, false)).await.ok()
        }
        _ => None,
    };
    // Other subjects belong to topics that the visitor may not be allowed to see.
    let own = [Side::Key, Side::Value].map(|side| side.subject(&reader.source.topic));
    let is_own = |name: &str| own.iter().any(|own| own == subject::split(name).1);
    let subject = versions.into_iter().flatten().find(|(name, _)| is_own(name));
    PieceSchema {
        id: lookup.id.to_string(),
        text: schema.map(|schema| schema.text.clone()),
        subject: subject.map(|(name, version)| (name, version as i32)),
    }
}

impl Message {
    /// `level` is 1 if the whole message is wanted, and else 0.
    fn new(found: &Match<'_>, level: usize) -> Result<Message, Lookup> {
        let Match { partition, record, batch, decoder } = *found;
        let (attributes, (headers_max, header_bytes_max)) = (batch.header().attributes, HEADERS_MAX[level]);
        let header = |HeaderPart { name, value }| {
            (name[..name.floor_char_boundary(header_bytes_max)].to_owned(), Piece::new(value, header_bytes_max))
        };
        Ok(Message {
            partition,
            offset: record.offset.into(),
            time: shown::time_of(found),
            is_append_time: attributes.timestamp_type() == TimestampType::LogAppendTime,
            is_transactional: attributes.is_transactional(),
            compression: attributes.codec().map_or("unknown", |codec| codec.name()),
            key: Piece::new(decoder.part(record, Side::Key)?, TEXT_BYTES_MAX[level]),
            value: Piece::new(decoder.part(record, Side::Value)?, TEXT_BYTES_MAX[level]),
            headers: decoder.headers(record).take(headers_max).map(header).collect(),
            more_headers: record.headers.len().saturating_sub(headers_max),
        })
    }
}
