//! The dynamic configurations, as strings by resource and key, exactly as in the records.
//!
//! The crate `config` derives the effective configuration of a topic or broker from them (`TopicConfig`, `Layers`).
//! Unknown keys are kept, because they may come from another version.

use std::collections::BTreeMap;
use std::sync::Arc;

use ottla_config::Properties;
use ottla_replicated::shards::{Sharded, Shards, spread};
use ottla_vocabulary::NodeId;

/// The type of a configurable resource, numbered as in Kafka's requests and records.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct ResourceType(pub i8);

impl ResourceType {
    /// A topic.
    pub const TOPIC: ResourceType = ResourceType(2);
    /// A broker, or with an empty name all of them.
    pub const BROKER: ResourceType = ResourceType(4);
    /// The log levels of a broker, which are never in the metadata log.
    pub const BROKER_LOGGER: ResourceType = ResourceType(8);
    /// A client-metrics subscription.
    pub const CLIENT_METRICS: ResourceType = ResourceType(16);
    /// A group.
    pub const GROUP: ResourceType = ResourceType(32);

    /// Returns Kafka's name for the type, as used in messages, or UNKNOWN.
    pub fn name(self) -> &'static str {
        match self {
            ResourceType::TOPIC => "TOPIC",
            ResourceType::BROKER => "BROKER",
            ResourceType::BROKER_LOGGER => "BROKER_LOGGER",
            ResourceType::CLIENT_METRICS => "CLIENT_METRICS",
            ResourceType::GROUP => "GROUP",
            _ => "UNKNOWN",
        }
    }
}

impl core::fmt::Debug for ResourceType {
    fn fmt(&self, f: &mut core::fmt::Formatter<'_>) -> core::fmt::Result {
        match self.name() {
            "UNKNOWN" => write!(f, "UNKNOWN({})", self.0),
            name => f.write_str(name),
        }
    }
}

/// A configurable resource.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Resource {
    /// Its type.
    pub kind: ResourceType,
    /// Its name; empty for the cluster-wide broker default.
    pub name: String,
}

impl Resource {
    /// Creates a resource from its type and name.
    pub fn new(kind: ResourceType, name: impl Into<String>) -> Resource {
        Resource { kind, name: name.into() }
    }

    /// Returns the resource of a topic.
    pub fn topic(name: impl Into<String>) -> Resource {
        Resource::new(ResourceType::TOPIC, name)
    }

    /// Returns the resource of a broker.
    pub fn broker(id: NodeId) -> Resource {
        Resource::new(ResourceType::BROKER, id.to_string())
    }

    /// Returns the resource of the cluster-wide broker default.
    pub fn all_brokers() -> Resource {
        Resource::new(ResourceType::BROKER, "")
    }
}

impl Sharded for Resource {
    fn shard(&self) -> u64 {
        spread(self.name.as_bytes())
    }
}

/// The configuration of one resource.
pub type Settings = BTreeMap<String, String>;

/// The configurations of all resources. A clone is a cheap snapshot.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Configs {
    by_resource: Shards<Resource, Arc<Settings>>,
}

impl Configs {
    /// Returns a resource's configuration, or `None` if it is empty.
    pub fn get(&self, resource: &Resource) -> Option<&Arc<Settings>> {
        self.by_resource.get(resource)
    }

    /// Returns one value of a resource.
    pub fn value(&self, resource: &Resource, name: &str) -> Option<&str> {
        self.get(resource)?.get(name).map(String::as_str)
    }

    /// Returns a resource's configuration in the form that `config` takes.
    pub fn properties(&self, resource: &Resource) -> Properties {
        let mut properties = Properties::new();
        for (name, value) in self.get(resource).into_iter().flat_map(|settings| settings.iter()) {
            properties.set(name, value);
        }
        properties
    }

    /// Iterates over the resources that have a configuration, in no particular order.
    pub fn iter(&self) -> impl Iterator<Item = (&Resource, &Arc<Settings>)> {
        self.by_resource.iter()
    }

    /// Returns the resources that may differ from `former`, each with its old and new configuration.
    pub(crate) fn differing<'a>(
        &'a self,
        former: &'a Configs,
    ) -> impl Iterator<Item = (&'a Resource, Option<&'a Arc<Settings>>, Option<&'a Arc<Settings>>)> {
        self.by_resource.differing(&former.by_resource)
    }

    // Only replay uses the methods below.

    pub(crate) fn set(&mut self, resource: Resource, name: String, value: Option<String>) {
        match (self.by_resource.get_mut(&resource), value) {
            (Some(settings), Some(value)) => drop(Arc::make_mut(settings).insert(name, value)),
            (None, Some(value)) => drop(self.by_resource.insert(resource, Arc::new(Settings::from([(name, value)])))),
            (Some(settings), None) => {
                let settings = Arc::make_mut(settings);
                settings.remove(&name);
                if settings.is_empty() {
                    self.by_resource.remove(&resource);
                }
            }
            (None, None) => {}
        }
    }

    pub(crate) fn forget(&mut self, resource: &Resource) {
        self.by_resource.remove(resource);
    }
}
