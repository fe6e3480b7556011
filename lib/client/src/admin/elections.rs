//! Moves the leadership of partitions to their preferred replicas (KIP-183).

use std::collections::{BTreeMap, BTreeSet};

use ottla_wire::elect_leaders_request::{ElectLeadersRequest, TopicPartitions};
use ottla_wire::{ElectLeadersResponse, ErrorCode};

use super::members::PartitionName;
use super::{Admin, check};
use crate::consumer::numbers_by_topic;
use crate::error::ClientError;

impl Admin {
    /// Makes the first replica of each partition its leader. Returns the partitions that were rejected; one that
    /// already has its preferred leader is not among them.
    ///
    /// # Errors
    /// See [`ClientError`].
    pub async fn elect_preferred_leaders(
        &mut self,
        partitions: &BTreeSet<PartitionName>,
    ) -> Result<BTreeMap<PartitionName, ClientError>, ClientError> {
        const PREFERRED: i8 = 0;
        let topics = numbers_by_topic(partitions).into_iter();
        let topics = topics.map(|(name, numbers)| TopicPartitions { topic: name.into(), partitions: numbers.into() });
        let request = ElectLeadersRequest {
            election_type: PREFERRED,
            topic_partitions: Some(topics.collect()),
            timeout_ms: self.connection.server_timeout(),
        };
        let answer = self.connection.call(&request).await?;
        let response: ElectLeadersResponse<'_> = answer.read()?;
        check("ElectLeaders", response.error_code, None)?;
        let mut refused = BTreeMap::new();
        for topic in &response.replica_election_results {
            for one in &topic.partition_result {
                let error = check("ElectLeaders", one.error_code, one.error_message.as_deref()).err();
                let error = error.filter(|error| error.code() != Some(ErrorCode::ElectionNotNeeded));
                refused.extend(error.map(|error| ((topic.topic.to_string(), one.partition_id), error)));
            }
        }
        Ok(refused)
    }
}
