//! Errors of decoding and encoding messages.
//!
//! Decoding errors give the byte position, and encoding errors name the field. They are unrelated to the `ErrorCode`
//! that a client receives in a response.

/// Why bytes could not be read or a message could not be written.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum WireError {
    /// A length extends past the end of the input.
    #[error("at byte {at}: {wanted} bytes are announced and {left} are left")]
    Truncated {
        /// The start of the announced bytes.
        at: usize,
        /// The announced length.
        wanted: usize,
        /// The number of bytes available.
        left: usize,
    },
    /// An array claims more elements than there are bytes left. Each element takes at least one byte.
    #[error("at byte {at}: an array of {count} elements in {left} bytes")]
    Count {
        /// The start of the elements.
        at: usize,
        /// The claimed number of elements.
        count: u32,
        /// The number of bytes available.
        left: usize,
    },
    /// A null in a field that is not nullable in this version.
    #[error("at byte {at}: null where a value must be")]
    Null {
        /// The position after the null.
        at: usize,
    },
    /// A variable-length number of more than 32 or 64 bits.
    #[error("at byte {at}: a variable-length number that is too long")]
    Varint {
        /// The start of the number.
        at: usize,
    },
    /// A string that is not UTF-8.
    #[error("at byte {at}: a string that is not UTF-8")]
    NotUtf8 {
        /// The start of the string.
        at: usize,
    },
    /// A string that is longer than 32767 bytes, which no version can carry.
    #[error("a string of {length} bytes, 32767 are allowed")]
    LongString {
        /// Its length.
        length: usize,
    },
    /// A byte string or array whose length does not fit in a signed 32-bit integer.
    #[error("a length of {length}, 2147483647 is the largest")]
    LongLength {
        /// Its length.
        length: usize,
    },
    /// A tagged field that ends before or after its announced size.
    #[error("at byte {at}: tagged field {tag} does not end where its size says")]
    TagSize {
        /// The position at which the field ended.
        at: usize,
        /// The field's tag.
        tag: u32,
    },
    /// Unexpected bytes after the end of a message.
    #[error("at byte {at}: {left} bytes behind the end")]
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
    #[error("{message} has no {field} in version {version}, and it may not be dropped")]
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
    #[error("{key} is no {what}")]
    UnknownKey {
        /// The kind of key that was expected: `API key`, `metadata record`, …
        what: &'static str,
        /// The number.
        key: i32,
    },
    /// An allocation would exceed the frame's memory budget.
    #[error("{wanted} bytes of memory wanted, {left} are left of what the frame may take")]
    Budget {
        /// The size of the allocation.
        wanted: usize,
        /// The remaining budget.
        left: usize,
    },
}
