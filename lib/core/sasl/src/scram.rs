//! SCRAM: both sides prove that they know a password without sending it (RFC 5802, RFC 7677).
//!
//! Each side is a chain of types, one for each message that it waits for, so no step can be skipped. As in Kafka,
//! channel binding is not supported. Messages are kept exactly as sent, because both proofs cover every byte.

pub mod client;
mod message;
pub mod server;

#[cfg(test)]
mod tests;
