//! Copies the ACLs, quotas and group settings of a migration. Denials come first, and only revoked permissions are
//! deleted, so a round may stop anywhere.

use std::collections::{BTreeMap, BTreeSet};

use ottla_authorization::{Permission, Rule};
use ottla_client::admin::quotas::{QuotaChanges, QuotaEntity, USER};
use ottla_client::admin::{acls, configs};
use ottla_client::{ClientError, ConfigChange, Effect};
use ottla_mirroring::Config;
use ottla_mirroring::arrival::plan_values;
use ottla_mirroring::client::Role;
use ottla_mirroring::migration::RIGHTS;
use ottla_mirroring::migration::grants::{Fate, Grant};

use super::grants::Grants;
use crate::connector::acls::ROUND_RULES_MAX;
use crate::connector::within_timeout;
use crate::endpoint::LazyAdmin;
use crate::internal::RETRY_PAUSE;
use crate::report::Failure;
use crate::rights::{
    Acls, Rights, configured_groups, describe, extra_permissions, group_config, openness, read, settled,
};
use crate::{Context, SettingError};

/// The number of entities in one request. Each takes up to four of the controller's records.
const ROUND_QUOTAS_MAX: usize = ROUND_RULES_MAX / 4;
/// The number of notes of one kind, so that they leave room for others in the status.
const NOTES_MAX: usize = 10;

type Quotas = BTreeMap<QuotaEntity, BTreeMap<String, f64>>;

/// The state between two rounds.
pub(super) struct RightsSync<'a> {
    context: &'a Context,
    source: LazyAdmin,
    target: LazyAdmin,
    grants: Grants,
    /// The source's quotas in the last round that has copied them.
    quotas: Quotas,
    /// The same for the settings of its groups.
    groups: BTreeMap<String, Config>,
}

