//! An access rule as the page shows it and sends it, and as a command.

use std::net::IpAddr;

use ottla_advice::access::{pattern_text, read_principal, rule_text, user_text};
use ottla_client::authorization::host::{ALL_HOSTS, Range};
use ottla_client::authorization::resource::CLUSTER_NAME;
use ottla_client::authorization::rule::{ALL_NAMES, EVERYONE};
use ottla_client::authorization::{Operation, Pattern, PatternType, Permission, Resource, ResourceType, Rule};
use ottla_console_cluster::{Problem, command};
use ottla_vocabulary::TopicName;
use serde::{Deserialize, Serialize};
use ts_rs::TS;

use super::option;

/// Rules that differ only in their operation.
#[derive(Clone, Debug, Serialize, Deserialize, TS)]
#[serde(rename_all = "camelCase")]
pub(super) struct RuleForm {
    /// A principal, or a user's name.
    principal: String,
    is_denial: bool,
    operations: Vec<String>,
    kind: ResourceKind,
    /// The name, the prefix, or `*`.
    name: String,
    is_prefix: bool,
    /// An address, a range, or `*`. Empty means `*`.
    host: String,
}

/// A rule in a table.
#[derive(Debug, Serialize, TS)]
pub(super) struct RuleRow {
    /// The whole rule in words.
    text: String,
    user: String,
    resources: String,
    pub(super) form: RuleForm,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
#[serde(rename_all = "kebab-case")]
enum ResourceKind {
    Topic,
    Group,
    Cluster,
    TransactionalId,
    DelegationToken,
    User,
}

/// Each kind, in the same order, with Kafka's type, and its option of `ottla acls`.
const KINDS: [(ResourceKind, ResourceType, &str); 6] = [
    (ResourceKind::Topic, ResourceType::Topic, "topic"),
    (ResourceKind::Group, ResourceType::Group, "group"),
    (ResourceKind::Cluster, ResourceType::Cluster, "whole-cluster"),
    (ResourceKind::TransactionalId, ResourceType::TransactionalId, "transactional-id"),
    (ResourceKind::DelegationToken, ResourceType::DelegationToken, "delegation-token"),
    (ResourceKind::User, ResourceType::User, "user-principal"),
];

fn kind_of(wanted: ResourceType) -> (ResourceKind, ResourceType, &'static str) {
    KINDS.into_iter().find(|(_, kind, _)| *kind == wanted).unwrap_or(KINDS[0])
}

impl RuleForm {
    /// Returns the rules exactly as they are written. An existing rule may be one that [`RuleForm::new_rules`] refuses.
    pub(super) fn existing_rules(&self) -> Result<Vec<Rule>, Problem> {
        let resource_type = KINDS[self.kind as usize].1;
        let pattern_type = if self.is_prefix { PatternType::Prefixed } else { PatternType::Literal };
        let rule = |name: &String| {
            let unknown =
                || Problem::invalid("operations", "must be Kafka's operations", name, "Choose from the list.");
            Ok(Rule {
                pattern: Pattern { resource_type, pattern_type, name: self.name.clone() },
                principal: self.principal.clone(),
                host: self.host.clone(),
                operation: Operation::named(name).ok_or_else(unknown)?,
                permission: if self.is_denial { Permission::Deny } else { Permission::Allow },
            })
        };
        self.operations.iter().map(rule).collect()
    }

    /// Completes what was typed, and refuses rules that could never match.
    pub(super) fn new_rules(&self) -> Result<Vec<Rule>, Problem> {
        let (kind, typed) = (KINDS[self.kind as usize].1, self.name.trim());
        let name = match kind {
            ResourceType::Cluster => CLUSTER_NAME.to_owned(),
            _ if typed == ALL_NAMES && !self.is_prefix => ALL_NAMES.to_owned(),
            // Brokers compare this resource with the whole principal.
            ResourceType::User => check_principal("name", typed)?.replace(EVERYONE, ALL_NAMES),
            _ => check_name("name", kind, typed)?.to_owned(),
        };
        let (principal, host) = (check_principal("principal", &self.principal)?, read_host(self.host.trim())?);
        let is_prefix = self.is_prefix && kind != ResourceType::Cluster && name != ALL_NAMES;
        let form = RuleForm { principal, host, name, is_prefix, ..self.clone() };
        let rules = form.existing_rules()?;
        let fits = |rule: &Rule| {
            let supported = Resource::new(kind, typed).map(Resource::operations);
            rule.operation == Operation::All || supported.is_some_and(|all| all.contains(&rule.operation))
        };
        if rules.is_empty() || !rules.iter().all(fits) {
            let rule = "must be one or more that this kind of resource has";
            return Err(Problem::invalid("operations", rule, &self.operations.join(", "), "Choose from the list."));
        }
        Ok(rules)
    }
}

/// Reads the principal of a new rule or quota. It refuses lists and patterns, which brokers would take as one name.
pub(super) fn check_principal(field: &str, typed: &str) -> Result<String, Problem> {
    let principal = read_principal(typed);
    // Brokers write a certificate's subject with commas, but without spaces after them.
    let is_subject = principal.contains('=') && !principal.replace("\\,", "").contains(", ");
    if principal.ends_with(':') || (principal.contains(['*', ',']) && !is_subject && principal != EVERYONE) {
        let remedy = "Type one whole name. Write a certificate's subject like CN=shop,O=example.";
        return Err(Problem::invalid(field, "must name one user", typed, remedy));
    }
    Ok(principal)
}

/// Refuses a name that no topic can have, and lists and patterns for all kinds of resources.
pub(super) fn check_name<'a>(field: &str, kind: ResourceType, name: &'a str) -> Result<&'a str, Problem> {
    if name.is_empty() || name.contains(['*', ',']) {
        let remedy = "Type one name. A rule can also match a prefix, without a star, or all names with * alone.";
        return Err(Problem::invalid(field, "must be one name, without * or commas", name, remedy));
    }
    if kind == ResourceType::Topic && TopicName::new(name).is_err() {
        return Err(Problem::invalid(field, "must be a topic's name", name, "Use letters, digits, ., _ and -."));
    }
    Ok(name)
}

