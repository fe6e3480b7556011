//! The security keys of one listener: those for all listeners, overridden by `listener.name.<name>.<key>` as in Kafka.

use std::collections::{BTreeMap, BTreeSet};

use super::Roles;
use super::listeners::Listeners;
use crate::endpoint::SecurityProtocol;
use crate::error::{ConfigError, Warning, Warnings};
use crate::layers::{listener_key, mechanism_key};
use crate::properties::Properties;
use crate::value::{Secret, Value};
use crate::values::Values;

/// The prefixes of the keys in [`Keys`].
pub(super) const SUBJECTS: &[&str] = &["ssl.", "sasl.", "security.providers", "connections.max.reauth.ms"];

/// How a node uses the security settings of a listener name.
#[derive(Clone, Copy)]
pub(super) struct Uses {
    pub(super) protocol: SecurityProtocol,
    /// This node has a listener with this name.
    pub(super) serves: bool,
    /// This node connects to listeners of other nodes with this name.
    pub(super) reaches: bool,
    /// This node is a broker, and this is the inter-broker listener.
    pub(super) joins_brokers: bool,
}

/// Reads the settings of every listener that this node opens or connects to and whose protocol needs them, by listener
/// name.
pub(super) fn read_each<T>(
    merged: &Properties,
    roles: Roles,
    listeners: &Listeners,
    warnings: &mut Warnings,
    needs_them: fn(SecurityProtocol) -> bool,
    read: impl Fn(&mut Keys<'_>, Uses) -> T,
) -> Result<BTreeMap<String, T>, Vec<ConfigError>> {
    let served = listeners.all.iter().map(|listener| listener.endpoint.name.clone());
    let reached = reached(roles, listeners);
    let names: BTreeSet<String> = served.chain(reached.iter().cloned()).collect();
    let (mut found, mut problems) = (BTreeMap::new(), Vec::new());
    for name in names {
        let Some(protocol) = listeners.protocols.get(&name).copied().filter(|one| needs_them(*one)) else { continue };
        let uses = Uses {
            protocol,
            serves: listeners.all.iter().any(|listener| listener.endpoint.name == name),
            reaches: reached.contains(&name),
            joins_brokers: roles.broker && listeners.inter_broker == name,
        };
        let mut keys = Keys::of(merged, &name);
        let settings = read(&mut keys, uses);
        // An invalid key without a listener prefix is found for each listener, but reported only once.
        problems.extend(keys.problems.into_iter().filter(|one| !problems.contains(one)).collect::<Vec<_>>());
        warnings.extend(keys.warnings.into_iter().filter(|one| !warnings.contains(one)).collect::<Vec<_>>());
        found.insert(name, settings);
    }
    if problems.is_empty() { Ok(found) } else { Err(problems) }
}

/// Returns the listeners that this node connects to: the inter-broker listener if it is a broker, and the first
/// controller listener.
fn reached(roles: Roles, listeners: &Listeners) -> BTreeSet<String> {
    let brokers = roles.broker.then(|| listeners.inter_broker.clone());
    listeners.controller_names.first().map(|name| name.to_uppercase()).into_iter().chain(brokers).collect()
}

/// The keys of one listener, and the problems found so far.
pub(super) struct Keys<'a> {
    pub(super) listener: &'a str,
    pub(super) values: Values,
    texts: Properties,
    /// The keys set for this listener only: from the name without prefix to the full name.
    own: BTreeMap<String, String>,
    pub(super) problems: Vec<ConfigError>,
    pub(super) warnings: Warnings,
}

impl<'a> Keys<'a> {
    pub(super) fn of(merged: &Properties, listener: &'a str) -> Keys<'a> {
        let is_for_security = |key: &str| SUBJECTS.iter().any(|subject| key.starts_with(subject));
        let mut texts: Properties = merged.iter().filter(|(key, _)| is_for_security(key)).collect();
        let mut own = BTreeMap::new();
        for (key, text) in merged.iter() {
            if let Some((name, base)) = listener_key(key)
                && name.eq_ignore_ascii_case(listener)
            {
                texts.set(base, text);
                own.insert(base.to_owned(), key.to_owned());
            }
        }
        // Values that are invalid by themselves have already been reported.
        let (values, _) = Values::parse(&texts);
        Keys { listener, values, texts, own, problems: Vec::new(), warnings: Warnings::new() }
    }

    /// Returns the full name under which a key is set.
    pub(super) fn name(&self, base: &str) -> String {
        self.own.get(base).cloned().unwrap_or_else(|| base.to_owned())
    }

    /// Returns whether a key is set for this listener specifically.
    pub(super) fn is_own(&self, base: &str) -> bool {
        self.own.contains_key(base)
    }

    /// Looks up a key that is set for one SASL mechanism of this listener. Returns its name without the listener
    /// prefix, and its value.
    pub(super) fn of_mechanism(&self, mechanism: &str, bare: &str) -> Option<(&str, &str)> {
        let is_requested = |base: &str| {
            mechanism_key(base).is_some_and(|(name, key)| name.eq_ignore_ascii_case(mechanism) && key == bare)
        };
        let base = self.own.keys().map(String::as_str).find(|base| is_requested(base))?;
        Some((base, self.texts.get(base)?))
    }

    /// Lets the keys with this prefix that are set for one mechanism override those of the listener.
    pub(super) fn prefer_keys_of(&mut self, mechanism: &str, prefix: &str) {
        for (base, full) in self.own.clone() {
            if let Some((name, key)) = mechanism_key(&base)
                && name.eq_ignore_ascii_case(mechanism)
                && key.starts_with(prefix)
            {
                let text = self.texts.get(&base).unwrap_or_default().to_owned();
                self.texts.set(key, text);
                self.own.insert(key.to_owned(), full);
            }
        }
        self.values = Values::parse(&self.texts).0;
    }

    /// Returns a string or password. An empty one counts as unset, as in Kafka.
    pub(super) fn text(&self, base: &str) -> Option<Secret> {
        let text = match self.values.get(base) {
            Value::Text(text) => Secret::new(text),
            Value::Secret(secret) => secret,
            _ => return None,
        };
        (!text.reveal().is_empty()).then_some(text)
    }

    pub(super) fn shown(&self, base: &str) -> String {
        self.text(base).map(|text| text.reveal().to_owned()).unwrap_or_default()
    }

    /// Reports a problem with a key. The message continues a sentence that begins with the key's name.
    pub(super) fn refuse(&mut self, base: &str, message: &str) {
        let name = self.name(base);
        let problem = ConfigError::new(name.clone(), format!("{name} {message}"));
        if !self.problems.contains(&problem) {
            self.problems.push(problem);
        }
    }

    /// Adds a warning about a key.
    pub(super) fn warn(&mut self, base: &str, message: impl Into<String>) {
        self.warnings.push(Warning::new(self.name(base), message));
    }
}
