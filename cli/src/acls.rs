//! `ottla acls`: lists, adds and removes access rules. The options are those of Kafka's script.

use std::path::Path;

use anyhow::{Context, Result, bail, ensure};
use clap::{ArgGroup, Args, Subcommand, ValueEnum};
use ottla_advice::access::rule_text;
use ottla_client::Admin;
use ottla_client::admin::acls::{ALL, exactly};
use ottla_client::authorization::resource::CLUSTER_NAME;
use ottla_client::authorization::{Filter, Operation, Pattern, PatternType, Permission, ResourceType, Rule};
use serde_json::{Value, json};

use crate::help::Examples;
use crate::output::{Output, Table};
use crate::owners;

pub(crate) const EXAMPLES: Examples = &[
    (
        "Let a user read all topics with a prefix",
        "ottla acls add --allow-principal User:bob --operation Read --topic orders- --resource-pattern-type prefixed",
    ),
    ("Let a user see the cluster", "ottla acls add --allow-principal User:bob --operation Describe --whole-cluster"),
    ("Remove that rule", "ottla acls remove --allow-principal User:bob --operation Describe --whole-cluster"),
    ("Show the rules of a user", "ottla acls list --principal User:bob"),
];

const COLUMNS: &str = "principal permission operation resource-type pattern-type name host";

/// The subcommands of `ottla acls`.
#[derive(Debug, Subcommand)]
pub(crate) enum Action {
    /// List the rules (the default).
    #[command(alias = "ls")]
    List(List),
    /// Add a rule for each resource and operation.
    #[command(alias = "create")]
    Add(Rules),
    /// Remove exactly these rules.
    #[command(aliases = ["delete", "rm"])]
    Remove(Rules),
}

/// Options of `ottla acls list`.
#[derive(Debug, Default, Args)]
pub(crate) struct List {
    /// Only the rules that name this principal, such as `User:alice`.
    #[arg(long)]
    principal: Option<String>,
    /// Only the rules that apply to this topic, by its name, a prefix or `*`.
    #[arg(long, value_name = "NAME")]
    topic: Option<String>,
    /// Only the rules that apply to this group.
    #[arg(long, value_name = "ID", conflicts_with = "topic")]
    group: Option<String>,
}

/// Rules that differ only in their resource and operation.
#[derive(Debug, Args)]
#[command(group(ArgGroup::new("who").required(true)), group(ArgGroup::new("what").required(true).multiple(true)))]
pub(crate) struct Rules {
    /// The principal that is allowed, such as `User:alice` or `User:*`.
    #[arg(long, group = "who", value_name = "PRINCIPAL")]
    allow_principal: Option<String>,
    /// The principal that is denied.
    #[arg(long, group = "who", value_name = "PRINCIPAL")]
    deny_principal: Option<String>,
    /// The address or the range of addresses that the principal connects from.
    #[arg(long, aliases = ["allow-host", "deny-host"], default_value = "*")]
    host: String,
    /// An operation, such as Read, Write or All. May be repeated.
    #[arg(long, required_unless_present_any = ["producer", "consumer"], value_delimiter = ',', value_parser = operation)]
    #[arg(conflicts_with_all = ["producer", "consumer"])]
    operation: Vec<Operation>,
    /// The operations of a producer: Write, Describe and Create on the topic, and Write and Describe on a transactional id.
    #[arg(long, requires = "topic")]
    producer: bool,
    /// The operations of a consumer: Read and Describe on the topic, and Read on the group.
    #[arg(long, requires = "topic", requires = "group")]
    consumer: bool,
    /// A topic, or `*` for all.
    #[arg(long, group = "what", value_name = "NAME")]
    topic: Option<String>,
    /// A group, or `*` for all.
    #[arg(long, group = "what", value_name = "ID")]
    group: Option<String>,
    /// A transactional id, or `*` for all.
    #[arg(long, group = "what", value_name = "ID")]
    transactional_id: Option<String>,
    /// A delegation token, or `*` for all.
    #[arg(long, group = "what", value_name = "ID")]
    delegation_token: Option<String>,
    /// A user, for the operations on its tokens.
    #[arg(long, group = "what", value_name = "PRINCIPAL")]
    user_principal: Option<String>,
    /// The cluster as a whole. The option `--cluster` chooses among local clusters.
    #[arg(long, group = "what")]
    whole_cluster: bool,
    /// How the name is matched.
    #[arg(long, value_enum, ignore_case = true, value_name = "TYPE", default_value_t = Matching::Literal)]
    resource_pattern_type: Matching,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
enum Matching {
    Literal,
    Prefixed,
}

/// Runs a subcommand.
pub(crate) async fn run(state: &Path, admin: &mut Admin, action: Option<Action>, output: Output) -> Result<()> {
    let (rules, results, done) = match action.unwrap_or(Action::List(List::default())) {
        Action::List(List { principal, topic, group }) => {
            let mut filter = Filter { principal, ..ALL };
            let named = topic.map(|name| (ResourceType::Topic, name)).or(group.map(|id| (ResourceType::Group, id)));
            if let Some((resource_type, name)) = named {
                filter = Filter { resource_type, name: Some(name), pattern_type: PatternType::Match, ..filter };
            }
            let mut rules = admin.acls(&filter).await?;
            rules.sort_by(|one, other| (&one.principal, one).cmp(&(&other.principal, other)));
            output.table(&Table::new(COLUMNS, rules.iter().map(row)), "there are no such rules");
            return Ok(());
        }
        Action::Add(rules) => {
            rules.refuse_lists()?;
            let rules = rules.each()?;
            let results = admin.create_acls(&rules).await?;
            (rules, results, "added")
        }
        Action::Remove(rules) => {
            let rules = rules.each()?;
            for rule in &rules {
                let found = admin.acls(&exactly(rule)).await?;
                found.first().with_context(|| format!("there is no such rule: {}", rule_text(rule)))?;
            }
            let results = admin.delete_acls(&rules.iter().map(exactly).collect::<Vec<_>>()).await?;
            (rules, results, "removed")
        }
    };
    for (rule, result) in rules.iter().zip(results) {
        let text = rule_text(rule);
        result.with_context(|| format!("the rule was not {done}: {text}"))?;
        output.done(&format!("{done} the rule: {text}"), &json!({done: text}));
    }
    if let Some(rule) = rules.first() {
        owners::note_user(state, admin, &rule.principal).await;
    }
    Ok(())
}

impl Rules {
    /// Refuses rpk's lists with commas. As one name they would match nothing, and a rule that denies would deny nothing.
    fn refuse_lists(&self) -> Result<()> {
        let principal = self.allow_principal.as_ref().or(self.deny_principal.as_ref());
        // The name in a certificate has commas of its own.
        let lists = [
            ("the principal", principal, ",User:"),
            ("--topic", self.topic.as_ref(), ","),
            ("--host", Some(&self.host), ","),
        ];
        for (option, value, separator) in lists {
            if let Some(value) = value.filter(|value| value.contains(separator)) {
                bail!("{option} must be one name, and is {value:?}; run the command once for each");
            }
        }
        Ok(())
    }

