//! Reads the files of client settings: those of `--command-config`, of contexts and of `ottla migrate`. `ottla-endpoint`
//! knows their keys; this module opens the files, and reads a pipe only once.

use std::collections::BTreeMap;
use std::os::unix::fs::FileTypeExt;
use std::path::{Path, PathBuf};
use std::sync::{Mutex, PoisonError};

use anyhow::{Context, Result, anyhow};
use ottla_client::Settings;
use ottla_config::Properties;
use ottla_endpoint::{Endpoint, IDENTIFICATION, spellings};

use crate::overrides::{self, Override};
use crate::print::print_error;
use crate::services::read_properties;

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
    note_verification(&properties, &settings);
    Ok((addresses, settings))
}

/// Says that host names are verified, if the properties turn that off.
pub(crate) fn note_verification(properties: &Properties, settings: &Settings) {
    if settings.tls.is_some() && properties.get(IDENTIFICATION).is_some_and(|value| value.trim().is_empty()) {
        print_error(&format!("{IDENTIFICATION} is empty or none, but the names of brokers are verified all the same"));
    }
}

/// Returns the settings of a file under Java's keys, with those of `-X` laid over them.
///
/// # Errors
/// If the file cannot be read, or its settings contradict each other or `-X`.
pub(crate) fn load(file: Option<&Path>, overrides: &[Override]) -> Result<Properties> {
    let Some(path) = file else { return overrides::apply(overrides, &Properties::new()) };
    let properties = as_written(path)?;
    let with = if overrides.is_empty() { "" } else { " with -X" };
    overrides::apply(overrides, &properties).with_context(|| format!("{}{with}", path.display()))
}

/// Returns the settings of a file under its own keys.
///
/// # Errors
/// If the file cannot be read.
pub(crate) fn as_written(path: &Path) -> Result<Properties> {
    read_once(&CONFIGS, path, || {
        // kcat sends the bytes of a password as they are, so a conversion from Latin-1 would change it.
        let text = read_properties(path, spellings::is_of_kcat)?;
        ottla_http::program::parse(path, &spellings::in_java_syntax(&text))
    })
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
    ottla_endpoint::check(properties)?;
    let defaults = Settings::default();
    let Endpoint { bootstrap, mut settings } = Endpoint::with_optional_addresses(properties, &defaults.client_id)?;
    if !properties.contains("request.timeout.ms") {
        settings.timeout = defaults.timeout;
    }
    Ok((bootstrap, settings))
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
    fn a_generated_file_does_not_change_the_timeout_of_commands() {
        use ottla_config::client_timeouts::{JAVA_KEY, MILLIS};
        let (_, settings) = settings_of(&format!("{JAVA_KEY}={MILLIS}")).unwrap();
        assert_eq!(settings.timeout, Settings::default().timeout);
    }

    #[test]
    fn what_cannot_be_used_is_named() {
        for (text, words) in [
            ("security.protokol=SSL", "\"security.protokol\" is not supported"),
            ("ssl.cipher.suites=TLS_AES_256_GCM_SHA384", "\"ssl.cipher.suites\" is not supported"),
            ("ssl.enabled.protocols=TLSv1.3", "\"ssl.enabled.protocols\" is not supported"),
            ("spring.kafka.security.protocol=SSL", "\"spring.kafka.security.protocol\" has no effect"),
            ("security_protocol=sasl_ssl", "\"security_protocol\" has no effect"),
            ("security.protocol=TLS", "security.protocol: must be"),
            ("security.protocol=SASL_PLAINTEXT\nsasl.mechanism=GSSAPI", "sasl.mechanism: must be PLAIN,"),
            ("security.protocol=SASL_PLAINTEXT\nsasl.mechanism=PLAIN", "sasl.jaas.config: "),
        ] {
            let error = settings_of(text).map(|_| ()).unwrap_err().to_string();
            assert!(error.starts_with(words), "{error}");
        }
    }
}
