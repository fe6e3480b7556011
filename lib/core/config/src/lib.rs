//! Every broker and topic configuration key of Kafka 4.4 in one table, and everything derived from it: parsing
//! `server.properties`, typed settings for the other crates, validation and descriptions for the configuration APIs,
//! the operator's checks, and the documentation.
//!
//! Text in, values out. Deliberately not here: reading files and environment variables (the shell), the records of
//! dynamic configurations (`metadata`), and encoding responses (`api`).
//!
//! Reading order: [`key`] is a row and [`catalogue`] the table; [`value`] and [`bounds`] parse and check a value.
//! [`properties`], [`providers`] and [`layers`] are the sources of values, from which [`broker`] and [`topic`] are
//! built. [`principal_rules`] and [`jaas`] parse values with a syntax of their own. [`explain`] and [`describe`] serve
//! DescribeConfigs, and [`document`] renders `docs/reference/configuration/`.
//!
//! ```
//! use ottla_config::{BrokerConfig, Properties};
//! let file = Properties::parse(
//!     "process.roles=broker,controller
//!      node.id=1
//!      listeners=PLAINTEXT://127.0.0.1:9092,CONTROLLER://127.0.0.1:9093
//!      controller.listener.names=CONTROLLER
//!      controller.quorum.bootstrap.servers=127.0.0.1:9093
//!      log.retention.hours=24",
//! )?;
//! let (config, warnings) = BrokerConfig::load(&file)?;
//! assert!(warnings.is_empty());
//! assert_eq!(config.topic_defaults.retention_ms, 24 * 3_600_000);
//!
//! let (flights, _) = config.topic_defaults.with_overrides(&Properties::parse("retention.ms=1000")?);
//! assert_eq!(flights.retention_ms, 1000);
//! # Ok::<(), Box<dyn std::error::Error>>(())
//! ```

pub mod address_zones;
pub mod audit;
pub mod bounds;
pub mod broker;
pub mod catalogue;
pub mod claims;
pub mod client_timeouts;
pub mod client_zones;
pub mod describe;
pub mod diskless;
pub mod document;
pub mod dynamic;
pub mod emptied;
pub mod endpoint;
pub mod error;
pub mod explain;
pub mod features;
pub mod jaas;
pub mod kerberos_rules;
pub mod key;
pub mod lag;
pub mod layers;
pub mod log4j;
pub mod log_levels;
pub mod memory;
pub mod node_name;
pub mod ottla;
pub mod principal_rules;
pub mod properties;
pub mod providers;
pub mod removed;
pub mod schema_validation;
pub mod topic;
pub mod topic_policy;
pub mod traces;
pub mod trash;
mod unlisted;
pub mod value;
pub mod values;

pub use broker::{BrokerConfig, Roles};
pub use endpoint::{Endpoint, HostPort, SecurityProtocol, Voter};
pub use error::{ConfigError, ConfigErrors, Warning, Warnings};
pub use layers::Layers;
pub use principal_rules::PrincipalRules;
pub use properties::Properties;
pub use topic::validate::validate_topic_configs;
pub use topic::{CompressionType, TimestampType, TopicConfig};
pub use values::Values;
