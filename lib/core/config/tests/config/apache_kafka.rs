//! Compares our configuration with Apache Kafka 4.4.0: the table row by row, values and error messages, complete files,
//! and descriptions. `tests/java/ConfigFacts.java` queries Kafka's own classes; it needs Java and Maven.

mod describe;
mod files;
mod kafka;
mod kerberos_rules;
mod table;
mod values;
