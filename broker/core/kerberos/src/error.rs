//! The reasons why a login fails. The messages are for the broker's log and are not sent to clients.

use crate::name::Name;

/// Why a login fails.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum KerberosError {
    /// A message cannot be decoded.
    #[error("the message is not a valid Kerberos 5 token")]
    Malformed,
    /// A key is of an obsolete type, such as RC4 or DES.
    #[error("encryption type {0} is not supported; configure the KDC to use AES")]
    EncryptionType(i32),
    /// The ticket is for another service.
    #[error("the ticket is for {0}, which is not a principal of this listener")]
    OtherService(Name),
    /// The ticket is forged, or the service has a newer key.
    #[error("no key in the keytab decrypts the ticket for {0}; the keytab may be out of date")]
    WrongKey(Name),
    /// The ticket is genuine, but the login breaks a rule.
    #[error("{0} is refused: {1}")]
    Refused(Name, &'static str),
}
