//! Reads and changes the configuration of running brokers.

use std::borrow::Cow;
use std::collections::BTreeMap;

use ottla_vocabulary::NodeId;
use ottla_wire::describe_configs_request::{DescribeConfigsRequest, DescribeConfigsResource};
use ottla_wire::{Array, DescribeConfigsResponse, ErrorCode};

use super::configs::ResourceType;
use super::{Admin, ConfigChange, Effect, check};
use crate::error::ClientError;

/// A setting that a broker runs with.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct BrokerSetting {
    /// The value; `None` if it is unset or sensitive.
    pub value: Option<String>,
    /// True if the value was set dynamically, for this broker or cluster-wide.
    pub is_dynamic: bool,
    /// True if the value was set dynamically for this broker, which overrides a cluster-wide value.
    pub is_per_broker: bool,
}

impl Admin {
    /// Returns the given settings of a broker. The connection must be to that broker.
    ///
    /// # Errors
    /// See [`ClientError`].
    pub async fn broker_config(
        &mut self,
        broker: NodeId,
        keys: impl IntoIterator<Item = &str>,
    ) -> Result<BTreeMap<String, BrokerSetting>, ClientError> {
        self.describe_broker(broker, Some(keys.into_iter().map(Cow::from).collect())).await
    }

    /// Returns all settings that a broker lists, without their documentation. The connection must be to that broker.
    ///
    /// # Errors
    /// See [`ClientError`].
    pub async fn whole_broker_config(
        &mut self,
        broker: NodeId,
    ) -> Result<BTreeMap<String, BrokerSetting>, ClientError> {
        self.describe_broker(broker, None).await
    }

    async fn describe_broker(
        &mut self,
        broker: NodeId,
        configuration_keys: Option<Array<'_, Cow<'_, str>>>,
    ) -> Result<BTreeMap<String, BrokerSetting>, ClientError> {
        /// Kafka's config source for dynamic per-broker values.
        const PER_BROKER: i8 = 2;
        /// Kafka's config source for dynamic cluster-wide values.
        const CLUSTER_WIDE: i8 = 3;
        let resource = DescribeConfigsResource {
            resource_type: ResourceType::Broker as i8,
            resource_name: broker.to_string().into(),
            configuration_keys,
        };
        let request = DescribeConfigsRequest { resources: vec![resource].into(), ..Default::default() };
        let answer = self.connection.call(&request).await?;
        let response: DescribeConfigsResponse<'_> = answer.read()?;
        let mut settings = BTreeMap::new();
        for result in &response.results {
            check("DescribeConfigs", result.error_code, result.error_message.as_deref())?;
            settings.extend(result.configs.iter().map(|config| {
                let is_per_broker = config.config_source == PER_BROKER;
                let is_dynamic = is_per_broker || config.config_source == CLUSTER_WIDE;
                let value = config.value.map(|value| value.into_owned());
                (config.name.into_owned(), BrokerSetting { value, is_dynamic, is_per_broker })
            }));
        }
        Ok(settings)
    }

    /// Changes dynamic settings, cluster-wide or for one broker. For a per-broker change, the connection must be to
    /// that broker.
    ///
    /// # Errors
    /// [`ClientError::Refused`] with a code such as `InvalidRequest`.
    pub async fn alter_broker_config(
        &mut self,
        broker: Option<NodeId>,
        changes: &BTreeMap<String, ConfigChange>,
    ) -> Result<(), ClientError> {
        let name = broker.map(|broker| broker.to_string()).unwrap_or_default();
        self.alter_config_here((ResourceType::Broker, &name), changes, Effect::Apply).await
    }

    /// Returns the value of one configuration key for each topic. Topics that no longer exist are omitted.
    ///
    /// # Errors
    /// See [`ClientError`].
    pub async fn topic_values(&mut self, topics: &[&str], key: &str) -> Result<BTreeMap<String, String>, ClientError> {
        let found = self.topic_settings(topics, &[key]).await?.into_iter();
        Ok(found.filter_map(|(topic, mut values)| Some((topic, values.remove(key)?))).collect())
    }

    /// Returns the values of some configuration keys for each topic. Topics that no longer exist are omitted.
    ///
    /// # Errors
    /// See [`ClientError`].
    pub async fn topic_settings(
        &mut self,
        topics: &[&str],
        keys: &[&str],
    ) -> Result<BTreeMap<String, BTreeMap<String, String>>, ClientError> {
        let mut values = BTreeMap::new();
        for some in topics.chunks(crate::batch::DESCRIBED_MAX) {
            let resources = some.iter().map(|name| DescribeConfigsResource {
                resource_type: ResourceType::Topic as i8,
                resource_name: (*name).into(),
                configuration_keys: Some(keys.iter().map(|key| Cow::from(*key)).collect()),
            });
            let request = DescribeConfigsRequest { resources: resources.collect(), ..Default::default() };
            let answer = self.connection.call(&request).await?;
            let response: DescribeConfigsResponse<'_> = answer.read()?;
            for result in &response.results {
                if ErrorCode::from(result.error_code) == ErrorCode::UnknownTopicOrPartition {
                    continue;
                }
                check("DescribeConfigs", result.error_code, result.error_message.as_deref())?;
                let found = result.configs.iter();
                let found = found.filter_map(|config| Some((config.name.into_owned(), config.value?.into_owned())));
                values.insert(result.resource_name.to_string(), found.collect());
            }
        }
        Ok(values)
    }
}
