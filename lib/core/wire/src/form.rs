//! The encoding of a message: its version, and whether that version is flexible.

use crate::WireError;

/// Passed to every read and write, because nested structs do not know which message they belong to.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Form {
    /// The message's version.
    pub version: i16,
    /// Compact lengths, and tagged fields at the end of every struct (KIP-482).
    pub flexible: bool,
}

impl Form {
    /// Returns the same version with non-compact lengths. The client id of a request header never became compact, so
    /// that a broker can read it without knowing the version.
    pub fn rigid(self) -> Form {
        Form { flexible: false, ..self }
    }

    /// Returns the error for a field that is set but does not exist in this version.
    #[cold]
    pub fn lacks(self, message: &'static str, field: &'static str) -> WireError {
        WireError::Lacks { message, field, version: self.version }
    }

    /// Unwraps a field that is not nullable in this version.
    pub fn required<'v, T: ?Sized>(
        self,
        value: Option<&'v T>,
        message: &'static str,
        field: &'static str,
    ) -> Result<&'v T, WireError> {
        value.ok_or(WireError::NullField { message, field, version: self.version })
    }
}
