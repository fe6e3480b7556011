//! Adds the key stores, passwords and users that the images take from mounted files and from variables of their own.
//!
//! Unlike in bitnami/kafka, no password has a default: a listener must not be open to everyone who knows that image.

use std::collections::BTreeMap;
use std::path::Path;

use anyhow::{Context, Result, bail, ensure};
use ottla_config::broker::sasl::module_of;
use ottla_config::{BrokerConfig, Properties, SecurityProtocol};
use ottla_sasl::{Credential, ITERATIONS_MIN, NewUser, random_text};
use ottla_vocabulary::SaslMechanism;

use super::{set_default, variables};
use crate::environment::Environment;
use crate::random::random_bytes;
use crate::settings::read_text;
use crate::{declared, jaas_file};

/// The folder of the files in [`SECRET_FILES`].
const SECRETS: &str = "/etc/kafka/secrets";
/// The variables of Apache's and Confluent's images that name a file, each with its key.
const SECRET_FILES: [(&str, &str); 5] = [
    ("KAFKA_SSL_KEYSTORE_FILENAME", "ssl.keystore.location"),
    ("KAFKA_SSL_KEYSTORE_CREDENTIALS", "ssl.keystore.password"),
    ("KAFKA_SSL_KEY_CREDENTIALS", "ssl.key.password"),
    ("KAFKA_SSL_TRUSTSTORE_FILENAME", "ssl.truststore.location"),
    ("KAFKA_SSL_TRUSTSTORE_CREDENTIALS", "ssl.truststore.password"),
];

/// A user name and a password.
type Account = (String, String);

/// Completes the settings.
///
/// # Errors
/// If a file cannot be read, or a listener lacks the passwords that it needs.
pub(super) fn complete(
    environment: &Environment,
    properties: &mut Properties,
    warnings: &mut Vec<String>,
) -> Result<()> {
    if has_listener(properties, SecurityProtocol::uses_tls) {
        add_bitnami_client_auth(environment, properties);
    }
    if !has_listener(properties, SecurityProtocol::uses_sasl) && environment.secret("KAFKA_CLIENT_PASSWORDS")?.is_some()
    {
        warnings.push("KAFKA_CLIENT_PASSWORDS: no effect, because no listener uses SASL".to_owned());
    }
    add_secret_files(environment, properties)?;
    add_bitnami_stores(environment, properties)?;
    if variables::are_bitnamis(environment) && has_listener(properties, SecurityProtocol::uses_sasl) {
        set_default(properties, "sasl.enabled.mechanisms", "PLAIN,SCRAM-SHA-256,SCRAM-SHA-512");
        let mechanism = properties.get("sasl.mechanism.controller.protocol").map(str::to_owned);
        if let Some((name, mechanism)) = declared::controller(properties).zip(mechanism) {
            let key = format!("listener.name.{}.sasl.enabled.mechanisms", name.to_lowercase());
            set_default(properties, &key, mechanism);
        }
        if super::jaas_path(environment).is_none() {
            add_bitnami_logins(environment, properties)?;
        }
    }
    Ok(())
}

/// Returns the SCRAM users that a new cluster starts with: those of Bitnami's variables.
///
/// # Errors
/// If the variables are inconsistent.
pub(super) fn scram_users(environment: &Environment, config: &BrokerConfig) -> Result<Vec<NewUser>> {
    let mut passwords = BTreeMap::new();
    for (listener, sasl) in &config.sasl {
        for mechanism in sasl.mechanisms.keys() {
            let accounts = clients(environment)?.into_iter();
            passwords.extend(accounts.map(|(name, password)| ((*mechanism, name), password)));
        }
        if let Some(login) = &sasl.login
            && let Some((name, password)) = node_account(environment, config.listeners.is_controller(listener))?
        {
            passwords.insert((login.mechanism, name), password);
        }
    }
    let mut users = Vec::new();
    for ((mechanism, name), password) in passwords {
        if let SaslMechanism::Scram(mechanism) = mechanism {
            let salt = random_text(random_bytes()?).into_bytes();
            let credential = Credential::of_password(mechanism, &password, salt, ITERATIONS_MIN);
            users.push(NewUser { name, mechanism, credential });
        }
    }
    Ok(users)
}

fn has_listener(properties: &Properties, test: fn(SecurityProtocol) -> bool) -> bool {
    let served = declared::endpoints(properties, "listeners").into_iter().map(|listener| listener.name);
    served.chain(declared::controller(properties)).any(|name| declared::protocol(properties, &name).is_some_and(test))
}

/// Applies [`SECRET_FILES`]. The images do so only for a listener whose name ends in `SSL`, and use the trust store only
/// for clients' certificates. In all other cases, a file that exists fills a gap.
fn add_secret_files(environment: &Environment, properties: &mut Properties) -> Result<()> {
    let is_named_ssl = properties.get("advertised.listeners").is_some_and(|listeners| listeners.contains("SSL://"));
    let asks_clients = matches!(declared::list(properties, "ssl.client.auth")[..], ["required" | "requested"]);
    for (variable, key) in SECRET_FILES {
        let Some(name) = environment.get(variable) else { continue };
        let file = environment.path(SECRETS).join(name.trim_start_matches('/'));
        let is_demanded = is_named_ssl && (asks_clients || !key.starts_with("ssl.truststore."));
        if !is_demanded && (properties.contains(key) || !file.is_file()) {
            continue;
        }
        if key.ends_with(".location") {
            properties.set(key, file.display().to_string());
        } else {
            // The name is left out, because people put the password itself into these variables.
            ensure!(file.is_file(), "{variable}: must name a file in {SECRETS} that holds the password");
            properties.set(key, read_text(&file).context(variable)?.trim());
        }
    }
    Ok(())
}

