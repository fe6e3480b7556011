//! ListConfigResources: lists the resources that have a configuration. Needs DescribeConfigs on the cluster.

use std::borrow::Cow;
use std::collections::BTreeSet;

use ottla_metadata::image::ResourceType;
use ottla_wire::list_config_resources_response::ConfigResource;
use ottla_wire::{ErrorCode, ListConfigResourcesRequest, ListConfigResourcesResponse};

use crate::call::{Context, Encoded, Failure, Operation, Resource};

/// Every type that can be listed.
const TYPES: [ResourceType; 5] = [
    ResourceType::TOPIC,
    ResourceType::BROKER,
    ResourceType::BROKER_LOGGER,
    ResourceType::CLIENT_METRICS,
    ResourceType::GROUP,
];

pub(crate) fn handle<'a>(context: &Context<'a>, request: &ListConfigResourcesRequest<'a>) -> Result<Encoded, Failure> {
    // Unlike `collect`, `extend` does not buffer the repeated types.
    let mut types = BTreeSet::new();
    types.extend(request.resource_types.iter().map(ResourceType));
    if context.version() == 0 {
        types = BTreeSet::from([ResourceType::CLIENT_METRICS]);
    } else if types.is_empty() {
        types = BTreeSet::from(TYPES);
    }
    let mut response = ListConfigResourcesResponse { throttle_time_ms: context.head.throttle(), ..Default::default() };
    if !context.allows(Operation::DescribeConfigs, Resource::Cluster) {
        response.error_code = ErrorCode::ClusterAuthorizationFailed.code();
    } else if types.iter().any(|kind| !TYPES.contains(kind)) {
        response.error_code = ErrorCode::UnsupportedVersion.code();
    } else {
        response.config_resources = types.iter().flat_map(|kind| of_type(context, *kind)).collect();
    }
    context.head.encode(&response)
}

fn of_type<'a>(context: &Context<'a>, kind: ResourceType) -> Vec<ConfigResource<'a>> {
    let image = context.view.image;
    let resource = |name: Cow<'a, str>| ConfigResource { resource_name: name, resource_type: kind.0 };
    match kind {
        ResourceType::TOPIC => {
            image.topics.sorted().into_iter().map(|topic| resource(Cow::Borrowed(topic.name.as_str()))).collect()
        }
        ResourceType::BROKER | ResourceType::BROKER_LOGGER => {
            image.cluster.brokers.keys().map(|id| resource(Cow::Owned(id.to_string()))).collect()
        }
        _ => {
            let set = image.configs.iter().filter(|(resource, _)| resource.kind == kind);
            let names: BTreeSet<&'a str> = set.map(|(resource, _)| resource.name.as_str()).collect();
            names.into_iter().map(|name| resource(Cow::Borrowed(name))).collect()
        }
    }
}
