//! Keeps secrets out of the errors of the worker and the mirror, which the console and the operator show whole.
//!
//! The code that reads a password, a key or a token never quotes it. Searching errors for those would give away a password that
//! is an ordinary word. Any other setting may be quoted, and may have been given a secret: through a placeholder, in an address,
//! or by pasting a key in place of its file. Those values are replaced here.

use std::cmp::Reverse;

use ottla_config::jaas::LoginModule;

use crate::settings::{Config, list};

/// Kafka's text in place of a password.
const HIDDEN: &str = "[hidden]";
/// A shorter value is replaced only between quotes, because it would also match numbers and words of the message.
const UNQUOTED_BYTES_MIN: usize = 4;
/// The ends of the settings, and of the options of a login, that are read as credentials.
const CREDENTIALS: [&str; 10] = [
    "password",
    "secret",
    "token",
    "assertion",
    "username",
    "client.id",
    "clientid",
    "keystore.key",
    "user.info",
    "tokenauth",
];

/// The texts that an error must not contain, each with its replacement, the longest first.
#[derive(Clone, Default)]
pub struct Concealment(Vec<(String, String)>);

impl Concealment {
    /// Adds the settings of a worker or a connector, as they were written and with their placeholders resolved.
    #[must_use]
    pub fn with(mut self, written: &Config, resolved: &Config) -> Concealment {
        for (key, value) in resolved {
            let written = written.get(key).unwrap_or(value);
            if !key.ends_with("sasl.jaas.config") {
                self.add(key, value, (written != value).then_some(written));
                continue;
            }
            // The written line may have a password, so it cannot stand in for the value of an option.
            for (name, option) in LoginModule::parse(value).map(|module| module.options).unwrap_or_default() {
                self.add(&name, option.reveal(), (!written.contains(option.reveal())).then_some(HIDDEN));
            }
        }
        self.0.retain(|(text, _)| !text.is_empty());
        self.0.sort_by_key(|(text, _)| Reverse(text.len()));
        self
    }

    /// Returns a message without these texts. A part of a longer word is left alone.
    pub fn apply(&self, message: &str) -> String {
        let (mut concealed, mut rest) = (String::new(), message);
        while let Some(first) = rest.chars().next() {
            let before = message[..message.len() - rest.len()].chars().next_back();
            match self.0.iter().find(|(text, _)| stands_at(text, before, rest)) {
                Some((text, replacement)) => {
                    concealed += replacement;
                    rest = &rest[text.len()..];
                }
                None => {
                    concealed.push(first);
                    rest = &rest[first.len_utf8()..];
                }
            }
        }
        concealed
    }

    /// Adds one setting. `placeholder` is the text to show for it, if a provider has supplied its value.
    fn add(&mut self, key: &str, value: &str, placeholder: Option<&str>) {
        let key = key.to_ascii_lowercase();
        if key == "username" && placeholder.is_some() {
            // Only a failed login quotes the name. Elsewhere it may be an ordinary word, such as "mirror".
            self.hide(&format!("as {value} by"), &format!("as {HIDDEN} by"));
        }
        if CREDENTIALS.iter().any(|end| key.ends_with(end)) {
            return;
        }
        let is_address = ["url", "uri", "servers"].iter().any(|end| key.ends_with(end));
        let secrets = |text| if is_address { secrets_of_address(text) } else { Vec::new() };
        secrets(value).into_iter().for_each(|secret| self.hide(secret, HIDDEN));
        if value.contains("PRIVATE KEY") {
            self.hide(value, HIDDEN);
        }
        if let Some(placeholder) = placeholder {
            let shown = if secrets(placeholder).is_empty() { placeholder } else { HIDDEN };
            // Messages also quote one entry of a list, or an address without its scheme or its query.
            let parts = list(value).flat_map(|entry| {
                let bare = entry.strip_prefix("file:").or(entry.rsplit("://").next());
                [Some(entry), bare, entry.split('?').next().filter(|_| is_address), Some(entry.trim_end_matches('/'))]
            });
            parts.flatten().chain([value]).for_each(|part| self.hide(part, shown));
        }
    }

    fn hide(&mut self, text: &str, replacement: &str) {
        let escaped = |text: &str| {
            let quoted = format!("{text:?}");
            quoted[1..quoted.len() - 1].to_owned()
        };
        let trimmed = text.trim();
        let forms =
            [text.to_owned(), trimmed.to_owned(), trimmed.to_ascii_uppercase(), escaped(text), escaped(trimmed)];
        self.0.extend(forms.map(|form| (form, replacement.to_owned())));
    }
}

/// Returns the logins and the query in an address or a list of them. A password may contain a comma.
fn secrets_of_address(text: &str) -> Vec<&str> {
    let logins = list(text.rsplit_once('@').map_or("", |(logins, _)| logins));
    let logins = logins.filter_map(|one| one.rsplit_once('@').map_or(one, |(login, _)| login).rsplit("://").next());
    logins.chain(text.split_once(['?', '#']).map(|(_, query)| query)).collect()
}

/// Returns true if the rest of a message begins with a text as a word of its own.
fn stands_at(text: &str, before: Option<char>, rest: &str) -> bool {
    let Some(after) = rest.strip_prefix(text).map(|after| after.chars().next()) else { return false };
    if text.len() < UNQUOTED_BYTES_MIN {
        return before == Some('"') && after == Some('"');
    }
    let is_word = |character: Option<char>| character.is_some_and(char::is_alphanumeric);
    let is_joined = |inner, outer| is_word(inner) && is_word(outer);
    !is_joined(text.chars().next(), before) && !is_joined(text.chars().next_back(), after)
}

impl std::fmt::Debug for Concealment {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Concealment").finish_non_exhaustive()
    }
}
