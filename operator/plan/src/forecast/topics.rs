//! Predicts which topics are refused or deleted, and which lose records to a lower retention.

use std::collections::{BTreeMap, BTreeSet};

use ottla_config::catalogue;
use ottla_crds::Status;
use ottla_crds::raw::KafkaTopic;
use ottla_model::names::Keys;
use ottla_model::tenancy::tenant_of;
use ottla_vocabulary::{Timestamp, TopicName};

use super::nodes::Outlook;
use super::{Brokers, Effects, Inputs, Kind, title};
use crate::model::TopicController;
use crate::rules::Pass;
use crate::topics::tenant::plan_served_topic;
use crate::topics::usage::Usage;
use crate::topics::{self, Control, TopicCommand, TopicPlan, claimed_topic, omitted, topic_name};
use crate::{accepted, prune, tenancy};

/// The changes of topics that concern their replicas.
#[derive(Default)]
pub(super) struct Changes {
    /// The topics that are deleted at once.
    pub(super) deleted: BTreeSet<String>,
    /// The new replication factors.
    pub(super) factors: BTreeMap<TopicName, usize>,
}

/// KafkaTopics by the topic that they claim.
struct Claims<'a>(BTreeMap<&'a str, Vec<KafkaTopic>>);

/// Predicts for all topics, including those without a KafkaTopic.
pub(super) fn predict(
    pass: &Pass<'_>,
    inputs: &Inputs<'_>,
    brokers: &Brokers,
    nodes: Option<&Outlook>,
    effects: &mut Effects,
) -> Changes {
    let resources: Vec<KafkaTopic> = inputs.resources.of_cluster(pass.kafka).all();
    let (claims, defaults) = (Claims::of(&resources), defaults(pass, brokers, nodes));
    let (mut changes, mut configs, mut usages) = (Changes::default(), BTreeMap::new(), BTreeMap::new());
    let (broker_config, default_keys) = (brokers.config.clone(), brokers.default_keys.clone());
    let controller = inputs.plan.topics.clone().map(|topics| TopicController { broker_config, default_keys, ..topics });
    let broker_count =
        nodes.map_or(brokers.placement.brokers.len(), |nodes| nodes.cluster.nodes.staying_brokers().count());
    for resource in &resources {
        let Some(controller) = &controller else {
            effects.refuse(resource, "its Kafka manages no topics: add spec.entityOperator.topicOperator there");
            continue;
        };
        let (name, observed) = (topic_name(resource), brokers.topics.get(topic_name(resource)));
        let mut plan = claims.plan(resource, brokers, controller, pass.now);
        match (tenant_of(resource), controller.tenants.grant_of(resource)) {
            (Some(tenant), None) => {
                effects.refuse(resource, &tenancy::why_ungranted(tenant, (pass.kafka.namespace(), pass.kafka.name())));
                continue;
            }
            (Some(tenant), Some(grant)) if plan.has_changes() => {
                let usage = usages.entry(tenant).or_insert_with(|| usage(tenant, controller, brokers));
                plan = usage.reserve(grant, resource, observed, &plan, pass.now).unwrap_or(plan);
            }
            _ => {}
        }
        let mut after = observed.cloned();
        for command in &plan.commands {
            why_rejected(command, broker_count).iter().for_each(|why| effects.refuse(resource, why));
            match (command, &mut after) {
                (TopicCommand::Grow { partitions }, Some(topic)) => topic.partitions = *partitions,
                (TopicCommand::Configure { set, remove }, Some(topic)) => {
                    topic.config.retain(|key, _| !remove.contains(key));
                    topic.config.extend(set.clone());
                }
                _ => {}
            }
        }
        // The status comes once the commands are carried out.
        let siblings = claims.siblings(resource);
        let later = || plan_served_topic(resource, siblings, after.as_ref(), controller, pass.now).status;
        effects.add_status(resource, &plan.status.or_else(later).unwrap_or_default());
        configs.extend(after.filter(|_| !plan.commands.is_empty()).map(|topic| (name, topic.config)));
        changes.factors.extend(plan.topic.zip(plan.replication_factor.and_then(|factor| factor.try_into().ok())));
    }
    changes.deleted = predict_deletions(pass, inputs, (brokers, controller.as_ref()), &claims, effects);
    for (name, topic) in brokers.topics.iter().filter(|(name, _)| !changes.deleted.contains(*name)) {
        let wanted = configs.get(name.as_str()).unwrap_or(&topic.config);
        predict_expiry(name, [(&topic.config, &brokers.config), (wanted, &defaults)], brokers, pass.now, effects);
    }
    changes
}

