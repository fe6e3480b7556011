//! Batched requests that describe topics and carry out the plan's commands on them.

use std::collections::BTreeMap;
use std::io::ErrorKind;

use ottla_client::{Admin, Answers, ClientError, ConfigChange, ConfigEntry, ConfigSource, NewTopic, Topic};
use ottla_plan::topics::{ObservedTopic, TopicCommand};
use ottla_vocabulary::TopicName;
use ottla_wire::ErrorCode;

/// The most partitions created by one request. The controller writes a request's records as one batch, which Kafka
/// limits to 10,000 records, and responds only once all partitions have leaders.
const NEW_PARTITIONS_MAX: i32 = 1000;

/// Describes those of the named topics that exist. Takes two requests, or more if a response exceeds the size limit.
///
/// # Errors
/// When the brokers do not respond. Errors for single topics are part of the result.
pub(super) async fn observe(admin: &mut Admin, names: &[&str]) -> Result<Answers<ObservedTopic>, ClientError> {
    let mut observed = Answers::new();
    let mut parts = vec![names];
    while let Some(part) = parts.pop() {
        match describe(admin, part).await {
            Ok(described) => observed.extend(described),
            Err(error) if 1 < part.len() && is_too_large(&error) => {
                let (left, right) = part.split_at(part.len() / 2);
                parts.extend([left, right]);
            }
            Err(error) => return Err(error),
        }
    }
    Ok(observed)
}

async fn describe(admin: &mut Admin, names: &[&str]) -> Result<Answers<ObservedTopic>, ClientError> {
    let mut topics = admin.topics_named(names).await?;
    topics.retain(|_, topic| !topic.as_ref().is_err_and(ClientError::is_unknown_topic));
    let present: Vec<&str> = topics.iter().filter(|(_, topic)| topic.is_ok()).map(|(name, _)| name.as_str()).collect();
    let mut configs = if present.is_empty() { Answers::new() } else { admin.topic_configs(&present).await? };
    let observed = topics.into_iter().filter_map(|(name, topic)| {
        let config = configs.remove(&name).unwrap_or_else(|| Ok(BTreeMap::new()));
        match topic.and_then(|topic| Ok(observed(&topic, config?))) {
            // Deleted between the two requests.
            Err(error) if error.is_unknown_topic() => None,
            observed => Some((name, observed)),
        }
    });
    Ok(observed.collect())
}

fn observed(topic: &Topic, config: BTreeMap<String, ConfigEntry>) -> ObservedTopic {
    let own = config.into_iter().filter(|(_, entry)| entry.source == ConfigSource::Topic);
    let count = |length: usize| i32::try_from(length).unwrap_or(i32::MAX);
    let factor = |length: usize| i16::try_from(length).unwrap_or(i16::MAX);
    ObservedTopic {
        id: topic.id.0,
        partitions: count(topic.partitions.len()),
        replication_factors: topic.partitions.iter().map(|partition| factor(partition.replicas.len())).collect(),
        config: own.filter_map(|(key, entry)| Some((key, entry.value?))).collect(),
    }
}

/// Carries out the commands for each topic. Returns the topics for which a command was rejected, unless the reason is
/// an outdated description: those topics must be described again.
///
/// # Errors
/// When the brokers do not respond.
pub(super) async fn execute(
    admin: &mut Admin,
    commands: &BTreeMap<String, Vec<TopicCommand>>,
) -> Result<BTreeMap<String, ClientError>, ClientError> {
    let (mut new, mut grown, mut changed) = (Vec::new(), Vec::new(), Vec::new());
    for (name, command) in commands.iter().flat_map(|(name, commands)| commands.iter().map(move |each| (name, each))) {
        match command {
            TopicCommand::Create { partitions, replication_factor, config } => new.push(NewTopic {
                name: name.clone(),
                partitions: *partitions,
                replication_factor: *replication_factor,
                config: config.clone(),
            }),
            TopicCommand::Grow { partitions } => grown.push((name.as_str(), *partitions)),
            TopicCommand::Configure { set, remove } => {
                let mut changes: BTreeMap<String, ConfigChange> =
                    set.iter().map(|(key, value)| (key.clone(), ConfigChange::Set(value.clone()))).collect();
                changes.extend(remove.iter().map(|key| (key.clone(), ConfigChange::Delete)));
                changed.push((name.as_str(), changes));
            }
        }
    }
    let mut answers = Vec::new();
    for part in by_partitions(&new) {
        answers.extend(admin.create_topics(part).await?);
    }
    if !grown.is_empty() {
        answers.extend(admin.create_partitions_of(&grown).await?);
    }
    if !changed.is_empty() {
        let changed: Vec<_> = changed.iter().map(|(name, changes)| (*name, changes)).collect();
        answers.extend(admin.alter_topic_configs(&changed).await?);
    }
    let errors = answers.into_iter().filter_map(|(name, answer)| Some((name, answer.err()?)));
    Ok(errors.filter(|(name, error)| !is_outdated(name, error)).collect())
}

