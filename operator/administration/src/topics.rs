//! Makes topics match their resources: describe, plan, carry out, and again, for all topics of a batch together.

mod brokers;
mod replicas;

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use ottla_client::{Admin, ClientError};
use ottla_crds::KafkaTopic;
use ottla_plan::topics::{Control, ObservedTopic, TopicCommand, TopicPlan, plan_topic, topic_failed, topic_name};
use ottla_vocabulary::Timestamp;
use serde_json::Value;

/// Create, then configure what was refused at the creation, then look. What takes longer waits for its next turn.
const ROUNDS_MAX: usize = 4;
/// When the rounds were not enough.
const NEXT_TURN: Duration = Duration::from_secs(1);

/// When partitions get other replicas.
const COPYING: Duration = Duration::from_secs(15);

/// A KafkaTopic in the form in which a program keeps it. Thousands may wait for their brokers, so it is taken apart only while
/// something is decided about it.
pub trait TopicResource {
    /// The name of the topic.
    fn topic_name(&self) -> &str;

    /// The resource itself.
    fn to_kafka_topic(&self) -> KafkaTopic;
}

/// A resource whose topic may have to be changed.
pub struct Task<R> {
    /// The resource.
    pub resource: Arc<R>,
    /// Others that claim the same topic.
    pub siblings: Vec<Arc<R>>,
}

/// What came of a resource.
pub struct Verdict<R> {
    /// The resource.
    pub resource: Arc<R>,
    /// Whether the topic is deleted with the resource.
    pub control: Control,
    /// The status to write.
    pub status: Option<Value>,
    /// When to look again, if not after the usual time; or why brokers refused to describe or to change the topic.
    pub next: Result<Option<Duration>, ClientError>,
}

impl TopicResource for KafkaTopic {
    fn topic_name(&self) -> &str {
        topic_name(self)
    }

    fn to_kafka_topic(&self) -> KafkaTopic {
        self.clone()
    }
}

impl<R: TopicResource> Task<R> {
    /// The verdict, where it does not depend on the topic: the resource is paused, unmanaged, wrong or about to go.
    pub fn verdict_without_asking(&self, now: Timestamp) -> Option<Verdict<R>> {
        let plan = self.plan(&self.resource.to_kafka_topic(), None, now);
        (!plan.depends_on_topic).then(|| self.settled(plan))
    }

    fn plan(&self, resource: &KafkaTopic, observed: Option<&ObservedTopic>, now: Timestamp) -> TopicPlan {
        let siblings: Vec<KafkaTopic> = self.siblings.iter().map(|sibling| sibling.to_kafka_topic()).collect();
        plan_topic(resource, &siblings, observed, now)
    }

    /// The verdict of a plan without commands.
    fn settled(&self, plan: TopicPlan) -> Verdict<R> {
        Verdict { resource: Arc::clone(&self.resource), control: plan.control, status: plan.status, next: Ok(None) }
    }

    /// The verdict of a topic that brokers refused to describe or to change.
    fn refused(self, error: ClientError, now: Timestamp) -> Verdict<R> {
        let status = topic_failed(&self.resource.to_kafka_topic(), &error.to_string(), now);
        Verdict { resource: self.resource, control: Control::Keep, status: Some(status), next: Err(error) }
    }

    /// The verdict of a topic that is not as it should be after all rounds. `is_stubborn` says that the last two asked for the
    /// same.
    fn unfinished(self, commands: &[TopicCommand], is_stubborn: bool, now: Timestamp) -> Verdict<R> {
        let (status, next) = match commands {
            [TopicCommand::Configure { set, remove }] if is_stubborn => {
                let keys: Vec<&str> = set.keys().chain(remove).map(String::as_str).collect();
                let message = format!("the brokers accept {} and keep another value", keys.join(", "));
                (Some(topic_failed(&self.resource.to_kafka_topic(), &message, now)), None)
            }
            // Copying takes as long as the partitions are large.
            [TopicCommand::Replicate { .. }] => (None, Some(COPYING)),
            _ => (None, Some(NEXT_TURN)),
        };
        Verdict { resource: self.resource, control: Control::Keep, status, next: Ok(next) }
    }
}

/// Works on the topics of `open` until nothing is left to do for them. What is settled moves to `settled`. Tasks that have a
/// [verdict without asking](Task::verdict_without_asking) do not belong into `open`: their topics may have names that brokers refuse.
///
/// # Errors
/// When the brokers do not answer; then `open` has those that are not settled.
pub async fn reconcile<R: TopicResource>(
    admin: &mut Admin,
    open: &mut Vec<Task<R>>,
    settled: &mut Vec<Verdict<R>>,
    now: impl Fn() -> Timestamp,
) -> Result<(), ClientError> {
    let (mut before, mut last) = (BTreeMap::new(), BTreeMap::new());
    for _ in 0..ROUNDS_MAX {
        if open.is_empty() {
            return Ok(());
        }
        let names: Vec<&str> = open.iter().map(|task| task.resource.topic_name()).collect();
        let mut observed = brokers::observe(admin, &names).await?;
        let mut commands = BTreeMap::new();
        for task in std::mem::take(open) {
            let name = task.resource.topic_name().to_owned();
            let observed = match observed.remove(&name).transpose() {
                Ok(observed) => observed,
                Err(error) => {
                    settled.push(task.refused(error, now()));
                    continue;
                }
            };
            let resource = task.resource.to_kafka_topic();
            let plan = task.plan(&resource, observed.as_ref(), now());
            if plan.commands.is_empty() {
                settled.push(task.settled(plan));
                continue;
            }
            let resource = format_args!("{}/{}", resource.namespace(), resource.name());
            tracing::info!(%resource, topic = %name, commands = ?plan.commands, "change a topic");
            commands.insert(name, plan.commands);
            open.push(task);
        }
        let mut refused = brokers::carry_out(admin, &commands).await?;
        for task in std::mem::take(open) {
            match refused.remove(task.resource.topic_name()) {
                Some(error) => settled.push(task.refused(error, now())),
                None => open.push(task),
            }
        }
        before = std::mem::replace(&mut last, commands);
    }
    for task in std::mem::take(open) {
        let name = task.resource.topic_name();
        let (before, last) = (before.get(name), last.get(name));
        settled.push(task.unfinished(last.map_or(&[], Vec::as_slice), before == last, now()));
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;
    use ottla_plan::names;
    use serde_json::json;

    #[test]
    fn brokers_are_asked_only_where_the_resource_does_not_settle_it() {
        let verdict = |annotation: &str, spec: Value| {
            let mut resource = KafkaTopic::new("streams", "orders", spec);
            resource.metadata.annotations = Some([(annotation.to_owned(), "true".to_owned())].into());
            Task { resource: Arc::new(resource), siblings: Vec::new() }.verdict_without_asking(Timestamp(0))
        };
        assert!(verdict("any", json!({"partitions": 3})).is_none());
        assert!(verdict("any", json!({"topicName": "__consumer_offsets"})).is_none());
        assert!(verdict(names::PAUSE, json!({"partitions": 3})).is_some());
        let wrong = verdict("any", json!({"topicName": "a/b"})).unwrap();
        assert_eq!(wrong.status.unwrap()["conditions"][0]["reason"], "InvalidResourceException");
    }
}
