//! Reads a request into a call. As in Strimzi's bridge, a request that does not match its schema is a 400, and one that matches
//! but makes no sense is a 422.

use std::collections::BTreeSet;
use std::time::Duration;

use ottla_records::owned::NewRecord;
use ottla_vocabulary::Offset;
use regex_lite::{Regex, RegexBuilder};

use crate::config::ConsumerConfig;
use crate::failure::{Failure, excerpt};
use crate::format::Format;
use crate::json::Json;
use crate::route::{Operation, Route, Target};
use crate::shape::{self, Shape};
use crate::{Offsets, PartitionName};

/// How long a poll waits by default, as in Strimzi's bridge.
const WAIT_DEFAULT: Duration = Duration::from_millis(100);
/// The longest that a poll waits before it returns no records. Many proxies close a connection that is silent for longer.
pub const WAIT_MAX: Duration = Duration::from_secs(60);
/// The size of a compiled topic pattern, which bounds the time to match one name.
const PATTERN_BYTES_MAX: usize = 256 * 1024;
/// The length of a topic pattern. Its syntax tree takes fifty times as much, before the limit above applies.
const PATTERN_TEXT_BYTES_MAX: usize = 16 * 1024;
/// The records of one request. Empty ones would otherwise take twenty times the memory of the body.
const RECORDS_MAX: usize = 100_000;
/// The topics or partitions that one request may name.
const LISTED_MAX: usize = 10_000;

/// The parts of a request that its route does not cover.
#[derive(Clone, Copy, Debug, Default)]
pub struct Request<'a> {
    /// The query, without the question mark.
    pub query: &'a str,
    /// The header `Content-Type`.
    pub content_type: Option<&'a str>,
    /// The body.
    pub body: &'a [u8],
}

/// What a request asks for.
#[derive(Debug)]
pub enum Call {
    /// The version.
    Info,
    /// The OpenAPI document.
    OpenApi,
    /// Write records to a topic.
    Send {
        /// The topic.
        topic: String,
        /// The records.
        records: Vec<NewRecord>,
        /// Whether the response does not wait for the brokers.
        is_async: bool,
    },
    /// Describe or create topics.
    Topics(TopicCall),
    /// Create a consumer.
    CreateConsumer(NewConsumer),
    /// Use a consumer. A 404 for an unknown one goes before an action that makes no sense.
    Consumer(ConsumerId, Result<Action, Failure>),
}

/// A call about topics.
#[derive(Debug)]
pub enum TopicCall {
    /// The names of all topics.
    List,
    /// A topic with its configuration.
    Describe(String),
    /// The partitions of a topic.
    Partitions(String),
    /// One partition.
    Partition(PartitionName),
    /// The ends of a partition.
    Offsets(PartitionName),
    /// Create a topic with a name, a partition count and a replication factor.
    Create(String, Option<i32>, Option<i16>),
}

/// The identity of a consumer.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct ConsumerId {
    /// Its group.
    pub group: String,
    /// Its name.
    pub name: String,
}

/// A consumer to create.
#[derive(Debug)]
pub struct NewConsumer {
    /// Its group.
    pub group: String,
    /// Its name, if the caller has chosen one.
    pub name: Option<String>,
    /// Its format.
    pub format: Format,
    /// The bridge's settings for consumers, with those of the request.
    pub config: ConsumerConfig,
}

/// What a consumer is asked to do.
#[derive(Debug)]
pub enum Action {
    /// Return or stream records.
    Poll {
        /// How long to wait for the first record.
        wait: Duration,
        /// The largest response or event.
        bytes_max: usize,
    },
    /// End.
    Delete,
    /// Read these topics as a member of the group.
    Subscribe(BTreeSet<String>),
    /// Read the matching topics as a member of the group.
    SubscribeToPattern(Regex),
    /// Read these partitions.
    Assign(BTreeSet<PartitionName>),
    /// Read nothing.
    Unsubscribe,
    /// Return the assigned partitions.
    ListSubscriptions,
    /// Commit these offsets, or those of all delivered records.
    Commit(Option<Offsets>),
    /// Continue at these offsets.
    Seek(Offsets),
    /// Continue at the first record of these partitions, or of all if there are none.
    SeekToBeginning(BTreeSet<PartitionName>),
    /// Continue after the last record of these partitions, or of all if there are none.
    SeekToEnd(BTreeSet<PartitionName>),
}

