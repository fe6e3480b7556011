//! The table of operations, with Strimzi's paths and operation ids, and how a request is matched to one.

use percent_encoding::percent_decode_str;

use crate::call::ConsumerId;
use crate::failure::{Failure, excerpt};
use crate::format::{BINARY, JSON, TEXT};
use crate::shape::{self, NAME_BYTES_MAX, Shape};
use crate::{EVENT_STREAM, V2_JSON};

/// What a route does. Its name, starting in lower case, is the operation id.
#[allow(missing_docs, reason = "each has a summary in ROUTES")]
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Operation {
    Send,
    SendToPartition,
    Poll,
    CreateConsumer,
    DeleteConsumer,
    Subscribe,
    Unsubscribe,
    ListSubscriptions,
    Assign,
    Commit,
    Seek,
    SeekToBeginning,
    SeekToEnd,
    ListTopics,
    GetTopic,
    ListPartitions,
    GetPartition,
    GetOffsets,
    CreateTopic,
    Info,
    Openapi,
    Openapiv3,
}

/// A body: its media types and its shape.
pub type Content = (&'static [&'static str], Shape);

/// One operation of the API.
#[derive(Debug)]
pub struct Route {
    /// The operation.
    pub operation: Operation,
    /// The HTTP method.
    pub method: &'static str,
    /// The path, with parameters in braces.
    pub template: &'static str,
    /// What it does.
    pub summary: &'static str,
    /// The name, shape and description of each query parameter.
    pub query: &'static [(&'static str, Shape, &'static str)],
    /// The request's body.
    pub request: Option<Content>,
    /// The statuses of success, and their bodies.
    pub successes: &'static [(u16, Option<Content>)],
    /// The statuses of failure, besides [`COMMON_FAILURES`].
    pub failures: &'static [u16],
}

/// A request's route, with the decoded parameters of its path.
#[derive(Debug)]
pub struct Target {
    /// The route.
    pub route: &'static Route,
    pub(crate) parameters: Vec<String>,
}

/// The statuses with which any request may fail.
pub const COMMON_FAILURES: [u16; 9] = [400, 401, 403, 404, 408, 413, 431, 500, 503];

const V2: &[&str] = &[V2_JSON];
const FORMATS: &[&str] = &[BINARY, JSON, TEXT];
const PLAIN: &[&str] = &["application/json"];
const DONE: &[(u16, Option<Content>)] = &[(204, None)];
const SENT: &[(u16, Option<Content>)] = &[(200, Some((V2, shape::SENT_LIST))), (204, None)];
const SENDING: &[(&str, Shape, &str)] = &[
    ("async", Shape::Boolean, "Answers 204 as soon as the records are queued."),
    ("tombstones", Shape::Boolean, "In the json format, writes a null value as a tombstone instead of the text null."),
];
const POLLING: &[(&str, Shape, &str)] = &[
    ("timeout", shape::INT64, "The milliseconds to wait for records: 100 by default, and at most 60,000."),
    ("max_bytes", shape::INT64, "The most bytes of a response or event. Records that do not fit come in the next."),
];

macro_rules! routes {
    ($($operation:ident $method:literal $template:literal $query:expr, $request:expr => $successes:expr, $failures:expr, $summary:literal;)*) => {
        &[$(Route {
            operation: Operation::$operation,
            method: $method,
            template: $template,
            summary: $summary,
            query: $query,
            request: $request,
            successes: $successes,
            failures: &$failures,
        }),*]
    };
}

