//! Decides which replica stands in. Every broker decides alike, from the metadata alone.

use ottla_config::catalogue::{DISKLESS_KEY, IMPORT_KEY};
use ottla_metadata::Image;
use ottla_metadata::image::{Partition, Resource, Topic};
use ottla_vocabulary::NodeId;

/// The feature with which a broker registers if it has a store. It is never finalized, so it prevents no rollback.
pub const FEATURE: &str = "ottla.diskless";

/// Returns whether a topic has stand-ins.
pub fn is_diskless(image: &Image, topic: &Topic) -> bool {
    let resource = Resource::topic(topic.name.as_str());
    let is_on = |key| image.configs.value(&resource, key).is_some_and(|text| text.trim().eq_ignore_ascii_case("true"));
    is_on(DISKLESS_KEY) && !is_on(IMPORT_KEY) && !topic.name.is_internal()
}

/// Returns the followers that can stand in, with their zones: those that are in sync, and not in the leader's zone.
/// They are in the order of the replicas, which a change of the ISR leaves alone.
pub fn candidates<'a>(image: &'a Image, partition: &'a Partition) -> impl Iterator<Item = (NodeId, &'a str)> {
    let zone_of = |node: NodeId| {
        let broker = image.cluster.broker(node).filter(|one| !one.fenced && one.features.contains_key(FEATURE))?;
        broker.rack.as_deref().filter(|rack| !rack.is_empty())
    };
    let of_leader = partition.leader.and_then(zone_of);
    let in_sync = partition.replicas.iter().filter(|node| partition.isr.contains(node));
    in_sync.filter_map(move |node| {
        let zone = zone_of(*node)?;
        (zone != of_leader?).then_some((*node, zone))
    })
}
