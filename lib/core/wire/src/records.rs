//! A record set inside a message. It is opaque here; the `records` crate parses it.

/// The records of a produce or a fetch.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Records<'a> {
    /// In the frame, or in memory.
    Bytes(&'a [u8]),
    /// In a file. The writer leaves a gap for them, which the shell fills.
    Elsewhere {
        /// Their length in bytes.
        length: u32,
        /// The tag by which the shell identifies them.
        tag: u32,
    },
}

impl Default for Records<'_> {
    fn default() -> Self {
        Records::Bytes(&[])
    }
}

impl Records<'_> {
    /// Returns the length in bytes.
    pub fn len(&self) -> usize {
        match self {
            Records::Bytes(bytes) => bytes.len(),
            Records::Elsewhere { length, .. } => *length as usize,
        }
    }

    /// Returns whether the record set is empty.
    pub fn is_empty(&self) -> bool {
        self.len() == 0
    }
}
