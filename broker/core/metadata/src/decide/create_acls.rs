//! CreateAcls: validates each access rule separately and turns it into a record.

use std::collections::BTreeSet;

use ottla_authorization::host::{ALL_HOSTS, Range};
use ottla_authorization::resource::CLUSTER_NAME;
use ottla_authorization::{Code, Operation, PatternType, Permission, ResourceType, Rule};
use ottla_wire::ErrorCode;

use super::memory::Estimates;
use super::place::Random;
use super::{Context, Outcome, RECORDS_MAX, Record, Refusal, draw_id, outcome};
use crate::image::access_rules::to_record;
use crate::image::features::MetadataVersion;

/// The maximum number of rules in a cluster: a hundred for each of 5,000 users. Every node keeps all rules in memory,
/// so a runaway script would otherwise bring down all nodes at once, and again at each start.
pub const RULES_MAX: usize = 500_000;

/// Creates access rules. The reply has one result per rule. A rule that already exists or is listed twice is not an
/// error.
pub fn decide_create_acls(
    context: Context<'_>,
    rules: &[Rule],
    random: &mut Random<'_>,
) -> Outcome<Vec<Result<(), Refusal>>> {
    let mut created = BTreeSet::new();
    let mut results = Vec::with_capacity(rules.len());
    for rule in rules {
        let checked = check(context.metadata_version(), rule);
        if checked.is_ok() && !context.image.access_rules.contains(rule) {
            created.insert(rule);
        }
        results.push(checked);
    }
    let mut estimates = Estimates::new(context);
    let counted = check_count(context.image.access_rules.len(), created.len());
    if let Err(refusal) = counted.and_then(|()| estimates.add_acls(created.len())) {
        return outcome(Err(refusal));
    }
    let mut ids = BTreeSet::new();
    let records = created.into_iter().map(|rule| {
        let id = draw_id(random, |id| context.image.access_rules.get(id).is_none() && ids.insert(id));
        Record::from(to_record(id, rule))
    });
    let records = Vec::from_iter(records);
    outcome(estimates.add_settings(&records).map(|()| (records, results)))
}

/// Checks that a cluster with `existing` rules has room for `new` ones.
pub fn check_count(existing: usize, new: usize) -> Result<(), Refusal> {
    if RECORDS_MAX < new {
        return Err(Refusal::new(ErrorCode::PolicyViolation, "Unable to perform excessively large batch operation."));
    }
    if RULES_MAX.saturating_sub(existing) < new {
        let message = format!(
            "A cluster can have at most {RULES_MAX} ACLs (got {}); delete some, or use prefixed ACLs.",
            existing + new
        );
        return Err(Refusal::new(ErrorCode::PolicyViolation, message));
    }
    Ok(())
}

/// Validates a rule. As in Kafka, it may name an operation that does not apply to its resource.
fn check(version: MetadataVersion, rule: &Rule) -> Result<(), Refusal> {
    let refuse = |message: String| Err(Refusal::new(ErrorCode::InvalidRequest, message));
    let (kind, name, pattern_type) = (rule.pattern.resource_type, &rule.pattern.name, rule.pattern.pattern_type);
    if kind == ResourceType::Cluster && name != CLUSTER_NAME {
        return refuse(format!("The only valid name for the CLUSTER resource is {CLUSTER_NAME}"));
    }
    if name.is_empty() {
        return refuse("Invalid empty resource name".to_owned());
    }
    if matches!(kind, ResourceType::Unknown | ResourceType::Any) {
        return refuse(format!("Invalid resourceType {}", kind.constant()));
    }
    if !matches!(pattern_type, PatternType::Literal | PatternType::Prefixed) {
        return refuse(format!("Invalid patternType {}", pattern_type.constant()));
    }
    if matches!(rule.operation, Operation::Unknown | Operation::Any) {
        return refuse(format!("Invalid operation {}", rule.operation.constant()));
    }
    if !matches!(rule.permission, Permission::Deny | Permission::Allow) {
        return refuse(format!("Invalid permissionType {}", rule.permission.constant()));
    }
    if !rule.principal.contains(':') {
        return refuse(format!(
            "Could not parse principal from `{}` (no colon is present separating the principal type from the principal \
             name)",
            rule.principal
        ));
    }
    check_host(version, &rule.host)
}

fn check_host(version: MetadataVersion, host: &str) -> Result<(), Refusal> {
    if host.is_empty() {
        return Err(Refusal::new(ErrorCode::InvalidRequest, "Host pattern cannot be null or empty"));
    }
    if host == ALL_HOSTS || !host.contains('/') {
        return Ok(());
    }
    if !version.has_address_ranges() {
        let message = "CIDR-based ACL host patterns require metadata version 4.4-IV1 or higher.";
        return Err(Refusal::new(ErrorCode::UnsupportedVersion, message));
    }
    let refuse = |why| Refusal::new(ErrorCode::InvalidRequest, format!("Invalid CIDR notation '{host}': {why}"));
    Range::parse(host).map(drop).map_err(refuse)
}
