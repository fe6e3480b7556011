//! Sends one message from a form. The preview encodes it, so the form is checked against its schema while it is typed.
//!
//! The form never names a schema by id. It gets that of the message on which it is modelled, or the newest of its topic,
//! so an error cannot reveal the fields of a schema that the visitor may not see.

use std::sync::Arc;
use std::time::Duration;

use ottla_client::{Header, NewRecord, Producer, ProducerSettings, Written};
use ottla_console_cluster::journal::{Change, Subject};
use ottla_console_cluster::services::Resolved;
use ottla_console_cluster::{
    Action, Call, Connection, Exact, Operation, Operations, Preview, Problem, Reply, Severity, Tried, command,
};
use ottla_http::StatusCode;
use ottla_search::{Filter, Format, Side, encode};
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};
use ts_rs::TS;

use super::export::as_json;
use super::reader::{Job, Reader, Source};
use super::{open, slots};

/// How long a send is retried. The visitor waits for it.
const DELIVERY_MAX: Duration = Duration::from_secs(15);

/// The form.
#[derive(Deserialize, TS)]
#[ts(rename = "MessageDraft")]
pub(super) struct Draft {
    topic: String,
    /// Empty to choose by the key.
    partition: String,
    key: DraftPart,
    value: DraftPart,
    headers: Vec<(String, DraftPart)>,
    /// The partition and the offset of the message whose schemas are used.
    like: Option<(i32, Exact)>,
}

#[derive(Deserialize, TS)]
struct DraftPart {
    /// `avro`, `protobuf` and `json-schema` all stand for "with a schema".
    format: Format,
    text: String,
}

/// The details of both steps.
#[derive(Serialize, TS)]
#[ts(rename = "SentMessage")]
pub(super) struct Checked {
    /// The partition and the offset, once it is written.
    place: Option<(i32, Exact)>,
}

/// A schema, with the bytes that name it and its Protobuf message.
struct Framing {
    schema: Arc<Resolved>,
    prefix: Vec<u8>,
    type_name: Option<String>,
}

pub(super) async fn route(call: &Call) -> Result<Reply, Problem> {
    let action: Action<Draft> = call.json()?;
    let (draft, mut reader) = (&action.input, Source::new(call, &action.input.topic).reader());
    let (_, count) = reader.describe().await?;
    let operations = call.visitor.topic_operations(&draft.topic).await?;
    let preview = preview(call, format!("Send a message to {}", draft.topic), &draft.topic, operations).await?;
    if !operations.contains(Operation::Write) {
        // The topic's schemas are only consulted for those who may write to it.
        return action.is_cleared(&preview).map(|_| preview.reply(Checked { place: None }));
    }
    let (record, schemas) = slots::glance(call, Box::pin(build(draft, &mut reader, count))).await?;
    let mut preview = preview.command(produce_command(&draft.topic, &record));
    for (side, id) in schemas {
        let name = if id == 0 { "its schema".to_owned() } else { format!("schema {id}") };
        preview = preview.consequence(Severity::Note, format!("The {side} fits {name}."));
    }
    if record.value.is_none() {
        preview = preview.consequence(Severity::Look, "It has no value. In a compacted topic, that deletes its key.");
    }
    if !action.is_cleared(&preview)? {
        return Ok(preview.reply(Checked { place: None }));
    }
    let Written { partition, offset } = Box::pin(produce(call, &draft.topic, &[record])).await?[0];
    let at = offset.map_or(String::new(), |offset| format!(", offset {}", offset.0));
    let what = format!("Sent a message to topic {}, partition {partition}{at}.", draft.topic);
    let change =
        Change::new(Subject::Topic(draft.topic.clone()), &what).irreversible("A message cannot be taken back.");
    call.cluster.journal().record(call.visitor.principal(), change).await;
    Ok(preview.done(what, Checked { place: offset.map(|offset| (partition, offset.into())) }))
}

/// Begins the preview of writing to a topic: the right, and who will read it.
pub(super) async fn preview(
    call: &Call,
    title: String,
    topic: &str,
    operations: Operations,
) -> Result<Preview, Problem> {
    let mut preview = Preview::new(call, title).requires(operations, Operation::Write, &format!("topic {topic}"));
    if topic.starts_with("__") {
        preview = preview.refused(format!("Topic {topic} is internal."), "Choose a topic of an application.");
    }
    let view = call.view().await?;
    let readers = view.topic(topic).into_iter().flat_map(|topic| view.readers(topic));
    let groups: Vec<&str> = readers.map(|(group, _)| &*group.id).collect();
    let text = match groups.len() {
        0 => "What is sent cannot be taken back.".to_owned(),
        1 => format!("Group {} reads {topic}. What is sent cannot be taken back.", groups[0]),
        _ => format!("Groups {} read {topic}. What is sent cannot be taken back.", ottla_advice::list(&groups)),
    };
    Ok(preview.consequence(Severity::Note, text))
}

