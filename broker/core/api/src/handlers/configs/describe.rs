//! DescribeConfigs: the settings of topics, brokers, loggers, groups and metrics subscriptions, with their sources and
//! synonyms from the `config` crate. Needs DescribeConfigs on the topic, the group or the cluster.

use std::borrow::Cow;
use std::collections::BTreeSet;

use ottla_config::describe;
use ottla_config::explain::Source;
use ottla_config::key::Kind;
use ottla_metadata::image::{Resource, ResourceType};
use ottla_vocabulary::{TopicId, TopicName};
use ottla_wire::describe_configs_request::DescribeConfigsResource;
use ottla_wire::describe_configs_response::{
    DescribeConfigsResourceResult, DescribeConfigsResult, DescribeConfigsSynonym,
};
use ottla_wire::{DescribeConfigsRequest, DescribeConfigsResponse, ErrorCode};

use super::{check_right, is_own_id};
use crate::call::{self, Apis, Context, Encoded, Failure, Operation};

/// Kafka's type code for an unknown key.
const KIND_UNKNOWN: i8 = 0;
/// The memory limit for a response, not counting the first description of each existing topic, since the cluster's size
/// bounds those. Any other resource, such as a group (which need not exist) or a repeated topic, takes a few bytes to
/// request and thousands to describe. The limit is enough for 1,000 groups with documentation.
const OTHER_BYTES_MAX: usize = 8 << 20;
/// The least that such a resource counts, because it takes the same work however few of its keys are selected.
const OTHER_BYTES_MIN: usize = 1 << 10;

type Described<'a> = DescribeConfigsResourceResult<'a>;
type Undescribed = (ErrorCode, String);

pub(crate) fn handle<'a>(
    apis: &Apis,
    context: &Context<'a>,
    request: &DescribeConfigsRequest<'a>,
) -> Result<Encoded, Failure> {
    let mut results = Vec::new();
    let mut room = OTHER_BYTES_MAX;
    let mut seen_topics = BTreeSet::new();
    let mut refused = 0;
    for resource in &request.resources {
        let is_counted = !is_new_topic(context, &resource, &mut seen_topics);
        let described = if is_counted && room == 0 {
            refused += 1;
            Err((ErrorCode::PolicyViolation, "The response is full. Describe fewer resources at a time.".to_owned()))
        } else {
            describe_one(context, request, &resource)
        };
        if is_counted && let Ok(entries) = &described {
            room = room.saturating_sub(memory_of(entries).max(OTHER_BYTES_MIN));
        }
        let (code, message, configs) = match described {
            // Kafka sends an empty message here, not null.
            Ok(configs) => (ErrorCode::None, Some("".into()), configs),
            Err((code, message)) => (code, Some(message.into()), Vec::new()),
        };
        results.push(DescribeConfigsResult {
            error_code: code.code(),
            error_message: message,
            resource_type: resource.resource_type,
            resource_name: resource.resource_name,
            configs: configs.into(),
        });
    }
    if 0 < refused {
        apis.log_refusal(context, &format!("its response has no room for {refused} of its resources"));
    }
    let throttle_time_ms = context.head.throttle();
    let answer = DescribeConfigsResponse { throttle_time_ms, results: results.into() };
    context.head.encode(&answer)
}

/// The requested keys of a resource, and which details to include.
struct Selection<'r> {
    names: Option<Vec<Cow<'r, str>>>,
    synonyms: bool,
    documentation: bool,
}

impl Selection<'_> {
    fn includes(&self, name: &str) -> bool {
        self.names.as_ref().is_none_or(|names| names.iter().any(|wanted| wanted == name))
    }
}

/// Returns whether the resource is an existing topic that the request has not listed before.
fn is_new_topic(context: &Context<'_>, resource: &DescribeConfigsResource<'_>, seen: &mut BTreeSet<TopicId>) -> bool {
    ResourceType(resource.resource_type) == ResourceType::TOPIC
        && context.view.image.topics.by_text(&resource.resource_name).is_some_and(|topic| seen.insert(topic.id))
}

