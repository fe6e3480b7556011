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
use ottla_schema_log::framing::read_message_indexes;
use ottla_search::{Filter, Format, Framing, Match, Side, encode, encode_with_schema};
use serde::Deserialize;
use serde_json::{Value, json};
use tokio::time::timeout;
use ts_rs::TS;

use super::export::as_json;
use super::reader::{Job, Reader, SCHEMA_WAIT, Source};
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
    /// `avro`, `protobuf` and `json-schema` all stand for "with a schema". `null` stands for the topic's schema if it has one,
    /// and otherwise for text. An empty key is then no key.
    format: Option<Format>,
    text: String,
}

/// The bytes that name a schema, and the Protobuf message.
#[derive(Default)]
struct Naming {
    prefix: Vec<u8>,
    header: Option<Header>,
    /// True if Protobuf's message indexes are in the header instead of in front of the data.
    has_indexes_in_header: bool,
    type_name: Option<String>,
}

/// The details of the outcome are the place of the new message, such as `3:4711`.
pub(super) async fn route(call: &Call) -> Result<Reply, Problem> {
    let action: Action<Draft> = call.json()?;
    let (draft, mut reader) = (&action.input, Source::new(call, &action.input.topic).reader());
    let (topic_id, count) = reader.describe().await?;
    let operations = call.visitor.topic_operations(&draft.topic).await?;
    let preview = preview(call, format!("Send a message to {}", draft.topic), &draft.topic, operations).await?;
    if !operations.contains(Operation::Write) {
        // The topic's schemas are only consulted for those who may write to it.
        return action.is_cleared(&preview).map(|_| preview.reply(()));
    }
    let (record, notes) = slots::glance(call, Box::pin(build(draft, &mut reader, count))).await?;
    let preview = preview.command(produce_command(&draft.topic, &record)).stands_on((topic_id, count));
    let preview = notes.into_iter().fold(preview, |preview, (severity, text)| preview.consequence(severity, text));
    let records = [record];
    let preview = Box::pin(with_compaction(call, preview, (&draft.topic, count), &records)).await?;
    if !action.is_cleared(&preview)? {
        return Ok(preview.reply(()));
    }
    let Written { partition, offset } = Box::pin(produce(call, &draft.topic, &records)).await?[0];
    let at = offset.map_or(String::new(), |offset| format!(", offset {}", offset.0));
    let what = format!("Sent a message to topic {}, partition {partition}{at}.", draft.topic);
    let change =
        Change::new(Subject::Topic(draft.topic.clone()), &what).irreversible("A message cannot be taken back.");
    call.cluster.journal().record(call.visitor.principal(), change).await;
    Ok(preview.done(what, offset.map(|offset| format!("{partition}:{}", offset.0))))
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

/// Adds what compaction does to the records that lack a key or a value.
pub(super) async fn with_compaction(
    call: &Call,
    mut preview: Preview,
    (topic, partition_count): (&str, usize),
    records: &[NewRecord],
) -> Result<Preview, Problem> {
    let policy = call.visitor.admin().await?.topic_values(&[topic], "cleanup.policy").await.unwrap_or_default();
    let is_compacted = policy.get(topic).map(|policy| policy.contains("compact"));
    let tombstones = Vec::from_iter(records.iter().filter(|one| one.value.is_none()));
    if !tombstones.is_empty() {
        let subject =
            if records.len() == 1 { "It has".to_owned() } else { format!("{} of them have", tombstones.len()) };
        let text = format!("{subject} no value. In a compacted topic, such a message deletes its key.");
        preview = preview.consequence(Severity::Look, text);
    }
    let lacks_key = records.iter().any(|one| one.key.is_none());
    let is_hashed = 1 < partition_count && tombstones.iter().any(|one| one.key.is_some() && one.partition.is_none());
    Ok(match is_compacted {
        Some(true) if lacks_key => preview.refused(
            format!("Topic {topic} is compacted, so each message needs a key."),
            "Send only messages with a key, or choose another topic.",
        ),
        Some(true) | None if is_hashed => preview.refused(
            format!("The console does not know which partitions of {topic} hold the keys of the tombstones."),
            "Run the command instead, which finds the keys.",
        ),
        None if lacks_key => {
            preview.consequence(Severity::Note, "If the topic is compacted, each message needs a key.")
        }
        _ => preview,
    })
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

/// Returns the record, and the sentences about its key and its value.
async fn build(
    draft: &Draft,
    reader: &mut Reader,
    count: usize,
) -> Result<(NewRecord, Vec<(Severity, String)>), Problem> {
    let (mut record, mut notes) = (NewRecord::default(), Vec::new());
    if !draft.partition.trim().is_empty() {
        let number = draft.partition.trim().parse().ok().filter(|number| (0..count as i32).contains(number));
        let rule = format!("must be a number below {count}");
        let invalid = || Problem::invalid("partition", &rule, &draft.partition, "Leave it empty to choose by the key.");
        record.partition = Some(number.ok_or_else(invalid)?);
    }
    for (index, (name, value)) in draft.headers.iter().enumerate() {
        let value = encode(&value.text, value.format.unwrap_or(Format::Text));
        let value = value.map_err(|rule| unfit(&format!("header {index}"), &rule))?;
        record.headers.push(Header { name: name.clone().into(), value });
    }
    for (side, part, bytes) in
        [(Side::Key, &draft.key, &mut record.key), (Side::Value, &draft.value, &mut record.value)]
    {
        let (field, subject) = (side.name(), side.subject(&draft.topic));
        if part.format.map_or(side == Side::Key && part.text.is_empty(), |format| format == Format::Null) {
            continue;
        }
        let plain = part.format.filter(|format| ![Format::Avro, Format::Protobuf, Format::JsonSchema].contains(format));
        let (schema, mut naming) = match (find_schema(draft, reader, side, plain.is_none()).await, plain) {
            (Ok(Some(found)), None) => found,
            (Err(problem), None) => return Err(problem),
            (Ok(None), None) if part.format.is_some() => {
                return Err(unfit(field, &format!("needs a schema, but the console knows no subject {subject}")));
            }
            (found, _) => {
                *bytes = encode(&part.text, plain.unwrap_or(Format::Text)).map_err(|rule| unfit(field, &rule))?;
                let warning = match found {
                    Ok(None) => part.text.is_empty().then(|| format!("The {field} is empty.")),
                    Ok(_) => Some(format!(
                        "The {field} ignores the schema of subject {subject}, so consumers may fail on it."
                    )),
                    Err(_) => Some(format!("The registry does not say whether the {field} needs a schema.")),
                };
                notes.extend(warning.map(|text| (Severity::Look, text)));
                continue;
            }
        };
        let name = if schema.id == 0 { "its schema".to_owned() } else { format!("schema {}", schema.id) };
        notes.push((Severity::Note, format!("The {field} fits {name}.")));
        // Readers would prefer a header of the form to the id with which the data is written.
        record.headers.retain(|header| side.id_header(&header.name).is_none());
        record.headers.extend(naming.header.take());
        let text = part.text.clone();
        let encoding = tokio::task::spawn_blocking(move || naming.encode(&text, side, &schema));
        let misfit = |rule: String| unfit(field, &format!("must be JSON that fits {name}: {rule}"));
        *bytes = Some(encoding.await.unwrap_or_else(|error| Err(error.to_string())).map_err(misfit)?);
    }
    if record.partition.is_none() && 1 < count {
        record.partition = partition_of_key(draft, reader, &record).await?;
    }
    Ok((record, notes))
}

/// Returns the original's partition for a record with its key. Producers hash keys in different ways, so a tombstone
/// that is placed by its hash may miss its key.
async fn partition_of_key(draft: &Draft, reader: &mut Reader, record: &NewRecord) -> Result<Option<i32>, Problem> {
    let Some(key) = record.key.clone() else { return Ok(None) };
    // The comparison would let a visitor guess a masked key.
    if let Some((partition, offset)) = draft.like.filter(|_| reader.source.masks.is_empty()) {
        let job = Job::new(Filter::all(), move |found| Ok(found.record.key == Some(&key[..])));
        if open::read_exactly(reader, (partition, offset.0), &job).await? {
            return Ok(Some(partition));
        }
    }
    if record.value.is_none() {
        let remedy = "Search for the key, and give the partition of its messages.";
        return Err(Problem::invalid("partition", "must be given for a tombstone", &draft.partition, remedy));
    }
    Ok(None)
}

/// Returns the schema of the original if it `is_preferred`, or else the newest of the topic.
async fn find_schema(
    draft: &Draft,
    reader: &mut Reader,
    side: Side,
    is_preferred: bool,
) -> Result<Option<(Arc<Resolved>, Naming)>, Problem> {
    let field = side.name();
    let job = Job::new(Filter::all(), move |found| {
        let part = found.decoder.part(found.record, side)?;
        Ok(part.schema.zip(Naming::of(found, side, part.type_name)))
    });
    if let Some((partition, offset)) = draft.like.filter(|_| is_preferred)
        && let Some((lookup, naming)) = open::read_exactly(reader, (partition, offset.0), &job).await?
    {
        let missing = |reason| unfit(field, &format!("needs schema {}, but {reason}", lookup.id));
        return Ok(Some((reader.schema(lookup).await.map_err(missing)?, naming)));
    }
    let Some(registry) = &reader.source.registry else { return Ok(None) };
    let unknown = |reason: &str| unfit(field, &format!("may need a schema, but the registry {reason}"));
    let latest = timeout(SCHEMA_WAIT, Box::pin(registry.latest(&side.subject(&draft.topic)))).await;
    let latest = latest.map_err(|_| unknown("has not answered in time"))?;
    Ok(latest.map_err(|error| unknown(&format!("has failed: {error}")))?.map(|schema| {
        let prefix = [&[0], &(schema.id as i32).to_be_bytes()[..]].concat();
        (schema, Naming { prefix, ..Naming::default() })
    }))
}

impl Naming {
    /// Returns how the key or the value of a message names its schema.
    fn of(Match { record, .. }: &Match<'_>, side: Side, type_name: Option<String>) -> Option<Naming> {
        let bytes = if side == Side::Key { record.key } else { record.value }?;
        let Framing { header, after_id, data, .. } =
            Framing::read(bytes, side, record.headers.iter()).ok()??.with_long_id()?;
        Some(Naming {
            prefix: bytes[..bytes.len() - data.len()].to_vec(),
            header: header.map(|one| Header { name: one.key.to_vec(), value: one.value.map(<[u8]>::to_vec) }),
            has_indexes_in_header: header.is_some() && !after_id.is_empty(),
            type_name,
        })
    }

    fn encode(&self, text: &str, side: Side, schema: &Resolved) -> Result<Vec<u8>, String> {
        let (format, codec) = (schema.format.into(), schema.parse()?.into_codec().map_err(|error| error.to_string())?);
        let has_indexes_in_header = format == Format::Protobuf && self.has_indexes_in_header;
        if has_indexes_in_header && self.type_name.is_none() {
            return Err("needs the Protobuf message of the original, which cannot be read".to_owned());
        }
        let encoded = encode_with_schema(text, side, (format, &codec), self.type_name.as_deref());
        let encoded = encoded.map_err(|error| error.to_string())?;
        let indexes = has_indexes_in_header.then(|| read_message_indexes(&encoded)).flatten();
        Ok([&self.prefix[..], indexes.map_or(&encoded[..], |(_, data)| data)].concat())
    }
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

#[cfg(test)]
mod tests {
    use ottla_console_cluster::{Cluster, ClusterSettings};
    use ottla_harness::ottla_broker::OttlaBroker;

    use super::*;
    use crate::topics::tests::post;

    #[tokio::test]
    async fn a_tombstone_goes_to_the_partition_of_its_original_or_must_name_one() {
        let folder = tempfile::tempdir().unwrap();
        let broker = OttlaBroker::start_configured(folder.path(), &["num.partitions=7".to_owned()]).unwrap();
        let connection = Connection { bootstrap: vec![broker.bootstrap.clone()], ..Connection::default() };
        let cluster = Cluster::start(ClusterSettings::default(), connection);
        let call = post(&cluster, "messages/send", &json!({}));
        // Java's partitioner would choose partition 5.
        let original =
            NewRecord { key: Some("a".into()), value: Some("1".into()), partition: Some(4), ..Default::default() };
        Box::pin(produce(&call, "t", &[original])).await.unwrap();
        for (key, format, expected) in [("a", "null", Ok(Some(4))), ("b", "text", Ok(None)), ("b", "null", Err(()))] {
            let (key, value) = (json!({"format": "text", "text": key}), json!({"format": format, "text": ""}));
            let draft =
                json!({"topic": "t", "partition": "", "key": key, "value": value, "headers": [], "like": [4, "0"]});
            let draft: Draft = serde_json::from_str(&draft.to_string()).unwrap();
            let built = Box::pin(build(&draft, &mut Source::new(&call, "t").reader(), 7)).await;
            let partition = built.map(|(record, _)| record.partition);
            assert_eq!(partition.map_err(|problem| assert!(problem.answer.starts_with("partition must"))), expected);
        }
        cluster.close();
    }
}
