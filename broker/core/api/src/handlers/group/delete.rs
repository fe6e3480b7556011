//! DeleteGroups: deletes groups that have no members. Needs Delete on each group.

use std::sync::Arc;

use ottla_audit::Action;
use ottla_groups::{Reply, Request};
use ottla_wire::delete_groups_response::DeletableGroupResult;
use ottla_wire::{DeleteGroupsRequest, DeleteGroupsResponse, ErrorCode};

use super::{GroupReply, Groups, named, paired, partitions};
use crate::call::{Answered, Apis, Context, Encoded, Failure, Operation, Target, now};

pub(crate) fn handle(apis: &Arc<Apis>, context: &Context<'_>, request: &DeleteGroupsRequest<'_>) -> Answered {
    let (groups, asked) = named(context, Operation::Delete, &request.groups_names);
    context.ensure_decided()?;
    if asked.is_empty() {
        return answer(context, groups, Vec::new()).map(now);
    }
    let targets = asked.iter().map(|group| Target { group: Some(group.clone()), ..Target::default() });
    let attempt = context.attempt(Action::Delete, targets.collect());
    let (node, partition_of) = (Arc::clone(&apis.node), partitions(context.view.image));
    let questions = asked.clone().into_iter().map(move |group| (partition_of(&group), Request::Delete { group }));
    let replies = async move {
        let replies = node.groups.handle_each(questions).await;
        let replies = Arc::clone(&node.share_groups).complete_deletions(asked, replies).await;
        attempt.finish(|position| code_of(replies.get(position)));
        replies
    };
    Ok(apis.answer_later(context, replies, |context, replies| answer(context, groups, replies)))
}

fn code_of(reply: Option<&GroupReply>) -> ErrorCode {
    match reply {
        Some(Ok(Reply::Delete(code)) | Err(code)) => *code,
        _ => ErrorCode::UnknownServerError,
    }
}

fn answer(context: &Context<'_>, groups: Groups, replies: Vec<GroupReply>) -> Result<Encoded, Failure> {
    let results = paired(groups, replies).map(|(id, reply)| {
        let code = code_of(Some(&reply));
        DeletableGroupResult { group_id: id.into(), error_code: code.code(), error_message: None }
    });
    let results = results.collect();
    context.head.encode(&DeleteGroupsResponse { throttle_time_ms: context.head.throttle(), results })
}
