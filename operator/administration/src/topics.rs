//! Reconciles a batch of topics with their resources, in rounds of describing, planning and changing.

mod attribution;
mod brokers;
mod caps;
mod contents;
mod defaults;
mod replicas;
mod survey;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use ottla_balancing::Cluster;
use ottla_client::{Admin, ClientError};
use ottla_crds::raw::KafkaTopic;
use ottla_model::tenancy::tenant_of;
use ottla_plan::model::TopicController;
use ottla_plan::topics::tenant::plan_served_topic;
use ottla_plan::topics::{Control, ObservedTopic, TopicCommand, TopicPlan, topic_failed, topic_name, topic_rejected};
use ottla_vocabulary::Timestamp;
use ottla_wire::ErrorCode;
use serde_json::Value;

pub use self::attribution::delete;
use self::caps::Caps;
pub use self::caps::KnownTopics;
pub use self::contents::{trash_retentions, with_records};
use self::defaults::Defaults;
pub use self::survey::survey;

/// Enough rounds to create a topic, configure what its creation did not set, and verify the result. Anything longer is
/// requeued.
const ROUNDS_MAX: usize = 4;
/// The pause after a round that repeated a topic's commands. The controller answers before the brokers learn of a change,
/// so they may still describe the old state.
const CATCH_UP: Duration = Duration::from_millis(500);
/// The requeue delay for a topic that has not settled within [`ROUNDS_MAX`] rounds.
const NEXT_TURN: Duration = Duration::from_secs(1);

/// The requeue delay for a topic that is being restored, or whose replication factor is changing. Each pass starts one batch.
const COPYING: Duration = Duration::from_secs(3);

/// A KafkaTopic in the caller's own representation. Thousands may be waiting for their brokers, so each is parsed only
/// while it is being planned.
pub trait TopicResource {
    /// Returns the name of the topic.
    fn topic_name(&self) -> &str;

    /// Returns the parsed resource.
    fn to_kafka_topic(&self) -> KafkaTopic;
}

/// A resource whose topic may have to be changed.
pub struct Task<R> {
    /// The resource.
    pub resource: Arc<R>,
    /// Other resources that claim the same topic.
    pub siblings: Vec<Arc<R>>,
}

/// The result of reconciling a resource.
pub struct Verdict<R> {
    /// The resource.
    pub resource: Arc<R>,
    /// Whether the topic is deleted with the resource.
    pub control: Control,
    /// The status to write.
    pub status: Option<Value>,
    /// The requeue delay (`None` for the regular interval), or the error with which the brokers rejected a request for
    /// the topic.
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
    /// Returns the verdict if it does not depend on the topic: the resource is paused, unmanaged, invalid, not
    /// granted or being deleted.
    pub fn early_verdict(&self, controller: &TopicController, now: Timestamp) -> Option<Verdict<R>> {
        let plan = self.plan(None, controller, now);
        (!plan.depends_on_topic).then(|| self.settled(plan))
    }

    fn plan(&self, observed: Option<&ObservedTopic>, controller: &TopicController, now: Timestamp) -> TopicPlan {
        let siblings: Vec<KafkaTopic> = self.siblings.iter().map(|sibling| sibling.to_kafka_topic()).collect();
        plan_served_topic(&self.resource.to_kafka_topic(), &siblings, observed, controller, now)
    }

    /// Returns the verdict for a plan without commands.
    fn settled(&self, plan: TopicPlan) -> Verdict<R> {
        let next = Ok((plan.replication_factor.is_some() || plan.awaits_restore).then_some(COPYING));
        Verdict { resource: Arc::clone(&self.resource), control: plan.control, status: plan.status, next }
    }

    /// Returns the verdict for a topic that the brokers refused to describe or change.
    fn refused(self, error: ClientError, now: Timestamp) -> Verdict<R> {
        let is_final =
            matches!(error, ClientError::Refused { code: ErrorCode::InvalidConfig | ErrorCode::PolicyViolation, .. });
        let report = if is_final { topic_rejected } else { topic_failed };
        let resource = self.resource.to_kafka_topic();
        let message = match &error {
            // The brokers name the topic that this one collides with.
            ClientError::Refused { code: ErrorCode::InvalidTopicException, .. } if tenant_of(&resource).is_some() => {
                "the topic's name is not available, since Kafka treats '.' and '_' alike: choose another".to_owned()
            }
            error => error.to_string(),
        };
        let status = report(&resource, &message, now);
        Verdict { resource: self.resource, control: Control::Keep, status: Some(status), next: Err(error) }
    }

    /// Returns the verdict for a topic that still differs after all rounds. `is_repeated` means that the last two
    /// rounds sent the same commands.
    fn unfinished(self, commands: &[TopicCommand], is_repeated: bool, now: Timestamp) -> Verdict<R> {
        let (status, next) = match commands {
            [TopicCommand::Configure { set, remove }] if is_repeated => {
                let keys: Vec<&str> = set.keys().chain(remove).map(String::as_str).collect();
                let message =
                    format!("the brokers accept the change of {} but report a different value", keys.join(", "));
                (Some(topic_failed(&self.resource.to_kafka_topic(), &message, now)), None)
            }
            _ => (None, Some(NEXT_TURN)),
        };
        Verdict { resource: self.resource, control: Control::Keep, status, next: Ok(next) }
    }
}

