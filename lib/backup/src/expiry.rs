//! Finds the records that retention would delete right after a restore. The rule is in [`ottla_archive::expiry`].

use std::collections::BTreeMap;
use std::fmt;

use anyhow::{Context, Result};
pub use ottla_archive::expiry::Retention;
use ottla_archive::manifest::{Config, Manifest};
use ottla_archive::verdict::Loss;
use ottla_client::admin::configs::ResourceType;
use ottla_client::{Admin, ErrorCode};

use crate::metadata::unless;
use crate::some_of;

/// The refusal to restore a cluster whose topics would delete restored records. The caller names the ways out.
#[derive(Debug)]
pub struct Refusal {
    findings: Vec<String>,
    /// The settings that keep all records, such as `retention.ms=-1`.
    pub settings: Vec<String>,
}

/// Returns one broker's settings, from which topics inherit their retention. They are empty if the user may not read them.
pub async fn broker_config(admin: &mut Admin) -> Result<Config> {
    let broker = admin.cluster().await?.brokers.into_iter().next().context("the cluster has no brokers")?;
    let all = admin.config(ResourceType::Broker, &broker.to_string()).await;
    let all = unless(ErrorCode::ClusterAuthorizationFailed, all)?;
    Ok(all.into_iter().filter_map(|(key, entry)| Some((key, entry.value?))).collect())
}

/// Fails if a topic would delete restored records, unless the user has `chosen` that limit or accepts the loss. Returns
/// warnings otherwise.
pub(crate) fn check(plan: &Manifest, chosen: &Config, is_accepted: bool, now: i64) -> Result<Vec<String>, Refusal> {
    let mut by_key: BTreeMap<&str, Vec<&String>> = BTreeMap::new();
    let mut unaccepted = BTreeMap::new();
    for (name, topic) in &plan.topics {
        for loss in topic.expiry(chosen, now) {
            let Loss::Expired { key, is_chosen, .. } = loss else { continue };
            by_key.entry(key).or_default().push(name);
            if !is_chosen && !is_accepted {
                unaccepted.insert(key, format!("{key}=-1"));
            }
        }
    }
    let findings = Vec::from_iter(by_key.into_iter().map(|(key, topics)| {
        format!("these topics have records beyond their {key}, which brokers may delete at once: {}", some_of(&topics))
    }));
    if unaccepted.is_empty() {
        return Ok(findings);
    }
    Err(Refusal { findings, settings: unaccepted.into_values().collect() })
}

impl fmt::Display for Refusal {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(formatter, "{}; nothing was changed", self.findings.join("; "))
    }
}

impl std::error::Error for Refusal {}
