//! The seam between logins and Kerberos. The shell implements it, because keytabs are files and a program can be built
//! without Kerberos.

use std::fmt::Debug;

use ottla_config::broker::kerberos::KerberosConfig;
use ottla_vocabulary::Timestamp;

/// Begins GSSAPI logins.
pub trait Acceptor: Send + Sync {
    /// Begins a login on a listener with these settings.
    ///
    /// # Errors
    /// Fails if the listener cannot verify tickets.
    fn begin(&self, config: &KerberosConfig) -> Result<Box<dyn Negotiation>, String>;
}

/// One GSSAPI login.
pub trait Negotiation: Debug + Send + Sync {
    /// Handles the client's next message.
    ///
    /// # Errors
    /// Fails with the reason why the client is refused.
    fn step(&mut self, message: &[u8], now: Timestamp, random: [u8; 16]) -> Result<Negotiated, String>;
}

/// The result of one message.
#[derive(Debug)]
pub enum Negotiated {
    /// The login continues after this message to the client.
    Challenge(Vec<u8>),
    /// The client has authenticated as this user.
    User(String),
}

/// The acceptor of a program without Kerberos.
#[derive(Debug)]
pub struct NoKerberos;

impl Acceptor for NoKerberos {
    fn begin(&self, config: &KerberosConfig) -> Result<Box<dyn Negotiation>, String> {
        Err(format!(
            "{} configures GSSAPI, but this program was built without Kerberos; build it with `--features gssapi` (see \
             docs/secure/authentication.md#kerberos), or remove GSSAPI from sasl.enabled.mechanisms",
            config.jaas_key
        ))
    }
}
