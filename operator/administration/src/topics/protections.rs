//! Reads which settings restores and mirrors protect from KafkaTopics. Most rounds change no setting, and read nothing.

use std::borrow::Cow;
use std::time::Duration;

use ottla_client::admin::configs::ResourceType;
use ottla_client::{Admin, ClientError, ConfigSource, ConsumerSettings, ErrorCode};
use ottla_mirroring::failback::Claim;
use ottla_mirroring::policy::is_runs_topic;
use ottla_plan::model::TopicController;
use ottla_plan::topics::mirrored::Mirrored;
use ottla_plan::topics::{TopicCommand, TopicPlan};

/// The time for reading the runs topics. The other topics of the batch wait for it.
const READ_TIME_MAX: Duration = Duration::from_secs(10);

/// A controller, with the protections that one round has read so far.
pub(super) struct Protections<'a> {
    controller: Cow<'a, TopicController>,
    has_read_pins: bool,
    /// The outcome of looking for the mirrors' copies.
    search: Option<Result<(), String>>,
}

impl<'a> Protections<'a> {
    pub(super) fn new(controller: &'a TopicController) -> Protections<'a> {
        Protections { controller: Cow::Borrowed(controller), has_read_pins: false, search: None }
    }

    /// Plans for one topic. Call this after describing the topic, because a restore pins a setting before it sets it. The
    /// inner error concerns only this topic.
    pub(super) async fn plan(
        &mut self,
        admin: &mut Admin,
        planner: impl Fn(&TopicController) -> TopicPlan,
    ) -> Result<Result<TopicPlan, ClientError>, ClientError> {
        let mut plan = planner(&self.controller);
        if !self.has_read_pins && plan.commands.iter().any(|one| matches!(one, TopicCommand::Configure { .. })) {
            self.controller.to_mut().default_keys = admin.config(ResourceType::Broker, "").await?.into_keys().collect();
            self.has_read_pins = true;
            plan = planner(&self.controller);
        }
        if self.search.is_none() && plan.resets_retention() {
            let names = admin.topics().await?.into_iter().map(|topic| topic.name);
            let runs_topics = Vec::from_iter(names.filter(|name| is_runs_topic(name)));
            self.search = Some(find_copies(admin, &runs_topics, &mut self.controller.to_mut().mirrored).await);
            plan = planner(&self.controller);
        }
        if let Some(Err(why)) = &self.search
            && plan.resets_retention()
        {
            plan.postpone_retention();
            if plan.commands.is_empty() {
                let message = format!("the topic keeps its retention, because it may be a mirror's copy: {why}");
                return Ok(Err(ClientError::Refused {
                    request: "Fetch",
                    code: ErrorCode::UnknownServerError,
                    message,
                }));
            }
        }
        Ok(Ok(plan))
    }
}

async fn find_copies(admin: &mut Admin, runs_topics: &[String], mirrored: &mut Mirrored) -> Result<(), String> {
    let deadline = tokio::time::Instant::now() + READ_TIME_MAX;
    for topic in runs_topics {
        let read = tokio::time::timeout_at(deadline, Box::pin(read_runs_topic(admin, topic, mirrored))).await;
        let read = read.map_err(|_| format!("cannot read {topic} within {READ_TIME_MAX:?}"))?;
        read.map_err(|error| format!("cannot read {topic}: {error}"))?;
    }
    Ok(())
}

async fn read_runs_topic(admin: &mut Admin, topic: &str, mirrored: &mut Mirrored) -> Result<(), ClientError> {
    let inherited =
        admin.topic_config(topic).await?.into_iter().filter(|(_, entry)| entry.source == ConfigSource::Inherited);
    mirrored.defaults.extend(inherited.filter_map(|(key, entry)| Some((key, entry.value?))));
    let settings = ConsumerSettings { fetch_bytes_max: 256 << 10, batch_bytes_max: 4 << 20, ..Default::default() };
    let mut consumer = admin.consumer(topic, settings).await?;
    let ends = consumer.end_offsets().await?;
    while !consumer.has_reached(&ends) {
        let claims = consumer.next().await?.into_iter().filter_map(|record| Claim::decode(&record.value?));
        mirrored.copies.extend(claims.map(|claim| claim.ids.target.0));
    }
    Ok(())
}
