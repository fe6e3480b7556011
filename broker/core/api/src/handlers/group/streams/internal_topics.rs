//! Creates the repartition and changelog topics of a streams group, as if the member had sent CreateTopics.
//!
//! A heartbeat must not wait for the controller. So the request runs in the background, and a later heartbeat reports why
//! it failed.

use std::sync::Arc;

use ottla_groups::streams::layout::summarize;
use ottla_groups::streams::request::{Accepted, Status};
use ottla_groups::streams::topology::InternalTopic;
use ottla_vocabulary::Duration;
use ottla_wire::create_topics_request::{CreatableTopic, CreatableTopicConfig};

use crate::call::{Answer, Apis, Context, Failure, Submit};
use crate::handlers::auto_create::{create_as_client, read_response};

/// The time between two attempts. Every member repeats the missing topics in every heartbeat.
const RETRY_AFTER: Duration = Duration::from_secs(5);

/// Starts creating the missing topics of an answer, and adds earlier failures to its status.
pub(super) fn create(
    apis: &Arc<Apis>,
    context: &Context<'_>,
    accepted: &mut Accepted,
    submit: impl Submit,
) -> Result<(), Failure> {
    let Some((_, detail)) = accepted.statuses.iter_mut().find(|(one, _)| *one == Status::MissingInternalTopics) else {
        return Ok(());
    };
    let (principal, mut due, mut reasons) = (context.peer.principal.clone(), Vec::new(), Vec::new());
    apis.creation_failures.with_recent(context.now.instant, |failures| {
        for topic in accepted.missing_topics.drain(..) {
            let failure = failures.get(&(principal.clone(), topic.name.clone()));
            reasons.extend(failure.map(|(_, reason)| format!("{} ({reason})", topic.name)));
            if failure.is_none_or(|(at, _)| *at + RETRY_AFTER <= context.now.instant) {
                due.push(creatable(topic));
            }
        }
    });
    if !reasons.is_empty() {
        *detail = format!("{detail}; Creation failed: {}.", summarize(reasons.iter().map(String::as_str)));
    }
    let this = Arc::clone(apis);
    create_as_client(apis, context, due, submit, move |answer| {
        // Without a response, as when no controller is active, the next heartbeat tries again.
        if let Answer::Reply(reply) = answer
            && let Ok(response) = read_response(&reply.bytes)
        {
            this.creation_failures.note(this.node.runtime().now().instant, &principal, &response);
        }
    })
}

fn creatable(topic: InternalTopic) -> CreatableTopic<'static> {
    let config =
        |(name, value): (String, String)| CreatableTopicConfig { name: name.into(), value: Some(value.into()) };
    CreatableTopic {
        name: topic.name.into(),
        num_partitions: topic.partitions,
        replication_factor: if topic.replication_factor == 0 { -1 } else { topic.replication_factor },
        configs: topic.configs.into_iter().map(config).collect(),
        ..CreatableTopic::default()
    }
}