/// Reconciles the tasks in `open`, and moves each to `settled` when it is done. `open` must not contain tasks that have
/// a [early verdict](Task::early_verdict): their topic names may be invalid. Changes of the replication factor follow the
/// restarts, the scale-downs and the default throttle of `cluster`. Topics keep the settings that `controller` protects.
/// `known` caches the names of all topics between passes, and is read if a tenant needs it.
///
/// # Errors
/// When the brokers do not respond. `open` then holds the unsettled tasks.
pub async fn reconcile<R: TopicResource>(
    admin: &mut Admin,
    known: &mut Option<KnownTopics>,
    cluster: Option<&Cluster>,
    controller: &TopicController,
    open: &mut Vec<Task<R>>,
    settled: &mut Vec<Verdict<R>>,
    now: impl Fn() -> Timestamp,
) -> Result<(), ClientError> {
    let mut before: BTreeMap<String, Vec<TopicCommand>> = BTreeMap::new();
    let mut last = before.clone();
    // The places in `settled` of the topics that need other replicas, with their replication factors.
    let mut resized = Vec::new();
    let mut caps = Caps::new(&controller.tenants, known);
    for _ in 0..ROUNDS_MAX {
        if open.is_empty() {
            break;
        }
        if last.iter().any(|(name, commands)| before.get(name) == Some(commands)) {
            tokio::time::sleep(CATCH_UP).await;
        }
        let plans = plan_round(admin, controller, &mut caps, open, now()).await?;
        let mut commands = BTreeMap::new();
        let mut resources = BTreeMap::new();
        for (task, plan) in std::mem::take(open).into_iter().zip(plans) {
            let plan = match plan {
                Ok(plan) => plan,
                Err(error) => {
                    settled.push(task.refused(error, now()));
                    continue;
                }
            };
            if plan.commands.is_empty() {
                resized.extend(plan.replication_factor.map(|factor| (settled.len(), factor)));
                settled.push(task.settled(plan));
                continue;
            }
            let (name, resource) = (task.resource.topic_name().to_owned(), task.resource.to_kafka_topic());
            let resource = format!("{}/{}", resource.namespace(), resource.name());
            tracing::info!(%resource, topic = %name, commands = ?plan.commands, "change a topic");
            resources.insert(name.clone(), resource);
            commands.insert(name, plan.commands);
            open.push(task);
        }
        let mut refused = attribution::execute(admin, &commands, &resources).await?;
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
    if !resized.is_empty() {
        replicas::advance(admin, cluster, &resized, settled, now()).await;
    }
    Ok(())
}

/// Describes the topics, and returns the plan of each task, or the error with which the brokers answered for its topic.
async fn plan_round<R: TopicResource>(
    admin: &mut Admin,
    controller: &TopicController,
    caps: &mut Caps<'_>,
    open: &[Task<R>],
    now: Timestamp,
) -> Result<Vec<Result<TopicPlan, ClientError>>, ClientError> {
    let names: BTreeSet<&str> = open.iter().map(|task| task.resource.topic_name()).collect();
    let mut topics = brokers::observe(admin, &Vec::from_iter(names)).await?;
    let mut plans = Vec::new();
    let mut defaults = Defaults::new(controller);
    for task in open {
        let observed = match topics.remove(task.resource.topic_name()).transpose() {
            Ok(observed) => observed,
            Err(error) => {
                plans.push(Err(error));
                continue;
            }
        };
        let plan = defaults.plan(admin, |controller| task.plan(observed.as_ref(), controller, now)).await?;
        let mut refusal = None;
        if plan.has_changes() {
            refusal = caps.reserve(admin, &task.resource.to_kafka_topic(), observed.as_ref(), &plan, now).await?;
        }
        // A rival for the topic may follow.
        topics.extend(observed.map(|topic| (task.resource.topic_name().to_owned(), Ok(topic))));
        plans.push(Ok(refusal.unwrap_or(plan)));
    }
    Ok(plans)
}

#[cfg(test)]
mod tests {
    use super::*;
    use ottla_model::names;
    use serde_json::json;

    #[test]
    fn brokers_are_asked_only_where_the_resource_does_not_settle_it() {
        let verdict = |annotation: &str, spec: Value| {
            let mut resource = KafkaTopic::new("streams", "orders", spec);
            resource.metadata.annotations = Some([(annotation.to_owned(), "true".to_owned())].into());
            Task { resource: Arc::new(resource), siblings: Vec::new() }
                .early_verdict(&TopicController::default(), Timestamp(0))
        };
        assert!(verdict("any", json!({"partitions": 3})).is_none());
        assert!(verdict("any", json!({"topicName": "__consumer_offsets"})).is_none());
        assert!(verdict(names::PAUSE, json!({"partitions": 3})).is_some());
        let wrong = verdict("any", json!({"topicName": "a/b"})).unwrap();
        assert_eq!(wrong.status.unwrap()["conditions"][0]["reason"], "InvalidResourceException");
    }
}
