//! Translates the client settings of librdkafka, kcat and rpk into Java's, which are the only ones that the rest of the
//! crate reads. A file and a command line take the same keys.

use std::collections::BTreeMap;

use anyhow::{Result, bail, ensure};
use ottla_config::broker::oauth_client::{HANDLER, HANDLERS};
use ottla_config::{Properties, client_timeouts, jaas};

use crate::Endpoint;
use crate::support::IDENTIFICATION;

/// librdkafka's key for the user of a login.
pub const USER: &str = "sasl.username";
/// librdkafka's key for the password of a login.
pub const PASSWORD: &str = "sasl.password";

const BROKERS: &str = "bootstrap.servers";
const PROTOCOL: &str = "security.protocol";
const MECHANISM: &str = "sasl.mechanism";
const JAAS: &str = "sasl.jaas.config";
const TLS: &str = "tls.enabled";
const VERIFICATION: &str = "enable.ssl.certificate.verification";
const OAUTH_METHOD: &str = "sasl.oauthbearer.method";
const OAUTH_EXTENSIONS: &str = "sasl.oauthbearer.extensions";

/// The keys that are only another name for a key.
const SYNONYMS: [(&str, &str); 10] = [
    ("metadata.broker.list", BROKERS),
    ("sasl.mechanisms", MECHANISM),
    ("sasl.oauthbearer.client.id", "sasl.oauthbearer.client.credentials.client.id"),
    ("sasl.oauthbearer.client.secret", "sasl.oauthbearer.client.credentials.client.secret"),
    ("topic.partitioner", "partitioner"),
    ("topic.auto.offset.reset", "auto.offset.reset"),
    ("brokers", BROKERS),
    ("tls.ca", "ssl.ca.location"),
    ("tls.cert", "ssl.certificate.location"),
    ("tls.key", "ssl.key.location"),
];

/// librdkafka's keys for PEM: the key, Java's store, its key for the same content, and its key for the content's other form.
const PEM: [[&str; 4]; 6] = [
    ["ssl.ca.location", "ssl.truststore", "location", "certificates"],
    ["ssl.ca.pem", "ssl.truststore", "certificates", "location"],
    ["ssl.certificate.location", "ssl.keystore", "location", "certificate.chain"],
    ["ssl.certificate.pem", "ssl.keystore", "certificate.chain", "location"],
    ["ssl.key.location", "ssl.keystore", "key.location", "key"],
    ["ssl.key.pem", "ssl.keystore", "key", "key.location"],
];

/// Returns the usual name of a key that has several.
pub fn usual_name(key: &str) -> &str {
    SYNONYMS.iter().find(|(other, _)| *other == key).map_or(key, |(_, usual)| usual)
}

/// Returns whether a setting, under any of its names, concerns the connection.
pub fn concerns_connection(key: &str, value: &str) -> bool {
    let key = usual_name(key);
    let is_checked = [IDENTIFICATION, "ssl.protocol", "ssl.enabled.protocols"].contains(&key);
    let is_timeout = key == client_timeouts::LIBRDKAFKA_KEY;
    is_checked || is_timeout || key.starts_with("sasl.") || needs_translation(key) || Endpoint::honors(key, value)
}

/// Returns the keys that Java's clients do not have.
pub fn foreign_keys() -> impl Iterator<Item = &'static str> {
    SYNONYMS.into_iter().map(|(other, _)| other).chain(translated_keys())
}

/// Returns whether a file is kcat's, because it has one of the [`foreign_keys`].
pub fn is_of_kcat(text: &str) -> bool {
    text.lines().map(key_of).any(is_foreign)
}

/// Returns the text of a file in the syntax of Java's properties.
///
/// In a file of kcat, a line is trimmed, and a backslash stands for itself unless `:` or `=` follows. Java's rules stay
/// for the keys that need its escapes and continued lines.
pub fn in_java_syntax(text: &str) -> String {
    if !is_of_kcat(text) {
        return text.to_owned();
    }
    let converted = text.lines().map(|line| {
        let key = key_of(line);
        if (is_foreign(key) || key.starts_with("ssl.key") && key.ends_with(".password")) && !key.ends_with(".pem") {
            return line.trim_ascii().replace("\\:", ":").replace("\\=", "=").replace('\\', "\\\\") + "\n";
        }
        format!("{line}\n")
    });
    converted.collect()
}

