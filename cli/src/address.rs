//! A broker's address, as people write it for Java's clients and for kcat.

use std::convert::Infallible;

use anyhow::{Result, ensure};

/// A host and a port.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Address {
    host_and_port: String,
    /// Set if a name such as `SASL_SSL://` stood before the host.
    expects_tls: bool,
}

impl Address {
    /// Parses an address. As in Java, a listener's name may stand before it; as in kcat, the port defaults to 9092.
    ///
    /// # Errors
    /// Never.
    pub(crate) fn parse(text: &str) -> Result<Address, Infallible> {
        let (listener, text) = text.trim().split_once("://").unwrap_or(("", text.trim()));
        let text = text.trim_end_matches('/');
        let lacks_port = !text.is_empty() && (text.ends_with(']') || !text.contains(':'));
        let host_and_port = if lacks_port { format!("{text}:9092") } else { text.to_owned() };
        Ok(Address { host_and_port, expects_tls: names_tls(listener) })
    }

    /// Returns the host and the port for a connection with or without TLS.
    ///
    /// # Errors
    /// If the address promises TLS and the connection has none. A password would be sent in the clear.
    pub(crate) fn with(&self, has_tls: bool) -> Result<String> {
        let address = &self.host_and_port;
        ensure!(
            has_tls || !self.expects_tls,
            "the address {address} is marked as SSL, but the settings have no TLS\n\
             hint: add -X tls.enabled=true, or -X tls.ca=FILE for a private CA"
        );
        Ok(address.clone())
    }
}

/// Returns whether a security protocol, or the name of a listener, stands for TLS.
pub(crate) fn names_tls(protocol: &str) -> bool {
    ["SSL", "SASL_SSL"].iter().any(|name| protocol.trim().eq_ignore_ascii_case(name))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_address_that_promises_tls_is_not_used_without_it() {
        let used = |text, has_tls| Address::parse(text).unwrap().with(has_tls).ok();
        assert_eq!(used(" PLAINTEXT://k/", false).as_deref(), Some("k:9092"));
        assert_eq!(used("sasl_ssl://k:1", true).as_deref(), Some("k:1"));
        assert_eq!(used("SSL://k:1", false), None);
    }
}
