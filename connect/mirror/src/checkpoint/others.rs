//! Follows the runs topics of the other mirrors into the same target, to find the partitions that they write too.

use std::collections::BTreeMap;
use std::convert::Infallible;
use std::sync::Arc;
use std::time::Duration;

use ottla_mirroring::PartitionName;
use ottla_mirroring::runs::TopicIds;
use ottla_mirroring::sharing::Extents;
use ottla_vocabulary::Offset;
use parking_lot::Mutex;
use tokio::task::JoinSet;

use crate::endpoint::LazyAdmin;
use crate::internal::{Follower, RETRY_PAUSE};
use crate::report::Failure;
use crate::{Context, Endpoint};

/// How often the target's topics are listed. Groups that have advanced meanwhile are moved back.
const LIST_INTERVAL: Duration = Duration::from_secs(5);

/// The other runs topics by name; `None` until the target's topics have been listed.
#[derive(Default)]
pub(super) struct Others(Mutex<Option<BTreeMap<String, Followed>>>);

struct Followed {
    follower: Arc<Follower<Extents>>,
    /// Dropping the set ends the reading.
    _reading: JoinSet<Infallible>,
}

impl Others {
    /// Follows the runs topics that come and go, until the future is dropped.
    pub(super) async fn run(&self, context: &Context, mut admin: LazyAdmin, consumer: &Endpoint) -> Infallible {
        if !context.settings.policy.keeps_names {
            // The alias in the names of its topics sets this source apart, so it must not wait for other mirrors.
            *self.0.lock() = Some(BTreeMap::new());
            return std::future::pending().await;
        }
        loop {
            let listed = async { admin.get().await?.topics().await }.await;
            let failure = |error| Failure::of(format_args!("list the topics of {}", context.target()), &error);
            let Some(topics) = context.report.outcome("other mirrors", listed.map_err(failure)) else {
                tokio::time::sleep(RETRY_PAUSE).await;
                continue;
            };
            self.follow(context, topics.into_iter().map(|topic| topic.name).collect(), consumer);
            tokio::time::sleep(LIST_INTERVAL).await;
        }
    }

    /// Returns whether all runs topics are known, and have been read.
    pub(super) fn are_read(&self) -> bool {
        self.0.lock().as_ref().is_some_and(|all| all.values().all(|one| one.follower.contents.lock().is_some()))
    }

    /// Returns where the records of other sources end in a target partition.
    pub(super) fn foreign_end(&self, partition: &PartitionName, ids: TopicIds) -> Option<Offset> {
        let end = |one: &Followed| one.follower.contents.lock().as_ref()?.foreign_end(partition, ids);
        self.0.lock().as_ref()?.values().filter_map(end).max()
    }

    fn follow(&self, context: &Context, mut topics: Vec<String>, consumer: &Endpoint) {
        topics.retain(|topic| context.settings.policy.is_other_runs_topic(topic));
        let mut guard = self.0.lock();
        let all = guard.get_or_insert_default();
        for (deleted, _) in all.extract_if(.., |topic, _| !topics.contains(topic)) {
            context.report.resolve(&deleted);
        }
        for topic in topics {
            all.entry(topic).or_insert_with_key(|topic| {
                let follower = Arc::new(Follower::new(topic.clone(), consumer.clone(), Extents::replay));
                let (shared, report, mut reading) = (Arc::clone(&follower), context.report.clone(), JoinSet::new());
                reading.spawn(async move { Box::pin(shared.run(&report)).await });
                Followed { follower, _reading: reading }
            });
        }
    }
}
