//! What an administrator asks of brokers about themselves, and what of it changes while they run.

use std::borrow::Cow;
use std::collections::BTreeMap;

use ottla_vocabulary::NodeId;
use ottla_wire::describe_configs_request::{DescribeConfigsRequest, DescribeConfigsResource};
use ottla_wire::{DescribeConfigsResponse, ErrorCode};

use super::configs::ResourceType;
use super::{Admin, ConfigChange, Effect, check};
use crate::error::ClientError;

/// A setting that a broker runs with.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct BrokerSetting {
    /// Its value; none for one that is not set or kept secret.
    pub value: Option<String>,
    /// Whether it was set while brokers ran, for this one or for all.
    pub is_dynamic: bool,
}

impl Admin {
    /// Some of the settings that a broker runs with. Only the broker itself can say them.
    ///
    /// # Errors
    /// As for every operation: see [`ClientError`].
    pub async fn broker_config(
        &mut self,
        broker: NodeId,
        keys: impl IntoIterator<Item = &str>,
    ) -> Result<BTreeMap<String, BrokerSetting>, ClientError> {
        /// Kafka's sources of a value that was set for one broker or for all while they ran.
        const DYNAMIC_BROKER_CONFIGS: [i8; 2] = [2, 3];
        let resource = DescribeConfigsResource {
            resource_type: ResourceType::Broker as i8,
            resource_name: broker.to_string().into(),
            configuration_keys: Some(keys.into_iter().map(Cow::from).collect()),
        };
        let request = DescribeConfigsRequest { resources: vec![resource].into(), ..Default::default() };
        let answer = self.connection.ask(&request).await?;
        let response: DescribeConfigsResponse<'_> = answer.read()?;
        let mut settings = BTreeMap::new();
        for result in &response.results {
            check("DescribeConfigs", result.error_code, result.error_message.as_deref())?;
            settings.extend(result.configs.iter().map(|config| {
                let is_dynamic = DYNAMIC_BROKER_CONFIGS.contains(&config.config_source);
                let value = config.value.map(|value| value.into_owned());
                (config.name.into_owned(), BrokerSetting { value, is_dynamic })
            }));
        }
        Ok(settings)
    }

    /// Changes settings while brokers run, for all of them or for one. Only that broker itself takes a change that is for it
    /// alone.
    ///
    /// # Errors
    /// [`ClientError::Refused`] with Kafka's code, `InvalidRequest` among them.
    pub async fn alter_broker_config(
        &mut self,
        broker: Option<NodeId>,
        changes: &BTreeMap<String, ConfigChange>,
    ) -> Result<(), ClientError> {
        let name = broker.map(|broker| broker.to_string()).unwrap_or_default();
        self.alter_config_here((ResourceType::Broker, &name), changes, Effect::Apply).await
    }

    /// One configuration of many topics, by their names. A topic that was deleted meanwhile is left out.
    ///
    /// # Errors
    /// As for every operation: see [`ClientError`].
    pub async fn topic_values(&mut self, topics: &[&str], key: &str) -> Result<BTreeMap<String, String>, ClientError> {
        let resources = topics.iter().map(|name| DescribeConfigsResource {
            resource_type: ResourceType::Topic as i8,
            resource_name: (*name).into(),
            configuration_keys: Some(vec![key.into()].into()),
        });
        let request = DescribeConfigsRequest { resources: resources.collect(), ..Default::default() };
        let answer = self.connection.ask(&request).await?;
        let response: DescribeConfigsResponse<'_> = answer.read()?;
        let mut values = BTreeMap::new();
        for result in &response.results {
            if ErrorCode::from(result.error_code) == ErrorCode::UnknownTopicOrPartition {
                continue;
            }
            check("DescribeConfigs", result.error_code, result.error_message.as_deref())?;
            let found = result.configs.iter().find(|config| config.name == key);
            let value = found.and_then(|config| Some((result.resource_name.to_string(), config.value?.into_owned())));
            values.extend(value);
        }
        Ok(values)
    }
}
