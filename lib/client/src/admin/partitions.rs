//! Lists the offsets and times of partitions, and deletes their oldest records.

use std::collections::{BTreeMap, BTreeSet};

use ottla_vocabulary::{NodeId, Offset, Timestamp};
use ottla_wire::delete_records_request::{DeleteRecordsPartition, DeleteRecordsRequest, DeleteRecordsTopic};
use ottla_wire::list_offsets_request::{ListOffsetsPartition, ListOffsetsRequest, ListOffsetsTopic};
use ottla_wire::{DeleteRecordsResponse, ListOffsetsResponse};

use super::members::PartitionName;
use super::{Admin, check};
use crate::connection::Answer;
use crate::consumer::{ConsumerSettings, Edge, Isolation, OffsetQuery, Offsets, by_topic, numbers_by_topic, offsets};
use crate::error::ClientError;
use crate::metadata::Missing;

/// One of the records of a partition, chosen by its time.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum RecordAge {
    /// The first record in the log.
    Oldest = 0,
    /// The record with the highest timestamp (KIP-734).
    Newest = -3,
}

impl Admin {
    /// Returns an offset for each partition. A query by time omits partitions with no record at or after that time.
    ///
    /// # Errors
    /// If a partition does not exist or has no responsive leader.
    pub async fn offsets(
        &mut self,
        partitions: impl IntoIterator<Item = &PartitionName>,
        query: OffsetQuery,
    ) -> Result<Offsets, ClientError> {
        self.visible_offsets(partitions, query, Isolation::ReadUncommitted).await
    }

    /// Like [`Admin::offsets`], as a consumer with this isolation level sees them.
    ///
    /// # Errors
    /// See [`Admin::offsets`].
    pub async fn visible_offsets(
        &mut self,
        partitions: impl IntoIterator<Item = &PartitionName>,
        query: OffsetQuery,
        isolation: Isolation,
    ) -> Result<Offsets, ClientError> {
        let wanted: BTreeMap<_, _> = partitions.into_iter().map(|name| (name.clone(), query)).collect();
        let topics: Vec<&str> = by_topic(&wanted).into_keys().collect();
        self.leaders.refresh(&topics, Missing::StaysMissing).await?;
        let settings =
            ConsumerSettings { isolation, retry_timeout: self.leaders.settings().timeout, ..Default::default() };
        let mut found = offsets::find(&mut self.leaders, wanted, &settings).await?;
        found.retain(|_, offset| 0 <= offset.0);
        Ok(found)
    }

    /// Returns the offset of each partition's first record at or after a time, or its end if it has no such record.
    ///
    /// # Errors
    /// See [`Admin::offsets`].
    pub async fn offsets_from(
        &mut self,
        partitions: &BTreeSet<PartitionName>,
        time: Timestamp,
    ) -> Result<Offsets, ClientError> {
        // The ends are read first, so that a record that arrives in between is not skipped.
        let mut offsets = self.offsets(partitions, OffsetQuery::Edge(Edge::End)).await?;
        offsets.extend(self.offsets(partitions, OffsetQuery::Time(time)).await?);
        Ok(offsets)
    }

    /// Returns the timestamp of one record of each partition; `None` for an empty partition. Each leader is asked once,
    /// and partitions for which none answers are omitted.
    ///
    /// # Errors
    /// If the leaders cannot be looked up.
    pub async fn record_times(
        &mut self,
        partitions: &BTreeSet<PartitionName>,
        age: RecordAge,
    ) -> Result<BTreeMap<PartitionName, Option<Timestamp>>, ClientError> {
        let topics: Vec<&str> = numbers_by_topic(partitions).into_keys().collect();
        self.leaders.refresh(&topics, Missing::StaysMissing).await?;
        let mut led: BTreeMap<NodeId, BTreeSet<PartitionName>> = BTreeMap::new();
        for partition in partitions {
            if let Ok(leader) = self.leaders.leader(partition) {
                led.entry(leader.node).or_default().insert(partition.clone());
            }
        }
        let timeout_ms = self.connection.server_timeout();
        let query =
            |partition_index| ListOffsetsPartition { partition_index, timestamp: age as i64, ..Default::default() };
        let requests = led.iter().map(|(leader, partitions)| {
            let topics = numbers_by_topic(partitions).into_iter().map(|(name, numbers)| ListOffsetsTopic {
                name: name.into(),
                partitions: numbers.into_iter().map(query).collect(),
            });
            let (replica_id, topics) = (NodeId::NONE.0, topics.collect());
            (*leader, ListOffsetsRequest { replica_id, topics, timeout_ms, ..Default::default() })
        });
        let answers = self.call_brokers(requests.collect(), read_times).await;
        Ok(answers.into_values().flatten().flatten().collect())
    }

    /// Deletes the records before these offsets. Returns the new log start offsets.
    ///
    /// # Errors
    /// [`ClientError::Refused`] with a code such as `OffsetOutOfRange`. Other partitions may have been changed.
    pub async fn delete_records(&mut self, before: &Offsets) -> Result<Offsets, ClientError> {
        let mut starts = Offsets::new();
        for (leader, partitions) in self.by_leader(&before.keys().cloned().collect()).await? {
            let before: Offsets = partitions.into_iter().map(|name| (name.clone(), before[&name])).collect();
            let topics = by_topic(&before).into_iter().map(|(name, partitions)| {
                let partitions = partitions.into_iter();
                let partitions = partitions
                    .map(|(partition_index, offset)| DeleteRecordsPartition { partition_index, offset: offset.0 });
                DeleteRecordsTopic { name: name.into(), partitions: partitions.collect() }
            });
            let request =
                DeleteRecordsRequest { topics: topics.collect(), timeout_ms: self.connection.server_timeout() };
            starts.extend(self.call_broker(leader, &request, read_starts).await?);
        }
        Ok(starts)
    }
}

fn read_times(answer: &Answer<'_>) -> Result<BTreeMap<PartitionName, Option<Timestamp>>, ClientError> {
    let response: ListOffsetsResponse<'_> = answer.read()?;
    let mut times = BTreeMap::new();
    for topic in &response.topics {
        for one in topic.partitions.iter().filter(|one| one.error_code == 0) {
            let time = (0 <= one.offset && 0 <= one.timestamp).then_some(Timestamp(one.timestamp));
            times.insert((topic.name.to_string(), one.partition_index), time);
        }
    }
    Ok(times)
}

fn read_starts(answer: &Answer<'_>) -> Result<Offsets, ClientError> {
    let response: DeleteRecordsResponse<'_> = answer.read()?;
    let mut starts = Offsets::new();
    for topic in &response.topics {
        for partition in &topic.partitions {
            check("DeleteRecords", partition.error_code, None)?;
            starts.insert((topic.name.to_string(), partition.partition_index), Offset(partition.low_watermark));
        }
    }
    Ok(starts)
}
