//! Requests to the trash of an Ottla broker, which keeps deleted topics. They are tagged fields of DescribeLogDirs.

use std::time::Duration;

use ottla_vocabulary::{Offset, TopicId};
use ottla_wire::{Array, DescribeLogDirsRequest, DescribeLogDirsResponse, trash};

use super::Link;
use crate::admin::{check, millis};
use crate::error::ClientError;
use crate::socket::Bounds;

/// A broker waits up to 20 seconds for its disks and its object store.
const TIMEOUT: Duration = Duration::from_secs(30);

/// A request to a broker's trash. Listing needs `Describe` on the cluster, and the others need `Alter`.
#[derive(Clone, Copy, Debug)]
#[non_exhaustive]
pub enum TrashRequest<'a> {
    /// Lists all deleted topics, with their replicas.
    List,
    /// Describes one topic, with its settings and its groups' offsets.
    Describe(TopicId),
    /// Keeps a topic for at least this long, up to a day.
    Pin(TopicId, Duration),
    /// Erases a topic, even if it is pinned.
    Purge(TopicId),
    /// Reads stored batches of a replica.
    Read {
        /// The deleted topic.
        topic: TopicId,
        /// The partition's number.
        partition: i32,
        /// The log directory that holds the replica.
        directory: &'a str,
        /// The first offset to read.
        offset: Offset,
    },
}

impl Link {
    /// Sends a request to the broker's trash, and passes the response to `read`. Apache Kafka ignores the request, and
    /// reports no directory.
    ///
    /// # Errors
    /// If the whole request fails. Each directory of the response has its own error code.
    pub async fn call_trash<T>(
        &mut self,
        request: TrashRequest<'_>,
        read: impl FnOnce(&DescribeLogDirsResponse<'_>) -> T,
    ) -> Result<T, ClientError> {
        let request = encode(request);
        let bounds = Bounds { version_max: i16::MAX, timeout: TIMEOUT };
        let answer = self.connection.call_idempotent(bounds, &request).await?;
        let response: DescribeLogDirsResponse<'_> = answer.read()?;
        check("DescribeLogDirs", response.error_code, None)?;
        Ok(read(&response))
    }
}

fn encode(request: TrashRequest<'_>) -> DescribeLogDirsRequest<'_> {
    let about = |trash_action, topic: TopicId| DescribeLogDirsRequest {
        topics: Some(Array::default()),
        trash_action,
        trash_topic_id: topic.0,
        ..Default::default()
    };
    match request {
        TrashRequest::List => about(trash::LIST, TopicId::default()),
        TrashRequest::Describe(topic) => about(trash::DESCRIBE, topic),
        TrashRequest::Pin(topic, time) => {
            DescribeLogDirsRequest { trash_pin_ms: millis(time), ..about(trash::PIN, topic) }
        }
        TrashRequest::Purge(topic) => about(trash::PURGE, topic),
        TrashRequest::Read { topic, partition, directory, offset } => DescribeLogDirsRequest {
            trash_partition: partition,
            trash_log_dir: directory.into(),
            trash_offset: offset.0,
            ..about(trash::READ, topic)
        },
    }
}
