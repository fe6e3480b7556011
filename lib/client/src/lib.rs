//! An asynchronous client for Apache Kafka and Ottla: administration, sending records and receiving them.
//!
//! [`admin`] administers a cluster, [`producer`] sends records, [`consumer`] reads explicitly assigned partitions,
//! [`group`] shares partitions with other consumers, and [`transaction`] writes records and offsets atomically.
//! [`relay`] reads and writes whole batches without decoding them.
//!
//! Responses are untrusted input: frames are bounded and arrays are decoded lazily.
//!
//! Reading order: [`admin`], [`batch`]; [`record`], [`producer`], [`consumer`], [`group`], [`transaction`]; below them
//! `coordinators`, `leaders`, `metadata`, [`any_broker`], [`connection`], [`socket`], [`tls`] and [`error`].
//!
//! ```no_run
//! use ottla_client::{Consumer, Edge, GroupConsumer, NewRecord, Producer};
//!
//! # async fn example() -> Result<(), ottla_client::ClientError> {
//! let bootstrap = ["127.0.0.1:9092".to_owned()];
//! let mut producer = Producer::connect(&bootstrap, Default::default()).await?;
//! producer.send("flights", &[NewRecord { value: Some(b"LH 400".to_vec()), ..Default::default() }]).await?;
//!
//! let mut consumer = Consumer::read_topic(&bootstrap, Default::default(), "flights", Edge::Beginning).await?;
//! let ends = consumer.end_offsets().await?;
//! while !consumer.has_reached(&ends) {
//!     for record in consumer.next().await? {
//!         println!("{}: {:?}", record.offset.0, record.value);
//!     }
//! }
//!
//! let mut member = GroupConsumer::join(&bootstrap, Default::default(), "readers", &["flights"]);
//! for record in member.next().await? {
//!     println!("partition {}: {:?}", record.partition, record.value);
//! }
//! member.leave().await?;
//! # Ok(())
//! # }
//! ```

pub mod admin;
pub mod any_broker;
pub mod backoff;
pub mod batch;
pub mod connection;
pub mod consumer;
mod coordinators;
mod dial;
pub mod error;
pub mod group;
#[doc(hidden)]
pub mod internals;
mod leaders;
mod metadata;
pub mod producer;
pub mod record;
pub mod relay;
pub mod socket;
mod task;
pub mod tls;
mod tokens;
pub mod traffic;
pub mod transaction;

pub use admin::{Admin, ConfigChange, ConfigEntry, ConfigSource, Effect, NewTopic, Partition, Settings, Topic};
pub use batch::Answers;
pub use consumer::{Consumer, ConsumerSettings, Edge, Isolation, MemoryPool, OffsetQuery, Offsets, Start};
pub use dial::{PendingAddress, Resolver};
pub use error::ClientError;
pub use group::{GroupConsumer, GroupProtocol, GroupSettings, Membership, Subscription, TopicSelector};
pub use metadata::address;
pub use ottla_records::{Codec, Compression};
pub use ottla_sasl::LoginError;
pub use ottla_vocabulary::{
    LeaderEpoch, Login, NodeId, Offset, SaslMechanism, ScramMechanism, Secret, Timestamp, TopicId,
};
pub use ottla_wire::ErrorCode;
// The crates whose types appear in the API, so that a user needs no dependency on them.
pub use producer::partitioner::{Partitioning, partition_for_key};
pub use producer::shared::{BufferFull, Outcome, Receipt, SharedProducer};
pub use producer::{Acks, Producer, ProducerSettings, Written};
pub use record::{Header, NewRecord, Record};
pub use tls::{Tls, TlsError};
pub use tokens::{AccessToken, PendingToken, TokenSource};
pub use transaction::{ExclusiveProducer, TransactionProtocol, TransactionSettings, TransactionalProducer};
pub use {ottla_authorization as authorization, ottla_vocabulary as vocabulary, ottla_wire as wire};

/// Compiles the examples of the README.
#[cfg(doctest)]
#[doc = include_str!("../README.md")]
struct Readme;
