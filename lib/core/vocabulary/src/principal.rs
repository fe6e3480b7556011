//! The identity on whose behalf a request is made.

use core::fmt;
use std::sync::Arc;

/// An authenticated identity such as `User:alice`, or [`Principal::anonymous`] on a listener without authentication.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Principal {
    kind: Arc<str>,
    name: Arc<str>,
}

impl Principal {
    /// Creates a principal from its kind (normally `User`) and name.
    pub fn new(kind: &str, name: &str) -> Principal {
        Principal { kind: kind.into(), name: name.into() }
    }

    /// Returns `User:ANONYMOUS`, Kafka's principal for clients of a listener without authentication.
    pub fn anonymous() -> Principal {
        Principal::new("User", "ANONYMOUS")
    }

    /// Returns the kind, such as `User`.
    pub fn kind(&self) -> &str {
        &self.kind
    }

    /// Returns the name without the kind.
    pub fn name(&self) -> &str {
        &self.name
    }
}

impl fmt::Display for Principal {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}:{}", self.kind, self.name)
    }
}

impl fmt::Debug for Principal {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        fmt::Display::fmt(self, f)
    }
}
