//! Reads connection settings from the `--command-config` file, in the format of Kafka's own tools.
//!
//! Certificates must be PEM files. An unsupported key is an error, because the user may be relying on it.

use std::path::{Path, PathBuf};

use anyhow::{Context, Result, anyhow, bail, ensure};
use ottla_client::{Login, SaslMechanism, Settings, Tls};
use ottla_config::Properties;
use ottla_config::jaas::LoginModule;

use crate::overrides::{self, Override};

/// The supported keys.
const KEYS: [&str; 10] = [
    "bootstrap.servers",
    "client.id",
    "security.protocol",
    "ssl.truststore.type",
    "ssl.truststore.location",
    "ssl.keystore.type",
    "ssl.keystore.location",
    "ssl.keystore.key.location",
    "sasl.mechanism",
    "sasl.jaas.config",
];

/// Returns the bootstrap addresses in a file and in `-X`, if any, and their connection settings.
///
/// # Errors
/// If the file cannot be read or is invalid. The error names the key.
pub(crate) fn read(file: Option<&Path>, overrides: &[Override]) -> Result<(Vec<String>, Settings)> {
    let mut properties = file.map(load).transpose()?.unwrap_or_default();
    overrides::apply(overrides, &mut properties)?;
    let sources = file.map(|file| file.display().to_string()).into_iter().chain(overrides.first().map(|_| "-X".into()));
    settings(&properties).with_context(|| sources.collect::<Vec<_>>().join(" with "))
}

fn load(file: &Path) -> Result<Properties> {
    let text = std::fs::read_to_string(file).with_context(|| format!("read {}", file.display()))?;
    Properties::parse(&text).with_context(|| format!("read {}", file.display()))
}

fn settings(properties: &Properties) -> Result<(Vec<String>, Settings)> {
    if let Some((key, _)) = properties.iter().find(|(key, _)| !KEYS.contains(key)) {
        bail!("{key} has no effect here: only {} have one", KEYS.join(", "));
    }
    let protocol = properties.get("security.protocol").unwrap_or("PLAINTEXT").trim().to_ascii_uppercase();
    let (is_encrypted, is_login) = match protocol.as_str() {
        "PLAINTEXT" => (false, false),
        "SSL" => (true, false),
        "SASL_PLAINTEXT" => (false, true),
        "SASL_SSL" => (true, true),
        other => bail!("security.protocol is {other}, and must be PLAINTEXT, SSL, SASL_PLAINTEXT or SASL_SSL"),
    };
    let mut settings = Settings::default();
    if let Some(id) = properties.get("client.id") {
        id.clone_into(&mut settings.client_id);
    }
    if is_encrypted {
        let trusted = pem(properties, "ssl.truststore")?
            .context("ssl.truststore.location is missing: it names the authorities of the brokers")?;
        let mut identity = pem(properties, "ssl.keystore")?;
        if let Some(key) = properties.get("ssl.keystore.key.location") {
            let key = std::fs::read(key).with_context(|| format!("read {key}"))?;
            identity = Some([identity.unwrap_or_default(), key].join(&b'\n'));
        }
        settings.tls = Some(Tls::new(&trusted, identity.as_deref())?);
    }
    if is_login {
        settings.login = Some(login(properties)?);
    }
    let brokers = properties.get("bootstrap.servers").unwrap_or_default();
    Ok((brokers.split(',').map(str::trim).filter(|broker| !broker.is_empty()).map(str::to_owned).collect(), settings))
}

/// Reads the PEM file of a trust store or key store, if one is configured.
fn pem(properties: &Properties, store: &str) -> Result<Option<Vec<u8>>> {
    let Some(location) = properties.get(&format!("{store}.location")) else { return Ok(None) };
    let kind = properties.get(&format!("{store}.type")).unwrap_or("JKS");
    ensure!(kind == "PEM", "{store}.type is {kind}: only PEM files are read here");
    let location = PathBuf::from(location);
    std::fs::read(&location).with_context(|| format!("read {}", location.display())).map(Some)
}

fn login(properties: &Properties) -> Result<Login> {
    let mechanism = properties.get("sasl.mechanism").unwrap_or("GSSAPI");
    let mechanism = SaslMechanism::named(mechanism).filter(|one| one.uses_password()).with_context(|| {
        let known = SaslMechanism::ALL.into_iter().filter(|one| one.uses_password());
        let known = known.map(SaslMechanism::name).collect::<Vec<_>>().join(", ");
        format!("sasl.mechanism is {mechanism}, and must be one of {known}")
    })?;
    let jaas = properties.get("sasl.jaas.config").context("sasl.jaas.config is missing")?;
    let module = LoginModule::parse(jaas).map_err(|why| anyhow!("sasl.jaas.config {why}"))?;
    let option = |name: &str| module.options.get(name).with_context(|| format!("sasl.jaas.config has no {name}"));
    Ok(Login { mechanism, user: option("username")?.reveal().to_owned(), password: option("password")?.clone() })
}

#[cfg(test)]
mod tests {
    use super::*;

    fn settings_of(text: &str) -> Result<(Vec<String>, Settings)> {
        settings(&Properties::parse(text).unwrap())
    }

    #[test]
    fn a_login_is_read_as_java_reads_it() {
        let (brokers, settings) = settings_of(
            "bootstrap.servers=a:1, b:2\nsecurity.protocol=sasl_plaintext\nsasl.mechanism=SCRAM-SHA-512\n\
             sasl.jaas.config=org.example.Module required username=\"alice\" password=\"a \\\\\"b\\\\\" \\\\\\\\c\";\n",
        )
        .unwrap();
        let login = settings.login.unwrap();
        assert_eq!((brokers, login.user.as_str()), (vec!["a:1".to_owned(), "b:2".to_owned()], "alice"));
        assert_eq!(login.password.reveal(), "a \"b\" \\c");
    }

    #[test]
    fn what_cannot_be_used_is_named() {
        for (text, words) in [
            ("acks=all", "acks has no effect here"),
            ("security.protocol=TLS", "security.protocol is TLS, and must be"),
            ("security.protocol=SSL", "ssl.truststore.location is missing"),
            ("security.protocol=SSL\nssl.truststore.location=x", "ssl.truststore.type is JKS: only PEM"),
            (
                "security.protocol=SASL_PLAINTEXT\nsasl.mechanism=GSSAPI",
                "sasl.mechanism is GSSAPI, and must be one of PLAIN,",
            ),
            ("security.protocol=SASL_PLAINTEXT\nsasl.mechanism=PLAIN", "sasl.jaas.config is missing"),
        ] {
            let error = settings_of(text).map(|_| ()).unwrap_err().to_string();
            assert!(error.starts_with(words), "{error}");
        }
    }
}
