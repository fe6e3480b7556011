//! Which subject a request means, and which configuration and mode apply to it.
//!
//! A scope is a subject, a context such as `:.team:`, or empty for the default context. A subject inherits from its
//! context, each context from `:.__GLOBAL:`, and that from the process's settings.

use std::sync::Arc;

use ottla_schema_log::subject::{self, DEFAULT_CONTEXT, GLOBAL_CONTEXT};
use ottla_schema_log::{Config, Mode, Schema, Version};

use crate::decide::Exchange;
use crate::response::{Code, Failure, excerpt};

/// The prefix that stands for all contexts in a search.
pub(crate) const ALL_CONTEXTS: &str = ":*:";

/// A version in the state, with its number.
pub(crate) type Numbered<'a> = (i32, &'a Version<Arc<Schema>>);

impl<'a> Exchange<'a> {
    /// Returns a name from the request in the log's spelling, and in the context of the path unless it has its own.
    pub(crate) fn qualify(&self, name: &str) -> String {
        match &self.call.context {
            Some(context) if !name.starts_with(":.") => subject::qualify(context, name),
            _ => {
                let (context, name) = subject::split(name);
                subject::qualify(context, name)
            }
        }
    }

    /// Returns the scope in the path. Aliases do not apply, so that an alias itself can be configured.
    pub(crate) fn scope(&self) -> String {
        self.qualify(self.call.parameter("subject").unwrap_or_default())
    }

    /// Returns the subject in the path, or the subject for which it is an alias.
    pub(crate) fn subject(&self) -> String {
        self.follow_alias(self.scope())
    }

    /// Follows one alias. The alias of an alias is not followed.
    pub(crate) fn follow_alias(&self, name: String) -> String {
        let config = self.state.configs().get(&name).filter(|_| !subject::split(&name).1.is_empty());
        match config.and_then(|config| config.alias.as_deref()) {
            Some(alias) if !alias.is_empty() => subject::resolve(&name, alias),
            _ => name,
        }
    }

    /// Returns the subjects in which a read looks: the subject itself and, if it is in the default context, its namesakes
    /// in the other contexts. Clients that do not know contexts can then read schemas that were copied into one.
    pub(crate) fn namesakes(&self, name: &str) -> impl Iterator<Item = String> {
        let is_plain = subject::context(name) == DEFAULT_CONTEXT;
        let others = self.index.contexts().take_while(move |_| is_plain).filter(|&context| context != DEFAULT_CONTEXT);
        std::iter::once(name.to_owned()).chain(others.map(move |context| subject::qualify(context, name)))
    }

    /// Returns the versions of a subject in ascending order, with or without the soft-deleted ones.
    pub(crate) fn versions(
        &self,
        subject: &str,
        deleted: bool,
    ) -> impl DoubleEndedIterator<Item = Numbered<'a>> + use<'a> {
        self.index.versions(subject).filter(move |(_, version)| deleted || !version.deleted)
    }

    /// Returns a version, or for `None` the latest version that is not deleted.
    pub(crate) fn version(&self, subject: &str, number: Option<i32>, deleted: bool) -> Option<Numbered<'a>> {
        match number {
            Some(number) => {
                Some((number, self.index.version(subject, number).filter(|found| deleted || !found.deleted)?))
            }
            None => self.versions(subject, false).next_back(),
        }
    }

    /// Returns the failure for something that a subject lacks, which is another if there is no such subject.
    pub(crate) fn missing(&self, subject: &str, deleted: bool, failure: Failure) -> Failure {
        if self.versions(subject, deleted).next().is_some() { failure } else { Failure::no_subject(subject) }
    }

    /// Returns the configuration that applies to a scope. The level is always set.
    ///
    /// Each simple field is inherited on its own. Defaults and overrides come from the nearest configuration alone, as in
    /// Confluent's registry, because they are part of the GUIDs of new versions.
    pub(crate) fn config(&self, scope: &str) -> Config {
        let mut configs = ancestry(scope).into_iter().filter_map(|scope| self.state.configs().get(&scope));
        let mut config = configs.next().cloned().unwrap_or_default();
        for parent in configs {
            config.normalize = config.normalize.or(parent.normalize);
            config.validate_fields = config.validate_fields.or(parent.validate_fields);
            config.validate_new_schemas = config.validate_new_schemas.or(parent.validate_new_schemas);
            config.validate_rules = config.validate_rules.or(parent.validate_rules);
            config.compatibility_level = config.compatibility_level.or(parent.compatibility_level);
            config.compatibility_policy = config.compatibility_policy.or(parent.compatibility_policy);
            config.compatibility_group = config.compatibility_group.or_else(|| parent.compatibility_group.clone());
        }
        config.compatibility_level.get_or_insert(self.settings.level);
        config
    }

    /// Returns the mode that applies to a scope: the nearest one, unless one is `READONLY_OVERRIDE`.
    pub(crate) fn mode(&self, scope: &str) -> Mode {
        let modes: Vec<Mode> =
            ancestry(scope).iter().filter_map(|scope| self.state.modes().get(scope)).copied().collect();
        if modes.contains(&Mode::ReadOnlyOverride) {
            Mode::ReadOnlyOverride
        } else {
            modes.first().copied().unwrap_or_default()
        }
    }

    pub(crate) fn check_writable(&self, scope: &str) -> Result<(), Failure> {
        match self.mode(scope) {
            Mode::ReadOnly | Mode::ReadOnlyOverride => {
                let message = format!("{} is in read-only mode; set the mode to READWRITE first", describe(scope));
                Err(Code::NotPermitted.because(message))
            }
            Mode::ReadWrite | Mode::Import | Mode::Forward => Ok(()),
        }
    }
}

/// Returns whether a scope is a context, not a subject.
pub(crate) fn is_context(scope: &str) -> bool {
    subject::split(scope).1.is_empty()
}

/// Names a scope at the start of a message.
fn describe(scope: &str) -> String {
    match subject::split(scope) {
        (context, "") => format!("Context {context}"),
        _ => format!("Subject {scope}"),
    }
}

/// Checks the name of a scope that is about to be written.
pub(crate) fn check_scope(scope: &str) -> Result<(), Failure> {
    let (context, name) = subject::split(scope);
    if scope.chars().any(char::is_control) {
        return Err(invalid_subject(scope, "must not contain control characters"));
    }
    let is_reserved = ["__GLOBAL", "__EMPTY"].contains(&name) || (context == GLOBAL_CONTEXT && !name.is_empty());
    if is_reserved || name.starts_with(ALL_CONTEXTS) || name.starts_with(":.") {
        return Err(invalid_subject(scope, "must not be a reserved name"));
    }
    Ok(())
}

/// Checks the name of a subject that is about to get a version.
pub(crate) fn check_subject(subject: &str) -> Result<(), Failure> {
    if is_context(subject) {
        Err(invalid_subject(subject, "must have a name after its context"))
    } else {
        check_scope(subject)
    }
}

fn invalid_subject(subject: &str, rule: &str) -> Failure {
    Code::InvalidSubject.because(format!("subject: {rule}; got {:?}", excerpt(subject)))
}

/// Returns a scope followed by the scopes from which it inherits. A scope may be repeated.
fn ancestry(scope: &str) -> [String; 3] {
    [scope.to_owned(), subject::qualify(subject::context(scope), ""), subject::qualify(GLOBAL_CONTEXT, "")]
}
