//! Reads connection settings from the `--command-config` file, in the format of Kafka's own tools.
//!
//! The file may be an application's, so keys such as `acks` are ignored. An unsupported security setting is an error,
//! because the user may be relying on it.

use std::collections::BTreeMap;
use std::os::unix::fs::FileTypeExt;
use std::path::{Path, PathBuf};
use std::sync::{Mutex, PoisonError};

use anyhow::{Context, Result, anyhow, bail};
use ottla_client::Settings;
use ottla_config::Properties;
use ottla_endpoint::Endpoint;

use crate::overrides::{self, Override};
use crate::print::print_error;
use crate::services::read_input;

/// The beginnings of the keys that concern security.
const SECURITY: [&str; 3] = ["security.", "ssl.", "sasl."];
/// The beginnings of those that only tune Java, or a mechanism that is refused if it is chosen.
const HARMLESS: [&str; 7] = [
    "sasl.kerberos.",
    "sasl.login.connect.",
    "sasl.login.read.",
    "sasl.login.refresh.",
    "sasl.login.retry.",
    "ssl.keymanager.algorithm",
    "ssl.trustmanager.algorithm",
];
/// An empty value of this key tells Java not to verify host names.
const IDENTIFICATION: &str = "ssl.endpoint.identification.algorithm";

/// The content of each file that was read, or the message of its error.
type Cache<T> = Mutex<BTreeMap<PathBuf, Result<T, String>>>;

static CONFIGS: Cache<Properties> = Mutex::new(BTreeMap::new());
static STORES: Cache<String> = Mutex::new(BTreeMap::new());

/// Returns the bootstrap addresses in the properties of `source`, if any, and their connection settings.
///
/// # Errors
/// If a property is invalid. The error names the key.
pub(crate) fn read(mut properties: Properties, source: &str) -> Result<(Vec<String>, Settings)> {
    read_pipes(&mut properties)?;
    let (addresses, settings) = settings(&properties).with_context(|| source.to_owned())?;
    if settings.tls.is_some() && properties.get(IDENTIFICATION).is_some_and(|value| value.trim().is_empty()) {
        print_error(&format!("{IDENTIFICATION} is empty, but the names of brokers are verified all the same"));
    }
    Ok((addresses, settings))
}

/// Returns the properties of a file, with those of `-X` laid over them.
///
/// # Errors
/// If the file cannot be read, or `-X` contradicts it.
pub(crate) fn load(file: Option<&Path>, overrides: &[Override]) -> Result<Properties> {
    let loaded = file.map(|path| read_once(&CONFIGS, path, || ottla_http::program::parse(path, &read_input(path)?)));
    let mut properties = loaded.transpose()?.unwrap_or_default();
    overrides::apply(overrides, &mut properties)?;
    Ok(properties)
}

/// Replaces the PEM stores that are pipes, such as `/dev/stdin`, with their text. Servers accept only regular files.
pub(crate) fn read_pipes(properties: &mut Properties) -> Result<()> {
    for (kind, location, inline) in [
        ("ssl.truststore.type", "ssl.truststore.location", "ssl.truststore.certificates"),
        ("ssl.keystore.type", "ssl.keystore.location", "ssl.keystore.certificate.chain"),
        ("ssl.keystore.type", "ssl.keystore.key.location", "ssl.keystore.key"),
    ] {
        let is_pem = properties.get(kind).is_some_and(|kind| kind.trim().eq_ignore_ascii_case("PEM"));
        let is_pipe = |path: &&Path| path.metadata().is_ok_and(|found| found.file_type().is_fifo());
        if let Some(path) =
            properties.get(location).map(|path| Path::new(path.trim())).filter(is_pipe).filter(|_| is_pem)
        {
            let read_text = || ottla_text::read(path).with_context(|| format!("read {}", path.display()));
            let text = read_once(&STORES, path, read_text)?;
            properties.remove(location);
            properties.set(inline, text);
        }
    }
    Ok(())
}

