//! Turns a [`Connection`] into the settings of a Kafka client, for the workers' properties and for the connectors of a
//! mirror. Credentials appear only as the placeholders of [`names`].

use crate::model::{Authentication, Connection, OAuth, Properties, SecretEntry};
use crate::names;

const OAUTH_HANDLER: &str = "io.strimzi.kafka.oauth.client.JaasClientOauthLoginCallbackHandler";

/// Returns `bootstrap.servers`, `security.protocol` and the TLS and SASL settings. `alias` names the source of a
/// mirror; `None` is the workers' own cluster.
pub fn properties(connection: &Connection, alias: Option<&str>) -> Properties {
    let mut properties = Properties::new();
    let mut set = |key: &str, value: &str| drop(properties.insert(key.to_owned(), value.to_owned()));
    set("bootstrap.servers", &connection.bootstrap_servers);
    set("security.protocol", protocol(connection));
    if !connection.trusted().is_empty() {
        set("ssl.truststore.type", "PEM");
        set("ssl.truststore.certificates", &names::trusted_certificates(alias));
    }
    match &connection.authentication {
        None => {}
        Some(Authentication::Tls { certificate, key }) => {
            set("ssl.keystore.type", "PEM");
            set("ssl.keystore.certificate.chain", &placeholder(certificate));
            set("ssl.keystore.key", &placeholder(key));
        }
        Some(Authentication::Password { mechanism, username, password }) => {
            let module = if *mechanism == "PLAIN" { "plain.PlainLoginModule" } else { "scram.ScramLoginModule" };
            set("sasl.mechanism", mechanism);
            set(
                "sasl.jaas.config",
                &jaas(module, [("username", username.clone()), ("password", placeholder(password))]),
            );
        }
        Some(Authentication::OAuth(oauth)) => {
            set("sasl.mechanism", "OAUTHBEARER");
            set("sasl.jaas.config", &oauth_jaas(oauth, alias));
            set("sasl.login.callback.handler.class", OAUTH_HANDLER);
        }
        Some(Authentication::Custom { config, .. }) => config.iter().for_each(|(key, value)| set(key, value)),
    }
    properties
}

fn protocol(connection: &Connection) -> &'static str {
    let uses_sasl = match connection.authentication {
        None | Some(Authentication::Tls { .. }) => false,
        Some(Authentication::Password { .. } | Authentication::OAuth(_)) => true,
        Some(Authentication::Custom { uses_sasl, .. }) => uses_sasl,
    };
    match (uses_sasl, connection.tls.is_some()) {
        (false, false) => "PLAINTEXT",
        (false, true) => "SSL",
        (true, false) => "SASL_PLAINTEXT",
        (true, true) => "SASL_SSL",
    }
}

fn oauth_jaas(oauth: &OAuth, alias: Option<&str>) -> String {
    let mut options: Vec<(&str, String)> = Vec::new();
    options.extend(oauth.options.iter().map(|(name, value)| (name.as_str(), value.clone())));
    options.extend(oauth.secrets.iter().map(|(name, entry)| (*name, placeholder(entry))));
    if !oauth.trusted.is_empty() {
        // A JAAS value ends at a line break, so it cannot hold the certificates themselves.
        options.push(("oauth.ssl.truststore.location", names::oauth_truststore(alias)));
        options.push(("oauth.ssl.truststore.type", "PEM".to_owned()));
    }
    jaas("oauthbearer.OAuthBearerLoginModule", options)
}

/// Returns the JAAS entry for one of Kafka's login modules.
fn jaas<'a>(module: &str, options: impl IntoIterator<Item = (&'a str, String)>) -> String {
    let mut text = format!("org.apache.kafka.common.security.{module} required");
    for (name, value) in options {
        let value = value.replace('\\', "\\\\").replace('"', "\\\"").replace('\n', "\\n");
        text += &format!(" {name}=\"{value}\"");
    }
    text + ";"
}

fn placeholder(entry: &SecretEntry) -> String {
    names::secret_entry(&entry.secret, &entry.key)
}
