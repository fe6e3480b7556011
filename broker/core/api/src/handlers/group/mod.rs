//! The group APIs. Each handler authorizes its request, calls the group's coordinator, and builds the response from the
//! reply.
//!
//! OffsetFetch and the administrative requests can name many groups with different coordinators. A coordinator may
//! reply minutes later (a join waits for the other members), so handlers own the data that the response needs.

pub(crate) mod consumer_describe;
pub(crate) mod consumer_heartbeat;
pub(crate) mod delete;
pub(crate) mod describe;
pub(crate) mod heartbeat;
pub(crate) mod join;
pub(crate) mod leave;
pub(crate) mod list;
pub(crate) mod offset_commit;
pub(crate) mod offset_delete;
pub(crate) mod offset_fetch;
pub(crate) mod share;
pub(crate) mod streams;
pub(crate) mod sync;

use std::borrow::Cow;
use std::sync::Arc;

use ottla_coordinators::OFFSETS_TOPIC;
use ottla_groups::{Reply, Request};
use ottla_metadata::Image;
use ottla_metadata::image::features::GROUP_VERSION;
use ottla_vocabulary::group::coordinator_partition;
use ottla_vocabulary::{GroupId, PartitionIndex};
use ottla_wire::{Array, ErrorCode};

use crate::call::{Answered, Apis, Context, Encoded, Failure, Operation, Resource, now, topics};

/// A coordinator's reply, or why there is none: `NotCoordinator`, `CoordinatorLoadInProgress`, …
pub(crate) type GroupReply = Result<Reply, ErrorCode>;

impl Apis {
    /// Sends a request to a group's coordinator, and answers with its reply.
    fn call_group(
        self: &Arc<Self>,
        context: &Context<'_>,
        group: &GroupId,
        request: Request,
        answer: impl FnOnce(&Context<'_>, GroupReply) -> Result<Encoded, Failure> + Send + 'static,
    ) -> Answered {
        let (groups, partition) = (Arc::clone(&self.node.groups), partitions(context.view.image)(group));
        let client = Some(context.peer.principal.clone());
        Ok(self.answer_later(context, async move { groups.handle(partition, request, client).await }, answer))
    }

    /// Sends requests to the coordinators of several groups, and answers with their replies in the same order. The
    /// requests are built lazily, because there may be very many.
    fn call_groups(
        self: &Arc<Self>,
        context: &Context<'_>,
        questions: impl Iterator<Item = (GroupId, Request)> + Send + 'static,
        answer: impl FnOnce(&Context<'_>, Vec<GroupReply>) -> Result<Encoded, Failure> + Send + 'static,
    ) -> Answered {
        let (groups, partition_of) = (Arc::clone(&self.node.groups), partitions(context.view.image));
        let questions = questions.map(move |(group, request)| (partition_of(&group), request));
        Ok(self.answer_later(context, async move { groups.handle_each(questions).await }, answer))
    }

    /// Asks about each group that is not refused, and answers with all groups and their replies.
    fn ask_groups(
        self: &Arc<Self>,
        context: &Context<'_>,
        (groups, asked): (Groups, Vec<GroupId>),
        question: impl Fn(GroupId) -> Request + Send + 'static,
        answer: impl FnOnce(&Context<'_>, Replies) -> Result<Encoded, Failure> + Send + 'static,
    ) -> Answered {
        if asked.is_empty() {
            return answer(context, paired(groups, Vec::new())).map(now);
        }
        let questions = asked.into_iter().map(move |group| (group.clone(), question(group)));
        self.call_groups(context, questions, |context, replies| answer(context, paired(groups, replies)))
    }
}

/// Returns a function that maps a group to its partition of `__consumer_offsets`, or to `None` while that topic does
/// not exist.
pub(crate) fn partitions(image: &Image) -> impl Fn(&GroupId) -> Option<PartitionIndex> + Send + use<> {
    let count = image.topics.by_text(OFFSETS_TOPIC).and_then(|topic| i32::try_from(topic.partitions.len()).ok());
    let count = count.filter(|count| 0 < *count);
    move |group| count.map(|count| coordinator_partition(group.as_str(), count))
}

/// The groups of a request, each with its error if it was refused before reaching the coordinator.
type Groups = Vec<(String, Option<ErrorCode>)>;

/// The groups of a request, each with its refusal or its coordinator's reply.
type Replies = Box<dyn Iterator<Item = (String, GroupReply)>>;

fn paired(groups: Groups, replies: Vec<GroupReply>) -> Replies {
    let mut replies = replies.into_iter();
    let mut next = move || replies.next().unwrap_or(Err(ErrorCode::UnknownServerError));
    Box::new(groups.into_iter().map(move |(id, refusal)| (id, refusal.map_or_else(&mut next, Err))))
}

/// Returns all groups of a request, and separately the authorized ones. As in Kafka, a repeated group counts once; its
/// description can be large.
fn named(context: &Context<'_>, operation: Operation, ids: &Array<'_, Cow<'_, str>>) -> (Groups, Vec<GroupId>) {
    let (mut groups, mut asked) = (Groups::new(), Vec::new());
    for id in topics::once(ids.iter().collect(), Ord::cmp) {
        let refusal = may(context, operation, &id).err();
        if refusal.is_none() {
            asked.push(GroupId::new(&id));
        }
        groups.push((id.into_owned(), refusal));
    }
    (groups, asked)
}

/// Like [`named`], for describing consumer, share or streams groups. Also refuses an empty id, and all groups if their
/// protocol is not `served`.
fn describable(
    context: &Context<'_>,
    served: Result<(), ErrorCode>,
    ids: &Array<'_, Cow<'_, str>>,
) -> (Groups, Vec<GroupId>) {
    let (mut groups, mut asked) = named(context, Operation::Describe, ids);
    for (id, refusal) in &mut groups {
        *refusal = served.err().or(*refusal).or(id.is_empty().then_some(ErrorCode::InvalidGroupId));
    }
    asked.retain(|id| served.is_ok() && !id.as_str().is_empty());
    (groups, asked)
}

/// Checks that the peer may perform the operation on a group.
pub(crate) fn may(context: &Context<'_>, operation: Operation, group: &str) -> Result<(), ErrorCode> {
    if context.allows(operation, Resource::Group(group)) { Ok(()) } else { Err(ErrorCode::GroupAuthorizationFailed) }
}

/// Returns whether the peer may describe all topics. Each is checked, so that a policy is asked about them in one round.
fn may_describe_all(context: &Context<'_>, topics: impl IntoIterator<Item = impl AsRef<str>>) -> bool {
    let denied =
        topics.into_iter().filter(|topic| !context.allows(Operation::Describe, Resource::Topic(topic.as_ref())));
    denied.count() == 0
}

/// Checks that `group.version` and `group.coordinator.rebalance.protocols` enable consumer groups.
fn check_consumer_groups(context: &Context<'_>) -> Result<(), ErrorCode> {
    let is_enabled =
        context.view.config.consumer_groups.is_enabled && 1 <= context.view.image.features.level(GROUP_VERSION);
    if is_enabled { Ok(()) } else { Err(ErrorCode::UnsupportedVersion) }
}

/// Truncates an error message that quotes the request to the maximum string length of Kafka's protocol.
fn shortened<'a>(mut message: String) -> Cow<'a, str> {
    message.truncate(message.floor_char_boundary(i16::MAX as usize));
    message.into()
}
