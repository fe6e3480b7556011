//! Groups and their members.

use core::fmt;
use std::sync::Arc;

macro_rules! text {
    ($(#[$doc:meta])* $name:ident) => {
        $(#[$doc])*
        #[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash)]
        pub struct $name(Arc<str>);

        impl $name {
            /// Accepts any string. The coordinator decides where an empty one is invalid.
            pub fn new(text: &str) -> $name {
                $name(text.into())
            }

            /// Returns the id as a string.
            pub fn as_str(&self) -> &str {
                &self.0
            }
        }

        impl fmt::Display for $name {
            fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
                f.write_str(&self.0)
            }
        }

        impl fmt::Debug for $name {
            fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
                fmt::Debug::fmt(&self.0, f)
            }
        }

        impl core::borrow::Borrow<str> for $name {
            fn borrow(&self) -> &str {
                self.as_str()
            }
        }
    };
}

text! {
    /// The name of a consumer group: `group.id`. Cheap to clone.
    GroupId
}
text! {
    /// The id that a coordinator assigned to a group member. Cheap to clone.
    MemberId
}

/// Computes Java's `String.hashCode`, over UTF-16 code units with 32-bit wrap-around. It determines which partition of
/// `__consumer_offsets` or `__transaction_state` stores a name, so it is part of the on-disk format.
pub fn java_string_hash(text: &str) -> i32 {
    text.encode_utf16().fold(0i32, |hash, unit| hash.wrapping_mul(31).wrapping_add(i32::from(unit)))
}

/// Returns the partition of a coordinator's topic that stores this name. As in Kafka, this is the absolute value of the
/// Java hash (`i32::MIN` counts as 0) modulo the partition count.
///
/// # Panics
/// Panics if the count is not positive.
pub fn coordinator_partition(name: &str, partition_count: i32) -> crate::PartitionIndex {
    assert!(partition_count > 0, "a topic has at least one partition");
    crate::PartitionIndex(java_string_hash(name).checked_abs().unwrap_or(0) % partition_count)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn hashes_are_javas() {
        // Printed by jshell: "".hashCode(), "a".hashCode(), "my-group".hashCode(), "polygenelubricants".hashCode().
        assert_eq!(java_string_hash(""), 0);
        assert_eq!(java_string_hash("a"), 97);
        assert_eq!(java_string_hash("polygenelubricants"), i32::MIN);
        assert_eq!(coordinator_partition("polygenelubricants", 50).0, 0);
        assert_eq!(coordinator_partition("a", 50).0, 47);
    }
}