/// Returns the memory of a resource's description: its structs and their strings.
fn memory_of(entries: &[Described<'_>]) -> usize {
    // Allocating a shorter string costs about this much.
    const TEXT_BYTES_MIN: usize = 32;
    let text = |text: Option<&str>| text.map_or(0, |text| text.len().max(TEXT_BYTES_MIN));
    let of_entry = |entry: &Described<'_>| {
        let synonyms = entry
            .synonyms
            .iter()
            .map(|link| size_of::<DescribeConfigsSynonym<'_>>() + text(Some(&link.name)) + text(link.value.as_deref()));
        let texts = text(Some(&entry.name)) + text(entry.value.as_deref()) + text(entry.documentation.as_deref());
        size_of::<Described<'_>>() + synonyms.sum::<usize>() + texts
    };
    entries.iter().map(of_entry).sum()
}

fn describe_one<'a>(
    context: &Context<'a>,
    request: &DescribeConfigsRequest<'a>,
    resource: &DescribeConfigsResource<'a>,
) -> Result<Vec<Described<'a>>, Undescribed> {
    let selection = &Selection {
        // An empty list means all keys, like null, because some clients cannot send null.
        names: resource.configuration_keys.as_ref().filter(|keys| !keys.is_empty()).map(Vec::from_iter),
        synonyms: request.include_synonyms,
        documentation: request.include_documentation && 3 <= context.version(),
    };
    let (kind, name) = (ResourceType(resource.resource_type), &*resource.resource_name);
    check_right(context, Operation::DescribeConfigs, kind, name).map_err(|code| (code, code.message().to_owned()))?;
    let (image, config) = (context.view.image, context.view.config);
    let set = image.configs.properties(&Resource::new(kind, name));
    match kind {
        ResourceType::TOPIC => {
            TopicName::new(name)
                .map_err(|error| (ErrorCode::InvalidTopicException, format!("Topic name is invalid: {error}")))?;
            if image.topics.by_text(name).is_none() {
                return Err((ErrorCode::UnknownTopicOrPartition, String::new()));
            }
            Ok(to_wire(selection, describe::describe_topic(config, &set)))
        }
        ResourceType::GROUP if name.is_empty() => {
            Err((ErrorCode::InvalidRequest, "Group name must not be empty".into()))
        }
        ResourceType::GROUP => Ok(to_wire(selection, describe::describe_group(config, &set))),
        ResourceType::CLIENT_METRICS if name.is_empty() => {
            Err((ErrorCode::InvalidRequest, "Client metrics subscription name must not be empty".into()))
        }
        ResourceType::CLIENT_METRICS => Ok(to_wire(selection, describe::describe_client_metrics(&set))),
        ResourceType::BROKER if name.is_empty() => Ok(to_wire(selection, describe::describe_cluster_default(config))),
        ResourceType::BROKER if is_own_id(context, name) => {
            let mut described = describe::describe_broker(config);
            // Included only when requested by name, so that tools that list or copy a broker's configuration see only
            // Kafka's keys.
            if selection.names.is_some() {
                described.extend(of_reports(context, selection));
            }
            Ok(to_wire(selection, described))
        }
        ResourceType::BROKER => Err((
            ErrorCode::InvalidRequest,
            format!("Unexpected broker id, expected {} or empty string, but received {name}", context.view.node_id),
        )),
        ResourceType::BROKER_LOGGER if is_own_id(context, name) => Ok(of_loggers(context, selection)),
        ResourceType::BROKER_LOGGER => Err((
            ErrorCode::InvalidRequest,
            format!("Unexpected broker id, expected {} but received {name}", context.view.node_id),
        )),
        _ => Err((ErrorCode::InvalidRequest, ErrorCode::InvalidRequest.message().to_owned())),
    }
}

/// Converts the selected entries to their wire form.
fn to_wire<'a>(selection: &Selection<'_>, described: Vec<describe::Described>) -> Vec<Described<'a>> {
    let wanted = described.into_iter().filter(|entry| selection.includes(&entry.name));
    let entries = wanted.map(|entry| {
        let synonyms = entry.synonyms.into_iter().filter(|_| selection.synonyms);
        let synonyms = synonyms.map(|link| DescribeConfigsSynonym {
            name: link.name.into(),
            value: link.value.map(Cow::Owned),
            source: link.source.code(),
        });
        Described {
            name: entry.name.into(),
            value: entry.value.map(Cow::Owned),
            read_only: entry.read_only,
            config_source: entry.source.code(),
            is_sensitive: entry.sensitive,
            synonyms: synonyms.collect::<Vec<_>>().into(),
            config_type: entry.kind.map_or(KIND_UNKNOWN, Kind::code),
            documentation: entry.documentation.filter(|_| selection.documentation).map(Cow::Borrowed),
        }
    });
    entries.collect()
}

/// Returns the authorizer's settings, which a migration compares with its source's denials. They have names of their own,
/// because Kafka hides the values. Only a peer that could grant itself any right gets them.
fn of_authorizer(context: &Context<'_>, selection: &Selection<'_>) -> Vec<(String, String)> {
    const NAMES: [&str; 2] = ["ottla.authorizer.super.users", "ottla.authorizer.allow.everyone.if.no.acl.found"];
    let Some(config) = &context.view.config.authorization else { return Vec::new() };
    let is_requested = NAMES.iter().any(|name| selection.includes(name));
    if !is_requested || !context.allows_quietly(Operation::Alter, call::Resource::Cluster) {
        return Vec::new();
    }
    let super_users = Vec::from_iter(config.super_users.iter().map(ToString::to_string)).join(";");
    NAMES.into_iter().map(str::to_owned).zip([super_users, config.allows_unmentioned.to_string()]).collect()
}

/// Returns the state that the shell and the authorizer report, as read-only entries.
fn of_reports(context: &Context<'_>, selection: &Selection<'_>) -> impl Iterator<Item = describe::Described> {
    let entries = context.view.hooks.reports.as_ref().map(|reports| reports.entries()).unwrap_or_default();
    entries.into_iter().chain(of_authorizer(context, selection)).map(|(name, value)| describe::Described {
        name,
        value: Some(value),
        read_only: true,
        source: Source::StaticBroker,
        sensitive: false,
        synonyms: Vec::new(),
        kind: Some(Kind::String),
        documentation: Some(
            "State of the running node: fingerprints of loaded certificates, slow requests, authorization, or the error of an external service.",
        ),
    })
}

fn of_loggers<'a>(context: &Context<'a>, selection: &Selection<'_>) -> Vec<Described<'a>> {
    let levels = context.view.hooks.loggers.levels().into_iter().filter(|(name, _)| selection.includes(name));
    let entries = levels.map(|(name, level)| Described {
        name: Cow::Owned(name),
        value: Some(Cow::Borrowed(level)),
        read_only: false,
        config_source: Source::DynamicBrokerLogger.code(),
        is_sensitive: false,
        synonyms: Vec::new().into(),
        config_type: Kind::String.code(),
        documentation: None,
    });
    entries.collect()
}
