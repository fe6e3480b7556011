//! Reads and writes everything but records: topics, offsets, settings, ACLs, quotas and SCRAM credentials.

use std::collections::{BTreeMap, BTreeSet};

use anyhow::{Context, Result};
use ottla_archive::defaults::KEYS;
use ottla_archive::manifest::{Acl, Commit, Config, Group, Log, Metadata, Quota, Topic, Topics, User};
use ottla_client::admin::configs::{Origin, ResourceType};
use ottla_client::admin::credentials::{Credential, MARK_PREFIX};
use ottla_client::admin::{acls, check};
use ottla_client::authorization::{Code, Pattern, Permission, Rule};
use ottla_client::{
    Admin, ClientError, ConfigChange, ConfigSource, Effect, ErrorCode, LeaderEpoch, Offset, ScramMechanism,
};
use ottla_config::catalogue::{HOLD_KEY, IMPORT_KEY};

use crate::marker::Marker;
use crate::{consumer_offsets, defaults, pins};

/// The resources other than topics whose settings are saved. Of brokers only the default is, because node ids change.
const CONFIGURED: [ResourceType; 3] = [ResourceType::Broker, ResourceType::Group, ResourceType::ClientMetrics];
/// The items in one request, well below the controller's limit of 10,000 records.
const ITEMS_MAX: usize = 500;
/// The brokers' own topics. Apache Kafka does not flag its catalog of tiered segments as internal.
const INTERNAL: [&str; 6] = [
    consumer_offsets::TOPIC,
    ottla_audit::TOPIC,
    "__cluster_metadata",
    "__remote_log_metadata",
    "__share_group_state",
    "__transaction_state",
];

/// Returns the topics that a backup covers, with empty logs.
pub(crate) async fn topics(admin: &mut Admin) -> Result<Topics> {
    let (mut listed, mut topics) = (admin.topics().await?, Topics::new());
    listed.retain(|topic| !topic.is_internal && is_covered(&topic.name));
    for some in listed.chunks(ITEMS_MAX) {
        let mut configs =
            admin.topic_configs(&some.iter().map(|topic| topic.name.as_str()).collect::<Vec<_>>()).await?;
        for topic in some {
            let attempted = || format!("cannot read the settings of topic {}", topic.name);
            let all = configs.remove(&topic.name).with_context(attempted)?.with_context(attempted)?;
            let value = |key: &str| all.get(key).and_then(|entry| entry.value.as_deref()).unwrap_or_default();
            // Throttles name the brokers of a reassignment, and no migration would end a restored hold.
            let own = all.iter().filter(|(key, entry)| {
                entry.source == ConfigSource::Topic && !key.ends_with(".throttled.replicas") && *key != HOLD_KEY
            });
            let described = Topic {
                id: topic.id.to_string(),
                // A partition that is being moved has additional replicas.
                replicas: topic.partitions.iter().map(|partition| partition.replicas.len()).min().unwrap_or(1),
                config: own.filter_map(|(key, entry)| Some((key.clone(), entry.value.clone()?))).collect(),
                effective: KEYS
                    .iter()
                    .filter_map(|key| Some(((*key).to_owned(), all.get(*key)?.value.clone()?)))
                    .collect(),
                tombstone_ms: value("cleanup.policy")
                    .contains("compact")
                    .then(|| value("delete.retention.ms").parse().unwrap_or(0)),
                logs: vec![Log::default(); topic.partitions.len()],
            };
            topics.insert(topic.name.clone(), described);
        }
    }
    Ok(topics)
}

/// Returns whether the cluster has a partition that these topics lack.
pub(crate) async fn has_new_partitions(admin: &mut Admin, known: &Topics) -> Result<bool> {
    let listed = admin.topics().await?;
    Ok(listed.iter().filter(|topic| !topic.is_internal && is_covered(&topic.name)).any(|topic| {
        let same = known.get(&topic.name).filter(|known| known.id == topic.id.to_string());
        same.is_none_or(|same| same.logs.len() < topic.partitions.len())
    }))
}

