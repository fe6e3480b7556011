//! Positions a member with `auto.offset.reset=latest` whose topics may appear later. All records of such a topic are new, so
//! it is read from its beginning, while an offset that is out of range moves to the end. The client has one policy for both.
//! It also lacks `by_duration`, which this module applies in both cases.

use std::collections::BTreeSet;
use std::time::Duration;

use ottla_client::admin::members::PartitionName;
use ottla_client::{
    Admin, ClientError, Consumer, ConsumerSettings, Edge, ErrorCode, GroupConsumer, Offsets, Record, Start,
};

/// The choice of offsets for the partitions in which a member has no valid position.
pub(crate) struct Resets {
    addresses: Vec<String>,
    settings: ConsumerSettings,
    /// The ends of the topics that existed at first, or `None` if the client's own policy applies.
    starts: Option<Offsets>,
    /// The duration of `by_duration`.
    age: Option<Duration>,
    has_read: bool,
}

impl Resets {
    pub(super) fn new(
        addresses: &[String],
        settings: &ConsumerSettings,
        starts: Option<Offsets>,
        age: Option<Duration>,
    ) -> Resets {
        Resets { addresses: addresses.to_vec(), settings: settings.clone(), starts, age, has_read: false }
    }

    /// Waits for a member's next records, which may be none. This method is cancel-safe.
    pub(crate) async fn next_records(&mut self, member: &mut GroupConsumer) -> anyhow::Result<Vec<Record>> {
        match member.next().await {
            Ok(records) => {
                // The first records may also be the last, and the starts must be committed with them.
                if !std::mem::replace(&mut self.has_read, true) {
                    self.seek_starts(member);
                }
                Ok(records)
            }
            // Only a member that does not commit gets this error.
            Err(ClientError::Rebalancing) => Ok(Vec::new()),
            Err(ClientError::Partition { topic, partition, reason, .. })
                if (self.starts.is_some() || self.age.is_some())
                    && reason.code() == Some(ErrorCode::OffsetOutOfRange) =>
            {
                match Box::pin(self.reset(member, (topic, partition))).await {
                    Err(error) if !error.is_retriable() => Err(error.into()),
                    // After a failure, the member reports the partition again.
                    _ => Ok(Vec::new()),
                }
            }
            Err(error) => Err(error.into()),
        }
    }

    fn seek_starts(&self, member: &mut GroupConsumer) {
        let positions = member.positions();
        let mut starts = self.starts.clone().unwrap_or_default();
        starts.retain(|name, _| !positions.contains_key(name));
        if !starts.is_empty() {
            member.seek(&starts);
        }
    }

    /// Moves the partition that has `failed`. All others that need it move too, because each seek reconnects.
    async fn reset(&self, member: &mut GroupConsumer, failed: PartitionName) -> Result<(), ClientError> {
        let positions = member.positions();
        let firsts = self.find(member.assignment(), Edge::Beginning).await?;
        let mut offsets = Offsets::new();
        let mut lost = BTreeSet::new();
        for (name, first) in firsts {
            if let Some(position) = positions.get(&name) {
                if name == failed || *position < first {
                    lost.insert(name);
                }
            } else {
                let start = self.starts.as_ref().and_then(|starts| starts.get(&name)).copied();
                offsets.insert(name, start.unwrap_or(first));
            }
        }
        if let Some(age) = self.age {
            lost.extend(std::mem::take(&mut offsets).into_keys());
            let mut admin = Admin::connect(&self.addresses, self.settings.connection.clone()).await?;
            // The protocol gives negative times other meanings.
            offsets = admin.offsets_from(&lost, crate::values::ago(age).max(ottla_client::Timestamp(0))).await?;
        } else if !lost.is_empty() {
            offsets.extend(self.find(lost, Edge::End).await?);
        }
        member.seek(&offsets);
        Ok(())
    }

    async fn find(&self, partitions: BTreeSet<PartitionName>, edge: Edge) -> Result<Offsets, ClientError> {
        let starts = partitions.into_iter().map(|name| (name, Start::Edge(edge))).collect();
        let consumer = Consumer::read(&self.addresses, self.settings.clone(), starts).await?;
        Ok(consumer.positions().clone())
    }
}
