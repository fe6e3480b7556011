//! Creates the ACLs of mirrored topics, and deletes revoked permissions. `ottla_mirroring::acls` decides.

use std::collections::{BTreeMap, BTreeSet};

use ottla_authorization::{Filter, Permission, ResourceType, Rule};
use ottla_client::ClientError;
use ottla_client::admin::acls;
use ottla_mirroring::acls::{Ledger, plan_placeholders, plan_rules};
use ottla_mirroring::client::Role;
use ottla_vocabulary::TopicId;

use crate::endpoint::LazyAdmin;
use crate::internal::{Follower, InternalTopic, Writer};
use crate::report::Failure;
use crate::rights::{describe, may_allow_everyone};
use crate::{Context, SettingError};

/// The number of ACLs in one request, well below a controller's limit of 10,000 records.
pub(super) const ROUND_RULES_MAX: usize = 1000;
/// The subject of the problem that a revoked permission stays.
const REVOCATION: &str = "revoked permissions";
const OF_TOPICS: Filter = Filter { resource_type: ResourceType::Topic, ..acls::ALL };

/// The state between two syncs.
pub(super) struct AclSync<'a> {
    context: &'a Context,
    source: LazyAdmin,
    target: LazyAdmin,
    /// The reader of the ledger, until it has been read.
    reader: Option<Follower<Ledger>>,
    writer: Writer,
    ledger: Ledger,
    /// The rules whose entries in the ledger are newer than their records.
    unsaved: BTreeSet<Rule>,
    /// The rules that the last sync has planned.
    planned: BTreeSet<Rule>,
}

impl<'a> AclSync<'a> {
    pub(super) fn new(context: &'a Context) -> Result<AclSync<'a>, SettingError> {
        let runs = InternalTopic::runs(context)?;
        Ok(AclSync {
            context,
            source: LazyAdmin::new(context.endpoint(Role::SourceAdmin)?),
            target: LazyAdmin::new(context.endpoint(Role::TargetAdmin)?),
            reader: Some(Follower::new(runs.name.clone(), context.endpoint(Role::TargetConsumer)?, Ledger::replay)),
            writer: Writer::new(runs, context.endpoint(Role::Writer)?),
            ledger: Ledger::default(),
            unsaved: BTreeSet::new(),
            planned: BTreeSet::new(),
        })
    }

    /// Brings the target's rules in line with the source's. [`AclSync::save`] must follow, also after an error.
    pub(super) async fn sync(&mut self) -> Result<(), ClientError> {
        let settings = &self.context.settings;
        let rules = self.source.get().await?.acls(&OF_TOPICS).await?;
        // An earlier list could be from before the source was set up again, without its rules.
        let topics = self.source.get().await?.topics().await?;
        let followed = topics.iter().filter(|topic| !settings.is_cut_over(&topic.name));
        let sources: BTreeMap<_, _> =
            followed.filter_map(|topic| Some((settings.mirrored_name(&topic.name)?, topic.id))).collect();
        let mut present = BTreeSet::from_iter(self.target.get().await?.acls(&OF_TOPICS).await?);
        let names = Vec::from_iter(topics.iter().map(|topic| topic.name.clone()));
        let mut planned = plan_rules(settings, &rules, &names, None);
        let if_open = plan_rules(settings, &rules, &names, Some(&present));
        if if_open != planned && may_allow_everyone(self.target.get().await?).await? {
            planned = if_open;
        }
        let created = self.create(&(&planned - &present)).await;
        if created.is_ok() {
            present.extend(planned.iter().cloned());
        }
        self.load().await?;
        for rule in planned.iter().filter(|rule| rule.permission == Permission::Allow) {
            // A rule can be older than its topic.
            let known = self.ledger.0.get(rule).copied();
            let source = sources.get(&rule.pattern.name).copied().or(known).unwrap_or_default();
            if known != Some(source) {
                self.note(rule, Some(source));
            }
        }
        let revoked = match settings.revokes_acls {
            true => self.ledger.plan_deletions(&planned, &sources),
            false => BTreeSet::new(),
        };
        let deleted = self.delete(&revoked, &present).await;
        // Other failures are only logged, because the users of MirrorMaker often may not manage ACLs.
        match (&deleted, revoked.intersection(&present).next()) {
            (Err(error), Some(rule)) => {
                let attempt = format!("delete the ACL \"{}\", which the source has revoked", describe(rule));
                self.context.report.fail(REVOCATION, Failure::of(attempt, error));
            }
            _ => self.context.report.resolve(REVOCATION),
        }
        deleted?;
        for rule in self.planned.difference(&planned).filter(|rule| present.contains(rule) && !revoked.contains(rule)) {
            tracing::warn!(
                topic = rule.pattern.name,
                principal = rule.principal,
                "the target keeps an ACL that the source no longer has ({:?} {:?}); delete it unless it is needed",
                rule.permission,
                rule.operation
            );
        }
        self.planned = planned;
        created
    }

    /// Writes the changes of the ledger.
    pub(super) async fn save(&mut self) -> Result<(), Failure> {
        let records =
            Vec::from_iter(self.unsaved.iter().map(|rule| Ledger::encode(rule, self.ledger.0.get(rule).copied())));
        self.writer.write(records).await.map_err(|error| {
            Failure::of(
                format_args!("note in topic {} which ACLs the mirror may revoke", self.writer.topic.name),
                &error,
            )
        })?;
        self.unsaved.clear();
        Ok(())
    }

    /// Creates denials and then permissions.
    async fn create(&mut self, rules: &BTreeSet<Rule>) -> Result<(), ClientError> {
        for permission in [Permission::Deny, Permission::Allow] {
            let rules = Vec::from_iter(rules.iter().filter(|rule| rule.permission == permission).cloned());
            for chunk in rules.chunks(ROUND_RULES_MAX) {
                self.target.get().await?.create_acls(chunk).await?.into_iter().collect::<Result<(), _>>()?;
            }
        }
        Ok(())
    }

    async fn load(&mut self) -> Result<(), ClientError> {
        let Some(reader) = &self.reader else { return Ok(()) };
        let mut stored = Box::pin(reader.read_once()).await?;
        stored.0.append(&mut self.ledger.0);
        self.ledger = stored;
        self.reader = None;
        Ok(())
    }

    async fn delete(&mut self, rules: &BTreeSet<Rule>, present: &BTreeSet<Rule>) -> Result<(), ClientError> {
        for chunk in Vec::from_iter(plan_placeholders(present, rules)).chunks(ROUND_RULES_MAX) {
            self.target.get().await?.create_acls(chunk).await?.into_iter().collect::<Result<(), _>>()?;
        }
        for chunk in Vec::from_iter(rules).chunks(ROUND_RULES_MAX) {
            let filters = Vec::from_iter(chunk.iter().copied().map(acls::exactly));
            let results = self.target.get().await?.delete_acls(&filters).await?;
            for (rule, result) in chunk.iter().zip(results) {
                result?;
                tracing::info!(topic = rule.pattern.name, principal = rule.principal, "deleted a revoked ACL");
                self.note(rule, None);
            }
        }
        Ok(())
    }

    /// Adds a rule to the ledger, or without a source topic, removes it.
    fn note(&mut self, rule: &Rule, source: Option<TopicId>) {
        match source {
            Some(id) => self.ledger.0.insert(rule.clone(), id),
            None => self.ledger.0.remove(rule),
        };
        self.unsaved.insert(rule.clone());
    }
}
