//! Measures the topics of tenants on the brokers, and holds their plans to the caps.

use std::collections::{BTreeMap, BTreeSet};

use ottla_client::{Admin, ClientError};
use ottla_crds::raw::KafkaTopic;
use ottla_plan::tenancy::{Grant, Tenants};
use ottla_plan::topics::usage::Usage;
use ottla_plan::topics::{ObservedTopic, TopicPlan, topic_name};
use ottla_vocabulary::Timestamp;

use super::brokers;

/// The most topics described at once. Each description takes a few kilobytes.
const DESCRIBED_MAX: usize = 200;

/// The names of a cluster's topics, and perhaps of some that do not exist. Kafka cannot list by prefix, so all tenants
/// share one list.
pub type KnownTopics = BTreeSet<String>;

/// The usage of the tenants in one batch. A tenant is measured when it first changes a topic.
pub(super) struct Caps<'a> {
    tenants: &'a Tenants,
    known: &'a mut Option<KnownTopics>,
    usages: BTreeMap<&'a str, Usage>,
}

impl<'a> Caps<'a> {
    pub(super) fn new(tenants: &'a Tenants, known: &'a mut Option<KnownTopics>) -> Caps<'a> {
        Caps { tenants, known, usages: BTreeMap::new() }
    }

    /// Counts the changes of a plan, or returns the plan that refuses them.
    ///
    /// # Errors
    /// When the brokers do not describe all of the tenant's topics.
    pub(super) async fn reserve(
        &mut self,
        admin: &mut Admin,
        resource: &KafkaTopic,
        observed: Option<&ObservedTopic>,
        plan: &TopicPlan,
        now: Timestamp,
    ) -> Result<Option<TopicPlan>, ClientError> {
        let Some(grant) = self.tenants.grant_of(resource) else { return Ok(None) };
        let known = match &mut *self.known {
            Some(known) => known,
            unknown => unknown.insert(admin.topics().await?.into_iter().map(|topic| topic.name).collect()),
        };
        if !self.usages.contains_key(grant.namespace.as_str()) {
            self.usages.insert(&grant.namespace, measure(admin, known, grant).await?);
        }
        let usage = self.usages.entry(&grant.namespace).or_default();
        let refusal = usage.reserve(grant, resource, observed, plan, now);
        known.extend(refusal.is_none().then(|| topic_name(resource).to_owned()));
        Ok(refusal)
    }
}

async fn measure(admin: &mut Admin, known: &KnownTopics, grant: &Grant) -> Result<Usage, ClientError> {
    let names = known.range(grant.prefix.clone()..).take_while(|name| name.starts_with(&grant.prefix));
    let names: Vec<&str> = names.map(String::as_str).collect();
    let mut usage = Usage::default();
    for part in names.chunks(DESCRIBED_MAX) {
        for (name, topic) in brokers::observe(admin, part).await? {
            usage.add(&name, &topic?);
        }
    }
    Ok(usage)
}
