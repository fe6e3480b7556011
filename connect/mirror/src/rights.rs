//! Reads and compares the ACLs, quotas and group settings of two clusters, for a migration and for `ottla migrate`.
//!
//! Nothing here writes. The source connector copies them in `connector/topics/rights.rs`.

use std::collections::{BTreeMap, BTreeSet};

use ottla_authorization::rule::EVERYONE;
use ottla_authorization::{Operation, PatternType, Permission, ResourceType, Rule};
use ottla_client::admin::quotas::QuotaEntity;
use ottla_client::admin::{acls, configs};
use ottla_client::{Admin, ClientError, ErrorCode};
use ottla_config::broker::authorization::{CLASS, STANDARD};
use ottla_mirroring::Config;
use ottla_mirroring::migration::without_fences;

const ALLOW_EVERYONE: &str = "allow.everyone.if.no.acl.found";
const SUPER_USERS: &str = "super.users";
/// Brokers hide the values of both keys. Ottla's show them under these names to a principal with Alter on the cluster.
const SHOWN_ALLOW_EVERYONE: &str = "ottla.authorizer.allow.everyone.if.no.acl.found";
const SHOWN_SUPER_USERS: &str = "ottla.authorizer.super.users";
/// The settings that turn a login into a principal, with the values that change no name.
const NAMING_KEYS: [(&str, &[&str]); 4] = [
    ("ssl.principal.mapping.rules", &["DEFAULT"]),
    ("sasl.kerberos.principal.to.local.rules", &["DEFAULT"]),
    ("sasl.oauthbearer.sub.claim.name", &["sub"]),
    (
        "principal.builder.class",
        &[
            "org.apache.kafka.common.security.authenticator.DefaultKafkaPrincipalBuilder",
            "io.strimzi.kafka.oauth.server.OAuthKafkaPrincipalBuilder",
        ],
    ),
];

/// The ACLs of a cluster.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Acls {
    /// All rules, except for [`Rights::foreign`], and the fences of migrations.
    Rules(BTreeSet<Rule>),
    /// The brokers allow everything.
    NoAuthorizer,
    /// The brokers refuse to list the rules, for this reason.
    Unreadable(String),
}

/// The rights and limits of a cluster's clients.
#[derive(Clone, Debug)]
pub struct Rights {
    /// The ACLs.
    pub acls: Acls,
    /// The rules about a vendor's own resources or operations, which no request to Ottla can name.
    pub foreign: Vec<Rule>,
    /// The class of the authorizer, if the brokers tell it.
    pub authorizer: Option<String>,
    /// The quotas, or why they cannot be read.
    pub quotas: Result<BTreeMap<QuotaEntity, BTreeMap<String, f64>>, String>,
    /// The value of `allow.everyone.if.no.acl.found`; `None` if the brokers hide it.
    pub allows_everyone: Option<bool>,
    /// The principals that pass all rules; `None` if the brokers do not tell.
    pub super_users: Option<BTreeSet<String>>,
    /// The settings by which any listener changes the names of principals, as `key=value`.
    pub naming: BTreeSet<String>,
}

impl Rights {
    /// Returns the rules that could be read.
    pub(crate) fn rules(&self) -> &BTreeSet<Rule> {
        const NONE: &BTreeSet<Rule> = &BTreeSet::new();
        if let Acls::Rules(rules) = &self.acls { rules } else { NONE }
    }
}

/// Reads the rights of a cluster.
///
/// # Errors
/// Only if another attempt may succeed.
pub async fn read(admin: &mut Admin) -> Result<Rights, ClientError> {
    let mut foreign = Vec::new();
    let acls = match settled(admin.acls(&acls::ALL).await)? {
        Ok(mut rules) => {
            foreign.extend(rules.extract_if(.., |rule| {
                rule.pattern.resource_type == ResourceType::Unknown || rule.operation == Operation::Unknown
            }));
            Acls::Rules(without_fences(&rules))
        }
        Err(error) if error.code() == Some(ErrorCode::SecurityDisabled) => Acls::NoAuthorizer,
        Err(error) => Acls::Unreadable(error.to_string()),
    };
    let quotas = settled(admin.quotas().await)?.map_err(|error| error.to_string());
    let broker = settled(Box::pin(broker_config(admin)).await)?.unwrap_or_default();
    let allows_everyone = allows_everyone(&broker);
    let listed = broker.get(SHOWN_SUPER_USERS).or(broker.get(SUPER_USERS)).and_then(Option::as_ref);
    let super_users =
        listed.map(|list| list.split(';').map(str::trim).filter(|name| !name.is_empty()).map(str::to_owned).collect());
    let authorizer = broker.get(CLASS).cloned().flatten();
    let naming = broker.iter().filter_map(|(key, value)| renaming(key, value.as_deref()?.trim())).collect();
    Ok(Rights { acls, foreign, authorizer, quotas, allows_everyone, super_users, naming })
}

