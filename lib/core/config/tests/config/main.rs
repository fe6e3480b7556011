//! The table of settings and their parsing, alone and beside Apache Kafka's.

mod apache_kafka;
mod client_zones;
mod honoured;
mod sasl;
mod table_laws;
mod tls;
