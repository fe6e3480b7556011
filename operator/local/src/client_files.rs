//! Writes a folder of client files for each user: the entries of the user's Secret, the cluster CA certificates, and a
//! configuration for Kafka's tools if the cluster has a listener that accepts the user.

use std::io::{self, Error};
use std::path::{Path, PathBuf};

use k8s_openapi::ByteString;
use ottla_config::{Properties, client_timeouts};
use ottla_crds::raw::{Kafka, KafkaUser};
use ottla_crds::user::UserAuthenticationType;
use ottla_model::{ObjectKind, names};
use ottla_pki::Role;
use ottla_plan::binding::ClientListener;
use serde_json::Value;

use crate::files;
use crate::state::State;

/// The certificates of the cluster CA.
const CLUSTER_CA: &str = "cluster-ca.crt";
/// The user's key and certificate in one file.
const IDENTITY: &str = "user.pem";
/// The configuration for Kafka's tools.
const CONFIGURATION: &str = "client.properties";

/// Returns the folder with a user's files.
pub fn folder(state: &Path, namespace: &str, user: &str) -> PathBuf {
    state.join(namespace).join("users").join(user)
}

/// Writes the files of a user, and removes stale ones.
pub(crate) fn write(kafka: &Kafka, user: &KafkaUser, state: &State, path: &Path) -> io::Result<()> {
    let place = folder(path, user.namespace(), user.name());
    let entries =
        user.status.secret.as_deref().map(|secret| entries(state, user.namespace(), secret)).unwrap_or_default();
    if entries.is_empty() {
        return remove(path, user.namespace(), user.name());
    }
    let [_, cluster_ca] = names::authority(kafka.name(), Role::Cluster);
    let mut cluster_ca = self::entries(state, kafka.namespace(), &cluster_ca);
    // During a key replacement, a broker's certificate may come from the old CA or the new one.
    cluster_ca.retain(|(entry, _)| entry.ends_with(".crt"));
    let texts: Vec<&[u8]> = cluster_ca.iter().map(|(_, text)| text.as_slice()).collect();
    let mut wanted = entries;
    wanted.extend((!texts.is_empty()).then(|| (CLUSTER_CA.to_owned(), texts.join(&b'\n'))));
    // Kafka's tools read key and certificate from one file.
    let identity = ["user.key", "user.crt"].map(|name| wanted.iter().find(|(entry, _)| entry == name).cloned());
    if let [Some(key), Some(certificate)] = &identity {
        wanted.push((IDENTITY.to_owned(), [&key.1[..], &certificate.1].concat()));
    }
    wanted
        .extend(configuration(kafka, user, &wanted, &place).map(|text| (CONFIGURATION.to_owned(), text.into_bytes())));
    files::write_folder(&place, &wanted)
}

/// Removes the files of a user.
pub(crate) fn remove(state: &Path, namespace: &str, user: &str) -> io::Result<()> {
    let place = folder(state, namespace, user);
    files::remove_folder(&place).map_err(|error| Error::new(error.kind(), format!("{}: {error}", place.display())))
}

/// Returns the decoded entries of a Secret, which are empty if it does not exist.
pub(crate) fn entries(state: &State, namespace: &str, secret: &str) -> Vec<(String, Vec<u8>)> {
    let objects = state.namespaces.get(namespace).map(|namespace| &namespace.objects);
    let secret = objects.and_then(|objects| objects.get(&ObjectKind::Secret.named(secret))).unwrap_or_default();
    let entries = secret["data"].as_object().into_iter().flatten();
    let decoded = |value: &Value| serde_json::from_value::<ByteString>(value.clone()).ok();
    entries.filter_map(|(entry, value)| Some((entry.clone(), decoded(value)?.0))).collect()
}

/// Renders the `client.properties` of a user. Returns `None` if no open listener accepts its type of authentication.
fn configuration(kafka: &Kafka, user: &KafkaUser, entries: &[(String, Vec<u8>)], place: &Path) -> Option<String> {
    let text = |name: &str| {
        let entry = entries.iter().find(|(entry, _)| entry == name)?;
        Some(String::from_utf8_lossy(&entry.1).into_owned())
    };
    let authentication = user.spec.authentication_type()?;
    let word = authentication.to_string();
    let fitting = ClientListener::all(kafka).into_iter().filter(|listener| listener.accepts(Some(&word)));
    let listener = fitting.min_by_key(ClientListener::is_custom)?;
    let mut lines =
        vec![("bootstrap.servers", listener.bootstrap?), ("security.protocol", listener.protocol.to_owned())];
    lines.push((client_timeouts::JAVA_KEY, client_timeouts::MILLIS.to_owned()));
    if listener.has_tls {
        lines.push(("ssl.truststore.type", "PEM".to_owned()));
        lines.push(("ssl.truststore.location", place.join(CLUSTER_CA).display().to_string()));
    }
    if authentication == UserAuthenticationType::ScramSha512 {
        lines.push(("sasl.mechanism", "SCRAM-SHA-512".to_owned()));
        lines.push(("sasl.jaas.config", text("sasl.jaas.config")?));
    } else {
        lines.push(("ssl.keystore.type", "PEM".to_owned()));
        lines.push(("ssl.keystore.location", place.join(IDENTITY).display().to_string()));
    }
    Some(render(user.name(), &lines.into_iter().collect()))
}

fn render(user: &str, properties: &Properties) -> String {
    let file = format!("# How clients of the KafkaUser {user} connect. `ottla up` keeps it up to date.\n{properties}");
    ottla_text::properties_in_ascii(&file)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_password_survives_being_read_as_latin_1() {
        let properties: Properties =
            [("sasl.jaas.config", r#"M required password="señal\"🦀";"#)].into_iter().collect();
        let as_java_reads_it: String = render("ada", &properties).bytes().map(char::from).collect();
        assert_eq!(Properties::parse(&as_java_reads_it), Ok(properties));
    }
}