fn add_bitnami_stores(environment: &Environment, properties: &mut Properties) -> Result<()> {
    let kind = environment.get("KAFKA_TLS_TYPE").unwrap_or("JKS").to_uppercase();
    let extension = if kind == "PEM" { "pem" } else { "jks" };
    let keystore = environment.bitnami_file(&format!("certs/kafka.keystore.{extension}"));
    let Some(keystore) = keystore.filter(|_| has_listener(properties, SecurityProtocol::uses_tls)) else {
        return Ok(());
    };
    let truststore = environment.get("KAFKA_TLS_TRUSTSTORE_FILE").map(|file| environment.path(file));
    let truststore = truststore.or_else(|| environment.bitnami_file(&format!("certs/kafka.truststore.{extension}")));
    let shown = |path: &Path| path.display().to_string();
    let mut protected = vec!["ssl.key.password"];
    if kind == "PEM" {
        properties.set("ssl.keystore.certificate.chain", read_text(&keystore)?);
        properties.set("ssl.keystore.key", read_text(&keystore.with_extension("key"))?);
    } else {
        properties.set("ssl.keystore.location", shown(&keystore));
        protected.extend(["ssl.keystore.password", "ssl.truststore.password"]);
    }
    if let Some(truststore) = truststore {
        properties.set("ssl.truststore.location", shown(&truststore));
    }
    if let Some(password) = environment.secret("KAFKA_CERTIFICATE_PASSWORD")? {
        for key in protected {
            properties.set(key, &password);
        }
    }
    properties.set("ssl.keystore.type", &kind);
    properties.set("ssl.truststore.type", kind);
    set_default(properties, "ssl.client.auth", "required");
    Ok(())
}

/// Applies Bitnami's demands for clients' certificates, wherever the stores come from.
fn add_bitnami_client_auth(environment: &Environment, properties: &mut Properties) {
    if let Some(asked) = environment.get("KAFKA_TLS_CLIENT_AUTH") {
        properties.set("ssl.client.auth", asked);
    }
    for listener in declared::endpoints(properties, "listeners") {
        if let Some(asked) = environment.get(&format!("KAFKA_TLS_{}_CLIENT_AUTH", listener.name)) {
            properties.set(format!("listener.name.{}.ssl.client.auth", listener.name.to_lowercase()), asked);
        }
    }
}

fn add_bitnami_logins(environment: &Environment, properties: &mut Properties) -> Result<()> {
    let (inter_broker, controller) = (declared::inter_broker(properties), declared::controller(properties));
    for (listener, mechanism) in declared::without_login_module(properties) {
        if !mechanism.uses_password() {
            continue;
        }
        let is_controller = controller.as_ref() == Some(&listener);
        let mut admitted = if is_controller { Vec::new() } else { clients(environment)? };
        let mut options = BTreeMap::new();
        if is_controller || listener == inter_broker {
            let Some((name, password)) = node_account(environment, is_controller)? else {
                let role = if is_controller { "CONTROLLER" } else { "INTER_BROKER" };
                bail!(
                    "KAFKA_{role}_PASSWORD: must be set, because nodes log in at listener {listener}; it has no default"
                );
            };
            options.extend([("username".to_owned(), name.clone()), ("password".to_owned(), password.clone())]);
            admitted.push((name, password));
        }
        if mechanism == SaslMechanism::Plain {
            ensure!(
                !admitted.is_empty(),
                "KAFKA_CLIENT_PASSWORDS: must be set, because listener {listener} has PLAIN enabled; it has no default"
            );
            options.extend(admitted.into_iter().map(|(name, password)| (format!("user_{name}"), password)));
        }
        properties.set(declared::jaas_key(&listener, mechanism), jaas_file::write(module_of(mechanism), &options));
    }
    Ok(())
}

/// Returns the accounts of `KAFKA_CLIENT_USERS` and `KAFKA_CLIENT_PASSWORDS`.
fn clients(environment: &Environment) -> Result<Vec<Account>> {
    let read = |name: &str, older: &str| -> Result<Option<Vec<String>>> {
        let text = environment.secret(older)?.or(environment.secret(name)?);
        Ok(text.map(|text| text.replace([',', ';'], " ").split_whitespace().map(str::to_owned).collect()))
    };
    let Some(passwords) = read("KAFKA_CLIENT_PASSWORDS", "KAFKA_BROKER_PASSWORD")? else { return Ok(Vec::new()) };
    let names = read("KAFKA_CLIENT_USERS", "KAFKA_BROKER_USER")?.unwrap_or_else(|| vec!["user".to_owned()]);
    ensure!(
        names.len() == passwords.len(),
        "KAFKA_CLIENT_PASSWORDS: must have one password for each of KAFKA_CLIENT_USERS (got {} for {})",
        passwords.len(),
        names.len()
    );
    Ok(names.into_iter().zip(passwords).collect())
}

/// Returns the account with which nodes log in to controllers, or else to brokers.
fn node_account(environment: &Environment, is_controller: bool) -> Result<Option<Account>> {
    let (role, default) = if is_controller { ("CONTROLLER", "controller_user") } else { ("INTER_BROKER", "user") };
    let name = environment.secret(&format!("KAFKA_{role}_USER"))?.unwrap_or_else(|| default.to_owned());
    Ok(environment.secret(&format!("KAFKA_{role}_PASSWORD"))?.map(|password| (name, password)))
}
