//! Reads the nodes' current configuration, so that a mistake in a spec cannot remove an existing authorizer or listener.

use ottla_config::broker::authorization::CLASS;
use ottla_config::{Endpoint, Properties};
use ottla_model::ObjectKind;
use ottla_model::view::ConfigMap;

use crate::world::World;

/// Returns whether any node has an authorizer.
pub(super) fn has_authorizer(world: &World) -> bool {
    files(world).any(|file| file.get(CLASS).is_some())
}

/// Returns whether any node has the listener with this identifier.
pub(super) fn has_listener(world: &World, identifier: &str) -> bool {
    let is_it = |text: &str| Endpoint::parse(text).is_ok_and(|endpoint| endpoint.name == identifier);
    files(world).any(|file| file.get("listeners").is_some_and(|all| all.split(',').any(is_it)))
}

fn files(world: &World) -> impl Iterator<Item = Properties> {
    let configs = world.of_kind(ObjectKind::ConfigMap).map(|(_, config)| ConfigMap::of(config));
    let entries = configs.filter(|config| !config.is_of_other_kind()).flat_map(ConfigMap::entries);
    entries.filter_map(|(_, text)| Properties::parse(text).ok())
}
