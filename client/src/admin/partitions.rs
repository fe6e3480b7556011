//! Lists the offsets of partitions and deletes their oldest records.

use std::collections::BTreeMap;

use ottla_vocabulary::Offset;
use ottla_wire::DeleteRecordsResponse;
use ottla_wire::delete_records_request::{DeleteRecordsPartition, DeleteRecordsRequest, DeleteRecordsTopic};

use super::members::PartitionName;
use super::{Admin, check};
use crate::connection::Answer;
use crate::consumer::{ConsumerSettings, Isolation, OffsetQuery, Offsets, by_topic, offsets};
use crate::error::ClientError;
use crate::metadata::Missing;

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
