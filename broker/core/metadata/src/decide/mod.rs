//! The controller's decisions, one per file. Each is a pure function of the image, the node's configuration, the
//! request and, where needed, time and random numbers.
//!
//! The caller is responsible for authorization: it passes only permitted requests, and says what a response may show.
//! Error codes and messages are Kafka's, because tools print them.

pub mod activate;
pub mod alter_partition;
pub mod assign_directories;
pub mod configs;
mod copies;
pub mod create_acls;
pub mod create_partitions;
pub mod create_topics;
pub mod delete_acls;
pub mod delete_topics;
mod diskless;
pub mod effective;
pub mod elect;
pub mod features;
pub mod fence;
mod group_settings;
pub mod heartbeat;
pub mod leadership;
pub mod memory;
pub mod place;
pub mod producer_ids;
pub mod protection;
pub mod quotas;
pub mod reassign;
pub mod register;
pub mod scram;
mod subscription;
mod tiered;
pub mod tokens;
pub mod topic_policy;
pub mod unregister;

use std::borrow::Cow;
use std::collections::BTreeMap;

use ottla_config::BrokerConfig;
use ottla_vocabulary::{BrokerEpoch, NodeId, Uuid};
use ottla_wire::{ErrorCode, MetadataRecord};

use crate::image::{Broker, Image, MetadataVersion};

/// A record that a decision makes.
pub type Record = MetadataRecord<'static>;
/// Records and a reply.
pub type Decision<Reply> = ottla_replicated::Decision<Record, Reply>;
/// Records and a reply, or an error. An error may also depend on uncommitted state, so it waits for the commit like a
/// reply.
pub type Outcome<Reply> = Decision<Result<Reply, Refusal>>;

/// Charges the partitions that a topic gains or loses to the client's mutation quota, which may refuse them.
pub type Admit<'a> = dyn FnMut(usize) -> Result<(), Refusal> + 'a;

/// The input that all decisions share.
#[derive(Clone, Copy, Debug)]
pub struct Context<'a> {
    /// The metadata, including all earlier decisions.
    pub image: &'a Image,
    /// This node's configuration.
    pub config: &'a BrokerConfig,
    /// The cluster's id.
    pub cluster_id: &'a str,
    /// The finalized kraft.version, which the quorum knows.
    pub kraft_version: i16,
    /// The usage of the brokers' disks, from [`Sessions::used_percents`](crate::Sessions::used_percents).
    pub used_percents: &'a BTreeMap<NodeId, u8>,
    /// The brokers' memory limits, from [`Sessions::memory_limits`](crate::Sessions::memory_limits).
    pub memory_limits: &'a BTreeMap<NodeId, Option<u64>>,
}

impl<'a> Context<'a> {
    /// Returns the finalized metadata.version.
    pub fn metadata_version(&self) -> MetadataVersion {
        self.image.features.metadata_version()
    }

    /// Returns a broker's registration after checking the broker epoch of its request.
    fn broker_in_epoch(&self, id: NodeId, epoch: BrokerEpoch) -> Result<&'a Broker, Refusal> {
        let broker = self.image.cluster.broker(id);
        let broker = broker.ok_or_else(|| {
            Refusal::new(ErrorCode::StaleBrokerEpoch, format!("No broker registration found for broker id {id}"))
        })?;
        if broker.epoch != epoch {
            let message = format!("Expected broker epoch {}, but got broker epoch {}", broker.epoch.0, epoch.0);
            return Err(Refusal::new(ErrorCode::StaleBrokerEpoch, message));
        }
        Ok(broker)
    }
}

/// The error of a refused request, as Kafka would return it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Refusal {
    /// The code.
    pub code: ErrorCode,
    /// The message that tools show. Without one, they show the code's default message.
    pub message: Option<Cow<'static, str>>,
}

impl Refusal {
    /// Returns an error with a message.
    pub fn new(code: ErrorCode, message: impl Into<Cow<'static, str>>) -> Refusal {
        Refusal { code, message: Some(message.into()) }
    }

    /// Returns an error with the code's default message.
    pub fn of(code: ErrorCode) -> Refusal {
        Refusal { code, message: Some(code.message().into()) }
    }

    /// Returns an error without a message.
    pub fn silent(code: ErrorCode) -> Refusal {
        Refusal { code, message: None }
    }
}

impl core::fmt::Display for Refusal {
    fn fmt(&self, f: &mut core::fmt::Formatter<'_>) -> core::fmt::Result {
        match &self.message {
            Some(message) => write!(f, "{}: {message}", self.code.name()),
            None => f.write_str(self.code.name()),
        }
    }
}

/// The maximum number of records of one decision, which are appended as one batch of at most 8 MiB.
pub const RECORDS_MAX: usize = 10_000;

/// Draws random ids until one is free, and returns it.
fn draw_id(random: &mut place::Random<'_>, mut is_free: impl FnMut(Uuid) -> bool) -> Uuid {
    loop {
        let bytes = ((u128::from(random()) << 64) | u128::from(random())).to_be_bytes();
        if let Some(id) = Uuid::from_random(bytes)
            && is_free(id)
        {
            return id;
        }
    }
}

/// Converts a result into a decision: records and a reply, or an error without records.
fn outcome<Reply>(decided: Result<(Vec<Record>, Reply), Refusal>) -> Outcome<Reply> {
    match decided {
        Ok((records, reply)) => Decision::new(records, Ok(reply)),
        Err(refusal) => Decision::reply(Err(refusal)),
    }
}
