//! The typed sections of a broker's configuration, each named after the component that uses it.
//!
//! A field's doc names its key; the table explains the key. Times are durations, sizes and counts are unsigned, and "no
//! limit" is `None` where Kafka uses a special number.

mod coordinators;
mod network;
mod partitions;
mod quorum;

pub use coordinators::{GroupConfig, OffsetsConfig, ProducerConfig, TransactionConfig};
pub(super) use network::per_ip_overrides;
pub use network::{NetworkConfig, QuotaConfig};
pub use partitions::{LogConfig, ReplicationConfig, TopicCreation};
pub use quorum::{QuorumConfig, SessionConfig};
