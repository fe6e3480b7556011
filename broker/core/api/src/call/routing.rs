//! Finds a client's zone. A client that has one is *routed*: Metadata names stand-ins as the leaders of its diskless
//! topics. A wrong zone costs only traffic, so none of this needs a right.

use ottla_config::client_zones::NO_ZONE;
use ottla_metadata::image::{Partition, Topic};
use ottla_stand_ins::choice;
use ottla_vocabulary::{LeaderEpoch, NodeId, PartitionIndex};

use super::context::Context;
use super::topics;

/// The keys by which a client id names its zone: those of Inkless and of AutoMQ.
const KEYS: [&str; 2] = ["diskless_az=", "automq_az="];

/// What stands between the parts of a client id. AutoMQ's have the form of a URL's query.
const SEPARATORS: [char; 2] = [',', '&'];

/// The client ids of our own tools, which report and move the real leaders.
const TOOLS: [&str; 3] = ["ottla-admin", "ottla-console", "ottla-operator"];

/// The leaders that Metadata names to one client.
#[derive(Debug, Default)]
pub(crate) struct Leaders<'a> {
    /// `None` if they are the real ones.
    pub(crate) zone: Option<&'a str>,
    /// The leaders for which this broker cannot stand in now. No other broker knows that.
    pub(crate) silent: Vec<NodeId>,
}

/// Returns the zone of a client, from its id, its listener or its address.
pub(crate) fn zone<'a>(context: &Context<'a>) -> Option<&'a str> {
    let (zones, peer) = (&context.view.config.ottla.client_zones, context.peer);
    let by_listener = || zones.zone_of(&peer.listener.name, peer.address.ip().to_canonical());
    context.client_id.and_then(zone_in).filter(|zone| *zone != NO_ZONE).or_else(by_listener)
}

/// Returns whether any broker may have named stand-ins to a client. This does not depend on its address, which brokers
/// may see differently.
pub(crate) fn is_routed(context: &Context<'_>) -> bool {
    let id = context.client_id.unwrap_or_default();
    match zone_in(id) {
        Some(zone) => zone != NO_ZONE,
        None => context.view.config.ottla.client_zones.routes(&context.peer.listener.name) && !TOOLS.contains(&id),
    }
}

impl Leaders<'_> {
    /// Returns the leader that an error names (KIP-951). The real one would lead a routed client into another zone.
    pub(crate) fn hint(
        &self,
        context: &Context<'_>,
        topic: &Topic,
        index: PartitionIndex,
    ) -> Option<(NodeId, LeaderEpoch)> {
        let partition = topic.partition(index)?;
        Some((self.of(context, topic)(partition)?, partition.leader_epoch))
    }

    /// Returns the function that gives the leader to name for each partition of a topic.
    pub(crate) fn of(&self, context: &Context<'_>, topic: &Topic) -> impl Fn(&Partition) -> Option<NodeId> {
        let zone = self.zone.filter(|_| choice::is_diskless(context.view.image, topic));
        move |partition| {
            let (leader, Some(zone)) = (partition.leader?, zone) else { return partition.leader };
            let is_cut_off = |node| node == context.view.node_id && self.silent.contains(&leader);
            let mut near = choice::candidates(context.view.image, partition).filter(|(_, its)| *its == zone);
            let stand_in = near.find(|(node, _)| !is_cut_off(*node) && topics::endpoint(context, *node).is_some());
            Some(stand_in.map_or(leader, |(node, _)| node))
        }
    }
}

/// Returns the zone that a client id names first.
fn zone_in(client_id: &str) -> Option<&str> {
    client_id.split(SEPARATORS).find_map(|part| KEYS.iter().find_map(|key| part.trim().strip_prefix(key)))
}