    fn each(self) -> Result<Vec<Rule>> {
        let named = [
            (ResourceType::Topic, self.topic),
            (ResourceType::Group, self.group),
            (ResourceType::TransactionalId, self.transactional_id),
            (ResourceType::DelegationToken, self.delegation_token),
            (ResourceType::User, self.user_principal),
            (ResourceType::Cluster, self.whole_cluster.then(|| CLUSTER_NAME.to_owned())),
        ];
        let is_prefix = self.resource_pattern_type == Matching::Prefixed;
        let pattern_type = if is_prefix { PatternType::Prefixed } else { PatternType::Literal };
        let permission = if self.allow_principal.is_some() { Permission::Allow } else { Permission::Deny };
        let principal = self.allow_principal.or(self.deny_principal).expect("one principal is required");
        let mut rules = Vec::new();
        for (resource_type, name) in named.into_iter().filter_map(|(kind, name)| Some((kind, name?))) {
            let mut operations = self.operation.clone();
            operations.extend(of_roles(resource_type, self.producer, self.consumer));
            ensure!(
                !operations.is_empty(),
                "--producer and --consumer have no operation on a {resource_type:?}; use --operation"
            );
            let pattern = Pattern { resource_type, pattern_type, name };
            let (principal, host) = (principal.clone(), self.host.clone());
            let rule = Rule { pattern, principal, host, operation: Operation::All, permission };
            rules.extend(operations.into_iter().map(|operation| Rule { operation, ..rule.clone() }));
        }
        Ok(rules)
    }
}

/// Returns the operations that `--producer` and `--consumer` stand for in Kafka's script.
pub(crate) fn of_roles(resource_type: ResourceType, is_producer: bool, is_consumer: bool) -> Vec<Operation> {
    use Operation::{Create, Describe, Read, Write};
    match (resource_type, is_producer, is_consumer) {
        (ResourceType::Topic, true, true) => vec![Read, Write, Describe, Create],
        (ResourceType::Topic, true, false) => vec![Write, Describe, Create],
        (ResourceType::Topic, false, true) => vec![Read, Describe],
        (ResourceType::TransactionalId, true, _) => vec![Write, Describe],
        (ResourceType::Group, _, true) => vec![Read],
        _ => Vec::new(),
    }
}

/// Parses the name of an operation.
pub(crate) fn operation(name: &str) -> Result<Operation, &'static str> {
    let operation = Operation::named(&name.replace(['_', '-'], ""));
    operation.ok_or("must be an operation, such as Read, Write, Describe, AlterConfigs or All")
}

fn row(Rule { pattern, principal, host, operation, permission }: &Rule) -> Value {
    let Pattern { resource_type, pattern_type, name } = pattern;
    let [permission, operation] = [format!("{permission:?}"), format!("{operation:?}")];
    json!([principal, permission, operation, format!("{resource_type:?}"), format!("{pattern_type:?}"), name, host])
}
