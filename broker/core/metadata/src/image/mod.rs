//! The cluster as the metadata log describes it at one offset.
//!
//! An [`Image`] is read without locks, and a clone is a cheap snapshot. Only replay changes an image.

pub mod access_rules;
pub mod cluster;
pub mod configs;
pub mod credentials;
pub mod partition;
pub(crate) mod quotas;
pub(crate) mod sizes;
pub mod tokens;
pub mod topics;

use std::sync::Arc;

use ottla_authorization::Rules;
use ottla_quotas::Quotas;
use ottla_vocabulary::{LeaderEpoch, Offset, ProducerId};

pub use cluster::{Broker, Cluster, Controller, Endpoint, LevelRange};
pub use configs::{Configs, Resource, ResourceType, Settings};
pub use credentials::{Account, Credentials, PasswordStamp};
pub use ottla_config::features::{self, Features, MetadataVersion};
pub use partition::{LeaderRecovery, Partition, directory};
pub use tokens::{Token, Tokens};
pub use topics::{Holdings, Topic, Topics};

/// The cluster at one offset of the metadata log.
#[derive(Clone, Debug, PartialEq)]
pub struct Image {
    /// The offset after its last record.
    pub end: Offset,
    /// The leader epoch of that record.
    pub epoch: LeaderEpoch,
    /// Brokers and controllers.
    pub cluster: Arc<Cluster>,
    /// Topics and partitions.
    pub topics: Topics,
    /// Dynamic configurations.
    pub configs: Configs,
    /// Finalized features.
    pub features: Arc<Features>,
    /// The first producer id that has not been allocated; `None` before the first block.
    pub next_producer_id: Option<ProducerId>,
    /// Access rules (ACLs).
    pub access_rules: Arc<Rules>,
    /// SCRAM credentials.
    pub credentials: Credentials,
    /// Delegation tokens.
    pub tokens: Tokens,
    /// Client quotas.
    pub quotas: Arc<Quotas>,
    /// The estimated memory of the configurations, credentials, tokens and quotas, and of the names in access rules.
    pub setting_bytes: usize,
}

impl Default for Image {
    fn default() -> Image {
        Image {
            end: Offset::ZERO,
            epoch: LeaderEpoch(0),
            cluster: Arc::default(),
            topics: Topics::default(),
            configs: Configs::default(),
            features: Arc::default(),
            next_producer_id: None,
            access_rules: Arc::default(),
            credentials: Credentials::default(),
            tokens: Tokens::default(),
            quotas: Arc::default(),
            setting_bytes: 0,
        }
    }
}