/// Returns the topics that a backup should cover, but that brokers hide from its user.
pub(crate) async fn hidden_topics(admin: &mut Admin) -> Result<Vec<String>> {
    // Both requests need only a right on the cluster, and name all topics. Kafka has the first since 4.1.
    let mut names = match admin.config_resources(ResourceType::Topic).await {
        Err(error) if !error.is_retriable() => {
            let brokers = admin.discover_brokers().await?;
            let mut names = BTreeSet::new();
            for directories in admin.log_directories_of(&brokers).await.into_values() {
                names.extend(directories?.into_iter().flat_map(|one| one.replicas.into_keys()).map(|(topic, _)| topic));
            }
            names
        }
        listed => BTreeSet::from_iter(listed?),
    };
    for visible in admin.topics().await? {
        names.remove(&visible.name);
    }
    let mut hidden = Vec::new();
    for name in names.into_iter().filter(|name| is_covered(name)) {
        match admin.topic(&name).await {
            Err(error) if error.code() == Some(ErrorCode::TopicAuthorizationFailed) => hidden.push(name),
            // The topic was deleted between the two lists.
            found => drop(found?),
        }
    }
    Ok(hidden)
}

fn is_covered(topic: &str) -> bool {
    !INTERNAL.contains(&topic) && Marker::of_topic(topic).is_none()
}

/// Returns whether only a mirror or a restore could write to a topic when it was described.
pub(crate) fn is_imported(topic: &Topic) -> bool {
    topic.config.get(IMPORT_KEY).is_some_and(|value| value == "true")
}

pub(crate) async fn imports(admin: &mut Admin, topic: &str) -> Result<bool> {
    let config =
        admin.topic_config(topic).await.with_context(|| format!("cannot read the settings of topic {topic}"))?;
    Ok(config.get(IMPORT_KEY).is_some_and(|entry| entry.value.as_deref() == Some("true")))
}

/// Returns the groups that have offsets. Brokers list all groups to a user who may describe the cluster, as [`read`] requires.
pub(crate) async fn groups(admin: &mut Admin) -> Result<BTreeMap<String, Group>> {
    let mut groups = BTreeMap::new();
    let before = coordinator_epochs(admin).await?;
    let all = admin.groups().await?;
    check_unmoved(&before, &coordinator_epochs(admin).await?)?;
    for (id, listed) in all {
        let is_share = listed.kind == "share";
        let commits = if is_share {
            let starts = admin.offsets_of_group(&id, true).await;
            starts.map(|starts| starts.into_iter().map(|(name, offset)| (name, (offset, String::new()))).collect())
        } else {
            admin.group_commits(&id).await
        };
        let commits = unless(ErrorCode::GroupIdNotFound, commits)
            .with_context(|| format!("cannot read the offsets of group {id}"))?;
        if !commits.is_empty() {
            let commits = commits.into_iter().map(|((topic, partition), (Offset(offset), metadata))| Commit {
                topic,
                partition,
                offset,
                metadata,
            });
            groups.insert(id, Group { is_share, commits: commits.collect() });
        }
    }
    Ok(groups)
}

/// Returns the leader epochs of the offsets topic, with `None` for a partition without a leader.
async fn coordinator_epochs(admin: &mut Admin) -> Result<Vec<Option<LeaderEpoch>>> {
    let topic = admin.topics().await?.into_iter().find(|topic| topic.name == consumer_offsets::TOPIC);
    let partitions = topic.iter().flat_map(|topic| &topic.partitions);
    Ok(partitions.map(|partition| (0 <= partition.leader.0).then_some(partition.leader_epoch)).collect())
}

/// Fails with a retriable error if a coordinator was missing or has moved, because no broker may have listed its groups.
fn check_unmoved(before: &[Option<LeaderEpoch>], after: &[Option<LeaderEpoch>]) -> Result<(), ClientError> {
    if before == after && !after.contains(&None) {
        return Ok(());
    }
    check(
        "ListGroups",
        ErrorCode::CoordinatorNotAvailable.code(),
        Some("a partition of __consumer_offsets has no stable leader"),
    )
}

