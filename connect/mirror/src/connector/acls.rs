//! Creates the ACLs of mirrored topics, and deletes revoked permissions. `ottla_mirroring::acls` decides.

use std::collections::{BTreeMap, BTreeSet};

use ottla_authorization::{Filter, Permission, ResourceType, Rule};
use ottla_client::admin::acls;
use ottla_client::{ClientError, NewRecord};
use ottla_mirroring::acls::{Ledger, Ledgers, plan_placeholders, plan_rules};
use ottla_mirroring::client::Role;
use ottla_vocabulary::TopicId;

use crate::endpoint::LazyAdmin;
use crate::internal::{Follower, new_record, producer};
use crate::report::Failure;
use crate::rights::{describe, may_allow_everyone};
use crate::{Context, Endpoint, OFFSET_TOPIC, SettingError, read_endpoint};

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
    /// The worker's own login, which may use its offset topic.
    worker: Endpoint,
    offset_topic: String,
    /// The readers of the offset topic and the runs topic, until the ledger has been read.
    readers: Option<(Follower<Ledgers>, Follower<Ledger>)>,
    /// The name of the ledger.
    name: String,
    ledger: Ledger,
    /// The rules whose entries in the ledger are newer than their records.
    unsaved: BTreeSet<Rule>,
    /// The rules that the last sync has planned.
    planned: BTreeSet<Rule>,
}

impl<'a> AclSync<'a> {
    pub(super) fn new(context: &'a Context) -> Result<AclSync<'a>, SettingError> {
        let policy = &context.settings.policy;
        let worker = read_endpoint(&context.worker, &context.client_id())?;
        let Some(offset_topic) = context.worker.get(OFFSET_TOPIC).map(|name| name.trim().to_owned()) else {
            return Err(SettingError::new(OFFSET_TOPIC, "is required; add it to the worker's settings"));
        };
        let offsets = Follower::new(offset_topic.clone(), worker.clone(), Ledgers::replay);
        let runs = Follower::new(policy.runs_topic(), context.endpoint(Role::TargetConsumer)?, Ledger::replay_runs);
        Ok(AclSync {
            context,
            source: LazyAdmin::new(context.endpoint(Role::SourceAdmin)?),
            target: LazyAdmin::new(context.endpoint(Role::TargetAdmin)?),
            worker,
            offset_topic,
            readers: Some((offsets, runs)),
            name: Ledger::name(policy),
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
        let missing = &planned - &present;
        let denied = self.create(&missing, Permission::Deny).await;
        self.load().await?;
        for rule in planned.iter().filter(|rule| rule.permission == Permission::Allow) {
            // A rule can be older than its topic.
            let known = self.ledger.0.get(rule).copied();
            let source = sources.get(&rule.pattern.name).copied().or(known).unwrap_or_default();
            if known != Some(source) {
                self.note(rule, Some(source));
            }
        }
        let created = if denied.is_ok() { self.permit(&missing).await } else { denied };
        if created.is_ok() {
            present.extend(missing);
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
    pub(super) async fn save(&mut self) -> Result<(), ClientError> {
        if self.unsaved.is_empty() {
            return Ok(());
        }
        let entries =
            self.unsaved.iter().map(|rule| Ledger::encode(&self.name, rule, self.ledger.0.get(rule).copied()));
        let records = Vec::from_iter(entries.map(|entry| NewRecord { partition: None, ..new_record(entry) }));
        Box::pin(async { producer(&self.worker).await?.send(&self.offset_topic, &records).await }).await?;
        self.unsaved.clear();
        Ok(())
    }

    /// Creates those of the rules that have this kind of permission.
    async fn create(&mut self, rules: &BTreeSet<Rule>, permission: Permission) -> Result<(), ClientError> {
        let rules = Vec::from_iter(rules.iter().filter(|rule| rule.permission == permission).cloned());
        for chunk in rules.chunks(ROUND_RULES_MAX) {
            self.target.get().await?.create_acls(chunk).await?.into_iter().collect::<Result<(), _>>()?;
        }
        Ok(())
    }

    /// Creates permissions once the ledger is saved, so that a kill leaves none that the next connector would not revoke.
    async fn permit(&mut self, rules: &BTreeSet<Rule>) -> Result<(), ClientError> {
        self.save().await?;
        self.create(rules, Permission::Allow).await
    }

    async fn load(&mut self) -> Result<(), ClientError> {
        let Some((offsets, runs)) = &self.readers else { return Ok(()) };
        if let Some(stored) = Box::pin(offsets.read_existing()).await?.0.remove(&self.name) {
            self.ledger = stored;
        } else {
            self.ledger = Box::pin(runs.read_once()).await?;
            self.unsaved.extend(self.ledger.0.keys().cloned());
        }
        self.readers = None;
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
