//! Checks that the old cluster's rights can be read, that the new cluster allows no more, and that the fence can work.

use ottla_client::authorization::host::ALL_HOSTS;
use ottla_client::authorization::rule::{ALL_NAMES, EVERYONE};
use ottla_client::authorization::{Operation, PatternType, Permission, ResourceType, Rule};
use ottla_mirror::rights::{Acls, describe, extra_permissions, naming_difference, openness};
use ottla_mirroring::arrival::can_be_kafka_user;
use ottla_mirroring::migration::{can_fence, status_topic};

use super::survey::{OldCluster, Survey};
use super::{Arguments, Findings, Kind, mirror};
use crate::migrate::losses::{ROLE, roles};

/// The values of `authorizer.class.name` with which ACLs are the only rights.
const AUTHORIZERS: [&str; 4] = [
    "",
    "kafka.security.auth.SimpleAclAuthorizer",
    "kafka.security.authorizer.AclAuthorizer",
    "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
];

/// The start of the names of MSK's listeners for IAM, such as `CLIENT_IAM_PUBLIC`.
const IAM_LISTENER: &str = "CLIENT_IAM";

/// Adds the findings about rights.
pub(super) fn inspect(arguments: &Arguments, survey: &Survey, findings: &mut Findings) {
    let Survey { old, new, .. } = survey;
    let kind = if arguments.without_rights { Kind::Note } else { Kind::Obstacle };
    let mirror = mirror::principal(arguments, new);
    if arguments.without_rights {
        findings.note("rights", "no quota or ACL moves, not even a denial; set them up before you apply the manifests");
    } else {
        if let Some(why) = why_unknown(arguments, old) {
            findings.obstacle("rights", format!("{why}; to set up the rights yourself, add --without-rights"));
        }
        inspect_rules(arguments, survey, mirror.as_ref(), findings);
    }
    for why in openness(&old.rights, &new.rights) {
        findings.add(kind, "rights", why);
    }
    let (widening, others) = extra_permissions(&old.rights, &new.rights);
    for rule in &widening {
        // Planning again is the remedy for a permission that the old cluster has revoked.
        if survey.has_begun && arguments.moves_users() && can_be_kafka_user(&rule.principal) {
            findings.note("KafkaUsers", format!("remove this permission from the new cluster: {}", describe(rule)));
        } else {
            findings.add(kind, "rights", format!("only the new cluster has this permission: {}", describe(rule)));
        }
    }
    let others = others.iter().map(|rule| &rule.principal).filter(|principal| Some(*principal) != mirror.as_ref());
    findings.note_all("rights", "these principals have permissions only on the new cluster", others);
    if let Err(why) = &old.rights.quotas {
        findings.note("quotas", format!("do not move, because they cannot be read ({why})"));
    }
    if new.rights.acls != Acls::NoAuthorizer {
        if old.rights.acls == Acls::NoAuthorizer || old.rights.allows_everyone != Some(false) {
            findings.note("rights", "clients that need no ACL on the old cluster may need one on the new cluster");
        }
        if mirror::own_login(arguments, new).is_none() {
            let who = mirror.as_deref().unwrap_or("the principal of this command");
            findings.note("mirror", format!("is {who} on the new cluster, and needs all rights there"));
        }
    }
    if uses_iam(old) {
        findings.note("mirror", "needs AWS credentials in its pod, for example from a role for its service account");
    }
    inspect_fence(arguments, old, findings);
}

/// Returns the old cluster's rules, if they can be read.
pub(super) fn rules(old: &OldCluster) -> impl Iterator<Item = &Rule> {
    let rules = if let Acls::Rules(rules) = &old.rights.acls { Some(rules) } else { None };
    rules.into_iter().flatten()
}

