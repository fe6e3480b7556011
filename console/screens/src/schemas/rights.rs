//! The visitor's rights on subjects. The rule is that of Ottla's registry: a subject follows its topic.

use std::collections::{BTreeMap, BTreeSet};

use ottla_console_cluster::services::{Registry, Resolved};
use ottla_console_cluster::{Call, Operation, Problem, Refusal, Tried};
use ottla_registry_api::{Access, topic_of};
use parking_lot::Mutex;

/// The number of topics in one request, which bounds the response with its partitions.
const TOPICS_PER_REQUEST: usize = 500;
/// The pairs of a topic and a schema that are remembered. A topic has few schemas, so starting afresh costs little.
const OPEN_SCHEMAS_MAX: usize = 10_000;

/// The brokers' answer about the topics of some subjects. All other topics count as forbidden.
pub(crate) struct Rights(pub(crate) ottla_registry_api::Rights);

/// The ids of schemas that every reader of a topic may read, each with its registry, that topic and its context. They need no further
/// call, so messages are still decoded while the registry is down.
#[derive(Default)]
struct OpenSchemas(Mutex<BTreeSet<(String, String, String, i64)>>);

/// Returns whether a visitor who has read a message of a topic may read the schema that it names. Whoever writes a
/// message can put any id into it.
pub(crate) async fn may_read_schema(
    call: &Call,
    registry: &Registry,
    topic: &str,
    schema: &Resolved,
) -> Result<bool, Problem> {
    let open = call.cluster.part::<OpenSchemas>();
    let key = (registry.url().to_owned(), topic.to_owned(), schema.context.clone(), schema.id);
    if open.0.lock().contains(&key) {
        return Ok(true);
    }
    let versions = match registry.versions_of(&schema.context, schema.id, true).await {
        // Some registries cannot list the subjects of a schema, and answer 404.
        Err(error) if error.is_not_found() => Vec::new(),
        listed => listed.map_err(|error| Problem::of_service("find the subjects of the schema", &error))?,
    };
    let subjects: Vec<String> = versions.into_iter().map(|(subject, _)| subject).collect();
    if subjects.iter().any(|subject| topic_of(subject).is_none_or(|own| own == topic)) {
        let mut open = open.0.lock();
        if OPEN_SCHEMAS_MAX <= open.len() {
            open.clear();
        }
        open.insert(key);
        return Ok(true);
    }
    let rights = Rights::ask(call, &subjects).await?;
    Ok(rights.0.alters_cluster || subjects.iter().any(|subject| rights.may_read(subject)))
}

impl Rights {
    /// Asks the brokers as the visitor.
    pub(crate) async fn ask(call: &Call, subjects: &[String]) -> Result<Rights, Problem> {
        let mut admin = call.visitor.admin().await?;
        let alters_cluster = admin.cluster_operations().await.tried("check your rights")?.contains(Operation::Alter);
        let names: BTreeSet<&str> =
            subjects.iter().filter(|_| !alters_cluster).filter_map(|one| topic_of(one)).collect();
        let (names, mut topics) = (Vec::from_iter(names), BTreeMap::new());
        for chunk in names.chunks(TOPICS_PER_REQUEST) {
            for (topic, allowed) in admin.topic_operations(chunk).await.tried("check your rights")? {
                topics.insert(topic, Access::of(allowed.contains(Operation::Read), allowed.contains(Operation::Write)));
            }
        }
        Ok(Rights(ottla_registry_api::Rights { alters_cluster, topics }))
    }

    pub(crate) fn may_read(&self, subject: &str) -> bool {
        self.0.access(subject).is_ok_and(|access| Access::Read <= access)
    }

    /// Fails unless the visitor may read a subject, without telling whether it exists.
    pub(super) fn require_reading(&self, subject: &str) -> Result<(), Problem> {
        let hidden = || {
            let remedy = "Check the name. Reading a subject takes the right Read or Write on its topic.";
            Problem::not_found("subject", subject).with_remedy(remedy)
        };
        self.may_read(subject).then_some(()).ok_or_else(hidden)
    }

    /// Returns the reason why the visitor may not change a subject.
    pub(super) fn refusal(&self, subject: &str) -> Option<Refusal> {
        let reason = match topic_of(subject) {
            _ if self.0.access(subject) == Ok(Access::Write) => return None,
            Some(topic) => format!("You lack the right Write on topic {topic}."),
            None => "You lack the right Alter on the cluster, which a subject without a topic takes.".to_owned(),
        };
        Some(Refusal { reason, remedy: "Ask an administrator for it.".to_owned() })
    }
}