/// Returns whether an error means that the topic was created, grown or deleted, and the broker did not know yet.
fn is_outdated(name: &str, error: &ClientError) -> bool {
    match error {
        ClientError::Refused { code: ErrorCode::TopicAlreadyExists | ErrorCode::UnknownTopicOrPartition, .. } => true,
        // Internal topics get this code because they must never grow.
        ClientError::Refused { request: "CreatePartitions", code: ErrorCode::InvalidPartitions, .. } => {
            TopicName::new(name).is_ok_and(|name| !name.is_internal())
        }
        _ => false,
    }
}

/// Splits topics into chunks of at most [`NEW_PARTITIONS_MAX`] partitions. A larger topic gets a chunk of its own.
fn by_partitions(topics: &[NewTopic]) -> Vec<&[NewTopic]> {
    let (mut parts, mut first, mut partitions) = (Vec::new(), 0, 0_i32);
    for (index, topic) in topics.iter().enumerate() {
        let more = topic.partitions.unwrap_or(1);
        if first < index && NEW_PARTITIONS_MAX < partitions.saturating_add(more) {
            parts.push(&topics[first..index]);
            (first, partitions) = (index, 0);
        }
        partitions = partitions.saturating_add(more);
    }
    parts.extend(Some(&topics[first..]).filter(|rest| !rest.is_empty()));
    parts
}

/// Returns whether a response exceeded the size limit.
fn is_too_large(error: &ClientError) -> bool {
    matches!(error, ClientError::Broken { error, .. } if error.kind() == ErrorKind::InvalidData)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_errors_that_another_look_resolves_are_outdated() {
        for (name, request, code, expected) in [
            ("orders", "CreateTopics", ErrorCode::TopicAlreadyExists, true),
            ("orders", "CreatePartitions", ErrorCode::InvalidPartitions, true),
            ("orders", "IncrementalAlterConfigs", ErrorCode::UnknownTopicOrPartition, true),
            ("orders", "CreateTopics", ErrorCode::InvalidPartitions, false),
            ("orders", "CreatePartitions", ErrorCode::PolicyViolation, false),
            ("__consumer_offsets", "CreatePartitions", ErrorCode::InvalidPartitions, false),
        ] {
            let error = ClientError::Refused { request, code, message: String::new() };
            assert_eq!(is_outdated(name, &error), expected, "{name}: {error}");
        }
    }

    #[test]
    fn topics_are_created_together_up_to_a_number_of_partitions() {
        let topic = |partitions| NewTopic { partitions: Some(partitions), ..NewTopic::default() };
        let sizes = |partitions: &[i32]| {
            let topics: Vec<NewTopic> = partitions.iter().map(|count| topic(*count)).collect();
            by_partitions(&topics).iter().map(|part| part.len()).collect::<Vec<_>>()
        };
        assert_eq!(sizes(&[]), Vec::<usize>::new());
        assert_eq!(sizes(&[400, 400, 200, 1]), [3, 1]);
        assert_eq!(sizes(&[1, i32::MAX, i32::MAX]), [1, 1, 1]);
    }
}
