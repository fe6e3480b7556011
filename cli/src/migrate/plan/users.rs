//! Renders the KafkaUsers of a migration: one for the mirror, and one for each principal of the old cluster.
//!
//! The operator removes the permissions of a principal that could have a KafkaUser and has none. So a principal or a rule
//! that no KafkaUser can express is an obstacle.

use std::collections::BTreeMap;

use ottla_client::ScramMechanism;
use ottla_client::admin::credentials::MARK_PREFIX;
use ottla_client::authorization::host::ALL_HOSTS;
use ottla_client::authorization::{Operation, PatternType, Permission, Resource, ResourceType, Rule};
use ottla_mirror::rights::{Acls, describe};
use ottla_mirroring::arrival::can_be_kafka_user;
use ottla_model::names;
use ottla_model::users::{IGNORED_USERS, name_of};
use serde_json::{Value, json};

use super::survey::{OldCluster, Survey};
use super::{Arguments, Findings, mirror, rights};

const REMEDY: &str = "change that on the old cluster, or add --no-users";

/// The state of one principal on the old cluster.
#[derive(Default)]
struct Account<'o> {
    rules: Vec<&'o Rule>,
    quotas: Option<&'o BTreeMap<String, f64>>,
    has_password: bool,
}

/// Builds the resources.
pub(super) fn render(arguments: &Arguments, survey: &Survey, findings: &mut Findings) -> Vec<Value> {
    let old = &survey.old;
    let mut specs = BTreeMap::new();
    if let Some(login) = mirror::own_login(arguments, &survey.new) {
        specs.insert(arguments.mirror_name(), mirror_spec(login, &survey.new.rights.acls));
    }
    let (accounts, others): (BTreeMap<_, _>, BTreeMap<_, _>) =
        accounts(old).into_iter().partition(|(principal, _)| arguments.moves_users() && can_be_kafka_user(principal));
    for (principal, account) in &accounts {
        let Some(name) = name_of(principal).filter(|name| names::is_valid(name)) else {
            findings.obstacle(principal, format!("is not a valid name for a KafkaUser; {REMEDY}"));
            continue;
        };
        let mut spec = rights_spec(principal, account, findings);
        if principal.starts_with("User:CN=") {
            spec["authentication"] = json!({"type": "tls-external"});
        } else if account.has_password {
            let secret = format!("{}-passwords", arguments.name);
            let password = json!({"valueFrom": {"secretKeyRef": {"name": secret, "key": name}}});
            spec["authentication"] = json!({"type": "scram-sha-512", "password": password});
            findings.secret(&secret, name, "that user's password");
        }
        if specs.insert(name.to_owned(), spec).is_some() {
            findings.obstacle(principal, format!("would share the KafkaUser {name} with another principal; {REMEDY}"));
        }
    }
    findings.note_all("KafkaUsers", "need the Kafka's userOperator, and replace any of the same names", specs.keys());
    let detail = format!("a userOperator removes these users' permissions unless {IGNORED_USERS} matches them");
    let strays = others.keys().filter(|principal| !arguments.without_rights && can_be_kafka_user(principal));
    findings.note_all("rights", &detail, strays);
    let with_passwords = others.iter().filter(|(_, account)| account.has_password).map(|(principal, _)| principal);
    findings.note_all("passwords", "cannot be read, so set them again on the new cluster", with_passwords);
    let weaker = old.passwords.iter().filter(|(_, mechanisms)| mechanisms.contains(&ScramMechanism::Sha256));
    let detail = "KafkaUsers have only SCRAM-SHA-512, but these users may log in with SCRAM-SHA-256";
    findings.note_all("passwords", detail, weaker.map(|(name, _)| name));
    findings
        .note("logins", "delegation tokens, PLAIN passwords, and the listeners' CAs and OAuth settings do not move");
    let kind = ottla_crds::Kind::KafkaUser;
    let resource = |(name, spec): (String, Value)| {
        let metadata = json!({"name": name, "labels": {(names::CLUSTER): survey.new.kafka}});
        json!({"apiVersion": kind.api_version(), "kind": kind.name(), "metadata": metadata, "spec": spec})
    };
    specs.into_iter().map(resource).collect()
}