/// Repeats the first result for a path. A command may need its settings several times, and a pipe gives them only once.
fn read_once<T: Clone>(cache: &Cache<T>, path: &Path, read_file: impl FnOnce() -> Result<T>) -> Result<T> {
    let mut results = cache.lock().unwrap_or_else(PoisonError::into_inner);
    let result = results.entry(path.to_owned()).or_insert_with(|| read_file().map_err(|error| format!("{error:#}")));
    result.clone().map_err(|message| anyhow!(message))
}

fn settings(properties: &Properties) -> Result<(Vec<String>, Settings)> {
    if let Some((key, _)) = properties.iter().find(|(key, value)| !is_supported(key, value.trim())) {
        bail!(
            "{key:?} is not supported here, or not with this value; it concerns security, so remove it or correct it"
        );
    }
    let is_protocol = |value: &str| ["SSL", "SASL_PLAINTEXT"].iter().any(|end| value.trim_end().ends_with(end));
    if !properties.contains("security.protocol")
        && let Some((key, _)) =
            properties.iter().find(|(key, value)| is_protocol(value) && !Endpoint::honors(key, value))
    {
        bail!("{key:?} has no effect, so the connection would be plaintext; set security.protocol");
    }
    let defaults = Settings::default();
    let Endpoint { bootstrap, mut settings } = Endpoint::with_optional_addresses(properties, &defaults.client_id)?;
    if !properties.contains("request.timeout.ms") {
        settings.timeout = defaults.timeout;
    }
    Ok((bootstrap, settings))
}

fn is_supported(key: &str, value: &str) -> bool {
    let is_among = |beginnings: &[&str]| beginnings.iter().any(|beginning| key.starts_with(beginning));
    match key {
        _ if value.is_empty() => true,
        // The client speaks TLS 1.2 and 1.3. In Java, `ssl.protocol=TLSv1.3` allows both too.
        "ssl.protocol" => ["TLS", "TLSv1.2", "TLSv1.3"].contains(&value),
        "ssl.enabled.protocols" => value.split(',').any(|version| version.trim() == "TLSv1.2"),
        _ => Endpoint::honors(key, value) || !is_among(&SECURITY) || is_among(&HARMLESS),
    }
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
            "bootstrap.servers=a:1, b:2\nsecurity.protocol=sasl_plaintext \nsasl.mechanism=SCRAM-SHA-512\t\n\
             sasl.jaas.config=org.example.Module required username=\"alice\" password=\"a \\\\\"b\\\\\" \\\\\\\\c \"; \n",
        )
        .unwrap();
        let login = settings.login.unwrap();
        assert_eq!((brokers, login.user.as_str()), (vec!["a:1".to_owned(), "b:2".to_owned()], "alice"));
        assert_eq!(login.password.reveal(), "a \"b\" \\c ");
    }

    #[test]
    fn the_file_of_an_application_is_accepted() {
        let (brokers, settings) = settings_of(
            "security.protocol=SSL\nlinger.ms=5\ngroup.id=fares\nschema.registry.ssl.protocol=x\nssl.provider=\n\
             ssl.endpoint.identification.algorithm=HTTPS\nssl.enabled.protocols=TLSv1.3, TLSv1.2\nssl.protocol=TLSv1.2",
        )
        .unwrap();
        assert!(brokers.is_empty() && settings.tls.is_some());
        assert_eq!(settings.timeout, Settings::default().timeout);
    }

    #[test]
    fn what_cannot_be_used_is_named() {
        for (text, words) in [
            ("security.protokol=SSL", "\"security.protokol\" is not supported"),
            ("ssl.cipher.suites=TLS_AES_256_GCM_SHA384", "\"ssl.cipher.suites\" is not supported"),
            ("ssl.enabled.protocols=TLSv1.3", "\"ssl.enabled.protocols\" is not supported"),
            ("spring.kafka.security.protocol=SSL", "\"spring.kafka.security.protocol\" has no effect"),
            ("security.protocol=TLS", "security.protocol: must be"),
            ("security.protocol=SASL_PLAINTEXT\nsasl.mechanism=GSSAPI", "sasl.mechanism: must be PLAIN,"),
            ("security.protocol=SASL_PLAINTEXT\nsasl.mechanism=PLAIN", "sasl.jaas.config: "),
        ] {
            let error = settings_of(text).map(|_| ()).unwrap_err().to_string();
            assert!(error.starts_with(words), "{error}");
        }
    }
}