/// All operations, the most frequent first.
pub static ROUTES: &[Route] = routes! {
    Send "POST" "/topics/{topicname}" SENDING, Some((FORMATS, shape::RECORDS)) => SENT, [422],
        "Writes records. Each has its own outcome within a 200.";
    SendToPartition "POST" "/topics/{topicname}/partitions/{partitionid}"
        SENDING, Some((FORMATS, shape::RECORDS_TO_PARTITION)) => SENT, [422],
        "Writes records to one partition.";
    Poll "GET" "/consumers/{groupid}/instances/{name}/records" POLLING, None
        => &[(200, Some((&[BINARY, JSON, TEXT, EVENT_STREAM], shape::CONSUMED))), (101, None)], [406, 409, 422],
        "Returns the next records. Accept names the consumer's format, or text/event-stream; an upgrade opens a WebSocket.";
    CreateConsumer "POST" "/consumers/{groupid}" &[], Some((V2, shape::CONSUMER))
        => &[(200, Some((V2, shape::CREATED_CONSUMER)))], [409, 422],
        "Creates a consumer.";
    DeleteConsumer "DELETE" "/consumers/{groupid}/instances/{name}" &[], None => DONE, [],
        "Deletes a consumer.";
    Subscribe "POST" "/consumers/{groupid}/instances/{name}/subscription" &[], Some((V2, shape::TOPICS)) => DONE, [409, 422],
        "Subscribes to topics or a pattern. The consumer joins its group at the next poll.";
    Unsubscribe "DELETE" "/consumers/{groupid}/instances/{name}/subscription" &[], None => DONE, [],
        "Ends the subscription or the assignment.";
    ListSubscriptions "GET" "/consumers/{groupid}/instances/{name}/subscription" &[], None
        => &[(200, Some((V2, shape::SUBSCRIBED)))], [],
        "Returns the partitions that are assigned now.";
    Assign "POST" "/consumers/{groupid}/instances/{name}/assignments" &[], Some((V2, shape::PARTITIONS)) => DONE, [409, 422],
        "Reads these partitions without joining the group.";
    Commit "POST" "/consumers/{groupid}/instances/{name}/offsets" &[], Some((V2, shape::POSITIONS)) => DONE, [409, 422],
        "Commits offsets; without a body, those of all delivered records.";
    Seek "POST" "/consumers/{groupid}/instances/{name}/positions" &[], Some((V2, shape::POSITIONS)) => DONE, [409, 422],
        "Continues at these offsets.";
    SeekToBeginning "POST" "/consumers/{groupid}/instances/{name}/positions/beginning" &[], Some((V2, shape::PARTITIONS))
        => DONE, [409, 422],
        "Continues at the first record of these partitions, or of all for an empty list.";
    SeekToEnd "POST" "/consumers/{groupid}/instances/{name}/positions/end" &[], Some((V2, shape::PARTITIONS))
        => DONE, [409, 422],
        "Continues after the last record of these partitions, or of all for an empty list.";
    ListTopics "GET" "/topics" &[], None => &[(200, Some((V2, Shape::List(&Shape::Text))))], [],
        "Lists the topics.";
    GetTopic "GET" "/topics/{topicname}" &[], None => &[(200, Some((V2, shape::TOPIC_METADATA)))], [422],
        "Describes a topic.";
    ListPartitions "GET" "/topics/{topicname}/partitions" &[], None
        => &[(200, Some((V2, Shape::List(&shape::PARTITION_METADATA))))], [422],
        "Describes a topic's partitions.";
    GetPartition "GET" "/topics/{topicname}/partitions/{partitionid}" &[], None
        => &[(200, Some((V2, shape::PARTITION_METADATA)))], [422],
        "Describes a partition.";
    GetOffsets "GET" "/topics/{topicname}/partitions/{partitionid}/offsets" &[], None
        => &[(200, Some((V2, shape::OFFSETS_SUMMARY)))], [422],
        "Returns a partition's first and next offset.";
    CreateTopic "POST" "/admin/topics" &[], Some((&[JSON], shape::NEW_TOPIC))
        => &[(201, Some((V2, Shape::Map(&Shape::Any))))], [409, 422],
        "Creates a topic.";
    Info "GET" "/" &[], None => &[(200, Some((PLAIN, shape::INFO)))], [],
        "Returns the bridge's version.";
    Openapi "GET" "/openapi" &[], None => &[(200, Some((PLAIN, Shape::Map(&Shape::Any))))], [],
        "Returns this document.";
    Openapiv3 "GET" "/openapi/v3" &[], None => &[(200, Some((PLAIN, Shape::Map(&Shape::Any))))], [],
        "Returns this document.";
};

impl Route {
    /// Returns whether the request may have no body, although the route takes one.
    pub fn is_body_optional(&self) -> bool {
        matches!(self.operation, Operation::CreateConsumer | Operation::Commit)
    }

    fn has_path(&self, path: &str) -> bool {
        let (mut wanted, mut found) = (segments(self.template), segments(path));
        let fits = |wanted: &str, found: &str| wanted == found || wanted.starts_with('{') && !found.is_empty();
        wanted.all(|wanted| found.next().is_some_and(|found| fits(wanted, found))) && found.next().is_none()
    }
}

impl Target {
    /// Returns the consumer that the path names, if it names one.
    pub fn consumer(&self) -> Option<ConsumerId> {
        let [group, name] = &self.parameters[..] else { return None };
        self.route.template.contains("{name}").then(|| ConsumerId { group: group.clone(), name: name.clone() })
    }
}

/// Finds the route of a request. `path` is as it was sent, without the query.
///
/// # Errors
/// 404 for an unknown path, 405 for another method, 400 for a parameter that cannot be a name.
pub fn find(method: &str, path: &str) -> Result<Target, Failure> {
    let Some(route) = ROUTES.iter().find(|route| route.method == method && route.has_path(path)) else {
        let allowed = allowed_methods(path);
        return Err(match allowed.is_empty() {
            true => Failure::new(404, format!("there is no path {}; see /openapi", excerpt(path))),
            false => Failure::new(405, format!("the method must be one of {allowed}; got {}", excerpt(method))),
        });
    };
    let parameters = segments(route.template).zip(segments(path)).filter(|(wanted, _)| wanted.starts_with('{'));
    let parameters = parameters.map(|(name, found)| match percent_decode_str(found).decode_utf8() {
        Ok(text) if text.len() <= NAME_BYTES_MAX => Ok(text.into_owned()),
        _ => Err(Failure::new(400, format!("{name}: must be UTF-8 of at most {NAME_BYTES_MAX} bytes"))),
    });
    Ok(Target { route, parameters: parameters.collect::<Result<_, _>>()? })
}

/// Returns the value of the `Allow` header for a path.
pub fn allowed_methods(path: &str) -> String {
    Vec::from_iter(ROUTES.iter().filter(|route| route.has_path(path)).map(|route| route.method)).join(", ")
}

/// Splits a path. One slash at its end is ignored.
fn segments(path: &str) -> impl Iterator<Item = &str> {
    path.strip_suffix('/').unwrap_or(path).split('/')
}
