//! DeleteTopics by id. The caller resolves names and checks authorization.

use std::collections::BTreeSet;

use ottla_vocabulary::TopicId;
use ottla_wire::{ErrorCode, RemoveTopicRecord};

use super::protection::check_deletion;
use super::{Admit, Context, Outcome, Record, Refusal, outcome};

/// Deletes topics. The reply has one result per topic, in order. The whole request is refused if deletion is disabled.
pub fn decide_delete_topics(
    context: Context<'_>,
    ids: &[TopicId],
    admit: &mut Admit<'_>,
) -> Outcome<Vec<Result<(), Refusal>>> {
    if !context.config.topics.deletion {
        return outcome(Err(Refusal::of(ErrorCode::TopicDeletionDisabled)));
    }
    let mut records: Vec<Record> = Vec::new();
    let mut replies = Vec::with_capacity(ids.len());
    let mut named = BTreeSet::new();
    for id in ids {
        let topic = context.image.topics.get(*id).filter(|_| named.insert(*id));
        let topic = topic.ok_or_else(|| Refusal::of(ErrorCode::UnknownTopicId));
        let reply =
            topic.and_then(|topic| check_deletion(context, &topic.name).and_then(|()| admit(topic.partitions.len())));
        if reply.is_ok() {
            records.push(RemoveTopicRecord { topic_id: id.0 }.into());
        }
        replies.push(reply);
    }
    outcome(Ok((records, replies)))
}