impl<'a> Claims<'a> {
    fn of(resources: &'a [KafkaTopic]) -> Claims<'a> {
        let mut claims: BTreeMap<_, Vec<_>> = BTreeMap::new();
        resources.iter().for_each(|resource| claims.entry(claimed_topic(resource)).or_default().push(resource.clone()));
        Claims(claims)
    }

    fn siblings(&self, resource: &KafkaTopic) -> &[KafkaTopic] {
        self.0.get(topic_name(resource)).map_or(&[], Vec::as_slice)
    }

    fn plan(
        &self,
        resource: &KafkaTopic,
        brokers: &Brokers,
        controller: &TopicController,
        now: Timestamp,
    ) -> TopicPlan {
        plan_served_topic(resource, self.siblings(resource), brokers.topics.get(topic_name(resource)), controller, now)
    }
}

/// Returns the configuration that brokers will have. A key that the Kafka drops gets its default.
fn defaults(pass: &Pass<'_>, brokers: &Brokers, nodes: Option<&Outlook>) -> Keys {
    let mut config = brokers.config.clone();
    let Some(nodes) = nodes else { return config };
    let accepted = accepted::recall(pass.kafka, pass.inquiry);
    for key in accepted.iter().flat_map(|(kafka, _)| kafka.spec.cluster().config.iter().flatten()).map(|(key, _)| key) {
        config.remove(key);
        config.extend(catalogue::broker_key(key).and_then(|row| Some((key.clone(), row.default.text()?.to_owned()))));
    }
    config.extend(nodes.cluster.config.clone());
    config
}

fn usage(tenant: &str, controller: &TopicController, brokers: &Brokers) -> Usage {
    let mut usage = Usage::default();
    let own = brokers.topics.iter().filter(|(name, _)| controller.tenants.owner_of(name) == Some(tenant));
    own.for_each(|(name, topic)| usage.add(name, topic));
    usage
}

/// Returns why brokers reject a command that the plan leaves to their judgement.
fn why_rejected(command: &TopicCommand, broker_count: usize) -> Option<String> {
    let config = match command {
        TopicCommand::Create { replication_factor: Some(factor), .. } if broker_count < *factor as usize => {
            return Some(format!("spec.replicas must be at most {broker_count}, the number of brokers (got {factor})"));
        }
        TopicCommand::Create { config, .. } | TopicCommand::Configure { set: config, .. } => config,
        TopicCommand::Grow { .. } => return None,
    };
    let unknown = config.keys().find(|key| catalogue::topic_key(key).is_none())?;
    Some(format!("spec.config has {unknown}, which is not a setting of topics"))
}

/// Predicts for the topics of pruned KafkaTopics. Returns those that are deleted without an approval.
fn predict_deletions(
    pass: &Pass<'_>,
    inputs: &Inputs<'_>,
    (brokers, controller): (&Brokers, Option<&TopicController>),
    remaining: &Claims<'_>,
    effects: &mut Effects,
) -> BTreeSet<String> {
    let present: Vec<KafkaTopic> = inputs.present.of_cluster(pass.kafka).all();
    let claims = Claims::of(&present);
    // The topics that go, and the number of those with records that stay.
    let (mut leaving, mut staying) = (BTreeSet::new(), 0);
    for resource in &present {
        let name = claimed_topic(resource);
        let Some(topic) = brokers.topics.get(name) else { continue };
        let is_controlled = match controller {
            Some(controller) => match claims.plan(resource, brokers, controller, pass.now).control {
                Control::Take(_) => true,
                // A resource that is refused, or waits for a restore, keeps the control that it had.
                Control::Keep => topics::topic_id(resource) == Some(topic.id),
                Control::Release => false,
            },
            // If the same commit removes the topic operator, that may still see the prune.
            None => resource.status.holds("Ready"),
        };
        if inputs.resources.0.contains_key(&title(resource)) {
            staying += usize::from(is_controlled && brokers.has_records(name));
            continue;
        }
        let why = if pass.world.platform.machine().is_some() {
            "`ottla up` deletes no topic"
        } else if topics::asks_for_protection(resource) || topics::is_protected(&topic.config) {
            "it is protected from deletion"
        } else if is_controlled && topics::deletes_topic(resource, remaining.siblings(resource)) {
            leaving.insert(name);
            continue;
        } else {
            "its KafkaTopic does not control it, or another one takes it over"
        };
        effects.add(Kind::Keep, format!("topic {name}"), why);
    }
    let waits = prune::needs_approval(leaving.iter().filter(|name| brokers.has_records(name)).count(), staying);
    let when = if waits { format!("; the prune waits for the annotation {}", prune::APPROVE) } else { String::new() };
    for name in &leaving {
        let contents = if brokers.has_records(name) { "it has records" } else { "it is empty" };
        effects.add(Kind::Delete, format!("topic {name}"), format!("its KafkaTopic is pruned, and {contents}{when}"));
    }
    leaving.into_iter().filter(|_| !waits).map(str::to_owned).collect()
}

/// Compares two states of a topic, each given by its own settings and the brokers' configuration.
fn predict_expiry(name: &str, states: [(&Keys, &Keys); 2], brokers: &Brokers, now: Timestamp, effects: &mut Effects) {
    let values =
        |key: &str| states.map(|(own, defaults)| own.get(key).cloned().or_else(|| omitted::inherited(key, defaults)));
    let has =
        |key: &str, word: &str| values(key).map(|text| text.is_some_and(|text| text.to_lowercase().contains(word)));
    let deletes = has("cleanup.policy", "delete");
    let lowered = |key: &str| {
        let limits = values(key).map(|text| text.and_then(|text| text.trim().parse::<u64>().ok()));
        let [before, after] = [0, 1].map(|state| limits[state].filter(|_| deletes[state]));
        after.filter(|after| before.is_none_or(|before| *after < before))
    };
    let mut add = |change: String, loses: Option<bool>| {
        let (kind, outcome) = match loses {
            Some(true) => (Kind::Expire, "deletes records that it has now"),
            Some(false) => (Kind::Warning, "keeps less, but none of its present records is affected yet"),
            None => (Kind::Unchecked, "keeps less, and the leader of a partition does not answer"),
        };
        effects.add(kind, format!("topic {name}"), format!("{change} {outcome}"));
    };
    let is_known = brokers.first_times(name).all(|time| time.is_some());
    let judge = |loses: bool| (loses || is_known).then_some(loses);
    if let Some(limit) = lowered("retention.ms") {
        let is_old = |time: Timestamp| time.0.saturating_add_unsigned(limit) < now.0;
        add(format!("retention.ms={limit}"), judge(brokers.first_times(name).flatten().flatten().any(is_old)));
    }
    let is_tiered = has("remote.storage.enable", "true");
    if let Some(limit) = lowered("retention.bytes") {
        let mut partitions = brokers.placement.partitions.iter().filter(|one| one.name.topic.as_str() == name);
        // The size of the remote segments is unknown.
        let loses = partitions.any(|one| limit < one.bytes()) || (is_tiered[0] && brokers.has_records(name));
        add(format!("retention.bytes={limit}"), judge(loses));
    }
    if has("cleanup.policy", "compact") == [false, true] {
        add("compaction".to_owned(), Some(brokers.has_records(name)));
    }
    if is_tiered == [true, false] {
        add("the end of tiered storage".to_owned(), Some(brokers.has_records(name)));
    }
}

impl Brokers {
    /// Returns whether a topic has records. As for the brake, a partition without an answer counts as having some.
    pub(super) fn has_records(&self, topic: &str) -> bool {
        self.first_times(topic).any(|time| time != Some(None))
    }

    fn first_times(&self, topic: &str) -> impl Iterator<Item = Option<Option<Timestamp>>> {
        let count = self.topics.get(topic).map_or(0, |topic| topic.partitions);
        (0..count).map(move |number| self.first_records.get(&(topic.to_owned(), number)).copied())
    }
}