/// Returns why the ACLs that were read are not all of the old cluster's rights.
fn why_unknown(arguments: &Arguments, old: &OldCluster) -> Option<String> {
    if let Some(why) = why_iam(arguments, old) {
        return Some(format!("IAM policies are not ACLs, and cannot move ({why})"));
    }
    if old.properties.get("bootstrap.servers").is_some_and(|addresses| addresses.contains(".confluent.cloud:")) {
        return Some("Confluent Cloud's role bindings are not ACLs, and cannot move".to_owned());
    }
    if let Acls::Unreadable(why) = &old.rights.acls {
        return Some(format!("the old ACLs cannot be read ({why}), which takes Describe on the cluster"));
    }
    let class = old.rights.authorizer.as_deref().filter(|class| !AUTHORIZERS.contains(&class.trim()))?;
    Some(format!("the authorizer {class} may have rules that are not ACLs, and those cannot move"))
}

/// Returns why clients of the old cluster may log in with IAM. MSK offers it beside other logins, and applies no ACL to it.
fn why_iam(arguments: &Arguments, old: &OldCluster) -> Option<String> {
    if uses_iam(old) {
        return Some("the file of --from logs in with IAM".to_owned());
    }
    let bootstrap = old.properties.get("bootstrap.servers").unwrap_or_default();
    let evidence = match old.listeners.iter().find(|name| name.starts_with(IAM_LISTENER)) {
        _ if arguments.no_iam_clients => return None,
        Some(name) => format!("the old brokers have the listener {name}"),
        None if old.listeners.is_empty() && bootstrap.split(',').chain([old.address.as_str()]).any(is_of_msk) => {
            "the old brokers belong to MSK, and do not show their listeners".to_owned()
        }
        None => return None,
    };
    Some(format!("{evidence}; if no client logs in with IAM, add --no-iam-clients"))
}

/// Returns whether an address is like `b-1.shop.abc123.c2.kafka.eu-west-1.amazonaws.com:9096`.
fn is_of_msk(address: &str) -> bool {
    let address = address.to_ascii_lowercase();
    let domain = [".amazonaws.com", ".api.aws", ".on.aws"].into_iter().find_map(|domain| address.split_once(domain));
    domain.and_then(|(host, _)| host.rsplit('.').nth(1)).is_some_and(|service| service.starts_with("kafka"))
}

fn uses_iam(old: &OldCluster) -> bool {
    let config = old.properties.iter().map(|(key, value)| (key.to_owned(), value.to_owned())).collect();
    ottla_mirroring::client::uses_iam(&config)
}

fn inspect_rules(arguments: &Arguments, survey: &Survey, mirror: Option<&String>, findings: &mut Findings) {
    let Survey { old, new, .. } = survey;
    if old.rights.acls == Acls::NoAuthorizer {
        return;
    }
    for principal in roles(rules(old)) {
        findings.obstacle(principal, format!("{ROLE}; to set up the rights yourself, add --without-rights"));
    }
    if old.rights.authorizer.is_none() {
        findings
            .note("rights", "the old brokers do not name their authorizer; only ACLs move, and no roles or policies");
    }
    match &old.rights.super_users {
        Some(names) => findings.note_all("super users", "do not move, and pass the fence", names),
        None => findings.note("super users", "do not move, and pass the fence; the old brokers do not name them"),
    }
    inspect_super_users(survey, mirror, findings);
    if let Some(difference) = naming_difference(&old.rights, &new.rights) {
        findings.note("rights", format!("{difference}, so clients may get other names than those in their rules"));
    }
    let foreign = old.rights.foreign.iter().map(|rule| &rule.principal);
    findings.note_all("rights", "these principals' rules on a vendor's own resources do not move", foreign);
    let with_hosts = rules(old).filter(|rule| rule.host != ALL_HOSTS).map(|rule| &rule.principal);
    let detail = "the new brokers may see other client addresses than those in the rules of these principals";
    findings.note_all("rights", detail, with_hosts);
    let binding = Vec::from_iter(rules(old).filter(|rule| stops_mirror(rule, arguments, old)));
    // As a super user, it would pass its own denial, which is an obstacle too.
    for rule in binding.iter().filter(|rule| Some(&rule.principal) == mirror) {
        let detail =
            format!("is denied by a copied rule ({}); give it another login on the new cluster", describe(rule));
        findings.obstacle("mirror", detail);
    }
    let kind = match mirror.zip(new.rights.super_users.as_ref()) {
        Some((mirror, super_users)) if super_users.contains(mirror) => return,
        Some(_) => Kind::Obstacle,
        // An obstacle would remain after its remedy.
        None => Kind::Note,
    };
    for rule in binding.iter().filter(|rule| rule.principal == EVERYONE) {
        let who = mirror.map_or("its principal", String::as_str);
        let detail =
            format!("is stopped by a copied rule ({}); make {who} a super user of the new cluster", describe(rule));
        findings.add(kind, "mirror", detail);
    }
}

