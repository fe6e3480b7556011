//! Errors of decoding and encoding messages.
//!
//! Decoding errors give the byte position, and encoding errors name the field. They are unrelated to the `ErrorCode`
//! that a client receives in a response.

/// Why bytes could not be read or a message could not be written.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum WireError {
    /// A length extends past the end of the input.
    #[error("at byte {at}: expected {wanted} bytes, but only {left} remain")]
    Truncated {
        /// The start of the announced bytes.
        at: usize,
        /// The announced length.
        wanted: usize,
        /// The number of bytes available.
        left: usize,
    },
    /// An array claims more elements than there are bytes left. Each element takes at least one byte.
    #[error("at byte {at}: array claims {count} elements, but only {left} bytes remain")]
    Count {
        /// The start of the elements.
        at: usize,
        /// The claimed number of elements.
        count: u32,
        /// The number of bytes available.
        left: usize,
    },
    /// A null in a field that is not nullable in this version.
    #[error("at byte {at}: null in a field that is not nullable")]
    Null {
        /// The position after the null.
        at: usize,
    },
    /// A variable-length number of more than 32 or 64 bits.
    #[error("at byte {at}: varint is too long")]
    Varint {
        /// The start of the number.
        at: usize,
    },
    /// A string that is not UTF-8.
    #[error("at byte {at}: string is not valid UTF-8")]
    NotUtf8 {
        /// The start of the string.
        at: usize,
    },
    /// A string that is longer than 32767 bytes, which no version can carry.
    #[error("string length must be at most 32767 bytes (got {length})")]
    LongString {
        /// Its length.
        length: usize,
    },
    /// A byte string or array whose length does not fit in a signed 32-bit integer.
    #[error("length must be at most 2147483647 (got {length})")]
    LongLength {
        /// Its length.
        length: usize,
    },
    /// A tagged field that ends before or after its announced size.
    #[error("at byte {at}: tagged field {tag} does not match its declared size")]
    TagSize {
        /// The position at which the field ended.
        at: usize,
        /// The field's tag.
        tag: u32,
    },
    /// Unexpected bytes after the end of a message.
    #[error("at byte {at}: {left} unexpected bytes after the end of the message")]
    Trailing {
        /// The start of the extra bytes.
        at: usize,
        /// Their number.
        left: usize,
    },
    /// A version in which the message does not exist.
    #[error("{message} has no version {version}")]
    Version {
        /// Kafka's name of the message.
        message: &'static str,
        /// The requested version.
        version: i16,
    },
    /// A field is set, but does not exist in this version.
    #[error("{field} of {message} is set, but version {version} does not support it")]
    Lacks {
        /// Kafka's name of the message.
        message: &'static str,
        /// Kafka's name of the field.
        field: &'static str,
        /// The version being written.
        version: i16,
    },
    /// A field is null, but is not nullable in this version.
    #[error("{field} of {message} cannot be null in version {version}")]
    NullField {
        /// Kafka's name of the message.
        message: &'static str,
        /// Kafka's name of the field.
        field: &'static str,
        /// The version being written.
        version: i16,
    },
    /// An unknown API key or record type.
    #[error("unknown {what} {key}")]
    UnknownKey {
        /// The kind of key that was expected: `API key`, `metadata record`, …
        what: &'static str,
        /// The number.
        key: i32,
    },
    /// An allocation would exceed the frame's memory budget.
    #[error("decoding needs {wanted} bytes of memory, but only {left} remain in the frame's budget")]
    Budget {
        /// The size of the allocation.
        wanted: usize,
        /// The remaining budget.
        left: usize,
    },
}