/// Returns Java's properties for a file's settings with those of a command line laid over them.
///
/// Without `security.protocol`, a login implies SASL and a certificate implies TLS, as in rpk. Java's keys in a file imply
/// nothing by themselves, because Java's clients ignore them there.
///
/// # Errors
/// If settings contradict each other, or a login is incomplete. The message never quotes a secret.
pub fn translate(file: &Properties, given: &Properties) -> Result<Properties> {
    let (file, given) = (with_usual_names(file)?, with_usual_names(given)?);
    let mut all = Properties::new();
    for layer in [&file, &given] {
        lay_over(&mut all, layer)?;
    }
    add_password(&mut all)?;
    add_oauth(&mut all)?;
    ensure!(
        take_flag(&mut all, VERIFICATION)? != Some(false),
        "{VERIFICATION} must be true, because certificates are always verified (got false); name a private CA in \
         ssl.ca.location"
    );
    if all.get(IDENTIFICATION).is_some_and(|value| value.trim().eq_ignore_ascii_case("none")) {
        all.set(IDENTIFICATION, "");
    }
    let is_encrypted = take_flag(&mut all, TLS)?;
    let is_translated = file.iter().any(|(key, _)| needs_translation(key));
    let has = |layer: &Properties, start: &str| layer.iter().any(|(key, _)| key.starts_with(start));
    let implies = |start: &str| has(&given, start) || (is_translated && has(&file, start));
    match all.get(PROTOCOL).map(|protocol| protocol.trim().to_ascii_uppercase()) {
        Some(set) if is_encrypted.unwrap_or_else(|| has(&given, "ssl.")) && !set.ends_with("SSL") => {
            bail!("{PROTOCOL} is {set}, so the setting for TLS has no effect")
        }
        Some(set) if has(&given, "sasl.") && !set.starts_with("SASL") => {
            bail!("{PROTOCOL} is {set}, so the setting for SASL has no effect")
        }
        Some(_) => {}
        None => match (implies("sasl."), is_encrypted.unwrap_or_else(|| implies("ssl."))) {
            (true, true) => all.set(PROTOCOL, "SASL_SSL"),
            (true, false) => all.set(PROTOCOL, "SASL_PLAINTEXT"),
            (false, true) => all.set(PROTOCOL, "SSL"),
            (false, false) => {}
        },
    }
    Ok(all)
}

fn key_of(line: &str) -> &str {
    line.split_once('=').map_or("", |(key, _)| key.trim())
}

fn is_foreign(key: &str) -> bool {
    foreign_keys().any(|foreign| foreign == key)
}

/// Returns the keys that have no exact equivalent in Java.
fn translated_keys() -> impl Iterator<Item = &'static str> {
    [USER, PASSWORD, TLS, VERIFICATION, OAUTH_METHOD, OAUTH_EXTENSIONS]
        .into_iter()
        .chain(PEM.map(|[theirs, ..]| theirs))
}

fn needs_translation(key: &str) -> bool {
    translated_keys().any(|translated| translated == key)
}

fn with_usual_names(layer: &Properties) -> Result<Properties> {
    let mut renamed: Properties = layer.iter().filter(|(key, _)| usual_name(key) == *key).collect();
    for (key, value) in layer.iter().filter(|(key, _)| usual_name(key) != *key) {
        let usual = usual_name(key);
        ensure!(
            renamed.get(usual).is_none_or(|other| other.trim() == value.trim()),
            "{key} is another name for {usual}, but their values differ; remove one of them"
        );
        renamed.set(usual, value);
    }
    // Templates list keys without values.
    Ok(renamed.iter().filter(|(key, value)| !(needs_translation(key) && value.is_empty())).collect())
}

