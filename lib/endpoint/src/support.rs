//! Decides which of Java's properties a client may leave unread.
//!
//! A file may be an application's, so keys such as `acks` are ignored. An unsupported security setting is an error,
//! because the user may be relying on it.

use anyhow::{Result, bail};
use ottla_config::Properties;

use crate::Endpoint;

/// An empty value of this key tells Java not to verify host names.
pub const IDENTIFICATION: &str = "ssl.endpoint.identification.algorithm";

/// The beginnings of the keys that concern security.
const SECURITY: [&str; 3] = ["security.", "ssl.", "sasl."];
/// The beginnings of those that only tune a client, or a mechanism that is refused if it is chosen.
const HARMLESS: [&str; 7] = [
    "sasl.kerberos.",
    "sasl.login.connect.",
    "sasl.login.read.",
    "sasl.login.refresh.",
    "sasl.login.retry.",
    "ssl.keymanager.algorithm",
    "ssl.trustmanager.algorithm",
];

/// Checks that no property about security would be ignored.
///
/// # Errors
/// With the first such key.
pub fn check(properties: &Properties) -> Result<()> {
    if let Some((key, why)) = properties.iter().find_map(|(key, value)| Some((key, unsupported(key, value)?))) {
        bail!("{key:?} {why}");
    }
    let is_protocol = |value: &str| {
        // librdkafka writes these values in lower case.
        let is_lower = ["ssl", "sasl_ssl", "sasl_plaintext"].contains(&value.trim());
        is_lower || ["SSL", "SASL_PLAINTEXT"].iter().any(|end| value.trim_end().ends_with(end))
    };
    if !properties.contains("security.protocol")
        && let Some((key, _)) =
            properties.iter().find(|(key, value)| is_protocol(value) && !Endpoint::honors(key, value))
    {
        bail!("{key:?} has no effect, so the connection would be plaintext; set security.protocol");
    }
    Ok(())
}

/// Returns why a property about security cannot be honored, or `None` if it is honored, harmless or about something else.
pub fn unsupported(key: &str, value: &str) -> Option<&'static str> {
    let is_among = |beginnings: &[&str]| beginnings.iter().any(|beginning| key.starts_with(beginning));
    let is_supported = match (key, value.trim()) {
        (_, "") => true,
        // The client speaks TLS 1.2 and 1.3. In Java, `ssl.protocol=TLSv1.3` allows both too.
        ("ssl.protocol", value) => ["TLS", "TLSv1.2", "TLSv1.3"].contains(&value),
        ("ssl.enabled.protocols", value) => value.split(',').any(|version| version.trim() == "TLSv1.2"),
        _ => Endpoint::honors(key, value) || !is_among(&SECURITY) || is_among(&HARMLESS),
    };
    (!is_supported)
        .then_some("is not supported here, or not with this value; it concerns security, so remove it or correct it")
}

/// Returns a key with which a file seems to name brokers, for properties without a usable `bootstrap.servers`. Frameworks
/// have their own spellings, and a line of a shell script or of JSON has the name in its value.
pub fn unread_address(properties: &Properties) -> Option<&str> {
    let names_brokers = |text: &str| {
        let letters = text.to_lowercase().replace(|letter: char| !letter.is_alphabetic(), "");
        ["bootstrap", "brokerlist", "brokers", "zookeeperconnect"].iter().any(|word| letters.contains(word))
    };
    let is_wrapper = |key: &str| key == "export" || key.starts_with('{');
    let mut entries = properties.iter();
    entries.find(|(key, value)| names_brokers(key) || (is_wrapper(key) && names_brokers(value))).map(|(key, _)| key)
}
