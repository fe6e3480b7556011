//! The console's user and topic, and the entries of the Secret through which the operator tells the console how to
//! connect.

use std::collections::BTreeMap;

use ottla_crds::Kind;
use serde::{Deserialize, Serialize};

/// The console's user. No KafkaUser can have this name, because of its underscore.
pub const USER: &str = "ottla_console";
/// The topic in which the console records changes.
pub const JOURNAL: &str = "__ottla_console_changes";

/// The facts that the console needs about a Kafka or a SchemaRegistry, as an entry of its Secret.
#[derive(Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default, rename_all = "camelCase")]
pub struct Publication {
    /// The uid of the resource. An entry may outlive it.
    pub uid: String,
    /// The console's properties for the connection, including credentials.
    pub properties: BTreeMap<String, String>,
    /// The id of the node in each pod.
    pub nodes: BTreeMap<String, i32>,
    /// The namespace whose KafkaTopics are served.
    pub topics_namespace: Option<String>,
    /// The namespace whose KafkaUsers are served.
    pub users_namespace: Option<String>,
    /// The prefix of each tenant, by its namespace.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub tenants: BTreeMap<String, String>,
    /// True if brokers refuse whatever nobody has allowed.
    pub is_guarded: bool,
}

/// The next step for the entry of a resource in the console's Secret.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub enum Publishing {
    /// Leave it, because its content is not known or the console is not enabled.
    #[default]
    Keep,
    /// Write it.
    Set(Box<Publication>),
    /// Remove it.
    Remove,
}

impl Publication {
    /// Returns the name of the entry for a resource.
    pub fn entry(kind: Kind, namespace: &str, name: &str) -> String {
        format!("{}.{namespace}.{name}", kind.name())
    }
}

impl core::fmt::Debug for Publication {
    /// Hides the properties, which include a password.
    fn fmt(&self, f: &mut core::fmt::Formatter<'_>) -> core::fmt::Result {
        f.debug_struct("Publication").field("uid", &self.uid).finish_non_exhaustive()
    }
}
