//! `kafka-acls`.

use std::collections::{BTreeMap, BTreeSet};

use anyhow::{Context, Result, ensure};
use clap::{ArgGroup, Args};
use ottla_client::Admin;
use ottla_client::admin::acls::{ALL, exactly};
use ottla_client::authorization::resource::CLUSTER_NAME;
use ottla_client::authorization::{Code, Filter, Operation, Pattern, PatternType, Permission, ResourceType, Rule};

use super::joined;
use crate::acls::{of_roles, operation};
use crate::print::{confirm, one_line, print_line};
use crate::session::Session;

/// Lists, adds and removes access rules. Principals, hosts, operations and resources may be repeated.
#[derive(Debug, Args)]
#[command(group(ArgGroup::new("action").required(true)), group(ArgGroup::new("who").multiple(true)))]
pub(super) struct Options {
    /// List rules.
    #[arg(long, group = "action", conflicts_with_all = ["allow_principal", "deny_principal", "operation"])]
    list: bool,
    /// Add rules.
    #[arg(long, group = "action", requires = "who")]
    add: bool,
    /// Remove rules; without a principal, all rules of the resources.
    #[arg(long, group = "action")]
    remove: bool,
    /// Remove all rules of a resource without a question.
    #[arg(long)]
    force: bool,
    /// List only the rules of this principal.
    #[arg(long, conflicts_with_all = ["add", "remove"])]
    principal: Vec<String>,
    /// A principal that is allowed.
    #[arg(long, group = "who")]
    allow_principal: Vec<String>,
    /// A principal that is denied.
    #[arg(long, group = "who")]
    deny_principal: Vec<String>,
    /// An address of the allowed principals; any by default.
    #[arg(long, requires = "allow_principal")]
    allow_host: Vec<String>,
    /// An address of the denied principals; any by default.
    #[arg(long, requires = "deny_principal")]
    deny_host: Vec<String>,
    /// An operation; All by default.
    #[arg(long, requires = "who", value_delimiter = ',', value_parser = operation)]
    #[arg(conflicts_with_all = ["producer", "consumer"])]
    operation: Vec<Operation>,
    /// The operations of a producer.
    #[arg(long, requires = "who", requires = "topic")]
    producer: bool,
    /// With --producer: also IdempotentWrite on the cluster.
    #[arg(long, requires = "producer", conflicts_with = "operation")]
    idempotent: bool,
    /// The operations of a consumer.
    #[arg(long, requires = "who", requires = "topic", requires = "group")]
    consumer: bool,
    /// A topic, or `*`.
    #[arg(long)]
    topic: Vec<String>,
    /// A group, or `*`.
    #[arg(long)]
    group: Vec<String>,
    /// A transactional id, or `*`.
    #[arg(long)]
    transactional_id: Vec<String>,
    /// A delegation token, or `*`.
    #[arg(long)]
    delegation_token: Vec<String>,
    /// A user, for the operations on its tokens.
    #[arg(long)]
    user_principal: Vec<String>,
    /// The cluster. `--cluster` without a value means the same.
    #[arg(long)]
    whole_cluster: bool,
    /// `literal` or `prefixed`; for --list and --remove also `any` or `match`.
    #[arg(long, default_value = "literal", value_parser = pattern_type)]
    resource_pattern_type: PatternType,
}

/// Runs `kafka-acls`.
pub(super) async fn run(session: &mut Session, options: Options) -> Result<()> {
    let admin = &mut session.admin;
    let patterns = options.patterns();
    if options.list {
        return list(admin, &patterns, &options.principal).await;
    }
    ensure!(!patterns.is_empty(), "name a resource: --topic, --group, --transactional-id or --cluster");
    let rules = patterns.iter().map(|pattern| options.rules(pattern)).collect::<Result<Vec<_>>>()?;
    for (pattern, rules) in patterns.iter().zip(&rules) {
        if options.remove {
            remove(admin, pattern, rules, options.force).await?;
        } else {
            add(admin, pattern, rules).await?;
        }
    }
    Ok(())
}

impl Options {
    fn patterns(&self) -> BTreeSet<Pattern> {
        let mut patterns = BTreeSet::new();
        for (resource_type, names) in [
            (ResourceType::Topic, &self.topic),
            (ResourceType::Group, &self.group),
            (ResourceType::TransactionalId, &self.transactional_id),
            (ResourceType::DelegationToken, &self.delegation_token),
            (ResourceType::User, &self.user_principal),
        ] {
            let pattern_type = self.resource_pattern_type;
            patterns.extend(names.iter().map(|name| Pattern { resource_type, pattern_type, name: name.clone() }));
        }
        if self.whole_cluster || self.idempotent {
            let name = CLUSTER_NAME.to_owned();
            patterns.insert(Pattern { resource_type: ResourceType::Cluster, pattern_type: PatternType::Literal, name });
        }
        patterns
    }

