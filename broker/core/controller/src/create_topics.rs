//! Creates topics on behalf of this node itself.

use std::sync::Arc;

use ottla_config::BrokerConfig;
use ottla_metadata::decide::Refusal;
use ottla_metadata::decide::create_topics::decide_create_topics;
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
    pub async fn create_topics(self: &Arc<Self>, topics: Vec<CreatableTopic<'static>>) {
        let request =
            CreateTopicsRequest { topics: topics.clone().into(), timeout_ms: TIMEOUT_MS, validate_only: false };
        let decide = move |controller: &mut Controller, config: &BrokerConfig, _: &_, now| {
            create(controller, config, &topics, now)
        };
        let read = |answer: &PeerAnswer| {
            let response: CreateTopicsResponse<'_> = answer.read()?;
            response.topics.iter().for_each(|topic| log_failure(&topic));
            Ok(Ok(()))
        };
        if let Err(code) = self.call_active(request, decide, read).await {
            tracing::warn!("cannot auto-create topics: {}", code.name());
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
    decision.reply.iter().flatten().for_each(log_failure);
    (Ok(()), controller.append(&decision.records, now))
}

/// Logs why a topic was not created. TOPIC_ALREADY_EXISTS is expected when two clients ask at the same time.
fn log_failure(topic: &CreatableTopicResult<'_>) {
    if topic.error_code != 0 && topic.error_code != ErrorCode::TopicAlreadyExists.code() {
        let why = topic.error_message.as_deref().unwrap_or_default();
        tracing::warn!(topic = %topic.name, "cannot auto-create the topic: {why}");
    }
}
