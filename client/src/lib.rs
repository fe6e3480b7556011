//! A Kafka client for the programs of this project: administration, sending records and receiving them.
//!
//! [`admin`] has the operations that people ask for, [`producer`] sends records, [`consumer`] receives those of partitions that the
//! caller names, [`group`] shares partitions with other readers, and [`transaction`] writes records and offsets atomically.
//!
//! A broker is not trusted more than any stranger: its frames are bounded and its arrays read lazily.
//!
//! Reading order: [`admin`], [`batch`]; [`record`], [`producer`], [`consumer`], [`group`], [`transaction`]; below them
//! `coordinators`, `leaders`, `metadata`, `any_broker`, `connection`, [`socket`], [`tls`] and [`error`].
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
mod any_broker;
mod backoff;
pub mod batch;
mod connection;
pub mod consumer;
mod coordinators;
pub mod error;
pub mod group;
mod leaders;
mod metadata;
pub mod producer;
pub mod record;
pub mod socket;
pub mod tls;
pub mod transaction;

pub use admin::{Admin, ConfigChange, ConfigEntry, ConfigSource, Effect, NewTopic, Partition, Settings, Topic};
pub use batch::Answers;
pub use consumer::{Consumer, ConsumerSettings, Edge, Isolation, OffsetQuery, Offsets, Start};
pub use error::ClientError;
pub use group::{GroupConsumer, GroupProtocol, GroupSettings, Membership};
pub use ottla_records::{Codec, Compression};
pub use ottla_sasl::LoginError;
pub use ottla_vocabulary::{Login, SaslMechanism, ScramMechanism, Secret};
pub use ottla_wire::ErrorCode;
pub use producer::{Producer, ProducerSettings, Written};
pub use record::{Header, NewRecord, Record};
pub use tls::{Tls, TlsError};
pub use transaction::{TransactionProtocol, TransactionSettings, TransactionalProducer};