/// Sets the keys of a layer, and removes the settings that they replace under another name.
fn lay_over(all: &mut Properties, layer: &Properties) -> Result<()> {
    if layer.contains(JAAS) {
        ensure!(!layer.contains(USER), "{JAAS} and {USER} both give a login; remove one of them");
        all.remove(USER);
        all.remove(PASSWORD);
    }
    layer.iter().for_each(|(key, value)| all.set(key, value));
    // These keys are no synonyms, because a file of librdkafka may have both, with different values.
    if let Some(millis) = all.remove(client_timeouts::LIBRDKAFKA_KEY)
        && !millis.trim().is_empty()
        && !layer.contains(client_timeouts::JAVA_KEY)
    {
        all.set(client_timeouts::JAVA_KEY, millis);
    }
    for [key, store, same, other] in PEM {
        let Some(value) = all.remove(key) else { continue };
        all.remove(&format!("{store}.{other}"));
        if key == "ssl.ca.location" && value.trim() == "probe" {
            // librdkafka then looks for the system's authorities.
            all.remove("ssl.truststore.location");
        } else {
            all.set(format!("{store}.{same}"), value);
            all.set(format!("{store}.type"), "PEM");
        }
    }
    Ok(())
}

fn add_password(all: &mut Properties) -> Result<()> {
    let (user, password) = match (all.remove(USER), all.remove(PASSWORD)) {
        (Some(user), Some(password)) => (user, password),
        (None, None) => return Ok(()),
        _ => bail!("{USER} and {PASSWORD} must be given together"),
    };
    let module = match all.get(MECHANISM).map(str::trim) {
        Some("PLAIN") => "plain.PlainLoginModule",
        Some(_) => "scram.ScramLoginModule",
        None => bail!("{MECHANISM} is missing; it is PLAIN, SCRAM-SHA-256 or, for a KafkaUser, SCRAM-SHA-512"),
    };
    set_module(all, module, &[("username".to_owned(), user), ("password".to_owned(), password)].into());
    Ok(())
}

/// Translates librdkafka's login with a client's credentials (KIP-768).
fn add_oauth(all: &mut Properties) -> Result<()> {
    let (method, extensions) = (all.remove(OAUTH_METHOD), all.remove(OAUTH_EXTENSIONS));
    if !method.as_ref().is_some_and(|method| method.trim().eq_ignore_ascii_case("oidc")) {
        ensure!(
            extensions.is_none() && method.as_ref().is_none_or(|method| method.trim() == "default"),
            "{OAUTH_METHOD} must be oidc (got {:?})",
            method.unwrap_or_default()
        );
        return Ok(());
    }
    let mut options = BTreeMap::new();
    for extension in extensions.iter().flat_map(|list| list.split(',')) {
        let Some((name, value)) = extension.split_once('=') else {
            bail!("{OAUTH_EXTENSIONS} must be a list of NAME=VALUE, separated by commas");
        };
        options.insert(format!("extension_{}", name.trim()), value.trim().to_owned());
    }
    let [_, of_kafka] = HANDLERS;
    all.set(HANDLER, of_kafka);
    set_module(all, "oauthbearer.OAuthBearerLoginModule", &options);
    Ok(())
}

fn set_module(all: &mut Properties, module: &str, options: &BTreeMap<String, String>) {
    all.set(JAAS, jaas::write(&format!("org.apache.kafka.common.security.{module}"), options));
}

