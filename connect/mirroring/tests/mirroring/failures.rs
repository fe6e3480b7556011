//! The failures that tasks report during a migration.

use std::collections::BTreeMap;

use ottla_mirroring::migration::failures::{Failures, TaskProblem, record};
use ottla_mirroring::migration::{Stage, TopicStatus};

#[test]
fn only_current_tasks_and_held_topics_have_failures() {
    let mut failures = Failures::default();
    for (task, topics) in [(0, vec![Some("held"), Some("moved"), None]), (1, vec![Some("held")]), (2, vec![None])] {
        let problem = |topic: Option<&str>| TaskProblem { topic: topic.map(str::to_owned), text: task.to_string() };
        let (key, value) = record(task, &Vec::from_iter(topics.into_iter().map(problem)));
        failures.replay(&key, &value);
    }
    let moved = TopicStatus { stage: Stage::Moved, ..TopicStatus::default() };
    let mut topics = BTreeMap::from([("held".to_owned(), TopicStatus::default()), ("moved".to_owned(), moved)]);
    assert_eq!(failures.apply(2, &mut topics), ["the copy of topic held has failed: 0", "0"]);
    assert!(failures.apply(0, &mut topics).is_empty() && topics["held"].failure.is_none());
}
