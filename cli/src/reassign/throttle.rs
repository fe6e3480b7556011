//! Limits the rate at which moving partitions are copied (KIP-73): a rate on each broker, and on each topic the replicas that it
//! applies to.

use std::collections::{BTreeMap, BTreeSet};

use anyhow::Result;
use ottla_client::admin::configs::{Origin, ResourceType};
use ottla_client::{Admin, ConfigChange, Effect};
use ottla_vocabulary::NodeId;

use super::Plan;

const RATES: [&str; 2] = ["leader.replication.throttled.rate", "follower.replication.throttled.rate"];
const REPLICAS: [&str; 2] = ["leader.replication.throttled.replicas", "follower.replication.throttled.replicas"];

type Changes = BTreeMap<String, ConfigChange>;

/// How to clean up throttles after a reassignment.
pub(super) enum Cleanup {
    /// Nothing, because the command has set no throttle.
    Keep,
    /// All throttles of the plan's topics and of the brokers are removed, whoever has set them.
    Remove,
    /// These changes restore the throttles that the command has overwritten.
    Restore { topics: BTreeMap<String, Changes>, brokers: BTreeMap<NodeId, Changes> },
}

/// Throttles replication from the current replicas to the new ones. Returns how to undo that.
pub(super) async fn set(admin: &mut Admin, current: &Plan, plan: &Plan, rate: u64) -> Result<Cleanup> {
    // A partition that is already moving lists its new replicas among the current ones.
    let moving = admin.describe_reassignments().await?;
    let mut topics: BTreeMap<&str, [BTreeSet<String>; 2]> = BTreeMap::new();
    let mut brokers = BTreeSet::new();
    for name in plan.keys().chain(moving.keys()) {
        let (all, adding) = match moving.get(name) {
            Some(one) => (&one.replicas, one.adding.as_slice()),
            None => (&current[name], [].as_slice()),
        };
        let old: Vec<&NodeId> = all.iter().filter(|id| !adding.contains(id)).collect();
        let new = plan.get(name).unwrap_or(all).iter().filter(|id| !old.contains(id));
        let [sources, destinations] = topics.entry(&name.0).or_default();
        sources.extend(old.iter().map(|id| format!("{}:{id}", name.1)));
        destinations.extend(new.clone().map(|id| format!("{}:{id}", name.1)));
        brokers.extend(new.chain(old.iter().copied()).copied());
    }
    let (mut of_topics, mut of_brokers) = (BTreeMap::new(), BTreeMap::new());
    for (topic, lists) in topics {
        let lists = lists.map(|list| ConfigChange::Set(list.into_iter().collect::<Vec<_>>().join(",")));
        let changes = REPLICAS.map(str::to_owned).into_iter().zip(lists).collect();
        of_topics.insert(topic.to_owned(), overwrite(admin, (ResourceType::Topic, topic), &changes).await?);
    }
    let changes = RATES.map(|key| (key.to_owned(), ConfigChange::Set(rate.to_string()))).into();
    for broker in admin.cluster().await?.brokers.iter().filter(|id| brokers.contains(id)) {
        of_brokers.insert(*broker, overwrite(admin, (ResourceType::Broker, &broker.to_string()), &changes).await?);
    }
    // If partitions were moving already, the overwritten throttle was theirs and must not outlive them.
    Ok(if moving.is_empty() { Cleanup::Restore { topics: of_topics, brokers: of_brokers } } else { Cleanup::Remove })
}

/// Changes settings of a topic or a broker. Returns the changes that undo that.
async fn overwrite(admin: &mut Admin, (kind, name): (ResourceType, &str), changes: &Changes) -> Result<Changes> {
    let before = admin.config(kind, name).await?;
    admin.alter_config((kind, name), changes, Effect::Apply).await?;
    let undo = |key: &String| {
        let own = before.get(key).filter(|config| config.origin == Origin::Dynamic(kind));
        (key.clone(), own.and_then(|config| config.value.clone()).map_or(ConfigChange::Delete, ConfigChange::Set))
    };
    Ok(changes.keys().map(undo).collect())
}

/// Ends the throttle on the plan's topics that are no longer moving, and on the brokers once no partition is moving.
pub(super) async fn clean_up(admin: &mut Admin, plan: &Plan, cleanup: Cleanup) -> Result<()> {
    let deleted = |keys: [&str; 2]| Changes::from(keys.map(|key| (key.to_owned(), ConfigChange::Delete)));
    let running = admin.cluster().await?.brokers;
    let (topics, brokers): (BTreeMap<String, Changes>, BTreeMap<NodeId, Changes>) = match cleanup {
        Cleanup::Keep => return Ok(()),
        Cleanup::Remove => (
            plan.keys().map(|(topic, _)| (topic.clone(), deleted(REPLICAS))).collect(),
            running.iter().map(|broker| (*broker, deleted(RATES))).collect(),
        ),
        Cleanup::Restore { topics, brokers } => (topics, brokers),
    };
    let moving: BTreeSet<String> = admin.reassignments().await?.into_iter().map(|(topic, _)| topic).collect();
    for (topic, changes) in topics.iter().filter(|(topic, _)| !moving.contains(*topic)) {
        admin.alter_config((ResourceType::Topic, topic), changes, Effect::Apply).await?;
    }
    for (broker, changes) in brokers.iter().filter(|(broker, _)| moving.is_empty() && running.contains(*broker)) {
        admin.alter_config((ResourceType::Broker, &broker.to_string()), changes, Effect::Apply).await?;
    }
    Ok(())
}
