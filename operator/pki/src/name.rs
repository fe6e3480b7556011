//! The DNS names and IP addresses in a node's certificate.

use std::fmt;
use std::net::IpAddr;
use std::str::FromStr;

use thiserror::Error;

/// A subject alternative name: the only part of a certificate that TLS clients compare with the address they connect
/// to.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Name {
    /// A DNS name in lower case; its first label may be `*`.
    Dns(String),
    /// An IPv4 or IPv6 address.
    Address(IpAddr),
}

/// A string that is neither an IP address nor a DNS name.
#[derive(Clone, Debug, PartialEq, Eq, Error)]
#[error("must be an IP address or a DNS name of letters, digits, \"-\", \"_\" and \".\" (got {0:?})")]
pub struct InvalidName(String);

impl FromStr for Name {
    type Err = InvalidName;

    fn from_str(text: &str) -> Result<Name, InvalidName> {
        if let Ok(address) = text.parse() {
            return Ok(Name::Address(address));
        }
        let allowed = |byte: u8| byte.is_ascii_alphanumeric() || b"-_".contains(&byte);
        let name = text.strip_prefix("*.").unwrap_or(text);
        let is_valid = text.len() <= 253
            && name.split('.').all(|label| (1..=63).contains(&label.len()) && label.bytes().all(allowed));
        if is_valid { Ok(Name::Dns(text.to_ascii_lowercase())) } else { Err(InvalidName(text.to_owned())) }
    }
}

impl fmt::Display for Name {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Name::Dns(name) => f.write_str(name),
            Name::Address(address) => address.fmt(f),
        }
    }
}