pub(crate) async fn write_group(admin: &mut Admin, id: &str, group: &Group) -> Result<()> {
    let commits = group
        .commits
        .iter()
        .map(|one| ((one.topic.clone(), one.partition), (Offset(one.offset), one.metadata.clone())));
    let written = if group.is_share {
        admin.set_offsets_of_group(id, true, &commits.map(|(name, (offset, _))| (name, offset)).collect()).await
    } else {
        admin.set_group_commits(id, &commits.collect()).await
    };
    written.with_context(|| {
        format!("cannot set the offsets of group {id}, which must have no members until the restore has finished")
    })
}

pub(crate) async fn read(admin: &mut Admin, warnings: &mut Vec<String>) -> Result<Metadata> {
    let configs = Box::pin(read_configs(admin, warnings)).await?;
    let acls = unless(ErrorCode::SecurityDisabled, admin.acls(&acls::ALL).await)?.into_iter().map(|rule| Acl {
        resource_type: rule.pattern.resource_type.code(),
        name: rule.pattern.name,
        pattern_type: rule.pattern.pattern_type.code(),
        principal: rule.principal,
        host: rule.host,
        operation: rule.operation.code(),
        permission: rule.permission.code(),
    });
    let quotas = admin.quotas().await?.into_iter().map(|(entity, limits)| Quota { entity, limits }).collect();
    let users = admin.stored_credentials().await?.into_iter().map(|(name, mechanism, credential)| {
        let Credential { salt, stored_key, server_key, iterations } = credential;
        User { name, mechanism: mechanism.code(), iterations, salt, stored_key, server_key }
    });
    let (hidden, users): (Vec<_>, Vec<_>) = users.partition(|user| user.stored_key.is_empty());
    if !hidden.is_empty() {
        warnings.push("the backup has no SCRAM passwords: only Ottla reveals their hashes, on its inter-broker listener and with ClusterAction".to_owned());
    }
    let fixed = Box::pin(defaults::fixed(admin)).await?;
    Ok(Metadata { configs, fixed, acls: acls.collect(), quotas, users })
}

async fn read_configs(admin: &mut Admin, warnings: &mut Vec<String>) -> Result<Vec<(i8, String, Config)>> {
    let mut configs = Vec::new();
    for kind in CONFIGURED {
        let (names, origin) = match kind {
            ResourceType::Broker => (Ok(vec![String::new()]), Origin::ClusterDefault),
            _ => (admin.config_resources(kind).await, Origin::Dynamic(kind)),
        };
        for name in tolerate(names, &format!("the backup has no settings of type {kind:?}"), warnings)? {
            let mut config = Config::new();
            for (key, entry) in admin.config(kind, &name).await?.into_iter().filter(|(_, entry)| entry.origin == origin)
            {
                match entry.value {
                    // It names the brokers of this cluster, and would keep those of a new one empty.
                    Some(_) if key == ottla_config::emptied::KEY => {}
                    // No migration would end a restored hold.
                    Some(_) if key == HOLD_KEY => {}
                    Some(value) => drop(config.insert(key, value)),
                    None if key.starts_with(pins::PREFIX) => drop(config.insert(key, pins::VALUE.to_owned())),
                    None => warnings.push(format!("the backup lacks the setting {key}, which brokers keep secret")),
                }
            }
            configs.extend((!config.is_empty()).then_some((kind as i8, name, config)));
        }
    }
    Ok(configs)
}

/// Writes the settings, and returns warnings for those that do not fit the new cluster.
pub(crate) async fn write_configs(admin: &mut Admin, metadata: &Metadata) -> Result<Vec<String>> {
    let mut warnings = Vec::new();
    for kind in CONFIGURED {
        for (_, name, config) in metadata.configs.iter().filter(|(code, ..)| *code == kind as i8) {
            let changes = config.iter().map(|(key, value)| (key.clone(), ConfigChange::Set(value.clone()))).collect();
            let written = admin.alter_config((kind, name), &changes, Effect::Apply).await;
            tolerate(
                written,
                &format!("the settings {config:?} of {kind:?} {name:?} were not restored"),
                &mut warnings,
            )?;
        }
    }
    Ok(warnings)
}

