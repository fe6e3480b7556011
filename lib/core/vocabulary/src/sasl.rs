//! SASL mechanisms with Kafka's names and codes, and the credentials that a client logs in with.

use core::fmt;

use crate::Secret;

/// A mechanism by which a client authenticates.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum SaslMechanism {
    /// The client sends the password itself (RFC 4616).
    Plain,
    /// The client proves that it knows the password (RFC 5802).
    Scram(ScramMechanism),
    /// The client sends an OAuth 2 access token (RFC 7628).
    OAuthBearer,
    /// The client sends a Kerberos ticket (RFC 4752).
    Gssapi,
}

/// The hash function of a SCRAM mechanism.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum ScramMechanism {
    /// SHA-256.
    Sha256,
    /// SHA-512.
    Sha512,
}

impl SaslMechanism {
    /// All mechanisms that Kafka supports.
    pub const ALL: [SaslMechanism; 5] = [
        SaslMechanism::Plain,
        SaslMechanism::Scram(ScramMechanism::Sha256),
        SaslMechanism::Scram(ScramMechanism::Sha512),
        SaslMechanism::OAuthBearer,
        SaslMechanism::Gssapi,
    ];

    /// Returns the registered name, such as `SCRAM-SHA-512`.
    pub const fn name(self) -> &'static str {
        match self {
            SaslMechanism::Plain => "PLAIN",
            SaslMechanism::Scram(scram) => scram.name(),
            SaslMechanism::OAuthBearer => "OAUTHBEARER",
            SaslMechanism::Gssapi => "GSSAPI",
        }
    }

    /// Returns whether a user name and a password are all that a client needs.
    pub const fn uses_password(self) -> bool {
        matches!(self, SaslMechanism::Plain | SaslMechanism::Scram(_))
    }

    /// Returns the mechanism with this name.
    pub fn named(name: &str) -> Option<SaslMechanism> {
        SaslMechanism::ALL.into_iter().find(|mechanism| mechanism.name() == name)
    }
}

impl ScramMechanism {
    /// All supported mechanisms.
    pub const ALL: [ScramMechanism; 2] = [ScramMechanism::Sha256, ScramMechanism::Sha512];

    /// Returns the registered name, such as `SCRAM-SHA-512`.
    pub const fn name(self) -> &'static str {
        match self {
            ScramMechanism::Sha256 => "SCRAM-SHA-256",
            ScramMechanism::Sha512 => "SCRAM-SHA-512",
        }
    }

    /// Returns the mechanism with this name.
    pub fn named(name: &str) -> Option<ScramMechanism> {
        ScramMechanism::ALL.into_iter().find(|mechanism| mechanism.name() == name)
    }

    /// Returns Kafka's code, as used in requests and in the metadata log.
    pub const fn code(self) -> i8 {
        match self {
            ScramMechanism::Sha256 => 1,
            ScramMechanism::Sha512 => 2,
        }
    }

    /// Returns the mechanism with this code.
    pub fn from_code(code: i8) -> Option<ScramMechanism> {
        ScramMechanism::ALL.into_iter().find(|mechanism| mechanism.code() == code)
    }
}

impl fmt::Display for SaslMechanism {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.name())
    }
}

impl fmt::Display for ScramMechanism {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.name())
    }
}

/// The account that a client logs in with.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Login {
    /// The mechanism, which the broker's listener must have enabled.
    pub mechanism: SaslMechanism,
    /// The user's name.
    pub user: String,
    /// The user's password, or the access token for OAUTHBEARER.
    pub password: Secret,
}
