//! The topics that a member of a group reads: named ones, or all whose names pass a test.

use std::collections::BTreeSet;
use std::pin::Pin;
use std::sync::Arc;

use ottla_wire::{MetadataRequest, MetadataResponse};

use crate::admin::check;
use crate::connection::Answer;
use crate::error::ClientError;
use crate::leaders::Leaders;

/// The topics that a member reads.
#[derive(Clone)]
pub enum Subscription {
    /// These topics, also if they are created later.
    Topics(BTreeSet<String>),
    /// The topics whose names pass this test, such as a regular expression. Internal topics are left out. New topics are
    /// noticed within ten heartbeats.
    Matching(Arc<dyn Fn(&str) -> bool + Send + Sync>),
}

/// Chooses topics as [`Subscription::Matching`] does, but need not work on the member's task. This suits a test that may be slow.
pub trait TopicSelector: std::fmt::Debug + Send + Sync {
    /// Returns the wanted ones among all topics. The member sends no heartbeat meanwhile.
    fn select(&self, names: BTreeSet<String>) -> Pin<Box<dyn Future<Output = BTreeSet<String>> + Send + '_>>;
}

/// The way in which a member finds its topics.
#[derive(Debug)]
pub(super) enum Selection {
    Given(Subscription),
    By(Arc<dyn TopicSelector>),
}

impl Selection {
    /// Returns the names of the subscribed topics.
    pub(super) async fn resolve(&self, leaders: &Leaders) -> Result<BTreeSet<String>, ClientError> {
        Ok(match self {
            Selection::Given(Subscription::Topics(topics)) => topics.clone(),
            Selection::Given(Subscription::Matching(is_match)) => {
                list_topics(leaders).await?.into_iter().filter(|name| is_match(name)).collect()
            }
            Selection::By(selector) => {
                let names = list_topics(leaders).await?;
                selector.select(names).await
            }
        })
    }
}

impl std::fmt::Debug for Subscription {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        match self {
            Subscription::Topics(topics) => f.debug_tuple("Topics").field(topics).finish(),
            Subscription::Matching(_) => f.debug_tuple("Matching").finish_non_exhaustive(),
        }
    }
}

async fn list_topics(leaders: &Leaders) -> Result<BTreeSet<String>, ClientError> {
    let request = MetadataRequest { topics: None, allow_auto_topic_creation: false, ..Default::default() };
    leaders.call_any(i16::MAX, &request, read_names).await
}

fn read_names(answer: &Answer<'_>) -> Result<BTreeSet<String>, ClientError> {
    let response: MetadataResponse<'_> = answer.read()?;
    check("Metadata", response.error_code, None)?;
    let topics = response.topics.iter().filter(|topic| !topic.is_internal);
    Ok(topics.filter_map(|topic| Some(topic.name?.into_owned())).collect())
}
