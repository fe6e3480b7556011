//! The server side of SASL's GSSAPI mechanism (RFC 4752): checks Kerberos tickets against a keytab.
//!
//! Bytes in, bytes out; the time and random numbers are arguments. A server never talks to the KDC. Deliberately not
//! here: reading files, and mapping Kerberos names to principals (`config`).
//! docs/internals/design/dependencies.md#kerberos explains why no library is used.
//!
//! Reading order: `login` has the steps of a login, and `ticket` checks its first message, using `replay` and `keytab`.
//! `key` and `der` are the layers below.

mod der;
mod error;
mod key;
mod keytab;
mod login;
mod name;
mod replay;
#[cfg(test)]
mod tests;
mod ticket;

pub use error::KerberosError;
pub use keytab::Keytab;
pub use login::{Login, Step};
pub use name::Name;
pub use replay::ReplayCache;