fn take_flag(all: &mut Properties, key: &str) -> Result<Option<bool>> {
    match all.remove(key).map(|value| value.trim().to_ascii_lowercase()).as_deref() {
        None => Ok(None),
        Some("true" | "1") => Ok(Some(true)),
        Some("false" | "0") => Ok(Some(false)),
        Some(other) => bail!("{key} must be true or false (got {other:?})"),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Translates a file and a command line, whose settings are separated by `|`.
    fn translated(file: &str, line: &str) -> Result<Properties> {
        let file = Properties::parse(&in_java_syntax(&file.replace('|', "\n"))).unwrap();
        translate(&file, &line.split('|').filter_map(|setting| setting.split_once('=')).collect())
    }

    #[test]
    fn a_file_and_a_command_line_mean_the_same_as_javas_keys() {
        let plain = "sasl.jaas.config=org.apache.kafka.common.security.plain.PlainLoginModule required";
        for (theirs, java) in [
            ("metadata.broker.list=a:1|topic.partitioner=fnv1a", "bootstrap.servers=a:1|partitioner=fnv1a".to_owned()),
            ("brokers=a:1|tls.enabled=true", "bootstrap.servers=a:1|security.protocol=SSL".to_owned()),
            ("ssl.ca.location=probe|enable.ssl.certificate.verification=true", "security.protocol=SSL".to_owned()),
            (
                r"sasl.mechanisms=PLAIN|sasl.password=\u\|sasl.username=ada",
                format!(
                    r#"security.protocol=SASL_PLAINTEXT|sasl.mechanism=PLAIN|{plain} password="\\u\\" username="ada";"#
                ),
            ),
            (
                r"ssl.ca.pem=A|ssl.certificate.location=c|tls.key=k|ssl.key.password=\n",
                "security.protocol=SSL|ssl.truststore.type=PEM|ssl.truststore.certificates=A|ssl.keystore.type=PEM|\
                 ssl.keystore.location=c|ssl.keystore.key.location=k|ssl.key.password=\\n"
                    .to_owned(),
            ),
        ] {
            let java: Properties = java.split('|').filter_map(|setting| setting.split_once('=')).collect();
            for (file, line) in [(theirs, ""), ("", theirs)] {
                assert_eq!(translated(file, line).unwrap().to_string(), java.to_string(), "{file} with {line}");
            }
            assert_eq!(translated(&java.to_string(), "").unwrap(), java);
        }
    }

    #[test]
    fn a_command_line_completes_or_replaces_a_file_in_any_spelling() {
        let user = "sasl.mechanisms=PLAIN|sasl.username=ada";
        for (file, line, key, expected) in [
            (user, "sasl.password=p", JAAS, Some(r#"password="p" username="ada";"#)),
            (
                "sasl.mechanisms=PLAIN|sasl.password=p\u{a0} ",
                "sasl.username=u",
                JAAS,
                Some("p\u{a0}\" username=\"u\";"),
            ),
            (user, "sasl.jaas.config=other", JAAS, Some("other")),
            ("metadata.broker.list=a", "bootstrap.servers=b", BROKERS, Some("b")),
            ("ssl.truststore.location=a", "ssl.ca.pem=b", "ssl.truststore.location", None),
            ("ssl.ca.location=a", "ssl.truststore.location=b", "ssl.truststore.location", Some("b")),
            ("ssl.truststore.location=a", "", PROTOCOL, None),
            (r"ssl.key.password=a\\b", "", "ssl.key.password", Some(r"a\b")),
        ] {
            let all = translated(file, line).unwrap();
            let is_right = all.get(key).zip(expected).is_some_and(|(found, end)| found.ends_with(end));
            assert!(is_right || all.get(key) == expected, "{file} with {line}: {all}");
        }
    }

    #[tokio::test]
    async fn librdkafkas_login_by_oauth_gets_a_token() {
        let provider = ottla_test_provider::Provider::start(None);
        provider.serve("/echo", |request| {
            (200, serde_json::json!({"access_token": request.authorization.replace(' ', ""), "expires_in": 60}))
        });
        let file = format!(
            "metadata.broker.list=a:1|sasl.mechanisms=OAUTHBEARER|sasl.oauthbearer.method=OIDC|\
             sasl.oauthbearer.client.id=c|sasl.oauthbearer.client.secret=s|sasl.oauthbearer.extensions=pool=p|\
             sasl.oauthbearer.token.endpoint.url={}",
            provider.url("/echo")
        );
        let properties = translated(&file, "").unwrap();
        crate::check(&properties).unwrap();
        let source = Endpoint::read(&properties, "id").unwrap().settings.tokens.unwrap();
        let token = source.token().await.unwrap();
        assert_eq!((token.token.reveal(), token.extensions.clone()), ("BasicYzpz", vec![("pool".into(), "p".into())]));
    }

    #[test]
    fn a_contradiction_is_named() {
        for (file, line, words) in [
            ("bootstrap.servers=a|metadata.broker.list=b", "", "metadata.broker.list is another name"),
            ("sasl.username=u", "", "must be given together"),
            ("", "sasl.username=u|sasl.password=p", "sasl.mechanism is missing"),
            ("sasl.jaas.config=x|sasl.username=u", "", "both give a login"),
            ("security.protocol=PLAINTEXT", "tls.enabled=true", "for TLS has no effect"),
            ("security.protocol=SSL", "sasl.mechanism=PLAIN", "for SASL has no effect"),
            ("enable.ssl.certificate.verification=false", "", "must be true, because"),
            ("", "tls.enabled=yes", "must be true or false"),
            ("sasl.oauthbearer.method=other", "", "must be oidc"),
        ] {
            let error = translated(file, line).unwrap_err().to_string();
            assert!(error.contains(words), "{error}");
        }
    }
}