impl<'a> RightsSync<'a> {
    pub(super) fn new(context: &'a Context) -> Result<RightsSync<'a>, SettingError> {
        Ok(RightsSync {
            context,
            source: LazyAdmin::new(context.endpoint(Role::SourceAdmin)?),
            target: LazyAdmin::new(context.endpoint(Role::TargetAdmin)?),
            grants: Grants::new(context)?,
            quotas: Quotas::new(),
            groups: BTreeMap::new(),
        })
    }

    /// Copies everything once, and reports failures. Returns whether the target may get the source's records.
    pub(super) async fn round(&mut self) -> bool {
        let context = self.context;
        if context.settings.sync_acls.is_some() {
            let denied = within_timeout(context, Box::pin(self.deny())).await;
            let Some((source, target)) = context.report.outcome(RIGHTS, denied) else { return false };
            let permitted = within_timeout(context, Box::pin(self.permit(&source, &target))).await;
            context.report.outcome("permissions", permitted);
        }
        let failure = |error| Failure::of("copy the settings of groups", &error);
        let copied = within_timeout(context, async { Box::pin(self.configure_groups()).await.map_err(failure) }).await;
        context.report.outcome("settings of groups", copied);
        true
    }

    /// Makes the target enforce the source's denials. Returns the earlier rights of the source and the target.
    async fn deny(&mut self) -> Result<(Rights, Rights), Failure> {
        let context = self.context;
        let on_source = |error| Failure::of(format_args!("read the rights in {}", context.source()), &error);
        let on_target = |error| Failure::of(format_args!("read the rights in {}", context.target()), &error);
        let source = read(self.source.get().await.map_err(on_source)?).await.map_err(on_source)?;
        let target = read(self.target.get().await.map_err(on_target)?).await.map_err(on_target)?;
        let obstacle = match &source.acls {
            Acls::Unreadable(why) => {
                Some(format!("the source's ACLs cannot be read ({why}); allow Describe on that cluster"))
            }
            _ => openness(&source, &target).into_iter().next(),
        };
        if let Some(obstacle) = obstacle {
            let otherwise = "or to manage rights yourself, set sync.topic.acls.enabled=false";
            return Err(Failure::lasting(format!("{obstacle}, {otherwise}")));
        }
        if !matches!((&source.acls, &target.acls), (Acls::Rules(_), Acls::Rules(_))) {
            return Ok((source, target));
        }
        let mut denials = missing(&source, &target, Permission::Deny);
        self.create(&denials).await?;
        // Brokers apply metadata late. The round has a time limit.
        while !denials.is_empty() {
            tokio::time::sleep(RETRY_PAUSE / 10).await;
            let admin = self.target.get().await.map_err(on_target)?;
            let present = BTreeSet::from_iter(admin.acls(&acls::ALL).await.map_err(on_target)?);
            denials.retain(|rule| !present.contains(rule));
        }
        Ok((source, target))
    }

    /// Follows revocations, and copies quotas and then permissions, except for those that KafkaUsers own.
    async fn permit(&mut self, source: &Rights, target: &Rights) -> Result<(), Failure> {
        let failure = |error| Failure::of("record the source's permissions in the status topic", &error);
        let admin = self.target.get().await.map_err(failure)?;
        let dropped = Box::pin(self.grants.update(admin, source, target)).await.map_err(failure)?;
        let revoked = Box::pin(self.revoke(&dropped)).await;
        self.context.report.outcome("revoked permissions", revoked);
        let notes = match (&source.quotas, &target.quotas) {
            (Ok(source), Ok(target)) => {
                self.limit(source, target).await.map_err(|error| Failure::of("copy quotas", &error))?
            }
            (Err(why), _) => vec![format!("quotas are not copied, because the source's cannot be read: {why}")],
            (_, Err(why)) => vec![format!("quotas are not copied, because the target's cannot be read: {why}")],
        };
        self.note("quotas", notes);
        let (owned, permissions): (Vec<Rule>, Vec<Rule>) = missing(source, target, Permission::Allow)
            .into_iter()
            .partition(|rule| self.grants.is_owned(&rule.principal));
        let mut extra = BTreeSet::from_iter(extra_permissions(source, target).0);
        extra.extend(dropped.into_iter().filter(|(_, grant)| grant.fate == Some(Fate::Kept)).map(|(rule, _)| rule));
        let extra = Vec::from_iter(extra);
        for (subject, rules, text) in [
            ("missing permissions", owned, "is missing on the target; add it to the KafkaUser"),
            ("extra permissions", extra, "exists only on the target; delete it unless it is needed"),
            ("foreign rules", source.foreign.clone(), "is not copied, because Kafka has no such resource or operation"),
        ] {
            self.note(subject, rules.iter().map(|rule| format!("the ACL \"{}\" {text}", describe(rule))).collect());
        }
        self.create(&permissions).await
    }

    /// Deletes the revoked permissions that the mirror has created. Those of KafkaUsers are a failure.
    async fn revoke(&mut self, dropped: &[(Rule, Grant)]) -> Result<(), Failure> {
        let revoked = |is_copied: bool| {
            let wanted = Grant { is_copied, fate: Some(Fate::Revoked) };
            Vec::from_iter(dropped.iter().filter(|(_, grant)| *grant == wanted).map(|(rule, _)| rule.clone()))
        };
        let failure = |error| Failure::of("delete the permissions that the source has revoked", &error);
        for chunk in revoked(true).chunks(ROUND_RULES_MAX) {
            let filters = Vec::from_iter(chunk.iter().map(acls::exactly));
            let answers = self.target.get().await.map_err(failure)?.delete_acls(&filters).await.map_err(failure)?;
            for (rule, answer) in chunk.iter().zip(answers) {
                answer.map_err(failure)?;
                tracing::info!("deleted a revoked ACL: {}", describe(rule));
            }
            self.grants.forget(chunk).await.map_err(failure)?;
        }
        let owned = revoked(false);
        let Some((first, others)) = owned.split_first() else { return Ok(()) };
        let more = if others.is_empty() { String::new() } else { format!(" and {} more", others.len()) };
        Err(Failure::lasting(format!(
            "KafkaUsers allow what the source does not: {}{more}; run `ottla migrate plan` again, apply its KafkaUsers, \
             and delete those that it no longer has",
            describe(first)
        )))
    }

    /// Creates rules. One that is refused does not hold up the others.
    async fn create(&mut self, rules: &[Rule]) -> Result<(), Failure> {
        let cluster = self.context.target();
        let failure = |error| Failure::of(format_args!("create ACLs in {cluster}"), &error);
        let mut result = Ok(());
        for chunk in rules.chunks(ROUND_RULES_MAX) {
            let answers = self.target.get().await.map_err(failure)?.create_acls(chunk).await.map_err(failure)?;
            let mut absent = Vec::new();
            for (rule, answer) in chunk.iter().zip(answers) {
                if answer.as_ref().is_err_and(|error| error.code().is_some() && !error.is_retriable()) {
                    absent.push(rule.clone());
                }
                let acl = describe(rule);
                let refused = |error| Failure::of(format_args!("create the ACL \"{acl}\" in {cluster}"), &error);
                result = result.and(answer.map_err(refused));
            }
            let forgotten = self.grants.forget(&absent).await;
            result = result.and(forgotten.map_err(failure));
        }
        result
    }

    /// Copies quotas, and returns notes on the differences that remain.
    async fn limit(&mut self, source: &Quotas, target: &Quotas) -> Result<Vec<String>, ClientError> {
        let mut notes = Vec::new();
        let mut changes: Vec<(QuotaEntity, QuotaChanges)> = Vec::new();
        for (entity, values) in source.iter().filter(|(entity, values)| target.get(*entity) != Some(*values)) {
            let user = entity.get(USER).and_then(Option::as_deref).filter(|_| entity.len() == 1);
            let due = plan_values(values, self.quotas.get(entity), target.get(entity));
            if due.is_empty() || user.is_some_and(|user| self.grants.is_owned(user)) {
                notes.push(format!("the quotas of {} differ between the clusters", describe_entity(entity)));
            } else {
                changes.push((entity.clone(), due.into_iter().map(|(key, value)| (key, Some(value))).collect()));
            }
        }
        for chunk in changes.chunks(ROUND_QUOTAS_MAX) {
            let chunk = BTreeMap::from_iter(chunk.iter().cloned());
            for (entity, error) in self.target.get().await?.alter_quotas(&chunk, Effect::Apply).await? {
                if error.is_retriable() {
                    return Err(error);
                }
                notes.push(format!("the quotas of {} are not copied: {error}", describe_entity(&entity)));
            }
        }
        let extra = target.keys().filter(|entity| !source.contains_key(*entity));
        notes.extend(extra.map(|entity| format!("the quotas of {} exist only on the target", describe_entity(entity))));
        self.quotas.clone_from(source);
        Ok(notes)
    }

    async fn configure_groups(&mut self) -> Result<(), ClientError> {
        let mut ids = configured_groups(self.source.get().await?).await?;
        ids.retain(|id| self.context.settings.groups.selects(id));
        self.groups.retain(|id, _| ids.contains(id));
        let mut notes = Vec::new();
        for id in ids {
            match settled(self.configure_group(&id).await)? {
                Ok(keys) => notes.extend(keys.iter().map(|key| format!("group {id} has another {key} on the target"))),
                Err(error) => notes.push(format!("not all settings of group {id} are copied: {error}")),
            }
        }
        self.note("settings of groups", notes);
        Ok(())
    }

    /// Copies a group's settings one by one, because the target's bounds may refuse some of them. Returns the keys
    /// whose values the target keeps, because its owner may have changed them.
    async fn configure_group(&mut self, id: &str) -> Result<Vec<String>, ClientError> {
        let values = group_config(self.source.get().await?, id).await?;
        let target = self.target.get().await?;
        let present = group_config(target, id).await?;
        let due = plan_values(&values, self.groups.get(id), Some(&present));
        let is_kept = |key: &&String| !due.contains_key(*key) && present.get(*key) != values.get(*key);
        let kept = values.keys().filter(is_kept).cloned().collect();
        let mut result = Ok(());
        for (key, value) in due {
            let change = BTreeMap::from([(key, ConfigChange::Set(value))]);
            let altered = target.alter_config((configs::ResourceType::Group, id), &change, Effect::Apply).await;
            result = result.and(altered);
        }
        result?;
        self.groups.insert(id.to_owned(), values);
        Ok(kept)
    }

    fn note(&self, subject: &'static str, mut lines: Vec<String>) {
        if NOTES_MAX < lines.len() {
            let more = lines.len() - NOTES_MAX;
            lines.truncate(NOTES_MAX);
            lines.push(format!("{subject}: {more} more; see `ottla migrate verify`"));
        }
        self.context.report.note(subject, lines);
    }
}

/// Returns the source's denials or permissions that the target lacks.
fn missing(source: &Rights, target: &Rights, permission: Permission) -> Vec<Rule> {
    let rules = source.rules().difference(target.rules());
    rules.filter(|rule| rule.permission == permission).cloned().collect()
}

fn describe_entity(entity: &QuotaEntity) -> String {
    let parts = entity.iter().map(|(kind, name)| format!("{kind} {}", name.as_deref().unwrap_or("<default>")));
    Vec::from_iter(parts).join(" and ")
}
