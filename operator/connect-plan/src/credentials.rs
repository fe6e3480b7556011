//! Turns the placeholders of [`crate::names`] into placeholders for files, and collects the content of those files.
//!
//! The files are copies of the user's Secrets, in one Secret that the operator owns. So workers need no rights in the
//! Kubernetes API, and can restart even if the user's Secret has been deleted. See
//! docs/internals/design/connect.md#copies-of-secrets.

use ottla_model::ObjectKind;
use ottla_plan::model::Rack;
use ottla_plan::platform::Platform;
use regex_lite::Regex;

use crate::model::{Certificates, Connection, Properties, TrustedCertificate};
use crate::names;
use crate::references::{self, Entries, References};
use crate::workload::Workload;

/// The directory of the files on a machine. It is relative to a worker's working directory, because all workers share
/// the configuration of a connector.
pub const LOCAL_DIRECTORY: &str = "credentials";

/// The files that the settings of workers and connectors refer to.
pub struct Credentials<'a> {
    workload: &'a Workload,
    /// The directory in which the clients find the files.
    pub directory: &'static str,
    /// The content of each file, by name.
    pub files: Entries,
}

impl<'a> Credentials<'a> {
    /// Collects the trusted certificates of all clusters that the clients connect to. Sources of a mirror have an alias.
    pub fn new(
        workload: &'a Workload,
        clusters: &[(Option<&str>, &Connection)],
        platform: &Platform,
        references: &mut References<'_>,
    ) -> Credentials<'a> {
        let mut files = Entries::new();
        for &(alias, connection) in clusters {
            let bundles = [
                (names::trusted_file(alias), connection.trusted(), "tls.trustedCertificates"),
                (names::oauth_file(alias), connection.trusted_for_oauth(), "authentication.tlsTrustedCertificates"),
            ];
            for (file, trusted, field) in bundles.into_iter().filter(|(_, trusted, _)| !trusted.is_empty()) {
                let field = alias.map_or_else(|| field.to_owned(), |alias| format!("{field} of the cluster {alias}"));
                files.insert(file, trusted.iter().flat_map(|one| certificates(one, &field, references)).collect());
            }
        }
        let directory = if platform.machine().is_some() { LOCAL_DIRECTORY } else { names::CREDENTIALS_PATH };
        Credentials { workload, directory, files }
    }

    /// Replaces the placeholders in the values of `config`, and copies the entries that they name.
    pub fn resolve(&mut self, config: &mut Properties, references: &mut References<'_>) {
        for (setting, value) in config {
            let (mut resolved, mut rest) = (String::new(), value.as_str());
            while let Some((before, after)) = rest.split_once(names::SECRET_PLACEHOLDER)
                && let Some((inner, after)) = after.split_once('}')
            {
                resolved += before;
                // Outside quotes, the entry is JAAS text itself, like the one in the Secret of a KafkaUser.
                let is_jaas_value = setting.ends_with("sasl.jaas.config") && has_open_quote(&resolved);
                resolved += &self.replacement(inner, setting, is_jaas_value, references);
                rest = after;
            }
            *value = resolved + rest;
            if let Some(Rack::Variable(name)) = &self.workload.rack {
                *value = value.replace(names::RACK, &format!("${{strimzienv:{name}}}"));
            }
        }
    }

    /// Returns the text for one placeholder. `inner` is what follows the provider's name.
    fn replacement(
        &mut self,
        inner: &str,
        setting: &str,
        is_jaas_value: bool,
        references: &mut References<'_>,
    ) -> String {
        let directory = self.directory;
        let field = format!("the setting {setting}");
        let file = match inner.split_once(':') {
            Some((secret, key)) => self.copy(secret, key, &field, is_jaas_value, references),
            None if self.files.contains_key(inner) => inner.to_owned(),
            None if inner.strip_prefix('/').is_some_and(|file| self.files.contains_key(file)) => {
                return format!("{directory}{inner}");
            }
            None => {
                let message = format!(
                    "{field}: the placeholder must name a Secret and an entry, as in {} (got {inner})",
                    names::secret_entry("my-secret", "password")
                );
                references.complain(&ObjectKind::Secret.named(inner), "", message);
                String::new()
            }
        };
        format!("${{strimzidir:{directory}:{file}}}")
    }

    /// Copies an entry of a Secret, whose name may start with the namespace. Returns the name of the file.
    fn copy(
        &mut self,
        secret: &str,
        key: &str,
        field: &str,
        is_jaas_value: bool,
        references: &mut References<'_>,
    ) -> String {
        let (namespace, name) = secret.split_once('/').unwrap_or((&self.workload.namespace, secret));
        if namespace != self.workload.namespace {
            let message = format!(
                "{field}: the Secret must be in the namespace of this resource (got {secret}); copy it there, or read it \
                 with a config provider of your own"
            );
            references.complain(&ObjectKind::Secret.named(secret), "", message);
            return String::new();
        }
        let (object, mut file) = (ObjectKind::Secret.named(name), names::copied_file(name, key));
        let Some(mut value) = references.entry(&object, key, field) else { return file };
        references.track(&object, key, &value);
        if is_jaas_value {
            (file, value) = (format!("_jaas_{file}"), escape_for_jaas(&value));
        }
        self.files.insert(file.clone(), value);
        file
    }
}