/// Names those who become super users. That is an obstacle for one whom the old rules limit, unless it does the migration.
fn inspect_super_users(survey: &Survey, mirror: Option<&String>, findings: &mut Findings) {
    let Survey { old, new, .. } = survey;
    let Some(names) = &new.rights.super_users else {
        if new.rights.acls != Acls::NoAuthorizer && rules(old).next().is_some() {
            findings.obstacle("super users", "of the new cluster are hidden; allow Alter and DescribeConfigs on it");
        }
        return;
    };
    findings.note_all("super users", "pass all copied rules on the new cluster", names);
    // A principal that a token or a certificate decides may be any of them.
    let kind = if mirror.is_some() { Kind::Obstacle } else { Kind::Note };
    let own = new.user.as_ref().map(|user| format!("User:{user}"));
    let exempt = Vec::from_iter(old.rights.super_users.iter().flatten().chain(mirror).chain(&own));
    for name in names.iter().filter(|name| !exempt.contains(name) && rules(old).any(|rule| rule.principal == **name)) {
        let detail = "is a super user of the new cluster, but has ACLs on the old one; remove it from super.users, or if \
                      it is a super user of both, delete those ACLs";
        findings.add(kind, name, detail);
    }
}

/// Returns whether a rule denies something that the mirror does on the new cluster.
fn stops_mirror(rule: &Rule, arguments: &Arguments, old: &OldCluster) -> bool {
    let pattern = &rule.pattern;
    let covers = |name: &String| match pattern.pattern_type {
        PatternType::Prefixed => name.starts_with(&pattern.name),
        _ => pattern.name == *name || pattern.name == ALL_NAMES,
    };
    match (pattern.resource_type, rule.operation) {
        _ if rule.permission != Permission::Deny || rule.host != ALL_HOSTS => false,
        (ResourceType::Group, Operation::Delete)
        | (ResourceType::Cluster, Operation::Create | Operation::ClusterAction | Operation::IdempotentWrite) => false,
        (ResourceType::Topic, _) => covers(&status_topic(mirror::OLD)) || old.topics.keys().any(covers),
        (ResourceType::Group, _) => covers(&arguments.mirror_name()) || old.groups.keys().any(covers),
        (kind, _) => kind == ResourceType::Cluster,
    }
}

fn inspect_fence(arguments: &Arguments, old: &OldCluster, findings: &mut Findings) {
    const CONFIRM: &str = "`ottla migrate release --confirm`";
    match (&old.rights.acls, why_iam(arguments, old)) {
        _ if !arguments.fence => {
            findings.note(
                "fence",
                format!("is off, so nothing stops an old client, and each topic and group needs {CONFIRM}"),
            );
        }
        (_, Some(why)) => {
            let detail =
                format!("does not stop clients that log in with IAM ({why}); leave out --fence, and use {CONFIRM}");
            findings.obstacle("fence", detail);
        }
        (Acls::Rules(rules), None) => {
            findings.note("fence", "needs Alter on the old cluster for the mirror's login");
            let topics = old.topics.keys().filter(|name| !can_fence(rules, ResourceType::Topic, name));
            findings.note_all("fence", &format!("cannot lock topics without an ACL, which need {CONFIRM}"), topics);
            let groups = old.groups.keys().filter(|id| !can_fence(rules, ResourceType::Group, id));
            findings.note_all("fence", &format!("cannot lock groups without an ACL, which need {CONFIRM}"), groups);
        }
        _ => {
            let detail = format!("needs readable ACLs that bind the old clients; leave out --fence, and use {CONFIRM}");
            findings.obstacle("fence", detail);
        }
    }
}
