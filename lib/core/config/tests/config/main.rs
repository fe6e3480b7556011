//! The table of settings and their parsing, alone and beside Apache Kafka's.

#![allow(clippy::unwrap_used)] // a failed test may panic anywhere

mod apache_kafka;
mod client_zones;
mod delivery;
mod diskless;
mod endpoint;
mod features;
mod honoured;
mod jaas;
mod lag;
mod log4j;
mod log_levels;
mod node_name;
mod principal_rules;
mod properties;
mod providers;
mod sasl;
mod shared_quotas;
mod table_laws;
mod tls;
mod topic;
mod traces;