/// Reads a request. `defaults` are the bridge's settings for consumers.
///
/// # Errors
/// 400 or 422.
pub fn read(target: Target, request: &Request<'_>, defaults: &ConsumerConfig) -> Result<Call, Failure> {
    let Target { route, parameters } = target;
    check_query(route, request.query)?;
    let body = ottla_text::unmarked(request.body);
    let body = body.map_err(|why| Failure::new(400, format!("the body must be JSON: {why}")))?;
    let (format, body) = read_body(route, &Request { body: &body, ..*request })?;
    let mut parameters = parameters.into_iter();
    let (first, second) = (parameters.next().unwrap_or_default(), parameters.next());
    let partition = || {
        let text = second.as_deref().unwrap_or_default();
        text.parse::<i32>().ok().filter(|number| 0 <= *number).ok_or_else(|| {
            Failure::invalid_parameter(format!(
                "partitionid: must be an integer from 0 to {}; got {}",
                i32::MAX,
                excerpt(text)
            ))
        })
    };
    Ok(match route.operation {
        Operation::Info => Call::Info,
        Operation::Openapi | Operation::Openapiv3 => Call::OpenApi,
        Operation::Send | Operation::SendToPartition => {
            let is_on = |name| parameter(request.query, name).is_some_and(|value| value == "true");
            let partition = second.is_some().then(partition).transpose()?;
            let records = read_records(body, format, partition, is_on("tombstones"))?;
            Call::Send { topic: first, records, is_async: is_on("async") }
        }
        Operation::ListTopics => Call::Topics(TopicCall::List),
        Operation::GetTopic => Call::Topics(TopicCall::Describe(first)),
        Operation::ListPartitions => Call::Topics(TopicCall::Partitions(first)),
        Operation::GetPartition => Call::Topics(TopicCall::Partition((first, partition()?))),
        Operation::GetOffsets => Call::Topics(TopicCall::Offsets((first, partition()?))),
        Operation::CreateTopic => {
            let number = |name| body.get(name).and_then(Json::integer);
            let partitions = number("partitions_count").map(|count| count as i32);
            let replicas = number("replication_factor").map(|count| count as i16);
            Call::Topics(TopicCall::Create(text(body, "topic_name").unwrap_or_default(), partitions, replicas))
        }
        Operation::CreateConsumer => Call::CreateConsumer(read_consumer(first, body, defaults.clone())?),
        operation => {
            let id = ConsumerId { group: first, name: second.unwrap_or_default() };
            Call::Consumer(id, read_action(operation, request.query, body))
        }
    })
}

/// Reads a client's message on a WebSocket, which is the body of a commit.
///
/// # Errors
/// 400 or 422.
pub fn read_commit(message: &[u8]) -> Result<Action, Failure> {
    read_action(Operation::Commit, "", shape::POSITIONS.read(message)?)
}

/// Returns whether an `Accept` or `Content-Type` header names a media type. Wildcards do not count, as in Strimzi's bridge.
pub fn names_media_type(header: Option<&str>, media_type: &str) -> bool {
    let mut named = header.unwrap_or_default().split(',').filter_map(|one| one.split(';').next());
    named.any(|one| one.trim().eq_ignore_ascii_case(media_type))
}

fn parameter(query: &str, name: &str) -> Option<String> {
    form_urlencoded::parse(query.as_bytes()).find(|(found, _)| found == name).map(|(_, value)| value.into_owned())
}

