//! Creates topics on behalf of this node itself.

use std::sync::Arc;

use ottla_audit::Author;
use ottla_config::BrokerConfig;
use ottla_config::memory::Part;
use ottla_metadata::decide::Refusal;
use ottla_metadata::decide::create_topics::decide_create_topics;
use ottla_metadata::decide::topic_policy::is_violation;
use ottla_peers::PeerAnswer;
use ottla_vocabulary::Now;
use ottla_wire::create_topics_request::CreatableTopic;
use ottla_wire::create_topics_response::CreatableTopicResult;
use ottla_wire::{CreateTopicsRequest, CreateTopicsResponse, ErrorCode};

use crate::{Controller, ControllerThread, Replied};

/// The timeout of the request to another controller.
const TIMEOUT_MS: i32 = 30_000;

impl ControllerThread {
    /// Asks the active controller once to create topics. Failures are only logged, because callers look at the image.
    /// Only this node's own controller learns the author; another one names this node.
    pub async fn create_topics(self: &Arc<Self>, author: Option<Author>, topics: Vec<CreatableTopic<'static>>) {
        let request =
            CreateTopicsRequest { topics: topics.clone().into(), timeout_ms: TIMEOUT_MS, validate_only: false };
        let decide = move |controller: &mut Controller, config: &BrokerConfig, _: &_, now| {
            controller.with_author(author, |controller| create(controller, config, &topics, now))
        };
        let read = |answer: &PeerAnswer| {
            let response: CreateTopicsResponse<'_> = answer.read()?;
            log_creation_failures(response.topics.iter());
            Ok(Ok(()))
        };
        if let Err(code) = self.call_active(request, decide, read).await {
            tracing::warn!("cannot auto-create topics: {}", code.name());
        }
    }
}

impl Controller {
    /// Counts a request for new partitions if one of its error codes and messages stands for a lack of memory.
    pub fn count_memory_refusal<'a>(&self, mut errors: impl Iterator<Item = (i16, Option<&'a str>)>) {
        if errors.any(|(code, message)| code == ErrorCode::PolicyViolation.code() && !is_violation(message)) {
            self.view.usage(Part::Partitions).count_refusal();
        }
    }
}

fn create(controller: &mut Controller, config: &BrokerConfig, topics: &[CreatableTopic<'_>], now: Now) -> Replied<()> {
    let decision = controller.decide(config, |cluster, random| {
        decide_create_topics(cluster, topics, false, &|_| false, random, &mut |_| Ok(()))
    });
    let Some(decision) = decision else {
        return (Err(Refusal::of(ErrorCode::NotController)), Err(ErrorCode::NotController));
    };
    let errors = decision.reply.iter().flatten().map(|topic| (topic.error_code, topic.error_message.as_deref()));
    controller.count_memory_refusal(errors);
    log_creation_failures(decision.reply.into_iter().flatten());
    (Ok(()), controller.append(&decision.records, now))
}

/// Logs the first failure, of perhaps thousands. TOPIC_ALREADY_EXISTS is expected when two clients ask at the same time.
pub fn log_creation_failures<'a>(topics: impl Iterator<Item = CreatableTopicResult<'a>>) {
    let mut failed = topics.filter(|topic| ![0, ErrorCode::TopicAlreadyExists.code()].contains(&topic.error_code));
    if let Some(topic) = failed.next() {
        let why = topic.error_message.as_deref().unwrap_or_default();
        tracing::warn!(topic = %topic.name, count = 1 + failed.count(), "cannot auto-create the topic: {why}");
    }
}