/// Returns whether resources without any ACL are open to everyone, or the brokers do not tell.
pub(crate) async fn may_allow_everyone(admin: &mut Admin) -> Result<bool, ClientError> {
    let broker = settled(Box::pin(broker_config(admin)).await)?.unwrap_or_default();
    Ok(allows_everyone(&broker) != Some(false))
}

fn allows_everyone(broker: &BTreeMap<String, Option<String>>) -> Option<bool> {
    match broker.get(SHOWN_ALLOW_EVERYONE).or(broker.get(ALLOW_EVERYONE)) {
        Some(value) => value.as_ref().map(|value| value.trim().eq_ignore_ascii_case("true")),
        // Brokers hide the values of an authorizer's keys, but list those that are set.
        None => broker.contains_key(CLASS).then_some(false),
    }
}

/// Returns a setting by which the same login may get another name on the target, and the cluster that has it.
pub fn naming_difference(source: &Rights, target: &Rights) -> Option<String> {
    let setting = source.naming.symmetric_difference(&target.naming).next()?;
    Some(format!("only the {} has {setting}", if source.naming.contains(setting) { "source" } else { "target" }))
}

/// Returns the reasons why the target might allow what the source's rules deny, even once it has those rules.
pub fn openness(source: &Rights, target: &Rights) -> Vec<String> {
    let denies_by_default = matches!(source.acls, Acls::Rules(_)) && source.allows_everyone == Some(false);
    if source.rules().is_empty() && !denies_by_default {
        return Vec::new();
    }
    let denials = source.rules().iter().filter(|rule| rule.permission == Permission::Deny);
    let denied = BTreeSet::from_iter(denials.map(|rule| &rule.principal));
    let may_exempt = target.super_users.is_none() && denied.iter().any(|principal| principal.as_str() != EVERYONE);
    let mut findings = Vec::from_iter(match (&target.acls, target.allows_everyone) {
        (Acls::NoAuthorizer, _) => {
            Some("the source enforces ACLs, but the target has no authorizer; turn on its authorization".to_owned())
        }
        (Acls::Unreadable(why), _) => {
            Some(format!("the target's ACLs cannot be read ({why}); allow Describe on that cluster"))
        }
        _ if target.authorizer.as_ref().is_some_and(|class| class.trim() != STANDARD) => {
            Some("the target's authorizer asks a service that can overrule ACLs; use simple authorization".to_owned())
        }
        // Even if the source has it too: a copy would be open to everyone until its permissions have arrived.
        (_, Some(true)) => Some(format!("the target has {ALLOW_EVERYONE}=true; remove that setting")),
        (_, Some(false)) if !may_exempt => None,
        _ => Some(format!(
            "the target hides {SUPER_USERS} and {ALLOW_EVERYONE} from this login; allow Alter and DescribeConfigs on \
             that cluster"
        )),
    });
    let is_public = |rule: &&Rule| rule.permission == Permission::Allow && rule.principal == EVERYONE;
    if let Some(principal) = denied.iter().find(|principal| principal.as_str() != EVERYONE)
        && let Some(permission) = source.rules().iter().find(is_public)
        && let Some(difference) = naming_difference(source, target)
    {
        findings.push(format!(
            "{difference}, so {principal} may get another name, escape its denial, and use \"{}\"; give both clusters \
             that setting, or replace the permissions of {EVERYONE} with some for each user",
            describe(permission)
        ));
    }
    for principal in denied {
        let is_super = |side: &Rights| side.super_users.as_ref().is_some_and(|users| users.contains(principal));
        if is_super(target) && !is_super(source) {
            findings.push(format!(
                "the source has a denial for {principal}, who is a super user of the target; remove it from super.users"
            ));
        }
        if !principal.starts_with("User:") {
            findings.push(format!(
                "the source has a denial for {principal}, but the target knows only users; replace it with a denial for \
                 each member"
            ));
        }
    }
    findings
}

