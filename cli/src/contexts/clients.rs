//! Translates a context into the settings of Java's clients, or of librdkafka and kcat.

use anyhow::{Context as _, Result, bail, ensure};
use base64::prelude::{BASE64_STANDARD, Engine};
use clap::ValueEnum;
use ottla_client::{SaslMechanism, Settings};
use ottla_config::{Properties, client_timeouts, jaas};
use ottla_keystores::StoreSettings;
use rustls_pki_types::{CertificateDer, PrivateKeyDer};

use super::store::{Context, Store};
use crate::login;

/// A family of clients.
#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub(super) enum Client {
    Java,
    Librdkafka,
    Kcat,
}

impl Client {
    /// Returns the settings of a context under this client's names.
    pub(super) fn settings(self, store: &Store, context: &Context) -> Result<Properties> {
        let (_, settings) = login::read(context.properties.clone(), &format!("context {}", context.name))?;
        match self {
            Client::Java => java(&context.properties, &settings),
            Client::Librdkafka | Client::Kcat => librdkafka(store, context, &settings),
        }
    }

    /// Returns settings in the format of this client's files.
    pub(super) fn file(self, settings: &Properties) -> Result<String> {
        if self == Client::Java {
            return Ok(ottla_text::properties_in_ascii(&settings.to_string()));
        }
        // kcat trims each line, drops a backslash before these two signs, and has no other escapes.
        let is_changed = |text: &str| {
            text.trim() != text || text.contains(char::is_control) || text.contains("\\:") || text.contains("\\=")
        };
        if let Some((key, _)) = settings.iter().find(|(_, text)| is_changed(text)) {
            bail!(
                "{key} has outer spaces, a control character, `\\:` or `\\=`, which kcat's files cannot hold; use --output json"
            );
        }
        Ok(settings.iter().map(|(key, value)| format!("{key}={value}")).collect::<Vec<_>>().join("\n"))
    }
}

fn java(stored: &Properties, settings: &Settings) -> Result<Properties> {
    let is_ours = |key: &str| {
        matches!(key.split('.').next(), Some("registry" | "connect" | "kubernetes")) || key == "partitioner"
    };
    let mut all: Properties = stored.iter().filter(|(key, _)| !is_ours(key)).collect();
    all.set(client_timeouts::JAVA_KEY, timeout(stored));
    // Java needs the module that fits the mechanism, whereas a context works with any.
    if let Some(login) = settings.login.as_ref().filter(|login| login.mechanism == SaslMechanism::Plain) {
        let options = [("username", login.user.as_str()), ("password", login.password.reveal())];
        let options = options.map(|(key, value)| (key.to_owned(), value.to_owned()));
        let module = "org.apache.kafka.common.security.plain.PlainLoginModule";
        all.set("sasl.jaas.config", jaas::write(module, &options.into()));
    }
    // Java refuses two trust stores.
    if all.get("ssl.truststore.location").is_some_and(|path| !path.trim().is_empty()) {
        all.remove("ssl.truststore.certificates");
    }
    // Java cannot read a key from a file of its own.
    if all.remove("ssl.keystore.key.location").is_some()
        && let Some([chain, key]) = identity(&StoreSettings::read(stored)?)?
    {
        ensure!(key.contains("BEGIN PRIVATE"), "Java needs the key in PKCS #8; convert it with `openssl pkcs8 -topk8`");
        for unused in ["ssl.keystore.location", "ssl.keystore.password", "ssl.key.password"] {
            all.remove(unused);
        }
        all.set("ssl.keystore.type", "PEM");
        all.set("ssl.keystore.certificate.chain", chain);
        all.set("ssl.keystore.key", key);
    }
    for (key, value) in stored.iter().filter(|(key, _)| *key == "registry.url" || key.starts_with("registry.ssl.")) {
        all.set(format!("schema.{key}"), value);
    }
    if let Some((user, password)) = stored.get("registry.username").zip(stored.get("registry.password")) {
        all.set("basic.auth.credentials.source", "USER_INFO");
        all.set("basic.auth.user.info", format!("{user}:{password}"));
    }
    if let Some(token) = stored.get("registry.token") {
        all.set("bearer.auth.credentials.source", "STATIC_TOKEN");
        all.set("bearer.auth.token", token);
    }
    Ok(all)
}

/// Returns only the keys of the connection, because librdkafka refuses unknown ones.
fn librdkafka(store: &Store, context: &Context, settings: &Settings) -> Result<Properties> {
    ensure!(
        settings.tokens.is_none() && !settings.is_token_login,
        "context {} logs in with OAuth or a delegation token; only passwords and certificates are translated for librdkafka",
        context.name
    );
    let mut all = Properties::new();
    for key in ["bootstrap.servers", "security.protocol", "client.id", "partitioner"] {
        if let Some(value) = context.properties.get(key).map(str::trim).filter(|value| !value.is_empty()) {
            all.set(key, value);
        }
    }
    all.set(client_timeouts::LIBRDKAFKA_KEY, timeout(&context.properties));
    if let Some(login) = &settings.login {
        all.set("sasl.mechanisms", login.mechanism.name());
        all.set("sasl.username", &login.user);
        all.set("sasl.password", login.password.reveal());
    }
    if settings.tls.is_none() {
        return Ok(all);
    }
    // Before version 2, librdkafka does not verify host names by default.
    all.set("ssl.endpoint.identification.algorithm", "https");
    let stores = StoreSettings::read(&context.properties)?;
    let [_, trusted] = stores.contents()?;
    let mut files = Vec::new();
    if let Some(authorities) = stores.trusted(&trusted)? {
        files.push(("ssl.ca.location", "ca.crt", certificates(&authorities)));
    }
    if let Some([chain, key]) = identity(&stores)? {
        files.extend([("ssl.certificate.location", "user.crt", chain), ("ssl.key.location", "user.key", key)]);
    }
    for (key, file, text) in files {
        let path = store.write_beside(&context.name, file, &text)?;
        all.set(key, path.to_str().context("the path of the contexts must be UTF-8")?);
    }
    Ok(all)
}

/// Returns the context's own timeout in milliseconds, or else the recommended one.
fn timeout(stored: &Properties) -> &str {
    let own = stored.get(client_timeouts::JAVA_KEY).map(str::trim);
    own.filter(|millis| !millis.is_empty()).unwrap_or(client_timeouts::MILLIS)
}

/// Returns the client's certificates and its key in PEM, if it has a key store of any type.
fn identity(stores: &StoreSettings) -> Result<Option<[String; 2]>> {
    let [own, _] = stores.contents()?;
    Ok(stores.identity(&own)?.map(|identity| {
        let label = match &identity.key {
            PrivateKeyDer::Pkcs1(_) => "RSA PRIVATE KEY",
            PrivateKeyDer::Sec1(_) => "EC PRIVATE KEY",
            _ => "PRIVATE KEY",
        };
        [certificates(&identity.chain), pem(label, identity.key.secret_der())]
    }))
}

fn certificates(all: &[CertificateDer<'_>]) -> String {
    all.iter().map(|certificate| pem("CERTIFICATE", certificate)).collect()
}

fn pem(label: &str, der: &[u8]) -> String {
    /// These bytes fill the 64 characters of a line.
    const LINE_BYTES: usize = 48;
    let lines: Vec<String> = der.chunks(LINE_BYTES).map(|line| BASE64_STANDARD.encode(line)).collect();
    format!("-----BEGIN {label}-----\n{}\n-----END {label}-----\n", lines.join("\n"))
}
