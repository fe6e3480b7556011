//! Records in a migration's status topic which permissions have come from the source, and finds those that it has dropped.
//!
//! An ACL does not name its author. Its record is stored before it is created, so no kill leaves one unaccounted for.

use std::collections::{BTreeMap, BTreeSet};

use ottla_authorization::{Permission, ResourceType, Rule};
use ottla_client::{Admin, ClientError};
use ottla_config::catalogue::HOLD_KEY;
use ottla_mirroring::arrival::can_be_kafka_user;
use ottla_mirroring::client::Role;
use ottla_mirroring::migration::grants::{Grant, decide_fate};
use ottla_mirroring::migration::{Hold, Stage, Status};

use crate::internal::{Follower, InternalTopic, Writer};
use crate::rights::{Rights, extra_permissions};
use crate::{Context, SettingError};

/// The most topics or groups whose marks are read in one request, which keeps the response small.
const CHUNK_NAMES_MAX: usize = 1000;

/// The records of permissions.
pub(super) struct Grants {
    has_kafka_users: bool,
    reader: Follower<Status>,
    writer: Writer,
    /// `None` until they are read, and after a write whose result is unknown.
    stored: Option<BTreeMap<String, Grant>>,
}

impl Grants {
    pub(super) fn new(context: &Context) -> Result<Grants, SettingError> {
        let topic = InternalTopic::migration(context)?;
        Ok(Grants {
            has_kafka_users: context.settings.has_kafka_users,
            reader: Follower::new(topic.name.clone(), context.endpoint(Role::TargetConsumer)?, Status::replay),
            writer: Writer::new(topic, context.endpoint(Role::TargetProducer)?),
            stored: None,
        })
    }

    /// Returns whether a principal's permissions and quotas are left to its KafkaUser.
    pub(super) fn is_owned(&self, principal: &str) -> bool {
        self.has_kafka_users && can_be_kafka_user(principal)
    }

    /// Records the permissions that are about to be copied, and those of KafkaUsers. Returns the ones that only the target
    /// still has, each with a fate.
    pub(super) async fn update(
        &mut self,
        admin: &mut Admin,
        source: &Rights,
        target: &Rights,
    ) -> Result<Vec<(Rule, Grant)>, ClientError> {
        let mut grants = self.load().await?;
        // Forget deleted ACLs, since someone else may recreate them. Keep KafkaUsers', which can be applied late.
        let existing = BTreeSet::from_iter(source.rules().union(target.rules()).map(ToString::to_string));
        grants.retain(|key, grant| !grant.is_copied || existing.contains(key));
        for rule in source.rules().iter().filter(|rule| rule.permission == Permission::Allow) {
            let is_owned = self.is_owned(&rule.principal);
            if is_owned || !target.rules().contains(rule) {
                grants.insert(rule.to_string(), Grant { is_copied: !is_owned, fate: None });
            } else if let Some(grant) = grants.get_mut(&rule.to_string()) {
                grant.fate = None;
            }
        }
        let (mut extra, others) = extra_permissions(source, target);
        extra.retain(|rule| self.is_owned(&rule.principal) || grants.contains_key(&rule.to_string()));
        extra.extend(others.into_iter().filter(|rule| grants.contains_key(&rule.to_string())));
        let are_decided = extra.iter().all(|rule| grants.get(&rule.to_string()).is_some_and(|one| one.fate.is_some()));
        let moved = if are_decided { Vec::new() } else { Box::pin(self.read_moved(admin)).await? };
        let mut dropped = Vec::new();
        for rule in extra {
            let was_seen = grants.contains_key(&rule.to_string());
            let grant = grants.entry(rule.to_string()).or_default();
            grant.fate.get_or_insert_with(|| decide_fate(&rule, was_seen, &moved));
            dropped.push((rule, *grant));
        }
        self.save(grants).await?;
        Ok(dropped)
    }

    /// Removes the records of rules that were deleted or refused. An administrator may create those.
    pub(super) async fn forget(&mut self, rules: &[Rule]) -> Result<(), ClientError> {
        if rules.is_empty() {
            return Ok(());
        }
        let mut grants = self.load().await?;
        for rule in rules {
            grants.remove(&rule.to_string());
        }
        self.save(grants).await
    }

    async fn load(&mut self) -> Result<BTreeMap<String, Grant>, ClientError> {
        if self.stored.is_none() {
            self.stored = Some(self.read_status().await?.grants);
        }
        Ok(self.stored.clone().unwrap_or_default())
    }

    async fn save(&mut self, grants: BTreeMap<String, Grant>) -> Result<(), ClientError> {
        let old = Status { grants: self.stored.take().unwrap_or_default(), ..Status::default() };
        let new = Status { grants, ..Status::default() };
        Box::pin(self.writer.write(new.changes_since(&old))).await?;
        self.stored = Some(new.grants);
        Ok(())
    }

    /// Returns the topics and groups that have lost their marks. Their stored stages lag, most of all after `--force`.
    async fn read_moved(&mut self, admin: &mut Admin) -> Result<Vec<(ResourceType, String)>, ClientError> {
        let mut status = self.read_status().await?;
        status.topics.retain(|_, topic| topic.stage != Stage::Conflict);
        status.groups.retain(|_, group| group.stage != Stage::Conflict);
        let topics = Vec::from_iter(status.topics.keys().map(String::as_str));
        let groups = Vec::from_iter(status.groups.keys().map(String::as_str));
        let mut moved = Vec::new();
        for chunk in topics.chunks(CHUNK_NAMES_MAX) {
            let mut open = admin.topic_settings(chunk, &[HOLD_KEY]).await?;
            open.retain(|_, values| values.get(HOLD_KEY).and_then(|text| Hold::parse(text)).is_none());
            moved.extend(open.into_keys().map(|name| (ResourceType::Topic, name)));
        }
        for chunk in groups.chunks(CHUNK_NAMES_MAX) {
            let marks = admin.group_values(chunk, HOLD_KEY).await?;
            let open = chunk.iter().filter(|id| !marks.contains_key(**id));
            moved.extend(open.map(|&id| (ResourceType::Group, id.to_owned())));
        }
        Ok(moved)
    }

    /// Reads the status topic. The first round can come before its creation.
    async fn read_status(&mut self) -> Result<Status, ClientError> {
        match Box::pin(self.reader.read_existing()).await {
            Err(error) if error.is_unknown_topic() => Ok(Status::default()),
            read => read,
        }
    }
}
