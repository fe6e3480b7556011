//! Compares the ACLs and quotas of both clusters.

use std::collections::BTreeSet;

use anyhow::{Result, anyhow, bail};
use ottla_client::authorization::Permission;
use ottla_mirror::rights::{Acls, Rights, describe, extra_permissions, openness, read};

use super::{Comparison, Findings};
use crate::migrate::losses::{ROLE, roles};

/// Reports missing rules and quotas, and anything by which the new cluster allows more.
pub(super) async fn compare(comparison: &mut Comparison) -> Result<()> {
    let Comparison { old, new, settings, findings } = comparison;
    if settings.sync_acls.is_none() {
        findings.note(
            "acl",
            "",
            "ACLs and quotas are not compared, because the mirror has sync.topic.acls.enabled=false",
        );
        return Ok(());
    }
    let old = Box::pin(read(&mut old.admin)).await?;
    let new = Box::pin(read(&mut new.admin)).await?;
    let result = compare_quotas(&old, &new, findings);
    findings.checked("quota", "", result);
    compare_acls(&old, &new, findings)
}

fn compare_quotas(old: &Rights, new: &Rights, findings: &mut Findings) -> Result<()> {
    let old = old.quotas.as_ref().map_err(|why| anyhow!("cannot read the old cluster's quotas: {why}"))?;
    let new = new.quotas.as_ref().map_err(|why| anyhow!("cannot read the new cluster's quotas: {why}"))?;
    for entity in old.keys().chain(new.keys()).collect::<BTreeSet<_>>() {
        let parts = entity.iter().map(|(kind, name)| format!("{kind}={}", name.as_deref().unwrap_or("<default>")));
        let name = parts.collect::<Vec<_>>().join(",");
        let expected = old.get(entity).cloned().unwrap_or_default();
        findings.compare_values("quota", &name, &expected, new.get(entity));
        for (key, value) in new.get(entity).into_iter().flatten().filter(|(key, _)| !expected.contains_key(*key)) {
            findings.note("quota", &name, format!("only the new cluster has {key}={value}"));
        }
    }
    Ok(())
}

fn compare_acls(old: &Rights, new: &Rights, findings: &mut Findings) -> Result<()> {
    match (&old.acls, &new.acls) {
        (Acls::NoAuthorizer, _) => return Ok(()),
        (Acls::Unreadable(why), _) => bail!("cannot read the old cluster's ACLs: {why}"),
        (_, Acls::Unreadable(why)) => bail!("cannot read the new cluster's ACLs: {why}"),
        (Acls::Rules(_), Acls::NoAuthorizer) => {}
        (Acls::Rules(expected), Acls::Rules(found)) => {
            for rule in expected.difference(found) {
                findings.differs("acl", &rule.principal, format!("the new cluster lacks: {}", describe(rule)));
            }
            for principal in roles(expected) {
                findings.differs("acl", principal, ROLE);
            }
            for rule in found.difference(expected).filter(|rule| rule.permission == Permission::Deny) {
                findings.note("acl", &rule.principal, format!("only the new cluster has: {}", describe(rule)));
            }
        }
    }
    for sentence in openness(old, new) {
        findings.differs("acl", "", sentence);
    }
    let (of_old_users, of_others) = extra_permissions(old, new);
    for rule in &of_old_users {
        findings.differs("acl", &rule.principal, format!("only the new cluster has: {}", describe(rule)));
    }
    for rule in &of_others {
        findings.note("acl", &rule.principal, format!("only the new cluster has: {}", describe(rule)));
    }
    Ok(())
}
