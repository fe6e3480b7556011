//! Limits the rate at which moving partitions are copied (KIP-73): a rate on each broker, and on each topic the replicas that it
//! applies to.

use std::collections::{BTreeMap, BTreeSet};

use anyhow::Result;
use ottla_client::admin::configs::ResourceType;
use ottla_client::{Admin, ConfigChange, Effect};
use ottla_vocabulary::NodeId;

use super::Plan;

const RATES: [&str; 2] = ["leader.replication.throttled.rate", "follower.replication.throttled.rate"];
const REPLICAS: [&str; 2] = ["leader.replication.throttled.replicas", "follower.replication.throttled.replicas"];

/// Throttles replication from the current replicas to the new ones.
pub(super) async fn set(admin: &mut Admin, current: &Plan, plan: &Plan, rate: u64) -> Result<()> {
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
    for (topic, lists) in topics {
        let lists = lists.map(|list| ConfigChange::Set(list.into_iter().collect::<Vec<_>>().join(",")));
        let changes = REPLICAS.map(str::to_owned).into_iter().zip(lists).collect();
        admin.alter_config((ResourceType::Topic, topic), &changes, Effect::Apply).await?;
    }
    let changes = RATES.map(|key| (key.to_owned(), ConfigChange::Set(rate.to_string()))).into();
    for broker in admin.cluster().await?.brokers.iter().filter(|id| brokers.contains(id)) {
        admin.alter_config((ResourceType::Broker, &broker.to_string()), &changes, Effect::Apply).await?;
    }
    Ok(())
}

/// Removes the throttle from the plan's topics that are no longer moving, and from the brokers once no partition is
/// moving.
pub(super) async fn remove(admin: &mut Admin, plan: &Plan) -> Result<()> {
    let moving: BTreeSet<String> = admin.reassignments().await?.into_iter().map(|(topic, _)| topic).collect();
    let deleted = |keys: [&str; 2]| keys.map(|key| (key.to_owned(), ConfigChange::Delete)).into();
    for topic in plan.keys().map(|(topic, _)| topic).filter(|topic| !moving.contains(*topic)).collect::<BTreeSet<_>>() {
        admin.alter_config((ResourceType::Topic, topic), &deleted(REPLICAS), Effect::Apply).await?;
    }
    if moving.is_empty() {
        for broker in admin.cluster().await?.brokers {
            admin.alter_config((ResourceType::Broker, &broker.to_string()), &deleted(RATES), Effect::Apply).await?;
        }
    }
    Ok(())
}
