//! Kafka's basic concepts as types: names, ids, offsets, epochs and times. Each has its own rules and unit, so that
//! they cannot be mixed up.
//!
//! Their encodings are in `wire` (the protocol), `commit-log` (files) and `config`.
//!
//! Reading order: [`time`], [`uuid`], [`topic`], [`partition`], [`node`], [`offset`], [`producer`], [`group`],
//! [`principal`], [`secret`], [`sasl`], [`collections`].
//!
//! ```
//! use ottla_vocabulary::{PartitionIndex, TopicName, TopicPartition};
//! let flights = TopicPartition::new(TopicName::new("flights").unwrap(), PartitionIndex(3));
//! assert_eq!(flights.to_string(), "flights-3");
//! ```

pub mod collections;
pub mod group;
pub mod node;
pub mod offset;
pub mod partition;
pub mod principal;
pub mod producer;
pub mod sasl;
pub mod secret;
pub mod time;
pub mod topic;
pub mod uuid;

pub use collections::{Map, Set};
pub use group::{GroupId, MemberId};
pub use node::{BrokerEpoch, NodeId};
pub use offset::{LeaderEpoch, Offset};
pub use partition::{PartitionIndex, TopicPartition};
pub use principal::Principal;
pub use producer::{ProducerEpoch, ProducerId, Sequence};
pub use sasl::{Login, SaslMechanism, ScramMechanism};
pub use secret::Secret;
pub use time::{Duration, Instant, Now, Timestamp};
pub use topic::{TopicId, TopicName, TopicNameError};
pub use uuid::Uuid;
