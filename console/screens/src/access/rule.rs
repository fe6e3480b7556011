//! An access rule as the page shows it and sends it, and as a command.

use std::net::IpAddr;

use ottla_advice::access::{Question, pattern_text, rule_text, user_text};
use ottla_client::authorization::host::{ALL_HOSTS, Range};
use ottla_client::authorization::resource::CLUSTER_NAME;
use ottla_client::authorization::{Operation, Pattern, PatternType, Permission, Resource, ResourceType, Rule};
use ottla_console_cluster::{Problem, command};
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
    form: RuleForm,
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

/// Each kind with Kafka's type, and its option of `ottla acls`.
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
    /// Returns a form with what a question has named.
    pub(super) fn granting(question: &Question) -> RuleForm {
        let resource = question.resource.as_ref();
        RuleForm {
            principal: question.principal.as_deref().map(user_text).unwrap_or_default().to_owned(),
            is_denial: false,
            operations: vec![format!("{:?}", question.operation.unwrap_or(Operation::Describe))],
            kind: resource.map_or(ResourceKind::Topic, |pattern| kind_of(pattern.resource_type).0),
            name: resource.map(|pattern| pattern.name.clone()).unwrap_or_default(),
            is_prefix: false,
            host: String::new(),
        }
    }

    /// Returns the rules exactly as they are written. An existing rule may be one that [`RuleForm::new_rules`] refuses.
    pub(super) fn existing_rules(&self) -> Result<Vec<Rule>, Problem> {
        let (_, resource_type, _) = KINDS.into_iter().find(|(kind, ..)| *kind == self.kind).unwrap_or(KINDS[0]);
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
        let (typed, host) = (self.principal.trim(), Some(self.host.trim()).filter(|host| !host.is_empty()));
        let principal = match typed {
            "" | "User:" => return Err(Problem::invalid("principal", "must name a user", typed, "Type a name, or *.")),
            "everyone" => "User:*".to_owned(),
            _ if typed.starts_with("User:") => typed.to_owned(),
            _ => format!("User:{typed}"),
        };
        let host = host.unwrap_or(ALL_HOSTS);
        if host != ALL_HOSTS && host.parse::<IpAddr>().is_err() && Range::parse(host).is_err() {
            let remedy = "Brokers know clients only by their address. Leave it empty for all.";
            return Err(Problem::invalid("host", "must be an IP address or a range", host, remedy));
        }
        let is_cluster = self.kind == ResourceKind::Cluster;
        let (name, is_prefix) =
            (if is_cluster { CLUSTER_NAME } else { self.name.trim() }, self.is_prefix && !is_cluster);
        if name.is_empty() || (name.contains('*') && (is_prefix || name != "*") && self.kind == ResourceKind::Topic) {
            let remedy = "For all names, type * alone. For a prefix, leave out the star.";
            return Err(Problem::invalid("name", "must be a name, a prefix or *", name, remedy));
        }
        let form = RuleForm { principal, host: host.to_owned(), name: name.to_owned(), is_prefix, ..self.clone() };
        let rules = form.existing_rules()?;
        let fits = |rule: &Rule| {
            let supported = Resource::new(rule.pattern.resource_type, name).map(Resource::operations);
            rule.operation == Operation::All || supported.is_some_and(|all| all.contains(&rule.operation))
        };
        if rules.is_empty() || !rules.iter().all(fits) {
            let rule = "must be one or more that this kind of resource has";
            return Err(Problem::invalid("operations", rule, &self.operations.join(", "), "Choose from the list."));
        }
        Ok(rules)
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
        assert_eq!(&*check(json!({"name": "orders*"})).unwrap_err(), "name");
        assert_eq!(&*check(json!({"host": "localhost"})).unwrap_err(), "host");
        assert_eq!(&*check(json!({"kind": "group", "operations": ["Write"]})).unwrap_err(), "operations");
    }
}