fn check_query(route: &Route, query: &str) -> Result<(), Failure> {
    for (name, value) in form_urlencoded::parse(query.as_bytes()) {
        let rule = match route.query.iter().find(|(known, ..)| *known == name) {
            Some((_, Shape::Boolean, _)) if value != "true" && value != "false" => "true or false",
            Some((_, Shape::Integer(..), _)) if value.parse::<i64>().is_err() => "an integer of 64 bits",
            _ => continue,
        };
        let message = format!("{name}: must be {rule}; got \"{}\"", excerpt(&value));
        return Err(Failure::invalid_parameter(message));
    }
    Ok(())
}

/// Checks the body, and returns it with the format that its media type names.
fn read_body<'a>(route: &Route, request: &Request<'a>) -> Result<(Format, Json<'a>), Failure> {
    let is_left_out = request.body.is_empty() && route.is_body_optional();
    let Some((media_types, shape)) = route.request.filter(|_| !is_left_out) else {
        return Ok((Format::Binary, Json::EMPTY));
    };
    let is_named = |media_type: &str| names_media_type(request.content_type, media_type);
    if !media_types.iter().any(|one| is_named(one)) {
        let (wanted, found) = (media_types.join(" or "), request.content_type.unwrap_or_default());
        return Err(Failure::new(400, format!("Content-Type: must be {wanted}; got \"{}\"", excerpt(found))));
    }
    let format = [Format::Json, Format::Text].into_iter().find(|format| is_named(format.media_type()));
    Ok((format.unwrap_or(Format::Binary), shape.read(request.body)?))
}

fn read_records(
    body: Json<'_>,
    format: Format,
    partition: Option<i32>,
    has_tombstones: bool,
) -> Result<Vec<NewRecord>, Failure> {
    read_list(body, "records", RECORDS_MAX, |json| {
        let record = format.read(json, has_tombstones)?;
        Ok(NewRecord { partition: partition.or(record.partition), ..record })
    })
}

fn read_consumer(group: String, body: Json<'_>, mut config: ConsumerConfig) -> Result<NewConsumer, Failure> {
    let format = match text(body, "format").as_deref() {
        None | Some("binary") => Format::Binary,
        Some("json") => Format::Json,
        Some("text") => Format::Text,
        Some(other) => {
            return Err(Failure::new(422, format!("format: must be binary, json or text; got \"{}\"", excerpt(other))));
        }
    };
    let name = text(body, "name");
    if let Some(name @ ("" | "." | "..")) = name.as_deref() {
        return Err(Failure::new(422, format!("name: must be usable as a segment of a path; got \"{name}\"")));
    }
    for (key, value) in body.members().filter(|(key, _)| key != "name" && key != "format") {
        let value = value.string().unwrap_or(value.text().into());
        let property = key.strip_prefix("consumer.").unwrap_or(&key);
        config.set(property, &value).map_err(|why| Failure::new(422, format!("{key}: {why}")))?;
    }
    Ok(NewConsumer { group, name, format, config })
}

fn read_action(operation: Operation, query: &str, body: Json<'_>) -> Result<Action, Failure> {
    let partitions = || read_list(body, "partitions", LISTED_MAX, read_partition);
    let offsets = || read_list(body, "offsets", LISTED_MAX, read_position);
    Ok(match operation {
        Operation::Poll => {
            let number = |name| {
                let negative = |text| Failure::new(422, format!("{name}: must not be negative; got {text}"));
                parameter(query, name).map(|text| text.parse::<u64>().map_err(|_sign| negative(text))).transpose()
            };
            let wait = number("timeout")?.map_or(WAIT_DEFAULT, Duration::from_millis).min(WAIT_MAX);
            Action::Poll { wait, bytes_max: number("max_bytes")?.map_or(usize::MAX, |bytes| bytes as usize) }
        }
        Operation::Subscribe => read_subscription(body)?,
        Operation::Assign => Action::Assign(partitions()?),
        Operation::Commit => Action::Commit(body.get("offsets").map(|_| offsets()).transpose()?),
        Operation::Seek => Action::Seek(offsets()?),
        Operation::SeekToBeginning => Action::SeekToBeginning(partitions()?),
        Operation::SeekToEnd => Action::SeekToEnd(partitions()?),
        Operation::Unsubscribe => Action::Unsubscribe,
        Operation::ListSubscriptions => Action::ListSubscriptions,
        Operation::DeleteConsumer => Action::Delete,
        other => unreachable!("{other:?} is not about a consumer"),
    })
}

