//! Writes the problems of a migration's task to the status topic, where its connector reads them.

use std::collections::{BTreeMap, BTreeSet};
use std::convert::Infallible;

use ottla_mirroring::client::Role;
use ottla_mirroring::kind::task_index;
use ottla_mirroring::migration::failures::{TaskProblem, record};

use crate::internal::{InternalTopic, RETRY_PAUSE, Writer};
use crate::report::{Failure, SUMMARY_LINES_MAX};
use crate::{Context, SettingError};

/// Writes each change until the future is dropped. `topics` has the topic of each subject that belongs to a partition.
pub(super) async fn publish(context: &Context, topics: BTreeMap<String, String>) -> Result<Infallible, SettingError> {
    if !context.settings.migrates {
        return std::future::pending().await;
    }
    let (topic, endpoint) = (InternalTopic::migration(context)?, context.endpoint(Role::TargetProducer)?);
    // The first write replaces the problems of an earlier task.
    let mut written = None;
    loop {
        let mut seen = BTreeSet::new();
        let all = context.report.problems_by_subject().into_iter();
        let problems = all
            .map(|(subject, text)| TaskProblem { topic: topics.get(&subject).cloned(), text })
            .filter(|problem| problem.topic.clone().is_none_or(|topic| seen.insert(topic)));
        let problems = Vec::from_iter(problems.take(SUMMARY_LINES_MAX));
        if written.as_ref() != Some(&problems) {
            let mut writer = Writer::new(topic.clone(), endpoint.clone());
            let result = Box::pin(writer.write([record(task_index(&context.config), &problems)])).await;
            let attempt = "write the task's problems to the status of the migration";
            let result = result.map_err(|error| Failure::of(attempt, &error).logged());
            written = context.report.outcome(attempt, result).map(|()| problems);
        }
        tokio::time::sleep(RETRY_PAUSE).await;
    }
}