/// Writes the credentials, quotas and ACLs, and returns warnings.
pub(crate) async fn write_users(admin: &mut Admin, metadata: &Metadata) -> Result<Vec<String>> {
    // An existing password stays, because the brokers or this restore may log in with it.
    let existing = admin.scram_credentials().await?;
    for User { name, mechanism, iterations, salt, stored_key, server_key } in metadata.users.clone() {
        let mechanism =
            ScramMechanism::from_code(mechanism).with_context(|| format!("user {name} has an unknown mechanism"))?;
        // With the mark of another password, the operator would delete the one that stays.
        let user = name.strip_prefix(MARK_PREFIX).unwrap_or(&name);
        if !existing.get(user).is_some_and(|mechanisms| mechanisms.contains(&mechanism)) {
            let credential = Credential { salt, stored_key, server_key, iterations };
            admin
                .set_stored_credential(&name, mechanism, &credential)
                .await
                .with_context(|| format!("cannot restore user {name}"))?;
        }
    }
    for some in metadata.quotas.chunks(ITEMS_MAX) {
        let limits = |quota: &Quota| quota.limits.iter().map(|(key, limit)| (key.clone(), Some(*limit))).collect();
        let changes = some.iter().map(|quota| (quota.entity.clone(), limits(quota))).collect();
        if let Some((entity, error)) = admin.alter_quotas(&changes, Effect::Apply).await?.pop_first() {
            return Err(error).context(format!("cannot restore the quotas of {entity:?}"));
        }
    }
    // An interrupted restore must not leave a permission without the denial that limits it.
    let mut acls = metadata.acls.clone();
    acls.sort_by_key(|acl| acl.permission != Permission::Deny.code());
    for some in acls.chunks(ITEMS_MAX) {
        let rules = some.iter().cloned().map(|acl| Rule {
            pattern: Pattern {
                resource_type: Code::of_code(acl.resource_type),
                pattern_type: Code::of_code(acl.pattern_type),
                name: acl.name,
            },
            principal: acl.principal,
            host: acl.host,
            operation: Code::of_code(acl.operation),
            permission: Code::of_code(acl.permission),
        });
        match admin.create_acls(&rules.collect::<Vec<_>>()).await?.into_iter().collect::<Result<(), _>>() {
            Err(error) if error.code() == Some(ErrorCode::SecurityDisabled) => {
                return Ok(vec!["the ACLs were not restored, because this cluster has no authorizer".to_owned()]);
            }
            created => created.context("cannot restore the ACLs")?,
        }
    }
    Ok(Vec::new())
}

/// Treats one error code as an empty result.
pub(crate) fn unless<T: Default>(code: ErrorCode, result: Result<T, ClientError>) -> Result<T, ClientError> {
    result.or_else(|error| if error.code() == Some(code) { Ok(T::default()) } else { Err(error) })
}

/// Turns an error that a retry would not cure into a warning.
fn tolerate<T: Default>(
    result: Result<T, ClientError>,
    effect: &str,
    warnings: &mut Vec<String>,
) -> Result<T, ClientError> {
    match result {
        Err(error) if !error.is_retriable() => {
            warnings.push(format!("{effect}: {error}"));
            Ok(T::default())
        }
        result => result,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn groups_are_listed_again_unless_all_coordinators_stayed() {
        let [old, new] = [1, 2].map(|epoch| Some(LeaderEpoch(epoch)));
        assert!(check_unmoved(&[old, new], &[old, new]).is_ok());
        for (before, after) in [(old, new), (None, None)] {
            assert!(check_unmoved(&[old, before], &[old, after]).is_err_and(|error| error.is_retriable()));
        }
    }
}
