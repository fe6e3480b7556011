//! The configuration of any kind of resource, with the source of each value. For many topics at once, see [`crate::batch`].

use std::collections::BTreeMap;

use ottla_vocabulary::NodeId;
use ottla_wire::describe_configs_request::{DescribeConfigsRequest, DescribeConfigsResource};
use ottla_wire::incremental_alter_configs_request::{
    AlterConfigsResource, AlterableConfig, IncrementalAlterConfigsRequest,
};
use ottla_wire::{
    Array, DescribeConfigsResponse, IncrementalAlterConfigsResponse, ListConfigResourcesRequest,
    ListConfigResourcesResponse,
};

use super::{Admin, ConfigChange, Effect, check};
use crate::error::ClientError;

/// The kinds of resources that have a configuration, with Kafka's numbers.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ResourceType {
    /// A topic.
    Topic = 2,
    /// A broker by its id, or with an empty name the default of all brokers.
    Broker = 4,
    /// The log levels of a broker.
    BrokerLogger = 8,
    /// A subscription to the metrics of clients (KIP-714).
    ClientMetrics = 16,
    /// A group.
    Group = 32,
}

/// Where a value comes from.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Origin {
    /// Set dynamically on a resource of this type.
    Dynamic(ResourceType),
    /// Set dynamically for all brokers.
    ClusterDefault,
    /// The broker's configuration file.
    Static,
    /// Kafka's default.
    Default,
    /// A source that this client does not know.
    Unknown,
}

/// One key of a configuration.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Config {
    /// The value; `None` if it is unset or sensitive.
    pub value: Option<String>,
    /// Where the value comes from.
    pub origin: Origin,
    /// Whether it cannot be changed while the cluster runs.
    pub is_read_only: bool,
    /// Whether brokers keep the value secret.
    pub is_sensitive: bool,
    /// The broker's description of the key.
    pub documentation: Option<String>,
    /// The values that apply in order of precedence, each with its key.
    pub synonyms: Vec<(String, Option<String>, Origin)>,
}

impl Admin {
    /// Returns the whole configuration of a resource.
    ///
    /// # Errors
    /// [`ClientError::Refused`] with a code such as `UnknownTopicOrPartition`.
    pub async fn config(&mut self, kind: ResourceType, name: &str) -> Result<BTreeMap<String, Config>, ClientError> {
        let resource =
            DescribeConfigsResource { resource_type: kind as i8, resource_name: name.into(), configuration_keys: None };
        let mut owner = self.owner(kind, name).await?;
        let connection = &mut owner.as_mut().unwrap_or(self).connection;
        let request = DescribeConfigsRequest {
            resources: vec![resource].into(),
            include_synonyms: true,
            // Brokers before Kafka 2.6 do not know this field.
            include_documentation: connection.socket().await?.serves::<DescribeConfigsRequest<'_>>(3),
        };
        let answer = connection.call(&request).await?;
        let response: DescribeConfigsResponse<'_> = answer.read()?;
        let mut configs = BTreeMap::new();
        for result in &response.results {
            check("DescribeConfigs", result.error_code, result.error_message.as_deref())?;
            configs.extend(result.configs.iter().map(|entry| {
                let synonyms = entry.synonyms.iter();
                let synonyms =
                    synonyms.map(|one| (one.name.into_owned(), one.value.map(Into::into), origin(one.source)));
                let config = Config {
                    synonyms: synonyms.collect(),
                    value: entry.value.map(Into::into),
                    origin: origin(entry.config_source),
                    is_read_only: entry.read_only,
                    is_sensitive: entry.is_sensitive,
                    documentation: entry.documentation.map(Into::into),
                };
                (entry.name.into_owned(), config)
            }));
        }
        Ok(configs)
    }

    /// Changes some keys of a resource atomically.
    ///
    /// # Errors
    /// [`ClientError::Refused`] with a code such as `InvalidConfig`.
    pub async fn alter_config(
        &mut self,
        (kind, name): (ResourceType, &str),
        changes: &BTreeMap<String, ConfigChange>,
        effect: Effect,
    ) -> Result<(), ClientError> {
        let mut owner = self.owner(kind, name).await?;
        owner.as_mut().unwrap_or(self).alter_config_here((kind, name), changes, effect).await
    }

    /// Sends a change to the connected broker.
    pub(super) async fn alter_config_here(
        &mut self,
        (kind, name): (ResourceType, &str),
        changes: &BTreeMap<String, ConfigChange>,
        effect: Effect,
    ) -> Result<(), ClientError> {
        let resource =
            AlterConfigsResource { resource_type: kind as i8, resource_name: name.into(), configs: alterable(changes) };
        let validate_only = effect == Effect::ValidateOnly;
        let request = IncrementalAlterConfigsRequest { resources: vec![resource].into(), validate_only };
        let answer = self.connection.call(&request).await?;
        let response: IncrementalAlterConfigsResponse<'_> = answer.read()?;
        let mut results = response.responses.iter();
        results.try_for_each(|one| check("IncrementalAlterConfigs", one.error_code, one.error_message.as_deref()))
    }

    /// Returns the names of the resources of one type. Groups are listed only if they have a configuration.
    ///
    /// # Errors
    /// See [`ClientError`]. Brokers before 4.1 list only client metrics.
    pub async fn config_resources(&mut self, kind: ResourceType) -> Result<Vec<String>, ClientError> {
        let request = ListConfigResourcesRequest { resource_types: vec![kind as i8].into() };
        let answer = self.connection.call(&request).await?;
        let response: ListConfigResourcesResponse<'_> = answer.read()?;
        check("ListConfigResources", response.error_code, None)?;
        let mut names: Vec<String> = response.config_resources.iter().map(|one| one.resource_name.into()).collect();
        names.sort();
        Ok(names)
    }

    /// Connects to the broker that a resource belongs to, if only that broker can answer for it.
    async fn owner(&mut self, kind: ResourceType, name: &str) -> Result<Option<Admin>, ClientError> {
        match (kind, name.parse()) {
            (ResourceType::Broker | ResourceType::BrokerLogger, Ok(id)) => Ok(Some(self.at_broker(NodeId(id)).await?)),
            _ => Ok(None),
        }
    }
}

/// Converts changes to the operations of KIP-339.
pub(crate) fn alterable(changes: &BTreeMap<String, ConfigChange>) -> Array<'_, AlterableConfig<'_>> {
    const SET: i8 = 0;
    const DELETE: i8 = 1;
    let operations = changes.iter().map(|(key, change)| match change {
        ConfigChange::Set(value) => {
            AlterableConfig { name: key.into(), config_operation: SET, value: Some(value.into()) }
        }
        ConfigChange::Delete => AlterableConfig { name: key.into(), config_operation: DELETE, value: None },
    });
    operations.collect()
}

pub(super) fn origin(source: i8) -> Origin {
    match source {
        1 => Origin::Dynamic(ResourceType::Topic),
        2 => Origin::Dynamic(ResourceType::Broker),
        3 => Origin::ClusterDefault,
        4 => Origin::Static,
        5 => Origin::Default,
        6 => Origin::Dynamic(ResourceType::BrokerLogger),
        7 => Origin::Dynamic(ResourceType::ClientMetrics),
        8 => Origin::Dynamic(ResourceType::Group),
        _ => Origin::Unknown,
    }
}
