//! Sets and removes the seals that keep super users from a migration's source topics. `ottla_mirroring::migration::fencing`
//! describes them.

use std::collections::BTreeMap;

use ottla_authorization::rule::EVERYONE;
use ottla_authorization::{Filter, ResourceType, Rule};
use ottla_client::admin::acls;
use ottla_client::{Admin, Answers, ClientError, ConfigChange, ConfigSource};
use ottla_mirroring::migration::fencing::{FULL_SEAL, MARKER_SEAL, SEAL_KEY, is_seal, limit_tag, read_limit_tag};

use crate::rights::settled;

/// The most topics in one request, well below a controller's limit of records in one change.
const CHUNK_TOPICS_MAX: usize = 500;
/// Brokers create this topic for the first transactional producer.
const TRANSACTIONS_TOPIC: &str = "__transaction_state";

/// Seals topics, after their own limits are stored. Returns the answer for each one that was not sealed yet.
pub(crate) async fn seal(source: &mut Admin, names: &[&str]) -> Result<Answers<()>, ClientError> {
    let has_transactions = !matches!(settled(source.topic(TRANSACTIONS_TOPIC).await)?, Ok(None));
    let change = changing(if has_transactions { MARKER_SEAL } else { FULL_SEAL });
    let tags = read_tags(source).await?;
    let mut answers = Answers::new();
    for chunk in names.chunks(CHUNK_TOPICS_MAX) {
        let mut wanted = BTreeMap::new();
        for (name, config) in source.topic_configs(chunk).await? {
            let own = config?.remove(SEAL_KEY).filter(|entry| entry.source == ConfigSource::Topic);
            let limit = own.and_then(|entry| entry.value).unwrap_or_default();
            if !is_seal(&limit) {
                wanted.insert(name.clone(), limit_tag(&name, &limit));
            }
        }
        if wanted.is_empty() {
            continue;
        }
        // Someone may have replaced an earlier seal with another limit.
        for tag in &tags {
            if read_limit_tag(tag).and_then(|(topic, _)| wanted.get(topic)).is_some_and(|new| new != tag) {
                source.delete_acls(&[acls::exactly(tag)]).await?.into_iter().collect::<Result<(), _>>()?;
            }
        }
        source.create_acls(&Vec::from_iter(wanted.values().cloned())).await?.into_iter().collect::<Result<(), _>>()?;
        let changes = Vec::from_iter(wanted.keys().map(|name| (name.as_str(), &change)));
        answers.extend(source.alter_topic_configs(&changes).await?);
    }
    Ok(answers)
}

/// Gives all sealed topics their own limits back. The caller deletes the tags afterwards, together with the fences.
///
/// # Errors
/// If a topic cannot be read or changed.
pub async fn unseal(source: &mut Admin) -> Result<(), ClientError> {
    for chunk in read_tags(source).await?.chunks(CHUNK_TOPICS_MAX) {
        let limits = BTreeMap::from_iter(chunk.iter().filter_map(read_limit_tag));
        let mut sealed = source.topic_values(&Vec::from_iter(limits.keys().copied()), SEAL_KEY).await?;
        sealed.retain(|_, value| is_seal(value));
        let due = limits.into_iter().filter(|(topic, _)| sealed.contains_key(*topic));
        let changes = Vec::from_iter(due.map(|(topic, limit)| (topic, changing(limit))));
        if !changes.is_empty() {
            let changes = Vec::from_iter(changes.iter().map(|(topic, change)| (*topic, change)));
            source.alter_topic_configs(&changes).await?.into_values().collect::<Result<(), _>>()?;
        }
    }
    Ok(())
}

async fn read_tags(source: &mut Admin) -> Result<Vec<Rule>, ClientError> {
    let filter = Filter { resource_type: ResourceType::Topic, principal: Some(EVERYONE.to_owned()), ..acls::ALL };
    let mut rules = source.acls(&filter).await?;
    rules.retain(|rule| read_limit_tag(rule).is_some());
    Ok(rules)
}

/// Returns the change that sets a limit, or deletes it if it is empty.
fn changing(limit: &str) -> BTreeMap<String, ConfigChange> {
    let change = if limit.is_empty() { ConfigChange::Delete } else { ConfigChange::Set(limit.to_owned()) };
    BTreeMap::from([(SEAL_KEY.to_owned(), change)])
}
