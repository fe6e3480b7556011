//! The authorizer's class, and the settings of Kafka's StandardAuthorizer. They are not in Kafka's table of keys,
//! because the class reads them itself.
//!
//! Changing them needs a restart: a dynamic setting that makes somebody a super user would bypass every rule.

use std::collections::BTreeSet;

use ottla_vocabulary::Principal;

use super::policy::{self, PolicyConfig};
use crate::error::{ConfigError, Warning, Warnings};
use crate::properties::Properties;
use crate::values::Values;

/// The key that names the authorizer.
pub const CLASS: &str = "authorizer.class.name";
const SUPER_USERS: &str = "super.users";
const ALLOW_EVERYONE: &str = "allow.everyone.if.no.acl.found";

/// The class that decides by ACLs.
pub const STANDARD: &str = "org.apache.kafka.metadata.authorizer.StandardAuthorizer";
/// Its predecessors, which kept their rules in ZooKeeper.
const REMOVED: [&str; 2] = ["kafka.security.authorizer.AclAuthorizer", "kafka.security.auth.SimpleAclAuthorizer"];

/// The authorizer's settings: name, allowed values, default, documentation.
pub const KEYS: &[(&str, &str, &str, &str)] = &[
    (ALLOW_EVERYONE, "true, false", "false", "Whether a resource without any ACL is open to everyone."),
    (
        SUPER_USERS,
        "`User:name` entries, separated by semicolons",
        "empty",
        "The principals that may do everything, regardless of ACLs. It must include the nodes, or no controller can be elected.",
    ),
];

/// Returns whether this is one of the authorizer's settings.
pub fn is_known(name: &str) -> bool {
    KEYS.iter().any(|(key, ..)| *key == name) || policy::is_known(name)
}

/// How requests are authorized.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct AuthorizationConfig {
    /// `super.users`: the principals that may do everything.
    pub super_users: BTreeSet<Principal>,
    /// `allow.everyone.if.no.acl.found`: whether resources without any ACL are open to everyone.
    pub allows_unmentioned: bool,
    /// The service that decides in place of ACLs, or before them.
    pub policy: Option<PolicyConfig>,
}

impl AuthorizationConfig {
    /// Returns whether the cluster's ACLs have any effect.
    pub fn uses_acls(&self) -> bool {
        self.policy.as_ref().is_none_or(PolicyConfig::uses_acls)
    }
}

/// Reads the authorizer's settings. Returns `None` if no authorizer is configured, which allows everything.
pub(super) fn read(
    values: &Values,
    properties: &Properties,
    problems: &mut Vec<ConfigError>,
    warnings: &mut Warnings,
) -> Option<AuthorizationConfig> {
    let class = values.text(CLASS).unwrap_or_default();
    let policy = policy::read(&class, properties, problems, warnings);
    if class.is_empty() {
        let unused = KEYS.iter().filter(|(name, ..)| properties.contains(name));
        warnings.extend(unused.map(|(name, ..)| Warning::new(*name, format!("has no effect without {CLASS}"))));
        return None;
    }
    if class != STANDARD && policy.is_none() {
        let why = if REMOVED.contains(&class.as_str()) {
            "it was removed in Kafka 4.0 with ZooKeeper"
        } else {
            "Class cannot be found"
        };
        let message = format!("Invalid value {class} for configuration {CLASS}: {why}");
        problems.push(ConfigError {
            allowed: Some([STANDARD, policy::OPA, policy::KEYCLOAK].join(", ")),
            ..ConfigError::new(CLASS, message)
        });
    }
    let allows_unmentioned = match properties.get(ALLOW_EVERYONE).map(str::trim) {
        Some(text) if text.eq_ignore_ascii_case("true") => true,
        Some(text) if !text.eq_ignore_ascii_case("false") => {
            let message = format!(
                "Invalid value {text} for configuration {ALLOW_EVERYONE}: Expected value to be either true or false"
            );
            problems.push(ConfigError::new(ALLOW_EVERYONE, message));
            false
        }
        _ => false,
    };
    let mut super_users = BTreeSet::new();
    for entry in properties.get(SUPER_USERS).unwrap_or_default().split(';').map(str::trim) {
        match entry.split_once(':') {
            Some((kind, name)) => drop(super_users.insert(Principal::new(kind, name))),
            None if entry.is_empty() => {}
            None => {
                let why = "expected a string in format principalType:principalName";
                let message = format!("Invalid value {entry} for configuration {SUPER_USERS}: {why}");
                let allowed = Some("User:name entries, separated by semicolons".to_owned());
                problems.push(ConfigError { allowed, ..ConfigError::new(SUPER_USERS, message) });
            }
        }
    }
    Some(AuthorizationConfig { super_users, allows_unmentioned, policy })
}
