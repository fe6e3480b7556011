//! Confines a tenant's users to its grant: refuses a KafkaUser that asks for more, and takes away what a user on the
//! brokers has beyond it.

use std::collections::BTreeSet;

use ottla_authorization::{Operation, Permission, ResourceType, Rule};
use ottla_crds::raw::KafkaUser;
use ottla_crds::{Path, Status};
use ottla_model::finding::{Finding, Findings, Reason, Subject};
use ottla_model::tenancy::{login_of, tenant_of};
use ottla_vocabulary::Timestamp;

use super::asked::{Asked, Authentication, is_host};
use super::{PasswordChange, UserChange, UserPlan, UserQuotas, refused};
use crate::model::UserController;
use crate::quotas::{self, Quotas};
use crate::tenancy::Grant;
use crate::validate::field;

/// The most rules of a user, and the longest name in one. The operator reads the rules of all users in one response.
const RULES_MAX: usize = 200;
const NAME_BYTES_MAX: usize = 249;

/// Returns the change that takes from a user whatever exceeds its grant. It does not depend on the KafkaUser, which the
/// tenant can pause, break or hide from the operator.
pub fn confine(grant: &Grant, rules: Option<&BTreeSet<Rule>>, quotas: Option<&UserQuotas>) -> UserChange {
    let allowing = || rules.into_iter().flatten().filter(|rule| rule.permission == Permission::Allow);
    let delete = allowing().filter(|rule| why_excessive(grant, rule).is_some()).cloned().collect();
    let mut change = UserChange { delete, ..UserChange::default() };
    let (Some(quotas), none) = (quotas, Quotas::new()) else { return change };
    let with_rights = allowing().filter_map(|rule| rule.principal.strip_prefix("User:"));
    for username in with_rights.chain(quotas.keys().map(String::as_str)).collect::<BTreeSet<_>>() {
        let present = quotas.get(username).unwrap_or(&none);
        change.quotas.insert(username.to_owned(), quotas::changes(present, &capped(grant, present)));
    }
    change.quotas.retain(|_, changes| !changes.is_empty());
    change
}

/// Admits a user that the brokers do not know yet, if the tenant's `count` of users leaves room. Otherwise returns the
/// plan that refuses it.
pub fn reserve(
    grant: &Grant,
    count: &mut u64,
    resource: &KafkaUser,
    plan: &UserPlan,
    now: Timestamp,
) -> Option<UserPlan> {
    let UserChange { create, password, quotas, .. } = &plan.change;
    if create.is_empty() && quotas.is_empty() && !matches!(password, Some(PasswordChange::Set { .. })) {
        return None;
    }
    if *count < grant.users_max {
        *count += 1;
        return None;
    }
    let (cap, mut findings) = (grant.users_max, Findings::default());
    let why =
        format!("may have at most {cap} users (has {count}): delete one, or ask the cluster's owner to raise maxUsers");
    refuse(&field(&["metadata", "namespace"]), &why, &mut findings);
    Some(refused(resource, &findings, now))
}

/// Refuses a tenant's user with too many rules. This comes before they are read, because other tenants wait meanwhile.
pub(super) fn check_size(resource: &KafkaUser, findings: &mut Findings) {
    let count: usize = resource.spec.acls().iter().map(|entry| entry.operations().len().max(1)).sum();
    if RULES_MAX < count && tenant_of(resource).is_some() {
        let why = format!("must have at most {RULES_MAX} operations (got {count}): use patternType: prefix");
        refuse(&field(&["spec", "authorization", "acls"]), &why, findings);
    }
}

/// Refuses new denials for a user that has too many from earlier KafkaUsers. They could otherwise pile up without limit.
pub(super) fn check_denials(left_over: usize) -> Result<(), Finding> {
    if left_over < RULES_MAX {
        return Ok(());
    }
    let message = format!(
        "spec.authorization.acls may add denials only while the user has fewer than {RULES_MAX} others (has {left_over}): ask the \
         cluster's owner to delete those"
    );
    Err(Finding { subject: Subject::User, reason: Reason::NotGranted, message })
}

/// Returns whether a rule is within the grant, and reports it otherwise. `path` is that of its entry in the list of ACLs.
pub(super) fn admits(grant: &Grant, resource: &KafkaUser, rule: &Rule, path: &Path, findings: &mut Findings) -> bool {
    let Some((fields, why)) = why_excessive(grant, rule) else { return true };
    let path = fields.iter().fold(path.clone(), |path, name| path.field(name));
    if rule.permission == Permission::Deny {
        // Without this rule, the user could do more than its author wants.
        refuse(&path, &why, findings);
    } else {
        report_excess(resource, &path, &why, findings);
    }
    false
}