    /// Returns the rules for one resource. There are none only if no principal is named.
    fn rules(&self, pattern: &Pattern) -> Result<Vec<Rule>> {
        let kind = pattern.resource_type;
        let operations = match kind {
            ResourceType::Cluster if self.idempotent => vec![Operation::IdempotentWrite],
            _ if self.producer || self.consumer => of_roles(kind, self.producer, self.consumer),
            _ if self.operation.is_empty() => vec![Operation::All],
            _ => self.operation.clone(),
        };
        ensure!(!operations.is_empty(), "--producer and --consumer have no operation on a {kind:?}; use --operation");
        let anywhere = vec!["*".to_owned()];
        let mut rules = Vec::new();
        for (permission, principals, hosts) in [
            (Permission::Allow, &self.allow_principal, &self.allow_host),
            (Permission::Deny, &self.deny_principal, &self.deny_host),
        ] {
            let hosts = if hosts.is_empty() { &anywhere } else { hosts };
            for (principal, host) in principals.iter().flat_map(|one| hosts.iter().map(move |host| (one, host))) {
                rules.extend(operations.iter().map(|operation| Rule {
                    pattern: pattern.clone(),
                    principal: principal.clone(),
                    host: host.clone(),
                    operation: *operation,
                    permission,
                }));
            }
        }
        for rule in rules.iter().filter(|_| self.add) {
            // As one name, a list would match nothing, and a rule that denies would deny nothing.
            let has_topics = kind == ResourceType::Topic && pattern.name.contains(',');
            let has_list = has_topics || rule.host.contains(',') || rule.principal.contains(",User:");
            ensure!(!has_list, "a topic, a host or a principal must be one name (got {rule}); repeat the option");
        }
        Ok(rules)
    }
}

async fn list(admin: &mut Admin, patterns: &BTreeSet<Pattern>, principals: &[String]) -> Result<()> {
    let mut rules = admin.acls(&ALL).await?;
    rules.retain(|rule| patterns.is_empty() || patterns.iter().any(|pattern| all_of(pattern).selects(rule)));
    rules.sort();
    if principals.is_empty() {
        print_rules(rules.iter());
    }
    for principal in principals {
        print_line(&format!("ACLs for principal `{principal}`"));
        print_rules(rules.iter().filter(|rule| rule.principal == *principal));
    }
    Ok(())
}

fn print_rules<'r>(rules: impl Iterator<Item = &'r Rule>) {
    let mut entries: BTreeMap<&Pattern, Vec<String>> = BTreeMap::new();
    for rule in rules {
        entries.entry(&rule.pattern).or_default().push(entry(rule));
    }
    for (pattern, entries) in entries {
        print_line(&format!("Current ACLs for resource `{}`:\n\t{}\n", resource(pattern), entries.join("\n\t")));
    }
}

async fn add(admin: &mut Admin, pattern: &Pattern, rules: &[Rule]) -> Result<()> {
    ensure!(
        [PatternType::Literal, PatternType::Prefixed].contains(&pattern.pattern_type),
        "--resource-pattern-type must be literal or prefixed with --add (got {:?})",
        pattern.pattern_type
    );
    for (rule, result) in rules.iter().zip(admin.create_acls(rules).await?) {
        result.with_context(|| format!("cannot add {}", entry(rule)))?;
    }
    let entries = joined(rules.iter().map(entry), "\n\t");
    print_line(&format!("Adding ACLs for resource `{}`: \n \t{entries}\n", resource(pattern)));
    Ok(())
}

async fn remove(admin: &mut Admin, pattern: &Pattern, rules: &[Rule], is_forced: bool) -> Result<()> {
    let mut filters: Vec<Filter> = rules.iter().map(exactly).collect();
    if filters.is_empty() {
        let subject = resource(pattern);
        let is_approved = is_forced || confirm(&format!("Remove all rules of {subject}?"))? == Some(true);
        ensure!(is_approved, "the rules of {subject} were kept; name a principal, or remove all with --force");
        filters.push(all_of(pattern));
    }
    for result in admin.delete_acls(&filters).await? {
        result.with_context(|| format!("cannot remove rules of {}", resource(pattern)))?;
    }
    Ok(())
}

fn all_of(Pattern { resource_type, pattern_type, name }: &Pattern) -> Filter {
    Filter { resource_type: *resource_type, pattern_type: *pattern_type, name: Some(name.clone()), ..ALL }
}

fn resource(pattern: &Pattern) -> String {
    format!(
        "ResourcePattern(resourceType={}, name={}, patternType={})",
        pattern.resource_type.constant(),
        one_line(&pattern.name),
        pattern.pattern_type.constant()
    )
}

fn entry(rule: &Rule) -> String {
    format!(
        "(principal={}, host={}, operation={}, permissionType={})",
        one_line(&rule.principal),
        one_line(&rule.host),
        rule.operation.constant(),
        rule.permission.constant()
    )
}

fn pattern_type(name: &str) -> Result<PatternType, &'static str> {
    let mut types = [PatternType::Literal, PatternType::Prefixed, PatternType::Any, PatternType::Match].into_iter();
    types.find(|one| one.constant().eq_ignore_ascii_case(name)).ok_or("must be literal, prefixed, any or match")
}
