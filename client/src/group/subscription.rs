//! The topics that a member of a group reads: named ones, or all whose names pass a test.

use std::collections::BTreeSet;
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

impl Subscription {
    /// Returns the names of the subscribed topics.
    pub(super) async fn resolve(&self, leaders: &Leaders) -> Result<BTreeSet<String>, ClientError> {
        let is_match = match self {
            Subscription::Topics(topics) => return Ok(topics.clone()),
            Subscription::Matching(is_match) => is_match,
        };
        let request = MetadataRequest { topics: None, allow_auto_topic_creation: false, ..Default::default() };
        let mut names = leaders.call_any(i16::MAX, &request, read_names).await?;
        names.retain(|name| is_match(name));
        Ok(names)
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

fn read_names(answer: &Answer<'_>) -> Result<BTreeSet<String>, ClientError> {
    let response: MetadataResponse<'_> = answer.read()?;
    check("Metadata", response.error_code, None)?;
    let topics = response.topics.iter().filter(|topic| !topic.is_internal);
    Ok(topics.filter_map(|topic| Some(topic.name?.into_owned())).collect())
}