/// Writes an address as Apache Kafka does, which compares it as text.
fn read_host(host: &str) -> Result<String, Problem> {
    match host.parse().map(|address: IpAddr| address.to_canonical()) {
        _ if ["", ALL_HOSTS, "any address"].contains(&host) => Ok(ALL_HOSTS.to_owned()),
        Ok(IpAddr::V4(one)) if !one.is_unspecified() => Ok(one.to_string()),
        Ok(IpAddr::V6(one)) if !one.is_unspecified() => Ok(one.segments().map(|part| format!("{part:x}")).join(":")),
        _ if Range::parse(host).is_ok() => Ok(host.to_owned()),
        _ => {
            let remedy = "Brokers know clients only by their address. Leave it empty for all.";
            Err(Problem::invalid("host", "must be a client's IP address or a range", host, remedy))
        }
    }
}

impl From<&Rule> for RuleRow {
    fn from(rule: &Rule) -> RuleRow {
        let form = RuleForm {
            principal: rule.principal.clone(),
            is_denial: rule.permission == Permission::Deny,
            operations: vec![format!("{:?}", rule.operation)],
            kind: kind_of(rule.pattern.resource_type).0,
            name: rule.pattern.name.clone(),
            is_prefix: rule.pattern.pattern_type == PatternType::Prefixed,
            host: rule.host.clone(),
        };
        let user = user_text(&rule.principal).to_owned();
        RuleRow { text: rule_text(rule), user, resources: pattern_text(&rule.pattern), form }
    }
}

/// Returns the commands that add or remove rules: one for those that differ only in their operation.
pub(super) fn commands(verb: &str, rules: &[Rule]) -> Vec<String> {
    let are_alike = |one: &Rule, other: &Rule| Rule { operation: other.operation, ..one.clone() } == *other;
    let line = |alike: &[Rule]| {
        let Rule { pattern, principal, host, permission, .. } = &alike[0];
        let mut words = ["ottla", "acls", verb].map(str::to_owned).to_vec();
        words.extend(option(
            if *permission == Permission::Deny { "deny-principal" } else { "allow-principal" },
            principal,
        ));
        words.extend(alike.iter().flat_map(|rule| option("operation", &format!("{:?}", rule.operation))));
        words.extend(match kind_of(pattern.resource_type) {
            (ResourceKind::Cluster, _, name) => vec![format!("--{name}")],
            (.., name) => option(name, &pattern.name),
        });
        if pattern.pattern_type == PatternType::Prefixed {
            words.extend(option("resource-pattern-type", "prefixed"));
        }
        if host != ALL_HOSTS {
            words.extend(option("host", host));
        }
        command(words)
    };
    rules.chunk_by(are_alike).map(line).collect()
}

#[cfg(test)]
pub(super) fn typed(fields: &serde_json::Value) -> Result<Vec<Rule>, Problem> {
    let mut form = serde_json::json!({"principal": "ada", "isDenial": false, "operations": ["Read"], "kind": "topic",
        "name": "orders", "isPrefix": false, "host": ""});
    form.as_object_mut().unwrap().extend(fields.as_object().unwrap().clone());
    serde_json::from_value::<RuleForm>(form).unwrap().new_rules()
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn a_form_becomes_a_command_or_names_its_wrong_field() {
        let check =
            |fields| typed(&fields).map(|rules| commands("add", &rules).join("\n")).map_err(|one| one.field.unwrap());
        assert_eq!(
            check(json!({"operations": ["Read", "Write"], "isPrefix": true, "host": "10.0.0.0/8"})).unwrap(),
            "ottla acls add --allow-principal User:ada --operation Read --operation Write --topic orders \
             --resource-pattern-type prefixed --host 10.0.0.0/8"
        );
        assert_eq!(
            check(json!({"principal": "*", "isDenial": true, "operations": ["Alter"], "kind": "cluster"})).unwrap(),
            "ottla acls add --deny-principal 'User:*' --operation Alter --whole-cluster"
        );
        for (fields, part) in [
            (json!({"principal": "user: ivan"}), "principal User:ivan "),
            (json!({"principal": "CN=*.shop,O=a"}), "'User:CN=*.shop,O=a'"),
            (json!({"principal": "system:shop"}), "User:system:shop"),
            (json!({"host": "::1"}), "--host 0:0:0:0:0:0:0:1"),
            (json!({"kind": "user", "name": "ivan", "operations": ["CreateTokens"]}), "--user-principal User:ivan"),
        ] {
            assert!(check(fields.clone()).unwrap().contains(part), "{fields}");
        }
        for (field, kind, values) in [
            ("name", "topic", &["orders*", "orders, payments", "my orders", ""][..]),
            ("name", "group", &["bill*", "billing,audit"]),
            ("host", "topic", &["localhost", "0.0.0.0", "10.0.0.*"]),
            ("principal", "topic", &["", "user:", "iv*", "ada, ivan", "CN=a, O=b"]),
        ] {
            for value in values {
                assert_eq!(&*check(json!({"kind": kind, field: value})).unwrap_err(), field, "{value}");
            }
        }
        assert_eq!(&*check(json!({"kind": "group", "operations": ["Write"]})).unwrap_err(), "operations");
    }
}
