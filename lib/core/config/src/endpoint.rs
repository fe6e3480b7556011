//! The address formats of the configuration: `NAME://host:port`, `host:port` and `id@host:port`.

use core::fmt;

use ottla_vocabulary::NodeId;

/// An address to connect to.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct HostPort {
    /// A host name or an IP address. IPv6 addresses have no brackets.
    pub host: String,
    /// The port.
    pub port: u16,
}

/// One static voter of the quorum.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Voter {
    /// Its node id.
    pub id: NodeId,
    /// The address of its controller listener.
    pub address: HostPort,
}

/// An entry of `listeners` or `advertised.listeners`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Endpoint {
    /// The listener's name, in upper case.
    pub name: String,
    /// The host; empty for all addresses of the machine.
    pub host: String,
    /// The port; 0 lets the system choose one.
    pub port: u16,
}

/// The security protocol of a listener.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum SecurityProtocol {
    /// Neither encrypted nor authenticated.
    Plaintext,
    /// TLS.
    Ssl,
    /// SASL without encryption.
    SaslPlaintext,
    /// SASL over TLS.
    SaslSsl,
}

impl SecurityProtocol {
    /// All protocols, in Kafka's order.
    pub const ALL: [SecurityProtocol; 4] = [
        SecurityProtocol::Plaintext,
        SecurityProtocol::Ssl,
        SecurityProtocol::SaslPlaintext,
        SecurityProtocol::SaslSsl,
    ];

    /// Returns Kafka's name of the protocol.
    pub const fn name(self) -> &'static str {
        match self {
            SecurityProtocol::Plaintext => "PLAINTEXT",
            SecurityProtocol::Ssl => "SSL",
            SecurityProtocol::SaslPlaintext => "SASL_PLAINTEXT",
            SecurityProtocol::SaslSsl => "SASL_SSL",
        }
    }

    /// Looks up a protocol by name, ignoring case.
    pub fn named(name: &str) -> Option<SecurityProtocol> {
        SecurityProtocol::ALL.into_iter().find(|protocol| protocol.name().eq_ignore_ascii_case(name))
    }

    /// Returns whether connections are encrypted.
    pub fn uses_tls(self) -> bool {
        matches!(self, SecurityProtocol::Ssl | SecurityProtocol::SaslSsl)
    }

    /// Returns whether clients log in with SASL.
    pub fn uses_sasl(self) -> bool {
        matches!(self, SecurityProtocol::SaslPlaintext | SecurityProtocol::SaslSsl)
    }

    /// Returns the `security_protocol` code used in registration records and on the wire.
    pub const fn code(self) -> i16 {
        self as i16
    }
}

impl HostPort {
    /// Parses `host:port`, with an optional scheme and optional brackets around an IPv6 address.
    pub fn parse(text: &str) -> Option<HostPort> {
        let address = match text.split_once("://") {
            Some((scheme, rest)) if is_scheme(scheme) => rest,
            _ => text,
        };
        let (host, port) = split_port(address)?;
        port.bytes().all(|b| b.is_ascii_digit()).then_some(())?;
        Some(HostPort { host: host.to_owned(), port: port.parse().ok()? })
    }
}

impl Voter {
    /// Parses `id@host:port`.
    ///
    /// # Errors
    /// Kafka's message for a malformed entry.
    pub fn parse(text: &str) -> Result<Voter, String> {
        const FORM: &str = "Each entry should be in the form `{id}@{host}:{port}`.";
        // Like Java's `split`, ignore trailing empty parts.
        let parts: Vec<&str> = text.trim_end_matches('@').split('@').collect();
        let [id, address] = parts.as_slice() else {
            return Err(format!("Invalid configuration value for controller.quorum.voters. {FORM}"));
        };
        let id: i32 = id.parse().map_err(|_| format!("Failed to parse voter ID as an integer from {id}"))?;
        let Some(address) = HostPort::parse(address) else {
            return Err(format!(
                "Failed to parse host name from entry {text} for the configuration controller.quorum.voters. {FORM}"
            ));
        };
        Ok(Voter { id: NodeId(id), address })
    }
}

impl Endpoint {
    /// Parses `NAME://host:port`. The host may be empty, or an IPv6 address in brackets.
    ///
    /// # Errors
    /// Kafka's message for a malformed entry.
    pub fn parse(text: &str) -> Result<Endpoint, String> {
        let unparsable = || format!("Unable to parse {text} to a broker endpoint");
        // Kafka's pattern is greedy: a name may itself contain "://", so split at the last one.
        let (name, address) = text.rsplit_once("://").ok_or_else(unparsable)?;
        let (host, port) = split_port(address).ok_or_else(unparsable)?;
        let digits = port.strip_prefix('-').unwrap_or(port);
        if digits.is_empty() || !digits.bytes().all(|b| b.is_ascii_digit()) {
            return Err(unparsable());
        }
        let port = port.parse().map_err(|_| format!("{text}: a port is a number from 0 to 65535"))?;
        Ok(Endpoint { name: name.to_uppercase(), host: host.to_owned(), port })
    }

    /// Returns the host and port.
    pub fn address(&self) -> HostPort {
        HostPort { host: self.host.clone(), port: self.port }
    }
}

impl fmt::Display for HostPort {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if self.host.contains(':') {
            write!(f, "[{}]:{}", self.host, self.port)
        } else {
            write!(f, "{}:{}", self.host, self.port)
        }
    }
}

impl fmt::Display for Voter {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}@{}", self.id, self.address)
    }
}

impl fmt::Display for Endpoint {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}://{}", self.name, self.address())
    }
}

impl fmt::Display for SecurityProtocol {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.name())
    }
}

fn is_scheme(text: &str) -> bool {
    text.starts_with(|c: char| c.is_ascii_alphabetic())
        && text.chars().all(|c| c.is_ascii_alphanumeric() || "+-.".contains(c))
}

/// Splits an address at its last colon, and strips the brackets from the host.
fn split_port(address: &str) -> Option<(&str, &str)> {
    let (host, port) = address.rsplit_once(':')?;
    let host = host.strip_prefix('[').unwrap_or(host);
    let host = host.strip_suffix(']').unwrap_or(host);
    let allowed = |c: char| c.is_ascii_alphanumeric() || "-%._:".contains(c);
    (!port.is_empty() && host.chars().all(allowed)).then_some((host, port))
}
