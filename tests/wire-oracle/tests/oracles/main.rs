//! Our encoding of messages and records beside that of other implementations.

mod java;
mod java_records;
mod jvm;
mod kafka_protocol;
