//! The requests of a share group's member to a leader.

use ottla_wire::ShareFetchRequest;
use ottla_wire::share_fetch_request::{FetchPartition, FetchTopic};

use crate::queues::client::{Worker, acknowledged, delivered};
use crate::world::World;

/// Fetches from a missing partition of an existing topic, and acknowledges a record that was never delivered.
pub(super) fn use_queue(world: &mut World) -> String {
    let topic_id = world.node.image().topics.by_text("flights").unwrap().id.0;
    let mut worker = Worker::new("ann", topic_id);
    let partitions = vec![FetchPartition { partition_index: 99, ..Default::default() }].into();
    let request =
        ShareFetchRequest { topics: vec![FetchTopic { topic_id, partitions }].into(), ..worker.fetch_request(1) };
    let fetched = delivered(&world.ask(&request, 2));
    format!("{fetched} {}", acknowledged(&world.ask(&worker.acknowledge_request(0, &[1]), 2)).name())
}
