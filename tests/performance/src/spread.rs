//! Creates many partitions on a cluster, and writes to all of them.

use std::collections::BTreeMap;

use anyhow::Result;
use ottla_test_cluster::{Cluster, until};

use crate::connection::Connection;
use crate::{batch, load};

/// Kafka refuses to create very many partitions at once.
const TOPIC_PARTITIONS_MAX: u32 = 1000;

/// The partitions of one topic that one broker leads.
pub struct Led {
    /// The broker's address.
    pub address: String,
    /// The topic's name.
    pub topic: String,
    /// The partitions' indexes.
    pub partitions: Vec<i32>,
}

/// Creates as many topics as `count` partitions need, as [`create_topic`] does.
///
/// # Errors
/// When a server fails.
pub fn create(cluster: &mut Cluster, count: u32) -> Result<Vec<Led>> {
    let mut all = Vec::new();
    for first in (0..count).step_by(TOPIC_PARTITIONS_MAX as usize) {
        all.extend(create_topic(cluster, &format!("many-{first}"), TOPIC_PARTITIONS_MAX.min(count - first))?);
    }
    Ok(all)
}

/// Creates a topic with replicas on every node, and waits until its leaders serve it.
///
/// # Errors
/// When a server fails.
pub fn create_topic(cluster: &mut Cluster, topic: &str, count: u32) -> Result<Vec<Led>> {
    let brokers = cluster.brokers();
    // A broker that is still fenced would get replicas, but lead none.
    until("all brokers are active", || {
        Ok((load::broker_count(&mut Connection::open(&brokers[&1])?)? == brokers.len()).then_some(()))
    })?;
    cluster.create(topic, count.try_into()?, brokers.len().try_into()?, brokers.len().min(2))?;
    let mut by_leader: BTreeMap<i32, Vec<i32>> = BTreeMap::new();
    for (index, partition) in (0..).zip(cluster.partitions(topic)?) {
        by_leader.entry(partition.leader).or_default().push(index);
    }
    let served = |(leader, partitions)| {
        let led = Led { address: brokers[&leader].clone(), topic: topic.to_owned(), partitions };
        until("the leader serves", || led.end_offsets().map(Some))?;
        Ok(led)
    };
    by_leader.into_iter().map(served).collect()
}

impl Led {
    /// Returns the sum of the end offsets.
    ///
    /// # Errors
    /// When the broker does not serve all of the partitions.
    pub fn end_offsets(&self) -> Result<i64> {
        let found =
            load::end_offsets(&mut Connection::open(&self.address)?, &self.topic, self.partitions.iter().copied())?;
        anyhow::ensure!(found.iter().all(|(error, _)| *error == 0), "{} is not served yet", self.topic);
        Ok(found.iter().map(|(_, offset)| offset).sum())
    }

    /// Writes one record to each partition, with `acks=all`.
    ///
    /// # Errors
    /// When the broker refuses.
    pub fn write(&self) -> Result<()> {
        let (mut connection, batch) = (Connection::open(&self.address)?, batch::of(0, 100)?);
        // Few enough that a request with slow syncs does not time out.
        self.partitions.chunks(100).try_for_each(|partitions| {
            let batches = partitions.iter().map(|&partition| (partition, &batch[..]));
            load::pipeline(&mut connection, &load::produce_many(&self.topic, -1, batches)?, 1)
        })
    }
}
