//! A fetch session with one broker (KIP-227), in which requests and responses list only the partitions that have changed.
//!
//! The session advances only when a response has been read. After any other outcome the broker's state is unknown, so the
//! next request lists all partitions and replaces the session.

use std::collections::BTreeMap;

use ottla_vocabulary::Offset;
use ottla_wire::fetch_request::ForgottenTopic;

use super::{Found, Index, Position, Route};
use crate::admin::members::PartitionName;
use crate::error::ClientError;

/// The state that the broker is known to have.
#[derive(Debug, Default)]
pub(super) struct Session {
    /// Zero if the broker has granted no session.
    pub(super) id: i32,
    /// The epoch of the next request. Zero makes it a full one.
    pub(super) epoch: i32,
    version_max: i16,
    partition_bytes_max: usize,
    partitions: BTreeMap<PartitionName, Cached>,
}

#[derive(Debug)]
struct Cached {
    wanted: (Route, Position),
    /// The end that the broker has last reported. `None` after an error, a divergence or a referral.
    end: Option<Offset>,
}

impl Session {
    /// Takes the state for a request, and leaves the state that applies if its response is never read.
    pub(super) fn begin(&mut self, wanted: &[(Route, Position)], index: &Index<'_>) -> Session {
        let is_recreated = |(route, _): &(Route, Position)| {
            self.partitions.get(&route.partition).is_some_and(|cached| cached.wanted.0.topic_id != route.topic_id)
        };
        let can_continue = self.version_max == index.version_max && !wanted.iter().any(is_recreated);
        let id = self.id;
        let fresh = || Session { id, version_max: index.version_max, ..Session::default() };
        let current = std::mem::replace(self, fresh());
        if can_continue { current } else { fresh() }
    }

    /// Returns whether a request may leave a partition out.
    pub(super) fn has(&self, wanted: &(Route, Position), partition_bytes_max: usize) -> bool {
        let is_unchanged = |cached: &Cached| cached.wanted == *wanted && cached.end.is_some();
        self.partition_bytes_max == partition_bytes_max
            && self.partitions.get(&wanted.0.partition).is_some_and(is_unchanged)
    }

    /// Removes the partitions that are no longer wanted, and lists them for the broker.
    pub(super) fn forget(&mut self, index: &Index<'_>) -> Vec<ForgottenTopic<'static>> {
        let unwanted =
            self.partitions.extract_if(.., |name, _| !index.by_name.contains_key(&(name.0.as_str(), name.1)));
        let mut topics: BTreeMap<_, Vec<i32>> = BTreeMap::new();
        for ((topic, partition), cached) in unwanted {
            topics.entry((topic, cached.wanted.0.topic_id)).or_default().push(partition);
        }
        let topics = topics.into_iter().map(|((topic, id), partitions)| ForgottenTopic {
            topic: topic.into(),
            topic_id: id.0,
            partitions: partitions.into(),
        });
        topics.collect()
    }

    /// Returns the end of a partition that a response has left out.
    pub(super) fn end(&self, route: &Route) -> Option<Offset> {
        self.partitions.get(&route.partition)?.end
    }

    /// Returns the state after a response with this session id.
    pub(super) fn advance(
        mut self,
        id: i32,
        wanted: &[(Route, Position)],
        partition_bytes_max: usize,
        results: &[Option<Result<Found, ClientError>>],
    ) -> Session {
        if id == 0 {
            return Session::default();
        }
        for (wanted, result) in wanted.iter().zip(results) {
            let end = match result {
                None if self.has(wanted, partition_bytes_max) => continue,
                None => self.end(&wanted.0),
                Some(Ok(Found::Batches(fetched))) => fetched.end,
                Some(_) => None,
            };
            self.partitions.insert(wanted.0.partition.clone(), Cached { wanted: wanted.clone(), end });
        }
        Session { id, epoch: self.epoch.checked_add(1).unwrap_or(1), partition_bytes_max, ..self }
    }
}
