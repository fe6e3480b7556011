//! Compares our batches with Apache Kafka 4.4's own classes: each side reads what the other builds, and both accept or
//! reject the same produced batches. Fails without Java and Maven.

mod description;
mod format;
mod oracle;
mod produce;
