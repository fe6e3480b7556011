//! Reads `bootstrapServers`, `tls` and `authentication`. Whether the Secrets exist is checked when they are copied.

use ottla_model::document::Place;
use ottla_model::finding::Findings;

use super::{WORKERS, oauth, optional, required, settings};
use crate::model::{Authentication, Certificates, Connection, SecretEntry, TrustedCertificate};

/// Reads the connection from the section that has the three fields.
pub fn read(section: &Place<'_>, findings: &mut Findings) -> Connection {
    let tls = section.field("tls").enter();
    let connection = Connection {
        bootstrap_servers: bootstrap_servers(&section.field("bootstrapServers"), findings),
        tls: tls.is_present().then(|| trusted(&tls.field("trustedCertificates"), findings)),
        authentication: authentication(&section.field("authentication"), findings),
    };
    if connection.tls.is_none() && matches!(connection.authentication, Some(Authentication::Tls { .. })) {
        let rule = "is missing: a client certificate needs TLS, and records would travel unencrypted; add \
                    trustedCertificates, or write tls: {} to trust the public certificate authorities";
        findings.refuse(WORKERS, tls.path(), rule);
    }
    connection
}

/// Reads a list of CA certificates.
pub fn trusted(list: &Place<'_>, findings: &mut Findings) -> Vec<TrustedCertificate> {
    let mut trusted = Vec::new();
    for place in list.enter().elements() {
        let secret = secret_name(&place.field("secretName"), findings);
        let entries = match (optional(&place.field("certificate")), optional(&place.field("pattern"))) {
            (Some(key), None) => Certificates::Key(key),
            (None, Some(pattern)) => Certificates::Pattern(pattern),
            _ => {
                let rule = "must have either certificate, such as ca.crt, or pattern, such as \"*.crt\"";
                findings.refuse(WORKERS, place.path(), rule);
                continue;
            }
        };
        trusted.push(TrustedCertificate { secret, entries });
    }
    trusted
}

/// Reads a reference to an entry of a Secret, whose key is in the field `key`.
pub fn entry(place: &Place<'_>, key: &str, findings: &mut Findings) -> SecretEntry {
    let secret = secret_name(&place.field("secretName"), findings);
    let place = place.field(key);
    let key = optional(&place).unwrap_or_default();
    // Other characters could end the placeholder that the key becomes part of.
    if key.is_empty() || !key.chars().all(|letter| letter.is_ascii_alphanumeric() || "-_.".contains(letter)) {
        let rule =
            format!("must be the key of an entry of the Secret {secret}, not its value: letters, digits, -, _ and .");
        findings.refuse(WORKERS, place.path(), rule);
    }
    SecretEntry { secret, key }
}

/// Reads the name of a Secret.
pub(super) fn secret_name(place: &Place<'_>, findings: &mut Findings) -> String {
    super::object_name(place, "Secret", WORKERS, findings)
}

fn bootstrap_servers(place: &Place<'_>, findings: &mut Findings) -> String {
    let text = place.text().unwrap_or_default().trim();
    let is_address = |address: &str| {
        address.trim().rsplit_once(':').is_some_and(|(host, port)| !host.is_empty() && port.parse::<u16>().is_ok())
    };
    if !text.contains("${") && !text.trim_end_matches(',').split(',').all(is_address) {
        let rule = format!("must be a list of host:port, such as my-cluster-kafka-bootstrap:9092 (got {text:?})");
        findings.refuse(WORKERS, place.path(), rule);
    }
    text.to_owned()
}

/// Reads `authentication`.
pub fn authentication(place: &Place<'_>, findings: &mut Findings) -> Option<Authentication> {
    let kind = place.field("type").text()?;
    let why = format!("the type {kind} needs it");
    let section = |name: &str, findings: &mut Findings| {
        let section = place.field(name);
        if !section.is_present() {
            findings.refuse(WORKERS, section.path(), format!("is missing: {why}"));
        }
        Some(section).filter(Place::is_present)
    };
    let mechanism = match kind {
        "tls" => {
            let pair = section("certificateAndKey", findings)?;
            let (certificate, key) = (entry(&pair, "certificate", findings), entry(&pair, "key", findings));
            return Some(Authentication::Tls { certificate, key });
        }
        "oauth" => return Some(Authentication::OAuth(oauth::read(place, findings))),
        "custom" => return Some(custom(place, findings)),
        "plain" => "PLAIN",
        "scram-sha-256" => "SCRAM-SHA-256",
        _ => "SCRAM-SHA-512",
    };
    let username = required(&place.field("username"), &why, WORKERS, findings);
    let password = entry(&section("passwordSecret", findings)?, "password", findings);
    Some(Authentication::Password { mechanism, username, password })
}

fn custom(place: &Place<'_>, findings: &mut Findings) -> Authentication {
    let forbidden = |key: &str| {
        let is_allowed = key.starts_with("sasl.") || key.starts_with("ssl.keystore.");
        (!is_allowed).then_some("custom authentication takes only settings that start with sasl. or ssl.keystore.")
    };
    Authentication::Custom {
        uses_sasl: place.field("sasl").flag().unwrap_or(false),
        config: settings::read(&place.field("config"), forbidden, WORKERS, findings),
    }
}