fn read_subscription(body: Json<'_>) -> Result<Action, Failure> {
    match (body.get("topics"), text(body, "topic_pattern")) {
        (Some(_), Some(_)) => Err(Failure::mixed_subscription()),
        (None, None) => Err(Failure::new(422, "either topics or topic_pattern is required")),
        (Some(_), None) => {
            let names: BTreeSet<String> =
                read_list(body, "topics", LISTED_MAX, |json| Ok(json.string().unwrap_or_default().into_owned()))?;
            match names.iter().any(|name| name.trim().is_empty()) {
                true => Err(Failure::new(422, "topics: must not have an empty name")),
                false => Ok(Action::Subscribe(names)),
            }
        }
        (None, Some(pattern)) if PATTERN_TEXT_BYTES_MAX < pattern.len() => Err(Failure::new(
            422,
            format!(
                "topic_pattern: must have at most {PATTERN_TEXT_BYTES_MAX} bytes; got {}; list the topics",
                pattern.len()
            ),
        )),
        (None, Some(pattern)) => {
            let compile = |text: &str| RegexBuilder::new(text).size_limit(PATTERN_BYTES_MAX).build();
            // On its own first, because `a)(b` would be valid within the anchors.
            let whole = compile(&pattern).and_then(|_| compile(&format!("^(?:{pattern})$")));
            whole.map(Action::SubscribeToPattern).map_err(|why| {
                let rule = "must be a regular expression without look-around and back-references";
                let limit = format!("of at most {PATTERN_BYTES_MAX} bytes when compiled");
                Failure::new(422, format!("topic_pattern: {rule}, {limit}; got \"{}\" ({why})", excerpt(&pattern)))
            })
        }
    }
}

/// Reads the items of a member that is required, although the schema does not say so.
fn read_list<T, All: FromIterator<T>>(
    body: Json<'_>,
    name: &str,
    count_max: usize,
    read: impl Fn(Json<'_>) -> Result<T, String>,
) -> Result<All, Failure> {
    let list = body.get(name).ok_or_else(|| Failure::new(422, format!("{name}: is required")))?;
    let items = list.items().enumerate().map(|(index, item)| match index < count_max {
        true => read(item).map_err(|why| Failure::new(422, format!("{name}[{index}].{why}"))),
        false => Err(Failure::new(422, format!("{name}: must have at most {count_max} items; split the request"))),
    });
    items.collect()
}

fn read_partition(json: Json<'_>) -> Result<PartitionName, String> {
    let topic = text(json, "topic").filter(|topic| !topic.trim().is_empty()).ok_or("topic: is required")?;
    Ok((topic, json.get("partition").and_then(Json::integer).ok_or("partition: is required")? as i32))
}

fn read_position(json: Json<'_>) -> Result<(PartitionName, Offset), String> {
    let offset = json.get("offset").and_then(Json::integer).filter(|offset| 0 <= *offset);
    Ok((read_partition(json)?, Offset(offset.ok_or("offset: must not be negative")?)))
}

fn text(json: Json<'_>, name: &str) -> Option<String> {
    Some(json.get(name)?.string()?.into_owned())
}

#[cfg(test)]
mod tests;