/// Writes records as the visitor.
pub(super) async fn produce(call: &Call, topic: &str, records: &[NewRecord]) -> Result<Vec<Written>, Problem> {
    let Connection { bootstrap, settings: connection } = call.visitor.connection();
    let settings = ProducerSettings { connection, delivery_max: DELIVERY_MAX, ..ProducerSettings::default() };
    let mut producer = Producer::connect(&bootstrap, settings).await.tried(format!("send to topic {topic}"))?;
    producer.send(topic, records).await.map_err(|error| {
        let problem = Problem::of_client(format!("send to topic {topic}"), &error);
        let may_be_written = error.is_retriable() || error.code().is_none() || 1 < records.len();
        let caution =
            if may_be_written { " Some of it may have been written: look before you send again." } else { "" };
        let remedy = format!("{}{caution}", problem.remedy);
        problem.with_remedy(remedy)
    })
}

/// Returns the record, and the ids of the schemas that it fits.
async fn build(
    draft: &Draft,
    reader: &mut Reader,
    count: usize,
) -> Result<(NewRecord, Vec<(&'static str, i64)>), Problem> {
    let (mut record, mut schemas) = (NewRecord::default(), Vec::new());
    if !draft.partition.trim().is_empty() {
        let number = draft.partition.trim().parse().ok().filter(|number| (0..count as i32).contains(number));
        let rule = format!("must be a number below {count}");
        let invalid = || Problem::invalid("partition", &rule, &draft.partition, "Leave it empty to choose by the key.");
        record.partition = Some(number.ok_or_else(invalid)?);
    }
    let parts =
        [("key", Side::Key, &draft.key, &mut record.key), ("value", Side::Value, &draft.value, &mut record.value)];
    for (field, side, part, bytes) in parts {
        if ![Format::Avro, Format::Protobuf, Format::JsonSchema].contains(&part.format) {
            *bytes = encode(&part.text, part.format).map_err(|rule| unfit(field, &rule))?;
            continue;
        }
        let Framing { schema, prefix, type_name } = framing(draft, reader, field, side).await?;
        schemas.push((field, schema.id));
        let text = part.text.clone();
        let encoding = tokio::task::spawn_blocking(move || {
            let codec = schema.parse()?.into_codec().map_err(|error| error.to_string())?;
            codec.encode(&text, type_name.as_deref()).map_err(|error| error.to_string())
        });
        let data = encoding.await.unwrap_or_else(|error| Err(error.to_string())).map_err(|rule| unfit(field, &rule))?;
        *bytes = Some([prefix, data].concat());
    }
    for (index, (name, value)) in draft.headers.iter().enumerate() {
        let value = encode(&value.text, value.format).map_err(|rule| unfit(&format!("header {index}"), &rule))?;
        record.headers.push(Header { name: name.clone().into(), value });
    }
    Ok((record, schemas))
}

async fn framing(draft: &Draft, reader: &mut Reader, field: &str, side: Side) -> Result<Framing, Problem> {
    let job = Job::new(Filter::all(), move |found| {
        let part = found.decoder.part(found.record, side)?;
        Ok(part.schema.map(|id| (id, part.prefix.to_vec(), part.type_name)))
    });
    if let Some((partition, offset)) = draft.like
        && let Some((id, prefix, type_name)) = open::read_exactly(reader, (partition, offset.0), &job).await?
    {
        let schema =
            reader.schema(id).await.map_err(|reason| unfit(field, &format!("needs schema {id}, but {reason}")))?;
        return Ok(Framing { schema, prefix, type_name });
    }
    let registry = reader.source.registry.as_ref();
    let registry = registry.ok_or_else(|| unfit(field, "needs a schema, but the console knows no registry"))?;
    let subject = format!("{}-{field}", draft.topic);
    let latest =
        Box::pin(registry.latest(&subject)).await.map_err(|error| unfit(field, &format!("needs a schema: {error}")))?;
    let schema =
        latest.ok_or_else(|| unfit(field, &format!("needs a schema, but the registry has no subject {subject}")))?;
    Ok(Framing { prefix: [&[0], &(schema.id as i32).to_be_bytes()[..]].concat(), schema, type_name: None })
}

fn unfit(field: &str, rule: &str) -> Problem {
    let remedy = "Correct it, or choose another format.";
    let problem = Problem::new(StatusCode::BAD_REQUEST, format_args!("encode the {field}"), format!("{rule}."), remedy);
    Problem { field: Some(field.into()), ..problem }
}

fn produce_command(topic: &str, record: &NewRecord) -> String {
    let header = |one: &Header| json!({ "key": as_json(Some(&one.name)), "value": as_json(one.value.as_deref()) });
    let mut line = json!({ "key": as_json(record.key.as_deref()), "value": as_json(record.value.as_deref()) });
    if !record.headers.is_empty() {
        line["headers"] = record.headers.iter().map(header).collect::<Value>();
    }
    let partition = record.partition.map_or(String::new(), |partition| format!(" --partition {partition}"));
    let (print, send) =
        (command(["printf", "%s\\n", &line.to_string()]), command(["ottla", "produce", topic, "--json"]));
    format!("{print} |\n  {send}{partition}")
}
