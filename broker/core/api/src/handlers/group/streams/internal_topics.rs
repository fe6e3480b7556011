//! Creates the repartition and changelog topics of a streams group, as if the member had sent CreateTopics.
//!
//! A heartbeat must not wait for the controller. So the request runs in the background, and a later heartbeat reports why
//! it failed.

use std::collections::BTreeMap;
use std::sync::Arc;

use ottla_commit_log::Files;
use ottla_groups::streams::layout::summarize;
use ottla_groups::streams::request::{Accepted, Status};
use ottla_groups::streams::topology::InternalTopic;
use ottla_vocabulary::{Duration, Instant, Principal};
use ottla_waiting::{Lock, Rank};
use ottla_wire::create_topics_request::{CreatableTopic, CreatableTopicConfig};
use ottla_wire::{ApiKey, CreateTopicsResponse, ErrorCode, Message, Reader, ResponseHeader, WireError};

use crate::call::answer::{Answer, Failure};
use crate::call::apis::Apis;
use crate::call::context::Context;
use crate::handlers::auto_create::create_as_client;

/// The time between two attempts. Every member repeats the missing topics in every heartbeat.
const RETRY_AFTER: Duration = Duration::from_secs(5);
/// How long a failure is reported. It must exceed the heartbeat interval.
const KEEP_FOR: Duration = Duration::from_secs(60);
/// The limits on remembered failures, for about 2 MB. Further failures are retried, but not explained.
const FAILURES_MAX: usize = 2000;
const REASON_CHARACTERS_MAX: usize = 400;

/// No other lock is taken while this one is held.
const RANK: Rank = Rank(u8::MAX);

/// When and why the creation of topics last failed. The principal is part of the key, so that a user without
/// permissions cannot delay the topics of another.
#[derive(Debug)]
pub(crate) struct CreationFailures(Lock<BTreeMap<(Principal, String), (Instant, String)>>);

impl Default for CreationFailures {
    fn default() -> CreationFailures {
        CreationFailures(Lock::new(RANK, BTreeMap::new()))
    }
}

/// Starts creating the missing topics of an answer, and adds earlier failures to its status.
pub(super) fn create<F: Files>(
    apis: &Arc<Apis<F>>,
    context: &Context<'_>,
    accepted: &mut Accepted,
) -> Result<(), Failure> {
    let Some((_, detail)) = accepted.statuses.iter_mut().find(|(one, _)| *one == Status::MissingInternalTopics) else {
        return Ok(());
    };
    let (principal, mut due, mut reasons) = (context.peer.principal.clone(), Vec::new(), Vec::new());
    apis.creation_failures.0.with(|failures| {
        failures.retain(|_, (at, _)| context.now.instant < *at + KEEP_FOR);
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
    create_as_client(apis, context, due, move |answer| {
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

fn read_response(frame: &[u8]) -> Result<CreateTopicsResponse<'_>, WireError> {
    let (mut reader, version) = (Reader::new(frame), CreateTopicsResponse::VERSION_MAX);
    let _length = reader.int32()?;
    ResponseHeader::read_frame(&mut reader, ApiKey::CreateTopics, version)?;
    CreateTopicsResponse::read(&mut reader, version)
}

impl CreationFailures {
    fn note(&self, now: Instant, principal: &Principal, response: &CreateTopicsResponse<'_>) {
        self.0.with(|failures| {
            for topic in &response.topics {
                let (key, code) = ((principal.clone(), topic.name.into()), ErrorCode::from_code(topic.error_code));
                failures.remove(&key);
                if !matches!(code, ErrorCode::None | ErrorCode::TopicAlreadyExists) && failures.len() < FAILURES_MAX {
                    let reason = match code {
                        ErrorCode::TopicAuthorizationFailed => "Unauthorized to CREATE",
                        _ => topic.error_message.as_deref().unwrap_or(code.name()),
                    };
                    failures.insert(key, (now, reason.chars().take(REASON_CHARACTERS_MAX).collect()));
                }
            }
        });
    }
}
