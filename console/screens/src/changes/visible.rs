//! Decides which entries of the journal a visitor sees: those whose subject the brokers let the visitor describe.
//!
//! The view knows that for existing topics and groups. For the others, which may be deleted or hidden, the brokers are
//! asked by name. Without an answer, the entry stays hidden.

use std::collections::{BTreeMap, BTreeSet};
use std::time::{Duration, Instant};

use futures::future::join_all;
use ottla_console_cluster::journal::{Change, Entry, Subject, Undo};
use ottla_console_cluster::{Call, Operation, Operations, View};
use parking_lot::Mutex;
use tokio::time::timeout;

/// The names that one request asks about. A group takes a connection of its own. The next request continues.
const GROUPS_MAX: usize = 16;
const TOPICS_MAX: usize = 2000;

/// How long the brokers' answers are used, so that a revoked right ends within 30 seconds, and how many are kept for all
/// visitors.
const ANSWER_AGE_MAX: Duration = Duration::from_secs(20);
const ANSWERS_MAX: usize = 10_000;

/// How long a page waits for the answers.
const WAIT_MAX: Duration = Duration::from_secs(3);

/// The rights of one visitor on the subjects of some entries.
pub(super) struct Sight<'a> {
    view: &'a View,
    asked: BTreeMap<Subject, Operations>,
    /// True if some rights are not known.
    pub(super) is_partial: bool,
}

/// The brokers' answers by principal and subject.
#[derive(Default)]
struct Answers(Mutex<BTreeMap<(String, Subject), (Instant, Operations)>>);

impl<'a> Sight<'a> {
    pub(super) async fn observe<'e>(
        call: &Call,
        view: &'a View,
        entries: impl Iterator<Item = &'e Entry>,
    ) -> Sight<'a> {
        let mut wanted = BTreeSet::new();
        for Entry { change, .. } in entries {
            let topics = change.topics().filter(|name| view.topic(name).is_err());
            wanted.extend(topics.map(|name| Subject::Topic(name.to_owned())));
            if matches!(&change.subject, Subject::Group(id) if view.group(id).is_err()) {
                wanted.insert(change.subject.clone());
            }
        }
        let answers = call.cluster.part::<Answers>();
        let key = |subject: &Subject| (call.visitor.principal().to_owned(), subject.clone());
        let mut asked: BTreeMap<Subject, Operations> = {
            let mut known = answers.0.lock();
            known.retain(|_, (at, _)| at.elapsed() < ANSWER_AGE_MAX);
            wanted.iter().filter_map(|subject| Some((subject.clone(), known.get(&key(subject))?.1))).collect()
        };
        let missing: Vec<&Subject> = wanted.iter().filter(|subject| !asked.contains_key(subject)).collect();
        let fresh = timeout(WAIT_MAX, ask(call, &missing)).await.unwrap_or_default();
        let mut known = answers.0.lock();
        let room = ANSWERS_MAX.saturating_sub(known.len());
        known.extend(fresh.iter().take(room).map(|(subject, allowed)| (key(subject), (Instant::now(), *allowed))));
        asked.extend(fresh);
        Sight { view, is_partial: asked.len() < wanted.len(), asked }
    }

    /// Returns whether the visitor may know of a change.
    pub(super) fn shows(&self, change: &Change) -> bool {
        let shows_subject = match &change.subject {
            Subject::Topic(_) => true,
            Subject::Group(id) => {
                self.view.group(id).is_ok() || self.asked(&change.subject).contains(Operation::Describe)
            }
            Subject::Schema(_) if !change.other_topics.is_empty() => true,
            Subject::Access(_) if matches!(change.undo, Undo::Quotas { .. }) => {
                self.view.cluster_operations().contains(Operation::DescribeConfigs)
            }
            Subject::Cluster | Subject::Broker(_) | Subject::Access(_) | Subject::Schema(_) | Subject::Connector(_) => {
                self.view.may_describe_cluster()
            }
        };
        shows_subject && change.topics().all(|name| self.on_topic(name).contains(Operation::Describe))
    }

    /// Returns whether the visitor may also see its values and its command, which for a topic are mostly settings.
    pub(super) fn shows_values(&self, change: &Change) -> bool {
        match &change.subject {
            Subject::Topic(name) => self.on_topic(name).contains(Operation::DescribeConfigs),
            _ => true,
        }
    }

    fn on_topic(&self, name: &str) -> Operations {
        match self.view.topic(name) {
            Ok(topic) => self.view.operations(topic),
            Err(_) => self.asked(&Subject::Topic(name.to_owned())),
        }
    }

    fn asked(&self, subject: &Subject) -> Operations {
        self.asked.get(subject).copied().unwrap_or_default()
    }
}

async fn ask(call: &Call, subjects: &[&Subject]) -> Vec<(Subject, Operations)> {
    let (mut topics, mut groups) = (Vec::new(), Vec::new());
    for subject in subjects {
        match subject {
            Subject::Topic(name) if topics.len() < TOPICS_MAX => topics.push(name.as_str()),
            Subject::Group(id) if groups.len() < GROUPS_MAX => groups.push(on_group(call, id)),
            _ => {}
        }
    }
    let mut answers: Vec<_> = join_all(groups).await.into_iter().flatten().collect();
    if !topics.is_empty()
        && let Ok(mut admin) = call.visitor.admin().await
        && let Ok(allowed) = admin.topic_operations(&topics).await
    {
        answers.extend(allowed.into_iter().map(|(name, allowed)| (Subject::Topic(name), allowed)));
    }
    answers
}

async fn on_group(call: &Call, id: &str) -> Option<(Subject, Operations)> {
    Some((Subject::Group(id.to_owned()), call.visitor.group_operations(id).await.ok()?))
}
