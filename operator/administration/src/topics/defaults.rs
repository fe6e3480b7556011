//! Reads the brokers' defaults for the plans that depend on them. Most rounds change no setting, and read nothing.

use std::borrow::Cow;
use std::collections::BTreeMap;

use ottla_client::admin::configs::ResourceType;
use ottla_client::{Admin, ClientError};
use ottla_plan::model::TopicController;
use ottla_plan::topics::{TopicCommand, TopicPlan};

/// A controller, with the defaults that one round has read so far.
pub(super) struct Defaults<'a> {
    controller: Cow<'a, TopicController>,
    has_read_broker: bool,
    has_read_pins: bool,
}

impl<'a> Defaults<'a> {
    pub(super) fn new(controller: &'a TopicController) -> Defaults<'a> {
        Defaults { controller: Cow::Borrowed(controller), has_read_broker: false, has_read_pins: false }
    }

    /// Plans for one topic. Call this after describing the topic, because a restore pins a setting before it sets it.
    pub(super) async fn plan(
        &mut self,
        admin: &mut Admin,
        planner: impl Fn(&TopicController) -> TopicPlan,
    ) -> Result<TopicPlan, ClientError> {
        let mut plan = planner(&self.controller);
        if !self.has_read_broker && plan.keeps_omitted {
            // Without the defaults, topics keep their settings until the next pass. Other changes need not wait for that.
            match Box::pin(read_broker(admin)).await {
                Ok(config) => self.controller.to_mut().broker_config = config,
                Err(error) => tracing::warn!(%error, "the brokers' retention cannot be read, so topics keep their own"),
            }
            self.has_read_broker = true;
            plan = planner(&self.controller);
        }
        if !self.has_read_pins && plan.commands.iter().any(|one| matches!(one, TopicCommand::Configure { .. })) {
            self.controller.to_mut().default_keys = admin.config(ResourceType::Broker, "").await?.into_keys().collect();
            self.has_read_pins = true;
            plan = planner(&self.controller);
        }
        Ok(plan)
    }
}

/// Returns the configuration of a running broker.
pub(super) async fn read_broker(admin: &mut Admin) -> Result<BTreeMap<String, String>, ClientError> {
    let Some(broker) = admin.cluster().await?.brokers.into_iter().min() else { return Ok(BTreeMap::new()) };
    let config = admin.config(ResourceType::Broker, &broker.to_string()).await?;
    Ok(config.into_iter().filter_map(|(key, entry)| Some((key, entry.value?))).collect())
}