/// Reports and removes the rest of what a user asks for beyond the grant, and gives it the quotas that it leaves out.
pub(super) fn restrict(
    grant: &Grant,
    resource: &KafkaUser,
    asked: &mut Asked,
    controller: &UserController,
    findings: &mut Findings,
) {
    let login = login_of(resource);
    // A super user has all rights, and nobody would revoke those of an ignored user.
    if !controller.forgets(&login) {
        let why = format!(
            "must not name a super user or one that the cluster ignores at present (got {login}): ask its owner"
        );
        refuse(&field(&["metadata", "name"]), &why, findings);
    }
    // A certificate cannot be revoked, and the namespace may pass to another team.
    if let Authentication::Certificate(term) = asked.authentication
        && controller.term.days().0 < term.days().0
    {
        let why = format!("must be at most {} in this namespace (got {})", controller.term.days().0, term.days().0);
        report_excess(resource, &field(&["spec", "authentication", "validityDays"]), &why, findings);
        asked.authentication = Authentication::Certificate(controller.term);
    }
    for (name, key) in quotas::KEYS {
        let why = match (asked.quotas.get(key), grant.quotas.get(key)) {
            (Some(value), Some(cap)) if cap < value => format!("must be at most {cap} in this namespace (got {value})"),
            // It would override the cluster's default.
            (Some(_), None) => {
                "is not granted: remove it, or ask the cluster's owner to set it in the grant".to_owned()
            }
            _ => continue,
        };
        report_excess(resource, &field(&["spec", "quotas", name]), &why, findings);
    }
    asked.quotas = capped(grant, &asked.quotas);
}

fn capped(grant: &Grant, quotas: &Quotas) -> Quotas {
    grant.quotas.iter().map(|(key, cap)| (key.clone(), quotas.get(key).map_or(*cap, |own| own.min(*cap)))).collect()
}

/// Returns the field of a rule that exceeds the grant, and why.
fn why_excessive(grant: &Grant, rule: &Rule) -> Option<(&'static [&'static str], String)> {
    use Operation::{
        All, Alter, AlterConfigs, Create, Delete, Describe, DescribeConfigs, IdempotentWrite, Read, Write,
    };
    let (kind, name) = (rule.pattern.resource_type, &rule.pattern.name);
    if let Some(why) = grant.why_foreign(name).filter(|_| kind != ResourceType::Cluster) {
        return Some((&["resource", "name"], why));
    }
    if NAME_BYTES_MAX < name.len() {
        return Some((&["resource", "name"], format!("must have at most {NAME_BYTES_MAX} bytes (got {})", name.len())));
    }
    if NAME_BYTES_MAX < rule.host.len() || !is_host(&rule.host) {
        return Some((&["host"], format!("must be an IP address or a range (got {:?})", rule.host)));
    }
    let granted: &[Operation] = match kind {
        ResourceType::Topic if grant.allows_topic_admin => {
            &[Read, Write, Describe, DescribeConfigs, Delete, Create, Alter, AlterConfigs, All]
        }
        ResourceType::Topic => &[Read, Write, Describe, DescribeConfigs, Delete],
        // With AlterConfigs, a share group could name another's topic for its dead letters.
        ResourceType::Group => &[Read, Describe, DescribeConfigs, Delete],
        // All includes TwoPhaseCommit, whose transactions never time out.
        ResourceType::TransactionalId => &[Write, Describe],
        ResourceType::Cluster => &[IdempotentWrite],
        _ => &[],
    };
    if rule.permission == Permission::Deny || granted.contains(&rule.operation) {
        return None;
    }
    Some((&[], format!("may allow only {granted:?} in this namespace (got {:?})", rule.operation)))
}

/// Reports a part of a spec that the user does not get. If that very spec was ready, the grant has shrunk, and a refusal
/// would also stop the renewal of the user's credentials.
fn report_excess(resource: &KafkaUser, path: &Path, why: &str, findings: &mut Findings) {
    let was_accepted =
        resource.status.observed_generation == resource.metadata.generation && resource.status.holds("Ready");
    add(path, why, if was_accepted { &mut findings.warnings } else { &mut findings.refusals });
}

fn refuse(path: &Path, why: &str, findings: &mut Findings) {
    add(path, why, &mut findings.refusals);
}

fn add(path: &Path, why: &str, findings: &mut Vec<Finding>) {
    findings.push(Finding { subject: Subject::User, reason: Reason::NotGranted, message: format!("{path} {why}") });
    // All operations of an entry share its name and its host.
    findings.dedup();
}