/// The mirror creates ACLs, so narrower rights would not limit it.
fn mirror_spec(login: &str, target: &Acls) -> Value {
    let mut spec = json!({"authentication": {"type": login}});
    if matches!(target, Acls::Rules(_)) {
        let named = ["topic", "group", "transactionalId"].map(|kind| json!({"type": kind, "name": "*"}));
        let resources = named.into_iter().chain([json!({"type": "cluster"})]);
        let acls: Vec<Value> = resources.map(|resource| json!({"resource": resource, "operations": ["All"]})).collect();
        spec["authorization"] = json!({"type": "simple", "acls": acls});
    }
    spec
}

fn accounts(old: &OldCluster) -> BTreeMap<String, Account<'_>> {
    let mut accounts: BTreeMap<String, Account<'_>> = BTreeMap::new();
    for rule in rights::rules(old) {
        accounts.entry(rule.principal.clone()).or_default().rules.push(rule);
    }
    for (entity, quotas) in old.rights.quotas.iter().flatten() {
        if let (Some(Some(name)), 1) = (entity.get("user"), entity.len()) {
            accounts.entry(format!("User:{name}")).or_default().quotas = Some(quotas);
        }
    }
    for name in old.passwords.keys().filter(|name| !name.starts_with(MARK_PREFIX)) {
        accounts.entry(format!("User:{name}")).or_default().has_password = true;
    }
    accounts
}

/// Returns a spec with the ACLs and quotas of an account.
fn rights_spec(principal: &str, account: &Account<'_>, findings: &mut Findings) -> Value {
    let mut spec = json!({});
    let mut acls = BTreeMap::new();
    for rule in &account.rules {
        let Some(acl) = acl(rule) else {
            findings.obstacle(principal, format!("no KafkaUser can have its rule ({}); {REMEDY}", describe(rule)));
            continue;
        };
        let acl = acls.entry((&rule.pattern, &rule.host, rule.permission)).or_insert(acl);
        let operations = acl["operations"].as_array_mut().expect("an entry has a list of operations");
        operations.push(json!(format!("{:?}", rule.operation)));
    }
    if !acls.is_empty() {
        spec["authorization"] = json!({"type": "simple", "acls": Vec::from_iter(acls.into_values())});
    }
    for (key, value) in account.quotas.into_iter().flatten() {
        match quota(key, *value) {
            Some((field, value)) => spec["quotas"][field] = value,
            None => findings.obstacle(principal, format!("no KafkaUser can have its quota {key}={value}; {REMEDY}")),
        }
    }
    spec
}

/// Returns a rule's entry of `acls`, still without operations, or `None` if the definition lacks the words for the rule.
fn acl(rule: &Rule) -> Option<Value> {
    let pattern = &rule.pattern;
    let pattern_type = match pattern.pattern_type {
        PatternType::Literal => "literal",
        PatternType::Prefixed => "prefix",
        _ => return None,
    };
    let named = |kind: &str| json!({"type": kind, "name": pattern.name, "patternType": pattern_type});
    let resource = match pattern.resource_type {
        ResourceType::Topic => named("topic"),
        ResourceType::Group => named("group"),
        ResourceType::TransactionalId => named("transactionalId"),
        ResourceType::Cluster if pattern_type == "literal" && pattern.name == Resource::Cluster.name() => {
            json!({"type": "cluster"})
        }
        _ => return None,
    };
    let mut acl = json!({"resource": resource, "operations": []});
    if rule.permission != Permission::Allow {
        acl["type"] = json!("deny");
    }
    if rule.host != ALL_HOSTS {
        acl["host"] = json!(rule.host);
    }
    (Operation::All..=Operation::IdempotentWrite).contains(&rule.operation).then_some(acl)
}

/// Returns a quota's field and value in a KafkaUser, if it has one.
fn quota(key: &str, value: f64) -> Option<(&'static str, Value)> {
    let whole = (value.fract() == 0.0).then(|| json!(value as i64));
    match key {
        _ if value <= 0.0 => None,
        "producer_byte_rate" => Some(("producerByteRate", whole?)),
        "consumer_byte_rate" => Some(("consumerByteRate", whole?)),
        "request_percentage" => Some(("requestPercentage", whole?)),
        "controller_mutation_rate" => Some(("controllerMutationRate", json!(value))),
        _ => None,
    }
}