/// Returns the certificates of one list entry, in PEM form.
pub fn certificates(trusted: &TrustedCertificate, field: &str, references: &mut References<'_>) -> Vec<u8> {
    let secret = ObjectKind::Secret.named(&trusted.secret);
    let chosen = match &trusted.entries {
        Certificates::Key(key) => {
            references.entry(&secret, key, field).map(|value| (key.clone(), value)).into_iter().collect()
        }
        Certificates::Pattern(pattern) => {
            let Some(all) = references.entries(&secret, field) else { return Vec::new() };
            let glob = glob(pattern);
            let mut chosen = all.clone();
            chosen.retain(|key, _| glob.as_ref().is_some_and(|glob| glob.is_match(key)));
            if chosen.is_empty() {
                let listed = references::listed(&all);
                let message =
                    format!("{field}: no entry of {secret} matches \"{pattern}\" ({listed}); correct the pattern");
                references.complain(&secret, pattern, message);
            }
            chosen
        }
    };
    let mut bundle = Vec::new();
    for (key, value) in chosen {
        if !String::from_utf8_lossy(&value).contains("-----BEGIN CERTIFICATE-----") {
            let message = format!(
                "{field}: the entry \"{key}\" of {secret} has no certificate in PEM form; name another, such as ca.crt"
            );
            references.complain(&secret, &key, message);
        }
        references.track(&secret, &key, &value);
        bundle.extend(value.trim_ascii_end());
        bundle.push(b'\n');
    }
    bundle
}

/// Compiles a glob with Java's syntax: `*`, `?`, `[a-z]`, `[!a-z]` and `{a,b}`. Returns `None` if it is malformed.
pub fn glob(pattern: &str) -> Option<Regex> {
    let (mut expression, mut is_in_group) = (String::new(), false);
    for letter in pattern.chars() {
        match letter {
            '*' => expression.push_str(".*"),
            '?' => expression.push('.'),
            '{' | '}' => {
                is_in_group = letter == '{';
                expression.push(if is_in_group { '(' } else { ')' });
            }
            ',' if is_in_group => expression.push('|'),
            '!' if expression.ends_with('[') => expression.push('^'),
            '[' | ']' | '-' => expression.push(letter),
            other => expression.push_str(&regex_lite::escape(other.encode_utf8(&mut [0; 4]))),
        }
    }
    Regex::new(&format!("^(?:{expression})$")).ok()
}

/// Returns whether JAAS text ends inside a quoted value.
fn has_open_quote(text: &str) -> bool {
    let (mut quote, mut letters) = (None, text.chars());
    while let Some(letter) = letters.next() {
        match (quote, letter) {
            (None, '"' | '\'') => quote = Some(letter),
            (Some(_), '\\') => drop(letters.next()),
            _ if quote == Some(letter) => quote = None,
            _ => {}
        }
    }
    quote.is_some()
}

/// Escapes a value for a quoted JAAS option. Without this, a quote in a password would end the option.
fn escape_for_jaas(value: &[u8]) -> Vec<u8> {
    let escape = |byte: &u8| match byte {
        b'"' | b'\\' => vec![b'\\', *byte],
        b'\n' => b"\\n".to_vec(),
        b'\r' => b"\\r".to_vec(),
        _ => vec![*byte],
    };
    value.iter().flat_map(escape).collect()
}