/// Returns the target's permissions that the source lacks: those for everyone or for a principal that the source's rules
/// name, and then all others. There are none if the source has no authorizer, or either side is unreadable.
pub fn extra_permissions(source: &Rights, target: &Rights) -> (Vec<Rule>, Vec<Rule>) {
    let Acls::Rules(rules) = &source.acls else { return (Vec::new(), Vec::new()) };
    let named = BTreeSet::from_iter(rules.iter().map(|rule| rule.principal.as_str()).chain([EVERYONE]));
    let extra = target.rules().difference(rules).filter(|rule| rule.permission == Permission::Allow);
    extra.cloned().partition(|rule| named.contains(rule.principal.as_str()))
}

/// Describes a rule for messages: `Allow User:ann Read on Topic orders`.
pub fn describe(rule: &Rule) -> String {
    let Rule { pattern, principal, host, operation, permission } = rule;
    let prefix = if pattern.pattern_type == PatternType::Prefixed { "prefix " } else { "" };
    let from = if host == "*" { String::new() } else { format!(" from {host}") };
    format!("{permission:?} {principal} {operation:?} on {:?} {prefix}{}{from}", pattern.resource_type, pattern.name)
}

/// Returns the overrides of each group that has any, without Ottla's own keys. Brokers before 4.1 list none.
///
/// # Errors
/// If another attempt may succeed, or a listed group cannot be read.
pub async fn group_configs(admin: &mut Admin) -> Result<BTreeMap<String, Config>, ClientError> {
    let mut groups = BTreeMap::new();
    for id in configured_groups(admin).await? {
        let overrides = group_config(admin, &id).await?;
        if !overrides.is_empty() {
            groups.insert(id, overrides);
        }
    }
    Ok(groups)
}

/// Returns the groups that have overrides, if the brokers list them.
pub(crate) async fn configured_groups(admin: &mut Admin) -> Result<Vec<String>, ClientError> {
    if !admin.is_at_least_kafka_4().await? {
        return Ok(Vec::new());
    }
    Ok(settled(admin.config_resources(configs::ResourceType::Group).await)?.unwrap_or_default())
}

/// Returns the overrides of a group, without Ottla's own keys.
pub(crate) async fn group_config(admin: &mut Admin, id: &str) -> Result<Config, ClientError> {
    let kind = configs::ResourceType::Group;
    let mut entries = Box::pin(admin.config(kind, id)).await?;
    entries.retain(|key, entry| entry.origin == configs::Origin::Dynamic(kind) && !key.starts_with("ottla."));
    Ok(entries.into_iter().filter_map(|(key, entry)| Some((key, entry.value?))).collect())
}

/// Separates an error that a retry may cure, which becomes the outer one, from a final answer.
pub(crate) fn settled<T>(result: Result<T, ClientError>) -> Result<Result<T, ClientError>, ClientError> {
    match result {
        Err(error) if error.is_retriable() => Err(error),
        result => Ok(result),
    }
}

/// Returns the settings of the first broker that responds.
async fn broker_config(admin: &mut Admin) -> Result<BTreeMap<String, Option<String>>, ClientError> {
    let mut result = Ok(BTreeMap::new());
    for id in admin.cluster().await?.brokers {
        result = async {
            let mut broker = admin.at_broker(id).await?;
            let listed = broker.whole_broker_config(id).await?;
            // Brokers show these two only when they are asked for by name.
            let shown = broker.broker_config(id, [SHOWN_ALLOW_EVERYONE, SHOWN_SUPER_USERS]).await?;
            Ok(listed.into_iter().chain(shown).map(|(key, setting)| (key, setting.value)).collect())
        }
        .await;
        if !result.as_ref().is_err_and(ClientError::is_retriable) {
            break;
        }
    }
    result
}

/// Returns a broker's setting without its listener's prefix, if it changes the names of principals.
fn renaming(key: &str, value: &str) -> Option<String> {
    let (name, defaults) = NAMING_KEYS.iter().find(|(name, _)| key.ends_with(name))?;
    (!value.is_empty() && !defaults.contains(&value)).then(|| format!("{name}={value}"))
}
