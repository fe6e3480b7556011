//! The timeout in the client settings that Ottla generates. See docs/start/production.md#client-timeouts.
//!
//! A lost machine closes no connection, so a client looks for the new leader only after its request has timed out.

/// The key in Java's clients. librdkafka has it too, but only tells the broker of it, and its consumers warn about it.
pub const JAVA_KEY: &str = "request.timeout.ms";
/// The key in librdkafka.
pub const LIBRDKAFKA_KEY: &str = "socket.timeout.ms";
/// The value of both keys.
///
/// It outlasts Kafka's default session of a broker, so there is a new leader when the client asks for one. It also
/// outlasts a diskless write whose store fails. `ottla` reads the same files, and has the same timeout without them.
pub const MILLIS: &str = "10000";
